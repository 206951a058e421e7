//! An entry in one allocation, which the table, the log and the results of calls share.

use std::borrow::Borrow;
use std::cmp::Ordering;
use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use super::bytes::Body;
use crate::api::map::MapEntry;
use crate::limits::map::{ENTRY_BYTES, KEY_BYTES, VALUE_BYTES};
use crate::support::concat::concat;
use crate::time::Time;
use crate::wire::DecodeError;
use crate::wire::fields::Reader;

const HEAD_BYTES: usize = 18;

/// Version u64, time of expiry u64, length of the key u16, key and value. Rows compare by their keys.
///
/// The row of a response is read only once, so its `B` is a slice of the packet.
#[derive(Clone, Debug)]
pub(super) struct Row<B = Arc<[u8]>>(B);

impl Row {
    pub(super) fn new(key: &[u8], value: &[u8], version: u64, expires: Time) -> Self {
        let length = (key.len() as u16).to_le_bytes();
        Self(concat([&version.to_le_bytes()[..], &expires.0.to_le_bytes(), &length, key, value]))
    }

    pub(super) fn encode(&self, out: &mut Body) {
        out.put_shared(&self.0);
    }

    pub(super) fn borrowed(&self) -> Row<&[u8]> {
        Row(&self.0)
    }
}

impl<B: Deref<Target = [u8]>> Row<B> {
    pub(super) fn decode<'a>(fields: &mut Reader<'a>) -> Result<Self, DecodeError>
    where
        B: From<&'a [u8]>,
    {
        let bytes = fields.prefixed()?;
        if bytes.len() > HEAD_BYTES + KEY_BYTES + VALUE_BYTES {
            return Err(DecodeError::Oversized);
        }
        let row = Self(bytes.into());
        let is_valid = (1..=KEY_BYTES).contains(&row.key().len());
        is_valid.then_some(row).ok_or(DecodeError::BadField("key"))
    }

    fn field<const N: usize>(&self, offset: usize) -> [u8; N] {
        self.0.get(offset..).and_then(<[u8]>::first_chunk).copied().unwrap_or([0; N])
    }

    fn key_end(&self) -> usize {
        HEAD_BYTES + usize::from(u16::from_le_bytes(self.field(16)))
    }

    pub(super) fn version(&self) -> u64 {
        u64::from_le_bytes(self.field(0))
    }

    /// By the map's clock.
    pub(super) fn expires(&self) -> Time {
        Time(u64::from_le_bytes(self.field(8)))
    }

    pub(super) fn key(&self) -> &[u8] {
        self.0.get(HEAD_BYTES..self.key_end()).unwrap_or_default()
    }

    pub(super) fn value(&self) -> &[u8] {
        self.0.get(self.key_end()..).unwrap_or_default()
    }

    /// Returns `None` unless the value is a counter.
    pub(super) fn count(&self) -> Option<i64> {
        str::from_utf8(self.value()).ok()?.parse().ok()
    }

    /// What the entry counts against the capacity.
    pub(super) fn cost(&self) -> usize {
        self.0.len() - HEAD_BYTES + ENTRY_BYTES
    }

    /// Returns whole milliseconds, and never zero, so that `set` accepts the result.
    pub(super) fn ttl(&self, clock: Time) -> Option<Duration> {
        let millis = self.expires().since(clock).as_millis() as u64;
        (self.expires() != Time::NEVER).then(|| Duration::from_millis(millis.max(1)))
    }

    pub(super) fn to_entry(&self, clock: Time) -> MapEntry {
        let key = String::from_utf8_lossy(self.key()).into_owned();
        MapEntry {
            key,
            value: self.value().to_vec(),
            version: self.version(),
            ttl: self.ttl(clock),
        }
    }
}

impl Borrow<[u8]> for Row {
    fn borrow(&self) -> &[u8] {
        self.key()
    }
}

impl Ord for Row {
    fn cmp(&self, other: &Self) -> Ordering {
        self.key().cmp(other.key())
    }
}

impl PartialOrd for Row {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Row {
    fn eq(&self, other: &Self) -> bool {
        self.key() == other.key()
    }
}

impl Eq for Row {}
