//! Judges how serious the failures of each function are, from the responses of the members.

use std::sync::Arc;

use crate::limits;
use crate::support::paged::PagedMap;
use crate::wire::report::{Fact, Failure, FailureKind, Permit, Statement};

/// Number of failures, in all members together, from which a function keeps failing.
const KEEPS_FAILING: u64 = 3;

/// How serious the failures of a function are.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Severity {
    /// The work is not being done.
    Problem,
    /// The function has failed more than once or hangs, but another run does the work or may do so.
    Warning,
    /// A single failure, which is being retried.
    Harmless,
}

/// The function of one job, or of the leader, that has failed recently.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FailingFunction {
    /// Name of the job, or `None` for the leader.
    pub job: Option<Arc<str>>,
    /// How serious the failures are.
    pub severity: Severity,
    /// The member that now does the work and has not failed at it, if one is known.
    pub successor: Option<Arc<str>>,
    /// The members with their failures: those that hang, and then the most recent first. Never empty.
    pub failures: Vec<(Arc<str>, Failure)>,
}

/// The failing functions of a cluster.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct FailureReport {
    /// The worst first, and then sorted by name.
    pub functions: Vec<FailingFunction>,
    /// The members that have failures and have not described them, sorted by name.
    pub unanswered: Vec<Arc<str>>,
}

/// The part of one member's response that the verdict needs.
#[derive(Default)]
pub(super) struct Evidence {
    failures: Vec<(Arc<str>, Failure)>,
    /// Jobs with their holders. `None` is the member itself.
    holders: Vec<(Arc<str>, Option<Arc<str>>)>,
}

impl Evidence {
    /// Extracts the failures and the holders of jobs from a member's response.
    pub(super) fn of_statements(statements: Vec<Statement>) -> Self {
        let works = |permit: &Permit| {
            let is_valid = permit.silent_millis == 0 && permit.remaining_millis > 0;
            is_valid && !permit.held.is_empty() && permit.stopping.is_empty()
        };
        let mut evidence = Self::default();
        for (name, fact) in statements {
            match fact {
                Fact::Failure(failure) => evidence.failures.push((name, failure)),
                Fact::Job(held) => evidence.holders.extend(held.map(|_| (name, None))),
                Fact::Candidates(assigning) => {
                    let permit = assigning.permits.into_iter().find(works);
                    evidence.holders.extend(permit.map(|permit| (name, Some(permit.member))));
                }
                Fact::Share(_) | Fact::Leads | Fact::Group(_) | Fact::Key(_) | Fact::More => {}
            }
        }
        evidence.failures.truncate(limits::FAILING_FUNCTIONS);
        evidence.holders.truncate(limits::JOB_RECORDS + limits::JOBS);
        evidence
    }
}

impl FailureReport {
    /// Groups the failures of all members by function, and judges each. `leader` is the member that runs the
    /// leader's function.
    pub(super) fn of_responses(
        responses: &[(Arc<str>, &Evidence)],
        leader: Option<Arc<str>>,
        mut unanswered: Vec<Arc<str>>,
    ) -> Self {
        let mut failures: PagedMap<Arc<str>, Vec<_>> = PagedMap::new();
        // The leader's function has the empty name.
        let mut holders: PagedMap<_, _> =
            leader.into_iter().map(|name| (Arc::<str>::default(), name)).collect();
        for (member, evidence) in responses {
            for (job, failure) in &evidence.failures {
                failures
                    .get_or_default(Arc::clone(job))
                    .push((Arc::clone(member), failure.clone()));
            }
            for (job, holder) in &evidence.holders {
                holders.insert(Arc::clone(job), Arc::clone(holder.as_ref().unwrap_or(member)));
            }
        }
        let judge = |(job, mut failures): (Arc<str>, Vec<(Arc<str>, Failure)>)| {
            failures.sort_by_key(|(_, failure)| (!failure.is_blocked, failure.since_millis));
            let holder = holders.get(&job);
            // A holder that has not described its failures may be failing at this very function.
            let successor = holder.filter(|holder| {
                !unanswered.contains(holder) && failures.iter().all(|(member, _)| member != *holder)
            });
            // Without peers, or without a leader, only the long wait of a candidate shows that there is a holder.
            let has_unknown_holder = holder.is_none()
                && failures.iter().any(|(_, failure)| failure.is_passed_over)
                && failures.iter().all(|(_, failure)| !failure.is_running);
            let severity = severity(&failures, successor.is_some() || has_unknown_holder);
            let job = (!job.is_empty()).then_some(job);
            FailingFunction { job, severity, successor: successor.cloned(), failures }
        };
        let mut functions: Vec<_> = failures.into_iter().map(judge).collect();
        functions.sort_by(|one, other| {
            one.severity.cmp(&other.severity).then_with(|| one.job.cmp(&other.job))
        });
        unanswered.sort_unstable();
        Self { functions, unanswered }
    }
}

impl FailingFunction {
    /// Returns the number of failures in all members together.
    #[must_use]
    pub fn failure_count(&self) -> u64 {
        total(&self.failures)
    }
}

fn total(failures: &[(Arc<str>, Failure)]) -> u64 {
    failures.iter().map(|(_, failure)| u64::from(failure.count)).sum()
}

/// Judges the failures of one function. `has_moved` is whether a member without failures has the work.
fn severity(failures: &[(Arc<str>, Failure)], has_moved: bool) -> Severity {
    let any = |has: fn(&Failure) -> bool| failures.iter().any(|(_, failure)| has(failure));
    let (count, hangs) = (total(failures), any(|failure| failure.is_blocked));
    // If the work has just failed in several members, the next one proves nothing until its run has lasted.
    // One member can have several entries, so the entries are of several members only if two neighbours
    // differ in their member.
    let fails_in_turn =
        any(|failure| failure.is_recent) && failures.windows(2).any(|pair| pair[0].0 != pair[1].0);
    // A member that hangs cannot retry, so one such failure stops the work unless another run has it.
    let is_abandoned = hangs && !has_moved && !any(|failure| failure.is_running);
    if is_abandoned || (count >= KEEPS_FAILING && (fails_in_turn || !has_moved)) {
        Severity::Problem
    } else if hangs
        || count > 1
        || any(|failure| failure.kind == FailureKind::Stalled && failure.is_recent)
    {
        // Unlike a single error, a single stall has already lasted a whole timeout. So it remains a warning
        // after the function has returned, for as long as a recovery takes.
        Severity::Warning
    } else {
        Severity::Harmless
    }
}
