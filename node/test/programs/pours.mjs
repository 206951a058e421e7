// A callback that is installed while events come faster than anybody reads them.

import { flood, startNode } from './start.mjs'

const cluster = await startNode()
cluster.on('broadcast', () => {})
// Referred to, for it stops when it is collected.
globalThis.floods = Array.from({ length: 4 }, () => flood(cluster, 1024, 0, 0))
await new Promise((resolve) => setTimeout(resolve, 50))
cluster.ref()
cluster.on('broadcast', () => {
  console.log('called')
  process.exit(0)
})
