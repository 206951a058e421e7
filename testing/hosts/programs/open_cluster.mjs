// A test that leaves its clusters open, with a call in progress.

import { Cluster } from 'seafoam'

const test = globalThis.Deno?.test ?? (await import('bun:test')).test

test('two nodes meet', async () => {
  const clusters = [await Cluster.start({ logger() {} }), await Cluster.start()]
  clusters[0].on('status', () => {})
  const groups = clusters.map((cluster) => cluster.group('room'))
  await groups[0].ready(2)
  // In Deno, the notification of this result waits for the last turn of the event loop.
  globalThis.addEventListener('unload', () => {
    clusters[0].ready(100, { timeoutMillis: 1 }).catch(() => {})
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100)
  })
})
