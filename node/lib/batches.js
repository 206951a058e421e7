'use strict'

// Takes batches of events from the addon.

const { Batch, Block } = require('./decode.js')

/**
 * Size of the memory that batches share, one after another. A buffer that the addon allocates costs more than some
 * events, so only larger batches get one.
 */
const SHARED_BYTES = 1 << 16
/** Without this much left, new memory is allocated. */
const LEAST_BYTES = 1 << 12

let block
/** The unused end of the block. */
let room = Buffer.alloc(0)

/** Takes up to `most` waiting events of a subscription. Returns null if there are none. */
function takeBatch(events, most) {
  if (room.length < LEAST_BYTES) {
    room = Buffer.allocUnsafeSlow(SHARED_BYTES)
    block = new Block(room)
  }
  const packed = events.drain(most, room)
  if (typeof packed !== 'number') return packed && new Batch(new Block(packed))
  const start = SHARED_BYTES - room.length
  room = Buffer.from(block.memory, block.offset + start + packed, room.length - packed)
  return new Batch(block, start)
}

module.exports = { takeBatch }
