//! The two loops of `serve` on threads, for Rust, C and C++.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::thread::{Builder, Scope};

use seafoam_os::without_signals;

use super::outcome::{Failure, Handled, PANICKED, STOPPED, complete};
use super::{BATCH, Concurrency};
use crate::api::error::{Error, Result};
use crate::api::event::GroupEvent;
use crate::events::Events;
use crate::events::queue::EventType;
use crate::limits;
use crate::messaging::group::Group;
use crate::shared::dispatch::Work;
use crate::sync::Mutex;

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
    let pool = Pool { group, requests: Mutex::new(requests), idle: AtomicUsize::new(1), overdue };
    std::thread::scope(|scope| {
        let started = pool.start_thread(scope);
        let result = started.and_then(|()| {
            group
                .shared
                .dispatch(&Work::Keys(group.id), None, || handle_all(group, stop_on_error, ordered))
        });
        group.dispatcher().end(result.is_err());
        result
    })
}

/// The threads for overdue requests. One of them reads, so that a request wakes only the thread that handles it.
struct Pool<'a> {
    group: &'a Group,
    requests: Mutex<Events<GroupEvent>>,
    /// The number of threads that read, or wait for their turn.
    idle: AtomicUsize,
    overdue: &'a (dyn Fn(&Arc<GroupEvent>) -> Handled + Sync),
}

impl Pool<'_> {
    /// Starts a thread that the caller has counted as idle.
    fn start_thread<'scope>(&'scope self, scope: &'scope Scope<'scope, '_>) -> Result<()> {
        let thread = Builder::new().name("seafoam-serve".to_owned());
        let started = thread.spawn_scoped(scope, move || self.serve(scope));
        started.map(drop).map_err(|error| Error::busy(format!("no thread for serve: {error}")))
    }

    fn serve<'scope>(&'scope self, scope: &'scope Scope<'scope, '_>) {
        let next = || self.requests.lock().next_timeout(limits::WAIT);
        while let Ok(Some(event)) = without_signals(next) {
            // A stop notice needs no action, because a thread cannot be interrupted.
            let Some(id) = event.request_id() else { continue };
            // Another thread must read meanwhile. A new one takes the place of this one in the count.
            let has_other =
                self.idle.try_update(Relaxed, Relaxed, |idle| (idle > 1).then(|| idle - 1)).is_ok();
            if !has_other && let Err(error) = self.start_thread(scope) {
                self.group.dispatcher().decline(id, error.message());
                continue;
            }
            let _logged = handle(self.group, &event, &mut |request| (self.overdue)(request));
            let has_place = |idle| (idle < Concurrency::THREADS.requests).then_some(idle + 1);
            if self.idle.try_update(Relaxed, Relaxed, has_place).is_err() {
                return;
            }
        }
    }
}

/// Calls the handler for each event in order, until the group ends.
///
/// After a failure with `stop_on_error`, it leaves the group, and only the handlers for work and state are still called:
/// the work must stop before its keys move.
fn handle_all(group: &Group, stop_on_error: bool, handler: Ordered<'_>) -> Result<()> {
    let (events, mut batch) = (group.events(), Vec::new());
    let mut outcome = Ok(());
    // Only a read that does not block tells the dispatcher that the handlers are idle.
    while let Ok(count) = events.drain(&mut batch, BATCH) {
        if count == 0 {
            drop(events.wait_for_event(limits::WAIT)); // the next read reports an error
        }
        for event in batch.drain(..) {
            if let GroupEvent::Closed { error } = &*event {
                return outcome.and(error.as_deref().cloned().map_or(Ok(()), Err));
            }
            let is_needed = matches!(*event, GroupEvent::Work { .. } | GroupEvent::State { .. });
            let result = if outcome.is_ok() || is_needed {
                handle(group, &event, handler)
            } else if let Some(id) = event.request_id() {
                group.dispatcher().decline(id, STOPPED);
                Ok(())
            } else {
                complete(group, &event, Ok(None))
            };
            if stop_on_error && !event.is_request() && outcome.is_ok() && result.is_err() {
                outcome = result;
                group.leave();
            }
        }
    }
    outcome
}

fn handle(group: &Group, event: &Arc<GroupEvent>, handler: Ordered<'_>) -> Result<()> {
    let handled = catch_unwind(AssertUnwindSafe(|| handler(event)));
    complete(group, event, handled.unwrap_or_else(|_| Err(Failure::new(PANICKED))))
}
