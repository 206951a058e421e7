//! The two loops of `serve` on threads, for Rust, C and C++.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::thread::Builder;

use super::outcome::{Handled, PANICKED, complete};
use super::{BATCH, Concurrency};
use crate::api::error::{Error, Result};
use crate::api::event::GroupEvent;
use crate::events::queue::EventType;
use crate::limits;
use crate::messaging::group::Group;

type Ordered<'a> = &'a mut dyn FnMut(&Arc<GroupEvent>) -> Handled;

/// Calls `ordered` on this thread, and `overdue` on other threads for the requests that it would delay.
///
/// # Errors
/// Those of [`Group::serve`].
pub fn serve_on_threads(
    group: &Group,
    stop_on_error: bool,
    ordered: Ordered<'_>,
    overdue: &(dyn Fn(&Arc<GroupEvent>) -> Handled + Sync),
) -> Result<()> {
    let requests = group.dispatcher().begin(Concurrency::THREADS)?;
    let no_thread = |error| Error::busy(format!("no thread for serve: {error}"));
    std::thread::scope(|scope| {
        let start_overdue = move || {
            while let Ok(Some(event)) = requests.next_timeout(limits::WAIT)
                && let GroupEvent::Request { id, .. } | GroupEvent::SubjectRequest { id, .. } =
                    *event
            {
                let respond = move || {
                    let _ = handle(group, &event, &mut |request| overdue(request)); // it logs a failure
                };
                let thread = Builder::new().name("seafoam-answer".to_owned());
                if let Err(error) = thread.spawn_scoped(scope, respond) {
                    group.dispatcher().reject(id, Some(no_thread(error).message()));
                }
            }
        };
        let thread = Builder::new().name("seafoam-serve".to_owned());
        let started = thread.spawn_scoped(scope, start_overdue).map_err(no_thread);
        let result = started.and_then(|_| handle_all(group, stop_on_error, ordered));
        group.dispatcher().end(result.is_err());
        result
    })
}

/// Calls the handler for each event in order, until the group ends.
fn handle_all(group: &Group, stop_on_error: bool, handler: Ordered<'_>) -> Result<()> {
    let (events, mut batch) = (group.events(), Vec::new());
    // Only a read that does not block tells the dispatcher that the handlers are idle.
    while let Ok(count) = events.drain(&mut batch, BATCH) {
        if count == 0 {
            drop(events.wait_for_event(limits::WAIT)); // the next read reports an error
        }
        for event in batch.drain(..) {
            if let GroupEvent::Closed { error } = &*event {
                return error.as_deref().cloned().map_or(Ok(()), Err);
            }
            let result = handle(group, &event, handler);
            if stop_on_error && !event.is_request() {
                result?;
            }
        }
    }
    Ok(())
}

fn handle(group: &Group, event: &Arc<GroupEvent>, handler: Ordered<'_>) -> Result<()> {
    let handled = catch_unwind(AssertUnwindSafe(|| handler(event)));
    complete(group, event, handled.unwrap_or_else(|_| Err(PANICKED.to_owned())))
}
