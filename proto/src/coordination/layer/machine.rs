//! The calls of the driver for the store of this machine.

use super::Coordination;
use crate::api::level::LogLevel;
use crate::api::value::LeaderScope;
use crate::context::Context;
use crate::coordination::arbiter::machine::Machine;
use crate::membership::Membership;
use crate::time::Time;

impl Coordination {
    /// Lets a directory decide, if only processes of this machine can reach this node and nothing else decides.
    /// Returns whether that is so.
    pub(crate) fn use_machine_store(&mut self, ctx: &mut Context) -> bool {
        let is_used = ctx.settings.has_machine_store() && ctx.me().address.ip().is_loopback();
        if is_used {
            self.use_store(ctx);
            self.follow_keys(ctx);
        }
        is_used
    }

    /// Returns whether a directory of this machine is the store, even if it has been ruled out.
    pub(crate) fn has_machine_store(&self) -> bool {
        self.arbiter.as_ref().is_some_and(|arbiter| arbiter.machine.is_some())
    }

    pub(crate) fn machine(&mut self) -> Option<&mut Machine> {
        self.arbiter.as_mut()?.machine.as_mut()
    }

    /// Returns why the store of this machine no longer decides.
    pub(crate) fn why_ruled_out(&self) -> Option<&str> {
        self.arbiter.as_ref()?.machine.as_ref()?.ruled_out.as_deref()
    }

    /// Stops using the store of this machine for good, because this seed is on another one.
    pub(crate) fn rule_out_machine(&mut self, membership: &mut Membership, now: Time, seed: &str) {
        let Some(machine) = self.machine().filter(|it| it.ruled_out.is_none()) else { return };
        let ctx = &mut membership.ctx;
        let any = if ctx.settings.listen_ip.is_ipv4() { "0.0.0.0" } else { "::" };
        let why = format!(
            "the seed {seed} is on another machine, so this machine cannot decide alone. Set \
             listen_ip to {any} and give all nodes the same arbiter or lighthouses, or remove that seed"
        );
        if !machine.is_dormant() {
            let text = format!("{}: gets no lead, job, task, lock or claim: {why}", ctx.name());
            ctx.log(LogLevel::Error, text);
        }
        machine.ruled_out = Some(why.into());
        self.update_arbiter(membership, now);
    }

    /// Lets the driver connect the keys of a rotation, if they alone identify the cluster's store. The next process may
    /// have only the new key, and would otherwise find no claims.
    pub(crate) fn follow_keys(&mut self, ctx: &mut Context) {
        if ctx.settings.keys.0.len() > 1 && ctx.settings.cluster_name == "seafoam" {
            self.machine().into_iter().for_each(|machine| machine.visit_store(ctx));
        }
    }

    /// Makes this node a candidate for the lead. With the store of a machine, it is none before its application needs
    /// a leader.
    pub(crate) fn need_leader(&mut self, membership: &mut Membership, now: Time) {
        if self.machine().is_some_and(|machine| machine.need_leader(&mut membership.ctx)) {
            self.update_arbiter(membership, now);
        }
    }

    /// Explains why a node without voters has no store, and how to configure one of the two.
    pub(crate) fn lacks_lighthouses(&self, ctx: &Context) -> String {
        if let Some(why) = self.why_ruled_out() {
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
}
