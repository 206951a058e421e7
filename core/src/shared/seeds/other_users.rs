//! What a node does about a process that has its `cluster_name`, but belongs to another user. The
//! two cannot meet (`runtime/users.rs`), which must not go unnoticed if they were meant to.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use seafoam_os::User;

use crate::Error;
use crate::log::{LogLimiter, logged};
use crate::shared::Shared;
use crate::sync::Mutex;

/// How users share a cluster on purpose.
pub(crate) const SHARING_REMEDY: &str = "run all processes as one user, or give all of them the \
    same key (SEAFOAM_KEYS), or set insecure = true (SEAFOAM_INSECURE) on all of them to admit every \
    user of this machine; if the applications are unrelated, give each its own cluster_name";
/// Interval at which a node contacts such a process again, to learn whether it still runs.
pub(crate) const REVISIT_INTERVAL: Duration = Duration::from_secs(30);
/// Time after the last contact for which the process is reported. It covers two such intervals.
const REPORT_TIME: Duration = Duration::from_secs(70);
/// Interval at which a new node checks whether its first search has ended.
const SEARCH_CHECK: Duration = Duration::from_millis(20);

#[derive(Default)]
pub(crate) struct OtherUsers {
    /// The last user whose process was meant to be a member, and the time of that contact.
    last: Mutex<Option<(User, Instant)>>,
    /// Whether the first search has ended. `is_settled` can become false again during an exchange.
    is_established: AtomicBool,
    warning: LogLimiter,
    is_mentioned: AtomicBool,
}

impl OtherUsers {
    /// Describes the split, if there has recently been one.
    pub(crate) fn split(&self) -> Option<String> {
        let (user, at) = (*self.last.lock())?;
        (at.elapsed() < REPORT_TIME).then(|| describe(user))
    }
}

pub(super) fn describe(user: User) -> String {
    format!(
        "a process of {user} has the same cluster_name, but a node on loopback without a key admits \
         only its own user"
    )
}

impl Shared {
    /// Waits for the end of the first search. From then on, no other user can close this node.
    pub(crate) async fn await_establishment(&self) {
        while !self.is_settled() {
            tokio::time::sleep(SEARCH_CHECK).await;
        }
        self.seeds.other_users.is_established.store(true, Ordering::Release);
    }

    /// Handles a process of another user that has this node's cluster name. `at` is its address, if
    /// that is known. Returns whether it was meant to be a member. Must run without locks.
    pub(crate) fn meet_other_user(&self, user: User, at: Option<SocketAddr>) -> bool {
        let (state, name) = (&self.seeds.other_users, &self.name);
        let is_seed = at.is_some_and(|at| self.seeds.all_addresses().contains(&at));
        if !is_seed && !self.settings.read().is_given("cluster_name") {
            if !state.is_mentioned.swap(true, Ordering::Relaxed) {
                logged!(Info, "{name}: ignores the nodes of other users, such as {user}");
            }
            return false;
        }
        self.report_split(user);
        true
    }

    /// Reports that a process of another user was meant to be a member. A node that is still
    /// searching closes, because it would miss that process's messages. Must run without locks.
    pub(crate) fn report_split(&self, user: User) {
        let (state, name) = (&self.seeds.other_users, &self.name);
        *state.last.lock() = Some((user, Instant::now()));
        let text = format!("{}: {SHARING_REMEDY}", describe(user));
        state.warning.warn(format_args!("{name}: {text}"));
        if !state.is_established.load(Ordering::Acquire) && !self.is_settled() {
            self.shut(Some(Error::conflict(text)));
        }
    }
}
