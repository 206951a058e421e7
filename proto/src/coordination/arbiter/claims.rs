//! Claims that the store decides.
//!
//! 1. The caller reads the record of the name, and adds a row with its own number unless one exists. With
//!    rows, a new call skips the read: the store adds the row if the name is vacant, and otherwise returns it.
//! 2. It has won when it knows that this write succeeded: by the response, or by reading the row.
//! 3. It then confirms the row. If the call has failed instead, it removes the row.
//!
//! A new row lasts for no longer than [`limits::CLAIM_ATTEMPT`], so that the row of a caller that crashes
//! expires. With a longer `remember`, the caller prolongs its row, and only that write wins. Its claim
//! then lasts even if it is never confirmed.
//!
//! Other callers lose against a confirmed row. They wait for an unconfirmed one, because its call can
//! still fail, unless that caller has exited or has not been a healthy member for a lease. Without peers,
//! only the age of the row suggests a crash. All calls of a node that concern one record share its reads and
//! writes, and so do all that concern rows.

use std::sync::Arc;
use std::time::Duration;

use super::bucket::{self, BUCKETS, Bucket, BucketRow, ROW_BYTES, ROWS};
use super::budget::{self, Budget, Delay, Demand, first_due};
use super::registers::WIDTH;
use super::rows::claims::{ClockSample, Excerpt};
use super::rows::table::RowOutcome;
use super::rows::{MARKER, Moved};
use super::store::{Access, Lane, ReadTime, Record, RecordWrite, Snapshot, StoreResponse};
use crate::api::error::{Error, Result};
use crate::api::task::Finding;
use crate::context::Context;
use crate::coordination::claims::{
    cancelled, check_call, full, not_decided, not_decided_before_leave,
};
use crate::coordination::node_of;
use crate::coordination::store_policy::StorePolicy;
use crate::ids::Ticket;
use crate::output::Notice;
use crate::support::invariant::Invariant;
use crate::support::paged::{PagedMap, PagedSet};
use crate::time::Time;
use crate::timers::CoordinationTimer;
use crate::wire::ClaimKey;
use crate::{hash, limits};

/// Bounds of the pause after a conflict, a failure or an unconfirmed row. It doubles each time.
const FIRST_PAUSE: Duration = Duration::from_millis(10);
const LONGEST_PAUSE: Duration = Duration::from_secs(1);
/// First pause of the whole lane after a failed request.
const FIRST_FAILURE_PAUSE: Duration = Duration::from_millis(100);
/// Time that a caller has to confirm or remove its row before a node without peers takes it for crashed.
const SETTLEMENT_TIME: Duration = limits::CLAIM_SETTLEMENT;
/// The index of the one queue that all moved records share.
const ALL_ROWS: u8 = BUCKETS;

/// The row that a call has tried to write.
#[derive(Clone, Copy)]
struct WrittenRow {
    expires: u64,
    lifetime: Duration,
    /// When the store's clock was read for it.
    began: Time,
}

struct StoreClaimCall {
    ticket: Ticket,
    name: Arc<str>,
    key: ClaimKey,
    remember: Duration,
    began: Time,
    timeout: Duration,
    /// The last row that it has tried to write.
    written: Option<WrittenRow>,
    /// The call whose unconfirmed row is in the way, and since when its node has been missing.
    rival: Option<(u64, Time)>,
    delay: Option<Delay>,
}

impl StoreClaimCall {
    /// Returns whether a row is the one that this call has written for all of `remember`, and within half of
    /// that time. Otherwise the win could outlast the row, and a second caller could win too.
    fn has_won(&self, now: Time, caller: u64, row: Option<&BucketRow>) -> bool {
        self.written.is_some_and(|WrittenRow { expires, lifetime, began }| {
            row == Some(&BucketRow { expires, caller: Some(caller) })
                && lifetime == self.remember
                && now.since(began) < self.remember / 2
        })
    }

    /// Returns the lifetime of a row for a name that was free, or that the call has already.
    fn row_lifetime(&self, has_name: bool) -> Duration {
        if has_name { self.remember } else { self.remember.min(limits::CLAIM_ATTEMPT) }
    }

