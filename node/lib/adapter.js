'use strict'

// The adapter of one Socket.IO namespace. It extends the adapter for one process, and not the framework's
// `ClusterAdapter`, because the group already knows the other servers and matches answers to requests.

const { randomUUID } = require('node:crypto')

const { Adapter } = require('socket.io-adapter')

/** Time for the answers of other servers if the call has no timeout, as in the adapters of Socket.IO. */
const ANSWER_MILLIS = 5000
/** Time after which a client gets its packets even though it keeps joining rooms. */
const HOLD_MILLIS = 500

const packed = ({ rooms, except = [], flags }) => [[...rooms], [...except], flags ?? {}]
const unpacked = ([rooms, except, flags]) => ({ rooms: new Set(rooms), except: new Set(except), flags })
const timeoutOf = ({ flags }) => flags?.timeout ?? ANSWER_MILLIS

class GroupAdapter extends Adapter {
  #servers
  /** The functions that receive acknowledgements from the clients of other servers, by broadcast. */
  #acks = new Map()
  /** The number of servers that the present call of `broadcastWithAck` has asked. */
  #asked = null

  constructor(nsp, servers) {
    super(nsp)
    this.#servers = servers
    this.on('delete-room', (room) => servers.unsubscribe(nsp.name, room))
    servers.add(nsp.name, {
      broadcast: (_, packet, to) => {
        const [rooms] = to
        // Encoding the packet would be wasted if no client of this server is in the rooms.
        if (rooms.length === 0 || rooms.some((room) => this.rooms.has(room)))
          super.broadcast(packet, unpacked(to))
      },
      broadcastWithAck: (sender, packet, to, id) => {
        const ack = (value) => servers.tell([nsp.name, 'ack', id, value], sender)
        return new Promise((resolve) => super.broadcastWithAck(packet, unpacked(to), resolve, ack))
      },
      ack: (_, id, value) => this.#acks.get(id)?.(value),
      join: (_, to, rooms) => super.addSockets(unpacked(to), rooms),
      leave: (_, to, rooms) => super.delSockets(unpacked(to), rooms),
      disconnect: (_, to, close) => super.disconnectSockets(unpacked(to), close),
      fetch: async (_, to) => (await super.fetchSockets(unpacked(to))).map(describe),
      emit: (_, packet) => nsp._onServerSideEmit(packet),
      emitWithAck: (_, packet) => acknowledged(nsp, packet),
    })
  }

  close() {
    return this.#servers.remove(this.nsp.name)
  }

