//! Whether another voter list can decide at the same time as this node's.
//!
//! A process votes with one list, and is silent for a lease before it votes with another. So two lists
//! whose majorities always share a voter never have leases at the same time, although their votes are
//! counted separately. Other lists are *unsafe*, and a node stops while a majority of one may be voting.
//!
//! Both sides stop, unless one has precedence and the other has confirmed that it stopped. A list has
//! precedence if a majority runs it, and the other list either lacks such a majority or is a stray one:
//! it is shorter, shares no name, and its voters started later.

use std::sync::Arc;

use super::rules::majority;

/// The list with which a named voter runs, as far as this node knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ListInUse {
    /// It is not a healthy member, or has not sent its list.
    Unknown,
    /// The list of this node.
    Own { generation: u64 },
    /// The other list. `has_stopped` if it has reported that it does not vote.
    Other { generation: u64, has_stopped: bool },
    /// A third list, or none.
    Neither,
}

/// Returns the number of names that are in both lists.
fn shared(one: &[Arc<str>], other: &[Arc<str>]) -> usize {
    one.iter().filter(|name| other.contains(name)).count()
}

/// Returns whether the two lists have majorities without a common voter.
pub(super) fn is_unsafe(one: &[Arc<str>], other: &[Arc<str>]) -> bool {
    // Two majorities can be disjoint if the lists together have enough different names for both.
    let names = one.len() + other.len() - shared(one, other);
    !one.is_empty() && !other.is_empty() && majority(one.len()) + majority(other.len()) <= names
}

/// Returns whether one list is the other with one more name.
pub(super) fn differ_by_one(one: &[Arc<str>], other: &[Arc<str>]) -> bool {
    one.len() + other.len() - 2 * shared(one, other) == 1
}

/// Returns whether a node with the list `own` must stop because of the list `other`.
pub(super) fn blocks(
    own: &[Arc<str>],
    other: &[Arc<str>],
    list_of: impl Fn(&str) -> ListInUse,
) -> bool {
    if !is_unsafe(own, other) {
        return false;
    }
    let (mut own_starts, mut other_starts) = (Vec::new(), Vec::new());
    for name in own {
        if let ListInUse::Own { generation } = list_of(name) {
            own_starts.push(generation);
        }
    }
    let (mut unknown, mut stopped) = (0, 0);
    for name in other {
        match list_of(name) {
            ListInUse::Unknown => unknown += 1,
            ListInUse::Other { generation, has_stopped } => {
                other_starts.push(generation);
                stopped += usize::from(has_stopped);
            }
            ListInUse::Own { .. } | ListInUse::Neither => {}
        }
    }
    // A generation is the start time of a process, so this compares the oldest voters of the two lists.
    let is_later = other_starts.iter().min() > own_starts.iter().min();
    let is_stray = other.len() < own.len() && shared(own, other) == 0 && is_later;
    let has_precedence = own_starts.len() >= majority(own.len())
        && (other_starts.len() < majority(other.len()) || is_stray);
    // Without precedence, stopped voters count as voting. Otherwise both sides could resume together, each
    // because the other has stopped.
    let stopped = if has_precedence { stopped } else { 0 };
    let voting = other_starts.len() - stopped;
    // Voters that this node knows nothing about may complete the majority of the other list.
    voting > 0 && voting + unknown >= majority(other.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    const NAMES: [&str; 5] = ["a", "b", "c", "d", "e"];

    fn list(bits: u32) -> Vec<Arc<str>> {
        (0..5).filter(|at| bits >> at & 1 != 0).map(|at| NAMES[at].into()).collect()
    }

    fn majorities(of: u32) -> impl Iterator<Item = u32> {
        (1..32_u32).filter(move |set| set & !of == 0 && set.count_ones() * 2 > of.count_ones())
    }

    fn pairs() -> impl Iterator<Item = (u32, u32)> {
        (1..32).flat_map(|one| (1..32).map(move |other| (one, other)))
    }

    #[test]
    fn lists_are_unsafe_exactly_if_two_majorities_are_disjoint() {
        for (one, other) in pairs() {
            let disjoint = majorities(one).any(|a| majorities(other).any(|b| a & b == 0));
            assert_eq!(is_unsafe(&list(one), &list(other)), disjoint, "{one:b} {other:b}");
            assert!(!(disjoint && differ_by_one(&list(one), &list(other))), "{one:b} {other:b}");
        }
    }

    /// Each side assumes that the other has stopped, which is the most permissive view.
    #[test]
    fn of_two_lists_with_running_majorities_at_least_one_stops() {
        let mut checked = 0;
        for (one, other) in pairs() {
            let sides = majorities(one).flat_map(|a| majorities(other).map(move |b| (a, b)));
            for (first, second) in sides.filter(|(a, b)| a & b == 0) {
                let view = |own: u32, others: u32| {
                    move |name: &str| {
                        let generation =
                            NAMES.iter().position(|other| *other == name).unwrap() as u64;
                        match (own >> generation & 1, others >> generation & 1) {
                            (1, _) => ListInUse::Own { generation },
                            (_, 1) => ListInUse::Other { generation, has_stopped: true },
                            _ => ListInUse::Unknown,
                        }
                    }
                };
                let stops = blocks(&list(one), &list(other), view(first, second))
                    || blocks(&list(other), &list(one), view(second, first));
                assert!(stops, "{first:b} of {one:b}, {second:b} of {other:b}");
                checked += 1;
            }
        }
        assert!(checked > 500, "{checked}");
    }

    #[test]
    fn a_stray_voter_is_ignored_only_after_it_has_stopped() {
        let blocks = |generation, has_stopped| {
            blocks(&list(0b111), &list(0b1000), |name| match name {
                "d" => ListInUse::Other { generation, has_stopped },
                _ => ListInUse::Own { generation: 5 },
            })
        };
        assert!(!blocks(6, true));
        assert!(blocks(6, false));
        assert!(blocks(4, true), "it was there first");
    }
}
