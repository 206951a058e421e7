//! Checks the rules of last wills, and that the model finds the harm of breaking any of them.

use seafoam_model::{BrokenWillRule, COMPLETE_NOTE, ONE_HOLDER, ONE_LEADER, Wills};

const SMALL: Wills = Wills { ticks: 3, permits: 1, custodians: 2, broken: None };

#[test]
fn a_will_never_causes_two_holders_or_an_incomplete_note() {
    let (states, violated) = SMALL.explore(None);
    println!("{states} states");
    assert!(violated.is_empty(), "{violated:?}");
}

#[test]
fn each_broken_rule_of_wills_does_harm() {
    use BrokenWillRule::*;
    for (broken, harm) in [
        (NoRevocation, COMPLETE_NOTE),
        (NoReserve, COMPLETE_NOTE),
        (PauseCounts, ONE_LEADER),
        (ProcessNotWatched, ONE_LEADER),
        (ChildNotWatched, ONE_LEADER),
        (UnreadFrames, COMPLETE_NOTE),
        (PermitBeforeNote, COMPLETE_NOTE),
        (StaleNote, COMPLETE_NOTE),
        (ByName, ONE_LEADER),
        (PauseCounts, ONE_HOLDER),
        (ProcessNotWatched, ONE_HOLDER),
        (ChildNotWatched, ONE_HOLDER),
        (LyingCustodian, ONE_LEADER),
    ] {
        let (states, violated) = Wills { broken: Some(broken), ..SMALL }.explore(Some(harm));
        println!("{broken:?}: {states} states");
        assert!(violated.contains(&harm), "{broken:?} does no harm in the model");
    }
}
