//! Registers that are rows. All operations that are ready share one request.
//!
//! Only one request is in flight. The server commits those of a connection one after the other, so with slow commits a
//! renewal would time out behind the others. Callers that have just released a lock get a moment to ask for their next
//! one, which would otherwise miss the next request and wait for a whole round trip.
//!
//! An operation is applied to the row that this node has last seen, or to a vacant one. The store writes the result
//! only if that guess was right, and otherwise returns the row. A result without a write needs a row that was read
//! after the operation was submitted. A holder counts from the moment at which it sent its write.
//!
//! A *vacant* row is missing, has expired, or is a free lock, whose value is empty. Its times count
//! from the write, by the server's clock. A write fails after the timeout of its request, by that
//! clock too.

use std::collections::VecDeque;
use std::mem;
use std::time::Duration;

use super::table::{
    Exchange, Header, Integrity, NewRow, Premise, RowAccess, RowOutcome, RowRequest, RowResponse,
    StoredRow,
};
use crate::api::error::Result;
use crate::context::Context;
use crate::coordination::arbiter::LEADER;
use crate::coordination::arbiter::recovery::HoldDoubt;
use crate::coordination::arbiter::shelf::{LONGEST_OUTAGE, holder_delay, index_of, name_of};
use crate::coordination::arbiter::store::{Access, Lane, ReadTime, StoreResponse};
use crate::coordination::node_of;
use crate::coordination::register::LINGER;
use crate::coordination::tasks::encoding::holder_of;
use crate::coordination::tasks::entry::{LockEntry, LockState};
use crate::coordination::tasks::lock_rules::is_promised;
use crate::coordination::tasks::operation::{Found, StoreState, Verdict};
use crate::coordination::tasks::registers::{Request, Response};
use crate::coordination::tasks::span::held_within_span;
use crate::coordination::times::CLOCK_RATE_DIVISOR;
use crate::support::invariant::Invariant;
use crate::support::paged::{PagedMap, PagedSet};
use crate::time::Time;
use crate::wire::ClaimKey;

/// Bounds of the pause after a failure. It doubles each time.
const FIRST_PAUSE: Duration = Duration::from_millis(100);
const LONGEST_PAUSE: Duration = Duration::from_millis(500);
/// Pause before the next access to rows that another transaction keeps locked.
const LOCKED_PAUSE: Duration = Duration::from_millis(100);
/// Time for which a renewal waits for the others that are due at the same instant.
const RENEWAL_BATCH_DELAY: Duration = Duration::from_millis(1);
/// Longest time for which a request waits for the next calls of callers that have just released a lock. It is at most
/// an eighth of a round trip.
const LONGEST_FOLLOW_UP: Duration = Duration::from_millis(4);
/// Maximum number of names in a request that seek new work, because renewals wait behind them.
const MAX_NEW_NAMES: usize = 500;
/// The row that shows whether writes work again.
const PROBE: ClaimKey = [0; 16];

/// A row as this node has read or written it.
struct KnownRow {
    row: Option<StoredRow>,
    received: Time,
}

impl KnownRow {
    /// Returns whether it is a lock that is kept for a waiter.
    fn is_promised(&self) -> bool {
        self.row.as_ref().is_some_and(|row| is_promised(&row.content.value))
    }
}

/// The open requests for one row, and what this node knows about that row.
#[derive(Default)]
struct RowQueue {
    requests: Vec<Request>,
    /// Number of leading requests that the exchange in flight serves, if there is one.
    sent: Option<usize>,
    /// The results of those requests by caller, and the new row, if that exchange writes.
    draft: Option<RowDraft>,
    known: Option<KnownRow>,
    /// Whether a failed write may still take effect. Only another write rules that out.
    is_unsettled: bool,
    /// Whether a write has failed although the lock is free, because a nearer node has held it meanwhile.
    is_overtaken: bool,
    /// Whether its key is in [`RowRegisters::queue`].
    is_queued: bool,
}

/// The effect of some requests on a row, before the store has confirmed it.
struct RowDraft {
    results: PagedMap<u64, Result<Verdict>>,
    write: Option<NewRow>,
    /// Whether it assumes a vacant row that this node has not read.
    is_guess: bool,
}

