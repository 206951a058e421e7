'use strict'

const args = require('./lib/args.js')
const { clusterOption } = require('./lib/link.js')
const { Emitter } = require('./lib/emitter.js')
const { log } = require('./lib/log.js')
const { Servers } = require('./lib/servers.js')

function parse(options, ...moreKeys) {
  const isCluster = typeof options?.group === 'function' || typeof options?.then === 'function'
  const given = isCluster ? { cluster: options } : args.options(options, ['cluster', 'group', ...moreKeys])
  const cluster = clusterOption(given.cluster)
  const group = args.text('group', given.group ?? 'socket.io')
  return { cluster, group, routeByRoom: args.flag('routeByRoom', given.routeByRoom ?? false) }
}

function createEmitter(options) {
  const { cluster, group } = parse(options)
  return new Emitter(new Servers(cluster, group))
}

function createAdapter(options) {
  const { GroupAdapter } = require('./lib/adapter.js') // here, because an emitter does not need Socket.IO
  const { cluster, group, routeByRoom } = parse(options, 'routeByRoom')
  const byServer = new WeakMap()

  return class extends GroupAdapter {
    constructor(nsp) {
      if (!byServer.has(nsp.server) && nsp.server._opts?.connectionStateRecovery)
        log('warn', 'connectionStateRecovery is not supported: a client that reconnects gets a new session')
      if (byServer.get(nsp.server)?.isEmpty ?? true)
        byServer.set(nsp.server, new Servers(cluster, group, { allRooms: !routeByRoom }))
      super(nsp, byServer.get(nsp.server))
    }
  }
}

module.exports = { createAdapter, createEmitter }
