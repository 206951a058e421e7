//! Calls for benchmarks and for tests of mixed clusters.

use std::sync::Arc;

use super::Membership;
use super::members::Member;
use crate::time::Time;
use crate::wire::MemberRecord;

/// An entry of a member table. Its clones share their memory until an engine changes its own.
#[derive(Clone, Debug)]
pub struct TableEntry(Arc<Member>);

impl TableEntry {
    pub(crate) fn new(record: &MemberRecord, now: Time, wall_millis: u64) -> Self {
        Self(Arc::new(Member::of(record, now, wall_millis)))
    }
}

impl Membership {
    /// Adds members without limits and without events. Their names must not be in the table yet.
    pub(crate) fn fill(&mut self, entries: impl Iterator<Item = TableEntry>) {
        for TableEntry(member) in entries {
            let id = self.ctx.members.insert(member);
            self.probing.order.extend([id]);
        }
        // Each node probes in a different order.
        self.probing.order.shuffle(&mut self.ctx);
    }
}

pub(crate) fn age_counters(membership: &mut Membership, count: u32) {
    membership.probing.sequence = count;
    if let Some(channel) = &mut membership.channel {
        channel.counter += u64::from(count);
    }
}
