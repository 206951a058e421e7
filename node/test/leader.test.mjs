// The fields of a lease, and of the event about the leader.

import assert from 'node:assert/strict'
import { test } from 'node:test'

import { cluster, first } from './helpers.mjs'

test('a lease has the term of the event, a remaining time and a quality', async (t) => {
  const [one] = await cluster(t, 1, { name: 'a', lighthouses: ['a=127.0.0.1:1'], leaderLeaseMillis: 1000 })
  const events = one.events({ kinds: ['leader'], initial: true })
  let lease
  // A stall can end a term before its lease is read. Another election then follows.
  const { term } = await first(events, 'a leader with a lease', (event) => {
    lease = one.lease()
    return event.leader !== null && lease !== null && lease.term <= event.term
  })
  assert.deepEqual([lease.term, lease.termQuality], [term, 'durable'])
  assert.ok(lease.remainingMillis > 0 && lease.remainingMillis < 1000)
  assert.equal(one.localNode().isLighthouse, true)
})
