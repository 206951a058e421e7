//! Selects the owners of a key by rendezvous hashing, without a copy of the members.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};

use crate::api::node::Node;
use crate::hash;

/// Returns the indexes of the `count` members with the highest [`hash::score`] for `key`, the highest
/// first. Only members that have all of `tags` are considered.
pub fn owner_indexes<'a>(
    members: &mut dyn Iterator<Item = (usize, &'a Node)>,
    key: &[u8],
    count: usize,
    tags: &BTreeMap<String, String>,
) -> impl Iterator<Item = usize> + use<'a> {
    let score = hash::scorer(key);
    // The top of the heap is the worst of the best members so far.
    let mut best = BinaryHeap::new();
    for (index, node) in members {
        if !tags.is_empty() && !has_tags(node, tags) {
            continue;
        }
        let rank = (Reverse(score(&node.name)), &*node.name, index);
        if best.len() < count {
            best.push(rank);
        } else if best.peek().is_some_and(|worst| rank < *worst) {
            best.pop();
            best.push(rank);
        }
    }
    best.into_sorted_vec().into_iter().map(|(_, _, index)| index)
}

/// Returns whether a node has all these tags. White space around a value does not count.
fn has_tags(node: &Node, tags: &BTreeMap<String, String>) -> bool {
    tags.iter()
        .all(|(name, value)| node.tags.get(name).is_some_and(|own| own.trim() == value.trim()))
}
