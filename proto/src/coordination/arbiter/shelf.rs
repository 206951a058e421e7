//! A record with registers. The hash of a name selects one of 32 such records, and each write removes the expired
//! registers of its record.

use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;

use base64ct::{Base64Unpadded, Encoding};

use super::budget::{self, Account, Delay, Demand};
use super::record::field;
use super::recovery::{RecordRecovery, token_above_lost};
use super::store::{LONGEST_TIMEOUT, ReadTime};
use crate::api::error::Result;
use crate::context::Context;
use crate::coordination::node_of;
use crate::coordination::register::{Content, LINGER};
use crate::coordination::tasks::encoding::{holder_of, is_vacant, token_of};
use crate::coordination::tasks::entry::LockEntry;
use crate::coordination::tasks::lock_rules::{awaits_holder, leaseholder};
use crate::coordination::tasks::operation::{Found, Operation, StoreState, Verdict};
use crate::coordination::tasks::registers::{Usage, full};
use crate::coordination::tasks::span::span_of;
use crate::coordination::tasks::summary::Summary;
use crate::support::paged::{PagedMap, PagedSet};
use crate::time::Time;
use crate::wire::ClaimKey;
use crate::wire::fields::Reader;
use crate::wire::registers::VALUE_BYTES;

pub(super) const SHELVES: u8 = 32;
/// Size of a row without its value.
const ROW_BYTES: usize = 34;
/// Size of a record's rows from which it takes no further register.
const FULL_BYTES: usize = 55_000;
/// Size of the rows of tasks that a record takes even if locks have filled it.
const TASK_RESERVE_BYTES: usize = 8000;
/// Maximum size of a record's rows, which leaves its registers space to grow. It is below 100 kB in base64.
const MAX_BYTES: usize = 74_000;
/// Time for which the expired lock of a living holder is kept, so that the holder goes first after an outage.
pub(super) const LONGEST_OUTAGE: Duration = Duration::from_secs(3600);

/// Size of the expired leases that a record keeps although their holders may have crashed.
const EXPIRED_BYTES: usize = 8000;
/// The same on Kubernetes, where each write pays for the whole record.
const KUBERNETES_EXPIRED_BYTES: usize = 600;

/// A register. Its times are milliseconds since the epoch, by the store's clock.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct ShelfRow {
    pub(super) held_until: u64,
    pub(super) kept_until: u64,
    pub(super) value: Arc<[u8]>,
}

/// The content of a record.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Shelf {
    /// Number of writes. It makes each value differ from the previous one.
    pub(super) writes: u64,
    /// The highest token that was granted. It outlasts the registers.
    pub(super) token: u64,
    pub(super) recovery: RecordRecovery,
    pub(super) account: Account,
    pub(super) rows: PagedMap<ClaimKey, ShelfRow>,
}

/// What an operation has done to a record.
pub(super) enum ShelfOutcome {
    Changed(Verdict),
    Unchanged(Result<Verdict>),
    Delayed(Delay),
}

pub(super) const fn index_of(key: ClaimKey) -> u8 {
    key[0] % SHELVES
}

pub(super) fn name_of(index: u8) -> Arc<str> {
    format!("tasks-{index:02}").into()
}

impl ShelfRow {
    /// Returns the row for a change from `old` to `new`, with its times converted to the store's clock. `expired_at`
    /// is the end of the old hold if that has expired. `is_holder` is whether the change grants or renews a hold.
    fn after_change(
        old: &Content,
        new: Content,
        expired_at: Option<u64>,
        is_holder: bool,
        time: ReadTime,
    ) -> Self {
        // A new span counts from the latest time that the clock can have. An unchanged one keeps
        // its end, or each write would prolong it by the uncertainty of the clock.
        let until = |span: Duration, before: Duration| match span {
            Duration::ZERO => 0,
            _ if span == before => (time.earliest + span).as_millis() as u64,
            _ => time.end_millis(span),
        };
        // A grant or renewal always starts a new span, even if its length equals what remains.
        let held_until = match expired_at {
            // The age of an expired lease decides about its reprieve, so the write of a waiter must keep it.
            Some(end) if new.held.is_zero() && Summary::of(&new.value).has_lease => end,
            _ => until(new.held, if is_holder { Duration::ZERO } else { old.held }),
        };
        let kept_until = until(new.kept, old.kept).max(held_until);
        Self { held_until, kept_until, value: new.value }
    }

    /// Returns the register with the times that remain at this reading of the store's clock.
    pub(super) fn content(&self, clock: Duration) -> Content {
        let left = |until: u64| Duration::from_millis(until).saturating_sub(clock);
        let value = Arc::clone(&self.value);
        Content { value, held: left(self.held_until), kept: left(self.kept_until) }
    }
}

/// Returns for how long a holder may still wait for a lost request. Its timeout doubles during an outage.
pub(super) fn holder_delay(expired_for: Duration) -> Duration {
    expired_for.saturating_mul(3).min(LONGEST_TIMEOUT)
}

