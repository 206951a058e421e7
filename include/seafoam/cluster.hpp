// SPDX-License-Identifier: Apache-2.0
#ifndef SEAFOAM_CLUSTER_HPP
#define SEAFOAM_CLUSTER_HPP

#include "callback.hpp"
#include "config.hpp"
#include "events.hpp"
#include "group.hpp"
#include "job.hpp"
#include "keyring.hpp"
#include "leadership.hpp"
#include "stats.hpp"

namespace seafoam {

namespace detail {
/// Initialised before `main`, and before the static objects of files that include this header.
inline const seafoam_code language_set = seafoam_set_language("c++", nullptr);
} // namespace detail

/// A node and its membership in one cluster. A process can have any number of them.
///
/// The destructor leaves the cluster, waits up to `scope_leave` for the other members, and closes
/// the cluster. After `close`, every function throws `closed`. In a forked child process, every
/// function throws `forked`. After a move, every function throws `invalid_config`.
///
/// Threads: all functions can be called from any thread and from callbacks. No other thread may use
/// the object while it is moved or destroyed.
class Cluster : public LiveSetters<Cluster> {
public:
  using Owned = detail::Handle<seafoam_cluster, seafoam_cluster_free>;
  /// Maximum time for which the destructor waits until other members have acknowledged that this
  /// node leaves.
  static constexpr Millis scope_leave{1000};

  /// Starts a node: binds its sockets, starts to probe other members, and joins the cluster in the
  /// background. Returns when the node is running. An unreachable seed is not an error: the node
  /// keeps trying to reach it. Use `ready` to wait for other members.
  ///
  /// Throws `invalid_config`, `key_required`, `address_in_use`, `invalid_address`, or
  /// `resolve_failed` if `advertise_address` cannot be resolved. Nothing is left running.
  explicit Cluster(const Config& config)
      : handle_(detail::obtain<Owned>(with_config<seafoam_cluster_start>, config.raw())) {}

  static Cluster start(const Config& config) { return Cluster(config); }

  /// Starts a node, as the constructor does. Returns `nullopt` and sets `error` instead of
  /// throwing.
  static std::optional<Cluster> try_start(Error& error, const Config& config) {
    auto handle =
        detail::try_obtain<Owned>(error, with_config<seafoam_cluster_start>, config.raw());
    return handle == nullptr ? std::nullopt : std::optional(Cluster(std::move(handle)));
  }

  /// Creates a cluster without starting it. Subscriptions and callbacks that are installed before
  /// `start()` receive every event, from the first packet on. Other functions throw `closed` until
  /// then.
  ///
  ///     seafoam::Cluster cluster = seafoam::Cluster::prepare(config);
  ///     const auto handle = cluster.on_event(seafoam::EventKind::message, receive);
  ///     cluster.start();
  static Cluster prepare(const Config& config) {
    return Cluster(detail::obtain<Owned>(with_config<seafoam_cluster_prepare>, config.raw()));
  }
  /// Starts a cluster that `prepare` created. Throws what the constructor throws, and can then be
  /// called again. Throws `busy` if the cluster is starting or running already.
  void start() const { detail::must(seafoam_cluster_start_prepared, raw()); }
  /// Starts a cluster that `prepare` created. Returns false and sets `error` instead of throwing.
  bool try_start(Error& error) const {
    return detail::attempt(error, seafoam_cluster_start_prepared, raw());
  }

  Cluster(Cluster&&) noexcept = default;
  /// Leaves and closes the previous cluster of this object.
  Cluster& operator=(Cluster&& other) noexcept {
    Cluster taken(std::move(other));
    handle_.swap(taken.handle_);
    return *this;
  }
  ~Cluster() {
    if (!is_closed()) {
      seafoam_cluster_leave(raw(), detail::millis(scope_leave), nullptr);
    }
  }

