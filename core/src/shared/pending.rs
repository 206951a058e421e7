//! [`Pending`], the result of an operation that takes time. It can be awaited, or waited for on a
//! thread.

use std::fmt;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant};

use crate::events::hook::call_hook;
use crate::shared::cancellation::Canceller;
use crate::sync::{Condvar, Mutex, MutexGuard};
use crate::system::exit::outlast_pause;
use crate::system::fork::Home;
use crate::{Error, Result, limits};

/// Function that is called once when a result arrives. It runs on the engine's thread, so it must
/// only set a flag or write to an eventfd.
pub type WakeOnce = Box<dyn FnOnce() + Send>;

/// The result of an operation that takes time.
///
/// Use `.await` in any async runtime, or block a thread with [`wait`](Self::wait).
/// [`try_take`](Self::try_take) and [`set_wake`](Self::set_wake) connect it to other event loops.
/// Dropping it cancels the operation if that is still possible.
#[must_use = "the outcome is unknown unless the result is awaited or waited for"]
pub struct Pending<T> {
    shared: Arc<Shared<T>>,
    before_blocking: Option<Check>,
    before_timeout: Option<Check>,
    on_drop: Option<Check>,
    canceller: Option<Canceller>,
}

/// Function that delivers results that are due. It runs on the waiting thread.
type Check = Box<dyn Fn() + Send + Sync>;

/// The sending side of a [`Pending`]. Dropping it without a result delivers `closed`.
pub(crate) struct Promise<T> {
    shared: Arc<Shared<T>>,
    is_fulfilled: bool,
}

/// Lets the sender of a result find out whether the receiver takes it.
pub(crate) struct Delivery<T> {
    shared: Arc<Shared<T>>,
}

struct Shared<T> {
    home: Home,
    state: Mutex<State<T>>,
    arrived: Condvar,
}

struct State<T> {
    result: Option<Stored<T>>,
    /// Replaces the result when that is taken.
    failure: Option<Box<Error>>,
    delivered: bool,
    abandoned: bool,
    /// Whether a thread waits or has waited. Otherwise there is no need for a system call to wake it.
    blocks: bool,
    waker: Option<Waker>,
    wake: Option<WakeOnce>,
}

/// A result that has arrived.
enum Stored<T> {
    Made(Result<T>),
    /// One result of a batch, with its index. It is computed on the thread that takes it.
    OneOf(Arc<Maker<T>>, usize),
}

type Maker<T> = dyn Fn(usize) -> T + Send + Sync;

impl<T> State<T> {
    fn take(&mut self) -> Option<Result<T>> {
        let result = self.result.take()?;
        Some(match (self.failure.take(), result) {
            (Some(failure), _) => Err(*failure),
            (None, Stored::Made(result)) => result,
            (None, Stored::OneOf(make, index)) => Ok(make(index)),
        })
    }
}

/// Creates a result and the promise that delivers it.
pub(crate) fn pending<T>() -> (Promise<T>, Pending<T>) {
    let shared = Arc::new(Shared {
        home: Home::here(),
        state: Mutex::new(State {
            result: None,
            failure: None,
            delivered: false,
            abandoned: false,
            blocks: false,
            waker: None,
            wake: None,
        }),
        arrived: Condvar::new(),
    });
    (
        Promise { shared: Arc::clone(&shared), is_fulfilled: false },
        Pending {
            shared,
            before_blocking: None,
            before_timeout: None,
            on_drop: None,
            canceller: None,
        },
    )
}

impl<T> Promise<T> {
    pub(crate) fn deliver(self, result: Result<T>) {
        self.store(result).into_iter().for_each(Sleepers::wake);
    }

    /// Makes the result visible, which is allowed under a lock. Returns what the caller must wake.
    pub(crate) fn store(mut self, result: Result<T>) -> Option<Sleepers<T>> {
        self.put(Stored::Made(result))
    }

    /// Delivers all results before it wakes anything, so that a thread which waits for one after the
    /// other is woken once.
    pub(crate) fn deliver_all(results: Vec<(Self, Result<T>)>) {
        Self::put_all(results.into_iter().map(|(promise, result)| (promise, Stored::Made(result))));
    }

    /// Delivers results as [`deliver_all`](Self::deliver_all) does. `make` returns that of the promise with
    /// an index, and runs on the thread that takes the result.
    pub(crate) fn deliver_each(
        promises: Vec<Self>,
        make: impl Fn(usize) -> T + Send + Sync + 'static,
    ) {
        let make: Arc<Maker<T>> = Arc::new(make);
        let results = (0..).map(|index| Stored::OneOf(Arc::clone(&make), index));
        Self::put_all(promises.into_iter().zip(results));
    }

