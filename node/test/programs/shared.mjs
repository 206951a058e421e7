// Uses the shared cluster, and ends in the way that the first argument names.

import { shared } from 'seafoam'
import { Invalidator } from 'seafoam/caches'

const [way, clusterName, seed] = process.argv.slice(2)
if (way === 'invalidate') new Invalidator('prices', { evict() {}, clear() {} }).invalidate('apple')
const settings = { clusterName, name: way, initialHosts: seed, listenPort: 0, multicastEnabled: false }
const cluster = await shared({ ...settings, arbiter: 'none', logLevel: 'off' })
if (way !== 'invalidate') {
  const group = cluster.group('last')
  await group.ready()
  group.post(Buffer.alloc(1 << 20))
  if (way === 'exit') process.exit(3)
}
