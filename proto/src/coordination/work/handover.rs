//! The handover note: what the next leader must know to assign exclusive work immediately.
//!
//! The note lists the workers that may hold permits. Each of them reports its keys to the next leader
//! itself, so the note need not have them.
//!
//! - A leader that ends in order attaches a *handover note* to its release: the workers that may
//!   hold permits, and how long it would still have waited itself. The voters attach the note to
//!   their promises. The successor uses it if a majority knows that tenure and no later term. It
//!   then waits only until each listed worker has reported, or its permit has expired.
//! - With the store of a machine, each write of the record `leader` has a note, and new permits are
//!   [withheld](super::withheld) until it lists their holders. So even a leader that is killed leaves one.
//! - A worker that has reported to a new leader ignores late responses of the old one.
//! - A note has room for about 170 holders, counted once for each group. The successor
//!   waits for the permits of groups that do not fit.
//! - A voter that restarts with a shorter lease attaches the time until the longer permits have
//!   expired.

use std::time::Duration;

use crate::hash::score;
use crate::time::Time;

/// Maximum size of a note. It fits into an election message of the default size.
const MAX_BYTES: usize = 900;
/// Stands for the holders of a group that has too many for a note. No member has this short id, so
/// the next leader waits until all of their permits have expired.
const UNKNOWN: u32 = 0;
/// A note states each holder's time as a fraction of the longest one, with this denominator.
const PARTS: u32 = 255;
/// Sizes of term and times, of a group without its holders, and of a holder.
const HEAD_BYTES: usize = 16;
const GROUP_BYTES: usize = 9;
const HOLDER_BYTES: usize = 5;

/// The byte with which version 0.7.0 ends its notes in a store. It means nothing here.
const STORE_MARK: u8 = 1;

/// Workers by their short ids, and when their permits have certainly expired.
pub(super) type Holders = Vec<(u32, Time)>;

/// The permits that can be valid at the end of a tenure.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Note {
    /// When the permits have expired whose holders are unknown.
    pub(super) ready: Time,
    /// The holders of each group, by the [hash](name_hash) of its name.
    pub(super) groups: Vec<(u64, Holders)>,
}

/// Returns the hash under which a note lists a group or job.
pub(super) fn name_hash(name: &str) -> u64 {
    score(name.as_bytes(), "")
}

/// Returns the term of the tenure that an encoded note describes.
pub(crate) fn term_of_note(mut note: &[u8]) -> Option<u64> {
    take(&mut note).map(u64::from_le_bytes)
}

impl Note {
    /// Encodes the note of the tenure with this term. Times become durations from `now` on, rounded up.
    pub(super) fn into_bytes(mut self, now: Time, term: u64) -> Vec<u8> {
        self.shorten();
        let ends = self.groups.iter().flat_map(|(_, holders)| holders).map(|(_, until)| *until);
        let longest = millis(ends.max().unwrap_or(now).since(now));
        let mut bytes = term.to_le_bytes().to_vec();
        bytes.extend(millis(self.ready.since(now)).to_le_bytes());
        bytes.extend(longest.to_le_bytes());
        for (name, holders) in self.groups {
            bytes.extend(name.to_le_bytes());
            bytes.push(u8::try_from(holders.len()).unwrap_or(u8::MAX));
            for (id, until) in holders {
                let parts = u64::from(millis(until.since(now))) * u64::from(PARTS);
                // Rounded down, the next leader could move keys while this permit is still valid.
                let parts = parts.div_ceil(longest.max(1).into());
                bytes.extend(id.to_le_bytes());
                bytes.push(u8::try_from(parts).unwrap_or(u8::MAX));
            }
        }
        bytes
    }

