//! What happens when the store may have lost the holds of tasks and locks.
//!
//! A missing or possibly stale record is no proof that a name is free. It therefore *recovers* for one lease: it
//! grants nothing, and the holders write their rows again. But records are also missing until their first use, and
//! stale until their first use after a restart. The record `leader`, which is written all the time, shows whether the
//! store is new, or has been intact for a lease.

use std::time::Duration;

use super::record::{LeaderRecord, field};
use super::store::{ReadTime, Record};

/// For how long a hold that the store has lost can still be valid, judging by the record `leader`.
pub(super) struct HoldDoubt {
    pub(super) left: Duration,
    /// The end by the store's clock. The record has this form, because nobody may write it again for hours.
    pub(super) ends_millis: u64,
}

impl HoldDoubt {
    /// `has_existed` is whether this node knew of the record before the read.
    pub(super) fn of(
        leader: Option<&Record>,
        has_existed: bool,
        lease: Duration,
        time: ReadTime,
    ) -> Self {
        let from_now = |left| Self { left, ends_millis: time.end_millis(left) };
        let Some(record) = leader else {
            return from_now(if has_existed { lease } else { Duration::ZERO });
        };
        // A damaged record proves nothing about the time of the loss.
        let Some(content) = LeaderRecord::decode(&record.value) else { return from_now(lease) };
        let longest = from_now(lease.max(content.entry.waits.lead));
        if record.may_be_stale {
            return longest;
        }
        // The limits apply if the clock was set back.
        let ends_millis = content.recovery_millis.min(longest.ends_millis);
        let left = Duration::from_millis(ends_millis).saturating_sub(time.earliest);
        Self { left: left.min(longest.left), ends_millis }
    }
}

/// Returns a token above all lost ones, if a recovery is `needed`. Those have followed the stored
/// token, or the clock of a server that may have been replaced.
pub(super) fn token_above_lost(stored: u64, needed: Duration, wall_micros: u64) -> u64 {
    if needed.is_zero() {
        return stored;
    }
    stored.saturating_add(needed.as_micros() as u64).max(wall_micros)
}

/// The recovery of one record, in milliseconds by the store's clock.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct RecordRecovery {
    began: u64,
    ends: u64,
}

impl RecordRecovery {
    /// Reads the field of a record. Those that version 0.2.0 has stored lack it.
    pub(super) fn decode(record: &str) -> Option<Self> {
        let (began, ends) = field(record, "recovery").unwrap_or("0,0").split_once(',')?;
        Some(Self { began: began.parse().ok()?, ends: ends.parse().ok()? })
    }

    /// Returns the field with a leading space, or nothing if the recovery is over.
    pub(super) fn encode(self) -> String {
        if self.ends == 0 {
            String::new()
        } else {
            format!(" recovery={},{}", self.began, self.ends)
        }
    }

    pub(super) const fn left(self, time: ReadTime) -> Duration {
        Duration::from_millis(self.ends).saturating_sub(time.earliest)
    }

    /// Makes the recovery last for at least `needed`. Returns whether the record must be written.
    pub(super) fn update(&mut self, time: ReadTime, needed: Duration) -> bool {
        let began = time.earliest.as_millis() as u64;
        // A clock that was set back must not block the record until it has caught up.
        let is_set_back = time.end_millis(Duration::ZERO) < self.began;
        if is_set_back {
            *self = Self { began, ends: self.ends.saturating_sub(self.began - began) };
        }
        if !needed.is_zero() {
            *self = Self { began, ends: self.ends.max(time.end_millis(needed)) };
        } else if self.left(time).is_zero() {
            *self = Self::default();
        }
        is_set_back || !needed.is_zero()
    }
}
