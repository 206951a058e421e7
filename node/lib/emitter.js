'use strict'

// Sends to the clients of Socket.IO servers from a process that has no server.

const args = require('./args.js')
const { refused } = require('./errors.js')

/** The type of an event's packet in the Socket.IO protocol. */
const EVENT = 2
const RESERVED = ['connect', 'connect_error', 'disconnect', 'disconnecting', 'newListener', 'removeListener']

/** A selection of clients. The methods that narrow it return a new one. */
class Emitter {
  #servers
  #selection

  constructor(servers, selection) {
    this.#servers = servers
    this.#selection = { namespace: '/', rooms: [], except: [], flags: {}, ...selection }
  }

  of(name) {
    const namespace = args.text('namespace', name).startsWith('/') ? name : `/${name}`
    return this.#with({ namespace })
  }

  to(rooms) {
    return this.#with({ rooms: this.#selection.rooms.concat(rooms) })
  }

  in(rooms) {
    return this.to(rooms)
  }

  except(rooms) {
    return this.#with({ except: this.#selection.except.concat(rooms) })
  }

  get volatile() {
    return this.#with({ flags: { ...this.#selection.flags, volatile: true } })
  }

  compress(compress) {
    return this.#with({ flags: { ...this.#selection.flags, compress } })
  }

  emit(...event) {
    this.#tell('broadcast', { type: EVENT, data: checked(event) }, this.#clients())
    return true
  }

  serverSideEmit(...event) {
    this.#tell('emit', checked(event))
  }

  socketsJoin(rooms) {
    this.#tell('join', this.#clients(), [rooms].flat())
  }

  socketsLeave(rooms) {
    this.#tell('leave', this.#clients(), [rooms].flat())
  }

  disconnectSockets(close = false) {
    this.#tell('disconnect', this.#clients(), close)
  }

  close() {
    return this.#servers.close()
  }

  [Symbol.asyncDispose]() {
    return this.close()
  }

  #with(change) {
    return new Emitter(this.#servers, { ...this.#selection, ...change })
  }

  #clients() {
    const { rooms, except, flags } = this.#selection
    return [rooms, except, flags]
  }

  #tell(...message) {
    this.#servers.tell([this.#selection.namespace, ...message])
  }
}

/** Returns the name and arguments of an event. Rejects a reserved name, and an acknowledgement. */
function checked(event) {
  const [name, last] = [event[0], event.at(-1)]
  if (!['string', 'number'].includes(typeof name) || RESERVED.includes(name))
    throw refused('event', name, 'a name that Socket.IO has not reserved')
  if (typeof last === 'function') throw refused('argument', last, 'data; only a server gets acknowledgements')
  return event
}

module.exports = { Emitter }
