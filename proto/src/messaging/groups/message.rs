//! What the application sends in a group, as one value.

use std::borrow::Cow;
use std::slice;
use std::sync::Arc;
use std::time::Duration;

use super::sending::check_payload;
use crate::api::error::{Result, invalid};
use crate::api::headers::Headers;
use crate::limits;
use crate::messaging::subjects::check_subject;
use crate::messaging::transport::{Content, GroupFrameKind};

/// The members for which a message is meant. They are given by name or address.
#[derive(Clone, Debug)]
pub enum Target<'a> {
    /// All other members.
    All,
    /// One member, which must belong to the group. Only a request can go to this node itself.
    Member(Cow<'a, str>),
    /// Those of these members that belong to the group.
    Members(Vec<Cow<'a, str>>),
    /// The subscribers of a subject.
    Subject(Cow<'a, str>),
}

impl<'a> Target<'a> {
    /// Returns one member, or all other members for `None`.
    #[must_use]
    pub fn of(member: Option<&'a str>) -> Self {
        member.map_or(Self::All, |member| Self::Member(member.into()))
    }

    /// Returns the members with these names or addresses.
    #[must_use]
    pub fn members(names: &'a [impl AsRef<str>]) -> Self {
        Self::Members(names.iter().map(|name| name.as_ref().into()).collect())
    }

    /// Returns the members, if the application has named them.
    #[must_use]
    pub fn names(&self) -> Option<&[Cow<'a, str>]> {
        match self {
            Self::Member(name) => Some(slice::from_ref(name)),
            Self::Members(names) => Some(names),
            Self::All | Self::Subject(_) => None,
        }
    }

    fn into_owned(self) -> Target<'static> {
        match self {
            Self::All => Target::All,
            Self::Member(name) => Target::Member(owned(name)),
            Self::Members(names) => Target::Members(names.into_iter().map(owned).collect()),
            Self::Subject(subject) => Target::Subject(owned(subject)),
        }
    }
}

/// What the application of a receiver sends back.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Response {
    /// Nothing. The receiver's node only acknowledges the message.
    None,
    /// One payload. A request to a subject goes to one of its subscribers.
    Whole,
    /// One payload from each member of the target, even if that is a subject.
    Each,
    /// Any number of parts.
    Parts,
}

/// The call that waits for the outcome of a message.
#[derive(Clone, Copy, Debug)]
pub struct GroupCall {
    /// Identifies the call in its notices.
    pub ticket: u64,
    /// The time after which the call ends. Until then, a message also waits for applications that do not read.
    pub timeout: Option<Duration>,
}

#[derive(Clone, Debug)]
pub(crate) enum Body<'a> {
    /// The kind and the payload of a frame, which all receivers share.
    Message(GroupFrameKind, Arc<[u8]>),
    /// Several messages without a subject and headers, which have one receipt.
    Batch(Cow<'a, [Arc<[u8]>]>),
    /// A request is encoded when it is sent, because its frame has the remaining time.
    Request { headers: Headers, bytes: Cow<'a, [u8]>, response: Response },
}

/// A valid message or request for [`Engine::send_in_group`](crate::Engine::send_in_group).
///
/// Creating it needs no engine, so a long payload is not copied under the engine's lock. The rest is borrowed from
/// the caller, so that only a message that must wait costs further copies.
#[derive(Clone, Debug)]
pub struct GroupMessage<'a> {
    pub(crate) target: Target<'a>,
    pub(crate) body: Body<'a>,
}

impl<'a> GroupMessage<'a> {
    /// Returns a message without headers.
    ///
    /// # Errors
    /// Those of [`with_headers`](Self::with_headers).
    pub fn new(target: Target<'a>, bytes: &'a [u8], response: Response) -> Result<Self> {
        Self::with_headers(target, &Headers::NONE, bytes, response)
    }

    /// # Errors
    /// `payload_too_large`; `invalid_config` for an invalid subject, or for a stream that does not come from one
    /// member.
    pub fn with_headers(
        target: Target<'a>,
        headers: &Headers,
        bytes: &'a [u8],
        response: Response,
    ) -> Result<Self> {
        let mut content = Content { subject: "", headers: headers.as_text(), bytes };
        if let Target::Subject(subject) = &target {
            check_subject(subject)?;
            content.subject = subject;
        }
        check_payload(bytes.len())?;
        let body = match (response, &target) {
            (Response::None, _) => {
                let (kind, payload) = content.encode_message();
                Body::Message(kind, payload)
            }
            (Response::Whole | Response::Each, _) | (Response::Parts, Target::Member(_)) => {
                Body::Request { headers: headers.clone(), bytes: bytes.into(), response }
            }
            (Response::Parts, _) => {
                return Err(invalid("a stream comes from one member, so the call needs a node"));
            }
        };
        Ok(Self { target, body })
    }

    /// Returns several messages for one member, or for all other members, with one receipt.
    ///
    /// # Errors
    /// `payload_too_large`.
    pub fn batch(member: Option<&'a str>, payloads: &'a [Arc<[u8]>]) -> Result<Self> {
        payloads.iter().try_for_each(|payload| check_payload(payload.len()))?;
        Ok(Self { target: Target::of(member), body: Body::Batch(payloads.into()) })
    }

    /// Returns the members for which it is meant.
    #[must_use]
    pub const fn target(&self) -> &Target<'a> {
        &self.target
    }

    /// Returns whether the applications of its receivers respond.
    #[must_use]
    pub const fn is_request(&self) -> bool {
        matches!(self.body, Body::Request { .. })
    }

    /// Returns approximately how many bytes it takes in memory.
    #[must_use]
    pub fn size(&self) -> usize {
        let cost = |length| length + limits::GROUP_ITEM_BYTES;
        let of_target = match &self.target {
            Target::Subject(subject) => subject.len(),
            Target::All | Target::Member(_) | Target::Members(_) => {
                self.target.names().into_iter().flatten().map(|name| cost(name.len())).sum()
            }
        };
        let of_body = match &self.body {
            Body::Message(_, payload) => cost(payload.len()),
            Body::Batch(payloads) => payloads.iter().map(|payload| cost(payload.len())).sum(),
            Body::Request { headers, bytes, .. } => cost(headers.as_text().len() + bytes.len()),
        };
        of_target + of_body
    }

    /// Returns it with its own copies of all that it borrows.
    #[must_use]
    pub fn into_owned(self) -> GroupMessage<'static> {
        let body = match self.body {
            Body::Message(kind, payload) => Body::Message(kind, payload),
            Body::Batch(payloads) => Body::Batch(owned(payloads)),
            Body::Request { headers, bytes, response } => {
                Body::Request { headers, bytes: owned(bytes), response }
            }
        };
        GroupMessage { target: self.target.into_owned(), body }
    }
}

fn owned<T: ToOwned + ?Sized>(value: Cow<'_, T>) -> Cow<'static, T> {
    Cow::Owned(value.into_owned())
}
