// Callbacks that are given to `Cluster.start`, and what came before a callback was installed.

import assert from 'node:assert/strict'
import { test } from 'node:test'

import { Cluster } from 'seafoam'

import { cluster, local, nameOf, newcomer, outputOf, testWithNode, turns, within } from './helpers.mjs'

/** Sends a message to each node as soon as it is seen, which may be before its `start` has resolved. */
function greet(one) {
  one.onStatus((node, status) => {
    if (status === 'alive') one.send(node, 'welcome').catch(() => {})
  })
}

testWithNode(
  'callbacks that are passed to start miss no event, and run after it has resolved',
  async (one, t) => {
    greet(one)
    let other
    const heard = new Promise((resolve) => {
      const message = (event) =>
        resolve([other?.localNode().status, event.bytes.toString(), event.sender.name])
      newcomer(t, one, { on: { message, status: undefined } }).then((started) => {
        other = started
      })
    })
    assert.deepEqual(await within('the message', heard), ['alive', 'welcome', nameOf(one)])
  },
)

testWithNode('a callback for another kind does not take an early message away', async (one, t) => {
  const other = await newcomer(t, one)
  other.on('status', () => {})
  await one.ready(2)
  await one.send(other.localNode(), 'early')
  await turns(10) // the callback for `status` has had its chance to read it
  const message = new Promise((resolve) => other.on('message', resolve))
  assert.equal((await within('the message', message)).bytes.toString(), 'early')
})

test('an invalid callback is refused before the start', async () => {
  for (const [on, message] of [
    [7, 'on = 7 is refused: it takes an object of callbacks by type of event'],
    [{ message: 7 }, 'callback = 7 is refused: it takes a function'],
    [{ messages: () => {} }, /^"messages" is not an event; the events are status, /],
  ]) {
    await assert.rejects(Cluster.start(local('refused', { on })), { code: 'invalid_config', message })
  }
})

test('tags keep their quotes and spaces', async (t) => {
  const tags = { a: ' b ', c: '"d"', e: 'f\ng=h', i: "it's" }
  const [one] = await cluster(t, 1, { tags })
  assert.deepEqual({ ...one.localNode().tags }, tags)
})

test('workers share a range of ports and meet', async () => {
  assert.equal(await outputOf('workers.mjs'), '3 ports of the range\n')
})

test('many calls with one signal are no leak', async () => {
  assert.equal(await outputOf('one_signal.mjs'), 'aborted 12\n')
})

test('a cluster cannot be copied for another thread', async (t) => {
  const [one] = await cluster(t)
  assert.throws(() => structuredClone({ one }), { name: 'DataCloneError' })
})

testWithNode('errors of the core name keys as JavaScript does', async (one) => {
  assert.throws(() => one.broadcast('x'.repeat(300)), /maxBroadcastBytes is 256/)
  const taken = local('taken', { listenPort: one.localNode().port })
  await assert.rejects(Cluster.start(taken), /set another listenPort/)
  const open = local('open', { listenIp: '0.0.0.0' })
  await assert.rejects(
    Cluster.start(open),
    /listenIp = 0\.0\.0\.0 is beyond loopback.* generateKey .* keysFile/,
  )
})
