/// <reference types="node" />
/// <reference lib="esnext.disposable" />

// Events and the ways to read them.

import type { SeafoamError } from '../index.js'
import type { Node, Validity } from './snapshots.js'
import type { EventKindWord, LinkDirectionWord, NodeStatusWord } from './words.js'

/** The status of a node changed. */
export interface StatusEvent {
  /** Type of the event. */
  readonly type: 'status'
  /** The node after the change. */
  readonly node: Node
  /** The new status. */
  readonly status: NodeStatusWord
  /**
   * The status before the change, `unknown` for a new node. If this subscription was too slow and
   * skipped some changes, it is the status that the program saw last.
   */
  readonly previous: NodeStatusWord
  /** Name of the member that first reported the new status. */
  readonly source: string
}

/** Another member sent a broadcast. */
export interface BroadcastEvent {
  /** Type of the event. */
  readonly type: 'broadcast'
  /** The member that sent the broadcast. It is never this node. */
  readonly origin: Node
  /** Number of the broadcast. Each member counts its broadcasts from its start. */
  readonly index: number
  /** Label of the broadcast: `ip:port:index`, unique until the origin restarts. */
  readonly label: string
  /**
   * The payload, as a view into the memory of a whole batch of events. To keep a payload for a long
   * time, copy it with `Buffer.from(bytes)`, so that it does not keep the batch in memory.
   */
  readonly bytes: Buffer
}

/** Another member sent a message to this node only. */
export interface MessageEvent {
  /** Type of the event. */
  readonly type: 'message'
  /** The member that sent the message. */
  readonly sender: Node
  /**
   * The payload, as a view into the memory of a whole batch of events. To keep a payload for a long
   * time, copy it with `Buffer.from(bytes)`, so that it does not keep the batch in memory.
   */
  readonly bytes: Buffer
  /** The headers. Only messages in a group have any. */
  readonly headers: Readonly<Record<string, string>>
}

/** A leader was elected, or the leader was lost. */
export interface LeaderEvent {
  /** Type of the event. */
  readonly type: 'leader'
  /** The leader, or null if there is none. */
  readonly leader: Node | null
  /** Fencing token. The term of each new tenure is higher than all terms before it. */
  readonly term: number
  /** The datacenter of the leader, or null if it leads the whole cluster. */
  readonly scope: number | null
}

/** This side of a partition gained or lost its quorum of the voters. */
export interface ValidityEvent extends Validity {
  /** Type of the event. */
  readonly type: 'validity'
}

/** The tags, the address or the datacenter of a node changed. */
export interface NodeEvent {
  /** Type of the event. */
  readonly type: 'node'
  /** The node after the change. */
  readonly node: Node
}

/** Two running nodes use the same name. */
export interface ConflictEvent {
  /** Type of the event. */
  readonly type: 'conflict'
  /** The node with this name in the table of members. */
  readonly node: Node
  /** Address of the other node. */
  readonly otherAddress: string
}

/** The link to a living node works in one direction only, or in both directions again. */
export interface LinkEvent {
  /** Type of the event. */
  readonly type: 'link'
  /** The node at the other end of the link. */
  readonly node: Node
  /** Direction in which the link works, as seen from this node. */
  readonly direction: LinkDirectionWord
}

/** Members that were dead have returned together, because a partition healed. */
export interface MergedEvent {
  /** Type of the event. */
  readonly type: 'merged'
  /** Number of members that returned. */
  readonly members: number
}

/**
 * All members of a datacenter stopped responding, or one of them responds again.
 *
 * The event arrives once, before the status events of the members. A datacenter with a single
 * member causes only the status event.
 */
export interface DatacenterEvent {
  /** Type of the event. */
  readonly type: 'datacenter'
  /** The datacenter, 0 to 254. */
  readonly number: number
  /** True if the datacenter was lost, false if it has returned. */
  readonly lost: boolean
}

/**
 * Events are missing: this subscription dropped its oldest ones, because they were not read in time,
 * or this node was cut off and has missed broadcasts. `allNodes()` returns the current members.
 */
export interface LaggedEvent {
  /** Type of the event. */
  readonly type: 'lagged'
  /** Number of missing events, or 0 if it is unknown because the node was cut off. */
  readonly missed: number
  /** In a group, the only member whose messages are missing. Null if that is not known. */
  readonly sender: Node | null
}

/** A member joined a group of this program, or left it or died. */
export interface MemberEvent {
  /** Type of the event. */
  readonly type: 'member'
  /** The member of the group. */
  readonly node: Node
  /** True if the member joined the group, false if it left or died. */
  readonly joined: boolean
}

/** Another member of a group asks for an answer. */
export interface RequestEvent {
  /** Type of the event. */
  readonly type: 'request'
  /** The member that sent the request. */
  readonly sender: Node
  /** Id of the request, for `reply` and `refuse`. */
  readonly id: number
  /** The payload, as a view into the memory of a whole batch of events. */
  readonly bytes: Buffer
  /** The headers. */
  readonly headers: Readonly<Record<string, string>>
}

/** A member of a group answered a request, or cannot. */
export interface AnswerEvent {
  /** Type of the event. */
  readonly type: 'answer'
  /** The member of the group. */
  readonly node: Node
  /** The answer, as a view into the memory of a whole batch of events. Empty if there is none. */
  readonly bytes: Buffer
  /** Reason if there is no answer, as `code: message`. Otherwise null. */
  readonly error: string | null
  /** The headers. */
  readonly headers: Readonly<Record<string, string>>
  /** The same reason as an error, if there is one. */
  readonly failure?: SeafoamError
}

