//! Groups: members that exchange ordered messages, requests and answers.

use std::sync::Arc;

use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyList, PyString};
use seafoam::GroupEvent;
use seafoam::unstable::Concurrency;

use crate::config::bytes_of;
use crate::error::{raise, refused};
use crate::event::PresenceEvent;
use crate::log::FirstSend;
use crate::node::{Node, Receipt, name_of, names_of};
use crate::pending::{Pending, seconds};
use crate::process::Home;
use crate::record::record;
use crate::subscription::{BlockingEvents, Subscription, limit};

#[derive(PartialEq)]
pub(crate) struct Entry {
    node: Arc<seafoam::Node>,
    subject: Arc<str>,
    key: Arc<str>,
    value: Arc<[u8]>,
}

record! {
    /// An entry that a member of a group has announced.
    #[derive(PartialEq)]
    PresenceEntry as "PresenceEntry", "seafoam" (Entry) |this, py| {
        /// The member that announced the entry.
        node: Node = Node::of(&this.node);
        /// The subject of the entry.
        subject: &str = &this.subject;
        /// The key, which is unique for the member and the subject.
        key: &str = &this.key;
        /// The value. Each access copies it.
        value: Py<PyBytes> = PyBytes::new(py, &this.value).unbind();
    }
}

impl PresenceEntry {
    pub(crate) fn of(event: &GroupEvent) -> Option<Self> {
        let GroupEvent::Presence { node, subject, key, value, .. } = event.clone() else {
            return None;
        };
        Some(Self(Entry { node, subject, key, value }))
    }
}

/// The members that get a message.
pub(crate) enum Receivers<'a> {
    All,
    Named(Vec<String>),
    Subscribers(&'a str),
}

impl<'a> Receivers<'a> {
    pub(crate) fn parse(to: Option<&Bound<'_, PyAny>>, subject: Option<&'a str>) -> PyResult<Self> {
        match (to, subject) {
            (None, None) => Ok(Self::All),
            (Some(to), None) => names_of(to).map(Self::Named),
            (None, Some(subject)) => Ok(Self::Subscribers(subject)),
            (Some(to), Some(subject)) => {
                let text =
                    format!("subject = {subject:?} is rejected with `to`: pass only one of them");
                Err(refused(to.py(), text))
            }
        }
    }
}

fn response(pending: seafoam::Pending<Arc<[u8]>>) -> Pending {
    Pending::new(pending, |py, bytes| Ok(PyBytes::new(py, &bytes).into_any().unbind()))
}

/// The native part of both group classes.
#[pyclass(frozen, module = "seafoam._native")]
pub(crate) struct NativeGroup {
    home: Home,
    group: seafoam::Group,
    first_send: FirstSend,
}

impl NativeGroup {
    pub(crate) fn new(group: seafoam::Group) -> Self {
        Self { home: Home::here(), group, first_send: FirstSend::default() }
    }
}

/// Refuses a member that shares state but does not read.
pub(crate) fn check_role(py: Python<'_>, shares_state: bool, reads: bool) -> PyResult<()> {
    if shares_state && !reads {
        let text = "shares_state = True is refused with reads = False: state must be read";
        return Err(refused(py, text.to_owned()));
    }
    Ok(())
}

#[pymethods]
impl NativeGroup {
    fn events(&self) -> Subscription {
        Subscription::new(self.group.any_events())
    }

    fn events_blocking(&self, py: Python<'_>, timeout: Option<f64>) -> PyResult<BlockingEvents> {
        Ok(BlockingEvents::of_group(&self.group, limit(py, timeout)?))
    }

    fn events_in_background(&self) -> BlockingEvents {
        BlockingEvents::in_background(self.group.any_events())
    }

    fn serve(&self, py: Python<'_>) -> PyResult<Subscription> {
        let overdue = self.group.dispatcher().begin(Concurrency::TASKS);
        Ok(Subscription::new(overdue.map_err(|error| raise(py, error))?))
    }

    fn serve_blocking(&self, py: Python<'_>) -> PyResult<BlockingEvents> {
        let overdue = self.group.dispatcher().begin(Concurrency::THREADS);
        Ok(BlockingEvents::in_background(overdue.map_err(|error| raise(py, error))?))
    }

    fn respond(&self, py: Python<'_>, id: u64, bytes: &Bound<'_, PyAny>) -> PyResult<()> {
        let response = bytes_of("bytes", bytes)?;
        self.group.dispatcher().respond(id, &response).map_err(|error| raise(py, error))
    }

