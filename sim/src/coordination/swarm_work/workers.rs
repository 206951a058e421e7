//! A simulated cluster whose programs share keys and jobs, and the checks of what they do.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::assignment::{hash_of, slot_of};
use seafoam_proto::unstable::HoldKey;
use seafoam_proto::{Config, GroupEvent, Time};

use super::program::Program;
use crate::world::World;

/// The jobs that all programs want.
pub const JOBS: [&str; 3] = ["mailer", "reports", "scheduler"];
/// Number of keys, and of those among them that have the slot of another one.
const KEYS: usize = 60;
const COLLIDING: usize = 12;
/// Interval at which programs check whether they have stopped their work.
const STEP: Duration = Duration::from_millis(50);
/// Interval at which programs without events look for some.
const IDLE_STEP: Duration = Duration::from_secs(1);
/// The timeout with which the bindings leave the cluster.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(5);

/// A cluster whose nodes share work exclusively, and what was seen of the workers of each key and job.
pub struct Workers {
    /// The nodes and their network.
    pub world: World,
    /// The program of each node.
    pub programs: Vec<Program>,
    /// All keys.
    pub keys: Vec<Arc<str>>,
    /// The last worker of each key or job, and its token.
    pub last: BTreeMap<Arc<str>, (usize, u64)>,
    /// Number of times that a key or job got another worker.
    pub moves: usize,
    /// The keys and jobs that had a worker at the last look.
    working: BTreeSet<Arc<str>>,
    config: Config,
}

fn job_key(job: &str) -> HoldKey {
    HoldKey::Job(job.into())
}

fn keys() -> Vec<Arc<str>> {
    let key = |number: usize| Arc::<str>::from(format!("key {number}"));
    let mut keys: Vec<_> = (0..KEYS - COLLIDING).map(key).collect();
    let slots: Vec<_> = keys.iter().take(COLLIDING / 2).map(|key| slot_of(hash_of(key))).collect();
    let others = (KEYS..).map(key).filter(|key| slots.contains(&slot_of(hash_of(key))));
    keys.extend(others.take(COLLIDING));
    keys
}

impl Workers {
    /// Returns a cluster without nodes. The first ones will be the lighthouses.
    #[must_use]
    pub fn new(seed: u64, lighthouses: usize, lease: Duration) -> Self {
        let list = World::names(0..lighthouses);
        let config = Config::new().insecure(true).listen_ip("10.0.0.0").lighthouses(list);
        let mut world = World::new(seed, config.clone());
        world.leave_reading_to_caller();
        let (last, working) = (BTreeMap::new(), BTreeSet::new());
        let mut workers =
            Self { world, programs: Vec::new(), keys: keys(), last, moves: 0, working, config };
        workers.set_lease(lease);
        workers
    }

    /// Starts the nodes, the first of which are lighthouses with disks.
    #[must_use]
    pub fn start(seed: u64, nodes: usize, lighthouses: usize, lease: Duration) -> Self {
        let mut workers = Self::new(seed, lighthouses, lease);
        workers.world.give_disks();
        workers.add(nodes);
        workers
    }

    /// Starts further nodes, whose programs list all keys and want all jobs.
    pub fn add(&mut self, nodes: usize) {
        for _ in 0..nodes {
            let node = self.world.start(&[0]);
            self.programs.push(Program::default());
            self.work(node);
        }
    }

    /// Sets the lease of the nodes that start later. Their programs may hang for 7 leases.
    pub fn set_lease(&mut self, lease: Duration) {
        let millis = u32::try_from(lease.as_millis()).unwrap_or(u32::MAX);
        let config = self.config.clone().leader_lease_millis(millis);
        self.world.configure(config.work_timeout_millis(millis.max(3000) * 7));
    }

    /// Kills the process of a node, and starts another one. Unread events are lost with the process.
    pub fn restart(&mut self, node: usize) {
        self.world.seen_in_groups.retain(|seen| seen.by != node);
        self.world.restart(node, &[(node + 1) % self.programs.len()]);
        self.programs[node] = Program::default();
        self.work(node);
    }

