//! Events as handles, with one function for each field.

use std::ffi::{CStr, CString, c_int};
use std::sync::{Arc, OnceLock};

use seafoam_core::batch::Flat;
use seafoam_core::{AnyEvent, Error, Event, GroupEvent, Node};

use crate::abi::{MaybeOut, c_string, c_strings, lend, lend_bytes};
use crate::error::seafoam_error;
use crate::leadership::seafoam_validity;
use crate::node::seafoam_node;
use crate::words::{seafoam_direction, seafoam_kind, seafoam_status};

/// An event of the cluster. It never changes and can be read from any thread. A function for a
/// field that this kind of event does not have returns NULL, 0, false or -1.
pub struct seafoam_event {
    /// Boxed, so that an event whose fields are not read stays small. Declared before `event`, so
    /// that it is dropped first.
    views: OnceLock<Box<Views>>,
    event: Held,
}

/// Values that C borrows from an event, created on first use. No two fields of a kind use the same
/// view.
#[derive(Default)]
struct Views {
    node: OnceLock<seafoam_node>,
    text: OnceLock<CString>,
    key: OnceLock<CString>,
    validity: OnceLock<seafoam_validity>,
    error: OnceLock<seafoam_error>,
    keys: OnceLock<Keys>,
}

/// The keys that a work event adds and removes.
struct Keys {
    added: Vec<CString>,
    removed: Vec<CString>,
}

/// Subscriptions share an event with other subscriptions. A callback borrows its event during the
/// call.
enum Held {
    Shared(AnyEvent),
    Lent(&'static Event),
}

/// A borrowed event of the cluster or of a group, however the handle holds it.
#[derive(Clone, Copy)]
enum EventRef<'event> {
    Cluster(&'event Event),
    Group(&'event GroupEvent),
}

impl seafoam_event {
    pub(crate) const fn shared(event: AnyEvent) -> Self {
        Self { views: OnceLock::new(), event: Held::Shared(event) }
    }

    pub(crate) fn owned(event: GroupEvent) -> Self {
        Self::shared(Arc::new(event).into())
    }

    /// # Safety
    /// The handle must be dropped before the event.
    pub(crate) unsafe fn lent(event: &Event) -> Self {
        // SAFETY: the caller's contract.
        Self { views: OnceLock::new(), event: Held::Lent(unsafe { lend(event) }) }
    }

    /// Returns the event if it is shared. Values that C borrowed from this handle are freed.
    pub(crate) fn into_shared(self) -> Option<AnyEvent> {
        let Self { views, event } = self;
        drop(views);
        match event {
            Held::Shared(event) => Some(event),
            Held::Lent(_) => None,
        }
    }

    fn read(&self) -> EventRef<'_> {
        match &self.event {
            Held::Shared(AnyEvent::Cluster(event)) => EventRef::Cluster(event),
            Held::Shared(AnyEvent::Group(event)) => EventRef::Group(event),
            Held::Lent(event) => EventRef::Cluster(event),
        }
    }

    /// Returns the event if it is one of the cluster.
    fn cluster(&self) -> Option<&Event> {
        let EventRef::Cluster(event) = self.read() else { return None };
        Some(event)
    }

    /// Returns the event if it is one of a group.
    fn group(&self) -> Option<&GroupEvent> {
        let EventRef::Group(event) = self.read() else { return None };
        Some(event)
    }

    fn views(&self) -> &Views {
        self.views.get_or_init(Box::default)
    }

    /// Returns the node that `pick` selects from the event.
    fn node(
        &self,
        pick: for<'event> fn(EventRef<'event>) -> Option<&'event Arc<Node>>,
    ) -> Option<&seafoam_node> {
        let picked = pick(self.read())?;
        // SAFETY: the views are dropped before the event.
        Some(self.views().node.get_or_init(|| unsafe { seafoam_node::lent(picked) }))
    }

    /// Returns the view of the event's one text field.
    fn text(&self, field: &str) -> &CStr {
        self.views().text.get_or_init(|| c_string(field))
    }

