//! Checks the upgrade of jobs from permits to locks, and that breaking any of its rules does harm.

use seafoam_model::{BrokenUpgradeRule, JobLocks};

fn assert_safe(ticks: u32, writes: u8) {
    for gives_permits in [[false, true], [true, true]] {
        let (states, violated) = JobLocks { gives_permits, ticks, writes, broken: None }.explore();
        eprintln!("{gives_permits:?}: {states} states");
        assert!(violated.is_empty(), "{gives_permits:?}: {violated:?}");
    }
}

#[test]
fn a_lock_and_a_plain_permit_never_count_together() {
    assert_safe(4, 3);
}

#[test]
#[ignore = "long"]
fn a_lock_and_a_plain_permit_never_count_together_in_longer_runs() {
    assert_safe(4, 4);
}

#[test]
fn each_broken_rule_gives_a_job_two_workers() {
    for rule in [
        BrokenUpgradeRule::LockAlone,
        BrokenUpgradeRule::EarlyTerms,
        BrokenUpgradeRule::NoNotice,
        BrokenUpgradeRule::ReadableNote,
        BrokenUpgradeRule::EarlyNomination,
        BrokenUpgradeRule::TrustsNomination,
        BrokenUpgradeRule::NoSecondRead,
    ] {
        let model =
            JobLocks { gives_permits: [false, true], ticks: 4, writes: 3, broken: Some(rule) };
        let (_, violated) = model.explore();
        assert!(violated.contains(&"one worker"), "{rule:?}: {violated:?}");
    }
}
