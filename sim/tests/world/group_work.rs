//! Work that members of a group share: each key always has a worker, and programs that fail give
//! their keys back.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use crate::steps::Steps;
use crate::support::{listing, millis, plain, seconds, seeds};
use seafoam_proto::{Config, ErrorCode, GroupEvent};
use seafoam_sim::World;

/// The numbers of the keys that the workers usually list.
const KEYS: Range<usize> = 0..40;

/// Programs that share keys. They begin and end their work at once.
struct Workers {
    world: World,
    groups: Vec<u64>,
    work: BTreeMap<usize, BTreeSet<Arc<str>>>,
    /// Programs that refuse each event with new keys, and how often they have done so.
    failing: BTreeMap<usize, usize>,
    /// Programs that do not look for events, or `None` if the simulator reads for all.
    hung: Option<BTreeSet<usize>>,
    read: usize,
    /// Time for which each key had no worker since the last call of `forget`.
    idle: BTreeMap<Arc<str>, Duration>,
    /// Time for which each key had more than one.
    shared: BTreeMap<Arc<str>, Duration>,
}

fn keys(numbers: Range<usize>) -> Vec<Arc<str>> {
    numbers.map(|number| format!("job {number}").into()).collect()
}

impl Workers {
    fn new(seed: u64, config: Config) -> Self {
        Self {
            world: World::new(seed, config),
            groups: Vec::new(),
            work: BTreeMap::new(),
            failing: BTreeMap::new(),
            hung: None,
            read: 0,
            idle: BTreeMap::new(),
            shared: BTreeMap::new(),
        }
    }

    fn start(seed: u64, count: usize) -> Self {
        let mut all = Self::new(seed, plain());
        for _ in 0..count {
            all.add_worker();
        }
        all
    }

    fn add(&mut self) -> usize {
        let node = self.world.start(&[0]);
        self.groups
            .push(self.world.call(node, |engine, now| engine.join_group(now, "jobs", false)));
        node
    }

    fn add_worker(&mut self) {
        let node = self.add();
        self.share(node, keys(KEYS));
    }

    fn leave(&mut self, node: usize) {
        self.world.leave_group(node, self.groups[node]);
        self.work.remove(&node);
    }

    fn share(&mut self, node: usize, keys: Vec<Arc<str>>) {
        let group = self.groups[node];
        self.world.call(node, |engine, now| engine.share_work(now, group, keys, 1));
    }

    fn set_weight(&mut self, node: usize, weight: u8) {
        let group = self.groups[node];
        self.world.call(node, |engine, now| engine.set_group_weight(now, group, weight));
    }

    fn run(&mut self, span: Duration) {
        let end = self.world.now + span;
        while self.world.now < end {
            self.world.run(millis(5));
            for (node, group) in self.groups.iter().enumerate() {
                if self.hung.as_ref().is_some_and(|hung| !hung.contains(&node)) {
                    self.world.command(node, |engine, now| engine.group_alive(now, *group));
                }
            }
            let events: Vec<_> = self.world.seen_in_groups[self.read..].to_vec();
            self.read = self.world.seen_in_groups.len();
            for seen in events {
                let GroupEvent::Work { id, added, removed } = &seen.event else { continue };
                let keys = self.work.entry(seen.by).or_default();
                keys.retain(|key| !removed.contains(key));
                let fails = self.failing.get_mut(&seen.by).filter(|_| !added.is_empty());
                let reply = match fails {
                    Some(count) => {
                        *count += 1;
                        Err("no database")
                    }
                    None => {
                        keys.extend(added.iter().cloned());
                        Ok(Arc::default())
                    }
                };
                self.world.command(seen.by, |engine, now| engine.reply(now, *id, reply));
            }
            for key in keys(0..60) {
                match self.holders(&key).len() {
                    0 => *self.idle.entry(key).or_default() += millis(5),
                    1 => {}
                    _ => *self.shared.entry(key).or_default() += millis(5),
                }
            }
        }
    }

