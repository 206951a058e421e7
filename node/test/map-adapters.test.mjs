// The stores for Keyv, express-rate-limit and NestJS. The tests in nightly/ run them with those packages.

import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { test } from 'node:test'

import { setLogger, setLogLevel } from 'seafoam'
import { RateLimitStore } from 'seafoam/express-rate-limit'
import { KeyvStore } from 'seafoam/keyv'
import { ThrottlerStore } from 'seafoam/nestjs-throttler'

import native from '../native.js'
import { cluster, LONG, testWithNode, until } from './helpers.mjs'

const HOUR = 3_600_000
const PATIENT = { suspicionFloorMillis: LONG }

const keyvStore = (node, namespace) =>
  Object.assign(new KeyvStore({ cluster: node, timeoutMillis: LONG }), { namespace })

function limitStore(node, limit) {
  const store = new RateLimitStore({ cluster: node, timeoutMillis: LONG })
  store.init({ windowMs: HOUR, limit })
  return store
}

/** Resolves to the lines with a text that are logged during an action. */
async function logged(text, action) {
  const lines = []
  setLogLevel('warn')
  setLogger((_, line) => lines.push(line))
  await action().finally(() => setLogger(null))
  return lines.filter((line) => line.includes(text))
}

testWithNode('load outlasts an unavailable map, unlike ready, but not a wrong option', async (node) => {
  const stores = [KeyvStore, RateLimitStore, ThrottlerStore].map(
    (Store) => new Store({ cluster: node, copy: false }),
  )
  const start = () => Promise.all([stores[0].load(), stores[1].load(), stores[2].onApplicationBootstrap()])
  assert.equal((await logged('the application starts', start)).length, 3)
  for (const store of stores) await assert.rejects(store.ready({ timeoutMillis: 1 }), { code: 'timeout' })
  await assert.rejects(new KeyvStore({ cluster: node, leaseMillis: 1 }).load(), { code: 'invalid_config' })
})

testWithNode('an oversized value leaves a miss, and fails only without evict', async (node) => {
  const [plain, cache] = [keyvStore(node), new KeyvStore({ cluster: node, name: 'cache', evict: true })]
  const large = 'x'.repeat(2 ** 20 + 1)
  for (const store of [plain, cache]) await store.set('a', 'old')
  await assert.rejects(plain.set('a', large), { code: 'payload_too_large' })
  const lines = await logged('oversized', () => Promise.all([cache.set('a', large), cache.set('b', large)]))
  assert.deepEqual([await plain.get('a'), await cache.get('a'), lines.length], [undefined, undefined, 1])
})

for (const [maxBytes, length] of [
  [2 ** 26, 2 ** 20 + 1],
  [2 ** 16, 2 ** 17],
]) {
  testWithNode(`an oversized value of ${length} bytes does not remove a later write`, async (node) => {
    const store = new KeyvStore({ cluster: node, maxBytes, timeoutMillis: LONG })
    const rejected = assert.rejects(store.set('a', 'x'.repeat(length)), { code: 'payload_too_large' })
    await Promise.all([rejected, store.set('a', 'small')])
    assert.equal(await store.get('a'), 'small')
  })
}

testWithNode('a full cache keeps what is read', async (node) => {
  const cache = new KeyvStore({ cluster: node, evict: true, maxBytes: 2 ** 16, timeoutMillis: LONG })
  for (let number = 0; number < 200; number++) {
    await cache.set(`${number}`, 'x'.repeat(1000))
    assert.ok(await cache.get('0'))
  }
  assert.equal(await cache.get('1'), undefined)
})

