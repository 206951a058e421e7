'use strict'

// A store for express-rate-limit on a shared map.

const args = require('./lib/args.js')
const { SeafoamError } = require('./lib/errors.js')
const { LINK_OPTIONS, MapLink, fittedKey, fittedTtl } = require('./lib/map-link.js')
const { running } = require('./lib/shared.js')

const DEFAULT_MAP = 'express-rate-limit'
/** The default prefixes in use, with the names of their maps, by cluster. */
const defaultPrefixes = new WeakMap()

class RateLimitStore {
  localKeys = false
  prefix
  #link
  #windowMillis
  #clusterOption
  #mapName
  /** Set while the default prefix is not reserved yet: until the cluster has started, or for good if it is taken. */
  #mustReserve = false

  constructor(options) {
    const { prefix, ...others } = args.options(options, ['prefix', ...LINK_OPTIONS])
    if (prefix !== undefined) this.prefix = args.text('prefix', prefix)
    this.#link = new MapLink(DEFAULT_MAP, others)
    this.#clusterOption = others.cluster
    this.#mapName = others.name ?? DEFAULT_MAP
  }

  init({ windowMs, limit }) {
    if (this.#windowMillis !== undefined)
      throw sharedCounts('they have the same store. Give each limiter its own')
    this.#windowMillis = fittedTtl(windowMs)
    if (this.prefix !== undefined) return
    this.prefix = `${typeof limit === 'number' ? limit : 'any'}/${windowMs}:`
    this.#mustReserve = true
    const cluster = this.#clusterOption ?? running()
    if (typeof cluster?.map === 'function') this.#reserve(cluster)
    else this.#call(() => {}).catch(() => {}) // it is logged, and each later call fails too
  }

  async load() {
    await this.#call(() => {})
    return this.#link.load()
  }

  ready(options) {
    return this.#call((map) => map.ready(options))
  }

  async get(key) {
    const entry = await this.#call((map) => map.get(this.#stored(key)))
    return entry === null ? undefined : usage(entry)
  }

  async increment(key) {
    const ttlMillis = args.number('windowMs of init()', this.#windowMillis)
    const used = usage(await this.#call((map) => map.add(this.#stored(key), 1, { ttlMillis })))
    // Concurrent decrements can make the counter negative for a moment.
    return { ...used, totalHits: Math.max(used.totalHits, 1) }
  }

  decrement(key) {
    return this.#call(async (map) => {
      const entry = await map.get(this.#stored(key))
      if (entry === null || usage(entry).totalHits <= 0) return
      // If the window ends between the calls, the new counter must not last for another one.
      const add = (amount) => map.add(entry.key, amount, { ttlMillis: 1 })
      if ((await add(-1)).value < 0) await add(1)
    })
  }

  async resetKey(key) {
    await this.#call((map) => map.delete(this.#stored(key)))
  }

  async resetAll() {
    await this.#call(() => {})
    await this.#link.clear(args.text('prefix', this.prefix))
  }

  #call(action) {
    return this.#link.call((map, cluster) => {
      if (this.#mustReserve) this.#reserve(cluster)
      return action(map)
    })
  }

  /**
   * Throws if another limiter of this process has the same default prefix. Numbering such limiters would not do,
   * because replicas can create them in different orders.
   */
  #reserve(cluster) {
    const used = defaultPrefixes.get(cluster) ?? new Set()
    const place = `the prefix "${this.prefix}" in the map ${this.#mapName}`
    if (used.has(place)) {
      throw sharedCounts(
        `both default to ${place}. Give each store a prefix, as in new RateLimitStore({ prefix: 'login:' })`,
      )
    }
    defaultPrefixes.set(cluster, used.add(place))
    this.#mustReserve = false
  }

  #stored(key) {
    return fittedKey(`${this.prefix}${key}`, `${this.prefix}`.length)
  }
}

const sharedCounts = (cause) =>
  new SeafoamError('invalid_config', `two limiters would share their counts, because ${cause}`)

/** Converts a counter or its entry. */
const usage = ({ value, ttlMillis }) => ({
  totalHits: Number(value.toString()),
  resetTime: new Date(Date.now() + ttlMillis),
})

module.exports = { RateLimitStore }
