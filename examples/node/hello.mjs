// Waits for another member, exchanges greetings with it, and leaves. Start it in two terminals.

import { Cluster } from 'seafoam'

const cluster = await Cluster.start() // configured by SEAFOAM_...
try {
  const events = cluster.events()
  console.log(`${cluster.localNode().name} waits for another member`)
  await cluster.ready(2, { timeoutMillis: 60_000 })
  cluster.broadcast('hello')
  for await (const event of events) {
    if (event.type === 'status') console.log(`${event.node.name} is ${event.status}`)
    if (event.type === 'closed' && event.error) throw event.error
    if (event.type !== 'broadcast') continue
    console.log(`${event.origin.name} says ${event.bytes}`)
    break
  }
  await cluster.leave() // the others see LEFT, not a crash
} catch (error) {
  console.error(error.message)
  process.exitCode = 1
} finally {
  await cluster.close()
}
