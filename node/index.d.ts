/// <reference types="node" />
/// <reference lib="esnext.disposable" />

// The types are hand-kept; test/parity.test.mjs holds them against include/seafoam-api.json.

import type { Cluster, StartConfig } from './types/cluster.js'
import type { ErrorCodeWord, LogLevelWord } from './types/words.js'

export * from './types/cluster.js'
export * from './types/config.js'
export * from './types/events.js'
export * from './types/group.js'
export * from './types/keyring.js'
export * from './types/leadership.js'
export * from './types/map.js'
export * from './types/runs.js'
export * from './types/snapshots.js'
export * from './types/stats.js'
export * from './types/words.js'

/** Version of the package and of the engine in it. */
export declare const version: string
/** Value of `pingMillis` for a node that has not been pinged yet. */
export declare const PING_NO_DATA: -1
/** Value of `pingMillis` for a node whose last ping timed out. */
export declare const PING_TIMED_OUT: -2
/** Value of `datacenter` for a node without a datacenter. */
export declare const DATACENTER_NONE: 255

/**
 * The error of a failed call. Its message says what happened and which values are accepted. Unless
 * the call documents otherwise, a failed call has changed nothing.
 */
export declare class SeafoamError extends Error {
  /** Creates an error with one of these codes, for tests. */
  constructor(code: ErrorCodeWord, message: string, options?: ErrorOptions)
  /** Name of the class, as in stack traces. */
  readonly name: 'SeafoamError'
  /** Kind of the failure. All languages have the same codes. */
  readonly code: ErrorCodeWord
  /**
   * Whether a `timeout` came early, because the member has died, has left, is unreachable or has lost
   * the request. It may have handled the message nevertheless.
   */
  readonly isMemberGone: boolean
  /** The code with which the handler of a request has rejected it, or null if it gave none. */
  readonly applicationCode: number | null
  /**
   * Returns the error that the handler of a request throws to give its caller a code. The caller gets
   * `not_available` with that `applicationCode`. Nothing is logged or counted.
   *
   * @throws {SeafoamError} `invalid_config` unless the code is a signed number of 32 bits other than 0.
   */
  static application(code: number, message: string, options?: ErrorOptions): SeafoamError
}

/**
 * Returns the cluster of this process, and starts it at the first call. All libraries get the same
 * cluster, by `import` and by `require`. Each worker thread has its own.
 *
 * `listenPort` is 9999-10030 by default, or any free port if these are in use. Later calls can
 * repeat settings or leave them out. The node leaves when the process exits, unless a
 * signal without a handler kills it. `close` ends the cluster for all of its users; the next call
 * starts a new one, with the earlier settings if it gives none.
 *
 * @throws {SeafoamError} `invalid_config` if a setting contradicts those of the running cluster, and
 * what `Cluster.start` throws.
 */
export declare function shared(config?: StartConfig): Promise<Cluster>

/**
 * Returns the address of this machine.
 *
 * The result is the local address that the default route uses. If there is no default route, the
 * call prefers global addresses to private ones, private addresses to link-local ones, and IPv6 to
 * IPv4.
 *
 * Returns null if the machine has only loopback addresses.
 *
 * @throws {SeafoamError} `invalid_address` if there is no default route and the system does not
 * list its addresses.
 */
export declare function localIp(): string | null
/**
 * Creates an encryption key: 32 random bytes in base64.
 *
 * Give the same key to all nodes, either in the setting `keys` or in the file that `keysFile`
 * names.
 *
 * @throws {SeafoamError} `internal` if the system provides no random bytes.
 */
export declare function generateKey(): string
/** Returns the wall clock in milliseconds since the epoch. */
export declare function nowMillis(): number
/**
 * Writes a line of the application to seafoam's log.
 *
 * The call does not wait for the logger.
 *
 * @throws {SeafoamError} `invalid_config` if the level does not exist or the text is not accepted.
 */
export declare function log(level: LogLevelWord | number, text: string): void
/** Returns the threshold of the log. */
export declare function logLevel(): LogLevelWord
/**
 * Sets the threshold of the log for the whole process.
 *
 * Log lines with a lower level are not created.
 *
 * @throws {SeafoamError} `invalid_config` if the level does not exist.
 */
export declare function setLogLevel(level: LogLevelWord | number): void
/**
 * Sets the function that receives the log lines of the process.
 *
 * The function also receives the lines of clusters that have no logger of their own. Passing null
 * restores the default logger.
 *
 * Note: The default writes to standard error. The logger is called on this thread, and the last
 * thread that sets one receives the lines. If more than 1024 lines wait, further lines are lost.
 */
export declare function setLogger(logger: ((level: LogLevelWord, text: string) => void) | null): void
