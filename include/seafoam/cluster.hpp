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
#include "lock.hpp"
#include "map.hpp"
#include "run.hpp"
#include "stats.hpp"
#include "task_record.hpp"

namespace seafoam {

/// The `remember` of a claim that never expires.
inline constexpr Millis remember_forever = (Millis::max)();

namespace detail {
inline std::uint64_t remembered(Millis time) {
  if (time == remember_forever) {
    return SEAFOAM_REMEMBER_FOREVER;
  }
  // The library rejects 0, and explains the choice.
  return time.count() == 0 ? 0 : positive("remember", time);
}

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

  /// Starts a node that is configured by the environment variables `SEAFOAM_...` alone.
  explicit Cluster() : Cluster(Config()) {}
  /// Starts a node, as `start(config)` does.
  explicit Cluster(const Config& config)
      : handle_(detail::obtain<Owned>(with_config<seafoam_cluster_start>, config.raw())) {}

  /// Starts a node, which listens immediately and joins the cluster in the background.
  ///
  /// It is not an error if a seed (an address in `initial_hosts`) is unreachable: the node keeps
  /// trying to reach it. Use `ready` to wait for other members.
  ///
  /// Throws `invalid_config`, `key_required`, `address_in_use`, `invalid_address`; `resolve_failed`
  /// if `advertise_address` cannot be resolved. On failure, nothing is left running.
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

