// Streams and cancellations in JavaScript's own forms. The stories cover what all languages share.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { PassThrough, Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'

import { ENDLESS, joined, LONG, nameOf, turns, until, within } from './helpers.mjs'

const LIMIT = { timeoutMillis: ENDLESS }

/** Serves a group with `handle(payload, signal)`, and returns the calls of another member. */
async function served(t, handle) {
  const [[, node], [caller, server]] = await joined(t, 2, 'streams')
  const serving = server.serve({ request: (_, bytes, { signal }) => handle(String(bytes), signal) })
  return {
    caller,
    stream: (payload, signal) => caller.stream(nameOf(node), payload, { ...LIMIT, signal }),
    request: (payload, signal) => caller.request(nameOf(node), payload, { ...LIMIT, signal }),
    /** Resolves to the number of failed handlers, when all handlers have ended. */
    async failures() {
      server.leave()
      await within('the end of serve', serving)
      return node.stats().groupFailures
    },
  }
}

test('each kind of result is a stream', async (t) => {
  async function* generator() {
    yield 'a'
    yield Buffer.from('b')
  }
  const results = {
    async: generator,
    awaited: async () => generator(),
    plain: () => ['a', 'b'].values(),
    readable: () => Readable.from(['a', 'b']),
    forwarded: () => stream('async'),
    single: () => new Uint8Array([97, 98]),
  }
  const { stream } = await served(t, (kind) => results[kind]())
  for (const kind of Object.keys(results)) assert.equal(await text(stream(kind)), 'ab', kind)
})

test('each way to cancel aborts the signal of the handler, which is no failure', async (t) => {
  const signals = new Map()
  const { caller, stream, request, failures } = await served(t, (way, signal) => {
    signals.set(way, signal)
    return sleep(ENDLESS, '', { signal })
  })
  const aborted = (call) => async (begun) => {
    const controller = new AbortController()
    const result = call(controller.signal)
    await begun()
    controller.abort('enough')
    await assert.rejects(result, (reason) => reason === 'enough')
  }
  const ways = {
    request: aborted((signal) => request('request', signal)),
    stream: aborted((signal) => stream('stream', signal).next()),
    ask: aborted((signal) => caller.ask('ask', { ...LIMIT, signal }).next()),
    async unread(begun) {
      const parts = stream('unread')
      await begun()
      await parts.return()
    },
    async waiting(begun) {
      const parts = stream('waiting')
      const read = parts.next()
      await begun()
      await parts.return()
      assert.equal((await read).done, true)
    },
  }
  for (const [way, cancel] of Object.entries(ways)) {
    await cancel(() => until(`the handler of ${way}`, () => signals.has(way)))
    await until(`the abort of ${way}`, () => signals.get(way).aborted)
  }
  assert.equal(await failures(), 0)
})

test('leaving the loop ends a generator, and aborts its signal first', async (t) => {
  let wasAborted
  const { stream, failures } = await served(t, function* (_, signal) {
    try {
      for (;;) yield 'part'
    } finally {
      wasAborted = signal.aborted
    }
  })
  for await (const _ of stream('')) break
  await until('the end of the generator', () => wasAborted !== undefined)
  assert.deepEqual([wasAborted, await failures()], [true, 0])
})

test('another error of a cancelled handler is a failure', async (t) => {
  const { stream, failures } = await served(t, async function* (_, signal) {
    yield 'part'
    await once(signal, 'abort')
    throw new Error('a defect in the cleanup')
  })
  for await (const _ of stream('')) break
  assert.equal(await failures(), 1)
})

test('a generator that returns when serve fails is incomplete', async (t) => {
  const [[, node], [caller, server]] = await joined(t, 2, 'streams', { workTimeoutMillis: 500 })
  async function* request(_sender, _bytes, { signal }) {
    yield 'part'
    await once(signal, 'abort')
  }
  const serving = server.serve({ request, message: () => assert.fail('stop') }, { stopOnError: true })
  const parts = caller.stream(nameOf(node), '', LIMIT)
  await parts.next()
  caller.post('')
  await assert.rejects(serving, /stop/)
  await assert.rejects(parts.next(), { code: 'timeout' }) // the leave has cut it off
})

test('an invalid part breaks the stream', async (t) => {
  const { stream, failures } = await served(t, () => ['a', 7].values())
  const parts = stream('')
  assert.equal(String((await parts.next()).value), 'a')
  await assert.rejects(parts.next(), { name: 'SeafoamError', code: 'not_available', message: /part = 7/ })
  assert.equal(await failures(), 1)
})

test('a request that is cancelled behind a blocked event loop never starts', async (t) => {
  const [[node], [group]] = await joined(t, 1, 'streams')
  const [first, second] = ['1', '2'].map((payload) => group.stream(nameOf(node), payload, LIMIT))
  const begun = []
  const serving = group.serve({
    request(_, bytes) {
      begun.push(String(bytes))
      second.return()
      const late = performance.now() + LONG
      while (node.stats().requestsAbandoned === 0) assert.ok(performance.now() < late)
      return 'done'
    },
  })
  assert.equal(await text(first), 'done')
  group.leave()
  await serving
  assert.deepEqual(begun, ['1'])
})

test('requests that are cancelled early do not delay the leave', async (t) => {
  const { stream, failures } = await served(t, (_, signal) => sleep(ENDLESS, '', { signal }))
  for (let count = 0; count < 50; count += 1) {
    const parts = stream('')
    await turns(count)
    await parts.return()
  }
  assert.equal(await failures(), 0)
})

test('a cancellation closes a returned stream that has no data', async (t) => {
  const closed = []
  const sources = {
    node() {
      const source = new PassThrough().on('close', () => closed.push('node'))
      source.write('first')
      return source
    },
    web: () => new ReadableStream({ start: (it) => it.enqueue('first'), cancel: () => closed.push('web') }),
  }
  const { stream, failures } = await served(t, (kind) => sources[kind]())
  for (const kind of Object.keys(sources)) {
    for await (const part of stream(kind)) if (String(part) === 'first') break
    await until(`the end of the ${kind} stream`, () => closed.includes(kind))
  }
  assert.equal(await failures(), 0)
})
