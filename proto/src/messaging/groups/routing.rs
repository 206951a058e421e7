//! Connects [`Subjects`] to the members of a group: carries its updates, and completes the calls that wait for them.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use crate::api::error::{Error, ErrorCode, Result};
use crate::api::event::GroupEvent;
use crate::api::level::LogLevel;
use crate::api::node::Node;
use crate::context::Context;
use crate::ids::Ticket;
use crate::membership::members::{MemberId, SELF};
use crate::messaging::groups::group::{Group, Inbox, Io};
use crate::messaging::groups::left;
use crate::messaging::groups::peer::Peer;
use crate::messaging::groups::sending::{Audience, Sender};
use crate::messaging::subjects::{Condition, PATIENCE, PresenceChange, Subjects};
use crate::messaging::transport::{Extension, cost};
use crate::output::Notice;
use crate::support::invariant::Invariant;
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::timers::Timer;

/// Interval at which waiting calls check whether a member has become stuck.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// Minimum interval between two warnings about incomplete presence.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

#[derive(Default)]
pub(super) struct Routing {
    pub(super) subjects: Subjects,
    /// Whether any member is known to use subjects or presence. Until then, the group sends no updates.
    pub(super) is_active: bool,
    /// Whether members of version 0.1.0 get all messages to subjects.
    pub(super) includes_older: bool,
    /// Whether the application reads subjects and presence although it has joined only to send.
    pub(super) observes: bool,
    /// Calls that wait until the members have a version of this node's log, the oldest one first.
    pub(super) changes: VecDeque<(u64, Ticket)>,
    /// Calls that wait for the snapshots of members.
    pub(super) queries: Vec<Query>,
    /// The total [`cost`] of the queries.
    pub(super) query_cost: usize,
    /// Counts the requests to subjects.
    requests: u64,
    next_warning: Time,
}

/// A call that depends on the subscriptions or entries of other members.
pub(super) struct Query {
    pub(super) ticket: Ticket,
    pub(super) subject: Box<str>,
    /// The encoded request and its deadline, or `None` for a list of presence entries.
    pub(super) request: Option<(Arc<[u8]>, Time)>,
}

impl Query {
    pub(super) fn cost(&self) -> usize {
        cost(self.subject.len() + self.request.as_ref().map_or(0, |(payload, _)| payload.len()))
    }

    fn fail(&self, ctx: &mut Context, error: Error) {
        let error = Some(Arc::new(error));
        let event = match self.request {
            Some(_) => {
                ctx.node(SELF).map(|node| GroupEvent::Answer { node, bytes: Arc::default(), error })
            }
            None => Some(GroupEvent::Closed { error }),
        };
        ctx.notices.push_back(Notice::GroupAnswer { ticket: self.ticket.0, event, is_last: true });
    }
}

impl Routing {
    /// Fails the waiting calls, because the application leaves the group.
    pub(super) fn fail_calls(&mut self, ctx: &mut Context) {
        self.query_cost = 0;
        self.queries.drain(..).for_each(|query| query.fail(ctx, left()));
        let failed = |(_, Ticket(ticket))| Notice::Sent { ticket, acknowledged: false };
        ctx.notices.extend(self.changes.drain(..).map(failed));
    }

    fn send_update(&mut self, io: &mut Io<'_>, peer: &mut Peer) {
        if peer.left.is_some() || !peer.channel.has_revision_2 {
            return;
        }
        self.subjects.add_member(io.now, peer.id(), peer.channel.instance());
        let sending = &peer.channel.sending;
        let update = self.subjects.next_update(
            io.now,
            peer.id(),
            sending.progress().1,
            sending.next_number(),
        );
        if let Some(update) = update {
            let payloads = [Extension::Update(&update).encode()];
            peer.channel.send(io.transport, io.ctx, io.now, Extension::KIND, &payloads, None);
        }
    }