  /// Waits until the cluster has `min_members` healthy members, including this node.
  ///
  /// With `valid`, the call also waits until this node has a quorum (see `is_valid`). With a number
  /// below 2, it waits until this node has found the other members, or knows that there are none.
  ///
  /// Before it returns, the call waits up to 1 s for the other members to learn of this node. After
  /// it has returned, this node receives every broadcast, or a `lagged` event reports that some are
  /// missing. After `leave`, the call fails with `closed`.
  ///
  /// Throws `timeout`, whose message gives the number of members, the missing voters and the state
  /// of each seed (an address in `initial_hosts`); `conflict` if another running process has the
  /// name of this node, unless `wait_for_name` is set; `not_valid`, immediately, if `valid` is set
  /// and the configuration does not allow a quorum.
  void ready(std::uint32_t min_members, bool valid, Millis timeout) const {
    detail::must(seafoam_cluster_ready, raw(), min_members, valid, detail::millis(timeout));
  }
  void ready(std::uint32_t min_members, Millis timeout = Millis(30000)) const {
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

  /// Announces that this node leaves, so that members do not report it as dead.
  ///
  /// The node first tells the application to stop its work: it ends its tenures (its periods as the
  /// leader of the cluster or of a job), and takes away the keys of work that groups have assigned
  /// to it. Its leadership, jobs and exclusive keys move to other nodes when the application has
  /// stopped that work. The call waits for the work, and for running tasks and locks, for up to
  /// `work_timeout_millis`, and then as long again for open requests. Its own timeout begins only
  /// after these waits. The exception is a timeout of 0: the call then does not wait for the work,
  /// and the node continues to leave in the background.
  ///
  /// Work has stopped only when its tenure, run or lock is given back, so do that before you make
  /// this call. If work has not stopped in time, the node logs a warning. It keeps the lead, job,
  /// exclusive keys, task or lock of that work, and stays a member, until the work has ended or the
  /// process exits.
  ///
  /// Groups and locks remain usable while the node waits for the work.
  ///
  /// The node delivers its queued broadcasts and messages until the timeout expires, and logs a
  /// warning about any that remain. That includes those that wait for its first search for members.
  /// The call completes when enough members have acknowledged that this node leaves, or if no other
  /// member is reachable. It is safe to make this call more than once. Read-only calls work until
  /// `close`.
  ///
  /// Throws `timeout` if too few members acknowledged the announcement in time; `timeout` if some
  /// members of a group have not received all of this node's messages; `timeout` if messages still
  /// wait because the node has not found its cluster; `timeout` if it has cut off a request whose
  /// caller still waited. After a timeout, the node has left nevertheless.
  void leave(Millis timeout = Millis(5000)) const {
    detail::must(seafoam_cluster_leave, raw(), detail::millis(timeout));
  }
  /// Leaves as `leave` does. Returns false and sets `error` instead of throwing.
  bool try_leave(Error& error, Millis timeout) const {
    return detail::attempt(error, seafoam_cluster_leave, raw(), detail::millis(timeout));
  }

  /// Delivers the queued messages, stops the node, and releases its resources.
  ///
  /// The call waits up to 5 s until the healthy members have the messages, responses and broadcasts
  /// that this node has accepted. Without an earlier `leave`, the other members then report the
  /// node as `dead`. If a leave is still in progress, the node takes up to 500 ms more to announce
  /// it to the members. Broadcasts that were sent after the leave, and releases of locks that
  /// nobody has waited for, are delivered within the same 500 ms.
  ///
  /// The call does not wait for the application's work to stop. A node whose lead, job, exclusive
  /// key, task or lock is still in use keeps renewing it in the background, and leaves when that
  /// work has ended. Until then it keeps its port and `state_dir`, but never keeps the process from
  /// exiting.
  ///
  /// The rest takes much less than a second, or up to 2 s if the disk of `state_dir` does not
  /// respond. Calls that are still waiting, and all later calls, fail with `closed`. Subscriptions
  /// end with a `closed` event. Callbacks have up to 1 s to handle the events that are still
  /// queued, and are not called afterwards. It is safe to close the cluster more than once, and to
  /// close it from a callback.
  ///
  /// Throws `timeout` if messages were not delivered, unless `leave` has reported that. After a
  /// timeout, the cluster is closed nevertheless.
  void close() const { detail::must(seafoam_cluster_close, raw()); }

  /// Stops the node as a crash would, for tests.
  ///
  /// The call does what `close` does, but drops the queued messages.
  void abort() const { detail::must(seafoam_cluster_abort, raw()); }

  /// Returns whether the cluster is closed, by the application or by itself.
  ///
  /// In a forked child process, the cluster of the parent counts as closed.
  ///
  /// Note: The result is also true after a move.
  bool is_closed() const noexcept { return seafoam_cluster_is_closed(raw()); }

  // clang-format off
  // Wrappers: generated by `make bless`.
  /// Returns every node in the member table, sorted by name.
  ///
  /// A node that has left stays in the table for 60 s. A dead node stays for
  /// `forget_dead_after_seconds`, or forever if that setting is 0.
  std::vector<Node> all_nodes() const {
    return detail::list_of(detail::obtain<detail::OwnedNodes>(
        seafoam_cluster_all_nodes, raw()));
  }

  /// Returns the alive and suspected nodes, including this one, sorted by name.
  std::vector<Node> healthy_nodes() const {
    return detail::list_of(detail::obtain<detail::OwnedNodes>(
        seafoam_cluster_healthy_nodes, raw()));
  }

  /// Adds a node by its address, and contacts it until it responds.
  ///
  /// The address is `host`, `host:port` or `[v6]:port`. The default port is the `listen_port` of
  /// this node, or 9999 if that setting is 0.
  ///
  /// The call returns the node immediately. Until the node responds, its status is `unknown` and
  /// its address serves as its name. When the node responds, the application receives a `node`
  /// event.
  ///
  /// Throws `invalid_address`; `busy` if the member table is full.
  Node add_node(std::string_view address) const {
    const detail::Text address_text("address", address);
    return Node(detail::obtain<detail::OwnedNode>(
        seafoam_cluster_add_node, raw(), address_text.c_str()));
  }

  /// Removes a node from this node's member table only, and returns it.
  ///
  /// The removed node returns to the table if a packet arrives directly from it, but not if other
  /// members gossip about it. The call emits no event, so if the application builds its own member
  /// list from events, that list still contains the node.
  ///
  /// The argument `node` is a name, an address or a `Node`.
  ///
  /// Throws `unknown_node`; `invalid_address` for the local node.
  Node remove_node(const NodeArgument& node) const {
    return Node(detail::obtain<detail::OwnedNode>(
        seafoam_cluster_remove_node, raw(), node.c_str()));
  }

  /// Removes a member that is dead or has left from all tables, and returns it.
  ///
  /// Members that are unreachable during the call remove the member too, if they become reachable
  /// again within 24 hours. Gossip does not bring the removed member back, but if its process still
  /// runs or starts again, it joins as usual.
  ///
  /// The argument `node` is a name, an address or a `Node`.
  ///
  /// Throws `unknown_node`; `invalid_config` if the member is alive or suspected.
  Node forget(const NodeArgument& node) const {
    return Node(detail::obtain<detail::OwnedNode>(
        seafoam_cluster_forget, raw(), node.c_str()));
  }

  /// Pings a node and returns the round-trip time.
  ///
  /// The node can be a member, or the address of a node that is not a member.
  ///
  /// The argument `node` is a name, an address or a `Node`. The result is in milliseconds.
  ///
  /// Throws `timeout` after 2 s without a response; `unknown_node` if `node` is neither a member
  /// nor an address; `resolve_failed`, `busy`.
  double ping_node(const NodeArgument& node) const {
    double result = 0;
    detail::must(seafoam_cluster_ping_node, raw(), node.c_str(), &result);
    return result;
  }

  /// Sets the local timestamp of a node to the current time.
  ///
  /// The argument `node` is a name, an address or a `Node`.
  ///
  /// Throws `unknown_node`.
  void touch_node(const NodeArgument& node) const {
    detail::must(seafoam_cluster_touch_node, raw(), node.c_str());
  }

  /// Gives up the lead.
  ///
  /// This node stops leading as soon as the call is made. The call completes when the arbiter or a
  /// majority of the voters has confirmed the resignation, so that another node can be elected
  /// immediately.
  ///
  /// Another node takes over when the application has stopped the work that it did as the leader.
  /// The call waits up to `work_timeout_millis` for that.
  ///
  /// Throws `not_leader`; `timeout` if the work has not stopped in time, so that the lead moves
  /// only later.
  void resign() const {
    detail::must(seafoam_cluster_resign, raw());
  }

  /// Hands the lead over to another node, and waits until that node leads.
  ///
  /// As with `resign`, the work that the application does as the leader stops before the other node
  /// takes over.
  ///
  /// The argument `node` is a name, an address or a `Node`.
  ///
  /// Throws `not_leader`, `unknown_node`; `invalid_config` if the other node is not alive, or is
  /// not eligible to lead; `timeout` if the other node did not become the leader within 3 s. After
  /// a timeout, this node no longer leads either, and a new election follows.
  void transfer_leadership(const NodeArgument& node) const {
    detail::must(seafoam_cluster_transfer_leadership, raw(), node.c_str());
  }

  /// Sets one tag of this node and leaves the others as they are.
  ///
  /// This lets several libraries of an application each have their own tags.
  ///
  /// Throws `invalid_config` if the tag is not accepted, or if all tags together are too long (see
  /// `set_tags`). On failure, the tags are unchanged.
  void set_tag(std::string_view name, std::string_view value) const {
    const detail::Text name_text("name", name);
    const detail::Text value_text("value", value);
    detail::must(seafoam_cluster_set_tag, raw(), name_text.c_str(), value_text.c_str());
  }

  /// Removes one tag of this node, if it has one with this name.
  ///
  /// Throws `invalid_config` if the name is not a valid name for a tag.
  void remove_tag(std::string_view name) const {
    const detail::Text name_text("name", name);
    detail::must(seafoam_cluster_remove_tag, raw(), name_text.c_str());
  }

  /// Sets the metadata of this node: up to 512 bytes, which all members see.
  ///
  /// The bytes can be anything, such as JSON or a protobuf message. The members receive a `node`
  /// event, and find the bytes unchanged in the `Node` value that describes this node. An empty
  /// payload removes the metadata. If you configure the metadata with the setting `meta` instead,
  /// it arrives with the event that reports this node as alive, provided that all members have the
  /// same `max_datagram_bytes`.
  ///
  /// Metadata and tags together can take up to 816 bytes. Each tag takes the length of its name and
  /// value, plus 4 bytes. Metadata takes its length plus 6 bytes, and its length counts a third
  /// more if it is not UTF-8. In the worst case, the metadata therefore leaves 127 bytes for tags.
  ///
  /// Throws `payload_too_large`. On failure, the metadata is unchanged.
  void set_meta(std::string_view bytes) const {
    detail::must(seafoam_cluster_set_meta, raw(), payload(bytes.data()), bytes.size());
  }

  /// Sends up to 64 KiB to one node, and waits for its acknowledgement.
  ///
  /// The node can be a member, or the address of a node that is not a member yet. That node
  /// receives the payload at most once, as a `message` event.
  ///
  /// An unacknowledged message is retransmitted for 5 s, or until the receiver is dead or has left.
  /// Messages can arrive out of order. If the receiving application reads too slowly, its event
  /// queue can drop even an acknowledged message, and that application then gets a `lagged` event.
  ///
  /// The argument `node` is a name, an address or a `Node`.
  ///
  /// Throws `payload_too_large`, `unknown_node`, `resolve_failed`; `busy` if too many messages are
  /// waiting; `timeout` if the message was not acknowledged, although the node may have received
  /// it.
  void send(const NodeArgument& node, std::string_view bytes) const {
    detail::must(seafoam_cluster_send, raw(), node.c_str(), payload(bytes.data()), bytes.size());
  }

  // End of wrappers.
  // clang-format on

  /// Returns this node.
  Node local_node() const {
    return Node(detail::obtain<detail::OwnedNode>(seafoam_cluster_local_node, raw()));
  }
  /// Returns the node with this name or address.
  ///
  /// Returns `nullopt` if the member table has no such node.
  std::optional<Node> node(std::string_view name) const {
    const detail::Text text("name", name);
    return detail::maybe_node(
        detail::obtain<detail::OwnedNode>(seafoam_cluster_node, raw(), text.c_str()));
  }

  /// Contacts addresses once, and returns the members that responded and the failures.
  ///
  /// The call waits until each address has responded or failed, or until the timeout. Addresses
  /// have the same format as in `add_node`. A host name counts as reached as soon as one of its
  /// addresses responds. The call skips this node's own address, so all nodes can pass the same
  /// list.
  ///
  /// If an address does not respond, the result lists it with the reason, and the node does not
  /// contact it again. Use `add_node` or `initial_hosts` for nodes that may start later.
  ///
  /// The call fails if this node has left the cluster, because such a node cannot join again. In
  /// that case, close the cluster and start a new one.
  ///
  /// It fails with `conflict` if another running process has the name of this node. With
  /// `wait_for_name`, the call first waits for that process to exit, until the timeout.
  ///
  /// Throws `invalid_address` if an item of the list is not an address; `invalid_config` for more
  /// than 256 addresses; `busy` if other calls are contacting too many addresses. No address was
  /// contacted in these cases.
  Joined join(const std::vector<std::string>& addresses, Millis timeout = Millis(5000)) const {
    using OwnedJoined = detail::Handle<seafoam_joined, seafoam_joined_free>;
    const detail::TextArray texts("addresses", addresses);
    const auto joined = detail::obtain<OwnedJoined>(seafoam_cluster_join, raw(), texts.data(),
                                                    texts.size(), detail::millis(timeout));
    return detail::joined_of(joined.get());
  }
  /// Pings a node, as `ping_node` does. Returns `nullopt` and sets `error` instead of throwing.
  std::optional<double> try_ping_node(Error& error, const NodeArgument& node) const {
    double millis = ping_no_data;
    const bool answered =
        detail::attempt(error, seafoam_cluster_ping_node, raw(), node.c_str(), &millis);
    return answered ? std::optional<double>(millis) : std::nullopt;
  }
  /// Reports the status of another member to the cluster.
  ///
  /// If you report `dead` or `suspected`, the member becomes suspected, and can refute that by
  /// showing that it still runs. If you report `alive`, this node probes the member. Only the
  /// member itself can change its `rank` and `datacenter`.
  ///
  /// The argument `node` is a name, an address or a `Node`.
  ///
  /// Throws `unknown_node`; `invalid_config` for the local node, or for a status other than those
  /// three; `invalid_config` if `rank` or `datacenter` is given.
  void update_node_status(const NodeArgument& node, NodeStatus status,
                          std::optional<NodeRank> rank = std::nullopt,
                          std::optional<std::uint8_t> datacenter = std::nullopt) const {
    detail::must(seafoam_cluster_update_node_status, raw(), node.c_str(), static_cast<int>(status),
                 rank ? static_cast<int>(*rank) : -1, datacenter ? int{*datacenter} : -1);
  }
  /// Explains why this node regards another one as suspected or dead.
  ///
  /// The argument `node` is a name, an address or a `Node`.
  ///
  /// Throws `unknown_node`.
  Why why(const NodeArgument& node) const {
    using OwnedWhy = detail::Handle<seafoam_why, seafoam_why_free>;
    const auto why = detail::obtain<OwnedWhy>(seafoam_cluster_why, raw(), node.c_str());
    return detail::why_of(why.get());
  }

  /// Sends a short payload to every other healthy member, and returns its label.
  ///
  /// The label identifies the broadcast. It has the form `ip:port:index`, and is unique until this
  /// node restarts. The call does not wait for the network. A new node queues the broadcast until
  /// it has found its cluster.
  ///
  /// Each member receives the broadcast at most once, as a `broadcast` event. Members that join
  /// later do not receive it. Broadcasts can arrive out of order; the index in the event shows the
  /// order in which they were sent.
  ///
  /// Broadcasts are meant for short notices, up to about a hundred per second. For longer or more
  /// frequent payloads, use `send` or `group`.
  ///
  /// Throws `payload_too_large` if the payload exceeds `max_broadcast_bytes` (256 by default, 1024
  /// at most); `busy` if the queue is full. On failure, nothing was sent.
  std::string broadcast(Payload bytes) const { return broadcast(bytes.data(), bytes.size()); }
  /// Sends the same from a pointer and a length.
  std::string broadcast(const void* bytes, std::size_t length) const {
    return detail::obtain<detail::OwnedText>(seafoam_cluster_broadcast, raw(),
                                             length == 0 ? "" : bytes, length)
        .get();
  }
  /// Sends a broadcast, as `broadcast` does. Returns `nullopt` and sets `error` instead of
  /// throwing.
  std::optional<std::string> try_broadcast(Error& error, Payload bytes) const {
    const auto label = detail::try_obtain<detail::OwnedText>(
        error, seafoam_cluster_broadcast, raw(), payload(bytes.data()), bytes.size());
    return label == nullptr ? std::nullopt : std::optional<std::string>(label.get());
  }
  /// Sends a broadcast, and returns which members confirmed it and which did not.
  ///
  /// The call waits until every member has confirmed the broadcast, has died or has left, or until
  /// the timeout. The call considers only the members that are healthy when it begins. The node
  /// retransmits the payload directly to members that have not confirmed it. A missing confirmation
  /// is not an error, and the member may have received the broadcast nevertheless. A new node first
  /// waits until it has found its cluster.
  ///
  /// Throws `timeout` if the node has not found its cluster in time; `payload_too_large` if the
  /// payload exceeds `max_broadcast_bytes`; `busy` if the queue is full, or if 64 broadcasts are
  /// already waiting for their receipts. On failure, nothing was sent, unless the error says that
  /// the broadcast is still queued.
  Receipt broadcast_with_receipt(Payload bytes, Millis timeout) const {
    const auto receipt = detail::obtain<detail::OwnedReceipt>(
        seafoam_cluster_broadcast_with_receipt, raw(), payload(bytes.data()), bytes.size(),
        detail::millis(timeout));
    return detail::receipt_of(receipt.get());
  }

  /// Returns the leader that was last announced.
  ///
  /// The result can be out of date. To make sure that only one node acts, check `is_leader` on the
  /// leader itself. Also send the term of the leader's lease (its fencing token) with each write,
  /// so that your database can reject writes with a lower term.
  ///
  /// Returns `nullopt` if no leader is known.
  std::optional<Node> leader() const {
    return detail::maybe_node(detail::obtain<detail::OwnedNode>(seafoam_cluster_leader, raw()));
  }
  /// Returns whether this node leads at this instant.
  ///
  /// Each call compares the lease with the clock, but the process can be paused right after the
  /// call, and lose the lease meanwhile. To let your database reject the writes of a former leader,
  /// send the term (the fencing token) from `lease` with each write. The result is false if the
  /// cluster is not running.
  bool is_leader() const noexcept { return seafoam_cluster_is_leader(raw()); }
  /// Returns the lease of this node at this instant, with its term.
  ///
  /// Returns `nullopt` if this node does not lead.
  std::optional<Lease> lease() const { return detail::lease_of(seafoam_cluster_lease, raw()); }
  /// Returns the tenures of this node, the periods in which it leads, one by one.
  ///
  /// If the node already leads, the first tenure that it returns is the current one. Elections
  /// prefer nodes whose applications are waiting for a tenure. Each tenure has a term, a fencing
  /// token that is higher than those of all earlier tenures. To keep a former leader from writing,
  /// send the term with each write, and let your database reject lower terms.
  ///
  /// Note: Do not use the result after the cluster is destroyed.
  ///
  /// Example:
  ///
  ///     auto leadership = cluster.leadership();
  ///     while (auto tenure = leadership.next(timeout)) { work(*tenure); }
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
    return detail::on_leadership(std::move(elected), std::move(lost), seafoam_cluster_on_leadership,
                                 raw());
  }
  /// Returns a job: a named leadership, independent of all others.
  ///
  /// The name has 1 to 64 characters, which can be letters, digits and `._:/@-`. At most one node
  /// leads each job. This call alone does not make the node a candidate: a node can get a job only
  /// while its application waits to lead that job.
  ///
  /// Throws `invalid_config` for a name that is not accepted.
  Job job(std::string_view name) const { return Job(raw(), name); }
  /// Claims a name, which only the first caller in the cluster wins.
  ///
  /// The name has 1 to 1024 bytes. The result is true for the winner. It is false for all other
  /// callers for as long as the cluster remembers the claim. Two calls in one process count as two
  /// callers, so at most one of them wins.
  ///
  /// If this call wins, `remember` sets how long the claim is remembered: 1 s to 3650 days, or
  /// forever. It has no default. Choose forever if the work must never run again. Choose a time if
  /// you keep claiming new names, such as one for each order, because each remembered claim takes
  /// space in the store.
  ///
  /// A store or a majority of the voters decides which caller wins, and remembers that across
  /// restarts.
  ///
  /// The name stays claimed if the winner crashes. A call that its caller has stopped waiting for
  /// can still win the name, and in that case no caller gets the result true.
  ///
  /// Note: Forever is `seafoam::remember_forever`.
  ///
  /// Throws `timeout`; `invalid_config` for a name or a time that is missing or not accepted, or if
  /// `cluster_name` is required; `busy` if too many claims are remembered or undecided; `not_valid`
  /// if no store or voters can decide and remember; the message names the setting that is missing.
  /// In these cases the call has not won, and can be retried.
  [[nodiscard]] bool claim(std::string_view name, Millis remember,
                           Millis timeout = Millis(30000)) const {
    const detail::Text text("name", name);
    const std::uint64_t remember_millis = detail::remembered(remember);
    bool won = false;
    detail::must(seafoam_cluster_claim, raw(), text.c_str(), remember_millis,
                 detail::millis(timeout), &won);
    return won;
  }
  /// Returns the state of the quorum: which voters are present, missing and needed.
  ///
  /// During a network partition, the result describes the side that this node is on. A `validity`
  /// event reports each change.
  Validity validity() const {
    using OwnedValidity = detail::Handle<seafoam_validity, seafoam_validity_free>;
    return detail::validity_of(
        detail::obtain<OwnedValidity>(seafoam_cluster_validity, raw()).get());
  }
  /// Returns whether this node's side of a partition has a quorum at this instant.
  ///
  /// Each call reads the clock, so the result is correct even after the process was paused. With an
  /// arbiter (`arbiter`), the result is true while a member on this node's side is the leader. With
  /// neither an arbiter nor a voter list (`lighthouses`), the result can be true only if
  /// `validity_rule` is set to a number. The result is false if the cluster is not running.
  ///
  /// The result is only this node's view, so checking it does not prevent two nodes from acting at
  /// the same time. To prevent that, use the leader's `lease` and its term (the fencing token).
  bool is_valid() const noexcept { return seafoam_cluster_is_valid(raw()); }

