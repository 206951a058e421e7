// The vocabularies: words as JavaScript uses them, and their numbers.

/** Status of a node. {@link NodeStatus} describes the values. */
export type NodeStatusWord = 'unknown' | 'alive' | 'suspected' | 'dead' | 'left'
/** Role of a node. {@link NodeRank} describes the values. */
export type NodeRankWord = 'normal' | 'leader' | 'lighthouse'
/** Kind of an event. {@link EventKind} describes the values. */
export type EventKindWord =
  | 'status'
  | 'broadcast'
  | 'message'
  | 'leader'
  | 'validity'
  | 'node'
  | 'conflict'
  | 'link'
  | 'merged'
  | 'datacenter'
  | 'lagged'
  | 'closed'
  | 'member'
  | 'request'
  | 'answer'
  | 'state'
  | 'work'
  | 'subject_message'
  | 'subject_request'
  | 'presence'
/** Kind of a failure. {@link ErrorCode} describes the values. */
export type ErrorCodeWord =
  | 'invalid_config'
  | 'address_in_use'
  | 'invalid_address'
  | 'resolve_failed'
  | 'unknown_node'
  | 'payload_too_large'
  | 'not_leader'
  | 'not_valid'
  | 'not_available'
  | 'timeout'
  | 'busy'
  | 'conflict'
  | 'closed'
  | 'forked'
  | 'key_required'
  | 'bad_key'
  | 'internal'
/** Severity of a log line, or threshold of the log. {@link LogLevel} describes the values. */
export type LogLevelWord = 'all' | 'trace' | 'debug' | 'info' | 'warn' | 'error' | 'fatal' | 'off'
/** State of the quorum of the lighthouses. {@link ValidityState} describes the values. */
export type ValidityStateWord = 'fallback' | 'forming' | 'valid' | 'invalid'
/** Origin of the list of lighthouses. {@link ValidityBasis} describes the values. */
export type ValidityBasisWord = 'listed' | 'learned'
/** Reliability of the terms. {@link TermQuality} describes the values. */
export type TermQualityWord = 'durable' | 'clock_floor'
/** Direction in which a link works. {@link LinkDirection} describes the values. */
export type LinkDirectionWord = 'inbound' | 'outbound' | 'both'
/** Set of defaults for the timing of the failure detector. {@link Profile} describes the values. */
export type ProfileWord = 'fast' | 'patient' | 'one_second'
/** Part of the cluster that elects a leader. {@link LeaderScope} describes the values. */
export type LeaderScopeWord = 'global' | 'datacenter'
/** Result of a TCP probe of an unresponsive node. {@link Hint} describes the values. */
export type HintWord = 'none' | 'silent' | 'hung' | 'gone'
/** Reason why no member answered at an address. {@link JoinReason} describes the values. */
export type JoinReasonWord = 'refused' | 'foreign' | 'unresolved' | 'silent' | 'busy'

/** Kind of an event of a map. {@link MapEventKind} describes the values. */
export type MapEventKindWord = 'set' | 'removed' | 'synced' | 'reload' | 'reset'

/** Status of a node, with the numbers that other languages use. JavaScript uses the words. */
export declare const NodeStatus: {
  /** Added by the program, has not answered yet. */
  readonly UNKNOWN: 0
  /** Answers probes, or other members report that it does. */
  readonly ALIVE: 1
  /** Does not answer. It still counts as healthy and can refute the suspicion. */
  readonly SUSPECTED: 2
  /** Did not answer or refute the suspicion in time. */
  readonly DEAD: 3
  /** Announced that it leaves. */
  readonly LEFT: 5
}

/** Role of a node, with the numbers that other languages use. JavaScript uses the words. */
export declare const NodeRank: {
  /** A member without a special role. */
  readonly NORMAL: 0
  /** Holds the leader's lease. */
  readonly LEADER: 1
  /** A voter: counts for the quorum and votes in elections. */
  readonly LIGHTHOUSE: 2
}

