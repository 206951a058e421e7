// The adapter for Socket.IO.

import assert from 'node:assert/strict'
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { describe, test } from 'node:test'

import { Cluster } from 'seafoam'
import { createAdapter, createEmitter } from 'seafoam/socket.io'
import { Server } from 'socket.io'
import { io as connect } from 'socket.io-client'

import { decode, encode } from '../lib/envelope.js'
import { Membership } from '../lib/membership.js'
import {
  addressOf,
  cluster,
  freshName,
  LONG,
  local,
  newcomer,
  program,
  seedOf,
  testWithNode,
  testWithPair,
  until,
  within,
} from './helpers.mjs'
import { clientOfEach, next, talk } from './workers.mjs'

/** Starts servers in this process, each with one client, and waits until they know each other. */
async function servers(t, count, nodes = cluster(t, count), options = undefined) {
  const start = async (node) => {
    const server = createServer().listen(0, '127.0.0.1')
    const io = new Server(server).adapter(createAdapter(options ? { cluster: node, ...options } : node))
    await once(server, 'listening')
    const client = connect(`http://127.0.0.1:${server.address().port}`, { transports: ['websocket'] })
    t.after(() => Promise.all([client.close(), io.close()]))
    await within('the connection', once(client, 'connect'))
    await until('all servers', async () => (await io.of('/').adapter.serverCount()) >= count)
    return { node, io, client }
  }
  return Promise.all((await nodes).map(start))
}

describe('the adapter', { concurrency: true }, () => {
  test('sends events to rooms, with binary data', async (t) => {
    const [a, b, c] = await servers(t, 3)
    const value = {
      bytes: Buffer.of(1, 2),
      list: [new Uint16Array([258])],
      date: new Date(0),
      text: 'ä'.repeat(2000),
    }
    const heard = [next(a.client, 'to', 2), next(b.client, 'to', 2), next(c.client, 'to', 2)]
    a.io.in(b.client.id).socketsJoin('room')
    a.io.to('room').emit('to', value)
    a.io.local.emit('to', 'local')
    a.io.except(['room', a.client.id]).emit('to', 'others')
    a.io.socketsLeave('room')
    a.io.to('room').emit('to', 'nobody')
    a.io.emit('to', 'all')
    const arrived = { ...value, list: [Buffer.of(2, 1)], date: value.date.toJSON() }
    assert.deepEqual(await Promise.all(heard), [
      ['local', 'all'],
      [arrived, 'all'],
      ['others', 'all'],
    ])
    a.io.in(c.client.id).disconnectSockets()
    await within('the disconnection', once(c.client, 'disconnect'))
  })

  test('asks for no receipts except in a burst, which keeps its order', async (t) => {
    const [a, b] = await servers(t, 2)
    const { group } = Membership.join(a.node, 'socket.io', { message() {} })
    const { mock } = t.mock.method(group, 'publish')
    const heard = next(b.client, 'to', 2)
    a.io.emit('to', 'all')
    a.io.to(b.client.id).emit('to', 'one')
    assert.deepEqual([await heard, mock.callCount()], [['all', 'one'], 0])
    const numbers = [...Array(100).keys()]
    const burst = next(b.client, 'burst', numbers.length)
    for (const number of numbers) (number % 10 ? a.io : a.io.to(b.client.id)).emit('burst', number)
    assert.deepEqual(await burst, numbers)
  })

  test('collects sockets and acknowledgements of all servers', async (t) => {
    const all = await servers(t, 3)
    for (const [index, { io, client }] of all.entries()) {
      client.on('who', (reply) => reply(index))
      io.on('who', (reply) => reply(index))
      io.sockets.sockets.get(client.id).data = { index }
    }
    const [{ io }] = all
    const sockets = await io.fetchSockets()
    assert.deepEqual(sockets.map(({ data }) => data.index).sort(), [0, 1, 2])
    assert.equal((await io.local.fetchSockets()).length, 1)
    assert.equal(await sockets[2].timeout(LONG).emitWithAck('who'), sockets[2].data.index)
    assert.deepEqual((await io.timeout(LONG).emitWithAck('who')).sort(), [0, 1, 2])
    assert.deepEqual(await io.local.timeout(LONG).emitWithAck('who'), [0])
    assert.deepEqual((await io.serverSideEmitWithAck('who')).sort(), [1, 2])
    await assert.rejects(io.timeout(50).emitWithAck('unknown'), /timed out/)

    const lonely = io.of('/only-here')
    assert.deepEqual(await Promise.all([lonely.fetchSockets(), lonely.timeout(LONG).emitWithAck('who')]), [
      [],
      [],
    ])
    await all[2].node.abort()
    assert.equal((await io.timeout(LONG).fetchSockets()).length, 2)
  })
})

