'use strict'

const { takeBatch } = require('./batches.js')
const { SLICE_MILLIS, hold, release, listen, forget, soon } = require('./loop.js')
const { words } = require('./tables.js')

const kinds = words('EventKind')
/** Maximum number of events that one call of the addon returns. */
const BATCH = 256
/** Limit for a call that takes all waiting events. A subscription holds fewer. */
const ALL = 2 ** 32 - 1
/**
 * Time that `close` waits for the remaining events to reach the callbacks. Equal in every language.
 */
const CLOSE_WAIT_MILLIS = 1000

/**
 * The callbacks of one cluster. One subscription feeds all of them, so they receive events in the
 * same order.
 *
 * Callbacks run on the JavaScript thread, in time slices between which the event loop runs. They do
 * not keep the process alive. A callback receives only events that follow its installation, and
 * none after its removal.
 */
class Listeners {
  #open
  #native = null
  /** The latest subscription, even after its end. It writes to the log of the cluster. */
  #logSource = null
  /**
   * The installed callbacks. This array is replaced and never modified, because a batch keeps the
   * array that was current when the batch was taken.
   */
  #entries = []
  /** Batches with events that have not been delivered yet. */
  #batches = []
  #pumping = false
  #scheduled = false
  #onEnd = null
  #finished = null
  #onError
  /** Reads the log of the cluster for its own logger, or null. It outlasts the cluster's `close`. */
  ownLog = null

  /**
   * Takes a function that opens a subscription for some kinds of events, or for all if it gets none,
   * and one that receives the errors of callbacks. Without the second one, they are logged.
   */
  constructor(open, onError = null) {
    this.#open = open
    this.#onError = onError
  }

