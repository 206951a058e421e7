//! The messages about registers: the piece that follows REGISTER (kind 62, from u32).
//!
//! A *key* is the first 16 bytes of SHA-256 over `task ` or `lock ` and the name. A *ballot* is counter u64 and
//! proposer u32. A *content* is the milliseconds for which it is held and kept as varints, and the
//! value with a varint length. A *state* is the promised ballot, the accepted ballot, 1 as u8 if
//! the content is a copy, and the content.
//!
//! Each piece begins with a type u8, the key, the number of the round as u32, and the time of the request by the
//! proposer's clock as u64. A response repeats these three.
//!
//! | type | message | further fields |
//! | --- | --- | --- |
//! | 0, 1 | prepare; with 1, even if the register is held | voters u64 as in [claims](super::claims), ballot |
//! | 2 | accept | voters u64, ballot, content |
//! | 3 | response to a prepare | state |
//! | 4 | accepted | |
//! | 5 | rejected | the promised ballot |
//! | 6, 7, 8 | the table is full; the keeper is still copying; it has other voters | after 7, a byte 1 if it has no disk |
//!
//! Type 7 with round 0 tells the waiter of a lock that its turn has come, and has its number in the place of the time.
//! Type 5 with round 0 asks the receiver to enter a waiter
//! into the queue of a lock, and has its rank in the place of the counter.

use std::sync::Arc;
use std::time::Duration;

use super::claims::NO_DISK;
use super::fields::{Reader, Sink, millis};
use super::{ClaimKey, DecodeError};
use crate::limits;

const PREPARE: u8 = 0;
const FORCED_PREPARE: u8 = 1;
const ACCEPT: u8 = 2;
const STATE: u8 = 3;
const ACCEPTED: u8 = 4;
const REJECTED: u8 = 5;
const FULL: u8 = 6;
const COPYING: u8 = 7;
const OTHER_VOTERS: u8 = 8;

/// Counters above it are rejected, so that tokens stay exact in JSON and no counter overflows.
const LAST_COUNTER: u64 = 1 << 53;

/// Maximum size of a value. A message with it fits into the smallest encrypted datagram.
pub(crate) const VALUE_BYTES: usize = 360;

/// A value with its remaining times. They are relative, so no two wall clocks are ever compared.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Content {
    /// Empty if the register was never written, or has expired.
    pub value: Arc<[u8]>,
    /// Time for which the holder that the value names keeps it.
    pub held: Duration,
    /// Time until the register is removed.
    pub kept: Duration,
}

/// Identifies one proposal. Higher ballots supersede lower ones.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Ballot {
    /// It follows the wall clock, so that the first try is usually high enough. Safety does not depend on that.
    pub counter: u64,
    /// Short id of the proposer.
    pub proposer: u32,
}

impl Ballot {
    /// Returns the ballot that a keeper promises when it accepts this one. The next change by the same
    /// proposer then takes one round trip.
    #[must_use]
    pub const fn next(self) -> Self {
        Self { counter: self.counter.saturating_add(1), proposer: self.proposer }
    }
}

/// A keeper's register as it is sent and stored.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct RegisterState {
    /// No lower ballot is accepted.
    pub promised: Ballot,
    /// The ballot of `content`.
    pub accepted: Ballot,
    /// Whether the content came from another keeper. It may then have arrived after a higher promise.
    pub is_copy: bool,
    /// The content.
    pub content: Content,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct RegisterMessage {
    pub(crate) key: ClaimKey,
    pub(crate) round: u32,
    pub(crate) sent: u64,
    pub(crate) body: Body,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Body {
    Request { voters: u64, ballot: Ballot, proposal: Proposal },
    Response(Vote),
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Proposal {
    Prepare { is_forced: bool },
    Accept(Content),
}

/// The response of a keeper.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Vote {
    State(RegisterState),
    Accepted,
    Rejected(Ballot),
    Full,
    Copying,
    NoDisk,
    OtherVoters,
}

/// A register with its key, as keepers copy and store it.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct RegisterRow {
    /// Identifies the register.
    pub key: ClaimKey,
    /// Its state.
    pub state: RegisterState,
}

