//! The source of a copy: a keeper offers its rows to each keeper that may lack them, and sends the
//! pages that are requested. A cluster that has never had a claim sends no offers.

use std::net::SocketAddr;

use super::io::{ClaimIo, STREAM_ROWS};
use super::keepers::{best, candidates, healthy};
use super::kept_rows::KeptRows;
use crate::context::Context;
use crate::support::paged::PagedSet;
use crate::support::sorted::SortedMap;
use crate::wire::claims::{HAS_REGISTERS, KeeperPage, SERVES_STREAMS};
use crate::wire::{ClaimMessage, ClaimRow, MAX_PIECE_BYTES, Message, RowId};

/// Number of offers to a member that requests nothing. It may be of a version without claims.
const OFFERS: u8 = 20;
/// Upper bound for the size of a datagram with a page, without its rows, in bytes.
const PAGE_OVERHEAD_BYTES: usize = 64;
/// Maximum number of rows that are examined for the page in a datagram.
const ROWS_EXAMINED: usize = 1024;

/// An offer whose receiver has not requested the last page yet.
struct OpenOffer {
    round: u32,
    /// Number of times that it is still sent.
    tries_left: u8,
}

#[derive(Default)]
pub(super) struct Offers {
    /// The keepers at the time of the last offers, as sorted short ids.
    known: Vec<u32>,
    /// Digest of the member table at that time.
    members_digest: [u8; 16],
    round: u32,
    /// By the short id of the receiver.
    open: SortedMap<u32, OpenOffer>,
}

impl Offers {
    /// Offers the rows to keepers that are new, and retries earlier offers.
    pub(super) fn send_offers(&mut self, io: &mut ClaimIo<'_>, kept: &KeptRows) {
        // With nothing to offer, `known` is cleared, so that all keepers count as new later. A
        // voter that is not blank offers even an empty table, which makes a restarted voter begin
        // its copies.
        if kept.table.is_empty() && kept.is_blank() {
            self.known.clear();
            return;
        }
        if self.known.is_empty() || self.members_digest != io.ctx.members.digest() {
            self.members_digest = io.ctx.members.digest();
            self.round += 1;
            for short_id in self.new_keepers(io, kept) {
                self.open.insert(short_id, OpenOffer { round: self.round, tries_left: OFFERS });
            }
        }
        self.open.retain(|short_id, offer| {
            let Some(to) = io.ctx.members.other_by_short_id(*short_id) else {
                return false;
            };
            io.send(to, ClaimMessage::Offer { voters: io.voters.digest, round: offer.round });
            offer.tries_left -= 1;
            offer.tries_left > 0
        });
    }

    /// Returns the members that have become keepers of a row since the last call.
    fn new_keepers(&mut self, io: &ClaimIo<'_>, kept: &KeptRows) -> PagedSet<u32> {
        let current = if io.voters.exist() {
            healthy(io.ctx, |member| io.voters.names.contains(&member.identity.name))
        } else {
            candidates(io.ctx)
        };
        let before = std::mem::replace(&mut self.known, current);
        let current = &self.known;
        // Each voter keeps every row. Without voters, the ranking of each row determines its
        // keepers.
        if io.voters.exist() || *current == before {
            return current
                .iter()
                .filter(|id| before.binary_search(id).is_err())
                .copied()
                .collect();
        }
        let mut new = PagedSet::new();
        for key in kept.table.keys(io.now) {
            let earlier = best(&key, &before);
            new.extend(best(&key, current).into_iter().filter(|id| !earlier.contains(id)));
        }
        new
    }

    /// Notes a page that is sent to a member. The last page of a round ends the offer of that round.
    pub(super) fn note_page(&mut self, receiver: u32, round: u32, page: &KeeperPage) {
        if let Some(offer) = self.open.get_mut(&receiver) {
            // The receiver is copying, so it has a version with claims.
            offer.tries_left = OFFERS;
            if page.next.is_none() && offer.round == round {
                self.open.remove(&receiver);
            }
        }
    }
}

/// The fields of [`ClaimMessage::Pull`].
#[derive(Clone, Copy)]
pub(super) struct PageRequest {
    pub(super) voters: u64,
    pub(super) round: u32,
    pub(super) nonce: u64,
    pub(super) start: RowId,
}

/// Limits of the rows that are read for one page, and of those that it contains.
#[derive(Clone, Copy)]
pub(super) struct PageSize {
    most_examined: usize,
    most_rows: usize,
}

impl PageSize {
    pub(super) const STREAM: Self = Self { most_examined: STREAM_ROWS, most_rows: STREAM_ROWS };

    pub(super) fn of_datagram(ctx: &Context) -> Self {
        let most = ctx.settings.max_datagram_bytes as usize;
        let capacity = MAX_PIECE_BYTES.min(most.saturating_sub(PAGE_OVERHEAD_BYTES));
        let most_rows = capacity.saturating_sub(1) / ClaimRow::BYTES; // one byte has the flags
        Self { most_examined: ROWS_EXAMINED, most_rows }
    }
}

/// Returns the rows from `start` on that a member keeps, or `None` if this node may not send any yet.
pub(super) fn read_page(
    io: &ClaimIo<'_>,
    kept: &KeptRows,
    receiver: u32,
    start: RowId,
    size: PageSize,
) -> Option<KeeperPage> {
    // After a restart with its previous list, this node could give votes that the copy lacks.
    if !io.voters.is_stored || io.now < kept.may_copy_at(io.voters) {
        return None;
    }
    let keeps = kept.copies_to(io, receiver);
    let has_registers = kept.table.registers.len() > 0;
    let mut page = KeeperPage { blank: kept.is_blank(), has_registers, ..KeeperPage::default() };
    for (examined, row) in kept.table.rows_from(io.now, start).enumerate() {
        if examined == size.most_examined || page.rows.len() == size.most_rows {
            page.next = Some(row.id);
            break;
        }
        if keeps(&row.id.key) {
            page.rows.push(row);
        }
    }
    Some(page)
}

/// Sends a page in a datagram.
pub(super) fn send_page(ctx: &mut Context, to: SocketAddr, nonce: u64, page: KeeperPage) {
    let KeeperPage { rows, next, blank, founder, has_registers } = page;
    let mut piece = Vec::new();
    rows.iter().for_each(|row| row.put(&mut piece));
    piece.push(SERVES_STREAMS | if has_registers { HAS_REGISTERS } else { 0 });
    let message = ClaimMessage::Page { nonce, rows: rows.len() as u8, next, blank, founder };
    // `PageSize::of_datagram` has limited the rows to what fits.
    ctx.send_piece(to, &Message::Claim { from: ctx.short_id(), message }, piece);
}
