//! Flap damping: a member that was suspected and has refuted several times must miss more probes
//! before it is suspected again.
//!
//! A host that loses most of the packets that it sends answers about every second probe. Without
//! damping, each failed probe is gossiped as a suspicion and then as a refutation: one such host in
//! a hundred made every node send seventeen times its traffic at rest.

use std::time::Duration;

use super::Membership;
use super::layers::Layers;
use super::members::MemberId;
use super::probe::{Probe, ProbeKind};
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::wire::{Evidence, Status};

/// Maximum number of additional failed probes.
const MAX_EXTRA_PROBES: u32 = 4;
/// Time without a refutation after which one earlier refutation is forgotten.
const DECAY_INTERVAL: Duration = Duration::from_secs(20);

/// Recent refutations by members in the table.
#[derive(Default)]
pub(super) struct FlapDamping(SortedMap<MemberId, Flap>);

struct Flap {
    count: u32,
    last: Time,
}

impl Flap {
    /// Returns the number of refutations that are not forgotten yet.
    fn recent_count(&self, now: Time) -> u32 {
        let forgotten = now.since(self.last).as_secs() / DECAY_INTERVAL.as_secs();
        self.count.saturating_sub(u32::try_from(forgotten).unwrap_or(u32::MAX))
    }
}

impl FlapDamping {
    /// Records that a member refuted a suspicion.
    pub(super) fn note(&mut self, now: Time, id: MemberId) {
        self.0.retain(|_, flap| flap.recent_count(now) > 0);
        let flap = self.0.get_or_insert_with(id, || Flap { count: 0, last: now });
        *flap = Flap { count: (flap.recent_count(now) + 1).min(MAX_EXTRA_PROBES + 1), last: now };
    }

    /// Removes a member that is no longer listed or has a new instance.
    pub(super) fn forget(&mut self, id: MemberId) {
        self.0.remove(&id);
    }

    /// Returns whether a member has refuted a suspicion since `since`.
    pub(super) fn refuted_since(&self, id: MemberId, since: Time) -> bool {
        self.0.get(&id).is_some_and(|flap| flap.last >= since)
    }

    /// Returns how many additional probes in a row must fail. A single refutation adds none,
    /// because any process can be paused once.
    pub(super) fn extra_probes(&self, now: Time, id: MemberId) -> u32 {
        self.0.get(&id).map_or(0, |flap| flap.recent_count(now).saturating_sub(1))
    }
}

impl Membership {
    /// Returns whether a failed probe does not count yet, because its target refuted recently. A
    /// refutation that arrived while the probe ran shows that the target is alive. A member with
    /// several refutations gets one more probe for each of them.
    pub(super) fn is_damped(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        id: MemberId,
        probe: &Probe,
    ) -> bool {
        if self.probing.flaps.refuted_since(id, probe.sent) {
            return true;
        }
        // Confirmations, and probes with evidence from the member's host, are never damped.
        let may_damp = probe.kind != ProbeKind::Confirm && probe.evidence == Evidence::Silent;
        let member = self.ctx.members.get(id).filter(|member| member.status == Status::Alive);
        let extra_probes = self.probing.flaps.extra_probes(now, id);
        let needs_another =
            may_damp && member.is_some_and(|member| u32::from(member.timeouts) <= extra_probes);
        if needs_another {
            self.probe(layers, now, id, probe.kind);
        }
        needs_another
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_refutation_asks_for_one_probe_more_and_calm_forgives() {
        let at = |seconds: u64| Time::ZERO + Duration::from_secs(seconds);
        let (mut flaps, id) = (FlapDamping::default(), 3);
        let mut asked = Vec::new();
        for second in 0..7 {
            flaps.note(at(second), id);
            asked.push(flaps.extra_probes(at(second), id));
        }
        assert_eq!(asked, [0, 1, 2, 3, 4, 4, 4]);
        let later: Vec<_> =
            [26, 46, 66, 86, 106].map(|second| flaps.extra_probes(at(second), id)).into();
        assert_eq!(later, [3, 2, 1, 0, 0]);
        flaps.note(at(200), id);
        assert_eq!(flaps.extra_probes(at(200), id), 0, "long ago counts for nothing");
        flaps.note(at(201), id);
        flaps.forget(id);
        assert_eq!(flaps.extra_probes(at(201), id), 0);
    }
}
