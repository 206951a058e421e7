//! The processes of other users that have this node's `cluster_name` (`runtime/split.rs`).

use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};

use seafoam_os::User;

use crate::log::LogLimiter;
use crate::sync::Mutex;

/// How users share a cluster on purpose.
pub(crate) const SHARING_REMEDY: &str = "run all processes as one user, or give all of them the \
    same key (SEAFOAM_KEYS), or set insecure = true (SEAFOAM_INSECURE) on all of them to admit every \
    user of this machine; if the applications are unrelated, give each its own cluster_name";
/// Interval at which a node contacts such a process again, to learn whether it still runs.
pub(crate) const REVISIT_INTERVAL: Duration = Duration::from_secs(30);
/// Time after the last contact for which the process is reported. It covers two such intervals.
const REPORT_TIME: Duration = Duration::from_secs(70);

#[derive(Default)]
pub(crate) struct OtherUsers {
    /// The last user whose process was meant to be a member, and the time of that contact.
    pub(crate) last: Mutex<Option<(User, Instant)>>,
    /// Whether `has_waited_for_members` has been true. It can become false again during an exchange.
    pub(crate) is_established: AtomicBool,
    pub(crate) warning: LogLimiter,
    /// Whether the log has mentioned an unrelated node of another user.
    pub(crate) is_mentioned: AtomicBool,
}

impl OtherUsers {
    /// Describes the split, if there has recently been one.
    pub(crate) fn split(&self) -> Option<String> {
        let (user, at) = (*self.last.lock())?;
        (at.elapsed() < REPORT_TIME).then(|| describe(user))
    }
}

/// Returns why this node does not meet a process of that user.
pub(crate) fn describe(user: User) -> String {
    format!(
        "a process of {user} has the same cluster_name, but a node on loopback without a key admits \
         only its own user"
    )
}
