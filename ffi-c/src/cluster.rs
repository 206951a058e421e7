//! Functions that start, wait for, leave, close and free a cluster.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use seafoam_core::{
    Callback, CallbackHandle, Cluster, ClusterLogger, Config, Error, EventKinds, EventOptions,
    Events, Node, NodeStatus, Prepared, Result,
};

use crate::abi::Out;
use crate::config::seafoam_config;
use crate::version::set_default_language;

/// A node and its membership in one cluster. A process can have any number of them. All functions
/// can be called from any thread and from callbacks.
pub struct seafoam_cluster {
    pub(crate) prepared: Prepared,
    running: OnceLock<Cluster>,
}

impl seafoam_cluster {
    pub(crate) fn prepare(config: Option<&seafoam_config>) -> Self {
        set_default_language();
        let config = config.map_or_else(Config::new, seafoam_config::copy);
        Self { prepared: Cluster::prepare(config), running: OnceLock::new() }
    }

    pub(crate) fn running(&self) -> Result<&Cluster> {
        self.running.get().ok_or_else(|| {
            let text =
                "the cluster was prepared, but not started: call seafoam_cluster_start_prepared";
            Error::closed_because(text)
        })
    }

    pub(crate) fn events(&self, options: EventOptions) -> Result<Events> {
        match self.running.get() {
            Some(cluster) => cluster.events(options),
            None => self.prepared.events(options),
        }
    }

    pub(crate) fn on_event(
        &self,
        kinds: EventKinds,
        initial: bool,
        call: Callback,
    ) -> Result<CallbackHandle> {
        match self.running.get() {
            Some(cluster) => cluster.on_event_with(kinds, initial, call),
            None => self.prepared.on_event_with(kinds, initial, call),
        }
    }

    pub(crate) fn on_status(
        &self,
        call: impl FnMut(&Arc<Node>, NodeStatus) + Send + 'static,
    ) -> Result<CallbackHandle> {
        match self.running.get() {
            Some(cluster) => cluster.on_status(call),
            None => self.prepared.on_status(call),
        }
    }

    pub(crate) fn on_broadcast(
        &self,
        call: impl FnMut(&Arc<Node>, &[u8]) + Send + 'static,
    ) -> Result<CallbackHandle> {
        match self.running.get() {
            Some(cluster) => cluster.on_broadcast(call),
            None => self.prepared.on_broadcast(call),
        }
    }

    pub(crate) fn set_logger(&self, logger: Option<ClusterLogger>) -> Result<()> {
        match self.running.get() {
            Some(cluster) => cluster.set_logger(logger),
            None => self.prepared.set_logger(logger),
        }
    }
}

/// Starts a node, which listens immediately and joins the cluster in the background.
///
/// It is not an error if a seed (an address in `initial_hosts`) is unreachable: the node keeps
/// trying to reach it. Use `seafoam_cluster_ready` to wait for other members.
///
/// Note: `config` can be NULL. All values then come from the environment or are defaults.
///
/// Ownership: free `*cluster` with `seafoam_cluster_free`. The caller keeps `config`.
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_CONFIG`, `SEAFOAM_KEY_REQUIRED`, `SEAFOAM_ADDRESS_IN_USE`,
/// `SEAFOAM_INVALID_ADDRESS`; `SEAFOAM_RESOLVE_FAILED` if `advertise_address` cannot be resolved.
/// On failure, nothing is left running.
pub(crate) fn seafoam_cluster_start(
    config: Option<&seafoam_config>,
    cluster: Out<*mut seafoam_cluster>,
) -> Result<()> {
    let handle = seafoam_cluster::prepare(config);
    seafoam_cluster_start_prepared(&handle)?;
    cluster.give(handle);
    Ok(())
}

/// Creates a cluster without starting it. Subscriptions (`seafoam_cluster_events`) and callbacks
/// (such as `seafoam_cluster_on_event`) that are installed before `seafoam_cluster_start_prepared`
/// receive every event, from the first packet on. Other functions return `SEAFOAM_CLOSED` until the
/// cluster is started.
///
/// `config` can be NULL, as in `seafoam_cluster_start`.
///
/// Ownership: free `*cluster` with `seafoam_cluster_free`, even if it is never started. The caller
/// keeps `config`.
/// Threads: any.
/// Errors: `SEAFOAM_INVALID_CONFIG` if `cluster` is NULL.
pub(crate) fn seafoam_cluster_prepare(
    config: Option<&seafoam_config>,
    cluster: Out<*mut seafoam_cluster>,
) -> Result<()> {
    cluster.give(seafoam_cluster::prepare(config));
    Ok(())
}

/// Starts a cluster that `seafoam_cluster_prepare` created. If this fails, it can be called again:
/// subscriptions and callbacks stay installed.
///
/// Threads: any.
/// Errors: those of `seafoam_cluster_start`; `SEAFOAM_BUSY` if the cluster is starting or running
/// already; `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_start_prepared(cluster: &seafoam_cluster) -> Result<()> {
    let started = cluster.prepared.start().wait()?;
    cluster.running.get_or_init(|| started); // set once: a second start fails
    Ok(())
}

