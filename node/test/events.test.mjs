// Subscriptions as async iterators. Events come through the benchmark's door: no network is needed.

import assert from 'node:assert/strict'

import {
  cluster,
  mostPerTurn,
  publish,
  slow,
  subscriptionsOf,
  testWithNode,
  turns,
  until,
  within,
} from './helpers.mjs'

const DONE = { value: undefined, done: true }
const broadcasts = { kinds: ['broadcast'] }

testWithNode('a waiting reader gets events in order across many batches', async (one) => {
  const stream = one.events({ ...broadcasts, capacity: 10_000 })
  const reading = (async () => {
    const seen = []
    for await (const event of stream) {
      assert.equal(event.label, `${event.origin.address}:${event.index}`)
      if (seen.push(event.index) === 5000) return seen
    }
  })()
  await turns(1)
  publish(one, 5000)
  const seen = await within('all events', reading)
  assert.deepEqual(
    seen,
    Array.from({ length: 5000 }, (_, index) => index),
  )
})

testWithNode('leaving the loop ends the subscription', async (one) => {
  const before = subscriptionsOf(one)
  const stream = one.events(broadcasts)
  assert.equal(subscriptionsOf(one), before + 1)
  publish(one, 3)
  for await (const event of stream) {
    assert.equal(event.index, 0)
    break
  }
  assert.equal(subscriptionsOf(one), before)
  assert.deepEqual(await stream.next(), DONE)
})

testWithNode('a throw inside the loop ends the subscription', async (one) => {
  const before = subscriptionsOf(one)
  publish(one, 1)
  const reading = async () => {
    const stream = one.events(broadcasts)
    publish(one, 1)
    for await (const event of stream) throw new Error(`at ${event.index}`)
  }
  await assert.rejects(reading(), { message: 'at 0' })
  assert.equal(subscriptionsOf(one), before)
})

testWithNode('return, throw and dispose end a stream, even while a reader waits', async (one) => {
  const before = subscriptionsOf(one)
  const stream = one.events(broadcasts)
  const waiting = [stream.next(), stream.next()]
  assert.deepEqual(await stream.return(), DONE)
  for (const answer of waiting) assert.deepEqual(await answer, DONE)
  await assert.rejects(one.events().throw(new Error('mine')), { message: 'mine' })
  await one.events()[Symbol.asyncDispose]()
  assert.equal(subscriptionsOf(one), before)
})

testWithNode('several readers of one stream share its events in the order of their calls', async (one) => {
  const stream = one.events(broadcasts)
  const answers = Array.from({ length: 4 }, () => stream.next())
  publish(one, 4)
  const indexes = (await within('four events', Promise.all(answers))).map(({ value }) => value.index)
  assert.deepEqual(indexes, [0, 1, 2, 3])
  await stream.return()
})

testWithNode('an abort rejects the reader with its reason and ends the subscription', async (one) => {
  const before = subscriptionsOf(one)
  const controller = new AbortController()
  const stream = one.events({ signal: controller.signal })
  const [first, second] = [stream.next(), stream.next()]
  controller.abort(new Error('enough'))
  await assert.rejects(first, { message: 'enough' })
  assert.deepEqual(await second, DONE)
  assert.deepEqual(await stream.next(), DONE)
  assert.equal(subscriptionsOf(one), before)
})

testWithNode('an abort between two reads rejects the next one, and drops queued events', async (one) => {
  const controller = new AbortController()
  const stream = one.events({ ...broadcasts, signal: controller.signal })
  publish(one, 3)
  assert.equal((await stream.next()).value.index, 0)
  controller.abort()
  await assert.rejects(stream.next(), { name: 'AbortError' })
  assert.deepEqual(await stream.next(), DONE)
})

testWithNode('a signal that is aborted already opens nothing', async (one) => {
  const before = subscriptionsOf(one)
  assert.throws(
    () => one.events({ signal: AbortSignal.abort('no') }),
    (reason) => reason === 'no',
  )
  assert.equal(subscriptionsOf(one), before)
})

testWithNode('a signal after the end does nothing', async (one) => {
  const controller = new AbortController()
  const stream = one.events({ signal: controller.signal })
  await stream.return()
  controller.abort()
  assert.deepEqual(await stream.next(), DONE)
})

testWithNode('kinds can be a Set', async (one) => {
  const stream = one.events({ kinds: new Set(['status']) })
  publish(one, 3)
  await one.close()
  const types = []
  for await (const event of stream) types.push(event.type)
  assert.deepEqual(types, ['closed'])
})

testWithNode('close ends every stream with closed, after the queued events', async (one) => {
  const streams = [one.events(broadcasts), one.events(broadcasts)]
  publish(one, 2)
  await one.close()
  for (const stream of streams) {
    const types = []
    for await (const event of stream) types.push(event.type)
    assert.deepEqual(types, ['broadcast', 'broadcast', 'closed'])
    assert.deepEqual(await stream.next(), DONE)
  }
})

testWithNode('payloads of one batch are independent views', async (one) => {
  const stream = one.events(broadcasts)
  publish(one, 2, 100)
  const first = (await stream.next()).value
  const second = (await stream.next()).value
  assert.equal(first.bytes.length, 100)
  first.bytes.fill(0)
  assert.ok(second.bytes.every((byte) => byte === 0x5a))
  assert.equal(first.origin, second.origin)
  await stream.return()
})

/** Reads a stream that never runs dry, on a clock that advances only by `millisPerEvent`. */
async function longestTurnMillis(t, events, millisPerEvent) {
  const [one] = await cluster(t)
  let read = 0
  const now = () => read * millisPerEvent
  t.mock.method(performance, 'now', now)
  const stream = one.events(broadcasts)
  publish(one, 512)
  return mostPerTurn(now, async () => {
    for await (const event of stream) {
      assert.equal(event.type, 'broadcast')
      read += 1
      if (read % 256 === 0) publish(one, 256, 64)
      if (read === events) break
    }
    assert.equal(read, events)
  })
}

slow('a saturated stream lets the event loop run', async (t) => {
  const millis = await longestTurnMillis(t, 50_000, 0.001)
  assert.ok(millis > 1 && millis <= 20, `the longest turn took ${millis} ms`)
})

slow('a loop that works for a millisecond on each event lets the event loop run', async (t) => {
  const millis = await longestTurnMillis(t, 1000, 1)
  assert.ok(millis <= 20, `the longest turn took ${millis} ms`)
})

testWithNode('the event loop runs between notifications that follow each other', async (one) => {
  let count = 0
  let countAtTurn
  one.on('broadcast', () => {
    if (count++ === 0) setImmediate(() => (countAtTurn = count))
    if (count < 100) queueMicrotask(() => publish(one, 1))
  })
  publish(one, 1)
  await until('all events', () => count === 100)
  assert.ok(countAtTurn <= 2)
})
