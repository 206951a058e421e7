//! The packets of a map. Each is a [frame of type 6](MAP_FRAME): the checksum of the map's
//! name as u64, a kind u8, and the fields below. Numbers without a type are varints.
//!
//! | kind | packet | fields |
//! | --- | --- | --- |
//! | 1 | status | flags u8, machine u64, [record](crate::coordination::map_record) |
//! | 2 | to the primary | session, epoch, index of the packet, received bytes, round, matched version, first epoch, flags u8; calls |
//! | 3 | from the primary | session, offset in bytes, clock, round, entries, bytes, capacity, end of the lease, flags u8; items |
//! | 4 | unknown session | session |
//! | 5 | relayed | the short ids of the origin and the receiver as u32, and a whole packet of another kind |
//!
//! | part | fields |
//! | --- | --- |
//! | call | head, and with a length: kind u8, key with a length, TTL in microseconds, expected version plus 1, value or amount i64 |
//! | head | caller u32, number, number of the oldest open call, deadline |
//! | item | a kind u8 of [`item`], and its fields |
//! | change | epoch u64; 0, or 1 and a written [row](super::row), or 2 and a removed one; 0, or 1 and a result |
//! | result | head, outcome |
//! | outcome | kind u8, and a row or a version for the kinds that have one |

use std::sync::Arc;

use super::bytes::{Body, FramePart};
use crate::coordination::map_record::MapRecord;
use crate::support::concat::concat;
use crate::time::Time;
use crate::wire::fields::{Reader, Sink};
use crate::wire::{DecodeError, MAP_FRAME};

/// The kinds of items in a packet from the primary.
pub(super) mod item {
    /// The change with the next version.
    pub(crate) const CHANGE: u8 = 1;
    /// The version up to which the changes are committed.
    pub(crate) const COMMIT: u8 = 2;
    /// The number of a call, and its outcome.
    pub(crate) const RESPONSE: u8 = 3;
    /// The version at which a snapshot begins, and its epoch. Later changes arrive between its parts.
    pub(crate) const SNAPSHOT: u8 = 4;
    pub(crate) const SNAPSHOT_ROW: u8 = 5;
    pub(crate) const SNAPSHOT_RESULT: u8 = 6;
    pub(crate) const SNAPSHOT_END: u8 = 7;
    /// The primary has resigned, and has sent its whole log.
    pub(crate) const LOG_END: u8 = 8;
    /// The number of a call whose outcome is a row that the receiver's copy has, and that row's key and version.
    pub(crate) const RESPONSE_FROM_COPY: u8 = 9;
}

#[derive(Clone, Copy, Default)]
pub(super) struct ToPrimary {
    pub(super) session: u64,
    pub(super) epoch: u64,
    pub(super) index: u64,
    pub(super) received_bytes: u64,
    pub(super) round: u64,
    /// The version up to which the member's log equals the primary's, or 0 without a complete copy.
    pub(super) matched: u64,
    /// In the first packet: the epoch of that version.
    pub(super) first_epoch: u64,
    pub(super) wants_copy: bool,
    pub(super) is_leaving: bool,
    /// Whether the member is probably no short script: it has called `ready`, or has run for a while.
    pub(super) is_lasting: bool,
    /// Whether it is unlikely to be suspended: it has called `ready`, or lasts without a terminal.
    pub(super) is_server: bool,
    /// Whether the member will never lead, and has no undecided proposal that removes a running copy.
    pub(super) has_resigned: bool,
    /// Whether the member accepts [`item::RESPONSE_FROM_COPY`]. One without a copy does not.
    pub(super) reads_own_copy: bool,
}

/// What the sender of a status can do in the epoch of its record.
#[derive(Clone, Copy, Default)]
pub(super) struct Abilities {
    /// Whether it reaches the primary directly.
    pub(super) can_relay: bool,
    /// Whether it has the whole log of a primary that has resigned.
    pub(super) has_final_log: bool,
}

/// What the primary reports about itself and the receiver.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct PrimaryReport {
    pub(super) is_serving: bool,
    /// Whether the receiver has its copy, and is listed if it is to be.
    pub(super) is_ready: bool,
    /// Whether a backup should take over.
    pub(super) wants_successor: bool,
    /// Whether the receiver began this session with committed changes that the primary lacks.
    pub(super) has_diverged: bool,
    /// Whether the primary will never execute another call.
    pub(super) has_resigned: bool,
}

#[derive(Clone, Copy, Default)]
pub(super) struct FromPrimary {
    pub(super) session: u64,
    /// The total length of the items in earlier packets.
    pub(super) offset: u64,
    pub(super) clock: Time,
    pub(super) round: u64,
    pub(super) entries: u64,
    pub(super) bytes: u64,
    pub(super) max_bytes: u64,
    /// By the map's clock.
    pub(super) lease_end: Time,
    pub(super) wants_ack: bool,
    pub(super) state: PrimaryReport,
}

/// The origin and the receiver of a relayed packet.
#[derive(Clone, Copy)]
pub(super) struct Route {
    pub(super) from: u32,
    pub(super) to: u32,
}

impl Route {
    fn encode(self, out: &mut Vec<u8>) {
        out.push(5);
        out.put_u32(self.from);
        out.put_u32(self.to);
    }
}

