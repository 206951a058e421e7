//! The payloads of `REPORT_ASK` and `REPORT_TELL`: a question about a member's work, and the facts
//! with which the member responds.
//!
//! | kind | message | fields |
//! | --- | --- | --- |
//! | 58 | REPORT_ASK | from u32, to u32; pieces with a question about work follow |
//! | 59 | REPORT_TELL | from u32; pieces with the answer follow |
//!
//! A node that makes a report sends REPORT_ASK to members, in two rounds: for their facts, in which
//! keys are hashes, and then for the keys that the report lists. A member responds only to members, and
//! only if `to` is its own short id. The questions
//! 2 and 3 change the voter list ([`super::voter_change`]), and 4 fetches a member's groups ([`super::roles`]).
//!
//! Here a *text* or *bitmap* is a varint length and that many bytes, and *hashes* are a varint
//! count, at most 100,000, and that many u64. The hash of a key is its score with the empty name.
//! The digest of a list is the sum of its hashes, modulo 2^64.
//!
//! | question | fields |
//! | --- | --- |
//! | facts | 0 as u8, name of the only group or job as text (empty: all), text after which the names begin, digests of the lists that the sender has as hashes |
//! | keys | 1 as u8, name of the group as text, an empty text, hashes of the keys |
//! | jobs | the question for all facts, and then 1 as u8. The response has only the kinds 2, 5 and 8. |
//!
//! The response is a sequence of facts, sorted by name. Each has a kind u8, a varint length, the name
//! of its group or job as text, and the fields below. Receivers skip unknown kinds and further
//! bytes in a fact. *Held* is a token varint (0: none) and a varint of the milliseconds since the
//! sender got the work.
//!
//! | kind | fact | fields |
//! | --- | --- | --- |
//! | 1 | the sender shares keys | flags u8 (1: exclusively), state u8 (0 ready, 1 paused, 2 hung, 3 leaving), digest u64, its list as sorted hashes (none if the question had the digest), varint count of its own keys, each with hash u64 and held |
//! | 2 | it wants the job | u8 that is 1 if it holds the job, and then held |
//! | 3 | it leads | none; the name is empty |
//! | 4, 5 | it assigns the group (4) or the job (5) | varint milliseconds for which it waits for its predecessor's permits, varint count of workers; each has its name as text, varint milliseconds of silence (0: not overdue), varint milliseconds until its permit expires, and bitmaps of the slots that it may hold and that it must stop. A job is slot 0. |
//! | 6 | a key | the key as text |
//! | 7 | the answer is full | none; the receiver asks again for the names after this one |
//! | 8 | a function of the job has failed; the name is empty for the leader | kind u8 (0 error, 1 no progress, 2 no start), flags u8 (1: it hangs, 2: it runs again, 4: it has long waited for the job, 8: the failure is recent), varint number of failures, varint milliseconds since the last one, its description as text of at most 200 bytes |

use std::sync::Arc;

use super::fields::{Reader, Sink};
use super::{DecodeError, MAX_PIECE_BYTES, Message, Record, packets, write_stream};
use crate::api::work::WorkerState;
use crate::limits;

/// Maximum size of the facts of one answer. The rest of a stream is for the framing.
const ANSWER_BYTES: usize = limits::STREAM_BYTES - (128 << 10);

/// The byte after the question for all facts that makes it [`Question::Jobs`].
const ONLY_JOBS: u8 = 1;

/// What a node asks a member.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Question {
    /// Asks for all facts about groups and jobs.
    Work {
        /// The only group or job of interest.
        name: Option<Arc<str>>,
        /// Selects the names after this one, to continue a response that ended with [`Fact::More`].
        after: Arc<str>,
        /// Digests of the lists that the sender already has.
        known: Vec<u64>,
    },
    /// Asks for the keys with these hashes, in this order.
    Keys { group: Arc<str>, hashes: Vec<u64> },
    /// Asks for the holders of jobs, and for failing functions.
    Jobs,
}

/// One part of a response: a fact about the group or the job with this name.
pub(crate) type Statement = (Arc<str>, Fact);