    /// Pauses the process of a node.
    pub fn pause(&mut self, node: usize, span: Duration) {
        self.world.pause(node, span);
        self.programs[node].is_behind = true;
    }

    /// Makes a node join the group, list all keys, and want all jobs.
    pub fn work(&mut self, node: usize) {
        let joined = self.world.command(node, |engine, now| {
            JOBS.iter().try_for_each(|job| engine.want_hold(now, &job_key(job), true))?;
            engine.join_group(now, "jobs", false)
        });
        if let Some(Ok(group)) = joined {
            self.programs[node].group = group;
            self.list(node, self.keys.clone(), 1);
        }
    }

    /// Replaces the list of keys of a node.
    pub fn list(&mut self, node: usize, keys: Vec<Arc<str>>, weight: u8) {
        let program = &mut self.programs[node];
        program.list.clone_from(&keys);
        let group = program.group;
        self.world
            .command(node, |engine, now| engine.share_work_exclusively(now, group, keys, weight));
    }

    /// Makes the program of a node stop its work and leave the group.
    pub fn leave(&mut self, node: usize) {
        let program = &mut self.programs[node];
        (program.is_behind, program.hangs_until) = (true, Time::ZERO);
        program.busy.clear();
        program.list.clear();
        let group = program.group;
        self.world.command(node, |engine, now| engine.leave_group(now, group));
    }

    /// Makes a node leave the group or the cluster while its application still works. The application
    /// stops when it handles the event, which takes its `stop_time`.
    pub fn leave_while_working(&mut self, node: usize, leaves_cluster: bool) {
        let program = &mut self.programs[node];
        program.list.clear();
        let group = program.group;
        self.world.command(node, |engine, now| match leaves_cluster {
            true => engine.shut_down(now, LEAVE_TIMEOUT),
            false => engine.leave_group(now, group),
        });
    }

    /// Makes the program of a node fail at the last change of its work.
    pub fn fail(&mut self, node: usize) {
        let program = &self.programs[node];
        if let Some(id) = program.last_event.filter(|_| program.events.is_empty()) {
            self.world.command(node, |engine, now| engine.reply(now, id, Err("no database")));
        }
    }

    /// Makes a node give its jobs back. It remains a candidate.
    pub fn resign_jobs(&mut self, node: usize) {
        for job in JOBS {
            let term = self.last.get(job).map_or(0, |(_, term)| *term);
            self.world
                .command(node, |engine, now| engine.release_hold(now, &job_key(job), term, None));
        }
    }

    /// Lets time pass, in which the programs handle their events.
    ///
    /// # Errors
    /// Describes a key on which two programs work.
    pub fn run(&mut self, span: Duration) -> Result<(), String> {
        let end = self.world.now + span;
        loop {
            for seen in std::mem::take(&mut self.world.seen_in_groups) {
                if let GroupEvent::Work { id, added, removed } = seen.event {
                    let program = &mut self.programs[seen.by];
                    program.events.push_back((id, added, removed));
                    if program.confirms_early {
                        self.world
                            .command(seen.by, |engine, now| engine.reply(now, id, Ok([].into())));
                    }
                } else if let GroupEvent::Closed { .. } = seen.event {
                    self.world
                        .command(seen.by, |engine, now| engine.group_read_to_end(now, seen.group));
                }
            }
            (0..self.programs.len()).try_for_each(|node| self.serve(node))?;
            if self.world.now >= end && self.world.seen_in_groups.is_empty() {
                self.world.seen.clear();
                self.world.notices.clear();
                return Ok(());
            }
            let is_busy = self.programs.iter().any(|it| it.is_behind || !it.events.is_empty());
            let step = end.since(self.world.now).min(if is_busy { STEP } else { IDLE_STEP });
            self.world.run_until(step, |world| !world.seen_in_groups.is_empty());
        }
    }

    fn is_active(&self, node: usize) -> bool {
        let is_awake = !self.world.is_held_up(node) && self.world.runs(node);
        is_awake && self.world.now >= self.programs[node].hangs_until
    }