  /// Opens a subscription to the events that follow.
  ///
  /// `kinds` selects the kinds of events to receive, by default all. Whichever kinds it selects, a
  /// subscription receives a `lagged` event if its own queue drops events, and a `closed` event at
  /// the end. `capacity` is the number of events that the queue holds, by default `event_capacity`.
  /// With `initial`, the first events describe the current members (each as a change of status from
  /// `unknown`), the leader and the quorum; later events follow without a gap.
  ///
  /// The first subscription to broadcasts or messages also receives those that arrived before it
  /// was opened, provided that it is opened within 60 s after the node starts. To receive every
  /// event, subscribe before you start the node.
  ///
  /// Note: `prepare` returns a cluster that has not started yet.
  ///
  /// Throws `invalid_config` if the capacity is not between 1 and 1,048,576; `busy` if 1024
  /// subscriptions are open.
  Events events(EventKinds kinds = {}, std::optional<std::uint32_t> capacity = std::nullopt,
                bool initial = false) const {
    return Events(detail::obtain<Events::Owned>(seafoam_cluster_events, raw(), kinds.bits(),
                                                std::size_t{capacity.value_or(0)}, initial));
  }

  /// Calls a function for each event of the selected kinds.
  ///
  /// The function gets one event at a time, and can make any call on the cluster. Use the returned
  /// handle to remove the callback.
  ///
  /// All callbacks of a cluster get the events in the same order, unless one callback is slow. A
  /// callback can miss events without having selected the `lagged` event, which reports such a
  /// loss. That event then goes to each callback and subscription that has selected it. If none has
  /// selected it, the node logs the loss.
  ///
  /// Note: All callbacks of a cluster run one after the other on the same thread, each until its
  /// handle is destroyed or the cluster closes. If one throws, the exception is logged and the
  /// function stays installed. An empty function throws `invalid_config`.
  ///
  /// Throws `busy` if too many subscriptions and callbacks are open.
  CallbackHandle on_event(EventKinds kinds, EventFunction callback) const {
    return install(seafoam_cluster_on_event, detail::call_event, std::move(callback), kinds.bits());
  }
  /// Calls a function for each event of the selected kinds, as `on_event` does. With `initial`, the
  /// first calls describe the present state, as in `events`. They include the local node.
  CallbackHandle on_event_with(EventKinds kinds, bool initial, EventFunction callback) const {
    return install(seafoam_cluster_on_event_with, detail::call_event, std::move(callback),
                   kinds.bits(), initial);
  }
  /// Calls a function at each change of a node's status.
  ///
  /// The function gets the node and its new status. In all other respects, this call works like
  /// `on_event`.
  ///
  /// Throws `busy` if too many subscriptions and callbacks are open.
  CallbackHandle on_status(StatusFunction callback) const {
    return install(seafoam_cluster_on_status, detail::call_status, std::move(callback));
  }
  /// Calls a function for each broadcast of another member.
  ///
  /// The function gets the sender and the payload. In all other respects, this call works like
  /// `on_event`.
  ///
  /// Throws `busy` if too many subscriptions and callbacks are open.
  CallbackHandle on_broadcast(BroadcastFunction callback) const {
    return install(seafoam_cluster_on_broadcast, detail::call_broadcast, std::move(callback));
  }