    fn fail(&self, kind: &str, origin: &str, id: u64, reason: &Bound<'_, PyString>) -> String {
        self.group.dispatcher().fail(kind, origin, id, &reason.to_string_lossy())
    }

    fn reject(&self, id: u64, reason: Option<&str>) {
        self.group.dispatcher().reject(id, reason);
    }

    fn warn_of_lag(&self, missed: u64) {
        self.group.dispatcher().warn_of_lag(missed);
    }

    fn set_yielding(&self, is_yielding: bool) {
        self.group.dispatcher().set_yielding(is_yielding);
    }

    fn cancel(&self) {
        self.group.dispatcher().cancel();
    }

    fn end(&self, has_failed: bool) {
        self.group.dispatcher().end(has_failed);
    }

    fn members(&self, py: Python<'_>) -> PyResult<Vec<Node>> {
        let members = self.group.members().map_err(|error| raise(py, error))?;
        Ok(members.into_iter().map(Node).collect())
    }

    fn ready(&self, py: Python<'_>, members: usize, timeout: Option<f64>) -> PyResult<Pending> {
        Ok(Pending::nothing(self.group.ready(members, seconds(py, timeout)?)))
    }

    fn settled(&self, py: Python<'_>, timeout: Option<f64>) -> PyResult<Pending> {
        Ok(Pending::nothing(self.group.settled(seconds(py, timeout)?)))
    }

    fn owner(&self, py: Python<'_>, key: &Bound<'_, PyAny>) -> PyResult<Option<Node>> {
        let owner = self.group.owner(&bytes_of("key", key)?);
        Ok(owner.map_err(|error| raise(py, error))?.map(Node))
    }

    fn publish(
        &self,
        py: Python<'_>,
        bytes: &Bound<'_, PyAny>,
        timeout: Option<f64>,
        to: Option<&Bound<'_, PyAny>>,
        subject: Option<&str>,
    ) -> PyResult<Pending> {
        let payload = bytes_of("bytes", bytes)?;
        let (to, timeout) = (Receivers::parse(to, subject)?, limit(py, timeout)?);
        let pending = self.first_send.run(py, || match (&to, timeout) {
            (Receivers::Subscribers(subject), timeout) => {
                self.group.publish_subject(subject, &payload, timeout)
            }
            (Receivers::Named(to), timeout) => self.group.publish_to(to, &payload, timeout),
            (Receivers::All, Some(timeout)) => self.group.publish_within(&payload, timeout),
            (Receivers::All, None) => self.group.publish(&payload),
        });
        Ok(Pending::new(pending, |py, receipt| Ok(Py::new(py, Receipt(receipt))?.into_any())))
    }

    fn post(
        &self,
        py: Python<'_>,
        bytes: &Bound<'_, PyAny>,
        to: Option<&Bound<'_, PyAny>>,
        subject: Option<&str>,
    ) -> PyResult<()> {
        let payload = bytes_of("bytes", bytes)?;
        let to = Receivers::parse(to, subject)?;
        let posted = self.first_send.run(py, || match &to {
            Receivers::Subscribers(subject) => self.group.post_subject(subject, &payload),
            Receivers::Named(to) => self.group.post_to(to, &payload),
            Receivers::All => self.group.post(&payload),
        });
        posted.map_err(|error| raise(py, error))
    }

    fn send(
        &self,
        py: Python<'_>,
        node: &Bound<'_, PyAny>,
        bytes: &Bound<'_, PyAny>,
        timeout: Option<f64>,
    ) -> PyResult<Pending> {
        let (node, payload) = (name_of(node)?, bytes_of("bytes", bytes)?);
        Ok(Pending::nothing(match timeout {
            None => self.group.send(&node, &payload),
            given => self.group.send_within(&node, &payload, seconds(py, given)?),
        }))
    }

    fn request(
        &self,
        py: Python<'_>,
        node: &Bound<'_, PyAny>,
        bytes: &Bound<'_, PyAny>,
        timeout: Option<f64>,
    ) -> PyResult<Pending> {
        let (node, payload) = (name_of(node)?, bytes_of("bytes", bytes)?);
        Ok(response(self.group.request(&node, &payload, seconds(py, timeout)?)))
    }

    fn request_subject(
        &self,
        py: Python<'_>,
        subject: &str,
        bytes: &Bound<'_, PyAny>,
        timeout: Option<f64>,
    ) -> PyResult<Pending> {
        let (payload, timeout) = (bytes_of("bytes", bytes)?, seconds(py, timeout)?);
        Ok(response(self.group.request_subject(subject, &payload, timeout)))
    }

