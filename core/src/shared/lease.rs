//! This node's lease, and the calls that wait until a tenure begins or ends.

use std::time::Duration;

use super::holders::Sign;
use super::tenures::{Due, Tenures};
use crate::api::error::Error;
use crate::api::validity::{Lease, TermQuality};
use crate::pending::Promise;
use crate::sync::Mutex;
use crate::thread_mark::ThreadMark;
use seafoam_proto::Time;

/// Time for which a program still wants the lead after it stopped waiting for it. It covers the
/// pauses of a program that waits in short intervals, or that resigns after each piece of work.
const WANTED_FOR: Duration = Duration::from_secs(3);

/// The last lease that the engine reported, and the calls that wait for a tenure or for its end.
#[derive(Default)]
pub(crate) struct LeaseTracker {
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// Only a leave waits for the work of a tenure. The engine keeps the lead meanwhile.
    tenures: Tenures,
    /// Whether the node leaves. The application gets no further tenures.
    is_leaving: bool,
    /// Term of the last tenure that a waiting call received.
    delivered: u64,
    /// Last time at which the program wanted the lead: a call waited for it, or used the tenure
    /// that it had received.
    last_wanted: Option<Time>,
    /// Whether the program wants the lead, as the engine was last informed.
    wants_leadership: bool,
    /// Reason why the cluster is closed, once it is.
    closed: Option<Error>,
    /// The end of the lease under which the application was still working when the cluster closed.
    abandoned_until: Time,
}

impl State {
    /// Returns the lease if it is valid at `now`. Marks an expired lease as ended.
    fn lease(&mut self, now: Time) -> Option<Lease> {
        if self.tenures.expiry() <= now {
            self.tenures.end();
        }
        self.tenures.held().map(|held| held.lease(now))
    }

    /// Returns whether the program wants the lead, or `None` if that has not changed. Removes calls
    /// that nobody waits for any more.
    fn update_wants_leadership(&mut self, now: Time) -> Option<bool> {
        self.tenures.prune_elected();
        if self.tenures.awaits_start() || self.tenures.holds(self.delivered) {
            self.last_wanted = Some(now);
        }
        let wants = match self.is_leaving {
            // The engine transfers a lead that the application does not want.
            true => self.tenures.stopping_term().is_some(),
            false => self.last_wanted.is_some_and(|at| now.since(at) < WANTED_FOR),
        };
        (std::mem::replace(&mut self.wants_leadership, wants) != wants).then_some(wants)
    }
}

impl LeaseTracker {
    /// Stores the lease that the engine reports.
    ///
    /// Returns false if the engine renewed a lease that had already been reported as expired. A
    /// tenure that has ended must never continue, so the caller must resign.
    #[must_use]
    pub(crate) fn update(&self, lease: Option<(u64, Time, TermQuality)>) -> bool {
        let State { tenures, is_leaving, .. } = &mut *self.state.lock();
        if *is_leaving {
            if lease.map(|(term, ..)| term) != tenures.stopping_term() {
                tenures.finish_stop();
            }
            return true;
        }
        let Some((term, until, quality)) = lease.filter(|(term, ..)| !tenures.has_ended(*term))
        else {
            tenures.end();
            return lease.is_none();
        };
        if !tenures.holds(term) {
            tenures.end();
        }
        tenures.grant(term, until, quality);
        true
    }

    /// Returns the lease if it is valid at `now`.
    pub(crate) fn current(&self, now: Time) -> Option<Lease> {
        self.state.lock().lease(now)
    }

    /// Delivers the lease once this node leads in a term higher than `after`.
    pub(crate) fn wait_elected(&self, after: u64, promise: Promise<Lease>) {
        let mut state = self.state.lock();
        state.tenures.note_next_wait(after);
        let error = state.closed.clone().or_else(|| state.tenures.check_capacity(None).err());
        let Some(error) = error else { return state.tenures.wait_elected(after, promise) };
        drop(state);
        promise.deliver(Err(error));
    }

    /// Delivers once this node does not lead in `term`.
    pub(crate) fn wait_deposed(&self, term: u64, promise: Promise<()>) {
        let mut state = self.state.lock();
        if state.closed.is_some() {
            drop(state);
            return promise.deliver(Ok(()));
        }
        let Err(error) = state.tenures.check_capacity(None) else {
            return state.tenures.wait_deposed(term, promise);
        };
        drop(state);
        promise.deliver(Err(error));
    }

