//! Encoding and decoding of the election messages.
//!
//! All election messages begin with the same fields.
//!
//! | field | type | meaning |
//! | --- | --- | --- |
//! | from | u32 | |
//! | configuration | u64 | hash of the election settings; messages with another one are ignored, except LIST_NEWS |
//! | ballot: counter | u32 | in TERM_ASK and LIST_ASK any number, which the answer repeats |
//! | ballot: owner | 24 bytes | generation u64, instance id u64 and elector hash u64 of the candidate, or of the asking node |
//!
//! | kind | message | further fields |
//! | --- | --- | --- |
//! | 16 | PREPARE | flags u8: bit 0 pre-vote |
//! | 17 | PROMISE | place u8, flags u8 (bit 0 pre-vote, bit 1 the highest term was the candidate's), highest term u64, answer |
//! | 18 | ACCEPT | term u64 |
//! | 19 | ACCEPTED | place u8, verdict u8: 0 accepted, 2 accepted and on disk, 1 refused, then promised counter u32 and highest term u64 |
//! | 20 | RELEASE | successor u32: short id, or 0 |
//! | 21 | RELEASED | place u8 |
//! | 22 | FREE | |
//! | 23 | HANDOFF | |
//! | 24 | TERM_ASK | |
//! | 25 | TERM_TELL | place u8, flags u8 (bit 0 a term is known, bit 1 its owner follows), highest term u64, owner |
//! | 26 | LIST_ASK | |
//! | 27 | LIST_TELL | place u8, flags u8 (bit 0 has a disk, bit 1 the list is on it), term u64 in which the list was accepted, or 0; list |
//! | 28 | LIST_SET | term u64 of the leader that proposes the list; list |
//! | 29 | LIST_NEWS | version u32 of the list; list. The counter of the ballot holds the state of the sender (`election/peers.rs`) |
//!
//! `place` is the position of the voter in the list. A list is text in piece records: the entries
//! in the order of their names, separated by commas.
//!
//! A piece of a RELEASE is the handover note: term u64, milliseconds u32 until unknown permits have
//! expired, milliseconds u32 until all listed ones have, and for each group or job the score u64 of
//! its name with the empty name, a count u8, and its holders. A holder is a short id u32 (0 =
//! unknown ones) and the time until its permit has expired, u8 in 255ths of the longest. A piece of
//! a PROMISE has the milliseconds u32 until the permits of a longer lease have expired, and then
//! the note, if any.
//!
//! | answer u8 | meaning | then |
//! | --- | --- | --- |
//! | 0 | free | |
//! | 1 | free, the live record is the candidate's own | its counter u32 |
//! | 2 | held by another | owner, remaining milliseconds u32, rounded up |
//! | 3 | rejected | promised counter u32 |
//!
//! Other answers and verdicts are refused, because a guess could make two leaders.

use std::time::Duration;

use super::DecodeError;
use super::fields::{Reader, Sink, millis};
use super::kinds::message as kind;
use super::votes::{
    Accept, Accepted, Answer, Ballot, HighestTerm, Owner, Prepare, Promise, Verdict,
};

/// A message of the leader election. PREPARE, PROMISE, ACCEPT and ACCEPTED are those of Paxos.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ElectionMessage {
    /// A candidate asks the voters for promises.
    Prepare(Prepare),
    /// A voter responds to a PREPARE. The remaining time of another candidate's lease is sent in
    /// milliseconds, rounded up, and is at most 49 days.
    Promise {
        /// Position of the voter in the list.
        place: u8,
        /// The response.
        vote: Promise,
    },
    /// A candidate with promises of a majority asks for the lease.
    Accept(Accept),
    /// A voter responds to an ACCEPT.
    Accepted {
        /// Position of the voter in the list.
        place: u8,
        /// The response.
        grant: Accepted,
        /// Whether the accepted term is on disk. Has no meaning in a refusal.
        durable: bool,
    },
    /// A leader releases its lease.
    Release {
        /// Ballot of the lease.
        ballot: Ballot,
        /// Short id of the node that takes over; other nodes wait for a while. 0 = any node.
        successor: u32,
    },
    /// A voter no longer has a record of the ballot.
    Released {
        /// Position of the voter in the list.
        place: u8,
        /// Ballot of the released lease.
        ballot: Ballot,
    },
    /// A voter reports that the leader with this ballot has resigned. Any node may campaign.
    Free(Ballot),
    /// The leader with this ballot hands the lead over to the receiver.
    Handoff(Ballot),
    /// A voter without a term file asks another one for the highest term. The owner of the
    /// ballot is the asking node. Its counter is an arbitrary number that the response repeats.
    TermAsk(Ballot),
    /// Responds to [`TermAsk`](Self::TermAsk).
    TermTell {
        /// Position of the voter in the list.
        place: u8,
        /// Ballot of the request.
        ballot: Ballot,
        /// The highest term and its owner, or `None` if this voter has no term file either.
        floor: Option<HighestTerm>,
    },
    /// A leader asks a voter which list it has accepted as the successor of the present one.
    /// As in the following messages, the owner of the ballot is the asking node, and its counter is
    /// an arbitrary number that the response repeats. A list of voters follows the message in
    /// `Piece` records.
    ListAsk(Ballot),
    /// Responds to [`ListAsk`](Self::ListAsk) or [`ListSet`](Self::ListSet). The accepted list follows.
    ListTell {
        /// Position of the voter in the list.
        place: u8,
        /// Ballot of the request.
        ballot: Ballot,
        /// Whether the voter stores its state on disk.
        durable: bool,
        /// Whether the accepted list is on disk.
        written: bool,
        /// Term in which the list was proposed; 0 = no list was accepted.
        term: u64,
    },
    /// A leader proposes the next list.
    ListSet {
        /// Ballot of the proposal.
        ballot: Ballot,
        /// Term of the leader.
        term: u64,
    },
    /// A member reports the list in force. Receivers accept this message from nodes with other
    /// election settings too.
    ListNews {
        /// Its owner is the sender.
        ballot: Ballot,
        /// Version of the list: the number of its changes.
        version: u32,
    },
}

