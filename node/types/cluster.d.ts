/// <reference types="node" />
/// <reference lib="esnext.disposable" />

// The cluster.

import type { Config, LiveKey, Settings } from './config.js'
import type {
  BroadcastEvent,
  CallbackHandle,
  EventOf,
  EventOptions,
  EventStream,
  StatusEvent,
} from './events.js'
import type { Group, GroupOptions } from './group.js'
import type { Keyring } from './keyring.js'
import type { JobOptions, LeadershipOptions, Tenure } from './leadership.js'
import type { Joined, Lease, Node, NodeArgument, Receipt, Validity, Why } from './snapshots.js'
import type { Stats } from './stats.js'
import type { EventKindWord, LogLevelWord, NodeRankWord, NodeStatusWord } from './words.js'

/** Options of all calls that wait. */
export interface WaitOptions {
  /**
   * Ends the wait when it is aborted: the promise rejects with the signal's reason, at once if the
   * signal is aborted already. An operation that has begun, such as a leave, can continue. A
   * cluster that was starting is closed.
   */
  signal?: AbortSignal | undefined
}

/** A status that a node can change to. */
export type NewStatus = Exclude<NodeStatusWord, 'unknown'>

/** Options of `claim`. */
export interface ClaimOptions extends WaitOptions {
  /** Time for which the name stays claimed if the call wins: 1 s to 3650 days. Default: 35 days. */
  rememberMillis?: number | undefined
  /** Maximum time to wait for a decision. Default: 30 000. */
  timeoutMillis?: number | undefined
}

/**
 * Argument of `Cluster.start`: the configuration, and callbacks that are installed before the
 * start.
 */
export type StartConfig = Config & {
  /** Callbacks by type of event, as `on` installs them. */
  on?:
    | ({ [Type in EventKindWord]?: ((event: EventOf<Type>) => unknown) | null | undefined } & {
        [Status in NewStatus]?: ((event: StatusEvent) => unknown) | null | undefined
      })
    | null
    | undefined
  /** Receives the log lines of this cluster, those of the start included, as `setLogger` does. */
  logger?: ClusterLogger | null | undefined
  /**
   * Receives what callbacks throw, and the reasons of promises that they reject, with the event.
   * Without it, they are logged. An error that this function throws is an uncaught exception, so
   * `(error) => { throw error }` lets a test fail.
   */
  onCallbackError?: ((error: unknown, event: Event) => unknown) | null | undefined
}

/** One line of the log of a cluster. */
export interface LogRecord {
  /** Severity of the line. */
  readonly level: LogLevelWord
  /** Text of the line, without a line end. */
  readonly text: string
  /** Name of the cluster. */
  readonly cluster: string
  /** Name of the local node. Empty until the node has one. */
  readonly node: string
}

/**
 * What can receive the log of a cluster: a function, or an object with these methods, such as `console`
 * or a logger of pino or winston. If the object has a method `child`, `cluster` and `node` are fields
 * of a child logger; otherwise they are the second argument.
 */
export type ClusterLogger =
  | ((record: LogRecord) => unknown)
  | { [Method in 'debug' | 'info' | 'warn' | 'error']: (text: string, origin?: object) => unknown }

/** Options of `join`. */
export interface JoinOptions extends WaitOptions {
  /** Time for the answers, in milliseconds. Default: 5000. */
  timeoutMillis?: number | undefined
}

/** Options of `leave`. */
export interface LeaveOptions extends WaitOptions {
  /** Time for the other members to acknowledge the announcement, in milliseconds. Default: 5000. */
  timeoutMillis?: number | undefined
}

/** Options of `broadcastWithReceipt`. */
export interface ReceiptOptions extends WaitOptions {
  /** Time for the members to confirm the broadcast, in milliseconds. Default: 5000. */
  timeoutMillis?: number | undefined
}

/** Options of `ready`. */
export interface ReadyOptions extends WaitOptions {
  /** Minimum number of healthy members, including this node. */
  minMembers?: number | undefined
  /**
   * Whether to wait until `isValid()` returns true as well. The call fails with `not_valid`, at
   * once, if the configuration does not allow the cluster to become valid.
   */
  valid?: boolean | undefined
  /** Time until the call fails with `timeout`, in milliseconds. Default: 30000. */
  timeoutMillis?: number | undefined
}

