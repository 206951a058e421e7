//! Why a request has no response: the form on the wire, and the error of the caller.
//!
//! `unknown_node` means that no handler has started or will start. Without a response, the caller concludes that only
//! if it has sent nothing.

use std::sync::Arc;

use crate::api::error::{Error, ErrorCode};

/// Precedes the reason in the refusal of a request that has not started. No text in UTF-8 begins with this byte.
const NOT_STARTED: u8 = 0xff;

/// Why a request has no response.
#[derive(Clone, Copy)]
pub(crate) enum Refusal<'a> {
    /// A handler may have run.
    Rejected(&'a str),
    /// No handler has begun the request, and none will. The caller can safely send it to another member.
    NotStarted(&'a str),
}

pub(crate) type Reply<'a> = Result<Arc<[u8]>, Refusal<'a>>;

impl<'a> Refusal<'a> {
    pub(super) const LEAVING: Self = Self::NotStarted("it is leaving the group");

    pub(super) fn decode(payload: &'a [u8]) -> Self {
        let text = |bytes| str::from_utf8(bytes).unwrap_or("the reason is no text");
        match payload {
            [NOT_STARTED, reason @ ..] => Self::NotStarted(text(reason)),
            reason => Self::Rejected(text(reason)),
        }
    }

    pub(super) fn encode(self) -> Arc<[u8]> {
        match self {
            Self::NotStarted(reason) => {
                std::iter::once(NOT_STARTED).chain(reason.bytes()).collect()
            }
            Self::Rejected(reason) => reason.as_bytes().into(),
        }
    }

    /// Returns the error of a request to the member with this name.
    pub(super) fn error(self, name: &str) -> Error {
        match self {
            Self::Rejected(reason) => {
                Error::not_available(format!("{name} does not answer: {reason}"))
            }
            Self::NotStarted(reason) => Error::new(
                ErrorCode::UnknownNode,
                format!("{name} has not started the request: {reason}"),
            ),
        }
    }
}
