'use strict'

// Reuses decoded nodes. src/known_nodes.rs defines the references that the addon returns for them.

const { performance } = require('node:perf_hooks')

const { decodeNode } = require('./decode.js')

const SLOTS = 2 ** 20
/** Time for which a list is reused. It is the resolution of `ageMillis`. */
const LIST_MILLIS = 1

/** The nodes that the reads of one cluster or group have returned. */
class KnownNodes {
  #native
  /** The last node of each slot. */
  #nodes = []
  /** The last result of each call that lists the member table. */
  #lists = new Map()

  constructor(native) {
    this.#native = native
  }

  /** Returns the node of a reference, or null for null. */
  one(reference) {
    return reference === null ? null : unshared(this.#resolve(reference))
  }

  /** Returns the nodes of an array of references. */
  list(references) {
    return this.#resolveAll(references).map(unshared)
  }

  /**
   * Returns the nodes whose references `read` returns, which must depend only on the member table. `revision` must
   * be read first, so that a change in between makes the next call read again.
   */
  ofTable(call, revision, read) {
    const now = performance.now()
    let last = this.#lists.get(call)
    if (last?.revision !== revision || now - last.readAt >= LIST_MILLIS) {
      const nodes = this.#resolveAll(read())
      last = { revision, readAt: now, nodes, hasMeta: nodes.some((node) => node.meta.length > 0) }
      this.#lists.set(call, last)
    }
    return last.hasMeta ? last.nodes.map(unshared) : last.nodes.slice()
  }

  #resolveAll(references) {
    const nodes = []
    for (const reference of references) nodes.push(this.#resolve(reference))
    return nodes
  }

  #resolve(reference) {
    if (reference < 0) {
      const slot = -1 - reference
      this.#nodes[slot] = decodeNode(this.#native.packedNode(slot))
      return this.#nodes[slot]
    }
    const ageMillis = Math.floor(reference / SLOTS)
    const slot = reference - ageMillis * SLOTS
    const known = this.#nodes[slot]
    if (known.ageMillis !== ageMillis) this.#nodes[slot] = copy(known, ageMillis, known.meta)
    return this.#nodes[slot]
  }
}

/** Returns a node that a caller can have. Callers must not share metadata, because a buffer cannot be frozen. */
const unshared = (node) =>
  node.meta.length === 0 ? node : copy(node, node.ageMillis, Buffer.from(node.meta))

/** Copies a node. The spread syntax takes many times as long for a frozen object. */
function copy(node, ageMillis, meta) {
  return Object.freeze({
    name: node.name,
    address: node.address,
    ip: node.ip,
    port: node.port,
    status: node.status,
    rank: node.rank,
    isLighthouse: node.isLighthouse,
    datacenter: node.datacenter,
    generation: node.generation,
    incarnation: node.incarnation,
    pingMillis: node.pingMillis,
    ageMillis,
    timestampMillis: node.timestampMillis,
    emitCounter: node.emitCounter,
    statusSource: node.statusSource,
    tags: node.tags,
    meta,
    tlsIdentity: node.tlsIdentity,
    isHealthy: node.isHealthy,
  })
}

module.exports = { KnownNodes }
