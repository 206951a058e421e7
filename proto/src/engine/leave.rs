//! Leaving the cluster: the node sends LEFT to a few members, which acknowledge it and gossip it.

use std::time::Duration;

use super::Engine;
use super::probe::{Probe, ProbeKind};
use crate::api::level::LogLevel;
use crate::coordination::tasks::Tasks;
use crate::limits;
use crate::membership::members::SELF;
use crate::messaging::groups::Group;
use crate::output::Notice;
use crate::support::compact_sort::CompactSort;
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::timers::Timer;
use crate::wire::{Evidence, Status};

/// Number of members that are told at once.
const TOLD: usize = 5;
/// Number of acknowledgements that complete the leave, or all members in a smaller cluster.
const HEARD: usize = 3;
/// Number of attempts, of three datagrams each, after which the node no longer waits for a member.
const TRIES: u8 = 3;

/// Upper bound of an attempt's ping timeout. Late acknowledgements count, so slow members do not
/// matter.
const TIMEOUT: Duration = Duration::from_millis(250);
/// Time for which the node waits for table exchanges, which can add a member that must be told. It equals the
/// time for a silent member. Seeds and stored peers often name hosts that no longer exist.
const SYNC_TIMEOUT: Duration = TIMEOUT.saturating_mul(2 * TRIES as u32);
/// Interval at which a voter that has left checks whether other members still need it.
const HOLDERS_INTERVAL: Duration = Duration::from_millis(100);

const UNRECORDED: &str = "this node leaves before the end of a run, lock or job is recorded: it \
    stays held until its lease or at_most has passed, and a run with retries can be repeated";
const STAYS: &str = "most voters have left: this voter stays until the other members have ended \
    their runs and locks, within work_timeout_millis";

/// A leave in progress.
#[derive(Debug, Default)]
pub(super) struct Leaving {
    /// Number of failed attempts by short id, or `None` after an acknowledgement.
    told: SortedMap<u32, Option<u8>>,
    awaits_syncs_until: Time,
    /// When the other members remove this node from their tables, and stop asking for its votes.
    listed_until: Time,
    /// Whether this voter delays its exit for the runs and locks of other members.
    pub(super) stays_for_holders: bool,
    done: bool,
}

impl Leaving {
    /// Returns the number of failed attempts, or `None` if the member need not be told again.
    fn tries(&self, short_id: u32) -> Option<u8> {
        let tries = self.told.get(&short_id).copied().unwrap_or(Some(0));
        tries.filter(|tries| *tries < TRIES)
    }

    fn heard(&self) -> usize {
        self.told.values().filter(|tries| tries.is_none()).count()
    }
}

impl Engine {
    pub(super) fn leave_now(&mut self, now: Time) {
        self.end_delivery();
        self.leaves_cluster_at = None;
        self.end_maps(now);
        if self.tasks.has_open_releases() {
            self.ctx.log(LogLevel::Warn, UNRECORDED.to_owned());
        }
        self.with_tasks(now, Tasks::leave);
        self.with_claims(now, |claims, ctx| claims.end_handover(ctx, now));
        if let Some(arbiter) = &mut self.arbiter {
            arbiter.claims.abandon_calls(&mut self.ctx);
        }
        self.with_groups(now, |groups, env| groups.each(env, Group::repeat_last_answers));
        let incarnation = self.ctx.me().incarnation.saturating_add(1);
        self.set_status(now, SELF, Status::Left, incarnation, 0);
        self.emit_status(SELF, crate::api::node::NodeStatus::Alive);
        let awaits_syncs_until = now + SYNC_TIMEOUT;
        let listed_until = now + limits::LEFT_LISTED;
        self.leaving = Some(Leaving { awaits_syncs_until, listed_until, ..Leaving::default() });
        self.ctx.timers.arm(awaits_syncs_until, Timer::Leave);
        self.watch_connections.end();
        self.candidacy_changed(now);
        self.enqueue_update(now, SELF);
        self.announce_leaving(now);
    }

    /// Returns whether this node is leaving and too few members know it yet.
    #[must_use]
    pub fn is_leaving(&self) -> bool {
        self.leaves_cluster_at.is_some()
            || self.leaving.as_ref().is_some_and(|leaving| !leaving.done)
    }

    /// Tells a few members. Called again when a table exchange ends, because the other node then
    /// lists this one as alive.
    pub(super) fn announce_leaving(&mut self, now: Time) {
        self.announce_leaving_to(now, TOLD);
        self.check_leave_progress(now);
    }

