//! A node without an arbiter or voters that only its own machine can reach. A directory is its store.

pub(super) mod import;
pub(super) mod name;
mod seeds;
mod store;

use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::{arbiter, spawn};
use crate::log::logged;
use crate::shared::Shared;
use crate::shared::machine::JoinableStore;
use crate::system::container;
use crate::system::executor::waiting_for_disk;
use store::MachineStore;

/// Connects the engine with the store of this machine. Nothing is opened before the node needs it.
pub(super) fn start(shared: &Arc<Shared>) {
    // The store does not reach replicas in other containers. A directory or `none` as `arbiter`
    // confirms that there are none.
    if container::is_inside() && !shared.settings.read().is_given("arbiter") {
        shared.machine.may_miss_replicas.store(true, Ordering::Relaxed);
    }
    let store = Arc::new(MachineStore::new(shared));
    shared
        .machine
        .store
        .get_or_init(|| Arc::downgrade(&store) as std::sync::Weak<dyn JoinableStore>);
    let seeds = shared.settings.read().initial_hosts.clone();
    for seed in &seeds {
        shared.expect_seed(seed);
    }
    let settings = shared.settings.read();
    if settings.state_dir.is_some() && settings.is_given("cluster_name") {
        spawn(shared, import_early(Arc::clone(shared), Arc::clone(&store)));
    }
    drop(settings);
    spawn(shared, arbiter::run(Arc::clone(shared), store));
}

/// Imports what an earlier release has left in `state_dir`, because other processes may decide before this one does.
async fn import_early(shared: Arc<Shared>, store: Arc<MachineStore>) {
    let settings = shared.settings.read().clone();
    let is_needed = waiting_for_disk(move || Ok(import::is_needed(&settings))).await;
    if is_needed.unwrap_or(true)
        && let Err(why) = store.readable().await
    {
        logged!(Warn, "{}: its stored claims and tasks are not imported yet: {why}", shared.name);
    }
}
