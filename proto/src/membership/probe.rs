//! The failure detector: which member is probed when, and how a probe runs (SWIM, section 3.1;
//! Lifeguard, LHA-Probe).
//!
//! A probe pings its target, repeats the ping, asks relays for an indirect probe, and opens a TCP
//! connection to learn whether the process or its host is still running.

use std::net::SocketAddr;
use std::time::Duration;

use super::Membership;
use super::blocked_udp::Blocked;
use super::flap_damping::FlapDamping;
use super::gossip::Attachments;
use super::layers::{Layers, MembershipEvent};
use super::links::LinkRecord;
use super::members::{Member, MemberId, SELF};
use super::merge::UpdateSource;
use super::receive::Origin;
use super::rtt::PingHistory;
use super::turns::Turns;
use crate::api::error::{Error, Result};
use crate::api::validity::Hint;
use crate::ids::Ticket;
use crate::limits;
use crate::output::Notice;
use crate::support::ordered::Ordered;
use crate::time::{Time, from_millis};
use crate::timers::MembershipTimer;
use crate::wire::{Evidence, MemberRecord, Message, Status};

/// Maximum number of introductions in flight.
pub(crate) const MAX_INTRODUCTIONS: usize = 64;
/// Number of relays that are asked to ping an unresponsive member.
const RELAYS: usize = 3;
/// Number of times that a probe retransmits its PING.
const RETRANSMISSIONS: u32 = 2;
/// The digest of the member table travels with the pings of one probe interval in this many. It is a
/// multiple of [`TURN_AT_REST`], so that there is a ping at rest.
const DIGEST_EVERY: u64 = 2 * TURN_AT_REST;
/// Number of probe intervals after a change of the table in which every ping carries the digest. A
/// member that missed one of many simultaneous changes, as when a hundred nodes start together,
/// then notices it within a second.
const CHANGED_INTERVALS: u32 = 10;
/// Number of probe intervals for which a late acknowledgement is still matched to its ping.
const LATE_INTERVALS: u32 = 8;
/// Maximum number of times that the timeout of an unresponsive member is doubled.
const MAX_DOUBLINGS: u32 = 4;
/// ACKs that are less than their PINGs' interval divided by this number apart count as simultaneous.
const BURST_DIVISOR: u32 = 8;
/// Share of the ping timeout after which a relay sends its NACK.
const NACK_SHARE: f64 = 0.8;
/// At rest, the next member in turn is probed in one probe interval of this many.
const TURN_AT_REST: u64 = 5;

/// Upper bound of a ping's timeout, unless the settings ask for more. A probe takes twice this time
/// at most, and its member is not probed again meanwhile.
const MAX_TIMEOUT: Duration = Duration::from_secs(5);

/// The purpose of a probe.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ProbeKind {
    /// The failure detector probes the next member.
    Periodic,
    /// A bridge checks whether another datacenter is reachable.
    CrossDatacenter,
    /// A member is suspected, and this node checks it as well.
    Confirm,
    /// Checks whether a DEAD member is back, settles a dispute, or asks a member for beacons.
    Reconnect,
    /// Delivers this node's own record.
    Introduction,
    /// Delivers this node's own LEFT.
    Leave,
    /// The application called `ping_node`.
    User {
        /// Identifies the call.
        ticket: Ticket,
        /// When the call times out.
        until: Time,
    },
    /// Another member asked this node to relay a ping.
    Indirect {
        /// The member that asked.
        requester: SocketAddr,
        /// The sequence number of that member's own probe.
        sequence: u32,
        /// Short id of that member if it asks when its own packets last arrived, or 0.
        asker: u32,
    },
    /// Examines a link that may work one way only.
    Link,
}

impl ProbeKind {
    /// Whether a missing response makes the target suspected.
    pub(super) const fn can_raise_suspicion(self) -> bool {
        matches!(self, Self::Periodic | Self::CrossDatacenter | Self::Confirm)
    }

    /// Whether the failure detector starts it in each probe interval.
    pub(super) const fn is_routine(self) -> bool {
        matches!(self, Self::Periodic | Self::CrossDatacenter)
    }

    /// Whether the PING carries this node's own record, and a call waits for the result.
    const fn delivers_record(self) -> bool {
        matches!(self, Self::Introduction | Self::Leave)
    }
}

/// A probe in progress.
#[derive(Clone, Copy, Debug)]
pub(super) struct Probe {
    pub(super) kind: ProbeKind,
    pub(super) target: Option<MemberId>,
    /// Short id of the probed instance, or 0 for any process at the address.
    pub(super) short_id: u32,
    pub(super) address: SocketAddr,
    pub(super) sent: Time,
    /// The time from which the timeouts count. It is earlier than `sent` if a heartbeat was late.
    pub(super) begun: Time,
    pub(super) timeout: Duration,
    /// Number of retransmissions of the PING so far, at most [`RETRANSMISSIONS`].
    pub(super) retransmissions: u32,
    /// Number of relays that were asked.
    pub(super) relays: u32,
    /// Number of NACKs that the relays have sent.
    pub(super) nacks: u32,
    /// Short ids of the relays, or 0. Bit n of `nacked` is set if relay n could not reach the
    /// target.
    pub(super) asked: [u32; RELAYS],
    pub(super) nacked: u8,
    /// What a missing response will mean, as far as the TCP probe has shown.
    pub(super) evidence: Evidence,
    /// Result of the TCP probe, as `why` reports it. Unlike `evidence`, it distinguishes a timeout
    /// (`Silent`) from a missing result (`None`).
    pub(super) hint: Hint,
    /// The target's own host refused the TCP connection; it was not a proxy that closed it.
    pub(super) refused: bool,
    /// The probe was started again after a time in which this node was isolated.
    pub(super) was_restarted: bool,
}

impl Probe {
    fn new(kind: ProbeKind, to: Addressee, now: Time, timeout: Duration) -> Self {
        Self {
            kind,
            target: to.member,
            short_id: to.short_id,
            address: to.address,
            sent: now,
            begun: now,
            timeout,
            retransmissions: 0,
            relays: 0,
            nacks: 0,
            asked: [0; RELAYS],
            nacked: 0,
            evidence: Evidence::Silent,
            hint: Hint::None,
            refused: false,
            was_restarted: false,
        }
    }

