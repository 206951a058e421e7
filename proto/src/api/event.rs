//! Events that a cluster reports to the program.

use std::sync::Arc;

use super::error::Error;
use super::field::{Field, FlatEvent, FlatText, listed};
use super::headers::{Headers, Payload};
use super::label::Label;
use super::node::{Node, NodeStatus};
use super::validity::Validity;
use super::words::words;

/// Declares all kinds of events, one row for each:
///
/// ```text
/// /// Documentation of the variant.
/// Variant = number, "word", "documentation of the kind" { field: Type, ... } state of field;
/// ```
///
/// Everything else follows from the row: the manifest, the bytes that Go and Node read, and what a
/// subscription does with the event. A type of a field needs a row in `field.rs`.
///
/// `state of field` marks an event that describes the present: a slow reader needs only the newest
/// one for each value of the field.
///
/// Rust programs match the kinds of [`Event`] without a `_` arm, so it gets no new ones. The kinds
/// that only groups have are in [`GroupEvent`], with those that both have.
macro_rules! events {
    (
        $(#[$about_kinds:meta])* $kinds:ident;
        $(#[$about_all:meta])* $all:ident;
        $(#[$about_events:meta])* $events:ident {
            $(
                $(#[$about:meta])*
                $kind:ident = $number:literal, $word:literal, $doc:literal
                { $($field:ident: $type:ty),* $(,)? } $(state of $subject:ident)?;
            )*
        }
        $(#[$about_group_events:meta])* $group_events:ident shares {
            $(
                $(#[$shared_about:meta])*
                $shared:ident { $($shared_field:ident: $shared_type:ty),* $(,)? };
            )*
        } and has {
            $(
                $(#[$group_about:meta])*
                $group_kind:ident = $group_number:literal, $group_word:literal, $group_doc:literal
                { $($group_field:ident: $group_type:ty),* $(,)? } $(state of $group_subject:ident)?;
            )*
        }
    ) => {
        words! {
            $(#[$about_kinds])*
            $kinds { $($kind = $number, $word, $doc;)* }
        }

        words! {
            $(#[$about_all])*
            $all {
                $($kind = $number, $word, $doc;)*
                $($group_kind = $group_number, $group_word, $group_doc;)*
            }
        }

        event_type! {
            $(#[$about_events])* $events of $kinds;
            $($(#[$about])* $kind { $($field: $type),* } $(state of $subject)?;)*
        }

        event_type! {
            $(#[$about_group_events])* $group_events of $all;
            $($(#[$shared_about])* $shared { $($shared_field: $shared_type),* };)*
            $(
                $(#[$group_about])*
                $group_kind { $($group_field: $group_type),* } $(state of $group_subject)?;
            )*
        }

        /// Lists the fields of each event kind, as name and type, for all languages.
        #[doc(hidden)]
        pub const EVENT_FIELDS: &[($all, &[(&str, &str)])] = &[
            $(($all::$kind, fields_of!($($field: $type),*)),)*
            $(($all::$group_kind, fields_of!($($group_field: $group_type),*)),)*
        ];
    };
}

macro_rules! fields_of {
    ($($field:ident: $type:ty),*) => {
        listed(
            &[$((stringify!($field), <$type as Field>::SHAPE)),*],
            &[$(<$type as Field>::PARTS),*],
        )
    };
}

/// Declares an enum of events, with the functions that depend on the fields of each kind.
macro_rules! event_type {
    (
        $(#[$about_events:meta])* $events:ident of $kinds:ident;
        $(
            $(#[$about:meta])*
            $kind:ident { $($field:ident: $type:ty),* } $(state of $subject:ident)?;
        )*
    ) => {
        $(#[$about_events])*
        pub enum $events {
            $($(#[$about])* $kind { $($field: $type),* },)*
        }

        impl $events {
            /// Returns the kind of the event.
            #[must_use]
            pub const fn kind(&self) -> $kinds {
                match self {
                    $(Self::$kind { .. } => $kinds::$kind,)*
                }
            }

            /// Returns the node that the event is about: its node, origin, sender or leader.
            #[must_use]
            pub fn node(&self) -> Option<&Arc<Node>> {
                self.flat().node
            }

            /// Returns the payload of the event, if this kind has one.
            #[must_use]
            pub fn payload(&self) -> Option<&[u8]> {
                let Some(FlatText::Bytes(payload)) = self.flat().bytes else { return None };
                Some(payload)
            }

            /// Returns the event in the form that all kinds share.
            #[must_use]
            #[inline]
            pub fn flat(&self) -> FlatEvent<'_> {
                let mut flat = FlatEvent::default();
                match self {
                    $(Self::$kind { $($field),* } => { $($field.flatten(&mut flat);)* })*
                }
                flat
            }

            /// Returns the key of an event that describes the present. A later event with an equal key
            /// replaces this one if readers are slow.
            #[must_use]
            #[allow(unused_variables)] // the subject is the only field that is used
            pub fn state_key(&self) -> Option<StateKey> {
                match self {
                    $(Self::$kind { $($field),* } => {
                        let key: Option<StateKey> = None;
                        $(let key = Some(($kinds::$kind.number(), Subject::from($subject)));)?
                        key
                    })*
                }
            }
        }
    };
}

events! {
    /// Kind of an [`Event`].
    EventKind;

    /// Kind of an [`Event`] or of a [`GroupEvent`]: the kinds that the other languages have.
    #[doc(hidden)]
    AnyEventKind;

    /// An event of the cluster.
    ///
    /// Events about the same node arrive in the order in which this node learned of them.
    #[derive(Clone, PartialEq, Debug)]
    #[allow(missing_docs)] // the variants describe their fields
    Event {
        /// The status of `node` changed from `previous` to `status`. `source` is the name of the
        /// member that first reported the new status.
        Status = 1, "status", "A node's status changed."
            { node: Arc<Node>, status: NodeStatus, previous: NodeStatus, source: Arc<str> }
            state of node;

        /// Another member sent a broadcast. `label` is `ip:port:index` of the origin and identifies
        /// the broadcast until the origin restarts.
        Broadcast = 2, "broadcast", "Another member sent a broadcast."
            { origin: Arc<Node>, index: u32, label: Label, bytes: Arc<[u8]> };

        /// Another member sent a message to this node.
        Message = 3, "message", "Another member sent a message to this node."
            { sender: Arc<Node>, bytes: Arc<[u8]> };

        /// A leader was elected (`leader` is its node), or the leader was lost (`leader` is
        /// `None`). `scope` is the datacenter of the leader, or `None` if it leads the whole
        /// cluster.
        Leader = 4, "leader", "A leader was elected, or the leader was lost."
            { leader: Option<Arc<Node>>, term: u64, scope: Option<u8> } state of scope;

        /// This side of a partition gained or lost its quorum of the voters.
        Validity = 5, "validity", "The cluster gained or lost its quorum."
            { validity: Arc<Validity> } state of validity;

        /// The tags, the address or the datacenter of `node` changed.
        Node = 6, "node", "A node's tags, metadata, address or datacenter changed."
            { node: Arc<Node> } state of node;

        /// Another running process, at `other_address`, uses the name of `node`.
        Conflict = 7, "conflict", "Two running nodes use the same name."
            { node: Arc<Node>, other_address: Arc<str> };

        /// The link to `node`, which is alive, works only in `direction`, or in both directions
        /// again.
        Link = 8, "link", "A link works in one direction only, or in both again."
            { node: Arc<Node>, direction: LinkDirection };

        /// Members that were dead have returned together, because a partition healed. `members` is
        /// their number.
        Merged = 9, "merged", "Members that were dead have returned together: a partition healed."
            { members: u32 };

        /// All members of datacenter `number` (0 to 254) stopped responding, or one of them
        /// responds again. The event arrives once, before the status events of the members. A
        /// datacenter with a single member causes only the status event.
        Datacenter = 10, "datacenter", "A whole datacenter was lost or has returned."
            { number: u8, lost: bool } state of number;

        /// This application has lost events and should read again what it derives from them, such as a
        /// cache. The subscription dropped `missed` events, because they were not read in time, or
        /// this node has missed that many broadcasts. 0 means that the number is unknown: this node
        /// was cut off or paused for longer than other members keep broadcasts, or was on one side
        /// of a partition. Only subscriptions to broadcasts learn of missed ones.
        Lagged = 11, "lagged", "Events are missing: the reader was too slow, or this node was cut off."
            { missed: u64 };

        /// The cluster is closed, and no event follows. `error` is the reason if the application did
        /// not close it.
        Closed = 12, "closed", "The cluster was closed. No event follows."
            { error: Option<Arc<Error>> };
    }

    /// An event of a group.
    ///
    /// Match the kinds that you need and ignore all others: later versions may add some.
    #[derive(Clone, PartialEq, Debug)]
    #[allow(missing_docs)] // the variants describe their fields
    #[non_exhaustive]
    GroupEvent shares {
        /// Another member sent a message to the group or to this member.
        Message { sender: Arc<Node>, bytes: Payload };

        /// This application missed `missed` messages of the group, because it did not read for too long
        /// or was cut off. 0: an unknown number. With a `sender`, only messages of that member are missing.
        Lagged { missed: u64, sender: Option<Arc<Node>> };

        /// The application left the group, or the cluster is closed. No event follows. `error` is the
        /// reason if the application did neither.
        Closed { error: Option<Arc<Error>> };
    } and has {
        /// `node` joined the group (`joined`), or left it or died.
        Member = 13, "member", "A member joined or left a group."
            { node: Arc<Node>, joined: bool } state of node;

        /// Another member sent a request. Reply to it with its `id`.
        Request = 14, "request", "Another member of a group sent a request."
            { sender: Arc<Node>, id: u64, bytes: Payload };

        /// The response of `node` to a request of this application. With an `error`, there is none.
        Answer = 15, "answer", "A member of a group responded to a request, or cannot."
            { node: Arc<Node>, bytes: Payload, error: Option<Arc<Error>> };

        /// Merge `bytes`, the state of `node`, and reply with the `id`: with the state of this
        /// application if it is `wanted`, and otherwise with nothing. Without a `node` there is nothing
        /// to merge. Only groups that share state report this.
        State = 16, "state", "A group exchanges the state of its members."
            { node: Option<Arc<Node>>, id: u64, wanted: bool, bytes: Arc<[u8]> };

        /// In a group that shares work, this application works on the `added` keys from now on, and no
        /// longer on the `removed` ones. `id` rises with each event.
        Work = 17, "work", "The work of a group was divided again."
            { id: u64, added: Arc<[Arc<str>]>, removed: Arc<[Arc<str>]> };

        /// Another member sent a message to a subject to which this application has subscribed.
        SubjectMessage = 18, "subject_message", "Another member of a group sent a message to a subject."
            { sender: Arc<Node>, subject: Arc<str>, bytes: Payload };

        /// Another member sent a request to such a subject. Reply to it with its `id`.
        SubjectRequest = 19, "subject_request", "Another member of a group sent a request to a subject."
            { sender: Arc<Node>, id: u64, subject: Arc<str>, bytes: Payload };

        /// A watched presence entry of `node` is new or has a new value (`joined`), or it is gone and `value`
        /// is its last one.
        Presence = 20, "presence", "A watched presence entry was added, changed or removed."
            { node: Arc<Node>, subject: Arc<str>, key: Arc<str>, value: Arc<[u8]>, joined: bool };
    }
}

impl GroupEvent {
    /// Returns the headers of a message, a request or an answer. Other kinds have none.
    #[must_use]
    pub const fn headers(&self) -> &Headers {
        static NONE: Headers = Headers::NONE;
        let (Self::Message { bytes, .. }
        | Self::Request { bytes, .. }
        | Self::Answer { bytes, .. }
        | Self::SubjectMessage { bytes, .. }
        | Self::SubjectRequest { bytes, .. }) = self
        else {
            return &NONE;
        };
        bytes.headers()
    }

    /// Returns the length of the payload and the headers. The engine and the queues must count the same.
    #[doc(hidden)]
    #[must_use]
    pub fn size(&self) -> usize {
        self.payload().map_or(0, <[u8]>::len) + self.headers().as_text().len()
    }
}

words! {
    /// Direction in which a link works, as seen from this node.
    LinkDirection {
        Inbound = 1, "inbound", "This node receives the other node's packets, but not the reverse.";
        Outbound = 2, "outbound", "The other node receives this node's packets, but not the reverse.";
        Both = 3, "both", "The link works in both directions again.";
    }
}

/// What an event about the present describes: the number of its kind, and whose state it is.
pub type StateKey = (u8, Subject);

/// The owner of a state.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Subject {
    /// The whole cluster.
    Cluster,
    /// The node with this name.
    Node(Arc<str>),
    /// The datacenter with this number.
    Datacenter(u8),
}

impl From<&Arc<Node>> for Subject {
    fn from(node: &Arc<Node>) -> Self {
        Self::Node(Arc::clone(&node.name))
    }
}

impl From<&u8> for Subject {
    fn from(datacenter: &u8) -> Self {
        Self::Datacenter(*datacenter)
    }
}

/// The scope of a leader.
impl From<&Option<u8>> for Subject {
    fn from(scope: &Option<u8>) -> Self {
        scope.map_or(Self::Cluster, Self::Datacenter)
    }
}

impl From<&Arc<Validity>> for Subject {
    fn from(_: &Arc<Validity>) -> Self {
        Self::Cluster
    }
}

/// A set of event kinds, which selects the events of a subscription.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct EventKinds(u32);

impl EventKinds {
    /// All kinds, including those that later versions add.
    pub const ALL: Self = Self(u32::MAX);
    /// A bit that no kind has.
    const SELECTS_LAGGED: u32 = 1 << 31;

    /// Creates a set of these kinds. It always includes [`EventKind::Lagged`] and
    /// [`EventKind::Closed`], so that a reader notices lost events and the end of the subscription.
    #[must_use]
    pub fn of(kinds: &[EventKind]) -> Self {
        Self::with_bits(kinds.iter().fold(0, |bits, kind| bits | Self::bit(*kind)))
    }

    /// Creates a set from a bit mask, in which bit n selects the kind with number n. 0 selects all
    /// kinds.
    #[must_use]
    pub fn from_bits(bits: u32) -> Self {
        if bits == 0 { Self::ALL } else { Self::with_bits(bits) }
    }

    /// Adds `lagged` and `closed`, which every reader gets, and remembers whether `lagged` was
    /// selected.
    const fn with_bits(bits: u32) -> Self {
        let lagged = Self::bit(EventKind::Lagged);
        let selected = if bits & lagged == 0 { 0 } else { Self::SELECTS_LAGGED };
        Self((bits & !Self::SELECTS_LAGGED) | selected | lagged | Self::bit(EventKind::Closed))
    }

    /// Returns whether [`EventKind::Lagged`] was selected, by its name or with all kinds. Only such a
    /// listener gets `lagged` when the node or another callback loses events.
    #[must_use]
    pub const fn selects_lagged(self) -> bool {
        self.0 & Self::SELECTS_LAGGED != 0
    }

    /// Returns the union of both sets.
    #[must_use]
    pub const fn and(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }

    /// Returns whether the set contains `kind`.
    #[must_use]
    pub fn contains(self, kind: EventKind) -> bool {
        self.0 & Self::bit(kind) != 0
    }

    const fn bit(kind: EventKind) -> u32 {
        1 << kind.number()
    }
}

impl Default for EventKinds {
    fn default() -> Self {
        Self::ALL
    }
}
