// What Node adds to a shared map: arguments, results, signals, and the loop over a watch.

import assert from 'node:assert/strict'
import { test } from 'node:test'

import { cluster, LONG, within } from './helpers.mjs'

async function open(t) {
  const [node] = await cluster(t, 1, { name: 'n0' })
  const map = node.map('logins', { maxBytes: 8192, timeoutMillis: LONG })
  await map.ready()
  return { node, map }
}

test('arguments and results are converted', async (t) => {
  const { node, map } = await open(t)
  const version = await map.set('é', 'ü', { ifVersion: 0, ttlMillis: null })
  const entry = { key: 'é', value: Buffer.from('ü'), version, ttlMillis: null }
  assert.equal(await map.set('é', '', { ifVersion: 0 }), null)
  assert.equal(await map.delete('é', { ifVersion: version + 1 }), null)
  assert.deepEqual([await map.get('é'), map.peek('é'), ...map.entries()], [entry, entry, entry])
  assert.deepEqual([await map.delete('é'), await map.get('é'), map.peek('é')], [entry, null, null])
  await map.set('empty', new Uint8Array(), { ttlMillis: 3_600_000 })
  const { value, ttlMillis } = map.peek('empty')
  assert.ok(value.length === 0 && ttlMillis > 3_000_000 && ttlMillis <= 3_600_000)
  const [{ name, maxBytes, copies, problem }] = node.maps()
  assert.deepEqual([name, maxBytes, copies, problem], [map.name, 8192, ['n0'], null])

  assert.equal((await map.add('small')).value, 1)
  assert.equal((await map.add('small', -1)).value, 0)
  assert.equal((await map.add('small', 0)).value, 0)
  assert.equal((await map.add('large', -(2n ** 63n))).value, -(2n ** 63n))
  await assert.rejects(map.add('large'), { code: 'conflict', message: /-9223372036854775807 was stored/ })
})

test('a rejected call changes nothing, and its stack trace has the caller', async (t) => {
  const { map } = await open(t)
  for (const call of [
    () => map.set('a', 1),
    () => map.set('\ud800', ''),
    () => map.set('a', '', { ttl: 5 }),
    () => map.set('a', '', { ttlMillis: 0 }),
    () => map.set('a', '', { ttlMillis: Infinity }),
    () => map.set('a', '', { ifVersion: 0.5 }),
    () => map.set('a', '', { ifVersion: null }),
    () => map.add('a', 1.5),
    () => map.add('a', 2n ** 63n),
  ]) {
    const caller = async () => await call()
    await assert.rejects(
      caller,
      { name: 'SeafoamError', code: 'invalid_config', stack: /caller/ },
      String(call),
    )
  }
  await assert.rejects(map.add('a', 1, { signal: AbortSignal.abort() }), { name: 'AbortError' })
  assert.deepEqual([await map.get('a'), map.entries()], [null, []])
})

test('a watch ends with its signal, with return, and with the cluster', async (t) => {
  const { node, map } = await open(t)
  const stop = new AbortController()
  const watches = [map.watch('a', { signal: stop.signal }), map.watch('a'), map.watch('a')]
  const next = (watch) => within('an event', watch.next())
  for (const watch of watches) assert.deepEqual((await next(watch)).value, { kind: 'synced', entry: null })
  await map.set('b', '')
  await map.set('a', '')
  for (const watch of watches)
    assert.deepEqual((await next(watch)).value, { kind: 'set', entry: map.peek('a') })
  const [aborted, returned, closed] = watches.map(next)
  stop.abort()
  await assert.rejects(aborted, { name: 'AbortError' })
  await watches[1].return()
  assert.ok((await returned).done)
  await node.close()
  assert.ok((await closed).done)
})
