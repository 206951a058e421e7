//! A rate limit for repeated log lines.

use std::fmt;
use std::time::{Duration, Instant};

use crate::LogLevel;
use crate::sync::Mutex;

/// Limits repeated log lines to one per minute, and counts the lines that were left out.
#[derive(Default)]
pub(crate) struct LogLimiter {
    state: Mutex<(Option<Instant>, u64)>,
}

impl LogLimiter {
    const SPAN: Duration = Duration::from_secs(60);

    /// Logs a line, unless it must be left out, and adds how many were.
    pub(crate) fn log(&self, level: LogLevel, text: fmt::Arguments<'_>) {
        if let Some(others) = self.passes()
            && super::is_logged(level)
        {
            super::write(level, format!("{text} ({others} more since the last such line)"));
        }
    }

    /// Logs a warning in the same way.
    pub(crate) fn warn(&self, text: fmt::Arguments<'_>) {
        self.log(LogLevel::Warn, text);
    }

    /// Returns the number of lines that were left out since the last one, or `None` if this line
    /// must be left out.
    pub(crate) fn passes(&self) -> Option<u64> {
        let mut state = self.state.lock();
        if state.0.is_some_and(|last| last.elapsed() < Self::SPAN) {
            state.1 += 1;
            return None;
        }
        state.0 = Some(Instant::now());
        Some(std::mem::take(&mut state.1))
    }
}
