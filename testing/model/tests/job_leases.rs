//! Checks the rules of the leases of jobs, and that breaking any of them is found.

use seafoam_model::{BrokenJobRule, JobLeases};

#[test]
fn a_job_has_one_holder_and_rising_terms() {
    for (nominations, restarts) in [(2, 2), (3, 0)] {
        let (states, violated) = JobLeases { nominations, restarts, broken: None }.explore();
        println!("{nominations} nominations, {restarts} restarts: {states} states");
        assert!(violated.is_empty(), "{violated:?}");
    }
}

#[test]
fn each_broken_rule_is_found() {
    use BrokenJobRule::{AnyVersion, LateBeginning, NoSilence, ShortRecord};
    for (broken, restarts, property) in [
        (NoSilence, 1, "one holder"),
        (ShortRecord, 0, "one holder"),
        (LateBeginning, 0, "terms rise"),
        (AnyVersion, 0, "terms rise"),
    ] {
        let (_, violated) = JobLeases { nominations: 2, restarts, broken: Some(broken) }.explore();
        assert!(violated.contains(&property), "{broken:?}: {violated:?}");
    }
}
