// A presence entry outlives the handle of its group. Run with --expose-gc.

import { setTimeout as sleep } from 'node:timers/promises'

import { Cluster } from '../../index.mjs'

const cluster = await Cluster.start({
  clusterName: `presence-${process.pid}`,
  arbiter: 'none',
  listenPort: 0,
  multicastEnabled: false,
  logLevel: 'warn',
})
await cluster.group('directory').announce('services', 'api', 'port 8000')

// The second join succeeds when the garbage collector has released the first handle.
let again
while (again === undefined) {
  globalThis.gc()
  await sleep(10)
  try {
    again = cluster.group('directory')
  } catch (error) {
    if (error.code !== 'conflict') throw error
  }
}
console.log((await again.presence('services')).map((entry) => entry.key).join())
await cluster.close()
