//! Subscriptions: waiting for events, polling a file descriptor, and events that C borrows.

use std::cell::Cell;
use std::ffi::c_int;
use std::ptr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock, Weak};
use std::task::{Wake, Waker};
use std::time::Duration;

use seafoam_core::{AnyEvent, AnyEvents, Error, ErrorCode, EventKinds, EventOptions, Result};
use seafoam_os::Signal;

use crate::abi::{NonConst, OK, Out, bad_argument, code_of, lock};
use crate::cluster::seafoam_cluster;
use crate::error::seafoam_code;
use crate::event::seafoam_event;

/// A subscription to the events of a cluster, with its own bounded queue. Any number of threads can
/// read from it. Each event goes to one of them.
///
/// If the readers are too slow, the queue drops the oldest broadcasts and messages, and a
/// `SEAFOAM_EVENT_LAGGED` event contains their number. Of the events about a status, the leader,
/// the validity or a datacenter, it keeps at least the newest one for each subject.
pub struct seafoam_events {
    pub(crate) events: AnyEvents,
    /// Events that each reading thread borrows until its next call or its end.
    borrowed: Mutex<Vec<(Weak<()>, Vec<seafoam_event>)>>,
    /// The file descriptor. Created on first use.
    signal: OnceLock<Arc<Readiness>>,
    /// Serializes the changes that readers make to the signal after they have checked the queue.
    signal_lock: Mutex<()>,
}

/// A signal that remembers whether it is raised, so that clearing it again needs no system call.
struct Readiness {
    signal: Signal,
    is_raised: AtomicBool,
}

impl Readiness {
    fn raise(&self) {
        self.signal.raise();
        self.is_raised.store(true, Ordering::Release);
    }

    fn clear(&self) {
        // On Windows, the descriptor can become readable after it was cleared.
        if self.is_raised.swap(false, Ordering::AcqRel) || cfg!(windows) {
            self.signal.clear();
        }
    }
}

impl Wake for Readiness {
    fn wake(self: Arc<Self>) {
        self.raise();
    }
}

/// Maximum number of events that one call of `seafoam_events_next_batch` or
/// `seafoam_events_next_flat` returns.
pub(crate) const BATCH: usize = 4096;

/// State of a reading thread, with memory for the events of one read.
struct Reader {
    /// Dropped when the thread ends.
    thread: Arc<()>,
    drained: Vec<AnyEvent>,
    /// Events that C no longer borrows.
    spent: Vec<AnyEvent>,
}

impl Reader {
    fn new() -> Self {
        Self { thread: Arc::new(()), drained: Vec::new(), spent: Vec::new() }
    }
}

thread_local! {
    /// Taken out while the thread reads.
    static READER: Cell<Option<Reader>> = const { Cell::new(None) };
}

/// A group outlives the handle of its events, and must not keep the file descriptor open.
impl Drop for seafoam_events {
    fn drop(&mut self) {
        if self.signal.get().is_some() {
            self.events.set_wake(None);
        }
    }
}

impl seafoam_events {
    pub(crate) fn new(events: impl Into<AnyEvents>) -> Self {
        let (borrowed, signal, signal_lock) = (Mutex::default(), OnceLock::new(), Mutex::default());
        Self { events: events.into(), borrowed, signal, signal_lock }
    }

    /// Reads up to `most` events, after waiting for the first one, and passes their pointers to
    /// `give`.
    fn read(
        &self,
        most: usize,
        timeout: Duration,
        give: impl FnOnce(&[seafoam_event]),
    ) -> Result<seafoam_code> {
        let mut reader = match READER.try_with(Cell::take) {
            Ok(kept) => kept.unwrap_or_else(Reader::new),
            // Thread-local memory is gone when exit handlers and destructors run at the end of a
            // process. Events that they borrow stay allocated.
            Err(_) => {
                let reader = Reader::new();
                std::mem::forget(Arc::clone(&reader.thread));
                reader
            }
        };
        let outcome = self.read_with(&mut reader, most, timeout, give);
        let _gone = READER.try_with(|kept| kept.set(Some(reader)));
        outcome
    }

    /// Does the work of `read`. The events of this reader's previous call return to the engine, and
    /// the new ones stay borrowed until its next call.
    fn read_with(
        &self,
        Reader { thread, drained, spent }: &mut Reader,
        most: usize,
        timeout: Duration,
        give: impl FnOnce(&[seafoam_event]),
    ) -> Result<seafoam_code> {
        drained.clear();
        // This must run before any lock is taken: it returns `forked` in a forked child, where the
        // locks may be held by threads that do not exist.
        let count = self.events.drain(drained, most, timeout)?;
        self.update_signal();
        let mut all = lock(&self.borrowed);
        let place = all.iter().position(|(owner, _)| owner.as_ptr() == Arc::as_ptr(thread));
        let place = place.unwrap_or_else(|| {
            all.retain(|(owner, _)| owner.strong_count() > 0); // drops the lists of ended threads
            all.push((Arc::downgrade(thread), Vec::new()));
            all.len() - 1
        });
        // The events are in the heap memory of their own list. The pointers that C received
        // therefore stay valid when the outer list grows.
        let lent = &mut all[place].1;
        spent.extend(lent.drain(..).filter_map(seafoam_event::into_shared));
        self.events.recycle(spent);
        lent.extend(drained.drain(..).map(seafoam_event::shared));
        give(lent);
        Ok(if count == 0 { code_of(ErrorCode::Timeout) } else { OK })
    }

