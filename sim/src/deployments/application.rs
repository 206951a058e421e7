//! An application that waits for leadership, two jobs and some exclusive keys, and needs time to stop.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::unstable::{HoldKey, WorkState};
use seafoam_proto::{GroupEvent, Time};

use super::checkers::{Report, Work};
use super::drawn::{Control, Drawn};
use crate::world::World;

pub(super) const JOBS: [&str; 2] = ["mailer", "reports"];
pub(super) const KEYS: [&str; 6] = ["key-a", "key-b", "key-c", "key-d", "key-e", "key-f"];
/// Interval at which an application without events looks for some.
const POLL: Duration = Duration::from_secs(1);

#[derive(Default)]
struct Job {
    /// The term in which the work runs.
    running: Option<u64>,
    /// When the work has stopped, once the tenure has ended.
    stopped_at: Option<Time>,
}

pub(super) struct Application {
    node: usize,
    group: u64,
    /// Time that it needs to stop its work.
    stop_time: Duration,
    /// Time that it needs to stop after a permit has expired. The manual allows a third of a lease,
    /// or a fifth with an arbiter.
    urgent_stop_time: Duration,
    confirms_early: bool,
    /// The events with their times. Like `serve`, it handles one after the other.
    events: VecDeque<(Time, GroupEvent)>,
    /// When it has stopped the keys that the first event removes.
    stopped_at: Option<Time>,
    jobs: BTreeMap<&'static str, Job>,
    polled: Time,
    has_news: bool,
}

impl Application {
    pub(super) fn start(
        world: &mut World,
        node: usize,
        drawn: &Drawn,
        stop_time: Duration,
    ) -> Self {
        let group = world.command(node, |engine, now| {
            engine.want_hold(now, &HoldKey::Lead, true)?;
            for job in JOBS {
                engine.want_hold(now, &HoldKey::Job(job.into()), true)?;
            }
            let group = engine.join_group(now, "work", false)?;
            engine
                .share_work_exclusively(now, group, KEYS.map(Arc::from).to_vec(), 1)
                .map(|()| group)
        });
        Self {
            node,
            // After an error the work gets no worker, which the checker of progress reports.
            group: group.and_then(Result::ok).unwrap_or_default(),
            stop_time,
            urgent_stop_time: stop_time.min(drawn.lease / 7),
            confirms_early: drawn.has(Control::ConfirmsEarly),
            events: VecDeque::new(),
            stopped_at: None,
            jobs: JOBS.map(|job| (job, Job::default())).into(),
            polled: Time::ZERO,
            has_news: true,
        }
    }

    fn works_on_job(&self) -> bool {
        self.jobs.values().any(|job| job.running.is_some())
    }

    pub(super) fn receive(&mut self, now: Time, event: GroupEvent) {
        self.events.push_back((now, event));
        self.has_news = true;
    }

    pub(super) const fn wake(&mut self) {
        self.has_news = true;
    }

    /// Makes the application run if it is time to look for events.
    pub(super) fn tick(&mut self, world: &World) {
        self.has_news |= world.now >= self.polled + POLL;
    }

    /// Returns when [`run`](Self::run) must be called next.
    pub(super) fn next(&self, world: &World) -> Time {
        let stops = self.jobs.values().filter_map(|job| job.stopped_at).chain(self.stopped_at);
        let next = if self.has_news { Time::ZERO } else { stops.fold(Time::NEVER, Time::min) };
        next.max(world.hosts[self.node].paused_until.unwrap_or_default())
    }

    /// Returns whether it has handled all events and works on no job.
    pub(super) fn is_idle(&self) -> bool {
        self.events.is_empty() && !self.works_on_job()
    }

    pub(super) fn run(&mut self, world: &mut World, work: &mut Work, report: &mut Report) {
        (self.has_news, self.polled) = (false, world.now);
        for name in JOBS {
            self.run_job(name, world, work, report);
        }
        while self.stopped_at.is_none_or(|at| at <= world.now) {
            if !self.handle_event(world, work, report) {
                break;
            }
        }
        for (arrived, event) in &self.events {
            if let GroupEvent::Work { removed, .. } = event {
                removed.iter().for_each(|key| work.stopping(*arrived, self.node, key));
            }
        }
    }

    fn run_job(&mut self, name: &str, world: &mut World, work: &mut Work, report: &mut Report) {
        let (node, now) = (self.node, world.now);
        let local = world.clock_of(node);
        let Some(job) = self.jobs.get_mut(name) else { return };
        let Some(engine) = world.engine(node) else { return };
        let key = HoldKey::Job(name.into());
        let held = engine.hold_lease(local, &key).map(|lease| lease.term);
        let has_permit = engine.job_term(local, name) == job.running;
        let stop_time = if has_permit { self.stop_time } else { self.urgent_stop_time };
        if let Some(term) = job.running.filter(|term| held != Some(*term)) {
            work.stopping(now, node, name);
            if now < *job.stopped_at.get_or_insert(now + stop_time) {
                return;
            }
            *job = Job::default();
            work.stopped(node, name);
            world.command(node, |engine, now| {
                engine.report_work(&key, term, WorkState::Returned);
                engine.release_hold(now, &key, term, None);
            });
        }
        if let (None, Some(term)) = (job.running, held) {
            job.running = held;
            world.command(node, |engine, _| engine.report_work(&key, term, WorkState::Running));
            work.begin(now, (node, name, term), report);
        }
    }

    /// Reads the next event, or completes the present one. Returns false if there is none.
    fn handle_event(&mut self, world: &mut World, work: &mut Work, report: &mut Report) -> bool {
        let (node, group) = (self.node, self.group);
        let has_permit = world.command(node, |engine, now| {
            engine.group_alive(now, group);
            engine.has_permit(now, group)
        });
        let Some((arrived, event)) = self.events.front().cloned() else { return false };
        world.command(node, |engine, _| engine.group_read(group, 0));
        let GroupEvent::Work { id, added, removed } = event else {
            self.events.pop_front();
            world.command(node, |engine, now| engine.group_read_to_end(now, group));
            return true;
        };
        let confirm = |world: &mut World| {
            world.command(node, |engine, now| engine.reply(now, id, Ok(Arc::default())));
        };
        if self.stopped_at.take().is_none() && removed.iter().any(|key| work.works(node, key)) {
            let has_time = has_permit == Some(true);
            let stop_time = if has_time { self.stop_time } else { self.urgent_stop_time };
            // Counted from the arrival, so that a series of events stays within `work_timeout_millis`.
            self.stopped_at = Some(world.now.max(arrived + stop_time));
            if self.confirms_early {
                confirm(world);
            }
            return true;
        }
        self.events.pop_front();
        removed.iter().for_each(|key| work.stopped(node, key));
        confirm(world);
        for key in added.iter() {
            let token = world.command(node, |engine, now| engine.token(now, group, key));
            if let Some(token) = token.flatten() {
                work.begin(world.now, (node, key, token), report);
            }
        }
        true
    }
}
