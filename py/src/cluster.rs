//! The base class of both cluster classes. Each method converts its arguments, calls
//! [`seafoam::Cluster`] and converts the result.

use std::collections::BTreeMap;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use pyo3::prelude::*;
use pyo3::types::{PyDict, PyTuple, PyType};
use seafoam::unstable::CacheLink;
use seafoam::{Cluster, Error, ErrorCode, EventKind, EventOptions, Events, GroupOptions};

use crate::arguments::{
    Kinds, NodeArgument, Payload, RankArgument, StatusArgument, TagValue, TagsArgument,
};
use crate::caches::NativeCaches;
use crate::config::{bytes_of, tag_text, tags_of, text, texts};
use crate::error::{failure, raise};
use crate::group::{NativeGroup, check_role};
use crate::job::NativeJob;
use crate::keyring::NativeKeyring;
use crate::log::LogReader;
use crate::map::MapInfo;
use crate::node::{Joined, Lease, Node, Receipt, Stats, Validity, Why, name_of, nodes, stats};
use crate::pending::{Pending, Remember, limit, seconds};
use crate::process;
use crate::setup::Setup;
use crate::subscription::{BlockingEvents, Subscription};
use crate::words::{event_kinds, value};

/// Base class of `seafoam.Cluster` and `seafoam.blocking.Cluster`: the constructor, and every call
/// that does not wait.
#[pyclass(subclass, frozen, module = "seafoam._native")]
pub(crate) struct ClusterBase {
    setup: Setup,
    /// How a program starts this class, for error messages.
    way_to_start: String,
    /// Whether a start is in progress or has succeeded.
    begun: AtomicBool,
    /// Whether the cluster was closed during its start. It then closes as soon as the start
    /// completes.
    close_after_start: AtomicBool,
    is_for_workers: AtomicBool,
    running: OnceLock<Cluster>,
}

impl ClusterBase {
    pub(crate) fn cluster(&self) -> PyResult<&Cluster> {
        self.running.get().ok_or_else(|| {
            let text = format!("the cluster was not started: {}", self.way_to_start);
            failure(ErrorCode::Closed, text)
        })
    }

    fn subscribe(
        &self,
        py: Python<'_>,
        kinds: Option<&Kinds<'_>>,
        capacity: Option<usize>,
        initial: bool,
    ) -> PyResult<Events> {
        let options = EventOptions { kinds: event_kinds(kinds)?, capacity, initial };
        let events = match self.running.get() {
            Some(cluster) => cluster.events(options),
            None => self.setup.prepared(py)?.events(options),
        };
        events.map_err(raise)
    }

    /// Calls a method of the engine and converts its error.
    pub(crate) fn call<T>(&self, call: impl FnOnce(&Cluster) -> seafoam::Result<T>) -> PyResult<T> {
        call(self.cluster()?).map_err(raise)
    }
}

/// One attempt to start. If it fails or is cancelled, another attempt is possible.
struct Start {
    cluster: Py<ClusterBase>,
    failed: AtomicBool,
}

impl Start {
    /// Stores and registers the started cluster, or closes it if the application has closed it
    /// meanwhile.
    fn done(&self, py: Python<'_>, started: seafoam::Result<Cluster>) -> PyResult<Py<PyAny>> {
        let base = self.cluster.get();
        let cluster = started.map_err(|error| {
            self.failed.store(true, Ordering::Release);
            raise(error)
        })?;
        let _ = base.running.set(cluster.clone()); // `begun` ensures that this is set once
        base.setup.discard(); // the cluster now owns its subscriptions
        if base.close_after_start.load(Ordering::Acquire) {
            drop(py.detach(|| cluster.close())); // no caller waits for this close
            let text = "the cluster was closed while it started";
            return Err(failure(ErrorCode::Closed, text));
        }
        if base.is_for_workers.load(Ordering::Acquire) {
            cluster.set_leaves_at_exit(); // the master of uWSGI calls `exit` without ending the interpreter
        }
        process::register(cluster);
        Ok(py.None())
    }
}

impl Drop for Start {
    fn drop(&mut self) {
        let base = self.cluster.get();
        // The start has failed or was cancelled, so allow another attempt.
        if base.running.get().is_none() {
            if !self.failed.load(Ordering::Acquire) {
                base.setup.discard(); // cancelled, but the engine still uses the setup
            }
            base.close_after_start.store(false, Ordering::Release);
            base.begun.store(false, Ordering::Release);
        }
    }
}

