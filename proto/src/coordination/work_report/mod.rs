//! The report on the work of a cluster.
//!
//! Only workers have the names of keys, and only the leader has the permits. A survey therefore asks
//! both over TCP, in two rounds: first for the hashes of all keys, from which it counts, and then for
//! the names of the keys that it lists. Nothing is sent unless somebody asks for a report, or the
//! leader finds that work has had no worker for long.

mod failures;
mod orphans;
mod reasons;
mod survey;
mod tally;
mod watch;

use std::sync::Arc;

use crate::ids::Ticket;

use failures::Failures;
pub use failures::{FailingFunction, FailureReport, FunctionEvent, Severity};
pub(crate) use orphans::{LastCandidate, Orphans};
pub(crate) use survey::{Survey, SurveyedMember};
pub(crate) use watch::{Coverage, IdleWatch, WorkSubject};

/// Selects what a [`WorkReport`](crate::WorkReport) contains.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct WorkQuery {
    /// The name of the only group or job to report, or `None` for all.
    pub name: Option<Arc<str>>,
    /// Maximum number of keys to list for each group. The counts include all keys.
    pub limit: usize,
}

impl WorkQuery {
    /// The default of [`limit`](Self::limit).
    pub const DEFAULT_LIMIT: usize = 1000;
}

impl Default for WorkQuery {
    fn default() -> Self {
        Self { name: None, limit: Self::DEFAULT_LIMIT }
    }
}

/// Numbers about work that a node has without asking others, by the name of the group or job.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct WorkGauges {
    /// Number of keys that this node lists.
    pub keys_listed: Vec<(Arc<str>, u64)>,
    /// Number of keys on which this node works.
    pub keys_held: Vec<(Arc<str>, u64)>,
    /// For each job that this node wants: 1 if it holds the job, and otherwise 0.
    pub jobs_held: Vec<(Arc<str>, u64)>,
    /// On the leader: number of the 1024 hash slots of an exclusive group that have no worker.
    pub slots_idle: Vec<(Arc<str>, u64)>,
    /// On the leader: number of exclusive keys that stay without a worker, by its last survey.
    pub keys_idle: Vec<(Arc<str>, u64)>,
    /// On the leader, for each job: 1 if it has no worker, and otherwise 0.
    pub jobs_idle: Vec<(Arc<str>, u64)>,
}

/// The surveys that this node runs.
#[derive(Default)]
pub(crate) struct WorkReports {
    /// Each survey with the ticket of its caller, or with `None` if the watch began it.
    pub(crate) surveys: Vec<(Option<Ticket>, Survey)>,
    pub(crate) watch: IdleWatch,
    pub(crate) orphans: Orphans,
    pub(crate) failures: Failures,
}
