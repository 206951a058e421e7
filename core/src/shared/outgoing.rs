//! The messages and requests of the application, as values that can wait in the [backlog](super::backlog).

use std::borrow::Cow;
use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::unstable::{GroupCall, GroupMessage};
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
    InGroup(u64, GroupMessage<'a>),
}

impl Outgoing<'_> {
    /// Passes this to the engine, which reports the outcome with the `ticket`. Requests, and messages to one
    /// node outside of a group, need one.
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
                let timeout = timeout.unwrap_or(limits::WAIT).min(limits::WAIT);
                engine.broadcast_with_receipt(now, bytes, ticket, timeout).map(drop)
            }
            (Self::ToMember { name, bytes }, ticket) => {
                engine.send_to(now, name, bytes, ticket.ok_or_else(no_ticket)?)
            }
            (Self::InGroup(group, message), ticket) => {
                let call = ticket.map(|ticket| GroupCall { ticket, timeout });
                engine.send_in_group(now, *group, message, call)
            }
        }
    }

    /// Returns the errors that depend neither on the members nor on this node's name, or else the name of the group.
    pub(super) fn check(&self, engine: &Engine) -> Result<Option<Arc<str>>> {
        match self {
            Self::Broadcast(bytes) => engine.check_broadcast(bytes).map(|()| None),
            Self::ToMember { .. } => Ok(None),
            Self::InGroup(group, _) => engine.name_for_sending(*group).map(Some),
        }
    }

    /// Returns whether this names its receivers in a group, and the node has found them all.
    pub(super) fn has_known_receivers(&self, engine: &Engine) -> bool {
        let Self::InGroup(group, message) = self else { return false };
        let names = message.target().names();
        names.is_some_and(|names| names.iter().all(|name| engine.is_in_group(*group, name)))
    }

    pub(super) const fn is_request(&self) -> bool {
        matches!(self, Self::InGroup(_, message) if message.is_request())
    }

    /// Returns the number of bytes that this takes in memory, apart from its own size.
    pub(super) fn size(&self) -> usize {
        match self {
            Self::Broadcast(bytes) => bytes.len(),
            Self::ToMember { name, bytes } => name.len() + bytes.len(),
            Self::InGroup(_, message) => message.size(),
        }
    }

    pub(super) fn into_owned(self) -> Outgoing<'static> {
        match self {
            Self::Broadcast(bytes) => Outgoing::Broadcast(bytes.into_owned().into()),
            Self::ToMember { name, bytes } => Outgoing::ToMember {
                name: name.into_owned().into(),
                bytes: bytes.into_owned().into(),
            },
            Self::InGroup(group, message) => Outgoing::InGroup(group, message.into_owned()),
        }
    }
}

fn no_ticket() -> Error {
    Error::internal("a defect in seafoam: a call that needs a reply has no ticket")
}
