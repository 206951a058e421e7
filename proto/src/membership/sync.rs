//! Anti-entropy: two members exchange their whole tables over TCP when a node joins, and when the
//! digests of their tables differ.
//!
//! A table has all healthy members, but of the dead only the latest and those that the other side lists.
//! It omits what this node has concluded while it was cut off.

use std::net::SocketAddr;
use std::time::Duration;

use super::Membership;
use super::layers::{Admission, Layers, MembershipEvent};
use super::members::{Member, MemberId, SELF};
use super::merge::UpdateSource;
use super::outdated::IS_SUPPORTED;
use crate::context::Context;
use crate::limits;
use crate::output::{StreamFailure, StreamKind, Transmit};
use crate::release::RELEASE;
use crate::support::paged::PagedSet;
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::wire::{
    DecodeError, FrameWriter, MemberRecord, Message, Record, Status, WitnessSet, first_packet,
    packets, write_stream,
};

/// Minimum interval between exchanges caused by different digests, for each member in the table,
/// because a whole table travels in both directions.
const INTERVAL_PER_MEMBER: Duration = Duration::from_millis(1);
/// Lower bound of this interval.
const MIN_INTERVAL: Duration = Duration::from_millis(100);
/// Upper bound of this interval.
const MAX_INTERVAL: Duration = Duration::from_secs(1);
/// Upper bound to which the interval doubles while exchanges change nothing, for example because a
/// member was removed by hand.
const MAX_BACKOFF: Duration = Duration::from_secs(64);

/// Interval between exchanges while updates are gossiped all the time, for each member in the
/// table. Tables then always differ, so digests prove nothing. This costs about 250 bytes per
/// second per node.
const BUSY_INTERVAL_PER_MEMBER: Duration = Duration::from_millis(200);
/// Lower bound of that interval.
const MIN_BUSY_INTERVAL: Duration = Duration::from_secs(10);

/// Expected number of members in a datacenter that exchange tables with a member that returns.
const EXCHANGES_PER_RETURN: u64 = 3;
/// Flag of SYNC_REQUEST and SYNC_RESPONSE: only the statement about departures is wanted, or is sent.
const STATEMENT_ONLY: u8 = 16;

/// Number of members that fit into an exchange even with the longest names and tags.
const ALWAYS_FIT: usize = 2048;

/// Returns the interval between two exchanges for this number of healthy members.
fn interval_for(members: usize) -> Duration {
    (INTERVAL_PER_MEMBER * members as u32).clamp(MIN_INTERVAL, MAX_INTERVAL)
}

/// What a node sends in an exchange.
#[derive(Clone, Copy, PartialEq, Eq)]
enum SyncOffer<'a> {
    /// Its table, in response to this request. The bytes are empty if this node begins the exchange.
    Table(&'a [u8]),
    /// Its own record without the rest of its table.
    OwnRecord,
    /// Its own record, in an exchange that is only about departures.
    Statement,
    /// Only its credential. It joins if it admits the other node.
    Credential,
}

impl SyncOffer<'_> {
    const fn flags(self) -> u8 {
        IS_SUPPORTED | if matches!(self, Self::Statement) { STATEMENT_ONLY } else { 0 }
    }
}

/// Exchanges that this node started.
#[derive(Default)]
pub(super) struct Syncs {
    /// The address of each exchange in progress, by the token of its stream.
    pub(super) under_way: SortedMap<u64, SocketAddr>,
    /// The tokens of those that offer only the credential.
    queries: PagedSet<u64>,
    /// The tokens of those that ask only for a statement.
    statements: PagedSet<u64>,
    /// Earliest time of the next exchange caused by a digest.
    not_before: Time,
    /// The current minimum interval between such exchanges.
    interval: Duration,
    /// When another member's digest last matched this node's, or an exchange last began.
    last_in_sync: Time,
}

impl Syncs {
    pub(super) fn new(now: Time) -> Self {
        Self { not_before: now, interval: MIN_INTERVAL, last_in_sync: now, ..Self::default() }
    }

    pub(super) fn any_under_way(&self) -> bool {
        !self.under_way.is_empty()
    }

    pub(super) fn is_under_way(&self, to: SocketAddr) -> bool {
        self.under_way.values().any(|other| *other == to)
    }

