//! Compares `include/seafoam-api.json` with the tables of the public API. The tests of the bindings use
//! that file. `BLESS=1` rewrites it.

#[path = "../../proto/tests/engine/wire_support/rows.rs"]
mod rows;

use std::fmt::Write as _;
use std::path::Path;

use seafoam::api::calls::MAP_CALLS;
use seafoam::api::value::Accepts;
use seafoam::{
    AnyEventKind, CLUSTER_CALLS, CONFIG_KEYS, Call, ConfigKey, DATACENTER_NONE, EVENT_FIELDS,
    ErrorCode, GROUP_CALLS, Hint, JOB_CALLS, JOIN_FAILURE_FIELDS, JOINED_FIELDS, JoinReason,
    KEY_INFO_FIELDS, KEYRING_CALLS, LeaderScope, LinkDirection, LogLevel, MEMBER_KEYS_FIELDS,
    MapEventKind, NODE_FIELDS, NodeRank, NodeStatus, PING_NO_DATA, PING_TIMED_OUT, PROCESS_CALLS,
    Profile, Stats, TermQuality, VALIDITY_FIELDS, VERSION, ValidityBasis, ValidityState,
    WHY_FIELDS, limits,
};
use serde_json::{Value, json};

macro_rules! vocabulary {
    ($type:ty) => {
        Value::Array(
            <$type>::ALL
                .iter()
                .map(|value| {
                    json!({
                        "name": value.word(),
                        "number": value.number(),
                        "doc": value.doc(),
                    })
                })
                .collect(),
        )
    };
}

fn config_key(key: &ConfigKey) -> Value {
    let mut row = json!({
        "name": key.name,
        "environment": key.environment,
        "default": key.default,
        "accepts": key.accepts.to_string(),
        "live": key.live,
        "secret": key.secret,
        "doc": key.doc,
    });
    let shape = match key.accepts {
        Accepts::Range(low, high) => {
            row["minimum"] = low.into();
            row["maximum"] = high.into();
            "integer"
        }
        Accepts::Ports(_) => {
            row["minimum"] = 0.into();
            row["maximum"] = u16::MAX.into();
            "integer"
        }
        Accepts::Bool => "bool",
        Accepts::OneOf(words) => {
            row["words"] = words.into();
            "word"
        }
        Accepts::Hosts(_) | Accepts::Lighthouses(_) | Accepts::Keys | Accepts::Identities(_) => {
            "list of text"
        }
        Accepts::Datacenters => "list of integer",
        Accepts::Tags(_) => "map of text to text",
        Accepts::Bytes(..)
        | Accepts::NodeName
        | Accepts::Ip
        | Accepts::MulticastIp
        | Accepts::HostPort
        | Accepts::Rule
        | Accepts::Path
        | Accepts::Endpoint => "text",
    };
    row["shape"] = shape.into();
    row
}

fn fields(fields: &[(&str, &str)]) -> Value {
    let field = |(name, shape): &(&str, &str)| json!({"name": name, "shape": shape});
    fields.iter().map(field).collect()
}

fn event_kinds() -> Value {
    let kind = |kind: &AnyEventKind| {
        let row = EVENT_FIELDS.iter().find(|(other, _)| other == kind);
        let (_, shapes) = row.unwrap_or_else(|| panic!("EVENT_FIELDS has no row for {kind}"));
        // Other languages have one type for each kind, which also has the fields that only groups fill.
        let of_group: &[_] = match kind.word() {
            "message" | "request" | "answer" | "subject_message" | "subject_request" => {
                &[("headers", "map of text to text")]
            }
            "lagged" => &[("sender", "Node or none")],
            _ => &[],
        };
        json!({
            "name": kind.word(),
            "number": kind.number(),
            "doc": kind.doc(),
            "fields": fields(&[*shapes, of_group].concat()),
        })
    };
    AnyEventKind::ALL.iter().map(kind).collect()
}

fn calls(calls: &[Call]) -> Value {
    let call = |call: &Call| {
        json!({
            "name": call.name,
            "arguments": fields(call.arguments),
            "returns": call.returns,
            "waits": call.waits,
            "doc": call.doc,
        })
    };
    calls.iter().map(call).collect()
}

/// Lists `set_<key>` for each key that can be changed at run time.
fn setters() -> Value {
    let live = CONFIG_KEYS.iter().filter(|key| key.live);
    let row = |key: &ConfigKey| {
        json!({
            "name": format!("set_{}", key.name),
            "key": key.name,
        })
    };
    live.map(row).collect()
}

