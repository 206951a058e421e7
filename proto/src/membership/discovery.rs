//! Finding members: seeds, addresses added by the application, and unknown senders.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use super::Membership;
use super::layers::{Admission, Layers, MembershipEvent};
use super::multicast::FIRST_ANNOUNCE_PAUSE;
use crate::api::error::{Error, ErrorCode, Result};
use crate::api::node::{DATACENTER_NONE, Node, NodeRank, NodeStatus, PING_NO_DATA};
use crate::limits;
use crate::membership::members::{Member, MemberId, SELF};
use crate::output::Change;
use crate::support::retransmit::Retransmit;
use crate::support::sorted::SortedMap;
use crate::support::token_bucket::TokenBucket;
use crate::time::Time;

/// Minimum interval between two table exchanges with an unknown sender.
const UNKNOWN_SENDER_INTERVAL: Duration = Duration::from_secs(1);
/// Number of addresses that are remembered for this interval.
pub(super) const MAX_REMEMBERED_ADDRESSES: usize = 1024;
/// First interval between attempts to reach an added address. It doubles each time.
const FIRST_RETRY_INTERVAL: Duration = Duration::from_millis(500);
/// Maximum interval between these attempts.
const MAX_RETRY_INTERVAL: Duration = Duration::from_secs(10);
/// Maximum number of characters of an unknown name that an error quotes.
const QUOTED_CHARS: usize = 80;
/// Maximum number of multicast announcements that are answered per second.
const RESPONSES_PER_SECOND: u32 = 2;
/// Maximum rate of immediate responses to announcements from this host. A server starts all its workers together, and
/// one that gets no response during its first search takes itself for the first node.
const LOCAL_RESPONSES_PER_SECOND: u32 = limits::CONNECTING as u32;
/// Expected number of members that contact a seed in one interval, if that only serves to find another part of the
/// cluster.
const CONTACTING_MEMBERS: u64 = 10;
/// Flag of SYNC_REQUEST and SYNC_RESPONSE: the sender has seeds, and no longer waits for them.
const SEEDS_SETTLED: u8 = 4;

/// Whether a node with seeds knows that it has not missed an existing cluster.
#[derive(Clone, Copy, PartialEq, Eq)]
enum SeedSearch {
    /// The node has no seeds, or still waits for them.
    Open,
    /// The driver has reached a seed, or has found that this node is the first.
    Settled,
    /// The node has exchanged tables with a member whose own search is over.
    SettledByMember,
}

/// A node that the application added and that has not responded yet.
#[derive(Clone, Debug)]
pub(super) struct AddedNode {
    /// All addresses of the host name. Empty if it has not been resolved yet.
    pub(super) addresses: Vec<SocketAddr>,
    resend: Retransmit,
    /// The UNKNOWN placeholder that the application sees.
    pub(super) node: Node,
}

/// State of the search for members.
pub(super) struct Discovery {
    /// The nodes that the application has added and that have not responded yet, by the text that it passed.
    pub(super) named: SortedMap<Arc<str>, AddedNode>,
    /// Changes of those placeholders that the driver has yet to copy to the application's view.
    pub(super) changes: VecDeque<Change>,
    /// Rate limit for new members.
    pub(super) admissions: TokenBucket,
    /// When this node last requested the table of each unknown sender.
    pub(super) asked: SortedMap<SocketAddr, Time>,
    /// Short ids of the nodes that last responded at addresses that no healthy member advertises.
    aliases: SortedMap<SocketAddr, u32>,
    /// Rate limit for responses to multicast announcements.
    pub(super) answers: TokenBucket,
    /// Rate limit for immediate responses to announcements from this host.
    pub(super) local_answers: TokenBucket,
    /// Interval until the next announcement of a node that knows no other member.
    pub(super) announce_pause: Duration,
    /// Whether an announcement is due although other members are known.
    pub(super) announce_due: bool,
    seed_search: SeedSearch,
    /// Why this node cannot know yet whether other members exist. The driver sets it.
    unreached_seeds: Option<Arc<str>>,
}

