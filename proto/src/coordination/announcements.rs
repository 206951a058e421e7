//! Leader announcements: the leader sends one with each renewal of its lease, and all members
//! gossip it.
//!
//! Announcements inform the other nodes and their applications. A node decides by its lease alone
//! whether it leads itself. `leader()` returns the latest announcement for a lease plus [`GOSSIP_DELAY`].
//!
//! While any member may lead, a node without a valid announcement attaches one with the term 0 to its
//! packets. Members respond to that with their own.

use std::sync::Arc;
use std::time::Duration;

use crate::api::node::Node;
use crate::context::Context;
use crate::coordination::lead::{MAX_TERM_JUMP, clock_term};
use crate::membership::members::{MemberId, SELF};
use crate::time::Time;
use crate::wire::{ANNOUNCED_LEASES, LeaderAnnouncement, PacketWriter, Record};

/// Number of datagrams in which each node repeats an announcement.
const TRANSMITS: u8 = 2;
/// Number of datagrams in which each node repeats an announcement of another leader than before.
const TRANSMITS_OF_NEW_LEADER: u8 = 12;
/// Age from which an announcement is attached to packets again. The receiver responds with a later
/// one. Random gossip misses some node now and then.
const STALE: Duration = Duration::from_secs(3);
/// Time for which an announcement counts after the end of the lease, because gossip takes time.
const GOSSIP_DELAY: Duration = Duration::from_secs(5);
/// Last part of that time, in which a node at rest pings members for a later announcement.
const EXPIRING: Duration = Duration::from_secs(4);

/// The latest leader announcement.
#[derive(Default)]
pub(crate) struct LeaderAnnouncements {
    own_lease: Duration,
    /// The announcement, and the time at which it arrived.
    latest: Option<(LeaderAnnouncement, Time)>,
    /// The lease of its leader in seconds, if that is long.
    lease_seconds: Option<u32>,
    /// With an arbiter, the id of the store that has confirmed it.
    pub(crate) store_id: Option<u64>,
    /// Number of datagrams that still carry it.
    transmits_left: u8,
    /// Whether it names another leader than the one before. If so, this node sends gossip for it.
    is_new_leader: bool,
    /// The leader that the application knows: its short id and its term.
    reported: Option<(u32, u64)>,
    /// The term of the last leader that the application knew.
    reported_term: u64,
}

impl LeaderAnnouncements {
    pub(crate) fn new(own_lease: Duration) -> Self {
        Self { own_lease, ..Self::default() }
    }

    /// Returns the announcement, and the time at which it arrived.
    pub(crate) const fn latest(&self) -> Option<(LeaderAnnouncement, Time)> {
        self.latest
    }

    /// Returns the highest term that was announced.
    pub(crate) fn term(&self) -> u64 {
        self.latest.map_or(0, |(announcement, _)| announcement.term)
    }

    /// Returns whether a received announcement is later than the stored one. After an earlier one, the
    /// stored announcement is sent once more.
    pub(crate) fn accepts(
        &mut self,
        ctx: &Context,
        now: Time,
        received: LeaderAnnouncement,
    ) -> bool {
        let (term, sequence) =
            self.latest.map_or((0, 0), |(latest, _)| (latest.term, latest.sequence));
        let clock = clock_term(ctx, now);
        // Each renewal raises the sequence, so it can wrap around within one long tenure.
        let ahead = received.sequence.wrapping_sub(sequence).cast_signed();
        let order = (received.term, ahead).cmp(&(term, 0));
        if order.is_lt() {
            // The next datagram, which may be the response to the sender, carries the latest one.
            self.transmits_left = self.transmits_left.max(1);
        }
        // Terms never fall, so one bad packet could otherwise use them all up.
        let is_plausible = received.term <= clock.max(term).saturating_add(MAX_TERM_JUMP);
        order.is_gt() && is_plausible
    }

    /// Replaces the latest announcement, and sets the number of datagrams that carry it.
    pub(crate) fn store(&mut self, now: Time, announcement: LeaderAnnouncement) {
        let before = self.latest.map(|(latest, _)| (latest.term, latest.leader, latest.scope));
        let LeaderAnnouncement { term, leader, scope, .. } = announcement;
        if before.is_some_and(|(before, ..)| before != term) {
            self.lease_seconds = None;
        }
        self.is_new_leader |= before != Some((term, leader, scope));
        self.transmits_left = if self.is_new_leader { TRANSMITS_OF_NEW_LEADER } else { TRANSMITS };
        self.latest = Some((announcement, now));
    }

    /// Stores the lease that came with an announcement, if that is of the latest tenure.
    pub(crate) fn note_lease(&mut self, term: u64, seconds: u32) {
        if term == self.term() {
            self.lease_seconds = ANNOUNCED_LEASES.contains(&seconds).then_some(seconds);
        }
    }

    /// Returns the lease of the announced leader, or that of this node if it is longer.
    pub(crate) fn lease(&self) -> Duration {
        self.own_lease.max(Duration::from_secs(self.lease_seconds.unwrap_or(0).into()))
    }

