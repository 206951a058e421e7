// The role `listener`.

import { readSync } from 'node:fs'

import { Cluster } from '../../../node/index.mjs'
import { say } from './output.mjs'

const way = process.argv[3]

function blockIfAsked(word) {
  if (word !== 'block') return
  say('blocked')
  readSync(0, Buffer.alloc(1))
}

function onStatus(node) {
  say(`${node.isHealthy ? 'in' : 'out'} ${node.name} ${node.tags.state}`)
}

function onBroadcast(_origin, bytes) {
  blockIfAsked(String(bytes))
  say(`broadcast ${bytes}`)
  if (String(bytes) !== 'report') return
  const members = cluster.healthyNodes().map((node) => `${node.name}=${node.tags.state}`)
  say(`healthy ${members.join(' ')}`)
}

function onEvent(event) {
  if (event.type === 'status') onStatus(event.node)
  if (event.type === 'broadcast') onBroadcast(event.origin, event.bytes)
  if (event.type === 'lagged') say('lagged')
  if (event.type !== 'node') return
  blockIfAsked(event.node.tags.state)
  say(`changed ${event.node.name} ${event.node.tags.state}`)
}

const on = { status: onEvent, broadcast: onEvent, node: onEvent, lagged: onEvent }
const cluster = await Cluster.start(way === 'early' ? { on, initial: true } : {})
cluster.ref()
if (way === 'single') cluster.onEvent(onEvent, { initial: true })
if (['filtered', 'callbacks', 'unheard'].includes(way)) cluster.onBroadcast(onBroadcast)
if (['callbacks', 'unheard'].includes(way)) cluster.onStatus(onStatus, { initial: true })
if (['callbacks', 'unheard'].includes(way)) cluster.on('node', onEvent)
if (way === 'callbacks') cluster.on('lagged', onEvent)
if (['stream', 'filtered'].includes(way)) {
  const kinds = way === 'filtered' ? ['status', 'node', 'lagged'] : undefined
  for await (const event of cluster.events({ kinds, initial: true })) onEvent(event)
}
