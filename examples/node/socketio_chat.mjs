// A chat over Socket.IO: browsers may connect to any of these processes, and all of them are in the same rooms.
//
//   npm install --prefix examples/node --no-save socket.io
//   export SEAFOAM_CLUSTER_NAME=shop
//   PORT=8080 node examples/node/socketio_chat.mjs     # and again with another PORT

import { once } from 'node:events'
import { createServer } from 'node:http'

import { shared } from 'seafoam'
import { createAdapter } from 'seafoam/socket.io'
import { Server } from 'socket.io'

const page = `<!doctype html><meta charset="utf-8"><title>Chat</title>
<form><input autofocus aria-label="Your message"><button>Send</button></form><ol></ol>
<script src="/socket.io/socket.io.js"></script>
<script>
  const [form, input, list] = ['form', 'input', 'ol'].map((name) => document.querySelector(name))
  const socket = io()
  socket.on('connect', () => socket.emit('join', 'lobby'))
  socket.on('said', (text) => {
    list.appendChild(document.createElement('li')).textContent = text
  })
  form.onsubmit = (event) => {
    event.preventDefault()
    socket.emit('say', 'lobby', input.value)
    form.reset()
  }
</script>`
const server = createServer((_, response) => response.writeHead(200, { 'content-type': 'text/html' }).end(page))

// snippet
const io = new Server(server)
const cluster = await shared()
io.adapter(createAdapter(cluster)) // from 'seafoam/socket.io'
io.on('connection', (socket) => {
  socket.on('join', (room) => socket.join(room))
  socket.on('say', (room, text) => io.to(room).emit('said', text))
  socket.on('count', async (room, reply) => {
    if (typeof reply !== 'function') return
    try {
      reply((await io.in(room).fetchSockets()).length)
    } catch {
      reply(null) // a server did not respond in time; an unhandled rejection would end this one
    }
  })
})
process.once('SIGTERM', () => io.close()) // sends the last events; the node leaves at exit
// end

server.listen(Number(process.env.PORT ?? 8080), '127.0.0.1')
await once(server, 'listening')
const { address } = cluster.localNode()
console.log(`${address} answers at http://127.0.0.1:${server.address().port}`)
