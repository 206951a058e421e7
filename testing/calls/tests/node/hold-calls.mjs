// Calls for locks, tasks, jobs and the lead, which check that each has one holder.

import { once } from 'node:events'
import { briefly, call, careless, MAX_DEPTH } from './driver.mjs'
import { violation } from './report.mjs'
import { world } from './world.mjs'

const LOCKS = ['lock1', 'lock2', 'lock3']
const holders = new Set()
const attempts = new Set()

async function work(name, hold, context, { isSharedInNode = false } = {}) {
  const own = { name, hold, node: context.node }
  const others = [...holders].filter(
    (other) => other.name === name && !(isSharedInNode && other.node === own.node),
  )
  // `hold` began before the first test and lasts beyond it, so both were held at that moment.
  if (others.some((other) => other.hold.isHeld()) && hold.isHeld()) violation('two holders', name)
  holders.add(own)
  try {
    await careless(context)
  } finally {
    holders.delete(own)
  }
}

call('lock', { weight: 5 }, (context) => {
  const name = context.random.pick(...LOCKS)
  return context.cluster.lock(name, (lock) => work(name, lock, context), briefly(context))
})

call('tryLock', { weight: 3 }, async (context) => {
  const { cluster, random, signal } = context
  const [name, atMostMillis] = [random.pick(...LOCKS), random.pick(undefined, 2000)]
  const lock = await cluster.tryLock(name, { timeoutMillis: 500, atMostMillis, signal })
  if (!lock) return
  try {
    await work(name, lock, context)
  } finally {
    await Promise.all([lock.release(), lock.release()])
  }
})

call('job', { weight: 2, lasts: true, bound: 'end of a loop' }, (context) => {
  const { cluster, random, signal } = context
  const job = random.pick(undefined, 'job1', 'job2')
  // The calls of one node share the lead, but not a job.
  const isSharedInNode = !job
  const runJob = async (run) => {
    await work(job ?? 'the lead', run, context, { isSharedInNode })
    if (!run.signal.aborted) await once(run.signal, 'abort')
  }
  const progressTimeoutMillis = random.pick(undefined, undefined, 1000)
  return cluster.runAsLeader(runJob, { job, signal, progressTimeoutMillis })
})

call('leadership', { weight: 1, lasts: true, bound: 'end of a loop' }, async (context) => {
  const { cluster, random, signal } = context
  for await (const tenure of cluster.leadership({ job: 'job3', signal })) {
    await work('job3', tenure, context, { isSharedInNode: true })
    if (random.chance(0.3)) await tenure.resign()
    if (random.chance(0.5)) break
  }
})

call('moveTheLead', { weight: 1 }, ({ cluster, random, signal }) => {
  const [from, to] = [random.pick(cluster, world.observer), random.pick(...world.nodes).name]
  return random.chance(0.5) ? from.resign({ signal }) : from.transferLeadership(to, { signal })
})

call('runTask', { weight: 3 }, (context) => {
  const { cluster, random, signal } = context
  const [name, scheduled] = [random.pick('task1', 'task2'), Math.floor(Date.now() / 1000) * 1000]
  const runAttempt = (run) => {
    const attempt = `attempt ${run.attempt} of ${name} at ${scheduled}`
    if (attempts.has(attempt)) violation('attempt ran twice', attempt)
    attempts.add(attempt)
    return work(name, run, { ...context, depth: MAX_DEPTH })
  }
  const retries = random.pick(0, 1)
  return cluster.runTask(name, scheduled, runAttempt, {
    graceMillis: 2000,
    retries,
    leaseMillis: 2000,
    signal,
  })
})

call('claim', { weight: 1 }, (context) => {
  const { cluster, random, signal } = context
  const name = `claim${Math.floor(random.below(20))}`
  const options = { ...briefly(context), rememberMillis: Infinity }
  return random.chance(0.7) ? cluster.claim(name, options) : cluster.tasks({ signal })
})
