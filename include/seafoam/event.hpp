// SPDX-License-Identifier: Apache-2.0
#ifndef SEAFOAM_EVENT_HPP
#define SEAFOAM_EVENT_HPP

#include "node.hpp"

namespace seafoam {

namespace detail {

using OwnedEvent = Handle<seafoam_event, seafoam_event_free>;

} // namespace detail

/// An event of the cluster. `as` converts it to the struct of its kind. The other functions read
/// one field, and return `nullopt` for a kind without it. Ignore kinds that you do not know,
/// because later versions may add some.
///
/// An event never changes and can be read from any thread. Copies share it. After a move, the
/// object is empty. Functions that return strings borrow them from the event. For a temporary
/// event, they return a copy.
class Event {
  using View = std::optional<std::string_view>;
  using Copy = std::optional<std::string>;

public:
  explicit Event(detail::Handle<seafoam_event, seafoam_event_free> handle) noexcept
      : handle_(std::move(handle)) {}
  Event(const Event& other) : handle_(seafoam_event_clone(other.raw())) {}
  Event& operator=(const Event& other) { return *this = Event(other); }
  Event(Event&&) noexcept = default;
  Event& operator=(Event&&) noexcept = default;
  ~Event() = default;

  /// Returns the kind of the event.
  EventKind kind() const noexcept { return static_cast<EventKind>(seafoam_event_kind(raw())); }

  /// Returns the fields of the event as a struct such as `StatusEvent`, or `nullopt` if the event
  /// is of another kind. The struct has copies of the strings, so it can outlive the event.
  ///
  ///     if (const auto change = event.as<seafoam::StatusEvent>()) {
  ///       std::cout << change->node.name() << " is " << change->status << '\n';
  ///     }
  template <class Typed> std::optional<Typed> as() const {
    return kind() == Typed::kind ? std::optional(Typed(*this)) : std::nullopt;
  }

  /// Returns the node of a status, node, conflict, link, member, answer or presence event, and of a
  /// state event if there is something to merge.
  std::optional<Node> node() const { return node_of(seafoam_event_node(raw())); }
  /// Returns the new status in a status event.
  std::optional<NodeStatus> status() const noexcept {
    return word<NodeStatus>(seafoam_event_status(raw()));
  }
  /// Returns the previous status in a status event.
  std::optional<NodeStatus> previous() const noexcept {
    return word<NodeStatus>(seafoam_event_previous(raw()));
  }
  /// Returns the name of the member that first reported the new status in a status event.
  View source() const& noexcept { return view(seafoam_event_source(raw())); }
  Copy source() const&& { return Copy(source()); }

  /// Returns the node that sent a broadcast.
  std::optional<Node> origin() const { return node_of(seafoam_event_origin(raw())); }
  /// Returns the index of a broadcast. Each node numbers its broadcasts in the order in which it
  /// sends them, and starts again when it restarts.
  std::optional<std::uint32_t> index() const noexcept {
    return only(EventKind::broadcast, seafoam_event_index(raw()));
  }
  /// Returns the label of a broadcast, `ip:port:index`, which is unique until the sender restarts.
  View label() const& noexcept { return view(seafoam_event_label(raw())); }
  Copy label() const&& { return Copy(label()); }
  /// Returns the payload of a broadcast, message, request, answer or state.
  View bytes() const& noexcept { return sized(seafoam_event_bytes); }
  Copy bytes() const&& { return Copy(bytes()); }

  /// Returns the headers of a message, request or answer in a group. Other events have none.
  Headers headers() const {
    Headers all;
    while (const char* name = seafoam_event_header_name(raw(), all.size())) {
      all.emplace(name, seafoam_event_header_value(raw(), all.size()));
    }
    return all;
  }

  /// Returns the node that sent a message or a request. In a lagged event of a group, it is the
  /// only member whose messages are missing, if that is known.
  std::optional<Node> sender() const { return node_of(seafoam_event_sender(raw())); }

  /// Returns the subject of a `subject_message`, `subject_request` or `presence` event.
  View subject() const& noexcept { return view(seafoam_event_subject(raw())); }
  Copy subject() const&& { return Copy(subject()); }
  /// Returns the key of the entry in a presence event.
  View key() const& noexcept { return view(seafoam_event_key(raw())); }
  Copy key() const&& { return Copy(key()); }
  /// Returns the value of the entry in a presence event, which is the last one if it is gone.
  View value() const& noexcept { return sized(seafoam_event_value); }
  Copy value() const&& { return Copy(value()); }

  /// Returns the new leader in a leader event, or `nullopt` if the leader was lost.
  std::optional<Node> leader() const { return node_of(seafoam_event_leader(raw())); }
  /// Returns the term in a leader event.
  std::optional<std::uint64_t> term() const noexcept {
    return only(EventKind::leader, seafoam_event_term(raw()));
  }
  /// Returns the datacenter of the leader in a leader event, or `nullopt` if it leads the whole
  /// cluster.
  std::optional<std::uint8_t> scope() const noexcept {
    return word<std::uint8_t>(seafoam_event_scope(raw()));
  }

