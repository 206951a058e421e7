//! Subjects and presence, in a group that the application has joined.
//!
//! A client cannot subscribe, watch or announce here, because that would change the events and the entries of the
//! application.

use std::time::Duration;

use seafoam_proto::unstable::{EngineExt, SubjectCall, SubjectMessage};

use super::answer::{Answer, Failure};
use super::json;
use super::query::Query;
use super::value::{list, object};
use crate::api::event::GroupEvent;
use crate::api::receipt::Receipt;
use crate::cluster::Cluster;
use crate::shared::calls::Call;
use crate::shared::pending::Pending;

/// Number of presence entries in a response, if the client gives no limit.
const USUAL_ENTRIES: usize = 1000;
/// Maximum number of presence entries in a response.
const MOST_ENTRIES: usize = 100_000;

pub(super) fn publish(
    cluster: &Cluster,
    group: u64,
    subject: &str,
    bytes: &[u8],
) -> Pending<Receipt> {
    let message = SubjectMessage::new(subject, bytes);
    cluster.shared.call(Call::Receipt, |engine, now, ticket| {
        engine.send_to_subject(now, group, &message?, Some(ticket), None)
    })
}

pub(super) async fn request(
    cluster: &Cluster,
    group: u64,
    subject: &str,
    bytes: &[u8],
    timeout: Duration,
) -> Result<Answer, Failure> {
    let response = cluster.shared.call(Call::RequestEvent, |engine, now, ticket| {
        engine.subject_call(now, group, SubjectCall::Request { subject, bytes, ticket, timeout })
    });
    let GroupEvent::Answer { node, bytes, .. } = response.await? else {
        unreachable!("the result of a request is an answer event");
    };
    Ok(Answer::Json(json::reply(&node.name, &bytes, None)))
}

pub(super) async fn presence(
    cluster: &Cluster,
    group: u64,
    query: &Query,
) -> Result<Answer, Failure> {
    let accepted = format!("a number from 0 to {MOST_ENTRIES}");
    let parse = |text: &str| text.parse().ok().filter(|limit| *limit <= MOST_ENTRIES);
    let limit = query.value("limit", &accepted, parse)?.unwrap_or(USUAL_ENTRIES);
    let pattern = query.get("subject").unwrap_or(">");
    let listing = cluster.shared.call(Call::presence, |engine, now, ticket| {
        engine.subject_call(now, group, SubjectCall::List { pattern, ticket })
    });
    let all = listing.await?;
    let entries = list(all.iter().take(limit).map(json::presence_entry));
    Ok(Answer::Json(object!({"count": all.len() as u64, "entries": entries})))
}