    /// Returns the same probe without its progress.
    pub(super) fn restarted(&self, now: Time) -> Self {
        let to = Addressee { member: self.target, short_id: self.short_id, address: self.address };
        Self { was_restarted: true, ..Self::new(self.kind, to, now, self.timeout) }
    }

    /// Returns whether the response to this probe gives no valid round-trip time.
    ///
    /// All repetitions of a ping carry the same sequence number, so a response may belong to any of
    /// them (Karn and Partridge, SIGCOMM 1987). This matters when a member returns after an outage:
    /// the first ping was lost, and the time since then would make all later timeouts for this
    /// member too long.
    pub(super) fn is_ambiguous(&self) -> bool {
        self.kind == ProbeKind::Reconnect && self.retransmissions > 0
    }
}

/// A ping that timed out, kept for late acknowledgements.
#[derive(Clone, Copy, Debug)]
pub(super) struct TimedOutPing {
    pub(super) target: MemberId,
    pub(super) short_id: u32,
    pub(super) sent: Time,
    /// Interval between the ping and its first repetition.
    interval: Duration,
    /// Time of the first acknowledgement that came from the target's own address.
    first_ack_at: Option<Time>,
    /// Whether that acknowledgement promised heartbeats. They have the same sequence number, but no
    /// promise.
    promises_heartbeats: bool,
    /// The ping carried this node's LEFT.
    pub(super) leaves: bool,
}

impl TimedOutPing {
    /// Returns the ping time if this acknowledgement shows that the link is slow.
    ///
    /// A ping that timed out was repeated, so several acknowledgements follow. A slow link delivers
    /// them at the intervals of the pings. A process that was paused sends them all at once when it
    /// resumes, and the time until then says nothing about the next pings.
    fn ping_time(&self, now: Time) -> Option<Duration> {
        let first = self.first_ack_at?;
        let are_spread_out = now.since(first) >= self.interval / BURST_DIVISOR;
        are_spread_out.then(|| first.since(self.sent))
    }
}

/// State of the failure detector.
#[derive(Default)]
pub(super) struct Probing {
    /// The probes in progress, by sequence number.
    pub(super) waiting: Ordered<u32, Probe>,
    /// The probes that have ended but can still get an ACK, by sequence number.
    pub(super) late: Ordered<u32, TimedOutPing>,
    /// Sequence number of the last probe.
    pub(super) sequence: u32,
    /// Number of probe intervals since the start.
    intervals: u64,
    /// The digest at the last probe interval, and the number of intervals in which every ping still
    /// carries it.
    digest: [u8; 16],
    digest_intervals: u32,
    /// Members still to be probed in this round, the next one last.
    pub(super) order: Turns,
    /// The next member on the ring, valid as long as the table has this stamp. Finding it takes a
    /// pass over the whole table.
    pub(super) successor: Option<(u64, Option<MemberId>)>,
    pub(super) flaps: FlapDamping,
    pub(super) blocked: Blocked,
}

impl Probing {
    /// Stores a probe, and returns its sequence number.
    pub(super) fn add(&mut self, probe: Probe) -> u32 {
        self.sequence = self.sequence.wrapping_add(1);
        self.waiting.insert(self.sequence, probe);
        self.sequence
    }
}

/// The node to which a probe goes.
#[derive(Clone, Copy)]
pub(super) struct Addressee {
    pub(super) member: Option<MemberId>,
    /// With 0, any instance at the address may respond.
    pub(super) short_id: u32,
    pub(super) address: SocketAddr,
}

impl Membership {
    /// Starts the probe of one probe interval, alternately in round-robin order and along the ring.
    ///
    /// Round-robin order bounds the time until every member is probed. Probing the next living
    /// member on a ring shortens the longest detection times. Heartbeats of that member make these
    /// probes unnecessary.
    pub(super) fn probe_tick(&mut self, layers: &mut impl Layers, now: Time) {
        let probe_interval = self.probe_interval();
        let next = self.next_interval(layers);
        self.ctx.timers.arm(now + next, MembershipTimer::ProbeInterval);
        self.send_heartbeat(layers, now, next);
        layers.on_event(self, now, MembershipEvent::ProbeInterval { next });
        if self.leaving.is_some() {
            return;
        }
        self.probing.intervals += 1;
        self.watch_digest(now);
        let oldest_kept = now - probe_interval * LATE_INTERVALS;
        self.probing.late.retain(|late| late.sent >= oldest_kept);
        // Even intervals probe along the ring. Odd ones follow the shuffled round, except at rest.
        if self.probing.intervals.is_multiple_of(2) {
            let next = self.successor_on_ring().filter(|id| !self.is_watched(now, *id));
            self.probe_periodically(layers, now, next);
        }
        let is_probe_needed = layers.needs_probe(self, now);
        let is_turn = match self.is_at_rest(layers) {
            true => self.probing.intervals.is_multiple_of(TURN_AT_REST),
            false => !self.probing.intervals.is_multiple_of(2),
        };
        if is_turn || is_probe_needed {
            let next = self.next_in_turn();
            self.probe_periodically(layers, now, next);
        }
        self.probe_across(layers, now);
        self.ping_disputed(layers, now);
        self.update_watch_connections(now);
    }

    /// Returns the configured probe interval.
    pub(super) fn probe_interval(&self) -> Duration {
        from_millis(self.ctx.settings.heartbeat_millis)
    }

    fn probe_periodically(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        target: Option<MemberId>,
    ) {
        if let Some(id) = target {
            self.probe(layers, now, id, ProbeKind::Periodic);
        }
    }

    /// Whether nothing has happened in the cluster for a while, so that fewer probes suffice.
    pub(crate) fn is_at_rest(&self, layers: &impl Layers) -> bool {
        self.is_calm() && layers.allows_rest(self)
    }

