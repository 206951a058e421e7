//! The JSON form of wire values, as `tests/vectors/wire.json` has it for every language.
//!
//! Numbers of 64 bits and bytes are strings: decimal digits, and hex.

#![allow(dead_code)]

use seafoam_proto::election::rules::{Answer, Owner, Verdict};
use seafoam_proto::wire::{
    BroadcastRecord, Carrier, DecodeError, ElectionMessage, Evidence, Identity, IndexSet,
    MemberRecord, Message, Record, Status, Witness, WitnessSet,
};
use serde_json::{Value, json};

pub fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

/// Decodes pairs of hex digits. Returns `None` for any other text.
pub fn unhex(text: &str) -> Option<Vec<u8>> {
    let pairs = (0..text.len()).step_by(2);
    pairs.map(|at| u8::from_str_radix(text.get(at..at + 2)?, 16).ok()).collect()
}

pub fn carrier(carrier: Carrier) -> &'static str {
    match carrier {
        Carrier::Datagram => "datagram",
        Carrier::Stream => "stream",
    }
}

pub fn error(error: DecodeError) -> Value {
    match error {
        DecodeError::Truncated => json!({ "error": "truncated" }),
        DecodeError::BadVersion => json!({ "error": "bad_version" }),
        DecodeError::Sealed => json!({ "error": "sealed" }),
        DecodeError::ForeignCluster => json!({ "error": "foreign_cluster" }),
        DecodeError::UnknownKind(kind) => json!({ "error": "unknown_kind", "kind": kind }),
        DecodeError::BadField(field) => json!({ "error": "bad_field", "field": field }),
        DecodeError::Oversized => json!({ "error": "oversized" }),
    }
}

#[expect(clippy::too_many_lines, reason = "one arm for each kind of message")]
pub fn message(message: &Message) -> Value {
    match message {
        Message::Ping { sequence, from, to } => {
            json!({ "kind": "ping", "sequence": sequence, "from": from, "to": to })
        }
        Message::Ack { sequence, from, incarnation } => {
            json!({ "kind": "ack", "sequence": sequence, "from": from, "incarnation": incarnation })
        }
        Message::PingReq { sequence, from, to, target } => json!({
            "kind": "ping_req", "sequence": sequence, "from": from, "to": to,
            "target": target.to_string(),
        }),
        Message::Nack { sequence, from } => {
            json!({ "kind": "nack", "sequence": sequence, "from": from })
        }
        Message::Gossip { from } => json!({ "kind": "gossip", "from": from }),
        Message::Announce {} => json!({ "kind": "announce" }),
        Message::KeysAsk { sequence, from, first } => {
            json!({ "kind": "keys_ask", "sequence": sequence, "from": from, "first": first })
        }
        Message::KeysTell { sequence, from, ids } => json!({
            "kind": "keys_tell", "sequence": sequence, "from": from, "ids": ids.as_slice(),
        }),
        Message::SyncRequest { from, flags, release } => {
            json!({ "kind": "sync_request", "from": from, "flags": flags, "release": release })
        }
        Message::Elect { from, configuration, word } => elect(*from, *configuration, word),
        Message::Direct { sequence, from, to } => {
            json!({ "kind": "direct", "sequence": sequence, "from": from, "to": to })
        }
        Message::DirectAck { sequence, from } => {
            json!({ "kind": "direct_ack", "sequence": sequence, "from": from })
        }
        Message::DirectStream { sequence, from, to } => {
            json!({ "kind": "direct_stream", "sequence": sequence, "from": from, "to": to })
        }
        Message::DirectStreamAck { sequence, from } => {
            json!({ "kind": "direct_stream_ack", "sequence": sequence, "from": from })
        }
        Message::ReportAsk { from, to } => json!({ "kind": "report_ask", "from": from, "to": to }),
        Message::ReportTell { from } => json!({ "kind": "report_tell", "from": from }),
        Message::Register { from } => json!({ "kind": "register", "from": from }),
        Message::JobLease { from, configuration } => {
            json!({ "kind": "job_lease", "from": from, "configuration": configuration })
        }
        Message::ClaimRows { from, to } => json!({ "kind": "claim_rows", "from": from, "to": to }),
        Message::WatchOpen { from, to } => json!({ "kind": "watch_open", "from": from, "to": to }),
        Message::GroupOpen { from, to, epoch, acknowledged } => json!({
            "kind": "group_open", "from": from, "to": to, "epoch": epoch.to_string(),
            "acknowledged": acknowledged.to_string(),
        }),
        Message::GroupOpened { from, delivered, release } => json!({
            "release": release,
            "kind": "group_opened", "from": from, "delivered": delivered.to_string(),
        }),
        Message::Claim { from, message } => super::claims::json(*from, message),
        Message::WorkAsk { from, to, sent, version, weight } => json!({
            "kind": "work_ask", "from": from, "to": to, "sent": sent.to_string(),
            "version": version.to_string(), "weight": weight,
        }),
        Message::WorkTell { from, to, sent, version } => json!({
            "kind": "work_tell", "from": from, "to": to, "sent": sent.to_string(),
            "version": version.to_string(),
        }),
        Message::Ended { from, short_id, owner: ended } => {
            json!({ "kind": "ended", "from": from, "short_id": short_id, "owner": owner(ended) })
        }
        Message::EndedAck { from, short_id } => {
            json!({ "kind": "ended_ack", "from": from, "short_id": short_id })
        }
        Message::GroupCopy { from, to, epoch, acknowledged } => json!({
            "kind": "group_copy", "from": from, "to": to, "epoch": epoch.to_string(),
            "acknowledged": acknowledged.to_string(),
        }),
        Message::GroupCopied { from, to, epoch, delivered } => json!({
            "kind": "group_copied", "from": from, "to": to, "epoch": epoch.to_string(),
            "delivered": delivered.to_string(),
        }),
        Message::SyncResponse { from, flags, release } => {
            json!({ "kind": "sync_response", "from": from, "flags": flags, "release": release })
        }
    }
}

