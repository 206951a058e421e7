//! The rows that a keeper stores, and which of them are on disk.
//!
//! The file `claims` in `state_dir` is a log with a checksum in each line. Changes that occur
//! during a write share the next one. The node replaces the file at its first write, and when more
//! than half of the lines are outdated. It ignores a last line that a crash has cut.

use std::mem;
use std::time::Duration;

use super::registers::RegisterTable;
use super::rivals::Rival;
use crate::coordination::register::Register;
use crate::coordination::write_watch::WriteWatch;
use crate::limits;
use crate::support::paged::{PagedMap, PagedSet};
use crate::time::Time;
use crate::wire::registers::RegisterRow;
use crate::wire::{Bid, ClaimAnswer, ClaimKey, ClaimRow, RowId};

/// Minimum interval between two searches for expired rows.
const SWEEP_INTERVAL: Duration = Duration::from_secs(1);
/// Number of outdated lines that the file may have in addition to one for each row.
const SPARE_LINES: usize = 4096;

/// What a voter knows of the votes that it has given.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Memory {
    /// It may have forgotten votes: its file is damaged, or it has no disk.
    #[default]
    Lost,
    /// Its disk has no sign that it has ever voted.
    New,
    /// It has all of its votes, and has copied the claims of the voter list with this digest.
    Complete(u64),
}

/// The content of a file of claims.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredClaims {
    /// Whether the rows are complete.
    pub memory: Memory,
    /// The rows. A later row replaces an earlier one with the same id.
    pub rows: Vec<ClaimRow>,
}

/// Changes to write to the file of claims.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClaimWrite {
    /// The state of the memory, and the rows that have changed.
    pub claims: StoredClaims,
    /// The registers that have changed.
    pub registers: Vec<RegisterRow>,
    /// Whether these are all rows and replace the file atomically. Otherwise they are appended, and
    /// the state of the memory has not changed.
    pub replaces: bool,
}

struct TableRow {
    attempt: u32,
    until: Time,
    /// The revision of the table in which the row last changed.
    revision: u64,
}

/// The state of the file.
#[derive(Default)]
struct TableFile {
    changed: PagedSet<RowId>,
    changed_registers: PagedSet<ClaimKey>,
    /// The revision that is on disk.
    written: u64,
    /// The revision that is being written.
    writing: Option<u64>,
    writes: WriteWatch,
    /// Number of rows in the file, or `None` if the next write must replace it.
    lines: Option<usize>,
}

/// A response, and the revision of the table that must be on disk before it is sent.
pub(super) struct AfterWrite<T> {
    pub(super) response: T,
    pub(super) revision: u64,
}

impl<T> AfterWrite<T> {
    /// Returns a response that promises nothing, and therefore need not wait.
    pub(super) const fn immediate(response: T) -> Self {
        Self { response, revision: 0 }
    }
}

#[derive(Default)]
pub(crate) struct ClaimTable {
    rows: PagedMap<RowId, TableRow>,
    pub(super) registers: RegisterTable,
    memory: Memory,
    /// Number of changes.
    revision: u64,
    /// The revision in which `memory` last changed.
    memory_revision: u64,
    /// No row expires before this time.
    first_expiry: Time,
    swept: Time,
    disk: Option<TableFile>,
}

impl ClaimTable {
    /// Takes the content of the disk. From now on, changes are written to it.
    pub(crate) fn restore(&mut self, now: Time, stored: &StoredClaims) {
        for row in &stored.rows {
            // A later line replaces an earlier one, even if it shortens or removes the row.
            self.rows.remove(&row.id);
            self.merge(now, row);
        }
        self.memory = stored.memory;
        self.disk = Some(TableFile { written: self.revision, ..TableFile::default() });
    }

    pub(super) const fn has_disk(&self) -> bool {
        self.disk.is_some()
    }

    pub(crate) fn len(&self) -> usize {
        self.rows.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.len() + self.registers.len() == 0
    }

    pub(crate) fn restore_registers(&mut self, now: Time, rows: &[RegisterRow]) {
        for row in rows {
            self.registers.put(row.key, Register::restore(now, &row.state), 0);
        }
    }

