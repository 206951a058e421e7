//! Encryption keys, which can be changed while the cluster runs.

use std::ffi::{CString, c_char};
use std::ptr;

use seafoam_core::{KeyInfo, MemberKeys};

use crate::abi::{
    Out, c_string, fallible, handle, maybe_handle, maybe_out, out, plain, take, text, timeout,
};
use crate::cluster::seafoam_cluster;
use crate::error::{seafoam_code, seafoam_error};

/// A list of encryption keys. It contains their ids, never the keys themselves. It never changes
/// and can be read from any thread.
pub struct seafoam_keys {
    keys: Vec<(CString, bool)>,
}

impl seafoam_keys {
    fn new(keys: &[KeyInfo]) -> Self {
        Self { keys: keys.iter().map(|key| (c_string(&key.id), key.seals)).collect() }
    }

    fn of_member(ids: &[String]) -> Self {
        let keys = ids.iter().enumerate();
        Self { keys: keys.map(|(place, id)| (c_string(id), place == 0)).collect() }
    }
}

/// The encryption keys of all members, as each member reported them. It never changes and can be
/// read from any thread.
pub struct seafoam_key_report {
    members: Vec<(CString, bool, seafoam_keys)>,
}

impl seafoam_key_report {
    pub(crate) fn new(members: &[MemberKeys]) -> Self {
        let member = |member: &MemberKeys| {
            (c_string(&member.name), member.answered, seafoam_keys::of_member(&member.keys))
        };
        Self { members: members.iter().map(member).collect() }
    }
}

/// Creates an encryption key: 32 random bytes in base64.
///
/// Give the same key to all nodes, as `keys` or in a `keys_file`.
///
/// Ownership: free `*key` with `seafoam_string_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_INTERNAL` if the system provides no random bytes.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_generate_key(
    key: *mut *mut c_char,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let key: Out<*mut c_char> = out!(key);
        key.give_text(&seafoam_core::generate_key()?);
        Ok(())
    })
}

/// Gets the keys of this node, of which the first one encrypts.
///
/// The list is empty if the cluster is not encrypted.
///
/// Ownership: free `*keys` with `seafoam_keys_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_keyring_list(
    cluster: *const seafoam_cluster,
    keys: *mut *mut seafoam_keys,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let keys: Out<*mut seafoam_keys> = out!(keys);
        let cluster = handle!(cluster).running()?;
        keys.give(seafoam_keys::new(&cluster.keyring().list()?));
        Ok(())
    })
}

/// Adds a key for decryption, 32 bytes in base64, and returns its id.
///
/// The node does not encrypt with the key until `seafoam_cluster_keyring_use` or
/// `seafoam_cluster_keyring_rotate` is called. Installing a key again is not an error.
///
/// Note: To replace the key of a cluster, install the new key on every node, call
/// `seafoam_cluster_keyring_rotate` on one node, and call `seafoam_cluster_keyring_retire` with the
/// old key on every node. Keys are never sent over the network.
///
/// Ownership: the string is copied. `key_id` receives the id of the key and can be NULL. Otherwise,
/// free `*key_id` with `seafoam_string_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_BAD_KEY` if the key is malformed, another key has its id, the keyring is full,
/// or the cluster was started without keys; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`. On failure, the
/// keyring is unchanged.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_keyring_install(
    cluster: *const seafoam_cluster,
    key: *const c_char,
    key_id: *mut *mut c_char,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let key_id: Option<Out<*mut c_char>> = maybe_out!(key_id);
        let cluster = handle!(cluster).running()?;
        let id = cluster.keyring().install(text!(key))?;
        if let Some(out) = key_id {
            out.give_text(&id);
        }
        Ok(())
    })
}

/// Makes this node, and no other, encrypt with an installed key.
///
/// Ownership: the string is copied.
/// Threads: any.
///
/// Errors: `SEAFOAM_BAD_KEY` if no installed key has this id; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_keyring_use(
    cluster: *const seafoam_cluster,
    key_id: *const c_char,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let cluster = handle!(cluster).running()?;
        cluster.keyring().use_key(text!(key_id))
    })
}

/// Removes an installed key from this node only.
///
/// The node then drops packets that are encrypted with it. This call does not ask the members:
/// first check in the keyring's report that none of them still encrypts with the key.
///
/// Ownership: the string is copied.
/// Threads: any.
///
/// Errors: `SEAFOAM_BAD_KEY` if no installed key has this id, or if the node encrypts with it;
/// `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_keyring_retire(
    cluster: *const seafoam_cluster,
    key_id: *const c_char,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let cluster = handle!(cluster).running()?;
        cluster.keyring().retire(text!(key_id))
    })
}

/// Replaces all keys with those in `keys_file`, and returns them.
///
/// Ownership: `keys` can be NULL. Otherwise, free `*keys` with `seafoam_keys_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_CONFIG` if `keys_file` is not set or cannot be read; `SEAFOAM_BAD_KEY`
/// for a malformed key; `SEAFOAM_KEY_REQUIRED` if the file has no key; `SEAFOAM_CLOSED`,
/// `SEAFOAM_FORKED`. On failure, the keyring is unchanged.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_keyring_reload(
    cluster: *const seafoam_cluster,
    keys: *mut *mut seafoam_keys,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let keys: Option<Out<*mut seafoam_keys>> = maybe_out!(keys);
        let cluster = handle!(cluster).running()?;
        let found = cluster.keyring().reload()?;
        if let Some(out) = keys {
            out.give(seafoam_keys::new(&found));
        }
        Ok(())
    })
}

