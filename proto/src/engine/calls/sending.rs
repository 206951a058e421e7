//! The one call that sends in a group.

use std::slice;

use crate::api::error::{Error, ErrorCode, Result};
use crate::engine::Engine;
use crate::ids::GroupId;
use crate::membership::members::SELF;
use crate::messaging::groups::message::{Body, GroupCall, GroupMessage, Response, Target};
use crate::messaging::groups::{Audience, Group, GroupIo, RequestCall, ask_self, left};
use crate::messaging::transport::{Content, GroupFrameKind};
use crate::time::Time;

/// A [`Target`] whose names have been looked up.
#[derive(Clone, Copy)]
enum Destination<'a> {
    Members(Audience<'a>),
    Subject(&'a str),
}

impl Engine {
    /// Sends a message or a request in a group. A request needs a `call`, whose notices end exactly once:
    ///
    /// | response | notices |
    /// | --- | --- |
    /// | none | one [`GroupSent`](crate::Notice::GroupSent), with the members that have acknowledged all payloads |
    /// | whole, each | a [`GroupAnswer`](crate::Notice::GroupAnswer) for each member, with its response or an error |
    /// | parts | a `GroupAnswer` for each part, and then one with [`Closed`](crate::GroupEvent::Closed) |
    ///
    /// # Errors
    /// `closed` after [`leave_group`](Self::leave_group), `unknown_node`, `not_available`, `busy`, `conflict`. Nothing
    /// was sent then, and no notice follows.
    pub fn send_in_group(
        &mut self,
        now: Time,
        group: u64,
        message: &GroupMessage<'_>,
        call: Option<GroupCall>,
    ) -> Result<()> {
        let send = |engine: &mut Self, to| engine.send_body(now, group, to, &message.body, call);
        let sent = match &message.target {
            Target::All => send(self, Destination::Members(Audience::All)),
            Target::Subject(subject) => send(self, Destination::Subject(subject)),
            Target::Member(name) => {
                let found = self.membership.find(name);
                found.and_then(|id| send(self, Destination::Members(Audience::One(id))))
            }
            Target::Members(names) => {
                let members = &self.membership.ctx.members;
                let mut ids: Vec<_> = names.iter().filter_map(|name| members.find(name)).collect();
                ids.sort_unstable();
                ids.dedup();
                let to = Destination::Members(Audience::Part(&ids));
                self.send_body(now, group, to, &message.body, call)
            }
        };
        if message.is_request()
            && sent.as_ref().is_err_and(|it| it.code() == ErrorCode::UnknownNode)
        {
            self.membership.ctx.stats.requests_sent += 1;
            self.membership.ctx.stats.requests_not_started += 1;
        }
        sent
    }

    fn send_body(
        &mut self,
        now: Time,
        group: u64,
        to: Destination<'_>,
        body: &Body<'_>,
        call: Option<GroupCall>,
    ) -> Result<()> {
        let group = GroupId(group);
        let is_local = matches!(to, Destination::Members(Audience::One(SELF)));
        // A request to this node reaches no member, so it does not depend on the node's name.
        if !is_local {
            self.membership.check_may_send()?;
            self.messaging.has_sent = true;
        }
        if self.messaging.groups.is_sealed(group) {
            return Err(left());
        }
        // The members have replaced this process, and would drop its messages without a report.
        if !is_local && self.membership.name_taken && self.membership.established {
            let text = "this node is closing, because another process has its name";
            return Err(Error::closed_because(text));
        }
        let sent = self.with_group(now, group, |group, io| send(group, io, to, body, call));
        sent.unwrap_or_else(|| Err(left()))
    }
}

fn send(
    group: &mut Group,
    io: &mut GroupIo<'_>,
    to: Destination<'_>,
    body: &Body<'_>,
    call: Option<GroupCall>,
) -> Result<()> {
    let frames = match body {
        Body::Message(kind, payload) => (*kind, slice::from_ref(payload)),
        Body::Batch(payloads) => (GroupFrameKind::Message, &**payloads),
        Body::Request { headers, bytes, response } => {
            let no_call = || Error::internal("a defect in seafoam: a request has no call");
            let call = RequestCall::of(call.ok_or_else(no_call)?, *response == Response::Parts);
            let content = Content { subject: "", headers: headers.as_text(), bytes };
            return match to {
                Destination::Members(Audience::One(SELF)) => ask_self(group, io, content, call),
                Destination::Members(to) => group.sender().ask(io, to, content, call),
                Destination::Subject(subject) => {
                    group.router().request(io, Content { subject, ..content }, *response, call)
                }
            };
        }
    };
    match to {
        Destination::Members(to) => group.sender().send(io, to, frames, call),
        Destination::Subject(subject) => group.router().publish(io, subject, frames, call),
    }
}
