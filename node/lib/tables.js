'use strict'

// Names of the core in the form that JavaScript uses. The addon provides all lists.

const native = require('../native.js')

const tables = native.tables()

/** Converts `listen_port` to `listenPort`. */
const camel = (name) => name.replace(/_([a-z0-9])/g, (_, letter) => letter.toUpperCase())

/** Configuration rows by their JavaScript name. */
const configKeys = new Map(tables.config.map((row) => [camel(row.name), row]))

const vocabularies = {}
for (const { vocabulary, word, number } of tables.words) {
  vocabularies[vocabulary] ??= { constants: {}, byNumber: [] }
  vocabularies[vocabulary].constants[word.toUpperCase()] = number
  vocabularies[vocabulary].byNumber[number] = word
}

/** Returns the words of a vocabulary, indexed by number. */
const words = (vocabulary) => vocabularies[vocabulary].byNumber

/** Vocabularies by name, as frozen objects such as `{ ALIVE: 1, ... }`. */
const constants = Object.fromEntries(
  Object.entries(vocabularies).map(([name, { constants }]) => [name, Object.freeze(constants)]),
)

/** Kinds of events, indexed by number: the word, and the name and type of each field. */
const eventKinds = []
for (const { number, word, fields } of tables.events) {
  eventKinds[number] = { word, fields: fields.map(({ name, shape }) => ({ name: camel(name), shape })) }
}

const statNames = tables.stats.map(camel)

module.exports = {
  camel,
  clusterKinds: tables.clusterKinds,
  configKeys,
  constants,
  words,
  eventKinds,
  statNames,
  version: tables.version,
  PING_NO_DATA: tables.pingNoData,
  PING_TIMED_OUT: tables.pingTimedOut,
  DATACENTER_NONE: tables.datacenterNone,
}
