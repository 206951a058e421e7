// The passages that the guides show. Arguments stand for the functions of an application.

/** @import { Cluster, Group, Run } from 'seafoam' */

/** @param {Cluster} cluster */
export async function greet(cluster) {
  // snippet group
  const group = cluster.group('greeters')
  await group.ready()
  group.post('hello')
  await group.serve({ message: (sender, bytes) => console.log(sender.name, bytes.toString()) })
  // end
}

/** @param {Group} group */
export async function chat(group) {
  // snippet subject
  await group.subscribe('room.*')
  group.post('hello', { subject: 'room.lobby' })
  await group.serve({
    subjectMessage: (_sender, subject, bytes) => console.log(subject, bytes.toString()),
  })
  // end
}

/** @param {Group} group */
export async function share(group) {
  // snippet share
  group.share(['news', 'sports', 'weather'])
  await group.serve({ work: (added, removed) => console.log('stop', removed, 'start', added) })
  // end
}

/**
 * @param {Cluster} cluster
 * @param {(term: number, signal: AbortSignal) => Promise<void>} sendMails
 */
export async function lead(cluster, sendMails) {
  // snippet job
  for await (const tenure of cluster.leadership({ job: 'mailer' })) {
    await sendMails(tenure.term, tenure.signal) // aborted when the lead is lost
  } // each iteration resigns, unless you pass { resign: false }
  // end
}

/**
 * @param {Cluster} cluster
 * @param {() => Promise<void>} sendInvoices
 */
export async function claim(cluster, sendInvoices) {
  // snippet claim
  if (await cluster.claim('send invoices 2026-12', { rememberMillis: Infinity })) await sendInvoices()
  // end
}

/**
 * @param {Cluster} cluster
 * @param {Date} scheduled
 * @param {(run: Run) => Promise<void>} sendReport
 */
export async function report(cluster, scheduled, sendReport) {
  // snippet task
  await cluster.runTask('report', scheduled, sendReport, { retries: 2 })
  // end
}

/**
 * @param {Cluster} cluster
 * @param {(token: number, signal: AbortSignal) => Promise<void>} migrate
 */
export async function upgrade(cluster, migrate) {
  // snippet lock
  await cluster.lock('migrate', (lock) => migrate(lock.token, lock.signal), { leaseMillis: 90_000 })
  // end
}
