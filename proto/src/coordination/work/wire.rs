//! Requests and responses about exclusive work as datagrams.
//!
//! The piece has whole slots and the name. The record [`WorkDetails`](Record::WorkDetails)
//! has the rest.
//!
//! | kind | message | fields |
//! | --- | --- | --- |
//! | 38 | WORK_ASK | from u32, to u32, time u64 of the request by the sender's clock, version u64 of its last assignment, weight u8; a piece follows: slots 128 bytes on which it works, slots 128 bytes on which it must stop, name of the group |
//! | 39 | WORK_TELL | from u32, to u32, time u64 of the request, version u64; a piece follows: slots 128 bytes of the receiver, name of the group |
//!
//! **WORK_DETAILS** of a WORK_ASK: term u64 of the leader that it is for, flags u8 (bit 0: the
//! sender accepts exceptions; bits 1 and 2: it takes no leases for jobs and gets none 0, reaches no majority of the voters 1,
//! reaches one 2, holds the job 3), the exceptions of its two sets of slots, and optionally the slots
//! (128 bytes) and exceptions that it declines. Of a WORK_TELL: duration of the permit in
//! milliseconds u32, the exceptions of its slots, and the byte 1 if the permit counts only with a lease
//! from the voters or a lock in the store; then up to 8 short ids u32 of processes that have exited. *Exceptions* are two lists, each a count u8
//! and the low 32 bits of the scores of keys: those that the set has without the rest of their
//! slot, and those that it lacks. The slots of both are set in the 128 bytes. A WORK_TELL with the
//! time 0 requests a WORK_ASK. The name of a job begins with `#`.
//!
//! The slot of a key of exclusive work is its score with the empty name, modulo 1024. In a set of
//! slots, slot 0 is the lowest bit of the first byte.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use super::assignment::{Ask, Assignment, KeySet, Offer};
use super::jobs::is_valid_work_name;
use crate::context::Context;
use crate::coordination::job_leases::LeaseStanding;
use crate::membership::members::MemberId;
use crate::time::{Time, short_millis};
use crate::wire::{Message, Record, RecordIter};

/// Flag of a request: the worker accepts sets with exceptions.
const TAKES_EXCEPTIONS: u8 = 1;
/// The standings, in the order of their numbers in the flags.
const STANDINGS: [LeaseStanding; 4] = [
    LeaseStanding::Unleased,
    LeaseStanding::Unreachable,
    LeaseStanding::Ready,
    LeaseStanding::Holder,
];
const STANDING_SHIFT: u8 = 1;
/// Last byte of a response whose permit counts only with a lease.
const NEEDS_LEASE: u8 = 1;
/// Maximum number of exited processes that a response lists.
pub(super) const MAX_EXITED: usize = 8;
/// Size of the longest request.
const LONGEST_BYTES: u32 = 900;
/// Duration of a permit with the longest lease that can be configured.
const LONGEST_PERMIT: Duration = Duration::from_secs(1200);

/// A worker's request to the leader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct WorkRequest {
    pub(crate) ask: Ask,
    pub(crate) standing: LeaseStanding,
}

/// The leader's response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct WorkResponse {
    pub(crate) assignment: Assignment,
    /// Whether the permit only nominates the worker for a lease from the voters, or a lock in the store. That
    /// holds for each job. Workers of 0.7.0 decline a nomination without this flag.
    pub(crate) needs_lease: bool,
    /// Short ids of the last processes that have certainly exited. Their locks are free.
    pub(crate) exited: Arc<[u32]>,
}

/// Returns whether the datagrams of this node have room for sets with exceptions.
pub(super) fn has_room_for_exceptions(ctx: &Context) -> bool {
    ctx.settings.max_datagram_bytes >= LONGEST_BYTES
}

