//! The voter lists and states that other members publish.
//!
//! They are not gossiped. A voter asks each process that is a voter once, and so does the leader or a
//! node with an admin endpoint. The leader also asks the nodes to which it would pass the lead.
//! Other nodes ask only after a sign of another list. A voter that cannot
//! vote is polled until it can, so a cluster at rest sends nothing. If its disk fails, it informs those that have asked.
//!
//! Requests and responses are LIST_NEWS messages with the sender's list. The counter of the ballot holds:
//!
//! | bits | content |
//! | --- | --- |
//! | 0 | always set |
//! | 1 | the sender requests a response |
//! | 2 | the sender has copied the claims for its list |
//! | 3 | another process on its host may take its port and its vote |
//! | 8 to 15 | its [`VoteState`] |
//! | 16 to 23 | the scope of its election |

use std::sync::Arc;
use std::time::Duration;

use super::io::ElectionIo;
use super::list_file::{parse, render};
use super::overlap::is_unsafe;
use super::owners::own_owner;
use super::rules::Ballot;
use super::vote_state::VoteState;
use super::voter_list::VoterList;
use crate::api::config::Settings;
use crate::api::lighthouses::LighthouseEntry;
use crate::context::Context;
use crate::membership::members::{Member, MemberId, SELF};
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::wire::{ElectionMessage, NO_DATACENTER};

const PUBLISHES: u8 = 1;
const REQUESTS: u8 = 1 << 1;
const HAS_CLAIMS: u8 = 1 << 2;
const SHARES_PORT: u8 = 1 << 3;

/// Interval between the first requests to a member.
const RETRY_INTERVAL: Duration = Duration::from_millis(250);
/// Number of requests without a response after which none is expected soon.
const TRIES: u8 = 6;
/// Number of times that the interval doubles after that, to about a minute.
const DOUBLINGS: u8 = 8;
/// Interval between two requests to a voter whose state is expected to change.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Maximum number of requests at one time. Their responses fit into the smallest receive buffers.
const REQUESTS_PER_ROUND: usize = 64;
/// Interval between two such rounds.
const ROUND_INTERVAL: Duration = Duration::from_millis(25);

/// The voter list of a member.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct PeerList {
    pub(super) version: u32,
    pub(super) scope: u8,
    pub(super) configuration: u64,
    /// All voters. They decide claims.
    pub(super) names: Vec<Arc<str>>,
    /// The voters of the scope. They elect its leader.
    pub(super) electors: Vec<Arc<str>>,
}

impl PeerList {
    fn new(entries: &[LighthouseEntry], version: u32, scope: u8, configuration: u64) -> Arc<Self> {
        let name = |entry: &LighthouseEntry| Arc::from(entry.name.as_str());
        let elects =
            |entry: &&LighthouseEntry| scope == NO_DATACENTER || entry.datacenter == Some(scope);
        let names = entries.iter().map(name).collect();
        let electors = entries.iter().filter(elects).map(name).collect();
        Arc::new(Self { version, scope, configuration, names, electors })
    }

    fn of_this_node(settings: &Settings, voters: &VoterList) -> Arc<Self> {
        Self::new(
            &settings.lighthouse_entries(),
            voters.version,
            voters.scope,
            voters.configuration,
        )
    }

    /// Returns whether both are the same list. Leases and scopes may differ.
    pub(super) fn is_same(&self, other: &Self) -> bool {
        self.version == other.version && self.names == other.names
    }

    /// Returns whether the state of a voter with the other list decides if this node may vote.
    fn may_conflict(&self, other: &Self) -> bool {
        self.version != other.version
            || is_unsafe(&self.names, &other.names)
            || self.scope == other.scope && is_unsafe(&self.electors, &other.electors)
    }
}

/// What a member has published.
pub(super) struct PublishedList {
    pub(super) list: Arc<PeerList>,
    pub(super) state: VoteState,
    pub(super) has_claims: bool,
    shares_port: bool,
}