// Answers in a PROMISE.
const FREE: u8 = 0;
const OWN: u8 = 1;
const HELD: u8 = 2;
const REJECTED: u8 = 3;

// Verdicts in an ACCEPTED.
const VERDICT_ACCEPTED: u8 = 0;
const VERDICT_REFUSED: u8 = 1;
const VERDICT_ACCEPTED_DURABLY: u8 = 2;

impl ElectionMessage {
    /// The ballot of the message.
    #[must_use]
    pub const fn ballot(&self) -> Ballot {
        match self {
            Self::Prepare(prepare) => prepare.ballot,
            Self::Promise { vote, .. } => vote.ballot,
            Self::Accept(accept) => accept.ballot,
            Self::Accepted { grant, .. } => grant.ballot,
            Self::Release { ballot, .. }
            | Self::Released { ballot, .. }
            | Self::Free(ballot)
            | Self::Handoff(ballot)
            | Self::TermAsk(ballot)
            | Self::TermTell { ballot, .. }
            | Self::ListAsk(ballot)
            | Self::ListTell { ballot, .. }
            | Self::ListSet { ballot, .. }
            | Self::ListNews { ballot, .. } => *ballot,
        }
    }

    /// Writes all fields and returns the kind.
    pub(super) fn put(&self, out: &mut impl Sink, from: u32, configuration: u64) -> u8 {
        out.put_u32(from);
        out.put_u64(configuration);
        let Ballot { counter, owner } = self.ballot();
        out.put_u32(counter);
        put_owner(out, &owner);
        match *self {
            Self::Prepare(prepare) => {
                out.put_flags(&[prepare.pre_vote]);
                kind::PREPARE
            }
            Self::Promise { place, vote } => {
                out.put(&[place]);
                out.put_flags(&[vote.pre_vote, vote.term_is_yours]);
                out.put_u64(vote.term);
                put_answer(out, vote.answer);
                kind::PROMISE
            }
            Self::Accept(accept) => {
                out.put_u64(accept.term);
                kind::ACCEPT
            }
            Self::Accepted { place, grant, durable } => {
                match grant.verdict {
                    Verdict::Granted if durable => out.put(&[place, VERDICT_ACCEPTED_DURABLY]),
                    Verdict::Granted => out.put(&[place, VERDICT_ACCEPTED]),
                    Verdict::Refused { promised, term } => {
                        out.put(&[place, VERDICT_REFUSED]);
                        out.put_u32(promised);
                        out.put_u64(term);
                    }
                }
                kind::ACCEPTED
            }
            Self::Release { successor, .. } => {
                out.put_u32(successor);
                kind::RELEASE
            }
            Self::Released { place, .. } => {
                out.put(&[place]);
                kind::RELEASED
            }
            Self::Free(_) => kind::FREE,
            Self::Handoff(_) => kind::HANDOFF,
            Self::TermAsk(_) => kind::TERM_ASK,
            Self::TermTell { place, floor, .. } => {
                out.put(&[place]);
                put_highest_term(out, floor);
                kind::TERM_TELL
            }
            Self::ListAsk(_) => kind::LIST_ASK,
            Self::ListTell { place, durable, written, term, .. } => {
                out.put(&[place]);
                out.put_flags(&[durable, written]);
                out.put_u64(term);
                kind::LIST_TELL
            }
            Self::ListSet { term, .. } => {
                out.put_u64(term);
                kind::LIST_SET
            }
            Self::ListNews { version, .. } => {
                out.put_u32(version);
                kind::LIST_NEWS
            }
        }
    }

