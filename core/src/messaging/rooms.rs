//! [`Rooms`]: how the adapters for Socket.IO and Django Channels route messages by room.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// Maximum time that a join waits until all processes have its subscription.
const JOIN: Duration = Duration::from_millis(500);
/// Replaces [`JOIN`] while an earlier subscription is overdue, because a process may be stopped.
const SHORT_JOIN: Duration = Duration::from_millis(20);
/// Time for which a subscription counts as overdue if its caller has stopped watching it.
const ABANDONED: Duration = Duration::from_secs(10);
/// Time that another process has to subscribe after it was told to add a client to a room.
const REMOTE_JOIN: Duration = Duration::from_secs(10);
/// Bounds the table of expected joins. Rooms that share a slot only cause extra traffic.
const SLOTS: u32 = 4096;

/// Decides which subjects a process subscribes to, how long a join waits, and where a message goes.
///
/// A room is given by its hash, whose function belongs to the wire format of each adapter. Rooms can share a hash,
/// because each message names its room.
///
/// The caller makes the calls of the group, in the order of these decisions. In Node, that group can belong to
/// another copy of the library.
#[derive(Debug, Default)]
pub struct Rooms {
    /// The number of rooms with each hash.
    counts: BTreeMap<u32, usize>,
    has_all: bool,
    overdue_count: usize,
    short_joins_until: Option<Instant>,
    /// By slot.
    unrouted_until: BTreeMap<u32, Instant>,
}

impl Rooms {
    /// Adds a room. Returns the subject to subscribe to, unless this process already receives the room.
    pub fn add(&mut self, hash: u32) -> Option<String> {
        if self.has_all {
            return None;
        }
        let count = self.counts.entry(hash).or_default();
        *count += 1;
        (*count == 1).then(|| subject_of(hash))
    }

    /// Undoes one call of [`add`](Self::add). Returns the subject to unsubscribe from, if no room needs it any more.
    pub fn remove(&mut self, hash: u32) -> Option<String> {
        let count = self.counts.get_mut(&hash)?;
        *count -= 1;
        (*count == 0 && self.counts.remove(&hash).is_some()).then(|| subject_of(hash))
    }

    /// Notes that the caller has subscribed to all subjects until the group ends. Returns those to unsubscribe from.
    pub fn add_all(&mut self) -> Vec<String> {
        self.has_all = true;
        std::mem::take(&mut self.counts).into_keys().map(subject_of).collect()
    }

    /// Returns the subject of a room, if it has a subscription of its own.
    #[must_use]
    pub fn subscription(&self, hash: u32) -> Option<String> {
        self.counts.contains_key(&hash).then(|| subject_of(hash))
    }

    /// Sends the messages of a room to all processes for some time, because one of them may be subscribing.
    pub fn expect_join(&mut self, now: Instant, hash: u32) {
        self.unrouted_until.insert(hash % SLOTS, now + REMOTE_JOIN);
    }

    /// Returns the subject for a message to a room, or `None` if all processes must get it.
    #[must_use]
    pub fn route(&self, now: Instant, hash: u32) -> Option<String> {
        let is_routed = self.unrouted_until.get(&(hash % SLOTS)).is_none_or(|until| *until <= now);
        is_routed.then(|| subject_of(hash))
    }

    /// Returns the maximum time that a join waits until all processes have its subscription.
    #[must_use]
    pub fn join_timeout(&self, now: Instant) -> Duration {
        let is_short =
            self.overdue_count > 0 || self.short_joins_until.is_some_and(|until| now < until);
        if is_short { SHORT_JOIN } else { JOIN }
    }

    /// Notes that a join has waited in vain. Returns whether its subscription now counts as overdue, until
    /// [`note_confirmed`](Self::note_confirmed) or [`note_abandoned`](Self::note_abandoned).
    ///
    /// The timeout of a short wait does not count, or it would prolong the period of short waits.
    pub fn note_timeout(&mut self, waited: Duration) -> bool {
        let is_overdue = waited > SHORT_JOIN;
        self.overdue_count += usize::from(is_overdue);
        is_overdue
    }

    /// Notes that an overdue subscription has completed.
    pub const fn note_confirmed(&mut self) {
        self.overdue_count = self.overdue_count.saturating_sub(1);
    }

    /// Notes that the caller will not learn when an overdue subscription completes.
    pub fn note_abandoned(&mut self, now: Instant) {
        self.note_confirmed();
        self.short_joins_until = Some(now + ABANDONED);
    }
}

fn subject_of(hash: u32) -> String {
    format!("{hash:x}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rooms_with_one_hash_share_a_subscription() {
        let (mut rooms, subject) = (Rooms::default(), Some("ab".to_owned()));
        assert_eq!([rooms.add(0xab), rooms.add(0xab)], [subject.clone(), None]);
        assert_eq!([rooms.remove(0xab), rooms.subscription(0xab)], [None, subject.clone()]);
        assert_eq!([rooms.remove(0xab), rooms.subscription(0xab)], [subject.clone(), None]);
        assert_eq!([rooms.remove(0xab), rooms.add(0xab)], [None, subject]);
    }

    #[test]
    fn the_subscription_to_all_rooms_replaces_the_others() {
        let mut rooms = Rooms::default();
        assert!(rooms.add(1).is_some() && rooms.add(u32::MAX).is_some());
        assert_eq!(rooms.add_all(), ["1", "ffffffff"]);
        assert_eq!([rooms.add(2), rooms.remove(1), rooms.subscription(2)], [None, None, None]);
        assert_eq!(rooms.add_all().len(), 0);
    }

    #[test]
    fn a_room_is_not_routed_while_another_process_may_be_joining_it() {
        let (mut rooms, now) = (Rooms::default(), Instant::now());
        rooms.expect_join(now, 1);
        assert_eq!([rooms.route(now, 1), rooms.route(now, 2)], [None, Some("2".into())]);
        assert_eq!(rooms.route(now + REMOTE_JOIN, 1), Some("1".into()));
    }

    #[test]
    fn expected_joins_share_a_bounded_table() {
        let (mut rooms, now) = (Rooms::default(), Instant::now());
        (0..3 * SLOTS).for_each(|hash| rooms.expect_join(now, hash));
        assert_eq!(rooms.unrouted_until.len(), SLOTS as usize);
        assert!((0..3 * SLOTS).all(|hash| rooms.route(now, hash).is_none()));
    }

    #[test]
    fn joins_are_short_until_each_overdue_subscription_is_confirmed() {
        let (mut rooms, now) = (Rooms::default(), Instant::now());
        assert_eq!([JOIN, JOIN, SHORT_JOIN].map(|it| rooms.note_timeout(it)), [true, true, false]);
        for _ in 0..2 {
            assert_eq!(rooms.join_timeout(now + 2 * ABANDONED), SHORT_JOIN);
            rooms.note_confirmed();
        }
        assert_eq!(rooms.join_timeout(now), JOIN);
    }

    #[test]
    fn joins_are_short_for_some_time_after_an_abandoned_subscription() {
        let (mut rooms, now) = (Rooms::default(), Instant::now());
        assert!(rooms.note_timeout(JOIN));
        rooms.note_abandoned(now);
        assert_eq!([now, now + ABANDONED].map(|at| rooms.join_timeout(at)), [SHORT_JOIN, JOIN]);
    }
}
