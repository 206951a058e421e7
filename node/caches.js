'use strict'

const native = require('./native.js')
const args = require('./lib/args.js')
const { SeafoamError, refused } = require('./lib/errors.js')
const { clusterOption, started, startedAtExit } = require('./lib/link.js')
const { log } = require('./lib/log.js')

const OPEN_LINK = Symbol.for('seafoam.cache')
/** Maximum number of keys that wait for the start of the cluster. Beyond it, the others empty their caches. */
const EARLY_KEYS = 65_536

/** The names of the open invalidators of each cluster. */
const namesInUse = new WeakMap()
/** The latest confirmation for which each invalidator waits. */
const unconfirmed = new Map()
let hasExitHook = false

class Invalidator {
  #evict
  #clear
  #version = 0
  /** The option, and the cluster once it has started. */
  #cluster
  #link = null
  #opened
  #ready
  /** The keys that wait for the link. Null means all keys. */
  #early = []
  /** The confirmation that the invalidations of this tick share. */
  #batch = null
  #isClosed = false
  #hasEnded = false
  #isFailing = false

  constructor(name, options) {
    const { evict, clear, cluster } = args.options(options, ['evict', 'clear', 'cluster'])
    for (const [key, value] of Object.entries({ evict, clear })) {
      if (typeof value !== 'function') throw refused(key, value, 'a function')
    }
    Object.defineProperty(this, 'name', { value: args.text('name', name), enumerable: true })
    this.#evict = evict.bind(options)
    this.#clear = clear.bind(options)
    this.#cluster = clusterOption(cluster)
    this.#opened = started(this.#cluster).then((running) => this.#open(running))
    this.#ready = this.#opened.then(() => this.#begin())
    // This listener must precede the one that leaves the clusters.
    if (!hasExitHook) process.prependListener('exit', Invalidator.#flushAll)
    hasExitHook = true
  }

  get version() {
    return this.#hasEnded ? ++this.#version : this.#version
  }

  ready() {
    return this.#ready
  }

  invalidate(key) {
    if (!args.text('key', key).isWellFormed()) throw refused('key', key, 'a string without lone surrogates')
    const sent = this.#send(key)
    this.#apply(key)
    return sent
  }

  invalidateAll() {
    const sent = this.#send(null)
    this.#apply(null)
    return sent
  }

  async close() {
    this.#ready.catch(() => {}) // the application no longer needs the cluster
    await Promise.allSettled([this.#opened, unconfirmed.get(this)])
    if (this.#isClosed || this.#link === null) return
    this.#isClosed = true
    this.#link.close()
    namesInUse.get(this.#cluster).delete(this.name)
  }

  [Symbol.asyncDispose]() {
    return this.close()
  }

  #open(cluster) {
    if (this.#link !== null) return
    const names = namesInUse.get(cluster) ?? new Set()
    if (names.has(this.name)) {
      throw new SeafoamError('conflict', `this node already has an invalidator for the cache ${this.name}`)
    }
    this.#cluster = cluster
    this.#link = cluster[OPEN_LINK](this.name, {
      remove: (key) => this.#receive(key),
      end: () => {
        this.#hasEnded = true
        return this.#receive(null)
      },
    })
    namesInUse.set(cluster, names.add(this.name))
    for (const key of this.#early.splice(0)) this.#link.send(key)
  }

  /** Empties the cache, which has missed the messages from before the others were found. */
  async #begin() {
    await this.#link.flush().catch(() => {}) // each invalidation reports its own failure
    await this.#receive(null)
  }

  /** Removes an entry in this process, or all for null. */
  #apply(key) {
    this.#version += 1
    return key === null ? this.#clear() : this.#evict(key)
  }

  async #receive(key) {
    try {
      if (!this.#isClosed) await this.#apply(key)
    } catch (error) {
      log('error', `cache ${this.name}: an invalidation failed: ${error?.stack ?? error}`)
      if (key !== null) await this.#receive(null) // the entry may still be there
    }
  }

  /** Sends an invalidation. A failure is also logged, so that a caller need not await the result. */
  #send(key) {
    const sent = this.#deliver(key)
    sent.then(
      () => (this.#isFailing = false),
      (error) => {
        if (!this.#isFailing) log('error', `cache ${this.name}: a message was not sent: ${error.message}`)
        this.#isFailing = true
      },
    )
    return sent
  }

  async #deliver(key) {
    if (this.#link !== null) this.#link.send(key)
    else if (this.#early.push(key) > EARLY_KEYS) this.#early = [null]
    this.#batch ??= this.#confirm()
    await this.#batch
  }

  #confirm() {
    const confirmed = this.#opened.then(() => {
      this.#batch = null
      return this.#link.flush()
    })
    unconfirmed.set(this, confirmed)
    return confirmed.finally(() => {
      if (unconfirmed.get(this) === confirmed) unconfirmed.delete(this)
    })
  }

  static #flushAll() {
    for (const invalidator of unconfirmed.keys()) {
      try {
        invalidator.#open(startedAtExit(invalidator.#cluster))
        invalidator.#link.flushAtExit()
      } catch (error) {
        log('warn', `cache ${invalidator.name}: the process exits with unsent messages: ${error.message}`)
        native.flushLog()
      }
    }
  }
}

module.exports = { Invalidator }
