//! A map in a sorted vector, with the method names of `BTreeMap`.
//!
//! Most tables of the engine hold a few entries. Here a `BTreeMap` costs more than it saves: it compiles
//! to ten times as much code for each pair of types, and allocates capacity for eleven entries for the
//! first one. Large tables whose entries come and go in any order use `PagedMap`.

use std::borrow::Borrow;
use std::cmp::Ordering;

/// Number of entries for which a map keeps memory once it had it.
const KEPT_CAPACITY: usize = 8;

/// A map in the order of its keys. A lookup takes logarithmic time, a change moves the later entries.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct SortedMap<K, V> {
    pub(super) row: Vec<(K, V)>,
}

impl<K, V> Default for SortedMap<K, V> {
    fn default() -> Self {
        Self::new()
    }
}

impl<K, V> SortedMap<K, V> {
    /// Returns an empty map. It does not allocate.
    pub const fn new() -> Self {
        Self { row: Vec::new() }
    }

    /// Returns the number of entries.
    pub const fn len(&self) -> usize {
        self.row.len()
    }

    /// Returns whether there is no entry.
    pub const fn is_empty(&self) -> bool {
        self.row.is_empty()
    }

    /// Iterates over the entries, in the order of their keys.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = (&K, &V)> + ExactSizeIterator + Clone {
        self.row.iter().map(|(key, value)| (key, value))
    }

    /// Iterates over the entries, with values that can be changed.
    pub fn iter_mut(
        &mut self,
    ) -> impl DoubleEndedIterator<Item = (&K, &mut V)> + ExactSizeIterator {
        self.row.iter_mut().map(|(key, value)| (&*key, value))
    }

    /// Iterates over the keys, in order.
    pub fn keys(&self) -> impl DoubleEndedIterator<Item = &K> + ExactSizeIterator + Clone {
        self.row.iter().map(|(key, _)| key)
    }

    /// Iterates over the values, in the order of their keys.
    pub fn values(&self) -> impl DoubleEndedIterator<Item = &V> + ExactSizeIterator + Clone {
        self.row.iter().map(|(_, value)| value)
    }

    /// Iterates over the values, which can be changed.
    pub fn values_mut(&mut self) -> impl DoubleEndedIterator<Item = &mut V> + ExactSizeIterator {
        self.row.iter_mut().map(|(_, value)| value)
    }

    /// Keeps the entries that are `wanted`.
    pub fn retain(&mut self, mut wanted: impl FnMut(&K, &mut V) -> bool) {
        self.row.retain_mut(|(key, value)| wanted(key, value));
        self.shrink();
    }

    /// Returns the values, in the order of their keys.
    pub fn into_values(self) -> impl ExactSizeIterator<Item = V> {
        self.row.into_iter().map(|(_, value)| value)
    }

    /// Removes all entries and frees the memory.
    pub fn clear(&mut self) {
        self.row = Vec::new();
    }

    /// Removes the entry with the lowest key.
    pub fn pop_first(&mut self) -> Option<(K, V)> {
        if self.row.is_empty() { None } else { Some(self.take(0)) }
    }

    pub(super) fn take(&mut self, place: usize) -> (K, V) {
        let entry = self.row.remove(place);
        self.shrink();
        entry
    }

    /// Grows by a quarter, so that a table that has reached its size wastes little.
    pub(super) fn put(&mut self, place: usize, entry: (K, V)) {
        if self.row.len() == self.row.capacity() {
            self.row.reserve_exact(self.row.len() / 4 + 2);
        }
        self.row.insert(place, entry);
    }

    /// Frees memory once less than a quarter of it is used.
    fn shrink(&mut self) {
        let wanted = (self.row.len() * 2).max(KEPT_CAPACITY);
        if self.row.capacity() > wanted * 2 {
            self.row.shrink_to(wanted);
        }
    }
}

