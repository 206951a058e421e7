'use strict'

// Decodes batches of events and nodes from the addon.
//
// A batch is one buffer with records of events and nodes, and their texts. core/src/batch.rs writes
// it. The structs `seafoam_flat_...` in include/seafoam.h show the offsets of the fields. A node is
// decoded at most once per batch, when the first event that refers to it is read. Payloads are views into
// the memory of the batch and keep it alive.

const { SocketAddress } = require('node:net')

const { constants, eventKinds, words } = require('./tables.js')

/** Whether this machine is little-endian. Batches use the byte order of the machine. */
const IS_LITTLE_ENDIAN = new Uint8Array(new Uint16Array([1]).buffer)[0] === 1
const [LOW, HIGH] = IS_LITTLE_ENDIAN ? [0, 4] : [4, 0]

const { ANSWER, BROADCAST, MESSAGE, PRESENCE, REQUEST, SUBJECT_MESSAGE } = constants.EventKind
const statuses = words('NodeStatus')
const ranks = words('NodeRank')
const errorCodes = words('ErrorCode')

/** The metadata of nodes that have none. */
const NO_META = Buffer.alloc(0)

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
    this.left = this.u32(4)
    /** Offset of the record of the next event. */
    this.at = this.u32(8)
    this.eventBytes = this.u32(12)
    this.nodes = new Array(this.u32(16))
    this.nodesAt = this.u32(20)
    this.nodeBytes = this.u32(24)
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
    return this.slice(this.u32(at), this.u32(at + 4))
  }

  /** Returns a view into the buffer. `subarray` does the same, but is slower. */
  slice(from, length) {
    return Buffer.from(this.block.memory, this.block.offset + this.start + from, length)
  }

  /** Returns the text whose offset and length are stored at `at`. */
  text(at) {
    const start = this.u32(at)
    return this.utf8(start, start + this.u32(at + 4))
  }

  utf8(from, to) {
    return this.block.buffer.toString('utf8', this.start + from, this.start + to)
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
    return this.i32(this.at)
  }

  skip() {
    this.left -= 1
    this.at += this.eventBytes
  }

  /** Returns the next event, or undefined if this version does not know its kind. */
  next() {
    const { at } = this
    this.skip()
    const kind = this.i32(at)
    // Frequent kinds have their own code, which is faster than `readEvent`.
    if (kind === BROADCAST) return readBroadcast(this, at)
    if (kind === MESSAGE) return { type: 'message', sender: this.node(at + 4), bytes: this.bytes(at + 32) }
    if (kind === SUBJECT_MESSAGE) {
      const subject = this.text(at + 24)
      return { type: 'subject_message', sender: this.node(at + 4), subject, bytes: this.bytes(at + 32) }
    }
    if (kind === REQUEST)
      return { type: 'request', sender: this.node(at + 4), id: this.u64(at + 8), bytes: this.bytes(at + 32) }
    if (kind === ANSWER)
      return {
        type: 'answer',
        node: this.node(at + 4),
        bytes: this.bytes(at + 32),
        error: readError(this, at),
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
  const origin = batch.node(at + 4)
  const index = batch.u32(at + 8 + LOW)
  if (origin !== batch.origin) {
    const { ip, port } = origin
    batch.origin = origin
    batch.endpoint = ip?.includes(':') ? `[${ip}]:${port}` : `${ip}:${port}`
  }
  const label = batch.u32(at + 28) === 0 ? `${batch.endpoint}:${index}` : batch.text(at + 24)
  return { type: 'broadcast', origin, index, label, bytes: batch.bytes(at + 32) }
}

/** Decodes a presence event, whose text has two lines. The value is a copy, because applications keep it. */
function readPresence(batch, at) {
  const [subject, key] = batch.text(at + 24).split('\n')
  const value = Buffer.from(batch.bytes(at + 32))
  return { type: 'presence', node: batch.node(at + 4), subject, key, value, joined: batch.i32(at + 16) !== 0 }
}

/**
 * Decodes an event with the fields that the core lists for its kind.
 *
 * A record has fields for one node (at 4), one number (8), two words (16, 20), a text (24) and a
 * payload (32). Two lists of names use the places of the text and the payload.
 */
function readEvent(batch, at, { word: type, fields }) {
  const event = { type }
  let word = at + 16
  let names = at + 24
  for (const { name, shape } of fields) {
    switch (shape) {
      case 'Node':
      case 'Node or none':
        event[name] = batch.node(at + 4)
        break
      case 'u8':
      case 'u32':
      case 'u64':
        event[name] = batch.u64(at + 8)
        break
      case 'text':
        event[name] = batch.text(at + 24)
        break
      case 'text or none':
        event[name] = readError(batch, at)
        break
      case 'bytes':
        event[name] = batch.bytes(at + 32)
        break
      case 'list of text':
        event[name] = batch.u32(names + 4) === 0 ? [] : batch.text(names).split('\n')
        names += 8
        break
      default:
        event[name] = readWord(shape, batch.i32(word))
        word += 4
    }
  }
  return event
}

/**
 * Returns the reason why a cluster closed itself, as `code: message`, or null if the program closed
 * it.
 */
function readError(batch, at) {
  const code = batch.u64(at + 8)
  return code === 0 ? null : `${errorCodes[code]}: ${batch.text(at + 24)}`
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
  const hash = (batch.u32(at + LOW) << 14) ^ batch.u16(at + 76)
  const last = batch.block.decoded.get(hash)
  if (last !== undefined && isSameNode(batch, at, last)) return last.node
  const node = readNode(batch, at)
  // Only immutable nodes can be shared, and a buffer with metadata cannot be frozen.
  if (node.meta === NO_META) batch.block.decoded.set(hash, { batch, at, node })
  return node
}

/** Compares two records of nodes. From 32 to 64, they have the offsets and lengths of their texts and tags. */
function isSameNode(batch, at, last) {
  const { block } = batch
  const one = batch.start + at
  const other = last.batch.start + last.at
  if (!block.isEqual(one, other, 32) || !block.isEqual(one + 64, other + 64, batch.nodeBytes - 64))
    return false
  for (let field = 32; field < 64; field += 8) {
    const length = batch.u32(at + field + 4)
    if (length !== last.batch.u32(last.at + field + 4)) return false
    const lastText = last.batch.start + last.batch.u32(last.at + field)
    if (!block.isEqual(batch.start + batch.u32(at + field), lastText, length)) return false
  }
  return true
}

function readNode(batch, at) {
  const status = statuses[batch.i32(at + 68)]
  const node = {
    name: batch.text(at + 32),
    address: batch.text(at + 40),
    ip: readIp(batch, at + 84, batch.u8(at + 82)),
    port: batch.u16(at + 76),
    status,
    rank: ranks[batch.i32(at + 72)],
    isLighthouse: batch.u8(at + 81) !== 0,
    datacenter: batch.u8(at + 80),
    generation: batch.u64(at),
    incarnation: batch.u32(at + 64),
    pingMillis: batch.f64(at + 24),
    ageMillis: batch.u64(at + 8),
    timestampMillis: batch.u64(at + 16),
    emitCounter: batch.u16(at + 78),
    statusSource: batch.text(at + 48),
    tags: readTags(batch, at + 56),
    meta: readMeta(batch, at),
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
  let next = batch.u32(at)
  const end = next + batch.u32(at + 4)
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

/** Returns a copy of the metadata, which follows the tags. */
function readMeta(batch, at) {
  const length = batch.u32(at + 100)
  if (length === 0) return NO_META
  const start = batch.u32(at + 56) + batch.u32(at + 60)
  return Buffer.from(batch.slice(start, length))
}

/** Returns all nodes of a batch without events. */
const decodeNodes = (buffer) => new Batch(new Block(buffer)).allNodes()

/** Returns the only node of a batch, or null if there is no batch. */
const decodeNode = (buffer) => (buffer === null ? null : new Batch(new Block(buffer)).nodeAt(0))

module.exports = { Batch, Block, decodeNodes, decodeNode }
