//! This node while it has the lock: its term, its lease, and how it gives the lock up.

use std::time::Duration;

use super::status::Status;
use super::{MachineLock, TERM_STEP, TERMS_PER_MILLI, WorkTenure};
use crate::api::error::{Error, ErrorCode, Result};
use crate::api::level::LogLevel;
use crate::api::validity::TermQuality;
use crate::context::Context;
use crate::election::not_leader;
use crate::members::SELF;
use crate::output::Notice;
use crate::sorted::SortedMap;
use crate::time::Time;

/// Time within which a successor must lead.
const SUCCESSOR_TIMEOUT: Duration = Duration::from_secs(3);
/// Time for which a node keeps the lead that was transferred to it, although its program does not
/// wait for leadership and that of another node does.
const TRANSFER_PAUSE: Duration = Duration::from_secs(30);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Phase {
    /// Waits until the wall clock has reached the term, which is at least `floor`.
    Choosing { floor: u64, at: Time },
    /// Waits until the term is written to all slots.
    Publishing { term: u64 },
    /// Leads. The lease is renewed without asking anyone, so it ends only if this process is paused.
    Leading { term: u64, until: Time },
    /// Waits until the driver has released the lock.
    Releasing { successor: u32 },
}

/// One period in which this node has the lock.
pub(super) struct Holding {
    phase: Phase,
    since: Time,
    /// The occupied slots, each with the last status from there.
    slots: SortedMap<u16, Option<Status>>,
    assigns: bool,
    /// Earliest time of a transfer to a node whose program waits for leadership.
    keeps_until: Time,
}

/// A call of the program that waits for the release of the lock, or for the successor.
pub(super) struct Resignation {
    ticket: u64,
    /// Short id of the successor, and its deadline.
    successor: Option<(u32, Time)>,
}

impl Holding {
    pub(super) const fn keeps_lock(&self) -> bool {
        !matches!(self.phase, Phase::Releasing { .. })
    }

    /// Returns the term once it is chosen, and until the tenure ends.
    pub(super) const fn term(&self) -> Option<u64> {
        if let Phase::Publishing { term } = self.phase { Some(term) } else { self.lease_term() }
    }

    /// Returns the term if this node leads, as its program knows it.
    pub(super) const fn lease_term(&self) -> Option<u64> {
        if let Phase::Leading { term, .. } = self.phase { Some(term) } else { None }
    }

    pub(super) const fn assigns(&self) -> bool {
        self.assigns && self.keeps_lock()
    }

    /// Returns the short id of the node to which the lead is transferred, or 0.
    pub(super) const fn successor(&self) -> u32 {
        if let Phase::Releasing { successor } = self.phase { successor } else { 0 }
    }

    fn occupants(&self) -> impl Iterator<Item = &Status> {
        self.slots.values().flatten()
    }

    /// Returns the member with the highest priority whose program waits for leadership.
    fn first_waiting(&self, ctx: &Context) -> Option<u32> {
        let member =
            |short_id| ctx.members.by_short_id(short_id).and_then(|id| ctx.members.get(id));
        let waiting = self.occupants().filter(|it| it.candidacy.eligible && it.candidacy.seeks);
        let waiting = waiting.filter(|it| member(it.short_id).is_some_and(|it| it.is_healthy()));
        waiting.max_by_key(|it| it.candidacy.priority).map(|it| it.short_id)
    }
}

impl MachineLock {
    /// Returns the term if this node assigns work at this moment.
    pub(crate) fn work_tenure(&self, now: Time) -> Option<u64> {
        let holding = self.holding.as_ref().filter(|it| it.assigns)?;
        let Phase::Leading { term, until } = holding.phase else { return None };
        (now < until).then_some(term)
    }

    /// Begins a period with the lock.
    ///
    /// No node uses a term before the wall clock has reached it. A node that does not know the last
    /// term can therefore take the clock for it.
    pub(super) fn on_locked(&mut self, now: Time, wall_millis: u64, slots: &[u16]) {
        let clock = wall_millis.saturating_mul(TERMS_PER_MILLI);
        let last = if self.knows_last_term { self.term } else { clock };
        let floor = last.saturating_add(TERM_STEP).max(clock);
        // A longer wait means that the clock was set back, possibly by years.
        let ahead = Some(floor - clock).filter(|ahead| *ahead <= TERM_STEP).unwrap_or(0);
        let at = now + Duration::from_millis(ahead.div_ceil(TERMS_PER_MILLI));
        let was_named = self.waiting.on_locked(now);
        let mut holding = Holding {
            phase: Phase::Choosing { floor, at },
            since: now,
            slots: SortedMap::new(),
            assigns: false,
            keeps_until: if was_named { now + TRANSFER_PAUSE } else { now },
        };
        for slot in slots {
            holding.slots.insert(*slot, None);
        }
        self.holding = Some(holding);
    }

