//! Reads of a callback's queue, which depend on the turns of its events.

use std::sync::Arc;

use super::Inner;
use crate::events::halves::member_of;
use crate::{Event, limits};

/// The position of a queued event.
#[derive(Clone, Copy)]
pub(crate) enum Place {
    FirstPayload,
    State(usize),
}

impl Inner {
    /// Returns the turn of the next event. The last event and the report of an overflow have none.
    pub(crate) fn first_turn(&self) -> Option<u64> {
        self.first_except(|_, _| false).map(|(turn, _)| turn)
    }

    /// Returns the turn and the position of the next event, without the states that are blocked.
    pub(crate) fn first_except(
        &self,
        is_blocked: impl Fn(u64, &Event) -> bool,
    ) -> Option<(u64, Place)> {
        let index = self.states.iter().position(|(turn, _, event)| !is_blocked(*turn, event));
        let state = index.map(|index| (self.states[index].0, Place::State(index)));
        let payload = self.ring.front().map(|queued| (queued.number, Place::FirstPayload));
        payload.into_iter().chain(state).min_by_key(|(turn, _)| *turn)
    }

    /// Removes an event. The report of an overflow comes before the first payload.
    pub(crate) fn take(&mut self, place: Place) -> Option<Arc<Event>> {
        match place {
            Place::FirstPayload => self.pop_payload(),
            Place::State(0) => self.pop_state(),
            Place::State(index) => self.states.remove(index).map(|(_, _, event)| event),
        }
    }

    pub(crate) fn has_states(&self) -> bool {
        !self.states.is_empty()
    }

    pub(crate) fn has_event_about(&self, member: &str) -> bool {
        let mut members = self.states.iter().filter_map(|(_, _, event)| member_of(event));
        members.any(|node| *node.name == *member)
    }

    pub(crate) fn has_event_before(&self, turn: u64, member: &str) -> bool {
        let earlier = self.states.iter().take_while(|(number, ..)| *number < turn);
        earlier.filter_map(|(_, _, event)| member_of(event)).any(|node| *node.name == *member)
    }

    pub(crate) fn is_half_full(&self) -> bool {
        self.ring.len() > self.capacity / 2 || self.ring_bytes > limits::SUBSCRIPTION_BYTES / 2
    }

    /// Returns how many events can be read before one of a later turn than `limit`, or `usize::MAX`
    /// if no such event is queued.
    pub(crate) fn count_until(&self, limit: u64) -> usize {
        let payloads = self.ring.partition_point(|queued| queued.number <= limit);
        let states = self.states.partition_point(|(number, ..)| *number <= limit);
        if payloads + states == self.ring.len() + self.states.len() {
            return usize::MAX;
        }
        // The report of an overflow is an additional event before the first payload.
        let lagged = usize::from(self.missed > 0 && payloads > 0);
        self.returned.len() + lagged + payloads + states
    }
}