    /// Returns a name or a value of the headers, which alternate.
    fn header_text(&self, index: usize) -> Option<&CStr> {
        let all = self.group()?.headers().as_text();
        CStr::from_bytes_with_nul(all.split_inclusive('\0').nth(index)?.as_bytes()).ok()
    }

    /// Returns the keys if this is a work event.
    fn keys(&self) -> Option<&Keys> {
        let GroupEvent::Work { added, removed, .. } = self.group()? else { return None };
        let convert = || Keys { added: c_strings(added), removed: c_strings(removed) };
        Some(self.views().keys.get_or_init(convert))
    }
}

/// Returns the kind of an event (`SEAFOAM_EVENT_...`), or -1 for NULL. Ignore kinds that you do not
/// know, because later versions may add some.
///
/// Threads: any.
pub(crate) fn seafoam_event_kind(event: &seafoam_event) -> seafoam_kind {
    match event.read() {
        EventRef::Cluster(event) => event.kind_number().into(),
        EventRef::Group(event) => event.kind_number().into(),
    }
}

/// Returns the node of a status, node, conflict, link, member, answer, state or presence event.
/// Returns NULL for other kinds, and if a state event has none.
///
/// Ownership: borrowed, valid as long as `event`.
/// Threads: any.
pub(crate) fn seafoam_event_node(event: &seafoam_event) -> Option<&seafoam_node> {
    event.node(|event| match event {
        EventRef::Cluster(
            Event::Status { node, .. }
            | Event::Node { node }
            | Event::Conflict { node, .. }
            | Event::Link { node, .. },
        )
        | EventRef::Group(
            GroupEvent::Member { node, .. }
            | GroupEvent::Answer { node, .. }
            | GroupEvent::Presence { node, .. },
        ) => Some(node),
        EventRef::Group(GroupEvent::State { node, .. }) => node.as_ref(),
        EventRef::Cluster(_) | EventRef::Group(_) => None,
    })
}

/// Returns the new status in a status event (`SEAFOAM_STATUS_...`), or -1 for other kinds.
///
/// Threads: any.
pub(crate) fn seafoam_event_status(event: &seafoam_event) -> Option<seafoam_status> {
    let Event::Status { status, .. } = event.cluster()? else { return None };
    Some(status.number().into())
}

/// Returns the previous status in a status event (`SEAFOAM_STATUS_...`), or -1 for other kinds.
///
/// Threads: any.
pub(crate) fn seafoam_event_previous(event: &seafoam_event) -> Option<seafoam_status> {
    let Event::Status { previous, .. } = event.cluster()? else { return None };
    Some(previous.number().into())
}

/// Returns the name of the member that first reported the new status in a status event, or NULL for
/// other kinds.
///
/// Ownership: borrowed, valid as long as `event`.
/// Threads: any.
pub(crate) fn seafoam_event_source(event: &seafoam_event) -> Option<&CStr> {
    let Event::Status { source, .. } = event.cluster()? else { return None };
    Some(event.text(source))
}

/// Returns the node that sent a broadcast, or NULL for other kinds.
///
/// Ownership: borrowed, valid as long as `event`.
/// Threads: any.
pub(crate) fn seafoam_event_origin(event: &seafoam_event) -> Option<&seafoam_node> {
    event.node(|event| {
        let EventRef::Cluster(Event::Broadcast { origin, .. }) = event else { return None };
        Some(origin)
    })
}

/// Returns the index of a broadcast, or 0 for other kinds. Each node numbers its broadcasts in the
/// order in which it sends them, and starts again when it restarts.
///
/// Threads: any.
pub(crate) fn seafoam_event_index(event: &seafoam_event) -> Option<u32> {
    let Event::Broadcast { index, .. } = event.cluster()? else { return None };
    Some(*index)
}

/// Returns the label of a broadcast, `ip:port:index`, or NULL for other kinds. The label is unique
/// until the sender restarts.
///
/// Ownership: borrowed, valid as long as `event`.
/// Threads: any.
pub(crate) fn seafoam_event_label(event: &seafoam_event) -> Option<&CStr> {
    let Event::Broadcast { label, .. } = event.cluster()? else { return None };
    Some(event.text(label))
}

