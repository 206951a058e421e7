//! Groups: members that exchange ordered messages, requests and answers.

use std::time::Duration;

use seafoam_core::{Cluster, Group, GroupOptions, Result, limits};

use crate::abi::{MaybeOut, Out, OwnerKey, Texts};
use crate::event::seafoam_event;
use crate::events::seafoam_events;
use crate::node::{seafoam_node, seafoam_nodes};
use crate::receipt::{give_receipt, seafoam_receipt};

/// Maximum number of recipients of one call: the size of the largest cluster.
pub(crate) const MOST_NAMES: usize = 16_384;

/// The `weight` with which a node shares keys and keeps its weight in the group.
pub const SEAFOAM_SAME_WEIGHT: u8 = 255;

fn new_weight(weight: u8) -> Option<u8> {
    (weight != SEAFOAM_SAME_WEIGHT).then_some(weight)
}

/// This program's membership in a group, such as the processes that run the same service.
///
/// Each member receives the messages of a sender in the order in which they were sent, and none twice. A
/// program that does not read for too long misses messages, and gets a lagged event with their number.
pub struct seafoam_group(pub(crate) Group);

/// Joins a group, whose members exchange ordered messages and requests.
///
/// The name has 1 to 64 characters, which can be letters, digits and `._:/@-`. A node can be in up
/// to 1024 groups.
///
/// With `shares_state`, this application exchanges its state with other members when it joins,
/// after a network partition, and once a minute; for that, it must reply to each
/// `SEAFOAM_EVENT_STATE` event.
///
/// Note: `events` receives what arrives: `SEAFOAM_EVENT_MESSAGE`, `SEAFOAM_EVENT_REQUEST`,
/// `SEAFOAM_EVENT_WORK`, and `SEAFOAM_EVENT_MEMBER` for each member that joins or leaves, beginning
/// with the present ones. Read them until the closed event: a program that does not read for too
/// long misses messages, and then gets `SEAFOAM_EVENT_LAGGED`.
///
/// Ownership: free `*group` with `seafoam_group_free`, and `*events` with `seafoam_events_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_CONFIG` for a name that is not accepted, or if `cluster_name` is
/// required; `SEAFOAM_NOT_VALID` if the node runs in a container and needs the setting `arbiter`
/// there; `SEAFOAM_CONFLICT` if this node is already in the group; `SEAFOAM_BUSY` if this node is
/// in too many groups; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_group(
    cluster: &Cluster,
    name: &str,
    shares_state: bool,
    group: Out<*mut seafoam_group>,
    events: Out<*mut seafoam_events>,
) -> Result<()> {
    seafoam_cluster_group_with_weight(cluster, name, shares_state, 1, group, events)
}

/// Joins a group with a weight other than 1.
///
/// The other members know the weight from the start, so a node with the weight 0 never owns a key.
/// See `seafoam_group_set_weight`.
///
/// Note: The other arguments are those of `seafoam_cluster_group`.
///
/// Ownership: free `*group` with `seafoam_group_free`, and `*events` with `seafoam_events_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_CONFIG` for a weight above 100; those of `seafoam_cluster_group`.
pub(crate) fn seafoam_cluster_group_with_weight(
    cluster: &Cluster,
    name: &str,
    shares_state: bool,
    weight: u8,
    group: Out<*mut seafoam_group>,
    events: Out<*mut seafoam_events>,
) -> Result<()> {
    let joined = cluster.group_with_weight(name, GroupOptions { shares_state }, weight)?;
    events.give(seafoam_events::new(joined.any_events()));
    group.give(seafoam_group(joined));
    Ok(())
}

/// Joins a group only to send messages and requests.
///
/// The application never has to read the group's events. The other members send it nothing and do
/// not wait for it, and it is never chosen as the owner of a key.
///
/// Ownership: free `*group` with `seafoam_group_free`. `events` can be NULL. Otherwise it receives
/// `SEAFOAM_EVENT_CLOSED` when the group ends; free `*events` with `seafoam_events_free`.
/// Threads: any.
///
/// Errors: the same as `seafoam_cluster_group`.
pub(crate) fn seafoam_cluster_group_for_sending(
    cluster: &Cluster,
    name: &str,
    group: Out<*mut seafoam_group>,
    events: MaybeOut<*mut seafoam_events>,
) -> Result<()> {
    let joined = cluster.group_for_sending(name)?;
    if events.is_wanted() {
        events.give(seafoam_events::new(joined.any_events()));
    }
    group.give(seafoam_group(joined));
    Ok(())
}

