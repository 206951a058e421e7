//! Encoding and decoding of the messages about claims.
//!
//! All of them begin with from u32. A *key* is the first 16 bytes of SHA-256 over the name. A *bid*
//! is caller u64, a random number below 2^64 - 1, and attempt u32. A *row id* is key and caller;
//! the caller 2^64 - 1 marks a name that is taken. Spans of time are milliseconds u64. The field
//! *voters* is the hash of the list of voters as u64, or 0 without one.
//!
//! | kind | message | further fields |
//! | --- | --- | --- |
//! | 52 | CLAIM_ASK | key, bid, voters, time u64 of the question by the sender's clock, span to remember |
//! | 53 | CLAIM_VOTE | bid, time u64 of the question, answer u8: 0 granted, 1 held, then the other bid, 2 taken, then the remaining span, 3 table full, 4 still copying, or with a further byte 1 without a disk, 5 other voters, 6 CLAIM_END received |
//! | 54 | CLAIM_END | key, bid whose votes are returned, span for which the name is taken or 0, flags u8: bit 0 the sender has won |
//! | 55 | CLAIM_OFFER | voters, round u32 |
//! | 56 | CLAIM_PULL | voters, round u32 of the offer or 0, nonce u64, first row id |
//! | 57 | CLAIM_PAGE | nonce u64, number of rows u8, flags u8 (bit 0 the row id of the next page follows, bit 1 the sender lacks its memory, bit 2 it began to vote in a majority without memory that included the receiver); a piece follows: row id, attempt u32 and remaining span of each row, then flags u8 (bit 1 it has registers) |
//! | 60 | CLAIM_ROWS* | to u32; pieces with a request or its response follow |
//!
//! The lower half of a caller is the short id of its node. A
//! CLAIM_OFFER with round 0 responds to a CLAIM_PULL with other voters.
//!
//! CLAIM_ROWS carries many rows over a stream. Here *rows* are a
//! count u32 and that many rows as in CLAIM_PAGE.
//!
//! | request | fields | response |
//! | --- | --- | --- |
//! | pull | 0 as u8, voters, round u32, first row id | flags u8 (bit 3 the sender has registers) and next row id as in CLAIM_PAGE, rows |
//! | all registers, for a copy | 2 as u8, first key, voters | up to 4096 registers |
//! | all registers, for an operator | 3 as u8, first key | the same |
//! | look up or release a claim | 4 or 5 as u8, key | the span for which it was taken, or 0 |
//!
//! *Registers* are a count u32 and that many keys, each with its [state](super::registers).

use std::time::Duration;

use super::DecodeError;
use super::fields::{Reader, Sink, millis};
use super::kinds::message as kind;

/// Identifies a claim: the first 16 bytes of the SHA-256 hash of its name.
pub type ClaimKey = [u8; 16];

/// One attempt of one call to win a claim.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Bid {
    /// Random number of the call.
    pub caller: u64,
    /// Number of the attempt. Votes for different attempts never count together.
    pub attempt: u32,
}

/// Identifies a row in a table of claims. Rows are ordered by it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RowId {
    /// The claim.
    pub key: ClaimKey,
    /// The caller that has the vote, or [`TAKEN`](Self::TAKEN).
    pub caller: u64,
}

impl RowId {
    /// Stands for the caller in the row which records that a claim was won. This row replaces the
    /// winner's vote and comes after it, so a copy in pages cannot miss both.
    pub const TAKEN: u64 = u64::MAX;
}

/// A row of a table of claims, as it is sent and stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClaimRow {
    /// The claim and the caller.
    pub id: RowId,
    /// The caller's highest attempt.
    pub attempt: u32,
    /// Time until the row expires. Zero removes the row from a file.
    pub remaining: Duration,
}

/// The response of a keeper.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ClaimAnswer {
    /// The caller has the vote, which is on disk.
    Granted,
    /// Another caller has the vote.
    Held(Bid),
    /// The claim was won, and is remembered for this time.
    Taken(Duration),
    /// The table has no capacity.
    Full,
    /// The voter must first copy the claims of other voters.
    Copying,
    /// The voter has no directory that lasts, and therefore never votes.
    NoDisk,
    /// The keeper has another list of voters.
    OtherVoters,
    /// Acknowledges an [`End`](ClaimMessage::End).
    Ended,
}

