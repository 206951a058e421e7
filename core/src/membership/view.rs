//! The table of nodes for readers, who never wait for the engine.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use seafoam_proto::unstable::{ClusterPlacement, TableBudget};
use seafoam_proto::{Change, Time};
use tokio::sync::Notify;

use crate::membership::links::Links;
use crate::sync::RwLock;
use crate::{Event, Node, NodeStatus, Validity};

/// Maximum number of sets of tags whose placements are kept.
const MAX_PLACEMENTS: usize = 16;

/// Number of low bits of a [`NodeReference::id`] that hold the node's position in the table.
const POSITION_BITS: u32 = 20;

/// The result of a lookup, for a binding that keeps the nodes that it has decoded.
#[derive(Clone, Copy, Debug)]
pub struct NodeReference {
    /// Identifies a node with all its fields except the age, and is never 0. The low bits differ
    /// between the members, so they can select the slot of a cache.
    pub id: u64,
    /// The age of the node at the lookup.
    pub age_millis: u64,
}

struct Entry {
    /// Its age is that of the last list that a reader has made.
    node: Arc<Node>,
    /// Time of the node's last packet.
    heard: Time,
    /// The revision at which `node` last changed, apart from its age.
    changed: u64,
}

impl Entry {
    fn age_millis(&self, now: Time) -> u64 {
        if self.heard == Time::NEVER { 0 } else { now.0.saturating_sub(self.heard.0) / 1000 }
    }

    /// Returns the node with its age at `now`.
    fn aged(&self, now: Time) -> Arc<Node> {
        let age_millis = self.age_millis(now);
        if self.node.age_millis == age_millis {
            return Arc::clone(&self.node);
        }
        Arc::new(Node { age_millis, ..Node::clone(&self.node) })
    }
}

/// Copy of the engine's table, and of the quorum and the leader.
pub(crate) struct View {
    /// Sorted by name.
    nodes: Vec<Entry>,
    /// Number of nodes that are ALIVE or SUSPECTED.
    healthy_count: usize,
    has_left: bool,
    /// Indexes of the last two updated nodes. At rest, only the neighbours on the ring change.
    recent: [usize; 2],
    /// Increases with each change of `nodes`. Never 0.
    pub(crate) revision: u64,
    /// The placement for each set of tags that was looked up since the members or their tags changed. It refers to
    /// positions in `nodes`.
    placements: RwLock<BTreeMap<BTreeMap<String, String>, ClusterPlacement>>,
    tables: TableBudget,
    pub(crate) validity: Arc<Validity>,
    /// Name, term and scope of the leader that the last event reported.
    leader: (Option<Arc<str>>, u64, Option<u8>),
    pub(crate) links: Links,
    /// When another node last refused this one, and the reason.
    pub(crate) refusal: Option<(Time, Arc<str>)>,
    /// Why this node stays outside the cluster, if it waits for its name.
    pub(crate) name_wait: Option<String>,
    /// Notified when that wait begins or ends.
    pub(crate) name_wait_listener: Option<Arc<Notify>>,
}

