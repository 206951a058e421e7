//! Groups of simulated nodes. Each method converts its arguments, calls [`seafoam_sim::Cluster`] and
//! converts the result. The rest is in `sim.py`.

use std::sync::Arc;

use pyo3::prelude::*;
use seafoam_sim::cluster::Group;

use crate::config::bytes_of;
use crate::event::of_group;
use crate::group::{PresenceEntry, Receivers, check_role};
use crate::node::Node;
use crate::sim::{SimCluster, SimTicket, span};

/// The membership of a simulated node in a group.
#[pyclass(frozen, module = "seafoam._native")]
pub(crate) struct SimGroup {
    cluster: Py<SimCluster>,
    group: Group,
}

#[pymethods]
impl SimGroup {
    #[new]
    fn new(
        py: Python<'_>,
        cluster: Py<SimCluster>,
        node: &str,
        name: &str,
        shares_state: bool,
        reads: bool,
    ) -> PyResult<Self> {
        check_role(py, shares_state, reads)?;
        let joined = |own: &mut seafoam_sim::Cluster| {
            if reads {
                own.join_group(node, name, shares_state)
            } else {
                own.join_group_for_sending(node, name)
            }
        };
        let group = cluster.get().call(py, joined)?;
        Ok(Self { cluster, group })
    }

    fn members(&self, py: Python<'_>) -> PyResult<Vec<Node>> {
        let members = self.call(py, |cluster, group| cluster.group_members(group))?;
        Ok(members.into_iter().map(Node).collect())
    }

    fn events(&self, py: Python<'_>, since: f64) -> PyResult<Vec<Py<PyAny>>> {
        let since = span("since", since)?;
        let events = self.call(py, |cluster, group| Ok(cluster.group_events(group, since)))?;
        events.into_iter().map(|event| of_group(py, Arc::new(event))).collect()
    }

    fn work(&self, py: Python<'_>) -> PyResult<Vec<String>> {
        let keys = self.call(py, |cluster, group| Ok(cluster.work(group)))?;
        Ok(keys.iter().map(ToString::to_string).collect())
    }

    fn send(
        &self,
        py: Python<'_>,
        to: Option<&str>,
        bytes: &Bound<'_, PyAny>,
    ) -> PyResult<SimTicket> {
        let payload = bytes_of("bytes", bytes)?;
        self.call(py, |cluster, group| cluster.send_to_group(group, to, &payload)).map(SimTicket)
    }

    fn publish(
        &self,
        py: Python<'_>,
        bytes: &Bound<'_, PyAny>,
        to: Option<&Bound<'_, PyAny>>,
        subject: Option<&str>,
    ) -> PyResult<SimTicket> {
        let (to, payload) = (Receivers::parse(to, subject)?, bytes_of("bytes", bytes)?);
        let ticket = self.call(py, |cluster, group| match &to {
            Receivers::All => cluster.send_to_group(group, None, &payload),
            Receivers::Subscribers(subject) => cluster.publish_subject(group, subject, &payload),
            Receivers::Named(names) => {
                let names: Vec<_> = names.iter().map(String::as_str).collect();
                cluster.publish_to(group, &names, &payload)
            }
        });
        ticket.map(SimTicket)
    }

    fn entries(&self, py: Python<'_>, ticket: &SimTicket) -> PyResult<Vec<PresenceEntry>> {
        self.call(py, |cluster, _| {
            Ok(cluster.answers(ticket.0).iter().filter_map(PresenceEntry::of).collect())
        })
    }

    fn subscribe(&self, py: Python<'_>, subject: &str) -> PyResult<SimTicket> {
        self.call(py, |cluster, group| cluster.subscribe(group, subject)).map(SimTicket)
    }

    fn unsubscribe(&self, py: Python<'_>, subject: &str) -> PyResult<()> {
        self.call(py, |cluster, group| cluster.unsubscribe(group, subject))
    }

    fn announce(
        &self,
        py: Python<'_>,
        subject: &str,
        key: &str,
        value: &Bound<'_, PyAny>,
    ) -> PyResult<SimTicket> {
        let value = bytes_of("value", value)?;
        self.call(py, |cluster, group| cluster.announce(group, subject, key, &value)).map(SimTicket)
    }

