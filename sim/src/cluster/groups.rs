//! Groups of simulated nodes. The calls match those of a real group.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::unstable::{GroupMessage, Response, Target};
use seafoam_proto::{Engine, Error, ErrorCode, GroupEvent, Node, Result, Time};

use super::Cluster;
use super::calls::Ticket;
use super::story::{EVENTS_KEPT, micros};
use crate::Sending;
use crate::happening::SeenInGroup;

/// The membership of one node in a group. [`Cluster::join_group`] returns it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Group(usize);

#[derive(Debug)]
struct Membership {
    /// Number of the node.
    node: usize,
    name: Arc<str>,
    /// Id of the group in the engine of the node.
    id: u64,
    /// Whether the node has left the group, or its process has ended.
    has_ended: bool,
    events: VecDeque<SeenInGroup>,
}

/// All memberships so far.
#[derive(Debug, Default)]
pub(super) struct Memberships(Vec<Membership>);

impl Memberships {
    pub(super) fn add_event(&mut self, seen: SeenInGroup) {
        let is_its =
            |one: &&mut Membership| !one.has_ended && (one.node, one.id) == (seen.by, seen.group);
        let Some(membership) = self.0.iter_mut().find(is_its) else { return };
        if membership.events.len() >= EVENTS_KEPT {
            membership.events.pop_front();
        }
        membership.events.push_back(seen);
    }

    /// Ends the memberships of a process.
    pub(super) fn end(&mut self, node: usize) {
        for membership in self.0.iter_mut().filter(|one| one.node == node) {
            membership.has_ended = true;
        }
    }
}

/// Groups. The program of a simulated node reads messages at once, and ends its work on keys as soon
/// as it loses them. The test answers requests and exchanges of state with [`reply`](Self::reply).
impl Cluster {
    /// Makes `node` join a group. With `shares_state`, it exchanges its state with the other
    /// members that do.
    ///
    /// # Errors
    /// `invalid_config` for a name that is not accepted, `conflict` if the node is in the group,
    /// `unknown_node`, `closed`.
    pub fn join_group(&mut self, node: &str, name: &str, shares_state: bool) -> Result<Group> {
        self.join_with(node, name, |engine, now| engine.join_group(now, name, shares_state))
    }

    /// Makes `node` join a group with the weight that [`set_weight`](Self::set_weight) changes.
    ///
    /// # Errors
    /// `invalid_config` for a weight that is not accepted; those of [`join_group`](Self::join_group).
    pub fn join_group_with_weight(
        &mut self,
        node: &str,
        name: &str,
        shares_state: bool,
        weight: u8,
    ) -> Result<Group> {
        self.join_with(node, name, |engine, now| {
            engine.join_group_with_weight(now, name, shares_state, weight)
        })
    }

    /// Makes `node` join a group only to send.
    ///
    /// # Errors
    /// Those of [`join_group`](Self::join_group).
    pub fn join_group_for_sending(&mut self, node: &str, name: &str) -> Result<Group> {
        self.join_with(node, name, |engine, now| engine.join_group_for_sending(now, name))
    }

    fn join_with(
        &mut self,
        node: &str,
        name: &str,
        join: impl FnOnce(&mut Engine, Time) -> Result<u64>,
    ) -> Result<Group> {
        let number = self.runs(node)?;
        let joined = self.world.command(number, join);
        let id = joined.ok_or_else(|| self.not_running(node))??;
        self.memberships.0.push(Membership {
            node: number,
            name: name.into(),
            id,
            has_ended: false,
            events: VecDeque::new(),
        });
        self.hear();
        Ok(Group(self.memberships.0.len() - 1))
    }

    /// Makes the node leave the group.
    ///
    /// # Errors
    /// `closed` if it has left, or does not run.
    pub fn leave_group(&mut self, group: Group) -> Result<()> {
        self.in_group(group, |engine, now, id| {
            engine.leave_group(now, id);
            Ok(())
        })?;
        if let Some(membership) = self.memberships.0.get_mut(group.0) {
            membership.has_ended = true;
        }
        Ok(())
    }

