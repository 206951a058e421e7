//! A connection that is logged in, of either client.

use std::future::poll_fn;
use std::io;
use std::task::{Context, Poll};

use super::connection::{Connection, Failure, Row, Statement};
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
        poll_fn(|context| self.poll_result(context)).await
    }

    /// Only a direct connection takes another transaction before it has returned the result of this one.
    pub(super) fn enqueue(&mut self, statements: &[Statement<'_>]) -> io::Result<()> {
        match self {
            Self::Native(connection) => connection.enqueue(statements),
            Self::Driver(connection) => connection.enqueue(statements),
        }
    }

    pub(super) fn poll_result(
        &mut self,
        context: &mut Context<'_>,
    ) -> Poll<Result<Vec<Row>, Failure>> {
        match self {
            Self::Native(connection) => connection.poll_result(context),
            Self::Driver(connection) => connection.poll_result(context),
        }
    }
}
