//! With voters, a job runs under a short lease from a majority of them.
//!
//! The leader chooses the holder. But the voters exclude all others, so the leader need not wait
//! for long permits to expire.
//!
//! 1. The leader *nominates* a candidate if the holder has been silent for 0.7 leases. A new leader does
//!    so within 100 ms.
//! 2. The nominee asks all voters. A voter grants the request unless it has a live record of another
//!    process. Its record lasts as long as that of a leader. It is silent for jobs whenever it is for
//!    leaders, so it stores nothing on disk.
//! 3. With a majority, the nominee works until 0.8 leases after its request, and renews eight times per
//!    lease. After the end of a tenure, it keeps renewing until its work has stopped, and then releases
//!    the lease. A last will releases it too.
//!
//! Terms rise, because a nomination expires after 0.8 leases, and a voter rejects a new holder whose
//! version is below one that it has granted within a lease. The holder needs only the voters: it keeps its job
//! without a leader, and if another node is nominated meanwhile.
//!
//! A candidate that reaches no majority of the voters reports that to the leader, and is not nominated. If it
//! had reached them before, it continues to do so for one lease after the outage. That outage may have hit
//! the holder too, which needs the time to reach the voters again if its work has not stopped.
//!
//! `cargo test -p seafoam-model --test job_leases` explores the rules of voters and holders.

pub(crate) mod rules;

use std::collections::VecDeque;
use std::time::Duration;

use crate::context::Context;
use crate::coordination::times::working_part_of;
use crate::limits;
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::timers::CoordinationTimer;
use crate::wire::job_leases::JobLeaseRow;
use rules::{Electorate, Intent, JobRecord, VoterTimes};

/// Number of renewals per lease.
const RENEWALS: u32 = 8;
/// Interval of the retries while a request has no majority, if the lease is long enough.
const RETRY: Duration = Duration::from_millis(100);
/// Number of times per lease that a process without a lease checks whether it reaches the voters.
const PROBES_PER_LEASE: u32 = 3;
/// Number of times that a release is sent. Voters do not acknowledge it.
const RELEASE_TRANSMITS: u8 = 3;

/// What a process tells the leader about its lease or lock for a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LeaseStanding {
    /// It runs 0.6.0 or earlier, and would work without a lease or lock. Leaders reject it.
    Unleased,
    /// It cannot use the store, or a majority of the voters does not respond to it or has only just returned
    /// from an outage.
    Unreachable,
    Ready,
    /// It holds the lease or the lock.
    Holder,
}

/// The records of this node as a voter.
#[derive(Default)]
pub(crate) struct JobRecords(SortedMap<u64, JobRecord>);

impl JobRecords {
    pub(crate) const fn len(&self) -> usize {
        self.0.len()
    }

    /// Handles a row of a request. Returns whether it is granted for the duration `record`.
    pub(crate) fn on_request(
        &mut self,
        now: Time,
        holder: u64,
        row: JobLeaseRow,
        record: Duration,
    ) -> bool {
        if !self.0.contains_key(&row.job) {
            self.0.retain(|_, record| record.is_live(now));
            // A live record is never evicted, because its holder may still work.
            if self.0.len() >= limits::JOB_RECORDS {
                return false;
            }
        }
        let job = self.0.get_or_insert_with(row.job, JobRecord::default);
        job.on_request(now, holder, row.intent, row.version, record)
    }

    pub(crate) fn discount_pause(&mut self, began: Time, pause: Duration) {
        self.0.values_mut().for_each(|record| record.discount_pause(began, pause));
    }

    pub(crate) fn on_holder_ended(&mut self, holder: u64) {
        self.0.values_mut().for_each(|record| record.on_holder_ended(holder));
    }
}

/// The requests of this node to the voters. One datagram carries those of many jobs.
#[derive(Default)]
pub(crate) struct JobLeaseRequests {
    /// When all leases were last requested.
    renewed: Time,
    responses: VoterTimes,
    reachable_until: Time,
    /// Whether a majority has ever responded. `reachable_until` starts again with each voter list.
    had_contact: bool,
    /// When this node sent the oldest request that still waits for a majority.
    unanswered_since: Option<Time>,
    /// Until when this node leaves jobs to their earlier holders, after an outage.
    yields_until: Time,
    /// Releases, each with the number of times that it is still sent.
    releases: VecDeque<(JobLeaseRow, u8)>,
}

