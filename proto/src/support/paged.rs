//! An ordered map and set for tables of any size, with the method names of `BTreeMap` and `BTreeSet`.
//!
//! The standard types compile to about 12 kB for each pair of key and value, and the engine has about ninety pairs.
//! They remain in the public API and in the tables that each message or timer uses.

use std::borrow::Borrow;
use std::fmt;
use std::ops::{Bound, RangeBounds};

use super::sorted::SortedMap;

/// Maximum number of entries in a page, and therefore of the entries that a change moves.
const PAGE_ENTRIES: usize = 64;

/// The index of a page, and that of an entry in it. The end of a map is the start of the page after the last.
type Position = (usize, usize);

/// A map in a sorted list of sorted pages, none of which is empty.
#[derive(Clone)]
pub(crate) struct PagedMap<K, V> {
    pages: Vec<SortedMap<K, V>>,
    len: usize,
}

impl<K, V> PagedMap<K, V> {
    pub(crate) const fn new() -> Self {
        Self { pages: Vec::new(), len: 0 }
    }

    pub(crate) const fn len(&self) -> usize {
        self.len
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.len == 0
    }

    pub(crate) fn clear(&mut self) {
        *self = Self::new();
    }

    pub(crate) fn iter(&self) -> Iter<'_, K, V> {
        Iter { pages: &self.pages, next: (0, 0), end: (self.pages.len(), 0) }
    }

    pub(crate) fn iter_mut(&mut self) -> impl Iterator<Item = (&K, &mut V)> {
        self.pages.iter_mut().flat_map(SortedMap::iter_mut)
    }

    pub(crate) fn keys(&self) -> impl Iterator<Item = &K> + Clone {
        self.iter().map(|(key, _)| key)
    }

    pub(crate) fn values(&self) -> impl Iterator<Item = &V> + Clone {
        self.iter().map(|(_, value)| value)
    }

    pub(crate) fn values_mut(&mut self) -> impl Iterator<Item = &mut V> {
        self.iter_mut().map(|(_, value)| value)
    }

    pub(crate) fn into_keys(self) -> impl Iterator<Item = K> {
        self.into_iter().map(|(key, _)| key)
    }

    pub(crate) fn into_values(self) -> impl Iterator<Item = V> {
        self.into_iter().map(|(_, value)| value)
    }

    pub(crate) fn pop_first(&mut self) -> Option<(K, V)> {
        if self.is_empty() { None } else { Some(self.take((0, 0))) }
    }

    pub(crate) fn retain(&mut self, mut wanted: impl FnMut(&K, &mut V) -> bool) {
        // Each probe interval sweeps several maps that are empty at rest.
        if self.len > 0 {
            self.retain_dyn(&mut wanted);
        }
    }

    /// Takes the predicate as a trait object, so that the loop is not compiled for each closure.
    fn retain_dyn(&mut self, wanted: &mut dyn FnMut(&K, &mut V) -> bool) {
        self.len = 0;
        self.pages.retain_mut(|page| {
            page.retain(&mut *wanted);
            self.len += page.len();
            !page.is_empty()
        });
    }

    fn take(&mut self, (page, index): Position) -> (K, V) {
        let entry = self.pages[page].take(index);
        if self.pages[page].is_empty() {
            self.pages.remove(page);
        }
        self.len -= 1;
        entry
    }

    /// Inserts at the position from [`Self::find`], and returns where the entry is now.
    fn put(&mut self, (mut page, mut index): Position, entry: (K, V)) -> Position {
        const HALF: usize = PAGE_ENTRIES / 2;
        if self.pages.is_empty() {
            self.pages.insert(0, SortedMap::new());
        } else if self.pages[page].len() == PAGE_ENTRIES {
            let row = self.pages[page].row.split_off(HALF);
            self.pages.insert(page + 1, SortedMap { row });
            if index > HALF {
                (page, index) = (page + 1, index - HALF);
            }
        }
        self.pages[page].put(index, entry);
        self.len += 1;
        (page, index)
    }

    fn value_at(&mut self, (page, index): Position) -> &mut V {
        &mut self.pages[page].row[index].1
    }
}

impl<K: Ord, V> PagedMap<K, V> {
    /// Returns the position of a key, or else where to insert it, which can be the end of a page.
    #[inline(never)]
    fn find<Q: Ord + ?Sized>(&self, key: &Q) -> Result<Position, Position>
    where
        K: Borrow<Q>,
    {
        let Some(later) = self.pages.get(1..) else { return Err((0, 0)) };
        // The last page whose first key is not above `key`, or else the first page.
        let page = later.partition_point(|page| page.row[0].0.borrow() <= key);
        match self.pages[page].find(key) {
            Ok(index) => Ok((page, index)),
            Err(index) => Err((page, index)),
        }
    }

