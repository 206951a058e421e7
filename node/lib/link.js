'use strict'

// The connection of one object of an integration with the other processes.

const native = require('../native.js')
const { Cluster } = require('./cluster.js')
const { SeafoamError, refused } = require('./errors.js')
const { Ending } = require('./exit.js')
const { log } = require('./log.js')
const { Membership } = require('./membership.js')
const { handleOf } = require('./project.js')
const { running, shared } = require('./shared.js')

/** Maximum number and size of the calls that wait until the other members are found. */
const WAITING_CALLS = 65_536
const WAITING_BYTES = 64 << 20
/** Maximum time for which a process that exits with waiting calls looks for the other members. */
const SEARCH_MILLIS = 4000
const POLL_MILLIS = 2

/** The links with calls that wait or are unconfirmed. */
const busy = new Set()
let hasExitHook = false

/** Checks the option `cluster` of an integration. The class can be that of another copy of this package. */
function clusterOption(value) {
  if (value === undefined || typeof value?.group === 'function' || typeof value?.then === 'function')
    return value
  throw refused('cluster', value, 'a Cluster or a promise of one')
}

/**
 * Joins a group in the background, and serves it without keeping the process alive. Calls wait in order until
 * the other members are found, because a message reaches only the members that are known. `process.exit` waits for
 * them too.
 */
class Link {
  /** Resolves to the cluster when the waiting calls have been made. Rejects if the group cannot be joined. */
  ready
  #name
  #given
  #handlers
  #membership = null
  /** The calls that wait, or null if calls are made immediately. */
  #waiting = []
  #waitingBytes = 0
  #unconfirmed = 0
  #stopWaiting = new AbortController()
  #hasPosted = false
  #isClosed = false
  #isFailing = false

  /**
   * Takes the option `cluster`, the name of the group, and the handlers for `Membership`. The handler `joining` gets
   * the cluster first, and can throw to reject `ready`. `joined` gets the membership, and `found` gets it again before
   * the waiting calls are made. These also wait for a promise that `joined` returns.
   */
  constructor(cluster, name, handlers) {
    this.#name = name
    this.#given = cluster
    this.#handlers = handlers
    this.ready = this.#join()
    // This listener must precede the one that leaves the clusters.
    if (!hasExitHook) process.prependListener('exit', Link.#flushAll)
    hasExitHook = true
  }

  /** Calls `action` with the membership, now or when the others are found. `size` is the memory that it holds. */
  async call(action, size = 0) {
    if (this.#waiting === null) return action(this.#open())
    if (this.#waiting.length >= WAITING_CALLS || this.#waitingBytes + size > WAITING_BYTES) {
      throw new SeafoamError('busy', 'too many messages wait until the other members are found')
    }
    this.#waitingBytes += size
    return new Promise((resolve) => this.#waiting.push(() => resolve(this.call(action))))
  }

  /** Like `call`, for an action that publishes. Resolves to whether it did. Logs only the first of consecutive failures. */
  send(action, size) {
    if (this.#unconfirmed++ === 0) busy.add(this)
    return this.call(action, size).then(this.#sent, this.#failed)
  }

  /** Sends a message to a subject, within an action of `send`. Asks for a receipt only if the queue is full. */
  post(bytes, subject) {
    const { group } = this.#open()
    // No receipt will show that the message has arrived, so an exit must deliver it.
    if (!this.#hasPosted) this.#unconfirmed += 1
    this.#hasPosted = true
    try {
      return group.post(bytes, { subject })
    } catch (error) {
      if (error.code !== 'busy') throw error
      return group.publish(bytes, { subject })
    }
  }

  /** Sends what waits, and leaves the group. Resolves when the last event has been handled. */
  async close() {
    if (this.#waiting?.length === 0) this.#stopWaiting.abort()
    await this.ready.catch(() => {}) // `ready` has reported the error
    this.#isClosed = true
    await this.#membership?.leave(this.#handlers)
    if (this.#hasPosted) this.#sent()
    this.#hasPosted = false
  }

  async #join() {
    try {
      await null // lets the program call `shared(config)` after it has created the integration
      // The call that starts the cluster resolves last. Awaiting a second one keeps the links in order of creation.
      if (this.#given === undefined) shared().catch(() => {})
      const cluster = await (this.#given ?? shared())
      this.#handlers.joining?.(cluster)
      this.#membership = Membership.join(cluster, this.#name, this.#handlers)
      const subscribed = this.#handlers.joined?.(this.#membership)
      const { signal } = this.#stopWaiting
      await this.#membership.group.ready({ signal }).catch((error) => {
        if (error.code === 'timeout') this.#log('warn', error.message)
      })
      await subscribed
      this.#handlers.found?.(this.#membership)
      return cluster
    } finally {
      this.#makeWaitingCalls()
    }
  }

  #makeWaitingCalls() {
    const waiting = this.#waiting ?? []
    this.#waiting = null
    for (const call of waiting) call()
  }

  static #flushAll() {
    for (const link of busy) {
      try {
        link.#flush()
      } catch (error) {
        link.#log('warn', `the process exits with unsent messages: ${error.message}`)
        native.flushLog()
      }
    }
  }

  /** Sends the waiting messages without the event loop, which does not run again. The leave delivers them. */
  #flush() {
    const cluster = this.#membership?.cluster ?? this.#given ?? running()
    if (typeof cluster?.group !== 'function') throw new Error('await the start of the cluster first')
    if (cluster instanceof Cluster && !cluster.isClosed()) Ending.leaveAtExit(cluster)
    if (this.#waiting === null) return
    this.#membership ??= Membership.join(cluster, this.#name, this.#handlers)
    try {
      const cell = new Int32Array(new SharedArrayBuffer(4))
      const search = handleOf(cluster).settled(SEARCH_MILLIS)
      while (search.take() === null) Atomics.wait(cell, 0, 0, POLL_MILLIS)
    } finally {
      this.#handlers.found?.(this.#membership)
      this.#makeWaitingCalls()
    }
  }

  #open() {
    if (this.#membership !== null && !this.#isClosed) return this.#membership
    throw new SeafoamError('closed', `this process is not a member of the group ${this.#name}`)
  }

  #sent = () => {
    if (--this.#unconfirmed === 0) busy.delete(this)
    this.#isFailing = false
    return true
  }

  #failed = (error) => {
    if (--this.#unconfirmed === 0) busy.delete(this)
    if (!this.#isFailing && !this.#isClosed) this.#log('error', `a message was not sent: ${error.message}`)
    this.#isFailing = true
    return false
  }

  #log(level, text) {
    log(level, `group ${this.#name}: ${text}`)
  }
}

module.exports = { Link, clusterOption }
