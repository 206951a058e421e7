//! Runs one seed of claims: the nodes of a random cluster claim the same names under faults.
//!
//! No name may have a second winner while it is remembered. After the faults, each new name must
//! have exactly one winner, and a call for any earlier name must be decided.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use seafoam_proto::{Config, Time};

use crate::age::Age;
use crate::driver::{Fault, Faults, Length, Outcome, Workload, drive};
use crate::network::Delay;
use crate::random::Random;
use crate::world::World;

/// Number of faults, or of times without one.
const ROUNDS: usize = 120;
const LONGEST_PAUSE: Duration = Duration::from_secs(5);
const TIMEOUT: Duration = Duration::from_secs(20);
/// Time for which most names are remembered: longer than a run.
const LONG: Duration = Duration::from_secs(86_400);
/// Time after the faults until every call must be decided.
const HEALING: Duration = Duration::from_secs(45);
/// Time after the faults until the stopped nodes restart.
const CALM: Duration = Duration::from_secs(8);

/// Who keeps the claims. Each kind gets the faults that its promise covers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Keepers {
    /// Voters with disks: any crashes, cuts and changes of the list.
    Disks,
    /// As `Disks`, but the voters have no `state_dir`, and a minority of them has no disk at all. The list stays.
    UserDirectories,
    /// Voters with disks: any cuts, and restarts with an empty disk that leave a majority with its memory.
    LostDisks,
    /// As `Disks`, but a restart loses rows that were synced. This must lead to second winners.
    LyingDisks,
}

struct Call {
    name: String,
    began: Time,
    remember: Duration,
    result: Option<seafoam_proto::Result<bool>>,
}

struct Run {
    world: World,
    random: Random,
    faults: Faults,
    keepers: Keepers,
    nodes: usize,
    voters: usize,
    /// By ticket.
    calls: Vec<Call>,
    /// The time until which each name that was won must not be won again.
    taken: BTreeMap<String, Time>,
    violations: Vec<String>,
}

/// Runs one seed. It determines the kind of keepers.
#[must_use]
pub fn run(seed: u64) -> Outcome {
    let kinds = [Keepers::Disks, Keepers::LostDisks, Keepers::Disks, Keepers::UserDirectories];
    run_with(seed, kinds[(seed % 4) as usize])
}

/// Runs one seed with the given keepers.
#[must_use]
pub fn run_with(seed: u64, keepers: Keepers) -> Outcome {
    let mut run = Run::start(seed, keepers);
    let (nodes, voters, loss) = (run.nodes, run.voters, run.world.network.loss_permille);
    let drawn = format!("{keepers:?}, {nodes} nodes, {voters} voters, loss {loss} permille");
    drive(&mut run, Length::Rounds(ROUNDS));
    let count = |wanted| {
        let results = run.calls.iter().filter_map(|call| call.result.as_ref());
        results.filter(|result| result.as_ref().ok().copied() == wanted).count()
    };
    let changes = (0..nodes).filter_map(|node| run.world.list_version(node)).max().unwrap_or(0);
    let counts = vec![
        ("won", count(Some(true))),
        ("lost", count(Some(false))),
        ("undecided", count(None)),
        ("changes of the list", changes as usize),
    ];
    let node_hours = run.world.now.0 as f64 / 3.6e9 * nodes as f64;
    Outcome { drawn, node_hours, counts, trace: run.world.trace(), violations: run.violations }
}

impl Run {
    fn start(seed: u64, keepers: Keepers) -> Self {
        let mut random = Random::new(seed);
        let voters = match keepers {
            Keepers::Disks | Keepers::LyingDisks => random.one_of(&[1, 2, 3, 3, 3, 5]),
            Keepers::LostDisks | Keepers::UserDirectories => random.one_of(&[3, 5]),
        };
        let nodes = voters.max(3) + 1 + random.place(4);
        let list = World::names(0..voters);
        let config = Config::new().insecure(true).listen_ip("10.0.0.0").lighthouses(list);
        let mut world = World::new(seed, config.leader_lease_millis(1000_u32));
        world.set_age(Age::draw(seed));
        if keepers != Keepers::UserDirectories {
            world.give_disks();
        }
        world.slow_disks(random.span(Duration::from_millis(1), Duration::from_millis(80)));
        let slowest = Duration::from_millis(random.one_of(&[1, 10, 120]));
        world.network.delay = Delay::Uniform(slowest / 10, slowest);
        world.network.loss_permille = random.below(250);
        world.network.duplicate_permille = random.below(100);
        world.network.reorder_permille = random.below(100);
        world.network.reorder_by = Duration::from_millis(random.below(1500));
        let mut first = 0;
        if keepers == Keepers::UserDirectories {
            first = random.place(voters / 2 + 1);
            world.start_many(first);
            world.give_user_directories();
        }
        world.start_many(nodes - first);
        let may_relist = matches!(keepers, Keepers::Disks | Keepers::LyingDisks);
        Self {
            world,
            random,
            faults: Faults { longest: LONGEST_PAUSE, drift_ppm: 900, may_relist, relisted: 0 },
            keepers,
            nodes,
            voters,
            calls: Vec::new(),
            taken: BTreeMap::new(),
            violations: Vec::new(),
        }
    }

