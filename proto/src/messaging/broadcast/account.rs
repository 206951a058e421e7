//! The account of one origin: what this node has received without a gap, and how far the origin is known to have got.
//!
//! The broadcasts of an instance have consecutive indexes, so a loss is the difference between the two. Indexes wrap
//! around, and are compared as in RFC 1982.
//!
//! Three things show how far an origin has got:
//!
//! - a copy of a broadcast;
//! - an offer of any member, unless the broadcast may precede this node's start;
//! - the origin's tally, which names its last broadcast that is 15 s old.
//!
//! The first tally states where the account begins: after the last broadcast before the origin knew
//! this node. Until it arrives, the account begins at the lowest known index, or at 1 if the origin
//! has started after this node.

use std::time::Duration;

use super::repair::SET_REACH;
use crate::limits::NUMBER_WINDOW;
use crate::support::window::{Seen, Window, is_newer};
use crate::time::Time;
use crate::wire::{Identity, IndexSet};

/// An index that is known to exist.
#[derive(Clone, Copy)]
struct KnownIndex {
    index: u32,
    /// The latest time at which the origin can have sent it.
    sent: Time,
}

pub(super) struct Account {
    pub(super) received: Window,
    /// The index before the first one that this node is owed, as far as it knows.
    pub(super) start: u32,
    /// Whether the origin has stated `start`, which is final then.
    pub(super) has_tally: bool,
    /// Each index from `start` up to this one has arrived, is counted in `lost`, or has been reported. All later
    /// ones that have arrived are in the window.
    settled: u32,
    /// The newest index that is known to exist.
    known: KnownIndex,
    /// The value of `known` when the oldest open gap was noticed. A gap is timed from this copy,
    /// because `known` keeps advancing while the origin broadcasts.
    awaited: Option<KnownIndex>,
    /// Number of lost broadcasts that have not been reported.
    lost: u64,
    /// Upper bound of the indexes that `lost` counts.
    lost_up_to: u32,
    /// When the first and the last copy arrived.
    pub(super) first_copy: Time,
    pub(super) last_copy: Option<Time>,
}

impl Account {
    pub(super) const fn new(start: u32) -> Self {
        Self {
            received: Window::new(),
            start,
            has_tally: false,
            settled: start,
            known: KnownIndex { index: start, sent: Time::ZERO },
            awaited: None,
            lost: 0,
            lost_up_to: start,
            first_copy: Time::NEVER,
            last_copy: None,
        }
    }

    /// Marks an index as received, and returns its state before.
    pub(super) fn take(&mut self, now: Time, index: u32) -> Seen {
        self.first_copy = self.first_copy.min(now);
        self.last_copy = Some(now);
        if !self.received.has(index) {
            self.owe_after(index.wrapping_sub(1));
            self.learn(index, now);
            // The window is about to forget these indexes, and would then show them as received.
            self.settle(index.wrapping_sub(NUMBER_WINDOW));
        }
        self.received.take(index)
    }

    /// Notes that the origin had sent this index by the time `sent`.
    pub(super) const fn learn(&mut self, index: u32, sent: Time) {
        if is_newer(index, self.known.index) {
            self.known = KnownIndex { index, sent };
        }
    }

    /// Notes that this node is owed all indexes after `start`. This only moves the start back, and
    /// only until the origin has stated it in a tally.
    pub(super) fn owe_after(&mut self, start: u32) {
        if self.has_tally || !is_newer(self.start, start) {
            return;
        }
        // None of the added indexes has arrived, so the window has the first one only if it is too
        // old. `settle` would then mistake it for received, so the loss is counted here.
        let is_below_window = self.received.has(start.wrapping_add(1));
        if is_below_window {
            self.lost += u64::from(self.start.wrapping_sub(start));
            self.lost_up_to = self.settled;
        } else {
            self.settled = start;
        }
        self.start = start;
    }

    /// Counts the missing indexes up to `last` as lost, and advances over those that have arrived after it.
    fn settle(&mut self, last: u32) {
        let has_arrived = |base: u32, ahead: &u32| self.received.has(base.wrapping_add(*ahead));
        if is_newer(last, self.settled) {
            let count = last.wrapping_sub(self.settled);
            // `take` keeps `settled` within one window of the newest index that has arrived.
            let searched = 1..=count.min(NUMBER_WINDOW);
            let arrived = searched.filter(|ahead| has_arrived(self.settled, ahead)).count();
            if arrived < count as usize {
                self.lost += u64::from(count) - arrived as u64;
                self.lost_up_to = last;
            }
            self.settled = last;
        }
        let without_gap = (1..=NUMBER_WINDOW).take_while(|ahead| has_arrived(self.settled, ahead));
        self.settled = self.settled.wrapping_add(without_gap.last().unwrap_or(0));
    }

