//! Registers that the store holds. The hash of a name selects one of 32 records, and each write removes the expired
//! registers of its record. All requests of a node that concern one record share its reads and writes.
//!
//! Holds expire by the store's clock. A holder counts from the moment at which it sent the read of that clock.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use base64ct::{Base64Unpadded, Encoding};

use super::record::field;
use super::store::{Lane, RecordWrite, Snapshot, StoreResponse};
use crate::api::error::{Error, ErrorCode, Result};
use crate::api::task::TaskRecord;
use crate::context::Context;
use crate::ids::Ticket;
use crate::invariant::Invariant;
use crate::register::Content;
use crate::tasks::operation::{Found, Verdict, task_record};
use crate::tasks::registers::{Finding, Request, Response, full};
use crate::time::Time;
use crate::wire::ClaimKey;
use crate::wire::tasks::VALUE_BYTES;

const SHELVES: u8 = 32;
/// Size of a row without its value.
const ROW_BYTES: usize = 34;
/// Size of a record's rows from which it takes no further register.
const FULL_BYTES: usize = 55_000;
/// Maximum size of a record's rows, which leaves its registers space to grow. It is below 100 kB in base64.
const MOST_BYTES: usize = 74_000;
/// Bounds of the pause after a conflict or a failure. It doubles each time.
const FIRST_PAUSE: Duration = Duration::from_millis(4);
const LONGEST_PAUSE: Duration = Duration::from_millis(500);

/// A register. Its times are milliseconds since the epoch, by the store's clock.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Row {
    held_until: u64,
    kept_until: u64,
    value: Arc<[u8]>,
}

/// The content of a record.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
struct Shelf {
    /// Number of writes. It makes each value differ from the previous one.
    writes: u64,
    rows: BTreeMap<ClaimKey, Row>,
}

#[derive(Default)]
struct Queue {
    requests: Vec<(ClaimKey, Request)>,
    not_before: Time,
    pause: Duration,
}

/// The request to the store that is in flight.
enum InFlight {
    Read(u8),
    /// The results by caller if the write succeeds, and the start of its read.
    Write(u8, BTreeMap<u64, Result<Verdict>>, Time),
}

/// The reads of all records for the list of tasks.
#[derive(Default)]
struct Listing {
    tickets: Vec<Ticket>,
    next: u8,
    tasks: Vec<TaskRecord>,
}

#[derive(Default)]
pub(super) struct StoreRegisters {
    pub(super) lane: Lane,
    /// Only records with requests have a queue.
    queues: BTreeMap<u8, Queue>,
    in_flight: Option<InFlight>,
    listing: Listing,
    pub(super) responses: VecDeque<Response>,
    pub(super) findings: VecDeque<(Ticket, Result<Finding>)>,
}

impl StoreRegisters {
    pub(super) fn submit(&mut self, now: Time, key: ClaimKey, request: Request) {
        let queue = self.queues.entry(key[0] % SHELVES).or_default();
        if queue.requests.is_empty() || request.operation.is_urgent() {
            (queue.not_before, queue.pause) = (now, Duration::ZERO);
        }
        queue.requests.push((key, request));
    }

    pub(super) fn cancel(&mut self, key: ClaimKey, caller: u64) -> bool {
        if let Some(InFlight::Write(_, results, _)) = &mut self.in_flight {
            results.remove(&caller);
        }
        let Some(queue) = self.queues.get_mut(&(key[0] % SHELVES)) else { return false };
        let mut removed = queue.requests.extract_if(.., |(_, it)| it.operation.caller == caller);
        removed.next().is_some_and(|(_, request)| request.has_written)
    }

    pub(super) fn list(&mut self, ticket: Ticket) {
        self.listing.tickets.push(ticket);
    }

    pub(super) const fn listings(&self) -> usize {
        self.listing.tickets.len()
    }

    /// Reads the record whose turn it is. Returns the time of the next thing to do.
    pub(super) fn update(&mut self, ctx: &mut Context, now: Time, may_decide: bool) -> Time {
        self.queues.retain(|_, queue| !queue.requests.is_empty());
        let ready_at = self.lane.ready_at(FIRST_PAUSE * 25, LONGEST_PAUSE);
        let turn = |(index, queue): (&u8, &Queue)| {
            let is_urgent = queue.requests.iter().any(|(_, it)| it.operation.is_urgent());
            (queue.not_before.max(now), !is_urgent, queue.not_before, *index)
        };
        let first = self.queues.iter().filter(|_| may_decide).map(turn).min();
        let listed = (self.listings() > 0).then_some((now, true, now, self.listing.next));
        let Some((due, .., index)) = first.into_iter().chain(listed).min() else {
            self.lane.clear_failure();
            return if self.queues.is_empty() { Time::NEVER } else { now + LONGEST_PAUSE };
        };
        if now < due.max(ready_at) {
            return due.max(ready_at);
        }
        self.send(ctx, now, index, None);
        self.in_flight = Some(InFlight::Read(index));
        Time::NEVER
    }

