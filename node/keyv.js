'use strict'

// A storage adapter for Keyv on a shared map.

const { EventEmitter } = require('node:events')

const args = require('./lib/args.js')
const { LINK_OPTIONS, MapLink, fittedTtl, inBatches } = require('./lib/map-link.js')

class KeyvStore extends EventEmitter {
  /** Keyv 5 offers `iterator` only for the dialects of its own adapters. */
  opts = { dialect: 'etcd' }
  namespace
  #link

  constructor(options) {
    super()
    this.#link = new MapLink('keyv', args.options(options, LINK_OPTIONS))
  }

  ready(options) {
    return this.#link.call((map) => map.ready(options))
  }

  async get(key) {
    const stored = this.#stored(key)
    return (await this.#link.call((map) => map.get(stored)))?.value.toString()
  }

  /** Without this method, Keyv reports failures as misses even with `throwOnErrors`. */
  getMany(keys) {
    return inBatches(keys, (key) => this.get(key))
  }

  async set(key, value, ttl) {
    const stored = this.#stored(key)
    const ttlMillis = ttl ? fittedTtl(ttl) : null
    await this.#link.call((map) => map.set(stored, args.text('value', value), { ttlMillis }))
  }

  async delete(key) {
    const stored = this.#stored(key)
    return (await this.#link.call((map) => map.delete(stored))) !== null
  }

  async deleteMany(keys) {
    return !(await inBatches(keys, (key) => this.delete(key))).includes(false)
  }

  clear() {
    return this.#link.clear(prefixOf(this.namespace))
  }

  async *iterator(namespace = this.namespace) {
    const prefix = prefixOf(namespace)
    for (const { key, value } of await this.#link.entries(prefix))
      yield [key.slice(prefix.length), value.toString()]
  }

  #stored(key) {
    return prefixOf(this.namespace) + key
  }
}

/** Keyv's own prefix is optional, and that of the namespace `a` also matches the keys of `a:b`. */
const prefixOf = (namespace) => `${encodeURIComponent(namespace ?? '')}/`

module.exports = { KeyvStore }