    /// Whether membership alone would be [at rest](Self::is_at_rest). Updates travel on PINGs, so
    /// the table must not have changed recently, and no member may be suspected.
    pub(crate) fn is_calm(&self) -> bool {
        let datacenter = self.ctx.settings.datacenter;
        self.near() > 2
            && self.probing.digest_intervals == 0
            && self.awareness.score() == 0
            && self.ctx.members.status_count(Status::Suspected) == 0
            && self.histories.get(&datacenter).is_some_and(PingHistory::is_measured)
    }

    /// Notices a change of the member table. The next PINGs then carry its digest, and exchanges
    /// may follow sooner.
    fn watch_digest(&mut self, now: Time) {
        let digest = self.ctx.members.digest();
        if digest == self.probing.digest {
            self.probing.digest_intervals = self.probing.digest_intervals.saturating_sub(1);
        } else {
            self.probing.digest = digest;
            self.probing.digest_intervals = CHANGED_INTERVALS;
            self.syncs.reset_backoff(now, self.ctx.members.healthy());
        }
    }

    /// Returns the next member in round-robin order. A member with a probe in progress is skipped,
    /// so that many unresponsive members do not delay the others.
    fn next_in_turn(&mut self) -> Option<MemberId> {
        let busy = self.targets_of_probes(ProbeKind::Periodic);
        // First the rest of this round, and then a new one.
        for _ in 0..2 {
            while let Some(id) = self.probing.order.pop() {
                let member = self.ctx.members.get(id).filter(|member| self.is_near(member));
                let is_healthy = member.is_some_and(Member::is_healthy);
                if id != SELF && is_healthy && !busy.contains(&id) {
                    return Some(id);
                }
            }
            let ended = std::mem::take(&mut self.probing.order);
            self.probing.order = self.new_round(ended);
        }
        None
    }

    /// Returns the members that a probe of this kind is in progress for.
    pub(super) fn targets_of_probes(&self, kind: ProbeKind) -> Vec<MemberId> {
        let probes = self.probing.waiting.values().filter(|probe| probe.kind == kind);
        probes.filter_map(|probe| probe.target).collect()
    }

    /// Returns the next member on the ring that is neither suspected nor being probed.
    fn successor_on_ring(&mut self) -> Option<MemberId> {
        let stamp = self.ctx.members.stamp;
        let cached = self
            .probing
            .successor
            .filter(|(cached_stamp, _)| *cached_stamp == stamp)
            .map(|(_, id)| id);
        let next = cached.unwrap_or_else(|| self.nearest_on_ring(|_| true));
        self.probing.successor = Some((stamp, next));
        let is_probed = |id| {
            let mut probes = self.probing.waiting.values();
            probes.any(|probe| probe.kind == ProbeKind::Periodic && probe.target == Some(id))
        };
        next.filter(|id| !is_probed(*id)).or_else(|| self.nearest_on_ring(|id| !is_probed(id)))
    }

    /// Returns the first ALIVE member of this datacenter after this node on the ring that is
    /// `wanted`.
    fn nearest_on_ring(&self, wanted: impl Fn(MemberId) -> bool) -> Option<MemberId> {
        let mine = self.ctx.members.get(SELF)?.ring;
        let alive = self.near_others().filter(|(_, member)| member.status == Status::Alive);
        let alive = alive.filter(|(id, _)| wanted(*id));
        alive.min_by_key(|(_, member)| member.ring.wrapping_sub(mine)).map(|(id, _)| id)
    }

    /// Adds a member to this round at a random position. A member that is listed already keeps its
    /// position; otherwise reports of ever newer instances of one member would make the round
    /// longer and longer.
    pub(super) fn probe_soon(&mut self, id: MemberId) {
        if self.probing.order.contains(id) {
            return;
        }
        let place = self.ctx.below(self.probing.order.len() as u64 + 1);
        self.probing.order.insert(place as usize, id);
    }

    /// Returns the ping times of a datacenter, and creates their entry on first use.
    fn history_of(&mut self, datacenter: u8) -> &mut PingHistory {
        let frontload = from_millis(self.ctx.settings.frontload_millis());
        self.histories.get_or_insert_with(datacenter, || PingHistory::shared(frontload))
    }

    /// Returns the ping timeout of a member. It follows the member's own ping times once there are
    /// enough, and until then those of its datacenter. This node's health score and the member's
    /// failed probes lengthen it.
    pub(crate) fn timeout_of(&mut self, id: Option<MemberId>) -> Duration {
        let member = id.and_then(|id| self.ctx.members.get(id));
        let measured = member.filter(|member| member.history.is_settled());
        let doublings = member
            .map_or(0, |member| u32::from(member.timeouts.saturating_sub(1)).min(MAX_DOUBLINGS));
        let datacenter = member.map_or(self.ctx.settings.datacenter, |member| member.datacenter);
        let millis = match measured {
            Some(member) => member.history.timeout_millis(),
            None => self.history_of(datacenter).timeout_millis(),
        };
        let min_millis = self.ctx.settings.min_ping_time_millis;
        let millis = millis.max(f64::from(min_millis));
        let factor = self.awareness.factor() << doublings;
        let timeout = Duration::from_secs_f64(millis / 1000.0);
        let configured_millis = min_millis.max(self.ctx.settings.frontload_millis());
        (timeout * factor).min(MAX_TIMEOUT.max(from_millis(configured_millis)))
    }

    /// Starts a probe, unless one of the same kind is in progress.
    pub(crate) fn probe(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        id: MemberId,
        kind: ProbeKind,
    ) {
        let Some(member) = self.ctx.members.get(id) else {
            return;
        };
        let (short_id, address) = (member.short_id, member.address());
        let same = |probe: &Probe| probe.short_id == short_id && probe.kind == kind;
        if self.probing.waiting.values().any(same) {
            return;
        }
        if kind.can_raise_suspicion() {
            self.ctx.stats.probes_sent += 1;
        }
        let timeout = self.timeout_of(Some(id));
        let to = Addressee { member: Some(id), short_id, address };
        self.begin_probe(layers, now, to, timeout, kind);
    }

