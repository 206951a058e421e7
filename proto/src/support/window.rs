//! Detection of duplicates by sequence number: a bounded window below the highest number of a
//! sender. Numbers wrap around and are compared as in RFC 1982.

use crate::limits::NUMBER_WINDOW;

const WORDS: usize = (NUMBER_WINDOW / 64) as usize;

/// State of a number.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Seen {
    /// The number is new.
    New,
    /// The number has been received before.
    Before,
    /// The number is below the window, so nobody knows whether it was received. It is not
    /// delivered, because a payload must be delivered at most once. It is not confirmed either,
    /// because it may never have been delivered.
    Forgotten,
}

/// The numbers received from one sender.
#[derive(Clone, Debug)]
pub(crate) struct Window {
    newest: Option<u32>,
    seen: [u64; WORDS],
}

impl Window {
    pub(crate) const fn new() -> Self {
        Self { newest: None, seen: [0; WORDS] }
    }

    /// Marks a number as received and returns its state before.
    pub(crate) fn take(&mut self, number: u32) -> Seen {
        let newest = *self.newest.get_or_insert(number);
        if is_newer(number, newest) {
            // The bits form a ring. Those that the window advances over still belong to old
            // numbers.
            for passed in 0..number.wrapping_sub(newest).min(NUMBER_WINDOW) {
                self.set(number.wrapping_sub(passed), false);
            }
            self.newest = Some(number);
        } else if newest.wrapping_sub(number) >= NUMBER_WINDOW {
            return Seen::Forgotten;
        }
        if self.set(number, true) { Seen::Before } else { Seen::New }
    }

    /// Whether [`take`](Self::take) would return anything but [`Seen::New`].
    pub(crate) fn has(&self, number: u32) -> bool {
        let Some(newest) = self.newest.filter(|newest| !is_newer(number, *newest)) else {
            return false;
        };
        let place = (number % NUMBER_WINDOW) as usize;
        let word = self.seen[place / 64];
        newest.wrapping_sub(number) >= NUMBER_WINDOW || word & (1 << (place % 64)) != 0
    }

    /// Sets the bit of a number and returns its old value.
    fn set(&mut self, number: u32, to: bool) -> bool {
        let place = (number % NUMBER_WINDOW) as usize;
        let word = &mut self.seen[place / 64];
        let bit = 1 << (place % 64);
        let before = *word & bit != 0;
        *word = if to { *word | bit } else { *word & !bit };
        before
    }
}

/// Whether `number` follows `other`: it is ahead by less than half of the range.
pub(crate) const fn is_newer(number: u32, other: u32) -> bool {
    number.wrapping_sub(other).cast_signed() > 0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_number_is_new_once_in_any_order() {
        let mut window = Window::new();
        for number in [5, 3, 9, 4, 1000] {
            assert!(!window.has(number), "{number}");
            assert_eq!(window.take(number), Seen::New, "{number}");
            assert!(window.has(number), "{number}");
            assert_eq!(window.take(number), Seen::Before, "{number} again");
        }
    }

    #[test]
    fn a_number_below_the_window_is_forgotten() {
        let mut window = Window::new();
        assert_eq!(window.take(0), Seen::New);
        assert_eq!(window.take(NUMBER_WINDOW + 5), Seen::New);
        assert!(window.has(0));
        assert_eq!(window.take(0), Seen::Forgotten);
        assert_eq!(window.take(5), Seen::Forgotten);
        assert_eq!(window.take(6), Seen::New);
    }

    #[test]
    fn a_jump_beyond_the_window_clears_it() {
        let mut window = Window::new();
        for number in 0..NUMBER_WINDOW {
            assert_eq!(window.take(number), Seen::New);
        }
        let far = 1_000_000;
        assert_eq!(window.take(far), Seen::New);
        for number in far - NUMBER_WINDOW + 1..far {
            assert_eq!(window.take(number), Seen::New, "{number}");
        }
    }

    #[test]
    fn numbers_wrap_around() {
        let mut window = Window::new();
        for number in [u32::MAX - 1, u32::MAX, 0, 5000] {
            assert!(!window.has(number), "{number}");
            assert_eq!(window.take(number), Seen::New, "{number}");
            assert_eq!(window.take(number), Seen::Before, "{number} again");
        }
        assert_eq!(window.take(u32::MAX), Seen::Forgotten);
        assert_eq!(window.take(4999), Seen::New);
    }
}
