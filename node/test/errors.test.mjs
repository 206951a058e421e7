// What is refused, and in which words.

import assert from 'node:assert/strict'
import { test } from 'node:test'

import { Cluster, log, SeafoamError, setLogger, setLogLevel } from 'seafoam'

import { freshName, local, testWithNode } from './helpers.mjs'

/** An error of this code and text, which is a `SeafoamError` and says where it was called. */
const refusal = (code, message) => (error) => {
  assert.ok(error instanceof SeafoamError, String(error?.stack))
  assert.equal(error.name, 'SeafoamError')
  assert.equal(error.code, code)
  if (message instanceof RegExp) assert.match(error.message, message)
  else assert.equal(error.message, message)
  assert.match(error.stack, /errors\.test\.mjs/)
  return true
}

const throws = (call, code, message) => assert.throws(call, refusal(code, message))
const rejects = (promise, code, message) => assert.rejects(promise, refusal(code, message))

const port = 'a whole number from 0 to 65535, or a range of at most 64 ports such as 9999-10030'
const badConfig = [
  [{ listenPort: 70_000 }, `listenPort = "70000" is refused: it takes ${port}`],
  [{ listenPort: 1.5 }, `listenPort = "1.5" is refused: it takes ${port}`],
  [{ listenPort: Number.NaN }, `listenPort = "NaN" is refused: it takes ${port}`],
  [{ listenPort: () => 1 }, `listenPort = a function is refused: it takes ${port}`],
  [{ listenPort: new Date(0) }, `listenPort = an object of Date is refused: it takes ${port}`],
  [{ multicastEnabled: 'perhaps' }, 'multicastEnabled = "perhaps" is refused: it takes true or false'],
  [{ logLevel: 'loud' }, /^logLevel = "loud" is refused: it takes one of all, trace, debug/],
  [{ clusterName: '' }, 'clusterName = "" is refused: it takes a text of 1 to 255 bytes'],
  [{ initialHosts: ['a,b'] }, /^initialHosts\[0\] = "a,b" is refused: it takes a comma list of at most/],
  [{ initialHosts: ['ok:1', null] }, /^initialHosts\[1\] = null is refused: it takes a comma list/],
  [{ initialHosts: ['a b'] }, /^initialHosts = "a b" is refused: it takes a comma list/],
  [
    { tags: { role: 'a,b' } },
    'tags.role = "a,b" is refused: it takes key=value pairs with commas between, 512 bytes at most',
  ],
  [{ tags: { 'a=b': 'c' } }, /^tags = "a=b" is refused: it takes key=value pairs/],
  [{ listenPort: '9999-10063' }, `listenPort = "9999-10063" is refused: it takes ${port}`],
  [{ listen_port: 1 }, '"listen_port" is not a configuration key; did you mean listenPort?'],
  [{ listenPrt: 1 }, '"listenPrt" is not a configuration key; did you mean listenPort?'],
  [
    { nonsense: 1 },
    /^"nonsense" is not a configuration key; the keys are clusterName, listenIp, listenPort, /,
  ],
  [7, 'config = 7 is refused: it takes an object of configuration keys'],
  [null, 'config = null is refused: it takes an object of configuration keys'],
]

for (const [index, [config, message]] of badConfig.entries()) {
  test(`configuration that is refused, ${index}: ${String(message).slice(0, 40)}`, async () => {
    await assert.rejects(Cluster.start(config), refusal('invalid_config', message))
  })
}

test('conflicting values are refused', async () => {
  const config = local(freshName(), { lighthouses: ['127.0.0.1:1'], leaderScope: 'datacenter' })
  await rejects(Cluster.start(config), 'invalid_config', /"127.0.0.1:1" in lighthouses has no @datacenter/)
})

test('a secret is never shown', async () => {
  await assert.rejects(Cluster.start({ keys: 'c2VjcmV0' }), (error) => {
    assert.ok(error instanceof SeafoamError)
    assert.doesNotMatch(error.message + error.stack, /c2VjcmV0/)
    return true
  })
})

testWithNode('an address in use is reported', async (one) => {
  const config = local(freshName(), { listenPort: one.localNode().port })
  await rejects(Cluster.start(config), 'address_in_use', new RegExp(String(one.localNode().port)))
})

test('the constructor of a cluster throws', () => {
  assert.throws(() => new Cluster(), {
    name: 'TypeError',
    message: 'a cluster is made by await Cluster.start(config)',
  })
})

