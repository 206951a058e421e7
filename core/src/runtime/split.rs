//! What a node does about a process that has its `cluster_name`, but belongs to another user. The
//! two cannot meet (`users.rs`), which must not go unnoticed if they were meant to.

use std::net::SocketAddr;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use seafoam_os::User;

use crate::Error;
use crate::log::logged;
use crate::shared::Shared;
use crate::shared::seeds::other_users::{SHARING_REMEDY, describe};

/// Interval at which a new node checks whether the members have had their time to respond.
const SEARCH_CHECK: Duration = Duration::from_millis(20);

impl Shared {
    /// Waits until the members have had their time to respond. From then on, no other user can close this node.
    pub(super) async fn await_establishment(&self) {
        while !self.has_waited_for_members() {
            tokio::time::sleep(SEARCH_CHECK).await;
        }
        self.seeds.other_users.is_established.store(true, Ordering::Release);
    }

    /// Handles a process of another user that has this node's cluster name. `at` is its address, if
    /// that is known. Returns whether it was meant to be a member. Must run without locks.
    pub(super) fn meet_other_user(&self, user: User, at: Option<SocketAddr>) -> bool {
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
    pub(super) fn report_split(&self, user: User) {
        let (state, name) = (&self.seeds.other_users, &self.name);
        *state.last.lock() = Some((user, Instant::now()));
        let text = format!("{}: {SHARING_REMEDY}", describe(user));
        state.warning.warn(format_args!("{name}: {text}"));
        // The flag is set up to `SEARCH_CHECK` late, and the exchange with that process looks like a search.
        let is_established =
            state.is_established.load(Ordering::Acquire) || self.search.has_ended();
        if !is_established && !self.has_waited_for_members() {
            self.shut(Some(Error::conflict(text)));
        }
    }
}
