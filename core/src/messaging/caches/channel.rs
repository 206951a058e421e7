//! The membership in one group that carries invalidations.

use std::sync::Arc;
use std::time::Duration;

use super::format::{Entries, Format};
use super::history::Histories;
use crate::messaging::group::Group;
use crate::shared::pending::Pending;
use crate::{ErrorCode, GroupEvent, Node, NodeStatus, Receipt, Result};

/// Maximum time that a caller waits for a member, which may be paused or dead.
const CONFIRM_TIME: Duration = Duration::from_millis(500);

pub(super) struct Channel {
    pub(super) group: Group,
    format: Format,
    /// The members that have the history, and get each later invalidation.
    receivers: Vec<Arc<str>>,
    /// Whether `lagged` clears the cache. The common group reports for a bridge that has never had a member.
    reports_losses: bool,
    /// Whether a message did not fit into the send queue, so that the receivers must clear their caches.
    pub(super) owes_clear: bool,
    has_unconfirmed: bool,
}

impl Channel {
    pub(super) fn new(group: Group, format: Format) -> Self {
        Self {
            group,
            reports_losses: matches!(format, Format::Common),
            format,
            receivers: Vec::new(),
            owes_clear: false,
            has_unconfirmed: false,
        }
    }

    pub(super) fn send(&mut self, cache: &str, key: Option<&str>) -> Result<()> {
        self.post(None, &self.format.encode(cache, key))
    }

    /// Sends a message to one member, or to all receivers. A message that does not fit is no error:
    /// `retry` then makes the receivers clear their caches instead.
    fn post(&mut self, member: Option<&Arc<str>>, message: &[u8]) -> Result<()> {
        let members = member.map_or(self.receivers.as_slice(), std::slice::from_ref);
        if members.is_empty() {
            return Ok(());
        }
        self.has_unconfirmed = true;
        match self.group.post_to(members, message) {
            Err(error) if matches!(error.code(), ErrorCode::Busy | ErrorCode::PayloadTooLarge) => {
                self.owes_clear = true;
                Ok(())
            }
            result => result,
        }
    }

    /// Tells the receivers to clear their caches, if an invalidation did not fit into the send
    /// queue.
    pub(super) fn retry(&mut self) -> Result<()> {
        if std::mem::take(&mut self.owes_clear) {
            self.post(None, self.format.everything())?;
        }
        Ok(())
    }

    /// Requests a receipt for the messages since the last call. Returns `None` if there were none.
    pub(super) fn confirm(&mut self) -> Option<Pending<Receipt>> {
        // Messages arrive in order, so the receipt for one more covers all earlier ones.
        let message =
            if self.owes_clear { self.format.everything() } else { self.format.nothing() };
        std::mem::take(&mut self.has_unconfirmed)
            .then(|| self.group.publish_to(&self.receivers, message, Some(CONFIRM_TIME)))
    }

    /// Handles an event, and returns the entries that may be stale now.
    pub(super) fn handle<'a>(
        &'a mut self,
        event: &'a GroupEvent,
        histories: &Histories,
    ) -> Result<Option<Entries<'a>>> {
        if let GroupEvent::Message { bytes, .. } = event {
            return Ok(self.format.decode(bytes));
        }
        if let GroupEvent::Request { id, .. } = event {
            self.group.refuse(*id, "caches respond to no requests")?;
        }
        let may_have_missed = if let GroupEvent::Member { node, joined } = event {
            self.update_member(node, *joined, histories)?
        } else {
            self.reports_losses && matches!(event, GroupEvent::Lagged { .. })
        };
        Ok(may_have_missed.then_some(Entries { cache: self.format.cache(), key: None }))
    }

    /// Handles a member that has joined or is gone. Returns whether this node may have missed its
    /// invalidations.
    fn update_member(&mut self, node: &Node, joined: bool, histories: &Histories) -> Result<bool> {
        let was_receiver = self.receivers.contains(&node.name);
        self.receivers.retain(|name| *name != node.name);
        if joined {
            self.meet(&node.name, histories)?;
            // The starter of version 0.2.0 replays no history.
            return Ok(matches!(self.format, Format::Spring));
        }
        // Neither version 0.1.0 nor the starter waits until its first invalidation has arrived.
        let is_writer = match self.format {
            Format::Common => false, // the death of a sender causes `lagged`
            Format::Single(_) => was_receiver,
            Format::Spring => true,
        };
        Ok(is_writer && node.status == NodeStatus::Dead)
    }

    /// Returns the entries that version 0.2.0 promises to clear whenever a member joins.
    pub(super) fn cleared_at_each_join(&self) -> Option<Entries<'_>> {
        let entries = Entries { cache: self.format.cache(), key: None };
        matches!(self.format, Format::Spring).then_some(entries)
    }

    /// Adds a receiver, and sends it the earlier invalidations of this process.
    fn meet(&mut self, member: &Arc<str>, histories: &Histories) -> Result<()> {
        self.receivers.push(Arc::clone(member));
        self.reports_losses = true;
        for (cache, history) in histories {
            if self.format.cache().is_none_or(|own| own == &**cache) {
                for key in history.keys() {
                    self.post(Some(member), &self.format.encode(cache, key))?;
                }
            }
        }
        Ok(())
    }
}
