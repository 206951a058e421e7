//! Numbers that running nodes show to all processes of the machine.
//!
//! Names of the kernel can be tested, but not listed. So each node holds `PREFIX/SLOT/LABEL`, and then `PREFIX/SLOT`.

use std::io;
use std::ops::Range;

use seafoam_os::{NamedSocket, PeerProcess};

use super::{first_occupied, first_vacant};

/// As many as a store has nodes.
pub(super) const SLOTS: Range<u16> = 0..512;

/// The labels of one cluster for one purpose.
pub(crate) struct Labels {
    prefix: String,
}

/// The names of one node.
pub(crate) struct Label {
    _names: [NamedSocket; 2],
}

impl Labels {
    pub(crate) const fn new(prefix: String) -> Self {
        Self { prefix }
    }

    fn slot(&self, slot: u16) -> String {
        format!("{}/{slot}", self.prefix)
    }

    fn label(&self, slot: u16, label: u64) -> String {
        format!("{}/{slot}/{label:016x}", self.prefix)
    }

    /// Returns `None` if all slots are taken.
    pub(crate) fn take(&self, label: u64) -> io::Result<Option<Label>> {
        first_vacant(SLOTS, |slot| {
            let label = NamedSocket::mark(&self.label(slot, label))?;
            Ok(Label { _names: [NamedSocket::listen(&self.slot(slot))?, label] })
        })
    }

    /// Returns the process of a node that has none of the `accepted` labels.
    pub(crate) fn first_other(&self, accepted: &[u64]) -> io::Result<Option<PeerProcess>> {
        let mut rest = SLOTS;
        while let Some(slot) = first_occupied(rest.clone(), |slot| self.slot(slot))? {
            rest.start = slot + 1;
            let names = || accepted.iter().map(|label| self.label(slot, *label));
            let is_accepted = || NamedSocket::first_taken(names()).map(|found| found.is_some());
            // An accepted node can exit between two tests, and another one can take its slot.
            if !is_accepted()? && NamedSocket::is_listening(&self.slot(slot))? && !is_accepted()? {
                return Ok(Some(NamedSocket::owner(&self.slot(slot)).unwrap_or_default()));
            }
        }
        Ok(None)
    }
}