    /// Wakes the calls whose tenure has begun or ended. Must run without locks, because it runs
    /// wake functions of the program.
    ///
    /// Returns whether the program wants the lead, if that has changed.
    #[must_use]
    pub(crate) fn check(&self, now: Time) -> Option<bool> {
        let (mut state, mut due) = (self.state.lock(), Due::default());
        let wants = state.update_wants_leadership(now);
        if !state.tenures.has_calls() {
            return wants;
        }
        if state.lease(now).is_some()
            && let Some(term) = state.tenures.collect_elected(now, &mut due)
        {
            state.delivered = term;
        }
        state.tenures.collect_deposed(&mut due);
        drop(state);
        due.deliver();
        wants
    }

    /// Notes what a call shows about the work in a tenure, or in any tenure if `term` is `None`.
    pub(crate) fn note(&self, term: Option<u64>, sign: Sign) {
        self.state.lock().tenures.note(term, sign);
    }

    /// Ends the tenure for the application, because the node leaves.
    pub(crate) fn leave(&self, now: Time, work_timeout: Duration) {
        let mut state = self.state.lock();
        state.is_leaving = true;
        if let Some(tenure) = state.tenures.end().filter(|tenure| now < tenure.until) {
            state.tenures.await_stop(tenure, now, Duration::ZERO, work_timeout);
        }
    }

    /// Returns whether the work of the tenure that [`leave`](Self::leave) has ended may still be running.
    pub(crate) fn is_stopping(&self, now: Time, callers: &[ThreadMark]) -> bool {
        let tenures = &mut self.state.lock().tenures;
        tenures.retract_offers();
        tenures.check_stop(now, callers, None);
        tenures.stopping_term().is_some()
    }

    /// Returns whether the program wanted the lead at the last [`check`](Self::check).
    pub(crate) fn wants_leadership(&self) -> bool {
        self.state.lock().wants_leadership
    }

    /// Returns the time at which a waiting call must learn that the lease has expired.
    pub(crate) fn next_deadline(&self) -> Time {
        let tenures = &self.state.lock().tenures;
        if tenures.awaits_end() { tenures.expiry() } else { Time::NEVER }
    }

    /// Returns until when the application of a closed cluster may go on with the leader's work.
    pub(crate) fn abandoned_until(&self) -> Time {
        self.state.lock().abandoned_until
    }

    /// Fails the calls that wait for a tenure, because this node can no longer lead.
    pub(crate) fn fail_elected(&self, error: &Error) {
        let mut due = Due::default();
        self.state.lock().tenures.fail_elected(error, &mut due);
        due.deliver();
    }

