// Keeps the page connected: reads the state, follows the events, and begins again after a failure.

import { AnswerError } from './source.js'
import { time } from './words.js'

const SHORTEST_WAIT_MILLIS = 500
const LONGEST_WAIT_MILLIS = 15_000
const POLL_MILLIS = 2000
/** A larger cluster is read less often, so that the work for each second stays the same. */
export const READ_MILLIS_FOR_MEMBER = 30

export class Connection {
  #isLive = false
  #mayStream = true
  #isRestarting = false
  /** Ends the present wait for the next attempt. */
  retry = () => {}

  /** @param {Source} source @param {Listener} listener */
  constructor(source, listener) {
    this.source = source
    this.listener = listener
  }

  /** Returns the number of members. */
  async #read() {
    const receive = this.listener.expect()
    const snapshot = await this.source.snapshot()
    receive(snapshot)
    return snapshot.members.length
  }

  /** Switches between the event stream and polling. @param {boolean} mayStream */
  allow(mayStream) {
    if (mayStream === this.#mayStream) return
    this.#mayStream = mayStream
    this.restart()
  }

  /** Begins again immediately. That is no failure, and is not reported. */
  restart() {
    this.#isRestarting = true
    this.source.stop()
    this.retry()
  }

  /** Polls or follows the stream, until a failure or a restart. */
  async #follow() {
    const { listener } = this
    while (!this.#isRestarting) {
      const size = await this.#read()
      if (this.#mayStream || this.#isRestarting) break
      listener.connectivity({ state: 'live', isPolling: true })
      await this.#pause(Math.max(POLL_MILLIS, size * READ_MILLIS_FOR_MEMBER))
    }
    if (this.#isRestarting) return
    const opened = () => {
      this.#isLive = true
      listener.connectivity({ state: 'live' })
    }
    await this.source.follow(opened, listener.event, listener.heard)
  }

  /** Reads the members again: events do not report round trips, forgotten members and the time of an election. */
  async refresh() {
    // If it fails, the stream fails too, or the next time succeeds.
    if (this.#isLive) await this.#read().catch(() => {})
  }

  async run() {
    const { listener } = this
    let wait = SHORTEST_WAIT_MILLIS
    for (;;) {
      this.#isRestarting = false
      const began = Date.now()
      const error = await this.#follow().catch((failure) => failure)
      this.#isLive = false
      if (this.#isRestarting) continue
      const reason = error?.message ?? 'The node has ended the connection.'
      const status = error instanceof AnswerError ? error.status : 0
      if (status === 401 || status === 403) {
        const state = status === 401 ? 'no token' : 'refused'
        listener.connectivity({ state, reason, retryAt: 0 })
        await this.#pause()
        continue
      }
      if (Date.now() - began > LONGEST_WAIT_MILLIS) wait = SHORTEST_WAIT_MILLIS
      // Pages that lost the same node do not return all at once.
      const millis = wait * (0.75 + Math.random() / 2)
      const retryAt = time.now() + millis
      listener.connectivity({ state: 'reconnecting', reason, retryAt })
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
