//! Tracks the senders that encrypt with another key than this node.
//!
//! The key id of a packet is not authenticated, so this is used for diagnosis only.

use std::net::SocketAddr;
use std::time::Duration;

use super::key::KeyId;
use crate::limits;
use crate::support::sorted::SortedMap;
use crate::time::Time;

/// Time for which a packet counts as evidence of its sender's key.
const VALID: Duration = Duration::from_secs(60);

/// The key id and arrival time of the last datagram from each such sender, at most
/// [`limits::BLOCKED`] entries.
#[derive(Default)]
pub(super) struct OtherKeys(SortedMap<SocketAddr, (KeyId, Time)>);

impl OtherKeys {
    /// Records the key of a datagram. `None` stands for the key with which this node encrypts.
    pub(super) fn record(&mut self, now: Time, from: SocketAddr, key: Option<KeyId>) {
        let Some(key) = key else {
            self.0.remove(&from);
            return;
        };
        if self.0.len() >= limits::BLOCKED {
            self.0.retain(|_, (_, at)| now.since(*at) < VALID);
        }
        if self.0.len() < limits::BLOCKED || self.0.contains_key(&from) {
            self.0.insert(from, (key, now));
        }
    }

    /// Returns the key that a sender has used recently, or `None` if it is not tracked.
    pub(super) fn get(&self, now: Time, from: SocketAddr) -> Option<KeyId> {
        self.0.get(&from).filter(|(_, at)| now.since(*at) < VALID).map(|(key, _)| *key)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_table_accepts_senders_again_when_its_entries_expire() {
        let at = |port: usize| SocketAddr::from(([10, 0, 0, 1], port as u16));
        let (mut keys, key, late) = (OtherKeys::default(), Some(KeyId(7)), Time::ZERO + VALID);
        (0..=limits::BLOCKED).for_each(|port| keys.record(Time::ZERO, at(port), key));
        assert_eq!(keys.get(Time::ZERO, at(0)), key);
        assert_eq!(keys.get(Time::ZERO, at(limits::BLOCKED)), None);
        assert_eq!(keys.get(late, at(0)), None);
        keys.record(late, at(limits::BLOCKED), key);
        assert_eq!(keys.get(late, at(limits::BLOCKED)), key);
        keys.record(late, at(limits::BLOCKED), None);
        assert_eq!(keys.get(late, at(limits::BLOCKED)), None);
    }
}
