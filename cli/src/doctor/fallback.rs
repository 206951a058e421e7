//! Findings about a node that was probably meant to have an arbiter.

use super::finding::Finding;
use super::subject::Running;

const FALLBACK: &str = "fallback";

pub fn check(node: &Running) -> Vec<Finding> {
    let headlines =
        node.table.health.headlines.iter().filter(|headline| headline.check == FALLBACK);
    headlines
        .map(|headline| Finding::problem(FALLBACK, &headline.title, &headline.detail))
        .collect()
}