    /// Applies `change` to a register. Its result must wait until the register is on disk.
    pub(super) fn change_register<R>(
        &mut self,
        key: ClaimKey,
        change: impl FnOnce(&mut Register) -> R,
    ) -> AfterWrite<R> {
        let (before, revision) = self.registers.get(key);
        let mut register = before.clone();
        let result = change(&mut register);
        if register == before {
            // The result can still report an earlier change that is not on disk yet.
            return AfterWrite { response: result, revision: revision.max(self.memory_revision) };
        }
        self.revision += 1;
        self.registers.put(key, register, self.revision);
        if let Some(disk) = &mut self.disk {
            if disk.changed_registers.len() >= limits::REGISTER_ROWS {
                disk.lines = None; // the next write replaces the file, and needs no list of changes
            }
            if disk.lines.is_some() {
                disk.changed_registers.insert(key);
            }
        }
        AfterWrite { response: result, revision: self.revision }
    }

    /// Removes all rows of a claim.
    pub(super) fn remove_claim(&mut self, key: ClaimKey) {
        let all = self.rows.range(RowId { key, caller: 0 }..=RowId { key, caller: RowId::TAKEN });
        for id in all.map(|(id, _)| *id).collect::<Vec<_>>() {
            self.rows.remove(&id);
            self.note_change(id);
        }
    }

    pub(super) const fn memory(&self) -> Memory {
        self.memory
    }

    pub(super) fn set_memory(&mut self, memory: Memory) {
        self.revision += 1;
        (self.memory, self.memory_revision) = (memory, self.revision);
        if let Some(disk) = &mut self.disk {
            // Only a new file can state another memory.
            disk.lines = None;
        }
    }

    /// Returns the rows from `start` on that have not expired.
    pub(super) fn rows_from(&self, now: Time, start: RowId) -> impl Iterator<Item = ClaimRow> {
        let live = self.rows.range(start..).filter(move |(_, row)| row.until > now);
        live.map(move |(id, row)| row.stored(*id, now))
    }

    /// Returns the rows of one claim that have not expired.
    pub(super) fn rows_of(&self, now: Time, key: ClaimKey) -> impl Iterator<Item = ClaimRow> {
        self.rows_from(now, RowId { key, caller: 0 }).take_while(move |row| row.id.key == key)
    }

    /// Returns whether `memory` is on disk. Always true if there is no disk.
    pub(super) fn is_memory_written(&self) -> bool {
        self.is_written(self.memory_revision)
    }

    /// Returns the time for which a claim is still recorded as taken.
    pub(super) fn taken(&self, now: Time, key: ClaimKey) -> Option<Duration> {
        let row = self.rows.get(&RowId { key, caller: RowId::TAKEN })?;
        (row.until > now).then(|| row.until.since(now))
    }

    /// Gives the vote for a claim that is not taken to a caller, unless another caller has it.
    pub(super) fn vote(
        &mut self,
        now: Time,
        key: ClaimKey,
        bid: Bid,
        remember: Duration,
        state_of: impl Fn(Bid) -> Rival,
    ) -> AfterWrite<ClaimAnswer> {
        let all = RowId { key, caller: 0 }..RowId { key, caller: RowId::TAKEN };
        let votes = self.rows.range(all).filter(|(_, row)| row.until > now);
        let rivals = votes
            .map(|(id, row)| Bid { caller: id.caller, attempt: row.attempt })
            .filter(|rival| rival.caller != bid.caller);
        // Copies can add further votes. One whose caller is gone comes first: nobody returns it, so
        // it is useless to wait for the others. Otherwise the lowest caller does, so that the others yield.
        if let Some(rival) = rivals.min_by_key(|rival| state_of(*rival)) {
            return AfterWrite::immediate(ClaimAnswer::Held(rival));
        }
        let id = RowId { key, caller: bid.caller };
        let own = self.rows.get(&id).filter(|row| row.until > now);
        match own {
            // A retransmission changes nothing, but the first response may still wait for the disk.
            Some(row) if row.attempt >= bid.attempt => AfterWrite {
                response: ClaimAnswer::Granted,
                revision: row.revision.max(self.memory_revision),
            },
            None if self.rows.len() >= limits::CLAIMS => AfterWrite::immediate(ClaimAnswer::Full),
            Some(_) | None => {
                self.merge(now, &ClaimRow { id, attempt: bid.attempt, remaining: remember });
                AfterWrite { response: ClaimAnswer::Granted, revision: self.revision }
            }
        }
    }

    /// Removes the vote for an attempt or an earlier one.
    pub(super) fn release(&mut self, key: ClaimKey, bid: Bid) {
        let id = RowId { key, caller: bid.caller };
        if self.rows.get(&id).is_some_and(|row| row.attempt <= bid.attempt) {
            self.rows.remove(&id);
            self.note_change(id);
        }
    }

