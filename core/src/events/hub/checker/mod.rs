//! A seeded checker of the dispatch to callbacks, in virtual time.
//!
//! Each seed chooses callbacks with any filters and speeds, their threads and busy event loops, the moments
//! of their installation, and a history of members. [`demands`] has what must hold at the end.
//! `DISPATCH_SEEDS=100000` runs more seeds.

mod demands;
mod history;
mod hosts;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use rand_xoshiro::Xoshiro256PlusPlus;
use rand_xoshiro::rand_core::{Rng, SeedableRng};

use super::Hub;
use crate::events::tests::{all, open};
use crate::{Event, EventKind, EventKinds};
use history::History;
use hosts::{Call, Callback, Host};

/// Virtual time, in milliseconds.
type Millis = u64;

const STEPS: usize = 60;

struct Random(Xoshiro256PlusPlus);

impl Random {
    fn below(&mut self, end: usize) -> usize {
        (self.0.next_u64() % end as u64) as usize
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len())]
    }
}

/// A fault of a binding, which the checker must find.
#[derive(Clone, Copy, PartialEq)]
enum Fault {
    None,
    /// The callbacks read like plain subscriptions.
    NoTurns,
    /// An event loop does not report that it does other work.
    NoPauses,
    /// A waiting callback reads again without a pause.
    Polling,
}

/// What all callbacks share.
struct World {
    hub: Arc<Hub>,
    random: Random,
    fault: Fault,
    start: Instant,
    now: Millis,
    /// All calls, in the order in which they have changed the application's state.
    calls: Vec<Call>,
}

impl World {
    fn instant(&self) -> Instant {
        self.start + Duration::from_millis(self.now)
    }
}

/// The result of one seed.
struct Run {
    history: History,
    hosts: Vec<Host>,
    calls: Vec<Call>,
    warnings: Vec<String>,
    has_lagged: bool,
    end: Millis,
}

fn choose_hosts(random: &mut Random) -> Vec<Host> {
    use EventKind::{Broadcast, Node, Status};
    const FILTERS: [&[EventKind]; 8] = [
        &[Status],
        &[Node],
        &[Broadcast],
        &[Status, Broadcast],
        &[Node, Broadcast],
        &[Status, Node],
        &[Status, Node, Broadcast],
        &[Status],
    ];
    let loops = random.below(3);
    let mut hosts: Vec<_> =
        (0..loops).map(|_| Host::event_loop(random.pick(&[0, 10, 50, 300]))).collect();
    let speeds: &[Millis] =
        random.pick(&[&[0][..], &[0, 0, 1], &[0, 0, 6, 80, 400], &[0, 900], &[0, 0, 12_000]]);
    for number in 0..2 + random.below(4) {
        let kinds = FILTERS[if number < 2 { number } else { random.below(FILTERS.len()) }];
        let first_step = if random.below(2) == 0 { 0 } else { random.below(STEPS) };
        let callback = Callback::new(number, kinds, random.pick(speeds), first_step);
        match random.below(loops + 1) {
            index if index < loops => hosts[index].callbacks.push(callback),
            _ => hosts.push(Host::thread(callback)),
        }
    }
    hosts
}

fn play(seed: u64, fault: Fault) -> Run {
    let (hub, random) = (Arc::new(Hub::default()), Random(Xoshiro256PlusPlus::seed_from_u64(seed)));
    let (lines, losses) = (hub.log.read(), open(&hub, EventKinds::of(&[EventKind::Lagged]), 8));
    let mut world = World { hub, random, fault, start: Instant::now(), now: 0, calls: Vec::new() };
    let (mut hosts, mut history) = (choose_hosts(&mut world.random), History::default());
    let gaps: &[Millis] = world.random.pick(&[&[0, 0, 0, 30][..], &[0, 1, 10, 100], &[0, 700]]);
    let (mut step, mut step_at) = (0, 0);
    loop {
        let due = hosts.iter().enumerate().filter_map(|(index, it)| Some((it.due()?, index))).min();
        match due.filter(|(at, _)| *at < step_at || step > STEPS) {
            Some((at, index)) => {
                world.now = world.now.max(at);
                hosts[index].step(&mut world);
            }
            None if step > STEPS => break,
            None => {
                world.now = step_at;
                for callback in hosts.iter_mut().flat_map(|host| &mut host.callbacks) {
                    callback.install(&world, &history, step);
                }
                world.hub.publish(history.change(&mut world.random));
                (step, step_at) = (step + 1, step_at + world.random.pick(gaps));
            }
        }
    }
    let warnings = lines.drain(usize::MAX, Duration::ZERO).into_iter().map(|line| line.text);
    let has_lagged = all(&losses).iter().any(|event| matches!(**event, Event::Lagged { .. }));
    let World { calls, now: end, .. } = world;
    Run { history, hosts, calls, warnings: warnings.collect(), has_lagged, end }
}

/// Returns each violated demand, with the seeds that violate it.
fn violations(seeds: u64, fault: Fault) -> BTreeMap<&'static str, Vec<u64>> {
    let mut found = BTreeMap::<_, Vec<_>>::new();
    for seed in 0..seeds {
        for demand in demands::violated(&play(seed, fault)) {
            found.entry(demand).or_default().push(seed);
        }
    }
    found
}

#[test]
fn any_callbacks_get_each_change_once_and_build_the_right_table() {
    let seeds = std::env::var("DISPATCH_SEEDS").map_or(300, |text| text.parse().expect("a number"));
    assert_eq!(violations(seeds, Fault::None), BTreeMap::new());
}

#[test]
fn the_checker_finds_faults() {
    for (fault, expected) in [
        (Fault::NoTurns, &[demands::TABLE, demands::REVIVAL, demands::ORDER][..]),
        (Fault::NoPauses, &[demands::BLAME]),
        (Fault::Polling, &[demands::PROCESSOR]),
    ] {
        for demand in expected {
            let is_found = |seed| demands::violated(&play(seed, fault)).contains(demand);
            assert!((0..5000).any(is_found), "{demand}");
        }
    }
}
