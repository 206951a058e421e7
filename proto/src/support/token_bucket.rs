//! Rate limits.

use std::time::Duration;

use crate::time::Time;

/// Lets a warning pass once a minute.
#[derive(Default)]
pub(crate) struct WarningLimit {
    next: Time,
}

impl WarningLimit {
    const INTERVAL: Duration = Duration::from_secs(60);

    /// Returns whether the warning is due. The caller then logs it.
    pub(crate) fn take(&mut self, now: Time) -> bool {
        let is_due = now >= self.next;
        if is_due {
            self.next = now + Self::INTERVAL;
        }
        is_due
    }
}

/// The bucket counts millionths of a token, so that each microsecond adds a whole number.
const UNITS_PER_TOKEN: u64 = 1_000_000;

/// A token bucket: `per_second` tokens are added each second, up to `burst`.
pub(crate) struct TokenBucket {
    units: u64,
    max_units: u64,
    per_second: u64,
    refilled_at: Time,
}

impl TokenBucket {
    pub(crate) const fn new(now: Time, per_second: u32, burst: u32) -> Self {
        let max_units = burst as u64 * UNITS_PER_TOKEN;
        Self { units: max_units, max_units, per_second: per_second as u64, refilled_at: now }
    }

    /// Takes one token. Returns `false` if there is none.
    pub(crate) fn take(&mut self, now: Time) -> bool {
        self.take_above(now, 0)
    }

    /// Takes one token if at least `left` tokens remain afterwards.
    pub(crate) fn take_above(&mut self, now: Time, left: u32) -> bool {
        let micros = now.0.saturating_sub(self.refilled_at.0);
        self.refilled_at = now;
        self.units =
            self.units.saturating_add(micros.saturating_mul(self.per_second)).min(self.max_units);
        let has_token = self.units >= (u64::from(left) + 1) * UNITS_PER_TOKEN;
        if has_token {
            self.units -= UNITS_PER_TOKEN;
        }
        has_token
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    #[test]
    fn reserved_tokens_stay_in_the_bucket() {
        let mut bucket = TokenBucket::new(Time::ZERO, 2, 10);
        assert_eq!((0..20).filter(|_| bucket.take_above(Time::ZERO, 4)).count(), 6);
        assert_eq!((0..20).filter(|_| bucket.take(Time::ZERO)).count(), 4);
        let later = Time::ZERO + Duration::from_secs(1);
        assert!(!bucket.take_above(later, 4));
        assert_eq!((0..20).filter(|_| bucket.take(later)).count(), 2);
    }
}