  /// Returns the state of the quorum in a validity event.
  std::optional<Validity> validity() const {
    const seafoam_validity* validity = seafoam_event_validity(raw());
    return validity == nullptr ? std::nullopt : std::optional(detail::validity_of(validity));
  }

  /// Returns the address of the other process that uses the name of the node in a conflict event.
  View other_address() const& noexcept { return view(seafoam_event_other_address(raw())); }
  Copy other_address() const&& { return Copy(other_address()); }

  /// Returns the direction in which the link works in a link event.
  std::optional<LinkDirection> direction() const noexcept {
    return word<LinkDirection>(seafoam_event_direction(raw()));
  }

  /// Returns the number of members that returned in a merged event.
  std::optional<std::uint32_t> members() const noexcept {
    return only(EventKind::merged, seafoam_event_members(raw()));
  }

  /// Returns the number of the datacenter in a datacenter event.
  std::optional<std::uint8_t> number() const noexcept {
    return word<std::uint8_t>(seafoam_event_number(raw()));
  }
  /// Returns true if the datacenter was lost, and false if it has returned, in a datacenter event.
  std::optional<bool> lost() const noexcept {
    return only(EventKind::datacenter, seafoam_event_lost(raw()));
  }

  /// Returns the number of missing events in a lagged event, or 0 if it is unknown because the node
  /// was cut off and has missed broadcasts.
  std::optional<std::uint64_t> missed() const noexcept {
    return only(EventKind::lagged, seafoam_event_missed(raw()));
  }

  /// Returns true if the node joined the group, and false if it left, in a member event. In a
  /// presence event, returns false if the entry is gone.
  std::optional<bool> joined() const noexcept {
    const bool has_joined = seafoam_event_joined(raw());
    return kind() == EventKind::presence ? has_joined : only(EventKind::member, has_joined);
  }
  /// Returns the id of a request, state or work event, for `Group::reply`.
  std::optional<std::uint64_t> id() const noexcept {
    return detail::unless_zero(seafoam_event_id(raw()));
  }
  /// Returns whether the reply to a state event must contain the state of this program.
  std::optional<bool> wanted() const noexcept {
    return only(EventKind::state, seafoam_event_wanted(raw()));
  }
  /// Returns the keys that were added to the work of this program in a work event.
  std::optional<std::vector<std::string>> added() const {
    return keys(seafoam_event_added_length, seafoam_event_added);
  }
  /// Returns the keys that were removed from the work of this program in a work event.
  std::optional<std::vector<std::string>> removed() const {
    return keys(seafoam_event_removed_length, seafoam_event_removed);
  }

  /// Returns the reason in a closed event, or `nullopt` if the program closed the cluster. Returns
  /// the reason why there is no answer in an answer event.
  std::optional<Error> error() const {
    const seafoam_error* error = seafoam_event_error(raw());
    if (error == nullptr) {
      return std::nullopt;
    }
    return Error(*error);
  }

  /// Returns the borrowed handle for functions of the C library, or null after a move.
  const seafoam_event* raw() const noexcept { return handle_.get(); }

private:
  static View view(const char* text) noexcept { return text == nullptr ? View() : View(text); }

  View sized(const std::uint8_t* (*read)(const seafoam_event*, std::size_t*)) const noexcept {
    std::size_t length = 0;
    const std::uint8_t* start = read(raw(), &length);
    if (start == nullptr) {
      return std::nullopt;
    }
    return std::string_view(reinterpret_cast<const char*>(start), length);
  }

  static std::optional<Node> node_of(const seafoam_node* borrowed) {
    return detail::maybe_node(detail::OwnedNode(seafoam_node_clone(borrowed)));
  }

  std::optional<std::vector<std::string>> keys(std::size_t (*length)(const seafoam_event*),
                                               const char* (*at)(const seafoam_event*,
                                                                 std::size_t)) const {
    if (kind() != EventKind::work) {
      return std::nullopt;
    }
    return detail::texts(raw(), length, at);
  }

  /// Converts a number of the C library. Negative numbers mean that there is no value.
  template <class Word> static std::optional<Word> word(int number) noexcept {
    return number < 0 ? std::nullopt : std::optional<Word>(static_cast<Word>(number));
  }

  /// Returns the value if the event has the wanted kind. Used for fields in which 0 is a valid
  /// value.
  template <class Value> std::optional<Value> only(EventKind wanted, Value value) const noexcept {
    return kind() == wanted ? std::optional<Value>(value) : std::nullopt;
  }

  detail::OwnedEvent handle_;
};

namespace detail {

/// Returns an event of its own for a borrowed one.
inline Event copy_of(const seafoam_event* borrowed) {
  return Event(OwnedEvent(seafoam_event_clone(borrowed)));
}

} // namespace detail

} // namespace seafoam

#endif