/// Gets the members of the group, including this node, sorted by name.
///
/// Ownership: free `*members` with `seafoam_nodes_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_group_members(group: &Group, members: Out<*mut seafoam_nodes>) -> Result<()> {
    members.give(seafoam_nodes::new(group.members()?));
    Ok(())
}

/// Waits until the group has `min_members` members, including this node.
///
/// If the group shares state and has other members, the call also waits until this application has
/// merged the state of one of those members. With a number below 2, it waits until this node has
/// found its cluster.
///
/// Before it returns, the call waits up to 1 s for the other members to learn that this node is in
/// the group. After it has returned, this node receives every message, or a `SEAFOAM_EVENT_LAGGED`
/// event reports that some are missing.
///
/// A negative `timeout_millis` waits without limit.
///
/// Threads: any.
///
/// Errors: `SEAFOAM_TIMEOUT`, whose message gives the number of members; `SEAFOAM_CLOSED`,
/// `SEAFOAM_FORKED`.
pub(crate) fn seafoam_group_ready(
    group: &Group,
    min_members: usize,
    timeout: Duration,
) -> Result<()> {
    let call = group.ready(min_members, timeout);
    call.wait()
}

/// Waits until the other members are found, or it is clear that there are none.
///
/// Use this call instead of `seafoam_group_ready` if the number of members is not known. If the
/// group shares state and has other members, the call also waits until this application has merged
/// the state of one of those members. A message that is published afterwards reaches the members
/// that were running when this node started.
///
/// A negative `timeout_millis` waits without limit.
///
/// Threads: any.
///
/// Errors: `SEAFOAM_TIMEOUT`, as for `seafoam_cluster_settled`; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_group_settled(group: &Group, timeout: Duration) -> Result<()> {
    let call = group.settled(timeout);
    call.wait()
}

