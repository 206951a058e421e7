//! Subjects and presence in one group. This layer knows no connection: the group carries its updates.
//!
//! Each member sends its subscriptions and presence entries to all others. A sender that is not sure of a member's
//! subscriptions sends it every message, and the receiver drops those that it does not want. A newcomer therefore
//! neither waits nor loses a message.
//!
//! A member first sends a snapshot, and then the changes. A sender is not sure before the snapshot,
//! or while its own queue is full, because updates then wait behind messages. Changes go over TCP,
//! and those within one round trip travel together. A new member loads about 1 MiB per round trip
//! from each other member.

mod inbound;
mod log;
mod outbound;
mod pattern;
mod presence;
mod routes;
mod slice;
mod update;

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use crate::api::error::{Error, Result};
use crate::api::node::Node;
use crate::limits;
use crate::membership::members::{MemberId, SELF};
use crate::support::sorted::SortedMap;
use crate::time::Time;
use inbound::{Inbound, Tables};
use log::Log;
use outbound::Outbound;
use pattern::{Pattern, PatternSet};
use presence::{SnapshotId, checked_value};
use update::{TableChange, UpdateItem, flags};

pub(crate) use pattern::{check_pattern, check_subject};
pub(crate) use presence::{EntryName, PresenceChange, PresencePosition};
pub(crate) use slice::Slice;

/// Time for which calls wait for an update or its acknowledgement from a member that seems healthy.
pub(crate) const PATIENCE: Duration = Duration::from_secs(5);

/// The exchange with one member.
struct SubjectExchange {
    instance: u64,
    outbound: Outbound,
    inbound: Inbound,
    /// Whether this node has filtered a message by the member's last complete update (bit 0), and by the one
    /// before that (bit 1).
    filtered: u8,
}

/// What the group knows of a member.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Condition {
    Healthy,
    /// It has reported that its queue is full, and does not filter what it sends to this node.
    Full,
    /// Calls do not wait for it.
    Stuck,
}

#[derive(Default)]
pub(crate) struct Subjects {
    subscriptions: PatternSet,
    /// The version of the newest subscription.
    subscribed: u64,
    /// Holds the presence entries of this node, from the first one on.
    own_snapshot: Option<SnapshotId>,
    log: Log,
    tables: Tables,
    replicas: SortedMap<MemberId, SubjectExchange>,
    /// Former members, the oldest one first. One that was only cut off still filters by what it knew.
    former: VecDeque<SubjectExchange>,
}

/// Calls of the application. Each fails with `invalid_config` for an invalid subject, and with `busy` at a limit.
impl Subjects {
    pub(crate) fn subscribe(&mut self, pattern: &str) -> Result<()> {
        let pattern = Pattern::parse(pattern)?;
        if self.subscriptions.insert(pattern)? {
            let item = UpdateItem::Subscription(pattern.fingerprint());
            self.log.append(TableChange { item, value: Some(Arc::default()) });
            self.subscribed = self.log.latest();
        }
        Ok(())
    }

    pub(crate) fn unsubscribe(&mut self, pattern: &str) -> Result<()> {
        if let Some(fingerprint) = self.subscriptions.remove(Pattern::parse(pattern)?) {
            self.log
                .append(TableChange { item: UpdateItem::Subscription(fingerprint), value: None });
        }
        Ok(())
    }

    pub(crate) fn announce(
        &mut self,
        own_name: &Arc<str>,
        subject: &str,
        key: &str,
        value: &[u8],
    ) -> Result<()> {
        let (name, value) = (EntryName::new(subject, key)?, checked_value(value)?);
        let presence = &mut self.tables.presence;
        let own = *self.own_snapshot.get_or_insert_with(|| presence.begin_snapshot(SELF, own_name));
        // A new value for an existing entry is accepted even at the limit.
        if presence.count(SELF) >= limits::PRESENCE_ENTRIES && !presence.contains(own, name.clone())
        {
            let text = format!(
                "cannot announce {key:?}: this application has {} presence entries in the group, which is the limit",
                limits::PRESENCE_ENTRIES
            );
            return Err(Error::busy(text));
        }
        self.log.append(TableChange {
            item: UpdateItem::Entry(name.clone()),
            value: Some(Arc::clone(&value)),
        });
        presence.insert(own, name, value);
        Ok(())
    }

