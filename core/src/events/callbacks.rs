//! Callbacks for events. Each cluster runs them on a thread of its own, never on the engine's
//! thread.

use std::any::Any;
use std::cell::Cell;
use std::collections::VecDeque;
use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::Ordering::{Acquire, Relaxed, Release};
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::thread::{self, ThreadId};
use std::time::{Duration, Instant};

use seafoam_os::without_signals;
use tokio::sync::Notify;

use crate::events::queue::EventType;
use crate::events::{EventOptions, Events};
use crate::log::{ClusterLog, logged};
use crate::sync::Mutex;
use crate::system::fork::Home;
use crate::{Error, Event, EventKind, EventKinds, Node, NodeStatus, Result, limits};

/// Function that is called for each event of the selected kinds.
pub type Callback = Box<dyn FnMut(&Event) + Send>;

/// Converts a function of a node and its new status to a callback.
pub(crate) fn status_call(
    mut call: impl FnMut(&Arc<Node>, NodeStatus) + Send + 'static,
) -> (EventKinds, Callback) {
    let adapted = move |event: &Event| {
        if let Event::Status { node, status, .. } = event {
            call(node, *status);
        }
    };
    (EventKinds::of(&[EventKind::Status]), Box::new(adapted))
}

/// Converts a function of the sender and the payload of a broadcast to a callback.
pub(crate) fn broadcast_call(
    mut call: impl FnMut(&Arc<Node>, &[u8]) + Send + 'static,
) -> (EventKinds, Callback) {
    let adapted = move |event: &Event| {
        if let Event::Broadcast { origin, bytes, .. } = event {
            call(origin, bytes);
        }
    };
    (EventKinds::of(&[EventKind::Broadcast]), Box::new(adapted))
}

/// Maximum number of events that are delivered before the list of callbacks is read again.
const BATCH: usize = 256;
/// Interval at which a removal checks whether the running call has returned.
const POLL_INTERVAL: Duration = Duration::from_millis(1);

/// Puts the events about the present state behind those that a subscription has queued, and adds these
/// kinds to it. Returns the numbers of the earlier and of the inserted events.
pub(crate) type InsertInitial<'a> = &'a dyn Fn(&Events, EventKinds) -> (usize, usize);

/// The first events of a callback.
#[derive(Clone, Copy)]
pub(crate) enum Beginning<'a> {
    /// The events after its installation.
    Later,
    /// The present state.
    Present(InsertInitial<'a>),
    /// The state with which the cluster will start.
    Start,
}

/// All callbacks of one cluster.
pub(crate) struct Callbacks {
    home: Home,
    log: Arc<ClusterLog>,
    entries: Mutex<Entries>,
    thread: Mutex<Option<ThreadId>>,
    /// Whether the dispatch thread runs. Changes only under the lock of `entries`.
    running: AtomicBool,
    /// Whether no further call may start.
    detached: AtomicBool,
    ended: Notify,
    next: AtomicU64,
}

#[derive(Default)]
struct Entries {
    all: Vec<Arc<Entry>>,
    /// The subscription that feeds the callbacks. `None` if there are no callbacks.
    feed: Option<Arc<Events>>,
    /// The next events of the feed that are not for all callbacks, in runs: the number of events in
    /// each, and the callbacks that get them.
    runs: VecDeque<(usize, Vec<Arc<Entry>>)>,
    /// The callbacks that begin with the state at the start. They are in `all` too.
    await_start: Vec<Arc<Entry>>,
    /// Whether the cluster has closed, so that no callback will be called any more.
    is_closed: bool,
}

impl Entries {
    /// Gives one callback the present state, and only the other callbacks the events before that.
    fn begin_with_present(&mut self, entry: &Arc<Entry>, insert: InsertInitial<'_>) {
        let Some(feed) = &self.feed else { return };
        let (earlier, initial) = insert(feed, entry.kinds);
        // Callbacks that began shortly before have runs for some of the earlier events already.
        let assigned: usize = self.runs.iter().map(|(count, _)| count).sum();
        let others = self.all.iter().filter(|other| other.number != entry.number);
        self.runs.push_back((earlier.saturating_sub(assigned), others.cloned().collect()));
        self.runs.push_back((initial, vec![Arc::clone(entry)]));
    }
}

