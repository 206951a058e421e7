//! Reports of a caller to the keepers: how an attempt has ended.
//!
//! Each report is sent up to ten times. Two kinds are then retried each second for as long as the
//! votes last: a win until a quorum has recorded it, because other callers wait for it, and a failure
//! until every keeper has removed its vote, so that a failed call does not take the name.

use std::time::Duration;

use super::io::{ClaimAttempt, ClaimIo, RESEND};
use super::keepers::healthy;
use crate::limits;
use crate::membership::members::Member;
use crate::support::paged::PagedMap;
use crate::time::Time;
use crate::timers::CoordinationTimer;
use crate::wire::{Bid, ClaimKey, ClaimMessage, Status};

/// Number of times that a report is sent at the interval [`RESEND`].
const QUICK_TRIES: u8 = 10;
/// Interval between later tries.
const SLOW_RESEND: Duration = Duration::from_secs(1);

/// How an attempt has ended. The durations are the time for which the name is taken, or zero.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum AttemptEnd {
    Won(Duration),
    Lost(Duration),
    Failed,
}

/// The end of an attempt that keepers have not acknowledged yet.
struct OutcomeReport {
    key: ClaimKey,
    attempt: u32,
    outcome: AttemptEnd,
    /// Short ids of the members that were asked for their vote.
    asked: Vec<u32>,
    acknowledged: Vec<u32>,
    tries: u8,
    /// Time at which the votes expire, or the time of the report if there is no capacity to retry it
    /// for that long.
    until: Time,
}

/// By the number of the caller.
#[derive(Default)]
pub(super) struct Reports(PagedMap<u64, OutcomeReport>);

impl Reports {
    pub(super) fn contains(&self, caller: u64) -> bool {
        self.0.contains_key(&caller)
    }

    /// Reports the end of an attempt. It replaces the report of an earlier attempt of the call.
    pub(super) fn begin(
        &mut self,
        io: &mut ClaimIo<'_>,
        ClaimAttempt { key, bid }: ClaimAttempt,
        asked: Vec<u32>,
        outcome: AttemptEnd,
        remember: Duration,
    ) {
        // Reports that are retried for long may fill only half of the table. In a full table, a
        // report is sent once.
        let count = self.0.len();
        let until = if count < limits::CLAIM_CALLS / 2 { io.now + remember } else { io.now };
        let tries = if count < limits::CLAIM_CALLS { 0 } else { QUICK_TRIES };

        let report = OutcomeReport {
            key,
            attempt: bid.attempt,
            outcome,
            asked,
            acknowledged: Vec::new(),
            tries,
            until,
        };
        self.0.insert(bid.caller, report);
        self.transmit(io, bid.caller);
    }

    /// Sends a report to the keepers that have not acknowledged it.
    pub(super) fn transmit(&mut self, io: &mut ClaimIo<'_>, caller: u64) {
        let Some(mut report) = self.0.remove(&caller) else { return };
        let won = matches!(report.outcome, AttemptEnd::Won(_));
        let taken = match report.outcome {
            AttemptEnd::Won(taken) | AttemptEnd::Lost(taken) => taken,
            AttemptEnd::Failed => Duration::ZERO,
        };
        let is_quick = report.tries < QUICK_TRIES;
        // A late report of a win must not prolong the claim.
        let taken =
            if report.tries > QUICK_TRIES { taken.min(report.until.since(io.now)) } else { taken };
        let bid = Bid { caller, attempt: report.attempt };
        let message = ClaimMessage::End { key: report.key, bid, taken, won };
        let receivers = report.unacknowledged(io);
        let receivers = receivers.iter().filter(|member| is_quick || member.is_healthy());
        for short_id in receivers.map(|member| member.short_id).collect::<Vec<_>>() {
            if let Some(id) = io.ctx.members.by_short_id(short_id) {
                io.send(id, message);
            }
        }
        report.tries = report.tries.saturating_add(1);
        let pause = if report.tries < QUICK_TRIES { RESEND } else { SLOW_RESEND };
        let is_retried = if report.tries < QUICK_TRIES {
            !report.is_complete(io)
        } else {
            io.now + pause < report.until && report.is_essential(io)
        };
        if is_retried {
            self.0.insert(caller, report);
            io.ctx.timers.arm(io.now + pause, CoordinationTimer::ClaimReport(caller));
        }
    }

