//! Pickles the classes of `record!` as their fields by name, and restores them.
//!
//! Pickles can be stored, so a field that a later version adds must be optional here.

use std::sync::Arc;
use std::time::Duration;

use pyo3::IntoPyObjectExt;
use pyo3::exceptions::{PyKeyError, PyValueError};
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyDict, PyTuple};
use seafoam::api::node::{with_meta, with_tls_identity};
use seafoam::{AnyEvent, CONFIG_KEYS, Error, ErrorCode, Event, GroupEvent, Label};

use crate::config::ConfigKey;
use crate::event::to_python;
use crate::group::PresenceEntry;
use crate::map::{MapCounter, MapEntry, MapEvent, MapInfo};
use crate::node::{JoinFailure, Joined, Lease, Node, Receipt, Validity, Why};
use crate::record::fields;
use crate::words::{Vocabulary, value};

/// Returns the result of `__reduce__` for a record.
pub(crate) fn reduce<'py>(record: &Bound<'py, PyAny>) -> PyResult<Bound<'py, PyTuple>> {
    let (py, fields) = (record.py(), fields(record)?);
    let module = py.import("seafoam._native")?;
    if let Ok(node) = record.cast::<Node>() {
        if let Some(identity) = node.get().0.tls_identity() {
            fields.set_item("tls_identity", identity)?;
        }
        // Stored pickles name this function, and 0.7.0 reads a node in no other form.
        return (module.getattr("node_of_fields")?, (fields,)).into_pyobject(py);
    }
    (module.getattr("record_of_fields")?, (record.get_type().name()?, fields)).into_pyobject(py)
}

/// Creates a node from the fields of a pickled one.
#[pyfunction]
pub(crate) fn node_of_fields(fields: &Bound<'_, PyDict>) -> PyResult<Node> {
    let fields = Fields(fields);
    let ip: Option<String> = fields.get("ip")?;
    let node = seafoam::Node {
        name: fields.text("name")?,
        address: fields.text("address")?,
        ip: ip.map(|ip| ip.parse()).transpose()?,
        port: fields.get("port")?,
        status: fields.word("status")?,
        rank: fields.word("rank")?,
        is_lighthouse: fields.get("is_lighthouse")?,
        datacenter: fields.get("datacenter")?,
        generation: fields.get("generation")?,
        incarnation: fields.get("incarnation")?,
        ping_millis: fields.get("ping_millis")?,
        age_millis: fields.get("age_millis")?,
        timestamp_millis: fields.get("timestamp_millis")?,
        emit_counter: fields.get("emit_counter")?,
        status_source: fields.text("status_source")?,
        tags: with_meta(fields.get("tags")?, &fields.bytes("meta")?),
    };
    Ok(Node(Arc::new(match fields.0.get_item("tls_identity")? {
        Some(identity) => with_tls_identity(node, &identity.extract::<String>()?),
        None => node,
    })))
}

/// Creates an event or another value from the name of its class and its pickled fields.
#[pyfunction]
pub(crate) fn record_of_fields(name: &str, fields: &Bound<'_, PyDict>) -> PyResult<Py<PyAny>> {
    let (py, fields) = (fields.py(), &Fields(fields));
    match name {
        "ConfigKey" => config_key(fields)?.into_py_any(py),
        "JoinFailure" => join_failure(fields)?.into_py_any(py),
        "Joined" => joined(fields)?.into_py_any(py),
        "Lease" => lease(fields)?.into_py_any(py),
        "MapCounter" => map_counter(fields)?.into_py_any(py),
        "MapEntry" => map_entry(fields)?.into_py_any(py),
        "MapEvent" => map_event(fields)?.into_py_any(py),
        "MapInfo" => map_info(fields)?.into_py_any(py),
        "PresenceEntry" => PresenceEntry::of(&presence(fields, true)?).into_py_any(py),
        "Receipt" => receipt(fields)?.into_py_any(py),
        "Validity" => Validity(validity(fields)?).into_py_any(py),
        "Why" => why(fields)?.into_py_any(py),
        _ => to_python(py, event(name, fields)?),
    }
}

/// The fields of a pickled record. Each method is the inverse of a conversion in `record!`.
struct Fields<'a, 'py>(&'a Bound<'py, PyDict>);

