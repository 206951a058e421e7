//! [`Cluster`], the public API. Every binding calls it.

use std::collections::BTreeMap;
use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use crate::api::config::Settings;
use crate::api::error::{Error, ErrorCode, Result};
use crate::api::event::EventKinds;
use crate::api::joined::Joined;
use crate::api::node::{META_TAG, Node, NodeRank, NodeStatus};
use crate::api::receipt::Receipt;
use crate::api::stats::Stats;
use crate::api::validity::{Validity, Why};
use crate::api::value::Arg;
use crate::callbacks::{Callback, CallbackHandle, broadcast_call, status_call};
use crate::events::{EventOptions, Events};
use crate::handle::Handle;
use crate::log::{ClusterLogger, LogLines};
use crate::pending::Pending;
use crate::shared::waiters::Wanted;

/// This node's membership in a cluster.
///
/// A `Cluster` can be cloned cheaply and used from any thread. All clones refer to the same
/// membership. Only methods that return a [`Pending`] wait for other nodes or for the system; all
/// others return at once.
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
    /// Waits until the cluster has `min_members` healthy members, including this node. If `valid`
    /// is true, also waits until [`is_valid`](Self::is_valid) returns true.
    ///
    /// # Errors
    /// `timeout`: the message contains the number of members, the missing lighthouses, and what is
    /// known of each seed.
    /// `not_valid`, at once, if the configuration does not allow the cluster to become valid.
    pub fn ready(&self, min_members: usize, valid: bool, timeout: Duration) -> Pending<()> {
        self.shared.ready(Wanted { min_members, valid, ..Wanted::ANY }, timeout)
    }

    /// Waits until this node has found the other members, or until it is clear that there are none.
    /// Use it instead of [`ready`](Self::ready) if the number of members is not known.
    ///
    /// It completes when each seed has answered or refused, which usually takes milliseconds. It waits
    /// for a silent seed until 1 s after the start, or 3 s if no member is found. With multicast, it
    /// waits for one `heartbeat_millis` and 0.1 s, unless it finds an older member.
    ///
    /// # Errors
    /// `timeout`, if `timeout` is shorter than that.
    pub fn settled(&self, timeout: Duration) -> Pending<()> {
        self.shared.ready(Wanted { settled: true, ..Wanted::ANY }, timeout)
    }

    /// Announces to the other members that this node leaves. They report it as LEFT and not as
    /// DEAD.
    ///
    /// Completes when enough members have acknowledged the announcement, or if no other member is
    /// reachable. Methods that read the state of the cluster work until [`close`](Self::close).
    /// This method can be called more than once.
    ///
    /// # Errors
    /// `timeout` if too few members acknowledged the announcement in time. The node no longer
    /// takes part in the cluster in this case either.
    pub fn leave(&self, timeout: Duration) -> Pending<()> {
        self.shared.leave(timeout)
    }

    /// Stops the node and releases its sockets, timers and threads.
    ///
    /// This takes much less than a second, or up to two seconds if the disk of `state_dir` does
    /// not respond. If a [`leave`](Self::leave) is in progress, it has another 500 ms to reach
    /// other members. Subscriptions end with [`Event::Closed`](crate::Event::Closed), and pending
    /// calls fail with `closed`.
    ///
    /// This method can be called more than once and from any thread. If a callback calls it, it
    /// does not wait for that callback.
    ///
    /// # Errors
    /// `forked` in a forked child process.
    pub fn close(&self) -> Pending<()> {
        self.shared.close()
    }

    /// Sets the logger of this cluster. `None` returns its lines to the logger of the process
    /// ([`set_logger`](crate::set_logger)). [`Prepared::set_logger`](crate::Prepared::set_logger) also receives the lines of the
    /// start.
    ///
    /// The logger runs on a thread of its own. If it is too slow, lines are dropped and counted
    /// (`log_lines_lost`). The cluster drops it after the last line. The threshold is that of the
    /// process ([`set_log_level`](crate::set_log_level)).
    ///
    /// Waits for a running call of the old logger, which is not called again afterwards. A logger
    /// must not call this method.
    ///
    /// # Errors
    /// `closed`, `forked`.
    pub fn set_logger(&self, logger: Option<ClusterLogger>) -> Result<()> {
        self.shared.check().map(|()| self.shared.log.set_logger(logger))
    }

    /// Takes over the log of this cluster, for programs that read the lines instead of setting a
    /// logger.
    ///
    /// # Errors
    /// `closed`, `forked`.
    pub fn log_lines(&self) -> Result<Arc<LogLines>> {
        self.shared.check().map(|()| self.shared.log.read())
    }

    /// Returns whether the cluster was closed, by [`close`](Self::close) or by itself. Also
    /// returns true in a forked child process.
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
        self.shared.local_node()?.ok_or_else(|| {
            Error::new(ErrorCode::Internal, "the local node is missing from its own table")
        })
    }

    /// Returns every node in the table, sorted by name.
    ///
    /// The table contains nodes that have LEFT for 60 s, and DEAD nodes until they are removed
    /// (`forget_dead_after_seconds`).
    ///
    /// # Errors
    /// `closed`, `forked`.
    pub fn all_nodes(&self) -> Result<Vec<Arc<Node>>> {
        self.shared.check()?;
        Ok(self.shared.view.read().all(self.shared.now()))
    }

    /// Returns the nodes that are ALIVE or SUSPECTED, including this node, sorted by name.
    ///
    /// # Errors
    /// `closed`, `forked`.
    pub fn healthy_nodes(&self) -> Result<Vec<Arc<Node>>> {
        self.shared.check()?;
        Ok(self.shared.view.read().healthy(self.shared.now()))
    }

    /// Returns the node with this name or address, or `None` if the table does not contain it.
    ///
    /// # Errors
    /// `closed`, `forked`.
    pub fn node(&self, name_or_address: &str) -> Result<Option<Arc<Node>>> {
        self.shared.check()?;
        Ok(self.shared.view.read().find(name_or_address, self.shared.now()))
    }

    /// Adds a node by its address: `host`, `host:port` or `[v6]:port`.
    ///
    /// Returns at once. Until the node answers, it is UNKNOWN and its address serves as its name.
    /// The event [`Node`](crate::Event::Node) reports its answer. Without a port, the
    /// `listen_port` of this node is used, or 9999 if that is 0.
    ///
    /// # Errors
    /// `invalid_address`; `busy` if the table is full.
    pub fn add_node(&self, address: &str) -> Result<Arc<Node>> {
        self.shared.add_node(address)
    }

    /// Contacts these addresses at once and returns the members that answered. For each of the
    /// others, the result contains the reason: no node listens there, the program there is no member
    /// of this cluster, the name does not resolve, or no answer arrived within `timeout`.
    ///
    /// An address is written as for [`add_node`](Self::add_node). A host name counts as reached as
    /// soon as one of its addresses answers. The address of this node itself is left out. An address
    /// that did not answer is not contacted again: use [`add_node`](Self::add_node) or
    /// `initial_hosts` for nodes that may start later.
    ///
    /// # Errors
    /// `invalid_address` if a text is not an address, `invalid_config` for more than 256 addresses,
    /// `busy` if other calls are contacting too many: nobody was contacted. Missing answers are not
    /// an error.
    pub fn join(&self, addresses: &[impl AsRef<str>], timeout: Duration) -> Pending<Joined> {
        self.shared.join(addresses, timeout)
    }

    /// Removes a node from the table of this node only, and returns it.
    ///
    /// Gossip about the removed process does not bring it back, but a packet from the process
    /// itself does.
    ///
    /// # Errors
    /// `unknown_node`; `invalid_address` for the local node.
    pub fn remove_node(&self, node: &str) -> Result<Arc<Node>> {
        self.shared
            .with_engine(|engine, now| engine.remove_node(now, node))
            .map(|it| self.unlist(it))
    }

    /// Removes a DEAD or LEFT member from the tables of all members, and returns it.
    ///
    /// Members that are cut off remove it when they return, within 24 hours. Members of version 0.1.0
    /// keep it. Gossip does not bring the member back, but if its process still runs or starts again,
    /// it joins as usual.
    ///
    /// # Errors
    /// `unknown_node`; `invalid_config` if the member is ALIVE or SUSPECTED.
    pub fn forget(&self, node: &str) -> Result<Arc<Node>> {
        self.shared.with_engine(|engine, now| engine.forget(now, node)).map(|it| self.unlist(it))
    }

    /// Removes a node from the peers that are stored in `state_dir`.
    fn unlist(&self, removed: Node) -> Arc<Node> {
        if let Some(ip) = removed.ip {
            self.shared.peers.remove(SocketAddr::new(ip, removed.port));
        }
        Arc::new(removed)
    }

    /// Pings a node and returns the round-trip time in milliseconds. `node` is the name or address
    /// of a member, or the address of a node that is not a member.
    ///
    /// # Errors
    /// `timeout`; `unknown_node` if `node` is neither a member nor an address; `resolve_failed`,
    /// `busy`.
    pub fn ping_node(&self, node: &str) -> Pending<f64> {
        self.shared.ping_node(node)
    }

    /// Reports the status of a member to the cluster. DEAD and SUSPECTED start a suspicion, which
    /// the member can refute. ALIVE starts a probe.
    ///
    /// `rank` and `datacenter` must be `None`, because only the member itself can change them.
    ///
    /// # Errors
    /// `unknown_node`; `invalid_config` for any other status, or if `rank` or `datacenter` is
    /// given.
    pub fn update_node_status(
        &self,
        node: &str,
        status: NodeStatus,
        rank: Option<NodeRank>,
        datacenter: Option<u8>,
    ) -> Result<()> {
        if rank.is_some() || datacenter.is_some() {
            return Err(Error::new(
                ErrorCode::InvalidConfig,
                "rank and datacenter of a peer are its own claims: only the peer can change them",
            ));
        }
        self.shared.with_engine(|engine, now| engine.update_node_status(now, node, status))
    }

    /// Sets the local timestamp of a node to the current time.
    ///
    /// # Errors
    /// `unknown_node`.
    pub fn touch_node(&self, node: &str) -> Result<()> {
        self.shared.with_engine(|engine, now| engine.touch_node(now, node))
    }

    /// Explains why a node is suspected or dead, from the point of view of this node.
    ///
    /// # Errors
    /// `unknown_node`, `closed`, `forked`.
    pub fn why(&self, node: &str) -> Result<Why> {
        self.shared.with_engine(|engine, now| engine.why(now, node))
    }

    /// Returns the healthy member that owns `key`, by rendezvous hashing. Nodes that see the same
    /// members return the same owner.
    ///
    /// Only members that have all of `tags` are considered. Returns `None` if there is none.
    ///
    /// # Errors
    /// `closed`, `forked`.
    pub fn owner(&self, key: &[u8], tags: &BTreeMap<String, String>) -> Result<Option<Arc<Node>>> {
        Ok(self.owners(key, 1, tags)?.into_iter().next())
    }

    /// Returns the first `count` owners of `key`, in order of preference, or fewer if there are
    /// not enough members. [`owner`](Self::owner) returns the first one.
    ///
    /// # Errors
    /// `closed`, `forked`.
    pub fn owners(
        &self,
        key: &[u8],
        count: usize,
        tags: &BTreeMap<String, String>,
    ) -> Result<Vec<Arc<Node>>> {
        Ok(seafoam_proto::hash::owners(self.healthy_nodes()?, key, count, tags))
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
    /// The first subscription to broadcasts or messages also receives those that arrived earlier,
    /// within the limits that `docs/events.md` describes. To receive every event, subscribe before
    /// the start: see [`prepare`](Self::prepare).
    ///
    /// # Errors
    /// `invalid_config` if the capacity is out of range, `busy` if too many subscriptions are
    /// open, `closed`, `forked`.
    pub fn events(&self, options: EventOptions) -> Result<Events> {
        self.shared.subscribe(&options)
    }

    /// Calls `callback` for each event of these kinds, until the returned handle is dropped.
    ///
    /// All callbacks of a cluster run one after the other on the same thread. A callback can call
    /// any method of the cluster. If it panics, the panic is logged and the callback stays
    /// installed; [`CallbackHandle::take_panic`] returns it.
    ///
    /// # Errors
    /// `busy` if too many callbacks are installed, `closed`, `forked`.
    pub fn on_event(&self, kinds: EventKinds, callback: Callback) -> Result<CallbackHandle> {
        self.shared.check()?;
        self.shared.callbacks.add(kinds, callback, |options| self.shared.subscribe(options))
    }

    /// Calls `callback` with the node and its new status each time that the status of a node
    /// changes.
    ///
    /// # Errors
    /// Those of [`on_event`](Self::on_event).
    pub fn on_status(
        &self,
        callback: impl FnMut(&Arc<Node>, NodeStatus) + Send + 'static,
    ) -> Result<CallbackHandle> {
        let (kinds, call) = status_call(callback);
        self.on_event(kinds, call)
    }

    /// Calls `callback` with the sender and the payload of each broadcast.
    ///
    /// # Errors
    /// Those of [`on_event`](Self::on_event).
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
    /// Sends a payload to every other healthy member and returns the label of the broadcast
    /// (`ip:port:index`, unique until this node restarts).
    ///
    /// Each member receives the broadcast at most once. Members that join later do not receive it.
    /// Broadcasts can arrive out of order; the index in the event shows the order in which they
    /// were sent.
    ///
    /// # Errors
    /// `payload_too_large` if the payload exceeds `max_broadcast_bytes`, `busy` if the queue is
    /// full. Nothing was sent.
    pub fn broadcast(&self, bytes: &[u8]) -> Result<String> {
        self.shared.broadcast(bytes)
    }

    /// Sends a broadcast and waits until every member has confirmed it, has died or has left, or
    /// until the timeout. The receipt lists the members that confirmed it and those that did not.
    ///
    /// Only members that are healthy at the time of the call count. The node sends the payload
    /// again, directly, to members that have not confirmed it.
    ///
    /// # Errors
    /// Those of [`broadcast`](Self::broadcast); `busy` if 64 receipts are pending. Missing
    /// confirmations are not an error.
    pub fn broadcast_with_receipt(&self, bytes: &[u8], timeout: Duration) -> Pending<Receipt> {
        self.shared.broadcast_with_receipt(bytes, timeout)
    }

    /// Sends a payload of at most 64 KiB to one node, which receives it at most once, as
    /// [`Event::Message`](crate::Event::Message). `node` is the name or address of a member, or
    /// the address of a node that is not a member yet.
    ///
    /// Completes when the node has acknowledged the message. The message is repeated for 5 s, or
    /// until the node is dead or has left. Messages can arrive out of order. If the receiving
    /// program reads too slowly, its event queue can still drop the message and report `lagged`.
    ///
    /// # Errors
    /// `payload_too_large`; `busy` if too many messages are waiting; `unknown_node`,
    /// `resolve_failed`; `timeout` if the message was not acknowledged. The node may have received
    /// it nevertheless.
    pub fn send(&self, node: &str, bytes: &[u8]) -> Pending<()> {
        self.shared.send(node, bytes)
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
    /// Replaces the tags of this node. All members see them, including those that join later. They
    /// receive the event [`Node`](crate::Event::Node).
    ///
    /// Tags can take up to 512 bytes in the form `k=v,k=v`. A key must not be empty or contain `=`
    /// or a comma. A value must not contain a comma.
    ///
    /// # Errors
    /// `invalid_config` if the tags are not accepted. The tags are unchanged.
    pub fn set_tags(&self, tags: &BTreeMap<String, String>) -> Result<()> {
        self.shared.check()?;
        // A program may pass the tags of a `Node` back. Their entry with the metadata is no tag.
        let mut own = tags.clone();
        own.remove(META_TAG);
        self.set("tags", &crate::api::rules::tags_text(&own)?)
    }

    /// Sets one tag of this node and leaves the others as they are. Several libraries of a program
    /// can each have their own tags in this way.
    ///
    /// # Errors
    /// `invalid_config` if the tag is not accepted, or if all tags together are too long (see
    /// [`set_tags`](Self::set_tags)). The tags are unchanged.
    pub fn set_tag(&self, name: &str, value: &str) -> Result<()> {
        self.shared.change_tags([(name, Some(value))]).map(drop)
    }

    /// Removes one tag of this node. Does nothing if the node has no tag with this name.
    ///
    /// # Errors
    /// `invalid_config` if no tag can have this name.
    pub fn remove_tag(&self, name: &str) -> Result<()> {
        self.shared.change_tags([(name, None)]).map(drop)
    }

    /// Sets the metadata of this node: up to 512 bytes, such as JSON or a protobuf message. Other
    /// members read it unchanged from [`Node::meta`], and receive the event
    /// [`Node`](crate::Event::Node). An empty slice removes it.
    ///
    /// Metadata travels with the tags, so long tags leave less room for it: both together can take
    /// about 800 bytes. Bytes that are not UTF-8 take a third more than their length.
    ///
    /// # Errors
    /// `payload_too_large`. The metadata is unchanged.
    pub fn set_meta(&self, bytes: &[u8]) -> Result<()> {
        self.shared.set_meta(bytes)
    }
}

/// **Quorum**
///
/// A cluster is *valid* if this side of a partition has a quorum of the lighthouses, the voters of
/// the cluster.
impl Cluster {
    /// Returns the state of the quorum: which lighthouses this side includes, and how many are
    /// needed. The event [`Validity`](crate::Event::Validity) reports changes.
    ///
    /// # Errors
    /// `closed`, `forked`.
    pub fn validity(&self) -> Result<Arc<Validity>> {
        self.shared.check().map(|()| Arc::clone(&self.shared.view.read().validity))
    }

    /// Returns whether this side of a partition has a quorum at this instant.
    ///
    /// Each call reads the clock, so the answer is correct even if the process was paused and the
    /// evidence has expired meanwhile. If no `lighthouses` are configured, the result can only be
    /// true if `validity_rule` is a number. Returns false after [`close`](Self::close) and in a
    /// forked child process.
    ///
    /// This is the view of one node. It does not prevent two nodes from acting at the same time:
    /// use the leader's [`lease`](Self::lease) and its term for that.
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
    /// Returns the current value of a configuration key as text. For `keys`, the text describes
    /// the keys without revealing them.
    ///
    /// # Errors
    /// `invalid_config` if there is no such key, `closed`, `forked`.
    pub fn get(&self, key: &str) -> Result<String> {
        self.settings()?.get(key)
    }

    /// Returns the current value of every configuration key.
    ///
    /// # Errors
    /// `closed`, `forked`.
    pub fn settings(&self) -> Result<Settings> {
        self.shared.all_settings()
    }

    /// Changes a configuration key to the value with this text. Keys that are fixed at start
    /// cannot be changed.
    ///
    /// # Errors
    /// `invalid_config` if the key is unknown or fixed at start, or if the value is not accepted. The
    /// configuration is unchanged.
    pub fn set(&self, key: &str, value: &str) -> Result<()> {
        self.shared.set(key, value)
    }

    /// Returns the counters and gauges of this node.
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
    set_lighthouses lighthouses: Vec<String>, "Adds one lighthouse to the list of the whole cluster, or removes one. Only the leader can do this (see `docs/operations.md`).";
    set_leader_eligible leader_eligible: bool, "Changes whether this node may become the leader.";
    set_leader_priority leader_priority: u8, "Changes the priority of this node in elections. Candidates with a higher priority campaign first.";
    set_log_level log_level: crate::api::level::LogLevel, "Changes the threshold of the log for the whole process.";
}

impl fmt::Debug for Cluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Cluster").field("local", &self.shared.local_name()).finish_non_exhaustive()
    }
}

/// Returns this machine's address: that of its default route, or else global before private before
/// link-local, IPv6 before IPv4. Returns `None` if the machine has only loopback addresses.
///
/// # Errors
/// `invalid_address` if the system does not list its addresses and there is no default route.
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
