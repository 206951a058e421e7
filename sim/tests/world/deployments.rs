//! Random deployments, and the controls that show that each of their checkers can fail.

use seafoam_sim::deployments::{self, Check, Control, Mode, Options, Summary};
use seafoam_sim::parallel;

const ARBITER: &[Mode] = &[Mode::Arbiter];
/// The modes of the scenario `jobs`.
const JOB_FAULTS: &[Mode] = &[Mode::Disks, Mode::Memory];

/// For a mode, a checker and a part of a reason, the percentage of the cases that may be excused.
const CEILINGS: &[(Mode, Check, &str, u64)] = &[
    // In the scenario `jobs`, a deployment pauses processes for up to three leases, as it does with an arbiter.
    (Mode::Disks, Check::OneWorker, "was paused", 2),
    (Mode::Disks, Check::OneWinner, "mistaken list", 3),
    (Mode::Disks, Check::NoGap, "got an error", 12),
    (Mode::Machine, Check::OneWorker, "was paused", 12),
    (Mode::Arbiter, Check::TermsRise, "clocks differ", 3),
    (Mode::Arbiter, Check::OneWorker, "was paused", 6),
    (Mode::Arbiter, Check::NoGap, "got an error", 7),
];
/// The ceiling of every other excuse.
const RARE_PERCENT: u64 = 1;
/// A smaller number of cases counts as this one, because a single seed can dominate it.
const SMALLEST_SAMPLE: u64 = 800;

fn assert_excuses_are_limited(summary: &Summary, mode: Mode) {
    for check in Check::ALL {
        let count = summary.count(mode, check);
        for (reason, cases) in count.excuses {
            let ceiling = CEILINGS.iter().find(|(its_mode, its_check, part, _)| {
                *its_mode == mode && *its_check == check && reason.contains(part)
            });
            let percent = ceiling.map_or(RARE_PERCENT, |(.., percent)| *percent);
            let most = count.checked.max(SMALLEST_SAMPLE) * percent / 100;
            assert!(cases <= most, "{mode:?}, {check:?}: over {percent} %: {reason}\n{summary}");
        }
    }
}

/// Runs seeds, and asserts that no checker has found anything.
fn run_seeds(seeds: std::ops::Range<u64>, configure: impl Fn(&mut Options)) -> Summary {
    let mut options = Options::default();
    configure(&mut options);
    let (mut summary, mut failures) = (Summary::default(), Vec::new());
    let run = |seed| deployments::run(seed, &options);
    parallel::each_seed(seeds, parallel::cores(), run, |seed, outcome| {
        summary.add(&outcome);
        failures.extend(outcome.violations.iter().map(|it| format!("seed {seed}: {it}")));
    });
    assert!(failures.is_empty(), "{}\n{summary}", failures.join("\n"));
    summary
}

/// Runs seeds, and asserts that no checker has found anything and that each has judged cases.
fn assert_safe(seeds: std::ops::Range<u64>, modes: &[Mode]) -> Summary {
    let summary = run_seeds(seeds, |options| {
        options.has_arbiter = modes == ARBITER;
        options.has_job_faults = modes == JOB_FAULTS;
    });
    for &mode in modes {
        assert_excuses_are_limited(&summary, mode);
        let mut of_others = [&Check::OF_TASKS[..], &Check::OF_MESSAGES, &Check::OF_MAPS].concat();
        if !mode.keeps_claims() {
            of_others.extend([Check::OneWinner, Check::FailedClaims]);
        }
        // Calls to the store of a machine hardly ever fail.
        of_others.extend((mode == Mode::Machine).then_some(Check::FailedClaims));
        for check in Check::ALL.iter().filter(|check| !of_others.contains(check)) {
            let count = summary.count(mode, *check);
            assert!(count.checked > count.excused(), "{mode:?}, {check:?}:\n{summary}");
        }
    }
    summary
}

#[test]
fn a_few_deployments_keep_the_guarantees() {
    assert_safe(0..12, &Mode::OF_WORK);
}

#[test]
fn a_few_deployments_with_an_arbiter_keep_the_guarantees() {
    assert_safe(0..6, ARBITER);
}

#[test]
fn a_few_deployments_with_voters_and_crashes_keep_the_guarantees() {
    assert_safe(0..4, JOB_FAULTS);
}

#[test]
#[ignore = "long"]
fn five_thousand_deployments_keep_the_guarantees() {
    for modes in [&Mode::OF_WORK, ARBITER, JOB_FAULTS] {
        let summary = assert_safe(0..840, modes);
        assert!(summary.deployments() >= 5000, "{summary}");
    }
}

/// Runs seeds with tasks in all modes. Returns the number of occurrences.
fn assert_tasks_are_safe(seeds: std::ops::Range<u64>) -> u64 {
    let summary = run_seeds(seeds, |options| options.has_tasks = true);
    eprintln!("{summary}");
    let modes = [Mode::Disks, Mode::Machine, Mode::Arbiter].into_iter();
    modes.clone().for_each(|mode| assert_excuses_are_limited(&summary, mode));
    for (mode, check) in modes.clone().flat_map(|mode| Check::OF_TASKS.map(|it| (mode, it))) {
        let count = summary.count(mode, check);
        assert!(count.checked > 2 * count.excused(), "{mode:?}, {check:?}");
    }
    modes.map(|mode| summary.count(mode, Check::NoGap).checked).sum()
}