/** Kind of an event, with the numbers that other languages use. JavaScript uses the words. */
export declare const EventKind: {
  /** A node's status changed. */
  readonly STATUS: 1
  /** Another member sent a broadcast. */
  readonly BROADCAST: 2
  /** Another member sent a message to this node. */
  readonly MESSAGE: 3
  /** A leader was elected, or the leader was lost. */
  readonly LEADER: 4
  /** The cluster gained or lost its quorum. */
  readonly VALIDITY: 5
  /** A node's tags, metadata, address or datacenter changed. */
  readonly NODE: 6
  /** Two running nodes use the same name. */
  readonly CONFLICT: 7
  /** A link works in one direction only, or in both again. */
  readonly LINK: 8
  /** Members that were dead have returned together: a partition healed. */
  readonly MERGED: 9
  /** A whole datacenter was lost or has returned. */
  readonly DATACENTER: 10
  /** Events are missing: the reader was too slow, or this node was cut off. */
  readonly LAGGED: 11
  /** The cluster was closed. No event follows. */
  readonly CLOSED: 12
  /** A member joined or left a group. */
  readonly MEMBER: 13
  /** Another member of a group asks for an answer. */
  readonly REQUEST: 14
  /** A member of a group answered a request, or cannot. */
  readonly ANSWER: 15
  /** A group exchanges the state of its members. */
  readonly STATE: 16
  /** The work of a group was divided again. */
  readonly WORK: 17
  /** Another member sent a message to a subject to which this one has subscribed. */
  readonly SUBJECT_MESSAGE: 18
  /** Another member sent a request to a subject, and this subscriber was chosen to respond. */
  readonly SUBJECT_REQUEST: 19
  /** A watched presence entry has appeared, changed or vanished. */
  readonly PRESENCE: 20
}

/** Kind of a failure, with the numbers that other languages use. JavaScript uses the words. */
export declare const ErrorCode: {
  /** A configuration key is unknown, or its value is not accepted. */
  readonly INVALID_CONFIG: 1
  /** Another socket uses the address and port to listen on. */
  readonly ADDRESS_IN_USE: 2
  /** The text is not an address, or the address cannot be used here. */
  readonly INVALID_ADDRESS: 3
  /** A host name could not be resolved. */
  readonly RESOLVE_FAILED: 4
  /** No node in the table has this name or address. */
  readonly UNKNOWN_NODE: 5
  /** The payload exceeds the limit. Nothing was sent. */
  readonly PAYLOAD_TOO_LARGE: 6
  /** The call requires this node to be the leader. */
  readonly NOT_LEADER: 7
  /** The call requires a valid cluster, that is a quorum. */
  readonly NOT_VALID: 8
  /** A program refused to answer, or there is no leader for exclusive work. */
  readonly NOT_AVAILABLE: 9
  /** The timeout passed before the condition was met. */
  readonly TIMEOUT: 10
  /** A bounded queue is full. Try again later. */
  readonly BUSY: 11
  /** Another running node uses this node's name. */
  readonly CONFLICT: 12
  /** The cluster was closed before the call. */
  readonly CLOSED: 13
  /** The cluster belongs to the parent process. Start a new one in the child. */
  readonly FORKED: 14
  /** Listening beyond loopback requires a key, or `insecure`. */
  readonly KEY_REQUIRED: 15
  /** A key has the wrong length or encoding, or another key has its id. */
  readonly BAD_KEY: 16
  /** A defect in seafoam. The cluster was closed; the program is unharmed. */
  readonly INTERNAL: 17
}

/**
 * Severity of a log line, or threshold of the log, with the numbers that other languages use.
 * JavaScript uses the words.
 */
export declare const LogLevel: {
  /** As a threshold: log everything. */
  readonly ALL: 0
  /** Details finer than `debug`. Not used today. */
  readonly TRACE: 1
  /** Members that join or are suspected, and refused packets. */
  readonly DEBUG: 2
  /** What an operator wants to know. */
  readonly INFO: 3
  /** A problem that seafoam works around. */
  readonly WARN: 4
  /** An operation failed. */
  readonly ERROR: 5
  /** The cluster cannot continue. */
  readonly FATAL: 6
  /** As a threshold: log nothing. */
  readonly OFF: 7
}

