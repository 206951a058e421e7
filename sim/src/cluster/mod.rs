//! A simulated cluster for tests of programs that use seafoam.
//!
//! Tests advance the time, cause faults and read events. Nodes have names, and wrong arguments
//! return errors instead of causing a panic. [`Cluster`] is built on [`World`].

mod calls;
mod claims;
mod faults;
mod groups;
mod holds;
mod jobs;
mod options;
mod story;
mod subjects;
mod work;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::election::StoredTerm;
use seafoam_proto::{Config, Error, ErrorCode, Event, EventKinds, NodeStatus, Result, Settings};
use seafoam_proto::{LogLevel, Notice, Time};

pub use calls::Ticket;
pub use groups::Group;
pub use holds::{Hold, HoldState};
pub use options::{MOST_NODES, Options};
pub use seafoam_proto::WorkQuery;
pub use seafoam_proto::api::task::{LockOptions, TaskOptions};
pub use story::{EVENTS_KEPT, describe};

use crate::happening::Seen;
use crate::network::Network;
use crate::world::World;
use calls::Tickets;
use groups::Memberships;
use holds::Holds;
use options::{check_name, listed, refused, settings};
use story::Story;

/// Maximum time between two checks of a condition. Some state changes without an event: a lease,
/// for example, expires by the node's clock alone.
const CHECK_INTERVAL: Duration = Duration::from_millis(10);
/// Time for which a leaving node waits for acknowledgements. It is the default of `leave`.
const LEAVE_TIME: Duration = Duration::from_secs(5);
/// Number of nodes, in order of creation, whose addresses every node receives at the start.
const KNOWN: usize = 8;
/// Number of events in the text of an error.
const LAST_EVENTS: usize = 12;

/// A node name, with the settings and the state of the process that runs under it.
struct Process {
    name: Arc<str>,
    settings: Settings,
    /// Time and reason of the end of the process.
    ended: Option<(Time, &'static str)>,
    /// Time at which a leaving process ends, even if not enough members have acknowledged it.
    leaving: Option<Time>,
}

/// A simulated cluster: nodes with names, a network between them, and a virtual clock.
///
/// The time advances only in [`advance`](Self::advance), [`step`](Self::step),
/// [`run_until`](Self::run_until) and [`settle`](Self::settle). The same options and the same calls
/// produce the same events at the same times, on every machine.
///
/// Without lighthouses, a store decides jobs, tasks, locks and claims, as on one machine. No cut separates a node
/// from it.
///
/// ```
/// use std::time::Duration;
/// use seafoam_sim::{Cluster, Options};
///
/// # fn main() -> seafoam_proto::Result<()> {
/// let mut cluster = Cluster::start(Options::new(5).seed(1).lighthouses(3))?;
/// cluster.run_until(Duration::from_secs(20), |cluster| cluster.leader().is_some())?;
/// let first = cluster.leader().map(str::to_owned).unwrap_or_default();
/// cluster.crash(&first)?;
/// cluster.run_until(Duration::from_secs(5), |cluster| cluster.leader().is_some())?;
/// assert_ne!(cluster.leader(), Some(&*first));
/// # Ok(())
/// # }
/// ```
pub struct Cluster {
    world: World,
    processes: Vec<Process>,
    numbers: BTreeMap<Arc<str>, usize>,
    lighthouses: Vec<String>,
    /// Number of nodes that the cluster was created with.
    first: usize,
    config: Config,
    story: Story,
    tickets: Tickets,
    memberships: Memberships,
    holds: Holds,
}

impl Cluster {
    /// Starts all nodes at the same time. They discover each other within about a second; use
    /// [`settle`](Self::settle) to wait for this.
    ///
    /// # Errors
    /// `invalid_config` if a real cluster would refuse the configuration, or if it contains a key
    /// that the simulated network determines: addresses, seeds, multicast or files.
    pub fn start(options: Options) -> Result<Self> {
        options.check()?;
        let lighthouses = options.lighthouse_list()?;
        let mut processes = Vec::with_capacity(options.names.len());
        for name in &options.names {
            processes.push(process(name, options.config_of(name), &lighthouses)?);
        }
        let plain = Config::new().listen_ip("10.0.0.0").insecure(true);
        let mut world = World::new(options.seed, plain);
        if options.disks {
            world.give_disks();
        }
        if lighthouses.is_empty() {
            world.store.create_for_machine();
        }
        world.keep_ages();
        world.log = Some(VecDeque::new());
        let names = processes.iter().enumerate();
        let mut cluster = Self {
            world,
            numbers: names.map(|(number, one)| (Arc::clone(&one.name), number)).collect(),
            first: processes.len(),
            processes,
            lighthouses,
            config: options.config,
            story: Story::default(),
            tickets: Tickets::default(),
            memberships: Memberships::default(),
            holds: Holds::default(),
        };
        for number in 0..cluster.first {
            cluster.world.add_host();
            if !options.disks && options.lighthouses.contains(&options.names[number]) {
                cluster.world.hosts[number].disk.kept = StoredTerm::Unused;
            }
            cluster.begin(number);
        }
        cluster.hear();
        Ok(cluster)
    }

