'use strict'

// The functions of runs and locks from which the present code descends, and what they have learned about a stop.

const { AsyncLocalStorage } = require('node:async_hooks')

/** The work around the present code, the outermost first. */
const entered = new AsyncLocalStorage({ defaultValue: [] })

/** One call of the function of a task, lock or leader. */
class Work {
  #rank
  #noteLeave
  /** The signals that the function has read, of its own hold and of earlier ones. */
  #watched = new Set()
  #hasSeenEnd = false

  /** `noteLeave` gets the cluster whose `leave` the function has called. */
  constructor(hold, noteLeave) {
    this.#rank = hold.rank
    this.#noteLeave = noteLeave
  }

  /** Calls `callback` as this work. */
  enter(callback) {
    const around = entered.getStore().filter((other) => other.#noteLeave !== null)
    return entered.run([...around, this], callback)
  }

  watch(signal) {
    this.#watched.add(signal)
  }

  /** Ends the work. Returns whether it could see that it must stop, so that it may have returned early. */
  end() {
    const hasSeenStop = this.#hasSeenEnd || this.#watched.values().some((signal) => signal.aborted)
    // Timers and sockets can keep this object, but must not keep its cluster.
    this.#noteLeave = null
    this.#watched.clear()
    return hasSeenStop
  }

  static #inside(hold) {
    return entered.getStore().filter((work) => work.#noteLeave !== null && work.#rank > hold.rank)
  }

  /** Returns the signal of a hold. Work inside that hold may return early when it aborts. */
  static showSignal(hold) {
    for (const work of Work.#inside(hold)) work.watch(hold.signal)
    return hold.signal
  }

  /** Returns `isHeld`. If that is false, work inside the hold may now return early. */
  static showHeld(hold, isHeld) {
    if (!isHeld) for (const work of Work.#inside(hold)) work.#hasSeenEnd = true
    return isHeld
  }

  /** Keeps a leave from stopping the tasks and locks that have called it, because they may be waiting for it. */
  static noteLeave(cluster) {
    for (const work of entered.getStore()) work.#noteLeave?.(cluster)
  }
}

module.exports = { Work }
