//! [`Cluster`], the public API. Every binding calls it.

pub(crate) mod bench;
pub(crate) mod handle;

mod operator;
pub(crate) mod prepared;
pub(crate) mod process_cluster;
mod references;
pub(crate) mod start;

use std::collections::BTreeMap;
use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::Time;

use crate::api::node::META_TAG;
use crate::api::value::Arg;
use crate::cluster::handle::Handle;
use crate::events::callbacks::{Beginning, Callback, CallbackHandle, broadcast_call, status_call};
use crate::events::{EventOptions, Events};
use crate::log::{ClusterLogger, LogLines};
use crate::membership::view::View;
use crate::shared::pending::Pending;
use crate::shared::waiters::Wanted;
use crate::{
    Error, EventKinds, Joined, Node, NodeRank, NodeStatus, Receipt, Result, Settings, Stats,
    Validity, Why,
};

/// This node's membership in a cluster.
///
/// A `Cluster` can be cloned cheaply and used from any thread. All clones refer to the same
/// membership. Only methods that return a [`Pending`] wait for other nodes or for the system; all
/// others return immediately.
///
/// Call [`leave`](Self::leave) before you drop the last clone. Without it, the other members
/// regard the node as crashed.
///
/// After [`close`](Self::close), every method fails with `closed`. In a forked child process,
/// every method fails with `forked`: start a new cluster there.
#[derive(Clone)]
pub struct Cluster {
    pub(crate) shared: Arc<Handle>,
}

/// **Start and end**
impl Cluster {
    /// Waits until the cluster has `min_members` healthy members, including this node.
    ///
    /// With `valid`, the call also waits until this node has a quorum (see
    /// [`is_valid`](Self::is_valid)). With a number below 2, it waits until this node has found the
    /// other members, or knows that there are none.
    ///
    /// Before it returns, the call waits up to 1 s for the other members to learn of this node.
    /// After it has returned, this node receives every broadcast, or a
    /// [`Lagged`](crate::Event::Lagged) event reports that some are missing. After
    /// [`leave`](Self::leave), the call fails with `closed`.
    ///
    /// Note: [`settled`](Self::settled) waits without a number.
    ///
    /// # Errors
    /// `timeout`, whose message gives the number of members, the missing voters and the state of
    /// each seed (an address in `initial_hosts`); `conflict` if another running process has the
    /// name of this node, unless `wait_for_name` is set; `not_valid`, immediately, if `valid` is
    /// set and the configuration does not allow a quorum; `closed`, `forked`.
    pub fn ready(&self, min_members: usize, valid: bool, timeout: Duration) -> Pending<()> {
        self.shared.ready(Wanted { min_members, valid, ..Wanted::ANY }, timeout)
    }

    /// Waits until the other members are found, or it is clear that there are none.
    ///
    /// Use this call instead of [`ready`](Self::ready) if the number of members is not known. It
    /// waits for the node's first search, which usually takes milliseconds. A node that has found a
    /// member waits for further seeds (the addresses in `initial_hosts`) until 1 s after its start.
    /// With multicast, the search lasts `heartbeat_millis` plus 0.1 s, unless the node finds a
    /// member that has been running for longer.
    ///
    /// A node that finds no member starts the cluster alone if its arbiter shows that no other
    /// member runs. Without an arbiter, it does so if it is a voter, is one of its own seeds, or
    /// has no seeds. It first waits up to 3 s for addresses that do not respond. Any other node
    /// keeps searching, so a call that has failed can succeed later.
    ///
    /// # Errors
    /// `timeout` if the search is not complete in time, or after 30 s if the call has no limit; the
    /// message gives the state of the arbiter and of each seed; `closed`, `forked`.
    pub fn settled(&self, timeout: Duration) -> Pending<()> {
        self.settled_with(false, timeout)
    }

    /// Like [`settled`](Self::settled), and with `valid` also waits for a quorum. A separate call of `ready` could
    /// return before the search has ended, and all broadcasts since then would be owed to this node.
    #[doc(hidden)]
    pub fn settled_with(&self, valid: bool, timeout: Duration) -> Pending<()> {
        self.shared.ready(Wanted { settled: true, valid, ..Wanted::ANY }, timeout)
    }

