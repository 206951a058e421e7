//! Judges the work of the replicas.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::ops::RangeInclusive;

use seafoam_proto::Time;

use super::cell::{Ending, Setup};

/// What must hold in every cell.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Rule {
    /// When work starts, all earlier work has stopped.
    NoOverlap,
    /// No work overlaps after an outage, even if it needs more than its time to stop.
    HolderFirst,
    /// Work whose overlap is excused has stopped when the excuse ends.
    LossIsNoticed,
    /// Each token is higher than that of the previous work.
    TokensRise,
    /// An occurrence does not start again after a success.
    OneSuccess,
    /// A call with retries left ends only after a success, or with an error.
    RetriesContinue,
    /// Work starts, leaves complete and calls end, in a limited time.
    Progress,
}

/// A limit of the guarantees that the manual states.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Excuse {
    /// Paused work cannot stop, so only its token protects.
    Paused,
    /// A process was paused or cut off between its success and the record of it.
    SuccessNotRecorded,
    /// The decider has lost the record.
    LostWrite,
    /// The decider's clock has jumped forward, which ends a hold time early.
    ClockJumped,
}

/// An excuse for one rule, for a limited time.
pub(super) struct Allowance {
    pub(super) rule: Rule,
    pub(super) excuse: Excuse,
    /// The node of the earlier work.
    pub(super) node: usize,
    pub(super) during: RangeInclusive<Time>,
}

/// The result of one seed of a cell.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Outcome {
    /// Number of cases of each rule.
    pub checked: BTreeMap<Rule, u64>,
    /// The excuse of each case that needed one.
    pub excused: Vec<Excuse>,
    /// The first violation of each rule.
    pub violations: BTreeMap<Rule, String>,
    /// The faults, the work and the log lines, with times.
    pub story: Vec<String>,
}

/// The start or the success of some work.
#[derive(Clone, Copy)]
struct Mark {
    node: usize,
    at: Time,
}

pub(super) struct Judge {
    pub(super) outcome: Outcome,
    pub(super) allowances: Vec<Allowance>,
    overlap_rule: Rule,
    /// The nodes that work. One that has a successor has the time at which its excuse ends.
    workers: BTreeMap<usize, Option<Time>>,
    /// The last token, and its node.
    last_token: Option<(u64, usize)>,
    /// The last success of the present occurrence.
    success: Option<Mark>,
}

impl Judge {
    pub(super) fn new(setup: &Setup) -> Self {
        let is_slow = setup.stop_time > setup.cell.time_to_stop();
        let outlasts_outage = is_slow && setup.cell.ending == Ending::Outage;
        Self {
            outcome: Outcome { story: vec![format!("{setup:?}")], ..Outcome::default() },
            allowances: Vec::new(),
            overlap_rule: if outlasts_outage { Rule::HolderFirst } else { Rule::NoOverlap },
            workers: BTreeMap::new(),
            last_token: None,
            success: None,
        }
    }

    pub(super) fn note(&mut self, now: Time, text: impl Display) {
        self.outcome.story.push(format!("{:.3?} {text}", now.since(Time::ZERO)));
    }

    /// Counts a case of a rule.
    pub(super) fn check(&mut self, now: Time, rule: Rule, violation: Option<String>) {
        *self.outcome.checked.entry(rule).or_default() += 1;
        if let Some(text) = violation {
            self.note(now, format_args!("VIOLATION of {rule:?}: {text}"));
            self.outcome.violations.entry(rule).or_insert(text);
        }
    }

    /// Counts an excuse if one applies, and returns its end.
    fn excuse(&mut self, rule: Rule, Mark { node, at }: Mark) -> Option<Time> {
        let allowance = self.allowances.iter().rfind(|allowance| {
            allowance.rule == rule && allowance.node == node && allowance.during.contains(&at)
        })?;
        self.outcome.excused.push(allowance.excuse);
        Some(*allowance.during.end())
    }

    pub(super) fn started(&mut self, now: Time, node: usize, token: u64) {
        self.note(now, format_args!("node {node} starts to work with token {token}"));
        let mut overlap = None;
        for other in self.workers.keys().copied().collect::<Vec<_>>() {
            match self.excuse(self.overlap_rule, Mark { node: other, at: now }) {
                Some(end) => _ = self.workers.insert(other, Some(end)),
                None => overlap = Some(format!("node {node} starts while node {other} works")),
            }
        }
        self.check(now, self.overlap_rule, overlap);
        self.workers.insert(node, None);

        let Some((last, node)) = self.last_token.replace((token, node)) else { return };
        let falls =
            last >= token && self.excuse(Rule::TokensRise, Mark { node, at: now }).is_none();
        self.check(now, Rule::TokensRise, falls.then(|| format!("token {token} follows {last}")));
    }

    pub(super) fn stopped(&mut self, now: Time, node: usize) {
        let Some(excused_until) = self.workers.remove(&node) else { return };
        self.note(now, format_args!("node {node} has stopped"));
        if excused_until.is_some() {
            self.check(now, Rule::LossIsNoticed, None);
        }
    }

    /// Reports work that outlasts its excuse.
    pub(super) fn observe(&mut self, now: Time) {
        let late = self.workers.iter_mut().find_map(|(node, excused_until)| {
            excused_until.take_if(|end| *end < now).map(|_| *node)
        });
        if let Some(node) = late {
            let text = format!("node {node} still works after its successor has started");
            self.check(now, Rule::LossIsNoticed, Some(text));
        }
    }

    pub(super) const fn next_occurrence(&mut self) {
        self.success = None;
    }

    pub(super) fn attempted(&mut self, now: Time, node: usize) {
        let success = self.success.filter(|mark| self.excuse(Rule::OneSuccess, *mark).is_none());
        let text =
            success.map(|mark| format!("node {node} repeats the success of node {}", mark.node));
        self.check(now, Rule::OneSuccess, text);
    }

    pub(super) fn succeeded(&mut self, now: Time, node: usize) {
        self.note(now, format_args!("node {node} succeeds"));
        self.success = Some(Mark { node, at: now });
    }

    /// Judges a call for the present occurrence that has ended without an error.
    pub(super) fn call_returned(&mut self, now: Time, node: usize) {
        let is_dropped = self.success.is_none()
            && self.excuse(Rule::RetriesContinue, Mark { node, at: now }).is_none();
        let text =
            is_dropped.then(|| format!("the call of node {node} returns before any success"));
        self.check(now, Rule::RetriesContinue, text);
    }
}
