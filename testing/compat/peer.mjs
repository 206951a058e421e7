// A process with all integrations of Node, like peer.py. PACKAGE is the directory of the released or the current package.
// Further command: `count`, the number of Socket.IO servers that acknowledge an event.

import { createRequire } from 'node:module'
import { join } from 'node:path'
import { createInterface } from 'node:readline'

const require = createRequire(join(process.env.PACKAGE, 'index.js'))
const { Invalidator } = require('seafoam/caches')
const { createAdapter } = require('seafoam/socket.io')
const { Server } = require('socket.io')

const say = (...words) => console.log(words.join(' '))
const open = (name) =>
  new Invalidator(name, { evict: (key) => say('evicted', name, key), clear: () => say('cleared', name) })
const caches = new Map(process.env.CACHES.split(' ').map((name) => [name, open(name)]))
const options = process.env.ROUTE_BY_ROOM ? { routeByRoom: true } : {}
const io = new Server().adapter(createAdapter(options))
io.on('line', (text) => say('heard', text)).on('count', (reply) => reply(1))

const { adapter, sockets } = io.of('/')
const id = `client-${process.pid}`
const client = { writeToEngine: ([packet]) => say('heard', JSON.parse(packet.slice(1))[1]) }

const commands = {
  invalidate: (name, key) => caches.get(name).invalidate(key),
  emit: (text, room) => void (room ? io.to(room).emit('line', text, new Date()) : io.serverSideEmit('line', text)),
  client: () => id,
  enter: (target, room) => io.in(target).socketsJoin(room),
  count: async () => (await io.serverSideEmitWithAck('count')).length,
}
const obey = (command, ...words) => commands[command](...words)

if (process.argv.length > 2) await obey(...process.argv.slice(2))
else {
  await Promise.all([...caches.values()].map((cache) => cache.ready()))
  sockets.set(id, { id, client, join: (rooms) => adapter.addAll(id, new Set(rooms)) })
  await sockets.get(id).join([id, 'room'])
  say('started', require.resolve('seafoam'))
  for await (const line of createInterface(process.stdin)) {
    const words = line.trim().split(' ')
    say('done', words[0], await obey(...words))
  }
}
await io.of('/').adapter.close()
