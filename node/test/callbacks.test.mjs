// Callbacks: on the JavaScript thread, in order, never after their removal.

import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'

import { Cluster, setLogger, setLogLevel } from 'seafoam'

import {
  camel,
  cluster,
  handleOf,
  holdCloseTimers,
  LONG,
  manifest,
  mostPerTurn,
  nameOf,
  native,
  publish,
  subscriptionsOf,
  testWithNode,
  testWithPair,
  turns,
  within,
} from './helpers.mjs'

/** A callback that remembers what it was called with, and a promise of its so-manieth call. */
function recorder(count = Number.POSITIVE_INFINITY) {
  const calls = []
  const { promise: reached, resolve: enough } = Promise.withResolvers()
  const callback = (...values) => {
    if (calls.push(values) >= count) enough()
  }
  return { calls, callback, reached: () => within(`call ${count}`, reached) }
}

function spin(millis) {
  const end = performance.now() + millis
  while (performance.now() < end);
}

/** Resolves when what was published before was handed over: a last callback saw its marker. */
async function delivered(node) {
  const last = recorder(1)
  const handle = node.onBroadcast(last.callback)
  publish(node, 1)
  await last.reached()
  handle.remove()
}

testWithPair('on, onStatus and onBroadcast pass the event', async (one, two) => {
  const events = recorder(1)
  const bytes = recorder(1)
  one.on('broadcast', events.callback)
  one.onBroadcast(bytes.callback)
  two.broadcast('hello')
  await Promise.all([events.reached(), bytes.reached()])
  const [[event]] = events.calls
  assert.deepEqual(
    [event.type, event.bytes.toString(), event.origin.name],
    ['broadcast', 'hello', nameOf(two)],
  )
  const [[origin, payload, whole]] = bytes.calls
  assert.equal(origin, event.origin)
  assert.equal(payload.toString(), 'hello')
  assert.equal(whole, event)

  // Whoever is held up may be suspected first.
  const gone = new Promise((resolve) => {
    one.onStatus((node, status, event) => status === 'left' && resolve([node, event]))
  })
  const { name } = two.localNode()
  await two.leave()
  const [node, left] = await within('that it left', gone)
  assert.deepEqual([node.name, left.type, left.status], [name, 'status', 'left'])
})

testWithNode('onEvent passes the requested kinds, and always closed', async (one) => {
  const some = recorder()
  const all = recorder()
  one.onEvent(some.callback, { kinds: ['status'] })
  one.onEvent(all.callback)
  publish(one, 2)
  await one.close()
  assert.deepEqual(
    some.calls.map(([event]) => event.type),
    ['closed'],
  )
  assert.deepEqual(
    all.calls.map(([event]) => event.type),
    ['broadcast', 'broadcast', 'closed'],
  )
})

testWithNode('callbacks of different types see events in their order', async (one) => {
  const order = []
  one.on('broadcast', ({ index }) => order.push(`first ${index}`))
  one.on('broadcast', ({ index }) => order.push(`second ${index}`))
  one.on('closed', () => order.push('closed'))
  publish(one, 2)
  await one.close()
  assert.deepEqual(order, ['first 0', 'second 0', 'first 1', 'second 1', 'closed'])
})

testWithNode('a callback gets no events from before its installation', async (one) => {
  const early = recorder(3)
  const late = recorder(1)
  one.on('broadcast', early.callback)
  publish(one, 2)
  one.on('broadcast', late.callback)
  publish(one, 1)
  await Promise.all([early.reached(), late.reached()])
  assert.equal(early.calls.length, 3)
  assert.equal(late.calls.length, 1)
})

testWithNode('a callback that throws or rejects is logged and stays installed', async (one, t) => {
  const lines = []
  setLogLevel('error')
  setLogger((level, text) => lines.push([level, text]))
  t.after(() => setLogger(null))
  let calls = 0
  const both = recorder(2)
  one.on('broadcast', () => {
    calls += 1
    throw new Error('from inside')
  })
  one.on('broadcast', async () => {
    throw 'a promise'
  })
  one.on('broadcast', both.callback)
  publish(one, 2)
  await both.reached()
  await turns(5)
  setLogger(null)
  assert.equal(calls, 2)
  const texts = lines.map(([level, text]) => `${level} ${text.split('\n')[0]}`)
  assert.equal(
    texts.filter((text) => text === 'error a callback threw on a broadcast event: Error: from inside').length,
    2,
  )
  assert.equal(
    texts.filter((text) => text === 'error a callback threw on a broadcast event: a promise').length,
    2,
  )
})