impl Discovery {
    pub(super) fn new(now: Time) -> Self {
        Self {
            named: SortedMap::new(),
            changes: VecDeque::new(),
            admissions: TokenBucket::new(
                now,
                limits::NEW_MEMBERS_PER_SECOND,
                limits::NEW_MEMBERS_BURST,
            ),
            asked: SortedMap::new(),
            aliases: SortedMap::new(),
            answers: TokenBucket::new(now, RESPONSES_PER_SECOND, RESPONSES_PER_SECOND),
            local_answers: TokenBucket::new(
                now,
                LOCAL_RESPONSES_PER_SECOND,
                LOCAL_RESPONSES_PER_SECOND,
            ),
            announce_pause: FIRST_ANNOUNCE_PAUSE,
            announce_due: true,
            seed_search: SeedSearch::Open,
            unreached_seeds: None,
        }
    }
}

impl Membership {
    /// Contacts the addresses of a seed, as every member does periodically. Returns whether one leads to a
    /// healthy member.
    ///
    /// Only a few members contact a load balancer that has led to a member, or a member that is dead
    /// and may return. One exchange merges two parts of a cluster, and each part makes its own attempts.
    pub(crate) fn contact_seed(
        &mut self,
        admission: &mut dyn Admission,
        now: Time,
        addresses: &[SocketAddr],
    ) -> bool {
        let members = self.ctx.members.healthy() as u64;
        let has_explored_address = addresses.iter().any(|at| self.is_explored(*at));
        let is_chosen = members <= CONTACTING_MEMBERS
            || !has_explored_address
            || self.ctx.below(members) < CONTACTING_MEMBERS;
        let due = addresses.iter().copied().filter(|at| is_chosen || !self.is_explored(*at));
        let is_alias = |at: &SocketAddr| self.healthy_at(*at).is_none() && self.knows_at(*at);
        let (aliases, others): (Vec<_>, Vec<_>) = due.partition(is_alias);
        self.contact(admission, now, &others);
        // A member is likely to respond there again, so tables travel only if a stranger does.
        for address in aliases {
            self.request_statement(admission, now, address);
        }
        addresses.iter().any(|at| self.knows_at(*at))
    }

    /// Returns whether an address that no healthy member advertises has led to a member that may still run.
    fn is_explored(&self, address: SocketAddr) -> bool {
        let advertiser =
            self.ctx.members.by_address(address).and_then(|id| self.ctx.members.get(id));
        match advertiser {
            // After an exit, a new process can have the address, and no exchange has reached it.
            Some(member) => !member.is_healthy() && !member.has_exited(),
            None => self.knows_at(address),
        }
    }

    /// Starts a table exchange with each address that is neither this node's own nor that of a healthy member.
    pub(crate) fn contact(
        &mut self,
        admission: &mut dyn Admission,
        now: Time,
        addresses: &[SocketAddr],
    ) {
        let mut others = Vec::new();
        for address in addresses {
            // At any other address, a load balancer can choose a node that this one does not know.
            if self.healthy_at(*address).is_none()
                && self.ctx.members.by_address(*address) != Some(SELF)
            {
                others.push(*address);
            }
        }
        // In a different order each time, so that unresponsive addresses do not always come before
        // responsive ones.
        self.ctx.shuffle(&mut others);
        for address in others {
            self.sync_up_to(admission, now, address, limits::CONNECTING);
        }
    }

    /// Sets the reason why this node cannot know yet whether other members exist, such as a seed
    /// that does not respond or resolve. The driver sets one before the first input if seeds are
    /// configured, and `None` once it has reached a seed or found that this node is the first.
    ///
    /// The engine drops the reason by itself when it exchanges tables with a member that has got
    /// that far. Members that still wait for their seeds, or have none, prove nothing.
    pub(crate) fn set_unreached_seeds(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        reason: Option<Arc<str>>,
    ) {
        let search = &mut self.discovery.seed_search;
        // A member's proof is final, although the driver may still fail to reach the seeds.
        if *search == SeedSearch::SettledByMember || self.discovery.unreached_seeds == reason {
            return;
        }
        *search = if reason.is_none() { SeedSearch::Settled } else { SeedSearch::Open };
        if reason.is_none() {
            self.end_search(layers, now);
        }
        self.discovery.unreached_seeds = reason;
        layers.on_event(self, now, MembershipEvent::SearchChanged);
    }

