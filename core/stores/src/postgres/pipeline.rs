//! Writes that share one connection. Each is a transaction of its own.
//!
//! The oldest write owns the [`Line`]. While it waits for its response, it sends the statements of the later ones, and
//! then hands the line to the next. If any of them is dropped, the connection closes and the later ones fail.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::sync::Arc;
use std::task::Poll;

use seafoam_os::sync::Mutex;
use tokio::sync::{OwnedSemaphorePermit, mpsc, oneshot};
use tokio::time::Instant;

use super::connection::{Failure, Row, Statement};
use super::session::Session;

/// Statements, and the values of their parameters.
pub(super) struct Transaction(Vec<(String, Vec<String>)>);

impl Transaction {
    pub(super) fn new(statements: &[Statement<'_>]) -> Self {
        let owned = |values: &[&str]| values.iter().map(|value| (*value).to_owned()).collect();
        Self(statements.iter().map(|(sql, values)| ((*sql).to_owned(), owned(values))).collect())
    }

    /// Returns the rows of the last statement.
    pub(super) async fn run(&self, session: &mut Session, tag: &str) -> Result<Vec<Row>, Failure> {
        session.query(&borrowed(&self.tagged(tag))).await
    }

    /// Returns the statements with a comment by which `pg_stat_activity` shows them.
    fn tagged(&self, tag: &str) -> Vec<(String, Vec<&str>)> {
        let statements = self.0.iter().map(|(sql, values)| {
            (format!("/* seafoam {tag} */ {sql}"), values.iter().map(String::as_str).collect())
        });
        statements.collect()
    }
}

fn borrowed<'a>(statements: &'a [(String, Vec<&'a str>)]) -> Vec<Statement<'a>> {
    statements.iter().map(|(sql, values)| (&**sql, &**values)).collect()
}

/// A write that waits for the line.
pub(super) struct Follower {
    pub(super) transaction: Arc<Transaction>,
    pub(super) turn: oneshot::Sender<Line>,
}

/// A connection that was closed during a write. It keeps its permits while the server may still run that write.
pub(super) struct AbandonedWrite {
    pub(super) tag: String,
    pub(super) since: Instant,
    _permits: [OwnedSemaphorePermit; 2],
}

/// If this is dropped with its permits, the write is abandoned.
pub(super) struct SentWrite {
    pub(super) abandoned: Arc<Mutex<Vec<AbandonedWrite>>>,
    pub(super) tag: String,
    pub(super) permits: Option<[OwnedSemaphorePermit; 2]>,
}

impl Drop for SentWrite {
    fn drop(&mut self) {
        if let Some(permits) = self.permits.take() {
            let (tag, since) = (std::mem::take(&mut self.tag), Instant::now());
            self.abandoned.lock().push(AbandonedWrite { tag, since, _permits: permits });
        }
    }
}

pub(super) struct Line {
    session: Session,
    sent: SentWrite,
    /// The writes that are not sent yet. The engine limits their number.
    arrivals: mpsc::UnboundedReceiver<Follower>,
    /// The writes that were sent after that of the owner.
    followers: VecDeque<oneshot::Sender<Self>>,
    /// Whether an earlier owner has sent the write of this one.
    is_sent: bool,
}

impl Line {
    pub(super) const fn new(
        session: Session,
        sent: SentWrite,
        arrivals: mpsc::UnboundedReceiver<Follower>,
    ) -> Self {
        Self { session, sent, arrivals, followers: VecDeque::new(), is_sent: false }
    }

    /// Returns the result of the owner's write.
    pub(super) async fn run(&mut self, own: &Transaction) -> Result<Vec<Row>, Failure> {
        let tag = &self.sent.tag;
        let Some(connection) = self.session.direct() else {
            return own.run(&mut self.session, tag).await;
        };
        if !self.is_sent {
            connection.enqueue(&borrowed(&own.tagged(tag)))?;
        }
        poll_fn(|context| {
            while let Poll::Ready(Some(follower)) = self.arrivals.poll_recv(context) {
                if !follower.turn.is_closed() {
                    connection.enqueue(&borrowed(&follower.transaction.tagged(tag)))?;
                    self.followers.push_back(follower.turn);
                }
            }
            connection.poll_result(context)
        })
        .await
    }

    /// Hands the line to the next write. Returns the connection and its permits if there is none.
    pub(super) fn pass_on(mut self) -> Option<(Session, [OwnedSemaphorePermit; 2])> {
        if let Some(next) = self.followers.pop_front() {
            self.is_sent = true;
            drop(next.send(self));
            return None;
        }
        self.is_sent = false;
        while let Ok(next) = self.arrivals.try_recv() {
            self = next.turn.send(self).err()?;
        }
        Some((self.session, self.sent.permits.take()?))
    }
}
