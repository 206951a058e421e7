//! The *span* of a register: the hold time with which its value was written.
//!
//! A store keeps the end of a hold as a time of its wall clock, so setting that clock back would prolong the hold.
//! But no holder counts on more than the span, from a moment before the write. Any node can therefore shorten a
//! longer hold to the span, counted from its read. That needs no evidence that the holder is dead.
//!
//! The span follows the fields of a lock or task, as a varint of milliseconds whose last byte also has the high bit.
//! Earlier releases take that for an incomplete varint and ignore it. They omit it whenever they change the value, so
//! a span never describes a later hold. Keepers store relative times, and need no span.

use std::time::Duration;

use super::encoding::{MAP, bytes_after_entry, is_free_lock};
use crate::coordination::map_record::StoredMap;
use crate::coordination::register::Content;
use crate::wire::fields::{Reader, Sink};
use crate::wire::registers::VALUE_BYTES;

/// Maximum size of a span. It suffices for a year.
pub(super) const SPAN_BYTES: usize = 5;
const HIGH_BIT: u8 = 0x80;

/// Adds the hold time of a new content to its value, which must have no span yet.
pub(super) fn add_span(content: &mut Content) {
    if content.value.first() == Some(&MAP) || is_free_lock(&content.value) {
        return; // their fields state the span
    }
    let mut span = Vec::new();
    // Rounded down, the span could end a hold before its holder expects that.
    span.put_varint(content.held.as_micros().div_ceil(1000) as u64);
    span.iter_mut().for_each(|byte| *byte |= HIGH_BIT);
    // Readers would take a longer span for a field, and a larger value for damage.
    if span.len() <= SPAN_BYTES && content.value.len() + span.len() <= VALUE_BYTES {
        content.value = [&content.value, &span[..]].concat().into();
    }
}

/// Returns the span of a value, or `None` if it states none. Its hold must then count in full.
pub(crate) fn span_of(value: &[u8]) -> Option<Duration> {
    if value.is_empty() || is_free_lock(value) {
        return Some(Duration::ZERO);
    }
    if value.first() == Some(&MAP) {
        return StoredMap::decode(value).ok().map(|map| map.lease());
    }
    let mut span = bytes_after_entry(value)?.to_vec();
    if span.len() > SPAN_BYTES || span.iter().any(|byte| byte & HIGH_BIT == 0) {
        return None;
    }
    *span.last_mut()? &= !HIGH_BIT;
    Reader::new(&span).varint().ok().map(Duration::from_millis)
}

/// Returns the hold time of a content, without what a clock that was set back has added to its span.
pub(crate) fn held_within_span(content: &Content) -> Duration {
    span_of(&content.value).map_or(content.held, |span| span.min(content.held))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::coordination::tasks::entry::{LockEntry, LockState, TaskEntry, Waiter};
    use crate::limits;

    /// Returns values that end with each kind of field.
    fn values() -> Vec<Arc<[u8]>> {
        let lock = LockEntry { state: LockState::Leased, ..LockEntry::default() };
        let waiters = vec![Waiter { caller: u64::MAX, rank: u64::MAX }];
        let mut values = vec![lock.encode(), LockEntry { waiters, ..lock }.encode()];
        for unconfirmed in [None, Some(u64::MAX)] {
            for waiting in [vec![], vec![1 << 40], vec![1, 2, 3, 1 << 40]] {
                values.push(TaskEntry { unconfirmed, waiting, ..TaskEntry::default() }.encode());
            }
        }
        values
    }

    #[test]
    fn a_span_is_rounded_up_and_changes_no_field() {
        let micros = Duration::from_micros;
        let longest = (limits::LOCK_HOLD, limits::LOCK_HOLD);
        for (held, span) in [(micros(0), micros(0)), (micros(127_001), micros(128_000)), longest] {
            for value in values() {
                let mut content = Content { value: Arc::clone(&value), held, kept: held };
                add_span(&mut content);
                assert_eq!(span_of(&content.value), Some(span));
                assert_eq!(LockEntry::decode(&content.value), LockEntry::decode(&value));
                assert_eq!(TaskEntry::decode(&content.value), TaskEntry::decode(&value));
            }
        }
    }

    #[test]
    fn a_hold_without_a_span_counts_in_full() {
        for value in values() {
            let content = Content { value, held: limits::LOCK_HOLD, kept: limits::LOCK_HOLD };
            assert_eq!(held_within_span(&content), limits::LOCK_HOLD);
        }
    }
}
