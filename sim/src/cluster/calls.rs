//! Methods that read a node's state or send it a command. Their names match those of the real
//! cluster.

use std::collections::BTreeMap;
use std::sync::Arc;

use seafoam_proto::Engine;
use seafoam_proto::Time;
use seafoam_proto::unstable::ClusterPlacement;
use seafoam_proto::unstable::name_wait;
use seafoam_proto::{
    Error, ErrorCode, GroupEvent, Label, Lease, Node, NodeStatus, Result, Settings, Stats,
    Validity, Why, WorkReport,
};

use super::Cluster;
use crate::host::Host;
use crate::world::World;

/// Maximum number of call outcomes that are kept. The oldest is dropped first.
pub(super) const OUTCOMES_KEPT: usize = 4096;

/// Identifies a call that takes time. [`Cluster::outcome`] returns its result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ticket(u64);

/// A call and its result.
#[derive(Debug)]
struct Asked {
    by: usize,
    outcome: Option<Result<()>>,
    /// Whether the call fails if a receiver is gone: a message to one member of a group.
    needs_receiver: bool,
    /// Answers of the members of a group.
    answers: Vec<GroupEvent>,
    report: Option<WorkReport>,
    /// Whether the call is a claim that has won.
    has_won: bool,
}

#[derive(Debug, Default)]
pub(super) struct Tickets {
    last: u64,
    asked: BTreeMap<u64, Asked>,
}

impl Tickets {
    fn next(&mut self, by: usize) -> u64 {
        self.last += 1;
        if self.asked.len() >= OUTCOMES_KEPT {
            self.asked.pop_first();
        }
        self.asked.insert(
            self.last,
            Asked {
                by,
                outcome: None,
                needs_receiver: false,
                answers: Vec::new(),
                report: None,
                has_won: false,
            },
        );
        self.last
    }

    fn done(&mut self, ticket: u64, outcome: Result<()>) {
        if let Some(asked) = self.asked.get_mut(&ticket) {
            asked.outcome = Some(outcome);
        }
    }

    pub(super) fn sent(&mut self, ticket: u64, acknowledged: bool) {
        let text = "the node did not acknowledge the message; whether it has it is not known";
        self.done(ticket, if acknowledged { Ok(()) } else { Err(timeout(text)) });
    }

    /// Marks a message to one member of a group, which fails if the member is gone.
    pub(super) fn need_receiver(&mut self, ticket: Ticket) {
        if let Some(asked) = self.asked.get_mut(&ticket.0) {
            asked.needs_receiver = true;
        }
    }

    /// A message to members of a group has arrived, or they are gone.
    pub(super) fn sent_to_group(&mut self, ticket: u64, missing: &[Arc<Node>]) {
        let Some(asked) = self.asked.get_mut(&ticket) else { return };
        asked.outcome = Some(match missing.first().filter(|_| asked.needs_receiver) {
            Some(gone) => Err(timeout(&format!(
                "{} has died or left the group, or is unreachable; it may have received the message nevertheless",
                gone.name
            ))),
            None => Ok(()),
        });
    }

    pub(super) fn answered(&mut self, ticket: u64, answer: Option<GroupEvent>, is_last: bool) {
        if let Some(asked) = self.asked.get_mut(&ticket) {
            asked.answers.extend(answer);
        }
        if is_last {
            self.done(ticket, Ok(()));
        }
    }

    pub(super) fn reported(&mut self, ticket: u64, report: WorkReport) {
        if let Some(asked) = self.asked.get_mut(&ticket) {
            (asked.report, asked.outcome) = (Some(report), Some(Ok(())));
        }
    }

    pub(super) fn report(&self, ticket: Ticket) -> Option<&WorkReport> {
        self.asked.get(&ticket.0)?.report.as_ref()
    }

    pub(super) fn claimed(&mut self, ticket: u64, result: Result<bool>) {
        if let Some(asked) = self.asked.get_mut(&ticket) {
            asked.has_won = result == Ok(true);
        }
        self.done(ticket, result.map(drop));
    }

    pub(super) fn has_won(&self, ticket: Ticket) -> bool {
        self.asked.get(&ticket.0).is_some_and(|asked| asked.has_won)
    }

    pub(super) fn resigned(&mut self, ticket: u64, done: bool) {
        let text = "the other node did not come to lead in time: this one gave up, and whoever \
                    stands first leads";
        self.done(ticket, if done { Ok(()) } else { Err(timeout(text)) });
    }

