//! Limits the number of connections, so that idle clients cannot lock out probes and operators.
//!
//! If all regular places are taken, a new connection replaces one that has been idle for a while.
//! Otherwise it gets a spare place for one request, which must be a probe or have the token.
//!
//! The connections count against the share of file descriptors in [`crate::runtime::slots`]. The places
//! are less than half of that share, so that clients cannot lock out the members. If others have taken
//! the share, a new connection replaces a spare one, so that probes still get a response.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use tokio::task::AbortHandle;

use crate::limits;

/// Time for which an idle connection keeps its regular place, even if others wait.
const GRACE: Duration = Duration::from_secs(3);
/// Maximum number of spare places. A new connection replaces the oldest one.
const SPARE: usize = 64;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Place {
    Regular,
    Spare,
}

/// Whether a connection has a request in progress, and the time at which that last changed.
pub(super) struct Activity(Mutex<(bool, Instant)>);

impl Activity {
    pub(super) fn new() -> Arc<Self> {
        Arc::new(Self(Mutex::new((false, Instant::now()))))
    }

    /// Marks the connection as busy until the result is dropped.
    pub(super) fn begin(self: &Arc<Self>) -> Busy {
        *self.state() = (true, Instant::now());
        Busy(Arc::clone(self))
    }

    fn state(&self) -> MutexGuard<'_, (bool, Instant)> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A request in progress.
pub(super) struct Busy(Arc<Activity>);

impl Drop for Busy {
    fn drop(&mut self) {
        *self.0.state() = (false, Instant::now());
    }
}

type Open = Vec<(Arc<Activity>, AbortHandle)>;

/// The open connections.
#[derive(Default)]
pub(super) struct Places {
    regular: Open,
    spare: Open,
}

impl Places {
    /// Returns the place for a new connection, and closes another connection if necessary.
    pub(super) fn make_room(&mut self, now: Instant, share: usize, is_share_taken: bool) -> Place {
        let (regular, spare) = if is_share_taken {
            (0, 0)
        } else {
            (limits::ADMIN_CONNECTIONS.min(share / 4), SPARE.min(share / 8))
        };
        for open in [&mut self.regular, &mut self.spare] {
            open.retain(|(_, task)| !task.is_finished());
        }
        let is_stale = |is_busy: bool, since| !is_busy && now.duration_since(since) >= GRACE;
        if self.regular.len() < regular || close_one(&mut self.regular, is_stale) {
            return Place::Regular;
        }
        if self.spare.len() >= spare {
            close_one(&mut self.spare, |_, _| true);
        }
        Place::Spare
    }

    pub(super) fn add(&mut self, place: Place, activity: Arc<Activity>, task: AbortHandle) {
        match place {
            Place::Regular => self.regular.push((activity, task)),
            Place::Spare => self.spare.push((activity, task)),
        }
    }
}

/// Closes the connection that has been idle longest, or else the one with the oldest request, if
/// `may_close` accepts its activity. Returns whether it did.
fn close_one(open: &mut Open, may_close: impl Fn(bool, Instant) -> bool) -> bool {
    let states = open.iter().map(|(activity, _)| *activity.state()).zip(0..);
    // `false < true`, so idle connections come first, and among them the oldest.
    let Some(((is_busy, since), index)) = states.min() else { return false };
    if !may_close(is_busy, since) {
        return false;
    }
    let (_, task) = open.swap_remove(index);
    task.abort();
    true
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use super::{Activity, GRACE, Place, Places, SPARE};
    use crate::limits::ADMIN_CONNECTIONS;

    #[test]
    fn only_idle_connections_lose_a_regular_place() {
        let runtime = tokio::runtime::Builder::new_current_thread().build().expect("a runtime");
        let mut places = Places::default();
        let mut connect = |now| {
            let (place, activity) = (places.make_room(now, usize::MAX, false), Activity::new());
            let busy = activity.begin();
            places.add(place, activity, runtime.spawn(std::future::pending::<()>()).abort_handle());
            (place, busy)
        };
        let start = Instant::now();
        let mut open: Vec<_> = (0..ADMIN_CONNECTIONS + 2 * SPARE).map(|_| connect(start)).collect();
        let regular = open.iter().filter(|(place, _)| *place == Place::Regular).count();
        assert_eq!(regular, ADMIN_CONNECTIONS);

        drop(open.remove(7));
        assert_eq!(connect(start).0, Place::Spare, "it has only just become idle");
        let later = Instant::now() + GRACE;
        let (place, _busy) = connect(later);
        assert_eq!((place, connect(later).0), (Place::Regular, Place::Spare));
        assert_eq!((places.regular.len(), places.spare.len()), (ADMIN_CONNECTIONS, SPARE));
    }
}
