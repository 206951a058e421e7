// The integrations, as users call them.

import { type PresenceEntry, shared } from 'seafoam'
import { Invalidator } from 'seafoam/caches'
import { RateLimitStore } from 'seafoam/express-rate-limit'
import { KeyvStore } from 'seafoam/keyv'
import { createAdapter, createEmitter } from 'seafoam/socket.io'
import { Server } from 'socket.io'

new Server().adapter(createAdapter())
new Server({ adapter: createAdapter({ cluster: shared(), group: 'chat', routeByRoom: true }) })
new Server({ adapter: createAdapter(await shared()) })
createEmitter().of('/admin').to(['a', 'b']).volatile.emit('line', 1)

const group = (await shared()).group('chat')
group.post('hello', { subject: 'room.1' })
const entries: PresenceEntry[] = await group.presence('room.*')
await group.serve({ subjectRequest: (_, subject) => subject, presence: (entry) => entries.push(entry) })

const cache = new Map<string, number>()
await using prices = new Invalidator('prices', {
  evict: (key) => cache.delete(key),
  clear: () => cache.clear(),
})
await prices.invalidate('apple')
// @ts-expect-error: a cache must be able to forget everything
new Invalidator('stock', { evict() {} })

await new KeyvStore({ cluster: shared(), evict: true }).ready()
await new RateLimitStore({ prefix: 'login:' }).ready({ timeoutMillis: 1000 })
const counts = (await shared()).map('counts')
const sums: [number, bigint] = [(await counts.add('a')).value, (await counts.add('a', 1n)).value]
for await (const { kind, entry } of counts.watch()) if (kind === 'set') sums[0] = entry.version
