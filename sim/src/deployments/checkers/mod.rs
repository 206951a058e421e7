//! The checkers of deployments, and their common report.
//!
//! A checker judges each case by what the applications and the platform have observed. It excuses a
//! broken rule only in a situation that the manual excludes from the guarantee. What the rule does not apply to is
//! no case, such as the first token, or a `lagged` after a fault.
//!
//! | checker | one case is | excused if |
//! | --- | --- | --- |
//! | one leader, terms rise | the start of a tenure | in `tasks`, where clocks differ by a minute, the last term may be lost, for 2 minutes |
//! | one worker | the start of work on a key or job | a worker without a leader needs longer to stop than the manual allows, or was paused |
//! | tokens rise | the start of work on a key or job | never |
//! | one winner | the result of a call whose name has a winner | a mistaken list has made half of the voters new |
//! | failed claims take no name | a name with a failed call | a process exited before it could withdraw its call |
//! | one run, runs do not overlap, tokens of runs rise | the start of a run | as for one winner; a retry follows a success that was not recorded; the earlier run was paused |
//! | run or recorded as missed | an occurrence | as for one winner, if that happened after a call for it; a caller got an error, exited or was paused; ten later occurrences were called first |
//! | progress | a deployment, or a step with a voter: within 120 s, a node leads, all work has a worker, and a new name has a winner; at the end of a seed, every name is decided | a mistaken list gives half of the voters or more an empty disk; a caller of the name exited while it was cut off from a voter |
//!
//! All checkers also excuse what follows when the entry of a sole voter does not resolve to its running
//! predecessor. The seed then ends. `sim/tests/world/deployments.rs` has a control for each checker, and a ceiling
//! for each excuse in each mode.

mod claims;
mod leaders;
mod work;

use std::collections::BTreeMap;
use std::fmt;

use seafoam_proto::Time;

pub(crate) use claims::Claims;
pub(crate) use leaders::Leaders;
pub(crate) use work::Work;

use super::Kind;
use crate::world::World;

/// A rule, with the cases that its checker counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Check {
    /// When a tenure begins, no other node leads.
    OneLeader,
    /// When a tenure begins, its term is higher than all earlier ones.
    TermsRise,
    /// When work on a key or job begins, no other application works on it.
    OneWorker,
    /// When work on a key or job begins, its token is higher than that of each earlier worker.
    TokensRise,
    /// A call of `claim` returns false if its name has a winner.
    OneWinner,
    /// A name with a failed call is not taken unless a call has returned true.
    FailedClaims,
    /// After a deployment or one of its steps, the cluster works again.
    Progress,
    /// An occurrence of a task starts again only as a retry that was requested.
    OneRun,
    /// When a run starts, the work of all other runs of its task has stopped.
    NoOverlap,
    /// When a run starts, its token is higher than that of the last one.
    RunTokensRise,
    /// An occurrence runs, or is recorded as missed.
    NoGap,
    /// A message arrives once, and after the earlier ones of its sender.
    InOrder,
    /// A message arrives, or `lagged` follows it.
    NoSilentLoss,
    /// A deployment without faults causes no `lagged`.
    NoNeedlessLagged,
    /// No call of the map fails in an orderly deployment that keeps a ready copy.
    NoFailedCall,
    /// The map starts empty only if all listed copies were lost, and never in such a deployment.
    NoNeedlessReset,
    /// When the calls have ended, all copies and watches have the same entries.
    Convergence,
}

impl Check {
    /// All rules.
    pub const ALL: [Self; 17] = [
        Self::OneLeader,
        Self::TermsRise,
        Self::OneWorker,
        Self::TokensRise,
        Self::OneWinner,
        Self::FailedClaims,
        Self::Progress,
        Self::OneRun,
        Self::NoOverlap,
        Self::RunTokensRise,
        Self::NoGap,
        Self::InOrder,
        Self::NoSilentLoss,
        Self::NoNeedlessLagged,
        Self::NoFailedCall,
        Self::NoNeedlessReset,
        Self::Convergence,
    ];
    /// The rules of maps.
    pub const OF_MAPS: [Self; 3] = [Self::NoFailedCall, Self::NoNeedlessReset, Self::Convergence];
    /// The rules of messages.
    pub const OF_MESSAGES: [Self; 3] = [Self::InOrder, Self::NoSilentLoss, Self::NoNeedlessLagged];
    /// The rules of tasks.
    pub const OF_TASKS: [Self; 4] =
        [Self::OneRun, Self::NoOverlap, Self::RunTokensRise, Self::NoGap];

