//! Merges the file `claims` of a node that 0.6.0 or an earlier release has run on one machine into records.
//!
//! Several nodes had copies of a claim, and their files arrive at different times. So each record has a *ledger*, in the
//! format of a record with claims, that lists what it has received. No row is imported twice, and a claim that an
//! operator has released stays free.

use std::sync::Arc;
use std::time::Duration;

use super::LEADER;
use super::bucket::{self, Bucket, BucketRow, ROWS};
use super::record::LeaderRecord;
use super::shelf::{self, Shelf, ShelfRow};
use crate::coordination::tasks::encoding::token_of;
use crate::coordination::tasks::entry::TaskEntry;
use crate::hash;
use crate::support::paged::PagedMap;
use crate::wire::registers::RegisterRow;
use crate::wire::{ClaimKey, ClaimRow};

/// Time by which the expiries of two copies of a row can differ, in milliseconds.
const COPY_SKEW_MILLIS: u64 = 5000;

/// The rows of a file that belong into one record.
#[derive(Debug)]
pub struct RecordImport {
    /// The name of that record.
    pub name: Arc<str>,
    rows: Rows,
    /// When the file was read, in milliseconds since the epoch.
    now_millis: u64,
}

#[derive(Debug)]
enum Rows {
    /// The expiry of each claim.
    Claims(PagedMap<ClaimKey, u64>),
    Registers(PagedMap<ClaimKey, ShelfRow>),
    /// The last term of a leader.
    Term(u64),
}

/// The new values of a record and its ledger. The record must be written first.
#[derive(Debug, PartialEq, Eq)]
pub struct Merged {
    /// The value of the record.
    pub record: String,
    /// The value of the ledger, if the record needs one.
    pub ledger: Option<String>,
}

impl RecordImport {
    /// Sorts the rows of a file by their records. Their times count from `now_millis`.
    #[must_use]
    pub fn of_rows(claims: &[ClaimRow], registers: &[RegisterRow], now_millis: u64) -> Vec<Self> {
        let end = |left: Duration| match left {
            Duration::ZERO => 0,
            _ => now_millis.saturating_add(left.as_millis() as u64),
        };
        // A later line replaces an earlier one, even if it removes the row.
        let claims: PagedMap<_, _> = claims.iter().map(|row| (row.id, row.remaining)).collect();
        let mut buckets = PagedMap::<u8, PagedMap<ClaimKey, u64>>::new();
        // A mere vote counts as a win, because its caller may have learned that it won.
        for (id, left) in claims.iter().filter(|(_, left)| !left.is_zero()) {
            let expires = buckets.get_or_default(bucket::index_of(&id.key)).get_or_default(id.key);
            *expires = end(*left).max(*expires);
        }
        let mut shelves = PagedMap::<u8, PagedMap<ClaimKey, ShelfRow>>::new();
        for row in registers.iter().filter(|row| !row.state.content.value.is_empty()) {
            let content = &row.state.content;
            let (held_until, kept_until) = (end(content.held), end(content.kept));
            let imported = ShelfRow { held_until, kept_until, value: Arc::clone(&content.value) };
            shelves.get_or_default(shelf::index_of(row.key)).insert(row.key, imported);
        }
        let buckets = buckets
            .iter()
            .map(|(index, rows)| (bucket::name_of(*index), Rows::Claims(rows.clone())));
        let shelves = shelves
            .iter()
            .map(|(index, rows)| (shelf::name_of(*index), Rows::Registers(rows.clone())));
        buckets.chain(shelves).map(|(name, rows)| Self { name, rows, now_millis }).collect()
    }

    /// Returns the import that makes later terms exceed this one.
    #[must_use]
    pub fn of_term(term: u64) -> Self {
        Self { name: LEADER.into(), rows: Rows::Term(term), now_millis: 0 }
    }

    /// Merges the rows into the values of the record and its ledger. Returns `None` if they add nothing.
    ///
    /// # Errors
    /// One of the values is damaged, or the rows do not fit.
    pub fn merge(
        &self,
        record: Option<&str>,
        ledger: Option<&str>,
    ) -> Result<Option<Merged>, String> {
        let damaged =
            || format!("the record {} is damaged, or needs a later version of seafoam", self.name);
        let bucket = |value: Option<&str>| value.map_or(Some(Bucket::default()), Bucket::decode);
        let mut ledger = Ledger::new(bucket(ledger).ok_or_else(damaged)?, self.now_millis);
        let (value, fits) = match &self.rows {
            Rows::Claims(rows) => {
                let mut bucket = bucket(record).ok_or_else(damaged)?;
                self.merge_claims(&mut bucket, rows, &mut ledger);
                (ledger.has_grown.then(|| bucket.encode()), bucket.rows.len() <= ROWS)
            }
            Rows::Registers(rows) => {
                let shelf = record.map_or(Some(Shelf::default()), Shelf::decode);
                let mut shelf = shelf.ok_or_else(damaged)?;
                let token = shelf.token;
                self.merge_registers(&mut shelf, rows, &mut ledger);
                ((ledger.has_grown || shelf.token > token).then(|| shelf.encode()), shelf.fits())
            }
            Rows::Term(term) => (raise_term(record, *term), true),
        };
        if !fits {
            return Err(format!(
                "the record {} is full: wait until some of its names have expired",
                self.name
            ));
        }
        Ok(value.map(|record| Merged { record, ledger: ledger.encode() }))
    }

