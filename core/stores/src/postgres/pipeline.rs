//! The transactions that share one connection. The server runs them in order.
//!
//! A request that times out leaves its transaction here, so the connection outlasts a slow response.

use std::collections::VecDeque;
use std::task::{Context, Poll};

use tokio::sync::oneshot;
use tokio::time::Instant;

use super::connection::{Failure, Row, Statement};
use super::session::Session;

pub(super) const INSUFFICIENT_PRIVILEGE: &str = "42501";
const READ_ONLY_TRANSACTION: &str = "25006";

pub(super) type Reply = oneshot::Receiver<Result<Vec<Row>, Failure>>;

struct Transaction {
    /// SQL, and the values of its parameters.
    statements: Vec<(String, Vec<String>)>,
    is_write: bool,
    reply: oneshot::Sender<Result<Vec<Row>, Failure>>,
}

pub(super) struct Pipeline {
    session: Session,
    /// Marks its writes in `pg_stat_activity`.
    pub(super) tag: String,
    /// The engine limits the number of those that still have a request.
    transactions: VecDeque<Transaction>,
    /// Number of leading transactions that the server may be running.
    sent: usize,
    /// Since when the first of them has waited for its response.
    pub(super) silent_since: Instant,
}

impl Pipeline {
    pub(super) fn new(session: Session, tag: String) -> Self {
        Self { session, tag, transactions: VecDeque::new(), sent: 0, silent_since: Instant::now() }
    }

    /// Returns whether it sends a transaction before the previous one has its response.
    pub(super) fn is_direct(&self) -> bool {
        matches!(&self.session, Session::Native(connection) if connection.is_direct)
    }

    /// Returns whether a request has given up on a transaction that has no response yet.
    pub(super) fn is_stalled(&self) -> bool {
        self.transactions.iter().any(|transaction| transaction.reply.is_closed())
    }

    pub(super) fn has_sent_write(&self) -> bool {
        self.transactions.iter().take(self.sent).any(|transaction| transaction.is_write)
    }

    pub(super) fn push(&mut self, statements: &[Statement<'_>], is_write: bool) -> Reply {
        let tag = if is_write { &self.tag } else { "read" };
        let statements = statements.iter().map(|(sql, values)| {
            // Up to version 15, pg_stat_statements has an entry for each text of a SET.
            let sql = if sql.starts_with("SET ") {
                (*sql).to_owned()
            } else {
                format!("/* seafoam {tag} */ {sql}")
            };
            (sql, values.iter().map(|value| (*value).to_owned()).collect())
        });
        let (reply, receiver) = oneshot::channel();
        self.transactions.push_back(Transaction {
            statements: statements.collect(),
            is_write,
            reply,
        });
        receiver
    }

    /// Sends transactions and passes their results on. Returns `Ready` if the connection must be closed.
    pub(super) fn poll(&mut self, context: &mut Context<'_>) -> Poll<Failure> {
        loop {
            if let Err(error) = self.send() {
                return Poll::Ready(error.into());
            }
            if self.sent == 0 {
                return Poll::Pending;
            }
            match std::task::ready!(self.session.poll_result(context)) {
                Err(failure) if self.needs_login(&failure) => {
                    if let (Failure::Statement(..), Some(first)) =
                        (&failure, self.transactions.front_mut())
                    {
                        first.is_write = false; // the server has ended it
                    }
                    return Poll::Ready(failure);
                }
                result => _ = self.transactions.pop_front().map(|first| first.reply.send(result)),
            }
            (self.sent, self.silent_since) = (self.sent - 1, Instant::now());
        }
    }

    /// A new connection may reach the primary. With a driver, it can also have another role, as from a vault.
    fn needs_login(&self, failure: &Failure) -> bool {
        matches!(failure, Failure::Connection(_))
            || failure.has_code(READ_ONLY_TRANSACTION)
            || (failure.has_code(INSUFFICIENT_PRIVILEGE)
                && matches!(self.session, Session::Driver(_)))
    }

    fn send(&mut self) -> std::io::Result<()> {
        while let Some(next) =
            self.transactions.get(self.sent).filter(|_| self.sent == 0 || self.is_direct())
        {
            if next.reply.is_closed() {
                self.transactions.remove(self.sent);
                continue;
            }
            let values = next
                .statements
                .iter()
                .map(|(_, values)| Vec::from_iter(values.iter().map(String::as_str)));
            let values = Vec::from_iter(values);
            let statements =
                next.statements.iter().zip(&values).map(|((sql, _), values)| (&**sql, &**values));
            self.session.enqueue(&Vec::from_iter(statements))?;
            if self.sent == 0 {
                self.silent_since = Instant::now();
            }
            self.sent += 1;
        }
        Ok(())
    }

    /// Passes the result of [`poll`](Self::poll) to the first transaction, and a broken connection to the others.
    pub(super) fn fail(mut self, failure: Failure) {
        let text = failure.to_string();
        let _ = self.transactions.pop_front().map(|first| first.reply.send(Err(failure)));
        for transaction in self.transactions {
            let _ = transaction.reply.send(Err(std::io::Error::other(text.clone()).into()));
        }
    }
}
