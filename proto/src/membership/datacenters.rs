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
//!   turn. The target is a bridge, or any member after a PING without a response.
//! - It sends each update and broadcast three times for each datacenter that it connects to, at
//!   most `max(8, int(2.5 ln d + 0.5))` times in all, for d datacenters. Those of a third
//!   datacenter it sends only if that has fewer than five healthy members, or if d is five or more.
//!
//! **Single deaths.** Other datacenters follow the witnesses and the verdict of the member's own
//! one.
//!
//! - With fewer than five healthy members, a datacenter has too few witnesses, so the bridges of
//!   the others probe and judge after them. They also suspect a member that failed three probes in
//!   a row while others there responded.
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
//! - The bridges ping one lost member a second. When one responds, `datacenter` (back) follows and
//!   tables are exchanged. Members that their own datacenter lists as ALIVE return with their old
//!   incarnation.
//! - Only a response shows that both directions work, so both sides report a one-way cut. If a third
//!   datacenter reaches both, neither is lost.

use std::cmp::Reverse;

use super::Membership;
use super::disputes::was_separated;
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
pub(super) const MIN_SELF_MONITORING: usize = 5;
/// Number of probes in a row that must fail before a bridge reports a datacenter as silent.
pub(super) const MIN_FAILED_PROBES: u32 = 3;
/// Versions wrap around. One that is ahead by less than this is newer (RFC 1982).
const HALF_VERSION_RANGE: u32 = 0x8000_0000;
/// Number of times that a bridge sends an update for each datacenter that it connects to.
const TRANSMISSIONS_PER_DATACENTER: u16 = 3;

/// State of another datacenter.
#[derive(Default)]
pub(super) struct DatacenterState {
    /// When a member there last responded.
    pub(super) heard: Time,
    /// The sender of the last packet from there. After a failed probe, it is the next target,
    /// because most other members there may have died.
    pub(super) speaker: Option<MemberId>,
    /// Since when this node is a bridge to it, or `None`.
    pub(super) bridge_since: Option<Time>,
    /// Number of consecutive failed probes of this bridge.
    pub(super) failed: u32,
    /// Version of the report about it. An odd version means that the datacenter is silent.
    pub(super) version: u32,
    /// When the version changed.
    pub(super) changed: Time,
    /// The members of this datacenter that report it as silent.
    pub(super) witnesses: WitnessSet,
    /// Whether enough witnesses agree that it is lost.
    pub(super) lost: bool,
    /// Whether the last `datacenter` event has reported it as lost.
    pub(super) is_published_as_lost: bool,
}

impl DatacenterState {
    /// Returns the member to probe next, if a probe has failed and that member has sent a packet since.
    fn take_last_sender(&mut self, members: &Members) -> Option<MemberId> {
        let id = self.speaker.take().filter(|_| self.failed > 0)?;
        members.get(id)?.is_healthy().then_some(id)
    }

    /// Returns whether the current report states that no member there responds.
    const fn is_silent(&self) -> bool {
        self.version % 2 == 1
    }
}

/// State of all other datacenters, at most 255.
#[derive(Default)]
pub(super) struct Datacenters {
    pub(super) views: SortedMap<u8, DatacenterState>,
    /// Datacenters for which this node is a bridge, with its position among the three.
    bridged: Vec<(u8, usize)>,
    /// The bridges in each of those datacenters.
    peers: SortedMap<u8, Vec<MemberId>>,
    /// The stamp of the member table for which `bridged` and `peers` were computed.
    stamp: u64,
    /// Index in `bridged` of the datacenter that was probed last.
    turn: usize,
    /// Reports about other datacenters that are still gossiped in this one.
    pub(super) reports: GossipQueue,
    /// Member updates that are still sent to other datacenters.
    pub(super) across: GossipQueue,
}