/// Sends a request to the leader.
pub(crate) fn send_ask(ctx: &mut Context, leader: MemberId, name: &str, request: &WorkRequest) {
    let Some(leader) = ctx.members.get(leader) else { return };
    let (address, to) = (leader.address(), leader.short_id);
    let WorkRequest { ask, standing } = request;
    let (from, sent, version) = (ctx.short_id(), ask.sent.0, ask.version);
    let message = Message::WorkAsk { from, to, sent, version, weight: ask.offer.weight };
    let mut details = ask.term.to_le_bytes().to_vec();
    let flags = if ask.offer.takes_exceptions { TAKES_EXCEPTIONS } else { 0 };
    details.push(flags | (*standing as u8) << STANDING_SHIFT);
    let mut piece = Vec::new();
    for keys in [&ask.keys, &ask.stopping] {
        keys.write_slots(&mut piece);
        keys.write_exceptions(&mut details);
    }
    piece.extend(name.as_bytes());
    // The declined keys come last, and are left out if they do not fit. Safety does not depend on them.
    let essential = details.len();
    if !ask.offer.declined.is_empty() {
        ask.offer.declined.write_slots(&mut details);
        ask.offer.declined.write_exceptions(&mut details);
    }
    let choices = [Some(&*details), details.get(..essential)];
    send(ctx, address, &message, piece, choices.into_iter().flatten());
}

/// Sends a response to a worker.
pub(crate) fn send_answer(
    ctx: &mut Context,
    worker: MemberId,
    name: &str,
    response: &WorkResponse,
) {
    let answer = &response.assignment;
    let Some(worker) = ctx.members.get(worker) else { return };
    let (address, to) = (worker.address(), worker.short_id);
    let (sent, version) = (answer.sent.0, answer.version);
    let message = Message::WorkTell { from: ctx.short_id(), to, sent, version };
    let millis = short_millis(answer.permit);
    let (mut piece, mut details) = (Vec::new(), millis.to_le_bytes().to_vec());
    answer.keys.write_slots(&mut piece);
    answer.keys.write_exceptions(&mut details);
    details.extend(response.needs_lease.then_some(NEEDS_LEASE));
    details.extend(response.exited.iter().flat_map(|short_id| short_id.to_le_bytes()));
    piece.extend(name.as_bytes());
    send(ctx, address, &message, piece, [&*details].into_iter());
}

/// Sends a datagram with the first of these details that fits. Sends nothing if none fits.
fn send<'a>(
    ctx: &mut Context,
    to: SocketAddr,
    message: &Message,
    piece: Vec<u8>,
    mut details: impl Iterator<Item = &'a [u8]>,
) {
    ctx.send_with(to, message, |packet| {
        packet.push(&Record::Piece(piece.into()))
            && details.any(|details| packet.push(&Record::WorkDetails(details.into())))
    });
}

/// Returns the details among the records of a request or a response.
pub(crate) fn work_details(records: RecordIter<'_>) -> Option<Arc<[u8]>> {
    records.map_while(Result::ok).find_map(|record| {
        let Record::WorkDetails(details) = record else { return None };
        Some(details)
    })
}

/// Decodes a request with these fields: its time, version and weight.
pub(crate) fn read_ask<'a>(
    sent: u64,
    version: u64,
    weight: u8,
    mut piece: &'a [u8],
    details: Option<&[u8]>,
) -> Option<(&'a str, WorkRequest)> {
    let (keys, stopping) = (KeySet::read_slots(&mut piece)?, KeySet::read_slots(&mut piece)?);
    let (term, mut rest) = details?.split_first_chunk()?;
    let flags = rest.split_off_first()?;
    let standing = *STANDINGS.get(usize::from(flags >> STANDING_SHIFT) % STANDINGS.len())?;
    let (keys, stopping) = (keys.read_exceptions(&mut rest)?, stopping.read_exceptions(&mut rest)?);
    let declined = match rest.is_empty() {
        true => KeySet::default(),
        false => KeySet::read_slots(&mut rest)?.read_exceptions(&mut rest)?,
    };
    let offer = Offer { weight, declined, takes_exceptions: flags & TAKES_EXCEPTIONS != 0 };
    let term = u64::from_le_bytes(*term);
    let ask = Ask { sent: Time(sent), term, version, offer, keys, stopping };
    Some((read_name(piece)?, WorkRequest { ask, standing }))
}

