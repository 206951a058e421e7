//! The log. That of the process belongs to the last environment that takes it, and that of a cluster to
//! the environment of the cluster.

use std::sync::Arc;
use std::time::Duration;

use napi_derive::napi;
use parking_lot::Mutex;
use seafoam::{LogLevel, LogLines};

use crate::error::{Result, guard};
use crate::parse;
use crate::wake::{Bell, NativeLoop, Source};

/// Who has the log now; its lines go to the default logger where nobody has.
static HOLDER: Mutex<Option<(Arc<LogLines>, Arc<Source>)>> = Mutex::new(None);

/// The log's lines, pulled by `lib/log.js` after the bell rang.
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
    /// Takes the log over from whoever has it.
    #[napi(constructor)]
    pub fn new(host: &NativeLoop) -> Self {
        let bell = host.bell();
        let source = bell.source();
        let marked = Arc::clone(&source);
        let mut holder = HOLDER.lock();
        *holder = None; // closes the old one first: closing takes the wake away
        let lines = LogLines::open();
        lines.set_wake(Some(Box::new(move || bell.mark(&marked))));
        *holder = Some((lines, Arc::clone(&source)));
        Self { source }
    }

    /// By what the bell names it.
    #[napi(getter)]
    pub fn token(&self) -> u32 {
        self.source.token()
    }

    /// Up to `most` lines that wait now; none where another environment has the log.
    #[napi]
    pub fn drain(&self, most: u32) -> Vec<NativeLogLine> {
        let holder = HOLDER.lock();
        let Some((lines, _)) = holder.as_ref().filter(|(_, source)| self.is(source)) else {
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
        let mut holder = HOLDER.lock();
        if holder.as_ref().is_some_and(|(_, source)| self.is(source)) {
            *holder = None;
        }
    }
}

impl NativeLogLines {
    fn is(&self, source: &Arc<Source>) -> bool {
        Arc::ptr_eq(source, &self.source)
    }
}

/// The environment ends: its lines must not wait for a reader that is gone.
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
    /// By what the bell names it.
    #[napi(getter)]
    pub fn token(&self) -> u32 {
        self.source.token()
    }

    /// Up to `most` lines that wait now.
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