    /// Returns whether an exchange in progress makes this one needless. A table includes a
    /// statement, but a statement does not replace a table.
    fn covers(&self, to: SocketAddr, offer: SyncOffer<'_>) -> bool {
        let suffices = |token| offer == SyncOffer::Statement || !self.statements.contains(token);
        self.under_way.iter().any(|(token, other)| *other == to && suffices(token))
    }

    /// Resets the interval, because the table has changed.
    pub(super) fn reset_backoff(&mut self, now: Time, members: usize) {
        self.interval = interval_for(members);
        self.not_before = self.not_before.min(now + self.interval);
    }
}

/// Returns the first message of a TCP stream.
pub(crate) fn first_message(bytes: &[u8], cluster_tag: u32) -> Option<Message> {
    Some(first_packet(bytes, cluster_tag).ok()?.message)
}

/// Returns the record of a member without a suspicion that this node has raised in isolation.
fn public_record(member: &Member) -> MemberRecord {
    let record = member.record();
    if member.is_healthy() && member.suspicion().is_some_and(|held| held.private) {
        return MemberRecord {
            status: Status::Alive,
            source: 0,
            witnesses: WitnessSet::new(),
            ..record
        };
    }
    record
}

/// Returns whether a request asks only for this node's departures, and not for its table.
fn asks_for_statement(request: &[u8], cluster_tag: u32) -> bool {
    let message = first_message(request, cluster_tag);
    matches!(message, Some(Message::SyncRequest { flags, .. }) if flags & STATEMENT_ONLY != 0)
}

/// Returns the members for the response to `request`, this node first. It omits private deaths, and
/// old ones that the request does not list.
fn members_for<'a>(ctx: &'a Context, now: Time, request: &[u8]) -> Vec<(MemberId, &'a Member)> {
    let omitted = ctx.members.omitted_death();
    let mut listed = PagedSet::new();
    if omitted.is_some() {
        let packets = packets(request, ctx.cluster_tag).map_while(Result::ok);
        for record in packets.flat_map(|packet| packet.records.map_while(Result::ok)) {
            if let Record::Member(member) | Record::Newcomer(member) = record {
                listed.extend(ctx.members.by_name(&member.identity.name));
            }
        }
    }
    let mut members: Vec<_> = ctx.members.iter().collect();
    members.retain(|(id, member)| {
        !member.lost && (!member.was_dead_at(omitted) || listed.contains(id))
    });
    // If they may not all fit, the order depends on the time, so later exchanges bring the rest.
    if members.len() > ALWAYS_FIT {
        let first = now.0 as usize % members.len();
        members[1..].rotate_left(first);
    }
    members
}

impl Membership {
    /// Starts an exchange with the node at this address, unless one in progress covers it, or too many are in progress.
    pub(super) fn sync_with(&mut self, admission: &mut dyn Admission, now: Time, to: SocketAddr) {
        self.sync_up_to(admission, now, to, limits::SYNCS);
    }

    /// Starts an exchange, unless one in progress covers it, or `max_exchanges` are in progress. Seeds and
    /// added addresses get a higher limit than [`sync_with`](Self::sync_with) has, so that the
    /// exchanges which strangers cause cannot displace them.
    pub(super) fn sync_up_to(
        &mut self,
        admission: &mut dyn Admission,
        now: Time,
        to: SocketAddr,
        max_exchanges: usize,
    ) {
        self.begin_sync(admission, now, to, max_exchanges, SyncOffer::Table(&[]));
    }

    /// Starts an exchange in which this node sends only its own record, because the other node is likely
    /// to know all that this one knows.
    pub(super) fn request_table(
        &mut self,
        admission: &mut dyn Admission,
        now: Time,
        to: SocketAddr,
    ) {
        // The short offer has a member record, which would announce a hidden name.
        let offer = if self.hides_name(now) { SyncOffer::Table(&[]) } else { SyncOffer::OwnRecord };
        self.begin_sync(admission, now, to, limits::SYNCS, offer);
    }

    /// Starts an exchange in which both nodes state only their departures.
    pub(super) fn request_statement(
        &mut self,
        admission: &mut dyn Admission,
        now: Time,
        to: SocketAddr,
    ) {
        // The short offer has a member record, which would announce a hidden name.
        let offer = if self.hides_name(now) { SyncOffer::Table(&[]) } else { SyncOffer::Statement };
        self.begin_sync(admission, now, to, limits::SYNCS, offer);
    }