test('consecutive calls of one kind reach the engine together, and all keep their order', async (t) => {
  const store = keyvStore((await cluster(t))[0])
  const keys = Array.from({ length: 100 }, (_, index) => `${index}`)
  const methods = ['setEach', 'getEach', 'getTexts', 'deleteAll', 'deleteEach'].map((name) =>
    t.mock.method(native.MapLink.prototype, name),
  )
  await Promise.all(keys.map((key) => store.set(key, key)))
  assert.deepEqual(await Promise.all(keys.map((key) => store.get(key))), keys)
  assert.deepEqual([await store.getMany(keys), await store.deleteMany(keys)], [keys, true])
  assert.deepEqual(new Set(await Promise.all(keys.map((key) => store.delete(key)))), new Set([false]))
  assert.deepEqual(
    methods.map(({ mock }) => mock.calls.map((call) => call.arguments[0].length)),
    [[64, 36], [64, 36], [100], [100], [64, 36]],
  )
  assert.equal(await store.deleteMany(keys), false)

  const calls = [store.set('a', '1'), store.get('a'), store.delete('a'), store.get('a'), store.set('a', '2')]
  assert.deepEqual(await Promise.all(calls), [undefined, '1', true, undefined, undefined])
  assert.equal(await store.get('a'), '2')
})

test('getMany keeps its place among other calls, and waits for each key', async (t) => {
  for (const store of (await cluster(t, 2)).map((node) => keyvStore(node))) {
    // These values need several packets, so they arrive one after the other.
    const values = ['€', 'x'.repeat(2 ** 19), 'y'.repeat(2 ** 19), 'z'.repeat(2 ** 19)]
    const written = values.map((value, index) => store.set(`${index}`, value))
    const read = store.getMany(['0', '1', '2', '3', 'missing'])
    await Promise.all([...written, store.delete('0')])
    assert.deepEqual(await read, [...values, undefined])
    assert.deepEqual(await store.getMany([]), [])
  }
})

testWithNode('a rejected call does not fail the others of its batch', async (node) => {
  const store = keyvStore(node)
  const calls = [
    store.set('a', '1'),
    store.set('b', 'x'.repeat(2 ** 20 + 1)),
    store.set('c', '3', 'soon'),
    store.set('d', ''),
  ]
  const codes = (await Promise.allSettled(calls)).map(({ reason }) => reason?.code)
  assert.deepEqual(codes, [undefined, 'payload_too_large', 'invalid_config', undefined])
  assert.deepEqual(await store.getMany(['a', 'b', 'c', 'd']), ['1', undefined, undefined, ''])
})

test('Keyv 6 can store any key, and clear its namespace through the iterator', async (t) => {
  const store = keyvStore((await cluster(t))[0])
  const keys = ['ab::', ...['', '€'.repeat(999), '€'.repeat(998), '\ud800', '\0'].map((key) => `a::${key}`)]
  for (const [index, key] of keys.entries()) await store.set(key, `${index}`)
  assert.equal((await store.getMany(keys)).join(''), '012345')
  for await (const [key] of store.iterator('a')) if (key.startsWith('a::')) await store.delete(key)
  assert.equal((await store.getMany(keys)).join(''), '0')
})

testWithNode('a second limiter with the same default prefix counts nothing', async (node) => {
  const limits = { windowMs: HOUR, limit: () => 1 }
  const store = (options) => new RateLimitStore({ cluster: node, timeoutMillis: LONG, ...options })
  const accepted = [{}, { name: 'other' }, { prefix: 'a' }, { prefix: 'a' }].map(store)
  for (const each of accepted) each.init(limits)
  const rejection = { code: 'invalid_config', message: /Give each/ }
  const [second, early] = [store(), store({ cluster: Promise.resolve(node) })]
  assert.throws(() => second.init(limits), rejection)
  for (const each of accepted) assert.throws(() => each.init(limits), rejection)
  early.init(limits)
  for (const call of ['load', 'ready', 'get', 'increment', 'decrement', 'resetKey', 'resetAll'])
    for (const each of [second, early]) await assert.rejects(each[call](), rejection, call)
  const hits = []
  for (const each of accepted) hits.push((await each.increment('client')).totalHits)
  assert.deepEqual(hits, [1, 1, 1, 2])
})

