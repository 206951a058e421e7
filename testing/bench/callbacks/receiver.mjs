// The receiver in Node. The argument is the URL of the package.

import { readSync, writeSync } from 'node:fs'

const { Cluster } = await import(process.argv[2])
let seen = 0
let begun = 0

const cluster = await Cluster.start()
cluster.ref()
cluster.onStatus(() => {})
cluster.onBroadcast((_origin, payload) => {
  if (seen === 0) {
    writeSync(1, 'blocked\n')
    readSync(0, Buffer.alloc(1))
    begun = performance.now()
  } else if (payload.length === 1) {
    writeSync(1, `rate ${(1000 * seen) / (performance.now() - begun)}\n`)
    seen = -1
  }
  seen += 1
})
writeSync(1, 'ready\n')