    /// Decides whether this node exchanges tables with a DEAD member that returns, which may know
    /// others that were cut off with it. All members learn of the return, so only a few random ones
    /// do, and the one whose ping has found the member (`is_finder`).
    pub(super) fn exchange_after_return(
        &mut self,
        admission: &mut dyn Admission,
        now: Time,
        id: MemberId,
        is_finder: bool,
    ) {
        // If the ping settles a dispute, the tables have just been exchanged.
        if now >= self.syncs.not_before
            && !self.disputes.is_pinged(id)
            && (is_finder || self.ctx.below(self.near() as u64) < EXCHANGES_PER_RETURN)
            && let Some(to) = self.ctx.members.address_of(id)
        {
            // Requests for statements can take all of the usual places.
            self.sync_up_to(admission, now, to, limits::CONNECTING);
        }
    }

    /// Asks the node at an address for its credential. It gets no members until it has shown the same store.
    pub(crate) fn query_credential_at(
        &mut self,
        admission: &mut dyn Admission,
        now: Time,
        to: SocketAddr,
    ) {
        if !self.knows_at(to) && self.ctx.members.by_address(to) != Some(SELF) {
            self.begin_sync(admission, now, to, limits::CONNECTING, SyncOffer::Credential);
        }
    }

    /// Starts an exchange with this offer, unless one in progress covers it, or `max_exchanges` are in
    /// progress. While admission is undecided, it passes the address on for a later attempt.
    fn begin_sync(
        &mut self,
        admission: &mut dyn Admission,
        now: Time,
        to: SocketAddr,
        max_exchanges: usize,
        offer: SyncOffer<'_>,
    ) {
        if admission.is_undecided() {
            return admission.contact_later(to);
        }
        let syncs = &mut self.syncs;
        let is_at_limit = syncs.under_way.len() >= max_exchanges;
        if is_at_limit || syncs.covers(to, offer) {
            return;
        }
        let token = self.ctx.next_token();
        syncs.under_way.insert(token, to);
        if offer == SyncOffer::Credential {
            syncs.queries.insert(token);
        }
        // A statement transfers no table, so it must not postpone the exchange that a digest causes.
        if offer == SyncOffer::Statement {
            syncs.statements.insert(token);
        } else {
            syncs.not_before = now + syncs.interval;
            syncs.last_in_sync = now;
        }
        self.ctx.stats.syncs_started += 1;
        let flags = self.full_flag_at(to) | self.seed_flag() | offer.flags();
        let message = Message::SyncRequest { from: self.ctx.short_id(), flags, release: RELEASE };
        let request = self.encode_offer(admission, now, &message, offer);
        self.ctx.transmits.push_back(Transmit::Stream {
            to,
            token,
            request,
            kind: StreamKind::Tables,
        });
    }

    /// Returns this node's side of an exchange.
    fn encode_offer(
        &self,
        admission: &dyn Admission,
        now: Time,
        message: &Message,
        offer: SyncOffer<'_>,
    ) -> Vec<u8> {
        write_stream(self.ctx.cluster_tag, message, 0, |frames| {
            if let Some(record) = admission.credential(now) {
                frames.push(&record);
            }
            match offer {
                SyncOffer::Table(request) => self.write_table(now, message, request, frames),
                SyncOffer::OwnRecord | SyncOffer::Statement => {
                    frames.push_member(&self.ctx.me());
                }
                SyncOffer::Credential => return,
            }
            self.write_departures(now, frames);
        })
    }

    /// Writes the reports about datacenters, the tombstones and the members. A node whose name is
    /// not confirmed yet describes itself as a newcomer, and only in a request or to a namesake.
    fn write_table(
        &self,
        now: Time,
        message: &Message,
        request: &[u8],
        frames: &mut FrameWriter<'_>,
    ) {
        let hides_self = self.hides_name(now);
        // The reports come first, because the receiver needs them to judge the members.
        for report in self.datacenters.reports_about(self.ctx.settings.datacenter) {
            frames.push(&Record::Datacenter(report));
        }
        for tombstone in self.forgotten.records(now) {
            frames.push(&tombstone);
        }
        for (id, member) in members_for(&self.ctx, now, request) {
            if frames.len() > limits::TABLE_BYTES {
                break;
            }
            if id != SELF || !hides_self {
                frames.push_member(&public_record(member));
            } else if (matches!(message, Message::SyncRequest { .. })
                || self.is_from_namesake(request))
                && self.own_name.wait_reason().is_none()
            {
                frames.push(&Record::Newcomer(member.record()));
            }
        }
    }

