//! The state of a node whose store is a directory of its machine. `runtime/machine` sets it.

use std::collections::BTreeSet;
use std::sync::atomic::AtomicBool;
use std::sync::{OnceLock, Weak};

use crate::sync::Mutex;

#[derive(Default)]
pub(crate) struct Machine {
    /// Whether the node runs in a container, and `arbiter` does not confirm that it is the only one.
    pub(crate) may_miss_replicas: AtomicBool,
    /// Whether a call of the application has failed for that reason.
    pub(crate) is_container_reported: AtomicBool,
    /// Its task owns it, so that it is released with the cluster.
    pub(crate) store: OnceLock<Weak<dyn JoinableStore>>,
    /// The seeds and added nodes whose names have never resolved. Its lock is taken after the engine's.
    pub(crate) unplaced: Mutex<BTreeSet<String>>,
}

/// A store that a node uses only when its application needs it.
pub(crate) trait JoinableStore: Send + Sync {
    /// Checks that the cluster has a name. `what` is the thing that other applications would otherwise share.
    fn check_name(&self, what: &str) -> crate::Result<()>;

    /// Makes this node a user of the store. The first successful call waits for the disk. Returns why the store
    /// would not outlast a restart, if that is so.
    ///
    /// # Errors
    /// The reason and the remedy, for the user. A later call can succeed.
    fn join(&self) -> Result<Option<&str>, String>;
}
