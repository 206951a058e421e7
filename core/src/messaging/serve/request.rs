//! [`Request`]: what a handler can do while its request is open.

use std::sync::Arc;
use std::time::Duration;

use crate::api::error::{ErrorCode, Result};
use crate::api::event::GroupEvent;
use crate::api::headers::{Headers, Payload};
use crate::api::node::Node;
use crate::messaging::group::Group;

/// A request whose handler is running, with the means to stream the response and to notice a cancellation.
///
/// ```no_run
/// # fn count(group: seafoam::Group) -> seafoam::Result<()> {
/// group.serve(seafoam::Handlers::new().on_any_request(|request| {
///     for number in 0..1000 {
///         request.send_part(number.to_string().as_bytes())?;
///     }
///     Ok(Vec::new())
/// }))
/// # }
/// ```
#[derive(Debug)]
pub struct Request {
    group: Group,
    id: u64,
    sender: Arc<Node>,
    subject: Option<Arc<str>>,
    bytes: Payload,
}

impl Request {
    /// Returns `None` if the event is no request.
    pub(super) fn of(group: &Group, event: &GroupEvent) -> Option<Self> {
        let (id, sender, subject, bytes) = if let GroupEvent::Request { sender, id, bytes } = event
        {
            (*id, sender, None, bytes)
        } else if let GroupEvent::SubjectRequest { sender, id, subject, bytes } = event {
            (*id, sender, Some(Arc::clone(subject)), bytes)
        } else {
            return None;
        };
        let (sender, bytes) = (Arc::clone(sender), bytes.clone());
        Some(Self { group: group.clone(), id, sender, subject, bytes })
    }

    /// Returns the member that has sent the request.
    #[must_use]
    pub fn sender(&self) -> &Node {
        &self.sender
    }

    /// Returns the subject, or `None` if the request was addressed to this member or to all.
    #[must_use]
    pub fn subject(&self) -> Option<&str> {
        self.subject.as_deref()
    }

    /// Returns the payload.
    #[must_use]
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// Returns the headers.
    #[must_use]
    pub const fn headers(&self) -> &Headers {
        self.bytes.headers()
    }

    /// Sets the headers of the response that the handler returns. Errors and streams have none.
    pub fn set_response_headers(&self, headers: Headers) {
        self.group.dispatcher().set_response_headers(self.id, headers);
    }

    /// Sends the next part of the response to a caller of [`Group::stream`]. Blocks while that caller has 1 MiB
    /// of unread parts. What the handler returns is the last part, unless it is empty.
    ///
    /// # Errors
    /// `closed` if the request has been cancelled or has expired; `conflict` if the caller has not used
    /// `stream`; `payload_too_large`; `forked`.
    pub fn send_part(&self, bytes: &[u8]) -> Result<()> {
        self.group.dispatcher().send_part(self.id, bytes)
    }

    /// Sends a part as [`send_part`](Self::send_part) does, without blocking the thread.
    ///
    /// # Errors
    /// Those of `send_part`.
    pub async fn send_part_async(&self, bytes: &[u8]) -> Result<()> {
        let dispatcher = self.group.dispatcher();
        // A reader that keeps up never makes the handler wait, but other tasks must run too.
        tokio::task::consume_budget().await;
        loop {
            match dispatcher.part(self.id, bytes) {
                Err(error) if error.code() == ErrorCode::Busy => dispatcher.room(self.id).await?,
                result => return result.map(drop),
            }
        }
    }

    /// Returns the time until the caller's timeout, or `None` if it has none. It is zero once the caller has given
    /// up. Pass it on to the calls that the handler makes.
    #[must_use]
    pub fn remaining(&self) -> Option<Duration> {
        self.group.dispatcher().remaining(self.id)
    }

    /// Returns whether the caller has given up: it has cancelled the call, has timed out, or is gone. A thread
    /// cannot be interrupted, so a long handler must check this. Its result is then discarded.
    #[must_use]
    pub fn is_cancelled(&self) -> bool {
        self.group.dispatcher().is_cancelled(self.id)
    }

    /// Blocks until the caller has given up, for use instead of a sleep. Returns false after the timeout.
    #[must_use]
    pub fn wait_cancelled(&self, timeout: Duration) -> bool {
        self.group.dispatcher().wait_cancelled(self.id, timeout)
    }
}
