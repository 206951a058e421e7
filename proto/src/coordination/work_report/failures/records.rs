//! The failures of this node's own functions, and when they are forgotten.
//!
//! A *recovery* removes a record. It is a run that succeeds, or that lasts twice as long as the failed one, between 10
//! and 60 s. After a missed progress timeout, it must last twice that timeout, and at least 10 s. Without another run,
//! a record is forgotten after 90 s plus twice that time. A hang is reported for as long as it lasts.

use std::sync::Arc;
use std::time::Duration;

use crate::coordination::functions::LONGEST_PAUSE;
use crate::coordination::holds::HoldKey;
use crate::limits;
use crate::support::sorted::SortedMap;
use crate::time::{Time, whole_millis};
use crate::wire::report::{Fact, Failure, FailureKind, Statement};

/// Minimum duration of a run that counts as a recovery.
const SHORTEST_RECOVERY: Duration = Duration::from_secs(10);
/// Maximum duration that a run needs to count as a recovery after an error. The backoff also
/// restarts after a run of this duration.
const LONGEST_RECOVERY: Duration = LONGEST_PAUSE;
/// Minimum lifetime of the record of a function that does not run. It outlasts the longest backoff.
const MEMORY: Duration = Duration::from_secs(90);

/// What has happened to the function of a job, or of the leader.
#[derive(Clone, Copy, Debug)]
pub enum FunctionEvent<'a> {
    /// The node waits for a tenure in which the function can run.
    Waits,
    /// A run has begun.
    Started,
    /// A run has ended with an error.
    Failed {
        /// Duration of the run.
        after: Duration,
        /// The application's description of the error.
        text: &'a str,
    },
    /// A run has reported no progress for this time. The function has not returned yet.
    Stalled(Duration),
    /// A run has not returned within this time after it was told to stop, and the node keeps its hold.
    NotStopped(Duration),
    /// The application has not begun its work within this time after the grant.
    NotStarted(Duration),
    /// A run that was told to stop has returned.
    Stopped,
    /// The earlier failures no longer matter: a run has succeeded, the application responds again, or it has
    /// removed the function.
    Cleared,
}

#[derive(Clone, Copy)]
enum Phase {
    /// The application hangs, so the node cannot try again.
    Blocked,
    Pausing,
    Waiting {
        since: Time,
    },
    Running {
        since: Time,
    },
}

struct FailureRecord {
    kind: FailureKind,
    /// Number of failures without a recovery between them.
    count: u32,
    failed_at: Time,
    text: Arc<str>,
    /// Time for which a run must last to show that the cause is gone.
    recovery: Duration,
    phase: Phase,
    /// When the function has last failed, or returned from a hang.
    idle_since: Time,
}

impl FailureRecord {
    /// Returns whether the record can be dropped: the function has recovered, or its idle time exceeds the limit.
    fn has_expired(&self, now: Time) -> bool {
        match self.phase {
            Phase::Blocked => false,
            Phase::Running { since } => now.since(since) >= self.recovery,
            // The record lasts while a few other members fail in the same way, so that their failures add up.
            Phase::Pausing | Phase::Waiting { .. } => {
                now.since(self.idle_since) >= MEMORY.saturating_add(self.recovery.saturating_mul(2))
            }
        }
    }

    /// Returns the record as it is sent to a node that reports failures.
    fn describe(&self, now: Time) -> Failure {
        let is_long = |since| now.since(since) >= self.recovery;
        Failure {
            kind: self.kind,
            count: self.count,
            since_millis: whole_millis(now.since(self.failed_at)),
            text: Arc::clone(&self.text),
            is_blocked: matches!(self.phase, Phase::Blocked),
            is_running: matches!(self.phase, Phase::Running { .. }),
            is_passed_over: matches!(self.phase, Phase::Waiting { since } if is_long(since)),
            is_recent: !is_long(self.failed_at),
        }
    }
}

/// At most [`limits::FAILING_FUNCTIONS`] records, by the name of the job and the id of the function. The name is
/// empty for the leader.
#[derive(Default)]
pub(crate) struct FailureRecords(SortedMap<(Arc<str>, u64), FailureRecord>);

