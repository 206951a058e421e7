'use strict'

// A storage adapter for Keyv on a shared map.

const { EventEmitter } = require('node:events')

const args = require('./lib/args.js')
const { LINK_OPTIONS, MapLink, fittedKey, fittedTtl } = require('./lib/map-link.js')

/** A hashed key keeps its beginning, where Keyv looks for its namespace. */
const KEPT_KEY_LENGTH = 200

class KeyvStore extends EventEmitter {
  /** Keyv 5 offers `iterator` only for the dialects of its own adapters. */
  opts = { dialect: 'etcd' }
  namespace
  #link

  constructor(options) {
    super()
    this.#link = new MapLink('keyv', args.options(options, LINK_OPTIONS))
  }

  load() {
    return this.#link.load()
  }

  ready(options) {
    return this.#link.call((map) => map.ready(options))
  }

  async get(key) {
    return (await this.#link.get(this.#stored(key)))?.value.toString()
  }

  /** Without this method, Keyv reports failures as misses even with `throwOnErrors`. */
  async getMany(keys) {
    const prefix = prefixOf(this.namespace)
    const prefixed = keys.map((key) => prefix + key)
    const texts = await this.#link.getTexts(prefixed, prefix.length + KEPT_KEY_LENGTH)
    return texts.map((text) => text ?? undefined)
  }

  async set(key, value, ttl) {
    await this.#link.set(this.#stored(key), args.text('value', value), ttl ? fittedTtl(ttl) : null)
  }

  async delete(key) {
    return (await this.#link.delete(this.#stored(key))) !== null
  }

  async deleteMany(keys) {
    return this.#link.deleteAll(keys.map((key) => this.#stored(key)))
  }

  clear() {
    return this.#link.clear(prefixOf(this.namespace))
  }

  async *iterator(namespace = this.namespace) {
    const prefixes = [prefixOf(namespace)]
    // Keyv 6 puts its namespace into the keys instead of the store, and clears what this method yields.
    if (namespace && !this.namespace) prefixes.push(`/${namespace}:`)
    for (const prefix of prefixes)
      for (const { key, value } of await this.#link.scan(prefix))
        yield [key.slice(key.indexOf('/') + 1), value.toString()]
  }

  #stored(key) {
    const prefix = prefixOf(this.namespace)
    return fittedKey(prefix + key, prefix.length + KEPT_KEY_LENGTH)
  }
}

/** Keyv's own prefix is optional, and that of the namespace `a` also matches the keys of `a:b`. */
const prefixOf = (namespace) => `${encodeURIComponent(namespace ?? '')}/`

module.exports = { KeyvStore }
