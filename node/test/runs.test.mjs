// What the package adds to tasks, locks and the functions of leaders: errors and signals.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { test } from 'node:test'

import { cluster, LONG_LEASE, testWithNode, until, within } from './helpers.mjs'

testWithNode('a task rejects with the error of its function, and ends with its signal', async (one) => {
  await assert.rejects(
    one.runTask('report', null, () => Promise.reject(new Error('intended'))),
    /intended/,
  )
  const stop = new AbortController()
  const later = one.runTask('report', Date.now() + 60_000, assert.fail, { signal: stop.signal })
  stop.abort(new Error('enough'))
  await assert.rejects(later, /enough/)
  await assert.rejects(one.runTask('report', new Date(), assert.fail, { overlap: 'x' }), {
    code: 'invalid_config',
  })
})

testWithNode('a lock has a signal that ends with it', async (one) => {
  const lock = await one.tryLock('migrate')
  assert.equal(await one.tryLock('migrate'), null)
  const ended = once(lock.signal, 'abort')
  await lock.release()
  await lock.release()
  await ended
  assert.equal(lock.isHeld(), false)
})

testWithNode('only the first release of a lost lock fails', async (one) => {
  const lock = await one.tryLock('migrate', { atMostMillis: 3_600_000 })
  const lost = once(lock.signal, 'abort')
  await lock.extend({ atMostMillis: 50 })
  await within('the loss', lost)
  await assert.rejects(lock.release(), { code: 'not_leader' })
  await lock.release()
})

testWithNode('the function of a leader is retried, and stops with the signal', async (one) => {
  assert.throws(() => one.runAsLeader(assert.fail, { job: 'two words' }), { code: 'invalid_config' })
  const stop = new AbortController()
  const attempts = []
  const work = ({ attempt, signal }) => {
    attempts.push(attempt)
    if (attempt === 1) throw new Error('intended')
    stop.abort()
    signal.throwIfAborted()
  }
  await one.runAsLeader(work, { job: 'mailer', signal: stop.signal })
  assert.deepEqual([attempts, one.isLeader({ job: 'mailer' })], [[1, 2], false])
})

testWithNode('lock passes on results and errors, and its signal ends the wait and the work', async (one) => {
  assert.equal(await one.lock('migrate', () => 7), 7)
  const stop = new AbortController()
  const work = async ({ signal, isHeld }) => {
    const waiting = one.lock('migrate', assert.fail, { signal: stop.signal })
    stop.abort(new Error('enough'))
    await assert.rejects(waiting, /enough/)
    assert.ok(isHeld(), 'the lock is held until the work has stopped')
    signal.throwIfAborted()
  }
  await assert.rejects(one.lock('migrate', work, { signal: stop.signal }), /enough/)
  const cause = new Error('intended')
  const lose = async (lock) => {
    await Promise.all([once(lock.signal, 'abort'), lock.extend({ atMostMillis: 20 })])
    throw cause
  }
  await assert.rejects(one.lock('migrate', lose, { atMostMillis: 60_000 }), { code: 'not_leader', cause })
})

test('a task that returns after its signal has failed', async (t) => {
  const [one] = await cluster(t, 1, LONG_LEASE)
  const stop = new AbortController()
  const result = one.runTask('report', null, () => stop.abort(new Error('enough')), { signal: stop.signal })
  await assert.rejects(result, /enough/)
  assert.equal((await one.tasks())[0].lastRun.outcome, 'failed')
})

for (const isWatched of [true, false]) {
  test(`a task that outlasts close and ${isWatched ? 'reads' : 'ignores'} its signal`, async (t) => {
    const [one, other] = await cluster(t, 2, { arbiter: 'in-process' })
    const result = one.runTask('report', null, async (run) => {
      await one.close()
      if (isWatched) await until('the stop', () => run.signal.aborted)
    })
    if (isWatched) await assert.rejects(result, { code: 'not_leader' })
    else assert.equal(await result, true)
    assert.equal((await other.tasks())[0].lastRun.outcome, isWatched ? 'failed' : 'done')
  })
}

testWithNode('the signal of a function aborts when that has returned or failed', async (one) => {
  const stop = new AbortController()
  const signals = []
  const succeed = ({ signal }) => signals.push(signal)
  const fail = (run) => Promise.reject(new Error(`intended ${succeed(run)}`))
  await one.lock('migrate', succeed)
  await assert.rejects(one.lock('migrate', fail), /intended/)
  assert.equal(await one.runTask('report', null, succeed), true)
  await assert.rejects(one.runTask('other', null, fail), /intended/)
  const job = one.runAsLeader(fail, { job: 'mailer', signal: stop.signal })
  await until(
    'the end of all signals',
    () => signals.length >= 5 && signals.every((signal) => signal.aborted),
  )
  stop.abort()
  await job
})

testWithNode('a job is not held after its signal has aborted', async (one) => {
  const stop = new AbortController()
  const held = []
  const work = ({ isHeld }) => held.push(isHeld(), stop.abort(), isHeld())
  await one.runAsLeader(work, { job: 'mailer', signal: stop.signal })
  assert.deepEqual(held, [true, undefined, false])
})

for (const isPassed of [true, false]) {
  test(`a task ${isPassed ? 'with' : 'without'} the signal of its stopping job`, async (t) => {
    const [one] = await cluster(t, 1, LONG_LEASE)
    const stop = new AbortController()
    const work = ({ signal }) => {
      const task = () =>
        new Promise((resolve) => {
          if (isPassed) signal.addEventListener('abort', resolve)
          else setImmediate(resolve)
          stop.abort()
        })
      return one.runTask('report', null, task, isPassed ? { signal } : {})
    }
    await one.runAsLeader(work, { job: 'mailer', signal: stop.signal })
    assert.equal((await one.tasks())[0].lastRun.outcome, isPassed ? 'failed' : 'done')
  })
}

for (const [way, look] of [
  ['isHeld', (job) => job.isHeld()],
  ['signal', (job) => job.signal.aborted],
]) {
  test(`a task that has seen the end of its job through ${way} has failed`, async (t) => {
    const [one] = await cluster(t, 1, LONG_LEASE)
    for await (const job of one.leadership({ job: 'mailer' })) {
      const { signal } = job
      const end = () => Promise.all([once(signal, 'abort'), job.resign()])
      // An earlier look has shown nothing.
      assert.equal(await one.runTask('report', null, () => Promise.all([look(job), end()])), true)
      await assert.rejects(
        one.runTask('report', null, () => look(job)),
        { code: 'not_leader' },
      )
      assert.equal(await one.runTask('report', null, () => {}), true)
      break
    }
  })
}

test('a task and a lock that await leave and close are not stopped by that', async (t) => {
  const [one, other] = await cluster(t, 2, { arbiter: 'in-process', workTimeoutMillis: 3000 })
  const task = ({ signal }) =>
    one.lock('migrate', async (lock) => {
      await one.leave()
      await one.close()
      assert.deepEqual([signal.aborted, lock.signal.aborted, lock.isHeld()], [false, false, true])
    })
  assert.equal(await one.runTask('report', null, task), true)
  assert.equal((await other.tasks())[0].lastRun.outcome, 'done')
})
