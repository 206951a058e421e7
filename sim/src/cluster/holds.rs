//! Scheduled tasks and locks of simulated nodes.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::api::task::{LockOptions, TaskOptions};
use seafoam_proto::unstable::{HoldKey, RunId, RunStatus};
use seafoam_proto::{Engine, Error, ErrorCode, Result, Time};

use super::Cluster;
use super::calls::OUTCOMES_KEPT;
use crate::world::{WALL_MILLIS, World};

/// A call of a simulated node for a lock, or for an occurrence of a task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Hold(u64);

/// The state of a [`Hold`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum HoldState {
    /// The call waits for a decision, for a retry, or until its end is recorded.
    Waiting,
    /// The node has the lock, or runs the task, until [`Cluster::finish`].
    #[non_exhaustive]
    Held {
        /// The fencing token.
        token: u64,
        /// 1 for the first attempt, and higher for retries.
        attempt: u32,
    },
    /// The work must stop. It counts as running until [`Cluster::finish`].
    Lost,
    /// The call has ended.
    #[non_exhaustive]
    Done {
        /// The member that had the lock, if `try_lock` did not acquire it.
        holder: Option<Arc<str>>,
    },
}

struct OpenCall {
    node: usize,
    id: RunId,
    state: HoldState,
}

#[derive(Default)]
pub(super) struct Holds {
    count: u64,
    open: BTreeMap<Hold, OpenCall>,
    ended: BTreeMap<Hold, Result<HoldState>>,
}

impl Holds {
    /// Starts the runs that are offered, and stores the state of each call.
    pub(super) fn update(&mut self, world: &mut World) {
        let changed = std::mem::take(&mut world.changed_holds);
        let mut ended = Vec::new();
        for (hold, call) in &mut self.open {
            let key = (call.node, HoldKey::Run(call.id));
            if world.is_held_up(call.node) {
                call.check_expiry(world);
                world.changed_holds.insert(key);
            } else if changed.contains(&key) {
                let result = world.command(call.node, |engine, now| call.advance(engine, now));
                ended.extend(result.flatten().map(|result| (*hold, result)));
            }
        }
        for (hold, result) in ended {
            self.end(hold, result);
        }
    }

    /// Fails the calls of a process that has exited.
    pub(super) fn fail(&mut self, node: usize, how: &str) {
        let own = self.open.iter().filter(|(_, call)| call.node == node).map(|(hold, _)| *hold);
        for hold in own.collect::<Vec<_>>() {
            self.end(
                hold,
                Err(Error::new(ErrorCode::Closed, format!("the node does not run: {how}"))),
            );
        }
    }

    fn end(&mut self, hold: Hold, result: Result<HoldState>) {
        self.open.remove(&hold);
        if self.ended.len() >= OUTCOMES_KEPT {
            self.ended.pop_first();
        }
        self.ended.insert(hold, result);
    }
}

impl OpenCall {
    /// Lets the hold of a paused process expire by its clock, without running its engine.
    fn check_expiry(&mut self, world: &mut World) {
        let now = world.clock_of(self.node);
        if let (HoldState::Held { .. }, Some(engine)) =
            (&self.state, &mut world.hosts[self.node].engine)
            && engine.run_remaining(now, self.id).is_zero()
        {
            self.state = HoldState::Lost;
        }
    }

    /// Returns the result if the call has ended.
    fn advance(&mut self, engine: &mut Engine, now: Time) -> Option<Result<HoldState>> {
        if let Some(grant) = engine.start_run(now, self.id) {
            self.state = HoldState::Held { token: grant.token, attempt: grant.attempt };
        }
        let status = engine.run_status(now, self.id);
        if let RunStatus::Over(result) = status {
            engine.remove_run(now, self.id);
            return Some(result.map(|holder| HoldState::Done { holder }));
        }
        if !status.is_held() {
            self.state =
                if status == RunStatus::Lost { HoldState::Lost } else { HoldState::Waiting };
        }
        None
    }
}

