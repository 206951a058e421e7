//! Datacenters: which members monitor each other across them, and when a whole datacenter counts as
//! lost.
//!
//! Members are probed, suspected and declared dead by members of their own datacenter. Three
//! members of each datacenter are its bridges to another one and stay in contact with it; a hash
//! selects the same three on every node. If no member there responds to the bridges, the
//! datacenter is lost as a whole: its members are not suspected one by one, and they return without
//! a refutation.
//!
//! If all members are in one datacenter, or in none, this module does nothing.
//!
//! - A bridge sends one PING to another datacenter in each probe interval, to its datacenters in
//!   turn. The target is a bridge, or any member after a PING without an answer.
//! - It sends each update and broadcast three times for each datacenter that it connects to, at
//!   most `max(8, int(2.5 ln d + 0.5))` times in all, for d datacenters. Those of a third
//!   datacenter it sends only if that has fewer than five healthy members, or if d is five or more.
//!
//! **Single deaths.** Other datacenters follow the witnesses and the verdict of the member's own
//! one.
//!
//! - With fewer than five healthy members, a datacenter has too few witnesses, so the bridges of
//!   the others probe and judge after them. They also suspect a member that failed three probes in
//!   a row while others there answered.
//! - The neighbours of a member may have removed it from their tables. So a node probes the member
//!   itself if the verdict is 10 s late, and probes up to three members that a received table does
//!   not list.
//!
//! **Lost datacenters.** A bridge reports a datacenter of two or more members as silent after three
//! failed probes and 2 × (two probe intervals + suspicion floor) without a response from there,
//! 4.4 s by default. That is twice the time for one member, because more depends on it and new
//! bridges may have to replace dead ones. An isolated bridge waits at least as long as for a member.
//!
//! - The datacenter is lost if three members agree, or all if there are fewer. Each datacenter
//!   decides for itself. A member that got a response from there within two probe intervals
//!   cancels the report.
//! - The event `datacenter` (lost) comes first, then `status` DEAD for each member listed before
//!   the report. No member is accused, so none has to refute. The event also comes if two or more
//!   members died one by one and none is left, unless the last one left.
//! - The bridges ping one lost member a second. When one answers, `datacenter` (back) follows and
//!   tables are exchanged. Members that their own datacenter lists as ALIVE return with their old
//!   incarnation.
//! - Only a response shows that both directions work, so both sides report a one-way cut. If a third
//!   datacenter reaches both, neither is lost.

use std::cmp::Reverse;

use super::Membership;
use super::layers::Layers;
use super::members::{Member, MemberId, Members, SELF, public_status};
use super::probe::{Probe, ProbeKind};
use crate::api::event::Event;
use crate::hash;
use crate::support::gossip_queue::{GossipQueue, retransmit_limit};
use crate::support::paged::PagedSet;
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::timers::MembershipTimer;
use crate::wire::{
    DatacenterRecord, Evidence, NO_DATACENTER, PacketWriter, Record, Status, WitnessSet,
};

/// Number of bridges from one datacenter to another.
pub(super) const BRIDGES: usize = 3;
/// A datacenter with fewer healthy members has too few witnesses. The bridges of other datacenters
/// then probe its members as well.
pub(super) const SMALL: usize = 5;
/// Number of probes in a row that must fail before a bridge reports a datacenter as silent.
pub(super) const TRIES: u32 = 3;

/// State of another datacenter.
#[derive(Default)]
pub(super) struct View {
    /// When a member there last responded.
    pub(super) heard: Time,
    /// The sender of the last packet from there. After a failed probe, it is the next target, because
    /// most other members there may have died.
    pub(super) speaker: Option<MemberId>,
    /// Since when this node is a bridge to it, or `None`.
    pub(super) bridge_since: Option<Time>,
    /// Number of failed probes since then.
    pub(super) failed: u32,
    /// Version of the report about it; odd while the witnesses hear no member there.
    pub(super) version: u32,
    /// When the version changed.
    pub(super) changed: Time,
    pub(super) witnesses: WitnessSet,
    /// Whether enough witnesses agree that it is lost.
    pub(super) lost: bool,
    /// Whether the `datacenter` event was published.
    pub(super) told: bool,
}

impl View {
    /// Returns the member to probe next, if a probe has failed and that member has sent a packet since.
    fn take_speaker(&mut self, members: &Members) -> Option<MemberId> {
        let id = self.speaker.take().filter(|_| self.failed > 0)?;
        members.get(id)?.is_healthy().then_some(id)
    }

