//! Passes the outcome of a handler to the dispatcher.

use crate::api::error::{Error, Result};
use crate::api::event::GroupEvent;
use crate::events::queue::EventType;
use crate::messaging::group::Group;

pub(super) const PANICKED: &str = "the handler has panicked";
pub(super) const STOPPED: &str = "it has stopped serving";

/// The response to an event, `None` if it has no handler, or why its handler has failed.
pub type Handled = Result<Option<Vec<u8>>, Failure>;

/// Why a handler has no result.
#[derive(Debug)]
pub struct Failure {
    /// The text for the log and for the caller.
    pub reason: String,
    /// The application's code for the caller, or 0.
    pub code: i32,
}

impl Failure {
    /// Returns a failure without a code.
    pub fn new(reason: impl Into<String>) -> Self {
        Self { reason: reason.into(), code: 0 }
    }

    /// Converts the error of a handler in Rust.
    pub(super) fn of(error: &(dyn std::error::Error + 'static)) -> Self {
        let own = error.downcast_ref::<Error>();
        match own.and_then(|own| Some((own.message(), own.application_code()?))) {
            Some((reason, code)) => Self { reason: reason.to_owned(), code },
            None => Self::new(error.to_string()),
        }
    }
}

/// Returns whether the handler for any event gets this one, if it has no other.
pub(super) fn needs_no_response(event: &GroupEvent) -> bool {
    !event.is_request() && !matches!(event, GroupEvent::State { .. } | GroupEvent::Closed { .. })
}

/// Responds to the event if it needs that. A failure is counted, logged and returned.
pub(super) fn complete(group: &Group, event: &GroupEvent, handled: Handled) -> Result<()> {
    use GroupEvent::{Lagged, Request, State, SubjectRequest, Work};
    let id = if let Request { id, .. }
    | SubjectRequest { id, .. }
    | State { id, .. }
    | Work { id, .. } = *event
    {
        id
    } else {
        0
    };
    let dispatcher = group.dispatcher();
    let respond = |response: Option<Vec<u8>>| {
        match (event, response) {
            (_, None) if event.is_request() => dispatcher.reject(id, None),
            (Lagged { missed, .. }, None) => dispatcher.warn_of_lag(*missed),
            (_, response) if id != 0 => dispatcher.respond(id, &response.unwrap_or_default())?,
            _ => {}
        }
        Ok(())
    };
    handled
        .and_then(|response| respond(response).map_err(|error: Error| Failure::of(&error)))
        .map_err(|Failure { reason, code }| {
            let origin = event.node().map_or("", |node| &node.name);
            let line = dispatcher.fail(event.kind().word(), origin, id, &reason, code);
            if line.is_empty() {
                return Error::not_available(reason); // the handler was cancelled, or has given a code
            }
            let line = format!("{line}: {reason}");
            dispatcher.log_failure(&line);
            Error::not_available(line)
        })
}
