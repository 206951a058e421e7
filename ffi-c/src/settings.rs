//! Configuration of a running cluster.

use std::ffi::{c_char, c_int};

use seafoam_core::LogLevel;

use crate::abi::{Out, fallible, handle, out, text, value_of};
use crate::cluster::seafoam_cluster;
use crate::error::{seafoam_code, seafoam_error};

/// Gets the current value of a configuration key.
///
/// The value of `keys` describes the encryption keys without revealing them.
///
/// Note: The constants `SEAFOAM_KEY_...` are the names of the keys.
///
/// Ownership: free `*value` with `seafoam_string_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_CONFIG` if there is no such key; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_get(
    cluster: *const seafoam_cluster,
    key: *const c_char,
    value: *mut *mut c_char,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let value: Out<*mut c_char> = out!(value);
        let cluster = handle!(cluster).running()?;
        value.give_text(&cluster.get(text!(key))?);
        Ok(())
    })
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
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_set(
    cluster: *const seafoam_cluster,
    key: *const c_char,
    value: *const c_char,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let cluster = handle!(cluster).running()?;
        cluster.set(text!(key), text!(value))
    })
}

/// Changes the probe interval of the failure detector, in milliseconds.
///
/// Threads: any.
/// Errors: those of `seafoam_cluster_set`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_set_heartbeat_millis(
    cluster: *const seafoam_cluster,
    value: u32,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, { handle!(cluster).running()?.set_heartbeat_millis(value) })
}

/// Changes the maximum size of a broadcast payload that this node sends, in bytes.
///
/// Threads: any.
/// Errors: those of `seafoam_cluster_set`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_set_max_broadcast_bytes(
    cluster: *const seafoam_cluster,
    value: u32,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, { handle!(cluster).running()?.set_max_broadcast_bytes(value) })
}

/// Changes the interval between multicast announcements, in seconds. With 0, this node sends them
/// only while it knows no other member.
///
/// Threads: any.
/// Errors: those of `seafoam_cluster_set`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_set_multicast_announce_interval_seconds(
    cluster: *const seafoam_cluster,
    value: u32,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, { handle!(cluster).running()?.set_multicast_announce_interval_seconds(value) })
}

/// Changes the round-trip time that is assumed before there are measurements, in milliseconds. 0
/// restores the default.
///
/// Threads: any.
/// Errors: those of `seafoam_cluster_set`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_set_ping_history_frontload_millis(
    cluster: *const seafoam_cluster,
    value: u32,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, { handle!(cluster).running()?.set_ping_history_frontload_millis(value) })
}

/// Changes the lower bound of the timeout of a ping, in milliseconds.
///
/// Threads: any.
/// Errors: those of `seafoam_cluster_set`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_set_min_ping_time_millis(
    cluster: *const seafoam_cluster,
    value: u32,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, { handle!(cluster).running()?.set_min_ping_time_millis(value) })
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
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_set_lighthouses(
    cluster: *const seafoam_cluster,
    value: *const c_char,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let cluster = handle!(cluster).running()?;
        cluster.set("lighthouses", text!(value))
    })
}

/// Changes whether this node can become the leader.
///
/// Threads: any.
/// Errors: those of `seafoam_cluster_set`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_set_leader_eligible(
    cluster: *const seafoam_cluster,
    value: bool,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, { handle!(cluster).running()?.set_leader_eligible(value) })
}

/// Changes the priority of this node in elections, from 0 to 255. Candidates with a higher priority
/// campaign first.
///
/// Threads: any.
/// Errors: those of `seafoam_cluster_set`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_set_leader_priority(
    cluster: *const seafoam_cluster,
    value: u32,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        // Set as a string, so that a number above 255 is rejected and not truncated.
        handle!(cluster).running()?.set("leader_priority", &value.to_string())
    })
}

/// Changes the threshold of the log (`SEAFOAM_LOG_...`) for the whole process.
///
/// Threads: any.
/// Errors: those of `seafoam_cluster_set`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_set_log_level(
    cluster: *const seafoam_cluster,
    value: c_int,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let cluster = handle!(cluster).running()?;
        cluster.set_log_level(value_of("value", value, LogLevel::ALL, LogLevel::number)?)
    })
}