    /// Whether the witnesses hear no member there.
    const fn is_silent(&self) -> bool {
        self.version % 2 == 1
    }
}

/// State of all other datacenters, at most 255.
#[derive(Default)]
pub(super) struct Datacenters {
    pub(super) views: SortedMap<u8, View>,
    /// Datacenters for which this node is a bridge, with its position among the three.
    bridged: Vec<(u8, usize)>,
    /// The bridges in each of those datacenters.
    peers: SortedMap<u8, Vec<MemberId>>,
    stamp: u64,
    turn: usize,
    /// Reports about other datacenters that are still gossiped in this one.
    pub(super) reports: GossipQueue,
    /// Member updates that are still sent to other datacenters.
    pub(super) across: GossipQueue,
}

impl Datacenters {
    pub(super) fn view(&mut self, number: u8) -> &mut View {
        self.views.get_or_insert_with(number, View::default)
    }

    /// Returns whether this node is a bridge to a datacenter.
    pub(super) fn bridges(&self, number: u8) -> bool {
        self.bridged.iter().any(|(other, _)| *other == number)
    }

    pub(super) fn is_bridge(&self) -> bool {
        !self.bridged.is_empty()
    }

    pub(super) fn is_lost(&self, number: u8) -> bool {
        self.views.get(&number).is_some_and(|view| view.lost)
    }

    /// Returns all reports about other datacenters, for a table exchange.
    pub(super) fn reports_about(&self, observer: u8) -> impl Iterator<Item = DatacenterRecord> {
        let said = self.views.iter().filter(|(_, view)| view.version != 0);
        said.map(move |(number, view)| DatacenterRecord {
            observer,
            number: *number,
            version: view.version,
            witnesses: view.witnesses,
        })
    }
}

impl Membership {
    /// Returns whether the table has more than one datacenter.
    pub(crate) fn is_split(&self) -> bool {
        self.ctx.members.groups.len() > 1
    }

    pub(super) fn is_near(&self, member: &Member) -> bool {
        member.datacenter == self.ctx.settings.datacenter
    }

    /// Returns the datacenter of a member if it is not this node's own.
    pub(crate) fn far_of(&self, id: MemberId) -> Option<u8> {
        let member = self.ctx.members.get(id).filter(|_| self.is_split())?;
        (!self.is_near(member)).then_some(member.datacenter)
    }

    /// Returns the healthy other members of this datacenter. Does not search the table if there are
    /// none.
    pub(crate) fn near_others(&self) -> impl Iterator<Item = (MemberId, &Member)> {
        let (members, mine) = (&self.ctx.members, self.ctx.settings.datacenter);
        (!members.is_alone_in(mine)).then(|| members.healthy_in(mine)).into_iter().flatten()
    }

    /// Returns the number of healthy members in this datacenter, including the local node.
    pub(crate) fn near(&self) -> usize {
        self.ctx.members.groups.healthy(self.ctx.settings.datacenter)
    }

    /// Returns how often this node transmits an update about a member of `home` to other
    /// datacenters, or 0 if other nodes do.
    ///
    /// Each bridge sends updates about its own datacenter three times. Other datacenters learn of
    /// third ones directly from there, unless those are small, or there are too many for each to
    /// reach each.
    pub(crate) fn far_retransmits(&self, home: u8) -> u16 {
        let groups = &self.ctx.members.groups;
        let ways = self.datacenters.bridged.len() as u16; // at most 255
        let crosses = home == self.ctx.settings.datacenter
            || groups.len() >= SMALL
            || groups.healthy(home) < SMALL;
        if ways == 0 || !crosses || !self.is_split() {
            return 0;
        }
        (ways * 3).min(retransmit_limit(groups.len()))
    }

