// Data that no event reports: the health and the work. It is read regularly, and after each change.

/** Time for which a value still counts as current: after it is due, and after an event that may change it. */
const DUE_MILLIS = 3000
const CHANGED_MILLIS = 750
/** Minimum interval between two requests. */
const GAP_MILLIS = 250

/** @type {(millis: number) => Promise<void>} */
const sleep = (millis) => new Promise((resolve) => setTimeout(resolve, millis))

/** @template T */
export class Reading {
  /** The last response. @type {T | Error | undefined} */
  value
  #currentUntil = 0
  /** The same for the response that is on its way. Finite if it is outdated already. */
  #nextUntil = Infinity
  #isReading = false

  /** @param {() => Promise<T>} request @param {() => void} changed @param {() => number} gap a longer interval */
  constructor(request, changed, gap = () => 0) {
    this.gap = gap
    this.request = request
    this.changed = changed
  }

  get isCurrent() {
    return performance.now() < this.#currentUntil
  }

  /** Reads the value again. It is no longer current if that takes too long. Calls during a request share the next one. */
  async renew(patience = DUE_MILLIS) {
    const until = performance.now() + patience
    if (until < this.#nextUntil) setTimeout(this.changed, patience)
    this.#currentUntil = Math.min(this.#currentUntil, until)
    this.#nextUntil = Math.min(this.#nextUntil, until)
    if (this.#isReading) return
    this.#isReading = true
    while (this.#nextUntil < Infinity) {
      this.#nextUntil = Infinity
      this.value = await this.request().catch((error) => error)
      this.#currentUntil = this.#nextUntil
      this.changed()
      await sleep(Math.max(GAP_MILLIS, this.gap()))
    }
    this.#isReading = false
  }

  /** Reads the value after an event. A response to an earlier request does not count as current. */
  outdate() {
    this.renew(CHANGED_MILLIS)
  }

  /** Reads the value unless that is happening, or has just happened. */
  poll() {
    if (!this.#isReading) this.renew()
  }

  /** Stops showing the value, because it is no longer read. */
  drop() {
    this.value = undefined
    this.#currentUntil = 0
  }
}
