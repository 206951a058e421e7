//! Checks the rules of the registers of tasks and locks, and that breaking any of them loses a change.

use seafoam_model::{BrokenRegisterRule, Registers};

const LOST: &str = "no change is lost";
/// Every position of the rival's ballots relative to the others, and to the promises that accepts include.
const RIVAL_COUNTERS: std::ops::RangeInclusive<u64> = 1..=5;

#[test]
fn no_change_is_lost() {
    for restarts in [true, false] {
        let explore = |rival_counter| Registers { restarts, rival_counter, broken: None }.explore();
        let (states, violated): (Vec<_>, Vec<_>) = RIVAL_COUNTERS.map(explore).unzip();
        println!("restarts {restarts}: {} states", states.iter().sum::<usize>());
        assert!(violated.iter().all(Vec::is_empty), "{violated:?}");
    }
}

#[test]
fn each_broken_rule_loses_a_change() {
    use BrokenRegisterRule::{CopiesCount, NoCopy, NoPromises};
    for (broken, restarts) in [(NoPromises, false), (CopiesCount, false), (NoCopy, true)] {
        let mut models = RIVAL_COUNTERS.map(|rival_counter| Registers {
            restarts,
            rival_counter,
            broken: Some(broken),
        });
        assert!(models.any(|model| model.explore().1.contains(&LOST)), "{broken:?}");
    }
}
