//! The open calls of this node. They are sent in order, and again in each new session.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use super::bytes::Body;
use super::change::{CallHead, CallOutcome, MapOperation};
use super::io::MapIo;
use crate::api::error::{Error, ErrorCode, Result};
use crate::api::map::{MapCounter, MapReply};
use crate::limits::map::{CALLS, CALLS_BYTES, ENTRY_BYTES, WINDOW_BYTES};
use crate::time::Time;

/// Minimum interval between two searches for calls that have timed out.
const TIMEOUT_INTERVAL: Duration = Duration::from_millis(10);

struct OpenCall {
    ticket: u64,
    deadline: Time,
    operation: Arc<[u8]>,
    is_write: bool,
    /// Whether the caller wants no result, but a local copy that is as recent as this read.
    awaits_copy: bool,
    /// Whether any session has sent the call. A write may have taken effect from then on.
    was_sent: bool,
}

impl OpenCall {
    fn cost(&self) -> usize {
        self.operation.len() + ENTRY_BYTES
    }

    /// Converts the primary's outcome into the result of this call. `max_bytes` is for error
    /// messages.
    fn reply(&self, outcome: CallOutcome<&[u8]>, clock: Time, max_bytes: u64) -> Result<MapReply> {
        let rejected =
            |code, why: &str| Err(Error::new(code, format!("{why}; nothing was changed")));
        let operation = MapOperation::decode(&self.operation).map(|(_, operation)| operation);
        match (outcome, operation) {
            _ if self.awaits_copy => Ok(MapReply::Ready),
            (CallOutcome::Written { version }, _) => Ok(MapReply::Version(Some(version))),
            (CallOutcome::Nothing, Ok(MapOperation::Set { .. } | MapOperation::Touch { .. })) => {
                Ok(MapReply::Version(None))
            }
            (CallOutcome::Nothing, _) => Ok(MapReply::Entry(None)),
            (CallOutcome::Entry(row), Ok(MapOperation::Add { .. })) => {
                Ok(MapReply::Counter(MapCounter {
                    value: row.count().unwrap_or(0),
                    version: row.version(),
                    ttl: row.ttl(clock),
                }))
            }
            (CallOutcome::Entry(row), _) => Ok(MapReply::Entry(Some(row.to_entry(clock)))),
            (CallOutcome::Full, _) => rejected(
                ErrorCode::Busy,
                &format!("the map is full: max_bytes is {max_bytes}, and evict is not set"),
            ),
            (CallOutcome::TooLarge, _) => rejected(
                ErrorCode::PayloadTooLarge,
                &format!("the entry is larger than the whole map: max_bytes is {max_bytes}"),
            ),
            (CallOutcome::NotCounter, _) => rejected(
                ErrorCode::Conflict,
                "the value and the sum must be signed 64-bit integers in decimal digits",
            ),
        }
    }
}

#[derive(Default)]
pub(super) struct OpenCalls {
    open: BTreeMap<u64, OpenCall>,
    last_number: u64,
    /// The number of the last call that this session has sent.
    last_sent: u64,
    cost: usize,
    cost_in_flight: usize,
    /// No call times out before this time.
    pub(super) next_timeout: Time,
}

impl OpenCalls {
    pub(super) fn len(&self) -> usize {
        self.open.len()
    }