    /// Ends every tenure and every waiting call, because the cluster has closed.
    pub(crate) fn fail(&self, error: &Error) {
        let (mut state, mut due) = (self.state.lock(), Due::default());
        if state.tenures.held().is_some_and(|held| held.holders.is_working(&[])) {
            state.abandoned_until = state.tenures.expiry();
        }
        state.tenures.close(error, &mut due);
        state.closed = Some(error.clone());
        drop(state);
        due.deliver();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::api::error::ErrorCode;
    use crate::limits;
    use crate::pending::{Pending, pending};

    fn lease(term: u64, until: u64) -> Option<(u64, Time, TermQuality)> {
        Some((term, Time(until), TermQuality::Durable))
    }

    fn elected(leases: &LeaseTracker, after: u64) -> Pending<Lease> {
        let (promise, pending) = pending();
        leases.wait_elected(after, promise);
        pending
    }

    fn deposed(leases: &LeaseTracker, term: u64) -> Pending<()> {
        let (promise, pending) = pending();
        leases.wait_deposed(term, promise);
        pending
    }

    fn term(pending: &Pending<Lease>) -> Option<u64> {
        pending.try_take().and_then(Result::ok).map(|lease| lease.term)
    }

    #[test]
    fn a_tenure_begins_once_and_ends_by_the_clock() {
        let leases = LeaseTracker::default();
        let (any, later) = (elected(&leases, 0), elected(&leases, 5));
        assert!(leases.update(lease(5, 100)));
        let end = deposed(&leases, 5);
        let _ = leases.check(Time(10));
        assert_eq!((term(&any), term(&later)), (Some(5), None));
        assert_eq!(leases.next_deadline(), Time(100));
        assert!(leases.update(lease(5, 200)), "renewed");
        let _ = leases.check(Time(150));
        assert_eq!(end.try_take(), None);
        let _ = leases.check(Time(200));
        assert_eq!(end.try_take(), Some(Ok(())));
        assert_eq!((term(&later), leases.next_deadline()), (None, Time::NEVER));
    }

    #[test]
    fn an_expired_lease_never_continues() {
        let leases = LeaseTracker::default();
        assert!(leases.update(lease(5, 100)));
        assert!(leases.current(Time(100)).is_none());
        assert!(!leases.update(lease(5, 300)), "it was reported as expired");
        assert!(leases.current(Time(101)).is_none());
        assert!(leases.update(lease(6, 300)));
        assert_eq!(leases.current(Time(101)).map(|lease| lease.term), Some(6));
    }

    #[test]
    fn a_higher_term_is_another_tenure() {
        let leases = LeaseTracker::default();
        assert!(leases.update(lease(5, 100)));
        let (end, next) = (deposed(&leases, 5), elected(&leases, 5));
        assert!(leases.update(lease(7, 200)));
        let _ = leases.check(Time(50));
        assert_eq!((end.try_take(), term(&next)), (Some(Ok(())), Some(7)));
        assert!(!leases.update(lease(5, 300)));
    }

    #[test]
    fn a_program_that_waits_or_leads_wants_the_lead() {
        let leases = LeaseTracker::default();
        let second = |count: u64| Time(count * 1_000_000);
        assert_eq!(leases.check(second(1)), None, "nobody waits");
        assert!(leases.update(lease(5, 10_000_000)));
        assert_eq!(leases.check(second(1)), None, "the node leads, but nobody has waited for it");
        let first = elected(&leases, 0);
        assert_eq!(leases.check(second(2)), Some(true));
        assert_eq!(term(&first), Some(5));
        assert_eq!(leases.check(second(9)), None, "the program still uses the tenure");
        assert!(leases.update(None));
        assert_eq!(leases.check(second(11)), None, "the program may wait again soon");
        assert_eq!(leases.check(second(12)), Some(false));
        let given_up = elected(&leases, 5);
        assert_eq!(leases.check(second(13)), Some(true));
        drop(given_up);
        assert_eq!(leases.check(second(16)), Some(false));
    }

    #[test]
    fn a_node_that_leaves_keeps_the_lead_until_the_work_has_stopped() {
        for is_late in [false, true] {
            let leases = LeaseTracker::default();
            assert!(leases.update(lease(5, 100)));
            let (first, end) = (elected(&leases, 0), deposed(&leases, 5));
            assert_eq!((leases.check(Time(10)), term(&first)), (Some(true), Some(5)));
            leases.leave(Time(20), Duration::from_secs(20));
            assert!(leases.update(lease(5, 30_000_000)), "the engine must not resign");
            let again = elected(&leases, 0);
            assert_eq!(leases.check(Time(9_000_000)), None, "the lead is still wanted");
            assert_eq!((end.try_take(), term(&again)), (Some(Ok(())), None));
            assert!(leases.is_stopping(Time(20_000_019), &[]));
            if !is_late {
                leases.note(Some(5), Sign::Returned);
            }
            assert!(!leases.is_stopping(Time(20_000_019 + u64::from(is_late)), &[]));
        }
    }

    #[test]
    fn closing_ends_every_tenure_and_every_wait() {
        let leases = LeaseTracker::default();
        assert!(leases.update(lease(5, 100)));
        let (end, next) = (deposed(&leases, 5), elected(&leases, 5));
        leases.fail(&Error::closed());
        assert_eq!(end.try_take(), Some(Ok(())));
        let refused =
            |pending: Pending<Lease>| pending.try_take().map(|it| it.map_err(|e| e.code()));
        assert_eq!(refused(next), Some(Err(ErrorCode::Closed)));
        assert_eq!(refused(elected(&leases, 0)), Some(Err(ErrorCode::Closed)));
        assert_eq!(deposed(&leases, 5).try_take(), Some(Ok(())));
        assert!(leases.current(Time(1)).is_none());
    }

    #[test]
    fn waiting_calls_are_limited_and_dropped_ones_do_not_count() {
        let leases = LeaseTracker::default();
        let all: Vec<_> = (0..limits::TENURE_WAITERS).map(|_| elected(&leases, 0)).collect();
        let code = |pending: Pending<()>| pending.try_take().map(|it| it.map_err(|e| e.code()));
        assert_eq!(code(deposed(&leases, 1)), Some(Err(ErrorCode::Busy)));
        drop(all);
        assert_eq!(code(deposed(&leases, 1)), None);
    }
}
