//! Broadcasts and messages that arrive before the application subscribes to their kind.
//!
//! The engine acknowledges a message when it arrives, and the sender then regards it as delivered.
//! An application cannot subscribe before its cluster runs, unless it uses [`crate::Prepared`]. So the
//! hub keeps the first payloads until a subscription for their kind is opened.

use std::collections::VecDeque;
use std::sync::Arc;

use crate::events::queue::EventType;
use crate::{Event, EventKind, EventKinds, limits};

/// Payloads of kinds that never had a subscription.
pub(crate) struct Early {
    /// The kinds without a subscription so far, each with the number of payloads that were dropped.
    unclaimed: Vec<(EventKind, u64)>,
    kept: VecDeque<Arc<Event>>,
    /// Size of the payloads in `kept`.
    bytes: usize,
    /// Maximum length of `kept`.
    capacity: usize,
}

impl Early {
    pub(crate) fn new(capacity: usize) -> Self {
        Self {
            unclaimed: vec![(EventKind::Broadcast, 0), (EventKind::Message, 0)],
            kept: VecDeque::new(),
            bytes: 0,
            capacity,
        }
    }

    /// Drops all payloads, and only counts later ones.
    pub(crate) fn expire(&mut self) {
        self.capacity = 0;
        self.trim();
        self.kept = VecDeque::new();
    }

    /// Returns whether each kind has had a subscription, so that no payload needs to be kept.
    pub(crate) fn is_done(&self) -> bool {
        self.unclaimed.is_empty()
    }

    /// Returns whether payloads are only counted.
    pub(crate) fn is_expired(&self) -> bool {
        self.capacity == 0
    }

    /// Counts a payload that is dropped, unless its kind has had a subscription.
    pub(crate) fn miss(&mut self, kind: EventKind) {
        if let Some((_, missed)) = self.unclaimed.iter_mut().find(|(own, _)| *own == kind) {
            *missed += 1;
        }
    }

    /// Keeps the event if it is a payload of a kind that has had no subscription.
    pub(crate) fn keep(&mut self, event: &Arc<Event>) {
        if self.unclaimed.iter().any(|(kind, _)| *kind == event.kind()) {
            self.bytes += event.payload_bytes();
            self.kept.push_back(Arc::clone(event));
            self.trim();
        }
    }

    /// Drops the oldest payloads until both limits are met, and counts them as missed.
    fn trim(&mut self) {
        while self.kept.len() > self.capacity || self.bytes > limits::SUBSCRIPTION_BYTES {
            let Some(event) = self.kept.pop_front() else { break };
            self.bytes -= event.payload_bytes();
            self.miss(event.kind());
        }
    }

    /// Returns the payloads of these kinds for their first subscription: the number of those that
    /// were dropped, and the others in order.
    pub(crate) fn claim(&mut self, kinds: EventKinds) -> (u64, Vec<Arc<Event>>) {
        let claimed = self.unclaimed.extract_if(.., |(kind, _)| kinds.contains(*kind));
        let missed = claimed.map(|(_, missed)| missed).sum();
        let (first, rest) =
            self.kept.drain(..).partition::<Vec<_>, _>(|event| kinds.contains(event.kind()));
        self.kept = rest.into();
        self.bytes = self.kept.iter().map(|event| event.payload_bytes()).sum();
        (missed, first)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::NodeStatus;
    use crate::events::hub::Hub;
    use crate::events::tests::{all, broadcast, node, open};

    fn running(capacity: usize) -> Arc<Hub> {
        let hub = Arc::new(Hub::default());
        hub.begin(capacity, &[]);
        hub
    }

    fn message(number: u8, length: usize) -> Event {
        let sender = node("sender", NodeStatus::Alive);
        Event::Message { sender, bytes: vec![number; length].into() }
    }

    fn lagged(missed: u64) -> Arc<Event> {
        Arc::new(Event::Lagged { missed })
    }

    #[test]
    fn payloads_wait_for_the_first_subscription_to_their_kind() {
        let hub = running(8);
        hub.publish([message(1, 1), broadcast(2, 1), message(3, 1)]);
        let broadcasts = open(&hub, EventKinds::of(&[EventKind::Broadcast]), 8);
        hub.publish_one(message(4, 1));
        let first = open(&hub, EventKinds::ALL, 8);
        assert_eq!(all(&broadcasts), [Arc::new(broadcast(2, 1))]);
        assert_eq!(all(&first), [1, 3, 4].map(|number| Arc::new(message(number, 1))));
        assert_eq!(all(&open(&hub, EventKinds::ALL, 8)), []);
        assert_eq!(hub.lost(), 0);
    }

    #[test]
    fn adding_a_kind_to_a_subscription_delivers_its_earlier_payloads() {
        let hub = running(8);
        let events = open(&hub, EventKinds::of(&[EventKind::Status]), 8);
        hub.publish([message(1, 1), broadcast(2, 1)]);
        assert_eq!(all(&events), []);
        events.add_kinds(EventKinds::of(&[EventKind::Message]));
        hub.publish([message(3, 1), broadcast(4, 1)]);
        assert_eq!(all(&events), [1, 3].map(|number| Arc::new(message(number, 1))));
    }

    #[test]
    fn payloads_beyond_the_capacity_are_reported_as_lagged_once() {
        let hub = running(2);
        hub.publish([message(1, 1), broadcast(2, 1), broadcast(3, 1), broadcast(4, 1)]);
        assert_eq!(hub.lost(), 0, "nobody has asked for it");
        let messages = open(&hub, EventKinds::of(&[EventKind::Message]), 8);
        assert_eq!(all(&messages), [lagged(1)]);
        let others = open(&hub, EventKinds::ALL, 8);
        let kept = [3, 4].map(|index| Arc::new(broadcast(index, 1)));
        assert_eq!(all(&others), [&[lagged(1)], &kept[..]].concat());
        assert_eq!(hub.lost(), 2);
    }

    #[test]
    fn the_size_of_all_payloads_is_limited() {
        let hub = running(1000);
        let half = limits::SUBSCRIPTION_BYTES / 2;
        hub.publish([message(1, half), message(2, half), message(3, 1)]);
        let read = all(&open(&hub, EventKinds::ALL, 1000));
        assert_eq!(read.len(), 3);
        assert_eq!((&read[0], &*read[2]), (&lagged(1), &message(3, 1)));
    }

    #[test]
    fn payloads_are_only_counted_after_the_time_limit() {
        let hub = running(8);
        hub.publish([message(1, 1), broadcast(2, 1)]);
        hub.expire_early();
        hub.publish([message(3, 1)]);
        let messages = open(&hub, EventKinds::of(&[EventKind::Message]), 8);
        hub.publish([message(4, 1), broadcast(5, 1)]);
        assert_eq!(all(&messages), [lagged(2), Arc::new(message(4, 1))]);
    }
}
