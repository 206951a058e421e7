//! The native part of `seafoam.sim`, simulated clusters in virtual time. Each method converts its
//! arguments, calls [`seafoam_sim::Cluster`] and converts the result. The rest is in `sim.py`.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use pyo3::IntoPyObjectExt;
use pyo3::exceptions::{PyBaseException, PyValueError};
use pyo3::prelude::*;
use pyo3::types::PyDict;
use seafoam::{Config, require_remember};
use seafoam_sim::cluster::{Ticket, WorkQuery, describe};
use seafoam_sim::{Cluster, Options};

use crate::arguments::{Kinds, Payload, StatusArgument, TagsArgument};
use crate::config::{bytes_of, config, tags_of, text, texts};
use crate::error::raise;
use crate::event::{EventObject, of_cluster};
use crate::node::{Lease, Node, Stats, Validity, Why, nodes, stats};
use crate::pending::Remember;
use crate::process::lock;
use crate::sim_work::rows;
use crate::words::{event_kinds, value};

/// Number of simulation steps, some milliseconds of work, before signals are checked and other
/// Python threads can run.
const STEPS: usize = 2000;
/// Longest accepted time span, and latest time since the start, in seconds: about 31 years.
const LONGEST_SECONDS: f64 = 1e9;

/// A simulated cluster. The lock is held for one call, and never while a thread attaches to the
/// interpreter or detaches from it.
#[pyclass(frozen, module = "seafoam._native")]
pub(crate) struct SimCluster(Mutex<Cluster>);

impl SimCluster {
    fn with<T>(&self, call: impl FnOnce(&mut Cluster) -> T) -> T {
        call(&mut lock(&self.0))
    }

    /// Calls the simulator and converts its error.
    pub(crate) fn call<T>(
        &self,
        call: impl FnOnce(&mut Cluster) -> seafoam::Result<T>,
    ) -> PyResult<T> {
        self.with(call).map_err(raise)
    }
}

/// Converts seconds of virtual time.
pub(crate) fn span(label: &str, seconds: f64) -> PyResult<Duration> {
    if (0.0..=LONGEST_SECONDS).contains(&seconds) {
        return Ok(Duration::from_secs_f64(seconds));
    }
    let text = format!("{label} = {seconds} is refused: it takes 0 to {LONGEST_SECONDS} seconds");
    Err(PyValueError::new_err(text))
}

/// Converts a share from 0 to 1 to thousandths.
fn permille(label: &str, share: f64) -> PyResult<u64> {
    let permille = (share * 1000.0).round();
    if (0.0..=1000.0).contains(&permille) {
        #[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)] // 0 to 1000
        return Ok(permille as u64);
    }
    let text = format!("{label} = {share} is refused: it takes a share from 0 to 1");
    Err(PyValueError::new_err(text))
}

#[pymethods]
impl SimCluster {
    #[new]
    fn new(
        names: Vec<String>,
        lighthouses: Vec<String>,
        seed: u64,
        config: Option<&Bound<'_, PyDict>>,
        own: BTreeMap<String, Bound<'_, PyDict>>,
        disks: bool,
    ) -> PyResult<Self> {
        let common = self::config(config)?;
        let mut options =
            Options::named(names).lighthouses_named(lighthouses).seed(seed).config(common);
        for (name, config) in own {
            options = options.node(name, self::config(Some(&config))?);
        }
        if disks {
            options = options.disks();
        }
        let cluster = Cluster::start(options).map_err(raise)?;
        Ok(Self(Mutex::new(cluster)))
    }

    fn add(&self, name: &str, config: Option<&Bound<'_, PyDict>>) -> PyResult<()> {
        let config = optional_config(config)?;
        self.call(|cluster| cluster.add(name, config.as_ref()))
    }

    fn restart(&self, node: &str, config: Option<&Bound<'_, PyDict>>) -> PyResult<()> {
        let config = optional_config(config)?;
        self.call(|cluster| cluster.restart(node, config.as_ref()))
    }

    // Time

