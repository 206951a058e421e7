//! Leader announcements: the leader sends one with each renewal of its lease, and all members
//! gossip it.
//!
//! Announcements inform the other nodes and their programs. A node decides by its lease alone
//! whether it leads itself.

use std::sync::Arc;
use std::time::Duration;

use crate::api::event::Event;
use crate::context::Context;
use crate::election::{Effects, Election, LocalState, TERMS_PER_MILLI, wall_term};
use crate::members::{MemberId, SELF};
use crate::time::Time;
use crate::wire::{ANNOUNCED_LEASES, LeaderAnnouncement, NO_DATACENTER, PacketWriter, Record};

/// Number of datagrams in which each node repeats an announcement.
const TRANSMITS: u8 = 2;
/// Number of datagrams in which each node repeats an announcement of another leader than before.
const TRANSMITS_OF_NEW_LEADER: u8 = 12;
/// Age from which an announcement is attached to packets again. The receiver answers with a later
/// one. Random gossip misses some node now and then.
const STALE: Duration = Duration::from_secs(3);
/// Time for which an announcement counts after the end of the lease, because gossip takes time.
const GOSSIP_DELAY: Duration = Duration::from_secs(5);
/// Last part of that time, in which a node at rest pings members for a later announcement.
const EXPIRING: Duration = Duration::from_secs(4);
/// Maximum difference between an announced term and the highest known one: 139 years of the wall
/// clock. It is this large because a machine without a battery-backed clock starts in 1970 or at
/// its build date, and must follow the leader too.
const MAX_TERM_JUMP: u64 = TERMS_PER_MILLI << 42;

/// The latest leader announcement.
#[derive(Default)]
pub(super) struct LeaderAnnouncements {
    /// The announcement, and the time at which it arrived.
    latest: Option<(LeaderAnnouncement, Time)>,
    /// The lease of its leader in seconds, if that is long. Released versions do not pass it on.
    lease_seconds: Option<u32>,
    /// Number of datagrams that still carry it.
    transmits_left: u8,
    /// Whether it names another leader than the one before. If so, this node sends gossip for it.
    is_new_leader: bool,
    /// The leader that the host program knows: its short id and its term.
    reported: Option<(u32, u64)>,
    /// The term of the last leader that the host program knew.
    reported_term: u64,
}

impl LeaderAnnouncements {
    /// Returns the highest term that was announced.
    pub(super) fn term(&self) -> u64 {
        self.latest.map_or(0, |(announcement, _)| announcement.term)
    }

    fn store(&mut self, now: Time, announcement: LeaderAnnouncement) {
        let before = self.latest.map(|(latest, _)| (latest.term, latest.leader));
        if before.is_some_and(|(term, _)| term != announcement.term) {
            self.lease_seconds = None;
        }
        self.is_new_leader |= before != Some((announcement.term, announcement.leader));
        self.transmits_left = if self.is_new_leader { TRANSMITS_OF_NEW_LEADER } else { TRANSMITS };
        self.latest = Some((announcement, now));
    }
}

impl Election {
    /// Returns the name and the term of the leader that the host program knows.
    pub(crate) fn leader(&self, ctx: &Context) -> Option<(Arc<str>, u64)> {
        let (short_id, term) = self.announcements.reported?;
        Some((ctx.members.name_of(short_id), term))
    }

    /// Returns the leader of the whole cluster that the host program knows and its term, or `None` if
    /// there is none or each datacenter has its own.
    pub(crate) fn cluster_leader(&self, ctx: &Context) -> Option<(MemberId, u64)> {
        let (short_id, term) = self.announcements.reported.filter(|_| self.is_for_cluster())?;
        Some((ctx.members.by_short_id(short_id)?, term))
    }

    /// Returns true if a leader is known.
    pub(super) fn has_leader(&self, ctx: &Context, now: Time) -> bool {
        self.announced_leader(ctx, now).is_some()
    }

    /// Returns the leader of the latest announcement, if that still counts and the member is
    /// healthy.
    fn announced_leader(&self, ctx: &Context, now: Time) -> Option<(MemberId, LeaderAnnouncement)> {
        let (announcement, received) = self.announcements.latest?;
        if announcement.leader == 0 || now.since(received) > self.announcement_lifetime() {
            return None;
        }
        let id = ctx.members.by_short_id(announcement.leader)?;
        let is_healthy = ctx.members.get(id)?.is_healthy();
        // Only the lease decides whether this node leads.
        (is_healthy && (id != SELF || self.is_leading())).then_some((id, announcement))
    }

    /// Returns the time for which the latest announcement counts. The leader sends the next one with
    /// the renewal of its own lease.
    fn announcement_lifetime(&self) -> Duration {
        let announced = Duration::from_secs(self.announcements.lease_seconds.unwrap_or(0).into());
        self.timing.lease.max(announced) + GOSSIP_DELAY
    }

    /// Stores the lease that came with an announcement, if that is of the latest tenure.
    pub(crate) fn note_announced_lease(&mut self, announcement: LeaderAnnouncement, seconds: u32) {
        if announcement.scope == self.scope && announcement.term == self.announcements.term() {
            self.announcements.lease_seconds = Some(seconds);
        }
    }