    /// Announces that this node leaves, so that members do not report it as dead.
    ///
    /// The node first tells the application to stop its work: it ends its tenures (its periods as
    /// the leader of the cluster or of a job), and takes away the keys of work that groups have
    /// assigned to it. Its leadership, jobs and exclusive keys move to other nodes when the
    /// application has stopped that work. The call waits for the work, and for running tasks and
    /// locks, for up to `work_timeout_millis`, and then as long again for open requests. Its own
    /// timeout begins only after these waits. The exception is a timeout of 0: the call then does
    /// not wait for the work, and the node continues to leave in the background.
    ///
    /// Work has stopped only when its tenure, run or lock is given back, so do that before you make
    /// this call. If work has not stopped in time, the node logs a warning. It keeps the lead, job,
    /// exclusive keys, task or lock of that work, and stays a member, until the work has ended or
    /// the process exits.
    ///
    /// Groups and locks remain usable while the node waits for the work.
    ///
    /// The node delivers its queued broadcasts and messages until the timeout expires, and logs a
    /// warning about any that remain. That includes those that wait for its first search for
    /// members. The call completes when enough members have acknowledged that this node leaves, or
    /// if no other member is reachable. It is safe to make this call more than once. Read-only
    /// calls work until [`close`](Self::close).
    ///
    /// # Errors
    /// `timeout` if too few members acknowledged the announcement in time; `timeout` if some
    /// members of a group have not received all of this node's messages; `timeout` if messages
    /// still wait because the node has not found its cluster; `timeout` if it has cut off a request
    /// whose caller still waited; `closed`, `forked`. After a timeout, the node has left
    /// nevertheless.
    pub fn leave(&self, timeout: Duration) -> Pending<()> {
        self.shared.leave(timeout)
    }

    /// Delivers the queued messages, stops the node, and releases its resources.
    ///
    /// The call waits up to 5 s until the healthy members have the messages, responses and
    /// broadcasts that this node has accepted. Without an earlier [`leave`](Self::leave), the other
    /// members then report the node as [`Dead`](crate::NodeStatus::Dead). If a leave is still in
    /// progress, the node takes up to 500 ms more to announce it to the members. Broadcasts that
    /// were sent after the leave, and releases of locks that nobody has waited for, are delivered
    /// within the same 500 ms.
    ///
    /// The call does not wait for the application's work to stop. A node whose lead, job, exclusive
    /// key, task or lock is still in use keeps renewing it in the background, and leaves when that
    /// work has ended. Until then it keeps its port and `state_dir`, but never keeps the process
    /// from exiting.
    ///
    /// The rest takes much less than a second, or up to 2 s if the disk of `state_dir` does not
    /// respond. Calls that are still waiting, and all later calls, fail with `closed`.
    /// Subscriptions end with a [`Closed`](crate::Event::Closed) event. Callbacks have up to 1 s to
    /// handle the events that are still queued, and are not called afterwards. It is safe to close
    /// the cluster more than once, and to close it from a callback.
    ///
    /// # Errors
    /// `timeout` if messages were not delivered, unless [`leave`](Self::leave) has reported that;
    /// `forked`. After a timeout, the cluster is closed nevertheless.
    pub fn close(&self) -> Pending<()> {
        self.shared.close()
    }

    /// Stops the node as a crash would, for tests.
    ///
    /// The call does what [`close`](Self::close) does, but drops the queued messages.
    ///
    /// # Errors
    /// `closed`, `forked`.
    pub fn abort(&self) -> Pending<()> {
        // A `close` that is in progress keeps its promise.
        if self.shared.check().is_ok() {
            self.shared.leaving.is_aborted.store(true, std::sync::atomic::Ordering::Release);
        }
        self.shared.close()
    }

    /// Sets the logger that receives the log lines of this cluster.
    ///
    /// Passing `None` as the logger sends the lines to the process-wide logger again. If the logger
    /// is too slow, lines are dropped and counted in `log_lines_lost`.
    /// [`set_log_level`](crate::set_log_level) sets the minimum level of the lines that are logged,
    /// for the whole process.
    ///
    /// Note: The logger runs on a thread of its own, and is dropped after the last line.
    /// [`Prepared::set_logger`](crate::Prepared::set_logger) also receives the lines of the start.
    ///
    /// This method waits for a running call of the old logger, which is not called again. A logger
    /// must not call it.
    ///
    /// # Errors
    /// `closed`, `forked`.
    pub fn set_logger(&self, logger: Option<ClusterLogger>) -> Result<()> {
        self.shared.check().map(|()| self.shared.log.set_logger(logger))
    }

    /// Takes over the log of this cluster, for applications that read the lines instead of setting a
    /// logger.
    ///
    /// # Errors
    /// `closed`, `forked`.
    pub fn log_lines(&self) -> Result<Arc<LogLines>> {
        self.shared.check().map(|()| self.shared.log.read())
    }

    /// Returns whether the cluster is closed, by the application or by itself.
    ///
    /// In a forked child process, the cluster of the parent counts as closed.
    #[must_use]
    pub fn is_closed(&self) -> bool {
        self.shared.check().is_err()
    }
}

/// **Members**
///
/// ```
/// use std::collections::BTreeMap;
/// # use std::time::Duration;
/// # use seafoam::{Cluster, Config};
/// # fn main() -> Result<(), seafoam::Error> {
/// # let config = || Config::new().listen_port(0_u16).multicast_enabled(false).cluster_name("members");
/// # let cluster = Cluster::start(config()).wait()?;
/// # let seed = cluster.local_node()?.address.to_string();
/// # let other = Cluster::start(config().initial_hosts(vec![seed])).wait()?;
///
/// cluster.ready(2, false, Duration::from_secs(5)).wait()?;
/// for node in cluster.healthy_nodes()? {
///     println!("{} is {}", node.name, node.status);
/// }
///
/// // All nodes with the same members choose the same owner.
/// let owner = cluster.owner(b"customer 42", &BTreeMap::new())?;
/// # other.ready(2, false, Duration::from_secs(5)).wait()?;
/// # assert_eq!(owner.map(|node| node.name.clone()), other.owner(b"customer 42", &BTreeMap::new())?.map(|node| node.name.clone()));
/// # other.close().wait()?;
/// # cluster.close().wait()
/// # }
/// ```
impl Cluster {
    /// Returns this node.
    ///
    /// # Errors
    /// `closed`, `forked`.
    pub fn local_node(&self) -> Result<Arc<Node>> {
        self.shared
            .local_node()?
            .ok_or_else(|| Error::internal("the local node is missing from its own table"))
    }

