//! Leaving the cluster: the node sends LEFT to a few members, which acknowledge it and gossip it.
//!
//! A silent member is replaced by another one. The node does not wait for members that leave too.
//! Until one member has acknowledged, it also waits for its table exchanges, which can add a
//! member.

use std::time::Duration;

use super::Membership;
use super::layers::{Layers, MembershipEvent};
use super::probe::{Addressee, Probe, ProbeKind};
use crate::api::node::NodeStatus;
use crate::membership::members::SELF;
use crate::output::Notice;
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::timers::MembershipTimer;
use crate::wire::{Evidence, Status};

/// Number of members that get the LEFT concurrently.
const FANOUT: usize = 5;
/// Number of acknowledgements that complete the leave, or all members in a smaller cluster.
const ENOUGH_ACKS: usize = 3;
/// Number of attempts, of three datagrams each, after which the node no longer waits for a member.
const MAX_ATTEMPTS: u8 = 3;

/// Upper bound of an attempt's ping timeout. Late acknowledgements count, so slow members do not
/// matter.
const MAX_PING_TIMEOUT: Duration = Duration::from_millis(250);
/// Time for which the node waits for table exchanges, which can add a member that must be told. It equals the
/// time for a silent member. Seeds and stored peers often name hosts that no longer exist.
const SYNC_TIMEOUT: Duration = MAX_PING_TIMEOUT.saturating_mul(2 * MAX_ATTEMPTS as u32);

/// A leave in progress.
#[derive(Debug, Default)]
pub(super) struct Leaving {
    /// The state of each member that was sent the LEFT, by short id: the number of failed attempts,
    /// or `None` after an acknowledgement.
    attempts: SortedMap<u32, Option<u8>>,
    /// Until when the leave waits for table exchanges in progress.
    awaits_syncs_until: Time,
    /// Whether the delivery of messages has used up the timeout. A member that has acknowledged no
    /// message must not delay the announcement too.
    is_late: bool,
    /// Whether [`Notice::Left`] has been emitted.
    done: bool,
}

impl Leaving {
    /// Returns the number of failed attempts, or `None` if the member need not be told again.
    fn failed_attempts(&self, short_id: u32) -> Option<u8> {
        let failed_attempts = self.attempts.get(&short_id).copied().unwrap_or(Some(0));
        failed_attempts.filter(|failed_attempts| *failed_attempts < MAX_ATTEMPTS)
    }

    /// Returns the number of members that have acknowledged the leave.
    fn acknowledgements(&self) -> usize {
        self.attempts.values().filter(|failed_attempts| failed_attempts.is_none()).count()
    }
}

impl Membership {
    /// Sets this node's status to LEFT, and tells a few members. [`Notice::Left`] follows.
    pub(crate) fn begin_leave(&mut self, layers: &mut impl Layers, now: Time, is_late: bool) {
        let incarnation = self.ctx.me().incarnation.saturating_add(1);
        self.set_status(layers, now, SELF, Status::Left, incarnation, 0);
        self.emit_status(layers, now, SELF, NodeStatus::Alive);
        let awaits_syncs_until = now + SYNC_TIMEOUT;
        self.leaving = Some(Leaving { awaits_syncs_until, is_late, ..Leaving::default() });
        self.ctx.timers.arm(awaits_syncs_until, MembershipTimer::Leave);
        self.watch_connections.end();
        layers.on_event(self, now, MembershipEvent::Withdrawn);
        self.enqueue_update(now, SELF);
        self.announce_leaving(layers, now);
    }

    /// Returns whether this node has left, and too few members know it yet.
    pub(crate) fn is_announcing_leave(&self) -> bool {
        self.leaving.as_ref().is_some_and(|leaving| !leaving.done)
    }

    /// Returns whether the status of this node is LEFT.
    pub(crate) const fn has_left(&self) -> bool {
        self.leaving.is_some()
    }

    /// Tells a few members. Called again when a table exchange ends, because the other node then
    /// lists this one as alive.
    pub(super) fn announce_leaving(&mut self, layers: &mut impl Layers, now: Time) {
        self.announce_leaving_to(layers, now, FANOUT);
        self.check_leave_progress(layers, now);
    }

