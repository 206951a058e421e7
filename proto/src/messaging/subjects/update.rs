//! An update has the changes of a member's subscriptions and presence entries.
//!
//! It begins with a byte of [`flags`]. Each change follows as a type u8 and its fields:
//!
//! | type | change | fields |
//! | --- | --- | --- |
//! | 1, 2 | subscription added, removed | hash of the pattern u64, [`Shape`] u32 |
//! | 3 | presence entry set | subject, key, value, each with a length u16 |
//! | 4 | presence entry removed | subject, key |

use std::sync::Arc;

use super::pattern::{Fingerprint, Shape};
use super::presence::{EntryName, checked_value};
use crate::wire::fields::{Reader, Sink};

pub(super) mod flags {
    /// A snapshot begins, which replaces everything earlier.
    pub(crate) const RESET: u8 = 1;
    /// The sender had no further changes. This also ends a snapshot.
    pub(crate) const COMPLETE: u8 = 2;
    /// The sender knows nothing of the receiver, and wants a snapshot.
    pub(crate) const NEW: u8 = 4;
    /// The sender wants an update, even if nothing has changed.
    pub(crate) const POLL: u8 = 8;
    /// A call of `subscribe` has completed without the receiver's acknowledgement.
    pub(crate) const LATE: u8 = 16;
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum UpdateItem {
    Subscription(Fingerprint),
    Entry(EntryName),
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct TableChange {
    pub(super) item: UpdateItem,
    /// `None` for a removal. The value of a subscription is empty.
    pub(super) value: Option<Arc<[u8]>>,
}

impl TableChange {
    pub(super) fn encode(&self, out: &mut Vec<u8>) {
        let removes = u8::from(self.value.is_none());
        match &self.item {
            UpdateItem::Subscription(Fingerprint { hash, shape }) => {
                out.push(1 + removes);
                out.put_u64(*hash);
                out.put_u32(shape.0);
            }
            UpdateItem::Entry(EntryName { subject, key }) => {
                out.push(3 + removes);
                out.put_u16_prefixed(subject.as_bytes());
                out.put_u16_prefixed(key.as_bytes());
                self.value.iter().for_each(|value| out.put_u16_prefixed(value)); // at most 1024 bytes
            }
        }
    }

    fn decode(fields: &mut Reader<'_>) -> Option<Self> {
        match fields.u8().ok()? {
            kind @ (1 | 2) => {
                let (hash, shape) = (fields.u64().ok()?, Shape(fields.u32().ok()?));
                let item = UpdateItem::Subscription(Fingerprint { hash, shape });
                Some(Self { item, value: (kind == 1).then(Arc::default) })
            }
            kind @ (3 | 4) => {
                let mut field = || fields.u16_prefixed().ok();
                let mut text = || str::from_utf8(field()?).ok();
                let item = UpdateItem::Entry(EntryName::new(text()?, text()?).ok()?);
                let value = if kind == 3 { Some(checked_value(field()?).ok()?) } else { None };
                Some(Self { item, value })
            }
            _ => None,
        }
    }
}

/// Returns the flags and the changes of an update, or `None` if it is malformed.
pub(super) fn decode(bytes: &[u8]) -> Option<(u8, Vec<TableChange>)> {
    let mut fields = Reader::new(bytes);
    let (flags, mut changes) = (fields.u8().ok()?, Vec::new());
    while !fields.rest().is_empty() {
        changes.push(TableChange::decode(&mut fields)?);
    }
    Some((flags, changes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_change_has_the_documented_bytes() {
        let subscription = UpdateItem::Subscription(Fingerprint { hash: 7, shape: Shape(9) });
        let entry = UpdateItem::Entry(EntryName::new("a.b", "k").unwrap());
        for (item, value, bytes) in [
            (&subscription, Some(&b""[..]), &b"\x02\x01\x07\0\0\0\0\0\0\0\x09\0\0\0"[..]),
            (&subscription, None, b"\x02\x02\x07\0\0\0\0\0\0\0\x09\0\0\0"),
            (&entry, Some(b"v"), b"\x02\x03\x03\0a.b\x01\0k\x01\0v"),
            (&entry, None, b"\x02\x04\x03\0a.b\x01\0k"),
        ] {
            let (change, mut out) =
                (TableChange { item: item.clone(), value: value.map(Arc::from) }, vec![2]);
            change.encode(&mut out);
            assert_eq!(out, bytes);
            assert_eq!(decode(bytes), Some((flags::COMPLETE, vec![change])));
            assert!((2..bytes.len()).all(|length| decode(&bytes[..length]).is_none()));
        }
    }
}
