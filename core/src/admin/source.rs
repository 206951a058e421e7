//! The source of the responses: a running node, or the nodes of a simulated cluster (`seafoam play`).

use std::collections::BTreeMap;
use std::ops::Deref;
use std::pin::Pin;
use std::sync::{Arc, Weak};
use std::task::{Context, Poll};

use futures_core::Stream;

use crate::cluster::Cluster;
use crate::cluster::handle::Handle;
use crate::events::{EventOptions, Events};
use crate::membership::links::Links;
use crate::{Error, Event, Lease, Node, NodeRank, NodeStatus, Result, Settings, Validity, Why};

/// The leader that a member knows.
pub struct Leader {
    /// The leader that was last announced.
    pub node: Option<Arc<Node>>,
    /// Its term, or that of the leader before.
    pub term: u64,
    /// The lease, if the member leads itself.
    pub lease: Option<Lease>,
}

/// Why a member has its status.
pub struct Reason {
    /// The findings, with their ages.
    pub why: Why,
    /// In a simulated cluster, the time at which they had these ages, in milliseconds since the epoch.
    pub at: Option<u64>,
}

impl Deref for Reason {
    type Target = Why;

    fn deref(&self) -> &Why {
        &self.why
    }
}

/// The events of a member, one after the other.
pub trait Feed: Send {
    /// Returns the next event. In a simulated cluster it has a time, in milliseconds since the
    /// epoch, because the clock of the page is another one.
    fn poll_event(&mut self, context: &mut Context<'_>) -> Poll<Option<(Arc<Event>, Option<u64>)>>;
}

impl Feed for Events {
    fn poll_event(&mut self, context: &mut Context<'_>) -> Poll<Option<(Arc<Event>, Option<u64>)>> {
        Pin::new(self).poll_next(context).map(|event| event.map(|event| (event, None)))
    }
}

/// What the live page asks of a member. The methods do what those of [`Cluster`] do.
#[allow(missing_docs, clippy::missing_errors_doc)]
pub trait Member: Send + Sync {
    fn local_node(&self) -> Result<Arc<Node>>;
    fn all_nodes(&self) -> Result<Vec<Arc<Node>>>;
    fn node(&self, name_or_address: &str) -> Result<Option<Arc<Node>>>;
    fn why(&self, node: &str) -> Result<Reason>;
    fn links(&self) -> Result<Links>;
    /// Returns the names of the members of each group.
    fn groups(&self) -> Result<BTreeMap<String, Vec<Arc<str>>>>;
    /// Returns the groups from which applications do not read, by the names of the members.
    fn stuck_groups(&self) -> Result<BTreeMap<Arc<str>, Vec<Arc<str>>>>;
    fn leader(&self) -> Result<Leader>;
    /// Returns the quorum, and whether it is valid at this instant.
    fn quorum(&self) -> Result<(Arc<Validity>, bool)>;
    fn settings(&self) -> Result<Settings>;
    fn events(&self, options: EventOptions) -> Result<Box<dyn Feed>>;
    /// Returns the running node, for requests that a simulated one does not support.
    fn cluster(&self) -> Result<&Cluster>;
}

/// A node that has left learns of no further election, so it names no leader.
fn has_left(cluster: &Cluster) -> Result<bool> {
    Ok(cluster.local_node()?.status == NodeStatus::Left)
}

/// Returns a node with the rank that it has when it does not lead.
fn without_lead(mut node: Arc<Node>) -> Arc<Node> {
    if node.rank == NodeRank::Leader {
        let rank = if node.is_lighthouse { NodeRank::Lighthouse } else { NodeRank::Normal };
        Arc::make_mut(&mut node).rank = rank;
    }
    node
}

impl Member for Cluster {
    fn local_node(&self) -> Result<Arc<Node>> {
        self.local_node()
    }

    fn all_nodes(&self) -> Result<Vec<Arc<Node>>> {
        let nodes = self.all_nodes()?;
        Ok(if has_left(self)? { nodes.into_iter().map(without_lead).collect() } else { nodes })
    }

    fn node(&self, name_or_address: &str) -> Result<Option<Arc<Node>>> {
        let node = self.node(name_or_address)?;
        Ok(if has_left(self)? { node.map(without_lead) } else { node })
    }

    fn why(&self, node: &str) -> Result<Reason> {
        Ok(Reason { why: self.why(node)?, at: None })
    }

    fn links(&self) -> Result<Links> {
        self.shared.check().map(|()| self.shared.view.read().links.clone())
    }

    fn groups(&self) -> Result<BTreeMap<String, Vec<Arc<str>>>> {
        self.groups()
    }

    fn stuck_groups(&self) -> Result<BTreeMap<Arc<str>, Vec<Arc<str>>>> {
        self.shared.with_engine(|engine, _| Ok(engine.stuck_groups()))
    }

    fn leader(&self) -> Result<Leader> {
        let node = if has_left(self)? { None } else { self.leader()? };
        let lease = self.lease()?;
        Ok(Leader { node, term: self.shared.view.read().term(), lease })
    }

    fn quorum(&self) -> Result<(Arc<Validity>, bool)> {
        Ok((self.validity()?, self.is_valid()))
    }

    fn settings(&self) -> Result<Settings> {
        Self::settings(self)
    }

    fn events(&self, options: EventOptions) -> Result<Box<dyn Feed>> {
        Ok(Box::new(self.events(options)?))
    }

    fn cluster(&self) -> Result<&Cluster> {
        Ok(self)
    }
}

/// A file of the page: its name and its content.
pub type File = (&'static str, &'static str);

/// Where an endpoint finds the member that responds.
pub trait Source: Send + Sync + 'static {
    /// Returns a member. Only a simulated cluster has several; an empty name takes any of them.
    ///
    /// # Errors
    /// `closed`, or `unknown_node` if there is no member with this name.
    fn member(&self, name: &str) -> Result<Box<dyn Member>>;

    /// Returns what only a simulated cluster has.
    fn simulation(&self) -> Option<&dyn Simulation> {
        None
    }
}

/// Finds the member of a request again. Unlike the member itself, it does not keep a cluster open.
pub(super) struct Reopen {
    pub(super) source: Arc<dyn Source>,
    pub(super) name: String,
}

impl Reopen {
    pub(super) fn member(&self) -> Result<Box<dyn Member>> {
        self.source.member(&self.name)
    }
}

/// The additional files and actions of the page of a simulated cluster.
pub trait Simulation: Sync {
    /// Returns more files of the page. `play.js` and `play.css` are loaded with it.
    fn files(&self) -> &'static [File];

    /// Answers the request `/play` in JSON. With a body, it changes the simulation.
    ///
    /// # Errors
    /// A description of the mistake in the body. Nothing has changed.
    fn play(&self, body: Option<&[u8]>) -> Result<String>;
}

/// A running node. The endpoint does not keep it open.
pub(super) struct Running(pub(super) Weak<Handle>);

impl Source for Running {
    fn member(&self, _: &str) -> Result<Box<dyn Member>> {
        let shared = self.0.upgrade().ok_or_else(Error::closed)?;
        Ok(Box::new(Cluster { shared }))
    }
}
