//! Passes log lines to JavaScript. The log of the process goes to the environment (the main thread
//! or a worker) that last set a logger. The log of a cluster goes to the environment of that
//! cluster.

use std::sync::Arc;
use std::time::Duration;

use napi_derive::napi;
use parking_lot::Mutex;
use seafoam::{LogLevel, LogLines};

use crate::error::{Result, guard};
use crate::parse;
use crate::wake::{Bell, NativeLoop, Source};

/// The present reader of the log of the process. Without one, lines go to the default logger.
static PROCESS_READER: Mutex<Option<(Arc<LogLines>, Arc<Source>)>> = Mutex::new(None);

/// Reads the log of the process, for `lib/log.js`.
#[napi(js_name = "LogLines")]
pub struct NativeLogLines {
    source: Arc<Source>,
}

/// A line as JavaScript reads it.
#[napi(object)]
pub struct NativeLogLine {
    pub level: String,
    pub text: String,
}

#[napi]
impl NativeLogLines {
    /// Replaces the present reader of the log.
    #[napi(constructor)]
    pub fn new(host: &NativeLoop) -> Self {
        let bell = host.bell();
        let source = bell.source();
        let marked = Arc::clone(&source);
        let mut holder = PROCESS_READER.lock();
        // Close the old reader first, because closing removes the wake function.
        *holder = None;
        let lines = LogLines::open();
        lines.set_wake(Some(Box::new(move || bell.mark(&marked))));
        *holder = Some((lines, Arc::clone(&source)));
        Self { source }
    }

    /// The token under which `Loop.take` reports this source as ready.
    #[napi(getter)]
    pub fn token(&self) -> u32 {
        self.source.token()
    }

    /// Returns up to `most` queued lines, or none if another reader has replaced this one.
    #[napi]
    pub fn drain(&self, most: u32) -> Vec<NativeLogLine> {
        let holder = PROCESS_READER.lock();
        let Some((lines, _)) = holder.as_ref().filter(|(_, source)| self.owns(source)) else {
            return Vec::new();
        };
        let lines = lines.drain(most as usize, Duration::ZERO);
        lines
            .into_iter()
            .map(|line| NativeLogLine { level: line.level.to_string(), text: line.text })
            .collect()
    }

    /// Gives the log back to the default logger.
    #[napi]
    pub fn close(&self) {
        let mut holder = PROCESS_READER.lock();
        if holder.as_ref().is_some_and(|(_, source)| self.owns(source)) {
            *holder = None;
        }
    }
}

impl NativeLogLines {
    fn owns(&self, source: &Arc<Source>) -> bool {
        Arc::ptr_eq(source, &self.source)
    }
}

/// Closes the reader when its environment ends. Otherwise lines would queue up unread.
impl Drop for NativeLogLines {
    fn drop(&mut self) {
        self.close();
    }
}

/// The lines of one cluster, for `lib/log.js`.
#[napi(js_name = "ClusterLogLines")]
pub struct NativeClusterLogLines {
    lines: Arc<LogLines>,
    source: Arc<Source>,
}

/// A line of a cluster as JavaScript reads it.
#[napi(object)]
pub struct NativeLogRecord {
    pub level: String,
    pub text: String,
    pub cluster: String,
    pub node: String,
}

impl From<seafoam::LogRecord> for NativeLogRecord {
    fn from(line: seafoam::LogRecord) -> Self {
        Self {
            level: line.level.to_string(),
            text: line.text,
            cluster: line.cluster.to_string(),
            node: line.node.to_string(),
        }
    }
}

impl NativeClusterLogLines {
    pub fn new(lines: Arc<LogLines>, bell: &Arc<Bell>) -> Self {
        let source = bell.source();
        let (marking, marked) = (Arc::clone(bell), Arc::clone(&source));
        lines.set_wake(Some(Box::new(move || marking.mark(&marked))));
        bell.mark(&source); // a line may have arrived before
        Self { lines, source }
    }
}

#[napi]
impl NativeClusterLogLines {
    /// The token under which `Loop.take` reports this source as ready.
    #[napi(getter)]
    pub fn token(&self) -> u32 {
        self.source.token()
    }

    /// Returns up to `most` queued lines.
    #[napi]
    pub fn drain(&self, most: u32) -> Vec<NativeLogRecord> {
        let lines = self.lines.drain_records(most as usize, Duration::ZERO);
        lines.into_iter().map(Into::into).collect()
    }

    /// Gives later lines back to the logger of the process.
    #[napi]
    pub fn close(&self) {
        self.lines.close();
    }
}

fn level_of(word: &str) -> seafoam::Result<LogLevel> {
    parse::word("level", word, LogLevel::ALL, LogLevel::number)
}

#[napi]
pub fn log(level: String, text: String) -> Result<()> {
    guard(|| {
        seafoam::log(level_of(&level)?, &text);
        Ok(())
    })
}

#[napi]
pub fn set_log_level(level: String) -> Result<()> {
    guard(|| {
        seafoam::set_log_level(level_of(&level)?);
        Ok(())
    })
}

#[napi]
pub fn log_level() -> String {
    seafoam::log_level().to_string()
}

/// Waits until the lines so far are written, for a process that is about to end.
#[napi]
pub fn flush_log() {
    seafoam::flush_log(Duration::from_millis(200));
}