testWithNode('a callback can make any call', async (one) => {
  const inner = recorder(1)
  let nodes
  one.once('broadcast', () => {
    nodes = one.allNodes()
    one.broadcast('from inside')
    one.on('broadcast', inner.callback)
    publish(one, 1)
  })
  publish(one, 2)
  await inner.reached()
  await delivered(one)
  assert.equal(nodes.length, 1)
  // The second event was there when the inner one was installed, or not: the third one came after.
  assert.ok(inner.calls.length >= 2)
})

/** Arguments for the calls that need some. */
const given = {
  claim: ['nobody', { rememberMillis: 60_000 }],
  ready: [1],
  addNode: ['127.0.0.1:9'],
  join: [[]],
  removeNode: ['127.0.0.1:9'],
  updateNodeStatus: ['nobody', 'dead'],
  onEvent: [() => {}],
  onStatus: [() => {}],
  onBroadcast: [() => {}],
  setTags: [{}],
  owners: ['key', 2],
  get: ['listenPort'],
  set: ['heartbeatMillis', 100],
  runTask: ['report', null, () => {}],
  lock: ['migrate', () => {}],
  runAsLeader: [() => {}],
}

// Other calls get a text for each argument with one of these shapes.
const TEXTS = ['text', 'bytes or text', 'node argument']
// A job is an option of other calls here.
const methods = manifest.cluster_calls.filter((row) => !['start', 'job'].includes(row.name))
for (const { name, waits, arguments: shapes } of methods) {
  const call = camel(name)
  const texts = shapes.filter(({ shape }) => TEXTS.includes(shape)).map(() => 'nobody')
  testWithNode(`${call} may be called inside of a callback`, async (one) => {
    const outcome = new Promise((resolve) => {
      one.once('broadcast', () => {
        try {
          const result = one[call](...(given[call] ?? texts))
          resolve(waits ? result.catch((error) => error) : { result })
        } catch (error) {
          resolve(error)
        }
      })
    })
    publish(one, 2)
    const result = await within(`the end of ${call}`, outcome)
    // Refusals are those of outside, and nothing else goes wrong.
    if (result instanceof Error) assert.match(result.code, /^(unknown_node|not_leader)$/)
    const { length } = one.isClosed() ? [] : one.allNodes()
    assert.equal(length > 0, !['close', 'abort'].includes(call))
  })
}

testWithNode('off inside a callback prevents further calls of any callback that it removes', async (one) => {
  const counts = { self: 0, other: 0, again: 0 }
  const other = () => {
    counts.other += 1
  }
  const again = () => {
    counts.again += 1
    one.off('broadcast', again).on('broadcast', again)
  }
  const self = () => {
    counts.self += 1
    one.off('broadcast', self).off('broadcast', other)
  }
  one.on('broadcast', self).on('broadcast', other).on('broadcast', again)
  publish(one, 3)
  await delivered(one)
  assert.deepEqual([counts.self, counts.other], [1, 0])
  // What had happened already is not for one that was installed anew.
  assert.equal(counts.again, 1)
  await delivered(one)
  assert.equal(counts.again, 2)
})

testWithNode('a thousand callbacks are added and removed during a flood', async (one, t) => {
  const before = subscriptionsOf(one)
  const flood = new native.Flood(handleOf(one), 64, 64, 100)
  t.after(() => flood.stop())
  const late = []
  for (let round = 0; round < 1000; round += 1) {
    let removed = false
    const handle = one.onBroadcast(() => removed && late.push(round))
    if (round % 10 === 0) await turns(1)
    handle.remove()
    removed = true
  }
  flood.stop()
  await turns(10)
  assert.deepEqual(late, [])
  assert.equal(subscriptionsOf(one), before)
})

