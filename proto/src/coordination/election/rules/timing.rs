//! The durations of leases and records, derived from the maximum clock drift.

use crate::time::whole_micros;
use std::time::Duration;

/// Maximum difference between the clock rates of two machines, in parts per million.
const MAX_DRIFT_PPM: u64 = 1000;
/// Time by which a record outlasts what the drift alone demands, because reading a clock takes
/// time.
const MARGIN: Duration = Duration::from_millis(20);
/// Time between the end of leadership and the end of the lease. An application that has just read
/// `is_leader()` has this much time to act.
const GUARD: Duration = Duration::from_millis(50);

/// The durations of one configuration. They are the same on every node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Timing {
    /// Duration of a lease, from the moment at which the candidate sends Prepare, by the leader's
    /// clock.
    pub lease: Duration,
    /// Duration of a voter's record, from the receipt of Accept, by the voter's clock.
    pub record: Duration,
    /// Time for which a voter that lost its state does not respond, by its own clock.
    pub silence: Duration,
    /// Time before the end of the lease at which the leader stops leading.
    pub guard: Duration,
}

impl Timing {
    /// Returns the durations for a lease of this length. A record and a silence outlast the lease
    /// even if the leader's clock is slow and the voter's clock is fast by the maximum drift.
    #[must_use]
    pub fn of(lease: Duration) -> Self {
        let micros = whole_micros(lease);
        let stretched = micros.saturating_mul(1_000_000 + MAX_DRIFT_PPM);
        let outlasts = Duration::from_micros(stretched.div_ceil(1_000_000 - MAX_DRIFT_PPM));
        let record = outlasts + MARGIN;
        Self { lease, record, silence: record, guard: GUARD }
    }

    /// Returns the lease that has this silence in milliseconds, or one less if the silence was rounded down.
    pub(crate) fn lease_millis_of(silence: Duration) -> u32 {
        let outlasts = silence.saturating_sub(MARGIN).as_millis();
        let millis = outlasts * u128::from(1_000_000 - MAX_DRIFT_PPM)
            / u128::from(1_000_000 + MAX_DRIFT_PPM);
        u32::try_from(millis).unwrap_or(u32::MAX)
    }
}