    /// Sends the LEFT to at most `max_count` members that have not acknowledged it, those with the fewest attempts
    /// first. Among equal ones, voters can come first, and then the members of this datacenter.
    fn announce_leaving_to(&mut self, layers: &mut impl Layers, now: Time, max_count: usize) {
        let Some(leaving) = self.leaving.as_ref().filter(|leaving| !leaving.done) else { return };
        let probes = self.probing.waiting.values().filter(|probe| probe.kind == ProbeKind::Leave);
        let in_flight: Vec<_> = probes.map(|probe| probe.short_id).collect();
        let others = self.ctx.members.healthy_others();
        let mut others: Vec<_> = others
            .filter(|(_, other)| !in_flight.contains(&other.short_id))
            .filter_map(|(id, other)| {
                // Voters that leave together must learn of each other before they exit.
                let is_urgent = other.is_lighthouse && layers.may_delay_exit(now);
                let priority =
                    (leaving.failed_attempts(other.short_id)?, !is_urgent, !self.is_near(other));
                Some((priority, id, other.short_id, other.address()))
            })
            .collect();
        // The sort is stable, so members of equal priority stay in random order.
        self.ctx.shuffle(&mut others);
        others.sort_by_key(|(priority, ..)| *priority);
        for (_, id, short_id, address) in others.into_iter().take(max_count) {
            let timeout = self.timeout_of(Some(id)).min(MAX_PING_TIMEOUT);
            let to = Addressee { member: Some(id), short_id, address };
            self.begin_probe(layers, now, to, timeout, ProbeKind::Leave);
        }
    }

    pub(super) fn on_leave_acknowledged(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        short_id: u32,
    ) {
        if let Some(leaving) = &mut self.leaving {
            leaving.attempts.insert(short_id, None);
        }
        self.check_leave_progress(layers, now);
    }

    /// Handles a member that did not acknowledge the leave in time, and tells another one or the
    /// same one again. A late acknowledgement still counts.
    pub(super) fn on_leave_unanswered(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        sequence: u32,
        probe: &Probe,
    ) {
        if let Some(target) = probe.target {
            self.keep_for_late_ack(sequence, target, probe);
        }
        let Some(leaving) = &mut self.leaving else { return };
        if let Some(failed_attempts) =
            leaving.attempts.get_or_insert_with(probe.short_id, || Some(0))
        {
            match probe.evidence {
                // A paused process receives the datagram when it resumes. A connection can also be
                // accepted by a proxy whose process has ended.
                Evidence::Silent | Evidence::Hung => {
                    *failed_attempts = failed_attempts.saturating_add(1);
                }
                Evidence::Gone => *failed_attempts = MAX_ATTEMPTS,
            }
        }
        self.check_leave_progress(layers, now);
        self.announce_leaving_to(layers, now, 1);
    }

    /// Completes the leave if enough members have acknowledged it, or no further acknowledgement is
    /// expected. If all members leave at once, the last ones have no member to wait for.
    pub(crate) fn check_leave_progress(&mut self, layers: &mut impl Layers, now: Time) {
        let Some(leaving) = self.leaving.as_ref().filter(|leaving| !leaving.done) else { return };
        let (acknowledgements, is_late) = (leaving.acknowledgements(), leaving.is_late);
        let awaits_member = self.ctx.members.healthy_others().any(|(_, other)| {
            // A late leave waits only for its first acknowledgement, and for no suspected member.
            let is_worth_waiting =
                !is_late || (acknowledgements == 0 && other.status == Status::Alive);
            leaving.failed_attempts(other.short_id).is_some() && is_worth_waiting
        });
        let awaits_syncs =
            !is_late && self.syncs.any_under_way() && now < leaving.awaits_syncs_until;
        // An exchange can add a member. Once any member has the LEFT, gossip carries it there.
        let expects_no_more = !awaits_member && (acknowledgements > 0 || !awaits_syncs);
        if acknowledgements >= ENOUGH_ACKS || expects_no_more {
            if layers.delays_exit(self, now) {
                return;
            }
            self.leaving = Some(Leaving { done: true, ..Leaving::default() });
            self.ctx.notices.push_back(Notice::Left);
        } else if !self.probing.waiting.values().any(|probe| probe.kind == ProbeKind::Leave) {
            // The remaining members have joined since the last announcement.
            self.announce_leaving_to(layers, now, FANOUT);
        }
    }
}
