'use strict'

// Recognizes a leadership loop whose body awaits `leave` or `resign`, which would wait for that body.
//
// Async stack traces list the functions that await a call. AsyncLocalStorage cannot replace them: its context
// also reaches what the body has started and does not await.

const { AsyncLocalStorage } = require('node:async_hooks')

const { log } = require('./log.js')

const MAX_FRAMES = 64

const UNNAMED =
  'leave or resign was called in a leadership loop that is not in a named function. If the body awaits that call, ' +
  'both wait until work_timeout_millis has passed: in this runtime, move the loop into a named function'

/** The loops whose bodies have started the present code. Only loops with `isByName` are listed. */
const bodies = new AsyncLocalStorage()

/** Returns the call sites outside of `from`, or none if the runtime does not provide them. */
function callSites(from) {
  const { prepareStackTrace, stackTraceLimit } = Error
  const trace = {}
  // Unlike an assignment, `Reflect.set` does not throw if the intrinsics are frozen.
  Reflect.set(Error, 'prepareStackTrace', (_error, sites) => sites)
  Reflect.set(Error, 'stackTraceLimit', MAX_FRAMES)
  Error.captureStackTrace(trace, from)
  const sites = Array.isArray(trace.stack) ? trace.stack : []
  Reflect.set(Error, 'prepareStackTrace', prepareStackTrace)
  Reflect.set(Error, 'stackTraceLimit', stackTraceLimit)
  return sites
}

/** Returns whether a call site has the position of its function. In Bun and Deno, it has only the name. */
const hasPosition = (site) => site.getEnclosingLineNumber !== undefined

/** Identifies the function that contains a call site, or returns null if that is not possible. */
function functionOf(site) {
  const file = site.getFileName()
  if (hasPosition(site)) return `${file}:${site.getEnclosingLineNumber()}:${site.getEnclosingColumnNumber()}`
  const name = site.getFunctionName()
  return name ? `${file}:${name}` : null
}

/** Adds a loop to `bodies` when its body begins. That separates it from other functions of the same name. */
function markBody(loop, generator) {
  const next = generator.next.bind(generator)
  generator.next = async () => {
    const { done, value } = await next()
    return {
      done,
      // The loop reads this just before its body. A context that `next` set would also reach the loop's callers.
      get value() {
        bodies.enterWith(new Set(bodies.getStore()).add(loop))
        return value
      },
    }
  }
}

/** The `for await` loops over the tenures of one cluster. */
class OpenLoops {
  #loops = new Set()

  /** Returns the generator that `generate` makes for a loop. It sets `loop.tenure` during the body. */
  follow(role, generate) {
    // `owner` identifies the function that contains the loop, and `line` its position there.
    const loop = { role, tenure: null, owner: null, line: 0, isByName: false, isAmbiguous: false }
    const generator = this.#whileOpen(loop, generate(loop))
    // `for await` calls this method, so its caller is the function with the loop.
    generator[Symbol.asyncIterator] = function iterate() {
      const [site] = callSites(iterate)
      if (site === undefined) return generator
      const isByName = !hasPosition(site)
      if (isByName && !loop.isByName) markBody(loop, generator)
      Object.assign(loop, { owner: functionOf(site), line: site.getLineNumber(), isByName })
      return generator
    }
    return generator
  }

  /** Yields the tenures, and lists the loop as open meanwhile. */
  async *#whileOpen(loop, tenures) {
    // A stack trace does not distinguish two calls of one function.
    for (const other of this.#loops) {
      if (other.owner === loop.owner) other.isAmbiguous = loop.isAmbiguous = true
    }
    this.#loops.add(loop)
    try {
      yield* tenures
    } finally {
      this.#loops.delete(loop)
    }
  }

  /**
   * Returns `result`, the promise of a call that waits for the work of tenures. If loops await that call and
   * their tenure has ended, reports their work as stopped.
   */
  async skipCallers(result) {
    const startedBy = bodies.getStore() ?? new Set()
    await null // until the callers await this function
    const working = [...this.#loops].filter((loop) => loop.tenure !== null)
    const sites = working.length > 0 ? callSites(callSites) : []
    if (working.some((loop) => loop.owner === null && startedBy.has(loop))) log('warn', UNNAMED)
    // When in doubt, a loop is no caller. A mistake would let a successor start while the loop still works.
    const isCaller = (loop) =>
      loop.owner !== null &&
      !loop.isAmbiguous &&
      (!loop.isByName || startedBy.has(loop)) &&
      sites.some((site) => functionOf(site) === loop.owner && site.getLineNumber() >= loop.line)
    for (const { role, tenure } of working) {
      const loopsOfJob = working.filter((other) => other.tenure.job === tenure.job)
      if (loopsOfJob.every(isCaller) && !tenure.isHeld()) role.workReturned(tenure.term)
    }
    return result
  }
}

module.exports = { OpenLoops }
