//! [`Group`]: members that exchange ordered messages, requests and answers.

use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use seafoam_proto::unstable::{GroupMessage, Response, SubjectCall, Target};
use seafoam_proto::{Engine, Time};

use crate::cluster::Cluster;
use crate::cluster::handle::Handle;
use crate::coordination::usage::Feature;
use crate::events::Events;
use crate::events::any_event::AnyEvents;
use crate::events::queue::Queue;
use crate::messaging::sender::Sender;
use crate::messaging::serve::Serving;
use crate::shared::Shared;
use crate::shared::calls::{Call, Reply};
use crate::shared::pending::Pending;
use crate::shared::waiters::Wanted;
use crate::{GroupEvent, Headers, Node, Receipt, Result};

/// This application's membership in a group: processes that run the same service, for example.
///
/// Only members of the group exchange messages, and groups do not affect each other. Messages can
/// have any size up to 64 MiB. Each member receives those of a sender in the order in which they
/// were sent, and none twice.
///
/// Call [`serve`](Self::serve) with handlers, or read [`events`](Self::events) for what arrives:
/// [`GroupEvent::Message`], [`GroupEvent::Request`],
/// [`GroupEvent::State`], [`GroupEvent::Work`], and [`GroupEvent::Member`] for each member that joins or
/// leaves, those that are in the group already first. An application that does not read for too long misses
/// messages, and gets [`GroupEvent::Lagged`] with their number.
///
/// Clones share one membership and one queue of events. Dropping the last clone, or
/// [`leave`](Self::leave) on any of them, ends the membership.
///
/// ```
/// # use std::time::Duration;
/// use seafoam::{Group, GroupEvent};
/// # use seafoam::{Cluster, Config};
/// # fn main() -> Result<(), seafoam::Error> {
/// # let config = || Config::new().listen_port(0_u16).multicast_enabled(false).cluster_name("groups").arbiter("none");
/// # let cluster = Cluster::start(config()).wait()?;
/// # let seed = cluster.local_node()?.address.to_string();
/// # let other = Cluster::start(config().initial_hosts(vec![seed])).wait()?;
/// # let service = std::thread::spawn(move || {
/// #     let chat = other.group("chat")?;
/// fn serve(chat: &Group) -> Result<(), seafoam::Error> {
///     while let Some(event) = chat.events().next_timeout(Duration::from_secs(5))? {
///         match &*event {
///             GroupEvent::Message { sender, bytes } => println!("{}: {bytes:?}", sender.name),
///             GroupEvent::Request { id, .. } => chat.reply(*id, b"42")?,
///             _ => {}
///         }
/// #         if matches!(&*event, GroupEvent::Request { .. }) { break }
///     }
///     Ok(())
/// }
/// #     serve(&chat)?;
/// #     std::thread::sleep(Duration::from_millis(200));
/// #     other.close().wait()
/// # });
///
/// let chat = cluster.group("chat")?;
/// chat.ready(2, Duration::from_secs(5)).wait()?;
/// let receipt = chat.publish(b"hello").wait()?;
/// assert!(receipt.is_complete());
/// let answers = chat.ask(b"how many clients?", Duration::from_secs(5))?;
/// while let Some(event) = answers.next_timeout(Duration::from_secs(5))? {
///     match &*event {
///         GroupEvent::Answer { bytes, error: None, .. } => assert_eq!(**bytes, *b"42"),
///         GroupEvent::Answer { node, error: Some(error), .. } => println!("{}: {error}", node.name),
///         _ => break, // the end
///     }
/// }
/// # service.join().expect("no panic")?;
/// # cluster.close().wait()
/// # }
/// ```
#[derive(Clone)]
pub struct Group {
    pub(crate) membership: Arc<Membership>,
    pub(crate) shared: Arc<Handle>,
    pub(crate) id: u64,
    name: Arc<str>,
    pub(crate) events: Arc<Events<GroupEvent>>,
    headers: Headers,
}

