'use strict'

// The subscriptions by which a process receives the events of its own Socket.IO rooms, or of all.

const native = require('../native.js')
const { log } = require('./log.js')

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

/** Makes the subscriptions that the core chooses, and waits for them. */
class Rooms {
  #group
  #rules = new native.Rooms()
  /** By hash: the result of `#subscribe`. */
  #subscriptions = new Map()
  /** The subscription to all rooms, which replaces the others. */
  #all = null

  constructor(group) {
    this.#group = group
  }

  /** Subscribes to all rooms until the group ends. Returns a promise as `pending` does. */
  addAll() {
    this.#all ??= this.#subscribe('>')
    for (const subject of this.#rules.addAll()) this.#unsubscribe(subject)
    this.#subscriptions.clear()
    return this.#all.pending
  }

  add(hash) {
    const subject = this.#rules.add(hash)
    if (subject !== null) this.#subscriptions.set(hash, this.#subscribe(subject))
  }

  /** Undoes one call of `add`. */
  remove(hash) {
    const subject = this.#rules.remove(hash)
    if (subject === null) return
    this.#subscriptions.delete(hash)
    this.#unsubscribe(subject)
  }

  #unsubscribe(subject) {
    try {
      this.#group.unsubscribe(subject)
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
    this.#rules.expectJoin(hash)
  }

  /** Returns the subject for an event, or undefined if all processes must get it. */
  route(hash) {
    return this.#rules.route(hash) ?? undefined
  }

  /**
   * Starts a subscription. Its `pending` resolves when all processes have it or the wait has timed out, and
   * is undefined afterwards.
   */
  #subscribe(subject) {
    const subscription = {}
    subscription.pending = new Promise((resolve) => {
      const millis = this.#rules.joinTimeoutMillis()
      let isOverdue = false
      const timer = setTimeout(() => {
        isOverdue = this.#rules.noteTimeout(millis)
        resolve()
      }, millis)
      const subscribed = this.#group.subscribe(subject).catch((error) => this.#report(error))
      subscribed.then(() => {
        clearTimeout(timer)
        if (isOverdue) this.#rules.noteConfirmed()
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
