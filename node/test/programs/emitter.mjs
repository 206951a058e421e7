// Emits an event to a room, and calls `process.exit` in the next turn of the event loop.

import { Cluster } from 'seafoam'
import { createEmitter } from 'seafoam/socket.io'

const [clusterName, initialHosts] = process.argv.slice(2)
const settings = {
  clusterName,
  initialHosts,
  arbiter: 'none',
  listenPort: 0,
  multicastEnabled: false,
  logLevel: 'warn',
}
const cluster = await Cluster.start(settings)
const emitter = createEmitter(cluster)
await cluster.ready()
await new Promise(setImmediate)
emitter.to('room').emit('done', Buffer.alloc(4 << 20)) // too long to leave the process by chance
setImmediate(() => process.exit(0))