    /// Returns the longest lease that an announcement does not distinguish from that of this node.
    pub(crate) fn longest_similar_lease(&self) -> Duration {
        let own_seconds = self.own_lease.as_millis().div_ceil(1000) as u64;
        Duration::from_secs(own_seconds.max(u64::from(ANNOUNCED_LEASES.start() - 1)))
    }

    /// Returns whether the announced leader is known to have a longer lease than this node.
    pub(crate) fn has_longer_lease(&self) -> bool {
        self.lease() > self.longest_similar_lease()
    }

    /// Returns the time for which the latest announcement counts. The leader sends the next one with
    /// the renewal of its own lease.
    pub(crate) fn lifetime(&self) -> Duration {
        self.lease() + GOSSIP_DELAY
    }

    /// Returns the member that the latest announcement names, if that still counts and the member is
    /// healthy. This node counts only with `has_lease`.
    pub(crate) fn announced(
        &self,
        ctx: &Context,
        now: Time,
        has_lease: bool,
    ) -> Option<(MemberId, LeaderAnnouncement)> {
        let (announcement, received) = self.latest?;
        // The short id 0 announces that nobody leads.
        if announcement.leader == 0 || now.since(received) > self.lifetime() {
            return None;
        }
        let id = ctx.members.by_short_id(announcement.leader)?;
        let is_healthy = ctx.members.get(id)?.is_healthy();
        (is_healthy && (id != SELF || has_lease)).then_some((id, announcement))
    }

    /// Returns the short id and the term of the leader that the application knows.
    pub(crate) const fn reported(&self) -> Option<(u32, u64)> {
        self.reported
    }

    /// Marks a member as the leader. If that is a change, returns the leader and the term for the event.
    pub(crate) fn report(
        &mut self,
        ctx: &mut Context,
        leader: Option<(MemberId, LeaderAnnouncement)>,
    ) -> Option<(Option<Arc<Node>>, u64)> {
        let reported = leader.map(|(_, announcement)| (announcement.leader, announcement.term));
        if self.reported == reported {
            return None;
        }
        let before = std::mem::replace(&mut self.reported, reported);
        self.reported_term = reported.map_or(self.reported_term, |(_, term)| term);
        if let Some(id) = before.and_then(|(short_id, _)| ctx.members.by_short_id(short_id)) {
            ctx.members.update(id, |member| member.is_leader = false);
        }
        let leader = leader.and_then(|(id, _)| {
            ctx.members.update(id, |member| member.is_leader = true);
            ctx.node(id)
        });
        Some((leader, self.reported_term))
    }

    /// Returns true if an announcement of a new leader waits for datagrams.
    pub(crate) const fn needs_gossip(&self) -> bool {
        self.is_new_leader && self.transmits_left > 0
    }

    /// Returns true if the announcement of a leader expires soon.
    pub(crate) fn is_expiring(&self, now: Time) -> bool {
        let lifetime = self.lifetime();
        self.latest.is_some_and(|(announcement, received)| {
            let expiring = STALE.max(lifetime.saturating_sub(EXPIRING))..lifetime;
            announcement.leader != 0 && expiring.contains(&now.since(received))
        })
    }

    /// Returns the latest announcement as records of a packet. A piece has the id of the store.
    pub(crate) fn records(&self) -> impl Iterator<Item = Record> + use<> {
        let store = self.store_id.map(|id| Record::Piece(id.to_le_bytes().into()));
        store.into_iter().chain(self.latest.map(|(announcement, _)| match self.lease_seconds {
            Some(lease) => Record::TimedAnnouncement { announcement, lease },
            None => Record::LeaderAnnouncement(announcement),
        }))
    }

    /// Returns true if the latest announcement is too old to count, or if there is none.
    pub(crate) fn has_expired(&self, now: Time) -> bool {
        self.latest.is_none_or(|(_, received)| now.since(received) > self.lifetime())
    }

    /// Adds the latest announcement to a packet, if it has transmits left or is so old that this node
    /// must have missed a later one. With `always`, it adds any announcement of a leader that has
    /// not expired.
    pub(crate) fn write(&mut self, now: Time, always: bool, packet: &mut PacketWriter<'_>) {
        let Some((announcement, received)) = self.latest else { return };
        let age = now.since(received);
        let counts = announcement.leader != 0 && age <= self.lifetime();
        let is_due = self.transmits_left > 0 || (counts && (age > STALE || always));
        if is_due && self.records().all(|record| packet.push(&record)) {
            self.transmits_left = self.transmits_left.saturating_sub(1);
            self.is_new_leader &= self.transmits_left > 0;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sequence_of_a_tenure_wraps_around() {
        let (ctx, mut all) = (Context::for_test(&[]), LeaderAnnouncements::default());
        let of = |term, sequence| LeaderAnnouncement { scope: 255, term, sequence, leader: 1 };
        all.store(Time::ZERO, of(7, u32::MAX));
        let accepted = [of(7, 0), of(8, 1), of(7, u32::MAX), of(7, u32::MAX - 1), of(6, 0)]
            .map(|announcement| all.accepts(&ctx, Time::ZERO, announcement));
        assert_eq!(accepted, [true, true, false, false, false]);
    }
}