    fn withdraw(&self, py: Python<'_>, subject: &str, key: &str) -> PyResult<()> {
        self.call(py, |cluster, group| cluster.withdraw(group, subject, key))
    }

    fn presence(&self, py: Python<'_>, subject: &str) -> PyResult<SimTicket> {
        self.call(py, |cluster, group| cluster.presence(group, subject)).map(SimTicket)
    }

    fn watch_presence(&self, py: Python<'_>, subject: &str) -> PyResult<()> {
        self.call(py, |cluster, group| cluster.watch_presence(group, subject))
    }

    fn unwatch_presence(&self, py: Python<'_>, subject: &str) -> PyResult<()> {
        self.call(py, |cluster, group| cluster.unwatch_presence(group, subject))
    }

    fn request_subject(
        &self,
        py: Python<'_>,
        subject: &str,
        bytes: &Bound<'_, PyAny>,
        timeout: f64,
    ) -> PyResult<SimTicket> {
        let bytes = bytes_of("bytes", bytes)?;
        let timeout = span("timeout", timeout)?;
        self.call(py, |cluster, group| cluster.request_subject(group, subject, &bytes, timeout))
            .map(SimTicket)
    }

    fn owner(&self, py: Python<'_>, key: &Bound<'_, PyAny>) -> PyResult<Option<Node>> {
        let key = bytes_of("key", key)?;
        Ok(self.call(py, |cluster, group| cluster.group_owner(group, &key))?.map(Node))
    }

    fn ask(
        &self,
        py: Python<'_>,
        to: Option<&str>,
        bytes: &Bound<'_, PyAny>,
        timeout: f64,
    ) -> PyResult<SimTicket> {
        let (payload, timeout) = (bytes_of("bytes", bytes)?, span("timeout", timeout)?);
        self.call(py, |cluster, group| cluster.ask_group(group, to, &payload, timeout))
            .map(SimTicket)
    }

    fn answers(&self, py: Python<'_>, ticket: &SimTicket) -> PyResult<Vec<Py<PyAny>>> {
        let answers = self.call(py, |cluster, _| Ok(cluster.answers(ticket.0).to_vec()))?;
        answers.into_iter().map(|answer| of_group(py, Arc::new(answer))).collect()
    }

    fn reply(&self, py: Python<'_>, id: u64, bytes: &Bound<'_, PyAny>) -> PyResult<()> {
        let payload = bytes_of("bytes", bytes)?;
        self.call(py, |cluster, group| cluster.reply(group, id, Ok(&payload)))
    }

    fn refuse(&self, py: Python<'_>, id: u64, reason: &str) -> PyResult<()> {
        self.call(py, |cluster, group| cluster.reply(group, id, Err(reason)))
    }

    #[allow(clippy::needless_pass_by_value)] // PyO3 creates an owned list
    fn share(&self, py: Python<'_>, keys: Vec<String>, weight: u8) -> PyResult<()> {
        self.call(py, |cluster, group| cluster.share(group, &keys, weight))
    }

    #[allow(clippy::needless_pass_by_value)] // PyO3 creates an owned list
    fn share_exclusively(&self, py: Python<'_>, keys: Vec<String>, weight: u8) -> PyResult<()> {
        self.call(py, |cluster, group| cluster.share_exclusively(group, &keys, weight))
    }

    fn fence(&self, py: Python<'_>, key: &str) -> PyResult<Option<u64>> {
        self.call(py, |cluster, group| cluster.fence(group, key))
    }

    fn token(&self, py: Python<'_>, key: &str) -> PyResult<Option<u64>> {
        self.call(py, |cluster, group| cluster.token(group, key))
    }

    fn leave(&self, py: Python<'_>) -> PyResult<()> {
        self.call(py, seafoam_sim::Cluster::leave_group)
    }
}

impl SimGroup {
    fn call<T>(
        &self,
        py: Python<'_>,
        call: impl FnOnce(&mut seafoam_sim::Cluster, Group) -> seafoam::Result<T>,
    ) -> PyResult<T> {
        self.cluster.get().call(py, |cluster| call(cluster, self.group))
    }
}
