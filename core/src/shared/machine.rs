//! The sockets for leadership without voters, which `runtime/machine` opens.

use std::collections::BTreeSet;
use std::io;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Weak};

use seafoam_os::{InheritableSocket, NamedSocket};
use tokio::sync::Notify;

use crate::sync::Mutex;

/// The state that the task shares with the rest of the cluster.
#[derive(Default)]
pub(crate) struct MachineSockets {
    /// Whether the node runs in a container, and `arbiter = none` does not confirm that it is the only one.
    pub(crate) may_miss_replicas: AtomicBool,
    /// Whether the application of such a node has asked for something exclusive.
    pub(crate) is_container_reported: AtomicBool,
    /// Notified when the plan of the engine has changed.
    pub(crate) wake: Notify,
    /// The slot outlives the task, because exclusive work may still run.
    pub(crate) slot: Mutex<Option<Slot>>,
    pub(crate) lock: Mutex<Vec<Weak<NamedSocket>>>,
    /// The seeds and added nodes whose names have never resolved. Its lock is taken after the engine's.
    pub(crate) unplaced: Mutex<BTreeSet<String>>,
}

/// The sockets that keep a slot occupied.
#[derive(Default)]
pub(crate) struct Slot {
    /// Copies that all child processes inherit.
    copies: Vec<InheritableSocket>,
    sockets: Vec<Arc<NamedSocket>>,
}

impl Drop for Slot {
    /// Makes the slot vacant even if children have inherited it: the work of the node has ended.
    fn drop(&mut self) {
        if let Some(listener) = self.sockets.last().filter(|_| !self.copies.is_empty()) {
            listener.stop_listening();
        }
    }
}

impl MachineSockets {
    /// Stores the sockets of the slot, of which the last is the slot itself. If `is_inherited`,
    /// also creates copies for child processes.
    pub(crate) fn set_slot(
        &self,
        sockets: Vec<Arc<NamedSocket>>,
        is_inherited: bool,
    ) -> io::Result<()> {
        let mut slot = self.slot.lock();
        let before = slot.iter().flat_map(|slot| &slot.sockets);
        if before.map(Arc::as_ptr).eq(sockets.iter().map(Arc::as_ptr)) {
            return Ok(());
        }
        let copies = sockets.iter().filter(|_| is_inherited).map(|socket| socket.inheritable());
        let copies = copies.collect::<io::Result<_>>()?;
        // Updated in place, because dropping the old `Slot` would stop its listener.
        let slot = slot.get_or_insert_default();
        (slot.copies, slot.sockets) = (copies, sockets);
        Ok(())
    }

    /// Returns copies of the slot and, optionally, of the lock, as far as this node has them.
    pub(crate) fn inheritable(&self, with_lock: bool) -> io::Result<Vec<InheritableSocket>> {
        let mut all =
            self.slot.lock().as_ref().map(|slot| slot.sockets.clone()).unwrap_or_default();
        all.extend(self.lock.lock().iter().filter(|_| with_lock).filter_map(Weak::upgrade));
        all.iter().map(|socket| socket.inheritable()).collect()
    }
}
