// The idiom of leading: a turn of the loop for each tenure, with a signal that ends with it.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'

import { Cluster, SeafoamError } from 'seafoam'

import { addressOf, cluster, freshName, LONG_LEASE, local, until, within } from './helpers.mjs'

// Nobody listens at these ports: the nodes find each other by their seed.
const names = ['a', 'b', 'c']
const LEASE_MILLIS = 3000

/** Starts `count` lighthouses, which are all candidates. */
async function voters(t, count, leaderLeaseMillis = LEASE_MILLIS) {
  const name = freshName()
  const lighthouses = names.slice(0, count).map((own, index) => `${own}=127.0.0.1:${index + 1}`)
  const nodes = []
  t.after(() => Promise.all(nodes.map((node) => node.close())))
  for (const own of names.slice(0, count)) {
    const initialHosts = nodes.slice(0, 1).map(addressOf)
    nodes.push(await Cluster.start(local(name, { name: own, lighthouses, initialHosts, leaderLeaseMillis })))
  }
  return nodes
}

/** Waits until the signal is aborted, and checks that the lead was lost. */
async function ended({ signal, term, ...tenure }) {
  if (!signal.aborted) await within('the end of a tenure', once(signal, 'abort'))
  assert.ok(signal.reason instanceof SeafoamError, tenure)
  assert.equal(signal.reason.code, 'not_leader')
  assert.ok(signal.reason.message.includes(term))
}

/** Whoever comes to lead first. */
async function leads(nodes) {
  let leader
  await until('a leader', () => (leader = nodes.find((node) => node.isLeader())))
  return leader
}

test('the loop runs once for each tenure, and resigns after each iteration', async (t) => {
  const [one] = await cluster(t, 1, LONG_LEASE)
  const terms = []
  for await (const tenure of one.leadership()) {
    terms.push(tenure.term)
    assert.equal(one.isLeader(), true)
    assert.equal(tenure.isHeld(), true)
    assert.equal(tenure.lease().term, tenure.term)
    assert.equal(tenure.termQuality, 'durable')
    assert.equal(tenure.signal.aborted, false)
    if (terms.length === 2) {
      const resigned = one.resign()
      await ended(tenure)
      assert.equal(tenure.isHeld(), false)
      await tenure.resign()
      await resigned
    }
    if (terms.length === 3) break
  }
  // A node that is alone soon leads again, in a later term.
  assert.notEqual(one.lease()?.term, terms[2])
  assert.deepEqual(
    terms,
    [...new Set(terms)].sort((a, b) => a - b),
  )
  for await (const tenure of one.leadership({ resign: false })) {
    assert.ok(tenure.term > terms[2])
    break
  }
  assert.equal(one.isLeader(), true)
})

test('a tenure ends by transfer, and by close, which ends the loop', async (t) => {
  // This lease outlasts a stall of 2 s. The first election waits for one lease.
  const nodes = await voters(t, 3, 6000)
  const leader = await leads(nodes)
  const heir = nodes.find((node) => node !== leader)
  let transferred
  for await (const tenure of leader.leadership()) {
    transferred = leader.transferLeadership(heir.localNode())
    await ended(tenure)
    break
  }
  await transferred
  let turns = 0
  for await (const tenure of heir.leadership()) {
    turns += 1
    await heir.close()
    await ended(tenure)
    assert.equal(tenure.isHeld(), false)
  }
  for await (const _ of heir.leadership()) turns += 1
  assert.equal(turns, 1)
})

test('a tenure ends with its lease if no lighthouse answers', async (t) => {
  const nodes = await voters(t, 3)
  const leader = await leads(nodes)
  for await (const tenure of leader.leadership()) {
    await Promise.all(nodes.filter((node) => node !== leader).map((node) => node.close()))
    // Every successful renewal began before now, so no lease outlasts this sleep.
    await sleep(LEASE_MILLIS)
    assert.deepEqual([leader.isLeader(), tenure.isHeld()], [false, false])
    await ended(tenure)
    break
  }
  assert.equal(leader.isLeader(), false)
})

test('a signal ends the wait, and also a running tenure', async (t) => {
  const [one] = await cluster(t, 1, LONG_LEASE)
  const turn = new AbortController()
  const inside = async () => {
    for await (const tenure of one.leadership({ signal: turn.signal, resign: false })) {
      queueMicrotask(() => turn.abort(new Error('enough')))
      await once(tenure.signal, 'abort')
      assert.equal(tenure.signal.reason.message, 'enough')
    }
  }
  await assert.rejects(inside, /enough/)
  await one.resign()
  const wait = new AbortController()
  const next = one.leadership({ signal: wait.signal }).next()
  wait.abort(new Error('no more'))
  await assert.rejects(next, /no more/)
  assert.throws(() => one.leadership({ signal: wait.signal }), /no more/)
})

test('the lead moves when the last of its loops has ended', async (t) => {
  const [one] = await cluster(t, 1, LONG_LEASE)
  const lead = async (signal) => {
    // The end of the loop resigns again.
    for await (const tenure of one.leadership({ signal })) return tenure.resign().then(() => tenure.term)
  }
  let term
  for await (const tenure of one.leadership()) {
    term = tenure.term
    assert.equal(await lead(), term)
    await assert.rejects(lead(AbortSignal.timeout(1000)), { name: 'TimeoutError' })
    break
  }
  assert.ok((await within('the next tenure', lead())) > term)
})

test('two tenures never overlap', async (t) => {
  const nodes = await voters(t, 3)
  const done = new AbortController()
  let inside = 0
  let turns = 0
  const stand = async (node) => {
    for await (const { signal } of node.leadership({ signal: done.signal })) {
      inside += 1
      assert.equal(inside, 1)
      const pause = new Promise((resolve) => setTimeout(resolve, 50))
      if (!signal.aborted) await Promise.race([once(signal, 'abort'), pause])
      inside -= 1
      turns += 1
      if (turns === 4) done.abort(new Error('enough'))
    }
  }
  const outcomes = await within('four turns', Promise.allSettled(nodes.map(stand)))
  for (const { reason } of outcomes) assert.equal(reason.message, 'enough')
})

test('leadership fails at once if the node can never lead', async (t) => {
  const [plain] = await cluster(t, 1, { fallback: true })
  await assert.rejects(plain.leadership().next(), { code: 'not_valid' })
  assert.throws(() => plain.leadership({ resign: 'no' }), { code: 'invalid_config' })
})