    /// Starts a probe of a member whose heartbeat is late by `late`. Its timeouts count from the
    /// time at which the heartbeat was due.
    pub(super) fn probe_overdue(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        id: MemberId,
        late: Duration,
    ) {
        let last_sequence = self.probing.sequence;
        self.probe(layers, now, id, ProbeKind::Periodic);
        let sequence = self.probing.sequence;
        // If a probe was already in progress, no new one has started.
        if sequence != last_sequence
            && let Some(probe) = self.probing.waiting.get_mut(sequence)
        {
            probe.begun = now - late;
            let next = probe.begun + probe.timeout / 2;
            self.ctx.timers.arm(next.max(now), MembershipTimer::ProbeTimeout(sequence));
        }
    }

    /// Sends the first PING of a probe, and sets its timer.
    pub(super) fn begin_probe(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        to: Addressee,
        timeout: Duration,
        kind: ProbeKind,
    ) {
        // Probes for the application and for other members must not displace the failure
        // detector's, so only they are limited. Its own are bounded by one per member and kind.
        let is_for_others = matches!(kind, ProbeKind::User { .. } | ProbeKind::Indirect { .. });
        if is_for_others && self.probing.waiting.len() >= limits::PROBES_WAITING {
            return;
        }
        let probe = Probe::new(kind, to, now, timeout);
        let sequence = self.probing.add(probe);
        self.send_ping(layers, now, sequence, &probe);
        // A confirmation needs its evidence quickly, so the TCP probe starts immediately.
        if kind == ProbeKind::Confirm {
            self.start_tcp_probe(sequence, &probe);
        }
        self.ctx.timers.arm(now + timeout / 2, MembershipTimer::ProbeTimeout(sequence));
    }

    /// Sends or retransmits the PING of a probe, with the records that suit its kind.
    pub(super) fn send_ping(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        sequence: u32,
        probe: &Probe,
    ) {
        let from = self.ctx.short_id();
        let message = Message::Ping { sequence, from, to: probe.short_id };
        // A suspected or dead member learns of it from each ping, so that it can refute (Lifeguard,
        // Buddy System).
        let accused = probe.target.filter(|id| self.is_accused(*id));
        let first = if probe.kind.delivers_record() { Some(SELF) } else { accused };
        let is_digest_due = self.probing.digest_intervals > 0
            || self.probing.intervals.is_multiple_of(DIGEST_EVERY);
        let digest = probe.kind.is_routine() && is_digest_due;
        // A stranger would use up the transmissions of updates that are meant for members.
        let is_member = probe.target.is_some();
        let mut attached =
            Attachments { first, digest, piggyback: is_member, ..Attachments::default() };
        attached.repeat = self.heartbeat_request(layers, probe);
        attached.watch = self.asks_to_watch(now, probe);
        if let ProbeKind::Indirect { asker, .. } = probe.kind
            && asker != 0
        {
            attached.link = Some(LinkRecord::Query { peer: asker });
        }
        self.send_with(layers, now, probe.address, &message, attached);
    }

    /// Returns whether a member is SUSPECTED or DEAD and must learn of that, in order to refute.
    fn is_accused(&self, id: MemberId) -> bool {
        self.ctx.members.get(id).is_some_and(|member| member.status.is_accusation())
            && !self.is_restored_by_response(id)
    }

    /// Continues a probe. It retransmits the PING after half its timeout, and again after the whole timeout. Most kinds
    /// end after twice the timeout.
    pub(super) fn probe_timer(&mut self, layers: &mut impl Layers, now: Time, sequence: u32) {
        let Some(mut probe) = self.probing.waiting.get(sequence).copied() else {
            return;
        };
        let ends = match probe.kind {
            ProbeKind::User { until, .. } => until,
            ProbeKind::Periodic | ProbeKind::CrossDatacenter | ProbeKind::Link => {
                probe.begun + probe.timeout * 2 + self.mean_ping_of(&probe)
            }
            // No indirect probe: the member that raised the suspicion asked relays already.
            ProbeKind::Confirm => probe.begun + probe.timeout + self.mean_ping_of(&probe),
            ProbeKind::Reconnect
            | ProbeKind::Leave
            | ProbeKind::Introduction
            | ProbeKind::Indirect { .. } => probe.begun + probe.timeout * 2,
        };
        if now >= ends {
            self.probing.waiting.remove(sequence);
            self.end_probe(layers, now, sequence, &probe);
            return;
        }
        if probe.retransmissions < RETRANSMISSIONS {
            self.retransmit_probe(layers, now, sequence, &mut probe);
        }
        self.probing.waiting.insert(sequence, probe);
        let next = if probe.retransmissions < RETRANSMISSIONS {
            probe.begun + probe.timeout
        } else {
            ends
        };
        self.ctx.timers.arm(next.max(now), MembershipTimer::ProbeTimeout(sequence));
    }

    /// Retransmits the PING of a probe. Depending on its kind, it also asks relays and starts the TCP probe.
    fn retransmit_probe(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        sequence: u32,
        probe: &mut Probe,
    ) {
        probe.retransmissions += 1;
        let (is_last, kind) = (probe.retransmissions == RETRANSMISSIONS, probe.kind);
        // These have no TCP probe, which otherwise starts the tunnel.
        if is_last && matches!(kind, ProbeKind::Link | ProbeKind::User { .. }) {
            self.doubt_udp(now, probe.address);
        }
        self.send_ping(layers, now, sequence, probe);
        if is_last && (kind.is_routine() || kind == ProbeKind::Link) {
            self.ask_relays(layers, now, sequence, probe);
        }
        // The TCP probe starts earlier if a call waits for the result.
        let starts_tcp_probe = if is_last { kind.is_routine() } else { kind.delivers_record() };
        if starts_tcp_probe {
            self.start_tcp_probe(sequence, probe);
        }
    }

    /// Returns the mean round-trip time to the target of a probe, or zero if the target is not a member.
    fn mean_ping_of(&self, probe: &Probe) -> Duration {
        probe.target.map_or(Duration::ZERO, |id| self.ctx.members.mean_ping(id))
    }

