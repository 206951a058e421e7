//! The leader's watch for keys and jobs that stay without a worker.
//!
//! The leader's table only suggests that work is idle, and it lacks the names of keys. The watch
//! therefore asks for a survey, and logs its result.

use std::mem;
use std::sync::Arc;
use std::time::Duration;

use super::WorkQuery;
use crate::api::work::{GroupWork, WorkReport};
use crate::context::Context;
use crate::support::paged::PagedMap;
use crate::time::Time;

/// Minimum interval between two checks of the leader's table.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Minimum time without a worker before the leader warns. A failover takes less.
const MIN_IDLE_TIME: Duration = Duration::from_secs(10);
/// Minimum interval between two surveys, and so between two warnings, about one group or job.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);
/// Number of keys that a warning names.
const NAMED_KEYS: usize = 3;
/// Number of characters of a key in a warning.
const KEY_CHARACTERS: usize = 80;

/// What the leader assigns.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum WorkSubject {
    Group(Arc<str>),
    Job(Arc<str>),
}

/// What the leader's table shows of one subject.
#[derive(Clone, Copy)]
pub(crate) struct Coverage {
    /// Number of hash slots with keys that no worker has. A job has one slot.
    pub(crate) idle_slots: u64,
    /// Whether only a survey can show that all of its work has a worker.
    pub(crate) may_be_idle: bool,
}

#[derive(Default)]
struct IdlePeriod {
    /// Since when work has been idle, or `None` if it no longer is.
    since: Option<Time>,
    /// Earliest time of the next survey.
    next_survey: Time,
    /// Whether the survey that runs is about this subject.
    is_surveyed: bool,
    /// Number of keys without a worker, as the last line in the log has it.
    idle_count: u64,
}

/// The subjects with idle work, and those that had some within the last minute. The leader's table
/// limits their number.
#[derive(Default)]
pub(crate) struct IdleWatch {
    next_check: Time,
    idle_periods: PagedMap<WorkSubject, IdlePeriod>,
}

impl IdleWatch {
    /// Returns whether it is time to call [`check_coverage`](Self::check_coverage).
    pub(crate) fn is_due(&self, now: Time) -> bool {
        now >= self.next_check
    }

    /// Forgets everything, because this node does not lead.
    pub(crate) fn stop(&mut self) {
        self.idle_periods.clear();
    }

    /// Takes note of which subjects have idle work. Returns the query of a survey to begin, whose
    /// result goes to [`on_report`](Self::on_report).
    pub(crate) fn check_coverage(
        &mut self,
        ctx: &mut Context,
        now: Time,
        subjects: &PagedMap<WorkSubject, Coverage>,
        may_survey: bool,
    ) -> Option<WorkQuery> {
        self.next_check = now + CHECK_INTERVAL;
        for (subject, _) in subjects.iter().filter(|(_, coverage)| coverage.may_be_idle) {
            self.idle_periods.get_or_default(subject.clone()).since.get_or_insert(now);
        }
        for (subject, period) in self.idle_periods.iter_mut() {
            let is_idle = subjects.get(subject).map(|coverage| coverage.may_be_idle);
            if is_idle != Some(true) {
                period.since = None;
                if mem::take(&mut period.idle_count) > 0 {
                    ctx.info(recovery(subject, is_idle.is_some()));
                }
            }
        }
        self.idle_periods.retain(|_, period| period.since.is_some() || now < period.next_survey);
        // A failover takes longer with a longer lease. The two times are equal for the default lease.
        let idle_time = MIN_IDLE_TIME.max(ctx.lease() * 10 / 3);
        let mut names = Vec::new();
        for (WorkSubject::Group(name) | WorkSubject::Job(name), period) in
            self.idle_periods.iter_mut()
        {
            let is_long = period.since.is_some_and(|since| now >= since + idle_time);
            if may_survey && is_long && now >= period.next_survey {
                (period.is_surveyed, period.next_survey) = (true, now + WARNING_INTERVAL);
                names.push(Arc::clone(name));
            }
        }
        // A query names one subject or all.
        let name = names.pop()?;
        Some(WorkQuery { name: names.is_empty().then_some(name), limit: NAMED_KEYS })
    }

    /// Logs the idle work that a survey has confirmed.
    pub(crate) fn on_report(&mut self, ctx: &mut Context, now: Time, report: &WorkReport) {
        for (subject, period) in self.idle_periods.iter_mut() {
            let is_surveyed = mem::take(&mut period.is_surveyed);
            let Some(since) = period.since.filter(|_| is_surveyed) else { continue };
            if let Some((count, text)) = warning(subject, now.since(since).as_secs(), report) {
                (period.idle_count, period.next_survey) = (count, now + WARNING_INTERVAL);
                ctx.warn(text);
            } else if mem::take(&mut period.idle_count) > 0 {
                ctx.info(recovery(subject, true));
            }
        }
    }

    /// Returns the number of keys without a worker that the last warning had, if it still applies.
    pub(crate) fn idle_count(&self, subject: &WorkSubject) -> u64 {
        self.idle_periods.get(subject).map_or(0, |period| period.idle_count)
    }
}

/// Returns the number of keys without a worker and the line about them, or `None` if there is none.
fn warning(subject: &WorkSubject, seconds: u64, report: &WorkReport) -> Option<(u64, String)> {
    match subject {
        WorkSubject::Group(name) => {
            let group =
                report.groups.iter().find(|group| group.name == *name && group.idle_count > 0)?;
            let GroupWork { idle_count, key_count, .. } = group;
            let text = format!(
                "{idle_count} of {key_count} keys of the group {name:?} have no worker{}; \
                 `seafoam work {name}` lists them",
                examples(group)
            );
            Some((*idle_count, text))
        }
        WorkSubject::Job(name) => {
            let idle = report.jobs.iter().find(|job| job.name == *name)?.idle.as_ref()?;
            Some((
                1,
                format!("the job {name:?} has had no worker for {seconds} s: {}", idle.message),
            ))
        }
    }
}

/// Names the listed keys without a worker, and the reason for each run of them.
fn examples(group: &GroupWork) -> String {
    let keys = group.keys.iter().filter_map(|work| Some((&work.key, &work.idle.as_ref()?.message)));
    let keys: Vec<_> = keys.collect();
    let mut text = String::new();
    for run in keys.chunk_by(|one, other| one.1 == other.1) {
        let short =
            |key: &str| format!("{:?}", key.chars().take(KEY_CHARACTERS).collect::<String>());
        let names: Vec<_> = run.iter().map(|(key, _)| short(key)).collect();
        let reason = run.first().map_or("", |(_, reason)| reason);
        let start = if text.is_empty() { ", such as" } else { " and" };
        text.push_str(&format!("{start} {} ({reason})", names.join(", ")));
    }
    text
}

/// Returns the log line that ends a warning. `is_wanted` is whether any member still wants the work.
fn recovery(subject: &WorkSubject, is_wanted: bool) -> String {
    match (subject, is_wanted) {
        (WorkSubject::Group(name), true) => {
            format!("all keys of the group {name:?} have a worker again")
        }
        (WorkSubject::Group(name), false) => {
            format!("no member lists keys of the group {name:?} any more")
        }
        (WorkSubject::Job(name), true) => format!("the job {name:?} has a worker again"),
        (WorkSubject::Job(name), false) => format!("no member wants the job {name:?} any more"),
    }
}
