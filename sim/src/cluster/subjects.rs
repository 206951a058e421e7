//! Subjects and presence in the groups of simulated nodes.

use std::time::Duration;

use seafoam_proto::Result;
use seafoam_proto::unstable::{GroupMessage, Response, SubjectCall, Target};

use super::Cluster;
use super::calls::Ticket;
use super::groups::Group;
use crate::Sending;

/// Subjects and presence. Each call has the effect and the errors of the real one with its name. Those that wait
/// return a ticket for the [outcome](Self::outcome).
impl Cluster {
    /// Subscribes to a subject, which can have wildcards.
    pub fn subscribe(&mut self, group: Group, subject: &str) -> Result<Ticket> {
        self.wait_for(group, |ticket| SubjectCall::Subscribe { pattern: subject, ticket })
    }

    /// Removes a subscription.
    pub fn unsubscribe(&mut self, group: Group, subject: &str) -> Result<()> {
        self.apply(group, SubjectCall::Unsubscribe { pattern: subject })
    }

    /// Sends a message to the other members that have subscribed to a subject.
    pub fn publish_subject(&mut self, group: Group, subject: &str, bytes: &[u8]) -> Result<Ticket> {
        let message = GroupMessage::new(Target::Subject(subject.into()), bytes, Response::None);
        self.ask_in_group(group, |engine, now, id, ticket| {
            engine.send_message(now, id, message, Some((ticket, None)))
        })
    }

    /// Sends a request to one of them. [`answers`](Self::answers) returns its response.
    pub fn request_subject(
        &mut self,
        group: Group,
        subject: &str,
        bytes: &[u8],
        timeout: Duration,
    ) -> Result<Ticket> {
        let request = GroupMessage::new(Target::Subject(subject.into()), bytes, Response::Whole);
        self.ask_in_group(group, |engine, now, id, ticket| {
            engine.send_message(now, id, request, Some((ticket, Some(timeout))))
        })
    }

    /// Adds a presence entry, or replaces its value.
    pub fn announce(
        &mut self,
        group: Group,
        subject: &str,
        key: &str,
        value: &[u8],
    ) -> Result<Ticket> {
        self.wait_for(group, |ticket| SubjectCall::Announce { subject, key, value, ticket })
    }

    /// Removes a presence entry.
    pub fn withdraw(&mut self, group: Group, subject: &str, key: &str) -> Result<()> {
        self.apply(group, SubjectCall::Withdraw { subject, key })
    }

    /// Lists presence entries. [`answers`](Self::answers) returns a
    /// [`Presence`](seafoam_proto::GroupEvent::Presence) event for each.
    pub fn presence(&mut self, group: Group, subject: &str) -> Result<Ticket> {
        self.wait_for(group, |ticket| SubjectCall::List { pattern: subject, ticket })
    }

    /// Reports presence entries and their changes among the [events](Self::group_events).
    pub fn watch_presence(&mut self, group: Group, subject: &str) -> Result<()> {
        self.apply(group, SubjectCall::Watch { pattern: subject })
    }

    /// Removes a watch.
    pub fn unwatch_presence(&mut self, group: Group, subject: &str) -> Result<()> {
        self.apply(group, SubjectCall::Unwatch { pattern: subject })
    }

    fn apply(&mut self, group: Group, call: SubjectCall<'_>) -> Result<()> {
        self.in_group(group, |engine, now, id| engine.subject_call(now, id, call))
    }

    fn wait_for<'a>(
        &mut self,
        group: Group,
        call: impl FnOnce(u64) -> SubjectCall<'a>,
    ) -> Result<Ticket> {
        self.ask_in_group(group, |engine, now, id, ticket| {
            engine.subject_call(now, id, call(ticket))
        })
    }
}
