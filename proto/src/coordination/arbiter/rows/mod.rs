//! The row format: a table with one row for each claim, task and lock. Only PostgreSQL has it.
//!
//! A record that begins with [`MARKER`] has *moved* its names to that table.
//! The store changes a row only while its record has the marker, so each name is decided in one place.

use crate::support::paged::PagedSet;

pub(super) mod claims;
pub(crate) mod conversion;
pub(super) mod registers;
pub(crate) mod table;

/// The beginning of a record whose names are rows.
pub const MARKER: &str = "format=2 ";

/// The records that a node expects to have moved. A wrong guess only costs a request.
#[derive(Default)]
pub(super) struct Moved {
    /// Records move together, so one marker stands for all.
    has_seen_marker: bool,
    exceptions: PagedSet<u8>,
}

impl Moved {
    pub(super) fn contains(&self, index: u8) -> bool {
        self.has_seen_marker && !self.exceptions.contains(&index)
    }

    pub(super) fn insert(&mut self, index: u8) {
        self.has_seen_marker = true;
        self.exceptions.remove(&index);
    }

    pub(super) fn remove(&mut self, index: u8) {
        self.exceptions.insert(index);
    }
}
