//! Encryption.

pub use seafoam_proto::secure::*;

/// Why a packet was dropped. No function returns it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Refused {
    Version,
    Malformed,
    ForeignCluster,
    Unsealed,
    WrongKey,
    Forged,
    Replayed,
    UnknownSession,
    SessionsFull,
    RateLimited,
}
