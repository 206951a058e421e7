// Prints what happens in the cluster until SIGTERM or Ctrl-C. Start it in two terminals.

import { Cluster } from 'seafoam'

const cluster = await Cluster.start() // configured by SEAFOAM_..., or { initialHosts: [...] }
const stop = new AbortController()
for (const signal of ['SIGTERM', 'SIGINT']) process.once(signal, () => stop.abort())

try {
  const events = cluster.events({ signal: stop.signal })
  await cluster.ready(2, { timeoutMillis: Infinity, signal: stop.signal }) // until another member is there
  cluster.broadcast('hello')
  for await (const event of events) {
    if (event.type === 'status') console.log(event.node.address, event.previous, event.status)
    if (event.type === 'broadcast') console.log(event.origin.name, event.bytes.toString())
    if (event.type === 'lagged') console.log('missed', event.missed)
  }
} catch (error) {
  if (!stop.signal.aborted) throw error
} finally {
  await cluster.leave() // the others see LEFT, not a crash
  await cluster.close()
}