    /// Asks up to [`RELAYS`] random ALIVE members to ping the target of a probe.
    fn ask_relays(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        sequence: u32,
        probe: &mut Probe,
    ) {
        // A suspected relay may be down itself, and its missing NACK would count against this node.
        let others = self
            .ctx
            .members
            .healthy_others()
            .filter(|(id, member)| Some(*id) != probe.target && member.status == Status::Alive);
        let target_datacenter = probe.target.and_then(|id| self.far_of(id));
        // To reach another datacenter, prefer relays in a third one: they may have a route that
        // this node lacks.
        // The lowest rank is asked first. For a target in this datacenter, that is a relay here.
        let rank = |member: &Member| match target_datacenter {
            Some(target_datacenter) if member.datacenter == target_datacenter => 2,
            Some(_) => u8::from(self.is_near(member)),
            None => u8::from(!self.is_near(member)),
        };
        let mut relays: Vec<_> =
            others.map(|(_, member)| (rank(member), member.short_id, member.address())).collect();
        self.ctx.shuffle(&mut relays);
        relays.sort_by_key(|(rank, ..)| *rank);
        let from = self.ctx.short_id();
        let message =
            Message::PingReq { sequence, from, to: probe.short_id, target: probe.address };
        let link = (probe.kind == ProbeKind::Link).then_some(LinkRecord::Query { peer: from });
        let attached = Attachments { link, piggyback: true, ..Attachments::default() };
        for (place, (_, short_id, relay)) in probe.asked.iter_mut().zip(relays) {
            *place = short_id;
            probe.relays += 1;
            self.ctx.stats.indirect_probes_sent += 1;
            self.send_with(layers, now, relay, &message, attached);
        }
    }

    /// Drops the probes of an instance that has ended, so that reports of ever newer instances
    /// cannot pile up probes.
    pub(super) fn forget_probes(&mut self, id: MemberId) {
        self.disputes.remove(id);
        self.probing.flaps.forget(id);
        self.probing.blocked.forget(id);
        self.tcp_probes.refused.remove(&id);
        // The other kinds run on, because a call, a leave or another member waits for their result.
        let is_obsolete = |probe: &Probe| {
            probe.target == Some(id)
                && (probe.kind.can_raise_suspicion()
                    || matches!(probe.kind, ProbeKind::Reconnect | ProbeKind::Link))
        };
        for (sequence, _) in self.probing.waiting.take_out(is_obsolete) {
            self.ctx.timers.disarm(MembershipTimer::ProbeTimeout(sequence));
        }
    }

    /// Extends the failure detector's probes by the duration of a pause. It also retransmits their
    /// PINGs, because this node would otherwise send nothing meanwhile.
    pub(super) fn extend_own_probes(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        pause: Duration,
    ) {
        for sequence in self.probing.waiting.keys_of(|probe| probe.kind.can_raise_suspicion()) {
            let timer = MembershipTimer::ProbeTimeout(sequence);
            if let Some(probe) = self.probing.waiting.get_mut(sequence)
                && let Some(due) = self.ctx.timers.when(timer)
            {
                probe.begun = probe.begun + pause;
                let probe = *probe;
                self.ctx.timers.arm(due + pause, timer);
                self.send_ping(layers, now, sequence, &probe);
            }
        }
    }

    /// Retransmits the PINGs of the failure detector's probes that only wait for their timeout.
    pub(super) fn repeat_last_pings(&mut self, layers: &mut impl Layers, now: Time) {
        let is_ending = |probe: &Probe| {
            probe.kind.can_raise_suspicion() && probe.retransmissions == RETRANSMISSIONS
        };
        for sequence in self.probing.waiting.keys_of(is_ending) {
            if let Some(probe) = self.probing.waiting.get(sequence).copied() {
                self.send_ping(layers, now, sequence, &probe);
            }
        }
    }

    /// Ends the selected probes without a verdict. Late ACKs to them still count.
    pub(super) fn drop_probes(&mut self, is_selected: impl Fn(&Probe) -> bool) {
        for (sequence, probe) in self.probing.waiting.take_out(is_selected) {
            self.ctx.timers.disarm(MembershipTimer::ProbeTimeout(sequence));
            if let Some(target) = probe.target {
                self.keep_for_late_ack(sequence, target, &probe);
            }
        }
    }
}

impl Membership {
    /// Records that a relay could not reach the target of a probe.
    pub(super) fn handle_nack(&mut self, sequence: u32, relay: u32) {
        self.ctx.stats.nacks_received += 1;
        if let Some(probe) = self.probing.waiting.get_mut(sequence) {
            probe.nacks += 1;
            if let Some(place) = probe.asked.iter().position(|asked| *asked == relay) {
                probe.nacked |= 1 << place;
            }
        }
    }

    /// Responds to a ping. Only a known member gets more than the bare acknowledgement, so that nobody
    /// can make this node send more data to a third party than it received.
    pub(super) fn respond_to_ping(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        Origin { from, known: member, .. }: Origin,
        sequence: u32,
        to: u32,
        link: Option<LinkRecord>,
    ) {
        if to != 0 && to != self.ctx.short_id() {
            // The PING is meant for an earlier instance: report this one.
            let message = Message::Gossip { from: self.ctx.short_id() };
            let attached = Attachments { link, first: Some(SELF), ..Attachments::default() };
            self.send_with(layers, now, from, &message, attached);
            return;
        }
        // Short ids are no secret, so the address must match as well.
        let member = member.filter(|id| self.speaks_at(*id, from));
        let repeat = member.and_then(|id| self.begin_heartbeats(now, id, sequence));
        let watch = member.is_some_and(|id| self.agrees_to_watch(id));
        let attached =
            Attachments { link, repeat, watch, is_response: true, ..Attachments::default() };
        self.send_ack(layers, now, from, sequence, member, attached);
    }

    /// Sends an ACK. A suspected or dead member learns of it from every one, and every member learns
    /// that this node leaves.
    pub(super) fn send_ack(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        to: SocketAddr,
        sequence: u32,
        member: Option<MemberId>,
        attached: Attachments,
    ) {
        let incarnation = self.ctx.members.get(SELF).map_or(0, |me| me.incarnation);
        let message = Message::Ack { sequence, from: self.ctx.short_id(), incarnation };
        let first = match (member, self.leaving.is_some()) {
            (Some(_), true) => Some(SELF),
            (member, _) => member.filter(|id| self.is_accused(*id)),
        };
        let attached = Attachments { first, piggyback: member.is_some(), ..attached };
        self.send_with(layers, now, to, &message, attached);
    }

