'use strict'

// Converts configuration values between JavaScript and the texts of the core.

const { isUint8Array } = require('node:util').types

const native = require('../native.js')
const { SeafoamError, inJavaScript, refused, translate } = require('./errors.js')
const { configKeys } = require('./tables.js')

/** Returns the row of the configuration table for a JavaScript name. Throws if there is none. */
function row(key) {
  const found = configKeys.get(key)
  if (found) return found
  const name = String(key)
  const suggestion = inJavaScript(native.suggestKey(name))
  throw new SeafoamError('invalid_config', `${native.shown(name)} is not a configuration key; ${suggestion}`)
}

/** Converts a value to text. Lists are joined by commas, so an item must not contain a comma. */
function toText(key, value) {
  const { accepts } = row(key)
  switch (typeof value) {
    case 'string':
      return value
    case 'number':
    case 'bigint':
    case 'boolean':
      return String(value)
    case 'object':
      if (isMeta(key, value)) return Buffer.from(value).toString()
      if (Array.isArray(value)) {
        return value.map((item, index) => itemText(`${key}[${index}]`, item, accepts)).join(',')
      }
      // An error about an entry of a secret would quote that entry.
      if (isPlain(value) && key !== 'keys' && key !== 'arbiter') {
        return Object.entries(value)
          .map(
            ([name, item]) =>
              `${itemText(key, name, accepts, '=')}=${quoteIfNeeded(itemText(`${key}.${native.shown(name).replaceAll('"', '')}`, item, accepts))}`,
          )
          .join(',')
      }
  }
  throw refused(key, value, accepts)
}

const isMeta = (key, value) => key === 'meta' && isUint8Array(value)

/** Puts a value in quotes if the core would otherwise remove quotes, white space or line ends. */
const quoteIfNeeded = (value) =>
  /^[\s\ufeff\u200b"']|[\s\ufeff\u200b"']$|[\r\n]/.test(value) ? `"${value}"` : value

/** Returns whether a value is an object without a class, in any realm. */
function isPlain(value) {
  if (value === null) return false
  const prototype = Object.getPrototypeOf(value)
  return prototype === null || Object.getPrototypeOf(prototype) === null
}

/** Converts an item of a list or map to text. Rejects one that is no scalar, or contains a separator. */
function itemText(name, value, accepts, alsoForbidden = ',') {
  const scalar = ['string', 'number', 'bigint', 'boolean'].includes(typeof value)
  const item = String(value)
  if (!scalar || item.includes(',') || item.includes(alsoForbidden)) throw refused(name, value, accepts)
  return item
}

/** Converts a text of the core to a JavaScript value, or null if the key is not set. */
function fromText(key, value) {
  const { shape } = row(key)
  const items = value === '' ? [] : value.split(',')
  switch (shape) {
    case 'list of text':
      return items
    case 'list of integer':
      return items.map(Number)
    case 'map of text to text':
      return Object.fromEntries(items.map((item) => splitPair(item)))
  }
  if (value === '') return null
  if (shape === 'integer') return Number(value)
  return shape === 'bool' ? value === 'true' : value
}

function splitPair(item) {
  const at = item.indexOf('=')
  return [item.slice(0, at), item.slice(at + 1)]
}

/** Sets every given value of `options` in `config`, an object of the addon. */
function apply(config, options) {
  if (typeof options !== 'object' || options === null)
    throw refused('config', options, 'an object of configuration keys')
  for (const [key, value] of Object.entries(options)) {
    const { name } = row(key)
    if (value === undefined || value === null) continue
    try {
      if (isMeta(key, value)) config.setMeta(value)
      else config.set(name, toText(key, value))
    } catch (error) {
      throw translate(error)
    }
  }
}

/** Returns the variables of `process.env`. A copy of that object can hold values of any type. */
function environment() {
  const variables = Object.entries(process.env).filter(([, value]) => value != null)
  return Object.fromEntries(variables.map(([name, value]) => [name, String(value)]))
}

module.exports = { row, toText, fromText, apply, environment }