testWithNode('a limiter hashes keys as in the maps that users have stored', async (node) => {
  await limitStore(node, 5).increment('\0')
  const hash = createHash('sha256').update(`5/${HOUR}:\0`, 'utf16le').digest('hex')
  assert.ok(await node.map('express-rate-limit').get(`5/${HOUR}:sha256:${hash}`))
})

test('clear removes what another member has written, in its namespace only', async (t) => {
  const [first, second] = await cluster(t, 2, PATIENT)
  const [users, nested] = [keyvStore(first, 'a'), keyvStore(first, 'a/b')]
  const keys = Array.from({ length: 100 }, (_, index) => `b/${index}`)
  await Promise.all([nested.set('0', 'kept', Infinity), ...keys.map((key) => users.set(key, key, HOUR))])
  assert.deepEqual(await users.getMany(keys), keys)
  await keyvStore(second, 'a').clear()
  assert.deepEqual(new Set(await users.getMany(keys)), new Set([undefined]))
  assert.deepEqual((await nested.iterator().next()).value, ['0', 'kept'])
})

test('members share the count, also for keys that a map rejects', async (t) => {
  const [first, second] = await cluster(t, 2, PATIENT)
  const stores = [limitStore(first, 5), limitStore(second, 5)]
  const other = limitStore(first, 6)
  for (const key of ['203.0.113.7', 'x'.repeat(2000), '\ud800', 'a\0']) {
    await stores[0].decrement(key)
    const windows = await Promise.all([...stores, ...stores, other].map((store) => store.increment(key)))
    assert.deepEqual(windows.map(({ totalHits }) => totalHits).sort(), [1, 1, 2, 3, 4])
    await stores[0].decrement(key)
    const { totalHits, resetTime } = await stores[1].get(key)
    assert.deepEqual([totalHits, Math.round((resetTime - Date.now()) / HOUR)], [3, 1])
    await Promise.all([...stores, ...stores].map((store) => store.decrement(key)))
    assert.equal((await stores[0].get(key)).totalHits, 0)
    await stores[1].resetAll()
    assert.deepEqual([await stores[0].get(key), (await other.get(key)).totalHits], [undefined, 1])
  }
})

test('a throttler admits its limit across members, and blocks for the given time', async (t) => {
  const nodes = await cluster(t, 2, PATIENT)
  const stores = nodes.map((node) => new ThrottlerStore({ cluster: node, timeoutMillis: LONG }))
  await Promise.all(stores.map((store) => store.onApplicationBootstrap()))
  const key = 'x'.repeat(2000)
  const burst = (name, blockMillis) =>
    Promise.all([...stores, ...stores].map((store) => store.increment(key, HOUR, 2, blockMillis, name)))
  const hours = (records) => records.map((record) => Math.round(record.timeToBlockExpire / 3600)).sort()

  assert.equal((await burst('long', 5 * HOUR)).filter((record) => record.isBlocked).length, 2)
  assert.deepEqual(hours(await burst('long', 9 * HOUR)), [5, 5, 5, 5])
  assert.deepEqual(hours(await burst('window', 0)), [0, 0, 1, 1])
  await burst('short', 1)
  await until('the end of the block', async () => (await burst('short', 1)).some((hit) => !hit.isBlocked))
})

testWithNode('each call rejects while the map is unavailable', async (node) => {
  const [values, limits] = [keyvStore(node), limitStore(node, 1)]
  await values.ready()
  await node.close()
  const closed = { code: 'closed' }
  for (const call of ['get', 'set', 'delete', 'clear']) await assert.rejects(values[call]('a', 'b'), closed)
  for (const call of ['getMany', 'deleteMany']) await assert.rejects(values[call](['a']), closed)
  for (const call of ['get', 'increment', 'decrement', 'resetKey', 'resetAll'])
    await assert.rejects(limits[call]('a'), closed)
})
