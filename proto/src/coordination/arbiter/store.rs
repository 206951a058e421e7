//! What the engine asks of a store, and the state of one sequence of such requests.
//!
//! With records, a node has up to three requests in flight: one for `leader`, one for claims, and one for tasks and
//! locks. In PostgreSQL, a round trip carries at most 1.6 MB. A request fails if no data arrives within its timeout,
//! and in any case after three times its timeout. With rows, a node renews twice as often once a request takes an
//! eighth of the lease.

use std::sync::Arc;
use std::time::Duration;

use super::rows::table::{RowRequest, RowResponse};
use crate::context::Context;
use crate::coordination::store_policy::StorePolicy;
use crate::coordination::times::CLOCK_RATE_DIVISOR;
use crate::support::paged::PagedMap;
use crate::time::Time;

/// Upper bound for a request's timeout, unless the lease is longer. A database that has scaled to zero
/// needs several seconds for its first connection.
pub(super) const LONGEST_TIMEOUT: Duration = Duration::from_secs(10);
/// Bounds of the interval at which a lane without calls retries a failed read or write. It doubles each time.
const FIRST_PROBE: Duration = Duration::from_secs(1);
const LONGEST_READ_PROBE: Duration = Duration::from_secs(5);
const LONGEST_WRITE_PROBE: Duration = Duration::from_secs(15);
/// Number of failures in a row that a new connection would have ended.
const LASTING_FAILURES: u32 = 4;
/// Maximum exponent of a backoff, which keeps the shift from overflowing.
const MAX_DOUBLINGS: u32 = 16;
/// Maximum time by which a node's wall clock corrects that of an API server. A wrong clock prolongs
/// holds by at most this time.
const CLOCK_CORRECTION: Duration = Duration::from_secs(30);

/// A request to the store. The driver reports exactly one result for each.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StoreRequest {
    /// Id of the request.
    pub token: u64,
    /// What it reads or writes.
    pub access: Access,
    /// Time after which the request has failed. The driver can extend it while the store responds to other requests.
    pub timeout: Duration,
}

/// What a request reads or writes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Access {
    /// One record.
    Record {
        /// `leader`, `claims-00` to `claims-63`, or `tasks-00` to `tasks-31`.
        name: Arc<str>,
        /// `None` for a read.
        write: Option<RecordWrite>,
    },
    /// Concurrent reads of records.
    ReadEach(Vec<Arc<str>>),
    /// Concurrent writes of records, which succeed or fail independently.
    WriteEach(Vec<(Arc<str>, RecordWrite)>),
    /// The table of names.
    Rows(RowRequest),
}

impl Access {
    /// Returns whether it can change the store.
    #[must_use]
    pub fn is_write(&self) -> bool {
        match self {
            Self::Record { write, .. } => write.is_some(),
            Self::ReadEach(_) | Self::Rows(RowRequest::List(_)) => false,
            Self::WriteEach(_) | Self::Rows(RowRequest::Recover(_)) => true,
            Self::Rows(RowRequest::Exchange(exchange)) => {
                exchange.rows.iter().any(|row| row.write.is_some())
            }
        }
    }
}

/// A write that takes effect only if the record has the expected version.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct RecordWrite {
    /// The version to replace. With `None`, the record must not exist.
    pub expected: Option<String>,
    /// The new value: ASCII text of at most 100 kB. It differs from the present value.
    pub value: String,
    /// Name of the member that holds the record, which a store can show to operators.
    pub holder: Option<Arc<str>>,
    /// Whether the write must survive a power cut. A store can ignore this, unless it serves only one machine: there, a
    /// power cut also ends all holders, so a record may return to the last value for which this was true.
    pub must_last: bool,
}

impl RecordWrite {
    /// Returns a write with these fields, for the tests of a store.
    #[must_use]
    pub const fn new(expected: Option<String>, value: String, holder: Option<Arc<str>>) -> Self {
        Self { expected, value, holder, must_last: true }
    }
}

/// A record as the store has it.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Record {
    /// Changes with each write, and never recurs, even after the record was deleted.
    pub version: String,
    /// The value of the last write.
    pub value: String,
    /// Whether the store may have lost later writes, as after a failover. The version must then differ
    /// from all that the store returned before.
    pub may_be_stale: bool,
}

impl Record {
    /// Returns a record that is not stale.
    #[must_use]
    pub const fn new(version: String, value: String) -> Self {
        Self { version, value, may_be_stale: false }
    }
}

/// The result of a read.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Snapshot {
    /// `None` if the record does not exist.
    pub record: Option<Record>,
    /// The store's wall clock, as the time since the Unix epoch. Claims expire by it.
    pub clock: Duration,
    /// By how much `clock` can be behind because it was rounded down.
    pub clock_resolution: Duration,
    /// Distinguishes the store from its copies: nodes that read different ids with the record `leader` do
    /// not form a cluster. It may change whenever the version of that record changes. The default is 0.
    pub store_id: u64,
}

