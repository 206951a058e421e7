'use strict'

// Collects the messages that a program publishes in one turn of the event loop. One call passes them to the addon, and
// one receipt confirms them.

const { decodeNodes } = require('./decode.js')
const { run } = require('./errors.js')
const { callSite, keeping, settle, withStackOf } = require('./loop.js')

/** Least and greatest size of the memory for collected messages, each of which follows its length. */
const MIN_MEMORY_BYTES = 1 << 14
const MAX_MEMORY_BYTES = 1 << 20
const LENGTH_BYTES = 4
/** Longer messages are not copied here, but passed on by themselves. */
const LONG_BYTES = 1 << 13

/** Outboxes with messages that were not passed on. */
const filled = new Set()

/** The messages of this program to all other members of one group. */
class Outbox {
  #native
  #memory = Buffer.alloc(0)
  #end = 0
  /** The collected messages: their number, and the promise of their common receipt. */
  #batch = null

  constructor(native) {
    this.#native = native
  }

  /** Publishes a message and returns the promise of its receipt. An error has the stack trace of `from`. */
  publish(bytes, from) {
    if (bytes.length > LONG_BYTES) return this.publishNow(bytes, from)
    this.#reserve(LENGTH_BYTES + bytes.length)
    this.#batch ??= this.#beginBatch(from)
    this.#end = this.#memory.writeUInt32LE(bytes.length, this.#end)
    this.#memory.set(bytes, this.#end)
    this.#end += bytes.length
    const batch = this.#batch
    const index = batch.count++
    return batch.receipt.then((receipt) => receiptOf(receipt, batch.count - 1 - index))
  }

  /** Publishes a message by itself, after the collected ones. `to` is a subject or a list of names. */
  async publishNow(bytes, from, { to, timeout, signal, headers } = {}) {
    this.pass()
    const call = () => this.#native.publish(bytes, to, timeout, headers)
    return receiptOf(await this.#send(call, callSite(from), signal), 0)
  }

  /** Grows the memory for `length` more bytes. At its limit, first passes the collected messages on. */
  #reserve(length) {
    if (this.#end + length > MAX_MEMORY_BYTES) this.pass()
    let size = Math.max(this.#memory.length, MIN_MEMORY_BYTES)
    while (this.#end + length > size) size *= 2
    if (size === this.#memory.length) return
    const memory = Buffer.allocUnsafeSlow(size)
    memory.set(this.#memory.subarray(0, this.#end))
    this.#memory = memory
  }

  /** Returns a new batch, which a microtask passes on. */
  #beginBatch(from) {
    filled.add(this)
    queueMicrotask(() => this.pass())
    const { promise: receipt, resolve } = Promise.withResolvers()
    return { count: 0, site: callSite(from), receipt, resolve }
  }

  /** Passes the collected messages on. Must precede all other calls that send to the group. */
  pass() {
    const batch = this.#batch
    if (batch === null) return
    const packed = this.#memory.subarray(0, this.#end)
    this.#batch = null
    this.#end = 0
    filled.delete(this)
    batch.resolve(this.#send(() => this.#native.publishAll(packed), batch.site))
  }

  /**
   * Makes a call of the addon, and resolves to its receipt. `last` is the index in the label of its last
   * message.
   */
  async #send(call, site, signal) {
    let pending
    try {
      pending = keeping(this, run(null, call))
    } catch (error) {
      throw withStackOf(site, error)
    }
    const { label, confirmed, missing } = await settle(pending, site, signal)
    const end = label.lastIndexOf(':') + 1
    return {
      address: label.slice(0, end),
      last: Number(label.slice(end)),
      confirmed: decodeNodes(confirmed),
      missing: decodeNodes(missing),
    }
  }
}

/**
 * Returns the receipt of one message of a batch, in which `later` messages follow it. Indexes wrap at 32
 * bits.
 */
function receiptOf({ address, last, confirmed, missing }, later) {
  return {
    label: `${address}${(last - later) >>> 0}`,
    confirmed: confirmed.slice(),
    missing: missing.slice(),
  }
}

/** Passes on what all outboxes have collected. */
function passAll() {
  for (const outbox of filled) outbox.pass()
}

module.exports = { Outbox, passAll }
