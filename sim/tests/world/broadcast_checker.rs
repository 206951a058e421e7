//! Checks the guarantee of broadcasts for each pair of members: from `ready` on, an accepted broadcast arrives once,
//! or `lagged` follows it in time.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Arguments;
use std::ops::Range;
use std::sync::LazyLock;
use std::time::Duration;

use crate::steps::Steps;
use crate::support::{millis, seconds};
use seafoam_proto::{Event, Time, limits};
use seafoam_sim::World;

/// Time without a cut or pause within which a broadcast must arrive or be reported.
pub const BOUND: Duration = seconds(45);
/// Time that members need after a cut or pause to list each other again.
const RETURN: Duration = seconds(10);
/// Time that a broadcast needs to leave its origin, unless the queue is crowded.
const FIRST_COPY: Duration = seconds(1);

#[derive(Debug)]
struct Sent {
    origin: usize,
    at: Time,
}

struct Member {
    /// From `ready` until `leave` or a crash.
    owed: Range<Time>,
    /// When the process exited, and whether it had left.
    exit: Option<(Time, bool)>,
    /// By the number of the broadcast.
    arrivals: BTreeMap<usize, Time>,
    lagged: Vec<Time>,
}

/// The result of a run.
#[derive(Debug, Default)]
pub struct Verdict {
    /// Pairs of an origin and a member with a loss that was not reported in time.
    pub silent: BTreeSet<(usize, usize)>,
    /// Pairs with a loss that nobody could report: the origin exited before it could reach the member, which has no
    /// later broadcast of it.
    pub untold: BTreeSet<(usize, usize)>,
    /// Number of deliveries that were owed and never happened.
    pub lost: usize,
    pub lagged: usize,
    /// Number of `lagged` events at members that lack nothing that was broadcast before.
    pub needless: usize,
    /// Number of `lagged` events at members that started during the run.
    pub lagged_newcomers: usize,
}

/// A world, and the record of its broadcasts. Each node runs only one process.
pub struct Checked {
    pub world: World,
    sent: Vec<Sent>,
    members: BTreeMap<usize, Member>,
    faults: Vec<Range<Time>>,
    /// The number of nodes at the start. Later nodes have higher numbers.
    founders: usize,
}

impl Checked {
    /// The running nodes count as ready.
    pub fn new(mut world: World) -> Self {
        world.seen.clear();
        let running: Vec<_> = world.running().collect();
        let (members, founders) = (BTreeMap::new(), world.nodes());
        let mut checked = Self { world, sent: vec![], members, faults: vec![], founders };
        running.into_iter().for_each(|node| checked.note_ready(node));
        checked
    }

    fn member(&mut self, node: usize) -> &mut Member {
        let (owed, arrivals) = (Time::NEVER..Time::NEVER, BTreeMap::new());
        self.members.entry(node).or_insert(Member { owed, exit: None, arrivals, lagged: vec![] })
    }

    /// Prints a step of the run if `VERBOSE` is set.
    pub fn log(&self, text: Arguments<'_>) {
        static IS_VERBOSE: LazyLock<bool> = LazyLock::new(|| std::env::var_os("VERBOSE").is_some());
        if *IS_VERBOSE {
            eprintln!("{:.3?}: {text}", self.world.now.since(Time::ZERO));
        }
    }

    pub fn note_ready(&mut self, node: usize) {
        self.log(format_args!("{node} is ready"));
        self.member(node).owed.start = self.world.now;
    }

    /// Notes a cut or pause that begins now.
    pub fn note_fault(&mut self, span: Duration) {
        self.faults.push(self.world.now..self.world.now + span);
    }

    /// Returns false if the node is busy.
    pub fn broadcast(&mut self, origin: usize, length: usize) -> bool {
        let mut bytes = self.sent.len().to_le_bytes().to_vec();
        bytes.resize(length, 0);
        let result = self.world.command(origin, |engine, now| engine.broadcast(now, &bytes));
        let is_accepted = result.is_some_and(|result| result.is_ok());
        self.sent.extend(is_accepted.then_some(Sent { origin, at: self.world.now }));
        is_accepted
    }

    pub fn leave(&mut self, node: usize) {
        self.log(format_args!("{node} leaves"));
        self.member(node).owed.end = self.world.now;
        self.world.leave(node);
    }