/// `B` is a [`Body`] in an outgoing packet, and a [`FramePart`] in a received one.
pub(super) enum MapPacket<B> {
    Status { is_request: bool, abilities: Abilities, machine: u64, record: MapRecord },
    ToPrimary(ToPrimary, B),
    FromPrimary(FromPrimary, B),
    UnknownSession(u64),
    Relayed(Route, B),
}

fn put_fields(out: &mut Vec<u8>, kind: u8, numbers: &[u64], flags: &[bool]) {
    out.push(kind);
    numbers.iter().for_each(|number| out.put_varint(*number));
    out.put_flags(flags);
}

fn take_numbers<const N: usize>(fields: &mut Reader<'_>) -> Result<[u64; N], DecodeError> {
    let mut numbers = [0; N];
    for number in &mut numbers {
        *number = fields.counter()?;
    }
    Ok(numbers)
}

impl MapPacket<Body> {
    /// Returns the payload of a frame. With a route, that wraps this packet for a relay.
    pub(super) fn encode(&self, map: u64, route: Option<Route>) -> Arc<[u8]> {
        let mut head = Vec::with_capacity(256);
        head.push(MAP_FRAME);
        if let Some(route) = route {
            head.put_u64(map);
            route.encode(&mut head);
        }
        head.put_u64(map);
        let no_body = Body::default();
        let body = self.encode_head(&mut head).unwrap_or(&no_body);
        concat(std::iter::once(&head[..]).chain(body.parts()))
    }

    /// Writes the kind and the fields, and returns what follows them.
    fn encode_head(&self, out: &mut Vec<u8>) -> Option<&Body> {
        match self {
            Self::Status { is_request, abilities, machine, record } => {
                let flags = [*is_request, abilities.can_relay, abilities.has_final_log];
                put_fields(out, 1, &[], &flags);
                out.put_u64(*machine);
                record.encode(out);
                None
            }
            Self::ToPrimary(head, calls) => {
                let numbers = [
                    head.session,
                    head.epoch,
                    head.index,
                    head.received_bytes,
                    head.round,
                    head.matched,
                    head.first_epoch,
                ];
                let flags = [
                    head.wants_copy,
                    head.is_leaving,
                    head.is_lasting,
                    head.is_server,
                    head.has_resigned,
                    head.reads_own_copy,
                ];
                put_fields(out, 2, &numbers, &flags);
                Some(calls)
            }
            Self::FromPrimary(head, items) => {
                let FromPrimary {
                    session, offset, clock, round, entries, bytes, max_bytes, ..
                } = *head;
                let PrimaryReport {
                    is_serving,
                    is_ready,
                    wants_successor,
                    has_diverged,
                    has_resigned,
                } = head.state;
                let numbers =
                    [session, offset, clock.0, round, entries, bytes, max_bytes, head.lease_end.0];
                put_fields(
                    out,
                    3,
                    &numbers,
                    &[
                        head.wants_ack,
                        is_serving,
                        is_ready,
                        wants_successor,
                        has_diverged,
                        has_resigned,
                    ],
                );
                Some(items)
            }
            Self::UnknownSession(session) => {
                out.push(4);
                out.put_varint(*session);
                None
            }
            Self::Relayed(route, packet) => {
                route.encode(out);
                Some(packet)
            }
        }
    }
}

impl MapPacket<FramePart> {
    /// Returns the checksum of the map's name, and the packet.
    pub(super) fn decode(part: &FramePart) -> Result<(u64, Self), DecodeError> {
        let fields = &mut Reader::new(part);
        let map = fields.u64()?;
        let packet = match fields.u8()? {
            1 => {
                let [is_request, can_relay, has_final_log] = fields.flags()?;
                let (abilities, machine) = (Abilities { can_relay, has_final_log }, fields.u64()?);
                Self::Status { is_request, abilities, machine, record: MapRecord::decode(fields)? }
            }
            2 => {
                let [session, epoch, index, received_bytes, round, matched, first_epoch] =
                    take_numbers(fields)?;
                let [wants_copy, is_leaving, is_lasting, is_server, has_resigned, reads_own_copy] =
                    fields.flags()?;
                let head = ToPrimary {
                    session,
                    epoch,
                    index,
                    received_bytes,
                    round,
                    matched,
                    first_epoch,
                    wants_copy,
                    is_leaving,
                    is_lasting,
                    is_server,
                    has_resigned,
                    reads_own_copy,
                };
                Self::ToPrimary(head, part.tail(fields.rest().len()))
            }
            3 => {
                let [session, offset, clock, round, entries, bytes, max_bytes, lease_end] =
                    take_numbers(fields)?;
                let [wants_ack, is_serving, is_ready, wants_successor, has_diverged, has_resigned] =
                    fields.flags()?;
                let (clock, state) = (
                    Time(clock),
                    PrimaryReport {
                        is_serving,
                        is_ready,
                        wants_successor,
                        has_diverged,
                        has_resigned,
                    },
                );
                let head = FromPrimary {
                    session,
                    offset,
                    clock,
                    round,
                    entries,
                    bytes,
                    max_bytes,
                    lease_end: Time(lease_end),
                    wants_ack,
                    state,
                };
                Self::FromPrimary(head, part.tail(fields.rest().len()))
            }
            4 => Self::UnknownSession(fields.varint()?),
            5 => {
                let route = Route { from: fields.u32()?, to: fields.u32()? };
                Self::Relayed(route, part.tail(fields.rest().len()))
            }
            kind => return Err(DecodeError::UnknownKind(kind)),
        };
        Ok((map, packet))
    }
}
