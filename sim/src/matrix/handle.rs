//! The calls of the engine with which an application asks for, follows and releases each kind of hold.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::api::task::{LockOptions, TaskOptions};
use seafoam_proto::unstable::{HoldKey, RunId, RunStatus, WorkState};
use seafoam_proto::{Error, GroupEvent, Time};

use super::cell::{Kind, Setup};
use crate::world::World;

/// Name of the job, group, key, task or lock.
pub(super) const NAME: &str = "report";
/// It exceeds the time for which others wait for a healthy member whose lease has expired.
pub(super) const GRACE: Duration = Duration::from_secs(25);
/// The timeout with which the bindings leave the cluster.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(5);

/// What the application learns.
pub(super) enum Signal {
    Start {
        token: u64,
    },
    Stop,
    /// The call has ended without an error, or the group has closed.
    Returned,
    Failed(Error),
}

pub(super) struct Handle {
    node: usize,
    setup: Setup,
    /// The term in which the application works as the leader, or on the job.
    term: Option<u64>,
    is_waiting: bool,
    group: Option<u64>,
    pub(super) events: VecDeque<GroupEvent>,
    /// The event that has removed the key, until the work has stopped.
    removal: Option<u64>,
    call: Option<RunId>,
    /// When the holder of a lock with `at_most` next extends it.
    extends_at: Time,
}

impl Handle {
    pub(super) const fn new(node: usize, setup: &Setup) -> Self {
        Self {
            node,
            setup: *setup,
            term: None,
            is_waiting: false,
            group: None,
            events: VecDeque::new(),
            removal: None,
            call: None,
            extends_at: Time::NEVER,
        }
    }

    pub(super) const fn has_call(&self) -> bool {
        self.call.is_some()
    }

    fn tenure_key(&self) -> HoldKey {
        if self.setup.cell.kind == Kind::Lead { HoldKey::Lead } else { HoldKey::Job(NAME.into()) }
    }

    /// Asks for the hold. After an error nobody works, which the rule of progress reports.
    pub(super) fn ask(&mut self, world: &mut World, scheduled_millis: u64) {
        if self.call.is_some() || self.group.is_some() {
            return;
        }
        self.is_waiting = true;
        let task = TaskOptions::default().grace(GRACE).retries(100);
        let task =
            if self.setup.has_long_lease { task } else { task.lease(self.setup.cell.lease()) };
        let mut lock = LockOptions::default();
        lock.at_most = (self.setup.cell.kind == Kind::Timed).then(|| self.setup.longest_hold());
        world.command(self.node, |engine, now| {
            match self.setup.cell.kind {
                Kind::Lead | Kind::Job => engine.want_hold(now, &self.tenure_key(), true)?,
                Kind::Key => {
                    let group = *self.group.insert(engine.join_group(now, NAME, false)?);
                    engine.share_work_exclusively(now, group, vec![NAME.into()], 1)?;
                }
                Kind::Task => {
                    self.call = Some(engine.begin_task(now, NAME, Some(scheduled_millis), task)?);
                }
                Kind::Lock | Kind::Timed if self.setup.waits_for_lock => {
                    self.call = Some(engine.begin_waiting_lock(now, NAME, lock, None)?);
                }
                Kind::Lock | Kind::Timed => self.call = Some(engine.begin_lock(now, NAME, lock)?),
            }
            Ok::<(), Error>(())
        });
    }

    /// Looks at a hold only after the engine has reported a change, so that a missing report is found.
    pub(super) fn poll(&mut self, world: &mut World, works: bool) -> Option<Signal> {
        match self.setup.cell.kind {
            Kind::Lead | Kind::Job => self.poll_tenure(world, works),
            Kind::Key => self.poll_group(world, works),
            Kind::Task | Kind::Lock => self.poll_call(world),
            Kind::Timed => self.poll_call(world).or_else(|| self.extend(world)),
        }
    }

    fn poll_tenure(&mut self, world: &mut World, works: bool) -> Option<Signal> {
        let (_, key) = world.changed_holds.take(&(self.node, self.tenure_key()))?;
        world.command(self.node, |engine, now| {
            let term = engine.hold_lease(now, &key).map(|lease| lease.term);
            if works {
                return (term != self.term).then_some(Signal::Stop);
            }
            let token = term.filter(|_| self.is_waiting)?;
            self.term = term;
            self.is_waiting = false;
            engine.report_work(&key, token, WorkState::Running);
            engine.want_hold(now, &key, false).ok()?;
            Some(Signal::Start { token })
        })?
    }

