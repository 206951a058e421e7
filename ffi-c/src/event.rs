//! Events as handles, with one function for each field.

use std::ffi::{CString, c_char, c_int};
use std::ptr;
use std::sync::{Arc, OnceLock};

use seafoam_core::batch::Flat;
use seafoam_core::{AnyEvent, Event, GroupEvent, Node};

use crate::abi::{c_string, give, lend, lend_bytes, maybe_handle, maybe_out, plain, take};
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

/// Subscriptions share an event with other subscriptions. A callback borrows its event during the
/// call.
enum Held {
    Shared(AnyEvent),
    Lent(&'static Event),
}

/// An event that is read.
#[derive(Clone, Copy)]
enum Read<'event> {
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

    fn read(&self) -> Read<'_> {
        match &self.event {
            Held::Shared(AnyEvent::Cluster(event)) => Read::Cluster(event),
            Held::Shared(AnyEvent::Group(event)) => Read::Group(event),
            Held::Lent(event) => Read::Cluster(event),
        }
    }

    /// Returns the event if it is one of the cluster.
    fn cluster(&self) -> Option<&Event> {
        let Read::Cluster(event) = self.read() else { return None };
        Some(event)
    }

    /// Returns the event if it is one of a group.
    fn group(&self) -> Option<&GroupEvent> {
        let Read::Group(event) = self.read() else { return None };
        Some(event)
    }

    fn views(&self) -> &Views {
        self.views.get_or_init(Box::default)
    }

    fn duplicate(&self) -> Self {
        Self::shared(match &self.event {
            Held::Shared(event) => event.clone(),
            Held::Lent(event) => Arc::new(Event::clone(event)).into(),
        })
    }
}

/// Returns the node that `pick` selects from an event, or NULL.
fn node_of(
    event: Option<&seafoam_event>,
    pick: for<'event> fn(Read<'event>) -> Option<&'event Arc<Node>>,
) -> *const seafoam_node {
    let node = event.and_then(|event| {
        let picked = pick(event.read())?;
        // SAFETY: the views are dropped before the event.
        let made = || unsafe { seafoam_node::lent(picked) };
        Some(event.views().node.get_or_init(made))
    });
    node.map_or(ptr::null(), ptr::from_ref)
}

/// Returns the string that `pick` selects from an event, or NULL.
fn text_of(event: Option<&seafoam_event>, pick: fn(&Event) -> Option<&str>) -> *const c_char {
    let text = event.and_then(|event| {
        let picked = pick(event.cluster()?)?;
        Some(event.views().text.get_or_init(|| c_string(picked)))
    });
    text.map_or(ptr::null(), |text| text.as_ptr())
}

/// Returns the kind of an event (`SEAFOAM_EVENT_...`), or -1 for NULL. Ignore kinds that you do not
/// know, because later versions may add some.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_event_kind(event: *const seafoam_event) -> seafoam_kind {
    plain!({
        maybe_handle!(event).map_or(-1, |event| match event.read() {
            Read::Cluster(event) => event.kind_number().into(),
            Read::Group(event) => event.kind_number().into(),
        })
    })
}

/// Returns the node of a status, node, conflict, link, member, answer, state or presence event.
/// Returns NULL for other kinds, and if a state event has none.
///
/// Ownership: borrowed, valid as long as `event`.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_event_node(event: *const seafoam_event) -> *const seafoam_node {
    plain!({
        node_of(maybe_handle!(event), |event| match event {
            Read::Cluster(
                Event::Status { node, .. }
                | Event::Node { node }
                | Event::Conflict { node, .. }
                | Event::Link { node, .. },
            )
            | Read::Group(
                GroupEvent::Member { node, .. }
                | GroupEvent::Answer { node, .. }
                | GroupEvent::Presence { node, .. },
            ) => Some(node),
            Read::Group(GroupEvent::State { node, .. }) => node.as_ref(),
            Read::Cluster(_) | Read::Group(_) => None,
        })
    })
}

/// Returns the new status in a status event (`SEAFOAM_STATUS_...`), or -1 for other kinds.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_event_status(event: *const seafoam_event) -> seafoam_status {
    plain!({
        match maybe_handle!(event).and_then(seafoam_event::cluster) {
            Some(Event::Status { status, .. }) => status.number().into(),
            _ => -1,
        }
    })
}

/// Returns the previous status in a status event (`SEAFOAM_STATUS_...`), or -1 for other kinds.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_event_previous(event: *const seafoam_event) -> seafoam_status {
    plain!({
        match maybe_handle!(event).and_then(seafoam_event::cluster) {
            Some(Event::Status { previous, .. }) => previous.number().into(),
            _ => -1,
        }
    })
}

