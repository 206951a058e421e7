// The request handler of the stories. testing/scenarios/README.md describes what it does for each payload.

import { once } from 'node:events'

import { SeafoamError } from '../index.mjs'

export class StoryHandler {
  #states = new Map()
  #released = new Promise((resolve) => {
    this.release = resolve
  })

  constructor(group) {
    this.serving = group.serve({
      request: (_sender, bytes, context) => this.#handle(bytes, context),
      subjectRequest: (_sender, _subject, bytes, context) => this.#handle(bytes, context),
    })
  }

  stateOf(payload) {
    return this.#states.get(payload) ?? 'none'
  }

  async #handle(bytes, context) {
    const { signal, remainingMillis } = context
    context.setResponseHeaders(context.headers)
    const payload = bytes.toString()
    const end = () => this.#states.set(payload, signal.aborted ? 'stopped' : 'ended')
    this.#states.set(payload, 'begun')
    if (['drip', 'break', 'flood'].includes(payload)) return this.#parts(payload, end)
    if (payload === 'wait') await once(signal, 'abort')
    if (payload === 'hold') await this.#released
    end()
    signal.throwIfAborted()
    if (payload === 'reject') throw SeafoamError.application(-404, 'no such order')
    if (payload === 'time') return remainingMillis > 3e6 && remainingMillis <= 3.6e6 ? 'hour' : 'other'
    return payload === 'hold' ? 'held' : bytes
  }

  async *#parts(payload, end) {
    try {
      if (payload === 'flood') return yield* Array(4096).fill(Buffer.alloc(16384))
      yield '1'
      if (payload === 'break') throw new Error('broken')
      await this.#released
      yield ''
      return '3'
    } finally {
      end()
    }
  }
}
