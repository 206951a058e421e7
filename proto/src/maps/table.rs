//! The committed entries of a map, by key and by expiry. Trees never need a pause for rehashing.

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::ops::Bound;

use super::row::Row;
use crate::limits::map::SLICE;

/// Compares by expiry, and then by version.
struct ByExpiry(Row);

impl Ord for ByExpiry {
    fn cmp(&self, Self(other): &Self) -> Ordering {
        (self.0.expires(), self.0.version()).cmp(&(other.expires(), other.version()))
    }
}

impl PartialOrd for ByExpiry {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for ByExpiry {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for ByExpiry {}

#[derive(Default)]
pub(super) struct Table {
    by_key: BTreeSet<Row>,
    by_expiry: BTreeSet<ByExpiry>,
    cost: u64,
}

impl Table {
    pub(super) fn len(&self) -> usize {
        self.by_key.len()
    }

    pub(super) const fn total_cost(&self) -> u64 {
        self.cost
    }

    /// Includes an entry that has expired, but was not removed yet. So do the other reads.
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

    /// Returns the rows in the order of eviction, from this one on.
    pub(super) fn by_expiry(&self, from: Option<Row>) -> impl Iterator<Item = &Row> {
        let start = from.map_or(Bound::Unbounded, |row| Bound::Included(ByExpiry(row)));
        self.by_expiry.range((start, Bound::Unbounded)).map(|ByExpiry(row)| row)
    }

    pub(super) fn put_row(&mut self, row: Row) {
        let replaced = self.by_key.replace(row.clone());
        self.unindex(replaced);
        self.cost += row.cost() as u64;
        self.by_expiry.insert(ByExpiry(row));
    }

    pub(super) fn remove(&mut self, key: &[u8]) {
        let removed = self.by_key.take(key);
        self.unindex(removed);
    }

    fn unindex(&mut self, row: Option<Row>) {
        if let Some(row) = row {
            self.cost -= row.cost() as u64;
            self.by_expiry.remove(&ByExpiry(row));
        }
    }

    /// Frees a part of a table that is no longer used.
    pub(super) fn free_slice(&mut self) {
        for _ in 0..SLICE {
            self.by_key.pop_first();
            self.by_expiry.pop_first();
        }
    }
}
