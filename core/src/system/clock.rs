//! The clock for all deadlines. It includes the time for which the system was suspended, so that a
//! lease is over when a laptop wakes up.
//!
//! It does not include the time for which a hypervisor paused a virtual machine. QEMU restores the
//! guest's clock when the machine continues (`hw/i386/kvm/clock.c`), and no clock of the guest
//! shows the pause. A leader on such a machine can believe for up to one lease that it still leads.
//! Only the term of its lease protects against this (docs/reference/work.md).

use std::time::Duration;

use seafoam_os::boot_time;
use seafoam_proto::Time;

/// Clock that starts with a cluster.
#[derive(Clone, Copy)]
pub(crate) struct Clock {
    begun: Duration,
}

impl Clock {
    pub(crate) fn start() -> Self {
        Self { begun: boot_time() }
    }

    pub(crate) fn now(self) -> Time {
        let since = boot_time().saturating_sub(self.begun);
        Time(u64::try_from(since.as_micros()).unwrap_or(u64::MAX))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use super::*;

    #[test]
    fn concurrent_readers_never_see_it_go_back() {
        let clock = Clock::start();
        std::thread::scope(|scope| {
            for _ in 0..4 {
                scope.spawn(|| {
                    let mut last = Time::ZERO;
                    for _ in 0..100_000 {
                        let now = clock.now();
                        assert!(now >= last, "{now:?} after {last:?}");
                        last = now;
                    }
                });
            }
        });
    }

    #[test]
    fn it_is_as_fast_as_the_clock_of_timers() {
        // Each reading lies between two readings of the other clock, even if this thread is paused.
        let (before, clock, after) = (Instant::now(), Clock::start(), Instant::now());
        std::thread::sleep(Duration::from_millis(30));
        let (least, by_clock, most) =
            (after.elapsed(), clock.now().since(Time::ZERO), before.elapsed());
        // NTP may adjust the clock of timers slightly.
        assert!(by_clock >= least.mul_f64(0.9), "{by_clock:?} and {least:?}");
        assert!(by_clock <= most.mul_f64(1.1), "{by_clock:?} and {most:?}");
    }
}
