//! The calls of the driver for the arbiter's store.

use std::net::SocketAddr;

use crate::coordination::arbiter::Arbiter;
use crate::coordination::arbiter::store::{StoreRequest, StoreResponse};
use crate::coordination::arbiter::trouble::ArbiterTrouble;
use crate::engine::Engine;
use crate::time::Time;

impl Engine {
    /// Returns whether an outside arbiter decides.
    pub fn has_arbiter(&self) -> bool {
        self.coordination.outside_arbiter().is_some()
    }

    /// Returns whether [`poll_store`](Self::poll_store) has an output.
    #[must_use]
    pub fn has_store_request(&self) -> bool {
        self.coordination.arbiter.as_deref().is_some_and(Arbiter::has_request)
    }

    /// Returns the next request to the store. Several are in flight, one for each purpose.
    ///
    /// The task that owns the store's connections pulls these, so the driver needs no second queue for them.
    pub fn poll_store(&mut self) -> Option<StoreRequest> {
        self.coordination.arbiter.as_mut()?.poll_request()
    }

    /// Handles the result of a request.
    pub fn handle_store(&mut self, now: Time, token: u64, response: StoreResponse) {
        if let Some(arbiter) = &mut self.coordination.arbiter {
            arbiter.on_response(&mut self.membership.ctx, now, token, response);
            self.coordination.update_arbiter(&mut self.membership, now);
            self.coordination.advance_tasks(&mut self.membership.ctx, now);
            self.coordination.update_job_locks(&mut self.membership.ctx, now);
            self.with_layers(|membership, layers| membership.check_leave_progress(layers, now));
        }
    }

    /// Notes whether the server is known to be up, although a request has just failed.
    pub fn set_store_up(&mut self, now: Time, is_up: bool) {
        if let Some(arbiter) = &mut self.coordination.arbiter {
            arbiter.up_since = is_up.then_some(arbiter.up_since.unwrap_or(now));
        }
    }

    /// Returns whether the driver should keep its idle connection to the store.
    #[must_use]
    pub fn keeps_store_connection(&self) -> bool {
        self.coordination.arbiter.as_deref().is_some_and(Arbiter::keeps_connection)
            || self.coordination.tasks.holds_any()
            || self.maps.as_ref().is_some_and(|maps| maps.has_primary())
    }

    /// Returns whether the driver should check that a new connection leads to the same store as its open ones.
    #[must_use]
    pub fn store_may_have_moved(&self, now: Time) -> bool {
        self.coordination
            .arbiter
            .as_ref()
            .is_some_and(|arbiter| arbiter.identity.may_have_moved(now))
    }

    /// Returns what is wrong with the arbiter, if anything.
    #[must_use]
    pub fn arbiter_trouble(&self) -> Option<ArbiterTrouble> {
        self.coordination.arbiter.as_ref()?.trouble(&self.membership.ctx)
    }

    /// Returns the addresses that the arbiter offers as seeds, or why they are unknown.
    pub fn listed_members(&self) -> std::result::Result<Vec<SocketAddr>, String> {
        self.coordination
            .arbiter
            .as_ref()
            .map_or(Ok(Vec::new()), |arbiter| arbiter.listed_members(&self.membership.ctx))
    }
}
