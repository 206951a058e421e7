//! This node while it has the lock or is a deputy: its term, its lease, and how it gives the role up.

use std::time::Duration;

use super::lingering::SuccessorWait;
use super::status::LockStatus;
use super::{MachineLock, WorkTenure};
use crate::api::error::Result;
use crate::api::level::LogLevel;
use crate::api::validity::TermQuality;
use crate::context::Context;
use crate::coordination::lead::{
    Decider, GrantedLease, LeaseChanges, TRANSFER_PAUSE, cannot_lead, find_successor, log_end,
    not_leader,
};
use crate::coordination::times::{authority_of, beat_of, silence_of};
use crate::coordination::work::assignment::TERM_STEP;
use crate::ids::Ticket;
use crate::limits::TERMS_PER_MILLI;
use crate::membership::members::SELF;
use crate::support::invariant::Invariant;
use crate::support::sorted::SortedMap;
use crate::time::Time;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Phase {
    /// Waits until the wall clock has reached the term, which is at least `floor`.
    Choosing { floor: u64, at: Time },
    /// Waits until the term is on disk.
    Storing { term: u64, deadline: Time },
    /// Waits until the term is written to all slots.
    Publishing { term: u64 },
    /// Uses the term. The lease is renewed without asking anyone, so it ends only if this process is
    /// paused.
    Active { term: u64, until: Time },
    /// Waits until the driver has released the lock.
    Releasing { successor: u32 },
}

/// One period in which this node has the lock, or is a deputy.
pub(super) struct Holding {
    phase: Phase,
    is_deputy: bool,
    /// Whether the application leads as soon as the phase is active.
    leads: bool,
    /// When every earlier holder could see this one.
    since: Time,
    /// The occupied slots, each with the last status from there.
    slots: SortedMap<u16, Option<LockStatus>>,
    assigns: bool,
    /// Earliest time of a transfer to a node whose application waits for leadership.
    keeps_until: Time,
}

impl Holding {
    pub(super) const fn keeps_lock(&self) -> bool {
        !matches!(self.phase, Phase::Releasing { .. })
    }

    /// Returns the term once it is chosen, and until the tenure ends.
    pub(super) const fn term(&self) -> Option<u64> {
        if let Phase::Publishing { term } = self.phase { Some(term) } else { self.active_term() }
    }

    pub(super) const fn active_term(&self) -> Option<u64> {
        if let Phase::Active { term, .. } = self.phase { Some(term) } else { None }
    }

    pub(super) const fn is_deputy(&self) -> bool {
        self.is_deputy
    }

    /// Returns whether this node leads, or does so as soon as its term is published.
    pub(super) const fn leads(&self) -> bool {
        self.leads && self.term().is_some()
    }

    /// Returns the term if this node leads, as its application knows it.
    pub(super) const fn lease_term(&self) -> Option<u64> {
        if self.leads { self.active_term() } else { None }
    }

    pub(super) const fn assigns(&self) -> bool {
        self.assigns && self.keeps_lock()
    }

    /// Returns the short id of the node to which the lead is transferred, or 0.
    pub(super) const fn successor(&self) -> u32 {
        if let Phase::Releasing { successor } = self.phase { successor } else { 0 }
    }

    /// Starts a new lease, and reports it to the application if that leads.
    fn renew(&mut self, ctx: &mut Context, leases: &mut LeaseChanges, now: Time, term: u64) {
        let until = now + ctx.lease();
        self.phase = Phase::Active { term, until };
        if self.leads {
            leases.report(
                ctx,
                Some(GrantedLease { token: term, until, quality: TermQuality::ClockFloor }),
            );
        }
    }

    /// Returns whether every slot has responded or is vacant.
    fn is_complete(&self) -> bool {
        self.slots.values().all(Option::is_some)
    }

    pub(super) fn occupants(&self) -> impl Iterator<Item = &LockStatus> {
        self.slots.values().flatten()
    }

    /// Returns the member with the highest priority whose application waits for leadership.
    fn first_waiting(&self, ctx: &Context) -> Option<u32> {
        let waiting =
            self.occupants().filter(|status| status.candidacy.eligible && status.candidacy.seeks);
        let waiting = waiting.filter(|status| ctx.is_healthy(status.short_id));
        waiting.max_by_key(|status| status.candidacy.priority).map(|status| status.short_id)
    }
}

impl Decider for MachineLock {
    fn reported(&self) -> Option<(u32, u64)> {
        self.reported
    }

    fn assigning(&self) -> Option<(u32, u64)> {
        self.assigner
    }