  /** Returns a promise, which `socket.join` passes on, if other servers may not send the events of a room yet. */
  addAll(id, rooms) {
    const pending = Array.from(rooms, (room) => this.#servers.subscribe(this.nsp.name, room)).filter(Boolean)
    const joined = pending.length === 0 ? undefined : Promise.all(pending).then(() => {})
    if (joined !== undefined) {
      const socket = this.nsp.sockets.get(id) ?? this.nsp._preConnectSockets?.get(id)
      holdPackets(socket?.conn, joined)
    }
    super.addAll(id, rooms)
    return joined
  }

  async allRooms() {
    const sockets = await this.fetchSockets({ rooms: new Set(), except: new Set() })
    return new Set(sockets.flatMap(({ rooms }) => [...rooms]))
  }

  serverCount() {
    return this.#asked ?? this.#servers.count()
  }

  broadcast(packet, opts) {
    this.#tell(opts, 'broadcast', packet, packed(opts))
    super.broadcast(packet, opts)
  }

  broadcastWithAck(packet, opts, clientCountCallback, ack) {
    const id = randomUUID()
    this.#acks.set(id, ack)
    setTimeout(() => this.#acks.delete(id), timeoutOf(opts)).unref()
    const asked = this.#ask(opts, 'broadcastWithAck', packet, packed(opts), id).catch((error) => [
      Promise.reject(error),
    ])
    super.broadcastWithAck(packet, opts, clientCountCallback, ack)
    // Socket.IO calls `serverCount` next, and expects that many counts of clients. If one is missing, its own
    // timer reports the timeout.
    this.#asked = asked.then((answers) => {
      for (const answer of answers) answer.then(([count = 0]) => clientCountCallback(count)).catch(() => {})
      return answers.length + 1 // including this server
    })
    queueMicrotask(() => {
      this.#asked = null
    })
  }

  addSockets(opts, rooms) {
    this.#tell(opts, 'join', packed(opts), rooms)
    super.addSockets(opts, rooms)
  }

  delSockets(opts, rooms) {
    this.#tell(opts, 'leave', packed(opts), rooms)
    super.delSockets(opts, rooms)
  }

  disconnectSockets(opts, close) {
    this.#tell(opts, 'disconnect', packed(opts), close)
    super.disconnectSockets(opts, close)
  }

  async fetchSockets(opts) {
    const [own, answers] = await Promise.all([
      super.fetchSockets(opts),
      this.#ask(opts, 'fetch', packed(opts)),
    ])
    return [...own, ...(await Promise.all(answers)).flat(2)]
  }

  serverSideEmit(packet) {
    const ack = packet.at(-1)
    if (typeof ack !== 'function') return this.#tell({}, 'emit', packet)
    const report = (results) => {
      const failure = results.find(({ status }) => status === 'rejected')
      const responses = results.flatMap(({ value = [] }) => value)
      ack(failure?.reason ?? null, responses)
    }
    this.#ask({}, 'emitWithAck', packet.slice(0, -1))
      .then((answers) => Promise.allSettled(answers))
      .then(report, (error) => ack(error, []))
  }

  /** Sends a message to the other servers, unless the operation is local. */
  #tell({ flags }, ...message) {
    if (!flags?.local) this.#servers.tell([this.nsp.name, ...message])
  }

  /** Resolves to a promise for the response of each other server, or to none if the operation is local. */
  #ask(opts, ...message) {
    if (opts.flags?.local) return Promise.resolve([])
    return this.#servers.ask([this.nsp.name, ...message], timeoutOf(opts))
  }
}

/** By connection: the joins for which its packets wait, and since when. */
const packetHolds = new WeakMap()

/**
 * Leaves the packets for a client in the write buffer of Engine.IO until a join is complete. Few applications await
 * `socket.join`, and a client that learns of its join can cause an event on another server.
 */
function holdPackets(connection, joined) {
  if (typeof connection?.flush !== 'function') return
  if (!packetHolds.has(connection)) {
    packetHolds.set(connection, { joins: 0, since: performance.now(), flush: connection.flush })
    connection.flush = () => {}
  }
  const hold = packetHolds.get(connection)
  hold.joins += 1
  joined.then(() => {
    hold.joins -= 1
    if (hold.joins === 0) {
      packetHolds.delete(connection)
      connection.flush = hold.flush
    } else if (performance.now() - hold.since < HOLD_MILLIS) {
      return // the packets wait for the other joins too
    }
    hold.since = performance.now()
    hold.flush.call(connection)
  })
}

/** Returns what a `RemoteSocket` needs. express-session adds a store to the handshake, which has cycles. */
function describe({ id, handshake, rooms, data }) {
  return { id, handshake: { ...handshake, sessionStore: undefined }, rooms: [...rooms], data }
}

/** Emits an event of another server, and resolves to the acknowledgement of its listener. */
function acknowledged(nsp, packet) {
  let timer
  return new Promise((resolve, reject) => {
    const late = () => reject(new Error(`no listener acknowledged the event ${JSON.stringify(packet[0])}`))
    timer = setTimeout(late, ANSWER_MILLIS).unref()
    nsp._onServerSideEmit([...packet, resolve])
  }).finally(() => clearTimeout(timer))
}

module.exports = { GroupAdapter }
