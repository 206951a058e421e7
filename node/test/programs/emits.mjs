// Emits an event to the other Socket.IO servers, and calls `process.exit` in the same turn of the event loop.

import { tmpdir } from 'node:os'

import { Cluster, shared } from 'seafoam'
import { createAdapter } from 'seafoam/socket.io'
import { Server } from 'socket.io'

const [way, clusterName, initialHosts] = process.argv.slice(2)
const settings = { clusterName, initialHosts, listenPort: 0, multicastEnabled: false, logLevel: 'warn' }
if (way === 'elsewhere') process.chdir(tmpdir())
if (way === 'shared') await shared(settings)
const cluster = way === 'shared' || way === 'early' ? undefined : await Cluster.start(settings)
const io = new Server(way === 'recovery' ? { connectionStateRecovery: {} } : {}).adapter(
  createAdapter({ cluster }),
)
if (way === 'own and ready' || way === 'elsewhere') await io.fetchSockets()
io.serverSideEmit('done', Buffer.alloc(4 << 20)) // too long to leave the process by chance
process.exit(0)