    /// Makes the file descriptor readable if events are waiting, and unreadable otherwise.
    ///
    /// The engine makes it readable, under the lock of the queue, when an event arrives in an empty
    /// queue. Only this function makes it unreadable, and it checks the queue again afterwards. If
    /// events are waiting, the descriptor is therefore readable, or is about to become readable.
    pub(crate) fn update_signal(&self) {
        let Some(signal) = self.signal.get() else { return };
        let _order = lock(&self.signal_lock);
        if self.events.has_events() {
            return;
        }
        signal.clear();
        if self.events.has_events() {
            signal.raise();
        }
    }

    /// Returns the file descriptor, and creates it at the first call. The engine raises it through
    /// the `wake` of that call.
    pub(crate) fn descriptor(&self, wake: fn(Waker)) -> Result<c_int> {
        // This takes no event. It detects a forked child before the lock is taken.
        match self.events.drain(&mut Vec::new(), 0, Duration::ZERO) {
            Err(error) if error.code() == ErrorCode::Forked => return Err(error),
            Ok(_) | Err(_) => {} // an ended subscription keeps its descriptor
        }
        let _order = lock(&self.signal_lock);
        if let Some(readiness) = self.signal.get() {
            return Ok(readiness.signal.descriptor());
        }
        let signal = Signal::new().map_err(|fault| {
            let what = format!("no file descriptor for the stream: {fault}");
            Error::internal(what)
        })?;
        let readiness =
            self.signal.get_or_init(|| Arc::new(Readiness { signal, is_raised: false.into() }));
        let waker = Waker::from(Arc::clone(readiness));
        self.events.set_wake(Some(Box::new(move || wake(waker.clone()))));
        Ok(readiness.signal.descriptor())
    }
}

/// Opens a subscription to the events that follow.
///
/// `kinds` selects the kinds of events to receive, by default all. Whichever kinds it selects, a
/// subscription receives a `SEAFOAM_EVENT_LAGGED` event if its own queue drops events, and a
/// `SEAFOAM_EVENT_CLOSED` event at the end. `capacity` is the number of events that the queue
/// holds, by default `event_capacity`. With `initial`, the first events describe the current
/// members (each as a change of status from `SEAFOAM_STATUS_UNKNOWN`), the leader and the quorum;
/// later events follow without a gap.
///
/// The first subscription to broadcasts or messages also receives those that arrived before it was
/// opened, provided that it is opened within 60 s after the node starts. To receive every event,
/// subscribe before you start the node.
///
/// Note: For `kinds`, combine `SEAFOAM_EVENT_BIT(SEAFOAM_EVENT_...)` with `|`. 0 selects the
/// default of `kinds` or `capacity`. `seafoam_cluster_prepare` gives a cluster that has not started
/// yet.
///
/// Ownership: free `*events` with `seafoam_events_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_CONFIG` if the capacity is not between 1 and 1,048,576; `SEAFOAM_BUSY`
/// if 1024 subscriptions are open; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_events(
    cluster: &seafoam_cluster,
    kinds: u32,
    capacity: usize,
    initial: bool,
    events: Out<*mut seafoam_events>,
) -> Result<()> {
    let options = EventOptions {
        kinds: EventKinds::from_bits(kinds),
        capacity: (capacity != 0).then_some(capacity),
        initial,
    };
    events.give(seafoam_events::new(cluster.events(options)?));
    Ok(())
}

/// Waits for the next event. With a `timeout_millis` of 0 it does not wait, with a negative value
/// it waits without limit.
///
/// If no event arrives in time, the function returns `SEAFOAM_TIMEOUT`, and both `*event` and
/// `*error` are NULL.
///
/// Ownership: the event is borrowed. It is valid until this thread calls a reading function of this
/// subscription again, until this thread ends, or until the subscription is freed. Use
/// `seafoam_event_clone` to keep it longer.
/// Threads: any. Each thread borrows its own events.
/// Errors: `SEAFOAM_CLOSED` after the closed event was read, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_events_next(
    events: &NonConst<seafoam_events>,
    timeout: Duration,
    event: Out<*const seafoam_event>,
) -> Result<seafoam_code> {
    events.read(1, timeout, |handles| {
        event.put(handles.first().map_or(ptr::null(), ptr::from_ref));
    })
}