    /// Responds to the first side of a table exchange. `asker` is the short id of its sender.
    /// Returns `None` if the request is malformed or from an outdated node, or admission is still undecided.
    pub(crate) fn serve_exchange(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        from: SocketAddr,
        asker: Option<u32>,
        request: &[u8],
    ) -> Option<Vec<u8>> {
        if self.rejects_version(now, from, request) {
            return None;
        }
        // The response is this node's table before the request is applied, so that the peer does not
        // get its own records back.
        let was_hidden = self.hides_name(now);
        // A statement has this node's member record, which would announce a hidden name.
        let is_statement = !was_hidden && asks_for_statement(request, self.ctx.cluster_tag);
        let offer = if is_statement { SyncOffer::Statement } else { SyncOffer::Table(request) };
        let flags = self.name_flag_for(asker) | self.seed_flag() | offer.flags();
        let message = Message::SyncResponse { from: self.ctx.short_id(), flags, release: RELEASE };
        if layers.admission().is_undecided() {
            return None;
        }
        // A node that is not admitted gets no members.
        if layers.admission().admits(&mut self.ctx, now, from, request) == Some(false) {
            return Some(self.encode_offer(
                layers.admission(),
                now,
                &message,
                SyncOffer::Credential,
            ));
        }
        if asker.is_some_and(|short_id| self.ctx.members.by_short_id(short_id).is_none()) {
            self.join_wave.note_newcomer(now);
        }
        let mut response = self.encode_offer(layers.admission(), now, &message, offer);
        let applied = self.apply_frames(layers, now, request, true, None);
        let (speaker, request_flags) =
            applied.map_err(|error| self.reject_packet(now, from, error)).ok()?;
        self.ctx.stats.syncs_served += 1;
        self.note_full_flag(now, speaker, from, request_flags);
        self.note_seed_flag(layers, now, speaker, request_flags);
        // Only applying the request shows whether the table has capacity for its sender.
        let full_flag = self.full_flag_for(asker);
        if full_flag != 0 {
            let flags = flags | full_flag;
            let message =
                Message::SyncResponse { from: self.ctx.short_id(), flags, release: RELEASE };
            response = self.encode_offer(layers.admission(), now, &message, offer);
        }
        // A seed can lead back to this node, which has then met no other.
        if asker != Some(self.ctx.short_id()) {
            self.note_request(layers, now, request);
        }
        if was_hidden && !self.hides_name(now) {
            // The request has settled this node's name. It knew no other member, so its own record
            // is its whole table.
            response = self.encode_offer(layers.admission(), now, &message, SyncOffer::OwnRecord);
        }
        Some(response)
    }

