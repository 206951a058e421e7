// The stores have the types that the packages demand.

import type { Store } from 'express-rate-limit'
import type { KeyvStoreAdapter } from 'keyv'
import { RateLimitStore } from 'seafoam/express-rate-limit'
import { KeyvStore } from 'seafoam/keyv'

new KeyvStore({ name: 'sessions', evict: true }) satisfies KeyvStoreAdapter
new RateLimitStore({ prefix: 'login:' }) satisfies Store
