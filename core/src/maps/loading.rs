//! How long the start of an application waits for its copy of a map.

use std::time::{Duration, Instant};

use crate::{Error, ErrorCode};

/// Interval between two checks of the copy's state.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// Maximum time that a start waits for a map that is unavailable.
const IDLE: Duration = Duration::from_secs(2);
/// Maximum time that any call waits for a copy.
const LONGEST_LOAD: Duration = Duration::from_secs(30);

#[derive(Clone, Copy, Default)]
pub(super) struct CopyState {
    /// Whether the map is available, but this process has no complete copy yet.
    pub(super) is_loading: bool,
    /// Whether a running process may have the map.
    pub(super) may_be_held: bool,
}

/// One wait for a copy.
pub(super) struct Loading {
    active_at: Instant,
    deadline: Instant,
    awaits_replicas: bool,
}

impl Loading {
    /// The idle time counts from `opened_at`, so that the waits for several maps overlap.
    pub(super) fn new(opened_at: Instant, now: Instant, awaits_replicas: bool) -> Self {
        Self { active_at: opened_at, deadline: now + LONGEST_LOAD, awaits_replicas }
    }

    /// Returns whether to keep waiting for a map that is not ready.
    pub(super) fn continues(&mut self, now: Instant, state: CopyState) -> bool {
        if state.is_loading {
            self.active_at = now;
        }
        let is_awaited = self.awaits_replicas && state.may_be_held;
        now < self.deadline && (is_awaited || now < self.active_at + IDLE)
    }
}

/// Returns whether to retry a scan. The copy of a new process can take longer than the timeout of one call.
pub(super) fn retries_scan(error: &Error, waited: Duration, state: CopyState) -> bool {
    error.code() == ErrorCode::Timeout && waited < LONGEST_LOAD && state.is_loading
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the second after the opening in which a wait ends that began in the second `begin`.
    fn end(begin: u64, awaits_replicas: bool, state: impl Fn(u64) -> CopyState) -> Option<u64> {
        let opened_at = Instant::now();
        let at = |second| opened_at + Duration::from_secs(second);
        let mut loading = Loading::new(opened_at, at(begin), awaits_replicas);
        (begin..100).find(|&second| !loading.continues(at(second), state(second)))
    }

    #[test]
    fn a_start_waits_only_for_a_copy_that_is_being_loaded() {
        let loads_until =
            |last| move |second| CopyState { is_loading: second <= last, may_be_held: true };
        assert_eq!([0, 10, 99].map(|last| end(0, false, loads_until(last))), [2, 12, 30].map(Some));
    }

    #[test]
    fn a_scan_outlasts_its_timeout_only_while_the_copy_loads() {
        let (late, loading) =
            (Error::timeout("late"), CopyState { is_loading: true, may_be_held: true });
        assert!(retries_scan(&late, IDLE, loading));
        assert!(!retries_scan(&late, IDLE, CopyState { is_loading: false, ..loading }));
        assert!(!retries_scan(&late, LONGEST_LOAD, loading));
        assert!(!retries_scan(&Error::busy("full"), IDLE, loading));
    }

    #[test]
    fn the_idle_time_counts_from_the_opening() {
        assert_eq!(end(5, false, |_| CopyState::default()), Some(5));
    }

    #[test]
    fn a_start_can_wait_while_another_process_may_have_the_map() {
        let held_until =
            |last| move |second| CopyState { is_loading: false, may_be_held: second <= last };
        assert_eq!([0, 10, 99].map(|last| end(0, true, held_until(last))), [2, 11, 30].map(Some));
    }
}
