//! What tasks and locks need from the keepers of claims, or from the arbiter.

use std::time::Duration;

use super::encoding::{holder_of, token_of};
use super::entry::LockEntry;
use super::lock_rules::lock_record;
use super::operation::{Operation, StoreState, Verdict};
use super::task_rules::task_record;
use crate::api::error::{Error, Result};
use crate::api::task::{Finding, LockRecord, TaskRecord};
use crate::context::Context;
use crate::coordination::register::Content;
use crate::ids::Ticket;
use crate::limits;
use crate::time::Time;
use crate::wire::ClaimKey;

/// An operation that waits to take effect. A caller has at most one.
pub(crate) struct Request {
    pub(crate) operation: Operation,
    /// Whether a write of the caller may still take effect. The operation must then write even if it
    /// changes nothing, which rules that out.
    pub(crate) has_written: bool,
}

/// The result of a request.
pub(crate) struct Response {
    pub(crate) caller: u64,
    /// The hold time in the verdict has not begun to elapse before this time.
    pub(crate) basis: Time,
    /// After an error, a write may have taken effect only if `has_written` is set.
    pub(crate) result: Result<Verdict>,
    pub(crate) has_written: bool,
}

impl Request {
    pub(crate) const fn response(&self, basis: Time, result: Result<Verdict>) -> Response {
        let has_written = self.has_written && result.is_err();
        Response { caller: self.operation.caller, basis, result, has_written }
    }

    /// Returns the notice for a waiter that has lost a conflict, and then read `value`. The request stays open.
    pub(crate) fn conflict_notice(&self, now: Time, value: &[u8]) -> Option<Response> {
        let holder = holder_of(value).filter(|_| self.operation.seeks_turn())?;
        Some(self.response(now, Ok(Verdict::Contended { holder, token: token_of(value)? })))
    }
}

/// Applies operations to registers, linearizably. A request is retried until it has a result or is cancelled.
pub(crate) trait Registers {
    fn submit(&mut self, ctx: &mut Context, now: Time, key: ClaimKey, request: Request);
    /// Removes the request of a caller. Returns whether one of its writes may take effect.
    fn cancel(&mut self, ctx: &mut Context, key: ClaimKey, caller: u64) -> bool;
    /// Returns why the requests for a register have no result yet.
    fn explain(&self, ctx: &Context, now: Time, key: ClaimKey) -> String;
    /// Returns the reason if the request of a caller waits for the budget of a store.
    fn explain_delay(&self, _key: ClaimKey, _caller: u64) -> Option<String> {
        None
    }
    /// Returns when to renew a lease that counts from `basis`: after `interval`, or earlier.
    fn renewal_time(
        &self,
        _ctx: &Context,
        _key: ClaimKey,
        basis: Time,
        interval: Duration,
    ) -> Time {
        basis + interval
    }
    /// Returns `None` unless an arbiter holds the registers.
    fn store(&mut self) -> Option<&mut StoreState> {
        None
    }
    /// Returns since when the store's server has been reachable, although requests may have failed.
    fn up_since(&self) -> Option<Time> {
        None
    }
    /// Does what is due, and returns the next result.
    fn poll_response(&mut self, ctx: &mut Context, now: Time) -> Option<Response>;
    /// Starts an operator's request. [`Notice::Found`](crate::Notice::Found) has its result.
    fn inspect(&mut self, ctx: &mut Context, now: Time, ticket: Ticket, inspection: Inspection);
    /// Returns the number of such requests without a result.
    fn inspections(&self) -> usize;
}

/// A request of an operator.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Inspection {
    List(Listed),
    Claim { key: ClaimKey, releases: bool },
}

/// The kind of registers that an operator lists.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Listed {
    Tasks,
    Locks,
}

/// The contents of registers, from which lists are made.
#[derive(Default)]
pub(crate) struct Inventory(pub(crate) Vec<(ClaimKey, Content)>);

impl Inventory {
    pub(crate) fn tasks(&self, ctx: &Context) -> Vec<TaskRecord> {
        let mut tasks: Vec<_> =
            self.0.iter().filter_map(|(_, content)| task_record(ctx, content)).collect();
        tasks.sort_by(|one, other| one.name.cmp(&other.name));
        tasks
    }

    pub(crate) fn locks(&self, ctx: &Context) -> Vec<LockRecord> {
        let mut locks: Vec<_> =
            self.0.iter().filter_map(|(key, content)| lock_record(ctx, *key, content)).collect();
        locks.sort_by(|one, other| one.name.cmp(&other.name));
        locks
    }

    pub(crate) fn finding(&self, ctx: &Context, listed: Listed) -> Finding {
        match listed {
            Listed::Tasks => Finding::Tasks(self.tasks(ctx)),
            Listed::Locks => Finding::Locks(self.locks(ctx)),
        }
    }
}

/// The capacity that registers take, as a number or in bytes.
#[derive(Clone, Copy, Default)]
pub(crate) struct Usage {
    locks: usize,
    tasks: usize,
}

impl Usage {
    /// Returns the counter for the kind of a value that is not empty.
    pub(crate) fn of_kind(&mut self, value: &[u8]) -> &mut usize {
        if LockEntry::is_kind_of(value) { &mut self.locks } else { &mut self.tasks }
    }

    pub(crate) const fn total(self) -> usize {
        self.locks + self.tasks
    }

    /// Returns whether a new register of this size fits into the capacity that both kinds share, or into the
    /// reserve that tasks have regardless of the locks.
    pub(crate) fn fits(self, value: &[u8], size: usize, shared: usize, reserve: usize) -> bool {
        self.total() + size <= shared
            || (!LockEntry::is_kind_of(value) && self.tasks + size <= reserve)
    }
}

pub(crate) fn full() -> Error {
    let text = format!(
        "the cluster has reached its limit of {} tasks and locks, or fewer with an arbiter and long \
         names; use `claim` for names that occur only once",
        limits::REGISTERS
    );
    Error::busy(text)
}
