// A job that runs in one process of many, and whose late writes a database refuses. Configuration:
// SEAFOAM_* for the cluster, PG* for the database, JOB for the row. ../README.md says what it prints,
// and what PAUSE_BEFORE is for.

import { setTimeout as pause } from 'node:timers/promises'

import pg from 'pg'

import { Cluster } from 'seafoam'

const { JOB, PAUSE_BEFORE } = process.env
const say = (event, term) => process.stdout.write(`${JSON.stringify({ event, term })}\n`)

/**
 * Writes the term into the row, then returns what the row holds, or undefined if a later term is there. From here
 * on the database refuses writes of earlier terms. A row that was read before could still be changed by the last leader.
 */
async function begin(term, database) {
  const { rows } = await database.query(
    'UPDATE job SET fence = $1 WHERE name = $2 AND fence <= $1 RETURNING runs',
    [term, JOB],
  )
  return rows[0] && Number(rows[0].runs)
}

/** Counts turns in the row for as long as this process leads. */
async function lead({ term, signal }, database) {
  say('leads', term)
  const runs = await begin(term, database)
  for (let writes = 1; runs !== undefined && !signal.aborted; writes += 1) {
    // A full disk, a debugger or a busy host can stop the process at any moment, also here.
    if (writes === Number(PAUSE_BEFORE)) process.kill(process.pid, 'SIGSTOP')
    const { rowCount } = await database.query(
      'UPDATE job SET runs = $1 WHERE name = $2 AND fence = $3',
      [runs + writes, JOB, term],
    )
    say(rowCount === 1 ? 'wrote' : 'refused', term)
    if (rowCount === 0) break // a later leader has written its term
    await pause(50, null, { signal }).catch(() => {}) // the work of one turn stands here
  }
  say('ends', term)
}

const database = new pg.Client()
await database.connect()
const cluster = await Cluster.start()
for await (const tenure of cluster.leadership()) {
  await lead(tenure, database) // until tenure.signal is aborted
}
