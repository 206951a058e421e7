//! Leadership without voters, for nodes that listen on loopback only: the node that holds a lock of
//! the kernel leads.
//!
//! The driver owns the sockets. It reports what happens to them as [`MachineInput`]s, and brings them
//! into the state of the [`MachinePlan`]. There are two kinds of names in the kernel:
//!
//! - The *lock*. The kernel frees it when its holder ends or releases it.
//! - A *slot* for each node that takes part. A node keeps its slot until none of its permits for
//!   exclusive work is valid, so a vacant slot proves that the node's work has ended.
//!
//! The holder connects to every occupied slot and writes its term there before it uses the term. The
//! kernel keeps these bytes for a paused node, so each node learns of all holders since it took its
//! slot.
//!
//! - A term is at least the wall clock in milliseconds times 16, and at least 2048 above the previous
//!   one. The holder waits until the clock has reached its term. A holder that does not know the
//!   previous term therefore waits 128 ms, and takes the clock.
//! - Each node lists the groups and jobs in which it may hold permits. A new holder waits only for the
//!   reports of these nodes before it moves keys. If a slot does not answer within a third of a
//!   lease, the holder waits until all permits have expired.
//! - A holder that was paused for a lease releases the lock when it resumes.
//! - When a voter becomes a member, the lock is released and not taken again.

mod holding;
mod status;
#[cfg(test)]
mod tests;
mod waiting;

use std::sync::Arc;
use std::time::Duration;

use crate::api::event::Event;
use crate::context::Context;
use crate::groups::{Permits, hold_of};
use crate::limits::TERMS_PER_MILLI;
use crate::members::MemberId;
use crate::time::Time;
use crate::timers::Timer;
use crate::wire::Candidacy;
use holding::{Holding, Resignation};
use status::Status;
use waiting::Waiting;

/// Minimum difference between two terms. The numbers of exclusive work use the terms in between.
const TERM_STEP: u64 = 2048;
/// Maximum difference between a received term and that of the wall clock: 139 years.
const MAX_TERM_JUMP: u64 = TERMS_PER_MILLI << 42;
/// Interval at which a node checks whether the holder has become a member.
const MEMBER_CHECK: Duration = Duration::from_millis(50);

/// What the driver has observed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum MachineInput {
    /// No socket has the name of the lock.
    Free,
    /// Another socket has the name of the lock.
    Taken {
        /// Describes the process that took the lock, for the log.
        by: String,
    },
    /// This node has taken the lock. Everything that earlier holders wrote was reported before.
    Locked {
        /// The wall clock after the lock was taken, in milliseconds since the epoch.
        wall_millis: u64,
        /// The slots that other nodes occupied after the lock was taken.
        slots: Vec<u16>,
    },
    /// This node has released the lock.
    Unlocked,
    /// The holder has written this status to the slot of this node.
    Holder(Vec<u8>),
    /// The connection from the holder has ended.
    HolderClosed,
    /// A holder may have written a status that this node could not read.
    Missed,
    /// The node in a slot has written this status to the holder.
    Occupant(u16, Vec<u8>),
    /// A slot that was occupied is vacant.
    Vacant(u16),
    /// This status of the plan was written to all occupied slots.
    Published(Vec<u8>),
}

/// The state into which the driver brings the sockets.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MachinePlan {
    /// Whether to take or keep the lock. If not, the driver writes the status and then releases it.
    pub wants_lock: bool,
    /// The status to write to each connection. Read the plan after a connection was accepted.
    pub status: Vec<u8>,
}

/// What the engine must do after a call of [`MachineLock`].
#[derive(Debug, Default, PartialEq, Eq)]
#[must_use]
pub(crate) struct Effects {
    /// Short ids of nodes whose work has ended with their process.
    pub(crate) ended: Vec<u32>,
    /// This node assigns work from now on.
    pub(crate) assigns: Option<WorkTenure>,
    /// Whether the tenure of this node has ended.
    pub(crate) is_released: bool,
    /// Whether workers must ask another node, or in another term.
    pub(crate) assigner_changed: bool,
}

/// What a new holder of the lock knows of earlier permits.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct WorkTenure {
    pub(crate) term: u64,
    /// All nodes that may hold permits, by their short ids, or `None` if a slot has not answered.
    pub(crate) workers: Option<Vec<(u32, Permits)>>,
    /// The longest hold time of which this node knows.
    pub(crate) hold: Duration,
}