    /// Updates the datacenters for which this node is a bridge, and the bridges there.
    pub(super) fn find_bridges(&mut self, now: Time) {
        if self.datacenters.stamp == self.ctx.members.groups.stamp {
            return;
        }
        self.datacenters.stamp = self.ctx.members.groups.stamp;
        self.datacenters.bridged.clear();
        self.datacenters.peers.clear();
        let mine = self.ctx.settings.datacenter;
        let others: Vec<_> = self.ctx.members.groups.iter().map(|(number, _)| number).collect();
        for number in others.into_iter().filter(|number| *number != mine) {
            let place = self.place_as_bridge(number);
            let view = self.datacenters.view(number);
            if place >= BRIDGES {
                view.bridge_since = None;
                continue;
            }
            if view.bridge_since.is_none() {
                (view.bridge_since, view.failed) = (Some(now), 0);
            }
            let there = self.ctx.members.healthy_in(number);
            let score = |member: &Member| Reverse(hash::bridge(mine, &member.identity.name));
            let mut there: Vec<_> = there.map(|(id, member)| (score(member), id)).collect();
            there.sort_unstable();
            let peers = there.into_iter().take(BRIDGES).map(|(_, id)| id).collect();
            self.datacenters.peers.insert(number, peers);
            self.datacenters.bridged.push((number, place));
        }
    }

    /// Returns the position of this node among the bridges to a datacenter, or `BRIDGES` or more if it is none.
    fn place_as_bridge(&self, number: u8) -> usize {
        let score = |name: &str| hash::bridge(number, name);
        let Some(me) = self.ctx.members.existing(SELF) else { return usize::MAX };
        let mine = score(&me.identity.name);
        self.near_others().filter(|(_, it)| score(&it.identity.name) > mine).take(BRIDGES).count()
    }

    // Probes across datacenters.

    /// Starts one probe to another datacenter in each probe interval, to each bridged one in turn.
    pub(super) fn probe_across(&mut self, layers: &mut impl Layers, now: Time) {
        if !self.is_split() {
            return;
        }
        self.find_bridges(now);
        let ways = self.datacenters.bridged.len();
        for _ in 0..ways {
            self.datacenters.turn = (self.datacenters.turn + 1) % ways;
            let turn = self.datacenters.turn;
            let Some((number, _)) = self.datacenters.bridged.get(turn).copied() else { break };
            let speaker = self.datacenters.view(number).take_speaker(&self.ctx.members);
            if let Some(id) = speaker.or_else(|| self.target_across(number)) {
                // The only member of a datacenter is probed like a member of this one, because no
                // other member there can report its death.
                let alone = self.ctx.members.groups.healthy(number) == 1;
                self.probe(
                    layers,
                    now,
                    id,
                    if alone { ProbeKind::Periodic } else { ProbeKind::CrossDatacenter },
                );
                break;
            }
        }
        let bridged: Vec<_> = self.datacenters.bridged.iter().map(|(number, _)| *number).collect();
        for number in bridged {
            self.check_silence_across(layers, now, number);
        }
        self.weigh_all(layers, now);
    }

    /// Returns a member of another datacenter to contact: one of its bridges, or any member if the
    /// bridges did not respond.
    fn target_across(&mut self, number: u8) -> Option<MemberId> {
        let view = self.datacenters.views.get(&number)?;
        let there: Vec<MemberId> = if view.failed == 0 {
            self.datacenters.peers.get(&number).cloned().unwrap_or_default()
        } else {
            self.ctx.members.healthy_in(number).map(|(id, _)| id).collect()
        };
        let healthy = |id: &MemberId| self.ctx.members.get(*id).is_some_and(Member::is_healthy);
        let mut there: Vec<_> = there.into_iter().filter(healthy).collect();
        let busy = self.being_probed(ProbeKind::CrossDatacenter);
        if there.iter().any(|id| !busy.contains(id)) {
            there.retain(|id| !busy.contains(id));
        }
        there.get(self.ctx.below(there.len() as u64) as usize).copied()
    }

    /// Returns the addresses to which the next updates go in other datacenters.
    fn targets_across(&mut self) -> Vec<std::net::SocketAddr> {
        let mut ways = self.datacenters.bridged.clone();
        self.ctx.shuffle(&mut ways);
        let mut targets = Vec::new();
        for (number, _) in ways {
            if targets.len() >= FANOUT {
                break;
            }
            let id = self.target_across(number);
            targets.extend(id.and_then(|id| self.ctx.members.address_of(id)));
        }
        targets
    }

    /// Handles a failed probe of another datacenter. Returns whether the member itself is
    /// suspected. Usually the whole datacenter is unreachable. The member is suspected if it alone
    /// fails to answer repeatedly while others there are heard, because its neighbours may have
    /// removed it from their tables, or if it joined a datacenter that is lost.
    pub(super) fn end_across(&mut self, id: MemberId, probe: &Probe) -> bool {
        let Some(number) = self.far_of(id) else { return true };
        let tries = self.ctx.members.get(id).map_or(0, |member| u32::from(member.timeouts));
        let judges = self.monitors(id);
        let view = self.datacenters.view(number);
        view.failed = view.failed.saturating_add(1);
        tries >= TRIES && (view.lost || judges && view.heard > probe.sent)
    }

