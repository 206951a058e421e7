//! One copy of a map: the committed entries and results, and the end of the log.

use std::collections::VecDeque;
use std::time::Duration;

use super::change::{EntryChange, LoggedChange, WriteResult};
use super::table::Table;
use crate::limits::map::BACKLOG_BYTES;
use crate::support::paged::PagedMap;
use crate::time::Time;

/// Time for which a result outlives the deadline of its call. A retry estimates that deadline anew.
const RESULT_MARGIN: Duration = Duration::from_secs(60);

#[derive(Default)]
pub(super) struct Replica {
    pub(super) table: Table,
    /// By caller and number.
    pub(super) results: PagedMap<(u32, u64), WriteResult>,
    /// The backlog, and then the uncommitted changes.
    log: VecDeque<LoggedChange>,
    /// The version before the first change of the log.
    base_version: u64,
    base_epoch: u64,
    /// The version of the last change that the table has.
    committed: u64,
    backlog_bytes: usize,
    uncommitted_bytes: usize,
}

impl Replica {
    /// Creates a copy without entries whose log begins after this version.
    pub(super) fn empty_at(version: u64, epoch: u64) -> Self {
        Self { base_version: version, base_epoch: epoch, committed: version, ..Self::default() }
    }

    pub(super) const fn committed(&self) -> u64 {
        self.committed
    }

    pub(super) fn last_version(&self) -> u64 {
        self.base_version + self.log.len() as u64
    }

    pub(super) const fn uncommitted_bytes(&self) -> usize {
        self.uncommitted_bytes
    }

    /// Returns whether the log lacks a change after this version.
    pub(super) const fn has_gap_after(&self, version: u64) -> bool {
        version < self.base_version
    }

    pub(super) fn change_at(&self, version: u64) -> Option<&LoggedChange> {
        self.log.get(usize::try_from(version.checked_sub(self.base_version + 1)?).ok()?)
    }

    /// Returns the epoch of a change. Its version must be in the log, or directly precede it.
    pub(super) fn epoch_at(&self, version: u64) -> u64 {
        self.change_at(version).map_or(self.base_epoch, |change| change.epoch)
    }

    /// Returns whether another copy has committed a change that this one provably lacks. Only a store that has lost
    /// writes can cause that.
    pub(super) fn contradicts(&self, version: u64, epoch: u64) -> bool {
        version > self.last_version()
            || (!self.has_gap_after(version) && self.epoch_at(version) != epoch)
    }

    pub(super) fn append_change(&mut self, change: LoggedChange) {
        self.uncommitted_bytes += change.cost();
        self.log.push_back(change);
    }

    /// Stores a change of the primary, whose log equals this one before that version. An equal change must not
    /// truncate the log, because an earlier primary may have committed those that follow.
    pub(super) fn merge_change(&mut self, version: u64, change: LoggedChange) {
        debug_assert!(self.committed < version && version <= self.last_version() + 1);
        if self.change_at(version).is_some_and(|known| known.epoch == change.epoch) {
            return;
        }
        while self.last_version() >= version
            && let Some(outdated) = self.log.pop_back()
        {
            self.uncommitted_bytes -= outdated.cost();
        }
        self.append_change(change);
    }

    /// Applies the changes up to this version to the table, and trims the backlog.
    pub(super) fn commit_up_to(&mut self, version: u64) {
        while self.committed < version
            && let Some(change) = self.change_at(self.committed + 1).cloned()
        {
            self.committed += 1;
            self.uncommitted_bytes -= change.cost();
            self.backlog_bytes += change.cost();
            match change.effect {
                Some(EntryChange { row, is_removal: true }) => self.table.remove(row.key()),
                Some(EntryChange { row, is_removal: false }) => self.table.put_row(row),
                None => {}
            }
            if let Some(result) = change.result {
                self.store_result(result);
            }
        }
        while self.backlog_bytes > BACKLOG_BYTES
            && let Some(oldest) = self.log.pop_front()
        {
            self.backlog_bytes -= oldest.cost();
            (self.base_version, self.base_epoch) = (self.base_version + 1, oldest.epoch);
        }
    }

    /// Stores the result of a write, and drops those of the calls that its caller will not retry.
    pub(super) fn store_result(&mut self, result: WriteResult) {
        let call = result.call;
        while let Some((&ended, _)) =
            self.results.range((call.caller, 0)..(call.caller, call.oldest_open)).next()
        {
            self.results.remove(&ended);
        }
        self.results.insert((call.caller, call.number), result);
    }

    pub(super) fn expire_results(&mut self, clock: Time) {
        self.results.retain(|_, result| clock < result.call.deadline + RESULT_MARGIN);
    }
}
