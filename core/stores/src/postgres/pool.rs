//! The one connection of a node, its replacement, and the bound on its processes in the server.
//!
//! A server that stalls may be out of connections, so a stalled connection is kept until its
//! replacement has logged in.
//!
//! Closing a socket ends no statement, so each one runs under timeouts of the server. No timeout ends a
//! commit that waits for a disk or a synchronous standby, and cancelling it would make a write visible that
//! the standby lacks. An abandoned write therefore counts as a connection until the server no longer lists it.

use std::future::poll_fn;
use std::io;
use std::pin::{Pin, pin};
use std::sync::atomic::Ordering;
use std::task::{Context, Poll, Waker, ready};
use std::time::Duration;

use seafoam_os::sync::Mutex;
use tokio::sync::Mutex as AsyncMutex;
use tokio::time::{Instant, timeout};

use super::connection::{Failure, Row, Statement};
use super::connector::Connector;
use super::pipeline::{Effect, INSUFFICIENT_PRIVILEGE, Pipeline, Reply};
use crate::host::logged;

/// Number of abandoned writes from which a node sends no further write. It has at most three server processes, of
/// which one must remain to ask about the others.
const MAX_ABANDONED_WRITES: usize = 2;
/// Time after which a silent connection is closed without a replacement, whose place it may occupy.
const LONGEST_STALL: Duration = Duration::from_secs(30);
/// Time for which an abandoned write counts if the role cannot see its statements in `pg_stat_activity`.
const UNOBSERVED_WAIT: Duration = Duration::from_secs(30);
/// Time for a login to end after it has become needless. PgBouncer closes the server connection of a client that
/// leaves during a query, and a full server may not accept another.
const NEEDLESS_LOGIN: Duration = Duration::from_millis(250);

/// A statement that waits for a table occupies a server connection of the application's pooler, so it gives up
/// quickly.
pub(super) const TABLE_TIMEOUT: &str = "set_config('lock_timeout', '20ms', true)";
/// Applies from the next statement on.
const STATEMENT_TIMEOUT: &str = "set_config('statement_timeout', '5s', true)";
/// Each statement of a write must see what was committed before it. A query cannot change the isolation level, so
/// this fails with [`OTHER_ISOLATION`] unless the transaction has that level already.
const REQUIRE_READ_COMMITTED: &str = "set_config('transaction_isolation', 'read committed', true)";
/// Begins each write if the sessions have another default. Unlike `SET TRANSACTION`, this needs no `BEGIN`, and it
/// ends with the transaction too.
const READ_COMMITTED: &str = "SET transaction_isolation = 'read committed'";
/// Precedes each write. The commit must be durable. The keepalives free the locks of a client that vanishes
/// in the middle of a large value, which no timeout interrupts.
pub(super) const WRITE_SETTINGS: &str = "set_config('tcp_keepalives_idle', '10', true), \
    set_config('tcp_keepalives_interval', '2', true), \
    CASE WHEN current_setting('synchronous_commit') = 'off' \
    THEN set_config('synchronous_commit', 'on', true) END";
/// A role that the login has switched to cannot see the statements of that login.
pub(super) const LOGIN_ROLE: &str = "SELECT set_config('role', 'none', true)";
/// Lists the tags of seafoam's running statements, with `self` for this one. The second column
/// shows whether a statement has run for 3 s and waits for a synchronous standby.
const RUNNING_WRITES: &str = "SELECT \
    CASE WHEN pid = pg_catalog.pg_backend_pid() THEN 'self' ELSE split_part(query, ' ', 3) END, \
    wait_event = 'SyncRep' AND query_start < now() - interval '3 seconds' \
    FROM pg_catalog.pg_stat_activity WHERE state = 'active' AND query LIKE '/* seafoam %'";

/// A proxy that seemed to be a direct connection has lost a prepared statement.
const UNKNOWN_STATEMENT: &str = "26000";
const OTHER_ISOLATION: &str = "25001";

pub(super) struct Pool {
    pub(super) connector: Connector,
    state: Mutex<State>,
    /// Held by the request that logs in.
    login: AsyncMutex<()>,
}

#[derive(Default)]
struct State {
    pipeline: Option<Pipeline>,
    /// The tags of the connections that were closed during a write, and when.
    abandoned: Vec<(String, Instant)>,
    /// Whether this node has seen that commits complete. Otherwise each short-lived process would leave
    /// another waiting commit behind.
    has_checked: bool,
    /// The waiting requests. Each of them drives the connection, which wakes only the last one.
    waiters: Vec<Waker>,
}

impl State {
    /// Returns whether a connection is open and not stalled.
    fn is_responsive(&self) -> bool {
        self.pipeline.as_ref().is_some_and(|pipeline| !pipeline.is_stalled())
    }

