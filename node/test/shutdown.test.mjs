// `leave` waits for the application's work, but not for loops that have ended.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'

import { cluster, ENDLESS, LONG_LEASE, until, within } from './helpers.mjs'

// A call that waits for the work timeout hangs, and so fails its test.
const ALONE = { ...LONG_LEASE, workTimeoutMillis: ENDLESS }

test('leave waits for the loop of a job and for the function work', async (t) => {
  const [one] = await cluster(t, 1, ALONE)
  const running = new Set()
  const loop = (async () => {
    for await (const { signal } of one.leadership({ job: 'mailer' })) {
      running.add('job')
      if (!signal.aborted) await once(signal, 'abort')
      await sleep(1500)
      running.delete('job')
    }
  })()
  const group = one.group('feeds')
  group.shareExclusively(['feed'])
  const work = async (added) => {
    if (added.length > 0) return running.add('keys')
    await sleep(2000)
    running.delete('keys')
  }
  const served = group.serve({ work })
  await until('the job and the key', () => running.size === 2)
  await within('the leave', one.leave({ timeoutMillis: 1000 }))
  assert.deepEqual([...running], [])
  await one.close()
  await Promise.all([loop, served])
})

for (const ending of ['an abort', 'a failure'])
  test(`after ${ending}, serve waits until the work on exclusive keys has stopped`, async (t) => {
    const [one] = await cluster(t, 1, ALONE)
    const [group, controller, reason] = [one.group('feeds'), new AbortController(), new Error('intended')]
    group.shareExclusively(['feed'])
    let hasStopped = false
    const work = async (added) => {
      if (added.length > 0 && ending === 'a failure') throw reason
      if (added.length > 0) return controller.abort(reason)
      await sleep(ending === 'an abort' ? 11_000 : 100) // other handlers have 10 s after an abort
      hasStopped = true
    }
    await assert.rejects(group.serve({ work }, { signal: controller.signal, stopOnError: true }), reason)
    assert.ok(hasStopped)
  })

test('leave does not wait for loops that have ended', async (t) => {
  const [one] = await cluster(t, 1, ALONE)
  for await (const _ of one.leadership({ resign: false })) break
  const group = one.group('feeds')
  group.shareExclusively(['feed'])
  for await (const event of group) if (event.type === 'work') break
  assert.equal(one.isLeader(), true)
  await within('the leave', one.leave())
})

test('leave does not wait for a loop that has resigned', async (t) => {
  const [one] = await cluster(t, 1, ALONE)
  for await (const tenure of one.leadership({ job: 'migrate' })) {
    await tenure.resign()
    await within('the leave', one.leave())
    break
  }
})

test('resign fails if the loop of the leader awaits it', async (t) => {
  const [one] = await cluster(t, 1, { ...ALONE, workTimeoutMillis: 1000 })
  for await (const tenure of one.leadership()) {
    await assert.rejects(one.resign(), { code: 'timeout' })
    assert.equal(tenure.signal.aborted, true)
    break
  }
})

test('leave returns after the work timeout if the loop of a job awaits it', async (t) => {
  const [one] = await cluster(t, 1, { ...ALONE, workTimeoutMillis: 1000 })
  for await (const tenure of one.leadership({ job: 'migrate' })) {
    const start = performance.now()
    await within('the leave', one.leave())
    assert.ok(performance.now() - start >= 900)
    assert.equal(tenure.signal.aborted, true)
    break
  }
})

test('leave waits for a loop in another call of the function that awaits it', async (t) => {
  const [one] = await cluster(t, 1, ALONE)
  let isWorking = false
  const work = async (job) => {
    for await (const { signal } of one.leadership({ job })) {
      if (job === 'short') break
      isWorking = true
      if (!signal.aborted) await once(signal, 'abort')
      await sleep(300)
      isWorking = false
      return
    }
    await one.leave()
  }
  const long = work('long')
  await until('the long job', () => isWorking)
  await work('short')
  assert.equal(isWorking, false)
  await long
})

test('the signal of a tenure aborts even after its loop', async (t) => {
  const [one] = await cluster(t, 1, ALONE)
  const signalOf = async (options) => {
    for await (const { signal } of one.leadership(options)) return signal
  }
  assert.equal((await signalOf({})).aborted, true)
  const kept = await signalOf({ resign: false })
  assert.equal(kept.aborted, false)
  await one.resign()
  await until('the abort', () => kept.aborted)
})
