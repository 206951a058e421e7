//! What a node knows about the maps that it has opened.

use std::ffi::{CString, c_char};
use std::ptr;

use seafoam_core::MapInfo;

use crate::abi::{c_string, fallible, handle, maybe_handle, out, plain, take};
use crate::cluster::seafoam_cluster;
use crate::error::{seafoam_code, seafoam_error};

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

fn map_at(maps: Option<&seafoam_maps>, index: usize) -> Option<&ListedMap> {
    maps?.0.get(index)
}

/// Gets the maps that this node has opened, sorted by name.
///
/// Ownership: free `*maps` with `seafoam_maps_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_maps(
    cluster: *const seafoam_cluster,
    maps: *mut *mut seafoam_maps,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let out = out!(maps);
        let infos = handle!(cluster).running()?.maps()?;
        out.give(seafoam_maps(infos.into_iter().map(ListedMap::new).collect()));
        Ok(())
    })
}

/// Returns the number of maps, or 0 for NULL.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_maps_length(maps: *const seafoam_maps) -> usize {
    plain!({ maybe_handle!(maps).map_or(0, |maps| maps.0.len()) })
}

/// Returns the name of a map.
///
/// Ownership: borrowed, valid as long as `maps`.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_maps_name(
    maps: *const seafoam_maps,
    index: usize,
) -> *const c_char {
    plain!({ map_at(maybe_handle!(maps), index).map_or(ptr::null(), |map| map.name.as_ptr()) })
}

/// Returns the number of entries of a map.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_maps_entries(maps: *const seafoam_maps, index: usize) -> u64 {
    plain!({ map_at(maybe_handle!(maps), index).map_or(0, |map| map.info.entries) })
}

/// Returns what the entries of a map count against its capacity.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_maps_bytes(maps: *const seafoam_maps, index: usize) -> u64 {
    plain!({ map_at(maybe_handle!(maps), index).map_or(0, |map| map.info.bytes) })
}

/// Returns the capacity that the primary of a map enforces.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_maps_max_bytes(maps: *const seafoam_maps, index: usize) -> u64 {
    plain!({ map_at(maybe_handle!(maps), index).map_or(0, |map| map.info.max_bytes) })
}

/// Returns the number of members that have every acknowledged write of a map.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_maps_copies_length(
    maps: *const seafoam_maps,
    index: usize,
) -> usize {
    plain!({ map_at(maybe_handle!(maps), index).map_or(0, |map| map.copies.len()) })
}

/// Returns the name of such a member, or NULL after the last one. Copy 0 is the primary.
///
/// Ownership: borrowed, valid as long as `maps`.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_maps_copy(
    maps: *const seafoam_maps,
    index: usize,
    copy: usize,
) -> *const c_char {
    plain!({
        let name = map_at(maybe_handle!(maps), index).and_then(|map| map.copies.get(copy));
        name.map_or(ptr::null(), |name| name.as_ptr())
    })
}

/// Returns whether this node has a complete copy of a map, listed or not.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_maps_has_copy(maps: *const seafoam_maps, index: usize) -> bool {
    plain!({ map_at(maybe_handle!(maps), index).is_some_and(|map| map.info.has_copy) })
}

/// Returns how often this node has seen a map start empty because all copies were lost.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_maps_resets(maps: *const seafoam_maps, index: usize) -> u64 {
    plain!({ map_at(maybe_handle!(maps), index).map_or(0, |map| map.info.resets) })
}

/// Returns why the calls of a map do not complete, or NULL if they do.
///
/// Ownership: borrowed, valid as long as `maps`.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_maps_problem(
    maps: *const seafoam_maps,
    index: usize,
) -> *const c_char {
    plain!({
        let problem = map_at(maybe_handle!(maps), index).and_then(|map| map.problem.as_ref());
        problem.map_or(ptr::null(), |problem| problem.as_ptr())
    })
}

/// Frees a list of maps. Does nothing for NULL.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_maps_free(maps: *mut seafoam_maps) {
    plain!({ drop(take!(maps)) });
}
