'use strict'

// The membership of an integration in its group.

const { SeafoamError, refused } = require('./errors.js')
const { log } = require('./log.js')
const { shared } = require('./shared.js')

/** Maximum number and size of the calls that wait until the other members are found. */
const WAITING_CALLS = 65_536
const WAITING_BYTES = 64 << 20

/** Checks the option `cluster` of an integration. The class can be that of another copy of this package. */
function clusterOption(value) {
  if (value === undefined || typeof value?.group === 'function' || typeof value?.then === 'function')
    return value
  throw refused('cluster', value, 'a Cluster or a promise of one')
}

/**
 * Joins a group in the background, and serves it without keeping the process alive. Calls wait in order until
 * the other members are found, because a message reaches only the members that are known.
 */
class Link {
  /** Resolves to the cluster when the waiting calls have been made. Rejects if the group cannot be joined. */
  ready
  #name
  #cluster
  #group = null
  #served
  /** The calls that wait, or null if calls are made at once. */
  #waiting = []
  #waitingBytes = 0
  #stopWaiting = new AbortController()
  #isClosed = false
  #isFailing = false

  /** Takes the option `cluster`, the name of the group, and the functions for `serve`. */
  constructor(cluster, name, handlers) {
    this.#name = name
    this.ready = this.#join(cluster, handlers)
  }

  /** Calls `action` with the group and the cluster, now or when the others are found. `size` is the memory that it holds. */
  async call(action, size = 0) {
    if (this.#waiting === null) return action(this.#open(), this.#cluster)
    if (this.#waiting.length >= WAITING_CALLS || this.#waitingBytes + size > WAITING_BYTES) {
      throw new SeafoamError('busy', 'too many messages wait until the other members are found')
    }
    this.#waitingBytes += size
    return new Promise((resolve) => this.#waiting.push(() => resolve(this.call(action))))
  }

  /** Publishes a message, and resolves to whether it was sent. Logs only the first of consecutive failures. */
  publish(bytes, options) {
    return this.call((group) => group.publish(bytes, options), bytes.length).then(this.#sent, this.#failed)
  }

  /** Sends what waits, and leaves the group. Resolves when the last event has been handled. */
  async close() {
    if (this.#waiting?.length === 0) this.#stopWaiting.abort()
    await this.ready.catch(() => {}) // `ready` has reported the error
    this.#isClosed = true
    if (this.#group === null) return
    await this.#group[Symbol.asyncDispose]()
    await this.#served
  }

  async #join(given, handlers) {
    try {
      await null // lets the program call `shared(config)` after it has created the integration
      this.#cluster = await (given ?? shared())
      this.#group = this.#cluster.group(this.#name)
      this.#served = this.#group.serve(handlers, { ref: false }).catch((error) => this.#log('error', error))
      const { signal } = this.#stopWaiting
      await this.#group.ready({ signal }).catch((error) => {
        if (error.code === 'timeout') this.#log('warn', error)
      })
      return this.#cluster
    } finally {
      const waiting = this.#waiting
      this.#waiting = null
      for (const call of waiting) call()
    }
  }

  #open() {
    if (this.#group !== null && !this.#isClosed) return this.#group
    throw new SeafoamError('closed', `this process is not a member of the group ${this.#name}`)
  }

  #sent = () => {
    this.#isFailing = false
    return true
  }

  #failed = (error) => {
    if (!this.#isFailing && !this.#isClosed) this.#log('error', error, 'a message was not sent: ')
    this.#isFailing = true
    return false
  }

  #log(level, error, context = '') {
    log(level, `group ${this.#name}: ${context}${error.message}`)
  }
}

module.exports = { Link, clusterOption }
