// Chooses random calls, aborts some of them, and reports how each ends.
//
// A call gets a context: `{ node, cluster, random, depth, signal }`.

import { setTimeout as sleep } from 'node:timers/promises'
import { SeafoamError } from '../../../../node/index.mjs'
import { emit, timed, violation } from './report.mjs'
import { CarelessError, options, unique, world } from './world.mjs'

/** A call at this depth makes no further calls. */
export const MAX_DEPTH = 2

export const calls = new Map()

/**
 * Registers a call. With `nests`, handlers and blocks make it too. With `lasts`, it runs in the
 * background, and may wait until its cluster closes. `bound` limits its abort; with `null` it gets none.
 */
export function call(name, { weight, nests = true, lasts = false, bound = 'cancellation' }, run) {
  const chosenWeight = options.skipped.includes(name) ? 0 : weight
  calls.set(name, { name, weight: chosenWeight, nests: nests && !lasts, lasts, bound, run })
}

export function contextOf(node, random, depth, signal = undefined) {
  return { node, cluster: node.cluster, random: random.fork(), depth, signal }
}

/** Returns the options of a call that waits briefly. */
export function briefly({ random, signal }) {
  return { timeoutMillis: random.pick(0, 10, 200, 500), signal }
}

/** Never rejects. */
export async function attempt({ name, lasts, run }, context) {
  const number = unique('')
  let outcome = 'ok'
  emit(lasts ? 'WAIT' : 'CALL', number, name)
  try {
    await run(context)
  } catch (error) {
    if (error instanceof SeafoamError) outcome = error.code
    else if (error instanceof CarelessError) outcome = 'failed'
    else if (error?.name === 'AbortError') outcome = 'cancelled'
    else {
      outcome = 'undocumented'
      violation(`undocumented exception in ${name}`, error)
    }
  }
  emit('END', number, name, outcome)
}

/** Starts a call, and returns its promise with a function that aborts it and times its end. */
export function begin(chosen, context) {
  const controller = new AbortController()
  const ended = attempt(chosen, { ...context, signal: controller.signal })
  const abort = () =>
    timed(chosen.bound, chosen.name, () => {
      controller.abort()
      return ended
    })
  return { ended, abort: chosen.bound && abort }
}

function choose(random, depth) {
  const allowed = [...calls.values()].filter((each) => each.weight > 0 && (depth === 0 || each.nests))
  let point = random.below(allowed.reduce((sum, each) => sum + each.weight, 0))
  for (const each of allowed) {
    point -= each.weight
    if (point < 0) return each
  }
  return allowed.at(-1)
}

export async function randomCall(node, random, depth) {
  const chosen = choose(random, depth)
  if (world.isEnding) return
  if (chosen.lasts) {
    const wait = begin(chosen, contextOf(node, random, 1))
    world.waits.add(wait)
    wait.ended.then(() => world.waits.delete(wait))
  } else if (chosen.bound && depth === 0 && random.chance(0.25)) {
    // Nested calls would add their own time to the abort.
    const { abort } = begin(chosen, contextOf(node, random, MAX_DEPTH))
    if (random.chance(0.8)) await sleep(random.below(random.pick(0, 3, 30, 200)))
    await abort()
  } else {
    const signal = chosen.bound && random.chance(0.02) ? AbortSignal.abort() : undefined
    await attempt(chosen, contextOf(node, random, depth, signal))
  }
}

call('abortAWait', { weight: 3, nests: false, bound: null }, ({ random }) =>
  random.pick(...[...world.waits].filter((wait) => wait.abort))?.abort(),
)

/** Does what a handler, a block or a job may do: wait, make any call, or fail. */
export async function careless({ node, random, depth }) {
  if (random.chance(0.4)) await sleep(random.below(50))
  if (depth < MAX_DEPTH && random.chance(0.25)) await randomCall(node, random, depth + 1)
  if (random.chance(0.15)) throw new CarelessError('a careless failure')
}
