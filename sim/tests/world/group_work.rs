//! Work that members of a group share: each key always has a worker, and programs that fail give
//! their keys back.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use crate::steps::Steps;
use crate::support::{listing, millis, plain, seconds};
use seafoam_proto::{Config, GroupEvent};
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

    fn run(&mut self, span: Duration) {
        let end = self.world.now + span;
        while self.world.now < end {
            self.world.run(millis(5));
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

    /// Checks that each of these keys has exactly one worker.
    fn assert_divided(&self, numbers: Range<usize>) {
        for key in &keys(numbers) {
            assert_eq!(self.holders(key).len(), 1, "{key}: {:?}", self.holders(key));
        }
    }
}

#[test]
fn no_key_is_without_a_worker_when_others_start() {
    for seed in 0..20 {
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
    for seed in 0..20 {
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