    pub(crate) fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        let (page, index) = self.find(key).ok()?;
        Some(&self.pages[page].row[index].1)
    }

    pub(crate) fn get_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        Some(self.value_at(self.find(key).ok()?))
    }

    pub(crate) fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.find(key).is_ok()
    }

    pub(crate) fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        Some(self.take(self.find(key).ok()?).1)
    }

    pub(crate) fn remove_entry(&mut self, key: &K) -> Option<(K, V)> {
        Some(self.take(self.find(key).ok()?))
    }

    pub(crate) fn insert(&mut self, key: K, value: V) -> Option<V> {
        match self.find(&key) {
            Ok(position) => Some(std::mem::replace(self.value_at(position), value)),
            Err(position) => {
                self.put(position, (key, value));
                None
            }
        }
    }

    pub(crate) fn get_or_insert_with(&mut self, key: K, new: impl FnOnce() -> V) -> &mut V {
        let position = self.find(&key).unwrap_or_else(|position| self.put(position, (key, new())));
        self.value_at(position)
    }

    pub(crate) fn get_or_default(&mut self, key: K) -> &mut V
    where
        V: Default,
    {
        self.get_or_insert_with(key, V::default)
    }

    pub(crate) fn range(&self, range: impl RangeBounds<K>) -> Iter<'_, K, V> {
        let boundary = |key: &K, is_after_key: bool| match self.find(key) {
            Ok((page, index)) => wrapped(&self.pages, (page, index + usize::from(is_after_key))),
            Err(position) => wrapped(&self.pages, position),
        };
        let mut entries = self.iter();
        match range.start_bound() {
            Bound::Included(key) => entries.next = boundary(key, false),
            Bound::Excluded(key) => entries.next = boundary(key, true),
            Bound::Unbounded => {}
        }
        match range.end_bound() {
            Bound::Included(key) => entries.end = boundary(key, true),
            Bound::Excluded(key) => entries.end = boundary(key, false),
            Bound::Unbounded => {}
        }
        entries
    }
}

/// Turns the end of a page into the start of the next one.
fn wrapped<K, V>(pages: &[SortedMap<K, V>], (page, index): Position) -> Position {
    if pages.get(page).is_some_and(|entries| entries.len() == index) {
        (page + 1, 0)
    } else {
        (page, index)
    }
}

pub(crate) struct Iter<'a, K, V> {
    pages: &'a [SortedMap<K, V>],
    next: Position,
    end: Position,
}

impl<K, V> Clone for Iter<'_, K, V> {
    fn clone(&self) -> Self {
        Self { ..*self }
    }
}

impl<'a, K, V> Iterator for Iter<'a, K, V> {
    type Item = (&'a K, &'a V);

    fn next(&mut self) -> Option<Self::Item> {
        if self.next >= self.end {
            return None;
        }
        let (page, index) = self.next;
        let (key, value) = self.pages.get(page)?.row.get(index)?;
        self.next = wrapped(self.pages, (page, index + 1));
        Some((key, value))
    }
}

impl<K, V> DoubleEndedIterator for Iter<'_, K, V> {
    fn next_back(&mut self) -> Option<Self::Item> {
        if self.next >= self.end {
            return None;
        }
        self.end = match self.end {
            (page, 0) => (page - 1, self.pages[page - 1].len() - 1),
            (page, index) => (page, index - 1),
        };
        let (key, value) = &self.pages[self.end.0].row[self.end.1];
        Some((key, value))
    }
}

impl<'a, K, V> IntoIterator for &'a PagedMap<K, V> {
    type Item = (&'a K, &'a V);
    type IntoIter = Iter<'a, K, V>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl<K, V> IntoIterator for PagedMap<K, V> {
    type Item = (K, V);
    type IntoIter = std::iter::Flatten<std::vec::IntoIter<SortedMap<K, V>>>;

    fn into_iter(self) -> Self::IntoIter {
        self.pages.into_iter().flatten()
    }
}

impl<K: Ord, V> Extend<(K, V)> for PagedMap<K, V> {
    fn extend<I: IntoIterator<Item = (K, V)>>(&mut self, entries: I) {
        for (key, value) in entries {
            self.insert(key, value);
        }
    }
}

impl<K: Ord, V> FromIterator<(K, V)> for PagedMap<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Self {
        let mut map = Self::new();
        map.extend(entries);
        map
    }
}

impl<K, V> Default for PagedMap<K, V> {
    fn default() -> Self {
        Self::new()
    }
}

// Not derived, because equal maps can have different pages.
impl<K: PartialEq, V: PartialEq> PartialEq for PagedMap<K, V> {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other)
    }
}

impl<K: Eq, V: Eq> Eq for PagedMap<K, V> {}

