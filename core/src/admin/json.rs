//! The types of the API as JSON. The names are those of every other language; a test compares them with
//! the tables in `api/`.

use std::collections::BTreeMap;
use std::sync::Arc;

use base64ct::{Base64, Encoding};

use super::value::{Value, list, members, object, with};
use crate::api::about::About;
use crate::api::error::Error;
use crate::api::event::Event;
use crate::api::keys::{KeyInfo, MemberKeys};
use crate::api::map::MapInfo;
use crate::api::node::Node;
use crate::api::receipt::Receipt;
use crate::api::validity::{Hint, Lease, Validity, Why};
use crate::membership::links::Links;
use crate::messaging::presence::PresenceEntry;

pub(super) fn node(node: &Node) -> Value {
    object!({
        "name": &node.name,
        "address": &node.address,
        "ip": node.ip.map(|ip| ip.to_string()),
        "port": node.port,
        "status": node.status.word(),
        "rank": node.rank.word(),
        "is_lighthouse": node.is_lighthouse,
        "datacenter": node.datacenter,
        "generation": node.generation,
        "incarnation": node.incarnation,
        "ping_millis": node.ping_millis,
        "age_millis": node.age_millis,
        "timestamp_millis": node.timestamp_millis,
        "emit_counter": node.emit_counter,
        "status_source": &node.status_source,
        "tags": tags(node),
        "meta": Base64::encode_string(&node.meta()),
    })
}

pub(super) fn about(about: &About) -> Value {
    object!({
        "program": &about.program,
        "language": &about.language,
        "version": &about.version,
        "host": &about.host,
        "pid": about.pid,
        "started_millis": about.started_millis,
    })
}

pub(super) fn why(why: &Why) -> Value {
    object!({
        "node": node(&why.node),
        "since_millis": why.since_millis,
        "source": &why.source,
        "witnesses": list(&why.witnesses),
        "own_ping_failed": why.own_ping_failed,
        "own_health": why.own_health,
        "accuser": &why.accuser,
        "suspected_millis": why.suspected_millis,
        "heard_millis": why.heard_millis,
        "witness_hints": list(why.witness_hints.iter().copied().map(Hint::word)),
        "witness_millis": why.witness_millis.clone(),
        "own_hint": why.own_hint.word(),
        "helpers_failed": list(&why.helpers_failed),
        "helpers_silent": list(&why.helpers_silent),
        "stuck_groups": list(&why.stuck_groups),
    })
}

pub(super) fn validity(validity: &Validity) -> Value {
    object!({
        "state": validity.state.word(),
        "basis": validity.basis.word(),
        "seen": list(&validity.seen),
        "needed": validity.needed,
        "missing": list(&validity.missing),
    })
}

pub(super) fn tags(node: &Node) -> Value {
    members(node.own_tags().map(|(name, value)| (name.clone(), value)))
}

/// Returns the one-way links: the name of the member at the other end, and the direction that works.
pub(super) fn links(links: &Links) -> Value {
    members(links.iter().map(|(name, direction)| (name.to_string(), direction.word())))
}

/// Returns lists of names by name: the members of groups, or the groups of members.
pub(super) fn names<T: AsRef<str>>(lists: &BTreeMap<T, Vec<Arc<str>>>) -> Value {
    members(lists.iter().map(|(name, names)| (name.as_ref().to_owned(), list(names.iter()))))
}

/// Returns the answer of one member of a group.
pub(super) fn reply(name: &Arc<str>, bytes: &[u8], error: Option<&Error>) -> Value {
    with_payload(object!({"name": name, "error": error.map(failure)}), bytes)
}

pub(super) fn map_info(map: &MapInfo) -> Value {
    object!({
        "name": &map.name,
        "entries": map.entries,
        "bytes": map.bytes,
        "max_bytes": map.max_bytes,
        "copies": list(&map.copies),
        "has_copy": map.has_copy,
        "resets": map.resets,
        "problem": map.problem.as_ref(),
    })
}

pub(super) fn presence_entry(entry: &PresenceEntry) -> Value {
    let place = object!({"name": &entry.node.name, "subject": &entry.subject, "key": &entry.key});
    with_payload(place, &entry.value)
}

/// Adds a payload in base64 and, if it is UTF-8, also as a text.
fn with_payload(value: Value, bytes: &[u8]) -> Value {
    let value = with(value, "bytes", Base64::encode_string(bytes));
    match std::str::from_utf8(bytes) {
        Ok(text) => with(value, "text", text),
        Err(_) => value,
    }
}

pub(super) fn lease(lease: &Lease) -> Value {
    object!({
        "term": lease.term,
        "remaining_millis": lease.remaining_millis,
        "term_quality": lease.term_quality.word(),
    })
}

pub(super) fn key(key: &KeyInfo) -> Value {
    object!({"id": key.id.as_str(), "seals": key.seals})
}

pub(super) fn member_keys(member: &MemberKeys) -> Value {
    object!({"name": &member.name, "answered": member.answered, "keys": member.keys.clone()})
}

pub(super) fn receipt(receipt: &Receipt) -> Value {
    let names = |nodes: &[Arc<Node>]| list(nodes.iter().map(|node| &node.name));
    object!({
        "label": receipt.label.to_string(),
        "confirmed": names(&receipt.confirmed),
        "missing": names(&receipt.missing),
    })
}

/// Returns an event with its kind. A payload is in base64 and, if it is UTF-8, also a text.
pub(super) fn event(event: &Event) -> Value {
    let value = match event {
        Event::Status { node: of, status, previous, source } => object!({
            "node": node(of), "status": status.word(), "previous": previous.word(), "source": source,
        }),
        Event::Broadcast { origin, index, label, bytes } => object!({
            "origin": node(origin), "index": *index, "label": label.to_string(), "bytes": Base64::encode_string(bytes),
        }),
        Event::Message { sender, bytes } => {
            object!({"sender": node(sender), "bytes": Base64::encode_string(bytes)})
        }
        Event::Leader { leader, term, scope } => {
            object!({"leader": leader.as_deref().map(node), "term": *term, "scope": *scope})
        }
        Event::Validity { validity: of } => object!({"validity": validity(of)}),
        Event::Node { node: of } => object!({"node": node(of)}),
        Event::Conflict { node: of, other_address } => {
            object!({"node": node(of), "other_address": other_address})
        }
        Event::Link { node: of, direction } => {
            object!({"node": node(of), "direction": direction.word()})
        }
        Event::Merged { members } => object!({"members": *members}),
        Event::Datacenter { number, lost } => object!({"number": *number, "lost": *lost}),
        Event::Lagged { missed } => object!({"missed": *missed}),
        Event::Closed { error } => object!({"error": error.as_deref().map(failure)}),
    };
    let value = with(value, "kind", event.kind().word());
    match event.payload().and_then(|bytes| std::str::from_utf8(bytes).ok()) {
        Some(text) => with(value, "text", text),
        None => value,
    }
}

fn failure(error: &Error) -> Value {
    object!({"code": error.code().word(), "message": error.message()})
}