    pub(crate) const fn unreached_seeds(&self) -> Option<&Arc<str>> {
        self.discovery.unreached_seeds.as_ref()
    }

    /// Returns the flag about seeds for this node's side of a table exchange.
    pub(super) fn seed_flag(&self) -> u8 {
        if self.discovery.seed_search == SeedSearch::Open { 0 } else { SEEDS_SETTLED }
    }

    /// Handles the flags of another node, a short id, in a table exchange. Ends this node's wait
    /// for its seeds if that node's search is over.
    pub(super) fn note_seed_flag(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        speaker: u32,
        flags: u8,
    ) {
        // A seed can lead to this node itself, or to a node that has not become a member.
        let id = self.ctx.members.by_short_id(speaker).filter(|id| self.is_healthy_other(*id));
        if flags & SEEDS_SETTLED != 0 && id.is_some() && self.unreached_seeds().is_some() {
            self.set_unreached_seeds(layers, now, None);
            self.discovery.seed_search = SeedSearch::SettledByMember;
        }
    }

    fn is_healthy_other(&self, id: MemberId) -> bool {
        id != SELF && self.ctx.members.get(id).is_some_and(Member::is_healthy)
    }

    /// Starts a table exchange with an address, even if a member uses it. Returns whether one is in
    /// progress, which can be an earlier one.
    pub(crate) fn exchange_with(
        &mut self,
        admission: &mut dyn Admission,
        now: Time,
        address: SocketAddr,
    ) -> bool {
        self.sync_up_to(admission, now, address, limits::CONNECTING);
        self.syncs.under_way.values().any(|to| *to == address)
    }

    /// Returns the name of the member that uses an address or last responded there.
    pub(crate) fn name_at(&self, address: SocketAddr) -> Option<Arc<str>> {
        let id = self.healthy_at(address).or_else(|| self.responder_at(address))?;
        self.ctx.members.get(id).map(|member| Arc::clone(&member.identity.name))
    }

    /// Returns whether a healthy member other than this node uses `address`.
    pub(crate) fn knows_at(&self, address: SocketAddr) -> bool {
        let found = self.healthy_at(address).or_else(|| self.responder_at(address));
        found.is_some_and(|id| self.is_healthy_other(id))
    }

    /// Returns the healthy member that advertises an address. This can be this node itself.
    fn healthy_at(&self, address: SocketAddr) -> Option<MemberId> {
        let is_healthy = |id: &MemberId| self.ctx.members.get(*id).is_some_and(Member::is_healthy);
        self.ctx.members.by_address(address).filter(is_healthy)
    }

    /// Returns the member that last responded at an address that no healthy member advertises. It
    /// has several addresses or ports, or a device on the path rewrites them.
    fn responder_at(&self, address: SocketAddr) -> Option<MemberId> {
        self.ctx.members.by_short_id(*self.discovery.aliases.get(&address)?)
    }

    /// Records which node has responded at an address, unless that is its advertised one.
    pub(super) fn note_alias(&mut self, at: SocketAddr, speaker: u32) {
        let advertiser = self.ctx.members.by_address(at).and_then(|id| self.ctx.members.get(id));
        // The member table already resolves this address, so an alias would only become outdated.
        if advertiser.is_some_and(|member| member.is_healthy() || member.short_id == speaker) {
            self.discovery.aliases.remove(&at);
            return;
        }
        if speaker == self.ctx.short_id() && self.knows_at(at) {
            return; // a load balancer leads to other members too
        }
        // Dropping all is harmless: the next exchange with an address restores its alias.
        if self.discovery.aliases.len() >= MAX_REMEMBERED_ADDRESSES {
            self.discovery.aliases.clear();
        }
        self.discovery.aliases.insert(at, speaker);
    }