const socketOf = ({ io, client }) => io.sockets.sockets.get(client.id)
const routed = (t, count, nodes) => servers(t, count, nodes, { routeByRoom: true })

test('joins need no waiting by default, also beside servers that route', async (t) => {
  const [one, two, three] = await cluster(t, 3)
  const [a, b] = await routed(t, 2, [one, two])
  await socketOf(b).join('room')
  const [c, d] = await servers(t, 3, [two, three])
  const all = [a, b, c, d]
  for (const { io } of all) await until('all clients', async () => (await io.fetchSockets()).length === 4)
  const early = [c, d].map(({ client }) => next(client, 'early'))
  a.io.to('fresh').emit('early', 1)
  for (const server of [c, d]) assert.equal(socketOf(server).join(['fresh', 'room']), undefined)
  assert.deepEqual(await Promise.all(early), [[1], [1]])
  await socketOf(a).join('room')
  for (const [index, { io }] of all.entries()) {
    const heard = all.map(({ client }) => next(client, 'to'))
    io.to('room').emit('to', index)
    assert.deepEqual((await Promise.all(heard)).flat(), Array(4).fill(index))
  }
  assert.throws(() => createAdapter({ routeByRoom: 'yes' }), /routeByRoom.*true or false/)
  assert.throws(() => createEmitter({ routeByRoom: true }), /not an option/)
})

describe('rooms', { concurrency: true }, () => {
  test('bring a server only its own events, each once', async (t) => {
    const [a, b] = await routed(t, 2)
    const rooms = ['a b.*.>\n', 'ü'.repeat(300), '\ud800', '', 7]
    await socketOf(b).join([...rooms, 'left'])
    socketOf(b).leave('left')
    const wanted = [...rooms, rooms, b.client.id, 7]
    const [before, heard] = [b.node.stats().messagesReceived, next(b.client, 'to', wanted.length)]
    for (const room of ['left', 'unknown']) a.io.to(room).emit('to', 'unwanted')
    for (const [index, room] of wanted.entries()) a.io.to(room).emit('to', index)
    assert.deepEqual(await heard, [...wanted.keys()])
    assert.equal(b.node.stats().messagesReceived - before, wanted.length)
    assert.deepEqual(await a.io.of('/').adapter.allRooms(), new Set([...rooms, a.client.id, b.client.id]))
  })

  test('are subscribed before a packet that follows the join leaves for the client', async (t) => {
    const [a, b] = await routed(t, 2)
    const socket = socketOf(b)
    for (let room = 0; room < 20; room += 1) {
      const heard = next(b.client, 'to', 2)
      socket.conn.once('flush', () => a.io.to(`room ${room}`).emit('to', room))
      socket.join(`room ${room}`)
      socket.emit('to', 'joined')
      assert.deepEqual(await heard, ['joined', room])
    }
    const last = next(b.client, 'to')
    socket.join('last')
    socket.emit('to', 'bye')
    socket.disconnect(true)
    assert.deepEqual(await last, ['bye'])
  })

  testWithPair('get the events of an emitter, whose dates reach the parser', async (one, two, t) => {
    const [server] = await routed(t, 1, [one])
    const [{ io, client }, emitter, outgoing] = [server, createEmitter(two), []]
    await until('the emitter', async () => (await io.of('/').adapter.serverCount()) === 2)
    socketOf(server).onAnyOutgoing((_, value) => outgoing.push(value))
    const [told, ended] = [next(io, 'told'), once(client, 'disconnect')]
    emitter.in(client.id).socketsJoin('room')
    emitter
      .to('room')
      .compress(false)
      .emit('to', { at: new Date(5) })
    emitter.except('room').emit('to', 'excluded')
    emitter.of('admin').emit('to', 'elsewhere')
    emitter.socketsLeave(['room'])
    emitter.to('room').emit('to', 'left')
    emitter.volatile.emit('to', 'all')
    emitter.serverSideEmit('told', new Date(5))
    emitter.disconnectSockets()
    assert.throws(() => emitter.emit('disconnect'), /not reserved/)
    assert.throws(() => emitter.emit('to', () => {}), /only a server gets acknowledgements/)
    await within('the disconnection', Promise.all([ended, emitter.close()]))
    assert.deepEqual([outgoing, await told], [[{ at: new Date(5) }, 'all'], [new Date(5).toJSON()]])
  })

  test('get the last event of a job that calls process.exit', async (t) => {
    const [server] = await routed(t, 1)
    await socketOf(server).join('room')
    const heard = next(server.client, 'done')
    const { code, err } = await program('emitter.mjs', [...seedOf(server.node)])
    assert.deepEqual([code, err, (await heard)[0].length], [0, '', 4 << 20])
  })
})

