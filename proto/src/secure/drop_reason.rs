//! The reasons for which the secure channel drops a packet, with their counters and log lines.

use crate::api::level::LogLevel;
use crate::api::stats::Stats;

/// Why the channel dropped a packet.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum DropReason {
    /// The wire version is unknown.
    Version,
    /// The packet is too short for its kind.
    Malformed,
    /// The packet belongs to another cluster.
    ForeignCluster,
    /// The packet is not encrypted.
    Unencrypted,
    /// The packet is encrypted with a key that this node does not have.
    WrongKey,
    /// The packet does not match the key that it names.
    Forged,
    /// The packet was received before, or responds to no packet of this node.
    Replayed,
    /// The packet has the short form, but no session is known at its source address.
    UnknownSession,
    /// The session is new, and the table of sessions is full.
    SessionsFull,
    /// The session sent too many packets, or this node sent too many challenges.
    RateLimited,
    /// The sender was challenged a moment ago, as when two nodes meet over a slow link.
    Challenged,
}

impl DropReason {
    /// Returns the counter of the packets that were dropped for this reason.
    pub(super) fn counter(self, stats: &mut Stats) -> &mut u64 {
        match self {
            Self::Version => &mut stats.dropped_version,
            Self::Malformed => &mut stats.dropped_malformed,
            Self::ForeignCluster => &mut stats.dropped_foreign_cluster,
            Self::Unencrypted => &mut stats.dropped_unsealed,
            Self::WrongKey => &mut stats.dropped_sealed,
            Self::Forged => &mut stats.dropped_forged,
            Self::Replayed => &mut stats.dropped_replayed,
            Self::UnknownSession => &mut stats.dropped_unknown_session,
            Self::SessionsFull => &mut stats.dropped_sessions_full,
            Self::RateLimited | Self::Challenged => &mut stats.dropped_rate_limited,
        }
    }

    /// Returns the level and the text of the log line.
    pub(super) fn log_line(self) -> (LogLevel, &'static str) {
        use LogLevel::{Debug, Warn};
        match self {
            Self::Version => (
                Warn,
                "its format is unknown: the sender is another program or an incompatible version",
            ),
            Self::Malformed => (Debug, "it is too short"),
            Self::ForeignCluster => (Warn, "it belongs to another cluster"),
            Self::Unencrypted => {
                (Warn, "it is not encrypted, and this cluster is: the sender has no key")
            }
            Self::WrongKey => (Warn, "it is encrypted with a key that this node does not have"),
            Self::Forged => (Warn, "it does not match the key that it names, or it is damaged"),
            Self::Replayed => (Debug, "it is a copy of an earlier packet"),
            Self::UnknownSession => (Debug, "its session is unknown"),
            Self::SessionsFull => (Warn, "its session is new, and the table of sessions is full"),
            Self::RateLimited => (Warn, "it exceeds the rate limit"),
            Self::Challenged => (Debug, "its sender has not answered the last challenge yet"),
        }
    }
}
