//! Services of the system for all clusters of a process: addresses, threads, time and random bytes.

pub(crate) mod address;
pub(crate) mod clock;
pub(crate) mod container;
pub(crate) mod executor;
pub(crate) mod exit;
pub(crate) mod fork;
pub(crate) mod host;
pub(crate) mod user_dir;

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};

use seafoam_proto::secure::Entropy;

use crate::{Error, Result};

/// The system's random number generator.
pub(crate) struct System;

impl Entropy for System {
    fn fill(&mut self, bytes: &mut [u8]) -> bool {
        fill_random(bytes).is_ok()
    }
}

/// Fills a buffer with random bytes. In a static program with glibc, the crate `getrandom` always
/// opens `/dev/random`, which a chroot lacks, so it is only the second choice.
fn fill_random(bytes: &mut [u8]) -> Result<(), getrandom::Error> {
    if seafoam_os::fill_random(bytes) { Ok(()) } else { getrandom::fill(bytes) }
}

pub(crate) fn random() -> Result<u64> {
    let mut bytes = [0; 8];
    fill_random(&mut bytes).map_err(|error| {
        let text = format!(
            "the system provides no random bytes (getrandom(2), /dev/random, /dev/urandom): {error}"
        );
        Error::internal(text)
    })?;
    Ok(u64::from_ne_bytes(bytes))
}

/// Returns the time in milliseconds since the epoch, but never the same value twice in a process. A
/// node that restarts within the same millisecond therefore has a higher generation.
pub(crate) fn generation() -> u64 {
    static LAST: AtomicU64 = AtomicU64::new(0);
    let now = wall_millis();
    let last = LAST.fetch_max(now, Ordering::Relaxed);
    if last < now { now } else { LAST.fetch_add(1, Ordering::Relaxed) + 1 }
}

/// Returns the wall clock in milliseconds since the epoch.
pub(crate) fn wall_millis() -> u64 {
    wall_micros() / 1000
}

/// Returns the wall clock in microseconds since the epoch.
pub(crate) fn wall_micros() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_micros()).unwrap_or(u64::MAX)
}
