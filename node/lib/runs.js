'use strict'

// Implements `runTask`, `lock`, `tryLock` and `runAsLeader`.

const { inspect } = require('node:util')
const args = require('./args.js')
const { run: call } = require('./errors.js')
const { Hold } = require('./hold.js')
const { complete, hold: keepAlive, onAbort, release: allowExit, settle } = require('./loop.js')
const { Work } = require('./work.js')

const LOCK_OPTIONS = ['atLeastMillis', 'atMostMillis', 'leaseMillis', 'timeoutMillis']

/** Returns the options for the addon, and the signal. */
function parseOptions(options, numbers, texts = []) {
  const given = args.options(options, [...numbers, ...texts, 'signal'])
  const parsed = {}
  for (const key of numbers) if (given[key] !== undefined) parsed[key] = args.number(key, given[key])
  for (const key of texts) if (given[key] !== undefined) parsed[key] = args.text(key, given[key])
  const signal = args.signal(given.signal)
  signal?.throwIfAborted()
  return [parsed, signal]
}

function checkFunction(value) {
  if (typeof value !== 'function') throw new TypeError(`the function is ${inspect(value)}`)
}

/** Waits for the next run and starts it. Resolves to null if none follows. */
async function nextRun(runner, from) {
  while (await settle(runner.ready(), from)) {
    const native = call(from, () => runner.start())
    if (native !== null) return native // otherwise the offer has expired meanwhile
  }
  return null
}

/** Returns what the application sees of a run, and the functions that begin and end its work. */
function expose(cluster, native, outer) {
  const token = native.token()
  const hold = new Hold(native.watch(), `the run with the token ${token} has ended`, outer)
  const noteLeave = (left) => left === cluster && native.noteLeave()
  const work = new Work(hold, noteLeave, (events) => native.noteLastEvent(events))
  if (outer) work.watch(outer) // the function can watch the caller's signal unnoticed
  const run = {
    token,
    attempt: native.attempt(),
    get signal() {
      work.watch(hold.signal)
      return Work.showSignal(hold)
    },
    isHeld: () => Work.showHeld(hold, native.isHeld()),
    progress: () => native.progress(),
  }
  const begin = (callback, given) => work.enter(() => callKeepingAlive(callback, given, hold.signal))
  const end = () => {
    if (work.end()) native.noteStop()
    hold.end() // aborts the signal, so that leftover operations stop before another node takes over
  }
  return { run, begin, end }
}

/**
 * Calls `work`, and keeps the process alive until it settles or `stopSignal` aborts, because it may wait for
 * nothing but that signal.
 */
function callKeepingAlive(work, run, stopSignal) {
  keepAlive()
  const result = (async () => work(run))()
  Promise.race([result, new Promise((end) => onAbort(stopSignal, end))]).then(allowExit, allowExit)
  return result
}

/**
 * Calls `work` for each run. Returns null if there was none, `{ error }` if the last one has failed, and
 * otherwise `{}`.
 */
async function drive(cluster, runner, work, signal, from) {
  const forget = signal && onAbort(signal, () => runner.stop())
  let last = null
  try {
    for (let native = await nextRun(runner, from); native !== null; native = await nextRun(runner, from)) {
      const { run, begin, end } = expose(cluster, native, signal)
      try {
        await begin(work, run)
        last = {}
      } catch (error) {
        last = { error }
      }
      end()
      await settle(runner.end('error' in last ? inspect(last.error) : undefined), from)
    }
  } catch (error) {
    // The caller expects its own reason for a run that its signal has stopped.
    throw signal?.aborted && error?.code === 'not_leader' ? signal.reason : error
  } finally {
    forget?.()
    runner.close()
  }
  return last
}

async function runTask(cluster, name, scheduled, work, options) {
  checkFunction(work)
  const text = args.text('name', name)
  const millis = scheduled instanceof Date ? scheduled.getTime() : scheduled
  const at = millis === null ? undefined : args.number('scheduled', millis)
  const [parsed, signal] = parseOptions(options, ['graceMillis', 'retries', 'leaseMillis'], ['overlap'])
  const runner = call(runTask, () => cluster.taskRunner(text, at, parsed))
  const last = await drive(cluster, runner, work, signal, runTask)
  if (last === null) signal?.throwIfAborted()
  else if ('error' in last) throw last.error
  return last !== null
}

/** Returns the run of a lock, or null if it is held or the signal has ended the wait. */
async function acquire(runner, signal, from) {
  const forget = signal && onAbort(signal, () => runner.stop())
  try {
    return await nextRun(runner, from)
  } catch (error) {
    runner.close()
    throw error
  } finally {
    forget?.()
  }
}

/** Returns what the application sees of a lock that it holds. */
function heldLock(runner, run) {
  const extend = async (options) => {
    const { atLeastMillis = 0, atMostMillis } = args.options(options, ['atLeastMillis', 'atMostMillis'])
    const atLeast = args.number('atLeastMillis', atLeastMillis)
    const atMost = args.number('atMostMillis', atMostMillis)
    return complete(extend, () => runner.extend(atLeast, atMost))
  }
  return {
    token: run.token,
    get signal() {
      return run.signal
    },
    isHeld: run.isHeld,
    extend,
  }
}

async function lock(cluster, name, work, options) {
  checkFunction(work)
  const text = args.text('name', name)
  const [parsed, signal] = parseOptions(options, LOCK_OPTIONS)
  const runner = call(lock, () => cluster.waitingLockRunner(text, parsed))
  const native = await acquire(runner, signal, lock)
  if (signal?.aborted) {
    runner.close()
    throw signal.reason
  }
  const { run, begin, end } = expose(cluster, native, signal)
  let failure
  try {
    return await begin(work, heldLock(runner, run))
  } catch (error) {
    failure = error
    throw error
  } finally {
    end()
    await unlock(runner, failure)
  }
}

/** Releases the lock of a block. If it was lost, throws that, with the block's failure as the cause. */
async function unlock(runner, failure) {
  try {
    await settle(runner.unlock(), lock)
  } catch (lost) {
    if (failure !== undefined) lost.cause = failure
    throw lost
  } finally {
    runner.close()
  }
}

async function tryLock(cluster, name, options) {
  const text = args.text('name', name)
  const [parsed, signal] = parseOptions(options, LOCK_OPTIONS)
  const runner = call(tryLock, () => cluster.lockRunner(text, parsed))
  const native = await acquire(runner, signal, tryLock)
  if (native === null) {
    runner.close()
    signal?.throwIfAborted()
    return null
  }
  const { run, end } = expose(cluster, native)
  const release = async () => {
    end()
    try {
      await settle(runner.end(), release)
    } finally {
      runner.close()
    }
  }
  // A spread would read `signal`, which counts as watching it.
  return Object.assign(heldLock(runner, run), { release, [Symbol.asyncDispose]: release })
}

function runAsLeader(cluster, work, options) {
  checkFunction(work)
  const [{ job, ...parsed }, signal] = parseOptions(options, ['progressTimeoutMillis'], ['job'])
  const runner = call(runAsLeader, () => cluster.leaderRunner(job, parsed))
  const untilAborted = async (run) => {
    try {
      await work(run)
    } catch (error) {
      const { aborted, reason } = run.signal
      // Stopping at the end of the tenure is no failure.
      const isStop = aborted && (error === reason || error?.name === 'AbortError')
      if (!isStop) throw error
    }
  }
  return drive(cluster, runner, untilAborted, signal, runAsLeader).then(() => undefined)
}

module.exports = { lock, runAsLeader, runTask, tryLock }
