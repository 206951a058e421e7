//! [`Group::serve`] and its [`Handlers`].

use std::fmt;
use std::sync::Arc;

use super::outcome::needs_no_response;
use super::{Failure, Request, serve_on_threads};
use crate::api::error::Result;
use crate::api::event::GroupEvent;
use crate::api::node::Node;
use crate::messaging::group::Group;
use crate::messaging::presence::PresenceEntry;

/// The result of a handler, in which `?` works with any error.
pub type HandlerResult<T = ()> = Result<T, Box<dyn std::error::Error>>;

/// Returns `None` for the kinds of events that it does not handle.
type Ordered<'a> = Box<dyn FnMut(&GroupEvent) -> HandlerResult<Option<Vec<u8>>> + 'a>;
type Responder<'a> = Box<dyn Fn(&Node, &[u8]) -> HandlerResult<Vec<u8>> + Sync + 'a>;
type SubjectResponder<'a> = Box<dyn Fn(&Node, &str, &[u8]) -> HandlerResult<Vec<u8>> + Sync + 'a>;
type AnyResponder<'a> = Box<dyn Fn(&Request) -> HandlerResult<Vec<u8>> + Sync + 'a>;

/// The functions that [`Group::serve`] calls. Each is optional, and can borrow from the caller.
#[derive(Default)]
#[must_use]
pub struct Handlers<'a> {
    ordered: Vec<Ordered<'a>>,
    request: Option<Responder<'a>>,
    subject_request: Option<SubjectResponder<'a>>,
    any_request: Option<AnyResponder<'a>>,
    stop_on_error: bool,
}

impl<'a> Handlers<'a> {
    /// Creates handlers that ignore messages and reject requests.
    pub fn new() -> Self {
        Self::default()
    }

    /// Handles each message, with its sender.
    pub fn on_message(self, mut handler: impl FnMut(&Node, &[u8]) -> HandlerResult + 'a) -> Self {
        self.with(move |event| {
            let GroupEvent::Message { sender, bytes } = event else { return None };
            Some(handler(sender, bytes))
        })
    }

    /// Computes the response to each request. The sender gets the text of an error.
    pub fn on_request(
        self,
        handler: impl Fn(&Node, &[u8]) -> HandlerResult<Vec<u8>> + Sync + 'a,
    ) -> Self {
        Self { request: Some(Box::new(handler)), ..self }
    }

    /// Handles each message to a [subscribed](Group::subscribe) subject, with its sender and the subject.
    pub fn on_subject_message(
        self,
        mut handler: impl FnMut(&Node, &str, &[u8]) -> HandlerResult + 'a,
    ) -> Self {
        self.with(move |event| {
            let GroupEvent::SubjectMessage { sender, subject, bytes } = event else { return None };
            Some(handler(sender, subject, bytes))
        })
    }

    /// Computes the response to each request to such a subject. The sender gets the text of an error.
    pub fn on_subject_request(
        self,
        handler: impl Fn(&Node, &str, &[u8]) -> HandlerResult<Vec<u8>> + Sync + 'a,
    ) -> Self {
        Self { subject_request: Some(Box::new(handler)), ..self }
    }

    /// Computes the response to each request that has no other handler, with or without a subject. Through the
    /// [`Request`], it can stream the response and notice a cancellation. The sender gets the text of an error.
    pub fn on_any_request(
        self,
        handler: impl Fn(&Request) -> HandlerResult<Vec<u8>> + Sync + 'a,
    ) -> Self {
        Self { any_request: Some(Box::new(handler)), ..self }
    }

    /// Handles each [watched](Group::watch_presence) entry that is new or changed (true), or gone (false).
    pub fn on_presence(
        self,
        mut handler: impl FnMut(&PresenceEntry, bool) -> HandlerResult + 'a,
    ) -> Self {
        self.with(move |event| {
            let GroupEvent::Presence { joined, .. } = event else { return None };
            Some(handler(&PresenceEntry::of(event.clone())?, *joined))
        })
    }

    /// Exchanges state: `own` returns that of this application, and `merge` gets that of another member.
    pub fn on_state(
        mut self,
        mut own: impl FnMut() -> HandlerResult<Vec<u8>> + 'a,
        mut merge: impl FnMut(&Node, &[u8]) -> HandlerResult + 'a,
    ) -> Self {
        self.ordered.push(Box::new(move |event| {
            let GroupEvent::State { node, wanted, bytes, .. } = event else { return Ok(None) };
            node.iter().try_for_each(|node| merge(node, bytes))?;
            Ok(Some(if *wanted { own()? } else { Vec::new() }))
        }));
        self
    }