    fn holders(&self, key: &str) -> Vec<usize> {
        let work = self.work.iter().filter(|(_, keys)| keys.contains(key));
        work.map(|(node, _)| *node).filter(|node| self.world.engine(*node).is_some()).collect()
    }

    fn longest_idle(&self, numbers: Range<usize>) -> Duration {
        keys(numbers).iter().filter_map(|key| self.idle.get(key)).max().copied().unwrap_or_default()
    }

    fn forget(&mut self) {
        self.idle.clear();
        self.shared.clear();
    }

    /// Adds a member that only sends.
    fn add_gateway(&mut self) -> usize {
        let node = self.world.start(&[0]);
        let group = self.world.call(node, |engine, now| engine.join_group_for_sending(now, "jobs"));
        self.groups.push(group);
        node
    }

    fn owner(&self, node: usize, key: &str) -> seafoam_proto::Result<Option<Arc<str>>> {
        let engine = self.world.engine(node).unwrap();
        Ok(engine.group_owner_name(self.groups[node], key.as_bytes())?.map(Arc::from))
    }

    /// Checks that `owner` returns the worker of each of these keys, on every member.
    fn assert_owners(&self, numbers: Range<usize>) {
        self.assert_divided(numbers.clone());
        for key in &keys(numbers) {
            let worker = World::address(self.holders(key)[0]).to_string();
            for node in 0..self.groups.len() {
                assert_eq!(
                    self.owner(node, key).unwrap().as_deref(),
                    Some(&*worker),
                    "{key} on {node}"
                );
            }
        }
    }

    /// Checks that each of these keys has exactly one worker.
    fn assert_divided(&self, numbers: Range<usize>) {
        for key in &keys(numbers) {
            assert_eq!(self.holders(key).len(), 1, "{key}: {:?}", self.holders(key));
        }
    }
}

#[test]
fn no_key_is_without_a_worker_when_others_start() {
    for seed in seeds(0..20) {
        let mut all = Workers::start(seed, 3);
        all.run(seconds(5));
        all.assert_divided(KEYS);
        all.forget();
        for pause in [0, 300, 700, 2000] {
            all.add_worker();
            all.run(millis(pause + seed * 10));
        }
        all.run(seconds(4));
        all.assert_divided(KEYS);
        assert_eq!(all.longest_idle(KEYS), Duration::ZERO, "seed {seed}");
        let shared = all.shared.values().max().copied().unwrap_or_default();
        assert!(shared < millis(800), "seed {seed}: two workers for {shared:?}");
    }
}

#[test]
fn processes_that_start_together_begin_with_their_own_keys() {
    for seed in seeds(0..20) {
        let mut all = Workers::new(seed, plain());
        for _ in 0..5 {
            all.add_worker();
            all.run(millis(seed * 9));
        }
        all.run(seconds(4));
        all.assert_divided(KEYS);
        assert_eq!(all.shared, BTreeMap::new(), "seed {seed}");
        assert!(all.longest_idle(KEYS) < millis(2100), "seed {seed}");
    }
}

#[test]
fn the_keys_of_a_lost_worker_move_at_once() {
    let mut all = Workers::start(3, 3);
    all.run(seconds(5));
    all.forget();
    all.leave(2);
    all.run(seconds(2));
    all.assert_divided(KEYS);
    assert!(all.longest_idle(KEYS) < millis(100), "{:?}", all.idle);
    // The only worker leaves when its successor has joined.
    let mut all = Workers::start(4, 1);
    all.run(seconds(5));
    all.add_worker();
    all.run(millis(100));
    all.forget();
    all.leave(0);
    all.run(seconds(2));
    assert!(all.longest_idle(KEYS) < millis(100), "{:?}", all.idle);
}

#[test]
fn a_key_goes_to_a_worker_that_lists_it() {
    let mut all = Workers::start(5, 3);
    all.run(seconds(5));
    all.forget();
    // A new process knows ten more keys, and lacks ten others.
    let node = all.add();
    all.share(node, keys(10..50));
    all.run(seconds(4));
    all.assert_divided(0..50);
    assert_eq!(all.longest_idle(KEYS), Duration::ZERO);
    assert!(keys(40..50).iter().all(|key| all.holders(key) == [node]));
    // The others learn of the new keys one after the other.
    for other in 0..3 {
        all.share(other, keys(10..50));
        all.run(seconds(1));
        all.assert_divided(if other == 2 { 10..50 } else { 0..50 });
    }
    all.run(seconds(1));
    assert!((1..40).contains(&all.work[&node].len()));
}

