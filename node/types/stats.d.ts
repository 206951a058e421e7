// Statistics.

/** Counters, which only rise from the start of the cluster, and gauges of this node. */
export interface Stats {
  /** Datagrams passed to the kernel. A counter. */
  readonly datagramsSent: number
  /** Datagrams received, including those that were dropped. A counter. */
  readonly datagramsReceived: number
  /** Bytes of sent datagrams, without IP and UDP headers. A counter. */
  readonly bytesSent: number
  /** Bytes of received datagrams, without IP and UDP headers. A counter. */
  readonly bytesReceived: number
  /** Datagrams that the kernel refused to send. A counter. */
  readonly datagramsFailed: number
  /** Packets dropped because they could not be decoded. A counter. */
  readonly droppedMalformed: number
  /** Packets dropped because this version does not know their wire version. A counter. */
  readonly droppedVersion: number
  /** Packets dropped because this version does not know their message kind. A counter. */
  readonly droppedUnknownKind: number
  /** Packets dropped because they belong to another cluster. A counter. */
  readonly droppedForeignCluster: number
  /**
   * Packets dropped because they are encrypted with a key that this node does not have. A counter.
   */
  readonly droppedSealed: number
  /** Packets dropped because they are not encrypted, although this cluster has keys. A counter. */
  readonly droppedUnsealed: number
  /** Packets dropped because they fail authentication with the key that they name. A counter. */
  readonly droppedForged: number
  /**
   * Packets dropped because they were received before, or because they answer no question of this
   * node. A counter.
   */
  readonly droppedReplayed: number
  /** Packets in short form dropped because this node does not know their session. A counter. */
  readonly droppedUnknownSession: number
  /** Packets dropped because the table of sessions was full. A counter. */
  readonly droppedSessionsFull: number
  /** Packets or frames dropped because they exceed their size limit. A counter. */
  readonly droppedOversized: number
  /** Requests not answered because of a rate limit. A counter. */
  readonly droppedRateLimited: number
  /** Deprecated: always 0. The engine has no inbound queue. A counter. */
  readonly droppedInbound: number
  /** Challenges sent in answer to packets of unknown sessions. A counter. */
  readonly challengesSent: number
  /** Challenges of other nodes that this node answered. A counter. */
  readonly challengesAnswered: number
  /** TCP exchanges that this node started. A counter. */
  readonly streamsOpened: number
  /** TCP exchanges that this node accepted. A counter. */
  readonly streamsAccepted: number
  /** TCP connections closed because all slots were taken. A counter. */
  readonly streamsRefused: number
  /** TCP exchanges that ended with an error or a timeout. A counter. */
  readonly streamsFailed: number
  /** Probes that the failure detector started. A counter. */
  readonly probesSent: number
  /** Probes that ended without an answer. A counter. */
  readonly probesFailed: number
  /** Acknowledgements that arrived in time. A counter. */
  readonly acksReceived: number
  /** Acknowledgements that arrived after the timeout of their ping. A counter. */
  readonly acksLate: number
  /** Requests to other members to ping an unresponsive member. A counter. */
  readonly indirectProbesSent: number
  /** Pings sent on behalf of other members. A counter. */
  readonly indirectProbesServed: number
  /**
   * TCP probes: connections to unresponsive members that show whether the process and its host are
   * still running. A counter.
   */
  readonly knocksSent: number
  /** TCP probes that were refused: the process has ended. A counter. */
  readonly knocksRefused: number
  /** TCP probes that were accepted: the process is paused, or its datagrams are lost. A counter. */
  readonly knocksAccepted: number
  /** Answers of relays that could not reach the target of an indirect probe either. A counter. */
  readonly nacksReceived: number
  /**
   * Links suspected to work one way only that were not examined, because too many others were. A
   * counter.
   */
  readonly linksUnwatched: number
  /** Suspicions that began with a failed probe of this node. A counter. */
  readonly suspicionsRaised: number
  /** Suspicions learned from other members. A counter. */
  readonly suspicionsLearned: number
  /** Times that this node refuted a suspicion of itself. A counter. */
  readonly refutations: number
  /** Members that this node declared DEAD. A counter. */
  readonly deathsDeclared: number
  /** Deaths learned from other members. A counter. */
  readonly deathsLearned: number
  /**
   * Deaths that this node did not declare yet, because it may itself be isolated or was paused. A
   * counter.
   */
  readonly verdictsWithheld: number
  /**
   * Times that the engine ran more than 100 ms late, because the process was paused or starved. A
   * counter.
   */
  readonly stalls: number
  /** Broadcasts of this node. A counter. */
  readonly broadcastsSent: number
  /** Broadcasts delivered to this program. A counter. */
  readonly broadcastsReceived: number
  /** Copies of broadcasts that had been delivered before. A counter. */
  readonly broadcastsDuplicate: number
  /** Broadcasts refused or not passed on because a queue was full. A counter. */
  readonly broadcastsRefused: number
  /** Broadcasts sent again to members that had missed them. A counter. */
  readonly broadcastsRepaired: number
  /** Messages to one member that this node sent. A counter. */
  readonly messagesSent: number
  /** Messages from other members delivered to this program. A counter. */
  readonly messagesReceived: number
  /** Copies of messages that had been delivered before. A counter. */
  readonly messagesDuplicate: number
  /** Messages that were not acknowledged in time. A counter. */
  readonly messagesFailed: number
  /** Messages of this node that are not acknowledged yet. A gauge. */
  readonly messagesWaiting: number
  /** Exchanges of whole member tables that this node started. A counter. */
  readonly syncsStarted: number
  /** Exchanges of member tables started by this node that were answered. A counter. */
  readonly syncsCompleted: number
  /** Exchanges of member tables that this node answered. A counter. */
  readonly syncsServed: number
  /** Received digests of member tables that differ from this node's own. A counter. */
  readonly digestsDiffering: number
  /** New members refused because the table was full or too many arrived at once. A counter. */
  readonly membersRefused: number
  /** Claims of other running nodes to this node's name. A counter. */
  readonly conflicts: number
  /** Multicast announcements sent. A counter. */
  readonly multicastSent: number
  /** Multicast announcements of this cluster received. A counter. */
  readonly multicastReceived: number
  /** Multicast datagrams ignored: of other clusters, or with unusable addresses. A counter. */
  readonly multicastIgnored: number
  /** Failed lookups of host names. A counter. */
  readonly resolveFailures: number
  /** Events lost by subscriptions with slow readers. A counter. */
  readonly eventsLost: number
  /** Log lines lost because the logger was too slow, in the whole process. A counter. */
  readonly logLinesLost: number
  /** Nodes in the table, including the local node. A gauge. */
  readonly members: number
  /** Nodes that are UNKNOWN. A gauge. */
  readonly membersUnknown: number
  /** Nodes that are ALIVE. A gauge. */
  readonly membersAlive: number
  /** Nodes that are SUSPECTED. A gauge. */
  readonly membersSuspected: number
  /** Nodes that are DEAD. A gauge. */
  readonly membersDead: number
  /** Nodes that have LEFT. A gauge. */
  readonly membersLeft: number
  /** Ended processes that late gossip must not bring back into the table. A gauge. */
  readonly tombstones: number
  /** Membership updates that this node still gossips. A gauge. */
  readonly updateQueue: number
  /** Broadcasts that this node still passes on. A gauge. */
  readonly broadcastQueue: number
  /** Links to members that work one way only. A gauge. */
  readonly linksOneWay: number
  /** Probes without an answer yet. A gauge. */
  readonly probesWaiting: number
  /** This node's health score (Lifeguard): 0 is healthy, 8 the worst. A gauge. */
  readonly health: number
  /** Encrypted sessions of other nodes that this node knows. A gauge. */
  readonly sessions: number
  /** Keys installed on this node. A gauge. */
  readonly keys: number
  /** Open event subscriptions. A gauge. */
  readonly subscriptions: number
  /** Election messages sent. A counter. */
  readonly electionSent: number
  /**
   * Election messages ignored: of another configuration, from a node that may not send them, or too
   * many. A counter.
   */
  readonly electionIgnored: number
  /**
   * Times that this lighthouse took no part in elections for a while, because its process had been
   * paused. A counter.
   */
  readonly quarantines: number
  /**
   * Messages that members of groups missed, because their programs did not read or they were cut off. A
   * counter.
   */
  readonly groupMessagesMissed: number
  /**
   * Members of this node's groups whose programs have not read for a second although messages wait. A
   * gauge.
   */
  readonly groupMembersStuck: number
  /** Messages and other events of groups that this program failed to handle. A counter. */
  readonly groupFailures: number
  /** 1 while another member on this host keeps the last will of this node, otherwise 0. A gauge. */
  readonly willDeposited: number
  /** Last wills that this node sent, because a process on its host had ended. A counter. */
  readonly willsExecuted: number
  /** Last wills ignored: malformed, not authentic, or too many. A counter. */
  readonly willsRefused: number
  /** Claims that this node stores. With an arbiter, an estimate of the claims that it stores. */
  readonly claims: number
  /** Number of stored claims from which this node rejects new ones. */
  readonly claimsLimit: number
  /** Requests of this node to the arbiter. */
  readonly arbiterRequests: number
  /** Requests to the arbiter that failed or timed out. */
  readonly arbiterFailures: number
  /** 1 while the requests of this node to the arbiter fail, otherwise 0. */
  readonly arbiterFailing: number
  /** Healthy members that this node cannot reach, at all or by TCP. */
  readonly linksBroken: number
  /** Healthy members that this node reaches by TCP, but not by UDP. */
  readonly linksWithoutUdp: number
  /** Entries that this node has evicted from full maps, as their primary. */
  readonly mapEvictions: number
}
