// SPDX-License-Identifier: Apache-2.0
#ifndef SEAFOAM_NODE_HPP
#define SEAFOAM_NODE_HPP

#include <memory>
#include <optional>

#include "values.hpp"

namespace seafoam {

namespace detail {
using OwnedNode = Handle<seafoam_node, seafoam_node_free>;
using OwnedNodes = Handle<seafoam_nodes, seafoam_nodes_free>;
using OwnedReceipt = Handle<seafoam_receipt, seafoam_receipt_free>;

inline std::string_view view(const char* text) noexcept {
  return text == nullptr ? "" : text;
}
} // namespace detail

/// Snapshot of a node in the table of members. It never changes and can be read from any thread.
/// Copies share one snapshot. After a move, the object is empty: strings are empty, and numbers are
/// 0 or -1.
///
/// Functions that return strings borrow them from the node. For a temporary node, they return a
/// copy. This does not cover a temporary `optional`: the result of `cluster.node("b")->name()` is
/// only valid until the end of the statement, so store the node first.
class Node {
public:
  explicit Node(detail::OwnedNode handle) noexcept : handle_(std::move(handle)) {}
  /// Borrows a node from a list, which stays allocated until this object is destroyed.
  Node(const std::shared_ptr<const seafoam_nodes>& list, std::size_t index) noexcept
      : listed_(list, seafoam_nodes_get(list.get(), index)) {}
  Node(const Node& other) : handle_(seafoam_node_clone(other.raw())) {}
  Node& operator=(const Node& other) { return *this = Node(other); }
  Node(Node&&) noexcept = default;
  Node& operator=(Node&&) noexcept = default;
  ~Node() = default;

  /// Returns the name of the node, which is unique in the cluster.
  std::string_view name() const& noexcept { return detail::view(seafoam_node_name(raw())); }
  std::string name() const&& { return std::string(name()); }
  /// Returns the address that other members use: `ip:port` or `[v6]:port`. For a node that was
  /// added with `add_node` and has not answered yet, returns the address that was given.
  std::string_view address() const& noexcept { return detail::view(seafoam_node_address(raw())); }
  std::string address() const&& { return std::string(address()); }
  /// Returns the IP address of the node, or `nullopt` until its host name is resolved.
  std::optional<std::string_view> ip() const& noexcept {
    const char* ip = seafoam_node_ip(raw());
    return ip == nullptr ? std::nullopt : std::optional<std::string_view>(ip);
  }
  std::optional<std::string> ip() const&& { return std::optional<std::string>(ip()); }
  /// Returns the UDP and TCP port of the node.
  std::uint16_t port() const noexcept { return seafoam_node_port(raw()); }
  /// Returns the status of the node, as this process sees it.
  NodeStatus status() const noexcept { return static_cast<NodeStatus>(seafoam_node_status(raw())); }
  /// Returns whether the node is alive or suspected.
  bool is_healthy() const noexcept { return seafoam_node_is_healthy(raw()); }
  /// Returns the role of the node.
  NodeRank rank() const noexcept { return static_cast<NodeRank>(seafoam_node_rank(raw())); }
  /// Returns whether the node is a voter, also while it leads.
  bool is_lighthouse() const noexcept { return seafoam_node_is_lighthouse(raw()); }
  /// Returns the datacenter of the node, or `datacenter_none`.
  std::uint8_t datacenter() const noexcept { return seafoam_node_datacenter(raw()); }
  /// Returns the generation, which distinguishes processes that use the same name one after the
  /// other. It is the start time of the process in milliseconds since the epoch, or higher, and 0
  /// while it is unknown.
  std::uint64_t generation() const noexcept { return seafoam_node_generation(raw()); }
  /// Returns the version of the node's status, within one generation.
  std::uint32_t incarnation() const noexcept { return seafoam_node_incarnation(raw()); }
  /// Returns the last round-trip time in milliseconds, or `ping_no_data` or `ping_timed_out`.
  double ping_millis() const noexcept { return seafoam_node_ping_millis(raw()); }
  /// Returns the time between the last packet from the node and this snapshot, in milliseconds.
  std::uint64_t age_millis() const noexcept { return seafoam_node_age_millis(raw()); }
  /// Returns the wall-clock time of the last ping or status change, in milliseconds since the
  /// epoch.
  std::uint64_t timestamp_millis() const noexcept { return seafoam_node_timestamp_millis(raw()); }
  /// Returns the number of times that this process will still gossip the current status of the
  /// node.
  std::uint16_t emit_counter() const noexcept { return seafoam_node_emit_counter(raw()); }
  /// Returns the name of the node that first reported the status.
  std::string_view status_source() const& noexcept {
    return detail::view(seafoam_node_status_source(raw()));
  }
  std::string status_source() const&& { return std::string(status_source()); }
  /// Returns the tags that the node publishes.
  Tags tags() const {
    Tags tags;
    for (std::size_t i = 0; i < seafoam_node_tags_length(raw()); i++) {
      tags.emplace(seafoam_node_tag_name(raw(), i), seafoam_node_tag_value(raw(), i));
    }
    return tags;
  }
  /// Returns the value of the tag with this name, or `nullopt` if the node has none. Throws
  /// `invalid_config` if the name contains a NUL.
  std::optional<std::string_view> tag(std::string_view name) const& {
    const char* value = seafoam_node_tag(raw(), detail::Text("name", name).c_str());
    return value == nullptr ? std::nullopt : std::optional<std::string_view>(value);
  }
  std::optional<std::string> tag(std::string_view name) const&& {
    return std::optional<std::string>(tag(name));
  }
  /// Returns the metadata that the node publishes: bytes of its program, or an empty string.
  std::string_view meta() const& noexcept {
    std::size_t length = 0;
    const auto* bytes = reinterpret_cast<const char*>(seafoam_node_meta(raw(), &length));
    return bytes == nullptr ? std::string_view() : std::string_view(bytes, length);
  }
  std::string meta() const&& { return std::string(meta()); }
  /// Returns the identity in the certificate of the connection that has carried a group's message,
  /// request or response. Other nodes have none, and neither has any while this node has a key.
  std::optional<std::string_view> tls_identity() const& noexcept {
    const char* value = seafoam_node_tls_identity(raw());
    return value == nullptr ? std::nullopt : std::optional<std::string_view>(value);
  }
  std::optional<std::string> tls_identity() const&& {
    return std::optional<std::string>(tls_identity());
  }