#[test]
fn the_owner_of_a_key_is_its_worker_on_every_member() {
    for seed in seeds(0..5) {
        let mut all = Workers::new(seed, plain());
        for weight in [1, 2, 4] {
            let node = all.add();
            let group = all.groups[node];
            all.world.call(node, |engine, now| engine.share_work(now, group, keys(KEYS), weight));
        }
        all.add(); // reads, but shares nothing
        all.add_gateway();
        all.run(seconds(5));
        all.assert_owners(KEYS);
        // A worker owns nothing before it has begun.
        let node = all.add();
        all.share(node, keys(10..50));
        all.run(millis(700));
        all.assert_owners(KEYS);
        all.add_gateway();
        all.run(seconds(4));
        all.assert_owners(0..50);
        let unlisted = all.owner(0, "unlisted").unwrap();
        assert!(unlisted.is_some());
        assert!((0..all.groups.len()).all(|node| all.owner(node, "unlisted").unwrap() == unlisted));
        all.share(2, Vec::new());
        all.run(seconds(2));
        all.assert_owners(0..50);
    }
}

#[test]
fn a_change_of_weight_moves_only_keys_of_that_worker_and_owner_follows() {
    // Enough workers for `owner` to use its table.
    let mut all = Workers::start(13, 10);
    all.add_gateway();
    all.run(seconds(6));
    let first = all.work.clone();
    for (weight, expected) in [(20, 20..36), (0, 0..1), (1, 0..12)] {
        all.forget();
        all.set_weight(3, weight);
        all.run(seconds(4));
        all.assert_owners(KEYS);
        assert!(all.longest_idle(KEYS) < millis(500), "{:?}", all.idle);
        let held = all.work.get(&3).cloned().unwrap_or_default();
        assert!(expected.contains(&held.len()), "{weight}: {held:?}");
        for (node, keys) in first.iter().filter(|(node, _)| **node != 3) {
            assert!(keys.difference(&held).all(|key| all.work[node].contains(key)));
        }
    }
    all.work.retain(|_, keys| !keys.is_empty());
    assert_eq!(all.work, first);
}

#[test]
fn readers_own_keys_by_their_weights_even_if_their_tags_are_full() {
    let mut all = Workers::new(14, plain());
    for weight in [0, 1, 3] {
        let node = all.world.start(&[0]);
        let group = all.world.call(node, |engine, now| {
            for number in 0..30 {
                engine.join_group(now, &format!("another-group-{number}"), false)?;
            }
            engine.join_group_with_weight(now, "jobs", false, weight)
        });
        all.groups.push(group);
    }
    let counts = |all: &mut Workers| {
        all.run(seconds(5));
        let mut counts = [0; 3];
        for key in &keys(0..1000) {
            let owner = all.owner(0, key).unwrap().unwrap();
            assert!((1..3).all(|node| all.owner(node, key).unwrap().as_ref() == Some(&owner)));
            counts[(0..3).position(|node| World::address(node).to_string() == *owner).unwrap()] +=
                1;
        }
        counts
    };
    assert!(matches!(counts(&mut all), [0, 200..300, _]));
    all.set_weight(2, 0);
    assert_eq!(counts(&mut all), [0, 1000, 0]);
    all.set_weight(1, 0);
    all.run(seconds(5));
    assert_eq!(all.owner(0, "job 1").unwrap(), None);
}

