//! The connections of one node, and the bound on its processes in the server.
//!
//! Closing a socket ends no statement, so each one runs under timeouts of the server. No timeout ends a
//! commit that waits for a disk or a synchronous standby, and cancelling it would make a write visible that
//! the standby lacks. An abandoned write therefore counts as a connection until the server no longer lists it.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use seafoam_os::sync::Mutex;
use tokio::sync::{Semaphore, mpsc, oneshot};
use tokio::time::{Instant, timeout};

use super::connection::{Failure, Row, Statement};
use super::connector::Connector;
use super::pipeline::{AbandonedWrite, Follower, Line, SentWrite, Transaction};
use super::session::Session;
use crate::host::logged;

/// Maximum number of server processes of a node.
const CONNECTIONS: usize = 3;
/// One connection must remain to ask about the abandoned writes.
const WRITES: usize = CONNECTIONS - 1;
/// Time for which an abandoned write counts if the role cannot see its statements in `pg_stat_activity`.
const UNOBSERVED_WAIT: Duration = Duration::from_secs(30);
/// Time for the login that checks where new connections lead.
const CHECK_TIMEOUT: Duration = Duration::from_secs(15);

/// Begins each transaction. A statement that waits for the table occupies a server connection of the
/// application's pooler, so it gives up quickly.
const TIMEOUTS: &str =
    "SELECT set_config('lock_timeout', '20ms', true), set_config('statement_timeout', '5s', true)";
/// Lets each statement see what was committed before it. Unlike `SET TRANSACTION`, this needs no `BEGIN`, and it
/// ends with the transaction too.
const READ_COMMITTED: &str = "SET transaction_isolation = 'read committed'";
/// Precedes each write. The commit must be durable. The keepalives free the locks of a client that vanishes
/// in the middle of a large value, which no timeout interrupts.
pub(super) const WRITE_SETTINGS: &str = "SELECT set_config('tcp_keepalives_idle', '10', true), \
    set_config('tcp_keepalives_interval', '2', true), \
    CASE WHEN current_setting('synchronous_commit') = 'off' \
    THEN set_config('synchronous_commit', 'on', true) END";
/// A role that the login has switched to cannot see the statements of that login.
pub(super) const LOGIN_ROLE: &str = "SELECT set_config('role', 'none', true)";
/// Lists the tags of seafoam's running statements, with `self` for this one.
const RUNNING_WRITES: &str = "SELECT \
    CASE WHEN pid = pg_catalog.pg_backend_pid() THEN 'self' ELSE split_part(query, ' ', 3) END, \
    wait_event = 'SyncRep' AND query_start < now() - interval '3 seconds' \
    FROM pg_catalog.pg_stat_activity WHERE state = 'active' AND query LIKE '/* seafoam %'";

pub(super) const INSUFFICIENT_PRIVILEGE: &str = "42501";
const READ_ONLY_TRANSACTION: &str = "25006";

pub(super) struct Pool {
    pub(super) connector: Connector,
    idle: Mutex<Vec<Session>>,
    /// A connection is opened only with a permit, and only if none is idle or one is closed for it.
    connections: Arc<Semaphore>,
    writes: Arc<Semaphore>,
    /// Each of these keeps a permit of both semaphores.
    abandoned: Arc<Mutex<Vec<AbandonedWrite>>>,
    /// Leads to the writes that share a connection. It is closed while there are none.
    line: Mutex<Option<mpsc::UnboundedSender<Follower>>>,
    /// Whether the connection of the last write was direct.
    is_direct: AtomicBool,
    /// Whether this node has seen that commits complete. Otherwise each short-lived process would leave
    /// another waiting commit behind.
    has_checked: AtomicBool,
}

impl Pool {
    pub(super) fn new(connector: Connector) -> Self {
        Self {
            connector,
            idle: Mutex::default(),
            connections: Semaphore::new(CONNECTIONS).into(),
            writes: Semaphore::new(WRITES).into(),
            abandoned: Arc::default(),
            line: Mutex::default(),
            is_direct: AtomicBool::new(false),
            has_checked: AtomicBool::new(false),
        }
    }

    pub(super) fn has_idle(&self) -> bool {
        !self.idle.lock().is_empty()
    }

    pub(super) fn has_abandoned_writes(&self) -> bool {
        !self.abandoned.lock().is_empty()
    }

    pub(super) fn close_idle(&self) {
        self.idle.lock().clear();
        if let Some(driver) = &self.connector.driver {
            driver.close_unclaimed();
        }
    }

    /// Logs in once more if that is due, which ends the connections to a [replaced database](super::database).
    pub(super) async fn check_database(&self, may_have_moved: bool) {
        let Ok(_permit) = self.connections.try_acquire() else { return };
        if self.has_abandoned_writes()
            || !self.connector.last_login.lock().begin_check(may_have_moved)
        {
            return;
        }
        self.idle.lock().truncate(self.connections.available_permits());
        if let Ok(Err(error)) = timeout(CHECK_TIMEOUT, self.connector.connect_anew()).await {
            logged!(Debug, "arbiter: a new connection fails, but the open ones work: {error}");
        }
    }