  /// Waits until the cluster has `min_members` healthy members, including this node. If `valid` is
  /// true, also waits until `is_valid` returns true.
  ///
  /// Throws `timeout`, with the number of members and the missing lighthouses in the message.
  /// Throws `not_valid`, at once, if the configuration does not allow the cluster to become valid.
  void ready(std::uint32_t min_members, bool valid, Millis timeout) const {
    detail::must(seafoam_cluster_ready, raw(), min_members, valid, detail::millis(timeout));
  }
  void ready(std::uint32_t min_members, Millis timeout) const {
    ready(min_members, false, timeout);
  }
  /// Waits until this node has found the other members, or until it is clear that there are none.
  /// Use this if the number of members is not known. Throws `timeout`.
  void ready(Millis timeout = Millis(30000)) const {
    detail::must(seafoam_cluster_settled, raw(), detail::millis(timeout));
  }
  /// Waits as `ready` does. Returns false and sets `error` instead of throwing.
  bool try_ready(Error& error, std::uint32_t min_members, bool valid, Millis timeout) const {
    return detail::attempt(error, seafoam_cluster_ready, raw(), min_members, valid,
                           detail::millis(timeout));
  }

  /// Announces to the other members that this node leaves. They report it as `left` and not as
  /// `dead`.
  ///
  /// Returns when enough members have acknowledged the announcement, or if no other member is
  /// reachable. Functions that read the state of the cluster work until `close`. This function can
  /// be called more than once. Throws `timeout` if too few members acknowledged the announcement in
  /// time. The node no longer takes part in the cluster in this case either.
  void leave(Millis timeout = Millis(5000)) const {
    detail::must(seafoam_cluster_leave, raw(), detail::millis(timeout));
  }
  /// Leaves as `leave` does. Returns false and sets `error` instead of throwing.
  bool try_leave(Error& error, Millis timeout) const {
    return detail::attempt(error, seafoam_cluster_leave, raw(), detail::millis(timeout));
  }

  /// Stops the node and releases its sockets, timers and threads. Without a previous `leave`, the
  /// other members regard the node as crashed.
  ///
  /// This takes much less than a second, or up to two seconds if the disk of `state_dir` does not
  /// respond. Waits up to 1 s for a running callback, unless that callback makes this call. This
  /// function can be called more than once.
  void close() const { detail::must(seafoam_cluster_close, raw()); }

  /// Returns whether the cluster was closed, by `close` or by itself. Also returns true after a
  /// move and in a forked child process.
  bool is_closed() const noexcept { return seafoam_cluster_is_closed(raw()); }

  /// Returns this node.
  Node local_node() const {
    return Node(detail::obtain<detail::OwnedNode>(seafoam_cluster_local_node, raw()));
  }
  /// Returns every node in the table, sorted by name. Nodes that have left stay in the table for 60
  /// s. Dead nodes stay until they are removed (`forget_dead_after_seconds`).
  std::vector<Node> all_nodes() const {
    return detail::list_of(detail::obtain<detail::OwnedNodes>(seafoam_cluster_all_nodes, raw()));
  }
  /// Returns the nodes that are alive or suspected, including this node, sorted by name.
  std::vector<Node> healthy_nodes() const {
    return detail::list_of(
        detail::obtain<detail::OwnedNodes>(seafoam_cluster_healthy_nodes, raw()));
  }
  /// Returns the node with this name or address, or `nullopt` if the table does not contain it.
  std::optional<Node> node(std::string_view name) const {
    const detail::Text text("name", name);
    return detail::maybe_node(
        detail::obtain<detail::OwnedNode>(seafoam_cluster_node, raw(), text.c_str()));
  }

