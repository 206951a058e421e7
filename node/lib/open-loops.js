'use strict'

// Recognizes a leadership loop whose body awaits `leave` or `resign`, which would wait for that body.
//
// V8's async stack traces list the functions that await a call. AsyncLocalStorage cannot replace
// them: an iterator that sets the context of its loop also sets that of the loop's callers.

const MAX_FRAMES = 64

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
  return sites.filter((site) => site.getEnclosingLineNumber !== undefined)
}

/** Identifies the function that contains a call site. */
const functionOf = (site) =>
  `${site.getFileName()}:${site.getEnclosingLineNumber()}:${site.getEnclosingColumnNumber()}`

/** The `for await` loops over the tenures of one cluster. */
class OpenLoops {
  #loops = new Set()

  /** Returns the generator that `generate` makes for a loop. It sets `loop.tenure` during the body. */
  follow(role, generate) {
    const loop = { role, tenure: null, owner: null, line: 0, isAmbiguous: false }
    const generator = this.#whileOpen(loop, generate(loop))
    generator[Symbol.asyncIterator] = function iterate() {
      const [site] = callSites(iterate)
      if (site !== undefined) Object.assign(loop, { owner: functionOf(site), line: site.getLineNumber() })
      return generator
    }
    return generator
  }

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

  /** Returns `result`. The ended tenures of the loops that await it count as stopped. */
  async skipCallers(result) {
    await null // until the callers await this function
    const working = [...this.#loops].filter((loop) => loop.tenure !== null)
    const sites = working.length > 0 ? callSites(callSites) : []
    const isCaller = (loop) =>
      !loop.isAmbiguous &&
      sites.some((site) => functionOf(site) === loop.owner && site.getLineNumber() >= loop.line)
    for (const { role, tenure } of working) {
      const sharers = working.filter((other) => other.tenure.job === tenure.job)
      if (sharers.every(isCaller) && !tenure.isHeld()) role.workReturned(tenure.term)
    }
    return result
  }
}

module.exports = { OpenLoops }