    /// Runs a transaction that changes nothing. Returns the rows of its last statement.
    pub(super) async fn read(&self, statements: &[Statement<'_>]) -> Result<Vec<Row>, Failure> {
        let transaction = Transaction::new(&[&[(TIMEOUTS, &[][..])], statements].concat());
        let _permit = self.connections.acquire().await.map_err(io::Error::other)?;
        loop {
            let (mut connection, was_idle) = self.take().await?;
            let result = transaction.run(&mut connection, "read").await;
            self.put_back(connection, &result);
            match result {
                Err(Failure::Connection(_)) if was_idle => self.close_idle(),
                result => return result,
            }
        }
    }

    /// Runs a statement that must be safe to retry, because the server may have closed an idle connection.
    pub(super) async fn write(&self, sql: &str, values: &[&str]) -> Result<Vec<Row>, Failure> {
        let statements = [(TIMEOUTS, &[][..]), (WRITE_SETTINGS, &[]), (sql, values)];
        self.open_line(&Transaction::new(&statements), mpsc::unbounded_channel().1).await
    }

    /// Does the same on the connection of the other such writes, which leaves one for the leader's record.
    pub(super) async fn write_in_line(
        &self,
        statements: &[Statement<'_>],
    ) -> Result<Vec<Row>, Failure> {
        let settings = [(READ_COMMITTED, &[][..]), (TIMEOUTS, &[]), (WRITE_SETTINGS, &[])];
        let transaction = Arc::new(Transaction::new(&[&settings[..], statements].concat()));
        let (turn, handed_over) = oneshot::channel();
        let follower = Follower { transaction: Arc::clone(&transaction), turn };
        // Beside an abandoned write, a line that never ends would keep the last permit.
        let open = self.line.lock().clone().filter(|_| !self.has_abandoned_writes());
        if open.is_some_and(|line| line.send(follower).is_ok()) {
            let broken = |_| io::Error::other("an earlier request on the connection has failed");
            return self.run(handed_over.await.map_err(broken)?, &transaction).await;
        }
        let (line, arrivals) = mpsc::unbounded_channel();
        *self.line.lock() = Some(line);
        self.open_line(&transaction, arrivals).await
    }

    /// Returns whether such writes are sent without waiting for each other.
    pub(super) fn pipelines(&self) -> bool {
        self.is_direct.load(Ordering::Relaxed) && !self.has_abandoned_writes()
    }

    async fn open_line(
        &self,
        transaction: &Transaction,
        mut arrivals: mpsc::UnboundedReceiver<Follower>,
    ) -> Result<Vec<Row>, Failure> {
        let mut may_retry = true;
        loop {
            self.check_earlier_writes().await?;
            let write_permit =
                Arc::clone(&self.writes).acquire_owned().await.map_err(io::Error::other)?;
            let permit =
                Arc::clone(&self.connections).acquire_owned().await.map_err(io::Error::other)?;
            let (mut session, was_idle) = self.take().await?;
            let random = getrandom::u64().map_err(|error| io::Error::other(error.to_string()))?;
            let mut tag = format!("{random:016x}");
            if let Some(connection) = session.direct() {
                tag = connection.tag.get_or_insert(tag).clone();
            }
            self.is_direct.store(session.direct().is_some(), Ordering::Relaxed);
            let abandoned = Arc::clone(&self.abandoned);
            let sent = SentWrite { abandoned, tag, permits: Some([write_permit, permit]) };
            match self.run(Line::new(session, sent, arrivals), transaction).await {
                Err(Failure::Connection(_)) if was_idle && may_retry => self.close_idle(),
                result => return result,
            }
            (may_retry, arrivals) = (false, mpsc::unbounded_channel().1);
        }
    }

    async fn run(&self, mut line: Line, transaction: &Transaction) -> Result<Vec<Row>, Failure> {
        let result = line.run(transaction).await;
        if !matches!(result, Err(Failure::Connection(_)))
            && let Some((session, _permits)) = line.pass_on()
        {
            self.put_back(session, &result);
        }
        result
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

    fn put_back(&self, connection: Session, result: &Result<Vec<Row>, Failure>) {
        match result {
            Err(Failure::Connection(_)) => {}
            // A new connection may reach the primary.
            Err(failure) if failure.has_code(READ_ONLY_TRANSACTION) => self.close_idle(),
            Err(failure)
                if failure.has_code(INSUFFICIENT_PRIVILEGE) && connection.may_change_role() => {}
            Ok(_) | Err(Failure::Statement(..)) => self.idle.lock().push(connection),
        }
    }

    /// Takes back the permits of the abandoned writes that have ended. Fails if another write would hang too.
    async fn check_earlier_writes(&self) -> Result<(), Failure> {
        if self.has_checked.load(Ordering::Relaxed) && !self.has_abandoned_writes() {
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
        abandoned.retain(|write| match is_listed("self") {
            true => write.since > began || is_listed(&write.tag),
            false => write.since.elapsed() < UNOBSERVED_WAIT,
        });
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