    /// Returns every node in the member table, sorted by name.
    ///
    /// A node that has left stays in the table for 60 s. A dead node stays for
    /// `forget_dead_after_seconds`, or forever if that setting is 0.
    ///
    /// # Errors
    /// `closed`, `forked`.
    pub fn all_nodes(&self) -> Result<Vec<Arc<Node>>> {
        self.shared.check()?;
        Ok(View::list(&self.shared.view, self.shared.now(), |_| true))
    }

    /// Returns the alive and suspected nodes, including this one, sorted by name.
    ///
    /// # Errors
    /// `closed`, `forked`.
    pub fn healthy_nodes(&self) -> Result<Vec<Arc<Node>>> {
        self.shared.check()?;
        Ok(View::list(&self.shared.view, self.shared.now(), Node::is_healthy))
    }

    /// Returns a positive number that increases with each change of the member table, so that a
    /// binding can cache its copy.
    #[doc(hidden)]
    pub fn table_revision(&self) -> Result<u64> {
        self.shared.check()?;
        Ok(self.shared.view.read().revision)
    }

    /// Returns the node with this name or address.
    ///
    /// Returns `None` if the member table has no such node.
    ///
    /// # Errors
    /// `closed`, `forked`.
    pub fn node(&self, name_or_address: &str) -> Result<Option<Arc<Node>>> {
        self.shared.check()?;
        Ok(self.shared.view.read().find(name_or_address, self.shared.now()))
    }

    /// Adds a node by its address, and contacts it until it responds.
    ///
    /// The address is `host`, `host:port` or `[v6]:port`. The default port is the `listen_port` of
    /// this node, or 9999 if that setting is 0.
    ///
    /// The call returns the node immediately. Until the node responds, its status is
    /// [`Unknown`](crate::NodeStatus::Unknown) and its address serves as its name. When the node
    /// responds, the application receives a [`Node`](crate::Event::Node) event.
    ///
    /// # Errors
    /// `invalid_address`; `busy` if the member table is full; `closed`, `forked`.
    pub fn add_node(&self, address: &str) -> Result<Arc<Node>> {
        self.shared.check_peers("add_node")?;
        self.shared.add_node(address)
    }

    /// Contacts addresses once, and returns the members that responded and the failures.
    ///
    /// The call waits until each address has responded or failed, or until the timeout. Addresses
    /// have the same format as in [`add_node`](Self::add_node). A host name counts as reached as
    /// soon as one of its addresses responds. The call skips this node's own address, so all nodes
    /// can pass the same list.
    ///
    /// If an address does not respond, the result lists it with the reason, and the node does not
    /// contact it again. Use [`add_node`](Self::add_node) or `initial_hosts` for nodes that may
    /// start later.
    ///
    /// The call fails if this node has left the cluster, because such a node cannot join again. In
    /// that case, close the cluster and start a new one.
    ///
    /// It fails with `conflict` if another running process has the name of this node. With
    /// `wait_for_name`, the call first waits for that process to exit, until the timeout.
    ///
    /// # Errors
    /// `invalid_address` if an item of the list is not an address; `invalid_config` for more than
    /// 256 addresses; `busy` if other calls are contacting too many addresses; `closed`, `forked`.
    /// No address was contacted in these cases.
    pub fn join(&self, addresses: &[impl AsRef<str>], timeout: Duration) -> Pending<Joined> {
        self.with_peers("join", || self.shared.join(addresses, timeout))
    }

    /// Removes a node from this node's member table only, and returns it.
    ///
    /// The removed node returns to the table if a packet arrives directly from it, but not if other
    /// members gossip about it. The call emits no event, so if the application builds its own
    /// member list from events, that list still contains the node.
    ///
    /// The argument `node` is a name or an address.
    ///
    /// # Errors
    /// `unknown_node`; `invalid_address` for the local node; `closed`, `forked`.
    pub fn remove_node(&self, node: &str) -> Result<Arc<Node>> {
        self.shared
            .with_engine(|engine, now| engine.remove_node(now, node))
            .map(|removed| self.unlist(removed))
    }

