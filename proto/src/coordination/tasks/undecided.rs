//! The scheduled times of a task that were neither run nor recorded as missed.
//!
//! A single high-water mark would skip occurrences that arrive out of order, and one host with a fast
//! clock would block the task until the other clocks catch up. So the gaps between decided times stay open.
//! Closing a gap never causes a second run, and a few of them are enough: the two longest, which span
//! the error of a wrong clock, and otherwise the newest, with a preference for those that are longer than usual.

use std::cmp::Reverse;

use super::encoding::gaps_bytes;

/// Maximum number of gaps.
pub(crate) const GAPS: usize = 16;
/// Maximum size of the encoded gaps. Any five fit, and usually all.
pub(crate) const GAPS_BYTES: usize = 80;
/// Number of gaps that stay because of their length.
const LONGEST: usize = 2;
/// Number of gaps of about the shortest length that stay. In a regular schedule, they contain no occurrence.
const SHORT: usize = 8;

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Undecided {
    /// The latest decided time. All later ones are undecided.
    pub(crate) latest: u64,
    /// Open intervals of undecided times, in the order in which they were created.
    pub(crate) gaps: Vec<(u64, u64)>,
}

impl Undecided {
    pub(crate) fn contains(&self, time: u64) -> bool {
        time > self.latest || self.gap_of(time).is_some()
    }

    fn gap_of(&self, time: u64) -> Option<usize> {
        self.gaps.iter().position(|(start, end)| *start < time && time < *end)
    }

    /// Marks a time as decided.
    pub(crate) fn remove(&mut self, time: u64) {
        if time > self.latest {
            self.gaps.push((std::mem::replace(&mut self.latest, time), time));
        } else if let Some(index) = self.gap_of(time) {
            let (start, end) = self.gaps.remove(index);
            self.gaps.extend([(start, time), (time, end)]);
        }
        self.close_excess_gaps();
    }

    /// Marks the times as decided that `other` has decided.
    pub(crate) fn intersect(&mut self, other: &Self) {
        let open = |side: &Self| [&side.gaps[..], &[(side.latest, u64::MAX)]].concat();
        let (own, others) = (open(self), open(other));
        let common = own.iter().flat_map(|(start, end)| {
            others.iter().map(move |other| (other.0.max(*start), other.1.min(*end)))
        });
        self.gaps = common.filter(|(start, end)| start < end && *end < u64::MAX).collect();
        self.latest = self.latest.max(other.latest);
        self.close_excess_gaps();
    }

    fn close_excess_gaps(&mut self) {
        self.gaps.retain(|(start, end)| end - start > 1);
        while self.gaps.len() > GAPS || gaps_bytes(&self.gaps) > GAPS_BYTES {
            let Some(index) = self.least_useful() else { break };
            self.gaps.remove(index);
        }
    }

    /// Returns the index of the gap to close next.
    fn least_useful(&self) -> Option<usize> {
        let length = |index: &usize| self.gaps[*index].1 - self.gaps[*index].0;
        let mut by_length: Vec<usize> = (0..self.gaps.len()).collect();
        by_length.sort_by_key(|index| Reverse(length(index)));
        let closable = by_length.get(LONGEST..)?;
        let shortest = length(by_length.last()?);
        let short = closable.iter().filter(|index| length(index) - shortest <= shortest / 2);
        // The lowest index is the oldest gap.
        let oldest =
            if short.clone().count() > SHORT { short.min() } else { closable.iter().min() };
        oldest.copied()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const NOW: u64 = 1_800_000_000_000;
    const MINUTE: u64 = 60_000;
    const YEAR: u64 = 365 * 24 * 60 * MINUTE;

    fn decide(undecided: &mut Undecided, time: u64) {
        assert!(undecided.contains(time), "{time} in {undecided:?}");
        undecided.remove(time);
    }

    #[test]
    fn an_occurrence_can_be_overtaken_by_ten_later_ones() {
        for period in [1000, MINUTE, 24 * 60 * MINUTE] {
            let mut undecided = Undecided::default();
            (0..100)
                .filter(|number| *number != 89)
                .for_each(|number| decide(&mut undecided, NOW + number * period));
            decide(&mut undecided, NOW + 89 * period);
        }
    }

    #[test]
    fn occurrences_that_a_regular_schedule_has_left_out_stay_undecided() {
        let (mut undecided, left_out) = (Undecided::default(), [100, 101, 200, 300, 400]);
        let times = (0..1000).filter(|number| !left_out.contains(number)).chain(left_out);
        times.for_each(|number| decide(&mut undecided, NOW + number * MINUTE));
    }

    #[test]
    fn a_host_whose_clock_is_ahead_blocks_no_occurrence_of_the_others() {
        for ahead in [5 * MINUTE + 1, YEAR] {
            let mut undecided = Undecided::default();
            for time in (0..1000).map(|number| NOW + number * MINUTE) {
                decide(&mut undecided, time);
                decide(&mut undecided, time + ahead + 1000 * MINUTE);
            }
        }
    }

    #[test]
    fn a_task_continues_after_the_only_clock_was_corrected() {
        let mut undecided = Undecided::default();
        let times =
            (0..300).map(|number| NOW + number * MINUTE + if number / 100 == 1 { YEAR } else { 0 });
        times.for_each(|time| decide(&mut undecided, time));
    }

    proptest! {
        #[test]
        fn a_decided_time_never_returns(times in prop::collection::vec((0..3_u64, 1..200_u64), 0..200)) {
            let times: Vec<_> = times.iter().map(|(years, number)| NOW + years * YEAR + number * MINUTE).collect();
            let mut undecided = Undecided::default();
            for (index, time) in times.iter().enumerate() {
                undecided.remove(*time);
                prop_assert!(times[..=index].iter().all(|time| !undecided.contains(*time)));
                prop_assert!(gaps_bytes(&undecided.gaps) <= GAPS_BYTES);
            }
        }
    }
}