    fn now(&self) -> f64 {
        self.with(|cluster| cluster.now().as_secs_f64())
    }

    /// Advances the clock. Checks for Ctrl-C and lets other threads run every few milliseconds.
    fn advance(&self, py: Python<'_>, seconds: f64) -> PyResult<()> {
        let left = span("seconds", seconds)?;
        let end = self.with(|cluster| cluster.now()) + left;
        loop {
            let has_time_left =
                py.detach(|| self.with(|cluster| (0..STEPS).all(|_| cluster.step(end))));
            py.check_signals()?;
            if !has_time_left {
                return Ok(());
            }
        }
    }

    /// Advances the clock to the next event of the simulation, at most to `end`, in seconds since
    /// the start. Returns whether time is left before `end`.
    fn step(&self, py: Python<'_>, end: f64) -> PyResult<bool> {
        let end = span("end", end)?;
        Ok(py.detach(|| self.with(|cluster| cluster.step(end))))
    }

    fn is_settled(&self) -> bool {
        self.with(|cluster| cluster.is_settled())
    }

    /// Returns the exception for a condition that was not met in time.
    fn timed_out(&self, py: Python<'_>, what: &str, seconds: f64) -> PyResult<Py<PyBaseException>> {
        let timeout = span("timeout", seconds)?;
        Ok(raise(self.with(|cluster| cluster.timed_out(what, timeout))).into_value(py))
    }

    // Nodes and events

    fn names(&self) -> Vec<String> {
        self.with(|cluster| cluster.names().map(str::to_owned).collect())
    }

    fn running(&self) -> Vec<String> {
        self.with(|cluster| cluster.running().map(str::to_owned).collect())
    }

    fn is_running(&self, node: &str) -> PyResult<bool> {
        self.call(|cluster| cluster.is_running(node))
    }

    fn leading(&self) -> Option<String> {
        self.with(|cluster| cluster.leader().map(str::to_owned))
    }

    fn events(
        &self,
        py: Python<'_>,
        node: &str,
        kinds: Option<&Kinds<'_>>,
        since: f64,
    ) -> PyResult<Vec<EventObject>> {
        let (kinds, since) = (event_kinds(kinds)?, span("since", since)?);
        let events = self.call(|cluster| cluster.events(node, kinds, since))?;
        events.into_iter().map(|event| of_cluster(py, Arc::new(event))).collect()
    }

    /// Returns the time, the node name and the event of everything that was seen at or after
    /// `since`.
    fn timeline(
        &self,
        py: Python<'_>,
        kinds: Option<&Kinds<'_>>,
        since: f64,
    ) -> PyResult<Vec<(f64, String, EventObject)>> {
        let (kinds, since) = (event_kinds(kinds)?, span("since", since)?);
        let seen = self.with(|cluster| {
            let seen = cluster.timeline().map(|seen| (cluster.moment(seen), seen));
            let wanted = seen
                .filter(|(at, seen)| *at >= since && kinds.contains(seen.event.kind()))
                .map(|(at, seen)| (at, cluster.name(seen.by).to_owned(), seen.event.clone()));
            wanted.collect::<Vec<_>>()
        });
        seen.into_iter()
            .map(|(at, name, event)| Ok((at.as_secs_f64(), name, of_cluster(py, Arc::new(event))?)))
            .collect()
    }

    /// Returns the last events as text, one line for each.
    fn lines(&self, count: usize) -> Vec<String> {
        self.with(|cluster| {
            let mut lines: Vec<_> = cluster
                .timeline()
                .rev()
                .take(count)
                .map(|seen| {
                    let at = cluster.moment(seen).as_secs_f64();
                    format!("{at:.3} s  {}  {}", cluster.name(seen.by), describe(&seen.event))
                })
                .collect();
            lines.reverse();
            lines
        })
    }

    fn fingerprint(&self) -> u64 {
        self.with(|cluster| cluster.fingerprint())
    }

    fn work(&self, py: Python<'_>, name: Option<&str>) -> PyResult<Py<PyAny>> {
        rows(&self.with(|cluster| cluster.work_report(name))).into_py_any(py)
    }

