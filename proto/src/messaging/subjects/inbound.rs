//! Applies the updates of one member, and decides whether messages to it may be filtered.
//!
//! Updates wait behind messages while the application's queue is full. This node therefore stops filtering before it
//! reports a full queue, and the member's `subscribe` need not wait until the next acknowledgement. The first update
//! after that may be old. A later complete one was made after the first was acknowledged, so filtering resumes with it.

use std::sync::Arc;

use super::presence::{Presence, SnapshotId};
use super::routes::{Routes, Subscriber};
use super::update::{TableChange, UpdateItem, flags};
use crate::api::node::Node;
use crate::limits;
use crate::membership::members::MemberId;
use crate::time::Time;

/// A member can exceed its limits here for a moment, because an addition can arrive before an earlier removal.
const SLACK: usize = 4;

/// What this node stores for all members.
#[derive(Default)]
pub(super) struct Tables {
    pub(super) routes: Routes,
    pub(super) presence: Presence,
}

pub(super) struct Inbound {
    member: MemberId,
    /// Where the tables store the changes. `None` before the first snapshot.
    stored: Option<(Subscriber, SnapshotId)>,
    /// While a snapshot is missing or incomplete: when it last made progress.
    loading_since: Option<Time>,
    /// Number of updates that must arrive before filtering resumes.
    updates_needed: u8,
    /// Whether the member will send another update without a poll.
    expects_update: bool,
}

impl Inbound {
    pub(super) const fn new(member: MemberId, now: Time) -> Self {
        Self {
            member,
            stored: None,
            loading_since: Some(now),
            updates_needed: 2,
            expects_update: true,
        }
    }

    pub(super) const fn loading_since(&self) -> Option<Time> {
        self.loading_since
    }

    /// Whether the tables have every subscription whose call has completed at the member.
    pub(super) const fn is_current(&self) -> bool {
        self.loading_since.is_none() && self.updates_needed == 0
    }

    pub(super) const fn stop_filtering(&mut self) {
        self.updates_needed = 2;
    }

    /// Returns whether the member must be asked for an update, which the caller then does.
    pub(super) const fn take_poll(&mut self) -> bool {
        !self.is_current() && !std::mem::replace(&mut self.expects_update, true)
    }

    /// Applies one update of the member. Returns `None` if the member exceeds a limit.
    pub(super) fn apply(
        &mut self,
        tables: &mut Tables,
        now: Time,
        member_name: &Arc<str>,
        flags: u8,
        changes: Vec<TableChange>,
    ) -> Option<()> {
        let has = |flag| flags & flag != 0;
        if has(flags::NEW) {
            self.stop_filtering(); // the member has not waited for the acknowledgement of its last update
        }
        if has(flags::RESET) {
            self.remove_subscriptions(tables);
            let snapshot = tables.presence.begin_snapshot(self.member, member_name);
            self.stored = Some((tables.routes.add_subscriber(self.member), snapshot));
            self.loading_since = Some(now);
        }
        let Some((subscriber, snapshot)) = &mut self.stored else {
            return Some(()); // it continues what this node has discarded, and a snapshot follows
        };
        let Tables { routes, presence } = tables;
        if subscriber.subscriptions + changes.len() > SLACK * limits::SUBJECT_PATTERNS
            || presence.count(self.member) + changes.len() > SLACK * limits::PRESENCE_ENTRIES
        {
            return None;
        }
        for TableChange { item, value } in changes {
            match (item, value) {
                (UpdateItem::Subscription(pattern), Some(_)) => routes.insert(subscriber, pattern),
                (UpdateItem::Subscription(pattern), None) => routes.remove(subscriber, pattern),
                (UpdateItem::Entry(name), Some(value)) => presence.insert(*snapshot, name, value),
                (UpdateItem::Entry(name), None) => _ = presence.remove(*snapshot, name),
            }
        }
        // The first update of a snapshot, and each incomplete one, is followed by another.
        self.expects_update = has(flags::RESET) || !has(flags::COMPLETE);
        if !has(flags::COMPLETE) {
            // An incomplete update can be the first of the two, but filtering resumes only with a
            // complete one.
            self.updates_needed = self.updates_needed.min(1);
            self.loading_since = self.loading_since.and(Some(now));
            return Some(());
        }
        self.updates_needed = self.updates_needed.saturating_sub(1);
        // Entries from before the snapshot stay until it has ended, so that watches do not see them
        // vanish and return.
        if self.loading_since.take().is_some() {
            presence.remove_before(self.member, *snapshot, None);
        }
        Some(())
    }

    /// Removes everything of the member from the tables. `former` is the member if it has left.
    pub(super) fn clear(&mut self, tables: &mut Tables, now: Time, former: Option<&Arc<Node>>) {
        self.remove_subscriptions(tables);
        tables.presence.remove_before(self.member, SnapshotId::MAX, former);
        *self = Self::new(self.member, now);
    }

    pub(super) fn has_subscriptions(&self) -> bool {
        self.stored.as_ref().is_some_and(|(subscriber, _)| subscriber.subscriptions > 0)
    }

    fn remove_subscriptions(&mut self, tables: &mut Tables) {
        if let Some((subscriber, _)) = self.stored.take() {
            tables.routes.remove_subscriber(&subscriber);
        }
    }
}
