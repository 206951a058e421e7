//! Permits that this node gives back: it reports to the leader until a response confirms that.

use std::sync::Arc;
use std::time::Duration;

use super::assignment::{Ask, Assignment, Offer};
use super::exclusive::warn_of_kept_keys;
use super::permit::PermitRenewal;
use crate::context::Context;
use crate::ids::GroupId;
use crate::time::Time;
use crate::timers::CoordinationTimer;

/// Maximum number of departures, unless work is running under all of them. The keys of further ones wait for
/// the end of their permits.
const MAX_DEPARTURES: usize = 256;
/// Time for which a node that leaves the cluster waits for the leader's confirmation.
const CONFIRMATION_TIMEOUT: Duration = Duration::from_secs(1);

/// A permit that this node is giving back.
struct Departure {
    /// Id of its timer.
    id: u64,
    name: Arc<str>,
    permit: PermitRenewal,
    /// Until when a leave of the cluster waits for it.
    awaited: Time,
    /// When the leader has forgotten the worker by itself.
    until: Time,
    /// Until when a leave waits for keys that the application is still stopping.
    stop_deadline: Option<Time>,
}

impl Departure {
    /// Returns whether the permit is still renewed because the application has not stopped its work.
    fn is_kept(&self) -> bool {
        self.permit.left_work.is_kept()
    }

    /// Returns whether a leave still waits for that work.
    fn is_stopping(&self, now: Time) -> bool {
        self.is_kept() && self.stop_deadline.is_some_and(|deadline| now < deadline)
    }
}

/// The groups and jobs whose work this node has ended, as long as the leader may not know that.
#[derive(Default)]
pub(super) struct EndedWork {
    all: Vec<Departure>,
    /// Whether the permits that [`resume`](Self::resume) creates are those of a cluster with an arbiter.
    pub(super) has_arbiter: bool,
}

impl EndedWork {
    /// Gives back a permit. It is renewed for keys that the application is still stopping, and a leave
    /// waits for those until `stop_deadline`.
    pub(super) fn add(
        &mut self,
        ctx: &mut Context,
        now: Time,
        name: Arc<str>,
        mut permit: PermitRenewal,
        stop_deadline: Option<Time>,
    ) {
        if self.all.len() >= MAX_DEPARTURES
            && let Some(oldest) = self.all.iter().position(|departure| !departure.is_kept())
        {
            ctx.timers.disarm(CoordinationTimer::GroupLease(self.all.remove(oldest).id));
        }
        let (id, until) = (ctx.next_token(), permit.forgotten());
        // A leave waits for the leader only if that can move keys now: the worker had some, and has stopped.
        let frees_keys = permit.worker.version() > 0 && permit.worker.has_stopped();
        let awaited = if frees_keys { now + CONFIRMATION_TIMEOUT } else { now };
        permit.move_to(ctx, now, id);
        self.all.push(Departure { id, name, permit, awaited, until, stop_deadline });
    }

    /// Returns the permit for work that begins, under the timer with this id. It continues a departure,
    /// because the application may still be stopping its earlier work.
    pub(super) fn resume(
        &mut self,
        ctx: &mut Context,
        now: Time,
        name: &str,
        id: u64,
    ) -> PermitRenewal {
        let earlier = self.all.extract_if(.., |departure| *departure.name == *name).next();
        let mut permit = earlier.map_or_else(
            || PermitRenewal::new(ctx, now, id, self.has_arbiter),
            |departure| departure.permit,
        );
        permit.move_to(ctx, now, id);
        permit
    }