  /// Sets the logger that receives the log lines of this cluster.
  ///
  /// Passing an empty function as the logger sends the lines to the process-wide logger again. If
  /// the logger is too slow, lines are dropped and counted in `log_lines_lost`. `set_log_level`
  /// sets the minimum level of the lines that are logged, for the whole process.
  ///
  /// Note: Set it between `prepare` and `start()` to receive the lines of the start as well. The
  /// logger runs on a thread of the library. If it throws, the exception is written to standard
  /// error. If it calls this function, that throws `busy`.
  void set_logger(ClusterLogger logger) const {
    ClusterLogger* owned = detail::handed_over(std::move(logger));
    detail::must(seafoam_cluster_set_logger, raw(),
                 owned == nullptr ? nullptr : detail::call_cluster_logger,
                 static_cast<void*>(owned), &detail::drop<ClusterLogger>);
  }

  /// Returns the counters and gauges of this node.
  ///
  /// Counters start at 0 when the cluster starts. Gauges have their current value. The page
  /// `/metrics` of the admin endpoint describes each counter and gauge.
  Stats stats() const { return Stats(detail::obtain<Stats::Owned>(seafoam_cluster_stats, raw())); }

  /// Returns the healthy member that owns a key, by rendezvous hashing.
  ///
  /// Nodes that see the same members get the same owner, in every language. Only members that have
  /// all of the given tags are considered.
  ///
  /// Returns `nullopt` if there is no such member, or if this node has left, waits for its name, or
  /// has not found its cluster yet.
  std::optional<Node> owner(std::string_view key, const Tags& tags = {}) const {
    const detail::TagArrays pairs(tags);
    return detail::maybe_node(
        detail::obtain<detail::OwnedNode>(seafoam_cluster_owner, raw(), payload(key.data()),
                                          key.size(), pairs.names(), pairs.values(), pairs.size()));
  }
  /// Returns the first `count` owners of a key, in order of preference.
  ///
  /// The list is shorter if there are not enough members, and empty if this node has left, waits
  /// for its name, or has not found its cluster yet. Its first entry is the member that `owner`
  /// returns, and the tags select members in the same way as in that call.
  std::vector<Node> owners(std::string_view key, std::uint32_t count, const Tags& tags = {}) const {
    const detail::TagArrays pairs(tags);
    return detail::list_of(detail::obtain<detail::OwnedNodes>(
        seafoam_cluster_owners, raw(), payload(key.data()), key.size(), std::size_t{count},
        pairs.names(), pairs.values(), pairs.size()));
  }

