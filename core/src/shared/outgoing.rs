//! The messages and requests of the application, as values that can wait in the [backlog](super::backlog).

use std::borrow::Cow;
use std::slice;
use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::unstable::{RequestCall, SubjectCall, SubjectMessage};
use seafoam_proto::{Engine, Time};

use crate::{Error, Result, limits};

/// Something that the application sends. It borrows from the caller, so that only waiting costs a copy.
pub(crate) enum Outgoing<'a> {
    Broadcast(Cow<'a, [u8]>),
    ToMember {
        name: Cow<'a, str>,
        bytes: Cow<'a, [u8]>,
    },
    /// To members of the group with this id.
    InGroup(u64, GroupSend<'a>),
}

/// What is sent in a group. Where `to` is `None`, all other members are meant.
pub(crate) enum GroupSend<'a> {
    Messages { to: Option<Cow<'a, str>>, payloads: Cow<'a, [Arc<[u8]>]> },
    ToPart { names: Vec<Cow<'a, str>>, payload: Arc<[u8]> },
    ToSubject(SubjectMessage<'a>),
    Request { to: Option<Cow<'a, str>>, payload: Cow<'a, [u8]>, is_stream: bool },
    SubjectRequest { subject: Cow<'a, str>, bytes: Cow<'a, [u8]> },
}

impl Outgoing<'_> {
    /// Passes this to the engine, which reports the outcome with the `ticket`. Requests, and messages to one
    /// member, need one.
    pub(super) fn send(
        &self,
        engine: &mut Engine,
        now: Time,
        ticket: Option<u64>,
        timeout: Option<Duration>,
    ) -> Result<()> {
        match (self, ticket) {
            (Self::Broadcast(bytes), None) => engine.broadcast(now, bytes).map(drop),
            (Self::Broadcast(bytes), Some(ticket)) => {
                engine.broadcast_with_receipt(now, bytes, ticket, finite(timeout)).map(drop)
            }
            (Self::ToMember { name, bytes }, ticket) => {
                engine.send_to(now, name, bytes, ticket.ok_or_else(no_ticket)?)
            }
            (Self::InGroup(group, send), ticket) => send.send(engine, now, *group, ticket, timeout),
        }
    }

    /// Returns the errors that depend neither on the members nor on this node's name, or else the name of the group.
    pub(super) fn check(&self, engine: &Engine) -> Result<Option<Arc<str>>> {
        match self {
            Self::Broadcast(bytes) => engine.check_broadcast(bytes).map(|()| None),
            Self::ToMember { .. } => Ok(None),
            Self::InGroup(group, GroupSend::Request { payload, .. }) => {
                engine.check_group_messages(*group, &[Arc::from(&**payload)]).map(Some)
            }
            Self::InGroup(group, send) => {
                engine.check_group_messages(*group, send.plain_payloads()).map(Some)
            }
        }
    }

    /// Returns whether this names its receivers in a group, and the node has found them all.
    pub(super) fn has_known_receivers(&self, engine: &Engine) -> bool {
        let Self::InGroup(group, send) = self else { return false };
        send.names().is_some_and(|names| names.iter().all(|name| engine.is_in_group(*group, name)))
    }

    pub(super) const fn is_request(&self) -> bool {
        matches!(
            self,
            Self::InGroup(_, GroupSend::Request { .. } | GroupSend::SubjectRequest { .. })
        )
    }

    /// Returns the number of bytes that this takes in memory, apart from its own size.
    pub(super) fn size(&self) -> usize {
        match self {
            Self::Broadcast(bytes) => bytes.len(),
            Self::ToMember { name, bytes }
            | Self::InGroup(_, GroupSend::SubjectRequest { subject: name, bytes }) => {
                name.len() + bytes.len()
            }
            Self::InGroup(_, GroupSend::ToSubject(message)) => message.size(),
            Self::InGroup(_, GroupSend::Request { to, payload, .. }) => {
                to.as_deref().map_or(0, str::len) + payload.len() + limits::GROUP_ITEM_BYTES
            }
            Self::InGroup(_, send) => {
                let names = send.names().into_iter().flatten().map(|name| name.len());
                let payloads = send.plain_payloads().iter().map(|payload| payload.len());
                names.chain(payloads).map(|length| length + limits::GROUP_ITEM_BYTES).sum()
            }
        }
    }

    pub(super) fn into_owned(self) -> Outgoing<'static> {
        match self {
            Self::Broadcast(bytes) => Outgoing::Broadcast(owned(bytes)),
            Self::ToMember { name, bytes } => {
                Outgoing::ToMember { name: owned(name), bytes: owned(bytes) }
            }
            Self::InGroup(group, send) => Outgoing::InGroup(group, send.into_owned()),
        }
    }
}

