//! The requests that share one connection. The server runs their transactions in order.
//!
//! A request that times out leaves its transaction here, so the connection outlasts a slow response.
//!
//! The writes that wait for the connection become one transaction. With a slow disk or standby, a renewal then waits
//! for two commits at most, and not for one of each other request.
//! If one of them fails, the others are sent again. A JDBC driver returns only the last result of a
//! transaction, so its writes share none.

use std::collections::VecDeque;
use std::task::{Context, Poll, ready};

use tokio::sync::oneshot;
use tokio::time::Instant;

use super::connection::{Failure, Outcome, Row, Statement, unexpected};
use super::pace::CommitPace;
use super::session::Session;

pub(super) const INSUFFICIENT_PRIVILEGE: &str = "42501";
const READ_ONLY_TRANSACTION: &str = "25006";

pub(super) type Reply = oneshot::Receiver<Result<Vec<Row>, Failure>>;

/// What the statements of a request do.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Effect<'a> {
    Read,
    /// A write that needs its own transaction.
    Write,
    /// A write that may share a transaction. All nodes order such writes by this text, so that they lock rows in
    /// the same order.
    SharedWrite(&'a str),
}

struct Request {
    /// SQL, and the values of its parameters.
    statements: Vec<(String, Vec<String>)>,
    is_write: bool,
    /// See [`Effect::SharedWrite`].
    order: Option<String>,
    reply: oneshot::Sender<Result<Vec<Row>, Failure>>,
}

impl Request {
    fn respond(self, result: Result<Vec<Row>, Failure>) {
        let _ = self.reply.send(result); // the request may have timed out
    }
}

struct Transaction {
    requests: Vec<Request>,
    /// Whether the server may still commit a change.
    is_write: bool,
}

pub(super) struct Pipeline {
    session: Session,
    /// Marks its writes in `pg_stat_activity`.
    pub(super) tag: String,
    /// The requests that were not sent yet. The engine limits their number, and those that have
    /// timed out are removed.
    waiting: VecDeque<Request>,
    /// The transactions that the server may be running.
    sent: VecDeque<Transaction>,
    pub(super) pace: CommitPace,
    /// Since when the oldest sent transaction has waited for its response.
    pub(super) silent_since: Instant,
    pub(super) responded_at: Option<Instant>,
}

impl Pipeline {
    pub(super) fn new(session: Session, tag: String) -> Self {
        Self {
            pace: CommitPace::new(session.round_trip()),
            session,
            tag,
            waiting: VecDeque::new(),
            sent: VecDeque::new(),
            silent_since: Instant::now(),
            responded_at: None,
        }
    }

    /// Returns whether it can send a transaction before the previous one has its response.
    fn is_direct(&self) -> bool {
        matches!(&self.session, Session::Native(connection) if connection.is_direct)
    }

    /// Returns whether a request has given up while a transaction has no response yet.
    pub(super) fn is_stalled(&self) -> bool {
        let sent = self.sent.iter().flat_map(|transaction| &transaction.requests);
        !self.sent.is_empty() && sent.chain(&self.waiting).any(|request| request.reply.is_closed())
    }

    pub(super) fn has_sent_write(&self) -> bool {
        self.sent.iter().any(|transaction| transaction.is_write)
    }

