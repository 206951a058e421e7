// Groups: ordered messages, requests, shared state and shared work.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { test } from 'node:test'

import { Cluster } from 'seafoam'

import {
  cluster,
  first,
  freshName,
  joined,
  LONG,
  LONG_LEASE,
  local,
  nameOf,
  newcomer,
  slow,
  testWithNode,
  until,
  within,
} from './helpers.mjs'

const timeoutMillis = LONG

/** The next `count` messages of a group. */
async function messages(group, count) {
  const all = []
  for await (const event of group) {
    if (event.type === 'message') all.push(event)
    if (all.length === count) return all
  }
  throw new Error('the group ended')
}

test('messages of any size arrive in order', async (t) => {
  const [nodes, [sender, ...others]] = await joined(t, 3, 'chat')
  const payloads = Array.from({ length: 12 }, (_, index) => Buffer.alloc(1 + index * 70_000, index))
  const sent = payloads.map((payload) => sender.publish(payload))
  for (const group of others) {
    const received = await within('the messages', messages(group, payloads.length))
    received.forEach(({ bytes }, index) => {
      assert.ok(bytes.equals(payloads[index]), `message ${index}`)
    })
  }
  for (const receipt of await Promise.all(sent)) {
    assert.deepEqual([receipt.confirmed.length, receipt.missing.length], [2, 0])
  }
  await sender.send(nodes[1].localNode(), 'to one')
  const [message] = await within('the message', messages(others[0], 1))
  assert.equal(message.bytes.toString(), 'to one')
})

test('messages of one turn of the event loop arrive as they were, in order with those to one member', async (t) => {
  const [nodes, [sender, receiver]] = await joined(t, 2, 'chat')
  const payload = Buffer.from('0')
  const sent = []
  for (let number = 0; number < 8; number += 1) {
    payload.write(String(number)) // the message is a copy
    sent.push(number % 4 === 3 ? sender.send(nodes[1].localNode(), payload) : sender.publish(payload))
  }
  sent.push(sender.publish(Buffer.alloc(70_000, '8')), sender.publish(''), sender.publish('9'))
  const received = await within('the messages', messages(receiver, 11))
  assert.equal(received.map(({ bytes }) => bytes.toString('utf8', 0, 1)).join(''), '0123456789')
  await within('the outcomes', Promise.all(sent))
})

test('each message has a receipt of its own', async (t) => {
  const [[node], [sender]] = await joined(t, 2, 'chat')
  const receipts = await within(
    'the receipts',
    Promise.all(['a', 'b', 'c'].map((text) => sender.publish(text))),
  )
  const numbers = receipts.map(({ label }) => Number(label.split(':').at(-1)))
  assert.deepEqual(numbers, [1, 2, 3])
  receipts[0].confirmed.pop()
  assert.equal(receipts[1].confirmed.length, 1)
  await node.close()
  const failed = await sender.publish('').catch((error) => error)
  assert.equal(failed.code, 'closed')
  assert.match(failed.stack, /group\.test\.mjs/)
})

test('serve answers requests, and reports failed handlers', async (t) => {
  const [nodes, [asker, good, bad]] = await joined(t, 3, 'jobs')
  const servers = [
    good.serve({ request: async (_sender, bytes) => Buffer.concat([bytes, bytes]) }),
    bad.serve({
      request: () => {
        throw new Error('out of order')
      },
    }),
  ]
  const answer = await asker.request(nameOf(nodes[1]), 'ab', { timeoutMillis })
  assert.equal(answer.toString(), 'abab')
  await assert.rejects(asker.request(nodes[2].localNode(), '', { timeoutMillis }), {
    code: 'not_available',
    message: /out of order/,
  })
  const answers = new Map()
  for await (const { node, bytes, error } of asker.ask('x', { timeoutMillis })) {
    answers.set(node.name, error ?? bytes.toString())
  }
  assert.equal(answers.get(nameOf(nodes[1])), 'xx')
  assert.match(answers.get(nameOf(nodes[2])), /out of order/)
  good.leave()
  bad.leave()
  await within('the end of both', Promise.all(servers))
  await assert.rejects(good.publish(''), { code: 'closed' })
})

test('a newcomer has the state when it is ready, and work is divided', async (t) => {
  const nodes = await cluster(t, 2)
  const states = [new Set(['a']), new Set()]
  const work = [[], []]
  const { promise: done, resolve: complete } = Promise.withResolvers()
  const groups = nodes.map((node) => node.group('cache', { sharesState: true }))
  const servers = groups.map((group, index) =>
    group.serve({
      state: () => [...states[index]].join(),
      merge: (_, bytes) => {
        for (const word of bytes.toString().split(',')) if (word) states[index].add(word)
      },
      work: (added) => {
        work[index].push(...added)
        if (work.flat().length === 50) complete()
      },
    }),
  )
  await groups[1].ready(2, { timeoutMillis })
  assert.deepEqual([...states[1]], ['a'])
  const keys = Array.from({ length: 50 }, (_, index) => `feed ${index}`)
  for (const group of groups) group.share(keys)
  await within('the work', done)
  assert.deepEqual(work.flat().sort(), keys.sort())
  assert.throws(() => groups[0].share(['a'], 101), { code: 'invalid_config' })
  for (const group of groups) group.leave()
  await within('the end of both', Promise.all(servers))
})

