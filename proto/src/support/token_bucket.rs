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

/// A token bucket: `per_second` tokens are added each second, up to `burst`.
pub(crate) struct TokenBucket {
    tokens: u64,
    most: u64,
    per_second: u64,
    filled: Time,
}

impl TokenBucket {
    pub(crate) const fn new(now: Time, per_second: u32, burst: u32) -> Self {
        let most = burst as u64 * 1_000_000;
        Self { tokens: most, most, per_second: per_second as u64, filled: now }
    }

    /// Takes one token. Returns `false` if there is none.
    pub(crate) fn take(&mut self, now: Time) -> bool {
        self.take_above(now, 0)
    }

    /// Takes one token if at least `left` tokens remain afterwards.
    pub(crate) fn take_above(&mut self, now: Time, left: u32) -> bool {
        let micros = now.0.saturating_sub(self.filled.0);
        self.filled = now;
        self.tokens =
            self.tokens.saturating_add(micros.saturating_mul(self.per_second)).min(self.most);
        let has = self.tokens >= (u64::from(left) + 1) * 1_000_000;
        if has {
            self.tokens -= 1_000_000;
        }
        has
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