    fn send(&mut self, ctx: &mut Context, now: Time, index: u8, write: Option<RecordWrite>) {
        self.lane.send(now, ctx.next_token(), ctx.settings.leader_lease(), name_of(index), write);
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
        match (self.in_flight.take().invariant("a response has a request"), response) {
            (Some(InFlight::Read(index)), StoreResponse::Read(snapshot)) => {
                self.on_read(ctx, began, now, index, may_decide, snapshot);
            }
            (Some(InFlight::Write(index, results, basis)), StoreResponse::Written(_)) => {
                self.complete(now, index, results, basis);
            }
            (Some(InFlight::Read(index) | InFlight::Write(index, ..)), _) => {
                self.back_off(ctx, now, index);
            }
            (None, _) => {}
        }
    }

    fn back_off(&mut self, ctx: &mut Context, now: Time, index: u8) {
        if let Some(failure) = self.lane.failure() {
            let error =
                Error::new(ErrorCode::Timeout, format!("the arbiter has failed: {failure}"));
            let tickets = std::mem::take(&mut self.listing).tickets;
            self.findings.extend(tickets.into_iter().map(|ticket| (ticket, Err(error.clone()))));
        }
        let Some(queue) = self.queues.get_mut(&index) else { return };
        let is_urgent = queue.requests.iter().any(|(_, it)| it.operation.is_urgent());
        let longest = if is_urgent { LONGEST_PAUSE / 10 } else { LONGEST_PAUSE };
        queue.pause = (queue.pause * 2).clamp(FIRST_PAUSE, longest);
        queue.not_before = now + Duration::from_micros(ctx.below(queue.pause.as_micros() as u64));
    }

    fn complete(
        &mut self,
        now: Time,
        index: u8,
        mut results: BTreeMap<u64, Result<Verdict>>,
        basis: Time,
    ) {
        let Some(queue) = self.queues.get_mut(&index) else { return };
        (queue.not_before, queue.pause) = (now, Duration::ZERO);
        queue.requests.retain(|(_, request)| {
            let result = results.remove(&request.operation.caller);
            result.map(|result| self.responses.push_back(request.response(basis, result))).is_none()
        });
    }

    fn on_read(
        &mut self,
        ctx: &mut Context,
        began: Time,
        now: Time,
        index: u8,
        may_decide: bool,
        snapshot: Snapshot,
    ) {
        let record = snapshot.record.as_ref();
        let Some(mut shelf) = record.map_or(Some(Shelf::default()), |it| Shelf::decode(&it.value))
        else {
            let name = name_of(index);
            let reason = format!(
                "its record {name} is damaged, or needs a later version of seafoam; deleting it forgets \
                 its tasks and locks"
            );
            self.lane.fail(&reason, false);
            return self.back_off(ctx, now, index);
        };
        shelf.rows.retain(|_, row| u128::from(row.kept_until) > snapshot.clock.as_millis());
        if self.listings() > 0 && self.listing.next == index {
            self.add_to_listing(ctx, &shelf, snapshot.clock);
        }
        let Some(queue) = self.queues.get_mut(&index).filter(|_| may_decide) else { return };
        let (mut results, mut writes) = (BTreeMap::new(), false);
        for (key, request) in &mut queue.requests {
            let result = shelf.apply(ctx, *key, request, began, &snapshot);
            writes |= request.has_written;
            results.insert(request.operation.caller, result);
        }
        if !writes {
            return self.complete(now, index, results, began);
        }
        shelf.writes += 1;
        let expected = snapshot.record.map(|record| record.version);
        self.send(
            ctx,
            now,
            index,
            Some(RecordWrite { expected, value: shelf.encode(), holder: None }),
        );
        self.in_flight = Some(InFlight::Write(index, results, began));
    }

    fn add_to_listing(&mut self, ctx: &Context, shelf: &Shelf, clock: Duration) {
        let contents = shelf.rows.values().map(|row| row.content(clock));
        self.listing.tasks.extend(contents.filter_map(|content| task_record(ctx, &content)));
        self.listing.next += 1;
        if self.listing.next == SHELVES {
            let Listing { tickets, tasks, .. } = std::mem::take(&mut self.listing);
            let finding = Finding::of_tasks(tasks);
            self.findings.extend(tickets.into_iter().map(|ticket| (ticket, Ok(finding.clone()))));
        }
    }
}

