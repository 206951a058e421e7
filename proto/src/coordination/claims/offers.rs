//! The source of a copy: a keeper offers its rows to each keeper that may lack them, and sends the
//! pages that are requested. A cluster that has never had a claim sends no offers.

use std::net::SocketAddr;

use super::io::ClaimIo;
use super::keepers::healthy;
use super::kept_rows::KeptRows;
use crate::context::Context;
use crate::support::sorted::SortedMap;
use crate::wire::claims::{HAS_REGISTERS, KeeperPage};
use crate::wire::{ClaimMessage, ClaimRow, MAX_PIECE_BYTES, Message, RowId};

/// Number of offers to a voter that requests nothing. It may have no disk, or another list.
const OFFERS: u8 = 20;
/// Upper bound for the size of a datagram with a page, without its rows, in bytes.
const PAGE_OVERHEAD_BYTES: usize = 64;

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
        // With nothing to offer, `known` is cleared, so that all keepers count as new later.
        if kept.table.is_empty() {
            self.known.clear();
            return;
        }
        if self.known.is_empty() || self.members_digest != io.ctx.members.digest() {
            self.members_digest = io.ctx.members.digest();
            self.round += 1;
            for short_id in self.new_keepers(io) {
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

    /// Returns the voters that have become healthy since the last call.
    fn new_keepers(&mut self, io: &ClaimIo<'_>) -> Vec<u32> {
        let current = healthy(io.ctx, |member| io.voters.names.contains(&member.identity.name));
        let before = std::mem::replace(&mut self.known, current);
        self.known.iter().filter(|id| before.binary_search(id).is_err()).copied().collect()
    }

    /// Notes a page that is sent to a member. The last page of a round ends the offer of that round.
    pub(super) fn note_page(&mut self, receiver: u32, round: u32, page: &KeeperPage) {
        if let Some(offer) = self.open.get_mut(&receiver) {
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

/// Returns the number of rows that fit into a datagram.
pub(super) fn datagram_rows(ctx: &Context) -> usize {
    let most = ctx.settings.max_datagram_bytes as usize;
    let capacity = MAX_PIECE_BYTES.min(most.saturating_sub(PAGE_OVERHEAD_BYTES));
    capacity.saturating_sub(1) / ClaimRow::BYTES // one byte has the flags
}

/// Returns up to `most_rows` rows from `start` on, or `None` if this node may not send any yet.
pub(super) fn read_page(
    io: &ClaimIo<'_>,
    kept: &KeptRows,
    start: RowId,
    most_rows: usize,
) -> Option<KeeperPage> {
    // After a restart with its previous list, this node could give votes that the copy lacks.
    if !io.voters.is_stored || io.now < kept.may_copy_at(io.voters) {
        return None;
    }
    // Another process with this name may still have the voter's disk, so this one is not known to be blank.
    if io.obstacle().is_some() && !kept.table.has_disk() {
        return None;
    }
    let mut all = kept.table.rows_from(io.now, start);
    Some(KeeperPage {
        rows: all.by_ref().take(most_rows).collect(),
        next: all.next().map(|row| row.id),
        blank: kept.is_blank(),
        founder: false,
        has_registers: kept.table.registers.len() > 0,
    })
}

/// Sends a page in a datagram.
pub(super) fn send_page(ctx: &mut Context, to: SocketAddr, nonce: u64, page: KeeperPage) {
    let KeeperPage { rows, next, blank, founder, has_registers } = page;
    let mut piece = Vec::new();
    rows.iter().for_each(|row| row.put(&mut piece));
    piece.push(if has_registers { HAS_REGISTERS } else { 0 });
    let message = ClaimMessage::Page { nonce, rows: rows.len() as u8, next, blank, founder };
    // `datagram_rows` has limited the rows to what fits.
    ctx.send_piece(to, &Message::Claim { from: ctx.short_id(), message }, piece);
}
