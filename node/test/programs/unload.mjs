// Imitates the event `unload` of Deno. testing/hosts runs the real one.

import { setTimeout as sleep } from 'node:timers/promises'

const scope = new EventTarget()
globalThis.addEventListener = scope.addEventListener.bind(scope)

const { Cluster } = await import('../../index.mjs')
const cluster = await Cluster.start({
  clusterName: crypto.randomUUID(),
  listenPort: 0,
  multicastEnabled: false,
  logLevel: 'warn',
  arbiter: 'none',
})
await cluster.ready()
const ping = cluster.ready(2, { timeoutMillis: 1 }).catch(() => 'the addon was called')
scope.dispatchEvent(new Event('unload'))
console.log(await Promise.race([ping, sleep(100, 'silent')]))
process.exit(0)
