'use strict'

// The map of one object of an integration.

const { createHash } = require('node:crypto')

const native = require('../native.js')
const { SeafoamError, refused } = require('./errors.js')
const { clusterOption, started } = require('./link.js')
const { log } = require('./log.js')
const { MAP_OPTIONS, getTexts, mayBeHeld, serveAsCache, startEach } = require('./map.js')

const LINK_OPTIONS = ['name', 'cluster', ...MAP_OPTIONS]
const CONCURRENT_CALLS = 64
const LOAD_POLL_MILLIS = 200
const LOAD_IDLE_MILLIS = 2000
const LONGEST_LOAD_MILLIS = 30_000
const LONGEST_TTL_MILLIS = 3650 * 86_400_000

/** Opens a map in the background, so that the process has a copy before its first call. */
class MapLink {
  #name
  #clusterOption
  #options
  /** Resolves to the cluster and the map. After a failure it is null, and the next call tries again. */
  #opened = null
  #openedAt = 0
  /** The batch of the last call, until it starts. */
  #batch = null
  /** The last write of each key, until it has finished. */
  #lastWrites = new Map()
  #isFailing = false
  #hasSkippedValue = false

  constructor(defaultName, { name = defaultName, cluster, ...options }) {
    this.#name = name
    this.#clusterOption = clusterOption(cluster)
    this.#options = options
    this.call(() => {}).catch(() => {}) // `call` has logged the error
  }

  /** Calls `action` with the map and its cluster. Logs the first of consecutive failures, which frameworks can hide. */
  async call(action) {
    this.#batch = null // a later call must not overtake this one
    try {
      this.#opened ??= this.#open()
      const { cluster, map } = await this.#opened
      const result = await action(map, cluster)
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
  load(awaitsReplicas = false) {
    return this.call(async (map, cluster) => {
      const deadline = performance.now() + LONGEST_LOAD_MILLIS
      // The idle time counts from the opening, so that the waits for several maps overlap.
      for (let activeAt = this.#openedAt; ;) {
        try {
          return await map.ready({ timeoutMillis: LOAD_POLL_MILLIS })
        } catch (error) {
          if (error.code !== 'timeout') throw error
          if (this.#isLoading(cluster)) activeAt = performance.now()
          const idleEnd = awaitsReplicas && mayBeHeld(map) ? deadline : activeAt + LOAD_IDLE_MILLIS
          if (performance.now() >= Math.min(idleEnd, deadline))
            return log('warn', `the application starts, although ${error.message}`)
        }
      }
    })
  }

  get(key) {
    return this.#callInBatch('getEach', key)
  }

  /** Resolves to the value of each key as a string, or null. */
  getTexts(keys) {
    return inSlices(keys, (slice) => this.call((map) => getTexts(map, slice)))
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
    const write = [key, Buffer.from(value), ttlMillis]
    this.#lastWrites.set(key, write)
    const isLast = () => this.#lastWrites.get(key) === write
    const result = this.#callInBatch('setEach', write, async (written, map) => {
      try {
        await written
      } catch (error) {
        if (error.code !== 'payload_too_large') throw error
        // A later write replaces the old value, and this removal would follow it.
        if (isLast()) await map.delete(key)
        const text = `${error.message.split(';')[0]}; the key has no value now` // not "nothing was changed"
        if (!this.#options.evict) throw new SeafoamError(error.code, text)
        if (!this.#hasSkippedValue) log('warn', `map ${this.#name} does not cache oversized values: ${text}`)
        this.#hasSkippedValue = true
      }
    })
    return result.finally(() => isLast() && this.#lastWrites.delete(key))
  }

  /**
   * Returns the entries with a prefix. Retries while the copy loads, which can outlast the timeout of one
   * call.
   */
  scan(prefix) {
    return this.call(async (map, cluster) => {
      for (const deadline = performance.now() + LONGEST_LOAD_MILLIS; ;) {
        try {
          return await map.scan(prefix)
        } catch (error) {
          if (error.code !== 'timeout' || performance.now() >= deadline || !this.#isLoading(cluster))
            throw error
        }
      }
    })
  }

  async clear(prefix) {
    await inBatches(await this.scan(prefix), ({ key }) => this.delete(key))
  }

  /**
   * Starts consecutive calls of one method together, so that they share their packets. A batch takes calls until
   * the promise of the map resolves, for which each call waits anyway.
   */
  #callInBatch(method, item, finish = (result) => result) {
    const last = this.#batch
    // After a failed opening, the calls of the last batch have failed, and must not start.
    const fits =
      last?.method === method && last.opened === this.#opened && last.items.length < CONCURRENT_CALLS
    const batch = fits ? last : { method, items: [] }
    const index = batch.items.push(item) - 1
    const result = this.call((map) => {
      if (this.#batch === batch) this.#batch = null
      batch.results ??= startEach(map, method, batch.items)
      return finish(batch.results[index], map)
    })
    batch.opened = this.#opened
    this.#batch = batch
    return result
  }

  /** Returns whether the map is available, but this process has no complete copy yet. */
  #isLoading(cluster) {
    const { problem, hasCopy } = cluster.maps().find(({ name }) => name === this.#name)
    return !problem && !hasCopy
  }

  async #open() {
    try {
      const cluster = await started(this.#clusterOption)
      const map = cluster.map(this.#name, this.#options)
      serveAsCache(map)
      this.#openedAt = performance.now()
      return { cluster, map }
    } catch (error) {
      this.#opened = null
      throw error
    }
  }
}

/** Resolves to the result of `call` for each item, without exceeding the map's limit of open calls. */
const inBatches = (items, call) => inSlices(items, (slice) => Promise.all(slice.map(call)))

/** As `inBatches`, but `call` takes several items and resolves to their results. */
async function inSlices(items, call) {
  const results = []
  for (let start = 0; start < items.length; start += CONCURRENT_CALLS) {
    results.push(...(await call(items.slice(start, start + CONCURRENT_CALLS))))
  }
  return results
}

/** Returns the key, or its first characters and its hash if a map would reject it. Clients can choose keys. */
function fittedKey(key, keptLength) {
  if (key.isWellFormed() && native.SharedMap.acceptsKey(key)) return key
  const kept = key.slice(0, keptLength).toWellFormed().replaceAll('\0', '')
  return `${kept}sha256:${createHash('sha256').update(key, 'utf16le').digest('hex')}`
}

/** Returns the nearest time to live that a map accepts. */
const fittedTtl = (millis) => Math.min(Math.max(millis, 1), LONGEST_TTL_MILLIS)

module.exports = { LINK_OPTIONS, MapLink, fittedKey, fittedTtl, inBatches }