impl RegisterMessage {
    /// Returns the message that wakes the waiter of a lock. It has the form of a response to round
    /// 0.
    pub(crate) const fn turn(key: ClaimKey, waiter: u64) -> Self {
        Self { key, round: 0, sent: waiter, body: Body::Response(Vote::Copying) }
    }

    /// Returns the request to enter a waiter into the queue of a lock. It has the form of a
    /// rejection in round 0.
    pub(crate) const fn entry(key: ClaimKey, waiter: u64, rank: u64) -> Self {
        let vote = Vote::Rejected(Ballot { counter: rank, proposer: 0 });
        Self { key, round: 0, sent: waiter, body: Body::Response(vote) }
    }

    /// Returns the rank of the waiter if this is an [`entry`](Self::entry).
    pub(crate) const fn entry_rank(&self) -> Option<u64> {
        match &self.body {
            Body::Response(Vote::Rejected(Ballot { counter, proposer: 0 })) if self.round == 0 => {
                Some(*counter)
            }
            Body::Request { .. } | Body::Response(_) => None,
        }
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut out = Vec::with_capacity(128);
        out.put(&[0]);
        out.put(&self.key);
        out.put_u32(self.round);
        out.put_u64(self.sent);
        out[0] = match &self.body {
            Body::Request { voters, ballot, proposal } => {
                out.put_u64(*voters);
                put_ballot(&mut out, *ballot);
                match proposal {
                    Proposal::Prepare { is_forced: false } => PREPARE,
                    Proposal::Prepare { is_forced: true } => FORCED_PREPARE,
                    Proposal::Accept(content) => {
                        put_content(&mut out, content);
                        ACCEPT
                    }
                }
            }
            Body::Response(Vote::State(state)) => {
                put_state(&mut out, state);
                STATE
            }
            Body::Response(Vote::Rejected(promised)) => {
                put_ballot(&mut out, *promised);
                REJECTED
            }
            Body::Response(Vote::Accepted) => ACCEPTED,
            Body::Response(Vote::Full) => FULL,
            Body::Response(Vote::Copying) => COPYING,
            Body::Response(Vote::NoDisk) => {
                out.put(&[NO_DISK]);
                COPYING
            }
            Body::Response(Vote::OtherVoters) => OTHER_VOTERS,
        };
        out
    }

    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let fields = &mut Reader::new(bytes);
        let (kind, key, round, sent) =
            (fields.u8()?, fields.array()?, fields.u32()?, fields.u64()?);
        let body = match kind {
            PREPARE | FORCED_PREPARE | ACCEPT => Body::Request {
                voters: fields.u64()?,
                ballot: take_ballot(fields)?,
                proposal: match kind {
                    ACCEPT => Proposal::Accept(take_content(fields)?),
                    _ => Proposal::Prepare { is_forced: kind == FORCED_PREPARE },
                },
            },
            STATE => Body::Response(Vote::State(take_state(fields)?)),
            ACCEPTED => Body::Response(Vote::Accepted),
            REJECTED => Body::Response(Vote::Rejected(take_ballot(fields)?)),
            FULL => Body::Response(Vote::Full),
            COPYING if fields.u8() == Ok(NO_DISK) => Body::Response(Vote::NoDisk),
            COPYING => Body::Response(Vote::Copying),
            OTHER_VOTERS => Body::Response(Vote::OtherVoters),
            unknown => return Err(DecodeError::UnknownKind(unknown)),
        };
        Ok(Self { key, round, sent, body })
    }
}

