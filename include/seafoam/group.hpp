// SPDX-License-Identifier: Apache-2.0
#ifndef SEAFOAM_GROUP_HPP
#define SEAFOAM_GROUP_HPP

#include "events.hpp"
#include "handlers.hpp"
#include "parts.hpp"

#include <optional>
#include <stop_token>
#include <string>
#include <vector>

namespace seafoam {

/// How this node takes part in a group.
struct GroupOptions {
  /// Whether this application exchanges its state with other members when it joins, after a network
  /// partition, and once a minute. For that, it must reply to each `state` event.
  bool shares_state = false;
  /// This node owns keys in proportion to it, from 0 to 100. See `Group::set_weight`.
  std::uint8_t weight = 1;
};

/// This program's membership in a group, such as the processes that run the same service.
///
/// Only members of the group exchange messages, and groups do not affect each other. Messages can
/// have any size up to 64 MiB. Each member receives those of a sender in the order in which they
/// were sent, and none twice. A program that does not read for too long misses messages, and gets
/// a `lagged` event.
///
/// The destructor leaves the group. Functions throw `closed` once the group has been left or the
/// cluster was closed, and `forked` in a forked child process.
///
/// Threads: all functions can be called from any thread. No other thread may use the object while
/// it is moved or destroyed.
class Group {
public:
  using Owned = detail::Handle<seafoam_group, seafoam_group_free>;

  /// Joins a group, as `Cluster::group` does.
  static Group join(const seafoam_cluster* cluster, std::string_view name, bool shares_state,
                    std::uint8_t weight = 1) {
    return join_with(seafoam_cluster_group_with_weight, cluster, name, shares_state, weight);
  }
  /// Joins a group, as `Cluster::group_for_sending` does.
  static Group join_for_sending(const seafoam_cluster* cluster, std::string_view name) {
    return join_with(seafoam_cluster_group_for_sending, cluster, name);
  }

  /// Returns what arrives: `message`, `request` and `work` events, `state` events if the group
  /// shares state, and a `member` event for each member that joins or leaves, those that are
  /// in the group already first. Read them until the `closed` event.
  Events& events() noexcept { return events_; }

  /// Calls handlers for the events of the group, on this thread, until the group or the cluster
  /// ends.
  ///
  /// They run one after the other. A request waits at most 20 ms for a slow handler, and then gets
  /// one of up to 64 other threads, as a request of `stream` always does. A handler that waits for
  /// a response or for its reader does not count. An exception costs only its event: it is logged
  /// and counted.
  ///
  /// To end the call, `leave` on any thread. It then handles what still arrives, and returns when
  /// all handlers have.
  ///
  /// Throws `not_available` with the text of an exception if `stop_on_error` is set; the reason if
  /// the cluster closes itself.
  ///
  /// A stop that is requested through `stop` has the effect of `leave`.
  void serve(Handlers handlers, const std::stop_token& stop = {}) const {
    const std::stop_callback on_stop(stop, [this] { leave(); });
    detail::must(seafoam_group_serve, raw(), detail::call_handler, &handlers,
                 handlers.stop_on_error);
  }

  /// Returns the members of the group, including this node, sorted by name.
  std::vector<Node> members() const {
    return detail::list_of(detail::obtain<detail::OwnedNodes>(seafoam_group_members, raw()));
  }

  /// Waits until the group has `min_members` members, including this node.
  ///
  /// If the group shares state and has other members, the call also waits until this application
  /// has merged the state of one of those members. With a number below 2, it waits until this node
  /// has found its cluster.
  ///
  /// Before it returns, the call waits up to 1 s for the other members to learn that this node is
  /// in the group. After it has returned, this node receives every message, or a `lagged` event
  /// reports that some are missing.
  ///
  /// Throws `timeout`, whose message gives the number of members.
  void ready(std::uint32_t min_members, Millis timeout = Millis(30000)) const {
    detail::must(seafoam_group_ready, raw(), std::size_t{min_members}, detail::millis(timeout));
  }
  /// Waits until this node has found the other members, or until it is clear that there are none.
  /// If the group shares state, also waits until this program has merged it. Throws `timeout`.
  void ready(Millis timeout = Millis(30000)) const {
    detail::must(seafoam_group_settled, raw(), detail::millis(timeout));
  }