testWithNode('a handle that is removed inside a callback gets no further calls', async (one) => {
  const other = recorder()
  let calls = 0
  const self = one.onEvent(() => {
    calls += 1
    self.remove()
    self.remove()
    second.remove()
  })
  const second = one.onBroadcast(other.callback)
  publish(one, 5)
  await delivered(one)
  assert.equal(calls, 1)
  assert.equal(other.calls.length, 0)
})

testWithNode('off removes the latest listener, and once is called once', async (one) => {
  const twice = recorder()
  const once = recorder()
  one.on('broadcast', twice.callback).on('broadcast', twice.callback).once('broadcast', once.callback)
  publish(one, 1)
  await delivered(one)
  assert.equal(once.calls.length, 1)
  const before = twice.calls.length
  one.off('broadcast', twice.callback)
  publish(one, 1)
  await delivered(one)
  assert.equal(twice.calls.length, before + 2)
  one.off('broadcast', twice.callback).off('broadcast', twice.callback)
  const after = twice.calls.length
  publish(one, 1)
  await delivered(one)
  assert.equal(twice.calls.length, after)
  assert.equal(once.calls.length, 1)
})

testWithNode('a removed callback does not get queued events', async (one) => {
  const gone = recorder()
  const handle = one.onBroadcast(gone.callback)
  publish(one, 5)
  handle.remove()
  await delivered(one)
  assert.equal(gone.calls.length, 0)
})

testWithNode('the subscription behind the callbacks ends with the last of them', async (one) => {
  const before = subscriptionsOf(one)
  const handles = [one.onStatus(() => {}), one.onBroadcast(() => {})]
  assert.equal(subscriptionsOf(one), before + 1)
  handles[0].remove()
  assert.equal(subscriptionsOf(one), before + 1)
  handles[1][Symbol.dispose]()
  assert.equal(subscriptionsOf(one), before)
})

testWithNode('close delivers the queued events, and no callback runs afterwards', async (one) => {
  const all = recorder()
  one.onEvent(all.callback)
  publish(one, 3)
  await one.close()
  const { length } = all.calls
  assert.deepEqual(all.calls.at(-1)[0], { type: 'closed', error: null })
  await turns(5)
  assert.equal(all.calls.length, length)
})

testWithNode('a callback can close its cluster', async (one) => {
  const types = []
  const closed = new Promise((resolve) => {
    one.onEvent(async (event) => {
      types.push(event.type)
      if (types.length === 1) resolve(one.close())
    })
  })
  publish(one, 1)
  await within('the end of close', closed)
  assert.deepEqual(types, ['broadcast', 'closed'])
})

testWithNode('callbacks run even if the thread was paused between two reads of the clock', async (one, t) => {
  const all = recorder(3)
  one.on('broadcast', all.callback)
  let millis = performance.now()
  t.mock.method(performance, 'now', () => {
    millis += 100
    return millis
  })
  publish(one, 3)
  await all.reached()
})

test('concurrent calls of close end together', async (t) => {
  const [one] = await cluster(t)
  let calls = 0
  one.on('broadcast', () => {
    spin(5)
    calls += 1
  })
  publish(one, 20)
  holdCloseTimers(t)
  const closing = [one.close(), one.close(), one.close()].map((closed) => closed.then(() => calls))
  assert.deepEqual(await within('the end of each close', Promise.all(closing)), [20, 20, 20])
  await one.close()
})

test('a slow callback delays close by at most a second, and does not block the loop', async (t) => {
  const [one] = await cluster(t)
  const timers = holdCloseTimers(t)
  let calls = 0
  let callsInWait = 0
  one.on('broadcast', () => {
    spin(5)
    calls += 1
    if (timers.length > 0 && ++callsInWait === 20) timers[0]()
  })
  publish(one, 1000)
  const most = await mostPerTurn(
    () => calls,
    () => one.close(),
  )
  assert.ok(most <= 4, `${most} calls of 5 ms in one turn`)
  assert.ok(callsInWait >= 20 && callsInWait <= 20 + most, `close waited for ${callsInWait} calls`)
})

