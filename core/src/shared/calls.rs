//! The table of calls that wait for a reply of the engine.
//!
//! A call gets a ticket, which it passes to the engine with its command and which the engine returns
//! with the outcome. The engine limits the number of these calls and their duration.

use std::cell::RefCell;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use seafoam_proto::Ordered;
use seafoam_proto::unstable::{Finding, MapReply};

use crate::api::work::WorkReport;
use crate::events::queue::Queue;
use crate::messaging::presence::PresenceEntry;
use crate::shared::cancellation::{Cancellations, Canceller};
use crate::shared::pending::Promise;
use crate::sync::Mutex;
use crate::{
    Error, GroupEvent, Label, LockRecord, MapChanges, MapCounter, MapEntry, MemberKeys, Receipt,
    Result, TaskRecord, limits,
};

/// A waiting call, with the destination of its result.
pub(crate) enum Call {
    /// A ping, and the node as the application named it.
    Ping(Promise<f64>, Arc<str>),
    /// A message to one node or one member of a group, and its receiver.
    Send(Promise<()>, Arc<str>),
    /// A broadcast, or a message to several members of a group.
    Receipt(Promise<Receipt>),
    /// Messages to a group that were published one after the other. The engine reports on all at once.
    Receipts(Vec<Promise<Receipt>>),
    /// A request to one member of a group.
    Request(Promise<Arc<[u8]>>),
    RequestEvent(Promise<GroupEvent>),
    /// A request whose answers arrive as events.
    Ask(Arc<Queue<GroupEvent>>),
    /// A request whose response arrives in parts.
    Stream(Arc<Queue<GroupEvent>>),
    /// A new subscription or presence entry, or a call of `ready`.
    Change(Promise<()>),
    /// A list of presence entries, with those that have arrived.
    Presence(Promise<Vec<PresenceEntry>>, RefCell<Vec<PresenceEntry>>),
    Claim(Promise<bool>),
    /// The lookup or release of a claim.
    Lookup(Promise<Option<Duration>>),
    Tasks(Promise<Vec<TaskRecord>>),
    RemoveTask(Promise<bool>),
    Locks(Promise<Vec<LockRecord>>),
    ReleaseLock(Promise<Option<LockRecord>>),
    Keys(Promise<Vec<MemberKeys>>),
    Work(Promise<WorkReport>),
    /// A resignation, or a transfer of the lead.
    Resign(Promise<()>),
    MapEntry(Promise<Option<MapEntry>>),
    MapVersion(Promise<Option<u64>>),
    MapCounter(Promise<MapCounter>),
    MapChanges(Promise<MapChanges>),
    /// One key of a call for several keys of a map.
    MapKey(OnMapReply),
}

/// Function that receives the outcome of a call. It runs without locks, on any thread, and must not call the engine.
pub(crate) type OnMapReply = Box<dyn FnOnce(Result<MapReply>) + Send>;

/// The outcome that the engine reports for a ticket.
pub(crate) enum Reply {
    /// The round-trip time in milliseconds, or `None` after the timeout.
    Pong(Option<f64>),
    Sent {
        acknowledged: bool,
        is_member_gone: bool,
    },
    Receipt(Receipt),
    /// A receipt that lacks a member which has died, has left or is unreachable.
    ReceiptWithoutMember(Receipt),
    /// One answer to a request. There is no event if the group has no member to ask.
    Answer {
        event: Option<GroupEvent>,
        is_last: bool,
    },
    Claimed(Result<bool>),
    Found(Finding),
    Map(MapReply),
    Keys(Result<Vec<MemberKeys>>),
    Work(Box<WorkReport>),
    Resigned {
        done: bool,
    },
    /// The command was refused, or the cluster has closed.
    Failed(Error),
}

impl Call {
    pub(crate) fn presence(promise: Promise<Vec<PresenceEntry>>) -> Self {
        Self::Presence(promise, RefCell::default())
    }

    pub(crate) fn send(node: &str) -> impl FnOnce(Promise<()>) -> Self {
        move |promise| Self::Send(promise, node.into())
    }

    /// Returns whether this is a request to members of a group.
    pub(super) const fn is_request(&self) -> bool {
        matches!(self, Self::Request(_) | Self::RequestEvent(_) | Self::Ask(_) | Self::Stream(_))
    }

