// Tries the npm packages: `meet.mjs one` and `meet.mjs two` at the same time.
//
// They find each other and exchange a broadcast. Then `two` kills itself, and `one` notices.

import { Cluster } from 'seafoam'

const name = process.argv[2]
const [listenPort, initialHosts] = name === 'one' ? [9101, []] : [9102, ['127.0.0.1:9101']]
const cluster = await Cluster.start({ name, listenPort, initialHosts, multicastEnabled: false })
const events = cluster.events()
if (name === 'two') {
  await cluster.ready(2, { timeoutMillis: 60_000 })
  cluster.broadcast('hello')
}
let heard = 0
for await (const event of events) {
  if (event.type === 'broadcast') {
    console.log(`${name} heard ${event.bytes} from ${event.origin.name}`)
    if (name === 'two') process.kill(process.pid, 'SIGKILL')
    heard = performance.now()
    cluster.broadcast('goodbye')
  } else if (event.type === 'status' && event.status === 'dead') {
    console.log(`noticed the kill after ${((performance.now() - heard) / 1000).toFixed(1)} s`)
    break
  }
}
await cluster.close()