  /// Returns the borrowed handle for functions of the C library, or null after a move.
  const seafoam_node* raw() const noexcept { return handle_ ? handle_.get() : listed_.get(); }

private:
  // At most one of them is set.
  detail::OwnedNode handle_;
  std::shared_ptr<const seafoam_node> listed_;
};

/// Selects a node by name, by address, or by a snapshot. Only used as a parameter.
class NodeArgument {
public:
  NodeArgument(const char* name_or_address) : text_("node", name_or_address) {}
  NodeArgument(std::string_view name_or_address) : text_("node", name_or_address) {}
  NodeArgument(const std::string& name_or_address) : text_("node", name_or_address) {}
  NodeArgument(const Node& node) : text_("node", node.name()) {}
  const char* c_str() const noexcept { return text_.c_str(); }

private:
  detail::Text text_;
};

/// Lease of the leader. A node may act as the leader until its lease expires.
struct Lease {
  /// Fencing token. The term of each new tenure is higher than all terms before it.
  std::uint64_t term;
  std::uint64_t remaining_millis;
  TermQuality term_quality;
};

/// Whether this side of a partition has a quorum of the voters, and which ones are
/// missing.
struct Validity {
  ValidityState state;
  ValidityBasis basis;
  /// Names of the voters that this side includes.
  std::vector<std::string> seen;
  /// Number of voters that form a quorum.
  std::uint32_t needed;
  /// Names of the missing voters.
  std::vector<std::string> missing;
};

/// Explains why a node is suspected or dead, from the point of view of this process.
struct Why {
  Node node;
  /// Time since this process changed the status of the node.
  std::uint64_t since_millis;
  /// Name of the member that first reported the status.
  std::string source;
  /// Names of the members that reported that they could not reach the node, in the order in which
  /// their reports arrived. At most 16.
  std::vector<std::string> witnesses;
  /// Whether a ping of this process has failed since the suspicion began.
  bool own_ping_failed;
  /// Health score of this process (Lifeguard): 0 is healthy, 8 the worst.
  std::uint32_t own_health;
  /// Name of the member that started the suspicion. Empty if there was no suspicion.
  std::string accuser;
  /// Time since the suspicion began, in milliseconds, even if the node is dead by now. 0 if there
  /// was no suspicion.
  std::uint64_t suspected_millis;
  /// Time since the last packet from the node, directly or through a relay, in milliseconds.
  std::uint64_t heard_millis;
  /// Results of the TCP probes of `witnesses`, in the same order.
  std::vector<Hint> witness_hints;
  /// Time since the first report of each of `witnesses` arrived, in milliseconds, in the same
  /// order.
  std::vector<std::uint64_t> witness_millis;
  /// Result of this process's own TCP probe.
  Hint own_hint;
  /// Names of the relays in the last indirect probe that reported that they could not reach the
  /// node.
  std::vector<std::string> helpers_failed;
  /// Names of the relays in the last indirect probe that did not answer in time.
  std::vector<std::string> helpers_silent;
  /// Names of the groups from which the node's program has read nothing for a second, although
  /// messages of this process wait. The node can be alive meanwhile.
  std::vector<std::string> stuck_groups;
};

/// Receipt of a broadcast: which members confirmed it in time, of those that were healthy when it
/// was sent. Both lists are sorted by name.
struct Receipt {
  /// Label of the broadcast, `ip:port:index`.
  std::string label;
  /// Members that confirmed the broadcast.
  std::vector<Node> confirmed;
  /// Members that did not confirm it, because they have died, have left or were unreachable. Some
  /// of them may have received it.
  std::vector<Node> missing;

