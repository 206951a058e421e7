//! The committed entries of a map, by key, age, use and expiry. Trees never need a pause for rehashing.

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::ops::Bound;

use super::row::Row;
use crate::limits::map::SLICE;
use crate::support::paged::PagedMap;
use crate::time::Time;

/// An order in which entries are removed.
#[derive(Clone, Copy)]
pub(super) enum RemovalOrder {
    /// By expiry, without the entries that never expire.
    Expiry = 0,
    /// By version, without the entries that are in `Use`.
    Age = 1,
    /// By last use, for the entries that were used since they were written. Only the primary of a
    /// cache has any.
    Use = 2,
}

/// The last version of the map when an entry was used, and the number of that use.
type UseTime = (u64, u64);

/// Compares by version, or first by expiry.
struct Ranked<const BY_EXPIRY: bool>(Row);

impl<const BY_EXPIRY: bool> Ord for Ranked<BY_EXPIRY> {
    fn cmp(&self, other: &Self) -> Ordering {
        let rank = |row: &Row| (BY_EXPIRY.then(|| row.expires()), row.version());
        rank(&self.0).cmp(&rank(&other.0))
    }
}

impl<const BY_EXPIRY: bool> PartialOrd for Ranked<BY_EXPIRY> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<const BY_EXPIRY: bool> PartialEq for Ranked<BY_EXPIRY> {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl<const BY_EXPIRY: bool> Eq for Ranked<BY_EXPIRY> {}

fn rows_from<const BY_EXPIRY: bool>(
    index: &BTreeSet<Ranked<BY_EXPIRY>>,
    from: Option<Row>,
) -> impl Iterator<Item = &Row> {
    let start = from.map_or(Bound::Unbounded, |row| Bound::Included(Ranked(row)));
    index.range((start, Bound::Unbounded)).map(|Ranked(row)| row)
}

#[derive(Default)]
pub(super) struct Table {
    by_key: BTreeSet<Row>,
    by_age: BTreeSet<Ranked<false>>,
    by_expiry: BTreeSet<Ranked<true>>,
    by_use: PagedMap<UseTime, Row>,
    /// The keys of `by_use`, by the versions of their rows.
    use_times: PagedMap<u64, UseTime>,
    uses: u64,
    cost: u64,
}

impl Table {
    pub(super) fn len(&self) -> usize {
        self.by_key.len()
    }

    pub(super) const fn total_cost(&self) -> u64 {
        self.cost
    }

    /// Returns an entry, even if it has expired but was not removed yet. So do the other reads.
    pub(super) fn get(&self, key: &[u8]) -> Option<&Row> {
        self.by_key.get(key)
    }

    /// Returns the rows with a prefix whose keys are above `after`. No key is empty.
    pub(super) fn scan<'a>(
        &'a self,
        prefix: &'a [u8],
        after: &[u8],
    ) -> impl Iterator<Item = &'a Row> + use<'a> {
        let start = if after < prefix { Bound::Included(prefix) } else { Bound::Excluded(after) };
        self.by_key
            .range::<[u8], _>((start, Bound::Unbounded))
            .take_while(move |row| row.key().starts_with(prefix))
    }

    /// Returns the rows in an order, from this one on.
    pub(super) fn in_order(
        &self,
        order: RemovalOrder,
        from: Option<Row>,
    ) -> Box<dyn Iterator<Item = &Row> + '_> {
        match order {
            RemovalOrder::Expiry => Box::new(rows_from(&self.by_expiry, from)),
            RemovalOrder::Age => Box::new(rows_from(&self.by_age, from)),
            RemovalOrder::Use => {
                let start = from.map_or((0, 0), |row| self.last_use(&row));
                Box::new(self.by_use.range(start..).map(|(_, row)| row))
            }
        }
    }

    /// Returns when a row was last used. Its write counts as a use.
    pub(super) fn last_use(&self, row: &Row) -> UseTime {
        self.use_times.get(&row.version()).copied().unwrap_or((row.version(), 0))
    }

    /// Moves a row to the end of the order in which entries are evicted.
    pub(super) fn note_use(&mut self, key: &[u8], last_version: u64) {
        let Some(row) = self.get(key).cloned() else { return };
        self.forget_use(row.clone());
        self.uses += 1;
        self.use_times.insert(row.version(), (last_version, self.uses));
        self.by_use.insert((last_version, self.uses), row);
    }

    /// Removes a row from `by_use` or `by_age`. Each row is in exactly one of the two.
    fn forget_use(&mut self, row: Row) {
        match self.use_times.remove(&row.version()) {
            Some(time) => _ = self.by_use.remove(&time),
            None => _ = self.by_age.remove(&Ranked(row)),
        }
    }

    pub(super) fn put_row(&mut self, row: Row) {
        let replaced = self.by_key.replace(row.clone());
        self.unindex(replaced);
        self.cost += row.cost() as u64;
        if row.expires() != Time::NEVER {
            self.by_expiry.insert(Ranked(row.clone()));
        }
        self.by_age.insert(Ranked(row));
    }

    pub(super) fn remove(&mut self, key: &[u8]) {
        let removed = self.by_key.take(key);
        self.unindex(removed);
    }

    fn unindex(&mut self, row: Option<Row>) {
        if let Some(row) = row {
            self.cost -= row.cost() as u64;
            self.by_expiry.remove(&Ranked(row.clone()));
            self.forget_use(row);
        }
    }

    /// Frees a part of a table that is no longer used.
    pub(super) fn free_slice(&mut self) {
        for _ in 0..SLICE {
            self.by_key.pop_first();
            self.by_age.pop_first();
            self.by_expiry.pop_first();
            self.by_use.pop_first();
        }
    }
}
