//! Two clusters that have the same name and store, but no key in common. They can communicate only through
//! the record.
//!
//! A change of the key looks just like a stray process, so the later cluster may lead when the earlier one
//! is gone. It names that cluster in its writes, and releases the record if a node of it asks. Exclusion does
//! not depend on anything here.
//!
//! A node that waits for a holder with other keys rewrites the record with the same entry and a
//! *mark*. The holder reports the mark, and releases the record if the mark is from the earlier
//! cluster.

use std::sync::Arc;
use std::time::Duration;

use super::record::{EarlierCluster, LeaderRecord, RecordRival};
use crate::limits;
use crate::time::Time;

/// Time for which a later cluster holds the record before the earlier one loses its precedence, if each has one
/// host. A later cluster on several hosts ends it immediately, and one host never ends that of several.
const PRECEDENCE: Duration = Duration::from_secs(600);
/// Number of leases for which the mark of another cluster is reported.
const REPORTED_LEASES: u32 = 5;

/// The last write of another cluster that this node has read.
struct ForeignWrite {
    /// Its term, its sequence, and whether it may be stale.
    id: (u64, u32, bool),
    first_read: Time,
    writer: Arc<str>,
    /// Whether that cluster has written since this node began to watch, or has asked for the record.
    is_running: bool,
    /// Whether that cluster may still be working, as of the last read.
    is_recent: bool,
}

/// What this node knows about clusters with other keys that use the same record.
#[derive(Default)]
pub(super) struct Rivals {
    /// Ids of the keys of this node, and of the authorities that it trusts.
    pub(super) keys: Vec<u16>,
    /// Whether the record has shown that this node's cluster has precedence.
    is_established: bool,
    earlier: Option<EarlierCluster>,
    /// When this node first saw its own cluster hold the record in place of `earlier`.
    took_over: Option<Time>,
    foreign: Option<ForeignWrite>,
    /// The last mark of another cluster in this cluster's record, and when it was read.
    mark: Option<(RecordRival, Time)>,
    /// Earliest time at which this node marks another cluster's record again.
    next_mark: Time,
}

impl Rivals {
    /// Returns whether a node with these keys belongs to this node's cluster.
    pub(super) fn shares_key(&self, others: &[u16]) -> bool {
        let both_lack_keys = self.keys.is_empty() && others.is_empty();
        both_lack_keys || self.keys.iter().any(|id| others.contains(id))
    }

    /// Returns whether the writer of a record concedes precedence to this node's cluster.
    fn precedes(&self, record: &LeaderRecord) -> bool {
        record.earlier.as_ref().is_some_and(|earlier| self.shares_key(&earlier.keys))
    }

    /// Handles a read of the record `leader`: notes whose cluster has written it, and any mark of another cluster.
    pub(super) fn on_read(
        &mut self,
        now: Time,
        lease: Duration,
        record: Option<&LeaderRecord>,
        may_be_stale: bool,
    ) {
        // The first record of a store has no writer, and so belongs to no cluster.
        match record.filter(|record| record.entry.sequence != 0) {
            Some(record) if self.shares_key(&record.keys) => {
                self.on_own_record(now, record);
                // A mark in a stale record does not show that its node still waits.
                let mark = record.rival.clone().filter(|_| !may_be_stale);
                // The holder's own repetition of a mark must not renew it.
                if let Some(mark) = mark.filter(|mark| self.repeated_mark(now, lease) != Some(mark))
                {
                    self.mark = Some((mark, now));
                }
            }
            Some(record) => self.on_foreign_record(now, record, may_be_stale),
            None => {}
        }
        let stated = record.map_or(lease, |record| record.entry.waits.lead.max(lease));
        if let Some(foreign) = &mut self.foreign {
            foreign.is_recent &= now < foreign.first_read + stated;
        }
    }

    /// Handles a record of this node's cluster that it has read or written.
    pub(super) fn on_own_record(&mut self, now: Time, record: &LeaderRecord) {
        self.is_established = record.earlier.is_none();
        self.earlier.clone_from(&record.earlier);
        self.took_over.get_or_insert(now);
        self.foreign = None;
    }