    /// Handles an ACK: the response to a probe, a heartbeat, a check of a tunnel, or a late
    /// response.
    pub(super) fn handle_ack(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        from: SocketAddr,
        sequence: u32,
        short_id: u32,
        incarnation: u32,
    ) {
        let Some(probe) = self.probing.waiting.get(sequence).copied() else {
            self.tunnels.on_ack(&mut self.ctx, now, sequence);
            match self.on_heartbeat(now, sequence, short_id) {
                Some(id) => self.take_incarnation(layers, now, id, short_id, incarnation),
                None => self.handle_late_ack(layers, now, from, sequence, short_id),
            }
            return;
        };
        if probe.short_id != 0 && probe.short_id != short_id {
            return; // another instance has responded
        }
        self.probing.waiting.remove(sequence);
        self.ctx.timers.disarm(MembershipTimer::ProbeTimeout(sequence));
        self.ctx.timers.disarm(MembershipTimer::Nack(sequence));
        self.ctx.stats.acks_received += 1;
        let round_trip = now.since(probe.sent);
        if let ProbeKind::Indirect { requester, sequence, .. } = probe.kind {
            let message = Message::Ack { sequence, from: short_id, incarnation };
            let link = self.links.relayed_reply();
            let attached = Attachments { link, ..Attachments::default() };
            self.send_with(layers, now, requester, &message, attached);
            return;
        }
        // The member responds, so its earlier probes must not raise a suspicion. One with a long
        // timeout could still run for many seconds.
        self.drop_probes(|other| {
            other.short_id == probe.short_id
                && other.sent < probe.sent
                && other.kind.can_raise_suspicion()
        });
        if let Some(id) = probe.target {
            // The time of a relayed ACK includes the detour.
            let is_measurable = from == probe.address && !probe.is_ambiguous();
            let in_time = self.is_in_time(&probe, round_trip);
            let ping_time = (is_measurable && in_time).then_some(round_trip);
            self.note_response(layers, now, id, short_id, ping_time);
            if is_measurable && !in_time {
                // The ACKs to the retransmitted PINGs will show whether the link is slow.
                self.keep_for_late_ack(sequence, id, &probe);
                if let Some(late) = self.probing.late.get_mut(sequence) {
                    (late.first_ack_at, late.promises_heartbeats) =
                        (Some(now), self.heartbeats.has_promise());
                }
            }
            self.note_path(layers, now, id, &probe, from);
            self.take_incarnation(layers, now, id, short_id, incarnation);
            self.begin_watch(now, id, sequence, short_id);
            self.connect_if_agreed(now, &probe);
        }
        self.complete_probe(layers, now, &probe, short_id, round_trip);
    }

    /// Passes the success of a probe to the component that has started it. `short_id` is that of the responder.
    fn complete_probe(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        probe: &Probe,
        short_id: u32,
        round_trip: Duration,
    ) {
        match probe.kind {
            ProbeKind::Periodic => self.awareness.better(),
            ProbeKind::Introduction => layers.on_event(
                self,
                now,
                MembershipEvent::Introduced { short_id: probe.short_id, failure: None },
            ),
            ProbeKind::Leave => self.on_leave_acknowledged(layers, now, short_id),
            ProbeKind::User { ticket, .. } => {
                let millis = Some(round_trip.as_secs_f64() * 1000.0);
                self.ctx.notices.push_back(Notice::Pong { ticket: ticket.0, millis });
            }
            ProbeKind::CrossDatacenter
            | ProbeKind::Confirm
            | ProbeKind::Reconnect
            | ProbeKind::Link
            | ProbeKind::Indirect { .. } => {}
        }
    }

    /// Returns whether a response came as soon as expected. The time of a later one is measured only
    /// if [`TimedOutPing::ping_time`] confirms it. After failed probes, the timeout is longer than expected.
    fn is_in_time(&self, probe: &Probe, round_trip: Duration) -> bool {
        let min_timeout = from_millis(self.ctx.settings.min_ping_time_millis);
        let member = probe.target.and_then(|id| self.ctx.members.get(id));
        let has_failed = member.is_some_and(|member| member.timeouts > 0);
        round_trip <= min_timeout || (!has_failed && round_trip <= probe.timeout)
    }

    /// Records that a member responded, either itself or through a relay. A relayed response has no
    /// round-trip time.
    fn note_response(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        id: MemberId,
        short_id: u32,
        round_trip: Option<Duration>,
    ) {
        let wall = self.ctx.wall_millis(now);
        let Some(&Member { datacenter, .. }) = self.ctx.members.instance(id, short_id) else {
            return;
        };
        self.ctx.members.update(id, |member| {
            member.heard = now;
            member.timestamp_millis = wall;
            member.timeouts = 0;
            if let Some(time) = round_trip {
                member.note_ping(Some(time));
            }
        });
        if let Some(time) = round_trip {
            self.history_of(datacenter).record(time);
        }
        self.probing.blocked.forget(id);
        self.on_response_across(layers, now, id);
        self.settle_by_response(layers, now, id);
    }

    /// Applies the incarnation in an acknowledgement. A higher one than known shows that the member
    /// has refuted a suspicion.
    fn take_incarnation(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        id: MemberId,
        short_id: u32,
        incarnation: u32,
    ) {
        if let Some(member) = self.ctx.members.instance(id, short_id)
            && member.incarnation < incarnation
            && member.status != Status::Left
        {
            let record =
                MemberRecord { status: Status::Alive, incarnation, source: 0, ..member.record() };
            let source = UpdateSource { reply_to: None, speaker: short_id, gossips: true };
            self.apply_update(layers, now, &record, source);
        }
    }