    pub(crate) fn withdraw(&mut self, subject: &str, key: &str) -> Result<()> {
        let name = EntryName::new(subject, key)?;
        if self.own_snapshot.is_some_and(|own| self.tables.presence.remove(own, name.clone())) {
            self.log.append(TableChange { item: UpdateItem::Entry(name), value: None });
        }
        Ok(())
    }

    pub(crate) fn watch(&mut self, pattern: &str) -> Result<()> {
        self.tables.presence.watch(Pattern::parse(pattern)?)
    }

    pub(crate) fn unwatch(&mut self, pattern: &str) -> Result<()> {
        Pattern::parse(pattern).map(|pattern| self.tables.presence.unwatch(pattern))
    }

    /// Removes all subscriptions and watches.
    pub(crate) fn stop_listening(&mut self) {
        let items = self.log.after(0).map(|(_, change)| change.item.clone());
        let items: Vec<_> =
            items.filter(|item| matches!(item, UpdateItem::Subscription(_))).collect();
        items.into_iter().for_each(|item| self.log.append(TableChange { item, value: None }));
        self.subscriptions = PatternSet::default();
        self.tables.presence.unwatch_all();
    }

    /// Returns the presence entries of this node, with their values.
    pub(crate) fn own_entries(&self) -> impl Iterator<Item = (EntryName, Arc<[u8]>)> {
        self.log.after(0).filter_map(|(_, TableChange { item, value })| {
            let UpdateItem::Entry(name) = item else { return None };
            Some((name.clone(), value.clone()?))
        })
    }

    /// Returns the matching entries of one slice, and the position of the next slice unless this is the last one.
    pub(crate) fn list(
        &self,
        pattern: &str,
        from: PresencePosition,
        slice: &mut Slice,
    ) -> Result<(Vec<PresenceChange>, Option<PresencePosition>)> {
        Ok(self.tables.presence.list(Pattern::parse(pattern)?, from, slice))
    }
}

/// Work on whole tables. More is left if the slice is used up.
impl Subjects {
    /// Continues new watches, and the removal of what former members and replaced snapshots have left.
    pub(crate) fn maintain(&mut self, slice: &mut Slice) {
        self.tables.presence.extend_watches(slice);
        self.tables.presence.sweep(slice);
        self.tables.routes.sweep(slice);
    }

    /// Frees the memory of a group that this node has left. No other method may be called afterwards.
    pub(crate) fn discard(&mut self, slice: &mut Slice) {
        self.tables.presence.discard(slice);
        self.tables.routes.discard(slice);
        self.subscriptions.discard(slice);
        self.log.discard(slice);
    }
}

/// Routing, and the exchange with other members.
impl Subjects {
    pub(crate) fn is_subscribed(&self, subject: &str) -> bool {
        self.subscriptions.matches(subject)
    }

    pub(crate) fn take_presence_changes(&mut self) -> Vec<PresenceChange> {
        std::mem::take(&mut self.tables.presence.changes)
    }

    /// Returns the known subscribers of a subject, once per matching pattern.
    pub(crate) fn subscribers(&self, subject: &str) -> impl Iterator<Item = MemberId> {
        self.tables.routes.subscribers(subject)
    }

    /// Adds the members that must get a message to `receivers`, possibly twice. Returns whether an update is due.
    pub(crate) fn route(
        &mut self,
        subject: &str,
        reads: impl Fn(MemberId) -> bool,
        receivers: &mut Vec<MemberId>,
    ) -> bool {
        receivers.extend(self.tables.routes.subscribers(subject));
        let mut polls = false;
        for (id, replica) in self.replicas.iter_mut() {
            if replica.inbound.is_current() {
                replica.filtered |= 1;
                continue;
            }
            // Its subscriptions are uncertain, so it gets the message and filters by itself.
            if reads(*id) {
                receivers.push(*id);
            }
            if replica.inbound.take_poll() {
                replica.outbound.owe(flags::POLL);
                polls = true;
            }
        }
        polls
    }

    /// Begins the exchange with a member, unless it is under way.
    pub(crate) fn add_member(&mut self, now: Time, id: MemberId, instance: u64) {
        self.replicas.get_or_insert_with(id, || {
            let position = self.former.iter().position(|former| former.instance == instance);
            let (outbound, filtered) = match position.and_then(|index| self.former.remove(index)) {
                Some(former) => (former.outbound.resumed(self.subscribed), former.filtered),
                None => (Outbound::new(), 0),
            };
            SubjectExchange { instance, outbound, inbound: Inbound::new(id, now), filtered }
        });
    }