#[test]
fn tasks_run_once_through_a_few_deployments() {
    assert_tasks_are_safe(0..8);
}

#[test]
#[ignore = "long"]
fn a_hundred_thousand_occurrences_run_once() {
    assert!(assert_tasks_are_safe(0..600) >= 100_000);
}

#[test]
fn tasks_with_different_names_are_found() {
    assert_found(Control::OwnTaskNames, "scale", [0, 3, 6], &[Check::OneRun, Check::NoOverlap]);
}

#[test]
fn an_occurrence_without_a_run_or_record_is_found() {
    assert_found(Control::SkippedCalls, "none", [0, 3, 6], &[Check::NoGap]);
}

#[test]
fn a_reused_token_of_a_run_is_found() {
    assert_found(Control::ReusedTokens, "scale", [0, 3, 6], &[Check::RunTokensRise]);
}

/// Asserts that a checker reports a fault in one of these seeds.
fn assert_found(control: Control, only: &str, seeds: [u64; 3], checks: &[Check]) {
    let mut options = Options::default();
    (options.control, options.only) = (Some(control), only.to_owned());
    options.has_arbiter = control == Control::HiddenFailover;
    options.has_tasks =
        matches!(control, Control::OwnTaskNames | Control::SkippedCalls | Control::ReusedTokens);
    options.has_messages = checks.iter().any(|check| Check::OF_MESSAGES.contains(check));
    options.has_maps = checks.iter().any(|check| Check::OF_MAPS.contains(check));
    let is_found = seeds.into_iter().any(|seed| {
        let violations = deployments::run(seed, &options).violations;
        checks.iter().all(|check| violations.iter().any(|violation| violation.check == *check))
    });
    assert!(is_found, "{checks:?} did not find {control:?}");
}

#[test]
fn a_second_cluster_is_found() {
    assert_found(Control::SecondCluster, "none", [0, 3, 6], &[Check::OneLeader]);
}

#[test]
fn work_that_outlasts_its_confirmation_is_found() {
    assert_found(Control::ConfirmsEarly, "scale", [1, 3, 4], &[Check::OneWorker]);
}

#[test]
fn falling_terms_and_tokens_are_found() {
    let checks = [Check::TermsRise, Check::TokensRise];
    assert_found(Control::ClocksSetBack, "restartall", [1, 4, 7], &checks);
}

#[test]
fn claims_that_disks_have_lost_are_found() {
    assert_found(Control::LyingDisks, "restartall", [0, 3, 6], &[Check::OneWinner]);
}

#[test]
fn a_failed_call_that_takes_the_name_is_found() {
    assert_found(Control::HiddenWins, "none", [0, 3, 6], &[Check::FailedClaims]);
}

#[test]
fn a_cluster_that_never_decides_is_found() {
    assert_found(Control::DeadNetwork, "none", [0, 3, 6], &[Check::Progress]);
}

#[test]
fn a_store_that_hides_its_failover_is_found() {
    assert_found(Control::HiddenFailover, "lostrecord", [0, 1, 2], &[Check::OneLeader]);
}

/// Runs seeds with messages in all modes. Returns the number of deployments.
fn assert_no_silent_loss(seeds: std::ops::Range<u64>) -> u64 {
    let summary = run_seeds(seeds, |options| options.has_messages = true);
    eprintln!("{summary}");
    for mode in Mode::OF_MESSAGES.into_iter().chain([Mode::Arbiter]) {
        assert_excuses_are_limited(&summary, mode);
        for check in Check::OF_MESSAGES {
            let count = summary.count(mode, check);
            assert!(count.checked > 2 * count.excused(), "{mode:?}, {check:?}:\n{summary}");
        }
        let losses = summary.count(mode, Check::NoSilentLoss);
        assert!(losses.checked > 100 * losses.excused(), "{summary}");
    }
    summary.deployments()
}

#[test]
fn messages_arrive_or_are_reported_in_a_few_deployments() {
    assert_no_silent_loss(0..4);
}

#[test]
#[ignore = "long"]
fn messages_arrive_or_are_reported_in_five_thousand_deployments() {
    assert!(assert_no_silent_loss(0..860) >= 5000);
}

#[test]
fn doubled_messages_silent_losses_and_needless_reports_are_found() {
    assert_found(Control::PostsTwice, "none", [0, 3, 6], &[Check::InOrder]);
    assert_found(Control::IgnoresLagged, "duringcut", [3, 0, 6], &[Check::NoSilentLoss]);
    assert_found(Control::SkipsIntroduction, "rolling", [3, 0, 6], &[Check::NoSilentLoss]);
    assert_found(Control::SkipsLeave, "rolling", [3, 0, 6], &[Check::NoNeedlessLagged]);
}

#[test]
fn failed_calls_needless_resets_and_wrong_watches_of_a_map_are_found() {
    assert_found(Control::ShortTimeouts, "rolling", [0, 3, 6], &[Check::NoFailedCall]);
    assert_found(Control::OwnMapNames, "none", [0, 3, 6], &[Check::NoNeedlessReset]);
    assert_found(Control::IgnoresEvents, "none", [0, 3, 6], &[Check::Convergence]);
}
