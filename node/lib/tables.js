'use strict'

// Names of the core in the form that JavaScript uses.

const native = require('../native.js')
const manifest = require('./manifest.json')

/** Converts `listen_port` to `listenPort`. */
const camel = (name) => name.replace(/_([a-z0-9])/g, (_, letter) => letter.toUpperCase())

/** Configuration rows by their JavaScript name. */
const configKeys = new Map(manifest.config.map((row) => [camel(row.name), row]))

/** Numbers, and vocabularies as frozen objects such as `{ ALIVE: 1, ... }`, by name. */
const constants = { ...manifest.constants }
const wordsByNumber = {}
for (const [name, numbers] of Object.entries(manifest.vocabularies)) {
  constants[name] = {}
  wordsByNumber[name] = []
  for (const [word, number] of Object.entries(numbers)) {
    constants[name][word.toUpperCase()] = number
    wordsByNumber[name][number] = word
  }
  Object.freeze(constants[name])
}

/** Returns the words of a vocabulary, indexed by number. */
const words = (vocabulary) => wordsByNumber[vocabulary]

/** Kinds of events, indexed by number: the word, and the name and type of each field. */
const eventKinds = words('EventKind').map((word) => ({
  word,
  fields: manifest.eventFields[word].map(({ name, shape }) => ({ name: camel(name), shape })),
}))

const clusterKinds = native.clusterKinds()
const statNames = native.statNames().map(camel)

module.exports = { camel, clusterKinds, configKeys, constants, words, eventKinds, statNames }
