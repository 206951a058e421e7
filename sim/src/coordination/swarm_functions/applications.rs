//! Simulated applications that call `run_as_leader`, and the checks of their runs.

use std::collections::BTreeMap;
use std::time::Duration;

use seafoam_proto::unstable::{FunctionCalls, FunctionStatus, HoldKey, WorkState};
use seafoam_proto::{Engine, Time};

use crate::world::World;

/// Interval at which a function reports progress, and checks whether it is done.
const STEP: Duration = Duration::from_millis(50);
/// An application has one function for each hold, so all can have the same id.
const ID: u64 = 1;

/// What a function does in a run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Behaviour {
    /// Works until it is told to stop, and then fails, as cancelled work often does.
    Works,
    /// Returns after this time, or when it is told to stop.
    Returns(Duration),
    /// Fails after this time, or when it is told to stop.
    Fails(Duration),
    /// Reports no progress and ignores a stop for this time, and then returns.
    Hangs(Duration),
}

/// One run of a function. The times are those of the world.
#[derive(Clone, Debug)]
pub struct Run {
    /// The node of the application.
    pub node: usize,
    /// The lead or the job.
    pub key: HoldKey,
    /// The term of the tenure.
    pub term: u64,
    /// The number that the engine has given to this attempt.
    pub attempt: u32,
    /// When the function was called.
    pub began: Time,
    /// When it was told to stop.
    pub told_to_stop: Option<Time>,
    /// When its node stopped waiting for it.
    pub given_up: Option<Time>,
    /// When it returned.
    pub ended: Option<Time>,
}

struct Function {
    behaviour: Behaviour,
    is_competing: bool,
    /// The term of the last run.
    term: u64,
    /// The index of the run in progress, and its behaviour.
    run: Option<(usize, Behaviour)>,
}

/// A cluster whose applications do what a binding does: they follow the status that the engine gives each function.
pub struct Applications {
    /// The nodes and their network.
    pub world: World,
    /// All runs, in the order in which they began.
    pub runs: Vec<Run>,
    functions: BTreeMap<(usize, HoldKey), Function>,
}

impl Applications {
    /// Returns applications without functions.
    #[must_use]
    pub const fn new(world: World) -> Self {
        Self { world, runs: Vec::new(), functions: BTreeMap::new() }
    }

    /// Makes a node call `run_as_leader`. After a restart, it must do so again.
    pub fn add(
        &mut self,
        node: usize,
        key: &HoldKey,
        progress_timeout: Option<Duration>,
        behaviour: Behaviour,
    ) {
        self.call(node, key, |function| function.add(progress_timeout));
        let function = Function { behaviour, is_competing: false, term: 0, run: None };
        self.functions.insert((node, key.clone()), function);
    }

    /// Sets what a function does from its next run on.
    pub fn set_behaviour(&mut self, node: usize, key: &HoldKey, behaviour: Behaviour) {
        if let Some(function) = self.functions.get_mut(&(node, key.clone())) {
            function.behaviour = behaviour;
        }
    }

