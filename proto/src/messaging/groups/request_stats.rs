//! The statistics of the requests that this node sends.

use std::time::Duration;

use crate::api::error::{Error, ErrorCode};
use crate::api::stats::Stats;
use crate::time::whole_micros;

/// Counts a request that has ended with an error.
pub(super) fn count_error(stats: &mut Stats, error: &Error) {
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
pub(super) fn count_response(stats: &mut Stats, latency: Duration) {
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
    for (bucket, (_, bound)) in buckets.into_iter().zip(Stats::LATENCY_BUCKETS) {
        *bucket += u64::from(latency <= bound);
    }
}
