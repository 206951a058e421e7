'use strict'

// A Socket.IO server as users write it. With the argument `primary`, starts three of them with `node:cluster`.

const cluster = require('node:cluster')
const { createServer } = require('node:http')

const { createAdapter } = require('seafoam/socket.io')
const { Server } = require('socket.io')

function serve() {
  const server = createServer()
  const io = new Server(server, { transports: ['websocket'] })
  io.adapter(createAdapter())
  io.emit('started', process.pid)
  io.on('connection', (socket) => {
    socket.emit('pid', process.pid)
    socket.on('say', (text) => io.emit('said', text))
    socket.on('count', async (reply) => reply((await io.fetchSockets()).length))
    socket.on('exit', () => {
      io.emit('ended', process.pid)
      process.exit()
    })
  })
  process.once('SIGINT', async () => {
    io.emit('ended', process.pid)
    await io.close()
    process.exit()
  })
  server.listen(Number(process.env.PORT ?? 0), '127.0.0.1', () => console.log(server.address().port))
}

if (cluster.isPrimary && process.argv[2] === 'primary') {
  for (let count = 0; count < 3; count += 1) cluster.fork()
  process.on('message', (word) =>
    word === 'fork' ? cluster.fork() : cluster.disconnect(() => process.disconnect()),
  )
} else serve()
