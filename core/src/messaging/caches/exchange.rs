//! The invalidations of all caches of one node.
//!
//! All caches share one group. A *bridge* is a membership in the group that an older version uses for one cache,
//! and sends only to processes of that version.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::sync::Notify;

use super::channel::Channel;
use super::format::{COMMON_GROUP, Entries, Format};
use super::history::{Histories, History};
use super::inbox::Inbox;
use crate::cluster::Cluster;
use crate::events::{EventOptions, Events};
use crate::log::logged;
use crate::shared::pending::{Pending, Promise, pending};
use crate::sync::Mutex;
use crate::{Error, EventKind, EventKinds, GroupEvent, Receipt, Result, limits};

/// Interval between retries, and between checks whether a bridge is needed.
pub(super) const TICK: Duration = Duration::from_millis(500);
/// Total size of a node's group names, of the 200 bytes that version 0.1.0 reads, up to which it opens bridges in
/// advance. A short script of that version can exit before a bridge on demand is open.
const EAGER_BYTES: usize = 128;
const GROUP_OVERHEAD_BYTES: usize = 6;
/// Maximum number of events that one step reads from a queue, so that the engine's thread stays responsive.
const STEP_EVENTS: usize = 256;
/// Maximum number of calls that wait for a confirmation.
const WAITING_CALLS: usize = 65_536;

pub(super) type SharedInbox = Arc<Mutex<Inbox>>;

pub(super) struct Exchange {
    cluster: Cluster,
    /// Notified when [`advance`](Self::advance) is due.
    wake: Arc<Notify>,
    pub(super) inboxes: Vec<SharedInbox>,
    histories: Histories,
    common: Channel,
    bridges: BTreeMap<Arc<str>, Channel>,
    /// The caches whose failure to open a bridge has been logged.
    unbridgeable: BTreeSet<Arc<str>>,
    bridges_checked: Instant,
    /// The events that show an absence of this node, even if the senders are gone.
    absences: Events,
    /// The first search for members, until it ends.
    search: Option<Pending<()>>,
    has_sent_during_search: bool,
    /// The calls that wait for the next round of receipts.
    waiting: Vec<Promise<()>>,
    /// The calls that wait for `receipts`.
    confirming: Vec<Promise<()>>,
    receipts: Vec<Pending<Receipt>>,
}

impl Exchange {
    pub(super) fn open(cluster: &Cluster, wake: &Arc<Notify>) -> Result<Self> {
        let common = join(cluster, Format::Common, wake)?;
        let kinds = EventKinds::of(&[EventKind::Merged]);
        let absences = cluster.events(EventOptions { kinds, ..EventOptions::default() })?;
        // Past the hub, which would hand over the early broadcasts that it keeps for the application.
        absences.queue.inner.lock().kinds = kinds.and(EventKinds::of(&[EventKind::Broadcast]));
        absences.set_wake(Some(Box::new(notifier(wake))));
        let search = cluster.settled(limits::WAIT);
        search.set_wake(Box::new(notifier(wake)));
        Ok(Self {
            cluster: cluster.clone(),
            wake: Arc::clone(wake),
            inboxes: Vec::new(),
            histories: Histories::new(),
            common,
            bridges: BTreeMap::new(),
            unbridgeable: BTreeSet::new(),
            bridges_checked: Instant::now(),
            absences,
            search: Some(search),
            has_sent_during_search: false,
            waiting: Vec::new(),
            confirming: Vec::new(),
            receipts: Vec::new(),
        })
    }

    pub(super) fn add_cache(&mut self, inbox: &SharedInbox, cache: &str) -> Result<()> {
        inbox.lock().caches.insert(cache.into());
        if !self.histories.contains_key(cache) {
            self.histories.insert(cache.into(), History::default());
            self.open_bridges()?;
            self.wake.notify_one();
        }
        Ok(())
    }

