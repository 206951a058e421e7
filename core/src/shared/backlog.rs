//! What the application sends before the [first search](super::search) has ended.
//!
//! The engine sends to the members that it knows. So messages wait here, in order, until it knows them. A call that
//! waits too long fails, and its message is withdrawn. Other messages wait until the node leaves or closes, which
//! then reports them.

use std::collections::BTreeSet;
use std::mem;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use seafoam_proto::{Engine, Time};

use super::calls::Calls;
use super::outgoing::Outgoing;
use super::search::patience;
use crate::sync::Mutex;
use crate::{Error, Result, limits};

/// Bytes that each entry counts for in addition to its content.
const ENTRY_BYTES: usize = 256;
/// Minimum interval between two searches for calls that have timed out. Each one reads all entries.
const EXPIRY_INTERVAL: Duration = Duration::from_millis(10);

/// The entries that were not sent. They must be reported without locks.
#[derive(Default)]
pub(super) struct Unsent {
    /// The calls that fail, by their tickets.
    pub(super) calls: Vec<(u64, Error)>,
    /// Describes the messages that are lost.
    pub(super) loss: Option<String>,
}

#[derive(Default)]
pub(crate) struct Backlog {
    /// Whether messages go to the engine directly. Set under the engine's lock, so that none overtakes the entries.
    is_closed: AtomicBool,
    state: Mutex<State>,
    /// The groups whose messages also wait for the node's name. Others fail with `conflict` meanwhile.
    patient_groups: Mutex<BTreeSet<Arc<str>>>,
}

#[derive(Default)]
struct State {
    entries: Vec<Entry>,
    usage: Usage,
    /// The names of the groups that have entries.
    groups: BTreeSet<Arc<str>>,
    /// When the next call times out.
    expiry: Option<Time>,
}

struct Entry {
    outgoing: Outgoing<'static>,
    /// The name of its group. The id becomes invalid if the application leaves the group.
    group: Option<Arc<str>>,
    /// The ticket of its call, if that has a result to wait for.
    ticket: Option<u64>,
    timeout: Option<Duration>,
    /// When the entry was added.
    since: Time,
}

/// The capacity that the entries need in the engine's queues, which must accept all of them together.
#[derive(Clone, Copy, Default)]
struct Usage {
    bytes: usize,
    broadcasts: usize,
    broadcast_bytes: usize,
    receipts: usize,
}

impl Usage {
    fn with(mut self, entry: &Entry) -> Self {
        self.bytes += entry.outgoing.size() + ENTRY_BYTES;
        if let Outgoing::Broadcast(bytes) = &entry.outgoing {
            self.broadcasts += 1;
            self.broadcast_bytes += bytes.len();
            self.receipts += usize::from(entry.ticket.is_some());
        }
        self
    }

    const fn fits(self) -> bool {
        self.bytes <= limits::GROUP_QUEUE_BYTES
            && self.broadcasts <= limits::BROADCAST_QUEUE
            && self.broadcast_bytes <= limits::BROADCAST_QUEUE_BYTES
            && self.receipts <= limits::RECEIPTS
    }
}

impl Entry {
    const fn is_broadcast(&self) -> bool {
        matches!(self.outgoing, Outgoing::Broadcast(_))
    }

    fn is_in(&self, groups: &BTreeSet<Arc<str>>) -> bool {
        self.group.as_ref().is_some_and(|group| groups.contains(group))
    }

    /// Returns the ticket of its call, if the application still waits for that.
    fn waiting_call(&self, calls: &Calls) -> Option<u64> {
        self.ticket.filter(|ticket| calls.is_waiting(*ticket))
    }

    /// Returns when its call times out.
    fn deadline(&self) -> Time {
        self.since + patience(self.timeout)
    }

    /// Sends the entry. `rejoined` collects the groups that the node joins only for that.
    fn send(&mut self, engine: &mut Engine, now: Time, rejoined: &mut Vec<u64>) -> Result<()> {
        if let (Outgoing::InGroup(id, _), Some(name)) = (&mut self.outgoing, &self.group) {
            *id = match engine.group_for_sending(name) {
                Some(id) => id,
                None => {
                    engine.join_group_for_sending(now, name).inspect(|id| rejoined.push(*id))?
                }
            };
        }
        let rest = self.timeout.map(|timeout| timeout.saturating_sub(now.since(self.since)));
        self.outgoing.send(engine, now, self.ticket, rest)
    }
}

impl State {
    /// Adds an entry, and returns whether it times out before all others.
    fn push(&mut self, entry: Entry, is_awaited: bool) -> bool {
        let deadline = entry.deadline();
        let is_earliest = is_awaited && self.expiry.is_none_or(|expiry| deadline < expiry);
        if is_earliest {
            self.expiry = Some(deadline);
        }
        self.usage = self.usage.with(&entry);
        self.groups.extend(entry.group.clone());
        self.entries.push(entry);
        is_earliest
    }

