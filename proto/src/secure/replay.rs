//! The replay window, which accepts each packet of a session once.

use std::time::Duration;

/// Number of counters in one block of a [`SessionWindow`].
const BLOCK: u64 = 64;
/// Time without a packet after which those that were overtaken are no longer expected.
const REORDERING: Duration = Duration::from_millis(250);

/// The packet counters that were received from one session. Counters below the window count as
/// received.
///
/// A sender has one counter for all receivers, so the window must span its bursts to the whole
/// cluster. Between bursts, it shrinks to the last 128 counters, which need no allocation.
#[derive(Debug)]
pub(super) struct SessionWindow {
    recent: ReplayWindow,
    /// This counter and all lower ones count as received.
    floor: u64,
    /// The received counters between `floor` and `recent`: first counter and bits of each block that
    /// has one, in order.
    blocks: Vec<(u64, u64)>,
}

impl SessionWindow {
    /// The maximum number of counters in the window, which ends at the highest one.
    const SIZE: u64 = 4096;

    /// Creates a window in which `counter` and all lower ones count as received.
    pub(super) const fn starting_at(counter: u64) -> Self {
        Self { recent: ReplayWindow::starting_at(counter), floor: counter, blocks: Vec::new() }
    }

    const fn is_below_recent(&self, counter: u64) -> bool {
        self.recent.highest.saturating_sub(counter) >= ReplayWindow::SIZE
    }

    /// Returns the index of the block of a counter, or where it would be inserted.
    fn find(&self, counter: u64) -> Result<usize, usize> {
        let first = counter - counter % BLOCK;
        match self.blocks.last() {
            Some((last, _)) if *last == first => Ok(self.blocks.len() - 1),
            Some(_) | None => self.blocks.binary_search_by_key(&first, |(first, _)| *first),
        }
    }

    /// Returns true if no packet with this counter was received.
    pub(super) fn is_new(&self, counter: u64) -> bool {
        if !self.is_below_recent(counter) {
            return self.recent.is_new(counter);
        }
        let bits = self.find(counter).ok().and_then(|index| self.blocks.get(index));
        counter > self.floor && bits.is_none_or(|(_, bits)| bits >> (counter % BLOCK) & 1 == 0)
    }

    /// Records a packet that arrived `silence` after the previous one. Returns false if the counter was
    /// received before or lies below the window.
    pub(super) fn take(&mut self, counter: u64, silence: Duration) -> bool {
        if !self.is_new(counter) {
            return false;
        }
        if self.is_below_recent(counter) {
            self.store(counter);
            return true;
        }
        let highest = self.recent.highest;
        if counter > highest {
            // The counters up to this one leave `recent`.
            let leaving = counter.saturating_sub(ReplayWindow::SIZE).min(highest);
            // After a silence, no overtaken packet is expected, so the floor rises to `recent`.
            let settled = if silence >= REORDERING { leaving } else { 0 };
            self.floor = self.floor.max(settled).max(counter.saturating_sub(Self::SIZE));
            // Received counters that stay above the floor move to `blocks`, or their packets could
            // be replayed.
            let first_leaving = self.floor.max(highest.saturating_sub(ReplayWindow::SIZE)) + 1;
            for old in first_leaving..=leaving {
                if !self.recent.is_new(old) {
                    self.store(old);
                }
            }
        }
        self.recent.take(counter)
    }

    /// Adds a counter above the floor to `blocks`.
    fn store(&mut self, counter: u64) {
        let bit = 1 << (counter % BLOCK);
        match self.find(counter) {
            Ok(index) => {
                if let Some((_, bits)) = self.blocks.get_mut(index) {
                    *bits |= bit;
                }
            }
            Err(index) => {
                // These blocks are below the floor, and therefore before `index`.
                let old =
                    self.blocks.partition_point(|(first, _)| first | (BLOCK - 1) <= self.floor);
                self.blocks.drain(..old);
                self.blocks.reserve_exact(1);
                self.blocks.insert(index - old, (counter - counter % BLOCK, bit));
            }
        }
    }

    /// Returns the counter with these low 24 bits that is nearest to the highest received one.
    pub(super) fn expand(&self, low: u32) -> u64 {
        self.recent.expand(low)
    }
}

/// A replay window of 128 counters with a fixed size. The engine's sessions widen it during bursts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplayWindow {
    highest: u64,
    /// Bit i is set if `highest - i` was received.
    received: u128,
}

impl ReplayWindow {
    /// The number of counters in the window, which ends at the highest one.
    pub const SIZE: u64 = 128;

    /// Creates a window in which `counter` and all lower ones count as received.
    #[must_use]
    pub const fn starting_at(counter: u64) -> Self {
        Self { highest: counter, received: u128::MAX }
    }

    /// Returns the highest counter that was received.
    #[must_use]
    pub const fn highest(&self) -> u64 {
        self.highest
    }

    /// Returns true if no packet with this counter was received.
    #[must_use]
    pub fn is_new(&self, counter: u64) -> bool {
        match self.highest.checked_sub(counter) {
            None => true,
            Some(age) => age < Self::SIZE && self.received >> age & 1 == 0,
        }
    }