/** A group exchanges the state of its members. */
export interface StateEvent {
  /** Type of the event. */
  readonly type: 'state'
  /** The member whose state this is, or null if there is nothing to merge. */
  readonly node: Node | null
  /** Id of the exchange, for `reply`. */
  readonly id: number
  /** Whether the reply must contain the state of this program. */
  readonly wanted: boolean
  /** The state of the member, as a view into the memory of a whole batch of events. */
  readonly bytes: Buffer
}

/** The work of a group was divided again. */
export interface WorkEvent {
  /** Type of the event. */
  readonly type: 'work'
  /** Number that rises with each event. `reply` takes it to confirm the end of exclusive work. */
  readonly id: number
  /** Keys on which this program works from now on. */
  readonly added: readonly string[]
  /** Keys on which this program no longer works. */
  readonly removed: readonly string[]
}

/** The cluster was closed. No event follows. */
export interface ClosedEvent {
  /** Type of the event. */
  readonly type: 'closed'
  /** Reason if the cluster closed itself, as `code: message`. Null if the program closed it. */
  readonly error: string | null
  /** The same reason as an error, if there is one. */
  readonly failure?: SeafoamError
}

/** Another member sent a message to a subject to which this one has subscribed. */
export interface SubjectMessageEvent {
  /** Kind of the event. */
  readonly type: 'subject_message'
  /** The node that sent the message. */
  readonly sender: Node
  /** The subject to which it was sent. */
  readonly subject: string
  /** The payload. */
  readonly bytes: Buffer
  /** The headers. */
  readonly headers: Readonly<Record<string, string>>
}

/** Another member sent a request to a subject, and this subscriber was chosen to respond. */
export interface SubjectRequestEvent {
  /** Kind of the event. */
  readonly type: 'subject_request'
  /** The node that sent the request. */
  readonly sender: Node
  /** Id of the request, for `reply` and `refuse`. */
  readonly id: number
  /** The subject to which it was sent. */
  readonly subject: string
  /** The payload. */
  readonly bytes: Buffer
  /** The headers. */
  readonly headers: Readonly<Record<string, string>>
}

/** A watched presence entry has appeared, changed or vanished. */
export interface PresenceEvent {
  /** Kind of the event. */
  readonly type: 'presence'
  /** The member that announced the entry. */
  readonly node: Node
  /** The subject of the entry. */
  readonly subject: string
  /** The key of the entry. */
  readonly key: string
  /** The last value of the entry. */
  readonly value: Buffer
  /** True if the entry is new or has a new value, false if it has vanished. */
  readonly joined: boolean
}

/**
 * An event of the cluster. The field `type` tells the kinds apart. Ignore types that you do not
 * know, because later versions may add some.
 */
export type ClusterEvent =
  | StatusEvent
  | BroadcastEvent
  | MessageEvent
  | LeaderEvent
  | ValidityEvent
  | NodeEvent
  | ConflictEvent
  | LinkEvent
  | MergedEvent
  | DatacenterEvent
  | LaggedEvent
  | ClosedEvent

/** The event with this `type`. */
export type EventOf<Type extends EventKindWord> = Extract<ClusterEvent, { type: Type }>

/** Options of `events`. */
export interface EventOptions<Type extends EventKindWord = EventKindWord> {
  /** Types of the events. Default: all. `lagged` and `closed` always arrive as well. */
  kinds?: Type | Iterable<Type> | undefined
  /**
   * Number of events that can wait for a slow reader, from 1 to 1048576. Default: `eventCapacity`.
   */
  capacity?: number | undefined
  /**
   * Whether to begin with the present members (as `status` events from `unknown`), the leader and
   * the validity. Every later event follows without a gap.
   */
  initial?: boolean | undefined
  /**
   * Ends the subscription when it is aborted. A waiting reader rejects with the signal's reason.
   */
  signal?: AbortSignal | undefined
}

/**
 * A subscription to events, to be read with `for await`. The end of the loop closes the
 * subscription.
 *
 * A waiting reader keeps the process alive. If events arrive without a pause, the stream lets the
 * event loop run at least every few milliseconds.
 */
export interface EventStream<Type extends EventKindWord = EventKindWord> {
  /**
   * Waits for the next event. Several calls can wait at the same time.
   *
   * The result is `done` after the `closed` event was read, and after the subscription has ended.
   * If the signal was aborted, one call rejects with its reason.
   */
  next(): Promise<IteratorResult<EventOf<Type | 'lagged' | 'closed'>, undefined>>
  /** Ends the subscription. Waiting calls of `next` resolve with `done`. */
  return(value?: undefined): Promise<IteratorResult<EventOf<Type | 'lagged' | 'closed'>, undefined>>
  /** Ends the subscription and rejects with `error`. */
  throw(error?: unknown): Promise<IteratorResult<EventOf<Type | 'lagged' | 'closed'>, undefined>>
  /** Returns the stream itself, for `for await`. */
  [Symbol.asyncIterator](): this
  /** Ends the subscription, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>
}

/** Handle of an installed callback. */
export interface CallbackHandle {
  /**
   * Removes the callback. It is not called any more. This method can be called more than once, and
   * from the callback itself.
   */
  remove(): void
  /** Removes the callback, for `using`. */
  [Symbol.dispose](): void
}
