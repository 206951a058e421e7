//! An ordered map in a ring buffer, for tables whose oldest entries leave first. Unlike a `BTreeMap`,
//! it keeps its memory when it becomes empty, which happens to most tables of an idle engine several
//! times a second.

use std::collections::VecDeque;

/// Number of entries for which an empty map keeps memory.
const KEPT_CAPACITY: usize = 16;

/// A map for keys that mostly rise and are removed from the oldest on: both ends are cheap.
#[derive(Clone, Debug)]
pub struct Ordered<K, V> {
    row: VecDeque<(K, V)>,
}

impl<K, V> Default for Ordered<K, V> {
    fn default() -> Self {
        Self { row: VecDeque::new() }
    }
}

impl<K: Ord + Copy + Into<u64>, V> Ordered<K, V> {
    /// Returns the position of a key, or else where to insert it.
    fn find(&self, key: K) -> Result<usize, usize> {
        // Keys are often consecutive. The distance from the first key is then the position.
        let distance = self.row.front().map(|(first, _)| key.into().wrapping_sub((*first).into()));
        if let Some(place) = distance.and_then(|distance| usize::try_from(distance).ok())
            && self.row.get(place).is_some_and(|(found, _)| *found == key)
        {
            return Ok(place);
        }
        match self.row.back() {
            Some((last, _)) if *last < key => Err(self.row.len()),
            _ => self.row.binary_search_by_key(&key, |(key, _)| *key),
        }
    }

    /// Returns the value of a key.
    pub fn get(&self, key: K) -> Option<&V> {
        Some(&self.row[self.find(key).ok()?].1)
    }

    pub(crate) fn get_mut(&mut self, key: K) -> Option<&mut V> {
        let place = self.find(key).ok()?;
        Some(&mut self.row[place].1)
    }

    /// Inserts a value, or replaces the one with this key.
    pub fn insert(&mut self, key: K, value: V) {
        match self.find(key) {
            Ok(place) => self.row[place].1 = value,
            Err(place) => self.row.insert(place, (key, value)),
        }
    }

    /// Removes and returns the value of a key.
    pub fn remove(&mut self, key: K) -> Option<V> {
        let entry = self.row.remove(self.find(key).ok()?);
        self.shrink();
        entry.map(|(_, value)| value)
    }

    /// Removes the entry with the lowest key.
    pub(crate) fn pop_first(&mut self) -> Option<(K, V)> {
        self.row.pop_front()
    }

    /// Removes the values that are not `wanted`.
    pub(crate) fn retain(&mut self, wanted: impl Fn(&V) -> bool) {
        self.row.retain(|(_, value)| wanted(value));
        self.shrink();
    }

    /// Removes and returns the entries whose value is selected, in the order of their keys.
    pub(crate) fn take_out(&mut self, is_selected: impl Fn(&V) -> bool) -> Vec<(K, V)> {
        if !self.values().any(&is_selected) {
            return Vec::new();
        }
        let all = std::mem::take(&mut self.row);
        let (gone, kept) = all.into_iter().partition(|(_, value)| is_selected(value));
        self.row = kept;
        Vec::from(gone)
    }

    /// Returns the values, in the order of their keys.
    pub fn into_values(self) -> impl Iterator<Item = V> {
        self.row.into_iter().map(|(_, value)| value)
    }

    /// Iterates over the values, in the order of their keys.
    pub fn values(&self) -> impl Iterator<Item = &V> {
        self.row.iter().map(|(_, value)| value)
    }

    /// The keys of the values that are `wanted`, in order.
    pub fn keys_of(&self, wanted: impl Fn(&V) -> bool) -> Vec<K> {
        self.row.iter().filter(|(_, value)| wanted(value)).map(|(key, _)| *key).collect()
    }

    /// The lowest key whose value is `wanted`.
    pub(crate) fn first_key_of(&self, wanted: impl Fn(&V) -> bool) -> Option<K> {
        self.row.iter().find(|(_, value)| wanted(value)).map(|(key, _)| *key)
    }

    pub(crate) fn len(&self) -> usize {
        self.row.len()
    }

    fn shrink(&mut self) {
        if self.row.is_empty() && self.row.capacity() > KEPT_CAPACITY {
            self.row.shrink_to(KEPT_CAPACITY);
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn it_behaves_like_a_btree_map(steps in proptest::collection::vec((0_u8..5, any::<u8>(), any::<u8>()), 0..200)) {
            let (mut row, mut tree) = (Ordered::default(), std::collections::BTreeMap::new());
            for (what, key, value) in steps {
                match what {
                    0 | 1 => {
                        row.insert(key, value);
                        tree.insert(key, value);
                    }
                    2 => prop_assert_eq!(row.remove(key), tree.remove(&key)),
                    3 => {
                        let goes = |other: &u8| other % 16 == value % 16;
                        let gone: Vec<_> = tree.extract_if(.., |_, other| goes(other)).collect();
                        prop_assert_eq!(row.take_out(goes), gone);
                    }
                    _ => {
                        row.retain(|other| *other >= value / 8);
                        tree.retain(|_, other| *other >= value / 8);
                    }
                }
                prop_assert_eq!(row.get(key), tree.get(&key));
                prop_assert_eq!(row.get_mut(key), tree.get_mut(&key));
                prop_assert_eq!(row.len(), tree.len());
                prop_assert!(row.values().eq(tree.values()));
                prop_assert!(row.keys_of(|_| true).iter().eq(tree.keys()));
            }
        }
    }

    #[test]
    fn an_empty_map_keeps_little_memory() {
        let mut row = Ordered::default();
        row.insert(1_u32, 1);
        row.remove(1);
        assert!(row.row.capacity() > 0);
        (0..1000).for_each(|key| row.insert(key, key));
        (0..1000).for_each(|key| assert!(row.remove(key).is_some()));
        assert!(row.row.capacity() <= KEPT_CAPACITY);
    }
}
