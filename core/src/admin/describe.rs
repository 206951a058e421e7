//! Converts the types of the API to those of the endpoint's responses.

use std::collections::BTreeMap;
use std::sync::Arc;

use base64ct::{Base64, Encoding};

use super::model;
use super::source::Reason;
use crate::api::work::{GroupWork, Holder, Idle, JobWork, KeyWork, Worker};
use crate::{
    About, Error, Event, LockRecord, MapInfo, MemberKeys, Node, PresenceEntry, Receipt, RunRecord,
    TaskRecord, Validity,
};

pub(super) fn texts(values: &[impl ToString]) -> Vec<String> {
    values.iter().map(ToString::to_string).collect()
}

pub(super) fn lists(
    lists: &BTreeMap<impl ToString, Vec<Arc<str>>>,
) -> BTreeMap<String, Vec<String>> {
    lists.iter().map(|(name, list)| (name.to_string(), texts(list))).collect()
}

/// Returns a payload in base64 and, if it is UTF-8, also as a text.
fn payload(bytes: &[u8]) -> (String, Option<String>) {
    (Base64::encode_string(bytes), str::from_utf8(bytes).ok().map(str::to_owned))
}

pub(super) fn node(node: &Node) -> model::Node {
    model::Node {
        name: node.name.to_string(),
        address: node.address.to_string(),
        ip: node.ip.map(|ip| ip.to_string()),
        port: node.port,
        status: node.status.to_string(),
        rank: node.rank.to_string(),
        is_lighthouse: node.is_lighthouse,
        datacenter: node.datacenter,
        generation: node.generation,
        incarnation: node.incarnation,
        ping_millis: node.ping_millis,
        age_millis: node.age_millis,
        timestamp_millis: node.timestamp_millis,
        emit_counter: node.emit_counter,
        status_source: node.status_source.to_string(),
        tags: node.own_tags().map(|(key, value)| (key.clone(), value.clone())).collect(),
        meta: Base64::encode_string(&node.meta()),
        about: None,
    }
}

pub(super) fn about(about: &About) -> model::About {
    let About { program, language, version, host, pid, started_millis } = about.clone();
    model::About { program, language, version, host, pid, started_millis }
}

pub(super) fn why(Reason { why, at }: &Reason) -> model::Why {
    model::Why {
        node: node(&why.node),
        since_millis: why.since_millis,
        source: why.source.to_string(),
        witnesses: texts(&why.witnesses),
        own_ping_failed: why.own_ping_failed,
        own_health: why.own_health,
        accuser: why.accuser.to_string(),
        suspected_millis: why.suspected_millis,
        heard_millis: why.heard_millis,
        witness_hints: texts(&why.witness_hints),
        witness_millis: why.witness_millis.clone(),
        own_hint: why.own_hint.to_string(),
        helpers_failed: texts(&why.helpers_failed),
        helpers_silent: texts(&why.helpers_silent),
        stuck_groups: texts(&why.stuck_groups),
        at: *at,
    }
}

pub(super) fn quorum(validity: &Validity) -> model::Quorum {
    model::Quorum {
        state: validity.state.to_string(),
        basis: validity.basis.to_string(),
        seen: texts(&validity.seen),
        needed: validity.needed,
        missing: texts(&validity.missing),
    }
}

pub(super) fn member_keys(MemberKeys { name, answered, keys }: &MemberKeys) -> model::MemberKeys {
    model::MemberKeys { name: name.to_string(), answered: *answered, keys: keys.clone() }
}

fn error(error: &Error) -> model::RefusalText {
    model::RefusalText { code: error.code().to_string(), message: error.message().to_owned() }
}

pub(super) fn reply(
    name: &str,
    response: &crate::Payload,
    failure: Option<&Error>,
) -> model::Reply {
    let (bytes, text) = payload(response);
    let headers = response.headers().iter().map(|(name, value)| (name.into(), value.into()));
    model::Reply {
        name: name.to_owned(),
        bytes,
        text,
        headers: headers.collect(),
        error: failure.map(error),
    }
}

pub(super) fn presence_entry(entry: &PresenceEntry) -> model::PresenceEntry {
    let [subject, key, name] =
        [&entry.subject, &entry.key, &entry.node.name].map(ToString::to_string);
    let (bytes, text) = payload(&entry.value);
    model::PresenceEntry { subject, key, name, bytes, text }
}

pub(super) fn receipt(Receipt { label, confirmed, missing }: &Receipt) -> model::Receipt {
    let names = |nodes: &[Arc<Node>]| nodes.iter().map(|node| node.name.to_string()).collect();
    let (confirmed, missing) = (names(confirmed), names(missing));
    model::Receipt { label: label.to_string(), confirmed, missing }
}

