//! The connections of one node, and the bound on its processes in the server.
//!
//! Closing a socket ends no statement, so each one runs under timeouts of the server. No timeout ends a
//! commit that waits for a disk or a synchronous standby, and cancelling it would make a write visible that
//! the standby lacks. An abandoned write therefore counts as a connection until the server no longer lists it.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::Instant;

use super::connection::{Failure, Row, Statement};
use super::connector::Connector;
use super::session::Session;
use crate::sync::Mutex;

/// Maximum number of server processes of a node.
const CONNECTIONS: usize = 3;
/// One connection must remain to ask about the abandoned writes.
const WRITES: usize = CONNECTIONS - 1;
/// Time for which an abandoned write counts if the role cannot see its statements in `pg_stat_activity`.
const UNOBSERVED_WAIT: Duration = Duration::from_secs(30);

/// Begins each transaction. A statement that waits for the table occupies a server connection of the
/// application's pooler, so it gives up quickly.
const TIMEOUTS: &str =
    "SELECT set_config('lock_timeout', '20ms', true), set_config('statement_timeout', '5s', true)";
/// Precedes each write. The commit must be durable. The keepalives free the locks of a client that vanishes
/// in the middle of a large value, which no timeout interrupts.
const WRITE_SETTINGS: &str = "SELECT set_config('tcp_keepalives_idle', '10', true), \
    set_config('tcp_keepalives_interval', '2', true), \
    CASE WHEN current_setting('synchronous_commit') = 'off' \
    THEN set_config('synchronous_commit', 'on', true) END";
/// A role that the login has switched to cannot see the statements of that login.
const LOGIN_ROLE: &str = "SELECT set_config('role', 'none', true)";
/// Lists the tags of seafoam's running writes, and that of this statement.
const RUNNING_WRITES: &str = "/* seafoam self */ SELECT split_part(query, ' ', 3), \
    wait_event = 'SyncRep' AND query_start < now() - interval '3 seconds' \
    FROM pg_catalog.pg_stat_activity WHERE state = 'active' AND query LIKE '/* seafoam %'";

const INSUFFICIENT_PRIVILEGE: &str = "42501";
const READ_ONLY_TRANSACTION: &str = "25006";

pub(super) struct Pool {
    pub(super) connector: Connector,
    idle: Mutex<Vec<Session>>,
    /// A connection is opened only with a permit, and only if none is idle.
    connections: Semaphore,
    writes: Semaphore,
    /// Each of these keeps a permit of both semaphores.
    abandoned: Mutex<Vec<AbandonedWrite>>,
    /// Whether this node has seen that commits complete. Otherwise each short-lived process would leave
    /// another waiting commit behind.
    has_checked: AtomicBool,
}

struct AbandonedWrite {
    tag: String,
    since: Instant,
}

/// A write that was sent. If this is dropped with its permits, the write is abandoned.
struct SentWrite<'a> {
    pool: &'a Pool,
    tag: String,
    permits: Option<[SemaphorePermit<'a>; 2]>,
}

impl Drop for SentWrite<'_> {
    fn drop(&mut self) {
        if let Some(permits) = self.permits.take() {
            permits.into_iter().for_each(SemaphorePermit::forget);
            let tag = std::mem::take(&mut self.tag);
            self.pool.abandoned.lock().push(AbandonedWrite { tag, since: Instant::now() });
        }
    }
}

impl Pool {
    pub(super) fn new(connector: Connector) -> Self {
        Self {
            connector,
            idle: Mutex::default(),
            connections: Semaphore::new(CONNECTIONS),
            writes: Semaphore::new(WRITES),
            abandoned: Mutex::default(),
            has_checked: AtomicBool::new(false),
        }
    }

    pub(super) fn close_idle(&self) {
        self.idle.lock().clear();
        if let Some(driver) = &self.connector.driver {
            driver.close_unclaimed();
        }
    }