    /// Returns the age of a rival's row if that call had the same `remember`. A row stores only its expiry.
    fn age_of(&self, row: BucketRow, clock: Duration) -> Duration {
        let left = Duration::from_millis(row.expires).saturating_sub(clock);
        // The margin covers the rounding of the store's clock.
        let is_prolonged = left > limits::CLAIM_ATTEMPT + SETTLEMENT_TIME;
        self.row_lifetime(is_prolonged).saturating_sub(left)
    }
}

/// A call that has ended, and whose row has yet to be confirmed or removed.
struct Settlement {
    key: ClaimKey,
    caller: u64,
    has_won: bool,
}

/// A request of an operator to look up a claim.
struct Lookup {
    ticket: Ticket,
    key: ClaimKey,
    releases: bool,
    /// The row that it has first found, and the time that this row had left. A release removes only
    /// that row, and not the row of a later winner.
    found: Option<(BucketRow, Duration)>,
}

/// Everything that concerns one record, or all rows.
#[derive(Default)]
struct ClaimQueue {
    calls: PagedMap<u64, StoreClaimCall>,
    settlements: Vec<Settlement>,
    lookups: Vec<Lookup>,
    not_before: Time,
    pause: Duration,
}

impl ClaimQueue {
    /// Returns whether it has work other than calls.
    fn needs_store(&self) -> bool {
        !self.settlements.is_empty() || !self.lookups.is_empty()
    }

    fn keys(&self) -> impl Iterator<Item = ClaimKey> {
        let calls = self.calls.values().map(|call| call.key);
        calls.chain(self.settled_keys()).chain(self.lookups.iter().map(|lookup| lookup.key))
    }

    fn settled_keys(&self) -> impl Iterator<Item = ClaimKey> {
        self.settlements.iter().map(|settlement| settlement.key)
    }

    /// Returns the shortest `remember` if the queue has only calls that have not been to the store.
    fn remember_of_new_calls(&self) -> Option<Duration> {
        let is_new = |call: &StoreClaimCall| call.written.is_none() && call.rival.is_none();
        let are_new = !self.needs_store() && self.calls.values().all(is_new);
        self.calls.values().map(|call| call.remember).min().filter(|_| are_new)
    }

    /// Returns the time of the next read. `for_calls` is the earliest time of a read that only
    /// calls need.
    fn due(&self, for_calls: Time) -> Time {
        if self.needs_store() {
            return self.not_before;
        }
        self.not_before.max(for_calls).max(first_due(self.calls.values().map(|call| call.delay)))
    }
}

/// Where a bucket was read, with what its write must expect.
enum BucketSource {
    Record(Option<String>),
    Rows(Excerpt),
}

/// A bucket that was read, and is being changed.
struct BucketDraft {
    bucket: Bucket,
    source: BucketSource,
}

impl BucketDraft {
    /// Returns `None` if the record is damaged.
    fn of_record(record: Option<Record>) -> Option<Self> {
        let decode = |record: &Record| Bucket::decode(&record.value);
        let bucket = record.as_ref().map_or(Some(Bucket::default()), decode)?;
        Some(Self { bucket, source: BucketSource::Record(record.map(|record| record.version)) })
    }

    fn of_rows(excerpt: Excerpt) -> Self {
        Self { bucket: excerpt.bucket(), source: BucketSource::Rows(excerpt) }
    }

    /// Handles the response to the write. Returns the keys for which it has failed, or `None` if no
    /// part of it is known to have succeeded.
    fn on_written(&mut self, response: StoreResponse) -> Option<PagedSet<ClaimKey>> {
        match (&mut self.source, response) {
            (BucketSource::Record(version), StoreResponse::Written(new)) => {
                *version = Some(new);
                Some(PagedSet::new())
            }
            (BucketSource::Rows(excerpt), StoreResponse::Rows(response)) => {
                excerpt.on_written(response)
            }
            _ => None,
        }
    }
}

/// The result of a read that was sent at `began`.
struct Read {
    index: u8,
    /// `None` if it is damaged.
    draft: Option<BucketDraft>,
    began: Time,
    time: ReadTime,
}

/// The part of the request in flight that concerns one queue.
struct QueueOperation {
    index: u8,
    /// For a write: the new content, and the number of settlements that it includes.
    write: Option<(BucketDraft, usize)>,
}

