//! Random options of one seed: how large the group is, how much it says, and which faults occur.

use std::time::Duration;

use super::program::Habits;
use super::scene::Task;
use crate::random::Random;

/// A fault, or a change of the members.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fault {
    /// Kill a process.
    Kill,
    /// Start a process, on a new host or on one whose process has ended.
    Start,
    /// Tell a process to end.
    End,
    /// Replace all processes: new ones start together, and each old one ends when a new one is ready.
    Replace,
    /// Pause a process.
    Pause,
    /// Cut some members off from the others.
    Cut,
    /// End all cuts.
    Heal,
    /// Let a program do nothing for a while, or for ever.
    Freeze,
    /// Let a function not return for a while, or never.
    Hang,
}

const FAULTS: [Fault; 8] = [
    Fault::Kill,
    Fault::Start,
    Fault::End,
    Fault::Replace,
    Fault::Pause,
    Fault::Cut,
    Fault::Freeze,
    Fault::Hang,
];

/// The options of one seed.
#[derive(Clone, Debug)]
pub struct Drawn {
    /// Number of nodes at the start.
    pub nodes: usize,
    /// Faults that occur.
    pub faults: Vec<Fault>,
    /// Mean time between two faults.
    pub calm: Duration,
    /// Mean time between two actions of programs.
    pub pause: Duration,
    /// Duration of the faults.
    pub span: Duration,
    /// Packets lost, per thousand.
    pub loss_permille: u64,
    /// Messages that are published at once, at most.
    pub burst: u64,
    /// What the functions of receivers do, besides keeping a message.
    pub tasks: Vec<Task>,
    /// How the programs' loops work.
    pub habits: Habits,
}

impl Drawn {
    /// Draws the options of a seed.
    #[must_use]
    pub fn of(seed: u64) -> Self {
        let mut random = Random::new(seed ^ 0x6709);
        let r = &mut random;
        let mut faults: Vec<_> = FAULTS.into_iter().filter(|_| r.chance(400)).collect();
        if faults.contains(&Fault::Cut) {
            faults.push(Fault::Heal);
        }
        let tasks = [Task::Fail, Task::Wait, Task::Ask, Task::Reply, Task::Publish];
        Self {
            nodes: 2 + r.place(6),
            faults,
            calm: Duration::from_millis(r.between(500, 10_000)),
            pause: Duration::from_millis(r.between(10, 1000)),
            span: Duration::from_secs(r.between(20, 90)),
            loss_permille: if r.chance(400) { r.between(1, 60) } else { 0 },
            burst: r.one_of(&[1, 1, 5, 30, 200]),
            tasks: tasks.into_iter().filter(|_| r.chance(500)).collect(),
            habits: Habits::default(),
        }
    }

    /// Draws the length of a message: most are short, and a few have some MB.
    pub fn length(random: &mut Random) -> usize {
        let most = match random.below(1000) {
            0..600 => 100,
            600..800 => 5000,
            800..998 => 150_000,
            _ => 4 << 20,
        };
        random.place(most)
    }
}
