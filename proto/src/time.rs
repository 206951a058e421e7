//! The time of the engine. The caller passes it in, because the engine has no clock.

use std::ops::{Add, Sub};
use std::time::Duration;

/// A moment, in microseconds since an epoch that the caller chooses (the start of the cluster).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Time(pub u64);

impl Time {
    /// The epoch.
    pub const ZERO: Self = Self(0);
    /// Later than all other moments.
    pub const NEVER: Self = Self(u64::MAX);

    /// Time since `earlier`, or zero if `earlier` is later.
    #[must_use]
    pub const fn since(self, earlier: Self) -> Duration {
        Duration::from_micros(self.0.saturating_sub(earlier.0))
    }

    /// Milliseconds since the epoch.
    #[must_use]
    pub const fn millis(self) -> u64 {
        self.0 / 1000
    }
}

impl Add<Duration> for Time {
    type Output = Self;

    fn add(self, span: Duration) -> Self {
        Self(self.0.saturating_add(whole_micros(span)))
    }
}

impl Sub<Duration> for Time {
    type Output = Self;

    fn sub(self, span: Duration) -> Self {
        Self(self.0.saturating_sub(whole_micros(span)))
    }
}

/// Converts the milliseconds of a setting or a packet.
pub(crate) const fn from_millis(millis: u32) -> Duration {
    Duration::from_millis(millis as u64)
}

/// Returns the microseconds of a span, or the highest value if they do not fit.
#[inline]
pub(crate) fn whole_micros(span: Duration) -> u64 {
    u64::try_from(span.as_micros()).unwrap_or(u64::MAX)
}

/// Returns the milliseconds of a span, or the highest value if they do not fit.
pub(crate) fn whole_millis(span: Duration) -> u64 {
    u64::try_from(span.as_millis()).unwrap_or(u64::MAX)
}

/// Returns the milliseconds of a span for a field of 32 bits, in which they stop at 49 days.
pub(crate) fn short_millis(span: Duration) -> u32 {
    u32::try_from(span.as_millis()).unwrap_or(u32::MAX)
}
