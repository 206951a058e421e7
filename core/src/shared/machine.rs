//! The sockets for leadership without voters, which `runtime/machine` opens.

use std::io;
use std::sync::{Arc, Weak};

use seafoam_os::{InheritableSocket, NamedSocket};
use tokio::sync::Notify;

use crate::sync::Mutex;

/// The sockets that the task shares with the rest of the cluster.
#[derive(Default)]
pub(crate) struct MachineSockets {
    /// Notified when the plan of the engine has changed.
    pub(crate) wake: Notify,
    /// The slot outlives the task, because exclusive work may still run.
    pub(crate) slot: Mutex<Option<Arc<NamedSocket>>>,
    pub(crate) lock: Mutex<Weak<NamedSocket>>,
}

impl MachineSockets {
    /// Returns copies of the slot and, optionally, of the lock, as far as this node has them.
    pub(crate) fn inheritable(&self, with_lock: bool) -> io::Result<Vec<InheritableSocket>> {
        let slot = self.slot.lock().clone();
        let lock = self.lock.lock().upgrade().filter(|_| with_lock);
        slot.iter().chain(&lock).map(|socket| socket.inheritable()).collect()
    }
}