    /// Adds a node and starts it. Without `config` it uses the configuration of the cluster.
    ///
    /// # Errors
    /// `invalid_config`, also if the name is taken. Use [`restart`](Self::restart) to start a node
    /// that has ended.
    pub fn add(&mut self, name: &str, config: Option<&Config>) -> Result<()> {
        check_name(name)?;
        if self.numbers.contains_key(name) {
            return Err(refused(format!("a node is called {name:?} already; restart it instead")));
        }
        if self.processes.len() >= MOST_NODES {
            return Err(refused(format!("{MOST_NODES} nodes are the most")));
        }
        let config = config.unwrap_or(&self.config);
        let process = process(name, config, &self.lighthouses)?;
        let number = self.world.add_host();
        self.numbers.insert(Arc::clone(&process.name), number);
        self.processes.push(process);
        self.begin(number);
        self.hear();
        Ok(())
    }

    /// Starts a node again, without the state of its previous process. A running node is killed
    /// first.
    ///
    /// Without `config` the node keeps its configuration.
    ///
    /// # Errors
    /// `unknown_node`, `invalid_config`. Nothing has changed.
    pub fn restart(&mut self, node: &str, config: Option<&Config>) -> Result<()> {
        let number = self.number(node)?;
        if let Some(config) = config {
            let settings = settings(config, &self.lighthouses)?;
            if let Some(process) = self.processes.get_mut(number) {
                process.settings = settings;
            }
        }
        self.end(number, "it was killed");
        self.begin(number);
        self.hear();
        Ok(())
    }

    fn begin(&mut self, number: usize) {
        let lights = self.lighthouses.iter().filter_map(|entry| entry.split('=').next());
        let lights = lights.filter_map(|name| self.numbers.get(name).copied());
        let seeds: Vec<_> = (0..self.first.min(KNOWN)).chain(lights).collect();
        let Some(process) = self.processes.get_mut(number) else { return };
        (process.ended, process.leaving) = (None, None);
        let name = Arc::clone(&process.name);
        // As in a real process, only a disk keeps a list that was changed at run time.
        process.settings.lighthouses.clone_from(&self.lighthouses);
        self.world.use_settings(process.settings.clone());
        self.world.start_as(number, &name, &seeds);
        self.follow_list(number);
    }

    /// Copies a list of lighthouses that was changed at run time into the settings of a node.
    fn follow_list(&mut self, number: usize) {
        let list = self.world.engine(number).and_then(|engine| engine.lighthouse_list());
        if let (Some((1.., list)), Some(process)) = (list, self.processes.get_mut(number)) {
            process.settings.lighthouses = list.split(',').map(str::to_owned).collect();
        }
    }

    /// Ends a process and completes its pending calls.
    fn end(&mut self, number: usize, how: &'static str) {
        let now = self.world.now;
        if let Some(process) = self.processes.get_mut(number).filter(|one| one.ended.is_none()) {
            process.ended = Some((now, how));
            process.leaving = None;
        }
        self.tickets.fail(number, how);
        self.memberships.end(number);
        self.holds.fail(number, how);
        self.world.crash(number);
    }

    /// Collects new events and call results from the world, and ends the processes that have
    /// finished leaving.
    fn hear(&mut self) {
        self.holds.update(&mut self.world);
        for seen in std::mem::take(&mut self.world.seen) {
            self.story.add(seen);
        }
        for seen in std::mem::take(&mut self.world.seen_in_groups) {
            self.memberships.add_event(seen);
        }
        for (ticket, result) in std::mem::take(&mut self.world.claimed) {
            self.tickets.claimed(ticket, result);
        }
        for (ticket, report) in std::mem::take(&mut self.world.work_reports) {
            self.tickets.reported(ticket, report);
        }
        for (number, notice) in std::mem::take(&mut self.world.notices) {
            match notice {
                Notice::Sent { ticket, acknowledged, .. } => {
                    self.tickets.sent(ticket, acknowledged);
                }
                Notice::Resigned { ticket, done } => self.tickets.resigned(ticket, done),
                Notice::GroupSent { ticket, missing, .. } => {
                    self.tickets.sent_to_group(ticket, &missing);
                }
                Notice::GroupAnswer { ticket, event, is_last } => {
                    self.tickets.answered(ticket, event, is_last);
                }
                Notice::Lighthouses { .. } => self.follow_list(number),
                Notice::Event(_)
                | Notice::Pong { .. }
                | Notice::Keys { .. }
                | Notice::Claimed { .. }
                | Notice::Found { .. }
                | Notice::MapResult { .. }
                | Notice::WorkReport { .. }
                | Notice::GroupProbe { .. }
                | Notice::FunctionGivenUp { .. }
                | Notice::Receipt { .. }
                | Notice::Group { .. }
                | Notice::GroupCurrent { .. }
                | Notice::GroupSize { .. }
                | Notice::RequestCancelled { .. }
                | Notice::GroupReview { .. }
                | Notice::StreamRoom { .. }
                | Notice::Lease(_)
                | Notice::Left
                | Notice::NameTaken { .. }
                | Notice::OutdatedCluster { .. }
                | Notice::Log(..) => {}
            }
        }
        for number in 0..self.processes.len() {
            let Some(until) = &mut self.processes[number].leaving else { continue };
            let now = self.world.clock_of(number);
            if self.world.engine(number).is_some_and(|engine| engine.awaits_work(now)) {
                *until = self.world.now + LEAVE_TIME;
            }
            if *until <= self.world.now || self.world.has_left(number) {
                self.end(number, "it left");
            }
        }
    }

