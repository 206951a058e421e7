//! Drives one seed of a workload: rounds of random faults, then recovery.

mod faults;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use seafoam_proto::Time;

pub(crate) use faults::{Fault, Faults};

/// A cluster with its applications, the faults that their guarantees cover, and their checkers.
pub(crate) trait Workload {
    fn now(&self) -> Time;

    /// Returns whether a violation ends the run.
    fn has_failed(&self) -> bool;

    /// Starts the nodes, unless the constructor has done so.
    fn begin(&mut self) {}

    /// Causes faults and calls, and advances the time.
    fn play_round(&mut self, round: usize);

    /// Ends the faults, and checks that the cluster works again.
    fn recover(&mut self);
}

/// Result of one seed of a scenario with random faults.
#[derive(Debug)]
pub struct Outcome {
    /// The random cluster and its faults.
    pub drawn: String,
    /// Virtual time in hours, multiplied by the number of nodes.
    pub node_hours: f64,
    /// What the run has exercised, and how often.
    pub counts: Vec<(&'static str, usize)>,
    /// What went wrong.
    pub violations: Vec<String>,
    /// Hash of all packets, events and changes of member tables, with their times.
    pub trace: u64,
}

/// How long the faults go on.
#[derive(Clone, Copy)]
pub(crate) enum Length {
    Rounds(usize),
    Time(Duration),
}

/// Runs a workload until it has recovered or failed.
pub(crate) fn drive(workload: &mut impl Workload, length: Length) {
    workload.begin();
    let (rounds, end) = match length {
        Length::Rounds(rounds) => (rounds, Time::NEVER),
        Length::Time(span) => (usize::MAX, workload.now() + span),
    };
    for round in 0..rounds {
        if workload.has_failed() || workload.now() >= end {
            break;
        }
        workload.play_round(round);
    }
    if !workload.has_failed() {
        workload.recover();
    }
}

/// Calls [`drive`], and returns the message of a panic. The workload keeps what it recorded before.
pub(crate) fn drive_catching_panic(workload: &mut impl Workload, length: Length) -> Option<String> {
    let panic = catch_unwind(AssertUnwindSafe(|| drive(workload, length))).err()?;
    let literal = panic.downcast_ref::<&str>().unwrap_or(&"a panic without a message");
    Some(panic.downcast_ref::<String>().cloned().unwrap_or_else(|| (*literal).to_owned()))
}
