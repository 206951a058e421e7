// A node that has not found its cluster, or waits for its name.

import assert from 'node:assert/strict'
import { describe, test } from 'node:test'

import { Cluster } from 'seafoam'
import { Invalidator } from 'seafoam/caches'
import { createEmitter } from 'seafoam/socket.io'

import { addressOf, first, freshName, local, nameOf, newcomer, testWithPair } from './helpers.mjs'

const stranded = () => Cluster.start(local(freshName(), { initialHosts: ['file:/no/such/file'] }))

describe('a node outside its cluster', { concurrency: true }, () => {
  test('fails the end of its scope if messages were not sent', async () => {
    const node = await stranded()
    node.group('news').post('lost')
    await assert.rejects(node[Symbol.asyncDispose](), { code: 'timeout', message: /1 queued messages/ })
    assert.ok(node.isClosed())
  })

  test('does not repeat the error of leave at the end of its scope', async () => {
    const node = await stranded()
    node.broadcast('lost')
    await assert.rejects(node.leave({ timeoutMillis: 2000 }), { message: /1 queued messages/ })
    await node[Symbol.asyncDispose]()
  })

  test('rejects an invalidation, which need not be awaited', async (t) => {
    const cluster = await stranded()
    t.after(() => cluster.abort())
    const invalidator = new Invalidator('prices', { evict() {}, clear() {}, cluster })
    invalidator.invalidate('ignored')
    await assert.rejects(invalidator.invalidate('tea'), { code: 'timeout' })
  })

  testWithPair('sends the events of Socket.IO when it has its name', async (one, two, t) => {
    const group = one.group('socket.io')
    const initialHosts = [one, two].map(addressOf)
    const successor = await newcomer(t, one, { name: nameOf(two), waitForName: true, initialHosts })
    await successor.ready()
    assert.throws(() => successor.broadcast(''), { code: 'conflict' })
    const emitter = createEmitter({ cluster: successor })
    emitter.emit('news', 'queued')
    await new Promise((resolve) => setTimeout(resolve, 500))
    await two[Symbol.asyncDispose]()
    await first(group, 'the event', ({ bytes }) => bytes?.includes('queued'))
  })
})
