// The role `nested`.

import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'

import { awaitFile, call, cue, ending, printResult, roleArguments, shutDownAtSigterm } from './holds.mjs'
import { say } from './output.mjs'

const [outerKind, outerLease, innerKind, innerLease, , target] = roleArguments
const outer = { name: 'outer', kind: outerKind, lease: outerLease }
const inner = { name: 'inner', kind: innerKind, lease: innerLease }
const stops = { outer: new AbortController(), inner: new AbortController() }

/** Runs the function once under a hold. */
function runOnce(hold, signals, body) {
  const { name, kind } = hold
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
  return call(hold, work, AbortSignal.any([stops[name].signal, ...signals]))
}

async function innerWork(run) {
  await awaitFile(cue)
  if (ending === 'check') run.signal.throwIfAborted()
  say('commit')
}

async function outerWork(run) {
  const signals = ending === 'check' ? [run.signal] : []
  await runOnce(inner, signals, innerWork).catch((error) => say(`inner-raised ${error}`))
  if (ending === 'complete') return
  if (!run.signal.aborted) await (target === 'inner' ? sleep(2000) : once(run.signal, 'abort'))
  if (run.signal.aborted) say('told')
}

printResult(runOnce(outer, [], outerWork))
awaitFile(`${cue}.stop`, { ref: false }).then(() => {
  say('stopping')
  stops[target].abort()
})
await shutDownAtSigterm()
