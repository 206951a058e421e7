// Resigns and leaves in the bodies of leadership loops.

import { Cluster } from 'seafoam'

async function migrate(cluster) {
  await cluster.ready(2)
  for await (const tenure of cluster.leadership({ job: 'migrate' })) {
    await tenure.resign()
    await cluster.leave()
    break
  }
}

async function lead(cluster) {
  for await (const tenure of cluster.leadership()) {
    await tenure.resign()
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
