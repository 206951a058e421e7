//! Runs one seed of deployments: a platform updates, scales and reconfigures a small service whose
//! applications lead, hold jobs and exclusive keys, and make claims.
//!
//! Each process gets a new address, and finds the others through DNS, which can be late or stale. The
//! checkers compare what the applications observe with `docs/reference/guarantees.md`.
//!
//! The seed modulo 3 selects voters with disks, voters without disks, or one machine. A seed also draws packet loss
//! of up to 3 %, DNS records that are up to 6 s late or stale and are cached for up to 30 s, work that takes up to
//! 18 s to stop, and drifting clocks. The engine is the real one, but the scenario models the runtime around it:
//! seeds, stored peers, and closing after a name conflict.
//!
//! | `--only` | deployment |
//! | --- | --- |
//! | `rolling`, `bluegreen`, `restartall` | replicas or voters are replaced one at a time, as a whole, or after all have stopped |
//! | `scale` | the number of replicas changes, between 0 and 10 |
//! | `overlap` | a process starts under the name of one that still runs |
//! | `commands` | short-lived members claim one name and leave |
//! | `outage` | one or two processes are cut off before a rolling update |
//! | `bycall`, `byconfiguration` | voters are added, removed, replaced or lost, as the manual describes |
//! | `mistaken` | the configuration replaces a voter or adds two, which the manual forbids |
//! | `kills`, `pauses`, `storeoutage`, `lostrecord` | only on one machine, and in the scenarios `arbiter`, `tasks` and `jobs`: processes are killed or paused; the store is down, stalls, or loses the record or its last writes |
//!
//! This module is public only for the command and the tests of this crate. Any release can change it.

mod application;
mod arbiter;
pub(crate) mod checkers;
mod claiming;
mod dns;
pub(crate) mod drawn;
mod messaging;
pub(crate) mod platform;
mod predecessor;
pub(crate) mod rollouts;
mod scheduling;
mod seeds;
mod summary;
#[cfg(test)]
mod tests;
mod voter_changes;

pub use checkers::{Check, Count, Violation};
pub use drawn::{Control, Mode};
pub use rollouts::Kind;
pub use summary::Summary;

use std::time::Duration;

use seafoam_proto::Time;

use crate::driver::{Length, Workload, drive};
use crate::random::Random;
use drawn::Drawn;
use platform::Platform;

/// Number of deployments in one seed, including the first start.
const DEPLOYMENTS: usize = 6;

/// Restricts what a seed draws.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Options {
    /// Only the kinds of deployments whose names contain this text follow the first start.
    pub only: String,
    /// A fault outside of the guarantees, which a checker must report.
    pub control: Option<Control>,
    /// Whether all seeds have the mode [`Mode::Arbiter`].
    pub has_arbiter: bool,
    /// Whether the replicas run scheduled tasks instead of jobs, with clocks that differ by up to a minute.
    /// Every fourth seed then has an arbiter.
    pub has_tasks: bool,
    /// Whether all seeds have voters, and deployments that kill or pause the holders of jobs.
    pub has_job_faults: bool,
    /// Whether the processes post messages instead of working. Every fourth seed then has an arbiter.
    pub has_messages: bool,
    /// Whether the processes call a shared map instead. Of five seeds, two have an arbiter, and one has one machine.
    pub has_maps: bool,
    /// Whether the story includes the log lines of the nodes.
    pub logs: bool,
}

/// Result of one seed.
#[derive(Debug)]
#[non_exhaustive]
pub struct Outcome {
    /// The seed.
    pub seed: u64,
    /// The mode of the cluster.
    pub mode: Mode,
    /// Description of the random cluster.
    pub drawn: String,
    /// The deployments, in order.
    pub deployments: Vec<Kind>,
    /// Number of cases of each checker, in the order of [`Check::ALL`].
    pub counts: [Count; Check::ALL.len()],
    /// The first violation of each checker.
    pub violations: Vec<Violation>,
    /// What the platform and the applications did, with times.
    pub story: Vec<String>,
    /// The calls of the map, as lines for `testing/histories`.
    pub history: Vec<String>,
    /// The longest call of the map in each measured failover.
    pub failovers: Vec<(Kind, Duration)>,
    /// Hash of all packets, events and changes of member tables, with their times.
    pub trace: u64,
}

/// Runs one seed. Without an arbiter, the seed modulo 3 selects the mode, as [`Mode`] lists them.
#[must_use]
pub fn run(seed: u64, options: &Options) -> Outcome {
    let mut random = Random::new(seed);
    let drawn = Drawn::new(seed, &mut random, options);
    let platform = Platform::new(seed, drawn, random, options.logs);
    let mut run = Run { platform, options, deployments: Vec::new(), next: Some(Kind::FirstStart) };
    drive(&mut run, Length::Rounds(DEPLOYMENTS));
    let Run { mut platform, deployments, .. } = run;
    platform.finish_claims();
    for node in 0..platform.world.nodes() {
        platform.close_map(node);
    }
    let report = platform.report;
    Outcome {
        seed,
        mode: platform.drawn.mode,
        drawn: format!("{:?}", platform.drawn),
        deployments,
        counts: report.counts,
        violations: report.violations,
        story: report.story,
        history: platform.maps.history,
        failovers: platform.maps.failovers,
        trace: platform.world.trace(),
    }
}

struct Run<'a> {
    platform: Platform,
    options: &'a Options,
    deployments: Vec<Kind>,
    next: Option<Kind>,
}

impl Workload for Run<'_> {
    fn now(&self) -> Time {
        self.platform.world.now
    }

    fn has_failed(&self) -> bool {
        self.platform.report.is_stuck()
    }

    fn play_round(&mut self, _: usize) {
        let Some(kind) = self.next else { return };
        self.deployments.push(kind);
        self.platform.deploy(kind);
        if self.platform.world.seed % 3 == 1 && self.platform.drawn.mode == Mode::Arbiter {
            self.platform.convert_store();
        }
        self.next = self.platform.draw_deployment(&self.options.only);
    }

    fn recover(&mut self) {
        if self.options.has_tasks {
            self.platform.finish_tasks();
        }
    }
}