impl Datacenters {
    /// Returns the state of another datacenter, and creates it on first use.
    pub(super) fn view(&mut self, number: u8) -> &mut DatacenterState {
        self.views.get_or_insert_with(number, DatacenterState::default)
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
        let reported = self.views.iter().filter(|(_, view)| view.version != 0);
        reported.map(move |(number, view)| DatacenterRecord {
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

    /// Returns whether a member is in this node's datacenter.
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
        let bridged_count = self.datacenters.bridged.len() as u16; // at most 255
        let must_forward = home == self.ctx.settings.datacenter
            || groups.len() >= MIN_SELF_MONITORING
            || groups.healthy(home) < MIN_SELF_MONITORING;
        if bridged_count == 0 || !must_forward || !self.is_split() {
            return 0;
        }
        (bridged_count * TRANSMISSIONS_PER_DATACENTER).min(retransmit_limit(groups.len()))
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
            // A new bridge has not probed yet, so the silence counts from now.
            if view.bridge_since.is_none() {
                (view.bridge_since, view.failed) = (Some(now), 0);
            }
            let peers = self.bridges_in(number);
            self.datacenters.peers.insert(number, peers);
            self.datacenters.bridged.push((number, place));
        }
    }

    /// Returns the members of another datacenter that are its bridges to this one.
    fn bridges_in(&self, number: u8) -> Vec<MemberId> {
        let mine = self.ctx.settings.datacenter;
        let score = |member: &Member| Reverse(hash::bridge(mine, &member.identity.name));
        let members = self.ctx.members.healthy_in(number);
        let mut ranked: Vec<_> = members.map(|(id, member)| (score(member), id)).collect();
        ranked.sort_unstable();
        ranked.into_iter().take(BRIDGES).map(|(_, id)| id).collect()
    }

    /// Returns the position of this node among the bridges to a datacenter, or `BRIDGES` or more if it is none.
    fn place_as_bridge(&self, number: u8) -> usize {
        let score = |name: &str| hash::bridge(number, name);
        let Some(me) = self.ctx.members.existing(SELF) else { return usize::MAX };
        let mine = score(&me.identity.name);
        self.near_others()
            .filter(|(_, other)| score(&other.identity.name) > mine)
            .take(BRIDGES)
            .count()
    }

    // Probes across datacenters.

    /// Starts one probe to another datacenter in each probe interval, to each bridged one in turn.
    pub(super) fn probe_across(&mut self, layers: &mut impl Layers, now: Time) {
        if !self.is_split() {
            return;
        }
        self.find_bridges(now);
        let bridged_count = self.datacenters.bridged.len();
        for _ in 0..bridged_count {
            self.datacenters.turn = (self.datacenters.turn + 1) % bridged_count;
            let turn = self.datacenters.turn;
            let Some((number, _)) = self.datacenters.bridged.get(turn).copied() else { break };
            let speaker = self.datacenters.view(number).take_last_sender(&self.ctx.members);
            if let Some(id) = speaker.or_else(|| self.target_across(number)) {
                // The only member of a datacenter is probed like a member of this one, because no
                // other member there can report its death.
                let is_only_member = self.ctx.members.groups.healthy(number) == 1;
                let kind =
                    if is_only_member { ProbeKind::Periodic } else { ProbeKind::CrossDatacenter };
                self.probe(layers, now, id, kind);
                break;
            }
        }
        let bridged: Vec<_> = self.datacenters.bridged.iter().map(|(number, _)| *number).collect();
        for number in bridged {
            self.check_silence_across(layers, now, number);
        }
        self.lose_confirmed_datacenters(layers, now);
    }

    /// Returns a member of another datacenter to contact: one of its bridges, or any member if the
    /// bridges did not respond.
    fn target_across(&mut self, number: u8) -> Option<MemberId> {
        let view = self.datacenters.views.get(&number)?;
        let candidates: Vec<MemberId> = if view.failed == 0 {
            self.datacenters.peers.get(&number).cloned().unwrap_or_default()
        } else {
            self.ctx.members.healthy_in(number).map(|(id, _)| id).collect()
        };
        let healthy = |id: &MemberId| self.ctx.members.get(*id).is_some_and(Member::is_healthy);
        let mut candidates: Vec<_> = candidates.into_iter().filter(healthy).collect();
        let busy = self.targets_of_probes(ProbeKind::CrossDatacenter);
        // Prefer members without a probe in progress, because each has at most one of this kind.
        if candidates.iter().any(|id| !busy.contains(id)) {
            candidates.retain(|id| !busy.contains(id));
        }
        candidates.get(self.ctx.below(candidates.len() as u64) as usize).copied()
    }

    /// Returns the addresses to which the next updates go in other datacenters.
    fn targets_across(&mut self) -> Vec<std::net::SocketAddr> {
        let mut bridged = self.datacenters.bridged.clone();
        self.ctx.shuffle(&mut bridged);
        let mut targets = Vec::new();
        for (number, _) in bridged {
            if targets.len() >= FANOUT {
                break;
            }
            let id = self.target_across(number);
            targets.extend(id.and_then(|id| self.ctx.members.address_of(id)));
        }
        targets
    }

    /// Handles a failed probe of a member in another datacenter. Returns whether to suspect the
    /// member.
    ///
    /// Usually the whole datacenter is unreachable, so a single member is suspected only after
    /// several failed probes, and only in the two cases below.
    pub(super) fn on_failed_probe_across(&mut self, id: MemberId, probe: &Probe) -> bool {
        let Some(number) = self.far_of(id) else { return true };
        let failed_probes = self.ctx.members.get(id).map_or(0, |member| u32::from(member.timeouts));
        let is_monitored = self.monitors(id);
        let view = self.datacenters.view(number);
        view.failed = view.failed.saturating_add(1);
        // A healthy member of a lost datacenter has joined after the report, which omits it.
        let is_unreported = view.lost;
        // Others there respond, and its own datacenter is too small to judge it.
        let fails_alone = is_monitored && view.heard > probe.sent;
        failed_probes >= MIN_FAILED_PROBES && (is_unreported || fails_alone)
    }

    /// Handles a response or a TCP stream of a member. Other packets do not show that its datacenter
    /// receives anything from this one.
    pub(super) fn on_response_across(&mut self, layers: &mut impl Layers, now: Time, id: MemberId) {
        let Some(number) = self.far_of(id) else { return };
        let view = self.datacenters.view(number);
        (view.heard, view.failed) = (now, 0);
        if view.is_silent() {
            self.raise_datacenter_version(now, number); // withdraws the report
        }
        if self.is_lost_with_datacenter(id)
            && let Some(address) = self.ctx.members.address_of(id)
        {
            self.restore(layers, now, id);
            self.enqueue_update(now, id);
            // That member knows which others are running there.
            self.sync_with(layers.admission(), now, address);
        }
    }

    /// Returns the position at which a bridge confirms a suspicion in another datacenter: after the
    /// members there, ordered by a hash of the datacenters.
    pub(super) fn remote_confirmer_rank(&self, suspect: &Member) -> usize {
        let weight = |number: u8| {
            let [a, b, c, d] = suspect.short_id.to_le_bytes();
            hash::score(&[number, a, b, c, d], &suspect.identity.name)
        };
        let (mine, number) = (self.ctx.settings.datacenter, suspect.datacenter);
        let groups = &self.ctx.members.groups;
        let earlier_datacenters = groups.iter().filter(|(other, _)| {
            *other != number && *other != mine && weight(*other) < weight(mine)
        });
        let earlier_bridges: usize =
            earlier_datacenters.map(|(_, group)| group.healthy.min(BRIDGES)).sum();
        let neighbours = groups.healthy(number).saturating_sub(1);
        let bridged = self.datacenters.bridged.iter().find(|(other, _)| *other == number);
        neighbours + earlier_bridges + bridged.map_or(0, |(_, place)| *place)
    }

    /// Returns whether this node probes a dead member again. Across datacenters, only bridges do.
    pub(super) fn retries(&self, member: &Member) -> bool {
        self.is_near(member) || !self.is_split() || self.datacenters.bridges(member.datacenter)
    }
}

impl Membership {
    /// Makes this node a witness of a datacenter's silence, after twice the time for a single
    /// member. More depends on this verdict, and dead bridges there must first have been replaced.
    fn check_silence_across(&mut self, layers: &mut impl Layers, now: Time, number: u8) {
        if self.ctx.members.groups.healthy(number) < 2 {
            return; // a single member is suspected like one of this datacenter
        }
        let member_timeout = self.probe_interval() * 2 + self.ctx.settings.suspicion_floor();
        let silence_timeout = member_timeout * 2;
        // This node may itself be isolated.
        let silence_timeout = if self.is_isolated(now) {
            self.isolation_timeout(SELF).max(silence_timeout)
        } else {
            silence_timeout
        };
        let me = self.ctx.short_id();
        let view = self.datacenters.view(number);
        let since = view.heard.max(view.bridge_since.unwrap_or(now));
        let is_silent_for_long =
            self.ctx.ran_since(now, since) >= silence_timeout && view.failed >= MIN_FAILED_PROBES;
        let is_postponed = now < self.no_verdict_until;
        let has_new_member = || now.since(self.last_join_in(number)) < silence_timeout;
        if !is_silent_for_long || is_postponed || has_new_member() {
            return;
        }
        let view = self.datacenters.view(number);
        if !view.is_silent() {
            if now.since(view.changed) < silence_timeout {
                return; // another member has just withdrawn the report
            }
            self.raise_datacenter_version(now, number);
        }
        if self.datacenters.view(number).witnesses.insert(me, Evidence::Silent) {
            self.enqueue_datacenter_record(now, number);
        }
        self.lose_if_confirmed(layers, now, number);
    }

