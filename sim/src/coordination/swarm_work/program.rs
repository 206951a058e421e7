//! A simulated program that works on keys as the events of its group tell it.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::Time;

pub(super) type Keys = Arc<[Arc<str>]>;

/// An event about work: its id, and the added and removed keys.
pub(super) type Work = (u64, Keys, Keys);

/// The program of one node. Like `serve`, it handles one event after the other.
#[derive(Default)]
pub struct Program {
    /// Time that it needs to stop its work on keys. It is faster if its permit ends.
    pub stop_time: Duration,
    /// Whether it needs that time even if its permit ends, or its node has dropped the group.
    pub is_always_slow: bool,
    /// Until when it neither reads events nor confirms them.
    pub hangs_until: Time,
    /// Whether it confirms removed keys before it has stopped. This breaks the rules.
    pub confirms_early: bool,
    /// The keys that it lists.
    pub list: Vec<Arc<str>>,
    /// The keys on which it works, or whose work it is stopping.
    pub busy: BTreeSet<Arc<str>>,
    /// The id of its group.
    pub group: u64,
    /// Whether a pause or a hang has delayed events. The keys that they add may have moved since.
    pub(super) is_behind: bool,
    pub(super) events: VecDeque<Work>,
    /// When it has stopped the removed keys of the first event.
    pub(super) stopped_at: Option<Time>,
    /// When it last looked for events.
    pub(super) looked: Time,
    /// Id of the last event.
    pub(super) last_event: Option<u64>,
}

impl Program {
    /// Returns the next event whose removed keys have been stopped. `has_permit` says whether its permit
    /// is valid.
    pub(super) fn finish_event(&mut self, now: Time, has_permit: bool) -> Option<Work> {
        let (_, _, removed) = self.events.front()?;
        let is_slow = (has_permit || self.is_always_slow) && !self.is_behind && !removed.is_empty();
        if is_slow && now < *self.stopped_at.get_or_insert(now + self.stop_time) {
            return None;
        }
        self.stopped_at = None;
        self.events.pop_front()
    }

    /// Returns whether an event that waits takes this key away.
    pub(super) fn will_lose(&self, key: &Arc<str>) -> bool {
        self.events.iter().any(|(_, _, removed)| removed.contains(key))
    }
}