#[derive(Default)]
pub(crate) struct StoreClaims {
    pub(super) policy: StorePolicy,
    pub(super) lane: Lane,
    /// Only records with calls or settlements have a queue.
    queues: PagedMap<u8, ClaimQueue>,
    operations: Vec<QueueOperation>,
    /// Number of records that were due at the last turn, but had to wait.
    backlog: usize,
    moved: Moved,
    /// From the last response about rows.
    clock: Option<ClockSample>,
    /// Whether the request in flight is a write that no read has preceded.
    is_guessing: bool,
    /// The record of the last request.
    last_index: u8,
    pub(super) budget: Budget,
    /// The number of claims in the record that was read last.
    last_rows: usize,
}

impl StoreClaims {
    pub(crate) fn is_idle(&self) -> bool {
        self.queues.is_empty()
    }

    /// Returns the index of the queue of a record.
    fn queue_of(&self, index: u8) -> u8 {
        if self.moved.contains(index) { ALL_ROWS } else { index }
    }

    /// Returns the queue for a key. A new queue takes its turn after those that were due before
    /// `now`.
    fn queue_for(&mut self, now: Time, key: ClaimKey) -> &mut ClaimQueue {
        let index = self.queue_of(bucket::index_of(&key));
        self.queues
            .get_or_insert_with(index, || ClaimQueue { not_before: now, ..ClaimQueue::default() })
    }

    /// Queues a claim and arms its timeout. [`Notice::Claimed`] has its result with the same ticket.
    pub(crate) fn call(
        &mut self,
        ctx: &mut Context,
        now: Time,
        name: &str,
        ticket: Ticket,
        remember: Duration,
        timeout: Duration,
    ) -> Result<()> {
        let open =
            self.queues.values().map(|queue| queue.calls.len() + queue.settlements.len()).sum();
        let timeout = check_call(name, remember, timeout, open)?;
        let key = hash::claim(name);
        let index = bucket::index_of(&key);
        // Other callers find this node by the lower half.
        let caller = ctx.next_token() << 32 | u64::from(ctx.short_id());
        let call = StoreClaimCall {
            ticket,
            name: name.into(),
            key,
            remember,
            began: now,
            timeout,
            written: None,
            rival: None,
            delay: None,
        };
        let is_row = self.moved.contains(index);
        let queue = self.queue_for(now, key);
        queue.calls.insert(caller, call);
        if is_row {
            queue.pause = queue.pause.min(FIRST_PAUSE); // it has grown for other names
        }
        // A new call cuts the pause of the queue short.
        let longest_wait = if queue.pause.is_zero() { Duration::ZERO } else { FIRST_PAUSE };
        queue.not_before = queue.not_before.min(now + longest_wait);
        ctx.timers.arm(now + timeout, CoordinationTimer::StoreClaim(index, caller));
        Ok(())
    }

    pub(super) fn inspect(&mut self, now: Time, ticket: Ticket, key: ClaimKey, releases: bool) {
        let queue = self.queue_for(now, key);
        queue.lookups.push(Lookup { ticket, key, releases, found: None });
    }

    pub(super) fn lookups(&self) -> usize {
        self.queues.values().map(|queue| queue.lookups.len()).sum()
    }

    /// Completes the lookups of a record, or removes the rows that they release.
    fn look_up(&mut self, ctx: &mut Context, index: u8, draft: &mut BucketDraft, clock: Duration) {
        let BucketDraft { bucket, source } = draft;
        let Some(queue) = self.queues.get_mut(&index) else { return };
        queue.lookups.retain_mut(|lookup| {
            if matches!(source, BucketSource::Rows(excerpt) if !excerpt.covers(&lookup.key)) {
                return true; // it has arrived after the read
            }
            let row = bucket.rows.get(&lookup.key).copied();
            let with_time_left =
                |row: BucketRow| (row, Duration::from_millis(row.expires).saturating_sub(clock));
            lookup.found = lookup.found.or(row.map(with_time_left));
            let is_same =
                row.zip(lookup.found).is_some_and(|(row, (found, _))| row.expires == found.expires);
            if lookup.releases && is_same {
                bucket.rows.remove(&lookup.key);
                return true; // a later read shows whether the write has succeeded
            }
            let left = lookup.found.map(|(_, left)| left);
            ctx.notices.push_back(Notice::found(lookup.ticket, Ok(Finding::Claim(left))));
            false
        });
    }

