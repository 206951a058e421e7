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
  /** The weight of this node, from 0 to 100. With 0, it reads but owns no keys. See `setWeight`. Default: 1. */
  weight?: number | undefined
}

/** Options of `Group.owners`. */
export interface OwnersOptions {
  /** Whether the nearest copy comes first, instead of the owner. Default: false. */
  nearestFirst?: boolean | undefined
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
  /** Timeout in milliseconds. Default: 30000 for `ready`, 5000 for requests, none for streams and messages. */
  timeoutMillis?: number | undefined
}

/** Names and values that travel beside a payload, such as the context of a trace. */
export type HeadersArgument = Readonly<Record<string, string>> | Map<string, string>

/** Options of all calls that send. */
export interface HeaderOptions {
  /** The headers, which have at most 16 KiB together. A member of 0.7.0 gets only the payload. */
  headers?: HeadersArgument | undefined
}

/** Options of calls that send, and wait for other members. */
export type SendOptions = GroupWaitOptions & HeaderOptions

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

/** The last argument of a request handler. */
export interface RequestContext {
  /** Aborted when the caller cancels the request or is gone, or when the request's timeout has passed. */
  readonly signal: AbortSignal
  /** The time until the caller's timeout: 0 once it has given up, and `Infinity` if it has none. */
  readonly remainingMillis: number
  /** The headers of the request. */
  readonly headers: Readonly<Record<string, string>>
  /** Sets the headers of the response. Errors and streams have none. */
  setResponseHeaders(headers: HeadersArgument): void
}

/** What a request handler returns: a payload, or the parts of a response to `stream`, such as a generator. */
export type HandlerResponse =
  string | Uint8Array | AsyncIterable<string | Uint8Array> | IterableIterator<string | Uint8Array>

/**
 * The parts of a response. The iteration throws if the response is incomplete. Leaving the loop cancels the request.
 * Parts share memory, so copy one that you keep for long.
 */
export interface Parts extends AsyncIterableIterator<Buffer> {
  /** Cancels the request, unless its response is complete. */
  return(): Promise<IteratorReturnResult<undefined>>
  /** The same as `return`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>
}

/** Functions that `Group.serve` calls. They can be asynchronous. */
export interface GroupHandlers {
  /** Receives a message. */
  message?: ((sender: Node, bytes: Buffer, event: MessageEvent) => unknown) | undefined
  /** Returns the response to a request. An exception becomes the error of the member that asked. */
  request?:
    | ((sender: Node, bytes: Buffer, context: RequestContext) => HandlerResponse | Promise<HandlerResponse>)
    | undefined
  /** Receives a message to a subject. */
  subjectMessage?:
    | ((sender: Node, subject: string, bytes: Buffer, event: SubjectMessageEvent) => unknown)
    | undefined
  /** Returns the response to a request to a subject. Otherwise like `request`. */
  subjectRequest?:
    | ((
        sender: Node,
        subject: string,
        bytes: Buffer,
        context: RequestContext,
      ) => HandlerResponse | Promise<HandlerResponse>)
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
  lagged?: ((missed: number, event: LaggedEvent) => unknown) | undefined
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
   * merged the state of one of those members. With a number below 2, it waits until this node has
   * found its cluster.
   *
   * Before it returns, the call waits up to 1 s for the other members to learn that this node is in
   * the group. After it has returned, this node receives every message, or a `lagged` event reports
   * that some are missing.
   *
   * @throws {SeafoamError} `timeout`, whose message gives the number of members.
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
   * Returns the group's member that owns a key.
   *
   * Each member owns keys in proportion to its weight (see `setWeight`). If members share keys, the
   * owner is the worker that `share` chooses, even if this node shares nothing. A key that no
   * worker lists also gets one of the workers. Otherwise the owner is one of the members that read.
   * The time of a lookup does not grow with the group.
   *
   * Returns null if no member reads with a weight above 0, if all workers hang, or if this node
   * waits for its name or has not found its cluster yet.
   *
   * @throws {SeafoamError} `conflict` if a member of the group shares keys exclusively.
   */
  owner(key: string | Uint8Array): Node | null

  /**
   * Returns the first `count` owners of a key, spread over datacenters.
   *
   * The first is the member that `owner` returns. Each further one is from a datacenter that has
   * the fewest so far. The list is shorter if there are not enough members, and empty if the key
   * has no owner.
   *
   * With `nearestFirst`, the same members are sorted for reading a copy: this node, then its
   * datacenter, then the others. Suspected members come last.
   *
   * @throws {SeafoamError} `conflict` if a member of the group shares keys exclusively.
   */
  owners(key: string | Uint8Array, count: number, options?: OwnersOptions): Node[]

