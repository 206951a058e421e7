// SPDX-License-Identifier: Apache-2.0
// Made by ffi-c/cpp/generate.py from seafoam-api.json; not to be edited.
#ifndef SEAFOAM_WORDS_HPP
#define SEAFOAM_WORDS_HPP

#include <cstdint>
#include <ostream>
#include <string_view>

#include "../seafoam.h"

namespace seafoam {

/// Result of a call. Later versions may add values.
enum class ErrorCode : std::int32_t {
  /// The call succeeded.
  ok = 0,
  /// A configuration key is unknown, or its value is not accepted.
  invalid_config = 1,
  /// Another socket uses the address and port to listen on.
  address_in_use = 2,
  /// The text is not an address, or the address cannot be used here.
  invalid_address = 3,
  /// A host name could not be resolved.
  resolve_failed = 4,
  /// No node in the table has this name or address.
  unknown_node = 5,
  /// The payload exceeds the limit. Nothing was sent.
  payload_too_large = 6,
  /// The call requires this node to be the leader.
  not_leader = 7,
  /// The call requires a valid cluster, that is a quorum.
  not_valid = 8,
  /// A program refused to answer, or there is no leader for exclusive work.
  not_available = 9,
  /// The timeout passed before the condition was met.
  timeout = 10,
  /// A bounded queue is full. Try again later.
  busy = 11,
  /// Another running node uses this node's name.
  conflict = 12,
  /// The cluster was closed before the call.
  closed = 13,
  /// The cluster belongs to the parent process. Start a new one in the child.
  forked = 14,
  /// Listening beyond loopback requires a key, or `insecure`.
  key_required = 15,
  /// A key has the wrong length or encoding, or another key has its id.
  bad_key = 16,
  /// A defect in seafoam. The cluster was closed; the program is unharmed.
  internal = 17,
};

/// Returns the word of a value, such as `internal`; `?` for an unknown number.
inline std::string_view name(ErrorCode value) noexcept {
  return seafoam_code_name(static_cast<int>(value));
}
inline std::ostream& operator<<(std::ostream& out, ErrorCode value) {
  return out << name(value);
}

/// Status of a node, as this node knows it. Later versions may add values.
enum class NodeStatus : std::int32_t {
  /// Added by the program, has not answered yet.
  unknown = 0,
  /// Answers probes, or other members report that it does.
  alive = 1,
  /// Does not answer. It still counts as healthy and can refute the suspicion.
  suspected = 2,
  /// Did not answer or refute the suspicion in time.
  dead = 3,
  /// Announced that it leaves.
  left = 5,
};

/// Returns the word of a value, such as `left`; `?` for an unknown number.
inline std::string_view name(NodeStatus value) noexcept {
  return seafoam_status_name(static_cast<int>(value));
}
inline std::ostream& operator<<(std::ostream& out, NodeStatus value) {
  return out << name(value);
}

/// Role of a node. Later versions may add values.
enum class NodeRank : std::int32_t {
  /// A member without a special role.
  normal = 0,
  /// Holds the leader's lease.
  leader = 1,
  /// A voter: counts for the quorum and votes in elections.
  lighthouse = 2,
};

/// Returns the word of a value, such as `lighthouse`; `?` for an unknown number.
inline std::string_view name(NodeRank value) noexcept {
  return seafoam_rank_name(static_cast<int>(value));
}
inline std::ostream& operator<<(std::ostream& out, NodeRank value) {
  return out << name(value);
}

/// Kind of an event. Later versions may add values.
enum class EventKind : std::int32_t {
  /// A node's status changed.
  status = 1,
  /// Another member sent a broadcast.
  broadcast = 2,
  /// Another member sent a message to this node.
  message = 3,
  /// A leader was elected, or the leader was lost.
  leader = 4,
  /// The cluster gained or lost its quorum.
  validity = 5,
  /// A node's tags, address or datacenter changed.
  node = 6,
  /// Two running nodes use the same name.
  conflict = 7,
  /// A link works in one direction only, or in both again.
  link = 8,
  /// Members that were dead have returned together: a partition healed.
  merged = 9,
  /// A whole datacenter was lost or has returned.
  datacenter = 10,
  /// Events are missing: the reader was too slow, or this node was cut off.
  lagged = 11,
  /// The cluster was closed. No event follows.
  closed = 12,
  /// A member joined or left a group.
  member = 13,
  /// Another member of a group asks for an answer.
  request = 14,
  /// A member of a group answered a request, or cannot.
  answer = 15,
  /// A group exchanges the state of its members.
  state = 16,
  /// The work of a group was divided again.
  work = 17,
};

/// Returns the word of a value, such as `work`; `?` for an unknown number.
inline std::string_view name(EventKind value) noexcept {
  return seafoam_event_kind_name(static_cast<int>(value));
}
inline std::ostream& operator<<(std::ostream& out, EventKind value) {
  return out << name(value);
}

/// Severity of a log line. As a threshold: this level and all that are more severe. Later versions
/// may add values.
enum class LogLevel : std::int32_t {
  /// As a threshold: log everything.
  all = 0,
  /// Details finer than `debug`. Not used today.
  trace = 1,
  /// Members that join or are suspected, and refused packets.
  debug = 2,
  /// What an operator wants to know.
  info = 3,
  /// A problem that seafoam works around.
  warn = 4,
  /// An operation failed.
  error = 5,
  /// The cluster cannot continue.
  fatal = 6,
  /// As a threshold: log nothing.
  off = 7,
};

/// Returns the word of a value, such as `off`; `?` for an unknown number.
inline std::string_view name(LogLevel value) noexcept {
  return seafoam_log_level_name(static_cast<int>(value));
}
inline std::ostream& operator<<(std::ostream& out, LogLevel value) {
  return out << name(value);
}

/// Whether this side of a partition has a quorum of the lighthouses. Later versions may add values.
enum class ValidityState : std::int32_t {
  /// Membership only: no lighthouse is configured or known, or `fallback` is set.
  fallback = 0,
  /// Has not had a quorum of the lighthouses yet.
  forming = 1,
  /// Has a quorum of the lighthouses.
  valid = 2,
  /// Has lost the quorum of the lighthouses.
  invalid = 3,
};

/// Returns the word of a value, such as `invalid`; `?` for an unknown number.
inline std::string_view name(ValidityState value) noexcept {
  return seafoam_validity_state_name(static_cast<int>(value));
}
inline std::ostream& operator<<(std::ostream& out, ValidityState value) {
  return out << name(value);
}

/// Source of the list of lighthouses. Later versions may add values.
enum class ValidityBasis : std::int32_t {
  /// The configured list, the same on every node.
  listed = 0,
  /// Nodes that declare themselves lighthouses. Good for validity, not for elections.
  learned = 1,
};

/// Returns the word of a value, such as `learned`; `?` for an unknown number.
inline std::string_view name(ValidityBasis value) noexcept {
  return seafoam_validity_basis_name(static_cast<int>(value));
}
inline std::ostream& operator<<(std::ostream& out, ValidityBasis value) {
  return out << name(value);
}

/// How reliably terms rise after a loss of all stored state. Later versions may add values.
enum class TermQuality : std::int32_t {
  /// The highest term is stored on disk.
  durable = 0,
  /// The highest term is derived from the wall clock, which is weaker.
  clock_floor = 1,
};

/// Returns the word of a value, such as `clock_floor`; `?` for an unknown number.
inline std::string_view name(TermQuality value) noexcept {
  return seafoam_term_quality_name(static_cast<int>(value));
}
inline std::ostream& operator<<(std::ostream& out, TermQuality value) {
  return out << name(value);
}

/// Direction in which a link works, as seen from this node. Later versions may add values.
enum class LinkDirection : std::int32_t {
  /// This node receives the other node's packets, but not the reverse.
  inbound = 1,
  /// The other node receives this node's packets, but not the reverse.
  outbound = 2,
  /// The link works in both directions again.
  both = 3,
};

/// Returns the word of a value, such as `both`; `?` for an unknown number.
inline std::string_view name(LinkDirection value) noexcept {
  return seafoam_link_direction_name(static_cast<int>(value));
}
inline std::ostream& operator<<(std::ostream& out, LinkDirection value) {
  return out << name(value);
}

/// Reason why no member answered at an address. Later versions may add values.
enum class JoinReason : std::int32_t {
  /// No node listens on that address and port.
  refused = 1,
  /// Another program answers, or a node with another `cluster_name` or other keys.
  foreign = 2,
  /// The host name could not be resolved.
  unresolved = 3,
  /// No answer arrived before the timeout.
  silent = 4,
};

/// Returns the word of a value, such as `silent`; `?` for an unknown number.
inline std::string_view name(JoinReason value) noexcept {
  return seafoam_join_reason_name(static_cast<int>(value));
}
inline std::ostream& operator<<(std::ostream& out, JoinReason value) {
  return out << name(value);
}

/// Result of a TCP probe of an unresponsive node. Later versions may add values.
enum class Hint : std::int32_t {
  /// No connection was tried, or its result is not known yet.
  none = 0,
  /// No answer: the host is dead, or the network is cut.
  silent = 1,
  /// Accepted: the process is paused, or its datagrams are lost.
  hung = 2,
  /// Refused: the process has ended.
  gone = 3,
};

/// Returns the word of a value, such as `gone`; `?` for an unknown number.
inline std::string_view name(Hint value) noexcept {
  return seafoam_hint_name(static_cast<int>(value));
}
inline std::ostream& operator<<(std::ostream& out, Hint value) {
  return out << name(value);
}

/// Part of the cluster that one leader leads. Later versions may add values.
enum class LeaderScope : std::int32_t {
  /// One leader for the whole cluster.
  global = 0,
  /// One leader for each datacenter.
  datacenter = 1,
};

/// Returns the word of a value, such as `datacenter`; `?` for an unknown number.
inline std::string_view name(LeaderScope value) noexcept {
  switch (value) {
  case LeaderScope::global:
    return "global";
  case LeaderScope::datacenter:
    return "datacenter";
  }
  return "?";
}
inline std::ostream& operator<<(std::ostream& out, LeaderScope value) {
  return out << name(value);
}

/// Set of defaults for the timing of the failure detector. Later versions may add values.
enum class Profile : std::int32_t {
  /// Detection in two seconds: servers and containers.
  fast = 0,
  /// Spares machines that are migrated or oversubscribed.
  patient = 1,
  /// Bare metal that never pauses.
  one_second = 2,
};

/// Returns the word of a value, such as `one_second`; `?` for an unknown number.
inline std::string_view name(Profile value) noexcept {
  switch (value) {
  case Profile::fast:
    return "fast";
  case Profile::patient:
    return "patient";
  case Profile::one_second:
    return "one_second";
  }
  return "?";
}
inline std::ostream& operator<<(std::ostream& out, Profile value) {
  return out << name(value);
}

/// Value of `Node::ping_millis` for a node that has not been pinged yet.
inline constexpr double ping_no_data = -1.0;
/// Value of `Node::ping_millis` for a node whose last ping timed out.
inline constexpr double ping_timed_out = -2.0;
/// Value of `Node::datacenter` for a node without a datacenter.
inline constexpr std::uint8_t datacenter_none = 255;

/// Limits. Each name ends with its unit, or counts items.
namespace limits {
inline constexpr std::int64_t broadcast_bytes = 1024;
inline constexpr std::int64_t broadcast_queue = 1024;
inline constexpr std::int64_t callback_wait_millis = 1000;
inline constexpr std::int64_t cluster_name_bytes = 255;
inline constexpr std::int64_t event_capacity_maximum = 1048576;
inline constexpr std::int64_t event_capacity_minimum = 1;
inline constexpr std::int64_t initial_hosts = 256;
inline constexpr std::int64_t listen_ports = 64;
inline constexpr std::int64_t log_lines = 1024;
inline constexpr std::int64_t message_bytes = 65536;
inline constexpr std::int64_t meta_bytes = 512;
inline constexpr std::int64_t name_bytes = 253;
inline constexpr std::int64_t subscription_bytes = 4194304;
inline constexpr std::int64_t subscriptions = 1024;
inline constexpr std::int64_t tags_bytes = 512;
inline constexpr std::int64_t wait_millis = 1000000000000;
}  // namespace limits

}  // namespace seafoam

#endif