    /// Fails a call at its deadline. `obstacle` is why this node does not use the store.
    pub(super) fn time_out(
        &mut self,
        ctx: &mut Context,
        index: u8,
        caller: u64,
        obstacle: Option<&str>,
    ) {
        let index = self.queue_of(index);
        let Some(call) = self
            .queues
            .get(&index)
            .and_then(|queue| queue.calls.get(&caller))
            .invariant("a timer ends with its call")
        else {
            return;
        };
        let error = self.timeout_error(ctx, call, obstacle);
        self.finish(ctx, index, caller, Err(error));
    }

    /// Returns the error of a call that has reached its deadline, with the most likely cause.
    fn timeout_error(&self, ctx: &Context, call: &StoreClaimCall, obstacle: Option<&str>) -> Error {
        // The budget counts as the cause only if nothing else keeps the call from the store.
        let delay = call.delay.filter(|_| obstacle.is_none() && self.lane.failure().is_none());
        let why = match (obstacle, self.lane.explain(), call.rival) {
            (Some(obstacle), ..) => obstacle.to_owned(),
            (None, Some(failure), _) => failure,
            (None, None, Some(_)) if self.policy.lacks_peers => format!(
                "another call has written it, but has neither confirmed nor withdrawn it yet. It counts \
                 as the winner after {SETTLEMENT_TIME:?}"
            ),
            (None, None, Some((rival, _))) => {
                let name = ctx.members.name_of(node_of(rival));
                format!("the outcome of a call of {name} is not known yet")
            }
            (None, None, None) if self.backlog > 0 && self.lane.ended > call.began => format!(
                "the arbiter is overloaded: {} records wait for their turn on this node. Make fewer \
                 claims, or use PostgreSQL with `seafoam store rows`",
                self.backlog
            ),
            (None, None, None) => "the arbiter has not responded yet".to_owned(),
        };
        match delay {
            Some(Delay { excess, .. }) => {
                let error = not_decided(&call.name, call.timeout, &excess.to_string());
                Error::busy(error.message().to_owned())
            }
            None => not_decided(&call.name, call.timeout, &why),
        }
    }

    /// Fails all calls, because this node leaves. An application that is about to exit must not win.
    pub(crate) fn abandon_calls(&mut self, ctx: &mut Context) {
        let calls = self.queues.iter().flat_map(|(index, queue)| {
            queue.calls.iter().map(|(caller, call)| (*index, *caller, Arc::clone(&call.name)))
        });
        for (index, caller, name) in calls.collect::<Vec<_>>() {
            self.finish(ctx, index, caller, Err(not_decided_before_leave(&name)));
        }
    }

    /// Fails the call with this ticket. Returns whether it was open.
    pub(crate) fn cancel(&mut self, ctx: &mut Context, ticket: Ticket) -> bool {
        let found = self.queues.iter().find_map(|(index, queue)| {
            let (caller, _) = queue.calls.iter().find(|(_, call)| call.ticket == ticket)?;
            Some((*index, *caller))
        });
        let Some((index, caller)) = found else { return false };
        self.finish(ctx, index, caller, Err(cancelled()));
        true
    }

    /// Reports the result of a call, and queues the confirmation or removal of its row.
    fn finish(&mut self, ctx: &mut Context, index: u8, caller: u64, result: Result<bool>) {
        let Some(queue) = self.queues.get_mut(&index).invariant("a call is in a queue") else {
            return;
        };
        let Some(call) = queue.calls.remove(&caller).invariant("a call finishes once") else {
            return;
        };
        ctx.timers.disarm(CoordinationTimer::StoreClaim(bucket::index_of(&call.key), caller));
        // Any write of the call must be confirmed or removed. That of a loser cannot take effect
        // any more, because the call has read a later version.
        if call.written.is_some() && result != Ok(false) {
            let has_won = result.is_ok();
            queue.settlements.push(Settlement { key: call.key, caller, has_won });
        }
        ctx.notices.push_back(Notice::Claimed { ticket: call.ticket.0, result });
    }