#[pymethods]
impl ClusterBase {
    /// How a program starts this class, for error messages. The Python classes override it.
    #[classattr]
    const _WAY_TO_START: &'static str = "call start()";

    #[new]
    #[classmethod]
    #[pyo3(signature = (*args, **config), text_signature = "(**config)")]
    fn new(
        class: &Bound<'_, PyType>,
        args: &Bound<'_, PyTuple>,
        config: Option<&Bound<'_, PyDict>>,
    ) -> PyResult<Self> {
        Ok(Self {
            setup: Setup::new(args, config)?,
            way_to_start: class.getattr("_WAY_TO_START")?.extract()?,
            begun: AtomicBool::new(false),
            close_after_start: AtomicBool::new(false),
            is_for_workers: AtomicBool::new(false),
            running: OnceLock::new(),
        })
    }

    #[pyo3(signature = (**config))]
    fn __init__(&self, py: Python<'_>, config: Option<&Bound<'_, PyDict>>) -> PyResult<()> {
        self.setup.configure(py, config)
    }

    /// Checks the settings of a later call of `shared`. The error shows values as Python does.
    #[allow(clippy::needless_pass_by_value)] // PyO3 creates an owned list
    fn _check_shared(&self, given: &Bound<'_, PyDict>, others: Vec<String>) -> PyResult<()> {
        let wanted = crate::config::config(Some(given))?;
        let quoted = |error: Error| Error::new(error.code(), error.message().replace('"', "'"));
        self.call(|cluster| cluster.check_shared(&wanted, &others).map_err(quoted))
    }

    /// Selects the default ports for the workers of a server, and leaves at exit. Call this before the start.
    fn _for_workers(&self) {
        self.setup.set_for_workers();
        self.is_for_workers.store(true, Ordering::Release);
    }

    /// Starts the node, which joins the cluster in the background.
    fn _start(slf: Bound<'_, Self>) -> PyResult<Pending> {
        let py = slf.py();
        let this = slf.get();
        let prepared = this.setup.prepared(py)?;
        if this.begun.swap(true, Ordering::AcqRel) {
            let text = "the cluster was started before: make a new one to start again";
            return Err(failure(ErrorCode::Busy, text));
        }
        let pending = py.detach(|| prepared.start());
        let start = Start { cluster: slf.unbind(), failed: AtomicBool::new(false) };
        Ok(Pending::of_result(pending, move |py, started| start.done(py, started)))
    }

    /// Makes this object, which has not started, a second handle of a running cluster.
    fn _attach(&self, other: &Self) -> PyResult<()> {
        let cluster = other.cluster()?;
        if !self.begun.swap(true, Ordering::AcqRel) {
            let _ = self.running.set(cluster.clone()); // `begun` ensures that this is set once
        }
        Ok(())
    }

    fn _ready(
        &self,
        min_members: Option<usize>,
        valid: bool,
        timeout: Option<f64>,
    ) -> PyResult<Pending> {
        let timeout = seconds(timeout)?;
        let cluster = self.cluster()?;
        let pending = match min_members {
            Some(min_members) => cluster.ready(min_members, valid, timeout),
            None => cluster.settled_with(valid, timeout),
        };
        Ok(Pending::nothing(pending))
    }

    fn _leave(&self, timeout: Option<f64>) -> PyResult<Pending> {
        let timeout = seconds(timeout)?;
        Ok(Pending::nothing(self.cluster()?.leave(timeout)))
    }

    /// Raises if the last leave has not delivered messages, and no earlier call has reported that.
    fn _check_delivery(&self) -> PyResult<()> {
        self.running.get().map_or(Ok(()), Cluster::check_delivery).map_err(raise)
    }

    /// Returns None if the cluster is not running. If a start is in progress, the cluster closes
    /// when the start completes.
    fn _close(&self, py: Python<'_>, aborts: bool) -> Option<Pending> {
        if self.begun.load(Ordering::Acquire) {
            self.close_after_start.store(true, Ordering::Release);
        }
        let cluster = self.running.get()?;
        let closing = py.detach(|| if aborts { cluster.abort() } else { cluster.close() });
        process::forget_stopped();
        Some(Pending::nothing(closing))
    }

