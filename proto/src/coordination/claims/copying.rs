//! The receiver of a copy: it pulls the rows of another keeper page by page.
//!
//! The first page comes in a datagram, and is usually the only one. Further pages come over a stream,
//! or in datagrams too if that fails. The registers follow the last page,
//! and always come over streams.

use std::time::Duration;

use super::io::{ClaimIo, RESEND, request};
use super::kept_rows::KeptRows;
use super::registers::next_page;
use crate::limits;
use crate::membership::members::MemberId;
use crate::support::invariant::Invariant;
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::wire::claims::{KeeperPage, RowsRequest};
use crate::wire::registers::RegisterRow;
use crate::wire::{ClaimKey, ClaimMessage, RowId};

/// Time without a page after which a copy is given up.
pub(super) const ABANDON: Duration = Duration::from_secs(10);

/// A copy in progress.
struct Pull {
    /// Digest of the source's voters.
    voters: u64,
    /// The round of the offer that has started the copy, or 0.
    round: u32,
    /// Identifies the request for the next page, so that a late page is ignored.
    nonce: u64,
    /// The first row of the next page.
    start: RowId,
    /// Whether the source has reported that it is blank.
    was_blank: bool,
    began: Time,
    /// Time of the last page, or of the first request.
    progress: Time,
    /// Token of the exchange that fetches the next page.
    stream: Option<u64>,
    /// Whether a stream has failed, so that further pages of claims come in datagrams.
    avoids_streams: bool,
    /// The last page without its rows, while the registers are fetched.
    last_page: Option<KeeperPage>,
}

/// A complete copy.
pub(super) struct CompleteCopy {
    pub(super) short_id: u32,
    /// Digest of the source's voters.
    pub(super) voters: u64,
    /// Whether the source has no complete memory of its votes.
    pub(super) blank: bool,
    /// Whether the source has formed a blank majority with this node.
    pub(super) founder: bool,
    /// Time of the request for the first page.
    pub(super) began: Time,
    /// Time of the request for the last page.
    pub(super) asked: Time,
}

/// How a copy has ended.
pub(super) enum CopyEnd {
    Complete(CompleteCopy),
    /// The source was blank and has got its rows since, so all of its earlier pages may lack rows.
    Outdated {
        source: u32,
    },
}

/// The copies in progress, by the short id of the source.
#[derive(Default)]
pub(super) struct Pulls(SortedMap<u32, Pull>);

impl Pulls {
    pub(super) fn source_of(&self, token: u64) -> Option<u32> {
        self.0.iter().find(|(_, pull)| pull.stream == Some(token)).map(|(source, _)| *source)
    }

