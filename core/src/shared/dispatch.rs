//! The work for which the library is calling the application at this moment.
//!
//! Work that blocks in `leave` or `resign` cannot end before that call returns. The call therefore does not wait for
//! it. Nothing is released because of that: the node keeps the hold until it is given back.

use std::cell::RefCell;

use seafoam_proto::unstable::HoldKey;

use super::Shared;
use super::holders::Sign;

/// What a function of the application is called for.
#[derive(Clone, PartialEq)]
pub(crate) enum Work {
    /// A tenure or run, with its token.
    Hold(HoldKey, u64),
    /// The exclusive keys of the group that is served.
    Keys(u64),
}

thread_local! {
    /// The calls in progress, from the outermost to the innermost, each with the address of its cluster.
    static DISPATCHED: RefCell<Vec<(usize, Work)>> = const { RefCell::new(Vec::new()) };
}

/// Ends a dispatch, also after a panic.
struct Return<'a>(&'a Shared, &'a Work);

impl Drop for Return<'_> {
    fn drop(&mut self) {
        self.0.set_dispatching(self.1, false);
    }
}

impl Shared {
    /// Calls a function of the application that belongs to `work`.
    pub(crate) fn dispatch<T>(&self, work: &Work, function: impl FnOnce() -> T) -> T {
        self.set_dispatching(work, true);
        let _return = Return(self, work);
        function()
    }

    /// Begins or ends a [`dispatch`](Self::dispatch).
    pub(crate) fn set_dispatching(&self, work: &Work, is_dispatching: bool) {
        let call = (self.address(), work.clone());
        let _thread_exits = DISPATCHED.try_with(|calls| {
            if is_dispatching {
                calls.borrow_mut().push(call);
            } else {
                calls.borrow_mut().retain(|other| *other != call);
            }
        });
    }

    /// Stops waiting for the selected work around the caller, which is about to block.
    pub(crate) fn skip_calling_work(&self, is_selected: fn(&Work) -> bool) {
        let calls = DISPATCHED.try_with(|calls| calls.borrow().clone()).unwrap_or_default();
        for (_, work) in
            calls.iter().filter(|(of, work)| *of == self.address() && is_selected(work))
        {
            match work {
                Work::Hold(key, token) => self.note_work(key, *token, Sign::Waits),
                Work::Keys(group) => {
                    self.feed(|engine, now| engine.keep_keys_without_waiting(now, *group));
                }
            }
        }
    }

    fn address(&self) -> usize {
        std::ptr::from_ref(self).addr()
    }
}
