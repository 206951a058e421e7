//! One connection to PostgreSQL. `postgres-protocol` encodes the messages.
//!
//! Behind a pooler, it has no named statements, no session settings, and one transaction in flight. A pooler in
//! transaction mode therefore works.

use std::fmt;
use std::future::poll_fn;
use std::io::{self, ErrorKind};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, Waker, ready};
use std::time::Duration;

use bytes::{Buf, BytesMut};
use fallible_iterator::FallibleIterator;
use postgres_protocol::IsNull;
use postgres_protocol::message::backend::{DataRowBody, ErrorResponseBody, Message};
use postgres_protocol::message::frontend;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite};

use super::closed::CloseGuard;
use super::database::Database;
use super::prepared::{Preparation, PreparedStatements};
use crate::net::one_line;

/// Maximum size of a message from the server. A record has a tenth of this.
const MESSAGE_BYTES: usize = 1 << 20;

pub(super) trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}
impl<T: AsyncRead + AsyncWrite + Unpin + Send> Stream for T {}

/// A row as texts. NULL is the empty text.
pub(super) type Row = Vec<String>;

/// SQL, and the values of its parameters.
pub(super) type Statement<'a> = (&'a str, &'a [&'a str]);

pub(super) enum Failure {
    /// The connection cannot be used any more.
    Connection(io::Error),
    /// The server has rejected a statement, with this SQLSTATE and this message.
    Statement(String, String),
}

impl Failure {
    /// SQLSTATEs: <https://www.postgresql.org/docs/current/errcodes-appendix.html>.
    pub(super) fn has_code(&self, wanted: &str) -> bool {
        matches!(self, Self::Statement(code, _) if code == wanted)
    }

    pub(super) fn duplicate(&self) -> Self {
        match self {
            Self::Connection(error) => io::Error::new(error.kind(), error.to_string()).into(),
            Self::Statement(code, message) => Self::Statement(code.clone(), message.clone()),
        }
    }
}

/// The response to a transaction.
#[derive(Default)]
pub(super) struct Outcome {
    /// The rows of each statement that has completed. They count only if there is no failure.
    pub(super) results: Vec<Vec<Row>>,
    pub(super) failure: Option<Failure>,
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        Self::Connection(error)
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Connection(error) => error.fmt(f),
            Self::Statement(code, message) => write!(f, "{message} (SQLSTATE {code})"),
        }
    }
}

pub(super) struct Connection {
    stream: Box<dyn Stream>,
    input: BytesMut,
    /// The messages that [`receive`](Self::receive) sends first.
    pub(super) output: BytesMut,
    pub(super) is_logged_in: bool,
    /// The process id that the server has stated. A pooler makes one up.
    pub(super) server_process: i32,
    /// Whether that process serves this connection alone.
    pub(super) is_direct: bool,
    pub(super) database: Arc<Database>,
    /// The duration of the first query.
    pub(super) round_trip: Duration,
    prepared: PreparedStatements,
    /// What has arrived of the response to the oldest transaction, and of the rows of its running statement.
    outcome: Outcome,
    rows: Vec<Row>,
    /// `None` for a Unix socket.
    _guard: Option<CloseGuard>,
}

impl Connection {
    /// Wraps a stream on which nobody has logged in yet.
    pub(super) fn new(stream: impl Stream + 'static, guard: Option<CloseGuard>) -> Self {
        Self {
            stream: Box::new(stream),
            input: BytesMut::new(),
            output: BytesMut::new(),
            is_logged_in: false,
            server_process: 0,
            is_direct: false,
            database: Arc::default(),
            round_trip: Duration::ZERO,
            prepared: PreparedStatements::default(),
            outcome: Outcome::default(),
            rows: Vec::new(),
            _guard: guard,
        }
    }

