//! The rules of `shared`, for the Go and Java packages. Not in the header and not part of the ABI.

use seafoam_core::Config;

use crate::abi::{fallible, handle};
use crate::cluster::seafoam_cluster;
use crate::config::seafoam_config;
use crate::error::{seafoam_code, seafoam_error};

/// Marks the configuration of the first call.
///
/// cbindgen:ignore
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_flat_shared_config(
    config: *const seafoam_config,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        handle!(config).update(Config::for_workers);
        Ok(())
    })
}

/// Checks the configuration of a later call.
///
/// cbindgen:ignore
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_flat_shared_check(
    cluster: *const seafoam_cluster,
    config: *const seafoam_config,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, { handle!(cluster).running()?.check_shared(&handle!(config).copy(), &[]) })
}
