//! The table of nodes for readers, who never wait for the engine.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use seafoam_proto::unstable::owner_indexes;
use seafoam_proto::{Change, Time};

use crate::membership::links::Links;
use crate::{Event, Node, NodeStatus, Validity};

/// Copy of the engine's table, and of the quorum and the leader.
pub(crate) struct View {
    /// Each node with the time of its last packet, sorted by name.
    nodes: Vec<(Arc<Node>, Time)>,
    /// Number of nodes that are ALIVE or SUSPECTED.
    healthy_count: usize,
    /// Indexes of the last two updated nodes. At rest, only the neighbours on the ring change.
    recent: [usize; 2],
    /// Increases with each change of `nodes`. Never 0.
    pub(crate) revision: u64,
    pub(crate) validity: Arc<Validity>,
    /// Name, term and scope of the leader that the last event reported.
    leader: (Option<Arc<str>>, u64, Option<u8>),
    pub(crate) links: Links,
    /// When another node last refused this one, and the reason.
    pub(crate) refusal: Option<(Time, Arc<str>)>,
    /// Why this node stays outside the cluster, if it waits for its name.
    pub(crate) name_wait: Option<String>,
}

impl Default for View {
    fn default() -> Self {
        let validity = Arc::new(Validity::fallback());
        Self {
            nodes: Vec::new(),
            healthy_count: 0,
            recent: [0; 2],
            revision: 1,
            validity,
            leader: (None, 0, None),
            links: Links::default(),
            refusal: None,
            name_wait: None,
        }
    }
}

impl View {
    /// Stores the leader, the validity or the link that an event reports. Returns whether the
    /// validity changed.
    pub(crate) fn note(&mut self, event: &Event) -> bool {
        self.links.note(event);
        if let Event::Leader { leader, term, scope } = event {
            self.leader = (leader.as_ref().map(|node| Arc::clone(&node.name)), *term, *scope);
        }
        if let Event::Validity { validity } = event {
            self.validity = Arc::clone(validity);
            return true;
        }
        false
    }

    /// Applies a change of the engine's table.
    pub(crate) fn apply(&mut self, change: Change) {
        self.revision += 1;
        match change {
            Change::Put { node, heard } => self.put(node, heard),
            Change::Remove { name } => {
                if let Ok(index) = self.search(&name) {
                    let (node, _) = self.nodes.remove(index);
                    self.healthy_count -= usize::from(node.is_healthy());
                }
                if self.nodes.capacity() > 4 * self.nodes.len() {
                    self.nodes.shrink_to(2 * self.nodes.len());
                }
                self.links.forget(&name);
            }
        }
    }

    /// Inserts or updates a node. Checks the `recent` indexes before the binary search.
    fn put(&mut self, node: Node, heard: Time) {
        let has_this_node = |index: &usize| {
            self.nodes.get(*index).is_some_and(|(stored, _)| stored.name == node.name)
        };
        let known = self.recent.into_iter().find(has_this_node);
        self.healthy_count += usize::from(node.is_healthy());
        match known.map_or_else(|| self.search(&node.name), Ok) {
            Ok(index) => {
                let entry = &mut self.nodes[index];
                self.healthy_count -= usize::from(entry.0.is_healthy());
                // Update the node in place, unless a reader still holds it.
                match Arc::get_mut(&mut entry.0) {
                    Some(stored) => *stored = node,
                    None => entry.0 = Arc::new(node),
                }
                entry.1 = heard;
                if self.recent[0] != index {
                    self.recent = [index, self.recent[0]];
                }
            }
            Err(index) => {
                if self.nodes.len() == self.nodes.capacity() {
                    self.nodes.reserve_exact(self.nodes.len() / 4 + 2); // doubling would waste more
                }
                self.nodes.insert(index, (Arc::new(node), heard));
            }
        }
    }

    /// Returns the index of the node with this name, or else the one at which it would be inserted.
    fn search(&self, name: &str) -> Result<usize, usize> {
        self.nodes.binary_search_by(|(node, _)| (*node.name).cmp(name))
    }

