//! Suspicions: how they are raised and confirmed, their timeout (Lifeguard, LHA-Suspicion; section
//! IV-B), and the verdict. Also what a node does while it is isolated.

use std::time::Duration;

use super::Membership;
use super::datacenters::{BRIDGES, MIN_SELF_MONITORING};
use super::layers::Layers;
use super::members::suspicion::Suspicion;
use super::members::{MemberId, SELF, public_status};
use super::probe::{Probe, ProbeKind};
use crate::api::error::{Result, invalid};
use crate::api::node::NodeStatus;
use crate::hash;
use crate::time::Time;
use crate::timers::MembershipTimer;
use crate::wire::{Evidence, MemberRecord, Status, WitnessSet};

/// Suspicion timeout without any confirmation, before the health score and the configured minimum
/// are applied.
pub(super) const MAX_SUSPICION: Duration = Duration::from_secs(10);

/// Maximum number of witnesses that a suspicion waits for, including the first one.
pub(super) const MAX_WITNESSES: usize = 4;

/// Returns how many confirmations shorten the timeout to its minimum: 3, or fewer in a small
/// cluster.
fn confirmations_wanted(healthy: usize) -> usize {
    healthy.saturating_sub(2).min(MAX_WITNESSES - 1)
}

/// Returns the suspicion timeout. It falls from `longest` to `floor` as confirmations arrive, and
/// is multiplied by the node's health factor, up to `longest`.
///
/// `max(F, M - (M - F) ln(c + 1) / ln(K + 1))`, with c of K expected confirmations.
pub(super) fn suspicion_timeout(
    confirmations: usize,
    required: usize,
    floor: Duration,
    longest: Duration,
    health_factor: u32,
) -> Duration {
    let longest = longest.max(floor);
    let time = if confirmations >= required {
        floor
    } else {
        let share = ((confirmations + 1) as f64).ln() / ((required + 1) as f64).ln();
        longest - (longest - floor).mul_f64(share)
    };
    (time.max(floor) * health_factor).min(longest)
}

/// Returns whether a change of the witnesses is worth another round of gossip.
///
/// A witness that replaces an equal one in a full set changes no timeout. After an exit it still
/// counts: that timeout is so short that the additional copies speed up the verdict.
fn is_worth_gossiping(earlier: &WitnessSet, later: &WitnessSet) -> bool {
    later.len() > earlier.len()
        || later.count(Evidence::Hung) > earlier.count(Evidence::Hung)
        || later.count(Evidence::Gone) > 0
}

fn single_witness(short_id: u32, evidence: Evidence) -> WitnessSet {
    std::iter::once((short_id, evidence)).collect()
}

/// A node that has heard no other member for this long assumes that it is isolated. The limit is
/// three probe intervals if that is longer. It must exceed the longest pause between two heartbeats
/// by the duration of an indirect probe.
const MIN_ISOLATION: Duration = Duration::from_millis(1500);
/// From this silence on, an isolated node suspects members that do not respond. The limit is four
/// probe intervals if that is longer.
const MIN_ISOLATED_SUSPICION: Duration = Duration::from_secs(2);
/// Interval at which a postponed decision is checked again.
const RECHECK_INTERVAL: Duration = Duration::from_millis(100);
/// Time before the end of the suspicion timeout at which the suspected member is told again of the
/// suspicion.
const REMINDER_PERIOD: Duration = Duration::from_millis(300);
/// Interval between these messages.
const REMINDER_INTERVAL: Duration = Duration::from_millis(40);
/// In this last part, every observer tells the suspected member itself, because its refutation
/// would no longer arrive through others in time.
const LAST_REMINDER_PERIOD: Duration = Duration::from_millis(80);
/// Number of members that probe a suspected member immediately to confirm the suspicion. A hash of
/// suspect and observer selects them.
const CONFIRMERS: usize = 5;
/// Number of further groups of that size that probe it later if confirmations are missing.
const LATER_CONFIRMER_ROUNDS: u32 = 8;

