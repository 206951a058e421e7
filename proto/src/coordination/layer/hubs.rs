//! Brings beacons and the leader's announcements to the members of a large cluster at rest.
//!
//! Gossip would need several datagrams per second and member to arrive in time. Instead, voters ping each other,
//! *hubs* ping a voter, and the other members ping their hub. Each response carries all that its sender knows.
//! If that fails, members stop resting and gossip again, before any beacon expires.

use super::Coordination;
use crate::coordination::quorum::{MIN_INTERVAL, beacon_interval};
use crate::membership::Membership;
use crate::membership::layers::Piggyback;
use crate::membership::members::{Member, MemberId, SELF};
use crate::time::Time;
use crate::wire::{PacketWriter, Status};

/// Number of members up to which the few probes of a cluster at rest spread beacons in time.
const SMALL_CLUSTER: usize = 32;
/// Mean number of members per hub, at most.
const MEMBERS_PER_HUB: usize = 64;

/// Value of [`Hub::failures`] that shows that the hub has not helped.
const MAX_FAILURES: u8 = 2;

#[derive(Default)]
pub(super) struct Hub {
    /// The hub of this node, valid as long as the table has this stamp.
    found: Option<(u64, MemberId)>,
    /// Number of successive probe intervals that began with an old beacon or announcement.
    failures: u8,
}

impl Coordination {
    /// Returns whether the cluster is large enough for hubs, and has beacons at the default interval.
    fn uses_hubs(&self, membership: &Membership) -> bool {
        // Within one datacenter, gossip takes fewer datagrams than a single hub.
        let most = if membership.is_split() { SMALL_CLUSTER } else { MEMBERS_PER_HUB };
        membership.ctx.members.healthy() > most && self.quorum.has_default_beacons(&membership.ctx)
    }

    /// Returns whether this node gets the beacons from a hub. The leader does not: its pings bring the voters its
    /// announcements.
    pub(crate) fn has_hub(&self, membership: &Membership) -> bool {
        self.uses_hubs(membership)
            && !self.quorum.is_lighthouse()
            && self.hub.found.is_some_and(|(_, id)| id != SELF)
            && membership.ctx.members.get(SELF).is_some_and(|me| !me.is_leader)
    }

    /// Returns whether beacons and announcements arrive in time with the fewer probes of a cluster at rest.
    pub(crate) fn allows_rest(&self, membership: &Membership) -> bool {
        if self.quorum.len() == 0 {
            return true;
        }
        let has_route = if self.uses_hubs(membership) {
            self.hub.failures < MAX_FAILURES
        } else {
            !membership.is_split() && beacon_interval(&membership.ctx.settings) == MIN_INTERVAL
        };
        has_route && self.quorum.validity().missing.is_empty()
    }

    /// Returns whom to ping for beacons in this probe interval, and whether to ask the next member in turn as well.
    /// `is_at_rest` is whether the lower layers are at rest.
    pub(crate) fn beacon_sources(
        &mut self,
        membership: &mut Membership,
        now: Time,
        is_at_rest: bool,
    ) -> (Vec<MemberId>, bool) {
        let has_old_data =
            self.quorum.has_old_beacon(&membership.ctx, now) || self.misses_announcement(now);
        if !self.uses_hubs(membership) {
            // The pings of a voter cost less than those of all members with old beacons.
            let spreads = self.quorum.is_lighthouse()
                && self.quorum.has_default_beacons(&membership.ctx)
                && membership.ctx.members.healthy() > SMALL_CLUSTER;
            return (
                Vec::new(),
                (has_old_data || spreads) && is_at_rest && self.allows_rest(membership),
            );
        }
        self.hub.failures = if has_old_data { self.hub.failures.saturating_add(1) } else { 0 };
        let hub = self.find_hub(membership);
        // A member pings its hub only while it rests. Otherwise gossip brings it the beacons.
        let sources = if self.has_hub(membership) {
            if has_old_data && is_at_rest && self.allows_rest(membership) {
                vec![hub]
            } else {
                Vec::new()
            }
        } else if self.quorum.is_lighthouse() {
            self.quorum.voters_with_newer_beacons(&membership.ctx, now)
        } else {
            // A hub or the leader pings one random voter, in its own datacenter if there is one.
            let mut voters = self.quorum.alive_voters(&membership.ctx);
            membership.ctx.shuffle(&mut voters);
            let nearest = voters.into_iter().min_by_key(|id| membership.far_of(*id).is_some());
            nearest.into_iter().collect()
        };
        (sources, self.hub.failures >= MAX_FAILURES)
    }

    /// Returns the hub of this node, which can be the node itself: the first ALIVE member in its segment of
    /// the datacenter's ring. The segments are equal, with at most [`MEMBERS_PER_HUB`] members on average.
    fn find_hub(&mut self, membership: &mut Membership) -> MemberId {
        let stamp = membership.ctx.members.stamp;
        if let Some((_, id)) = self.hub.found.filter(|(of, _)| *of == stamp) {
            return id;
        }
        let own_position = membership.ctx.members.get(SELF).map_or(0, |me| me.ring);
        let segment_length = u64::MAX / membership.near().div_ceil(MEMBERS_PER_HUB).max(1) as u64;
        let before = own_position - own_position % segment_length..own_position;
        let fits =
            |member: &Member| member.status == Status::Alive && before.contains(&member.ring);
        let first = membership
            .near_others()
            .filter(|(_, member)| fits(member))
            .min_by_key(|(_, member)| member.ring);
        let id = first.map_or(SELF, |(id, _)| id);
        self.hub.found = Some((stamp, id));
        id
    }

    /// Adds the beacons that are due to a datagram. A DEAD member gets them only in a response. If it receives but
    /// cannot send, the pings that search for it would keep it valid.
    pub(crate) fn write_beacons(
        &mut self,
        membership: &Membership,
        now: Time,
        outgoing: Piggyback<'_>,
        packet: &mut PacketWriter<'_>,
    ) {
        if !membership.has_left() && (outgoing.member.is_some() || outgoing.is_response) {
            let sends_all = outgoing.is_response && self.uses_hubs(membership);
            self.quorum.write_beacons(&membership.ctx, now, outgoing, sends_all, packet);
        }
    }

    /// Adds the leader's announcement to a datagram, if it is due. At rest there are few packets, so each carries it.
    pub(crate) fn write_announcement(
        &mut self,
        membership: &Membership,
        now: Time,
        outgoing: Piggyback<'_>,
        is_at_rest: bool,
        packet: &mut PacketWriter<'_>,
    ) {
        let Some(member) = outgoing.member else {
            return;
        };
        // With hubs, members ping to get the announcement, so each response must carry it.
        let always = is_at_rest || outgoing.is_response && self.uses_hubs(membership);
        if let Some(election) = &self.election
            && !outgoing.is_response
        {
            election.write_request(&membership.ctx, now, packet);
        }
        let of_election = self
            .election
            .as_mut()
            .and_then(|election| election.announcements_for(member.datacenter));
        if let Some(all) =
            of_election.or(self.arbiter.as_mut().map(|arbiter| &mut arbiter.announcements))
        {
            all.write(now, always, packet);
        }
    }
}
