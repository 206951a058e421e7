//! Quorum in the engine: the calls of the driver, and the consequences of a change for the
//! election, the local node's record and the probes.

use std::sync::Arc;
use std::time::Duration;

use crate::api::event::Event;
use crate::api::lighthouses::LighthouseEntry;
use crate::api::validity::Validity;
use crate::coordination::quorum::{Beacon, QuorumChange};
use crate::engine::Engine;
use crate::engine::probe::ProbeKind;
use crate::membership::members::MemberId;
use crate::time::Time;

/// Expected number of members that probe the lighthouses after a cut, at most.
const CUT_PROBERS: u64 = 256;

impl Engine {
    /// Whether this side of a partition is VALID by the configured list of lighthouses. Elections
    /// require it.
    #[must_use]
    pub fn is_valid(&self) -> bool {
        self.quorum.is_valid()
    }

    /// Whether this side of a partition may act, and which lighthouses are missing.
    #[must_use]
    pub const fn validity(&self) -> &Arc<Validity> {
        self.quorum.validity()
    }

    /// The time until which this side may act if no further beacon arrives, or [`Time::ZERO`] if it
    /// may not act. Compare it with the clock at each use: the state of an engine that has not run
    /// for some time is out of date.
    #[must_use]
    pub fn valid_until(&self) -> Time {
        self.quorum.valid_until()
    }

    /// Adds lighthouses that an earlier instance of this node had learned. They are ignored if a
    /// list of lighthouses is configured.
    pub fn learn(&mut self, now: Time, names: &[Arc<str>]) {
        self.quorum.restore_learned(&mut self.ctx, names);
        self.update_quorum(now);
    }

    /// The names of the learned lighthouses. Empty if a list of lighthouses is configured.
    #[must_use]
    pub fn learned(&self) -> Vec<Arc<str>> {
        self.quorum.learned()
    }

    pub(in crate::engine) fn start_quorum(&mut self, now: Time) {
        let change = self.quorum.start(&mut self.ctx, now);
        self.on_quorum_change(now, change);
    }

    pub(in crate::engine) fn update_quorum(&mut self, now: Time) {
        for id in self.quorum.watched_lighthouses(&self.ctx, now) {
            self.probe(now, id, ProbeKind::Reconnect);
        }
        let change = self.quorum.update(&mut self.ctx, now, self.leaving.is_some());
        self.on_quorum_change(now, change);
    }

    /// Handles a beacon record.
    pub(in crate::engine) fn on_beacon(&mut self, now: Time, beacon: Beacon) {
        let leaving = self.leaving.is_some();
        let change = self.quorum.on_beacon(&mut self.ctx, now, leaving, beacon);
        self.on_quorum_change(now, change);
    }

    /// Handles a probe tick. At the start of a beacon interval, also probes silent lighthouses.
    pub(in crate::engine) fn quorum_tick(&mut self, now: Time, next_tick: Duration) {
        let leaving = self.leaving.is_some();
        let Some(change) = self.quorum.on_probe_tick(&mut self.ctx, now, next_tick, leaving) else {
            return;
        };
        self.on_quorum_change(now, change);
        for id in self.quorum.silent_lighthouses(&mut self.ctx, now) {
            self.probe(now, id, ProbeKind::Reconnect);
        }
    }

    /// Probes the lighthouses after another member was silent. The network may be cut, and the few
    /// probes of a cluster at rest would reach them late.
    pub(in crate::engine) fn probe_lighthouses_at_rest(&mut self, now: Time, silent: MemberId) {
        let members = self.near() as u64;
        if !self.is_at_rest() || members > CUT_PROBERS && self.ctx.below(members) >= CUT_PROBERS {
            return;
        }
        for id in self.quorum.alive_lighthouses(&self.ctx) {
            if id != silent && self.monitors(id) {
                self.probe(now, id, ProbeKind::Confirm);
            }
        }
    }

    /// Applies a new list of lighthouses.
    pub(in crate::engine) fn set_voters(&mut self, now: Time, entries: &[LighthouseEntry]) {
        if let Some(is_lighthouse) = self.quorum.set_lighthouses(&self.ctx, entries) {
            self.update_self(now, |me| me.is_lighthouse = is_lighthouse);
        }
        self.quorum.schedule_update(&mut self.ctx, now);
    }

    /// The election reacts before the program receives the event.
    fn on_quorum_change(&mut self, now: Time, change: QuorumChange) {
        if change == QuorumChange::State {
            self.candidacy_changed(now);
        }
        if change != QuorumChange::None {
            self.ctx.emit(Event::Validity { validity: Arc::clone(self.quorum.validity()) });
        }
    }
}
