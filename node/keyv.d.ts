/// <reference types="node" />

// A storage adapter for Keyv on a shared map.

import { EventEmitter } from 'node:events'

import type { MapAdapterOptions, SharedMap } from './types/map.js'

/**
 * Stores the entries of Keyv 5 or 6 in a map, by default in `keyv`. Each call rejects if the map is unavailable.
 * Keyv 5 passes that error on only with its option `throwOnErrors`. Give each Keyv its own store.
 */
export declare class KeyvStore extends EventEmitter {
  /** Opens the map in the background. */
  constructor(options?: MapAdapterOptions)
  /** For Keyv. */
  opts: { dialect: string }
  /** The namespace, which Keyv 5 sets. */
  namespace?: string | undefined
  /** Loads a copy, or logs a warning after 2 s if the map is unavailable. Await it before the server listens. */
  load(): Promise<void>
  /** Waits until this process has a copy, or rejects. For a readiness probe. */
  ready: SharedMap['ready']
  /** Returns the serialized value. */
  get<Value = string>(key: string): Promise<Value | undefined>
  /** Returns the serialized value of each key. */
  getMany<Value = string>(keys: string[]): Promise<(Value | undefined)[]>
  /** Stores a serialized value, optionally for `ttl` milliseconds. An oversized one removes the old value. */
  set(key: string, value: string, ttl?: number): Promise<void>
  /** Removes an entry. Only one of concurrent callers gets true. */
  delete(key: string): Promise<boolean>
  /**
   * Removes entries, and returns whether all of them existed. Keyv 6 therefore reports false for all keys if one is
   * missing.
   */
  deleteMany(keys: string[]): Promise<boolean>
  /** Removes the entries of the namespace. */
  clear(): Promise<void>
  /**
   * Yields the keys and the serialized values of a namespace. For a key above 1024 bytes, it yields the first 200
   * characters and a hash.
   */
  iterator(namespace?: string): AsyncGenerator<[string, string], void>
}
