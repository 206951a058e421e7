//! Snapshots of nodes in the layout of a flat batch, for the Go package. Not in the header and not
//! part of the ABI.

use std::sync::Arc;

use seafoam_core::batch::{self, Size};
use seafoam_core::{Cluster, Node};

use crate::abi::Buffer;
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
