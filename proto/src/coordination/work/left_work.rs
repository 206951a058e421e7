//! The work on exclusive keys that was still stopping when this node left their group.
//!
//! It belongs to the permit, which outlives the group and passes to the next membership of that group.

use crate::ids::GroupId;
use crate::time::Time;

/// An event that has removed keys, and that the application has not confirmed.
struct Removal {
    event: u64,
    group: GroupId,
    /// When the work counts as ended, because nobody can confirm that. `None` while the application can.
    expiry: Option<Time>,
}

#[derive(Default)]
pub(super) struct LeftWork(Vec<Removal>);

impl LeftWork {
    /// Adds the unconfirmed events of a group, except those that an earlier membership has left.
    pub(super) fn add(&mut self, group: GroupId, events: impl Iterator<Item = u64>) {
        for event in events {
            if !self.0.iter().any(|removal| removal.event == event) {
                self.0.push(Removal { event, group, expiry: None });
            }
        }
    }

    pub(super) fn confirm(&mut self, event: u64) {
        self.0.retain(|removal| removal.event != event);
    }

    /// Notes that the application cannot confirm the events of a group. Its work has until `expiry`.
    pub(super) fn abandon(&mut self, group: GroupId, expiry: Time) {
        for removal in self.0.iter_mut().filter(|removal| removal.group == group) {
            removal.expiry.get_or_insert(expiry);
        }
    }

    /// Returns whether the application has yet to confirm an event, and still can.
    pub(super) fn is_kept(&self) -> bool {
        self.0.iter().any(|removal| removal.expiry.is_none())
    }

    /// Returns whether the application has yet to confirm an event of this group, and still can.
    pub(super) fn is_kept_for(&self, group: GroupId) -> bool {
        self.0.iter().any(|removal| removal.group == group && removal.expiry.is_none())
    }

    /// Returns the abandoned events whose work counts as ended.
    pub(super) fn expired(&self, now: Time) -> Vec<u64> {
        let is_over = |removal: &&Removal| removal.expiry.is_some_and(|expiry| expiry <= now);
        self.0.iter().filter(is_over).map(|removal| removal.event).collect()
    }
}