    #[allow(clippy::needless_pass_by_value)] // PyO3 creates an owned list
    fn _join(&self, addresses: Vec<String>, timeout: Option<f64>) -> PyResult<Pending> {
        let timeout = seconds(timeout)?;
        Ok(Pending::new(self.cluster()?.join(&addresses, timeout), Joined))
    }

    /// Waits until this node leads in a term higher than `after_term`, and returns the lease. Raises `timeout` if
    /// the caller was too late for that tenure.
    fn _elected(&self, after_term: u64) -> PyResult<Pending> {
        Ok(Pending::new(self.cluster()?.elected_or_late(after_term), Lease))
    }

    fn _deposed(&self, term: u64) -> PyResult<Pending> {
        Ok(Pending::nothing(self.cluster()?.deposed(term)))
    }

    fn _end_tenure(&self, term: u64, was_working: bool) -> PyResult<Pending> {
        Ok(Pending::nothing(self.cluster()?.end_tenure(None, term, was_working)))
    }

    fn _work_waits(&self, job: Option<&str>, term: u64) {
        if let Some(cluster) = self.running.get() {
            cluster.work_waits(job, term);
        }
    }

    fn _work_returned(&self, term: u64) {
        if let Some(cluster) = self.running.get() {
            cluster.work_returned(None, term);
        }
    }

    fn _job(&self, name: &str) -> PyResult<NativeJob> {
        self.call(|cluster| NativeJob::new(cluster, name))
    }

    fn _claim(&self, name: &str, remember: Remember, timeout: Option<f64>) -> PyResult<Pending> {
        let remember = remember.span()?;
        Ok(Pending::of(self.cluster()?.claim_with(name, remember, Some(seconds(timeout)?))))
    }

    fn _keyring(&self) -> PyResult<NativeKeyring> {
        Ok(NativeKeyring(self.cluster()?.keyring()))
    }

    fn _caches(&self, first: &str) -> PyResult<NativeCaches> {
        self.call(|cluster| CacheLink::open(cluster, first)).map(NativeCaches)
    }

    fn _group(
        &self,
        name: &str,
        shares_state: bool,
        reads: bool,
        weight: u8,
    ) -> PyResult<NativeGroup> {
        check_role(shares_state, reads, weight)?;
        let group = self.call(|cluster| match reads {
            true => cluster.group_with_weight(name, GroupOptions { shares_state }, weight),
            false => cluster.group_for_sending(name),
        });
        group.map(NativeGroup::new)
    }

    fn _group_with_all_subjects(&self, name: &str) -> PyResult<NativeGroup> {
        self.call(|cluster| cluster.group_with_all_subjects(name)).map(NativeGroup::new)
    }

    fn _broadcast_with_receipt(
        &self,
        bytes: &Payload<'_>,
        timeout: Option<f64>,
    ) -> PyResult<Pending> {
        let (payload, timeout) = (bytes_of("bytes", bytes)?, seconds(timeout)?);
        Ok(Pending::new(self.cluster()?.broadcast_with_receipt(&payload, timeout), Receipt))
    }

    /// Returns the numbers of these event kinds, or None for all kinds.
    #[staticmethod]
    fn _kinds(kinds: Option<&Kinds<'_>>) -> PyResult<Option<Vec<u8>>> {
        if kinds.is_none() {
            return Ok(None);
        }
        let wanted = event_kinds(kinds)?;
        // Each set contains `lagged`, but it must stay known whether the application has selected it.
        let is_selected = |kind: &&EventKind| {
            wanted.contains(**kind) && (**kind != EventKind::Lagged || wanted.selects_lagged())
        };
        Ok(Some(EventKind::ALL.iter().filter(is_selected).map(|kind| kind.number()).collect()))
    }

    fn _subscribe(
        &self,
        py: Python<'_>,
        kinds: Option<&Kinds<'_>>,
        capacity: Option<usize>,
        initial: bool,
    ) -> PyResult<Subscription> {
        Ok(Subscription::new(self.subscribe(py, kinds, capacity, initial)?))
    }

