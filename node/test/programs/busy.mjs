// Ends while events pour in: by process.exit, also inside of a callback, by reaching its end,
// or by an error.

import { writeSync } from 'node:fs'
import { flood, startNode } from './start.mjs'

const cluster = await startNode()
cluster.on('broadcast', () => {})
// Referred to, for it stops when it is collected.
globalThis.flood = flood(cluster, 256, 64, 0)
let read = 0
for await (const event of cluster.events()) {
  read += event.type === 'broadcast' ? 1 : 0
  if (read > 2000) break
}
console.log('read enough')
if (process.argv[2] === 'exit') {
  cluster.events().next() // somebody waits, too
  process.exit(0)
}
if (process.argv[2] === 'inside') {
  cluster.on('broadcast', () => {
    writeSync(2, 'called\n') // where it hangs, this tells whether the callback came
    process.exit(0)
  })
  await new Promise(() => setInterval(() => {}, 1000)) // it never comes
}
if (process.argv[2] === 'throw') throw new Error('on purpose')
