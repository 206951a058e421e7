// A store for express-rate-limit on a shared map.

import type { MapAdapterOptions, SharedMap } from './types/map.js'

/** Options of a `RateLimitStore`. */
export interface RateLimitStoreOptions extends MapAdapterOptions {
  /**
   * Limiters with the same prefix share their counts. The default consists of `limit` and `windowMs`, and only one
   * limiter of a process can have each default.
   */
  prefix?: string | undefined
}

/** The current window of a client. */
export interface Usage {
  /** The number of requests. */
  totalHits: number
  /** The end of the window. */
  resetTime: Date
}

/**
 * Counts requests in a map, by default in `express-rate-limit`. Each call rejects if the map is unavailable.
 * The request then fails, unless the limiter has `passOnStoreError`. Give each limiter its own store.
 */
export declare class RateLimitStore {
  /** Opens the map in the background. */
  constructor(options?: RateLimitStoreOptions)
  /** False, because processes share the counts. */
  readonly localKeys: false
  /** The beginning of each key in the map. */
  prefix?: string
  /**
   * Takes the options of the limiter, which calls this. If another limiter has the same default prefix, all calls
   * of this store fail with `invalid_config`, and so does this one if the cluster has started.
   */
  init(options: { windowMs: number; limit?: unknown }): void
  /** Loads a copy, or logs a warning after 2 s if the map is unavailable. Await it before the server listens. */
  load(): Promise<void>
  /** Waits until this process has a copy, or rejects. For a readiness probe. */
  ready: SharedMap['ready']
  /** Returns the window of a client, if it has one. */
  get(key: string): Promise<Usage | undefined>
  /** Counts a request. */
  increment(key: string): Promise<Usage>
  /** Takes a request back. */
  decrement(key: string): Promise<void>
  /** Removes the window of a client. */
  resetKey(key: string): Promise<void>
  /** Removes all windows with this prefix. */
  resetAll(): Promise<void>
}
