'use strict'

const args = require('./args.js')
const { SeafoamError, refused, run, translate } = require('./errors.js')
const { onAbort, settle } = require('./loop.js')

const MAP_OPTIONS = ['maxBytes', 'evict', 'copy', 'leaseMillis', 'timeoutMillis']
const READY_MILLIS = 30_000

/** A stack trace costs as much as the rest of a call, so `outcome` captures one only after a failure. */
const NO_SITE = { stack: '\n' }

/** A map that all members share. */
class SharedMap {
  #native

  /** Only for `cluster.map()`. */
  constructor(cluster, name, options) {
    const given = args.options(options, MAP_OPTIONS)
    this.#native = cluster.map(args.text('name', name), {
      maxBytes: args.optionalNumber('maxBytes', given.maxBytes),
      evict: args.flag('evict', given.evict ?? false),
      copy: args.flag('copy', given.copy ?? true),
      leaseMillis: args.optionalNumber('leaseMillis', given.leaseMillis),
      timeoutMillis: args.optionalNumber('timeoutMillis', given.timeoutMillis),
    })
    this.name = name
  }

  async ready(options) {
    const { timeout, signal } = args.wait(options, READY_MILLIS)
    await outcome(() => this.#native.ready(timeout), signal)
  }

  async get(key, options) {
    const { signal } = args.options(options, ['signal'])
    return await outcome(() => this.#native.get(wellFormed('key', key)), signal)
  }

  async set(key, value, options) {
    const { ttlMillis, ifVersion, signal } = args.options(options, ['ttlMillis', 'ifVersion', 'signal'])
    const bytes = args.bytes('value', value)
    const ttl = args.optionalNumber('ttlMillis', ttlMillis ?? undefined)
    const version = args.optionalNumber('ifVersion', ifVersion)
    return await outcome(() => this.#native.set(wellFormed('key', key), bytes, ttl, version), signal)
  }

  async delete(key, options) {
    const { ifVersion, signal } = args.options(options, ['ifVersion', 'signal'])
    const version = args.optionalNumber('ifVersion', ifVersion)
    return await outcome(() => this.#native.delete(wellFormed('key', key), version), signal)
  }

  async add(key, amount = 1, options = undefined) {
    const { ttlMillis, signal } = args.options(options, ['ttlMillis', 'signal'])
    const isBig = typeof amount === 'bigint'
    const fits = isBig ? BigInt.asIntN(64, amount) === amount : Number.isSafeInteger(amount)
    if (!fits) throw refused('amount', amount, 'a safe integer, or a signed bigint of 64 bits')
    const ttl = args.optionalNumber('ttlMillis', ttlMillis ?? undefined)
    const counter = await outcome(() => this.#native.add(wellFormed('key', key), BigInt(amount), ttl), signal)
    if (!isBig) counter.value = exactNumber(counter.value)
    return counter
  }

  async touch(key, ttlMillis, options) {
    const { signal } = args.options(options, ['signal'])
    const ttl = ttlMillis === null ? undefined : args.number('ttlMillis', ttlMillis)
    return await outcome(() => this.#native.touch(wellFormed('key', key), ttl), signal)
  }

  async scan(prefix = '', options = undefined) {
    const { signal } = args.options(options, ['signal'])
    return await outcome(() => this.#native.scan(wellFormed('prefix', prefix)), signal)
  }

  peek(key) {
    return run(this.peek, () => this.#native.peek(wellFormed('key', key)))
  }

  entries(prefix = '') {
    return run(this.entries, () => this.#native.entries(wellFormed('prefix', prefix)))
  }

  watch(prefix = '', options = undefined) {
    const { signal } = args.options(options, ['signal'])
    return events(this.#native, wellFormed('prefix', prefix), args.signal(signal))
  }

  /**
   * For the adapters, which can belong to another copy of this package. Returns a new `MapLink` of the addon, and
   * the function that awaits its calls: each copy of the addon wakes only its own package.
   */
  [Symbol.for('seafoam.link')]() {
    return { native: run(this.get, () => this.#native.link()), outcome }
  }
}

/** Returns the events of a watch. Unlike that of a plain generator, its `return` ends a `next` that waits. */
function events(native, prefix, signal) {
  const returned = new AbortController()
  async function* generate() {
    const forgetAbort = signal && onAbort(args.signal(signal), () => returned.abort())
    try {
      for (let cursor = Buffer.alloc(0); ;) {
        const changes = await outcome(() => native.changes(prefix, cursor), returned.signal)
        cursor = changes.cursor
        for (const event of changes.events) if (!returned.signal.aborted) yield event
      }
    } catch (error) {
      if (signal?.aborted) throw signal.reason
      if (!returned.signal.aborted && error.code !== 'closed') throw error
    } finally {
      forgetAbort?.()
    }
  }
  const generator = generate()
  const end = generator.return.bind(generator)
  generator.return = (value) => {
    returned.abort()
    return end(value)
  }
  return generator
}

/** Starts a call of the addon, and resolves to its result. The addon passes null as false. */
async function outcome(start, givenSignal) {
  const signal = args.signal(givenSignal)
  try {
    return (await settle(start(), NO_SITE, signal)) || null
  } catch (thrown) {
    // The reason belongs to the application, so its stack trace stays.
    if (signal?.aborted && thrown === signal.reason) throw thrown
    const error = translate(thrown)
    Error.captureStackTrace(error, outcome)
    throw error
  }
}

/**
 * Rejects lone surrogates, with which different keys would have the same UTF-8. The error omits the key,
 * which can be a secret.
 */
function wellFormed(name, value) {
  if (args.text(name, value).isWellFormed()) return value
  throw new SeafoamError('invalid_config', `the ${name} is rejected: it takes a well-formed string`)
}

function exactNumber(sum) {
  if (Number.isSafeInteger(Number(sum))) return Number(sum)
  throw new SeafoamError(
    'conflict',
    `the sum ${sum} was stored, but is not a safe integer: pass the amount as a bigint`,
  )
}

module.exports = { MAP_OPTIONS, SharedMap, wellFormed }