    fn merge_claims(
        &self,
        bucket: &mut Bucket,
        rows: &PagedMap<ClaimKey, u64>,
        ledger: &mut Ledger,
    ) {
        bucket.writes += 1;
        bucket.rows.retain(|_, row| row.expires > self.now_millis);
        for (key, expires) in rows.iter().filter(|(key, expires)| ledger.add(**key, **expires)) {
            // A call that has yet to confirm its row loses, unless it has won already.
            let expires = bucket.rows.get(key).map_or(0, |row| row.expires).max(*expires);
            bucket.rows.insert(*key, BucketRow { expires, caller: None });
        }
    }

    fn merge_registers(
        &self,
        shelf: &mut Shelf,
        rows: &PagedMap<ClaimKey, ShelfRow>,
        ledger: &mut Ledger,
    ) {
        shelf.writes += 1;
        for (key, row) in rows {
            // Tokens must rise even if the register has expired.
            shelf.token = shelf.token.max(token_of(&row.value).unwrap_or(0));
            // Copies of a register can have different values, each of which counts.
            let id = u128::from_le_bytes(*key) ^ u128::from(hash::checksum(&row.value));
            if row.kept_until > self.now_millis && ledger.add(id.to_le_bytes(), row.kept_until) {
                let merged = shelf.rows.get(key).map(|present| self.merge_register(present, row));
                shelf.rows.insert(*key, merged.unwrap_or_else(|| row.clone()));
            }
        }
    }

    /// Returns the newer of two rows. A task keeps the occurrences that either has decided.
    fn merge_register(&self, present: &ShelfRow, imported: &ShelfRow) -> ShelfRow {
        let age = |row: &ShelfRow| (token_of(&row.value), row.kept_until);
        // A hold of the store may have a living holder. That of a file has none, so it can yield to its own end.
        let is_held = present.held_until > self.now_millis && age(present).0 != age(imported).0;
        let (newer, older) = if is_held || age(present) > age(imported) {
            (present, imported)
        } else {
            (imported, present)
        };
        let (Ok(mut task), Ok(other)) =
            (TaskEntry::decode(&newer.value), TaskEntry::decode(&older.value))
        else {
            return newer.clone();
        };
        task.undecided.intersect(&other.undecided);
        // The function of a reserved attempt may have been called.
        if let Some(attempt) =
            other.reserved.filter(|attempt| !attempt.is_extra && other.token != task.token)
        {
            task.undecided.remove(attempt.scheduled);
        }
        let (record, other) = (&mut task.record, other.record);
        record.last_success_millis = record.last_success_millis.max(other.last_success_millis);
        record.last_failure_millis = record.last_failure_millis.max(other.last_failure_millis);
        record.last_missed_millis = record.last_missed_millis.max(other.last_missed_millis);
        record.missed = record.missed.max(other.missed);
        ShelfRow {
            value: task.encode(),
            kept_until: newer.kept_until.max(older.kept_until),
            ..*newer
        }
    }
}

/// Returns the record `leader` with this term, unless its own is as high. A record with a holder stays as it is, because
/// its term is in use already.
fn raise_term(record: Option<&str>, term: u64) -> Option<String> {
    let mut record = LeaderRecord::decode(record?)?;
    let is_lower = record.entry.owner.is_none() && record.entry.term < term;
    record.entry.term = term;
    is_lower.then(|| record.encode())
}

/// The rows that a record has received, and their expiries.
struct Ledger {
    bucket: Bucket,
    has_grown: bool,
}

impl Ledger {
    fn new(mut bucket: Bucket, now_millis: u64) -> Self {
        bucket.rows.retain(|_, row| row.expires > now_millis);
        bucket.writes += 1;
        Self { bucket, has_grown: false }
    }

    /// Returns whether a row is new. A claim that expires much later than before was won again, after a rollback.
    fn add(&mut self, id: ClaimKey, expires: u64) -> bool {
        let known = self.bucket.rows.get(&id);
        let is_new = known.is_none_or(|row| expires > row.expires.saturating_add(COPY_SKEW_MILLIS));
        // A full ledger lets a row be imported again, which can only repeat a claim.
        if is_new && self.bucket.rows.len() < ROWS {
            self.bucket.rows.insert(id, BucketRow { expires, caller: None });
        }
        self.has_grown |= is_new;
        is_new
    }