/// A message about claims. `voters` is the digest of the sender's list of voters, or 0 if it has
/// none.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ClaimMessage {
    /// A caller asks a keeper for its vote.
    Ask {
        /// The claim.
        key: ClaimKey,
        /// The attempt.
        bid: Bid,
        /// Digest of the voters.
        voters: u64,
        /// Time of the question, by the caller's clock.
        sent: u64,
        /// Time for which the keeper stores its vote.
        remember: Duration,
    },
    /// Responds to [`Ask`](Self::Ask) or [`End`](Self::End).
    Vote {
        /// The attempt.
        bid: Bid,
        /// Time of the question, or 0 in an acknowledgement.
        sent: u64,
        /// The response.
        answer: ClaimAnswer,
    },
    /// A caller returns the votes for an attempt and for all earlier ones.
    End {
        /// The claim.
        key: ClaimKey,
        /// The attempt.
        bid: Bid,
        /// Time for which the keeper records the claim as taken; zero if that is not known.
        taken: Duration,
        /// Whether the sender has won the claim. Only the winner prolongs an existing record.
        won: bool,
    },
    /// A keeper asks another one to copy its rows.
    Offer {
        /// Digest of the voters.
        voters: u64,
        /// Number that the requests repeat.
        round: u32,
    },
    /// Requests the rows from `start` on.
    Pull {
        /// Digest of the voters.
        voters: u64,
        /// Round of the offer, or 0 if there was none.
        round: u32,
        /// Random number that the response repeats.
        nonce: u64,
        /// First row.
        start: RowId,
    },
    /// Responds to [`Pull`](Self::Pull). The rows follow in a `Piece` record.
    Page {
        /// Number of the request.
        nonce: u64,
        /// Number of rows.
        rows: u8,
        /// Start of the next page, or `None` if this is the last one.
        next: Option<RowId>,
        /// The sender may lack votes that it has given.
        blank: bool,
        /// The sender began to vote because a majority was blank, the receiver among them.
        founder: bool,
    },
}

// Answers in a CLAIM_VOTE.
const GRANTED: u8 = 0;
const HELD: u8 = 1;
const TAKEN: u8 = 2;
const FULL: u8 = 3;
const COPYING: u8 = 4;
const OTHER_VOTERS: u8 = 5;
const ENDED: u8 = 6;
/// Follows the response "still copying" of a voter without a disk.
pub(super) const NO_DISK: u8 = 1;

/// The flag that follows the rows of a CLAIM_PAGE. Bit 0 is reserved.
pub(crate) const HAS_REGISTERS: u8 = 2;

// Requests in a CLAIM_ROWS. Number 1 is reserved.
const PULL: u8 = 0;
const KEPT_REGISTERS: u8 = 2;
const ALL_REGISTERS: u8 = 3;
const LOOK_UP: u8 = 4;
const RELEASE: u8 = 5;

impl ClaimMessage {
    /// Writes all fields and returns the kind.
    pub(super) fn put(&self, out: &mut impl Sink, from: u32) -> u8 {
        out.put_u32(from);
        match *self {
            Self::Ask { key, bid, voters, sent, remember } => {
                out.put(&key);
                put_bid(out, bid);
                out.put_u64(voters);
                out.put_u64(sent);
                out.put_u64(millis(remember));
                kind::CLAIM_ASK
            }
            Self::Vote { bid, sent, answer } => {
                put_bid(out, bid);
                out.put_u64(sent);
                put_answer(out, answer);
                kind::CLAIM_VOTE
            }
            Self::End { key, bid, taken, won } => {
                out.put(&key);
                put_bid(out, bid);
                out.put_u64(millis(taken));
                out.put_flags(&[won]);
                kind::CLAIM_END
            }
            Self::Offer { voters, round } => {
                out.put_u64(voters);
                out.put_u32(round);
                kind::CLAIM_OFFER
            }
            Self::Pull { voters, round, nonce, start } => {
                out.put_u64(voters);
                out.put_u32(round);
                out.put_u64(nonce);
                put_row_id(out, start);
                kind::CLAIM_PULL
            }
            Self::Page { nonce, rows, next, blank, founder } => {
                out.put_u64(nonce);
                out.put(&[rows]);
                KeeperPage { next, blank, founder, ..KeeperPage::default() }.put_head(out);
                kind::CLAIM_PAGE
            }
        }
    }

