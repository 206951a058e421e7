'use strict'

// One membership in a group for all objects of an integration in this process, because a node joins a group only once.

const { log } = require('./log.js')
const { Rooms } = require('./rooms.js')

/** By cluster and name of the group. */
const memberships = new WeakMap()

class Membership {
  group
  cluster
  rooms
  /**
   * The handlers of each user, as for `serve`. `request` returns a list of results, and `respond` encodes those of all
   * users. `allRooms` is true for a user that needs the events of every room.
   */
  #users = new Set()
  /** Whether a former user can still send, so that the membership lasts as long as the cluster. */
  #isKept = false
  #served

  /** Adds a user to the membership in a group, and joins the group for the first one. */
  static join(cluster, name, handlers) {
    if (!memberships.has(cluster)) memberships.set(cluster, new Map())
    const byName = memberships.get(cluster)
    if (!byName.has(name) || cluster.isClosed()) byName.set(name, new Membership(cluster, name, handlers))
    byName.get(name).#users.add(handlers)
    return byName.get(name)
  }

  constructor(cluster, name, { allRooms }) {
    this.cluster = cluster
    this.group = allRooms ? cluster[Symbol.for('seafoam.groupWithAllSubjects')](name) : cluster.group(name)
    this.group[Symbol.for('seafoam.queueDuringNameWait')]()
    this.rooms = new Rooms(this.group)
    if (allRooms) this.rooms.addAll()
    const handlers = {
      message: (sender, bytes) => this.#tellAll((user) => user.message(sender, bytes)),
      subjectMessage: (sender, _, bytes) => handlers.message(sender, bytes),
      request: (sender, bytes) => this.#respond(sender, bytes),
      lagged: (missed) => this.#lagged(missed),
    }
    this.#served = this.group
      .serve(handlers, { ref: false })
      .catch((error) => log('error', `group ${name}: ${error.message}`))
  }

  /** Returns the handlers of all users except one. */
  others(handlers) {
    return [...this.#users].filter((each) => each !== handlers)
  }

  /** Removes a user that can still send. */
  retire(handlers) {
    this.#isKept = true
    this.#users.delete(handlers)
  }

  /** Removes a user. The last one leaves the group, and handles what arrives until then. */
  async leave(handlers) {
    const isLastUser = this.#users.has(handlers) && this.#users.size === 1
    if (isLastUser && !this.#isKept) {
      const byName = memberships.get(this.cluster)
      // A later `join` can have replaced this membership.
      if (byName.get(this.group.name) === this) byName.delete(this.group.name)
      await this.group[Symbol.asyncDispose]()
      await this.#served
    } else this.#users.delete(handlers)
  }

  /** Calls each user, even if another one fails. */
  #tellAll(call) {
    if (this.#users.size === 1) return call(this.#users.values().next().value)
    return Promise.all([...this.#users].map(async (user) => call(user)))
  }

  async #respond(sender, bytes) {
    const users = [...this.#users]
    const results = await Promise.all(users.map(async (user) => user.request(sender, bytes)))
    return users[0]?.respond(bytes, results.flat()) ?? ''
  }

  #lagged(missed) {
    const text = `group ${this.group.name}: this program missed ${missed || 'an unknown number of'} messages`
    log('warn', text)
  }
}

module.exports = { Membership }