    /// Announces that this node leads.
    pub(super) fn announce_self(&mut self, ctx: &mut Context, now: Time, term: u64) {
        self.announce(ctx, now, term, ctx.short_id());
        let seconds = ctx.settings.leader_lease_millis.div_ceil(1000);
        self.announcements.lease_seconds = ANNOUNCED_LEASES.contains(&seconds).then_some(seconds);
    }

    /// Announces that this node does not lead any more.
    pub(super) fn announce_no_leader(&mut self, ctx: &mut Context, now: Time, term: u64) {
        self.announce(ctx, now, term, 0);
    }

    fn announce(&mut self, ctx: &mut Context, now: Time, term: u64, leader: u32) {
        let latest = self.announcements.latest.map(|(latest, _)| latest);
        let sequence = latest.filter(|latest| latest.term == term).map_or(0, |it| it.sequence);
        let sequence = sequence.saturating_add(1);
        let announcement = LeaderAnnouncement { scope: self.scope, term, sequence, leader };
        self.store_announcement(ctx, now, announcement);
    }

    fn store_announcement(
        &mut self,
        ctx: &mut Context,
        now: Time,
        announcement: LeaderAnnouncement,
    ) {
        self.announcements.store(now, announcement);
        self.report_leader(ctx, now);
        if self.announcements.is_new_leader {
            ctx.schedule_gossip(now);
        }
    }

    /// Handles an announcement that another node sent.
    pub(crate) fn on_announcement(
        &mut self,
        ctx: &mut Context,
        now: Time,
        local: LocalState,
        announcement: LeaderAnnouncement,
    ) -> Effects {
        let latest = self.announcements.latest.map_or((0, 0), |(it, _)| (it.term, it.sequence));
        let max_term = wall_term(ctx, now).max(latest.0).saturating_add(MAX_TERM_JUMP);
        if announcement.scope != self.scope || announcement.term > max_term {
            return Effects::default();
        }
        let received = (announcement.term, announcement.sequence);
        if received <= latest {
            if received < latest {
                // The next datagram, which may be the answer to the sender, carries the latest one.
                self.announcements.transmits_left = self.announcements.transmits_left.max(1);
            }
            return Effects::default();
        }
        // If this node has lost its lease, the host program learns that before it learns of the
        // next leader.
        self.check_leadership(ctx, now, local);
        self.store_announcement(ctx, now, announcement);
        self.handle_own_messages(ctx, now, local);
        self.arm_timer(ctx, now);
        self.take_effects()
    }

    /// Reports the leader to the host program if it has changed.
    pub(super) fn report_leader(&mut self, ctx: &mut Context, now: Time) {
        let leader = self.announced_leader(ctx, now);
        let reported = leader.map(|(_, announcement)| (announcement.leader, announcement.term));
        if self.announcements.reported == reported {
            return;
        }
        let before = std::mem::replace(&mut self.announcements.reported, reported);
        let term = reported.map_or(self.announcements.reported_term, |(_, term)| term);
        self.announcements.reported_term = term;
        if let Some(id) = before.and_then(|(short_id, _)| ctx.members.by_short_id(short_id)) {
            ctx.members.update(id, |member| member.is_leader = false);
        }
        let leader = leader.and_then(|(id, _)| {
            ctx.members.update(id, |member| member.is_leader = true);
            ctx.node(id)
        });
        if let Some(node) = &leader {
            self.on_new_leader(ctx, now, &node.name);
        }
        let scope = (self.scope != NO_DATACENTER).then_some(self.scope);
        ctx.emit(Event::Leader { leader, term, scope });
    }

    /// Returns true if an announcement of a new leader waits for datagrams.
    pub(crate) const fn has_announcement(&self) -> bool {
        self.announcements.is_new_leader && self.announcements.transmits_left > 0
    }

    /// Returns true if the announcement of a leader expires soon.
    pub(crate) fn misses_announcement(&self, now: Time) -> bool {
        let lifetime = self.announcement_lifetime();
        self.announcements.latest.is_some_and(|(announcement, received)| {
            let expiring = STALE.max(lifetime.saturating_sub(EXPIRING))..lifetime;
            announcement.leader != 0 && expiring.contains(&now.since(received))
        })
    }

    /// Adds the latest announcement to a packet for a member of `datacenter`, if it has transmits
    /// left or is so old that this node must have missed a later one. At rest there are few packets,
    /// so each carries it.
    pub(crate) fn write_announcement(
        &mut self,
        now: Time,
        datacenter: u8,
        is_at_rest: bool,
        packet: &mut PacketWriter<'_>,
    ) {
        let Some((announcement, received)) = self.announcements.latest else { return };
        let age = now.since(received);
        let counts = announcement.leader != 0 && age <= self.announcement_lifetime();
        let repeats = counts && (age > STALE || is_at_rest);
        let concerns = self.scope == NO_DATACENTER || self.scope == datacenter;
        let announcements = &mut self.announcements;
        let is_due = concerns && (announcements.transmits_left > 0 || repeats);
        let record = match announcements.lease_seconds {
            Some(lease) => Record::TimedAnnouncement { announcement, lease },
            None => Record::LeaderAnnouncement(announcement),
        };
        if is_due && packet.push(&record) {
            announcements.transmits_left = announcements.transmits_left.saturating_sub(1);
            announcements.is_new_leader &= announcements.transmits_left > 0;
        }
    }
}
