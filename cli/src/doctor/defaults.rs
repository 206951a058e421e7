//! Findings about a node that was probably meant to have an arbiter.

use super::finding::Finding;
use super::subject::Running;
use crate::client::Headline;

/// The subject of findings about a node that was probably meant to have an arbiter.
const FALLBACK: &str = "fallback";

pub fn of_running(node: &Running) -> Vec<Finding> {
    let headlines = node.table.health.iter().flat_map(|health| &health.headlines);
    let fallbacks = headlines.filter(|headline| headline.check == FALLBACK);
    fallbacks.map(fallback).collect()
}

fn fallback(Headline { state, title, detail, .. }: &Headline) -> Finding {
    if state == "ok" {
        Finding::note(FALLBACK, format!("{title}. {detail}"))
    } else {
        Finding::problem(FALLBACK, title, detail)
    }
}