/// Returns the payload of a broadcast, message, request, answer or state, and stores its size in
/// `*length`. There is no NUL after the payload. Returns NULL and a length of 0 for other kinds. The
/// result for an empty payload is not NULL.
///
/// Ownership: borrowed, valid as long as `event`. `length` can be NULL.
/// Threads: any.
pub(crate) fn seafoam_event_bytes(
    event: &seafoam_event,
    length: MaybeOut<usize>,
) -> Option<*const u8> {
    match event.read() {
        EventRef::Cluster(Event::Broadcast { bytes, .. } | Event::Message { bytes, .. })
        | EventRef::Group(GroupEvent::State { bytes, .. }) => Some(lend_bytes(bytes, length)),
        EventRef::Group(
            GroupEvent::Message { bytes, .. }
            | GroupEvent::Request { bytes, .. }
            | GroupEvent::SubjectMessage { bytes, .. }
            | GroupEvent::SubjectRequest { bytes, .. }
            | GroupEvent::Answer { bytes, .. },
        ) => Some(lend_bytes(bytes, length)),
        EventRef::Cluster(_) | EventRef::Group(_) => None,
    }
}

/// Returns the value of the header with this name, or NULL if the event has none. Messages, requests and
/// answers in a group can have headers.
///
/// Ownership: borrowed, valid as long as `event`.
/// Threads: any.
pub(crate) fn seafoam_event_header<'a>(event: &'a seafoam_event, name: &str) -> Option<&'a CStr> {
    let mut headers = event.group()?.headers().iter();
    seafoam_event_header_value(event, headers.position(|(own, _)| own == name)?)
}

/// Returns the number of headers of an event.
///
/// Threads: any.
pub(crate) fn seafoam_event_headers_length(event: &seafoam_event) -> usize {
    event.group().map_or(0, |event| event.headers().iter().count())
}

/// Returns the name of a header by its index, which starts at 0. Returns NULL after the last one.
///
/// Ownership: borrowed, valid as long as `event`.
/// Threads: any.
pub(crate) fn seafoam_event_header_name(event: &seafoam_event, index: usize) -> Option<&CStr> {
    event.header_text(index.checked_mul(2)?)
}

/// Returns the value of a header by its index, as `seafoam_event_header_name` returns its name.
///
/// Ownership: borrowed, valid as long as `event`.
/// Threads: any.
pub(crate) fn seafoam_event_header_value(event: &seafoam_event, index: usize) -> Option<&CStr> {
    event.header_text(index.checked_mul(2)? + 1)
}

/// Returns the node that sent a message or a request, with or without a subject. In a lagged event of a
/// group, it is the only member whose messages are missing, if that is known. Returns NULL otherwise.
///
/// Ownership: borrowed, valid as long as `event`.
/// Threads: any.
pub(crate) fn seafoam_event_sender(event: &seafoam_event) -> Option<&seafoam_node> {
    event.node(|event| match event {
        EventRef::Cluster(Event::Message { sender, .. })
        | EventRef::Group(
            GroupEvent::Message { sender, .. }
            | GroupEvent::Request { sender, .. }
            | GroupEvent::SubjectMessage { sender, .. }
            | GroupEvent::SubjectRequest { sender, .. },
        ) => Some(sender),
        EventRef::Group(GroupEvent::Lagged { sender, .. }) => sender.as_ref(),
        EventRef::Cluster(_) | EventRef::Group(_) => None,
    })
}

/// Returns the subject of a message, a request or a presence event, or NULL if the event has none.
///
/// Ownership: borrowed, valid as long as `event`.
/// Threads: any.
pub(crate) fn seafoam_event_subject(event: &seafoam_event) -> Option<&CStr> {
    let (GroupEvent::SubjectMessage { subject, .. }
    | GroupEvent::SubjectRequest { subject, .. }
    | GroupEvent::Presence { subject, .. }) = event.group()?
    else {
        return None;
    };
    Some(event.text(subject))
}

/// Returns the key of the entry in a presence event, or NULL for other kinds.
///
/// Ownership: borrowed, valid as long as `event`.
/// Threads: any.
pub(crate) fn seafoam_event_key(event: &seafoam_event) -> Option<&CStr> {
    let GroupEvent::Presence { key, .. } = event.group()? else { return None };
    Some(event.views().key.get_or_init(|| c_string(key)))
}

