//! Events of clusters and of groups as one type, for the bindings of other languages.

use std::sync::Arc;
use std::time::Duration;

use crate::api::field::FlatEvent;
use crate::batch::Flat;
use crate::events::hub::Hub;
use crate::events::{Events, Wake};
use crate::shared::pending::Pending;
use crate::{Event, EventKinds, GroupEvent, Result};

/// An event of a cluster or of a group.
#[derive(Clone, PartialEq, Debug)]
pub enum AnyEvent {
    /// An event of a cluster.
    Cluster(Arc<Event>),
    /// An event of a group.
    Group(Arc<GroupEvent>),
}

impl From<Arc<Event>> for AnyEvent {
    fn from(event: Arc<Event>) -> Self {
        Self::Cluster(event)
    }
}

impl From<Arc<GroupEvent>> for AnyEvent {
    fn from(event: Arc<GroupEvent>) -> Self {
        Self::Group(event)
    }
}

impl AnyEvent {
    /// Returns whether this is the closed event.
    #[must_use]
    pub fn is_last(&self) -> bool {
        match self {
            Self::Cluster(event) => matches!(**event, Event::Closed { .. }),
            Self::Group(event) => matches!(**event, GroupEvent::Closed { .. }),
        }
    }

    fn into_cluster(self) -> Option<Arc<Event>> {
        match self {
            Self::Cluster(event) => Some(event),
            Self::Group(_) => None,
        }
    }
}

impl Flat for AnyEvent {
    fn kind_number(&self) -> u8 {
        match self {
            Self::Cluster(event) => event.kind_number(),
            Self::Group(event) => event.kind_number(),
        }
    }
    fn flat(&self) -> FlatEvent<'_> {
        match self {
            Self::Cluster(event) => event.flat(),
            Self::Group(event) => event.flat(),
        }
    }
}

/// The events of a cluster or of a group.
#[derive(Clone, Debug)]
pub enum AnyEvents {
    /// The events of a cluster.
    Cluster(Arc<Events>),
    /// The events of a group.
    Group(Arc<Events<GroupEvent>>),
}

impl From<Events> for AnyEvents {
    fn from(events: Events) -> Self {
        Self::Cluster(Arc::new(events))
    }
}

impl From<Events<GroupEvent>> for AnyEvents {
    fn from(events: Events<GroupEvent>) -> Self {
        Self::Group(Arc::new(events))
    }
}

macro_rules! of_either {
    ($events:expr, $own:ident => $call:expr) => {
        match $events {
            AnyEvents::Cluster($own) => $call,
            AnyEvents::Group($own) => $call,
        }
    };
}

impl AnyEvents {
    /// Moves up to `most` events into `into`, after waiting for the first one for `timeout`.
    ///
    /// # Errors
    /// `closed` once the closed event was read.
    pub fn drain(&self, into: &mut Vec<AnyEvent>, most: usize, timeout: Duration) -> Result<usize> {
        of_either!(self, events => events.drain_as(into, most, timeout))
    }

    /// Empties `read` and lets the engine reuse the memory of its events.
    pub fn recycle(&self, read: &mut Vec<AnyEvent>) {
        if let Self::Cluster(events) = self {
            events.recycle_as(read, AnyEvent::into_cluster);
        }
        read.clear();
    }

    /// Sets a function that is called each time the queue becomes non-empty.
    pub fn set_wake(&self, wake: Option<Wake>) {
        of_either!(self, events => events.set_wake(wake));
    }

    /// Completes when a read is due: events wait, they have ended, or the engine checks whether the
    /// application still reads.
    pub fn readable(&self) -> Pending<()> {
        of_either!(self, events => events.readable())
    }

    /// Adds kinds to the subscription. A group always has all of its kinds.
    pub fn add_kinds(&self, kinds: EventKinds) {
        if let Some(events) = self.of_cluster() {
            events.add_kinds(kinds);
        }
    }

    /// Returns the subscription, unless these are the events of a group.
    #[must_use]
    pub fn of_cluster(&self) -> Option<&Events> {
        let Self::Cluster(events) = self else { return None };
        Some(events)
    }

    /// Returns whether events wait.
    #[must_use]
    pub fn has_events(&self) -> bool {
        of_either!(self, events => events.has_events())
    }

    /// Returns whether the closed event was read.
    #[must_use]
    pub fn is_ended(&self) -> bool {
        of_either!(self, events => events.is_ended())
    }

    /// Returns whether the shutdown of the cluster with this hub ends these events.
    pub(crate) fn is_cut_off_by(&self, hub: &Arc<Hub>) -> bool {
        of_either!(self, events => Arc::ptr_eq(&events.hub, hub) && events.on_cut_off().is_some())
    }

    /// Ends the subscription. Readers receive the queued events and then the closed event.
    pub fn close(&self) {
        of_either!(self, events => events.close());
    }
}