    fn survey_work(
        &self,
        node: &str,
        name: Option<&str>,
        limit: usize,
        timeout: f64,
    ) -> PyResult<SimTicket> {
        let (query, timeout) =
            (WorkQuery { name: name.map(Into::into), limit }, span("timeout", timeout)?);
        self.call(|cluster| cluster.survey_work(node, query, timeout)).map(SimTicket)
    }

    fn surveyed_work(&self, py: Python<'_>, ticket: &SimTicket) -> PyResult<Py<PyAny>> {
        let report = self.with(|cluster| cluster.surveyed_work(ticket.0).cloned());
        report.as_ref().map(rows).into_py_any(py)
    }

    fn log(&self, node: &str) -> PyResult<Vec<String>> {
        let line = |(level, text): (seafoam::LogLevel, &str)| format!("{level}: {text}");
        self.call(|cluster| Ok(cluster.log(node)?.into_iter().map(line).collect()))
    }

    // Jobs

    fn want_job(&self, node: &str, job: &str, wants: bool) -> PyResult<()> {
        self.call(|cluster| cluster.want_job(node, job, wants))
    }

    fn job_term(&self, node: &str, job: &str) -> PyResult<Option<u64>> {
        self.call(|cluster| cluster.job_term(node, job))
    }

    fn job_holder(&self, job: &str) -> Option<String> {
        self.with(|cluster| cluster.job_holder(job).map(str::to_owned))
    }

    fn resign_job(&self, node: &str, job: &str) -> PyResult<()> {
        self.call(|cluster| cluster.resign_job(node, job))
    }

    // Claims

    fn claim(
        &self,
        node: &str,
        name: &str,
        remember: Remember,
        timeout: f64,
    ) -> PyResult<SimTicket> {
        let remember = Some(require_remember(remember.span()?).map_err(raise)?);
        let timeout = Some(span("timeout", timeout)?);
        self.call(|cluster| cluster.claim_with(node, name, remember, timeout)).map(SimTicket)
    }

    fn claimed(&self, ticket: &SimTicket) -> PyResult<Option<bool>> {
        self.call(|cluster| cluster.claimed(ticket.0).transpose())
    }

    // Faults

    #[allow(clippy::needless_pass_by_value)] // PyO3 creates owned lists
    fn cut(&self, left: Vec<String>, right: Vec<String>, one_way: bool) -> PyResult<()> {
        self.call(|cluster| match one_way {
            true => cluster.cut_one_way(&left, &right),
            false => cluster.cut(&left, &right),
        })
    }

    fn heal(&self) {
        self.with(Cluster::heal);
    }

    fn crash(&self, node: &str) -> PyResult<()> {
        self.call(|cluster| cluster.crash(node))
    }

    fn vanish(&self, node: &str) -> PyResult<()> {
        self.call(|cluster| cluster.vanish(node))
    }

    fn pause(&self, node: &str, seconds: f64) -> PyResult<()> {
        let span = span("seconds", seconds)?;
        self.call(|cluster| cluster.pause(node, span))
    }

    fn set_loss(&self, datagrams: f64, streams: f64) -> PyResult<()> {
        let (datagrams, streams) = (permille("loss", datagrams)?, permille("tcp_loss", streams)?);
        self.call(|cluster| cluster.set_loss(datagrams, streams))
    }

    fn set_delay(&self, least: f64, most: f64) -> PyResult<()> {
        let (least, most) = (span("delay", least)?, span("delay", most)?);
        self.call(|cluster| cluster.set_delay(least, most))
    }

    // Calls of one node

    fn all_nodes(&self, node: &str) -> PyResult<Vec<Node>> {
        self.call(|cluster| cluster.all_nodes(node)).map(nodes)
    }

    fn healthy_nodes(&self, node: &str) -> PyResult<Vec<Node>> {
        self.call(|cluster| cluster.healthy_nodes(node)).map(nodes)
    }