    /// Returns the virtual time since the cluster was created.
    #[must_use]
    pub fn now(&self) -> Duration {
        self.world.now.since(Time::ZERO)
    }

    /// Returns the virtual time of an event, measured from the creation of the cluster.
    #[must_use]
    pub fn moment(&self, seen: &Seen) -> Duration {
        seen.at.since(Time::ZERO)
    }

    /// Advances the time by `span`.
    pub fn advance(&mut self, span: Duration) {
        let end = self.now() + span;
        while self.step(end) {}
    }

    /// Advances the time to the next moment at which something happens, but by at most 10 ms and
    /// not beyond `end`.
    ///
    /// `end` is measured from the creation of the cluster. Returns true if `end` has not been
    /// reached. The clock counts microseconds, so `end` is rounded up to the next one.
    pub fn step(&mut self, end: Duration) -> bool {
        let look = (self.now() + CHECK_INTERVAL).min(end).saturating_sub(self.now());
        self.world.step_until(self.world.now + (look + Duration::from_nanos(999)));
        self.hear();
        self.now() < end
    }

    /// Advances the time until `done` returns true.
    ///
    /// The condition is checked immediately, after each moment at which something happened, and at
    /// least every 10 ms.
    ///
    /// # Errors
    /// `timeout` if the condition did not hold in time. The message contains the last events and
    /// the nodes that are not running.
    pub fn run_until(
        &mut self,
        timeout: Duration,
        mut done: impl FnMut(&Self) -> bool,
    ) -> Result<()> {
        let end = self.now() + timeout;
        loop {
            if done(self) {
                return Ok(());
            }
            if self.now() >= end {
                return Err(self.timed_out("the condition did not hold", timeout));
            }
            self.step(end);
        }
    }

    /// Advances the time until the cluster [is settled](Self::is_settled).
    ///
    /// # Errors
    /// `timeout`.
    pub fn settle(&mut self, timeout: Duration) -> Result<()> {
        let end = self.now() + timeout;
        while !self.is_settled() {
            if self.now() >= end {
                return Err(self.timed_out("the nodes did not come to agree", timeout));
            }
            self.step(end);
        }
        Ok(())
    }

    /// Returns true if every running node lists all running nodes as ALIVE. If the cluster has
    /// lighthouses, all running nodes must be VALID as well.
    #[must_use]
    pub fn is_settled(&self) -> bool {
        if !self.world.is_counted() {
            return false; // a cheap check that nearly always decides
        }
        let running: Vec<_> = self.running().collect();
        let alive = |by: usize, name: &str| {
            self.world.view(by, name).is_some_and(|node| node.status == NodeStatus::Alive)
        };
        self.world.running().all(|by| {
            let valid = self.lighthouses.is_empty() || self.valid_now(by);
            valid && running.iter().all(|name| alive(by, name))
        })
    }

    /// Creates the error of a wait that timed out. The message contains the last events and the
    /// nodes that are not running.
    #[must_use]
    pub fn timed_out(&self, what: &str, timeout: Duration) -> Error {
        let mut text = format!(
            "{what} within {:.3} s (until {:.3} s)",
            timeout.as_secs_f64(),
            self.now().as_secs_f64()
        );
        for process in &self.processes {
            if let Some((at, how)) = process.ended {
                let seconds = at.since(Time::ZERO).as_secs_f64();
                text.push_str(&format!("; {} does not run: {how} at {seconds:.3} s", process.name));
            }
        }
        let mut last: Vec<_> = self.story.iter().rev().take(LAST_EVENTS).collect();
        last.reverse();
        text.push_str(if last.is_empty() { "; no events" } else { "; last events:" });
        for seen in last {
            let seconds = seen.at.since(Time::ZERO).as_secs_f64();
            let (name, event) = (self.name(seen.by), describe(&seen.event));
            text.push_str(&format!("\n  {seconds:9.3} s  {name}  {event}"));
        }
        Error::new(ErrorCode::Timeout, text)
    }