fn limits_of_interest() -> Value {
    json!({
        "name_bytes": limits::NAME_BYTES,
        "cluster_name_bytes": limits::CLUSTER_NAME_BYTES,
        "broadcast_bytes": limits::BROADCAST_BYTES,
        "broadcast_queue": limits::BROADCAST_QUEUE,
        "tags_bytes": limits::TAGS_BYTES,
        "meta_bytes": limits::META_BYTES,
        "message_bytes": limits::MESSAGE_BYTES,
        "initial_hosts": limits::INITIAL_HOSTS,
        "listen_ports": limits::LISTEN_PORTS,
        "subscriptions": limits::SUBSCRIPTIONS,
        "subscription_bytes": limits::SUBSCRIPTION_BYTES,
        "event_capacity_minimum": limits::EVENT_CAPACITY.start(),
        "event_capacity_maximum": limits::EVENT_CAPACITY.end(),
        "log_lines": limits::LOG_LINES,
        "callback_wait_millis": limits::CALLBACK_WAIT.as_millis() as u64,
        "wait_millis": limits::WAIT.as_millis() as u64,
    })
}

fn manifest() -> Value {
    let stat = |(name, kind, doc): &(&str, &str, &str)| {
        json!({
            "name": name, "kind": kind, "doc": doc,
        })
    };
    json!({
        "version": VERSION,
        "config_keys": CONFIG_KEYS.iter().map(config_key).collect::<Value>(),
        "error_codes": vocabulary!(ErrorCode),
        "event_kinds": event_kinds(),
        "node_statuses": vocabulary!(NodeStatus),
        "node_ranks": vocabulary!(NodeRank),
        "link_directions": vocabulary!(LinkDirection),
        "hints": vocabulary!(Hint),
        "join_reasons": vocabulary!(JoinReason),
        "map_event_kinds": vocabulary!(MapEventKind),
        "validity_states": vocabulary!(ValidityState),
        "validity_bases": vocabulary!(ValidityBasis),
        "term_qualities": vocabulary!(TermQuality),
        "log_levels": vocabulary!(LogLevel),
        "profiles": vocabulary!(Profile),
        "leader_scopes": vocabulary!(LeaderScope),
        "node_fields": fields(NODE_FIELDS),
        "lease_fields": fields(&[
            ("term", "u64"), ("remaining_millis", "u64"), ("term_quality", "TermQuality"),
        ]),
        "validity_fields": fields(VALIDITY_FIELDS),
        "why_fields": fields(WHY_FIELDS),
        "receipt_fields": fields(&[
            ("label", "text"), ("confirmed", "list of Node"), ("missing", "list of Node"),
        ]),
        "joined_fields": fields(JOINED_FIELDS),
        "join_failure_fields": fields(JOIN_FAILURE_FIELDS),
        "stats": Stats::ROWS.iter().map(stat).collect::<Value>(),
        "constants": {
            "PING_NO_DATA": PING_NO_DATA,
            "PING_TIMED_OUT": PING_TIMED_OUT,
            "DATACENTER_NONE": DATACENTER_NONE,
        },
        "limits": limits_of_interest(),
        "key_info_fields": fields(KEY_INFO_FIELDS),
        "member_keys_fields": fields(MEMBER_KEYS_FIELDS),
        "cluster_calls": calls(CLUSTER_CALLS),
        "keyring_calls": calls(KEYRING_CALLS),
        "group_calls": calls(GROUP_CALLS),
        "job_calls": calls(JOB_CALLS),
        "map_calls": calls(MAP_CALLS),
        "setters": setters(),
        "process_calls": calls(PROCESS_CALLS),
    })
}

#[test]
fn the_committed_manifest_matches_the_tables() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../include/seafoam-api.json");
    let made = rows::one_row_a_line(&manifest());
    if std::env::var_os("BLESS").is_some_and(|value| value == "1") {
        std::fs::write(&path, &made).expect("the manifest can be written");
    }
    let committed = std::fs::read_to_string(&path).expect("the manifest is committed");
    assert!(
        committed == made,
        "include/seafoam-api.json differs from the tables:\n{}rewrite it with BLESS=1 cargo test -p seafoam --test manifest",
        differences(&committed, &made)
    );
}

fn differences(committed: &str, made: &str) -> String {
    let mut text = String::new();
    for line in committed.lines().filter(|line| !made.contains(line)) {
        let _ = writeln!(text, "- {line}");
    }
    for line in made.lines().filter(|line| !committed.contains(line)) {
        let _ = writeln!(text, "+ {line}");
    }
    text
}