    /// Returns the request of the departure with this id, and the name of its group or job.
    pub(super) fn ask(
        &mut self,
        ctx: &mut Context,
        now: Time,
        id: u64,
        term: Option<u64>,
    ) -> Option<(Arc<str>, Ask)> {
        self.all.retain(|departure| now < departure.until || departure.is_kept());
        let departure = self.all.iter_mut().find(|departure| departure.id == id)?;
        let is_late = departure.stop_deadline.take_if(|deadline| *deadline <= now).is_some();
        if is_late && departure.is_kept() {
            warn_of_kept_keys(ctx, &departure.name);
        }
        for event in departure.permit.left_work.expired(now) {
            departure.permit.stopped(ctx, now, event);
        }
        let ask = departure.permit.ask(ctx, now, term, Offer::default())?;
        if departure.is_kept() {
            departure.until = departure.permit.forgotten();
        } else if !ask.stopping.is_empty() {
            // Each request extends the time for which the leader keeps these keys from others.
            ctx.timers.arm(departure.until, CoordinationTimer::GroupLease(id));
        }
        Some((Arc::clone(&departure.name), ask))
    }

    /// Handles a response of the leader, and removes the departure once the leader knows that it holds
    /// nothing.
    pub(super) fn on_answer(
        &mut self,
        ctx: &mut Context,
        now: Time,
        name: &str,
        answer: &Assignment,
    ) {
        self.all.retain_mut(|departure| {
            // A permit that is left to expire with unstopped work ignores responses. They would schedule
            // further requests, and each of those keeps its keys from other workers for longer.
            let is_asking = departure.permit.worker.has_stopped() || departure.is_kept();
            if *departure.name != *name || !is_asking {
                return true;
            }
            // Keys of a response to an earlier request never reach the application.
            departure.permit.on_answer(ctx, now, answer, 0);
            departure.permit.worker.release(0);
            departure.permit.worker.stopped(0);
            if departure.permit.is_returned() {
                ctx.timers.disarm(CoordinationTimer::GroupLease(departure.id));
            }
            !departure.permit.is_returned()
        });
    }

    /// Handles the application's confirmation of the event with this id, and reports it to the leader.
    pub(super) fn stopped(&mut self, ctx: &mut Context, now: Time, id: u64) {
        for departure in &mut self.all {
            let was_kept = departure.is_kept();
            // The node has stayed for this work. Its keys can move now, so a leave also waits for the leader.
            if departure.permit.stopped(ctx, now, id) && was_kept {
                departure.awaited = now + CONFIRMATION_TIMEOUT;
                // The permit may have expired during an outage, and the report must still be sent.
                departure.until = departure.until.max(departure.awaited);
            }
        }
    }

    /// Returns whether a permit is still renewed because the application has not stopped its work.
    pub(super) fn is_kept(&self) -> bool {
        self.all.iter().any(Departure::is_kept)
    }

    /// Returns whether a permit is still renewed for the work in this group.
    pub(super) fn is_kept_for(&self, group: GroupId) -> bool {
        self.all.iter().any(|departure| departure.permit.left_work.is_kept_for(group))
    }

    /// Returns whether a permit is kept for work that has outlasted the wait of a leave.
    pub(super) fn is_overdue(&self, now: Time) -> bool {
        self.all.iter().any(|departure| departure.is_kept() && !departure.is_stopping(now))
    }

    /// Ends the time for which a leave waits for work.
    pub(super) fn end_wait(&mut self, now: Time) {
        for departure in &mut self.all {
            departure.stop_deadline = departure.stop_deadline.map(|deadline| deadline.min(now));
        }
    }

    /// Returns whether a leave still waits for the work under a permit.
    pub(super) fn is_stopping(&self, now: Time) -> bool {
        self.all.iter().any(|departure| departure.is_stopping(now))
    }

    /// Returns whether a node that leaves the cluster should wait for a confirmation.
    pub(super) fn is_awaited(&self, now: Time) -> bool {
        self.all.iter().any(|departure| now < departure.awaited)
    }

    pub(super) fn permits(&mut self) -> impl Iterator<Item = (&str, &mut PermitRenewal)> {
        self.all.iter_mut().map(|departure| (&*departure.name, &mut departure.permit))
    }
}