impl<'py> Fields<'_, 'py> {
    fn item(&self, name: &str) -> PyResult<Bound<'py, PyAny>> {
        self.0.get_item(name)?.ok_or_else(|| PyKeyError::new_err(name.to_owned()))
    }

    fn get<T: FromPyObjectOwned<'py>>(&self, name: &str) -> PyResult<T> {
        self.item(name)?.extract().map_err(Into::into)
    }

    fn optional<T>(&self, name: &str, read: fn(&Self, &str) -> PyResult<T>) -> PyResult<Option<T>> {
        if self.item(name)?.is_none() { Ok(None) } else { read(self, name).map(Some) }
    }

    fn list<T>(
        &self,
        name: &str,
        read: impl Fn(&Bound<'py, PyAny>) -> PyResult<T>,
    ) -> PyResult<Vec<T>> {
        self.item(name)?.try_iter()?.map(|item| read(&item?)).collect()
    }

    fn text(&self, name: &str) -> PyResult<Arc<str>> {
        Ok(self.get::<String>(name)?.into())
    }

    fn texts(&self, name: &str) -> PyResult<Vec<Arc<str>>> {
        self.list(name, |text| Ok(text.extract::<String>()?.into()))
    }

    fn bytes(&self, name: &str) -> PyResult<Arc<[u8]>> {
        Ok(self.item(name)?.cast::<PyBytes>()?.as_bytes().into())
    }

    fn word<T: Vocabulary>(&self, name: &str) -> PyResult<T> {
        value(name, &self.item(name)?)
    }

    fn label(&self, name: &str) -> PyResult<Label> {
        Ok(Label::from(&*self.text(name)?))
    }

    fn node(&self, name: &str) -> PyResult<Arc<seafoam::Node>> {
        node(&self.item(name)?)
    }

    /// The engine counts whole microseconds, so rounding undoes the error of the float.
    fn seconds(&self, name: &str) -> PyResult<Duration> {
        Ok(Duration::from_micros((self.get::<f64>(name)? * 1e6).round() as u64))
    }

    /// Parses `code: message`.
    fn error(&self, name: &str) -> PyResult<Arc<Error>> {
        let text = self.text(name)?;
        let parsed = text.split_once(": ").and_then(|(word, message)| {
            Some(Arc::new(Error::new(ErrorCode::from_word(word)?, message)))
        });
        parsed.ok_or_else(|| unknown("error", &text))
    }
}

fn unknown(what: &str, name: &str) -> PyErr {
    let version = seafoam::VERSION;
    PyValueError::new_err(format!(
        "the pickle has the {what} {name:?}, which seafoam {version} lacks"
    ))
}

fn node(node: &Bound<'_, PyAny>) -> PyResult<Arc<seafoam::Node>> {
    Ok(Arc::clone(&node.cast::<Node>()?.get().0))
}

fn config_key(fields: &Fields<'_, '_>) -> PyResult<ConfigKey> {
    let name = fields.text("name")?;
    let key = CONFIG_KEYS.iter().find(|key| key.name == &*name);
    key.map(ConfigKey).ok_or_else(|| unknown("setting", &name))
}

fn join_failure(fields: &Fields<'_, '_>) -> PyResult<JoinFailure> {
    let (address, message) = (fields.text("address")?, fields.get::<String>("message")?);
    Ok(JoinFailure(seafoam::JoinFailure::new(&address, fields.word("reason")?, message)))
}

fn joined(fields: &Fields<'_, '_>) -> PyResult<Joined> {
    let failures =
        fields.list("failures", |item| Ok(item.cast::<JoinFailure>()?.get().0.clone()))?;
    Ok(Joined(seafoam::Joined::new(fields.list("members", node)?, failures)))
}

fn lease(fields: &Fields<'_, '_>) -> PyResult<Lease> {
    Ok(Lease(seafoam::Lease {
        term: fields.get("term")?,
        remaining_millis: fields.get("remaining_millis")?,
        term_quality: fields.word("term_quality")?,
    }))
}

fn map_counter(fields: &Fields<'_, '_>) -> PyResult<MapCounter> {
    let mut counter = seafoam::MapCounter::default();
    counter.value = fields.get("value")?;
    counter.version = fields.get("version")?;
    counter.ttl = fields.optional("ttl", Fields::seconds)?;
    Ok(MapCounter(counter))
}

fn map_entry(fields: &Fields<'_, '_>) -> PyResult<MapEntry> {
    let mut entry = seafoam::MapEntry::default();
    entry.key = fields.get("key")?;
    entry.value = fields.bytes("value")?.to_vec();
    entry.version = fields.get("version")?;
    entry.ttl = fields.optional("ttl", Fields::seconds)?;
    Ok(MapEntry(entry))
}

fn map_event(fields: &Fields<'_, '_>) -> PyResult<MapEvent> {
    let entry = fields.optional("entry", |fields, name| {
        Ok(fields.item(name)?.cast::<MapEntry>()?.get().0.clone())
    })?;
    Ok(MapEvent(seafoam::MapEvent::new(fields.word("kind")?, entry)))
}

fn map_info(fields: &Fields<'_, '_>) -> PyResult<MapInfo> {
    let mut info = seafoam::MapInfo::default();
    info.name = fields.text("name")?;
    info.entries = fields.get("entries")?;
    info.bytes = fields.get("bytes")?;
    info.max_bytes = fields.get("max_bytes")?;
    info.copies = fields.texts("copies")?;
    info.has_copy = fields.get("has_copy")?;
    info.resets = fields.get("resets")?;
    info.problem = fields.get("problem")?;
    Ok(MapInfo(info))
}

fn receipt(fields: &Fields<'_, '_>) -> PyResult<Receipt> {
    Ok(Receipt(seafoam::Receipt {
        label: fields.label("label")?,
        confirmed: fields.list("confirmed", node)?,
        missing: fields.list("missing", node)?,
    }))
}

