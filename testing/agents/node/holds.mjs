// The arguments, calls and shutdown of the roles `holder` and `nested`. Importing it starts the node.

import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'

import { Cluster } from '../../../node/index.mjs'
import { say } from './output.mjs'

export const [ending, cue, scheduledMillis, ...roleArguments] = process.argv.slice(3)
const terminated = once(process, 'SIGTERM')
export const cluster = await Cluster.start()
cluster.ref()

export async function awaitFile(path, options) {
  while (!existsSync(path)) await sleep(50, null, options)
}

export function call({ name, kind, lease }, work, signal) {
  const leaseMillis = Number(lease)
  if (kind === 'lock') return cluster.lock(name, work, { leaseMillis, signal })
  if (kind === 'task')
    return cluster.runTask(name, Number(scheduledMillis), work, { retries: 2, leaseMillis, signal })
  const progressTimeoutMillis = kind === 'watched' ? 2000 : undefined
  return cluster.runAsLeader(work, { job: name, progressTimeoutMillis, signal })
}

export function printResult(promise) {
  promise.then(
    () => say('returned'),
    (error) => say(`raised ${error}`),
  )
}

export async function shutDownAtSigterm() {
  await terminated
  say('leaving')
  await cluster.leave()
  await cluster.close()
  say('closed')
}
