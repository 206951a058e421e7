// The calls of a cluster: their arguments and results.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runInNewContext } from 'node:vm'

import { example } from './examples.mjs'

import {
  addressOf,
  cluster,
  first,
  freshName,
  handleOf,
  holdCloseTimers,
  LONG,
  native,
  newcomer,
  seedOf,
  testWithNode,
  testWithPair,
  until,
  within,
} from './helpers.mjs'

/** The first event that says that `name` became `status`. */
const becomes = (stream, name, status) =>
  first(
    stream,
    `${name} ${status}`,
    (event) => event.type === 'status' && event.node.name === name && event.status === status,
  )

test('a node can be given by its name, its address or its snapshot', async (t) => {
  const [one, two] = await cluster(t, 2, { datacenter: 7 })
  const { name, address } = two.localNode()
  for (const given of [name, address, two.localNode()]) {
    const node = one.node(given)
    assert.deepEqual([node.name, node.address, node.datacenter], [name, address, 7])
    assert.ok(node.generation > 0)
    const millis = await one.pingNode(given)
    assert.ok(millis >= 0 && millis < LONG, `${millis} ms`)
  }
  assert.equal(one.node('nobody'), null)
})

testWithNode('join accepts an empty list', async (one) => {
  assert.deepEqual(await one.join([]), { members: [], failures: [] })
})

test('one tag changes and the others stay', async (t) => {
  const [one] = await cluster(t, 1, { tags: { role: 'db' } })
  one.setTag('zone', 'a')
  assert.deepEqual({ ...one.localNode().tags }, { role: 'db', zone: 'a' })
  one.removeTag('role')
  assert.deepEqual(one.get('tags'), { zone: 'a' })
})

testWithPair('a broadcast event has the label that the call returned', async (one, two) => {
  const stream = two.events({ kinds: ['broadcast'] })
  const label = one.broadcast('grüße')
  const event = await first(stream, 'the broadcast', () => true)
  assert.deepEqual([event.label, event.bytes], [label, Buffer.from('grüße')])
  assert.equal(label, `${addressOf(one)}:${event.index}`)
})

testWithPair('asyncDispose leaves and then closes', async (one, two) => {
  const stream = one.events({ kinds: ['status'] })
  const { name } = two.localNode()
  await two[Symbol.asyncDispose]()
  assert.equal(two.isClosed(), true)
  await becomes(stream, name, 'left')
  await two[Symbol.asyncDispose]()
})

testWithPair('why has all its fields', async (one, two) => {
  const stream = one.events({ kinds: ['status'] })
  const { name } = two.localNode()
  await two.close()
  await becomes(stream, name, 'dead')
  const why = one.why(name)
  assert.equal(why.node.status, 'dead')
  assert.equal(typeof why.ownPingFailed, 'boolean')
  assert.ok(why.witnessHints.includes('gone'), JSON.stringify(why.witnessHints))
  assert.equal(why.witnesses.length, why.witnessHints.length)
  assert.equal(why.witnesses.length, why.witnessMillis.length)
  assert.ok(why.accuser !== '' && why.accuser !== name)
  assert.ok(Math.max(...why.witnessMillis) <= why.suspectedMillis)
  assert.ok(why.sinceMillis <= why.suspectedMillis && why.suspectedMillis <= why.heardMillis)
  assert.ok(['none', 'silent', 'hung', 'gone'].includes(why.ownHint))
  assert.deepEqual([...why.helpersFailed, ...why.helpersSilent, ...why.stuckGroups], [])
})

testWithNode('a killed process is reported as dead', async (one, t) => {
  const stream = one.events({ kinds: ['status'] })
  // This example waits for a broadcast, which never comes.
  const member = example(t, 'hello.mjs', 'victim', ...seedOf(one))
  await becomes(stream, 'victim', 'alive')
  const dying = one.events({ kinds: ['status'] })
  member.stop('SIGKILL')
  await becomes(dying, 'victim', 'dead')
})

testWithPair('addNode and removeNode return the node, and touchNode sets its time', async (one, two) => {
  const added = one.addNode('127.0.0.1:9')
  assert.deepEqual([added.name, added.status, added.port], ['127.0.0.1:9', 'unknown', 9])
  assert.equal(one.removeNode(added).name, '127.0.0.1:9')
  assert.equal(one.node('127.0.0.1:9'), null)

  const { name } = two.localNode()
  const before = Date.now()
  one.touchNode(name)
  assert.ok(one.node(name).timestampMillis >= before - 1)
})

testWithNode('settings change while the cluster runs, by setter and by name', async (one) => {
  one.setHeartbeatMillis(120)
  assert.equal(one.get('heartbeatMillis'), 120)
  one.set('heartbeatMillis', '130')
  assert.equal(one.get('heartbeatMillis'), 130)
  one.setMaxBroadcastBytes(4)
  assert.throws(() => one.broadcast('12345'), { code: 'payload_too_large' })
  assert.equal(typeof one.broadcast('1234'), 'string')
})

testWithPair('statistics count members, broadcasts and datagrams', async (one, two) => {
  const before = one.stats()
  assert.equal(before.members, 2)
  assert.equal(before.membersAlive, 2)
  const arrived = first(two.events({ kinds: ['broadcast'] }), 'the broadcast', () => true)
  one.broadcast('x')
  await arrived
  const after = one.stats()
  assert.equal(after.broadcastsSent, before.broadcastsSent + 1)
  assert.ok(after.datagramsSent > before.datagramsSent)
  assert.ok(two.stats().broadcastsReceived >= 1)
})

testWithNode('clusters of other names stay apart', async (one, t) => {
  const other = await newcomer(t, one, { clusterName: freshName() })
  await assert.rejects(other.ready({ minMembers: 2, timeoutMillis: 500 }), { code: 'timeout' })
  assert.equal(one.allNodes().length, 1)
})

test('close does not wait for open readers, callbacks and waits', async (t) => {
  const [one, two] = await cluster(t, 2)
  const flood = new native.Flood(handleOf(one), 64, 64, 100)
  t.after(() => flood.stop())
  const readers = Array.from({ length: 20 }, async () => {
    let last
    for await (const event of one.events()) last = event
    return last
  })
  one.on('broadcast', () => {})
  const pending = assert.rejects(one.ready({ minMembers: 9 }), { code: 'closed' })
  holdCloseTimers(t)
  await within('the end of each close', Promise.all([one.close(), two.close(), one.close()]))
  flood.stop()
  await pending
  for (const last of await within('the end of all readers', Promise.all(readers))) {
    assert.deepEqual(last, { type: 'closed', error: null })
  }
})

test('bytes and objects of another realm are accepted', async (t) => {
  const [one] = await cluster(t, 1, { tags: runInNewContext('({ role: "cache" })') })
  one.setMeta(runInNewContext('new Uint8Array([104, 105])'))
  const { tags, meta } = one.localNode()
  assert.deepEqual([tags.role, String(meta)], ['cache', 'hi'])
})

test('the metadata at the start can be text or any bytes', async (t) => {
  for (const meta of [' "text" ', Uint8Array.of(0, 255)]) {
    const [one] = await cluster(t, 1, { meta })
    assert.deepEqual(one.localNode().meta, Buffer.from(meta))
  }
  await assert.rejects(cluster(t, 1, { meta: Buffer.alloc(513, 255) }), { code: 'invalid_config' })
})

testWithPair('forget returns a member that has left', async (one, two) => {
  const node = two.localNode()
  await two.leave()
  await until('the leave', () => one.node(node).status === 'left')
  assert.deepEqual([one.forget(node).name, one.node(node)], [node.name, null])
})