    /// Gives up the indexes up to `last` without a report: they were not owed, or a report has covered them.
    pub(super) fn write_off(&mut self, last: u32) {
        self.settle(last);
        // The count cannot be split by index. If it may include a later loss, all of it remains.
        if !is_newer(self.lost_up_to, last) {
            self.lost = 0;
        }
    }

    /// Returns whether an index up to `last` is missing and has not been reported.
    pub(super) fn lacks(&mut self, last: u32) -> bool {
        self.settle(self.settled); // only advances over the indexes that have arrived
        self.lost > 0 || is_newer(last, self.settled)
    }

    /// Returns the oldest missing indexes that fit into one set, as of the last review.
    pub(super) fn oldest_missing(&self, origin: &Identity) -> Option<IndexSet> {
        let count = self.awaited?.index.wrapping_sub(self.settled).min(SET_REACH);
        let indexes = (1..=count).rev().map(|ahead| self.settled.wrapping_add(ahead));
        IndexSet::of(origin.short_id(), indexes.filter(|index| !self.received.has(*index)))
    }

    /// Examines the oldest open gap. Returns `None` if there is none, and otherwise the number of
    /// losses to report now. That is 0 until the gap is `patience` old.
    ///
    /// `reported` is the time of the last report without a number, which has covered all broadcasts
    /// that were sent by then.
    pub(super) fn review(
        &mut self,
        now: Time,
        patience: Duration,
        reported: Option<Time>,
    ) -> Option<u64> {
        let awaited = self.awaited.take().filter(|last| self.lacks(last.index));
        let last = awaited.or_else(|| self.lacks(self.known.index).then_some(self.known))?;
        if reported >= Some(last.sent) {
            self.write_off(last.index);
        } else if now.since(last.sent) >= patience {
            self.settle(last.index);
            return Some(std::mem::take(&mut self.lost));
        } else {
            self.awaited = Some(last);
        }
        Some(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PATIENCE: Duration = Duration::from_secs(10);

    const fn at(seconds: u64) -> Time {
        Time(seconds * 1_000_000)
    }

    fn with(start: u32, indexes: impl IntoIterator<Item = u32>) -> Account {
        let mut account = Account::new(start);
        for index in indexes {
            assert_eq!(account.take(at(1), index), Seen::New, "{index}");
        }
        account
    }

    fn reviews<const N: usize>(account: &mut Account, times: [u64; N]) -> [Option<u64>; N] {
        times.map(|seconds| account.review(at(seconds), PATIENCE, None))
    }

    #[test]
    fn a_gap_is_reported_once_after_the_patience() {
        for start in [0, u32::MAX - 2, (1 << 31) - 2] {
            let mut account = with(start, [1, 4].map(|ahead| start.wrapping_add(ahead)));
            assert_eq!(reviews(&mut account, [2, 10, 11, 30]), [Some(0), Some(0), Some(2), None]);
        }
    }

    #[test]
    fn a_late_broadcast_is_not_lost_and_a_later_gap_has_its_own_time() {
        let mut account = with(0, [1, 4, 3]);
        assert_eq!(reviews(&mut account, [2]), [Some(0)]);
        account.take(at(9), 6);
        account.take(at(9), 2);
        assert_eq!(reviews(&mut account, [11, 19, 20]), [Some(0), Some(1), None]);
    }

    #[test]
    fn losses_below_the_window_are_counted() {
        let mut account = with(0, (1..5000).filter(|index| !(100..235).contains(index)));
        assert_eq!(reviews(&mut account, [11, 12]), [Some(135), None]);
        assert_eq!(reviews(&mut with(0, [1, 3000]), [11]), [Some(2998)]);
    }

    #[test]
    fn an_earlier_start_adds_what_has_not_arrived() {
        for newest in [20, 3000] {
            let mut account = with(9, 10..newest);
            account.owe_after(6);
            assert_eq!(reviews(&mut account, [11]), [Some(3)], "{newest}");
        }
    }

    #[test]
    fn a_report_covers_only_what_was_sent_before_it() {
        for (reported, missed) in [(at(1), 0), (at(0), 1)] {
            let mut account = with(0, [2]);
            assert_eq!(account.review(at(11), PATIENCE, Some(reported)), Some(missed));
            assert_eq!(reviews(&mut account, [30]), [None]);
        }
    }

    #[test]
    fn a_write_off_keeps_later_losses() {
        let mut account = with(0, (1..2000).filter(|index| *index != 50));
        account.write_off(40);
        assert_eq!(reviews(&mut account, [11]), [Some(1)]);
    }
}
