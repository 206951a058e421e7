//! Claims that are rows. The rules of claims see a [`Bucket`] that has only the names of their calls.

use std::sync::Arc;
use std::time::Duration;

use super::table::{Exchange, NewRow, RowAccess, RowOutcome, RowRequest, RowResponse};
use crate::coordination::arbiter::bucket::{Bucket, BucketRow, index_of, name_of};
use crate::coordination::arbiter::store::ReadTime;
use crate::coordination::register::{Content, LINGER};
use crate::coordination::times::CLOCK_RATE_DIVISOR;
use crate::support::paged::{PagedMap, PagedSet};
use crate::time::Time;
use crate::wire::ClaimKey;

/// Stands for a removed claim. Its row is not vacant, so a late write of a failed call cannot succeed.
const REMOVED: BucketRow = BucketRow { expires: 0, caller: None };

/// Maximum uncertainty of an estimate of the store's clock. A claim can last longer by this time.
const CLOCK_UNCERTAINTY: Duration = Duration::from_millis(250);
/// Maximum time by which the store's clock may have passed its estimate when a write that rests on it takes effect.
const GUESS_LIFETIME: Duration = Duration::from_secs(1);

/// The store's clock at some time during a request.
#[derive(Clone, Copy)]
pub(in crate::coordination::arbiter) struct ClockSample {
    pub(in crate::coordination::arbiter) clock: Duration,
    pub(in crate::coordination::arbiter) sent: Time,
    pub(in crate::coordination::arbiter) received: Time,
}

impl ClockSample {
    /// Returns the bounds of the store's clock now, with a margin for clock rates, unless they are too far apart.
    pub(in crate::coordination::arbiter) fn estimate(self, now: Time) -> Option<ReadTime> {
        let (least, most) = (now.since(self.received), now.since(self.sent));
        let earliest = self.clock + (least - least / CLOCK_RATE_DIVISOR);
        let latest = self.clock + most + most / CLOCK_RATE_DIVISOR;
        let time = ReadTime { reported: earliest, earliest, latest, ceiling: latest };
        (latest <= earliest + CLOCK_UNCERTAINTY).then_some(time)
    }
}

/// The rows that a node has read. A write assumes that all others are vacant.
pub(crate) struct Excerpt {
    clock: Duration,
    /// The next write fails after this time of the store's clock.
    deadline: Duration,
    /// `None` for a missing row.
    versions: PagedMap<ClaimKey, Option<String>>,
    claims: PagedMap<ClaimKey, BucketRow>,
    /// The keys of the write in flight.
    unconfirmed: PagedSet<ClaimKey>,
}

pub(super) fn new_row(claim: BucketRow, clock: Duration) -> NewRow {
    let held = Duration::from_millis(claim.expires).saturating_sub(clock);
    let content = Content { value: claim.encode().into(), held, kept: held + LINGER };
    NewRow { kind: "claim", name: Arc::default(), holder: Arc::default(), token: 0, content }
}

impl Excerpt {
    /// Returns the request that reads these rows. Without keys, it reads an unused row of the
    /// record `index`.
    pub(crate) fn request(index: u8, mut keys: PagedSet<ClaimKey>) -> RowRequest {
        if keys.is_empty() {
            keys.insert([index; 16]); // no name has this key, which serves to test the store
        }
        let read =
            |key| RowAccess { record: name_of(index_of(&key)), key, expected: None, write: None };
        let rows = keys.into_iter().map(read).collect();
        RowRequest::Exchange(Exchange { rows, deadline: Duration::ZERO, premise: None })
    }

    /// Returns an excerpt without rows, for a write that no read precedes. `clock` is an estimate, and `remember` the
    /// shortest one of the calls.
    ///
    /// If the store's clock has jumped ahead, the rows would expire early. The deadline then rejects the write, unless
    /// the jump is so small that the caller still wins within the life of its row.
    pub(crate) fn guess(clock: Duration, remember: Duration) -> Self {
        Self {
            clock,
            deadline: clock + GUESS_LIFETIME.min(remember / 4),
            versions: PagedMap::new(),
            claims: PagedMap::new(),
            unconfirmed: PagedSet::new(),
        }
    }

    /// Returns `None` if a row is damaged.
    pub(crate) fn decode(response: RowResponse) -> Option<Self> {
        let (mut versions, mut claims) = (PagedMap::new(), PagedMap::new());
        for (key, outcome) in response.rows {
            let RowOutcome::Found(row) = outcome else { return None };
            if let Some(row) = &row {
                claims.insert(key, BucketRow::decode(&row.content.value)?);
            }
            versions.insert(key, row.map(|row| row.version));
        }
        claims.retain(|_, claim| u128::from(claim.expires) > response.clock.as_millis());
        let (clock, deadline) = (response.clock, response.clock + LINGER);
        Some(Self { clock, deadline, versions, claims, unconfirmed: PagedSet::new() })
    }

    pub(in crate::coordination::arbiter) fn bucket(&self) -> Bucket {
        Bucket { rows: self.claims.clone(), ..Bucket::default() }
    }

    pub(crate) fn covers(&self, key: &ClaimKey) -> bool {
        self.versions.contains_key(key)
    }

    /// Writes the rows that differ in `bucket`, and those of `settled` that it lacks. If there are none, it writes
    /// one without a change. `names` has the names of the calls of the member `holder`.
    pub(in crate::coordination::arbiter) fn write(
        &mut self,
        bucket: &Bucket,
        settled: impl Iterator<Item = ClaimKey>,
        names: &PagedMap<ClaimKey, Arc<str>>,
        holder: &Arc<str>,
    ) -> RowRequest {
        let before = std::mem::replace(&mut self.claims, bucket.rows.clone());
        let mut keys: PagedSet<_> = before.keys().chain(self.claims.keys()).copied().collect();
        keys.retain(|key| before.get(key) != self.claims.get(key));
        // Writing the removal keeps a late write of a failed call from succeeding.
        keys.extend(settled.filter(|key| !self.claims.contains_key(key)));
        if keys.is_empty() {
            keys.extend(self.versions.keys().next().copied());
        }
        let access = |key: ClaimKey| {
            let mut row = new_row(self.claims.get(&key).copied().unwrap_or(REMOVED), self.clock);
            // Only a new claim gets the texts. An existing one may be another node's, and keeps its
            // own.
            if let Some(name) = names.get(&key).filter(|_| !before.contains_key(&key)) {
                (row.name, row.holder) = (Arc::clone(name), Arc::clone(holder));
            }
            let expected = self.versions.get(&key).cloned().flatten();
            RowAccess { record: name_of(index_of(&key)), key, expected, write: Some(row) }
        };
        let rows = keys.iter().copied().map(access).collect();
        self.unconfirmed = keys;
        RowRequest::Exchange(Exchange { rows, deadline: self.deadline, premise: None })
    }

    /// Returns the keys for which the last write has failed, or `None` if it has written nothing.
    pub(crate) fn on_written(&mut self, response: RowResponse) -> Option<PagedSet<ClaimKey>> {
        let sent = self.unconfirmed.len();
        (self.clock, self.deadline) = (response.clock, response.clock + LINGER);
        for (key, outcome) in response.rows {
            if let RowOutcome::Written(version) = outcome {
                self.unconfirmed.remove(&key);
                self.versions.insert(key, Some(version));
            }
        }
        (self.unconfirmed.len() < sent).then(|| std::mem::take(&mut self.unconfirmed))
    }
}
