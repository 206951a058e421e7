//! Ping timeouts: mean plus three standard deviations of the recent ping times.
//!
//! A datacenter has a shared history of single measurements. For each member, only mean and
//! variance are stored, which saves memory in large tables.

use std::collections::VecDeque;
use std::time::Duration;

/// Number of measurements in the shared history of a datacenter, as in Smudge.
const SHARED_SAMPLES: usize = 50;
/// Number of measurements of one member that have equal weight. Each later one has a weight of 1/8,
/// so that an outlier is forgotten after about 20 measurements.
const OWN_SAMPLES: u8 = 8;
/// Number of measurements from which a member's own history is used.
const OWN_FROM: u8 = 3;

/// Recent ping times. A new one replaces the oldest.
#[derive(Clone, Debug)]
pub(crate) struct PingHistory {
    /// Always [`SHARED_SAMPLES`] of them.
    samples: VecDeque<f64>,
    /// Number of measurements, up to [`SHARED_SAMPLES`].
    measured: usize,
}

impl PingHistory {
    /// Creates the history of a datacenter. It starts with `frontload` instead of measurements.
    pub(crate) fn shared(frontload: Duration) -> Self {
        let millis = frontload.as_secs_f64() * 1000.0;
        Self { samples: VecDeque::from(vec![millis; SHARED_SAMPLES]), measured: 0 }
    }

    pub(crate) fn record(&mut self, round_trip: Duration) {
        self.samples.pop_front();
        self.samples.push_back(round_trip.as_secs_f64() * 1000.0);
        self.measured = (self.measured + 1).min(SHARED_SAMPLES);
    }

    /// Whether measurements have replaced the frontload.
    pub(crate) fn is_measured(&self) -> bool {
        self.measured >= SHARED_SAMPLES
    }

    fn mean_millis(&self) -> f64 {
        self.samples.iter().sum::<f64>() / SHARED_SAMPLES as f64
    }

    /// Mean plus three standard deviations.
    pub(crate) fn timeout_millis(&self) -> f64 {
        let mean = self.mean_millis();
        let squares: f64 = self.samples.iter().map(|sample| (sample - mean).powi(2)).sum();
        mean + 3.0 * (squares / SHARED_SAMPLES as f64).sqrt()
    }
}

/// Mean and variance of one member's ping times: unweighted for the first eight, then exponentially
/// weighted.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct PeerTimes {
    mean_millis: f32,
    variance: f32,
    count: u8,
}

impl PeerTimes {
    pub(crate) fn record(&mut self, round_trip: Duration) {
        self.count = (self.count + 1).min(OWN_SAMPLES);
        let weight = 1.0 / f32::from(self.count);
        let deviation = round_trip.as_secs_f32() * 1000.0 - self.mean_millis;
        self.mean_millis += weight * deviation;
        self.variance = (1.0 - weight) * (self.variance + weight * deviation * deviation);
    }

    /// Whether there are enough measurements to use this history.
    pub(crate) fn is_settled(self) -> bool {
        self.count >= OWN_FROM
    }

    pub(crate) fn mean_millis(self) -> f64 {
        f64::from(self.mean_millis)
    }

    /// Mean plus three standard deviations.
    pub(crate) fn timeout_millis(self) -> f64 {
        f64::from(self.mean_millis + 3.0 * self.variance.sqrt())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_history_returns_the_frontload() {
        let history = PingHistory::shared(Duration::from_millis(200));
        assert!((history.timeout_millis() - 200.0).abs() < 1e-9);
        assert!((history.mean_millis() - 200.0).abs() < 1e-9);
    }

    #[test]
    fn measurements_replace_the_frontload() {
        let mut history = PingHistory::shared(Duration::from_millis(200));
        for _ in 0..SHARED_SAMPLES {
            history.record(Duration::from_millis(10));
        }
        assert!((history.timeout_millis() - 10.0).abs() < 1e-9);
    }

    #[test]
    fn variance_increases_the_timeout() {
        let mut times = PeerTimes::default();
        times.record(Duration::from_millis(10));
        times.record(Duration::from_millis(20));
        assert!(!times.is_settled());
        times.record(Duration::from_millis(30));
        assert!(times.is_settled());
        let sigma = (200.0_f64 / 3.0).sqrt();
        assert!((times.timeout_millis() - (20.0 + 3.0 * sigma)).abs() < 1e-4);
    }

    #[test]
    fn old_measurements_lose_weight() {
        let mut times = PeerTimes::default();
        times.record(Duration::from_millis(500));
        for _ in 0..200 {
            times.record(Duration::from_millis(10));
        }
        assert!((times.timeout_millis() - 10.0).abs() < 0.2, "{times:?}");
        assert!((times.mean_millis() - 10.0).abs() < 0.01, "{times:?}");
    }

    #[test]
    fn an_empty_history_has_a_timeout_of_zero() {
        assert!(PeerTimes::default().timeout_millis().abs() < f64::EPSILON);
    }
}