/// Decodes a response with these fields: the time of the request, and the version.
pub(crate) fn read_answer<'a>(
    sent: u64,
    version: u64,
    mut piece: &'a [u8],
    details: Option<&[u8]>,
) -> Option<(&'a str, WorkResponse)> {
    let (millis, mut rest) = details?.split_first_chunk()?;
    let permit = Duration::from_millis(u32::from_le_bytes(*millis).into());
    if permit > LONGEST_PERMIT {
        return None;
    }
    let keys = KeySet::read_slots(&mut piece)?.read_exceptions(&mut rest)?;
    let needs_lease = rest.split_off_first().is_some_and(|flags| flags & NEEDS_LEASE != 0);
    let (short_ids, _) = rest.as_chunks();
    let exited = short_ids.iter().take(MAX_EXITED).copied().map(u32::from_le_bytes).collect();
    let assignment = Assignment { sent: Time(sent), permit, version, keys };
    Some((read_name(piece)?, WorkResponse { assignment, needs_lease, exited }))
}

fn read_name(bytes: &[u8]) -> Option<&str> {
    str::from_utf8(bytes).ok().filter(|name| is_valid_work_name(name))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::coordination::work::assignment::MAX_EXCEPTIONS;
    use crate::membership::members::SELF;
    use crate::output::Transmit;
    use crate::wire::{Carrier, Packet};

    /// The size, the piece and the details of the datagram that was sent.
    fn sent(ctx: &mut Context) -> (usize, Arc<[u8]>, Arc<[u8]>) {
        let Some(Transmit::Datagram { bytes, .. }) = ctx.transmits.pop_front() else { panic!() };
        let packet = Packet::decode(&bytes, ctx.cluster_tag, Carrier::Datagram).expect("a packet");
        let records: Vec<_> = packet.records.flatten().collect();
        let [Record::Piece(piece), Record::WorkDetails(details)] = &records[..] else { panic!() };
        (bytes.len(), Arc::clone(piece), Arc::clone(details))
    }

    fn largest_set(first: u32) -> KeySet {
        let keys = KeySet::of_keys((first..).take(MAX_EXCEPTIONS));
        KeySet::of_slots(500..600).union(&keys)
    }

    #[test]
    fn the_longest_question_is_read_as_it_was_sent() {
        let (mut ctx, name) = (Context::for_test(&[]), format!("#{}", "n".repeat(64)));
        let offer = Offer { weight: 3, declined: largest_set(0), takes_exceptions: true };
        let (keys, stopping) = (largest_set(100), largest_set(200));
        let ask = Ask { sent: Time(5), term: 9, version: 8, offer, keys, stopping };
        let request = WorkRequest { ask, standing: LeaseStanding::Holder };
        send_ask(&mut ctx, SELF, &name, &request);
        let (size, piece, details) = sent(&mut ctx);
        assert!(size <= LONGEST_BYTES as usize, "{size}");
        assert_eq!(read_ask(5, 8, 3, &piece, Some(&details)), Some((&*name, request)));
        assert_eq!(read_ask(5, 8, 3, &piece, Some(&details[..details.len() - 1])), None);
        assert_eq!(read_ask(5, 8, 3, &piece, None), None);
    }

    #[test]
    fn an_answer_states_the_duration_of_its_permit() {
        let mut ctx = Context::for_test(&[]);
        let permit = Duration::from_secs(2);
        let assignment = Assignment { sent: Time(5), permit, version: 8, keys: largest_set(0) };
        let answer = WorkResponse { assignment, needs_lease: true, exited: [3, 4].into() };
        send_answer(&mut ctx, SELF, "jobs", &answer);
        let (_, piece, details) = sent(&mut ctx);
        assert_eq!(read_answer(5, 8, &piece, Some(&details)), Some(("jobs", answer)));
        assert_eq!(read_answer(5, 8, &piece, None), None);
    }
}
