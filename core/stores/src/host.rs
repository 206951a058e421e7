//! The log and the threads of the process, which the clients share with the crate `seafoam`.

use std::io;
use std::pin::Pin;
use std::sync::OnceLock;
use std::time::Duration;

use seafoam_proto::LogLevel;
use tokio::sync::oneshot;
use tokio::time::Instant;

/// Minimum interval between two warnings of one lasting problem.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// Runs blocking work on another thread. The future completes when the work has returned.
type RunBlocking = fn(
    Box<dyn FnOnce() -> io::Result<()> + Send>,
) -> Pin<Box<dyn Future<Output = io::Result<()>> + Send>>;

/// The functions that the clients call.
#[derive(Debug)]
pub struct Host {
    /// Writes a line to the log of the cluster whose task is running.
    pub log: fn(LogLevel, std::fmt::Arguments<'_>),
    /// Runs work that waits for the system's resolver.
    pub waiting_for_names: RunBlocking,
    /// Runs work that waits for the disk.
    pub waiting_for_disk: RunBlocking,
}

/// Set by `Clients::new`, before any client exists.
pub(crate) static HOST: OnceLock<Host> = OnceLock::new();

macro_rules! logged {
    ($level:ident, $($part:tt)+) => {
        if let Some(host) = $crate::host::HOST.get() {
            (host.log)(seafoam_proto::LogLevel::$level, format_args!($($part)+));
        }
    };
}
pub(crate) use logged;

/// Limits how often a warning is logged.
#[derive(Default)]
pub(crate) struct Reminder(Option<Instant>);

impl Reminder {
    /// Returns whether to log the warning now.
    pub(crate) fn is_due(&mut self, now: Instant) -> bool {
        let is_due = self.0.is_none_or(|logged_at| now >= logged_at + WARNING_INTERVAL);
        if is_due {
            self.0 = Some(now);
        }
        is_due
    }
}

pub(crate) async fn waiting_for_names<T: Send + 'static>(
    look_up: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    with_result(host()?.waiting_for_names, look_up).await
}

pub(crate) async fn waiting_for_disk<T: Send + 'static>(
    access: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    with_result(host()?.waiting_for_disk, access).await
}

fn host() -> io::Result<&'static Host> {
    HOST.get().ok_or_else(|| io::Error::other("the client was not created by `Clients`"))
}

async fn with_result<T: Send + 'static>(
    run: RunBlocking,
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    let (sender, receiver) = oneshot::channel();
    run(Box::new(move || {
        let _ = sender.send(work()?); // fails if the caller has stopped waiting
        Ok(())
    }))
    .await?;
    receiver.await.map_err(io::Error::other)
}