/// Ends the membership when the last clone of a [`Group`] is dropped.
pub(crate) struct Membership {
    shared: Arc<Handle>,
    id: u64,
    pub(crate) serving: OnceLock<Arc<Serving>>,
    /// Whether `serve` has found that the handlers of requests hang.
    pub(crate) hangs: Arc<AtomicBool>,
    /// Whether a garbage collector drops the group, which the application does not mean as a leave.
    is_collected: AtomicBool,
}

/// Options of a [`Group`].
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct GroupOptions {
    /// Whether this application exchanges its state with other members that do: when it joins, after
    /// the network was cut, and once a minute. It must reply to each [`GroupEvent::State`].
    pub shares_state: bool,
}

/// **Groups**
impl Cluster {
    /// Joins a group, whose members exchange ordered messages and requests.
    ///
    /// The name has 1 to 64 characters, which can be letters, digits and `._:/@-`. A node can be in
    /// up to 1024 groups.
    ///
    /// # Errors
    /// `invalid_config` for a name that is not accepted, or if `cluster_name` is required;
    /// `not_valid` if the node runs in a container and needs the setting `arbiter` there;
    /// `conflict` if this node is already in the group; `busy` if this node is in too many groups;
    /// `closed`, `forked`.
    pub fn group(&self, name: &str) -> Result<Group> {
        self.group_with(name, GroupOptions::default())
    }

    /// Joins a group, as [`group`](Self::group) does, with these options.
    ///
    /// # Errors
    /// Those of [`group`](Self::group).
    pub fn group_with(&self, name: &str, options: GroupOptions) -> Result<Group> {
        self.group_with_weight(name, options, 1)
    }

    /// Joins a group with a weight other than 1.
    ///
    /// The other members know the weight from the start, so a node with the weight 0 never owns a
    /// key. See [`Group::set_weight`].
    ///
    /// # Errors
    /// `invalid_config` for a weight above 100; those of [`group`](Self::group).
    pub fn group_with_weight(
        &self,
        name: &str,
        options: GroupOptions,
        weight: u8,
    ) -> Result<Group> {
        self.join_group(name, Some((options, weight)), true, None)
    }

    /// Joins a group only to send messages and requests.
    ///
    /// The application never has to read the group's events. The other members send it nothing and
    /// do not wait for it, and it is never chosen as the owner of a key.
    ///
    /// # Errors
    /// The same as [`group`](Self::group).
    pub fn group_for_sending(&self, name: &str) -> Result<Group> {
        self.join_group(name, None, false, None)
    }

    /// Joins a group as a sender that can also subscribe and watch presence. Members send it no requests and no
    /// messages without a subject, so that `seafoam subscribe` does not disturb a service.
    #[doc(hidden)]
    pub fn group_for_observing(&self, name: &str) -> Result<Group> {
        let group = self.join_group(name, None, true, None)?;
        self.shared
            .with_engine(|engine, now| engine.subject_call(now, group.id, SubjectCall::Observe))?;
        Ok(group)
    }

    /// Joins a group and subscribes to `>` in one step. Between two calls, members could learn that this one has no
    /// subscriptions, and omit it. The integrations use this.
    #[doc(hidden)]
    pub fn group_with_all_subjects(&self, name: &str) -> Result<Group> {
        self.join_group(name, Some((GroupOptions::default(), 1)), true, Some(">"))
    }