    /// Returns the subscriber with the fewest unanswered requests of this node, preferring healthy ones. Equal ones
    /// take turns, in an order that depends on `salt`, so that senders do not all begin with the same one.
    fn choose(
        &mut self,
        peers: &mut SortedMap<MemberId, Peer>,
        subject: &str,
        salt: u64,
    ) -> Option<MemberId> {
        let subscribers = self.subjects.subscribers(subject).filter_map(|id| peers.get(&id));
        let chosen = subscribers.filter(|peer| peer.reads()).min_by_key(|peer| {
            let sending = &peer.channel.sending;
            let is_in_trouble = peer.suspected_since.is_some()
                || sending.full_since().is_some()
                || peer.is_unreachable();
            (is_in_trouble, sending.load(), peer.last_chosen, peer.channel.instance() ^ salt)
        });
        let id = chosen?.id();
        self.requests += 1;
        peers.get_mut(&id)?.last_chosen = self.requests;
        Some(id)
    }
}

fn condition(peers: &SortedMap<MemberId, Peer>, now: Time, id: MemberId) -> Condition {
    match peers.get(&id).invariant("subjects know only the members of their group") {
        Some(peer) if peer.channel.sending.is_held() => Condition::Full,
        Some(peer) if !peer.is_stuck(now) => Condition::Healthy,
        _ => Condition::Stuck,
    }
}

/// Adds the node to each entry.
fn with_nodes(
    ctx: &Context,
    entries: impl IntoIterator<Item = PresenceChange>,
) -> Vec<(PresenceChange, Arc<Node>)> {
    let mut nodes = SortedMap::new();
    let with_node = |entry: PresenceChange| {
        let node = nodes.get_or_insert_with(entry.member, || ctx.node(entry.member)).clone();
        Some((entry, node.invariant("a member leaves its groups before the table")?))
    };
    entries.into_iter().filter_map(with_node).collect()
}

fn presence_event((entry, node): (PresenceChange, Arc<Node>)) -> GroupEvent {
    let PresenceChange { name, value, joined, .. } = entry;
    GroupEvent::Presence { node, subject: name.subject, key: name.key, value, joined }
}

/// The part of a group that subjects and presence use.
pub(crate) struct Router<'group> {
    pub(super) routing: &'group mut Routing,
    pub(super) sender: Sender<'group>,
    pub(super) inbox: &'group mut Inbox,
    pub(super) is_leaving: bool,
    pub(super) only_sends: bool,
}

impl Group {
    pub(crate) fn router(&mut self) -> Router<'_> {
        let (is_leaving, only_sends) = (self.is_leaving(), self.only_sends);
        let Self { id, name, peers, published, routing, inbox, .. } = self;
        Router {
            routing,
            sender: Sender { id: *id, name, peers, published },
            inbox,
            is_leaving,
            only_sends,
        }
    }
}