impl<K: Ord, V> SortedMap<K, V> {
    pub(super) fn find<Q: Ord + ?Sized>(&self, wanted: &Q) -> Result<usize, usize>
    where
        K: Borrow<Q>,
    {
        // Entries often arrive in order.
        match self.row.last() {
            Some((last, _)) if last.borrow().cmp(wanted) == Ordering::Less => Err(self.row.len()),
            _ => self.row.binary_search_by(|(key, _)| key.borrow().cmp(wanted)),
        }
    }

    /// Returns the value of a key.
    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        Some(&self.row[self.find(key).ok()?].1)
    }

    /// Returns the value of a key, which can be changed.
    pub fn get_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        let place = self.find(key).ok()?;
        Some(&mut self.row[place].1)
    }

    /// Returns whether there is an entry with this key.
    pub fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.find(key).is_ok()
    }

    /// Inserts a value, and returns the one that it replaces.
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        match self.find(&key) {
            Ok(place) => Some(std::mem::replace(&mut self.row[place].1, value)),
            Err(place) => {
                self.put(place, (key, value));
                None
            }
        }
    }

    /// Returns the value of a key, after inserting a new one if there was none.
    pub fn get_or_insert_with(&mut self, key: K, new: impl FnOnce() -> V) -> &mut V {
        let place = self.find(&key).unwrap_or_else(|place| {
            self.put(place, (key, new()));
            place
        });
        &mut self.row[place].1
    }

    /// Removes an entry and returns its value.
    pub fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        let place = self.find(key).ok()?;
        Some(self.take(place).1)
    }
}

impl<K, V> IntoIterator for SortedMap<K, V> {
    type Item = (K, V);
    type IntoIter = std::vec::IntoIter<(K, V)>;

    fn into_iter(self) -> Self::IntoIter {
        self.row.into_iter()
    }
}

impl<K: Ord, V> FromIterator<(K, V)> for SortedMap<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Self {
        let mut map = Self::new();
        for (key, value) in entries {
            map.insert(key, value);
        }
        map
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn it_behaves_like_a_btree_map(steps in proptest::collection::vec((0_u8..7, any::<u8>(), any::<u8>()), 0..300)) {
            let (mut map, mut tree) = (SortedMap::new(), BTreeMap::new());
            for (what, key, value) in steps {
                match what {
                    0..=2 => prop_assert_eq!(map.insert(key, value), tree.insert(key, value)),
                    3 => prop_assert_eq!(map.remove(&key), tree.remove(&key)),
                    4 => {
                        let other = tree.entry(key).or_insert(value);
                        prop_assert_eq!(map.get_or_insert_with(key, || value), other);
                    }
                    5 => prop_assert_eq!(map.pop_first(), tree.pop_first()),
                    _ => {
                        map.retain(|key, other| (*key ^ *other) >= value / 8);
                        tree.retain(|key, other| (*key ^ *other) >= value / 8);
                    }
                }
                prop_assert_eq!(map.get(&key), tree.get(&key));
                prop_assert_eq!(map.get_mut(&key), tree.get_mut(&key));
                prop_assert_eq!(map.contains_key(&key), tree.contains_key(&key));
                prop_assert_eq!((map.len(), map.is_empty()), (tree.len(), tree.is_empty()));
                prop_assert!(map.iter().eq(&tree) && map.iter_mut().eq(&mut tree));
                prop_assert!(map.keys().eq(tree.keys()) && map.values().rev().eq(tree.values().rev()));
            }
            prop_assert!(map.clone().into_iter().eq(tree.clone()));
            prop_assert!(map.into_values().eq(tree.into_values()));
        }
    }

    #[test]
    fn it_frees_memory_that_it_needs_no_more() {
        let mut map: SortedMap<_, _> = (0..1000).map(|key| (key, key)).collect();
        assert!(map.row.capacity() <= 1250);
        map.retain(|key, _| *key < 10);
        assert!(map.row.capacity() <= 40);
        while map.pop_first().is_some() {}
        assert!((1..=2 * KEPT_CAPACITY).contains(&map.row.capacity()));
        map.clear();
        assert_eq!(map.row.capacity(), 0);
    }
}
