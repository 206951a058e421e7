'use strict'

// Runs the request handlers of `Group.serve`: sends their responses, and stops them if their request is cancelled.

const { performance } = require('node:perf_hooks')
const { isUint8Array } = require('node:util').types

const args = require('./args.js')
const { SeafoamError, run, translate } = require('./errors.js')
const { SLICE_MILLIS, complete, setImmediate } = require('./loop.js')

/** The last argument of a handler. */
class RequestContext {
  /** Created on demand, because a signal costs more than a short request. */
  #controller
  #reason
  #onStop
  #native
  #id

  constructor(native, { id, headers }) {
    this.#native = native
    this.#id = id
    this.headers = headers
  }

  setResponseHeaders(headers) {
    const texts = args.headers(headers)
    run(this.setResponseHeaders, () => this.#native.setResponseHeaders(this.#id, texts))
  }

  get remainingMillis() {
    return this.#native.remainingMillis(this.#id)
  }

  get signal() {
    this.#controller ??= new AbortController()
    if (this.#reason !== undefined) this.#controller.abort(this.#reason)
    return this.#controller.signal
  }

  static stop(context) {
    context.#reason ??= new SeafoamError('closed', 'the request was cancelled, or its time has passed')
    context.#controller?.abort(context.#reason)
    for (const listener of context.#onStop ?? []) listener(context.#reason)
  }

  /** Adds a function that gets the reason of a stop, at once if that has happened. */
  static onStop(context, listener) {
    context.#onStop = [...(context.#onStop ?? []), listener]
    if (context.#reason !== undefined) listener(context.#reason)
  }

  /** Throws if the handler has a signal that is aborted. What it returns then must not look complete. */
  static throwIfAborted(context) {
    context.#controller?.signal.throwIfAborted()
  }

  static throwIfStopped(context) {
    if (context.#reason !== undefined) throw context.#reason
  }

  /** Returns whether a handler has thrown this error because it was stopped. */
  static isStop(context, error) {
    return context.#reason !== undefined && (error === context.#reason || error?.name === 'AbortError')
  }
}

/** Returns whether a handler has returned the parts of a response, such as a generator or a `Readable`. */
const isStream = (response) =>
  !isUint8Array(response) &&
  (typeof response?.[Symbol.asyncIterator] === 'function' || typeof response?.next === 'function')

/** Returns the parts of a response, so that a stop ends a Node or web stream even while it has no data. */
function stoppable(parts, context) {
  if (typeof parts.getReader === 'function') return chunksOf(parts.getReader(), context)
  if (typeof parts.destroy === 'function') RequestContext.onStop(context, (reason) => parts.destroy(reason))
  return parts
}

/** Yields the chunks of a web stream. The stream's own iterator cannot be cancelled while it waits. */
async function* chunksOf(reader, context) {
  const cancel = (reason) => reader.cancel(reason).catch(() => {}) // `read` reports the error of a stream
  RequestContext.onStop(context, cancel)
  try {
    for (let next = await reader.read(); !next.done; next = await reader.read()) yield next.value
  } finally {
    await cancel()
  }
}

/** The open requests of one group. All calls of `serve` share it, because only the first one gets cancellations. */
class Responder {
  #native
  /** The contexts of the handlers that have not ended, by the id of their request. */
  #running = new Map()

  constructor(native) {
    this.#native = native
  }

  /** Calls the handler of a request. A response that is a payload is sent immediately. */
  start(event, handler) {
    const { id, sender, subject, bytes } = event
    if (handler === undefined) return this.#native.reject(id)
    // The request can have waited in a batch, behind a handler that blocked the event loop.
    if (this.#native.isCancelled(id)) return this.#native.decline(id)
    const context = new RequestContext(this.#native, event)
    try {
      const response =
        subject === undefined ? handler(sender, bytes, context) : handler(sender, subject, bytes, context)
      if (typeof response?.then === 'function' || isStream(response)) this.#finish(event, response, context)
      else this.respond(id, response)
    } catch (error) {
      this.report(event, error)
    }
  }

  cancel(id) {
    const context = this.#running.get(id)
    if (context !== undefined) RequestContext.stop(context)
  }

  /** Stops all handlers, because serving is over. */
  cancelAll() {
    for (const context of this.#running.values()) RequestContext.stop(context)
  }

  respond(id, payload) {
    run(undefined, () => this.#native.respond(id, args.bytes('payload', payload)))
  }

  /** Reports the failure of the handler of any event. */
  report({ type, sender, node, id }, error) {
    const code = (error instanceof SeafoamError && error.applicationCode) || 0
    const reason = code === 0 ? String(error) : error.message
    const line = this.#native.fail(type, (sender ?? node)?.name ?? '', id ?? 0, reason, code)
    if (line !== '') this.#native.logFailure(`${line}: ${error?.stack ?? error}`)
  }

  async #finish(event, returned, context) {
    const { id } = event
    this.#running.set(id, context)
    try {
      const response = typeof returned.then === 'function' ? await returned : returned
      const hasParts = isStream(response)
      const last = hasParts ? await this.#sendParts(id, stoppable(response, context), context) : response
      RequestContext.throwIfAborted(context)
      this.respond(id, last)
    } catch (error) {
      if (RequestContext.isStop(context, error)) this.#native.reject(id, 'the function was cancelled')
      else this.report(event, error)
    } finally {
      this.#running.delete(id)
    }
  }

  /**
   * Sends the parts of a response, and returns the last one, which a generator has returned. A failure or a stop
   * ends the iterator, so that `finally` blocks run and an idle source closes.
   */
  async #sendParts(id, parts, context) {
    const stream = { id, context, sliceEnd: performance.now() + SLICE_MILLIS }
    const isAsync = Symbol.asyncIterator in parts
    const source = isAsync ? parts[Symbol.asyncIterator]() : parts
    let closing
    const close = () => {
      closing ??= Promise.try(() => source.return?.()).catch(() => {}) // the first error is reported
      return closing
    }
    RequestContext.onStop(context, close)
    try {
      // Each `await` costs about as much as a small part, so the loop has no more than it needs.
      for (;;) {
        const { value, done } = isAsync ? await source.next() : source.next()
        RequestContext.throwIfStopped(context) // a source that was closed looks complete
        if (done) return value ?? ''
        const pause = this.#sendPart(stream, value)
        if (pause !== undefined) await pause
      }
    } catch (error) {
      await close()
      throw error
    }
  }

  /** Sends a part. Returns a promise if the next one must wait. */
  #sendPart(stream, part) {
    try {
      const hasRoom = this.#native.part(stream.id, args.bytes('part', part))
      // With a fast reader, a generator that never waits would block the event loop.
      return hasRoom && performance.now() < stream.sliceEnd ? undefined : this.#pause(stream, hasRoom)
    } catch (error) {
      throw stopping(stream.context, error)
    }
  }

  async #pause(stream, hasRoom) {
    try {
      if (hasRoom) await new Promise((resolve) => setImmediate(resolve))
      else await complete(this.#pause, () => this.#native.room(stream.id))
    } catch (error) {
      throw stopping(stream.context, error)
    }
    stream.sliceEnd = performance.now() + SLICE_MILLIS
  }
}

/** Stops a handler whose part has failed, which can precede the notice of a cancellation. Returns the error. */
function stopping(context, error) {
  RequestContext.stop(context)
  return translate(error)
}

module.exports = { Responder }
