//! The calls that wait for a hold to begin or end. The engine has all rules about holds: this file passes
//! it what the application's threads do, and wakes them.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;

use super::holders::{Holders, Sign};
use crate::api::error::{Error, Result};
use crate::api::validity::Lease;
use crate::limits;
use crate::shared::pending::{Delivery, Promise, Sleepers};
use crate::system::thread_mark::{ThreadMark, ThreadOrTask};
use seafoam_proto::unstable::{EngineExt, HoldKey, RunStatus, WorkState};
use seafoam_proto::{Engine, Time};

/// What the caller of a task or lock waits for.
#[derive(Clone, Copy)]
pub(crate) enum Until {
    /// A run is offered, which gives true, or the call is over.
    Decided,
    /// The present run is no longer held.
    Lost,
    /// The end of the run is recorded.
    Ended,
    /// The new hold times of a lock are recorded, which gives true, or it is lost.
    Extended,
}

impl Until {
    fn result(self, status: &RunStatus) -> Option<Result<bool>> {
        match (self, status) {
            (Self::Decided, RunStatus::Offered) => Some(Ok(true)),
            (Self::Decided, RunStatus::Over(result)) => Some(result.clone().map(|_| false)),
            (Self::Decided, _) => None,
            (Self::Lost, _) if status.is_held() => None,
            (Self::Ended, RunStatus::Ending) | (Self::Extended, RunStatus::Extending) => None,
            (Self::Extended, _) => Some(Ok(status.is_held())),
            (Self::Lost | Self::Ended, _) => Some(Ok(true)),
        }
    }
}

/// A call that waits.
pub(crate) enum Waiter {
    /// For a tenure whose term is above `after`.
    Elected {
        after: u64,
        promise: Promise<Lease>,
    },
    /// For the end of a tenure.
    Deposed {
        term: u64,
        promise: Promise<()>,
    },
    Run {
        until: Until,
        promise: Promise<bool>,
    },
}

impl Waiter {
    const fn is_candidate(&self) -> bool {
        matches!(self, Self::Elected { .. })
    }

    fn is_abandoned(&self) -> bool {
        match self {
            Self::Elected { promise, .. } => promise.is_abandoned(),
            Self::Deposed { promise, .. } => promise.is_abandoned(),
            Self::Run { promise, .. } => promise.is_abandoned(),
        }
    }
}

/// Results that must be delivered without locks, because they run wake functions of the application.
#[derive(Default)]
pub(crate) struct Due {
    elected: Vec<(Promise<Lease>, Result<Lease>)>,
    /// These results are stored already, so that no wait times out after its tenure has ended.
    deposed: Vec<Sleepers<()>>,
    runs: Vec<(Promise<bool>, Result<bool>)>,
}

impl Due {
    /// Delivers the end of a tenure before the start of the next one.
    pub(crate) fn deliver(self) {
        self.deposed.into_iter().for_each(Sleepers::wake);
        self.elected.into_iter().for_each(|(promise, result)| promise.deliver(result));
        self.runs.into_iter().for_each(|(promise, result)| promise.deliver(result));
    }

    fn fail(&mut self, waiter: Waiter, error: Error) {
        match waiter {
            Waiter::Elected { promise, .. } => self.elected.push((promise, Err(error))),
            Waiter::Deposed { promise, .. } => self.deposed.extend(promise.store(Err(error))),
            Waiter::Run { promise, .. } => self.runs.push((promise, Err(error))),
        }
    }

    /// A closed cluster holds nothing, so a wait for the end of a hold succeeds.
    fn close(&mut self, waiter: Waiter, reason: &Error) {
        match waiter {
            Waiter::Deposed { promise, .. } => self.deposed.extend(promise.store(Ok(()))),
            Waiter::Run { until: Until::Lost | Until::Ended, promise } => {
                self.runs.push((promise, Ok(true)));
            }
            Waiter::Elected { .. } | Waiter::Run { .. } => self.fail(waiter, reason.clone()),
        }
    }
}