  /// Returns the group's member that owns a key.
  ///
  /// Each member owns keys in proportion to its weight (see `set_weight`). If members share keys,
  /// the owner is the worker that `share` chooses, even if this node shares nothing. A key that no
  /// worker lists also gets one of the workers. Otherwise the owner is one of the members that
  /// read. The time of a lookup does not grow with the group.
  ///
  /// Returns `nullopt` if no member reads with a weight above 0, if all workers hang, or if this
  /// node waits for its name or has not found its cluster yet.
  ///
  /// Throws `conflict` if a member of the group shares keys exclusively.
  std::optional<Node> owner(std::string_view key) const {
    return detail::maybe_node(
        detail::obtain<detail::OwnedNode>(seafoam_group_owner, raw(), payload(key), key.size()));
  }

  /// Sends up to 64 MiB to all other members, in order, and returns a receipt.
  ///
  /// The call applies backpressure: it completes when each member has queued the message for its
  /// application, or has died or left. The call waits only 0.1 s for a member whose application is
  /// not reading its messages, and 4 s for a member that this node cannot reach. The receipt lists
  /// such a member as missing, and the message stays queued for that member.
  ///
  /// The messages and requests of a new node wait, in order, until it has found its cluster.
  ///
  /// Throws `timeout` if the call waits for that until its timeout, or for 30 s if it has none;
  /// `payload_too_large`; `busy` if the send queue for a member is full (64 MiB). Nothing was sent
  /// in these cases.
  Receipt publish(const Message& bytes) const { return receipt(to_all(), bytes, no_timeout); }

  /// Sends a message to all other members, and waits up to `timeout` for every member, even if its
  /// program does not read.
  Receipt publish(const Message& bytes, Millis timeout) const {
    return receipt(to_all(), bytes, limited(timeout));
  }

  /// Sends a message as `publish` does, without waiting.
  ///
  /// Throws the same as `publish`.
  void post(const Message& bytes) const {
    submit(to_all(), bytes, SEAFOAM_AWAIT_NOTHING, no_timeout);
  }

  /// Sends a message as `publish` does, but only to some members.
  ///
  /// Specify the members by name or address. The call skips this node, and any name that does not
  /// belong to a member of the group. With an empty list, it sends nothing.
  ///
  /// Throws the same as `publish`.
  Receipt publish_to(const std::vector<std::string>& members, const Message& bytes) const {
    return receipt(to_members(members), bytes, no_timeout);
  }

  /// Sends a message to the members with these names, and waits up to `timeout` for each, even if
  /// its program does not read.
  Receipt publish_to(const std::vector<std::string>& members, const Message& bytes,
                     Millis timeout) const {
    return receipt(to_members(members), bytes, limited(timeout));
  }

  /// Sends a message as `publish_to` does, without waiting.
  ///
  /// Throws the same as `publish`.
  void post_to(const std::vector<std::string>& members, const Message& bytes) const {
    submit(to_members(members), bytes, SEAFOAM_AWAIT_NOTHING, no_timeout);
  }

  /// Sends up to 64 MiB to one member, in order.
  ///
  /// The call applies backpressure: it completes when the member has queued the message for its
  /// application. If that application is not reading its messages, the call waits only 0.1 s, and
  /// the message stays queued for the member.
  ///
  /// The argument `node` is a name, an address or a `Node`.
  ///
  /// Throws `unknown_node` if the node is not a member of the group; `timeout` if the member has
  /// died or left; `timeout` if this node cannot reach the member for 10 s (the message can still
  /// arrive later); `not_available` if the member has joined the group only to send;
  /// `payload_too_large`; `busy` if the send queue for the member is full (64 MiB).
  void send(const NodeArgument& node, const Message& bytes) const {
    const Call call = submit(to_member(node), bytes, SEAFOAM_AWAIT_RECEIPT, no_timeout);
    detail::must(seafoam_call_finish, call.get());
  }

  /// Sends a message to one member, and waits up to `timeout` for its program to have room. Throws
  /// `timeout` if there is none: the member can still get the message.
  void send(const NodeArgument& node, const Message& bytes, Millis timeout) const {
    const Call call = submit(to_member(node), bytes, SEAFOAM_AWAIT_RECEIPT, limited(timeout));
    detail::must(seafoam_call_finish, call.get());
  }

