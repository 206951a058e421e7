//! Groups of simulated nodes. Each method converts its arguments, calls [`seafoam_sim::Cluster`] and
//! converts the result. The rest is in `sim.py`.

use std::sync::Arc;

use pyo3::prelude::*;
use seafoam::unstable::Target;
use seafoam_sim::cluster::Group;

use crate::arguments::{NodeArguments, Payload};
use crate::config::bytes_of;
use crate::event::{EventObject, of_group};
use crate::group::{PresenceEntry, check_role, target};
use crate::node::{Node, nodes};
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
        cluster: Py<SimCluster>,
        node: &str,
        name: &str,
        shares_state: bool,
        reads: bool,
        weight: u8,
    ) -> PyResult<Self> {
        check_role(shares_state, reads, weight)?;
        let group = cluster.get().call(|sim| match reads {
            true => sim.join_group_with_weight(node, name, shares_state, weight),
            false => sim.join_group_for_sending(node, name),
        })?;
        Ok(Self { cluster, group })
    }

    fn members(&self) -> PyResult<Vec<Node>> {
        self.call(|cluster, group| cluster.group_members(group)).map(nodes)
    }

    fn events(&self, py: Python<'_>, since: f64) -> PyResult<Vec<EventObject>> {
        let since = span("since", since)?;
        let events = self.call(|cluster, group| Ok(cluster.group_events(group, since)))?;
        events.into_iter().map(|event| of_group(py, Arc::new(event))).collect()
    }

    fn work(&self) -> PyResult<Vec<String>> {
        let keys = self.call(|cluster, group| Ok(cluster.work(group)))?;
        Ok(keys.iter().map(ToString::to_string).collect())
    }

    fn send(&self, to: Option<&str>, bytes: &Payload<'_>) -> PyResult<SimTicket> {
        let payload = bytes_of("bytes", bytes)?;
        self.call(|cluster, group| cluster.send_to_group(group, to, &payload)).map(SimTicket)
    }

    fn publish(
        &self,
        bytes: &Payload<'_>,
        to: Option<&NodeArguments<'_>>,
        subject: Option<&str>,
    ) -> PyResult<SimTicket> {
        let (to, payload) = (target(to, subject)?, bytes_of("bytes", bytes)?);
        let ticket = self.call(|cluster, group| match &to {
            Target::Subject(subject) => cluster.publish_subject(group, subject, &payload),
            Target::All => cluster.send_to_group(group, None, &payload),
            Target::Member(name) => cluster.send_to_group(group, Some(name), &payload),
            Target::Members(names) => {
                let names: Vec<_> = names.iter().map(AsRef::as_ref).collect();
                cluster.publish_to(group, &names, &payload)
            }
        });
        ticket.map(SimTicket)
    }

    fn entries(&self, ticket: &SimTicket) -> PyResult<Vec<PresenceEntry>> {
        self.call(|cluster, _| {
            Ok(cluster.answers(ticket.0).iter().filter_map(PresenceEntry::of).collect())
        })
    }

    fn subscribe(&self, subject: &str) -> PyResult<SimTicket> {
        self.call(|cluster, group| cluster.subscribe(group, subject)).map(SimTicket)
    }

    fn unsubscribe(&self, subject: &str) -> PyResult<()> {
        self.call(|cluster, group| cluster.unsubscribe(group, subject))
    }

    fn announce(&self, subject: &str, key: &str, value: &Payload<'_>) -> PyResult<SimTicket> {
        let value = bytes_of("value", value)?;
        self.call(|cluster, group| cluster.announce(group, subject, key, &value)).map(SimTicket)
    }

    fn withdraw(&self, subject: &str, key: &str) -> PyResult<()> {
        self.call(|cluster, group| cluster.withdraw(group, subject, key))
    }

    fn presence(&self, subject: &str) -> PyResult<SimTicket> {
        self.call(|cluster, group| cluster.presence(group, subject)).map(SimTicket)
    }

    fn watch_presence(&self, subject: &str) -> PyResult<()> {
        self.call(|cluster, group| cluster.watch_presence(group, subject))
    }

    fn unwatch_presence(&self, subject: &str) -> PyResult<()> {
        self.call(|cluster, group| cluster.unwatch_presence(group, subject))
    }

    fn request_subject(
        &self,
        subject: &str,
        bytes: &Payload<'_>,
        timeout: f64,
    ) -> PyResult<SimTicket> {
        let bytes = bytes_of("bytes", bytes)?;
        let timeout = span("timeout", timeout)?;
        self.call(|cluster, group| cluster.request_subject(group, subject, &bytes, timeout))
            .map(SimTicket)
    }

    fn owner(&self, key: &Payload<'_>) -> PyResult<Option<Node>> {
        let key = bytes_of("key", key)?;
        Ok(self.call(|cluster, group| cluster.group_owner(group, &key))?.map(Node))
    }

    fn owners(&self, key: &Payload<'_>, count: usize, nearest_first: bool) -> PyResult<Vec<Node>> {
        let key = bytes_of("key", key)?;
        self.call(|cluster, group| cluster.group_owners(group, &key, count, nearest_first))
            .map(nodes)
    }

    fn set_weight(&self, weight: u8) -> PyResult<()> {
        self.call(|cluster, group| cluster.set_weight(group, weight))
    }

    fn ask(&self, to: Option<&str>, bytes: &Payload<'_>, timeout: f64) -> PyResult<SimTicket> {
        let (payload, timeout) = (bytes_of("bytes", bytes)?, span("timeout", timeout)?);
        self.call(|cluster, group| cluster.ask_group(group, to, &payload, timeout)).map(SimTicket)
    }

    fn answers(&self, py: Python<'_>, ticket: &SimTicket) -> PyResult<Vec<Py<PyAny>>> {
        let answers = self.call(|cluster, _| Ok(cluster.answers(ticket.0).to_vec()))?;
        answers.into_iter().map(|answer| of_group(py, Arc::new(answer))).collect()
    }

    fn reply(&self, id: u64, bytes: &Payload<'_>) -> PyResult<()> {
        let payload = bytes_of("bytes", bytes)?;
        self.call(|cluster, group| cluster.reply(group, id, Ok(&payload)))
    }

    fn refuse(&self, id: u64, reason: &str) -> PyResult<()> {
        self.call(|cluster, group| cluster.reply(group, id, Err(reason)))
    }

    #[allow(clippy::needless_pass_by_value)] // PyO3 creates an owned list
    fn share(&self, keys: Vec<String>, weight: Option<u8>) -> PyResult<()> {
        self.call(|cluster, group| cluster.share(group, &keys, weight))
    }

    #[allow(clippy::needless_pass_by_value)] // PyO3 creates an owned list
    fn share_exclusively(&self, keys: Vec<String>, weight: Option<u8>) -> PyResult<()> {
        self.call(|cluster, group| cluster.share_exclusively(group, &keys, weight))
    }

    fn fence(&self, key: &str) -> PyResult<Option<u64>> {
        self.call(|cluster, group| cluster.fence(group, key))
    }

    fn token(&self, key: &str) -> PyResult<Option<u64>> {
        self.call(|cluster, group| cluster.token(group, key))
    }

    fn leave(&self) -> PyResult<()> {
        self.call(seafoam_sim::Cluster::leave_group)
    }
}

impl SimGroup {
    fn call<T>(
        &self,
        call: impl FnOnce(&mut seafoam_sim::Cluster, Group) -> seafoam::Result<T>,
    ) -> PyResult<T> {
        self.cluster.get().call(|cluster| call(cluster, self.group))
    }
}
