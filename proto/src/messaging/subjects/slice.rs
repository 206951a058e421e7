//! Work on a large table is done in slices, because the engine handles nothing else meanwhile.
//!
//! It handles 1,024 entries per millisecond, and other traffic in between.

/// Number of table rows that one slice visits.
const ROWS: usize = 1024;

/// The rows that the current slice may still visit.
pub(crate) struct Slice(usize);

impl Slice {
    pub(crate) const fn new() -> Self {
        Self(ROWS)
    }

    pub(crate) const fn is_used_up(&self) -> bool {
        self.0 == 0
    }

    /// Returns the next rows, as far as the slice allows. The others stay in `rows`.
    pub(crate) fn take<T>(
        &mut self,
        rows: &mut impl Iterator<Item = T>,
    ) -> impl Iterator<Item = T> {
        rows.take(self.0).inspect(move |_| self.0 -= 1)
    }

    /// Drops the rows that `pop` removes from a table.
    pub(super) fn discard<T>(&mut self, pop: impl FnMut() -> Option<T>) {
        self.take(&mut std::iter::from_fn(pop)).for_each(drop);
    }
}