impl Membership {
    /// Raises or confirms a suspicion with this node as a witness. A missing exit mark or a report of
    /// the application counts as a failed probe.
    pub(super) fn suspect(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        id: MemberId,
        evidence: Evidence,
    ) {
        let me = self.ctx.short_id();
        let witnesses = single_witness(me, evidence);
        if self.ctx.members.status_of(id) == Some(Status::Alive) {
            self.ctx.stats.suspicions_raised += 1;
        }
        self.merge_suspicion(layers, now, id, witnesses, me);
        self.ctx.members.update_suspicion(id, |suspicion| suspicion.own_probe_failed = true);
        self.suspicion_timer(layers, now, id);
    }

    /// Raises a suspicion while no other member is heard: this node is isolated, or the only one
    /// left. The suspicion is not gossiped, and the member is declared dead only after the longest
    /// timeout.
    pub(super) fn suspect_while_isolated(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        id: MemberId,
    ) {
        let Some(member) = self.ctx.members.get(id) else { return };
        let incarnation = member.incarnation;
        let silence = self.ctx.ran_since(now, self.heard_other_than(id));
        let min_silence = MIN_ISOLATED_SUSPICION.max(self.probe_interval() * 4);
        // A short silence of all members can be chance, and a suspicion keeps its first deadline.
        if member.status != Status::Alive || silence <= min_silence {
            return;
        }
        self.ctx.stats.suspicions_raised += 1;
        let me = self.ctx.short_id();
        let deadline = now + MAX_SUSPICION;
        self.set_status(layers, now, id, Status::Suspected, incarnation, me);
        let witnesses = single_witness(me, Evidence::Silent);
        self.note_witnesses(now, id, &witnesses, me);
        let suspicion = Suspicion {
            since: now,
            witnesses,
            own_probe_failed: true,
            deadline,
            private: true,
            is_reported_dead: false,
        };
        self.ctx.members.update(id, |member| member.fault_state().suspicion = Some(suspicion));
        self.ctx.timers.arm(deadline, MembershipTimer::Suspicion(id));
        self.emit_status(layers, now, id, NodeStatus::Alive);
    }

    /// Ends a time of isolation, because a member was heard. Withdraws the suspicions that this
    /// node raised alone, and declares nobody dead until the others had time to respond.
    pub(super) fn end_isolation(&mut self, layers: &mut impl Layers, now: Time) {
        self.restart_probes(now);
        self.no_verdict_until = now + self.ctx.settings.suspicion_floor();
        let private = |suspicion: Suspicion| suspicion.private;
        let withdrawn: Vec<_> = self
            .ctx
            .members
            .healthy_others()
            .filter(|(_, member)| member.suspicion().is_some_and(private))
            .map(|(id, member)| (id, member.incarnation))
            .collect();
        for (id, incarnation) in withdrawn {
            self.set_status(layers, now, id, Status::Alive, incarnation, 0);
            self.emit_status(layers, now, id, NodeStatus::Suspected);
            self.probe_soon(id);
        }
    }

    /// Starts the probes again that ran while this node was isolated. Each is restarted only once:
    /// if most other members are dead, this node is isolated again and again, and its probes would
    /// never end.
    fn restart_probes(&mut self, now: Time) {
        self.links.restart();
        let needs_restart =
            |probe: &Probe| probe.kind.can_raise_suspicion() && !probe.was_restarted;
        let open = self.probing.waiting.values().filter(|probe| needs_restart(probe));
        let open: Vec<_> = open.copied().collect();
        self.drop_probes(needs_restart);
        for probe in open {
            let sequence = self.probing.add(probe.restarted(now));
            // Through the timer, so that one received datagram does not trigger many at once.
            self.ctx.timers.arm(now, MembershipTimer::ProbeTimeout(sequence));
        }
    }

    /// Returns the silence after which this node counts as isolated. With a long probe interval,
    /// silence means less.
    pub(super) fn isolation_delay(&self) -> Duration {
        MIN_ISOLATION.max(self.probe_interval() * 3)
    }

    /// Returns whether no member has been heard for a while.
    pub(crate) fn is_isolated(&self, now: Time) -> bool {
        self.is_isolated_except(now, SELF)
    }

