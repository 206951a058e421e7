//! The scheduled tasks of the applications, and their checkers. Each process follows its own wall clock.

use std::collections::BTreeMap;
use std::time::Duration;

use seafoam_proto::Time;
use seafoam_proto::api::task::{Overlap, TaskOptions};
use seafoam_proto::unstable::{Finding, Grant, RunId, RunStatus};

use super::checkers::{Check, Claims, Verdict, Work};
use super::drawn::Control;
use super::platform::{Platform, Role, TICK};

const PERIOD_MILLIS: u64 = 2000;
const GRACE: Duration = Duration::from_secs(10);
/// The name of each task, its retries, what happens at an overlap, and the longest run in milliseconds.
const TASKS: [(&str, u32, Overlap, u64); 4] = [
    ("quick", 0, Overlap::Wait, 1),
    ("retried", 2, Overlap::Wait, 600),
    ("slow", 0, Overlap::Wait, 3000),
    ("skipped", 0, Overlap::Skip, 3000),
];
const NOT_RECORDED: &str = "a process exited or was cut off before it had recorded its result";
const REPORTED: &str = "a caller got an error, or exited during its call";
const OVERTAKEN: &str = "ten later occurrences were called before it was decided";
const PAUSED: &str = "a caller was paused, which turns its reservation into a lost run";

/// One call of one process.
struct Call {
    node: usize,
    id: RunId,
    /// The index of the task, and the scheduled time.
    occurrence: (usize, u64),
    /// The value of [`Claims::losses`] when it began.
    losses: u64,
    /// When its present run ends.
    ends: Option<Time>,
}

#[derive(Clone, Copy)]
struct Start {
    node: usize,
    losses: u64,
    token: u64,
}

#[derive(Default)]
struct Occurrence {
    /// The value of [`Claims::losses`] at its first call. Only a later loss can remove the record of its miss.
    losses: Option<u64>,
    starts: Vec<Start>,
    /// When the application reported success.
    done: Option<Time>,
    /// Whether a call did not end normally.
    is_disturbed: bool,
    is_overtaken: bool,
    /// Whether the engine of a caller has recorded it as missed. Being overtaken is then no excuse.
    is_missed: bool,
    is_paused: bool,
    /// Whether a success was recorded before its lease could expire.
    is_recorded: bool,
}

impl Occurrence {
    /// Returns why it may have neither a run nor a record.
    fn excuse(&self, claims: &Claims) -> Option<&'static str> {
        let excuses = [
            self.is_disturbed.then_some(REPORTED),
            self.losses.and_then(|losses| claims.excuse(losses)),
            (self.is_overtaken && !self.is_missed).then_some(OVERTAKEN),
            self.is_paused.then_some(PAUSED),
        ];
        excuses.into_iter().flatten().next()
    }
}

#[derive(Default)]
pub(super) struct Schedule {
    /// The last scheduled time that each process has seen.
    seen: BTreeMap<usize, u64>,
    calls: Vec<Call>,
    occurrences: BTreeMap<(usize, u64), Occurrence>,
    /// The last start of each task.
    last: BTreeMap<usize, Start>,
    is_over: bool,
}

impl Schedule {
    pub(super) fn is_working(&self, node: usize) -> bool {
        self.calls.iter().any(|call| call.node == node && call.ends.is_some())
    }

    pub(super) fn paused(&mut self, node: usize) {
        for call in self.calls.iter().filter(|call| call.node == node) {
            self.occurrences.entry(call.occurrence).or_default().is_paused = true;
        }
    }

    pub(super) fn exited(&mut self, node: usize) {
        for call in self.calls.extract_if(.., |call| call.node == node) {
            self.occurrences.entry(call.occurrence).or_default().is_disturbed = true;
        }
    }
}

