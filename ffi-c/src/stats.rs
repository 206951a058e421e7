//! Counters and gauges, by name or by index.

use std::ffi::CStr;

use seafoam_core::{Cluster, Error, Result, Stats};

use crate::abi::Out;
use crate::words::static_text;

/// Snapshot of all counters and gauges. It never changes and can be read from any thread.
pub struct seafoam_stats {
    values: Vec<u64>,
}

/// Gets the counters and gauges of this node.
///
/// Counters start at 0 when the cluster starts. Gauges have their current value. The page
/// `/metrics` of the admin endpoint describes each counter and gauge.
///
/// Ownership: free `*stats` with `seafoam_stats_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_stats(
    cluster: &Cluster,
    stats: Out<*mut seafoam_stats>,
) -> Result<()> {
    stats.give(seafoam_stats { values: cluster.stats()?.values() });
    Ok(())
}

/// Gets the value of a counter or gauge by its name, such as `members_alive`.
///
/// Threads: any.
/// Errors: `SEAFOAM_INVALID_CONFIG` if the name does not exist. The message lists all names.
pub(crate) fn seafoam_stats_get(stats: &seafoam_stats, name: &str, value: Out<u64>) -> Result<()> {
    let place = Stats::ROWS.iter().position(|(row, ..)| *row == name);
    let found = place.and_then(|place| stats.values.get(place));
    value.put(*found.ok_or_else(|| unknown_statistic(name))?);
    Ok(())
}

fn unknown_statistic(name: &str) -> Error {
    let short: String = name.chars().take(80).collect();
    let rows: Vec<_> = Stats::ROWS.iter().map(|(row, ..)| *row).collect();
    let rows = rows.join(", ");
    Error::invalid(format!("{short:?} is not a row of the statistics; the rows are {rows}"))
}

/// Returns the number of counters and gauges, or 0 for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_stats_length(stats: &seafoam_stats) -> usize {
    stats.values.len()
}

/// Returns the name of a counter or gauge by its index, which starts at 0. Returns NULL after the
/// last one.
///
/// Ownership: static, never freed.
/// Threads: any.
pub(crate) fn seafoam_stats_name(stats: Option<&seafoam_stats>, index: usize) -> Option<&CStr> {
    stats.and(Stats::ROWS.get(index)).map(|(name, ..)| static_text(name))
}

/// Returns the description of a counter or gauge by its index, which starts at 0. Returns NULL
/// after the last one.
///
/// Ownership: static, never freed.
/// Threads: any.
pub(crate) fn seafoam_stats_doc(stats: Option<&seafoam_stats>, index: usize) -> Option<&CStr> {
    stats.and(Stats::ROWS.get(index)).map(|(.., doc)| static_text(doc))
}

/// Returns true for a counter and false for a gauge, by its index, which starts at 0. Returns false
/// after the last one.
///
/// Threads: any.
pub(crate) fn seafoam_stats_is_counter(stats: Option<&seafoam_stats>, index: usize) -> bool {
    stats.and(Stats::ROWS.get(index)).is_some_and(|(_, kind, _)| *kind == "counter")
}

/// Returns the value of a counter or gauge by its index, which starts at 0. Returns 0 after the
/// last one.
///
/// Threads: any.
pub(crate) fn seafoam_stats_value(stats: &seafoam_stats, index: usize) -> Option<u64> {
    stats.values.get(index).copied()
}

/// Frees a snapshot. Does nothing for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_stats_free(stats: Box<seafoam_stats>) {
    drop(stats);
}
