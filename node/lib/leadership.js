'use strict'

// Implements `cluster.leadership()`: the tenures one after the other, each with a signal that ends
// with it.

const { run } = require('./errors.js')
const { Hold } = require('./hold.js')
const { complete } = require('./loop.js')
const { Work } = require('./work.js')

/** Maximum number of signals of one term that are watched after their loops. */
const MAX_KEPT = 1024

/** One period of leadership of this node, with one term. */
class Tenure {
  #native
  #hold
  #takeWork

  constructor(native, job, lease, hold, takeWork) {
    this.#takeWork = takeWork
    this.#hold = hold
    this.#native = native
    this.job = job
    this.term = lease.term
    this.termQuality = lease.termQuality
  }

  get signal() {
    return Work.showSignal(this.#hold)
  }

  lease() {
    const lease = this.#native.isClosed() ? null : run(this.lease, () => this.#native.lease())
    return Work.showHeld(this.#hold, lease?.term === this.term) ? lease : null
  }

  isHeld() {
    return this.lease() !== null
  }

  async resign() {
    await complete(this.resign, () => this.#native.endTenure(this.term, this.#takeWork()))
  }
}

/** Returns a function that returns true at its first call, and then false. */
function trueOnce() {
  let calls = 0
  return () => calls++ === 0
}

const watchTenure = (native, term, signal) =>
  new Hold(native.deposed(term), `the lead of term ${term} was lost`, signal)

/** The tenures that outlast their loops. Those of one term share a wait, because waits are limited. */
class KeptTenures {
  #holds = new Map()

  /** Keeps watching a tenure after its loop, so that its signal still aborts when it ends. */
  add(native, { job, term }, hold) {
    hold.detach()
    const key = `${term} ${job ?? ''}`
    if (!this.#holds.has(key)) {
      this.#holds.set(key, [])
      watchTenure(native, term).signal.addEventListener('abort', () => {
        for (const kept of this.#holds.get(key)) kept.end()
        this.#holds.delete(key)
      })
    }
    const holds = this.#holds.get(key)
    // A signal that is no longer watched must not claim that the tenure lasts.
    if (holds.push(hold) > MAX_KEPT) holds.shift().end()
  }
}

/**
 * Returns the addon's object for a job, or that of the cluster if `job` is undefined. Returns null
 * for a job of a closed cluster.
 */
function roleOf(cluster, job, from) {
  if (job === undefined) return cluster
  try {
    return run(from, () => cluster.job(job))
  } catch (error) {
    if (cluster.isClosed()) return null
    throw error
  }
}

/** Yields each tenure. After the body of the loop, resigns, or keeps the lead if `resigns` is false. */
async function* tenures(native, kept, { job, signal, resigns }) {
  if (native === null) return
  let lastTerm = 0
  for (;;) {
    const lease = await nextLease(native, lastTerm, signal)
    if (lease === null) return
    lastTerm = lease.term
    const hold = watchTenure(native, lastTerm, signal)
    const takeWork = trueOnce() // other loops can share the tenure, so the core counts each loop only once
    const tenure = new Tenure(native, job, lease, hold, takeWork)
    try {
      yield tenure
    } finally {
      if (resigns) {
        hold.end()
        await tenure.resign()
      } else {
        kept.add(native, tenure, hold)
        if (takeWork()) native.workReturned(lastTerm)
      }
    }
  }
}

/** Waits for the next tenure and returns its lease, or null if the cluster was closed. */
async function nextLease(native, lastTerm, signal) {
  for (;;) {
    if (signal?.aborted) throw signal.reason
    try {
      return await complete(nextLease, () => native.elected(lastTerm), signal)
    } catch (error) {
      if (error?.code === 'closed') return null
      // After `timeout`, the node has given up a tenure that a blocked event loop did not take.
      if (error?.code !== 'timeout') throw error
    }
  }
}

module.exports = { KeptTenures, Tenure, roleOf, tenures }