/// Waits until the cluster has `min_members` healthy members, including this node.
///
/// With `valid`, the call also waits until this node has a quorum (see `seafoam_cluster_is_valid`).
/// With a number below 2, it waits until this node has found the other members, or knows that there
/// are none.
///
/// Before it returns, the call waits up to 1 s for the other members to learn of this node. After
/// it has returned, this node receives every broadcast, or a `SEAFOAM_EVENT_LAGGED` event reports
/// that some are missing. After `seafoam_cluster_leave`, the call fails with `SEAFOAM_CLOSED`.
///
/// A negative `timeout_millis` waits without limit.
///
/// Threads: any. If another thread calls `seafoam_cluster_close`, the wait ends.
///
/// Errors: `SEAFOAM_TIMEOUT`, whose message gives the number of members, the missing voters and the
/// state of each seed (an address in `initial_hosts`); `SEAFOAM_CONFLICT` if another running
/// process has the name of this node, unless `wait_for_name` is set; `SEAFOAM_NOT_VALID`,
/// immediately, if `valid` is set and the configuration does not allow a quorum; `SEAFOAM_CLOSED`,
/// `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_ready(
    cluster: &Cluster,
    min_members: usize,
    valid: bool,
    timeout: Duration,
) -> Result<()> {
    let call = cluster.ready(min_members, valid, timeout);
    call.wait()
}

/// Waits until the other members are found, or it is clear that there are none.
///
/// Use this call instead of `seafoam_cluster_ready` if the number of members is not known. It waits
/// for the node's first search, which usually takes milliseconds. A node that has found a member
/// waits for further seeds (the addresses in `initial_hosts`) until 1 s after its start. With
/// multicast, the search lasts `heartbeat_millis` plus 0.1 s, unless the node finds a member that
/// has been running for longer.
///
/// A node that finds no member starts the cluster alone if its arbiter shows that no other member
/// runs. Without an arbiter, it does so if it is a voter, is one of its own seeds, or has no seeds.
/// It first waits up to 3 s for addresses that do not respond. Any other node keeps searching, so a
/// call that has failed can succeed later.
///
/// A negative `timeout_millis` waits without limit.
///
/// Threads: any. If another thread calls `seafoam_cluster_close`, the wait ends.
///
/// Errors: `SEAFOAM_TIMEOUT` if the search is not complete in time, or after 30 s if the call has
/// no limit; the message gives the state of the arbiter and of each seed; `SEAFOAM_CLOSED`,
/// `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_settled(cluster: &Cluster, timeout: Duration) -> Result<()> {
    let call = cluster.settled(timeout);
    call.wait()
}

/// Announces that this node leaves, so that members do not report it as dead.
///
/// The node first tells the application to stop its work: it ends its tenures (its periods as the
/// leader of the cluster or of a job), and takes away the keys of work that groups have assigned to
/// it. Its leadership, jobs and exclusive keys move to other nodes when the application has stopped
/// that work. The call waits for the work, and for running tasks and locks, for up to
/// `work_timeout_millis`, and then as long again for open requests. Its own timeout begins only
/// after these waits. The exception is a timeout of 0: the call then does not wait for the work,
/// and the node continues to leave in the background.
///
/// Work has stopped only when its tenure, run or lock is given back, so do that before you make
/// this call. If work has not stopped in time, the node logs a warning. It keeps the lead, job,
/// exclusive keys, task or lock of that work, and stays a member, until the work has ended or the
/// process exits.
///
/// Groups and locks remain usable while the node waits for the work.
///
/// The node delivers its queued broadcasts and messages until the timeout expires, and logs a
/// warning about any that remain. That includes those that wait for its first search for members.
/// The call completes when enough members have acknowledged that this node leaves, or if no other
/// member is reachable. It is safe to make this call more than once. Read-only calls work until
/// `seafoam_cluster_close`.
///
/// A negative `timeout_millis` waits without limit.
///
/// Threads: any.
///
/// Errors: `SEAFOAM_TIMEOUT` if too few members acknowledged the announcement in time;
/// `SEAFOAM_TIMEOUT` if some members of a group have not received all of this node's messages;
/// `SEAFOAM_TIMEOUT` if messages still wait because the node has not found its cluster;
/// `SEAFOAM_TIMEOUT` if it has cut off a request whose caller still waited; `SEAFOAM_CLOSED`,
/// `SEAFOAM_FORKED`. After a timeout, the node has left nevertheless.
pub(crate) fn seafoam_cluster_leave(cluster: &Cluster, timeout: Duration) -> Result<()> {
    let call = cluster.leave(timeout);
    call.wait()
}

