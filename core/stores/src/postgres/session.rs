//! A connection that is logged in, of either client.

use std::sync::Arc;

use super::connection::{Connection, Failure, Row, Statement};
use super::driver::DriverConnection;

pub(super) enum Session {
    Native(Box<Connection>),
    Driver(Arc<DriverConnection>),
}

impl Session {
    /// Runs statements as one transaction, in one round trip. Returns the rows of the last one.
    pub(super) async fn query(
        &mut self,
        statements: &[Statement<'_>],
    ) -> Result<Vec<Row>, Failure> {
        match self {
            Self::Native(connection) => connection.query(statements).await,
            Self::Driver(connection) => connection.query(statements).await,
        }
    }

    /// Returns the connection if it can pipeline transactions.
    pub(super) fn direct(&mut self) -> Option<&mut Connection> {
        match self {
            Self::Native(connection) if connection.is_direct => Some(connection),
            Self::Native(_) | Self::Driver(_) => None,
        }
    }

    /// Returns whether the next login can have another role, as with credentials from a vault.
    pub(super) const fn may_change_role(&self) -> bool {
        matches!(self, Self::Driver(_))
    }
}