impl Router<'_> {
    pub(super) fn activate(&mut self, io: &mut Io<'_>) {
        if !std::mem::replace(&mut self.routing.is_active, true) {
            self.advance(io, None);
        }
    }

    /// Sends the updates that are due, to one member or to all, and passes events and results to the application.
    pub(crate) fn advance(&mut self, io: &mut Io<'_>, only: Option<MemberId>) {
        if !self.routing.is_active {
            return;
        }
        let changes = with_nodes(io.ctx, self.routing.subjects.take_presence_changes());
        if self.is_leaving {
            return;
        }
        for change in changes {
            self.inbox.unread += cost(change.0.value.len());
            io.ctx.notices.push_back(Notice::Group {
                group: self.sender.id.0,
                event: presence_event(change),
            });
        }
        let Self { routing, sender: Sender { peers, .. }, .. } = self;
        match only {
            Some(id) => peers.get_mut(&id).into_iter().for_each(|it| routing.send_update(io, it)),
            None => peers.values_mut().for_each(|it| routing.send_update(io, it)),
        }
        while let Some(&(version, Ticket(ticket))) = routing.changes.front()
            && routing.subjects.complete(io.now, version, |id| condition(peers, io.now, id))
        {
            routing.changes.pop_front();
            io.ctx.notices.push_back(Notice::Sent { ticket, acknowledged: true });
        }
        if !routing.changes.is_empty() {
            io.ctx.timers.arm_by(io.now + CHECK_INTERVAL, Timer::GroupSubjects(self.sender.id));
        }
    }

    /// Continues the calls that wait for snapshots.
    pub(crate) fn retry_queries(&mut self, io: &mut Io<'_>) {
        for query in std::mem::take(&mut self.routing.queries) {
            if self.try_query(io, &query).map_err(|error| query.fail(io.ctx, error)) == Ok(false) {
                self.routing.queries.push(query);
            } else {
                self.routing.query_cost -= query.cost();
            }
        }
    }

    /// Sends a request or lists presence entries. Returns false if the call must wait for a snapshot.
    pub(super) fn try_query(&mut self, io: &mut Io<'_>, query: &Query) -> Result<bool> {
        let Query { ticket, subject, request } = query;
        if let Some((payload, until)) = request
            && let Some(id) =
                self.routing.choose(self.sender.peers, subject, u64::from(io.ctx.short_id()) << 32)
        {
            let timeout = until.since(io.now);
            return self
                .sender
                .ask(io, Audience::One(id), Extension::KIND, payload, *ticket, timeout)
                .map(|()| true);
        }
        let entries = self.routing.subjects.entries(subject)?;
        let is_awaited = |(id, since): (MemberId, Time)| {
            io.now < since + PATIENCE
                && self.sender.peers.get(&id).is_some_and(|it| !it.is_stuck(io.now))
        };
        if self.routing.subjects.loading().any(is_awaited) {
            let until = request.as_ref().map_or(Time::NEVER, |(_, until)| *until);
            if until <= io.now {
                let text = format!("the subscribers of {subject:?} were not known in time");
                return Err(Error::new(ErrorCode::Timeout, text));
            }
            io.ctx
                .timers
                .arm_by(until.min(io.now + CHECK_INTERVAL), Timer::GroupSubjects(self.sender.id));
            return Ok(false);
        }
        let unknown = self.routing.subjects.loading().find_map(|(id, _)| io.ctx.members.get(id));
        let unknown = unknown.map(|member| Arc::clone(&member.identity.name));
        if request.is_some() {
            let unknown =
                unknown.map(|name| format!(", but {name} has not sent its subscriptions"));
            let unknown = unknown.unwrap_or_default();
            let text = format!(
                "no other member of the group {:?} has subscribed to {subject:?}{unknown}",
                self.sender.name
            );
            return Err(Error::new(ErrorCode::NotAvailable, text));
        }
        let mut entries = with_nodes(io.ctx, entries);
        if let Some(name) = unknown.filter(|_| self.routing.next_warning <= io.now) {
            self.routing.next_warning = io.now + WARNING_INTERVAL;
            let group = self.sender.name;
            let text = format!(
                "presence in the group {group:?} is incomplete: {name} has not sent its entries"
            );
            io.ctx.log(LogLevel::Warn, text);
        }
        entries
            .sort_by(|one, other| (&one.0.name, &one.1.name).cmp(&(&other.0.name, &other.1.name)));
        for event in entries.into_iter().map(presence_event).map(Some).chain([None]) {
            let is_last = event.is_none();
            io.ctx.notices.push_back(Notice::GroupAnswer { ticket: ticket.0, event, is_last });
        }
        Ok(true)
    }

    /// Handles an update of a member. Returns `None` if it breaks the rules.
    pub(super) fn on_update(&mut self, io: &mut Io<'_>, id: MemberId, update: &[u8]) -> Option<()> {
        let peer = self.sender.peers.get_mut(&id).invariant("the member is a peer of the group")?;
        peer.channel.has_revision_2 = true; // its tag may not have arrived
        if peer.left.is_none() {
            self.routing.subjects.add_member(io.now, id, peer.channel.instance());
        }
        let has_missed = self.routing.subjects.on_update(io.now, id, update);
        if has_missed == Some(true) {
            peer.channel.send_missed_unknown(io.transport, io.ctx, io.now);
        }
        self.activate(io);
        self.advance(io, Some(id));
        self.retry_queries(io);
        has_missed.map(drop)
    }
}
