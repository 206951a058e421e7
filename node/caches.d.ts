/// <reference lib="esnext.disposable" />

// Invalidation of caches in all processes.

import type { Cluster } from './types/cluster.js'

/** Options of an `Invalidator`. */
export interface InvalidatorOptions {
  /** Removes one entry from the cache of this process. */
  evict(key: string): unknown
  /**
   * Empties the cache of this process. It is also called whenever entries may be stale: when the other processes
   * have been found, after this process has missed messages or was cut off, when a process that has made invalidations
   * dies, for a message that cannot be read or for which `evict` has failed, and when the cluster closes.
   */
  clear(): unknown
  /** The cluster of the processes. Default: `shared()`. */
  cluster?: Cluster | PromiseLike<Cluster> | undefined
}

/**
 * Removes entries from a cache of which each process has its own copy. It works together with
 * `seafoam.caches.Invalidator` in Python, and does not keep the process alive.
 */
export declare class Invalidator {
  /**
   * Joins the other processes in the background. The name has up to 58 letters, digits and `._:/@-`.
   *
   * @throws {SeafoamError} `invalid_config` for an option that is not accepted.
   */
  constructor(name: string, options: InvalidatorOptions)
  /** Name of the cache. */
  readonly name: string
  /**
   * A number that changes before each call of `evict` or `clear`. A value can be stale if this number changed while it
   * was loaded, so do not store it in that case. Once the cluster has closed, it changes at each read.
   */
  readonly version: number
  /**
   * Resolves when the other processes have been found. Rejects if the cluster cannot start or the group cannot be
   * joined; without this call, that error is an unhandled rejection.
   */
  ready(): Promise<void>
  /**
   * Calls `evict` at once in this process, and then in all others. Resolves when they have received the message,
   * or are gone or too slow. Rejects with `timeout` if the node has not found its cluster, and with `conflict` while
   * it waits for its name; the message then stays queued. A failure is also logged, and is no unhandled rejection.
   *
   * @throws {SeafoamError} `invalid_config` if the key is not a well-formed string.
   */
  invalidate(key: string): Promise<void>
  /** Calls `clear` in all processes. Otherwise it works like `invalidate`. */
  invalidateAll(): Promise<void>
  /** Sends the invalidations that wait, and leaves the group. Can be called more than once. */
  close(): Promise<void>
  /** Calls `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>
}
