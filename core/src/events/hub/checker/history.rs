//! Random changes of members, with the events that the engine emits for them.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::Random;
use crate::events::tests::{broadcast, node};
use crate::{Event, Node, NodeStatus};

#[derive(Default)]
pub(super) struct History {
    pub(super) members: BTreeMap<Arc<str>, Arc<Node>>,
    pub(super) events: Vec<Event>,
    /// Makes each change unique.
    counter: u32,
}

impl History {
    /// Makes one change, and returns its events.
    pub(super) fn change(&mut self, random: &mut Random) -> Vec<Event> {
        use NodeStatus::{Alive, Dead, Left, Suspected, Unknown};
        let (name, before) = (random.pick(&["a", "b", "c", "d"]), self.events.len());
        let status = self.members.get(name).map_or(Unknown, |node| node.status);
        match (status, random.below(8)) {
            (_, 0) => {
                self.counter += 1;
                self.events.push(broadcast(self.counter, 1));
            }
            (Unknown | Left, _) | (Dead, 1 | 2) => self.start(name, status),
            (Dead, 3 | 4) | (Alive | Suspected, 1..=3) => self.set_tag(name),
            (Dead, _) | (Suspected, 4) => self.set_status(name, Alive, status),
            (Alive, 4) => self.set_status(name, Suspected, status),
            (_, 5) => self.set_status(name, Dead, status),
            _ => {
                self.set_tag(name);
                self.set_status(name, Left, status);
            }
        }
        self.events[before..].to_vec()
    }

    /// Returns the events of the option `initial`.
    pub(super) fn present(&self) -> Vec<Event> {
        self.members.values().map(|node| status_event(node, NodeStatus::Unknown)).collect()
    }

    fn update(&mut self, name: &str, change: impl FnOnce(&mut Node, u32)) -> Arc<Node> {
        self.counter += 1;
        let member = self.members.entry(name.into());
        let member = member.or_insert_with(|| node(name, NodeStatus::Unknown));
        change(Arc::make_mut(member), self.counter);
        Arc::clone(member)
    }

    fn start(&mut self, name: &str, previous: NodeStatus) {
        self.update(name, |node, number| {
            (node.generation, node.tags) = (number.into(), tag(number));
        });
        self.set_status(name, NodeStatus::Alive, previous);
    }

    fn set_tag(&mut self, name: &str) {
        let node = self.update(name, |node, number| node.tags = tag(number));
        if node.is_healthy() {
            self.events.push(Event::Node { node });
        }
    }

    fn set_status(&mut self, name: &str, status: NodeStatus, previous: NodeStatus) {
        let node = self.update(name, |node, number| {
            (node.status, node.status_source) = (status, number.to_string().into());
        });
        self.events.push(status_event(&node, previous));
    }
}

fn tag(number: u32) -> Arc<BTreeMap<String, String>> {
    Arc::new([("version".to_owned(), number.to_string())].into())
}

fn status_event(node: &Arc<Node>, previous: NodeStatus) -> Event {
    let (status, source) = (node.status, Arc::clone(&node.status_source));
    Event::Status { node: Arc::clone(node), status, previous, source }
}
