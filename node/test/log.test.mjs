// The log and who takes its lines.

import assert from 'node:assert/strict'
import { test } from 'node:test'

import { Cluster, LogLevel, log, logLevel, setLogger, setLogLevel } from 'seafoam'

import { freshName, local, turns, within } from './helpers.mjs'

/** A logger that keeps its lines, and a promise of the line with a text. */
function keeper(t) {
  const lines = []
  const waiting = new Map()
  setLogger((level, text) => {
    lines.push([level, text])
    waiting.get(text)?.()
  })
  t.after(() => setLogger(null))
  const line = (text) => within(`the line ${text}`, new Promise((resolve) => waiting.set(text, resolve)))
  return { lines, line }
}

test('a logger gets the lines that pass the threshold, in order, with their levels', async (t) => {
  const { lines, line } = keeper(t)
  setLogLevel('warn')
  assert.equal(logLevel(), 'warn')
  log('info', 'too low')
  log('warn', 'first')
  log(LogLevel.FATAL, 'second')
  await line('second')
  assert.deepEqual(lines, [
    ['warn', 'first'],
    ['fatal', 'second'],
  ])
  setLogLevel(LogLevel.INFO)
  assert.equal(logLevel(), 'info')
})

test('a logger that throws loses its line and stays', async (t) => {
  const seen = []
  const { promise: last, resolve: done } = Promise.withResolvers()
  setLogger((_, text) => {
    seen.push(text)
    if (text === 'last') done()
    throw new Error('from a logger')
  })
  t.after(() => setLogger(null))
  setLogLevel('info')
  log('info', 'first')
  log('info', 'last')
  await within('the last line', last)
  assert.deepEqual(seen, ['first', 'last'])
})

test('a logger that logs does not block the event loop', async (t) => {
  let lines = 0
  let again = true
  setLogger(() => {
    lines += 1
    if (again) log('info', 'again')
  })
  t.after(() => setLogger(null))
  setLogLevel('info')
  log('info', 'begin')
  await within('ten turns', turns(10))
  assert.ok(lines >= 10, `${lines} lines`)
  again = false
  setLogger(null)
  const after = lines
  await turns(3)
  assert.equal(lines, after)
})

test('lines from before a change go to the old logger', (t) => {
  const { lines } = keeper(t)
  setLogLevel('info')
  log('info', 'old')
  setLogger(() => assert.fail('nothing was logged after the change'))
  setLogger(null)
  assert.deepEqual(lines, [['info', 'old']])
})

/** Starts a node with a logger of its own, and closes it again. */
async function visit(name, logger) {
  const clusterName = freshName()
  const node = await Cluster.start(local(clusterName, { name, logger, logLevel: 'info' }))
  await node.close()
  return clusterName
}

test('each cluster can have a logger of its own', async (t) => {
  const { lines } = keeper(t)
  const records = { north: [], south: [] }
  for (const [name, own] of Object.entries(records)) {
    const cluster = await visit(name, (record) => own.push(record))
    assert.ok(own.some(({ level, text }) => level === 'info' && text.startsWith(`${name}: listens on `)))
    for (const record of own) assert.deepEqual([record.cluster, record.node], [cluster, name])
  }
  assert.deepEqual(lines, [])
})

test('objects with methods are loggers', async () => {
  const seen = []
  const method = (level) => (text, origin) => seen.push([level, text.split(' on ')[0], origin?.node])
  const plain = { debug: method('debug'), info: method('info'), warn: method('warn'), error: method('error') }
  await visit('a', plain)
  assert.deepEqual(seen[0], ['info', 'a: listens', 'a'])

  // As pino does.
  const child = ({ node }) => ({ ...plain, info: (text) => seen.push([node, text.split(' on ')[0]]) })
  seen.length = 0
  await visit('b', { ...plain, child })
  assert.deepEqual(seen[0], ['b', 'b: listens'])
  await assert.rejects(visit('c', { info: () => {} }), /logger = an object of Object is refused/)
})

test('the logger of a cluster can change, and throw', async (t) => {
  const { line } = keeper(t)
  const node = await Cluster.start(local(freshName(), { name: 'd', logLevel: 'debug' }))
  t.after(() => node.close())
  const refuted = () => {
    throw new Error('from a logger')
  }
  node.setLogger(refuted)
  node.setLogger(null)
  const next = line('from a cluster')
  log('info', 'from a cluster')
  await next
  await node.close()
  assert.throws(() => node.setLogger(refuted), { code: 'closed' })
})
