// What keeps a process alive, and how it ends.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readdirSync, readFileSync, readlinkSync } from 'node:fs'
import { test } from 'node:test'
import { Worker } from 'node:worker_threads'

import {
  addressOf,
  cluster,
  first as firstOf,
  LONG,
  local,
  nameOf,
  outputOf,
  program,
  SLOW,
  slow,
  testWithNode,
  testWithPair,
  turns,
  until,
  within,
} from './helpers.mjs'

test('an idle cluster does not keep the process alive', async () => {
  assert.equal(await outputOf('idle.mjs'), 'nothing kept it\n')
})

for (const [end, output] of [
  ['unref', 'after unref\n'],
  ['close', 'heard closed\nafter close\n'],
  ['itself', 'heard closed\nafter itself\n'],
]) {
  test(`a cluster with ref keeps the process alive, until ${end}`, async () => {
    assert.equal(await outputOf('stays.mjs', [end]), output)
  })
}

for (const [what, output] of [
  ['event', 'read closed\n'],
  ['ready', 'timeout true\n'],
  ['leave', 'left\n'],
  ['serve', 'stopped\n'],
  ['task', 'closed\n'],
]) {
  test(`a wait for ${what} keeps the process alive until it ends`, async () => {
    assert.equal(await outputOf('waits.mjs', [what]), output)
  })
}

/** How a process amid busy events ends, and with what. */
const ends = {
  exit: { code: 0, err: /^$/ },
  inside: { code: 0, err: /^called\n$/ },
  end: { code: 0, err: /^$/ },
  throw: { code: 1, err: /Error: on purpose/ },
}

test('a process can end in any way during a flood of events', async () => {
  const ways = Object.keys(ends)
  const late = performance.now() + LONG
  const runs = SLOW ? 100 : ways.length
  let next = 0
  const lane = async () => {
    while (next < runs && performance.now() < late) {
      const run = next++
      const way = ways[run % ways.length]
      const { code, signal, out, err } = await program('busy.mjs', [way])
      assert.deepEqual(
        [code, signal, out],
        [ends[way].code, null, 'read enough\n'],
        `run ${run}, ${way}: ${err}`,
      )
      assert.match(err, ends[way].err, `run ${run}, ${way}`)
    }
  }
  await Promise.all(Array.from({ length: 4 }, lane))
})

test('a callback can be installed while events come faster than they are read', async () => {
  assert.equal(await outputOf('pours.mjs'), 'called\n')
})

test('an unreferenced subscription is collected, unless a reader waits for it', async () => {
  assert.equal(await outputOf('collect.mjs', [], { flags: ['--expose-gc'] }), '40 opened, 20 left\n')
})

test('a presence entry outlives the handle of its group', async () => {
  const { code, out, err } = await program('presence.mjs', [], { flags: ['--expose-gc'] })
  assert.deepEqual([code, out], [0, 'api\n'])
  assert.match(err, /^[^\n]* was garbage collected, but this node stays in the group [^\n]*\n$/)
})

test('queued lines reach the logger at exit', async () => {
  assert.equal(await outputOf('logs.mjs'), 'info: line 0\ninfo: line 1\ninfo: line 2\n')
})

/** A worker, and what it said so far. */
class Member {
  #messages = []

  constructor(workerData) {
    this.worker = new Worker(new URL('programs/worker.mjs', import.meta.url), { workerData })
    this.exit = once(this.worker, 'exit')
    this.worker.on('message', (message) => this.#messages.push(message))
  }

  /** The first message that has this key, also one that came before. */
  async said(key) {
    const find = () => this.#messages.find((message) => key in message)
    await until(`the message ${key}`, find)
    return find()
  }
}

/** Starts workers with nodes of their own, which join the given ones; resolves when all listen. */
async function members(t, nodes, count, floods) {
  const initialHosts = nodes.map(addressOf)
  const config = local(nodes[0].get('clusterName'), { initialHosts })
  const all = Array.from(
    { length: count },
    () => new Member({ config, members: count + nodes.length, floods }),
  )
  t.after(() => Promise.all(all.map(({ worker }) => worker.terminate())))
  for (const member of all) await member.said('listens')
  return all
}

testWithNode('worker threads have nodes of their own', async (one, t) => {
  const all = await members(t, [one], 3, false)
  const names = await Promise.all(all.map((member) => member.said('ready')))
  assert.equal(new Set(names.map(({ ready }) => ready)).size, 3)
  one.broadcast('to the workers')
  for (const member of all) {
    assert.deepEqual(await member.said('heard'), { heard: 'to the workers', from: nameOf(one) })
  }
  // They reach their end with a cluster open, which does not keep them.
  for (const member of all) assert.deepEqual(await within('the end of a worker', member.exit), [0])
})

testWithPair('terminating a worker during a flood does not affect other nodes', async (one, two, t) => {
  const [first, ...others] = await members(t, [one, two], 3, true)
  one.broadcast('begin')
  for (const member of [first, ...others]) await member.said('flooded')

  const { ready: name } = await first.said('ready')
  const stream = one.events({ kinds: ['status'] })
  await within('the end of a worker', first.worker.terminate())
  const dead = await firstOf(
    stream,
    `${name} dead`,
    (event) => event.node.name === name && event.status === 'dead',
  )
  assert.equal(dead.node.status, 'dead')

  for (const { worker } of others) await within('the end of a worker', worker.terminate())
  const is = ({ bytes }) => bytes.toString() === 'still here' // after the first one, which waited for a reader
  const heard = firstOf(two.events({ kinds: ['broadcast'] }), 'the broadcast', is)
  one.broadcast('still here')
  await heard
})

/** What this process holds: its threads by name, its open files by what they are. */
function held() {
  const each = (list, read) =>
    readdirSync(`/proc/self/${list}`).flatMap((entry) => {
      try {
        return [read(`/proc/self/${list}/${entry}`).trim()]
      } catch {
        return [] // it ended meanwhile, as the list's own file did
      }
    })
  const threads = each('task', (task) => readFileSync(`${task}/comm`, 'utf8'))
  const files = each('fd', readlinkSync)
  return [...threads, ...files.map((file) => file.replace(/:\[\d+\]$/, ''))]
}

/** What is in `now` more often than in `before`. */
function more(now, before) {
  const left = [...before]
  return now.filter((one) => {
    const at = left.indexOf(one)
    if (at >= 0) left.splice(at, 1)
    return at < 0
  })
}

slow('terminated workers leak no threads or descriptors', async (t) => {
  const round = async () => {
    const [one] = await cluster(t)
    const all = await members(t, [one], 4, true)
    one.broadcast('begin')
    for (const member of all) await member.said('flooded')
    await Promise.all(all.map(({ worker }) => worker.terminate()))
    await one.close()
  }
  const [idle] = await cluster(t) // so that there is an engine thread before and after
  assert.equal(idle.isClosed(), false)
  // An earlier test may still be ending a thread or two: less than before is no fault, and 16 workers leave more.
  const before = held()
  for (let again = 0; again < 4; again += 1) await round()
  const deadline = performance.now() + LONG
  while (more(held(), before).length > 0 && performance.now() < deadline) await turns(10)
  const left = more(held(), before)
  assert.equal(left.length, 0, `still held: ${left.join(', ')}`)
})