/// What a member reports. Keys appear as their hashes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Fact {
    /// The member shares the keys of the group.
    Share(Share),
    /// The member wants the job, and may hold it.
    Job(Option<Held>),
    /// The member leads. The name is empty.
    Leads,
    /// The leader assigns the keys of the group.
    Group(Assigning),
    /// The leader assigns the job.
    Candidates(Assigning),
    /// A key of the group.
    Key(Arc<str>),
    /// The response is full. Facts about the names after this one are missing.
    More,
    /// A function of the job has failed. The name is empty for that of the leader.
    Failure(Failure),
}

/// How a function has failed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FailureKind {
    /// It has ended with an error.
    Failed = 0,
    /// It was stopped for lack of progress.
    Stalled = 1,
    /// It has not started, although the node was granted the job or the lead.
    NotStarted = 2,
}

impl FailureKind {
    /// Returns the name of the kind in JSON and in metrics.
    #[must_use]
    pub const fn word(self) -> &'static str {
        match self {
            Self::Failed => "failed",
            Self::Stalled => "stalled",
            Self::NotStarted => "not_started",
        }
    }
}

/// The recent failures of one function in one member.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Failure {
    /// The kind of the last failure.
    pub kind: FailureKind,
    /// Number of failures without a recovery between them.
    pub count: u32,
    /// Time since the last failure, in milliseconds.
    pub since_millis: u64,
    /// Description of the last failure. It comes from an application, and can contain any character.
    pub text: Arc<str>,
    /// Whether the application still hangs, so that the member cannot try again.
    pub is_blocked: bool,
    /// Whether the function runs again, but not yet for long enough to count as recovered.
    pub is_running: bool,
    /// Whether the member has waited for the work for as long as a recovery takes.
    pub is_passed_over: bool,
    /// Whether less time has passed since the last failure than a recovery takes.
    pub is_recent: bool,
}

/// The part of one member in the work of a group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Share {
    pub(crate) is_exclusive: bool,
    pub(crate) state: WorkerState,
    /// Sum of the hashes of its list.
    pub(crate) digest: u64,
    /// Its list, sorted. Empty if the receiver has a list with this digest.
    pub(crate) listed: Vec<u64>,
    /// The keys on which it works.
    pub(crate) held: Vec<(u64, Held)>,
}

/// A key or a job that a member holds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Held {
    /// The fencing token, or 0 if there is none.
    pub(crate) token: u64,
    pub(crate) since_millis: u64,
}

/// The leader's state of one group or job.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Assigning {
    /// Time until the permits of its predecessor have expired.
    pub(crate) wait_millis: u64,
    pub(crate) permits: Vec<Permit>,
}

/// The leader's record of one worker or candidate.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Permit {
    pub(crate) member: Arc<str>,
    /// Time since its last request if the next one is overdue, and otherwise 0.
    pub(crate) silent_millis: u64,
    /// Time until the leader regards the permit as expired.
    pub(crate) remaining_millis: u64,
    /// The slots in which it may hold keys, as a bitmap. A job is slot 0.
    pub(crate) held: Vec<u8>,
    /// The slots in which it must stop the work on keys, and has not confirmed that.
    pub(crate) stopping: Vec<u8>,
}

/// Returns the digest of a list.
pub(crate) fn digest(hashes: &[u64]) -> u64 {
    hashes.iter().fold(0, |sum, hash| sum.wrapping_add(*hash))
}

/// Returns the frames of a message whose payload follows in pieces.
pub(crate) fn to_stream(cluster_tag: u32, message: &Message, payload: &[u8]) -> Vec<u8> {
    write_stream(cluster_tag, message, payload.len() + payload.len() / 128 + 64, |frames| {
        for piece in payload.chunks(MAX_PIECE_BYTES) {
            frames.push(&Record::Piece(piece.into()));
        }
    })
}

/// Returns the message of a stream and its joined pieces.
pub(crate) fn from_stream(
    cluster_tag: u32,
    bytes: &[u8],
) -> Result<(Message, Vec<u8>), DecodeError> {
    let (mut message, mut payload) = (None, Vec::new());
    for packet in packets(bytes, cluster_tag) {
        let packet = packet?;
        // Each frame of a stream repeats the same message.
        if *message.get_or_insert(packet.message) != packet.message {
            return Err(DecodeError::BadField("message kind"));
        }
        for record in packet.records {
            if let Record::Piece(piece) = record? {
                payload.extend_from_slice(&piece);
            }
        }
    }
    Ok((message.ok_or(DecodeError::Truncated)?, payload))
}