    /// Keeps a ping that timed out, so that late acknowledgements can be matched. Drops the oldest
    /// one if there are too many.
    pub(super) fn keep_for_late_ack(&mut self, sequence: u32, target: MemberId, probe: &Probe) {
        let max_probes = self.most_probes();
        while self.probing.late.len() >= max_probes && self.probing.late.pop_first().is_some() {}
        let leaves = probe.kind == ProbeKind::Leave;
        let (short_id, sent, interval) = (probe.short_id, probe.sent, probe.timeout / 2);
        let late = TimedOutPing {
            target,
            short_id,
            sent,
            interval,
            first_ack_at: None,
            promises_heartbeats: false,
            leaves,
        };
        self.probing.late.insert(sequence, late);
    }

    /// Handles an ACK to a probe that has ended. The first one shows that the member runs, and a
    /// second one can show that its link is slow.
    fn handle_late_ack(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        from: SocketAddr,
        sequence: u32,
        short_id: u32,
    ) {
        let Some(late) = self.probing.late.remove(sequence) else {
            return;
        };
        if late.short_id != short_id {
            return;
        }
        let is_direct = self.is_direct(late.target, from);
        let promises_heartbeats = self.heartbeats.has_promise();
        if late.first_ack_at.is_some() {
            // A heartbeat repeats the sequence number much later, and would look like a slow link.
            let is_heartbeat = late.promises_heartbeats && !promises_heartbeats;
            match late.ping_time(now).filter(|_| is_direct && !is_heartbeat) {
                Some(time) => self.note_response(layers, now, late.target, short_id, Some(time)),
                None => self.probing.late.insert(sequence, late),
            }
            return;
        }
        // The entry stays for a second ACK. The time of a relayed one would include the detour.
        if is_direct {
            let late = TimedOutPing { first_ack_at: Some(now), promises_heartbeats, ..late };
            self.probing.late.insert(sequence, late);
        }
        self.ctx.stats.acks_late += 1;
        self.note_response(layers, now, late.target, short_id, None);
        if is_direct {
            self.links.on_direct_response(&mut self.ctx, now, late.target);
        }
        if late.leaves {
            self.on_leave_acknowledged(layers, now, short_id);
        }
    }

    /// Pings `target` on behalf of another member.
    pub(super) fn relay_ping(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        kind: ProbeKind,
        short_id: u32,
        target: SocketAddr,
    ) {
        // Only known members, so that nobody can direct this node at a stranger.
        let Some(id) = self.ctx.members.by_address(target) else {
            return;
        };
        // The kind includes the requester and its sequence number, so this finds a duplicate
        // request.
        let is_duplicate = self.probing.waiting.values().any(|probe| probe.kind == kind);
        if is_duplicate || self.probing.waiting.len() >= limits::PROBES_WAITING {
            return;
        }
        self.ctx.stats.indirect_probes_served += 1;
        let timeout = self.timeout_of(Some(id));
        let to = Addressee { member: Some(id), short_id, address: target };
        self.begin_probe(layers, now, to, timeout, kind);
        // The NACK must arrive before the requester's probe ends. The requester does not wait
        // longer if this node is unhealthy or has measured a slow target, so the minimum timeout
        // counts.
        let min_timeout = from_millis(self.ctx.settings.min_ping_time_millis);
        let at = now + min_timeout.min(timeout).mul_f64(NACK_SHARE);
        self.ctx.timers.arm(at, MembershipTimer::Nack(self.probing.sequence));
    }

    /// Tells the requester of a relayed ping that the target has not responded yet.
    pub(super) fn nack_timer(&mut self, layers: &mut impl Layers, now: Time, sequence: u32) {
        let Some(probe) = self.probing.waiting.get(sequence) else {
            return;
        };
        if let ProbeKind::Indirect { requester, sequence, .. } = probe.kind {
            let message = Message::Nack { sequence, from: self.ctx.short_id() };
            self.send_with(layers, now, requester, &message, Attachments::default());
        }
    }

    /// Pings the process that responds at an address.
    pub(crate) fn ping(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        to: SocketAddr,
        ticket: u64,
        timeout: Duration,
    ) -> Result<()> {
        let id = self.ctx.members.by_address(to).filter(|id| *id != SELF);
        let to = Addressee { member: id, short_id: 0, address: to };
        self.begin_ping(layers, now, to, Ticket(ticket), timeout)
    }

    /// Pings a member by its name: another process at the member's address does not respond, a new process of the same
    /// name does.
    pub(crate) fn ping_member(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        node: &str,
        ticket: u64,
        timeout: Duration,
    ) -> Result<()> {
        let id = self.find(node)?;
        let member = self.ctx.members.get(id).ok_or_else(|| self.unknown(node))?;
        let is_address = node.parse::<SocketAddr>().is_ok();
        let to = Addressee {
            member: Some(id).filter(|id| *id != SELF),
            short_id: if is_address { 0 } else { member.short_id },
            address: member.address(),
        };
        self.begin_ping(layers, now, to, Ticket(ticket), timeout)
    }

    /// Starts a ping of the application. [`Notice::Pong`] reports its result.
    fn begin_ping(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        to: Addressee,
        ticket: Ticket,
        timeout: Duration,
    ) -> Result<()> {
        // With keys, a node rejects its own packets as replays.
        if to.member.is_none() && to.address == self.ctx.me().address {
            self.ctx.notices.push_back(Notice::Pong { ticket: ticket.0, millis: Some(0.0) });
            return Ok(());
        }
        if self.probing.waiting.len() >= limits::PROBES_WAITING {
            let text =
                format!("{} pings wait for answers, which is the limit", limits::PROBES_WAITING);
            return Err(Error::busy(text));
        }
        let kind = ProbeKind::User { ticket, until: now + timeout };
        // A call with a short timeout must still retransmit its PING.
        let repeat_after = self.timeout_of(to.member).min(timeout);
        self.begin_probe(layers, now, to, repeat_after, kind);
        Ok(())
    }