testWithNode('arguments of a wrong type or range', async (one) => {
  const refused = (call, message) => assert.throws(call, refusal('invalid_config', message))
  refused(() => one.broadcast(7), 'payload = 7 is refused: it takes a string, a Buffer or a Uint8Array')
  refused(() => one.node(undefined), 'node = undefined is refused: it takes a name, an address or a node')
  refused(() => one.addNode({}), 'address = an object of Object is refused: it takes a string')
  refused(
    () => one.updateNodeStatus('a', 'gone'),
    'status = "gone" is refused: it takes one of unknown, alive, suspected, dead, left',
  )
  refused(
    () => one.updateNodeStatus('a', 4),
    'status = "4" is refused: it takes one of unknown, alive, suspected, dead, left',
  )
  refused(() => one.updateNodeStatus('a', 'dead', { rank: 'leader' }), /are its own claims/)
  refused(
    () => one.updateNodeStatus('a', 'dead', { datacenter: 256 }),
    'datacenter = "256" is refused: it takes a whole number from 0 to 255',
  )
  refused(
    () => one.updateNodeStatus('a', 'dead', { colour: 1 }),
    '"colour" is not an option here; the options are rank, datacenter',
  )
  refused(
    () => one.events({ capacity: 0 }),
    'capacity = "0" is refused: it takes a whole number from 1 to 1048576',
  )
  refused(
    () => one.events({ capacity: 1.5 }),
    'capacity = "1.5" is refused: it takes a whole number from 1 to 1048576',
  )
  refused(
    () => one.events({ kinds: ['stats'] }),
    /^kinds = "stats" is refused: it takes one of status, broadcast, message/,
  )
  refused(() => one.events({ initial: 1 }), 'initial = 1 is refused: it takes true or false')
  refused(
    () => one.on('stats', () => {}),
    /^"stats" is not an event; the events are status, broadcast, message/,
  )
  refused(() => one.on('status', 'f'), 'callback = "f" is refused: it takes a function')
  refused(() => one.onStatus(), 'callback = undefined is refused: it takes a function')
  refused(() => one.owners('k', -1), 'count = "-1" is refused: it takes a whole number from 0 to 4294967295')
  refused(() => one.owners('k', 1, { role: 1 }), 'tags.role = 1 is refused: it takes a string')
  refused(() => one.get('listen_port'), /^"listen_port" is not a configuration key/)
  refused(() => one.set('listenPort', 1), /^listenPort is fixed when the cluster starts/)
  refused(
    () => one.setHeartbeatMillis(1),
    'heartbeatMillis = "1" is refused: it takes a whole number from 10 to 60000',
  )
  refused(() => setLogLevel('loud'), /^level = "loud" is refused: it takes one of all, trace/)
  refused(() => log('info', 1), 'text = 1 is refused: it takes a string')
  refused(() => setLogger('f'), 'callback = "f" is refused: it takes a function')
})

testWithNode('calls that return a promise reject instead of throwing', async (one) => {
  const rejected = (promise, message) => assert.rejects(promise, refusal('invalid_config', message))
  await rejected(
    one.ready({ minMembers: -1 }),
    'minMembers = "-1" is refused: it takes a whole number from 0 to 4294967295',
  )
  await rejected(one.ready('3'), 'minMembers = "3" is refused: it takes a number')
  await rejected(
    one.ready(1, { timeoutMillis: -1 }),
    'timeoutMillis = "-1" is refused: it takes milliseconds from 0 up',
  )
  await rejected(
    one.ready(1, { timeoutMillis: Number.NaN }),
    'timeoutMillis = "NaN" is refused: it takes milliseconds from 0 up',
  )
  await rejected(
    one.leave({ timeout: 1 }),
    '"timeout" is not an option here; the options are timeoutMillis, signal',
  )
  await rejected(
    one.broadcastWithReceipt('x', { timeout: 1 }),
    '"timeout" is not an option here; the options are timeoutMillis, signal',
  )
  await rejected(one.pingNode(3), 'node = 3 is refused: it takes a name, an address or a node')
})

testWithNode('errors of the engine have their codes', async (one) => {
  throws(() => one.why('nobody'), 'unknown_node', /nobody/)
  throws(() => one.touchNode('nobody'), 'unknown_node', /nobody/)
  throws(() => one.setTag('role', 'x,y'), 'invalid_config', /role=x,y/)
  throws(() => one.removeTag('a=b'), 'invalid_config', /a=b/)
  await rejects(one.join('127.0.0.1:1'), 'invalid_config', /an array of strings/)
  await rejects(one.send(one.localNode(), Buffer.alloc(65_537)), 'payload_too_large', /65537/)
})

testWithNode('after close, calls throw, promises reject and predicates are false', async (one) => {
  await one.close()
  assert.deepEqual([one.isClosed(), one.isLeader(), one.isValid()], [true, false, false])
  throws(() => one.on('status', () => {}), 'closed', /closed/)
})
