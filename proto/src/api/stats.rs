//! Counters and gauges of a cluster.

use std::time::Duration;

macro_rules! stats {
    ($($field:ident: $kind:ident, $doc:literal;)*) => {
        /// Snapshot of the counters and gauges of a node.
        ///
        /// A counter starts at 0 when the cluster starts, and only rises. A gauge is a current
        /// value.
        #[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
        #[non_exhaustive]
        pub struct Stats {
            $(#[doc = $doc] pub $field: u64,)*
        }

        impl Stats {
            /// Name, kind (`counter` or `gauge`) and description of each field, in order.
            pub const ROWS: &'static [(&'static str, &'static str, &'static str)] =
                &[$((stringify!($field), stringify!($kind), $doc),)*];

            /// Returns the values, in the order of [`Stats::ROWS`].
            #[must_use]
            pub fn values(&self) -> Vec<u64> {
                vec![$(self.$field,)*]
            }

            /// Returns the sum of both snapshots, field by field.
            #[must_use]
            pub fn plus(&self, other: &Self) -> Self {
                Self { $($field: self.$field.saturating_add(other.$field),)* }
            }
        }
    };
}

stats! {
    datagrams_sent: counter, "Datagrams passed to the kernel.";
    datagrams_received: counter, "Datagrams received, including those that were dropped.";
    bytes_sent: counter, "Bytes of sent datagrams, without IP and UDP headers.";
    bytes_received: counter, "Bytes of received datagrams, without IP and UDP headers.";
    datagrams_failed: counter, "Datagrams that the kernel refused to send.";
    dropped_malformed: counter, "Packets dropped because they could not be decoded.";
    dropped_version: counter, "Packets dropped because this version does not know their wire version.";
    dropped_unknown_kind: counter, "Packets dropped because this version does not know their message kind.";
    dropped_foreign_cluster: counter, "Packets dropped because they belong to another cluster.";
    dropped_sealed: counter, "Packets dropped because they are encrypted with a key that this node does not have.";
    dropped_unsealed: counter, "Packets dropped because they are not encrypted, although this cluster has keys.";
    dropped_forged: counter, "Packets dropped because they fail authentication with the key that they name.";
    dropped_replayed: counter, "Packets dropped because they were received before, or because they match no request of this node.";
    dropped_unknown_session: counter, "Packets in short form dropped because this node does not know their session.";
    dropped_sessions_full: counter, "Packets dropped because the table of sessions was full.";
    dropped_oversized: counter, "Packets or frames dropped because they exceed their size limit.";
    dropped_rate_limited: counter, "Requests ignored because of a rate limit.";
    challenges_sent: counter, "Challenges sent in response to packets of unknown sessions.";
    challenges_answered: counter, "Challenges of other nodes to which this node responded.";
    streams_opened: counter, "TCP exchanges that this node started.";
    streams_accepted: counter, "TCP exchanges that this node accepted.";
    streams_refused: counter, "TCP connections closed because all slots were taken.";
    streams_failed: counter, "TCP exchanges that ended with an error or a timeout.";
    probes_sent: counter, "Probes that the failure detector started.";
    probes_failed: counter, "Probes that ended without a response.";
    acks_received: counter, "Acknowledgements that arrived in time.";
    acks_late: counter, "Acknowledgements that arrived after the timeout of their ping.";
    indirect_probes_sent: counter, "Requests to other members to ping an unresponsive member.";
    indirect_probes_served: counter, "Pings sent on behalf of other members.";
    knocks_sent: counter, "TCP probes: connections to unresponsive members that show whether the process and its host are still running.";
    knocks_refused: counter, "TCP probes that were refused: the process has exited.";
    knocks_accepted: counter, "TCP probes that were accepted: the process is paused, or its datagrams are lost.";
    nacks_received: counter, "Responses of relays that could not reach the target of an indirect probe either.";
    links_unwatched: counter, "Links suspected to work one way only that were not examined, because too many others were.";
    suspicions_raised: counter, "Suspicions that began with a failed probe of this node.";
    suspicions_learned: counter, "Suspicions learned from other members.";
    refutations: counter, "Times that this node refuted a suspicion of itself.";
    deaths_declared: counter, "Members that this node declared dead.";
    deaths_learned: counter, "Deaths learned from other members.";
    verdicts_withheld: counter, "Deaths that this node did not declare yet, because it may itself be isolated or was paused.";
    stalls: counter, "Times that the engine ran more than 100 ms late, because the process was paused or starved.";
    broadcasts_sent: counter, "Broadcasts of this node.";
    broadcasts_received: counter, "Broadcasts delivered to this application.";
    broadcasts_duplicate: counter, "Copies of broadcasts that had been delivered before.";
    broadcasts_refused: counter, "Broadcasts rejected or not passed on because a queue was full.";
    broadcasts_repaired: counter, "Broadcasts sent again to members that had missed them.";
    messages_sent: counter, "Messages to one member that this node sent.";
    messages_received: counter, "Messages from other members that were queued for this application.";
    messages_duplicate: counter, "Copies of messages that had been delivered before.";
    messages_failed: counter, "Messages that were not acknowledged in time.";
    messages_waiting: gauge, "Messages of this node that are not acknowledged yet.";
    syncs_started: counter, "Exchanges of whole member tables that this node started.";
    syncs_completed: counter, "Exchanges of member tables started by this node that got a response.";
    syncs_served: counter, "Exchanges of member tables to which this node responded.";
    digests_differing: counter, "Received digests of member tables that differ from this node's own.";
    members_refused: counter, "New members rejected because the table was full or too many arrived together.";
    conflicts: counter, "Claims of other running nodes to this node's name.";
    multicast_sent: counter, "Multicast announcements sent.";
    multicast_received: counter, "Multicast announcements of this cluster received.";
    multicast_ignored: counter, "Multicast datagrams ignored: of other clusters, or with unusable addresses.";
    resolve_failures: counter, "Failed lookups of host names.";
    events_lost: counter, "Events lost by subscriptions with slow readers.";
    log_lines_lost: counter, "Log lines lost because the logger was too slow, in the whole process.";
    members: gauge, "Nodes in the table, including the local node.";
    members_unknown: gauge, "Nodes that are UNKNOWN.";
    members_alive: gauge, "Nodes that are alive.";
    members_suspected: gauge, "Nodes that are suspected.";
    members_dead: gauge, "Nodes that are dead.";
    members_left: gauge, "Nodes that have LEFT.";
    tombstones: gauge, "Ended processes that late gossip must not bring back into the table.";
    update_queue: gauge, "Membership updates that this node still gossips.";
    broadcast_queue: gauge, "Broadcasts that this node still passes on.";
    links_one_way: gauge, "Links to members that work one way only.";
    probes_waiting: gauge, "Probes without a response yet.";
    health: gauge, "This node's health score (Lifeguard): 0 is healthy, 8 the worst.";
    sessions: gauge, "Encrypted sessions of other nodes that this node knows.";
    keys: gauge, "Keys installed on this node.";
    subscriptions: gauge, "Open event subscriptions.";
    election_sent: counter, "Election messages sent.";
    election_ignored: counter, "Election messages ignored: of another configuration, from a node that may not send them, or too many.";
    quarantines: counter, "Times that this voter refused to elect a new leader for a while, because its process had been paused.";
    group_messages_missed: counter, "Messages that members of groups missed, because their applications did not read or they were cut off.";
    group_members_stuck: gauge, "Members of this node's groups whose applications do not read: their queue has been full for a second, or they have lost their keys.";
    group_failures: counter, "Messages and other events of groups that this application failed to handle.";
    will_deposited: gauge, "1 while another member on this host keeps the last will of this node, otherwise 0.";
    wills_executed: counter, "Last wills that this node sent, because a process on its host had ended.";
    wills_refused: counter, "Last wills ignored: malformed, not authentic, or too many.";
    claims: gauge, "Claims that this node stores. With an arbiter or on one machine, an estimate of the claims in the store.";
    claims_limit: gauge, "Number of stored claims from which this node rejects new ones.";
    arbiter_requests: counter, "Requests of this node to the arbiter.";
    arbiter_failures: counter, "Requests to the arbiter that failed or timed out.";
    arbiter_failing: gauge, "1 while the requests of this node to the arbiter fail, otherwise 0.";
    links_broken: gauge, "Healthy members that this node cannot reach, at all or by TCP.";
    links_without_udp: gauge, "Healthy members that this node reaches by TCP, but not by UDP.";
    map_evictions: counter, "Entries that this node has evicted from full maps, as their primary.";
    requests_sent: counter, "Requests and streams that this application has addressed to members of groups, one for each member.";
    requests_succeeded: counter, "Sent requests that got their response, or their whole stream.";
    requests_failed: counter, "Sent requests that were rejected, or whose handler failed.";
    requests_not_started: counter, "Sent requests that no handler has started, for example because the member was leaving.";
    requests_timed_out: counter, "Sent requests without a response in time, or whose receiver was gone.";
    requests_cancelled: counter, "Sent requests that this application has cancelled.";
    request_micros: counter, "Total duration of the successful requests, in microseconds.";
    requests_within_1ms: counter, "Successful requests that took at most 1 ms.";
    requests_within_5ms: counter, "Successful requests that took at most 5 ms.";
    requests_within_25ms: counter, "Successful requests that took at most 25 ms.";
    requests_within_100ms: counter, "Successful requests that took at most 100 ms.";
    requests_within_500ms: counter, "Successful requests that took at most 500 ms.";
    requests_within_2500ms: counter, "Successful requests that took at most 2.5 s.";
    requests_within_10s: counter, "Successful requests that took at most 10 s.";
    requests_within_60s: counter, "Successful requests that took at most 60 s.";
    requests_received: counter, "Requests that this node has received in groups.";
    requests_abandoned: counter, "Received requests whose caller gave up or was gone before the response.";
    requests_open: gauge, "Received requests whose caller waits, or whose handler has not ended.";
    certificate_expiry_timestamp_seconds: gauge, "When this node's certificate or one of its issuers expires, in seconds since the epoch. 0 without a certificate.";
    certificate_files_failing: gauge, "1 while the files of certificates or identities cannot be applied, or do not admit this node, otherwise 0.";
    certificate_failures: counter, "Connections that failed because either end rejected the other's certificate, or had none.";
}

impl Stats {
    /// The fields that form the histogram of the latency of requests, each with its upper bound.
    #[doc(hidden)]
    pub const LATENCY_BUCKETS: [(&'static str, Duration); 8] = [
        ("requests_within_1ms", Duration::from_millis(1)),
        ("requests_within_5ms", Duration::from_millis(5)),
        ("requests_within_25ms", Duration::from_millis(25)),
        ("requests_within_100ms", Duration::from_millis(100)),
        ("requests_within_500ms", Duration::from_millis(500)),
        ("requests_within_2500ms", Duration::from_millis(2500)),
        ("requests_within_10s", Duration::from_secs(10)),
        ("requests_within_60s", Duration::from_secs(60)),
    ];
}
