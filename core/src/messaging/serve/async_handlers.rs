//! [`AsyncHandlers`], the functions that `serve_async` calls.

use std::fmt;
use std::future::poll_fn;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::Poll;

use super::Request;
use super::outcome::{Failure, Handled, PANICKED, needs_no_response};
use crate::api::event::GroupEvent;
use crate::api::node::Node;
use crate::messaging::group::Group;
use crate::messaging::presence::PresenceEntry;

/// The result of an async handler, in which `?` works with any error that can move between threads.
pub type AsyncHandlerResult<T = ()> = Result<T, Box<dyn std::error::Error + Send + Sync>>;

type Response = Pin<Box<dyn Future<Output = AsyncHandlerResult<Vec<u8>>> + Send>>;
/// Returns `None` for the kinds of events that it does not handle.
type Handler = Box<dyn Fn(&GroupEvent) -> Option<Response> + Send + Sync>;

/// The functions that [`Group::serve_async`] calls. Each is optional, and
/// returns a future that owns its data.
#[derive(Default)]
#[must_use]
pub struct AsyncHandlers {
    handlers: Vec<Handler>,
    any_event: Option<Handler>,
    any_request: Option<Box<dyn Fn(Request) -> Response + Send + Sync>>,
    pub(super) stop_on_error: bool,
}

impl AsyncHandlers {
    /// Creates handlers that ignore messages and reject requests.
    pub fn new() -> Self {
        Self::default()
    }

    /// Handles each message, with its sender.
    pub fn on_message<F>(
        self,
        handler: impl Fn(Arc<Node>, Arc<[u8]>) -> F + Send + Sync + 'static,
    ) -> Self
    where
        F: Future<Output = AsyncHandlerResult> + Send + 'static,
    {
        self.with(move |event| {
            let GroupEvent::Message { sender, bytes } = event else { return None };
            Some(without_response(handler(Arc::clone(sender), bytes.to_shared())))
        })
    }

    /// Computes the response to each request. The sender gets the text of an error.
    pub fn on_request<F>(
        self,
        handler: impl Fn(Arc<Node>, Arc<[u8]>) -> F + Send + Sync + 'static,
    ) -> Self
    where
        F: Future<Output = AsyncHandlerResult<Vec<u8>>> + Send + 'static,
    {
        self.with(move |event| {
            let GroupEvent::Request { sender, bytes, .. } = event else { return None };
            Some(Box::pin(handler(Arc::clone(sender), bytes.to_shared())))
        })
    }

    /// Handles each message to a subscribed subject, with its sender and the subject.
    pub fn on_subject_message<F>(
        self,
        handler: impl Fn(Arc<Node>, Arc<str>, Arc<[u8]>) -> F + Send + Sync + 'static,
    ) -> Self
    where
        F: Future<Output = AsyncHandlerResult> + Send + 'static,
    {
        self.with(move |event| {
            let GroupEvent::SubjectMessage { sender, subject, bytes } = event else { return None };
            Some(without_response(handler(
                Arc::clone(sender),
                Arc::clone(subject),
                bytes.to_shared(),
            )))
        })
    }

    /// Computes the response to each request to such a subject. The sender gets the text of an error.
    pub fn on_subject_request<F>(
        self,
        handler: impl Fn(Arc<Node>, Arc<str>, Arc<[u8]>) -> F + Send + Sync + 'static,
    ) -> Self
    where
        F: Future<Output = AsyncHandlerResult<Vec<u8>>> + Send + 'static,
    {
        self.with(move |event| {
            let GroupEvent::SubjectRequest { sender, subject, bytes, .. } = event else {
                return None;
            };
            Some(Box::pin(handler(Arc::clone(sender), Arc::clone(subject), bytes.to_shared())))
        })
    }