  /// Returns the current value of a configuration key.
  ///
  /// For the setting `keys`, the result describes the encryption keys without revealing them.
  ///
  /// Throws `invalid_config` if there is no such key.
  std::string get(std::string_view key) const {
    const detail::Text text("key", key);
    return detail::obtain<detail::OwnedText>(seafoam_cluster_get, raw(), text.c_str()).get();
  }
  /// Changes a configuration key that is not fixed at start.
  ///
  /// Throws `invalid_config` if the key is unknown or fixed at start, or if the value is not
  /// accepted. On failure, the configuration is unchanged.
  void set(std::string_view key, std::string_view value) const {
    const detail::Text key_text("key", key), value_text("value", value);
    detail::must(seafoam_cluster_set, raw(), key_text.c_str(), value_text.c_str());
  }
  /// Replaces the tags of this node, which all members see.
  ///
  /// A `node` event reports the change to the members. All tags together can take up to 512 bytes
  /// when they are written as `k=v,k=v`. The name of a tag must not be empty or contain `=` or a
  /// comma. A value must not contain a comma.
  ///
  /// Throws `invalid_config` if the tags are not accepted. On failure, the tags are unchanged.
  void set_tags(const Tags& tags) const {
    const detail::TagArrays pairs(tags);
    detail::must(seafoam_cluster_set_tags, raw(), pairs.names(), pairs.values(), pairs.size());
  }

