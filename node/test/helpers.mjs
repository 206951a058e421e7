// What the tests share. Every wait has a deadline; nothing sleeps.

import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'

import { Cluster } from 'seafoam'

/** The store of the nodes of this process, and of the programs that it starts. */
export const STORE_DIR = mkdtempSync(join(tmpdir(), 'seafoam-store-'))
process.env.SEAFOAM_STORE_DIR = STORE_DIR
process.on('exit', () => rmSync(STORE_DIR, { recursive: true, force: true, maxRetries: 3 }))

export const native = createRequire(import.meta.url)('../native.js')
export const manifest = JSON.parse(readFileSync(new URL('../../include/seafoam-api.json', import.meta.url)))
/** Milliseconds: long enough for a busy machine; nothing waits for all of it unless it fails. */
export const LONG = 20_000
/** Milliseconds for a lease or timeout that must not expire. It outlasts the time limit of a test. */
export const ENDLESS = 600_000
/** No stall ends a tenure. It has no voters, because they wait a lease before they elect. */
export const LONG_LEASE = { arbiter: 'none', leaderLeaseMillis: ENDLESS }
export const camel = (name) => name.replace(/_([a-z0-9])/g, (_, letter) => letter.toUpperCase())

/** The addon's own object of a cluster, for its doors. */
export const handleOf = (cluster) => cluster[Symbol.for('seafoam.native')]

/** Makes so many broadcast events at a node, without the network. */
export const publish = (node, count, bytes = 8) => native.benchPublish(handleOf(node), count, bytes)

export const nameOf = (node) => node.localNode().name

export const addressOf = (node) => node.localNode().address

export const subscriptionsOf = (node) => node.stats().subscriptions

/** The arguments with which a program joins the cluster of a node. */
export const seedOf = (node) => [node.get('clusterName'), addressOf(node)]

let clusters = 0
/** A cluster name that no other test uses. */
export const freshName = () => `test-${process.pid}-${clusters++}`

/** Settings of a node that meets nobody by accident. */
export const local = (clusterName, more = {}) => ({
  clusterName,
  listenPort: 0,
  multicastEnabled: false,
  arbiter: 'none', // in a container, groups and exclusive calls need the setting
  heartbeatMillis: 50,
  minPingTimeMillis: 50,
  suspicionFloorMillis: 300,
  logLevel: 'off',
  ...more,
})

/** Starts `count` nodes that know each other, and stops them when the test ends. */
export async function cluster(test, count = 1, more = {}) {
  const name = freshName()
  const nodes = []
  test.after(() => Promise.all(nodes.map((node) => node.abort())))
  for (let index = 0; index < count; index += 1) {
    const initialHosts = nodes.map(addressOf)
    nodes.push(await Cluster.start(local(name, { initialHosts, ...more })))
  }
  await Promise.all(nodes.map((node) => node.ready({ minMembers: count, timeoutMillis: LONG })))
  return nodes
}

/** Declares a test whose body gets a node that is alone, and the context of the test. */
export const testWithNode = (name, body) => test(name, async (t) => body((await cluster(t))[0], t))

/** Declares a test whose body gets two nodes that know each other, and the context of the test. */
export const testWithPair = (name, body) => test(name, async (t) => body(...(await cluster(t, 2)), t))

/** Starts one more node, which joins `seed` and is closed when the test ends. */
export async function newcomer(test, seed, more = {}) {
  const node = await Cluster.start(
    local(seed.get('clusterName'), { initialHosts: [addressOf(seed)], ...more }),
  )
  test.after(() => node.abort())
  return node
}

/** Starts `count` nodes that are in one group. Resolves to the nodes and their groups. */
export async function joined(test, count, name, settings = {}) {
  const nodes = await cluster(test, count, settings)
  const groups = nodes.map((node) => node.group(name))
  await Promise.all(groups.map((group) => group.ready(count, { timeoutMillis: LONG })))
  return [nodes, groups]
}

/** The promise, or a failure that says what did not come in time. */
export async function within(what, promise, millis = LONG) {
  let timer
  const late = new Promise((_, reject) => {
    timer = setTimeout(() => reject(new Error(`${what} did not come within ${millis} ms`)), millis)
  })
  try {
    return await Promise.race([promise, late])
  } finally {
    clearTimeout(timer)
  }
}

/** Checks a condition again and again until it holds. */
export async function until(what, isSo) {
  const late = performance.now() + LONG
  while (!(await within(what, isSo()))) {
    if (performance.now() > late) throw new Error(`${what} did not come within ${LONG} ms`)
    await new Promise((resolve) => setTimeout(resolve, 2))
  }
}

/** The first event of a stream that fulfils the condition; the stream is ended. */
export function first(stream, what, condition) {
  const search = async () => {
    for await (const event of stream) if (condition(event)) return event
    throw new Error(`the stream ended without ${what}`)
  }
  return within(what, search())
}

/**
 * Keeps the second for which `close` waits for callbacks from expiring. Returns an array that receives the
 * function of each such timer.
 */
export function holdCloseTimers(t) {
  const held = []
  const real = setTimeout
  t.mock.method(globalThis, 'setTimeout', (expire, millis, ...args) => {
    if (millis !== 1000) return real(expire, millis, ...args)
    held.push(expire)
    // It expires after the deadline of `within`, so that a failed test can close its nodes.
    return real(expire, 2 * LONG).unref()
  })
  return held
}

/** Whether the slow tests run too. */
export const SLOW = process.env.SLOW_TESTS === '1'

/** Declares a test that runs only with SLOW_TESTS=1. `declare` is a function like `test`. */
export function slow(name, body, declare = test) {
  if (SLOW) declare(name, body)
  else test(name, { skip: 'slow; runs with SLOW_TESTS=1' })
}

/** Resolves after the event loop turned so many times. */
export async function turns(count) {
  for (let turn = 0; turn < count; turn += 1) await new Promise((resolve) => setImmediate(resolve))
}

/** Runs a program of test/programs in a process of its own; resolves with how it ended. */
export async function program(name, args = [], { timeoutMillis = LONG, flags = [] } = {}) {
  const path = fileURLToPath(new URL(`programs/${name}`, import.meta.url))
  const child = spawn(process.execPath, [...flags, path, ...args], {
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  const output = Promise.all([text(child.stdout), text(child.stderr)])
  const timer = setTimeout(() => child.kill('SIGKILL'), timeoutMillis)
  const [code, signal] = await once(child, 'close')
  clearTimeout(timer)
  const [out, err] = await output
  return { code, signal, out, err }
}

/** Runs a program that must succeed without writing to standard error; resolves to its output. */
export async function outputOf(name, args, options) {
  const { code, out, err } = await program(name, args, options)
  assert.deepEqual([code, err], [0, ''])
  return out
}

/** Processor time of this thread where the system tells it, else the wall clock; milliseconds. */
export function busyMillis() {
  try {
    const [nanos] = readFileSync(`/proc/self/task/${process.pid}/schedstat`, 'utf8').split(' ')
    return Number(nanos) / 1e6
  } catch {
    return performance.now()
  }
}

/** Runs `work`, and resolves to the largest increase of `count()` within one turn of the event loop. */
export async function mostPerTurn(count, work) {
  let most = 0
  let last = count()
  let next
  const turn = () => {
    most = Math.max(most, count() - last)
    last = count()
    next = setImmediate(turn)
  }
  turn()
  await work().finally(() => clearImmediate(next))
  return Math.max(most, count() - last)
}
