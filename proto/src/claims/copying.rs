//! Copying of rows between keepers.
//!
//! A keeper offers its rows to each keeper that may lack them, which then pulls them page by page.
//! A voter that has lost its memory, or has a new list of voters, votes only after it has copied
//! from enough others. A cluster that has never had a claim sends none of these messages.
//!
//! A voter copies from each healthy voter that answers, and from at least these:
//!
//! | voter | sources |
//! | --- | --- |
//! | It has no disk, or its file is damaged | Enough voters with intact claims that every majority includes one: both others of three, three of five. Or a majority, itself included, that has no memory at the same moment, as at the first start. |
//! | Its disk is empty, or the list has changed | A majority of the present list, itself included. |

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use super::keepers::{best, healthy};
use super::{Claims, Memory, RESEND, VOTE_VALID};
use crate::api::level::LogLevel;
use crate::context::Context;
use crate::limits;
use crate::members::{MemberId, SELF};
use crate::sorted::SortedMap;
use crate::time::Time;
use crate::timers::Timer;
use crate::wire::{ClaimMessage, ClaimRow, MAX_PIECE_BYTES, Message, PacketWriter, Record, RowId};

/// Time after its start before which a blank voter copies nothing. By then, the votes of its
/// previous process count no longer, so each caller that won with one has its other votes stored.
/// It also sends no pages, so voters that report within [`VOTE_VALID`] that they are blank were so at
/// the same moment. The margin covers differences between clock rates.
const QUIET: Duration = VOTE_VALID.saturating_add(Duration::from_millis(20));
/// Time for which a voter waits for the next page of a healthy voter that it does not need.
const PATIENCE: Duration = Duration::from_secs(2);
/// Time without a page after which a copy is given up.
const ABANDON: Duration = Duration::from_secs(10);
/// Number of offers to a member that requests nothing. It may be of a version without claims.
const OFFERS: u8 = 20;
/// Upper bound for the size of a datagram with a page, without its rows, in bytes.
const PAGE_OVERHEAD_BYTES: usize = 64;
/// Maximum number of rows that are examined for one page.
const ROWS_EXAMINED: usize = 1024;

/// What a voter has reported about itself in its pages.
#[derive(Clone, Copy, Default)]
pub(super) struct Source {
    pub(super) blank: bool,
    pub(super) founder: bool,
}

/// A copy in progress.
struct Pull {
    round: u32,
    nonce: u64,
    start: RowId,
    source: Source,
    /// Time of the last page, or of the first request.
    progress: Time,
}

/// A complete copy.
struct Copied {
    short_id: u32,
    source: Source,
    /// Time of the request for the last page.
    asked: Time,
}

#[derive(Default)]
pub(super) struct Copying {
    /// The keepers at the time of the last offers, as sorted short ids.
    known: Vec<u32>,
    /// Digest of the member table at that time.
    members_digest: [u8; 16],
    round: u32,
    /// The round of the offer to each short id, and the number of times that it is still sent.
    offers: SortedMap<u32, (u32, u8)>,
    /// By the short id of the source.
    pulls: SortedMap<u32, Pull>,
    /// The voters whose rows were copied.
    copied: SortedMap<Arc<str>, Copied>,
    /// Short ids of the voters that formed a blank majority with this one.
    founders: Vec<u32>,
    /// This voter starts copies until this time, because it was asked for its vote.
    wanted_until: Time,
}

impl Claims {
    /// Returns whether this node is a voter that may not vote yet.
    pub(super) fn must_copy(&self) -> bool {
        self.voters.includes_self && self.table.memory() != Memory::Complete(self.voters.digest)
    }

    pub(crate) fn votes(&self) -> bool {
        self.voters.includes_self && !self.must_copy()
    }

    const fn is_blank(&self) -> bool {
        !matches!(self.table.memory(), Memory::Complete(_))
    }

    // The source.

    /// Offers the rows to keepers that are new, and repeats earlier offers.
    pub(super) fn send_offers(&mut self, ctx: &mut Context, now: Time) {
        if self.table.len() == 0 && self.is_blank() {
            self.copying.known.clear();
            return;
        }
        if self.copying.known.is_empty() || self.copying.members_digest != ctx.members.digest() {
            self.copying.members_digest = ctx.members.digest();
            self.copying.round += 1;
            for short_id in self.new_keepers(ctx, now) {
                self.copying.offers.insert(short_id, (self.copying.round, OFFERS));
            }
        }
        if self.must_copy() && !self.is_blank() {
            self.catch_up(ctx, now);
        }
        let mut offers = std::mem::take(&mut self.copying.offers);
        offers.retain(|short_id, (round, left)| {
            let Some(to) = ctx.members.by_short_id(*short_id).filter(|id| *id != SELF) else {
                return false;
            };
            self.send(ctx, to, ClaimMessage::Offer { voters: self.voters.digest, round: *round });
            *left -= 1;
            *left > 0
        });
        self.copying.offers = offers;
    }

