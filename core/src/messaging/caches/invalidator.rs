//! [`Invalidator`], for Rust and C.

use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread::{self, JoinHandle};

use seafoam_os::without_signals;

use super::link::CacheLink;
use crate::cluster::Cluster;
use crate::log::logged;
use crate::shared::pending::Pending;
use crate::system::fork::Home;
use crate::{Error, Result};

type Remove = Box<dyn Fn(Option<&str>) + Send + Sync>;

/// Removes entries from a cache of which each process has its own copy.
///
/// Invalidators with the same name work together, in all languages. Dropping the value clears the cache and waits
/// for its function, so do not hold the cache's lock then.
pub struct Invalidator {
    cache: Arc<Cache>,
    home: Home,
    reader: Option<JoinHandle<()>>,
}

struct Cache {
    name: String,
    link: CacheLink,
    version: AtomicU64,
    has_ended: AtomicBool,
    remove: Remove,
}

impl Invalidator {
    /// Joins the other processes. The name has up to 58 letters, digits and `._:/@-`.
    ///
    /// `remove` removes a key from the cache of this process, or all entries for `None`. It runs on a thread of
    /// the invalidator, and on those that invalidate. It also gets `None` whenever entries may be stale: after
    /// this process has missed messages or was cut off, when a process that has made invalidations dies, after a
    /// panic for a key, and when the cluster closes.
    ///
    /// # Errors
    /// `invalid_config` for a name that is not accepted; `busy` if this node is in too many groups, or the system
    /// provides no thread; `closed`, `forked`.
    pub fn new(
        cluster: &Cluster,
        name: &str,
        remove: impl Fn(Option<&str>) + Send + Sync + 'static,
    ) -> Result<Self> {
        let cache = Arc::new(Cache {
            name: name.to_owned(),
            link: CacheLink::open(cluster, name)?,
            version: AtomicU64::new(0),
            has_ended: AtomicBool::new(false),
            remove: Box::new(remove),
        });
        let served = Arc::clone(&cache);
        let reader = thread::Builder::new().name("seafoam-cache".to_owned());
        let reader = reader
            .spawn(move || served.serve())
            .map_err(|error| Error::busy(format!("no thread for the cache {name}: {error}")))?;
        Ok(Self { cache, home: Home::here(), reader: Some(reader) })
    }

    /// Removes an entry in this process immediately, and then in the others.
    ///
    /// The call completes when the others are found and have received the message, or are too slow: within 1 s,
    /// or 5 s after the first invalidator was created. The message is sent even if the result is dropped, and processes that are
    /// found later get it too.
    ///
    /// # Errors
    /// `timeout` if the node has not found its cluster by then; `busy` if the message cannot be confirmed because
    /// too many are queued; `closed`, `forked`.
    pub fn invalidate(&self, key: &str) -> Pending<()> {
        self.cache.invalidate(Some(key))
    }

    /// Empties the cache in all processes. Otherwise like [`invalidate`](Self::invalidate).
    ///
    /// # Errors
    /// Those of `invalidate`.
    pub fn invalidate_all(&self) -> Pending<()> {
        self.cache.invalidate(None)
    }

    /// Returns a number that changes before each removal. A value can be stale if the number changed while it
    /// was loaded, so compare it under the cache's lock before you store the value. Once no more invalidations
    /// arrive, it changes at each call.
    #[must_use]
    pub fn version(&self) -> u64 {
        if self.cache.has_ended.load(Ordering::SeqCst) {
            self.cache.version.fetch_add(1, Ordering::SeqCst);
        }
        self.cache.version.load(Ordering::SeqCst)
    }
}

impl Cache {
    fn invalidate(&self, key: Option<&str>) -> Pending<()> {
        self.apply(key);
        match self.link.send(&self.name, key) {
            Ok(()) => self.link.flush(),
            Err(error) => Pending::ready(Err(error)),
        }
    }

    /// Applies received invalidations until the link closes. Then clears the cache, which would
    /// otherwise go stale.
    fn serve(&self) {
        while let Ok(next) = self.link.take() {
            match next {
                Some(invalidation) => self.apply(invalidation.key.as_deref()),
                None => {
                    let _ = without_signals(|| self.link.readable().wait()); // `take` has the same errors
                }
            }
        }
        self.has_ended.store(true, Ordering::SeqCst);
        self.apply(None);
    }

    /// Calls the application's function. If it panics for a key, the whole cache is cleared,
    /// because the entry may remain.
    fn apply(&self, key: Option<&str>) {
        self.version.fetch_add(1, Ordering::SeqCst);
        if catch_unwind(AssertUnwindSafe(|| (self.remove)(key))).is_err() {
            logged!(Error, "cache {}: an invalidation failed", self.name);
            if key.is_some() {
                self.apply(None);
            }
        }
    }
}

impl Drop for Invalidator {
    fn drop(&mut self) {
        self.cache.link.close();
        // The application's function can drop this value on the reader's thread, which must not
        // join itself.
        let Some(reader) = self.reader.take() else { return };
        if !self.home.is_here() {
            std::mem::forget(reader); // the thread exists only in the parent process
        } else if reader.thread().id() != thread::current().id() {
            let _ = reader.join(); // the thread catches the panics of the application
        }
    }
}

impl fmt::Debug for Invalidator {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Invalidator").field("name", &self.cache.name).finish_non_exhaustive()
    }
}