/**
 * This node's membership in a cluster.
 *
 * Methods that return a promise wait for other nodes or for the system, and keep the process alive
 * while they wait. All other methods return at once. An open cluster does not keep the process
 * alive, unless `ref()` was called.
 *
 * After `close()`, every method fails with `closed`, unless its description says otherwise.
 */
export declare class Cluster {
  private constructor()

  /**
   * Starts a node: binds its sockets, starts to probe other members, and joins the cluster in the
   * background. An unreachable seed is not an error. The node keeps trying to reach it.
   *
   * Callbacks in `on` receive every event, including messages that arrive while the node starts.
   * The first call follows after the promise has resolved.
   *
   * ```ts
   * const on = { message: (event) => handle(event.bytes) }
   * const cluster = await Cluster.start({ ...config, on })
   * ```
   *
   * @throws {SeafoamError} `invalid_config`, `key_required`, `address_in_use`, `invalid_address`,
   * or `resolve_failed` if `advertiseAddress` cannot be resolved. Nothing is left running.
   */
  static start(config?: StartConfig, options?: WaitOptions): Promise<Cluster>

  /**
   * Waits until the cluster has `minMembers` healthy members, including this node.
   *
   * Without `minMembers` and `valid`, waits until the other members are found or it is clear that there
   * are none: for 3 s after the start at most. This form also resolves at the timeout.
   *
   * @throws {SeafoamError} `timeout`: the message contains the number of members, the missing
   * lighthouses, and what is known of each seed. `not_valid`, at once, if `valid` is set and the configuration does not allow the
   * cluster to become valid.
   */
  ready(options?: ReadyOptions): Promise<void>
  /**
   * Waits until the cluster has `minMembers` healthy members, including this node. Takes the other
   * options as a second argument.
   *
   * @throws {SeafoamError} `timeout`, `not_valid`.
   */
  ready(minMembers: number, options?: Omit<ReadyOptions, 'minMembers'>): Promise<void>

  /**
   * Announces to the other members that this node leaves. They report it as `left` and not as
   * `dead`.
   *
   * Resolves when enough members have acknowledged the announcement, or if no other member is
   * reachable. Methods that read the state of the cluster work until `close()`. This method can be
   * called more than once.
   *
   * @throws {SeafoamError} `timeout` if too few members acknowledged the announcement in time. The
   * node no longer takes part in the cluster in this case either.
   */
  leave(options?: LeaveOptions): Promise<void>

  /**
   * Stops the node and releases its sockets and timers. This takes much less than a second, or up
   * to two seconds if the disk of `stateDir` does not respond. If a `leave()` is in progress, it
   * has another 500 ms to reach other members. Without an earlier `leave()`, the other members
   * regard the node as crashed.
   *
   * Subscriptions end with a `closed` event. Callbacks receive the events that are still waiting,
   * for 1 s at most, and are not called after the promise has resolved. This method can be called
   * more than once, and from a callback.
   */
  close(): Promise<void>

  /**
   * Leaves the cluster and closes it, for `await using`. It does not fail if the other members do
   * not answer.
   */
  [Symbol.asyncDispose](): Promise<void>

  /**
   * Makes the cluster keep the process alive, as a server does, until `unref()` or until the
   * cluster is closed. This is for programs that only use callbacks. Further calls change nothing.
   */
  ref(): this
  /**
   * Makes the cluster no longer keep the process alive. This is the initial state, but without this call
   * the log warns if the process runs out of work while callbacks wait.
   */
  unref(): this

  /** Returns whether the cluster was closed, by `close()` or by itself. */
  isClosed(): boolean

  /** Returns this node. */
  localNode(): Node
  /**
   * Returns every node in the table, sorted by name. A node that has left stays in the table for 60
   * s. A dead node stays until it is removed (`forgetDeadAfterSeconds`).
   */
  allNodes(): Node[]
  /** Returns the nodes that are alive or suspected, including this node, sorted by name. */
  healthyNodes(): Node[]
  /** Returns the node with this name or address, or null if the table does not contain it. */
  node(node: NodeArgument): Node | null