    /// Reads the fields after the sender's short id.
    pub(super) fn take(kind: u8, fields: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Ok(match kind {
            kind::CLAIM_ASK => Self::Ask {
                key: fields.array()?,
                bid: take_bid(fields)?,
                voters: fields.u64()?,
                sent: fields.u64()?,
                remember: take_millis(fields)?,
            },
            kind::CLAIM_VOTE => Self::Vote {
                bid: take_bid(fields)?,
                sent: fields.u64()?,
                answer: take_answer(fields)?,
            },
            kind::CLAIM_END => {
                let (key, bid, taken) = (fields.array()?, take_bid(fields)?, take_millis(fields)?);
                let [won] = fields.flags()?;
                Self::End { key, bid, taken, won }
            }
            kind::CLAIM_OFFER => Self::Offer { voters: fields.u64()?, round: fields.u32()? },
            kind::CLAIM_PULL => Self::Pull {
                voters: fields.u64()?,
                round: fields.u32()?,
                nonce: fields.u64()?,
                start: take_row_id(fields)?,
            },
            kind::CLAIM_PAGE => {
                let (nonce, rows) = (fields.u64()?, fields.u8()?);
                let KeeperPage { next, blank, founder, .. } = KeeperPage::take_head(fields)?;
                Self::Page { nonce, rows, next, blank, founder }
            }
            unknown => return Err(DecodeError::UnknownKind(unknown)),
        })
    }
}

impl ClaimRow {
    /// Length of a row in a page, in bytes.
    pub(crate) const BYTES: usize = 36;

    /// Appends the row to a page.
    pub(crate) fn put(&self, page: &mut Vec<u8>) {
        put_row_id(page, self.id);
        page.put_u32(self.attempt);
        page.put_u64(millis(self.remaining));
    }

    /// Reads the first `count` rows of a page.
    pub(crate) fn take_all(page: &[u8], count: u32) -> Result<Vec<Self>, DecodeError> {
        let fields = &mut Reader::new(page);
        let row = |_| {
            let (id, attempt) = (take_row_id(fields)?, fields.u32()?);
            Ok(Self { id, attempt, remaining: take_millis(fields)? })
        };
        (0..count).map(row).collect()
    }
}

/// A part of a keeper's rows, and its state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct KeeperPage {
    pub(crate) rows: Vec<ClaimRow>,
    /// Start of the next page, or `None` if this is the last one.
    pub(crate) next: Option<RowId>,
    /// The keeper may lack votes that it has given.
    pub(crate) blank: bool,
    /// The keeper began to vote because a majority was blank, the receiver among them.
    pub(crate) founder: bool,
    pub(crate) has_registers: bool,
}

impl KeeperPage {
    /// Encodes the response to a [`RowsRequest::Pull`].
    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        self.put_head(&mut out);
        put_rows(&mut out, &self.rows);
        out
    }

    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let mut fields = Reader::new(bytes);
        let head = Self::take_head(&mut fields)?;
        Ok(Self { rows: take_rows(&mut fields)?, ..head })
    }

    /// Writes the flags and the start of the next page. Only a stream uses `has_registers`.
    fn put_head(&self, out: &mut impl Sink) {
        out.put_flags(&[self.next.is_some(), self.blank, self.founder, self.has_registers]);
        if let Some(next) = self.next {
            put_row_id(out, next);
        }
    }

    /// Reads all fields but the rows.
    fn take_head(fields: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let [has_next, blank, founder, has_registers] = fields.flags()?;
        let next = has_next.then(|| take_row_id(fields)).transpose()?;
        Ok(Self { rows: Vec::new(), next, blank, founder, has_registers })
    }
}

/// The request of a CLAIM_ROWS exchange.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RowsRequest {
    /// Requests the rows from `start` on, as [`ClaimMessage::Pull`] does.
    Pull { voters: u64, round: u32, start: RowId },
    /// Requests the registers from `start` on: for a copy with `voters`, otherwise for an operator.
    Registers { voters: Option<u64>, start: ClaimKey },
    /// Asks for how long a claim is remembered.
    Claim { key: ClaimKey, releases: bool },
}

impl RowsRequest {
    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        match self {
            Self::Pull { voters, round, start } => {
                out.put(&[PULL]);
                out.put_u64(*voters);
                out.put_u32(*round);
                put_row_id(&mut out, *start);
            }
            Self::Registers { voters, start } => {
                out.put(&[if voters.is_some() { KEPT_REGISTERS } else { ALL_REGISTERS }]);
                out.put(start);
                out.extend(voters.iter().flat_map(|voters| voters.to_le_bytes()));
            }
            Self::Claim { key, releases } => {
                out.put(&[if *releases { RELEASE } else { LOOK_UP }]);
                out.put(key);
            }
        }
        out
    }

    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let mut fields = Reader::new(bytes);
        match fields.u8()? {
            PULL => {
                let (voters, round) = (fields.u64()?, fields.u32()?);
                Ok(Self::Pull { voters, round, start: take_row_id(&mut fields)? })
            }
            KEPT_REGISTERS => {
                Ok(Self::Registers { start: fields.array()?, voters: Some(fields.u64()?) })
            }
            ALL_REGISTERS => Ok(Self::Registers { start: fields.array()?, voters: None }),
            kind @ (LOOK_UP | RELEASE) => {
                Ok(Self::Claim { key: fields.array()?, releases: kind == RELEASE })
            }
            _ => Err(DecodeError::BadField("request")),
        }
    }
}

