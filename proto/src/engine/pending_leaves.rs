//! Delivers the last broadcasts of a member before the event that the member has left.
//!
//! Broadcasts and the record of a leave are gossiped on different paths, so one can overtake the
//! other. Each datagram that reports a member as LEFT therefore lists the recent broadcasts of that
//! member (`Have`). A receiver that lacks one of them requests it, and postpones the event until it
//! has them all, for at most [`PATIENCE`]. If it gives up, it emits `lagged`.
//!
//! A table that arrives by TCP has no such list. A receiver that learns of a leave from a table
//! waits for a datagram that has one, and does not gossip the leave before.

use std::time::Duration;

use super::Engine;
use super::merge::{Applied, UpdateSource};
use crate::api::event::Event;
use crate::api::node::NodeStatus;
use crate::membership::members::MemberId;
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::timers::Timer;
use crate::wire::{Identity, IndexSet, MemberRecord, PacketWriter, Record};

/// Maximum delay of the event while broadcasts are missing.
const PATIENCE: Duration = Duration::from_secs(1);
/// Maximum delay of the event while the list of broadcasts is missing.
const UNLISTED: Duration = Duration::from_millis(300);
/// Maximum number of sets of missing broadcasts for each member.
const LISTED: usize = 16;

/// Members that left and whose last broadcasts are missing.
#[derive(Default)]
pub(super) struct PendingLeaves {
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
    pub(super) fn len(&self) -> usize {
        self.waiting.len()
    }
}

impl Engine {
    /// Applies a record that says LEFT. `offered` are the broadcasts that the same datagram lists;
    /// those that it contains have been received already.
    pub(super) fn on_left(
        &mut self,
        now: Time,
        record: &MemberRecord,
        offered: &[IndexSet],
        source: UpdateSource,
    ) -> Applied {
        let origin = record.identity.short_id();
        let sets = offered.iter().filter(|set| set.origin == origin).take(LISTED);
        self.pending_leaves.missing =
            Some(sets.filter_map(|set| self.broadcasts.missing(&self.ctx, *set)).collect());
        let applied = self.apply_update(now, record, source);
        // Still there if the leave was known already.
        let missing = self.pending_leaves.missing.take();
        if let Some(id) = self.ctx.members.by_short_id(origin)
            && let Some(farewell) = self.pending_leaves.waiting.get_mut(&id)
            && farewell.missing.is_none()
        {
            farewell.missing = missing;
            farewell.until = now + PATIENCE;
            self.on_last_broadcast(id);
            self.schedule_pending_leaves();
        }
        applied
    }

    /// Publishes that a member has left, as soon as its last broadcasts have arrived.
    pub(super) fn emit_left(&mut self, now: Time, id: MemberId, previous: NodeStatus) {
        let missing = self.pending_leaves.missing.take();
        let is_complete = missing.as_ref().is_some_and(Vec::is_empty);
        let Some(node) = self.ctx.node(id).filter(|_| !is_complete) else {
            return self.emit_status(id, previous);
        };
        let Some(origin) = self.ctx.members.existing(id).map(|member| member.identity.clone())
        else {
            return;
        };
        let (status, source) = (node.status, std::sync::Arc::clone(&node.status_source));
        let event = Event::Status { node, status, previous, source };
        let until = now + if missing.is_some() { PATIENCE } else { UNLISTED };
        self.pending_leaves.waiting.insert(id, PendingLeave { event, origin, missing, until });
        self.schedule_pending_leaves();
    }

    /// Publishes the postponed event of a member now, because a newer one follows.
    pub(super) fn end_pending_leave(&mut self, id: MemberId) {
        if let Some(farewell) = self.pending_leaves.waiting.remove(&id) {
            // The list cannot be told from the offers in the same datagram, which include earlier broadcasts.
            let is_lost = |index| {
                self.broadcasts.has_lost(&self.ctx, farewell.until, &farewell.origin, index)
            };
            if farewell.listed().any(is_lost) {
                self.ctx.emit(Event::Lagged { missed: 0 });
            }
            self.ctx.emit(farewell.event);
        }
    }

    /// Checks whether a delivered broadcast was the last one that a postponed event waits for.
    pub(super) fn on_last_broadcast(&mut self, id: MemberId) {
        let Some(farewell) = self.pending_leaves.waiting.get(&id) else { return };
        let seen = |index| self.broadcasts.has_received(&farewell.origin, index);
        if farewell.missing.is_some() && farewell.listed().all(seen) {
            self.end_pending_leave(id);
        }
    }

    /// Publishes postponed events whose broadcasts did not arrive in time.
    pub(super) fn pending_leave_timer(&mut self, now: Time) {
        let due = self.pending_leaves.waiting.iter().filter(|(_, farewell)| farewell.until <= now);
        let due: Vec<_> = due.map(|(id, _)| *id).collect();
        due.into_iter().for_each(|id| self.end_pending_leave(id));
        self.schedule_pending_leaves();
    }

    fn schedule_pending_leaves(&mut self) {
        if let Some(next) =
            self.pending_leaves.waiting.values().map(|farewell| farewell.until).min()
        {
            self.ctx.timers.arm(next, Timer::PendingLeave);
        }
    }

    /// Returns whether a member has left and its list of broadcasts is still missing.
    pub(super) fn is_leave_pending(&self, id: MemberId) -> bool {
        let farewell = self.pending_leaves.waiting.get(&id);
        farewell.is_some_and(|farewell| farewell.missing.is_none())
    }

    /// Adds the list of recent broadcasts of a member that has left, including those that this node
    /// itself lacks. `since` is when the receiver joined: earlier broadcasts are not meant for it.
    pub(super) fn list_last_broadcasts(
        &self,
        origin: u32,
        since: Time,
        packet: &mut PacketWriter<'_>,
    ) {
        let id = self.ctx.members.by_short_id(origin);
        let farewell = id.and_then(|id| self.pending_leaves.waiting.get(&id));
        let missing = farewell.and_then(|farewell| farewell.missing.as_ref());
        let missing = missing.into_iter().flatten().copied();
        for set in self.broadcasts.recent_of(origin, since).into_iter().chain(missing) {
            packet.push(&Record::Have(set));
        }
    }
}
