//! Ends each kind of hold, under each decider, in each way.
//!
//! Three replicas compete for one name. Their work takes time to stop, and the judge sees only that work
//! and the faults, never the state of an engine.
//!
//! This module is public only for the command and the tests of this crate. Any release can change it.

mod cell;
mod endings;
mod handle;
mod judge;
mod kernel;
pub(crate) mod machine;
mod replica;
mod site;
mod summary;

pub use cell::{Cell, Control, Decider, Ending, Kind};
pub use judge::{Excuse, Outcome, Rule};
pub use summary::Summary;

use site::Site;

/// Number of times that a seed ends the hold. The second ending meets what the first has left behind.
const ROUNDS: usize = 2;

/// Runs one seed of a cell.
#[must_use]
pub fn run(cell: Cell, seed: u64, control: Option<Control>) -> Outcome {
    let mut site = Site::new(cell, seed, control);
    for _ in 0..ROUNDS {
        if site.judge.outcome.violations.is_empty() {
            site.play_round();
        }
    }
    site.judge.outcome
}