/// One process that was asked, or has published something of interest.
pub(super) struct ListSource {
    short_id: u32,
    pub(super) published: Option<PublishedList>,
    /// Whether a response is wanted.
    is_open: bool,
    /// Number of requests since the last response.
    tries: u8,
    /// Time of the last request or response.
    at: Time,
}

impl ListSource {
    const fn new(short_id: u32, now: Time) -> Self {
        Self { short_id, published: None, is_open: true, tries: 0, at: now }
    }

    /// Returns whether a response can still be expected.
    pub(super) const fn is_awaited(&self) -> bool {
        self.is_open && self.tries <= TRIES
    }

    /// Returns when the next request is due. `is_polled` is whether to ask again after a response.
    fn next_request(&self, is_polled: bool) -> Time {
        match (self.is_open, self.tries) {
            (true, 0) => Time::ZERO,
            (true, tries) => {
                self.at + RETRY_INTERVAL * (1 << tries.saturating_sub(TRIES).min(DOUBLINGS))
            }
            (false, _) if is_polled => self.at + POLL_INTERVAL,
            (false, _) => Time::NEVER,
        }
    }
}

/// The fields that precede a published list.
#[derive(Clone, Copy)]
pub(super) struct ListHead {
    /// The sender's flags, vote state and scope, one byte each.
    pub(super) counter: u32,
    pub(super) version: u32,
    pub(super) configuration: u64,
}

/// What must follow a list that a member has published.
pub(super) struct Publication {
    /// Only the list of a voter can cause a conflict.
    pub(super) is_from_voter: bool,
    pub(super) wants_response: bool,
    /// Whether the member is in the same scope, and has another `leader_lease_millis`.
    pub(super) has_other_lease: bool,
}

/// The lists and states of other members.
pub(crate) struct Peers {
    /// The list of this node.
    pub(super) own: Arc<PeerList>,
    /// At most one entry for each healthy member.
    known: SortedMap<MemberId, ListSource>,
    /// Whether a report was requested.
    is_watched: bool,
    /// Whether another process on this host may take the place of this one.
    shares_port: bool,
    /// Time of the next round of requests.
    pub(super) next: Time,
}

impl Peers {
    pub(super) fn new(settings: &Settings, voters: &VoterList) -> Self {
        Self {
            own: PeerList::of_this_node(settings, voters),
            known: SortedMap::new(),
            is_watched: false,
            shares_port: false,
            next: Time::NEVER,
        }
    }

    /// Returns the entry of a healthy member.
    pub(super) fn get(&self, ctx: &Context, id: MemberId) -> Option<&ListSource> {
        self.known.get(&id).filter(|peer| healthy(ctx, id, peer).is_some())
    }

