//! Calls for benchmarks and simulations.

use crate::engine::Engine;
use crate::membership::bench::{TableEntry, age_counters};
use crate::time::Time;
use crate::wire::MemberRecord;

impl Engine {
    /// Adds members as a table exchange does, without limits and without events. Their names must
    /// not be in the table yet.
    #[doc(hidden)]
    pub fn bench_fill(&mut self, now: Time, records: impl Iterator<Item = MemberRecord>) {
        let wall_millis = self.membership.ctx.wall_millis(now);
        self.membership.fill(records.map(|record| TableEntry::new(&record, now, wall_millis)));
    }

    /// Returns the entry that another engine with the same clocks would create for this node.
    pub fn bench_entry(&self, now: Time) -> TableEntry {
        TableEntry::new(&self.bench_record(), now, self.membership.ctx.wall_millis(now))
    }

    /// Like [`bench_fill`](Self::bench_fill), with entries that other engines have too.
    pub fn bench_fill_shared(&mut self, entries: impl Iterator<Item = TableEntry>) {
        self.membership.fill(entries);
    }

    /// Returns the record that tables contain about this node.
    #[doc(hidden)]
    #[must_use]
    pub fn bench_record(&self) -> MemberRecord {
        self.membership.ctx.me()
    }
}

/// Sets the counters of rounds, broadcasts, probes and encrypted packets, as a long life would.
pub fn age_engine(engine: &mut Engine, count: u32) {
    age_counters(&mut engine.membership, count);
    engine.messaging.broadcasts.age(count);
    if let Some(voter) =
        engine.coordination.election.as_mut().and_then(|election| election.voter_mut())
    {
        voter.acceptor.promised.counter = count;
    }
}

/// Returns how many groups an engine has visited in all its calls, as a measure of their cost.
#[must_use]
pub const fn group_visits(engine: &Engine) -> u64 {
    crate::messaging::groups::visits(&engine.messaging.groups)
}
