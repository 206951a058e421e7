'use strict'

// The messages are those of `seafoam.caches` in Python, so that both languages can share a cache's name.

const { isUtf8 } = require('node:buffer')

const args = require('./lib/args.js')
const { refused } = require('./lib/errors.js')
const { Link, clusterOption } = require('./lib/link.js')
const { log } = require('./lib/log.js')

/** First byte of a message. The key follows `KEY`, in UTF-8. */
const ALL = 0
const KEY = 1
/** The last of the messages for a new member. It changes no cache, but Python waits for it at its start. */
const GREETING = Buffer.alloc(0)
/** Time after which a message that could not be sent is replaced by one that empties the caches. */
const RETRY_MILLIS = 1000
/** Size up to which invalidations are repeated for a new member. Beyond it, the member empties its cache. */
const REPEATED_BYTES = 16 << 10

const messageOf = (key) => Buffer.from(String.fromCharCode(KEY) + key)

class Invalidator {
  #evict
  #clear
  #link
  #ready
  /** Subscription to the events of the cluster that show an absence. */
  #absences
  #retry
  /** The invalidations of this process, each once, or null if they amount to emptying the cache. */
  #history = new Set()
  #historyBytes = 0
  #isClosed = false

  constructor(name, options) {
    const { evict, clear, cluster } = args.options(options, ['evict', 'clear', 'cluster'])
    for (const [key, value] of Object.entries({ evict, clear })) {
      if (typeof value !== 'function') throw refused(key, value, 'a function')
    }
    Object.defineProperty(this, 'name', { value: args.text('name', name), enumerable: true })
    this.#evict = evict.bind(options)
    this.#clear = clear.bind(options)
    this.#link = new Link(clusterOption(cluster), `cache:${name}`, {
      message: (_, bytes) => this.#receive(bytes),
      member: (node, joined) => this.#memberChanged(node, joined),
      lagged: () => this.#clear(),
    })
    this.#ready = this.#link.ready.then(
      (joined) => this.#begin(joined),
      (error) => {
        this.#isClosed = true
        throw error
      },
    )
  }

  ready() {
    return this.#ready
  }

  invalidate(key) {
    if (!args.text('key', key).isWellFormed()) throw refused('key', key, 'a string without lone surrogates')
    const sent = this.#publish(messageOf(key))
    this.#remember(key)
    this.#evict(key)
    return sent
  }

  invalidateAll() {
    const sent = this.#publish(Buffer.of(ALL))
    this.#history = null
    this.#clear()
    return sent
  }

  async close() {
    this.#isClosed = true
    clearTimeout(this.#retry)
    this.#absences?.return()
    await this.#link.close()
  }

  [Symbol.asyncDispose]() {
    return this.close()
  }

  #remember(key) {
    if (this.#history === null || this.#history.has(key)) return
    this.#history.add(key)
    this.#historyBytes += Buffer.byteLength(key) + 1
    if (this.#historyBytes > REPEATED_BYTES) this.#history = null
  }

  /**
   * A new member may have filled its cache before this process learned of it. One that has died may not have
   * sent its last invalidations.
   */
  #memberChanged(node, joined) {
    if (!joined) return node.status === 'dead' ? this.#clear() : undefined
    const messages = this.#history === null ? [Buffer.of(ALL)] : [...this.#history].map(messageOf)
    for (const bytes of [...messages, GREETING]) this.#publish(bytes, { to: [node] })
  }

  async #publish(bytes, options) {
    if ((await this.#link.publish(bytes, options)) || this.#isClosed) return
    this.#retry ??= setTimeout(() => {
      this.#retry = undefined
      this.#publish(Buffer.of(ALL))
    }, RETRY_MILLIS).unref()
  }

  async #receive(bytes) {
    if (bytes.equals(GREETING)) return
    if (bytes[0] !== KEY || !isUtf8(bytes)) return this.#clear()
    try {
      await this.#evict(bytes.toString('utf8', 1))
    } catch (error) {
      await this.#clear() // the entry may still be there
      throw error
    }
  }

  /** Empties the cache, which has missed the messages from before the others were found. */
  async #begin(cluster) {
    if (this.#isClosed) return
    if (!cluster.isClosed()) {
      // A group reports missed messages only while their sender runs. The cluster reports each long absence as
      // `lagged`, but only to subscriptions for broadcasts.
      this.#absences = cluster.events({ kinds: ['merged', 'broadcast'] })
      this.#absences.unref()
      this.#watch()
    }
    await this.#clearOrLog()
  }

  async #watch() {
    for await (const { type } of this.#absences) {
      if (type === 'closed') this.#isClosed = true
      if (type !== 'broadcast') await this.#clearOrLog()
    }
  }

  async #clearOrLog() {
    try {
      await this.#clear()
    } catch (error) {
      log('error', `cache ${this.name}: clear failed: ${error?.stack ?? error}`)
    }
  }
}

module.exports = { Invalidator }
