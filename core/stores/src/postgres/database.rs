//! The database that the last login has reached.
//!
//! After a change of DNS, a proxy or a data source, the old server can stay writable. Processes that start from then on use
//! the new one, so a node that kept its connections would grant the same names a second time.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::time::Instant;

use crate::host::logged;

/// Longest time between two logins of a node that uses the store.
const CHECK_INTERVAL: Duration = Duration::from_secs(30);
/// The same just after a node of another store has appeared.
const URGENT_INTERVAL: Duration = Duration::from_millis(500);

/// One database in one run of a server. Its connections share this value.
#[derive(Default)]
pub(super) struct Database {
    identity: String,
    is_replaced: AtomicBool,
}

impl Database {
    /// Fails if a later login has reached another one.
    pub(super) fn check(&self) -> io::Result<()> {
        if self.is_replaced.load(Ordering::Relaxed) {
            return Err(io::Error::other("new connections lead to another database"));
        }
        Ok(())
    }
}

#[derive(Default)]
pub(super) struct LastLogin {
    database: Arc<Database>,
    checked_at: Option<Instant>,
}

impl LastLogin {
    /// Returns the database of a new connection that accepts writes.
    pub(super) fn record(&mut self, identity: String) -> Arc<Database> {
        self.checked_at = Some(Instant::now());
        if self.database.identity != identity {
            if Arc::strong_count(&self.database) > 1 {
                logged!(
                    Warn,
                    "arbiter: PostgreSQL has restarted or moved, so this node replaces its connections"
                );
            }
            self.database.is_replaced.store(true, Ordering::Relaxed);
            self.database = Arc::new(Database { identity, ..Database::default() });
        }
        Arc::clone(&self.database)
    }

    /// Returns whether another login is due. The caller must then attempt it.
    pub(super) fn begin_check(&mut self, may_have_moved: bool) -> bool {
        let interval = if may_have_moved { URGENT_INTERVAL } else { CHECK_INTERVAL };
        let is_due = self.checked_at.is_some_and(|at| at.elapsed() >= interval);
        if is_due {
            self.checked_at = Some(Instant::now());
        }
        is_due
    }
}