/// The request to the store that is in flight.
enum RowsInFlight {
    Exchange(Vec<ClaimKey>),
    /// The read of the record `leader`, which shows for how long this header must recover, and whether
    /// this node knew of that record before.
    Doubt(Header, bool),
    Recover,
}

/// The last state of the store that this node has received.
#[derive(Default)]
struct StoreSample {
    received: Time,
    clock: Duration,
    header: Header,
    /// The highest token that this node has seen or tried to write.
    token: u64,
}

#[derive(Default)]
pub(crate) struct RowRegisters {
    pub(in crate::coordination::arbiter) lane: Lane,
    names: PagedMap<ClaimKey, RowQueue>,
    /// The names that wait for the next exchange, and when that is due.
    ready: PagedSet<ClaimKey>,
    due: Time,
    /// The names without an urgent request, which wait until an exchange has capacity.
    queue: VecDeque<ClaimKey>,
    /// The names whose rows were locked, and when they become ready again.
    locked: PagedSet<ClaimKey>,
    locked_until: Time,
    in_flight: Option<RowsInFlight>,
    sample: StoreSample,
    pruned_at: Time,
    /// The duration of the last exchange.
    last_duration: Duration,
    /// Number of ends in that exchange after which no new call has arrived, and until when the next one waits for them.
    follow_ups: usize,
    follow_ups_until: Time,
    pub(crate) responses: VecDeque<Response>,
    /// Requests whose records have not moved.
    pub(crate) returned: Vec<(ClaimKey, Request)>,
}

/// Returns an upper bound for what remains of a time span after `age`, with a margin for clock
/// rates. It never reaches zero, because only the store's clock can show that the span is over.
fn left_after(span: Duration, age: Duration) -> Duration {
    span.saturating_sub(age - age / CLOCK_RATE_DIVISOR).max(span.min(Duration::from_millis(1)))
}

impl StoreSample {
    fn clock_at(&self, now: Time) -> Duration {
        self.clock + now.since(self.received)
    }

    /// Returns the lowest token for a new grant: above all known ones, and at least the store's clock in microseconds.
    fn least_token(&self, now: Time) -> u64 {
        self.token.saturating_add(1).max(self.clock_at(now).as_micros() as u64)
    }

    /// Applies requests to a row, one after the other. Without `known`, it assumes a vacant row.
    fn apply(
        &self,
        ctx: &Context,
        store: &StoreState,
        now: Time,
        known: Option<&KnownRow>,
        requests: &mut [Request],
        must_write: bool,
    ) -> RowDraft {
        let row = known.and_then(|known| known.row.as_ref());
        let age = known.map_or(Duration::ZERO, |known| now.since(known.received));
        let stored = row.map(|row| row.content.clone()).filter(|content| !content.kept.is_zero());
        let mut content = stored.unwrap_or_default();
        let held = held_within_span(&content);
        // After the clock was set back, the span would begin again with each read unless it is written.
        let is_shortened = held < content.held && !held.is_zero();
        (content.held, content.kept) = (left_after(held, age), left_after(content.kept, age));
        let (mut results, mut writes) = (PagedMap::new(), must_write || is_shortened);
        for Request { operation, has_written } in requests {
            // The row of a free lock has only its token. The rules of locks need that as an entry.
            if let Some(row) = row.filter(|_| content.value.is_empty() && !operation.is_for_task())
            {
                let (token, state) = (row.token, LockState::Free);
                content.value = LockEntry { token, state, ..LockEntry::default() }.encode();
            }
            let found = Found {
                recovery: left_after(self.header.recovery, now.since(self.received)),
                holder_delay: row.map_or(Duration::ZERO, |row| holder_delay(row.expired_for)),
                is_long_expired: row.is_some_and(|row| row.expired_for > LONGEST_OUTAGE),
                store: Some(store),
                ..Found::new(&content, now, self.least_token(now))
            };
            let result = operation.apply(ctx, found).map(|(change, verdict)| {
                if let Some(new) = change {
                    (content, *has_written, writes) = (new, true, true);
                }
                verdict
            });
            results.insert(operation.caller, result);
        }
        let write = writes.then(|| NewRow::of_register(content));
        RowDraft { results, write, is_guess: known.is_none() }
    }
}

