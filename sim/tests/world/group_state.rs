//! The state that members of a group share: newcomers get it, and no rollout loses it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use crate::reachability::CUTS;
use crate::steps::Steps;
use crate::support::{millis, name_of, plain, seconds, seeds, seeds_of_kinds};
use seafoam_proto::{GroupEvent, Notice};
use seafoam_sim::Sending;
use seafoam_sim::{Delay, Random, World};

/// Programs whose state is a set of numbers. They learn of new ones by messages.
struct Programs {
    world: World,
    groups: Vec<u64>,
    states: Vec<BTreeSet<u16>>,
    /// Time that each program needs for its state.
    slowness: BTreeMap<usize, Duration>,
    /// Replies that are due later: node, id of the event, and whether its state is wanted.
    later: Vec<(Duration, usize, u64, bool)>,
    /// The nodes that have the state of the group, with the time at which they got it.
    current: BTreeMap<usize, Duration>,
    /// The exchanges so far: the member that began and the other one.
    exchanges: Vec<(String, usize)>,
    read: (usize, usize),
}

impl Programs {
    fn start(seed: u64, count: usize) -> Self {
        let mut all = Self {
            world: World::new(seed, plain()),
            groups: Vec::new(),
            states: Vec::new(),
            slowness: BTreeMap::new(),
            later: Vec::new(),
            current: BTreeMap::new(),
            exchanges: Vec::new(),
            read: (0, 0),
        };
        (0..count).for_each(|_| _ = all.add(&[0]));
        all
    }

    /// Starts a process that joins the group at once.
    fn add(&mut self, seeds: &[usize]) -> usize {
        let node = self.world.start(seeds);
        self.groups
            .push(self.world.call(node, |engine, now| engine.join_group(now, "cache", true)));
        self.states.push(BTreeSet::new());
        node
    }

    fn now(&self) -> Duration {
        Duration::from_micros(self.world.now.0)
    }

    fn publish(&mut self, node: usize, number: u16) {
        self.states[node].insert(number);
        let (to, bytes) = ((self.groups[node], None), [number.to_le_bytes().into()]);
        self.world
            .call(node, |engine, now| engine.send_to_group(now, to, &bytes, u64::from(number)));
    }

    fn run(&mut self, span: Duration) {
        let end = self.now() + span;
        while self.now() < end {
            self.world.run(millis(2));
            self.read_events();
            let now = self.now();
            let due: Vec<_> = self.later.extract_if(.., |(at, ..)| *at <= now).collect();
            for (_, node, id, wanted) in due {
                let state = if wanted { self.bytes(node) } else { Arc::default() };
                self.world.command(node, |engine, now| engine.reply(now, id, Ok(state)));
            }
        }
    }

    fn bytes(&self, node: usize) -> Arc<[u8]> {
        self.states[node].iter().flat_map(|number| number.to_le_bytes()).collect()
    }

    fn read_events(&mut self) {
        let now = self.now();
        for seen in &self.world.seen_in_groups[self.read.0..] {
            let bytes: &[u8] = match &seen.event {
                GroupEvent::State { bytes, .. } => bytes,
                GroupEvent::Message { bytes, .. } => bytes,
                _ => continue,
            };
            let numbers = bytes.chunks(2).map(|pair| u16::from_le_bytes([pair[0], pair[1]]));
            self.states[seen.by].extend(numbers);
            if let GroupEvent::State { id, wanted, node, .. } = &seen.event {
                if let Some(node) = node.as_ref().filter(|_| *wanted) {
                    self.exchanges.push((node.name.to_string(), seen.by));
                }
                let delay = self.slowness.get(&seen.by).copied().unwrap_or_default();
                self.later.push((now + delay, seen.by, *id, *wanted));
            }
        }
        for (node, notice) in &self.world.notices[self.read.1..] {
            if matches!(notice, Notice::GroupCurrent { .. }) {
                self.current.insert(*node, now);
            }
        }
        self.read = (self.world.seen_in_groups.len(), self.world.notices.len());
    }