test('onCallbackError receives what callbacks throw, and they stay', async (t) => {
  const seen = []
  const all = recorder(4)
  const onCallbackError = (error, event) => {
    seen.push([error.message, event.type])
    all.callback()
  }
  const [one] = await cluster(t, 1, { onCallbackError })
  one.on('broadcast', () => {
    throw new Error('thrown')
  })
  one.on('broadcast', () => Promise.reject(new Error('rejected')))
  publish(one, 2)
  await all.reached()
  assert.deepEqual(seen.map((each) => each.join(' ')).sort(), [
    'rejected broadcast',
    'rejected broadcast',
    'thrown broadcast',
    'thrown broadcast',
  ])
  await assert.rejects(Cluster.start({ onCallbackError: 7 }), /function/)
})

test('what onCallbackError throws is an uncaught exception', async () => {
  const program = `
    const { Cluster } = require('seafoam')
    const onCallbackError = (error) => { throw error }
    const config = { listenPort: 0, multicastEnabled: false, logLevel: 'off', onCallbackError }
    Cluster.start({ ...config, on: { closed: () => { throw new Error('seen by the test') } } })
      .then((cluster) => cluster.close())`
  const options = { cwd: fileURLToPath(new URL('..', import.meta.url)), encoding: 'utf8', timeout: LONG }
  const { status, stderr } = spawnSync(process.execPath, ['--eval', program], options)
  assert.equal(status, 1)
  assert.match(stderr, /seen by the test/)
})

const ALONE = { listenPort: 0, multicastEnabled: false, name: 'alone' }

test('the callbacks of start get the local node only with initial', async () => {
  for (const initial of [true, false]) {
    const seen = []
    const one = await Cluster.start({ ...ALONE, initial, on: { alive: ({ node }) => seen.push(node.name) } })
    await one.close()
    assert.deepEqual(seen, initial ? ['alone'] : [])
  }
  await assert.rejects(Cluster.start({ ...ALONE, initial: 'yes' }), /initial/)
})

test('the errors of callbacks reach the logger of the cluster', async (t) => {
  const logged = recorder(2)
  const logger = ({ level, text, node }) => level === 'error' && logged.callback(text.split('\n')[0], node)
  const one = await Cluster.start({ ...ALONE, logLevel: 'error', logger })
  t.after(() => one.close().then(() => setLogLevel('off')))
  one.once('broadcast', () => Promise.reject(new Error('after its removal')))
  one.once('broadcast', () => {
    throw new Error('thrown')
  })
  publish(one, 1)
  await logged.reached()
  assert.deepEqual(logged.calls, [
    ['a callback threw on a broadcast event: Error: thrown', 'alone'],
    ['a callback threw on a broadcast event: Error: after its removal', 'alone'],
  ])
})

test('so do errors during and after close', async (t) => {
  const logged = recorder(2)
  const logger = ({ level, text, node }) => level === 'error' && logged.callback(text.split('\n')[0], node)
  const one = await Cluster.start({ ...ALONE, logLevel: 'error', logger })
  t.after(() => setLogLevel('off'))
  let reject
  one.on('closed', () => new Promise((_, fail) => (reject = fail)))
  one.on('closed', () => {
    throw new Error('during')
  })
  await one.close()
  reject(new Error('after'))
  await logged.reached()
  assert.deepEqual(logged.calls, [
    ['a callback threw on a closed event: Error: during', 'alone'],
    ['a callback threw on a closed event: Error: after', 'alone'],
  ])
})

test('a filtered callback need not expect the closed event', async () => {
  const errors = []
  const one = await Cluster.start({ ...ALONE, onCallbackError: (error) => errors.push(error.message) })
  one.onEvent((event) => event.node.name, { kinds: ['status'] })
  one.onEvent((event) => event.node.address, { kinds: ['closed'] })
  one.onEvent((event) => event.type === 'closed' && errors.misspelled(), { kinds: ['status'] })
  await one.close()
  await turns(1)
  assert.equal(errors.length, 2)
  assert.match(errors.join(), /address.*misspelled/)
})
