// What is written for any EventEmitter takes a cluster as well.

import assert from 'node:assert/strict'
import { on, once } from 'node:events'
import { test } from 'node:test'

import { cluster, nameOf, publish, subscriptionsOf, testWithNode, until, within } from './helpers.mjs'

testWithNode('once of node:events waits for one event', async (one) => {
  const before = subscriptionsOf(one)
  const waiting = once(one, 'broadcast')
  publish(one, 2)
  const [event, ...more] = await within('the broadcast', waiting)
  assert.deepEqual([event.type, more], ['broadcast', []])
  assert.equal(subscriptionsOf(one), before)
})

testWithNode('once of node:events with a signal that is aborted leaves nothing behind', async (one) => {
  const before = subscriptionsOf(one)
  const controller = new AbortController()
  const waiting = once(one, 'broadcast', { signal: controller.signal })
  assert.equal(subscriptionsOf(one), before + 1)
  controller.abort()
  await assert.rejects(waiting, { name: 'AbortError' })
  assert.equal(subscriptionsOf(one), before)
})

testWithNode('on of node:events iterates until an event that ends it', async (one) => {
  const before = subscriptionsOf(one)
  const read = async (iterator, most) => {
    const indices = []
    for await (const [{ index }] of iterator) if (indices.push(index) === most) break
    return indices
  }
  const some = read(on(one, 'broadcast'), 2)
  publish(one, 3)
  assert.deepEqual(await within('two broadcasts', some), [0, 1])
  assert.equal(subscriptionsOf(one), before)

  const all = read(on(one, 'broadcast', { close: ['closed'] }))
  publish(one, 4)
  await one.close()
  assert.deepEqual(await within('the end', all), [0, 1, 2, 3])
})

testWithNode('addListener and removeListener are on and off', async (one) => {
  const before = subscriptionsOf(one)
  const calls = []
  const callback = (event) => calls.push(event.type)
  assert.equal(one.addListener('broadcast', callback), one)
  const heard = once(one, 'broadcast')
  publish(one, 1)
  await within('the broadcast', heard)
  assert.equal(one.removeListener('broadcast', callback), one)
  assert.equal(subscriptionsOf(one), before)
  assert.deepEqual(calls, ['broadcast'])
})

testWithNode('the event error is accepted and never emitted', async (one) => {
  const before = subscriptionsOf(one)
  const never = () => assert.fail('it came')
  assert.equal(one.on('error', never).once('error', never).off('error', never), one)
  assert.equal(subscriptionsOf(one), before)
  for (const call of ['on', 'once', 'off', 'addListener', 'removeListener']) {
    assert.throws(() => one[call]('error', 7), { code: 'invalid_config' })
    assert.throws(() => one[call]('errors', never), { code: 'invalid_config' })
  }
})

test('a status is a type of event for on, once and off', async (t) => {
  const [one, two, three] = await cluster(t, 3)
  const names = [two, three].map(nameOf)
  const seen = []
  const removed = () => seen.push('removed')
  one.on('left', removed).off('left', removed)
  one.once('left', ({ node, status }) => seen.push(`${node.name} ${status}`))
  const dead = once(one, 'dead')
  await two.close()
  assert.equal((await within('the death', dead))[0].node.name, names[0])
  await three.leave()
  await until('the leave', () => seen.length > 0)
  assert.deepEqual(seen, [`${names[1]} left`])
})

testWithNode('the error for an unknown type lists exactly the types that are accepted', async (one) => {
  let listed
  assert.throws(
    () => one.on('stauts', () => {}),
    ({ message }) => {
      listed = message.split('the events are ')[1].split(', ')
      return listed.includes('status') && listed.includes('dead')
    },
  )
  for (const type of listed) one.on(type, () => {})
  assert.throws(() => one.on('member', () => {}), /"member" is an event of groups, not of a cluster/)
})