    /// Handles a response or a TCP stream of a member. Other packets do not show that its datacenter
    /// receives anything from this one.
    pub(super) fn on_response_across(&mut self, layers: &mut impl Layers, now: Time, id: MemberId) {
        let Some(number) = self.far_of(id) else { return };
        let view = self.datacenters.view(number);
        (view.heard, view.failed) = (now, 0);
        if view.is_silent() {
            self.raise_datacenter_version(now, number);
        }
        let Some(member) = self.ctx.members.get(id).filter(|member| member.lost) else { return };
        let address = member.address();
        self.restore(layers, now, id);
        self.enqueue_update(now, id);
        // That member knows which others are running there.
        self.sync_with(layers.admission(), now, address);
    }

    /// Returns the position at which a bridge confirms a suspicion in another datacenter: after the
    /// members there, ordered by a hash of the datacenters.
    pub(super) fn far_rank(&self, suspect: &Member) -> usize {
        let weight = |number: u8| {
            let [a, b, c, d] = suspect.short_id.to_le_bytes();
            hash::score(&[number, a, b, c, d], &suspect.identity.name)
        };
        let (mine, number) = (self.ctx.settings.datacenter, suspect.datacenter);
        let groups = &self.ctx.members.groups;
        let before = groups.iter().filter(|(other, _)| {
            *other != number && *other != mine && weight(*other) < weight(mine)
        });
        let before: usize = before.map(|(_, group)| group.healthy.min(BRIDGES)).sum();
        let place = self.datacenters.bridged.iter().find(|(other, _)| *other == number);
        groups.healthy(number).saturating_sub(1) + before + place.map_or(0, |(_, place)| *place)
    }

    /// Returns whether this node probes a dead member again. Across datacenters, only bridges do.
    pub(super) fn retries(&self, member: &Member) -> bool {
        self.is_near(member) || !self.is_split() || self.datacenters.bridges(member.datacenter)
    }
}

impl Membership {
    /// Makes this node a witness if a datacenter has been silent for twice the time that a silent
    /// member gets. The consequences are larger, and bridges there that have died must have been
    /// replaced.
    fn check_silence_across(&mut self, layers: &mut impl Layers, now: Time, number: u8) {
        if self.ctx.members.groups.healthy(number) < 2 {
            return;
        }
        let patience = (self.probe_interval() * 2 + self.ctx.settings.suspicion_floor()) * 2;
        // This node may itself be isolated.
        let patience = if self.is_isolated(now) {
            self.isolation_timeout(SELF).max(patience)
        } else {
            patience
        };
        let me = self.ctx.short_id();
        let view = self.datacenters.view(number);
        let since = view.heard.max(view.bridge_since.unwrap_or(now));
        let silent = self.ctx.ran_since(now, since) >= patience && view.failed >= TRIES;
        let is_postponed = now < self.no_verdict_until;
        if !silent || is_postponed || now.since(self.newest_of(number)) < patience {
            return;
        }
        let view = self.datacenters.view(number);
        if !view.is_silent() {
            if now.since(view.changed) < patience {
                return; // somebody else heard them a moment ago
            }
            self.raise_datacenter_version(now, number);
        }
        if self.datacenters.view(number).witnesses.insert(me, Evidence::Silent) {
            self.enqueue_datacenter_record(now, number);
        }
        self.weigh(layers, now, number);
    }

    /// Returns when the newest member of a datacenter joined. It was not silent before that.
    fn newest_of(&self, number: u8) -> Time {
        let there = self.ctx.members.healthy_in(number);
        there.map(|(_, member)| member.healthy_since).max().unwrap_or(Time::ZERO)
    }

    fn raise_datacenter_version(&mut self, now: Time, number: u8) {
        let view = self.datacenters.view(number);
        view.version = view.version.wrapping_add(1);
        view.changed = now;
        view.witnesses = WitnessSet::new();
        view.lost &= view.is_silent();
        self.enqueue_datacenter_record(now, number);
    }

    fn enqueue_datacenter_record(&mut self, now: Time, number: u8) {
        let times = self.retransmits();
        self.datacenters.reports.begin(usize::from(number), times);
        self.ctx.schedule_gossip(now);
    }