impl RowQueue {
    /// Marks all requests as sent, and returns the access for them: a conditional write if the row is known or can
    /// be guessed, and otherwise a read.
    fn prepare_access(
        &mut self,
        ctx: &Context,
        store: &StoreState,
        now: Time,
        sample: &StoreSample,
        key: ClaimKey,
    ) -> RowAccess {
        let is_new = |request: &Request| request.operation.is_seeking() && !request.has_written;
        // The version that was read is likely to be outdated again, but the row to be vacant.
        let expects_vacancy = mem::take(&mut self.is_overtaken)
            && self.requests.iter().all(|request| request.operation.is_seeking());
        let known = self.known.take().filter(|_| !expects_vacancy);
        // Other requests concern a hold, so their row is not vacant and must be read first.
        let can_guess = expects_vacancy || known.is_some() || self.requests.iter().all(is_new);
        self.sent = Some(self.requests.len());
        self.draft = can_guess.then(|| {
            sample.apply(ctx, store, now, known.as_ref(), &mut self.requests, self.is_unsettled)
        });
        let mut write = self.draft.as_ref().and_then(|draft| draft.write.clone());
        // A failed write can still succeed on a vacant row with a lower token, so this write
        // raises the token. Not during a recovery: the header then rejects the failed write,
        // and a higher token would keep a holder from writing its lost row again.
        let fences = self.is_unsettled && sample.header.recovery.is_zero();
        if let Some(row) = write.as_mut().filter(|row| fences && row.content.value.is_empty()) {
            row.token = row.token.max(sample.token);
        }
        let expected = known.and_then(|known| known.row).map(|row| row.version);
        RowAccess { record: name_of(index_of(key)), key, expected, write }
    }

    /// Forgets the row unless this node holds it. Another node can change any other row, so that is no better a
    /// guess than a vacant one. A promised lock stays for a moment, because the caller that has passed it on often
    /// wants it again.
    fn forget_row_unless_held(&mut self, ctx: &Context) {
        self.known.take_if(|known| {
            let held = known.row.as_ref().filter(|row| !row.content.held.is_zero());
            let holder = held.and_then(|row| holder_of(&row.content.value));
            holder.is_none_or(|caller| node_of(caller) != ctx.short_id()) && !known.is_promised()
        });
    }
}

impl RowRegisters {
    pub(crate) const fn highest_token(&self) -> u64 {
        self.sample.token
    }

    /// Takes over what the read of a moved record has shown, so that the first write can succeed.
    pub(crate) fn on_marker(&mut self, now: Time, clock: Duration) {
        if self.sample.clock.is_zero() {
            (self.sample.received, self.sample.clock) = (now, clock);
        }
    }

    /// Queues a request. A renewal waits briefly, so that it shares an exchange with others.
    pub(crate) fn submit(&mut self, now: Time, key: ClaimKey, request: Request) {
        let due = if request.operation.is_renewal() { now + RENEWAL_BATCH_DELAY } else { now };
        if request.operation.is_acquisition() {
            self.follow_ups = self.follow_ups.saturating_sub(1);
        }
        let name = self.names.get_or_default(key);
        if name.requests.is_empty() {
            // The next holder reads the row before it writes it, which takes about one exchange.
            name.known
                .take_if(|known| known.is_promised() && now > known.received + self.last_duration);
        }
        name.requests.push(request);
        if name.sent.is_none() {
            self.make_ready(key, due);
        }
    }

    /// Adds a row to the next exchange if it has an urgent request, and otherwise to the queue.
    fn make_ready(&mut self, key: ClaimKey, due: Time) {
        self.due = if self.has_waiting_names() { self.due.min(due) } else { due };
        let name = self.names.get_or_default(key);
        if key == PROBE || name.requests.iter().any(|request| request.operation.is_urgent()) {
            self.ready.insert(key);
        } else if !mem::replace(&mut name.is_queued, true) {
            self.queue.push_back(key);
        }
    }

