//! The work for which the library is calling the application at this moment.
//!
//! Work that blocks in `leave` or `resign` cannot end before that call returns. The call therefore does not wait for
//! it. Nothing is released because of that: the node keeps the hold until it is given back.
//!
//! A task that learns of the end of an earlier hold may return early, so its return no longer proves success. So may
//! one that reads the last event of a subscription or group which the shutdown has ended.

use std::cell::RefCell;
use std::sync::Arc;

use seafoam_proto::unstable::HoldKey;

use super::Shared;
use super::holders::WorkEvent;
use super::stop_signal::StopSignal;
use crate::events::hub::Hub;
use crate::sync::Mutex;

/// What a function of the application is called for.
#[derive(Clone, PartialEq)]
pub(crate) enum Work {
    /// A tenure or run, with its token.
    Hold(HoldKey, u64),
    /// The exclusive keys of the group that is served.
    Keys(u64),
}

/// A call of the application that is in progress.
#[derive(Clone)]
struct Dispatch {
    /// The address of the cluster's [`Hub`].
    cluster: usize,
    work: Work,
    /// Set for the run of a task.
    stop_signal: Option<Arc<Mutex<StopSignal>>>,
}

thread_local! {
    /// The calls in progress, from the outermost to the innermost.
    static DISPATCHED: RefCell<Vec<Dispatch>> = const { RefCell::new(Vec::new()) };
}

/// Ends a dispatch, also after a panic.
struct Return<'a>(&'a Shared, &'a Work);

impl Drop for Return<'_> {
    fn drop(&mut self) {
        self.0.end_dispatch(self.1);
    }
}

/// Notes that the caller has read the last of some events, which the shutdown of the cluster with this hub has ended.
fn note_cut_off(hub: &Hub) {
    let _thread_exits = DISPATCHED.try_with(|calls| {
        let calls = calls.borrow();
        let of_cluster = calls.iter().filter(|call| call.cluster == std::ptr::from_ref(hub).addr());
        of_cluster
            .filter_map(|call| call.stop_signal.as_ref())
            .for_each(|it| it.lock().note_seen());
    });
}

impl Shared {
    /// Declares that the shutdown has begun, so that a task which reads a last event has seen its stop.
    pub(super) fn expect_cut_off_readers(&self) {
        self.hub.on_cut_off.get_or_init(|| note_cut_off);
    }

    /// Calls a function of the application that belongs to `work`. A task passes its `stop_signal`.
    pub(crate) fn dispatch<T>(
        &self,
        work: &Work,
        stop_signal: Option<Arc<Mutex<StopSignal>>>,
        function: impl FnOnce() -> T,
    ) -> T {
        self.begin_dispatch(work.clone(), stop_signal);
        let _return = Return(self, work);
        function()
    }

    pub(crate) fn begin_dispatch(&self, work: Work, stop_signal: Option<Arc<Mutex<StopSignal>>>) {
        let call = Dispatch { cluster: self.address(), work, stop_signal };
        let _thread_exits = DISPATCHED.try_with(|calls| calls.borrow_mut().push(call));
    }

    pub(crate) fn end_dispatch(&self, work: &Work) {
        let is_other = |call: &Dispatch| call.cluster != self.address() || call.work != *work;
        let _thread_exits = DISPATCHED.try_with(|calls| calls.borrow_mut().retain(is_other));
    }

    /// Returns the calls of this cluster around the caller.
    fn dispatched(&self) -> Vec<Dispatch> {
        let mut calls = DISPATCHED.try_with(|calls| calls.borrow().clone()).unwrap_or_default();
        calls.retain(|call| call.cluster == self.address());
        calls
    }

    /// Calls `note` for each task around the caller that began after the hold `key`. Such a task may return early when
    /// it learns that this hold has ended.
    pub(crate) fn for_tasks_inside(&self, key: &HoldKey, note: impl Fn(&mut StopSignal)) {
        for Dispatch { work, stop_signal, .. } in self.dispatched() {
            // In a forked child, another thread may have held the lock.
            if let (Work::Hold(task, _), Some(signal), Ok(())) =
                (work, stop_signal, self.check_not_forked())
            {
                let mut signal = signal.lock();
                if signal.is_inside(&task, key) {
                    note(&mut signal);
                }
            }
        }
    }

    /// Stops waiting for the selected work around the caller, which is about to block.
    pub(crate) fn skip_calling_work(&self, is_selected: fn(&Work) -> bool) {
        for work in self.dispatched().iter().map(|call| &call.work).filter(|work| is_selected(work))
        {
            match work {
                Work::Hold(key, token) => self.note_work(key, *token, WorkEvent::WaitsForLeave),
                Work::Keys(group) => {
                    self.feed(|engine, now| engine.keep_keys_without_waiting(now, *group));
                }
            }
        }
    }

    fn address(&self) -> usize {
        Arc::as_ptr(&self.hub).addr()
    }
}
