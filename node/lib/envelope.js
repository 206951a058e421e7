'use strict'

// The messages between Socket.IO servers: JSON with attachments. Values therefore reach the clients of other
// servers as they reach those of the sender, which Socket.IO also encodes as JSON with attachments.
//
//   version (1 byte) | length of the JSON (u32, little-endian) | JSON | attachments
//
// The JSON is `[value, attachments]`. Each attachment has its path in the value, its length, and whether it is text.
// A third element can list the path and time of each date. Without it, dates arrive as text.

const { isAnyArrayBuffer, isDate } = require('node:util').types

const VERSION = 1
const HEAD_BYTES = 5
/** Length from which a text is an attachment, because copying is faster than escaping and parsing. */
const LONG_TEXT = 1024

function encode(value, keepsDates = false) {
  const found = []
  const dates = []
  // The wrapping array lets the value itself be an attachment.
  const [bare] = detach([value], [], found, dates)
  const parts = found.map(({ path, length, part }) => [path, length, isText(part)])
  const json = JSON.stringify(keepsDates && dates.length > 0 ? [bare, parts, dates] : [bare, parts])
  const length = Buffer.byteLength(json)
  const bytes = Buffer.allocUnsafe(found.reduce((sum, each) => sum + each.length, HEAD_BYTES + length))
  bytes[0] = VERSION
  bytes.writeUInt32LE(length, 1)
  let at = HEAD_BYTES + bytes.write(json, HEAD_BYTES)
  for (const { part } of found) at += isText(part) ? bytes.write(part, at) : part.copy(bytes, at)
  return bytes
}

const isText = (value) => typeof value === 'string'

/**
 * Returns the value with null in place of its attachments, and adds these to `found`, and its dates to
 * `dates`. Only objects that contain an attachment are copied, and the value is not modified.
 */
function detach(value, path, found, dates) {
  const part = attachment(value)
  if (part !== null) {
    found.push({ path: [...path], length: Buffer.byteLength(part), part })
    return null
  }
  if (typeof value !== 'object' || value === null) return value
  if (typeof value.toJSON === 'function') {
    // A date with its own `toJSON` keeps the form that this gives it.
    if (isDate(value) && value.toJSON() === new Date(+value).toJSON()) dates.push([[...path], +value])
    const json = value.toJSON(String(path.at(-1)))
    const before = found.length
    // As in JSON, the result's own `toJSON` does not count.
    if (typeof json?.toJSON === 'function' && attachment(json) === null) return value
    const bare = detach(json, path, found, [])
    return found.length === before ? value : bare
  }
  let copy = value
  for (const key of Array.isArray(value) ? value.keys() : Object.keys(value)) {
    const item = value[key]
    const before = found.length
    path.push(key)
    const bare = detach(item, path, found, dates)
    path.pop()
    if (found.length === before) continue
    if (copy === value) copy = Array.isArray(value) ? [...value] : { ...value }
    copy[key] = bare
  }
  return copy
}

/** Returns the bytes or the long text to attach for a value, or null if it stays in the JSON. */
function attachment(value) {
  if (isText(value)) return value.length >= LONG_TEXT && value.isWellFormed() ? value : null
  if (typeof value !== 'object') return null
  if (ArrayBuffer.isView(value)) return Buffer.from(value.buffer, value.byteOffset, value.byteLength)
  return isAnyArrayBuffer(value) ? Buffer.from(value) : null
}

/** Returns the value of a message. Throws if the message is malformed. */
function decode(bytes) {
  if (bytes.length < HEAD_BYTES || bytes[0] !== VERSION) throw malformed()
  let at = HEAD_BYTES + bytes.readUInt32LE(1)
  const [value, attachments, dates = []] = JSON.parse(bytes.toString('utf8', HEAD_BYTES, at))
  const top = [value]
  for (const [path, length, text] of attachments) {
    if (!Number.isInteger(length) || length < 0 || at + length > bytes.length) throw malformed()
    const part = bytes.subarray(at, at + length)
    attach(top, path, text ? part.toString() : Buffer.from(part))
    at += length
  }
  if (at !== bytes.length) throw malformed()
  for (const [path, millis] of dates) attach(top, path, new Date(millis ?? Number.NaN))
  return top[0]
}

/** Stores a value at a path. Follows only own properties, so that no path leads to a prototype. */
function attach(top, path, part) {
  let holder = top
  for (const [index, key] of path.entries()) {
    if (typeof holder !== 'object' || holder === null || !Object.hasOwn(holder, key)) throw malformed()
    if (index === path.length - 1) holder[key] = part
    else holder = holder[key]
  }
}

const malformed = () => new Error('the message is not in the format of seafoam/socket.io')

module.exports = { encode, decode }