    /// Returns the members of the group that the node knows, with itself, sorted by name.
    ///
    /// # Errors
    /// `closed`.
    pub fn group_members(&self, group: Group) -> Result<Vec<Arc<Node>>> {
        let (node, id) = self.membership(group)?;
        Ok(self.engine(&node)?.group_members(self.world.clock_of(self.runs(&node)?), id))
    }

    /// Returns what the node received in the group since a given time, oldest first. Only the last
    /// 65,536 events are kept.
    #[must_use]
    pub fn group_events(&self, group: Group, since: Duration) -> Vec<GroupEvent> {
        let events = self.memberships.0.get(group.0).into_iter().flat_map(|one| &one.events);
        events.filter(|seen| seen.at.0 >= micros(since)).map(|seen| seen.event.clone()).collect()
    }

    /// Returns the keys on which the program of the node works, sorted.
    #[must_use]
    pub fn work(&self, group: Group) -> Vec<Arc<str>> {
        let Some(membership) = self.memberships.0.get(group.0).filter(|one| !one.has_ended) else {
            return Vec::new();
        };
        let mut keys = std::collections::BTreeSet::new();
        for seen in &membership.events {
            if let GroupEvent::Work { added, removed, .. } = &seen.event {
                keys.retain(|key| !removed.contains(key));
                keys.extend(added.iter().cloned());
            }
        }
        keys.into_iter().collect()
    }

    /// Sends a message to all other members of the group, or to one.
    ///
    /// The [outcome](Self::outcome) is available when all of them have it or are gone. It is
    /// `timeout` if a single receiver was gone.
    ///
    /// # Errors
    /// `unknown_node`, `payload_too_large`, `busy`, `closed`.
    pub fn send_to_group(
        &mut self,
        group: Group,
        to: Option<&str>,
        bytes: &[u8],
    ) -> Result<Ticket> {
        let ticket = self.ask_in_group(group, |engine, now, id, ticket| {
            engine.send_to_group(now, (id, to), &[bytes.into()], ticket)
        })?;
        if to.is_some() {
            self.tickets.need_receiver(ticket);
        }
        Ok(ticket)
    }

    /// Sends a message to the members of the group that have these names.
    ///
    /// # Errors
    /// `payload_too_large`, `busy`, `closed`.
    pub fn publish_to(&mut self, group: Group, names: &[&str], bytes: &[u8]) -> Result<Ticket> {
        self.ask_in_group(group, |engine, now, id, ticket| {
            let message = GroupMessage::new(Target::members(names), bytes, Response::None);
            engine.send_message(now, id, message, Some((ticket, None)))
        })
    }

    /// Returns the owner of a key in the group, as the node sees it.
    ///
    /// # Errors
    /// `closed`; `conflict` if a member shares keys exclusively.
    pub fn group_owner(&self, group: Group, key: &[u8]) -> Result<Option<Arc<Node>>> {
        Ok(self.group_owners(group, key, 1, false)?.pop())
    }

    /// Returns the first `count` owners of a key in the group, which are spread over its datacenters.
    ///
    /// # Errors
    /// Those of [`group_owner`](Self::group_owner).
    pub fn group_owners(
        &self,
        group: Group,
        key: &[u8],
        count: usize,
        nearest_first: bool,
    ) -> Result<Vec<Arc<Node>>> {
        let (node, id) = self.membership(group)?;
        self.engine(&node)?.group_owners(
            self.world.clock_of(self.runs(&node)?),
            id,
            key,
            count,
            nearest_first,
        )
    }

    /// Changes the weight of the node in the group. With 0, it owns no keys.
    ///
    /// # Errors
    /// `invalid_config` for a weight that is not accepted, `conflict` if the node only sends, `closed`.
    pub fn set_weight(&mut self, group: Group, weight: u8) -> Result<()> {
        self.in_group(group, |engine, now, id| engine.set_group_weight(now, id, weight))
    }

