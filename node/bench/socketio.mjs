// Socket.IO servers on seafoam and on Redis: how many events a second pass from a client of the first of three servers
// to a client of the third one, and the processor time of all servers for each. Then the longest delay of an event
// while the second server on seafoam is stopped or killed. Needs `redis-server`, and takes less than a minute:
//
//   npm --prefix node run bench:socketio

import { fork, spawn } from 'node:child_process'
import { on, once } from 'node:events'
import { createServer } from 'node:http'
import { createRequire } from 'node:module'
import { loadavg } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'

import { shared } from 'seafoam'
import { createAdapter } from 'seafoam/socket.io'

import { freePort } from '../test/ports.mjs'

const require = createRequire(import.meta.url)
const SERVERS = 3
const RUNS = 2
const ROUNDS = 4
const MILLIS = 300
/** Lengths of the texts, and the number of events that are on their way at the same time. */
const LOADS = [
  [100, 32],
  [20_000, 32],
  [100, 1],
  [20_000, 1],
]
/** Signals for the second server, each with a time that includes the report of its death. */
const FAULTS = { SIGSTOP: 13_000, SIGKILL: 3000 }

/** Returns an adapter, the address of the node, and a function that returns the processor time of the Redis server. */
async function seafoam(name, seed) {
  const settings = {
    clusterName: name,
    arbiter: 'none',
    listenPort: 0,
    multicastEnabled: false,
    logLevel: 'error',
  }
  const cluster = await shared({ ...settings, initialHosts: seed ? [seed] : [] })
  return [createAdapter(), cluster.localNode().address, () => 0]
}

async function redis(address) {
  const publisher = require('redis').createClient({ url: `redis://${address}` })
  const subscriber = publisher.duplicate()
  await Promise.all([publisher.connect(), subscriber.connect()])
  const seconds = async () => {
    const used = (await publisher.info('cpu')).matchAll(/used_cpu_(?:sys|user):([\d.]+)/g)
    return [...used].reduce((sum, [, value]) => sum + Number(value), 0)
  }
  return [require('@socket.io/redis-adapter').createAdapter(publisher, subscriber), address, seconds]
}

async function serve(kind, name, seed) {
  const [adapter, address, others] = await (kind === 'seafoam' ? seafoam(name, seed) : redis(name))
  const server = createServer()
  const io = new (require('socket.io').Server)(server, { adapter, maxHttpBufferSize: 1e8 })
  io.on('connection', (socket) => {
    socket.on('join', (room, done) => done(socket.join(room)))
    socket.on('say', (room, text) => io.to(room).emit('said', text))
  })
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  process.on('disconnect', () => process.exit())
  process.on('message', async () => {
    const { user, system } = process.cpuUsage()
    process.send({ micros: user + system, shared: (await others()) * 1e6 })
  })
  process.send({ address, port: server.address().port })
}

/** Starts three servers with a client each. The third client is in the room. */
async function start(kind, name) {
  const servers = []
  for (let number = 0; number < SERVERS; number += 1) {
    const child = fork(fileURLToPath(import.meta.url), [kind, name, servers[0]?.address ?? ''])
    const [started] = await once(child, 'message')
    const client = require('socket.io-client').io(`http://127.0.0.1:${started.port}`, {
      transports: ['websocket'],
    })
    await once(client, 'connect')
    servers.push({ ...started, child, client })
  }
  const [sender, receiver] = [servers[0].client, servers[SERVERS - 1].client]
  await receiver.emitWithAck('join', 'room')
  const arrived = once(receiver, 'said')
  const timer = setInterval(() => sender.emit('say', 'room', ''), 100) // until the servers know each other
  await arrived
  clearInterval(timer)
  await new Promise((resolve) => setTimeout(resolve, 500))
  return { kind, servers, sender, receiver }
}

async function processorTime({ servers }) {
  const answers = servers.map(async ({ child }) => {
    child.send('')
    return (await once(child, 'message'))[0]
  })
  const all = await Promise.all(answers)
  return all.reduce((sum, { micros }) => sum + micros, all[0].shared)
}