    /// Handles one event after the other, as `serve` does.
    fn poll_group(&mut self, world: &mut World, works: bool) -> Option<Signal> {
        let group = self.group.filter(|_| self.removal.is_none())?;
        let host = &mut world.hosts[self.node];
        host.engine.as_mut()?.group_alive(host.clock.at(world.now), group);
        let event = self.events.pop_front()?;
        world.command(self.node, |engine, now| {
            engine.group_read(group, 0);
            if let GroupEvent::Closed { .. } = event {
                engine.group_read_to_end(now, group);
                self.group = None;
                return Some(Signal::Returned);
            }
            let GroupEvent::Work { id, added, removed } = event else { return None };
            if works && !removed.is_empty() {
                self.removal = Some(id);
                return Some(Signal::Stop);
            }
            engine.reply(now, id, Ok(Arc::default())).ok()?;
            Some(Signal::Start { token: engine.token(now, group, added.first()?)? })
        })?
    }

    fn poll_call(&mut self, world: &mut World) -> Option<Signal> {
        let call = self.call?;
        world.changed_holds.take(&(self.node, HoldKey::Run(call)))?;
        world.command(self.node, |engine, now| {
            let status = engine.run_status(now, call);
            if let RunStatus::Over(result) = status {
                engine.remove_run(now, call);
                self.call = None;
                return Some(result.map_or_else(Signal::Failed, |_| Signal::Returned));
            }
            if status == RunStatus::Lost {
                return Some(Signal::Stop);
            }
            let grant = engine.start_run(now, call)?;
            self.extends_at = now + self.setup.cell.lease();
            Some(Signal::Start { token: grant.token })
        })?
    }

    /// Extends a lock with `at_most`. Such a lock leaves no time to stop, so the work watches its end.
    fn extend(&mut self, world: &mut World) -> Option<Signal> {
        let call = self.call.filter(|_| self.extends_at != Time::NEVER)?;
        let now = world.clock_of(self.node);
        if self.extends_at <= now {
            self.extends_at = now + self.setup.cell.lease();
            let at_most = self.setup.longest_hold();
            world.command(self.node, |engine, now| {
                engine.extend_lock(now, call, Duration::ZERO, at_most)
            });
        }
        let remaining = world.hosts[self.node].engine.as_mut()?.run_remaining(now, call);
        (remaining <= self.setup.cell.time_to_stop()).then_some(Signal::Stop)
    }

    /// Reports that the work has stopped.
    pub(super) fn release(&mut self, world: &mut World, has_succeeded: bool) {
        self.extends_at = Time::NEVER;
        world.command(self.node, |engine, now| {
            if let Some(call) = self.call {
                engine.end_run(now, call, (!has_succeeded).then_some("stopped"));
            } else if let Some(event) = self.removal.take() {
                _ = engine.reply(now, event, Ok(Arc::default()));
            } else if let Some(group) = self.group {
                engine.leave_group(now, group);
            } else if let Some(term) = self.term.take() {
                engine.report_work(&self.tenure_key(), term, WorkState::Returned);
                engine.release_hold(now, &self.tenure_key(), term, None);
            }
        });
    }

    /// Gives the lead, a job or a key up while its work runs. The lead can go to a chosen `successor`.
    pub(super) fn resign(&self, world: &mut World, successor: Option<&str>) {
        world.command(self.node, |engine, now| {
            if let Some(group) = self.group {
                engine.leave_group(now, group);
            } else if self.setup.cell.kind == Kind::Lead {
                // If this fails, the signal to stop is missing, which the rule of progress reports.
                _ = engine.resign_after_work(now, successor, 0);
            } else if let Some(term) = self.term {
                engine.release_hold(now, &self.tenure_key(), term, None);
            }
        });
    }

    pub(super) fn leave(&self, world: &mut World) {
        world.command(self.node, |engine, now| engine.shut_down(now, LEAVE_TIMEOUT));
    }
}
