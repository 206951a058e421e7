//! A request as its handler gets it.

use std::sync::Arc;
use std::time::Duration;

use hyper::StatusCode;
use hyper::body::Bytes;
use tokio::sync::Semaphore;

use super::answer::Failure;
use super::query::Query;
use super::source::{File, Member, Reopen};
use super::tasks::Scrapes;
use crate::{Cluster, Node, Result};

/// Timeout of calls that ask other members, if the client gives none.
pub(super) const USUAL_TIMEOUT: Duration = Duration::from_secs(5);

/// A request that has passed all checks.
pub(super) struct Asked {
    pub(super) member: Box<dyn Member>,
    pub(super) reopen: Reopen,
    /// The part of the path that the client chose, decoded.
    pub(super) segment: String,
    pub(super) query: Query,
    pub(super) body: Bytes,
    /// Places for event streams.
    pub(super) streams: Arc<Semaphore>,
    pub(super) scrapes: Arc<Scrapes>,
    /// Files of the page that only a simulated cluster has.
    pub(super) files: &'static [File],
    /// False for a client that lacks the key or the token, or is another user. Only the handlers of probes,
    /// metrics and other public routes get such requests.
    pub(super) may_read_names: bool,
}

impl Asked {
    pub(super) fn cluster(&self) -> Result<&Cluster> {
        self.member.cluster()
    }

    pub(super) fn timeout(&self) -> Result<Duration, Failure> {
        Ok(self.query.seconds("timeout")?.unwrap_or(USUAL_TIMEOUT))
    }

    /// Returns the body as a text.
    pub(super) fn text(&self) -> Result<&str, Failure> {
        str::from_utf8(&self.body)
            .map_err(|_| Failure::bad_request("the body is not a text in UTF-8"))
    }

    /// Returns the node that the path names.
    pub(super) fn node(&self) -> Result<Arc<Node>, Failure> {
        let name = &self.segment;
        self.member.node(name)?.ok_or_else(|| {
            unknown(format!("no node in the table has the name or address {name:?}"))
        })
    }

    /// Returns the id of the group that the path names.
    pub(super) fn group(&self) -> Result<u64, Failure> {
        let name = &self.segment;
        let id = self.cluster()?.shared.with_engine(|engine, _| Ok(engine.joined_group(name)))?;
        id.ok_or_else(|| {
            unknown(format!("this node is not in the group {name:?}: ask one of its members"))
        })
    }
}

fn unknown(text: String) -> Failure {
    Failure::new(StatusCode::NOT_FOUND, "unknown_node", text)
}
