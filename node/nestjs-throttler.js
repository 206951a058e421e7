'use strict'

// A storage for @nestjs/throttler on a shared map.

const { createHash } = require('node:crypto')

const args = require('./lib/args.js')
const { LINK_OPTIONS, MapLink, fittedTtl } = require('./lib/map-link.js')

class ThrottlerStore {
  #link

  constructor(options) {
    this.#link = new MapLink('nestjs-throttler', args.options(options, LINK_OPTIONS))
  }

  onApplicationBootstrap() {
    return this.#link.load(true)
  }

  ready(options) {
    return this.#link.call((map) => map.ready(options))
  }

  increment(key, windowMillis, limit, blockMillis, throttlerName) {
    // An application's `generateKey` can return text that a map rejects.
    const stored = createHash('sha256').update(`${throttlerName}\0${key}`, 'utf16le').digest('base64url')
    return this.#link.call(async (map) => {
      let { value: totalHits, ttlMillis } = await map.add(stored, 1, { ttlMillis: fittedTtl(windowMillis) })
      // A block is a counter above the limit. Only the first request beyond the limit sets its end.
      if (totalHits === Math.floor(limit) + 1 && blockMillis > 0) {
        ttlMillis = fittedTtl(blockMillis)
        await map.set(stored, String(totalHits), { ttlMillis })
      }
      const isBlocked = totalHits > limit
      const seconds = Math.ceil(ttlMillis / 1000)
      return { totalHits, timeToExpire: seconds, isBlocked, timeToBlockExpire: isBlocked ? seconds : 0 }
    })
  }
}

module.exports = { ThrottlerStore }