    /// Reads the fields after the sender's short id and the configuration.
    pub(super) fn take(kind: u8, fields: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let ballot = Ballot { counter: fields.u32()?, owner: take_owner(fields)? };
        Ok(match kind {
            kind::PREPARE => {
                let [pre_vote] = fields.flags()?;
                Self::Prepare(Prepare { ballot, pre_vote })
            }
            kind::PROMISE => {
                let (place, [pre_vote, term_is_yours]) = (fields.u8()?, fields.flags()?);
                let (term, answer) = (fields.u64()?, take_answer(fields)?);
                Self::Promise {
                    place,
                    vote: Promise { ballot, pre_vote, answer, term, term_is_yours },
                }
            }
            kind::ACCEPT => Self::Accept(Accept { ballot, term: fields.u64()? }),
            kind::ACCEPTED => {
                let place = fields.u8()?;
                let number = fields.u8()?;
                let verdict = match number {
                    VERDICT_ACCEPTED | VERDICT_ACCEPTED_DURABLY => Verdict::Granted,
                    VERDICT_REFUSED => {
                        Verdict::Refused { promised: fields.u32()?, term: fields.u64()? }
                    }
                    _ => return Err(DecodeError::BadField("verdict")),
                };
                let durable = number == VERDICT_ACCEPTED_DURABLY;
                Self::Accepted { place, grant: Accepted { ballot, verdict }, durable }
            }
            kind::RELEASE => Self::Release { ballot, successor: fields.u32()? },
            kind::RELEASED => Self::Released { place: fields.u8()?, ballot },
            kind::FREE => Self::Free(ballot),
            kind::HANDOFF => Self::Handoff(ballot),
            kind::TERM_ASK => Self::TermAsk(ballot),
            kind::TERM_TELL => {
                Self::TermTell { place: fields.u8()?, ballot, floor: take_highest_term(fields)? }
            }
            kind::LIST_ASK => Self::ListAsk(ballot),
            kind::LIST_TELL => {
                let (place, [durable, written]) = (fields.u8()?, fields.flags()?);
                Self::ListTell { place, ballot, durable, written, term: fields.u64()? }
            }
            kind::LIST_SET => Self::ListSet { ballot, term: fields.u64()? },
            kind::LIST_NEWS => Self::ListNews { ballot, version: fields.u32()? },
            unknown => return Err(DecodeError::UnknownKind(unknown)),
        })
    }
}

pub(super) fn put_owner(out: &mut impl Sink, owner: &Owner) {
    for number in [owner.generation, owner.instance, owner.name] {
        out.put_u64(number);
    }
}

pub(super) fn take_owner(fields: &mut Reader<'_>) -> Result<Owner, DecodeError> {
    Ok(Owner { generation: fields.u64()?, instance: fields.u64()?, name: fields.u64()? })
}

fn put_highest_term(out: &mut impl Sink, highest: Option<HighestTerm>) {
    let HighestTerm { term, owner } = highest.unwrap_or_default();
    out.put_flags(&[highest.is_some(), owner.is_some()]);
    out.put_u64(term);
    if let Some(owner) = owner {
        put_owner(out, &owner);
    }
}

fn take_highest_term(fields: &mut Reader<'_>) -> Result<Option<HighestTerm>, DecodeError> {
    let ([has_term, has_owner], term) = (fields.flags()?, fields.u64()?);
    let owner = has_owner.then(|| take_owner(fields)).transpose()?;
    Ok(has_term.then_some(HighestTerm { term, owner }))
}

fn put_answer(out: &mut impl Sink, answer: Answer) {
    match answer {
        Answer::Free { own: None } => out.put(&[FREE]),
        Answer::Free { own: Some(counter) } => {
            out.put(&[OWN]);
            out.put_u32(counter);
        }
        Answer::Held { owner, remaining } => {
            out.put(&[HELD]);
            put_owner(out, &owner);
            out.put_u32(u32::try_from(millis(remaining)).unwrap_or(u32::MAX));
        }
        Answer::Rejected { promised } => {
            out.put(&[REJECTED]);
            out.put_u32(promised);
        }
    }
}

fn take_answer(fields: &mut Reader<'_>) -> Result<Answer, DecodeError> {
    Ok(match fields.u8()? {
        FREE => Answer::Free { own: None },
        OWN => Answer::Free { own: Some(fields.u32()?) },
        HELD => Answer::Held {
            owner: take_owner(fields)?,
            remaining: Duration::from_millis(fields.u32()?.into()),
        },
        REJECTED => Answer::Rejected { promised: fields.u32()? },
        // An unknown response must not be guessed: that could elect two leaders.
        _ => return Err(DecodeError::BadField("answer")),
    })
}
