//! Log levels. Their names and numbers are those of Smudge.

use super::words::words;

words! {
    /// Severity of a log line. As a threshold, it selects this level and all more severe ones.
    LogLevel {
        All = 0, "all", "As a threshold: log everything.";
        Trace = 1, "trace", "Details finer than `debug`. Not used today.";
        Debug = 2, "debug", "Members that are suspected, and rejected packets.";
        Info = 3, "info", "What an operator wants to know.";
        Warn = 4, "warn", "A problem that seafoam works around.";
        Error = 5, "error", "An operation failed.";
        Fatal = 6, "fatal", "The cluster cannot continue.";
        Off = 7, "off", "As a threshold: log nothing.";
    }
}
