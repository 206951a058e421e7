// Prints the result of one call of each feature. The member `observer` responds.

import { shared } from 'seafoam'
import { Invalidator } from 'seafoam/caches'

const cluster = await shared()
cluster.ref()
await cluster.ready(2)
const message = new Promise((resolve) => cluster.onBroadcast((_, bytes) => resolve(bytes)))
cluster.broadcast('ping')
console.log(`callback: ${await message}`)

// Bun collects a group during its last call, although the variable is in scope.
const collector = setInterval(() => globalThis.Bun?.gc(true), 20)
const prices = cluster.group('prices')
await prices.ready(2)
console.log(`request: ${await prices.request('observer', 'tea')}`)
console.log(`subject: ${await prices.requestSubject('tea', '')}`)
for await (const { bytes } of prices.ask('tea')) console.log(`ask: ${bytes}`)
clearInterval(collector)

const room = cluster.group('room')
room.serve({ request: () => 'own' })
console.log(`serve: ${await room.request(cluster.localNode(), 'tea')}`)
await room.announce('online', 'ann')
console.log(`presence: ${(await room.presence('online')).map(({ key }) => key)}`)

const counts = cluster.map('counts')
await counts.ready()
console.log(`map: ${(await counts.add('visits')).value}`)
console.log(`watch: ${(await counts.watch().next()).value.entry.key}`)
const claim = async () => ((await cluster.claim('order', { rememberMillis: Infinity })) ? 'won' : 'lost')
console.log('claim:', await claim(), await claim())
await cluster.lock('migrate', (lock) => console.log('lock:', lock.isHeld() && 'held'))
await cluster.runTask('report', null, (run) => console.log(`task: ${run.attempt}`))
cluster.runAsLeader((run) => console.log('job:', run.isHeld() && 'held'), { job: 'mail' })
for await (const tenure of cluster.leadership({ job: 'cleanup' })) {
  console.log('leadership:', tenure.isHeld() && 'held')
  break
}
const cache = new Invalidator('cache', { cluster, evict: (key) => console.log('cache:', key), clear() {} })
await cache.invalidate('tea')
console.log(`keyring: ${(await cluster.keyring().report())[0].keys.length}`)
