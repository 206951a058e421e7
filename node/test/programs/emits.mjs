// Emits an event to the other Socket.IO servers, and exits in the same turn of the event loop.

import { Cluster, shared } from 'seafoam'
import { createAdapter } from 'seafoam/socket.io'
import { Server } from 'socket.io'

const [way, clusterName, initialHosts] = process.argv.slice(2)
const settings = {
  clusterName,
  initialHosts,
  arbiter: 'none',
  listenPort: 0,
  multicastEnabled: false,
  logLevel: 'warn',
}
if (way === 'shared') await shared(settings)
const cluster = way === 'shared' || way === 'early' ? undefined : await Cluster.start(settings)
const io = new Server(way === 'recovery' ? { connectionStateRecovery: {} } : {}).adapter(
  createAdapter({ cluster }),
)
if (['own and ready', 'idle'].includes(way)) await io.fetchSockets()
io.serverSideEmit('done', Buffer.alloc(4 << 20)) // too long to leave the process by chance
if (way !== 'idle') process.exit(0)
// A process that runs out of work must not depend on the short time of the leave.
process.prependListener('exit', () => process.reallyExit(0))
