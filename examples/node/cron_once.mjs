// Jobs of node-cron that run in one process, however many processes run this program.
//
//   npm install --prefix examples/node --no-save node-cron
//   export SEAFOAM_CLUSTER_NAME=shop
//   node examples/node/cron_once.mjs     # in several terminals

import cron from 'node-cron'
import { shared } from 'seafoam'

const report = ({ date }) => console.log(`report ${date.toISOString()}`)
const cleanUp = ({ date }) => console.log(`cleanup ${date.toISOString()}`)
const stop = new AbortController()
process.once('SIGTERM', () => stop.abort())

const cluster = await shared()
await cluster.ready()
console.log('ready')

// snippet
// Each run goes to one process, and never overlaps an earlier one.
cron.schedule('* * * * * *', (context) => cluster.runTask('report', context.date, () => report(context)))

// Or all runs stay with one process, the leader of the job.
async function scheduleCleanUp({ signal }) {
  const task = cron.schedule('* * * * * *', cleanUp)
  await new Promise((resolve) => signal.addEventListener('abort', resolve))
  await task.destroy()
}
await cluster.runAsLeader(scheduleCleanUp, { job: 'cleanup', signal: stop.signal })
// end
await cron.shutdown()