    fn _subscribe_blocking(
        &self,
        py: Python<'_>,
        kinds: Option<&Kinds<'_>>,
        capacity: Option<usize>,
        initial: bool,
        timeout: Option<f64>,
    ) -> PyResult<BlockingEvents> {
        let timeout = limit(timeout)?;
        Ok(BlockingEvents::new(self.subscribe(py, kinds, capacity, initial)?, timeout))
    }

    /// Returns what reads the log lines of this cluster.
    fn _log_reader(&self, py: Python<'_>) -> PyResult<LogReader> {
        let lines = match self.running.get() {
            Some(cluster) => cluster.log_lines(),
            None => self.setup.prepared(py)?.log_lines(),
        };
        LogReader::of(lines.map_err(raise)?)
    }

    /// Returns the cluster's own logger, or None.
    fn _own_logger(&self, py: Python<'_>) -> Option<Py<PyAny>> {
        self.setup.logger(py)
    }

    /// Returns the function that receives the exceptions of callbacks, or None.
    fn _on_callback_error(&self, py: Python<'_>) -> Option<Py<PyAny>> {
        self.setup.on_callback_error(py)
    }

    fn _set_own_logger(&self, logger: Option<Bound<'_, PyAny>>) -> PyResult<()> {
        self.setup.set_logger(logger)
    }

    /// Returns whether the cluster was started, even if it has been closed since.
    fn _is_started(&self) -> bool {
        self.running.get().is_some()
    }

    /// Return whether the cluster is closed, by the application or by itself.
    ///
    /// In a forked child process, the cluster of the parent counts as closed.
    ///
    /// Note: The result is false before the start.
    fn is_closed(&self) -> bool {
        self.running.get().is_some_and(Cluster::is_closed)
    }

    // Wrappers: generated by `make bless`.
    /// Return every node in the member table, sorted by name.
    ///
    /// A node that has left stays in the table for 60 s. A dead node stays for
    /// `forget_dead_after_seconds`, or forever if that setting is 0.
    fn all_nodes(&self) -> PyResult<Vec<Node>> {
        self.call(Cluster::all_nodes).map(nodes)
    }

    /// Return the alive and suspected nodes, including this one, sorted by name.
    fn healthy_nodes(&self) -> PyResult<Vec<Node>> {
        self.call(Cluster::healthy_nodes).map(nodes)
    }

    /// Add a node by its address, and contact it until it responds.
    ///
    /// The address is `host`, `host:port` or `[v6]:port`. The default port is the `listen_port` of
    /// this node, or 9999 if that setting is 0.
    ///
    /// The call returns the node immediately. Until the node responds, its status is UNKNOWN and
    /// its address serves as its name. When the node responds, the application receives a
    /// NodeEvent.
    ///
    /// Raises `invalid_address`; `busy` if the member table is full.
    fn add_node(&self, address: &str) -> PyResult<Node> {
        self.call(|cluster| cluster.add_node(address)).map(Node)
    }

    /// Remove a node from this node's member table only, and return it.
    ///
    /// The removed node returns to the table if a packet arrives directly from it, but not if other
    /// members gossip about it. The call emits no event, so if the application builds its own
    /// member list from events, that list still contains the node.
    ///
    /// The argument `node` is a name, an address or a Node.
    ///
    /// Raises `unknown_node`; `invalid_address` for the local node.
    fn remove_node(&self, node: &NodeArgument<'_>) -> PyResult<Node> {
        let node = name_of(node)?;
        self.call(|cluster| cluster.remove_node(&node)).map(Node)
    }

    /// Remove a member that is dead or has left from all tables, and return it.
    ///
    /// Members that are unreachable during the call remove the member too, if they become reachable
    /// again within 24 hours. Gossip does not bring the removed member back, but if its process
    /// still runs or starts again, it joins as usual.
    ///
    /// The argument `node` is a name, an address or a Node.
    ///
    /// Raises `unknown_node`; `invalid_config` if the member is alive or suspected.
    fn forget(&self, node: &NodeArgument<'_>) -> PyResult<Node> {
        let node = name_of(node)?;
        self.call(|cluster| cluster.forget(&node)).map(Node)
    }

    fn _ping_node(&self, node: &NodeArgument<'_>) -> PyResult<Pending> {
        let node = name_of(node)?;
        Ok(Pending::of(self.cluster()?.ping_node(&node)))
    }