/// Returns the value of the entry in a presence event, as `seafoam_event_bytes` returns a payload.
/// If the entry is gone, this is its last value.
///
/// Ownership: borrowed, valid as long as `event`. `length` can be NULL.
/// Threads: any.
pub(crate) fn seafoam_event_value(
    event: &seafoam_event,
    length: MaybeOut<usize>,
) -> Option<*const u8> {
    let GroupEvent::Presence { value, .. } = event.group()? else { return None };
    Some(lend_bytes(value, length))
}

/// Returns the new leader in a leader event. Returns NULL if the leader was lost, and for other
/// kinds.
///
/// Ownership: borrowed, valid as long as `event`.
/// Threads: any.
pub(crate) fn seafoam_event_leader(event: &seafoam_event) -> Option<&seafoam_node> {
    event.node(|event| {
        let EventRef::Cluster(Event::Leader { leader, .. }) = event else { return None };
        leader.as_ref()
    })
}

/// Returns the term in a leader event, or 0 for other kinds.
///
/// Threads: any.
pub(crate) fn seafoam_event_term(event: &seafoam_event) -> Option<u64> {
    let Event::Leader { term, .. } = event.cluster()? else { return None };
    Some(*term)
}

/// Returns the datacenter of the leader in a leader event. Returns -1 if the leader leads the whole
/// cluster, and for other kinds.
///
/// Threads: any.
pub(crate) fn seafoam_event_scope(event: &seafoam_event) -> Option<c_int> {
    let Event::Leader { scope, .. } = event.cluster()? else { return None };
    scope.map(c_int::from)
}

/// Returns the state of the quorum in a validity event, or NULL for other kinds.
///
/// Ownership: borrowed, valid as long as `event`.
/// Threads: any.
pub(crate) fn seafoam_event_validity(event: &seafoam_event) -> Option<&seafoam_validity> {
    let Event::Validity { validity } = event.cluster()? else { return None };
    Some(event.views().validity.get_or_init(|| seafoam_validity::new(Arc::clone(validity))))
}

/// Returns the address of the other process that uses the name of the node in a conflict event, or
/// NULL for other kinds.
///
/// Ownership: borrowed, valid as long as `event`.
/// Threads: any.
pub(crate) fn seafoam_event_other_address(event: &seafoam_event) -> Option<&CStr> {
    let Event::Conflict { other_address, .. } = event.cluster()? else { return None };
    Some(event.text(other_address))
}

/// Returns the direction in which the link works in a link event (`SEAFOAM_LINK_...`), or -1 for
/// other kinds.
///
/// Threads: any.
pub(crate) fn seafoam_event_direction(event: &seafoam_event) -> Option<seafoam_direction> {
    let Event::Link { direction, .. } = event.cluster()? else { return None };
    Some(direction.number().into())
}

/// Returns the number of members that returned in a merged event, or 0 for other kinds.
///
/// Threads: any.
pub(crate) fn seafoam_event_members(event: &seafoam_event) -> Option<u32> {
    let Event::Merged { members } = event.cluster()? else { return None };
    Some(*members)
}

/// Returns the number of the datacenter in a datacenter event, or -1 for other kinds.
///
/// Threads: any.
pub(crate) fn seafoam_event_number(event: &seafoam_event) -> Option<c_int> {
    let Event::Datacenter { number, .. } = event.cluster()? else { return None };
    Some((*number).into())
}

/// Returns whether the datacenter was lost in a datacenter event. Returns false if it has returned,
/// and for other kinds.
///
/// Threads: any.
pub(crate) fn seafoam_event_lost(event: &seafoam_event) -> bool {
    matches!(event.cluster(), Some(Event::Datacenter { lost: true, .. }))
}

/// Returns the number of missing events in a lagged event. It is 0 if the number is unknown, because
/// the node was cut off and has missed broadcasts, and for other kinds.
///
/// Threads: any.
pub(crate) fn seafoam_event_missed(event: &seafoam_event) -> u64 {
    match event.read() {
        EventRef::Cluster(Event::Lagged { missed })
        | EventRef::Group(GroupEvent::Lagged { missed, .. }) => *missed,
        EventRef::Cluster(_) | EventRef::Group(_) => 0,
    }
}