  /**
   * Starts to call the callbacks that were installed before the start. The first call follows after
   * the program has received the cluster from `Cluster.start`.
   */
  begin(open) {
    this.#open = open
    if (this.#native === null) return
    listen(this.#native.token, () => this.#pump())
    this.#schedule()
  }

  /** Closes the subscription, because the cluster did not start. */
  abandon() {
    this.#native?.close()
    this.#native = null
  }

  /** Installs a callback for a cluster that has not started yet. */
  prepare(entry) {
    this.#native ??= this.#open([])
    this.#setEntries([...this.#entries, entry])
  }

  /**
   * Installs a callback. `selected` lists the types of events that the application has named, and the
   * set `kinds` has those that the callback receives. Null means all.
   *
   * With `insertInitial`, the callback begins with the present state. That function puts the state into
   * the subscription, and returns the numbers of the earlier and of the inserted events.
   */
  add(entry, insertInitial) {
    if (this.#native === null) {
      this.#native = this.#open([])
      listen(this.#native.token, () => this.#pump())
    }
    // The new callback must not receive earlier events. One call takes all of them, because events
    // can arrive faster than they are read.
    const [earlier, initial] = insertInitial?.(this.#native) ?? [ALL, 0]
    this.#pull(earlier)
    this.#pull(initial, [entry])
    this.#setEntries([...this.#entries, entry])
    this.#schedule()
    return entry
  }

  /**
   * Replaces the callbacks, and selects their kinds in the subscription. That also delivers the messages and
   * broadcasts that the engine has kept because they arrived before the first callback for them.
   */
  #setEntries(entries) {
    this.#entries = entries
    const wantsAll = entries.some((entry) => entry.selected === null)
    this.#logSource = this.#native ?? this.#logSource
    this.#native?.feedCallbacks(wantsAll ? undefined : entries.flatMap((entry) => entry.selected))
  }

  /** Whether a callback is installed. */
  get hasCallbacks() {
    return this.#entries.length > 0
  }

  /** Removes the callback that was installed last with this type and function. */
  removeLast(type, callback) {
    const entry = this.#entries.findLast((entry) => entry.type === type && entry.callback === callback)
    if (entry) this.remove(entry)
  }

  remove(entry) {
    entry.removed = true
    this.#setEntries(this.#entries.filter((other) => other !== entry))
    if (this.#entries.length === 0 && this.#onEnd === null) this.#stop()
  }

  /**
   * Delivers the remaining events after the cluster has closed, for a second at most. No callback
   * is called afterwards. Further calls wait for the same end.
   */
  finish() {
    this.#finished ??= this.#finish()
    return this.#finished
  }

  async #finish() {
    if (this.#native === null) return
    hold()
    await new Promise((resolve) => {
      const timer = setTimeout(resolve, CLOSE_WAIT_MILLIS)
      this.#onEnd = () => {
        clearTimeout(timer)
        resolve()
      }
      this.#pump()
    })
    release()
    for (const entry of this.#entries) entry.removed = true
    this.#entries = []
    this.#stop()
  }

  #stop() {
    this.#batches = []
    if (this.#native === null) return
    forget(this.#native.token)
    this.#native.close()
    this.#native = null
  }

  /**
   * Takes up to `most` waiting events for these callbacks. Returns whether there were any.
   */
  #pull(most, entries = this.#entries) {
    const batch = takeBatch(this.#native, most)
    if (batch !== null) this.#batches.push({ batch, entries })
    return batch !== null
  }

  #schedule() {
    if (this.#scheduled) return
    this.#scheduled = true
    soon(() => {
      this.#scheduled = false
      this.#pump()
    })
  }

  /** Delivers events for one time slice, and schedules another slice if events remain. */
  #pump() {
    if (this.#pumping || this.#native === null) return
    this.#pumping = true
    const until = performance.now() + SLICE_MILLIS
    // The addon notifies again only after a call has found the queue empty.
    let empty = false
    do {
      empty = this.#batches.length === 0 && !this.#pull(BATCH)
      if (!empty) this.#deliverOldest(until)
    } while (!empty && this.#native !== null && performance.now() < until)
    this.#pumping = false
    if (this.#native === null) return
    if (!empty) this.#schedule()
    else if (this.#native.ended) this.#ended()
  }

  /** Delivers events of the oldest batch until the time `until`. */
  #deliverOldest(until) {
    const oldest = this.#batches[0]
    while (oldest.batch.left > 0) {
      const kind = kinds[oldest.batch.peek()]
      const entries = oldest.entries.filter((entry) => wants(entry, kind))
      if (entries.length === 0) {
        oldest.batch.skip()
        continue
      }
      const event = oldest.batch.next()
      for (const entry of entries) this.#call(entry, event)
      if (performance.now() >= until) break
    }
    // A callback can have stopped the delivery, which replaces the list.
    if (oldest.batch.left === 0 && this.#batches[0] === oldest) this.#batches.shift()
  }

  #call(entry, event) {
    if (entry.removed || (entry.status !== null && entry.status !== event.status)) return
    if (entry.once) this.remove(entry)
    try {
      const result = entry.call(event)
      if (typeof result?.then === 'function')
        result.then(undefined, (error) => this.#reportError(entry, event, error))
    } catch (error) {
      this.#reportError(entry, event, error)
    }
  }

  /** Reports the error of a callback. The callback stays installed. */
  #reportError(entry, event, error) {
    // `onEvent` passes `closed` on even if it is not selected, and that event lacks the fields of the others.
    const isUnexpected = event.type === 'closed' && entry.selected?.includes('closed') === false
    if (isUnexpected && error instanceof TypeError && error.message.includes('undefined')) return
    if (this.#onError === null) {
      this.#logError(`a callback threw on a ${event.type} event: ${String(error?.stack ?? error)}`)
      return
    }
    // What the function throws is an uncaught exception of the process, and other callbacks go on.
    process.nextTick(this.#onError, error, event)
  }

  #logError(text) {
    if (this.ownLog === null) {
      this.#logSource.logError(text)
      return
    }
    // The log in the addon ends when the cluster closes, but callbacks can fail later.
    const line = this.#logSource.errorLine(text)
    if (line) this.ownLog.write(line)
  }

  #ended() {
    this.#stop()
    this.#onEnd?.()
  }
}

function wants(entry, kind) {
  return kind !== undefined && !entry.removed && (entry.kinds === null || entry.kinds.has(kind))
}

/** Handle of an installed callback. It can be removed more than once. */
class CallbackHandle {
  #listeners
  #entry

  constructor(listeners, entry) {
    this.#listeners = listeners
    this.#entry = entry
  }

  remove() {
    this.#listeners.remove(this.#entry)
  }

  [Symbol.dispose]() {
    this.remove()
  }
}

module.exports = { Listeners, CallbackHandle }
