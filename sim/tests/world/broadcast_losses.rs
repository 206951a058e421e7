//! Broadcasts under cuts, pauses, crashes and deployments, judged by the [checker](crate::broadcast_checker).

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use crate::broadcast_checker::{Checked, Verdict};
use crate::steps::Steps;
use crate::support::{millis, plain, seconds, seeds, seeds_of_kinds};
use seafoam_proto::{Notice, Time};
use seafoam_sim::{Age, Delay, Random, World, parallel};

/// Interval between the broadcasts of a sender at the documented rate.
const TICK: Duration = millis(10);

fn start_in(world: &mut World, datacenter: u8, seeds: &[usize]) -> usize {
    world.configure(plain().datacenter(datacenter));
    let node = world.start(seeds);
    if datacenter > 1 {
        world.network.move_far(node);
    }
    node
}

/// Starts one node for each entry of `datacenters`. With every fifth seed, these are far apart.
fn formed(seed: u64, datacenters: &[u8], age: Age) -> Checked {
    let mut world = World::new(seed, plain());
    world.set_age(age);
    if seed.is_multiple_of(5) {
        world.network.far_delay = Some(Delay::Uniform(millis(35), millis(45)));
    }
    datacenters.iter().for_each(|number| _ = start_in(&mut world, *number, &[0]));
    world.wait_until(seconds(30), World::is_counted);
    world.run(seconds(6 + seed % 3 * 20) + millis(seed * 137 % 1000));
    Checked::new(world)
}

/// Node 0 broadcasts 100 times per second. The last node is cut off, a second after the first broadcast.
fn cut_at_full_rate(seed: u64, nodes: usize, length: usize, cut: u64) -> Verdict {
    let mut checked = formed(seed, &vec![1; nodes], Age::default());
    for tick in 0..(cut + 15) * 100 {
        if tick == 100 {
            checked.world.isolate(nodes - 1);
            checked.note_fault(seconds(cut));
        } else if tick == 100 + cut * 100 {
            checked.world.network.heal();
        }
        assert!(checked.broadcast(0, length));
        checked.run(TICK);
    }
    checked.conclude()
}

#[test]
fn a_member_catches_up_after_a_cut_at_the_documented_rate() {
    for (nodes, length, cut) in [(3, 40, 5), (3, 40, 7), (3, 256, 5), (6, 100, 7)] {
        for seed in seeds(0..3) {
            let verdict = cut_at_full_rate(seed, nodes, length, cut);
            assert_eq!(verdict.lost, 0, "seed {seed}, {nodes} nodes, {length} bytes, {cut} s");
        }
    }
}

#[test]
fn a_loss_soon_after_the_first_broadcast_is_reported() {
    for (seed, cut) in [(0, 5), (1, 7), (2, 9), (3, 12)] {
        assert_eq!(cut_at_full_rate(seed, 3, 100, cut).silent, [].into(), "{cut} s");
    }
}

/// Node 5 is cut off for 14 s, and broadcasts once meanwhile.
fn after_an_unheard_broadcast(seed: u64) -> Checked {
    let mut checked = formed(seed, &[[1; 6], [2; 6]].concat(), Age::default());
    checked.broadcast(5, 8);
    checked.run(seconds(18));
    checked.world.isolate(5);
    checked.note_fault(seconds(14));
    checked.run(millis(500));
    checked.broadcast(5, 8);
    checked.run(millis(13_500));
    checked.world.network.heal();
    checked
}

#[test]
fn members_that_never_probe_the_origin_learn_of_a_loss() {
    for seed in seeds(0..3) {
        let verdict = after_an_unheard_broadcast(seed).conclude();
        assert_eq!((verdict.lost, verdict.silent), (11, [].into()), "seed {seed}");
    }
}

#[test]
fn broadcasts_after_a_leave_are_delivered_by_close() {
    for seed in seeds_of_kinds(2, 0..5) {
        let mut checked = formed(seed, &[1, 1, 1, 2, 2], Age::default());
        checked.leave(1);
        checked.run(millis(seed * 700));
        (0..3).for_each(|_| assert!(checked.broadcast(1, 8)));
        checked.close(1);
        let verdict = checked.conclude();
        assert_eq!((verdict.lost, verdict.lagged), (0, 0), "seed {seed}: {verdict:?}");
    }
}

