//! Messages, requests and presence in a group that the application has joined.
//!
//! A client cannot subscribe, watch or announce here, because that would change the events and the entries of the
//! application.

use seafoam_proto::unstable::{Response, SubjectCall, Target};

use super::answer::{Outcome, respond};
use super::asked::Asked;
use super::{describe, model};
use crate::GroupEvent;
use crate::messaging::sender::Sender;
use crate::shared::calls::Call;

/// Number of presence entries in a response, if the client gives no limit.
const USUAL_ENTRIES: usize = 1000;
/// Maximum number of presence entries in a response.
const MOST_ENTRIES: usize = 100_000;

pub(super) async fn publish(asked: Asked) -> Outcome {
    let (group, shared) = (asked.group()?, &asked.cluster()?.shared);
    let subject = asked.query.get("subject");
    let target = subject.map_or(Target::All, |subject| Target::Subject(subject.into()));
    let receipt = Sender { shared, group }.publish(target, &asked.body, None);
    respond(describe::receipt(&receipt.await?))
}

pub(super) async fn ask(asked: Asked) -> Outcome {
    let (group, timeout) = (asked.group()?, asked.timeout()?);
    let shared = &asked.cluster()?.shared;
    let answers =
        Sender { shared, group }.answers(Target::All, &asked.body, Response::Whole, timeout)?;
    let mut replies = Vec::new();
    while let Some(event) = answers.recv().await {
        if let GroupEvent::Answer { node, bytes, error } = &*event {
            replies.push(describe::reply(&node.name, bytes, error.as_deref()));
        } else if let GroupEvent::Closed { error: Some(error) } = &*event {
            return Err(crate::Error::clone(error).into());
        }
    }
    respond(replies)
}

pub(super) async fn request(asked: Asked) -> Outcome {
    let group = asked.group()?;
    let subject = asked.query.required("subject", "a subject such as price.tea")?;
    let (target, timeout) = (Target::Subject(subject.into()), asked.timeout()?);
    let shared = &asked.cluster()?.shared;
    let response =
        Sender { shared, group }.request(Call::RequestEvent, target, &asked.body, timeout);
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
