//! The models to explore: the actual rules in several sizes, and models that break one rule each.

use crate::Flaws;
use crate::bounds::{Bounds, Change};
use crate::state::Fault;

/// A model and its expected result.
#[derive(Clone, Debug)]
pub struct Case {
    /// The model.
    pub bounds: Bounds,
    /// The faults of which one must be found. Empty if there must be none.
    pub expected: &'static [Fault],
}

const TWO: &[Fault] = &[Fault::TwoLeaders];
const TWICE: &[Fault] = &[Fault::TermUsedTwice];
const TERM: &[Fault] = &[Fault::TermUsedTwice, Fault::TermFell];
const TWO_OR_TERM: &[Fault] = &[Fault::TwoLeaders, Fault::TermUsedTwice, Fault::TermFell];
const LOCKED: &[Fault] = &[Fault::LockedOut];

fn case(bounds: Bounds, expected: &'static [Fault]) -> Case {
    Case { bounds, expected }
}

fn right(bounds: Bounds) -> Case {
    case(bounds, &[])
}

/// Creates a model with two ballots, and without releases, restarts and losses.
fn quiet(name: &'static str) -> Bounds {
    Bounds {
        ballots: 2,
        releases: 0,
        candidate_restarts: 0,
        lighthouse_restarts: 0,
        lost_grants: 0,
        ..Bounds::right(name)
    }
}

fn flawed(name: &'static str, flaws: Flaws) -> Bounds {
    Bounds { flaws, ..quiet(name) }
}

fn none() -> Flaws {
    Flaws::default()
}

/// Returns models of the actual rules that take seconds.
#[must_use]
pub fn rules() -> Vec<Case> {
    let small = |name| Bounds { ballots: 2, ..Bounds::right(name) };
    vec![
        right(Bounds { renewal: true, ..small("two ballots, a restart on each side") }),
        right(Bounds { ballots: 3, releases: 1, ..quiet("three ballots, no restart") }),
        right(Bounds {
            age: 315_360_000,
            ballots: 4,
            releases: 1,
            ..quiet("ten years of renewals")
        }),
        right(Bounds { pauses: 2, lighthouse_restarts: 1, ..quiet("two pauses and a restart") }),
        right(Bounds { lighthouses: 1, ballots: 3, ..Bounds::right("one lighthouse") }),
        right(Bounds { lighthouses: 2, candidate_restarts: 0, ..small("two lighthouses") }),
        right(Bounds {
            broken_clocks: true,
            spans: (2, 1, 0),
            candidate_restarts: 0,
            ..small("broken clocks: the token alone")
        }),
        right(Bounds {
            durable: false,
            wall_ticks: Some(4),
            candidate_restarts: 0,
            lighthouse_restarts: 2,
            lost_grants: 0,
            ..small("no disk, the clock as floor")
        }),
        right(Bounds { lost_disks: 1, releases: 1, renewal: true, ..quiet("a disk is lost") }),
        right(Bounds { flaws: none(), ..reported("broken clocks, a disk is lost") }),
        with_restart(&changing("one is added, then the first one removed", &[1, 0b11, 0b10], 2)),
        changing("a third one is added", &[0b011, 0b111], 3),
        changing("one of three is removed", &[0b111, 0b110], 3),
    ]
}

/// Creates a model in which the list of lighthouses changes, with two ballots and no restart.
fn changing(name: &'static str, lists: &'static [u8], lighthouses: u8) -> Case {
    right(Bounds { lighthouses, change: Some(Change::right(lists)), ..quiet(name) })
}

/// Adds the restart of a lighthouse. If the lighthouse has not stored the current list on disk, it
/// can return to the previous one.
fn with_restart(case: &Case) -> Case {
    let bounds = Bounds { lighthouse_restarts: 1, ..case.bounds.clone() };
    Case { bounds, expected: case.expected }
}

/// Returns models of the actual rules that take minutes and gigabytes of memory.
#[must_use]
pub fn rules_at_length() -> Vec<Case> {
    vec![
        changing("one of three is removed, then another", &[0b111, 0b110, 0b100], 3),
        changing("a third is added, then the first removed", &[0b011, 0b111, 0b110], 3),
        with_restart(&changing("a third is added, with a restart", &[0b011, 0b111], 3)),
        changing("one is added to three", &[0b0111, 0b1111], 4),
        right(Bounds { late_polls: true, ballots: 2, ..Bounds::right("two ballots, late polls") }),
        right(Bounds { lost_grants: 0, ..Bounds::right("three ballots, a restart on each side") }),
        right(Bounds {
            lighthouses: 4,
            ballots: 2,
            ..Bounds::right("four lighthouses, two ballots")
        }),
        right(Bounds {
            lighthouses: 2,
            ballots: 4,
            candidate_restarts: 0,
            lost_grants: 0,
            ..Bounds::right("two lighthouses, four ballots")
        }),
    ]
}

