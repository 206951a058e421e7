//! The lines that loggers receive.

use std::sync::Arc;
use std::time::SystemTime;

use crate::LogLevel;

/// One line of the log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LogLine {
    /// Severity of the line.
    pub level: LogLevel,
    /// Text of the line, without a line end.
    pub text: String,
}

/// One line of the log, and where it is from.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct LogRecord {
    /// Severity of the line.
    pub level: LogLevel,
    /// Text of the line, without a line end.
    pub text: String,
    /// Name of the cluster (`cluster_name`). Empty if the line belongs to no cluster.
    pub cluster: Arc<str>,
    /// Name of the local node. Empty until the node has one.
    pub node: Arc<str>,
    /// When the line was created. A slow logger receives it later.
    pub time: SystemTime,
}
