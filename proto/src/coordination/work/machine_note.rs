//! The permits of this node, as leadership without voters needs them. There, each worker lists its own
//! permits, and the leader makes the handover note from these lists.

use std::time::Duration;

use super::Work;
use super::handover::{Holders, Note, name_hash};
use crate::support::paged::PagedMap;
use crate::time::Time;

/// The permits that one worker may hold.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Permits {
    /// Time after which they have certainly expired if no leader renews them.
    pub(crate) hold: Duration,
    /// Hashes of the names of their groups and jobs.
    pub(crate) names: Vec<u64>,
}

/// Returns the handover note that lists these workers, given by their short ids.
pub(crate) fn note_of(now: Time, workers: &[(u32, Permits)]) -> Vec<u8> {
    let mut groups = PagedMap::<u64, Holders>::new();
    for (short_id, permits) in workers {
        for name in &permits.names {
            groups.get_or_default(*name).push((*short_id, now + permits.hold));
        }
    }
    Note { ready: now, groups: groups.into_iter().collect(), is_for_locks: false }
        .into_bytes(now, 0)
}

impl Work {
    /// Returns the hashes of the groups and jobs about which this node asks the leader.
    pub(crate) fn permit_names(&mut self) -> Vec<u64> {
        self.permits().map(|(name, _)| name_hash(name)).collect()
    }

    /// Returns when the application has certainly stopped working if no permit is renewed.
    pub(crate) fn work_ends(&mut self) -> Time {
        let permits = self.permits().map(|(_, permit)| &*permit);
        let in_use = permits
            .filter(|permit| !permit.worker.keys().is_empty() || !permit.worker.has_stopped());
        in_use.map(|permit| permit.forgotten()).max().unwrap_or(Time::ZERO)
    }
}
