//! Quorum in the engine: the calls of the driver, and the consequences of a change for the
//! election, the local node's record and the probes.

use std::sync::Arc;
use std::time::Duration;

use super::Coordination;
use crate::api::event::Event;
use crate::api::lighthouses::LighthouseEntry;
use crate::coordination::quorum::{Beacon, QuorumChange};
use crate::membership::Membership;
use crate::membership::members::MemberId;
use crate::time::Time;

/// Expected number of members that probe the voters after a possible partition, at most.
const PARTITION_PROBERS: u64 = 256;

impl Coordination {
    pub(crate) fn start_quorum(&mut self, membership: &mut Membership, now: Time) {
        let change = self.quorum.start(&mut membership.ctx, now);
        self.on_quorum_change(membership, now, change);
    }

    /// Handles a beacon record.
    pub(super) fn on_beacon(&mut self, membership: &mut Membership, now: Time, beacon: Beacon) {
        let leaving = membership.has_left();
        let change = self.quorum.on_beacon(&mut membership.ctx, now, leaving, beacon);
        self.on_quorum_change(membership, now, change);
    }

    /// Applies a new voter list.
    pub(super) fn set_voters(
        &mut self,
        membership: &mut Membership,
        now: Time,
        entries: &[LighthouseEntry],
    ) {
        if let Some(is_voter) = self.quorum.set_voters(&membership.ctx, entries) {
            membership.update_self(now, |me| me.is_lighthouse = is_voter);
        }
        self.quorum.schedule_update(&mut membership.ctx, now);
    }

    /// Informs the election and then the application of a change, so that a leader has stepped down before
    /// the event.
    fn on_quorum_change(&mut self, membership: &mut Membership, now: Time, change: QuorumChange) {
        let concerns_election = match change {
            QuorumChange::None => false,
            // The election of one datacenter depends on which voters are reachable, not on the state of the
            // whole cluster.
            QuorumChange::Voters => self.independent_election().is_some(),
            QuorumChange::State => true,
        };
        if concerns_election {
            self.candidacy_changed(membership, now);
        }
        if change != QuorumChange::None {
            membership.ctx.emit(Event::Validity { validity: Arc::clone(self.quorum.validity()) });
        }
    }

    pub(crate) fn update_quorum(&mut self, membership: &mut Membership, now: Time) {
        let leaving = membership.has_left();
        let change = self.quorum.update(&mut membership.ctx, now, leaving);
        self.on_quorum_change(membership, now, change);
    }

    /// Handles a probe tick. At the start of a beacon interval, returns the silent voters to probe.
    pub(crate) fn quorum_tick(
        &mut self,
        membership: &mut Membership,
        now: Time,
        next_tick: Duration,
    ) -> Vec<MemberId> {
        let leaving = membership.has_left();
        let Some(change) = self.quorum.on_probe_tick(&mut membership.ctx, now, next_tick, leaving)
        else {
            return Vec::new();
        };
        self.on_quorum_change(membership, now, change);
        self.quorum.silent_voters(&mut membership.ctx, now)
    }

    /// Returns the voters to probe after another member was silent. The network may be cut, and the few
    /// probes of a cluster at rest would reach them late.
    pub(crate) fn lighthouses_to_confirm(
        &mut self,
        membership: &mut Membership,
        silent: MemberId,
    ) -> Vec<MemberId> {
        let members = membership.near() as u64;
        if members > PARTITION_PROBERS && membership.ctx.below(members) >= PARTITION_PROBERS {
            return Vec::new();
        }
        let mut voters = self.quorum.alive_voters(&membership.ctx);
        voters.retain(|id| *id != silent && membership.monitors(*id));
        voters
    }
}