    fn has_waiting_names(&self) -> bool {
        !self.ready.is_empty() || !self.queue.is_empty()
    }

    /// Makes as many of the queued names ready as may be in one request.
    fn admit_queued(&mut self) {
        let mut admitted = 0;
        while admitted < MAX_NEW_NAMES
            && let Some(key) = self.queue.pop_front()
        {
            let Some(name) = self.names.get_mut(&key) else { continue };
            name.is_queued = false;
            if name.sent.is_none() && !name.requests.is_empty() {
                self.ready.insert(key);
                admitted += 1;
            }
        }
    }

    /// Removes the request of a caller. Returns whether one of its writes may still take effect.
    pub(crate) fn cancel(&mut self, key: ClaimKey, caller: u64) -> bool {
        let Some(name) = self.names.get_mut(&key) else { return false };
        let place = name.requests.iter().position(|request| request.operation.caller == caller);
        let Some(place) = place else { return false };
        name.sent = name.sent.map(|sent| sent - usize::from(place < sent));
        name.requests.remove(place).has_written
    }

    /// Sends what is due. Returns when to call this again.
    pub(crate) fn update(&mut self, ctx: &mut Context, now: Time, store: &StoreState) -> Time {
        self.prune(now, ctx.lease());
        let retry_at = self.retry_locked(now);
        self.send_due(ctx, now, store).min(retry_at)
    }

    /// Makes the names of locked rows ready after their pause. Returns when that is due.
    fn retry_locked(&mut self, now: Time) -> Time {
        if now < self.locked_until {
            return self.locked_until;
        }
        for key in mem::take(&mut self.locked) {
            if self.names.get(&key).is_some_and(|name| name.sent.is_none()) {
                self.make_ready(key, now);
            }
        }
        Time::NEVER
    }

    /// Begins an exchange if one is due. Returns when the next one can be.
    fn send_due(&mut self, ctx: &mut Context, now: Time, store: &StoreState) -> Time {
        let gathered_at = if self.follow_ups > 0 { self.follow_ups_until } else { Time::ZERO };
        let wanted = if self.has_waiting_names() { self.due.max(gathered_at) } else { Time::NEVER };
        let due =
            wanted.min(self.lane.probe_at()).max(self.lane.ready_at(FIRST_PAUSE, LONGEST_PAUSE));
        if now < due {
            return due;
        }
        if !store.may_decide {
            return now + LONGEST_PAUSE;
        }
        if now >= self.lane.probe_at() {
            self.names.get_or_default(PROBE).is_unsettled = true;
            self.make_ready(PROBE, now);
        }
        self.exchange(ctx, now, store);
        self.lane.probe_at()
    }

    /// Forgets the rows of calls that have ended without a release.
    fn prune(&mut self, now: Time, lease: Duration) {
        if now >= self.pruned_at + lease {
            self.pruned_at = now;
            self.names.retain(|_, name| {
                let is_recent = name.known.as_ref().is_some_and(|row| now < row.received + lease);
                is_recent || name.sent.is_some() || !name.requests.is_empty()
            });
            self.queue.retain(|key| self.names.contains_key(key));
        }
    }