    fn encode(&self) -> Option<String> {
        self.has_grown.then(|| self.bucket.encode())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::coordination::arbiter::first_record;
    use crate::coordination::register::{Content, RegisterState};
    use crate::coordination::tasks::entry::{Attempt, LockEntry, LockState};
    use crate::wire::RowId;

    const NOW: u64 = 1_800_000_000_000;
    const HOUR: u64 = 3_600_000;
    const KEY: ClaimKey = [7; 16];

    /// One record and its ledger.
    #[derive(Default)]
    struct Stored {
        record: Option<String>,
        ledger: Option<String>,
    }

    impl Stored {
        /// Returns whether anything was written.
        fn import(&mut self, claims: &[ClaimRow], registers: &[RegisterRow]) -> bool {
            let imports = RecordImport::of_rows(claims, registers, NOW);
            let merge = |import: &RecordImport| {
                import.merge(self.record.as_deref(), self.ledger.as_deref()).unwrap()
            };
            let Some(Merged { record, ledger }) = imports.first().and_then(merge) else {
                return false;
            };
            (self.record, self.ledger) = (Some(record), ledger.or(self.ledger.take()));
            true
        }

        fn claim(&self) -> Option<BucketRow> {
            Bucket::decode(self.record.as_ref()?).unwrap().rows.get(&KEY).copied()
        }

        fn shelf(&self) -> Shelf {
            Shelf::decode(self.record.as_ref().unwrap()).unwrap()
        }

        fn value(&self) -> Arc<[u8]> {
            Arc::clone(&self.shelf().rows.get(&KEY).unwrap().value)
        }
    }

    fn claim(caller: u64, millis: u64) -> ClaimRow {
        ClaimRow {
            id: RowId { key: KEY, caller },
            attempt: 0,
            remaining: Duration::from_millis(millis),
        }
    }

    fn register(value: Arc<[u8]>, held: u64, kept: u64) -> [RegisterRow; 1] {
        let [held, kept] = [held, kept].map(Duration::from_millis);
        let state =
            RegisterState { content: Content { value, held, kept }, ..RegisterState::default() };
        [RegisterRow { key: KEY, state }]
    }

    fn task(token: u64, times: &[u64]) -> Arc<[u8]> {
        let mut entry = TaskEntry::default();
        entry.record.name = "report".into();
        for scheduled in times.iter().copied() {
            entry.reserve(1, token, Attempt { scheduled, number: 1, is_extra: false });
            entry.confirm(scheduled, "a".into(), "host".into());
        }
        entry.encode()
    }

    fn lock(token: u64) -> Arc<[u8]> {
        LockEntry { token, state: LockState::Timed, ..LockEntry::default() }.encode()
    }

    #[test]
    fn a_claim_keeps_its_expiry_unless_a_later_line_has_removed_it() {
        let mut stored = Stored::default();
        assert!(!stored.import(&[claim(1, HOUR), claim(1, 0)], &[]));
        assert!(stored.import(&[claim(1, 2 * HOUR), claim(RowId::TAKEN, HOUR), claim(1, 0)], &[]));
        assert_eq!(stored.claim(), Some(BucketRow { expires: NOW + HOUR, caller: None }));
    }

    #[test]
    fn a_released_claim_returns_only_if_it_was_won_again() {
        let mut stored = Stored::default();
        stored.import(&[claim(RowId::TAKEN, HOUR)], &[]);
        stored.record = Some(Bucket::default().encode());
        assert!(!stored.import(&[claim(RowId::TAKEN, HOUR + 20)], &[]), "the copy of another node");
        assert!(stored.import(&[claim(RowId::TAKEN, 2 * HOUR)], &[]));
        assert_eq!(stored.claim().unwrap().expires, NOW + 2 * HOUR);
    }

    #[test]
    fn a_task_keeps_the_occurrences_of_both_sides_and_the_later_run() {
        for order in [[0, 1], [1, 0]] {
            let (mut stored, values) =
                (Stored::default(), [task(5, &[100, 300]), task(6, &[200, 500])]);
            assert!(
                order.iter().all(
                    |index| stored.import(&[], &register(Arc::clone(&values[*index]), 0, HOUR))
                )
            );
            let entry = TaskEntry::decode(&stored.value()).unwrap();
            let open: Vec<_> =
                (1..=6).filter(|time| entry.undecided.contains(time * 100)).collect();
            assert_eq!((open, entry.token, stored.shelf().token), (vec![4, 6], 6, 6));
        }
    }

    #[test]
    fn a_hold_of_the_store_stays_and_later_tokens_exceed_even_expired_ones() {
        let mut stored = Stored::default();
        stored.import(&[], &register(lock(5), HOUR, HOUR));
        assert_eq!(stored.shelf().rows.get(&KEY).unwrap().held_until, NOW + HOUR);
        stored.import(&[], &register(lock(6), 0, HOUR));
        stored.import(&[], &register(lock(9), 0, 0));
        assert_eq!((stored.value(), stored.shelf().token), (lock(5), 9));
        assert!(!stored.import(&[], &register(lock(9), 0, 0)));
    }

    #[test]
    fn the_term_only_rises() {
        let merge =
            |term| RecordImport::of_term(term).merge(Some(&first_record(7).1), None).unwrap();
        assert_eq!(merge(7), None);
        assert_eq!(merge(8), Some(Merged { record: first_record(8).1, ledger: None }));
    }

    #[test]
    fn a_damaged_record_is_not_replaced() {
        let imports = RecordImport::of_rows(&[claim(1, HOUR)], &[], NOW);
        assert!(imports[0].merge(Some("format=2"), None).is_err());
    }
}