    /// Computes the response to each request that has no other handler, with or without a subject. It can stream
    /// the response with [`Request::send_part_async`]. The sender gets the text of an error.
    pub fn on_any_request<F>(self, handler: impl Fn(Request) -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = AsyncHandlerResult<Vec<u8>>> + Send + 'static,
    {
        Self { any_request: Some(Box::new(move |request| Box::pin(handler(request)))), ..self }
    }

    /// Handles each watched entry that is new or changed (true), or gone (false).
    pub fn on_presence<F>(
        self,
        handler: impl Fn(PresenceEntry, bool) -> F + Send + Sync + 'static,
    ) -> Self
    where
        F: Future<Output = AsyncHandlerResult> + Send + 'static,
    {
        self.with(move |event| {
            let GroupEvent::Presence { joined, .. } = event else { return None };
            Some(without_response(handler(PresenceEntry::of(event.clone())?, *joined)))
        })
    }

    /// Exchanges state: `own` returns that of this application, and `merge` gets that of another member.
    pub fn on_state<Own, Merge>(
        self,
        own: impl Fn() -> Own + Send + Sync + 'static,
        merge: impl Fn(Arc<Node>, Arc<[u8]>) -> Merge + Send + Sync + 'static,
    ) -> Self
    where
        Own: Future<Output = AsyncHandlerResult<Vec<u8>>> + Send + 'static,
        Merge: Future<Output = AsyncHandlerResult> + Send + 'static,
    {
        let own = Arc::new(own);
        self.with(move |event| {
            let GroupEvent::State { node, wanted, bytes, .. } = event else { return None };
            let merging = node.clone().map(|node| merge(node, Arc::clone(bytes)));
            let own = wanted.then(|| Arc::clone(&own));
            Some(Box::pin(async move {
                if let Some(merging) = merging {
                    merging.await?;
                }
                match own {
                    Some(own) => own().await,
                    None => Ok(Vec::new()),
                }
            }))
        })
    }

    /// Handles the added and the removed keys. The work on the removed ones must have stopped when the
    /// future completes.
    pub fn on_work<F>(
        self,
        handler: impl Fn(Arc<[Arc<str>]>, Arc<[Arc<str>]>) -> F + Send + Sync + 'static,
    ) -> Self
    where
        F: Future<Output = AsyncHandlerResult> + Send + 'static,
    {
        self.with(move |event| {
            let GroupEvent::Work { added, removed, .. } = event else { return None };
            Some(without_response(handler(Arc::clone(added), Arc::clone(removed))))
        })
    }

    /// Handles each member that joins (true), or that leaves or dies (false).
    pub fn on_member<F>(
        self,
        handler: impl Fn(Arc<Node>, bool) -> F + Send + Sync + 'static,
    ) -> Self
    where
        F: Future<Output = AsyncHandlerResult> + Send + 'static,
    {
        self.with(move |event| {
            let GroupEvent::Member { node, joined } = event else { return None };
            Some(without_response(handler(Arc::clone(node), *joined)))
        })
    }

    /// Handles the number of missed messages, which is 0 if it is unknown. The default logs a warning.
    pub fn on_lagged<F>(self, handler: impl Fn(u64) -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = AsyncHandlerResult> + Send + 'static,
    {
        self.with(move |event| {
            let GroupEvent::Lagged { missed, .. } = event else { return None };
            Some(without_response(handler(*missed)))
        })
    }

    /// Handles each event that has no other handler, except requests and states. Unlike those handlers, it can read the
    /// [headers](GroupEvent::headers) of a message, and the sender in [`GroupEvent::Lagged`].
    pub fn on_any_event<F>(
        mut self,
        handler: impl Fn(GroupEvent) -> F + Send + Sync + 'static,
    ) -> Self
    where
        F: Future<Output = AsyncHandlerResult> + Send + 'static,
    {
        self.any_event = Some(Box::new(move |event| {
            needs_no_response(event).then(|| without_response(handler(event.clone())))
        }));
        self
    }

    /// Ends `serve_async` at the first failure of a handler other than that of requests.
    pub fn stop_on_error(self) -> Self {
        Self { stop_on_error: true, ..self }
    }

    fn with(
        mut self,
        handler: impl Fn(&GroupEvent) -> Option<Response> + Send + Sync + 'static,
    ) -> Self {
        self.handlers.push(Box::new(handler));
        self
    }

    /// Runs the last handler that was set for this kind of event. A panic counts as a failure.
    pub(super) async fn handle(&self, group: &Group, event: &GroupEvent) -> Handled {
        let mut handling = pin!(async {
            let response = self.handlers.iter().rev().find_map(|handler| handler(event));
            let response =
                response.or_else(|| Some(self.any_request.as_ref()?(Request::of(group, event)?)));
            let Some(response) = response else {
                if let Some(handling) = self.any_event.as_ref().and_then(|handler| handler(event)) {
                    handling.await.map_err(|error| Failure::of(&*error))?;
                }
                return Ok(None); // so that `lagged` is still logged
            };
            response.await.map(Some).map_err(|error| Failure::of(&*error))
        });
        poll_fn(|context| {
            catch_unwind(AssertUnwindSafe(|| handling.as_mut().poll(context)))
                .unwrap_or_else(|_| Poll::Ready(Err(Failure::new(PANICKED))))
        })
        .await
    }
}

fn without_response(
    handling: impl Future<Output = AsyncHandlerResult> + Send + 'static,
) -> Response {
    Box::pin(async { handling.await.map(|()| Vec::new()) })
}

impl fmt::Debug for AsyncHandlers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("AsyncHandlers").finish_non_exhaustive()
    }
}