    /// Asks an unknown sender for its table. It may be a new instance, a member that this node
    /// missed, or a forged packet.
    pub(super) fn ask_unknown_sender(
        &mut self,
        admission: &mut dyn Admission,
        now: Time,
        from: SocketAddr,
    ) {
        // A node that leaves needs no further members. In a wave of joins, the seed's table brings
        // the new ones.
        if self.leaving.is_some() || self.waits_for_wave(now) {
            return;
        }
        // Each datagram of the sender leads here, and an exchange costs two whole tables.
        let asked = &mut self.discovery.asked;
        if asked.get(&from).is_some_and(|at| now.since(*at) < UNKNOWN_SENDER_INTERVAL) {
            self.ctx.stats.dropped_rate_limited += 1;
            return;
        }
        if asked.len() >= MAX_REMEMBERED_ADDRESSES {
            asked.retain(|_, at| now.since(*at) < UNKNOWN_SENDER_INTERVAL);
            if asked.len() >= MAX_REMEMBERED_ADDRESSES {
                self.ctx.stats.dropped_rate_limited += 1;
                return;
            }
        }
        asked.insert(from, now);
        self.sync_with(admission, now, from);
    }

    /// Adds a node that the application named. Returns the healthy member that is already there, or
    /// else an UNKNOWN placeholder. The addresses in `resolved` are then contacted until a member
    /// responds.
    pub(crate) fn add_node(
        &mut self,
        admission: &mut dyn Admission,
        now: Time,
        address: &str,
        resolved: &[SocketAddr],
    ) -> Result<Node> {
        let known = resolved.iter().filter_map(|address| self.ctx.members.by_address(*address));
        let mut known = known.filter_map(|id| self.ctx.members.snapshot(id, 0));
        if let Some(node) = known.find(Node::is_healthy) {
            self.drop_placeholder(address);
            return Ok(node);
        }
        // An UNKNOWN entry would hide the member with this name, possibly this node itself.
        if let Some(id) = self.ctx.members.by_name(address)
            && let Some(node) = self.ctx.members.snapshot(id, 0)
            && (id == SELF || node.is_healthy())
        {
            return Ok(node);
        }
        // Members that have ended do not count, because a new one replaces them in a full table.
        let count = self.ctx.members.healthy() + self.discovery.named.len();
        let before = self.discovery.named.get(address);
        // A repeated call changes nothing, unless the name now resolves to other addresses.
        if let Some(before) = before.filter(|before| before.addresses == resolved) {
            return Ok(before.node.clone());
        }
        if before.is_none() && count >= self.ctx.settings.max_members as usize {
            let text = format!(
                "the table has {count} nodes, which is max_members; {address} was not added"
            );
            return Err(Error::busy(text));
        }
        let node = self.placeholder(now, address, resolved.first().copied());
        let resend = Retransmit::doubling(FIRST_RETRY_INTERVAL, MAX_RETRY_INTERVAL)
            .starting_at(now + FIRST_RETRY_INTERVAL);
        let named = AddedNode { addresses: resolved.to_vec(), resend, node: node.clone() };
        self.discovery.changes.push_back(Change::Put { node: node.clone(), heard: now });
        self.discovery.named.insert(address.into(), named);
        self.arm_retry(now);
        self.contact(admission, now, resolved);
        Ok(node)
    }

    /// Returns the placeholder for an added address at which no member has responded yet.
    fn placeholder(&self, now: Time, address: &str, resolved: Option<SocketAddr>) -> Node {
        let port = |text: &str| text.rsplit_once(':').and_then(|(_, port)| port.parse().ok());
        Node {
            name: address.into(),
            address: address.into(),
            ip: resolved.map(|address| address.ip()),
            port: resolved.map_or_else(|| port(address).unwrap_or(0), |address| address.port()),
            status: NodeStatus::Unknown,
            rank: NodeRank::Normal,
            is_lighthouse: false,
            datacenter: DATACENTER_NONE,
            generation: 0,
            incarnation: 0,
            ping_millis: PING_NO_DATA,
            age_millis: 0,
            timestamp_millis: self.ctx.wall_millis(now),
            emit_counter: 0,
            status_source: address.into(),
            tags: Arc::default(),
        }
    }

