//! The calls with which a driver runs a function while this node leads or has a job.

use std::sync::Arc;
use std::time::Duration;

use super::failures::note_function;
use crate::LogLevel;
use crate::coordination::functions::{Expiry, Function, FunctionStatus};
use crate::coordination::holds::HoldKey;
use crate::coordination::work_report::FunctionEvent;
use crate::engine::Engine;
use crate::output::Notice;
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::timers::CoordinationTimer;

/// The calls for one function. [`Engine::advance_holds`] returns its key when its status may have changed.
pub struct FunctionCalls<'a> {
    engine: &'a mut Engine,
    now: Time,
    key: &'a HoldKey,
    id: u64,
}

impl<'a> FunctionCalls<'a> {
    /// `id` distinguishes the functions of one hold.
    pub const fn of(engine: &'a mut Engine, now: Time, key: &'a HoldKey, id: u64) -> Self {
        Self { engine, now, key, id }
    }

    /// Adds the function. The engine keeps it until it is cancelled and its last run has ended.
    pub fn add(&mut self, progress_timeout: Option<Duration>) {
        let all = &mut self.engine.coordination.functions;
        let functions = all.get_or_insert_with(self.key.clone(), SortedMap::new);
        functions.insert(self.id, Function::new(progress_timeout));
    }

    /// Returns what the driver must do with the function now.
    pub fn status(&mut self) -> FunctionStatus {
        let (now, tenure) = (self.now, self.tenure());
        self.function().map_or(FunctionStatus::Idle, |function| function.status(now, tenure))
    }

    /// Returns whether the driver may ask for a tenure, and if so, notes that it does.
    pub fn compete(&mut self) -> bool {
        let may_compete = self.status() != FunctionStatus::Pausing;
        if may_compete {
            self.report(FunctionEvent::Waits);
        }
        may_compete
    }

    /// Begins a pause, because the request for a tenure has failed with `busy`.
    pub fn pause_while_busy(&mut self) {
        self.change(Function::pause_while_busy);
    }

    /// Begins a run, and returns the number of the attempt. If the tenure has ended, or the function is cancelled,
    /// releases the hold instead.
    pub fn start(&mut self, term: u64) -> Option<u32> {
        let is_held = self.tenure() == Some(term);
        let attempt = self.change(|function, now| is_held.then(|| function.start(now, term)));
        match attempt.flatten() {
            Some(_) => self.report(FunctionEvent::Started),
            None => self.release(term),
        }
        attempt.flatten()
    }

    /// Restarts the progress timeout. This causes no output, because it only moves a deadline back.
    pub fn note_progress(&mut self) {
        let now = self.now;
        if let Some(function) = self.function() {
            function.note_progress(now);
        }
    }

    /// Tells the run in progress to stop. Its tenure continues until it has returned.
    pub fn stop(&mut self) {
        self.change(|function, _| function.stop());
    }

    /// Ends the run in progress, and releases its hold. Returns the pause before the next run, if one can follow.
    pub fn end(&mut self, failure: Option<&str>) -> Option<Duration> {
        let (now, tenure) = (self.now, self.tenure());
        let (term, event) = self.change(|function, now| function.end(now, tenure, failure))??;
        self.report(event);
        self.release(term);
        self.function().map(|function| function.remaining_pause(now))
    }

    /// Lets no further run begin, and forgets the failures.
    pub fn cancel(&mut self) {
        self.change(|function, _| function.cancel());
        self.report(FunctionEvent::Cleared);
    }

    fn function(&mut self) -> Option<&mut Function> {
        self.engine.coordination.functions.get_mut(self.key)?.get_mut(&self.id)
    }

    fn tenure(&self) -> Option<u64> {
        self.engine.hold_lease(self.now, self.key).map(|lease| lease.term)
    }

    /// Changes the function, and marks its hold as due. Removes the function if it is over.
    fn change<T>(&mut self, change: impl FnOnce(&mut Function, Time) -> T) -> Option<T> {
        let coordination = &mut self.engine.coordination;
        let functions = coordination.functions.get_mut(self.key)?;
        let result = change(functions.get_mut(&self.id)?, self.now);
        functions.retain(|_, function| !function.is_over());
        if functions.is_empty() {
            coordination.functions.remove(self.key);
        }
        coordination.holds.mark_due(self.key);
        Some(result)
    }

    fn report(&mut self, event: FunctionEvent<'_>) {
        note_function(self.engine, self.now, self.key, self.id, event);
    }

    fn release(&mut self, term: u64) {
        self.engine.release_hold(self.now, self.key, term, None);
    }

    /// Acts on a deadline that has passed, and arms the timer for the next one.
    fn advance(&mut self) {
        let (now, key, id, tenure) = (self.now, self.key, self.id, self.tenure());
        let ctx = &mut self.engine.membership.ctx;
        let functions = self.engine.coordination.functions.get_mut(key);
        let Some(function) = functions.and_then(|functions| functions.get_mut(&id)) else { return };
        let expiry = function.advance(ctx, now, tenure);
        let next = function.next_deadline(now);
        if next != Time::NEVER {
            ctx.timers.arm_by(next, CoordinationTimer::Holds);
        }
        match expiry {
            None => {}
            Some(Expiry::NotStopped(limit)) => self.report(FunctionEvent::NotStopped(limit)),
            Some(Expiry::Stalled(limit)) => {
                let text = format!(
                    "the function of {key} has reported no progress for {limit:?}, and is stopped"
                );
                ctx.log(LogLevel::Error, text);
                self.report(FunctionEvent::Stalled(limit));
            }
            Some(Expiry::GiveUp(term)) => {
                self.release(term);
                let job = if let HoldKey::Job(name) = key { Some(Arc::clone(name)) } else { None };
                let notice = Notice::FunctionGivenUp { job, function: id, term };
                self.engine.membership.ctx.notices.push_back(notice);
            }
        }
    }
}

/// Advances the functions of a hold that is due.
pub(super) fn advance_functions(engine: &mut Engine, now: Time, key: &HoldKey) {
    let Some(functions) = engine.coordination.functions.get(key) else { return };
    for id in functions.keys().copied().collect::<Vec<_>>() {
        FunctionCalls::of(engine, now, key, id).advance();
    }
}
