//! The engine thread of the process. It starts with the first cluster and ends with the last one.

use std::cell::{Cell, RefCell};
use std::io;
use std::pin::Pin;
use std::sync::{Arc, mpsc};

use seafoam_os::leave_signals;
use tokio::runtime::{Builder, Handle};
use tokio::sync::{Notify, Semaphore, oneshot};
use tokio::task::JoinSet;

use crate::events::wakeups;
use crate::log::{LogLimiter, with_current_log};
use crate::sync::Mutex;
use crate::system::fork::{ForkLocal, Home};
use crate::{Error, Result};

/// Maximum number of threads that wait for the system's resolver.
const LOOKUP_THREADS: usize = 16;
/// Maximum number of threads that wait for the disk. They are counted separately, so that a slow
/// resolver does not delay an election.
const DISK_THREADS: usize = 4;

/// The engine thread. A forked child starts its own and never uses that of its parent.
static EXECUTOR: ForkLocal<Mutex<Option<Running>>> = ForkLocal::new(|| Mutex::new(None));

static LOOKUPS: ForkLocal<Arc<Semaphore>> =
    ForkLocal::new(|| Arc::new(Semaphore::new(LOOKUP_THREADS)));
static DISK: ForkLocal<Arc<Semaphore>> = ForkLocal::new(|| Arc::new(Semaphore::new(DISK_THREADS)));
/// Limits the warnings about refused threads.
static REFUSED: ForkLocal<LogLimiter> = ForkLocal::new(LogLimiter::default);

thread_local! {
    static IS_ENGINE_THREAD: Cell<bool> = const { Cell::new(false) };
    /// The idle threads of [`waiting_for_disk_often`]. They exit when the engine thread does, which drops this list.
    static IDLE_THREADS: RefCell<Vec<mpsc::Sender<Work>>> = const { RefCell::new(Vec::new()) };
}

/// It is boxed, because the standard library generates much code for each closure type.
type Work = Box<dyn FnOnce() + Send>;

pub(crate) fn is_engine_thread() -> bool {
    IS_ENGINE_THREAD.get()
}

/// Runs `look_up`, which waits for the system's resolver, on a new thread.
///
/// # Errors
/// Those of [`on_own_thread`].
pub(crate) async fn waiting_for_names<T: Send + 'static>(
    look_up: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    on_own_thread(LOOKUPS.get(), look_up, start_thread).await
}

/// Runs `access`, which waits for the disk, on a new thread.
///
/// # Errors
/// Those of [`on_own_thread`].
pub(crate) async fn waiting_for_disk<T: Send + 'static>(
    access: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    on_own_thread(DISK.get(), access, start_thread).await
}

/// Does what [`waiting_for_disk`] does, but the engine thread keeps the thread for later calls. Starting one costs as much as
/// a small write.
///
/// # Errors
/// Those of [`on_own_thread`].
pub(crate) async fn waiting_for_disk_often<T: Send + 'static>(
    access: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    let mut thread = None;
    let run = |work| reuse_thread(work).map(|used| thread = Some(used));
    let result = on_own_thread(DISK.get(), access, run).await;
    // If this future is dropped, the thread exits after its work instead, so no work ever waits behind another.
    IDLE_THREADS.with_borrow_mut(|idle| {
        idle.extend(thread.filter(|_| is_engine_thread() && idle.len() < DISK_THREADS));
    });
    result
}

/// Runs `work` on an idle thread, or else on a new one. That thread takes further work until the result is dropped.
fn reuse_thread(mut work: Work) -> io::Result<mpsc::Sender<Work>> {
    while let Some(thread) = IDLE_THREADS.with_borrow_mut(Vec::pop) {
        match thread.send(work) {
            Ok(()) => return Ok(thread),
            Err(mpsc::SendError(returned)) => work = returned, // the thread has panicked
        }
    }
    let (thread, later) = mpsc::channel();
    start_thread(Box::new(move || std::iter::once(work).chain(later).for_each(|work| work())))?;
    Ok(thread)
}