    /// Converts the engine's final reply to the result of this call, and delivers it.
    fn complete(self, reply: Reply) {
        match (self, reply) {
            (Self::Ping(promise, to), Reply::Pong(millis)) => {
                promise.deliver(millis.ok_or_else(|| no_pong(&to)));
            }
            (
                Self::Send(promise, to),
                Reply::Sent { is_member_gone: true, .. } | Reply::ReceiptWithoutMember(_),
            ) => {
                promise.deliver(Err(member_gone(&to)));
            }
            (Self::Send(promise, to), Reply::Sent { acknowledged, .. }) => {
                promise.deliver(ensure(acknowledged, || not_acknowledged(&to)));
            }
            (call, Reply::ReceiptWithoutMember(receipt)) => call.complete(Reply::Receipt(receipt)),
            (Self::Send(promise, to), Reply::Receipt(receipt)) => {
                promise.deliver(ensure(receipt.is_complete(), || no_room(&to)));
            }
            (Self::Receipt(promise), Reply::Receipt(receipt)) => promise.deliver(Ok(receipt)),
            (Self::Receipts(promises), Reply::Receipt(last)) => deliver_receipts(promises, last),
            (
                Self::Request(promise),
                Reply::Answer { event: Some(GroupEvent::Answer { bytes, error, .. }), .. },
            ) => {
                promise.deliver(
                    error.map_or_else(|| Ok(bytes.into()), |error| Err(Error::clone(&error))),
                );
            }
            (Self::RequestEvent(promise), Reply::Answer { event: Some(event), .. }) => {
                if let GroupEvent::Answer { error: Some(error), .. } = &event {
                    return promise.deliver(Err(Error::clone(error)));
                }
                promise.deliver(Ok(event));
            }
            (Self::Ask(queue), Reply::Answer { event, .. }) => {
                let end = GroupEvent::Closed { error: None };
                queue.push(event.into_iter().chain([end]).map(Arc::new));
            }
            (
                Self::Stream(queue),
                Reply::Answer { event: Some(end @ GroupEvent::Closed { .. }), .. },
            ) => queue.push([Arc::new(end)]),
            (Self::Change(promise), Reply::Sent { acknowledged, .. }) => {
                promise.deliver(ensure(acknowledged, left_group));
            }
            (Self::Presence(promise, entries), Reply::Answer { event, .. }) => {
                promise
                    .deliver(event.map_or(Ok(entries.into_inner()), |_closed| Err(left_group())));
            }
            (Self::Claim(promise), Reply::Claimed(result)) => promise.deliver(result),
            (Self::Lookup(promise), Reply::Found(Finding::Claim(left))) => {
                promise.deliver(Ok(left));
            }
            (Self::Tasks(promise), Reply::Found(Finding::Tasks(all))) => promise.deliver(Ok(all)),
            (Self::RemoveTask(promise), Reply::Found(Finding::Removed(has_existed))) => {
                promise.deliver(Ok(has_existed));
            }
            (Self::Locks(promise), Reply::Found(Finding::Locks(all))) => promise.deliver(Ok(all)),
            (Self::ReleaseLock(promise), Reply::Found(Finding::Released(lock))) => {
                promise.deliver(Ok(lock));
            }
            (Self::Keys(promise), Reply::Keys(result)) => promise.deliver(result),
            (Self::Work(promise), Reply::Work(report)) => promise.deliver(Ok(*report)),
            (Self::Resign(promise), Reply::Resigned { done }) => {
                promise.deliver(ensure(done, no_successor));
            }
            (call, Reply::Map(reply)) => call.complete_for_map(reply),
            (call, Reply::Failed(error)) => call.fail(&error),
            (call, _) => call.fail(&wrong_reply()),
        }
    }

    fn complete_for_map(self, reply: MapReply) {
        match (self, reply) {
            (Self::Change(promise), MapReply::Ready) => promise.deliver(Ok(())),
            (Self::MapEntry(promise), MapReply::Entry(entry)) => promise.deliver(Ok(entry)),
            (Self::MapVersion(promise), MapReply::Version(version)) => promise.deliver(Ok(version)),
            (Self::MapCounter(promise), MapReply::Counter(counter)) => promise.deliver(Ok(counter)),
            (Self::MapChanges(promise), MapReply::Changes(changes)) => promise.deliver(Ok(changes)),
            (Self::MapKey(receive), reply) => receive(Ok(reply)),
            (call, _) => call.fail(&wrong_reply()),
        }
    }

    /// Ends the call without a result.
    fn fail(self, reason: &Error) {
        let error = || reason.clone();
        match self {
            Self::Ping(promise, _) => promise.deliver(Err(error())),
            Self::Send(promise, _) | Self::Resign(promise) | Self::Change(promise) => {
                promise.deliver(Err(error()));
            }
            Self::Receipt(promise) => promise.deliver(Err(error())),
            Self::Receipts(promises) => {
                promises.into_iter().for_each(|promise| promise.deliver(Err(error())));
            }
            Self::Request(promise) => promise.deliver(Err(error())),
            Self::RequestEvent(promise) => promise.deliver(Err(error())),
            Self::Presence(promise, _) => promise.deliver(Err(error())),
            Self::Claim(promise) | Self::RemoveTask(promise) => promise.deliver(Err(error())),
            Self::Locks(promise) => promise.deliver(Err(error())),
            Self::ReleaseLock(promise) => promise.deliver(Err(error())),
            Self::Lookup(promise) => promise.deliver(Err(error())),
            Self::Tasks(promise) => promise.deliver(Err(error())),
            Self::Keys(promise) => promise.deliver(Err(error())),
            Self::Work(promise) => promise.deliver(Err(error())),
            Self::MapEntry(promise) => promise.deliver(Err(error())),
            Self::MapVersion(promise) => promise.deliver(Err(error())),
            Self::MapCounter(promise) => promise.deliver(Err(error())),
            Self::MapChanges(promise) => promise.deliver(Err(error())),
            Self::MapKey(receive) => receive(Err(error())),
            Self::Ask(queue) | Self::Stream(queue) => {
                queue.push([Arc::new(GroupEvent::Closed { error: Some(Arc::new(error())) })]);
            }
        }
    }
}

