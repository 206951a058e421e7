'use strict'

const native = require('../native.js')
const { callback, text, word } = require('./args.js')
const { refused, run } = require('./errors.js')
const { SLICE_MILLIS, loop, listen, forget, disconnectIfIdle, soon } = require('./loop.js')

/** Maximum number of lines that one call of the addon returns. No more lines can wait. */
const BATCH = 1024

/** Methods of an object that serves as a logger, by level. */
const METHODS = {
  all: 'debug',
  trace: 'debug',
  debug: 'debug',
  info: 'info',
  warn: 'warn',
  error: 'error',
  fatal: 'error',
}

/** Open readers. Their waiting lines are delivered at exit, when the event loop does not run again. */
const readers = new Set()

function deliverAll() {
  for (const reader of readers) reader.deliver()
}

/** Passes the lines of a log of the addon to a function, on this thread. */
class LogReader {
  #lines
  #take

  constructor(lines, take) {
    this.#lines = lines
    this.#take = take
    listen(lines.token, () => this.#deliverSlice())
    if (readers.size === 0) process.on('exit', deliverAll)
    readers.add(this)
  }

  /** Delivers the queued lines, and stops reading. Later lines go to the logger that is next in line. */
  close() {
    this.deliver()
    forget(this.#lines.token)
    this.#lines.close()
    readers.delete(this)
    if (readers.size === 0) process.off('exit', deliverAll)
    disconnectIfIdle()
  }

  /** Delivers lines for one time slice, and schedules another slice if lines may remain. */
  #deliverSlice() {
    const until = performance.now() + SLICE_MILLIS
    while (this.deliver()) {
      if (performance.now() < until) continue
      soon(() => this.#deliverSlice())
      return
    }
  }

  /**
   * Passes the waiting lines on, but not lines that the logger itself creates. Returns whether there
   * were any.
   */
  deliver() {
    const batch = this.#lines.drain(BATCH)
    for (const line of batch) this.#pass(line)
    return batch.length > 0
  }

  /** Passes a line on that follows the waiting ones. This also works after `close`. */
  write(line) {
    this.deliver()
    this.#pass(line)
  }

  #pass(line) {
    try {
      this.#take(line)
    } catch {
      // If the logger throws, the line is lost. There is no place to report that.
    }
  }
}

/** Returns a function that passes a line of a cluster to the logger of the program. */
function receiver(logger) {
  if (typeof logger === 'function') return logger
  if (!Object.values(METHODS).every((name) => typeof logger?.[name] === 'function')) {
    throw refused('logger', logger, 'a function, or an object with the methods debug, info, warn and error')
  }
  if (typeof logger.child !== 'function') {
    return ({ level, text, cluster, node }) => logger[METHODS[level]](text, { cluster, node })
  }
  // Loggers such as pino add the fields of a child to each of its lines.
  let child
  let childNode
  return ({ level, text, cluster, node }) => {
    if (node !== childNode) child = logger.child({ cluster, node })
    childNode = node
    child[METHODS[level]](text)
  }
}

let reader = null
let logger = null

/** Writes a line to the log of seafoam. */
function log(level, line) {
  run(log, () => native.log(word('level', level), text('text', line)))
}

function setLogLevel(level) {
  run(setLogLevel, () => native.setLogLevel(word('level', level)))
}

function logLevel() {
  return native.logLevel()
}

/**
 * Sets the function that receives the log lines of the process, on this thread. The logger that was
 * set last, on any thread, receives them. Null restores the default, standard error.
 */
function setLogger(next) {
  const chosen = next === null || next === undefined ? null : callback(next)
  reader?.close() // the old logger receives the earlier lines
  logger = chosen
  reader = logger && new LogReader(new native.LogLines(loop), ({ level, text }) => logger?.(level, text))
}

module.exports = { LogReader, log, logLevel, receiver, setLogLevel, setLogger }
