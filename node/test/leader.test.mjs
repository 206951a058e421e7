// The fields of a lease, and of the event about the leader.

import assert from 'node:assert/strict'

import { cluster, first, retried } from './helpers.mjs'

retried('a lease has the term of the event, a remaining time and a quality', async (t) => {
  const [one] = await cluster(t, 1, { name: 'a', lighthouses: ['a=127.0.0.1:1'], leaderLeaseMillis: 1000 })
  const events = one.events({ kinds: ['leader'], initial: true })
  const { term } = await first(events, 'a leader', ({ leader }) => leader !== null)
  const lease = one.lease()
  assert.deepEqual([lease.term, lease.termQuality], [term, 'clock_floor'])
  assert.ok(lease.remainingMillis > 0 && lease.remainingMillis < 1000)
  assert.equal(one.localNode().isLighthouse, true)
})