  /// Joins a group, whose members exchange ordered messages and requests.
  ///
  /// The name has 1 to 64 characters, which can be letters, digits and `._:/@-`. A node can be in
  /// up to 1024 groups.
  ///
  /// Example: `auto workers = cluster.group("workers", {.weight = 3})`
  ///
  /// Throws `invalid_config` for a name that is not accepted, or if `cluster_name` is required;
  /// `not_valid` if the node runs in a container and needs the setting `arbiter` there; `conflict`
  /// if this node is already in the group; `busy` if this node is in too many groups.
  [[nodiscard]] Group group(std::string_view name, GroupOptions options = {}) const {
    return Group::join(raw(), name, options.shares_state, options.weight);
  }
  /// Joins a group with the options as arguments. `shares_state` takes no number, which would look
  /// like a weight.
  [[nodiscard]] Group group(std::string_view name, std::same_as<bool> auto shares_state,
                            std::uint8_t weight = 1) const {
    return Group::join(raw(), name, shares_state, weight);
  }
  /// Joins a group only to send messages and requests.
  ///
  /// The application never has to read the group's events. The other members send it nothing and do
  /// not wait for it, and it is never chosen as the owner of a key.
  ///
  /// Throws the same as `group`.
  [[nodiscard]] Group group_for_sending(std::string_view name) const {
    return Group::join_for_sending(raw(), name);
  }

