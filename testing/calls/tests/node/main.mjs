// One sequence of careless calls in Node.

import { openSync, readdirSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { commitFaults, measureBounds } from './bounds.mjs'
import './cluster-calls.mjs'
import { attempt, calls, contextOf, MAX_DEPTH, randomCall } from './driver.mjs'
import './group-calls.mjs'
import './hold-calls.mjs'
import { Random } from './random.mjs'
import { emit, violation } from './report.mjs'
import { options, startNode, startObserver, world } from './world.mjs'

const CALLERS = 4
const CYCLE = ['addCallback', 'broadcast', 'changeTags', 'useSubjects', 'sendToGroup', 'useMap', 'tryLock']

function countResources() {
  globalThis.gc()
  return { threads: readdirSync('/proc/self/task').length, descriptors: readdirSync('/proc/self/fd').length }
}

async function until(condition, withinMillis) {
  const deadline = performance.now() + withinMillis
  while (!condition() && performance.now() < deadline) await sleep(100)
}

async function checkResources(before) {
  const excess = () => Object.entries(countResources()).filter(([kind, now]) => now > before[kind])
  // A control does not wait long for its leak, but the threads need their time.
  await until(() => countResources().threads <= before.threads, 25_000)
  await until(() => excess().length === 0, options.patienceMillis)
  for (const [kind, now] of excess()) violation(`${kind} remain`, `${now} instead of ${before[kind]}`)
}

/** Starts a node, uses each feature, and closes it. */
async function cycle(random) {
  const node = await startNode()
  world.nodes = [node]
  world.allNodes = [node]
  const make = (name) => attempt(calls.get(name), contextOf(node, random, MAX_DEPTH))
  for (const name of CYCLE) await make(name)
  const waits = ['readEvents', 'job', 'watchMap'].map(make)
  if (random.chance(0.7)) await make('leave')
  await make('close')
  await Promise.all(waits)
}

async function caller(random) {
  for (let step = 0; step < options.steps; step++) {
    await randomCall(random.pick(...world.nodes), random.fork(), 0)
    await sleep(random.below(40))
  }
}

function exitAmidCalls() {
  emit('DONE')
  if (options.ending === 'return') process.exit()
  process.on('SIGINT', () => process.exit())
  process.kill(process.pid, 'SIGINT')
  // A listener for a signal does not keep the process alive.
  setInterval(() => {}, 1000)
}

async function closeEverything(random) {
  await Promise.all(world.checks)
  world.isEnding = true
  for (const node of world.allNodes) await attempt(calls.get('close'), contextOf(node, random, MAX_DEPTH))
  emit('CLOSED')
  await Promise.all([...world.waits].map((wait) => wait.ended))
  await world.observer.close()
  Object.assign(world, { observer: null, nodes: [], allNodes: [], checks: [] })
}

process.on('unhandledRejection', (error) => violation('unhandled rejection', error))
process.on('warning', (warning) => violation('warning', warning))

const random = new Random(options.seed)
// The first cluster creates the threads and descriptors that stay for the life of the process.
await (await startObserver()).close()
await sleep(300)
const before = countResources()
world.observer = await startObserver()
await world.observer.ready()
if (options.isControl) openSync('/dev/null')
await (options.isControl ? commitFaults(random) : measureBounds(random))

for (let number = 1; number <= options.cycles; number++) {
  await cycle(random)
  if (number % 50 === 0) {
    globalThis.gc()
    emit('MEMORY', Math.round(process.memoryUsage.rss() / 1024))
  }
}

world.nodes = [await startNode(), await startNode(), await startNode()]
await Promise.all(world.nodes.map((node) => node.cluster.ready(2)))
const callers = Promise.all(Array.from({ length: CALLERS }, () => caller(random.fork())))
if (options.ending === 'close') {
  await callers
  await closeEverything(random)
  await checkResources(before)
  emit('DONE')
} else {
  await sleep(options.exitAfterMillis)
  exitAmidCalls()
}
