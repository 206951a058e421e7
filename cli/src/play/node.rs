//! A simulated node as the live page sees it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::task::{Context, Poll};

use seafoam::play::{Feed, Leader, Links, Member, Reason};
use seafoam::{
    Cluster, Error, Event, EventKind, EventKinds, EventOptions, Node, NodeStatus, Result, Settings,
    Validity,
};
use tokio::sync::mpsc::Receiver;

use super::game::Game;
use super::stage::{Player, Stage, TimedEvent};

/// One node of the simulated cluster. An empty name stands for the first one that runs.
pub struct Simulated {
    pub stage: Stage,
    pub name: String,
}

impl Simulated {
    /// Asks the simulation, which gets the name of this node. All questions about a node that does
    /// not run fail with `closed`.
    fn ask<T: Send + 'static>(
        &self,
        question: impl FnOnce(&mut Player, &str) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let mut name = self.name.clone();
        self.stage.ask(move |player| {
            if name.is_empty() {
                let none = || Error::closed_because("no node runs");
                player.game.cluster.running().next().ok_or_else(none)?.clone_into(&mut name);
            }
            question(player, &name)
        })
    }

    fn ask_game<T: Send + 'static>(
        &self,
        question: impl FnOnce(&mut Game, &str) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        self.ask(move |player, name| question(&mut player.game, name))
    }
}

fn leader(game: &mut Game, name: &str) -> Result<Leader> {
    let node = game.cluster.leader_of(name)?;
    let lease = game.cluster.lease(name)?;
    let number = game.cluster.names().position(|other| other == name).unwrap_or_default();
    let known = game.cluster.world().engine(number).and_then(|engine| engine.leader());
    Ok(Leader { node, term: known.map_or(0, |(_, term)| term), lease })
}

/// Returns the events that describe the present state, as a subscription to a real node has them.
fn present(game: &mut Game, name: &str) -> Result<Vec<Event>> {
    let status = |node: Arc<Node>| Event::Status {
        status: node.status,
        previous: NodeStatus::Unknown,
        source: Arc::clone(&node.status_source),
        node,
    };
    let mut events: Vec<_> = game.cluster.all_nodes(name)?.into_iter().map(status).collect();
    let Leader { node, term, .. } = leader(game, name)?;
    events.push(Event::Leader { leader: node, term, scope: None });
    events.push(Event::Validity { validity: game.cluster.validity(name)? });
    Ok(events)
}

impl Member for Simulated {
    fn local_node(&self) -> Result<Arc<Node>> {
        let missing = || Error::internal("the node is missing from its own table");
        self.ask_game(move |game, name| game.cluster.node(name, name)?.ok_or_else(missing))
    }

    fn all_nodes(&self) -> Result<Vec<Arc<Node>>> {
        self.ask_game(|game, name| game.cluster.all_nodes(name))
    }

    fn node(&self, other: &str) -> Result<Option<Arc<Node>>> {
        let other = other.to_owned();
        self.ask_game(move |game, name| game.cluster.node(name, &other))
    }

    fn why(&self, other: &str) -> Result<Reason> {
        let other = other.to_owned();
        self.ask_game(move |game, name| {
            let why = game.cluster.why(name, &other)?;
            Ok(Reason { why, at: Some(game.cluster.world().wall_millis()) })
        })
    }

    fn links(&self) -> Result<Links> {
        self.ask_game(|game, name| Ok(game.links(name)))
    }

    fn groups(&self) -> Result<BTreeMap<String, Vec<Arc<str>>>> {
        Ok(BTreeMap::new()) // the simulated programs join none
    }

    fn stuck_groups(&self) -> Result<BTreeMap<Arc<str>, Vec<Arc<str>>>> {
        Ok(BTreeMap::new())
    }

    fn leader(&self) -> Result<Leader> {
        self.ask_game(leader)
    }

    fn quorum(&self) -> Result<(Arc<Validity>, bool)> {
        self.ask_game(|game, name| Ok((game.cluster.validity(name)?, game.cluster.is_valid(name)?)))
    }

    fn settings(&self) -> Result<Settings> {
        self.ask_game(|game, name| game.cluster.settings(name).cloned())
    }

    fn events(&self, options: EventOptions) -> Result<Box<dyn Feed>> {
        self.ask(move |player, name| {
            let first = if options.initial { present(&mut player.game, name)? } else { Vec::new() };
            let wall = player.game.cluster.world().wall_millis();
            let number = player.game.cluster.names().position(|other| other == name);
            let later = player.follow(number.unwrap_or_default());
            let first = first.into_iter().map(|event| (Arc::new(event), wall));
            let feed: Box<dyn Feed> = Box::new(Events {
                first: first.collect::<Vec<_>>().into_iter(),
                later,
                kinds: options.kinds,
            });
            Ok(feed)
        })
    }

    fn cluster(&self) -> Result<&Cluster> {
        let text = "a simulated node does not answer this request";
        Err(Error::not_available(text))
    }
}

/// The events of a simulated node.
struct Events {
    first: std::vec::IntoIter<TimedEvent>,
    later: Receiver<TimedEvent>,
    kinds: EventKinds,
}

impl Feed for Events {
    fn poll_event(&mut self, context: &mut Context<'_>) -> Poll<Option<(Arc<Event>, Option<u64>)>> {
        loop {
            let next = match self.first.next() {
                Some(next) => Some(next),
                None => match self.later.poll_recv(context) {
                    Poll::Ready(next) => next,
                    Poll::Pending => return Poll::Pending,
                },
            };
            let Some((event, at)) = next else { return Poll::Ready(None) };
            if self.kinds.contains(event.kind()) || event.kind() == EventKind::Closed {
                return Poll::Ready(Some((event, Some(at))));
            }
        }
    }
}