    fn work_tenure(&self, now: Time) -> Option<u64> {
        let holding = self.holding.as_ref().filter(|holding| holding.assigns)?;
        // After `authority_until`, a deputy may have begun to assign work.
        let Phase::Active { term, until } = holding.phase else { return None };
        (now < until.min(self.authority_until)).then_some(term)
    }

    fn is_own_successor(&self, ctx: &Context, node: &str) -> Result<bool> {
        Ok(self.successor(ctx, node)? == ctx.short_id())
    }
}

impl MachineLock {
    /// Returns whether the node in a slot has not responded to the holder, or is no member.
    pub(crate) fn misses_process(&self, ctx: &Context) -> bool {
        let is_member = |status: &LockStatus| ctx.members.by_short_id(status.short_id).is_some();
        match &self.holding {
            Some(holding) => !(holding.is_complete() && holding.occupants().all(is_member)),
            None => self.waiting.holder().is_some_and(|holder| holder.misses_process),
        }
    }

    /// Begins a period with the lock, or as a deputy.
    ///
    /// No node uses a term before the wall clock has reached it. A node that does not know the last
    /// term can therefore take the clock for it.
    pub(super) fn on_locked(
        &mut self,
        ctx: &mut Context,
        now: Time,
        wall_millis: u64,
        slots: &[u16],
        is_deputy: bool,
    ) {
        self.knows_last_term &= !is_deputy; // the silent holder may have chosen a term
        // Unlike `clock_term`, this follows a clock beyond 2109: nothing else keeps the terms of one machine rising.
        let clock = wall_millis.saturating_mul(TERMS_PER_MILLI);
        let last = if self.knows_last_term { self.term } else { clock };
        let floor = last.saturating_add(TERM_STEP).max(clock);
        // A longer wait means that the clock was set back, possibly by years.
        let ahead = Some(floor - clock).filter(|ahead| *ahead <= TERM_STEP).unwrap_or(0);
        let at = now + Duration::from_millis(ahead.div_ceil(TERMS_PER_MILLI));
        self.waiting.on_holder_closed();
        let was_named = !is_deputy && self.waiting.on_locked(now);
        self.lingering.on_locked(ctx, now);
        self.holding = Some(Holding {
            phase: Phase::Choosing { floor, at },
            is_deputy,
            leads: false,
            since: now,
            slots: slots.iter().map(|slot| (*slot, None)).collect(),
            assigns: false,
            // A lead that was transferred here on purpose does not move straight on to a node that waits for
            // it.
            keeps_until: if was_named { now + TRANSFER_PAUSE } else { now },
        });
        // A deputy may have replaced this node while it was taking the lock.
        let lease = ctx.lease();
        if now.since(self.checked_at) >= silence_of(lease) - beat_of(lease) {
            self.release(ctx, 0, None);
        }
    }

    /// Stores the status of the node in a slot, or that the slot is vacant.
    pub(super) fn on_slot(&mut self, slot: u16, status: Option<LockStatus>) {
        let Some(holding) = &mut self.holding else { return };
        let instance = status.as_ref().map(|status| status.instance);
        let before = match status {
            Some(_) => holding.slots.insert(slot, status),
            None => holding.slots.remove(&slot),
        };
        // Another node can take a slot before this one has seen it vacant. A node without a will does not
        // count as ended, because its work may outlive its slot.
        let is_gone = |before: &LockStatus| instance != Some(before.instance) && !before.lacks_will;
        self.effects.ended.extend(before.flatten().filter(is_gone).map(|status| status.short_id));
    }

    /// Handles a status of this node that was written to all slots. If it has the new term, no later holder
    /// can miss that term, so this node may use it.
    pub(super) fn on_published(&mut self, ctx: &mut Context, now: Time, status: &LockStatus) {
        let Some(holding) = &mut self.holding else { return };
        let term = status.term;
        if status.has_term && holding.phase == (Phase::Publishing { term }) {
            holding.phase = Phase::Active { term, until: now + ctx.lease() };
            self.knows_last_term = true;
            if holding.is_deputy {
                // Only from now on can the silent holder see that it has a deputy.
                holding.since = now;
                ctx.info(format!(
                    "{}: assigns keys and jobs while the leader is silent",
                    ctx.name()
                ));
            } else if holding.leads {
                self.begin_leading(ctx, now, term);
            }
        }
    }

    /// Reports the lead to the application, and completes a transfer that waits for a leader.
    fn begin_leading(&mut self, ctx: &mut Context, now: Time, term: u64) {
        let Some(holding) = self.holding.as_mut().invariant("only a holder leads") else { return };
        debug_assert!(!holding.is_deputy, "a deputy never leads");
        holding.leads = true;
        holding.renew(ctx, &mut self.effects.leases, now, term);
        ctx.info(format!("{}: leads on this machine, term {term}", ctx.name()));
        self.resignation.on_leader(ctx, ctx.short_id());
    }

