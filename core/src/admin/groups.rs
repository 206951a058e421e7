//! Messages, requests and presence in a group that the application has joined.
//!
//! A client cannot subscribe, watch or announce here, because that would change the events and the entries of the
//! application.

use seafoam_proto::unstable::SubjectCall;

use super::answer::{Outcome, respond};
use super::asked::Asked;
use super::{describe, model};
use crate::GroupEvent;
use crate::messaging::{group, subjects};
use crate::shared::calls::Call;

/// Number of presence entries in a response, if the client gives no limit.
const USUAL_ENTRIES: usize = 1000;
/// Maximum number of presence entries in a response.
const MOST_ENTRIES: usize = 100_000;

pub(super) async fn publish(asked: Asked) -> Outcome {
    let (group, shared) = (asked.group()?, &asked.cluster()?.shared);
    let receipt = match asked.query.get("subject") {
        Some(subject) => subjects::publish(shared, group, subject, &asked.body, None),
        None => group::publish(shared, group, &[asked.body[..].into()], None),
    };
    respond(describe::receipt(&receipt.await?))
}

pub(super) async fn ask(asked: Asked) -> Outcome {
    let (group, timeout) = (asked.group()?, asked.timeout()?);
    let answers = group::ask(&asked.cluster()?.shared, (group, None), &asked.body, timeout)?;
    let mut replies = Vec::new();
    while let Some(event) = answers.recv().await {
        if let GroupEvent::Answer { node, bytes, error } = &*event {
            replies.push(describe::reply(&node.name, bytes, error.as_deref()));
        }
    }
    respond(replies)
}

pub(super) async fn request(asked: Asked) -> Outcome {
    let group = asked.group()?;
    let subject = asked.query.required("subject", "a subject such as price.tea")?;
    let (request, timeout) = (subjects::request(group, subject, &asked.body), asked.timeout()?);
    let response = asked.cluster()?.shared.send_call(Call::RequestEvent, request, Some(timeout));
    let GroupEvent::Answer { node, bytes, .. } = response.await? else {
        unreachable!("the result of a request is an answer event");
    };
    respond(describe::reply(&node.name, &bytes, None))
}

pub(super) async fn presence(asked: Asked) -> Outcome {
    let group = asked.group()?;
    let limit = asked.query.limit(MOST_ENTRIES)?.unwrap_or(USUAL_ENTRIES);
    let pattern = asked.query.get("subject").unwrap_or(">");
    let listing = asked.cluster()?.shared.call(Call::presence, |engine, now, ticket| {
        engine.subject_call(now, group, SubjectCall::List { pattern, ticket })
    });
    let all = listing.await?;
    let entries = all.iter().take(limit).map(describe::presence_entry).collect();
    respond(model::PresenceList { count: all.len(), entries })
}