  /// Returns whether every member confirmed the broadcast.
  bool is_complete() const noexcept { return missing.empty(); }
};

/// An address at which no member answered.
struct JoinFailure {
  /// The address, as it was given.
  std::string address;
  /// Reason of the failure, for programs.
  JoinReason reason;
  /// Reason of the failure, for people.
  std::string message;
};

/// Result of `Cluster::join`.
struct Joined {
  /// Members that answered, sorted by name.
  std::vector<Node> members;
  /// Addresses at which no member answered, in the order of the call.
  std::vector<JoinFailure> failures;
};

namespace detail {

/// Returns a node of its own for a borrowed one.
inline Node copy_of(const seafoam_node* borrowed) {
  return Node(OwnedNode(seafoam_node_clone(borrowed)));
}

/// Returns the node of a handle, or `nullopt` for null.
inline std::optional<Node> maybe_node(OwnedNode handle) {
  return handle == nullptr ? std::nullopt : std::optional<Node>(std::in_place, std::move(handle));
}

template <class Raw>
std::vector<std::string> texts(const Raw* raw, std::size_t (*length)(const Raw*),
                               const char* (*at)(const Raw*, std::size_t)) {
  return collect(length(raw), [&](std::size_t i) { return std::string(view(at(raw, i))); });
}

/// Calls a function that gets a lease.
template <class Call, class... Arguments>
std::optional<Lease> lease_of(Call call, Arguments... arguments) {
  bool held = false;
  Lease lease{};
  seafoam_quality quality = -1;
  must(call, arguments..., &held, &lease.term, &lease.remaining_millis, &quality);
  lease.term_quality = static_cast<TermQuality>(quality);
  return held ? std::optional<Lease>(lease) : std::nullopt;
}

inline Validity validity_of(const seafoam_validity* raw) {
  return Validity{static_cast<ValidityState>(seafoam_validity_state(raw)),
                  static_cast<ValidityBasis>(seafoam_validity_basis(raw)),
                  texts(raw, seafoam_validity_seen_length, seafoam_validity_seen),
                  seafoam_validity_needed(raw),
                  texts(raw, seafoam_validity_missing_length, seafoam_validity_missing)};
}

inline Why why_of(const seafoam_why* raw) {
  std::vector<Hint> hints;
  std::vector<std::uint64_t> millis;
  for (std::size_t i = 0; i < seafoam_why_witnesses_length(raw); i++) {
    hints.push_back(static_cast<Hint>(seafoam_why_witness_hint(raw, i)));
    millis.push_back(seafoam_why_witness_millis(raw, i));
  }
  return Why{copy_of(seafoam_why_node(raw)),
             seafoam_why_since_millis(raw),
             std::string(view(seafoam_why_source(raw))),
             texts(raw, seafoam_why_witnesses_length, seafoam_why_witness),
             seafoam_why_own_ping_failed(raw),
             static_cast<std::uint32_t>(seafoam_why_own_health(raw)),
             std::string(view(seafoam_why_accuser(raw))),
             seafoam_why_suspected_millis(raw),
             seafoam_why_heard_millis(raw),
             std::move(hints),
             std::move(millis),
             static_cast<Hint>(seafoam_why_own_hint(raw)),
             texts(raw, seafoam_why_helpers_failed_length, seafoam_why_helpers_failed),
             texts(raw, seafoam_why_helpers_silent_length, seafoam_why_helpers_silent),
             texts(raw, seafoam_why_stuck_groups_length, seafoam_why_stuck_groups)};
}

template <class Raw>
std::vector<Node> nodes_of(const Raw* raw, std::size_t (*length)(const Raw*),
                           const seafoam_node* (*at)(const Raw*, std::size_t)) {
  return collect(length(raw), [&](std::size_t i) { return copy_of(at(raw, i)); });
}

inline std::vector<Node> list_of(OwnedNodes nodes) {
  const std::shared_ptr<const seafoam_nodes> list = std::move(nodes);
  return collect(seafoam_nodes_length(list.get()), [&](std::size_t i) { return Node(list, i); });
}

inline Receipt receipt_of(const seafoam_receipt* raw) {
  return Receipt{std::string(view(seafoam_receipt_label(raw))),
                 nodes_of(raw, seafoam_receipt_confirmed_length, seafoam_receipt_confirmed),
                 nodes_of(raw, seafoam_receipt_missing_length, seafoam_receipt_missing)};
}

inline Joined joined_of(const seafoam_joined* raw) {
  Joined joined{nodes_of(raw, seafoam_joined_members_length, seafoam_joined_members), {}};
  for (std::size_t i = 0; i < seafoam_joined_failures_length(raw); i++) {
    joined.failures.push_back(
        JoinFailure{std::string(view(seafoam_joined_failure_address(raw, i))),
                    static_cast<JoinReason>(seafoam_joined_failure_reason(raw, i)),
                    std::string(view(seafoam_joined_failure_message(raw, i)))});
  }
  return joined;
}

} // namespace detail
} // namespace seafoam

#endif
