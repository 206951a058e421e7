//! The part of a [`Cluster`](crate::Cluster) that its clones share.

use std::any::Any;
use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock};

use seafoam_proto::secure::KeyList;
use zeroize::Zeroizing;

use crate::coordination::leadership::LeadershipCallbacks;
use crate::shared::Shared;
use crate::shared::pending::{Pending, pending};

/// Keeps a cluster open. Dropping it closes the cluster, although the cluster's tasks hold references
/// to [`Shared`].
pub(crate) struct Handle {
    shared: Arc<Shared>,
    pub(crate) leadership_callbacks: Arc<LeadershipCallbacks>,
    /// Empty unless this is the cluster that a process shares.
    pub(crate) first_values: Values,
    /// The state of the module `caches`, which is built on this one.
    pub(crate) caches: OnceLock<Arc<dyn Any + Send + Sync>>,
    /// Set by the admin endpoint, if the node has one.
    pub(crate) endpoint_token: OnceLock<TokenOfKeys>,
}

/// Returns a token for the admin endpoint of a node with these keys, if it asks for one.
type TokenOfKeys = Box<dyn Fn(&KeyList) -> Option<String> + Send + Sync>;

/// The value of each configuration key.
pub(crate) type Values = BTreeMap<&'static str, Zeroizing<Vec<u8>>>;

// `Cluster` is unwind safe, which the trait objects hide from the compiler.
impl std::panic::RefUnwindSafe for Handle {}

impl Handle {
    pub(crate) fn new(shared: Arc<Shared>, first_values: Values) -> Self {
        Self {
            shared,
            leadership_callbacks: Arc::default(),
            first_values,
            caches: OnceLock::new(),
            endpoint_token: OnceLock::new(),
        }
    }

    /// Closes the cluster. The result arrives when its resources are released.
    pub(crate) fn close(&self) -> Pending<()> {
        if let Err(error) = self.check_not_forked() {
            return Pending::ready(Err(error));
        }
        // A callback that closes the cluster must not wait for its own return.
        let inside = self.callbacks.is_own_thread() || self.leadership_callbacks.is_own_thread();
        if inside {
            self.callbacks.detach(); // the thread that runs them cannot wait for later calls
        }
        let (promise, pending) = pending();
        self.waiters.add_close(promise, inside).deliver();
        self.close_for_application();
        pending
    }
}

impl Deref for Handle {
    type Target = Arc<Shared>;

    fn deref(&self) -> &Self::Target {
        &self.shared
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        if self.check_not_forked().is_ok() {
            // A drop during a panic counts as an exit of the process, so the last will remains in
            // force.
            self.leaving.is_exiting.fetch_or(std::thread::panicking(), Ordering::Release);
            self.abandon();
        }
    }
}