fn elect(from: u32, configuration: u64, word: &ElectionMessage) -> Value {
    let (kind, said) = match word {
        ElectionMessage::Prepare(poll) => ("poll", json!({ "trial": poll.pre_vote })),
        ElectionMessage::Promise { place, vote } => (
            "vote",
            json!({
                "place": place, "trial": vote.pre_vote, "term": vote.term.to_string(),
                "term_is_yours": vote.term_is_yours, "answer": answer(&vote.answer),
            }),
        ),
        ElectionMessage::Accept(claim) => ("claim", json!({ "term": claim.term.to_string() })),
        ElectionMessage::Accepted { place, grant, durable } => {
            let verdict = match grant.verdict {
                Verdict::Granted => json!({ "kind": "granted", "durable": durable }),
                Verdict::Refused { promised, term } => {
                    json!({ "kind": "refused", "promised": promised, "term": term.to_string() })
                }
            };
            ("grant", json!({ "place": place, "verdict": verdict }))
        }
        ElectionMessage::Release { successor, .. } => {
            ("release", json!({ "successor": successor }))
        }
        ElectionMessage::Released { place, .. } => ("released", json!({ "place": place })),
        ElectionMessage::Free(_) => ("free", json!({})),
        ElectionMessage::Handoff(_) => ("handoff", json!({})),
        ElectionMessage::TermAsk(_) => ("term_ask", json!({})),
        ElectionMessage::TermTell { place, floor, .. } => {
            let mut said =
                json!({ "place": place, "term": floor.map(|floor| floor.term.to_string()) });
            if let Some(known) = floor.and_then(|floor| floor.owner) {
                said["owner"] = owner(&known);
            }
            ("term_tell", said)
        }
        ElectionMessage::ListAsk(_) => ("list_ask", json!({})),
        ElectionMessage::ListTell { place, durable, written, term, .. } => (
            "list_tell",
            json!({
                "place": place, "durable": durable, "written": written,
                "term": term.to_string(),
            }),
        ),
        ElectionMessage::ListSet { term, .. } => ("list_set", json!({ "term": term.to_string() })),
        ElectionMessage::ListNews { version, .. } => ("list_news", json!({ "version": version })),
    };
    let ballot = word.ballot();
    json!({
        "kind": kind, "from": from, "configuration": configuration.to_string(),
        "ballot": { "counter": ballot.counter, "owner": owner(&ballot.owner) }, "said": said,
    })
}

fn owner(owner: &Owner) -> Value {
    json!({
        "generation": owner.generation.to_string(), "run": owner.instance.to_string(),
        "name": owner.name.to_string(),
    })
}

fn answer(answer: &Answer) -> Value {
    match answer {
        Answer::Free { own } => json!({ "kind": "free", "own": own }),
        Answer::Held { owner: other, remaining } => json!({
            "kind": "held", "owner": owner(other), "remaining_millis": remaining.as_millis() as u64,
        }),
        Answer::Rejected { promised } => json!({ "kind": "rejected", "promised": promised }),
    }
}

