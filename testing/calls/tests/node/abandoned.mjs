// Calls that give up a lock, task or job at an awkward moment. The observer must then get it.

import { setTimeout as sleep } from 'node:timers/promises'
import { attempt, begin, call } from './driver.mjs'
import { violation } from './report.mjs'
import { LONG_LEASE_MILLIS, options, startNode, unique, world } from './world.mjs'

const leaseMillis = LONG_LEASE_MILLIS

/** Each calls a function under a long lease, unless the signal ends the wait for that. */
const HOLD = {
  lock: (cluster, name, work, signal) => cluster.lock(name, work, { leaseMillis, signal }),
  task: (cluster, name, work, signal) => cluster.runTask(name, null, work, { leaseMillis, signal }),
  job: async (cluster, job, work, signal) => {
    for await (const _ of cluster.leadership({ job, signal })) return work()
  },
}

export async function observerGets(kind, name, { unless = () => false } = {}) {
  let hasGot = false
  const note = () => {
    hasGot = true
  }
  const deadline = performance.now() + options.patienceMillis
  while (!(hasGot || unless() || world.isEnding)) {
    if (performance.now() > deadline) return violation(`abandoned ${kind} stays held`, name)
    const signal = AbortSignal.timeout(Math.min(3000, options.patienceMillis))
    await HOLD[kind](world.observer, name, note, signal).catch(() => sleep(50))
  }
}

// Ends a wait at about the moment at which it succeeds.
call('abandon', { weight: 5, nests: false, bound: null }, async (context) => {
  const { node, cluster, random } = context
  const [kind, name] = [random.pick(...Object.keys(HOLD)), unique('abandoned')]
  const first = kind === 'lock' && random.chance(0.5) ? await world.observer.tryLock(name) : null
  const run = ({ signal }) => HOLD[kind](cluster, name, () => sleep(2), signal)
  const { abort } = begin({ name: `wait for a ${kind}`, bound: 'cancellation', run }, context)
  if (first) {
    await sleep(random.below(10))
    await first.release()
  }
  if (random.chance(0.8)) await sleep(random.below(random.pick(2, 10, 100)))
  await abort()
  // A node that closes before it has sent the release keeps the name until its lease expires.
  const check = () => observerGets(kind, name, { unless: () => node.isEnding })
  world.checks.push(attempt({ name: 'checkRelease', run: check }, context))
})

call('closeUnderALock', { weight: 1, nests: false, bound: null }, async () => {
  const { cluster } = await startNode({ workTimeoutMillis: 300 })
  const name = unique('kept')
  await cluster.ready(2)
  const kept = await cluster.tryLock(name, { leaseMillis })
  try {
    await cluster[Symbol.asyncDispose]()
    const second = await world.observer.tryLock(name)
    if (kept && second) violation('close has released a lock', name)
    await second?.release()
  } finally {
    await kept?.release()
  }
  await observerGets('lock', name)
})
