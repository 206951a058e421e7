//! The suspicion timeout (Lifeguard, LHA-Suspicion; section IV-B).

use std::time::Duration;

use super::Membership;
use super::datacenters::{BRIDGES, SMALL};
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
pub(super) const LONGEST: Duration = Duration::from_secs(10);

/// Maximum number of witnesses that a suspicion waits for, including the first one.
pub(super) const MOST_WITNESSES: usize = 4;

/// Returns how many confirmations shorten the timeout to its minimum: 3, or fewer in a small
/// cluster.
fn confirmations_wanted(living: usize) -> usize {
    living.saturating_sub(2).min(MOST_WITNESSES - 1)
}

/// Returns the suspicion timeout. It falls from `longest` to `floor` as confirmations arrive, and
/// is multiplied by the node's health factor, up to `longest`.
///
/// `max(F, M - (M - F) ln(c + 1) / ln(K + 1))`, with c of K expected confirmations.
pub(super) fn suspicion_timeout(
    confirmations: usize,
    wanted: usize,
    floor: Duration,
    longest: Duration,
    health_factor: u32,
) -> Duration {
    let longest = longest.max(floor);
    let time = if confirmations >= wanted {
        floor
    } else {
        let share = ((confirmations + 1) as f64).ln() / ((wanted + 1) as f64).ln();
        longest - (longest - floor).mul_f64(share)
    };
    (time.max(floor) * health_factor).min(longest)
}

/// Returns whether a change of the witnesses is worth another round of gossip. One that replaces an equal
/// one in a full set changes no timeout. After an exit it still counts: that timeout is so short that the
/// additional copies speed up the verdict.
fn is_news(earlier: &WitnessSet, later: &WitnessSet) -> bool {
    later.len() > earlier.len()
        || later.count(Evidence::Hung) > earlier.count(Evidence::Hung)
        || later.count(Evidence::Gone) > 0
}

/// A node that has heard no other member for this long assumes that it is isolated. The limit is
/// three probe intervals if that is longer. It must exceed the longest pause between two heartbeats
/// by the duration of an indirect probe.
const MIN_ISOLATION: Duration = Duration::from_millis(1500);
/// From this silence on, an isolated node suspects members that do not answer. The limit is four
/// probe intervals if that is longer.
const MIN_ISOLATED_SUSPICION: Duration = Duration::from_secs(2);
/// Interval at which a postponed decision is checked again.
const RECHECK_INTERVAL: Duration = Duration::from_millis(100);
/// Time before the end of the suspicion timeout at which the suspected member is told again of the
/// suspicion.
const FINAL_SUSPICIONS: Duration = Duration::from_millis(300);
/// Interval between these messages.
const FINAL_INTERVAL: Duration = Duration::from_millis(40);
/// In this last part, every observer tells the suspected member itself, because its refutation
/// would no longer arrive through others in time.
const OWN_SUSPICION: Duration = Duration::from_millis(80);
/// Number of members that probe a suspected member at once to confirm the suspicion. A hash of
/// suspect and observer selects them.
const CONFIRMERS: usize = 5;
/// Number of further groups of that size that probe it later if confirmations are missing.
const ESCALATIONS: u32 = 8;

impl Membership {
    /// Raises or confirms a suspicion after a failed probe of this node.
    pub(super) fn suspect(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        id: MemberId,
        evidence: Evidence,
    ) {
        let me = self.ctx.short_id();
        let witnesses = WitnessSet::from_iter([(me, evidence)]);
        if self.ctx.members.status_of(id) == Some(Status::Alive) {
            self.ctx.stats.suspicions_raised += 1;
        }
        self.merge_suspicion(layers, now, id, witnesses, me);
        self.ctx.members.update_suspicion(id, |held| held.own_failed = true);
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
        if member.status != Status::Alive
            || self.ctx.ran_since(now, self.heard_other_than(id))
                <= MIN_ISOLATED_SUSPICION.max(self.probe_interval() * 4)
        {
            return;
        }
        self.ctx.stats.suspicions_raised += 1;
        let me = self.ctx.short_id();
        let deadline = now + LONGEST;
        self.set_status(layers, now, id, Status::Suspected, incarnation, me);
        let witnesses = WitnessSet::from_iter([(me, Evidence::Silent)]);
        self.note_witnesses(now, id, &witnesses, me);
        let held = Suspicion {
            since: now,
            witnesses,
            own_failed: true,
            deadline,
            private: true,
            claimed: false,
        };
        self.ctx.members.update(id, |member| member.fault_state().suspicion = Some(held));
        self.ctx.timers.arm(deadline, MembershipTimer::Suspicion(id));
        self.emit_status(layers, now, id, NodeStatus::Alive);
    }