    /// Runs a transaction that changes nothing. Returns the rows of its last statement.
    pub(super) async fn read(&self, statements: &[Statement<'_>]) -> Result<Vec<Row>, Failure> {
        let statements = [&[(TIMEOUTS, &[][..])], statements].concat();
        let _permit = self.connections.acquire().await.map_err(io::Error::other)?;
        loop {
            let (connection, was_idle) = self.take().await?;
            match self.run(connection, &statements).await {
                Err(Failure::Connection(_)) if was_idle => self.close_idle(),
                result => return result,
            }
        }
    }

    /// Runs a statement that must be safe to retry, because the server may have closed an idle connection.
    pub(super) async fn write(&self, sql: &str, values: &[&str]) -> Result<Vec<Row>, Failure> {
        let mut may_retry = true;
        loop {
            self.check_earlier_writes().await?;
            let write_permit = self.writes.acquire().await.map_err(io::Error::other)?;
            let permit = self.connections.acquire().await.map_err(io::Error::other)?;
            let (connection, was_idle) = self.take().await?;
            let random = getrandom::u64().map_err(|error| io::Error::other(error.to_string()))?;
            let tag = format!("{random:016x}");
            let sql = format!("/* seafoam {tag} */ {sql}");
            let mut sent = SentWrite { pool: self, tag, permits: Some([write_permit, permit]) };
            let statements = [(TIMEOUTS, &[][..]), (WRITE_SETTINGS, &[]), (&sql, values)];
            let result = self.run(connection, &statements).await;
            if !matches!(result, Err(Failure::Connection(_))) {
                sent.permits = None;
            } else if was_idle && std::mem::take(&mut may_retry) {
                self.close_idle();
                continue;
            }
            return result;
        }
    }

    /// Returns a connection, and whether it was idle.
    async fn take(&self) -> io::Result<(Session, bool)> {
        let idle = || self.idle.lock().pop().map(|connection| (connection, true));
        if let Some(found) = idle() {
            return Ok(found);
        }
        match self.connector.connect().await {
            Ok(connection) => Ok((connection, false)),
            // The server may be full, and another request may have ended meanwhile.
            Err(error) => idle().ok_or(error),
        }
    }

    async fn run(
        &self,
        mut connection: Session,
        statements: &[Statement<'_>],
    ) -> Result<Vec<Row>, Failure> {
        let result = connection.query(statements).await;
        match &result {
            Err(Failure::Connection(_)) => {}
            // A new connection may reach the primary.
            Err(failure) if failure.has_code(READ_ONLY_TRANSACTION) => self.close_idle(),
            Err(failure)
                if failure.has_code(INSUFFICIENT_PRIVILEGE) && connection.may_change_role() => {}
            Ok(_) | Err(Failure::Statement(..)) => self.idle.lock().push(connection),
        }
        result
    }

    /// Takes back the permits of the abandoned writes that have ended. Fails if another write would hang too.
    async fn check_earlier_writes(&self) -> Result<(), Failure> {
        if self.has_checked.load(Ordering::Relaxed) && self.abandoned.lock().is_empty() {
            return Ok(());
        }
        let began = Instant::now();
        let rows = match self.read(&[(LOGIN_ROLE, &[]), (RUNNING_WRITES, &[])]).await {
            Err(failure) if failure.has_code(INSUFFICIENT_PRIVILEGE) => Vec::new(),
            result => result?,
        };
        let is_listed =
            |tag: &str| rows.iter().any(|row| row.first().is_some_and(|own| own == tag));
        let mut abandoned = self.abandoned.lock();
        let before = abandoned.len();
        abandoned.retain(|write| match is_listed("self") {
            true => write.since > began || is_listed(&write.tag),
            false => write.since.elapsed() < UNOBSERVED_WAIT,
        });
        self.connections.add_permits(before - abandoned.len());
        self.writes.add_permits(before - abandoned.len());
        if rows.iter().any(|row| row.last().is_some_and(|awaits_standby| awaits_standby == "t")) {
            return Err(io::Error::other("commits are waiting for a synchronous standby").into());
        }
        if abandoned.len() == WRITES {
            return Err(io::Error::other("earlier writes of this node are still running").into());
        }
        self.has_checked.store(true, Ordering::Relaxed);
        Ok(())
    }
}