    /// Returns the members that have become keepers of a row since the last call.
    fn new_keepers(&mut self, ctx: &Context, now: Time) -> BTreeSet<u32> {
        let mut current = healthy(ctx);
        if self.voters.exist() {
            let voters = self.voters.members(ctx).filter_map(|id| ctx.members.get(id));
            let voters: Vec<u32> = voters.map(|member| member.short_id).collect();
            current.retain(|short_id| voters.contains(short_id));
        }
        let before = std::mem::replace(&mut self.copying.known, current);
        let current = &self.copying.known;
        if self.voters.exist() || *current == before {
            return current
                .iter()
                .filter(|id| before.binary_search(id).is_err())
                .copied()
                .collect();
        }
        let mut new = BTreeSet::new();
        for row in self.table.rows_from(now, RowId::default()) {
            let earlier = best(&row.id.key, &before);
            new.extend(best(&row.id.key, current).into_iter().filter(|id| !earlier.contains(id)));
        }
        new
    }

    /// Sends the rows from `start` on that the receiver keeps, as many as fit into a datagram.
    pub(super) fn send_page(
        &mut self,
        ctx: &mut Context,
        now: Time,
        to: MemberId,
        (round, nonce): (u32, u64),
        start: RowId,
    ) {
        // After a restart with its previous list, this node could give votes that the copy lacks.
        let may_send = self.voters.is_stored && now >= self.may_copy_at();
        let Some(member) = ctx.members.get(to).filter(|_| may_send) else { return };
        let (short_id, address) = (member.short_id, member.address());
        let members = (!self.voters.exist()).then(|| healthy(ctx));
        let keeps = |key| members.as_ref().is_none_or(|all| best(&key, all).contains(&short_id));
        let most = ctx.settings.max_datagram_bytes as usize;
        let room = MAX_PIECE_BYTES.min(most.saturating_sub(PAGE_OVERHEAD_BYTES));
        let (mut page, mut rows, mut next) = (Vec::new(), 0, None);
        for (examined, row) in self.table.rows_from(now, start).enumerate() {
            if examined == ROWS_EXAMINED || page.len() + ClaimRow::BYTES > room {
                next = Some(row.id);
                break;
            }
            if keeps(row.id.key) {
                row.put(&mut page);
                rows += 1;
            }
        }
        if let Some((offered, left)) = self.copying.offers.get_mut(&short_id) {
            *left = OFFERS;
            if next.is_none() && *offered == round {
                self.copying.offers.remove(&short_id);
            }
        }
        let (blank, founder) = (self.is_blank(), self.copying.founders.contains(&short_id));
        let message = ClaimMessage::Page { nonce, rows, next, blank, founder };
        let message = Message::Claim { from: ctx.short_id(), message };
        let mut bytes = ctx.spare.take();
        PacketWriter::new(&mut bytes, ctx.cluster_tag, &message, most)
            .push(&Record::Piece(page.into()));
        ctx.transmits.push_back(crate::output::Transmit::Datagram { to: address, bytes });
    }

    // The receiver.

    pub(super) fn on_offer(&mut self, ctx: &mut Context, now: Time, sender: MemberId, round: u32) {
        if self.voters.exist() && !self.voters.includes_self {
            return;
        }
        if now >= self.may_copy_at() {
            self.start_pull(ctx, now, sender, round);
        }
        if self.must_copy() {
            self.catch_up(ctx, now);
        }
    }

    fn may_copy_at(&self) -> Time {
        if self.voters.exist() && self.is_blank() { self.started + QUIET } else { Time::ZERO }
    }

    /// Makes this voter copy the rows of the others.
    pub(super) fn catch_up(&mut self, ctx: &mut Context, now: Time) {
        let is_idle = now >= self.copying.wanted_until;
        self.copying.wanted_until = now + ABANDON;
        if is_idle {
            self.copy_timer(ctx, now);
        }
    }

    /// Repeats requests, starts the copies that a voter needs, and checks whether it may vote.
    pub(crate) fn copy_timer(&mut self, ctx: &mut Context, now: Time) {
        self.copying.pulls.retain(|_, pull| now.since(pull.progress) < ABANDON);
        let late = self.copying.pulls.iter().filter(|(_, pull)| now.since(pull.progress) >= RESEND);
        for short_id in late.map(|(short_id, _)| *short_id).collect::<Vec<_>>() {
            self.request_page(ctx, short_id);
        }
        let is_wanted = now < self.copying.wanted_until;
        if is_wanted && self.must_copy() && now >= self.may_copy_at() {
            self.check_copied(ctx, now);
            for id in self.uncopied_voters(ctx) {
                self.start_pull(ctx, now, id, 0);
            }
        }
        if !self.copying.pulls.is_empty() || (is_wanted && self.must_copy()) {
            let at = if now < self.may_copy_at() { self.may_copy_at() } else { now + RESEND };
            ctx.timers.arm(at, Timer::ClaimCopies);
        }
    }