    /// Returns the time until which the work of the last leader may go on. If it has ended, records that the
    /// wait is over and returns `None`.
    fn awaits_predecessor(&mut self, now: Time) -> Option<Time> {
        let holding = self.holding.as_ref()?;
        match self.lingering.lead(now) {
            // The silent holder still has the lock, and can resume at any time.
            _ if holding.is_deputy => Some(Time::NEVER),
            (SuccessorWait::Lease, until) => Some(until),
            // Children inherit the slot but do not respond there, so they may run while any slot is silent.
            (SuccessorWait::Children, until) if !holding.is_complete() => Some(until),
            (SuccessorWait::Children | SuccessorWait::Nothing, _) => {
                self.lingering.end_wait();
                None
            }
        }
    }

    /// Ends the period with the lock, after the driver has released it. Other nodes get the first chance to
    /// take it.
    pub(super) fn on_unlocked(&mut self, ctx: &mut Context, now: Time) {
        self.holding = None;
        self.waiting.hold_back(now);
        self.waiting.on_sign_of_life(now);
        self.resignation.on_released(ctx);
    }

    /// Advances the phase. `obstacle` is why this node may not hold the lock. Returns the time of the
    /// next thing to do.
    pub(super) fn update_holding(
        &mut self,
        ctx: &mut Context,
        now: Time,
        obstacle: Option<&str>,
    ) -> Time {
        let awaited = self.awaits_predecessor(now);
        let Some(holding) = &mut self.holding else { return Time::NEVER };
        match holding.phase {
            Phase::Releasing { .. } => {}
            _ if obstacle.is_some() => {
                self.release(ctx, 0, obstacle.map(|why| (LogLevel::Info, why)));
            }
            Phase::Choosing { at, .. } if now < at => return at,
            // The slots may have reported a higher term during the wait.
            Phase::Choosing { floor, .. } => {
                self.term = floor.max(self.term.saturating_add(TERM_STEP));
                let deadline = now + ctx.lease();
                holding.phase = Phase::Storing { term: self.term, deadline };
                return self.update_holding(ctx, now, obstacle);
            }
            Phase::Storing { term, .. }
            | Phase::Publishing { term }
            | Phase::Active { term, .. }
                if term < self.term =>
            {
                self.release(ctx, 0, Some((LogLevel::Info, "another node knows a higher term")));
            }
            Phase::Storing { term, deadline } => match &mut self.disk {
                Some(disk) if !disk.has(term) && now < deadline => return deadline,
                // The write has not succeeded within a lease. Other nodes get the lock, and this one does not
                // compete again until a write succeeds.
                Some(disk) if !disk.has(term) => {
                    disk.is_failing = true;
                    self.release(ctx, 0, None);
                }
                Some(_) | None => {
                    // The term is published even while the last leader's work may run. Only the lead waits
                    // for that.
                    (holding.phase, holding.leads) =
                        (Phase::Publishing { term }, awaited.is_none());
                }
            },
            Phase::Publishing { .. } => {}
            Phase::Active { until, .. } if now >= until => {
                self.release(ctx, 0, Some((LogLevel::Warn, "its process was paused for a lease")));
            }
            Phase::Active { term, until } => {
                if !holding.leads && awaited.is_none() {
                    self.begin_leading(ctx, now, term);
                }
                let next = self.update_active(ctx, now, term, until);
                return next.min(awaited.unwrap_or(Time::NEVER));
            }
        }
        Time::NEVER
    }

    /// Passes the lock to a node that wants it more, or renews the lease. Returns the time of the next
    /// check.
    fn update_active(&mut self, ctx: &mut Context, now: Time, term: u64, until: Time) -> Time {
        let Some(holding) = self.holding.as_mut().invariant("only a holder is active") else {
            return Time::NEVER;
        };
        let lease = ctx.lease();
        // The lead moves only to a node whose application waits for it, and only if this application does
        // not.
        let keeps = !holding.leads || ctx.me().candidacy.seeks || now < holding.keeps_until;
        if let Some(successor) = holding.first_waiting(ctx).filter(|_| !keeps) {
            self.release(ctx, successor, Some((LogLevel::Info, "another program waits")));
            return Time::NEVER;
        }
        debug_assert!(now < until, "an expired lease is never renewed");
        // Compare times, not durations: a rest below a microsecond would arm the timer for `now` for ever.
        let mut renew_at = until - (lease - lease / 3);
        if renew_at <= now {
            holding.renew(ctx, &mut self.effects.leases, now, term);
            renew_at = now + lease / 3;
        }
        renew_at.min(self.begin_assigning(ctx, now, term))
    }

