'use strict'

const native = require('../native.js')
const { camel, configKeys, constants } = require('./tables.js')

const errorCodes = new Set(Object.keys(constants.ErrorCode).map((name) => name.toLowerCase()))

/** Error of a failed call. `code` is for programs, `message` for people. */
class SeafoamError extends Error {
  constructor(code, message, options) {
    super(message, options)
    this.code = code
  }

  static application(code, message, options) {
    if (code === 0 || code !== (Number(code) | 0))
      throw refused('code', code, 'a signed number of 32 bits other than 0')
    return withDetails(new SeafoamError('not_available', message, options), { applicationCode: code })
  }
}
Object.defineProperties(SeafoamError.prototype, {
  isMemberGone: { value: false, writable: true },
  applicationCode: { value: null, writable: true },
})
Object.defineProperty(SeafoamError.prototype, 'name', {
  value: 'SeafoamError',
  configurable: true,
  writable: true,
})

/** Names in messages of the core that JavaScript may spell differently. */
const renamed = [...configKeys.values()].map(({ name }) => name).concat('generate_key')
/** Matches these names, and also quoted text, so that names within quotes are not replaced. */
const namesOrQuoted = new RegExp(
  `"(?:[^"\\\\]|\\\\.)*"|\\b(?:${renamed.filter((name) => name.includes('_')).join('|')})\\b`,
  'g',
)

/** Replaces the names of configuration keys in a message of the core by their JavaScript names. */
const inJavaScript = (text) =>
  text.replace(namesOrQuoted, (found) => (found.startsWith('"') ? found : camel(found)))

/** Converts an error of the addon to a SeafoamError. Returns any other error unchanged. */
function translate(error, from) {
  if (error instanceof SeafoamError || !errorCodes.has(error?.code)) return error
  const translated = new SeafoamError(error.code, inJavaScript(error.message))
  if (from) Error.captureStackTrace(translated, from)
  return translated
}

/** Adds what distinguishes errors with the same code. The application's code is 0 if there is none. */
function withDetails(error, { isMemberGone, applicationCode }) {
  if (isMemberGone) error.isMemberGone = true
  if (applicationCode) error.applicationCode = applicationCode
  return error
}

/**
 * Calls the addon and converts its errors. The stack trace begins at the public function `from`.
 */
function run(from, call) {
  try {
    return call()
  } catch (error) {
    throw translate(error, from)
  }
}

/**
 * Returns the error for a rejected argument, in the form that the core uses for configuration
 * values.
 */
function refused(name, value, accepts) {
  const shown = typeof value === 'string' ? native.shown(value) : describe(value)
  return new SeafoamError('invalid_config', `${name} = ${shown} is refused: it takes ${accepts}`)
}

function describe(value) {
  if (value === null || ['number', 'boolean', 'bigint', 'undefined'].includes(typeof value))
    return String(value)
  if (typeof value === 'object') return `an object of ${value.constructor?.name ?? 'no class'}`
  return `a ${typeof value}`
}

module.exports = { SeafoamError, inJavaScript, translate, run, refused, withDetails }