    /// Lets a program handle the events that it can.
    fn serve(&mut self, node: usize) -> Result<(), String> {
        if !self.is_active(node) {
            self.programs[node].is_behind = true;
            return Ok(());
        }
        let (now, program) = (self.world.now, &mut self.programs[node]);
        if program.events.is_empty() && !program.is_behind && now < program.looked + IDLE_STEP {
            return Ok(());
        }
        program.looked = now;
        let group = program.group;
        let has_events = !program.events.is_empty();
        let has_permit = self.world.command(node, |engine, now| {
            engine.group_alive(now, group);
            if has_events {
                engine.group_read(group, 0);
            }
            engine.has_permit(now, group)
        });
        while let Some((id, added, removed)) =
            self.programs[node].finish_event(now, has_permit == Some(true))
        {
            self.programs[node].busy.retain(|key| !removed.contains(key));
            self.programs[node].last_event = Some(id);
            self.world.command(node, |engine, now| engine.reply(now, id, Ok([].into())));
            for key in added.iter() {
                self.begin(node, key)?;
            }
        }
        self.programs[node].is_behind = false;
        Ok(())
    }

    /// A program begins to work on a key, unless it knows by now that it has lost the key again.
    fn begin(&mut self, node: usize, key: &Arc<str>) -> Result<(), String> {
        let program = &self.programs[node];
        if program.will_lose(key) || !program.list.contains(key) {
            return Ok(());
        }
        let works = |other: &usize| {
            let program = &self.programs[*other];
            *other != node
                && !program.is_behind
                && self.is_active(*other)
                && program.busy.contains(key)
        };
        if let Some(other) = (0..self.programs.len()).find(works) {
            let at = self.world.now;
            return Err(format!("{at:?}: {node} begins {key} while {other} works on it"));
        }
        self.programs[node].busy.insert(Arc::clone(key));
        Ok(())
    }

    /// Checks the tokens of all keys and jobs at this moment.
    ///
    /// # Errors
    /// Describes a key or job with two workers, or one whose token did not rise.
    pub fn look(&mut self) -> Result<(), String> {
        let (mut workers, at) = (BTreeMap::<Arc<str>, usize>::new(), self.world.now);
        for node in 0..self.programs.len() {
            if self.world.is_held_up(node) {
                continue; // a paused program does nothing
            }
            let work = self.world.command(node, |engine, now| engine.local_work(now));
            let keys = work.into_iter().flatten().flat_map(|work| work.keys);
            for (key, token) in keys.filter_map(|it| Some((it.key, it.held?.0))) {
                if let Some(other) = workers.insert(Arc::clone(&key), node) {
                    return Err(format!("{at:?}: {node} and {other} have a token for {key}"));
                }
                let (last, before) =
                    self.last.insert(Arc::clone(&key), (node, token)).unwrap_or((node, 0));
                if token <= before && (last, before) != (node, token) {
                    return Err(format!(
                        "{at:?}: {key} went from {last} ({before}) to {node} ({token})"
                    ));
                }
                self.moves += usize::from(last != node);
            }
        }
        self.working = workers.into_keys().collect();
        Ok(())
    }

    /// Returns the jobs, and the keys of running programs, that had no worker at the last look.
    #[must_use]
    pub fn idle(&self) -> Vec<Arc<str>> {
        let lists = self.world.running().flat_map(|node| self.programs[node].list.iter().cloned());
        let wanted: BTreeSet<_> = lists.chain(JOBS.map(Arc::from)).collect();
        wanted.difference(&self.working).cloned().collect()
    }

    /// Lets time pass, and returns the longest time for which a key or job had no worker.
    ///
    /// # Errors
    /// Those of [`run`](Self::run) and [`look`](Self::look).
    pub fn longest_idle(&mut self, span: Duration) -> Result<Duration, String> {
        let (end, mut longest) = (self.world.now + span, Duration::ZERO);
        let mut since = BTreeMap::new();
        while self.world.now < end {
            self.look()?;
            let (idle, now) = (self.idle(), self.world.now);
            since.retain(|key, _| idle.contains(key));
            self.run(Duration::from_millis(10))?;
            for key in idle {
                longest = longest.max(self.world.now.since(*since.entry(key).or_insert(now)));
            }
        }
        Ok(longest)
    }
}