    /// Begins to assign work when every slot has reported the permits of its node. A paused node
    /// reports nothing, so this happens at the latest when it has lost the authority to assign work
    /// itself. Returns the time of the next check.
    fn begin_assigning(&mut self, ctx: &Context, now: Time, term: u64) -> Time {
        let Some(holding) = self.holding.as_mut().filter(|holding| !holding.assigns) else {
            return Time::NEVER;
        };
        // The holder that a deputy replaces may still give permits after a node has reported.
        let is_complete = holding.is_complete() && !holding.is_deputy;
        let deadline = holding.since + authority_of(ctx.lease());
        // Children that exit soon spare the wait for all permits, which outlast this delay.
        let deadline = match self.lingering.lead(now) {
            (SuccessorWait::Children, until) if !holding.is_deputy => deadline.max(until),
            _ => deadline,
        };
        if !is_complete && now < deadline {
            return deadline;
        }
        holding.assigns = true;
        // A node without a will can have lost its slot and still have permits. Its work is unknown then, and
        // the leader waits until all permits have expired.
        let is_present =
            |id| id == ctx.short_id() || holding.occupants().any(|status| status.short_id == id);
        let knows_all = is_complete && self.lingering.workers(now).all(is_present);
        let others = holding.occupants().map(|status| (status.short_id, status.permits.clone()));
        let workers = others.chain([(ctx.short_id(), self.permits.clone())]);
        let workers =
            knows_all.then(|| workers.filter(|(_, permits)| !permits.names.is_empty()).collect());
        let hold =
            holding.occupants().map(|status| status.permits.hold).fold(self.permits.hold, Ord::max);
        self.effects.assigns = Some(WorkTenure { term, workers, hold });
        Time::NEVER
    }

    /// Ends the tenure. The application learns of it before the driver releases the lock. `successor` is the
    /// short id of the node that should lead next, or 0. `why` is logged if this node led.
    pub(super) fn release(
        &mut self,
        ctx: &mut Context,
        successor: u32,
        why: Option<(LogLevel, &str)>,
    ) {
        let Some(holding) = self.holding.as_mut().filter(|holding| holding.keeps_lock()) else {
            return;
        };
        self.effects.is_released |= holding.active_term().is_some();
        let term = holding.lease_term();
        holding.phase = Phase::Releasing { successor };
        let Some(term) = term else { return };
        self.effects.leases.report(ctx, None);
        if let Some((level, why)) = why {
            log_end(ctx, level, term, why);
        }
    }

    /// Ends the tenure, because exclusive work has used most of its numbers.
    pub(crate) fn renew_term(&mut self, ctx: &mut Context) {
        self.release(ctx, 0, Some((LogLevel::Info, "exclusive work needs a new term")));
    }

    /// Gives the lead up, in favour of `node` if that is given. `Notice::Resigned` with this ticket
    /// follows.
    pub(crate) fn resign(
        &mut self,
        ctx: &mut Context,
        now: Time,
        node: Option<&str>,
        ticket: Ticket,
    ) -> Result<()> {
        if self.holding.as_ref().and_then(Holding::lease_term).is_none() {
            return Err(not_leader());
        }
        let successor = node.map(|node| self.successor(ctx, node)).transpose()?;
        if self.resignation.begin(ctx, now, ticket, successor, Time::NEVER) {
            self.release(ctx, successor.unwrap_or(0), None);
        }
        Ok(())
    }

    /// Returns the short id of the member that `node` means, if it can take the lock.
    fn successor(&self, ctx: &Context, node: &str) -> Result<u32> {
        let holding = self.holding.as_ref().ok_or_else(not_leader)?;
        let (id, member) = find_successor(ctx, node)?;
        let is_candidate =
            |status: &LockStatus| status.short_id == member.short_id && status.candidacy.eligible;
        // The slots may not have responded yet. A member whose application waits for the lead has one.
        let is_expected =
            !holding.is_complete() && member.candidacy.eligible && member.candidacy.seeks;
        let takes_part = is_expected || holding.occupants().any(is_candidate);
        if id == SELF || (member.is_healthy() && takes_part) {
            return Ok(member.short_id);
        }
        let more = ", and without lighthouses its program must have asked for leadership, \
                    exclusive work or a job";
        Err(cannot_lead(node, more))
    }
}
