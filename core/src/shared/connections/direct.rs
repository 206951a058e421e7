//! Decides when the application's thread writes a frame itself.
//!
//! That saves a wake-up of the engine thread for a single message, request or response. In a burst, it would cost
//! a system call for each frame, whereas the engine thread writes all that have accumulated.

use std::time::Duration;

use seafoam_proto::Time;

/// Two writes within this time are a burst, unless something was received between them.
const BURST: Duration = Duration::from_millis(1);

#[derive(Default)]
pub(super) struct DirectWrites {
    /// The time until which another write would begin a burst.
    recent_until: Time,
    burst_until: Time,
}

impl DirectWrites {
    pub(super) const fn note_received(&mut self) {
        self.recent_until = Time::ZERO;
    }

    /// Notes that the application has something to write, and returns whether its thread does that.
    pub(super) fn admit(&mut self, now: Time) -> bool {
        if now < std::mem::replace(&mut self.recent_until, now + BURST) {
            self.burst_until = now + BURST;
        }
        self.burst_until <= now
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn single_writes_and_dialogues_are_direct_and_bursts_are_not() {
        let mut writes = DirectWrites::default();
        let admitted = [0, 1000, 1010, 1020].map(|micros| writes.admit(Time(micros)));
        assert_eq!(admitted, [true, true, false, false]);
        let responses = [1100, 2020, 2030].map(|micros| {
            writes.note_received();
            writes.admit(Time(micros))
        });
        assert_eq!(responses, [false, true, true]);
    }
}