    fn claim(&mut self, node: usize, name: String, remember: Duration) {
        if self.world.is_held_up(node) {
            return;
        }
        let (ticket, began) = (self.calls.len() as u64, self.world.now);
        let call = |engine: &mut seafoam_proto::Engine, now| {
            engine.claim(now, &name, (remember, TIMEOUT), ticket)
        };
        if self.world.command(node, call) == Some(Ok(())) {
            self.calls.push(Call { name, began, remember, result: None });
        }
    }

    /// Lets several callers claim a new name, an old one, and one that expires soon.
    fn claim_some(&mut self, round: usize) {
        let short = self.random.below(3);
        let names = [
            (format!("job {round}"), LONG),
            (format!("job {}", self.random.place(round)), LONG),
            (format!("short {short}"), Duration::from_secs(1 + 4 * short)),
        ];
        for (name, remember) in names {
            for _ in 0..self.random.below(5) {
                let node = self.random.place(self.nodes);
                self.claim(node, name.clone(), remember);
            }
        }
    }

    /// Advances the time, and checks each result at the moment at which it appears.
    fn advance(&mut self, span: Duration) {
        let end = self.world.now + span;
        loop {
            for (ticket, result) in std::mem::take(&mut self.world.claimed) {
                let Some(call) = self.calls.get_mut(ticket as usize) else { continue };
                // The clocks of the keepers run up to 0.1 % fast.
                let until = call.began + call.remember.mul_f64(0.999);
                let now = self.world.now;
                if result == Ok(true) && self.taken.insert(call.name.clone(), until) > Some(now) {
                    self.violations.push(format!("{now:?}: {:?} has a second winner", call.name));
                }
                call.result = Some(result);
            }
            if self.world.now >= end {
                break;
            }
            self.world.step_until(end);
        }
        self.world.seen.clear();
    }

    fn restart(&mut self, node: usize) {
        if self.keepers == Keepers::LyingDisks {
            self.world.lose_synced_claims(node);
        }
        let seeds: Vec<_> = (0..self.nodes).collect();
        self.world.restart(node, &seeds);
    }

    /// Returns whether a majority keeps its memory if a node loses its disk at this moment.
    fn may_lose_disk(&self, node: usize) -> bool {
        let remembers = |voter: &usize| {
            *voter != node && self.world.engine(*voter).is_some_and(|it| it.votes_on_claims())
        };
        self.keepers == Keepers::LostDisks
            && (0..self.voters).filter(remembers).count() > self.voters / 2
    }

    fn fault(&mut self) {
        let (node, other) = (self.random.place(self.nodes), self.random.place(self.nodes));
        let stopped = self.world.stopped().first().copied();
        match self.random.below(20) {
            0 | 1 if self.may_lose_disk(node) => {
                self.world.wipe_disk(node);
                self.restart(node);
            }
            0..=2 => self.restart(node),
            3 => self.world.crash(node),
            4 | 5 => stopped.into_iter().for_each(|node| self.restart(node)),
            6 | 7 => self.faults.inject(Fault::Relist, node, &mut self.world, &mut self.random),
            _ => {}
        }
        if self.random.chance(750) {
            self.faults.inject_any(other, &mut self.world, &mut self.random);
        }
    }
}

impl Workload for Run {
    fn now(&self) -> Time {
        self.world.now
    }

    fn has_failed(&self) -> bool {
        !self.violations.is_empty()
    }

    fn play_round(&mut self, round: usize) {
        self.fault();
        self.claim_some(round);
        let pause = self.random.up_to(Duration::from_millis(1500));
        self.advance(pause);
    }

    /// Ends all faults. Then all nodes claim a new name, and one claims each earlier name.
    fn recover(&mut self) {
        self.world.network.calm();
        self.world.wake_all();
        self.advance(CALM);
        for node in 0..self.nodes {
            if !self.world.runs(node) || self.world.has_left(node) {
                self.restart(node);
            }
        }
        self.advance(HEALING);
        let first = self.calls.len();
        (0..self.nodes).for_each(|node| self.claim(node, "last".to_owned(), LONG));
        let names = self.calls[..first].iter().map(|call| call.name.clone());
        for name in BTreeSet::from_iter(names) {
            let node = self.random.place(self.nodes);
            self.claim(node, name, LONG);
        }
        self.advance(TIMEOUT + Duration::from_secs(1));
        for call in &self.calls[first..] {
            if !matches!(call.result, Some(Ok(_))) {
                self.violations
                    .push(format!("{:?} after the faults: {:?}", call.name, call.result));
            }
        }
        if !self.taken.contains_key("last") {
            self.violations.push("a new name has no winner after the faults".to_owned());
        }
    }
}