  /// Sends a request to one member and returns its response.
  ///
  /// A node can send a request to itself, for example when it is the owner of the key that the
  /// request is about.
  ///
  /// The argument `node` is a name, an address or a `Node`.
  ///
  /// Throws `timeout` if the member has died, has left, is unreachable or did not respond in time;
  /// `not_available` if the member's application rejected the request; `busy` if 16,384 requests to
  /// the member are still unanswered, or if the member is at the limit of `set_max_requests`; those
  /// of `send`.
  std::string request(const NodeArgument& node, const Message& bytes, Millis timeout) const {
    return *request_event(node, bytes, timeout).bytes();
  }

  /// Sends a request as `request` does, and returns the whole `answer` event with its headers.
  ///
  /// The argument `node` is a name, an address or a `Node`.
  ///
  /// Throws the same as `request`.
  Event request_event(const NodeArgument& node, const Message& bytes, Millis timeout) const {
    return answer(to_member(node), bytes, timeout);
  }

  /// Sends a request to one member, and yields the parts of its response.
  ///
  /// The parts arrive in order, while the member's handler is still running. That handler waits
  /// while 1 MiB is unread. If it sends no parts, its response is the only one, unless that is
  /// empty. The timeout covers the whole stream.
  ///
  /// A stream ends without an error only if it is complete. Otherwise the error follows the parts
  /// that have arrived.
  ///
  /// The argument `node` is a name, an address or a `Node`.
  ///
  /// Note: The handler sends the parts with `Request::send_part`.
  ///
  /// Throws the same as `request`.
  [[nodiscard]] Parts stream(const NodeArgument& node, const Message& bytes, Millis timeout) const {
    return Parts(answers(to_member(node), bytes, SEAFOAM_AWAIT_PARTS, timeout));
  }

  /// Sends a request to all other members, and yields their responses.
  ///
  /// The call yields one `answer` event for each member. That event contains an error if the member
  /// dies, leaves, rejects the request, or does not respond in time.
  ///
  /// The call ends without an error only if each member has its event.
  ///
  /// Note: The answers end with a `closed` event.
  ///
  /// Throws `timeout` if this node has not found its cluster in time; `payload_too_large`, `busy`.
  [[nodiscard]] Events ask(const Message& bytes, Millis timeout) const {
    return answers(to_all(), bytes, SEAFOAM_AWAIT_ANSWERS, timeout);
  }

  /// Replies to a request or to an exchange of state.
  ///
  /// `id` is the id of the `request` event, the `subject_request` event or the `state` event that
  /// you reply to. The call does nothing if the application has replied already, or if the other
  /// member is gone.
  ///
  /// If you use `share_exclusively`, also make this call when a `work` event removes keys. Pass the
  /// id of that event and an empty payload, to confirm that this application has stopped working on
  /// the removed keys.
  ///
  /// Throws `payload_too_large`; `busy` if 64 MiB of responses are queued for that member.
  void reply(std::uint64_t id, const Message& bytes) const {
    bytes.lend([&](const seafoam_message* message) {
      detail::must(seafoam_group_reply_message, raw(), id, message);
    });
  }

  /// Rejects a request, an exchange of state, or work.
  ///
  /// If you reject a request, its sender gets the error `not_available` with the reason that you
  /// pass. If you reject an exchange of state, the exchange is retried later.
  ///
  /// If you pass the id of a `work` event, the application gives up all its keys of work. Another
  /// `work` event then removes these keys, and other members get them. The application can get keys
  /// again after a pause of 5 s. That pause doubles with each further rejection, up to a minute.
  void refuse(std::uint64_t id, std::string_view reason) const {
    const detail::Text text("reason", reason);
    detail::must(seafoam_group_refuse, raw(), id, text.c_str());
  }

  /// Counts an event that this application could not handle.
  ///
  /// The call adds one to the statistic `group_failures`.
  void count_failure() const noexcept { seafoam_group_count_failure(raw()); }

