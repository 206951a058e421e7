'use strict'

// The functions of runs and locks from which the present code descends, and what they have learned about a stop.

const { AsyncLocalStorage } = require('node:async_hooks')

/** The work around the present code, the outermost first. */
const entered = new AsyncLocalStorage({ defaultValue: [] })

/** One call of the function of a task, lock or leader. */
class Work {
  #rank
  #noteLeave
  #noteLastEvent
  /** The signals that the function may be watching: the caller's, and that of its own hold once it was read. */
  #watched = new Set()
  #hasSeenEnd = false

  /**
   * `noteLeave` gets the cluster whose `leave` the function has called, and `noteLastEvent` a subscription of the
   * addon that it has read to the end.
   */
  constructor(hold, noteLeave, noteLastEvent) {
    this.#rank = hold.rank
    this.#noteLeave = noteLeave
    this.#noteLastEvent = noteLastEvent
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
    this.#noteLastEvent = null
    this.#watched.clear()
    return hasSeenStop
  }

  /** Returns the signal of a hold. A caller that gets an aborted one has seen the end of that hold. */
  static showSignal(hold) {
    Work.showHeld(hold, !hold.signal.aborted)
    return hold.signal
  }

  /** Returns `isHeld`. If that is false, the calling work may return early if it began after the hold. */
  static showHeld(hold, isHeld) {
    if (!isHeld) for (const work of entered.getStore()) work.#hasSeenEnd ||= work.#rank > hold.rank
    return isHeld
  }

  /** Returns the work around the present code. */
  static around() {
    return entered.getStore()
  }

  /** Tells work that it gets the last event of a subscription, which a shutdown may have cut off. */
  static showLastEvent(around, events) {
    for (const work of around) work.#noteLastEvent?.(events)
  }

  /** Keeps a leave from stopping the tasks and locks that have called it, because they may be waiting for it. */
  static noteLeave(cluster) {
    for (const work of entered.getStore()) work.#noteLeave?.(cluster)
  }
}

module.exports = { Work }