  /// Runs one occurrence of a scheduled task in one process of the cluster.
  ///
  /// Make this call in every process, with the same name and the same scheduled time. The name has
  /// 1 to 100 bytes. The result is true if the function has succeeded in this process, and false if
  /// it did not run here.
  ///
  /// The run must start within a grace period after the scheduled time, by default 60 s. Otherwise
  /// it is recorded as missed. By default, a run waits until any earlier run of the task has ended.
  /// With retries, a run starts again if it fails or its process is lost. The retry runs in another
  /// process if one is waiting. With retries, the call therefore keeps waiting until no further
  /// retry can be needed. The call fails if the last attempt that ran in this process has failed.
  ///
  /// A run holds a lease, and must stop if it loses that lease. A function that returns after it
  /// could see that it must stop has failed. If it stops early for a reason of its own, it must
  /// report a failure. `leave` waits for runs in progress.
  ///
  /// Note: `scheduled` is `nullopt` for an extra run. `function` runs on the
  /// calling thread, and fails by throwing a `std::exception`.
  ///
  /// Throws `not_leader` if the function was stopped in this process; `timeout` if the cluster
  /// could not decide within the grace period which process runs the task; `invalid_config` for an
  /// argument that is not accepted, or if `cluster_name` is required; `busy` if there are too many
  /// tasks, or too many calls in progress; `not_valid` if no store or voters can decide and
  /// remember, or if a later version of seafoam has stored the task in a form that this one cannot
  /// read.
  bool run_task(std::string_view name,
                std::optional<std::chrono::system_clock::time_point> scheduled,
                const RunFunction& function, const TaskOptions& options = {}) const {
    const detail::Text text("name", name);
    const auto since_epoch = [&] {
      return std::chrono::duration_cast<Millis>(scheduled->time_since_epoch());
    };
    const auto at = scheduled ? detail::positive("scheduled", since_epoch()) : 0;
    const char* overlap = options.overlap == Overlap::wait   ? "wait"
                          : options.overlap == Overlap::skip ? "skip"
                                                             : "allow";
    const auto grace = detail::positive("grace", options.grace);
    const auto lease = detail::positive_or_zero("lease", options.lease);
    const Run run(detail::obtain<Run::Owned>(seafoam_cluster_run_task_with_lease, raw(),
                                             text.c_str(), at, grace, options.retries, overlap,
                                             lease));
    std::exception_ptr thrown;
    const bool has_run = detail::drive(run, function, thrown);
    if (thrown) {
      std::rethrow_exception(thrown);
    }
    return has_run;
  }

  /// Acquires a lock if it is free, without waiting for its holder.
  ///
  /// The name of a lock has 1 to 1024 bytes. While a lock is held, no other call can acquire it,
  /// not even a call in the same process. The lock has a lease, which the node renews until the
  /// lock is released. If the process dies, the lease expires. If the lock was lost before its
  /// release, the release fails with `not_leader`.
  ///
  /// If you set a minimum hold time, the lock stays held for that long, even if it is released or
  /// its process exits. If you set a maximum hold time, the lock has no lease: it stays held even
  /// if its process exits, and expires after that time.
  ///
  /// Note: Returns `nullopt` if another caller holds the lock. End the work with `Lock::release`,
  /// because the destructor cannot report a loss.
  ///
  /// Throws `timeout` if the cluster could not decide in time (by default 5 s) whether this call
  /// gets the lock; `invalid_config` for an argument that is not accepted, or if `cluster_name` is
  /// required; `busy` if there are too many locks, or too many calls in progress; `not_valid` if no
  /// store or voters can decide, or if a later version of seafoam has stored the lock in a form
  /// that this one cannot read. In these cases the lock was not acquired.
  [[nodiscard]] std::optional<Lock> try_lock(std::string_view name,
                                             const LockOptions& options = {}) const {
    try {
      return detail::acquire(seafoam_cluster_try_lock_with_lease, raw(), name, options,
                             detail::millis(options.timeout));
    } catch (const Error& error) {
      if (error.code() == ErrorCode::conflict) {
        return std::nullopt;
      }
      throw;
    }
  }

