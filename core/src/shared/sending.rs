//! The path of the application's messages to the engine, through the [backlog](super::backlog).

use std::time::Duration;

use seafoam_proto::{Engine, Time};

use super::Shared;
use super::backlog::Unsent;
use super::calls::{Call, Reply};
use super::outgoing::Outgoing;
use super::pending::{Pending, Promise};
use crate::log::logged;
use crate::{Error, Result};

impl Shared {
    /// Sends something whose outcome the application waits for.
    pub(crate) fn send_call<T>(
        &self,
        kind: impl FnOnce(Promise<T>) -> Call,
        outgoing: Outgoing<'_>,
        timeout: Option<Duration>,
    ) -> Pending<T> {
        self.call(kind, |engine, now, ticket| {
            self.submit(engine, now, outgoing, Some(ticket), timeout)
        })
    }

    /// Passes a message or request to the engine, or lets it wait for the first search. Each one that is
    /// addressed to all members, or to one that may be unknown, must take this path.
    pub(crate) fn submit(
        &self,
        engine: &mut Engine,
        now: Time,
        outgoing: Outgoing<'_>,
        ticket: Option<u64>,
        timeout: Option<Duration>,
    ) -> Result<()> {
        if matches!(outgoing, Outgoing::Broadcast(_)) {
            self.check_may_broadcast(engine)?;
        }
        let why = &|| self.explain_search();
        if self.backlog.submit(engine, now, outgoing, (ticket, timeout), why)? {
            self.seeds.evidence_changed.notify_one(); // the task of the search has an earlier deadline
        }
        Ok(())
    }

    /// Fails if nothing would deliver a broadcast. `close` delivers those that follow a completed leave, unless the
    /// node has never found its cluster.
    fn check_may_broadcast(&self, engine: &Engine) -> Result<()> {
        let is_too_late = engine.has_last_broadcasts() && !self.waiters.has_left();
        match is_too_late || (engine.is_searching() && !self.backlog.is_open()) {
            true => Err(Error::closed_because(
                "nothing was sent, because this node leaves the cluster: broadcast before `leave`",
            )),
            false => Ok(()),
        }
    }

    /// Sends the backlog, because the first search has ended. Must run without locks.
    pub(super) fn send_backlog(&self) {
        let unsent = self.feed(|engine, now| {
            let unsent = self.backlog.send_all(engine, now, &self.calls);
            self.leaving.loss.note(unsent.loss.as_deref()); // before a leave can complete
            unsent
        });
        self.report_unsent(unsent.unwrap_or_default());
    }

    /// Fails the calls that have waited too long. Returns when the next one times out. Must run without locks.
    pub(super) fn expire_backlog(&self) -> Time {
        let why = self.explain_search();
        let expired = self.feed(|engine, now| self.backlog.expire(engine, now, &self.calls, &why));
        let Some((unsent, next)) = expired else { return Time::NEVER };
        self.report_unsent(unsent);
        next
    }

    /// Drops the backlog, because the node has left or closed. Must run without locks.
    pub(crate) fn discard_backlog(&self) {
        let why = self.explain_search();
        let mut engine = self.engine.lock();
        let unsent = self.backlog.discard(&mut engine, &why);
        // Under the lock, so that another thread that finds the backlog empty also finds the loss.
        self.leaving.loss.note(unsent.loss.as_deref());
        drop(engine);
        self.report_unsent(unsent);
    }

    fn report_unsent(&self, Unsent { calls, loss }: Unsent) {
        for (ticket, error) in calls {
            self.calls.complete(ticket, Reply::Failed(error));
        }
        if let Some(loss) = loss {
            self.log.mark(|| logged!(Warn, "{}: {loss}", self.name));
        }
    }
}
