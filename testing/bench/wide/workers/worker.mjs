// The worker for Node. team.py describes the protocol.
import { createRequire } from 'node:module'
import { createInterface } from 'node:readline'
import { setImmediate } from 'node:timers/promises'

import { shared } from '../../../../node/index.mjs'
import { KeyvStore } from '../../../../node/keyv.js'

const { env } = process
const client = createRequire(`${env.RIVALS}/`)
const KEYS = Array.from({ length: 1024 }, (_, index) => `${env.WIDE_KEY}:${index}`)
const BURST = 100
const EMPTY = Buffer.alloc(0)
const WAIT = { timeoutMillis: 60_000 }
const TEXT = 'x'.repeat(100)

let cluster, group, map, keyv, nats, redis, postgres, statements
let [size, payload, sent, received] = [0, EMPTY, 0, 0]

const nameOf = (number) => `${KEYS[0]}-${number}`
const mapKey = (number) => KEYS[number & 15]
const respond = (request) => (request.length > 0 ? request : String(received))
const askNats = async (request) => (await nats.request('b', request, { timeout: 60_000 })).data

function expect(isRight) {
  if (!isRight) throw new Error('wrong result')
}

async function sendBurst(send, ask) {
  for (let index = 0; index < BURST; index++, sent++) send()
  while (Number(Buffer.from(await ask())) !== sent);
}

function openKeyv(store) {
  keyv = new (client('keyv').Keyv)(store, { throwOnErrors: true })
}

// An operation that waits returns a promise, and any other returns nothing.
const operations = {
  async ready() {
    cluster = await shared()
    await cluster.ready(size, WAIT)
  },
  members(n) {
    const nodes = cluster.healthyNodes()
    expect(nodes.length === size && nodes[n & 1].name)
  },
  node: () => expect(cluster.node('b').name),
  leader: () => expect(cluster.leader().name),
  owner: (n) => expect(cluster.owner(KEYS[n & 1023]).name),
  'group.join'() {
    group = cluster.group('wide')
    group.serve({ message: () => void received++, request: (_, request) => respond(request) })
    return group.ready(size, WAIT)
  },
  request: async () => expect(payload.equals(await group.request('b', payload, WAIT))),
  post: () =>
    sendBurst(
      () => group.post(payload),
      () => group.request('b', EMPTY, WAIT),
    ),
  'map.open'() {
    map = cluster.map('wide')
    return map.ready()
  },
  'map.set': (n) => map.set(mapKey(n), payload),
  'map.get': async (n) => expect(payload.equals((await map.get(mapKey(n))).value)),
  lock: (n) => cluster.lock(nameOf(n), () => {}),
  claim: async (n) => expect(await cluster.claim(nameOf(n), { rememberMillis: 3_600_000 })),
  task: async (n) => expect(await cluster.runTask(KEYS[0], n, () => {})),

  'cache.open'() {
    const store = new KeyvStore()
    openKeyv(store)
    return store.ready()
  },
  'cache.connect': () => openKeyv(new (client('@keyv/redis').default)(`redis://127.0.0.1:${size}`)),
  'cache.fill': () => Promise.all(KEYS.slice(0, size).map((key) => keyv.set(key, TEXT))),
  async 'cache.get_many'() {
    const values = await keyv.getMany(KEYS.slice(0, size))
    expect(values.length === size && values.every((value) => value === TEXT))
  },

  async 'nats.connect'() {
    const { host, username, password } = new URL(env.WIDE_NATS)
    const { connect } = client('@nats-io/transport-node')
    nats = await connect({ servers: host, user: username, pass: password })
    nats.subscribe(env.SEAFOAM_NAME, {
      callback: (_, message) => (message.reply ? message.respond(respond(message.data)) : received++),
    })
    await nats.flush()
  },
  'nats.request': async () => expect(payload.equals(await askNats(payload))),
  'nats.post': () =>
    sendBurst(
      () => nats.publish('b', payload),
      () => askNats(EMPTY),
    ),
  'redis.connect'() {
    redis = new (client('ioredis'))(size, '127.0.0.1')
  },
  'redis.set': (n) => redis.set(mapKey(n), payload),
  async 'redis.wait'(n) {
    const [[error], [, replicas]] = await redis.pipeline().set(mapKey(n), payload).wait(2, 0).exec()
    expect(!error && replicas === 2)
  },
  'redis.get': async (n) => expect(payload.equals(await redis.getBuffer(mapKey(n)))),
  async 'sql.prepare'() {
    if (!postgres) {
      postgres = new (client('pg').Client)()
      await postgres.connect()
    }
    const texts = env[`WIDE_SQL_${size}`].split(';')
    statements = texts.map((text, index) => ({ name: `${size}.${index}`, text }))
  },
  async sql(n) {
    for (const statement of statements) {
      expect((await postgres.query({ ...statement, values: [nameOf(n)] })).rowCount === 1)
    }
  },
}

for await (const line of createInterface({ input: process.stdin })) {
  const [operation, ...numbers] = line.split(' ')
  const [wanted, first, count] = numbers.map(Number)
  if (wanted !== size) [size, payload] = [wanted, Buffer.alloc(wanted, 'x')]
  const [step, start] = [operations[operation], process.hrtime.bigint()]
  for (let number = first; number < first + count; number++) {
    const pending = step(number)
    if (pending) await pending
  }
  await setImmediate() // the finalizers of native buffers run only in the event loop
  console.log(`done ${process.hrtime.bigint() - start}`)
}
process.exit()