  /// Subscribes to the messages and requests that other members send to a subject.
  ///
  /// A subject has 1 to 16 tokens separated by dots, such as `room.42`, with at most 255 bytes and
  /// no whitespace. The wildcard token `*` matches one token, and `>` as the last token matches one
  /// or more tokens. A message arrives once, as a `subject_message` event, even if several
  /// subscriptions match it. Subscribing twice changes nothing.
  ///
  /// Once the call has completed, this node receives the matching messages that any healthy member
  /// sends afterwards. A new process must first wait for `ready` to get this guarantee. The call
  /// does not wait for a member that has been suspected for 1 s or has acknowledged nothing for
  /// 5 s. If this node may have missed a message from such a member as a result, it receives a
  /// `lagged` event.
  ///
  /// Throws `invalid_config` for an invalid subject; `conflict` if this application has joined the
  /// group only to send; `busy` if there would be more than 1,000,000 subscriptions, or more than
  /// 64 different arrangements of wildcards (`a.*` and `b.*` have the same arrangement).
  void subscribe(std::string_view subject) const {
    const detail::Text text("subject", subject);
    detail::must(seafoam_group_subscribe, raw(), text.c_str());
  }

  /// Removes the subscription that was made with exactly this subject, if there is one.
  ///
  /// Events that are already queued still arrive.
  ///
  /// Throws `invalid_config` for an invalid subject.
  void unsubscribe(std::string_view subject) const {
    const detail::Text text("subject", subject);
    detail::must(seafoam_group_unsubscribe, raw(), text.c_str());
  }

  /// Sends a message as `publish` does, but only to the other members that have subscribed to a
  /// subject.
  ///
  /// It is not an error if the subject has no subscribers. Besides the subscribers, the receipt can
  /// list members whose subscriptions this node did not know yet.
  ///
  /// Throws `invalid_config` for an invalid subject, or one with a wildcard; those of `publish`.
  Receipt publish_subject(std::string_view subject, const Message& bytes) const {
    return receipt(to_subject(subject), bytes, no_timeout);
  }

  /// Sends a message to the subscribers of a subject, and waits up to `timeout` for each, even if
  /// its application does not read.
  Receipt publish_subject(std::string_view subject, const Message& bytes, Millis timeout) const {
    return receipt(to_subject(subject), bytes, limited(timeout));
  }

  /// Sends a message as `publish_subject` does, without waiting.
  ///
  /// Throws the same as `publish_subject`.
  void post_subject(std::string_view subject, const Message& bytes) const {
    submit(to_subject(subject), bytes, SEAFOAM_AWAIT_NOTHING, no_timeout);
  }

  /// Sends a request to one other subscriber of a subject, and returns its response.
  ///
  /// The request goes to the healthy subscriber that has the fewest unanswered requests from this
  /// node, and arrives there as a `subject_request` event. A request that fails is not retried.
  ///
  /// Throws `not_available`, immediately, if there is no subscriber; `not_available` if the
  /// subscriber rejected the request; `timeout` if the subscriber has died or did not respond in
  /// time; `invalid_config` for an invalid subject, or one with a wildcard; `payload_too_large`,
  /// `busy`.
  std::string request_subject(std::string_view subject, const Message& bytes,
                              Millis timeout) const {
    return *request_subject_event(subject, bytes, timeout).bytes();
  }

  /// Sends a request as `request_subject` does, and returns the whole `answer` event.
  ///
  /// Throws the same as `request_subject`.
  Event request_subject_event(std::string_view subject, const Message& bytes,
                              Millis timeout) const {
    return answer(to_subject(subject), bytes, timeout);
  }

  /// Sends a request as `ask` does, but only to the other members that have subscribed to a
  /// subject.
  ///
  /// It is not an error if the subject has no subscribers. A member whose subscriptions do not
  /// arrive in time is asked too.
  ///
  /// Throws `invalid_config` for an invalid subject, or one with a wildcard; those of `ask`.
  [[nodiscard]] Events ask_subject(std::string_view subject, const Message& bytes,
                                   Millis timeout) const {
    return answers(to_subject(subject), bytes, SEAFOAM_AWAIT_ANSWERS, timeout);
  }