    /// Returns whether no member other than `id` has sent anything for a while.
    fn is_isolated_except(&self, now: Time, id: MemberId) -> bool {
        self.ctx.ran_since(now, self.heard_other_than(id)) > self.isolation_delay()
    }

    /// Applies a suspicion that another member reported.
    pub(super) fn learn_suspicion(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        id: MemberId,
        witnesses: WitnessSet,
        source: u32,
    ) {
        let was_alive = self.ctx.members.status_of(id) == Some(Status::Alive);
        if was_alive {
            self.ctx.stats.suspicions_learned += 1;
        }
        self.merge_suspicion(layers, now, id, witnesses, source);
        if was_alive {
            self.plan_confirmation(layers, now, id);
        }
    }

    /// Returns whether this node probes this member, confirms suspicions of it and declares it
    /// dead.
    pub(crate) fn monitors(&self, id: MemberId) -> bool {
        self.far_of(id).is_none_or(|number| {
            self.ctx.members.groups.healthy(number) < MIN_SELF_MONITORING
                && self.datacenters.bridges(number)
        })
    }

    /// Returns how many confirmations a suspicion of this member needs beside the first witness.
    fn confirmations_needed(&self, id: MemberId) -> usize {
        let groups = &self.ctx.members.groups;
        let number = self
            .ctx
            .members
            .get(id)
            .map_or(self.ctx.settings.datacenter, |member| member.datacenter);
        let inside = groups.healthy(number);
        if !self.is_split() {
            return confirmations_wanted(self.running_members(id));
        }
        if inside >= MIN_SELF_MONITORING {
            return confirmations_wanted(inside);
        }
        // A small datacenter has too few witnesses, so the bridges of the others count too.
        let outside = groups.iter().filter(|(other, _)| *other != number);
        let outside: usize = outside.map(|(_, group)| group.healthy.min(BRIDGES)).sum();
        confirmations_wanted(inside + outside)
    }

    /// Plans this node's own probe of a suspected member. The five observers with the lowest rank
    /// probe immediately, the next five after twice the ping timeout if confirmations are missing, and
    /// so on.
    pub(super) fn plan_confirmation(&mut self, layers: &mut impl Layers, now: Time, id: MemberId) {
        let Some(rank) = self.confirmer_rank(id) else { return };
        let round = (rank / CONFIRMERS) as u32;
        match round {
            0 => self.probe(layers, now, id, ProbeKind::Confirm),
            1..=LATER_CONFIRMER_ROUNDS => {
                let at = now + self.timeout_of(Some(id)) * 2 * round;
                self.ctx.timers.arm(at, MembershipTimer::Confirm(id));
            }
            _ => {}
        }
    }

    /// Returns the suspicion of a member that is still SUSPECTED.
    fn open_suspicion(&self, id: MemberId) -> Option<Suspicion> {
        self.ctx.members.get(id).filter(|member| member.status == Status::Suspected)?.suspicion()
    }

    /// Probes a suspected member if its suspicion still needs this node's evidence.
    pub(super) fn confirm_timer(&mut self, layers: &mut impl Layers, now: Time, id: MemberId) {
        let suspicion = self.open_suspicion(id);
        let required = self.confirmations_needed(id) + 1;
        let is_monitored = self.monitors(id);
        let needs_probe = |suspicion: Suspicion| {
            if suspicion.own_probe_failed {
                // A node that does not monitor the member probes on until its datacenter decides.
                !is_monitored
            } else {
                suspicion.witnesses.len() < required
            }
        };
        if suspicion.is_some_and(needs_probe) {
            self.probe(layers, now, id, ProbeKind::Confirm);
        }
    }

