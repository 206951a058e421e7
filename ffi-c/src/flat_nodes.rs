//! Snapshots of nodes in the layout of a flat batch, and what the Go and Java packages need to reuse them.
//! Not part of the ABI.

use std::hash::{DefaultHasher, Hasher};
use std::sync::Arc;

use seafoam_core::batch::{self, Size};
use seafoam_core::unstable::NodeReference;
use seafoam_core::{Cluster, Group, Node, Result};

use crate::abi::{Buffer, Out, OwnerKey, Tags};
use crate::node::{seafoam_node, seafoam_nodes};

/// Writes a batch of these nodes if it fits. Returns its size in either case.
fn write(nodes: &[Arc<Node>], buffer: &mut Buffer) -> usize {
    let needed = nodes.iter().fold(Size::default(), Size::with_node).bytes();
    if needed <= buffer.len() {
        batch::write_nodes(nodes, buffer);
    }
    needed
}

/// Writes a node to `buffer`, as a flat batch without events, and returns the number of bytes that
/// this needs. If `capacity` is less, nothing was written. `node` must not be NULL.
pub(crate) fn seafoam_flat_read_node(node: Option<&seafoam_node>, buffer: &mut Buffer) -> usize {
    write(node.map(seafoam_node::snapshot).as_slice(), buffer)
}

/// Writes the nodes of a list to `buffer`, as `seafoam_flat_read_node` does for a single one.
pub(crate) fn seafoam_flat_read_nodes(nodes: Option<&seafoam_nodes>, buffer: &mut Buffer) -> usize {
    write(&nodes.map(seafoam_nodes::snapshots).unwrap_or_default(), buffer)
}

/// Returns a number that increases with each change of the member table, or 0 unless the cluster runs.
pub(crate) fn seafoam_flat_table_revision(cluster: &Cluster) -> Option<u64> {
    cluster.table_revision().ok()
}

/// Returns a digest of which nodes are the members of a group, or 0 unless the cluster runs. Digests are
/// comparable within one revision of the member table.
pub(crate) fn seafoam_flat_group_digest(group: &Group) -> Option<u64> {
    let mut digest = DefaultHasher::new();
    group.hash_members(&mut digest).ok().map(|()| digest.finish())
}

/// Gets the node with an id from one of the functions below. `*node` is NULL if the id is out of date.
pub(crate) fn seafoam_flat_node_with_id(
    cluster: &Cluster,
    id: u64,
    node: Out<*mut seafoam_node>,
) -> Result<()> {
    node.give_some(cluster.resolve_reference(id)?.map(seafoam_node::new));
    Ok(())
}

fn identify(node: Option<NodeReference>, id: Out<u64>, age_millis: Out<u64>) {
    id.put(node.map_or(0, |node| node.id));
    age_millis.put(node.map_or(0, |node| node.age_millis));
}

/// Gets the id and the age of the node that `seafoam_cluster_node` gets. The id is 0 if there is none.
pub(crate) fn seafoam_flat_node_id(
    cluster: &Cluster,
    name_or_address: &str,
    id: Out<u64>,
    age_millis: Out<u64>,
) -> Result<()> {
    identify(cluster.node_reference(name_or_address)?, id, age_millis);
    Ok(())
}

/// Gets the id and the age of the node that `seafoam_cluster_leader` gets. The id is 0 if there is none.
pub(crate) fn seafoam_flat_leader_id(
    cluster: &Cluster,
    id: Out<u64>,
    age_millis: Out<u64>,
) -> Result<()> {
    identify(cluster.leader_reference()?, id, age_millis);
    Ok(())
}

/// Gets the id and the age of the node that `seafoam_cluster_owner` gets. The id is 0 if there is none.
pub(crate) fn seafoam_flat_owner_id(
    cluster: &Cluster,
    key: &OwnerKey,
    tags: &Tags,
    id: Out<u64>,
    age_millis: Out<u64>,
) -> Result<()> {
    identify(cluster.owner_reference(key, tags)?, id, age_millis);
    Ok(())
}

/// Gets the id and the age of the node that `seafoam_group_owner` gets. The id is 0 if there is none.
pub(crate) fn seafoam_flat_group_owner_id(
    group: &Group,
    key: &OwnerKey,
    id: Out<u64>,
    age_millis: Out<u64>,
) -> Result<()> {
    identify(group.owner_reference(key)?, id, age_millis);
    Ok(())
}