    /// Reads the records that have waited longest. Returns when to call this again.
    pub(super) fn update(&mut self, ctx: &mut Context, now: Time, may_decide: bool) -> Time {
        self.queues.retain(|_, queue| !queue.calls.is_empty() || queue.needs_store());
        if !self.lane.is_idle() {
            return Time::NEVER;
        }
        // Only calls depend on `may_decide` and on the budget for reads. Settlements and lookups
        // decide no new claim.
        let for_calls = if may_decide { self.budget.next_read() } else { Time::NEVER };
        // Turns are ordered by their due time, and then by how long they have waited.
        let turn = |(index, queue): (&u8, &ClaimQueue)| {
            (queue.due(for_calls).max(now), queue.not_before, *index)
        };
        let mut turns: Vec<_> = self.queues.iter().map(turn).collect();
        // After a failure, the last record is read even without calls, to notice the end of the
        // outage.
        let probe = (self.lane.probe_at().max(now), Time::NEVER, self.queue_of(self.last_index));
        let (due, _, first) = turns.iter().copied().fold(probe, Ord::min);
        let due = due.max(self.lane.ready_at(FIRST_FAILURE_PAUSE, LONGEST_PAUSE));
        if now < due {
            return due;
        }
        if first == ALL_ROWS && self.write_without_read(ctx, now) {
            return Time::NEVER;
        }
        if self.queues.get(&first).is_some_and(|queue| !queue.needs_store()) {
            self.budget.count_read(self.policy, now);
        }
        turns.retain(|(due, _, index)| *due <= now && ![first, ALL_ROWS].contains(index));
        turns.sort_unstable();
        let mut indices = vec![first];
        // After a failure, each record goes alone. Rows never share a request with records.
        if self.policy.batches && self.lane.failures == 0 && first != ALL_ROWS {
            indices.extend(turns.iter().take(WIDTH - 1).map(|(.., index)| *index));
        }
        self.backlog = turns.len() + 1 - indices.len();
        let access = if first == ALL_ROWS {
            let keys = self.queues.get(&first).into_iter().flat_map(ClaimQueue::keys);
            Access::Rows(Excerpt::request(self.last_index, keys.collect()))
        } else {
            self.last_index = first;
            Access::ReadEach(indices.iter().copied().map(bucket::name_of).collect())
        };
        self.lane.start(ctx, now, access);
        self.operations
            .extend(indices.into_iter().map(|index| QueueOperation { index, write: None }));
        Time::NEVER
    }

    /// Writes the rows of new calls as if a read had found their names vacant. Returns false if a read is needed.
    fn write_without_read(&mut self, ctx: &mut Context, now: Time) -> bool {
        let remember = self.queues.get(&ALL_ROWS).and_then(ClaimQueue::remember_of_new_calls);
        // A store that fails may still serve reads, which decide the calls that lose.
        let clock = self.clock.filter(|_| self.lane.failures == 0);
        let time = clock.and_then(|clock| clock.estimate(now));
        let Some((remember, time)) = remember.zip(time) else { return false };
        let draft = Some(BucketDraft::of_rows(Excerpt::guess(time.earliest, remember)));
        // A queue that has only calls is due only while this node may decide.
        self.on_read(ctx, now, Read { index: ALL_ROWS, draft, began: now, time }, true);
        (self.is_guessing, self.backlog) = (!self.operations.is_empty(), 0);
        self.send_writes(ctx, now);
        self.is_guessing
    }

    /// Sends the writes that the last response has led to. They concern either records or rows.
    fn send_writes(&mut self, ctx: &mut Context, now: Time) {
        let (mut records, mut rows) = (Vec::new(), None);
        for QueueOperation { index, write } in &mut self.operations {
            let Some((BucketDraft { bucket, source }, _)) = write else { continue };
            bucket.writes += 1;
            match source {
                BucketSource::Record(version) => {
                    let (expected, value) = (version.take(), bucket.encode());
                    let write = RecordWrite::new(expected, value, None);
                    records.push((bucket::name_of(*index), write));
                }
                BucketSource::Rows(excerpt) => {
                    let queue = self.queues.get_or_default(*index);
                    let names = queue.calls.values().map(|call| (call.key, Arc::clone(&call.name)));
                    let (names, holder) = (names.collect(), ctx.name());
                    rows = Some(excerpt.write(bucket, queue.settled_keys(), &names, &holder));
                }
            }
        }
        if !self.operations.is_empty() {
            let access = rows.map_or(Access::WriteEach(records), Access::Rows);
            self.lane.start(ctx, now, access);
        }
    }

