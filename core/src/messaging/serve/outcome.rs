//! Passes the outcome of a handler to the dispatcher.

use crate::api::error::{Error, Result};
use crate::api::event::GroupEvent;
use crate::events::queue::EventType;
use crate::messaging::group::Group;

pub(super) const PANICKED: &str = "the handler has panicked";
pub(super) const STOPPED: &str = "it has stopped serving";

/// The response to an event, `None` if it has no handler, or the reason why its handler has failed.
pub type Handled = Result<Option<Vec<u8>>, String>;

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
            (Lagged { missed }, None) => dispatcher.warn_of_lag(*missed),
            (_, response) if id != 0 => dispatcher.respond(id, &response.unwrap_or_default())?,
            _ => {}
        }
        Ok(())
    };
    handled
        .and_then(|response| respond(response).map_err(|error: Error| error.to_string()))
        .map_err(|reason| {
            let origin = event.node().map_or("", |node| &node.name);
            let line = dispatcher.fail(event.kind().word(), origin, id, &reason);
            if line.is_empty() {
                return Error::not_available(reason); // the handler has stopped because it was cancelled
            }
            let line = format!("{line}: {reason}");
            dispatcher.log_failure(&line);
            Error::not_available(line)
        })
}