impl Snapshot {
    /// Returns a snapshot with these fields.
    #[must_use]
    pub const fn new(record: Option<Record>, clock: Duration, clock_resolution: Duration) -> Self {
        Self { record, clock, clock_resolution, store_id: 0 }
    }
}

/// The time of a read, since the Unix epoch.
#[derive(Clone, Copy)]
pub(super) struct ReadTime {
    /// The store's clock.
    pub(super) reported: Duration,
    /// Rows have expired if they end by this time.
    pub(super) earliest: Duration,
    /// New rows count from this time.
    pub(super) latest: Duration,
    /// No row that the read has returned counts from a later time, unless the clock was set back.
    pub(super) ceiling: Duration,
}

impl ReadTime {
    pub(super) const fn exact(clock: Duration) -> Self {
        Self { reported: clock, earliest: clock, latest: clock, ceiling: clock }
    }

    /// Each API server of Kubernetes has its own clock, so a row must also expire by the wall clock of the node.
    /// It then lasts its time if either the servers or the nodes agree.
    pub(super) fn of(
        ctx: &Context,
        policy: StorePolicy,
        began: Time,
        now: Time,
        snapshot: &Snapshot,
    ) -> Self {
        let (reported, rounded_up) = (snapshot.clock, snapshot.clock + snapshot.clock_resolution);
        let most = if policy.is_kubernetes { CLOCK_CORRECTION } else { Duration::ZERO };
        let elapsed = now.since(began);
        let wall = |time| Duration::from_micros(ctx.wall_micros(time));
        Self {
            reported,
            earliest: wall(now).clamp(reported.saturating_sub(most), reported),
            latest: wall(began).clamp(rounded_up, rounded_up + most),
            // A store may read its clock before the record, which another node can write in between.
            ceiling: rounded_up + most + elapsed + elapsed / CLOCK_RATE_DIVISOR,
        }
    }

    /// Returns the end of a time span that begins with the read, in milliseconds.
    pub(super) fn end_millis(self, span: Duration) -> u64 {
        u64::try_from((self.latest + span).as_micros().div_ceil(1000)).unwrap_or(u64::MAX)
    }
}

/// The result of a request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum StoreResponse {
    /// The result of a read.
    Read(Snapshot),
    /// The write has succeeded, with this new version.
    Written(String),
    /// The write has found another version, and changed nothing.
    Conflict,
    /// The request has failed for this reason. A write may have taken effect, or may still do so.
    Failed(String),
    /// No response has arrived within the timeout. A write may have taken effect, or may still do
    /// so.
    TimedOut,
    /// The result for each record of the request, in its order.
    Each(Vec<Self>),
    /// The result of a request for rows.
    Rows(RowResponse),
}

impl StoreResponse {
    /// Returns the result for each record.
    pub(super) fn into_parts(self) -> Vec<Self> {
        if let Self::Each(parts) = self { parts } else { vec![self] }
    }

    /// Returns the first part that has failed or timed out.
    #[must_use]
    pub fn failure(&self) -> Option<&Self> {
        match self {
            Self::Each(parts) => parts.iter().find_map(Self::failure),
            Self::Failed(_) | Self::TimedOut => Some(self),
            Self::Read(_) | Self::Written(_) | Self::Conflict | Self::Rows(_) => None,
        }
    }
}

struct Sent {
    token: u64,
    began: Time,
    timeout: Duration,
    is_write: bool,
}

/// The requests for one purpose, one at a time, with backoff after failures.
#[derive(Default)]
pub(super) struct Lane {
    /// The request that the driver has yet to take.
    pub(super) output: Option<StoreRequest>,
    in_flight: Option<Sent>,
    /// Why the last request failed, and whether it was a write.
    failure: Option<(Arc<str>, bool)>,
    /// Number of failures since the last success.
    pub(super) failures: u32,
    /// Number of times that the timeout is doubled. Slow requests raise it, and quick ones lower it.
    timeouts: u32,
    /// When the last request ended.
    pub(super) ended: Time,
    failed_at: Time,
    /// The version that the last write of each record has expected.
    expected: PagedMap<Arc<str>, Option<String>>,
}

impl Lane {
    pub(super) const fn is_idle(&self) -> bool {
        self.in_flight.is_none()
    }

    pub(super) fn failure(&self) -> Option<&Arc<str>> {
        self.failure.as_ref().map(|(reason, _)| reason)
    }

    /// Returns the failure as the reason for which a call has no result.
    pub(super) fn explain(&self) -> Option<String> {
        self.failure().map(|failure| format!("the store has failed: {failure}"))
    }