#[test]
fn a_leave_hands_over_broadcasts_on_both_sides_of_the_wrap_of_their_indexes() {
    for before_the_wrap in 0..6 {
        let mut checked =
            formed(1, &[1, 1, 1], Age { count: u32::MAX - before_the_wrap, ..Age::default() });
        // The members get these broadcasts only from the handover.
        checked.world.isolate(1);
        (0..3).for_each(|_| assert!(checked.broadcast(1, 8)));
        checked.run(millis(500));
        checked.world.network.heal();
        checked.leave(1);
        checked.run(millis(1));
        (0..3).for_each(|_| assert!(checked.broadcast(1, 8)));
        checked.run(seconds(2));
        assert!(checked.world.has_left(1), "{before_the_wrap}");
        checked.close(1);
        assert_eq!(checked.conclude().lost, 0, "{before_the_wrap}");
    }
}

#[test]
fn close_warns_of_broadcasts_after_a_leave_that_it_cannot_deliver() {
    let mut checked = formed(1, &[1, 1], Age::default());
    checked.leave(1);
    checked.run(seconds(1));
    checked.world.watch();
    checked.world.isolate(1);
    checked.broadcast(1, 8);
    checked.close(1);
    assert_eq!(checked.world.take_warnings("unacknowledged broadcasts: 1 for").len(), 1);
}

/// Node 0 broadcasts while it is cut off. Later, only its link to node 2 stays broken.
#[test]
fn lost_first_broadcasts_are_reported_if_the_origin_leaves_behind_a_broken_link() {
    // With a silence of 20 s, the leave no longer lists the second broadcast.
    for (seed, has_left, silence) in
        [(0, false, 0), (1, false, 0), (2, true, 0), (3, true, 0), (4, false, 20)]
    {
        let mut checked = formed(seed, &[1, 1, 1], Age::default());
        checked.note_fault(seconds(20));
        checked.world.isolate(0);
        checked.broadcast(0, 8);
        checked.run(seconds(11));
        checked.world.network.heal();
        checked.world.network.partition(&[0], &[2]);
        checked.run(seconds(4));
        if !has_left {
            checked.broadcast(0, 8);
        }
        checked.run(seconds(silence));
        checked.leave(0);
        checked.run(seconds(4));
        if has_left {
            checked.broadcast(0, 8);
        }
        checked.close(0);
        let verdict = checked.conclude();
        assert_eq!(verdict.lost, 2, "seed {seed}");
        assert!(verdict.silent.is_empty() && verdict.untold.is_empty(), "{seed}: {verdict:?}");
    }
}

#[test]
fn a_leave_reports_recent_broadcasts_that_have_made_room_for_later_ones() {
    let mut checked = formed(1, &[1, 1], Age::default());
    checked.note_fault(seconds(7));
    checked.world.isolate(0);
    checked.broadcast(0, 8);
    checked.run(seconds(5));
    while checked.broadcast(0, 8) && checked.world.stats(0).unwrap().broadcasts_sent <= 1024 {}
    checked.world.network.heal();
    checked.world.wait_until(seconds(2), World::is_whole);
    checked.leave(0);
    checked.run(seconds(2));
    checked.close(0);
    let verdict = checked.conclude();
    assert_eq!((verdict.lost, verdict.silent), (1, [].into()));
}

struct Sender {
    node: usize,
    until: Time,
    /// Broadcasts per thousand ticks.
    rate: u64,
    length: usize,
}

/// A minute of random broadcasts and replacements of members.
struct Story {
    checked: Checked,
    random: Random,
    /// By node.
    datacenters: Vec<u8>,
    /// The nodes that are ready and do not leave.
    serving: Vec<usize>,
    /// The nodes that have not found a member yet.
    starting: BTreeSet<usize>,
    leaving: BTreeSet<usize>,
    senders: Vec<Sender>,
    /// The end of the last cut or pause.
    calm_from: Time,
}

impl Story {
    fn new(seed: u64) -> Self {
        let mut random = Random::new(seed);
        let (count, nodes) = (random.between(1, 3), random.between(3, 10));
        let datacenters: Vec<_> = (0..nodes).map(|node| (1 + node % count) as u8).collect();
        Self {
            checked: formed(seed, &datacenters, Age::draw(seed)),
            random,
            serving: (0..datacenters.len()).collect(),
            datacenters,
            starting: BTreeSet::new(),
            leaving: BTreeSet::new(),
            senders: Vec::new(),
            calm_from: Time::ZERO,
        }
    }