fn validity(fields: &Fields<'_, '_>) -> PyResult<Arc<seafoam::Validity>> {
    Ok(Arc::new(seafoam::Validity {
        state: fields.word("state")?,
        basis: fields.word("basis")?,
        seen: fields.texts("seen")?,
        needed: fields.get("needed")?,
        missing: fields.texts("missing")?,
    }))
}

fn why(fields: &Fields<'_, '_>) -> PyResult<Why> {
    Ok(Why(seafoam::Why {
        node: fields.node("node")?,
        since_millis: fields.get("since_millis")?,
        source: fields.text("source")?,
        witnesses: fields.texts("witnesses")?,
        own_ping_failed: fields.get("own_ping_failed")?,
        own_health: fields.get("own_health")?,
        accuser: fields.text("accuser")?,
        suspected_millis: fields.get("suspected_millis")?,
        heard_millis: fields.get("heard_millis")?,
        witness_hints: fields.list("witness_hints", |hint| value("witness_hints", hint))?,
        witness_millis: fields.get("witness_millis")?,
        own_hint: fields.word("own_hint")?,
        helpers_failed: fields.texts("helpers_failed")?,
        helpers_silent: fields.texts("helpers_silent")?,
        stuck_groups: fields.texts("stuck_groups")?,
    }))
}

fn event(class: &str, fields: &Fields<'_, '_>) -> PyResult<AnyEvent> {
    let event = match class {
        "StatusEvent" => Event::Status {
            node: fields.node("node")?,
            status: fields.word("status")?,
            previous: fields.word("previous")?,
            source: fields.text("source")?,
        },
        "BroadcastEvent" => Event::Broadcast {
            origin: fields.node("origin")?,
            index: fields.get("index")?,
            label: fields.label("label")?,
            bytes: fields.bytes("bytes")?,
        },
        "LeaderEvent" => Event::Leader {
            leader: fields.optional("leader", Fields::node)?,
            term: fields.get("term")?,
            scope: fields.get("scope")?,
        },
        "ValidityEvent" => Event::Validity { validity: validity(fields)? },
        "NodeEvent" => Event::Node { node: fields.node("node")? },
        "ConflictEvent" => Event::Conflict {
            node: fields.node("node")?,
            other_address: fields.text("other_address")?,
        },
        "LinkEvent" => {
            Event::Link { node: fields.node("node")?, direction: fields.word("direction")? }
        }
        "MergedEvent" => Event::Merged { members: fields.get("members")? },
        "DatacenterEvent" => {
            Event::Datacenter { number: fields.get("number")?, lost: fields.get("lost")? }
        }
        "ClosedEvent" => Event::Closed { error: fields.optional("error", Fields::error)? },
        _ => return Ok(Arc::new(group_event(class, fields)?).into()),
    };
    Ok(Arc::new(event).into())
}

fn payload(fields: &Fields<'_, '_>) -> PyResult<seafoam::Payload> {
    let headers = crate::headers::headers_of(Some(&fields.item("headers")?))?;
    Ok(seafoam::Payload::new(fields.bytes("bytes")?, headers))
}

fn group_event(class: &str, fields: &Fields<'_, '_>) -> PyResult<GroupEvent> {
    Ok(match class {
        "MessageEvent" => {
            GroupEvent::Message { sender: fields.node("sender")?, bytes: payload(fields)? }
        }
        "LaggedEvent" => GroupEvent::Lagged {
            missed: fields.get("missed")?,
            sender: fields.optional("sender", Fields::node)?,
        },
        "MemberEvent" => {
            GroupEvent::Member { node: fields.node("node")?, joined: fields.get("joined")? }
        }
        "RequestEvent" => GroupEvent::Request {
            sender: fields.node("sender")?,
            id: fields.get("id")?,
            bytes: payload(fields)?,
        },
        "AnswerEvent" => GroupEvent::Answer {
            node: fields.node("node")?,
            bytes: payload(fields)?,
            error: fields.optional("error", Fields::error)?,
        },
        "StateEvent" => GroupEvent::State {
            node: fields.optional("node", Fields::node)?,
            id: fields.get("id")?,
            wanted: fields.get("wanted")?,
            bytes: fields.bytes("bytes")?,
        },
        "WorkEvent" => GroupEvent::Work {
            id: fields.get("id")?,
            added: fields.texts("added")?.into(),
            removed: fields.texts("removed")?.into(),
        },
        "SubjectMessageEvent" => GroupEvent::SubjectMessage {
            sender: fields.node("sender")?,
            subject: fields.text("subject")?,
            bytes: payload(fields)?,
        },
        "SubjectRequestEvent" => GroupEvent::SubjectRequest {
            sender: fields.node("sender")?,
            id: fields.get("id")?,
            subject: fields.text("subject")?,
            bytes: payload(fields)?,
        },
        "PresenceEvent" => presence(fields, fields.get("joined")?)?,
        _ => return Err(unknown("class", class)),
    })
}

fn presence(fields: &Fields<'_, '_>, joined: bool) -> PyResult<GroupEvent> {
    Ok(GroupEvent::Presence {
        node: fields.node("node")?,
        subject: fields.text("subject")?,
        key: fields.text("key")?,
        value: fields.bytes("value")?,
        joined,
    })
}
