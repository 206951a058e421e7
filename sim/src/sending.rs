//! Short forms of [`Engine::send_in_group`], for scenes and tests.

use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::unstable::{GroupCall, GroupMessage, Response, Target};
use seafoam_proto::{Engine, Result, Time};

/// A group, and the name of one member or `None` for all others.
type To<'a> = (u64, Option<&'a str>);

/// Each method has the errors of [`Engine::send_in_group`].
#[allow(clippy::missing_errors_doc)]
pub trait Sending {
    /// Sends a message or a request with a ticket and a timeout, or without a call.
    fn send_message(
        &mut self,
        now: Time,
        group: u64,
        message: Result<GroupMessage<'_>>,
        call: Option<(u64, Option<Duration>)>,
    ) -> Result<()>;

    /// Sends messages with one receipt.
    fn send_to_group(
        &mut self,
        now: Time,
        to: To<'_>,
        payloads: &[Arc<[u8]>],
        ticket: u64,
    ) -> Result<()> {
        self.send_message(now, to.0, GroupMessage::batch(to.1, payloads), Some((ticket, None)))
    }

    /// Sends messages to all other members, without a receipt.
    fn post_to_group(&mut self, now: Time, group: u64, payloads: &[Arc<[u8]>]) -> Result<()> {
        self.send_message(now, group, GroupMessage::batch(None, payloads), None)
    }

    /// Sends a request whose responses are whole.
    fn ask_group(
        &mut self,
        now: Time,
        to: To<'_>,
        payload: &Arc<[u8]>,
        (ticket, timeout): (u64, Duration),
    ) -> Result<()> {
        let request = GroupMessage::new(Target::of(to.1), payload, Response::Whole);
        self.send_message(now, to.0, request, Some((ticket, Some(timeout))))
    }
}

impl Sending for Engine {
    fn send_message(
        &mut self,
        now: Time,
        group: u64,
        message: Result<GroupMessage<'_>>,
        call: Option<(u64, Option<Duration>)>,
    ) -> Result<()> {
        let call = call.map(|(ticket, timeout)| GroupCall { ticket, timeout });
        self.send_in_group(now, group, &message?, call)
    }
}