/// Compares the source of the public API with the tables of calls in both directions.
#[test]
fn the_tables_list_every_public_method() {
    let cluster = include_str!("../src/cluster/mod.rs");
    let (of_cluster, of_keyring) = include_str!("../src/membership/keyring.rs")
        .split_once("impl Keyring {")
        .expect("the methods of the keyring");
    let (of_leadership, _) = include_str!("../src/coordination/leadership/mod.rs")
        .split_once("impl Shared {")
        .expect("the methods for leadership");
    let (to_start, _) = include_str!("../src/cluster/prepared.rs")
        .split_once("impl Prepared {")
        .expect("the methods that start a cluster");
    let of_group = include_str!("../src/messaging/group.rs");
    let (to_join, _) = of_group.split_once("impl Group {").expect("the methods of groups");
    let (to_find, of_job) = include_str!("../src/coordination/leadership/job.rs")
        .split_once("impl Job {")
        .expect("the methods of jobs");
    let (to_open, _) = include_str!("../src/maps.rs").split_once("impl Map {").expect("maps");
    let of_claims = include_str!("../src/coordination/claims.rs");
    let (of_tasks, _) = include_str!("../src/coordination/tasks/mod.rs")
        .split_once("    #[doc(hidden)]")
        .expect("the methods for tasks that all languages have");
    let (of_locks, _) = include_str!("../src/coordination/tasks/lock.rs")
        .split_once("impl Cluster {")
        .and_then(|(_, methods)| methods.split_once("    #[doc(hidden)]"))
        .expect("the methods for locks that all languages have");
    // Only Rust has `settings`, which returns a struct, `group_with`, `claim_with`, `map_with` and `on_event_with`, which take options, and
    // `log_lines`, `settled_with` and `insert_initial`, for the bindings. `generate_key` belongs to the process.
    // Each language has its own form of `prepare` and of those after it.
    let beside = [
        "settings",
        "settled_with",
        "group_with",
        "claim_with",
        "map_with",
        "on_event_with",
        "insert_initial",
        "log_lines",
        "generate_key",
        "prepare",
        "elected",
        "elected_or_late",
        "deposed",
        "step_down",
        "on_leadership",
        "settled",
        "group_for_sending",
        "group_with_weight",
        "group_for_observing",
        "map_for_observing",
        "group_with_all_subjects",
        "table_revision",
        "votes_on_claims",
    ];
    let sources =
        [to_start, cluster, to_join, of_cluster, of_leadership, to_find, of_claims, of_tasks];
    compare(CLUSTER_CALLS, &[&sources[..], &[of_locks, to_open]].concat(), &beside);
    compare(
        JOB_CALLS,
        &[of_job],
        &["name", "elected", "elected_or_late", "deposed", "step_down", "on_leadership"],
    );
    compare(KEYRING_CALLS, &[of_keyring], &[]);
}

#[test]
fn the_table_of_maps_lists_every_public_method() {
    let (_, of_map) = include_str!("../src/maps.rs").split_once("impl Map {").expect("maps");
    compare(MAP_CALLS, &[of_map], &["name", "watch", "changes", "recv", "next_timeout"]);
}

#[test]
fn the_table_of_groups_lists_every_public_method() {
    let (_, of_group) =
        include_str!("../src/messaging/group.rs").split_once("impl Group {").expect("groups");
    // Other languages have optional arguments instead of these.
    let within = ["publish_within", "send_within", "publish_to", "post_to", "settled"];
    let beside = ["name", "events", "any_events", "sender", "publish_all", "with_headers"];
    let for_bindings = [
        "hash_members",
        "owner_reference",
        "leave_unconfirmed",
        "garbage_collected",
        "request_event",
        "stream_events",
        "queue_during_name_wait",
    ];
    let of_subjects = [
        "publish_subject",
        "post_subject",
        "request_subject_event",
        "ask_subject",
        "presence_events",
    ];
    let (of_streams, _) =
        include_str!("../src/messaging/parts.rs").split_once("impl Parts {").expect("streams");
    let sources = [
        of_group,
        of_streams,
        include_str!("../src/messaging/subjects.rs"),
        include_str!("../src/messaging/owners.rs"),
    ];
    compare(GROUP_CALLS, &sources, &[&beside[..], &within, &for_bindings, &of_subjects].concat());
}

fn compare(table: &[Call], sources: &[&str], beside: &[&str]) {
    let offered: Vec<&str> = sources
        .iter()
        .flat_map(|source| source.lines())
        .filter_map(|line| {
            line.strip_prefix("    pub fn ").or_else(|| line.strip_prefix("    pub async fn "))
        })
        .filter_map(|rest| rest.split(['(', '<']).next())
        .collect();
    let is_known =
        |name: &&&str| beside.contains(*name) || table.iter().any(|call| call.name == **name);
    let missing: Vec<_> = offered.iter().filter(|name| !is_known(name)).collect();
    assert!(missing.is_empty(), "not in the table: {missing:?}");
    for call in table {
        assert!(offered.contains(&call.name), "{} is only in the table", call.name);
    }
}

#[test]
fn each_event_kind_has_one_list_of_fields() {
    let mut kinds: Vec<_> = EVENT_FIELDS.iter().map(|(kind, _)| *kind).collect();
    kinds.sort_unstable();
    assert_eq!(kinds, AnyEventKind::ALL);
}
