//! Calls for whose outcome the application no longer waits.

use crate::engine::Engine;
use crate::ids::Ticket;
use crate::time::Time;

impl Engine {
    /// Frees what the call with this ticket counts against a limit. Its outcome may still be reported.
    ///
    /// A request or an undecided claim is withdrawn. Messages are delivered, and a subscription, a write to a map or a
    /// key rotation continues.
    pub fn cancel_call(&mut self, now: Time, ticket: u64) {
        if let Some(maps) = &mut self.maps {
            maps.cancel_waits(now, ticket);
        }
        let ticket = Ticket(ticket);
        self.with_groups(now, |groups, env| groups.cancel(env, ticket));
        self.messaging.broadcasts.receipts.cancel(ticket);
        self.membership.key_rotation.cancel(&mut self.membership.ctx, ticket);
        let Some(arbiter) = &mut self.coordination.arbiter else {
            return self.with_claims(now, |claims, ctx| claims.cancel_claim(ctx, now, ticket));
        };
        if arbiter.claims.cancel(&mut self.membership.ctx, ticket) {
            self.coordination.update_arbiter(&mut self.membership, now);
        }
    }
}