    fn named(&self, name: &str) -> Option<&(Arc<Node>, Time)> {
        self.nodes.get(self.search(name).ok()?)
    }

    /// Returns the current leader.
    pub(crate) fn leader(&self, now: Time) -> Option<Arc<Node>> {
        let entry = self.named(self.leader.0.as_ref()?)?;
        Some(aged(entry, now))
    }

    /// Returns the term of the leader that was announced last.
    pub(crate) fn term(&self) -> u64 {
        self.leader.1
    }

    /// Returns all nodes, sorted by name, with their ages at `now`.
    pub(crate) fn all(&self, now: Time) -> Vec<Arc<Node>> {
        self.nodes.iter().map(|entry| aged(entry, now)).collect()
    }

    /// Returns the nodes that are ALIVE or SUSPECTED, sorted by name, with their ages at `now`.
    pub(crate) fn healthy(&self, now: Time) -> Vec<Arc<Node>> {
        let healthy = self.nodes.iter().filter(|(node, _)| node.is_healthy());
        healthy.map(|entry| aged(entry, now)).collect()
    }

    pub(crate) fn healthy_count(&self) -> usize {
        self.healthy_count
    }

    /// Iterates over all nodes by name, without copies. Their ages are not set.
    pub(crate) fn nodes(&self) -> impl Iterator<Item = &Node> {
        self.nodes.iter().map(|(node, _)| &**node)
    }

    /// Returns the first `count` owners of a key among the healthy nodes that have these tags.
    pub(crate) fn owners(
        &self,
        key: &[u8],
        count: usize,
        tags: &BTreeMap<String, String>,
        now: Time,
    ) -> Vec<Arc<Node>> {
        let mut healthy = self.nodes().enumerate().filter(|(_, node)| node.is_healthy());
        let owners = owner_indexes(&mut healthy, key, count, tags);
        owners.map(|index| aged(&self.nodes[index], now)).collect()
    }

    /// Returns the node with this name, or else with this address. If several nodes have had the
    /// address, the choice follows the same rule as in the engine.
    pub(crate) fn find(&self, name_or_address: &str, now: Time) -> Option<Arc<Node>> {
        let by_name = self.named(name_or_address);
        by_name.or_else(|| self.at(name_or_address.parse().ok()?)).map(|entry| aged(entry, now))
    }

    /// Returns the node at an address. Among several, it prefers healthy ones, then alive ones,
    /// then the most recently heard, then the newest generation.
    fn at(&self, address: SocketAddr) -> Option<&(Arc<Node>, Time)> {
        // A node that was added but has not responded yet is not known to be at its address.
        let is_there = |node: &Node| {
            let own_address = node.ip.map(|ip| SocketAddr::new(ip, node.port));
            node.status != NodeStatus::Unknown && own_address == Some(address)
        };
        let rank = |(node, heard): &(Arc<Node>, Time)| {
            (node.is_healthy(), node.status == NodeStatus::Alive, *heard, node.generation)
        };
        let there = self.nodes.iter().filter(|(node, _)| is_there(node));
        there.max_by_key(|entry| rank(entry))
    }

    /// Returns the events that describe the present state to a new subscription: the members (as
    /// changes from UNKNOWN), the leader and the validity.
    pub(crate) fn initial(&self, now: Time) -> Vec<Event> {
        let present = |node: Arc<Node>| Event::Status {
            status: node.status,
            previous: NodeStatus::Unknown,
            source: Arc::clone(&node.status_source),
            node,
        };
        let members = self.all(now).into_iter().map(present);
        let (_, term, scope) = self.leader;
        let leader = Event::Leader { leader: self.leader(now), term, scope };
        let validity = Event::Validity { validity: Arc::clone(&self.validity) };
        members.chain([leader, validity]).collect()
    }
}

/// Returns the node with its age at `now`.
fn aged((node, heard): &(Arc<Node>, Time), now: Time) -> Arc<Node> {
    if *heard == Time::NEVER {
        return Arc::clone(node);
    }
    let mut node = Node::clone(node);
    node.age_millis = u64::try_from(now.since(*heard).as_millis()).unwrap_or(u64::MAX);
    Arc::new(node)
}
