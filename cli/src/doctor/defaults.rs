//! What the recommended `defaults` would change, and the fallbacks that they prevent.

use seafoam::AllSettings;
use seafoam::unstable::preview_defaults;

use super::finding::Finding;
use super::subject::Running;
use crate::client::Headline;

/// The subject of findings about a node that was probably meant to have an arbiter.
const FALLBACK: &str = "fallback";

pub fn of_configuration(settings: &AllSettings) -> Vec<Finding> {
    preview_defaults(settings).into_iter().map(would_change).collect()
}

pub async fn of_running(node: &Running) -> Vec<Finding> {
    let headlines = node.table.health.iter().flat_map(|health| &health.headlines);
    let fallbacks = headlines.filter(|headline| headline.check == FALLBACK);
    let mut findings: Vec<_> = fallbacks.map(fallback).collect();
    if node.subject.get("defaults").is_empty() {
        return findings; // the node is older than this key
    }
    match node.client.get::<Vec<String>>("/config/defaults").await {
        Ok(changes) => findings.extend(changes.into_iter().map(would_change)),
        Err(error) => {
            findings.push(Finding::problem("running node", error.message, "read its log"));
        }
    }
    findings
}

fn fallback(Headline { state, title, detail, .. }: &Headline) -> Finding {
    if state == "ok" {
        Finding::note(FALLBACK, format!("{title}. {detail}"))
    } else {
        Finding::problem(FALLBACK, title, detail)
    }
}

fn would_change(change: String) -> Finding {
    Finding::note("defaults", change)
}
