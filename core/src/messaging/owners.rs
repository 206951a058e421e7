//! The owners of keys in a [`Group`], and the weight of this node.

use std::sync::Arc;

use seafoam_proto::{Engine, Time};

use crate::membership::view::{NodeReference, View};
use crate::{Group, Node, Result};

/// **Owners of keys**
impl Group {
    /// Returns the group's member that owns a key.
    ///
    /// Each member owns keys in proportion to its weight (see [`set_weight`](Self::set_weight)). If
    /// members share keys, the owner is the worker that [`share`](Self::share) chooses, even if
    /// this node shares nothing. A key that no worker lists also gets one of the workers. Otherwise
    /// the owner is one of the members that read. The time of a lookup does not grow with the
    /// group.
    ///
    /// Returns `None` if no member reads with a weight above 0, if all workers hang, or if this
    /// node waits for its name or has not found its cluster yet.
    ///
    /// # Errors
    /// `conflict` if a member of the group shares keys exclusively; `closed`, `forked`.
    pub fn owner(&self, key: &[u8]) -> Result<Option<Arc<Node>>> {
        self.read_owner(key, View::node)
    }

    /// Returns a reference to the result of [`owner`](Self::owner).
    #[doc(hidden)]
    pub fn owner_reference(&self, key: &[u8]) -> Result<Option<NodeReference>> {
        self.read_owner(key, View::reference)
    }

    /// Returns the result of `read` for the owner's position in the view, which is current under the engine's lock.
    fn read_owner<T>(&self, key: &[u8], read: fn(&View, usize, Time) -> T) -> Result<Option<T>> {
        self.look_up(|engine, now| {
            let (name, view) = (engine.group_owner_name(self.id, key)?, self.shared.view.read());
            Ok(name.and_then(|name| view.position(name)).map(|at| read(&view, at, now)))
        })
    }

    /// Returns the first `count` owners of a key, spread over datacenters.
    ///
    /// The first is the member that [`owner`](Self::owner) returns. Each further one is from a
    /// datacenter that has the fewest so far. The list is shorter if there are not enough members,
    /// and empty if the key has no owner.
    ///
    /// With `nearest_first`, the same members are sorted for reading a copy: this node, then its
    /// datacenter, then the others. Suspected members come last.
    ///
    /// # Errors
    /// `conflict` if a member of the group shares keys exclusively; `closed`, `forked`.
    pub fn owners(&self, key: &[u8], count: usize, nearest_first: bool) -> Result<Vec<Arc<Node>>> {
        self.look_up(|engine, now| engine.group_owners(now, self.id, key, count, nearest_first))
    }

    /// Changes the weight of this node in the group.
    ///
    /// The weight is a number from 0 to 100, and is 1 by default. The node gets keys in proportion
    /// to it, from [`owner`](Self::owner), [`owners`](Self::owners), [`share`](Self::share) and
    /// [`share_exclusively`](Self::share_exclusively) alike. With 0, it still sends and receives,
    /// but owns nothing, as a gateway or a worker that drains. Only keys that this node gains or
    /// loses move.
    ///
    /// # Errors
    /// `invalid_config` for a weight above 100; `conflict` if this node has joined the group only
    /// to send; `closed`, `forked`.
    pub fn set_weight(&self, weight: u8) -> Result<()> {
        self.shared.with_engine(|engine, now| engine.set_group_weight(now, self.id, weight))
    }

    /// Returns no owner until this node has found its cluster, because it would own every key.
    fn look_up<T: Default>(&self, owners: impl FnOnce(&Engine, Time) -> Result<T>) -> Result<T> {
        let misses_cluster = self.shared.check().map(|()| self.shared.misses_cluster())?;
        let found = self.shared.read_engine(owners)?;
        Ok(if misses_cluster { T::default() } else { found })
    }
}