/// Returns the name of the member that first reported the new status in a status event, or NULL for
/// other kinds.
///
/// Ownership: borrowed, valid as long as `event`.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_event_source(event: *const seafoam_event) -> *const c_char {
    plain!({
        text_of(maybe_handle!(event), |event| {
            let Event::Status { source, .. } = event else {
                return None;
            };
            Some(source)
        })
    })
}

/// Returns the node that sent a broadcast, or NULL for other kinds.
///
/// Ownership: borrowed, valid as long as `event`.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_event_origin(event: *const seafoam_event) -> *const seafoam_node {
    plain!({
        node_of(maybe_handle!(event), |event| {
            let Read::Cluster(Event::Broadcast { origin, .. }) = event else {
                return None;
            };
            Some(origin)
        })
    })
}

/// Returns the index of a broadcast, or 0 for other kinds. Each node numbers its broadcasts in the
/// order in which it sends them, and starts again when it restarts.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_event_index(event: *const seafoam_event) -> u32 {
    plain!({
        match maybe_handle!(event).and_then(seafoam_event::cluster) {
            Some(Event::Broadcast { index, .. }) => *index,
            _ => 0,
        }
    })
}

/// Returns the label of a broadcast, `ip:port:index`, or NULL for other kinds. The label is unique
/// until the sender restarts.
///
/// Ownership: borrowed, valid as long as `event`.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_event_label(event: *const seafoam_event) -> *const c_char {
    plain!({
        text_of(maybe_handle!(event), |event| {
            let Event::Broadcast { label, .. } = event else {
                return None;
            };
            Some(label)
        })
    })
}

/// Returns the payload of a broadcast, message, request, answer or state, and stores its size in
/// `*length`. There is no NUL after the payload. Returns NULL and a length of 0 for other kinds. The
/// result for an empty payload is not NULL.
///
/// Ownership: borrowed, valid as long as `event`. `length` can be NULL.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_event_bytes(
    event: *const seafoam_event,
    length: *mut usize,
) -> *const u8 {
    plain!({
        let length = maybe_out!(length);
        let payload = maybe_handle!(event).and_then(|event| match event.read() {
            Read::Cluster(Event::Broadcast { bytes, .. } | Event::Message { bytes, .. })
            | Read::Group(
                GroupEvent::Message { bytes, .. }
                | GroupEvent::Request { bytes, .. }
                | GroupEvent::SubjectMessage { bytes, .. }
                | GroupEvent::SubjectRequest { bytes, .. }
                | GroupEvent::Answer { bytes, .. }
                | GroupEvent::State { bytes, .. },
            ) => Some(bytes),
            Read::Cluster(_) | Read::Group(_) => None,
        });
        lend_bytes(payload.map(|it| &**it), length)
    })
}

/// Returns the node that sent a message or a request, with or without a subject. Returns NULL for
/// other kinds.
///
/// Ownership: borrowed, valid as long as `event`.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_event_sender(event: *const seafoam_event) -> *const seafoam_node {
    plain!({
        node_of(maybe_handle!(event), |event| match event {
            Read::Cluster(Event::Message { sender, .. })
            | Read::Group(
                GroupEvent::Message { sender, .. }
                | GroupEvent::Request { sender, .. }
                | GroupEvent::SubjectMessage { sender, .. }
                | GroupEvent::SubjectRequest { sender, .. },
            ) => Some(sender),
            Read::Cluster(_) | Read::Group(_) => None,
        })
    })
}

/// Returns the subject of a message, a request or a presence event, or NULL if the event has none.
///
/// Ownership: borrowed, valid as long as `event`.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_event_subject(event: *const seafoam_event) -> *const c_char {
    plain!({
        let found = maybe_handle!(event).and_then(|event| {
            let (GroupEvent::SubjectMessage { subject, .. }
            | GroupEvent::SubjectRequest { subject, .. }
            | GroupEvent::Presence { subject, .. }) = event.group()?
            else {
                return None;
            };
            Some(event.views().text.get_or_init(|| c_string(subject)))
        });
        found.map_or(ptr::null(), |subject| subject.as_ptr())
    })
}

/// Returns the key of the entry in a presence event, or NULL for other kinds.
///
/// Ownership: borrowed, valid as long as `event`.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_event_key(event: *const seafoam_event) -> *const c_char {
    plain!({
        let found = maybe_handle!(event).and_then(|event| {
            let GroupEvent::Presence { key, .. } = event.group()? else { return None };
            Some(event.views().key.get_or_init(|| c_string(key)))
        });
        found.map_or(ptr::null(), |key| key.as_ptr())
    })
}

