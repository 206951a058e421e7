//! The rows that another transaction keeps locked.
//!
//! All names of a node share its requests. Each wait for such a row would therefore delay the others, and for long
//! enough that they lose against the other nodes.

use std::collections::BTreeMap;
use std::time::Duration;

use seafoam_proto::unstable::rows::{Exchange, RowResponse};
use tokio::time::Instant;

/// Time after which a row that no request has tried to write is forgotten.
const MEMORY: Duration = Duration::from_secs(3);

/// When a write has last skipped each row, by its key.
#[derive(Default)]
pub(super) struct LockedRows(BTreeMap<[u8; 16], Instant>);

impl LockedRows {
    /// Returns the number of locked rows that an exchange would write.
    pub(super) fn count_in(&mut self, exchange: &Exchange) -> usize {
        self.0.retain(|_, skipped_at| skipped_at.elapsed() < MEMORY);
        exchange
            .rows
            .iter()
            .filter(|row| row.write.is_some() && self.0.contains_key(&row.key))
            .count()
    }

    /// Handles the response to an exchange that has skipped locked rows. Those have no outcome.
    pub(super) fn on_response(&mut self, exchange: &Exchange, response: &RowResponse) {
        for row in exchange.rows.iter().filter(|row| row.write.is_some()) {
            if response.rows.contains_key(&row.key) {
                self.0.remove(&row.key);
            } else {
                self.0.insert(row.key, Instant::now());
            }
        }
    }
}
