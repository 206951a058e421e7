//! The members that a primary wants as its backups.
//!
//! A process is *lasting* if it has called `ready`, or has had the map open for 30 s. It is a *server*, which its
//! user is unlikely to suspend, if it has called `ready`, or has used an adapter for 30 s without a terminal.

use std::time::Duration;

use super::feed::{ACK_TIMEOUT, Feed};
use super::io::{MapIo, is_healthy, member};
use super::peers::MapPeers;
use crate::coordination::map_record::ListedCopy;
use crate::limits::map::BACKUPS;
use crate::support::paged::PagedMap;
use crate::time::Time;

/// Time for which a backup that has delayed all calls is chosen only if there is no other.
const PROBATION: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(super) struct Backups {
    pub(super) wanted: Vec<ListedCopy>,
    /// By short id: the end of each [`PROBATION`].
    probation_until: PagedMap<u32, Time>,
}

/// Returns whether a member is healthy, and has acknowledged something new within [`ACK_TIMEOUT`].
pub(super) fn responds(io: &MapIo<'_>, id: u32, feed: &Feed) -> bool {
    io.now < feed.progress_at + ACK_TIMEOUT && is_healthy(io.ctx, id)
}

impl Backups {
    pub(super) fn includes(&self, id: u32) -> bool {
        self.wanted.iter().any(|copy| copy.id == id)
    }

    /// Sets `wanted`. It prefers, in this order: lasting processes that are not on probation, other
    /// machines, servers, other IP addresses, and then the youngest and the oldest process. A
    /// deployment stops the youngest last, and a rollback or a scale-in the oldest.
    pub(super) fn choose_among(
        &mut self,
        io: &MapIo<'_>,
        feeds: &PagedMap<u32, Feed>,
        peers: &MapPeers,
    ) {
        self.probation_until.retain(|_, until| io.now < *until);
        let mut candidates = Vec::new();
        // A feed without a session belongs to a backup of the previous primary that has not
        // reported yet. It counts as suitable in each respect until it does.
        let is_server = |feed: &Feed| feed.report.is_server || !feed.has_session();
        for (&id, feed) in feeds.iter() {
            if !responds(io, id, feed) {
                if self.includes(id) {
                    self.probation_until.insert(id, io.now + PROBATION);
                }
            } else if !feed.report.is_leaving && (feed.has_copy() || !feed.has_session()) {
                candidates.extend(member(io.ctx, id));
            }
        }
        let (mut machines, mut ips) =
            (vec![Some(peers.own_machine)], vec![ListedCopy::local(io.ctx).address.ip()]);
        self.wanted.clear();
        while self.wanted.len() < BACKUPS {
            // The exit of a script would delay all calls.
            let is_lasting = |feed: &Feed| feed.report.is_lasting || !feed.has_session();
            let is_trusted = |id| {
                !self.probation_until.contains_key(&id) && feeds.get(&id).is_some_and(is_lasting)
            };
            // Any first backup is better than none, but the second one must be trusted.
            candidates.retain(|member| self.wanted.is_empty() || is_trusted(member.short_id));
            candidates.sort_by_key(|member| {
                let has_own_machine = !machines.contains(&peers.machine_of(member.short_id));
                let has_own_ip = !ips.contains(&member.address().ip());
                // The youngest process for the first backup, and the oldest for the second.
                let started = member.identity.generation;
                let age_rank = if self.wanted.is_empty() { started } else { u64::MAX - started };
                (
                    is_trusted(member.short_id),
                    has_own_machine,
                    feeds.get(&member.short_id).is_some_and(is_server),
                    has_own_ip,
                    age_rank,
                )
            });
            let Some(best) = candidates.pop() else { return };
            machines.push(peers.machine_of(best.short_id));
            ips.push(best.address().ip());
            self.wanted.push(ListedCopy { id: best.short_id, address: best.address() });
        }
    }
}