#[test]
fn an_exclusive_worker_drains_returns_and_is_reported_when_it_hangs() {
    let mut all = Workers::new(15, listing(0..1));
    all.world.give_disks();
    all.world.leave_reading_to_caller();
    all.hung = Some([].into());
    for _ in 0..2 {
        let node = all.add();
        let group = all.groups[node];
        all.world
            .call(node, |engine, now| engine.share_work_exclusively(now, group, keys(KEYS), None));
    }
    all.run(seconds(20));
    let first = all.work.clone();
    assert!(!first[&1].is_empty());
    all.set_weight(1, 0);
    all.run(seconds(10));
    assert_eq!((all.work[&0].len(), all.work[&1].len()), (KEYS.len(), 0));
    all.set_weight(1, 1);
    all.run(seconds(10));
    assert_eq!(all.work, first);
    assert_eq!(all.shared, BTreeMap::new());

    for hung in [vec![1], vec![]] {
        let names: Vec<_> = hung.iter().map(|node| World::address(*node).to_string()).collect();
        all.hung = Some(hung.into_iter().collect());
        all.run(seconds(30));
        for node in 0..2 {
            let stuck = all.world.engine(node).unwrap().stuck_groups();
            assert_eq!(
                stuck.keys().map(ToString::to_string).collect::<Vec<_>>(),
                names,
                "on {node}"
            );
        }
    }
    assert_eq!(all.work, first);
}

#[test]
fn owner_fails_while_keys_are_shared_exclusively() {
    let mut all = Workers::new(10, listing(0..1));
    all.world.give_disks();
    let (worker, gateway) = (all.add(), all.add_gateway());
    let group = all.groups[worker];
    all.world.call(worker, |engine, now| engine.share_work_exclusively(now, group, keys(KEYS), 1));
    all.run(seconds(20));
    for node in [worker, gateway] {
        assert_eq!(all.owner(node, "job 1").unwrap_err().code(), ErrorCode::Conflict);
    }
    all.world.call(worker, |engine, now| engine.share_work_exclusively(now, group, Vec::new(), 1));
    all.run(seconds(5));
    assert_eq!(
        all.owner(gateway, "job 1").unwrap().as_deref(),
        Some(&*World::address(worker).to_string())
    );
}

#[test]
fn a_program_that_stops_reading_loses_its_keys_until_it_reads_again() {
    let mut all = Workers::start(11, 3);
    all.world.leave_reading_to_caller();
    all.hung = Some([].into());
    all.add(); // reads, but shares nothing
    let gateway = all.add_gateway();
    let assert_stuck = |all: &Workers, nodes: &[usize]| {
        let names: Vec<_> = nodes.iter().map(|node| World::address(*node).to_string()).collect();
        for node in 0..all.groups.len() {
            let engine = all.world.engine(node).unwrap();
            let stuck: Vec<_> = engine.stuck_groups().keys().map(ToString::to_string).collect();
            assert_eq!(stuck, names, "on {node}");
            assert_eq!(engine.stats().group_members_stuck, names.len() as u64);
        }
    };
    all.run(seconds(30));
    let before = all.work.clone();
    assert!(!before[&1].is_empty());
    all.hung = Some([1].into());
    all.run(seconds(19));
    assert_eq!(all.work, before);
    assert_stuck(&all, &[]);
    all.run(seconds(7));
    assert!(all.work[&1].is_empty());
    all.assert_owners(KEYS);
    assert_stuck(&all, &[1]);

    all.forget();
    all.hung = Some([].into());
    all.run(seconds(5));
    assert_eq!(all.work, before);
    assert_eq!(all.longest_idle(KEYS), Duration::ZERO);
    all.assert_owners(KEYS);
    assert_stuck(&all, &[]);

    all.hung = Some([0, 1, 2].into());
    all.run(seconds(26));
    assert_stuck(&all, &[0, 1, 2]);
    assert_eq!(all.owner(gateway, "job 1").unwrap(), None);
    all.hung = Some([].into());
    all.run(seconds(5));
    assert_eq!(all.work, before);
}

