//! Permits that this node gives back: it reports to the leader until a response confirms that.

use std::sync::Arc;
use std::time::Duration;

use super::assignment::{Ask, Assignment, Offer};
use super::exclusive::warn_of_late_work;
use super::permit::PermitRenewal;
use crate::context::Context;
use crate::time::Time;
use crate::timers::CoordinationTimer;

/// Maximum number of departures. The keys of further ones wait for the end of their permits.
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
    /// Until when the permit is renewed for keys that the application is still stopping.
    stop_deadline: Option<Time>,
}

impl Departure {
    /// Returns whether the permit is still renewed because the application has not stopped its work.
    fn is_stopping(&self, now: Time) -> bool {
        self.stop_deadline.is_some_and(|deadline| now < deadline)
            && !self.permit.worker.has_stopped()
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
    /// Gives back a permit. Keys that the application is still stopping stay with it until the permit
    /// ends, which is renewed until `stop_deadline`.
    pub(super) fn add(
        &mut self,
        ctx: &mut Context,
        now: Time,
        name: Arc<str>,
        mut permit: PermitRenewal,
        stop_deadline: Option<Time>,
    ) {
        if self.all.len() >= MAX_DEPARTURES {
            ctx.timers.disarm(CoordinationTimer::GroupLease(self.all.remove(0).id));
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
        self.all.retain(|departure| now < departure.until || departure.is_stopping(now));
        let departure = self.all.iter_mut().find(|departure| departure.id == id)?;
        let is_late = departure.stop_deadline.take_if(|deadline| *deadline <= now).is_some();
        if is_late && !departure.permit.worker.has_stopped() {
            warn_of_late_work(ctx, &departure.name);
            departure.permit.worker.stopped_all();
        }
        let ask = departure.permit.ask(ctx, now, term, Offer::default())?;
        if departure.is_stopping(now) {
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
            let is_asking = departure.permit.worker.has_stopped() || departure.is_stopping(now);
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
            if departure.permit.worker.stopped(id) {
                departure.permit.hurry(ctx, now);
                // A leave has waited for this work. Its keys can move now, so it also waits for the leader.
                if departure.stop_deadline.is_some() {
                    departure.awaited = now + CONFIRMATION_TIMEOUT;
                }
            }
        }
    }

    /// Returns whether a permit is still renewed because the application has not stopped its work.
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