impl<K: fmt::Debug, V: fmt::Debug> fmt::Debug for PagedMap<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self).finish()
    }
}

/// The keys of a [`PagedMap`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct PagedSet<K>(PagedMap<K, ()>);

impl<K: Ord> PagedSet<K> {
    pub(crate) const fn new() -> Self {
        Self(PagedMap::new())
    }

    pub(crate) const fn len(&self) -> usize {
        self.0.len()
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &K> + Clone {
        self.0.keys()
    }

    pub(crate) fn range(&self, range: impl RangeBounds<K>) -> impl DoubleEndedIterator<Item = &K> {
        self.0.range(range).map(|(key, ())| key)
    }

    pub(crate) fn contains<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.0.contains_key(key)
    }

    pub(crate) fn insert(&mut self, key: K) -> bool {
        self.0.insert(key, ()).is_none()
    }

    pub(crate) fn remove(&mut self, key: &K) -> bool {
        self.0.remove(key).is_some()
    }

    pub(crate) fn clear(&mut self) {
        self.0.clear();
    }

    pub(crate) fn take(&mut self, key: &K) -> Option<K> {
        self.0.remove_entry(key).map(|(key, ())| key)
    }

    pub(crate) fn pop_first(&mut self) -> Option<K> {
        self.0.pop_first().map(|(key, ())| key)
    }

    pub(crate) fn retain(&mut self, mut wanted: impl FnMut(&K) -> bool) {
        self.0.retain(|key, ()| wanted(key));
    }
}

impl<K> Default for PagedSet<K> {
    fn default() -> Self {
        Self(PagedMap::new())
    }
}

impl<K> IntoIterator for PagedSet<K> {
    type Item = K;
    type IntoIter = std::iter::Map<<PagedMap<K, ()> as IntoIterator>::IntoIter, fn((K, ())) -> K>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter().map(|(key, ())| key)
    }
}

impl<K: Ord> Extend<K> for PagedSet<K> {
    fn extend<I: IntoIterator<Item = K>>(&mut self, keys: I) {
        self.0.extend(keys.into_iter().map(|key| (key, ())));
    }
}

impl<K: Ord> FromIterator<K> for PagedSet<K> {
    fn from_iter<I: IntoIterator<Item = K>>(keys: I) -> Self {
        Self(keys.into_iter().map(|key| (key, ())).collect())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use rand_xoshiro::Xoshiro256PlusPlus;
    use rand_xoshiro::rand_core::{Rng, SeedableRng};

    use super::*;

    #[test]
    fn it_behaves_like_a_btree_map_while_it_grows_and_shrinks() {
        let mut random = Xoshiro256PlusPlus::seed_from_u64(1);
        let mut below = |limit: u32| random.next_u32() % limit;
        let (mut map, mut tree) = (PagedMap::new(), BTreeMap::new());
        let (mut most_pages, mut times_empty) = (0, 0);
        for step in 0..12_000 {
            let (key, is_growing) = (below(600), step % 2000 < 1000);
            match (below(100), is_growing) {
                (0, _) => {
                    map.retain(|other: &u32, _| other.abs_diff(key) > 50);
                    tree.retain(|other: &u32, _| other.abs_diff(key) > 50);
                }
                (..45, true) => assert_eq!(map.insert(key, step), tree.insert(key, step)),
                (..90, true) => assert_eq!(map.get_or_default(key), tree.entry(key).or_default()),
                (..20, false) => assert_eq!(map.pop_first(), tree.pop_first()),
                _ => assert_eq!(map.remove(&key), tree.remove(&key)),
            }
            let high = key + 1 + below(100);
            let mut bound = |key| {
                [Bound::Included(key), Bound::Excluded(key), Bound::Unbounded][below(3) as usize]
            };
            let range = (bound(key), bound(high));
            assert!(map.range(range).eq(tree.range(range)), "{range:?} in step {step}");
            assert!(map.range(range).rev().eq(tree.range(range).rev()), "{range:?} in step {step}");
            assert_eq!((map.get(&high), map.len()), (tree.get(&high), tree.len()));
            assert_eq!(map.get_mut(&key), tree.get_mut(&key));
            assert!(map.pages.iter().all(|page| (1..=PAGE_ENTRIES).contains(&page.len())));
            if step % 100 == 0 {
                assert!(map.iter_mut().eq(&mut tree) && map.clone().into_iter().eq(tree.clone()));
                assert_eq!(map, tree.clone().into_iter().collect::<PagedMap<_, _>>());
            }
            most_pages = most_pages.max(map.pages.len());
            times_empty += usize::from(map.is_empty());
        }
        assert!(
            most_pages > 4 && times_empty > 10,
            "{most_pages} pages, {times_empty} times empty"
        );
    }
}
