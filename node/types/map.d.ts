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
  /** The map works for four fifths of this time without the arbiter or the voters: 1 s to 1 h. Default: 90 s. */
  leaseMillis?: number | undefined
  /** Timeout of each call through this object: 1 ms to 60 s. Default: 10 s. */
  timeoutMillis?: number | undefined
}

/** Options of the stores for Keyv, express-rate-limit and NestJS. */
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

  /**
   * Waits until the map accepts calls, and this process has its copy.
   *
   * A new replica should not report that it is ready until this call has returned, because the
   * replica that it replaces may have the only copy of the map.
   *
   * @throws {SeafoamError} `timeout`, whose message gives the reason why the map is not ready.
   */
  ready(options?: WaitOptions & { timeoutMillis?: number | undefined }): Promise<void>

  /**
   * Returns the entry of a key.
   *
   * The result reflects each write that has completed before the call, in any process.
   *
   * Returns null if the key has no entry.
   *
   * @throws {SeafoamError} `invalid_config` unless the key has 1 to 1024 bytes and no NUL;
   * `timeout` if the call does not complete within the map's timeout; `not_available`, immediately,
   * if the map has been unavailable for longer than that timeout and than 5 s; `busy` if too many
   * calls are waiting.
   */
  get(key: string, options?: WaitOptions): Promise<MapEntry | null>

  /**
   * Writes an entry of up to 1 MiB, and returns its version.
   *
   * The entry expires after `ttlMillis`. With `ifVersion`, the call writes only if the entry has
   * that version; the version 0 means that the key must have no entry.
   *
   * Returns null if `ifVersion` does not match.
   *
   * @throws {SeafoamError} the same as `get`; `payload_too_large` for a value of more than 1 MiB;
   * `invalid_config` unless `ttlMillis` is between 1 ms and 3650 days; `busy` if the map is full.
   * After a timeout, a cancellation or a shutdown, the write may have happened.
   */
  set(
    key: string,
    value: string | Uint8Array,
    options?: ExpiryOptions & VersionOptions,
  ): Promise<number | null>

  /**
   * Removes an entry and returns it, to one caller only.
   *
   * With `ifVersion`, the call removes the entry only if it has that version.
   *
   * Returns null if nothing was removed.
   *
   * @throws {SeafoamError} the same as `get`. After a timeout, a cancellation or a shutdown, the
   * entry may have been removed.
   */
  delete(key: string, options?: VersionOptions): Promise<MapEntry | null>

  /**
   * Adds to a counter, and returns the sum.
   *
   * A counter is an entry whose value is a signed 64-bit integer, written in decimal digits. If the
   * key has no entry, the counter starts at 0. `ttlMillis` applies only if the call creates the
   * counter.
   *
   * Note: The amount is 1 by default. The sum is a bigint if the amount is one. Otherwise a sum that
   * is not a safe integer throws `conflict`, although it was stored.
   *
   * @throws {SeafoamError} the same as `set`; `conflict` if the existing value or the sum is not a
   * signed 64-bit integer.
   */
  add<Amount extends number | bigint = number>(
    key: string,
    amount?: Amount,
    options?: ExpiryOptions,
  ): Promise<MapCounter<Amount extends bigint ? bigint : number>>

  /**
   * Changes only the expiry of an entry, and returns its new version.
   *
   * The entry now expires after `ttlMillis`. Without `ttlMillis`, it never expires.
   *
   * Returns null if the key has no entry.
   *
   * @throws {SeafoamError} the same as `get`; `invalid_config` unless `ttlMillis` is between 1 ms
   * and 3650 days. After a timeout, a cancellation or a shutdown, the expiry may have been changed.
   */
  touch(key: string, ttlMillis: number | null, options?: WaitOptions): Promise<number | null>

  /**
   * Returns the entries whose keys begin with a prefix, sorted by key.
   *
   * The result reflects each write that has completed before the call, in any process. A long
   * result is not an atomic snapshot: it can include writes that happen during the call.
   *
   * @throws {SeafoamError} the same as `get`; `not_available` if this process keeps no copy of the
   * map.
   */
  scan(prefix?: string, options?: WaitOptions): Promise<MapEntry[]>

  /**
   * Returns the entry of a key from this process's copy.
   *
   * The copy is usually some milliseconds behind the writes of other processes. While this process
   * cannot reach the others, the copy stays out of date.
   *
   * Returns null if the key has no entry.
   *
   * @throws {SeafoamError} `invalid_config` for a key that is not accepted; `not_available` if this
   * process keeps no copy of the map, or has not loaded its copy yet.
   */
  peek(key: string): MapEntry | null

  /**
   * Returns the entries of this process's copy whose keys begin with a prefix.
   *
   * The entries are sorted by key. A long result is not an atomic snapshot: it can include writes
   * that happen during the call.
   *
   * @throws {SeafoamError} the same as `peek`.
   */
  entries(prefix?: string): MapEntry[]

  /**
   * Reports the entries whose keys begin with a prefix, and then each change, in order.
   *
   * The watch begins when the application first reads from it. While the application does not read,
   * the watch keeps at most 1024 events. If the watch falls too far behind, it starts over and
   * reports the existing entries again. Reading fails with `not_available` if this process keeps no
   * copy of the map.
   *
   * Note: The loop keeps the process alive, and ends when the cluster closes.
   */
  watch(prefix?: string, options?: WaitOptions): AsyncGenerator<MapEvent, void, undefined>
}
