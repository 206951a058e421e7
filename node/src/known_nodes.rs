//! Tracks which nodes `lib/known-nodes.js` has decoded, so that a read passes only numbers for them.

use std::cell::RefCell;
use std::collections::HashMap;
use std::sync::Arc;

use napi::bindgen_prelude::{Buffer, Float64Array};
use seafoam::Node;

use crate::pack;

/// Number of slots that a reference can name. `lib/known-nodes.js` has the same number.
const SLOTS: u64 = 1 << 20;
/// Ages from this one on do not fit into the 53 bits of a reference.
const AGE_LIMIT_MILLIS: u64 = 1 << 32;
/// Number of nodes from which all are forgotten, because the names of former members accumulate.
const CAPACITY: usize = 4096;

/// The last version of each node that JavaScript has received from one cluster or group.
///
/// A read returns a *reference* for each node. If only its age has changed, that is `age * SLOTS + slot`.
/// Otherwise it is `-1 - slot`, and JavaScript must decode [`packed`](Self::packed) before its next read.
#[derive(Default)]
pub struct KnownNodes(RefCell<Slots>);

#[derive(Default)]
struct Slots {
    by_name: HashMap<Arc<str>, usize>,
    nodes: Vec<Node>,
}

impl KnownNodes {
    /// Returns the reference of an optional node.
    pub fn one(&self, node: Option<Arc<Node>>) -> Option<f64> {
        let slots = &mut *self.0.borrow_mut();
        slots.clear_if_full();
        node.map(|node| slots.reference(&node))
    }

    /// Returns the references of nodes with different names.
    pub fn list(&self, nodes: &[Arc<Node>]) -> Float64Array {
        let slots = &mut *self.0.borrow_mut();
        slots.clear_if_full();
        Float64Array::new(nodes.iter().map(|node| slots.reference(node)).collect())
    }

    /// Packs the node in a slot.
    pub fn packed(&self, slot: u32) -> Option<Buffer> {
        let node = self.0.borrow().nodes.get(slot as usize)?.clone();
        Some(pack::nodes(&[Arc::new(node)]))
    }
}

impl Slots {
    fn clear_if_full(&mut self) {
        if self.nodes.len() >= CAPACITY {
            *self = Self::default();
        }
    }

    /// Stores a node, and returns its reference.
    fn reference(&mut self, node: &Node) -> f64 {
        let Some(&slot) = self.by_name.get(&node.name) else {
            let slot = self.nodes.len();
            self.by_name.insert(Arc::clone(&node.name), slot);
            self.nodes.push(node.clone());
            return -1.0 - slot as f64;
        };
        let known = &mut self.nodes[slot];
        known.age_millis = node.age_millis;
        if known == node && node.age_millis < AGE_LIMIT_MILLIS {
            return (node.age_millis * SLOTS + slot as u64) as f64;
        }
        known.clone_from(node);
        -1.0 - slot as f64
    }
}