    /// Adds a row, or raises the attempt and the expiry of the present one. Returns false if the
    /// table is full.
    pub(super) fn merge(&mut self, now: Time, new: &ClaimRow) -> bool {
        if new.remaining.is_zero() {
            return true;
        }
        let until = now + new.remaining.min(limits::CLAIM_FOREVER);
        let (attempt, until) = match self.rows.get(&new.id) {
            Some(old) if old.attempt >= new.attempt && old.until >= until => return true,
            Some(old) => (old.attempt.max(new.attempt), old.until.max(until)),
            None if self.rows.len() >= limits::CLAIM_ROWS => return false,
            None => (new.attempt, until),
        };
        self.note_change(new.id);
        self.rows.insert(new.id, TableRow { attempt, until, revision: self.revision });
        self.first_expiry = self.first_expiry.min(until);
        true
    }

    fn note_change(&mut self, id: RowId) {
        self.revision += 1;
        let Some(disk) = &mut self.disk else { return };
        if disk.changed.len() >= limits::CLAIMS {
            disk.lines = None; // the next write replaces the file, and needs no list of changes
        }
        if disk.lines.is_some() {
            disk.changed.insert(id);
        }
    }

    /// Removes expired rows. The file keeps them until it is replaced.
    pub(super) fn sweep(&mut self, now: Time) {
        self.registers.sweep(now);
        if now >= self.first_expiry && now >= self.swept + SWEEP_INTERVAL {
            self.rows.retain(|_, row| row.until > now);
            let expiries = self.rows.values().map(|row| row.until);
            (self.first_expiry, self.swept) = (expiries.min().unwrap_or(Time::NEVER), now);
        }
    }

    pub(super) const fn revision(&self) -> u64 {
        self.revision
    }

    /// Returns whether a revision is on disk. Always true if there is no disk.
    pub(super) fn is_written(&self, revision: u64) -> bool {
        self.disk.as_ref().is_none_or(|disk| disk.written >= revision)
    }

    pub(in crate::coordination) fn writes(&self) -> WriteWatch {
        self.disk.as_ref().map(|disk| disk.writes).unwrap_or_default()
    }

    pub(crate) fn has_write(&self) -> bool {
        let is_due = |disk: &TableFile| disk.writing.is_none() && disk.written < self.revision;
        self.disk.as_ref().is_some_and(is_due)
    }

    /// Returns all changes since the last write, unless that write is still in progress.
    pub(crate) fn begin_write(&mut self, now: Time) -> Option<ClaimWrite> {
        let is_due = self.has_write();
        let disk = self.disk.as_mut().filter(|_| is_due)?;
        disk.writing = Some(self.revision);
        disk.writes.begin(now);
        let changed = mem::take(&mut disk.changed);
        let registers = mem::take(&mut disk.changed_registers);
        let count = self.rows.len() + self.registers.len();
        let lines = disk.lines.map(|lines| lines + changed.len() + registers.len());
        // `None` replaces the file, which drops its outdated lines.
        let lines = lines.filter(|lines| *lines <= 2 * count + SPARE_LINES);
        disk.lines = lines.or(Some(count));
        let registers = match lines {
            Some(_) => {
                registers.into_iter().filter_map(|key| self.registers.row(now, key)).collect()
            }
            None => self.registers.rows_from(now, ClaimKey::default()).collect(),
        };
        let row = |id| match self.rows.get(&id) {
            Some(row) => row.stored(id, now),
            // A row without remaining time records the removal.
            None => ClaimRow { id, attempt: 0, remaining: Duration::ZERO },
        };
        let mut rows: Vec<_> = match lines {
            Some(_) => changed.into_iter().map(row).collect(),
            None => self.rows_from(now, RowId::default()).collect(),
        };
        // If a crash cuts the write, the winner's vote must not be gone before its claim is taken.
        rows.sort_by_key(|row| row.remaining.is_zero());
        let claims = StoredClaims { memory: self.memory, rows };
        Some(ClaimWrite { claims, registers, replaces: lines.is_none() })
    }

    pub(super) fn end_write(&mut self, written: bool) {
        let Some(disk) = &mut self.disk else { return };
        disk.writes.end(written);
        match disk.writing.take() {
            Some(revision) if written => disk.written = revision,
            // A failed write leaves the content of the file unknown, so the next one replaces it.
            Some(_) => disk.lines = None,
            None => {}
        }
    }
}