/** Returns the events per second, and the microseconds of processor time for each. */
async function measure(side, length, window) {
  const { sender, receiver } = side
  const [before, begun, payload] = [await processorTime(side), performance.now(), 'x'.repeat(length)]
  let [sent, received] = [0, 0]
  const send = () => sender.emit('say', 'room', `${sent++} ${payload}`)
  await new Promise((resolve, reject) => {
    receiver.on('said', (text) => {
      if (Number.parseInt(text, 10) !== received) reject(new Error(`${side.kind}: out of order`))
      received += 1
      if (performance.now() < begun + MILLIS) send()
      else if (received === sent) resolve()
    })
    for (let number = 0; number < window; number += 1) send()
  })
  receiver.off('said')
  const rate = (received / (performance.now() - begun)) * 1000
  return { rate, micros: ((await processorTime(side)) - before) / received }
}

const median = (values) => [...values].sort((a, b) => a - b)[values.length >> 1]

function stop({ servers }) {
  for (const { child, client } of servers) {
    client.close()
    child.kill('SIGKILL')
  }
}

/** Measures both kinds in turns, with new servers: two runs differ more than two rounds of one. */
async function run(number, address, results) {
  const sides = await Promise.all([
    start('seafoam', `bench-${process.pid}-${number}`),
    start('redis', address),
  ])
  for (const { length, window, ...measured } of results) {
    for (const side of sides) await measure(side, length, window) // warm-up
    for (let round = 0; round < ROUNDS; round += 1) {
      for (const side of sides) measured[side.kind].push(await measure(side, length, window))
      sides.reverse()
    }
  }
  sides.forEach(stop)
}

/** Sends 200 events a second while the second server fails, and prints their longest delay. */
async function disturb(signal, millis) {
  const side = await start('seafoam', `bench-${process.pid}-${signal}`)
  const delays = []
  side.receiver.on('said', (sentAt) => delays.push(performance.now() - sentAt))
  let sent = 0
  const timer = setInterval(() => {
    side.sender.emit('say', 'room', performance.now())
    sent += 1
  }, 5)
  side.servers[1].child.kill(signal)
  await sleep(millis)
  clearInterval(timer)
  await sleep(200)
  console.log(
    `${signal}: ${delays.length} of ${sent} events, longest delay ${Math.max(...delays).toFixed(0)} ms`,
  )
  stop(side)
}

/** Starts a Redis server that ends with this process, and returns its address. */
async function startRedis() {
  const port = await freePort()
  const child = spawn('redis-server', ['--bind', '127.0.0.1', '--port', port, '--save', ''])
  await once(child, 'spawn')
  process.on('exit', () => child.kill())
  for await (const [text] of on(child.stdout, 'data')) if (text.includes('Ready to accept')) break
  return `127.0.0.1:${port}`
}

async function compare() {
  const address = await startRedis()
  const results = LOADS.map(([length, window]) => ({ length, window, seafoam: [], redis: [] }))
  for (let number = 0; number < RUNS; number += 1) await run(number, address, results)
  for (const { length, window, seafoam, redis } of results) {
    const text = (all) => {
      const [rate, micros] = ['rate', 'micros'].map((name) => median(all.map((one) => one[name])))
      return `${rate.toFixed(0)}/s, ${micros.toFixed(0)} us each`
    }
    const ratio = (name) => median(seafoam.map((own, index) => own[name] / redis[index][name])).toFixed(2)
    const ratios = `ratios ${ratio('rate')} and ${ratio('micros')}`
    console.log(`${length} B, ${window} at once: seafoam ${text(seafoam)}; redis ${text(redis)}; ${ratios}`)
  }
  await Promise.all(Object.entries(FAULTS).map((fault) => disturb(...fault)))
  console.log(`load average ${loadavg()[0].toFixed(1)}`)
  process.exit()
}

if (process.send) await serve(...process.argv.slice(2))
else await compare()