/// Tasks and locks. A node starts its work as soon as it may, and the test decides when that work ends.
impl Cluster {
    /// Makes `node` call `run_task`. `scheduled` counts from the creation of the cluster, and `None` asks
    /// for an extra run.
    ///
    /// # Errors
    /// `invalid_config`, `busy`, `unknown_node`, `closed`.
    pub fn run_task(
        &mut self,
        node: &str,
        name: &str,
        scheduled: Option<Duration>,
        options: TaskOptions,
    ) -> Result<Hold> {
        let millis = scheduled.map(|since| WALL_MILLIS + (Time::ZERO + since).millis());
        self.begin_hold(node, |engine, now| engine.begin_task(now, name, millis, options))
    }

    /// Makes `node` acquire a lock if it is free.
    ///
    /// # Errors
    /// Those of [`run_task`](Self::run_task).
    pub fn try_lock(&mut self, node: &str, name: &str, options: LockOptions) -> Result<Hold> {
        self.begin_hold(node, |engine, now| engine.begin_lock(now, name, options))
    }

    /// Makes `node` wait for a lock, optionally for a limited time.
    ///
    /// # Errors
    /// Those of [`run_task`](Self::run_task).
    pub fn lock(
        &mut self,
        node: &str,
        name: &str,
        wait: Option<Duration>,
        options: LockOptions,
    ) -> Result<Hold> {
        self.begin_hold(node, |engine, now| engine.begin_waiting_lock(now, name, options, wait))
    }

    fn begin_hold(
        &mut self,
        node: &str,
        begin: impl FnOnce(&mut Engine, Time) -> Result<RunId>,
    ) -> Result<Hold> {
        let id = self.command(node, begin)?;
        let node = self.runs(node)?;
        self.holds.count += 1;
        let hold = Hold(self.holds.count);
        self.holds.open.insert(hold, OpenCall { node, id, state: HoldState::Waiting });
        self.world.changed_holds.insert((node, HoldKey::Run(id)));
        self.hear();
        Ok(hold)
    }

    /// Returns the state of a call.
    ///
    /// # Errors
    /// The error of the call, such as `timeout`. `closed` if its process has exited, or if the call is not
    /// among the last 4096 that have ended.
    pub fn hold_state(&self, hold: Hold) -> Result<HoldState> {
        let open = self.holds.open.get(&hold).map(|call| Ok(call.state.clone()));
        open.or_else(|| self.holds.ended.get(&hold).cloned()).unwrap_or_else(|| {
            let text = format!("only the results of the last {OUTCOMES_KEPT} calls are kept");
            Err(Error::new(ErrorCode::Closed, text))
        })
    }

    /// Returns whether a call has its lock or runs its task now, by the clock of its node.
    #[must_use]
    pub fn is_held(&self, hold: Hold) -> bool {
        matches!(self.hold_state(hold), Ok(HoldState::Held { .. }))
    }

    /// Ends the work: releases a lock, or records the success or the `failure` of a run.
    ///
    /// # Errors
    /// `not_leader` unless the call is held or lost.
    pub fn finish(&mut self, hold: Hold, failure: Option<&str>) -> Result<()> {
        self.during_work(hold, |engine, now, id| {
            engine.end_run(now, id, failure);
            Ok(())
        })
    }

    /// Replaces the hold times of a lock with `at_most`. If that is not recorded in time, the lock is lost.
    ///
    /// # Errors
    /// `invalid_config`; `not_leader` unless the call is held or lost.
    pub fn extend(&mut self, hold: Hold, at_least: Duration, at_most: Duration) -> Result<()> {
        self.during_work(hold, |engine, now, id| engine.extend_lock(now, id, at_least, at_most))
    }

    fn during_work(
        &mut self,
        hold: Hold,
        command: impl FnOnce(&mut Engine, Time, RunId) -> Result<()>,
    ) -> Result<()> {
        let call = self.holds.open.get(&hold).filter(|call| call.state != HoldState::Waiting);
        let Some(&OpenCall { node, id, .. }) = call else {
            let text = "the call has no work in progress: it still waits, or has ended";
            return Err(Error::new(ErrorCode::NotLeader, text));
        };
        let node = self.name(node).to_owned();
        self.command(&node, |engine, now| command(engine, now, id))
    }
}
