//! Probing dead members again, so that the two sides of a healed partition find each other.

use std::time::Duration;

use super::Membership;
use super::layers::Layers;
use super::members::{Member, MemberId};
use super::probe::ProbeKind;
use crate::api::event::Event;
use crate::context::Context;
use crate::time::Time;
use crate::timers::MembershipTimer;
use crate::wire::Status;

/// Delay after a death until the first reconnection probe. It doubles for each further one.
const FIRST_DELAY: Duration = Duration::from_millis(500);
/// Number of these probes. Afterwards, one random dead member is probed per second.
const PLANNED_PROBES: u32 = 4;
/// Factor by which a death counts as older if the process is known to have exited. It cannot return, but
/// a new process without seeds can have its address.
const EXITED_AGE_FACTOR: u32 = 1000;
/// Expected number of members in a datacenter that send each reconnection probe. One is enough,
/// because it tells the others.
const PROBING_MEMBERS: u64 = 10;
/// Interval at which dead members and added addresses are checked.
const INTERVAL: Duration = Duration::from_millis(500);
/// Time without a further return after which the returned members are counted for the `merged`
/// event.
const MERGED_DELAY: Duration = Duration::from_millis(500);

/// State of the attempts to reach dead members.
#[derive(Default)]
pub(super) struct Reconnection {
    /// When a random dead member was last probed.
    last_random_probe: Time,
    /// Number of members that returned from death within a short time, and when the last one did.
    returned: (u32, Time),
}

impl Membership {
    /// Records that a DEAD member has returned as the same instance.
    pub(super) fn note_reconnected(&mut self, now: Time) {
        self.reconnection.returned = (self.reconnection.returned.0 + 1, now);
        self.ctx.timers.arm(now + MERGED_DELAY, MembershipTimer::Merged);
    }

    /// Publishes `merged` if several members returned together: they were not dead, but separated
    /// by a network partition.
    pub(super) fn merged_timer(&mut self, now: Time) {
        let (members, last) = self.reconnection.returned;
        if now >= last + MERGED_DELAY {
            self.reconnection.returned.0 = 0;
            if members > 1 {
                self.ctx.emit(Event::Merged { members });
            }
        }
    }

    /// Plans the probes of a member that has just died.
    pub(super) fn plan_retry(&mut self, now: Time, id: MemberId) {
        self.ctx.members.update(id, |member| member.fault_state().retry_at = now + FIRST_DELAY);
        self.arm_retry(now);
    }

    /// Starts the timer of this module, unless it is running.
    pub(super) fn arm_retry(&mut self, now: Time) {
        self.ctx.timers.arm_once(now + INTERVAL, MembershipTimer::Retry);
    }

    /// Probes the dead members that are due, and contacts added addresses without an answer.
    pub(super) fn retry_tick(&mut self, layers: &mut impl Layers, now: Time) {
        if self.leaving.is_some() {
            return;
        }
        self.reap_dead(layers, now);
        self.find_bridges(now);
        let dead = self.ctx.members.dead().filter(|(_, member)| self.retries(member));
        let dead: Vec<_> = dead.collect();
        let due = dead.iter().filter(|(_, member)| member.retry_at() <= now).map(|(id, _)| *id);
        let due: Vec<_> = due.collect();
        let age =
            |it: &Member| now.since(it.since) * if it.has_exited() { EXITED_AGE_FACTOR } else { 1 };
        let resting = dead.iter().filter(|(_, member)| member.retry_at() == Time::NEVER);
        let resting: Vec<_> = resting.map(|(id, member)| (age(member), *id)).collect();
        let any =
            self.ctx.members.status_count(Status::Dead) > 0 || !self.discovery.named.is_empty();
        for id in due {
            self.ctx.members.update(id, |member| {
                let fault = member.fault_state();
                fault.retries = fault.retries.saturating_add(1);
                fault.retry_at = match u32::from(fault.retries) {
                    PLANNED_PROBES.. => Time::NEVER,
                    retries => now + FIRST_DELAY * (1 << retries),
                };
            });
            if self.tries_again(id) {
                self.probe(layers, now, id, ProbeKind::Reconnect);
            }
        }
        if !resting.is_empty() && now.since(self.reconnection.last_random_probe) >= INTERVAL * 2 {
            self.reconnection.last_random_probe = now;
            // One member of this datacenter, and one of those for which this node is a bridge.
            let (far, near): (Vec<_>, Vec<_>) =
                resting.into_iter().partition(|(_, id)| self.far_of(*id).is_some());
            for mut some in [near, far].into_iter().filter(|some| !some.is_empty()) {
                let rank = draw_rank(&mut self.ctx, some.len());
                let (_, id) = *some.select_nth_unstable(rank).1;
                if self.tries_again(id) {
                    self.probe(layers, now, id, ProbeKind::Reconnect);
                }
            }
        }
        self.retry_named(layers.admission(), now);
        if any {
            self.arm_retry(now);
        }
    }

    /// Decides at random whether this node probes a dead member. Few nodes can do so across
    /// datacenters.
    fn tries_again(&mut self, id: MemberId) -> bool {
        self.far_of(id).is_some() || self.ctx.below(self.near() as u64) < PROBING_MEMBERS
    }
}

/// Selects one of `count` dead members by its rank, the latest death first. Half of the draws are among the
/// first 2, a quarter among the first 8, and so on. Earlier deaths therefore do not delay a merge,
/// however many there are, and each member is still probed now and then.
fn draw_rank(ctx: &mut Context, count: usize) -> usize {
    let mut window = 2;
    while window < count && ctx.below(2) == 0 {
        window *= 4;
    }
    ctx.below(window.min(count) as u64) as usize
}
