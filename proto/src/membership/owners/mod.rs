//! The owners of a key, by weighted rendezvous hashing. `owner`, `owners` and `share` all use these scores.

mod score;
#[cfg(test)]
mod tests;

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use crate::api::node::{DATACENTER_NONE, Node};
use score::SLOTS;

pub(crate) use score::{Candidate, Key};

/// Maximum number of tables of one [`TableBudget`]. Each takes 512 KiB.
const MAX_TABLES: usize = 16;
/// Up to this number of candidates, their scores cost no more than a read of a table.
const FEW_CANDIDATES: usize = 8;
/// Number of owners that a table stores for each slot.
const STORED_OWNERS: usize = 4;

/// Limits the memory of the placements that share it. One that gets no table computes each result.
#[derive(Clone, Default)]
pub struct TableBudget(Arc<()>);

/// The owners of the slots that have been looked up.
struct Table {
    /// For each slot, the indexes of its owners plus 1, as four u16. A 0 stands for an unknown owner.
    slots: Box<[AtomicU64]>,
    /// Counts this table until it is dropped.
    _budget: TableBudget,
}

/// Divides keys among a fixed set of members.
pub(crate) struct Placement {
    /// Sorted by name, each with its datacenter.
    candidates: Vec<(Candidate, u8)>,
    table: OnceLock<Table>,
}

impl PartialEq for Placement {
    fn eq(&self, other: &Self) -> bool {
        self.candidates == other.candidates
    }
}

impl Placement {
    /// `members` are the name, the weight and the datacenter of each, sorted by name. No weight may be 0.
    pub(crate) fn new<'a>(members: impl Iterator<Item = (&'a Arc<str>, u8, u8)>) -> Self {
        let candidates =
            members.map(|(name, weight, datacenter)| (Candidate::new(name, weight), datacenter));
        Self { candidates: candidates.collect(), table: OnceLock::new() }
    }

    /// Returns what [`choose`](Self::choose) returns for all members, from the table if possible.
    pub(crate) fn owners(
        &self,
        key: Key<'_>,
        count: usize,
        budget: Option<&TableBudget>,
    ) -> Vec<usize> {
        let table = budget.filter(|_| count <= STORED_OWNERS).and_then(|budget| self.table(budget));
        let Some(entry) = table.and_then(|table| table.slots.get(key.slot())) else {
            return self.choose(key, count, &|_| true);
        };
        let stored = entry.load(Ordering::Relaxed);
        let index_at = |place: usize| usize::from((stored >> (16 * place)) as u16).checked_sub(1);
        let known: Vec<_> = (0..count).map_while(index_at).collect();
        if known.len() == count {
            return known;
        }
        let owners = self.choose(key, count, &|_| true);
        let packed =
            owners.iter().rev().fold(0, |packed, index| packed << 16 | (*index as u64 + 1));
        // A shorter list is the beginning of a longer one, so their bits agree.
        entry.fetch_or(packed, Ordering::Relaxed);
        owners
    }

    /// Returns the indexes of the first `count` owners among the eligible members. Each has the highest score of
    /// those whose datacenters have the fewest owners so far.
    pub(crate) fn choose(
        &self,
        key: Key<'_>,
        count: usize,
        is_eligible: &dyn Fn(usize) -> bool,
    ) -> Vec<usize> {
        let eligible = self.candidates.iter().enumerate().filter(|(index, _)| is_eligible(*index));
        let ranks = eligible.map(|(index, (candidate, datacenter))| {
            (Reverse(candidate.score(key)), index, *datacenter)
        });
        if count == 1 {
            return ranks.min().map(|(_, index, _)| index).into_iter().collect();
        }
        let mut ranks: Vec<_> = ranks.collect();
        ranks.sort_unstable();
        let mut better_in_datacenter = [0_usize; 256];
        let rounds = ranks.into_iter().map(|(score, index, datacenter)| {
            let round = &mut better_in_datacenter[usize::from(datacenter)];
            *round += 1;
            (*round, score, index)
        });
        let mut rounds: Vec<_> = rounds.filter(|(round, ..)| *round <= count).collect();
        rounds.sort_unstable();
        rounds.into_iter().take(count).map(|(.., index)| index).collect()
    }

    /// Returns the table, which it creates if that pays and the budget allows it.
    fn table(&self, budget: &TableBudget) -> Option<&Table> {
        self.table.get().or_else(|| {
            let is_useful =
                (FEW_CANDIDATES + 1..usize::from(u16::MAX)).contains(&self.candidates.len());
            let new = || Table {
                slots: (0..SLOTS).map(|_| AtomicU64::new(0)).collect(),
                _budget: budget.clone(),
            };
            // The owner of the budget has one reference.
            let has_room = Arc::strong_count(&budget.0) <= MAX_TABLES;
            (is_useful && has_room).then(|| self.table.get_or_init(new))
        })
    }
}

/// The placement of `Cluster.owner`: among the healthy members that have certain tags, with equal weights, and
/// without regard to datacenters.
pub struct ClusterPlacement {
    placement: Placement,
    /// The position of each candidate among the nodes.
    positions: Vec<usize>,
}

impl ClusterPlacement {
    /// `nodes` must be sorted by name.
    pub fn new(nodes: &mut dyn Iterator<Item = &Node>, tags: &BTreeMap<String, String>) -> Self {
        let chosen =
            nodes.enumerate().filter(|(_, node)| node.is_healthy() && has_tags(node, tags));
        let (positions, members): (_, Vec<_>) =
            chosen.map(|(position, node)| (position, (&node.name, 1, DATACENTER_NONE))).unzip();
        Self { placement: Placement::new(members.into_iter()), positions }
    }

    /// Returns the positions of the first `count` owners among the nodes. With a `budget`, it remembers them.
    pub fn owners(
        &self,
        key: &[u8],
        count: usize,
        budget: Option<&TableBudget>,
    ) -> impl Iterator<Item = usize> + use<'_> {
        let owners = self.placement.owners(Key::new(key), count, budget);
        owners.into_iter().filter_map(|index| self.positions.get(index).copied())
    }
}

/// Returns whether a node has all these tags. White space around a value does not count.
fn has_tags(node: &Node, tags: &BTreeMap<String, String>) -> bool {
    tags.iter()
        .all(|(name, value)| node.tags.get(name).is_some_and(|own| own.trim() == value.trim()))
}