impl Platform {
    /// Makes the calls of a process that are due, and continues its open ones.
    pub(super) fn run_tasks(&mut self, node: usize) {
        let Some(pod) = self.pods.get(&node).filter(|_| self.world.runs(node)) else { return };
        if pod.role == Role::Replica && pod.terminated.is_none() && !self.schedule.is_over {
            let due = self.world.wall_millis_of(node) / PERIOD_MILLIS;
            let seen = self.schedule.seen.insert(node, due).unwrap_or(due);
            (seen + 1..=due).for_each(|period| self.call_tasks(node, period * PERIOD_MILLIS));
        }
        let own: Vec<_> = self.schedule.calls.extract_if(.., |call| call.node == node).collect();
        for call in own {
            let call = self.continue_call(call);
            self.schedule.calls.extend(call);
        }
    }

    fn call_tasks(&mut self, node: usize, scheduled: u64) {
        for (task, (name, retries, overlap, _)) in TASKS.into_iter().enumerate() {
            let options = TaskOptions::default().grace(GRACE).retries(retries).overlap(overlap);
            let options =
                if self.drawn.has_long_leases { options } else { options.lease(self.drawn.lease) };
            let own_name = self.drawn.has(Control::OwnTaskNames).then(|| format!("{name} {node}"));
            let name = own_name.as_deref().unwrap_or(name);
            let occurrence = (task, scheduled);
            let state = self.schedule.occurrences.entry(occurrence).or_default();
            state.losses.get_or_insert(self.claims.losses());
            if self.drawn.has(Control::SkippedCalls) {
                continue;
            }
            let begun = self
                .world
                .command(node, |it, now| it.begin_task(now, name, Some(scheduled), options));
            match begun {
                Some(Ok(id)) => self.schedule.calls.push(Call {
                    node,
                    id,
                    occurrence,
                    losses: self.claims.losses(),
                    ends: None,
                }),
                Some(Err(_)) | None => state.is_disturbed = true,
            }
        }
    }

    /// Returns the call unless it is over.
    fn continue_call(&mut self, mut call: Call) -> Option<Call> {
        let (Call { node, id, occurrence, .. }, now) = (&call, self.world.now);
        let (node, id, occurrence) = (*node, *id, *occurrence);
        let status = self.world.command(node, |engine, now| engine.run_status(now, id))?;
        let later = (occurrence.0, occurrence.1 + 1)..(occurrence.0 + 1, 0);
        let later = self.schedule.occurrences.range(later).take(10).count();
        let state = self.schedule.occurrences.entry(occurrence).or_default();
        state.is_disturbed |= matches!(status, RunStatus::Lost | RunStatus::Over(Err(_)));
        if status == RunStatus::Lost {
            // The application has a fifth of a lease, of which it can lose one tick before it looks.
            let stopped = now + (self.drawn.lease / 5).saturating_sub(TICK) * 9 / 10;
            call.ends = call.ends.map(|ends| ends.min(stopped));
        }
        if call.ends.take_if(|ends| *ends <= now).is_some() {
            let fails = status == RunStatus::Lost || self.random.chance(200);
            state.done = (!fails).then_some(now);
            self.world.command(node, |it, now| it.end_run(now, id, fails.then_some("intended")));
        } else if let RunStatus::Over(_) = status {
            let is_last = state.starts.last().is_some_and(|start| start.node == node);
            state.is_recorded |=
                is_last && state.done.is_some_and(|at| now.since(at) < self.drawn.lease / 5);
            state.is_overtaken |= later >= 10;
            state.is_missed |=
                self.world.command(node, |engine, _| engine.has_recorded_miss(id))?;
            self.world.command(node, |engine, now| engine.remove_run(now, id));
            return None;
        } else if let Some(grant) = self.world.command(node, |it, now| it.start_run(now, id))? {
            self.judge_start(&call, grant);
            call.ends = Some(now + Duration::from_millis(self.random.below(TASKS[occurrence.0].3)));
        }
        Some(call)
    }