impl GroupSend<'_> {
    fn send(
        &self,
        engine: &mut Engine,
        now: Time,
        group: u64,
        ticket: Option<u64>,
        timeout: Option<Duration>,
    ) -> Result<()> {
        let needed_ticket = || ticket.ok_or_else(no_ticket);
        match self {
            Self::Messages { to: None, payloads } if ticket.is_none() => {
                engine.post_to_group(now, group, payloads)
            }
            Self::Messages { to, payloads } => {
                let call = (needed_ticket()?, timeout);
                engine.send_to_group_within(now, (group, to.as_deref()), payloads, call)
            }
            Self::ToPart { names, payload } => {
                let call = ticket.map(|ticket| (ticket, timeout));
                engine.send_to_part_of_group(now, (group, names), slice::from_ref(payload), call)
            }
            Self::ToSubject(message) => {
                engine.send_to_subject(now, group, message, ticket, timeout)
            }
            Self::Request { to, payload, is_stream } => {
                let (ticket, timeout) = (needed_ticket()?, finite(timeout));
                let call = RequestCall { ticket, timeout, is_stream: *is_stream };
                engine.request_in_group(now, (group, to.as_deref()), payload, call)
            }
            Self::SubjectRequest { subject, bytes } => {
                let (ticket, timeout) = (needed_ticket()?, finite(timeout));
                let request = SubjectCall::Request { subject, bytes, ticket, timeout };
                engine.subject_call(now, group, request)
            }
        }
    }

    /// Returns the receivers, if the application has named them.
    fn names(&self) -> Option<&[Cow<'_, str>]> {
        match self {
            Self::Messages { to, .. } | Self::Request { to, .. } => {
                to.as_ref().map(slice::from_ref)
            }
            Self::ToPart { names, .. } => Some(names),
            Self::ToSubject(_) | Self::SubjectRequest { .. } => None,
        }
    }

    /// Returns the payloads of messages that have no subject.
    fn plain_payloads(&self) -> &[Arc<[u8]>] {
        match self {
            Self::Messages { payloads, .. } => payloads,
            Self::ToPart { payload, .. } => slice::from_ref(payload),
            Self::ToSubject(_) | Self::Request { .. } | Self::SubjectRequest { .. } => &[],
        }
    }

    fn into_owned(self) -> GroupSend<'static> {
        match self {
            Self::Messages { to, payloads } => {
                GroupSend::Messages { to: to.map(owned), payloads: owned(payloads) }
            }
            Self::ToPart { names, payload } => {
                GroupSend::ToPart { names: names.into_iter().map(owned).collect(), payload }
            }
            Self::ToSubject(message) => GroupSend::ToSubject(message.into_owned()),
            Self::Request { to, payload, is_stream } => {
                GroupSend::Request { to: to.map(owned), payload: owned(payload), is_stream }
            }
            Self::SubjectRequest { subject, bytes } => {
                GroupSend::SubjectRequest { subject: owned(subject), bytes: owned(bytes) }
            }
        }
    }
}

fn no_ticket() -> Error {
    Error::internal("a defect in seafoam: a call that needs a reply has no ticket")
}

fn finite(timeout: Option<Duration>) -> Duration {
    timeout.unwrap_or(limits::WAIT).min(limits::WAIT)
}

fn owned<T: ToOwned + ?Sized>(value: Cow<'_, T>) -> Cow<'static, T> {
    Cow::Owned(value.into_owned())
}