/// Gets the group's member that owns a key.
///
/// Each member owns keys in proportion to its weight (see `seafoam_group_set_weight`). If members
/// share keys, the owner is the worker that `seafoam_group_share` chooses, even if this node shares
/// nothing. A key that no worker lists also gets one of the workers. Otherwise the owner is one of
/// the members that read. The time of a lookup does not grow with the group.
///
/// The call succeeds and `*owner` is NULL if no member reads with a weight above 0, if all workers
/// hang, or if this node waits for its name or has not found its cluster yet.
///
/// Ownership: free `*owner` with `seafoam_node_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_CONFLICT` if a member of the group shares keys exclusively; `SEAFOAM_CLOSED`,
/// `SEAFOAM_FORKED`.
pub(crate) fn seafoam_group_owner(
    group: &Group,
    key: &OwnerKey,
    owner: Out<*mut seafoam_node>,
) -> Result<()> {
    owner.give_some(group.owner(key)?.map(seafoam_node::new));
    Ok(())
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
/// Ownership: the payload is copied. `receipt` can be NULL. Otherwise, free `*receipt` with
/// `seafoam_receipt_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_TIMEOUT` if the call waits for that until its timeout, or for 30 s if it has
/// none; `SEAFOAM_PAYLOAD_TOO_LARGE`; `SEAFOAM_BUSY` if the send queue for a member is full
/// (64 MiB); `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`. Nothing was sent in these cases.
pub(crate) fn seafoam_group_publish(
    group: &Group,
    bytes: &[u8],
    receipt: MaybeOut<*mut seafoam_receipt>,
) -> Result<()> {
    let call = group.publish(bytes);
    give_receipt(receipt, call)
}

/// Sends a message as `seafoam_group_publish` does, but waits up to `timeout_millis` for every
/// member, even if its program does not read. The receipt names the others as missing; they can still
/// get the message. A negative timeout means no limit.
///
/// Ownership: that of `seafoam_group_publish`.
/// Threads: any.
/// Errors: those of `seafoam_group_publish`.
pub(crate) fn seafoam_group_publish_within(
    group: &Group,
    bytes: &[u8],
    timeout: Duration,
    receipt: MaybeOut<*mut seafoam_receipt>,
) -> Result<()> {
    let call = group.publish_within(bytes, timeout);
    give_receipt(receipt, call)
}

/// Sends a message as `seafoam_group_publish` does, without waiting.
///
/// Ownership: the payload is copied.
/// Threads: any.
///
/// Errors: the same as `seafoam_group_publish`.
pub(crate) fn seafoam_group_post(group: &Group, bytes: &[u8]) -> Result<()> {
    group.post(bytes)
}

/// Sends a message as `seafoam_group_publish` does, but only to some members.
///
/// Specify the members by name or address. The call skips this node, and any name that does not
/// belong to a member of the group. With an empty list, it sends nothing.
///
/// Note: More than 16,384 names give `SEAFOAM_INVALID_CONFIG`.
///
/// Ownership: the `count` strings in `members` and the payload are copied. `members` can be NULL if
/// `count` is 0. `receipt` can be NULL. Otherwise, free `*receipt` with `seafoam_receipt_free`.
/// Threads: any.
///
/// Errors: the same as `seafoam_group_publish`.
pub(crate) fn seafoam_group_publish_to(
    group: &Group,
    members: &Texts<'_, MOST_NAMES>,
    bytes: &[u8],
    receipt: MaybeOut<*mut seafoam_receipt>,
) -> Result<()> {
    let call = group.publish_to(members, bytes, None);
    give_receipt(receipt, call)
}

/// Sends a message as `seafoam_group_publish_to` does, but waits for the members as
/// `seafoam_group_publish_within` does.
///
/// Ownership: that of `seafoam_group_publish_to`.
/// Threads: any.
/// Errors: those of `seafoam_group_publish_to`.
pub(crate) fn seafoam_group_publish_to_within(
    group: &Group,
    members: &Texts<'_, MOST_NAMES>,
    bytes: &[u8],
    timeout: Duration,
    receipt: MaybeOut<*mut seafoam_receipt>,
) -> Result<()> {
    let call = group.publish_to(members, bytes, Some(timeout));
    give_receipt(receipt, call)
}

/// Sends a message as `seafoam_group_publish_to` does, without waiting.
///
/// Ownership: the `count` strings in `members` and the payload are copied.
/// Threads: any.
///
/// Errors: the same as `seafoam_group_publish`.
pub(crate) fn seafoam_group_post_to(
    group: &Group,
    members: &Texts<'_, MOST_NAMES>,
    bytes: &[u8],
) -> Result<()> {
    group.post_to(members, bytes)
}

/// Sends up to 64 MiB to one member, in order.
///
/// The call applies backpressure: it completes when the member has queued the message for its
/// application. If that application is not reading its messages, the call waits only 0.1 s, and the
/// message stays queued for the member.
///
/// The argument `node` is a name or an address.
///
/// Ownership: the payload is copied.
/// Threads: any.
///
/// Errors: `SEAFOAM_UNKNOWN_NODE` if the node is not a member of the group; `SEAFOAM_TIMEOUT` if
/// the member has died or left; `SEAFOAM_TIMEOUT` if this node cannot reach the member for 10 s
/// (the message can still arrive later); `SEAFOAM_NOT_AVAILABLE` if the member has joined the group
/// only to send; `SEAFOAM_PAYLOAD_TOO_LARGE`; `SEAFOAM_BUSY` if the send queue for the member is
/// full (64 MiB); `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_group_send(group: &Group, node: &str, bytes: &[u8]) -> Result<()> {
    let call = group.send(node, bytes);
    call.wait()
}

/// Sends a message as `seafoam_group_send` does, but waits up to `timeout_millis` for the member's
/// program to have room. A negative timeout means no limit.
///
/// Ownership: the payload is copied.
/// Threads: any.
/// Errors: `SEAFOAM_TIMEOUT` also if the program has no room in time: it can still get the message.
/// Those of `seafoam_group_send`.
pub(crate) fn seafoam_group_send_within(
    group: &Group,
    node: &str,
    bytes: &[u8],
    timeout: Duration,
) -> Result<()> {
    let call = group.send_within(node, bytes, timeout);
    call.wait()
}

