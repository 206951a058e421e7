//! The log of one cluster. Each line that its tasks and calls write is marked with its names.

use std::cell::RefCell;
use std::future::poll_fn;
use std::mem::ManuallyDrop;
use std::sync::{Arc, Weak};
use std::time::SystemTime;

use super::lines::Lines;
use super::{ClusterLogger, LogLines, LogRecord, process};
use crate::LogLevel;
use crate::sync::Mutex;
use crate::system::fork::{ForkLocal, Home};

/// The logs of all clusters, for [`flush_log`](super::flush_log).
static ALL: ForkLocal<Mutex<Vec<Weak<Lines>>>> = ForkLocal::new(Mutex::default);

thread_local! {
    /// The cluster that the current task or call belongs to. It is empty between calls, and has no destructor, so
    /// that calls work while the thread or the process exits.
    static CURRENT: ManuallyDrop<RefCell<Option<Arc<ClusterLog>>>> = const { ManuallyDrop::new(RefCell::new(None)) };
}

fn current() -> Option<Arc<ClusterLog>> {
    CURRENT.with(|current| current.borrow().clone())
}

/// Restores the previous value of [`CURRENT`], also after a panic.
struct Restore(Option<Arc<ClusterLog>>);

impl Drop for Restore {
    fn drop(&mut self) {
        CURRENT.with(|current| current.replace(self.0.take()));
    }
}

pub(crate) struct ClusterLog {
    home: Home,
    names: Mutex<Names>,
    lines: Arc<Lines>,
}

/// The names of the cluster and of the local node. They are empty until the node has them.
#[derive(Clone, Default)]
struct Names {
    cluster: Arc<str>,
    node: Arc<str>,
}

impl Names {
    fn line(self, level: LogLevel, text: String) -> LogRecord {
        let Self { cluster, node } = self;
        LogRecord { level, text: printable(text), cluster, node, time: SystemTime::now() }
    }
}

impl Default for ClusterLog {
    fn default() -> Self {
        // Without a logger of its own, the cluster passes its lines to the log of the process.
        let lines = Arc::new(Lines::new(|line| process().add(line.clone())));
        let mut all = ALL.get().lock();
        all.retain(|lines| lines.strong_count() > 0);
        all.push(Arc::downgrade(&lines));
        drop(all);
        Self { home: Home::here(), names: Mutex::default(), lines }
    }
}

impl ClusterLog {
    pub(crate) fn set_cluster(&self, name: &str) {
        *self.names.lock() = Names { cluster: name.into(), node: Arc::default() };
    }

    pub(crate) fn set_node(&self, name: &Arc<str>) {
        self.names.lock().node = Arc::clone(name);
    }

    pub(crate) fn set_logger(&self, logger: Option<ClusterLogger>) {
        self.lines.set_logger(logger);
    }

    pub(crate) fn read(&self) -> Arc<LogLines> {
        LogLines::of(&self.lines)
    }

    /// Runs a function whose log lines belong to this cluster.
    pub(crate) fn mark<T>(self: &Arc<Self>, run: impl FnOnce() -> T) -> T {
        let _restore = Restore(CURRENT.with(|current| current.replace(Some(Arc::clone(self)))));
        run()
    }

    /// Returns a task whose log lines belong to this cluster.
    pub(crate) fn mark_task<F: Future>(
        self: &Arc<Self>,
        task: F,
    ) -> impl Future<Output = F::Output> + use<F> {
        let (log, mut task) = (Arc::clone(self), Box::pin(task));
        poll_fn(move |context| log.mark(|| task.as_mut().poll(context)))
    }

    /// Returns a line of this cluster, without writing it.
    pub(crate) fn line(&self, level: LogLevel, text: String) -> LogRecord {
        self.names.lock().clone().line(level, text)
    }

    /// Announces that no more lines follow.
    pub(crate) fn end(&self) {
        self.lines.end();
    }
}

impl Drop for ClusterLog {
    fn drop(&mut self) {
        if self.home.is_here() {
            self.end();
        }
    }
}

/// Returns a function that runs on another thread, and whose log lines belong to the cluster of the
/// current task.
pub(crate) fn with_current_log<T>(run: impl FnOnce() -> T) -> impl FnOnce() -> T {
    let log = current();
    move || match log {
        Some(log) => log.mark(run),
        None => run(),
    }
}

/// Writes a line of the library. It goes to the logger of the cluster to which it belongs, or else to
/// that of the process.
pub(crate) fn write(level: LogLevel, text: String) {
    let log = current();
    let names = log.as_ref().map(|log| log.names.lock().clone()).unwrap_or_default();
    let lines = log.as_ref().map(|log| &log.lines).filter(|lines| lines.is_taken());
    lines.unwrap_or_else(|| process()).add(names.line(level, text));
}

/// Returns whether a character can control a terminal, break a line, or change the direction of text
/// (Unicode Standard Annex 9).
pub const fn is_unsafe(each: char) -> bool {
    matches!(
        each,
        '\0'..='\x1f'
            | '\x7f'..='\u{9f}'
            | '\u{61c}'
            | '\u{200e}'..='\u{200f}'
            | '\u{2028}'..='\u{202e}'
            | '\u{2066}'..='\u{206f}'
            | '\u{fff9}'..='\u{fffb}'
    )
}

/// Escapes [unsafe](is_unsafe) characters and indents further lines. A text can contain the error of an application or a server,
/// which must neither control a terminal nor pass for another entry of the log.
pub(super) fn printable(text: String) -> String {
    if !text.contains(is_unsafe) {
        return text;
    }
    let mut shown = String::with_capacity(text.len());
    for character in text.replace("\r\n", "\n").chars() {
        match character {
            '\n' => shown.push_str("\n    "),
            _ if is_unsafe(character) && character != '\t' => {
                shown.extend(character.escape_default());
            }
            _ => shown.push(character),
        }
    }
    shown
}

/// Whether the loggers of all clusters have received their lines.
pub(super) fn are_flushed() -> bool {
    let all = ALL.get().lock();
    all.iter().filter_map(Weak::upgrade).all(|lines| lines.is_flushed())
}