    /// Fails all pending calls of an ended process with `closed`.
    pub(super) fn fail(&mut self, by: usize, how: &str) {
        for asked in self.asked.values_mut().filter(|asked| asked.by == by) {
            let closed = || Error::new(ErrorCode::Closed, format!("the node does not run: {how}"));
            asked.outcome.get_or_insert_with(|| Err(closed()));
        }
    }
}

fn timeout(text: &str) -> Error {
    Error::new(ErrorCode::Timeout, text)
}

/// Methods that read a node's state. Most return `unknown_node` for an unknown name and `closed`
/// for a node that is not running.
impl Cluster {
    /// Returns all nodes in the member table of `node`, sorted by name.
    ///
    /// # Errors
    /// `unknown_node`, `closed`.
    pub fn all_nodes(&self, node: &str) -> Result<Vec<Arc<Node>>> {
        let number = self.runs(node)?;
        Ok(self.world.aged(number).collect())
    }

    /// Returns the nodes that `node` lists as ALIVE or SUSPECTED, including `node` itself.
    ///
    /// # Errors
    /// `unknown_node`, `closed`.
    pub fn healthy_nodes(&self, node: &str) -> Result<Vec<Arc<Node>>> {
        let number = self.runs(node)?;
        Ok(self.world.aged(number).filter(|node| node.is_healthy()).collect())
    }

    /// Returns the healthy member that owns `key`, according to the member table of `node`.
    ///
    /// Only members that have all of `tags` are considered. Returns `None` if there is none.
    ///
    /// # Errors
    /// `unknown_node`, `closed`.
    pub fn owner(
        &self,
        node: &str,
        key: &[u8],
        tags: &BTreeMap<String, String>,
    ) -> Result<Option<Arc<Node>>> {
        Ok(self.owners(node, key, 1, tags)?.into_iter().next())
    }

    /// Returns the first `count` owners of `key`, in order of preference, according to the member
    /// table of `node`.
    ///
    /// Returns fewer if not enough members have all of `tags`.
    ///
    /// # Errors
    /// `unknown_node`, `closed`.
    pub fn owners(
        &self,
        node: &str,
        key: &[u8],
        count: usize,
        tags: &BTreeMap<String, String>,
    ) -> Result<Vec<Arc<Node>>> {
        let has_left = self.node(node, node)?.is_some_and(|me| me.status == NodeStatus::Left);
        if has_left || name_wait(self.engine(node)?).is_some() {
            return Ok(Vec::new());
        }
        let mut nodes = self.healthy_nodes(node)?;
        nodes.sort_by(|one, other| one.name.cmp(&other.name));
        let placement = ClusterPlacement::new(&mut nodes.iter().map(|node| &**node), tags);
        Ok(placement.owners(key, count, None).map(|place| Arc::clone(&nodes[place])).collect())
    }

    /// Returns the entry for `other` in the member table of `node`, or `None` if it is not listed.
    /// `other` is a name or an address.
    ///
    /// # Errors
    /// `unknown_node` if there is no node called `node`; `closed` if `node` is not running.
    pub fn node(&self, node: &str, other: &str) -> Result<Option<Arc<Node>>> {
        let number = self.runs(node)?;
        let by_name = self.world.view(number, other);
        let by_address = || self.world.table(number).find(|node| &*node.address == other);
        Ok(by_name.or_else(by_address).map(|found| self.world.with_age(number, found)))
    }

    /// Returns the leader that was last announced to `node`, or `None`.
    ///
    /// # Errors
    /// `unknown_node`, `closed`.
    pub fn leader_of(&self, node: &str) -> Result<Option<Arc<Node>>> {
        let number = self.runs(node)?;
        let heard = self.world.engine(number).and_then(Engine::leader);
        let found = heard.and_then(|(name, _)| self.world.view(number, &name));
        Ok(found.map(|found| self.world.with_age(number, found)))
    }

    /// Returns true if `node` is the leader now, by its own clock. Returns false if it is not
    /// running.
    ///
    /// # Errors
    /// `unknown_node`.
    pub fn is_leader(&self, node: &str) -> Result<bool> {
        self.number(node).map(|number| self.world.leads(number).is_some())
    }

    /// Returns the lease that `node` holds now, or `None` if it is not the leader.
    ///
    /// # Errors
    /// `unknown_node`, `closed`.
    pub fn lease(&self, node: &str) -> Result<Option<Lease>> {
        let number = self.runs(node)?;
        Ok(self.world.lease(number))
    }

    /// Returns the validity of `node`: whether its side of a partition has a quorum of the
    /// lighthouses, and which lighthouses are missing.
    ///
    /// # Errors
    /// `unknown_node`, `closed`.
    pub fn validity(&self, node: &str) -> Result<Arc<Validity>> {
        Ok(Arc::clone(self.engine(node)?.validity()))
    }

