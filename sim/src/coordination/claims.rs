//! The file of claims on a simulated disk, and the results of calls of `claim`.

use std::collections::BTreeMap;

use seafoam_proto::Time;
use seafoam_proto::claims::{ClaimWrite, Memory, StoredClaims};
use seafoam_proto::unstable::RegisterRow;
use seafoam_proto::wire::{ClaimKey, ClaimRow, RowId};

use crate::host::Arrival;
use crate::world::World;

/// A file of claims. Its rows expire by the world's clock.
#[derive(Clone, Debug, Default)]
pub(crate) struct ClaimFile {
    /// `None` if the file does not exist.
    memory: Option<Memory>,
    rows: BTreeMap<RowId, (u32, Time)>,
    /// The encoded registers, each with the time of its write.
    registers: BTreeMap<ClaimKey, (Vec<u8>, Time)>,
}

impl ClaimFile {
    pub(crate) fn read(&self, now: Time) -> StoredClaims {
        let row = |(id, (attempt, until)): (&RowId, &(u32, Time))| ClaimRow {
            id: *id,
            attempt: *attempt,
            remaining: until.since(now),
        };
        let memory = self.memory.unwrap_or(Memory::New);
        StoredClaims { memory, rows: self.rows.iter().map(row).collect() }
    }

    pub(crate) fn read_registers(&self, now: Time) -> Vec<RegisterRow> {
        self.registers
            .values()
            .filter_map(|(row, at)| RegisterRow::decode(row, now.since(*at)))
            .collect()
    }

    pub(crate) fn write(&mut self, now: Time, write: &ClaimWrite) {
        if write.replaces {
            *self = Self { memory: Some(write.claims.memory), ..Self::default() };
        }
        self.registers.extend(write.registers.iter().map(|row| (row.key, (row.encode(), now))));
        for row in &write.claims.rows {
            self.rows.insert(row.id, (row.attempt, now + row.remaining));
        }
    }
}

impl World {
    /// Starts the next write of a node's claims. A write is lost if the process ends
    /// before it is complete.
    pub(crate) fn settle_claims(&mut self, node: usize) {
        let Some(host) = self.hosts.get_mut(node) else { return };
        let (now, run) = (host.clock.at(self.now), host.runs);
        let Some(engine) = &mut host.engine else { return };
        if let Some(write) = engine.poll_claim_write(now) {
            self.trace.output("claim_write", &write);
            let at = self.now + self.leaders.disk_time;
            self.post(at, node, Arrival::ClaimsWritten { run, write });
        }
    }

    /// Sets whether a host's writes of the term and of claims fail.
    #[doc(hidden)]
    pub fn fill_disk(&mut self, node: usize, is_full: bool) {
        if let Some(host) = self.hosts.get_mut(node) {
            host.disk.is_full = is_full;
        }
    }

    /// Removes the rows from a host's file of claims without a trace, as a disk does that has only
    /// pretended to sync them.
    pub fn lose_synced_claims(&mut self, node: usize) {
        if let Some(host) = self.hosts.get_mut(node) {
            host.disk.claims.rows.clear();
        }
    }
}