testWithPair('several servers can run in one process', async (one, two, t) => {
  const all = await servers(t, 2, [one, one, two])
  await until('both processes', async () => (await all[0].io.of('/').adapter.serverCount()) === 3)
  for (const [index, { io, client }] of all.entries()) {
    client.on('who', (reply) => reply(index))
    io.on('who', (reply) => reply(index))
  }
  for (const [index, { io }] of all.entries()) {
    const heard = all.map(({ client }) => next(client, 'from'))
    io.emit('from', index)
    assert.deepEqual((await Promise.all(heard)).flat(), [index, index, index])
    assert.equal((await io.fetchSockets()).length, 3)
    assert.deepEqual((await io.timeout(LONG).emitWithAck('who')).sort(), [0, 1, 2])
    assert.deepEqual((await io.serverSideEmitWithAck('who')).sort(), [0, 1, 2].toSpliced(index, 1))
  }
  await all[0].io.close()
  all[2].io.emit('from', 'later')
  assert.deepEqual(await next(all[1].client, 'from'), ['later'])
})

test('a closed server sends until its cluster closes, and delays no request', async (t) => {
  const [closed, open] = await servers(t, 2)
  await closed.io.close()
  closed.io.emit('news', 'late')
  assert.deepEqual(await next(open.client, 'news'), ['late'])
  assert.equal((await open.io.fetchSockets()).length, 1)
})

// In turn, because each process has only 1.5 s at its exit to deliver 4 MiB.
describe('a job that emits', () => {
  const run = (way, node) => program('emits.mjs', [way, ...seedOf(node)])

  for (const way of ['shared', 'own', 'own and ready', 'idle']) {
    test(`and exits loses nothing: ${way} cluster`, async (t) => {
      const [{ io, node }] = await servers(t, 1)
      const heard = new Promise((resolve) => io.on('done', resolve))
      const { code, err } = await run(way, node)
      assert.deepEqual([code, err], [0, ''])
      assert.equal((await within('the event', heard)).length, 4 << 20)
    })
  }

  testWithNode('warns that connection state recovery is not supported', async (node) => {
    assert.match((await run('recovery', node)).err, /connectionStateRecovery is not supported/)
  })

  testWithNode('warns if it exits before its cluster has started', async (node) => {
    assert.match((await run('early', node)).err, /exits with unsent messages/)
  })
})