    /// Returns the healthy members that have published a list.
    pub(super) fn published<'a>(
        &'a self,
        ctx: &'a Context,
    ) -> impl Iterator<Item = (&'a Member, &'a PublishedList)> + Clone {
        let all = self.known.iter();
        all.filter_map(|(id, peer)| Some((healthy(ctx, *id, peer)?, peer.published.as_ref()?)))
    }

    /// Returns the entry of a member. A new process of the member gets a new entry, because its list may
    /// differ.
    fn entry(&mut self, now: Time, id: MemberId, member: &Member) -> &mut ListSource {
        let peer = self.known.get_or_insert_with(id, || ListSource::new(member.short_id, now));
        if peer.short_id != member.short_id {
            *peer = ListSource::new(member.short_id, now);
        }
        peer
    }

    /// Asks a member for its list, unless it has just sent it.
    pub(super) fn refresh(&mut self, ctx: &Context, now: Time, id: MemberId) {
        let Some(member) = ctx.members.get(id).filter(|_| id != SELF) else { return };
        let peer = self.entry(now, id, member);
        peer.is_open |= now.since(peer.at) >= RETRY_INTERVAL;
        self.next = peer.next_request(false).min(self.next);
    }

    /// Returns whether a member is a voter by its own list, but not by that of this node.
    pub(super) fn is_outsider(&self, member: &Member) -> bool {
        member.is_lighthouse && !self.own.names.contains(&member.identity.name)
    }

    /// Returns whether a member is a voter by its own list or by that of this node.
    fn is_voter(&self, member: &Member) -> bool {
        member.is_lighthouse || self.own.names.contains(&member.identity.name)
    }

    /// Returns whether a change of this member can change what is known of the lists.
    pub(super) fn is_of_interest(&self, ctx: &Context, id: MemberId) -> bool {
        let is_voter = ctx.members.get(id).is_some_and(|member| self.is_voter(member));
        is_voter || self.known.contains_key(&id)
    }

    /// Asks all voters for their state, and the other members for their list if it is not known.
    pub(super) fn ask_all(&mut self, ctx: &Context, now: Time) {
        self.is_watched = true;
        for (id, member) in ctx.members.healthy_others() {
            if self.is_voter(member) || self.get(ctx, id).is_none() {
                self.refresh(ctx, now, id);
            }
        }
    }

    pub(super) const fn share_own_port(&mut self, now: Time) {
        self.shares_port = true;
        self.next = now;
    }

    /// Returns whether a healthy member lets others take its place, or `None` if it has yet to respond.
    pub(crate) fn shares_port(&self, ctx: &Context, name: &str) -> Option<bool> {
        let peer = self.get(ctx, ctx.members.by_name(name)?)?;
        let published = peer.published.as_ref().map(|published| published.shares_port);
        published.or_else(|| (!peer.is_awaited()).then_some(false))
    }

    /// Returns whether the voters of this node can elect a member.
    pub(super) fn is_electable(&self, ctx: &Context, id: MemberId) -> bool {
        let published = self.get(ctx, id).and_then(|peer| peer.published.as_ref());
        published.is_some_and(|published| published.list.configuration == self.own.configuration)
    }

    /// Returns whether responses can still be expected.
    pub(crate) fn awaits_responses(&self) -> bool {
        self.known.values().any(ListSource::is_awaited)
    }

    /// Updates the list that this node publishes, because it was restored or changed.
    pub(super) fn update_own_list(&mut self, settings: &Settings, voters: &VoterList) {
        self.own = PeerList::of_this_node(settings, voters);
        self.ask_again();
    }

    /// Sends a request to each known member. It carries the list and the state of this node.
    pub(super) fn ask_again(&mut self) {
        for peer in self.known.values_mut() {
            peer.is_open = true;
            peer.tries = 0;
        }
        self.next = Time::ZERO;
    }

    /// Updates which members this node asks for their voter lists, and returns those whose request is due. It marks
    /// these requests as sent, and schedules the next round. `votes` and `leads` are the roles of this node.
    pub(super) fn begin_requests(
        &mut self,
        ctx: &Context,
        now: Time,
        votes: bool,
        leads: bool,
    ) -> Vec<MemberId> {
        self.known.retain(|id, peer| healthy(ctx, *id, peer).is_some());
        let differs = |published: &PublishedList| published.list.names != self.own.names;
        let is_mixed = self.published(ctx).any(|(_, published)| differs(published))
            || ctx.members.healthy_others().any(|(_, member)| self.is_outsider(member));
        let watches = leads || self.is_watched || ctx.settings.admin_address.is_some();
        let passes_lead = leads && !ctx.me().candidacy.seeks;
        // The voters are asked by a node that votes, reports their states, has seen a sign of another list,
        // or must learn which of them share their ports. Other nodes ask nobody, so a voter does not get a
        // request from every member.
        if votes || watches || is_mixed || self.shares_port {
            for (id, member) in ctx.members.healthy_others() {
                if self.is_voter(member) || (passes_lead && member.candidacy.seeks) {
                    self.entry(now, id, member);
                }
            }
        }
        let mut due = Vec::new();
        let mut next = Time::NEVER;
        for (id, peer) in self.known.iter_mut() {
            let Some(member) = ctx.members.existing(*id) else { continue };
            let is_polled = peer.published.as_ref().is_some_and(|published| {
                let is_unready = watches && !published.state.can_vote();
                // A member does not report that it has adopted the list, and a response can arrive late.
                let may_be_outdated = published.list.configuration != self.own.configuration;
                // A voter is polled until it can vote, for the report, and while its state can begin or end a
                // conflict.
                let is_unsettled_voter =
                    member.is_lighthouse && (is_unready || self.own.may_conflict(&published.list));
                let is_successor = passes_lead && member.candidacy.seeks;
                is_unsettled_voter || (is_successor && may_be_outdated)
            });
            if peer.next_request(is_polled) <= now && due.len() < REQUESTS_PER_ROUND {
                peer.is_open = true;
                peer.tries = peer.tries.saturating_add(1);
                peer.at = now;
                due.push(*id);
            }
            next = next.min(peer.next_request(is_polled).max(now + ROUND_INTERVAL));
        }
        self.next = next;
        due
    }

    /// Sends the list and the state of this node to a member.
    pub(super) fn publish(
        &self,
        io: &mut ElectionIo<'_>,
        to: MemberId,
        state: VoteState,
        is_request: bool,
    ) {
        let flag = |flag: u8, is_set: bool| if is_set { flag } else { 0 };
        let flags = PUBLISHES
            | flag(REQUESTS, is_request)
            | flag(HAS_CLAIMS, io.local.has_claims)
            | flag(SHARES_PORT, self.shares_port);
        let counter = u32::from_le_bytes([flags, state.number(), io.voters.scope, 0]);
        let ballot = Ballot { counter, owner: own_owner(io.ctx) };
        // Claims need the voters of all datacenters, and `io.voters` has only those of this scope.
        let list = match io.voters.scope {
            NO_DATACENTER => io.voters.text(),
            _ => render(&io.ctx.settings.lighthouse_entries()),
        };
        let message = ElectionMessage::ListNews { ballot, version: io.voters.version };
        io.send_with(to, message, list.as_bytes());
    }

    /// Stores what a member has published in a LIST_NEWS message. Returns `None` if that is nothing valid.
    pub(super) fn on_published(
        &mut self,
        io: &mut ElectionIo<'_>,
        sender: MemberId,
        ListHead { counter, version, configuration }: ListHead,
        list: &str,
    ) -> Option<Publication> {
        let [flags, state, scope, _] = counter.to_le_bytes();
        // Without the flag, the message only spreads a changed list, and has no state.
        if flags & PUBLISHES == 0 || sender == SELF {
            return None;
        }
        let (Some(entries), Some(member)) = (parse(list), io.ctx.members.get(sender)) else {
            io.ctx.stats.dropped_malformed += 1;
            return None;
        };
        let list = PeerList::new(&entries, version, scope, configuration);
        // Most members have this node's list, and share its memory.
        let list = if list == self.own { Arc::clone(&self.own) } else { list };
        let has_other_lease = scope == self.own.scope
            && configuration != self.own.configuration
            && !io.voters.has_own_lease(io.ctx, &list.electors, version, configuration);
        let state = VoteState::from_number(state);
        let has_claims = flags & HAS_CLAIMS != 0;
        let is_voter = self.is_voter(member);
        // Any member can send a request, and its list is rarely worth the memory. But a voter stores each
        // sender, so that it can inform them if its disk fails.
        let is_self_voter = self.own.names.contains(&io.ctx.name());
        if is_voter
            || is_self_voter
            || list.names != self.own.names
            || self.known.contains_key(&sender)
        {
            let peer = self.entry(io.now, sender, member);
            peer.published = Some(PublishedList {
                list,
                state,
                has_claims,
                shares_port: flags & SHARES_PORT != 0,
            });
            peer.is_open = false;
            peer.tries = 0;
            peer.at = io.now;
        }
        // The new state decides whether the member must be polled.
        if is_voter || (member.candidacy.seeks && configuration != self.own.configuration) {
            self.next = self.next.min(io.now + ROUND_INTERVAL);
        }
        Some(Publication {
            is_from_voter: is_voter,
            wants_response: flags & REQUESTS != 0,
            has_other_lease,
        })
    }
}

/// Returns the member of an entry if it is the same process, and healthy.
fn healthy<'a>(ctx: &'a Context, id: MemberId, peer: &ListSource) -> Option<&'a Member> {
    ctx.members.instance(id, peer.short_id).filter(|member| member.is_healthy())
}