    /// Returns whether the next page of a source has been overdue for this time. A request over a
    /// stream does not count, because it has its own timeout.
    pub(super) fn is_stalled(&self, now: Time, source: u32, time: Duration) -> bool {
        self.0
            .get(&source)
            .is_some_and(|pull| pull.stream.is_none() && now.since(pull.progress) >= time)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Ends the copy from a source that has changed its list since. Returns whether there was one.
    pub(super) fn cancel_outdated(&mut self, source: u32, voters: u64) -> bool {
        let is_outdated = self.0.get(&source).is_some_and(|pull| pull.voters != voters);
        if is_outdated {
            self.0.remove(&source);
        }
        is_outdated
    }

    /// Starts a copy, unless one from this source or too many are in progress. With `only_state`, it
    /// only checks that a source is still blank.
    pub(super) fn start_pull(
        &mut self,
        io: &mut ClaimIo<'_>,
        source: u32,
        voters: u64,
        round: u32,
        only_state: bool,
    ) {
        if self.0.contains_key(&source) || self.0.len() >= limits::CLAIM_COPIES {
            return; // the caller or the source retries
        }
        // The page after the highest id has no claims, but still reports whether the source is
        // blank.
        let last = RowId { key: [u8::MAX; 16], caller: RowId::TAKEN };
        let pull = Pull {
            voters,
            round,
            nonce: io.ctx.below(u64::MAX),
            start: if only_state { last } else { RowId::default() },
            was_blank: only_state,
            began: io.now,
            progress: io.now,
            stream: None,
            avoids_streams: false,
            last_page: None,
        };
        self.0.insert(source, pull);
        self.request_datagram(io, source);
        io.schedule_copies();
    }

    /// Retransmits late requests, and gives up copies that make no progress.
    pub(super) fn retry_late(&mut self, io: &mut ClaimIo<'_>) {
        // Copies from members that are gone must not keep others from starting.
        let is_crowded = self.0.len() >= limits::CLAIM_COPIES;
        self.0.retain(|source, pull| {
            io.now.since(pull.progress) < ABANDON && (!is_crowded || io.ctx.is_healthy(*source))
        });
        let late = self.0.keys().filter(|source| self.is_stalled(io.now, **source, RESEND));
        for source in late.copied().collect::<Vec<_>>() {
            self.request_datagram(io, source);
        }
    }

    /// Requests the next page from a source in a datagram.
    fn request_datagram(&self, io: &mut ClaimIo<'_>, source: u32) {
        let Some(&Pull { voters, round, nonce, start, .. }) = self.0.get(&source) else {
            return;
        };
        if let Some(to) = io.ctx.members.by_short_id(source) {
            io.send(to, ClaimMessage::Pull { voters, round, nonce, start });
        }
    }

    /// Handles a page in a datagram, unless it responds to an earlier request.
    pub(super) fn on_datagram_page(
        &mut self,
        io: &mut ClaimIo<'_>,
        kept: &mut KeptRows,
        sender: MemberId,
        nonce: u64,
        page: &KeeperPage,
    ) -> Option<CopyEnd> {
        let source = io.ctx.members.get(sender)?.short_id;
        self.0.get(&source).filter(|pull| pull.nonce == nonce)?;
        self.on_page(io, kept, source, page)
    }

    /// Handles the result of a request over a stream. `payload` is `None` if it has failed.
    pub(super) fn on_stream_page(
        &mut self,
        io: &mut ClaimIo<'_>,
        kept: &mut KeptRows,
        source: u32,
        payload: Option<&[u8]>,
    ) -> Option<CopyEnd> {
        let pull = self.0.get_mut(&source).invariant("a stream has a copy")?;
        pull.stream = None;
        if let Some(last_page) = pull.last_page.take() {
            let rows = payload.and_then(|payload| RegisterRow::take_all(payload).ok());
            // After a failure, the timer requests the last page again.
            let rows = rows.filter(|rows| kept.merge_registers(io.now, rows))?;
            return self.pull_registers(io, source, last_page, next_page(&rows));
        }
        if let Some(page) = payload.and_then(|payload| KeeperPage::decode(payload).ok()) {
            return self.on_page(io, kept, source, &page);
        }
        pull.avoids_streams = true;
        pull.progress = io.now;
        self.request_datagram(io, source);
        None
    }

    /// Stores a page, and requests what follows: the next page, or the registers.
    fn on_page(
        &mut self,
        io: &mut ClaimIo<'_>,
        kept: &mut KeptRows,
        source: u32,
        page: &KeeperPage,
    ) -> Option<CopyEnd> {
        let pull = self.0.get_mut(&source).invariant("a page has a copy")?;
        // A page that does not advance would make the copy endless.
        if page.next.is_some_and(|next| next <= pull.start) {
            io.ctx.stats.dropped_malformed += 1;
            return None;
        }
        if !kept.merge_copied(io, &page.rows) {
            return None; // the page is requested again
        }
        let was_blank = std::mem::replace(&mut pull.was_blank, page.blank);
        if was_blank && !page.blank {
            self.0.remove(&source);
            return Some(CopyEnd::Outdated { source });
        }
        let Some(start) = page.next else {
            let start = page.has_registers.then(ClaimKey::default);
            return self.pull_registers(
                io,
                source,
                KeeperPage { rows: Vec::new(), ..*page },
                start,
            );
        };
        pull.start = start;
        pull.nonce = io.ctx.below(u64::MAX);
        pull.progress = io.now;
        if !pull.avoids_streams {
            let next = RowsRequest::Pull { voters: pull.voters, round: pull.round, start };
            pull.stream = request(io.ctx, source, &next, limits::STREAM_TIME);
        }
        if pull.stream.is_none() {
            self.request_datagram(io, source);
        }
        None
    }

    /// Requests the registers from `start` on, or completes the copy if there are no more.
    fn pull_registers(
        &mut self,
        io: &mut ClaimIo<'_>,
        source: u32,
        last_page: KeeperPage,
        start: Option<ClaimKey>,
    ) -> Option<CopyEnd> {
        let pull = self.0.get_mut(&source).invariant("a page has a copy")?;
        let Some(start) = start else {
            let Pull { voters, began, progress: asked, .. } = *pull;
            let KeeperPage { blank, founder, .. } = last_page;
            self.0.remove(&source);
            let copy = CompleteCopy { short_id: source, voters, blank, founder, began, asked };
            return Some(CopyEnd::Complete(copy));
        };
        let next = RowsRequest::Registers { voters: Some(pull.voters), start };
        pull.stream = request(io.ctx, source, &next, limits::STREAM_TIME);
        pull.nonce = io.ctx.below(u64::MAX);
        pull.last_page = pull.stream.map(|_| last_page);
        None
    }
}