struct Entry {
    number: u64,
    kinds: EventKinds,
    /// Whether the callback was removed. Checked before each call.
    removed: AtomicBool,
    /// Whether the removal has stopped waiting. The dispatch thread then drops the callback.
    abandoned: AtomicBool,
    /// The callback, or `None` after its removal. Locked while it runs. If it is the only callback,
    /// one lock covers a whole batch of events.
    call: Mutex<Option<Callback>>,
    /// Payload of the last panic of the callback, until the application takes it.
    panic: Mutex<Option<Panic>>,
}

type Panic = Box<dyn Any + Send>;

/// Keeps a callback installed until it is dropped.
///
/// Removal waits up to 1 s for a running call, unless the callback removes itself. No call starts
/// afterwards. The values that the callback captured are dropped by then, unless the wait timed
/// out.
#[must_use = "dropping the handle removes the callback"]
pub struct CallbackHandle {
    entry: Arc<Entry>,
    all: Arc<Callbacks>,
    removes: bool,
}

thread_local! {
    static IS_CALLBACK_THREAD: Cell<bool> = const { Cell::new(false) };
}

/// Returns whether [`spawn_for_callbacks`] has started the current thread.
pub(crate) fn is_callback_thread() -> bool {
    IS_CALLBACK_THREAD.get()
}

/// Returns whether the current thread is this one from [`spawn_for_callbacks`]. Other threads are not asked for their
/// ids, which they no longer have in an exit handler.
pub(crate) fn is_this_callback_thread(id: Option<ThreadId>) -> bool {
    is_callback_thread() && id == Some(thread::current().id())
}

/// Starts a thread that calls callbacks of the application.
///
/// The thread keeps the signal mask of the calling thread, because a process that a callback starts
/// inherits the mask. `run` must therefore wait inside [`without_signals`]. The stack is as large as
/// that of the application's own threads, because callbacks run functions of the application.
///
/// # Errors
/// `busy` if the system refuses the thread. The message contains the reason.
pub(crate) fn spawn_for_callbacks(name: &str, run: impl FnOnce() + Send + 'static) -> Result<()> {
    let thread =
        thread::Builder::new().name(name.to_owned()).stack_size(seafoam_os::usual_stack_bytes());
    let run = || {
        IS_CALLBACK_THREAD.set(true);
        run();
    };
    thread.spawn(run).map(drop).map_err(|error| {
        let text = format!("the system refuses a thread for callbacks: {error}");
        Error::busy(text)
    })
}

impl Callbacks {
    pub(crate) fn new(log: Arc<ClusterLog>) -> Self {
        Self {
            home: Home::here(),
            log,
            entries: Mutex::default(),
            thread: Mutex::default(),
            running: AtomicBool::new(false),
            detached: AtomicBool::new(false),
            ended: Notify::new(),
            next: AtomicU64::new(0),
        }
    }

    /// Installs a callback. For the first one, `open` opens the subscription that feeds all
    /// callbacks.
    pub(crate) fn add(
        self: &Arc<Self>,
        kinds: EventKinds,
        beginning: Beginning<'_>,
        call: Callback,
        open: impl FnOnce(&EventOptions) -> Result<Events>,
    ) -> Result<CallbackHandle> {
        let entry = Arc::new(Entry {
            number: self.next.fetch_add(1, Relaxed),
            kinds,
            removed: AtomicBool::new(false),
            abandoned: AtomicBool::new(false),
            call: Mutex::new(Some(call)),
            panic: Mutex::default(),
        });
        let mut entries = self.entries.lock();
        if entries.is_closed {
            return Err(Error::closed());
        }
        if entries.all.len() >= limits::SUBSCRIPTIONS {
            return Err(Error::busy(format!(
                "{} callbacks are installed, which is the limit",
                limits::SUBSCRIPTIONS
            )));
        }
        if entries.feed.is_none() {
            // The feed gets its kinds below, because `feed_callbacks` must come first.
            let none = EventOptions { kinds: EventKinds::of(&[]), ..EventOptions::default() };
            let feed = Arc::new(open(&none)?);
            feed.feed_callbacks(true);
            // The thread of callbacks that were removed may still run. It switches to the new feed.
            if !self.running.load(Acquire) {
                let (all, feed) = (Arc::clone(self), Arc::clone(&feed));
                let run = move || all.log.mark(|| all.dispatch(feed));
                spawn_for_callbacks("seafoam-calls", run)?;
                self.running.store(true, Release);
            }
            entries.runs.clear();
            entries.feed = Some(feed);
        }
        match beginning {
            Beginning::Present(insert) => entries.begin_with_present(&entry, insert),
            Beginning::Start => entries.await_start.push(Arc::clone(&entry)),
            Beginning::Later => {}
        }
        if let Some(feed) = &entries.feed {
            feed.add_kinds(kinds);
        }
        entries.all.push(Arc::clone(&entry));
        drop(entries);
        Ok(CallbackHandle { entry, all: Arc::clone(self), removes: true })
    }