    fn clear_failure(&mut self) {
        (self.failure, self.failures) = (None, 0);
    }

    /// Forgets a failure unless it was that of a read.
    pub(super) fn clear_write_failure(&mut self) {
        if !self.needs_read() {
            self.clear_failure();
        }
    }

    /// Returns whether writes keep failing although reads succeed. That expires, because the next probe can be far off.
    pub(super) fn cannot_write(&self, now: Time, lease: Duration) -> bool {
        self.failures >= LASTING_FAILURES && !self.needs_read() && now < self.failed_at + lease
    }

    /// Returns whether a read has failed, so that only another one can show that the store is back.
    pub(super) fn needs_read(&self) -> bool {
        self.failure.as_ref().is_some_and(|(_, was_write)| !was_write)
    }

    /// Returns the earliest time of the next request. The pause after a failure doubles up to `longest`.
    pub(super) fn ready_at(&self, first: Duration, longest: Duration) -> Time {
        match self.failures {
            _ if !self.is_idle() => Time::NEVER,
            0 => Time::ZERO,
            _ => self.ended + self.pause(first, longest),
        }
    }

    /// Returns when to retry a failed request that no call needs any more, to learn whether the store is back.
    pub(super) fn probe_at(&self) -> Time {
        if self.failures == 0 || !self.is_idle() {
            return Time::NEVER;
        }
        let longest = if self.needs_read() { LONGEST_READ_PROBE } else { LONGEST_WRITE_PROBE };
        self.failed_at + self.pause(FIRST_PROBE, longest)
    }

    /// Returns the backoff: `first`, doubled for each further failure, up to `longest`.
    fn pause(&self, first: Duration, longest: Duration) -> Duration {
        first.saturating_mul(1 << self.failures.saturating_sub(1).min(MAX_DOUBLINGS)).min(longest)
    }

    /// Returns whether an earlier write can still take effect on a record that was just read with this version.
    pub(super) fn may_still_write(&self, name: &str, version: Option<&str>) -> bool {
        // A missing record can be created by any write that has expected none.
        self.expected.get(name).is_some_and(|last| version.is_none() || last.as_deref() == version)
    }

    /// Returns the timeout of the next request. The first one leaves time to renew a lease on a new
    /// connection. It doubles with each timeout, so that a slow store is still usable.
    pub(super) fn timeout(&self, lease: Duration) -> Duration {
        (lease * 3 / 10)
            .saturating_mul(1 << self.timeouts.min(MAX_DOUBLINGS))
            .min(lease.max(LONGEST_TIMEOUT))
    }

    /// Queues a request for the driver, and remembers the versions that its writes expect.
    pub(super) fn start(&mut self, ctx: &mut Context, now: Time, access: Access) {
        debug_assert!(self.is_idle(), "a lane has one request in flight");
        let (token, timeout) = (ctx.next_token(), self.timeout(ctx.lease()));
        self.in_flight = Some(Sent { token, began: now, timeout, is_write: access.is_write() });
        if let Access::Record { name, write: Some(write) } = &access {
            self.expected.insert(Arc::clone(name), write.expected.clone());
        } else if let Access::WriteEach(writes) = &access {
            for (name, write) in writes {
                self.expected.insert(Arc::clone(name), write.expected.clone());
            }
        }
        self.output = Some(StoreRequest { token, access, timeout });
    }

    /// Ends the request with this token, and returns when it began. Returns `None` for another token.
    pub(super) fn finish(
        &mut self,
        now: Time,
        token: u64,
        response: &StoreResponse,
    ) -> Option<Time> {
        let Sent { began, timeout, is_write, .. } =
            self.in_flight.take_if(|sent| sent.token == token)?;
        self.ended = now;
        match response.failure() {
            Some(StoreResponse::Failed(reason)) => self.fail(reason, is_write),
            Some(_) => {
                self.timeouts += 1;
                self.fail(&format!("no response within {} ms", timeout.as_millis()), is_write);
            }
            None => {
                // A store that rejects writes can still serve reads.
                if is_write || self.needs_read() {
                    self.clear_failure();
                }
                if now.since(began) < timeout / 4 {
                    self.timeouts = self.timeouts.saturating_sub(1);
                } else if now.since(began) > timeout {
                    // It has waited behind others, and the next write must not reach the store after its deadline.
                    self.timeouts += u32::from(timeout < LONGEST_TIMEOUT);
                }
            }
        }
        Some(began)
    }

    /// Records that the last request has failed, which lengthens the backoff.
    pub(super) fn fail(&mut self, reason: &str, is_write: bool) {
        self.failure = Some((reason.into(), is_write));
        self.failed_at = self.ended;
        self.failures = self.failures.saturating_add(1);
    }
}