    /// Adds witnesses to the suspicion of a member, and gossips it if its evidence has grown.
    fn merge_suspicion(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        id: MemberId,
        witnesses: WitnessSet,
        source: u32,
    ) {
        let Some(member) = self.ctx.members.existing(id) else { return };
        let before = public_status(member.status);
        let incarnation = member.incarnation;
        let mut suspicion = match (member.status, member.suspicion()) {
            (Status::Alive, _) => {
                Suspicion { since: now, deadline: Time::NEVER, ..Suspicion::default() }
            }
            (Status::Suspected, Some(suspicion)) => suspicion,
            (Status::Suspected | Status::Unknown | Status::Dead | Status::Left, _) => return,
        };
        let earlier = suspicion.witnesses;
        let has_more_evidence = suspicion.witnesses.merge(&witnesses)
            && is_worth_gossiping(&earlier, &suspicion.witnesses);
        // A report of another member, or a probe outside of isolation, makes the suspicion public.
        suspicion.private = false;
        if before == NodeStatus::Alive {
            self.set_status(layers, now, id, Status::Suspected, incarnation, source);
        }
        self.note_witnesses(now, id, &witnesses, source);
        if before != NodeStatus::Alive && !has_more_evidence {
            return;
        }
        self.shorten_suspicion(now, id, &mut suspicion);
        self.ctx.members.update(id, |member| member.fault_state().suspicion = Some(suspicion));
        self.emit_status(layers, now, id, before);
        self.enqueue_update(now, id);
    }

    /// Shortens the timeout of a suspicion if its evidence now allows that.
    fn shorten_suspicion(&mut self, now: Time, id: MemberId, suspicion: &mut Suspicion) {
        // The timer fires at the earliest possible time: without the health factor, which can fall,
        // and in time for the final messages. `suspicion_timer` checks the real timeout.
        let timeout = self.suspicion_timeout_of(id, suspicion, 1);
        let deadline = (suspicion.since + timeout - REMINDER_PERIOD).max(suspicion.since);
        if deadline < suspicion.deadline {
            suspicion.deadline = deadline;
            self.ctx.timers.arm(deadline.max(now), MembershipTimer::Suspicion(id));
        }
    }

    /// Counts the timeout of a suspicion from an earlier time.
    pub(super) fn backdate_suspicion(&mut self, now: Time, id: MemberId, since: Time) {
        let Some(mut suspicion) = self.open_suspicion(id) else { return };
        suspicion.since = suspicion.since.min(since);
        self.shorten_suspicion(now, id, &mut suspicion);
        self.ctx.members.update_suspicion(id, |stored| *stored = suspicion);
    }

    /// Notes that the host of a suspected member refused a TCP connection of this node. That
    /// process has ended and cannot confirm other suspicions, so in a small cluster their timeouts
    /// may become shorter.
    pub(super) fn note_refusal(&mut self, now: Time, id: MemberId) {
        if self.ctx.members.status_of(id) != Some(Status::Suspected)
            || !self.tcp_probes.refused.insert(id)
        {
            return;
        }
        if self.running_members(id) > MAX_WITNESSES + 1 {
            return; // enough others can confirm
        }
        let others = self.ctx.members.healthy_others().filter(|(other, _)| *other != id);
        let suspicions: Vec<_> =
            others.filter_map(|(id, member)| Some((id, member.suspicion()?))).collect();
        for (id, mut suspicion) in suspicions {
            self.shorten_suspicion(now, id, &mut suspicion);
            self.ctx.members.update_suspicion(id, |stored| stored.deadline = suspicion.deadline);
        }
    }

    /// Returns the timeout of a suspicion, which depends on what the TCP probes of its witnesses
    /// have found.
    fn suspicion_timeout_of(
        &self,
        id: MemberId,
        suspicion: &Suspicion,
        health_factor: u32,
    ) -> Duration {
        let required = self.confirmations_needed(id);
        let gone = suspicion.witnesses.count(Evidence::Gone);
        let hung = suspicion.witnesses.count(Evidence::Hung);
        // Witnesses that contradict each other leave the ordinary timeout.
        if gone > required && hung == 0 {
            // The host's kernel has reported to several witnesses that the process has ended. Only
            // a refutation that is already on its way is waited for.
            return self.ctx.settings.refutation_floor() * health_factor;
        }
        // The process exists, and is probably paused.
        if hung > 0 && gone == 0 {
            return self.ctx.settings.hung_patience();
        }
        let confirmations = suspicion.witnesses.len().saturating_sub(1).min(required);
        let floor = self.ctx.settings.suspicion_floor();
        suspicion_timeout(confirmations, required, floor, MAX_SUSPICION, health_factor)
    }

