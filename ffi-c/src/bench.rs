//! Events without a network, for `bench/bench.c`. Not in the header and not part of the ABI.

use crate::abi::{borrow, run_fallible};
use crate::cluster::seafoam_cluster;
use crate::error::{seafoam_code, seafoam_error};

/// Publishes `count` broadcasts of the local node to the subscriptions of this process.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_bench_publish(
    cluster: *const seafoam_cluster,
    count: u32,
    payload_bytes: usize,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    // SAFETY: the caller passes NULL or a handle, and NULL or memory for one pointer.
    unsafe {
        run_fallible(error, || {
            borrow(cluster, "cluster")?.running()?.bench_publish(count, payload_bytes)
        })
    }
}
