//! The calls of the engine that concern leadership without voters, and the effects of [`MachineLock`]
//! on the other parts.

use super::Coordination;
use crate::api::value::LeaderScope;
use crate::context::Context;
use crate::coordination::machine::{Input, MachineLock, Plan, WorkTenure};
use crate::coordination::work::note_of;
use crate::membership::Membership;
use crate::time::Time;

impl Coordination {
    /// Lets a lock of the kernel decide who leads, if only processes of this machine can reach this node and it has
    /// no lighthouses. Returns whether the lock is used.
    pub(crate) fn use_machine_lock(&mut self, ctx: &mut Context) -> bool {
        let settings = &ctx.settings;
        let is_local = settings.listen_ip.is_loopback() && ctx.me().address.ip().is_loopback();
        let has_decider =
            !settings.lighthouses.is_empty() || settings.is_lighthouse || self.arbiter.is_some();
        let is_global = settings.leader_scope == LeaderScope::Global;
        if is_local && is_global && !has_decider && !settings.fallback {
            let machine = self.machine.insert(Box::default());
            machine.set_keys(&settings.keys);
            // Only children that are started after the slot was taken inherit it.
            if settings.last_will && settings.last_will_awaits_children {
                machine.take_slot();
            }
        }
        self.machine.is_some()
    }

    /// Returns whether a lock of the kernel decides who leads.
    pub(crate) const fn has_machine_lock(&self) -> bool {
        matches!(&self.machine, Some(machine) if !machine.is_ruled_out())
    }

    /// Stops using the lock for good, because this seed is on another machine.
    pub(crate) fn rule_out_lock(&mut self, membership: &mut Membership, now: Time, seed: &str) {
        let any = if membership.ctx.settings.listen_ip.is_ipv4() { "0.0.0.0" } else { "::" };
        let why = format!(
            "the seed {seed} is on another machine, so a lock of this machine cannot decide. Set \
             listen_ip to {any} and give all nodes the same lighthouses, or remove that seed"
        );
        if let Some(machine) = &mut self.machine {
            machine.rule_out(&mut membership.ctx, why.into());
            self.update_machine(membership, now);
        }
    }

    /// Explains why a node without lighthouses cannot use the lock, and how to configure them.
    pub(crate) fn lacks_lighthouses(&self, ctx: &Context) -> String {
        if let Some(why) = self.machine.as_deref().and_then(MachineLock::ruled_out) {
            return why.to_owned();
        }
        let (settings, address) = (&ctx.settings, ctx.me().address);
        let why = if !settings.listen_ip.is_loopback() || !address.ip().is_loopback() {
            "other machines can reach this node"
        } else if settings.is_lighthouse {
            "is_lighthouse is set"
        } else if settings.leader_scope != LeaderScope::Global {
            "leader_scope is not global"
        } else {
            "only real nodes can do without them"
        };
        let name = ctx.name();
        let is_named = *name != *address.to_string();
        let own = if is_named { format!("{name}={address}") } else { address.to_string() };
        format!(
            "no lighthouses are set, and {why}. Choose voters with fixed names and addresses, and \
             give ALL nodes the SAME list:\n  \
             SEAFOAM_LIGHTHOUSES=a=HOST_A:9999,b=HOST_B:9999,c=HOST_C:9999  # survives the loss of \
             one; the voters set SEAFOAM_NAME to a, b and c\n  \
             SEAFOAM_LIGHTHOUSES={own}  # this node is the only voter of all nodes\n\
             Replicas that each list their own address would all lead. Identical replicas \
             need no voters if they have a database or run on Kubernetes:\n  \
             SEAFOAM_ARBITER=postgres://user:password@host/database  # or: kubernetes"
        )
    }

    /// Applies the observations of [`LockSockets`](crate::LockSockets), and returns the plan for the
    /// sockets.
    pub(crate) fn handle_lock(
        &mut self,
        membership: &mut Membership,
        now: Time,
        inputs: Vec<Input>,
    ) -> Option<Plan> {
        let machine = self.machine.as_mut()?;
        for input in inputs {
            machine.on_input(&mut membership.ctx, now, input);
        }
        self.update_machine(membership, now);
        self.machine.as_ref()?.plan().cloned()
    }

    /// Takes part in the leadership of this machine from now on, if the lock decides it.
    pub(crate) fn join_machine(&mut self, membership: &mut Membership, now: Time) {
        if let Some(machine) = &mut self.machine {
            machine.take_part();
            self.update_machine(membership, now);
        }
    }

    /// Lets the kernel lock do what is due, and applies the effects to the work.
    pub(crate) fn update_machine(&mut self, membership: &mut Membership, now: Time) {
        let is_staying = !membership.has_left() && !membership.may_lack_name();
        let Some(machine) = self.machine.as_mut().filter(|machine| machine.has_slot()) else {
            return;
        };
        let effects =
            machine.update(&mut membership.ctx, now, is_staying, self.work.permit_names());
        self.work.outputs.report_lead(effects.leases);
        if effects.is_released {
            self.end_work_tenure(now);
        }
        if let Some(WorkTenure { term, workers, hold }) = effects.assigns {
            let note = workers.map(|workers| note_of(now, &workers));
            self.begin_work_tenure(&mut membership.ctx, now, term, note.as_deref(), hold);
        }
        for short_id in effects.ended {
            self.on_process_ended(&mut membership.ctx, now, short_id);
        }
        if effects.assigner_changed {
            self.leader_changed(&mut membership.ctx, now);
        }
    }
}
