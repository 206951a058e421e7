//! Whether the lock may decide for this node: its cluster must have no other host, and no voters.

use std::sync::Arc;

use crate::context::Context;
use crate::coordination::times::hold_of;
use crate::membership::members::Member;
use crate::time::Time;
use crate::wire::Status;

#[derive(Default)]
pub(super) struct MachineAdmission {
    /// Whether the application has asked for leadership, exclusive work or a job.
    pub(super) is_wanted: bool,
    /// Why it is not known yet whether all seeds are on this machine.
    pub(super) doubt: Option<Arc<str>>,
    /// Whether the node has taken part without a doubt. Later doubts do not end its work.
    has_begun: bool,
    /// Why the cluster spans machines. This is final.
    pub(super) ruled_out: Option<Arc<str>>,
    /// Since when all voters among the members have been dead.
    voters_dead_since: Option<Time>,
}

impl MachineAdmission {
    /// Returns whether this node may lead, or ask for work. After the first admission, doubts no longer
    /// count.
    pub(super) fn admits(&mut self) -> bool {
        self.has_begun |= self.is_wanted && self.doubt.is_none();
        self.has_begun && self.ruled_out.is_none()
    }

    /// Returns the name of a member that is a voter, and may therefore have elected another leader.
    ///
    /// Dead voters on this machine stop counting when their leases and permits have expired. A voter
    /// that returns is silent for a lease, in which it becomes a healthy member again. A dead voter
    /// with another address may still run on another machine.
    pub(super) fn voter(&mut self, ctx: &Context, now: Time) -> Option<Arc<str>> {
        let members = ctx.members.iter().map(|(_, member)| member);
        let voters = members.filter(|member| member.is_lighthouse && member.status != Status::Left);
        let may_run = |member: &Member| member.is_healthy() || !member.address().ip().is_loopback();
        // This prefers a voter that may run, so it finds a dead one only if all are dead.
        let voter = voters.max_by_key(|member| may_run(member));
        let are_all_dead = voter.is_some_and(|member| !may_run(member));
        self.voters_dead_since = are_all_dead.then(|| self.voters_dead_since.unwrap_or(now));
        let lease = ctx.lease();
        let is_over = self.voters_dead_since.is_some_and(|at| now >= at + lease + hold_of(lease));
        voter.filter(|_| !is_over).map(|member| Arc::clone(&member.identity.name))
    }
}