impl Shelf {
    pub(super) fn contents(&self, time: ReadTime) -> impl Iterator<Item = (ClaimKey, Content)> {
        self.rows.iter().map(move |(key, row)| (*key, row.content(time.earliest)))
    }

    /// Removes the expired rows. A lock whose holder is due a reprieve stays for up to
    /// [`LONGEST_OUTAGE`].
    ///
    /// A node without peers that has seen no outage cannot tell whether the next caller has. So it also keeps the
    /// leases that have expired last, up to a size at which those of crashed holders do not fill the record.
    pub(super) fn remove_expired(&mut self, ctx: &Context, store: &StoreState, time: ReadTime) {
        let mut doubtful = Vec::new();
        self.rows.retain(|key, row| {
            let expired_for = time.earliest.checked_sub(Duration::from_millis(row.kept_until));
            let Some(age) = expired_for else { return true };
            if age >= LONGEST_OUTAGE {
                return false;
            }
            if awaits_holder(ctx, store, &row.value) {
                return true;
            }
            let is_doubtful = store.policy.lacks_peers && leaseholder(&row.value).is_some();
            if is_doubtful {
                doubtful.push((Reverse(row.held_until), *key, ROW_BYTES + row.value.len()));
            }
            is_doubtful
        });
        doubtful.sort_unstable();
        let most =
            if store.policy.is_kubernetes { KUBERNETES_EXPIRED_BYTES } else { EXPIRED_BYTES };
        let mut total = 0;
        for (_, key, bytes) in doubtful {
            total += bytes;
            if total > most {
                self.rows.remove(&key);
            }
        }
    }

    /// Makes the record grant nothing for the time `needed`. Returns whether it must be written.
    pub(super) fn recover(&mut self, time: ReadTime, needed: Duration, wall_micros: u64) -> bool {
        self.token = token_above_lost(self.token, needed, wall_micros);
        self.recovery.update(time, needed)
    }

    /// Makes removed tasks and all locks expire soon after their holds, including those that version 0.2.0 has
    /// stored for longer. Returns whether anything changed.
    pub(super) fn shorten_rows(&mut self, time: ReadTime) -> bool {
        let mut frees_capacity = false;
        let is_short_lived = |value: &[u8]| LockEntry::is_kind_of(value) || is_vacant(value);
        for row in self.rows.values_mut().filter(|row| is_short_lived(&row.value)) {
            let after_hold = row.held_until.saturating_add(LINGER.as_millis() as u64);
            let end = time.end_millis(LINGER).max(after_hold);
            frees_capacity |= end < row.kept_until;
            row.kept_until = row.kept_until.min(end);
        }
        frees_capacity
    }

    /// Shortens a hold that exceeds its [span](crate::coordination::tasks::span), because the clock was set back.
    /// Returns whether the record must be written.
    pub(super) fn limit_to_span(&mut self, key: ClaimKey, time: ReadTime) -> bool {
        let Some(row) = self.rows.get_mut(&key) else { return false };
        let Some(span) = span_of(&row.value) else { return false };
        // From any earlier time, the hold could end while its holder still counts on it.
        let end = ReadTime::exact(time.ceiling).end_millis(span);
        let is_prolonged = row.held_until > end;
        row.held_until = row.held_until.min(end);
        is_prolonged
    }

    /// Applies an operation. `admit` decides whether the budget allows new work. The times of a new content
    /// do not begin to elapse before the local time `basis`.
    pub(super) fn apply(
        &mut self,
        ctx: &mut Context,
        store: &StoreState,
        (key, operation): (ClaimKey, &Operation),
        basis: Time,
        time: ReadTime,
        admit: impl FnOnce(&mut Context, &mut Account, &Demand) -> Option<Delay>,
    ) -> ShelfOutcome {
        let row = self.rows.get(&key);
        let content = &row.map(|row| row.content(time.earliest)).unwrap_or_default();
        let held_until = row.map_or(Duration::MAX, |row| Duration::from_millis(row.held_until));
        let expired_for = time.earliest.saturating_sub(held_until);
        let expired_at = row.filter(|_| content.held.is_zero()).map(|row| row.held_until);
        let found = Found {
            content,
            basis,
            least_token: self.token.saturating_add(1).max(time.reported.as_micros() as u64),
            recovery: self.recovery.left(time),
            holder_delay: holder_delay(expired_for),
            is_long_expired: expired_for > LONGEST_OUTAGE,
            own_delay: Duration::ZERO,
            store: Some(store),
        };
        let (new, verdict) = match operation.apply(ctx, found) {
            Ok((Some(new), verdict)) => (new, verdict),
            unchanged => return ShelfOutcome::Unchanged(unchanged.map(|(_, verdict)| verdict)),
        };
        let (others, size) = (self.usage_without(key), ROW_BYTES + new.value.len());
        let row_bytes = others.total() + size;
        // The names and queues of locks must not take the space that tasks need to grow.
        // The reserve is enough for 20 to 50 tasks in each of the 32 records.
        let is_queued = matches!(verdict, Verdict::Queued { .. });
        let adds_register_or_waiter =
            is_vacant(&content.value) || (is_queued && new.value.len() > content.value.len());
        // Locks must not keep a job from starting, by their size or by their rate.
        let starts_job = operation.is_for_job() && !is_queued;
        let lacks_capacity = adds_register_or_waiter
            && !starts_job
            && !others.fits(&new.value, size, FULL_BYTES, TASK_RESERVE_BYTES);
        if row_bytes > MAX_BYTES || lacks_capacity {
            return ShelfOutcome::Unchanged(Err(full()));
        }
        let is_holder = matches!(verdict, Verdict::Held { .. });
        // A caller that the register names has paid, even if the response was lost.
        if operation.is_seeking() && holder_of(&content.value) != Some(operation.caller) {
            let of_lock = if is_queued { budget::WAITERS } else { budget::LOCKS };
            let allowance =
                if operation.is_for_task() || starts_job { budget::TASKS } else { of_lock };
            let holders = if is_holder { self.holders_with(operation.caller, time) } else { 0 };
            let demand = Demand { allowance, clock: time.reported, row_bytes, holders };
            if let Some(delay) = admit(ctx, &mut self.account, &demand) {
                return ShelfOutcome::Delayed(delay);
            }
        }
        let row = ShelfRow::after_change(content, new, expired_at, is_holder, time);
        self.token = self.token.max(token_of(&row.value).unwrap_or(0));
        self.rows.insert(key, row);
        ShelfOutcome::Changed(verdict)
    }

