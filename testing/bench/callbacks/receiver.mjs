// The receiver in Node. The arguments are the number of events and the URL of the package.

import { readSync, writeSync } from 'node:fs'

const count = Number(process.argv[2])
const { Cluster } = await import(process.argv[3])
let seen = 0
let begun = 0

const cluster = await Cluster.start()
cluster.ref()
cluster.onStatus(() => {})
cluster.onBroadcast(() => {
  if (seen === 0) {
    writeSync(1, 'blocked\n')
    readSync(0, Buffer.alloc(1))
    begun = performance.now()
  } else if (seen === count) {
    writeSync(1, `seconds ${(performance.now() - begun) / 1000}\n`)
    seen = -1
  }
  seen += 1
})
writeSync(1, 'ready\n')