/// Returns the reason in a closed event if the program did not close the cluster, and the reason
/// why there is no answer in an answer event. Returns NULL if there is none, and for other kinds.
///
/// Ownership: borrowed, valid as long as `event`.
/// Threads: any.
pub(crate) fn seafoam_event_error(event: &seafoam_event) -> Option<&seafoam_error> {
    let (EventRef::Cluster(Event::Closed { error })
    | EventRef::Group(GroupEvent::Closed { error } | GroupEvent::Answer { error, .. })) =
        event.read()
    else {
        return None;
    };
    let error = error.as_ref()?;
    Some(event.views().error.get_or_init(|| seafoam_error::new(Error::clone(error))))
}

/// Returns whether the node joined the group in a member event, and whether the entry is new or
/// has a new value in a presence event. Returns false if either is gone, and for other kinds.
///
/// Threads: any.
pub(crate) fn seafoam_event_joined(event: &seafoam_event) -> bool {
    matches!(
        event.group(),
        Some(GroupEvent::Member { joined: true, .. } | GroupEvent::Presence { joined: true, .. })
    )
}

/// Returns the id of a request, state or work event, for `seafoam_group_reply`. Returns 0 for other
/// kinds.
///
/// Threads: any.
pub(crate) fn seafoam_event_id(event: &seafoam_event) -> Option<u64> {
    let (GroupEvent::Request { id, .. }
    | GroupEvent::SubjectRequest { id, .. }
    | GroupEvent::State { id, .. }
    | GroupEvent::Work { id, .. }) = event.group()?
    else {
        return None;
    };
    Some(*id)
}

/// Returns whether the reply to a state event must contain the state of this program. Returns false
/// for other kinds.
///
/// Threads: any.
pub(crate) fn seafoam_event_wanted(event: &seafoam_event) -> bool {
    matches!(event.group(), Some(GroupEvent::State { wanted: true, .. }))
}

/// Returns the number of keys that were added in a work event, or 0 for other kinds.
///
/// Threads: any.
pub(crate) fn seafoam_event_added_length(event: &seafoam_event) -> Option<usize> {
    Some(event.keys()?.added.len())
}

/// Returns a key that was added in a work event, by its index, which starts at 0. Returns
/// NULL after the last one, and for other kinds.
///
/// Ownership: borrowed, valid as long as `event`.
/// Threads: any.
pub(crate) fn seafoam_event_added(event: &seafoam_event, index: usize) -> Option<&CString> {
    event.keys()?.added.get(index)
}

/// Returns the number of keys that were removed in a work event, or 0 for other kinds.
///
/// Threads: any.
pub(crate) fn seafoam_event_removed_length(event: &seafoam_event) -> Option<usize> {
    Some(event.keys()?.removed.len())
}

/// Returns a key that was removed in a work event, by its index, which starts at 0. Returns
/// NULL after the last one, and for other kinds.
///
/// Ownership: borrowed, valid as long as `event`.
/// Threads: any.
pub(crate) fn seafoam_event_removed(event: &seafoam_event, index: usize) -> Option<&CString> {
    event.keys()?.removed.get(index)
}

/// Creates another handle to the same event, to keep a borrowed event. Returns NULL for NULL.
/// Values that were borrowed from the old handle do not belong to the new one.
///
/// Ownership: free the result with `seafoam_event_free`.
/// Threads: any.
pub(crate) fn seafoam_event_clone(event: &seafoam_event) -> Box<seafoam_event> {
    Box::new(seafoam_event::shared(match &event.event {
        Held::Shared(event) => event.clone(),
        Held::Lent(event) => Arc::new(Event::clone(event)).into(),
    }))
}

/// Frees an event that `seafoam_event_clone` returned, but not a borrowed one. Does nothing for
/// NULL.
///
/// Threads: any.
pub(crate) fn seafoam_event_free(event: Box<seafoam_event>) {
    drop(event);
}
