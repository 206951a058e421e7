//! Messages, requests and presence in a group that the application has joined.
//!
//! A client cannot subscribe, watch or announce here, because that would change the events and the entries of the
//! application.

use seafoam_proto::unstable::{Response, SubjectCall, Target};

use super::answer::{Failure, Outcome, respond};
use super::asked::Asked;
use super::{describe, model};
use crate::api::text::shown;
use crate::messaging::sender::Sender;
use crate::shared::calls::Call;
use crate::{GroupEvent, Headers};

/// Number of presence entries in a response, if the client gives no limit.
const USUAL_ENTRIES: usize = 1000;
/// Maximum number of presence entries in a response.
const MOST_ENTRIES: usize = 100_000;

/// Returns the values of the parameter `header`, each of which is a name, `=` and a value.
fn headers(asked: &Asked) -> Result<Headers, Failure> {
    let pairs = asked.query.all("header").map(|header| {
        header.split_once('=').ok_or_else(|| {
            Failure::bad_request(format!(
                "header = {} is rejected: it takes NAME=VALUE",
                shown(header)
            ))
        })
    });
    Ok(Headers::new(pairs.collect::<Result<Vec<_>, _>>()?)?)
}

/// Returns the subscribers of the parameter `subject`, or else all other members.
fn receivers(asked: &Asked) -> Target<'_> {
    asked.query.get("subject").map_or(Target::All, |subject| Target::Subject(subject.into()))
}

pub(super) async fn publish(asked: Asked) -> Outcome {
    let (group, shared, headers) = (asked.group()?, &asked.cluster()?.shared, &headers(&asked)?);
    let receipt = Sender { shared, group, headers }.publish(receivers(&asked), &asked.body, None);
    respond(describe::receipt(&receipt.await?))
}

pub(super) async fn ask(asked: Asked) -> Outcome {
    let (group, timeout) = (asked.group()?, asked.timeout()?);
    let sender = Sender { shared: &asked.cluster()?.shared, group, headers: &headers(&asked)? };
    let answers = sender.answers(receivers(&asked), &asked.body, Response::Each, timeout)?;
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
    let sender = Sender { shared: &asked.cluster()?.shared, group, headers: &headers(&asked)? };
    let response = sender.request_event(target, &asked.body, timeout);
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