    /// Set the local timestamp of a node to the current time.
    ///
    /// The argument `node` is a name, an address or a Node.
    ///
    /// Raises `unknown_node`.
    fn touch_node(&self, node: &NodeArgument<'_>) -> PyResult<()> {
        let node = name_of(node)?;
        self.call(|cluster| cluster.touch_node(&node))
    }

    fn _resign(&self) -> PyResult<Pending> {
        Ok(Pending::nothing(self.cluster()?.resign()))
    }

    fn _transfer_leadership(&self, node: &NodeArgument<'_>) -> PyResult<Pending> {
        let node = name_of(node)?;
        Ok(Pending::nothing(self.cluster()?.transfer_leadership(&node)))
    }

    /// Set one tag of this node and leave the others as they are.
    ///
    /// This lets several libraries of an application each have their own tags.
    ///
    /// Raises `invalid_config` if the tag is not accepted, or if all tags together are too long
    /// (see `set_tags`). On failure, the tags are unchanged.
    fn set_tag(&self, name: &str, value: &TagValue<'_>) -> PyResult<()> {
        let value = tag_text(value)?;
        self.call(|cluster| cluster.set_tag(name, &value))
    }

    /// Remove one tag of this node, if it has one with this name.
    ///
    /// Raises `invalid_config` if the name is not a valid name for a tag.
    fn remove_tag(&self, name: &str) -> PyResult<()> {
        self.call(|cluster| cluster.remove_tag(name))
    }

    /// Set the metadata of this node: up to 512 bytes, which all members see.
    ///
    /// The bytes can be anything, such as JSON or a protobuf message. The members receive a
    /// NodeEvent, and find the bytes unchanged in the `Node` value that describes this node. An
    /// empty payload removes the metadata. If you configure the metadata with the setting `meta`
    /// instead, it arrives with the event that reports this node as alive, provided that all
    /// members have the same `max_datagram_bytes`.
    ///
    /// Metadata and tags together can take up to 816 bytes. Each tag takes the length of its name
    /// and value, plus 4 bytes. Metadata takes its length plus 6 bytes, and its length counts a
    /// third more if it is not UTF-8. In the worst case, the metadata therefore leaves 127 bytes
    /// for tags.
    ///
    /// Raises `payload_too_large`. On failure, the metadata is unchanged.
    fn set_meta(&self, bytes: &Payload<'_>) -> PyResult<()> {
        let bytes = bytes_of("bytes", bytes)?;
        self.call(|cluster| cluster.set_meta(&bytes))
    }

    fn _send(&self, node: &NodeArgument<'_>, bytes: &Payload<'_>) -> PyResult<Pending> {
        let node = name_of(node)?;
        let bytes = bytes_of("bytes", bytes)?;
        Ok(Pending::nothing(self.cluster()?.send(&node, &bytes)))
    }

    // End of wrappers.

    /// Return this node.
    fn local_node(&self) -> PyResult<Node> {
        self.call(Cluster::local_node).map(Node)
    }

    /// Return the node with this name or address.
    ///
    /// Returns None if the member table has no such node.
    fn node(&self, name: &NodeArgument<'_>) -> PyResult<Option<Node>> {
        let name = name_of(name)?;
        Ok(self.call(|cluster| cluster.node(&name))?.map(Node))
    }

    /// Report the status of another member to the cluster.
    ///
    /// If you report DEAD or SUSPECTED, the member becomes suspected, and can refute that by
    /// showing that it still runs. If you report ALIVE, this node probes the member. Only the
    /// member itself can change its `rank` and `datacenter`.
    ///
    /// The argument `node` is a name, an address or a Node.
    ///
    /// Raises `unknown_node`; `invalid_config` for the local node, or for a status other than those
    /// three; `invalid_config` if `rank` or `datacenter` is given.
    #[pyo3(signature = (node, status, rank = None, datacenter = None))]
    fn update_node_status(
        &self,
        node: &NodeArgument<'_>,
        status: &StatusArgument<'_>,
        rank: Option<&RankArgument<'_>>,
        datacenter: Option<u8>,
    ) -> PyResult<()> {
        let name = name_of(node)?;
        let status = value("status", status)?;
        let rank = rank.map(|rank| value("rank", rank)).transpose()?;
        self.call(|cluster| cluster.update_node_status(&name, status, rank, datacenter))
    }

