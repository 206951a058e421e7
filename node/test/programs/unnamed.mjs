// Uses an integration in a cluster without a name.

import { shared } from 'seafoam'
import { Invalidator } from 'seafoam/caches'
import { KeyvStore } from 'seafoam/keyv'
import { createAdapter, createEmitter } from 'seafoam/socket.io'
import { Server } from 'socket.io'

await shared({ arbiter: 'none', listenPort: 0, multicastEnabled: false })
const uses = {
  adapter: () => new Server().adapter(createAdapter()),
  emitter: () => createEmitter(),
  invalidator: () => new Invalidator('prices', { evict() {}, clear() {} }),
  store: () => new KeyvStore().load(),
}
await uses[process.argv[2]]()
