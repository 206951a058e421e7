//! The calls that the primary executes, and the changes that result. `packet.rs` has their fields.

use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use super::bytes::Body;
use super::row::Row;
use crate::limits::map::{KEY_BYTES, VALUE_BYTES};
use crate::support::concat::concat;
use crate::time::Time;
use crate::wire::DecodeError;
use crate::wire::fields::{Reader, Sink};

/// What a call does with the entry of a key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs)] // `seafoam::Map` documents them
pub enum MapOperation<'a> {
    Get,
    Set { value: &'a [u8], ttl: Option<Duration>, if_version: Option<u64> },
    Delete { if_version: Option<u64> },
    Add { amount: i64, ttl: Option<Duration> },
    Touch { ttl: Option<Duration> },
}

impl<'a> MapOperation<'a> {
    pub(super) fn encode(self, key: &[u8]) -> Arc<[u8]> {
        let digits;
        let (kind, ttl, if_version, argument): (u8, _, _, &[u8]) = match self {
            Self::Get => (0, None, None, &[]),
            Self::Set { value, ttl, if_version } => (1, ttl, if_version, value),
            Self::Delete { if_version } => (2, None, if_version, &[]),
            Self::Add { amount, ttl } => {
                digits = amount.to_le_bytes();
                (3, ttl, None, &digits)
            }
            Self::Touch { ttl } => (4, ttl, None, &[]),
        };
        let mut out = Vec::with_capacity(24 + key.len());
        out.push(kind);
        out.put_prefixed(key);
        out.put_varint(ttl.map_or(0, |ttl| ttl.as_micros() as u64));
        out.put_varint(if_version.map_or(0, |version| version.saturating_add(1)));
        concat([&out[..], argument])
    }

    /// Returns the key and the operation.
    pub(super) fn decode(bytes: &'a [u8]) -> Result<(&'a [u8], Self), DecodeError> {
        let mut fields = Reader::new(bytes);
        let (kind, key) = (fields.u8()?, fields.prefixed()?);
        let ttl = Some(Duration::from_micros(fields.varint()?)).filter(|ttl| !ttl.is_zero());
        let if_version = fields.varint()?.checked_sub(1);
        if !(1..=KEY_BYTES).contains(&key.len()) || fields.rest().len() > VALUE_BYTES {
            return Err(DecodeError::Oversized);
        }
        let operation = match kind {
            0 => Self::Get,
            1 => Self::Set { value: fields.rest(), ttl, if_version },
            2 => Self::Delete { if_version },
            3 => Self::Add { amount: fields.u64()?.cast_signed(), ttl },
            4 => Self::Touch { ttl },
            _ => return Err(DecodeError::UnknownKind(kind)),
        };
        Ok((key, operation))
    }
}

/// Identifies a call, and bounds for how long its result is needed.
#[derive(Clone, Copy, Debug)]
pub(super) struct CallHead {
    pub(super) caller: u32,
    pub(super) number: u64,
    /// The caller sends no call with a lower number again.
    pub(super) oldest_open: u64,
    /// By the map's clock.
    pub(super) deadline: Time,
}

impl CallHead {
    pub(super) fn encode(self, out: &mut Body) {
        out.put_u32(self.caller);
        out.put_varint(self.number);
        out.put_varint(self.oldest_open);
        out.put_varint(self.deadline.0);
    }

    pub(super) fn decode(fields: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let (caller, number, oldest_open) = (fields.u32()?, fields.counter()?, fields.counter()?);
        Ok(Self { caller, number, oldest_open, deadline: Time(fields.varint()?) })
    }
}

/// The result of a call. `B` has the bytes of its [`Row`].
#[derive(Clone, Debug)]
pub(super) enum CallOutcome<B = Arc<[u8]>> {
    /// There is no entry, or the condition is not met.
    Nothing,
    Entry(Row<B>),
    Written {
        version: u64,
    },
    Full,
    /// The entry alone exceeds the capacity.
    TooLarge,
    NotCounter,
}

impl CallOutcome {
    pub(super) fn encode(&self, out: &mut Body) {
        match self {
            Self::Nothing => out.push(0),
            Self::Entry(row) => {
                out.push(1);
                row.encode(out);
            }
            Self::Written { version } => {
                out.push(2);
                out.put_varint(*version);
            }
            Self::Full => out.push(3),
            Self::TooLarge => out.push(4),
            Self::NotCounter => out.push(5),
        }
    }
}

impl<'a, B: Deref<Target = [u8]> + From<&'a [u8]>> CallOutcome<B> {
    pub(super) fn decode(fields: &mut Reader<'a>) -> Result<Self, DecodeError> {
        Ok(match fields.u8()? {
            0 => Self::Nothing,
            1 => Self::Entry(Row::decode(fields)?),
            2 => Self::Written { version: fields.varint()? },
            3 => Self::Full,
            4 => Self::TooLarge,
            5 => Self::NotCounter,
            kind => return Err(DecodeError::UnknownKind(kind)),
        })
    }
}

/// The result of a write, which all copies store so that a retry finds it.
#[derive(Clone, Debug)]
pub(super) struct WriteResult {
    pub(super) call: CallHead,
    pub(super) outcome: CallOutcome,
}

impl WriteResult {
    pub(super) fn encode(&self, out: &mut Body) {
        self.call.encode(out);
        self.outcome.encode(out);
    }

    pub(super) fn decode(fields: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Ok(Self { call: CallHead::decode(fields)?, outcome: CallOutcome::decode(fields)? })
    }
}

/// A change of one entry. The row of a removal has no value.
#[derive(Clone, Debug)]
pub(super) struct EntryChange {
    pub(super) row: Row,
    pub(super) is_removal: bool,
}

/// An element of the log. Its position there is its version.
#[derive(Clone, Debug)]
pub(super) struct LoggedChange {
    pub(super) epoch: u64,
    pub(super) effect: Option<EntryChange>,
    pub(super) result: Option<WriteResult>,
}

impl LoggedChange {
    /// Approximate memory in bytes.
    pub(super) fn cost(&self) -> usize {
        let returned = match &self.result {
            Some(WriteResult { outcome: CallOutcome::Entry(row), .. }) => row.value().len(),
            Some(_) | None => 0,
        };
        size_of::<Self>() + returned + self.effect.as_ref().map_or(0, |effect| effect.row.cost())
    }

    pub(super) fn encode(&self, out: &mut Body) {
        out.put_u64(self.epoch);
        match &self.effect {
            None => out.push(0),
            Some(EntryChange { row, is_removal }) => {
                out.push(if *is_removal { 2 } else { 1 });
                row.encode(out);
            }
        }
        out.push(self.result.is_some().into());
        if let Some(result) = &self.result {
            result.encode(out);
        }
    }

    pub(super) fn decode(fields: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let epoch = fields.u64()?;
        let effect = match fields.u8()? {
            0 => None,
            kind => Some(EntryChange { row: Row::decode(fields)?, is_removal: kind == 2 }),
        };
        let result = (fields.u8()? == 1).then(|| WriteResult::decode(fields)).transpose()?;
        Ok(Self { epoch, effect, result })
    }
}