    /// Send a short payload to every other healthy member, and return its label.
    ///
    /// The label identifies the broadcast. It has the form `ip:port:index`, and is unique until
    /// this node restarts. The call does not wait for the network. A new node queues the broadcast
    /// until it has found its cluster.
    ///
    /// Each member receives the broadcast at most once, as a BroadcastEvent. Members that join
    /// later do not receive it. Broadcasts can arrive out of order; the index in the event shows
    /// the order in which they were sent.
    ///
    /// Broadcasts are meant for short notices, up to about a hundred per second. For longer or more
    /// frequent payloads, use `send` or `group`.
    ///
    /// Raises `payload_too_large` if the payload exceeds `max_broadcast_bytes` (256 by default,
    /// 1024 at most); `busy` if the queue is full. On failure, nothing was sent.
    fn broadcast(&self, bytes: &Payload<'_>) -> PyResult<String> {
        let payload = bytes_of("bytes", bytes)?;
        self.call(|cluster| cluster.broadcast(&payload))
    }

    /// Return the leader that was last announced.
    ///
    /// The result can be out of date. To make sure that only one node acts, check `is_leader` on
    /// the leader itself. Also send the term of the leader's lease (its fencing token) with each
    /// write, so that your database can reject writes with a lower term.
    ///
    /// Returns None if no leader is known.
    fn leader(&self) -> PyResult<Option<Node>> {
        Ok(self.call(Cluster::leader)?.map(Node))
    }

    /// Return whether this node leads at this instant.
    ///
    /// With `job`, the call returns whether this node leads the job with that name. Each call
    /// compares the lease with the clock, but the process can be paused right after the call, and
    /// lose the lease meanwhile. To let your database reject the writes of a former leader, send
    /// the term (the fencing token) from `lease` with each write. The result is false if the
    /// cluster is not running.
    ///
    /// Raises `invalid_config` if `job` is not an accepted name.
    #[pyo3(signature = (*, job = None))]
    fn is_leader(&self, job: Option<&str>) -> PyResult<bool> {
        let Some(cluster) = self.running.get() else { return Ok(false) };
        match job.map(|name| cluster.job(name)) {
            None => Ok(cluster.is_leader()),
            Some(Ok(job)) => Ok(job.is_leader()),
            Some(Err(_)) if cluster.is_closed() => Ok(false),
            Some(Err(error)) => Err(raise(error)),
        }
    }

    /// Return the lease of this node at this instant, with its term.
    ///
    /// With `job`, the call returns this node's lease for the job with that name.
    ///
    /// Returns None if this node does not lead.
    ///
    /// Raises `invalid_config` if `job` is not an accepted name.
    #[pyo3(signature = (*, job = None))]
    fn lease(&self, job: Option<&str>) -> PyResult<Option<Lease>> {
        let lease = self.call(|cluster| match job {
            None => cluster.lease(),
            Some(name) => cluster.job(name)?.lease(),
        })?;
        Ok(lease.map(Lease))
    }

    /// Return the state of the quorum: which voters are present, missing and needed.
    ///
    /// During a network partition, the result describes the side that this node is on. A
    /// ValidityEvent reports each change.
    fn validity(&self) -> PyResult<Validity> {
        self.call(Cluster::validity).map(Validity)
    }

    /// Return whether this node's side of a partition has a quorum at this instant.
    ///
    /// Each call reads the clock, so the result is correct even after the process was paused. With
    /// an arbiter (`arbiter`), the result is true while a member on this node's side is the leader.
    /// With neither an arbiter nor a voter list (`lighthouses`), the result can be true only if
    /// `validity_rule` is set to a number. The result is false if the cluster is not running.
    ///
    /// The result is only this node's view, so checking it does not prevent two nodes from acting
    /// at the same time. To prevent that, use the leader's `lease` and its term (the fencing
    /// token).
    fn is_valid(&self) -> bool {
        self.running.get().is_some_and(Cluster::is_valid)
    }

    /// Return the maps that this node has opened, sorted by name.
    fn maps(&self) -> PyResult<Vec<MapInfo>> {
        Ok(self.call(Cluster::maps)?.into_iter().map(MapInfo).collect())
    }

