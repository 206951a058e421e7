//! `serve`: calls the application's handlers for the events of a group.

mod dispatcher;
mod handlers;
mod schedule;
mod threads;

pub use dispatcher::Dispatcher;
pub(crate) use dispatcher::Serving;
pub use handlers::{HandlerResult, Handlers};
pub use schedule::Concurrency;
pub use threads::{Handled, serve_on_threads};