fn put_rows(out: &mut Vec<u8>, rows: &[ClaimRow]) {
    out.put_u32(rows.len() as u32); // the tables are far smaller
    rows.iter().for_each(|row| row.put(out));
}

fn take_rows(fields: &mut Reader<'_>) -> Result<Vec<ClaimRow>, DecodeError> {
    let count = fields.u32()?;
    ClaimRow::take_all(fields.bytes(ClaimRow::BYTES.saturating_mul(count as usize))?, count)
}

fn take_millis(fields: &mut Reader<'_>) -> Result<Duration, DecodeError> {
    fields.u64().map(Duration::from_millis)
}

fn put_bid(out: &mut impl Sink, bid: Bid) {
    out.put_u64(bid.caller);
    out.put_u32(bid.attempt);
}

/// Reads a bid. It rejects the caller [`RowId::TAKEN`], whose vote would read as a claim that was
/// won.
fn take_bid(fields: &mut Reader<'_>) -> Result<Bid, DecodeError> {
    match (fields.u64()?, fields.u32()?) {
        (RowId::TAKEN, _) => Err(DecodeError::BadField("caller")),
        (caller, attempt) => Ok(Bid { caller, attempt }),
    }
}

fn put_row_id(out: &mut impl Sink, id: RowId) {
    out.put(&id.key);
    out.put_u64(id.caller);
}

fn take_row_id(fields: &mut Reader<'_>) -> Result<RowId, DecodeError> {
    Ok(RowId { key: fields.array()?, caller: fields.u64()? })
}

fn put_answer(out: &mut impl Sink, answer: ClaimAnswer) {
    match answer {
        ClaimAnswer::Granted => out.put(&[GRANTED]),
        ClaimAnswer::Held(bid) => {
            out.put(&[HELD]);
            put_bid(out, bid);
        }
        ClaimAnswer::Taken(remaining) => {
            out.put(&[TAKEN]);
            out.put_u64(millis(remaining));
        }
        ClaimAnswer::Full => out.put(&[FULL]),
        ClaimAnswer::Copying => out.put(&[COPYING]),
        ClaimAnswer::NoDisk => out.put(&[COPYING, NO_DISK]),
        ClaimAnswer::OtherVoters => out.put(&[OTHER_VOTERS]),
        ClaimAnswer::Ended => out.put(&[ENDED]),
    }
}

fn take_answer(fields: &mut Reader<'_>) -> Result<ClaimAnswer, DecodeError> {
    Ok(match fields.u8()? {
        GRANTED => ClaimAnswer::Granted,
        HELD => ClaimAnswer::Held(take_bid(fields)?),
        TAKEN => ClaimAnswer::Taken(take_millis(fields)?),
        FULL => ClaimAnswer::Full,
        COPYING if fields.u8() == Ok(NO_DISK) => ClaimAnswer::NoDisk,
        COPYING => ClaimAnswer::Copying,
        OTHER_VOTERS => ClaimAnswer::OtherVoters,
        ENDED => ClaimAnswer::Ended,
        _ => return Err(DecodeError::BadField("answer")),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn payloads_of_streams_are_decoded_and_truncated_ones_are_rejected() {
        let id = RowId { key: [3; 16], caller: 9 };
        let rows = vec![ClaimRow { id, attempt: 2, remaining: Duration::from_secs(7) }; 3];
        let page =
            KeeperPage { rows, next: Some(id), blank: true, founder: false, has_registers: true };
        let bytes = page.encode();
        assert_eq!(KeeperPage::decode(&bytes), Ok(page));
        assert!((0..bytes.len()).all(|end| KeeperPage::decode(&bytes[..end]).is_err()));
        for request in [
            RowsRequest::Pull { voters: 5, round: 6, start: id },
            RowsRequest::Registers { voters: Some(5), start: id.key },
            RowsRequest::Registers { voters: None, start: id.key },
            RowsRequest::Claim { key: id.key, releases: true },
        ] {
            let bytes = request.encode();
            assert_eq!(RowsRequest::decode(&bytes), Ok(request));
            assert!((0..bytes.len()).all(|end| RowsRequest::decode(&bytes[..end]).is_err()));
        }
    }
}