  /// Adds a node by its address: `host`, `host:port` or `[v6]:port`.
  ///
  /// Returns at once. Until the node answers, its status is `unknown` and its address serves as its
  /// name. Without a port, the `listen_port` of this node is used, or 9999 if that is 0. Throws
  /// `invalid_address`, and `busy` if the table is full.
  Node add_node(std::string_view address) const {
    const detail::Text text("address", address);
    return Node(detail::obtain<detail::OwnedNode>(seafoam_cluster_add_node, raw(), text.c_str()));
  }
  /// Contacts addresses at once, and waits until each has answered or failed, or until the timeout.
  /// Returns the members that answered, and for each of the other addresses the reason.
  ///
  /// An address is written as for `add_node`. A host name counts as reached as soon as one of its
  /// addresses answers. The address of this node itself is left out. An address that did not answer
  /// is not contacted again. Missing answers are not an error. Throws `invalid_address` if a string
  /// is not an address, `invalid_config` for more than 256 addresses, and `busy`.
  Joined join(const std::vector<std::string>& addresses, Millis timeout = Millis(5000)) const {
    using OwnedJoined = detail::Handle<seafoam_joined, seafoam_joined_free>;
    const detail::TextArray texts("addresses", addresses);
    const auto joined = detail::obtain<OwnedJoined>(seafoam_cluster_join, raw(), texts.data(),
                                                    texts.size(), detail::millis(timeout));
    return detail::joined_of(joined.get());
  }
  /// Removes a node from the table of this node only, and returns it.
  ///
  /// Gossip about the removed process does not bring it back, but a packet from the process itself
  /// does. Throws `unknown_node`, and `invalid_address` for the local node.
  Node remove_node(const NodeArgument& node) const {
    return Node(
        detail::obtain<detail::OwnedNode>(seafoam_cluster_remove_node, raw(), node.c_str()));
  }
  /// Removes a dead or left member from the tables of all members, and returns it. Throws
  /// `unknown_node`, and `invalid_config` for a member that is alive or suspected.
  Node forget(const NodeArgument& node) const {
    return Node(detail::obtain<detail::OwnedNode>(seafoam_cluster_forget, raw(), node.c_str()));
  }
  /// Pings a node, waits for the answer, and returns the round-trip time in milliseconds. The node
  /// can be a member, or the address of a node that is not a member. Throws `timeout`,
  /// `unknown_node`, `resolve_failed`, `busy`.
  double ping_node(const NodeArgument& node) const {
    double millis = ping_no_data;
    detail::must(seafoam_cluster_ping_node, raw(), node.c_str(), &millis);
    return millis;
  }
  /// Pings a node, as `ping_node` does. Returns `nullopt` and sets `error` instead of throwing.
  std::optional<double> try_ping_node(Error& error, const NodeArgument& node) const {
    double millis = ping_no_data;
    const bool answered =
        detail::attempt(error, seafoam_cluster_ping_node, raw(), node.c_str(), &millis);
    return answered ? std::optional<double>(millis) : std::nullopt;
  }
  /// Reports the status of a member to the cluster. `dead` and `suspected` start a suspicion, which
  /// the member can refute. `alive` starts a probe.
  ///
  /// Do not pass `rank` or `datacenter`, because only the member itself can change them. Throws
  /// `unknown_node`; throws `invalid_config` for any other status, or if `rank` or `datacenter` is
  /// given.
  void update_node_status(const NodeArgument& node, NodeStatus status,
                          std::optional<NodeRank> rank = std::nullopt,
                          std::optional<std::uint8_t> datacenter = std::nullopt) const {
    detail::must(seafoam_cluster_update_node_status, raw(), node.c_str(), static_cast<int>(status),
                 rank ? static_cast<int>(*rank) : -1, datacenter ? int{*datacenter} : -1);
  }
  /// Sets the local timestamp of a node to the current time. Throws `unknown_node`.
  void touch_node(const NodeArgument& node) const {
    detail::must(seafoam_cluster_touch_node, raw(), node.c_str());
  }
  /// Explains why a node is suspected or dead, from the point of view of this node. Throws
  /// `unknown_node`.
  Why why(const NodeArgument& node) const {
    using OwnedWhy = detail::Handle<seafoam_why, seafoam_why_free>;
    const auto why = detail::obtain<OwnedWhy>(seafoam_cluster_why, raw(), node.c_str());
    return detail::why_of(why.get());
  }