    /// Removes a member that is dead or has left from all tables, and returns it.
    ///
    /// Members that are unreachable during the call remove the member too, if they become reachable
    /// again within 24 hours. Gossip does not bring the removed member back, but if its process
    /// still runs or starts again, it joins as usual.
    ///
    /// The argument `node` is a name or an address.
    ///
    /// # Errors
    /// `unknown_node`; `invalid_config` if the member is alive or suspected; `closed`, `forked`.
    pub fn forget(&self, node: &str) -> Result<Arc<Node>> {
        self.shared
            .with_engine(|engine, now| engine.forget(now, node))
            .map(|removed| self.unlist(removed))
    }

    /// Removes a node from the peers that are stored in `state_dir`.
    fn unlist(&self, removed: Node) -> Arc<Node> {
        if let Some(ip) = removed.ip {
            self.shared.peers.remove(SocketAddr::new(ip, removed.port));
        }
        Arc::new(removed)
    }

    /// Pings a node and returns the round-trip time.
    ///
    /// The node can be a member, or the address of a node that is not a member.
    ///
    /// The argument `node` is a name or an address. The result is in milliseconds.
    ///
    /// # Errors
    /// `timeout` after 2 s without a response; `unknown_node` if `node` is neither a member nor an
    /// address; `resolve_failed`, `busy`, `closed`, `forked`.
    pub fn ping_node(&self, node: &str) -> Pending<f64> {
        self.with_peers("ping_node", || self.shared.ping_node(node))
    }

    /// Reports the status of another member to the cluster.
    ///
    /// If you report [`Dead`](crate::NodeStatus::Dead) or
    /// [`Suspected`](crate::NodeStatus::Suspected), the member becomes suspected, and can refute
    /// that by showing that it still runs. If you report [`Alive`](crate::NodeStatus::Alive), this
    /// node probes the member. Only the member itself can change its `rank` and `datacenter`.
    ///
    /// The argument `node` is a name or an address.
    ///
    /// # Errors
    /// `unknown_node`; `invalid_config` for the local node, or for a status other than those three;
    /// `invalid_config` if `rank` or `datacenter` is given; `closed`, `forked`.
    pub fn update_node_status(
        &self,
        node: &str,
        status: NodeStatus,
        rank: Option<NodeRank>,
        datacenter: Option<u8>,
    ) -> Result<()> {
        if rank.is_some() || datacenter.is_some() {
            return Err(Error::invalid(
                "rank and datacenter of a peer are its own claims: only the peer can change them",
            ));
        }
        self.shared.with_engine(|engine, now| engine.update_node_status(now, node, status))
    }

    /// Sets the local timestamp of a node to the current time.
    ///
    /// The argument `node` is a name or an address.
    ///
    /// # Errors
    /// `unknown_node`, `closed`, `forked`.
    pub fn touch_node(&self, node: &str) -> Result<()> {
        self.shared.with_engine(|engine, now| engine.touch_node(now, node))
    }

    /// Explains why this node regards another one as suspected or dead.
    ///
    /// The argument `node` is a name or an address.
    ///
    /// # Errors
    /// `unknown_node`, `closed`, `forked`.
    pub fn why(&self, node: &str) -> Result<Why> {
        self.shared.with_engine(|engine, now| engine.why(now, node))
    }

    /// Returns the healthy member that owns a key, by rendezvous hashing.
    ///
    /// Nodes that see the same members get the same owner, in every language. Only members that
    /// have all of the given tags are considered.
    ///
    /// Returns `None` if there is no such member, or if this node has left, waits for its name, or
    /// has not found its cluster yet.
    ///
    /// # Errors
    /// `closed`, `forked`.
    pub fn owner(&self, key: &[u8], tags: &BTreeMap<String, String>) -> Result<Option<Arc<Node>>> {
        Ok(self.owners(key, 1, tags)?.into_iter().next())
    }

    /// Returns the first `count` owners of a key, in order of preference.
    ///
    /// The list is shorter if there are not enough members, and empty if this node has left, waits
    /// for its name, or has not found its cluster yet. Its first entry is the member that
    /// [`owner`](Self::owner) returns, and the tags select members in the same way as in that call.
    ///
    /// # Errors
    /// `closed`, `forked`.
    pub fn owners(
        &self,
        key: &[u8],
        count: usize,
        tags: &BTreeMap<String, String>,
    ) -> Result<Vec<Arc<Node>>> {
        self.read_owners(key, count, tags, View::node)
    }

    /// Returns the result of `read` for each owner's position in the view.
    fn read_owners<T>(
        &self,
        key: &[u8],
        count: usize,
        tags: &BTreeMap<String, String>,
        read: impl Fn(&View, usize, Time) -> T,
    ) -> Result<Vec<T>> {
        self.shared.check_peers("the owner of a key")?;
        let misses_cluster = self.shared.misses_cluster();
        let view = self.shared.view.read();
        if misses_cluster || view.is_outside() {
            return Ok(Vec::new());
        }
        let now = self.shared.now();
        Ok(view.owners(key, count, tags).into_iter().map(|at| read(&view, at, now)).collect())
    }
}