    /// Handles the result of an exchange that this node has started: of tables, of credentials only
    /// (a query), or of departures only (a statement).
    pub(crate) fn end_exchange(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        token: u64,
        response: Result<Vec<u8>, StreamFailure>,
    ) {
        let Some(to) = self.syncs.under_way.remove(&token) else { return };
        let is_statement = self.syncs.statements.remove(&token);
        self.note_exchange_end(to);
        // A refusal shows that no process runs there. After other failures, a sender of group
        // messages may have run there unnoticed (see `departures`).
        if matches!(response, Err(StreamFailure::TimedOut | StreamFailure::Broken)) {
            self.departures.last_unreached = now;
        }
        if matches!(response, Err(StreamFailure::Refused)) {
            self.note_refused_exchange(layers, now, to);
        }
        let is_query = self.syncs.queries.remove(&token);
        if response.as_ref().is_ok_and(|table| self.rejects_version(now, to, table)) {
            return;
        }
        // `Some(true)` if the peer is admitted, `Some(false)` if it is rejected, `None` without a decision.
        let admits_peer = response
            .as_ref()
            .ok()
            .and_then(|table| layers.admission().admits(&mut self.ctx, now, to, table));
        // The credential matches, so the real exchange can follow.
        if is_query && admits_peer == Some(true) {
            self.sync_up_to(layers.admission(), now, to, limits::CONNECTING);
        }
        let is_admitted = !is_query && admits_peer != Some(false);
        let response = response.ok().filter(|table| is_admitted && !table.is_empty());
        // A successful query for the credential has no table either, but is no silence.
        if response.is_none() && admits_peer != Some(true) {
            self.note_silence(layers, now, to);
        }
        let stranger = response
            .as_ref()
            .filter(|_| is_statement)
            .and_then(|bytes| self.stranger_in(to, bytes));
        // The driver counts failures and contacts seeds again.
        if let Some(response) = response
            && let Some((speaker, flags)) = self.apply_response(layers, now, &response)
        {
            self.note_full_flag(now, speaker, to, flags);
            self.note_seed_flag(layers, now, speaker, flags);
            self.note_responder(layers, now, to, speaker, flags);
            self.drop_placeholders_at(to); // the responding node may advertise another address
            self.note_alias(to, speaker);
        }
        // It belongs to another part of the cluster. A load balancer at `to` may not lead to it again.
        if let Some(member) = stranger.and_then(|speaker| self.ctx.members.with_short_id(speaker)) {
            self.sync_up_to(layers.admission(), now, member.address(), limits::CONNECTING);
        }
        // If this node leaves, the peer now lists it as alive, and must get the LEFT.
        self.announce_leaving(layers, now);
    }

    /// Returns the short id of the node that has responded at `to`, unless it is a healthy member or
    /// advertises that address.
    fn stranger_in(&self, to: SocketAddr, response: &[u8]) -> Option<u32> {
        let Message::SyncResponse { from, .. } = first_message(response, self.ctx.cluster_tag)?
        else {
            return None;
        };
        let member = self.ctx.members.with_short_id(from);
        let is_known = member.is_some_and(|member| member.is_healthy() || member.address() == to);
        (!is_known).then_some(from)
    }

    /// Applies the table that a peer responded with. Returns the peer's short id and the flags of
    /// its response.
    fn apply_response(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        response: &[u8],
    ) -> Option<(u32, u8)> {
        let before = self.ctx.members.digest();
        // All members already know what a joining node learns, so there is nothing to gossip.
        let is_joining = self.ctx.members.len() == 1;
        let mut listed = self.is_split().then(PagedSet::new);
        self.own_name.is_applying_response = true;
        let applied = self.apply_frames(layers, now, response, !is_joining, listed.as_mut());
        self.own_name.is_applying_response = false;
        let (speaker, flags) = applied.map_err(|error| self.count_refused(error)).ok()?;
        self.ctx.stats.syncs_completed += 1;
        // A statement is no table, so it shows neither a change nor which members the peer lacks.
        if flags & STATEMENT_ONLY != 0 {
            return Some((speaker, flags));
        }
        let changed = self.ctx.members.digest() != before;
        self.join_wave.note_table(now, speaker, is_joining, changed);
        if is_joining {
            self.follow_wave(now); // the first table can show a wave
        }
        // Back off while exchanges change nothing, because the digests may differ for good.
        self.syncs.interval = if changed {
            interval_for(self.ctx.members.healthy())
        } else {
            (self.syncs.interval * 2).min(MAX_BACKOFF)
        };
        self.syncs.not_before = now + self.syncs.interval;
        layers.on_event(self, now, MembershipEvent::TableReceived(speaker));
        if let Some(listed) = listed {
            self.probe_unlisted(layers, now, &listed);
        }
        Some((speaker, flags))
    }

