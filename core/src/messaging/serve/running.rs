//! The requests whose handlers are running, and what these handlers wait for.

use std::collections::HashMap;
use std::task::{Poll, Waker};

use crate::api::error::Error;
use crate::api::headers::Headers;
use crate::events::hook::call_hook;
use crate::shared::pending::{Pending, Promise, pending};

/// The error of a handler's call after its request has been cancelled.
pub(super) fn cancelled() -> Error {
    Error::closed_because("the request was cancelled, has expired, or has ended")
}

#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum Cancellation {
    #[default]
    None,
    Unseen,
    /// The handler has learned of it, so its failure is expected.
    Seen,
}

/// A request in progress. Dropping one of its promises fails that wait with `closed`.
#[derive(Default)]
struct Entry {
    bytes: usize,
    is_replacement: bool,
    is_abandoned: bool,
    cancellation: Cancellation,
    room_waits: Vec<Promise<()>>,
    cancellation_waits: Vec<Promise<()>>,
    /// The task of an async handler that has awaited something.
    task: Option<Waker>,
    response_headers: Headers,
}

impl Entry {
    /// Returns whether the request is cancelled, for an answer to its handler.
    fn report_cancellation(&mut self) -> bool {
        if self.cancellation == Cancellation::Unseen {
            self.cancellation = Cancellation::Seen;
        }
        self.cancellation == Cancellation::Seen
    }

    fn is_waiting(&self) -> bool {
        self.room_waits.iter().chain(&self.cancellation_waits).any(|wait| !wait.is_abandoned())
    }

    fn interrupt(&mut self) {
        self.cancellation = Cancellation::Seen;
        self.room_waits.clear();
        self.cancellation_waits.clear();
    }

    fn cancel(&mut self) {
        self.cancellation =
            if self.is_waiting() { Cancellation::Seen } else { Cancellation::Unseen };
        self.room_waits.drain(..).for_each(|wait| wait.deliver(Err(cancelled())));
        self.cancellation_waits.drain(..).for_each(|wait| wait.deliver(Ok(())));
        self.task.take().into_iter().for_each(|task| call_hook(|| task.wake()));
    }
}

fn add_wait(waits: &mut Vec<Promise<()>>) -> Pending<()> {
    waits.retain(|wait| !wait.is_abandoned());
    let (promise, pending) = pending();
    waits.push(promise);
    pending
}

/// The requests in progress, by their ids.
#[derive(Default)]
pub(super) struct Running {
    entries: HashMap<u64, Entry>,
    bytes: usize,
    /// The number of requests that have started in place of a blocked handler.
    replacements: usize,
    /// The number of requests whose callers have given up.
    stopped: usize,
}

impl Running {
    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(super) const fn bytes(&self) -> usize {
        self.bytes
    }

    pub(super) const fn replacements(&self) -> usize {
        self.replacements
    }

    pub(super) fn is_all_stopped(&self) -> bool {
        self.stopped == self.len()
    }

    pub(super) fn contains(&self, id: u64) -> bool {
        self.entries.contains_key(&id)
    }

    pub(super) fn add(&mut self, id: u64, bytes: usize, is_replacement: bool) {
        self.entries.insert(id, Entry { bytes, is_replacement, ..Entry::default() });
        self.bytes += bytes;
        self.replacements += usize::from(is_replacement);
    }

    /// Returns false if the id is not that of a request in progress.
    pub(super) fn remove(&mut self, id: u64) -> bool {
        let Some(entry) = self.entries.remove(&id) else { return false };
        self.bytes -= entry.bytes;
        self.replacements -= usize::from(entry.is_replacement);
        self.stopped -= usize::from(entry.is_abandoned);
        true
    }

    /// Returns false if the request is not in progress, or has been cancelled before.
    pub(super) fn cancel(&mut self, id: u64) -> bool {
        let entry = self.entries.get_mut(&id);
        let Some(entry) = entry.filter(|entry| entry.cancellation == Cancellation::None) else {
            return false;
        };
        entry.cancel();
        entry.is_abandoned = true;
        self.stopped += 1;
        true
    }

    /// Cancels all requests, because `serve` is over.
    pub(super) fn cancel_all(&mut self) {
        let entries = self.entries.values_mut();
        entries.filter(|entry| entry.cancellation == Cancellation::None).for_each(Entry::cancel);
    }

    /// Returns whether the handler of a request may have been told to stop.
    pub(super) fn is_stopped(&self, id: u64) -> bool {
        self.entries.get(&id).is_some_and(|entry| entry.cancellation != Cancellation::None)
    }

    /// Does nothing unless the request is in progress.
    pub(super) fn set_response_headers(&mut self, id: u64, headers: Headers) {
        if let Some(entry) = self.entries.get_mut(&id) {
            entry.response_headers = headers;
        }
    }

    /// Returns the headers for the reply to an event, or `None` if its handler may have been told to stop.
    pub(super) fn response_headers(&self, id: u64) -> Option<Headers> {
        self.entries.get(&id).map_or(Some(Headers::NONE), |entry| {
            (entry.cancellation == Cancellation::None).then(|| entry.response_headers.clone())
        })
    }

    /// Ends the waits of all handlers, because the cluster has closed. Other handlers go on.
    pub(super) fn end_waits(&mut self) {
        self.entries.values_mut().filter(|entry| entry.is_waiting()).for_each(Entry::interrupt);
    }

    /// Notes that a handler has been told to stop, because the cluster has closed.
    pub(super) fn interrupt(&mut self, id: u64) {
        self.entries.get_mut(&id).into_iter().for_each(Entry::interrupt);
    }

    /// Returns whether a request is cancelled, for an answer to its handler.
    pub(super) fn report_cancellation(&mut self, id: u64) -> bool {
        self.entries.get_mut(&id).is_some_and(Entry::report_cancellation)
    }

    pub(super) fn has_seen_cancellation(&self, id: u64) -> bool {
        self.entries.get(&id).is_some_and(|entry| entry.cancellation == Cancellation::Seen)
    }

    pub(super) fn poll_cancellation(&mut self, id: u64, task: &Waker) -> Poll<()> {
        let Some(entry) = self.entries.get_mut(&id) else { return Poll::Pending };
        if entry.report_cancellation() {
            return Poll::Ready(());
        }
        entry.task = Some(task.clone());
        Poll::Pending
    }

    pub(super) fn await_cancellation(&mut self, id: u64) -> Pending<()> {
        let Some(entry) = self.entries.get_mut(&id) else {
            return Pending::ready(Err(cancelled()));
        };
        if entry.report_cancellation() {
            return Pending::ready(Ok(()));
        }
        add_wait(&mut entry.cancellation_waits)
    }

    pub(super) fn await_room(&mut self, id: u64) -> Pending<()> {
        let Some(entry) = self.entries.get_mut(&id) else {
            return Pending::ready(Err(cancelled()));
        };
        if entry.report_cancellation() {
            return Pending::ready(Err(cancelled()));
        }
        add_wait(&mut entry.room_waits)
    }

    pub(super) fn grant_room(&mut self, id: u64) {
        if let Some(entry) = self.entries.get_mut(&id) {
            entry.room_waits.drain(..).for_each(|wait| wait.deliver(Ok(())));
        }
    }

    /// Returns the number of handlers that wait for the reader of their stream.
    pub(super) fn count_stalled(&self) -> usize {
        self.entries.values().filter(|entry| !entry.room_waits.is_empty()).count()
    }
}
