//! Each kind of hold under each decider with each ending, and a control for each rule.

use seafoam_sim::matrix::{self, Cell, Control, Excuse, Rule, Summary};
use seafoam_sim::parallel;

/// Each rule, with a defect and the cells in which it must find that defect.
const CONTROLS: [(Rule, Control, &str); 7] = [
    (Rule::NoOverlap, Control::ConfirmsEarly, "postgres/resign"),
    (Rule::HolderFirst, Control::ConfirmsEarly, "lock/postgres/outage"),
    (Rule::LossIsNoticed, Control::IgnoresLoss, "job/postgres/pause"),
    (Rule::TokensRise, Control::ReusesToken, "key/machine/release"),
    (Rule::OneSuccess, Control::HidesSuccess, "task/voters/release"),
    (Rule::RetriesContinue, Control::HidesFailure, "task/voters/resign"),
    (Rule::Progress, Control::NeverReleases, "kubernetes/release"),
];

/// Maximum number of excused cases per seed. Any other excuse must not occur.
const CEILINGS: [(Excuse, u64); 4] = [
    (Excuse::Paused, 62),
    (Excuse::SuccessNotRecorded, 4),
    (Excuse::LostWrite, 1),
    (Excuse::ClockJumped, 12),
];

fn assert_all_cells_pass(seeds: u64) {
    let summary = Summary::of(&Cell::matching(""), 0..seeds, parallel::cores());
    assert!(summary.failures.is_empty(), "{summary}");
    assert!(summary.checked.keys().copied().eq(CONTROLS.map(|(rule, ..)| rule)), "{summary}");
    for (excuse, cases) in &summary.excused {
        let ceiling = CEILINGS.iter().find(|(listed, _)| listed == excuse);
        assert!(ceiling.is_some_and(|(_, most)| *cases <= most * seeds), "{excuse:?}: {summary}");
    }
}

#[test]
fn all_cells_keep_the_rules() {
    assert_all_cells_pass(1);
}

#[test]
#[ignore = "long"]
fn all_cells_keep_the_rules_with_many_seeds() {
    assert_all_cells_pass(20);
}

/// A candidate leaves the queue of the job's lock first, and so writes the expired lease again.
#[test]
fn a_holder_goes_first_after_an_outage_although_a_waiter_has_written_its_lock() {
    for cell in Cell::matching("job/postgres/outage/alone") {
        let outcome = matrix::run(cell, 223_957, None);
        assert!(outcome.violations.is_empty(), "{:#?}", outcome.story);
    }
}

#[test]
fn each_rule_finds_its_defect() {
    for (rule, control, filter) in CONTROLS {
        let cells = Cell::matching(filter);
        assert!(!cells.is_empty(), "{filter}");
        // The hold time of such a lock ends without a release.
        for cell in cells.into_iter().filter(|cell| !cell.to_string().starts_with("timed")) {
            let finds =
                |seed| matrix::run(cell, seed, Some(control)).violations.contains_key(&rule);
            assert!((0..20).any(finds), "{rule:?} does not find {control:?} in {cell}");
        }
    }
}

#[test]
fn work_that_outlasts_a_leave_overlaps_unless_it_keeps_its_hold() {
    for cell in Cell::matching("postgres/outlast") {
        let report = |seed| matrix::run(cell, seed, Some(Control::ConfirmsAfterLeave));
        assert!(
            (0..20).any(|seed| report(seed).violations.contains_key(&Rule::NoOverlap)),
            "{cell}"
        );
    }
}
