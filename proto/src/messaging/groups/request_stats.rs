//! The statistics of the requests that this node sends.

use std::time::Duration;

use crate::api::error::{Error, ErrorCode};
use crate::api::stats::Stats;
use crate::time::whole_micros;

/// The outcomes of the requests in one group.
#[derive(Clone, Debug, Default)]
pub struct RequestStats {
    /// Those with a response.
    pub succeeded: u64,
    /// Those with an error. A cancelled one counts as neither.
    pub failed: u64,
    /// The total duration of the successful ones, in microseconds.
    pub micros: u64,
    /// How many of them took at most each bound of [`Stats::LATENCY_BUCKETS`].
    pub within: [u64; Stats::LATENCY_BUCKETS.len()],
}

/// Counts a request that has ended with an error.
pub(super) fn count_error(stats: &mut Stats, of_group: &mut RequestStats, error: &Error) {
    of_group.failed += 1;
    let counter = if error.code() == ErrorCode::Timeout {
        &mut stats.requests_timed_out
    } else if error.code() == ErrorCode::UnknownNode {
        &mut stats.requests_not_started
    } else if error.code() == ErrorCode::Closed {
        &mut stats.requests_cancelled
    } else {
        &mut stats.requests_failed
    };
    *counter += 1;
}

/// Counts a request that has its response after `latency`.
pub(super) fn count_response(stats: &mut Stats, of_group: &mut RequestStats, latency: Duration) {
    of_group.succeeded += 1;
    of_group.micros = of_group.micros.saturating_add(whole_micros(latency));
    stats.requests_succeeded += 1;
    stats.request_micros = stats.request_micros.saturating_add(whole_micros(latency));
    let buckets = [
        &mut stats.requests_within_1ms,
        &mut stats.requests_within_5ms,
        &mut stats.requests_within_25ms,
        &mut stats.requests_within_100ms,
        &mut stats.requests_within_500ms,
        &mut stats.requests_within_2500ms,
        &mut stats.requests_within_10s,
        &mut stats.requests_within_60s,
    ];
    let buckets = buckets.into_iter().zip(&mut of_group.within);
    for ((bucket, bucket_of_group), (_, bound)) in buckets.zip(Stats::LATENCY_BUCKETS) {
        *bucket_of_group += u64::from(latency <= bound);
        *bucket += u64::from(latency <= bound);
    }
}