    pub(crate) fn has_subscriptions(&self, id: MemberId) -> bool {
        self.replicas.get(&id).is_some_and(|replica| replica.inbound.has_subscriptions())
    }

    pub(crate) fn remove_member(&mut self, now: Time, id: MemberId, node: Option<&Arc<Node>>) {
        let Some(mut replica) = self.replicas.remove(&id) else { return };
        replica.inbound.clear(&mut self.tables, now, node);
        if self.former.len() >= limits::GROUP_FORMER_MEMBERS {
            self.former.pop_front();
        }
        self.former.push_back(replica);
    }

    /// Sends a member all messages until its subscriptions are certain again. Call this before
    /// reporting a full queue to that member, because its updates then wait behind its messages.
    pub(crate) fn stop_filtering(&mut self, id: MemberId) {
        if let Some(replica) = self.replicas.get_mut(&id) {
            replica.inbound.stop_filtering();
        }
    }

    /// Applies an update. Returns whether the member may have missed a message for a subscription that this node
    /// has learned of too late, or `None` if the update breaks the rules.
    pub(crate) fn on_update(
        &mut self,
        now: Time,
        id: MemberId,
        name: &Arc<str>,
        update: &[u8],
    ) -> Option<bool> {
        let Some(replica) = self.replicas.get_mut(&id) else { return Some(false) }; // it has left
        let applied = update::decode(update).and_then(|(flags, changes)| {
            replica.inbound.apply(&mut self.tables, now, name, flags, changes).map(|()| flags)
        });
        // The tables no longer match the member's log, so this node must not filter by them.
        let Some(flags) = applied else {
            replica.inbound.clear(&mut self.tables, now, None);
            return None;
        };
        let has = |flag| flags & flag != 0;
        if has(flags::NEW) {
            replica.outbound.owe(flags::RESET);
        }
        if has(flags::POLL) {
            replica.outbound.owe(flags::COMPLETE);
        }
        // With LATE, `subscribe` has returned before the previous update was acknowledged.
        // Filtering by that update, or by the one before it, may thus have withheld a message.
        let has_missed = has(flags::LATE) && replica.filtered & 0b11 != 0;
        if has(flags::COMPLETE) {
            replica.filtered <<= 1;
        }
        Some(has_missed)
    }

    /// Returns the update that is due for a member, which the caller sends as the frame `next_number`.
    pub(crate) fn next_update(
        &mut self,
        now: Time,
        id: MemberId,
        acknowledged: u64,
        next_number: u64,
    ) -> Option<Vec<u8>> {
        let outbound = &mut self.replicas.get_mut(&id)?.outbound;
        outbound.acknowledge(now, acknowledged);
        outbound.next(&self.log, now, next_number)
    }

    /// The version of the last change of this node.
    pub(crate) const fn version(&self) -> u64 {
        self.log.latest()
    }

    /// Returns whether a call that waits for this version can complete, which the caller must then do.
    pub(crate) fn complete(
        &mut self,
        now: Time,
        version: u64,
        condition: impl Fn(MemberId) -> Condition,
    ) -> bool {
        // A member that is full or stuck, or has long owed an acknowledgement, delays no call.
        let is_awaited = |(id, replica): (&MemberId, &SubjectExchange)| {
            !replica.outbound.covers(version)
                && condition(*id) == Condition::Healthy
                && replica.outbound.waiting_since().is_none_or(|since| now < since + PATIENCE)
        };
        if self.replicas.iter().any(is_awaited) {
            return false;
        }
        // A member that lacks a subscription may now filter out its messages, and must report that.
        // One whose queue is full does not filter.
        for (id, SubjectExchange { outbound, .. }) in self.replicas.iter_mut() {
            if !outbound.covers(version.min(self.subscribed)) && condition(*id) != Condition::Full {
                outbound.owe(flags::LATE);
            }
        }
        true
    }

    /// Returns the members whose snapshots are incomplete, each with the time of its last progress.
    pub(crate) fn loading(&self) -> impl Iterator<Item = (MemberId, Time)> {
        self.replicas
            .iter()
            .filter_map(|(id, replica)| Some((*id, replica.inbound.loading_since()?)))
    }
}
