//! The rules of `shared`, for the Go and Java packages. Not part of the ABI.

use seafoam_core::{Cluster, Config, Result};

use crate::config::seafoam_config;

/// Marks the configuration of the first call.
pub(crate) fn seafoam_flat_shared_config(config: &seafoam_config) -> Result<()> {
    config.update(Config::for_workers);
    Ok(())
}

/// Checks the configuration of a later call.
pub(crate) fn seafoam_flat_shared_check(cluster: &Cluster, config: &seafoam_config) -> Result<()> {
    cluster.check_shared(&config.copy(), &[])
}