/**
 * State of the quorum of the lighthouses, with the numbers that other languages use. JavaScript
 * uses the words.
 */
export declare const ValidityState: {
  /** Membership only: no lighthouse is configured or known, or `fallback` is set. */
  readonly FALLBACK: 0
  /** Has not had a quorum of the lighthouses yet. */
  readonly FORMING: 1
  /** Has a quorum of the lighthouses. */
  readonly VALID: 2
  /** Has lost the quorum of the lighthouses. */
  readonly INVALID: 3
}

/**
 * Origin of the list of lighthouses, with the numbers that other languages use. JavaScript uses the
 * words.
 */
export declare const ValidityBasis: {
  /** The configured list, the same on every node. */
  readonly LISTED: 0
  /** Nodes that declare themselves lighthouses. Good for validity, not for elections. */
  readonly LEARNED: 1
}

/**
 * Reliability of the terms, with the numbers that other languages use. JavaScript uses the words.
 */
export declare const TermQuality: {
  /** The highest term is stored on disk. */
  readonly DURABLE: 0
  /** The highest term is derived from the wall clock, which is weaker. */
  readonly CLOCK_FLOOR: 1
}

/**
 * Direction in which a link works, with the numbers that other languages use. JavaScript uses the
 * words.
 */
export declare const LinkDirection: {
  /** This node receives the other node's packets, but not the reverse. */
  readonly INBOUND: 1
  /** The other node receives this node's packets, but not the reverse. */
  readonly OUTBOUND: 2
  /** The link works in both directions again. */
  readonly BOTH: 3
}

/**
 * Set of defaults for the timing of the failure detector, with the numbers that other languages
 * use. JavaScript uses the words.
 */
export declare const Profile: {
  /** Detection in two seconds: servers and containers. */
  readonly FAST: 0
  /** Spares machines that are migrated or oversubscribed. */
  readonly PATIENT: 1
  /** Bare metal that never pauses. */
  readonly ONE_SECOND: 2
}

/**
 * Part of the cluster that elects a leader, with the numbers that other languages use. JavaScript
 * uses the words.
 */
export declare const LeaderScope: {
  /** One leader for the whole cluster. */
  readonly GLOBAL: 0
  /** One leader for each datacenter. */
  readonly DATACENTER: 1
}

/**
 * Result of a TCP probe of an unresponsive node, with the numbers that other languages use.
 * JavaScript uses the words.
 */
export declare const Hint: {
  /** No connection was tried, or its result is not known yet. */
  readonly NONE: 0
  /** No answer: the host is dead, or the network is cut. */
  readonly SILENT: 1
  /** Accepted: the process is paused, or its datagrams are lost. */
  readonly HUNG: 2
  /** Refused: the process has ended. */
  readonly GONE: 3
}

/**
 * Reason why no member answered at an address, with the numbers that other languages use.
 * JavaScript uses the words.
 */
export declare const JoinReason: {
  /** No node listens on that address and port. */
  readonly REFUSED: 1
  /** Another program answers, or a node with another `clusterName` or other keys. */
  readonly FOREIGN: 2
  /** The host name could not be resolved. */
  readonly UNRESOLVED: 3
  /** No answer arrived before the timeout. */
  readonly SILENT: 4
  /** A node listens there, but had no capacity for another connection before the timeout. */
  readonly BUSY: 5
}

/** Kind of an event of a map, with the numbers that other languages use. JavaScript uses the words. */
export declare const MapEventKind: {
  /** The entry exists, or was written. */
  readonly SET: 0
  /** The entry was deleted or evicted, or has expired. Its value is empty. */
  readonly REMOVED: 1
  /** All existing entries have been reported. */
  readonly SYNCED: 2
  /** The watch has fallen behind. Discard what it has reported: the existing entries follow. */
  readonly RELOAD: 3
  /** All copies were lost, and the map has started empty. The existing entries follow. */
  readonly RESET: 4
}