    fn put_all(results: impl Iterator<Item = (Self, Stored<T>)>) {
        // Collected first, so that all results are stored before anything is woken.
        let sleepers: Vec<_> =
            results.filter_map(|(mut promise, result)| promise.put(result)).collect();
        sleepers.into_iter().for_each(Sleepers::wake);
    }

    /// Returns whether the [`Pending`] was dropped.
    pub(crate) fn is_abandoned(&self) -> bool {
        self.shared.state.lock().abandoned
    }

    pub(crate) fn delivery(&self) -> Delivery<T> {
        Delivery { shared: Arc::clone(&self.shared) }
    }

    /// Stores the result. Returns `None` if nothing waits for it.
    fn put(&mut self, result: Stored<T>) -> Option<Sleepers<T>> {
        self.is_fulfilled = true;
        if !self.shared.home.is_here() {
            return None; // a forked child: threads that exist only in the parent may hold the locks
        }
        let mut state = self.shared.state.lock();
        state.delivered = true;
        state.result = Some(result);
        let blocked = state.blocks.then(|| Arc::clone(&self.shared));
        let (waker, wake) = (state.waker.take(), state.wake.take());
        let is_awaited = blocked.is_some() || waker.is_some() || wake.is_some();
        is_awaited.then_some(Sleepers { blocked, waker, wake })
    }
}

/// The threads, the task and the event loop that wait for a result.
pub(crate) struct Sleepers<T> {
    blocked: Option<Arc<Shared<T>>>,
    waker: Option<Waker>,
    wake: Option<WakeOnce>,
}

impl<T> Sleepers<T> {
    pub(crate) fn wake(self) {
        if let Some(shared) = self.blocked {
            shared.arrived.notify_all();
        }
        if let Some(waker) = self.waker {
            call_hook(|| waker.wake());
        }
        if let Some(wake) = self.wake {
            call_hook(wake);
        }
    }
}

impl<T> Delivery<T> {
    /// Replaces a result that has arrived, and has not been taken, by an error. Returns whether it did.
    pub(crate) fn retract(&self, error: Error) -> bool {
        let mut state = self.shared.state.lock();
        let Some(result) = &mut state.result else { return false };
        *result = Stored::Made(Err(error));
        true
    }

    /// Returns whether the [`Pending`] was dropped.
    pub(crate) fn is_abandoned(&self) -> bool {
        self.shared.state.lock().abandoned
    }

    /// Returns whether the receiver took the result, or `None` while it still can.
    pub(crate) fn was_taken(&self) -> Option<bool> {
        let state = self.shared.state.lock();
        let is_taken = state.delivered && state.result.is_none();
        (is_taken || state.abandoned).then_some(is_taken)
    }
}

impl<T> Drop for Promise<T> {
    fn drop(&mut self) {
        if !self.is_fulfilled {
            self.put(Stored::Made(Err(Error::closed()))).into_iter().for_each(Sleepers::wake);
        }
    }
}

impl<T> Pending<T> {
    /// Creates a result that has already arrived.
    #[doc(hidden)]
    pub fn ready(result: Result<T>) -> Self {
        let (promise, pending) = pending();
        promise.deliver(result);
        pending
    }

    /// Returns a handle that shows whether the result is taken.
    pub(crate) fn delivery(&self) -> Delivery<T> {
        Delivery { shared: Arc::clone(&self.shared) }
    }

    /// Sets a function that `wait_for` calls before it reports a timeout. After a stopped process
    /// resumes, the timeout and the awaited result can both be due.
    pub(crate) fn check_before_timeout(mut self, check: impl Fn() + Send + Sync + 'static) -> Self {
        self.before_timeout = Some(Box::new(check));
        self
    }

    /// Sets a function that a thread calls before it first blocks for the result.
    pub(crate) fn notify_before_blocking(
        mut self,
        notify: impl Fn() + Send + Sync + 'static,
    ) -> Self {
        self.before_blocking = Some(Box::new(notify));
        self
    }

    /// Sets a function that runs when this value is dropped, after the sender can see that.
    pub(crate) fn notify_on_drop(mut self, notify: impl Fn() + Send + Sync + 'static) -> Self {
        self.on_drop = Some(Box::new(notify));
        self
    }