  /// Sends a payload to every other healthy member and returns the label of the broadcast,
  /// `ip:port:index`.
  ///
  /// Each member receives the broadcast at most once. Members that join later do not receive it.
  /// Throws `payload_too_large` if the payload exceeds `max_broadcast_bytes`, and `busy` if the
  /// queue is full. Nothing was sent.
  std::string broadcast(std::string_view bytes) const {
    return broadcast(bytes.data(), bytes.size());
  }
  std::string broadcast(const void* bytes, std::size_t length) const {
    return detail::obtain<detail::OwnedText>(seafoam_cluster_broadcast, raw(), payload(bytes),
                                             length)
        .get();
  }
  /// Sends a broadcast, as `broadcast` does. Returns `nullopt` and sets `error` instead of
  /// throwing.
  std::optional<std::string> try_broadcast(Error& error, std::string_view bytes) const {
    const auto label = detail::try_obtain<detail::OwnedText>(
        error, seafoam_cluster_broadcast, raw(), payload(bytes.data()), bytes.size());
    return label == nullptr ? std::nullopt : std::optional<std::string>(label.get());
  }
  /// Sends a broadcast and waits until every member has confirmed it, has died or has left, or
  /// until the timeout. Returns a receipt that lists the members that confirmed it and those that
  /// did not.
  ///
  /// Only members that are healthy at the time of the call count. Missing confirmations are not an
  /// error. Throws `payload_too_large`, and `busy` if the queue is full or 64 receipts are pending.
  Receipt broadcast_with_receipt(std::string_view bytes, Millis timeout) const {
    using OwnedReceipt = detail::Handle<seafoam_receipt, seafoam_receipt_free>;
    const auto receipt =
        detail::obtain<OwnedReceipt>(seafoam_cluster_broadcast_with_receipt, raw(),
                                     payload(bytes.data()), bytes.size(), detail::millis(timeout));
    return detail::receipt_of(receipt.get());
  }
  /// Sends a payload of at most 64 KiB to one node, which receives it at most once.
  ///
  /// Returns when the node has acknowledged the message. The message is repeated for 5 s, or until
  /// the node is dead or has left. Throws `payload_too_large`, `unknown_node`, `resolve_failed`,
  /// and `busy` if too many messages are waiting. Throws `timeout` if the message was not
  /// acknowledged: the node may have received it nevertheless.
  void send(const NodeArgument& node, std::string_view bytes) const {
    detail::must(seafoam_cluster_send, raw(), node.c_str(), payload(bytes.data()), bytes.size());
  }