  /**
   * Changes the weight of this node in the group.
   *
   * The weight is a number from 0 to 100, and is 1 by default. The node gets keys in proportion to
   * it, from `owner`, `owners`, `share` and `shareExclusively` alike. With 0, it still sends and
   * receives, but owns nothing, as a gateway or a worker that drains. Only keys that this node
   * gains or loses move.
   *
   * @throws {SeafoamError} `invalid_config` for a weight above 100; `conflict` if this node has
   * joined the group only to send.
   */
  setWeight(weight: number): void
  /**
   * Limits the number of requests that this application has open in the group.
   *
   * A request counts from its arrival until its handler has ended, or until the reply. At the
   * limit, the callers of further requests get `busy` immediately, and can safely try another
   * member. With 0, which is the default, there is no such limit, and requests wait for a free
   * handler.
   */
  setMaxRequests(count: number): void
  /**
   * Changes how often this application exchanges its state with a random member.
   *
   * The default is one minute. Members also exchange their state when one joins or leaves, and
   * after a partition.
   *
   * @throws {SeafoamError} `invalid_config` for an interval below 0.1 s or above 24 h; `conflict`
   * if this application shares no state in the group.
   */
  setStateInterval(intervalMillis: number): void
  /**
   * Sends up to 64 MiB to all other members, in order, and returns a receipt.
   *
   * With `to`, only the listed members get the message; this node and nodes outside of the group
   * are skipped. With `subject`, only the subscribers of that subject get the message. `headers`
   * travel beside the payload.
   *
   * The call applies backpressure: it completes when each member has queued the message for its
   * application, or has died or left. The call waits only 0.1 s for a member whose application is
   * not reading its messages, and 4 s for a member that this node cannot reach. The receipt lists
   * such a member as missing, and the message stays queued for that member. With `timeoutMillis`,
   * the call instead waits up to that long for every member.
   *
   * The messages and requests of a new node wait, in order, until it has found its cluster.
   *
   * Note: Messages of the same turn of the event loop are sent and confirmed together. Aborting the
   * signal does not stop the message.
   *
   * @throws {SeafoamError} `timeout` if the call waits for that until its timeout, or for 30 s if
   * it has none; `payload_too_large`; `busy` if the send queue for a member is full (64 MiB).
   * Nothing was sent in these cases.
   */
  publish(payload: string | Uint8Array, options?: SendOptions & RecipientOptions): Promise<Receipt>
  /**
   * Sends a message as `publish` does, without waiting.
   *
   * With `to`, only the listed members get the message. With `subject`, only the subscribers of
   * that subject get the message.
   *
   * @throws {SeafoamError} the same as `publish`.
   */
  post(payload: string | Uint8Array, options?: RecipientOptions & HeaderOptions): void
  /**
   * Sends up to 64 MiB to one member, in order.
   *
   * The call applies backpressure: it completes when the member has queued the message for its
   * application. If that application is not reading its messages, the call waits only 0.1 s, and
   * the message stays queued for the member. With `timeoutMillis`, the call waits up to that long
   * instead of 0.1 s.
   *
   * The argument `node` is a name, an address or a `Node`.
   *
   * @throws {SeafoamError} `unknown_node` if the node is not a member of the group; `timeout` if
   * the member has died or left; `timeout` if this node cannot reach the member for 10 s (the
   * message can still arrive later); `timeout` if the member's queue stays full until
   * `timeoutMillis` expires (the message can still arrive later); `not_available` if the member has
   * joined the group only to send; `payload_too_large`; `busy` if the send queue for the member is
   * full (64 MiB).
   */
  send(node: NodeArgument, payload: string | Uint8Array, options?: SendOptions): Promise<void>
  /**
   * Sends a request to one member and returns its response.
   *
   * A node can send a request to itself, for example when it is the owner of the key that the
   * request is about.
   *
   * The argument `node` is a name, an address or a `Node`.
   *
   * @throws {SeafoamError} `timeout` if the member has died, has left, is unreachable or did not
   * respond in time; `not_available` if the member's application rejected the request; `busy` if
   * 16,384 requests to the member are still unanswered, or if the member is at the limit of
   * `setMaxRequests`; those of `send`.
   */
  request(node: NodeArgument, payload: string | Uint8Array, options?: SendOptions): Promise<Buffer>
  /**
   * Sends a request as `request` does, and returns the whole `answer` event with its headers.
   *
   * The argument `node` is a name, an address or a `Node`.
   *
   * @throws {SeafoamError} the same as `request`.
   */
  requestEvent(node: NodeArgument, payload: string | Uint8Array, options?: SendOptions): Promise<AnswerEvent>
  /**
   * Sends a request to one member, and yields the parts of its response.
   *
   * The parts arrive in order, while the member's handler is still running. That handler waits
   * while 1 MiB is unread. If it sends no parts, its response is the only one, unless that is
   * empty. The timeout covers the whole stream.
   *
   * A stream ends without an error only if it is complete. Otherwise the error follows the parts
   * that have arrived.
   *
   * The argument `node` is a name, an address or a `Node`.
   *
   * Note: A handler that sends parts returns a generator.
   *
   * @throws {SeafoamError} the same as `request`.
   */
  stream(node: NodeArgument, payload: string | Uint8Array, options?: SendOptions): Parts
  /**
   * Sends a request to all other members, and yields their responses.
   *
   * With `subject`, only the subscribers of that subject get the request.
   *
   * The call yields one `answer` event for each member. That event contains an error if the member
   * dies, leaves, rejects the request, or does not respond in time.
   *
   * The call ends without an error only if each member has its event.
   *
   * Example: `for await (const answer of group.ask('load?')) console.log(answer.bytes)`
   *
   * @throws {SeafoamError} `timeout` if this node has not found its cluster in time;
   * `payload_too_large`, `busy`.
   */
  ask(
    payload: string | Uint8Array,
    options?: SendOptions & Pick<RecipientOptions, 'subject'>,
  ): AsyncGenerator<AnswerEvent, void, undefined>
  /**
   * Subscribes to the messages and requests that other members send to a subject.
   *
   * A subject has 1 to 16 tokens separated by dots, such as `room.42`, with at most 255 bytes and
   * no whitespace. The wildcard token `*` matches one token, and `>` as the last token matches one
   * or more tokens. A message arrives once, as a `subject_message` event, even if several
   * subscriptions match it. Subscribing twice changes nothing.
   *
   * Once the call has completed, this node receives the matching messages that any healthy member
   * sends afterwards. A new process must first wait for `ready` to get this guarantee. The call
   * does not wait for a member that has been suspected for 1 s or has acknowledged nothing for 5 s.
   * If this node may have missed a message from such a member as a result, it receives a `lagged`
   * event.
   *
   * @throws {SeafoamError} `invalid_config` for an invalid subject; `conflict` if this application
   * has joined the group only to send; `busy` if there would be more than 1,000,000 subscriptions,
   * or more than 64 different arrangements of wildcards (`a.*` and `b.*` have the same
   * arrangement).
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
   * The request goes to the healthy subscriber that has the fewest unanswered requests from this
   * node, and arrives there as a `subject_request` event. A request that fails is not retried.
   *
   * @throws {SeafoamError} `not_available`, immediately, if there is no subscriber; `not_available`
   * if the subscriber rejected the request; `timeout` if the subscriber has died or did not respond
   * in time; `invalid_config` for an invalid subject, or one with a wildcard; `payload_too_large`,
   * `busy`.
   */
  requestSubject(subject: string, payload: string | Uint8Array, options?: SendOptions): Promise<Buffer>
  /**
   * Sends a request as `requestSubject` does, and returns the whole `answer` event.
   *
   * @throws {SeafoamError} the same as `requestSubject`.
   */
  requestSubjectEvent(
    subject: string,
    payload: string | Uint8Array,
    options?: SendOptions,
  ): Promise<AnswerEvent>
  /**
   * Adds a presence entry of this node under a subject, or replaces its value.
   *
   * The entry vanishes when this node leaves the group or dies. If it has vanished because of a
   * network partition, it returns when the partition heals. The call waits for the other members as
   * `subscribe` does.
   *
   * @throws {SeafoamError} `invalid_config` for an invalid subject, or for a key that is empty,
   * contains control characters or is longer than 255 bytes; `payload_too_large` for a value of
   * more than 1024 bytes; `busy` if this node would have more than 100,000 entries.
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
   * The result includes this node's own entries, and is sorted by subject, key and node name. The
   * call has to wait only if the entries of a new member are still arriving.
   *
   * @throws {SeafoamError} `invalid_config` for an invalid subject.
   */
  presence(subject: string, options?: WaitOptions): Promise<PresenceEntry[]>
  /**
   * Reports the presence entries under a subject, which can have wildcards, as events.
   *
   * The application first receives a `presence` event for each existing entry that it was not
   * already watching. After that, it receives such events when entries change. If an entry changes
   * several times in quick succession, the changes can arrive as one event.
   *
   * @throws {SeafoamError} `invalid_config` for an invalid subject; `conflict` if this application
   * has joined the group only to send; `busy` if the watches would exceed the limits that
   * `subscribe` has for subscriptions.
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
   * `id` is the id of the `request` event, the `subject_request` event or the `state` event that
   * you reply to. The call does nothing if the application has replied already, or if the other
   * member is gone.
   *
   * If you use `shareExclusively`, also make this call when a `work` event removes keys. Pass the
   * id of that event and an empty payload, to confirm that this application has stopped working on
   * the removed keys.
   *
   * @throws {SeafoamError} `payload_too_large`; `busy` if 64 MiB of responses are queued for that
   * member.
   */
  reply(id: number, payload: string | Uint8Array, options?: HeaderOptions): void
  /**
   * Rejects a request, an exchange of state, or work.
   *
   * If you reject a request, its sender gets the error `not_available` with the reason that you
   * pass. If you reject an exchange of state, the exchange is retried later.
   *
   * If you pass the id of a `work` event, the application gives up all its keys of work. Another
   * `work` event then removes these keys, and other members get them. The application can get keys
   * again after a pause of 5 s. That pause doubles with each further rejection, up to a minute.
   */
  refuse(id: number, reason: string): void
  /**
   * Counts an event that this application could not handle.
   *
   * The call adds one to the statistic `groupFailures`.
   *
   * Note: `serve` does this for each function that fails.
   */
  countFailure(): void
  /**
   * Divides keys of work among the members that list them.
   *
   * A `work` event reports the keys that this application gains and loses. Each member gets a
   * number of keys in proportion to its weight. A weight that you pass has the effect of
   * `setWeight`. The application gets its first keys after one second, which gives the node time to
   * find the other members. When a member joins or leaves, the only keys that move are those that
   * this member gains or loses. During a network partition, both sides work on all keys, so the
   * work must do no harm if it is done twice.
   *
   * An application that reads no events of the group for `workTimeoutMillis` loses its keys, and
   * gets them back when it reads again.
   *
   * Each call replaces the list of keys from the previous call. With an empty list, this
   * application gives up all its keys.
   *
   * @throws {SeafoamError} `invalid_config` for more than 100,000 keys, for a weight that is not
   * accepted, or for a key that is empty, has more than one line or is longer than 1024 bytes.
   */
  share(keys: Iterable<string>, weight?: number): void
  /**
   * Divides keys so that at most one member works on each, even in a partition.
   *
   * The leader of the cluster assigns the keys, so this call needs an arbiter or voters, unless all
   * nodes run on one machine.
   *
   * A `work` event reports the keys that this application gains and loses. Other members get the
   * lost keys when this application confirms with `reply` that it has stopped working on them. If a
   * member crashes or becomes unreachable in a cluster with an arbiter, its keys move within one
   * lease (`leaderLeaseMillis`). With voters and the default lease, the keys of such a member move
   * after 7 s, or after 10 s if it also led the cluster. Send the result of `token` with each
   * write, so that your database can reject late writes.
   *
   * Each call replaces the list of keys from the previous call. With an empty list, this
   * application gives up all its keys. When the application leaves, a last `work` event removes all
   * of its keys, and they move to other members when the application has replied to that event. Do
   * not free or drop the group object until the work has stopped.
   *
   * Note: `serve` confirms when its function `work` is done.
   *
   * @throws {SeafoamError} `not_valid` if this node listens on loopback without an arbiter or
   * voters, but has a seed (an address in `initialHosts`) on another machine, or cannot use the
   * store of its machine; `not_available` if no node can lead for another reason, or if each
   * datacenter has a leader of its own; `conflict` if this application has called `share` in the
   * group; those of `share`.
   */
  shareExclusively(keys: Iterable<string>, weight?: number): void
  /**
   * Returns the fencing token to send with writes about a key of exclusive work.
   *
   * Each member that takes over the key gets a higher token than the members that worked on it
   * before. Tokens are below 2^53, so they lose no precision in JSON, JavaScript or Redis scripts.
   *
   * Returns null if this application must not work on the key at this moment.
   */
  token(key: string): number | null
  /**
   * Returns a fencing token of 63 bits, for stores that already have such numbers.
   *
   * The result of `token` is this number divided by 2048, rounded down, so do not mix the two kinds
   * of numbers in one database. To switch a database over to `token`, stop all workers, divide the
   * stored numbers by 2048, and start workers that use `token`.
   *
   * Returns null if this application must not work on the key at this moment.
   */
  fence(key: string): bigint | null
  /**
   * Leaves the group, without waiting.
   *
   * The other members stop sending to this node. Messages that they have already sent still arrive,
   * and the group's stream of events ends when the members have confirmed that. The application can
   * respond to each request that it has received until that request's timeout, for up to
   * `workTimeoutMillis`. `Cluster.leave` waits until all of these steps are complete. It is safe to
   * leave a group more than once.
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
   * still arrives, finishes all answers and then rejects with the signal's reason. As after `leave`, open
   * requests have `work_timeout_millis`, and `work` has no limit to stop the work on exclusive keys.
   *
   * @throws {SeafoamError} `closed` if the cluster closes itself, for example because its name is taken.
   */
  serve(handlers: GroupHandlers, options?: ServeOptions): Promise<void>
  /** Reads what arrives. The last event is of the type `closed`. */
  [Symbol.asyncIterator](): AsyncGenerator<GroupEvent, void, undefined>
  /** Leaves the group, and waits until `serve` has ended, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>
}