    /// Makes this fail with an error when its result arrives, whatever that is.
    pub(crate) fn failing_with(self, error: Error) -> Self {
        self.shared.state.lock().failure = Some(Box::new(error));
        self
    }

    /// Cancels a call of the engine if this value is dropped before the result has arrived.
    pub(crate) fn cancel_on_drop(mut self, canceller: Canceller) -> Self {
        self.canceller = Some(canceller);
        self
    }

    /// Blocks this thread until the result arrives. Every operation has its own timeout.
    ///
    /// # Errors
    /// The error of the operation.
    pub fn wait(self) -> Result<T> {
        match self.wait_for(limits::WAIT) {
            Some(result) => result,
            None => Err(Error::timeout("no result arrived in 31 years")),
        }
    }

    /// Blocks this thread until the result arrives. Returns `None` after the timeout.
    ///
    /// The result can be taken only once. Later calls return `None`. In a forked child process, the
    /// result is the error `forked`.
    #[must_use]
    pub fn wait_for(&self, timeout: Duration) -> Option<Result<T>> {
        if let Err(forked) = self.shared.home.check() {
            return Some(Err(forked));
        }
        self.await_delivery(timeout).take()
    }

    /// Returns whether the result has arrived, after waiting for it. It is not taken, so dropping this value
    /// still gives a tenure back.
    #[doc(hidden)]
    #[must_use]
    pub fn arrives_within(&self, timeout: Duration) -> bool {
        if !self.shared.home.is_here() {
            true
        } else if timeout.is_zero() {
            self.shared.state.lock().delivered
        } else {
            self.await_delivery(timeout).delivered
        }
    }

    /// Blocks until the result arrives or the timeout passes, and returns the locked state.
    fn await_delivery(&self, timeout: Duration) -> MutexGuard<'_, State<T>> {
        outlast_pause(self.block(timeout), timeout, &self.shared.state)
    }

    fn block(&self, timeout: Duration) -> MutexGuard<'_, State<T>> {
        let mut deadline = None;
        let mut state = self.shared.state.lock();
        if let Some(notify) = &self.before_blocking
            && !(state.delivered || state.blocks || timeout.is_zero())
        {
            drop(state);
            notify();
            state = self.shared.state.lock();
        }
        while !state.delivered {
            let deadline =
                *deadline.get_or_insert_with(|| Instant::now() + timeout.min(limits::WAIT));
            state.blocks |= !timeout.is_zero();
            let timed_out;
            (state, timed_out) = self.shared.arrived.wait_until(state, deadline);
            if timed_out {
                break;
            }
        }
        if let Some(check) = self.before_timeout.as_ref().filter(|_| !state.delivered) {
            drop(state);
            check();
            state = self.shared.state.lock();
        }
        state
    }

    /// Returns the result if it has arrived. It can be taken only once.
    #[must_use]
    pub fn try_take(&self) -> Option<Result<T>> {
        if let Err(forked) = self.shared.home.check() {
            return Some(Err(forked));
        }
        self.shared.state.lock().take()
    }

    /// Sets a function that is called when the result arrives, or immediately if it already has.
    pub fn set_wake(&self, wake: WakeOnce) {
        if !self.shared.home.is_here() {
            return wake();
        }
        let mut state = self.shared.state.lock();
        if state.delivered {
            drop(state);
            wake();
        } else {
            // The previous function is dropped without the lock, because that runs code of the
            // application.
            let before = state.wake.replace(wake);
            drop(state);
            drop(before);
        }
    }
}

impl<T> Future for Pending<T> {
    type Output = Result<T>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        self.shared.home.check()?;
        let mut state = self.shared.state.lock();
        match state.take() {
            Some(result) => Poll::Ready(result),
            // The result has already been taken.
            None if state.delivered => Poll::Ready(Err(Error::closed())),
            None => {
                state.waker = Some(context.waker().clone());
                Poll::Pending
            }
        }
    }
}

impl<T> Drop for Pending<T> {
    fn drop(&mut self) {
        if !self.shared.home.is_here() {
            return;
        }
        let mut state = self.shared.state.lock();
        state.abandoned = true;
        if let Some(canceller) = self.canceller.as_ref().filter(|_| !state.delivered) {
            canceller.cancel();
        }
        let hooks = (state.waker.take(), state.wake.take());
        drop(state);
        drop(hooks); // without the lock, because they are code of the program
        if let Some(notify) = &self.on_drop {
            notify();
        }
    }
}