    /// Returns the other voters in the member table whose present process was not copied.
    fn uncopied_voters(&self, ctx: &Context) -> Vec<MemberId> {
        let is_copied = |id: MemberId| {
            ctx.members.get(id).is_some_and(|member| {
                let copied = self.copying.copied.get(&member.identity.name);
                copied.is_some_and(|copied| copied.short_id == member.short_id)
            })
        };
        self.voters.members(ctx).filter(|id| *id != SELF && !is_copied(*id)).collect()
    }

    fn start_pull(&mut self, ctx: &mut Context, now: Time, from: MemberId, round: u32) {
        let Some(short_id) = ctx.members.get(from).map(|member| member.short_id) else { return };
        let pulls = &mut self.copying.pulls;
        if pulls.contains_key(&short_id) || pulls.len() >= limits::CLAIM_COPIES {
            return; // the offer is repeated
        }
        let (nonce, start, source) = (ctx.below(u64::MAX), RowId::default(), Source::default());
        pulls.insert(short_id, Pull { round, nonce, start, source, progress: now });
        self.request_page(ctx, short_id);
        if ctx.timers.when(Timer::ClaimCopies).is_none() {
            ctx.timers.arm(now + RESEND, Timer::ClaimCopies);
        }
    }

    fn request_page(&mut self, ctx: &mut Context, short_id: u32) {
        let Some(&Pull { round, nonce, start, .. }) = self.copying.pulls.get(&short_id) else {
            return;
        };
        if let Some(to) = ctx.members.by_short_id(short_id) {
            let voters = self.voters.digest;
            self.send(ctx, to, ClaimMessage::Pull { voters, round, nonce, start });
        }
    }

    pub(super) fn on_page(
        &mut self,
        ctx: &mut Context,
        now: Time,
        (sender, nonce): (MemberId, u64),
        (page, rows): (&[u8], u8),
        (next, source): (Option<RowId>, Source),
    ) {
        let Some(member) = ctx.members.get(sender) else { return };
        let (short_id, name) = (member.short_id, Arc::clone(&member.identity.name));
        let pull = self.copying.pulls.get_mut(&short_id);
        let Some(pull) = pull.filter(|pull| pull.nonce == nonce) else { return };
        let advances = next.is_none_or(|next| next > pull.start);
        let (Ok(rows), true) = (ClaimRow::take_all(page, rows), advances) else {
            ctx.stats.dropped_malformed += 1;
            return;
        };
        if !rows.iter().all(|row| self.table.merge(now, row)) {
            return; // the page is requested again
        }
        if std::mem::replace(&mut pull.source, source).blank && !source.blank {
            self.copying.pulls.remove(&short_id); // the earlier pages may lack rows
            return;
        }
        if let Some(next) = next {
            (pull.start, pull.nonce, pull.progress) = (next, ctx.below(u64::MAX), now);
            return self.request_page(ctx, short_id);
        }
        if self.voters.names.contains(&name) {
            self.copying.copied.insert(name, Copied { short_id, source, asked: pull.progress });
        }
        self.copying.pulls.remove(&short_id);
        if self.must_copy() {
            self.check_copied(ctx, now);
        }
    }

    /// Lets this voter vote if it has copied from enough others.
    fn check_copied(&mut self, ctx: &mut Context, now: Time) {
        self.copying.copied.retain(|_, it| !it.source.blank || now.since(it.asked) < VOTE_VALID);
        let is_expected = |id: &MemberId| {
            let Some(member) = ctx.members.get(*id) else { return false };
            let pull = self.copying.pulls.get(&member.short_id);
            member.is_healthy() && pull.is_none_or(|pull| now.since(pull.progress) < PATIENCE)
        };
        if self.uncopied_voters(ctx).iter().any(is_expected) {
            return;
        }
        let (voters, majority) = (self.voters.names.len(), self.voters.majority());
        let copied = self.copying.copied.values();
        let blank: Vec<u32> =
            copied.clone().filter(|it| it.source.blank).map(|it| it.short_id).collect();
        // A blank majority is a first start, or has lost more than any rule can bring back.
        let founds = self.is_blank() && blank.len() + 1 >= majority;
        let is_enough = match self.table.memory() {
            // Every majority that this voter was part of has one of these.
            Memory::Lost => {
                copied.len() - blank.len() > voters - majority
                    || copied.len() + 1 == voters
                    || founds
                    || copied.clone().any(|it| it.source.founder)
            }
            // Every majority of the previous list has one of these, or this voter.
            Memory::New | Memory::Complete(_) => copied.len() + 1 >= majority,
        };
        if is_enough {
            self.copying.founders = if founds { blank } else { Vec::new() };
            self.table.set_memory(Memory::Complete(self.voters.digest));
            let text = format!("votes on claims, with {} rows in its table", self.table.len());
            ctx.log(LogLevel::Debug, text);
        }
    }
}
