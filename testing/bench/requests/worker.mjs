// The worker for Node. run.py describes its arguments and commands.

import assert from 'node:assert'
import { createRequire } from 'node:module'
import { createInterface } from 'node:readline'
import { pipeline, Readable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'

const require = createRequire(import.meta.url)
const [system, role, address] = process.argv.slice(2)
const KEYS = Array.from({ length: 1024 }, (_, number) => `session-${number}`)

/** Prints the result of `measure` for each command. */
async function obey(measure) {
  console.log('ready')
  for await (const line of createInterface({ input: process.stdin })) {
    const [command, count, size] = line.split(' ')
    console.log(`result ${await measure(command, Number(count), Number(size))}`)
  }
}

function* parts(payload) {
  const [count, size] = payload.toString().split(' ').map(Number)
  const part = Buffer.alloc(size)
  for (let sent = 0; sent < count; sent += 1) yield part
}

const perSecond = (count, begun) => (1000 * count) / (performance.now() - begun)

function call(stream, request) {
  return obey(async (command, count, size) => {
    if (command === 'parts') {
      const begun = performance.now()
      let received = 0
      for await (const part of stream(Buffer.from(`${count} ${size}`))) received += part.length
      assert.equal(received, count * size)
      return perSecond(count, begun)
    }
    const delays = new Float64Array(count)
    const payload = command === 'first' ? Buffer.from(`2 ${size}`) : Buffer.alloc(size)
    for (let index = 0; index < count; index += 1) {
      const begun = performance.now()
      if (command === 'first') {
        const times = []
        for await (const _ of stream(payload)) times.push(performance.now())
        assert.equal(times.length, 2)
        delays[index] = times[0] - begun
      } else {
        assert.equal((await request(payload)).length, size)
        delays[index] = performance.now() - begun
      }
    }
    return 1000 * delays.sort()[count >> 1]
  })
}

function lookUp(ownerAmong) {
  return obey(async (_command, count, members) => {
    const owner = await ownerAmong(members)
    const begun = performance.now()
    for (let index = 0; index < count; index += 1) assert(owner(KEYS[index % KEYS.length]))
    return perSecond(count, begun)
  })
}

async function withSeafoam() {
  const cluster = await require(process.env.PACKAGE).Cluster.start()
  const group = cluster.group('bench')
  if (role === 'server') {
    console.log(`ready ${cluster.localNode().address}`)
    await group.serve({ request: (_, payload) => (payload[0] === 0 ? payload : parts(payload)) })
  } else if (role === 'client') {
    await group.ready(2)
    await call(
      (payload) => group.stream('server', payload, { timeoutMillis: 120_000 }),
      (payload) => group.request('server', payload),
    )
  } else {
    const serving = group.serve({})
    const lookups = lookUp(async (count) => {
      // An earlier worker may still be in the group.
      while (group.members().length !== count) await sleep(100)
      return (key) => group.owner(key)
    })
    await Promise.race([serving, lookups])
  }
}

async function withGrpc() {
  const grpc = require('@grpc/grpc-js')
  const same = (bytes) => bytes
  if (role === 'server') {
    const server = new grpc.Server()
    const stream = (response) => pipeline(Readable.from(parts(response.request)), response, () => {})
    server.register('/bench/stream', stream, same, same, 'serverStream')
    server.register('/bench/request', ({ request }, respond) => respond(null, request), same, same, 'unary')
    const bind = promisify(server.bindAsync.bind(server))
    console.log(`ready 127.0.0.1:${await bind('127.0.0.1:0', grpc.ServerCredentials.createInsecure())}`)
  } else {
    const client = new grpc.Client(address, grpc.credentials.createInsecure(), {
      'grpc.enable_http_proxy': 0,
    })
    await call(
      (payload) => client.makeServerStreamRequest('/bench/stream', same, same, payload),
      promisify(client.makeUnaryRequest.bind(client, '/bench/request', same, same)),
    )
  }
}

/** The ring has its default cache, which holds all keys. */
function withRing() {
  const HashRing = require('hashring')
  let ring
  return lookUp((count) => {
    ring ??= new HashRing(Array.from({ length: count }, (_, number) => `node-${number}`))
    return (key) => ring.get(key)
  })
}

if (system === 'seafoam') await withSeafoam()
else await (role === 'lookup' ? withRing() : withGrpc())