    /// Ends a process as `close` does. Without an earlier leave, that is a crash.
    pub fn close(&mut self, node: usize) {
        let deadline = self.world.now + limits::FAREWELL;
        while self.world.command(node, seafoam_proto::Engine::finish_leave).unwrap()
            && self.world.now < deadline
        {
            self.run(millis(5));
        }
        self.log(format_args!("{node} exits"));
        let (now, member) = (self.world.now, self.member(node));
        member.exit = Some((now, member.owed.end != Time::NEVER));
        member.owed.end = member.owed.end.min(now);
        self.world.crash(node);
    }

    /// Fails if a broadcast arrives twice.
    pub fn run(&mut self, span: Duration) {
        self.world.run(span);
        for seen in std::mem::take(&mut self.world.seen) {
            if let Event::Broadcast { bytes, .. } = &seen.event {
                let number = usize::from_le_bytes(*bytes.first_chunk().unwrap());
                let earlier = self.member(seen.by).arrivals.insert(number, seen.at);
                assert_eq!(earlier, None, "{:?}: {number} came twice to {}", self.world, seen.by);
            } else if let Event::Lagged { missed } = seen.event {
                self.log(format_args!("{} gets lagged with {missed} at {:?}", seen.by, seen.at));
                self.member(seen.by).lagged.push(seen.at);
            } else if let Event::Status { node, status, .. } = &seen.event {
                self.log(format_args!("{} sees {} as {status:?}", seen.by, node.name));
            }
        }
    }

    /// Returns the end of the first time of this length without a fault, from `from` on.
    fn calm_until(&self, from: Time, span: Duration) -> Time {
        let extend = |end: Time, fault: &Range<Time>| match fault.start < end {
            true => end.max(fault.end + span),
            false => end,
        };
        self.faults.iter().fold(from + span, extend)
    }

    /// Returns whether the origin exited before it could deliver or report a broadcast.
    fn is_cut_short(&self, sent: &Sent) -> bool {
        let Some((exit, has_left)) = self.members[&sent.origin].exit else { return false };
        let is_disturbed =
            self.faults.iter().any(|it| it.start < exit && sent.at < it.end + RETURN);
        match (is_disturbed, has_left) {
            (false, true) => false,
            (false, false) => exit < sent.at + FIRST_COPY,
            (true, true) => self.faults.iter().any(|it| it.start < exit && exit < it.end + RETURN),
            (true, false) => exit < self.calm_until(sent.at, BOUND),
        }
    }

    /// Runs until each broadcast is due, and judges all of them. The faults must have ended.
    pub fn conclude(mut self) -> Verdict {
        self.run(BOUND + seconds(1));
        let mut verdict = Verdict::default();
        for (node, member) in &self.members {
            let newest: BTreeMap<_, _> =
                member.arrivals.keys().map(|number| (self.sent[*number].origin, *number)).collect();
            let mut first_loss = Time::NEVER;
            for (number, sent) in self.sent.iter().enumerate() {
                if sent.origin == *node || !member.owed.contains(&sent.at) {
                    continue;
                }
                let arrival = member.arrivals.get(&number);
                if arrival.is_none() {
                    self.log(format_args!("{node} lacks {number}: {sent:?}"));
                    first_loss = first_loss.min(sent.at);
                    verdict.lost += usize::from(member.exit.is_none());
                }
                let due = self.calm_until(sent.at, BOUND);
                let mut news = member.lagged.iter().chain(arrival);
                if due < member.owed.end && !news.any(|at| (sent.at..=due).contains(at)) {
                    self.log(format_args!("{node} has no news of {number}: {sent:?}"));
                    let is_last = newest.get(&sent.origin) < Some(&number);
                    match is_last && self.is_cut_short(sent) {
                        true => verdict.untold.insert((sent.origin, *node)),
                        false => verdict.silent.insert((sent.origin, *node)),
                    };
                }
            }
            verdict.lagged += member.lagged.len();
            if *node >= self.founders {
                verdict.lagged_newcomers += member.lagged.len();
            }
            verdict.needless += member.lagged.iter().filter(|at| **at < first_loss).count();
        }
        verdict
    }
}