    /// Returns when the newest member of a datacenter joined. It was not silent before that.
    fn last_join_in(&self, number: u8) -> Time {
        let there = self.ctx.members.healthy_in(number);
        there.map(|(_, member)| member.healthy_since).max().unwrap_or(Time::ZERO)
    }

    /// Switches the report about a datacenter between silent and responding, and gossips it. The
    /// new version has no witnesses yet.
    fn raise_datacenter_version(&mut self, now: Time, number: u8) {
        let view = self.datacenters.view(number);
        view.version = view.version.wrapping_add(1);
        view.changed = now;
        view.witnesses = WitnessSet::new();
        view.lost &= view.is_silent();
        self.enqueue_datacenter_record(now, number);
    }

    /// Gossips this datacenter's report about the datacenter `number`.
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
        record: &DatacenterRecord,
    ) {
        let mine = self.ctx.settings.datacenter;
        // Each datacenter decides for itself, and never about itself.
        if record.observer != mine || record.number == mine {
            return;
        }
        let probe_interval = self.probe_interval();
        // A witness that was cut off from this node proves nothing about the datacenter. The report still
        // spreads, so that a bridge can cancel it for that witness too.
        let witnesses: WitnessSet = record
            .witnesses
            .iter()
            .filter(|witness| !was_separated(&self.ctx.members, now, witness.short_id))
            .map(|witness| (witness.short_id, witness.evidence))
            .collect();
        let view = self.datacenters.view(record.number);
        // Version numbers wrap around, so a forged version cannot block later ones.
        let ahead = record.version.wrapping_sub(view.version);
        let is_news = match ahead {
            // The same version can only add witnesses. One up to half the range ahead is newer.
            0 => view.is_silent() && view.witnesses.merge(&witnesses),
            1..HALF_VERSION_RANGE => {
                (view.version, view.changed) = (record.version, now);
                view.witnesses = witnesses;
                view.lost &= view.is_silent();
                true
            }
            _ => false,
        };
        if !is_news {
            return;
        }
        let has_responded = view.heard != Time::ZERO && now.since(view.heard) < probe_interval * 2;
        if view.is_silent() && has_responded {
            self.raise_datacenter_version(now, record.number); // a recent response refutes the report
        } else {
            self.enqueue_datacenter_record(now, record.number);
            self.lose_if_confirmed(layers, now, record.number);
        }
    }

