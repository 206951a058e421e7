//! The database that the last login has reached.
//!
//! After a change of DNS, a proxy or a data source, the old server can stay writable. Processes that start from then on use
//! the new one, so a node that kept its connections would grant the same names a second time.
//!
//! For one lease after a node or tenure of another store has appeared, the client therefore logs in
//! again after its requests, at most twice per second.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::host::logged;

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
}

impl LastLogin {
    /// Returns the database of a new connection that accepts writes.
    pub(super) fn record(&mut self, identity: String) -> Arc<Database> {
        if self.database.identity != identity {
            // Each open connection has a reference, so the first login logs nothing.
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
}
