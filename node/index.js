'use strict'

const native = require('./native.js')
const { Cluster } = require('./lib/cluster.js')
const { SeafoamError, run } = require('./lib/errors.js')
const log = require('./lib/log.js')
const { shared } = require('./lib/shared.js')
const { constants } = require('./lib/tables.js')
const { version } = require('./package.json')

/** This machine's address, or null where there is none but loopback. */
function localIp() {
  return run(localIp, () => native.localIp())
}

/** A new key for `keys` or a `keysFile`: 32 random bytes in base64. */
function generateKey() {
  return run(generateKey, () => native.generateKey())
}

/** The wall clock in milliseconds since the epoch. */
function nowMillis() {
  return native.nowMillis()
}

module.exports = {
  Cluster,
  SeafoamError,
  shared,
  generateKey,
  localIp,
  nowMillis,
  log: log.log,
  logLevel: log.logLevel,
  setLogLevel: log.setLogLevel,
  setLogger: log.setLogger,
  version,
  ...constants,
}
