//! The leader's memory of jobs whose last worker has died.
//!
//! The leader's table forgets a job with its last candidate. That is right if the application has ended the
//! job or has left. After a crash, it would hide the job just when it needs attention.

use std::sync::Arc;
use std::time::Duration;

use crate::context::Context;
use crate::limits;
use crate::support::paged::PagedMap;
use crate::time::Time;
use crate::wire::Status;
use crate::wire::report::{Assigning, Fact, Permit, Statement};

/// Time for which an orphaned job is reported, unless a member wants it again.
const KEPT_IF_DEAD: Duration = Duration::from_secs(86_400);
/// Time within which a silent candidate must be declared dead. Otherwise only its withdrawal was lost.
const KEPT_IF_SILENT: Duration = Duration::from_secs(60);
/// Time within which a candidate that has vanished without a silence must be declared dead. The notice of a
/// crash can reach the leader's table before the member table.
const KEPT_IF_ACTIVE: Duration = Duration::from_secs(5);

/// The member that has asked for a job most recently, according to the leader's table.
pub(crate) struct LastCandidate {
    pub(crate) job: Arc<str>,
    pub(crate) member: Arc<str>,
    pub(crate) short_id: u32,
    /// Whether it has missed a request.
    pub(crate) is_silent: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum CandidateState {
    Active,
    Silent,
    Dead,
}

struct WatchedJob {
    member: Arc<str>,
    /// Distinguishes the candidate's process from a later one with the same name.
    short_id: u32,
    seen: Time,
    state: CandidateState,
}

/// The last candidate of each job, for at most [`limits::JOB_RECORDS`] jobs.
#[derive(Default)]
pub(crate) struct Orphans(PagedMap<Arc<str>, WatchedJob>);

impl Orphans {
    /// Forgets everything, because this node does not lead.
    pub(crate) fn clear(&mut self) {
        self.0.clear();
    }

    /// Records the present candidates, and checks whether earlier ones have left or died.
    pub(crate) fn update(&mut self, ctx: &Context, now: Time, candidates: Vec<LastCandidate>) {
        let find = |name: &str| ctx.members.with_name(name);
        for LastCandidate { job, member, short_id, is_silent } in candidates {
            let has_capacity = self.0.len() < limits::JOB_RECORDS;
            match self.0.get_mut(&job) {
                // `seen` stays the time at which the candidate was last active.
                Some(watched) if is_silent => {
                    if watched.state == CandidateState::Active {
                        watched.state = CandidateState::Silent;
                    }
                }
                None if !has_capacity => {}
                Some(_) | None => {
                    let watched =
                        WatchedJob { member, short_id, seen: now, state: CandidateState::Active };
                    self.0.insert(job, watched);
                }
            }
        }
        self.0.retain(|_, watched| {
            let process = find(&watched.member).filter(|found| found.short_id == watched.short_id);
            match process {
                Some(member) if member.status == Status::Left => return false,
                Some(member) if member.is_healthy() => {}
                // It has just asked for the job, regardless of its status in the member table.
                Some(_) | None if watched.seen == now => {}
                Some(_) | None => watched.state = CandidateState::Dead,
            }
            let limit = match watched.state {
                CandidateState::Active => KEPT_IF_ACTIVE,
                CandidateState::Silent => KEPT_IF_SILENT,
                CandidateState::Dead => KEPT_IF_DEAD,
            };
            now.since(watched.seen) < limit
        });
    }

    fn lost(&self) -> impl Iterator<Item = (&Arc<str>, &WatchedJob)> {
        self.0.iter().filter(|(_, watched)| watched.state == CandidateState::Dead)
    }

    /// Returns the names of the jobs whose last candidate has died.
    pub(crate) fn names(&self) -> impl Iterator<Item = &Arc<str>> {
        self.lost().map(|(name, _)| name)
    }

    /// Describes each such job by an expired permit, which all versions can read.
    pub(crate) fn facts(&self, now: Time) -> impl Iterator<Item = Statement> {
        self.lost().map(move |(name, watched)| {
            let permit = Permit {
                member: Arc::clone(&watched.member),
                silent_millis: now.since(watched.seen).as_millis() as u64,
                remaining_millis: 0,
                held: vec![1], // a job has only the first slot
                stopping: Vec::new(),
            };
            (
                Arc::clone(name),
                Fact::Candidates(Assigning { wait_millis: 0, permits: vec![permit] }),
            )
        })
    }
}
