'use strict'

// Takes batches of events from the addon.

const { Batch, Block } = require('./decode.js')

/**
 * Size of the memory that batches share, one after another. A buffer that the addon allocates costs more than some
 * events, so only larger batches get one.
 */
const SHARED_BYTES = 1 << 16
/** A new block is allocated when fewer bytes than this are free. */
const MIN_FREE_BYTES = 1 << 12

let block
/** The unused end of the block. */
let free = Buffer.alloc(0)

/** Takes up to `most` waiting events of a subscription. Returns null if there are none. */
function takeBatch(events, most) {
  if (free.length < MIN_FREE_BYTES) {
    free = Buffer.allocUnsafeSlow(SHARED_BYTES)
    block = new Block(free)
  }
  const packed = events.drain(most, free)
  // The addon returns null, a buffer of its own, or the number of bytes that it has written to `free`.
  if (typeof packed !== 'number') return packed && new Batch(new Block(packed))
  const start = SHARED_BYTES - free.length
  free = Buffer.from(block.memory, block.offset + start + packed, free.length - packed)
  return new Batch(block, start)
}

module.exports = { takeBatch }