    fn leave_group(&mut self, node: usize) {
        self.world.leave_group(node, self.groups[node]);
    }

    /// Runs until a node has the state. Returns the time that this took.
    fn run_until_current(&mut self, node: usize, limit: Duration) -> Option<Duration> {
        let start = self.now();
        while !self.current.contains_key(&node) {
            if self.now() > start + limit {
                return None;
            }
            self.run(millis(2));
        }
        Some(self.now() - start)
    }
}

/// Two old processes are replaced by two new ones that start together. Returns what went wrong.
fn rollout(seed: u64) -> Result<(), String> {
    let mut random = Random::new(seed);
    let mut all = Programs::start(seed, 2);
    all.run(seconds(1 + random.below(8)));
    let state = BTreeSet::from([1, 2, 3]);
    (0..2).for_each(|node| all.states[node] = state.clone());
    let median = Duration::from_micros(200 + random.below(20_000));
    all.world.network.delay = Delay::LogNormal { median, sigma: 0.7 };
    all.world.network.loss_permille = random.below(100);
    all.world.network.stream_loss_permille = random.below(50);
    let began = all.now();
    let new = [all.add(&[0, 1]), all.add(&[1, 0])];
    let mut old = vec![0, 1];
    while !old.is_empty() || all.now() < began + seconds(4) {
        all.run(millis(2));
        let ready = new.iter().filter(|node| all.current.contains_key(node)).count();
        if let Some(node) =
            new.iter().find(|node| all.current.contains_key(node) && all.states[**node] != state)
        {
            return Err(format!("seed {seed}: {node} is ready without the state"));
        }
        // Either an old one leaves for each new one that is ready, or both wait for both.
        let stay = if seed.is_multiple_of(2) { 2 - ready } else { 2 * usize::from(ready < 2) };
        while old.len() > stay {
            let node = old.pop().unwrap();
            all.world.leave(node);
        }
        if all.now() > began + seconds(30) {
            return Err(format!("seed {seed}: only {ready} processes are ready"));
        }
    }
    Ok(())
}

