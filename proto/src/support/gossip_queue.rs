//! Transmit-limited gossip queue: each entry is transmitted a limited number of times, and the
//! least transmitted entries go first.

use std::collections::BTreeMap;

/// Number of times that each member transmits an update: `int(2.5 ln n + 0.5)`, but at least 8,
/// because in small clusters fewer copies would miss a member now and then. The formula is that of
/// Smudge.
pub(crate) fn retransmit_limit(members: usize) -> u16 {
    let limit = (2.5 * (members.max(1) as f64).ln() + 0.5) as u16; // below 50 for any table size
    limit.max(8)
}

/// Keys ordered by the number of their transmissions, then by age.
#[derive(Debug, Default)]
pub(crate) struct GossipQueue {
    order: BTreeMap<(u16, u64), usize>,
    entries: BTreeMap<usize, GossipEntry>,
    /// Number of calls of `begin` so far, from which the rank of an entry follows.
    begun: u64,
    oldest_first: bool,
}

#[derive(Clone, Copy, Debug)]
struct GossipEntry {
    sent: u16,
    left: u16,
    /// Position among the entries with the same number of transmissions.
    rank: u64,
}

/// By default, a queue prefers the newest of equally often transmitted entries, because it has the
/// latest information.
impl GossipQueue {
    /// Creates a queue that prefers the oldest of equally often transmitted entries, to keep their
    /// order.
    pub(crate) fn oldest_first() -> Self {
        Self { oldest_first: true, ..Self::default() }
    }

    /// Starts `times` transmissions of `key`. They replace those that were left.
    pub(crate) fn begin(&mut self, key: usize, times: u16) {
        self.end(key);
        if times == 0 {
            return;
        }
        self.begun += 1;
        let rank = if self.oldest_first { self.begun } else { u64::MAX - self.begun };
        self.order.insert((0, rank), key);
        let entry = GossipEntry { sent: 0, left: times, rank };
        self.entries.insert(key, entry);
    }

    /// Cancels the remaining transmissions of `key`.
    pub(crate) fn end(&mut self, key: usize) {
        if let Some(entry) = self.entries.remove(&key) {
            self.order.remove(&(entry.sent, entry.rank));
            if self.is_empty() {
                self.clear(); // an empty `BTreeMap` keeps its root until it is cleared
            }
        }
    }

    /// Counts one transmission of `key`. Returns whether it was the last one.
    pub(crate) fn sent(&mut self, key: usize) -> bool {
        let Some(entry) = self.entries.get_mut(&key) else { return false };
        if entry.left == 1 {
            self.end(key);
            return true;
        }
        self.order.remove(&(entry.sent, entry.rank));
        (entry.sent, entry.left) = (entry.sent.saturating_add(1), entry.left - 1);
        self.order.insert((entry.sent, entry.rank), key);
        debug_assert_eq!(self.order.len(), self.entries.len());
        false
    }

    /// Removes all entries.
    pub(crate) fn clear(&mut self) {
        self.order.clear();
        self.entries.clear();
    }

    /// Number of transmissions left for `key`.
    pub(crate) fn left(&self, key: usize) -> u16 {
        self.entries.get(&key).map_or(0, |entry| entry.left)
    }

    /// The keys in the order of transmission.
    pub(crate) fn keys(&self) -> impl DoubleEndedIterator<Item = usize> {
        self.order.values().copied()
    }

    pub(crate) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_least_transmitted_and_then_the_newest_come_first() {
        let mut queue = GossipQueue::default();
        let (old, new) = (1, 2);
        queue.begin(old, 3);
        queue.begin(new, 3);
        assert_eq!(queue.keys().collect::<Vec<_>>(), [new, old]);
        assert!(!queue.sent(new));
        assert_eq!(queue.keys().collect::<Vec<_>>(), [old, new]);
        assert_eq!(queue.left(new), 2);
    }

    #[test]
    fn the_least_transmitted_and_then_the_oldest_come_first() {
        let mut queue = GossipQueue::oldest_first();
        for key in 1..=3 {
            queue.begin(key, 3);
        }
        queue.sent(1);
        assert_eq!(queue.keys().collect::<Vec<_>>(), [2, 3, 1]);
    }

    #[test]
    fn an_entry_ends_after_its_last_transmission() {
        let mut queue = GossipQueue::oldest_first();
        queue.begin(1, 2);
        assert!(!queue.sent(1));
        assert!(queue.sent(1));
        assert!(!queue.sent(1));
        assert!(queue.is_empty());
        assert_eq!(queue.keys().count(), 0);
    }

    #[test]
    fn a_second_begin_restarts_the_count() {
        let mut queue = GossipQueue::oldest_first();
        queue.begin(1, 5);
        queue.sent(1);
        queue.begin(1, 5);
        assert_eq!(queue.left(1), 5);
        assert_eq!(queue.len(), 1);
        assert_eq!(queue.keys().count(), 1);
    }

    #[test]
    fn the_retransmit_limit_grows_with_the_logarithm_of_the_members() {
        assert_eq!(retransmit_limit(0), 8);
        assert_eq!(retransmit_limit(6), 8);
        assert_eq!(retransmit_limit(100), 12);
        assert_eq!(retransmit_limit(10_000), 23);
    }
}