    pub(super) fn fits(&self) -> bool {
        self.rows.values().map(|row| ROW_BYTES + row.value.len()).sum::<usize>() <= MAX_BYTES
    }

    /// Returns the size of all other rows, by their kind.
    fn usage_without(&self, key: ClaimKey) -> Usage {
        let mut usage = Usage::default();
        for (_, row) in self.rows.iter().filter(|(other, _)| **other != key) {
            *usage.of_kind(&row.value) += ROW_BYTES + row.value.len();
        }
        usage
    }

    /// Returns the number of nodes that hold a register, including that of `caller`.
    fn holders_with(&self, caller: u64, time: ReadTime) -> usize {
        let now_millis = time.earliest.as_millis() as u64;
        let held = self.rows.values().filter(|row| row.held_until > now_millis);
        let mut nodes = PagedSet::new();
        nodes.insert(node_of(caller));
        nodes.extend(held.filter_map(|row| holder_of(&row.value)).map(node_of));
        nodes.len()
    }

    /// Returns the text of the record. Each row has its key, its two times as u64, and its value with a u16 length.
    pub(super) fn encode(&self) -> String {
        let mut bytes = Vec::new();
        for (key, row) in &self.rows {
            bytes.extend(key);
            bytes.extend(row.held_until.to_le_bytes());
            bytes.extend(row.kept_until.to_le_bytes());
            bytes.extend((row.value.len() as u16).to_le_bytes());
            bytes.extend(&*row.value);
        }
        let (count, rows) = (self.rows.len(), Base64Unpadded::encode_string(&bytes));
        let token = if self.token == 0 { String::new() } else { format!(" token={}", self.token) };
        let (writes, account) = (self.writes, self.account.encode());
        let recovery = self.recovery.encode();
        format!("format=1 writes={writes}{token}{account}{recovery} count={count} rows={rows}")
    }

    /// Returns `None` if the text is malformed, or of a later format.
    pub(super) fn decode(text: &str) -> Option<Self> {
        field(text, "format").filter(|format| *format == "1")?;
        let bytes = Base64Unpadded::decode_vec(field(text, "rows")?).ok()?;
        let (mut rest, mut rows) = (&*bytes, PagedMap::new());
        while let Some((key, row)) = rest.split_first_chunk() {
            let mut row = Reader::new(row);
            let (held_until, kept_until) = (row.u64().ok()?, row.u64().ok()?);
            let length = usize::from(row.u16().ok()?);
            let value = row.bytes(length).ok().filter(|_| length <= VALUE_BYTES)?;
            rest = row.rest();
            rows.insert(*key, ShelfRow { held_until, kept_until, value: value.into() });
        }
        let is_whole = rest.is_empty() && field(text, "count")?.parse() == Ok(rows.len());
        let writes = field(text, "writes")?.parse().ok()?;
        let token = field(text, "token").unwrap_or("0").parse().ok()?;
        let recovery = RecordRecovery::decode(text)?;
        is_whole.then(|| Self { writes, token, recovery, account: Account::decode(text), rows })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_has_the_documented_text_and_a_part_of_it_is_rejected() {
        let row = ShelfRow { held_until: 2, kept_until: 3, value: [4, 5].into() };
        let shelf =
            Shelf { writes: 9, rows: [([1; 16], row)].into_iter().collect(), ..Shelf::default() };
        let text =
            "format=1 writes=9 count=1 rows=AQEBAQEBAQEBAQEBAQEBAQIAAAAAAAAAAwAAAAAAAAACAAQF";
        assert_eq!((&*shelf.encode(), Shelf::decode(text)), (text, Some(shelf)));
        assert!((0..text.len()).all(|length| Shelf::decode(&text[..length]).is_none()));
    }
}
