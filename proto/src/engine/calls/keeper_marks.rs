//! What a driver needs to show the other processes of its machine that this node stores claims, and to look
//! for theirs (docs/internals/protocol.md, "Keeper marks").

use std::sync::Arc;

use crate::coordination::machine::digest_of;
use crate::engine::Engine;

/// The state of a node that uses claims, tasks or locks, and takes part in the cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct KeeperState {
    /// The digests of its keys, beginning with the one that encrypts. Without keys, the only digest is 0.
    pub keys: Vec<u64>,
    /// Its instance id.
    pub instance: u64,
    /// The instance ids of the other healthy members on this machine.
    pub local_members: Vec<u64>,
    /// Whether a healthy member runs on another machine.
    pub has_remote_member: bool,
}

/// Returns `None` if the node has never had a call or a row, waits for its name, or has left.
#[must_use]
pub fn keeper_state(engine: &Engine) -> Option<KeeperState> {
    let membership = &engine.membership;
    let is_outside = membership.has_left() || membership.own_name.wait_reason().is_some();
    if !engine.coordination.claims.is_used() || is_outside {
        return None;
    }
    let mut keys: Vec<_> = membership.ring().list().0.iter().map(digest_of).collect();
    if keys.is_empty() {
        keys.push(0);
    }
    let instance = membership.ctx.me().identity.instance;
    let mut state =
        KeeperState { keys, instance, local_members: Vec::new(), has_remote_member: false };
    let own_ip = membership.ctx.me().address.ip();
    for (_, member) in membership.ctx.members.healthy_others() {
        let ip = member.address().ip();
        if ip == own_ip || ip.is_loopback() {
            state.local_members.push(member.identity.instance);
        } else {
            state.has_remote_member = true;
        }
    }
    Some(state)
}

/// Returns whether [`keeper_state`] may have changed since the last call, apart from its members.
pub fn take_keeper_change(engine: &mut Engine) -> bool {
    engine.coordination.claims.take_mark_change()
}

/// Sets why a process of this machine may store claims that no member has. Until the driver passes `None`, a
/// node without voters decides no claims, tasks or locks. Waiting calls notice that at their next retry.
pub fn set_unseen_keeper(engine: &mut Engine, reason: Option<Arc<str>>) {
    engine.coordination.claims.set_unseen_keeper(reason);
}
