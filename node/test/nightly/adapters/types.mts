// The stores have the types that the packages demand.

import type { Store } from 'express-rate-limit'
import { Keyv } from 'keyv'
import { RateLimitStore } from 'seafoam/express-rate-limit'
import { KeyvStore } from 'seafoam/keyv'

new Keyv(new KeyvStore({ name: 'pages', evict: true }), { namespace: 'a' })
new RateLimitStore({ prefix: 'login:' }) satisfies Store
