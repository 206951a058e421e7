//! Checks that the status events of each node are consistent.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::{Event, NodeStatus};
use seafoam_proto::{Notice, Time};

use super::{Checker, Facts, Found};
use crate::happening::{Happened, Happening};
use crate::world::World;

/// Status, generation and incarnation, and the time of their event.
type Accept = (NodeStatus, u64, u32, Time);

/// Checks that each status event starts with the status in which the previous one ended, and that
/// the last one matches the member table.
///
/// An instance that has LEFT must not come back. One that was DEAD comes back only if it has refuted
/// this, or has run since then, so that it could respond to a ping.
///
/// The event LEFT waits for the member's last broadcasts, so the table can contain LEFT earlier.
#[derive(Default)]
pub(super) struct Order {
    last: BTreeMap<usize, BTreeMap<Arc<str>, Accept>>,
    /// Time at which a node's table first showed an instance as LEFT without an event.
    left: BTreeMap<(usize, Arc<str>, u64), Time>,
    /// The name of each node's last process.
    names: BTreeMap<usize, Arc<str>>,
    /// When a process with each name last exited.
    exits: BTreeMap<Arc<str>, Time>,
}

/// Maximum delay of the event LEFT.
const LATEST: Duration = Duration::from_secs(2);

impl Checker for Order {
    fn name(&self) -> &'static str {
        "order"
    }

    fn observe(&mut self, facts: &Facts, happened: &Happened, found: &mut Found) {
        let (at, by) = (happened.at, happened.by);
        let last = self.last.entry(by).or_default();
        let event = match &happened.what {
            Happening::Started { name, .. } => {
                self.names.insert(by, Arc::clone(name));
                return last.clear();
            }
            Happening::Ended { .. } => {
                self.exits.extend(self.names.get(&by).map(|name| (Arc::clone(name), at)));
                return;
            }
            Happening::Removed(name) => {
                last.remove(name);
                return;
            }
            Happening::Told(Notice::Event(event)) => event,
            Happening::Sent { .. } | Happening::Put(_) | Happening::Told(_) => return,
        };
        let Event::Status { node, status, previous, .. } = event else { return };
        let claim = (*status, node.generation, node.incarnation, at);
        let before = last.insert(Arc::clone(&node.name), claim);
        let name = &node.name;
        if *status == *previous {
            found.report(at, by, format!("{name} changed from {previous} to {status}"));
        }
        let Some((stood, generation, incarnation, since)) = before else { return };
        let same_run = generation == node.generation && !facts.is_shared(name, generation);
        if stood != *previous {
            let text = format!("{name} was {stood}, and changed from {previous} to {status}");
            found.report(at, by, text);
        }
        if same_run && stood == NodeStatus::Left {
            found.report(at, by, format!("{name} had LEFT and became {status}"));
        }
        let returns = stood == NodeStatus::Dead && status.is_healthy();
        // Members that were lost with a whole datacenter come back without a refutation.
        let is_far = facts.is_far(by, node.datacenter);
        let has_run = facts.named(name).is_some_and(|(_, life)| life.generation == generation)
            || self.exits.get(name).is_some_and(|exit| *exit >= since);
        let may_be_restored = is_far || has_run;
        let least = incarnation + u32::from(!may_be_restored);
        if same_run && returns && node.incarnation < least {
            found.report(at, by, format!("{name} was DEAD and became {status} without its word"));
        }
    }

    fn inspect(&mut self, facts: &Facts, world: &World, found: &mut Found) {
        let mut left = BTreeMap::new();
        for (by, last) in &self.last {
            if facts.life(*by).is_none() {
                continue;
            }
            for (name, (status, ..)) in last {
                let node = world.view(*by, name);
                let listed = node.map(|node| node.status);
                if listed == Some(*status) {
                    continue;
                }
                let key = (*by, Arc::clone(name), node.map_or(0, |node| node.generation));
                let since = self.left.get(&key).copied().filter(|_| !world.is_held_up(*by));
                let since = since.unwrap_or(world.now);
                if listed == Some(NodeStatus::Left) && world.now.since(since) <= LATEST {
                    left.insert(key, since);
                } else {
                    let text = format!("{name} is {listed:?}, the last event said {status}");
                    found.report(world.now, *by, text);
                }
            }
        }
        self.left = left;
    }
}