impl Question {
    pub(crate) fn encode(&self) -> Vec<u8> {
        let (kind, name, after, hashes): (u8, &str, &str, &[u64]) = match self {
            Self::Work { name, after, known } => (0, name.as_deref().unwrap_or(""), after, known),
            Self::Keys { group, hashes } => (1, group, "", hashes),
            Self::Jobs => (0, "", "", &[]),
        };
        let mut out = vec![kind];
        out.put_prefixed(name.as_bytes());
        out.put_prefixed(after.as_bytes());
        put_hashes(&mut out, hashes);
        if *self == Self::Jobs {
            out.push(ONLY_JOBS);
        }
        out
    }

    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let mut reader = Reader::new(bytes);
        let (kind, name, after) = (reader.u8()?, name(&mut reader)?, name(&mut reader)?);
        let hashes = list(&mut reader, Reader::u64)?;
        match kind {
            0 if reader.rest().first() == Some(&ONLY_JOBS) => Ok(Self::Jobs),
            0 => Ok(Self::Work { name: (!name.is_empty()).then_some(name), after, known: hashes }),
            1 => Ok(Self::Keys { group: name, hashes }),
            _ => Err(DecodeError::BadField("question")),
        }
    }
}

/// Encodes as many statements as fit into a stream. They must be sorted by name. A response that is
/// full ends after the last fact about a name, with [`Fact::More`], or after any key.
pub(crate) fn encode_answer(statements: impl IntoIterator<Item = Statement>) -> Vec<u8> {
    let mut out = Vec::new();
    // The last name whose facts are all in the response, and their end. A full response is cut there,
    // because the next question continues after a name.
    let mut whole: Option<(Arc<str>, usize)> = None;
    let mut current: Option<Arc<str>> = None;
    for (name, fact) in statements {
        let start = out.len();
        if let Some(last) = current.replace(Arc::clone(&name)).filter(|last| *last != name) {
            whole = Some((last, start));
        }
        put_statement(&mut out, &name, &fact);
        if out.len() > ANSWER_BYTES {
            out.truncate(whole.as_ref().map_or(start, |(_, end)| *end));
            if let Some((last, _)) = whole {
                put_statement(&mut out, &last, &Fact::More);
            }
            break;
        }
    }
    out
}

fn put_statement(out: &mut Vec<u8>, name: &str, fact: &Fact) {
    let mut body = Vec::new();
    body.put_prefixed(name.as_bytes());
    let kind = match fact {
        Fact::Share(share) => {
            body.put(&[share.is_exclusive.into(), share.state.number()]);
            body.put_u64(share.digest);
            put_hashes(&mut body, &share.listed);
            body.put_varint(share.held.len() as u64);
            for (hash, held) in &share.held {
                body.put_u64(*hash);
                put_held(&mut body, *held);
            }
            1
        }
        Fact::Job(held) => {
            body.push(held.is_some().into());
            if let Some(held) = held {
                put_held(&mut body, *held);
            }
            2
        }
        Fact::Leads => 3,
        Fact::Group(assigning) => {
            put_assigning(&mut body, assigning);
            4
        }
        Fact::Candidates(assigning) => {
            put_assigning(&mut body, assigning);
            5
        }
        Fact::Key(key) => {
            body.put_prefixed(key.as_bytes());
            6
        }
        Fact::More => 7,
        Fact::Failure(failure) => {
            body.push(failure.kind as u8);
            body.put_flags(&[
                failure.is_blocked,
                failure.is_running,
                failure.is_passed_over,
                failure.is_recent,
            ]);
            body.put_varint(failure.count.into());
            body.put_varint(failure.since_millis);
            body.put_prefixed(failure.text.as_bytes());
            8
        }
    };
    out.push(kind);
    out.put_prefixed(&body);
}

