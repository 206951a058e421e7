//! Leadership by a lock of the kernel.

use std::sync::Arc;
use std::time::Duration;

use crate::api::config::Settings;
use crate::coordination::machine::{Input, MachineLock, Plan};
use crate::engine::Engine;
use crate::time::Time;

/// Distinguishes encrypted statuses from other encrypted packets.
const STATUS_PLACE: &str = "lock";

impl Engine {
    /// Lets a lock of the kernel decide who leads, if only processes of this machine can reach this
    /// node and it has no lighthouses. Returns whether that is so. A driver that has such locks calls
    /// this once, before any command of the program.
    pub fn use_machine_lock(&mut self) -> bool {
        self.coordination.use_machine_lock(&mut self.membership.ctx)
    }

    /// Returns whether a lock of the kernel decides who leads.
    #[must_use]
    pub const fn has_machine_lock(&self) -> bool {
        self.coordination.has_machine_lock()
    }

    /// Sets why it is not known yet whether all seeds are on this machine. Meanwhile, this node does not
    /// begin to use the lock.
    pub fn set_lock_doubt(&mut self, now: Time, doubt: Option<Arc<str>>) {
        if let Some(machine) = &mut self.coordination.machine {
            machine.set_doubt(doubt);
            self.coordination.update_machine(&mut self.membership, now);
        }
    }

    /// Stops using the lock of this machine, because `seed` is on another one.
    pub fn rule_out_lock(&mut self, now: Time, seed: &str) {
        self.coordination.rule_out_lock(&mut self.membership, now, seed);
    }

    /// Makes this node store each term before it uses it. `stored` is the term on the disk, or 0.
    pub fn restore_lock_term(&mut self, stored: u64) {
        if let Some(machine) = &mut self.coordination.machine {
            machine.use_disk(stored);
        }
    }

    /// Handles the result of [`LockHost::store_term`](crate::unstable::LockHost::store_term).
    pub fn handle_lock_term(&mut self, now: Time, term: u64, is_written: bool) {
        if let Some(machine) = &mut self.coordination.machine {
            machine.on_term_written(now, term, is_written);
            self.coordination.update_machine(&mut self.membership, now);
        }
    }

    /// Returns the settings, and the digests of the keys in the names of the sockets.
    pub(crate) fn lock_settings(&self) -> (&Settings, Vec<u64>) {
        (
            &self.membership.ctx.settings,
            self.coordination.machine.as_deref().map(MachineLock::keys).unwrap_or_default(),
        )
    }

    /// Encrypts a status for another process that uses the lock. Returns `None` without keys.
    pub(crate) fn seal_status(&mut self, to: u64, status: &[u8]) -> Option<Vec<u8>> {
        self.membership.channel.as_mut()?.seal_local(STATUS_PLACE, to, status)
    }

    /// Decrypts the result of another process's [`seal_status`](Self::seal_status).
    pub(crate) fn open_status(&self, me: u64, sealed: &[u8]) -> Option<Vec<u8>> {
        self.membership.channel.as_ref()?.open_local(STATUS_PLACE, me, sealed)
    }

    /// Explains why a node without lighthouses cannot use the lock, and how to configure them.
    #[must_use]
    pub fn lacks_lighthouses(&self) -> String {
        self.coordination.lacks_lighthouses(&self.membership.ctx)
    }

    /// Returns whether the plan for the sockets has changed since the last call.
    pub fn take_machine_change(&mut self) -> bool {
        self.coordination.machine.as_deref_mut().is_some_and(MachineLock::take_plan_change)
    }

    /// Handles what the sockets have observed, and returns their plan, or `None` if this node does not take part.
    pub(crate) fn handle_lock(&mut self, now: Time, inputs: Vec<Input>) -> Option<Plan> {
        self.coordination.handle_lock(&mut self.membership, now, inputs)
    }

    /// Returns the time for which the program may go on with exclusive work if the engine stops now.
    pub fn work_may_last(&mut self, now: Time) -> Duration {
        self.coordination.work.work_ends().since(now)
    }
}