    /// Joins a group. `reader` has the options and the weight of an application that reads everything,
    /// and is `None` for one that only sends. `pattern` is subscribed to in the same step.
    fn join_group(
        &self,
        name: &str,
        reader: Option<(GroupOptions, u8)>,
        has_events: bool,
        pattern: Option<&str>,
    ) -> Result<Group> {
        let shared = &self.shared;
        shared.check_peers("a group")?;
        shared.begin_use(Feature::Group)?;
        let hangs = Arc::new(AtomicBool::new(false));
        let (id, queue) = shared.with_engine(|engine, now| {
            let id = match reader {
                Some((options, weight)) => {
                    engine.join_group_with_weight(now, name, options.shares_state, weight)?
                }
                None => engine.join_group_for_sending(now, name)?,
            };
            // Under the engine's lock, so that the queue receives the first events.
            let queue = Arc::new(queue_of(id, shared, Arc::clone(&hangs)));
            shared.leaving.add_group(id);
            let shares_state = reader.is_some_and(|(options, _)| options.shares_state);
            shared.inboxes.open(id, Arc::clone(&queue), has_events, shares_state);
            if let Some(pattern) = pattern {
                let ticket = shared.calls.ticket(); // no call waits for the result
                engine.subject_call(now, id, SubjectCall::Subscribe { pattern, ticket })?;
            }
            Ok((id, queue))
        })?;
        let events = Arc::new(Events { queue, hub: Arc::clone(&shared.hub) });
        let (serving, is_collected) = Default::default();
        let membership =
            Arc::new(Membership { shared: Arc::clone(shared), id, serving, hangs, is_collected });
        Ok(Group {
            membership,
            shared: Arc::clone(shared),
            id,
            name: name.into(),
            events,
            headers: Headers::NONE,
        })
    }
}

impl Group {
    /// Returns the name of the group.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the members of the group, including this node, sorted by name.
    ///
    /// # Errors
    /// `closed`, `forked`.
    pub fn members(&self) -> Result<Vec<Arc<Node>>> {
        self.shared.with_engine(|engine, now| Ok(engine.group_members(now, self.id)))
    }

    /// Hashes which nodes are the members, so that a binding can cache its copy of them.
    #[doc(hidden)]
    pub fn hash_members(&self, hasher: &mut impl std::hash::Hasher) -> Result<()> {
        self.shared.with_engine(|engine, _| {
            engine.hash_group_members(self.id, hasher);
            Ok(())
        })
    }

    /// Waits until the group has `min_members` members, including this node.
    ///
    /// If the group shares state and has other members, the call also waits until this application
    /// has merged the state of one of those members. With a number below 2, it waits until this
    /// node has found its cluster.
    ///
    /// Before it returns, the call waits up to 1 s for the other members to learn that this node is
    /// in the group. After it has returned, this node receives every message, or a
    /// [`Lagged`](crate::GroupEvent::Lagged) event reports that some are missing.
    ///
    /// # Errors
    /// `timeout`, whose message gives the number of members; `closed`, `forked`.
    pub fn ready(&self, min_members: usize, timeout: Duration) -> Pending<()> {
        self.shared.ready(Wanted { min_members, group: Some(self.id), ..Wanted::ANY }, timeout)
    }

    /// Waits until the other members are found, or it is clear that there are none.
    ///
    /// Use this call instead of [`ready`](Self::ready) if the number of members is not known. If
    /// the group shares state and has other members, the call also waits until this application has
    /// merged the state of one of those members. A message that is published afterwards reaches the
    /// members that were running when this node started.
    ///
    /// # Errors
    /// `timeout`, as for [`Cluster::settled`]; `closed`, `forked`.
    pub fn settled(&self, timeout: Duration) -> Pending<()> {
        self.shared.ready(Wanted { settled: true, group: Some(self.id), ..Wanted::ANY }, timeout)
    }

    /// Lets the group's messages wait while a new node waits for its name, as they do during the first search,
    /// instead of failing with `conflict`. A framework's server must keep serving during a rolling update.
    #[doc(hidden)]
    pub fn queue_during_name_wait(&self) -> Result<()> {
        self.shared.with_engine(|engine, _| {
            let name = engine.name_for_sending(self.id)?;
            self.shared.backlog.add_patient_group(name);
            Ok(())
        })
    }

    /// Returns the events of the group. Each goes to one reader. Async code awaits
    /// [`recv`](Events::recv), or uses the reference as a `futures` stream.
    #[must_use]
    pub fn events(&self) -> &Events<GroupEvent> {
        &self.events
    }