    /// Returns the position at which this node confirms a suspicion. A hash of suspect and observer
    /// gives the same order on every node without coordination. Returns `None` if this node does
    /// not monitor the member.
    fn confirmer_rank(&self, id: MemberId) -> Option<usize> {
        let suspect = self.ctx.members.get(id).filter(|_| self.monitors(id))?;
        if self.far_of(id).is_some() {
            return Some(self.remote_confirmer_rank(suspect));
        }
        let rank = |observer: u32| {
            let key = [suspect.short_id, suspect.incarnation, observer].map(u32::to_le_bytes);
            hash::score(key.as_flattened(), &suspect.identity.name)
        };
        let mine = rank(self.ctx.short_id());
        let others = self.near_others().filter(|(other, _)| *other != id);
        let earlier = others.filter(|(_, other)| rank(other.short_id) < mine);
        // Later positions never probe, so most nodes of a large cluster hash only a few members.
        Some(earlier.take(CONFIRMERS * (LATER_CONFIRMER_ROUNDS as usize + 1)).count())
    }

    /// Applies a DEAD record of another member. It is accepted if this node has suspected the
    /// member for at least half the timeout; otherwise this node checks the member itself.
    pub(super) fn apply_death(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        id: MemberId,
        record: &MemberRecord,
    ) {
        let Some(member) = self.ctx.members.existing(id) else { return };
        let before = public_status(member.status);
        let suspicion = match member.status {
            Status::Dead => {
                // A member of a lost datacenter has died alone meanwhile. Other private deaths stay
                // private, because the record can come from a node that was cut off with this one.
                if self.is_lost_with_datacenter(id) {
                    self.ctx.members.update(id, |member| member.lost = false);
                }
                return;
            }
            Status::Left | Status::Unknown => return,
            Status::Alive => None,
            Status::Suspected => member.suspicion(),
        };
        let incarnation = record.incarnation.max(member.incarnation);
        // One faulty observer must not remove a member before it had time to refute.
        let has_suspected_long_enough = suspicion.is_some_and(|suspicion| {
            now.since(suspicion.since) * 2
                >= self.suspicion_timeout_of(id, &suspicion, self.awareness.factor())
        });
        if has_suspected_long_enough {
            self.ctx.stats.deaths_learned += 1;
            self.set_status(layers, now, id, Status::Dead, incarnation, record.source);
            self.emit_status(layers, now, id, before);
            self.enqueue_update(now, id);
            return;
        }
        self.ctx.members.update(id, |member| member.incarnation = incarnation);
        self.exit_marks.recheck(id);
        self.learn_suspicion(layers, now, id, record.witnesses, record.source);
        if !self.monitors(id) {
            // Its own datacenter decides.
            self.ctx.members.update_suspicion(id, |suspicion| suspicion.is_reported_dead = true);
        } else if before == NodeStatus::Alive {
            // The timeout has ended elsewhere, so this node probes regardless of its rank.
            self.probe(layers, now, id, ProbeKind::Confirm);
        }
    }

    /// Checks a suspicion whose timeout may have ended. Shortly before the end, it sends the suspicion to the member
    /// again.
    pub(super) fn suspicion_timer(&mut self, layers: &mut impl Layers, now: Time, id: MemberId) {
        let Some(suspicion) = self.open_suspicion(id) else { return };
        let timeout = self.suspicion_timeout_of(id, &suspicion, self.awareness.factor());
        let due = suspicion.since + timeout + self.ctx.paused_since(now, suspicion.since);
        if now < due {
            // The timer was set for an earlier time than the one that now applies.
            if suspicion.deadline <= now {
                let is_ending = now >= due - REMINDER_PERIOD;
                if is_ending {
                    self.send_reminder(layers, now, id, due);
                }
                // In short steps, because this node's health score, which stretches the timeout,
                // may improve.
                let pause = if is_ending { REMINDER_INTERVAL } else { RECHECK_INTERVAL };
                self.recheck_suspicion(id, due.min(now + pause));
            }
            return;
        }
        if let Some(later) = self.postponed_until(now, id, &suspicion) {
            self.ctx.stats.verdicts_withheld += 1;
            self.recheck_suspicion(id, later);
            return;
        }
        self.decide_suspicion(layers, now, id, &suspicion, due);
    }