    /// Sends one request with a write or a read for each name that is ready.
    fn exchange(&mut self, ctx: &mut Context, now: Time, store: &StoreState) {
        self.admit_queued();
        let sample = &mut self.sample;
        if self.ready.iter().filter_map(|key| self.names.get(key)).any(|name| name.is_overtaken) {
            // The estimate of the clock is a round trip old when the write arrives, so nearer nodes
            // have had higher tokens. This token is therefore ahead of the estimate, by less than a
            // recovery lasts.
            let lead = (self.last_duration * 3 / 2).min(ctx.lease() / 5);
            sample.token = sample.token.max(sample.clock_at(now + lead).as_micros() as u64);
        }
        let mut rows = Vec::new();
        for key in mem::take(&mut self.ready) {
            let Some(name) = self.names.get_mut(&key) else { continue };
            if name.requests.is_empty() && key != PROBE {
                continue;
            }
            rows.push(name.prepare_access(ctx, store, now, sample, key));
        }
        if rows.is_empty() {
            return;
        }
        let least_token = sample.least_token(now);
        let tokens = rows.iter().flat_map(|row| &row.write).map(|row| row.token);
        sample.token = tokens.fold(least_token, u64::max);
        let premise = Premise { least_token, is_recovering: !sample.header.recovery.is_zero() };
        // The estimate of the clock is behind by the last commit.
        let timeout = self.lane.timeout(ctx.lease()) + self.last_duration;
        let deadline = sample.clock_at(now) + timeout.min(LINGER);
        let keys = rows.iter().map(|row| row.key).collect();
        let request = RowRequest::Exchange(Exchange { rows, deadline, premise: Some(premise) });
        self.send(ctx, now, Access::Rows(request), RowsInFlight::Exchange(keys));
    }

    fn send(&mut self, ctx: &mut Context, now: Time, access: Access, request: RowsInFlight) {
        self.lane.start(ctx, now, access);
        self.in_flight = Some(request);
    }

    /// Handles the response to the request that began at `began`.
    pub(crate) fn on_response(
        &mut self,
        ctx: &mut Context,
        began: Time,
        now: Time,
        response: StoreResponse,
        store: &StoreState,
    ) {
        let lease = ctx.lease();
        match (self.in_flight.take().invariant("a response has a request"), response) {
            (Some(RowsInFlight::Exchange(keys)), StoreResponse::Rows(response)) => {
                self.on_exchange(ctx, store, began, now, keys, response);
                self.check_header(ctx, now, store.knows_leader);
            }
            // The request has failed, and each of its writes has an unknown result.
            (Some(RowsInFlight::Exchange(keys)), _) => {
                for key in keys {
                    let name = self.names.get_or_default(key);
                    name.sent = None;
                    name.is_unsettled |= name.draft.take().is_some_and(|sent| sent.write.is_some());
                    if key != PROBE {
                        self.make_ready(key, now);
                    }
                }
            }
            (Some(RowsInFlight::Doubt(header, knew_leader)), StoreResponse::Read(leader)) => {
                let time = ReadTime::of(ctx, store.policy, began, now, &leader);
                let doubt = HoldDoubt::of(leader.record.as_ref(), knew_leader, lease, time);
                self.recover(ctx, now, header, doubt.left);
            }
            (Some(RowsInFlight::Doubt(..) | RowsInFlight::Recover) | None, _) => {}
        }
    }

    /// Handles a successful exchange: stores the store's clock and header, and then the result for each row.
    fn on_exchange(
        &mut self,
        ctx: &mut Context,
        store: &StoreState,
        began: Time,
        now: Time,
        keys: Vec<ClaimKey>,
        response: RowResponse,
    ) {
        let RowResponse { clock, header, mut rows, .. } = response;
        self.last_duration = now.since(began);
        // A near store responds sooner than a timer fires. With a slow one, renewals have no time to spare.
        let is_distant = (RENEWAL_BATCH_DELAY * 8..ctx.lease() / 20).contains(&self.last_duration);
        let pause = (self.last_duration / 8).min(LONGEST_FOLLOW_UP);
        self.follow_ups = 0;
        self.follow_ups_until = if is_distant { now + pause } else { now };
        let token = self.sample.token.max(header.token);
        self.sample = StoreSample { received: now, clock, header, token };
        for key in keys {
            let mut name = self.names.remove(&key).unwrap_or_default();
            let outcome = rows.remove(&key);
            let is_locked = matches!(outcome, Some(RowOutcome::Locked));
            self.on_outcome(ctx, store, began, key, &mut name, outcome);
            let is_open = !name.requests.is_empty();
            if is_open || name.known.is_some() {
                self.names.insert(key, name);
            }
            if is_open && is_locked {
                if self.locked.is_empty() {
                    self.locked_until = now + LOCKED_PAUSE;
                }
                self.locked.insert(key);
            } else if is_open {
                self.make_ready(key, now);
            }
        }
    }