    /// Returns the same events, for a binding that reads them in another place.
    #[doc(hidden)]
    #[must_use]
    pub fn any_events(&self) -> AnyEvents {
        AnyEvents::Group(Arc::clone(&self.events))
    }

    /// Returns the path of all messages, for a binding whose calls take the target as an argument.
    #[doc(hidden)]
    #[must_use]
    pub fn sender(&self) -> Sender<'_> {
        Sender { shared: &self.shared, group: self.id, headers: &self.headers }
    }

    /// Returns another handle of this membership, which adds headers to all that it sends.
    ///
    /// The headers replace those of this handle. A name has 1 to 255 of the characters that HTTP
    /// allows, and a value is any text without NUL. Together they have at most 16 KiB.
    #[must_use]
    pub fn with_headers(&self, headers: Headers) -> Self {
        let mut clone = self.clone();
        clone.headers = headers;
        clone
    }

    /// Sends up to 64 MiB to all other members, in order, and returns a receipt.
    ///
    /// The call applies backpressure: it completes when each member has queued the message for its
    /// application, or has died or left. The call waits only 0.1 s for a member whose application
    /// is not reading its messages, and 4 s for a member that this node cannot reach. The receipt
    /// lists such a member as missing, and the message stays queued for that member.
    ///
    /// The messages and requests of a new node wait, in order, until it has found its cluster.
    ///
    /// # Errors
    /// `timeout` if the call waits for that until its timeout, or for 30 s if it has none;
    /// `payload_too_large`; `busy` if the send queue for a member is full (64 MiB); `closed`,
    /// `forked`. Nothing was sent in these cases.
    pub fn publish(&self, bytes: &[u8]) -> Pending<Receipt> {
        self.sender().publish(Target::All, bytes, None)
    }

    /// Sends a message as [`publish`](Self::publish) does, but waits up to `timeout` for every member,
    /// also for those whose applications do not read. The receipt names the others as missing; they can
    /// still get the message.
    ///
    /// # Errors
    /// Those of `publish`.
    pub fn publish_within(&self, bytes: &[u8], timeout: Duration) -> Pending<Receipt> {
        self.sender().publish(Target::All, bytes, Some(timeout))
    }

    /// Sends a message as [`publish`](Self::publish) does, without waiting.
    ///
    /// # Errors
    /// The same as [`publish`](Self::publish).
    pub fn post(&self, bytes: &[u8]) -> Result<()> {
        self.sender().post(Target::All, bytes)
    }

    /// Sends a message as [`publish`](Self::publish) does, but only to some members.
    ///
    /// Specify the members by name or address. The call skips this node, and any name that does not
    /// belong to a member of the group. With an empty list, it sends nothing.
    ///
    /// # Errors
    /// The same as [`publish`](Self::publish).
    pub fn publish_to(
        &self,
        members: &[impl AsRef<str>],
        bytes: &[u8],
        timeout: Option<Duration>,
    ) -> Pending<Receipt> {
        self.sender().publish(Target::members(members), bytes, timeout)
    }

    /// Sends a message as [`publish_to`](Self::publish_to) does, without waiting.
    ///
    /// # Errors
    /// The same as [`publish`](Self::publish).
    pub fn post_to(&self, members: &[impl AsRef<str>], bytes: &[u8]) -> Result<()> {
        self.sender().post(Target::members(members), bytes)
    }

    /// Sends several messages to all other members, for a binding that collects them. One receipt
    /// is for all of them, with the label of the last one.
    #[doc(hidden)]
    pub fn publish_all(
        &self,
        messages: &[Arc<[u8]>],
        timeout: Option<Duration>,
    ) -> Pending<Receipt> {
        self.sender().call(Call::Receipt, GroupMessage::batch(None, messages), timeout)
    }

    /// Sends up to 64 MiB to one member, in order.
    ///
    /// The call applies backpressure: it completes when the member has queued the message for its
    /// application. If that application is not reading its messages, the call waits only 0.1 s, and
    /// the message stays queued for the member.
    ///
    /// The argument `node` is a name or an address.
    ///
    /// # Errors
    /// `unknown_node` if the node is not a member of the group; `timeout` if the member has died or
    /// left; `timeout` if this node cannot reach the member for 10 s (the message can still arrive
    /// later); `not_available` if the member has joined the group only to send;
    /// `payload_too_large`; `busy` if the send queue for the member is full (64 MiB); `closed`,
    /// `forked`.
    pub fn send(&self, node: &str, bytes: &[u8]) -> Pending<()> {
        self.sender().send(node, bytes, None)
    }

    /// Sends a message as [`send`](Self::send) does, but waits up to `timeout` for the member's application
    /// to have room.
    ///
    /// # Errors
    /// `timeout` also if the application has no room in time: it can still get the message. Those of
    /// `send`.
    pub fn send_within(&self, node: &str, bytes: &[u8], timeout: Duration) -> Pending<()> {
        self.sender().send(node, bytes, Some(timeout))
    }

    /// Sends a request to one member and returns its response.
    ///
    /// A node can send a request to itself, for example when it is the owner of the key that the
    /// request is about.
    ///
    /// The argument `node` is a name or an address.
    ///
    /// # Errors
    /// `timeout` if the member has died, has left, is unreachable or did not respond in time;
    /// `not_available` if the member's application rejected the request; `busy` if 16,384 requests
    /// to the member are still unanswered, or if the member is at the limit of
    /// [`set_max_requests`](Self::set_max_requests); those of [`send`](Self::send).
    pub fn request(&self, node: &str, bytes: &[u8], timeout: Duration) -> Pending<Arc<[u8]>> {
        self.sender().request(Target::Member(node.into()), bytes, timeout)
    }

    /// Sends a request as [`request`](Self::request) does, and returns the whole
    /// [`Answer`](crate::GroupEvent::Answer) event with its headers.
    ///
    /// The argument `node` is a name or an address.
    ///
    /// # Errors
    /// The same as [`request`](Self::request).
    pub fn request_event(
        &self,
        node: &str,
        bytes: &[u8],
        timeout: Duration,
    ) -> Pending<GroupEvent> {
        self.sender().request_event(Target::Member(node.into()), bytes, timeout)
    }

    /// Sends a request to all other members, and yields their responses.
    ///
    /// The call yields one [`Answer`](crate::GroupEvent::Answer) event for each member. That event
    /// contains an error if the member dies, leaves, rejects the request, or does not respond in
    /// time.
    ///
    /// The call ends without an error only if each member has its event.
    ///
    /// # Errors
    /// `timeout` if this node has not found its cluster in time; `payload_too_large`, `busy`,
    /// `closed`, `forked`.
    pub fn ask(&self, bytes: &[u8], timeout: Duration) -> Result<Events<GroupEvent>> {
        self.sender().answers(Target::All, bytes, Response::Each, timeout)
    }

    /// Limits the number of requests that this application has open in the group.
    ///
    /// A request counts from its arrival until its handler has ended, or until the reply. At the
    /// limit, the callers of further requests get `busy` immediately, and can safely try another
    /// member. With 0, which is the default, there is no such limit, and requests wait for a free
    /// handler.
    ///
    /// # Errors
    /// `closed`, `forked`.
    pub fn set_max_requests(&self, count: u32) -> Result<()> {
        self.shared.with_engine(|engine, now| engine.set_max_requests(now, self.id, count))
    }

    /// Changes how often this application exchanges its state with a random member.
    ///
    /// The default is one minute. Members also exchange their state when one joins or leaves, and
    /// after a partition.
    ///
    /// # Errors
    /// `invalid_config` for an interval below 0.1 s or above 24 h; `conflict` if this application
    /// shares no state in the group; `closed`, `forked`.
    pub fn set_state_interval(&self, interval: Duration) -> Result<()> {
        self.shared.with_engine(|engine, now| engine.set_state_interval(now, self.id, interval))
    }

    /// Replies to a request or to an exchange of state.
    ///
    /// `id` is the id of the [`Request`](crate::GroupEvent::Request) event, the
    /// [`SubjectRequest`](crate::GroupEvent::SubjectRequest) event or the
    /// [`State`](crate::GroupEvent::State) event that you reply to. The call does nothing if the
    /// application has replied already, or if the other member is gone.
    ///
    /// If you use [`share_exclusively`](Self::share_exclusively), also make this call when a
    /// [`Work`](crate::GroupEvent::Work) event removes keys. Pass the id of that event and an empty
    /// payload, to confirm that this application has stopped working on the removed keys.
    ///
    /// # Errors
    /// `payload_too_large`; `busy` if 64 MiB of responses are queued for that member; `closed`,
    /// `forked`.
    pub fn reply(&self, id: u64, bytes: &[u8]) -> Result<()> {
        self.sender().reply(id, bytes)
    }

    /// Rejects a request, an exchange of state, or work.
    ///
    /// If you reject a request, its sender gets the error `not_available` with the reason that you
    /// pass. If you reject an exchange of state, the exchange is retried later.
    ///
    /// If you pass the id of a [`Work`](crate::GroupEvent::Work) event, the application gives up
    /// all its keys of work. Another [`Work`](crate::GroupEvent::Work) event then removes these
    /// keys, and other members get them. The application can get keys again after a pause of 5 s.
    /// That pause doubles with each further rejection, up to a minute.
    ///
    /// # Errors
    /// `closed`, `forked`.
    pub fn refuse(&self, id: u64, reason: &str) -> Result<()> {
        self.shared.with_kept_engine(|engine, now| engine.reply(now, id, Err(reason)))?
    }

    /// Counts an event that this application could not handle.
    ///
    /// The call adds one to the statistic `group_failures`.
    pub fn count_failure(&self) {
        let _ = self.shared.with_engine(|engine, _| {
            engine.count_group_failure();
            Ok(())
        }); // this fails only if the cluster is closed
    }

    /// Divides keys of work among the members that list them.
    ///
    /// A [`Work`](crate::GroupEvent::Work) event reports the keys that this application gains and
    /// loses. Each member gets a number of keys in proportion to its weight. A weight that you pass
    /// has the effect of [`set_weight`](Self::set_weight). The application gets its first keys
    /// after one second, which gives the node time to find the other members. When a member joins
    /// or leaves, the only keys that move are those that this member gains or loses. During a
    /// network partition, both sides work on all keys, so the work must do no harm if it is done
    /// twice.
    ///
    /// An application that reads no events of the group for `work_timeout_millis` loses its keys,
    /// and gets them back when it reads again.
    ///
    /// Each call replaces the list of keys from the previous call. With an empty list, this
    /// application gives up all its keys.
    ///
    /// Note: With `None` as the weight, this node keeps its weight.
    ///
    /// # Errors
    /// `invalid_config` for more than 100,000 keys, for a weight that is not accepted, or for a key
    /// that is empty, has more than one line or is longer than 1024 bytes; `closed`, `forked`.
    pub fn share<Key: AsRef<str>>(
        &self,
        keys: impl IntoIterator<Item = Key>,
        weight: impl Into<Option<u8>>,
    ) -> Result<()> {
        let keys = keys.into_iter().map(|key| key.as_ref().into()).collect();
        self.shared.with_engine(|engine, now| engine.share_work(now, self.id, keys, weight))
    }

    /// Divides keys so that at most one member works on each, even in a partition.
    ///
    /// The leader of the cluster assigns the keys, so this call needs an arbiter or voters, unless
    /// all nodes run on one machine.
    ///
    /// A [`Work`](crate::GroupEvent::Work) event reports the keys that this application gains and
    /// loses. Other members get the lost keys when this application confirms with
    /// [`reply`](Self::reply) that it has stopped working on them. If a member crashes or becomes
    /// unreachable in a cluster with an arbiter, its keys move within one lease
    /// (`leader_lease_millis`). With voters and the default lease, the keys of such a member move
    /// after 7 s, or after 10 s if it also led the cluster. Send the result of
    /// [`token`](Self::token) with each write, so that your database can reject late writes.
    ///
    /// Each call replaces the list of keys from the previous call. With an empty list, this
    /// application gives up all its keys. When the application leaves, a last
    /// [`Work`](crate::GroupEvent::Work) event removes all of its keys, and they move to other
    /// members when the application has replied to that event. Do not free or drop the group object
    /// until the work has stopped.
    ///
    /// # Errors
    /// `not_valid` if this node listens on loopback without an arbiter or voters, but has a seed
    /// (an address in `initial_hosts`) on another machine, or cannot use the store of its machine;
    /// `not_available` if no node can lead for another reason, or if each datacenter has a leader
    /// of its own; `conflict` if this application has called [`share`](Self::share) in the group;
    /// those of [`share`](Self::share).
    pub fn share_exclusively<Key: AsRef<str>>(
        &self,
        keys: impl IntoIterator<Item = Key>,
        weight: impl Into<Option<u8>>,
    ) -> Result<()> {
        let keys = keys.into_iter().map(|key| key.as_ref().into()).collect();
        self.shared.begin_use(Feature::ExclusiveKeys)?;
        self.shared
            .with_engine(|engine, now| engine.share_work_exclusively(now, self.id, keys, weight))
    }

    /// Returns a fencing token of 63 bits, for stores that already have such numbers.
    ///
    /// The result of [`token`](Self::token) is this number divided by 2048, rounded down, so do not
    /// mix the two kinds of numbers in one database. To switch a database over to
    /// [`token`](Self::token), stop all workers, divide the stored numbers by 2048, and start
    /// workers that use [`token`](Self::token).
    ///
    /// Returns `None` if this application must not work on the key at this moment.
    ///
    /// # Errors
    /// `closed`, `forked`.
    pub fn fence(&self, key: &str) -> Result<Option<u64>> {
        // The handler that stops the work after `close` may ask, and must not fail halfway.
        if self.shared.check().is_err() && self.shared.check_engine().is_ok() {
            return Ok(None);
        }
        self.shared.with_engine(|engine, now| {
            engine.note_token_use(now, self.id);
            Ok(engine.fence(now, self.id, key))
        })
    }

    /// Returns the fencing token to send with writes about a key of exclusive work.
    ///
    /// Each member that takes over the key gets a higher token than the members that worked on it
    /// before. Tokens are below 2^53, so they lose no precision in JSON, JavaScript or Redis
    /// scripts.
    ///
    /// Returns `None` if this application must not work on the key at this moment.
    ///
    /// # Errors
    /// `closed`, `forked`.
    pub fn token(&self, key: &str) -> Result<Option<u64>> {
        Ok(self.fence(key)?.map(seafoam_proto::assignment::token_of))
    }

    /// Leaves the group, without waiting.
    ///
    /// The other members stop sending to this node. Messages that they have already sent still
    /// arrive, and the group's stream of events ends when the members have confirmed that. The
    /// application can respond to each request that it has received until that request's timeout,
    /// for up to `work_timeout_millis`. [`Cluster::leave`] waits until all of these steps are
    /// complete. It is safe to leave a group more than once.
    pub fn leave(&self) {
        let _ = self.shared.with_engine(|engine, now| {
            engine.leave_group(now, self.id);
            Ok(())
        }); // this fails only if the cluster is closed
    }

    /// Leaves the group, and does not wait for a confirmation that the work has stopped, because nothing
    /// can read the events. With `has_stopped`, the exclusive keys move immediately, and otherwise when
    /// the permit expires. The keys of `serve` stay until its handler has stopped their work.
    #[doc(hidden)]
    pub fn leave_unconfirmed(&self, has_stopped: bool) {
        let is_served = self.membership.serving.get().is_some();
        let _ = self.shared.with_kept_engine(|engine, now| {
            engine.leave_group(now, self.id);
            if is_served {
                engine.keep_keys_without_waiting(now, self.id);
            } else {
                engine.end_work_wait(now, self.id, has_stopped);
                engine.abandon_keys(self.id);
            }
        }); // this fails only if the engine has stopped
    }

    /// Keeps the presence entries when the last clone is dropped. It is for languages in which the garbage
    /// collector does that. A later join of the group takes the entries over.
    #[doc(hidden)]
    #[must_use]
    pub fn garbage_collected(self) -> Self {
        self.membership.is_collected.store(true, Ordering::Relaxed);
        self
    }
}