    /// Returns the names of all nodes, in order of creation.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.processes.iter().map(|process| &*process.name)
    }

    /// Returns the names of the running nodes.
    pub fn running(&self) -> impl Iterator<Item = &str> {
        self.world.running().map(|number| self.name(number))
    }

    /// Returns true if `node` is running.
    ///
    /// # Errors
    /// `unknown_node`.
    pub fn is_running(&self, node: &str) -> Result<bool> {
        self.number(node).map(|number| self.world.runs(number))
    }

    /// Returns the name of the node with this number, for example [`Seen::by`]. Returns an empty
    /// string if there is no such node.
    #[must_use]
    pub fn name(&self, number: usize) -> &str {
        self.processes.get(number).map_or("", |process| &process.name)
    }

    /// Returns the first node that is the leader now, by its own clock.
    #[must_use]
    pub fn leader(&self) -> Option<&str> {
        self.world.leading().next().map(|(number, _)| self.name(number))
    }

    /// Returns the events of a node since a given time, oldest first. Events of its earlier
    /// processes are included.
    ///
    /// Reading does not remove events. The cluster keeps the last [`EVENTS_KEPT`] events of all
    /// nodes together. If events of this node were dropped and `since` is zero, the list starts
    /// with a LAGGED event.
    ///
    /// # Errors
    /// `unknown_node`.
    pub fn events(&self, node: &str, kinds: EventKinds, since: Duration) -> Result<Vec<Event>> {
        self.number(node).map(|number| self.story.of(number, kinds, since))
    }

    /// Returns the lines that the engine of a node has logged, oldest first, including those of its
    /// earlier processes. The cluster keeps the last 1024 lines of all nodes together.
    ///
    /// # Errors
    /// `unknown_node`.
    pub fn log(&self, node: &str) -> Result<Vec<(LogLevel, &str)>> {
        let number = self.number(node)?;
        let lines = self.world.log.iter().flatten().filter(|(by, ..)| *by == number);
        Ok(lines.map(|(_, level, text)| (*level, text.as_str())).collect())
    }

    /// Returns the events of all nodes with their times, oldest first.
    pub fn timeline(&self) -> impl DoubleEndedIterator<Item = &Seen> {
        self.story.iter()
    }

    /// Returns the events of all nodes that are newer than the first `read` ones, oldest first, and
    /// the number of all events so far, for the next call.
    pub fn news(&self, read: u64) -> (impl Iterator<Item = &Seen>, u64) {
        self.story.after(read)
    }

    /// Returns a hash of all packets, events and changes of member tables so far, with their times.
    /// The same options and the same calls always give the same hash.
    #[must_use]
    pub fn fingerprint(&self) -> u64 {
        self.world.trace()
    }

    /// Returns the network, to change delays, losses and other properties at any time.
    pub fn network(&mut self) -> &mut Network {
        &mut self.world.network
    }

    /// Returns the underlying world, for faults that [`Cluster`] has no method for. The number of a
    /// node is its position in [`names`](Self::names).
    pub fn world(&mut self) -> &mut World {
        &mut self.world
    }

    /// Returns the number of a node.
    ///
    /// # Errors
    /// `unknown_node`.
    fn number(&self, node: &str) -> Result<usize> {
        self.numbers.get(node).copied().ok_or_else(|| {
            let names = listed(self.names());
            let text = format!("{node:?} is none of the nodes: they are {names}");
            Error::new(ErrorCode::UnknownNode, text)
        })
    }

    /// Returns the number of a running node.
    ///
    /// # Errors
    /// `unknown_node`, `closed`.
    fn runs(&self, node: &str) -> Result<usize> {
        let number = self.number(node)?;
        let ended = self.processes.get(number).and_then(|process| process.ended);
        let Some((at, how)) = ended else { return Ok(number) };
        let seconds = at.since(Time::ZERO).as_secs_f64();
        let text = format!("{node} does not run: {how} at {seconds:.3} s; restart it");
        Err(Error::new(ErrorCode::Closed, text))
    }
}

/// Resolves the settings of a node.
///
/// # Errors
/// `invalid_config`.
fn process(name: &str, config: &Config, lighthouses: &[String]) -> Result<Process> {
    let settings = settings(config, lighthouses)?;
    Ok(Process { name: name.into(), settings, ended: None, leaving: None })
}
