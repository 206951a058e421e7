//! The rows that another transaction keeps locked.
//!
//! All names of a node share its requests. Each wait for such a row would therefore delay the others, and for long
//! enough that they lose against the other nodes.

use std::collections::BTreeMap;
use std::time::Duration;

use seafoam_proto::unstable::rows::{Exchange, RowOutcome, RowResponse};
use tokio::time::Instant;

/// Time after which a row that no request has tried to write is forgotten.
const MEMORY: Duration = Duration::from_secs(3);

/// When a write has last skipped each row, by its key.
#[derive(Default)]
pub(super) struct LockedRows(BTreeMap<[u8; 16], Instant>);

impl LockedRows {
    /// Returns whether an exchange would write one of these rows.
    pub(super) fn is_written_by(&mut self, exchange: &Exchange) -> bool {
        self.0.retain(|_, skipped_at| skipped_at.elapsed() < MEMORY);
        exchange.rows.iter().any(|row| row.write.is_some() && self.0.contains_key(&row.key))
    }

    /// Remembers the rows that an exchange has skipped, and gives them the outcome that they lack.
    pub(super) fn note_skipped(&mut self, exchange: &Exchange, response: &mut RowResponse) {
        for row in exchange.rows.iter().filter(|row| row.write.is_some()) {
            let outcome = response.rows.entry(row.key).or_insert(RowOutcome::Locked);
            if *outcome == RowOutcome::Locked {
                self.0.insert(row.key, Instant::now());
            } else {
                self.0.remove(&row.key);
            }
        }
    }
}
