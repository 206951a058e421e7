//! Checks the rules of shared maps, and that breaking any of them does harm.

use seafoam_model::{BrokenMapRule as Rule, Maps};

const FAILOVERS: Maps =
    Maps { writes: 2, serials: 2, has_resets: false, resignations: 0, broken: None };
const RESETS: Maps = Maps { writes: 1, serials: 2, has_resets: true, ..FAILOVERS };
const LEAVES: Maps = Maps { resignations: 2, ..RESETS };

fn assert_safe(model: Maps) {
    let (states, violated) = model.explore();
    eprintln!("{model:?}: {states} states");
    assert!(violated.is_empty(), "{model:?}: {violated:?}");
}

// This needs at least 6 GB of memory, so it runs in `make weekly PART=models`.
#[test]
#[ignore = "long"]
fn failovers_resets_and_resignations_keep_the_guarantees() {
    assert_safe(LEAVES);
}

#[test]
fn failovers_keep_the_guarantees_with_two_writes() {
    assert_safe(FAILOVERS);
}

#[test]
fn each_broken_rule_does_harm() {
    for (rule, model, property) in [
        (Rule::CommitsWithOneBackup, FAILOVERS, Maps::NOTHING_LOST),
        (Rule::ReadsWithoutRound, FAILOVERS, Maps::NO_STALE_READ),
        (Rule::TrustsAnyCaller, FAILOVERS, Maps::NO_STALE_READ),
        (Rule::ReadsBeforeCommit, FAILOVERS, Maps::NO_STALE_READ),
        (Rule::ForgetsProposal, FAILOVERS, Maps::NOTHING_LOST),
        (Rule::ListsEarly, FAILOVERS, Maps::NOTHING_LOST),
        (Rule::AcknowledgesOldEpoch, FAILOVERS, Maps::NO_STALE_READ),
        (Rule::TakesOverWithUnlisted, FAILOVERS, Maps::NOTHING_LOST),
        (Rule::PrimaryTruncates, FAILOVERS, Maps::NOTHING_LOST),
        (Rule::MemberTruncates, FAILOVERS, Maps::NOTHING_LOST),
        (Rule::CommitsUncompared, FAILOVERS, Maps::ONLY_COMMITTED),
        (Rule::LoadsInPlace, FAILOVERS, Maps::NOTHING_LOST),
        (Rule::SnapshotDropsLog, FAILOVERS, Maps::NOTHING_LOST),
        (Rule::ForgetsResults, FAILOVERS, Maps::ONCE),
        (Rule::RetriesAfterReset, RESETS, Maps::ONCE),
        (Rule::UnlistedContinues, RESETS, Maps::NOTHING_LOST),
        (Rule::ResetsWithoutProof, RESETS, Maps::NO_STALE_READ),
        (Rule::ServesBeyondLease, RESETS, Maps::NO_STALE_READ),
        (Rule::ShortensLease, RESETS, Maps::NO_STALE_READ),
        (Rule::ServesDuringRelease, RESETS, Maps::NO_STALE_READ),
        (Rule::LeadsAfterResigning, LEAVES, Maps::NOTHING_LOST),
        (Rule::ResignsDuringRemoval, LEAVES, Maps::NO_STALE_READ),
        (Rule::ServesAfterResigning, LEAVES, Maps::NOTHING_LOST),
        (Rule::SucceedsWithPartialLog, LEAVES, Maps::NOTHING_LOST),
        (Rule::HandsOverToOne, LEAVES, Maps::NOTHING_LOST),
        (Rule::HandsOverDuringChange, LEAVES, Maps::NOTHING_LOST),
    ] {
        let (_, violated) = Maps { broken: Some(rule), ..model }.explore();
        assert!(violated.contains(&property), "{rule:?}: {violated:?}");
    }
}