/// Returns the value of the entry in a presence event, as `seafoam_event_bytes` returns a payload.
/// If the entry is gone, this is its last value.
///
/// Ownership: borrowed, valid as long as `event`. `length` can be NULL.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_event_value(
    event: *const seafoam_event,
    length: *mut usize,
) -> *const u8 {
    plain!({
        let value = match maybe_handle!(event).and_then(seafoam_event::group) {
            Some(GroupEvent::Presence { value, .. }) => Some(&**value),
            _ => None,
        };
        lend_bytes(value, maybe_out!(length))
    })
}

/// Returns the new leader in a leader event. Returns NULL if the leader was lost, and for other
/// kinds.
///
/// Ownership: borrowed, valid as long as `event`.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_event_leader(event: *const seafoam_event) -> *const seafoam_node {
    plain!({
        node_of(maybe_handle!(event), |event| {
            let Read::Cluster(Event::Leader { leader, .. }) = event else {
                return None;
            };
            leader.as_ref()
        })
    })
}

/// Returns the term in a leader event, or 0 for other kinds.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_event_term(event: *const seafoam_event) -> u64 {
    plain!({
        match maybe_handle!(event).and_then(seafoam_event::cluster) {
            Some(Event::Leader { term, .. }) => *term,
            _ => 0,
        }
    })
}

/// Returns the datacenter of the leader in a leader event. Returns -1 if the leader leads the whole
/// cluster, and for other kinds.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_event_scope(event: *const seafoam_event) -> c_int {
    plain!({
        match maybe_handle!(event).and_then(seafoam_event::cluster) {
            Some(Event::Leader { scope, .. }) => scope.map_or(-1, c_int::from),
            _ => -1,
        }
    })
}

/// Returns the state of the quorum in a validity event, or NULL for other kinds.
///
/// Ownership: borrowed, valid as long as `event`.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_event_validity(
    event: *const seafoam_event,
) -> *const seafoam_validity {
    plain!({
        let found = maybe_handle!(event).and_then(|event| {
            let Event::Validity { validity } = event.cluster()? else {
                return None;
            };
            let made = || seafoam_validity::new(Arc::clone(validity));
            Some(event.views().validity.get_or_init(made))
        });
        found.map_or(ptr::null(), ptr::from_ref)
    })
}

/// Returns the address of the other process that uses the name of the node in a conflict event, or
/// NULL for other kinds.
///
/// Ownership: borrowed, valid as long as `event`.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_event_other_address(event: *const seafoam_event) -> *const c_char {
    plain!({
        text_of(maybe_handle!(event), |event| {
            let Event::Conflict { other_address, .. } = event else {
                return None;
            };
            Some(other_address)
        })
    })
}

/// Returns the direction in which the link works in a link event (`SEAFOAM_LINK_...`), or -1 for
/// other kinds.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_event_direction(event: *const seafoam_event) -> seafoam_direction {
    plain!({
        match maybe_handle!(event).and_then(seafoam_event::cluster) {
            Some(Event::Link { direction, .. }) => direction.number().into(),
            _ => -1,
        }
    })
}

/// Returns the number of members that returned in a merged event, or 0 for other kinds.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_event_members(event: *const seafoam_event) -> u32 {
    plain!({
        match maybe_handle!(event).and_then(seafoam_event::cluster) {
            Some(Event::Merged { members }) => *members,
            _ => 0,
        }
    })
}

/// Returns the number of the datacenter in a datacenter event, or -1 for other kinds.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_event_number(event: *const seafoam_event) -> c_int {
    plain!({
        match maybe_handle!(event).and_then(seafoam_event::cluster) {
            Some(Event::Datacenter { number, .. }) => (*number).into(),
            _ => -1,
        }
    })
}

/// Returns whether the datacenter was lost in a datacenter event. Returns false if it has returned,
/// and for other kinds.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_event_lost(event: *const seafoam_event) -> bool {
    plain!({
        match maybe_handle!(event).and_then(seafoam_event::cluster) {
            Some(Event::Datacenter { lost, .. }) => *lost,
            _ => false,
        }
    })
}

/// Returns the number of missing events in a lagged event. It is 0 if the number is unknown, because
/// the node was cut off and has missed broadcasts, and for other kinds.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_event_missed(event: *const seafoam_event) -> u64 {
    plain!({
        match maybe_handle!(event).map(seafoam_event::read) {
            Some(
                Read::Cluster(Event::Lagged { missed })
                | Read::Group(GroupEvent::Lagged { missed }),
            ) => *missed,
            _ => 0,
        }
    })
}

