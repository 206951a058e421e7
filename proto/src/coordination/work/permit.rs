//! The permit of this node for one group or job, and when the node asks the leader for it.

use std::time::Duration;

use super::assignment::{Ask, Assignment, Change, Offer, Worker};
use super::left_work::LeftWork;
use super::wire::has_room_for_exceptions;
use crate::context::Context;
use crate::coordination::times::{PermitTimes, stop_time_after};
use crate::ids::GroupId;
use crate::support::retransmit::Retransmit;
use crate::time::Time;
use crate::timers::CoordinationTimer;

/// Number of requests for the duration of a permit.
const RENEWALS: u32 = 8;
/// Number of requests for one renewal while no response comes.
const TRIES: u32 = 4;
/// Time after which an urgent request is first retransmitted.
const FIRST_RESEND: Duration = Duration::from_millis(50);

/// A worker, and the timer that renews its permit.
pub(super) struct PermitRenewal {
    pub(super) worker: Worker,
    pub(super) left_work: LeftWork,
    pub(super) has_arbiter: bool,
    timer: CoordinationTimer,
    /// Duration of the last permit, as the leader has stated it.
    length: Duration,
    /// Since when the leader has not confirmed a change, and the timer of the request.
    urgent: Option<(Time, Retransmit)>,
}

impl PermitRenewal {
    /// Returns the permit of a worker that begins at this moment. [`CoordinationTimer::GroupLease`] with this id
    /// renews it.
    pub(super) fn new(ctx: &Context, now: Time, id: u64, has_arbiter: bool) -> Self {
        let length = PermitTimes::of(ctx, has_arbiter).permit;
        Self {
            has_arbiter,
            worker: Worker::new(now),
            left_work: LeftWork::default(),
            timer: CoordinationTimer::GroupLease(id),
            length,
            urgent: None,
        }
    }

    /// Lets the timer with another id renew the permit.
    pub(super) fn move_to(&mut self, ctx: &mut Context, now: Time, id: u64) {
        ctx.timers.disarm(std::mem::replace(&mut self.timer, CoordinationTimer::GroupLease(id)));
        self.hurry(ctx, now);
    }

    /// Returns the time that an application has to stop its work after the end of a permit.
    pub(super) fn grace(&self) -> Duration {
        stop_time_after(self.length)
    }

    /// Returns when the leader has certainly forgotten this worker, if it sends no further request.
    pub(super) fn forgotten(&self) -> Time {
        self.worker.asked() + self.length + self.grace()
    }

    /// Asks the leader immediately, and repeats the request until a response comes.
    pub(super) fn hurry(&mut self, ctx: &mut Context, now: Time) {
        // The time of a request identifies it, so no two may have the same.
        let at = now.max(self.worker.asked() + Duration::from_micros(1));
        self.urgent = Some((at, Retransmit::doubling(FIRST_RESEND, Duration::MAX)));
        ctx.timers.arm(at, self.timer);
    }

    /// Handles the end of the work that the event with this id has stopped, and reports it to the leader.
    /// Returns false if no keys were stopping under that id.
    pub(super) fn stopped(&mut self, ctx: &mut Context, now: Time, id: u64) -> bool {
        self.left_work.confirm(id);
        let was_stopping = self.worker.stopped(id);
        if was_stopping {
            self.hurry(ctx, now);
        }
        was_stopping
    }

    /// Gives the work of a group that this node has left the rest of the permit, because nobody can confirm its end.
    pub(super) fn abandon(&mut self, group: GroupId) {
        let expiry = self.forgotten();
        self.left_work.abandon(group, expiry);
    }

    /// Returns whether the leader knows that this worker holds nothing.
    pub(super) fn is_returned(&self) -> bool {
        self.urgent.is_none() && self.worker.keys().is_empty() && self.worker.has_stopped()
    }

    /// Returns the request for the leader of `term`, or `None` if there is no leader. Sets the timer
    /// for the next one.
    pub(super) fn ask(
        &mut self,
        ctx: &mut Context,
        now: Time,
        term: Option<u64>,
        mut offer: Offer,
    ) -> Option<Ask> {
        // A response sets the timer again, so this is the time after which the request counts as lost.
        // Without a leader, nothing is sent that could be lost.
        let tries = if term.is_some() { TRIES } else { 1 };
        let mut interval = self.length / RENEWALS / tries;
        if let Some((_, resend)) = self.urgent.as_mut().filter(|_| term.is_some()) {
            resend.shorten(interval);
            interval = resend.on_sent(now).since(now);
        }
        // The timer also ends the work when the permit expires.
        let end = Some(self.worker.until()).filter(|end| *end > now).unwrap_or(Time::NEVER);
        ctx.timers.arm(end.min(now + interval.max(FIRST_RESEND)), self.timer);
        offer.takes_exceptions = has_room_for_exceptions(ctx);
        if !offer.takes_exceptions {
            offer.declined = offer.declined.rounded_down();
        }
        // The leader ignores a request whose time is not later than that of the last one.
        term.filter(|_| now > self.worker.asked()).map(|term| self.worker.ask(now, term, offer))
    }

    /// Handles a response of the leader. The application confirms removed keys under `id`.
    pub(super) fn on_answer(
        &mut self,
        ctx: &mut Context,
        now: Time,
        answer: &Assignment,
        id: u64,
    ) -> Option<Change> {
        if !self.worker.accepts(now, answer) {
            return None;
        }
        // With an arbiter, the length of a permit varies, and nodes can have different leases.
        let is_other_length = self.length != answer.permit;
        self.length = answer.permit;
        if is_other_length && !self.has_arbiter {
            warn_of_other_lease(ctx, answer.permit);
        }
        // Only the response to a request from after the change confirms that change.
        self.urgent.take_if(|(since, _)| answer.sent >= *since);
        let change = self.worker.on_answer(now, answer, id);
        if change.is_some() {
            self.hurry(ctx, now); // the leader changes nothing more until it has a confirmation
        } else if self.urgent.is_none() {
            ctx.timers.arm((answer.sent + self.length / RENEWALS).max(now), self.timer);
        }
        change
    }
}

/// Warns if the length of a permit shows that the leader has another lease than this node.
fn warn_of_other_lease(ctx: &mut Context, permit: Duration) {
    let own = ctx.lease();
    if permit != PermitTimes::of(ctx, false).permit {
        ctx.warn(format!(
            "leader_lease_millis is {} here and {} at the leader: exclusive keys use the \
             leader's value, and this node gets no jobs; give all nodes the same",
            own.as_millis(),
            permit.as_millis() / 2
        ));
    }
}
