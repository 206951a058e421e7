//! Passes lines to the application's subscriber of the crate `tracing`.

use tracing::subscriber::NoSubscriber;
use tracing::{Level, dispatcher, event};

use super::LogRecord;
use crate::LogLevel;

/// Returns whether there is a subscriber. It may be interested in other events only.
pub(super) fn write(line: &LogRecord) -> bool {
    if dispatcher::get_default(|subscriber| subscriber.is::<NoSubscriber>()) {
        return false;
    }
    let LogRecord { level, text, cluster, node, .. } = line;
    let (cluster, node) = (&**cluster, &**node);
    // The level of an event is part of its static description.
    match level {
        LogLevel::All | LogLevel::Trace => {
            event!(target: "seafoam", Level::TRACE, cluster, node, "{text}");
        }
        LogLevel::Debug => event!(target: "seafoam", Level::DEBUG, cluster, node, "{text}"),
        LogLevel::Info => event!(target: "seafoam", Level::INFO, cluster, node, "{text}"),
        LogLevel::Warn => event!(target: "seafoam", Level::WARN, cluster, node, "{text}"),
        LogLevel::Error | LogLevel::Fatal | LogLevel::Off => {
            event!(target: "seafoam", Level::ERROR, cluster, node, "{text}");
        }
    }
    true
}