/// **Events and callbacks**
///
/// ```
/// # use std::time::Duration;
/// use seafoam::{Event, EventKind, EventKinds, EventOptions};
/// # use seafoam::{Cluster, Config};
/// # fn main() -> Result<(), seafoam::Error> {
/// # let config = Config::new().listen_port(0_u16).multicast_enabled(false);
/// # let cluster = Cluster::start(config).wait()?;
///
/// // A subscription is read on a thread, or as a `futures` stream.
/// let kinds = EventKinds::of(&[EventKind::Status]);
/// let events = cluster.events(EventOptions { kinds, initial: true, ..Default::default() })?;
/// while let Some(event) = events.next_timeout(Duration::from_millis(10))? {
///     if let Event::Status { node, status, .. } = &*event {
///         println!("{} is {status}", node.name);
///     }
/// }
///
/// // A callback runs on a thread of the cluster until its handle is dropped.
/// let handle = cluster.on_status(|node, status| println!("{} is {status}", node.name))?;
/// # drop(handle);
/// # cluster.close().wait()
/// # }
/// ```
impl Cluster {
    /// Opens a subscription to the events that follow.
    ///
    /// Whichever kinds it selects, a subscription receives a [`Lagged`](crate::Event::Lagged) event
    /// if its own queue drops events, and a [`Closed`](crate::Event::Closed) event at the end.
    ///
    /// The first subscription to broadcasts or messages also receives those that arrived before it
    /// was opened, provided that it is opened within 60 s after the node starts. To receive every
    /// event, subscribe before you start the node.
    ///
    /// Note: [`prepare`](Self::prepare) returns a cluster that has not started yet.
    ///
    /// # Errors
    /// `invalid_config` if the capacity is not between 1 and 1,048,576; `busy` if 1024
    /// subscriptions are open; `closed`, `forked`.
    pub fn events(&self, options: EventOptions) -> Result<Events> {
        self.shared.subscribe(&options)
    }

    /// Calls a function for each event of the selected kinds.
    ///
    /// The function gets one event at a time, and can make any call on the cluster. Use the
    /// returned handle to remove the callback.
    ///
    /// All callbacks of a cluster get the events in the same order, unless one callback is slow. A
    /// callback can miss events without having selected the [`Lagged`](crate::Event::Lagged) event,
    /// which reports such a loss. That event then goes to each callback and subscription that has
    /// selected it. If none has selected it, the node logs the loss.
    ///
    /// Note: All callbacks of a cluster run one after the other on the same thread, each until its
    /// handle is dropped. If one panics, the panic is logged and the callback stays installed.
    /// [`CallbackHandle::take_panic`] returns it.
    ///
    /// # Errors
    /// `busy` if too many subscriptions and callbacks are open; `closed`, `forked`.
    pub fn on_event(&self, kinds: EventKinds, callback: Callback) -> Result<CallbackHandle> {
        self.on_event_with(kinds, false, callback)
    }

    /// Calls a function for each event of the selected kinds, as [`on_event`](Self::on_event) does.
    ///
    /// With `initial`, the first calls describe the present state, as with [`EventOptions::initial`].
    /// They include the local node.
    ///
    /// # Errors
    /// Those of [`on_event`](Self::on_event).
    pub fn on_event_with(
        &self,
        kinds: EventKinds,
        initial: bool,
        callback: Callback,
    ) -> Result<CallbackHandle> {
        self.shared.check()?;
        let insert = |feed: &Events, kinds| self.insert_initial(feed, kinds);
        let beginning = if initial { Beginning::Present(&insert) } else { Beginning::Later };
        self.shared
            .callbacks
            .add(kinds, beginning, callback, |options| self.shared.subscribe(options))
    }

    /// Puts the events about the present state behind those that `feed` has queued, and adds these
    /// kinds to it. Returns the numbers of the earlier and of the inserted events. It is for a binding whose
    /// callbacks share one subscription.
    #[doc(hidden)]
    #[must_use]
    pub fn insert_initial(&self, feed: &Events, kinds: EventKinds) -> (usize, usize) {
        self.shared.insert_initial(feed, kinds)
    }

    /// Calls a function at each change of a node's status.
    ///
    /// The function gets the node and its new status. In all other respects, this call works like
    /// [`on_event`](Self::on_event).
    ///
    /// # Errors
    /// `busy` if too many subscriptions and callbacks are open; `closed`, `forked`.
    pub fn on_status(
        &self,
        callback: impl FnMut(&Arc<Node>, NodeStatus) + Send + 'static,
    ) -> Result<CallbackHandle> {
        let (kinds, call) = status_call(callback);
        self.on_event(kinds, call)
    }

    /// Calls a function for each broadcast of another member.
    ///
    /// The function gets the sender and the payload. In all other respects, this call works like
    /// [`on_event`](Self::on_event).
    ///
    /// # Errors
    /// `busy` if too many subscriptions and callbacks are open; `closed`, `forked`.
    pub fn on_broadcast(
        &self,
        callback: impl FnMut(&Arc<Node>, &[u8]) + Send + 'static,
    ) -> Result<CallbackHandle> {
        let (kinds, call) = broadcast_call(callback);
        self.on_event(kinds, call)
    }
}

