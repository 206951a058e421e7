//! Validity.

use std::sync::Arc;

use crate::api::validity::Validity;
use crate::engine::Engine;
use crate::membership::probe::ProbeKind;
use crate::time::Time;

impl Engine {
    /// Whether this side of a partition is VALID by the configured list of voters. Elections
    /// require it.
    #[must_use]
    pub fn is_valid(&self) -> bool {
        self.coordination.quorum.is_valid()
    }

    /// Whether this side of a partition may act, and which voters are missing.
    #[must_use]
    pub const fn validity(&self) -> &Arc<Validity> {
        self.coordination.quorum.validity()
    }

    /// The time until which this side may act if no further beacon arrives, or [`Time::ZERO`] if it
    /// may not act. Compare it with the clock at each use: the state of an engine that has not run
    /// for some time is out of date.
    #[must_use]
    pub fn valid_until(&self) -> Time {
        self.coordination.quorum.valid_until()
    }

    /// Adds voters that an earlier instance of this node had learned. They are ignored if a
    /// list of voters is configured.
    pub fn learn(&mut self, now: Time, names: &[Arc<str>]) {
        self.coordination.quorum.restore_learned(&mut self.membership.ctx, names);
        self.check_quorum(now);
    }

    /// The names of the learned voters. Empty if a list of voters is configured.
    #[must_use]
    pub fn learned(&self) -> Vec<Arc<str>> {
        self.coordination.quorum.learned()
    }

    /// Probes the voters whose beacons are about to expire, and updates the quorum.
    pub(in crate::engine) fn check_quorum(&mut self, now: Time) {
        for id in self.coordination.quorum.watched_lighthouses(&self.membership.ctx, now) {
            self.with_layers(|membership, layers| {
                membership.probe(layers, now, id, ProbeKind::Reconnect);
            });
        }
        self.coordination.update_quorum(&mut self.membership, now);
    }
}