test('a member gets a number for each key of exclusive work', async (t) => {
  const [one] = await cluster(t, 1, LONG_LEASE)
  const group = one.group('jobs')
  group.shareExclusively(['a', 'b'])
  const work = await first(group, 'the work', (event) => event.type === 'work')
  assert.deepEqual(work.added, ['a', 'b'])
  assert.equal(typeof group.fence('a'), 'bigint')
  assert.equal(typeof group.token('a'), 'number')
  assert.equal(group.token('c'), null)
  assert.equal(group.fence('c'), null)
})

testWithNode('serve ends if a function closes the cluster', async (one) => {
  const group = one.group('jobs')
  group.share(['a'])
  await within('the end', group.serve({ work: () => one.close() }))
})

test('serve reports why the cluster closed itself', async (t) => {
  const [one] = await cluster(t, 1, { name: 'taken' })
  const other = await newcomer(t, one, { name: 'taken' })
  const served = within('the end', other.group('jobs').serve({}))
  await assert.rejects(served, { code: 'closed', message: /conflict/ })
})

testWithNode('wrong recipients and contradicting options are refused', async (one) => {
  const group = one.group('chat')
  assert.throws(() => group.post('x', { to: 'ada' }), /to = "ada" is refused: it takes an array of names/)
  await assert.rejects(group.publish('x', { to: [7] }), /node = 7 is refused/)
  assert.throws(
    () => one.group('other', { reads: false, sharesState: true }),
    /sharesState = true is refused/,
  )
})

test('without a number or with 1, ready times out until the search has ended', async (t) => {
  const one = await Cluster.start(local(freshName(), { multicastEnabled: true, heartbeatMillis: 60_000 }))
  t.after(() => one.close())
  await assert.rejects(one.ready({ minMembers: 1, timeoutMillis: 0 }), { code: 'timeout' })
  await assert.rejects(one.ready({ timeoutMillis: 0 }), { code: 'timeout' })
  await assert.rejects(one.group('chat').ready({ timeoutMillis: 0 }), { code: 'timeout' })
})

test('serve calls the handlers of subjects and presence, and a request overtakes them', async (t) => {
  const [[node], [one, other]] = await joined(t, 2, 'chat')
  const [seen, gate] = [[], new EventTarget()]
  const opened = once(gate, 'open')
  const echo = (sender, subject, bytes) =>
    `${sender.name} ${subject} ${bytes.length > 0 ? bytes : assert.fail('on purpose')}`
  other.serve({
    subjectMessage: (...given) => opened.then(() => seen.push(echo(...given))),
    subjectRequest: echo,
    presence: (entry, hasJoined) => seen.push({ ...entry, node: entry.node.name }, hasJoined),
  })
  other.watchPresence('room.*')
  await other.subscribe('room.*')
  one.post('first', { subject: 'room.1' })
  assert.equal(
    String(await one.requestSubject('room.2', 'ask', { timeoutMillis })),
    `${nameOf(node)} room.2 ask`,
  )
  await assert.rejects(one.requestSubject('room.2', '', { timeoutMillis }), /on purpose/)
  await one.announce('room.1', 'ada', 'away')
  one.withdraw('room.1', 'ada')
  gate.dispatchEvent(new Event('open'))
  await until('all events', () => seen.length === 5)
  const entry = { node: nameOf(node), subject: 'room.1', key: 'ada', value: Buffer.from('away') }
  assert.deepEqual(seen, [`${nameOf(node)} room.1 first`, entry, true, entry, false])
})

test('the calls of subjects check their arguments', async (t) => {
  const [, [group]] = await joined(t, 1, 'chat')
  assert.throws(() => group.post('', { subject: 'a', to: [] }), /no value if `to` has one/)
  await assert.rejects(group.publish('', { subject: 7 }), /subject = 7/)
  await assert.rejects(group.announce('a'), /key = undefined/)
  const signal = AbortSignal.abort()
  await assert.rejects(group.announce('a', 'key', '', { signal }), { name: 'AbortError' })
  assert.deepEqual(await group.presence('>'), [])
})

test('the sender of each message has its current tags', async (t) => {
  const [[node, receiver], [one, other]] = await joined(t, 2, 'chat')
  for (const role of ['a', 'b']) {
    node.setTags({ role })
    await until('the tags', () => receiver.node(nameOf(node)).tags.role === role)
    one.post('')
    assert.equal((await within('the message', messages(other, 1)))[0].sender.tags.role, role)
  }
})

slow('aborted requests free their places', async (t) => {
  const [nodes, [group]] = await joined(t, 2, 'jobs')
  // Together, the rounds exceed the limit for one member.
  for (let round = 0; round < 2; round++) {
    const controller = new AbortController()
    const options = { timeoutMillis, signal: controller.signal }
    const calls = Array.from({ length: 9000 }, () => group.request(nameOf(nodes[1]), '', options))
    controller.abort()
    for (const { reason } of await Promise.allSettled(calls)) assert.equal(reason, controller.signal.reason)
  }
})
