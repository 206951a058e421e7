//! Delivers the last broadcasts of a member before the event that the member has left.
//!
//! Broadcasts and the record of a leave are gossiped on different paths, so one can overtake the
//! other. Each datagram that reports a member as LEFT therefore lists the recent broadcasts of that
//! member (`Have`). A receiver that lacks one of them requests it, and postpones the event until it
//! has them all. If none arrives for [`PATIENCE`], it gives up and emits `lagged`.
//!
//! A table that arrives by TCP has no such list. A receiver that learns of a leave from a table
//! waits for a datagram that has one, and does not gossip the leave before.

use std::time::Duration;

use super::Messaging;
use crate::api::event::Event;
use crate::api::node::NodeStatus;
use crate::context::Context;
use crate::membership::members::MemberId;
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::timers::MessagingTimer;
use crate::wire::{Identity, IndexSet, PacketWriter, Record};

/// Maximum time for which the event waits for the next missing broadcast.
const PATIENCE: Duration = Duration::from_secs(1);
/// Maximum delay of the event while the list of broadcasts is missing.
const UNLISTED: Duration = Duration::from_millis(300);
/// Maximum number of sets of missing broadcasts for each member.
const LISTED: usize = 16;

/// Members that left and whose last broadcasts are missing.
#[derive(Default)]
pub(crate) struct PendingLeaves {
    /// Missing broadcasts of the member whose record is being applied, or `None` if it has no list.
    missing: Option<Vec<IndexSet>>,
    waiting: SortedMap<MemberId, PendingLeave>,
}

struct PendingLeave {
    event: Event,
    origin: Identity,
    /// `None` until a datagram has listed the member's broadcasts.
    missing: Option<Vec<IndexSet>>,
    until: Time,
}

impl PendingLeave {
    fn listed(&self) -> impl Iterator<Item = u32> {
        self.missing.iter().flatten().flat_map(|set| set.iter())
    }
}

impl PendingLeaves {
    pub(crate) fn len(&self) -> usize {
        self.waiting.len()
    }
}

impl Messaging {
    /// Notes which of the broadcasts that a datagram lists for `origin` are missing, before its LEFT is applied. Those
    /// that the datagram contains have been received already.
    pub(super) fn before_leave_record(&mut self, ctx: &mut Context, origin: u32) {
        let sets = self.repair.offered.iter().filter(|set| set.origin == origin).take(LISTED);
        self.pending_leaves.missing =
            Some(sets.filter_map(|set| self.broadcasts.missing(ctx, *set)).collect());
    }

    /// Gives the list to a postponed event that lacked it, if the leave was known already.
    pub(super) fn after_leave_record(&mut self, ctx: &mut Context, now: Time, origin: u32) {
        let missing = self.pending_leaves.missing.take();
        if let Some(id) = ctx.members.by_short_id(origin)
            && let Some(pending) = self.pending_leaves.waiting.get_mut(&id)
            && pending.missing.is_none()
        {
            pending.missing = missing;
            self.on_last_broadcast(ctx, now, id);
            self.schedule_pending_leaves(ctx);
        }
    }

    /// Postpones the event that a member has left, unless its last broadcasts have arrived. Returns
    /// whether it did, in which case the caller must not emit the event.
    pub(crate) fn postpones_leave(
        &mut self,
        ctx: &mut Context,
        now: Time,
        id: MemberId,
        previous: NodeStatus,
    ) -> bool {
        let missing = self.pending_leaves.missing.take();
        let is_complete = missing.as_ref().is_some_and(Vec::is_empty);
        let Some(node) = ctx.node(id).filter(|_| !is_complete) else {
            return false;
        };
        let Some(origin) = ctx.members.existing(id).map(|member| member.identity.clone()) else {
            return false;
        };
        let (status, source) = (node.status, std::sync::Arc::clone(&node.status_source));
        let event = Event::Status { node, status, previous, source };
        let until = now + if missing.is_some() { PATIENCE } else { UNLISTED };
        self.pending_leaves.waiting.insert(id, PendingLeave { event, origin, missing, until });
        self.schedule_pending_leaves(ctx);
        true
    }

    /// Publishes the postponed event of a member now, because a newer one follows.
    pub(super) fn end_pending_leave(&mut self, ctx: &mut Context, now: Time, id: MemberId) {
        if let Some(pending) = self.pending_leaves.waiting.remove(&id) {
            // The list cannot be told from the offers in the same datagram, which include earlier broadcasts.
            let is_lost = |index| self.broadcasts.has_lost(ctx, now, &pending.origin, index);
            if pending.listed().any(is_lost) {
                self.broadcasts.report_unknown_loss(ctx, now);
            }
            ctx.emit(pending.event);
        }
    }

    /// Publishes a postponed event if no listed broadcast is missing any more, and otherwise waits for the next one.
    pub(super) fn on_last_broadcast(&mut self, ctx: &mut Context, now: Time, id: MemberId) {
        let pending = self.pending_leaves.waiting.get_mut(&id);
        let Some(pending) = pending.filter(|pending| pending.missing.is_some()) else { return };
        pending.until = now + PATIENCE;
        let seen = |index| self.broadcasts.has_received(&pending.origin, index);
        if pending.listed().all(seen) {
            self.end_pending_leave(ctx, now, id);
        }
    }

    /// Publishes postponed events whose broadcasts did not arrive in time.
    pub(super) fn pending_leave_timer(&mut self, ctx: &mut Context, now: Time) {
        let due = self.pending_leaves.waiting.iter().filter(|(_, pending)| pending.until <= now);
        let due: Vec<_> = due.map(|(id, _)| *id).collect();
        due.into_iter().for_each(|id| self.end_pending_leave(ctx, now, id));
        self.schedule_pending_leaves(ctx);
    }

    fn schedule_pending_leaves(&mut self, ctx: &mut Context) {
        if let Some(next) = self.pending_leaves.waiting.values().map(|pending| pending.until).min()
        {
            ctx.timers.arm(next, MessagingTimer::PendingLeave);
        }
    }

    /// Returns whether a member has left and its list of broadcasts is still missing.
    pub(crate) fn is_leave_pending(&self, id: MemberId) -> bool {
        let pending = self.pending_leaves.waiting.get(&id);
        pending.is_some_and(|pending| pending.missing.is_none())
    }

    /// Adds the list of recent broadcasts of a member that has left, including those that this node
    /// itself lacks. `since` is when the receiver joined: earlier broadcasts are not meant for it.
    pub(crate) fn list_last_broadcasts(
        &self,
        ctx: &Context,
        origin: u32,
        since: Time,
        packet: &mut PacketWriter<'_>,
    ) {
        let id = ctx.members.by_short_id(origin);
        let pending = id.and_then(|id| self.pending_leaves.waiting.get(&id));
        let missing = pending.and_then(|pending| pending.missing.as_ref());
        let missing = missing.into_iter().flatten().copied();
        for set in self.broadcasts.recent_of(origin, since).into_iter().chain(missing) {
            packet.push(&Record::Have(set));
        }
    }
}
