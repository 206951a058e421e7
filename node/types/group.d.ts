// Groups of members that exchange ordered messages, requests and answers.

import type { WaitOptions } from './cluster.js'
import type {
  AnswerEvent,
  ClosedEvent,
  LaggedEvent,
  MemberEvent,
  MessageEvent,
  RequestEvent,
  StateEvent,
  WorkEvent,
} from './events.js'
import type { Node, NodeArgument, Receipt } from './snapshots.js'

/** Options of `cluster.group()`. */
export interface GroupOptions {
  /**
   * Whether this program exchanges its state with other members that do so: when it joins, after the
   * network was cut, and once a minute. `serve` then needs the functions `state` and `merge`.
   * Default: false.
   */
  sharesState?: boolean | undefined
  /**
   * False for a program that only sends. It need not read: other members send it nothing, nobody waits for
   * it, and it owns no keys. Default: true.
   */
  reads?: boolean | undefined
}

/** Options of `Group.post` and `Group.publish`. */
export interface RecipientOptions {
  /** The members that get the message. This node and nodes that are no members are skipped. Default: all. */
  to?: Iterable<NodeArgument> | undefined
}

/** Options of calls that wait for other members of a group. */
export interface GroupWaitOptions extends WaitOptions {
  /** Timeout in milliseconds. Default: 30000 for `ready`, 5000 for `request`, none for `publish` and `send`. */
  timeoutMillis?: number | undefined
}

/** Options of `Group.serve`. */
export interface ServeOptions extends WaitOptions {
  /** Whether the exception of a function other than `request` ends `serve`. Default: false. */
  stopOnError?: boolean | undefined
  /** Whether waiting for events of the group keeps the process alive. Default: true. */
  ref?: boolean | undefined
}

/** An event of a group. Ignore types that you do not know, because later versions may add some. */
export type GroupEvent =
  | MessageEvent
  | RequestEvent
  | StateEvent
  | WorkEvent
  | MemberEvent
  | LaggedEvent
  | ClosedEvent

/** Functions that `Group.serve` calls. They can be asynchronous. */
export interface GroupHandlers {
  /** Receives a message. */
  message?: ((sender: Node, bytes: Buffer) => unknown) | undefined
  /** Returns the answer to a request. An exception becomes the error of the member that asked. */
  request?: ((sender: Node, bytes: Buffer) => string | Uint8Array | Promise<string | Uint8Array>) | undefined
  /** Returns the state of this program. */
  state?: (() => string | Uint8Array | Promise<string | Uint8Array>) | undefined
  /** Merges the state of another member. */
  merge?: ((node: Node, bytes: Buffer) => unknown) | undefined
  /** Receives the keys on which this program works from now on, and no longer. */
  work?: ((added: readonly string[], removed: readonly string[]) => unknown) | undefined
  /** Receives members that join the group, and that leave it or die. */
  member?: ((node: Node, joined: boolean) => unknown) | undefined
  /**
   * Receives the number of messages that this program missed, because it did not read for too long or was cut
   * off. 0: an unknown number. Without this function, `serve` logs a warning.
   */
  lagged?: ((missed: number) => unknown) | undefined
}

/**
 * This program's membership in a group, as `cluster.group()` returns it.
 *
 * Only members of the group exchange messages. Messages can have any size up to 64 MiB. Each member
 * receives those of a sender in the order in which they were sent, and none twice.
 *
 * Call `serve` with functions for what arrives, or read the events with `for await`. A program that does
 * not read for too long misses messages, and gets a `lagged` event.
 */
