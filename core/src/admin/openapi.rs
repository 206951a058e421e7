//! The description of the endpoint in OpenAPI 3.1, made from the table of routes and the tables of the
//! API.

use std::fmt::Display;

use serde_json::{Value, json};

use super::routes::{ROUTES, Route};
use crate::api::event::{AnyEventKind, EVENT_FIELDS};
use crate::api::keys::{KEY_INFO_FIELDS, MEMBER_KEYS_FIELDS};
use crate::api::node::NODE_FIELDS;
use crate::api::validity::{VALIDITY_FIELDS, WHY_FIELDS};
use crate::api::work::{IdleReason, WORK_RECORDS, WorkerState};
use crate::{
    EventKind, Hint, LinkDirection, NodeRank, NodeStatus, RunOutcome, Stats, TermQuality,
    ValidityBasis, ValidityState,
};

/// Names and types of the fields of a record.
type Fields = &'static [(&'static str, &'static str)];

/// Records that only this endpoint has.
const ENDPOINT_RECORDS: &[(&str, Fields)] = &[
    (
        "Members",
        &[
            ("local", "text"),
            ("members", "list of Node"),
            ("links", "map of text to LinkDirection"),
            ("groups", "map of text to list of text"),
            ("stuck_groups", "map of text to list of text"),
            ("problems", "list of Problem"),
            ("health", "Health"),
            ("is_health_pending", "bool"),
        ],
    ),
    ("Health", &[("state", "text"), ("leader", "text or none"), ("headlines", "list of Headline")]),
    ("Headline", &[("check", "text"), ("state", "text"), ("title", "text"), ("detail", "text")]),
    (
        "Problem",
        &[
            ("check", "text"),
            ("state", "text"),
            ("title", "text"),
            ("detail", "text"),
            ("fix", "text or none"),
            ("blocks_election", "bool"),
        ],
    ),
    (
        "FailingFunction",
        &[
            ("job", "text or none"),
            ("state", "text"),
            ("title", "text"),
            ("detail", "text"),
            ("fix", "text"),
            ("members", "list of FailingMember"),
        ],
    ),
    (
        "FailingMember",
        &[
            ("name", "text"),
            ("kind", "text"),
            ("count", "u32"),
            ("since_millis", "u64"),
            ("text", "text"),
            ("is_blocked", "bool"),
        ],
    ),
    ("Voter", &[("name", "text"), ("state", "text"), ("can_vote", "bool"), ("reason", "text")]),
    (
        "About",
        &[
            ("program", "text"),
            ("language", "text"),
            ("version", "text"),
            ("host", "text"),
            ("pid", "u32"),
            ("started_millis", "u64"),
        ],
    ),
    ("Ping", &[("millis", "f64")]),
    (
        "Leader",
        &[
            ("leader", "Node or none"),
            ("since", "u64 or none"),
            ("is_leader", "bool"),
            ("lease", "Lease or none"),
        ],
    ),
    ("Lease", &[("term", "u64"), ("remaining_millis", "u64"), ("term_quality", "TermQuality")]),
    ("Claim", &[("claimed", "bool")]),
    (
        "ClaimState",
        &[("is_claimed", "bool"), ("is_forever", "bool"), ("remaining_millis", "u64 or none")],
    ),
    (
        "TaskRecord",
        &[
            ("name", "text"),
            ("last_run", "RunRecord or none"),
            ("last_success_millis", "u64 or none"),
            ("last_failure_millis", "u64 or none"),
            ("last_missed_millis", "u64 or none"),
            ("missed", "u32"),
        ],
    ),
    (
        "RunRecord",
        &[
            ("outcome", "RunOutcome"),
            ("scheduled_millis", "u64"),
            ("started_millis", "u64"),
            ("duration_millis", "u64 or none"),
            ("attempt", "u32"),
            ("member", "text"),
            ("host", "text"),
        ],
    ),
    ("TaskRemoval", &[("removed", "bool")]),
    (
        "LockRecord",
        &[
            ("name", "text"),
            ("id", "text"),
            ("holder", "text"),
            ("token", "u64"),
            ("acquired_millis", "u64 or none"),
            ("remaining_millis", "u64"),
            ("has_lease", "bool"),
            ("is_revoked", "bool"),
            ("waiters", "u32"),
        ],
    ),
    (
        "MapInfo",
        &[
            ("name", "text"),
            ("entries", "u64"),
            ("bytes", "u64"),
            ("max_bytes", "u64"),
            ("copies", "list of text"),
            ("has_copy", "bool"),
            ("resets", "u64"),
            ("problem", "text or none"),
        ],
    ),
    ("LockRelease", &[("lock", "LockRecord or none")]),
    ("VoterProgress", &[("complete", "bool"), ("message", "text")]),
    ("KeyId", &[("id", "text")]),
    ("Receipt", &[("label", "text"), ("confirmed", "list of text"), ("missing", "list of text")]),
    (
        "Reply",
        &[
            ("name", "text"),
            ("bytes", "bytes"),
            ("text", "text"),
            ("headers", "map of text to text"),
            ("error", "Error or none"),
        ],
    ),
    ("Presence", &[("count", "u64"), ("entries", "list of PresenceEntry")]),
    (
        "PresenceEntry",
        &[
            ("name", "text"),
            ("subject", "text"),
            ("key", "text"),
            ("bytes", "bytes"),
            ("text", "text"),
        ],
    ),
    ("Error", &[("code", "text"), ("message", "text")]),
    ("Failure", &[("error", "Error")]),
];