    /// Omits the names of holders until the note fits, those of the largest groups first.
    fn shorten(&mut self) {
        let end = |holders: &Holders| holders.iter().map(|(_, until)| *until).max();
        self.groups.retain(|(_, holders)| !holders.is_empty());
        loop {
            let sizes =
                self.groups.iter().map(|(_, holders)| GROUP_BYTES + HOLDER_BYTES * holders.len());
            if HEAD_BYTES + sizes.sum::<usize>() <= MAX_BYTES {
                return;
            }
            let largest = self
                .groups
                .iter_mut()
                .map(|(_, holders)| holders)
                .max_by_key(|holders| holders.len());
            if let Some(holders) = largest.filter(|holders| holders.len() > 1) {
                *holders = end(holders).map(|until| (UNKNOWN, until)).into_iter().collect();
            } else {
                // Even one entry for each group is too much, so the next leader waits for all permits.
                let ends = self.groups.drain(..).filter_map(|(_, holders)| end(&holders));
                self.ready = ends.fold(self.ready, Time::max);
            }
        }
    }

    /// Decodes a note. Its durations count from `now`, which is later than the end of the tenure.
    pub(super) fn from_bytes(now: Time, mut bytes: &[u8]) -> Option<Self> {
        let duration = |bytes| Duration::from_millis(u32::from_le_bytes(bytes).into());
        // Skips the term, which `term_of_note` reads.
        take::<8>(&mut bytes)?;
        let (ready, longest) = (duration(take(&mut bytes)?), duration(take(&mut bytes)?));
        let mut note = Self { ready: now + ready, ..Self::default() };
        while !matches!(bytes, [] | [STORE_MARK]) {
            let (name, [count]) = (u64::from_le_bytes(take(&mut bytes)?), take(&mut bytes)?);
            let holders = (0..count).map(|_| {
                let (id, [parts]) = (u32::from_le_bytes(take(&mut bytes)?), take(&mut bytes)?);
                Some((id, now + longest * u32::from(parts) / PARTS + Duration::from_micros(1)))
            });
            note.groups.push((name, holders.collect::<Option<_>>()?));
        }
        Some(note)
    }
}

/// Removes `N` bytes from the front, or returns `None` if there are fewer.
fn take<const N: usize>(bytes: &mut &[u8]) -> Option<[u8; N]> {
    bytes.split_off(..N)?.try_into().ok()
}

/// Converts to milliseconds, rounded up.
fn millis(duration: Duration) -> u32 {
    u32::try_from(duration.as_micros().div_ceil(1000)).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Time = Time(1_000_000);

    fn holders(count: u32) -> Holders {
        (1..=count).map(|id| (id, NOW + Duration::from_micros(u64::from(id) * 12_345))).collect()
    }

    fn passed_on(groups: Vec<(u64, Holders)>) -> Note {
        let bytes = Note { ready: NOW + Duration::from_micros(1500), groups }.into_bytes(NOW, 7);
        assert!(bytes.len() <= MAX_BYTES);
        assert_eq!(Note::from_bytes(NOW, &bytes[..bytes.len() - 1]), None);
        Note::from_bytes(NOW, &bytes).expect("a note")
    }

    #[test]
    fn no_permit_ends_earlier_by_the_note_than_it_does() {
        let note = passed_on(vec![(1, holders(170)), (2, Vec::new())]);
        assert_eq!((note.ready, note.groups.len()), (NOW + Duration::from_millis(2), 1));
        for (read, written) in note.groups[0].1.iter().zip(holders(170)) {
            assert_eq!(read.0, written.0);
            assert!(written.1 <= read.1 && read.1.since(written.1) < Duration::from_millis(10));
        }
    }

    #[test]
    fn the_next_leader_waits_for_holders_that_do_not_fit() {
        let note = passed_on(vec![(1, holders(2)), (2, holders(1000))]);
        assert_eq!(note.groups[0].1.len(), 2);
        assert!(
            matches!(note.groups[1].1[..], [(UNKNOWN, until)] if until >= holders(1000)[999].1)
        );
        let note = passed_on((0..100).map(|name| (name, holders(1))).collect());
        assert!(note.groups.is_empty() && note.ready >= holders(1)[0].1);
    }
}