    /// Calls the engine for a function. Returns `None` if the node is not running.
    pub fn call<T>(
        &mut self,
        node: usize,
        key: &HoldKey,
        call: impl FnOnce(&mut FunctionCalls<'_>) -> T,
    ) -> Option<T> {
        self.world.command(node, |engine, now| call(&mut FunctionCalls::of(engine, now, key, ID)))
    }

    /// Returns the nodes whose function may work now, each by its own clock, even if its process is paused.
    pub fn holders(&mut self, key: &HoldKey) -> Vec<usize> {
        let nodes = 0..self.world.nodes();
        nodes.filter(|node| self.status(*node, key) == Some(FunctionStatus::Running)).collect()
    }

    /// Returns the status of a function, without letting its engine run.
    pub fn status(&mut self, node: usize, key: &HoldKey) -> Option<FunctionStatus> {
        let now = self.world.clock_of(node);
        let engine = self.world.hosts[node].engine.as_mut()?;
        Some(FunctionCalls::of(engine, now, key, ID).status())
    }

    /// Lets time pass, in which the functions run.
    ///
    /// # Errors
    /// Describes a hold with two holders, or one whose term did not rise.
    pub fn run(&mut self, span: Duration) -> Result<(), String> {
        let end = self.world.now + span;
        loop {
            self.world.changed_holds.clear();
            for (node, key, term) in std::mem::take(&mut self.world.given_up) {
                self.give_up(node, &key, term);
            }
            for (node, key) in self.functions.keys().cloned().collect::<Vec<_>>() {
                if self.world.runs(node) && !self.world.is_held_up(node) {
                    self.continue_run(node, &key);
                    self.compete(node, &key)?;
                }
            }
            if self.world.now >= end {
                return Ok(());
            }
            let step = end.since(self.world.now).min(STEP);
            self.world.run_until(step, |world| !world.changed_holds.is_empty());
        }
    }

    fn give_up(&mut self, node: usize, key: &HoldKey, term: u64) {
        self.world.command(node, |engine, _| engine.report_work(key, term, WorkState::Returned));
        if let Some(run) = self.runs.iter_mut().rfind(|run| run.key == *key && run.term == term) {
            run.given_up = Some(self.world.now);
        }
    }

    fn continue_run(&mut self, node: usize, key: &HoldKey) {
        let (now, status) = (self.world.now, self.status(node, key));
        let Some(function) = self.functions.get_mut(&(node, key.clone())) else { return };
        let Some((index, behaviour)) = function.run else { return };
        let run = &mut self.runs[index];
        let must_stop = status == Some(FunctionStatus::Stopping);
        if must_stop {
            run.told_to_stop.get_or_insert(now);
        }
        let (is_done, failure) = match behaviour {
            Behaviour::Works => (must_stop, Some("cancelled")),
            Behaviour::Returns(after) => (must_stop || now >= run.began + after, None),
            Behaviour::Fails(after) => (must_stop || now >= run.began + after, Some("no database")),
            Behaviour::Hangs(span) => (now >= run.began + span, None),
        };
        if is_done {
            let term = run.term;
            (run.ended, function.run) = (Some(now), None);
            self.world.command(node, |engine, now| {
                FunctionCalls::of(engine, now, key, ID).end(failure);
                engine.report_work(key, term, WorkState::Returned);
            });
        } else if !matches!(behaviour, Behaviour::Hangs(_)) {
            self.call(node, key, |function| function.note_progress());
        }
    }

    /// Asks for a tenure unless the function runs or pauses, and starts a run if the node has one.
    fn compete(&mut self, node: usize, key: &HoldKey) -> Result<(), String> {
        let function = self.functions.get_mut(&(node, key.clone()));
        let Some(function) = function.filter(|function| function.run.is_none()) else {
            return Ok(());
        };
        let started = self.world.command(node, |engine, now| function.try_start(engine, now, key));
        let Some((term, attempt)) = started.flatten() else { return Ok(()) };
        function.run = Some((self.runs.len(), function.behaviour));
        let (began, holders) = (self.world.now, self.holders(key));
        if holders.len() > 1 {
            return Err(format!("{began:?}: {holders:?} run the function of {key}"));
        }
        if let Some(last) = self.runs.iter().rfind(|run| run.key == *key)
            && last.term >= term
        {
            return Err(format!("{began:?}: {node} begins term {term} after {last:?}"));
        }
        let key = key.clone();
        let (told_to_stop, given_up, ended) = (None, None, None);
        self.runs.push(Run { node, key, term, attempt, began, told_to_stop, given_up, ended });
        Ok(())
    }
}

impl Function {
    /// Returns the term and the attempt if a run begins.
    fn try_start(&mut self, engine: &mut Engine, now: Time, key: &HoldKey) -> Option<(u64, u32)> {
        if !self.is_competing {
            self.is_competing = FunctionCalls::of(engine, now, key, ID).compete()
                && engine.want_hold(now, key, true).is_ok();
        }
        let term = engine.hold_lease(now, key)?.term;
        if !self.is_competing || term <= self.term {
            return None;
        }
        (self.is_competing, self.term) = (false, term);
        engine.report_work(key, term, WorkState::Running);
        engine.want_hold(now, key, false).ok()?;
        Some((term, FunctionCalls::of(engine, now, key, ID).start(term)?))
    }
}
