//! Exclusive keys on one machine, where the record `leader` has the handover note.
// Safety tests: never retried.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::NodeStatus::Alive;
use seafoam_proto::{Config, GroupEvent};
use seafoam_sim::World;

use crate::steps::Steps;
use crate::support::{millis, seconds, seeds};
use crate::task_calls::{deciding, one_machine};

const KEYS: usize = 40;
/// Much shorter than the lease of [`long_lease`].
const SOON: Duration = millis(500);

fn long_lease() -> Config {
    one_machine().leader_lease_millis(120_000)
}

fn keys() -> impl Iterator<Item = Arc<str>> {
    (0..KEYS).map(|number| format!("key {number}").into())
}

struct Machine {
    world: World,
    /// The group of each worker.
    groups: BTreeMap<usize, u64>,
}

impl Machine {
    /// Starts `idle` members that never use the store, and then a worker, which leads.
    fn new(seed: u64, config: Config, has_wills: bool, idle: usize) -> (Self, usize) {
        let mut world = deciding(seed, config);
        world.share_machines(if has_wills { usize::MAX } else { 0 });
        world.start_many(idle);
        let mut machine = Self { world, groups: BTreeMap::new() };
        let leader = machine.add_worker();
        machine.divide_keys();
        assert_eq!(machine.world.leader(), leader);
        (machine, leader)
    }

    fn add_worker(&mut self) -> usize {
        let seeds: Vec<_> = self.world.running().collect();
        let node = self.world.start(&seeds);
        let group = self.world.call(node, |engine, now| {
            let group = engine.join_group(now, "jobs", false)?;
            engine.share_work_exclusively(now, group, keys().collect(), 1).map(|()| group)
        });
        self.groups.insert(node, group);
        node
    }

    fn keys_of(&self, node: usize) -> BTreeSet<Arc<str>> {
        let fence =
            |key: &str| self.world.engine(node)?.fence(self.world.now, self.groups[&node], key);
        keys().filter(|key| fence(key).is_some()).collect()
    }

    /// Returns the number of keys that have a worker, and checks that none has two.
    fn working(&self) -> usize {
        let all: Vec<_> = self.groups.keys().flat_map(|node| self.keys_of(*node)).collect();
        assert_eq!(all.len(), all.iter().collect::<BTreeSet<_>>().len(), "a key has two workers");
        all.len()
    }

    /// Lets the workers stop removed keys immediately. Returns whether `done` became true in time.
    fn run_until(&mut self, most: Duration, done: impl Fn(&Self) -> bool) -> bool {
        let end = self.world.now + most;
        while self.world.now < end {
            self.world.run(millis(5));
            for seen in std::mem::take(&mut self.world.seen_in_groups) {
                if let GroupEvent::Work { id, .. } = seen.event {
                    self.world.command(seen.by, |engine, now| engine.reply(now, id, Ok([].into())));
                }
            }
            self.working();
            if done(self) {
                return true;
            }
        }
        false
    }

    fn run(&mut self, span: Duration) {
        self.run_until(span, |_| false);
    }

    /// Waits until all keys have a worker, and each running worker has some.
    fn divide_keys(&mut self) {
        let is_divided = |machine: &Self| {
            let mut workers = machine.groups.keys().filter(|node| machine.world.runs(**node));
            machine.working() == KEYS && workers.all(|node| !machine.keys_of(*node).is_empty())
        };
        assert!(self.run_until(seconds(5), is_divided));
    }

    #[track_caller]
    fn assert_keys_move_at_kill(&mut self, victim: usize) {
        assert!(!self.keys_of(victim).is_empty());
        self.world.crash(victim);
        assert!(self.run_until(SOON, |machine| machine.working() == KEYS), "{:?}", self.world);
    }
}

