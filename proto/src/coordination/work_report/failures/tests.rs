use std::sync::Arc;
use std::time::Duration;

use super::FunctionEvent::{Cleared, Failed, Stalled, Started, Stopped, Waits};
use super::verdict::Evidence;
use super::{FailureRecords, FailureReport, FunctionEvent, Severity};
use crate::coordination::holds::HoldKey;
use crate::limits;
use crate::time::Time;
use crate::wire::report::Fact;

const ERROR: FunctionEvent<'_> = Failed { after: Duration::ZERO, text: "no database" };
const STALL: FunctionEvent<'_> = Stalled(Duration::from_secs(300));

type Story<'a> = &'a [(u64, FunctionEvent<'a>)];

fn at(seconds: u64) -> Time {
    Time::ZERO + Duration::from_secs(seconds)
}

fn play(story: Story<'_>) -> FailureRecords {
    let mut records = FailureRecords::default();
    for (second, event) in story {
        records.on_function_event(at(*second), &HoldKey::Lead, 1, *event);
    }
    records
}

/// Judges the stories of the members `0`, `1` and so on.
fn judge(stories: &[Story<'_>], second: u64, holder: Option<&str>) -> Option<Severity> {
    let evidence = |story| Evidence::of_statements(play(story).failure_facts(at(second)).collect());
    let all: Vec<_> = stories.iter().copied().map(evidence).collect();
    let named: Vec<_> =
        all.iter().zip(0..).map(|(evidence, n)| (n.to_string().into(), evidence)).collect();
    let report = FailureReport::of_responses(&named, holder.map(Arc::from), Vec::new());
    report.functions.first().map(|function| function.severity)
}

#[test]
fn a_run_that_lasts_or_succeeds_ends_the_failures() {
    let story = [(0, ERROR), (1, ERROR), (3, ERROR), (7, Started)];
    assert_eq!(judge(&[&story[..1]], 3, None), Some(Severity::Harmless));
    assert_eq!(judge(&[&story[..2]], 3, None), Some(Severity::Warning));
    assert_eq!(judge(&[&story], 16, Some("0")), Some(Severity::Problem));
    assert_eq!(judge(&[&story], 17, Some("0")), None);
    assert_eq!(judge(&[&[(0, ERROR), (1, ERROR), (2, Cleared)]], 2, None), None);
    let daily = [(0, ERROR), (1, Started), (86_400, ERROR)];
    assert_eq!(judge(&[&daily], 86_400, None), Some(Severity::Harmless));
}

#[test]
fn runs_that_fail_or_stall_slowly_add_up() {
    let slow = Failed { after: Duration::from_secs(50), text: "" };
    let story =
        [(50, slow), (51, Started), (101, slow), (103, Started), (153, slow), (157, Started)];
    assert_eq!(judge(&[&story], 206, Some("0")), Some(Severity::Problem));
    let stalls = [(300, STALL), (301, Started), (601, STALL), (603, Started), (903, STALL)];
    assert_eq!(judge(&[&stalls[..2]], 500, Some("0")), Some(Severity::Warning));
    assert_eq!(judge(&[&stalls[..2]], 901, Some("0")), None);
    assert_eq!(
        judge(&[&[&stalls[..], &[(904, Started)]].concat()], 1200, Some("0")),
        Some(Severity::Problem)
    );
}

#[test]
fn a_function_that_hangs_is_reported_until_it_returns() {
    assert_eq!(judge(&[&[(0, STALL)]], 86_400, None), Some(Severity::Problem));
    assert_eq!(judge(&[&[(0, STALL)]], 86_400, Some("other")), Some(Severity::Warning));
    assert_eq!(judge(&[&[(0, STALL), (900, Stopped)]], 901, None), Some(Severity::Harmless));
    assert_eq!(judge(&[&[(0, STALL), (900, Stopped)]], 86_400, None), None);
}

#[test]
fn a_new_worker_is_evidence_unless_several_members_have_just_failed() {
    let thrice = [(0, ERROR), (1, ERROR), (3, ERROR), (7, Waits), (12, Waits)];
    assert_eq!(judge(&[&thrice[..3]], 3, Some("other")), Some(Severity::Warning));
    let in_turn: [Story<'_>; 3] = [&[(0, ERROR)], &[(1, ERROR)], &[(2, ERROR)]];
    assert_eq!(judge(&in_turn, 11, Some("other")), Some(Severity::Problem));
    assert_eq!(judge(&in_turn, 12, Some("other")), Some(Severity::Warning));
    // A node without peers only notices that it does not get the work.
    assert_eq!(judge(&[&thrice], 16, None), Some(Severity::Problem));
    assert_eq!(judge(&[&thrice], 17, None), Some(Severity::Warning));
    assert_eq!(judge(&[&thrice], 113, None), None);
}

#[test]
fn the_text_is_one_short_line() {
    let long = "ü".repeat(limits::FAILURE_TEXT_BYTES);
    let cut = format!("{}...", "ü".repeat((limits::FAILURE_TEXT_BYTES - 3) / 2));
    for (text, expected) in [
        (
            "Traceback (most recent call last):\n  File \"a.py\"\n    f()\nOSError: full",
            "OSError: full",
        ),
        ("Error: full\r\n    at f (a.js:1:1)", "Error: full"),
        ("\n  indented\n  throughout", "indented"),
        ("", ""),
        (&long, &cut),
    ] {
        let records = play(&[(0, Failed { after: Duration::ZERO, text })]);
        let fact = records.failure_facts(at(0)).next();
        assert!(
            matches!(&fact, Some((_, Fact::Failure(failure))) if *failure.text == *expected),
            "{fact:?}"
        );
    }
}

#[test]
fn the_number_of_records_is_limited() {
    let mut records = FailureRecords::default();
    for function in 0..=limits::FAILING_FUNCTIONS as u64 {
        records.on_function_event(at(0), &HoldKey::Lead, function, ERROR);
    }
    assert_eq!(records.failure_facts(at(0)).count(), limits::FAILING_FUNCTIONS);
}
