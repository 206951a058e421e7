//! Encryption keys, which can be changed while the cluster runs.

use std::ffi::{CStr, CString, c_char};
use std::time::Duration;

use seafoam_core::{Cluster, KeyInfo, MemberKeys, Result};

use crate::abi::{MaybeOut, Out, c_string};

/// A list of encryption keys. It contains their ids, never the keys themselves. It never changes
/// and can be read from any thread.
pub struct seafoam_keys(Vec<Key>);

struct Key {
    id: CString,
    seals: bool,
}

impl seafoam_keys {
    fn new(keys: &[KeyInfo]) -> Self {
        Self(keys.iter().map(|key| Key { id: c_string(&key.id), seals: key.seals }).collect())
    }

    /// Lists the keys of a member, which encrypts with the first one.
    fn of_member(ids: &[String]) -> Self {
        let keys = ids.iter().enumerate();
        Self(keys.map(|(place, id)| Key { id: c_string(id), seals: place == 0 }).collect())
    }
}

/// The encryption keys of all members, as each member reported them. It never changes and can be
/// read from any thread.
pub struct seafoam_key_report(Vec<Member>);

struct Member {
    name: CString,
    answered: bool,
    keys: seafoam_keys,
}

impl seafoam_key_report {
    pub(crate) fn new(members: &[MemberKeys]) -> Self {
        let member = |member: &MemberKeys| Member {
            name: c_string(&member.name),
            answered: member.answered,
            keys: seafoam_keys::of_member(&member.keys),
        };
        Self(members.iter().map(member).collect())
    }
}

/// Creates an encryption key: 32 random bytes in base64.
///
/// Give the same key to all nodes, either in the setting `keys` or in the file that `keys_file`
/// names.
///
/// Ownership: free `*key` with `seafoam_string_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_INTERNAL` if the system provides no random bytes.
pub(crate) fn seafoam_generate_key(key: Out<*mut c_char>) -> Result<()> {
    key.give_text(&seafoam_core::generate_key()?);
    Ok(())
}

/// Gets the keys of this node, of which the first one encrypts.
///
/// The list is empty if the cluster is not encrypted.
///
/// Ownership: free `*keys` with `seafoam_keys_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_keyring_list(
    cluster: &Cluster,
    keys: Out<*mut seafoam_keys>,
) -> Result<()> {
    keys.give(seafoam_keys::new(&cluster.keyring().list()?));
    Ok(())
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
/// Errors: `SEAFOAM_BAD_KEY` if the key is malformed, another key has the same id, the keyring is
/// full, or the cluster was started without keys; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`. On failure,
/// the keyring is unchanged.
pub(crate) fn seafoam_cluster_keyring_install(
    cluster: &Cluster,
    key: &str,
    key_id: MaybeOut<*mut c_char>,
) -> Result<()> {
    key_id.give_text(&cluster.keyring().install(key)?);
    Ok(())
}

/// Makes this node, and no other, encrypt with an installed key.
///
/// Ownership: the string is copied.
/// Threads: any.
///
/// Errors: `SEAFOAM_BAD_KEY` if no installed key has this id; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_keyring_use(cluster: &Cluster, key_id: &str) -> Result<()> {
    cluster.keyring().use_key(key_id)
}

/// Removes an installed key from this node only.
///
/// Afterwards, the node drops packets that are encrypted with the removed key. This call does not
/// check which keys the other members use, so first confirm with `seafoam_cluster_keyring_report`
/// that none of them still encrypts with the key.
///
/// Ownership: the string is copied.
/// Threads: any.
///
/// Errors: `SEAFOAM_BAD_KEY` if no installed key has this id, or if the node currently encrypts
/// with that key; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_keyring_retire(cluster: &Cluster, key_id: &str) -> Result<()> {
    cluster.keyring().retire(key_id)
}

