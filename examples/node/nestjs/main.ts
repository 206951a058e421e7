// A NestJS application whose replicas share a chat and a rate limit, and of which one writes each report.
// All replicas need the name of their cluster: `export SEAFOAM_CLUSTER_NAME=shop`.

import { setTimeout as sleep } from 'node:timers/promises'

import { Controller, Get, Injectable, Module, type OnModuleDestroy, UseGuards } from '@nestjs/common'
import { NestFactory } from '@nestjs/core'
import { IoAdapter } from '@nestjs/platform-socket.io'
import { Cron, ScheduleModule } from '@nestjs/schedule'
import { ThrottlerGuard } from '@nestjs/throttler'
import { SubscribeMessage, WebSocketGateway } from '@nestjs/websockets'
import { Cluster } from 'seafoam'
import { createAdapter } from 'seafoam/socket.io'
import type { ServerOptions, Socket } from 'socket.io'

import { ClusterModule } from './cluster.module.js'
import { LimitsModule } from './limits.module.js'

let isDatabaseOpen = true

/** Stands for a module that closes its connections at shutdown. */
@Module({})
class DatabaseModule implements OnModuleDestroy {
  onModuleDestroy() {
    isDatabaseOpen = false
  }
}

async function writeReport(scheduled: number) {
  console.log('began', scheduled)
  await sleep(1000) // stands for the work
  if (!isDatabaseOpen) throw new Error('the database is closed')
  console.log('finished', scheduled)
}

@WebSocketGateway()
class Chat {
  @SubscribeMessage('say')
  say(client: Socket, text: string) {
    client.broadcast.emit('said', text)
  }
}

@Controller()
@UseGuards(ThrottlerGuard)
class Greetings {
  @Get()
  greet() {
    return 'hello'
  }
}

// snippet
@Injectable()
class Reports implements OnModuleDestroy {
  private readonly calls = new Set<Promise<boolean>>()
  private isStopping = false

  constructor(private readonly cluster: Cluster) {}

  @Cron('*/2 * * * * *')
  async report() {
    if (this.isStopping) return
    const scheduled = Math.round(Date.now() / 2000) * 2000
    const call = this.cluster.runTask('report', scheduled, () => writeReport(scheduled))
    this.calls.add(call)
    await call.finally(() => this.calls.delete(call))
  }

  // Finishes the tasks before other modules close their database.
  async onModuleDestroy() {
    this.isStopping = true
    await Promise.allSettled(this.calls)
  }
}

class ClusterIoAdapter extends IoAdapter {
  override createIOServer(port: number, options?: ServerOptions) {
    return super.createIOServer(port, { ...options, adapter: createAdapter() })
  }
}

@Module({
  imports: [ClusterModule, DatabaseModule, LimitsModule, ScheduleModule.forRoot()],
  controllers: [Greetings],
  providers: [Chat, Reports],
})
class AppModule {}

async function bootstrap() {
  const app = await NestFactory.create(AppModule)
  app.useWebSocketAdapter(new ClusterIoAdapter(app))
  app.enableShutdownHooks()
  await app.listen(process.env.PORT ?? 3000, '127.0.0.1')
  console.log(await app.getUrl())
}
// end

void bootstrap()