  /**
   * Adds a node by its address: `host`, `host:port` or `[v6]:port`. Without a port, the
   * `listenPort` of this node is used, or 9999 if that is 0.
   *
   * Returns at once. Until the node answers, its status is `unknown` and its address serves as its
   * name. The event `node` reports its answer.
   *
   * @throws {SeafoamError} `invalid_address`; `busy` if the table is full.
   */
  addNode(address: string): Node
  /**
   * Contacts addresses at once. Waits until each has answered or failed, or until the timeout.
   * Returns the members that answered, and for each of the other addresses the reason.
   *
   * An address is written as for `addNode`. A host name counts as reached as soon as one of its
   * addresses answers. The address of this node itself is left out. Missing answers are not an
   * error, and those addresses are not contacted again.
   *
   * @throws {SeafoamError} `invalid_address` if a text is not an address, `invalid_config` for more
   * than 256 addresses, `busy` if other calls are contacting too many. Nobody was contacted.
   */
  join(addresses: readonly string[], options?: JoinOptions): Promise<Joined>
  /**
   * Removes a node from the table of this node only, and returns it. The node returns to the table
   * if it sends a packet.
   *
   * @throws {SeafoamError} `unknown_node`; `invalid_address` for the local node.
   */
  removeNode(node: NodeArgument): Node
  /**
   * Removes a member that is dead or has left from the tables of all members, and returns it. A member
   * that still runs joins again.
   *
   * @throws {SeafoamError} `unknown_node`; `invalid_config` if the member is healthy.
   */
  forget(node: NodeArgument): Node
  /**
   * Pings a node and returns the round-trip time in milliseconds. The node can be a member, or the
   * address of a node that is not a member.
   *
   * @throws {SeafoamError} `timeout`; `unknown_node` if `node` is neither a member nor an address;
   * `resolve_failed`, `busy`.
   */
  pingNode(node: NodeArgument, options?: WaitOptions): Promise<number>
  /**
   * Reports the status of another member to the cluster. `dead` and `suspected` start a suspicion,
   * which the member can refute. `alive` starts a probe.
   *
   * Omit `rank` and `datacenter`: the call rejects them, because only the member itself can change
   * them.
   *
   * @throws {SeafoamError} `unknown_node`; `invalid_config` for the local node, for any other
   * status, or if `rank` or `datacenter` is given.
   */
  updateNodeStatus(
    node: NodeArgument,
    status: NodeStatusWord | number,
    options?: { rank?: NodeRankWord | number | undefined; datacenter?: number | undefined },
  ): void
  /**
   * Sets the local timestamp of a node to the current time.
   *
   * @throws {SeafoamError} `unknown_node`.
   */
  touchNode(node: NodeArgument): void

  /**
   * Sends a payload to every other healthy member and returns the label of the broadcast
   * (`ip:port:index`, unique until this node restarts). Text is sent as UTF-8.
   *
   * Each member receives the broadcast at most once. Broadcasts can arrive out of order. They are
   * meant for short notices, such as the key of a cache entry that has changed. A payload can have
   * up to `maxBroadcastBytes`: 256 bytes by default, 1024 at most. The queue of a node holds 1024
   * broadcasts, which is enough for about a hundred per second. For longer or more frequent
   * payloads, call `send` for each of `healthyNodes()`.
   *
   * @throws {SeafoamError} `payload_too_large`; `busy` if the queue is full. Nothing was sent.
   */
  broadcast(payload: Uint8Array | string): string
  /**
   * Sends a broadcast and waits until every member has confirmed it, has died or has left, or until
   * the timeout. The receipt lists the members that confirmed it and those that did not.
   *
   * Only members that are healthy at the time of the call count. Missing confirmations are not an
   * error. A signal ends the wait, but not the broadcast.
   *
   * @throws {SeafoamError} `payload_too_large`; `busy` if the queue is full or 64 receipts are
   * pending. Nothing was sent.
   */
  broadcastWithReceipt(payload: Uint8Array | string, options?: ReceiptOptions): Promise<Receipt>
  /**
   * Sends a payload of at most 64 KiB to one node, which receives it at most once, as event
   * `message`. The node can be a member, or the address of a node that is not a member yet. Text is
   * sent as UTF-8.
   *
   * Resolves when the node has acknowledged the message. The message is repeated for 5 s, or until
   * the node is dead or has left. Messages can arrive out of order. If the receiving program reads
   * too slowly, its event queue can still drop the message and report `lagged`.
   *
   * @throws {SeafoamError} `payload_too_large`, `unknown_node`, `resolve_failed`; `busy` if too
   * many messages are waiting; `timeout` if the message was not acknowledged, although the node may
   * have received it.
   */
  send(node: NodeArgument, payload: Uint8Array | string, options?: WaitOptions): Promise<void>