fn name_of(index: u8) -> Arc<str> {
    format!("tasks-{index:02}").into()
}

impl Row {
    fn content(&self, clock: Duration) -> Content {
        let left = |until: u64| Duration::from_millis(until).saturating_sub(clock);
        let value = Arc::clone(&self.value);
        Content { value, held: left(self.held_until), kept: left(self.kept_until) }
    }
}

impl Shelf {
    /// Applies a request, and marks it as written if it changes anything.
    fn apply(
        &mut self,
        ctx: &Context,
        key: ClaimKey,
        request: &mut Request,
        basis: Time,
        &Snapshot { clock, clock_resolution, .. }: &Snapshot,
    ) -> Result<Verdict> {
        let content = &self.rows.get(&key).map(|row| row.content(clock)).unwrap_or_default();
        let found = Found { content, basis, least_token: clock.as_micros() as u64 };
        let (change, verdict) = request.operation.apply(ctx, found)?;
        let Some(new) = change else { return Ok(verdict) };
        let others = self.rows.iter().filter(|(other, _)| **other != key);
        let bytes: usize = others.map(|(_, row)| ROW_BYTES + row.value.len()).sum();
        if bytes + ROW_BYTES + new.value.len()
            > if content.value.is_empty() { FULL_BYTES } else { MOST_BYTES }
        {
            return Err(full());
        }
        // The clock was rounded down. A time that only counts on must not gain the resolution again.
        let until = |time: Duration, before: Duration| match time {
            Duration::ZERO => 0,
            _ if time == before => (clock + time).as_millis() as u64,
            _ => (clock + clock_resolution + time).as_micros().div_ceil(1000) as u64,
        };
        let is_holder = matches!(verdict, Verdict::Held { .. });
        let held_until = until(new.held, if is_holder { Duration::ZERO } else { content.held });
        let kept_until = until(new.kept, content.kept);
        self.rows.insert(key, Row { held_until, kept_until, value: new.value });
        request.has_written = true;
        Ok(verdict)
    }

    fn encode(&self) -> String {
        let mut bytes = Vec::new();
        for (key, row) in &self.rows {
            bytes.extend(key);
            bytes.extend(row.held_until.to_le_bytes());
            bytes.extend(row.kept_until.to_le_bytes());
            bytes.extend((row.value.len() as u16).to_le_bytes());
            bytes.extend(&*row.value);
        }
        let (count, rows) = (self.rows.len(), Base64Unpadded::encode_string(&bytes));
        format!("format=1 writes={} count={count} rows={rows}", self.writes)
    }

    /// Returns `None` if the text is malformed, or of a later format.
    fn decode(text: &str) -> Option<Self> {
        field(text, "format").filter(|format| *format == "1")?;
        let bytes = Base64Unpadded::decode_vec(field(text, "rows")?).ok()?;
        let (mut rest, mut rows) = (&*bytes, BTreeMap::new());
        while let Some((key, row)) = rest.split_first_chunk() {
            let (held_until, row) = row.split_first_chunk()?;
            let (kept_until, row) = row.split_first_chunk()?;
            let (length, row) = row.split_first_chunk()?;
            let length =
                Some(usize::from(u16::from_le_bytes(*length))).filter(|it| *it <= VALUE_BYTES)?;
            let value;
            (value, rest) = row.split_at_checked(length)?;
            let [held_until, kept_until] =
                [held_until, kept_until].map(|it| u64::from_le_bytes(*it));
            rows.insert(*key, Row { held_until, kept_until, value: value.into() });
        }
        let is_whole = rest.is_empty() && field(text, "count")?.parse() == Ok(rows.len());
        Some(Self { writes: field(text, "writes")?.parse().ok()?, rows }).filter(|_| is_whole)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_has_the_documented_text_and_a_part_of_it_is_rejected() {
        let row = Row { held_until: 2, kept_until: 3, value: [4, 5].into() };
        let shelf = Shelf { writes: 9, rows: BTreeMap::from([([1; 16], row)]) };
        let text =
            "format=1 writes=9 count=1 rows=AQEBAQEBAQEBAQEBAQEBAQIAAAAAAAAAAwAAAAAAAAACAAQF";
        assert_eq!((&*shelf.encode(), Shelf::decode(text)), (text, Some(shelf)));
        assert!((0..text.len()).all(|length| Shelf::decode(&text[..length]).is_none()));
    }
}