    /// Return the counters and gauges of this node.
    ///
    /// Counters start at 0 when the cluster starts. Gauges have their current value. The page
    /// `/metrics` of the admin endpoint describes each counter and gauge.
    ///
    /// Note: The result is a dict of str to int.
    fn stats<'py>(&self, py: Python<'py>) -> PyResult<Stats<'py>> {
        stats(py, &self.call(Cluster::stats)?)
    }

    /// Replace the tags of this node, which all members see.
    ///
    /// A NodeEvent reports the change to the members. All tags together can take up to 512 bytes
    /// when they are written as `k=v,k=v`. The name of a tag must not be empty or contain `=` or a
    /// comma. A value must not contain a comma.
    ///
    /// Note: `tags` is a mapping. A value that is an int becomes text.
    ///
    /// Raises `invalid_config` if the tags are not accepted. On failure, the tags are unchanged.
    fn set_tags(&self, tags: &TagsArgument<'_>) -> PyResult<()> {
        let tags = tags_of(Some(tags))?;
        self.call(|cluster| cluster.set_tags(&tags))
    }

    /// Explain why this node regards another one as suspected or dead.
    ///
    /// The argument `node` is a name, an address or a Node.
    ///
    /// Raises `unknown_node`.
    fn why(&self, node: &NodeArgument<'_>) -> PyResult<Why> {
        let name = name_of(node)?;
        self.call(|cluster| cluster.why(&name)).map(Why)
    }

    /// Return the healthy member that owns a key, by rendezvous hashing.
    ///
    /// Nodes that see the same members get the same owner, in every language. Only members that
    /// have all of the given tags are considered.
    ///
    /// Returns None if there is no such member, or if this node has left, waits for its name, or
    /// has not found its cluster yet.
    #[pyo3(signature = (key, tags = None))]
    fn owner(&self, key: &Payload<'_>, tags: Option<&TagsArgument<'_>>) -> PyResult<Option<Node>> {
        let (key, tags) = (bytes_of("key", key)?, tags_of(tags)?);
        Ok(self.call(|cluster| cluster.owner(&key, &tags))?.map(Node))
    }

    /// Return the first `count` owners of a key, in order of preference.
    ///
    /// The list is shorter if there are not enough members, and empty if this node has left, waits
    /// for its name, or has not found its cluster yet. Its first entry is the member that `owner`
    /// returns, and the tags select members in the same way as in that call.
    #[pyo3(signature = (key, count, tags = None))]
    fn owners(
        &self,
        key: &Payload<'_>,
        count: usize,
        tags: Option<&TagsArgument<'_>>,
    ) -> PyResult<Vec<Node>> {
        let (key, tags) = (bytes_of("key", key)?, tags_of(tags)?);
        self.call(|cluster| cluster.owners(&key, count, &tags)).map(nodes)
    }

    /// Return the current value of a configuration key.
    ///
    /// For the setting `keys`, the result describes the encryption keys without revealing them.
    ///
    /// Raises `invalid_config` if there is no such key.
    fn get(&self, key: &str) -> PyResult<String> {
        self.call(|cluster| cluster.get(key))
    }

    /// Return the current value of every configuration key as text, in a dict.
    fn settings(&self) -> PyResult<BTreeMap<&'static str, String>> {
        self.call(|cluster| texts(&cluster.settings()?))
    }

    /// Change a configuration key that is not fixed at start.
    ///
    /// Raises `invalid_config` if the key is unknown or fixed at start, or if the value is not
    /// accepted. On failure, the configuration is unchanged.
    fn set(&self, key: &str, value: &Bound<'_, PyAny>) -> PyResult<()> {
        let text = text(key, value)?;
        self.call(|cluster| cluster.set(key, &text))
    }

    fn __repr__(slf: &Bound<'_, Self>) -> PyResult<String> {
        let class = slf.get_type();
        let state = match slf.get().running.get() {
            None => "not started".to_owned(),
            Some(cluster) if cluster.is_closed() => "closed".to_owned(),
            Some(cluster) => cluster
                .local_node()
                .map_or_else(|error| error.to_string(), |node| node.name.to_string()),
        };
        Ok(format!("<{} {state}>", class.fully_qualified_name()?))
    }
}
