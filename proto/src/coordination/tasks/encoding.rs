//! The values of the registers of tasks and locks. Keepers and the arbiter store the same bytes.
//!
//! A *text* is a varint length and that many bytes. A *time* is a varint of milliseconds since the epoch, and
//! 0 stands for none. The empty value is that of a register that was never written.
//!
//! | value | fields |
//! | --- | --- |
//! | lock | 1 as u8, holder u64, token varint, member text; state u8, and unless it is free: name text, time of the grant, lease in milliseconds varint, number of waiters u8, waiters |
//! | waiter | caller u64, rank varint |
//! | task | 2 as u8, holder u64, token varint, name text, reservation, last run, the times of the last success, failure and miss, number of misses varint, latest decided time, number of gaps u8, gaps; 1 as u8 if overdue, and optionally the unconfirmed caller u64 or 0, followed by the times of waiting occurrences |
//! | reservation | number of the attempt as varint, or 0 and nothing more; scheduled time, 1 as u8 for an extra run |
//! | last run | number of the attempt as varint, or 0 and nothing more; outcome u8, scheduled time, start time, duration in milliseconds plus 1 as varint or 0, member text, host text |
//! | gap | distance of its start from the end of the previous gap as zigzag varint, length varint |
//!
//! A reader rejects other kinds, and never overwrites them. Values that earlier releases have stored can end at
//! the semicolon of a lock or task, or before the waiting occurrences. In an arbiter, a [span](super::span) follows.

use std::sync::Arc;
use std::time::Duration;

use super::entry::{
    Attempt, HOST_BYTES, LOCK_NAME_BYTES, LockEntry, LockState, MEMBER_BYTES, TaskEntry, WAITERS,
    WAITING_OCCURRENCES, Waiter,
};
use super::span::SPAN_BYTES;
use super::undecided::{GAPS, Undecided};
use crate::api::task::{RunOutcome, RunRecord, TaskRecord};
use crate::limits;
use crate::wire::DecodeError;
use crate::wire::fields::{Reader, Sink};
use crate::wire::registers::VALUE_BYTES;

const LOCK: u8 = 1;
const TASK: u8 = 2;
pub(crate) const MAP: u8 = 3;

/// Returns the call that holds a task or lock, or held it last.
pub(crate) fn holder_of(value: &[u8]) -> Option<u64> {
    Reader::new(value.get(1..)?).u64().ok()
}

/// Returns the call that has yet to record the end of a run or the release of a lock.
pub(crate) fn active_holder_of(value: &[u8]) -> Option<u64> {
    if let Ok(lock) = LockEntry::decode(value) {
        let is_active = lock.state.has_lease() || lock.state == LockState::Timed;
        return is_active.then_some(lock.holder);
    }
    TaskEntry::decode(value).ok().filter(TaskEntry::has_lease).map(|task| task.holder)
}

/// Returns the short id of a map's primary, or 0 if it has released the map.
pub(crate) fn primary_of(value: &[u8]) -> Option<u64> {
    holder_of(value).filter(|_| value.first() == Some(&MAP))
}

/// Returns the last token of a task or lock.
pub(crate) fn token_of(value: &[u8]) -> Option<u64> {
    take_head(*value.first()?, value).ok()?.map(|(_, token, _)| token)
}

/// Returns whether a value is empty, a free lock or a removed task. It then only supersedes older values.
pub(crate) fn is_vacant(value: &[u8]) -> bool {
    let Some(kind) = value.first() else { return true };
    let Ok(Some((_, _, mut fields))) = take_head(*kind, value) else { return false };
    match (*kind, fields.prefixed()) {
        (LOCK, Ok(_member)) => fields.u8() == Ok(LockState::Free as u8),
        (TASK, Ok(name)) => name.is_empty(),
        _ => false,
    }
}

/// Returns whether a value is that of a free lock.
pub(super) fn is_free_lock(value: &[u8]) -> bool {
    LockEntry::is_kind_of(value) && is_vacant(value)
}

/// Returns the bytes that follow the fields of a lock or task, or `None` for any other value.
pub(super) fn bytes_after_entry(value: &[u8]) -> Option<&[u8]> {
    if LockEntry::is_kind_of(value) {
        LockEntry::take(value).ok().map(|(_, rest)| rest)
    } else {
        TaskEntry::take(value).ok().map(|(_, rest)| rest)
    }
}

impl LockState {
    const ALL: [Self; 8] = [
        Self::Unknown,
        Self::Free,
        Self::Leased,
        Self::Overdue,
        Self::Timed,
        Self::Released,
        Self::Promised,
        Self::Revoked,
    ];

