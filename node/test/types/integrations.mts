// The integrations, as users call them.

import { shared } from 'seafoam'
import { Invalidator } from 'seafoam/caches'
import { createAdapter } from 'seafoam/socket.io'
import { Server } from 'socket.io'

new Server().adapter(createAdapter())
new Server({ adapter: createAdapter({ cluster: shared(), group: 'chat' }) })
new Server({ adapter: createAdapter(await shared()) })

const cache = new Map<string, number>()
await using prices = new Invalidator('prices', {
  evict: (key) => cache.delete(key),
  clear: () => cache.clear(),
})
await prices.invalidate('apple')
// @ts-expect-error: a cache must be able to forget everything
new Invalidator('stock', { evict() {} })
