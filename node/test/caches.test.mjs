// `seafoam/caches`. The messages are checked byte by byte, because Python sends the same ones.

import assert from 'node:assert/strict'
import { describe, test } from 'node:test'

import { Invalidator } from 'seafoam/caches'

import {
  addressOf,
  cluster,
  first,
  nameOf,
  outputOf,
  publish,
  seedOf,
  testWithNode,
  testWithPair,
  until,
} from './helpers.mjs'

/** The group of all caches. */
const COMMON = 'sf:caches'

/** Returns an invalidator and the list of its calls. Evicting the key `fails` fails. */
function recording(t, node, name = 'prices') {
  const calls = []
  const evict = (key) => (key === 'fails' ? assert.fail('on purpose') : calls.push(key))
  const invalidator = new Invalidator(name, { evict, clear: () => calls.push('clear'), cluster: node })
  t.after(() => invalidator.close())
  return { invalidator, calls }
}

const firstMessage = (group) => first(group, 'the message', ({ type }) => type === 'message')

describe('an invalidator', { concurrency: true }, () => {
  testWithNode('sends what it got before the others were found, in order', async (one, t) => {
    const group = one.group(COMMON)
    const seed = { clusterName: one.get('clusterName'), initialHosts: [addressOf(one)] }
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
    // An empty message invalidates nothing. A node sends one if its search has not ended.
    await first(
      group,
      'three messages',
      ({ type, bytes }) => type === 'message' && bytes.length > 0 && messages.push(String(bytes)) === 3,
    )
    assert.deepEqual(messages, ['prices\0\x01ä', 'prices\0\0', 'prices\0\x01'])
  })

  testWithPair('evicts keys, and clears whenever entries may be stale', async (one, two, t) => {
    const group = one.group(COMMON)
    const { invalidator, calls } = recording(t, two)
    await invalidator.ready()
    assert.deepEqual(calls.splice(0), ['clear'])
    await group.ready(2)
    group.post('') // it invalidates nothing
    for (const bytes of ['\x01ä', '\x00', '\x02later', Buffer.of(1, 0xff), '\x01fails', '\x01last'])
      group.post(Buffer.concat([Buffer.from('prices\0'), Buffer.from(bytes)]))
    await until('the last key', () => calls.includes('last'))
    assert.deepEqual(calls.splice(0), ['ä', 'clear', 'clear', 'clear', 'clear', 'last'])
    await one.abort()
    await until('clear after the death', () => calls.splice(0).includes('clear'))
    await two.close()
    await until('clear at the end of the cluster', () => calls.includes('clear'))
    assert.notEqual(invalidator.version, invalidator.version)
  })

  testWithPair('repeats its invalidations for a member that it finds later', async (one, two, t) => {
    const { invalidator } = recording(t, one)
    await invalidator.invalidate('apple')
    const { bytes } = await firstMessage(two.group(COMMON))
    assert.equal(String(bytes), 'prices\0\x01apple')
  })
})

describe('the caches of a process', { concurrency: true }, () => {
  /** Returns recording invalidators that are ready, without the calls of their start. */
  async function caches(t, node, names) {
    const all = names.map((name) => recording(t, node, name))
    await Promise.all(all.map(({ invalidator }) => invalidator.ready()))
    for (const { calls } of all) calls.length = 0
    return all
  }
  const many = Array.from({ length: 40 }, (_, number) => `ordinary_name_${number}`)

  testWithPair('share one group, and leave room for others', async (one, two, t) => {
    const all = await caches(t, one, many)
    one.group('g'.repeat(64))
    const group = two.group(COMMON)
    await group.ready(2)
    for (const bytes of ['unknown\0\0', ...many.map((name) => `${name}\0\x01for ${name}`), 'no name'])
      group.post(bytes)
    await until('the last message', () => all.every(({ calls }) => calls.includes('clear')))
    assert.deepEqual(
      all.map(({ calls }) => calls),
      many.map((name) => [`for ${name}`, 'clear']),
    )
    all.at(-1).invalidator.invalidate('tea')
    const { bytes } = await firstMessage(group)
    assert.equal(String(bytes), `${many.at(-1)}\0\x01tea`)
  })

  test('are cleared by the death of a writer only', async (t) => {
    const [one, job, writer] = await cluster(t, 3)
    const [[{ calls }], , [{ invalidator }]] = await Promise.all(
      [one, job, writer].map((node) => caches(t, node, ['prices'])),
    )
    // The tags of a member arrive together with its groups.
    for (const node of [one, job, writer]) node.setTags({ cache: 'open' })
    const knows = (node, count) => node.healthyNodes().filter(({ tags }) => tags.cache).length === count
    await until('all members', () => knows(one, 3) && knows(writer, 3))
    const name = nameOf(job)
    await job.abort()
    await until('the first death', () => one.why(name).node.status === 'dead')
    await invalidator.invalidate('tea')
    await until('the key', () => calls.includes('tea'))
    assert.deepEqual(calls, ['tea'])
    await writer.close() // without a leave
    await until('clear after the second death', () => calls.includes('clear'))
  })

  testWithNode('change their version first', async (one, t) => {
    const seen = []
    const note = () => seen.push(invalidator.version)
    const invalidator = new Invalidator('prices', { evict: note, clear: note, cluster: one })
    t.after(() => invalidator.close())
    await invalidator.ready()
    const before = invalidator.version
    await invalidator.invalidate('tea')
    assert.deepEqual(seen.slice(-2), [before, before + 1])
  })
})

describe('in trouble, an invalidator', { concurrency: true }, () => {
  test('clears when the cluster reports missed events', async (t) => {
    const [one] = await cluster(t, 1, { eventCapacity: 1 })
    const { invalidator, calls } = recording(t, one)
    await invalidator.ready()
    publish(one, 10, 1)
    await until('the second clear', () => calls.length === 2)
  })

  testWithNode('rejects wrong arguments', async (one, t) => {
    assert.throws(
      () => new Invalidator('a', { evict() {} }),
      /clear = undefined is refused: it takes a function/,
    )
    const { invalidator, calls } = recording(t, one)
    assert.throws(() => invalidator.invalidate(7), /key = 7 is refused: it takes a string/)
    assert.throws(() => invalidator.invalidate('\ud800'), /lone surrogates/)
    assert.deepEqual(calls, [])
  })

  testWithNode('rejects an invalid name, and one that is in use', async (one, t) => {
    const { invalidator } = recording(t, one)
    await assert.rejects(recording(t, one, 'a b').invalidator.ready(), { code: 'invalid_config' })
    await assert.rejects(recording(t, one).invalidator.ready(), { code: 'conflict' })
    await invalidator.close()
    await recording(t, one).invalidator.ready()
  })

  testWithNode('lets a script end when its invalidation has been sent', async (one, t) => {
    const { calls } = recording(t, one)
    await outputOf('shared.mjs', ['invalidate', ...seedOf(one)])
    await until('the key', () => calls.includes('apple'))
  })
})
