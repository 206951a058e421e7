//! Work that can outlive its process, because a child process does it.
//!
//! The kernel frees the lock and the slot of a killed node immediately. That is wrong in two cases:
//!
//! - With `last_will_awaits_children`, the children inherit the slot, which protects the node's permits.
//!   A successor to its lead waits until every slot has responded or is vacant, for a lease at most.
//! - With `last_will` off, nothing shows when the children have exited. A successor waits for the lease,
//!   and the node's permits expire.
//!
//! Each holder publishes what its successor must wait for. A node that has received nothing from any
//! holder assumes that its predecessor had its own settings.

use std::time::Duration;

use crate::api::config::Settings;
use crate::context::Context;
use crate::coordination::times::hold_of;
use crate::limits;
use crate::support::sorted::SortedMap;
use crate::time::Time;

use super::status::LockStatus;

/// Stands for nodes that this one cannot name. No node has this short id.
const UNKNOWN: u32 = 0;
/// Maximum number of nodes without a will that a holder lists.
const MAX_LISTED: usize = 2 * limits::MACHINE_SLOTS as usize;

/// What the successor of a killed leader waits for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(super) enum SuccessorWait {
    #[default]
    Nothing = 0,
    Children = 1,
    Lease = 2,
}

impl SuccessorWait {
    pub(super) const fn of(settings: &Settings) -> Self {
        match (settings.last_will, settings.last_will_awaits_children) {
            (false, _) => Self::Lease,
            (true, true) => Self::Children,
            (true, false) => Self::Nothing,
        }
    }
}

#[derive(Default)]
pub(super) struct Lingering {
    /// What the last leader requires, and until when. `None` before the first holder.
    lead: Option<(SuccessorWait, Time)>,
    /// The longest lease in the statuses of holders.
    lease: Duration,
    /// The highest term in the statuses of holders.
    term: u64,
    /// The nodes without a will that may hold permits, and when those have expired.
    workers: SortedMap<u32, Time>,
}

impl Lingering {
    /// Stores what the successor of this holder must wait for, and the nodes without a will that it lists.
    pub(super) fn on_holder(&mut self, now: Time, status: &LockStatus) {
        // The holder may renew its lease and permits until its next status.
        let end = now + super::beat_of(status.lease());
        self.lease = self.lease.max(status.lease());
        let (wait, until) = (status.successor_waits, end + status.lease());
        // A deputy that was paused can write after a later leader. It must not shorten the wait.
        if status.term < self.term {
            let (known, known_until) = self.lead.unwrap_or((SuccessorWait::Nothing, now));
            self.lead = Some((wait.max(known), until.max(known_until)));
        } else {
            (self.term, self.lead) = (status.term, Some((wait, until)));
            self.workers.clear();
        }
        // One entry beyond the limit is enough for `note_worker` to add `UNKNOWN`.
        for short_id in status.without_will.iter().take(MAX_LISTED + 1) {
            self.note_worker(*short_id, Some(end + hold_of(status.lease())));
        }
    }

    /// Starts the waits from now. The last status says what to wait for, but not until when: its holder
    /// may have renewed its lease and permits, and exited before it wrote another one.
    pub(super) fn on_locked(&mut self, ctx: &Context, now: Time) {
        let (own, lease) = (SuccessorWait::of(&ctx.settings), self.lease.max(ctx.lease()));
        let wait = match self.lead {
            None => own,
            // This wait ends as soon as all slots have responded, so it need not rely on any status.
            Some((published, _)) if own == SuccessorWait::Children => published.max(own),
            Some((published, _)) => published,
        };
        // No holder has reported, so a predecessor with this node's settings may have left work running.
        if self.lead.is_none() && own == SuccessorWait::Lease {
            self.workers.insert(UNKNOWN, now);
        }
        self.lead = Some((wait, now + lease));
        self.workers.values_mut().for_each(|until| *until = (now + hold_of(lease)).max(*until));
    }

    /// Records whether a node without a will may hold permits, which expire at `until`.
    pub(super) fn note_worker(&mut self, short_id: u32, until: Option<Time>) {
        // Beyond the limit, the entry `UNKNOWN` makes the next leader wait for all permits.
        let is_full = self.workers.len() >= MAX_LISTED && !self.workers.contains_key(&short_id);
        match until {
            Some(until) => self.workers.insert(if is_full { UNKNOWN } else { short_id }, until),
            None => self.workers.remove(&short_id),
        };
    }

    /// Returns what a new leader still waits for, and until when at most.
    pub(super) fn lead(&self, now: Time) -> (SuccessorWait, Time) {
        self.lead.filter(|(_, until)| now < *until).unwrap_or((SuccessorWait::Nothing, now))
    }

    /// Records that the wait for the last leader is over.
    pub(super) const fn end_wait(&mut self) {
        self.lead = Some((SuccessorWait::Nothing, Time::ZERO));
    }

    /// Returns the nodes without a will that may hold permits.
    pub(super) fn workers(&self, now: Time) -> impl Iterator<Item = u32> {
        self.workers.iter().filter(move |(_, until)| now < **until).map(|(id, _)| *id)
    }

    pub(super) fn forget_expired(&mut self, now: Time) {
        self.workers.retain(|_, until| now < *until);
    }
}
