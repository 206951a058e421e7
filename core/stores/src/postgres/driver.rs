//! Connections of the application's own database driver, such as a JDBC `DataSource`.
//!
//! A binding fetches commands from a channel and runs them on its threads. The statements, their timeouts and
//! the connection budget are those of the built-in client.

use std::future::poll_fn;
use std::io;
use std::pin::Pin;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, mpsc};
use std::task::{Context, Poll};
use std::time::Duration;

use tokio::sync::{Mutex, oneshot};
use tokio::time::{Instant, timeout_at};

use super::connection::{Failure, Outcome, Row, Statement};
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
        let failure = if is_fatal {
            io::Error::other(one_line(message)).into()
        } else {
            Failure::Statement(state.to_owned(), one_line(message))
        };
        let _ = self.response.send(Err(failure)); // the request may have timed out
    }
}

impl std::fmt::Debug for DriverCommand {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("DriverCommand").finish_non_exhaustive()
    }
}

pub(super) struct Driver {
    commands: mpsc::Sender<DriverCommand>,
    /// Whether the connections come from the application's pool.
    pub(super) is_borrowing: bool,
    next_number: AtomicU64,
    /// A driver cannot cancel a login, so the next request continues one whose request has ended.
    login: Mutex<Option<Login>>,
}

struct Login {
    connection: DriverConnection,
    deadline: Instant,
}

impl Login {
    /// Returns the response to [`DriverAction::Open`].
    async fn finish(&mut self) -> io::Result<String> {
        let rows =
            timeout_at(self.deadline, poll_fn(|context| self.connection.poll_result(context)))
                .await
                .map_err(|_| {
                    io::Error::other("the data source has provided no connection in time")
                })?
                .map_err(|failure| io::Error::other(failure.to_string()))?;
        Ok(rows.concat().concat())
    }
}

impl Driver {
    pub(super) fn new(commands: mpsc::Sender<DriverCommand>, is_borrowing: bool) -> Self {
        Self { commands, is_borrowing, next_number: AtomicU64::new(0), login: Mutex::default() }
    }

    /// Returns a connection, and the response to [`DriverAction::Open`].
    pub(super) async fn connect(&self) -> io::Result<(DriverConnection, String)> {
        let mut login = self.login.lock().await;
        let process = login.get_or_insert_with(|| self.begin_login()).finish().await;
        Ok((login.take().ok_or_else(closed)?.connection, process?))
    }

    /// Returns a further connection for a check of the login, without delaying
    /// [`connect`](Self::connect).
    pub(super) async fn connect_apart(&self) -> io::Result<(DriverConnection, String)> {
        let mut login = self.begin_login();
        let process = login.finish().await?;
        Ok((login.connection, process))
    }

    /// Closes a connection that has arrived after its request had ended.
    pub(super) fn close_unclaimed(&self) {
        if let Ok(mut login) = self.login.try_lock() {
            login.take_if(|login| !login.connection.response.is_empty());
        }
    }

    fn begin_login(&self) -> Login {
        let mut connection = DriverConnection {
            number: self.next_number.fetch_add(1, Ordering::Relaxed),
            commands: self.commands.clone(),
            database: Arc::default(),
            statements: 0,
            response: oneshot::channel().1,
        };
        connection.send(DriverAction::Open);
        Login { connection, deadline: Instant::now() + LOGIN_TIMEOUT }
    }
}

pub(super) struct DriverConnection {
    number: u64,
    commands: mpsc::Sender<DriverCommand>,
    pub(super) database: Arc<Database>,
    /// Number of statements in the last query.
    statements: usize,
    /// Receives the response to the last command.
    response: oneshot::Receiver<Response>,
}

impl DriverConnection {
    pub(super) fn enqueue(&mut self, statements: &[Statement<'_>]) -> io::Result<()> {
        self.database.check()?;
        let (sql, values) = positional(statements)?;
        self.statements = statements.len();
        self.send(DriverAction::Query { sql, values });
        Ok(())
    }

    /// Returns the response to the query. A driver reports neither the rows of the earlier
    /// statements, nor which statement has failed.
    pub(super) fn poll_outcome(&mut self, context: &mut Context<'_>) -> Poll<Outcome> {
        self.poll_result(context).map(|response| match response {
            Ok(rows) => {
                let earlier = (1..self.statements).map(|_| Vec::new());
                Outcome { results: earlier.chain([rows]).collect(), failure: None }
            }
            Err(failure) => Outcome { results: Vec::new(), failure: Some(failure) },
        })
    }

    fn poll_result(&mut self, context: &mut Context<'_>) -> Poll<Response> {
        Pin::new(&mut self.response).poll(context).map(|response| response.map_err(|_| closed())?)
    }

    fn send(&mut self, action: DriverAction) {
        let (response, receiver) = oneshot::channel();
        self.response = receiver;
        // A failure drops the command, which the receiver reports.
        let _ = self.commands.send(DriverCommand { connection: self.number, action, response });
    }
}

impl Drop for DriverConnection {
    fn drop(&mut self) {
        self.send(DriverAction::Close);
    }
}

fn closed() -> io::Error {
    io::Error::other("the connection of the data source is closed")
}
