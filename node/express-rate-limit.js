'use strict'

// A store for express-rate-limit on a shared map.

const args = require('./lib/args.js')
const { log } = require('./lib/log.js')
const { LINK_OPTIONS, MapLink, fittedKey, fittedTtl } = require('./lib/map-link.js')

/** The default prefixes in use, with the names of their maps, by cluster. */
const defaultPrefixes = new WeakMap()
const MOST_PREFIXES = 1024

class RateLimitStore {
  localKeys = false
  prefix
  #link
  #windowMillis

  constructor(options) {
    const { prefix, ...others } = args.options(options, ['prefix', ...LINK_OPTIONS])
    if (prefix !== undefined) this.prefix = args.text('prefix', prefix)
    this.#link = new MapLink('express-rate-limit', others)
  }

  init({ windowMs, limit }) {
    this.#windowMillis = fittedTtl(windowMs)
    if (this.prefix !== undefined) return
    this.prefix = `${typeof limit === 'number' ? limit : 'any'}/${windowMs}:`
    this.#link.call((map, cluster) => warnIfShared(cluster, map, this.prefix)).catch(() => {}) // it is logged
  }

  load() {
    return this.#link.load()
  }

  ready(options) {
    return this.#link.call((map) => map.ready(options))
  }

  async get(key) {
    const entry = await this.#link.call((map) => map.get(this.#stored(key)))
    return entry === null ? undefined : usage(entry)
  }

  async increment(key) {
    const ttlMillis = args.number('windowMs of init()', this.#windowMillis)
    const used = usage(await this.#link.call((map) => map.add(this.#stored(key), 1, { ttlMillis })))
    // Concurrent decrements can make the counter negative for a moment.
    return { ...used, totalHits: Math.max(used.totalHits, 1) }
  }

  decrement(key) {
    return this.#link.call(async (map) => {
      const entry = await map.get(this.#stored(key))
      if (entry === null || usage(entry).totalHits <= 0) return
      // If the window ends between the calls, the new counter must not last for another one.
      const add = (amount) => map.add(entry.key, amount, { ttlMillis: 1 })
      if ((await add(-1)).value < 0) await add(1)
    })
  }

  async resetKey(key) {
    await this.#link.call((map) => map.delete(this.#stored(key)))
  }

  async resetAll() {
    await this.#link.clear(args.text('prefix', this.prefix))
  }

  #stored(key) {
    return fittedKey(`${this.prefix}${key}`, `${this.prefix}`.length)
  }
}

function warnIfShared(cluster, map, prefix) {
  const used = defaultPrefixes.get(cluster) ?? new Set()
  const place = `the prefix "${prefix}" in the map ${map.name}`
  if (used.has(place))
    log('warn', `two limiters share their counts, because both default to ${place}. Give each store a prefix`)
  else if (used.size < MOST_PREFIXES) defaultPrefixes.set(cluster, used.add(place))
}

/** Converts a counter or its entry. */
const usage = ({ value, ttlMillis }) => ({
  totalHits: Number(value.toString()),
  resetTime: new Date(Date.now() + ttlMillis),
})

module.exports = { RateLimitStore }
