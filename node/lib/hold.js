'use strict'

// What tenures, runs and locks have in common.

const { SeafoamError } = require('./errors.js')
const { onAbort, watch } = require('./loop.js')

let lastRank = 0

/** The signal of one token. It aborts with `not_leader` when `ended` arrives, or with `outer`. */
class Hold {
  /** Numbers the holds in the order in which they begin. */
  rank = ++lastRank
  #controller = new AbortController()
  #message
  #unwatch
  #forgetOuter

  constructor(ended, message, outer) {
    this.#message = message
    this.#unwatch = watch(ended, () => this.end())
    this.#forgetOuter = outer && onAbort(outer, () => this.#abort(outer.reason))
  }

  get signal() {
    return this.#controller.signal
  }

  /** Aborts the signal. */
  end() {
    this.#abort(new SeafoamError('not_leader', this.#message))
  }

  /** Stops watching, without aborting the signal. */
  detach() {
    this.#unwatch?.()
    this.#forgetOuter?.()
    this.#unwatch = this.#forgetOuter = undefined
  }

  #abort(reason) {
    this.detach()
    this.#controller.abort(reason)
  }
}

module.exports = { Hold }