/// Passes `work` to `run`, which gives it a thread, as soon as one of the `permits` is free. If this future is dropped,
/// the thread continues and keeps its permit until `work` returns.
///
/// Tokio's `spawn_blocking` cannot be used here, because it panics if the system refuses a thread.
///
/// # Errors
/// Returns the error of `work`. If the system refuses a thread, `work` does not run, a warning is
/// logged, and the system's reason is returned. The caller can try again later.
async fn on_own_thread<T: Send + 'static>(
    permits: &Arc<Semaphore>,
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
    run: impl FnOnce(Work) -> io::Result<()>,
) -> io::Result<T> {
    let permit = Arc::clone(permits).acquire_owned().await.map_err(io::Error::other)?;
    let (sender, receiver) = oneshot::channel();
    run(Box::new(with_current_log(move || {
        // The permit goes with the outcome, so that the next call does not begin before this thread counts as idle.
        let _ = sender.send((work(), permit)); // fails if the caller has stopped waiting
    })))?;
    let (outcome, _permit) =
        receiver.await.map_err(|_| io::Error::other("a thread of seafoam panicked"))?;
    outcome
}

fn start_thread(work: Work) -> io::Result<()> {
    let thread = std::thread::Builder::new().name("seafoam-waits".to_owned());
    if let Err(error) = thread.spawn(work) {
        let text = format!("the system refuses a thread: {error}");
        REFUSED.get().warn(format_args!("{text}; seafoam tries again"));
        return Err(io::Error::new(error.kind(), text));
    }
    Ok(())
}

struct Running {
    handle: Handle,
    users: usize,
    end: Arc<Notify>,
}

/// Keeps the engine thread running. The thread ends after the last value of this type was dropped.
/// Dropping does not wait for the thread, so it is possible on that thread itself.
pub(crate) struct EngineThread {
    home: Home,
    handle: Handle,
}

impl EngineThread {
    /// Returns the running engine thread, or starts one.
    pub(crate) fn acquire() -> Result<Self> {
        let mut running = EXECUTOR.get().lock();
        let handle = match &mut *running {
            Some(running) => {
                running.users += 1;
                running.handle.clone()
            }
            vacant => {
                let started = start().map_err(|error| {
                    let text = format!("no thread for the engine: {error}");
                    Error::busy(text)
                })?;
                vacant.insert(started).handle.clone()
            }
        };
        Ok(Self { home: Home::here(), handle })
    }

    pub(crate) fn handle(&self) -> &Handle {
        &self.handle
    }
}

impl Drop for EngineThread {
    fn drop(&mut self) {
        if !self.home.is_here() {
            return;
        }
        let mut running = EXECUTOR.get().lock();
        let Some(counted) = &mut *running else {
            return;
        };
        counted.users -= 1;
        if counted.users == 0 {
            counted.end.notify_one();
            *running = None;
        }
    }
}

/// Starts the engine thread with its runtime.
fn start() -> std::io::Result<Running> {
    let runtime = Builder::new_current_thread().enable_io().enable_time().build()?;
    #[cfg(unix)]
    runtime.spawn({
        // Here, because the process can exit before the thread has begun.
        let _entered = runtime.enter();
        Box::pin(super::exit::watch()) as Task
    });
    let running =
        Running { handle: runtime.handle().clone(), users: 1, end: Arc::new(Notify::new()) };
    let end = Arc::clone(&running.end);
    std::thread::Builder::new().name("seafoam".to_owned()).spawn(move || {
        leave_signals(); // threads that this one starts inherit the signal mask
        IS_ENGINE_THREAD.set(true);
        runtime.spawn(wakeups::deliver());
        runtime.block_on(end.notified());
        wakeups::flush();
        runtime.shutdown_background();
    })?;
    Ok(running)
}

/// A task of a cluster. All have this type, because the runtime's code for each type is large.
pub(crate) type Task = Pin<Box<dyn Future<Output = ()> + Send>>;

/// The tasks of one cluster. All of them have ended, and their sockets are closed, before `close`
/// completes.
///
/// After that, this value no longer refers to the runtime, whose handle keeps two files open. A
/// application may keep a closed cluster until its garbage collector runs.
pub(crate) struct Tasks {
    running: Mutex<Option<(Handle, JoinSet<()>)>>,
}

impl Tasks {
    pub(crate) fn new(handle: Handle) -> Self {
        Self { running: Mutex::new(Some((handle, JoinSet::new()))) }
    }

    /// Starts a task, from any thread. Does nothing if the cluster is already ending.
    pub(crate) fn spawn(&self, task: Task) {
        if let Some((handle, set)) = &mut *self.running.lock() {
            while set.try_join_next().is_some() {} // removes tasks that have ended
            set.spawn_on(task, handle);
        }
    }

    /// Ends all tasks and waits until their resources are released.
    pub(crate) async fn end(&self) {
        let running = self.running.lock().take();
        if let Some((_, mut set)) = running {
            set.shutdown().await;
        }
    }
}