    /// Marks a datacenter as lost if enough bridges report that it is silent. Does nothing while
    /// this node lists no live member there. This also covers a node that has just joined: the
    /// threshold depends on the size of its own datacenter, which it does not know yet.
    fn lose_if_confirmed(&mut self, layers: &mut impl Layers, now: Time, number: u8) {
        let has_enough_witnesses = self.is_silence_confirmed(number) == Some(true);
        if has_enough_witnesses
            && !self.datacenters.is_lost(number)
            && self.members_in_report(number).next().is_some()
        {
            self.datacenters.view(number).lost = true;
            self.lose(layers, now, number);
        }
    }

    /// Returns whether enough members report that a datacenter is silent, or `None` if none does.
    fn is_silence_confirmed(&self, number: u8) -> Option<bool> {
        let view = self.datacenters.views.get(&number).filter(|view| view.is_silent())?;
        Some(view.witnesses.len() >= self.near().min(BRIDGES))
    }

    /// Returns the members to which the report of silence applies. Members that joined later are
    /// not among them.
    fn members_in_report(&self, number: u8) -> impl Iterator<Item = (MemberId, &Member)> {
        let reported_at =
            self.datacenters.views.get(&number).map_or(Time::ZERO, |view| view.changed);
        self.ctx
            .members
            .healthy_in(number)
            .filter(move |(_, member)| member.healthy_since <= reported_at)
    }

