// Snapshots of nodes and of the state of the cluster.

import type {
  HintWord,
  JoinReasonWord,
  NodeRankWord,
  NodeStatusWord,
  TermQualityWord,
  ValidityBasisWord,
  ValidityStateWord,
} from './words.js'

/** Snapshot of a node in the table of members. It never changes. */
export interface Node {
  /** Name of the node, unique in the cluster. */
  readonly name: string
  /**
   * Address that other members use: `ip:port` or `[v6]:port`. For a node that was added with
   * `addNode` and has not answered yet, the address that was given.
   */
  readonly address: string
  /** IP address of the node. Null until a host name that was given to `addNode` is resolved. */
  readonly ip: string | null
  /** UDP and TCP port. */
  readonly port: number
  /** Status of the node, as this node sees it. */
  readonly status: NodeStatusWord
  /** Role of the node. */
  readonly rank: NodeRankWord
  /** Whether the node is a voter. It stays true while the node leads. */
  readonly isLighthouse: boolean
  /** Datacenter of the node, or `DATACENTER_NONE`. */
  readonly datacenter: number
  /**
   * Distinguishes processes that use the same name one after the other. It is the start time of the
   * process in milliseconds since the epoch, or higher. 0 for unknown nodes.
   */
  readonly generation: number
  /** Version of the node's status, within one generation. */
  readonly incarnation: number
  /** Last round-trip time in milliseconds, or `PING_NO_DATA` or `PING_TIMED_OUT`. */
  readonly pingMillis: number
  /** Time since the last packet from the node, in milliseconds. 0 for the local node. */
  readonly ageMillis: number
  /** Wall-clock time of the last ping or status change, in milliseconds since the epoch. */
  readonly timestampMillis: number
  /** Number of times that this node will still gossip the current status. */
  readonly emitCounter: number
  /**
   * Name of the node that first reported the status. The node's own name if it reported the status
   * itself.
   */
  readonly statusSource: string
  /** Tags that the node publishes. */
  readonly tags: Readonly<Record<string, string>>
  /** Metadata that the node publishes. Empty if it has none. */
  readonly meta: Buffer
  /**
   * Identity in the certificate of the connection that has carried a group's message, request or
   * response. Null for the nodes of other events and of the member table, and unless this node has a
   * certificate and no key.
   */
  readonly tlsIdentity: string | null
  /** Whether the node is alive or suspected, as those of `healthyNodes` are. */
  readonly isHealthy: boolean
}

/** A node, given by its name, its address, or a snapshot. */
export type NodeArgument = string | Pick<Node, 'name'>

/**
 * Whether this side of a partition has a quorum of the voters, and which ones are
 * missing.
 */
export interface Validity {
  /** State of the quorum. */
  readonly state: ValidityStateWord
  /** Origin of the list of voters. */
  readonly basis: ValidityBasisWord
  /** Names of the voters that this side includes. */
  readonly seen: readonly string[]
  /** Number of voters that form a quorum. */
  readonly needed: number
  /** Names of the voters that are missing. */
  readonly missing: readonly string[]
}

/** Lease of the leader. A node may act as the leader until its lease expires. */
export interface Lease {
  /** Fencing token. The term of each new tenure is higher than all terms before it. */
  readonly term: number
  /** Remaining time of the lease in milliseconds, by the clock of this node. */
  readonly remainingMillis: number
  /** How reliably the term is higher than all earlier ones. */
  readonly termQuality: TermQualityWord
}

/** Explains why a node is suspected or dead, from the point of view of this node. */
export interface Why {
  /** The suspected or dead node. */
  readonly node: Node
  /** Time since this node changed the status of the node, in milliseconds. */
  readonly sinceMillis: number
  /** Name of the member that first reported the status. */
  readonly source: string
  /**
   * Names of the members that reported that they could not reach the node, in the order in which
   * their reports arrived here. At most 16.
   */
  readonly witnesses: readonly string[]
  /** Whether a ping of this node has failed since the suspicion began. */
  readonly ownPingFailed: boolean
  /** Health score of this node (Lifeguard): 0 is healthy, 8 the worst. */
  readonly ownHealth: number
  /** Name of the member that started the suspicion. Empty if there was no suspicion. */
  readonly accuser: string
  /**
   * Time since the suspicion began, in milliseconds, even if the node is dead by now. 0 if there
   * was no suspicion.
   */
  readonly suspectedMillis: number
  /** Time since the last packet from the node, directly or through a relay, in milliseconds. */
  readonly heardMillis: number
  /** Results of the TCP probes of `witnesses`, in the same order. */
  readonly witnessHints: readonly HintWord[]
  /**
   * Time since the first report of each of `witnesses` arrived, in milliseconds, in the same order.
   */
  readonly witnessMillis: readonly number[]
  /** Result of this node's own TCP probe. */
  readonly ownHint: HintWord
  /**
   * Names of the relays in this node's last indirect probe that reported that they could not reach
   * the node.
   */
  readonly helpersFailed: readonly string[]
  /** Names of the relays in this node's last indirect probe that did not answer in time. */
  readonly helpersSilent: readonly string[]
  /**
   * Names of the groups from which the node's program has read nothing for a second, although
   * messages of this node wait. The node can be alive meanwhile.
   */
  readonly stuckGroups: readonly string[]
}

/**
 * Receipt of a broadcast: which members confirmed it in time, of those that were healthy when it
 * was sent.
 */
export interface Receipt {
  /** Label of the broadcast, `ip:port:index`. */
  readonly label: string
  /** Members that confirmed the broadcast, sorted by name. */
  readonly confirmed: readonly Node[]
  /**
   * Members that did not confirm the broadcast, sorted by name: they have died, have left or were
   * unreachable. Some of them may have received it.
   */
  readonly missing: readonly Node[]
}

/** Result of `Cluster.join`. */
export interface Joined {
  /** Members that answered, sorted by name. */
  readonly members: readonly Node[]
  /** Addresses at which no member answered, in the order of the call. */
  readonly failures: readonly JoinFailure[]
}

/** An address at which no member answered. */
export interface JoinFailure {
  /** The address, as it was given. */
  readonly address: string
  /** Reason of the failure, for programs. */
  readonly reason: JoinReasonWord
  /** Reason of the failure, for people. */
  readonly message: string
}