/// The application's side of one hold.
#[derive(Default)]
struct Users {
    waiters: Vec<Waiter>,
    /// By token.
    holders: BTreeMap<u64, Holders>,
}

impl Users {
    /// Moves the waiters that have a result to `due`.
    fn wake(&mut self, engine: &mut Engine, now: Time, key: &HoldKey, due: &mut Due) {
        let lease = engine.hold_lease(now, key);
        let status =
            if let HoldKey::Run(id) = key { Some(engine.run_status(now, *id)) } else { None };
        for waiter in mem::take(&mut self.waiters) {
            match (waiter, lease) {
                (waiter, _) if waiter.is_abandoned() => {}
                (Waiter::Elected { after, promise }, Some(lease)) if after < lease.term => {
                    self.holders.entry(lease.term).or_default().offer(promise.delivery());
                    due.elected.push((promise, Ok(lease)));
                }
                (Waiter::Deposed { term, promise }, _)
                    if lease.is_none_or(|held| held.term != term) =>
                {
                    due.deposed.extend(promise.store(Ok(())));
                }
                (Waiter::Run { until, promise }, _) => {
                    match status.as_ref().and_then(|status| until.result(status)) {
                        Some(result) => due.runs.push((promise, result)),
                        None => self.waiters.push(Waiter::Run { until, promise }),
                    }
                }
                (waiter, _) => self.waiters.push(waiter),
            }
        }
    }
}

/// Its lock is taken after that of the engine.
#[derive(Default)]
pub(crate) struct HoldCalls {
    users: BTreeMap<HoldKey, Users>,
    /// The holds whose users have done something that the engine does not know yet.
    stale: BTreeSet<HoldKey>,
    /// The threads that block in `leave`, once the node leaves.
    leave_callers: Option<Vec<ThreadMark>>,
    /// The call of `resign` that waits for the leader's work.
    resignation: Option<Delivery<()>>,
    due: Due,
    /// Reason why the cluster is closed, once it is.
    closed: Option<Error>,
}

impl HoldCalls {
    /// Exchanges changes with the engine until there are none. Returns the results of waiting calls.
    pub(super) fn settle(&mut self, engine: &mut Engine, now: Time) -> Due {
        while let Some(key) = self.stale.pop_first().or_else(|| engine.advance_holds(now)) {
            self.update(engine, now, &key);
        }
        self.resignation.take_if(|_| !is_resigning(engine, now));
        mem::take(&mut self.due)
    }

    fn update(&mut self, engine: &mut Engine, now: Time, key: &HoldKey) {
        let Some(users) = self.users.get_mut(key) else { return };
        users.wake(engine, now, key, &mut self.due);
        if !users.waiters.iter().any(Waiter::is_candidate) {
            let _infallible = engine.want_hold(now, key, false);
        }
        let mut callers = self.leave_callers.clone().unwrap_or_default();
        if *key == HoldKey::Lead && is_resigning(engine, now) {
            callers.extend(self.resignation.as_ref().and_then(Delivery::taker));
        }
        users.holders.retain(|token, holders| {
            if self.leave_callers.is_some() {
                holders.retract_offers();
            }
            engine.report_work(key, *token, holders.work(&callers));
            engine.follows_work(key, *token)
        });
        if users.waiters.is_empty() && users.holders.is_empty() {
            self.users.remove(key);
        }
    }

    pub(super) fn add(&mut self, engine: &mut Engine, now: Time, key: &HoldKey, waiter: Waiter) {
        if let Some(reason) = &self.closed {
            return self.due.close(waiter, reason);
        }
        self.mark_stale(key);
        let users = self.users.entry(key.clone()).or_default();
        // Bindings that wait in short intervals abandon a call each time.
        users.waiters.retain(|waiter| !waiter.is_abandoned());
        let most = limits::TENURE_WAITERS;
        if users.waiters.len() >= most {
            let text = format!("{most} calls wait for {key} to begin or end, which is the limit");
            return self.due.fail(waiter, Error::busy(text));
        }
        if let Waiter::Elected { after, .. } = waiter {
            if let Err(error) = engine.want_hold(now, key, true) {
                return self.due.fail(waiter, error);
            }
            // A thread that asks for the next tenure has finished its work in those that have ended.
            let held = engine.hold_lease(now, key).map(|lease| lease.term);
            let ended = users.holders.range_mut(..=after).filter(|(term, _)| Some(**term) != held);
            ended.for_each(|(_, holders)| holders.note(Sign::ThreadReturned));
        }
        users.waiters.push(waiter);
    }