    /// Handles the response to the request that began at `began`.
    pub(super) fn on_response(
        &mut self,
        ctx: &mut Context,
        began: Time,
        now: Time,
        response: StoreResponse,
        may_decide: bool,
    ) {
        let mut operations = std::mem::take(&mut self.operations);
        let was_guessing = std::mem::take(&mut self.is_guessing);
        if let StoreResponse::Rows(found) = &response {
            self.clock = Some(ClockSample { clock: found.clock, sent: began, received: now });
            // A wrong guess has changed nothing and returned the rows, so it has been a read.
            let is_found = |row| matches!(row, &RowOutcome::Found(_));
            if was_guessing && !found.rows.is_empty() && found.rows.values().all(is_found) {
                operations.iter_mut().for_each(|operation| operation.write = None);
                let calls = self.queues.get_or_default(ALL_ROWS).calls.values_mut();
                calls.for_each(|call| call.written = None);
            }
        }
        let parts = response.into_parts();
        if self.note_moves(&operations, &parts) {
            return self.regroup(now);
        }
        let mut parts = parts.into_iter();
        for QueueOperation { index, write } in operations {
            match (parts.next(), write) {
                (Some(response), Some((draft, settled))) => {
                    self.on_written(ctx, now, index, draft, settled, response);
                }
                (Some(StoreResponse::Read(snapshot)), None) => {
                    let time = ReadTime::of(ctx, self.policy, began, now, &snapshot);
                    let draft = BucketDraft::of_record(snapshot.record);
                    self.on_read(ctx, now, Read { index, draft, began, time }, may_decide);
                }
                (Some(StoreResponse::Rows(found)), None) => {
                    let time = ReadTime::exact(found.clock);
                    let draft = Excerpt::decode(found).map(BucketDraft::of_rows);
                    self.on_read(ctx, now, Read { index, draft, began, time }, may_decide);
                }
                (Some(_) | None, _) => self.back_off(ctx, now, index),
            }
        }
        self.send_writes(ctx, now);
    }

    /// Records in `moved` which records a response shows to have moved to rows, or back. Returns
    /// whether there are any.
    fn note_moves(&mut self, operations: &[QueueOperation], parts: &[StoreResponse]) -> bool {
        let mut has_moved = false;
        for (operation, part) in operations.iter().zip(parts) {
            if let StoreResponse::Read(Snapshot { record: Some(record), .. }) = part
                && record.value.starts_with(MARKER)
            {
                self.moved.insert(operation.index);
                has_moved = true;
            } else if let StoreResponse::Rows(found) = part {
                for (key, _) in found.rows.iter().filter(|(_, row)| **row == RowOutcome::NotMoved) {
                    self.moved.remove(bucket::index_of(key));
                    has_moved = true;
                }
            }
        }
        has_moved
    }

    /// Puts everything into the queue of its present format. No request may be in flight.
    fn regroup(&mut self, now: Time) {
        for queue in std::mem::take(&mut self.queues).into_values() {
            let since = queue.not_before.min(now);
            for (caller, call) in queue.calls {
                self.queue_for(since, call.key).calls.insert(caller, call);
            }
            for settlement in queue.settlements {
                self.queue_for(since, settlement.key).settlements.push(settlement);
            }
            for lookup in queue.lookups {
                self.queue_for(since, lookup.key).lookups.push(lookup);
            }
        }
    }

