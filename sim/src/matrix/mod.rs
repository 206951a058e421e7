//! Ends each kind of hold, under each decider, in each way.
//!
//! Three replicas compete for one name. Their work takes time to stop, and the judge sees only that work
//! and the faults, never the state of an engine.
//!
//! The replicas use the engine's own state machine and shutdown, and each seed ends the hold twice. The stores are
//! models, which differ in their clocks and in what a restart reveals. The production rig has real ones.
//!
//! # Cells
//!
//! | dimension | values for `--only` |
//! | --- | --- |
//! | kind | `lead`, `job`, `key`, `task` (with retries), `lock`, `timed` (a lock with `at_most` and `extend`) |
//! | decider | `machine`, `voters`, `postgres`, `kubernetes`, and `rows`: PostgreSQL's row format, which some seeds keep converting |
//! | mode | `alone`: the cells of the arbiters again with `peers_enabled = false`, except `key` |
//! | voluntary ending | `release`, `resign` (for a lock, an operator's release), `leave`, `deploy`, and `outlast`: a leave or close whose work takes 30 to 60 s to stop, except `timed` |
//! | fault | `crash`, `pause`, `partition`, `outage`, `lostrecord`, `clockstep`. On one machine, a partition leaves the holder alone with the store, an outage is one of the disk, and `lostrecord` replaces all other replicas. |
//!
//! Work takes up to 15 s to stop after the other voluntary endings, and almost a fifth of a lease after
//! a fault or an operator's release. A seed also draws last wills, `lock` or
//! `try_lock`, delays, and whether the work returns during the fault.
//!
//! # Rules
//!
//! | rule | what must hold | excuse, and for how long |
//! | --- | --- | --- |
//! | `NoOverlap` | when work starts, all earlier work has stopped | the earlier process is paused, and a fifth of a lease more; for `timed`, and for jobs and locks in `alone`, 1.5 leases after the store's clock has jumped forward |
//! | `HolderFirst` | the same for a run, a leased lock or a job in the store that takes up to 15 s to stop during an outage | none |
//! | `LossIsNoticed` | work whose overlap is excused has stopped when the excuse ends | none |
//! | `TokensRise` | each token is higher than the last | none |
//! | `OneSuccess` | an occurrence does not start again after a success | the success falls into a pause or partition of its process, or into the writes that a failover loses |
//! | `RetriesContinue` | a call with retries ends only after a success, or with an error | none |
//! | `Progress` | work resumes, leaves complete and calls end, within a time that depends on the ending | none |
//!
//! `sim/tests/world/matrix.rs` has a control for each rule, and a ceiling for each excuse. The matrix omits two
//! cases that have no guarantee:
//!
//! - work on a lead, job or key that exceeds its time to stop during an outage
//! - a process that starts within half a lease after all records were deleted, and asks for a task or lock in that
//!   time
//!
//! This module is public only for the command and the tests of this crate. Any release can change it.

mod cell;
mod endings;
mod handle;
mod judge;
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
