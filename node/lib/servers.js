'use strict'

// The connection of one Socket.IO server with the others, for all of its namespaces.

const { decode, encode } = require('./envelope.js')
const { Link } = require('./link.js')

/** A server that lacks the namespace of a request answers without bytes. */
const NO_NAMESPACE = ''

/** Sends messages of the form `[namespace, type, ...arguments]`, and passes those of others to the adapters. */
class Servers {
  #link
  /** By namespace: the functions for what arrives, by type. */
  #namespaces = new Map()

  constructor(cluster, group) {
    this.#link = new Link(cluster, group, {
      message: (sender, bytes) => this.#receive(sender, bytes)?.[0],
      request: async (sender, bytes) => {
        const results = this.#receive(sender, bytes)
        return results === null ? NO_NAMESPACE : encode([await results[0]])
      },
    })
  }

  get isEmpty() {
    return this.#namespaces.size === 0
  }

  add(namespace, functions) {
    this.#namespaces.set(namespace, functions)
  }

  /** Removes a namespace, and leaves the group after the last one. */
  async remove(namespace) {
    this.#namespaces.delete(namespace)
    if (this.isEmpty) await this.#link.close()
  }

  /** Sends a message to all other servers, or to one. Does not wait for them. */
  tell(message, server) {
    this.#link.publish(encode(message), server && { to: [server] })
  }

  async count() {
    return this.#link.call((group) => group.members().length)
  }

  /**
   * Asks all other servers. Resolves to a promise for each: of `[answer]`, or of `[]` if the server is gone or
   * lacks the namespace.
   */
  ask(message, timeoutMillis) {
    const bytes = encode(message)
    const askOne = async (group, { name }) => {
      try {
        const answer = await group.request(name, bytes, { timeoutMillis })
        return answer.length === 0 ? [] : decode(answer)
      } catch (error) {
        if (group.members().some((member) => member.name === name)) throw error
        return []
      }
    }
    const askAll = (group, own) =>
      group
        .members()
        .filter(({ name }) => name !== own)
        .map((node) => askOne(group, node))
    return this.#link.call((group, cluster) => askAll(group, cluster.localNode().name), bytes.length)
  }

  /** Returns `[result]` of the function for a message, or null if this server lacks its namespace. */
  #receive(sender, bytes) {
    const [namespace, type, ...rest] = decode(bytes)
    const functions = this.#namespaces.get(namespace)
    if (functions === undefined) return null
    if (!Object.hasOwn(functions, type)) throw new Error(`${JSON.stringify(type)} is not a type of message`)
    return [functions[type](sender, ...rest)]
  }
}

module.exports = { Servers }
