//! The sockets of the node that holds the lock.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use seafoam_os::NamedSocket;
use seafoam_proto::MachineInput;

use super::Names;
use super::link::{Link, is_open};
use crate::limits;

pub(super) struct Held {
    /// Declared first, so that the name is free when the other nodes see their connections end.
    pub(super) lock: Arc<NamedSocket>,
    /// Connections of the nodes that wait for the lock.
    waiters: Vec<NamedSocket>,
    /// The other slots that are not known to be vacant. The link is `None` if connecting has failed.
    slots: BTreeMap<u16, Option<Link>>,
    own_slot: u16,
}

impl Held {
    /// Connects to all occupied slots.
    pub(super) fn new(lock: NamedSocket, names: &Names, own_slot: u16) -> Self {
        let mut held =
            Self { lock: Arc::new(lock), waiters: Vec::new(), slots: BTreeMap::new(), own_slot };
        held.find_slots(names);
        held
    }

    /// Returns the other slots that are not known to be vacant.
    pub(super) fn slots(&self) -> Vec<u16> {
        self.slots.keys().copied().collect()
    }

    pub(super) fn sockets(&self) -> impl Iterator<Item = &NamedSocket> {
        let links = self.slots.values().flatten().map(|link| &link.socket);
        std::iter::once(&*self.lock).chain(&self.waiters).chain(links)
    }

    /// Returns whether a slot has no connection, so that connecting must be tried again.
    pub(super) fn lacks_link(&self) -> bool {
        self.slots.values().any(Option::is_none)
    }

    fn find_slots(&mut self, names: &Names) {
        for slot in 0..limits::MACHINE_SLOTS {
            if slot != self.own_slot && !self.slots.contains_key(&slot) {
                match names.connect(slot) {
                    Err(error) if is_vacant(&error) => {}
                    link => drop(self.slots.insert(slot, link.ok())),
                }
            }
        }
    }

    /// Accepts new nodes, and reads from all slots.
    ///
    /// The end of a connection proves nothing, because the node may have closed it, and a child
    /// process may keep the slot. Only a refused connection shows that the slot is vacant.
    pub(super) fn read(&mut self, names: &Names, inputs: &mut Vec<MachineInput>) -> io::Result<()> {
        self.slots.retain(|slot, link| {
            let receive = |status| inputs.push(MachineInput::Occupant(*slot, status));
            if link.as_mut().is_some_and(|link| link.read(receive)) {
                return true;
            }
            let connected = names.connect(*slot);
            let is_vacant = connected.as_ref().is_err_and(is_vacant);
            inputs.extend(is_vacant.then_some(MachineInput::Vacant(*slot)));
            *link = connected.ok();
            !is_vacant
        });
        self.waiters.retain(is_open);
        let (accepted, outcome) = super::accept_all(&self.lock);
        if !accepted.is_empty() {
            self.find_slots(names); // a node takes its slot before it connects to the lock
        }
        self.waiters.extend(accepted);
        self.waiters.truncate(limits::MACHINE_SLOTS.into());
        outcome
    }

    /// Writes the status to all slots.
    ///
    /// # Errors
    /// A node may not get the status, because this process could not connect to its slot.
    pub(super) fn write(&mut self, names: &Names, status: &[u8]) -> io::Result<()> {
        for (slot, link) in &mut self.slots {
            if link.as_mut().is_some_and(|link| link.write(status)) {
                continue;
            }
            *link = None;
            match names.connect(*slot) {
                // A write to a new connection fails only if the node has closed it.
                Ok(mut new) => *link = new.write(status).then_some(new),
                // A node whose backlog is full knows that it may have missed something.
                Err(error) if is_vacant(&error) || error.kind() == io::ErrorKind::WouldBlock => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }
}

fn is_vacant(error: &io::Error) -> bool {
    error.kind() == io::ErrorKind::ConnectionRefused
}
