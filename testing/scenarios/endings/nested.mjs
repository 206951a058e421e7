// Nested holds in Node. README.md of the parent directory has the arguments.

import { once } from 'node:events'
import { existsSync, writeSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'

import { Cluster } from '../../../node/index.mjs'

const [outer, inner, ending, , target, cue, ...times] = process.argv.slice(2)
const [scheduledMillis, outerLease, innerLease] = times.map(Number)
const say = (line) => writeSync(1, `${line}\n`)
const stops = { outer: new AbortController(), inner: new AbortController() }

async function awaitFile(path, options) {
  while (!existsSync(path)) await sleep(50, null, options)
}

/** Runs the function once under a hold. */
function hold(name, kind, leaseMillis, signals, body) {
  const signal = AbortSignal.any([stops[name].signal, ...signals])
  let hasBegun = false
  async function work(run) {
    if (hasBegun) return say(`${name}-again`)
    hasBegun = true
    say(`${name}-begin`)
    try {
      await body(run)
    } finally {
      say(`${name}-end`)
      if (kind === 'job') stops[name].abort()
    }
  }
  if (kind === 'lock') return cluster.lock(name, work, { leaseMillis, signal })
  if (kind === 'task')
    return cluster.runTask(name, scheduledMillis, work, { retries: 2, leaseMillis, signal })
  return cluster.runAsLeader(work, { job: name, signal })
}

async function innerWork(run) {
  await awaitFile(cue)
  if (ending === 'check') run.signal.throwIfAborted()
  say('commit')
}

async function outerWork(run) {
  const signals = ending === 'check' ? [run.signal] : []
  await hold('inner', inner, innerLease, signals, innerWork).catch((error) => say(`inner-raised ${error}`))
  if (ending === 'complete') return
  if (!run.signal.aborted) await (target === 'inner' ? sleep(2000) : once(run.signal, 'abort'))
  if (run.signal.aborted) say('told')
}

const terminated = once(process, 'SIGTERM')
const cluster = await Cluster.start()
cluster.ref()
hold('outer', outer, outerLease, [], outerWork).then(
  () => say('returned'),
  (error) => say(`raised ${error}`),
)
awaitFile(`${cue}.stop`, { ref: false }).then(() => {
  say('stopping')
  stops[target].abort()
})
await terminated
await cluster.leave()
await cluster.close()
say('closed')
