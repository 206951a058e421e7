//! The calls of the driver for the arbiter's store, and the effects of [`Arbiter`] on the other parts.

use std::sync::Arc;

use crate::api::event::Event;
use crate::coordination::arbiter::store::{StoreRequest, StoreResponse};
use crate::coordination::arbiter::trouble::ArbiterTrouble;
use crate::coordination::arbiter::{Arbiter, LocalState};
use crate::coordination::tasks::Io;
use crate::engine::Engine;
use crate::time::Time;
use crate::timers::Timer;

impl Engine {
    /// Lets a store decide who leads and who wins a claim. The driver calls this once, before any other
    /// input, and only without lighthouses.
    pub(crate) fn use_arbiter(&mut self, now: Time) {
        self.ctx.has_arbiter = true;
        self.arbiter = Some(Box::new(Arbiter::new(&self.ctx)));
        self.quorum.use_arbiter();
        self.ctx.timers.arm(now, Timer::Arbiter);
    }

    #[must_use]
    pub(crate) const fn has_arbiter(&self) -> bool {
        self.arbiter.is_some()
    }

    /// Returns whether [`poll_store`](Self::poll_store) has an output.
    #[must_use]
    pub(crate) fn has_store_request(&self) -> bool {
        self.arbiter.as_deref().is_some_and(Arbiter::has_request)
    }

    /// Returns the next request to the store. Several are in flight, and only those for rows may wait for each
    /// other.
    pub(crate) fn poll_store(&mut self) -> Option<StoreRequest> {
        self.arbiter.as_mut()?.poll_request()
    }

    /// Handles the result of a request.
    pub(crate) fn handle_store(&mut self, now: Time, token: u64, response: StoreResponse) {
        if let Some(arbiter) = &mut self.arbiter {
            arbiter.on_response(&mut self.ctx, now, token, response);
            self.update_arbiter(now);
            self.with_tasks(now, |_, _| ());
            self.update_job_locks(now);
            self.check_leave_progress(now);
        }
    }

    /// Notes whether the server is known to be up, although a request has just failed.
    pub(crate) fn set_store_up(&mut self, now: Time, is_up: bool) {
        self.ctx.store_up_since = is_up.then_some(self.ctx.store_up_since.unwrap_or(now));
    }

    /// Returns whether the driver should keep its idle connection to the store.
    #[must_use]
    pub(crate) fn keeps_store_connection(&self) -> bool {
        self.arbiter.as_deref().is_some_and(Arbiter::keeps_connection)
            || self.tasks.holds_any()
            || self.maps.as_ref().is_some_and(|maps| maps.has_primary())
    }

    /// Returns whether the driver should check that a new connection leads to the same store as its open ones.
    #[must_use]
    pub(crate) fn store_may_have_moved(&self, now: Time) -> bool {
        self.arbiter.as_ref().is_some_and(|arbiter| arbiter.identity.may_have_moved(now))
    }

    #[must_use]
    pub(crate) fn arbiter_trouble(&self) -> Option<ArbiterTrouble> {
        self.arbiter.as_ref()?.trouble(&self.ctx)
    }

    /// Lets the jobs of this node request, follow and release their locks.
    pub(in crate::engine) fn update_job_locks(&mut self, now: Time) {
        let Some(arbiter) = &mut self.arbiter else { return };
        arbiter.job_view.is_failing = arbiter.is_failing();
        let view = arbiter.job_view.clone();
        let io = &mut Io { ctx: &mut self.ctx, now, registers: &mut **arbiter };
        let interest = self.work.jobs.update_locks(&mut self.tasks, io, &view);
        self.tasks.take_responses(io);
        if std::mem::replace(&mut arbiter.job_view.interest, interest) < interest {
            self.ctx.timers.arm(now, Timer::Arbiter);
        }
    }

    /// Does everything that is due, and applies the effects.
    pub(in crate::engine) fn update_arbiter(&mut self, now: Time) {
        let name_taken = self.name_taken || self.name_doubt().is_some();
        let local = LocalState { is_leaving: self.leaving.is_some(), name_taken };
        let keys = self.has_arbiter().then(|| self.ring().ids());
        let (Some(arbiter), Some(keys)) = (&mut self.arbiter, keys) else { return };
        arbiter.set_keys(keys.iter().map(|id| id.0).collect());
        let (term, leader) = (arbiter.check(&mut self.ctx, now, local), &mut self.work.leader);
        let has_changed = leader.term() != term;
        if has_changed {
            leader.note(now).into_iter().for_each(|note| arbiter.holder.keep_note(note));
            leader.end();
            if let Some(term) = term {
                let (note, expiry) = arbiter.holder.take_inheritance(now);
                leader.begin(now, term, self.ctx.permit_times(), note.as_deref(), expiry);
                self.descriptions.watch_versions(&mut self.ctx, now);
            }
        }
        leader.require_locks(!arbiter.job_policy.gives_plain_permits(&self.ctx, now));
        arbiter.legacy_member = self.descriptions.legacy_member(&self.ctx);
        arbiter.shares_keys = self.work.shares_exclusively();
        let effects = arbiter.advance(&mut self.ctx, now, local);
        let valid_until = if local.is_leaving { Time::ZERO } else { arbiter.valid_until() };
        if self.quorum.follow_arbiter(now, valid_until) {
            self.ctx.emit(Event::Validity { validity: Arc::clone(self.quorum.validity()) });
        }
        if has_changed && term.is_some() {
            self.require_will(now);
        }
        if effects.assigner_changed {
            self.leader_changed(now);
        }
        self.contact(now, &effects.contacts);
        for address in effects.queries {
            self.query_store_at(now, address);
        }
    }
}
