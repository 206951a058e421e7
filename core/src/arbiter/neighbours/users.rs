//! Detects the nodes of other users that have this cluster's name, or without a name its first key, even if they have not used their store yet.
//!
//! A service may decide only once a night. A script under `sudo` would meanwhile win claims in root's store, and the
//! service would win them again. So each node that admits other users has its user as a [label](super::labels) from its
//! start, under the prefix `seafoam/HASH/runs-KEY`.

use seafoam_proto::hash;

use super::labels::{Label, Labels, SLOTS};
use super::{describe, digest_of, name_of};
use crate::Settings;

/// Lets the other processes of the cluster tell whether this node runs as their user.
pub(crate) struct UserMark {
    _label: Label,
}

impl UserMark {
    /// Returns `None` if the node needs no mark.
    ///
    /// # Errors
    /// The system refuses the mark. The node must then never use its store, because a process of another user
    /// cannot notice this one, and may have granted the same claims.
    pub(crate) fn take(settings: &Settings) -> Result<Option<Self>, String> {
        let Some(labels) = labels(settings) else { return Ok(None) };
        let cause = match labels.take(own_user()) {
            Ok(Some(label)) => return Ok(Some(Self { _label: label })),
            Ok(None) => format!(
                "{} nodes of the cluster ran on this machine, which is the limit",
                SLOTS.len()
            ),
            Err(error) => error.to_string(),
        };
        Err(format!(
            "at its start, this node could not make itself known to the processes of other users, so both could \
             get the same job, lock, task or claim: {cause}. Remove that cause, and restart the node"
        ))
    }
}

/// Fails if a node of another user runs, unless the settings state where the cluster's store is.
pub(crate) fn reject_other_users(settings: &Settings) -> Result<(), String> {
    let Some(labels) = labels(settings).filter(|_| settings.store_dir.is_none()) else {
        return Ok(());
    };
    let Some(process) = labels.first_other(&[own_user()]).map_err(describe)? else { return Ok(()) };
    Err(format!(
        "{} of this machine runs the cluster {:?} as another user, and each user has a store of \
         its own, so both could get the same job, lock, task or claim. Run both as the user that \
         has the cluster's claims. If the other process never needs the store, you can instead set \
         store_dir (SEAFOAM_STORE_DIR) on all processes to that user's present directory, normally \
         .local/state/seafoam in its home; another directory would lack the claims",
        name_of(Some(process)),
        settings.cluster_name
    ))
}

pub(super) fn own_user() -> u64 {
    hash::configuration([seafoam_os::user_id().as_str()])
}

/// Returns `None` for a node that admits only its own user. It finds such a split when it looks for members.
fn labels(settings: &Settings) -> Option<Labels> {
    let is_named = settings.is_given("cluster_name");
    let admits_others = (settings.insecure || settings.has_certificate()) && is_named;
    let key = settings.keys.0.first().map(digest_of).or(admits_others.then_some(0))?;
    // A rotation changes the keys, so a cluster with a name is identified by that name alone.
    let key = if is_named { 0 } else { key };
    let cluster = hash::configuration([settings.cluster_name.as_str()]);
    Some(Labels::new(format!("seafoam/{cluster:016x}/runs-{key:016x}")))
}