    fn owners(
        &self,
        node: &str,
        key: &Payload<'_>,
        count: usize,
        tags: Option<&TagsArgument<'_>>,
    ) -> PyResult<Vec<Node>> {
        let (key, tags) = (bytes_of("key", key)?, tags_of(tags)?);
        self.call(|cluster| cluster.owners(node, &key, count, &tags)).map(nodes)
    }

    fn node(&self, node: &str, other: &str) -> PyResult<Option<Node>> {
        Ok(self.call(|cluster| cluster.node(node, other))?.map(Node))
    }

    fn leader_of(&self, node: &str) -> PyResult<Option<Node>> {
        Ok(self.call(|cluster| cluster.leader_of(node))?.map(Node))
    }

    fn is_leader(&self, node: &str) -> PyResult<bool> {
        self.call(|cluster| cluster.is_leader(node))
    }

    fn lease(&self, node: &str) -> PyResult<Option<Lease>> {
        Ok(self.call(|cluster| cluster.lease(node))?.map(Lease))
    }

    fn validity(&self, node: &str) -> PyResult<Validity> {
        self.call(|cluster| cluster.validity(node)).map(Validity)
    }

    fn is_valid(&self, node: &str) -> PyResult<bool> {
        self.call(|cluster| cluster.is_valid(node))
    }

    fn why(&self, node: &str, other: &str) -> PyResult<Why> {
        self.call(|cluster| cluster.why(node, other)).map(Why)
    }

    fn stats<'py>(&self, py: Python<'py>, node: &str) -> PyResult<Stats<'py>> {
        stats(py, &self.call(|cluster| cluster.stats(node))?)
    }

    fn settings(&self, node: &str) -> PyResult<BTreeMap<&'static str, String>> {
        self.call(|cluster| texts(cluster.settings(node)?))
    }

    fn broadcast(&self, node: &str, bytes: &Payload<'_>) -> PyResult<String> {
        let payload = bytes_of("bytes", bytes)?;
        self.call(|cluster| cluster.broadcast(node, &payload))
    }

    fn send(&self, node: &str, to: &str, bytes: &Payload<'_>) -> PyResult<SimTicket> {
        let payload = bytes_of("bytes", bytes)?;
        self.call(|cluster| cluster.send(node, to, &payload)).map(SimTicket)
    }

    fn resign(&self, node: &str) -> PyResult<SimTicket> {
        self.call(|cluster| cluster.resign(node)).map(SimTicket)
    }

    fn transfer_leadership(&self, node: &str, to: &str) -> PyResult<SimTicket> {
        self.call(|cluster| cluster.transfer_leadership(node, to)).map(SimTicket)
    }

    /// Returns whether the call has completed. Raises its error if it failed.
    fn outcome(&self, ticket: &SimTicket) -> PyResult<bool> {
        Ok(self.call(|cluster| cluster.outcome(ticket.0).transpose())?.is_some())
    }

    fn leave(&self, node: &str) -> PyResult<()> {
        self.call(|cluster| cluster.leave(node))
    }

    fn update_node_status(
        &self,
        node: &str,
        other: &str,
        status: &StatusArgument<'_>,
    ) -> PyResult<()> {
        let status = value("status", status)?;
        self.call(|cluster| cluster.update_node_status(node, other, status))
    }

    fn forget(&self, node: &str, other: &str) -> PyResult<Node> {
        self.call(|cluster| cluster.forget(node, other)).map(Node)
    }

    fn set(&self, node: &str, key: &str, value: &Bound<'_, PyAny>) -> PyResult<()> {
        let text = text(key, value)?;
        self.call(|cluster| cluster.set(node, key, &text))
    }
}

fn optional_config(config: Option<&Bound<'_, PyDict>>) -> PyResult<Option<Config>> {
    config.map(|config| self::config(Some(config))).transpose()
}

/// A call of a simulated node that takes virtual time.
#[pyclass(frozen, module = "seafoam._native")]
pub(crate) struct SimTicket(pub(crate) Ticket);