    pub(super) fn transmit_all(&mut self, io: &mut ClaimIo<'_>) {
        for caller in self.0.keys().copied().collect::<Vec<_>>() {
            self.transmit(io, caller);
        }
    }

    /// Notes that a keeper has a report, and ends the report if it is complete. Acknowledgements of
    /// removed members are dropped, which bounds their list.
    pub(super) fn on_acknowledged(&mut self, io: &mut ClaimIo<'_>, short_id: u32, bid: Bid) {
        let report = self.0.get_mut(&bid.caller);
        let Some(report) = report.filter(|report| report.attempt == bid.attempt) else { return };
        report
            .acknowledged
            .retain(|keeper| *keeper != short_id && io.ctx.members.by_short_id(*keeper).is_some());
        report.acknowledged.push(short_id);
        if self.0.get(&bid.caller).is_some_and(|report| report.is_complete(io)) {
            self.0.remove(&bid.caller);
            io.ctx.timers.disarm(CoordinationTimer::ClaimReport(bid.caller));
        }
    }

    /// Returns whether a responsive keeper still lacks an essential report.
    pub(super) fn has_essential(&self, io: &ClaimIo<'_>) -> bool {
        self.0.values().any(|report| {
            report.is_essential(io)
                && report.unacknowledged(io).iter().any(|keeper| keeper.status == Status::Alive)
        })
    }
}

impl OutcomeReport {
    /// Returns the members that may have a vote of the attempt: those that were asked, and the present
    /// keepers, which may have restarted or copied it.
    fn unacknowledged<'a>(&self, io: &'a ClaimIo<'_>) -> Vec<&'a Member> {
        let mut all: Vec<_> = io.voters.members(io.ctx).collect();
        let asked = self.asked.iter().filter_map(|short_id| io.ctx.members.by_short_id(*short_id));
        all.extend(
            asked.filter(|id| io.ctx.members.get(*id).is_some_and(|keeper| !keeper.has_exited())),
        );
        // The vote of a failed call would take the name, so it must also be removed where it may have
        // been copied: at the voters of a list that is being rolled out.
        if self.outcome == AttemptEnd::Failed {
            let all_voters = healthy(io.ctx, |member| member.is_lighthouse).into_iter();
            all.extend(all_voters.filter_map(|short_id| io.ctx.members.by_short_id(short_id)));
        }
        all.sort_unstable();
        all.dedup();
        let all = all.into_iter().filter_map(|id| io.ctx.members.get(id));
        all.filter(|member| !self.acknowledged.contains(&member.short_id)).collect()
    }

    /// Returns whether each member that needs the report has acknowledged it.
    fn is_complete(&self, io: &ClaimIo<'_>) -> bool {
        // A voter that is not in the table can return with the vote on its disk.
        let lacks_voter = io.voters.members(io.ctx).count() < io.voters.names.len();
        // Only a failed call must reach that voter, because its vote would otherwise take the name.
        let awaits_voter = lacks_voter && self.outcome == AttemptEnd::Failed;
        !awaits_voter && self.unacknowledged(io).is_empty()
    }

    /// Returns whether the result of other calls still depends on a report.
    fn is_essential(&self, io: &ClaimIo<'_>) -> bool {
        match self.outcome {
            AttemptEnd::Won(_) => {
                let voters = io.voters.records(io.ctx);
                let recorded = voters.filter(|voter| self.acknowledged.contains(&voter.short_id));
                recorded.count() < io.voters.majority()
            }
            AttemptEnd::Lost(_) => false,
            AttemptEnd::Failed => !self.is_complete(io),
        }
    }
}