fn put_held(out: &mut Vec<u8>, held: Held) {
    out.put_varint(held.token);
    out.put_varint(held.since_millis);
}

fn put_assigning(out: &mut Vec<u8>, assigning: &Assigning) {
    out.put_varint(assigning.wait_millis);
    out.put_varint(assigning.permits.len() as u64);
    for permit in &assigning.permits {
        out.put_prefixed(permit.member.as_bytes());
        out.put_varint(permit.silent_millis);
        out.put_varint(permit.remaining_millis);
        out.put_prefixed(&permit.held);
        out.put_prefixed(&permit.stopping);
    }
}

fn put_hashes(out: &mut Vec<u8>, hashes: &[u64]) {
    out.put_varint(hashes.len() as u64);
    out.extend(hashes.iter().flat_map(|hash| hash.to_le_bytes()));
}

/// Decodes a response. Skips facts of unknown kinds and extra bytes in a fact, which later versions
/// may add.
pub(crate) fn decode_answer(bytes: &[u8]) -> Result<Vec<Statement>, DecodeError> {
    let (mut reader, mut statements) = (Reader::new(bytes), Vec::new());
    while !reader.rest().is_empty() {
        let (kind, body) = (reader.u8()?, &mut Reader::new(reader.prefixed()?));
        let name = name(body)?;
        let fact = match kind {
            1 => Fact::Share(share(body)?),
            2 => Fact::Job((body.u8()? != 0).then(|| held(body)).transpose()?),
            3 => Fact::Leads,
            4 => Fact::Group(assigning(body)?),
            5 => Fact::Candidates(assigning(body)?),
            6 => Fact::Key(body.text(limits::GROUP_KEY_BYTES)?.into()),
            7 => Fact::More,
            8 => Fact::Failure(failure(body)?),
            _ => continue,
        };
        if statements.len() > limits::GROUP_KEYS {
            return Err(DecodeError::Oversized);
        }
        statements.push((name, fact));
    }
    Ok(statements)
}

fn share(body: &mut Reader<'_>) -> Result<Share, DecodeError> {
    let [is_exclusive] = body.flags()?;
    // A state of a later version counts as a pause: it is one in which the member takes no work.
    let state = WorkerState::from_number(body.u8()?).unwrap_or(WorkerState::Paused);
    let (digest, listed) = (body.u64()?, list(body, Reader::u64)?);
    if !listed.is_sorted() {
        return Err(DecodeError::BadField("hashes"));
    }
    let held = list(body, |body| Ok((body.u64()?, held(body)?)))?;
    Ok(Share { is_exclusive, state, digest, listed, held })
}

fn failure(body: &mut Reader<'_>) -> Result<Failure, DecodeError> {
    let kind = match body.u8()? {
        1 => FailureKind::Stalled,
        2 => FailureKind::NotStarted,
        _ => FailureKind::Failed, // also a kind of a later version
    };
    let [is_blocked, is_running, is_passed_over, is_recent] = body.flags()?;
    let (count, since_millis) = (body.varint_u32()?, body.varint()?);
    let text = body.text(limits::FAILURE_TEXT_BYTES)?.into();
    Ok(Failure {
        kind,
        count,
        since_millis,
        text,
        is_blocked,
        is_running,
        is_passed_over,
        is_recent,
    })
}

fn assigning(body: &mut Reader<'_>) -> Result<Assigning, DecodeError> {
    let wait_millis = body.varint()?;
    let permits = list(body, |body| {
        Ok(Permit {
            member: body.text(limits::NAME_BYTES)?.into(),
            silent_millis: body.varint()?,
            remaining_millis: body.varint()?,
            held: body.prefixed()?.to_vec(),
            stopping: body.prefixed()?.to_vec(),
        })
    })?;
    Ok(Assigning { wait_millis, permits })
}

fn held(body: &mut Reader<'_>) -> Result<Held, DecodeError> {
    Ok(Held { token: body.varint()?, since_millis: body.varint()? })
}

