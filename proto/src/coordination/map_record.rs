//! The register of a shared map, which lists the copies that have every committed change.
//!
//! Its value begins as [those of tasks](super::tasks::encoding) do: 3 as u8, the primary's short id as u64, a token
//! varint, and the names of the map and the primary as texts. The record follows: serial, epoch, generation, reserved
//! version and lease in milliseconds as varints, the number of copies as u8, and for each its short id u32, 1 as u8 for
//! IPv6, and its address.
//!
//! While the arbiter recovers from lost writes, only a primary writes, and it only renews the record. The last copy
//! to leave may also change it, if its backups have just confirmed that none of them has taken over.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use crate::context::Context;
use crate::coordination::register::Content;
use crate::coordination::tasks::encoding::{MAP, head, take_head, take_text};
use crate::coordination::tasks::entry::{MEMBER_BYTES, cut};
use crate::coordination::tasks::operation::Found;
use crate::limits;
use crate::wire::DecodeError;
use crate::wire::fields::{Reader, Sink};

/// More versions than a primary can use within the longest lease.
const RESERVED_VERSIONS: u64 = 1 << 33;
/// Time for which the register outlives its last write, so that a paused copy learns that it is outdated.
const KEPT: Duration = Duration::from_secs(7 * 86_400);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct ListedCopy {
    /// The short id of the process.
    pub(crate) id: u32,
    pub(crate) address: SocketAddr,
}

impl ListedCopy {
    pub(crate) fn local(ctx: &Context) -> Self {
        Self { id: ctx.short_id(), address: ctx.me().address }
    }
}

/// The default is the record of a map that has never existed.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct MapRecord {
    /// Rises with each change of the copies.
    pub(crate) serial: u64,
    /// Rises when the primary changes.
    pub(crate) epoch: u64,
    /// The version at which the map started empty.
    pub(crate) generation: u64,
    /// No version of this generation is higher.
    reserved_version: u64,
    /// The hold time of the last write.
    pub(crate) lease: Duration,
    /// The primary, and then its backups. Empty if the last primary has released the map.
    pub(crate) copies: Vec<ListedCopy>,
}

impl MapRecord {
    pub(crate) fn primary(&self) -> Option<u32> {
        self.copies.first().map(|copy| copy.id)
    }

    pub(crate) fn backups(&self) -> impl Iterator<Item = u32> {
        self.copies.iter().skip(1).map(|copy| copy.id)
    }

    pub(crate) fn lists(&self, id: u32) -> bool {
        self.copies.iter().any(|copy| copy.id == id)
    }

    pub(crate) fn is_newer_than(&self, other: &Self) -> bool {
        (self.serial, self.epoch) > (other.serial, other.epoch)
    }

    /// Returns the record with which a primary leaves the map to these backups, without asking the register. It keeps
    /// its serial, so any change that the register accepts replaces it.
    pub(crate) fn handed_to(&self, copies: Vec<ListedCopy>) -> Self {
        Self { epoch: self.epoch.max(self.serial) + 1, copies, ..*self }
    }

    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        let lease = self.lease.as_millis() as u64;
        for number in [self.serial, self.epoch, self.generation, self.reserved_version, lease] {
            out.put_varint(number);
        }
        out.push(self.copies.len() as u8);
        for copy in &self.copies {
            out.put(&copy.id.to_le_bytes());
            out.push(copy.address.is_ipv6().into());
            out.put_address(&copy.address);
        }
    }

    pub(crate) fn decode(fields: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let mut record = Self {
            serial: fields.counter()?,
            epoch: fields.counter()?,
            generation: fields.counter()?,
            reserved_version: fields.counter()?,
            lease: Duration::from_millis(fields.varint_u32()?.into()),
            copies: Vec::new(),
        };
        let count = usize::from(fields.u8()?);
        if count > 1 + limits::map::BACKUPS {
            return Err(DecodeError::Oversized);
        }
        for _ in 0..count {
            let (id, family) = (fields.u32()?, fields.u8()?);
            record.copies.push(ListedCopy { id, address: fields.address(family)? });
        }
        Ok(record)
    }
}

/// The value of the register.
#[derive(Default)]
pub(crate) struct StoredMap {
    pub(crate) name: Arc<str>,
    pub(crate) member: Arc<str>,
    token: u64,
    record: MapRecord,
}