    /// Asks all other members of the group, or one. [`answers`](Self::answers) returns what they
    /// have answered so far. The [outcome](Self::outcome) is available after the last answer.
    ///
    /// # Errors
    /// `unknown_node`, `payload_too_large`, `busy`, `closed`.
    pub fn ask_group(
        &mut self,
        group: Group,
        to: Option<&str>,
        bytes: &[u8],
        timeout: Duration,
    ) -> Result<Ticket> {
        self.ask_in_group(group, |engine, now, id, ticket| {
            engine.ask_group(now, (id, to), &bytes.into(), (ticket, timeout))
        })
    }

    /// Replies to the [`Request`](GroupEvent::Request) or [`State`](GroupEvent::State) with this
    /// `id`, or says why there is no answer.
    ///
    /// # Errors
    /// `payload_too_large`, `busy`, `closed`.
    pub fn reply(&mut self, group: Group, id: u64, reply: Result<&[u8], &str>) -> Result<()> {
        self.in_group(group, |engine, now, _| engine.reply(now, id, reply.map(Arc::from)))
    }

    /// Shares keys with the other members that call this with the same keys.
    ///
    /// # Errors
    /// `invalid_config` for a key or a weight that is not accepted, `closed`.
    pub fn share<Key: AsRef<str>>(
        &mut self,
        group: Group,
        keys: &[Key],
        weight: impl Into<Option<u8>>,
    ) -> Result<()> {
        let keys = keys.iter().map(|key| key.as_ref().into()).collect();
        self.in_group(group, |engine, now, id| engine.share_work(now, id, keys, weight))
    }

    /// Shares keys so that one member at most works on each.
    ///
    /// # Errors
    /// `not_available` without lighthouses, `conflict` if the node shares keys in the other way, and
    /// those of [`share`](Self::share).
    pub fn share_exclusively<Key: AsRef<str>>(
        &mut self,
        group: Group,
        keys: &[Key],
        weight: impl Into<Option<u8>>,
    ) -> Result<()> {
        let keys = keys.iter().map(|key| key.as_ref().into()).collect();
        self.in_group(group, |engine, now, id| engine.share_work_exclusively(now, id, keys, weight))
    }

    /// Returns the number to send with writes about a key of exclusive work, or `None` if the node
    /// must not work on it now.
    ///
    /// # Errors
    /// `closed`.
    pub fn fence(&mut self, group: Group, key: &str) -> Result<Option<u64>> {
        self.in_group(group, |engine, now, id| Ok(engine.fence(now, id, key)))
    }

    /// Returns a number like that of [`fence`](Self::fence), but below 2^53.
    ///
    /// # Errors
    /// `closed`.
    pub fn token(&mut self, group: Group, key: &str) -> Result<Option<u64>> {
        self.in_group(group, |engine, now, id| Ok(engine.token(now, id, key)))
    }

    /// Returns the name of the node and the id of the group in its engine.
    fn membership(&self, group: Group) -> Result<(String, u64)> {
        let membership = self.memberships.0.get(group.0);
        let membership = membership.ok_or_else(|| closed("this cluster has no such group"))?;
        let node = self.name(membership.node);
        if membership.has_ended {
            return Err(closed(&format!("{node} is no longer in the group {}", membership.name)));
        }
        Ok((node.to_owned(), membership.id))
    }

    pub(super) fn in_group<T>(
        &mut self,
        group: Group,
        call: impl FnOnce(&mut Engine, Time, u64) -> Result<T>,
    ) -> Result<T> {
        let (node, id) = self.membership(group)?;
        self.command(&node, |engine, now| call(engine, now, id))
    }

    pub(super) fn ask_in_group(
        &mut self,
        group: Group,
        call: impl FnOnce(&mut Engine, Time, u64, u64) -> Result<()>,
    ) -> Result<Ticket> {
        let (node, id) = self.membership(group)?;
        self.ask(&node, |engine, now, ticket| call(engine, now, id, ticket))
    }
}

fn closed(text: &str) -> Error {
    Error::new(ErrorCode::Closed, text)
}
