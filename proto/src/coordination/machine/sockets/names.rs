//! The names of the sockets. On Linux, they are Unix stream sockets in the abstract namespace. Other
//! systems have a file `NAME.lock` for each, with `_` in place of `/`.
//!
//! | name | held by |
//! | --- | --- |
//! | `seafoam/HASH/key-KEY` | the holder of the lock, for each of its keys |
//! | `seafoam/HASH/key-KEY/lease-MILLIS` | the same, with its `leader_lease_millis` |
//! | `seafoam/HASH/key-KEY/deputy-TERM-ROUND` | a deputy, with the term that it replaces |
//! | `seafoam/HASH` | one holder of any key. This *common lock* keeps a node from leading that is too old to be a member, and knows no other lock. |
//! | `seafoam/HASH/SLOT` | each node that takes part; `SLOT` is 0 to 255 |
//! | `seafoam/HASH/SLOT/key-KEY` | the node in that slot, for each of its keys |
//! | `seafoam/HASH/SLOT/keys` | the same, after it has taken the names of its keys. |
//!
//! `HASH` and `KEY` have 16 hexadecimal digits in lower case. `HASH` is SipHash-2-4 over the cluster's
//! name after its length as u32, with the key `seafoam elector1`. `KEY` is the first 8 bytes of the
//! HKDF-SHA256 of the key with the info `seafoam lock 1`, or 0 without keys. Other numbers are decimal.

use std::io::{self, ErrorKind};

use super::host::LockHost;
use crate::hash;

/// The names for one value of `cluster_name`.
pub(super) struct Names {
    pub(super) common: String,
}

/// What a holder finds in a slot.
pub(super) enum Occupant<S> {
    /// The slot is vacant, or its node shares no key with this one.
    None,
    Connected(S),
    /// The backlog of the slot is full. Its node knows that it may have missed a status.
    Backlogged,
}

impl Names {
    pub(super) fn new(cluster_name: &str) -> Self {
        Self { common: format!("seafoam/{:016x}", hash::configuration([cluster_name])) }
    }

    pub(super) fn lock(&self, key: u64) -> String {
        format!("{}/key-{key:016x}", self.common)
    }

    pub(super) fn lease(&self, key: u64, millis: u32) -> String {
        format!("{}/lease-{millis}", self.lock(key))
    }

    pub(super) fn deputy(&self, key: u64, term: u64, round: u64) -> String {
        format!("{}/deputy-{term}-{round}", self.lock(key))
    }

    pub(super) fn slot(&self, slot: u16) -> String {
        format!("{}/{slot}", self.common)
    }

    pub(super) fn slot_key(&self, slot: u16, key: u64) -> String {
        format!("{}/{slot}/key-{key:016x}", self.common)
    }

    pub(super) fn slot_keys(&self, slot: u16) -> String {
        format!("{}/{slot}/keys", self.common)
    }

    /// Connects to a slot, unless its node has none of these keys.
    pub(super) fn connect<H: LockHost>(
        &self,
        host: &H,
        slot: u16,
        keys: &[u64],
    ) -> io::Result<Occupant<H::Socket>> {
        // A node that has not named its keys yet counts as sharing them.
        if host.is_listening(&self.slot_keys(slot))? {
            let mut is_shared = false;
            for key in keys {
                is_shared |= host.is_listening(&self.slot_key(slot, *key))?;
            }
            if !is_shared {
                return Ok(Occupant::None);
            }
        }
        match host.connect(&self.slot(slot)) {
            Ok(socket) => Ok(Occupant::Connected(socket)),
            Err(error) if error.kind() == ErrorKind::ConnectionRefused => Ok(Occupant::None),
            Err(error) if error.kind() == ErrorKind::WouldBlock => Ok(Occupant::Backlogged),
            Err(error) => Err(error),
        }
    }
}

/// Turns the error that another socket has a name into `None`.
pub(super) fn unless_taken<S>(result: io::Result<S>) -> io::Result<Option<S>> {
    match result {
        Err(error) if error.kind() == ErrorKind::AddrInUse => Ok(None),
        other => other.map(Some),
    }
}
