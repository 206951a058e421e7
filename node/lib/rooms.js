'use strict'

// The subscriptions by which a process receives the events of its own Socket.IO rooms, or of all.

const { log } = require('./log.js')

/** Maximum time that a join waits until all processes have its subscription. */
const JOIN_MILLIS = 500
/** Replaces `JOIN_MILLIS` while an earlier subscription is overdue, because a process may be stopped. */
const SHORT_JOIN_MILLIS = 20
/** Time that another process has to subscribe after it was told to add clients to a room. */
const REMOTE_JOIN_MILLIS = 10_000
/** Bounds the table of expected joins. Rooms that share a slot only cause extra traffic. */
const SLOTS = 4096

/** Each socket has a room with its id. Subscribing to these would make every connection cost all processes. */
const SOCKET_ID = /^[\w-]{20}$/

/**
 * Returns the FNV-1a hash of a room, or undefined if its events go to all servers. Rooms can share a hash, because
 * each message names its room.
 */
function hashOf(namespace, room) {
  const isRouted = typeof room === 'string' ? !SOCKET_ID.test(room) : Number.isFinite(room)
  if (!isRouted) return undefined
  const name = `${namespace} ${room}`
  let hash = 0x811c9dc5
  for (let at = 0; at < name.length; at += 1) hash = Math.imul(hash ^ name.charCodeAt(at), 0x01000193)
  return hash >>> 0
}

const subjectOf = (hash) => hash.toString(16)

class Rooms {
  #group
  /** By hash: the number of rooms, and the promise of the subscription while joins wait for it. */
  #subscriptions = new Map()
  /** The subscription to all rooms, which replaces the others. */
  #all = null
  #overdueCount = 0
  #unroutedUntil = new Map()

  constructor(group) {
    this.#group = group
  }

  /** Subscribes to all rooms until the group ends. Returns a promise as `pending` does. */
  addAll() {
    this.#all ??= this.#subscribe('>')
    for (const hash of this.#subscriptions.keys()) this.#unsubscribe(hash)
    return this.#all.pending
  }

  add(hash) {
    if (this.#all !== null) return
    if (!this.#subscriptions.has(hash)) this.#subscriptions.set(hash, this.#subscribe(subjectOf(hash)))
    this.#subscriptions.get(hash).count += 1
  }

  /** Undoes one call of `add`. */
  remove(hash) {
    if (this.#all === null && --this.#subscriptions.get(hash).count === 0) this.#unsubscribe(hash)
  }

  #unsubscribe(hash) {
    this.#subscriptions.delete(hash)
    try {
      this.#group.unsubscribe(subjectOf(hash))
    } catch (error) {
      this.#report(error)
    }
  }

  /** Returns a promise if other processes may not send the events of a room here yet. It never rejects. */
  pending(hash) {
    return (this.#all ?? this.#subscriptions.get(hash))?.pending
  }

  /** Sends the events of a room to all processes while one of them may be subscribing. */
  expectJoin(hash) {
    this.#unroutedUntil.set(hash % SLOTS, performance.now() + REMOTE_JOIN_MILLIS)
  }

  /** Returns the subject for an event, or undefined if all processes must get it. */
  route(hash) {
    const until = this.#unroutedUntil.get(hash % SLOTS)
    return until !== undefined && until > performance.now() ? undefined : subjectOf(hash)
  }

  /**
   * Starts a subscription. Its `pending` resolves when all processes have it or the wait has timed out, and
   * is undefined afterwards.
   */
  #subscribe(subject) {
    const subscription = { count: 0 }
    subscription.pending = new Promise((resolve) => {
      const millis = this.#overdueCount > 0 ? SHORT_JOIN_MILLIS : JOIN_MILLIS
      let isOverdue = false
      const timer = setTimeout(() => {
        isOverdue = millis === JOIN_MILLIS
        if (isOverdue) this.#overdueCount += 1
        resolve()
      }, millis)
      const subscribed = this.#group.subscribe(subject).catch((error) => this.#report(error))
      subscribed.then(() => {
        clearTimeout(timer)
        if (isOverdue) this.#overdueCount -= 1
        resolve()
      })
    }).then(() => {
      subscription.pending = undefined
    })
    return subscription
  }

  #report({ code, message }) {
    if (code !== 'closed') log('error', `group ${this.#group.name}: a room misses events: ${message}`)
  }
}

module.exports = { Rooms, hashOf }