/// Waits for the next event, as `seafoam_events_next` does, and stores up to `capacity` waiting
/// events in the array `batch`. One call returns at most 4096 events.
///
/// Ownership: the `*count` events in `batch` are borrowed. They are valid until this thread calls a
/// reading function of this subscription again, until this thread ends, or until the subscription
/// is freed.
/// Threads: any.
/// Errors: `SEAFOAM_INVALID_CONFIG` if `capacity` is 0; those of `seafoam_events_next`.
pub(crate) unsafe fn seafoam_events_next_batch(
    events: &NonConst<seafoam_events>,
    timeout: Duration,
    batch: *mut *const seafoam_event,
    capacity: usize,
    count: Out<usize>,
) -> Result<seafoam_code> {
    if batch.is_null() || capacity == 0 {
        return Err(bad_argument("batch", "has no room for an event"));
    }
    events.read(capacity.min(BATCH), timeout, |handles| {
        for (index, handle) in handles.iter().enumerate() {
            // SAFETY: the caller guarantees memory for `capacity` pointers.
            unsafe { batch.add(index).write(handle) };
        }
        count.put(handles.len());
    })
}

/// Gets a file descriptor for poll, epoll and event loops. It is readable while events are waiting.
///
/// When it becomes readable, call `seafoam_events_next` with a timeout of 0 until it returns
/// `SEAFOAM_TIMEOUT`. If you read fewer events, the descriptor stays readable. Every call returns
/// the same descriptor. It is non-blocking and has the close-on-exec flag.
///
/// On Windows, the result is a SOCKET for select, WSAPoll and event loops that wait for sockets.
///
/// Ownership: the descriptor belongs to the subscription, which closes it when it is freed. Do not
/// read, write or close it.
/// Threads: any.
/// Errors: `SEAFOAM_INTERNAL` if the process has no free file descriptor, `SEAFOAM_FORKED`. `*fd`
/// is then -1.
pub(crate) fn seafoam_events_fd(events: &NonConst<seafoam_events>, fd: Out<c_int>) -> Result<()> {
    fd.put(events.descriptor(Waker::wake)?);
    Ok(())
}

/// Declares that a callback with a thread of its own gets the events of this subscription. It is for the
/// bindings of other languages, whose callbacks then keep the order of events and report their losses.
///
/// One thread must read, and read again as soon as the callback has handled the events. Even with a timeout
/// of 0, a read can wait 100 ms for each other callback, and 1 s for a call about the same member.
///
/// Threads: any.
pub(crate) fn seafoam_events_feed_callback(events: &NonConst<seafoam_events>) {
    if let Some(events) = events.events.of_cluster() {
        events.feed_callbacks(true);
    }
}

/// Writes the error of a callback to the log of its cluster. It is for the bindings of other languages.
///
/// `events` is the subscription of the callback, or NULL if this library has called the callback on the
/// current thread.
///
/// Ownership: the string is copied.
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_CONFIG` if the text is not accepted.
pub(crate) fn seafoam_events_log_error(events: Option<&seafoam_events>, line: &str) -> Result<()> {
    match events.and_then(|events| events.events.of_cluster()) {
        Some(events) => events.error_log()(line),
        None => seafoam_core::Events::log_callback_error(line),
    }
    Ok(())
}

/// Ends a subscription. Its readers receive the events that are still waiting, then a closed event,
/// and then `SEAFOAM_CLOSED`. Does nothing for NULL.
///
/// Ownership: the handle must still be freed with `seafoam_events_free`.
/// Threads: any.
pub(crate) fn seafoam_events_close(events: &NonConst<seafoam_events>) {
    events.events.close();
}

/// Ends a subscription and frees it, with all events that are borrowed from it and its file
/// descriptor. Does nothing for NULL.
///
/// Threads: any, but not while another call uses this subscription.
pub(crate) fn seafoam_events_free(events: Box<seafoam_events>) {
    drop(events);
}

#[cfg(test)]
mod tests {
    use seafoam_core::{Cluster, Config};

    use super::{Duration, EventOptions, lock, seafoam_events};

    #[test]
    fn a_stream_keeps_nothing_for_threads_that_have_ended() -> super::Result<()> {
        let config = Config::new().without_env().cluster_name("borrowed").listen_port(0_u16);
        let cluster = Cluster::start(config.multicast_enabled(false)).wait()?;
        let options = EventOptions { initial: true, ..EventOptions::default() };
        let stream = seafoam_events::new(cluster.events(options)?);
        let mut read = 0;
        for _ in 0..9 {
            // The threads are joined explicitly: the end of a scope does not wait until the
            // thread-local memory is freed.
            let reader = |events: &[_]| read += events.len();
            std::thread::scope(|scope| {
                scope.spawn(|| stream.read(1, Duration::ZERO, reader)).join()
            })
            .unwrap_or_else(|panic| std::panic::resume_unwind(panic))?;
        }
        assert!(read >= 1);
        assert_eq!(lock(&stream.borrowed).len(), 1, "the last one's, until somebody else reads");
        Ok(())
    }
}
