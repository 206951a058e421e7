//! A stable sort that all types share. The standard methods compile to about 6 kB for each type and closure,
//! so they remain only where speed matters.

use std::cmp::Ordering;

/// Maximum length of a slice that is sorted without an allocation.
const SHORT: usize = 32;

/// Has the results of `sort`, `sort_by` and `sort_by_key`, with an indirect call for each comparison.
#[allow(missing_docs)]
pub trait CompactSort<T> {
    fn compact_sort_by(&mut self, compare: impl Fn(&T, &T) -> Ordering);

    fn compact_sort_by_key<K: Ord>(&mut self, key: impl Fn(&T) -> K) {
        self.compact_sort_by(|one, other| key(one).cmp(&key(other)));
    }

    fn compact_sort(&mut self)
    where
        T: Ord,
    {
        self.compact_sort_by(T::cmp);
    }
}

impl<T> CompactSort<T> for [T] {
    fn compact_sort_by(&mut self, compare: impl Fn(&T, &T) -> Ordering) {
        if self.len() > 1 {
            sort(self.len(), &mut (self, compare));
        }
    }
}

/// A slice with its comparison, without their types, so that `sort` is compiled only once.
trait Items {
    fn compare(&self, one: usize, other: usize) -> Ordering;
    fn swap(&mut self, one: usize, other: usize);
}

impl<T, F: Fn(&T, &T) -> Ordering> Items for (&mut [T], F) {
    fn compare(&self, one: usize, other: usize) -> Ordering {
        self.1(&self.0[one], &self.0[other])
    }

    fn swap(&mut self, one: usize, other: usize) {
        self.0.swap(one, other);
    }
}

/// Sorts the indexes of the items, and then moves the items along each cycle of that permutation.
fn sort(len: usize, items: &mut dyn Items) {
    let sources: &mut [usize] = if len <= SHORT {
        &mut std::array::from_fn::<_, SHORT, _>(|index| index)[..len]
    } else {
        &mut (0..len).collect::<Vec<_>>()
    };
    sources.sort_by(|one, other| items.compare(*one, *other));
    for start in 0..len {
        let mut target = start;
        loop {
            // A finished position points to itself, so a later `start` skips its cycle.
            let source = std::mem::replace(&mut sources[target], target);
            if source == start {
                break;
            }
            items.swap(target, source);
            target = source;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_has_the_result_of_the_stable_sort() {
        for (len, keys) in (0..4 * SHORT).flat_map(|len| [(len, 1), (len, 5), (len, 101)]) {
            let mut items =
                (0..len).map(|index| ((index + len).pow(3) % keys, index)).collect::<Vec<_>>();
            let mut expected = items.clone();
            items.compact_sort_by_key(|(key, _)| *key);
            expected.sort_by_key(|(key, _)| *key);
            assert_eq!(items, expected);
        }
    }
}