    /// Applies the frames of one side of an exchange. Returns the sender's short id and flags. With
    /// `gossips`, new information is passed on. `listed` receives the short ids of the members in
    /// the table, from which the caller finds those that the sender lacks.
    fn apply_frames(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        bytes: &[u8],
        gossips: bool,
        mut listed: Option<&mut PagedSet<u32>>,
    ) -> Result<(u32, u8), DecodeError> {
        self.check_name_first(layers, now, bytes);
        let was_alone = self.ctx.members.len() == 1;
        let mut sender_flags = 0;
        let mut source = UpdateSource { reply_to: None, speaker: 0, gossips };
        let mut is_sender_noted = true; // false while the sender is not in the table
        for packet in packets(bytes, self.ctx.cluster_tag) {
            let packet = packet?;
            if let Message::SyncRequest { from, flags, .. }
            | Message::SyncResponse { from, flags, .. } = packet.message
            {
                (source.speaker, sender_flags) = (from, flags);
                self.departures.note_exchange(now, from);
                is_sender_noted = self.note_stream_sender(layers, now, from);
            }
            for record in packet.records {
                #[expect(clippy::wildcard_enum_match_arm, reason = "a table has no other records")]
                match record? {
                    Record::Newcomer(member) if !self.admits_newcomer(now, &member) => {}
                    Record::Member(member) | Record::Newcomer(member) => {
                        if let Some(listed) = &mut listed {
                            listed.insert(member.identity.short_id());
                        }
                        self.apply_or_dispute(layers, now, &member, source, sender_flags);
                        // An unknown sender becomes known by its own record.
                        is_sender_noted =
                            is_sender_noted || self.note_stream_sender(layers, now, source.speaker);
                    }
                    Record::Datacenter(report) => {
                        self.apply_datacenter_record(layers, now, &report);
                    }
                    Record::Heard { peer, millis } => {
                        self.read_departure(now, source.speaker, peer, millis);
                    }
                    Record::Tombstone(tombstone) => {
                        self.apply_tombstone(layers, now, tombstone, source);
                    }
                    _ => {}
                }
            }
        }
        self.weigh_disputes(layers, now);
        if was_alone {
            self.end_solitude(layers, now);
        }
        Ok((source.speaker, sender_flags))
    }

    /// Applies a member record of an exchange with these flags, or plans a ping if it is disputed.
    fn apply_or_dispute(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        record: &MemberRecord,
        source: UpdateSource,
        flags: u8,
    ) {
        // Only a whole table shows which side of a cut was the smaller one. All members can ask a
        // returning node for a statement, and its pings would make each of them refute.
        let is_table = flags & STATEMENT_ONLY == 0;
        if !(is_table && self.awaits_ping(record)) {
            self.apply_update(layers, now, record, source);
        }
    }

    /// Notes that a member was heard over TCP. Returns whether it is known. A stream also shows
    /// that the member's datacenter is reachable, and that UDP may be blocked.
    fn note_stream_sender(&mut self, layers: &mut impl Layers, now: Time, speaker: u32) -> bool {
        let known = self.ctx.members.by_short_id(speaker);
        if let Some(id) = known {
            self.ctx.members.update(id, |member| member.spoke = true);
            self.note_stream_of(now, id);
            self.on_response_across(layers, now, id);
        }
        known.is_some()
    }

    /// Compares the digest of a member's table with this node's. Starts an exchange if they differ
    /// although no updates are being gossiped, or have differed for long.
    pub(super) fn compare_digest(
        &mut self,
        admission: &mut dyn Admission,
        now: Time,
        speaker: u32,
        digest: [u8; 16],
    ) {
        if digest == self.ctx.members.digest() {
            self.syncs.interval = interval_for(self.ctx.members.healthy());
            self.syncs.last_in_sync = now;
            return;
        }
        self.ctx.stats.digests_differing += 1;
        let Some(address) = self.ctx.members.with_short_id(speaker).map(Member::address) else {
            return;
        };
        let busy_interval =
            (BUSY_INTERVAL_PER_MEMBER * self.ctx.members.healthy() as u32).max(MIN_BUSY_INTERVAL);
        let due = self.is_quiet() || now >= self.syncs.last_in_sync + busy_interval;
        if due && now >= self.syncs.not_before && !self.waits_for_wave(now) {
            self.sync_with(admission, now, address);
        }
    }

    /// Returns whether the records of a packet count, outside of a table exchange.
    ///
    /// If admission is required, a stranger counts only if it addresses this very instance: it then
    /// has this node in its table, so it has passed the check. Any other stranger may have meant an
    /// earlier user of this address.
    pub(crate) fn trusts_sender(
        &self,
        admission: &dyn Admission,
        sender: u32,
        receiver: Option<u32>,
    ) -> bool {
        !admission.is_required()
            || receiver == Some(self.ctx.short_id())
            || self.ctx.members.by_short_id(sender).is_some()
    }
}
