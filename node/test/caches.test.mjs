// `seafoam/caches`. The messages are checked byte by byte, because Python sends the same ones.

import assert from 'node:assert/strict'
import { describe, test } from 'node:test'

import { Invalidator } from 'seafoam/caches'

import { cluster, first, handleOf, native, program, until } from './helpers.mjs'

/** Returns an invalidator and the list of its calls. Evicting the key `fails` fails. */
function recording(t, node) {
  const calls = []
  const evict = (key) => (key === 'fails' ? assert.fail('on purpose') : calls.push(key))
  const invalidator = new Invalidator('prices', { evict, clear: () => calls.push('clear'), cluster: node })
  t.after(() => invalidator.close())
  return { invalidator, calls }
}

describe('an invalidator', { concurrency: true }, () => {
  test('sends what it got before the others were found, in order', async (t) => {
    const [one] = await cluster(t)
    const group = one.group('cache:prices')
    const seed = { clusterName: one.get('clusterName'), initialHosts: [one.localNode().address] }
    const { invalidator, calls } = recording(
      t,
      cluster(t, 1, seed).then(([node]) => node),
    )
    invalidator.invalidate('ä')
    invalidator.invalidateAll()
    invalidator.invalidate('')
    assert.deepEqual(calls, ['ä', 'clear', ''])
    await invalidator.close()
    const messages = []
    await first(
      group,
      'three messages',
      ({ type, bytes }) => type === 'message' && messages.push([...bytes]) === 3,
    )
    assert.deepEqual(messages, [[1, 0xc3, 0xa4], [0], [1]])
  })

  test('evicts keys, and clears whenever entries may be stale', async (t) => {
    const [one, two] = await cluster(t, 2)
    const group = one.group('cache:prices')
    const { invalidator, calls } = recording(t, two)
    await invalidator.ready()
    assert.deepEqual(calls.splice(0), ['clear'])
    await group.ready(2)
    for (const bytes of ['\x01ä', '\x00', '', '\x02later', Buffer.of(1, 0xff), '\x01fails', '\x01last'])
      group.post(bytes)
    await until('the last key', () => calls.includes('last'))
    assert.deepEqual(calls.splice(0), ['ä', 'clear', 'clear', 'clear', 'clear', 'last'])
    await one.close() // as in a crash
    await until('clear after the death', () => calls.splice(0).includes('clear'))
    await two.close()
    await until('clear at the end of the cluster', () => calls.includes('clear'))
  })

  test('repeats its invalidations for a member that it finds later', async (t) => {
    const [one, two] = await cluster(t, 2)
    const { invalidator } = recording(t, one)
    await invalidator.invalidate('apple')
    const { bytes } = await first(two.group('cache:prices'), 'the message', ({ type }) => type === 'message')
    assert.equal(String(bytes), '\x01apple')
  })
})

describe('in trouble, an invalidator', { concurrency: true }, () => {
  test('clears when the cluster reports missed events', async (t) => {
    const [one] = await cluster(t, 1, { eventCapacity: 1 })
    const { invalidator, calls } = recording(t, one)
    await invalidator.ready()
    native.benchPublish(handleOf(one), 10, 1)
    await until('the second clear', () => calls.length === 2)
  })

  test('refuses wrong arguments and a name that is in use', async (t) => {
    const [one] = await cluster(t)
    assert.throws(
      () => new Invalidator('a', { evict() {} }),
      /clear = undefined is refused: it takes a function/,
    )
    const { invalidator, calls } = recording(t, one)
    assert.throws(() => invalidator.invalidate(7), /key = 7 is refused: it takes a string/)
    assert.throws(() => invalidator.invalidate('\ud800'), /lone surrogates/)
    assert.deepEqual(calls, [])
    await assert.rejects(recording(t, one).invalidator.ready(), { code: 'conflict' })
  })

  test('lets a script end when its invalidation has been sent', async (t) => {
    const [one] = await cluster(t)
    const { calls } = recording(t, one)
    const { code, err } = await program('shared.mjs', [
      'invalidate',
      one.get('clusterName'),
      one.localNode().address,
    ])
    assert.deepEqual([code, err], [0, ''])
    await until('the key', () => calls.includes('apple'))
  })
})