    /// Handles a record that another cluster has written. Unless this node's cluster has
    /// precedence, that one becomes the earlier cluster.
    fn on_foreign_record(&mut self, now: Time, record: &LeaderRecord, may_be_stale: bool) {
        (self.took_over, self.mark) = (None, None);
        if self.is_established || self.precedes(record) {
            self.is_established = self.earlier.is_none();
            self.foreign = None;
            return;
        }
        // Both the writer and the cluster to which it concedes were there before this node.
        let mut earlier = EarlierCluster { keys: record.keys.clone(), hosts: record.hosts() };
        if let Some(earliest) = &record.earlier {
            earlier.keys.extend(&earliest.keys);
            earlier.keys.truncate(limits::KEYS);
            earlier.hosts = earlier.hosts.max(earliest.hosts);
        }
        // The highest number of hosts counts, because a cluster shrinks before it stops.
        earlier.hosts = earlier.hosts.max(self.earlier.as_ref().map_or(0, |before| before.hosts));
        self.earlier = Some(earlier);
        let id = (record.entry.term, record.entry.sequence, may_be_stale);
        if self.foreign.as_ref().is_none_or(|before| before.id != id) {
            let is_running = self.foreign.is_some();
            let is_recent = is_running || record.entry.owner.is_some();
            let writer = Arc::clone(&record.name);
            self.foreign =
                Some(ForeignWrite { id, first_read: now, writer, is_running, is_recent });
        }
    }

    /// Returns the earliest time at which this node takes the record, so that the earlier cluster goes first.
    pub(super) fn defers_until(&self, lease: Duration) -> Time {
        let running = self.foreign.as_ref().filter(|foreign| foreign.is_running);
        let reclaimed = self.mark.as_ref().filter(|(mark, _)| mark.reclaims);
        let since = running.map(|foreign| foreign.first_read).max(reclaimed.map(|(_, at)| *at));
        since.map_or(Time::ZERO, |since| since + lease)
    }

    /// Returns whether the earlier cluster has just asked for the record.
    pub(super) fn is_reclaimed(&self, now: Time, lease: Duration) -> bool {
        self.repeated_mark(now, lease).is_some_and(|mark| mark.reclaims)
    }

    /// Returns the name of a node of the earlier cluster, while that cluster may be working.
    pub(super) fn incumbent(&self) -> Option<&str> {
        self.foreign.as_ref().filter(|foreign| foreign.is_recent).map(|foreign| &*foreign.writer)
    }

    /// Returns the name of a node of another cluster that waits for the record.
    pub(super) fn challenger(&self) -> Option<&str> {
        self.mark.as_ref().map(|(mark, _)| &*mark.name)
    }

    pub(super) fn expire(&mut self, now: Time, lease: Duration) {
        self.mark.take_if(|(_, at)| now > *at + lease * REPORTED_LEASES);
    }

    /// Returns the mark that the holder repeats, for one lease. Its standbys thereby see the mark,
    /// and further rivals add none.
    fn repeated_mark(&self, now: Time, lease: Duration) -> Option<&RecordRival> {
        self.mark.as_ref().filter(|(_, at)| now < *at + lease).map(|(mark, _)| mark)
    }

    /// Returns the mark that this node should add to a reliable record, if any.
    pub(super) fn new_mark(
        &mut self,
        now: Time,
        lease: Duration,
        record: &LeaderRecord,
        name: Arc<str>,
    ) -> Option<RecordRival> {
        let reclaims = self.precedes(record);
        let is_news = record.rival.as_ref().is_none_or(|mark| reclaims && !mark.reclaims);
        let is_running = self.foreign.as_ref().is_none_or(|foreign| foreign.is_running);
        let is_foreign = record.entry.owner.is_some() && !self.shares_key(&record.keys);
        (is_foreign && is_running && is_news && now >= self.next_mark).then(|| {
            self.next_mark = now + lease / 5;
            RecordRival { name, reclaims }
        })
    }

    /// Fills in the fields about keys and other clusters, for a write of this node.
    pub(super) fn complete(&self, now: Time, lease: Duration, record: &mut LeaderRecord) {
        let is_settled = self.took_over.is_some_and(|at| now > at + PRECEDENCE);
        // The writer stops conceding once it runs on several hosts. See `PRECEDENCE`.
        let may_be_stray = record.hosts() <= 1;
        record.keys.clone_from(&self.keys);
        record.earlier = self
            .earlier
            .clone()
            .filter(|earlier| may_be_stray && (!is_settled || earlier.hosts > 1));
        record.rival = self.repeated_mark(now, lease).cloned();
    }
}
