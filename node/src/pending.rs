//! Results that arrive later. `lib/loop.js` takes each when the [`Bell`] reports it, and settles
//! its promise.

use std::sync::Arc;

use napi::bindgen_prelude::{Buffer, Either14};
use napi_derive::napi;
use seafoam::{Cluster, Joined, Lease, MemberKeys, Pending, Receipt, TaskRecord};

use crate::cluster::NativeCluster;
use crate::error::{Result, guard};
use crate::keyring::NativeMemberKeys;
use crate::map::{NativeMapChanges, NativeMapCounter, NativeMapEntry};
use crate::snapshot::{NativeJoined, NativeLease, NativeReceipt};
use crate::task_records::NativeTaskRecord;
use crate::wake::{Bell, Source};

/// The result of any call. It is true for a call that has no value.
pub type Taken = Either14<
    NativeCluster,
    f64,
    bool,
    Vec<NativeMemberKeys>,
    NativeReceipt,
    NativeLease,
    Buffer,
    NativeJoined,
    Vec<NativeTaskRecord>,
    NativeMapEntry,
    NativeMapCounter,
    NativeMapChanges,
    Vec<NativeMapEntry>,
    Vec<Option<String>>,
>;

/// Owns a call, and returns its result if that has arrived.
type TryTake = Box<dyn Fn() -> seafoam::Result<Option<Taken>>>;

/// A call of the engine that may not have completed yet.
#[napi(js_name = "Pending")]
pub struct NativePending {
    source: Arc<Source>,
    /// `None` after `give_up`.
    try_take: Option<TryTake>,
    /// The error that `take` has thrown.
    error: Option<seafoam::Error>,
}

impl NativePending {
    pub fn new<T: 'static>(
        pending: Pending<T>,
        bell: &Arc<Bell>,
        convert: impl Fn(T) -> Taken + 'static,
    ) -> Self {
        let source = bell.source();
        let (bell, marked) = (Arc::clone(bell), Arc::clone(&source));
        pending.set_wake(Box::new(move || bell.mark(&marked)));
        let try_take: TryTake = Box::new(move || Ok(pending.try_take().transpose()?.map(&convert)));
        Self { source, try_take: Some(try_take), error: None }
    }

    pub fn cluster(pending: Pending<Cluster>, bell: &Arc<Bell>) -> Self {
        let own_bell = Arc::clone(bell);
        Self::new(pending, bell, move |cluster| Taken::A(NativeCluster::new(cluster, &own_bell)))
    }

    pub fn done(pending: Pending<()>, bell: &Arc<Bell>) -> Self {
        Self::new(pending, bell, |()| Taken::C(true))
    }

    pub fn flag(pending: Pending<bool>, bell: &Arc<Bell>) -> Self {
        Self::new(pending, bell, Taken::C)
    }

    pub fn millis(pending: Pending<f64>, bell: &Arc<Bell>) -> Self {
        Self::new(pending, bell, Taken::B)
    }

    pub fn report(pending: Pending<Vec<MemberKeys>>, bell: &Arc<Bell>) -> Self {
        Self::new(pending, bell, |members| Taken::D(members.into_iter().map(From::from).collect()))
    }

    pub fn receipt(pending: Pending<Receipt>, bell: &Arc<Bell>) -> Self {
        Self::new(pending, bell, |receipt| Taken::E(receipt.into()))
    }

    pub fn answer(pending: Pending<Arc<[u8]>>, bell: &Arc<Bell>) -> Self {
        Self::new(pending, bell, |answer| Taken::G(Buffer::from(&*answer)))
    }

    pub fn joined(pending: Pending<Joined>, bell: &Arc<Bell>) -> Self {
        Self::new(pending, bell, |joined| Taken::H(joined.into()))
    }

    pub fn tasks(pending: Pending<Vec<TaskRecord>>, bell: &Arc<Bell>) -> Self {
        Self::new(pending, bell, |tasks| Taken::I(tasks.into_iter().map(From::from).collect()))
    }

    pub fn lease(pending: Pending<Lease>, bell: &Arc<Bell>) -> Self {
        Self::new(pending, bell, |lease| Taken::F(lease.into()))
    }
}

#[napi]
impl NativePending {
    /// The token under which `Loop.take` reports this source as ready.
    #[napi(getter)]
    pub fn token(&self) -> u32 {
        self.source.token()
    }

    /// Returns the result once, or null if it has not arrived. Throws the call's error.
    #[napi]
    pub fn take(&mut self) -> Result<Option<Taken>> {
        guard(|| {
            let taken = self.try_take.as_ref().map_or(Ok(None), |try_take| try_take());
            taken.inspect_err(|error| self.error = Some(error.clone()))
        })
    }

    /// Of the error that `take` has thrown.
    #[napi(getter)]
    pub fn is_member_gone(&self) -> bool {
        self.error.as_ref().is_some_and(seafoam::Error::is_member_gone)
    }

    /// Of the error that `take` has thrown, or 0.
    #[napi(getter)]
    pub fn application_code(&self) -> i32 {
        self.error.as_ref().and_then(seafoam::Error::application_code).unwrap_or(0)
    }

    /// Cancels the call if that is still possible. If it starts a cluster, that cluster is closed.
    #[napi]
    pub fn give_up(&mut self) {
        self.try_take = None;
    }
}