    /// Ends a time of isolation, because a member was heard. Withdraws the suspicions that this
    /// node raised alone, and declares nobody dead until the others had time to answer.
    pub(super) fn end_isolation(&mut self, layers: &mut impl Layers, now: Time) {
        self.restart_probes(now);
        self.no_verdict_until = now + self.ctx.settings.suspicion_floor();
        let private = |held: Suspicion| held.private;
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
        let first = |probe: &Probe| probe.kind.judges() && !probe.again;
        let open = self.probing.waiting.values().filter(|probe| first(probe));
        let open: Vec<_> = open.copied().collect();
        self.drop_probes(first);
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
            self.ctx.members.groups.healthy(number) < SMALL && self.datacenters.bridges(number)
        })
    }

    /// Returns how many confirmations a suspicion of this member needs beside the first witness.
    fn confirmations_needed(&self, id: MemberId) -> usize {
        let groups = &self.ctx.members.groups;
        let number =
            self.ctx.members.get(id).map_or(self.ctx.settings.datacenter, |m| m.datacenter);
        let inside = groups.healthy(number);
        if !self.is_split() {
            return confirmations_wanted(self.running_beside(id));
        }
        if inside >= SMALL {
            return confirmations_wanted(inside);
        }
        let outside = groups.iter().filter(|(other, _)| *other != number);
        let outside: usize = outside.map(|(_, group)| group.healthy.min(BRIDGES)).sum();
        confirmations_wanted(inside + outside)
    }

    /// Plans this node's own probe of a suspected member. The five observers with the lowest rank
    /// probe at once, the next five after twice the ping timeout if confirmations are missing, and
    /// so on.
    pub(super) fn plan_confirmation(&mut self, layers: &mut impl Layers, now: Time, id: MemberId) {
        let Some(rank) = self.confirmer_rank(id) else { return };
        let round = (rank / CONFIRMERS) as u32;
        match round {
            0 => self.probe(layers, now, id, ProbeKind::Confirm),
            1..=ESCALATIONS => {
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

    pub(super) fn confirm_timer(&mut self, layers: &mut impl Layers, now: Time, id: MemberId) {
        let held = self.open_suspicion(id);
        let wanted = self.confirmations_needed(id) + 1;
        let judges = self.monitors(id);
        let asks = |held: Suspicion| match held.own_failed {
            true => !judges, // it asks on until others have judged
            false => held.witnesses.len() < wanted,
        };
        if held.is_some_and(asks) {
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
        let mut held = match (member.status, member.suspicion()) {
            (Status::Alive, _) => {
                Suspicion { since: now, deadline: Time::NEVER, ..Suspicion::default() }
            }
            (Status::Suspected, Some(held)) => held,
            (Status::Suspected | Status::Unknown | Status::Dead | Status::Left, _) => return,
        };
        let earlier = held.witnesses;
        let grew = held.witnesses.merge(&witnesses) && is_news(&earlier, &held.witnesses);
        held.private = false;
        if before == NodeStatus::Alive {
            self.set_status(layers, now, id, Status::Suspected, incarnation, source);
        }
        self.note_witnesses(now, id, &witnesses, source);
        if before != NodeStatus::Alive && !grew {
            return;
        }
        self.shorten_suspicion(now, id, &mut held);
        self.ctx.members.update(id, |member| member.fault_state().suspicion = Some(held));
        self.emit_status(layers, now, id, before);
        self.enqueue_update(now, id);
    }

    /// Shortens the timeout of a suspicion if its evidence now allows that.
    fn shorten_suspicion(&mut self, now: Time, id: MemberId, held: &mut Suspicion) {
        let deadline = (held.since + self.suspicion_timeout_of(id, held, 1) - FINAL_SUSPICIONS)
            .max(held.since);
        if deadline < held.deadline {
            held.deadline = deadline;
            self.ctx.timers.arm(deadline.max(now), MembershipTimer::Suspicion(id));
        }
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
        if self.running_beside(id) > MOST_WITNESSES + 1 {
            return; // enough others can confirm
        }
        let others = self.ctx.members.healthy_others().filter(|(other, _)| *other != id);
        let held: Vec<_> =
            others.filter_map(|(id, member)| Some((id, member.suspicion()?))).collect();
        for (id, mut held) in held {
            self.shorten_suspicion(now, id, &mut held);
            self.ctx.members.update_suspicion(id, |stored| stored.deadline = held.deadline);
        }
    }

    fn suspicion_timeout_of(&self, id: MemberId, held: &Suspicion, health_factor: u32) -> Duration {
        let wanted = self.confirmations_needed(id);
        let gone = held.witnesses.count(Evidence::Gone);
        let hung = held.witnesses.count(Evidence::Hung);
        if gone > wanted && hung == 0 {
            // The host's kernel has reported to several witnesses that the process has ended. Only
            // a refutation that is already on its way is waited for.
            return self.ctx.settings.refutation_floor() * health_factor;
        }
        if hung > 0 && gone == 0 {
            return self.ctx.settings.hung_patience();
        }
        let confirmations = held.witnesses.len().saturating_sub(1).min(wanted);
        let floor = self.ctx.settings.suspicion_floor();
        suspicion_timeout(confirmations, wanted, floor, LONGEST, health_factor)
    }

    /// Returns the position at which this node confirms a suspicion. A hash of suspect and observer
    /// gives the same order on every node without coordination.
    fn confirmer_rank(&self, id: MemberId) -> Option<usize> {
        let suspect = self.ctx.members.get(id).filter(|_| self.monitors(id))?;
        if self.far_of(id).is_some() {
            return Some(self.far_rank(suspect));
        }
        let rank = |observer: u32| {
            let key = [suspect.short_id, suspect.incarnation, observer].map(u32::to_le_bytes);
            hash::score(key.as_flattened(), &suspect.identity.name)
        };
        let mine = rank(self.ctx.short_id());
        let others = self.near_others().filter(|(other, _)| *other != id);
        let earlier = others.filter(|(_, other)| rank(other.short_id) < mine);
        // Later positions never probe, so most nodes of a large cluster hash only a few members.
        Some(earlier.take(CONFIRMERS * (ESCALATIONS as usize + 1)).count())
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
        let held = match member.status {
            Status::Dead => {
                // A member of a lost datacenter has died alone meanwhile. In this datacenter, the
                // record can come from a node that was cut off together with this one.
                let is_near = self.is_near(member);
                self.ctx.members.update(id, |member| member.lost &= is_near);
                return;
            }
            Status::Left | Status::Unknown => return,
            Status::Alive => None,
            Status::Suspected => member.suspicion(),
        };
        let incarnation = record.incarnation.max(member.incarnation);
        if held.is_some_and(|held| {
            now.since(held.since) * 2
                >= self.suspicion_timeout_of(id, &held, self.awareness.factor())
        }) {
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
            self.ctx.members.update_suspicion(id, |held| held.claimed = true);
        } else if before == NodeStatus::Alive {
            self.probe(layers, now, id, ProbeKind::Confirm);
        }
    }

    /// Checks a suspicion whose timeout may have ended, and declares the member dead if the
    /// evidence suffices.
    pub(super) fn suspicion_timer(&mut self, layers: &mut impl Layers, now: Time, id: MemberId) {
        let Some(held) = self.open_suspicion(id) else { return };
        let timeout = self.suspicion_timeout_of(id, &held, self.awareness.factor());
        let due = held.since + timeout + self.ctx.paused_since(now, held.since);
        if now < due {
            // The timer was set for an earlier time than the one that now applies.
            if held.deadline <= now {
                let ending = now >= due - FINAL_SUSPICIONS;
                if ending {
                    self.send_final_suspicions(layers, now, id, due);
                }
                // In short steps, because this node's health score, which stretches the timeout,
                // may improve.
                let pause = if ending { FINAL_INTERVAL } else { RECHECK_INTERVAL };
                self.recheck_suspicion(id, due.min(now + pause));
            }
            return;
        }
        if let Some(later) = self.distrust(now, id, &held) {
            self.ctx.stats.verdicts_withheld += 1;
            self.recheck_suspicion(id, later);
            return;
        }
        let wanted = self.confirmations_needed(id) + 1;
        let claimed = held.claimed && !self.monitors(id);
        // While this node is isolated, its own failed probes are no evidence until the isolation
        // timeout has passed.
        let outlived = self.is_isolated_except(now, id)
            && self.ctx.members.get(id).is_some_and(|member| member.timeouts > 0);
        if held.own_failed || claimed || outlived || held.witnesses.len() >= wanted {
            let was_in_doubt = self.may_be_cut_off(now, id, &held);
            self.declare_dead(layers, now, id);
            if was_in_doubt {
                self.withhold_death(id);
            }
        } else if !self.monitors(id) && now < due + LONGEST {
            self.recheck_suspicion(id, due + LONGEST); // those who judge it have not ended yet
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
    fn send_final_suspicions(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        id: MemberId,
        due: Time,
    ) {
        let own = now >= due - OWN_SUSPICION;
        let asks = own || self.confirmer_rank(id).is_some_and(|rank| rank < CONFIRMERS);
        if asks && let Some(to) = self.ctx.members.address_of(id) {
            self.send_update(layers, now, to, id);
        }
    }

    fn recheck_suspicion(&mut self, id: MemberId, at: Time) {
        self.ctx.members.update_suspicion(id, |held| held.deadline = at);
        self.ctx.timers.arm(at, MembershipTimer::Suspicion(id));
    }

    /// Returns until when this node must not declare `id` dead, or `None` if it may.
    fn distrust(&self, now: Time, id: MemberId, held: &Suspicion) -> Option<Time> {
        if self.leaving.is_some() {
            return Some(now + LONGEST); // whoever knows that it left answers it no more
        }
        if now < self.no_verdict_until {
            return Some(self.no_verdict_until);
        }
        // In a cluster of two, no third member could be heard.
        let alone = self.running_beside(id) <= 2;
        let deaf = self.is_isolated_except(now, id);
        let outlived = self.ctx.ran_since(now, held.since) >= self.isolation_timeout(id);
        (deaf && !alone && !outlived).then(|| now + RECHECK_INTERVAL)
    }

    /// Returns whether the only evidence against a member is a silence in which this node has heard
    /// nobody else either, although there were others.
    fn may_be_cut_off(&self, now: Time, id: MemberId, held: &Suspicion) -> bool {
        held.witnesses == WitnessSet::from_iter([(self.ctx.short_id(), Evidence::Silent)])
            && self.is_isolated_except(now, id)
            && (held.private || self.running_beside(id) > 2)
    }

    /// Returns how long an isolated node waits before it declares a member dead. If another host
    /// answered a TCP probe meanwhile, this node's network works, and the longest normal timeout
    /// applies. Otherwise this node is more likely cut off than the last survivor, and the more so
    /// the larger the cluster was.
    pub(super) fn isolation_timeout(&self, id: MemberId) -> Duration {
        let longest = LONGEST.max(self.ctx.settings.suspicion_floor());
        if self.tcp_probes.answered > self.heard_other_than(id) + self.isolation_delay() {
            return longest;
        }
        longest * self.ctx.members.healthy().max(2).ilog2()
    }

    pub(super) fn declare_dead(&mut self, layers: &mut impl Layers, now: Time, id: MemberId) {
        let Some(member) = self.ctx.members.existing(id) else { return };
        let (before, incarnation) = (public_status(member.status), member.incarnation);
        self.ctx.stats.deaths_declared += 1;
        let me = self.ctx.short_id();
        self.set_status(layers, now, id, Status::Dead, incarnation, me);
        self.emit_status(layers, now, id, before);
        self.enqueue_update(now, id);
    }

    /// Reports a member's status.
    pub(crate) fn update_node_status(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        node: &str,
        status: NodeStatus,
    ) -> Result<()> {
        if self.discovery.named.contains_key(node) {
            return self.state_unanswered(layers.admission(), now, node, status);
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
        let times: Vec<_> = (0..=3).map(|c| suspicion_timeout(c, 3, FLOOR, LONGEST, 1)).collect();
        assert_eq!(times[0], LONGEST);
        assert!(times.windows(2).all(|pair| pair[0] > pair[1]), "{times:?}");
        assert_eq!(times[3], FLOOR);
        assert_eq!(suspicion_timeout(9, 3, FLOOR, LONGEST, 1), FLOOR);
    }

    #[test]
    fn two_nodes_have_nobody_to_confirm() {
        assert_eq!(confirmations_wanted(2), 0);
        assert_eq!(confirmations_wanted(0), 0);
        assert_eq!(confirmations_wanted(3), 1);
        assert_eq!(confirmations_wanted(100), 3);
        assert_eq!(suspicion_timeout(0, 0, FLOOR, LONGEST, 1), FLOOR);
    }

    #[test]
    fn a_sick_observer_waits_longer_but_never_beyond_the_longest() {
        assert_eq!(suspicion_timeout(3, 3, FLOOR, LONGEST, 2), FLOOR * 2);
        assert_eq!(suspicion_timeout(3, 3, FLOOR, LONGEST, 9), LONGEST);
    }

    #[test]
    fn a_floor_above_the_longest_wins() {
        let floor = Duration::from_secs(60);
        assert_eq!(suspicion_timeout(0, 3, floor, LONGEST, 1), floor);
    }
}