    /// Returns the bits of the holder that are stored inverted, so that a revoked lock matches no caller.
    const fn holder_mask(self) -> u64 {
        if matches!(self, Self::Revoked) { 1 << 63 } else { 0 }
    }
}

impl LockEntry {
    /// Returns whether a value is that of a lock.
    pub(crate) fn is_kind_of(value: &[u8]) -> bool {
        value.first() == Some(&LOCK)
    }

    pub(crate) fn encode(&self) -> Arc<[u8]> {
        let mut out = head(LOCK, self.holder ^ self.state.holder_mask(), self.token);
        out.put_prefixed(self.member.as_bytes());
        out.put(&[self.state as u8]);
        if self.state != LockState::Free {
            out.put_prefixed(self.name.as_bytes());
            out.put_varint(self.acquired_millis);
            out.put_varint(self.lease.as_millis() as u64);
            out.put(&[self.waiters.len() as u8]);
            for waiter in &self.waiters {
                out.put(&waiter.caller.to_le_bytes());
                out.put_varint(waiter.rank);
            }
        }
        out.into()
    }

    pub(crate) fn decode(value: &[u8]) -> Result<Self, DecodeError> {
        Self::take(value).map(|(entry, _)| entry)
    }

    /// Returns the entry, and the bytes that follow it.
    fn take(value: &[u8]) -> Result<(Self, &[u8]), DecodeError> {
        let Some((holder, token, mut fields)) = take_head(LOCK, value)? else {
            return Ok(Default::default());
        };
        let member = take_text(&mut fields, MEMBER_BYTES)?;
        let mut entry = Self { holder, token, member, ..Self::default() };
        // A value that version 0.2.0 has stored ends here.
        let Ok(number) = fields.u8() else { return Ok((entry, &[])) };
        let state = LockState::ALL.into_iter().find(|state| *state as u8 == number);
        entry.state = state.ok_or(DecodeError::BadField("state"))?;
        entry.holder ^= entry.state.holder_mask();
        if entry.state != LockState::Free {
            entry.name = take_text(&mut fields, LOCK_NAME_BYTES)?;
            entry.acquired_millis = fields.varint()?;
            entry.lease = Duration::from_millis(fields.varint_u32()?.into());
            for _ in 0..usize::from(fields.u8()?).min(WAITERS) {
                entry.waiters.push(Waiter { caller: fields.u64()?, rank: fields.varint()? });
            }
        }
        Ok((entry, fields.rest()))
    }
}

impl TaskEntry {
    pub(crate) fn encode(&self) -> Arc<[u8]> {
        let (mut out, record) = (head(TASK, self.holder, self.token), &self.record);
        out.put_prefixed(record.name.as_bytes());
        out.put_varint(self.reserved.map_or(0, |attempt| attempt.number.into()));
        if let Some(attempt) = self.reserved {
            out.put_varint(attempt.scheduled);
            out.put(&[attempt.is_extra.into()]);
        }
        out.put_varint(record.last_run.as_ref().map_or(0, |run| run.attempt.into()));
        if let Some(run) = &record.last_run {
            out.put(&[run.outcome.number()]);
            out.put_varint(run.scheduled_millis);
            out.put_varint(run.started_millis);
            out.put_varint(run.duration_millis.map_or(0, |millis| millis.saturating_add(1)));
            out.put_prefixed(run.member.as_bytes());
            out.put_prefixed(run.host.as_bytes());
        }
        let times =
            [record.last_success_millis, record.last_failure_millis, record.last_missed_millis];
        times.into_iter().for_each(|time| out.put_varint(time.unwrap_or(0)));
        out.put_varint(record.missed.into());
        out.put_varint(self.undecided.latest);
        out.put(&[self.undecided.gaps.len() as u8]);
        put_gaps(&mut out, &self.undecided.gaps);
        out.put(&[self.is_overdue.into()]);
        // The fields have no tags, so the waiting occurrences need this one before them.
        if self.unconfirmed.is_some() || !self.waiting.is_empty() {
            out.put(&self.unconfirmed.unwrap_or(0).to_le_bytes());
        }
        // The longest names and many gaps leave no space for all of them.
        for scheduled in &self.waiting {
            let length = out.len();
            out.put_varint(*scheduled);
            if out.len() + SPAN_BYTES > VALUE_BYTES {
                out.truncate(length);
                break;
            }
        }
        out.into()
    }

    pub(crate) fn decode(value: &[u8]) -> Result<Self, DecodeError> {
        Self::take(value).map(|(entry, _)| entry)
    }