/// Delivers the queued messages, stops the node, and releases its resources.
///
/// The call waits up to 5 s until the healthy members have the messages, responses and broadcasts
/// that this node has accepted. Without an earlier `seafoam_cluster_leave`, the other members then
/// report the node as `SEAFOAM_STATUS_DEAD`. If a leave is still in progress, the node takes up to
/// 500 ms more to announce it to the members. Broadcasts that were sent after the leave, and
/// releases of locks that nobody has waited for, are delivered within the same 500 ms.
///
/// The call does not wait for the application's work to stop. A node whose lead, job, exclusive
/// key, task or lock is still in use keeps renewing it in the background, and leaves when that work
/// has ended. Until then it keeps its port and `state_dir`, but never keeps the process from
/// exiting.
///
/// The rest takes much less than a second, or up to 2 s if the disk of `state_dir` does not
/// respond. Calls that are still waiting, and all later calls, fail with `SEAFOAM_CLOSED`.
/// Subscriptions end with a `SEAFOAM_EVENT_CLOSED` event. Callbacks have up to 1 s to handle the
/// events that are still queued, and are not called afterwards. It is safe to close the cluster
/// more than once, and to close it from a callback.
///
/// Note: The call does not wait for a callback that makes it.
///
/// Ownership: the handle must still be freed with `seafoam_cluster_free`.
/// Threads: any. Waits up to 1 s for a running callback, unless that callback makes this call.
///
/// Errors: `SEAFOAM_TIMEOUT` if messages were not delivered, unless `seafoam_cluster_leave` has
/// reported that; `SEAFOAM_FORKED`. After a timeout, the cluster is closed nevertheless.
pub(crate) fn seafoam_cluster_close(cluster: &Cluster) -> Result<()> {
    let call = cluster.close();
    call.wait()
}

/// Stops the node as a crash would, for tests.
///
/// The call does what `seafoam_cluster_close` does, but drops the queued messages.
///
/// Ownership: the handle must still be freed with `seafoam_cluster_free`.
/// Threads: as for `seafoam_cluster_close`.
///
/// Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_abort(cluster: &Cluster) -> Result<()> {
    let call = cluster.abort();
    call.wait()
}

/// Returns whether the cluster is closed, by the application or by itself.
///
/// In a forked child process, the cluster of the parent counts as closed.
///
/// Note: The result is true for NULL, and false for a cluster that was not started yet.
///
/// Threads: any.
pub(crate) fn seafoam_cluster_is_closed(cluster: Option<&seafoam_cluster>) -> bool {
    cluster.is_none_or(|handle| handle.running.get().is_some_and(Cluster::is_closed))
}

/// Closes the cluster without leaving it, and frees the handle. Does nothing for NULL.
///
/// Subscriptions, nodes, events and callback handles of the cluster stay valid until they are
/// freed. If the cluster was never started, its subscriptions end.
///
/// Threads: any, but not while another call uses this handle. In a forked child process, this only
/// frees memory.
pub(crate) fn seafoam_cluster_free(cluster: Box<seafoam_cluster>) {
    let seafoam_cluster { prepared, running } = *cluster;
    drop(prepared);
    if let Some(running) = running.into_inner() {
        // A failure cannot be reported here, and the memory is freed in any case.
        let _ = running.close().wait();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::{seafoam_config_new, seafoam_config_set};
    use crate::version::seafoam_set_language;

    fn language_of_a_new_node() -> String {
        let config = seafoam_config_new();
        for (key, value) in [("listen_port", "0"), ("multicast_enabled", "false")] {
            seafoam_config_set(&config, key, value).unwrap();
        }
        let cluster = seafoam_cluster::prepare(Some(&config));
        seafoam_cluster_start_prepared(&cluster).unwrap();
        let cluster = cluster.running().unwrap();
        cluster.about(&cluster.local_node().unwrap().name).unwrap().unwrap().language
    }

    #[test]
    fn the_language_is_c_until_a_binding_sets_another() {
        assert_eq!(language_of_a_new_node(), "c");
        seafoam_set_language("lua 5.4").unwrap();
        assert_eq!(language_of_a_new_node(), "lua 5.4");
    }
}