describe('in trouble, the adapter', { concurrency: true }, () => {
  test('loses only the message that is malformed, or whose listener fails', async (t) => {
    const [a, b] = await servers(t, 2)
    const stranger = await newcomer(t, a.node)
    const group = stranger.group('socket.io')
    await group.ready(3)
    const bad = ['', 'hello', encode(7), encode(['/', 'constructor']), encode(['/', 'broadcast', null, null])]
    for (const bytes of bad) group.post(bytes)
    b.io.on('bad', () => assert.fail('on purpose'))
    a.io.serverSideEmit('bad')
    await until('the failures', () => b.node.stats().groupFailures === bad.length + 1)
    group.serve({ request: () => '' })
    await assert.rejects(a.io.serverSideEmitWithAck('bad'), { code: 'not_available', message: /on purpose/ })
    a.io.emit('good', 1)
    assert.deepEqual(await next(b.client, 'good'), [1])
  })

  test('connects the workers of node:cluster, from the first event to the last', async (t) => {
    const env = {
      ...process.env,
      SEAFOAM_CLUSTER_NAME: freshName(),
      SEAFOAM_ARBITER: 'none',
      SEAFOAM_LOG_LEVEL: 'off',
    }
    const path = new URL('programs/socketio_server.cjs', import.meta.url)
    const primary = fork(path, ['primary'], {
      env,
      execArgv: [],
      stdio: ['ignore', 'pipe', 'inherit', 'ipc'],
    })
    t.after(() => primary.kill('SIGKILL'))
    const [line] = await within('the port', once(primary.stdout, 'data'))
    const [a, b, c] = await clientOfEach(t, Number.parseInt(line, 10), 3)

    primary.send('fork')
    const [[added]] = await Promise.all([a, b, c].map((client) => next(client, 'started')))
    process.kill(added, 'SIGSTOP')
    await talk([a, b, c]).finally(() => process.kill(added, 'SIGKILL'))
    await talk([b, c, a])

    const ended = next(a, 'ended', 2)
    b.emit('exit')
    process.kill(c.pid, 'SIGINT')
    assert.deepEqual(new Set(await ended), new Set([b.pid, c.pid]))
    a.close()
    primary.send('disconnect') // the last worker ends only if the adapter does not keep it alive
    assert.deepEqual(await within('the end', once(primary, 'exit')), [0, null])
  })
})

test('a server that starts without its cluster serves its clients, and recovers', async (t) => {
  const [[other], [lost]] = await Promise.all([cluster(t), cluster(t)])
  const initialHosts = [addressOf(lost)]
  await lost.close()
  const early = await Cluster.start(local(other.get('clusterName'), { initialHosts }))
  t.after(() => early.close())
  const [[a], [b]] = await Promise.all([servers(t, 1, [early]), servers(t, 1, [other])])
  const [here, there] = [next(a.client, 'news'), next(b.client, 'news')]
  a.io.emit('news', 'early')
  await here
  other.addNode(addressOf(early))
  assert.deepEqual(await there, await here)
})

test('wrong options are refused', () => {
  assert.throws(
    () => createAdapter({ grup: 'a' }),
    /"grup" is not an option here; the options are cluster, group/,
  )
  assert.throws(() => createAdapter({ cluster: {} }), /cluster = an object of Object is refused/)
})

test('messages keep their values, and cannot reach a prototype', () => {
  const value = JSON.parse(`{ "__proto__": ["${'x'.repeat(2000)}"], "lone": "${'\\ud800'.repeat(2000)}" }`)
  assert.deepEqual(decode(encode(value)), value)
  const whole = encode([Buffer.alloc(3), 'text'])
  for (let length = 0; length < whole.length; length += 1)
    assert.throws(() => decode(whole.subarray(0, length)))
  const json = '[{},[[[0,"__proto__","toString"],0,true]]]'
  assert.throws(
    () => decode(Buffer.concat([Buffer.of(1, json.length, 0, 0, 0), Buffer.from(json)])),
    /not in the format/,
  )
})

test('binary data in the result of toJSON stays binary', () => {
  const json = { bytes: Buffer.of(97) }
  assert.deepEqual(decode(encode([{ toJSON: () => json }])), [json])
})
