//! The rule for batching: frames accumulate only until the engine thread gets to them. None waits for a timer.
//!
//! The application's thread writes a single message, request or response itself, which saves a wake-up. In a burst, that
//! would cost a system call for each frame, so the engine thread writes all that have accumulated.

use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::time::Duration;

use seafoam_proto::Time;

/// Two sends within this time are a burst, unless something was received between them. It is the time of several writes.
const GAP: Duration = Duration::from_micros(100);
/// Time for which a burst outlasts such a pair of sends, because the woken threads often preempt the sender.
const AFTERMATH: Duration = Duration::from_millis(1);
/// Maximum number of members to which the application's thread writes in one call.
pub(super) const DIRECT_WRITES: usize = 4;

/// Detects bursts. A race between threads changes only which thread writes.
#[derive(Default)]
pub(crate) struct Batching {
    /// The time until which another send would begin a burst, in microseconds.
    recent_until: AtomicU64,
    burst_until: AtomicU64,
    has_received: AtomicBool,
}

impl Batching {
    /// Notes an event or a result to which the application may respond. The acknowledgement of a post is neither: in
    /// a burst to many members, one can follow each direct write.
    pub(crate) fn note_received(&self) {
        self.has_received.store(true, Relaxed);
    }

    /// Notes that the application sends something. A burst begins if it has sent within [`GAP`] and
    /// received nothing since.
    pub(super) fn note_send(&self, now: Time) {
        if now.0 < self.recent_until.load(Relaxed) && !self.has_received.load(Relaxed) {
            self.burst_until.store((now + AFTERMATH).0, Relaxed);
        }
        self.has_received.store(false, Relaxed);
        self.begin_gap(now);
    }

    /// Restarts the [`GAP`]. Call this after the application's thread has written, so that the time
    /// of the write does not count as a pause between sends.
    pub(super) fn begin_gap(&self, now: Time) {
        self.recent_until.store((now + GAP).0, Relaxed);
    }

    pub(super) fn is_burst(&self, now: Time) -> bool {
        now.0 < self.burst_until.load(Relaxed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_batched(batching: &Batching, micros: u64) -> bool {
        batching.note_send(Time(micros));
        batching.is_burst(Time(micros))
    }

    #[test]
    fn a_steady_stream_does_not_prolong_a_burst() {
        let batching = Batching::default();
        assert_eq!([0, 100, 110].map(|micros| is_batched(&batching, micros)), [false, false, true]);
        let stream = (210..5000).step_by(100).filter(|micros| is_batched(&batching, *micros));
        assert_eq!(stream.max(), Some(1010));
    }

    #[test]
    fn a_dialogue_is_no_burst() {
        let batching = Batching::default();
        for micros in 0..5 {
            assert!(!is_batched(&batching, micros));
            batching.note_received();
        }
    }

    #[test]
    fn a_slow_write_does_not_hide_a_burst() {
        let batching = Batching::default();
        assert!(!is_batched(&batching, 0));
        batching.begin_gap(Time(5000));
        assert!(is_batched(&batching, 5001));
    }
}
