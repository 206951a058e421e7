// A crawler: its processes share feeds, and each feed is polled by one of them. Configuration: SEAFOAM_*
// for the cluster, PG* for the database. ../README.md explains the program.

import { readFile } from 'node:fs/promises'
import { setTimeout as pause } from 'node:timers/promises'

import pg from 'pg'

import { Cluster } from 'seafoam'

const MILLIS = 200 // between two polls of a feed
// This writes the token before it reads. From then on, the row refuses earlier processes.
const TAKE = 'UPDATE feed SET token = $1 WHERE name = $2 AND token <= $1 RETURNING polls + 1 AS polls'
const WRITE = 'UPDATE feed SET polls = $3, content = $4 WHERE name = $2 AND token = $1'

/** Returns what a feed contains, or why that is unknown. A real crawler sends an HTTP request. */
const load = (feed) => readFile(feed, 'utf8').catch(String)

const database = new pg.Pool()
const cluster = await Cluster.start()
const group = cluster.group('crawler')
const polling = new Map() // the function that stops each feed
const end = new AbortController()

/** Polls a feed until the signal is aborted. */
async function poll(feed, signal) {
  while (!signal.aborted) {
    const token = group.token(feed)
    const { rows } = await database.query(TAKE, [token, feed])
    for (const { polls } of rows) {
      const { rowCount } = await database.query(WRITE, [token, feed, polls, await load(feed)])
      console.log(`${feed}: ${rowCount === 1 ? `poll ${polls}` : 'too late'}`)
    }
    await pause(MILLIS, null, { signal }).catch(() => {})
  }
}

/** Stops polling the removed feeds, and starts the added ones. Other processes begin when this is done. */
async function work(added, removed) {
  await Promise.all(removed.map((feed) => polling.get(feed)()))
  for (const feed of added) {
    const stop = new AbortController()
    const done = poll(feed, stop.signal)
    polling.set(feed, () => {
      stop.abort()
      return done
    })
  }
}

for (const signal of ['SIGTERM', 'SIGINT']) process.once(signal, () => end.abort())
const { rows } = await database.query('SELECT name FROM feed')
group.shareExclusively(rows.map(({ name }) => name))
try {
  await group.serve({ work }, { signal: end.signal }) // stops the feeds before it ends
} catch (error) {
  if (!end.signal.aborted) throw error
}
await cluster.leave()
await cluster.close()
await database.end()