pub fn record(record: &Record) -> Value {
    match record {
        Record::Member(record) => member(record),
        Record::Newcomer(record) => {
            let mut fields = member(record);
            fields["kind"] = "newcomer".into();
            fields
        }
        Record::Broadcast(record) => broadcast(record),
        Record::Digest(digest) => json!({ "kind": "digest", "digest": hex(digest) }),
        Record::Beacon { lighthouse, sequence, age } => {
            json!({ "kind": "beacon", "lighthouse": lighthouse, "sequence": sequence, "age": age })
        }
        Record::LeaderAnnouncement(herald) => json!({
            "kind": "herald", "scope": herald.scope, "term": herald.term.to_string(),
            "sequence": herald.sequence, "leader": herald.leader,
        }),
        Record::TimedBeacon { lighthouse, sequence, age, interval } => json!({
            "kind": "beacon", "lighthouse": lighthouse, "sequence": sequence, "age": age,
            "interval": interval,
        }),
        Record::TimedAnnouncement { announcement, lease } => json!({
            "kind": "herald", "scope": announcement.scope, "term": announcement.term.to_string(),
            "sequence": announcement.sequence, "leader": announcement.leader, "lease": lease,
        }),
        Record::Receipt { origin, index } => {
            json!({ "kind": "receipt", "origin": origin, "index": index })
        }
        Record::Have(set) => indexes("have", *set),
        Record::Want(set) => indexes("want", *set),
        Record::Ask { peer } => json!({ "kind": "ask", "peer": peer }),
        Record::Heard { peer, millis } => {
            json!({ "kind": "heard", "peer": peer, "millis": millis })
        }
        Record::Repeat { millis, times } => {
            json!({ "kind": "repeat", "millis": millis, "times": times })
        }
        Record::Watch => json!({ "kind": "watch" }),
        Record::Piece(bytes) => json!({ "kind": "piece", "bytes": hex(bytes) }),
        Record::WorkDetails(bytes) => json!({ "kind": "work_details", "bytes": hex(bytes) }),
        Record::About(bytes) => json!({ "kind": "about", "bytes": hex(bytes) }),
        Record::Tombstone(it) => json!({
            "kind": "tombstone", "name": &*it.identity.name, "address": it.address.to_string(),
            "generation": it.identity.generation.to_string(), "run": it.identity.instance.to_string(),
            "incarnation": it.incarnation, "age_millis": it.age_millis
        }),
        Record::Tally(it) => json!({
            "kind": "tally", "origin": it.origin, "member": it.member, "after": it.after,
            "last": it.last, "age_millis": it.age_millis
        }),
        Record::Datacenter(record) => json!({
            "kind": "datacenter",
            "observer": record.observer,
            "number": record.number,
            "version": record.version,
            "witnesses": witnesses(&record.witnesses),
        }),
    }
}

fn witnesses(set: &WitnessSet) -> Vec<Value> {
    let one = |witness: Witness| json!({ "handle": witness.short_id, "evidence": evidence(witness.evidence) });
    set.iter().map(one).collect()
}

fn indexes(kind: &str, set: IndexSet) -> Value {
    json!({ "kind": kind, "origin": set.origin, "highest": set.highest, "below": set.below })
}

pub fn identity(identity: &Identity) -> Value {
    json!({
        "name": &*identity.name,
        "generation": identity.generation.to_string(),
        "run": identity.instance.to_string(),
    })
}

pub fn status(status: Status) -> &'static str {
    match status {
        Status::Unknown => "unknown",
        Status::Alive => "alive",
        Status::Suspected => "suspected",
        Status::Dead => "dead",
        Status::Left => "left",
    }
}

fn evidence(evidence: Evidence) -> &'static str {
    match evidence {
        Evidence::Silent => "silent",
        Evidence::Hung => "hung",
        Evidence::Gone => "gone",
    }
}

fn member(member: &MemberRecord) -> Value {
    json!({
        "kind": "member",
        "identity": identity(&member.identity),
        "address": member.address.to_string(),
        "status": status(member.status),
        "incarnation": member.incarnation,
        "datacenter": member.datacenter,
        "is_lighthouse": member.is_lighthouse,
        "eligible": member.candidacy.eligible,
        "priority": member.candidacy.priority,
        "tags": member.tags.as_ref().map(|tags| hex(tags)),
        "source": member.source,
        "witnesses": witnesses(&member.witnesses),
    })
}

fn broadcast(broadcast: &BroadcastRecord) -> Value {
    json!({
        "kind": "broadcast",
        "origin": identity(&broadcast.origin),
        "address": broadcast.address.to_string(),
        "index": broadcast.index,
        "receipt": broadcast.receipt,
        "bytes": hex(&broadcast.bytes),
    })
}
