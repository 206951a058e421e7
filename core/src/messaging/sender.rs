//! [`Sender`]: the path of all messages and requests in a group. The calls of [`Group`](crate::Group) and of the
//! admin endpoint only choose its arguments.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use seafoam_proto::unstable::{GroupMessage, Response, Target};

use crate::events::Events;
use crate::events::queue::Queue;
use crate::shared::Shared;
use crate::shared::calls::{Call, Reply};
use crate::shared::outgoing::Outgoing;
use crate::shared::pending::{Pending, Promise};
use crate::{GroupEvent, Headers, Payload, Receipt, Result};

/// Sends in a group that this node has joined. Its methods differ in the form of their result.
#[derive(Clone, Copy)]
pub struct Sender<'a> {
    pub(crate) shared: &'a Arc<Shared>,
    pub(crate) group: u64,
    pub(crate) headers: &'a Headers,
}

impl<'a> Sender<'a> {
    /// Returns a sender whose messages, requests and replies have these headers.
    #[must_use]
    pub const fn with_headers(self, headers: &'a Headers) -> Self {
        Self { headers, ..self }
    }

    /// Sends a message without a report of the outcome.
    ///
    /// # Errors
    /// Those of [`Group::post`](crate::Group::post).
    pub fn post(self, target: Target<'_>, bytes: &[u8]) -> Result<()> {
        self.submit(self.message(target, bytes, Response::None), None, None)
    }

    /// Sends a message, and waits for its receipt.
    pub fn publish(
        self,
        target: Target<'_>,
        bytes: &[u8],
        timeout: Option<Duration>,
    ) -> Pending<Receipt> {
        let can_join_burst =
            matches!(target, Target::All) && timeout.is_none() && self.headers.is_empty();
        if can_join_burst && let Some(receipt) = self.shared.publish_short(self.group, bytes) {
            return receipt;
        }
        self.call(Call::Receipt, self.message(target, bytes, Response::None), timeout)
    }

    /// Sends a message to one member. Without its confirmation, the call fails.
    pub fn send(self, node: &str, bytes: &[u8], timeout: Option<Duration>) -> Pending<()> {
        let message = self.message(Target::Member(node.into()), bytes, Response::None);
        self.call(Call::send(node), message, timeout)
    }

    /// Sends a request to one member or subscriber, and waits for the payload of its response.
    pub fn request(
        self,
        target: Target<'_>,
        bytes: &[u8],
        timeout: Duration,
    ) -> Pending<Arc<[u8]>> {
        self.call(Call::Request, self.message(target, bytes, Response::Whole), Some(timeout))
    }

    /// Sends such a request, and waits for the whole event of its response.
    pub fn request_event(
        self,
        target: Target<'_>,
        bytes: &[u8],
        timeout: Duration,
    ) -> Pending<GroupEvent> {
        self.call(Call::RequestEvent, self.message(target, bytes, Response::Whole), Some(timeout))
    }

    /// Replies to the event with this id.
    ///
    /// # Errors
    /// Those of [`Group::reply`](crate::Group::reply).
    pub fn reply(self, id: u64, bytes: &[u8]) -> Result<()> {
        let response = Payload::new(bytes, self.headers.clone());
        self.shared.with_kept_engine(|engine, now| engine.respond(now, id, response))?
    }

    fn message<'b>(
        self,
        target: Target<'b>,
        bytes: &'b [u8],
        response: Response,
    ) -> Result<GroupMessage<'b>> {
        GroupMessage::with_headers(target, self.headers, bytes, response)
    }

    /// Sends a message or a request that has one result.
    pub(crate) fn call<T>(
        self,
        kind: impl FnOnce(Promise<T>) -> Call,
        message: Result<GroupMessage<'_>>,
        timeout: Option<Duration>,
    ) -> Pending<T> {
        self.shared.call(kind, |engine, now, ticket| {
            let outgoing = Outgoing::InGroup(self.group, message?);
            self.shared.submit(engine, now, outgoing, Some(ticket), timeout)
        })
    }

    /// Sends a request whose responses or parts arrive as `Answer` events. Only a `Closed` without an error means
    /// that they are complete.
    ///
    /// # Errors
    /// Those of [`Group::ask`](crate::Group::ask) and [`Group::stream`](crate::Group::stream).
    pub fn answers(
        self,
        target: Target<'_>,
        bytes: &[u8],
        response: Response,
        timeout: Duration,
    ) -> Result<Events<GroupEvent>> {
        let (shared, message) = (self.shared, self.message(target, bytes, response));
        shared.check()?;
        let (ticket, queue) = match response {
            Response::Parts => add_stream(shared),
            Response::Whole | Response::Each | Response::None => shared.calls.add_queue(),
        };
        self.submit(message, Some(ticket), Some(timeout))
            .inspect_err(|error| shared.calls.complete(ticket, Reply::Failed(error.clone())))?;
        Ok(Events { queue, hub: Arc::clone(&shared.hub) })
    }

    fn submit(
        self,
        message: Result<GroupMessage<'_>>,
        ticket: Option<u64>,
        timeout: Option<Duration>,
    ) -> Result<()> {
        self.shared.with_engine(|engine, now| {
            let outgoing = Outgoing::InGroup(self.group, message?);
            self.shared.submit(engine, now, outgoing, ticket, timeout)
        })
    }
}

impl std::fmt::Debug for Sender<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Sender").field("group", &self.group).finish_non_exhaustive()
    }
}

/// Adds the call of a stream, whose queue returns credit for the parts that the application has read.
fn add_stream(shared: &Arc<Shared>) -> (u64, Arc<Queue<GroupEvent>>) {
    let ticket = shared.calls.ticket();
    let canceller = shared.calls.canceller(ticket).urgent();
    let (cluster, reported) = (Arc::downgrade(shared), AtomicU64::new(0));
    let queue = Arc::new_cyclic(|queue: &Weak<Queue<GroupEvent>>| {
        let queue = Weak::clone(queue);
        let on_read = move |_, _| {
            let (Some(shared), Some(queue)) = (cluster.upgrade(), queue.upgrade()) else { return };
            let Some(read) = queue.inner.lock().count_read() else { return };
            let parts = read.saturating_sub(reported.fetch_max(read, Ordering::Relaxed)) as usize;
            // This fails only if the engine has stopped.
            let _ = shared.with_kept_engine(|engine, now| engine.stream_read(now, ticket, parts));
        };
        Queue::for_parts(Box::new(on_read), canceller)
    });
    shared.calls.insert(ticket, Call::Stream(Arc::clone(&queue)));
    (ticket, queue)
}