  /// Waits for a lock, and holds it while a block of code runs.
  ///
  /// The block runs only if the lock was acquired. If the lock is lost while the block runs, the
  /// block is told to stop, and the call fails even if the block completes. Waiting nodes get the
  /// lock in turn.
  ///
  /// By default, the call waits without a time limit, even during an outage of the arbiter or the
  /// voters. However, it fails after 30 s if PostgreSQL or its connection pooler is running but
  /// does not serve this node's requests. The lock is not reentrant. The rules for names, leases
  /// and hold times are the same as for `try_lock`.
  ///
  /// Note: A thread cannot be interrupted, so `function` must check `is_held`, or call `wait_lost`
  /// instead of sleeping. `timeout` limits the wait for the lock.
  void lock(std::string_view name, const LockFunction& function,
            std::optional<Millis> timeout = std::nullopt, const LockOptions& options = {}) const {
    const auto wait = timeout ? detail::millis(*timeout) : -1;
    detail::run_locked(detail::acquire(seafoam_cluster_lock, raw(), name, options, wait), function);
  }

  /// Returns what the cluster has recorded about its tasks, sorted by name.
  ///
  /// Throws `timeout` if the arbiter or too many voters do not respond; `busy` if too many such
  /// calls are waiting.
  std::vector<TaskRecord> tasks() const {
    using Tasks = detail::Handle<seafoam_tasks, seafoam_tasks_free>;
    return detail::task_records(detail::obtain<Tasks>(seafoam_cluster_tasks, raw()).get());
  }

  /// Runs a function whenever this node leads the cluster or a job.
  ///
  /// If the function fails, the node logs the error and gives up the lead. The node competes for
  /// the lead again after 1 s. That delay doubles with each consecutive failure, up to 60 s. If the
  /// function returns, the node also gives up the lead, and competes again after 1 s. The function
  /// must stop when the node no longer leads, and `leave` waits until it has stopped.
  ///
  /// If you set a progress timeout, the function must report progress at least that often. If it
  /// does not, it is told to stop, and the node gives up the lead even if the function hangs. With
  /// the default leases, the node gives up the lead 1 to 3.3 s after the progress timeout has
  /// expired. The node also gives up the lead if the function has not started within the progress
  /// timeout, or within `work_timeout_millis`.
  ///
  /// A second call for the same job in one process waits like another process.
  ///
  /// Note: It blocks until the cluster closes, or until `stop` has a request and `function` has
  /// returned. The function sees that request in `is_held` and `wait_lost`, and fails by throwing a
  /// `std::exception`. An empty `job` stands for the lead of the cluster.
  void run_as_leader(const RunFunction& function, std::string_view job = {},
                     std::optional<Millis> progress_timeout = std::nullopt,
                     const std::stop_token& stop = {}) const {
    const detail::Text text("job", job);
    const auto timeout = detail::positive_or_zero("progress_timeout", progress_timeout);
    const Run run(
        detail::obtain<Run::Owned>(seafoam_cluster_run_as_leader, raw(), text.c_str(), timeout),
        stop);
    const std::stop_callback on_stop(stop, [&] { seafoam_run_cancel(run.raw()); });
    std::exception_ptr logged;
    detail::drive(run, function, logged);
  }

  /// Opens a map that all members share.
  ///
  /// The name has 1 to 64 characters, which can be letters, digits and `._:/@-`. A node can open up
  /// to 64 maps, and can open the same map more than once. A map stays open until the cluster
  /// closes.
  ///
  /// Throws `invalid_config` for a name or option that is not accepted, or if `cluster_name` is
  /// required; `conflict` if this node has already opened the map with different options (only the
  /// timeout may differ); `not_valid` if no store or voters can decide; `not_available` if
  /// `peers_enabled` is false; `busy` if too many maps are open.
  Map map(std::string_view name, const MapOptions& options = {}) const {
    const detail::Text text("name", name);
    const auto lease_millis = detail::positive_or_zero("lease", options.lease);
    const auto timeout_millis = detail::positive_or_zero("timeout", options.timeout);
    return Map(detail::obtain<Map::Owned>(seafoam_cluster_map, raw(), text.c_str(),
                                          options.max_bytes, options.evict, options.copy,
                                          lease_millis, timeout_millis));
  }

  /// Returns the maps that this node has opened, sorted by name.
  std::vector<MapInfo> maps() const {
    using Maps = detail::Handle<seafoam_maps, seafoam_maps_free>;
    return detail::map_infos(detail::obtain<Maps>(seafoam_cluster_maps, raw()).get());
  }

  /// Returns the keys that encrypt the traffic of this cluster.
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

  template <class Install, class Call, class Function, class... Options>
  CallbackHandle install(Install function, Call call, Function callback, Options... options) const {
    Function* owned = detail::handed_over(std::move(callback));
    return CallbackHandle(detail::obtain<CallbackHandle::Owned>(
        function, raw(), options..., owned == nullptr ? nullptr : call, static_cast<void*>(owned),
        &detail::drop<Function>));
  }

  Owned handle_;
};

} // namespace seafoam

#endif
