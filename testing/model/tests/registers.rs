//! Checks the rules of the registers of tasks and locks, and that breaking any of them loses a change.

use seafoam_model::{BrokenRegisterRule, Registers};

#[test]
fn no_change_is_lost() {
    for restarts in [true, false] {
        let (states, violated) = Registers { restarts, broken: None }.explore();
        println!("restarts {restarts}: {states} states");
        assert!(violated.is_empty(), "{violated:?}");
    }
}

#[test]
fn each_broken_rule_loses_a_change() {
    use BrokenRegisterRule::{CopiesCount, NoCopy, NoPromises};
    for (broken, restarts) in [(NoPromises, false), (CopiesCount, false), (NoCopy, true)] {
        let (_, violated) = Registers { restarts, broken: Some(broken) }.explore();
        assert_eq!(violated, ["no change is lost"], "{broken:?}");
    }
}