impl JobLeaseRequests {
    /// Returns whether a majority of the voters has responded within a lease.
    pub(crate) fn reaches_voters(&self, now: Time) -> bool {
        now < self.reachable_until
    }

    /// Returns whether the holder of a job may still be returning from an outage that this node has seen.
    pub(crate) fn follows_outage(&self, now: Time) -> bool {
        now < self.yields_until
    }

    /// Notes a response. Returns whether the voters have become reachable by it.
    pub(crate) fn on_response(
        &mut self,
        ctx: &Context,
        now: Time,
        voters: Electorate,
        index: u8,
    ) -> bool {
        let was_reachable = self.reaches_voters(now);
        let until = now + ctx.lease();
        self.reachable_until = self.responses.raise(voters, index, until);
        let answered =
            self.unanswered_since.take_if(|since| self.reachable_until >= *since + ctx.lease());
        // A holder's record expires in an outage of 7/8 leases, of which an idle node can miss the first third.
        let ends_long_silence = answered.is_some_and(|since| now.since(since) > ctx.lease() / 2);
        // Silence before the first contact is no outage: candidates often start before the voters.
        if ends_long_silence && self.had_contact {
            self.yields_until = until;
        }
        self.had_contact |= self.reachable_until > Time::ZERO;
        !was_reachable && self.reaches_voters(now)
    }

    /// Queues the release of a lease.
    pub(crate) fn release(&mut self, row: JobLeaseRow) {
        if self.releases.len() >= limits::JOBS {
            self.releases.pop_front(); // its records expire
        }
        self.releases.push_back((row, RELEASE_TRANSMITS));
    }

    /// Returns when the next round is due. A probe without a response is repeated as often as a renewal, so
    /// that a few lost datagrams do not count as an outage.
    fn next_due(&self, lease: Duration, leases: &[(JobLeaseRow, Time)]) -> Time {
        let is_idle = leases.is_empty() && self.unanswered_since.is_none();
        self.renewed + lease / if is_idle { PROBES_PER_LEASE } else { RENEWALS }
    }

    /// Returns the rows to send to all voters now, or `None` if nothing is due, and sets the timer. `leases`
    /// has a row and the end of each lease that this node holds or wants. Without rows, a request
    /// only tests whether the voters respond.
    pub(crate) fn next_round(
        &mut self,
        ctx: &mut Context,
        now: Time,
        has_jobs: bool,
        leases: &[(JobLeaseRow, Time)],
    ) -> Option<Vec<JobLeaseRow>> {
        let lease = ctx.lease();
        let is_due =
            has_jobs && (now >= self.next_due(lease, leases) || self.renewed == Time::ZERO);
        if is_due {
            self.renewed = now;
            self.unanswered_since.get_or_insert(now);
        } else if !has_jobs {
            self.unanswered_since = None; // without further requests, silence shows nothing
        }
        // Between two renewals, only the leases are retried that the last renewal has not extended yet.
        let wanted = self.renewed + working_part_of(lease);
        let open = leases.iter().filter(|(_, until)| is_due || *until < wanted);
        let releases = self.releases.iter_mut().map(|(row, left)| {
            *left -= 1;
            debug_assert_eq!(row.intent, Intent::Release);
            *row
        });
        let rows: Vec<_> = releases.chain(open.map(|(row, _)| *row)).collect();
        self.releases.retain(|(_, left)| *left > 0);
        if !rows.is_empty() {
            ctx.timers.arm(now + RETRY.min(lease / RENEWALS / 3), CoordinationTimer::JobLeases);
        } else if has_jobs {
            ctx.timers.arm(self.next_due(lease, leases), CoordinationTimer::JobLeases);
        }
        (is_due || !rows.is_empty()).then_some(rows)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_candidate_yields_after_an_outage_in_which_the_voters_have_changed() {
        let (mut ctx, mut requests) = (Context::for_test(&[]), JobLeaseRequests::default());
        let lease = ctx.lease();
        for (leases, configuration, yields) in [(1, 1, false), (3, 2, true)] {
            let asked = Time::ZERO + lease * leases;
            assert!(requests.next_round(&mut ctx, asked, true, &[]).is_some());
            let (now, voters) = (asked + lease, Electorate { configuration, quorum: 2 });
            requests.on_response(&ctx, now, voters, 0);
            requests.on_response(&ctx, now, voters, 1);
            assert!(requests.reaches_voters(now));
            assert_eq!(requests.follows_outage(now), yields);
        }
    }
}