/// **Broadcasts and messages**
///
/// ```
/// # use std::time::Duration;
/// # use seafoam::{Cluster, Config, Event, EventOptions};
/// # fn main() -> Result<(), seafoam::Error> {
/// # let config = || Config::new().listen_port(0_u16).multicast_enabled(false).cluster_name("messages");
/// # let cluster = Cluster::start(config()).wait()?;
/// # let seed = cluster.local_node()?.address.to_string();
/// # let other = Cluster::start(config().name("other").initial_hosts(vec![seed])).wait()?;
/// # let events = other.events(EventOptions::default())?;
/// # cluster.ready(2, false, Duration::from_secs(5)).wait()?;
/// // To all members: at most 1024 bytes (`max_broadcast_bytes`, 256 by default).
/// cluster.broadcast(b"configuration changed")?;
///
/// // To all members, with a receipt that names those that did not confirm it.
/// let receipt = cluster.broadcast_with_receipt(b"new key", Duration::from_secs(5)).wait()?;
/// assert!(receipt.is_complete());
///
/// // To one member: at most 64 KiB. The receiver gets an `Event::Message`.
/// cluster.send("other", b"hello").wait()?;
/// # while let Some(event) = events.next_timeout(Duration::from_secs(5))? {
/// #     if let Event::Message { bytes, .. } = &*event {
/// #         assert_eq!(&**bytes, b"hello");
/// #         break;
/// #     }
/// # }
/// # other.close().wait()?;
/// # cluster.close().wait()
/// # }
/// ```
impl Cluster {
    /// Sends a short payload to every other healthy member, and returns its label.
    ///
    /// The label identifies the broadcast. It has the form `ip:port:index`, and is unique until
    /// this node restarts. The call does not wait for the network. A new node queues the broadcast
    /// until it has found its cluster.
    ///
    /// Each member receives the broadcast at most once, as a [`Broadcast`](crate::Event::Broadcast)
    /// event. Members that join later do not receive it. Broadcasts can arrive out of order; the
    /// index in the event shows the order in which they were sent.
    ///
    /// Broadcasts are meant for short notices, up to about a hundred per second. For longer or more
    /// frequent payloads, use [`send`](Self::send) or [`group`](Self::group).
    ///
    /// # Errors
    /// `payload_too_large` if the payload exceeds `max_broadcast_bytes` (256 by default, 1024 at
    /// most); `busy` if the queue is full; `closed`, `forked`. On failure, nothing was sent.
    pub fn broadcast(&self, bytes: &[u8]) -> Result<String> {
        self.shared.check_peers("broadcast")?;
        self.shared.broadcast(bytes)
    }

    /// Sends a broadcast, and returns which members confirmed it and which did not.
    ///
    /// The call waits until every member has confirmed the broadcast, has died or has left, or
    /// until the timeout. The call considers only the members that are healthy when it begins. The
    /// node retransmits the payload directly to members that have not confirmed it. A missing
    /// confirmation is not an error, and the member may have received the broadcast nevertheless. A
    /// new node first waits until it has found its cluster.
    ///
    /// # Errors
    /// `timeout` if the node has not found its cluster in time; `payload_too_large` if the payload
    /// exceeds `max_broadcast_bytes`; `busy` if the queue is full, or if 64 broadcasts are already
    /// waiting for their receipts; `closed`, `forked`. On failure, nothing was sent, unless the
    /// error says that the broadcast is still queued.
    pub fn broadcast_with_receipt(&self, bytes: &[u8], timeout: Duration) -> Pending<Receipt> {
        self.with_peers("broadcast", || self.shared.broadcast_with_receipt(bytes, timeout))
    }

    /// Sends up to 64 KiB to one node, and waits for its acknowledgement.
    ///
    /// The node can be a member, or the address of a node that is not a member yet. That node
    /// receives the payload at most once, as a [`Message`](crate::Event::Message) event.
    ///
    /// An unacknowledged message is retransmitted for 5 s, or until the receiver is dead or has
    /// left. Messages can arrive out of order. If the receiving application reads too slowly, its
    /// event queue can drop even an acknowledged message, and that application then gets a
    /// [`Lagged`](crate::Event::Lagged) event.
    ///
    /// The argument `node` is a name or an address.
    ///
    /// # Errors
    /// `payload_too_large`, `unknown_node`, `resolve_failed`; `busy` if too many messages are
    /// waiting; `timeout` if the message was not acknowledged, although the node may have received
    /// it; `closed`, `forked`.
    pub fn send(&self, node: &str, bytes: &[u8]) -> Pending<()> {
        self.with_peers("send", || self.shared.send(node, bytes))
    }

    /// Starts a call that needs other members, unless this node has no peers.
    pub(crate) fn with_peers<T>(
        &self,
        what: &str,
        call: impl FnOnce() -> Pending<T>,
    ) -> Pending<T> {
        match self.shared.check_peers(what) {
            Ok(()) => call(),
            Err(error) => Pending::ready(Err(error)),
        }
    }
}