    /// Removes a reader, and the caches that no other reader has.
    pub(super) fn remove(&mut self, inbox: &SharedInbox) {
        self.inboxes.retain(|other| !Arc::ptr_eq(other, inbox));
        let inboxes = &self.inboxes;
        let is_open = |cache: &str| inboxes.iter().any(|inbox| inbox.lock().caches.contains(cache));
        self.histories.retain(|cache, _| is_open(cache));
        self.bridges.retain(|cache, _| is_open(cache));
        self.unbridgeable.retain(|cache| is_open(cache));
    }

    /// Passes an invalidation to the other members, and to the other readers of this node.
    pub(super) fn send(
        &mut self,
        from: &SharedInbox,
        cache: &str,
        key: Option<&str>,
    ) -> Result<()> {
        self.read_events()?; // the caller may know of a member that has just joined
        if let Some(history) = self.histories.get_mut(cache) {
            history.add(key);
        }
        for inbox in self.inboxes.iter().filter(|inbox| !Arc::ptr_eq(inbox, from)) {
            inbox.lock().push(&Entries { cache: Some(cache), key });
        }
        for channel in std::iter::once(&mut self.common).chain(self.bridges.get_mut(cache)) {
            channel.send(cache, key)?;
            // The task must schedule the retry.
            if channel.owes_clear {
                self.wake.notify_one();
            }
        }
        // During the search, the warning about unreached seeds would be premature: members that are
        // found later get the history.
        match self.search {
            Some(_) => self.has_sent_during_search = true,
            None => self.cluster.shared.note_send(),
        }
        Ok(())
    }

    /// Adds a call that waits for the receipts of all earlier invalidations.
    pub(super) fn flush(&mut self) -> Result<Pending<()>> {
        if self.waiting.len() >= WAITING_CALLS {
            self.waiting.retain(|call| !call.is_abandoned());
        }
        if self.waiting.len() >= WAITING_CALLS {
            let text = format!(
                "{WAITING_CALLS} invalidations wait for their confirmation, which is the limit; \
                 this one is sent without"
            );
            return Err(Error::busy(text));
        }
        let (promise, pending) = pending();
        self.waiting.push(promise);
        self.wake.notify_one();
        Ok(pending)
    }

    /// Does what is due. Returns whether it must run again after a [`TICK`]. Fails if the node has left.
    pub(super) fn advance(&mut self) -> Result<bool> {
        let has_found = self.search.take_if(|search| search.try_take().is_some()).is_some();
        if has_found || self.bridges_checked.elapsed() >= TICK {
            self.open_bridges()?;
        }
        self.read_events()?;
        if has_found && std::mem::take(&mut self.has_sent_during_search) {
            self.cluster.shared.note_send();
        }
        self.channels().try_for_each(Channel::retry)?;
        // A receipt covers only the known members, so none is requested before the search has
        // ended.
        if self.search.is_none() {
            self.confirm();
        }
        Ok(self.lacks_bridges() || self.channels().any(|channel| channel.owes_clear))
    }

    fn channels(&mut self) -> impl Iterator<Item = &mut Channel> {
        std::iter::once(&mut self.common).chain(self.bridges.values_mut())
    }

