// Groups of members that exchange ordered messages, requests and answers.

import type { WaitOptions } from './cluster.js'
import type {
  AnswerEvent,
  ClosedEvent,
  LaggedEvent,
  MemberEvent,
  MessageEvent,
  PresenceEvent,
  RequestEvent,
  StateEvent,
  SubjectMessageEvent,
  SubjectRequestEvent,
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
  /** The subject of the message, in place of `to`. Only members with a matching subscription get it. */
  subject?: string | undefined
}

/** An entry that a member of a group has announced. */
export type PresenceEntry = Omit<PresenceEvent, 'type' | 'joined'>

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
  | SubjectMessageEvent
  | SubjectRequestEvent
  | PresenceEvent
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
  /** Receives a message to a subject. */
  subjectMessage?: ((sender: Node, subject: string, bytes: Buffer) => unknown) | undefined
  /** Returns the response to a request to a subject. Otherwise like `request`. */
  subjectRequest?:
    | ((sender: Node, subject: string, bytes: Buffer) => string | Uint8Array | Promise<string | Uint8Array>)
    | undefined
  /** Receives watched entries that are new or have a new value (`joined`), or have vanished. */
  presence?: ((entry: PresenceEntry, joined: boolean) => unknown) | undefined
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
   * Waits until the group has `minMembers` members, including this node.
   *
   * If the group shares state and has other members, the call also waits until this application has
   * merged the state of one.
   *
   * The call then waits up to 1 s until the members know this one. After the call has returned,
   * each message arrives or a `lagged` event follows.
   *
   * @throws {SeafoamError} `timeout`, with the number of members in the message.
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
  /**
   * Returns the member that owns a key, among those of the group that read.
   *
   * The owner is chosen as in `Cluster.owner`.
   *
   * Returns null if no member reads.
   */
  owner(key: string | Uint8Array): Node | null
  /**
   * Sends up to 64 MiB to all other members, in order, and returns a receipt.
   *
   * With `to`, only those members get the message; this node and nodes outside of the group are
   * skipped. With `subject`, only its subscribers get it.
   *
   * The call applies backpressure: it completes when each member has queued the message for its
   * application, or is gone. It waits only 0.1 s for a member whose application does not read, and
   * 4 s for one that this node cannot reach. The receipt then names that member as missing, and the
   * message stays queued for it. With `timeoutMillis`, the call waits that long for every member.
   *
   * Note: Messages of the same turn of the event loop are sent and confirmed together. Aborting the
   * signal does not stop the message.
   *
   * @throws {SeafoamError} `payload_too_large`; `busy` if the send queue for a member is full
   * (64 MiB). Nothing was sent in these cases.
   */
  publish(payload: string | Uint8Array, options?: GroupWaitOptions & RecipientOptions): Promise<Receipt>
  /**
   * Sends a message as `publish` does, without waiting.
   *
   * With `to`, only those members get the message. With `subject`, only its subscribers get it.
   *
   * @throws {SeafoamError} the same as `publish`.
   */
  post(payload: string | Uint8Array, options?: RecipientOptions): void
  /**
   * Sends up to 64 MiB to one member, in order.
   *
   * The call applies backpressure: it completes when the member has queued the message for its
   * application. It waits only 0.1 s for an application that does not read, and the message then
   * stays queued for it. With `timeoutMillis`, the call waits that long instead.
   *
   * The argument `node` is a name, an address or a `Node`.
   *
   * @throws {SeafoamError} `unknown_node` if the node is not a member of the group; `timeout` if
   * the member has died or left; `timeout` if this node cannot reach the member for 10 s and has
   * the recommended `defaults`, although it can still get the message; `timeout` if its queue stays
   * full for `timeoutMillis`, although it can still get the message; `not_available` if the member
   * only sends; `payload_too_large`; `busy` if the send queue for the member is full (64 MiB).
   */
  send(node: NodeArgument, payload: string | Uint8Array, options?: GroupWaitOptions): Promise<void>
  /**
   * Sends a request to one member and returns its response.
   *
   * The member can be this node, such as when it owns a key.
   *
   * The argument `node` is a name, an address or a `Node`.
   *
   * @throws {SeafoamError} `timeout` if the member has died, has left, is unreachable or did not
   * respond in time; `not_available` if its application rejected the request; `busy` if 16,384
   * requests wait for the member; those of `send`.
   */
  request(node: NodeArgument, payload: string | Uint8Array, options?: GroupWaitOptions): Promise<Buffer>
  /**
   * Sends a request to all other members, and yields their responses.
   *
   * There is one `answer` event for each member. It has an error if the member dies, leaves,
   * rejects the request, or does not respond in time.
   *
   * Example: `for await (const answer of group.ask('load?')) console.log(answer.bytes)`
   *
   * @throws {SeafoamError} `payload_too_large`, `busy`.
   */
  ask(
    payload: string | Uint8Array,
    options?: { timeoutMillis?: number | undefined },
  ): AsyncGenerator<AnswerEvent, void, undefined>
  /**
   * Subscribes to the messages and requests that other members send to a subject.
   *
   * A subject has 1 to 16 tokens separated by dots, such as `room.42`, with at most 255 bytes and
   * no whitespace. The wildcard token `*` matches one token, and a last token `>` matches one or
   * more. A message arrives once, as a `subject_message` event, however many subscriptions match.
   * Subscribing twice changes nothing.
   *
   * When the call has completed, later messages of every healthy member arrive; a new process first
   * waits for `ready`. The call does not wait for a member that has been suspected for 1 s or has
   * acknowledged nothing for 5 s. A `lagged` event follows if that can have lost a message.
   *
   * @throws {SeafoamError} `invalid_config` for an invalid subject; `conflict` if this application
   * only sends; `busy` beyond 1,000,000 subscriptions, or 64 arrangements of wildcards.
   */
  subscribe(subject: string, options?: WaitOptions): Promise<void>
  /**
   * Removes the subscription that was made with exactly this subject, if there is one.
   *
   * Events that are already queued still arrive.
   *
   * @throws {SeafoamError} `invalid_config` for an invalid subject.
   */
  unsubscribe(subject: string): void
  /**
   * Sends a request to one other subscriber of a subject, and returns its response.
   *
   * It goes to the healthy subscriber that owes this node the fewest responses, and arrives as a
   * `subject_request` event. A request that fails is not retried.
   *
   * @throws {SeafoamError} `not_available`, immediately, if there is no subscriber; `not_available`
   * if the subscriber rejected the request; `timeout` if the subscriber has died or did not respond
   * in time; `invalid_config` for an invalid subject, or one with a wildcard; `payload_too_large`,
   * `busy`.
   */
  requestSubject(subject: string, payload: string | Uint8Array, options?: GroupWaitOptions): Promise<Buffer>
  /**
   * Adds a presence entry of this node under a subject, or replaces its value.
   *
   * The entry vanishes when this node leaves the group or dies, and returns when a partition heals.
   * The call waits for the other members as `subscribe` does.
   *
   * @throws {SeafoamError} `invalid_config` for an invalid subject, or a key that is empty or has
   * control characters or more than 255 bytes; `payload_too_large` for a value of more than 1024
   * bytes; `busy` beyond 100,000 entries.
   */
  announce(subject: string, key: string, value?: string | Uint8Array, options?: WaitOptions): Promise<void>
  /**
   * Removes a presence entry of this node, if it exists.
   *
   * @throws {SeafoamError} `invalid_config` for an invalid subject or key.
   */
  withdraw(subject: string, key: string): void
  /**
   * Returns the presence entries of all members under a subject, which can have wildcards.
   *
   * They include those of this node, and are sorted by subject, key and node name. The call waits
   * only while the entries of a new member are arriving.
   *
   * @throws {SeafoamError} `invalid_config` for an invalid subject.
   */
  presence(subject: string, options?: WaitOptions): Promise<PresenceEntry[]>
  /**
   * Reports the presence entries under a subject, which can have wildcards, as events.
   *
   * There is a `presence` event for each entry that was not watched before, and then for changes.
   * Changes of an entry in quick succession can arrive as one.
   *
   * @throws {SeafoamError} `invalid_config` for an invalid subject; `conflict` if this application
   * only sends; `busy` at the limits of `subscribe`.
   */
  watchPresence(subject: string): void
  /**
   * Removes the watch that was made with exactly this subject, if there is one.
   *
   * @throws {SeafoamError} `invalid_config` for an invalid subject.
   */
  unwatchPresence(subject: string): void
  /**
   * Replies to a request or to an exchange of state.
   *
   * The `id` is that of the `request` event, the `subject_request` event or the `state` event. The
   * call does nothing if the application has replied already, or if the other member is gone.
   *
   * With the id of a `work` event and an empty payload, it confirms that this application has
   * stopped working on the removed keys of `shareExclusively`.
   *
   * @throws {SeafoamError} `payload_too_large`; `busy` if 64 MiB of responses are queued for that
   * member.
   */
  reply(id: number, payload: string | Uint8Array): void
  /**
   * Rejects a request, an exchange of state, or work.
   *
   * The sender of a request gets `not_available` with the reason. An exchange of state is retried
   * later.
   *
   * With the id of a `work` event, the application gives up all its keys: a further such event
   * removes them, and other members get them. The application takes part again after a pause of
   * 5 s, which doubles with each further failure, up to a minute.
   */
  refuse(id: number, reason: string): void
  /**
   * Counts an event that this application could not handle.
   *
   * The count is the statistic `groupFailures`.
   *
   * Note: `serve` does this for each function that fails.
   */
  countFailure(): void
  /**
   * Divides keys of work among the members that list them.
   *
   * A `work` event reports the keys that this application gains and loses. Each member gets a
   * number of keys in proportion to its weight, 1 to 100. The first keys arrive after a second, in
   * which the node finds the other members. When a member joins or leaves, only its own keys move.
   * During a network partition, both sides work on all keys, so the work must do no harm if it is
   * done twice.
   *
   * A new list replaces the earlier one. An empty one ends the work of this application.
   *
   * @throws {SeafoamError} `invalid_config` for more than 100,000 keys, for a weight that is not
   * accepted, or for a key that is empty or has more than one line or 1024 bytes.
   */
  share(keys: Iterable<string>, weight?: number): void
  /**
   * Divides keys so that at most one member works on each, even in a partition.
   *
   * The leader of the cluster assigns the keys, so this needs an arbiter or voters, except on one
   * machine.
   *
   * A `work` event reports changes. Other members get the removed keys when this application
   * confirms with `reply` that it has stopped working on them. The keys of a member that is lost
   * move within one lease (`leaderLeaseMillis`) with an arbiter. With voters and the default lease,
   * they move after 7 s, or 10 s if that member also led the cluster. Send the result of `token`
   * with each write, so that the store can reject late writes.
   *
   * A new list replaces the earlier one. An empty one ends the work of this application. When the
   * application leaves, a last event removes all of its keys, and they move when it has replied.
   * Release the group only after the work has stopped.
   *
   * Note: `serve` confirms when its function `work` is done.
   *
   * @throws {SeafoamError} `not_valid` if this node listens on loopback without an arbiter or
   * voters, but has a seed on another machine; `not_available` if no node can lead for another
   * reason, or if each datacenter has a leader of its own; `conflict` if this application has
   * called `share` in the group; those of `share`.
   */
  shareExclusively(keys: Iterable<string>, weight?: number): void
  /**
   * Returns the fencing token to send with writes about a key of exclusive work.
   *
   * Each later worker of the key has a higher token. Tokens are below 2^53, so JSON, JavaScript and
   * the scripts of Redis keep them exact.
   *
   * Returns null if this application must not work on the key at this moment.
   */
  token(key: string): number | null
  /**
   * Returns a fencing token of 63 bits, for stores that already have such numbers.
   *
   * The result of `token` is this number divided by 2048, rounded down, so a store must not mix the
   * two. To switch a store, stop all workers, divide its numbers by 2048, and start workers that
   * use tokens.
   *
   * Returns null if this application must not work on the key at this moment.
   */
  fence(key: string): bigint | null
  /**
   * Leaves the group, without waiting.
   *
   * Other members stop sending to this one. What they have sent before still arrives, and the
   * events end a fraction of a second later. The application can respond to the requests that it
   * has received for another 10 s at most. `Cluster.leave` waits for all of this. It is safe to
   * call it again.
   *
   * Note: `serve` resolves when it has handled the last events and answered the requests.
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
