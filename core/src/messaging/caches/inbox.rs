//! The invalidations that wait for one reader. A slow reader clears its caches, and delays no sender.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use super::format::Entries;
use crate::shared::pending::{Pending, Promise, pending};
use crate::{Error, Result, limits};

/// An entry that the application must remove.
#[derive(Debug)]
#[non_exhaustive]
pub struct Invalidation {
    /// Name of the cache.
    pub cache: Arc<str>,
    /// `None` means all entries.
    pub key: Option<String>,
}

impl Invalidation {
    fn cost(&self) -> usize {
        self.key.as_ref().map_or(0, String::len) + limits::GROUP_ITEM_BYTES
    }
}

#[derive(Default)]
pub(super) struct Inbox {
    pub(super) caches: BTreeSet<Arc<str>>,
    queue: VecDeque<Invalidation>,
    bytes: usize,
    reader: Option<Promise<()>>,
    is_closed: bool,
}

impl Inbox {
    /// Queues the invalidations for this reader's caches. If the queue overflows, it is replaced by
    /// one that clears them all.
    pub(super) fn push(&mut self, entries: &Entries<'_>) {
        self.enqueue(entries);
        if self.bytes > limits::SUBSCRIPTION_BYTES {
            self.queue.clear();
            self.bytes = 0;
            self.enqueue(&Entries { cache: None, key: None });
        }
        self.wake();
    }

    fn enqueue(&mut self, entries: &Entries<'_>) {
        let caches: Vec<_> = match entries.cache {
            Some(name) => self.caches.get(name).into_iter().cloned().collect(),
            None => self.caches.iter().cloned().collect(),
        };
        for cache in caches {
            let invalidation = Invalidation { cache, key: entries.key.map(str::to_owned) };
            self.bytes += invalidation.cost();
            self.queue.push_back(invalidation);
        }
    }

    pub(super) fn take(&mut self) -> Result<Option<Invalidation>> {
        let next = self.queue.pop_front();
        match &next {
            Some(invalidation) => self.bytes -= invalidation.cost(),
            None => self.check()?,
        }
        Ok(next)
    }

    pub(super) fn readable(&mut self) -> Pending<()> {
        let (promise, pending) = pending();
        self.reader = Some(promise);
        self.wake();
        pending
    }

    pub(super) fn close(&mut self) {
        self.is_closed = true;
        self.wake();
    }

    pub(super) fn check(&self) -> Result<()> {
        if self.is_closed {
            let text = "the invalidator is closed, or its node has left the cluster";
            return Err(Error::closed_because(text));
        }
        Ok(())
    }

    /// Completes the reader's wait if there is something to read.
    fn wake(&mut self) {
        let is_readable = self.is_closed || !self.queue.is_empty();
        if let Some(reader) = self.reader.take_if(|_| is_readable) {
            reader.deliver(Ok(()));
        }
    }
}
