//! The lines about members that join, die, leave or return.

use super::{is_logged, logged};
use crate::{Event, LogLevel, NodeStatus};

/// Maximum number of names in the line about new members. A node that joins a large cluster learns
/// of all members at once.
const NAMES: usize = 8;

/// Logs changes of the status of other members: joins, deaths, departures and returns at level
/// info, all others at level debug. `members` returns the number of healthy members.
pub(crate) fn log_statuses(own: &str, events: &[Event], members: impl Fn() -> usize) {
    let mut joined = Vec::new();
    for event in events {
        let Event::Status { node, status, previous, source } = event else { continue };
        if *node.name == *own {
            continue;
        }
        if (*previous, *status) == (NodeStatus::Unknown, NodeStatus::Alive) {
            joined.push(&*node.name);
        } else {
            let by = if **source == *node.name { String::new() } else { format!(", by {source}") };
            log_change(own, &node.name, (*previous, *status), &by);
        }
    }
    if joined.is_empty() || !is_logged(LogLevel::Info) {
        return;
    }
    let names = joined[..joined.len().min(NAMES)].join(", ");
    let others = match joined.len().saturating_sub(NAMES) {
        0 => String::new(),
        others => format!(" and {others} more"),
    };
    let are = if joined.len() == 1 { "is" } else { "are" };
    logged!(Info, "{own}: {names}{others} {are} alive, {} members", members());
}

fn log_change(own: &str, name: &str, change: (NodeStatus, NodeStatus), by: &str) {
    let (previous, status) = change;
    match change {
        (_, NodeStatus::Left) => logged!(Info, "{own}: {name} has left, was {previous}{by}"),
        (_, NodeStatus::Dead) | (NodeStatus::Dead | NodeStatus::Left, NodeStatus::Alive) => {
            logged!(Info, "{own}: {name} is {status}, was {previous}{by}");
        }
        (
            NodeStatus::Unknown | NodeStatus::Alive | NodeStatus::Suspected,
            NodeStatus::Alive | NodeStatus::Suspected,
        )
        | (_, NodeStatus::Unknown)
        | (NodeStatus::Dead | NodeStatus::Left, NodeStatus::Suspected) => {
            logged!(Debug, "{own}: {name} is {status}, was {previous}{by}");
        }
    }
}