    /// Handles the response to the write of `draft`, which has included the first `settled` settlements. Finishes the
    /// calls that have won by it, and plans the write that confirms their rows.
    fn on_written(
        &mut self,
        ctx: &mut Context,
        now: Time,
        index: u8,
        mut draft: BucketDraft,
        settled: usize,
        response: StoreResponse,
    ) {
        let Some(failed) = draft.on_written(response) else {
            return self.back_off(ctx, now, index);
        };
        let Some(queue) = self.queues.get_mut(&index) else { return };
        // Settlements that were added after the write was sent need another one.
        let sent = ..settled.min(queue.settlements.len());
        queue.settlements.extract_if(sent, |done| !failed.contains(&done.key)).for_each(drop);
        (queue.not_before, queue.pause) = (now, Duration::ZERO);
        draft.bucket.rows.retain(|key, _| !failed.contains(key));
        let row = |call: &StoreClaimCall| draft.bucket.rows.get(&call.key);
        let won =
            queue.calls.iter().filter(|(caller, call)| call.has_won(now, **caller, row(call)));
        let won: Vec<_> = won.map(|(caller, _)| *caller).collect();
        // The write of the next turn can confirm rows too.
        let has_next_turn =
            !failed.is_empty() || (index == ALL_ROWS && won.len() < queue.calls.len());
        for caller in won {
            self.finish(ctx, index, caller, Ok(true));
        }
        let settled = self.settle(index, &mut draft.bucket);
        if settled > 0 && !has_next_turn {
            self.operations.push(QueueOperation { index, write: Some((draft, settled)) });
        }
    }

    /// Postpones the next read of a queue. If the store has failed, its lookups fail, because they
    /// have no deadline of their own.
    fn back_off(&mut self, ctx: &mut Context, now: Time, index: u8) {
        let Some(queue) = self.queues.get_mut(&index) else { return };
        if let Some(failure) = self.lane.explain() {
            let error = Error::timeout(failure);
            let failed = queue
                .lookups
                .drain(..)
                .map(|lookup| Notice::found(lookup.ticket, Err(error.clone())));
            ctx.notices.extend(failed);
        }
        queue.pause = (queue.pause * 2).clamp(FIRST_PAUSE, LONGEST_PAUSE);
        queue.not_before = now + queue.pause / 2 + ctx.random_delay(queue.pause / 2);
    }

    /// Applies the lookups, settlements and calls of a queue to what was read, and plans the write.
    fn on_read(&mut self, ctx: &mut Context, now: Time, read: Read, may_decide: bool) {
        let Read { index, draft, began, time } = read;
        let Some(mut draft) = draft else {
            let what = match index {
                ALL_ROWS => "a row of a claim".to_owned(),
                _ => format!("its record {}", bucket::name_of(index)),
            };
            let reason = format!(
                "{what} is damaged, or needs a later version of seafoam; deleting it forgets its claims"
            );
            self.lane.fail(&reason, false);
            return self.back_off(ctx, now, index);
        };
        draft.bucket.rows.retain(|_, row| u128::from(row.expires) > time.earliest.as_millis());
        let found = draft.bucket.rows.clone();
        self.last_rows = if index == ALL_ROWS { 0 } else { found.len() };
        self.look_up(ctx, index, &mut draft, time.earliest);
        // Ended calls are settled first, which frees the names of the failed ones. The second pass
        // covers the calls that `decide` has ended.
        self.settle(index, &mut draft.bucket);
        if may_decide {
            self.decide(ctx, began, now, index, &mut draft.bucket, time);
        }
        let settled = self.settle(index, &mut draft.bucket);
        // A late write of a failed call could still succeed. A write rules that out, even if it
        // changes no row.
        let must_fence = settled > 0
            && match &draft.source {
                BucketSource::Record(version) => {
                    self.lane.may_still_write(&bucket::name_of(index), version.as_deref())
                }
                BucketSource::Rows(_) => true,
            };
        // A probe writes anyway, because only a write can show that writes work again.
        if draft.bucket.rows == found && !must_fence && now < self.lane.probe_at() {
            if let Some(queue) = self.queues.get_mut(&index) {
                // No row had to change, and no earlier write can follow, so the settlements are
                // complete.
                queue.settlements.clear();
            }
            return self.back_off(ctx, now, index);
        }
        self.operations.push(QueueOperation { index, write: Some((draft, settled)) });
    }