#[test]
fn the_keys_of_a_killed_leader_move_while_its_custodian_is_delayed() {
    for seed in seeds(0..4) {
        let (mut machine, leader) = Machine::new(seed, long_lease(), true, 1);
        machine.add_worker();
        machine.run(seconds(3));
        assert_eq!(machine.world.witness_of(leader), Some(0));
        machine.world.pause(0, seconds(1));
        machine.assert_keys_move_at_kill(leader);
    }
}

#[test]
fn the_keys_of_a_killed_leader_move_although_dormant_members_rank_first() {
    // With that setting, only the will proves the exit.
    for awaits_children in [false, true] {
        let config = long_lease().last_will_awaits_children(awaits_children);
        let (mut machine, leader) = Machine::new(1, config, true, 12);
        machine.add_worker();
        machine.add_worker();
        machine.run(seconds(3));
        machine.assert_keys_move_at_kill(leader);
        machine.assert_keys_move_at_kill(machine.world.leader());
    }
}

#[test]
fn the_keys_of_a_leader_that_has_no_custodian_yet_move() {
    for seed in seeds(0..4) {
        let (mut machine, leader) = Machine::new(seed, long_lease(), true, 0);
        machine.add_worker();
        machine.divide_keys();
        assert_eq!(machine.world.witness_of(leader), None);
        machine.world.crash(leader);
        // No connection watches so new a member, so only a probe notices its exit.
        let is_noticed = |machine: &Machine| {
            machine.world.running().any(|by| machine.world.status(leader, by) != Some(Alive))
        };
        assert!(machine.run_until(seconds(3), is_noticed));
        assert!(machine.run_until(SOON, |machine| machine.working() == KEYS), "seed {seed}");
    }
}

#[test]
fn without_wills_the_keys_move_from_each_killed_leader_to_the_next() {
    let (mut machine, _) = Machine::new(1, long_lease(), false, 0);
    for _ in 0..4 {
        machine.add_worker();
    }
    for _ in 0..4 {
        machine.run(seconds(3));
        machine.assert_keys_move_at_kill(machine.world.leader());
    }
}

#[test]
fn a_process_gets_the_keys_of_a_lone_predecessor_that_was_killed() {
    let (mut machine, leader) = Machine::new(1, long_lease(), false, 0);
    machine.world.crash(leader);
    machine.add_worker();
    machine.divide_keys();
}

#[test]
fn a_worker_gets_no_key_before_the_record_lists_it() {
    let (mut machine, leader) = Machine::new(1, long_lease(), false, 0);
    let successor = machine.add_worker();
    machine.divide_keys();
    machine.world.store().read_only_for.insert(leader);
    let unlisted = machine.add_worker();
    machine.run(seconds(2));
    machine.world.pause(unlisted, seconds(60));
    machine.world.crash(leader);
    assert!(machine.run_until(seconds(20), |machine| machine.keys_of(successor).len() == KEYS));
}

#[test]
fn a_paused_worker_keeps_its_keys_when_the_leader_is_killed() {
    let (mut machine, leader) = Machine::new(1, long_lease(), false, 0);
    let (successor, paused) = (machine.add_worker(), machine.add_worker());
    machine.divide_keys();
    machine.run(seconds(1));
    let kept = machine.keys_of(paused);
    machine.world.pause(paused, seconds(10));
    machine.world.crash(leader);
    machine.run(seconds(9));
    assert_eq!((machine.world.leader(), machine.keys_of(paused)), (successor, kept));
    machine.divide_keys();
}

#[test]
fn a_paused_leader_keeps_its_keys_until_its_permit_expires_and_at_most_for_the_lease() {
    for delay in 0..6 {
        let (mut machine, leader) = Machine::new(delay, one_machine(), false, 0);
        let successor = machine.add_worker();
        machine.run(seconds(3) + millis(100 * delay));
        machine.world.pause(leader, seconds(60));
        let has_all = |machine: &Machine| machine.keys_of(successor).len() == KEYS;
        assert!(machine.run_until(millis(3400), has_all), "{delay}");
    }
}