    /// The highest rate makes the sender `busy`.
    fn add_sender(&mut self, node: usize, may_flood: bool) {
        let (rate, most) = match self.random.below(20) {
            0 if may_flood => (20_000, 2),
            0..=2 => (1000, 12),
            3..=9 => (30, 20),
            _ => {
                self.checked.broadcast(node, 8);
                return;
            }
        };
        let until = self.checked.world.now + self.random.span(seconds(1), seconds(most));
        self.checked.log(format_args!("{node} sends {} per second until {until:?}", rate / 10));
        self.senders.push(Sender {
            node,
            until,
            rate,
            length: self.random.between(8, 256) as usize,
        });
    }

    fn disturb(&mut self, node: usize) {
        let (span, world) = (self.random.span(seconds(1), seconds(20)), &mut self.checked.world);
        let kind = self.random.below(5);
        let (side, rest): (Vec<_>, Vec<_>) = (0..world.nodes()).partition(|other| match kind {
            0 => self.datacenters[*other] == self.datacenters[node],
            1 => self.random.chance(500),
            _ => *other == node,
        });
        match kind {
            2 => world.pause(node, span),
            _ => world.network.partition(&side, &rest),
        }
        self.calm_from = world.now + span;
        self.checked.note_fault(span);
        let fault = if kind == 2 { "pause" } else { "cut" };
        self.checked.log(format_args!("{fault} of {side:?} for {span:?}"));
    }

    fn replace(&mut self, node: usize, crashes: bool) {
        self.serving.retain(|other| *other != node);
        if crashes {
            self.checked.close(node);
        } else {
            self.checked.leave(node);
            self.leaving.insert(node);
        }
        let datacenter = self.datacenters[node];
        self.starting.insert(start_in(&mut self.checked.world, datacenter, &self.serving));
        self.datacenters.push(datacenter);
        self.checked.log(format_args!("a node starts; datacenters: {:?}", self.datacenters));
    }

    /// Lets the applications send, await `ready`, and close.
    fn tick(&mut self) {
        let checked = &mut self.checked;
        self.senders.retain(|sender| checked.world.now < sender.until);
        for sender in &self.senders {
            let count = sender.rate / 1000 + u64::from(self.random.chance(sender.rate % 1000));
            if !checked.world.is_held(sender.node) {
                (0..count).for_each(|_| _ = checked.broadcast(sender.node, sender.length));
            }
        }
        checked.run(TICK);
        for node in self.starting.clone() {
            if checked.world.healthy(node) > 1 && self.starting.remove(&node) {
                checked.world.command(node, |it, now| it.become_ready(now, None, 0, seconds(30)));
            }
        }
        for (node, notice) in std::mem::take(&mut checked.world.notices) {
            if let Notice::Sent { .. } = notice {
                checked.note_ready(node);
                self.serving.push(node);
            }
        }
        for node in self.leaving.clone() {
            if checked.world.has_left(node)
                && !checked.world.is_held(node)
                && self.random.chance(50)
            {
                (0..self.random.below(3)).for_each(|_| _ = checked.broadcast(node, 8));
                checked.close(node);
                self.leaving.remove(&node);
            }
        }
    }

    fn run(mut self, has_faults: bool) -> Verdict {
        if has_faults && self.random.chance(300) {
            self.checked.world.network.loss_permille = 20;
        }
        let end = self.checked.world.now + seconds(60);
        while self.checked.world.now < end.max(self.calm_from) || !self.leaving.is_empty() {
            let (now, node) = (self.checked.world.now, *self.random.pick(&self.serving).unwrap());
            if now >= self.calm_from {
                self.checked.world.network.heal();
            }
            let may_replace = self.serving.len() > 2 && self.starting.is_empty();
            match self.random.below(6000) {
                _ if now >= end || self.checked.world.is_held(node) => {}
                0..15 => self.add_sender(node, has_faults),
                15..21 if has_faults && now >= self.calm_from => self.disturb(node),
                21..24 if may_replace => self.replace(node, false),
                24 if may_replace && has_faults => self.replace(node, true),
                _ => {}
            }
            self.tick();
        }
        self.checked.world.network.heal();
        self.checked.conclude()
    }
}

/// Every fourth seed is a deployment without faults.
fn is_orderly(seed: u64) -> bool {
    seed.is_multiple_of(4)
}

fn play(seed: u64) -> Verdict {
    Story::new(seed).run(!is_orderly(seed))
}

