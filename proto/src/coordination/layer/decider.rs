//! Who decides: voters, the lock of one machine, or an arbiter. Leadership, jobs and exclusive work ask
//! through one interface.

use std::sync::Arc;

use super::Coordination;
use crate::api::error::Result;
use crate::context::Context;
use crate::coordination::arbiter::Arbiter;
use crate::coordination::election::Election;
use crate::coordination::machine::MachineLock;
use crate::membership::members::MemberId;
use crate::time::Time;

/// A source of the cluster's lease.
pub(crate) trait Decider {
    /// Returns the name and the term of the leader that the application knows.
    fn leader(&self, ctx: &Context) -> Option<(Arc<str>, u64)>;
    /// Returns the member that workers ask, and its term.
    fn assigner(&self, ctx: &Context) -> Option<(MemberId, u64)>;
    /// Returns the term if this node may assign work at this moment.
    fn work_tenure(&self, now: Time) -> Option<u64>;
    /// Checks that the lead can be transferred to `node`, and returns whether that is this node.
    fn is_own_successor(&self, ctx: &Context, node: &str) -> Result<bool>;
}

impl Coordination {
    pub(super) fn decider(&self) -> Option<&dyn Decider> {
        match (&self.arbiter, &self.machine) {
            (Some(arbiter), _) => Some(&**arbiter),
            (None, Some(machine)) => Some(&**machine),
            (None, None) => self.election.as_deref().map(|election| election as _),
        }
    }
}

impl Decider for Election {
    fn leader(&self, ctx: &Context) -> Option<(Arc<str>, u64)> {
        self.leadership().leader(ctx)
    }

    fn assigner(&self, ctx: &Context) -> Option<(MemberId, u64)> {
        self.cluster_leader(ctx)
    }

    fn work_tenure(&self, now: Time) -> Option<u64> {
        self.leads_cluster(now)
    }

    fn is_own_successor(&self, ctx: &Context, node: &str) -> Result<bool> {
        Ok(self.leadership().successor(ctx, node)?.is_none())
    }
}

impl Decider for MachineLock {
    fn leader(&self, ctx: &Context) -> Option<(Arc<str>, u64)> {
        self.leader(ctx)
    }

    fn assigner(&self, ctx: &Context) -> Option<(MemberId, u64)> {
        self.assigner(ctx)
    }

    fn work_tenure(&self, now: Time) -> Option<u64> {
        self.work_tenure(now)
    }

    fn is_own_successor(&self, ctx: &Context, node: &str) -> Result<bool> {
        Ok(self.successor(ctx, node)? == ctx.short_id())
    }
}

impl Decider for Arbiter {
    fn leader(&self, ctx: &Context) -> Option<(Arc<str>, u64)> {
        let (short_id, term) = self.announcements().reported()?;
        Some((ctx.members.name_of(short_id), term))
    }

    fn assigner(&self, ctx: &Context) -> Option<(MemberId, u64)> {
        self.assigner(ctx)
    }

    fn work_tenure(&self, now: Time) -> Option<u64> {
        self.work_tenure(now)
    }

    fn is_own_successor(&self, ctx: &Context, node: &str) -> Result<bool> {
        Ok(self.candidates(ctx).successor(node)? == ctx.short_id())
    }
}
