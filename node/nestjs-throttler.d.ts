// A storage for @nestjs/throttler on a shared map.

import type { MapAdapterOptions, SharedMap } from './types/map.js'

/** The current window of a client. */
export interface ThrottlerRecord {
  /** The number of requests. */
  totalHits: number
  /** Seconds until the count starts again. */
  timeToExpire: number
  /** Whether the client has exceeded the limit. */
  isBlocked: boolean
  /** Seconds until the block ends, or 0. */
  timeToBlockExpire: number
}

/** Counts requests in a map, by default in `nestjs-throttler`. A request fails if the map is unavailable. */
export declare class ThrottlerStore {
  /** Opens the map in the background. */
  constructor(options?: MapAdapterOptions)
  /** Loads a copy, or logs a warning after 2 s if the map is unavailable. Nest calls this before the server listens. */
  onApplicationBootstrap(): Promise<void>
  /** Waits until this process has a copy, or rejects. For a readiness probe. */
  ready: SharedMap['ready']
  /** Counts a request. With a `blockMillis` of 0, a block ends with the window. */
  increment(
    key: string,
    windowMillis: number,
    limit: number,
    blockMillis: number,
    throttlerName: string,
  ): Promise<ThrottlerRecord>
}