    /// Applies a report of another member of this datacenter about a third one.
    pub(super) fn apply_datacenter_record(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        word: &DatacenterRecord,
    ) {
        let mine = self.ctx.settings.datacenter;
        if word.observer != mine || word.number == mine {
            return;
        }
        let heartbeat = self.probe_interval();
        let view = self.datacenters.view(word.number);
        // Version numbers wrap around, so a forged version cannot block later ones.
        let ahead = word.version.wrapping_sub(view.version);
        let grew = match ahead {
            0 => view.is_silent() && view.witnesses.merge(&word.witnesses),
            1..0x8000_0000 => {
                (view.version, view.changed) = (word.version, now);
                view.witnesses = word.witnesses;
                view.lost &= view.is_silent();
                true
            }
            _ => false,
        };
        if !grew {
            return;
        }
        let is_heard = view.heard != Time::ZERO && now.since(view.heard) < heartbeat * 2;
        if view.is_silent() && is_heard {
            self.raise_datacenter_version(now, word.number); // this node does hear them
        } else {
            self.enqueue_datacenter_record(now, word.number);
            self.weigh(layers, now, word.number);
        }
    }

    /// Marks a datacenter as lost if enough bridges report that it is silent. Does nothing while
    /// this node lists no live member there. This also covers a node that has just joined: the
    /// threshold depends on the size of its own datacenter, which it does not know yet.
    fn weigh(&mut self, layers: &mut impl Layers, now: Time, number: u8) {
        let enough = self.silence_of(number) == Some(true);
        if enough && !self.datacenters.is_lost(number) && self.accused(number).next().is_some() {
            self.datacenters.view(number).lost = true;
            self.lose(layers, now, number);
        }
    }

    /// Returns whether enough members report that a datacenter is silent, or `None` if none does.
    fn silence_of(&self, number: u8) -> Option<bool> {
        let view = self.datacenters.views.get(&number).filter(|view| view.is_silent())?;
        Some(view.witnesses.len() >= self.near().min(BRIDGES))
    }

    /// Returns the members to which the report of silence applies. Members that joined later are
    /// not among them.
    fn accused(&self, number: u8) -> impl Iterator<Item = (MemberId, &Member)> {
        let said = self.datacenters.views.get(&number).map_or(Time::ZERO, |view| view.changed);
        self.ctx.members.healthy_in(number).filter(move |(_, member)| member.healthy_since <= said)
    }

    /// Checks all datacenters again, because the table has changed and the reports may now be
    /// enough.
    fn weigh_all(&mut self, layers: &mut impl Layers, now: Time) {
        let views = self.datacenters.views.iter();
        let open = views.filter(|(_, view)| view.is_silent() && !view.lost);
        let open: Vec<u8> = open.map(|(number, _)| *number).collect();
        for number in open {
            self.weigh(layers, now, number);
        }
    }

    /// Marks a datacenter as lost. Publishes one event for the datacenter, then the status of each
    /// member.
    fn lose(&mut self, layers: &mut impl Layers, now: Time, number: u8) {
        let there = self.accused(number);
        let there: Vec<_> = there.map(|(id, m)| (id, m.status, m.incarnation)).collect();
        let view = self.datacenters.view(number);
        let source = view.witnesses.as_slice().first().map_or(0, |witness| witness.short_id);
        if there.len() > 1 && number != NO_DATACENTER && !view.told {
            view.told = true;
            self.ctx.emit(Event::Datacenter { number, lost: true });
        }
        self.ctx
            .warn(format!("datacenter {number} is lost: {} members of it are silent", there.len()));
        for (id, before, incarnation) in there {
            self.set_status(layers, now, id, Status::Dead, incarnation, source);
            self.ctx.members.update(id, Member::lose);
            self.ctx.updates.end(id);
            self.datacenters.across.end(id);
            self.emit_status(layers, now, id, public_status(before));
        }
    }

    /// Returns a lost member to ALIVE, with the same incarnation.
    pub(super) fn restore(&mut self, layers: &mut impl Layers, now: Time, id: MemberId) {
        let Some(member) = self.ctx.members.existing(id) else { return };
        let (before, incarnation) = (public_status(member.status), member.incarnation);
        let separated = self.separated_since(id);
        self.set_status(layers, now, id, Status::Alive, incarnation, 0);
        self.settle_named(id);
        self.probe_soon(id);
        self.note_reconnected(now);
        self.note_return(layers, now, id, separated);
        self.emit_status(layers, now, id, before);
    }