impl Default for View {
    fn default() -> Self {
        let validity = Arc::new(Validity::fallback());
        Self {
            nodes: Vec::new(),
            healthy_count: 0,
            has_left: false,
            recent: [0; 2],
            revision: 1,
            placements: RwLock::default(),
            tables: TableBudget::default(),
            validity,
            leader: (None, 0, None),
            links: Links::default(),
            refusal: None,
            name_wait: None,
            name_wait_listener: None,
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

    /// Stores why this node waits for its name. Returns whether it has waited before.
    pub(crate) fn set_name_wait(&mut self, reason: Option<String>) -> bool {
        let was_waiting = std::mem::replace(&mut self.name_wait, reason).is_some();
        if was_waiting != self.name_wait.is_some()
            && let Some(listener) = &self.name_wait_listener
        {
            listener.notify_one();
        }
        was_waiting
    }

    /// Returns whether the table does not describe the cluster, because this node waits for its name or has left.
    pub(crate) const fn is_outside(&self) -> bool {
        self.name_wait.is_some() || self.has_left
    }

    /// Applies a change of the engine's table. `local` is the name of this node.
    pub(crate) fn apply(&mut self, change: Change, local: &str) {
        self.revision += 1;
        if let Change::Put { node, .. } = &change
            && *node.name == *local
        {
            self.has_left = node.status == NodeStatus::Left;
        }
        match change {
            Change::Put { node, heard } => self.put(node, heard),
            Change::Remove { name } => {
                if let Ok(index) = self.search(&name) {
                    let node = self.nodes.remove(index).node;
                    self.placements = RwLock::default();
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
    fn put(&mut self, mut node: Node, heard: Time) {
        let has_this_node = |index: &usize| {
            self.nodes.get(*index).is_some_and(|entry| entry.node.name == node.name)
        };
        let known = self.recent.into_iter().find(has_this_node);
        self.healthy_count += usize::from(node.is_healthy());
        match known.map_or_else(|| self.search(&node.name), Ok) {
            Ok(index) => {
                let entry = &mut self.nodes[index];
                self.healthy_count -= usize::from(entry.node.is_healthy());
                if entry.node.is_healthy() != node.is_healthy() || entry.node.tags != node.tags {
                    self.placements = RwLock::default();
                }
                node.age_millis = entry.node.age_millis;
                if *entry.node != node {
                    // Update the node in place, unless a reader still holds it.
                    match Arc::get_mut(&mut entry.node) {
                        Some(stored) => *stored = node,
                        None => entry.node = Arc::new(node),
                    }
                    entry.changed = self.revision;
                }
                entry.heard = heard;
                if self.recent[0] != index {
                    self.recent = [index, self.recent[0]];
                }
            }
            Err(index) => {
                if self.nodes.len() == self.nodes.capacity() {
                    self.nodes.reserve_exact(self.nodes.len() / 4 + 2); // doubling would waste more
                }
                let entry = Entry { node: Arc::new(node), heard, changed: self.revision };
                self.nodes.insert(index, entry);
                self.placements = RwLock::default();
            }
        }
    }

    /// Returns the index of the node with this name, or else the one at which it would be inserted.
    fn search(&self, name: &str) -> Result<usize, usize> {
        self.nodes.binary_search_by(|entry| (*entry.node.name).cmp(name))
    }

    /// Returns the position of the current leader.
    pub(crate) fn leader_position(&self) -> Option<usize> {
        self.search(self.leader.0.as_ref()?).ok()
    }

    /// Returns the current leader.
    pub(crate) fn leader(&self, now: Time) -> Option<Arc<Node>> {
        Some(self.node(self.leader_position()?, now))
    }

    /// Returns the node at a position, with its age at `now`.
    pub(crate) fn node(&self, position: usize, now: Time) -> Arc<Node> {
        self.nodes[position].aged(now)
    }

    /// Returns a reference to the node at a position.
    pub(crate) fn reference(&self, position: usize, now: Time) -> NodeReference {
        let entry = &self.nodes[position];
        let id = (entry.changed << POSITION_BITS) | (position as u64 % (1 << POSITION_BITS));
        NodeReference { id, age_millis: entry.age_millis(now) }
    }

    /// Returns the node with a reference's id, unless it has changed or moved since.
    pub(crate) fn resolve(&self, id: u64, now: Time) -> Option<Arc<Node>> {
        let entry = self.nodes.get((id % (1 << POSITION_BITS)) as usize)?;
        (entry.changed == id >> POSITION_BITS).then(|| entry.aged(now))
    }

    /// Returns the term of the leader that was announced last.
    pub(crate) fn term(&self) -> u64 {
        self.leader.1
    }

    /// Returns the chosen nodes, sorted by name, with their ages at `now`.
    pub(crate) fn list(
        view: &RwLock<Self>,
        now: Time,
        is_chosen: impl Fn(&Node) -> bool,
    ) -> Vec<Arc<Node>> {
        // Setting the ages in place saves a copy of each node, but is not worth a wait.
        if let Some(mut view) = view.try_write() {
            for entry in &mut view.nodes {
                let age_millis = entry.age_millis(now);
                if entry.node.age_millis != age_millis {
                    Arc::make_mut(&mut entry.node).age_millis = age_millis;
                }
            }
        }
        let entries = &view.read().nodes;
        let chosen = entries.iter().filter(|entry| is_chosen(&entry.node));
        let mut nodes = Vec::with_capacity(entries.len());
        nodes.extend(chosen.map(|entry| entry.aged(now)));
        nodes
    }

    pub(crate) fn healthy_count(&self) -> usize {
        self.healthy_count
    }

    /// Iterates over all nodes by name, without copies. Their ages are out of date.
    pub(crate) fn nodes(&self) -> impl Iterator<Item = &Node> {
        self.nodes.iter().map(|entry| &*entry.node)
    }

    /// Returns the positions of the first `count` owners of a key among the healthy nodes that have these tags.
    pub(crate) fn owners(
        &self,
        key: &[u8],
        count: usize,
        tags: &BTreeMap<String, String>,
    ) -> Vec<usize> {
        let owners =
            |placement: &ClusterPlacement, budget| placement.owners(key, count, budget).collect();
        if let Some(placement) = self.placements.read().get(tags) {
            return owners(placement, Some(&self.tables));
        }
        let placement = ClusterPlacement::new(&mut self.nodes(), tags);
        let found = owners(&placement, None);
        let mut placements = self.placements.write();
        if placements.len() < MAX_PLACEMENTS {
            placements.insert(tags.clone(), placement);
        }
        found
    }

    /// Returns the node with this name, or else with this address. If several nodes have had the
    /// address, the choice follows the same rule as in the engine.
    pub(crate) fn find(&self, name_or_address: &str, now: Time) -> Option<Arc<Node>> {
        Some(self.node(self.position(name_or_address)?, now))
    }

    /// Returns the position of the node that [`find`](Self::find) returns.
    pub(crate) fn position(&self, name_or_address: &str) -> Option<usize> {
        self.search(name_or_address).ok().or_else(|| self.at(name_or_address.parse().ok()?))
    }

    /// Returns the position of the node at an address. Among several, it prefers healthy ones, then
    /// alive ones, then the most recently heard, then the newest generation.
    fn at(&self, address: SocketAddr) -> Option<usize> {
        // A node that was added but has not responded yet is not known to be at its address.
        let is_there = |node: &Node| {
            let own_address = node.ip.map(|ip| SocketAddr::new(ip, node.port));
            node.status != NodeStatus::Unknown && own_address == Some(address)
        };
        let rank = |Entry { node, heard, .. }: &Entry| {
            (node.is_healthy(), node.status == NodeStatus::Alive, *heard, node.generation)
        };
        let there = (0..self.nodes.len()).filter(|&index| is_there(&self.nodes[index].node));
        there.max_by_key(|&index| rank(&self.nodes[index]))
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
        let members = self.nodes.iter().map(|entry| present(entry.aged(now)));
        let (_, term, scope) = self.leader;
        let leader = Event::Leader { leader: self.leader(now), term, scope };
        let validity = Event::Validity { validity: Arc::clone(&self.validity) };
        members.chain([leader, validity]).collect()
    }
}