/// Returns models with broken rules. A fault must be found in each of them.
#[must_use]
pub fn broken() -> Vec<Case> {
    let mut cases = vec![
        case(Bounds { pauses: 1, trusts_jumps: true, ..quiet("a pause counts") }, TWO),
        case(Bounds { spans: (2, 1, 2), ..quiet("a record shorter than the lease") }, TWO),
        case(Bounds { spans: (2, 2, 0), lighthouse_restarts: 1, ..quiet("no silence") }, TWO),
        case(Bounds { spans: (2, 2, 1), lighthouse_restarts: 1, ..quiet("a short silence") }, TWO),
        case(flawed("lease from the grants", Flaws { lease_from_accepted: true, ..none() }), TWO),
        case(
            flawed(
                "a live foreign record is nothing",
                Flaws { prepare_ignores_foreign: true, accept_replaces_foreign: true, ..none() },
            ),
            TWO,
        ),
        case(
            Bounds {
                releases: 1,
                head_start: 2,
                ballots: 3,
                ..flawed(
                    "release matches the owner only",
                    Flaws { release_by_owner: true, ..none() },
                )
            },
            TWO,
        ),
        case(
            flawed("votes by message", Flaws { promises_by_message: true, ..none() }),
            &[Fault::ClaimedWithoutMajority],
        ),
        case(
            flawed("grants by message", Flaws { accepted_by_message: true, ..none() }),
            &[Fault::TwoLeaders, Fault::TermUsedTwice],
        ),
    ];
    cases.extend(broken_terms());
    cases.extend(broken_changes());
    cases.extend(broken_liveness());
    cases
}

/// Creates a model in which a lighthouse loses its disk while clocks are wrong. Only the term
/// protects against two leaders then.
fn reported(name: &'static str) -> Bounds {
    Bounds {
        broken_clocks: true,
        spans: (2, 1, 0),
        ballots: 3,
        lost_disks: 1,
        ..flawed(name, Flaws { owner_of_one_report: true, ..none() })
    }
}

fn broken_terms() -> Vec<Case> {
    vec![
        case(
            Bounds {
                durable: false,
                lighthouse_restarts: 2,
                ..quiet("no disk and no clock under the term")
            },
            TERM,
        ),
        case(
            Bounds {
                lighthouse_restarts: 2,
                flaws: Flaws { accepted_before_write: true, ..none() },
                lost_grants: 1,
                ..quiet("granted before it is on disk")
            },
            TERM,
        ),
        case(
            Bounds {
                broken_clocks: true,
                spans: (2, 1, 0),
                lighthouse_restarts: 1,
                flaws: Flaws { equal_term_of_any_owner: true, ..none() },
                ..quiet("an equal term of anybody")
            },
            TWICE,
        ),
        case(reported("the owner of a term is taken from one report"), TWICE),
        case(
            flawed("a renewal after the end", Flaws { renewal_after_expiry: true, ..none() }),
            TWICE,
        ),
    ]
}

fn broken_changes() -> Vec<Case> {
    let case = |name, lighthouses, change| Case {
        bounds: Bounds { lighthouses, change: Some(change), ..quiet(name) },
        expected: TWO_OR_TERM,
    };
    let right = Change::right;
    // A new lighthouse that asks for the highest term would avoid this fault. It does not ask here,
    // to show that the rule is needed by itself.
    let swap = Change {
        sites: 0b1010,
        nodes: 0b10,
        asks_again: false,
        newcomer_asks: false,
        ..right(&[0b0111, 0b1011])
    };
    let moved = right(&[0b01, 0b11, 0b10]);
    vec![
        case("a lighthouse is swapped for another", 4, swap),
        case(
            "a change begins before the last one is over",
            2,
            Change { one_by_one: false, ..moved },
        ),
        case("a newcomer votes without asking", 2, Change { newcomer_asks: false, ..moved }),
        with_restart(&case(
            "the term is told before the list is on disk",
            2,
            Change { answers_early: true, ..moved },
        )),
        case(
            "nobody asks again after a change",
            3,
            Change {
                sites: 0b110,
                nodes: 0b10,
                asks_again: false,
                ..right(&[0b111, 0b110, 0b100])
            },
        ),
    ]
}

fn broken_liveness() -> Vec<Case> {
    let renewing =
        |name, flaws| Bounds { ballots: 3, lost_grants: 1, renewal: true, ..flawed(name, flaws) };

    vec![
        case(
            renewing(
                "a renewal counts the exact ballot only",
                Flaws { renewal_of_exact_ballot: true, ..none() },
            ),
            LOCKED,
        ),
        case(
            renewing("a renewal keeps its term", Flaws { renewal_keeps_term: true, ..none() }),
            LOCKED,
        ),
    ]
}

/// Returns models with broken rules that take long to reach a fault.
#[must_use]
pub fn broken_at_length() -> Vec<Case> {
    vec![
        Case {
            bounds: Bounds {
                ballots: 4,
                releases: 1,
                flaws: Flaws { accept_ignores_promise: true, accept_ignores_term: true, ..none() },
                ..quiet("claims without regard to promise and term")
            },
            expected: TWO_OR_TERM,
        },
        Case {
            bounds: Bounds {
                ballots: 4,
                candidate_restarts: 0,
                lost_grants: 0,
                flaws: Flaws { accept_replaces_foreign: true, ..none() },
                ..Bounds::right("a claim replaces a live foreign record")
            },
            expected: &[Fault::TwoLeaders, Fault::TermFell],
        },
    ]
}