impl RegisterRow {
    /// Returns the key and the state as in a message.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let mut out = self.key.to_vec();
        put_state(&mut out, &self.state);
        out
    }

    /// Reads a row that was encoded `age` ago. Returns `None` if it is malformed.
    #[must_use]
    pub fn decode(bytes: &[u8], age: Duration) -> Option<Self> {
        let mut row = Self::take(&mut Reader::new(bytes)).ok()?;
        let Content { held, kept, .. } = &mut row.state.content;
        (*held, *kept) = (held.saturating_sub(age), kept.saturating_sub(age));
        Some(row)
    }

    fn take(fields: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Ok(Self { key: fields.array()?, state: take_state(fields)? })
    }

    /// Appends a count u32 and the rows.
    pub(crate) fn put_all(out: &mut Vec<u8>, rows: &[Self]) {
        out.put_u32(rows.len() as u32); // the tables are far smaller
        for row in rows {
            out.put(&row.key);
            put_state(out, &row.state);
        }
    }

    pub(crate) fn take_all(bytes: &[u8]) -> Result<Vec<Self>, DecodeError> {
        let fields = &mut Reader::new(bytes);
        (0..fields.u32()?).map(|_| Self::take(fields)).collect()
    }
}

fn put_ballot(out: &mut Vec<u8>, ballot: Ballot) {
    out.put_u64(ballot.counter);
    out.put_u32(ballot.proposer);
}

fn take_ballot(fields: &mut Reader<'_>) -> Result<Ballot, DecodeError> {
    match (fields.u64()?, fields.u32()?) {
        (counter, proposer) if counter < LAST_COUNTER => Ok(Ballot { counter, proposer }),
        _ => Err(DecodeError::BadField("ballot")),
    }
}

fn put_content(out: &mut Vec<u8>, content: &Content) {
    out.put_varint(millis(content.held));
    out.put_varint(millis(content.kept));
    out.put_prefixed(&content.value);
}

fn take_content(fields: &mut Reader<'_>) -> Result<Content, DecodeError> {
    let mut time =
        || fields.varint().map(|millis| Duration::from_millis(millis).min(limits::TASK_REMEMBER));
    Ok(Content { held: time()?, kept: time()?, value: fields.shared(VALUE_BYTES)? })
}

fn put_state(out: &mut Vec<u8>, state: &RegisterState) {
    put_ballot(out, state.promised);
    put_ballot(out, state.accepted);
    out.put(&[state.is_copy.into()]);
    put_content(out, &state.content);
}

fn take_state(fields: &mut Reader<'_>) -> Result<RegisterState, DecodeError> {
    let (promised, accepted) = (take_ballot(fields)?, take_ballot(fields)?);
    Ok(RegisterState {
        promised,
        accepted,
        is_copy: fields.u8()? == 1,
        content: take_content(fields)?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::secure::SecureChannel;
    use crate::wire::{Message, PacketWriter, Record};

    #[test]
    fn the_largest_messages_fit_into_the_smallest_datagram_and_parts_of_them_are_rejected() {
        let (ballot, time) = (Ballot { counter: 5, proposer: 6 }, limits::TASK_REMEMBER);
        let content = Content { value: [7; VALUE_BYTES].into(), held: time, kept: time };
        let proposal = Proposal::Accept(content.clone());
        let state = RegisterState { promised: ballot, accepted: ballot, is_copy: true, content };
        let votes = [Vote::State(state), Vote::Rejected(ballot), Vote::Accepted, Vote::Copying];
        let requests = [proposal, Proposal::Prepare { is_forced: true }];
        let requests = requests.map(|proposal| Body::Request { voters: 4, ballot, proposal });
        for body in requests.into_iter().chain(votes.map(Body::Response)) {
            let message = RegisterMessage { key: [1; 16], round: 2, sent: 3, body };
            let bytes = message.encode();
            assert!((0..bytes.len()).all(|end| RegisterMessage::decode(&bytes[..end]).is_err()));
            assert_eq!(RegisterMessage::decode(&bytes), Ok(message));
            let (mut packet, most) = (Vec::new(), 508 - SecureChannel::OVERHEAD_BYTES);
            let mut writer =
                PacketWriter::new(&mut packet, 0, &Message::Register { from: 1 }, most);
            assert!(writer.push(&Record::Piece(bytes.into())));
        }
    }
}
