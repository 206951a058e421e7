// The lines that `judge.py` reads.

import { readdirSync, readFileSync, writeSync } from 'node:fs'

export function emit(...fields) {
  writeSync(1, `${fields.join('\t')}\n`)
}

/** Reports a fault. Further lines of `detail` only appear in the log. */
export function violation(kind, detail) {
  emit('VIOLATION', `${kind}: ${detail?.stack ?? detail}`.replaceAll('\t', ' '))
}

/** Returns how long each thread has waited for a processor: the second field of `schedstat`. */
function processorWaitsNanos() {
  const waits = new Map()
  for (const thread of readdirSync('/proc/self/task')) {
    try {
      waits.set(thread, Number(readFileSync(`/proc/self/task/${thread}/schedstat`, 'utf8').split(' ')[1]))
    } catch {
      // The thread has exited.
    }
  }
  return waits
}

/** Returns a function that reports the time since this call. */
export function stopwatch(bound, name) {
  const before = processorWaitsNanos()
  const began = performance.now()
  return () => {
    const tookMillis = performance.now() - began
    let waitedNanos = 0
    for (const [thread, nanos] of processorWaitsNanos()) waitedNanos += nanos - (before.get(thread) ?? 0)
    emit('TIME', bound, name, (tookMillis / 1e3).toFixed(3), (waitedNanos / 1e9).toFixed(3))
  }
}

export async function timed(bound, name, action) {
  const report = stopwatch(bound, name)
  try {
    await action()
  } finally {
    report()
  }
}