/// The part of this node in the leadership of one machine.
#[derive(Default)]
pub(crate) struct MachineLock {
    /// `None` until the program asks for leadership, exclusive work or a job.
    plan: Option<MachinePlan>,
    /// Whether the driver has yet to learn that the plan has changed.
    is_plan_new: bool,
    waiting: Waiting,
    /// `Some` while this node has the lock.
    holding: Option<Holding>,
    resignation: Option<Resignation>,
    /// The highest term that this node knows.
    term: u64,
    /// Whether `term` is that of the last tenure on this machine.
    knows_last_term: bool,
    /// The permits that this node may hold, with the longest hold time of any leader that it has known.
    permits: Permits,
    /// Whether this node has known a leader that assigns work. Before that, it has asked none.
    has_asked: bool,
    /// The leader that the program knows, and its term.
    reported: Option<(u32, u64)>,
    /// The node that assigns work, and its term.
    assigner: Option<(u32, u64)>,
    effects: Effects,
}

impl MachineLock {
    /// Returns whether the program has asked for leadership, exclusive work or a job.
    pub(crate) const fn takes_part(&self) -> bool {
        self.plan.is_some()
    }

    /// Takes part from now on.
    pub(crate) fn take_part(&mut self) {
        self.plan.get_or_insert(MachinePlan { wants_lock: false, status: Vec::new() });
    }

    pub(crate) const fn plan(&self) -> Option<&MachinePlan> {
        self.plan.as_ref()
    }

    /// Returns whether the plan has changed since the last call.
    pub(crate) fn take_plan_change(&mut self) -> bool {
        std::mem::take(&mut self.is_plan_new)
    }

    /// Returns the name and the term of the leader that the program knows.
    pub(crate) fn leader(&self, ctx: &Context) -> Option<(Arc<str>, u64)> {
        self.reported.map(|(short_id, term)| (ctx.members.name_of(short_id), term))
    }

    /// Returns the member that workers ask, and its term.
    pub(crate) fn assigner(&self, ctx: &Context) -> Option<(MemberId, u64)> {
        let (short_id, term) = self.assigner?;
        Some((ctx.members.by_short_id(short_id)?, term))
    }

    /// Stores an observation of the driver. [`update`](Self::update) must follow.
    pub(crate) fn on_input(&mut self, ctx: &mut Context, now: Time, input: MachineInput) {
        match input {
            MachineInput::Free => self.waiting.on_free(now),
            MachineInput::Taken { by } => self.waiting.on_taken(now, by),
            MachineInput::Locked { wall_millis, slots } => self.on_locked(now, wall_millis, &slots),
            MachineInput::Unlocked => self.on_unlocked(ctx, now),
            MachineInput::Holder(bytes) => match self.receive(ctx, now, &bytes) {
                Some(status) => self.on_holder(ctx, now, status),
                None => self.knows_last_term = false,
            },
            MachineInput::HolderClosed => self.waiting.on_holder_closed(),
            MachineInput::Missed => self.knows_last_term = false,
            MachineInput::Occupant(slot, bytes) => {
                if let Some(status) = self.receive(ctx, now, &bytes) {
                    self.on_slot(slot, Some(status));
                }
            }
            MachineInput::Vacant(slot) => self.on_slot(slot, None),
            MachineInput::Published(bytes) => {
                if let Some(status) = Status::from_bytes(&bytes) {
                    self.on_published(ctx, now, &status);
                }
            }
        }
    }

    /// Decodes the status of another node and learns its term. Counts a malformed one.
    fn receive(&mut self, ctx: &mut Context, now: Time, bytes: &[u8]) -> Option<Status> {
        let clock = ctx.wall_millis(now).saturating_mul(TERMS_PER_MILLI);
        let status = Status::from_bytes(bytes);
        let status = status.filter(|it| it.term <= clock.saturating_add(MAX_TERM_JUMP));
        match &status {
            Some(status) => self.term = self.term.max(status.term),
            None => ctx.stats.dropped_malformed += 1,
        }
        status
    }

