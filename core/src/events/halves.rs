//! The order for each member, if one callback gets its `status` events and another its `node` events.
//!
//! An application that builds a table from both must not apply an old state after a newer one, even if one
//! callback is [late](super::turns). Two rules prevent that, and neither adds an event:
//!
//! - An event waits while the other half handles an earlier event about the same member. A `status`
//!   event also waits for the member's unread `node` events.
//! - If the other half has received a later event, the earlier one is updated or dropped when it is read.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::{Event, EventKind, EventKinds, Node, limits};

/// The kind of a callback that gets only one of the two kinds of events about members.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Half {
    Status,
    Node,
}

impl Half {
    pub(super) fn of(kinds: EventKinds) -> Option<Self> {
        match (kinds.contains(EventKind::Status), kinds.contains(EventKind::Node)) {
            (true, false) => Some(Self::Status),
            (false, true) => Some(Self::Node),
            _ => None,
        }
    }

    pub(super) const fn other(self) -> Self {
        match self {
            Self::Status => Self::Node,
            Self::Node => Self::Status,
        }
    }
}

/// Returns the member that a `status` or `node` event describes.
pub(super) fn member_of(event: &Event) -> Option<&Arc<Node>> {
    let (Event::Status { node, .. } | Event::Node { node }) = event else { return None };
    Some(node)
}

/// The latest state of each member that each half has received, with its turn.
#[derive(Default)]
pub(super) struct Delivered(BTreeMap<(Arc<str>, Half), (u64, Arc<Node>)>);

impl Delivered {
    /// Returns the event as a callback must get it, or `None` if it must be dropped. `has_more` returns
    /// whether that callback has a later event about a member in its queue.
    pub(super) fn deliver(
        &mut self,
        half: Half,
        turn: u64,
        event: Arc<Event>,
        has_more: impl FnOnce(&str) -> bool,
    ) -> Option<Arc<Event>> {
        let Some(node) = member_of(&event) else { return Some(event) };
        let key = |half| (Arc::clone(&node.name), half);
        let (latest_turn, latest_node) =
            self.0.entry(key(half)).or_insert_with(|| (turn, Arc::clone(node)));
        if *latest_turn < turn {
            (*latest_turn, *latest_node) = (turn, Arc::clone(node));
        }
        let Some((_, newer)) = self.0.get(&key(half.other())).filter(|(other, _)| *other > turn)
        else {
            return Some(event);
        };
        // The other half has received a later state, which this event must not undo.
        let is_running = newer.is_healthy() && newer.generation == node.generation;
        if half == Half::Node && !is_running {
            // The event would add a departed process again. The departure had its last tags.
            return None;
        }
        if !is_running || has_more(&node.name) {
            return Some(event); // a later event of the same callback replaces it
        }
        // No later event of this callback would correct the old state, so the event gets the newer
        // one.
        let node = Arc::clone(newer);
        let Event::Status { status, previous, source, .. } = &*event else {
            return Some(Arc::new(Event::Node { node }));
        };
        let (status, previous, source) = (*status, *previous, Arc::clone(source));
        Some(Arc::new(Event::Status { node, status, previous, source }))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn is_full(&self) -> bool {
        self.0.len() >= 2 * limits::STATES
    }

    pub(super) fn clear(&mut self) {
        self.0.clear();
    }
}
