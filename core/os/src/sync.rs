//! The locks of the standard library, without poisoning.
//!
//! A panic is caught where the engine is entered, and closes the cluster. Data that a lock
//! protected at that moment is not used any more.
//!
//! The locks of the standard library wait in the kernel, on their own memory. Locks that keep
//! waiting threads in a table of the process (such as `parking_lot`) do not work after a fork: the
//! table in the child still contains threads of the parent, and a thread that waits there may never
//! wake up.

pub use std::sync::MutexGuard;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, PoisonError, RwLockReadGuard, RwLockWriteGuard, TryLockError};
use std::task::Wake;
use std::time::Instant;

/// [`std::sync::Mutex`] that cannot be poisoned.
#[derive(Default, Debug)]
pub struct Mutex<T>(std::sync::Mutex<T>);

impl<T> Mutex<T> {
    pub const fn new(value: T) -> Self {
        Self(std::sync::Mutex::new(value))
    }

    pub fn lock(&self) -> MutexGuard<'_, T> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the lock if it is free. Returns `None` if any thread holds it, including the current
    /// one.
    pub fn try_lock(&self) -> Option<MutexGuard<'_, T>> {
        match self.0.try_lock() {
            Ok(guard) => Some(guard),
            Err(TryLockError::Poisoned(poisoned)) => Some(poisoned.into_inner()),
            Err(TryLockError::WouldBlock) => None,
        }
    }
}

/// [`std::sync::RwLock`] that cannot be poisoned. A thread must not take it while it already holds
/// it.
#[derive(Default, Debug)]
pub struct RwLock<T>(std::sync::RwLock<T>);

impl<T> RwLock<T> {
    pub const fn new(value: T) -> Self {
        Self(std::sync::RwLock::new(value))
    }

    pub fn read(&self) -> RwLockReadGuard<'_, T> {
        self.0.read().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn write(&self) -> RwLockWriteGuard<'_, T> {
        self.0.write().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the exclusive lock if no thread holds the lock.
    pub fn try_write(&self) -> Option<RwLockWriteGuard<'_, T>> {
        match self.0.try_write() {
            Ok(guard) => Some(guard),
            Err(TryLockError::Poisoned(poisoned)) => Some(poisoned.into_inner()),
            Err(TryLockError::WouldBlock) => None,
        }
    }
}

/// [`std::sync::Condvar`] that waits until a deadline.
#[derive(Default, Debug)]
pub struct Condvar {
    inner: std::sync::Condvar,
    /// Changed under the waiters' mutex. A notification costs a system call even without a waiter.
    waiters: AtomicUsize,
}

impl Condvar {
    pub const fn new() -> Self {
        Self { inner: std::sync::Condvar::new(), waiters: AtomicUsize::new(0) }
    }

    /// Waits until a notification or the deadline. Also returns whether the deadline has passed.
    /// Can return early, so check the condition again.
    pub fn wait_until<'a, T>(
        &self,
        guard: MutexGuard<'a, T>,
        deadline: Instant,
    ) -> (MutexGuard<'a, T>, bool) {
        let rest = deadline.saturating_duration_since(Instant::now());
        self.waiters.fetch_add(1, Ordering::Relaxed);
        let waited = self.inner.wait_timeout(guard, rest);
        self.waiters.fetch_sub(1, Ordering::Relaxed);
        let (guard, outcome) = waited.unwrap_or_else(PoisonError::into_inner);
        (guard, outcome.timed_out())
    }

    pub fn has_waiters(&self) -> bool {
        self.waiters.load(Ordering::Relaxed) > 0
    }

    /// The caller must have changed the condition under the waiters' mutex.
    pub fn notify_all(&self) {
        if self.has_waiters() {
            self.inner.notify_all();
        }
    }
}

impl Wake for Condvar {
    fn wake(self: Arc<Self>) {
        self.notify_all();
    }
}
