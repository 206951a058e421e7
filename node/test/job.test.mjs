// What the package adds to jobs and claims: options, signals and the end of a loop.

import assert from 'node:assert/strict'
import { test } from 'node:test'

import { cluster, LONG_LEASE } from './helpers.mjs'

// Nobody listens at this port: the node is its own lighthouse.
const ALONE = { name: 'a', lighthouses: ['a=127.0.0.1:1'], leaderLeaseMillis: 500 }

test('the loop of a job ends with its signal, and resigns', async (t) => {
  const [one] = await cluster(t, 1, LONG_LEASE)
  const job = 'mailer'
  const stop = new AbortController()
  const waiting = one.leadership({ job, signal: stop.signal }).next()
  stop.abort(new Error('enough'))
  await assert.rejects(waiting, /enough/)
  let last
  for await (const tenure of one.leadership({ job })) {
    last = tenure
    assert.equal(tenure.job, job)
    assert.equal(tenure.lease().term, one.lease({ job }).term)
    break
  }
  assert.equal(last.isHeld(), false)
  assert.equal(one.isLeader({ job }), false)
  await one.close()
  assert.equal(one.isLeader({ job }), false)
  assert.equal((await one.leadership({ job }).next()).done, true)
})

test('jobs and claims check their arguments', async (t) => {
  const [one] = await cluster(t, 1, ALONE)
  const refused = (message) => ({ code: 'invalid_config', message })
  assert.throws(() => one.leadership({ job: 7 }), refused(/job/))
  assert.throws(() => one.isLeader('mailer'), refused(/options/))
  await assert.rejects(one.claim(7), refused(/name/))
  await assert.rejects(one.claim('nightly', { rememberMillis: -1 }), refused(/rememberMillis/))
  await assert.rejects(one.claim('nightly', { remember: 1 }), refused(/not an option/))
  await assert.rejects(
    one.claim('nightly', { rememberMillis: Infinity, signal: AbortSignal.abort(new Error('enough')) }),
    /enough/,
  )
  await assert.rejects(one.claim('nightly'), refused(/rememberMillis: Infinity/))
  assert.equal(
    await one.claim('nightly', { rememberMillis: Infinity }),
    true,
    'the calls that failed have claimed nothing',
  )
})
