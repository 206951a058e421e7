// What the end of a process, a cluster or a call does to messages, and what handlers share.

import assert from 'node:assert/strict'
import { AsyncLocalStorage } from 'node:async_hooks'
import { once } from 'node:events'
import { describe, test } from 'node:test'

import { Cluster, SeafoamError } from 'seafoam'

import {
  cluster,
  first,
  freshName,
  joined,
  LONG,
  local,
  nameOf,
  outputOf,
  seedOf,
  within,
} from './helpers.mjs'

const LIMIT = { timeoutMillis: LONG }
const stranded = () => Cluster.start(local(freshName(), { initialHosts: ['file:/no/such/file'] }))

describe('the end of messages', { concurrency: true }, () => {
  for (const end of ['return', 'exit']) {
    test(`a script that ends with ${end} delivers what it has sent`, async (t) => {
      const [server] = await cluster(t)
      const news = server.group('news')
      await outputOf('post-and-end.mjs', [...seedOf(server), end])
      await first(news, 'the message', ({ bytes }) => String(bytes) === 'last')
    })
  }

  test('close fails if it cannot deliver, and abort does not', async () => {
    const [closed, aborted] = await Promise.all([stranded(), stranded()])
    for (const node of [closed, aborted]) node.broadcast('lost')
    await aborted.abort()
    await assert.rejects(closed.close(), { code: 'timeout', message: /1 queued messages/ })
    assert.ok(closed.isClosed())
  })

  test('ask fails without a cluster', async () => {
    await using node = await stranded()
    const answers = node.group('workers').ask('busy?', { timeoutMillis: 100 })
    await assert.rejects(Array.fromAsync(answers), { code: 'timeout' })
  })

  test('an answer has the code of its handler, which is no failure', async (t) => {
    const [[, node], [caller, server]] = await joined(t, 2, 'orders')
    server.serve({ request: () => Promise.reject(SeafoamError.application(404, 'no such order')) })
    const [{ failure }] = await Array.fromAsync(caller.ask('7', LIMIT))
    assert.deepEqual([failure.applicationCode, node.stats().groupFailures], [404, 0])
    for (const code of [0, 2 ** 31, '404', 1.5])
      assert.throws(() => SeafoamError.application(code, ''), { code: 'invalid_config' })
  })

  test('the context of a handler reaches no other', async (t) => {
    const [[, node], [caller, server]] = await joined(t, 2, 'orders')
    const tenant = new AsyncLocalStorage()
    const swap = (_, bytes) => {
      const before = tenant.getStore()
      tenant.enterWith(String(bytes))
      return before
    }
    tenant.run('nobody', () => server.serve({ message: swap, request: swap }))
    await caller.publish('first')
    for (const name of 'ab') assert.equal(String(await caller.request(nameOf(node), name, LIMIT)), 'nobody')
  })

  test('a cancellation closes the idle stream that a handler relays', async (t) => {
    const [nodes, [caller, relay, worker]] = await joined(t, 3, 'watch')
    const stopped = Promise.withResolvers()
    worker.serve({
      async *request(_sender, _bytes, { signal }) {
        stopped.resolve(once(signal, 'abort'))
        yield 'first'
        await stopped.promise
      },
    })
    relay.serve({ request: () => relay.stream(nameOf(nodes[2]), '') })
    for await (const _ of caller.stream(nameOf(nodes[1]), '')) break
    await within('the stop', stopped.promise)
  })

  test('a task fails if a shutdown cuts off its events', async (t) => {
    const [node] = await cluster(t, 1, { arbiter: 'in-process' })
    const [group, began] = [node.group('reports'), Promise.withResolvers()]
    const task = node.runTask('report', null, () => {
      began.resolve()
      return Array.fromAsync(group)
    })
    await began.promise
    await Promise.all([assert.rejects(task, { code: 'not_leader' }), node.leave()])
  })
})