    /// Reads the events of all groups, and passes the entries that may be stale to the readers.
    fn read_events(&mut self) -> Result<()> {
        let inboxes = &self.inboxes;
        let deliver = |entries: Option<Entries<'_>>| {
            if let Some(entries) = entries {
                inboxes.iter().for_each(|inbox| inbox.lock().push(&entries));
            }
        };
        let mut events = Vec::new();
        let mut longest = self.common.group.events().drain(&mut events, STEP_EVENTS)?;
        for event in events.drain(..) {
            if matches!(*event, GroupEvent::Member { joined: true, .. }) {
                inboxes.iter().for_each(|inbox| inbox.lock().note_member());
            }
            deliver(self.common.handle(&event, &self.histories)?);
        }
        for bridge in self.bridges.values_mut().filter(|bridge| !bridge.group.events().is_ended()) {
            longest = longest.max(bridge.group.events().drain(&mut events, STEP_EVENTS)?);
            for event in events.drain(..) {
                // A process of a current version joins the common group first, and needs no bridge.
                if let GroupEvent::Member { node, joined: true } = &*event
                    && self.common.group.members()?.iter().any(|member| member.name == node.name)
                {
                    if !self.cluster.shared.settings.read().policy().keep_caches_at_joins {
                        deliver(bridge.cleared_at_each_join());
                    }
                    continue;
                }
                deliver(bridge.handle(&event, &self.histories)?);
            }
        }
        let mut absences = Vec::new();
        self.absences.drain(&mut absences, usize::MAX)?;
        if absences
            .iter()
            .any(|event| matches!(event.kind(), EventKind::Lagged | EventKind::Merged))
        {
            deliver(Some(Entries { cache: None, key: None }));
        }
        // A full batch may have left events queued. After the end of the group, the next step fails
        // and ends the exchange.
        let has_more = longest == STEP_EVENTS || self.common.group.events().is_ended();
        if has_more {
            self.wake.notify_one();
        }
        Ok(())
    }

    /// Completes the calls whose receipts have arrived, and requests one round of receipts for all later calls.
    fn confirm(&mut self) {
        while self.receipts.iter().all(|receipt| receipt.arrives_within(Duration::ZERO)) {
            let failure = self.receipts.drain(..).find_map(|receipt| receipt.try_take()?.err());
            for call in self.confirming.drain(..) {
                call.deliver(failure.clone().map_or(Ok(()), Err));
            }
            if self.waiting.is_empty() {
                return;
            }
            self.confirming = std::mem::take(&mut self.waiting);
            self.receipts = self.channels().filter_map(Channel::confirm).collect();
            for receipt in &self.receipts {
                receipt.set_wake(Box::new(notifier(&self.wake)));
            }
        }
    }

    fn lacks_bridges(&self) -> bool {
        self.bridges.len() < self.histories.len()
    }

    /// Joins the groups of older versions: for a cache that such a member has, and in advance while
    /// the names fit into [`EAGER_BYTES`].
    fn open_bridges(&mut self) -> Result<()> {
        self.bridges_checked = Instant::now();
        if !self.lacks_bridges() {
            return Ok(());
        }
        let groups = self.cluster.groups()?;
        let members = |group: &str| groups.get(group).map(Vec::as_slice).unwrap_or_default();
        let joined =
            groups.keys().filter(|group| members(group).contains(&self.cluster.shared.name));
        let mut used: usize = joined.map(|group| group.len() + GROUP_OVERHEAD_BYTES).sum();
        for cache in self.histories.keys() {
            let format = Format::older(cache);
            let group = format.group();
            let size = group.len() + GROUP_OVERHEAD_BYTES;
            let older = members(&group).iter().find(|name| !members(COMMON_GROUP).contains(name));
            let is_eager = used + size <= EAGER_BYTES || matches!(format, Format::Spring);
            if self.bridges.contains_key(cache) || (older.is_none() && !is_eager) {
                continue;
            }
            match (join(&self.cluster, format, &self.wake), older) {
                (Ok(bridge), _) => {
                    used += size;
                    self.bridges.insert(Arc::clone(cache), bridge);
                }
                (Err(error), Some(member)) if self.unbridgeable.insert(Arc::clone(cache)) => {
                    logged!(
                        Error,
                        "cache {cache} exchanges no invalidations with {member}, which has an \
                         older version: {error}"
                    );
                }
                (Err(_), _) => {} // the next tick retries
            }
        }
        Ok(())
    }
}

impl Drop for Exchange {
    fn drop(&mut self) {
        self.inboxes.iter().for_each(|inbox| inbox.lock().close());
        if self.has_sent_during_search {
            logged!(
                Warn,
                "{}: its caches have closed before it had found all members, which can miss its \
                 invalidations: wait for the result of `invalidate`",
                self.cluster.shared.name
            );
        }
    }
}

fn join(cluster: &Cluster, format: Format, wake: &Arc<Notify>) -> Result<Channel> {
    let group = cluster.group(&format.group())?;
    group.events().set_wake(Some(Box::new(notifier(wake))));
    Ok(Channel::new(group, format))
}

fn notifier(wake: &Arc<Notify>) -> impl Fn() + Send + Sync + use<> {
    let wake = Arc::clone(wake);
    move || wake.notify_one()
}