    /// Queues a request. A comment in each statement lets other sessions recognise it in
    /// `pg_stat_activity`.
    pub(super) fn push(&mut self, statements: &[Statement<'_>], effect: Effect<'_>) -> Reply {
        let is_write = effect != Effect::Read;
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
        let order = match (effect, &self.session) {
            (Effect::SharedWrite(order), Session::Native(_)) => Some(order.to_owned()),
            // A driver returns only the rows of the last statement.
            (Effect::SharedWrite(_) | Effect::Read | Effect::Write, _) => None,
        };
        let (reply, receiver) = oneshot::channel();
        self.waiting.push_back(Request {
            statements: statements.collect(),
            is_write,
            order,
            reply,
        });
        receiver
    }

    /// Sends transactions and passes their results on. Returns `Ready` if the connection must be closed.
    pub(super) fn poll(&mut self, context: &mut Context<'_>) -> Poll<Failure> {
        loop {
            if let Err(error) = self.send(context) {
                return Poll::Ready(error.into());
            }
            let Some(first) = self.sent.front_mut() else { return Poll::Pending };
            let mut outcome = ready!(self.session.poll_outcome(context));
            if let Some(failure) =
                outcome.failure.take_if(|failure| needs_login(&self.session, failure))
            {
                // After an error of a statement, the server has ended the transaction.
                first.is_write &= matches!(failure, Failure::Connection(_));
                return Poll::Ready(failure);
            }
            let now = Instant::now();
            if first.is_write {
                self.pace.on_write(now, now - self.silent_since, outcome.failure.is_none());
            }
            let requests = std::mem::take(&mut first.requests);
            self.sent.pop_front();
            (self.silent_since, self.responded_at) = (now, Some(now));
            // Requests that the error of another one has rolled back are sent again first.
            for request in distribute(requests, outcome).into_iter().rev() {
                self.waiting.push_front(request);
            }
        }
    }

    /// Sends the transactions that are ready. Only a direct connection has several in flight.
    fn send(&mut self, context: &mut Context<'_>) -> std::io::Result<()> {
        while self.sent.is_empty() || self.is_direct() {
            let requests = self.take_ready(context);
            let Some(is_write) = requests.first().map(|request| request.is_write) else { break };
            let all = || requests.iter().flat_map(|request| &request.statements);
            let values: Vec<Vec<&str>> =
                all().map(|(_, values)| values.iter().map(String::as_str).collect()).collect();
            let statements: Vec<_> =
                all().zip(&values).map(|((sql, _), values)| (&**sql, &**values)).collect();
            let result = self.session.enqueue(&statements);
            if self.sent.is_empty() {
                self.silent_since = Instant::now();
            }
            self.sent.push_back(Transaction { requests, is_write: is_write && result.is_ok() });
            result?;
        }
        Ok(())
    }

    /// Removes the requests of the next transaction from the queue. Reads overtake writes that wait for a commit.
    fn take_ready(&mut self, context: &mut Context<'_>) -> Vec<Request> {
        // While a transaction is in flight, requests that have timed out stay as the sign of a
        // stall.
        if self.sent.is_empty() {
            self.waiting.retain(|request| !request.reply.is_closed());
        }
        let committing_since = self.has_sent_write().then_some(self.silent_since);
        let holds_back = self.pace.holds_back(context, committing_since);
        let is_ready = |request: &Request| {
            let is_held_back = holds_back && request.order.is_some();
            !request.reply.is_closed() && !is_held_back
        };
        let first = self.waiting.iter().position(is_ready);
        let Some(first) = first.and_then(|index| self.waiting.remove(index)) else {
            return Vec::new();
        };
        let (is_shared, mut requests) = (first.order.is_some(), vec![first]);
        if is_shared {
            for request in std::mem::take(&mut self.waiting) {
                if request.order.is_some() && is_ready(&request) {
                    requests.push(request);
                } else {
                    self.waiting.push_back(request);
                }
            }
            requests.sort_by_key(|request| request.order.clone());
        }
        requests
    }

    /// Passes the result of [`poll`](Self::poll) to the first request, and a broken connection to the others.
    pub(super) fn fail(self, failure: Failure) {
        let text = failure.to_string();
        let mut failure = Some(failure);
        for request in self.sent.into_iter().flat_map(|sent| sent.requests).chain(self.waiting) {
            let broken = || std::io::Error::other(text.clone()).into();
            request.respond(Err(failure.take().unwrap_or_else(broken)));
        }
    }
}

/// Returns whether a failure calls for a new connection, which may reach the primary. With a
/// driver, it can also have another role, as from a vault.
fn needs_login(session: &Session, failure: &Failure) -> bool {
    matches!(failure, Failure::Connection(_))
        || failure.has_code(READ_ONLY_TRANSACTION)
        || (failure.has_code(INSUFFICIENT_PRIVILEGE) && matches!(session, Session::Driver(_)))
}

/// Responds to the requests of a transaction. Returns those that the error of another one has rolled back.
fn distribute(requests: Vec<Request>, Outcome { mut results, failure }: Outcome) -> Vec<Request> {
    let count = requests.iter().map(|request| request.statements.len()).sum::<usize>();
    let (mut end, mut rolled_back) = (0, Vec::new());
    for request in requests {
        let own = end..end + request.statements.len();
        end = own.end;
        match &failure {
            None => {
                let rows = results.get_mut(end - 1).map(std::mem::take);
                request.respond(rows.ok_or_else(|| unexpected().into()));
            }
            // The first statement without a result has failed. If all have completed, the commit
            // has.
            Some(failure) if own.contains(&results.len()) || results.len() >= count => {
                request.respond(Err(failure.duplicate()));
            }
            Some(_) => rolled_back.push(request),
        }
    }
    rolled_back
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Ends a transaction of three requests with two statements each. Returns what each request gets.
    fn responses(completed: usize, has_failed: bool) -> Vec<String> {
        let (mut requests, mut replies) = (Vec::new(), Vec::new());
        for _ in 0..3 {
            let (reply, receiver) = oneshot::channel();
            let statements = vec![Default::default(); 2];
            requests.push(Request { statements, is_write: true, order: None, reply });
            replies.push(receiver);
        }
        let results = (0..completed).map(|index| vec![vec![index.to_string()]]).collect();
        let failure = has_failed.then(|| Failure::Statement("55P03".into(), String::new()));
        let _rolled_back = distribute(requests, Outcome { results, failure });
        let describe = |reply: &mut Reply| match reply.try_recv() {
            Ok(Ok(rows)) => rows.concat().concat(),
            Ok(Err(_)) => "error".to_owned(),
            Err(oneshot::error::TryRecvError::Empty) => "retry".to_owned(),
            Err(oneshot::error::TryRecvError::Closed) => "lost".to_owned(),
        };
        replies.iter_mut().map(describe).collect()
    }

    #[test]
    fn each_request_gets_the_rows_of_its_last_statement() {
        assert_eq!(responses(6, false), ["1", "3", "5"]);
    }

    #[test]
    fn no_request_succeeds_in_a_transaction_that_has_failed() {
        assert_eq!(responses(0, true), ["error", "retry", "retry"]);
        assert_eq!(responses(3, true), ["retry", "error", "retry"]);
        assert_eq!(responses(4, true), ["retry", "retry", "error"]);
        assert_eq!(responses(6, true), ["error", "error", "error"]);
    }
}
