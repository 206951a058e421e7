// The options of the sequence, and its nodes. `sequence.py` sets the environment variables.

import { Cluster } from '../../../../node/index.mjs'

export const options = {
  seed: Number(process.env.CALLS_SEED),
  steps: Number(process.env.CALLS_STEPS),
  cycles: Number(process.env.CALLS_CYCLES),
  skipped: process.env.CALLS_SKIP.split(','),
  ending: process.env.CALLS_ENDING,
  exitAfterMillis: Number(process.env.CALLS_EXIT_AFTER_MILLIS),
  isControl: process.env.CALLS_CONTROL === '1',
  patienceMillis: Number(process.env.CALLS_PATIENCE_MILLIS),
  observerPort: Number(process.env.CALLS_OBSERVER_PORT),
}

/** Longer than any sequence, so that only a release frees a lock or a task. */
export const LONG_LEASE_MILLIS = 300_000

export const world = {
  /** A node that stays open, and checks that the others release what they have abandoned. */
  observer: null,
  /** The three nodes that the callers use at present. */
  nodes: [],
  allNodes: [],
  /** Promises of background calls that end by themselves. */
  checks: [],
  /** Background calls that can last until their cluster closes. */
  waits: new Set(),
  /** No further random call starts. */
  isEnding: false,
}

let count = 0

export function unique(prefix) {
  return `${prefix}${count++}`
}

/** The failure of a handler, a block or a job. */
export class CarelessError extends Error {}

function onCallbackError(error) {
  if (!(error instanceof CarelessError)) console.error(error)
}

/** Returns a started cluster with the handles that the callers keep. */
export async function startNode(settings = {}, signal = undefined) {
  const name = unique('n')
  const cluster = await Cluster.start({ name, listenPort: 0, onCallbackError, ...settings }, { signal })
  const node = { name, cluster, isEnding: false, hasCallbacks: false, groups: new Map(), removers: [] }
  world.allNodes.push(node)
  return node
}

export function startObserver() {
  return Cluster.start({ name: 'observer', listenPort: options.observerPort })
}