/// **Tags**
///
/// ```
/// # use std::collections::BTreeMap;
/// # use seafoam::{Cluster, Config};
/// # fn main() -> Result<(), seafoam::Error> {
/// # let config = Config::new().listen_port(0_u16).multicast_enabled(false);
/// # let cluster = Cluster::start(config).wait()?;
/// let tags = BTreeMap::from([("role".to_owned(), "api".to_owned())]);
/// cluster.set_tags(&tags)?;
/// assert_eq!(cluster.local_node()?.tags["role"], "api");
///
/// cluster.set_tag("zone", "a")?; // the tag `role` stays
/// assert_eq!(cluster.get("tags")?, "role=api,zone=a");
/// cluster.remove_tag("zone")?;
/// # assert_eq!(cluster.get("tags")?, "role=api");
/// # cluster.close().wait()
/// # }
/// ```
impl Cluster {
    /// Replaces the tags of this node, which all members see.
    ///
    /// A [`Node`](crate::Event::Node) event reports the change to the members. All tags together
    /// can take up to 512 bytes when they are written as `k=v,k=v`. The name of a tag must not be
    /// empty or contain `=` or a comma. A value must not contain a comma.
    ///
    /// # Errors
    /// `invalid_config` if the tags are not accepted; `closed`, `forked`. On failure, the tags are
    /// unchanged.
    pub fn set_tags(&self, tags: &BTreeMap<String, String>) -> Result<()> {
        self.shared.check()?;
        // An application may pass the tags of a `Node` back. Their entry with the metadata is no tag.
        let mut own = tags.clone();
        own.remove(META_TAG);
        self.set("tags", &crate::api::rules::tags_text(&own)?)
    }

    /// Sets one tag of this node and leaves the others as they are.
    ///
    /// This lets several libraries of an application each have their own tags.
    ///
    /// # Errors
    /// `invalid_config` if the tag is not accepted, or if all tags together are too long (see
    /// [`set_tags`](Self::set_tags)); `closed`, `forked`. On failure, the tags are unchanged.
    pub fn set_tag(&self, name: &str, value: &str) -> Result<()> {
        self.shared.change_tags([(name, Some(value))]).map(drop)
    }

    /// Removes one tag of this node, if it has one with this name.
    ///
    /// # Errors
    /// `invalid_config` if the name is not a valid name for a tag; `closed`, `forked`.
    pub fn remove_tag(&self, name: &str) -> Result<()> {
        self.shared.change_tags([(name, None)]).map(drop)
    }

    /// Sets the metadata of this node: up to 512 bytes, which all members see.
    ///
    /// The bytes can be anything, such as JSON or a protobuf message. The members receive a
    /// [`Node`](crate::Event::Node) event, and find the bytes unchanged in the `Node` value that
    /// describes this node. An empty payload removes the metadata. If you configure the metadata
    /// with the setting `meta` instead, it arrives with the event that reports this node as alive,
    /// provided that all members have the same `max_datagram_bytes`.
    ///
    /// Metadata and tags together can take up to 816 bytes. Each tag takes the length of its name
    /// and value, plus 4 bytes. Metadata takes its length plus 6 bytes, and its length counts a
    /// third more if it is not UTF-8. In the worst case, the metadata therefore leaves 127 bytes
    /// for tags.
    ///
    /// # Errors
    /// `payload_too_large`, `closed`, `forked`. On failure, the metadata is unchanged.
    pub fn set_meta(&self, bytes: &[u8]) -> Result<()> {
        self.shared.set_meta(bytes)
    }
}

/// **Quorum**
///
/// A cluster is *valid* if this side of a partition has a quorum of the voters (`lighthouses`).
impl Cluster {
    /// Returns the state of the quorum: which voters are present, missing and needed.
    ///
    /// During a network partition, the result describes the side that this node is on. A
    /// [`Validity`](crate::Event::Validity) event reports each change.
    ///
    /// # Errors
    /// `closed`, `forked`.
    pub fn validity(&self) -> Result<Arc<Validity>> {
        self.shared.check().map(|()| Arc::clone(&self.shared.view.read().validity))
    }

    /// Returns whether this node's side of a partition has a quorum at this instant.
    ///
    /// Each call reads the clock, so the result is correct even after the process was paused. With
    /// an arbiter (`arbiter`), the result is true while a member on this node's side is the leader.
    /// With neither an arbiter nor a voter list (`lighthouses`), the result can be true only if
    /// `validity_rule` is set to a number. The result is false if the cluster is not running.
    ///
    /// The result is only this node's view, so checking it does not prevent two nodes from acting
    /// at the same time. To prevent that, use the leader's [`lease`](Self::lease) and its term (the
    /// fencing token).
    #[must_use]
    pub fn is_valid(&self) -> bool {
        self.shared.is_valid()
    }
}

