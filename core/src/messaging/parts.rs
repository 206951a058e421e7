//! [`Group::stream`] and its [`Parts`].

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use seafoam_proto::unstable::{Response, Target};

use crate::events::Events;
use crate::messaging::group::Group;
use crate::{Error, GroupEvent, Result, limits};

/// Maximum number of parts in one read of the queue.
const BATCH: usize = 512;

impl Group {
    /// Sends a request to one member, and yields the parts of its response.
    ///
    /// The parts arrive in order, while the member's handler is still running. That handler waits
    /// while 1 MiB is unread. If it sends no parts, its response is the only one, unless that is
    /// empty. The timeout covers the whole stream.
    ///
    /// A stream ends without an error only if it is complete. Otherwise the error follows the parts
    /// that have arrived.
    ///
    /// The argument `node` is a name or an address.
    ///
    /// Note: The handler sends them with [`Request::send_part`](crate::Request::send_part).
    /// Dropping the result cancels the request.
    ///
    /// ```no_run
    /// # fn print(group: seafoam::Group) -> seafoam::Result<()> {
    /// for part in group.stream("worker-1", b"count", std::time::Duration::from_secs(60))?.iter() {
    ///     println!("{:?}", part?);
    /// }
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    /// The same as [`request`](Self::request).
    pub fn stream(&self, node: &str, bytes: &[u8], timeout: Duration) -> Result<Parts> {
        let events = self.stream_events(node, bytes, timeout)?;
        Ok(Parts { events, batch: Vec::new(), end: None })
    }

    /// As [`stream`](Self::stream), with an `Answer` for each part. Only a `Closed` without an error means that
    /// the response is complete.
    #[doc(hidden)]
    pub fn stream_events(
        &self,
        node: &str,
        bytes: &[u8],
        timeout: Duration,
    ) -> Result<Events<GroupEvent>> {
        self.sender().answers(Target::Member(node.into()), bytes, Response::Parts, timeout)
    }
}

/// The parts of a response, from [`Group::stream`]. Async code awaits [`recv`](Self::recv), or uses it as a
/// `futures` stream. Dropping it cancels the request.
#[derive(Debug)]
#[must_use = "dropping it cancels the request"]
pub struct Parts {
    events: Events<GroupEvent>,
    /// The rest of the last read, in reverse order.
    batch: Vec<Arc<GroupEvent>>,
    end: Option<Result<()>>,
}

impl Parts {
    /// Waits for the next part. Returns `None` only if the response is complete.
    ///
    /// # Errors
    /// Those of [`Group::stream`]. Each later call returns the same error.
    pub async fn recv(&mut self) -> Result<Option<Arc<[u8]>>> {
        poll_fn(|context| self.poll_recv(context)).await
    }

    /// Returns an iterator that blocks for each part. If the stream breaks, its last item is the error.
    pub fn iter(&mut self) -> impl Iterator<Item = Result<Arc<[u8]>>> {
        let mut has_failed = false;
        std::iter::from_fn(move || {
            while !has_failed {
                if let Poll::Ready(next) = self.read(limits::WAIT) {
                    has_failed = next.is_err();
                    return next.transpose();
                }
            }
            None
        })
    }

    fn poll_recv(&mut self, context: &Context<'_>) -> Poll<Result<Option<Arc<[u8]>>>> {
        loop {
            match self.read(Duration::ZERO) {
                Poll::Pending => ready!(self.events.poll_readable(context.waker())),
                next @ Poll::Ready(_) => return next,
            }
        }
    }

    /// Returns `Pending` if nothing arrives within the timeout.
    fn read(&mut self, timeout: Duration) -> Poll<Result<Option<Arc<[u8]>>>> {
        if self.batch.is_empty() && self.end.is_none() {
            self.end = self.events.drain_timeout(&mut self.batch, BATCH, timeout).err().map(Err);
            self.batch.reverse();
        }
        let event = self.batch.pop();
        if let Some(GroupEvent::Answer { bytes, .. }) = event.as_deref() {
            return Poll::Ready(Ok(Some(bytes.to_shared())));
        }
        if let Some(GroupEvent::Closed { error }) = event.as_deref() {
            self.end = Some(error.as_deref().map_or(Ok(()), |error| Err(Error::clone(error))));
        }
        self.end.clone().map_or(Poll::Pending, |end| Poll::Ready(end.map(|()| None)))
    }
}

/// If the stream breaks, its last item is the error.
impl futures_core::Stream for Parts {
    type Item = Result<Arc<[u8]>>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        if self.end.is_some() {
            return Poll::Ready(None);
        }
        self.poll_recv(context).map(Result::transpose)
    }
}