/// Returns whether a story breaks the guarantee. An orderly one must lose nothing, and report nothing except to a
/// newcomer, which can get a needless `lagged` if a sender leaves while it joins.
fn is_violation(seed: u64, verdict: &Verdict) -> bool {
    let is_flawless = verdict.lost == 0 && verdict.lagged == verdict.lagged_newcomers;
    !verdict.silent.is_empty() || is_orderly(seed) && !is_flawless
}

/// What the guarantee allows, but an engine could abuse: by reporting always, or never.
#[derive(Debug, Default)]
struct Excused {
    stories: usize,
    needless_events: usize,
    with_untold_losses: usize,
    orderly_with_lagged: usize,
}

impl Excused {
    fn add(&mut self, seed: u64, verdict: &Verdict) {
        self.stories += 1;
        self.needless_events += verdict.needless;
        self.with_untold_losses += usize::from(!verdict.untold.is_empty());
        self.orderly_with_lagged += usize::from(is_orderly(seed) && verdict.lagged > 0);
    }

    /// The usual numbers are 2 needless events per story, untold losses in one story of 25, and `lagged` in one orderly
    /// story of 400. The constant terms allow for the variance of a few stories.
    fn is_within_ceilings(&self) -> bool {
        self.needless_events <= 3 * self.stories + 30
            && self.with_untold_losses <= self.stories / 10 + 1
            && self.orderly_with_lagged <= self.stories / 150
    }
}

fn check_stories(seeds: Range<u64>) {
    let (mut failed, mut excused) = (Vec::new(), Excused::default());
    parallel::each_seed(seeds.clone(), parallel::cores(), play, |seed, verdict| {
        excused.add(seed, &verdict);
        if is_violation(seed, &verdict) {
            failed.push(format!("seed {seed}: {verdict:?}"));
        } else if is_orderly(seed) && verdict.lagged > 0 {
            eprintln!("seed {seed}: {verdict:?}");
        }
    });
    eprintln!("{seeds:?}: {excused:?}");
    assert!(failed.is_empty(), "{} seeds failed:\n{}", failed.len(), failed.join("\n"));
    assert!(excused.is_within_ceilings(), "{seeds:?}: {excused:?}");
}

#[test]
fn each_broadcast_arrives_or_is_reported() {
    check_stories(seeds_of_kinds(3, 0..12));
}

#[test]
fn each_excuse_has_a_ceiling() {
    let within = |verdict: &Verdict| {
        let mut excused = Excused::default();
        (0..12).for_each(|seed| excused.add(seed, verdict));
        excused.is_within_ceilings()
    };
    assert!(within(&Verdict { needless: 2, ..Verdict::default() }));
    assert!(!within(&Verdict { needless: 6, ..Verdict::default() }));
    assert!(!within(&Verdict { untold: [(0, 1)].into(), ..Verdict::default() }));
    assert!(!within(&Verdict { lagged: 1, lagged_newcomers: 1, ..Verdict::default() }));
    assert!(is_violation(0, &Verdict { lagged: 1, ..Verdict::default() }));
}

#[test]
#[ignore = "long"]
fn stories_that_revealed_defects_pass() {
    for seed in [2168, 2823, 3554, 4056, 4386, 4744] {
        let verdict = play(seed);
        assert!(!is_violation(seed, &verdict), "seed {seed}: {verdict:?}");
        assert!(!is_orderly(seed) || verdict.lagged == 0, "seed {seed}: {verdict:?}");
    }
}

/// The cases of the needless `lagged` that the status page lists.
#[test]
#[ignore = "long"]
fn a_newcomer_that_joins_during_a_leave_loses_nothing_and_gets_at_most_one_lagged() {
    for seed in [1536, 1700, 2320] {
        let verdict = play(seed);
        assert!(!is_violation(seed, &verdict) && verdict.lagged <= 1, "seed {seed}: {verdict:?}");
    }
}

/// `STORIES=300..5000` selects other seeds. For a single seed, `VERBOSE=1` with `--nocapture` prints its steps.
#[test]
#[ignore = "long"]
fn each_broadcast_arrives_or_is_reported_in_many_seeds() {
    let seeds = std::env::var("STORIES").unwrap_or_else(|_| "12..300".into());
    let (first, end) = seeds.split_once("..").expect("STORIES is a range, such as 0..100");
    check_stories(first.parse().unwrap()..end.parse().unwrap());
}
