'use strict'

// Decodes batches of events and nodes from the addon.
//
// A batch is one buffer with records of events and nodes, and their texts. core/src/batch.rs writes
// it, and layout.js has the offsets of the fields. A node is decoded at most once per batch, when the
// first event that refers to it is read. Payloads are views into the memory of the batch and keep it alive.

const { SocketAddress } = require('node:net')

const { SeafoamError, inJavaScript, withDetails } = require('./errors.js')
const {
  BATCH_EVENTS,
  BATCH_EVENTS_AT,
  BATCH_EVENT_SIZE,
  BATCH_NODES,
  BATCH_NODES_AT,
  BATCH_NODE_SIZE,
  BYTES_AT,
  BYTES_LENGTH,
  EVENT_BYTES,
  EVENT_HEADERS,
  EVENT_KIND,
  EVENT_NODE,
  EVENT_NUMBER,
  EVENT_PREVIOUS,
  EVENT_STATUS,
  EVENT_TEXT,
  NODE_ADDRESS,
  NODE_AGE_MILLIS,
  NODE_DATACENTER,
  NODE_EMIT_COUNTER,
  NODE_GENERATION,
  NODE_INCARNATION,
  NODE_IP,
  NODE_IP_LENGTH,
  NODE_IS_LIGHTHOUSE,
  NODE_NAME,
  NODE_PING_MILLIS,
  NODE_PORT,
  NODE_RANK,
  NODE_RESERVED,
  NODE_RESERVED_END,
  NODE_STATUS,
  NODE_STATUS_SOURCE,
  NODE_TAGS,
  NODE_TIMESTAMP_MILLIS,
  SIZE_OF_BYTES,
} = require('./layout.js')
const { constants, eventKinds, words } = require('./tables.js')

/** Whether this machine is little-endian. Batches use the byte order of the machine. */
const IS_LITTLE_ENDIAN = new Uint8Array(new Uint16Array([1]).buffer)[0] === 1
const [LOW, HIGH] = IS_LITTLE_ENDIAN ? [0, 4] : [4, 0]

const { ANSWER, BROADCAST, MESSAGE, PRESENCE, REQUEST, SUBJECT_MESSAGE } = constants.EventKind
const statuses = words('NodeStatus')
const ranks = words('NodeRank')
const errorCodes = words('ErrorCode')

/** The part of a node's record with the offsets and lengths of its texts and tags, which are adjacent. */
const RANGES_AT = NODE_NAME
const RANGES_END = NODE_TAGS + SIZE_OF_BYTES

/** The metadata of nodes that have none. */
const NO_META = Buffer.alloc(0)

const NO_HEADERS = Object.freeze({})

/** A buffer with one or more batches, and what they share. */
class Block {
  /** The last decoded node and the place of its record, by a hash of its generation and port. */
  decoded = new Map()

  constructor(buffer) {
    this.buffer = buffer
    this.memory = buffer.buffer
    this.offset = buffer.byteOffset
    this.view = new DataView(this.memory, this.offset, buffer.byteLength)
  }

  /** Returns whether the bytes at two offsets are equal. For so few bytes, `Buffer.compare` is slower. */
  isEqual(one, other, length) {
    const { view } = this
    let at = 0
    while (at + 4 <= length && view.getInt32(one + at) === view.getInt32(other + at)) at += 4
    while (at < length && view.getUint8(one + at) === view.getUint8(other + at)) at += 1
    return at === length
  }
}

class Batch {
  /** The batch begins at `start` in the block. All other offsets are relative to that. */
  constructor(block, start = 0) {
    this.block = block
    this.start = start
    this.view = block.view
    /** Number of events that have not been read. */
    this.left = this.u32(BATCH_EVENTS)
    /** Offset of the record of the next event. */
    this.at = this.u32(BATCH_EVENTS_AT)
    this.eventBytes = this.u32(BATCH_EVENT_SIZE)
    this.nodes = new Array(this.u32(BATCH_NODES))
    this.nodesAt = this.u32(BATCH_NODES_AT)
    this.nodeBytes = this.u32(BATCH_NODE_SIZE)
    /** The last origin of a broadcast. `endpoint` is its address, with which its labels begin. */
    this.origin = null
    this.endpoint = ''
  }

  u8(at) {
    return this.view.getUint8(this.start + at)
  }

  u16(at) {
    return this.view.getUint16(this.start + at, IS_LITTLE_ENDIAN)
  }

