//! Lookups that copy no node, for the bindings that keep the nodes that they have decoded.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::cluster::Cluster;
use crate::membership::view::{NodeReference, View};
use crate::{Node, Result};

impl Cluster {
    /// Returns a reference to the result of [`node`](Self::node).
    #[doc(hidden)]
    pub fn node_reference(&self, name_or_address: &str) -> Result<Option<NodeReference>> {
        self.reference(|view| view.position(name_or_address))
    }

    /// Returns a reference to the result of [`leader`](Self::leader).
    #[doc(hidden)]
    pub fn leader_reference(&self) -> Result<Option<NodeReference>> {
        self.reference(View::leader_position)
    }

    /// Returns a reference to the result of [`owner`](Self::owner).
    #[doc(hidden)]
    pub fn owner_reference(
        &self,
        key: &[u8],
        tags: &BTreeMap<String, String>,
    ) -> Result<Option<NodeReference>> {
        Ok(self.read_owners(key, 1, tags, View::reference)?.pop())
    }

    /// Returns the node with a reference's id, or `None` if the id is out of date.
    #[doc(hidden)]
    pub fn resolve_reference(&self, id: u64) -> Result<Option<Arc<Node>>> {
        self.shared.check()?;
        Ok(self.shared.view.read().resolve(id, self.shared.now()))
    }

    fn reference(
        &self,
        find: impl FnOnce(&View) -> Option<usize>,
    ) -> Result<Option<NodeReference>> {
        self.shared.check()?;
        let view = self.shared.view.read();
        Ok(find(&view).map(|position| view.reference(position, self.shared.now())))
    }
}
