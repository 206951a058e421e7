//! What a node knows about the maps that it has opened.

use std::ffi::{CStr, CString};

use seafoam_core::{Cluster, MapInfo, Result};

use crate::abi::{Out, c_string};

/// A list of open maps, whose indexes start at 0. After the last one, its functions return 0, false
/// or NULL. It never changes and can be read from any thread.
pub struct seafoam_maps(Vec<ListedMap>);

struct ListedMap {
    name: CString,
    copies: Vec<CString>,
    problem: Option<CString>,
    info: MapInfo,
}

impl ListedMap {
    fn new(info: MapInfo) -> Self {
        Self {
            name: c_string(&info.name),
            copies: info.copies.iter().map(|name| c_string(name)).collect(),
            problem: info.problem.as_deref().map(c_string),
            info,
        }
    }
}

/// Gets the maps that this node has opened, sorted by name.
///
/// Ownership: free `*maps` with `seafoam_maps_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_maps(cluster: &Cluster, maps: Out<*mut seafoam_maps>) -> Result<()> {
    maps.give(seafoam_maps(cluster.maps()?.into_iter().map(ListedMap::new).collect()));
    Ok(())
}

/// Returns the number of maps, or 0 for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_maps_length(maps: &seafoam_maps) -> usize {
    maps.0.len()
}

/// Returns the name of a map.
///
/// Ownership: borrowed, valid as long as `maps`.
/// Threads: any.
pub(crate) fn seafoam_maps_name(maps: &seafoam_maps, index: usize) -> Option<&CStr> {
    Some(&maps.0.get(index)?.name)
}

/// Returns the number of entries of a map.
///
/// Threads: any.
pub(crate) fn seafoam_maps_entries(maps: &seafoam_maps, index: usize) -> Option<u64> {
    Some(maps.0.get(index)?.info.entries)
}

/// Returns what the entries of a map count against its capacity.
///
/// Threads: any.
pub(crate) fn seafoam_maps_bytes(maps: &seafoam_maps, index: usize) -> Option<u64> {
    Some(maps.0.get(index)?.info.bytes)
}

/// Returns the capacity that the primary of a map enforces.
///
/// Threads: any.
pub(crate) fn seafoam_maps_max_bytes(maps: &seafoam_maps, index: usize) -> Option<u64> {
    Some(maps.0.get(index)?.info.max_bytes)
}

/// Returns the number of members that have every acknowledged write of a map.
///
/// Threads: any.
pub(crate) fn seafoam_maps_copies_length(maps: &seafoam_maps, index: usize) -> Option<usize> {
    Some(maps.0.get(index)?.copies.len())
}

/// Returns the name of such a member, or NULL after the last one. Copy 0 is the primary.
///
/// Ownership: borrowed, valid as long as `maps`.
/// Threads: any.
pub(crate) fn seafoam_maps_copy(
    maps: &seafoam_maps,
    index: usize,
    copy: usize,
) -> Option<&CString> {
    maps.0.get(index)?.copies.get(copy)
}

/// Returns whether this node has a complete copy of a map, listed or not.
///
/// Threads: any.
pub(crate) fn seafoam_maps_has_copy(maps: &seafoam_maps, index: usize) -> Option<bool> {
    Some(maps.0.get(index)?.info.has_copy)
}

/// Returns how often this node has seen a map start empty because all copies were lost.
///
/// Threads: any.
pub(crate) fn seafoam_maps_resets(maps: &seafoam_maps, index: usize) -> Option<u64> {
    Some(maps.0.get(index)?.info.resets)
}

/// Returns why the calls of a map do not complete, or NULL if they do.
///
/// Ownership: borrowed, valid as long as `maps`.
/// Threads: any.
pub(crate) fn seafoam_maps_problem(maps: &seafoam_maps, index: usize) -> Option<&CStr> {
    maps.0.get(index)?.problem.as_deref()
}

/// Frees a list of maps. Does nothing for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_maps_free(maps: Box<seafoam_maps>) {
    drop(maps);
}
