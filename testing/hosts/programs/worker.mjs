// Runs the job, task or lock that WORK names, until the file `finish` exists. Leaves at a signal.

import { existsSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'

import { Cluster } from 'seafoam'

const cluster = await Cluster.start()
await cluster.ready(2)
for (const signal of ['SIGTERM', 'SIGINT']) {
  process.once(signal, async () => {
    await cluster.leave()
    await cluster.close()
  })
}

async function work() {
  console.log('working:', cluster.localNode().name)
  while (!existsSync('finish')) await sleep(20)
  await sleep(300)
  console.log('cleaned up')
}

if (process.env.WORK === 'job') await cluster.runAsLeader(work, { job: 'work' })
else if (process.env.WORK === 'task') await cluster.runTask('work', new Date(), work)
else await cluster.lock('work', work)