    /// Tells members that have not acknowledged the leave yet, those with the fewest attempts
    /// first.
    fn announce_leaving_to(&mut self, now: Time, most: usize) {
        let Some(leaving) = self.leaving.as_ref().filter(|leaving| !leaving.done) else { return };
        let told = self.probing.waiting.values().filter(|probe| probe.kind == ProbeKind::Leave);
        let told: Vec<_> = told.map(|probe| probe.short_id).collect();
        let others = self.ctx.members.healthy_others();
        let mut others: Vec<_> = others
            .filter(|(_, other)| !told.contains(&other.short_id))
            .filter_map(|(id, other)| {
                // Voters that leave together must learn of each other before they exit.
                let is_urgent = other.is_lighthouse && self.may_stay_for_holders(now);
                let turn = (leaving.tries(other.short_id)?, !is_urgent, !self.is_near(other));
                Some((turn, id, other.short_id, other.address()))
            })
            .collect();
        self.ctx.shuffle(&mut others);
        others.compact_sort_by_key(|(turn, ..)| *turn);
        for (_, id, short_id, address) in others.into_iter().take(most) {
            let timeout = self.timeout_of(Some(id)).min(TIMEOUT);
            self.begin_probe(now, Some(id), short_id, address, timeout, ProbeKind::Leave);
        }
    }

    pub(super) fn on_leave_acknowledged(&mut self, now: Time, short_id: u32) {
        if let Some(leaving) = &mut self.leaving {
            leaving.told.insert(short_id, None);
        }
        self.check_leave_progress(now);
    }

    /// Handles a member that did not acknowledge the leave in time, and tells another one or the
    /// same one again. A late acknowledgement still counts.
    pub(super) fn on_leave_unanswered(&mut self, now: Time, sequence: u32, probe: &Probe) {
        if let Some(target) = probe.target {
            self.keep_late(sequence, target, probe);
        }
        let Some(leaving) = &mut self.leaving else { return };
        if let Some(tries) = leaving.told.get_or_insert_with(probe.short_id, || Some(0)) {
            match probe.evidence {
                // A paused process receives the datagram when it resumes. A connection can also be
                // accepted by a proxy whose process has ended.
                Evidence::Silent | Evidence::Hung => *tries = tries.saturating_add(1),
                Evidence::Gone => *tries = TRIES,
            }
        }
        self.check_leave_progress(now);
        self.announce_leaving_to(now, 1);
    }

    fn may_stay_for_holders(&self, now: Time) -> bool {
        self.tasks.awaits_releases()
            && self.holds.has_shutdown_time(now)
            && self.claims.can_stay_for_holders()
    }

    /// Delays the exit of a voter while the whole cluster shuts down, so that the other members can record
    /// the end of their work. A voter that has left still votes on registers. Returns whether it stays.
    fn stay_for_holders(&mut self, now: Time) -> bool {
        let may_stay = self.may_stay_for_holders(now) && self.claims.have_voters_left(&self.ctx);
        let leaving =
            self.leaving.as_mut().filter(|leaving| may_stay && now < leaving.listed_until);
        let Some(leaving) = leaving else { return false };
        let owes_votes = leaving.stays_for_holders && self.claims.pending_votes() > 0;
        if !owes_votes && !self.claims.has_active_holder(&self.ctx, now) {
            return false;
        }
        if !std::mem::replace(&mut leaving.stays_for_holders, true) {
            self.ctx.log(LogLevel::Info, STAYS.to_owned());
        }
        self.ctx.timers.arm(now + HOLDERS_INTERVAL, Timer::Leave);
        true
    }

    /// Completes the leave if enough members have acknowledged it, or no further acknowledgement is
    /// expected. If all members leave at once, the last ones have no member to wait for.
    pub(super) fn check_leave_progress(&mut self, now: Time) {
        let Some(leaving) = self.leaving.as_ref().filter(|leaving| !leaving.done) else { return };
        let is_open = |short_id| leaving.tries(short_id).is_some();
        let heard = leaving.heard();
        // A member that takes no messages has used up the timeout, and must not make the leave fail as well.
        let is_late = self.undelivered().is_some();
        let open = self.ctx.members.healthy_others().any(|(_, other)| {
            is_open(other.short_id) && (!is_late || (heard == 0 && other.status == Status::Alive))
        });
        let awaits_syncs =
            !is_late && self.syncs.any_under_way() && now < leaving.awaits_syncs_until;
        let all = !open && (heard > 0 || !awaits_syncs);
        if heard >= HEARD || all {
            if self.arbiter.as_ref().is_some_and(|arbiter| arbiter.has_unfinished_writes())
                || self.stay_for_holders(now)
            {
                return;
            }
            self.leaving = Some(Leaving { done: true, ..Leaving::default() });
            self.ctx.notices.push_back(Notice::Left);
        } else if !self.probing.waiting.values().any(|probe| probe.kind == ProbeKind::Leave) {
            // The remaining members have joined since the last announcement.
            self.announce_leaving_to(now, TOLD);
        }
    }
}
