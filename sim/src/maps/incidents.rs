//! The faults that aim at the copies of a map.

use std::time::Duration;

use super::LEASE;
use crate::deployments::platform::{Platform, Role};
use crate::deployments::{Kind, Mode};

/// A failover is measured only on a network that has at most this delay, and no loss.
const MEASURED_DELAY: Duration = Duration::from_millis(5);

impl Platform {
    pub(crate) fn kinds_for_maps(&self) -> Vec<Kind> {
        let mut kinds =
            vec![Kind::Rolling, Kind::Rolling, Kind::BlueGreen, Kind::Scale, Kind::RestartAll];
        kinds.extend([
            Kind::Kills,
            Kind::Pauses,
            Kind::KilledPrimary,
            Kind::MixedFaults,
            Kind::MixedFaults,
        ]);
        if self.drawn.mode == Mode::Machine {
            return kinds;
        }
        kinds.extend([Kind::Outage, Kind::SilentPrimary, Kind::BrokenLinks, Kind::LongCut]);
        if self.drawn.mode == Mode::Arbiter {
            kinds.extend([Kind::StoreOutage, Kind::StoreFailover, Kind::LeavesWithoutStore]);
        } else {
            kinds.push(Kind::RollingVoters);
            kinds.extend(self.drawn.changes_by_call.then_some(Kind::VotersByCall));
        }
        kinds
    }

    /// Starts calls, so that the next fault finds them at any stage.
    fn start_burst(&mut self) {
        for node in self.maps.users.keys().copied().collect::<Vec<_>>() {
            self.call_map(node, 1000);
        }
        self.wait_between(Duration::ZERO, self.drawn.delay * 3);
    }

    /// Returns the primary, or sometimes any other process, at a time when calls are in progress.
    pub(crate) fn map_victim(&mut self) -> Option<usize> {
        self.start_burst();
        let members = self.long_lived();
        let any = self.random.pick(&members).copied();
        let primary = self.maps.seen.listed.first().copied();
        primary.filter(|node| members.contains(node) && self.random.chance(600)).or(any)
    }

    /// Ends the primary, and measures the longest call if a backup can take over.
    pub(crate) fn fail_primary(&mut self, kind: Kind) {
        self.start_burst();
        let listed = &self.maps.seen.listed;
        let Some(&primary) = listed.first().filter(|node| self.long_lived().contains(node)) else {
            return;
        };
        let has_decider = self.pods[&primary].role != Role::Voter || self.list.len() > 2;
        let is_fast = self.drawn.loss_permille == 0 && self.drawn.delay <= MEASURED_DELAY;
        let is_measured = listed.len() > 1 && has_decider && is_fast;
        if kind == Kind::SilentPrimary {
            self.world.drop_watches(primary);
            self.world.network.silence(primary, true);
        }
        self.end_process(primary);
        self.maps.seen.longest_call = Duration::ZERO;
        self.start_burst();
        self.wait(Duration::from_secs(11));
        if is_measured {
            let longest = self.maps.seen.longest_call;
            self.maps.failovers.push((kind, longest));
            self.note(format_args!("the longest call took {longest:?}"));
        }
        self.replace(primary);
    }

    /// Cuts some links of one process, in one direction or both.
    fn break_links(&mut self) {
        let Some(node) = self.map_victim() else { return };
        let (permille, directions) = (self.random.between(300, 1400), self.random.below(4));
        let mut others = self.nodes();
        others.retain(|other| *other != node && self.random.chance(permille));
        self.note(format_args!(
            "the links of node {node} to {others:?} get a cut of kind {directions}"
        ));
        for other in others {
            match directions {
                0 => self.world.network.cut_one_way(node, other),
                1 => self.world.network.cut_one_way(other, node),
                _ => self.world.network.partition(&[node], &[other]),
            }
        }
    }

    fn heal(&mut self) {
        self.note("the network heals");
        self.world.network.heal();
        self.world.store.unreachable_from.clear();
    }

    pub(crate) fn interrupt_links(&mut self) {
        self.break_links();
        self.wait_up_to(8000);
        self.heal();
    }

    /// Cuts all listed copies off for about the map's lease, while a new replica waits for the map.
    pub(crate) fn cut_off_copies(&mut self) {
        let listed = self.maps.seen.listed.clone();
        self.note(format_args!("the nodes {listed:?} are cut off"));
        self.create(Role::Replica);
        let others: Vec<_> =
            self.pods.keys().copied().filter(|node| !listed.contains(node)).collect();
        self.world.network.partition(&listed, &others);
        self.world.store.unreachable_from.extend(listed);
        self.wait_between(LEASE * 3 / 4, LEASE * 2);
        self.heal();
    }

    /// Fails over to a standby that lacks the last changes of the record.
    pub(crate) fn fail_store_over(&mut self) {
        self.world.store.replicate();
        [Self::kill, Self::pause, Self::interrupt_links][self.random.place(3)](self);
        self.wait_up_to(4000);
        self.note("the store fails over");
        self.world.store.promote();
        self.create(Role::Replica);
    }

    /// Stops replicas, one by one or together, while most or all nodes cannot reach the store.
    pub(crate) fn leave_without_store(&mut self) {
        let mut nodes = self.nodes();
        nodes.retain(|_| self.random.chance(900));
        self.note(format_args!("the nodes {nodes:?} lose the store"));
        self.world.store.unreachable_from.extend(nodes);
        for _ in 0..self.random.between(1, 4) {
            let most_millis = if self.random.chance(400) { 100 } else { 4000 };
            self.wait_up_to(most_millis);
            if self.random.chance(200) {
                self.break_links();
            }
            if let Some(node) = self.map_victim() {
                self.terminate(node);
                self.create(Role::Replica);
            }
        }
        self.wait_up_to(10_000);
        self.heal();
    }

    /// Causes faults in quick succession, so that they overlap each other and the failovers.
    pub(crate) fn mix_faults(&mut self) {
        for _ in 0..self.random.between(3, 8) {
            match self.random.below(if self.drawn.mode == Mode::Machine { 3 } else { 7 }) {
                0 => self.pause(),
                choice @ (1 | 2) => {
                    let victim =
                        self.map_victim().filter(|node| self.pods[node].role == Role::Replica);
                    let Some(node) = victim else { continue };
                    if choice == 1 {
                        self.remove(node);
                    } else {
                        self.terminate(node);
                    }
                    self.create(Role::Replica);
                }
                3 => self.heal(),
                4 if self.drawn.mode == Mode::Arbiter => {
                    self.note("the store stalls");
                    self.world.store.stalls_until = self.world.now + self.random.up_to(LEASE / 4);
                }
                _ => self.break_links(),
            }
            let most_millis = if self.random.chance(300) { 100 } else { 3000 };
            self.wait_up_to(most_millis);
        }
        self.heal();
    }
}
