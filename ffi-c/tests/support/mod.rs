//! What the tests of the header share: where it lies, the manifest, and how the words of the tables
//! look in C.

#![allow(dead_code)] // each test uses its own part

use std::path::{Path, PathBuf};

fn include(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../include").join(name)
}

/// The committed header.
pub fn header_path() -> PathBuf {
    include("seafoam.h")
}

/// The committed manifest of the public surface.
pub fn manifest() -> serde_json::Value {
    let text = std::fs::read_to_string(include("seafoam-api.json")).unwrap();
    serde_json::from_str(&text).unwrap()
}

/// How an enumeration crosses the ABI.
pub struct Words {
    /// Its table in the manifest.
    pub table: &'static str,
    /// Its type in C.
    pub c_type: &'static str,
    /// What its constants begin with.
    pub prefix: &'static str,
    /// The function that gives the word of a value.
    pub namer: &'static str,
    /// What the values are.
    pub doc: &'static str,
}

const fn words(
    table: &'static str,
    c_type: &'static str,
    prefix: &'static str,
    namer: &'static str,
    doc: &'static str,
) -> Words {
    Words { table, c_type, prefix, namer, doc }
}

/// Every enumeration that crosses as a number; profile and leader scope cross as texts of the
/// configuration.
pub const WORDS: &[Words] = &[
    words("error_codes", "seafoam_code", "SEAFOAM_", "seafoam_code_name", "Result of a call."),
    words(
        "node_statuses",
        "seafoam_status",
        "SEAFOAM_STATUS_",
        "seafoam_status_name",
        "Status of a node, as this process sees it.",
    ),
    words("node_ranks", "seafoam_rank", "SEAFOAM_RANK_", "seafoam_rank_name", "Role of a node."),
    words(
        "event_kinds",
        "seafoam_kind",
        "SEAFOAM_EVENT_",
        "seafoam_event_kind_name",
        "Kind of an event.",
    ),
    words(
        "log_levels",
        "seafoam_level",
        "SEAFOAM_LOG_",
        "seafoam_log_level_name",
        "Severity of a log line, or the lowest severity to log.",
    ),
    words(
        "validity_states",
        "seafoam_state",
        "SEAFOAM_VALIDITY_",
        "seafoam_validity_state_name",
        "State of the quorum of the voters.",
    ),
    words(
        "validity_bases",
        "seafoam_basis",
        "SEAFOAM_BASIS_",
        "seafoam_validity_basis_name",
        "Origin of the list of voters.",
    ),
    words(
        "term_qualities",
        "seafoam_quality",
        "SEAFOAM_TERM_",
        "seafoam_term_quality_name",
        "How reliably a term is higher than all earlier ones.",
    ),
    words(
        "link_directions",
        "seafoam_direction",
        "SEAFOAM_LINK_",
        "seafoam_link_direction_name",
        "Direction in which a link works, as seen from this node.",
    ),
    words(
        "hints",
        "seafoam_hint",
        "SEAFOAM_HINT_",
        "seafoam_hint_name",
        "Result of a TCP probe of an unresponsive node.",
    ),
    words(
        "join_reasons",
        "seafoam_join_reason",
        "SEAFOAM_JOIN_",
        "seafoam_join_reason_name",
        "Reason why no member answered at an address.",
    ),
];

