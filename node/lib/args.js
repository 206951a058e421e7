'use strict'

// Converts arguments of the program for the addon. Checks only their types, because the core checks
// the ranges.

const { isUint8Array } = require('node:util').types

const { SeafoamError, refused } = require('./errors.js')

/** Number of characters of a key that an error quotes. */
const QUOTED = 80

/** Returns the name of a node that is given by its name, its address or a snapshot. */
function nodeName(value) {
  if (typeof value === 'string') return value
  if (typeof value?.name === 'string') return value.name
  throw refused('node', value, 'a name, an address or a node')
}

/** Returns the items of an iterable that is no string. */
function items(name, value, accepts, convert) {
  if (typeof value !== 'string' && typeof value?.[Symbol.iterator] === 'function')
    return Array.from(value, convert)
  throw refused(name, value, accepts)
}

const nodeNames = (name, value) => items(name, value, 'an array of names, addresses or nodes', nodeName)

/** Returns bytes unchanged, and text as UTF-8. */
function bytes(name, value) {
  if (typeof value === 'string') return Buffer.from(value)
  if (isUint8Array(value)) return value // also one of another realm, as in node:vm and jsdom
  throw refused(name, value, 'a string, a Buffer or a Uint8Array')
}

function text(name, value) {
  if (typeof value === 'string') return value
  throw refused(name, value, 'a string')
}

const texts = (name, value) => items(name, value, 'an array of strings', (item) => text(name, item))

function number(name, value) {
  if (typeof value === 'number') return value
  throw refused(name, value, 'a number')
}

const optionalNumber = (name, value) => (value === undefined ? undefined : number(name, value))

function flag(name, value) {
  if (typeof value === 'boolean') return value
  throw refused(name, value, 'true or false')
}

function callback(value) {
  if (typeof value === 'function') return value
  throw refused('callback', value, 'a function')
}

/**
 * Returns the signal, or undefined if there is none. Throws the reason of a signal that is aborted
 * already.
 */
function signal(value) {
  if (value === undefined || value === null) return undefined
  // Checks like Node itself, because a signal can come from another realm.
  if (typeof value !== 'object' || !('aborted' in value)) throw refused('signal', value, 'an AbortSignal')
  if (value.aborted) throw value.reason
  return value
}

/** Returns a word of a vocabulary, or its number as text. */
function word(name, value) {
  if (typeof value === 'string') return value
  if (typeof value === 'number') return String(value)
  throw refused(name, value, 'a word or its number')
}

/** Returns a copy of an object such as `{ role: 'cache' }`, in which every value is a string. */
function map(name, value) {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    throw refused(name, value, 'an object of strings')
  }
  for (const [key, item] of Object.entries(value)) {
    if (typeof item !== 'string') throw refused(`${name}.${key.slice(0, QUOTED)}`, item, 'a string')
  }
  return { ...value }
}

/** Returns the name and then the value of each header, or undefined without any. */
function headers(value) {
  if (value === undefined) return undefined
  // The entries of a `Map` or of `Headers` are no properties, so they would be lost.
  const isIterable = typeof value === 'object' && typeof value?.[Symbol.iterator] === 'function'
  const pairs = isIterable && !Array.isArray(value) ? Object.fromEntries(value) : value
  return Object.entries(map('headers', pairs)).flat()
}

/** Returns an object of options. Rejects keys that are not in `keys`. */
function options(value, keys) {
  if (value === undefined) return {}
  if (typeof value !== 'object' || value === null) throw refused('options', value, 'an object')
  for (const key of Object.keys(value)) {
    if (!keys.includes(key)) {
      throw new SeafoamError(
        'invalid_config',
        `"${key.slice(0, QUOTED)}" is not an option here; the options are ${keys.join(', ')}`,
      )
    }
  }
  return value
}

/** Returns the signal of a call that has no other option. */
const onlySignal = (value) => signal(options(value, ['signal']).signal)

/** Returns the timeout and the signal of a call that has no other option. */
function wait(value, defaultMillis) {
  const given = options(value, ['timeoutMillis', 'signal'])
  return {
    timeout: number('timeoutMillis', given.timeoutMillis ?? defaultMillis),
    signal: signal(given.signal),
  }
}

module.exports = {
  nodeName,
  nodeNames,
  bytes,
  text,
  texts,
  number,
  flag,
  callback,
  signal,
  word,
  map,
  headers,
  options,
  optionalNumber,
  onlySignal,
  wait,
}
