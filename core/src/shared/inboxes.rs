//! The event queues of the groups that this node has joined.

use std::sync::{Arc, Weak};

use seafoam_proto::unstable::note_group_batch;
use seafoam_proto::{Engine, SortedMap};

use crate::events::queue::{Batch, EventType, HandlerLoad, Queue, Scheduler};
use crate::sync::Mutex;
use crate::{Error, GroupEvent, limits};

struct Inbox {
    queue: Arc<Queue<GroupEvent>>,
    /// The number of other members.
    others: usize,
    /// Whether the application has merged the state of another member, or shares none.
    is_current: bool,
    /// Whether the application reads events. Otherwise only the last one is queued.
    reads: bool,
}

/// The queues of all groups of one cluster, by the id of the group.
#[derive(Default)]
pub(crate) struct Inboxes {
    open: Mutex<SortedMap<u64, Inbox>>,
    /// Also those that have their last event, because their requests can still be open.
    queues: Mutex<SortedMap<u64, Weak<Queue<GroupEvent>>>>,
}

impl Inboxes {
    /// Adds the queue of a group.
    pub(crate) fn open(
        &self,
        id: u64,
        queue: Arc<Queue<GroupEvent>>,
        reads: bool,
        shares_state: bool,
    ) {
        let mut queues = self.queues.lock();
        queues.retain(|_, queue| queue.strong_count() > 0);
        queues.insert(id, Arc::downgrade(&queue));
        drop(queues);
        self.open.lock().insert(id, Inbox { queue, others: 0, is_current: !shares_state, reads });
    }

    /// Puts an event into the queue of its group.
    pub(crate) fn publish(&self, group: u64, event: GroupEvent) {
        let mut groups = self.open.lock();
        let Some(inbox) = groups.get_mut(&group) else { return };
        let is_last = matches!(event, GroupEvent::Closed { .. });
        if inbox.reads || is_last {
            inbox.queue.push([Arc::new(event)]);
        }
        if is_last {
            groups.remove(&group);
        }
    }

    /// Puts messages that the engine has accepted into the queue of their group.
    pub(crate) fn publish_batch(&self, group: u64, batch: Batch<GroupEvent>, payload_bytes: usize) {
        if let Some(inbox) = self.open.lock().get(&group) {
            inbox.queue.push_batch(batch, payload_bytes);
        }
    }

    fn queue(&self, group: u64) -> Option<Arc<Queue<GroupEvent>>> {
        self.queues.lock().get(&group)?.upgrade()
    }

    /// Returns the scheduler of a group that the application serves.
    pub(super) fn scheduler(&self, group: u64) -> Option<Arc<dyn Scheduler<GroupEvent>>> {
        self.queue(group)?.inner.lock().scheduler.clone()
    }

    /// Drops a request that the application has not read, and returns its cost. Otherwise its handler is told to stop.
    pub(super) fn cancel_request(&self, group: u64, id: u64) -> Option<usize> {
        let queue = self.queue(group)?;
        // The queue stays locked, so that the request cannot move to the scheduler in between.
        let mut inner = queue.inner.lock();
        let queued = inner.remove_request(id);
        let scheduled = inner.scheduler.as_ref().and_then(|scheduler| scheduler.on_cancel(id));
        queued.or(scheduled).map(|request| request.payload_bytes() + limits::GROUP_ITEM_BYTES)
    }

    /// Reports all reads of a group to the engine, which otherwise learns of them in large steps. Returns the load of
    /// the group's handlers.
    pub(crate) fn synchronise(&self, engine: &mut Engine, group: u64) -> HandlerLoad {
        let Some(queue) = self.queue(group) else { return HandlerLoad::default() };
        let mut inner = queue.inner.lock();
        engine.group_dropped(group, inner.take_freed());
        note_group_batch(engine, group, inner.in_batch);
        inner.scheduler.as_ref().map(|scheduler| scheduler.load()).unwrap_or_default()
    }

    /// Sets the number of other members of a group.
    pub(crate) fn set_others(&self, group: u64, others: usize) {
        if let Some(inbox) = self.open.lock().get_mut(&group) {
            inbox.others = others;
        }
    }

    /// Wakes the readers of a group without an event, to see whether its application still runs.
    pub(crate) fn probe(&self, group: u64) {
        if let Some(inbox) = self.open.lock().get(&group) {
            inbox.queue.probe();
        }
    }

    /// Notes that the application has merged the state of another member.
    pub(crate) fn note_current(&self, group: u64) {
        if let Some(inbox) = self.open.lock().get_mut(&group) {
            inbox.is_current = true;
        }
    }

    /// Returns the number of members of each group, with this node, and whether this application is up
    /// to date.
    pub(crate) fn members(&self) -> SortedMap<u64, (usize, bool)> {
        let members = |inbox: &Inbox| (inbox.others + 1, inbox.is_current || inbox.others == 0);
        self.open.lock().iter().map(|(id, inbox)| (*id, members(inbox))).collect()
    }

    /// Ends all queues, because the cluster has closed.
    pub(crate) fn end(&self, error: Option<&Error>) {
        let groups = std::mem::take(&mut *self.open.lock());
        let event = Arc::new(GroupEvent::Closed { error: error.cloned().map(Arc::new) });
        for inbox in groups.into_values() {
            inbox.queue.push([Arc::clone(&event)]);
        }
        let groups: Vec<_> = self.queues.lock().keys().copied().collect();
        groups.into_iter().filter_map(|group| self.scheduler(group)).for_each(|it| it.on_close());
    }
}