    /// Checks all datacenters again, because the table has changed and the reports may now be
    /// enough.
    fn lose_confirmed_datacenters(&mut self, layers: &mut impl Layers, now: Time) {
        let views = self.datacenters.views.iter();
        let undecided = views.filter(|(_, view)| view.is_silent() && !view.lost);
        let undecided: Vec<u8> = undecided.map(|(number, _)| *number).collect();
        for number in undecided {
            self.lose_if_confirmed(layers, now, number);
        }
    }

    /// Marks a datacenter as lost. Publishes one event for the datacenter, then the status of each
    /// member.
    fn lose(&mut self, layers: &mut impl Layers, now: Time, number: u8) {
        let members = self.members_in_report(number);
        let members: Vec<_> =
            members.map(|(id, member)| (id, member.status, member.incarnation)).collect();
        let view = self.datacenters.view(number);
        let source = view.witnesses.as_slice().first().map_or(0, |witness| witness.short_id);
        // The event needs a datacenter's number, and a single member causes only its status event.
        if members.len() > 1 && number != NO_DATACENTER && !view.is_published_as_lost {
            view.is_published_as_lost = true;
            self.ctx.emit(Event::Datacenter { number, lost: true });
        }
        self.ctx.warn(format!(
            "datacenter {number} is lost: {} members of it are silent",
            members.len()
        ));
        for (id, before, incarnation) in members {
            self.set_status(layers, now, id, Status::Dead, incarnation, source);
            self.ctx.members.update(id, Member::lose);
            // Each node derives these deaths from the report. Gossiping them would accuse the
            // members, which would all have to refute.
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
        self.replace_placeholders(id);
        self.probe_soon(id);
        self.note_reconnected(now);
        self.note_return(layers, now, id, separated);
        self.emit_status(layers, now, id, before);
    }

    /// Returns whether an ALIVE record restores a member without a higher incarnation. That holds
    /// if it was lost with its datacenter, and the datacenter responds again.
    pub(super) fn is_restored_by_record(&self, id: MemberId) -> bool {
        let responds = |member: &Member| !self.datacenters.is_lost(member.datacenter);
        self.is_lost_with_datacenter(id) && self.ctx.members.get(id).is_some_and(responds)
    }

    /// Returns whether a member is DEAD only because its datacenter was lost. A disputed member
    /// there can be marked as lost too, but only its own response restores it.
    pub(super) fn is_lost_with_datacenter(&self, id: MemberId) -> bool {
        self.ctx.members.get(id).is_some_and(|member| member.lost && !self.is_near(member))
            && !self.disputes.contains(id)
    }

    /// Publishes the `datacenter` event when its last healthy member has died or its first one has
    /// returned. It precedes the status events of the members.
    pub(super) fn emit_datacenter_change(&mut self, id: MemberId) {
        let Some(number) = self.far_of(id).filter(|number| *number != NO_DATACENTER) else {
            return;
        };
        let status = self.ctx.members.status_of(id);
        let group = self.ctx.members.groups.get(number);
        let view = self.datacenters.view(number);
        let lost = status == Some(Status::Dead) && group.healthy == 0 && group.dead > 1;
        let back = status.is_some_and(Status::is_healthy);
        let has_changed = if view.is_published_as_lost { back } else { lost };
        if has_changed {
            view.is_published_as_lost = lost;
            self.ctx.emit(Event::Datacenter { number, lost });
        }
    }
}

/// Number of datacenters that one round reaches.
const FANOUT: usize = 3;

impl Membership {
    /// Starts to send a member's record to other datacenters, if that is this node's task.
    pub(super) fn enqueue_across(&mut self, id: MemberId) {
        let home = self
            .ctx
            .members
            .get(id)
            .map_or(self.ctx.settings.datacenter, |member| member.datacenter);
        let times = self.far_retransmits(home);
        if times > 0 {
            self.datacenters.across.begin(id, times);
        }
    }