  /**
   * Returns the leader that was last announced, or null.
   *
   * The answer can be out of date. To make sure that only one node acts, check `isLeader()` on the
   * leader itself, and send the term of its lease with every write so that the store can reject
   * older terms.
   */
  leader(): Node | null
  /**
   * Returns whether this node leads the cluster, or a job, at this instant. Each call reads the clock.
   * Returns false after `close()`.
   *
   * @throws {SeafoamError} `invalid_config` if the name of the job is not accepted.
   */
  isLeader(options?: JobOptions): boolean
  /**
   * Returns this node's lease for the cluster, or for a job, at this instant. Returns null if this node
   * does not lead it.
   *
   * @throws {SeafoamError} `invalid_config` if the name of the job is not accepted.
   */
  lease(options?: JobOptions): Lease | null
  /**
   * Gives up the lead. This node does not lead from the moment of the call.
   *
   * Resolves when a majority of the lighthouses has confirmed it, so that another node can be
   * elected at once.
   *
   * @throws {SeafoamError} `not_leader`.
   */
  resign(options?: WaitOptions): Promise<void>
  /**
   * Hands the lead over to another node. Resolves when that node leads.
   *
   * @throws {SeafoamError} `not_leader`, `unknown_node`, or `invalid_config` if the node is not
   * alive or not eligible: nothing has changed. `timeout` if the node did not become the leader
   * within 3 s: this node no longer leads either, and a new election follows.
   */
  transferLeadership(node: NodeArgument, options?: WaitOptions): Promise<void>

  /**
   * Returns the tenures of this node, one after the other. If the node leads already, the current
   * tenure is the first.
   *
   * When the loop continues or ends, the node gives up the lead, unless `resign` is false. The loop
   * ends when the cluster is closed.
   *
   * ```ts
   * for await (const tenure of cluster.leadership()) await work(tenure.term, tenure.signal)
   * ```
   *
   * With `job`, the tenures are those of that job. The node asks for the job while the loop waits.
   * Another node can begin as soon as the loop continues or ends, so the work must have stopped by then.
   *
   * @throws {SeafoamError} `invalid_config` if the name of the job is not accepted; `not_valid` in the
   * first iteration if this node can never lead; `busy` if 1024 calls are waiting or this node has too
   * many jobs. Also throws the reason of an aborted signal.
   */
  leadership(options?: LeadershipOptions): AsyncGenerator<Tenure, void, undefined>

  /**
   * Claims a name of 1 to 1024 bytes. Resolves to true for the first caller in the cluster, and to false
   * for all others while the claim is remembered. Two calls in one process are two callers.
   *
   * With lighthouses, a majority of them decides. Without them, the healthy members decide, and each side
   * of a network partition can have a winner.
   *
   * The name stays claimed if the winner crashes. If the signal is aborted during the call, the claim can
   * still win, although no caller gets true.
   *
   * @throws {SeafoamError} `timeout`; `invalid_config` for a name or a time that is not accepted; `busy` if
   * too many claims are remembered or undecided. The call has not won then, and can be repeated.
   */
  claim(name: string, options?: ClaimOptions): Promise<boolean>

  /**
   * Joins the group with this name: 1 to 64 letters, digits and `._:/@-`. The names of all groups of
   * a node can take up to 200 bytes, each with 6 more.
   *
   * @throws {SeafoamError} `invalid_config` for a name that is not accepted, `conflict` if this
   * cluster has joined the group, `busy` if the names are too long.
   */
  group(name: string, options?: GroupOptions): Group

  /**
   * Sets what receives the log lines of this cluster, on this thread, instead of the logger of the
   * process. Null returns them to that one. To receive the lines of the start as well, give the option
   * `logger` to `Cluster.start`.
   *
   * If the logger is too slow, lines are dropped and counted (`logLinesLost`). `setLogLevel` selects
   * the lines that are created, for the whole process.
   *
   * @throws {SeafoamError} `closed`.
   */
  setLogger(logger: ClusterLogger | null): void

