// A rate limit that all replicas share.

import { Module } from '@nestjs/common'
import { ThrottlerModule } from '@nestjs/throttler'
import { Cluster } from 'seafoam'
import { ThrottlerStore } from 'seafoam/nestjs-throttler'

// snippet
@Module({
  imports: [
    ThrottlerModule.forRootAsync({
      inject: [Cluster],
      useFactory: (cluster: Cluster) => ({
        throttlers: [{ limit: 3, ttl: 600_000 }],
        storage: new ThrottlerStore({ cluster, leaseMillis: 15_000, timeoutMillis: 2000 }),
      }),
    }),
  ],
})
export class LimitsModule {}
// end