    /// Returns the name for reports.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::OneLeader => "one leader",
            Self::TermsRise => "terms rise",
            Self::OneWorker => "one worker",
            Self::TokensRise => "tokens rise",
            Self::OneWinner => "one winner",
            Self::FailedClaims => "failed claims take no name",
            Self::Progress => "progress",
            Self::OneRun => "one run",
            Self::NoOverlap => "runs do not overlap",
            Self::RunTokensRise => "tokens of runs rise",
            Self::NoGap => "run or recorded as missed",
            Self::InOrder => "once and in order",
            Self::NoSilentLoss => "delivered or lagged",
            Self::NoNeedlessLagged => "no needless lagged",
            Self::NoFailedCall => "no failed call",
            Self::NoNeedlessReset => "no needless reset",
            Self::Convergence => "copies and watches agree",
        }
    }
}

/// The cases of one checker.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Count {
    /// Number of all cases, including the excused and the violated ones.
    pub checked: u64,
    /// Number of cases that broke the rule outside of its guarantee, by reason.
    pub excuses: BTreeMap<&'static str, u64>,
    /// Number of cases that broke the rule without an excuse.
    pub violated: u64,
}

impl Count {
    /// Returns the number of excused cases.
    #[must_use]
    pub fn excused(&self) -> u64 {
        self.excuses.values().sum()
    }

    pub(crate) fn add(&mut self, other: &Self) {
        self.checked += other.checked;
        self.violated += other.violated;
        for (reason, cases) in &other.excuses {
            *self.excuses.entry(reason).or_default() += cases;
        }
    }
}

/// A case that broke a rule without an excuse.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Violation {
    /// The rule.
    pub check: Check,
    /// The last deployment that had begun.
    pub deployment: Kind,
    /// The time and what happened.
    pub text: String,
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({:?}): {}", self.check.name(), self.deployment, self.text)
    }
}

pub(crate) enum Verdict {
    Held,
    Excused(&'static str),
    Violated(String),
}

pub(crate) struct Report {
    pub(crate) deployment: Kind,
    pub(crate) counts: [Count; Check::ALL.len()],
    /// The first violation of each checker.
    pub(crate) violations: Vec<Violation>,
    pub(crate) story: Vec<String>,
    /// A broken assumption of all guarantees. It excuses what follows, and ends the seed.
    pub(crate) broken_assumption: Option<&'static str>,
}

impl Default for Report {
    fn default() -> Self {
        Self {
            deployment: Kind::FirstStart,
            counts: Default::default(),
            violations: Vec::new(),
            story: Vec::new(),
            broken_assumption: None,
        }
    }
}

impl Report {
    pub(crate) fn note(&mut self, now: Time, text: impl fmt::Display) {
        self.story.push(format!("{} {text}", seconds(now)));
    }

    /// Returns whether further steps would prove nothing: progress has failed, or an assumption.
    pub(crate) const fn is_stuck(&self) -> bool {
        self.counts[Check::Progress as usize].violated > 0 || self.broken_assumption.is_some()
    }

    /// Counts a case of a rule that has no excuses.
    pub(crate) fn check(&mut self, now: Time, check: Check, violation: Option<String>) {
        self.judge(now, check, violation.map_or(Verdict::Held, Verdict::Violated));
    }

    pub(crate) fn judge(&mut self, now: Time, check: Check, verdict: Verdict) {
        let count = &mut self.counts[check as usize];
        count.checked += 1;
        match (verdict, self.broken_assumption) {
            (Verdict::Held, _) => {}
            (Verdict::Excused(reason), _) | (Verdict::Violated(_), Some(reason)) => {
                *count.excuses.entry(reason).or_default() += 1;
            }
            (Verdict::Violated(text), None) => {
                count.violated += 1;
                if count.violated == 1 {
                    self.note(now, format_args!("VIOLATION: {text}"));
                    let text = format!("at {}, {text}", seconds(now));
                    self.violations.push(Violation { check, deployment: self.deployment, text });
                }
            }
        }
    }
}

fn seconds(time: Time) -> String {
    format!("{}.{:03} s", time.millis() / 1000, time.millis() % 1000)
}

/// Returns whether `node` lists the process of `other`, which has this name, as healthy.
pub(crate) fn lists(world: &World, node: usize, (other, name): (usize, &str)) -> bool {
    let address = world.current_address(other).ip();
    node == other
        || world.view(node, name).is_some_and(|it| it.is_healthy() && it.ip == Some(address))
}