    /// Gives the state at the start to the callbacks that have asked for it.
    pub(crate) fn begin(&self, insert: InsertInitial<'_>) {
        let mut entries = self.entries.lock();
        for entry in std::mem::take(&mut entries.await_start) {
            entries.begin_with_present(&entry, insert);
        }
    }

    /// Runs the dispatch thread, from the first callback until the last one is removed or the
    /// cluster closes.
    fn dispatch(&self, mut feed: Arc<Events>) {
        *self.thread.lock() = Some(thread::current().id());
        let left = loop {
            self.call_all(&feed);
            let mut entries = self.entries.lock();
            match &entries.feed {
                // All callbacks were removed, and new ones have been installed since.
                Some(next) if !Arc::ptr_eq(next, &feed) => feed = Arc::clone(next),
                // The feed has ended by itself, so the cluster has closed.
                Some(_) => {
                    entries.is_closed = true;
                    entries.feed = None;
                    break std::mem::take(&mut entries.all);
                }
                // The last callback was removed.
                None => return self.end_thread(&entries),
            }
        };
        // Drop the callbacks before closing completes, on this thread and without the lock, because
        // the values that they captured can call back.
        for entry in left {
            entry.end();
        }
        self.end_thread(&self.entries.lock());
    }

    /// Calls the callbacks for each event until the feed ends or is replaced.
    fn call_all(&self, feed: &Arc<Events>) {
        let mut batch = Vec::with_capacity(BATCH);
        // This read of 0 events only waits, without the lock of `entries`.
        while without_signals(|| feed.drain_timeout(&mut batch, 0, limits::WAIT)).is_ok() {
            // The events and their receivers are taken under one lock. Otherwise a callback that is
            // added in between would get events from before its initial state.
            let receivers = {
                let mut entries = self.entries.lock();
                if !entries.feed.as_ref().is_some_and(|own| Arc::ptr_eq(own, feed)) {
                    return;
                }
                let (most, receivers) =
                    entries.runs.pop_front().unwrap_or_else(|| (BATCH, entries.all.clone()));
                let _ = feed.drain(&mut batch, most); // the next wait reports the end
                receivers
            };
            match &*receivers {
                // A single callback, the usual case, is locked once for the whole batch.
                [only] => only.call(&batch, &self.detached),
                // All callbacks receive an event before any of them receives the next one.
                several => {
                    for event in &batch {
                        for entry in several.iter().filter(|entry| entry.wants(event)) {
                            entry.call(std::slice::from_ref(event), &self.detached);
                        }
                    }
                }
            }
            feed.recycle(&mut batch);
        }
    }

    /// Marks the thread as ended. The caller holds the lock, so that no new thread starts before
    /// that.
    fn end_thread(&self, _entries: &Entries) {
        *self.thread.lock() = None;
        self.running.store(false, Release);
        self.ended.notify_one();
    }

    /// Waits, after the cluster has closed, until the last call has returned, at most for
    /// [`limits::CALLBACK_WAIT`]. No call starts afterwards.
    pub(crate) async fn join(&self) {
        let deadline = tokio::time::Instant::now() + limits::CALLBACK_WAIT;
        // `ended` may still hold the notification of an earlier thread, so check again.
        while self.running.load(Acquire) {
            if tokio::time::timeout_at(deadline, self.ended.notified()).await.is_err() {
                return self.detach();
            }
        }
    }