/// The waiting calls of one cluster, by ticket.
#[derive(Default)]
pub(crate) struct Calls {
    next_ticket: AtomicU64,
    state: Mutex<State>,
    pub(crate) cancellations: Arc<Cancellations>,
}

#[derive(Default)]
struct State {
    waiting: Ordered<u64, Call>,
    /// Reason why the cluster is closed, once it is. No call can wait after that.
    closed: Option<Error>,
    /// The tickets of the calls that have failed for that reason, which the engine still has.
    closed_tickets: Vec<u64>,
}

impl Calls {
    /// Returns a ticket that no call waits for.
    pub(crate) fn ticket(&self) -> u64 {
        self.next_ticket.fetch_add(1, Ordering::Relaxed)
    }

    /// Adds a call and returns its ticket. The call fails immediately if the cluster has closed.
    pub(crate) fn add(&self, call: Call) -> u64 {
        let ticket = self.ticket();
        self.insert(ticket, call);
        ticket
    }

    /// Returns the number of requests to members of groups that await a response.
    pub(crate) fn count_requests(&self) -> usize {
        self.state.lock().waiting.values().filter(|call| call.is_request()).count()
    }

    /// Adds a call whose results arrive as events. Returns its ticket and their queue.
    pub(crate) fn add_queue(&self) -> (u64, Arc<Queue<GroupEvent>>) {
        let (ticket, mut queue) = (self.ticket(), Queue::lossless(None));
        queue.canceller = Some(self.canceller(ticket).urgent());
        let queue = Arc::new(queue);
        self.insert(ticket, Call::Ask(Arc::clone(&queue)));
        (ticket, queue)
    }

    /// Adds a call that has a [`ticket`](Self::ticket).
    pub(crate) fn insert(&self, ticket: u64, call: Call) {
        let mut state = self.state.lock();
        match state.closed.clone() {
            None => state.waiting.insert(ticket, call),
            Some(reason) => {
                drop(state);
                call.fail(&reason);
            }
        }
    }

    /// Returns whether the application still waits for the call with this ticket.
    pub(super) fn is_waiting(&self, ticket: u64) -> bool {
        self.state.lock().waiting.get(ticket).is_some()
    }

    pub(crate) fn canceller(&self, ticket: u64) -> Canceller {
        self.cancellations.canceller(ticket)
    }

    /// Removes cancelled calls, and returns their tickets for the engine. Must run without locks.
    pub(crate) fn remove_cancelled(&self) -> Vec<u64> {
        let mut tickets = self.cancellations.take();
        tickets.retain(|ticket| {
            let call = self.state.lock().waiting.remove(*ticket);
            call.is_some() // it is dropped without the lock, because a queue owns a wake function
        });
        tickets
    }

    /// Passes a reply to the call with this ticket, if one waits. This runs wake functions of the
    /// application.
    pub(crate) fn complete(&self, ticket: u64, reply: Reply) {
        let mut state = self.state.lock();
        if let Some(Call::Ask(queue) | Call::Stream(queue)) = state.waiting.get(ticket)
            && let Reply::Answer { event, is_last: false } = reply
        {
            // Under the lock, so that no answer follows the end of the queue.
            queue.push(event.map(Arc::new));
            return;
        }
        if let Some(Call::Presence(_, entries)) = state.waiting.get(ticket)
            && let Reply::Answer { event, is_last: false } = reply
        {
            return entries.borrow_mut().extend(event.and_then(PresenceEntry::of));
        }
        let call = state.waiting.remove(ticket);
        drop(state);
        if let Some(call) = call {
            call.complete(reply);
        }
    }