  /// Returns the leader that was last announced, or `nullopt`. The answer can be out of date. To
  /// make sure that only one node acts, check `is_leader` on the leader itself, and send the term
  /// of its lease with every write so that the store can reject older terms.
  std::optional<Node> leader() const {
    return detail::maybe_node(detail::obtain<detail::OwnedNode>(seafoam_cluster_leader, raw()));
  }
  /// Returns whether this node leads at this instant. Each call reads the clock. Returns false
  /// after `close` and in a forked child process.
  bool is_leader() const noexcept { return seafoam_cluster_is_leader(raw()); }
  /// Returns this node's lease at this instant, or `nullopt` if this node does not lead.
  std::optional<Lease> lease() const {
    bool held = false;
    Lease lease{};
    seafoam_quality quality = -1;
    detail::must(seafoam_cluster_lease, raw(), &held, &lease.term, &lease.remaining_millis,
                 &quality);
    lease.term_quality = static_cast<TermQuality>(quality);
    return held ? std::optional<Lease>(lease) : std::nullopt;
  }
  /// Gives up the lead. Returns when a majority of the lighthouses has confirmed it. Throws
  /// `not_leader`.
  void resign() const { detail::must(seafoam_cluster_resign, raw()); }
  /// Hands the lead over to another node. Returns when that node leads.
  ///
  /// Throws `not_leader`, `unknown_node`, or `invalid_config` if the node is not alive or not
  /// eligible: nothing has changed. Throws `timeout` if the node did not become the leader within 3
  /// s: this node no longer leads either, and a new election follows.
  void transfer_leadership(const NodeArgument& node) const {
    detail::must(seafoam_cluster_transfer_leadership, raw(), node.c_str());
  }
  /// Returns the tenures of this node, one after the other: `while (auto tenure =
  /// leadership.next(...))`. If the node leads already, the current tenure is the first. Do not use
  /// the result after the cluster is destroyed.
  Leadership leadership() const noexcept { return Leadership(raw()); }
  /// Calls `elected` when this node becomes the leader, or at once if it already is, and `lost`
  /// with the term when that tenure ends.
  ///
  /// The two functions alternate on a thread of their own, until the returned handle is destroyed
  /// or the cluster closes. `lost` also runs when the cluster closes. `lost` cannot run before
  /// `elected` returns, so do long work on another thread. If a function throws, the exception is
  /// logged and both stay installed. Throws `not_valid` if this node can never lead, `busy` if 64
  /// pairs are installed, and `invalid_config` for an empty function.
  CallbackHandle on_leadership(ElectedFunction elected, LostFunction lost) const {
    const bool both = elected && lost;
    auto* owned = new detail::LeadershipFunctions{std::move(elected), std::move(lost)};
    return CallbackHandle(detail::obtain<CallbackHandle::Owned>(
        seafoam_cluster_on_leadership, raw(), both ? detail::call_elected : nullptr,
        both ? detail::call_lost : nullptr, static_cast<void*>(owned),
        &detail::drop<detail::LeadershipFunctions>));
  }
  /// Returns the job with this name: 1 to 64 letters, digits and `._:/@-`. The call itself changes
  /// nothing. Throws `invalid_config` for a name that is not accepted.
  Job job(std::string_view name) const { return Job(raw(), name); }
  /// Claims a name of 1 to 1024 bytes. Returns true to the first caller in the cluster, and false
  /// to all others while the claim is remembered. Two calls in one process are two callers.
  ///
  /// `remember` is the time for which the name stays claimed if this call wins: 1 s to 3650 days,
  /// by default 35 days. The name also stays claimed if the winner crashes. Without lighthouses,
  /// each side of a network partition can have a winner.
  ///
  /// Throws `timeout`, `invalid_config` for a name or a time that is not accepted, and `busy` if
  /// too many claims are remembered or undecided. A call that throws has not won, and can be
  /// repeated.
  bool claim(std::string_view name, std::optional<Millis> remember = std::nullopt,
             Millis timeout = Millis(30000)) const {
    const detail::Text text("name", name);
    if (remember && remember->count() <= 0) { // in C, 0 means the default
      throw Error(ErrorCode::invalid_config, "remember = " + std::to_string(remember->count()) +
                                                 " ms is refused: it takes 1 s to 3650 days");
    }
    const auto remember_millis = static_cast<std::uint64_t>(remember.value_or(Millis(0)).count());
    bool won = false;
    detail::must(seafoam_cluster_claim, raw(), text.c_str(), remember_millis,
                 detail::millis(timeout), &won);
    return won;
  }
  /// Returns the state of the quorum: which lighthouses (voters) this side of a partition includes,
  /// and how many are needed.
  Validity validity() const {
    using OwnedValidity = detail::Handle<seafoam_validity, seafoam_validity_free>;
    return detail::validity_of(
        detail::obtain<OwnedValidity>(seafoam_cluster_validity, raw()).get());
  }
  /// Returns whether this side of a partition has a quorum of the lighthouses at this instant.
  /// Returns false after `close` and in a forked child process.
  bool is_valid() const noexcept { return seafoam_cluster_is_valid(raw()); }

  /// Opens a subscription to the events that follow.
  ///
  /// `kinds` selects the kinds of events. An empty set selects all. Lagged and closed events are
  /// always included. `capacity` is the number of events that can wait in the queue. The default is
  /// `event_capacity`. If `initial` is true, the subscription starts with the current members (as
  /// status events from `unknown`), the leader and the validity. No event is missing or repeated
  /// between these and the following events. Throws `busy` if too many subscriptions are open.
  Events events(EventKinds kinds = {}, std::optional<std::uint32_t> capacity = std::nullopt,
                bool initial = false) const {
    return Events(detail::obtain<Events::Owned>(seafoam_cluster_events, raw(), kinds.bits(),
                                                std::size_t{capacity.value_or(0)}, initial));
  }