    /// Records a packet. Returns false if the counter was received before or lies below the window.
    pub fn take(&mut self, counter: u64) -> bool {
        if !self.is_new(counter) {
            return false;
        }
        match counter.checked_sub(self.highest) {
            Some(step) => {
                self.received = if step < Self::SIZE { self.received << step | 1 } else { 1 };
                self.highest = counter;
            }
            None => self.received |= 1 << (self.highest - counter),
        }
        true
    }

    /// Returns the counter with these low 24 bits that is nearest to the highest received one.
    #[must_use]
    pub fn expand(&self, low: u32) -> u64 {
        const SPAN: u64 = 1 << 24;
        let low = u64::from(low) & (SPAN - 1);
        let near = self.highest - self.highest % SPAN + low;
        if near.saturating_add(SPAN / 2) < self.highest {
            near.saturating_add(SPAN)
        } else if near > self.highest.saturating_add(SPAN / 2) && near >= SPAN {
            near - SPAN
        } else {
            near
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_counter_is_accepted_once_in_any_order() {
        let mut window = ReplayWindow::starting_at(1000);
        assert!(!window.take(1000) && !window.take(999) && !window.take(1));
        for counter in [1003, 1001, 1002, 1130, 1004] {
            assert!(window.take(counter), "{counter}");
            assert!(!window.take(counter), "{counter} again");
        }
        assert!(window.take(1130 - 125), "within the window");
        assert!(!window.take(1130 - 127), "1003, at its end, was received");
    }

    #[test]
    fn counters_below_the_window_are_rejected() {
        let mut window = ReplayWindow::starting_at(0);
        assert!(window.take(500));
        assert!(!window.take(500 - ReplayWindow::SIZE));
        assert!(window.take(501 - ReplayWindow::SIZE));
        assert!(window.take(u64::MAX));
        assert!(!window.take(500));
    }

    #[test]
    fn a_session_accepts_exactly_the_new_counters_of_its_window() {
        // Dense and sparse traffic, delayed by less and by more than the window.
        for (step, delay) in [(1, 300), (3, 5000), (100, 4000), (1000, 9000)] {
            let mut window = SessionWindow::starting_at(10_000);
            let (mut received, mut highest) = (std::collections::BTreeSet::new(), 10_000);
            for number in 0..6000_u64 {
                let counter = 10_000 + number * step - number * number * 7919 % delay;
                let is_inside = counter > 10_000 && counter + SessionWindow::SIZE > highest;
                assert_eq!(
                    window.take(counter, Duration::ZERO),
                    is_inside && received.insert(counter),
                    "{counter}"
                );
                assert!(!window.take(counter, Duration::ZERO), "{counter} again");
                highest = highest.max(counter);
            }
            assert!(received.len() > 800);
            assert!(received.iter().all(|counter| !window.is_new(*counter)));
            assert!(window.blocks.capacity() <= 65, "{}", window.blocks.capacity());
            assert!(
                window.take(u64::MAX, Duration::ZERO) && !window.take(highest + 1, Duration::ZERO)
            );
        }
    }

    #[test]
    fn a_session_with_rare_packets_allocates_nothing() {
        for step in [1, 2, 50, 200, 5000] {
            let mut window = SessionWindow::starting_at(0);
            assert!((1..1000).all(|number| window.take(number * step, REORDERING)));
            assert_eq!(window.blocks.capacity(), 0);
        }
    }

    #[test]
    fn silence_admits_no_replay_and_keeps_the_recent_counters() {
        for (step, delay) in [(1, 100), (7, 120), (7, 900), (100, 3000)] {
            let mut window = SessionWindow::starting_at(10_000);
            let (mut received, mut highest) = (std::collections::BTreeSet::new(), 10_000);
            for number in 0..6000_u64 {
                let counter = 10_000 + number * step - number * number * 7919 % delay;
                let silence = if number % 37 == 0 { REORDERING } else { Duration::ZERO };
                let is_new = counter > 10_000 && !received.contains(&counter);
                if window.take(counter, silence) {
                    assert!(is_new, "{counter} is a replay");
                    received.insert(counter);
                } else {
                    assert!(!is_new || counter + ReplayWindow::SIZE <= highest, "{counter}");
                }
                highest = highest.max(counter);
                assert!(received.iter().rev().take(50).all(|counter| !window.is_new(*counter)));
            }
            assert!(received.iter().all(|counter| !window.is_new(*counter)));
        }
    }

    #[test]
    fn low_bits_expand_to_the_nearest_counter() {
        const SPAN: u64 = 1 << 24;
        for highest in [0, 5, SPAN - 1, SPAN, 7 * SPAN + 3, 9 * SPAN - 2] {
            let window = ReplayWindow::starting_at(highest);
            let far = SPAN / 2 - 1;
            for counter in [highest.saturating_sub(127), highest, highest + 1, highest + far] {
                let low = u32::try_from(counter % SPAN).expect("24 bits");
                assert_eq!(window.expand(low), counter, "{highest}");
            }
        }
    }
}
