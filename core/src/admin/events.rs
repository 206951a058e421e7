//! Streams of events (Server-Sent Events, WHATWG HTML 9.2).

use std::convert::Infallible;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use hyper::body::{Body, Bytes, Frame};
use serde_json::json;
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::{Interval, MissedTickBehavior, interval};

use super::describe;
use super::source::Feed;
use crate::Event;

/// Interval of the comments that keep a connection open and show whether the client still reads.
/// The live page reports a node as silent after a few missing ones.
const KEEP_ALIVE: Duration = Duration::from_secs(1);
/// Maximum number of events that are written at once.
const BATCH: usize = 64;

/// The body of a response that continues as long as the client reads. A slow client loses events like
/// every slow subscription, and delays nobody.
pub(super) struct EventBody {
    events: Box<dyn Feed>,
    keep_alive: Interval,
    _place: OwnedSemaphorePermit,
}

impl EventBody {
    pub(super) fn new(events: Box<dyn Feed>, place: OwnedSemaphorePermit) -> Self {
        let mut keep_alive = interval(KEEP_ALIVE);
        keep_alive.set_missed_tick_behavior(MissedTickBehavior::Delay);
        Self { events, keep_alive, _place: place }
    }
}

impl Body for EventBody {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        let mut text = String::new();
        for _ in 0..BATCH {
            match self.events.poll_event(context) {
                Poll::Ready(Some((event, at))) => put(&mut text, &event, at),
                Poll::Ready(None) if text.is_empty() => return Poll::Ready(None),
                Poll::Ready(None) | Poll::Pending => break,
            }
        }
        // A line that begins with a colon is a comment, which clients ignore.
        if text.is_empty() {
            ready!(self.keep_alive.poll_tick(context));
            text.push_str(":\n\n");
        }
        Poll::Ready(Some(Ok(Frame::data(text.into()))))
    }
}

/// Appends an event. Its JSON has no line end, so it is one line of data.
fn put(text: &mut String, event: &Event, at: Option<u64>) {
    let mut data = json!(describe::event(event));
    if let Some(at) = at {
        data["at"] = at.into();
    }
    text.push_str(&format!("event: {}\ndata: {data}\n\n", event.kind()));
}