    /// Returns whether [`settle`](Self::settle) has something to pass to the engine.
    pub(super) fn needs_settling(&mut self) -> bool {
        if self.has_resignation() {
            self.mark_stale(&HoldKey::Lead);
        }
        !self.stale.is_empty()
    }

    pub(crate) fn mark_stale(&mut self, key: &HoldKey) {
        self.stale.insert(key.clone());
    }

    /// Returns the parts of the application that have received a token.
    pub(crate) fn holders(&mut self, key: &HoldKey, token: u64) -> Option<&mut Holders> {
        self.users.get_mut(key)?.holders.get_mut(&token)
    }

    /// Notes what a call shows about the work under a token. Returns the state of that work.
    pub(crate) fn note(&mut self, key: &HoldKey, token: u64, sign: Sign) -> WorkState {
        let Some(holders) = self.holders(key, token) else { return WorkState::NotStarted };
        holders.note(sign);
        let work = holders.work(&[]);
        if !work.is_running() || matches!(sign, Sign::Blocks(..)) {
            self.mark_stale(key);
        }
        work
    }

    /// Notes that the calling thread has started a task, or acquired a lock.
    pub(crate) fn note_start(&mut self, key: HoldKey, token: u64) {
        self.users.entry(key).or_default().holders.insert(token, Holders::calling_thread());
    }

    pub(super) fn note_all_returned(&mut self) {
        let all = self.users.values_mut().flat_map(|users| users.holders.values_mut());
        all.for_each(|holders| *holders = Holders::default());
        self.stale.extend(self.users.keys().cloned());
    }

    /// Returns whether a thread or task takes part in a tenure that nothing watches. Tasks and locks outlast a leave.
    pub(super) fn has_unwatched_tenure(&mut self, worker: &ThreadOrTask) -> bool {
        let tenures = self.users.iter_mut().filter(|(key, _)| !matches!(key, HoldKey::Run(_)));
        tenures
            .flat_map(|(_, users)| users.holders.values_mut())
            .any(|holders| holders.runs_unwatched_on(worker))
    }

    pub(super) fn set_leave_callers(&mut self, callers: Vec<ThreadMark>) {
        self.leave_callers = Some(callers);
        self.stale.extend(self.users.keys().cloned());
    }

    pub(crate) fn set_resignation(&mut self, call: Delivery<()>) {
        self.resignation = Some(call);
    }

    /// Returns whether the driver must poll, because a thread that begins to block causes no event.
    pub(crate) const fn has_resignation(&self) -> bool {
        self.resignation.is_some()
    }

    /// Fails the calls that wait for a tenure, because this node can no longer lead.
    pub(crate) fn fail_candidates(&mut self, error: &Error) {
        for (key, users) in &mut self.users {
            for waiter in users.waiters.extract_if(.., |waiter| waiter.is_candidate()) {
                self.due.fail(waiter, error.clone());
                self.stale.insert(key.clone());
            }
        }
    }

    /// Ends all waiting calls, because the cluster has closed.
    pub(super) fn close(&mut self, reason: &Error) -> Due {
        self.closed = Some(reason.clone());
        for waiter in mem::take(&mut self.users).into_values().flat_map(|users| users.waiters) {
            self.due.close(waiter, reason);
        }
        mem::take(&mut self.due)
    }
}

fn is_resigning(engine: &Engine, now: Time) -> bool {
    engine.hold_lease(now, &HoldKey::Lead).is_none() && !engine.lead_work_may_last(now).is_zero()
}