    /// Finishes the calls that a record decides, and adds the rows of those whose names are free.
    fn decide(
        &mut self,
        ctx: &mut Context,
        began: Time,
        now: Time,
        index: u8,
        bucket: &mut Bucket,
        time: ReadTime,
    ) {
        let Some(queue) = self.queues.get_mut(&index) else { return };
        let demand = Demand {
            allowance: budget::CLAIMS,
            clock: time.reported,
            row_bytes: (bucket.rows.len() + queue.calls.len()).min(ROWS) * ROW_BYTES,
            holders: 0,
        };
        // The calls share their writes, so only the first one pays.
        let mut admission = None;
        let mut results = Vec::new();
        for (caller, call) in queue.calls.iter_mut() {
            call.delay = call.delay.map(Delay::ended);
            let row = bucket.rows.get(&call.key).copied();
            // `None` without a row, and `Some(None)` for a confirmed one.
            let unconfirmed_by = row.map(|row| row.caller);
            let result = match unconfirmed_by {
                _ if call.has_won(now, *caller, row.as_ref()) => Some(Ok(true)),
                Some(None) => Some(Ok(false)),
                // The rival can still fail and remove its row.
                Some(Some(rival)) if rival != *caller => {
                    call.delay = None;
                    // Without peers, each other node seems to be missing, so the row must also be
                    // old.
                    let may_settle = self.policy.lacks_peers
                        && row.is_some_and(|row| call.age_of(row, time.earliest) < SETTLEMENT_TIME);
                    (is_abandoned(ctx, now, call, rival) && !may_settle).then_some(Ok(false))
                }
                None if index != ALL_ROWS && bucket.rows.len() >= ROWS => {
                    self.budget.full_at = Some(now);
                    Some(Err(full(&call.name)))
                }
                // The name is free, or the call's own row expires too early to count.
                Some(Some(_)) | None => {
                    let admit =
                        || self.budget.admit(ctx, now, self.policy, &mut bucket.account, &demand);

                    call.rival = None;
                    if let Some(delay) = *admission.get_or_insert_with(admit) {
                        call.delay = Some(delay);
                    } else {
                        let lifetime = call.row_lifetime(row.is_some());
                        let expires = time.end_millis(lifetime);
                        bucket.rows.insert(call.key, BucketRow { expires, caller: Some(*caller) });
                        call.written = Some(WrittenRow { expires, lifetime, began });
                    }
                    None
                }
            };
            results.extend(result.map(|result| (*caller, result)));
        }
        for (caller, result) in results {
            self.finish(ctx, index, caller, result);
        }
    }

    /// Confirms or removes the rows of the calls that have ended. Returns the number of these calls.
    fn settle(&self, index: u8, bucket: &mut Bucket) -> usize {
        let settlements = self.queues.get(&index).map_or(&[][..], |queue| &queue.settlements);
        for Settlement { key, caller, has_won } in settlements {
            match bucket.rows.get_mut(key).filter(|row| row.caller == Some(*caller)) {
                Some(row) if *has_won => row.caller = None,
                Some(_) => {
                    bucket.rows.remove(key);
                }
                None => {}
            }
        }
        settlements.len()
    }

    /// Estimates the number of stored claims from the last record of claims that was read.
    pub(crate) fn stored_claims(&self) -> usize {
        self.last_rows * usize::from(BUCKETS)
    }
}

/// Returns whether the unconfirmed row of `rival` counts as a win, because nobody will remove it.
/// Also records in `call` since when the node of that rival has been missing.
fn is_abandoned(ctx: &Context, now: Time, call: &mut StoreClaimCall, rival: u64) -> bool {
    let member = ctx.members.with_short_id(node_of(rival));
    let earlier = call.rival.filter(|(earlier, _)| *earlier == rival);
    let is_healthy = member.is_some_and(|member| member.is_healthy());
    let missing_since = earlier.filter(|_| !is_healthy).map_or(now, |(_, since)| since);
    call.rival = Some((rival, missing_since));
    // A node that has left can still run, and complete its last write.
    let has_exited = member.is_some_and(|member| member.has_exited());
    let patience = if has_exited { ctx.lease() / 5 } else { ctx.lease() };
    now.since(missing_since) >= patience
}