    /// Returns the entry, and the bytes that follow it.
    fn take(value: &[u8]) -> Result<(Self, &[u8]), DecodeError> {
        let Some((holder, token, mut fields)) = take_head(TASK, value)? else {
            return Ok(Default::default());
        };
        let name = take_text(&mut fields, limits::TASK_NAME_BYTES)?;
        let reserved = match fields.varint_u32()? {
            0 => None,
            number => {
                Some(Attempt { number, scheduled: fields.varint()?, is_extra: fields.u8()? == 1 })
            }
        };
        let last_run = take_run(&mut fields)?;
        let mut time = || fields.varint().map(|time| Some(time).filter(|time| *time != 0));
        let record = TaskRecord {
            name,
            last_run,
            last_success_millis: time()?,
            last_failure_millis: time()?,
            last_missed_millis: time()?,
            missed: fields.varint_u32()?,
        };
        let undecided = Undecided { latest: fields.varint()?, gaps: take_gaps(&mut fields)? };
        // The remaining fields are optional, so the end of the value is no error.
        let (is_overdue, unconfirmed) = (fields.u8() == Ok(1), fields.u64().ok());
        let mut rest = fields.rest();
        let times = std::iter::from_fn(|| unconfirmed.and_then(|_| take_whole_varint(&mut rest)));
        let waiting = times.take(WAITING_OCCURRENCES).collect();
        let unconfirmed = unconfirmed.filter(|caller| *caller != 0);
        let entry =
            Self { holder, token, reserved, undecided, record, is_overdue, unconfirmed, waiting };
        Ok((entry, rest))
    }
}

pub(crate) fn head(kind: u8, holder: u64, token: u64) -> Vec<u8> {
    let mut out = vec![kind];
    out.put(&holder.to_le_bytes());
    out.put_varint(token);
    out
}

/// Returns the holder, the token and the other fields, or `None` for the empty value.
pub(crate) fn take_head(
    kind: u8,
    value: &[u8],
) -> Result<Option<(u64, u64, Reader<'_>)>, DecodeError> {
    let Some((found, rest)) = value.split_first() else { return Ok(None) };
    if *found != kind {
        return Err(DecodeError::UnknownKind(*found));
    }
    let mut fields = Reader::new(rest);
    Ok(Some((fields.u64()?, fields.varint()?, fields)))
}

pub(crate) fn take_text(
    fields: &mut Reader<'_>,
    most_bytes: usize,
) -> Result<Arc<str>, DecodeError> {
    let text = std::str::from_utf8(fields.prefixed()?).ok().filter(|text| text.len() <= most_bytes);
    text.map(Arc::from).ok_or(DecodeError::BadField("text"))
}

/// Removes a varint from the front. Removes nothing if it is incomplete.
fn take_whole_varint(bytes: &mut &[u8]) -> Option<u64> {
    let mut fields = Reader::new(bytes);
    let number = fields.varint().ok()?;
    *bytes = fields.rest();
    Some(number)
}

fn take_run(fields: &mut Reader<'_>) -> Result<Option<RunRecord>, DecodeError> {
    let attempt = fields.varint_u32()?;
    if attempt == 0 {
        return Ok(None);
    }
    Ok(Some(RunRecord {
        attempt,
        outcome: RunOutcome::from_number(fields.u8()?).ok_or(DecodeError::BadField("outcome"))?,
        scheduled_millis: fields.varint()?,
        started_millis: fields.varint()?,
        duration_millis: fields.varint()?.checked_sub(1),
        member: take_text(fields, MEMBER_BYTES)?,
        host: take_text(fields, HOST_BYTES)?,
    }))
}

fn put_gaps(out: &mut impl Sink, gaps: &[(u64, u64)]) {
    let mut previous = 0;
    for (start, end) in gaps {
        let distance = start.wrapping_sub(std::mem::replace(&mut previous, *end)).cast_signed();
        // Zigzag encoding: gaps are in the order of their creation, so a distance can be negative.
        out.put_varint((distance << 1 ^ distance >> 63).cast_unsigned());
        out.put_varint(end - start);
    }
}

pub(crate) fn gaps_bytes(gaps: &[(u64, u64)]) -> usize {
    let mut bytes = 0;
    put_gaps(&mut bytes, gaps);
    bytes
}