#[test]
fn a_program_that_shares_nothing_and_stops_reading_is_no_owner_until_it_reads_again() {
    let mut all = Workers::new(13, plain());
    all.world.leave_reading_to_caller();
    let [idle, hanging, never_reading] = [(); 3].map(|()| all.add());
    let gateway = all.add_gateway();
    let names = |nodes: &[usize]| -> BTreeSet<Arc<str>> {
        nodes.iter().map(|node| World::address(*node).to_string().into()).collect()
    };
    let assert_roles = |all: &Workers, owners: &[usize], stuck: &[usize]| {
        for node in 0..all.groups.len() {
            let found = keys(KEYS).into_iter().filter_map(|key| all.owner(node, &key).unwrap());
            assert_eq!(found.collect::<BTreeSet<_>>(), names(owners), "on {node}");
            let found = all.world.engine(node).unwrap().stuck_groups().into_keys();
            assert_eq!(found.collect::<BTreeSet<_>>(), names(stuck), "on {node}");
        }
    };
    all.hung = Some([never_reading].into());
    all.run(seconds(30));
    all.hung = Some([hanging, never_reading, gateway].into());
    all.run(seconds(19));
    assert_roles(&all, &[idle, hanging, never_reading], &[]);
    all.run(seconds(7));
    assert_roles(&all, &[idle, never_reading], &[hanging]);
    all.hung = Some([never_reading].into());
    all.run(seconds(4));
    assert_roles(&all, &[idle, hanging, never_reading], &[]);
}

#[test]
fn without_a_work_timeout_a_program_that_does_not_read_keeps_its_keys() {
    let mut all = Workers::new(12, plain().work_timeout_millis(0_u32));
    all.world.leave_reading_to_caller();
    all.add_worker();
    all.run(seconds(40));
    all.assert_divided(KEYS);
}

#[test]
fn long_lists_that_differ_are_divided_too() {
    let mut all = Workers::new(6, plain());
    let many = |from: usize| (from..from + 100_000).map(|number| format!("{number}").into());
    for from in [0, 0, 10] {
        let node = all.add();
        all.share(node, many(from).collect());
    }
    for _ in 0..4 {
        all.world.run(seconds(1));
    }
    all.run(millis(5));
    let count: usize = all.work.values().map(BTreeSet::len).sum();
    let distinct: BTreeSet<_> = all.work.values().flatten().collect();
    assert_eq!((count, distinct.len()), (100_010, 100_010));
}

#[test]
fn a_program_that_fails_gives_its_keys_back_and_tries_again_later() {
    let mut all = Workers::start(7, 3);
    all.failing.insert(1, 0);
    all.run(seconds(3));
    all.assert_divided(KEYS);
    all.forget();
    all.run(seconds(60));
    assert!((3..=5).contains(&all.failing[&1]), "{:?}", all.failing);
    assert!(all.longest_idle(KEYS) < millis(100), "{:?}", all.idle);
    all.failing.clear();
    all.run(seconds(61));
    all.assert_divided(KEYS);
    assert!(!all.work[&1].is_empty());
}

#[test]
fn a_lone_program_that_fails_tries_again() {
    let mut all = Workers::start(8, 1);
    all.failing.insert(0, 0);
    all.run(seconds(4));
    all.failing.clear();
    all.run(seconds(7));
    all.assert_divided(KEYS);
}

#[test]
fn exclusive_work_goes_to_others_if_a_program_fails() {
    let mut all = Workers::new(9, listing(0..3));
    all.world.give_disks();
    for _ in 0..4 {
        let (node, keys) = (all.add(), keys(KEYS));
        let group = all.groups[node];
        all.world.call(node, |engine, now| engine.share_work_exclusively(now, group, keys, 1));
    }
    all.run(seconds(20));
    all.assert_divided(KEYS);
    all.forget();
    // The program fails when it gets the keys of another one, and loses those that it has.
    all.failing.insert(3, 0);
    all.leave(0);
    all.run(seconds(4));
    assert_eq!(all.failing[&3], 1);
    assert!(all.work[&3].is_empty());
    all.assert_divided(KEYS);
    assert_eq!(all.shared, BTreeMap::new());
    assert!(all.longest_idle(KEYS) < seconds(3), "{:?}", all.idle);
    all.failing.clear();
    all.run(seconds(10));
    all.assert_divided(KEYS);
    assert!(!all.work[&3].is_empty());
}
