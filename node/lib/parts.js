'use strict'

const { SeafoamError } = require('./errors.js')

const DONE = Object.freeze({ value: undefined, done: true })

/**
 * The parts of a response, as `group.stream()` returns them. It is no generator, because `return` must cancel the
 * request even before the first read, and while a read waits.
 */
class Parts {
  #events
  /** Whether the application has ended the iteration, or has received its end. */
  #isOver = false

  /** Takes the `EventStream` of the request. */
  constructor(events) {
    this.#events = events
  }

  async next() {
    try {
      const next = this.#events.eventOrNext()
      const event = next instanceof Promise ? (await next).value : next
      if (event?.type === 'answer') return { value: event.bytes, done: false }
      if (this.#isOver || event?.error === null) return this.return()
      throw event?.failure ?? new SeafoamError('closed', 'the response has ended before it was complete')
    } catch (error) {
      this.return()
      throw error
    }
  }

  /** Cancels the request, unless its response is complete. */
  async return() {
    this.#isOver = true
    this.#events.return()
    return DONE
  }

  [Symbol.asyncIterator]() {
    return this
  }

  async [Symbol.asyncDispose]() {
    await this.return()
  }
}

module.exports = { Parts }
