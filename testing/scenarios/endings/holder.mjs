// The holder in Node. README.md of the parent directory describes the arguments.

import { once } from 'node:events'
import { existsSync, writeSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'

import { Cluster } from '../../../node/index.mjs'

const [kind, ending, cue, ...times] = process.argv.slice(2)
const [scheduledMillis, leaseMillis] = times.map(Number)
const say = (line) => writeSync(1, `${line}\n`)
const cancellation = new AbortController()
let runs = 0

async function awaitCue(options) {
  while (!existsSync(cue)) await sleep(50, null, options)
}

async function work(run) {
  say('begin')
  switch (runs++ === 0 ? ending : 'again') {
    case 'return':
    case 'ignore':
      await awaitCue()
      break
    case 'fail':
    case 'throw':
      await awaitCue()
      say('quit')
      throw ending === 'fail' ? new Error('broken') : undefined
    case 'heed':
      if (!run.signal.aborted) await once(run.signal, 'abort')
      say('quit')
      return
    case 'listen':
      for await (const _ of cluster.events({ kinds: ['closed'] }));
      break
    case 'hang':
      await new Promise(() => {})
  }
  say('done')
}

function call() {
  const { signal } = cancellation
  if (kind === 'lock') return cluster.lock('work', work, { leaseMillis, signal })
  if (kind === 'task') return cluster.runTask('work', scheduledMillis, work, { retries: 2, leaseMillis, signal })
  const progressTimeoutMillis = kind === 'watched' ? 2000 : undefined
  return cluster.runAsLeader(work, { job: 'work', progressTimeoutMillis, signal })
}

const terminated = once(process, 'SIGTERM')
const cluster = await Cluster.start()
cluster.ref()
for (let count = kind === 'twins' ? 2 : 1; count > 0; count--) {
  call().then(
    () => say('returned'),
    (error) => say(`raised ${error}`),
  )
}
if (ending === 'never') {
  say('asked')
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)
}
if (ending === 'heed') awaitCue({ ref: false }).then(() => cancellation.abort())
await terminated
say('leaving')
await cluster.leave()
await cluster.close()
say('closed')
// Otherwise the work's own timers keep the process alive, and then its call must do so.
if (ending === 'hang') await awaitCue()