#[test]
fn no_rollout_loses_the_state() {
    let count = std::env::var("ROLLOUTS").map_or(100, |count| count.parse().unwrap());
    let wrong: Vec<_> = (0..count).filter_map(|seed| rollout(seed).err()).collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn a_newcomer_asks_a_member_that_leaves_for_the_last_entries() {
    let mut all = Programs::start(7, 1);
    all.run(seconds(5));
    let new = all.add(&[0]);
    all.run_until_current(new, seconds(5)).expect("it gets the state");
    all.states[0].insert(5); // from a member that does not know the newcomer yet
    all.world.leave(0);
    all.run(seconds(2));
    assert!(all.states[new].contains(&5));
}

#[test]
fn processes_that_start_together_are_ready_at_once() {
    for seed in seeds(0..50) {
        let mut all = Programs::start(seed, 12);
        for (node, state) in (0..).zip(&mut all.states) {
            state.insert(node);
        }
        all.run(millis(500));
        assert_eq!(all.current.len(), 12, "seed {seed}");
        let entries: Vec<_> = all.states.iter().map(BTreeSet::len).collect();
        assert!(entries.iter().all(|count| *count >= 2), "seed {seed}: {entries:?}");
    }
}

#[test]
fn a_process_that_was_alone_exchanges_its_state_when_it_finds_others() {
    let mut all = Programs::start(3, 3);
    all.world.network.partition(&[3], &[0, 1, 2]);
    let lone = all.add(&[0]);
    all.run(seconds(20));
    all.states[lone].insert(7);
    (0..3).for_each(|node| _ = all.states[node].insert(8));
    all.world.network.heal();
    all.run(seconds(15));
    let states = &all.states;
    assert!(states.iter().all(|state| state.contains(&7) && state.contains(&8)), "{states:?}");
}

#[test]
fn a_newcomer_asks_another_member_if_the_first_one_hangs() {
    for seed in seeds_of_kinds(3, 0..20) {
        let mut all = Programs::start(seed, 3);
        all.run(seconds(5));
        all.states.iter_mut().for_each(|state| _ = state.insert(5));
        all.slowness.insert(seed as usize % 3, seconds(1000));
        let new = all.add(&[0]);
        let took = all.run_until_current(new, seconds(5));
        assert!(took.is_some_and(|took| took < millis(2500)), "seed {seed}: {took:?}");
        assert!(all.states[new].contains(&5), "seed {seed}");
    }
}

#[test]
fn a_newcomer_accepts_a_late_answer() {
    let mut all = Programs::start(5, 1);
    all.run(seconds(5));
    all.states[0].insert(5);
    all.slowness.insert(0, seconds(7));
    let new = all.add(&[0]);
    let took = all.run_until_current(new, seconds(20)).expect("it gets the state");
    assert!(took > seconds(7) && took < seconds(8), "{took:?}");
    assert!(all.states[new].contains(&5));
}

#[test]
fn few_members_of_a_large_group_exchange_their_state_with_a_newcomer() {
    let mut all = Programs::start(6, 100);
    all.run(seconds(70));
    all.exchanges.clear();
    let new = all.add(&[0]);
    all.run(seconds(5));
    assert!(all.current.contains_key(&new));
    let name = name_of(new);
    let count = all.exchanges.iter().filter(|(from, to)| *from == name || *to == new).count();
    assert!((1..=4).contains(&count), "{count}");
}

#[test]
fn a_newcomer_gets_what_is_published_while_it_joins() {
    for seed in seeds(0..20) {
        let mut all = Programs::start(seed, 4);
        all.run(seconds(4));
        all.world.network.delay = Delay::Uniform(millis(1), millis(40));
        all.world.network.loss_permille = 50;
        let (mut number, mut new) = (0, Vec::new());
        for step in 0..400 {
            if step % 100 == 50 {
                new.push(all.add(&[step / 100]));
            }
            number += 1;
            all.publish(step % 4, number);
            all.run(millis(10));
        }
        all.run(seconds(4));
        for node in new {
            let missing: Vec<_> =
                (1..=number).filter(|number| !all.states[node].contains(number)).collect();
            assert!(missing.is_empty(), "seed {seed}: {node} lacks {missing:?}");
        }
    }
}

/// The publisher leaves before it has the state itself, and the only receiver loses the message.
#[test]
fn a_member_that_leaves_gives_its_last_entries_to_a_newcomer() {
    let mut all = Programs::start(1, 1);
    all.run(seconds(5));
    let publisher = all.add(&[0]);
    all.slowness.insert(publisher, millis(150));
    all.run(millis(10));
    all.publish(publisher, 7);
    all.run(millis(10));
    all.states[0].clear();
    let newcomer = all.add(&[0]);
    all.run(millis(60));
    assert!(all.states[newcomer].is_empty());
    all.world.crash(0);
    all.world.leave(publisher);
    all.run(seconds(1));
    assert_eq!(all.states[newcomer], BTreeSet::from([7]));
    assert!(!all.current.contains_key(&publisher), "a newcomer's answer is not the group's state");
}

/// Starts members, of which only the first one has an entry: its sender was killed, for example.
fn one_has_an_entry(seed: u64, count: usize) -> Programs {
    let mut all = Programs::start(seed, 1);
    for _ in 1..count {
        all.run(millis(100));
        all.add(&[0]);
    }
    all.run(seconds(5));
    all.states[0].insert(7);
    all
}

#[test]
fn a_slow_member_hands_its_state_over_when_it_leaves() {
    let mut all = one_has_an_entry(1, 2);
    all.slowness.insert(0, seconds(7));
    all.leave_group(0);
    all.run(seconds(8));
    assert!(all.states[1].contains(&7));
}

#[test]
fn an_entry_survives_members_that_leave_at_about_the_same_time() {
    for delay in (0..400).step_by(20) {
        let mut all = one_has_an_entry(delay, 3);
        all.leave_group(0);
        all.run(millis(delay));
        all.leave_group(2);
        all.run(seconds(2));
        assert!(all.states[1].contains(&7), "the second one leaves {delay} ms later");
    }
}

#[test]
fn another_member_gets_the_last_state_if_the_first_one_hangs() {
    for hangs in [false, true] {
        let mut all = one_has_an_entry(2, 3);
        all.slowness.insert(2, seconds(if hangs { 1000 } else { 0 }));
        all.leave_group(0);
        all.run(seconds(2));
        assert_eq!(all.states[1].contains(&7), hangs);
    }
}

/// Starts a member with the state, and a newcomer whose first request it never answers.
fn first_request_is_lost() -> Programs {
    let mut all = one_has_an_entry(3, 1);
    all.slowness.insert(0, seconds(1000));
    all.add(&[0]);
    all.run(seconds(1));
    all
}

#[test]
fn a_newcomer_asks_the_only_member_again() {
    let mut all = first_request_is_lost();
    all.slowness.clear();
    all.run_until_current(1, seconds(35)).expect("it gets the state");
}

#[test]
fn a_newcomer_that_was_taken_for_dead_has_the_state_when_it_returns() {
    let mut all = first_request_is_lost();
    all.slowness.clear();
    all.world.pause(1, seconds(15));
    all.run_until_current(1, seconds(17)).expect("it gets the state");
    assert!(all.states[1].contains(&7));
}

#[test]
fn a_newcomer_that_has_waited_long_asks_a_member_that_gets_the_state() {
    let mut all = first_request_is_lost();
    all.run(seconds(32));
    all.slowness.clear();
    all.add(&[0]);
    all.run_until_current(1, seconds(7)).expect("it gets the state");
}

#[test]
fn calls_do_not_wait_for_a_member_that_sends_after_it_has_left() {
    let mut all = one_has_an_entry(4, 2);
    all.slowness.insert(0, seconds(5));
    all.leave_group(0);
    all.run(seconds(1));
    let new = all.add(&[0]);
    all.run(seconds(1));
    all.publish(0, 8);
    all.run(millis(4));
    all.publish(new, 9);
    all.run(millis(100));
    let is_sent = |notice: &Notice| matches!(notice, Notice::GroupSent { ticket: 9, .. });
    assert!(all.world.notices.iter().any(|(_, notice)| is_sent(notice)));
}

#[test]
fn parts_that_began_separately_exchange_their_state_when_they_meet() {
    for seed in seeds(0..3) {
        let mut all = Programs::start(seed, 0);
        for _ in 0..3 {
            let founder = all.add(&[]);
            all.add(&[founder]);
            all.states[founder].insert(founder as u16);
        }
        all.run(seconds(4));
        assert!(all.states.iter().all(|state| state.len() == 1), "{:?}", all.states);
        all.world.contact(0, &[2, 4]);
        all.run(seconds(3));
        assert!(all.states.iter().all(|state| state.len() == 3), "seed {seed}: {:?}", all.states);
        let exchanges = all.exchanges.len();
        all.run(seconds(10));
        assert_eq!(all.exchanges.len(), exchanges, "seed {seed}: each origin is merged once");
    }
}

#[test]
fn a_newcomer_gets_the_state_although_its_link_to_the_oldest_member_is_cut() {
    for (name, cut, _) in CUTS {
        let mut all = Programs::start(1, 0);
        for _ in 0..2 {
            all.add(&[0]);
            all.run(seconds(3));
        }
        all.publish(1, 7);
        all.world.restart(0, &[1]);
        all.groups[0] = all.world.call(0, |engine, now| engine.join_group(now, "cache", true));
        all.run(seconds(3));
        cut(&mut all.world.network);
        let newcomer = all.add(&[0]);
        assert!(all.run_until_current(newcomer, seconds(4)).is_some(), "{name}");
        assert!(all.states[newcomer].contains(&7), "{name}");
    }
}
