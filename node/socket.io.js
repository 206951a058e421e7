'use strict'

const args = require('./lib/args.js')
const { clusterOption } = require('./lib/link.js')
const { GroupAdapter } = require('./lib/adapter.js')
const { Servers } = require('./lib/servers.js')

function createAdapter(options) {
  const isCluster = typeof options?.group === 'function' || typeof options?.then === 'function'
  const given = isCluster ? { cluster: options } : args.options(options, ['cluster', 'group'])
  const cluster = clusterOption(given.cluster)
  const group = args.text('group', given.group ?? 'socket.io')
  const byServer = new WeakMap()

  return class extends GroupAdapter {
    constructor(nsp) {
      if (byServer.get(nsp.server)?.isEmpty ?? true) byServer.set(nsp.server, new Servers(cluster, group))
      super(nsp, byServer.get(nsp.server))
    }
  }
}

module.exports = { createAdapter }