  /// Calls a function for each event of these kinds, until the returned handle is destroyed or the
  /// cluster closes.
  ///
  /// All callbacks of a cluster run one after the other on the same thread. They can call any
  /// function of this library. If a callback throws, the exception is logged and the callback stays
  /// installed. Throws `busy` if too many callbacks are installed, and `invalid_config` for an
  /// empty function.
  CallbackHandle on_event(EventKinds kinds, EventFunction callback) const {
    EventFunction* owned = detail::handed_over(std::move(callback));
    return CallbackHandle(detail::obtain<CallbackHandle::Owned>(
        seafoam_cluster_on_event, raw(), kinds.bits(),
        owned == nullptr ? nullptr : detail::call_event, static_cast<void*>(owned),
        &detail::drop<EventFunction>));
  }
  /// Calls a function with the node and its new status each time that the status of a node changes.
  /// The conditions are those of `on_event`.
  CallbackHandle on_status(StatusFunction callback) const {
    return install(seafoam_cluster_on_status, detail::call_status, std::move(callback));
  }
  /// Calls a function with the sender and the payload of each broadcast. The conditions are those
  /// of `on_event`.
  CallbackHandle on_broadcast(BroadcastFunction callback) const {
    return install(seafoam_cluster_on_broadcast, detail::call_broadcast, std::move(callback));
  }

  /// Sets the logger of this cluster, which then receives its lines instead of the logger of the
  /// process. An empty function returns them to that one. Set it between `prepare` and `start()` to
  /// receive the lines of the start as well.
  ///
  /// The logger runs on a thread of the library. If it is slow, it delays nothing, and the lines
  /// that it has no time for are dropped and counted (`log_lines_lost`). If it throws, the
  /// exception is written to standard error. Throws `busy` if a logger calls this function, and
  /// `closed`.
  void set_logger(ClusterLogger logger) const {
    ClusterLogger* owned = detail::handed_over(std::move(logger));
    detail::must(seafoam_cluster_set_logger, raw(),
                 owned == nullptr ? nullptr : detail::call_cluster_logger,
                 static_cast<void*>(owned), &detail::drop<ClusterLogger>);
  }

  /// Returns the counters and gauges of this node.
  Stats stats() const { return Stats(detail::obtain<Stats::Owned>(seafoam_cluster_stats, raw())); }

  /// Returns the healthy member that owns a key, by rendezvous hashing. Nodes that see the same
  /// members return the same owner. Only members that have all of `tags` are considered. Returns
  /// `nullopt` if there is none.
  std::optional<Node> owner(std::string_view key, const Tags& tags = {}) const {
    const detail::TagArrays pairs(tags);
    return detail::maybe_node(
        detail::obtain<detail::OwnedNode>(seafoam_cluster_owner, raw(), payload(key.data()),
                                          key.size(), pairs.names(), pairs.values(), pairs.size()));
  }
  /// Returns the first `count` owners of a key, in order of preference, or fewer if there are not
  /// enough members.
  std::vector<Node> owners(std::string_view key, std::uint32_t count, const Tags& tags = {}) const {
    const detail::TagArrays pairs(tags);
    return detail::list_of(detail::obtain<detail::OwnedNodes>(
        seafoam_cluster_owners, raw(), payload(key.data()), key.size(), std::size_t{count},
        pairs.names(), pairs.values(), pairs.size()));
  }