fn take_gaps(fields: &mut Reader<'_>) -> Result<Vec<(u64, u64)>, DecodeError> {
    let count = usize::from(fields.u8()?);
    if count > GAPS {
        return Err(DecodeError::Oversized);
    }
    let mut end = 0_u64;
    let gap = |_| {
        let zigzag = fields.varint()?;
        let start = end.wrapping_add(zigzag >> 1 ^ (zigzag & 1).wrapping_neg());
        end = start.checked_add(fields.varint()?).ok_or(DecodeError::BadField("gap"))?;
        Ok((start, end))
    };
    (0..count).map(gap).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::coordination::tasks::undecided::GAPS_BYTES;

    /// The year 2109.
    const LATE: u64 = (1 << 42) - 1;

    fn largest() -> TaskEntry {
        let text = |bytes: usize| Arc::from("x".repeat(bytes));
        let run = RunRecord {
            outcome: RunOutcome::Failed,
            scheduled_millis: LATE,
            started_millis: LATE,
            duration_millis: Some(LATE - 1),
            attempt: limits::TASK_RETRIES + 1,
            member: text(MEMBER_BYTES),
            host: text(HOST_BYTES),
        };
        let record = TaskRecord {
            name: text(limits::TASK_NAME_BYTES),
            last_run: Some(run),
            last_success_millis: Some(LATE),
            last_failure_millis: Some(LATE),
            last_missed_millis: Some(LATE),
            missed: u32::MAX,
        };
        TaskEntry {
            holder: u64::MAX,
            token: 1 << 53,
            reserved: Some(Attempt { scheduled: LATE, number: 101, is_extra: true }),
            undecided: Undecided { latest: LATE, gaps: vec![(900, 1000), (5, 70)] },
            record,
            is_overdue: true,
            unconfirmed: Some(u64::MAX),
            waiting: Vec::new(),
        }
    }

    #[test]
    fn the_largest_entry_is_within_the_limit_and_a_part_of_it_is_rejected() {
        let (entry, value) = (largest(), largest().encode());
        let without_gaps = value.len() - gaps_bytes(&entry.undecided.gaps);
        assert!(without_gaps + GAPS_BYTES + SPAN_BYTES <= VALUE_BYTES);
        assert_eq!(TaskEntry::decode(&value), Ok(entry));
        let released_length = value.len() - 9;
        assert!(TaskEntry::decode(&value[..released_length]).is_ok());
        assert!((1..released_length).all(|end| TaskEntry::decode(&value[..end]).is_err()));
    }

    #[test]
    fn waiting_occurrences_follow_the_released_fields_as_far_as_they_fit() {
        let plain = TaskEntry { unconfirmed: None, ..largest() };
        let mut entry = plain.clone();
        assert!(entry.set_waiting(LATE, true) && entry.set_waiting(5, true));
        assert!(entry.encode().starts_with(&[&*plain.encode(), &[0; 8], &[5]].concat()));
        assert_eq!(TaskEntry::decode(&entry.encode()).as_ref(), Ok(&entry));

        entry.undecided.gaps = (1..=8).map(|gap| (gap << 33, (gap << 33) + (1 << 30))).collect();
        assert_eq!(gaps_bytes(&entry.undecided.gaps), GAPS_BYTES);
        assert!(!entry.set_waiting(LATE - 1, true), "a write would change nothing");
        assert!(entry.encode().len() <= VALUE_BYTES);
        assert_eq!(TaskEntry::decode(&entry.encode()).map(|read| read.waiting), Ok(vec![5]));
    }

    #[test]
    fn a_lock_begins_with_the_bytes_of_version_0_2_0_and_is_no_task() {
        let entry = LockEntry { holder: 7, token: 300, member: "a".into(), ..LockEntry::default() };
        let value = [1, 7, 0, 0, 0, 0, 0, 0, 0, 172, 2, 1, b'a'];
        assert!(entry.encode().starts_with(&value));
        assert_eq!(LockEntry::decode(&value), Ok(entry));
        assert!(TaskEntry::decode(&value).is_err());
    }

    #[test]
    fn the_largest_lock_is_within_the_limit() {
        let entry = LockEntry {
            holder: 7,
            token: u64::MAX,
            member: "x".repeat(MEMBER_BYTES).into(),
            state: LockState::Revoked,
            name: "x".repeat(LOCK_NAME_BYTES).into(),
            acquired_millis: u64::MAX,
            lease: *limits::OWN_LEASE_RANGE.end(),
            waiters: vec![Waiter { caller: 8, rank: u64::MAX }; WAITERS],
        };
        let value = entry.encode();
        assert!(value.len() + SPAN_BYTES <= VALUE_BYTES && holder_of(&value) != Some(7));
        assert_eq!(LockEntry::decode(&value), Ok(entry));
    }

    proptest! {
        #[test]
        fn a_damaged_entry_is_rejected_or_can_be_changed(at in 0..250_usize, byte: u8, time: u64) {
            let mut value = largest().encode().to_vec();
            let at = value.len() - 1 - at;
            value[at] = byte;
            if let Ok(mut entry) = TaskEntry::decode(&value) {
                entry.undecided.remove(time);
                prop_assert_eq!(TaskEntry::decode(&entry.encode()), Ok(entry));
            }
        }
    }
}