  /// Adds a presence entry of this node under a subject, or replaces its value.
  ///
  /// The entry vanishes when this node leaves the group or dies. If it has vanished because of a
  /// network partition, it returns when the partition heals. The call waits for the other members
  /// as `subscribe` does.
  ///
  /// Throws `invalid_config` for an invalid subject, or for a key that is empty, contains control
  /// characters or is longer than 255 bytes; `payload_too_large` for a value of more than 1024
  /// bytes; `busy` if this node would have more than 100,000 entries.
  void announce(std::string_view subject, std::string_view key, Payload value) const {
    const detail::Text text("subject", subject);
    const detail::Text name("key", key);
    detail::must(seafoam_group_announce, raw(), text.c_str(), name.c_str(), payload(value),
                 value.size());
  }

  /// Removes a presence entry of this node, if it exists.
  ///
  /// Throws `invalid_config` for an invalid subject or key.
  void withdraw(std::string_view subject, std::string_view key) const {
    const detail::Text text("subject", subject);
    const detail::Text name("key", key);
    detail::must(seafoam_group_withdraw, raw(), text.c_str(), name.c_str());
  }

  /// Returns the presence entries of all members under a subject, which can have wildcards.
  ///
  /// The result includes this node's own entries, and is sorted by subject, key and node name. The
  /// call has to wait only if the entries of a new member are still arriving.
  ///
  /// Throws `invalid_config` for an invalid subject.
  std::vector<PresenceEntry> presence(std::string_view subject) const {
    const detail::Text text("subject", subject);
    using List = detail::Handle<seafoam_presence, seafoam_presence_free>;
    return detail::entries_of(
        detail::obtain<List>(seafoam_group_presence, raw(), text.c_str()).get());
  }

  /// Reports the presence entries under a subject, which can have wildcards, as events.
  ///
  /// The application first receives a `presence` event for each existing entry that it was not
  /// already watching. After that, it receives such events when entries change. If an entry changes
  /// several times in quick succession, the changes can arrive as one event.
  ///
  /// Throws `invalid_config` for an invalid subject; `conflict` if this application has joined the
  /// group only to send; `busy` if the watches would exceed the limits that `subscribe` has for
  /// subscriptions.
  void watch_presence(std::string_view subject) const {
    const detail::Text text("subject", subject);
    detail::must(seafoam_group_watch_presence, raw(), text.c_str());
  }

  /// Removes the watch that was made with exactly this subject, if there is one.
  ///
  /// Throws `invalid_config` for an invalid subject.
  void unwatch_presence(std::string_view subject) const {
    const detail::Text text("subject", subject);
    detail::must(seafoam_group_unwatch_presence, raw(), text.c_str());
  }

  /// Returns the first `count` owners of a key, spread over datacenters.
  ///
  /// The first is the member that `owner` returns. Each further one is from a datacenter that has
  /// the fewest so far. The list is shorter if there are not enough members, and empty if the key
  /// has no owner.
  ///
  /// With `nearest_first`, the same members are sorted for reading a copy: this node, then its
  /// datacenter, then the others. Suspected members come last.
  ///
  /// Throws `conflict` if a member of the group shares keys exclusively.
  std::vector<Node> owners(std::string_view key, std::uint32_t count,
                           bool nearest_first = false) const {
    return detail::list_of(detail::obtain<detail::OwnedNodes>(
        seafoam_group_owners, raw(), payload(key), key.size(), std::size_t{count}, nearest_first));
  }

  /// Changes the weight of this node in the group.
  ///
  /// The weight is a number from 0 to 100, and is 1 by default. The node gets keys in proportion to
  /// it, from `owner`, `owners`, `share` and `share_exclusively` alike. With 0, it still sends and
  /// receives, but owns nothing, as a gateway or a worker that drains. Only keys that this node
  /// gains or loses move.
  ///
  /// Throws `invalid_config` for a weight above 100; `conflict` if this node has joined the group
  /// only to send.
  void set_weight(std::uint8_t weight) const {
    detail::must(seafoam_group_set_weight, raw(), weight);
  }

  /// Limits the number of requests that this application has open in the group.
  ///
  /// A request counts from its arrival until its handler has ended, or until the reply. At the
  /// limit, the callers of further requests get `busy` immediately, and can safely try another
  /// member. With 0, which is the default, there is no such limit, and requests wait for a free
  /// handler.
  void set_max_requests(std::uint32_t count) const {
    detail::must(seafoam_group_set_max_requests, raw(), count);
  }