    /// Polls the connection, closes it after a failure, and registers the calling task as a waiter.
    fn drive(&mut self, context: &mut Context<'_>) {
        let was_responsive = self.is_responsive();
        if let Some(Poll::Ready(failure)) = self.pipeline.as_mut().map(|open| open.poll(context))
            && let Some(closed) = self.close()
        {
            closed.fail(failure);
        }
        if self.is_responsive() != was_responsive {
            self.waiters.drain(..).for_each(Waker::wake);
        }
        if !self.waiters.iter().any(|waiter| waiter.will_wake(context.waker())) {
            self.waiters.push(context.waker().clone());
        }
    }

    /// Removes the connection. If a write is in flight, it counts as abandoned.
    fn close(&mut self) -> Option<Pipeline> {
        let pipeline = self.pipeline.take()?;
        if pipeline.has_sent_write() {
            self.abandoned.push((pipeline.tag.clone(), Instant::now()));
        }
        Some(pipeline)
    }
}

/// Lets another request drive the connection when this one ends.
struct Waiter<'a>(&'a Mutex<State>);

impl Drop for Waiter<'_> {
    fn drop(&mut self) {
        self.0.lock().waiters.drain(..).for_each(Waker::wake);
    }
}

impl Pool {
    pub(super) fn new(connector: Connector) -> Self {
        Self { connector, state: Mutex::default(), login: AsyncMutex::default() }
    }

    /// Returns whether a request would need no login.
    pub(super) fn is_connected(&self) -> bool {
        self.state.lock().is_responsive()
    }

    pub(super) fn has_abandoned_writes(&self) -> bool {
        !self.state.lock().abandoned.is_empty()
    }

    /// Returns whether recent commits have taken longer than [`ROW_WAIT`](super::pace::ROW_WAIT).
    pub(super) fn outlasts_row_wait(&self) -> bool {
        self.state.lock().pipeline.as_ref().is_some_and(|open| open.pace.outlasts_row_wait())
    }

    pub(super) fn responded_at(&self) -> Option<Instant> {
        self.state.lock().pipeline.as_ref()?.responded_at
    }

    /// Fails the transactions that have no result yet.
    pub(super) fn close(&self) {
        self.state.lock().close();
        self.connector.driver.iter().for_each(|driver| driver.close_unclaimed());
    }

    /// Logs in once more if that is due, which ends the connection to a [replaced database](super::database).
    pub(super) async fn check_database(&self, may_have_moved: bool) {
        self.connector.driver.iter().for_each(|driver| driver.close_unclaimed());
        if !self.has_abandoned_writes() {
            self.connector.check_login(may_have_moved).await;
        }
    }