    /// Removes the entries whose calls have timed out, or those of all calls if there is a `conflict`, which
    /// does not apply to the `patient` groups.
    fn withdraw_calls(
        &mut self,
        now: Time,
        calls: &Calls,
        why: &str,
        conflict: Option<&Error>,
        patient: &BTreeSet<Arc<str>>,
    ) -> Vec<(u64, Error)> {
        let entries = mem::take(self).entries;
        // A broadcast without a call has returned its label, so those before it must keep their indexes.
        let last_labelled =
            entries.iter().rposition(|entry| entry.is_broadcast() && entry.ticket.is_none());
        let mut failures = Vec::new();
        for (position, entry) in entries.into_iter().enumerate() {
            let call = entry.waiting_call(calls);
            let conflict = conflict.filter(|_| !entry.is_in(patient));
            let is_before_labelled = last_labelled.is_some_and(|last| position < last);
            let must_fail = conflict.is_some() || entry.deadline() <= now;
            match call.filter(|_| must_fail) {
                Some(ticket) if entry.is_broadcast() && is_before_labelled => {
                    let text = format!("the broadcast is still queued: {why}");
                    failures.push((ticket, Error::timeout(text)));
                    self.push(entry, false);
                }
                Some(ticket) => {
                    let millis = patience(entry.timeout).as_millis();
                    let text = format!("nothing was sent within {millis} ms: {why}");
                    let error = conflict.cloned().unwrap_or_else(|| Error::timeout(text));
                    failures.push((ticket, error));
                }
                // Cancelling a call ends a request, but a message is still delivered.
                None if call.is_none() && entry.outgoing.is_request() => {}
                None => {
                    self.push(entry, call.is_some());
                }
            }
        }
        failures
    }
}

impl Backlog {
    /// Returns whether messages wait for the first search.
    pub(crate) fn is_open(&self) -> bool {
        !self.is_closed.load(Ordering::Acquire)
    }

    pub(crate) fn add_patient_group(&self, name: Arc<str>) {
        self.patient_groups.lock().insert(name);
    }

    /// Returns the index that the next broadcast will have, after those that wait.
    pub(super) fn next_broadcast_index(&self, engine: &Engine) -> u32 {
        let waiting = self.state.lock().usage.broadcasts;
        engine.next_broadcast_index().wrapping_add(waiting as u32)
    }

    /// Passes a message or request to the engine, or lets it wait. Returns whether its call now times out before
    /// all others. `why` explains the wait.
    pub(super) fn submit(
        &self,
        engine: &mut Engine,
        now: Time,
        outgoing: Outgoing<'_>,
        (ticket, timeout): (Option<u64>, Option<Duration>),
        why: &dyn Fn() -> String,
    ) -> Result<bool> {
        if !self.is_open() {
            return outgoing.send(engine, now, ticket, timeout).map(|()| false);
        }
        let group = outgoing.check(engine)?;
        if !group.as_ref().is_some_and(|group| self.patient_groups.lock().contains(group)) {
            engine.check_may_send()?;
        }
        let mut state = self.state.lock();
        // A message must not overtake the waiting ones of its group.
        let is_behind = group.as_ref().is_some_and(|group| state.groups.contains(group));
        if !is_behind && outgoing.has_known_receivers(engine) {
            return outgoing.send(engine, now, ticket, timeout).map(|()| false);
        }
        let entry = Entry { outgoing: outgoing.into_owned(), group, ticket, timeout, since: now };
        // An empty backlog accepts a message of any size, as the engine's queues do.
        if !state.entries.is_empty() && !state.usage.with(&entry).fits() {
            let (count, why) = (state.entries.len(), why());
            let text =
                format!("nothing was sent, because the queue is full with {count} messages: {why}");
            return Err(Error::busy(text));
        }
        engine.set_has_backlog(true);
        Ok(state.push(entry, ticket.is_some()))
    }

    /// Accepts no more entries, and returns the present ones.
    fn close(&self, engine: &mut Engine) -> Vec<Entry> {
        self.is_closed.store(true, Ordering::Release);
        engine.set_has_backlog(false);
        mem::take(&mut *self.state.lock()).entries
    }

    /// Closes the backlog, and sends its entries.
    pub(super) fn send_all(&self, engine: &mut Engine, now: Time, calls: &Calls) -> Unsent {
        let (mut unsent, mut rejoined) = (Unsent::default(), Vec::new());
        engine.set_searching(false);
        for mut entry in self.close(engine) {
            let call = entry.waiting_call(calls);
            if call.is_none() && entry.outgoing.is_request() {
                continue;
            }
            match (entry.send(engine, now, &mut rejoined), call) {
                (Ok(()), _) => {}
                (Err(error), Some(ticket)) => unsent.calls.push((ticket, error)),
                (Err(error), None) => {
                    unsent.loss =
                        Some(format!("queued messages were not sent: {}", error.message()));
                }
            }
        }
        for group in rejoined {
            engine.release_group(now, group, false);
        }
        unsent
    }

    /// Withdraws the calls that have timed out, or all calls if another process has the name. Also returns when the
    /// next one times out.
    pub(super) fn expire(
        &self,
        engine: &mut Engine,
        now: Time,
        calls: &Calls,
        why: &str,
    ) -> (Unsent, Time) {
        let (mut state, conflict) = (self.state.lock(), engine.check_may_send().err());
        let mut unsent = Unsent::default();
        if state.expiry.is_some_and(|expiry| expiry <= now || conflict.is_some()) {
            let patient = self.patient_groups.lock();
            unsent.calls = state.withdraw_calls(now, calls, why, conflict.as_ref(), &patient);
            state.expiry = state.expiry.map(|expiry| expiry.max(now + EXPIRY_INTERVAL));
            engine.set_has_backlog(!state.entries.is_empty());
        }
        (unsent, state.expiry.unwrap_or(Time::NEVER))
    }

    /// Closes the backlog, and drops its entries.
    pub(super) fn discard(&self, engine: &mut Engine, why: &str) -> Unsent {
        let entries = self.close(engine);
        let error =
            Error::closed_because(format!("nothing was sent before the node has ended: {why}"));
        let calls = entries.iter().filter_map(|entry| Some((entry.ticket?, error.clone())));
        let count = entries.iter().filter(|entry| !entry.outgoing.is_request()).count();
        let loss = (count > 0).then(|| format!("{count} queued messages were not sent: {why}"));
        Unsent { calls: calls.collect(), loss }
    }
}
