// Keeps the page connected: reads the state, follows the events, and begins again after a failure.

import { AnswerError } from './source.js'
import { time } from './words.js'

const SHORTEST_WAIT_MILLIS = 500
const LONGEST_WAIT_MILLIS = 15_000
const POLL_MILLIS = 2000
/** A larger cluster is read less often, so that the work for each second stays the same. */
export const READ_MILLIS_FOR_MEMBER = 30

/** Returns why the connection ended. @type {(error: unknown) => string} */
function describe(error) {
  if (error === undefined) return 'The node has ended the connection.'
  // What `fetch` throws if there is no answer.
  if (error instanceof TypeError) return 'The node does not answer.'
  return error instanceof Error ? error.message : String(error)
}

export class Connection {
  #isLive = false
  #mayStream = true
  /** Whether the stream ends because another tab needs its connection. */
  #isYielding = false
  /** Ends the present wait for the next attempt. */
  retry = () => {}

  /** @param {Source} source @param {Listener} listener */
  constructor(source, listener) {
    this.source = source
    this.listener = listener
  }

  /** Returns the number of members. */
  async #read() {
    this.listener.begin()
    const snapshot = await this.source.snapshot()
    this.listener.snapshot(snapshot, this.#isLive)
    return snapshot.members.length
  }

  /** Switches between the event stream and polling. @param {boolean} mayStream */
  allow(mayStream) {
    if (mayStream === this.#mayStream) return
    this.#mayStream = mayStream
    if (mayStream) return this.retry()
    this.#isYielding = true
    this.source.stop()
  }

  /** Polls as long as this tab has no stream, and then follows the stream to its end. */
  async #follow() {
    const { listener } = this
    for (let size = await this.#read(); !this.#mayStream; size = await this.#read()) {
      this.#isYielding = false
      listener.connectivity({ state: 'live', isPolling: true })
      await this.#pause(Math.max(POLL_MILLIS, size * READ_MILLIS_FOR_MEMBER))
    }
    this.#isYielding = false
    const opened = () => {
      this.#isLive = true
      listener.connectivity({ state: 'live' })
    }
    await this.source.follow(opened, listener.event)
  }

  /** Reads the members again: events do not report round trips and forgotten members. */
  async refresh() {
    // If it fails, the stream fails too, or the next time succeeds.
    if (this.#isLive) await this.#read().catch(() => {})
  }

  async run() {
    const { listener } = this
    let wait = SHORTEST_WAIT_MILLIS
    for (;;) {
      const began = Date.now()
      const error = await this.#follow().catch((reason) => reason)
      this.#isLive = false
      if (this.#isYielding) {
        this.#isYielding = false
        continue
      }
      const status = error instanceof AnswerError ? error.status : 0
      if (status === 401 || status === 403) {
        const state = status === 401 ? 'no token' : 'refused'
        listener.connectivity({ state, reason: describe(error), retryAt: 0 })
        await this.#pause()
        continue
      }
      if (Date.now() - began > LONGEST_WAIT_MILLIS) wait = SHORTEST_WAIT_MILLIS
      // Pages that lost the same node do not return all at once.
      const millis = wait * (0.75 + Math.random() / 2)
      const retryAt = time.now() + millis
      listener.connectivity({ state: 'reconnecting', reason: describe(error), retryAt })
      await this.#pause(millis)
      wait = Math.min(wait * 2, LONGEST_WAIT_MILLIS)
    }
  }

  /** Waits for `retry`, or for a time. @type {(millis?: number) => Promise<void>} */
  #pause(millis) {
    return new Promise((resolve) => {
      const timer = millis === undefined ? 0 : setTimeout(resolve, millis)
      this.retry = () => {
        clearTimeout(timer)
        resolve()
      }
    })
  }
}