    /// Runs a transaction that changes nothing. Returns the rows of its last statement.
    pub(super) async fn read(&self, statements: &[Statement<'_>]) -> Result<Vec<Row>, Failure> {
        let settings = format!("SELECT {TABLE_TIMEOUT}, {STATEMENT_TIMEOUT}");
        self.run(&[&[(&*settings, &[][..])], statements].concat(), Effect::Read).await
    }

    /// Runs a transaction that must be safe to retry, because the server may have closed an idle connection.
    pub(super) async fn write(&self, statements: &[Statement<'_>]) -> Result<Vec<Row>, Failure> {
        self.write_as(&[], statements, Effect::Write).await
    }

    /// Runs a write like [`write`](Self::write), possibly in one transaction with other such
    /// writes. `record` is the first record whose row or names it locks. The writes of one
    /// transaction get the same version, so they must concern different rows.
    ///
    /// The server evaluates the expressions of `preparation` in order, after the settings and before `statement` takes
    /// its snapshot.
    pub(super) async fn write_shared(
        &self,
        record: &str,
        preparation: &[&str],
        statement: Statement<'_>,
    ) -> Result<Vec<Row>, Failure> {
        self.write_as(preparation, &[statement], Effect::SharedWrite(record)).await
    }

    /// Runs a write with the settings for timeouts, isolation and durability. They share one statement, and none
    /// outlasts the transaction, because a session may be shared.
    async fn write_as(
        &self,
        preparation: &[&str],
        statements: &[Statement<'_>],
        effect: Effect<'_>,
    ) -> Result<Vec<Row>, Failure> {
        self.check_earlier_writes().await?;
        let common = [REQUIRE_READ_COMMITTED, TABLE_TIMEOUT, STATEMENT_TIMEOUT, WRITE_SETTINGS];
        let settings = format!("SELECT {}", [&common[..], preparation].concat().join(", "));
        let all = [&[(READ_COMMITTED, &[][..]), (&*settings, &[])][..], statements].concat();
        let has_other_isolation = &self.connector.has_other_isolation;
        if !has_other_isolation.load(Ordering::Relaxed) {
            let without_set_isolation = &all[1..];
            match self.run(without_set_isolation, effect).await {
                Err(failure) if failure.has_code(OTHER_ISOLATION) => {
                    has_other_isolation.store(true, Ordering::Relaxed);
                }
                result => return result,
            }
        }
        self.run(&all, effect).await
    }

    /// Runs a transaction, and retries it once if a connection that was already open fails.
    async fn run(
        &self,
        statements: &[Statement<'_>],
        effect: Effect<'_>,
    ) -> Result<Vec<Row>, Failure> {
        let _waiter = Waiter(&self.state);
        // The server may have closed an idle connection, so a request on an old one gets a retry.
        let mut may_retry = self.state.lock().pipeline.is_some();
        loop {
            let mut reply = self.submit(statements, effect).await?;
            let result = poll_fn(|context| {
                self.state.lock().drive(context);
                Pin::new(&mut reply).poll(context)
            });
            match result.await.map_err(|_| replaced())? {
                Err(failure) if failure.has_code(UNKNOWN_STATEMENT) && may_retry => {
                    may_retry = false;
                }
                Err(Failure::Connection(_)) if may_retry => may_retry = false,
                result => return result,
            }
        }
    }

    /// Queues a transaction on a responsive connection, and logs in first if there is none.
    async fn submit(&self, statements: &[Statement<'_>], effect: Effect<'_>) -> io::Result<Reply> {
        let _login = self.login.lock().await;
        self.connect().await?;
        let mut state = self.state.lock();
        if effect != Effect::Read && state.abandoned.len() >= MAX_ABANDONED_WRITES {
            return Err(io::Error::other("earlier writes of this node are still running"));
        }
        Ok(state.pipeline.as_mut().ok_or_else(replaced)?.push(statements, effect))
    }

    /// Waits until the open connection has caught up, or a new one has logged in.
    async fn connect(&self) -> io::Result<()> {
        let (mut login, mut is_logging_in) = (pin!(self.connector.connect()), false);
        poll_fn(|context| {
            let mut state = self.state.lock();
            state.drive(context);
            if state.is_responsive() {
                return Poll::Ready(Ok(()));
            }
            let is_lost = state
                .pipeline
                .as_ref()
                .is_some_and(|open| open.silent_since.elapsed() > LONGEST_STALL);
            // The old connection goes before the login if it may occupy the place that the login
            // needs.
            if is_lost || state.abandoned.len() >= MAX_ABANDONED_WRITES {
                state.close();
            }
            let attempt = login.as_mut().poll(context);
            is_logging_in = attempt.is_pending();
            let session = ready!(attempt)?;
            let random = getrandom::u64().map_err(|error| io::Error::other(error.to_string()))?;
            if let Some(stalled) = state.close() {
                let silence = stalled.silent_since.elapsed().as_millis();
                logged!(
                    Info,
                    "arbiter: replaced a connection that had been silent for {silence} ms"
                );
            }
            state.pipeline = Some(Pipeline::new(session, format!("{random:016x}")));
            Poll::Ready(io::Result::Ok(()))
        })
        .await?;
        if is_logging_in {
            // The old connection has caught up first. The login may end, but its result is not used.
            let _ = timeout(NEEDLESS_LOGIN, login).await;
        }
        Ok(())
    }

    /// Forgets the abandoned writes that have ended. Fails if another write would hang too.
    async fn check_earlier_writes(&self) -> Result<(), Failure> {
        let has_checked = self.state.lock().has_checked;
        if has_checked && !self.has_abandoned_writes() {
            return Ok(());
        }
        let began = Instant::now();
        let rows = match self.read(&[(LOGIN_ROLE, &[]), (RUNNING_WRITES, &[])]).await {
            Err(failure) if failure.has_code(INSUFFICIENT_PRIVILEGE) => Vec::new(),
            result => result?,
        };
        let is_listed =
            |tag: &str| rows.iter().any(|row| row.first().is_some_and(|own| own == tag));
        let mut state = self.state.lock();
        // A role that cannot see even this statement cannot see the abandoned writes either.
        let sees_statements = is_listed("self");
        state.abandoned.retain(|(tag, since)| {
            if sees_statements {
                // The list proves nothing about a write that was abandoned after the query began.
                *since > began || is_listed(tag)
            } else {
                since.elapsed() < UNOBSERVED_WAIT
            }
        });
        if rows.iter().any(|row| row.last().is_some_and(|awaits_standby| awaits_standby == "t")) {
            return Err(io::Error::other("commits are waiting for a synchronous standby").into());
        }
        state.has_checked = true;
        Ok(())
    }
}

fn replaced() -> io::Error {
    io::Error::other("an earlier request on the connection has failed")
}
