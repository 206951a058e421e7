//! `serve`: calls the application's handlers for the events of a group.

mod async_handlers;
mod dispatcher;
mod handlers;
mod outcome;
mod request;
mod running;
mod schedule;
mod tasks;
mod threads;

pub use async_handlers::{AsyncHandlerResult, AsyncHandlers};
pub use dispatcher::Dispatcher;
pub(crate) use dispatcher::Serving;
pub use handlers::{HandlerResult, Handlers};
pub use outcome::{Failure, Handled};
pub use request::Request;
pub use schedule::Concurrency;
pub use threads::serve_on_threads;

/// Maximum number of events in one read.
const BATCH: usize = 512;
