'use strict'

// The map of one object of an integration.

const { clusterOption, started } = require('./link.js')
const { log } = require('./log.js')
const { MAP_OPTIONS } = require('./map.js')
const { checkProject, markProject } = require('./project.js')

const LINK_OPTIONS = ['name', 'cluster', ...MAP_OPTIONS]
const CONCURRENT_CALLS = 64
const LIST_MILLIS = 10_000
const PROJECT_CHECK_MILLIS = 5000
const LONGEST_TTL_MILLIS = 3650 * 86_400_000

/** Opens a map in the background, so that the process has a copy before its first call. */
class MapLink {
  #name
  #given
  #options
  /** Resolves to the cluster and the map. After a failure it is null, and the next call tries again. */
  #opened = null
  #isFailing = false
  #checkAt = 0

  constructor(defaultName, { name = defaultName, cluster, ...options }) {
    this.#name = name
    this.#given = clusterOption(cluster)
    this.#options = options
    this.call(() => {}).catch(() => {}) // `call` has logged the error
  }

  /** Calls `action` with the map. Logs the first of consecutive failures, because frameworks can hide them. */
  async call(action) {
    try {
      this.#opened ??= this.#open()
      const { cluster, map } = await this.#opened
      const result = await action(map)
      this.#isFailing = false
      if (performance.now() >= this.#checkAt) {
        this.#checkAt = performance.now() + PROJECT_CHECK_MILLIS
        checkProject(cluster)
      }
      return result
    } catch (error) {
      if (!this.#isFailing) log('error', `a call of the map ${this.#name} has failed: ${error.message}`)
      this.#isFailing = true
      throw error
    }
  }

  /** Resolves to the entries with a prefix, including all that were written before this call. */
  entries(prefix) {
    return this.call(async (map) => {
      await map.ready({ timeoutMillis: LIST_MILLIS })
      await map.get('any') // brings the local copy up to date
      return map.entries(prefix)
    })
  }

  async clear(prefix) {
    await inBatches(await this.entries(prefix), ({ key }) => this.call((map) => map.delete(key)))
  }

  async #open() {
    try {
      const cluster = await started(this.#given)
      markProject(cluster)
      return { cluster, map: cluster.map(this.#name, this.#options) }
    } catch (error) {
      this.#opened = null
      throw error
    }
  }
}

/** Resolves to the result of `call` for each item, without exceeding the map's limit of open calls. */
async function inBatches(items, call) {
  const results = []
  for (let start = 0; start < items.length; start += CONCURRENT_CALLS) {
    results.push(...(await Promise.all(items.slice(start, start + CONCURRENT_CALLS).map(call))))
  }
  return results
}

/** Returns the nearest time to live that a map accepts. */
const fittedTtl = (millis) => Math.min(Math.max(millis, 1), LONGEST_TTL_MILLIS)

module.exports = { LINK_OPTIONS, MapLink, fittedTtl, inBatches }