    fn judge_start(&mut self, call: &Call, grant: Grant) {
        let &Call { node, occurrence: (task, scheduled), losses, .. } = call;
        let (now, (name, retries, ..)) = (self.world.now, TASKS[task]);
        let token = if self.drawn.has(Control::ReusedTokens) { 1 } else { grant.token };
        let start = Start { node, losses, token };
        let title =
            format!("node {node} starts attempt {} of {name} at {scheduled}", grant.attempt);
        self.note(&title);
        let works = |other: &&Call| other.occurrence.0 == task && other.ends > Some(now);
        let rivals = self.schedule.calls.iter().filter(works).map(|other| other.node);
        let rival = rivals.min_by_key(|rival| self.work.was_paused(now, *rival));
        let last = self.schedule.last.insert(task, start);
        let state = self.schedule.occurrences.entry((task, scheduled)).or_default();
        let broken = |before: Start, what: String| {
            let excuse = self.claims.excuse(before.losses);
            excuse.map_or_else(|| Verdict::Violated(format!("{title}, {what}")), Verdict::Excused)
        };
        let once = match state.starts.first() {
            Some(before) if state.starts.len() as u32 > retries => {
                broken(*before, "which has run".into())
            }
            Some(_) if state.done.is_some() && !state.is_recorded => Verdict::Excused(NOT_RECORDED),
            Some(before) if state.done.is_some() => broken(*before, "which is done".into()),
            Some(_) | None => Verdict::Held,
        };
        state.starts.push(start);
        let alone = match rival {
            None => Verdict::Held,
            Some(rival) if self.work.was_paused(now, rival) => Verdict::Excused(Work::PAUSED),
            Some(rival) => broken(last.unwrap_or(start), format!("beside node {rival}")),
        };
        self.report.judge(now, Check::OneRun, once);
        self.report.judge(now, Check::NoOverlap, alone);
        let Some(last) = last else { return };
        let rises = match start.token > last.token {
            true => Verdict::Held,
            false => broken(last, format!("below the token {}", last.token)),
        };
        self.report.judge(now, Check::RunTokensRise, rises);
    }

    /// Ends the schedule, and checks that the cluster has counted each occurrence that did not run.
    pub(super) fn finish_tasks(&mut self) {
        self.schedule.is_over = true;
        let is_idle = self.wait_until(Duration::from_secs(120), |it| it.schedule.calls.is_empty());
        self.judge_progress((!is_idle).then(|| "calls for tasks are still open".to_owned()));
        let Some(node) = self.long_lived().first().copied() else { return };
        let mut records = None;
        self.wait_until(Duration::from_secs(60), |it| {
            match std::mem::take(&mut it.world.findings).pop() {
                Some(Ok(Finding::Tasks(tasks))) => records = Some(tasks),
                _ => _ = it.world.command(node, |engine, now| engine.list_tasks(now, now.0)),
            }
            records.is_some()
        });
        self.judge_progress(records.is_none().then(|| "the tasks cannot be listed".to_owned()));
        let (now, records) = (self.world.now, records.unwrap_or_default());
        let missed =
            |name: &str| records.iter().find(|it| *it.name == *name).map_or(0, |it| it.missed);
        let mut counted = TASKS.map(|(name, ..)| missed(name));
        let mut occurrences: Vec<_> = self.schedule.occurrences.iter().collect();
        // A record has only the number of misses. Those that have no excuse use it up first.
        occurrences.sort_by_key(|(_, state)| state.excuse(&self.claims).is_some());
        for ((task, scheduled), state) in occurrences {
            let verdict = if !state.starts.is_empty() {
                Verdict::Held
            } else if counted[*task] > 0 {
                counted[*task] -= 1;
                Verdict::Held
            } else if let Some(excuse) = state.excuse(&self.claims) {
                Verdict::Excused(excuse)
            } else {
                let (name, ..) = TASKS[*task];
                Verdict::Violated(format!("{name} at {scheduled} has no run and no record"))
            };
            self.report.judge(now, Check::NoGap, verdict);
        }
    }
}