/// Replaces all keys with those in `keys_file`, and returns them.
///
/// Ownership: `keys` can be NULL. Otherwise, free `*keys` with `seafoam_keys_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_CONFIG` if `keys_file` is not set or cannot be read; `SEAFOAM_BAD_KEY`
/// for a malformed key; `SEAFOAM_KEY_REQUIRED` if the file has no key; `SEAFOAM_CLOSED`,
/// `SEAFOAM_FORKED`. On failure, the keyring is unchanged.
pub(crate) fn seafoam_cluster_keyring_reload(
    cluster: &Cluster,
    keys: MaybeOut<*mut seafoam_keys>,
) -> Result<()> {
    keys.give(seafoam_keys::new(&cluster.keyring().reload()?));
    Ok(())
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
pub(crate) fn seafoam_cluster_keyring_report(
    cluster: &Cluster,
    timeout: Duration,
    report: Out<*mut seafoam_key_report>,
) -> Result<()> {
    let call = cluster.keyring().report(timeout);
    report.give(seafoam_key_report::new(&call.wait()?));
    Ok(())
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
/// Errors: `SEAFOAM_TIMEOUT` if a healthy member lacks the key or did not respond (the error
/// message names that member); `SEAFOAM_BAD_KEY` if the key is not installed on this node;
/// `SEAFOAM_BUSY` if too many such calls are waiting; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_keyring_rotate(
    cluster: &Cluster,
    key_id: &str,
    timeout: Duration,
    report: MaybeOut<*mut seafoam_key_report>,
) -> Result<()> {
    let call = cluster.keyring().rotate(key_id, timeout);
    report.give(seafoam_key_report::new(&call.wait()?));
    Ok(())
}

/// Returns the number of keys in a list, or 0 for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_keys_length(keys: &seafoam_keys) -> usize {
    keys.0.len()
}

/// Returns the id of a key, four hexadecimal digits, by its index, which starts at 0. Returns NULL
/// after the last one.
///
/// Ownership: borrowed, valid as long as `keys`.
/// Threads: any.
pub(crate) fn seafoam_keys_id(keys: &seafoam_keys, index: usize) -> Option<&CStr> {
    Some(&keys.0.get(index)?.id)
}

/// Returns whether the node encrypts with the key at this index, which starts at 0. Returns false
/// after the last one. The node decrypts with all keys.
///
/// Threads: any.
pub(crate) fn seafoam_keys_seals(keys: &seafoam_keys, index: usize) -> Option<bool> {
    Some(keys.0.get(index)?.seals)
}

/// Frees a list of keys. Does nothing for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_keys_free(keys: Box<seafoam_keys>) {
    drop(keys);
}

/// Returns the number of members in a report, or 0 for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_key_report_length(report: &seafoam_key_report) -> usize {
    report.0.len()
}

/// Returns the name of a member by its index, which starts at 0. Returns NULL after the last one.
///
/// Ownership: borrowed, valid as long as `report`.
/// Threads: any.
pub(crate) fn seafoam_key_report_name(report: &seafoam_key_report, index: usize) -> Option<&CStr> {
    Some(&report.0.get(index)?.name)
}

/// Returns whether the member at this index, which starts at 0, answered in time. If not, its keys
/// are unknown. Returns false after the last one.
///
/// Threads: any.
pub(crate) fn seafoam_key_report_answered(
    report: &seafoam_key_report,
    index: usize,
) -> Option<bool> {
    Some(report.0.get(index)?.answered)
}

/// Returns the keys of a member by its index, which starts at 0. The member encrypts with the first
/// key. Returns NULL after the last member.
///
/// Ownership: borrowed, valid as long as `report`.
/// Threads: any.
pub(crate) fn seafoam_key_report_keys(
    report: &seafoam_key_report,
    index: usize,
) -> Option<&seafoam_keys> {
    Some(&report.0.get(index)?.keys)
}

/// Frees a report and its lists of keys. Does nothing for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_key_report_free(report: Box<seafoam_key_report>) {
    drop(report);
}
