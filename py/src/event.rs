//! The Python classes of events, one for each kind.

use std::collections::BTreeMap;
use std::sync::Arc;

use pyo3::exceptions::PyRuntimeError;
use pyo3::prelude::*;
use seafoam::{
    AnyEvent, AnyEventKind, Event, GroupEvent, LinkDirection, NodeStatus, ValidityBasis,
    ValidityState,
};

use crate::headers::to_dict;
use crate::held::Held;
use crate::node::{Node, texts};
use crate::record::record;
use crate::words::{Word, exception};

/// An object of one of the classes of this module.
pub(crate) type EventObject = Py<PyAny>;

/// Declares the class of one kind of event, whose fields are read from the parts of that variant.
macro_rules! event {
    (
        $events:ident ($inner:ty)
        $(#[$meta:meta])*
        $class:ident: $kind:ident $parts:tt => {
            $($(#[$about:meta])* $field:ident: $type:ty = $value:expr;)*
        }
        $(+ { $($methods:tt)* })?
    ) => {
        record! {
            $(#[$meta])*
            #[derive(PartialEq)]
            $class($inner) |this| {
                $($(#[$about])* $field: $type = {
                    #[allow(unused_variables)]
                    let $events::$kind $parts = &**this else { return Err(of_another_kind()) };
                    $value
                };)*
            } + {
                /// Kind of the event: an `EventKind`.
                #[getter]
                fn kind(&self) -> Word<AnyEventKind> {
                    Word(AnyEventKind::$kind)
                }

                $($($methods)*)?
            }
        }
    };
}

/// Declares one class for each kind of event, and the functions that depend on all of them. The
/// second block has the kinds that only groups have, or that have more fields there.
macro_rules! events {
    ({$(
        $(#[$meta:meta])*
        $class:ident: $kind:ident $parts:tt => $fields:tt $(+ $methods:tt)?
    )*} {$(
        $(#[$group_meta:meta])*
        $group_class:ident: $group_kind:ident $group_parts:tt => $group_fields:tt $(+ $group_methods:tt)?
    )*}) => {
        $(event! {
            Event (Held)
            $(#[$meta])*
            $class: $kind $parts => $fields $(+ $methods)?
        })*

        $(event! {
            GroupEvent (Arc<GroupEvent>)
            $(#[$group_meta])*
            $group_class: $group_kind $group_parts => $group_fields $(+ $group_methods)?
        })*

        /// Creates the Python object of an event of the cluster. The payload is copied only when the
        /// program reads it.
        pub(crate) fn of_cluster(py: Python<'_>, event: Arc<Event>) -> PyResult<EventObject> {
            let as_in_group = match &*event {
                $(Event::$kind { .. } => return Ok(Py::new(py, $class(Held::new(event)))?.into_any()),)*
                Event::Message { sender, bytes } => {
                    GroupEvent::Message { sender: Arc::clone(sender), bytes: Arc::clone(bytes).into() }
                }
                Event::Lagged { missed } => GroupEvent::Lagged { missed: *missed, sender: None },
            };
            of_group(py, Arc::new(as_in_group))
        }

        /// Creates the Python object of an event of a group.
        pub(crate) fn of_group(py: Python<'_>, event: Arc<GroupEvent>) -> PyResult<EventObject> {
            match &*event {
                GroupEvent::Closed { error } => {
                    of_cluster(py, Arc::new(Event::Closed { error: error.clone() }))
                }
                $(GroupEvent::$group_kind { .. } => {
                    Ok(Py::new(py, $group_class(event))?.into_any())
                })*
                _ => Err(of_another_kind()),
            }
        }

        pub(crate) fn add_classes(module: &Bound<'_, PyModule>) -> PyResult<()> {
            $(module.add_class::<$class>()?;)*
            $(module.add_class::<$group_class>()?;)*
            Ok(())
        }
    };
}

/// Creates the Python object of an event.
pub(crate) fn to_python(py: Python<'_>, event: AnyEvent) -> PyResult<EventObject> {
    match event {
        AnyEvent::Cluster(event) => of_cluster(py, event),
        AnyEvent::Group(event) => of_group(py, event),
    }
}

/// An exception of the package.
type SeafoamError = Py<PyAny>;

fn exception_of(py: Python<'_>, error: Option<&seafoam::Error>) -> PyResult<Option<SeafoamError>> {
    error.map(|error| exception(py, error).map(Bound::unbind)).transpose()
}

/// Returns an error that cannot occur, because only [`to_python`] creates these classes, each from
/// its own kind.
fn of_another_kind() -> PyErr {
    PyRuntimeError::new_err("the event is of another kind than its class")
}

events! {{
    /// A node's status changed.
    StatusEvent: Status { node, status, previous, source } => {
        /// The node right after the change.
        node: Node = Node::of(node);
        /// New status: a `NodeStatus`.
        status: Word<NodeStatus> = Word(*status);
        /// Previous status that this subscription reported: a `NodeStatus`.
        previous: Word<NodeStatus> = Word(*previous);
        /// Name of the member that first reported the new status.
        source: &str = source;
    }

    /// Another member sent a broadcast.
    BroadcastEvent: Broadcast { origin, index, label, bytes } => {
        /// The node that sent the broadcast.
        origin: Node = Node::of(origin);
        /// Number of the broadcast, which increases with each broadcast of the sending process.
        index: u32 = *index;
        /// Label of the broadcast, `ip:port:index`, as `broadcast` returned it to the sender.
        label: &str = label;
        /// The payload. Each access copies it.
        bytes: &[u8] = bytes;
    }

    /// A leader was elected, or the leader was lost.
    LeaderEvent: Leader { leader, term, scope } => {
        /// The leader, or None if it was lost.
        leader: Option<Node> = leader.as_ref().map(Node::of);
        /// Fencing token. The term of each new period of leadership is higher than all terms before
        /// it.
        term: u64 = *term;
        /// Datacenter of the leader, or None if it leads the whole cluster.
        scope: Option<u8> = *scope;
    }

    /// This side of a partition gained or lost its quorum of the voters.
    ValidityEvent: Validity { validity } => {
        /// State of the quorum: a `ValidityState`.
        state: Word<ValidityState> = Word(validity.state);
        /// Origin of the list of voters: a `ValidityBasis`.
        basis: Word<ValidityBasis> = Word(validity.basis);
        /// Names of the voters that this side includes.
        seen: Vec<String> = texts(&validity.seen);
        /// Number of voters that form a quorum.
        needed: u32 = validity.needed;
        /// Names of the voters that are missing.
        missing: Vec<String> = texts(&validity.missing);
    }

    /// The tags, the address or the datacenter of a node changed.
    NodeEvent: Node { node } => {
        /// The node after the change.
        node: Node = Node::of(node);
    }

    /// Another running process uses the name of a node.
    ConflictEvent: Conflict { node, other_address } => {
        /// The node with this name that this process knows.
        node: Node = Node::of(node);
        /// Address of the other process, `ip:port`.
        other_address: &str = other_address;
    }

    /// A link works in one direction only, or in both directions again.
    LinkEvent: Link { node, direction } => {
        /// The node at the other end.
        node: Node = Node::of(node);
        /// Direction in which the link works, as seen from this node: a `LinkDirection`.
        direction: Word<LinkDirection> = Word(*direction);
    }

    /// Members that were dead have returned together, because a partition healed.
    MergedEvent: Merged { members } => {
        /// Number of members that returned.
        members: u32 = *members;
    }

    /// All members of a datacenter stopped responding, or one of them responds again.
    DatacenterEvent: Datacenter { number, lost } => {
        /// Number of the datacenter, 0 to 254.
        number: u8 = *number;
        /// True if the datacenter was lost, False if it returned.
        lost: bool = *lost;
    }

    /// The cluster was closed. No event follows.
    ClosedEvent: Closed { error } => {
        /// Reason (`code: message`) if the cluster closed by itself, or None.
        error: Option<String> = error.as_ref().map(ToString::to_string);
    } + {
        /// The same reason as an exception, or None.
        #[getter]
        fn failure(&self, py: Python<'_>) -> PyResult<Option<SeafoamError>> {
            let Event::Closed { error } = &*self.0 else { return Err(of_another_kind()) };
            exception_of(py, error.as_deref())
        }
    }
} {
    /// Another member sent a message to this node.
    MessageEvent: Message { sender, bytes } => {
        /// The node that sent the message.
        sender: Node = Node::of(sender);
        /// The payload. Each access copies it.
        bytes: &[u8] = bytes;
        /// The headers, which only a message in a group can have.
        headers: BTreeMap<&str, &str> = to_dict(bytes.headers());
    }

    /// Events are missing: the reader was too slow, or this node was cut off.
    LaggedEvent: Lagged { missed, sender } => {
        /// Number of lost events since the last one that was read, or 0 if it is unknown because the
        /// node was cut off and has missed broadcasts.
        missed: u64 = *missed;
        /// In a group, the only member whose messages are missing. None if that is not known.
        sender: Option<Node> = sender.as_ref().map(Node::of);
    }

    /// A member joined or left a group.
    MemberEvent: Member { node, joined } => {
        /// The member of the group.
        node: Node = Node::of(node);
        /// True if the member joined the group, False if it left or died.
        joined: bool = *joined;
    }

    /// Another member of a group asks for an answer.
    RequestEvent: Request { sender, id, bytes } => {
        /// The node that sent the request.
        sender: Node = Node::of(sender);
        /// Id of the request, for `reply` and `refuse`.
        id: u64 = *id;
        /// The payload. Each access copies it.
        bytes: &[u8] = bytes;
        /// The headers.
        headers: BTreeMap<&str, &str> = to_dict(bytes.headers());
    }

    /// A member of a group answered a request, or cannot.
    AnswerEvent: Answer { node, bytes, error } => {
        /// The member of the group.
        node: Node = Node::of(node);
        /// The answer; empty if there is an error. Each access copies it.
        bytes: &[u8] = bytes;
        /// Reason (`code: message`) if there is no answer, or None.
        error: Option<String> = error.as_ref().map(ToString::to_string);
        /// The headers.
        headers: BTreeMap<&str, &str> = to_dict(bytes.headers());
    } + {
        /// The same reason as an exception, or None.
        #[getter]
        fn failure(&self, py: Python<'_>) -> PyResult<Option<SeafoamError>> {
            let GroupEvent::Answer { error, .. } = &*self.0 else { return Err(of_another_kind()) };
            exception_of(py, error.as_deref())
        }
    }

    /// A group exchanges the state of its members.
    StateEvent: State { node, id, wanted, bytes } => {
        /// The member whose state this is, or None if there is nothing to merge.
        node: Option<Node> = node.as_ref().map(Node::of);
        /// Id of the exchange, for `reply`.
        id: u64 = *id;
        /// Whether the reply must contain the state of this program.
        wanted: bool = *wanted;
        /// The state of the member. Each access copies it.
        bytes: &[u8] = bytes;
    }

    /// The work of a group was divided again.
    WorkEvent: Work { id, added, removed } => {
        /// Number that rises with each event. `reply` takes it to confirm the end of exclusive work.
        id: u64 = *id;
        /// Keys on which this program works from now on.
        added: Vec<String> = texts(added);
        /// Keys on which this program no longer works.
        removed: Vec<String> = texts(removed);
    }

    /// Another member sent a message to a subject to which this one has subscribed.
    SubjectMessageEvent: SubjectMessage { sender, subject, bytes } => {
        /// The node that sent the message.
        sender: Node = Node::of(sender);
        /// The subject to which it was sent.
        subject: &str = subject;
        /// The payload. Each access copies it.
        bytes: &[u8] = bytes;
        /// The headers.
        headers: BTreeMap<&str, &str> = to_dict(bytes.headers());
    }

    /// Another member sent a request to a subject, and this subscriber was chosen to respond.
    SubjectRequestEvent: SubjectRequest { sender, id, subject, bytes } => {
        /// The node that sent the request.
        sender: Node = Node::of(sender);
        /// Id of the request, for `reply` and `refuse`.
        id: u64 = *id;
        /// The subject to which it was sent.
        subject: &str = subject;
        /// The payload. Each access copies it.
        bytes: &[u8] = bytes;
        /// The headers.
        headers: BTreeMap<&str, &str> = to_dict(bytes.headers());
    }

    /// A watched presence entry has appeared, changed or vanished.
    PresenceEvent: Presence { node, subject, key, value, joined } => {
        /// The member that announced the entry.
        node: Node = Node::of(node);
        /// The subject of the entry.
        subject: &str = subject;
        /// The key of the entry.
        key: &str = key;
        /// The last value of the entry. Each access copies it.
        value: &[u8] = value;
        /// True if the entry is new or has a new value, False if it has vanished.
        joined: bool = *joined;
    }
}}
