//! Ends the sessions in which the rest of a seafoam request never arrives.
//!
//! A request takes several packets, and the server acquires locks as it reads them. No timeout of PostgreSQL 16 or
//! earlier applies while it waits for more. Its TCP keepalive does not help if a pooler or a proxy responds to it,
//! and PgBouncer's own takes two hours by default.

use std::time::Duration;

use seafoam_os::sync::Mutex;
use tokio::time::Instant;

use super::connection::Failure;
use super::pool::{LOGIN_ROLE, Pool};
use crate::host::{Reminder, logged};

const INTERVAL: Duration = Duration::from_secs(30);
/// The interval while such a session may be what blocks this node.
const URGENT_INTERVAL: Duration = Duration::from_secs(5);

/// Ends the sessions of this login in which a statement of seafoam has waited 10 s for its client.
///
/// Each message of a request resets `query_start`. A session that waits for its client is not in a
/// commit, so this cannot make a write visible that a standby lacks.
const END_STALLED: &str = "SELECT pg_catalog.pg_terminate_backend(pid) FROM pg_catalog.pg_stat_activity \
    WHERE usename = session_user AND datname = current_database() AND query LIKE '/* seafoam %' \
    AND state = 'active' AND wait_event IN ('ClientRead', 'ClientWrite') \
    AND query_start < now() - interval '10 seconds'";

pub(super) struct StalledSessions {
    checked_at: Mutex<Instant>,
    reminder: Mutex<Reminder>,
}

impl Default for StalledSessions {
    fn default() -> Self {
        Self { checked_at: Mutex::new(Instant::now()), reminder: Mutex::default() }
    }
}

impl StalledSessions {
    /// Ends the stalled sessions of all nodes, if a check is due. It needs an open connection, so
    /// it adds no login to a server that is in trouble.
    pub(super) async fn end(&self, pool: &Pool, has_failed: bool) {
        let is_blocked = has_failed || pool.has_abandoned_writes();
        if !pool.is_connected() || !self.begin_check(is_blocked) {
            return;
        }
        match pool.read(&[(LOGIN_ROLE, &[]), (END_STALLED, &[])]).await {
            Ok(rows) if rows.is_empty() => {}
            Ok(rows) => logged!(
                Warn,
                "arbiter: ended {} of seafoam's sessions, in which PostgreSQL had waited 10 s for a lost node",
                rows.len()
            ),
            Err(failure @ Failure::Statement(..))
                if is_blocked && self.reminder.lock().is_due(Instant::now()) =>
            {
                logged!(
                    Warn,
                    "arbiter: cannot end the sessions of lost nodes, which may block this one: {failure}"
                );
            }
            // Either nothing is blocked, or the next request reports the broken connection.
            Err(failure) => logged!(Debug, "arbiter: cannot end stalled sessions: {failure}"),
        }
    }

    fn begin_check(&self, is_urgent: bool) -> bool {
        let mut checked_at = self.checked_at.lock();
        let is_due = checked_at.elapsed() >= if is_urgent { URGENT_INTERVAL } else { INTERVAL };
        if is_due {
            *checked_at = Instant::now();
        }
        is_due
    }
}
