//! Configuration of a running cluster.

use std::ffi::{c_char, c_int};

use seafoam_core::{Cluster, LogLevel, Result};

use crate::abi::{Out, value_of};

/// Gets the current value of a configuration key.
///
/// For the setting `keys`, the result describes the encryption keys without revealing them.
///
/// Note: The constants `SEAFOAM_KEY_...` are the names of the keys.
///
/// Ownership: free `*value` with `seafoam_string_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_CONFIG` if there is no such key; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_get(
    cluster: &Cluster,
    key: &str,
    value: Out<*mut c_char>,
) -> Result<()> {
    value.give_text(&cluster.get(key)?);
    Ok(())
}

/// Changes a configuration key that is not fixed at start.
///
/// Note: The constants `SEAFOAM_KEY_...` are the names of the keys.
///
/// Ownership: both strings are copied.
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_CONFIG` if the key is unknown or fixed at start, or if the value is not
/// accepted; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`. On failure, the configuration is unchanged.
pub(crate) fn seafoam_cluster_set(cluster: &Cluster, key: &str, value: &str) -> Result<()> {
    cluster.set(key, value)
}

/// Changes the probe interval of the failure detector, in milliseconds.
///
/// Threads: any.
/// Errors: those of `seafoam_cluster_set`.
pub(crate) fn seafoam_cluster_set_heartbeat_millis(cluster: &Cluster, value: u32) -> Result<()> {
    cluster.set_heartbeat_millis(value)
}

/// Changes the maximum size of a broadcast payload that this node sends, in bytes.
///
/// Threads: any.
/// Errors: those of `seafoam_cluster_set`.
pub(crate) fn seafoam_cluster_set_max_broadcast_bytes(cluster: &Cluster, value: u32) -> Result<()> {
    cluster.set_max_broadcast_bytes(value)
}

/// Changes the interval between multicast announcements, in seconds. With 0, this node sends them
/// only while it knows no other member.
///
/// Threads: any.
/// Errors: those of `seafoam_cluster_set`.
pub(crate) fn seafoam_cluster_set_multicast_announce_interval_seconds(
    cluster: &Cluster,
    value: u32,
) -> Result<()> {
    cluster.set_multicast_announce_interval_seconds(value)
}

/// Changes the round-trip time that is assumed before there are measurements, in milliseconds. 0
/// restores the default.
///
/// Threads: any.
/// Errors: those of `seafoam_cluster_set`.
pub(crate) fn seafoam_cluster_set_ping_history_frontload_millis(
    cluster: &Cluster,
    value: u32,
) -> Result<()> {
    cluster.set_ping_history_frontload_millis(value)
}

/// Changes the lower bound of the timeout of a ping, in milliseconds.
///
/// Threads: any.
/// Errors: those of `seafoam_cluster_set`.
pub(crate) fn seafoam_cluster_set_min_ping_time_millis(
    cluster: &Cluster,
    value: u32,
) -> Result<()> {
    cluster.set_min_ping_time_millis(value)
}

/// Adds one voter to the list of the whole cluster, or removes one. `value` is the
/// complete new list, separated by commas as in the configuration.
///
/// Returns when the change has started. `seafoam_cluster_get` returns the list that is in force.
///
/// Ownership: the string is copied.
/// Threads: any.
/// Errors: `SEAFOAM_NOT_LEADER` if this node does not lead, `SEAFOAM_INVALID_CONFIG` if the new
/// list differs by more than one voter or a voter has no `state_dir`, `SEAFOAM_BUSY`
/// while an earlier change is in progress; those of `seafoam_cluster_set`.
pub(crate) fn seafoam_cluster_set_lighthouses(cluster: &Cluster, value: &str) -> Result<()> {
    cluster.set("lighthouses", value)
}

/// Changes whether this node can become the leader.
///
/// Threads: any.
/// Errors: those of `seafoam_cluster_set`.
pub(crate) fn seafoam_cluster_set_leader_eligible(cluster: &Cluster, value: bool) -> Result<()> {
    cluster.set_leader_eligible(value)
}

/// Changes the priority of this node in elections, from 0 to 255. Candidates with a higher priority
/// campaign first.
///
/// Threads: any.
/// Errors: those of `seafoam_cluster_set`.
pub(crate) fn seafoam_cluster_set_leader_priority(cluster: &Cluster, value: u32) -> Result<()> {
    // Set as a string, so that a number above 255 is rejected and not truncated.
    cluster.set("leader_priority", &value.to_string())
}

/// Changes the threshold of the log (`SEAFOAM_LOG_...`) for the whole process.
///
/// Threads: any.
/// Errors: those of `seafoam_cluster_set`.
pub(crate) fn seafoam_cluster_set_log_level(cluster: &Cluster, value: c_int) -> Result<()> {
    cluster.set_log_level(value_of("value", value, LogLevel::ALL, LogLevel::number)?)
}

/// Changes the identities that may be members.
/// `value` is the complete new list, separated by commas. It applies within about a second.
///
/// Ownership: the string is copied.
/// Threads: any.
/// Errors: those of `seafoam_cluster_set`.
pub(crate) fn seafoam_cluster_set_tls_members(cluster: &Cluster, value: &str) -> Result<()> {
    cluster.set("tls_members", value)
}

/// Changes the identities that have full access to the admin endpoint.
/// `value` is the complete new list, separated by commas. It applies within about a second.
///
/// Ownership: the string is copied.
/// Threads: any.
/// Errors: those of `seafoam_cluster_set`.
pub(crate) fn seafoam_cluster_set_tls_admins(cluster: &Cluster, value: &str) -> Result<()> {
    cluster.set("tls_admins", value)
}
