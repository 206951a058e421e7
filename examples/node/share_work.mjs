// Workers that share feeds: each feed is polled by one of them. docs/reference/work.md explains it.

import { setTimeout } from 'node:timers/promises'

import { Cluster } from 'seafoam'

const feeds = Array.from({ length: 24 }, (_, number) => `feed-${number}`)
const poll = async (feed, name) => console.log(`${name} polls ${feed}`)

const tags = { role: 'worker' }
const cluster = await Cluster.start({ tags }) // and what SEAFOAM_... variables say
const { name } = cluster.localNode()
await cluster.ready(3, { timeoutMillis: 10_000 }).catch((error) => {
  if (error.code !== 'timeout') throw error // after a timeout, go on with the members that are there
})
while (true) {
  for (const feed of feeds) {
    if (cluster.owner(feed, tags)?.name === name) await poll(feed, name)
  }
  await setTimeout(1000)
}