    /// Returns true if `node` is VALID now, by its own clock. Returns false if it is not running.
    ///
    /// # Errors
    /// `unknown_node`.
    pub fn is_valid(&self, node: &str) -> Result<bool> {
        self.number(node).map(|number| self.valid_now(number))
    }

    pub(super) fn valid_now(&self, number: usize) -> bool {
        let now = self.world.clock_of(number);
        self.world.engine(number).is_some_and(|engine| now < engine.valid_until())
    }

    /// Returns the reason why `node` considers `other` suspected or dead.
    ///
    /// # Errors
    /// `unknown_node` for either node, `closed`.
    pub fn why(&self, node: &str, other: &str) -> Result<Why> {
        let number = self.runs(node)?;
        self.engine(node)?.why(self.world.clock_of(number), other)
    }

    /// Returns the engine counters of `node`. The socket counters are 0.
    ///
    /// # Errors
    /// `unknown_node`, `closed`.
    pub fn stats(&self, node: &str) -> Result<Stats> {
        Ok(self.engine(node)?.stats())
    }

    /// Returns all settings of `node`.
    ///
    /// # Errors
    /// `unknown_node`.
    pub fn settings(&self, node: &str) -> Result<&Settings> {
        let number = self.number(node)?;
        let process = self.processes.get(number);
        process.map(|process| &process.settings).ok_or_else(|| self.not_running(node))
    }

    pub(super) fn engine(&self, node: &str) -> Result<&Engine> {
        self.world.engine(self.runs(node)?).ok_or_else(|| self.not_running(node))
    }

    pub(super) fn not_running(&self, node: &str) -> Error {
        Error::new(ErrorCode::Closed, format!("{node} does not run"))
    }
}

/// Commands. Their effects happen while virtual time advances.
impl Cluster {
    pub(super) fn command<T>(
        &mut self,
        node: &str,
        command: impl FnOnce(&mut Engine, Time) -> Result<T>,
    ) -> Result<T> {
        let number = self.runs(node)?;
        let outcome = self.world.command(number, command);
        self.hear();
        outcome.ok_or_else(|| self.not_running(node))?
    }

    /// Sends a payload from `node` to every other healthy member and returns the label of the
    /// broadcast.
    ///
    /// # Errors
    /// `payload_too_large`, `busy`, `unknown_node`, `closed`.
    pub fn broadcast(&mut self, node: &str, bytes: &[u8]) -> Result<String> {
        let number = self.number(node)?;
        let index = self.command(node, |engine, now| engine.broadcast(now, bytes))?;
        Ok(Label::new(World::address(number), index).to_string())
    }

    /// Sends a payload from `node` to one other node.
    ///
    /// The [outcome](Self::outcome) is `timeout` if the receiver did not acknowledge the payload.
    ///
    /// # Errors
    /// `unknown_node`, also if `to` is not in the member table of `node`; `payload_too_large`,
    /// `busy`, `closed`.
    pub fn send(&mut self, node: &str, to: &str, bytes: &[u8]) -> Result<Ticket> {
        let found = self.node(node, to)?;
        let found = found.and_then(|found| found.address.parse().ok()).ok_or_else(|| {
            let text = format!("{to:?} is not in the table of {node}");
            Error::new(ErrorCode::UnknownNode, text)
        })?;
        self.ask(node, |engine, now, ticket| engine.send(now, found, bytes, ticket))
    }

    /// Gives up the leadership of `node`.
    ///
    /// The [outcome](Self::outcome) is available when a majority of the lighthouses has confirmed
    /// it, or when the lease would have expired.
    ///
    /// # Errors
    /// `not_leader`, `unknown_node`, `closed`.
    pub fn resign(&mut self, node: &str) -> Result<Ticket> {
        self.ask(node, |engine, now, ticket| engine.resign_after_work(now, None, ticket))
    }

    /// Hands the leadership of `node` over to another node.
    ///
    /// The [outcome](Self::outcome) is `timeout` if the other node did not become the leader in
    /// time.
    ///
    /// # Errors
    /// `not_leader`, `unknown_node`, `closed`; `invalid_config` if `to` is not alive or not
    /// eligible.
    pub fn transfer_leadership(&mut self, node: &str, to: &str) -> Result<Ticket> {
        self.ask(node, |engine, now, ticket| engine.resign_after_work(now, Some(to), ticket))
    }

    pub(super) fn ask(
        &mut self,
        node: &str,
        call: impl FnOnce(&mut Engine, Time, u64) -> Result<()>,
    ) -> Result<Ticket> {
        let number = self.runs(node)?;
        let ticket = self.tickets.next(number);
        let asked = self.command(node, |engine, now| call(engine, now, ticket));
        if asked.is_err() {
            self.tickets.asked.remove(&ticket);
        }
        asked.map(|()| Ticket(ticket))
    }