impl StoredMap {
    pub(crate) fn decode(value: &[u8]) -> Result<Self, DecodeError> {
        let Some((_, token, mut fields)) = take_head(MAP, value)? else {
            return Ok(Self::default());
        };
        let name = take_text(&mut fields, limits::GROUP_NAME_BYTES)?;
        let member = take_text(&mut fields, MEMBER_BYTES)?;
        Ok(Self { name, member, token, record: MapRecord::decode(&mut fields)? })
    }

    /// Returns the hold time with which the value was written.
    pub(crate) const fn lease(&self) -> Duration {
        self.record.lease
    }

    fn encode(&self) -> Arc<[u8]> {
        let mut out = head(MAP, self.record.primary().unwrap_or(0).into(), self.token);
        out.put_prefixed(self.name.as_bytes());
        out.put_prefixed(self.member.as_bytes());
        self.record.encode(&mut out);
        out.into()
    }
}

/// What a member wants from the register. Everything but a read also renews the lease if that member is the primary.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum MapIntent {
    Read,
    Renew,
    /// Lists these copies instead, the first of which is the member itself. None releases the map.
    Change(Vec<ListedCopy>),
    /// Starts the map empty, unless its record is still held for longer than this.
    Restart {
        most_held: Duration,
    },
}

#[derive(Clone, Debug)]
pub(crate) struct MapRequest {
    pub(crate) name: Arc<str>,
    /// The record on which a change is conditional.
    pub(crate) known: MapRecord,
    pub(crate) intent: MapIntent,
    pub(crate) lease: Duration,
    /// The last version in the member's log.
    pub(crate) last_version: u64,
    /// Whether the member knows that the store has lost no later record.
    pub(crate) ignores_recovery: bool,
}

/// The state of the register after a request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct MapReading {
    pub(crate) record: MapRecord,
    /// The rest of the lease, or `None` if the store has lost the record.
    pub(crate) held: Option<Duration>,
    pub(crate) is_written: bool,
}

impl MapRequest {
    /// Applies the request to the stored register. Returns the content to write, if any, and the result for
    /// the caller.
    pub(crate) fn apply(
        &self,
        ctx: &Context,
        found: Found<'_>,
        label: &Arc<str>,
        stored: StoredMap,
    ) -> (Option<Content>, MapReading) {
        // The caller knows a later record than the store, so the store has lost writes.
        let is_lost = stored.record.serial < self.known.serial;
        let held = (!is_lost).then_some(found.content.held);
        let mut record = if self.known.is_newer_than(&stored.record) {
            self.known.clone()
        } else {
            stored.record
        };
        // Each backup can have got an epoch by a handover.
        let token =
            found.token_after(stored.token.max(record.serial + limits::map::BACKUPS as u64));
        // During a recovery, the primary of a later record may be about to write that again.
        let may_change = record.serial == self.known.serial
            && (found.recovery.is_zero() || self.ignores_recovery);
        match &self.intent {
            MapIntent::Change(copies) if may_change => {
                let primary = record.primary();
                (record.serial, record.copies) = (token, copies.clone());
                if record.primary() != primary {
                    record.epoch = token;
                }
            }
            MapIntent::Restart { most_held }
                if may_change && held.is_none_or(|held| held <= *most_held) =>
            {
                (record.serial, record.epoch) = (token, token);
                // The new generation begins above every version that the old one can have used.
                record.generation = record.reserved_version.max(token);
                record.copies = vec![ListedCopy::local(ctx)];
            }
            // If the primary's change is not possible, it still renews its lease.
            MapIntent::Renew | MapIntent::Change(_) | MapIntent::Restart { .. }
                if record.primary() == Some(ctx.short_id()) => {}
            MapIntent::Read
            | MapIntent::Renew
            | MapIntent::Change(_)
            | MapIntent::Restart { .. } => {
                return (None, MapReading { record, held, is_written: false });
            }
        }
        let needed = self.last_version.max(record.generation) + RESERVED_VERSIONS;
        record.reserved_version = record.reserved_version.max(needed);
        // The previous primary counts on its lease until it learns of this write.
        let held = if record.copies.is_empty() {
            Duration::ZERO
        } else {
            self.lease.max(found.content.held)
        };
        record.lease = held;
        let stored = StoredMap {
            name: Arc::clone(&self.name),
            member: cut(Arc::clone(label), MEMBER_BYTES),
            token,
            record,
        };
        let content = Content { value: stored.encode(), held, kept: KEPT };
        (Some(content), MapReading { record: stored.record, held: Some(held), is_written: true })
    }
}