  /** Returns the keys that encrypt this cluster's traffic. */
  keyring(): Keyring

  /**
   * Returns the state of the quorum: which lighthouses this side of a partition includes, and how
   * many are needed. The event `validity` reports changes.
   */
  validity(): Validity
  /**
   * Returns whether this side of a partition has a quorum of the lighthouses at this instant. Each
   * call reads the clock. Returns false after `close()`.
   *
   * This is the view of one node. It does not prevent two nodes from acting at the same time: use
   * the leader's lease and its term for that.
   */
  isValid(): boolean

  /**
   * Opens a subscription to the events that follow this call.
   *
   * The first subscription to broadcasts or messages also receives those that arrived earlier,
   * within the limits that `docs/events.md` describes. To receive every event, pass callbacks to
   * `Cluster.start`.
   *
   * @throws {SeafoamError} `invalid_config` if an option is not accepted, `busy` if too many
   * subscriptions are open, `closed`. Also throws the reason of a signal that is aborted already.
   */
  events<Type extends EventKindWord = EventKindWord>(options?: EventOptions<Type>): EventStream<Type>

  /**
   * Installs a callback for one type of event. It is called on this thread for the events that
   * follow. The first callback for broadcasts or messages also receives those that arrived earlier,
   * within the limits that `docs/events.md` describes.
   *
   * If the callback throws or its promise rejects, the error is logged and the callback stays
   * installed. Callbacks do not keep the process alive, but `ref()` does.
   */
  on<Type extends EventKindWord>(type: Type, callback: (event: EventOf<Type>) => unknown): this
  /** Installs a callback for the `status` events with this new status, such as `dead`. */
  on(status: NewStatus, callback: (event: StatusEvent) => unknown): this
  /**
   * Does nothing: a cluster has no event `error`. `once` and `on` of `node:events` install a
   * callback for it.
   */
  on(type: 'error', callback: (error: Error) => unknown): this
  /** Installs a callback for the next event of one type. Otherwise it works like `on`. */
  once<Type extends EventKindWord>(type: Type, callback: (event: EventOf<Type>) => unknown): this
  /** Installs a callback for the next `status` event with this new status. */
  once(status: NewStatus, callback: (event: StatusEvent) => unknown): this
  /** Does nothing: a cluster has no event `error`. */
  once(type: 'error', callback: (error: Error) => unknown): this
  /**
   * Removes the callback that `on` or `once` installed last with this type and function. It is not
   * called any more.
   */
  off<Type extends EventKindWord>(type: Type, callback: (event: EventOf<Type>) => unknown): this
  /** Removes the callback that `on` or `once` installed last with this status and function. */
  off(status: NewStatus, callback: (event: StatusEvent) => unknown): this
  /** Does nothing: a cluster has no event `error`. */
  off(type: 'error', callback: (error: Error) => unknown): this
  /** Alias of `on`. */
  readonly addListener: this['on']
  /** Alias of `off`. */
  readonly removeListener: this['off']
  /**
   * Calls a function with the node and its new status each time that the status of a node changes.
   */
  onStatus(callback: (node: Node, status: NodeStatusWord, event: StatusEvent) => unknown): CallbackHandle
  /** Calls a function with the sender and the payload of each broadcast. */
  onBroadcast(callback: (origin: Node, bytes: Buffer, event: BroadcastEvent) => unknown): CallbackHandle
  /**
   * Calls a function for each event of these kinds, or for all events by default. `lagged` and
   * `closed` always arrive as well.
   */
  onEvent<Type extends EventKindWord = EventKindWord>(
    callback: (event: EventOf<Type | 'lagged' | 'closed'>) => unknown,
    options?: { kinds?: Type | Iterable<Type> | undefined },
  ): CallbackHandle

  /** Returns the counters and gauges of this node. */
  stats(): Stats
  /**
   * Explains why a node is suspected or dead, from the point of view of this node.
   *
   * @throws {SeafoamError} `unknown_node`.
   */
  why(node: NodeArgument): Why
  /**
   * Returns the healthy member that owns `key`, by rendezvous hashing, or null if there is none.
   * Nodes that see the same members return the same owner, in every language.
   *
   * Only members that have all of `tags` are considered.
   */
  owner(key: Uint8Array | string, tags?: Record<string, string>): Node | null
  /**
   * Returns the first `count` owners of `key`, in order of preference, or fewer if there are not
   * enough members. `owner` returns the first one.
   */
  owners(key: Uint8Array | string, count: number, tags?: Record<string, string>): Node[]

