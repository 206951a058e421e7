//! Wake-ups of the application's threads, which wait until the engine thread has read all ready connections.
//!
//! On a busy host, a woken thread often preempts the one that wakes it. Under a lock of the engine or of a queue, it
//! would block again immediately. It would also find the messages of only one connection.

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::task::{Poll, Waker};

use crate::events::hook::call_hook;

thread_local! {
    static IS_COLLECTING: Cell<bool> = const { Cell::new(false) };
    /// At most one for each queue, because a queue wakes its readers only when it stops being empty.
    static DUE: RefCell<Vec<Waker>> = const { RefCell::new(Vec::new()) };
    /// The task of [`deliver`], while it sleeps.
    static TASK: Cell<Option<Waker>> = const { Cell::new(None) };
}

/// Calls a waker: a little later if this thread is reading a connection, and otherwise immediately. A reader that
/// polls may have taken the events by then.
pub fn wake_soon(waker: Waker) {
    if IS_COLLECTING.get() {
        DUE.with_borrow_mut(|due| due.push(waker));
        if let Some(task) = TASK.take() {
            task.wake();
        }
    } else {
        waker.wake();
    }
}

/// Postpones the wake-ups of `work`, and returns whether there were any. [`deliver`] must run on this thread.
pub(crate) fn collect<T>(work: impl FnOnce() -> T) -> (T, bool) {
    let before = DUE.with_borrow(Vec::len);
    IS_COLLECTING.set(true);
    let outcome = work();
    IS_COLLECTING.set(false);
    (outcome, DUE.with_borrow(Vec::len) > before)
}

/// Delivers the postponed wake-ups of this thread, each time after the tasks that were ready before. Never ends.
pub(crate) async fn deliver() {
    poll_fn(|context| {
        TASK.set(Some(context.waker().clone()));
        flush();
        Poll::<()>::Pending
    })
    .await;
}

/// Calls the postponed wakers of this thread.
pub(crate) fn flush() {
    IS_COLLECTING.set(false); // still set after a panic
    let mut due = DUE.take();
    due.drain(..).for_each(|waker| call_hook(|| waker.wake()));
    DUE.set(due); // reuses its memory
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::task::{Context, Wake};

    use super::*;

    #[derive(Default)]
    struct Count(AtomicUsize);

    impl Wake for Count {
        fn wake(self: Arc<Self>) {
            self.0.fetch_add(1, Ordering::Relaxed);
        }
    }

    #[test]
    fn only_collected_wakeups_wait_for_the_task() {
        let (task, reader) = (Arc::<Count>::default(), Arc::<Count>::default());
        let counts = || [&task, &reader].map(|it| it.0.load(Ordering::Relaxed));
        let (waker, mut future) = (Waker::from(Arc::clone(&task)), pin!(deliver()));
        let wake_reader = || wake_soon(Arc::clone(&reader).into());
        assert!(future.as_mut().poll(&mut Context::from_waker(&waker)).is_pending());
        assert_eq!([collect(wake_reader).1, collect(|| ()).1], [true, false]);
        assert_eq!(counts(), [1, 0]);
        wake_reader();
        assert_eq!(counts(), [1, 1]);
        assert!(future.poll(&mut Context::from_waker(&waker)).is_pending());
        assert_eq!(counts(), [1, 2]);
    }
}