impl TableRow {
    const fn stored(&self, id: RowId, now: Time) -> ClaimRow {
        ClaimRow { id, attempt: self.attempt, remaining: self.until.since(now) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: ClaimKey = [7; 16];
    const MINUTE: Duration = Duration::from_secs(60);

    const fn bid(caller: u64, attempt: u32) -> Bid {
        Bid { caller, attempt }
    }

    fn ask(table: &mut ClaimTable, now: Time, bid: Bid) -> ClaimAnswer {
        table.vote(now, KEY, bid, MINUTE, |_| Rival::Running).response
    }

    fn key(number: usize) -> ClaimKey {
        (number as u128).to_le_bytes()
    }

    fn on_disk() -> ClaimTable {
        let mut table = ClaimTable::default();
        table.restore(Time::ZERO, &StoredClaims { memory: Memory::New, rows: Vec::new() });
        table
    }

    #[test]
    fn of_several_copied_votes_the_response_names_one_whose_caller_has_exited() {
        let mut table = ClaimTable::default();
        for caller in 1..=3 {
            let row = ClaimRow { id: RowId { key: KEY, caller }, attempt: 1, remaining: MINUTE };
            table.merge(Time::ZERO, &row);
        }
        let mut respond = |exited| {
            table
                .vote(Time::ZERO, KEY, bid(9, 1), MINUTE, |rival| {
                    if rival.caller == exited { Rival::Gone } else { Rival::Running }
                })
                .response
        };
        assert_eq!(respond(2), ClaimAnswer::Held(bid(2, 1)));
        assert_eq!(respond(0), ClaimAnswer::Held(bid(1, 1)));
    }

    #[test]
    fn a_vote_lasts_until_it_is_returned_or_expires() {
        let mut table = ClaimTable::default();
        assert_eq!(ask(&mut table, Time::ZERO, bid(1, 1)), ClaimAnswer::Granted);
        assert_eq!(ask(&mut table, Time::ZERO, bid(1, 2)), ClaimAnswer::Granted);
        table.release(KEY, bid(1, 1)); // a late message of the first attempt
        assert_eq!(ask(&mut table, Time::ZERO, bid(2, 1)), ClaimAnswer::Held(bid(1, 2)));
        table.release(KEY, bid(1, 2));
        assert_eq!(ask(&mut table, Time::ZERO, bid(2, 1)), ClaimAnswer::Granted);
        let end = Time::ZERO + MINUTE;
        assert_eq!(ask(&mut table, Time(end.0 - 1), bid(3, 1)), ClaimAnswer::Held(bid(2, 1)));
        assert_eq!(ask(&mut table, end, bid(3, 1)), ClaimAnswer::Granted);
    }

    #[test]
    fn a_full_table_refuses_votes_until_rows_expire() {
        let mut table = ClaimTable::default();
        let mut vote = |now, number| {
            table.sweep(now);
            table.vote(now, key(number), bid(1, 1), MINUTE, |_| Rival::Running).response
        };
        assert!((0..limits::CLAIMS).all(|number| vote(Time::ZERO, number) == ClaimAnswer::Granted));
        assert_eq!(vote(Time::ZERO, limits::CLAIMS), ClaimAnswer::Full);
        assert_eq!(vote(Time::ZERO, 0), ClaimAnswer::Granted);
        assert_eq!(vote(Time::ZERO + MINUTE, limits::CLAIMS), ClaimAnswer::Granted);
        assert_eq!(table.len(), 1);
    }

    #[test]
    fn a_failed_write_is_repeated_as_a_whole_file() {
        let mut table = on_disk();
        table.vote(Time::ZERO, key(1), bid(1, 1), MINUTE, |_| Rival::Running);
        assert!(table.begin_write(Time::ZERO).expect("a change").replaces);
        let revision =
            table.vote(Time::ZERO, key(2), bid(1, 1), MINUTE, |_| Rival::Running).revision;
        assert_eq!(table.begin_write(Time::ZERO), None);
        table.end_write(true);
        assert!(!table.is_written(revision));
        let appended = table.begin_write(Time::ZERO).expect("a change");
        assert_eq!((appended.replaces, appended.claims.rows.len()), (false, 1));
        table.end_write(false);
        assert!(!table.is_written(revision));
        let again = table.begin_write(Time::ZERO).expect("a change");
        assert_eq!((again.replaces, again.claims.rows.len()), (true, 2));
        table.end_write(true);
        assert!(table.is_written(revision));
    }

    #[test]
    fn the_file_does_not_grow_without_limit() {
        let (mut table, mut lines) = (on_disk(), 0);
        for number in 0..3 * SPARE_LINES {
            table.vote(Time::ZERO, key(number), bid(1, 1), MINUTE, |_| Rival::Running);
            table.release(key(number), bid(1, 1));
            let write = table.begin_write(Time::ZERO).expect("a change");
            lines = write.claims.rows.len() + if write.replaces { 0 } else { lines };
            assert!(lines <= SPARE_LINES);
            table.end_write(true);
        }
    }
}
