//! The invalidations that this process has made. A member may have filled its cache before the two met.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Size up to which the keys of one cache are replayed. Beyond it, a new member clears the cache.
const REPLAYED_BYTES: usize = 16 << 10;

/// The history of each open cache, by its name.
pub(super) type Histories = BTreeMap<Arc<str>, History>;

/// The invalidated keys of one cache, each once. `None` means all keys.
#[derive(Default)]
pub(super) struct History {
    in_order: Vec<Option<Arc<str>>>,
    known: BTreeSet<Option<Arc<str>>>,
    bytes: usize,
}

impl History {
    /// Adds a key. Beyond [`REPLAYED_BYTES`], the history becomes a single entry that clears the
    /// cache, and stays so.
    pub(super) fn add(&mut self, key: Option<&str>) {
        if self.bytes > REPLAYED_BYTES {
            return;
        }
        let entry = key.map(Arc::from);
        if self.known.insert(entry.clone()) {
            self.in_order.push(entry);
            self.bytes += key.map_or(0, str::len) + 1;
        }
        if self.bytes > REPLAYED_BYTES {
            self.in_order = vec![None];
            self.known.clear();
        }
    }

    pub(super) fn keys(&self) -> impl Iterator<Item = Option<&str>> {
        self.in_order.iter().map(Option::as_deref)
    }
}
