// Awaits `resign` and `leave` in the bodies of leadership loops.

import { Cluster } from 'seafoam'

async function migrate(cluster) {
  await cluster.ready(2)
  for await (const _ of cluster.leadership({ job: 'migrate' })) {
    await cluster.leave()
    break
  }
}

async function lead(cluster) {
  for await (const _ of cluster.leadership()) {
    await cluster.resign()
    break
  }
}

const alone = await Cluster.start({ clusterName: crypto.randomUUID(), initialHosts: [] })
await lead(alone)
await alone.close()
const cluster = await Cluster.start()
await migrate(cluster)
await cluster.close()
console.log('left')