impl FailureRecords {
    pub(crate) const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn remove_expired(&mut self, now: Time) {
        self.0.retain(|_, record| !record.has_expired(now));
    }

    /// Records a failure of a function, or a change of its phase.
    pub(crate) fn on_function_event(
        &mut self,
        now: Time,
        key: &HoldKey,
        function: u64,
        event: FunctionEvent<'_>,
    ) {
        let key = match key {
            HoldKey::Lead => (Arc::default(), function),
            HoldKey::Job(name) => (Arc::clone(name), function),
            HoldKey::Run(_) => return, // a task has a record of its own
        };
        self.remove_expired(now);
        // A recovery takes twice as long as the error or the missed progress did, within its limits. A
        // function that fails slowly would otherwise count as recovered before each failure, and these would
        // never add up.
        let (kind, text, recovery) = match event {
            FunctionEvent::Waits => return self.enter(now, &key, Phase::Waiting { since: now }),
            FunctionEvent::Started => return self.enter(now, &key, Phase::Running { since: now }),
            FunctionEvent::Stopped => return self.enter(now, &key, Phase::Pausing),
            FunctionEvent::Cleared => {
                self.0.remove(&key);
                return;
            }
            FunctionEvent::Failed { after, text } => {
                (FailureKind::Failed, summary(text), after.saturating_mul(2).min(LONGEST_RECOVERY))
            }
            FunctionEvent::Stalled(limit) => (
                FailureKind::Stalled,
                format!("no progress for {limit:?}"),
                limit.saturating_mul(2),
            ),
            FunctionEvent::NotStopped(limit) => {
                (FailureKind::Stalled, format!("no stop within {limit:?}"), Duration::ZERO)
            }
            FunctionEvent::NotStarted(limit) => {
                (FailureKind::NotStarted, format!("no start within {limit:?}"), Duration::ZERO)
            }
        };
        let earlier = self.0.remove(&key).map_or(0, |record| record.count);
        // If the table is full, the node is marked already, and its other records are reported.
        if self.0.len() < limits::FAILING_FUNCTIONS {
            let record = FailureRecord {
                kind,
                count: earlier.saturating_add(1),
                failed_at: now,
                text: text.into(),
                recovery: recovery.max(SHORTEST_RECOVERY),
                phase: if kind == FailureKind::Failed { Phase::Pausing } else { Phase::Blocked },
                idle_since: now,
            };
            self.0.insert(key, record);
        }
    }

    /// Changes the phase of a function that has a record. A wait that continues keeps its start.
    fn enter(&mut self, now: Time, key: &(Arc<str>, u64), phase: Phase) {
        let Some(record) = self.0.get_mut(key) else { return };
        match (record.phase, phase) {
            (Phase::Waiting { .. }, Phase::Waiting { .. }) => return,
            (Phase::Blocked, _) => record.idle_since = now,
            _ => {}
        }
        record.phase = phase;
    }

    pub(crate) fn failure_facts(&self, now: Time) -> impl Iterator<Item = Statement> {
        let current = self.0.iter().filter(move |(_, record)| !record.has_expired(now));
        current
            .map(move |((name, _), record)| (Arc::clone(name), Fact::Failure(record.describe(now))))
    }
}

/// Returns the line of a failure's text that names the error, cut to [`limits::FAILURE_TEXT_BYTES`].
///
/// Stack traces indent their frames. Python's also have a heading, and name the error after the frames.
fn summary(text: &str) -> String {
    let names_error = |line: &&str| {
        line.starts_with(|first: char| !first.is_whitespace()) && !line.starts_with("Traceback (")
    };
    let line = text.lines().find(names_error).or_else(|| text.trim().lines().next());
    let line = line.unwrap_or_default().trim_end();
    if line.len() <= limits::FAILURE_TEXT_BYTES {
        return line.to_owned();
    }
    let fits = |(start, letter): &(usize, char)| {
        start + letter.len_utf8() + "...".len() <= limits::FAILURE_TEXT_BYTES
    };
    line.char_indices().take_while(fits).map(|(_, letter)| letter).chain("...".chars()).collect()
}
