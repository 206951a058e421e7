//! A connection that is logged in, of either client.

use std::future::poll_fn;
use std::io;
use std::task::{Context, Poll};
use std::time::Duration;

use super::connection::{Connection, Failure, Outcome, Row, Statement};
use super::driver::DriverConnection;

pub(super) enum Session {
    Native(Box<Connection>),
    Driver(DriverConnection),
}

impl Session {
    /// Runs statements as one transaction, in one round trip. Returns the rows of the last one.
    pub(super) async fn query(
        &mut self,
        statements: &[Statement<'_>],
    ) -> Result<Vec<Row>, Failure> {
        self.enqueue(statements)?;
        let Outcome { mut results, failure } = poll_fn(|context| self.poll_outcome(context)).await;
        failure.map_or_else(|| Ok(results.pop().unwrap_or_default()), Err)
    }

    /// Queues a transaction. Only a direct connection takes another one before it has returned the
    /// result of this one.
    pub(super) fn enqueue(&mut self, statements: &[Statement<'_>]) -> io::Result<()> {
        match self {
            Self::Native(connection) => connection.enqueue(statements),
            Self::Driver(connection) => connection.enqueue(statements),
        }
    }

    pub(super) fn poll_outcome(&mut self, context: &mut Context<'_>) -> Poll<Outcome> {
        match self {
            Self::Native(connection) => connection.poll_outcome(context),
            Self::Driver(connection) => connection.poll_outcome(context),
        }
    }

    pub(super) fn round_trip(&self) -> Duration {
        match self {
            Self::Native(connection) => connection.round_trip,
            Self::Driver(_) => Duration::ZERO,
        }
    }
}
