//! The actual state of a world, independent of what its nodes know.

use std::collections::BTreeMap;
use std::sync::Arc;

use seafoam_proto::Time;

use crate::happening::{Happened, Happening};

/// A running process.
#[derive(Clone, Debug)]
pub struct Life {
    /// Its name.
    pub name: Arc<str>,
    /// Number of the process on its host, counted from 1.
    pub run: u64,
    /// Generation that the process announces.
    pub generation: u64,
    /// Incarnation that the process announces.
    pub incarnation: u32,
    /// Start of the process.
    pub since: Time,
}

/// A broadcast or message.
#[derive(Clone, Debug)]
pub struct Sent {
    /// Time at which it was sent.
    pub at: Time,
    /// Node and process that sent it.
    pub from: (usize, u64),
    /// Nodes and processes that must receive it. Empty if it may be lost.
    pub wanted: Vec<(usize, u64)>,
    /// The payload.
    pub bytes: Vec<u8>,
}

/// The actual state of a world, and everything that was sent.
#[derive(Default)]
pub struct Facts {
    /// Whether the network and all processes are fast enough that no running node may be reported
    /// as dead.
    pub fair: bool,
    /// Number of datacenters, to which nodes are assigned in turn.
    pub datacenters: u8,
    /// Whether nodes send as much as they can. The number of datagrams is not checked then.
    pub floods: bool,
    /// Maximum size of a datagram.
    pub datagram_bytes: usize,
    /// Broadcasts by the number at the start of their payload.
    pub broadcasts: BTreeMap<u64, Sent>,
    /// Messages to one node by the number at the start of their payload.
    pub messages: BTreeMap<u64, Sent>,
    /// Broadcasts with receipts by their number: time, sender, and whether all nodes must confirm.
    pub receipts: BTreeMap<u64, (Time, (usize, u64), bool)>,
    /// Current tags of each node, as `key=value` separated by commas.
    pub tags: BTreeMap<usize, String>,
    lives: BTreeMap<usize, Life>,
    /// All generations of each name.
    claims: BTreeMap<Arc<str>, BTreeMap<u64, Accept>>,
}

/// What the processes with one name and generation have announced.
#[derive(Clone, Copy, Debug)]
struct Accept {
    /// Highest incarnation.
    incarnation: u32,
    /// Number of the last process that announced it.
    run: u64,
    /// Whether several processes had this generation. This happens if the wall clock went back.
    shared: bool,
}

impl Facts {
    /// Returns the process that runs on a node.
    #[must_use]
    pub fn life(&self, node: usize) -> Option<&Life> {
        self.lives.get(&node)
    }

    /// Returns true if a node belongs to a datacenter other than `datacenter`.
    #[must_use]
    pub fn is_far(&self, node: usize, datacenter: u8) -> bool {
        self.datacenters > 1 && node % usize::from(self.datacenters) != usize::from(datacenter)
    }

    /// Returns all running processes with their nodes.
    pub fn lives(&self) -> impl Iterator<Item = (usize, &Life)> {
        self.lives.iter().map(|(node, life)| (*node, life))
    }

    /// Returns the running process with this name.
    #[must_use]
    pub fn named(&self, name: &str) -> Option<(usize, &Life)> {
        self.lives().find(|(_, life)| *life.name == *name)
    }

    /// Returns the highest incarnation that a process with this name and generation has announced.
    #[must_use]
    pub fn highest(&self, name: &str, generation: u64) -> Option<u32> {
        Some(self.claims.get(name)?.get(&generation)?.incarnation)
    }

    /// Returns true if an earlier process with this name had a later generation.
    ///
    /// This happens if the wall clock went back. Other members then consider the new process the
    /// older one, until it has learned of the later generation and taken a higher one.
    #[must_use]
    pub fn is_outdated(&self, name: &str, generation: u64) -> bool {
        let last = self.claims.get(name).and_then(|claims| claims.last_key_value());
        last.is_some_and(|(last, _)| *last > generation)
    }

    /// Returns true if several processes with this name had this generation.
    #[must_use]
    pub fn is_shared(&self, name: &str, generation: u64) -> bool {
        let claim = self.claims.get(name).and_then(|claims| claims.get(&generation));
        claim.is_some_and(|claim| claim.shared)
    }

    /// Returns the node with the number of its running process, which distinguishes it from earlier
    /// ones.
    #[must_use]
    pub fn process(&self, node: usize) -> Option<(usize, u64)> {
        self.life(node).map(|life| (node, life.run))
    }

    pub(super) fn observe(&mut self, happened: &Happened) {
        let Happened { at, by, what } = happened;
        match what {
            Happening::Started { name, run, generation } => {
                let life = Life {
                    name: Arc::clone(name),
                    run: *run,
                    generation: *generation,
                    incarnation: 0,
                    since: *at,
                };
                self.tags.remove(by);
                self.claim(name, *generation, 0, *run);
                self.lives.insert(*by, life);
            }
            Happening::Ended { .. } => drop(self.lives.remove(by)),
            Happening::Put(node) => {
                let Some(life) = self.lives.get_mut(by) else { return };
                if life.name == node.name {
                    life.generation = node.generation;
                    life.incarnation = node.incarnation;
                    let run = life.run;
                    self.claim(&node.name, node.generation, node.incarnation, run);
                }
            }
            Happening::Sent { .. } | Happening::Removed(_) | Happening::Told(_) => {}
        }
    }

    fn claim(&mut self, name: &Arc<str>, generation: u64, incarnation: u32, run: u64) {
        let claims = self.claims.entry(Arc::clone(name)).or_default();
        let held = claims.entry(generation).or_insert(Accept { incarnation, run, shared: false });
        held.incarnation = incarnation.max(held.incarnation);
        held.shared |= held.run != run;
        held.run = run;
    }
}

/// Creates a unique payload: its number, followed by bytes that depend on the number.
#[must_use]
pub fn payload(number: u64, bytes: usize) -> Vec<u8> {
    let filler = (0..).map(|at: u64| number.wrapping_mul(31).wrapping_add(at).to_le_bytes()[0]);
    number.to_le_bytes().into_iter().chain(filler).take(bytes.max(8)).collect()
}

/// Returns the number of a payload.
#[must_use]
pub fn number(bytes: &[u8]) -> Option<u64> {
    bytes.first_chunk().map(|first| u64::from_le_bytes(*first))
}
