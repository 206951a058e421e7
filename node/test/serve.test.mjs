// `Group.serve`: one bad event or slow function harms only itself, and the end is graceful.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { test } from 'node:test'
import { setTimeout as pause } from 'node:timers/promises'

import { setLogLevel } from '../index.mjs'
import { joined, LONG, nameOf, until, within } from './helpers.mjs'

const timeoutMillis = LONG

test('a failed handler loses only its event', async (t) => {
  const [[, two], [sender, receiver]] = await joined(t, 2, 'chat')
  const seen = []
  const served = receiver.serve({
    message: async (_, bytes) => {
      const text = bytes.toString()
      seen.push(text)
      if (text === 'bad') throw new Error('not a message')
    },
  })
  await sender.publish('bad')
  await sender.publish('good')
  await until('the good message', () => seen.length === 2)
  assert.deepEqual(seen, ['bad', 'good'])
  assert.equal(two.stats().groupFailures, 1)
  receiver.leave()
  await within('the end', served)
})

test('the error of a handler goes to the logger of its cluster, with its stack trace', async (t) => {
  const [[, two], [sender, receiver]] = await joined(t, 2, 'chat')
  setLogLevel('error')
  t.after(() => setLogLevel('off'))
  const lines = []
  two.setLogger(({ level, text, node }) => lines.push(`${level} ${node} ${text}`))
  const served = receiver.serve({ message: () => assert.fail('not a message') })
  await sender.publish('bad')
  await until('the line', () => lines.length > 0)
  assert.match(lines[0], new RegExp(`^error ${nameOf(two)} group chat: .*not a message\\n +at `))
  receiver.leave()
  await within('the end', served)
})

test('with stopOnError, an exception rejects serve, and the process leaves the group', async (t) => {
  const [, [sender, receiver]] = await joined(t, 2, 'chat')
  await sender.publish('another')
  const message = (_, bytes) => assert.equal(bytes.toString(), 'expected')
  const served = receiver.serve({ message }, { stopOnError: true })
  await assert.rejects(within('the exception', served), assert.AssertionError)
  await until('the end of the membership', () => sender.members().length === 1)
})

test('two members that ask each other in their functions do not wait for each other', async (t) => {
  const [[one, two], groups] = await joined(t, 2, 'both')
  const done = []
  const names = [nameOf(two), nameOf(one)]
  const served = groups.map((group, index) =>
    group.serve({
      message: async () => done.push((await group.request(names[index], '?', { timeoutMillis })).toString()),
      request: () => `answer ${index}`,
    }),
  )
  await Promise.all([...groups, ...groups, ...groups].map((group) => group.publish('changed')))
  await until('the answers', () => done.length === 6)
  assert.deepEqual(
    done.sort(),
    [0, 0, 0, 1, 1, 1].map((index) => `answer ${index}`),
  )
  for (const group of groups) group.leave()
  await within('the end', Promise.all(served))
})

test('a request sees what an earlier message did, and messages keep their order', async (t) => {
  const [[, two], [sender, receiver]] = await joined(t, 2, 'order')
  const seen = []
  const first = new EventTarget()
  const message = async (_, bytes) => {
    if (bytes.toString() === '0') await once(first, 'go')
    await pause(1)
    seen.push(bytes.toString())
  }
  const served = receiver.serve({ message, request: () => seen.join(' ') })
  const ask = async () => (await sender.request(nameOf(two), '', { timeoutMillis })).toString()
  for (const text of ['1', '2', '3']) {
    await sender.publish(text)
    assert.match(await ask(), new RegExp(`${text}$`))
  }
  for (const text of ['0', '4', '5']) await sender.publish(text)
  assert.equal(await ask(), '1 2 3') // the function for 0 still runs
  first.dispatchEvent(new Event('go'))
  await sender.publish('last')
  await until('all messages', () => seen.length === 7)
  assert.equal(seen.join(' '), '1 2 3 0 4 5 last')
  receiver.leave()
  await within('the end', served)
})

test('after an abort, serve finishes what has arrived and rejects', async (t) => {
  const [, [sender, receiver]] = await joined(t, 2, 'end')
  const handled = []
  const gate = new EventTarget()
  const stop = new AbortController()
  const message = async (_, bytes) => {
    if (handled.length === 0) await once(gate, 'go')
    handled.push(bytes.toString())
  }
  const served = receiver.serve({ message }, { signal: stop.signal })
  await sender.publish('1')
  await sender.publish('2')
  stop.abort(new Error('enough'))
  gate.dispatchEvent(new Event('go'))
  await assert.rejects(within('the end', served), /enough/)
  assert.deepEqual(handled, ['1', '2'])
  await assert.rejects(receiver.serve({ message }, { signal: stop.signal }), /enough/)
  await assert.rejects(receiver.serve({ message }, { signal: 'stop' }), /it takes an AbortSignal/)
})

test('publish and send take a timeout, and post returns at once', async (t) => {
  const [[, two], [sender, receiver]] = await joined(t, 2, 'limits')
  const seen = []
  const served = receiver.serve({ message: (_, bytes) => seen.push(bytes.toString()) })
  assert.equal((await sender.publish('a', { timeoutMillis })).confirmed.length, 1)
  await sender.send(two.localNode(), 'b', { timeoutMillis })
  assert.equal(sender.post('c'), undefined)
  await until('all messages', () => seen.length === 3)
  assert.deepEqual(seen, ['a', 'b', 'c'])
  await assert.rejects(sender.publish('a', { timeoutMillis: 'soon' }), { code: 'invalid_config' })
  await receiver[Symbol.asyncDispose]()
  await within('the end', served)
})

const block = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 6)

for (const [kind, work, overtakes] of [
  ['block', block, false],
  ['block in an async function', async () => block(), false],
  ['await', () => pause(6), true],
]) {
  test(`a request ${overtakes ? 'overtakes' : 'waits for'} a series of slow handlers that ${kind}`, async (t) => {
    const [[, two], [sender, receiver]] = await joined(t, 2, 'chat')
    let begun = 0
    receiver.serve({ message: () => work(begun++), request: () => String(begun) })
    for (let count = 0; count < 100; count += 1) sender.post('')
    assert.equal(Number(await sender.request(nameOf(two), '', { timeoutMillis })) < 100, overtakes)
  })
}