    fn subscribe(&self, subject: &str) -> Pending {
        Pending::nothing(self.group.subscribe(subject))
    }

    fn announce(&self, subject: &str, key: &str, value: &Bound<'_, PyAny>) -> PyResult<Pending> {
        Ok(Pending::nothing(self.group.announce(subject, key, &bytes_of("value", value)?)))
    }

    fn presence(&self, subject: &str) -> Pending {
        Pending::new(self.group.presence(subject), |py, entries| {
            let entries = entries.into_iter().map(|entry| {
                let seafoam::PresenceEntry { node, subject, key, value, .. } = entry;
                PresenceEntry(Entry { node, subject, key, value })
            });
            Ok(PyList::new(py, entries)?.into_any().unbind())
        })
    }

    #[staticmethod]
    fn entry_of(event: &PresenceEvent) -> Option<PresenceEntry> {
        PresenceEntry::of(&event.0)
    }

    fn unsubscribe(&self, py: Python<'_>, subject: &str) -> PyResult<()> {
        self.group.unsubscribe(subject).map_err(|error| raise(py, error))
    }

    fn withdraw(&self, py: Python<'_>, subject: &str, key: &str) -> PyResult<()> {
        self.group.withdraw(subject, key).map_err(|error| raise(py, error))
    }

    fn watch_presence(&self, py: Python<'_>, subject: &str) -> PyResult<()> {
        self.group.watch_presence(subject).map_err(|error| raise(py, error))
    }

    fn unwatch_presence(&self, py: Python<'_>, subject: &str) -> PyResult<()> {
        self.group.unwatch_presence(subject).map_err(|error| raise(py, error))
    }

    fn include_older_members(&self, py: Python<'_>) -> PyResult<()> {
        self.group.include_older_members().map_err(|error| raise(py, error))
    }

    fn ask(
        &self,
        py: Python<'_>,
        bytes: &Bound<'_, PyAny>,
        timeout: Option<f64>,
    ) -> PyResult<Subscription> {
        let (payload, timeout) = (bytes_of("bytes", bytes)?, seconds(py, timeout)?);
        let answers = self.group.ask(&payload, timeout).map_err(|error| raise(py, error))?;
        Ok(Subscription::new(answers))
    }

    fn ask_blocking(
        &self,
        py: Python<'_>,
        bytes: &Bound<'_, PyAny>,
        timeout: Option<f64>,
    ) -> PyResult<BlockingEvents> {
        let (payload, timeout) = (bytes_of("bytes", bytes)?, seconds(py, timeout)?);
        let answers = self.group.ask(&payload, timeout).map_err(|error| raise(py, error))?;
        Ok(BlockingEvents::new(answers, None))
    }

    fn reply(&self, py: Python<'_>, id: u64, bytes: &Bound<'_, PyAny>) -> PyResult<()> {
        self.group.reply(id, &bytes_of("bytes", bytes)?).map_err(|error| raise(py, error))
    }

    fn refuse(&self, py: Python<'_>, id: u64, reason: &str) -> PyResult<()> {
        self.group.refuse(id, reason).map_err(|error| raise(py, error))
    }

    fn count_failure(&self) {
        self.group.count_failure();
    }

    #[allow(clippy::needless_pass_by_value)] // PyO3 creates an owned list
    fn share(&self, py: Python<'_>, keys: Vec<String>, weight: u8) -> PyResult<()> {
        self.group.share(&keys, weight).map_err(|error| raise(py, error))
    }

    #[allow(clippy::needless_pass_by_value)] // PyO3 creates an owned list
    fn share_exclusively(&self, py: Python<'_>, keys: Vec<String>, weight: u8) -> PyResult<()> {
        self.group.share_exclusively(&keys, weight).map_err(|error| raise(py, error))
    }

    fn token(&self, py: Python<'_>, key: &str) -> PyResult<Option<u64>> {
        self.group.token(key).map_err(|error| raise(py, error))
    }

    fn fence(&self, py: Python<'_>, key: &str) -> PyResult<Option<u64>> {
        self.group.fence(key).map_err(|error| raise(py, error))
    }

    fn leave(&self) {
        if self.home.is_here() {
            self.group.leave();
        }
    }

    fn leave_unconfirmed(&self, has_stopped: bool) {
        if self.home.is_here() {
            self.group.leave_unconfirmed(has_stopped);
        }
    }

    fn is_read_elsewhere(&self) -> bool {
        self.group.is_read_elsewhere()
    }
}
