//! Keeps the event behind a Python object, and returns its memory to the engine after use.

use std::cell::RefCell;
use std::ops::Deref;
use std::sync::Arc;

use seafoam::{AnyEvents, Event, Events};

/// Maximum number of used events that a thread collects.
const MAX_SPENT: usize = 512;

thread_local! {
    /// Used events of this thread. A reader drops its events one by one, and returns them to the
    /// engine all at once.
    static SPENT: RefCell<Vec<Arc<Event>>> = const { RefCell::new(Vec::new()) };
}

/// Keeps an event. When it is dropped, the event is collected for [`give_back`].
#[derive(PartialEq)]
pub(crate) struct Held(Option<Arc<Event>>);

/// Placeholder that is never read: a [`Held`] has no event only while it is dropped.
static NOTHING: Event = Event::Merged { members: 0 };

impl Held {
    pub(crate) const fn new(event: Arc<Event>) -> Self {
        Self(Some(event))
    }
}

impl Deref for Held {
    type Target = Event;

    fn deref(&self) -> &Event {
        self.0.as_deref().unwrap_or(&NOTHING)
    }
}

impl Drop for Held {
    fn drop(&mut self) {
        let Some(event) = self.0.take().filter(|event| Events::keeps(event)) else { return };
        // When the thread ends, the list no longer exists, and the event is dropped at once.
        let _ = SPENT.try_with(|spent| {
            let mut spent = spent.borrow_mut();
            if spent.len() < MAX_SPENT {
                spent.push(event);
            }
        });
    }
}

/// Returns the collected events of this thread to the engine.
pub(crate) fn give_back(events: &AnyEvents) {
    let AnyEvents::Cluster(events) = events else { return };
    // This cannot drop a `Held`, so the list is not borrowed twice.
    let _ = SPENT.try_with(|spent| events.recycle(&mut spent.borrow_mut()));
}