    /// Stores the status of the node in a slot, or that the slot is vacant.
    pub(super) fn on_slot(&mut self, slot: u16, status: Option<Status>) {
        let Some(holding) = &mut self.holding else { return };
        let instance = status.as_ref().map(|it| it.instance);
        let before = match status {
            Some(_) => holding.slots.insert(slot, status),
            None => holding.slots.remove(&slot),
        };
        // Another node can take a slot before this one has seen it vacant.
        let is_gone = |before: &Status| instance != Some(before.instance);
        self.effects.ended.extend(before.flatten().filter(is_gone).map(|it| it.short_id));
    }

    pub(super) fn on_published(&mut self, ctx: &mut Context, now: Time, status: &Status) {
        let Some(holding) = &mut self.holding else { return };
        let term = status.term;
        if status.leads && holding.phase == (Phase::Publishing { term }) {
            let name = ctx.me().identity.name;
            ctx.log(LogLevel::Info, format!("{name}: leads on this machine, term {term}"));
            holding.phase = renewed(ctx, now, term);
            self.knows_last_term = true;
            self.on_leader(ctx, status.short_id);
        }
    }

    pub(super) fn on_unlocked(&mut self, ctx: &mut Context, now: Time) {
        self.holding = None;
        self.waiting.hold_back(now);
        if let Some(Resignation { ticket, .. }) =
            self.resignation.take_if(|it| it.successor.is_none())
        {
            ctx.notices.push_back(Notice::Resigned { ticket, done: true });
        }
    }

    /// Ends a transfer, because a node leads: the successor or another one.
    pub(super) fn on_leader(&mut self, ctx: &mut Context, leader: u32) {
        if let Some(Resignation { ticket, successor }) = self.resignation.take() {
            let done = successor.is_none_or(|(short_id, _)| short_id == leader);
            ctx.notices.push_back(Notice::Resigned { ticket, done });
        }
    }

    /// Ends a transfer that took too long. Returns the time of the next check.
    pub(super) fn update_resignation(&mut self, ctx: &mut Context, now: Time) -> Time {
        match self.resignation.as_ref().and_then(|it| it.successor) {
            Some((_, deadline)) if now < deadline => return deadline,
            Some(_) => self.on_leader(ctx, 0),
            None => {}
        }
        Time::NEVER
    }

    /// Advances the phase. Returns the time of the next thing to do.
    pub(super) fn update_holding(&mut self, ctx: &mut Context, now: Time, may_lead: bool) -> Time {
        let Some(holding) = &mut self.holding else { return Time::NEVER };
        let lease = ctx.settings.leader_lease();
        match holding.phase {
            Phase::Releasing { .. } => {}
            _ if !may_lead => {
                self.release(ctx, 0, Some((LogLevel::Info, "it may not lead any more")));
            }
            Phase::Choosing { at, .. } if now < at => return at,
            Phase::Choosing { floor, .. } => {
                self.term = floor.max(self.term.saturating_add(TERM_STEP));
                holding.phase = Phase::Publishing { term: self.term };
            }
            Phase::Publishing { .. } => {}
            Phase::Leading { until, .. } if now >= until => {
                self.release(ctx, 0, Some((LogLevel::Warn, "its process was paused for a lease")));
            }
            Phase::Leading { term, mut until } => {
                let keeps = ctx.me().candidacy.seeks || now < holding.keeps_until;
                if let Some(successor) = holding.first_waiting(ctx).filter(|_| !keeps) {
                    self.release(ctx, successor, Some((LogLevel::Info, "another program waits")));
                    return Time::NEVER;
                }
                if until.since(now) <= lease - lease / 3 {
                    (holding.phase, until) = (renewed(ctx, now, term), now + lease);
                }
                let renew_at = now + until.since(now).saturating_sub(lease - lease / 3);
                return renew_at.min(self.begin_assigning(ctx, now, term));
            }
        }
        Time::NEVER
    }