/// Asks every member which keys it has.
///
/// The result also lists the members that did not respond in time.
///
/// A negative `timeout_millis` waits without limit.
///
/// Ownership: free `*report` with `seafoam_key_report_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_BUSY` if too many such calls are waiting; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_keyring_report(
    cluster: *const seafoam_cluster,
    timeout_millis: i64,
    report: *mut *mut seafoam_key_report,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let report: Out<*mut seafoam_key_report> = out!(report);
        let cluster = handle!(cluster).running()?;
        let call = cluster.keyring().report(timeout(timeout_millis));
        report.give(seafoam_key_report::new(&call.wait()?));
        Ok(())
    })
}

/// Makes the whole cluster encrypt with an installed key.
///
/// The call waits until every healthy member has the key, tells all members to use it, and returns
/// their responses. Nothing changes as long as a healthy member lacks the key. It is safe to retry
/// the call at any time.
///
/// A negative `timeout_millis` waits without limit.
///
/// Ownership: the string is copied. `report` can be NULL. Otherwise, free `*report` with
/// `seafoam_key_report_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_TIMEOUT` if a healthy member lacks the key or did not respond, with its name in
/// the message; `SEAFOAM_BAD_KEY` if the key is not installed on this node; `SEAFOAM_BUSY` if too
/// many such calls are waiting; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_keyring_rotate(
    cluster: *const seafoam_cluster,
    key_id: *const c_char,
    timeout_millis: i64,
    report: *mut *mut seafoam_key_report,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let report: Option<Out<*mut seafoam_key_report>> = maybe_out!(report);
        let cluster = handle!(cluster).running()?;
        let call = cluster.keyring().rotate(text!(key_id), timeout(timeout_millis));
        let found = call.wait()?;
        if let Some(out) = report {
            out.give(seafoam_key_report::new(&found));
        }
        Ok(())
    })
}

/// Returns the number of keys in a list, or 0 for NULL.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_keys_length(keys: *const seafoam_keys) -> usize {
    plain!({ maybe_handle!(keys).map_or(0, |keys| keys.keys.len()) })
}

/// Returns the id of a key, four hexadecimal digits, by its index, which starts at 0. Returns NULL
/// after the last one.
///
/// Ownership: borrowed, valid as long as `keys`.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_keys_id(keys: *const seafoam_keys, index: usize) -> *const c_char {
    plain!({
        let found = maybe_handle!(keys).and_then(|keys| keys.keys.get(index));
        found.map_or(ptr::null(), |(id, _)| id.as_ptr())
    })
}

/// Returns whether the node encrypts with the key at this index, which starts at 0. Returns false
/// after the last one. The node decrypts with all keys.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_keys_seals(keys: *const seafoam_keys, index: usize) -> bool {
    plain!({
        let found = maybe_handle!(keys).and_then(|keys| keys.keys.get(index));
        found.is_some_and(|(_, seals)| *seals)
    })
}

/// Frees a list of keys. Does nothing for NULL.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_keys_free(keys: *mut seafoam_keys) {
    plain!({ drop(take!(keys)) });
}

/// Returns the number of members in a report, or 0 for NULL.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_key_report_length(report: *const seafoam_key_report) -> usize {
    plain!({ maybe_handle!(report).map_or(0, |report| report.members.len()) })
}

/// Returns the name of a member by its index, which starts at 0. Returns NULL after the last one.
///
/// Ownership: borrowed, valid as long as `report`.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_key_report_name(
    report: *const seafoam_key_report,
    index: usize,
) -> *const c_char {
    plain!({
        let found = maybe_handle!(report).and_then(|report| report.members.get(index));
        found.map_or(ptr::null(), |(name, ..)| name.as_ptr())
    })
}

/// Returns whether the member at this index, which starts at 0, answered in time. If not, its keys
/// are unknown. Returns false after the last one.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_key_report_answered(
    report: *const seafoam_key_report,
    index: usize,
) -> bool {
    plain!({
        let found = maybe_handle!(report).and_then(|report| report.members.get(index));
        found.is_some_and(|(_, answered, _)| *answered)
    })
}

/// Returns the keys of a member by its index, which starts at 0. The member encrypts with the first
/// key. Returns NULL after the last member.
///
/// Ownership: borrowed, valid as long as `report`.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_key_report_keys(
    report: *const seafoam_key_report,
    index: usize,
) -> *const seafoam_keys {
    plain!({
        let found = maybe_handle!(report).and_then(|report| report.members.get(index));
        found.map_or(ptr::null(), |(.., keys)| ptr::from_ref(keys))
    })
}

/// Frees a report and its lists of keys. Does nothing for NULL.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_key_report_free(report: *mut seafoam_key_report) {
    plain!({ drop(take!(report)) });
}