    /// Returns whether member updates, broadcasts or an announcement wait to be sent to other datacenters.
    fn has_updates_across(&self, layers: &impl Layers) -> bool {
        let backlog = layers.backlog();
        !self.datacenters.across.is_empty()
            || backlog.far > 0
            || (self.is_split() && backlog.has_announcement)
    }

    /// Sends one datagram to each of a few other datacenters while updates wait for them.
    pub(super) fn gossip_across(&mut self, layers: &mut impl Layers, now: Time) {
        if !self.has_updates_across(layers) {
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
            if !self.has_updates_across(layers) {
                break;
            }
            self.send_gossip(layers, now, to);
        }
    }

    /// Probes a few members of other datacenters that a received table does not list.
    ///
    /// Their own datacenter may have removed them. It then neither monitors nor gossips them, so
    /// this node would never learn of their death.
    pub(super) fn probe_unlisted(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        listed: &PagedSet<u32>,
    ) {
        let unlisted = self.ctx.members.healthy_others().filter(|(_, member)| {
            // While a report of silence gathers witnesses, members are not suspected one by one.
            let awaits_witnesses = self.is_silence_confirmed(member.datacenter) == Some(false);
            !self.is_near(member) && !awaits_witnesses && !listed.contains(&member.short_id)
        });
        self.probe_some(layers, now, unlisted.map(|(id, _)| id).collect());
    }

    /// Schedules another probe of a suspected member that this node does not monitor.
    ///
    /// A suspicion from outside is not gossiped in the member's own datacenter, so only these pings
    /// tell the member that it must refute.
    pub(super) fn probe_again(&mut self, now: Time, probe: &Probe) {
        let suspected = |id: &MemberId| self.ctx.members.status_of(*id) == Some(Status::Suspected);
        if let Some(id) = probe.target.filter(suspected).filter(|id| !self.monitors(*id)) {
            // A refused connection ends a probe immediately. The next one still waits for the
            // timeout.
            let timeout_at = probe.sent + probe.timeout * 2;
            self.ctx.timers.arm(timeout_at.max(now), MembershipTimer::Confirm(id));
        }
    }

    /// Adds reports about other datacenters to a datagram within this datacenter.
    pub(super) fn write_datacenter_records(&mut self, packet: &mut PacketWriter<'_>) {
        let observer = self.ctx.settings.datacenter;
        let numbers: Vec<_> = self.datacenters.reports.keys().collect();
        for number in numbers {
            let record = self
                .datacenters
                .reports_about(observer)
                .find(|record| usize::from(record.number) == number);
            if record.is_some_and(|record| packet.push(&Record::Datacenter(record))) {
                self.datacenters.reports.sent(number);
            }
        }
    }
}