/// Returns the whole description.
pub(super) fn document() -> Value {
    let paths = ROUTES.iter().map(|Route { path, .. }| {
        let routes = ROUTES.iter().filter(|route| route.path == *path);
        let operations =
            routes.map(|route| (route.method.as_str().to_lowercase(), operation(route)));
        (*path, operations.collect::<Value>())
    });
    let token = json!({"type": "http", "scheme": "bearer"});
    json!({
        "openapi": "3.1.0",
        "info": {
            "title": "seafoam",
            "version": crate::VERSION,
            "description": "State of a running node of a seafoam cluster, and actions on it.",
        },
        "paths": paths.collect::<Value>(),
        "components": {"schemas": schemas(), "securitySchemes": {"token": token}},
        // A node without a token accepts requests of its own machine.
        "security": [{"token": []}, {}],
    })
}

/// Returns the OpenAPI operation of a route: its parameters, body and responses.
fn operation(route: &Route) -> Value {
    let text = || json!({"type": "string"});
    let in_path =
        route.path.split('/').filter_map(|part| part.strip_prefix('{')?.strip_suffix('}'));
    let in_path =
        in_path.map(|name| json!({"name": name, "in": "path", "required": true, "schema": text()}));
    let in_query = route.parameters.iter().map(|(name, about)| {
        json!({"name": *name, "in": "query", "description": *about, "schema": text()})
    });
    let answer = match route.returns {
        "page" => content("text/html", &text()),
        "text" => content("text/plain", &text()),
        "Events" => content("text/event-stream", &schema("Event")),
        name => content("application/json", &schema(name)),
    };
    let failure = content("application/json", &schema("Failure"));
    let mut operation = json!({
        "summary": route.about,
        "parameters": in_path.chain(in_query).collect::<Vec<_>>(),
        "responses": {
            "200": {"description": "Success", "content": answer},
            "default": {"description": "The request failed. Nothing has changed.", "content": failure},
        },
    });
    let Some(about) = route.body else { return operation };
    let body = if about.contains("JSON") {
        content("application/json", &schema("map"))
    } else {
        // Generators of clients need the format, although OpenAPI 3.1 does not.
        content("application/octet-stream", &json!({"type": "string", "format": "binary"}))
    };
    operation["requestBody"] = json!({"description": about, "required": true, "content": body});
    operation
}

