'use strict'

// The cluster that all libraries of a process share.

const native = require('../native.js')
const { Cluster, FOR_WORKERS, NATIVE } = require('./cluster.js')
const { apply } = require('./config.js')
const { refused, run } = require('./errors.js')
const { Ending } = require('./exit.js')

/** The state is global, so that bundles and reloaded modules with their own copy of this file find it. */
const STATE = Symbol.for('seafoam.shared')

/** Options of `Cluster.start` that are not configuration keys. */
const OBJECTS = ['on', 'logger', 'onCallbackError']

async function shared(config) {
  if (typeof (config ?? {}) !== 'object') throw refused('config', config, 'an object of configuration keys')
  const given = Object.fromEntries(Object.entries(config ?? {}).filter(([, value]) => value != null))
  const state = globalThis[STATE]
  if (state === undefined || state.hasFailed || state.cluster?.isClosed()) {
    const reusesConfig = Object.keys(given).length === 0 && state !== undefined
    return start(reusesConfig ? state.config : given)
  }
  const cluster = await state.started
  state.check(given)
  return cluster
}

function start(config) {
  const state = { config, cluster: null, hasFailed: false }
  // Only the addon that has started the cluster can check it.
  state.check = (given) => check(state, given)
  state.started = Cluster.start({ ...config, [FOR_WORKERS]: true }).then(
    (cluster) => {
      Ending.leaveAtExit(cluster)
      state.cluster = cluster
      return cluster
    },
    (error) => {
      state.hasFailed = true
      throw error
    },
  )
  globalThis[STATE] = state
  return state.started
}

/** Throws if the given options contradict those with which the cluster has started. */
function check({ config, cluster }, given) {
  const wanted = new native.Config()
  apply(wanted, Object.fromEntries(Object.entries(given).filter(([key]) => !OBJECTS.includes(key))))
  const changed = OBJECTS.filter((key) => key in given && given[key] !== config[key])
  const others = changed.map((key) => `another value of ${key}`)
  run(shared, () => cluster[NATIVE].checkShared(wanted, others))
}

/** Returns the shared cluster if it has started. */
const running = () => globalThis[STATE]?.cluster

module.exports = { running, shared }