/// Functions that C needs beside those of the manifest: handles, lists, streams.
pub const OWN: &[&str] = &[
    "seafoam_version_number",
    "seafoam_set_language",
    "seafoam_flush_log",
    "seafoam_invalidator_new",
    "seafoam_invalidator_invalidate",
    "seafoam_invalidator_invalidate_all",
    "seafoam_invalidator_version",
    "seafoam_invalidator_free",
    "seafoam_string_free",
    "seafoam_error_code",
    "seafoam_error_message",
    "seafoam_error_clone",
    "seafoam_error_free",
    "seafoam_call_poll",
    "seafoam_call_notify",
    "seafoam_call_finish",
    "seafoam_call_finish_bool",
    "seafoam_call_finish_double",
    "seafoam_call_finish_receipt",
    "seafoam_call_finish_event",
    "seafoam_call_finish_joined",
    "seafoam_call_finish_key_report",
    "seafoam_call_finish_presence",
    "seafoam_call_finish_tasks",
    "seafoam_call_finish_run",
    "seafoam_call_finish_lease",
    "seafoam_call_free",
    "seafoam_completions_new",
    "seafoam_completions_next",
    "seafoam_completions_fd",
    "seafoam_completions_close",
    "seafoam_completions_free",
    "seafoam_group_serve",
    "seafoam_outcome_respond",
    "seafoam_outcome_fail",
    "seafoam_config_new",
    "seafoam_config_set",
    "seafoam_config_set_meta",
    "seafoam_config_ignore_environment",
    "seafoam_config_free",
    "seafoam_cluster_prepare",
    "seafoam_cluster_start_prepared",
    "seafoam_cluster_settled",
    "seafoam_cluster_group_for_sending",
    "seafoam_cluster_free",
    "seafoam_cluster_broadcast_text",
    "seafoam_cluster_leadership_lost",
    "seafoam_cluster_leadership_resign",
    "seafoam_cluster_on_leadership",
    "seafoam_cluster_job_leadership_lost",
    "seafoam_cluster_job_leadership_resign",
    "seafoam_cluster_job_on_leadership",
    "seafoam_run_next",
    "seafoam_run_end",
    "seafoam_run_extend",
    "seafoam_run_unlock",
    "seafoam_cluster_run_task_with_lease",
    "seafoam_cluster_try_lock_with_lease",
    "seafoam_run_lost",
    "seafoam_run_cancel",
    "seafoam_run_progress",
    "seafoam_run_is_held",
    "seafoam_run_token",
    "seafoam_run_attempt",
    "seafoam_run_holder",
    "seafoam_run_free",
    "seafoam_keys_length",
    "seafoam_keys_id",
    "seafoam_keys_seals",
    "seafoam_keys_free",
    "seafoam_key_report_length",
    "seafoam_key_report_name",
    "seafoam_key_report_answered",
    "seafoam_key_report_keys",
    "seafoam_key_report_free",
    "seafoam_group_publish_within",
    "seafoam_group_publish_to",
    "seafoam_group_publish_to_within",
    "seafoam_group_post_to",
    "seafoam_group_publish_subject",
    "seafoam_group_publish_subject_within",
    "seafoam_group_post_subject",
    "seafoam_group_settled",
    "seafoam_group_send_within",
    "seafoam_group_free",
    "seafoam_tasks_length",
    "seafoam_tasks_name",
    "seafoam_tasks_last_success_millis",
    "seafoam_tasks_last_failure_millis",
    "seafoam_tasks_last_missed_millis",
    "seafoam_tasks_missed",
    "seafoam_tasks_run_attempt",
    "seafoam_tasks_run_outcome",
    "seafoam_tasks_run_member",
    "seafoam_tasks_run_host",
    "seafoam_tasks_run_scheduled_millis",
    "seafoam_tasks_run_started_millis",
    "seafoam_tasks_run_duration_millis",
    "seafoam_tasks_free",
    "seafoam_presence_length",
    "seafoam_presence_node",
    "seafoam_presence_subject",
    "seafoam_presence_key",
    "seafoam_presence_value",
    "seafoam_presence_free",
    "seafoam_validity_free",
    "seafoam_node_is_healthy",
    "seafoam_node_clone",
    "seafoam_node_free",
    "seafoam_nodes_length",
    "seafoam_nodes_get",
    "seafoam_nodes_free",
    "seafoam_why_free",
    "seafoam_receipt_is_complete",
    "seafoam_receipt_free",
    "seafoam_joined_free",
    "seafoam_event_kind",
    "seafoam_event_clone",
    "seafoam_event_free",
    "seafoam_events_next",
    "seafoam_events_next_batch",
    "seafoam_events_next_flat",
    "seafoam_events_fd",
    "seafoam_events_close",
    "seafoam_events_free",
    "seafoam_callback_remove",
    "seafoam_stats_get",
    "seafoam_stats_length",
    "seafoam_stats_name",
    "seafoam_stats_doc",
    "seafoam_stats_is_counter",
    "seafoam_stats_value",
    "seafoam_stats_free",
];