    /// Removes the placeholder of a node that the application has added, and returns it.
    fn drop_placeholder(&mut self, text: &str) -> Option<Node> {
        let named = self.discovery.named.remove(text)?;
        match self.ctx.members.by_name(text) {
            Some(id) => self.ctx.members.mark(id), // the placeholder has hidden this member
            None => self.discovery.changes.push_back(Change::Remove { name: text.into() }),
        }
        Some(named.node)
    }

    /// Removes the placeholders that have a member's name or address, now that the member has responded.
    pub(super) fn replace_placeholders(&mut self, id: MemberId) {
        let Some(member) = self.ctx.members.existing(id) else {
            return;
        };
        let (name, address) = (Arc::clone(&member.identity.name), member.address());
        let named = self.drop_placeholder(&name).is_some();
        // No event reports the removal of a placeholder, so one describes the member instead.
        if self.drop_placeholders_at(address) || named {
            self.emit_node(id);
        }
    }

    /// Removes all added nodes with this address. Returns whether there was one.
    pub(super) fn drop_placeholders_at(&mut self, address: SocketAddr) -> bool {
        let named = self.discovery.named.iter();
        let found = named.filter(|(_, named)| named.addresses.contains(&address));
        let texts: Vec<_> = found.map(|(text, _)| Arc::clone(text)).collect();
        for text in &texts {
            self.drop_placeholder(text);
        }
        !texts.is_empty()
    }

    /// Removes a node from the table and leaves a tombstone for its generation. An added node that
    /// has never responded has no generation, and gets no tombstone.
    pub(crate) fn remove_node(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        node: &str,
    ) -> Result<Node> {
        if let Some(named) = self.drop_placeholder(node) {
            return Ok(named);
        }
        let id = self.find(node)?;
        if id == SELF {
            return Err(Error::invalid_address(format!(
                "{node} is the local node, which cannot be removed: leave or close instead"
            )));
        }
        let snapshot = self.ctx.members.snapshot(id, 0).ok_or_else(|| self.unknown(node))?;
        layers.on_event(self, now, MembershipEvent::Forgotten(&snapshot.name));
        self.remove_with_tombstone(layers, now, id);
        Ok(snapshot)
    }

    /// Sets the local timestamp of a node.
    pub(crate) fn touch_node(&mut self, now: Time, node: &str) -> Result<()> {
        let wall = self.ctx.wall_millis(now);
        if let Some(named) = self.discovery.named.get_mut(node) {
            named.node.timestamp_millis = wall;
            let node = named.node.clone();
            self.discovery.changes.push_back(Change::Put { node, heard: now });
            return Ok(());
        }
        let id = self.find(node)?;
        self.ctx.members.update(id, |member| member.timestamp_millis = wall);
        Ok(())
    }

    /// Returns the member with this name or address, or the error `unknown_node`.
    pub(crate) fn find(&self, node: &str) -> Result<MemberId> {
        self.ctx.members.find(node).ok_or_else(|| self.unknown(node))
    }

    /// Returns the error `unknown_node` for a name or address.
    pub(crate) fn unknown(&self, node: &str) -> Error {
        let short: String = node.chars().take(QUOTED_CHARS).collect();
        Error::new(
            ErrorCode::UnknownNode,
            format!(
                "{short:?} is no name or address of the {} nodes in the table",
                self.ctx.members.len()
            ),
        )
    }

    /// Contacts the added nodes that are due.
    pub(super) fn retry_added_nodes(&mut self, admission: &mut dyn Admission, now: Time) {
        let mut due = Vec::new();
        for named in self.discovery.named.values_mut() {
            if !named.addresses.is_empty() && named.resend.fire(now) {
                due.extend_from_slice(&named.addresses);
            }
        }
        self.contact(admission, now, &due);
    }

    /// Returns whether a table exchange is in progress with an address that no healthy member uses, such as a seed
    /// that has not responded yet.
    pub(crate) fn awaits_seed(&self) -> bool {
        self.syncs.under_way.values().any(|to| !self.knows_at(*to))
    }

    /// Returns whether the application has added this node, and it has not responded yet.
    pub(crate) fn is_unanswered(&self, node: &str) -> bool {
        self.discovery.named.contains_key(node)
    }
}