impl<T> fmt::Debug for Pending<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let delivered = self.shared.home.is_here() && self.shared.state.lock().delivered;
        f.debug_struct("Pending").field("delivered", &delivered).finish()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::task::Wake;

    use super::*;

    fn counter() -> (Arc<AtomicUsize>, WakeOnce) {
        let count = Arc::new(AtomicUsize::new(0));
        let inner = Arc::clone(&count);
        let wake = move || {
            inner.fetch_add(1, Ordering::Relaxed);
        };
        (count, Box::new(wake))
    }

    #[test]
    fn a_result_can_be_taken_once() {
        let (promise, pending) = pending();
        assert_eq!(pending.try_take(), None);
        assert_eq!(pending.wait_for(Duration::from_millis(1)), None);
        promise.deliver(Ok(7));
        assert_eq!(pending.wait_for(Duration::ZERO), Some(Ok(7)));
        assert_eq!(pending.try_take(), None);
        assert_eq!(pending.wait_for(Duration::MAX), None, "it does not wait for a second result");
    }

    #[test]
    fn a_result_that_is_due_takes_precedence_over_the_timeout() {
        let (promise, pending) = pending();
        let promise = Mutex::new(Some(promise));
        let check = move || promise.lock().take().into_iter().for_each(|it| it.deliver(Ok(7)));
        assert_eq!(pending.check_before_timeout(check).wait_for(Duration::ZERO), Some(Ok(7)));
    }

    #[test]
    fn a_promise_that_is_dropped_delivers_closed() {
        let (promise, pending) = pending::<()>();
        drop(promise);
        assert_eq!(pending.wait().map_err(|error| error.code()), Err(crate::ErrorCode::Closed));
    }

    #[test]
    fn a_thread_that_waits_is_woken() {
        let (promise, pending) = pending();
        let waiter = std::thread::spawn(move || pending.wait());
        promise.deliver(Ok("here"));
        assert_eq!(waiter.join().ok(), Some(Ok("here")));
    }

    #[test]
    fn results_that_are_delivered_together_have_all_arrived_at_the_first_wake() {
        let ((one, first), (other, second)) = (pending(), pending());
        let (sender, seen) = std::sync::mpsc::channel();
        first.set_wake(Box::new(move || sender.send(second.try_take()).expect("the test waits")));
        Promise::deliver_all(vec![(one, Ok(1)), (other, Ok(2))]);
        assert_eq!((first.try_take(), seen.try_recv()), (Some(Ok(1)), Ok(Some(Ok(2)))));
    }

    #[test]
    fn a_wake_function_runs_once_before_or_after_the_result() {
        let (promise, early) = pending();
        let (count, wake) = counter();
        early.set_wake(wake);
        assert_eq!(count.load(Ordering::Relaxed), 0);
        promise.deliver(Ok(()));
        assert_eq!(count.load(Ordering::Relaxed), 1);

        let late = Pending::ready(Ok(()));
        let (count, wake) = counter();
        late.set_wake(wake);
        assert_eq!(count.load(Ordering::Relaxed), 1);
        assert_eq!(late.try_take(), Some(Ok(())), "the wake function does not take the result");
    }

    #[test]
    fn dropping_the_result_marks_the_promise_and_drops_the_wake_function() {
        let (promise, pending) = pending::<()>();
        let (count, wake) = counter();
        pending.set_wake(wake);
        assert!(!promise.is_abandoned());
        drop(pending);
        assert!(promise.is_abandoned());
        assert_eq!(Arc::strong_count(&count), 1);
        promise.deliver(Ok(()));
        assert_eq!(count.load(Ordering::Relaxed), 0);
    }

    #[test]
    fn awaiting_wakes_the_task() {
        struct Count(AtomicUsize);
        impl Wake for Count {
            fn wake(self: Arc<Self>) {
                self.0.fetch_add(1, Ordering::Relaxed);
            }
        }
        let (promise, mut pending) = pending();
        let count = Arc::new(Count(AtomicUsize::new(0)));
        let waker = Waker::from(Arc::clone(&count));
        let mut context = Context::from_waker(&waker);
        assert_eq!(Pin::new(&mut pending).poll(&mut context), Poll::Pending);
        promise.deliver(Ok(3));
        assert_eq!(count.0.load(Ordering::Relaxed), 1);
        assert_eq!(Pin::new(&mut pending).poll(&mut context), Poll::Ready(Ok(3)));
        let again = Pin::new(&mut pending).poll(&mut context);
        assert!(
            matches!(again, Poll::Ready(Err(error)) if error.code() == crate::ErrorCode::Closed)
        );
    }
}