  /**
   * Returns the current value of a configuration key, or null if it is not set. For `keys`, the
   * value describes the keys without revealing them.
   *
   * @throws {SeafoamError} `invalid_config` if there is no such key.
   */
  get<Key extends keyof Settings>(key: Key): Settings[Key] | null
  /**
   * Changes a configuration key. Keys that are fixed at start cannot be changed.
   *
   * @throws {SeafoamError} `invalid_config` if the value is not accepted. The configuration is
   * unchanged.
   */
  set<Key extends LiveKey>(key: Key, value: Settings[Key] | string | number): void
  /**
   * Replaces the tags of this node. All members see them, including those that join later, and
   * receive the event `node`.
   *
   * Tags can take up to 512 bytes in the form `k=v,k=v`. A key must not be empty or contain `=` or
   * a comma. A value must not contain a comma.
   *
   * @throws {SeafoamError} `invalid_config` if the tags are not accepted. The tags are unchanged.
   */
  setTags(tags: Record<string, string>): void
  /**
   * Sets one tag of this node and leaves the others as they are. Several libraries of a program can
   * each have their own tags in this way.
   *
   * @throws {SeafoamError} `invalid_config` if the tag is not accepted, or if all tags together are
   * too long. The tags are unchanged.
   */
  setTag(name: string, value: string): void
  /**
   * Removes one tag of this node. Does nothing if the node has no tag with this name.
   *
   * @throws {SeafoamError} `invalid_config` if no tag can have this name.
   */
  removeTag(name: string): void
  /**
   * Sets the metadata of this node: up to 512 bytes, such as JSON or a protobuf message. Other
   * members read it unchanged from `node.meta`, and receive the event `node`. An empty payload
   * removes it.
   *
   * Metadata travels with the tags, so long tags leave less room for it: both together can take
   * about 800 bytes. Bytes that are not UTF-8 take a third more than their length.
   *
   * @throws {SeafoamError} `payload_too_large`. The metadata is unchanged.
   */
  setMeta(payload: Uint8Array | string): void
  /** Changes `heartbeatMillis`. Probe interval of the failure detector, in milliseconds. */
  setHeartbeatMillis(value: Settings['heartbeatMillis'] | string): void
  /**
   * Changes `maxBroadcastBytes`. Longest broadcast payload that this node sends, in bytes. With
   * keys and the default `maxDatagramBytes`, at most 972.
   */
  setMaxBroadcastBytes(value: Settings['maxBroadcastBytes'] | string): void
  /**
   * Changes `multicastAnnounceIntervalSeconds`. Interval between multicast announcements, in
   * seconds. 0 announces this node at start, and again only while it knows no other member.
   */
  setMulticastAnnounceIntervalSeconds(value: Settings['multicastAnnounceIntervalSeconds'] | string): void
  /**
   * Changes `pingHistoryFrontloadMillis`. Round-trip time that is assumed before there are
   * measurements, in milliseconds. 0 restores the default.
   */
  setPingHistoryFrontloadMillis(value: Settings['pingHistoryFrontloadMillis'] | string): void
  /** Changes `minPingTimeMillis`. Lower bound of the timeout of a ping, in milliseconds. */
  setMinPingTimeMillis(value: Settings['minPingTimeMillis'] | string): void
  /**
   * Changes `lighthouses`. The lighthouses (voters) of the cluster: the same list on every node, in
   * any order, each as `ip:port` or `name=host:port`. Nodes also join by them. The leader can add
   * or remove one while the cluster runs.
   */
  setLighthouses(value: Settings['lighthouses'] | string): void
  /** Changes `leaderEligible`. Whether this node may become the leader. */
  setLeaderEligible(value: Settings['leaderEligible'] | string): void
  /** Changes `leaderPriority`. Candidates with a higher priority campaign first. */
  setLeaderPriority(value: Settings['leaderPriority'] | string): void
  /**
   * Changes `logLevel`. Threshold of the log. It applies to the whole process: the last cluster
   * that sets it wins.
   */
  setLogLevel(value: Settings['logLevel'] | string): void
}