/// **Configuration and statistics**
///
/// ```
/// # use seafoam::{Cluster, Config};
/// # fn main() -> Result<(), seafoam::Error> {
/// # let config = Config::new().listen_port(0_u16).multicast_enabled(false);
/// # let cluster = Cluster::start(config).wait()?;
/// cluster.set_heartbeat_millis(250_u32)?;
/// cluster.set("max_broadcast_bytes", "512")?; // the same by name and text
/// assert_eq!(cluster.get("heartbeat_millis")?, "250");
/// assert_eq!(cluster.settings()?.max_broadcast_bytes, 512);
/// # cluster.close().wait()
/// # }
/// ```
impl Cluster {
    /// Returns the current value of a configuration key.
    ///
    /// For the setting `keys`, the result describes the encryption keys without revealing them.
    ///
    /// # Errors
    /// `invalid_config` if there is no such key; `closed`, `forked`.
    pub fn get(&self, key: &str) -> Result<String> {
        self.settings()?.get(key)
    }

    /// Returns the current value of every configuration key.
    ///
    /// # Errors
    /// `closed`, `forked`.
    pub fn settings(&self) -> Result<Settings> {
        self.shared.settings()
    }

    /// Changes a configuration key that is not fixed at start.
    ///
    /// # Errors
    /// `invalid_config` if the key is unknown or fixed at start, or if the value is not accepted;
    /// `closed`, `forked`. On failure, the configuration is unchanged.
    pub fn set(&self, key: &str, value: &str) -> Result<()> {
        self.shared.set(key, value)
    }

    /// Returns the counters and gauges of this node.
    ///
    /// Counters start at 0 when the cluster starts. Gauges have their current value. The page
    /// `/metrics` of the admin endpoint describes each counter and gauge.
    ///
    /// # Errors
    /// `closed`, `forked`.
    pub fn stats(&self) -> Result<Stats> {
        self.shared.check()?;
        Ok(self.shared.stats())
    }
}

macro_rules! live_setters {
    ($($setter:ident $key:ident: $type:ty, $doc:literal;)*) => {
        /// **Typed setters**, one for each configuration key that can be changed at run time
        impl Cluster {
            $(
                #[doc = $doc]
                ///
                /// # Errors
                /// Those of [`set`](Self::set).
                pub fn $setter(&self, value: impl Into<Arg<$type>>) -> Result<()> {
                    self.set(stringify!($key), &value.into().text)
                }
            )*
        }

        /// Keys that have a typed setter. A test compares them with the configuration table.
        #[cfg(test)]
        const LIVE_SETTERS: &[&str] = &[$(stringify!($key)),*];
    };
}

live_setters! {
    set_heartbeat_millis heartbeat_millis: u32, "Changes the probe interval of the failure detector, in milliseconds.";
    set_max_broadcast_bytes max_broadcast_bytes: u32, "Changes the maximum size of a broadcast payload, in bytes.";
    set_multicast_announce_interval_seconds multicast_announce_interval_seconds: u32, "Changes the interval between multicast announcements, in seconds.";
    set_ping_history_frontload_millis ping_history_frontload_millis: u32, "Changes the round-trip time that is assumed before there are measurements, in milliseconds.";
    set_min_ping_time_millis min_ping_time_millis: u32, "Changes the lower bound of the timeout of a ping, in milliseconds.";
    set_lighthouses lighthouses: Vec<String>, "Adds one voter to the list of the whole cluster, or removes one. Only the leader can do this (see `docs/reference/voters.md`).";
    set_leader_eligible leader_eligible: bool, "Changes whether this node may become the leader.";
    set_leader_priority leader_priority: u8, "Changes the priority of this node in elections. Candidates with a higher priority campaign first.";
    set_log_level log_level: crate::LogLevel, "Changes the threshold of the log for the whole process.";
    set_tls_members tls_members: Vec<String>, "Changes the identities that may be members. It applies within about a second, also to open connections.";
    set_tls_admins tls_admins: Vec<String>, "Changes the identities that have full access to the admin endpoint. It applies within about a second.";
}

impl fmt::Debug for Cluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Cluster").field("local", &self.shared.local_name()).finish_non_exhaustive()
    }
}

/// Returns the address of this machine.
///
/// The result is the local address that the default route uses. If there is no default route, the
/// call prefers global addresses to private ones, private addresses to link-local ones, and IPv6 to
/// IPv4.
///
/// Returns `None` if the machine has only loopback addresses.
///
/// # Errors
/// `invalid_address` if there is no default route and the system does not list its addresses.
pub fn local_ip() -> Result<Option<std::net::IpAddr>> {
    crate::system::address::local_ip()
}

/// Returns the wall clock in milliseconds since the epoch.
#[must_use]
pub fn now_millis() -> u64 {
    crate::system::wall_millis()
}

#[cfg(test)]
mod tests {
    use super::LIVE_SETTERS;
    use crate::api::config::CONFIG_KEYS;

    #[test]
    fn every_live_key_has_a_setter() {
        let live: Vec<_> = CONFIG_KEYS.iter().filter(|key| key.live).map(|key| key.name).collect();
        let mut setters = LIVE_SETTERS.to_vec();
        setters.push("tags"); // `set_tags` takes a map and is not generated
        setters.sort_unstable();
        let mut expected = live;
        expected.sort_unstable();
        assert_eq!(setters, expected);
    }
}
