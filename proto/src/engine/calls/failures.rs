//! The calls about failing functions of jobs and of the leader.

use crate::coordination::holds::HoldKey;
use crate::coordination::work_report::{FailureReport, FunctionEvent};
use crate::engine::Engine;
use crate::time::Time;
use crate::wire::report::Question;

/// Notes what has happened to a function of the application. `function` distinguishes the functions of one hold.
pub fn note_function(
    engine: &mut Engine,
    now: Time,
    key: &HoldKey,
    function: u64,
    event: FunctionEvent<'_>,
) {
    let failures = &mut engine.coordination.work_reports.failures;
    failures.records.on_function_event(now, key, function, event);
    failures.update_mark(&mut engine.membership, now);
}

/// Asks the members that have failing functions to describe them. Sends nothing if there are none.
pub fn survey_failures(engine: &mut Engine, now: Time) {
    let ctx = &mut engine.membership.ctx;
    let leader = engine.coordination.work_leader(ctx).map(|(id, _)| id);
    engine.coordination.work_reports.failures.inquiry.ask_marked(ctx, now, leader);
}

/// Returns whether a request of [`survey_failures`] is in flight. Each ends within a second.
#[must_use]
pub fn awaits_failures(engine: &Engine) -> bool {
    engine.coordination.work_reports.failures.inquiry.has_open_requests()
}

/// Returns the failing functions of this node, and of the members that have responded to [`survey_failures`].
#[must_use]
pub fn failure_report(engine: &Engine, now: Time) -> FailureReport {
    let (coordination, ctx) = (&engine.coordination, &engine.membership.ctx);
    let leader = coordination.work_leader(ctx).map(|(id, _)| id);
    let own = || coordination.work_answer(now, &Question::Jobs);
    coordination.work_reports.failures.inquiry.judge_responses(ctx, leader, &own)
}