impl Drop for Group {
    // The trait is part of the released interface. The field `membership` does the work.
    fn drop(&mut self) {}
}

impl Drop for Membership {
    fn drop(&mut self) {
        if self.shared.check_not_forked().is_ok() {
            if let Some(serving) = self.serving.get() {
                serving.abandon();
            }
            self.shared.leaving.remove_group(self.id);
            let is_served = self.serving.get().is_some();
            let _ = self.shared.with_kept_engine(|engine, now| {
                // Work that a handler has started does not end with the group's object.
                if is_served {
                    engine.leave_group(now, self.id);
                    engine.keep_keys_without_waiting(now, self.id);
                }
                // If the node stays in the group for its presence entries, the engine sends no last
                // event, so the queue must be ended here.
                if engine.release_group(now, self.id, self.is_collected.load(Ordering::Relaxed)) {
                    self.shared.inboxes.publish(self.id, GroupEvent::Closed { error: None });
                }
                if !is_served {
                    engine.abandon_keys(self.id);
                }
            }); // this fails only if the engine has stopped
        }
    }
}

impl fmt::Debug for Group {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Group").field("name", &self.name).finish_non_exhaustive()
    }
}

/// Runs a command whose results the engine reports one by one, with the ticket that `command` gets.
pub(crate) fn results_as_events(
    shared: &Handle,
    command: impl FnOnce(&mut Engine, Time, u64) -> Result<()>,
) -> Result<Events<GroupEvent>> {
    shared.check()?;
    let (ticket, queue) = shared.calls.add_queue();
    shared
        .with_engine(|engine, now| command(engine, now, ticket))
        .inspect_err(|error| shared.calls.complete(ticket, Reply::Failed(error.clone())))?;
    Ok(Events { queue, hub: Arc::clone(&shared.hub) })
}

