// Greets the other members every two seconds. Start it in two terminals.

import { Cluster } from 'seafoam'

const cluster = await Cluster.start()
cluster.onBroadcast((origin, bytes) => console.log(`${origin.name} says ${bytes}`))
await cluster.ready()
console.log('ready')
setInterval(() => cluster.broadcast('hello'), 2000)
