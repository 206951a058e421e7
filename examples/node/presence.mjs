// Who is online: each websocket gets the names of the users of all processes, whenever they change.
//
//   npm install --prefix examples/node --no-save ws
//   export SEAFOAM_CLUSTER_NAME=shop
//   PORT=8080 node examples/node/presence.mjs     # and again with another PORT; connect to ws://127.0.0.1:8080/NAME

import { shared } from 'seafoam'
import { WebSocketServer } from 'ws'

const cluster = await shared()
const server = new WebSocketServer({ host: '127.0.0.1', port: Number(process.env.PORT ?? 8080) })

const group = cluster.group('online')
async function show() {
  const users = new Set((await group.presence('users')).map(({ value }) => value.toString()))
  for (const socket of server.clients) socket.send(JSON.stringify([...users].sort()))
}
group.watchPresence('users')
group.serve({ presence: show }, { ref: false })

server.on('connection', (socket, request) => {
  const key = crypto.randomUUID() // a user can have several connections
  group.announce('users', key, request.url.slice(1)).catch((error) => socket.close(1008, error.code))
  socket.on('error', console.error).on('close', () => group.withdraw('users', key))
})

server.on('listening', () => console.log(`listens at ws://127.0.0.1:${server.address().port}`))
process.once('SIGTERM', () => {
  server.close()
  for (const socket of server.clients) socket.close()
})
