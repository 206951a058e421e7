'use strict'

// Connects the invalidations of the core with the event loop. The cluster creates a link, because it can belong to
// another copy of this package.

const { run } = require('./errors.js')
const { block, settle, watch } = require('./loop.js')

class CacheLink {
  #handle
  #ending
  #receiver

  /** The receiver has the functions `remove`, for a key or null, and `end`. */
  constructor(handle, ending, receiver) {
    this.#handle = handle
    this.#ending = ending
    this.#receiver = receiver
    this.#listen()
  }

  send(key) {
    run(this.send, () => this.#handle.send(key))
  }

  /** Resolves when the other members are found, and have all earlier invalidations. */
  flush() {
    return settle(this.#handle.flush(), this.flush)
  }

  flushAtExit() {
    this.#ending.leaveAtExit()
    run(this.flushAtExit, () => block(this.#handle.flush()))
  }

  close() {
    this.#handle.close()
  }

  /** Waits for invalidations, applies them in order, and then waits again. */
  #listen() {
    watch(this.#handle.readable(), async () => {
      const keys = this.#handle.take()
      if (keys === null) return this.#receiver.end()
      for (const key of keys) await this.#receiver.remove(key)
      this.#listen()
    })
  }
}

module.exports = { CacheLink }