/// Reads a count and that many items.
fn list<'a, T>(
    body: &mut Reader<'a>,
    mut item: impl FnMut(&mut Reader<'a>) -> Result<T, DecodeError>,
) -> Result<Vec<T>, DecodeError> {
    let count = body.varint()?;
    if count > limits::GROUP_KEYS as u64 {
        return Err(DecodeError::Oversized);
    }
    (0..count).map(|_| item(body)).collect()
}

fn name(body: &mut Reader<'_>) -> Result<Arc<str>, DecodeError> {
    body.text(limits::GROUP_NAME_BYTES).map(Arc::from)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn share(keys: u64) -> Fact {
        let held = Held { token: (1 << 53) - 1, since_millis: 1 << 34 };
        let listed: Vec<_> = (0..keys).collect();
        Fact::Share(Share {
            is_exclusive: true,
            state: WorkerState::Hung,
            digest: digest(&listed),
            held: listed.iter().map(|hash| (*hash, held)).collect(),
            listed,
        })
    }

    fn statements() -> Vec<Statement> {
        let permit = Permit {
            member: "n1".into(),
            silent_millis: 1,
            remaining_millis: 2,
            held: vec![9],
            stopping: vec![1],
        };
        let assigning = Assigning { wait_millis: 300, permits: vec![permit] };
        let held = Some(Held { token: 7, since_millis: 8 });
        let facts = [
            Fact::Leads,
            share(3),
            Fact::Job(held),
            Fact::Job(None),
            Fact::Group(assigning.clone()),
            Fact::Candidates(assigning),
            Fact::Key("ü".into()),
            Fact::More,
            Fact::Failure(Failure {
                kind: FailureKind::NotStarted,
                count: 300,
                since_millis: 9,
                text: "ü".into(),
                is_blocked: true,
                is_running: false,
                is_passed_over: false,
                is_recent: true,
            }),
        ];
        facts.into_iter().map(|fact| ("feeds".into(), fact)).collect()
    }

    #[test]
    fn questions_and_answers_are_read_as_they_were_written() {
        for question in [
            Question::Work { name: None, after: "".into(), known: vec![] },
            Question::Work { name: Some("a".into()), after: "b".into(), known: vec![2, 1] },
            Question::Keys { group: "a".into(), hashes: vec![u64::MAX] },
            Question::Jobs,
        ] {
            assert_eq!(Question::decode(&question.encode()), Ok(question));
        }
        let all_facts = Question::Work { name: None, after: "".into(), known: vec![] }.encode();
        assert_eq!(Question::Jobs.encode(), [&all_facts[..], &[1]].concat());
        let later_kind = [200, 2, 0, 77];
        let bytes = [&later_kind, &encode_answer(statements())[..]].concat();
        assert_eq!(decode_answer(&bytes), Ok(statements()));
        assert_eq!(decode_answer(&bytes[..bytes.len() - 1]), Err(DecodeError::Truncated));
    }

    #[test]
    fn a_full_answer_fits_into_a_stream_and_says_where_it_ends() {
        let largest = share(limits::GROUP_KEYS as u64);
        let all = [("a", largest.clone()), ("b", Fact::Leads), ("b", largest.clone())];
        let payload = encode_answer(all.map(|(name, fact)| (name.into(), fact)));
        let expected = vec![("a".into(), largest), ("a".into(), Fact::More)];
        assert!(decode_answer(&payload) == Ok(expected));

        let key: Statement = ("a".into(), Fact::Key("x".repeat(limits::GROUP_KEY_BYTES).into()));
        let payload = encode_answer(std::iter::repeat(key));
        let message = Message::ReportTell { from: 1 };
        let stream = to_stream(7, &message, &payload);
        assert!((ANSWER_BYTES..limits::STREAM_BYTES).contains(&stream.len()));
        assert!(from_stream(7, &stream) == Ok((message, payload)));
    }

    proptest! {
        #[test]
        fn a_damaged_answer_never_reads_as_the_original(place: prop::sample::Index, mask in 1_u8..) {
            let mut bytes = encode_answer([("feeds".into(), Fact::Key("key".into()))]);
            let original = decode_answer(&bytes);
            let place = place.index(bytes.len());
            bytes[place] ^= mask;
            prop_assert_ne!(decode_answer(&bytes), original);
        }
    }
}
