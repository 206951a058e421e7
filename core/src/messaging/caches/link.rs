//! [`CacheLink`], on which the invalidator of each language is built, and the task that serves all links of a node.

use std::fmt;
use std::sync::Arc;

use tokio::sync::Notify;
use tokio::time::timeout;

use super::exchange::{Exchange, SharedInbox, TICK};
use super::inbox::Invalidation;
use crate::cluster::Cluster;
use crate::log::logged;
use crate::runtime::spawn;
use crate::shared::pending::Pending;
use crate::shared::{Shared, defect};
use crate::sync::Mutex;
use crate::{Error, ErrorCode, Result};

/// Maximum length of the name of a cache. With its prefix, it is also the name of a group.
const NAME_BYTES: usize = 58;

/// The exchange of a node, which exists while a link is open. Its lock precedes the engine's.
#[derive(Default)]
struct Slot {
    exchange: Mutex<Option<Exchange>>,
    wake: Arc<Notify>,
}

impl Slot {
    fn prepare_leave(&self) {
        if let Some(exchange) = &mut *self.exchange.lock() {
            exchange.hand_over(|_| true);
        }
    }
}

/// Advances the exchange on the engine's thread, and ends it with the cluster.
struct Task(Arc<Slot>);

impl Task {
    async fn run(self) {
        loop {
            if self.step() {
                let _is_early = timeout(TICK, self.0.wake.notified()).await;
            } else {
                self.0.wake.notified().await;
            }
            tokio::task::yield_now().await;
        }
    }

    /// Returns whether the exchange needs a tick.
    fn step(&self) -> bool {
        let mut exchange = self.0.exchange.lock();
        let result = exchange.as_mut().map_or(Ok(false), Exchange::advance);
        if let Err(error) = &result {
            *exchange = None;
            if error.code() != ErrorCode::Closed {
                logged!(Error, "the caches of this node exchange no more invalidations: {error}");
            }
        }
        result.unwrap_or(false)
    }
}

impl Drop for Task {
    fn drop(&mut self) {
        *self.0.exchange.lock() = None;
    }
}

/// Sends and receives the invalidations of some caches. It has one reader.
///
/// The caller removes the entries that it invalidates itself. It clears a cache if a removal fails, and when
/// [`take`](Self::take) does. All calls can fail with `closed` and `forked`.
pub struct CacheLink {
    shared: Arc<Shared>,
    slot: Arc<Slot>,
    inbox: SharedInbox,
}

#[allow(clippy::missing_errors_doc)] // see the type
impl CacheLink {
    /// Joins the other processes, with a first cache.
    pub fn open(cluster: &Cluster, cache: &str) -> Result<Self> {
        check_cache_name(cache)?;
        let shared: &Arc<Shared> = &cluster.shared;
        shared.check()?;
        let slot = cluster.shared.caches.get_or_init(|| {
            let slot = Arc::new(Slot::default());
            spawn(shared, Task(Arc::clone(&slot)).run());
            let weak = Arc::downgrade(&slot);
            let prepare = move || weak.upgrade().iter().for_each(|slot| slot.prepare_leave());
            shared.leaving.prepare_caches.get_or_init(|| Box::new(prepare));
            slot
        });
        let slot = Arc::clone(slot).downcast::<Slot>().map_err(|_| defect())?;
        let inbox = SharedInbox::default();
        inbox.lock().caches.insert(cache.into()); // before the first message can arrive
        {
            let mut current = slot.exchange.lock();
            let exchange =
                current.take().map_or_else(|| Exchange::open(cluster, &slot.wake), Ok)?;
            current.insert(exchange).inboxes.push(Arc::clone(&inbox));
        }
        let link = Self { shared: Arc::clone(shared), slot, inbox };
        link.add(cache)?;
        Ok(link)
    }

    /// Adds a cache, unless the link has it.
    pub fn add(&self, cache: &str) -> Result<()> {
        check_cache_name(cache)?;
        self.with_exchange(|exchange| {
            exchange.add_cache(&self.inbox, cache);
            Ok(())
        })
    }

    /// Invalidates a key of an added cache, or all keys, everywhere except in this link. Does not wait.
    pub fn send(&self, cache: &str, key: Option<&str>) -> Result<()> {
        self.with_exchange(|exchange| exchange.send(&self.inbox, cache, key))
    }

    /// Waits until the other members are found, and have all earlier invalidations or are too slow.
    pub fn flush(&self) -> Pending<()> {
        self.with_exchange(Exchange::flush).unwrap_or_else(|error| Pending::ready(Err(error)))
    }

    /// Completes when [`take`](Self::take) has an invalidation or an error.
    pub fn readable(&self) -> Pending<()> {
        match self.shared.check_not_forked() {
            Ok(()) => self.inbox.lock().readable(),
            Err(forked) => Pending::ready(Err(forked)),
        }
    }

    /// Returns the next invalidation, if one is queued.
    pub fn take(&self) -> Result<Option<Invalidation>> {
        self.shared.check_not_forked()?;
        self.inbox.lock().take()
    }

    /// Ends the link. The last link of a node leaves the groups.
    pub fn close(&self) {
        if self.shared.check_not_forked().is_ok() {
            let mut current = self.slot.exchange.lock();
            self.inbox.lock().close();
            if let Some(exchange) = &mut *current {
                exchange.remove(&self.inbox);
            }
            current.take_if(|exchange| exchange.inboxes.is_empty());
        }
    }

    fn with_exchange<T>(&self, call: impl FnOnce(&mut Exchange) -> Result<T>) -> Result<T> {
        self.shared.check()?;
        let mut exchange = self.slot.exchange.lock();
        self.inbox.lock().check()?;
        call(exchange.as_mut().ok_or_else(Error::closed)?)
    }
}

impl Drop for CacheLink {
    fn drop(&mut self) {
        self.close();
    }
}

impl fmt::Debug for CacheLink {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CacheLink").finish_non_exhaustive()
    }
}

fn check_cache_name(name: &str) -> Result<()> {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"._:/@-".contains(&byte);
    if name.len() <= NAME_BYTES && name.bytes().all(is_allowed) {
        return Ok(());
    }
    let shown: String = name.escape_debug().take(2 * NAME_BYTES).collect();
    let text = format!(
        "name = '{shown}' is refused: it takes up to {NAME_BYTES} letters, digits and ._:/@-"
    );
    Err(Error::invalid(text))
}