    /// Queues a call. Without an operation, it only waits until the local copy has all completed
    /// writes.
    pub(super) fn add_call(
        &mut self,
        ticket: u64,
        deadline: Time,
        operation: Option<(&str, MapOperation<'_>)>,
    ) -> Result<()> {
        if self.open.len() >= CALLS || self.cost >= CALLS_BYTES {
            let text = format!(
                "{CALLS} calls or {} MiB wait for this map, which is the limit; nothing was changed",
                CALLS_BYTES >> 20
            );
            return Err(Error::busy(text));
        }
        let awaits_copy = operation.is_none();
        // A call without an operation reads a key that no entry can have. The primary sends the
        // response after all earlier changes, so the local copy is current when it arrives.
        let (key, operation) = operation.unwrap_or(("\0", MapOperation::Get));
        let is_write = operation != MapOperation::Get;
        let call = OpenCall {
            ticket,
            deadline,
            operation: operation.encode(key.as_bytes()),
            is_write,
            awaits_copy,
            was_sent: false,
        };
        self.cost += call.cost();
        self.last_number += 1;
        self.next_timeout = self.next_timeout.min(deadline);
        self.open.insert(self.last_number, call);
        Ok(())
    }

    /// Marks all open calls as unsent, for a new session.
    pub(super) const fn send_all_again(&mut self) {
        (self.last_sent, self.cost_in_flight) = (0, 0);
    }

    /// Encodes the next calls, as far as the window allows.
    pub(super) fn take_unsent(&mut self, io: &MapIo<'_>, clock: Time) -> Body {
        let mut out = Body::default();
        let Some(&oldest_open) = self.open.keys().next() else { return out };
        for (&number, call) in self.open.range_mut(self.last_sent + 1..) {
            if self.cost_in_flight >= WINDOW_BYTES {
                break;
            }
            let deadline = clock + call.deadline.since(io.now);
            CallHead { caller: io.ctx.short_id(), number, oldest_open, deadline }.encode(&mut out);
            out.put_shared(&call.operation);
            (self.last_sent, call.was_sent) = (number, true);
            self.cost_in_flight += call.cost();
        }
        out
    }

    /// Removes a call, and frees its share of the limit and of the window.
    fn take(&mut self, number: u64) -> Option<OpenCall> {
        let call = self.open.remove(&number)?;
        self.cost -= call.cost();
        if number <= self.last_sent {
            self.cost_in_flight -= call.cost();
        }
        Some(call)
    }

    pub(super) fn awaits_copy(&self, number: u64) -> bool {
        self.open.get(&number).is_some_and(|call| call.awaits_copy)
    }

    pub(super) fn on_outcome(
        &mut self,
        io: &mut MapIo<'_>,
        number: u64,
        outcome: CallOutcome<&[u8]>,
        clock: Time,
        max_bytes: u64,
    ) {
        if let Some(call) = self.take(number) {
            io.complete_call(call.ticket, call.reply(outcome, clock, max_bytes));
        }
    }

    /// Fails the calls whose deadline has passed. `why` begins their error message.
    pub(super) fn fail_overdue(&mut self, io: &mut MapIo<'_>, why: &str) {
        let now = io.now;
        self.fail_selected(io, ErrorCode::Timeout, why, |call| call.deadline <= now);
        let next = self.open.values().map(|call| call.deadline).min();
        self.next_timeout = next.unwrap_or(Time::NEVER).max(now + TIMEOUT_INTERVAL);
    }

    /// Fails the writes that were sent before a reset. Their results were lost with the map, so a
    /// retry could apply them twice.
    pub(super) fn fail_sent_writes(&mut self, io: &mut MapIo<'_>, why: &str) {
        self.fail_selected(io, ErrorCode::Timeout, why, |call| call.is_write && call.was_sent);
    }

    pub(super) fn fail_all(&mut self, io: &mut MapIo<'_>, error: &Error) {
        self.fail_selected(io, error.code(), error.message(), |_| true);
    }

    /// Fails the selected calls. The error says whether a write may have taken effect.
    fn fail_selected(
        &mut self,
        io: &mut MapIo<'_>,
        code: ErrorCode,
        why: &str,
        is_selected: impl Fn(&OpenCall) -> bool,
    ) {
        let numbers: Vec<u64> = self
            .open
            .iter()
            .filter(|(_, call)| is_selected(call))
            .map(|(number, _)| *number)
            .collect();
        for call in numbers.into_iter().filter_map(|number| self.take(number)) {
            let effect = if call.is_write && call.was_sent {
                "the write may have happened"
            } else {
                "nothing was changed"
            };
            io.complete_call(call.ticket, Err(Error::new(code, format!("{why}; {effect}"))));
        }
    }
}