/// Sends a request to one member and returns its response.
///
/// A node can send a request to itself, for example when it is the owner of the key that the
/// request is about.
///
/// The argument `node` is a name or an address. A negative `timeout_millis` waits without limit.
///
/// Note: `*answer` is a `SEAFOAM_EVENT_ANSWER`, whose `seafoam_event_bytes` are the payload.
///
/// Ownership: the payload is copied. Free `*answer` with `seafoam_event_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_TIMEOUT` if the member has died, has left, is unreachable or did not respond in
/// time; `SEAFOAM_NOT_AVAILABLE` if the member's application rejected the request; `SEAFOAM_BUSY`
/// if 16,384 requests to the member are still unanswered, or if the member is at the limit of
/// `seafoam_group_set_max_requests`; those of `seafoam_group_send`.
pub(crate) fn seafoam_group_request(
    group: &Group,
    node: &str,
    bytes: &[u8],
    timeout: Duration,
    answer: Out<*mut seafoam_event>,
) -> Result<()> {
    let call = group.request_event(node, bytes, timeout);
    answer.give(seafoam_event::owned(call.wait()?));
    Ok(())
}

/// Sends a request to one member, and yields the parts of its response.
///
/// The parts arrive in order, while the member's handler is still running. That handler waits while
/// 1 MiB is unread. If it sends no parts, its response is the only one, unless that is empty. The
/// timeout covers the whole stream.
///
/// A stream ends without an error only if it is complete. Otherwise the error follows the parts
/// that have arrived.
///
/// The argument `node` is a name or an address. A negative `timeout_millis` waits without limit.
///
/// Note: The handler sends the parts with `seafoam_outcome_send_part`.
/// `*parts` has one `SEAFOAM_EVENT_ANSWER` for each part, and then `SEAFOAM_EVENT_CLOSED`. The
/// response is complete only if `seafoam_event_error` of that last event is NULL. Closing or freeing
/// `*parts` cancels the request.
///
/// Ownership: the payload is copied. Free `*parts` with `seafoam_events_free`.
/// Threads: any. Does not wait for the parts.
///
/// Errors: the same as `seafoam_group_request`.
pub(crate) fn seafoam_group_stream(
    group: &Group,
    node: &str,
    bytes: &[u8],
    timeout: Duration,
    parts: Out<*mut seafoam_events>,
) -> Result<()> {
    parts.give(seafoam_events::new(group.stream_events(node, bytes, timeout)?));
    Ok(())
}

/// Sends a request to all other members, and yields their responses.
///
/// The call yields one `SEAFOAM_EVENT_ANSWER` event for each member. That event contains an error
/// if the member dies, leaves, rejects the request, or does not respond in time.
///
/// The call ends without an error only if each member has its event.
///
/// A negative `timeout_millis` waits without limit.
///
/// Note: `*answers` ends with `SEAFOAM_EVENT_CLOSED`. `seafoam_event_error` reads an error.
///
/// Ownership: the payload is copied. Free `*answers` with `seafoam_events_free`.
/// Threads: any. Does not wait for the answers.
///
/// Errors: `SEAFOAM_TIMEOUT` if this node has not found its cluster in time;
/// `SEAFOAM_PAYLOAD_TOO_LARGE`, `SEAFOAM_BUSY`, `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_group_ask(
    group: &Group,
    bytes: &[u8],
    timeout: Duration,
    answers: Out<*mut seafoam_events>,
) -> Result<()> {
    answers.give(seafoam_events::new(group.ask(bytes, timeout)?));
    Ok(())
}

/// Replies to a request or to an exchange of state.
///
/// `id` is the id of the `SEAFOAM_EVENT_REQUEST` event, the `SEAFOAM_EVENT_SUBJECT_REQUEST` event
/// or the `SEAFOAM_EVENT_STATE` event that you reply to. The call does nothing if the application
/// has replied already, or if the other member is gone.
///
/// If you use `seafoam_group_share_exclusively`, also make this call when a `SEAFOAM_EVENT_WORK`
/// event removes keys. Pass the id of that event and an empty payload, to confirm that this
/// application has stopped working on the removed keys.
///
/// Note: `seafoam_event_id` reads the id.
///
/// Ownership: the payload is copied.
/// Threads: any.
///
/// Errors: `SEAFOAM_PAYLOAD_TOO_LARGE`; `SEAFOAM_BUSY` if 64 MiB of responses are queued for that
/// member; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_group_reply(group: &Group, id: u64, bytes: &[u8]) -> Result<()> {
    group.reply(id, bytes)
}

/// Rejects a request, an exchange of state, or work.
///
/// If you reject a request, its sender gets the error `SEAFOAM_NOT_AVAILABLE` with the reason that
/// you pass. If you reject an exchange of state, the exchange is retried later.
///
/// If you pass the id of a `SEAFOAM_EVENT_WORK` event, the application gives up all its keys of
/// work. Another `SEAFOAM_EVENT_WORK` event then removes these keys, and other members get them.
/// The application can get keys again after a pause of 5 s. That pause doubles with each further
/// rejection, up to a minute.
///
/// Threads: any.
///
/// Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_group_refuse(group: &Group, id: u64, reason: &str) -> Result<()> {
    group.refuse(id, reason)
}