    /// Returns the result of a call that takes time, or `None` while the call is in progress.
    ///
    /// Only the results of the last 4096 calls are kept. For older calls the method returns `None`.
    #[must_use]
    pub fn outcome(&self, ticket: Ticket) -> Option<Result<()>> {
        self.tickets.asked.get(&ticket.0)?.outcome.clone()
    }

    /// Returns the answers to a question that [`ask_group`](Self::ask_group) has asked, in the order
    /// in which they arrived: each is a [`GroupEvent::Answer`].
    #[must_use]
    pub fn answers(&self, ticket: Ticket) -> &[GroupEvent] {
        self.tickets.asked.get(&ticket.0).map_or(&[], |asked| &asked.answers)
    }

    /// Makes `node` leave the cluster. Its process ends when enough members have acknowledged this,
    /// or after 5 s. It first waits for its runs and locks, for up to `work_timeout_millis`.
    ///
    /// # Errors
    /// `unknown_node`, `closed`.
    pub fn leave(&mut self, node: &str) -> Result<()> {
        let number = self.runs(node)?;
        let until = self.world.now + super::LEAVE_TIME;
        if let Some(process) = self.processes.get_mut(number) {
            process.leaving.get_or_insert(until);
        }
        self.command(node, |engine, now| {
            engine.shut_down(now, super::LEAVE_TIME);
            Ok(())
        })
    }

    /// Makes `node` report the status of another node. DEAD and SUSPECTED start a suspicion, which
    /// the other node can refute.
    ///
    /// # Errors
    /// `unknown_node`, `invalid_config`, `closed`.
    pub fn update_node_status(
        &mut self,
        node: &str,
        other: &str,
        status: NodeStatus,
    ) -> Result<()> {
        self.command(node, |engine, now| engine.update_node_status(now, other, status))
    }

    /// Makes `node` remove a DEAD or LEFT member from the tables of all members.
    ///
    /// # Errors
    /// `unknown_node`, `invalid_config` for a member that is healthy, `closed`.
    pub fn forget(&mut self, node: &str, other: &str) -> Result<Arc<Node>> {
        self.command(node, |engine, now| engine.forget(now, other)).map(Arc::new)
    }

    /// Changes a setting of `node` that can be changed at run time. On the leader, `lighthouses` adds
    /// or removes one lighthouse in the whole cluster.
    ///
    /// # Errors
    /// `invalid_config`, `unknown_node`, `closed`; for `lighthouses` also `not_leader` and `busy`.
    /// Nothing has changed.
    pub fn set(&mut self, node: &str, key: &str, text: &str) -> Result<()> {
        let number = self.runs(node)?;
        let mut settings = self.settings(node)?.clone();
        settings.set_live(key, text)?;
        if key == "lighthouses" {
            let list = &settings.lighthouses;
            return self.command(node, |engine, now| engine.change_lighthouses(now, list));
        }
        self.command(node, |engine, now| {
            engine.apply_settings(now, &settings);
            Ok(())
        })?;
        if let Some(process) = self.processes.get_mut(number) {
            process.settings = settings;
        }
        Ok(())
    }
}

/// Values that depend on a node's own clock.
impl World {
    /// Makes hosts record when each member was last heard from. [`Node::age_millis`] needs this.
    pub(super) fn keep_ages(&mut self) {
        self.keeps_ages = true;
    }

    fn aged(&self, by: usize) -> impl Iterator<Item = Arc<Node>> {
        self.table(by).map(move |node| self.with_age(by, node))
    }

    fn with_age(&self, by: usize, node: &Node) -> Arc<Node> {
        let mut node = node.clone();
        let heard = self.hosts.get(by).and_then(|host: &Host| host.heard.get(&node.name));
        if let Some(heard) = heard.filter(|heard| **heard != Time::NEVER) {
            let age = self.clock_of(by).since(*heard).as_millis();
            node.age_millis = u64::try_from(age).unwrap_or(u64::MAX);
        }
        Arc::new(node)
    }

    fn lease(&self, node: usize) -> Option<Lease> {
        let term = self.leads(node)?;
        let (_, until) = self.hosts.get(node)?.lease?;
        let left = until.since(self.clock_of(node)).as_millis();
        let quality = self.tenures().iter().rev().find(|tenure| tenure.node == node)?.quality;
        Some(Lease {
            term,
            remaining_millis: u64::try_from(left).unwrap_or(u64::MAX),
            term_quality: quality,
        })
    }
}
