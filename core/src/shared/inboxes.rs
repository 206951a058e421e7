//! The event queues of the groups that this node has joined.

use std::sync::Arc;

use seafoam_proto::SortedMap;

use crate::events::queue::{Batch, Queue};
use crate::sync::Mutex;
use crate::system::thread_mark::ThreadOrTask;
use crate::{Error, GroupEvent};

struct Inbox {
    queue: Arc<Queue<GroupEvent>>,
    /// The number of other members.
    others: usize,
    /// Whether the program has merged the state of another member, or shares none.
    is_current: bool,
    /// Whether the program reads events. Otherwise only the last one is queued.
    reads: bool,
}

/// The queues of all groups of one cluster, by the id of the group.
#[derive(Default)]
pub(crate) struct Inboxes(Mutex<SortedMap<u64, Inbox>>);

impl Inboxes {
    /// Adds the queue of a group.
    pub(crate) fn open(
        &self,
        id: u64,
        queue: Arc<Queue<GroupEvent>>,
        reads: bool,
        shares_state: bool,
    ) {
        self.0.lock().insert(id, Inbox { queue, others: 0, is_current: !shares_state, reads });
    }

    /// Returns each thread or task that waits in `serve`, with its group.
    pub(super) fn waiting(&self) -> Vec<(ThreadOrTask, u64)> {
        let mut all = Vec::new();
        for (group, inbox) in self.0.lock().iter() {
            all.extend(inbox.queue.inner.lock().waiting().map(|worker| (worker, *group)));
        }
        all
    }

    /// Puts an event into the queue of its group.
    pub(crate) fn publish(&self, group: u64, event: GroupEvent) {
        let mut groups = self.0.lock();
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
        if let Some(inbox) = self.0.lock().get(&group) {
            inbox.queue.push_batch(batch, payload_bytes);
        }
    }

    /// Updates the number of other members of each group. Events do not show it: the event that a member
    /// has left follows its last messages.
    pub(crate) fn count_members(&self, others: impl Fn(u64) -> usize) {
        for (id, inbox) in self.0.lock().iter_mut() {
            inbox.others = others(*id);
        }
    }

    /// Wakes the readers of a group without an event, to see whether its program still runs.
    pub(crate) fn probe(&self, group: u64) {
        if let Some(inbox) = self.0.lock().get(&group) {
            inbox.queue.probe();
        }
    }

    /// Notes that the program has merged the state of another member.
    pub(crate) fn note_current(&self, group: u64) {
        if let Some(inbox) = self.0.lock().get_mut(&group) {
            inbox.is_current = true;
        }
    }

    /// Returns the number of members of each group, with this node, and whether this program is up
    /// to date.
    pub(crate) fn members(&self) -> SortedMap<u64, (usize, bool)> {
        let members = |inbox: &Inbox| (inbox.others + 1, inbox.is_current || inbox.others == 0);
        self.0.lock().iter().map(|(id, inbox)| (*id, members(inbox))).collect()
    }

    /// Ends all queues, because the cluster has closed.
    pub(crate) fn end(&self, error: Option<&Error>) {
        let groups = std::mem::take(&mut *self.0.lock());
        let event = Arc::new(GroupEvent::Closed { error: error.cloned().map(Arc::new) });
        for inbox in groups.into_values() {
            inbox.queue.push([Arc::clone(&event)]);
        }
    }
}
