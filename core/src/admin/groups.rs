//! Messages, requests and presence in a group that the application has joined.
//!
//! A client cannot subscribe, watch or announce here, because that would change the events and the entries of the
//! application.

use seafoam_proto::unstable::{SubjectCall, SubjectMessage};

use super::answer::{Outcome, respond};
use super::asked::Asked;
use super::json;
use super::value::object;
use crate::GroupEvent;
use crate::messaging::group;
use crate::shared::calls::Call;

/// Number of presence entries in a response, if the client gives no limit.
const USUAL_ENTRIES: usize = 1000;
/// Maximum number of presence entries in a response.
const MOST_ENTRIES: usize = 100_000;

pub(super) async fn publish(asked: Asked) -> Outcome {
    let (group, shared) = (asked.group()?, &asked.cluster()?.shared);
    let receipt = match asked.query.get("subject") {
        Some(subject) => {
            let message = SubjectMessage::new(subject, &asked.body);
            shared.call(Call::Receipt, |engine, now, ticket| {
                engine.send_to_subject(now, group, &message?, Some(ticket), None)
            })
        }
        None => group::publish(shared, group, &[asked.body[..].into()], None),
    };
    respond(json::receipt(&receipt.await?))
}

pub(super) async fn ask(asked: Asked) -> Outcome {
    let (group, timeout) = (asked.group()?, asked.timeout()?);
    let answers = group::ask(&asked.cluster()?.shared, (group, None), &asked.body, timeout)?;
    let mut replies = Vec::new();
    while let Some(event) = answers.recv().await {
        if let GroupEvent::Answer { node, bytes, error } = &*event {
            replies.push(json::reply(&node.name, bytes, error.as_deref()));
        }
    }
    respond(replies)
}

pub(super) async fn request(asked: Asked) -> Outcome {
    let group = asked.group()?;
    let subject = asked.query.required("subject", "a subject such as price.tea")?;
    let (bytes, timeout) = (&asked.body, asked.timeout()?);
    let response = asked.cluster()?.shared.call(Call::RequestEvent, |engine, now, ticket| {
        engine.subject_call(now, group, SubjectCall::Request { subject, bytes, ticket, timeout })
    });
    let GroupEvent::Answer { node, bytes, .. } = response.await? else {
        unreachable!("the result of a request is an answer event");
    };
    respond(json::reply(&node.name, &bytes, None))
}

pub(super) async fn presence(asked: Asked) -> Outcome {
    let group = asked.group()?;
    let limit = asked.query.limit(MOST_ENTRIES)?.unwrap_or(USUAL_ENTRIES);
    let pattern = asked.query.get("subject").unwrap_or(">");
    let listing = asked.cluster()?.shared.call(Call::presence, |engine, now, ticket| {
        engine.subject_call(now, group, SubjectCall::List { pattern, ticket })
    });
    let all = listing.await?;
    let entries: Vec<_> = all.iter().take(limit).map(json::presence_entry).collect();
    respond(object!({"count": all.len(), "entries": entries}))
}
