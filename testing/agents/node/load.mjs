// The load of a member: readers, broadcasts, messages, tags, keys and short-lived clusters.

import { setTimeout as sleep } from 'node:timers/promises'

import { Cluster } from '../../../node/index.mjs'
import { now, report } from './output.mjs'

const SLOW_CAPACITY = 64
const SLOW_MILLIS = 200
const READY_MILLIS = 5000
const RECEIPT_MILLIS = 3000
const ROTATE_MILLIS = 20_000
const ALONE = {
  clusterName: 'cycle',
  listenIp: '127.0.0.1',
  listenPort: 0,
  name: '',
  lighthouses: [],
  isLighthouse: false,
  stateDir: '',
}

// Starts a second cluster, reads one event, and closes it.
async function cycle() {
  const alone = await Cluster.start(ALONE)
  const events = alone.events({ initial: true })
  await alone.ready(1, { timeoutMillis: READY_MILLIS })
  for await (const _ of events) break
  await alone.close()
}

/** Opens both readers if LAB_WORK is set, and returns the function that runs commands. */
export function load(cluster) {
  const counts = { heard: 0, got: 0, lagged: 0, taken: 0, missed: 0 }

  async function read(events) {
    for await (const event of events) {
      if (event.type === 'broadcast') counts.heard += 1
      else if (event.type === 'message') counts.got += 1
      else if (event.type === 'lagged') counts.lagged += event.missed
      else if (event.type === 'status' || event.type === 'node') {
        const { name, generation, status } = event.node
        report('status', { at: now(), node: name, generation, status })
      }
    }
  }

  async function readSlowly(events) {
    for await (const event of events) {
      counts.taken += 1
      if (event.type === 'lagged') counts.missed += event.missed
      await sleep(SLOW_MILLIS, undefined, { ref: false })
    }
  }

  const commands = {
    resign: () => cluster.resign(),
    transfer: (name) => cluster.transferLeadership(name),
    broadcast: (count) => {
      for (let number = 0; number < Number(count); number++) cluster.broadcast('of the soak')
    },
    receipt: async () => {
      const options = { timeoutMillis: RECEIPT_MILLIS }
      const { confirmed, missing } = await cluster.broadcastWithReceipt('with a receipt', options)
      return `${confirmed.length} ${missing.length}`
    },
    send: (name) => cluster.send(name, 'hello'),
    tags: (round) => cluster.setTags({ round }),
    install: (key) => cluster.keyring().install(key),
    rotate: async (id) => {
      await cluster.keyring().rotate(id, { timeoutMillis: ROTATE_MILLIS })
    },
    use: (id) => cluster.keyring().use(id),
    retire: (id) => cluster.keyring().retire(id),
    cycle: async (count) => {
      for (let number = 0; number < Number(count); number++) await cycle()
    },
    state: () => {
      globalThis.gc?.() // so that samples show only live memory
      report('state', { at: now(), ...counts, stats: cluster.stats() })
    },
  }

  if (process.env.LAB_WORK) {
    read(cluster.events({ initial: true }))
    readSlowly(cluster.events({ capacity: SLOW_CAPACITY }))
  }
  return async (command, argument) => {
    try {
      const text = (await commands[command](argument)) ?? ''
      report('did', { what: command, ok: true, text })
    } catch (error) {
      report('did', { what: command, ok: false, text: error.message })
    }
  }
}