export interface Group {
  /** Name of the group. */
  readonly name: string
  /** Returns the members of the group, including this node, sorted by name. */
  members(): Node[]
  /**
   * Waits until the group has `minMembers` members, including this node. If it shares state and has
   * other members, also waits until this program has merged the state of one.
   *
   * @throws {SeafoamError} `timeout`.
   */
  ready(minMembers: number, options?: GroupWaitOptions): Promise<void>
  /**
   * Waits until the other members are found, or it is clear that there are none: for 3 s after the start
   * at most. If the group shares state, also waits for that. A later message reaches all members that were
   * running when this node started.
   *
   * @throws {SeafoamError} `timeout`.
   */
  ready(options?: GroupWaitOptions): Promise<void>
  /** Returns the owner of a key as `cluster.owner` does, among the members that read. Null if there is none. */
  owner(key: string | Uint8Array): Node | null
  /**
   * Sends a message to all other members. Resolves when the program of each member has room for it,
   * or the member is gone. The receipt names both. It also names as missing a member whose program has
   * not read for 0.1 s; the message still waits for it. With `timeoutMillis`, waits that long for every
   * member. Messages of the same turn of the event loop are sent and confirmed together.
   *
   * Aborting the signal does not stop the message.
   *
   * @throws {SeafoamError} `payload_too_large`, or `busy` if 64 MiB wait for a member: nothing was
   * sent.
   */
  publish(payload: string | Uint8Array, options?: GroupWaitOptions & RecipientOptions): Promise<Receipt>
  /**
   * Sends a message to all other members and returns at once.
   *
   * @throws {SeafoamError} `payload_too_large`, `busy`, as `publish`.
   */
  post(payload: string | Uint8Array, options?: RecipientOptions): void
  /**
   * Sends a message to one member. Resolves when its program has room for the message, or has not read for
   * 0.1 s; the message still waits for it. With `timeoutMillis`, waits that long for room, and rejects with
   * `timeout` if there is none.
   *
   * @throws {SeafoamError} `unknown_node` if the node is not a member of the group, `timeout` if it
   * has died or left before, `payload_too_large`, `busy`.
   */
  send(node: NodeArgument, payload: string | Uint8Array, options?: GroupWaitOptions): Promise<void>
  /**
   * Sends a request to one member and returns its answer.
   *
   * @throws {SeafoamError} `timeout` if the member has died, has left or did not answer in time,
   * `not_available` if its program refused to answer, and what `send` throws.
   */
  request(node: NodeArgument, payload: string | Uint8Array, options?: GroupWaitOptions): Promise<Buffer>
  /**
   * Sends a request to all other members: `for await (const answer of group.ask('load?'))`.
   *
   * Yields one event for each member, as they arrive. The answer of a member that dies, leaves,
   * refuses, or does not answer in time has an `error`.
   *
   * @throws {SeafoamError} `payload_too_large`, `busy`.
   */
  ask(
    payload: string | Uint8Array,
    options?: { timeoutMillis?: number | undefined },
  ): AsyncGenerator<AnswerEvent, void, undefined>
  /**
   * Replies to the `request` or `state` event with this `id`. Does nothing if the program has
   * replied, or if the other member is gone. With the `id` of a `work` event and no bytes, confirms
   * that this program has stopped to work on the removed keys of `shareExclusively`.
   *
   * @throws {SeafoamError} `payload_too_large`, or `busy` if 64 MiB of answers wait for that member.
   */
  reply(id: number, payload: string | Uint8Array): void
  /**
   * Refuses to answer a request. The member that sent it gets the error `not_available`. With the `id` of a
   * `state` event, reports that the exchange has failed, so that it is repeated later. With that of a `work`
   * event, gives the keys of this program to other members.
   */
  refuse(id: number, reason: string): void
  /**
   * Counts an event that this program could not handle, for the statistic `groupFailures`. `serve` does this
   * for each function that fails.
   */
  countFailure(): void
  /**
   * Shares keys with the other members that call this with the same keys, such as feeds to poll. A
   * `work` event reports which keys this program works on from now on, and which no longer.
   *
   * Each member gets a number of keys in proportion to its `weight`, 1 to 100. After a cut of the
   * network, both sides work on all keys, so the work must do no harm if it is done twice. A new
   * list replaces the earlier one. An empty one ends the work of this program.
   *
   * @throws {SeafoamError} `invalid_config` for a key or a weight that is not accepted.
   */
  share(keys: Iterable<string>, weight?: number): void
  /**
   * Shares keys so that one member at most works on each, also while the network is cut. The leader of
   * the cluster assigns them, so this needs lighthouses, except on one Linux machine.
   *
   * A `work` event reports changes. Other members get the removed keys when the function `work` of
   * `serve` is done. If you read events yourself, call `reply(event.id, '')` when the program has
   * stopped. A member that is lost loses its keys after 7 s (with the default `leaderLeaseMillis`). Send
   * the result of `token` with each write, so that the store can refuse late ones. When the program leaves,
   * a last `work` event removes all of its keys.
   *
   * @throws {SeafoamError} `not_available` if no node can lead, or if each datacenter has a leader of its
   * own; `conflict` if this program shares keys with `share`; what `share` throws.
   */
  shareExclusively(keys: Iterable<string>, weight?: number): void
  /**
   * Returns the fencing token to send with writes about a key of exclusive work, or null if this program
   * must not work on the key now. Each later worker of the key has a higher token. Tokens are safe integers.
   */
  token(key: string): number | null
  /**
   * Returns a fencing token of 63 bits, for stores that already have such numbers. Otherwise like `token`,
   * whose result is this number divided by 2048, rounded down. Do not mix the two in one store.
   */
  fence(key: string): bigint | null
  /**
   * Leaves the group. The other members learn this at once. The events end some tenths of a second later,
   * after those that have arrived, and `serve` resolves when it has handled them and answered the requests.
   * Can be called more than once.
   */
  leave(): void
  /**
   * Calls these functions for what arrives, until the group or the cluster ends. They run one after the
   * other. Only requests do not wait for each other, and for other functions no longer than 20 ms.
   *
   * An exception costs only the event: it is logged and counted. That of `request` is also the error of the
   * member that asked. With `stopOnError`, an exception of another function rejects the promise.
   *
   * The process leaves the group when `serve` ends. If the signal is aborted, it leaves first, handles what
   * still arrives, finishes all answers and then rejects with the signal's reason, after 10 s at most.
   *
   * @throws {SeafoamError} `closed` if the cluster closes itself, for example because its name is taken.
   */
  serve(handlers: GroupHandlers, options?: ServeOptions): Promise<void>
  /** Reads what arrives. The last event is of the type `closed`. */
  [Symbol.asyncIterator](): AsyncGenerator<GroupEvent, void, undefined>
  /** Leaves the group, and waits until `serve` has ended, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>
}