    fn on_holder(&mut self, ctx: &mut Context, now: Time, status: Status) {
        if status.leads {
            self.knows_last_term = true;
            self.on_leader(ctx, status.short_id);
        }
        if status.assigns {
            let lease = Duration::from_millis(status.lease_millis.into());
            self.permits.hold = self.permits.hold.max(hold_of(lease));
        }
        self.waiting.on_holder(ctx, now, status);
    }

    /// Does everything that is due, and makes the plan. `is_staying` is false if this node leaves the
    /// cluster or has lost its name. `names` are the hashes of its groups with exclusive work and jobs.
    pub(crate) fn update(
        &mut self,
        ctx: &mut Context,
        now: Time,
        is_staying: bool,
        names: Vec<u64>,
    ) -> Effects {
        self.permits.hold = self.permits.hold.max(hold_of(ctx.settings.leader_lease()));
        self.permits.names = if self.has_asked { names } else { Vec::new() };
        // A cluster with lighthouses elects its leader, who knows nothing of the lock.
        let lighthouse = waiting::lighthouse(ctx);
        let may_lead = is_staying && ctx.settings.leader_eligible && lighthouse.is_none();
        let mut next = now + ctx.settings.leader_lease() / 3;
        next = next.min(self.update_holding(ctx, now, may_lead));
        next = next.min(self.update_resignation(ctx, now));
        let wants_lock = match &self.holding {
            Some(holding) => holding.keeps_lock(),
            None => {
                let turn = self.waiting.turn(ctx);
                next = next.min(if turn > now { turn } else { Time::NEVER });
                may_lead && turn <= now
            }
        };
        self.report_leader(ctx);
        if self.reported.is_none() && is_staying && self.holding.is_none() {
            self.waiting.explain(ctx, now, lighthouse.as_deref());
            if self.waiting.holder().is_some() {
                next = next.min(now + MEMBER_CHECK);
            }
        } else {
            self.waiting.end_wait();
        }
        let candidacy = Candidacy { eligible: may_lead, ..ctx.me().candidacy };
        let plan = Some(MachinePlan { wants_lock, status: self.status(ctx, candidacy).to_bytes() });
        self.is_plan_new |= self.plan != plan;
        self.plan = plan;
        ctx.timers.arm(next, Timer::MachineLock);
        std::mem::take(&mut self.effects)
    }

    fn status(&self, ctx: &Context, candidacy: Candidacy) -> Status {
        let holding = self.holding.as_ref();
        Status {
            instance: ctx.me().identity.instance,
            short_id: ctx.short_id(),
            term: self.term,
            leads: holding.is_some_and(|it| it.term().is_some()),
            assigns: holding.is_some_and(Holding::assigns),
            candidacy,
            successor: holding.map_or(0, Holding::successor),
            lease_millis: ctx.settings.leader_lease_millis,
            permits: self.permits.clone(),
        }
    }

    /// Reports the leader to the program, and to the workers of this node, if it has changed.
    fn report_leader(&mut self, ctx: &mut Context) {
        let leader = match &self.holding {
            Some(holding) => holding.lease_term().map(|it| (ctx.short_id(), it, holding.assigns())),
            None => {
                let holder = self.waiting.holder().filter(|it| it.leads);
                holder.map(|it| (it.short_id, it.term, it.assigns))
            }
        };
        let member = |short_id| ctx.members.by_short_id(short_id);
        let is_healthy = |id| ctx.members.get(id).is_some_and(|it| it.is_healthy());
        let leader = leader.filter(|(short_id, ..)| member(*short_id).is_some_and(is_healthy));
        let assigner = leader.and_then(|(id, term, assigns)| assigns.then_some((id, term)));
        self.effects.assigner_changed |=
            std::mem::replace(&mut self.assigner, assigner) != assigner;
        self.has_asked |= assigner.is_some();
        let reported = leader.map(|(short_id, term, _)| (short_id, term));
        let before = std::mem::replace(&mut self.reported, reported);
        let Some((_, term)) = reported.or(before).filter(|_| before != reported) else { return };
        let mut mark = |leader: Option<(u32, u64)>, is_leader| {
            let id = ctx.members.by_short_id(leader?.0)?;
            ctx.members.update(id, |member| member.is_leader = is_leader);
            ctx.node(id)
        };
        mark(before, false);
        let leader = mark(reported, true);
        ctx.emit(Event::Leader { leader, term, scope: None });
    }
}