    /// Prevents further calls. A running call continues.
    pub(crate) fn detach(&self) {
        self.detached.store(true, Release);
    }

    /// Returns whether the current thread calls the callbacks.
    pub(crate) fn is_own_thread(&self) -> bool {
        is_this_callback_thread(*self.thread.lock())
    }
}

impl Entry {
    fn wants(&self, event: &Event) -> bool {
        // An overflow of the shared queue concerns all callbacks.
        event.is_wanted(self.kinds) || matches!(event, Event::Lagged { missed: 1.. })
    }

    /// Calls the callback for each event that it wants, until it is removed or `detached` is set.
    fn call(&self, events: &[Arc<Event>], detached: &AtomicBool) {
        // The lock is held during the call, so that a removal waits for it.
        let mut slot = self.call.lock();
        let Some(call) = slot.as_mut() else { return };
        for event in events.iter().filter(|event| self.wants(event)) {
            if self.removed.load(Acquire) || detached.load(Acquire) {
                break;
            }
            if let Err(panic) = catch_unwind(AssertUnwindSafe(|| call(event))) {
                let earlier = self.panic.lock().replace(panic);
                drop(earlier); // without the lock, because it can be any value of the program
                let kind = event.kind();
                logged!(Error, "a callback panicked on a {kind} event; it stays installed");
            }
        }
        drop(slot);
        if self.abandoned.load(Acquire) {
            self.end(); // the callback removed itself, or the removal has stopped waiting
        }
    }

    /// Drops the callback, after a running call has returned.
    fn end(&self) {
        self.removed.store(true, Release);
        let call = self.call.lock().take();
        Self::drop_callback(call);
    }

    /// Drops the callback if it is not running. Returns whether it did.
    fn try_end(&self) -> bool {
        let Some(mut slot) = self.call.try_lock() else { return false };
        let call = slot.take();
        drop(slot);
        Self::drop_callback(call);
        true
    }

    /// Drops a callback. Must run without locks, because the values that it captured can call back.
    fn drop_callback(call: Option<Callback>) {
        if catch_unwind(AssertUnwindSafe(|| drop(call))).is_err() {
            logged!(Error, "a value captured by a callback panicked when it was dropped");
        }
    }
}

impl CallbackHandle {
    /// Removes the callback.
    pub fn remove(self) {
        drop(self);
    }

    /// Returns what the last panic of the callback carried, if it panicked since the last call. A
    /// test can pass it to [`std::panic::resume_unwind`].
    #[must_use]
    pub fn take_panic(&self) -> Option<Box<dyn Any + Send>> {
        self.entry.panic.lock().take()
    }

    /// Keeps the callback installed until the cluster closes.
    pub fn detach(mut self) {
        self.removes = false;
    }
}

impl Drop for CallbackHandle {
    fn drop(&mut self) {
        // A forked child has no dispatch thread, and may have inherited locks that are held.
        if !self.removes || !self.all.home.is_here() {
            return;
        }
        self.entry.removed.store(true, Release);
        let number = self.entry.number;
        let unused = {
            let mut entries = self.all.entries.lock();
            entries.all.retain(|entry| entry.number != number);
            let kinds =
                entries.all.iter().fold(EventKinds::of(&[]), |all, entry| all.and(entry.kinds));
            if let Some(feed) = &entries.feed {
                feed.set_kinds(kinds);
            }
            if entries.all.is_empty() { entries.feed.take() } else { None }
        };
        if let Some(feed) = unused {
            feed.close(); // there is no callback left, so the dispatch thread ends
        }
        let deadline = Instant::now() + limits::CALLBACK_WAIT;
        while !self.entry.try_end() {
            // The callback is running. If it removes itself, or if time is up, the dispatch thread
            // drops it after the call.
            if self.all.is_own_thread() || Instant::now() >= deadline {
                self.entry.abandoned.store(true, Release);
                self.entry.try_end(); // the call may have returned in the meantime
                return;
            }
            thread::sleep(POLL_INTERVAL);
        }
    }
}

impl fmt::Debug for CallbackHandle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CallbackHandle").field("number", &self.entry.number).finish()
    }
}