  u32(at) {
    return this.view.getUint32(this.start + at, IS_LITTLE_ENDIAN)
  }

  i32(at) {
    return this.view.getInt32(this.start + at, IS_LITTLE_ENDIAN)
  }

  /** Reads a number that is exact below 2^53. The protocol has no higher numbers. */
  u64(at) {
    return this.u32(at + LOW) + this.u32(at + HIGH) * 2 ** 32
  }

  f64(at) {
    return this.view.getFloat64(this.start + at, IS_LITTLE_ENDIAN)
  }

  /** Returns the bytes whose offset and length are stored at `at`. */
  bytes(at) {
    return this.slice(this.u32(at + BYTES_AT), this.u32(at + BYTES_LENGTH))
  }

  /** Returns a view into the buffer. `subarray` does the same, but is slower. */
  slice(from, length) {
    return Buffer.from(this.block.memory, this.block.offset + this.start + from, length)
  }

  /** Returns the text whose offset and length are stored at `at`. */
  text(at) {
    const start = this.u32(at + BYTES_AT)
    return this.utf8(start, start + this.u32(at + BYTES_LENGTH))
  }

  utf8(from, to) {
    return this.block.buffer.toString('utf8', this.start + from, this.start + to)
  }

  /** Returns the headers of the event whose record is at this offset. NUL follows each name and each value. */
  headers(at) {
    if (this.u32(at + EVENT_HEADERS + BYTES_LENGTH) === 0) return NO_HEADERS
    const texts = this.text(at + EVENT_HEADERS).split('\0')
    const pairs = Array.from({ length: texts.length >> 1 }, (_, index) =>
      texts.slice(2 * index, 2 * index + 2),
    )
    return Object.freeze(Object.fromEntries(pairs))
  }

  /** Returns the node whose index is at this offset, or null if there is none. */
  node(at) {
    const index = this.u32(at)
    return index < this.nodes.length ? this.nodeAt(index) : null
  }

  nodeAt(index) {
    const known = this.nodes[index]
    if (known !== undefined) return known
    const at = this.nodesAt + index * this.nodeBytes
    // The first batch of a block has no earlier node to reuse.
    const node = this.start === 0 ? readNode(this, at) : reuseOrReadNode(this, at)
    this.nodes[index] = node
    return node
  }

  allNodes() {
    return Array.from(this.nodes, (_, index) => this.nodeAt(index))
  }

  /** Returns the kind of the next event, as a number. */
  peek() {
    return this.i32(this.at + EVENT_KIND)
  }

  skip() {
    this.left -= 1
    this.at += this.eventBytes
  }

  /** Returns the next event, or undefined if this version does not know its kind. */
  next() {
    const { at } = this
    this.skip()
    const kind = this.i32(at + EVENT_KIND)
    // Frequent kinds have their own code, which is faster than `readEvent`.
    if (kind === BROADCAST) return readBroadcast(this, at)
    if (kind === MESSAGE)
      return {
        type: 'message',
        sender: this.node(at + EVENT_NODE),
        bytes: this.bytes(at + EVENT_BYTES),
        headers: this.headers(at),
      }
    if (kind === SUBJECT_MESSAGE) {
      const subject = this.text(at + EVENT_TEXT)
      return {
        type: 'subject_message',
        sender: this.node(at + EVENT_NODE),
        subject,
        bytes: this.bytes(at + EVENT_BYTES),
        headers: this.headers(at),
      }
    }
    if (kind === REQUEST)
      return {
        type: 'request',
        sender: this.node(at + EVENT_NODE),
        id: this.u64(at + EVENT_NUMBER),
        bytes: this.bytes(at + EVENT_BYTES),
        headers: this.headers(at),
      }
    if (kind === ANSWER) {
      const node = this.node(at + EVENT_NODE)
      const bytes = this.bytes(at + EVENT_BYTES)
      return withError({ type: 'answer', node, bytes, error: null, headers: this.headers(at) }, this, at)
    }
    if (kind === PRESENCE) return readPresence(this, at)
    return eventKinds[kind] && readEvent(this, at, eventKinds[kind])
  }
}

/**
 * Decodes a broadcast. This function is separate because broadcasts can arrive in large numbers.
 * The label is empty in the record if it consists of the origin's address and the index.
 */
