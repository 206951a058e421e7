//! Connections of the application's own database driver, such as a JDBC `DataSource`.
//!
//! A binding fetches commands from a channel and runs them on its threads. The statements, their timeouts and
//! the connection budget are those of the built-in client.

use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, Weak, mpsc};
use std::time::Duration;

use tokio::sync::{Mutex, oneshot};
use tokio::time::{Instant, timeout_at};

use super::connection::{Failure, Row, Statement};
use super::database::Database;
use super::placeholders::positional;
use crate::net::one_line;

/// Time after which another login replaces one that has no result.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(30);
/// Prefixes of the SQLSTATEs that end a session: connection exceptions, and terminations by the server.
const FATAL_STATES: [&str; 2] = ["08", "57P"];

type Response = Result<Vec<Row>, Failure>;

/// What a driver must do with one of its connections.
#[derive(Debug)]
pub enum DriverAction {
    /// Log in. The response has one value: the process id that the server has stated, or 0 to leave the
    /// settings of the session unchanged.
    Open,
    /// Run statements as one implicit transaction. The response has the rows of the last one.
    Query {
        /// The statements, with semicolons between them and `?` for each value.
        sql: String,
        /// Texts without NUL, whose types the server infers.
        values: Vec<String>,
    },
    /// Close the connection, even while it runs a query. Follows each `Open` once, and needs no response.
    Close,
}

/// A command for the application's driver. Dropping it reports a broken connection.
pub struct DriverCommand {
    /// The number of the connection, which is never reused.
    pub connection: u64,
    /// What to do.
    pub action: DriverAction,
    response: oneshot::Sender<Response>,
}

impl DriverCommand {
    /// Responds with rows in PostgreSQL's text format. NULL is the empty text.
    pub fn succeed(self, rows: Vec<Vec<String>>) {
        let _ = self.response.send(Ok(rows)); // the request may have timed out
    }

    /// Responds with an error. `state` is the server's SQLSTATE, or empty for a failure of the driver.
    pub fn fail(self, state: &str, message: &str) {
        let is_fatal =
            state.is_empty() || FATAL_STATES.iter().any(|prefix| state.starts_with(prefix));
        let _ = self.response.send(Err(match is_fatal {
            true => io::Error::other(one_line(message)).into(),
            false => Failure::Statement(state.to_owned(), one_line(message)),
        }));
    }
}

impl std::fmt::Debug for DriverCommand {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("DriverCommand").finish_non_exhaustive()
    }
}

pub(super) struct Driver {
    commands: mpsc::Sender<DriverCommand>,
    pub(super) is_borrowing: bool,
    next_number: AtomicU64,
    logins: Mutex<Logins>,
}

#[derive(Default)]
struct Logins {
    /// A driver cannot cancel a login, so the next request continues one whose request has timed out.
    running: Option<Login>,
    borrowed: Weak<DriverConnection>,
}

struct Login {
    connection: Arc<DriverConnection>,
    response: oneshot::Receiver<Response>,
    deadline: Instant,
}

impl Login {
    /// Returns the response to [`DriverAction::Open`].
    async fn finish(&mut self) -> io::Result<String> {
        let rows = timeout_at(self.deadline, receive(&mut self.response))
            .await
            .map_err(|_| io::Error::other("the data source has provided no connection in time"))?
            .map_err(|failure| io::Error::other(failure.to_string()))?;
        Ok(rows.concat().concat())
    }
}

impl Driver {
    pub(super) fn new(commands: mpsc::Sender<DriverCommand>, is_borrowing: bool) -> Self {
        Self { commands, is_borrowing, next_number: AtomicU64::new(0), logins: Mutex::default() }
    }

    /// Returns a connection, and the response to [`DriverAction::Open`] unless it was open already.
    pub(super) async fn connect(&self) -> io::Result<(Arc<DriverConnection>, Option<String>)> {
        let mut logins = self.logins.lock().await;
        if let Some(open) = logins.borrowed.upgrade().filter(|shared| !shared.is_closed()) {
            return Ok((open, None));
        }
        let login = logins.running.get_or_insert_with(|| self.begin_login());
        let process = login.finish().await;
        let connection = Arc::clone(&login.connection);
        logins.running = None;
        let process = process?;
        if self.is_borrowing {
            logins.borrowed = Arc::downgrade(&connection);
        }
        Ok((connection, Some(process)))
    }

    /// Does the same for a connection that no request shares or waits for.
    pub(super) async fn connect_apart(&self) -> io::Result<(Arc<DriverConnection>, String)> {
        let mut login = self.begin_login();
        let process = login.finish().await?;
        Ok((login.connection, process))
    }

    /// Closes a connection that has arrived after its request had timed out.
    pub(super) fn close_unclaimed(&self) {
        if let Ok(mut logins) = self.logins.try_lock() {
            logins.running.take_if(|login| !login.response.is_empty());
        }
    }

    fn begin_login(&self) -> Login {
        let connection = Arc::new(DriverConnection {
            number: self.next_number.fetch_add(1, Ordering::Relaxed),
            commands: self.commands.clone(),
            database: OnceLock::new(),
            turn: Mutex::default(),
            is_closed: AtomicBool::new(false),
        });
        let response = connection.send(DriverAction::Open);
        Login { connection, response, deadline: Instant::now() + LOGIN_TIMEOUT }
    }
}

pub(super) struct DriverConnection {
    number: u64,
    commands: mpsc::Sender<DriverCommand>,
    pub(super) database: OnceLock<Arc<Database>>,
    /// Held during a query.
    turn: Mutex<()>,
    is_closed: AtomicBool,
}

/// Closes a connection whose query was abandoned or has broken it, even if other requests share it.
struct RunningQuery<'a>(Option<&'a DriverConnection>);

impl Drop for RunningQuery<'_> {
    fn drop(&mut self) {
        if let Some(connection) = self.0 {
            connection.close();
        }
    }
}

impl DriverConnection {
    pub(super) async fn query(&self, statements: &[Statement<'_>]) -> Response {
        let (sql, values) = positional(statements)?;
        let _turn = self.turn.lock().await;
        if self.is_closed() {
            return Err(closed());
        }
        let mut running = RunningQuery(Some(self));
        if let Some(database) = self.database.get() {
            database.check()?;
        }
        let response = receive(&mut self.send(DriverAction::Query { sql, values })).await;
        if !matches!(response, Err(Failure::Connection(_))) {
            running.0.take();
        }
        response
    }

    fn send(&self, action: DriverAction) -> oneshot::Receiver<Response> {
        let (response, receiver) = oneshot::channel();
        // A failure drops the command, which the receiver reports.
        let _ = self.commands.send(DriverCommand { connection: self.number, action, response });
        receiver
    }

    fn is_closed(&self) -> bool {
        self.is_closed.load(Ordering::Relaxed)
    }

    fn close(&self) {
        if !self.is_closed.swap(true, Ordering::Relaxed) {
            drop(self.send(DriverAction::Close));
        }
    }
}

impl Drop for DriverConnection {
    fn drop(&mut self) {
        self.close();
    }
}

async fn receive(response: &mut oneshot::Receiver<Response>) -> Response {
    response.await.unwrap_or_else(|_| Err(closed()))
}

fn closed() -> Failure {
    io::Error::other("the connection of the data source is closed").into()
}
