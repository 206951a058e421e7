// An adapter and an emitter for Socket.IO 4.8 or later.

import type { Adapter } from 'socket.io-adapter'

import type { Cluster } from './types/cluster.js'

/** Options of `createAdapter`. */
export interface AdapterOptions {
  /** The cluster of the servers. Default: `shared()`. */
  cluster?: Cluster | PromiseLike<Cluster> | undefined
  /** Name of the group. Servers with the same group share their events, even within a process. Default: `socket.io`. */
  group?: string | undefined
  /** Receives only the events of rooms with clients in this process. Joins then wait for the other servers. Default: false. */
  routeByRoom?: boolean | undefined
}

/** Options of `createEmitter`. */
export type EmitterOptions = Omit<AdapterOptions, 'routeByRoom'>

/**
 * Returns an adapter that connects the Socket.IO servers of all processes: `io.adapter(createAdapter())`.
 *
 * Events wait until the other servers are found, and `io.close()` resolves when they have been sent. Later events
 * still reach the other servers, until the cluster closes. If the cluster cannot start or the group cannot be joined,
 * the error is an unhandled rejection.
 *
 * @throws {SeafoamError} `invalid_config` for an option that is not accepted.
 */
export declare function createAdapter(
  options?: AdapterOptions | Cluster | PromiseLike<Cluster>,
): typeof Adapter

/** The adapter of a namespace: `io.of('/').adapter as GroupAdapter`. */
export interface GroupAdapter extends Adapter {
  /** Returns the rooms of all servers. It costs as much as `fetchSockets()`. */
  allRooms(): Promise<Set<string>>
}

/** A selection of the clients of all servers. The methods have the meaning of those of a Socket.IO server. */
export interface Emitter {
  /** The same as `to`. */
  in(rooms: string | readonly string[]): Emitter
  /** Selects a namespace. Default: `/`. */
  of(namespace: string): Emitter
  /** Selects the clients in these rooms. */
  to(rooms: string | readonly string[]): Emitter
  /** Excludes the clients in these rooms. */
  except(rooms: string | readonly string[]): Emitter
  /** Lets clients that are not ready miss the event. */
  readonly volatile: Emitter
  /** Sets whether the event is compressed for the clients. */
  compress(compress: boolean): Emitter
  /**
   * Sends an event to the selected clients.
   *
   * @throws {SeafoamError} `invalid_config` for a reserved name or an acknowledgement callback.
   */
  emit(event: string, ...values: unknown[]): true
  /** Sends an event to the servers. Throws as `emit` does. */
  serverSideEmit(event: string, ...values: unknown[]): void
  /** Adds the selected clients to rooms. */
  socketsJoin(rooms: string | readonly string[]): void
  /** Removes the selected clients from rooms. */
  socketsLeave(rooms: string | readonly string[]): void
  /** Disconnects the selected clients from the namespace, and with `close` closes their connections. */
  disconnectSockets(close?: boolean): void
  /** Sends the waiting events, and ends the emitter with all its selections. */
  close(): Promise<void>
  /** The same as `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>
}

/**
 * Returns an emitter for a process without a Socket.IO server. It joins the servers as `createAdapter` does.
 *
 * Once the cluster has started, queued events are sent even at `process.exit()`. An earlier exit loses them, with a
 * warning.
 *
 * @throws {SeafoamError} `invalid_config` for an option that is not accepted.
 */
export declare function createEmitter(options?: EmitterOptions | Cluster | PromiseLike<Cluster>): Emitter