    /// Begins to assign work when every slot has reported the permits of its node. A
    /// paused node reports nothing, so this happens after a third of a lease at the latest. Returns
    /// the time of the next check.
    fn begin_assigning(&mut self, ctx: &Context, now: Time, term: u64) -> Time {
        let Some(holding) = self.holding.as_mut().filter(|it| !it.assigns) else {
            return Time::NEVER;
        };
        let is_complete = holding.slots.values().all(Option::is_some);
        let deadline = holding.since + ctx.settings.leader_lease() / 3;
        if !is_complete && now < deadline {
            return deadline;
        }
        holding.assigns = true;
        let others = holding.occupants().map(|it| (it.short_id, it.permits.clone()));
        let workers = others.chain([(ctx.short_id(), self.permits.clone())]);
        let workers = is_complete.then(|| workers.filter(|(_, it)| !it.names.is_empty()).collect());
        let hold = holding.occupants().map(|it| it.permits.hold).fold(self.permits.hold, Ord::max);
        self.effects.assigns = Some(WorkTenure { term, workers, hold });
        Time::NEVER
    }

    /// Ends the tenure. The program learns of it before the driver releases the lock.
    fn release(&mut self, ctx: &mut Context, successor: u32, why: Option<(LogLevel, &str)>) {
        let Some(holding) = &mut self.holding else { return };
        let term = holding.lease_term();
        holding.phase = Phase::Releasing { successor };
        let Some(term) = term else { return };
        self.effects.is_released = true;
        ctx.notices.push_back(Notice::Lease(None));
        if let Some((level, why)) = why {
            let name = ctx.me().identity.name;
            ctx.log(level, format!("{name}: stopped leading (term {term}): {why}"));
        }
    }

    /// Ends the tenure, because exclusive work has used most of its numbers.
    pub(crate) fn renew_term(&mut self, ctx: &mut Context) {
        self.release(ctx, 0, Some((LogLevel::Info, "exclusive work needs a new term")));
    }

    /// Gives the lead up, in favour of `node` if that is given. [`Notice::Resigned`] with this ticket
    /// follows.
    pub(crate) fn resign(
        &mut self,
        ctx: &mut Context,
        now: Time,
        node: Option<&str>,
        ticket: u64,
    ) -> Result<()> {
        let holding = self.holding.as_ref().filter(|it| it.lease_term().is_some());
        let holding = holding.ok_or_else(not_leader)?;
        let successor = node.map(|node| successor(ctx, holding, node)).transpose()?;
        if successor == Some(ctx.short_id()) {
            ctx.notices.push_back(Notice::Resigned { ticket, done: true });
            return Ok(());
        }
        self.release(ctx, successor.unwrap_or(0), None);
        let successor = successor.map(|short_id| (short_id, now + SUCCESSOR_TIMEOUT));
        self.resignation = Some(Resignation { ticket, successor });
        Ok(())
    }
}

/// Reports a lease from now on to the program, and returns the phase with it.
fn renewed(ctx: &mut Context, now: Time, term: u64) -> Phase {
    let until = now + ctx.settings.leader_lease();
    ctx.notices.push_back(Notice::Lease(Some((term, until, TermQuality::ClockFloor))));
    Phase::Leading { term, until }
}

/// Returns the short id of the member that `node` means, if it can take the lock.
fn successor(ctx: &Context, holding: &Holding, node: &str) -> Result<u32> {
    let Some((id, member)) = ctx.members.find(node).and_then(|id| Some((id, ctx.members.get(id)?)))
    else {
        let text = format!("no node has the name or address {node:?}");
        return Err(Error::new(ErrorCode::UnknownNode, text));
    };
    let is_candidate = |it: &Status| it.short_id == member.short_id && it.candidacy.eligible;
    if id == SELF || (member.is_healthy() && holding.occupants().any(is_candidate)) {
        return Ok(member.short_id);
    }
    let text = format!(
        "{node:?} cannot lead now: it must be alive and eligible, and without lighthouses its \
         program must have asked for leadership, exclusive work or a job"
    );
    Err(Error::new(ErrorCode::InvalidConfig, text))
}
