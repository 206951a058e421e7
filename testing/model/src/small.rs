//! A small collection without heap memory. The model copies its states millions of times, and
//! allocations would dominate the run time.

use std::ops::{Index, IndexMut};

/// A list or set of at most `N` values. A set is sorted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Few<T, const N: usize> {
    values: [Option<T>; N],
}

impl<T: Copy, const N: usize> Default for Few<T, N> {
    fn default() -> Self {
        Self { values: [None; N] }
    }
}

impl<T: Copy, const N: usize> Few<T, N> {
    /// Returns the values.
    pub fn iter(&self) -> impl Iterator<Item = &T> {
        self.values.iter().flatten()
    }

    /// Returns the values for modification.
    pub fn iter_mut(&mut self) -> impl Iterator<Item = &mut T> {
        self.values.iter_mut().flatten()
    }

    /// Returns the number of values.
    #[must_use]
    pub fn len(&self) -> usize {
        self.iter().count()
    }

    /// Returns true if there are no values.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.iter().next().is_none()
    }

    /// Appends a value.
    ///
    /// # Panics
    /// If there is no room left, because the limits of the model are too large.
    pub fn push(&mut self, value: T) {
        let room = self.values.iter_mut().find(|place| place.is_none());
        match room {
            Some(place) => *place = Some(value),
            None => panic!("the model's bounds allow more than {N} values at one place"),
        }
    }

    /// Keeps the values for which `keep` returns true.
    pub fn retain(&mut self, keep: impl Fn(&T) -> bool) {
        *self = self.iter().copied().filter(|value| keep(value)).collect();
    }
}

impl<T: Copy + Ord, const N: usize> Few<T, N> {
    /// Adds a value to the set. Returns false if the set contains it already.
    pub fn insert(&mut self, value: T) -> bool {
        if self.iter().any(|other| *other == value) {
            return false;
        }
        self.push(value);
        let count = self.len();
        self.values[..count].sort_unstable();
        true
    }
}

impl<T: Copy, const N: usize> FromIterator<T> for Few<T, N> {
    fn from_iter<I: IntoIterator<Item = T>>(values: I) -> Self {
        let mut few = Self::default();
        values.into_iter().for_each(|value| few.push(value));
        few
    }
}

impl<T: Copy, const N: usize> Index<usize> for Few<T, N> {
    type Output = T;

    fn index(&self, place: usize) -> &T {
        self.values[place].as_ref().unwrap_or_else(|| panic!("nothing at {place}"))
    }
}

impl<T: Copy, const N: usize> IndexMut<usize> for Few<T, N> {
    fn index_mut(&mut self, place: usize) -> &mut T {
        self.values[place].as_mut().unwrap_or_else(|| panic!("nothing at {place}"))
    }
}
