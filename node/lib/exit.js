'use strict'

// What happens to open clusters when the process ends.

const native = require('../native.js')
const { translate } = require('./errors.js')
const { Group } = require('./group.js')
const { block } = require('./loop.js')
const { passAll } = require('./outbox.js')

/** Time for the leave at exit. PM2 kills a process 1600 ms after it has asked it to stop. */
const LEAVE_MILLIS = 1500

const EARLY_END =
  'the process ends, although the cluster has callbacks: they do not keep it alive. Call cluster.ref() to ' +
  'keep it running, or cluster.unref() if this end is intended'

/** Open clusters. This also prevents the garbage collector from closing a cluster without references. */
const open = new Map()

/** Handles the exit of the process for one open cluster: it warns, or leaves. */
class Ending {
  /** Whether an exit needs no warning: the application has called `leave` or `unref`, or was warned. */
  isExpected = false
  #cluster
  #native
  #listeners
  /** Weak references, because the program leaves a group without presence entries by dropping it. */
  #groups = []
  #leavesAtExit = false

  constructor(cluster, handle, listeners) {
    this.#cluster = cluster
    this.#native = handle
    this.#listeners = listeners
    if (open.size === 0) process.on('beforeExit', Ending.#warnOfEarlyExit).on('exit', Ending.#leaveAll)
    open.set(cluster, this)
  }

  /** Makes an open cluster leave when the process exits. */
  static leaveAtExit(cluster) {
    open.get(cluster).leaveAtExit()
  }

  leaveAtExit() {
    this.#leavesAtExit = true
  }

  addGroup(group) {
    this.#groups = [...this.#groups.filter((each) => each.deref() !== undefined), new WeakRef(group)]
  }

  /** Keeps a leave from waiting for the work of groups that nothing reads. */
  skipIdleGroups() {
    for (const group of this.#liveGroups()) Group.skipIfIdle(group)
  }

  #liveGroups() {
    return this.#groups.map((each) => each.deref()).filter(Boolean)
  }

  /** Drops the cluster, which has closed. */
  forget() {
    open.delete(this.#cluster)
    if (open.size === 0) process.off('beforeExit', Ending.#warnOfEarlyExit).off('exit', Ending.#leaveAll)
  }

  static #warnOfEarlyExit() {
    for (const ending of open.values()) {
      if (ending.isExpected || !ending.#listeners.hasCallbacks || ending.#native.isClosed()) continue
      ending.isExpected = true
      native.log('warn', EARLY_END)
      native.flushLog()
    }
  }

  static #leaveAll() {
    passAll()
    for (const ending of open.values()) if (ending.#leavesAtExit) ending.#leave()
  }

  /** Leaves without the event loop, which does not run again. The engine has its own thread. */
  #leave() {
    const groups = this.#liveGroups()
    try {
      // The leave waits for replies to work events, and no handler can run any more.
      block(this.#native.leaveAtExit(LEAVE_MILLIS), () => groups.forEach(Group.discard))
    } catch (error) {
      if (this.#native.isClosed()) return // it has logged the reason
      native.log('warn', `the process exits before its leave is complete: ${translate(error).message}`)
      native.flushLog()
    }
  }
}

module.exports = { Ending }