    /// Handles a suspicion whose timeout has ended at `due`. Declares the member dead if the evidence suffices, and
    /// otherwise schedules another check.
    fn decide_suspicion(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        id: MemberId,
        suspicion: &Suspicion,
        due: Time,
    ) {
        let required = self.confirmations_needed(id) + 1;
        // For a member that this node does not monitor, the verdict of its own datacenter suffices.
        let is_decided_elsewhere = suspicion.is_reported_dead && !self.monitors(id);
        // An isolated node gets no confirmations, so its earlier failed probes suffice. With more than
        // two members, `postponed_until` has made it wait for the isolation timeout.
        let has_failed_in_isolation = self.is_isolated_except(now, id)
            && self.ctx.members.get(id).is_some_and(|member| member.timeouts > 0);
        let is_confirmed = suspicion.witnesses.len() >= required;
        if suspicion.own_probe_failed
            || is_decided_elsewhere
            || has_failed_in_isolation
            || is_confirmed
        {
            let was_in_doubt = self.may_be_cut_off(now, id, suspicion);
            self.declare_dead(layers, now, id);
            // The end of an isolation recalls only the members of this datacenter.
            if was_in_doubt && self.far_of(id).is_none() {
                self.withhold_death(id); // this node may be the one that is cut off
            }
        } else if !self.monitors(id) && now < due + MAX_SUSPICION {
            self.recheck_suspicion(id, due + MAX_SUSPICION); // its own datacenter has not decided yet
        } else {
            // No member is declared dead on the report of others alone: this node probes it first.
            self.probe(layers, now, id, ProbeKind::Confirm);
            self.recheck_suspicion(id, now + RECHECK_INTERVAL);
        }
    }

    /// Tells the suspected member of the suspicion again, shortly before the timeout. A member that
    /// resumes in the last moment can then still refute it. The five observers with the lowest rank
    /// begin, and at the very end every observer sends its own message, because a refutation
    /// through others would arrive too late.
    fn send_reminder(&mut self, layers: &mut impl Layers, now: Time, id: MemberId, due: Time) {
        let is_last_moment = now >= due - LAST_REMINDER_PERIOD;
        let must_send =
            is_last_moment || self.confirmer_rank(id).is_some_and(|rank| rank < CONFIRMERS);
        if must_send && let Some(to) = self.ctx.members.address_of(id) {
            self.send_update(layers, now, to, id);
        }
    }

    /// Schedules the next check of a suspicion.
    fn recheck_suspicion(&mut self, id: MemberId, at: Time) {
        self.ctx.members.update_suspicion(id, |suspicion| suspicion.deadline = at);
        self.ctx.timers.arm(at, MembershipTimer::Suspicion(id));
    }

    /// Returns until when this node must not declare `id` dead, or `None` if it may.
    fn postponed_until(&self, now: Time, id: MemberId, suspicion: &Suspicion) -> Option<Time> {
        if self.leaving.is_some() {
            // Members that have this node's LEFT no longer respond, so their silence proves nothing.
            return Some(now + MAX_SUSPICION);
        }
        if now < self.no_verdict_until {
            return Some(self.no_verdict_until);
        }
        // In a cluster of two, no third member could be heard.
        let is_pair = self.running_members(id) <= 2;
        let is_isolated = self.is_isolated_except(now, id);
        let has_waited = self.ctx.ran_since(now, suspicion.since) >= self.isolation_timeout(id);
        (is_isolated && !is_pair && !has_waited).then(|| now + RECHECK_INTERVAL)
    }

    /// Returns whether this node's own isolation can explain a suspicion: it is the only witness,
    /// the member's host was silent, and so were all other members.
    fn may_be_cut_off(&self, now: Time, id: MemberId, suspicion: &Suspicion) -> bool {
        suspicion.witnesses == single_witness(self.ctx.short_id(), Evidence::Silent)
            && self.is_isolated_except(now, id)
            && (suspicion.private || self.running_members(id) > 2)
    }