    /// Starts a recovery if calls wait and the table may have lost writes.
    fn check_header(&mut self, ctx: &mut Context, now: Time, knows_leader: bool) {
        let header = self.sample.header.clone();
        match header.integrity {
            _ if !self.has_waiting_names() => {}
            Integrity::Intact => {}
            Integrity::OtherServer => {
                let access = Access::Record { name: LEADER.into(), write: None };
                self.send(ctx, now, access, RowsInFlight::Doubt(header, knows_leader));
            }
            Integrity::Lost => self.recover(ctx, now, header, ctx.lease()),
        }
    }

    /// Writes a header by which the store grants nothing for the time `needed`.
    fn recover(&mut self, ctx: &mut Context, now: Time, header: Header, needed: Duration) {
        let header = Header { token: self.sample.token, ..header };
        let request = RowRequest::Recover(header.recovering(needed, ctx.wall_micros(now)));
        self.send(ctx, now, Access::Rows(request), RowsInFlight::Recover);
    }

    /// Handles the result for one row: completes its requests, or leaves them for the next
    /// exchange.
    fn on_outcome(
        &mut self,
        ctx: &Context,
        store: &StoreState,
        began: Time,
        key: ClaimKey,
        name: &mut RowQueue,
        outcome: Option<RowOutcome>,
    ) {
        let now = self.sample.received;
        let sent = name.sent.take().unwrap_or(0);
        let mut results = match (outcome, name.draft.take()) {
            (
                Some(RowOutcome::Written(version)),
                Some(RowDraft { results, write: Some(new), .. }),
            ) => {
                let NewRow { token, content, .. } = new;
                let row = StoredRow { version, token, content, expired_for: Duration::ZERO };
                name.known = Some(KnownRow { row: Some(row), received: now });
                name.is_unsettled = false;
                results
            }
            (Some(RowOutcome::Found(row)), tried) => {
                // A wrong guess of a vacant row is no lost conflict, so it causes no notice.
                let has_lost = tried.is_some_and(|tried| !tried.is_guess);
                let Some(results) = self.apply_to_found(ctx, store, name, sent, row, has_lost)
                else {
                    return;
                };
                results
            }
            (Some(RowOutcome::NotMoved), _) => {
                return self.returned.extend(name.requests.drain(..).map(|request| (key, request)));
            }
            (Some(RowOutcome::Written(_) | RowOutcome::Locked) | None, _) => return,
        };
        for request in name.requests.drain(..sent) {
            self.follow_ups += usize::from(request.operation.is_end());
            let result = results.remove(&request.operation.caller).invariant("it was applied");
            self.responses.extend(result.map(|result| request.response(began, result)));
        }
        name.forget_row_unless_held(ctx);
    }

    /// Applies the first `sent` requests to a row that the store has returned, after a read or a wrong guess. Returns
    /// their results, or `None` if they need another exchange. `has_lost` is whether their write has lost a conflict.
    fn apply_to_found(
        &mut self,
        ctx: &Context,
        store: &StoreState,
        name: &mut RowQueue,
        sent: usize,
        row: Option<StoredRow>,
        has_lost: bool,
    ) -> Option<PagedMap<u64, Result<Verdict>>> {
        let now = self.sample.received;
        self.sample.token = self.sample.token.max(row.as_ref().map_or(0, |row| row.token));
        if self.sample.header.integrity != Integrity::Intact {
            return None; // the row may lack writes, so the requests wait for `check_header`
        }
        let is_free = row.as_ref().is_some_and(|row| row.content.value.is_empty());
        let known = &*name.known.insert(KnownRow { row, received: now });
        let requests = &mut name.requests[..sent];
        let draft = self.sample.apply(ctx, store, now, Some(known), requests, name.is_unsettled);
        if draft.write.is_none() {
            return Some(draft.results);
        }
        name.is_overtaken = is_free && !name.is_unsettled;
        if let Some(row) = known.row.as_ref().filter(|_| has_lost) {
            let notice = |request: &Request| request.conflict_notice(now, &row.content.value);
            self.responses.extend(requests.iter().filter_map(notice));
        }
        None
    }
}