/// Creates the event queue of a group, which reports to the engine what the application has read.
fn queue_of(id: u64, shared: &Arc<Handle>, hangs: Arc<AtomicBool>) -> Queue<GroupEvent> {
    let (expiry, shared) = (shared.expiry(), Arc::downgrade(shared));
    let on_read = move |cost, is_end| {
        let Some(shared) = shared.upgrade() else { return };
        shared.leaving.note_reader(id);
        shared.note_read_unless(&hangs, id, cost, is_end);
    };
    let queue = Queue::for_requests(Box::new(on_read), expiry);
    queue.probe(); // the engine must learn of the first read, even if that frees nothing
    queue
}

impl Shared {
    /// As [`note_read`](Self::note_read), but only frees the memory while the handlers of requests hang.
    pub(crate) fn note_read_unless(&self, hangs: &AtomicBool, id: u64, cost: usize, is_end: bool) {
        if is_end || !hangs.load(Ordering::Relaxed) {
            self.note_read(id, cost, is_end);
        } else {
            self.feed(|engine, _| engine.group_dropped(id, cost));
        }
    }

    /// Reports that the application has looked for events of a group, and has freed this much memory.
    pub(crate) fn note_read(&self, id: u64, cost: usize, is_end: bool) {
        // The usual read takes the cheaper path. The last one can complete a leave, whose outputs
        // only `feed` delivers.
        if !is_end {
            self.feed_frames(|path| path.note_read(id, cost));
            return;
        }
        self.feed(|engine, now| {
            engine.group_alive(now, id);
            engine.group_read(id, cost);
            engine.group_read_to_end(now, id);
        });
    }
}