fn content(kind: &str, schema: &Value) -> Value {
    json!({kind: {"schema": schema}})
}

/// Returns the schemas of all named types.
fn schemas() -> Value {
    let tables: [(&str, Fields); 4] = [
        ("Why", WHY_FIELDS),
        ("Validity", VALIDITY_FIELDS),
        ("KeyInfo", KEY_INFO_FIELDS),
        ("MemberKeys", MEMBER_KEYS_FIELDS),
    ];
    let extended = |fields: Fields, more: Fields| record(&[fields, more].concat());
    let stats = Stats::ROWS
        .iter()
        .map(|(name, _, about)| (*name, json!({"type": "integer", "description": about})));
    let of_cluster = |kind: AnyEventKind| EventKind::from_number(kind.number()).is_some();
    let kinds = EVENT_FIELDS.iter().filter(|(kind, _)| of_cluster(*kind)).map(|(kind, fields)| {
        json!({"allOf": [
            {"properties": {"kind": {"const": kind.word()}}},
            record(fields),
        ]})
    });
    const ABOUT: (&str, &str) = ("about", "About or none");
    let single = [
        ("Node", extended(NODE_FIELDS, &[ABOUT])),
        (
            "Member",
            extended(
                NODE_FIELDS,
                &[
                    ABOUT,
                    ("why", "Why or none"),
                    ("stuck_groups", "list of text"),
                    ("key_mismatch", "text or none"),
                ],
            ),
        ),
        ("Quorum", extended(VALIDITY_FIELDS, &[("is_valid", "bool")])),
        ("Stats", json!({"type": "object", "properties": stats.collect::<Value>()})),
        ("Event", json!({"oneOf": kinds.collect::<Vec<_>>()})),
        ("NodeStatus", words(NodeStatus::ALL)),
        ("NodeRank", words(NodeRank::ALL)),
        ("ValidityState", words(ValidityState::ALL)),
        ("ValidityBasis", words(ValidityBasis::ALL)),
        ("TermQuality", words(TermQuality::ALL)),
        ("Hint", words(Hint::ALL)),
        ("LinkDirection", words(LinkDirection::ALL)),
        ("IdleReason", words(IdleReason::ALL)),
        ("WorkerState", words(WorkerState::ALL)),
        ("RunOutcome", words(RunOutcome::ALL)),
    ];
    let records = tables.iter().chain(ENDPOINT_RECORDS).chain(WORK_RECORDS);
    records.map(|(name, fields)| (*name, record(fields))).chain(single).collect()
}

/// Returns the schema of an enum.
fn words<T: Display>(words: &[T]) -> Value {
    json!({"type": "string", "enum": words.iter().map(T::to_string).collect::<Vec<_>>()})
}

fn record(fields: &[(&str, &str)]) -> Value {
    let properties: Value = fields.iter().map(|(name, shape)| (*name, schema(shape))).collect();
    json!({"type": "object", "properties": properties})
}

/// Translates a type in the notation of the tables.
fn schema(shape: &str) -> Value {
    if let Some(shape) = shape.strip_suffix(" or none") {
        return json!({"anyOf": [schema(shape), {"type": "null"}]});
    }
    if let Some(shape) = shape.strip_prefix("list of ") {
        return json!({"type": "array", "items": schema(shape)});
    }
    if let Some(shape) = shape.strip_prefix("map of text to ") {
        return json!({"type": "object", "additionalProperties": schema(shape)});
    }
    let kind = match shape {
        "text" => "string",
        "bool" => "boolean",
        "f64" => "number",
        "u8" | "u16" | "u32" | "u64" => "integer",
        "nothing" | "map" => "object",
        "bytes" => return json!({"type": "string", "contentEncoding": "base64"}),
        name => return json!({"$ref": format!("#/components/schemas/{name}")}),
    };
    json!({"type": kind})
}
