//! Checks the rules of claims, and that breaking any of them gives a claim two winners, none, or no decision.

use seafoam_model::{BrokenClaimRule, Claim};

#[test]
fn one_caller_at_most_wins_and_later_calls_are_decided() {
    for disks in [true, false] {
        let (states, violated) = Claim { attempts: [3, 3], disks, broken: None }.explore();
        println!("disks {disks}: {states} states");
        assert!(violated.is_empty(), "{violated:?}");
    }
}

#[test]
fn each_broken_rule_gives_a_claim_two_winners() {
    use BrokenClaimRule::{LateRelease, NoQuiet, NoSync, OldVotes, OneSource};
    let rules = [
        (NoSync, true),
        (OldVotes, true),
        (LateRelease, true),
        (OneSource, false),
        (NoQuiet, false),
    ];
    for (broken, disks) in rules {
        let (_, violated) = Claim { attempts: [2, 2], disks, broken: Some(broken) }.explore();
        assert_eq!(violated, ["one caller at most wins"], "{broken:?}");
    }
}

#[test]
fn other_rules_for_crashed_callers_block_or_waste_a_name() {
    use BrokenClaimRule::{Impatient, OneRival};
    let rules = [(OneRival, "a later call is decided"), (Impatient, "no call loses a free name")];
    for (broken, property) in rules {
        let (_, violated) = Claim { attempts: [2, 2], disks: true, broken: Some(broken) }.explore();
        assert_eq!(violated, [property], "{broken:?}");
    }
}
