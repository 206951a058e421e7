// The role `holder`.

import { once } from 'node:events'

import {
  awaitFile,
  call,
  cluster,
  cue,
  ending,
  printResult,
  roleArguments,
  shutDownAtSigterm,
} from './holds.mjs'
import { say } from './output.mjs'

const [kind, lease] = roleArguments
const cancellation = new AbortController()
let runs = 0

async function work(run) {
  say('begin')
  switch (runs++ === 0 ? ending : 'again') {
    case 'return':
    case 'ignore':
      await awaitFile(cue)
      break
    case 'fail':
    case 'throw':
      await awaitFile(cue)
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

for (let count = kind === 'twins' ? 2 : 1; count > 0; count--) {
  printResult(call({ name: 'work', kind, lease }, work, cancellation.signal))
}
if (ending === 'never') {
  say('asked')
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)
}
if (ending === 'heed') awaitFile(cue, { ref: false }).then(() => cancellation.abort())
await shutDownAtSigterm()
// Otherwise the work's own timers keep the process alive, and then its call must do so.
if (ending === 'hang') await awaitFile(cue)
