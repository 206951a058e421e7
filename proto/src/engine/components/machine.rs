//! The calls of the engine that concern leadership without voters, and the effects of [`MachineLock`]
//! on the other parts.

use std::time::Duration;

use crate::api::error::Result;
use crate::api::value::LeaderScope;
use crate::election::not_leader;
use crate::engine::Engine;
use crate::groups::note_of;
use crate::machine::{MachineInput, MachineLock, MachinePlan, WorkTenure};
use crate::time::Time;

impl Engine {
    /// Lets a lock of the kernel decide who leads, if only processes of this machine can reach this
    /// node and it has no lighthouses. Returns whether that is so. A driver that has such locks calls
    /// this once, before any command of the program.
    pub fn use_machine_lock(&mut self) -> bool {
        let settings = &self.ctx.settings;
        let is_local = settings.listen_ip.is_loopback() && self.ctx.me().address.ip().is_loopback();
        let has_voters = !settings.lighthouses.is_empty() || settings.is_lighthouse;
        let is_global = settings.leader_scope == LeaderScope::Global;
        if is_local && is_global && !has_voters && !settings.fallback {
            self.machine = Some(Box::default());
        }
        self.machine.is_some()
    }

    /// Returns whether a lock of the kernel decides who leads.
    #[must_use]
    pub const fn has_machine_lock(&self) -> bool {
        self.machine.is_some()
    }

    /// Explains why a node without lighthouses cannot use the lock, and how to configure them.
    #[must_use]
    pub fn lacks_lighthouses(&self) -> String {
        let (settings, address) = (&self.ctx.settings, self.ctx.me().address);
        let why = if !settings.listen_ip.is_loopback() || !address.ip().is_loopback() {
            "other machines can reach this node"
        } else if settings.is_lighthouse {
            "is_lighthouse is set"
        } else if settings.leader_scope != LeaderScope::Global {
            "leader_scope is not global"
        } else {
            "only real nodes on Linux can do without them"
        };
        let name = self.ctx.me().identity.name;
        let is_named = *name != *address.to_string();
        let own = if is_named { format!("{name}={address}") } else { address.to_string() };
        format!(
            "no lighthouses are set, and {why}. Give all nodes the same list:\n  \
             SEAFOAM_LIGHTHOUSES={own}  # this node votes alone\n  \
             SEAFOAM_LIGHTHOUSES={own},b=HOST_B:9999,c=HOST_C:9999  # survives the loss of one; \
             b and c set SEAFOAM_NAME"
        )
    }

    /// Returns whether the [`MachinePlan`] has changed since the last call.
    pub fn take_machine_change(&mut self) -> bool {
        self.machine.as_deref_mut().is_some_and(MachineLock::take_plan_change)
    }

    /// Handles what the driver has observed, and returns the plan, or `None` if this node does not
    /// take part. The driver publishes the notices of this call before it follows the plan.
    pub fn handle_machine(&mut self, now: Time, inputs: Vec<MachineInput>) -> Option<MachinePlan> {
        let machine = self.machine.as_mut()?;
        for input in inputs {
            machine.on_input(&mut self.ctx, now, input);
        }
        self.update_machine(now);
        self.machine.as_ref()?.plan().cloned()
    }

    /// Returns the time for which the program may go on with exclusive work if the engine stops now.
    pub fn work_may_last(&mut self, now: Time) -> Duration {
        self.groups.work_ends().since(now)
    }

    /// Takes part in the leadership of this machine from now on, if the lock decides it.
    pub(in crate::engine) fn join_machine(&mut self, now: Time) {
        if let Some(machine) = &mut self.machine {
            machine.take_part();
            self.update_machine(now);
        }
    }

    /// Ends the tenure if this node has the lock, so that exclusive work gets a new term.
    pub(in crate::engine) fn renew_machine_term(&mut self, now: Time) {
        if let Some(machine) = &mut self.machine {
            machine.renew_term(&mut self.ctx);
            self.update_machine(now);
        }
    }

    /// Gives the lock up, in favour of `node` if that is given.
    pub(in crate::engine) fn resign_machine(
        &mut self,
        now: Time,
        node: Option<&str>,
        ticket: u64,
    ) -> Result<()> {
        self.update_machine(now);
        self.machine.as_mut().ok_or_else(not_leader)?.resign(&mut self.ctx, now, node, ticket)?;
        self.update_machine(now);
        Ok(())
    }

    pub(in crate::engine) fn update_machine(&mut self, now: Time) {
        let is_staying = self.leaving.is_none() && !self.name_taken;
        let Some(machine) = self.machine.as_mut().filter(|it| it.takes_part()) else { return };
        let effects = machine.update(&mut self.ctx, now, is_staying, self.groups.permit_names());
        if effects.is_released {
            self.end_work_tenure(now);
        }
        if let Some(WorkTenure { term, workers, hold }) = effects.assigns {
            let note = workers.map(|workers| note_of(now, &workers));
            self.begin_work_tenure(now, term, note.as_deref(), hold);
        }
        for short_id in effects.ended {
            self.on_process_ended(now, short_id);
        }
        if effects.assigner_changed {
            self.leader_changed(now);
        }
    }
}