pub(super) fn map(map: &MapInfo) -> model::MapInfo {
    let MapInfo { entries, bytes, max_bytes, has_copy, resets, .. } = *map;
    let (name, copies, problem) = (map.name.to_string(), texts(&map.copies), map.problem.clone());
    model::MapInfo { name, entries, bytes, max_bytes, copies, has_copy, resets, problem }
}

pub(super) fn task(task: &TaskRecord) -> model::Task {
    let run = |run: &RunRecord| model::Run {
        outcome: run.outcome.to_string(),
        scheduled_millis: run.scheduled_millis,
        started_millis: run.started_millis,
        duration_millis: run.duration_millis,
        attempt: run.attempt,
        member: run.member.to_string(),
        host: run.host.to_string(),
    };
    model::Task {
        name: task.name.to_string(),
        last_run: task.last_run.as_ref().map(run),
        last_success_millis: task.last_success_millis,
        last_failure_millis: task.last_failure_millis,
        last_missed_millis: task.last_missed_millis,
        missed: task.missed,
    }
}

pub(super) fn lock(lock: &LockRecord) -> model::HeldLock {
    model::HeldLock {
        name: lock.name.to_string(),
        id: lock.id.to_string(),
        holder: lock.holder.to_string(),
        token: lock.token,
        acquired_millis: lock.acquired_millis,
        remaining_millis: lock.remaining_millis,
        has_lease: lock.has_lease,
        is_revoked: lock.is_revoked,
        waiters: lock.waiters,
    }
}

pub(super) fn group_work(group: &GroupWork) -> model::GroupWork {
    let worker = |worker: &Worker| model::Worker {
        name: worker.name.to_string(),
        is_exclusive: worker.is_exclusive,
        state: worker.state.to_string(),
        listed_count: worker.listed_count,
        held_count: worker.held_count,
    };
    let key = |key: &KeyWork| model::KeyWork {
        key: key.key.to_string(),
        holders: key.holders.iter().map(holder).collect(),
        idle: key.idle.as_ref().map(idle),
    };
    model::GroupWork {
        name: group.name.to_string(),
        is_exclusive: group.is_exclusive,
        key_count: group.key_count,
        idle_count: group.idle_count,
        duplicate_count: group.duplicate_count,
        workers: group.workers.iter().map(worker).collect(),
        keys: group.keys.iter().map(key).collect(),
    }
}

pub(super) fn job_work(job: &JobWork) -> model::JobWork {
    model::JobWork {
        name: job.name.to_string(),
        candidates: texts(&job.candidates),
        holders: job.holders.iter().map(holder).collect(),
        idle: job.idle.as_ref().map(idle),
    }
}

fn holder(Holder { name, token, since_millis }: &Holder) -> model::Holder {
    model::Holder { name: name.to_string(), token: *token, since_millis: *since_millis }
}

fn idle(idle: &Idle) -> model::Idle {
    model::Idle { reason: idle.reason.to_string(), message: idle.message.to_string() }
}

pub(super) fn event(event: &Event) -> model::Event {
    use model::Event as Described;
    match event {
        Event::Status { node: member, status, previous, source } => Described::Status {
            node: node(member),
            status: status.to_string(),
            previous: previous.to_string(),
            source: source.to_string(),
        },
        Event::Broadcast { origin, index, label, bytes } => {
            let (origin, label, (bytes, text)) = (node(origin), label.to_string(), payload(bytes));
            Described::Broadcast { origin, index: *index, label, bytes, text }
        }
        Event::Message { sender, bytes } => {
            let (bytes, text) = payload(bytes);
            Described::Message { sender: node(sender), bytes, text }
        }
        Event::Leader { leader, term, scope } => {
            Described::Leader { leader: leader.as_deref().map(node), term: *term, scope: *scope }
        }
        Event::Validity { validity } => Described::Validity { validity: quorum(validity) },
        Event::Node { node: member } => Described::Node { node: node(member) },
        Event::Conflict { node: member, other_address } => {
            Described::Conflict { node: node(member), other_address: other_address.to_string() }
        }
        Event::Link { node: member, direction } => {
            Described::Link { node: node(member), direction: direction.to_string() }
        }
        &Event::Merged { members } => Described::Merged { members },
        &Event::Datacenter { number, lost } => Described::Datacenter { number, lost },
        &Event::Lagged { missed } => Described::Lagged { missed },
        Event::Closed { error: cause } => Described::Closed { error: cause.as_deref().map(error) },
    }
}
