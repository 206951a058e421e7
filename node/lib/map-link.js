'use strict'

// The map of one object of an integration.

const { createHash } = require('node:crypto')

const native = require('../native.js')
const { refused, run } = require('./errors.js')
const { clusterOption, started } = require('./link.js')
const { log } = require('./log.js')
const { MAP_OPTIONS, wellFormed } = require('./map.js')

const LINK_OPTIONS = ['name', 'cluster', ...MAP_OPTIONS]
/** Maximum number of consecutive calls that reach the addon together. */
const BATCH_CALLS = 64

/** Opens a map in the background, so that the process has a copy before its first call. */
class MapLink {
  #name
  #clusterOption
  #options
  /** Resolves to the cluster, the map and its link. After a failure it is null, and the next call tries again. */
  #opened = null
  /** The batch of the last call, until it starts. */
  #batch = null
  #isFailing = false
  #hasSkippedValue = false

  constructor(defaultName, { name = defaultName, cluster, ...options }) {
    this.#name = name
    this.#clusterOption = clusterOption(cluster)
    this.#options = options
    this.call(() => {}).catch(() => {}) // `call` has logged the error
  }

  /**
   * Calls `action` with the map, its cluster and its link. Logs the first of consecutive failures, which
   * frameworks can hide.
   */
  async call(action) {
    this.#batch = null // a later call must not overtake this one
    try {
      this.#opened ??= this.#open()
      const { cluster, map, link } = await this.#opened
      const result = await action(map, cluster, link)
      this.#isFailing = false
      return result
    } catch (error) {
      if (!this.#isFailing) log('error', `a call of the map ${this.#name} has failed: ${error.message}`)
      this.#isFailing = true
      throw error
    }
  }

  /**
   * Waits while this process receives its copy, or with `awaitsReplicas` while another one may have the map. Only
   * logs a warning if no copy arrives.
   */
  async load(awaitsReplicas = false) {
    const [warning] = await this.#callLink((link) => link.load(awaitsReplicas))
    if (warning !== null) log('warn', warning)
  }

  get(key) {
    return this.#callInBatch('getEach', key)
  }

  /** Resolves to the value of each key as a string, or null. It fits the keys as `fittedKey` does. */
  async getTexts(keys, keptLength) {
    if (keys.length === 0) return []
    return this.#callLink(
      (link) =>
        // The addon checks all keys in this call, which costs less than a call for each.
        (keys.every((key) => key.isWellFormed()) && link.getTexts(keys)) ||
        link.getTexts(keys.map((key) => fittedKey(key, keptLength))),
    )
  }

  /** Removes the entry of each key. Resolves to whether all had one. */
  async deleteAll(keys) {
    return keys.length === 0 || (await this.#callLink((link) => link.deleteAll(keys))) !== null
  }

  delete(key) {
    return this.#callInBatch('deleteEach', key)
  }

  /**
   * Stores a value. An oversized one removes the old value, which is an error unless the map may evict any
   * entry anyway.
   */
  set(key, value, ttlMillis) {
    // Checked here, because the addon would reject the whole batch.
    if (Number.isNaN(ttlMillis)) throw refused('ttlMillis', ttlMillis, 'a number of milliseconds')
    return this.#callInBatch('setEach', [key, Buffer.from(value), ttlMillis], async (written) => {
      try {
        await written
      } catch (error) {
        if (error.code !== 'payload_too_large' || !this.#options.evict) throw error
        if (!this.#hasSkippedValue)
          log('warn', `map ${this.#name} does not cache oversized values: ${error.message}`)
        this.#hasSkippedValue = true
      }
    })
  }

  /** Resolves to the entries with a prefix. */
  scan(prefix) {
    return this.#callLink((link) => link.scan(wellFormed('prefix', prefix)))
  }

  async clear(prefix) {
    await this.#callLink((link) => link.clear(wellFormed('prefix', prefix)))
  }

  /** Resolves to the result of the call that `start` makes on the addon's link. */
  #callLink(start) {
    return this.call((_map, _cluster, link) => link.outcome(() => start(link.native)))
  }

  /**
   * Starts consecutive calls of one method together, so that they share their packets. A batch takes calls until
   * the promise of the map resolves, for which each call waits anyway.
   */
  #callInBatch(method, item, finish = (result) => result) {
    const last = this.#batch
    // After a failed opening, the calls of the last batch have failed, and must not start.
    const fits = last?.method === method && last.opened === this.#opened && last.items.length < BATCH_CALLS
    const batch = fits ? last : { method, items: [] }
    const index = batch.items.push(item) - 1
    const result = this.call((_map, _cluster, link) => {
      if (this.#batch === batch) this.#batch = null
      batch.results ??= startEach(link, method, batch.items)
      return finish(batch.results[index])
    })
    batch.opened = this.#opened
    this.#batch = batch
    return result
  }

  async #open() {
    try {
      const cluster = await started(this.#clusterOption)
      const map = cluster.map(this.#name, this.#options)
      if (!(Symbol.for('seafoam.link') in map))
        throw new Error('the cluster belongs to an older copy of seafoam; install only one version')
      return { cluster, map, link: map[Symbol.for('seafoam.link')]() }
    } catch (error) {
      this.#opened = null
      throw error
    }
  }
}

/** Passes items to the addon's `getEach`, `setEach` or `deleteEach`. Returns a promise for each. */
const startEach = (link, method, items) =>
  run(startEach, () => link.native[method](items)).map((pending) => link.outcome(() => pending))

/** Returns the key, or its first characters and its hash if a map would reject it. Clients can choose keys. */
function fittedKey(key, keptLength) {
  if (key.isWellFormed() && native.MapLink.acceptsKey(key)) return key
  const kept = key.slice(0, keptLength).toWellFormed().replaceAll('\0', '')
  return `${kept}sha256:${createHash('sha256').update(key, 'utf16le').digest('hex')}`
}

/** Returns the nearest time to live that a map accepts. */
const fittedTtl = (millis) => native.MapLink.fittedTtl(Number(millis))

module.exports = { LINK_OPTIONS, MapLink, fittedKey, fittedTtl }