/// Counts an event that this application could not handle.
///
/// The call adds one to the statistic `group_failures`.
///
/// Threads: any.
pub(crate) fn seafoam_group_count_failure(group: &Group) {
    group.count_failure();
}

/// Gets the first `most` owners of a key, spread over datacenters.
///
/// The first is the member that `seafoam_group_owner` returns. Each further one is from a
/// datacenter that has the fewest so far. The list is shorter if there are not enough members, and
/// empty if the key has no owner.
///
/// With `nearest_first`, the same members are sorted for reading a copy: this node, then its
/// datacenter, then the others. Suspected members come last.
///
/// Ownership: free `*owners` with `seafoam_nodes_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_CONFLICT` if a member of the group shares keys exclusively; `SEAFOAM_CLOSED`,
/// `SEAFOAM_FORKED`.
pub(crate) fn seafoam_group_owners(
    group: &Group,
    key: &OwnerKey,
    most: usize,
    nearest_first: bool,
    owners: Out<*mut seafoam_nodes>,
) -> Result<()> {
    owners.give(seafoam_nodes::new(group.owners(key, most, nearest_first)?));
    Ok(())
}

/// Changes the weight of this node in the group.
///
/// The weight is a number from 0 to 100, and is 1 by default. The node gets keys in proportion to
/// it, from `seafoam_group_owner`, `seafoam_group_owners`, `seafoam_group_share` and
/// `seafoam_group_share_exclusively` alike. With 0, it still sends and receives, but owns nothing,
/// as a gateway or a worker that drains. Only keys that this node gains or loses move.
///
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_CONFIG` for a weight above 100; `SEAFOAM_CONFLICT` if this node has
/// joined the group only to send; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_group_set_weight(group: &Group, weight: u8) -> Result<()> {
    group.set_weight(weight)
}

/// Limits the number of requests that this application has open in the group.
///
/// A request counts from its arrival until its handler has ended, or until the reply. At the limit,
/// the callers of further requests get `SEAFOAM_BUSY` immediately, and can safely try another
/// member. With 0, which is the default, there is no such limit, and requests wait for a free
/// handler.
///
/// Threads: any.
///
/// Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_group_set_max_requests(group: &Group, count: u32) -> Result<()> {
    group.set_max_requests(count)
}

/// Changes how often this application exchanges its state with a random member.
///
/// The default is one minute. Members also exchange their state when one joins or leaves, and after
/// a partition.
///
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_CONFIG` for an interval below 0.1 s or above 24 h; `SEAFOAM_CONFLICT`
/// if this application shares no state in the group; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_group_set_state_interval(group: &Group, interval_millis: u64) -> Result<()> {
    group.set_state_interval(Duration::from_millis(interval_millis))
}

/// Divides keys of work among the members that list them.
///
/// A `SEAFOAM_EVENT_WORK` event reports the keys that this application gains and loses. Each member
/// gets a number of keys in proportion to its weight. A weight that you pass has the effect of
/// `seafoam_group_set_weight`. The application gets its first keys after one second, which gives
/// the node time to find the other members. When a member joins or leaves, the only keys that move
/// are those that this member gains or loses. During a network partition, both sides work on all
/// keys, so the work must do no harm if it is done twice.
///
/// An application that reads no events of the group for `work_timeout_millis` loses its keys, and
/// gets them back when it reads again.
///
/// Each call replaces the list of keys from the previous call. With an empty list, this application
/// gives up all its keys.
///
/// Note: With `SEAFOAM_SAME_WEIGHT`, this node keeps its weight.
///
/// Ownership: the `count` strings in `keys` are copied. `keys` can be NULL if `count` is 0.
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_CONFIG` for more than 100,000 keys, for a weight that is not accepted,
/// or for a key that is empty, has more than one line or is longer than 1024 bytes;
/// `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_group_share(
    group: &Group,
    keys: &Texts<'_, { limits::GROUP_KEYS }>,
    weight: u8,
) -> Result<()> {
    group.share(keys, new_weight(weight))
}