    /// Returns how long an isolated node waits before it declares a member dead. If another host
    /// responded to a TCP probe meanwhile, this node's network works, and the longest normal timeout
    /// applies. Otherwise this node is more likely cut off than the last survivor, and the more so
    /// the larger the cluster was.
    pub(super) fn isolation_timeout(&self, id: MemberId) -> Duration {
        let longest = MAX_SUSPICION.max(self.ctx.settings.suspicion_floor());
        if self.tcp_probes.answered > self.heard_other_than(id) + self.isolation_delay() {
            return longest;
        }
        longest * self.ctx.members.healthy().max(2).ilog2()
    }

    /// Sets a member to DEAD on this node's own authority, emits the event and gossips the record.
    pub(super) fn declare_dead(&mut self, layers: &mut impl Layers, now: Time, id: MemberId) {
        let Some(member) = self.ctx.members.existing(id) else { return };
        let (before, incarnation) = (public_status(member.status), member.incarnation);
        self.ctx.stats.deaths_declared += 1;
        let me = self.ctx.short_id();
        self.set_status(layers, now, id, Status::Dead, incarnation, me);
        self.emit_status(layers, now, id, before);
        self.enqueue_update(now, id);
    }

    /// Applies a status that the application reports for a member. It only starts a probe or a
    /// suspicion, which the member can refute.
    pub(crate) fn update_node_status(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        node: &str,
        status: NodeStatus,
    ) -> Result<()> {
        // The application has added this node, but it has not responded yet, so it is no member.
        if self.discovery.named.contains_key(node) {
            return self.update_unanswered_node(layers.admission(), now, node, status);
        }
        let id = self.find(node)?;
        if id == SELF {
            return Err(invalid(
                "the status of the local node cannot be set: it is alive until it leaves",
            ));
        }
        match status {
            NodeStatus::Alive => self.probe(layers, now, id, ProbeKind::Periodic),
            NodeStatus::Suspected | NodeStatus::Dead => {
                // DEAD is treated like SUSPECTED, so that the member has time to refute.
                self.suspect(layers, now, id, Evidence::Silent);
                self.probe(layers, now, id, ProbeKind::Confirm);
            }
            NodeStatus::Unknown | NodeStatus::Left => {
                return Err(invalid(format!(
                    "status = {status} is refused: it takes alive, suspected or dead"
                )));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FLOOR: Duration = Duration::from_millis(1200);

    #[test]
    fn patience_falls_with_each_confirmation_to_the_floor() {
        let times: Vec<_> =
            (0..=3).map(|c| suspicion_timeout(c, 3, FLOOR, MAX_SUSPICION, 1)).collect();
        assert_eq!(times[0], MAX_SUSPICION);
        assert!(times.windows(2).all(|pair| pair[0] > pair[1]), "{times:?}");
        assert_eq!(times[3], FLOOR);
        assert_eq!(suspicion_timeout(9, 3, FLOOR, MAX_SUSPICION, 1), FLOOR);
    }

    #[test]
    fn two_nodes_have_nobody_to_confirm() {
        assert_eq!(confirmations_wanted(2), 0);
        assert_eq!(confirmations_wanted(0), 0);
        assert_eq!(confirmations_wanted(3), 1);
        assert_eq!(confirmations_wanted(100), 3);
        assert_eq!(suspicion_timeout(0, 0, FLOOR, MAX_SUSPICION, 1), FLOOR);
    }

    #[test]
    fn a_sick_observer_waits_longer_but_never_beyond_the_longest() {
        assert_eq!(suspicion_timeout(3, 3, FLOOR, MAX_SUSPICION, 2), FLOOR * 2);
        assert_eq!(suspicion_timeout(3, 3, FLOOR, MAX_SUSPICION, 9), MAX_SUSPICION);
    }

    #[test]
    fn a_floor_above_the_longest_wins() {
        let floor = Duration::from_secs(60);
        assert_eq!(suspicion_timeout(0, 3, floor, MAX_SUSPICION, 1), floor);
    }
}
