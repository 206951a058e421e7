//! When and where a node looks for expired rows.
//!
//! An index of the expiry would double the cost of each renewal. Instead, each node walks through the primary key,
//! several times as fast as it adds rows.
//!
//! The row of a lock expires 5 s after its release, or an hour after a crash of its holder.

use std::time::Duration;

use seafoam_proto::unstable::rows::record_names;
use tokio::time::Instant;

/// Number of rows that a node examines for each one that it adds.
const ROWS_PER_ADDED_ROW: usize = 8;
/// Bounds of the number of rows that one statement examines.
const FEWEST_ROWS: usize = 2000;
const MOST_ROWS: usize = 20_000;
/// Interval between the sweeps of a node that adds few rows.
const INTERVAL: Duration = Duration::from_secs(10);
/// Time after its last new row for which a node sweeps whenever it uses the store anyway.
const ACTIVE_TIME: Duration = Duration::from_secs(60);

/// A record, and a key in hexadecimal.
type Position = [String; 2];

#[derive(Default)]
pub(super) struct Sweeper {
    rows_to_examine: usize,
    added_at: Option<Instant>,
    swept_at: Option<Instant>,
    /// `None` at first, and after a sweep that has not succeeded.
    position: Option<Position>,
    /// Number of sweeps that have begun since the last successful one.
    pub(super) unfinished: u32,
}

impl Sweeper {
    /// Notes that this node has added rows, which makes the next sweep longer.
    pub(super) fn count(&mut self, added: usize) {
        if added > 0 {
            self.rows_to_examine =
                (self.rows_to_examine + added * ROWS_PER_ADDED_ROW).min(MOST_ROWS);
            self.added_at = Some(Instant::now());
        }
    }

    /// Returns where to begin and how many rows to examine, if a sweep is due.
    pub(super) fn begin(&mut self) -> Option<(Position, usize)> {
        let is_active = self.added_at.is_some_and(|at| at.elapsed() < ACTIVE_TIME);
        let is_time = self.swept_at.is_none_or(|at| at.elapsed() >= INTERVAL);
        if self.rows_to_examine < FEWEST_ROWS && !(is_active && is_time) {
            return None;
        }
        self.swept_at = Some(Instant::now());
        self.unfinished = self.unfinished.saturating_add(1);
        let position = self.position.take().or_else(random_position)?;
        Some((position, std::mem::take(&mut self.rows_to_examine).max(FEWEST_ROWS)))
    }

    /// Records a successful sweep. `None` means that it has reached the end, so the next one begins
    /// at the start.
    pub(super) fn continue_after(&mut self, last: Option<Position>) {
        (self.position, self.unfinished) = (Some(last.unwrap_or_default()), 0);
    }
}

/// Returns a random start, because processes that sweep only once must cover the table together.
/// Half of them begin at the start of a record.
fn random_position() -> Option<Position> {
    let [record, key, choice, _] = getrandom::u32().ok()?.to_le_bytes();
    let record = record_names().nth(usize::from(record) % record_names().count())?;
    Some([record.to_string(), if choice % 2 == 0 { String::new() } else { format!("{key:02x}") }])
}
