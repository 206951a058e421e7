//! Checks the rules of exclusive work, and that breaking any of them lets two workers work on one key.

use seafoam_model::Incident::{Crash, DifferentLists, Drop, Handover, Pause, RecordedNote};
use seafoam_model::{BrokenRule, Work};

const EXCLUSIVE: &str = "one worker at most works on a key";

#[test]
fn one_worker_at_most_works_on_a_key() {
    let bounds = [
        (Crash, 3, 3),
        (Handover, 2, 4),
        (RecordedNote, 2, 4),
        (Drop, 3, 5),
        (DifferentLists, 3, 3),
        (Pause, 4, 4),
    ];
    for (incident, ticks, asks) in bounds {
        let (states, violated) = Work { ticks, asks, incident, broken: None }.explore();
        println!("{incident:?}: {states} states");
        assert!(violated.is_empty(), "{incident:?}: {violated:?}");
    }
}

#[test]
fn each_broken_rule_lets_two_workers_work_on_a_key() {
    for (broken, incident, asks) in [
        (BrokenRule::NoWait, Crash, 2),
        (BrokenRule::ShortHold, Crash, 2),
        (BrokenRule::LateStart, Crash, 2),
        (BrokenRule::OwnLease, Crash, 2),
        (BrokenRule::EarlyStop, Drop, 5),
        (BrokenRule::ForgottenDrop, Drop, 5),
        (BrokenRule::EmptyNote, Handover, 2),
        (BrokenRule::LateAnswer, Handover, 4),
        (BrokenRule::EarlyPermit, RecordedNote, 2),
    ] {
        let ticks = if matches!(incident, Handover | RecordedNote) { 2 } else { 3 };
        let (states, violated) = Work { ticks, asks, incident, broken: Some(broken) }.explore();
        println!("{broken:?}: {states} states");
        assert!(violated.contains(&EXCLUSIVE), "{broken:?} does no harm in the model");
    }
}
