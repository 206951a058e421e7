/// <reference types="node" />
/// <reference lib="esnext.disposable" />

// The cluster.

import type { Config, LiveKey, Settings } from './config.js'
import type {
  BroadcastEvent,
  CallbackHandle,
  ClusterEvent,
  EventOf,
  EventOptions,
  EventStream,
  StatusEvent,
} from './events.js'
import type { Group, GroupOptions } from './group.js'
import type { Keyring } from './keyring.js'
import type { JobOptions, LeadershipOptions, Tenure } from './leadership.js'
import type { MapInfo, MapOptions, SharedMap } from './map.js'
import type { HeldLock, LeaderOptions, Lock, LockOptions, Run, TaskOptions, TaskRecord } from './runs.js'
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
  /** Time for which the name stays claimed if the call wins: 1 s to 3650 days, or `Infinity`. */
  rememberMillis: number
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
  /**
   * Whether the callbacks of `on` first get events that describe the state at the start, including the
   * local node, as in `events`. Default: false.
   */
  initial?: boolean | undefined
  /** Receives the log lines of this cluster, those of the start included, as `setLogger` does. */
  logger?: ClusterLogger | null | undefined
  /**
   * Receives what callbacks throw, and the reasons of promises that they reject, with the event.
   * Without it, they are logged. An error that this function throws is an uncaught exception, so
   * `(error) => { throw error }` lets a test fail.
   */
  onCallbackError?: ((error: unknown, event: ClusterEvent) => unknown) | null | undefined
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
   * Starts a node, which listens immediately and joins the cluster in the background.
   *
   * It is not an error if a seed (an address in `initialHosts`) is unreachable: the node keeps
   * trying to reach it. Use `ready` to wait for other members.
   *
   * Note: Callbacks in `on` receive every event, including messages that arrive while the node
   * starts. The first call follows after the promise has resolved.
   *
   * ```ts
   * const on = { message: (event) => handle(event.bytes) }
   * const cluster = await Cluster.start({ ...config, on })
   * ```
   *
   * @throws {SeafoamError} `invalid_config`, `key_required`, `address_in_use`, `invalid_address`;
   * `resolve_failed` if `advertiseAddress` cannot be resolved. On failure, nothing is left running.
   */
  static start(config?: StartConfig, options?: WaitOptions): Promise<Cluster>

  /**
   * Waits until the cluster has `minMembers` healthy members, including this node.
   *
   * With `valid`, the call also waits until this node has a quorum (see `isValid`). With a number
   * below 2, it waits until this node has found the other members, or knows that there are none.
   *
   * Before it returns, the call waits up to 1 s for the other members to learn of this node. After
   * it has returned, this node receives every broadcast, or a `lagged` event reports that some are
   * missing. After `leave`, the call fails with `closed`.
   *
   * Note: Without `minMembers` and `valid`, it waits until the other members are found or it is
   * clear that there are none. It rejects with `timeout` if the arbiter or the seeds do not
   * respond.
   *
   * @throws {SeafoamError} `timeout`, whose message gives the number of members, the missing voters
   * and the state of each seed (an address in `initialHosts`); `conflict` if another running
   * process has the name of this node, unless `waitForName` is set; `not_valid`, immediately, if
   * `valid` is set and the configuration does not allow a quorum.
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
   * Announces that this node leaves, so that members do not report it as dead.
   *
   * The node first tells the application to stop its work: it ends its tenures (its periods as the
   * leader of the cluster or of a job), and takes away the keys of work that groups have assigned
   * to it. Its leadership, jobs and exclusive keys move to other nodes when the application has
   * stopped that work. The call waits for the work, and for running tasks and locks, for up to
   * `workTimeoutMillis`, and then as long again for open requests. Its own timeout begins only
   * after these waits. The exception is a timeout of 0: the call then does not wait for the work,
   * and the node continues to leave in the background.
   *
   * Work has stopped only when its tenure, run or lock is given back, so do that before you make
   * this call. If work has not stopped in time, the node logs a warning. It keeps the lead, job,
   * exclusive keys, task or lock of that work, and stays a member, until the work has ended or the
   * process exits.
   *
   * Groups and locks remain usable while the node waits for the work.
   *
   * The node delivers its queued broadcasts and messages until the timeout expires, and logs a
   * warning about any that remain. That includes those that wait for its first search for members.
   * The call completes when enough members have acknowledged that this node leaves, or if no other
   * member is reachable. It is safe to make this call more than once. Read-only calls work until
   * `close`.
   *
   * @throws {SeafoamError} `timeout` if too few members acknowledged the announcement in time;
   * `timeout` if some members of a group have not received all of this node's messages; `timeout`
   * if messages still wait because the node has not found its cluster; `timeout` if it has cut off
   * a request whose caller still waited. After a timeout, the node has left nevertheless.
   */
  leave(options?: LeaveOptions): Promise<void>

  /**
   * Delivers the queued messages, stops the node, and releases its resources.
   *
   * The call waits up to 5 s until the healthy members have the messages, responses and broadcasts
   * that this node has accepted. Without an earlier `leave`, the other members then report the node
   * as `dead`. If a leave is still in progress, the node takes up to 500 ms more to announce it to
   * the members. Broadcasts that were sent after the leave, and releases of locks that nobody has
   * waited for, are delivered within the same 500 ms.
   *
   * The call does not wait for the application's work to stop. A node whose lead, job, exclusive
   * key, task or lock is still in use keeps renewing it in the background, and leaves when that
   * work has ended. Until then it keeps its port and `stateDir`, but never keeps the process from
   * exiting.
   *
   * The rest takes much less than a second, or up to 2 s if the disk of `stateDir` does not
   * respond. Calls that are still waiting, and all later calls, fail with `closed`. Subscriptions
   * end with a `closed` event. Callbacks have up to 1 s to handle the events that are still queued,
   * and are not called afterwards. It is safe to close the cluster more than once, and to close it
   * from a callback.
   *
   * @throws {SeafoamError} `timeout` if messages were not delivered, unless `leave` has reported
   * that. After a timeout, the cluster is closed nevertheless.
   */
  close(): Promise<void>
  /**
   * Stops the node as a crash would, for tests.
   *
   * The call does what `close` does, but drops the queued messages.
   */
  abort(): Promise<void>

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

  /**
   * Returns whether the cluster is closed, by the application or by itself.
   *
   * In a forked child process, the cluster of the parent counts as closed.
   */
  isClosed(): boolean

  // Wrappers: generated by `make bless`.
  /**
   * Returns every node in the member table, sorted by name.
   *
   * A node that has left stays in the table for 60 s. A dead node stays for
   * `forgetDeadAfterSeconds`, or forever if that setting is 0.
   */
  allNodes(): Node[]

  /** Returns the alive and suspected nodes, including this one, sorted by name. */
  healthyNodes(): Node[]

  /**
   * Adds a node by its address, and contacts it until it responds.
   *
   * The address is `host`, `host:port` or `[v6]:port`. The default port is the `listenPort` of this
   * node, or 9999 if that setting is 0.
   *
   * The call returns the node immediately. Until the node responds, its status is `unknown` and its
   * address serves as its name. When the node responds, the application receives a `node` event.
   *
   * @throws {SeafoamError} `invalid_address`; `busy` if the member table is full.
   */
  addNode(address: string): Node

  /**
   * Removes a node from this node's member table only, and returns it.
   *
   * The removed node returns to the table if a packet arrives directly from it, but not if other
   * members gossip about it. The call emits no event, so if the application builds its own member
   * list from events, that list still contains the node.
   *
   * The argument `node` is a name, an address or a `Node`.
   *
   * @throws {SeafoamError} `unknown_node`; `invalid_address` for the local node.
   */
  removeNode(node: NodeArgument): Node

  /**
   * Removes a member that is dead or has left from all tables, and returns it.
   *
   * Members that are unreachable during the call remove the member too, if they become reachable
   * again within 24 hours. Gossip does not bring the removed member back, but if its process still
   * runs or starts again, it joins as usual.
   *
   * The argument `node` is a name, an address or a `Node`.
   *
   * @throws {SeafoamError} `unknown_node`; `invalid_config` if the member is alive or suspected.
   */
  forget(node: NodeArgument): Node

  /**
   * Pings a node and returns the round-trip time.
   *
   * The node can be a member, or the address of a node that is not a member.
   *
   * The argument `node` is a name, an address or a `Node`. The result is in milliseconds.
   *
   * @throws {SeafoamError} `timeout` after 2 s without a response; `unknown_node` if `node` is
   * neither a member nor an address; `resolve_failed`, `busy`.
   */
  pingNode(node: NodeArgument, options?: WaitOptions): Promise<number>

  /**
   * Sets the local timestamp of a node to the current time.
   *
   * The argument `node` is a name, an address or a `Node`.
   *
   * @throws {SeafoamError} `unknown_node`.
   */
  touchNode(node: NodeArgument): void

  /**
   * Gives up the lead.
   *
   * This node stops leading as soon as the call is made. The call completes when the arbiter or a
   * majority of the voters has confirmed the resignation, so that another node can be elected
   * immediately.
   *
   * Another node takes over when the application has stopped the work that it did as the leader.
   * The call waits up to `workTimeoutMillis` for that.
   *
   * @throws {SeafoamError} `not_leader`; `timeout` if the work has not stopped in time, so that the
   * lead moves only later.
   */
  resign(options?: WaitOptions): Promise<void>

  /**
   * Hands the lead over to another node, and waits until that node leads.
   *
   * As with `resign`, the work that the application does as the leader stops before the other node
   * takes over.
   *
   * The argument `node` is a name, an address or a `Node`.
   *
   * @throws {SeafoamError} `not_leader`, `unknown_node`; `invalid_config` if the other node is not
   * alive, or is not eligible to lead; `timeout` if the other node did not become the leader within
   * 3 s. After a timeout, this node no longer leads either, and a new election follows.
   */
  transferLeadership(node: NodeArgument, options?: WaitOptions): Promise<void>

  /**
   * Sets one tag of this node and leaves the others as they are.
   *
   * This lets several libraries of an application each have their own tags.
   *
   * @throws {SeafoamError} `invalid_config` if the tag is not accepted, or if all tags together are
   * too long (see `setTags`). On failure, the tags are unchanged.
   */
  setTag(name: string, value: string): void

  /**
   * Removes one tag of this node, if it has one with this name.
   *
   * @throws {SeafoamError} `invalid_config` if the name is not a valid name for a tag.
   */
  removeTag(name: string): void

  /**
   * Sets the metadata of this node: up to 512 bytes, which all members see.
   *
   * The bytes can be anything, such as JSON or a protobuf message. The members receive a `node`
   * event, and find the bytes unchanged in the `Node` value that describes this node. An empty
   * payload removes the metadata. If you configure the metadata with the setting `meta` instead, it
   * arrives with the event that reports this node as alive, provided that all members have the same
   * `maxDatagramBytes`.
   *
   * Metadata and tags together can take up to 816 bytes. Each tag takes the length of its name and
   * value, plus 4 bytes. Metadata takes its length plus 6 bytes, and its length counts a third more
   * if it is not UTF-8. In the worst case, the metadata therefore leaves 127 bytes for tags.
   *
   * @throws {SeafoamError} `payload_too_large`. On failure, the metadata is unchanged.
   */
  setMeta(payload: Uint8Array | string): void

  /**
   * Sends up to 64 KiB to one node, and waits for its acknowledgement.
   *
   * The node can be a member, or the address of a node that is not a member yet. That node receives
   * the payload at most once, as a `message` event.
   *
   * An unacknowledged message is retransmitted for 5 s, or until the receiver is dead or has left.
   * Messages can arrive out of order. If the receiving application reads too slowly, its event
   * queue can drop even an acknowledged message, and that application then gets a `lagged` event.
   *
   * The argument `node` is a name, an address or a `Node`.
   *
   * @throws {SeafoamError} `payload_too_large`, `unknown_node`, `resolve_failed`; `busy` if too
   * many messages are waiting; `timeout` if the message was not acknowledged, although the node may
   * have received it.
   */
  send(node: NodeArgument, payload: Uint8Array | string, options?: WaitOptions): Promise<void>

  // End of wrappers.

  /** Returns this node. */
  localNode(): Node
  /**
   * Returns the node with this name or address.
   *
   * Returns null if the member table has no such node.
   */
  node(node: NodeArgument): Node | null

  /**
   * Contacts addresses once, and returns the members that responded and the failures.
   *
   * The call waits until each address has responded or failed, or until the timeout. Addresses have
   * the same format as in `addNode`. A host name counts as reached as soon as one of its addresses
   * responds. The call skips this node's own address, so all nodes can pass the same list.
   *
   * If an address does not respond, the result lists it with the reason, and the node does not
   * contact it again. Use `addNode` or `initialHosts` for nodes that may start later.
   *
   * The call fails if this node has left the cluster, because such a node cannot join again. In
   * that case, close the cluster and start a new one.
   *
   * It fails with `conflict` if another running process has the name of this node. With
   * `waitForName`, the call first waits for that process to exit, until the timeout.
   *
   * @throws {SeafoamError} `invalid_address` if an item of the list is not an address;
   * `invalid_config` for more than 256 addresses; `busy` if other calls are contacting too many
   * addresses. No address was contacted in these cases.
   */
  join(addresses: readonly string[], options?: JoinOptions): Promise<Joined>
  /**
   * Reports the status of another member to the cluster.
   *
   * If you report `dead` or `suspected`, the member becomes suspected, and can refute that by
   * showing that it still runs. If you report `alive`, this node probes the member. Only the member
   * itself can change its `rank` and `datacenter`.
   *
   * The argument `node` is a name, an address or a `Node`.
   *
   * @throws {SeafoamError} `unknown_node`; `invalid_config` for the local node, or for a status
   * other than those three; `invalid_config` if `rank` or `datacenter` is given.
   */
  updateNodeStatus(
    node: NodeArgument,
    status: NodeStatusWord | number,
    options?: { rank?: NodeRankWord | number | undefined; datacenter?: number | undefined },
  ): void

  /**
   * Sends a short payload to every other healthy member, and returns its label.
   *
   * The label identifies the broadcast. It has the form `ip:port:index`, and is unique until this
   * node restarts. The call does not wait for the network. A new node queues the broadcast until it
   * has found its cluster.
   *
   * Each member receives the broadcast at most once, as a `broadcast` event. Members that join
   * later do not receive it. Broadcasts can arrive out of order; the index in the event shows the
   * order in which they were sent.
   *
   * Broadcasts are meant for short notices, up to about a hundred per second. For longer or more
   * frequent payloads, use `send` or `group`.
   *
   * Note: Text is sent as UTF-8.
   *
   * @throws {SeafoamError} `payload_too_large` if the payload exceeds `maxBroadcastBytes` (256 by
   * default, 1024 at most); `busy` if the queue is full. On failure, nothing was sent.
   */
  broadcast(payload: Uint8Array | string): string
  /**
   * Sends a broadcast, and returns which members confirmed it and which did not.
   *
   * The call waits until every member has confirmed the broadcast, has died or has left, or until
   * the timeout. The call considers only the members that are healthy when it begins. The node
   * retransmits the payload directly to members that have not confirmed it. A missing confirmation
   * is not an error, and the member may have received the broadcast nevertheless. A new node first
   * waits until it has found its cluster.
   *
   * Note: A signal ends the wait, but not the broadcast.
   *
   * @throws {SeafoamError} `timeout` if the node has not found its cluster in time;
   * `payload_too_large` if the payload exceeds `maxBroadcastBytes`; `busy` if the queue is full, or
   * if 64 broadcasts are already waiting for their receipts. On failure, nothing was sent, unless
   * the error says that the broadcast is still queued.
   */
  broadcastWithReceipt(payload: Uint8Array | string, options?: ReceiptOptions): Promise<Receipt>

  /**
   * Returns the leader that was last announced.
   *
   * The result can be out of date. To make sure that only one node acts, check `isLeader` on the
   * leader itself. Also send the term of the leader's lease (its fencing token) with each write, so
   * that your database can reject writes with a lower term.
   *
   * Returns null if no leader is known.
   */
  leader(): Node | null
  /**
   * Returns whether this node leads at this instant.
   *
   * With `job`, the call returns whether this node leads the job with that name. Each call compares
   * the lease with the clock, but the process can be paused right after the call, and lose the
   * lease meanwhile. To let your database reject the writes of a former leader, send the term (the
   * fencing token) from `lease` with each write. The result is false if the cluster is not running.
   *
   * @throws {SeafoamError} `invalid_config` if `job` is not an accepted name.
   */
  isLeader(options?: JobOptions): boolean
  /**
   * Returns the lease of this node at this instant, with its term.
   *
   * With `job`, the call returns this node's lease for the job with that name.
   *
   * Returns null if this node does not lead.
   *
   * @throws {SeafoamError} `invalid_config` if `job` is not an accepted name.
   */
  lease(options?: JobOptions): Lease | null

  /**
   * Returns the tenures of this node, the periods in which it leads, one by one.
   *
   * If the node already leads, the first tenure that it returns is the current one. Elections
   * prefer nodes whose applications are waiting for a tenure. Each tenure has a term, a fencing
   * token that is higher than those of all earlier tenures. To keep a former leader from writing,
   * send the term with each write, and let your database reject lower terms.
   *
   * With `job`, the call returns the tenures of the job with that name. The name in `job` has 1 to
   * 64 characters, which can be letters, digits and `._:/@-`.
   *
   * Note: When the loop continues or ends, the node gives up the lead, unless `resign` is false.
   * Another node can then begin, so the work must have stopped. The node asks for a job while the
   * loop waits. The loop ends when the cluster is closed, and throws the reason of an aborted
   * signal. `not_valid` comes in the first iteration.
   *
   * ```ts
   * for await (const tenure of cluster.leadership()) await work(tenure.term, tenure.signal)
   * ```
   *
   * @throws {SeafoamError} `not_valid`, immediately, if this node can never lead, because the
   * cluster has neither an arbiter nor voters, or because `fallback` is set; `busy` if 1024 calls
   * are waiting; `invalid_config` if `job` is not an accepted name; `busy` if `job` would give this
   * node too many jobs.
   */
  leadership(options?: LeadershipOptions): AsyncGenerator<Tenure, void, undefined>

  /**
   * Runs one occurrence of a scheduled task in one process of the cluster.
   *
   * Make this call in every process, with the same name and the same scheduled time. The name has 1
   * to 100 bytes. The result is true if the function has succeeded in this process, and false if it
   * did not run here.
   *
   * The run must start within a grace period after the scheduled time, by default 60 s. Otherwise
   * it is recorded as missed. By default, a run waits until any earlier run of the task has ended.
   * With retries, a run starts again if it fails or its process is lost. The retry runs in another
   * process if one is waiting. With retries, the call therefore keeps waiting until no further
   * retry can be needed. The call fails if the last attempt that ran in this process has failed.
   *
   * A run holds a lease, and must stop if it loses that lease. A function that returns after it
   * could see that it must stop has failed. If it stops early for a reason of its own, it must
   * report a failure. `leave` waits for runs in progress.
   *
   * Note: `scheduled` is a date, milliseconds since the epoch, or null for an extra run.
   *
   * @throws {SeafoamError} `not_leader` if the function was stopped in this process; `timeout` if
   * the cluster could not decide within the grace period which process runs the task;
   * `invalid_config` for an argument that is not accepted, or if `clusterName` is required; `busy`
   * if there are too many tasks, or too many calls in progress; `not_valid` if no store or voters
   * can decide and remember, or if a later version of seafoam has stored the task in a form that
   * this one cannot read.
   */
  runTask(
    name: string,
    scheduled: Date | number | null,
    work: (run: Run) => unknown,
    options?: TaskOptions,
  ): Promise<boolean>

  /**
   * Acquires a lock if it is free, without waiting for its holder.
   *
   * The name of a lock has 1 to 1024 bytes. While a lock is held, no other call can acquire it, not
   * even a call in the same process. The lock has a lease, which the node renews until the lock is
   * released. If the process dies, the lease expires. If the lock was lost before its release, the
   * release fails with `not_leader`.
   *
   * If you set a minimum hold time, the lock stays held for that long, even if it is released or
   * its process exits. If you set a maximum hold time, the lock has no lease: it stays held even if
   * its process exits, and expires after that time.
   *
   * Note: Resolves to null if another caller holds the lock. A loss aborts the lock's `signal`.
   *
   * @throws {SeafoamError} `timeout` if the cluster could not decide in time (by default 5 s)
   * whether this call gets the lock; `invalid_config` for an argument that is not accepted, or if
   * `clusterName` is required; `busy` if there are too many locks, or too many calls in progress;
   * `not_valid` if no store or voters can decide, or if a later version of seafoam has stored the
   * lock in a form that this one cannot read. In these cases the lock was not acquired.
   */
  tryLock(name: string, options?: LockOptions): Promise<Lock | null>
  /**
   * Waits for a lock, and holds it while a block of code runs.
   *
   * The block runs only if the lock was acquired. If the lock is lost while the block runs, the
   * block is told to stop, and the call fails even if the block completes. Waiting nodes get the
   * lock in turn.
   *
   * By default, the call waits without a time limit, even during an outage of the arbiter or the
   * voters. However, it fails after 30 s if PostgreSQL or its connection pooler is running but does
   * not serve this node's requests. The lock is not reentrant. The rules for names, leases and hold
   * times are the same as for `tryLock`.
   *
   * Note: It resolves with the result of `work`, which must stop when `lock.signal` is aborted.
   *
   * @throws {SeafoamError} `not_leader` if the lock was lost before the block ended; `timeout` if
   * the lock was not acquired in time; `invalid_config` for an argument that is not accepted, or if
   * `clusterName` is required; `busy` if too many calls are in progress; `not_valid` if no store or
   * voters can decide, or if a later version of seafoam has stored the lock in a form that this one
   * cannot read.
   */
  lock<T>(name: string, work: (lock: HeldLock) => T | PromiseLike<T>, options?: LockOptions): Promise<T>
  /**
   * Returns what the cluster has recorded about its tasks, sorted by name.
   *
   * @throws {SeafoamError} `timeout` if the arbiter or too many voters do not respond; `busy` if
   * too many such calls are waiting.
   */
  tasks(options?: { signal?: AbortSignal | undefined }): Promise<TaskRecord[]>

  /**
   * Runs a function whenever this node leads the cluster or a job.
   *
   * If the function fails, the node logs the error and gives up the lead. The node competes for the
   * lead again after 1 s. That delay doubles with each consecutive failure, up to 60 s. If the
   * function returns, the node also gives up the lead, and competes again after 1 s. The function
   * must stop when the node no longer leads, and `leave` waits until it has stopped.
   *
   * If you set a progress timeout, the function must report progress at least that often. If it
   * does not, it is told to stop, and the node gives up the lead even if the function hangs. With
   * the default leases, the node gives up the lead 1 to 3.3 s after the progress timeout has
   * expired. The node also gives up the lead if the function has not started within the progress
   * timeout, or within `workTimeoutMillis`.
   *
   * A second call for the same job in one process waits like another process.
   *
   * Note: Errors of the configuration are thrown immediately. The promise resolves when the signal is
   * aborted or the cluster closes.
   *
   * @throws {SeafoamError} `not_valid`, immediately, if this node can never lead; `invalid_config`
   * for an argument that is not accepted.
   */
  runAsLeader(work: (run: Run) => unknown, options?: LeaderOptions): Promise<void>

  /**
   * Claims a name, which only the first caller in the cluster wins.
   *
   * The name has 1 to 1024 bytes. The result is true for the winner. It is false for all other
   * callers for as long as the cluster remembers the claim. Two calls in one process count as two
   * callers, so at most one of them wins.
   *
   * If this call wins, `rememberMillis` sets how long the claim is remembered: 1 s to 3650 days, or
   * forever. It has no default. Choose forever if the work must never run again. Choose a time if
   * you keep claiming new names, such as one for each order, because each remembered claim takes
   * space in the store.
   *
   * A store or a majority of the voters decides which caller wins, and remembers that across
   * restarts.
   *
   * The name stays claimed if the winner crashes. A call that its caller has stopped waiting for
   * can still win the name, and in that case no caller gets the result true.
   *
   * Note: Forever is `Infinity`.
   *
   * @throws {SeafoamError} `timeout`; `invalid_config` for a name or a time that is missing or not
   * accepted, or if `clusterName` is required; `busy` if too many claims are remembered or
   * undecided; `not_valid` if no store or voters can decide and remember; the message names the
   * setting that is missing. In these cases the call has not won, and can be retried.
   */
  claim(name: string, options: ClaimOptions): Promise<boolean>

  /**
   * Joins a group, whose members exchange ordered messages and requests.
   *
   * The name has 1 to 64 characters, which can be letters, digits and `._:/@-`. A node can be in up
   * to 1024 groups.
   *
   * With `sharesState`, this application exchanges its state with other members when it joins,
   * after a network partition, and once a minute; for that, it must reply to each `state` event. If
   * `reads` is false, the application only sends: the other members send it nothing and do not wait
   * for it, and it is never chosen as the owner of a key. This node owns keys in proportion to
   * `weight`, from 0 to 100 (see `Group.setWeight`).
   *
   * @throws {SeafoamError} `invalid_config` for a name that is not accepted, or if `clusterName` is
   * required; `not_valid` if the node runs in a container and needs the setting `arbiter` there;
   * `conflict` if this node is already in the group; `busy` if this node is in too many groups.
   */
  group(name: string, options?: GroupOptions): Group

  /**
   * Sets the logger that receives the log lines of this cluster.
   *
   * Passing null as the logger sends the lines to the process-wide logger again. If the logger is
   * too slow, lines are dropped and counted in `logLinesLost`. `setLogLevel` sets the minimum level
   * of the lines that are logged, for the whole process.
   *
   * Note: The logger is called on this thread. To receive the lines of the start as well, give the
   * option `logger` to `Cluster.start`.
   */
  setLogger(logger: ClusterLogger | null): void

  /**
   * Opens a map that all members share.
   *
   * The name has 1 to 64 characters, which can be letters, digits and `._:/@-`. A node can open up
   * to 64 maps, and can open the same map more than once. A map stays open until the cluster
   * closes.
   *
   * @throws {SeafoamError} `invalid_config` for a name or option that is not accepted, or if
   * `clusterName` is required; `conflict` if this node has already opened the map with different
   * options (only the timeout may differ); `not_valid` if no store or voters can decide;
   * `not_available` if `peersEnabled` is false; `busy` if too many maps are open.
   */
  map(name: string, options?: MapOptions): SharedMap

  /** Returns the maps that this node has opened, sorted by name. */
  maps(): MapInfo[]

  /** Returns the keys that encrypt the traffic of this cluster. */
  keyring(): Keyring

  /**
   * Returns the state of the quorum: which voters are present, missing and needed.
   *
   * During a network partition, the result describes the side that this node is on. A `validity`
   * event reports each change.
   */
  validity(): Validity
  /**
   * Returns whether this node's side of a partition has a quorum at this instant.
   *
   * Each call reads the clock, so the result is correct even after the process was paused. With an
   * arbiter (`arbiter`), the result is true while a member on this node's side is the leader. With
   * neither an arbiter nor a voter list (`lighthouses`), the result can be true only if
   * `validityRule` is set to a number. The result is false if the cluster is not running.
   *
   * The result is only this node's view, so checking it does not prevent two nodes from acting at
   * the same time. To prevent that, use the leader's `lease` and its term (the fencing token).
   */
  isValid(): boolean

  /**
   * Opens a subscription to the events that follow.
   *
   * `kinds` selects the kinds of events to receive, by default all. Whichever kinds it selects, a
   * subscription receives a `lagged` event if its own queue drops events, and a `closed` event at
   * the end. `capacity` is the number of events that the queue holds, by default `eventCapacity`.
   * With `initial`, the first events describe the current members (each as a change of status from
   * `unknown`), the leader and the quorum; later events follow without a gap.
   *
   * The first subscription to broadcasts or messages also receives those that arrived before it was
   * opened, provided that it is opened within 60 s after the node starts. To receive every event,
   * subscribe before you start the node.
   *
   * Note: The option `on` of `Cluster.start` subscribes before the start. A signal that is aborted
   * already throws its reason.
   *
   * @throws {SeafoamError} `invalid_config` if the capacity is not between 1 and 1,048,576; `busy`
   * if 1024 subscriptions are open.
   */
  events<Type extends EventKindWord = EventKindWord>(options?: EventOptions<Type>): EventStream<Type>

  /**
   * Installs a callback for one type of event. It is called on this thread for the events that
   * follow. The first callback for broadcasts or messages also receives those that arrived earlier,
   * within the limits that `docs/reference/calls.md#clusterevents` describes.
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
   * Calls a function at each change of a node's status.
   *
   * The function gets the node and its new status. In all other respects, this call works like
   * `onEvent`.
   *
   * @throws {SeafoamError} `busy` if too many subscriptions and callbacks are open.
   */
  onStatus(
    callback: (node: Node, status: NodeStatusWord, event: StatusEvent) => unknown,
    options?: { initial?: boolean | undefined },
  ): CallbackHandle
  /**
   * Calls a function for each broadcast of another member.
   *
   * The function gets the sender and the payload. In all other respects, this call works like
   * `onEvent`.
   *
   * @throws {SeafoamError} `busy` if too many subscriptions and callbacks are open.
   */
  onBroadcast(callback: (origin: Node, bytes: Buffer, event: BroadcastEvent) => unknown): CallbackHandle
  /**
   * Calls a function for each event of the selected kinds.
   *
   * The function gets one event at a time, and can make any call on the cluster. Use the returned
   * handle to remove the callback. With `initial`, the function first gets events that describe the
   * present state, including the local node, as in `events`.
   *
   * All callbacks of a cluster get the events in the same order, unless one callback is slow. A
   * callback can miss events without having selected the `lagged` event, which reports such a loss.
   * That event then goes to each callback and subscription that has selected it. If none has
   * selected it, the node logs the loss.
   *
   * Note: Without `kinds`, it gets all events. `lagged` and `closed` always arrive as well. If it
   * throws, the exception is logged and the function stays installed.
   *
   * @throws {SeafoamError} `busy` if too many subscriptions and callbacks are open.
   */
  onEvent<Type extends EventKindWord = EventKindWord>(
    callback: (event: EventOf<Type | 'lagged' | 'closed'>) => unknown,
    options?: { kinds?: Type | Iterable<Type> | undefined; initial?: boolean | undefined },
  ): CallbackHandle

  /**
   * Returns the counters and gauges of this node.
   *
   * Counters start at 0 when the cluster starts. Gauges have their current value. The page
   * `/metrics` of the admin endpoint describes each counter and gauge.
   */
  stats(): Stats
  /**
   * Explains why this node regards another one as suspected or dead.
   *
   * The argument `node` is a name, an address or a `Node`.
   *
   * @throws {SeafoamError} `unknown_node`.
   */
  why(node: NodeArgument): Why
  /**
   * Returns the healthy member that owns a key, by rendezvous hashing.
   *
   * Nodes that see the same members get the same owner, in every language. Only members that have
   * all of the given tags are considered.
   *
   * Returns null if there is no such member, or if this node has left, waits for its name, or has
   * not found its cluster yet.
   */
  owner(key: Uint8Array | string, tags?: Record<string, string>): Node | null
  /**
   * Returns the first `count` owners of a key, in order of preference.
   *
   * The list is shorter if there are not enough members, and empty if this node has left, waits for
   * its name, or has not found its cluster yet. Its first entry is the member that `owner` returns,
   * and the tags select members in the same way as in that call.
   */
  owners(key: Uint8Array | string, count: number, tags?: Record<string, string>): Node[]

  /**
   * Returns the current value of a configuration key.
   *
   * For the setting `keys`, the result describes the encryption keys without revealing them.
   *
   * Note: The result is null if the key is not set.
   *
   * @throws {SeafoamError} `invalid_config` if there is no such key.
   */
  get<Key extends keyof Settings>(key: Key): Settings[Key] | null
  /**
   * Changes a configuration key that is not fixed at start.
   *
   * @throws {SeafoamError} `invalid_config` if the key is unknown or fixed at start, or if the
   * value is not accepted. On failure, the configuration is unchanged.
   */
  set<Key extends LiveKey>(key: Key, value: Settings[Key] | string | number): void
  /**
   * Replaces the tags of this node, which all members see.
   *
   * A `node` event reports the change to the members. All tags together can take up to 512 bytes
   * when they are written as `k=v,k=v`. The name of a tag must not be empty or contain `=` or a
   * comma. A value must not contain a comma.
   *
   * @throws {SeafoamError} `invalid_config` if the tags are not accepted. On failure, the tags are
   * unchanged.
   */
  setTags(tags: Record<string, string>): void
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
  /** Changes `tlsMembers`. The identities that may be members. */
  setTlsMembers(value: Settings['tlsMembers'] | string): void
  /** Changes `tlsAdmins`. The identities that have full access to the admin endpoint. */
  setTlsAdmins(value: Settings['tlsAdmins'] | string): void
}