function readBroadcast(batch, at) {
  const origin = batch.node(at + EVENT_NODE)
  const index = batch.u32(at + EVENT_NUMBER + LOW)
  if (origin !== batch.origin) {
    const { ip, port } = origin
    batch.origin = origin
    batch.endpoint = ip?.includes(':') ? `[${ip}]:${port}` : `${ip}:${port}`
  }
  const label =
    batch.u32(at + EVENT_TEXT + BYTES_LENGTH) === 0
      ? `${batch.endpoint}:${index}`
      : batch.text(at + EVENT_TEXT)
  return { type: 'broadcast', origin, index, label, bytes: batch.bytes(at + EVENT_BYTES) }
}

/** Decodes a presence event, whose text has two lines. The value is a copy, because applications keep it. */
function readPresence(batch, at) {
  const [subject, key] = batch.text(at + EVENT_TEXT).split('\n')
  const value = Buffer.from(batch.bytes(at + EVENT_BYTES))
  return {
    type: 'presence',
    node: batch.node(at + EVENT_NODE),
    subject,
    key,
    value,
    joined: batch.i32(at + EVENT_STATUS) !== 0,
  }
}

/**
 * Decodes an event with the fields that the core lists for its kind.
 *
 * A record has fields for one node, one number, two words (`status` and `previous`), a text and a
 * payload. Two lists of names use the places of the text and the payload.
 */
function readEvent(batch, at, { word: type, fields }) {
  const event = { type }
  let word = at + EVENT_STATUS
  let names = at + EVENT_TEXT
  for (const { name, shape } of fields) {
    switch (shape) {
      case 'Node':
      case 'Node or none':
        event[name] = batch.node(at + EVENT_NODE)
        break
      case 'u8':
      case 'u32':
      case 'u64':
        event[name] = batch.u64(at + EVENT_NUMBER)
        break
      case 'text':
        event[name] = batch.text(at + EVENT_TEXT)
        break
      case 'text or none':
        withError(event, batch, at)
        break
      case 'bytes':
        event[name] = batch.bytes(at + EVENT_BYTES)
        break
      case 'map of text to text':
        event[name] = batch.headers(at)
        break
      case 'list of text':
        event[name] = batch.u32(names + BYTES_LENGTH) === 0 ? [] : batch.text(names).split('\n')
        names = at + EVENT_BYTES
        break
      default:
        event[name] = readWord(shape, batch.i32(word))
        word = at + EVENT_PREVIOUS
    }
  }
  return event
}

/** Sets `error` of an event to `code: message` or null. With an error, the event also gets `failure`. */
function withError(event, batch, at) {
  const number = batch.u64(at + EVENT_NUMBER)
  if (number === 0) {
    event.error = null
    return event
  }
  const [code, message] = [errorCodes[number], batch.text(at + EVENT_TEXT)]
  const failure = withDetails(new SeafoamError(code, inJavaScript(message)), {
    isMemberGone: batch.i32(at + EVENT_STATUS) !== 0,
    applicationCode: batch.i32(at + EVENT_PREVIOUS),
  })
  event.error = `${code}: ${message}`
  // Not enumerable, so that events remain plain data for JSON and for worker threads.
  return Object.defineProperty(event, 'failure', { value: failure })
}

function readWord(shape, word) {
  if (shape === 'bool') return word !== 0
  if (shape === 'u8 or none') return word < 0 ? null : word
  return words(shape)[word]
}

/**
 * Returns the node of an earlier batch in the block if its record is equal, and otherwise decodes it. In `serve`, a
 * batch can have as few as two events, which cost less than their sender.
 */
function reuseOrReadNode(batch, at) {
  const hash = (batch.u32(at + NODE_GENERATION + LOW) << 14) ^ batch.u16(at + NODE_PORT)
  const last = batch.block.decoded.get(hash)
  if (last !== undefined && isSameNode(batch, at, last)) return last.node
  const node = readNode(batch, at)
  // Only immutable nodes can be shared, and a buffer with metadata cannot be frozen.
  if (node.meta === NO_META) batch.block.decoded.set(hash, { batch, at, node })
  return node
}

