// Lets every provider inject the `Cluster`, and leaves when the application shuts down.

import { Global, Module, type OnApplicationShutdown } from '@nestjs/common'
import { Cluster, shared } from 'seafoam'

// snippet
@Global()
@Module({
  providers: [{ provide: Cluster, useFactory: () => shared() }],
  exports: [Cluster],
})
export class ClusterModule implements OnApplicationShutdown {
  constructor(private readonly cluster: Cluster) {}

  async onApplicationShutdown() {
    if (this.cluster.isClosed()) return // the applications of one process share it
    try {
      await this.cluster.leave() // waits for the running tasks
    } finally {
      await this.cluster.close()
    }
  }
}
// end
