//! The store of the machine needs a `cluster_name`, because all applications of a user can reach it.

use super::import::has_sources;
use crate::api::rules::unnamed;
use crate::arbiter::directory::Directory;
use crate::runtime::keys;
use crate::{Error, Result, Settings};

/// Fails if the cluster has no name. `what` is the thing that other applications would share, such as "a lock".
/// `settings.keys` must include those of `keys_file`. Waits for the disk before it fails.
pub(super) fn check_name(settings: &Settings, what: &str) -> Result<()> {
    if settings.is_given("cluster_name") {
        return Ok(());
    }
    // Under any other name than the default, a cluster that has run before would forget its claims.
    if has_sources(settings) || Directory::may_exist(settings) == Ok(true) {
        return Err(Error::invalid(
            "this machine has the store of a cluster without a name, but the store now needs one. To keep its \
             locks, tasks and claims, set cluster_name (SEAFOAM_CLUSTER_NAME) to \"seafoam\". For a new \
             cluster, set it to the name of your application",
        ));
    }
    Err(unnamed(&format!("other applications of this machine would share {what}")))
}

/// Checks that a node that has not started yet could use the store of this machine. Blocks.
///
/// # Errors
/// `invalid_config` if its cluster has no name.
pub fn check_store_name(settings: &Settings, what: &str) -> Result<()> {
    let mut settings = settings.clone();
    if !settings.is_given("cluster_name") {
        settings.keys = keys::at_start(&settings)?;
    }
    check_name(&settings, what)
}
