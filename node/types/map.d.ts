/// <reference types="node" />

// Shared maps.

import type { Cluster, WaitOptions } from './cluster.js'

/** Options of `Cluster.map`. */
export interface MapOptions {
  /** Capacity: 4 KiB to 16 GiB. An entry counts as its key, its value and 112 bytes. Default: 64 MiB. */
  maxBytes?: number | undefined
  /** Whether a full map removes entries instead of rejecting writes. Default: false. */
  evict?: boolean | undefined
  /** Whether this process keeps a copy, which local reads and watches need. Default: true. */
  copy?: boolean | undefined
  /** Time for which the map works without the arbiter or the voters: 1 s to 1 h. Default: 90 s. */
  leaseMillis?: number | undefined
  /** Timeout of each call through this object: 1 ms to 60 s. Default: 10 s. */
  timeoutMillis?: number | undefined
}

/** Options of the stores for Keyv and express-rate-limit. */
export interface MapAdapterOptions extends MapOptions {
  /** The name of the map. */
  name?: string | undefined
  /** The cluster of the processes. Default: `shared()`. */
  cluster?: Cluster | PromiseLike<Cluster> | undefined
}

/** Options of the calls that create an entry. */
export interface ExpiryOptions extends WaitOptions {
  /** Time after which the entry expires: 1 ms to 3650 days. By default, it never does. */
  ttlMillis?: number | null | undefined
}

/** Options of the calls that can be conditional. */
export interface VersionOptions extends WaitOptions {
  /** The version that the entry must have. 0 stands for no entry. */
  ifVersion?: number | undefined
}

/** An entry of a shared map. */
export interface MapEntry {
  /** The key. */
  readonly key: string
  /** The value. */
  readonly value: Buffer
  /** Above 0, and higher than that of each earlier write to the map. */
  readonly version: number
  /** Time until the entry expires, or null if it never does. */
  readonly ttlMillis: number | null
}

/** A counter after an addition. */
export interface MapCounter<Sum extends number | bigint = number> {
  /** The sum. */
  readonly value: Sum
  /** The version of the entry. */
  readonly version: number
  /** Time until the entry expires, or null if it never does. */
  readonly ttlMillis: number | null
}

/** An event of a watch. `MapEventKind` describes the kinds. */
export type MapEvent =
  | { readonly kind: 'set' | 'removed'; readonly entry: MapEntry }
  | { readonly kind: 'synced' | 'reload' | 'reset'; readonly entry: null }

/** What a node knows about a map that it has opened. */
export interface MapInfo {
  /** The name of the map. */
  readonly name: string
  /** The number of entries. */
  readonly entries: number
  /** What the entries count against `maxBytes`. */
  readonly bytes: number
  /** The capacity that the primary enforces. */
  readonly maxBytes: number
  /** The members that have every acknowledged write: the primary, and then its backups. */
  readonly copies: readonly string[]
  /** Whether this node has a complete copy, listed or not. */
  readonly hasCopy: boolean
  /** How often this node has seen the map start empty because all copies were lost. */
  readonly resets: number
  /** Why calls do not complete, or null if they do. */
  readonly problem: string | null
}

/**
 * A map from text to bytes in the memory of the members. Calls that wait are linearizable. The map
 * stays open until the cluster closes.
 */
export interface SharedMap {
  /** The name of the map. */
  readonly name: string

  /** Waits until the map accepts calls, and this process has its copy. */
  ready(options?: WaitOptions & { timeoutMillis?: number | undefined }): Promise<void>

  /** Returns the entry of a key, or null if there is none. */
  get(key: string, options?: WaitOptions): Promise<MapEntry | null>

  /** Writes an entry, and returns its version, or null if `ifVersion` does not match. */
  set(
    key: string,
    value: string | Uint8Array,
    options?: ExpiryOptions & VersionOptions,
  ): Promise<number | null>

  /** Removes an entry and returns it, to one caller only. */
  delete(key: string, options?: VersionOptions): Promise<MapEntry | null>

  /**
   * Adds to a counter, and returns the sum.
   *
   * Note: The amount is 1 by default. The sum is a bigint if the amount is one. Otherwise a sum that
   * is not a safe integer throws `conflict`, although it was stored.
   */
  add<Amount extends number | bigint = number>(
    key: string,
    amount?: Amount,
    options?: ExpiryOptions,
  ): Promise<MapCounter<Amount extends bigint ? bigint : number>>

  /** Returns the entry of a key from this process's copy, or null if there is none. */
  peek(key: string): MapEntry | null

  /** Returns the entries of this process's copy whose keys begin with a prefix, sorted by key. */
  entries(prefix?: string): MapEntry[]

  /**
   * Watches the keys that begin with a prefix: the existing entries, and then each change, in order.
   *
   * Note: The loop keeps the process alive, and ends when the cluster closes.
   */
  watch(prefix?: string, options?: WaitOptions): AsyncGenerator<MapEvent, void, undefined>
}