  /// Returns the current value of a configuration key as a string. For `keys`, the string describes
  /// the keys without revealing them.
  std::string get(std::string_view key) const {
    const detail::Text text("key", key);
    return detail::obtain<detail::OwnedText>(seafoam_cluster_get, raw(), text.c_str()).get();
  }
  /// Changes the value of a configuration key. Throws `invalid_config` if the key is unknown or
  /// fixed at start, or if the value is not accepted. The configuration is unchanged.
  void set(std::string_view key, std::string_view value) const {
    const detail::Text key_text("key", key), value_text("value", value);
    detail::must(seafoam_cluster_set, raw(), key_text.c_str(), value_text.c_str());
  }
  /// Replaces the tags of this node. All members see them. Throws `invalid_config` if the tags are
  /// not accepted.
  void set_tags(const Tags& tags) const {
    const detail::TagArrays pairs(tags);
    detail::must(seafoam_cluster_set_tags, raw(), pairs.names(), pairs.values(), pairs.size());
  }
  /// Sets one tag of this node and leaves the others as they are. Several libraries of a program
  /// can each have their own tags in this way. Throws `invalid_config` if the tag is not accepted,
  /// or if all tags together are too long.
  void set_tag(std::string_view name, std::string_view value) const {
    const detail::Text name_text("name", name), value_text("value", value);
    detail::must(seafoam_cluster_set_tag, raw(), name_text.c_str(), value_text.c_str());
  }
  /// Removes one tag of this node. Does nothing if the node has no tag with this name.
  void remove_tag(std::string_view name) const {
    const detail::Text text("name", name);
    detail::must(seafoam_cluster_remove_tag, raw(), text.c_str());
  }
  /// Sets the metadata of this node: up to `limits::meta_bytes`, such as JSON or a protobuf
  /// message. Other members read it unchanged from `Node::meta`, and receive a `node` event. An
  /// empty string removes it.
  ///
  /// Metadata travels with the tags, so long tags leave less room for it: both together can take
  /// about 800 bytes. Bytes that are not UTF-8 take a third more than their length. Throws
  /// `payload_too_large`.
  void set_meta(std::string_view bytes) const {
    detail::must(seafoam_cluster_set_meta, raw(), payload(bytes.data()), bytes.size());
  }

  /// Joins the group with this name: 1 to 64 letters, digits and `._:/@-`. The names of all groups
  /// of a node can take up to 200 bytes, each with 6 more.
  ///
  /// If `shares_state` is true, this program exchanges its state with other members that do so:
  /// when it joins, after the network was cut, and once a minute. It must reply to each `state`
  /// event.
  ///
  /// Throws `invalid_config` for a name that is not accepted, `conflict` if this cluster has joined
  /// the group, and `busy` if the names are too long.
  Group group(std::string_view name, bool shares_state = false) const {
    return Group::join(raw(), name, shares_state);
  }
  /// Joins a group as a member that only sends. The program never has to read: other members send
  /// it nothing, nobody waits for it, and it owns no keys. Throws what `group` throws.
  Group group_for_sending(std::string_view name) const {
    return Group::join_for_sending(raw(), name);
  }

  /// Returns the keyring, which manages the encryption keys of the cluster.
  Keyring keyring() const noexcept { return Keyring(raw()); }

  /// Returns the handle for functions of the C library, or null after a move.
  const seafoam_cluster* raw() const noexcept { return handle_.get(); }

private:
  explicit Cluster(Owned handle) noexcept : handle_(std::move(handle)) {}

  /// Calls a function that takes a configuration, but rejects a configuration that was moved from.
  /// In C, NULL means the defaults.
  template <auto call>
  static seafoam_code with_config(const seafoam_config* config, seafoam_cluster** out,
                                  seafoam_error** error) {
    return config == nullptr ? seafoam_config_ignore_environment(nullptr, error)
                             : call(config, out, error);
  }

  /// Returns a non-null address for an empty payload, as the library requires.
  static const void* payload(const void* bytes) noexcept { return bytes == nullptr ? "" : bytes; }

  template <class Install, class Call, class Function>
  CallbackHandle install(Install function, Call call, Function callback) const {
    Function* owned = detail::handed_over(std::move(callback));
    return CallbackHandle(
        detail::obtain<CallbackHandle::Owned>(function, raw(), owned == nullptr ? nullptr : call,
                                              static_cast<void*>(owned), &detail::drop<Function>));
  }

  Owned handle_;
};

} // namespace seafoam

#endif