  /// Changes how often this application exchanges its state with a random member.
  ///
  /// The default is one minute. Members also exchange their state when one joins or leaves, and
  /// after a partition.
  ///
  /// Throws `invalid_config` for an interval below 0.1 s or above 24 h; `conflict` if this
  /// application shares no state in the group.
  void set_state_interval(Millis interval) const {
    detail::must(seafoam_group_set_state_interval, raw(),
                 static_cast<std::uint64_t>(limited(interval)));
  }

  /// Divides keys of work among the members that list them.
  ///
  /// A `work` event reports the keys that this application gains and loses. Each member gets a
  /// number of keys in proportion to its weight. A weight that you pass has the effect of
  /// `set_weight`. The application gets its first keys after one second, which gives the node time
  /// to find the other members. When a member joins or leaves, the only keys that move are those
  /// that this member gains or loses. During a network partition, both sides work on all keys, so
  /// the work must do no harm if it is done twice.
  ///
  /// An application that reads no events of the group for `work_timeout_millis` loses its keys, and
  /// gets them back when it reads again.
  ///
  /// Each call replaces the list of keys from the previous call. With an empty list, this
  /// application gives up all its keys.
  ///
  /// Throws `invalid_config` for more than 100,000 keys, for a weight that is not accepted, or for
  /// a key that is empty, has more than one line or is longer than 1024 bytes.
  void share(const std::vector<std::string>& keys,
             std::uint8_t weight = SEAFOAM_SAME_WEIGHT) const {
    share_with(seafoam_group_share, keys, weight);
  }

  /// Divides keys so that at most one member works on each, even in a partition.
  ///
  /// The leader of the cluster assigns the keys, so this call needs an arbiter or voters, unless
  /// all nodes run on one machine.
  ///
  /// A `work` event reports the keys that this application gains and loses. Other members get the
  /// lost keys when this application confirms with `reply` that it has stopped working on them. If
  /// a member crashes or becomes unreachable in a cluster with an arbiter, its keys move within one
  /// lease (`leader_lease_millis`). With voters and the default lease, the keys of such a member
  /// move after 7 s, or after 10 s if it also led the cluster. Send the result of `token` with each
  /// write, so that your database can reject late writes.
  ///
  /// Each call replaces the list of keys from the previous call. With an empty list, this
  /// application gives up all its keys. When the application leaves, a last `work` event removes
  /// all of its keys, and they move to other members when the application has replied to that
  /// event. Do not free or drop the group object until the work has stopped.
  ///
  /// Throws `not_valid` if this node listens on loopback without an arbiter or voters, but has a
  /// seed (an address in `initial_hosts`) on another machine, or cannot use the store of its
  /// machine; `not_available` if no node can lead for another reason, or if each datacenter has a
  /// leader of its own; `conflict` if this application has called `share` in the group; those of
  /// `share`.
  void share_exclusively(const std::vector<std::string>& keys,
                         std::uint8_t weight = SEAFOAM_SAME_WEIGHT) const {
    share_with(seafoam_group_share_exclusively, keys, weight);
  }

  /// Returns the fencing token to send with writes about a key of exclusive work.
  ///
  /// Each member that takes over the key gets a higher token than the members that worked on it
  /// before. Tokens are below 2^53, so they lose no precision in JSON, JavaScript or Redis scripts.
  ///
  /// Returns `nullopt` if this application must not work on the key at this moment.
  std::optional<std::uint64_t> token(std::string_view key) const {
    return number_of(seafoam_group_token, key);
  }

  /// Returns a fencing token of 63 bits, for stores that already have such numbers.
  ///
  /// The result of `token` is this number divided by 2048, rounded down, so do not mix the two
  /// kinds of numbers in one database. To switch a database over to `token`, stop all workers,
  /// divide the stored numbers by 2048, and start workers that use `token`.
  ///
  /// Returns `nullopt` if this application must not work on the key at this moment.
  std::optional<std::uint64_t> fence(std::string_view key) const {
    return number_of(seafoam_group_fence, key);
  }