/// Divides keys so that at most one member works on each, even in a partition.
///
/// The leader of the cluster assigns the keys, so this call needs an arbiter or voters, unless all
/// nodes run on one machine.
///
/// A `SEAFOAM_EVENT_WORK` event reports the keys that this application gains and loses. Other
/// members get the lost keys when this application confirms with `seafoam_group_reply` that it has
/// stopped working on them. If a member crashes or becomes unreachable in a cluster with an
/// arbiter, its keys move within one lease (`leader_lease_millis`). With voters and the default
/// lease, the keys of such a member move after 7 s, or after 10 s if it also led the cluster. Send
/// the result of `seafoam_group_token` with each write, so that your database can reject late
/// writes.
///
/// Each call replaces the list of keys from the previous call. With an empty list, this application
/// gives up all its keys. When the application leaves, a last `SEAFOAM_EVENT_WORK` event removes
/// all of its keys, and they move to other members when the application has replied to that event.
/// Do not free or drop the group object until the work has stopped.
///
/// Note: With `SEAFOAM_SAME_WEIGHT`, this node keeps its weight.
///
/// Ownership: the `count` strings in `keys` are copied. `keys` can be NULL if `count` is 0.
/// Threads: any.
///
/// Errors: `SEAFOAM_NOT_VALID` if this node listens on loopback without an arbiter or voters, but
/// has a seed (an address in `initial_hosts`) on another machine, or cannot use the store of its
/// machine; `SEAFOAM_NOT_AVAILABLE` if no node can lead for another reason, or if each datacenter
/// has a leader of its own; `SEAFOAM_CONFLICT` if this application has called `seafoam_group_share`
/// in the group; those of `seafoam_group_share`.
pub(crate) fn seafoam_group_share_exclusively(
    group: &Group,
    keys: &Texts<'_, { limits::GROUP_KEYS }>,
    weight: u8,
) -> Result<()> {
    group.share_exclusively(keys, new_weight(weight))
}

/// Gets the fencing token to send with writes about a key of exclusive work.
///
/// Each member that takes over the key gets a higher token than the members that worked on it
/// before. Tokens are below 2^53, so they lose no precision in JSON, JavaScript or Redis scripts.
///
/// The call succeeds and `*token` is 0 if this application must not work on the key at this moment.
///
/// Threads: any.
///
/// Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_group_token(group: &Group, key: &str, token: Out<u64>) -> Result<()> {
    token.put(group.token(key)?.unwrap_or(0));
    Ok(())
}

/// Gets a fencing token of 63 bits, for stores that already have such numbers.
///
/// The result of `seafoam_group_token` is this number divided by 2048, rounded down, so do not mix
/// the two kinds of numbers in one database. To switch a database over to `seafoam_group_token`,
/// stop all workers, divide the stored numbers by 2048, and start workers that use
/// `seafoam_group_token`.
///
/// The call succeeds and `*number` is 0 if this application must not work on the key at this
/// moment.
///
/// Threads: any.
///
/// Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_group_fence(group: &Group, key: &str, number: Out<u64>) -> Result<()> {
    number.put(group.fence(key)?.unwrap_or(0));
    Ok(())
}

/// Leaves the group, without waiting.
///
/// The other members stop sending to this node. Messages that they have already sent still arrive,
/// and the group's stream of events ends when the members have confirmed that. The application can
/// respond to each request that it has received until that request's timeout, for up to
/// `work_timeout_millis`. `seafoam_cluster_leave` waits until all of these steps are complete. It
/// is safe to leave a group more than once.
///
/// Note: Read the events until `SEAFOAM_EVENT_CLOSED`. The call does nothing for NULL.
///
/// Ownership: the handle must still be freed with `seafoam_group_free`.
/// Threads: any.
pub(crate) fn seafoam_group_leave(group: &Group) {
    group.leave();
}

/// Leaves a group and frees it. Requests that the program has not answered are refused. Does nothing for
/// NULL.
///
/// Threads: any, but not while another call uses this group.
pub(crate) fn seafoam_group_free(group: Box<seafoam_group>) {
    drop(group);
}

/// Frees a group as `seafoam_group_free` does, but keeps the presence entries of this node. It is for the
/// finalizers of other languages. If there are entries, the node stays in the group as a member that only
/// sends, until a later join takes them over.
///
/// Threads: any, but not while another call uses this group.
pub(crate) fn seafoam_group_release(group: Box<seafoam_group>) {
    drop(group.0.garbage_collected());
}
