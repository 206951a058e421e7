//! [`ThreadMark`]: identifies a thread of the application, and shows whether it has exited.

use std::sync::{Arc, Weak};
use std::task::Waker;

thread_local! {
    static ALIVE: Arc<()> = Arc::new(());
}

/// A part of the application that can wait.
#[derive(Clone, PartialEq)]
pub(crate) enum ThreadOrTask {
    Thread(ThreadMark),
    Task(usize),
}

impl ThreadOrTask {
    /// Identifies a task by the address in its waker, because `will_wake` can deny that two clones are equal.
    pub(crate) fn task(waker: &Waker) -> Self {
        Self::Task(waker.data().addr())
    }
}

#[derive(Clone, Debug)]
pub(crate) struct ThreadMark(Weak<()>);

impl ThreadMark {
    /// Returns the mark of the calling thread. A thread that runs its destructors counts as exited.
    pub(crate) fn current() -> Self {
        Self(ALIVE.try_with(Arc::downgrade).unwrap_or_default())
    }

    pub(crate) fn has_exited(&self) -> bool {
        self.0.strong_count() == 0
    }

    /// Returns whether this thread can still do any work while the `callers` block in `leave`.
    ///
    /// Without such callers the answer is always yes: the application may use a runtime whose tasks move
    /// between threads, so that a thread says nothing about the work.
    pub(crate) fn can_work(&self, callers: &[Self]) -> bool {
        callers.is_empty() || !self.has_exited() && !callers.contains(self)
    }
}

impl PartialEq for ThreadMark {
    fn eq(&self, other: &Self) -> bool {
        self.0.ptr_eq(&other.0)
    }
}