    /// Handles the added and the removed keys. The work on the removed ones must have stopped when it returns.
    pub fn on_work(
        self,
        mut handler: impl FnMut(&[Arc<str>], &[Arc<str>]) -> HandlerResult + 'a,
    ) -> Self {
        self.with(move |event| {
            let GroupEvent::Work { added, removed, .. } = event else { return None };
            Some(handler(added, removed))
        })
    }

    /// Handles each member that joins (true), or that leaves or dies (false).
    pub fn on_member(self, mut handler: impl FnMut(&Node, bool) -> HandlerResult + 'a) -> Self {
        self.with(move |event| {
            let GroupEvent::Member { node, joined } = event else { return None };
            Some(handler(node, *joined))
        })
    }

    /// Handles the number of missed messages, which is 0 if it is unknown. The default logs a warning.
    pub fn on_lagged(self, mut handler: impl FnMut(u64) -> HandlerResult + 'a) -> Self {
        self.with(move |event| {
            let GroupEvent::Lagged { missed, .. } = event else { return None };
            Some(handler(*missed))
        })
    }

    /// Handles each event that has no other handler, except requests and states. Unlike those handlers, it can read the
    /// [headers](GroupEvent::headers) of a message, and the sender in [`GroupEvent::Lagged`].
    pub fn on_any_event(
        mut self,
        mut handler: impl FnMut(&GroupEvent) -> HandlerResult + 'a,
    ) -> Self {
        // It comes last, and returns no response, so that `lagged` is still logged.
        let handle = move |event: &GroupEvent| {
            needs_no_response(event).then(|| handler(event)).transpose().map(|_| None)
        };
        self.ordered.insert(0, Box::new(handle));
        self
    }

    /// Ends `serve` at the first failure of a handler other than that of requests.
    pub fn stop_on_error(self) -> Self {
        Self { stop_on_error: true, ..self }
    }

    fn with(mut self, mut handler: impl FnMut(&GroupEvent) -> Option<HandlerResult> + 'a) -> Self {
        self.ordered
            .push(Box::new(move |event| Ok(handler(event).transpose()?.map(|()| Vec::new()))));
        self
    }
}

impl fmt::Debug for Handlers<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Handlers").finish_non_exhaustive()
    }
}

impl Group {
    /// Calls handlers for the events of the group, on this thread, until the group or the cluster ends.
    ///
    /// The handlers run one after the other. A request waits at most 20 ms for a slow handler, and then
    /// gets one of up to 64 other threads, as it always does for [`stream`](Self::stream) and in a group that shares keys. A handler that
    /// waits for a response or for its reader does not count. An error or a panic costs only its event: it is logged and counted.
    ///
    /// To end the call, [`leave`](Self::leave) on any thread. It then handles what still arrives, and returns
    /// when all handlers have. In async code, use [`serve_async`](Self::serve_async).
    ///
    /// ```no_run
    /// # fn main() -> Result<(), seafoam::Error> {
    /// let chat = seafoam::shared(seafoam::Config::new())?.group("chat")?;
    /// chat.serve(
    ///     seafoam::Handlers::new()
    ///         .on_message(|sender, bytes| Ok(println!("{}: {}", sender.name, str::from_utf8(bytes)?)))
    ///         .on_request(|_, bytes| Ok(bytes.to_vec())),
    /// )
    /// # }
    /// ```
    ///
    /// # Errors
    /// `not_available` with the handler's error after [`Handlers::stop_on_error`]; the reason if the cluster
    /// closes itself; `busy` if the system provides no thread; `forked`.
    pub fn serve(&self, handlers: Handlers<'_>) -> Result<()> {
        let Handlers { mut ordered, request, subject_request, any_request, stop_on_error } =
            handlers;
        let respond = |event: &Arc<GroupEvent>| match (&**event, &request, &subject_request) {
            (GroupEvent::Request { sender, bytes, .. }, Some(request), _) => {
                request(sender, bytes).map(Some).map_err(|error| Failure::of(&*error))
            }
            (GroupEvent::SubjectRequest { sender, subject, bytes, .. }, _, Some(request)) => {
                request(sender, subject, bytes).map(Some).map_err(|error| Failure::of(&*error))
            }
            _ => {
                let respond =
                    |handler: &AnyResponder<'_>| Some(handler(&Request::of(self, event)?));
                any_request
                    .as_ref()
                    .and_then(respond)
                    .transpose()
                    .map_err(|error| Failure::of(&*error))
            }
        };
        let mut handle = |event: &Arc<GroupEvent>| {
            // A later handler for a kind of event replaces an earlier one.
            match ordered.iter_mut().rev().find_map(|handler| handler(event).transpose()) {
                Some(result) => result.map(Some).map_err(|error| Failure::of(&*error)),
                None => respond(event),
            }
        };
        serve_on_threads(self, stop_on_error, &mut handle, &respond)
    }
}