/** Compares two records of nodes, and the texts and tags that they refer to. */
function isSameNode(batch, at, last) {
  const { block } = batch
  const one = batch.start + at
  const other = last.batch.start + last.at
  if (
    !block.isEqual(one, other, RANGES_AT) ||
    !block.isEqual(one + RANGES_END, other + RANGES_END, batch.nodeBytes - RANGES_END)
  )
    return false
  for (let field = RANGES_AT; field < RANGES_END; field += SIZE_OF_BYTES) {
    const length = batch.u32(at + field + BYTES_LENGTH)
    if (length !== last.batch.u32(last.at + field + BYTES_LENGTH)) return false
    const lastText = last.batch.start + last.batch.u32(last.at + field + BYTES_AT)
    if (!block.isEqual(batch.start + batch.u32(at + field + BYTES_AT), lastText, length)) return false
  }
  const identity = batch.start + identityAt(batch, at)
  return block.isEqual(
    identity,
    last.batch.start + identityAt(last.batch, last.at),
    batch.u8(at + NODE_RESERVED),
  )
}

function readNode(batch, at) {
  const status = statuses[batch.i32(at + NODE_STATUS)]
  const node = {
    name: batch.text(at + NODE_NAME),
    address: batch.text(at + NODE_ADDRESS),
    ip: readIp(batch, at + NODE_IP, batch.u8(at + NODE_IP_LENGTH)),
    port: batch.u16(at + NODE_PORT),
    status,
    rank: ranks[batch.i32(at + NODE_RANK)],
    isLighthouse: batch.u8(at + NODE_IS_LIGHTHOUSE) !== 0,
    datacenter: batch.u8(at + NODE_DATACENTER),
    generation: batch.u64(at + NODE_GENERATION),
    incarnation: batch.u32(at + NODE_INCARNATION),
    pingMillis: batch.f64(at + NODE_PING_MILLIS),
    ageMillis: batch.u64(at + NODE_AGE_MILLIS),
    timestampMillis: batch.u64(at + NODE_TIMESTAMP_MILLIS),
    emitCounter: batch.u16(at + NODE_EMIT_COUNTER),
    statusSource: batch.text(at + NODE_STATUS_SOURCE),
    tags: readTags(batch, at + NODE_TAGS),
    meta: readMeta(batch, at),
    tlsIdentity: readTlsIdentity(batch, at),
    isHealthy: status === 'alive' || status === 'suspected',
  }
  return Object.freeze(node)
}

/** Returns the text of an IP address of 4 or 16 bytes, or null if the address is not known. */
function readIp(batch, at, length) {
  if (length === 0) return null
  if (length === 4) return `${batch.u8(at)}.${batch.u8(at + 1)}.${batch.u8(at + 2)}.${batch.u8(at + 3)}`
  const group = (_, index) => batch.view.getUint16(batch.start + at + 2 * index).toString(16)
  const groups = Array.from({ length: 8 }, group)
  return new SocketAddress({ address: groups.join(':'), family: 'ipv6' }).address
}

/** Decodes tags. Each has the lengths of its name and value, 4 bytes each, and then both texts. */
function readTags(batch, at) {
  const tags = {}
  let next = batch.u32(at + BYTES_AT)
  const end = next + batch.u32(at + BYTES_LENGTH)
  while (next < end) {
    const valueAt = next + 8 + batch.u32(next)
    const valueEnd = valueAt + batch.u32(next + 4)
    const name = batch.utf8(next + 8, valueAt)
    const value = batch.utf8(valueAt, valueEnd)
    // A tag can have the name `__proto__`.
    Object.defineProperty(tags, name, { value, enumerable: true })
    next = valueEnd
  }
  return Object.freeze(tags)
}

/** Returns a copy of the metadata, which follows the tags. `reserved_end` contains its length. */
function readMeta(batch, at) {
  const length = batch.u32(at + NODE_RESERVED_END)
  if (length === 0) return NO_META
  return Buffer.from(batch.slice(tagsEnd(batch, at), length))
}

const tagsEnd = (batch, at) => batch.u32(at + NODE_TAGS + BYTES_AT) + batch.u32(at + NODE_TAGS + BYTES_LENGTH)

/** The identity follows the metadata. `reserved` contains its length. */
const identityAt = (batch, at) => tagsEnd(batch, at) + batch.u32(at + NODE_RESERVED_END)

function readTlsIdentity(batch, at) {
  const length = batch.u8(at + NODE_RESERVED)
  if (length === 0) return null
  const start = identityAt(batch, at)
  return batch.utf8(start, start + length)
}

/** Returns all nodes of a batch without events. */
const decodeNodes = (buffer) => new Batch(new Block(buffer)).allNodes()

/** Returns the only node of a batch, or null if there is no batch. */
const decodeNode = (buffer) => (buffer === null ? null : new Batch(new Block(buffer)).nodeAt(0))

module.exports = { Batch, Block, decodeNodes, decodeNode }
