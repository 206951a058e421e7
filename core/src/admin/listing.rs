//! The response to `GET /members`. A long list is written in pieces while the client reads it, so
//! that slow clients take little memory and other requests are served in between.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use http_body_util::BodyExt;
use hyper::body::{Body, Bytes, Frame};
use seafoam_proto::Engine;
use serde_json::json;
use tokio::time::sleep;

use super::answer::{Failure, JSON, Outcome, respond, stream};
use super::asked::Asked;
use super::query::Query;
use super::source::{Member, Reopen};
use super::{describe, failures, model, problems, status};
use crate::{Node, NodeStatus, Result};

/// Maximum number of members in a list that is written at once.
const WHOLE: usize = 300;
/// Number of members in one piece of a longer list.
const PIECE: usize = 32;
/// Maximum delay of a response while members describe their processes.
const ABOUT_TIME: Duration = Duration::from_secs(1);
const ABOUT_CHECK: Duration = Duration::from_millis(10);

/// Asks the members for missing descriptions of their processes, and waits briefly for them. Unlike
/// `Cluster::abouts`, it does not copy all descriptions for each client.
pub(super) async fn collect_descriptions(member: &dyn Member) -> Result<()> {
    let Ok(cluster) = member.cluster() else { return Ok(()) }; // simulated nodes have no process
    let began = Instant::now();
    let request = |engine: &mut Engine, now| {
        engine.collect_abouts(now);
        Ok(engine.awaits_abouts())
    };
    while cluster.shared.with_engine(request)? && began.elapsed() < ABOUT_TIME {
        sleep(ABOUT_CHECK).await;
    }
    Ok(())
}

/// Returns a node with the description of its process.
pub(super) fn described(member: &dyn Member, node: &Node) -> model::Node {
    let about = member.cluster().and_then(|cluster| cluster.about(&node.name)).ok().flatten();
    model::Node { about: Some(about.map(|about| describe::about(&about))), ..describe::node(node) }
}

/// The members that a client has asked for.
struct Selection {
    statuses: Vec<NodeStatus>,
    datacenter: Option<u8>,
    tags: Vec<(String, String)>,
}

impl Selection {
    fn read(query: &Query) -> Result<Self, Failure> {
        let tag = |tag: &str| match tag.split_once('=') {
            Some((key, value)) => Ok((key.to_owned(), value.to_owned())),
            None => Err(Failure::bad_request(format!("tag = {tag:?}: accepted is key=value"))),
        };
        let number = |text: &str| text.parse().ok();
        Ok(Self {
            statuses: query.words("status", NodeStatus::ALL)?,
            datacenter: query.value("datacenter", "a number from 0 to 255", number)?,
            tags: query.all("tag").map(tag).collect::<Result<_, _>>()?,
        })
    }

    fn has(&self, node: &Node) -> bool {
        (self.statuses.is_empty() || self.statuses.contains(&node.status))
            && self.datacenter.is_none_or(|number| number == node.datacenter)
            && self.tags.iter().all(|(key, value)| node.tags.get(key) == Some(value))
    }
}

/// Responds with the selected members: in one piece if there are few, and as a stream otherwise.
pub(super) fn answer(Asked { member, reopen, query, .. }: Asked) -> Outcome {
    let (member, selection) = (&*member, Selection::read(&query)?);
    let mut nodes = member.all_nodes()?;
    nodes.retain(|node| selection.has(node));
    if let Some(group) = query.get("group") {
        let names: BTreeSet<_> =
            member.groups()?.remove(group).unwrap_or_default().into_iter().collect();
        nodes.retain(|node| names.contains(&node.name));
    }
    if nodes.len() <= WHOLE {
        let members = nodes.iter().map(|node| described(member, node)).collect();
        return respond(listing(member, members)?);
    }
    let names: Vec<_> = nodes.iter().map(|node| Arc::clone(&node.name)).collect();
    let pieces = Pieces {
        reopen,
        selection,
        names: Some(names.into_iter()),
        written: 0,
        has_yielded: false,
    };
    Ok(stream(JSON, pieces.boxed_unsync()))
}

/// Returns the response that lists these `members`.
fn listing(member: &dyn Member, members: Vec<model::Node>) -> Result<model::Members> {
    // This is read first, so that false means that the findings below are complete.
    let is_surveying = member.cluster().map_or(Ok(false), failures::is_surveying)?;
    let problems = member.cluster().ok().map(problems::find).transpose()?;
    let links = member.links()?;
    Ok(model::Members {
        problems: problems.iter().flatten().map(problems::Problem::describe).collect(),
        health: status::health(member)?,
        is_health_pending: is_surveying,
        local: member.local_node()?.name.to_string(),
        members,
        links: links.iter().map(|(name, works)| (name.to_string(), works.to_string())).collect(),
        groups: describe::lists(&member.groups()?),
        stuck_groups: describe::lists(&member.stuck_groups()?),
    })
}

/// A long list. Each member has the state of the moment at which its piece is written.
struct Pieces {
    reopen: Reopen,
    selection: Selection,
    /// The members that are not written yet. `None` after the last piece.
    names: Option<std::vec::IntoIter<Arc<str>>>,
    /// Number of members that are written.
    written: usize,
    /// Whether the other connections have run since the last piece.
    has_yielded: bool,
}

impl Pieces {
    const START: &str = "{\"members\":[";

    /// Returns the next piece, or `None` after the last one.
    fn piece(&mut self) -> Result<Option<String>> {
        let Some(mut names) = self.names.take() else { return Ok(None) };
        let member = self.reopen.member()?;
        let mut text = String::new();
        for name in names.by_ref().take(PIECE) {
            let node = member.node(&name)?;
            // `node` also matches addresses, and the member may have changed since the list was
            // made.
            let node = node.filter(|node| node.name == name && self.selection.has(node));
            let Some(node) = node else { continue };
            text.push_str(if self.written == 0 { Self::START } else { "," });
            text.push_str(&json!(described(&*member, &node)).to_string());
            self.written += 1;
        }
        if names.len() > 0 {
            self.names = Some(names);
            return Ok(Some(text));
        }
        let start = if self.written == 0 { Self::START } else { "" };
        // The last piece closes the list, and continues the same object with the other fields.
        let mut rest = json!(listing(&*member, Vec::new())?);
        if let Some(fields) = rest.as_object_mut() {
            fields.remove("members");
        }
        Ok(Some(format!("{start}{text}],{}\n", rest.to_string().trim_start_matches('{'))))
    }
}

impl Body for Pieces {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        // Every second poll yields, so that other connections run between two pieces.
        self.has_yielded = !self.has_yielded;
        if self.has_yielded {
            context.waker().wake_by_ref();
            return Poll::Pending;
        }
        // If the cluster closes meanwhile, the client gets incomplete JSON.
        let piece = self.piece().ok().flatten();
        Poll::Ready(piece.map(|text| Ok(Frame::data(text.into()))))
    }
}
