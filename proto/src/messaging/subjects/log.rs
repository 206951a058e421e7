//! The subscriptions and presence entries of this node, as a log that keeps only the last change of each.
//!
//! A member's progress is a version in this log, so a member that does not acknowledge costs no memory.

use std::collections::VecDeque;

use super::slice::Slice;
use super::update::{TableChange, UpdateItem};
use crate::limits;
use crate::support::paged::PagedMap;

#[derive(Default)]
pub(super) struct Log {
    changes: PagedMap<u64, TableChange>,
    versions: PagedMap<UpdateItem, u64>,
    /// The versions of the last removals, including those that a later change has replaced.
    removals: VecDeque<u64>,
    /// Number of subscriptions and entries that exist.
    existing: usize,
    latest: u64,
    forgotten: u64,
}

impl Log {
    pub(super) const fn latest(&self) -> u64 {
        self.latest
    }

    /// The version of the last removal that is no longer in the log. A member that lacks it needs a snapshot.
    pub(super) const fn forgotten(&self) -> u64 {
        self.forgotten
    }

    /// Adds a change, which replaces the earlier change of the same item.
    pub(super) fn append(&mut self, change: TableChange) {
        self.latest += 1;
        if let Some(version) = self.versions.insert(change.item.clone(), self.latest)
            && let Some(replaced) = self.changes.remove(&version)
        {
            self.existing -= usize::from(replaced.value.is_some());
        }
        match change.value {
            Some(_) => self.existing += 1,
            None => self.removals.push_back(self.latest),
        }
        self.changes.insert(self.latest, change);
        // The limit grows with the snapshot, so that any churn that is slower than the connection lets it finish.
        while self.removals.len() > limits::SUBJECT_REMOVALS + self.existing {
            if let Some(version) = self.removals.pop_front()
                && let Some(removal) = self.changes.remove(&version)
            {
                self.versions.remove(&removal.item);
                self.forgotten = version;
            }
        }
    }

    pub(super) fn discard(&mut self, slice: &mut Slice) {
        slice.discard(|| self.changes.pop_first());
        slice.discard(|| self.versions.pop_first());
    }

    pub(super) fn after(&self, version: u64) -> impl Iterator<Item = (u64, &TableChange)> {
        self.changes.range(version + 1..).map(|(version, change)| (*version, change))
    }
}