/// Returns the reason in a closed event if the program did not close the cluster, and the reason
/// why there is no answer in an answer event. Returns NULL if there is none, and for other kinds.
///
/// Ownership: borrowed, valid as long as `event`.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_event_error(event: *const seafoam_event) -> *const seafoam_error {
    plain!({
        let found = maybe_handle!(event).and_then(|event| {
            let (Read::Cluster(Event::Closed { error })
            | Read::Group(GroupEvent::Closed { error } | GroupEvent::Answer { error, .. })) =
                event.read()
            else {
                return None;
            };
            let error = error.as_ref()?;
            let made = || seafoam_error::new(seafoam_core::Error::clone(error));
            Some(event.views().error.get_or_init(made))
        });
        found.map_or(ptr::null(), ptr::from_ref)
    })
}

/// Returns whether the node joined the group in a member event, and whether the entry is new or
/// has a new value in a presence event. Returns false if either is gone, and for other kinds.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_event_joined(event: *const seafoam_event) -> bool {
    plain!({
        match maybe_handle!(event).and_then(seafoam_event::group) {
            Some(GroupEvent::Member { joined, .. } | GroupEvent::Presence { joined, .. }) => {
                *joined
            }
            _ => false,
        }
    })
}

/// Returns the id of a request, state or work event, for `seafoam_group_reply`. Returns 0 for other
/// kinds.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_event_id(event: *const seafoam_event) -> u64 {
    plain!({
        match maybe_handle!(event).and_then(seafoam_event::group) {
            Some(
                GroupEvent::Request { id, .. }
                | GroupEvent::SubjectRequest { id, .. }
                | GroupEvent::State { id, .. }
                | GroupEvent::Work { id, .. },
            ) => *id,
            _ => 0,
        }
    })
}

/// Returns whether the reply to a state event must contain the state of this program. Returns false
/// for other kinds.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_event_wanted(event: *const seafoam_event) -> bool {
    plain!({
        match maybe_handle!(event).and_then(seafoam_event::group) {
            Some(GroupEvent::State { wanted, .. }) => *wanted,
            _ => false,
        }
    })
}

/// Returns the number of keys that were added in a work event, or 0 for other kinds.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_event_added_length(event: *const seafoam_event) -> usize {
    plain!({ keys_of(maybe_handle!(event), |(added, _)| added).map_or(0, |keys| keys.len()) })
}

/// Returns a key that was added in a work event, by its index, which starts at 0. Returns
/// NULL after the last one, and for other kinds.
///
/// Ownership: borrowed, valid as long as `event`.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_event_added(
    event: *const seafoam_event,
    index: usize,
) -> *const c_char {
    plain!({ key_at(keys_of(maybe_handle!(event), |(added, _)| added), index) })
}

/// Returns the number of keys that were removed in a work event, or 0 for other kinds.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_event_removed_length(event: *const seafoam_event) -> usize {
    plain!({ keys_of(maybe_handle!(event), |(_, removed)| removed).map_or(0, |keys| keys.len()) })
}

/// Returns a key that was removed in a work event, by its index, which starts at 0. Returns
/// NULL after the last one, and for other kinds.
///
/// Ownership: borrowed, valid as long as `event`.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_event_removed(
    event: *const seafoam_event,
    index: usize,
) -> *const c_char {
    plain!({ key_at(keys_of(maybe_handle!(event), |(_, removed)| removed), index) })
}

/// The keys that a work event adds and removes, as strings for C.
type Keys = (Vec<CString>, Vec<CString>);

fn keys_of(
    event: Option<&seafoam_event>,
    which: fn(&Keys) -> &Vec<CString>,
) -> Option<&Vec<CString>> {
    let event = event?;
    let GroupEvent::Work { added, removed, .. } = event.group()? else { return None };
    let strings = |keys: &[Arc<str>]| keys.iter().map(|key| c_string(key)).collect();
    let made = || (strings(added), strings(removed));
    Some(which(event.views().keys.get_or_init(made)))
}

fn key_at(keys: Option<&Vec<CString>>, index: usize) -> *const c_char {
    keys.and_then(|keys| keys.get(index)).map_or(ptr::null(), |key| key.as_ptr())
}

/// Creates another handle to the same event, to keep a borrowed event. Returns NULL for NULL.
/// Values that were borrowed from the old handle do not belong to the new one.
///
/// Ownership: free the result with `seafoam_event_free`.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_event_clone(event: *const seafoam_event) -> *mut seafoam_event {
    plain!({ maybe_handle!(event).map_or(ptr::null_mut(), |event| give(event.duplicate())) })
}

/// Frees an event that `seafoam_event_clone` returned, but not a borrowed one. Does nothing for
/// NULL.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_event_free(event: *mut seafoam_event) {
    plain!({ drop(take!(event)) });
}
