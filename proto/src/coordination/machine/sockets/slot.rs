//! The slot of this node, and the connection from the holder to it.

use std::io;

use super::host::LockHost;
use super::link::{End, LockLink, accept_all};
use super::names::{Names, unless_taken};
use crate::coordination::machine::{Input, MachineInput};
use crate::limits;
use crate::support::sorted::SortedMap;

/// The sockets that occupy a slot. The fields are dropped in the reverse order of their creation, so that
/// the names of a slot never describe its next node.
pub(super) struct Slot<S> {
    keys_marker: S,
    keys: SortedMap<u64, S>,
    listener: S,
    pub(super) number: u16,
    /// The latest connection to the slot.
    pub(super) holder: Option<LockLink<S>>,
    /// Whether the last read left connections waiting.
    has_backlog: bool,
}

/// What has happened at the slot since it was last read.
pub(super) struct Visits {
    pub(super) has_new_link: bool,
    pub(super) has_lost_link: bool,
    /// An error means that further connections may wait.
    pub(super) outcome: io::Result<()>,
}

impl<S> Slot<S> {
    /// Takes the first vacant slot.
    pub(super) fn take<H: LockHost<Socket = S>>(
        host: &H,
        names: &Names,
        keys: &[u64],
    ) -> io::Result<Self> {
        for number in 0..limits::MACHINE_SLOTS {
            if let Some(slot) = unless_taken(Self::take_number(host, names, keys, number))? {
                return Ok(slot);
            }
        }
        let most = limits::MACHINE_SLOTS;
        Err(io::Error::other(format!("{most} other nodes use it, which is the limit")))
    }

    /// Takes the names of one slot. Fails with `AddrInUse` if the slot is occupied.
    fn take_number<H: LockHost<Socket = S>>(
        host: &H,
        names: &Names,
        all: &[u64],
        number: u16,
    ) -> io::Result<Self> {
        let listener = host.listen(&names.slot(number))?;
        let mut keys = SortedMap::new();
        for key in all {
            keys.insert(*key, host.mark(&names.slot_key(number, *key))?);
        }
        // The marker comes last, because a holder that finds it relies on the names of the keys being
        // complete.
        let keys_marker = host.mark(&names.slot_keys(number))?;
        Ok(Self { keys_marker, keys, listener, number, holder: None, has_backlog: false })
    }

    /// Makes the names of the slot match the keys of this node.
    pub(super) fn set_keys<H: LockHost<Socket = S>>(
        &mut self,
        host: &H,
        names: &Names,
        keys: &[u64],
    ) -> io::Result<()> {
        for key in keys {
            if !self.keys.contains_key(key) {
                self.keys.insert(*key, host.mark(&names.slot_key(self.number, *key))?);
            }
        }
        self.keys.retain(|key, _| keys.contains(key));
        Ok(())
    }

    /// Returns the sockets that have the names of the slot, in the order in which to close them.
    pub(super) fn named(&self) -> impl Iterator<Item = &S> {
        std::iter::once(&self.keys_marker).chain(self.keys.values()).chain([&self.listener])
    }

    pub(super) fn watched(&self) -> impl Iterator<Item = &S> {
        std::iter::once(&self.listener).chain(self.holder.as_ref().map(|link| &link.socket))
    }

    /// Reads what holders have written, in the order in which they connected.
    pub(super) fn read<H: LockHost<Socket = S>>(
        &mut self,
        host: &H,
        is_encrypted: bool,
        inputs: &mut Vec<Input>,
    ) -> Visits {
        let (accepted, outcome) = accept_all(host, &self.listener);
        let mut visits =
            Visits { has_new_link: !accepted.is_empty(), has_lost_link: false, outcome };
        let accepted = accepted
            .into_iter()
            .map(|socket| LockLink::new(host, socket, self.number, End::Slot, is_encrypted));
        let mut links = self.holder.take().into_iter().chain(accepted).peekable();
        while let Some(mut link) = links.next() {
            let is_open =
                link.read(host, |status| inputs.push(MachineInput::Holder(status).into()));
            let is_latest = links.peek().is_none();
            // Another user may replay an old status, or run a version that writes none. An open connection
            // that is not the latest one is dropped here, although its holder may write more.
            if link.is_sealed() || (is_open && !is_latest) {
                inputs.push(MachineInput::Missed.into());
            }
            if is_open && is_latest {
                self.holder = Some(link);
            } else {
                inputs.push(MachineInput::HolderClosed.into());
                visits.has_lost_link = true;
            }
        }
        // If the backlog was full, holders are missing after its last connection.
        let had_backlog = std::mem::replace(&mut self.has_backlog, visits.outcome.is_err());
        if had_backlog || self.has_backlog {
            inputs.push(MachineInput::Missed.into());
        }
        visits
    }
}