    /// Completes several calls with their receipts. One acknowledgement of a member can complete
    /// hundreds of calls, so the table is locked once and a waiting thread is woken once.
    pub(crate) fn complete_with_receipts(&self, receipts: Vec<(u64, Receipt)>) {
        let (mut results, mut others) = (Vec::with_capacity(receipts.len()), Vec::new());
        let mut state = self.state.lock();
        for (ticket, receipt) in receipts {
            match state.waiting.remove(ticket) {
                Some(Call::Receipt(promise)) => results.push((promise, Ok(receipt))),
                other => others.extend(other.map(|call| (call, receipt))),
            }
        }
        drop(state);
        Promise::deliver_all(results);
        for (call, receipt) in others {
            call.complete(Reply::Receipt(receipt));
        }
    }

    /// Fails all calls, because the cluster has closed.
    pub(crate) fn close(&self, reason: &Error) {
        let mut state = self.state.lock();
        state.closed = Some(reason.clone());
        let waiting = std::mem::take(&mut state.waiting);
        state.closed_tickets = waiting.keys_of(|_| true);
        drop(state);
        for call in waiting.into_values() {
            call.fail(reason);
        }
    }

    /// Returns the tickets of the calls that [`close`](Self::close) has failed.
    pub(super) fn take_closed(&self) -> Vec<u64> {
        std::mem::take(&mut self.state.lock().closed_tickets)
    }
}

/// Gives each promise the receipt of the last message, with the label of its own.
fn deliver_receipts(promises: Vec<Promise<Receipt>>, last: Receipt) {
    let count = promises.len();
    Promise::deliver_each(promises, move |index| {
        // The messages have consecutive numbers, which end with that of `last`.
        let later = (count - 1 - index) as u32;
        let own = |(address, number): (_, u32)| Label::new(address, number.wrapping_sub(later));
        let label = last.label.parts().map_or_else(|| last.label.clone(), own);
        Receipt { label, confirmed: last.confirmed.clone(), missing: last.missing.clone() }
    });
}

fn ensure(has_succeeded: bool, error: impl FnOnce() -> Error) -> Result<()> {
    if has_succeeded { Ok(()) } else { Err(error()) }
}

pub(crate) fn wrong_reply() -> Error {
    Error::internal("a defect in seafoam: the call received the reply to another kind of call")
}

fn no_pong(to: &str) -> Error {
    let within = limits::PING_TIME.as_millis();
    Error::timeout(format!("no answer from {to} within {within} ms"))
}

fn not_acknowledged(to: &str) -> Error {
    let within = limits::MESSAGE_TIME.as_millis();
    let text = format!(
        "{to} did not acknowledge the message within {within} ms; it may have received the message nevertheless"
    );
    Error::timeout(text)
}

fn no_room(to: &str) -> Error {
    Error::timeout(format!("{to} has not taken the message in time; it can still arrive"))
}

fn member_gone(to: &str) -> Error {
    let text = format!(
        "{to} has died, has left or is unreachable; it may have received the message nevertheless"
    );
    Error::member_gone(text)
}

pub(super) fn left_group() -> Error {
    Error::closed_because("this cluster has left the group")
}

fn no_successor() -> Error {
    let text = "the other node did not become the leader in time, or the leader's work has not stopped \
                within work_timeout_millis; this node has given up the lead, and a new election follows \
                when that work has ended";
    Error::timeout(text)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::shared::pending::{Pending, pending};

    fn claim(calls: &Calls) -> (u64, Pending<bool>) {
        let (promise, pending) = pending();
        (calls.add(Call::Claim(promise)), pending)
    }

    #[test]
    fn a_reply_completes_only_the_call_with_its_ticket() {
        let calls = Calls::default();
        let ((_, first), (ticket, second)) = (claim(&calls), claim(&calls));
        calls.complete(calls.ticket(), Reply::Claimed(Ok(false)));
        calls.complete(ticket, Reply::Claimed(Ok(true)));
        assert_eq!((first.try_take(), second.try_take()), (None, Some(Ok(true))));
    }

    #[test]
    fn each_message_of_a_burst_gets_its_own_label() {
        let (calls, address) = (Calls::default(), ([127, 0, 0, 1], 9).into());
        let (promises, waiting): (_, Vec<_>) = (0..3).map(|_| pending()).unzip();
        let last = Receipt { label: Label::new(address, 1), confirmed: vec![], missing: vec![] };
        calls.complete_with_receipts(vec![(calls.add(Call::Receipts(promises)), last)]);
        let label = |it: &Pending<Receipt>| it.try_take()?.ok()?.label.parts();
        let expected = [u32::MAX, 0, 1].map(|number| Some((address, number)));
        assert_eq!(waiting.iter().map(label).collect::<Vec<_>>(), expected);
    }

    #[test]
    fn closing_fails_waiting_calls_and_later_ones_with_the_reason() {
        let (calls, reason) = (Calls::default(), Error::conflict("name in use"));
        let (_, earlier) = claim(&calls);
        calls.close(&reason);
        for call in [earlier, claim(&calls).1] {
            assert_eq!(call.try_take(), Some(Err(reason.clone())));
        }
    }
}
