//! The types of the API as JSON. The names are those of every other language; a test compares them with
//! the tables in `api/`.

use base64ct::{Base64, Encoding};

use super::value::{Object, ToJson, fields, object, records, texts};
use crate::api::work::{
    GroupWork, Holder, Idle, IdleReason, JobWork, KeyWork, WorkReport, Worker, WorkerState,
};
use crate::membership::links::Links;
use crate::{
    About, Error, ErrorCode, Event, EventKind, Hint, KeyInfo, Label, Lease, LinkDirection,
    LockRecord, MapInfo, MemberKeys, Node, NodeRank, NodeStatus, PresenceEntry, Receipt,
    RunOutcome, RunRecord, TaskRecord, TermQuality, Validity, ValidityBasis, ValidityState, Why,
};

texts! {
    ErrorCode, EventKind, Hint, IdleReason, Label, LinkDirection, NodeRank, NodeStatus, RunOutcome,
    TermQuality, ValidityBasis, ValidityState, WorkerState
}

records! {
    About: program, language, version, host, pid, started_millis;
    Why: node, since_millis, source, witnesses, own_ping_failed, own_health, accuser,
        suspected_millis, heard_millis, witness_hints, witness_millis, own_hint, helpers_failed,
        helpers_silent, stuck_groups;
    Lease: term, remaining_millis, term_quality;
    KeyInfo: id, seals;
    MemberKeys: name, answered, keys;
    MapInfo: name, entries, bytes, max_bytes, copies, has_copy, resets, problem;
    TaskRecord: name, last_run, last_success_millis, last_failure_millis, last_missed_millis, missed;
    RunRecord: outcome, scheduled_millis, started_millis, duration_millis, attempt, member, host;
    LockRecord: name, id, holder, token, acquired_millis, remaining_millis, has_lease, is_revoked,
        waiters;
    GroupWork: name, is_exclusive, key_count, idle_count, duplicate_count, workers, keys;
    Worker: name, is_exclusive, state, listed_count, held_count;
    KeyWork: key, holders, idle;
    JobWork: name, candidates, holders, idle;
    Holder: name, token, since_millis;
    Idle: reason, message;
}

impl ToJson for Node {
    fn to_json(&self) -> String {
        node(self).to_json()
    }
}

impl ToJson for Error {
    fn to_json(&self) -> String {
        object!({"code": self.code(), "message": self.message()}).to_json()
    }
}

pub(super) fn node(node: &Node) -> Object {
    let plain = fields!(node;
        name, address, ip, port, status, rank, is_lighthouse, datacenter, generation, incarnation,
        ping_millis, age_millis, timestamp_millis, emit_counter, status_source
    );
    plain.with("tags", tags(node)).with("meta", Base64::encode_string(&node.meta()))
}

pub(super) fn validity(validity: &Validity) -> Object {
    fields!(validity; state, basis, seen, needed, missing)
}

pub(super) fn work_report(report: &WorkReport) -> Object {
    fields!(report; leader, groups, jobs, unanswered).with("idle_count", report.idle_count())
}

pub(super) fn tags(node: &Node) -> Object {
    node.own_tags().collect()
}

/// Returns the one-way links: the name of the member at the other end, and the direction that works.
pub(super) fn links(links: &Links) -> Object {
    links.iter().collect()
}

/// Returns the answer of one member of a group.
pub(super) fn reply(name: &str, bytes: &[u8], error: Option<&Error>) -> Object {
    with_payload(object!({"name": name, "error": error}), bytes)
}

pub(super) fn presence_entry(entry: &PresenceEntry) -> Object {
    with_payload(fields!(entry; subject, key).with("name", &entry.node.name), &entry.value)
}

/// Adds a payload in base64 and, if it is UTF-8, also as a text.
fn with_payload(object: Object, bytes: &[u8]) -> Object {
    let object = object.with("bytes", Base64::encode_string(bytes));
    match str::from_utf8(bytes) {
        Ok(text) => object.with("text", text),
        Err(_) => object,
    }
}

pub(super) fn receipt(Receipt { label, confirmed, missing }: &Receipt) -> Object {
    let [confirmed, missing] =
        [confirmed, missing].map(|nodes| nodes.iter().map(|node| &node.name).collect::<Vec<_>>());
    object!({"label": label, "confirmed": confirmed, "missing": missing})
}

/// Returns an event with its kind.
pub(super) fn event(event: &Event) -> Object {
    let object = match event {
        Event::Status { node, status, previous, source } => {
            object!({"node": node, "status": status, "previous": previous, "source": source})
        }
        Event::Broadcast { origin, index, label, bytes } => {
            with_payload(object!({"origin": origin, "index": index, "label": label}), bytes)
        }
        Event::Message { sender, bytes } => with_payload(object!({"sender": sender}), bytes),
        Event::Leader { leader, term, scope } => {
            object!({"leader": leader, "term": term, "scope": scope})
        }
        Event::Validity { validity: quorum } => object!({"validity": validity(quorum)}),
        Event::Node { node } => object!({"node": node}),
        Event::Conflict { node, other_address } => {
            object!({"node": node, "other_address": other_address})
        }
        Event::Link { node, direction } => object!({"node": node, "direction": direction}),
        Event::Merged { members } => object!({"members": members}),
        Event::Datacenter { number, lost } => object!({"number": number, "lost": lost}),
        Event::Lagged { missed } => object!({"missed": missed}),
        Event::Closed { error } => object!({"error": error}),
    };
    object.with("kind", event.kind())
}
