//! Why a request has no response: the form on the wire, and the error of the caller.
//!
//! `unknown_node` and `busy` mean that no handler has started or will start. Without a response, the caller concludes
//! that only if it has sent nothing.
//!
//! A refusal is a reason in UTF-8. The byte 255 precedes it if the request has not started. The byte 31 and a detail
//! can follow it: `gone`, `busy`, or the application's code as a decimal number. 0.7.0 shows those as a part of the
//! reason.

use std::sync::Arc;

use crate::api::error::{Error, ErrorCode};
use crate::api::headers::Payload;

/// No text in UTF-8 begins with this byte.
const NOT_STARTED: u8 = 0xff;
/// The unit separator of ASCII.
const DETAIL: char = '\x1f';
const GONE: &str = "gone";
const BUSY: &str = "busy";

/// Why a request has no response.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Refusal<'a> {
    /// A handler may have run.
    Rejected(&'a str),
    /// The same, with a code of the application other than 0.
    WithCode(&'a str, i32),
    /// A handler may have run, but the node no longer has the request.
    Gone(&'a str),
    /// No handler has begun the request, and none will. The caller can safely send it to another member.
    NotStarted(&'a str),
    /// The same, because the application has as many requests as it accepts.
    Busy(&'a str),
}

pub(crate) type Reply<'a> = Result<Payload, Refusal<'a>>;

impl<'a> Refusal<'a> {
    pub(super) const LEAVING: Self = Self::NotStarted("it is leaving the group");
    pub(super) const AT_LIMIT: Self = Self::Busy("it has reached its limit of open requests");

    /// Returns the text for people.
    #[must_use]
    pub const fn reason(self) -> &'a str {
        let (Self::Rejected(reason)
        | Self::WithCode(reason, _)
        | Self::Gone(reason)
        | Self::NotStarted(reason)
        | Self::Busy(reason)) = self;
        reason
    }

    /// Returns an upper bound of its length on the wire.
    pub(crate) const fn max_length(&self) -> usize {
        self.reason().len() + "\x1f-2147483648".len()
    }

    pub(super) fn decode(payload: &'a [u8]) -> Self {
        let not_started = payload.strip_prefix(&[NOT_STARTED]);
        let text =
            str::from_utf8(not_started.unwrap_or(payload)).unwrap_or("the reason is no text");
        let (reason, detail) = text.rsplit_once(DETAIL).unwrap_or((text, ""));
        match (not_started, detail, detail.parse()) {
            (Some(_), BUSY, _) => Self::Busy(reason),
            (Some(_), ..) => Self::NotStarted(reason),
            (None, GONE, _) => Self::Gone(reason),
            (None, _, Ok(code)) if code != 0 => Self::WithCode(reason, code),
            (None, ..) => Self::Rejected(reason),
        }
    }

    pub(super) fn encode(self) -> Arc<[u8]> {
        let (first, detail) = match self {
            Self::Rejected(_) => (None, String::new()),
            Self::WithCode(_, code) => (None, format!("{DETAIL}{code}")),
            Self::Gone(_) => (None, format!("{DETAIL}{GONE}")),
            Self::NotStarted(_) => (Some(NOT_STARTED), String::new()),
            Self::Busy(_) => (Some(NOT_STARTED), format!("{DETAIL}{BUSY}")),
        };
        // The reason can quote the application's input, which must not choose the detail.
        let reason = self.reason().replace(DETAIL, " ");
        first.into_iter().chain(reason.bytes()).chain(detail.bytes()).collect()
    }

    /// Returns the error of a request to the member with this name.
    pub(super) fn error(self, name: &str) -> Error {
        let no_response = || format!("{name} does not answer: {}", self.reason());
        let not_started = || format!("{name} has not started the request: {}", self.reason());
        match self {
            Self::Rejected(_) => Error::not_available(no_response()),
            Self::WithCode(_, code) => Error::application(code, no_response()),
            Self::Gone(_) => Error::member_gone(no_response()),
            Self::NotStarted(_) => Error::new(ErrorCode::UnknownNode, not_started()),
            Self::Busy(_) => Error::busy(not_started()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Refusal::{self, Busy, Gone, NotStarted, Rejected, WithCode};

    #[test]
    fn each_refusal_survives_the_wire() {
        let with_codes = [WithCode("é", 413), WithCode("", i32::MIN)];
        let plain = [Rejected("gone"), Rejected("12"), Gone("a"), NotStarted("busy"), Busy("")];
        for refusal in plain.into_iter().chain(with_codes) {
            assert_eq!(Refusal::decode(&refusal.encode()), refusal);
        }
    }

    #[test]
    fn a_reason_cannot_choose_the_detail() {
        assert_eq!(Refusal::decode(&Rejected("a\x1fgone").encode()), Rejected("a gone"));
        assert_eq!(Refusal::decode(&NotStarted("a\x1fbusy").encode()), NotStarted("a busy"));
    }
}
