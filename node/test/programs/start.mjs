// What the programs of these tests start with: a node that meets nobody by accident.

import { createRequire } from 'node:module'

import { Cluster } from 'seafoam'

const native = createRequire(import.meta.url)('../../native.js')

/** Floods a node with broadcast events, until the result is collected. */
export const flood = (cluster, ...rate) => new native.Flood(cluster[Symbol.for('seafoam.native')], ...rate)

export const startNode = (more = {}) =>
  Cluster.start({
    clusterName: `program-${process.pid}`,
    arbiter: 'none',
    listenPort: 0,
    multicastEnabled: false,
    logLevel: 'off',
    ...more,
  })
