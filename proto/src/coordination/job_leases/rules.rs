//! The rules of a job's lease. These are pure state machines, which the model checker explores.

use std::time::Duration;

use crate::limits::LIGHTHOUSES;
use crate::time::Time;
pub use crate::wire::job_leases::Intent;

/// What a voter remembers of one job. The default is a job without a record.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct JobRecord {
    /// Instance id of the process that holds the lease, or `None` after its release.
    holder: Option<u64>,
    /// The version of that lease.
    version: u64,
    /// The highest version that was granted since the record was created.
    highest: u64,
    until: Time,
}

impl JobRecord {
    /// Returns whether the record still has an effect.
    #[must_use]
    pub fn is_live(&self, now: Time) -> bool {
        now < self.until
    }

    /// Handles a request of the process with the instance id `holder`. Returns whether it has the lease
    /// at this voter for the duration `record`.
    pub fn on_request(
        &mut self,
        now: Time,
        holder: u64,
        intent: Intent,
        version: u64,
        record: Duration,
    ) -> bool {
        if !self.is_live(now) {
            *self = Self::default();
        }
        let is_own = self.holder == Some(holder);
        if intent == Intent::Release {
            // A delayed release must not end a later lease of the same process.
            if is_own && self.version == version {
                self.holder = None;
            }
            return false;
        }
        // A delayed request must not restore the version that was released.
        let is_free = self.holder.is_none() && self.version != version;
        // Terms must rise, so an earlier nomination cannot begin after a later one may have. A lease that has
        // begun is exempt: its holder keeps the job even if this voter has granted a later nomination.
        let is_overtaken = intent == Intent::Begin && version < self.highest;
        let is_renewal = is_own && version >= self.version;
        if !(is_free || is_renewal) || is_overtaken {
            return false;
        }
        let highest = self.highest.max(version);
        *self = Self { holder: Some(holder), version, highest, until: now + record };
        true
    }

    /// Prolongs the record if it was live when a pause `began`.
    pub(crate) fn discount_pause(&mut self, began: Time, pause: Duration) {
        if self.is_live(began) {
            self.until = self.until + pause;
        }
    }

    /// Releases the lease of a process that has certainly ended.
    pub fn on_holder_ended(&mut self, holder: u64) {
        self.holder.take_if(|own| *own == holder);
    }
}

/// The voters whose grants count together.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Electorate {
    /// The digest of the election's configuration.
    pub configuration: u64,
    /// Size of a majority.
    pub quorum: usize,
}

/// A time for each voter of one configuration.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct VoterTimes {
    configuration: u64,
    times: [Time; LIGHTHOUSES],
}

impl VoterTimes {
    /// Raises the time of one voter. Returns the latest time that a majority has reached.
    pub(super) fn raise(&mut self, voters: Electorate, index: u8, time: Time) -> Time {
        // The votes of different configurations never count together.
        if self.configuration != voters.configuration {
            *self = Self { configuration: voters.configuration, ..Self::default() };
        }
        if let Some(own) = self.times.get_mut(usize::from(index)) {
            *own = time.max(*own);
        }
        let mut sorted = self.times;
        sorted.sort_unstable_by(|one, other| other.cmp(one));
        sorted.get(voters.quorum.saturating_sub(1)).copied().unwrap_or_default()
    }
}

/// The lease of a process that the leader has nominated for a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Lessee {
    version: u64,
    /// Time for which a grant counts, from the request on. The records of the voters last longer.
    length: Duration,
    /// The end of the lease. Before it has begun, the end of the nomination.
    until: Time,
    has_begun: bool,
    grants: VoterTimes,
}

impl Lessee {
    /// Returns a nomination, which expires `length` after `asked`. That is when the process sent the request
    /// to which the leader responded with this version. Any higher version is granted later, so the voters
    /// remember it for longer than this nomination lasts.
    #[must_use]
    pub fn new(version: u64, asked: Time, length: Duration) -> Self {
        let grants = VoterTimes::default();
        Self { version, length, until: asked + length, has_begun: false, grants }
    }

    /// Returns the version of the nomination.
    #[must_use]
    pub const fn version(&self) -> u64 {
        self.version
    }

    /// Returns what to ask of the voters.
    #[must_use]
    pub const fn intent(&self) -> Intent {
        if self.has_begun { Intent::Renew } else { Intent::Begin }
    }

    /// Returns until when the process may work, which is zero before the lease has begun.
    #[must_use]
    pub const fn held_until(&self) -> Time {
        if self.has_begun { self.until } else { Time::ZERO }
    }

    /// Returns whether the lease or the nomination has expired. That is final.
    #[must_use]
    pub fn has_expired(&self, now: Time) -> bool {
        now >= self.until
    }

    /// Counts the grant of the voter at `index` for the request that was sent at `sent`.
    pub fn on_grant(&mut self, now: Time, voters: Electorate, index: u8, sent: Time) {
        // After the expiry, another process may have held the job. A grant counts from its request, so a
        // time in the future would extend the lease beyond the voter's record.
        if self.has_expired(now) || sent > now {
            return;
        }
        let until = self.grants.raise(voters, index, sent + self.length);
        // A majority has granted the lease beyond now. Its end replaces that of the nomination, and then only
        // rises.
        if now < until {
            self.until = until.max(self.held_until());
            self.has_begun = true;
        }
    }
}

/// For the model checker: time passes by moving every moment towards a fixed `now`.
#[cfg(feature = "model")]
mod aging {
    use super::{Duration, JobRecord, Lessee, Time};

    impl JobRecord {
        /// Moves every moment closer to `now` by `by`.
        pub fn age(&mut self, now: Time, by: Duration) {
            self.until = self.until - by;
            if !self.is_live(now) {
                *self = Self::default();
            }
        }
    }

    impl Lessee {
        /// Moves every moment closer to `now` by `by`.
        pub fn age(&mut self, now: Time, by: Duration) {
            self.until = (self.until - by).max(now);
            for time in &mut self.grants.times {
                *time = Some(*time - by).filter(|time| *time > now).unwrap_or_default();
            }
        }
    }
}