    /// Redirects the application's pings of a member to its new instance.
    pub(super) fn repeat_pings(&mut self, now: Time, id: MemberId) {
        let Some((short_id, address)) =
            self.ctx.members.existing(id).map(|member| (member.short_id, member.address()))
        else {
            return;
        };
        // A ping by address has the short id 0, which the new instance accepts as it is.
        let is_ping_by_name = |probe: &Probe| {
            let is_user_ping = matches!(probe.kind, ProbeKind::User { .. });
            is_user_ping && probe.target == Some(id) && probe.short_id != 0
        };
        for (sequence, probe) in self.probing.waiting.take_out(is_ping_by_name) {
            let probe =
                Probe { short_id, address, sent: now, begun: now, retransmissions: 0, ..probe };
            self.probing.waiting.insert(sequence, probe);
            self.ctx.timers.arm(now, MembershipTimer::ProbeTimeout(sequence));
        }
    }
}

/// Health score from which on this node does not confirm suspicions of others (Lifeguard).
const UNHEALTHY_SCORE: u32 = 2;
/// Number of members that are probed together if a whole set of them may have exited.
const SAMPLE_SIZE: usize = 3;

impl Membership {
    /// Handles a probe that has ended without an ACK.
    pub(super) fn end_probe(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        sequence: u32,
        probe: &Probe,
    ) {
        match probe.kind {
            ProbeKind::Periodic | ProbeKind::CrossDatacenter => {
                self.evaluate_failed_probe(layers, now, sequence, probe);
            }
            ProbeKind::Confirm => {
                self.evaluate_failed_probe(layers, now, sequence, probe);
                self.probe_again(now, probe);
            }
            ProbeKind::Reconnect => {
                if let Some(id) = probe.target {
                    self.settle_by_silence(layers, now, id, probe.sent);
                }
            }
            ProbeKind::Indirect { .. } => {}
            // A round without any response says nothing about the link, but a late one still can.
            ProbeKind::Link => {
                if let Some(id) = probe.target {
                    self.keep_for_late_ack(sequence, id, probe);
                }
            }
            ProbeKind::Introduction => layers.on_event(
                self,
                now,
                MembershipEvent::Introduced {
                    short_id: probe.short_id,
                    failure: Some(probe.evidence),
                },
            ),
            ProbeKind::Leave => self.on_leave_unanswered(layers, now, sequence, probe),
            ProbeKind::User { ticket, .. } => {
                if let Some(id) = probe.target {
                    self.ctx.members.update(id, |member| member.note_ping(None));
                }
                self.ctx.notices.push_back(Notice::Pong { ticket: ticket.0, millis: None });
            }
        }
    }

    /// Decides what a failed probe means. It raises a suspicion only if another member was heard
    /// meanwhile, or the target's own host responded; otherwise this node may be isolated.
    fn evaluate_failed_probe(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        sequence: u32,
        probe: &Probe,
    ) {
        let Some(id) = probe.target else { return };
        if self.ctx.members.instance(id, probe.short_id).is_none() {
            return;
        }
        self.ctx.stats.probes_failed += 1;
        if probe.evidence == Evidence::Silent && probe.kind == ProbeKind::Periodic {
            layers.on_event(self, now, MembershipEvent::Silent(id));
        }
        self.keep_for_late_ack(sequence, id, probe);
        self.ctx.members.update(id, |member| {
            member.note_ping(None);
            member.timeouts = member.timeouts.saturating_add(1);
        });
        self.note_unanswered(id, probe.sent);
        if probe.kind == ProbeKind::CrossDatacenter && !self.on_failed_probe_across(id, probe) {
            return;
        }
        if probe.evidence == Evidence::Silent && probe.nacks < probe.relays {
            // A relay that cannot reach the target sends a NACK. If that is missing too, the fault
            // is probably this node's own (Lifeguard).
            self.awareness.worse();
        }
        // An unhealthy node does not confirm suspicions (Lifeguard).
        if probe.kind == ProbeKind::Confirm && self.awareness.score() >= UNHEALTHY_SCORE {
            return;
        }
        if self.is_damped(layers, now, id, probe) {
            return;
        }
        // With two members, no third one could show that this node's network works.
        let is_pair = self.running_members(id) <= 2;
        let has_host_responded = probe.evidence != Evidence::Silent;
        let has_other_responded = self.heard_other_than(id) > probe.sent;
        if is_pair || has_host_responded || has_other_responded {
            self.suspect(layers, now, id, probe.evidence);
            self.note_failure(id, probe);
            if probe.refused {
                self.note_refusal(now, id);
                if !has_other_responded {
                    self.probe_others(layers, now);
                }
            }
        } else if probe.kind == ProbeKind::Periodic {
            self.awareness.worse();
            self.suspect_while_isolated(layers, now, id);
            self.note_failure(id, probe);
        }
    }

    /// Probes a few more members concurrently. If a process has ended and no other member was heard,
    /// others may have ended with it, and one probe per interval would find that out slowly.
    fn probe_others(&mut self, layers: &mut impl Layers, now: Time) {
        let others = self.near_others().filter(|(_, member)| member.status == Status::Alive);
        self.probe_some(layers, now, others.map(|(id, _)| id).collect());
    }

    /// Probes a few of these members, chosen at random.
    pub(super) fn probe_some(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        mut members: Vec<MemberId>,
    ) {
        self.ctx.shuffle(&mut members);
        for id in members.into_iter().take(SAMPLE_SIZE) {
            self.probe(layers, now, id, ProbeKind::Confirm);
        }
    }

    /// Pings members with this node's record, as many as [`MAX_INTRODUCTIONS`] allows.
    /// [`MembershipEvent::Introduced`] reports each result.
    pub(crate) fn introduce_to(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        members: &[MemberId],
    ) {
        if self.hides_name(now) || self.leaving.is_some() {
            return;
        }
        let mut in_flight = self.targets_of_probes(ProbeKind::Introduction);
        for id in members {
            if in_flight.len() < MAX_INTRODUCTIONS && !in_flight.contains(id) {
                in_flight.push(*id);
                self.probe(layers, now, *id, ProbeKind::Introduction);
            }
        }
    }

    pub(crate) fn cancel_introductions(&mut self) {
        self.drop_probes(|probe| probe.kind == ProbeKind::Introduction);
    }

    /// Returns the maximum number of probes: one for each member and kind, and those on behalf of
    /// others.
    pub(crate) fn most_probes(&self) -> usize {
        4 * self.ctx.settings.max_members as usize + limits::PROBES_WAITING + limits::LINKS
    }
}
