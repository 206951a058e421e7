//! The registers that a keeper stores.

use std::time::Duration;

use super::io::STREAM_ROWS;
use crate::coordination::register::{Ballot, Register};
use crate::coordination::tasks::encoding::is_vacant;
use crate::coordination::tasks::entry::LockEntry;
use crate::coordination::tasks::registers::Usage;
use crate::limits;
use crate::support::paged::PagedMap;
use crate::time::Time;
use crate::wire::ClaimKey;
use crate::wire::registers::{Proposal, RegisterRow};

/// Minimum interval between two searches for expired registers.
const SWEEP_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(super) struct RegisterTable {
    /// Each register, with the revision of the table in which it last changed.
    registers: PagedMap<ClaimKey, (Register, u64)>,
    /// The highest promise of any expired register. Each missing register counts as having made
    /// this promise, so a late proposal cannot succeed after its register has expired.
    floor: Ballot,
    /// The numbers of the registers that are not vacant.
    usage: Usage,
    swept: Time,
}

impl RegisterTable {
    pub(super) fn len(&self) -> usize {
        self.registers.len()
    }

    pub(super) const fn in_use(&self) -> usize {
        self.usage.total()
    }

    /// Returns a copy of a register, and the revision of its last change.
    pub(super) fn get(&self, key: ClaimKey) -> (Register, u64) {
        self.registers.get(&key).cloned().unwrap_or_else(|| (Register::above(self.floor), 0))
    }

    /// Returns whether there is capacity for a register, if the table may have `most` of them.
    pub(super) fn fits(&self, key: ClaimKey, most: usize) -> bool {
        self.len() < most || self.registers.contains_key(&key)
    }

    /// Returns whether there is capacity for a proposal. A prepare does not show whether it is for
    /// a task, so only a forced one may use the capacity that is reserved for tasks.
    pub(super) fn admits(&self, key: ClaimKey, proposal: &Proposal) -> bool {
        // Only a value that begins to use a register counts against `REGISTERS`, so that limit
        // rejects no renewal or release.
        let is_new = || self.registers.get(&key).is_none_or(|(old, _)| is_vacant(old.value()));
        let value_fits = match proposal {
            Proposal::Accept(content) if !is_vacant(&content.value) && is_new() => {
                self.usage.fits(&content.value, 1, limits::REGISTERS, limits::RESERVED_TASKS)
            }
            Proposal::Accept(_) | Proposal::Prepare { .. } => true,
        };
        let may_be_task = match proposal {
            Proposal::Accept(content) => !LockEntry::is_kind_of(&content.value),
            Proposal::Prepare { is_forced } => *is_forced,
        };
        let reserve = if may_be_task { limits::RESERVED_TASKS } else { 0 };
        value_fits && self.fits(key, limits::PROMISED_REGISTERS + reserve)
    }

    pub(super) fn put(&mut self, key: ClaimKey, register: Register, revision: u64) {
        *self.usage.of_kind(register.value()) += count_of(&register);
        if let Some((old, _)) = self.registers.insert(key, (register, revision)) {
            *self.usage.of_kind(old.value()) -= count_of(&old);
        }
    }

    pub(super) fn row(&self, now: Time, key: ClaimKey) -> Option<RegisterRow> {
        self.registers
            .get(&key)
            .map(|(register, _)| RegisterRow { key, state: register.state(now) })
    }

    pub(super) fn rows_from(
        &self,
        now: Time,
        start: ClaimKey,
    ) -> impl Iterator<Item = RegisterRow> {
        self.registers.range(start..).filter_map(move |(key, _)| self.row(now, *key))
    }

    pub(super) fn sweep(&mut self, now: Time) {
        if now >= self.swept + SWEEP_INTERVAL {
            self.swept = now;
            self.registers.retain(|_, (register, _)| {
                let is_kept = register.kept_until() > now;
                if !is_kept {
                    self.floor = self.floor.max(register.promised());
                    *self.usage.of_kind(register.value()) -= count_of(register);
                }
                is_kept
            });
        }
    }
}

/// Returns 1 for a task or lock, and 0 for a vacant register.
fn count_of(register: &Register) -> usize {
    usize::from(!is_vacant(register.value()))
}

/// Returns the start of the page that follows a page of registers, or `None` if it is the last one.
pub(super) fn next_page(rows: &[RegisterRow]) -> Option<ClaimKey> {
    let last = rows.last().filter(|_| rows.len() >= STREAM_ROWS)?;
    u128::from_be_bytes(last.key).checked_add(1).map(u128::to_be_bytes)
}
