//! Brings beacons and the leader's announcements to the members of a large cluster at rest.
//!
//! Gossip would need several datagrams per second and member to arrive in time. Instead, voters ping each other,
//! *hubs* ping a voter, and the other members ping their hub. Each response carries all that its sender knows.
//! If that fails, members stop resting and gossip again, before any beacon expires.

use super::Engine;
use super::probe::ProbeKind;
use crate::coordination::quorum::{MIN_INTERVAL, beacon_interval};
use crate::membership::members::{Member, MemberId, SELF};
use crate::time::Time;
use crate::wire::Status;

/// Number of members up to which the few probes of a cluster at rest spread beacons in time.
const SMALL_CLUSTER: usize = 32;
/// Mean number of members per hub, at most.
const MEMBERS_PER_HUB: usize = 64;

/// Value of [`Hub::failures`] that shows that the hub has not helped.
const FAILURES: u8 = 2;

#[derive(Default)]
pub(super) struct Hub {
    /// The hub of this node, valid as long as the table has this stamp.
    found: Option<(u64, MemberId)>,
    /// Number of successive probe intervals that began with an old beacon or announcement.
    failures: u8,
}

impl Engine {
    pub(super) fn uses_hubs(&self) -> bool {
        // Within one datacenter, gossip takes fewer datagrams than a single hub.
        let most = if self.is_split() { SMALL_CLUSTER } else { MEMBERS_PER_HUB };
        self.ctx.members.healthy() > most && self.quorum.has_default_beacons(&self.ctx)
    }

    /// Returns whether this node gets the beacons from a hub. The leader does not: its pings bring the voters its
    /// announcements.
    pub(super) fn has_hub(&self) -> bool {
        self.uses_hubs()
            && !self.quorum.is_lighthouse()
            && self.hub.found.is_some_and(|(_, id)| id != SELF)
            && self.ctx.members.get(SELF).is_some_and(|me| !me.is_leader)
    }

    /// Returns whether beacons and announcements arrive in time with the fewer probes of a cluster at rest.
    pub(super) fn beacons_allow_rest(&self) -> bool {
        let has_route = match self.uses_hubs() {
            true => self.hub.failures < FAILURES,
            false => !self.is_split() && beacon_interval(&self.ctx.settings) == MIN_INTERVAL,
        };
        has_route && self.quorum.validity().missing.is_empty()
    }

    /// Sends the pings of one probe interval. Returns whether this node must also ask the next member in turn.
    pub(super) fn fetch_beacons(&mut self, now: Time) -> bool {
        let is_old = self.quorum.has_old_beacon(&self.ctx, now) || self.misses_announcement(now);
        if !self.uses_hubs() {
            // The pings of a voter cost less than those of all members with old beacons.
            let spreads = self.quorum.is_lighthouse()
                && self.quorum.has_default_beacons(&self.ctx)
                && self.ctx.members.healthy() > SMALL_CLUSTER;
            return (is_old || spreads) && self.is_at_rest();
        }
        self.hub.failures = if is_old { self.hub.failures.saturating_add(1) } else { 0 };
        let hub = self.find_hub();
        let sources = if self.has_hub() {
            Vec::from_iter(is_old.then_some(hub).filter(|_| self.is_at_rest()))
        } else if self.quorum.is_lighthouse() {
            self.quorum.lighthouses_with_newer_beacons(&self.ctx, now)
        } else {
            let mut voters = self.quorum.alive_lighthouses(&self.ctx);
            self.ctx.shuffle(&mut voters);
            Vec::from_iter(voters.into_iter().min_by_key(|id| self.far_of(*id).is_some()))
        };
        for id in sources {
            self.probe(now, id, ProbeKind::Reconnect);
        }
        self.hub.failures >= FAILURES
    }

    /// Returns the first member in this node's segment of its datacenter's ring.
    fn find_hub(&mut self) -> MemberId {
        let stamp = self.ctx.members.stamp;
        if let Some((_, id)) = self.hub.found.filter(|(of, _)| *of == stamp) {
            return id;
        }
        let mine = self.ctx.members.get(SELF).map_or(0, |me| me.ring);
        let length = u64::MAX / self.near().div_ceil(MEMBERS_PER_HUB).max(1) as u64;
        let before = mine - mine % length..mine;
        let fits =
            |member: &Member| member.status == Status::Alive && before.contains(&member.ring);
        let first = self.near_others().filter(|(_, it)| fits(it)).min_by_key(|(_, it)| it.ring);
        let id = first.map_or(SELF, |(id, _)| id);
        self.hub.found = Some((stamp, id));
        id
    }
}
