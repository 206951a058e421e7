//! Names of the enumeration values. Their numbers are in the header and come from the same tables.

use std::collections::BTreeMap;
use std::ffi::{CStr, CString, c_int};
use std::sync::LazyLock;

use seafoam_core::{
    AnyEventKind, ErrorCode, Hint, JoinReason, LinkDirection, LogLevel, MapEventKind, NodeRank,
    NodeStatus, Stats, TermQuality, ValidityBasis, ValidityState,
};

use crate::abi::c_string;
use crate::error::seafoam_code;

/// Status of a node: one of `SEAFOAM_STATUS_...`.
pub type seafoam_status = i32;
/// Role of a node: one of `SEAFOAM_RANK_...`.
pub type seafoam_rank = i32;
/// Kind of an event: one of `SEAFOAM_EVENT_...`. Ignore kinds that you do not know.
pub type seafoam_kind = i32;
/// Severity of a log line: one of `SEAFOAM_LOG_...`.
pub type seafoam_level = i32;
/// State of the quorum: one of `SEAFOAM_VALIDITY_...`.
pub type seafoam_state = i32;
/// Origin of the list of voters: one of `SEAFOAM_BASIS_...`.
pub type seafoam_basis = i32;
/// How reliably a term is higher than all earlier ones: one of `SEAFOAM_TERM_...`.
pub type seafoam_quality = i32;
/// Direction in which a link works: one of `SEAFOAM_LINK_...`.
pub type seafoam_direction = i32;
/// Result of a TCP probe of an unresponsive node: one of `SEAFOAM_HINT_...`.
pub type seafoam_hint = i32;

/// Why no member answered at an address: one of `SEAFOAM_JOIN_...`.
pub type seafoam_join_reason = i32;
/// Kind of an event of a map's watch: one of `SEAFOAM_MAP_...`.
pub type seafoam_map_event_kind = i32;

/// All names that C can request, as NUL-terminated strings. They are never freed. They are created
/// together, so that a forked child process never finds a part that a thread of the parent was
/// creating.
static WORDS: LazyLock<BTreeMap<&'static str, CString>> = LazyLock::new(|| {
    let mut all = Vec::new();
    all.extend(ErrorCode::ALL.iter().map(|value| value.word()));
    all.extend(NodeStatus::ALL.iter().map(|value| value.word()));
    all.extend(NodeRank::ALL.iter().map(|value| value.word()));
    all.extend(AnyEventKind::ALL.iter().map(|value| value.word()));
    all.extend(LogLevel::ALL.iter().map(|value| value.word()));
    all.extend(ValidityState::ALL.iter().map(|value| value.word()));
    all.extend(ValidityBasis::ALL.iter().map(|value| value.word()));
    all.extend(TermQuality::ALL.iter().map(|value| value.word()));
    all.extend(LinkDirection::ALL.iter().map(|value| value.word()));
    all.extend(JoinReason::ALL.iter().map(|value| value.word()));
    all.extend(MapEventKind::ALL.iter().map(|value| value.word()));
    all.extend(Hint::ALL.iter().map(|value| value.word()));
    all.extend(Stats::ROWS.iter().flat_map(|(name, _, doc)| [*name, *doc]));
    all.into_iter().map(|word| (word, c_string(word))).collect()
});

/// Name of a number without a name.
const UNLISTED: &CStr = c"?";

/// Returns one of the library's own names. C can keep the pointer.
pub(crate) fn static_text(word: &str) -> &'static CStr {
    WORDS.get(word).map_or(UNLISTED, CString::as_c_str)
}

/// Returns the name of the value with this number, or [`UNLISTED`].
fn word<T: Copy>(
    number: c_int,
    from: fn(u8) -> Option<T>,
    word: fn(T) -> &'static str,
) -> &'static CStr {
    let value = u8::try_from(number).ok().and_then(from);
    value.map(word).map_or(UNLISTED, static_text)
}

/// Returns the name of an error code, such as `timeout`. Returns `ok` for `SEAFOAM_OK`, and `?` for
/// an unknown number.
///
/// Ownership: static, never freed.
/// Threads: any.
pub(crate) fn seafoam_code_name(code: seafoam_code) -> &'static CStr {
    match code {
        0 => c"ok",
        _ => word(code, ErrorCode::from_number, ErrorCode::word),
    }
}

/// Returns the name of a node status, such as `alive`, or `?` for an unknown number.
///
/// Ownership: static, never freed.
/// Threads: any.
pub(crate) fn seafoam_status_name(status: c_int) -> &'static CStr {
    word(status, NodeStatus::from_number, NodeStatus::word)
}

/// Returns the name of a node rank, such as `leader`, or `?` for an unknown number.
///
/// Ownership: static, never freed.
/// Threads: any.
pub(crate) fn seafoam_rank_name(rank: c_int) -> &'static CStr {
    word(rank, NodeRank::from_number, NodeRank::word)
}

/// Returns the name of an event kind, such as `broadcast`, or `?` for an unknown number.
///
/// Ownership: static, never freed.
/// Threads: any.
pub(crate) fn seafoam_event_kind_name(kind: c_int) -> &'static CStr {
    word(kind, AnyEventKind::from_number, AnyEventKind::word)
}

/// Returns the name of a log level, such as `warn`, or `?` for an unknown number.
///
/// Ownership: static, never freed.
/// Threads: any.
pub(crate) fn seafoam_log_level_name(level: c_int) -> &'static CStr {
    word(level, LogLevel::from_number, LogLevel::word)
}

/// Returns the name of a validity state, such as `valid`, or `?` for an unknown number.
///
/// Ownership: static, never freed.
/// Threads: any.
pub(crate) fn seafoam_validity_state_name(state: c_int) -> &'static CStr {
    word(state, ValidityState::from_number, ValidityState::word)
}

/// Returns the name of a validity basis, such as `listed`, or `?` for an unknown number.
///
/// Ownership: static, never freed.
/// Threads: any.
pub(crate) fn seafoam_validity_basis_name(basis: c_int) -> &'static CStr {
    word(basis, ValidityBasis::from_number, ValidityBasis::word)
}

/// Returns the name of a term quality, such as `durable`, or `?` for an unknown number.
///
/// Ownership: static, never freed.
/// Threads: any.
pub(crate) fn seafoam_term_quality_name(quality: c_int) -> &'static CStr {
    word(quality, TermQuality::from_number, TermQuality::word)
}

/// Returns the name of a link direction, such as `inbound`, or `?` for an unknown number.
///
/// Ownership: static, never freed.
/// Threads: any.
pub(crate) fn seafoam_link_direction_name(direction: c_int) -> &'static CStr {
    word(direction, LinkDirection::from_number, LinkDirection::word)
}

/// Returns the name of the result of a TCP probe, such as `gone`, or `?` for an unknown number.
///
/// Ownership: static, never freed.
/// Threads: any.
pub(crate) fn seafoam_hint_name(hint: c_int) -> &'static CStr {
    word(hint, Hint::from_number, Hint::word)
}

/// Returns the name of the reason why no member answered at an address, such as `refused`, or `?` for
/// an unknown number.
///
/// Ownership: static, never freed.
/// Threads: any.
pub(crate) fn seafoam_join_reason_name(reason: c_int) -> &'static CStr {
    word(reason, JoinReason::from_number, JoinReason::word)
}

/// Returns the name of the kind of a map's event, such as `removed`, or `?` for an unknown number.
///
/// Ownership: static, never freed.
/// Threads: any.
pub(crate) fn seafoam_map_event_kind_name(kind: c_int) -> &'static CStr {
    word(kind, MapEventKind::from_number, MapEventKind::word)
}