    /// Queues a transaction, which [`poll_outcome`](Self::poll_outcome) sends.
    pub(super) fn enqueue(&mut self, statements: &[Statement<'_>]) -> io::Result<()> {
        self.database.check()?;
        self.prepared.begin_transaction();
        for (statement, values) in statements {
            let name = self.prepare(statement)?;
            let encode = |value: &&str, bytes: &mut BytesMut| {
                bytes.extend_from_slice(value.as_bytes());
                Ok(IsNull::No)
            };
            frontend::bind("", &name, [], *values, encode, [], &mut self.output)
                .map_err(|_| io::Error::other("a parameter is too large"))?;
            frontend::execute("", 0, &mut self.output)?;
        }
        frontend::sync(&mut self.output);
        Ok(())
    }

    /// Returns the name under which the server has a statement, and queues its preparation if
    /// needed.
    fn prepare(&mut self, statement: &str) -> io::Result<String> {
        let name = match self.prepared.add(statement, self.is_direct) {
            Preparation::Reuse(name) => return Ok(name),
            Preparation::Named(name) => {
                // Preparing an existing name fails, and the server may still have it from before an
                // error.
                frontend::close(b'S', &name, &mut self.output)?;
                name
            }
            Preparation::Unnamed => String::new(),
        };
        frontend::parse(&name, statement, [], &mut self.output)?;
        Ok(name)
    }

    /// Returns the response to the oldest transaction.
    pub(super) fn poll_outcome(&mut self, context: &mut Context<'_>) -> Poll<Outcome> {
        if let Err(error) = ready!(self.poll_transaction(context)) {
            // After a fatal error, the server closes the connection. That error is the better
            // explanation.
            let fatal =
                self.outcome.failure.take().map(|failure| io::Error::other(failure.to_string()));
            self.outcome.failure = Some(fatal.unwrap_or(error).into());
        }
        self.prepared.on_ended(self.outcome.failure.is_some());
        self.rows.clear();
        Poll::Ready(std::mem::take(&mut self.outcome))
    }

    fn poll_transaction(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        loop {
            let message = ready!(self.poll_receive(context))?;
            if let Message::DataRow(row) = &message {
                self.rows.push(texts(row)?);
            } else if let Message::ErrorResponse(error) = &message {
                self.outcome.failure = Some(rejection(error));
            } else if matches!(message, Message::ParseComplete) {
                self.prepared.on_parsed();
            } else if matches!(message, Message::CommandComplete(_)) {
                self.outcome.results.push(std::mem::take(&mut self.rows));
            } else if matches!(message, Message::ReadyForQuery(_)) {
                return Poll::Ready(Ok(()));
            }
        }
    }

    /// Sends what is queued, and returns the next message.
    pub(super) async fn receive(&mut self) -> io::Result<Message> {
        poll_fn(|context| self.poll_receive(context)).await
    }

    fn poll_send(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        while !self.output.is_empty() {
            match ready!(Pin::new(&mut self.stream).poll_write(context, &self.output))? {
                0 => return Poll::Ready(Err(ErrorKind::WriteZero.into())),
                written => self.output.advance(written),
            }
        }
        self.output = BytesMut::new();
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_receive(&mut self, context: &mut Context<'_>) -> Poll<io::Result<Message>> {
        // Reading continues even if sending is blocked: the server may not read on before its
        // earlier results are taken.
        let _ = self.poll_send(context)?;
        loop {
            // Check the length first, because the parser allocates as much as the header states.
            let length = self.input.get(1..).and_then(<[u8]>::first_chunk).copied();
            if length.is_some_and(|length| u32::from_be_bytes(length) as usize > MESSAGE_BYTES) {
                return Poll::Ready(Err(unexpected()));
            }
            match Message::parse(&mut self.input)? {
                Some(Message::NoticeResponse(_)) => {}
                Some(message) => return Poll::Ready(Ok(message)),
                None => {
                    self.input.reserve(1024);
                    if ready!(pin!(self.stream.read_buf(&mut self.input)).poll(context))? == 0 {
                        return Poll::Ready(Err(io::Error::new(
                            ErrorKind::UnexpectedEof,
                            "the server has closed the connection",
                        )));
                    }
                }
            }
        }
    }
}

impl Drop for Connection {
    /// Sends `Terminate` if that is possible without waiting. Otherwise the server logs an error.
    fn drop(&mut self) {
        if !self.is_logged_in || !self.output.is_empty() {
            return; // the server would log a violation of the protocol
        }
        let mut message = BytesMut::new();
        frontend::terminate(&mut message);
        let _ = Pin::new(&mut self.stream)
            .poll_write(&mut Context::from_waker(Waker::noop()), &message);
    }
}

fn texts(row: &DataRowBody) -> io::Result<Row> {
    let text = |range: Option<std::ops::Range<usize>>| {
        let bytes = range.and_then(|range| row.buffer().get(range)).unwrap_or_default();
        Ok(String::from_utf8_lossy(bytes).into_owned())
    };
    row.ranges().map(text).collect()
}

pub(super) fn rejection(error: &ErrorResponseBody) -> Failure {
    let field = |kind| {
        let found = error.fields().find(|field| Ok(field.type_() == kind)).ok().flatten();
        found.map(|field| one_line(&String::from_utf8_lossy(field.value_bytes())))
    };
    Failure::Statement(field(b'C').unwrap_or_default(), field(b'M').unwrap_or_default())
}

pub(super) fn unexpected() -> io::Error {
    io::Error::other("the server does not speak the protocol of PostgreSQL")
}
