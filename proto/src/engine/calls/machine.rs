//! The calls of the driver for the store of this machine.

use std::sync::Arc;

use crate::engine::Engine;
use crate::time::Time;

impl Engine {
    /// Lets a directory decide, if only processes of this machine can reach this node and nothing else decides. Returns
    /// whether that is so. A driver that has such a store calls this once, before any input.
    ///
    /// The node sends no request to the store until its application needs a decision.
    pub fn use_machine_store(&mut self) -> bool {
        self.coordination.use_machine_store(&mut self.membership.ctx)
    }

    /// Like [`use_machine_store`](Self::use_machine_store), for a simulated node, whose address is not on loopback.
    pub fn use_simulated_store(&mut self) {
        self.coordination.use_store(&self.membership.ctx);
    }

    /// Returns whether a store decides: the arbiter, or that of this machine.
    #[must_use]
    pub fn has_store(&self) -> bool {
        self.coordination.has_store()
    }

    /// Sets why it is not known yet whether all seeds are on this machine. Meanwhile, its store does not begin to
    /// decide.
    pub fn set_machine_doubt(&mut self, now: Time, doubt: Option<Arc<str>>) {
        if let Some(machine) = self.coordination.machine() {
            machine.set_doubt(doubt);
            self.coordination.update_arbiter(&mut self.membership, now);
        }
    }

    /// Stops using the store of this machine, because `seed` is on another one.
    pub fn rule_out_machine(&mut self, now: Time, seed: &str) {
        self.coordination.rule_out_machine(&mut self.membership, now, seed);
    }

    /// Handles a process that has used the store of this machine, and has certainly exited. Report the recent ones
    /// before the result of each read of the record `leader`.
    pub fn handle_exit(&mut self, now: Time, instance: u64, short_id: u32) {
        self.coordination.on_exit(&mut self.membership, now, instance, short_id);
    }

    /// Returns the instance id and the short id by which [`handle_exit`](Self::handle_exit) names this node.
    #[must_use]
    pub fn process_ids(&self) -> (u64, u32) {
        (self.membership.ctx.me().identity.instance, self.membership.ctx.short_id())
    }

    /// Explains why a node without voters has no store, and how to configure one of the two.
    #[must_use]
    pub fn lacks_lighthouses(&self) -> String {
        self.coordination.lacks_lighthouses(&self.membership.ctx)
    }
}