    /// Returns whether a report that a member is alive, no newer than the table, brings it back.
    pub(super) fn is_restored_by_word(&self, id: MemberId) -> bool {
        let member = self.ctx.members.get(id);
        member
            .is_some_and(|m| m.lost && !self.is_near(m) && !self.datacenters.is_lost(m.datacenter))
    }

    /// Publishes the `datacenter` event when its last healthy member has died or its first one has
    /// returned. It precedes the status events of the members.
    pub(super) fn tell_datacenter(&mut self, id: MemberId) {
        let Some(number) = self.far_of(id).filter(|number| *number != NO_DATACENTER) else {
            return;
        };
        let status = self.ctx.members.status_of(id);
        let group = self.ctx.members.groups.get(number);
        let view = self.datacenters.view(number);
        let lost = status == Some(Status::Dead) && group.healthy == 0 && group.dead > 1;
        let back = status.is_some_and(Status::is_healthy);
        if view.told && back || !view.told && lost {
            view.told = lost;
            self.ctx.emit(Event::Datacenter { number, lost });
        }
    }
}

/// Number of datacenters that one round reaches.
const FANOUT: usize = 3;

impl Membership {
    /// Starts to send a member's record to other datacenters, if that is this node's task.
    pub(super) fn pass_across(&mut self, id: MemberId) {
        let home = self.ctx.members.get(id).map_or(self.ctx.settings.datacenter, |m| m.datacenter);
        let times = self.far_retransmits(home);
        if times > 0 {
            self.datacenters.across.begin(id, times);
        }
    }

    fn has_news_across(&self, layers: &impl Layers) -> bool {
        let backlog = layers.backlog();
        !self.datacenters.across.is_empty()
            || backlog.far > 0
            || self.is_split() && backlog.has_announcement
    }

    /// Sends one datagram to each of a few other datacenters while updates wait for them.
    pub(super) fn gossip_across(&mut self, layers: &mut impl Layers, now: Time) {
        if !self.has_news_across(layers) {
            return;
        }
        self.find_bridges(now);
        let targets = self.targets_across();
        if targets.is_empty() {
            // No member is there. A node that returns receives the whole table.
            self.datacenters.across.clear();
            layers.clear_backlog(true);
        }
        for to in targets {
            if !self.has_news_across(layers) {
                break;
            }
            self.send_gossip(layers, now, to);
        }
    }

    /// Probes a few members of other datacenters that a received table does not list. The members
    /// there monitor them, but a member that was removed from their tables is neither monitored nor
    /// gossiped, and could be dead without any node here learning of it. If the whole datacenter is
    /// silent, the members are not suspected one by one.
    pub(super) fn look_at_unlisted(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        listed: &PagedSet<u32>,
    ) {
        let unlisted = self.ctx.members.healthy_others().filter(|(_, member)| {
            !self.is_near(member)
                && self.silence_of(member.datacenter) != Some(false)
                && !listed.contains(&member.short_id)
        });
        self.probe_some(layers, now, unlisted.map(|(id, _)| id).collect());
    }

    /// Repeats the probe of a suspected member in another datacenter until its suspicion ends. A
    /// suspicion raised from outside is not gossiped in the member's own datacenter, which monitors
    /// the member itself; each ping tells the member that it is suspected. If its host refuses the
    /// connection at once, the next probe still waits as long as a timeout would take.
    pub(super) fn probe_again(&mut self, now: Time, probe: &Probe) {
        let suspected = |id: &MemberId| self.ctx.members.status_of(*id) == Some(Status::Suspected);
        if let Some(id) = probe.target.filter(suspected).filter(|id| !self.monitors(*id)) {
            let silent = probe.sent + probe.timeout * 2;
            self.ctx.timers.arm(silent.max(now), MembershipTimer::Confirm(id));
        }
    }

    /// Adds reports about other datacenters to a datagram within this datacenter.
    pub(super) fn write_datacenter_records(&mut self, packet: &mut PacketWriter<'_>) {
        let observer = self.ctx.settings.datacenter;
        let numbers: Vec<_> = self.datacenters.reports.keys().collect();
        for number in numbers {
            let word = self
                .datacenters
                .reports_about(observer)
                .find(|word| usize::from(word.number) == number);
            if word.is_some_and(|word| packet.push(&Record::Datacenter(word))) {
                self.datacenters.reports.sent(number);
            }
        }
    }
}