  /// Leaves the group, without waiting.
  ///
  /// The other members stop sending to this node. Messages that they have already sent still
  /// arrive, and the group's stream of events ends when the members have confirmed that. The
  /// application can respond to each request that it has received until that request's timeout, for
  /// up to `work_timeout_millis`. `Cluster::leave` waits until all of these steps are complete. It
  /// is safe to leave a group more than once.
  void leave() const noexcept { seafoam_group_leave(raw()); }

  /// Returns the handle for functions of the C library, or null after a move.
  const seafoam_group* raw() const noexcept { return handle_.get(); }

private:
  template <class Join, class... Options>
  static Group join_with(Join call, const seafoam_cluster* cluster, std::string_view name,
                         Options... options) {
    const detail::Text text("name", name);
    seafoam_events* events = nullptr;
    Owned group = detail::obtain<Owned>([&](seafoam_group** out, seafoam_error** error) {
      return call(cluster, text.c_str(), options..., out, &events, error);
    });
    return Group(std::move(group), Events(Events::Owned(events)));
  }

  using Call = detail::Handle<seafoam_call, seafoam_call_free>;

  struct Target {
    std::int32_t kind;
    detail::TextArray names;
  };
  static Target to_all() { return {SEAFOAM_TO_ALL, {"", {}}}; }
  static Target to_member(const NodeArgument& node) {
    return {SEAFOAM_TO_MEMBER, {"node", {node.c_str()}}};
  }
  static Target to_members(const std::vector<std::string>& members) {
    return {SEAFOAM_TO_MEMBERS, {"members", members}};
  }
  static Target to_subject(std::string_view subject) {
    return {SEAFOAM_TO_SUBJECT, {"subject", {std::string(subject)}}};
  }

  /// Without a timeout, a message waits only briefly for a member, so `forever` needs a number.
  static constexpr std::int64_t no_timeout = -1;
  static std::int64_t limited(Millis timeout) noexcept {
    return timeout == forever ? limits::wait_millis : detail::millis(timeout);
  }

  Call submit(const Target& to, const Message& bytes, std::int32_t awaited,
              std::int64_t timeout) const {
    return bytes.lend([&](const seafoam_message* message) {
      return detail::obtain<Call>(seafoam_group_submit, raw(), message, to.kind, to.names.data(),
                                  to.names.size(), awaited, timeout);
    });
  }

  Receipt receipt(const Target& to, const Message& bytes, std::int64_t timeout) const {
    const Call call = submit(to, bytes, SEAFOAM_AWAIT_RECEIPT, timeout);
    return detail::receipt_of(
        detail::obtain<detail::OwnedReceipt>(seafoam_call_finish_receipt, call.get()).get());
  }

  Event answer(const Target& to, const Message& bytes, Millis timeout) const {
    const Call call = submit(to, bytes, SEAFOAM_AWAIT_ANSWER, limited(timeout));
    return Event(detail::obtain<detail::OwnedEvent>(seafoam_call_finish_event, call.get()));
  }

  Events answers(const Target& to, const Message& bytes, std::int32_t awaited,
                 Millis timeout) const {
    const Call call = submit(to, bytes, awaited, limited(timeout));
    return Events(detail::obtain<Events::Owned>(seafoam_call_finish_events, call.get()));
  }

  template <class Get>
  std::optional<std::uint64_t> number_of(Get call, std::string_view key) const {
    std::uint64_t number = 0;
    detail::must(call, raw(), detail::Text("key", key).c_str(), &number);
    return detail::unless_zero(number);
  }

  template <class Share>
  void share_with(Share call, const std::vector<std::string>& keys, std::uint8_t weight) const {
    const detail::TextArray texts("keys", keys);
    detail::must(call, raw(), texts.data(), texts.size(), weight);
  }

  Group(Owned handle, Events events) noexcept
      : handle_(std::move(handle)), events_(std::move(events)) {}

  /// Returns a non-null address for an empty payload, as the library requires.
  static const void* payload(std::string_view bytes) noexcept {
    return bytes.data() == nullptr ? "" : bytes.data();
  }

  Owned handle_;
  Events events_;
};

} // namespace seafoam

#endif
