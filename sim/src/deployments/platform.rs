//! The platform that starts and stops processes, and the loop that runs them.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::time::Duration;

use seafoam_proto::unstable::HoldKey;
use seafoam_proto::{Config, GroupEvent, Notice, Time};

use super::application::Application;
use super::checkers::{Claims, Leaders, Report, Work};
use super::claiming::Caller;
use super::dns::Dns;
use super::drawn::{Control, Drawn, Mode};
use super::messaging::Messaging;
use super::predecessor::PredecessorCheck;
use super::scheduling::Schedule;
use super::seeds::Seeds;
use crate::maps::MapUsers;
use crate::network::Delay;
use crate::random::Random;
use crate::world::World;

/// DNS name of all long-lived processes. Each voter also has its own name in DNS.
const SERVICE: &str = "shop";
const HIDDEN_PREDECESSOR: &str = "the entry of a sole voter did not resolve to its predecessor";
/// Interval at which the platform and the applications look at their timers.
pub(crate) const TICK: Duration = Duration::from_millis(100);
/// Time from SIGTERM to SIGKILL.
const GRACE: Duration = Duration::from_secs(30);
/// The timeout with which the bindings leave the cluster.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(5);
/// Time until a process that has lost its name closes, if it is new and otherwise. It matches the runtime.
const CONFLICT_GRACE: [Duration; 2] = [Duration::from_millis(250), Duration::from_secs(5)];
/// Time until the platform restarts a process that has failed.
const BACKOFF: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    /// A process with a stable name that is a voter, or will become one.
    Voter,
    Replica,
    /// A short-lived member that makes one claim and leaves, like `seafoam once`.
    Command,
    /// A process that calls the map without a copy. Only a restart of all processes replaces it.
    Client,
}

/// A host with its address, and the process that the platform keeps running there.
pub(crate) struct Pod {
    pub(crate) name: String,
    pub(crate) role: Role,
    /// The voter list in its configuration.
    pub(crate) list: Vec<String>,
    pub(crate) started: Time,
    /// When its DNS records exist and its health check passes.
    pub(crate) ready_at: Time,
    /// When it received SIGTERM.
    pub(crate) terminated: Option<Time>,
    /// When the process closes because another one has its name, or restarts after that.
    fails_at: Time,
    seeds: Seeds,
    predecessor: Option<PredecessorCheck>,
    pub(super) application: Option<Application>,
    pub(super) caller: Caller,
}

pub(crate) struct Platform {
    pub(crate) world: World,
    pub(crate) drawn: Drawn,
    pub(crate) random: Random,
    dns: Dns,
    /// The pods that exist, by node.
    pub(crate) pods: BTreeMap<usize, Pod>,
    /// The voter list in the configuration of new pods.
    pub(crate) list: Vec<String>,
    /// The last node of each voter, which has its disk.
    volumes: BTreeMap<String, usize>,
    /// Number of names that were given to pods.
    names: usize,
    /// Whether the present deployment gives at least half of the voters an empty disk.
    pub(crate) may_stall: bool,
    /// Whether it makes at least half of them new, with or without a disk.
    pub(crate) outnumbers_voters: bool,
    next_tick: Time,
    pub(crate) report: Report,
    pub(crate) leaders: Leaders,
    pub(crate) work: Work,
    pub(crate) claims: Claims,
    pub(super) schedule: Schedule,
    pub(super) messaging: Messaging,
    pub(crate) maps: MapUsers,
}

impl Platform {
    pub(crate) fn new(seed: u64, drawn: Drawn, random: Random, logs: bool) -> Self {
        let mut world = World::new(seed, Config::new().insecure(true).listen_ip("10.0.0.0"));
        world.leave_reading_to_caller();
        world.log = logs.then(VecDeque::new);
        world.network.delay = Delay::Uniform(drawn.delay / 10, drawn.delay);
        world.network.loss_permille = drawn.loss_permille;
        world.store.loss_permille = drawn.loss_permille / 3;
        if drawn.mode == Mode::Machine {
            world.use_one_machine();
        }
        world.share_machines(drawn.nodes_per_machine);
        Self {
            world,
            random,
            dns: Dns::new(drawn.dns_cache),
            pods: BTreeMap::new(),
            list: Vec::new(),
            volumes: BTreeMap::new(),
            names: 0,
            may_stall: false,
            outnumbers_voters: false,
            next_tick: Time::ZERO,
            report: Report::default(),
            leaders: Leaders::default(),
            work: Work::new(drawn.lease, drawn.has_store()),
            claims: Claims::default(),
            schedule: Schedule::default(),
            messaging: Messaging::default(),
            maps: MapUsers::default(),
            drawn,
        }
    }

    pub(crate) fn note(&mut self, text: impl std::fmt::Display) {
        self.report.note(self.world.now, text);
    }

    pub(crate) fn new_name(&mut self, role: Role) -> String {
        self.names += 1;
        format!("{role:?}-{}", self.names).to_lowercase()
    }

    /// Returns all pods.
    pub(crate) fn nodes(&self) -> Vec<usize> {
        self.pods.keys().copied().collect()
    }

    pub(crate) fn leader(&self) -> Option<usize> {
        self.world.leading().next().map(|(node, _)| node)
    }

    pub(crate) fn any_with_role(&mut self, role: Role) -> Option<usize> {
        self.random.pick(&self.with_role(role)).copied()
    }

    /// Returns the pods with a role that are not shutting down.
    pub(crate) fn with_role(&self, role: Role) -> Vec<usize> {
        let pods = self.pods.iter().filter(|(_, pod)| pod.role == role && pod.terminated.is_none());
        pods.map(|(node, _)| *node).collect()
    }

    /// Returns the voters and replicas that are not shutting down.
    pub(crate) fn long_lived(&self) -> Vec<usize> {
        [self.with_role(Role::Voter), self.with_role(Role::Replica)].concat()
    }

    /// Creates a pod with a new name.
    pub(crate) fn create(&mut self, role: Role) -> usize {
        let name = self.new_name(role);
        self.create_as(role, &name)
    }

    /// Creates a pod at a new address, with the present configuration.
    pub(crate) fn create_as(&mut self, role: Role, name: &str) -> usize {
        let (node, now) = (self.world.add_host(), self.world.now);
        let published = now + self.random.span(self.drawn.dns_late / 2, self.drawn.dns_late);
        if role != Role::Command {
            self.dns.publish(SERVICE, node, published);
        }
        let peers = self.stored_peers(name);
        if role == Role::Voter {
            self.dns.publish(name, node, published);
            self.attach_disk(name, node);
        }
        self.set_clocks(node);
        if self.drawn.has(Control::DeadNetwork) {
            self.world.network.partition(&[node], &(0..node).collect::<Vec<_>>());
        }
        let pod = Pod {
            name: name.to_owned(),
            role,
            list: self.list.clone(),
            started: now,
            ready_at: published + self.random.up_to(Duration::from_secs(3)),
            terminated: None,
            fails_at: Time::NEVER,
            seeds: Seeds::default(),
            predecessor: None,
            application: None,
            caller: Caller::default(),
        };
        self.pods.insert(node, pod);
        self.start_process(node);
        self.pods.entry(node).and_modify(|pod| pod.seeds.peers = peers);
        node
    }

    /// Returns the addresses of the members that the last process of a voter with a disk has listed.
    fn stored_peers(&self, name: &str) -> Vec<SocketAddr> {
        let table = self.volumes.get(name).into_iter().flat_map(|node| self.world.table(*node));
        let others = table.filter(|member| member.is_healthy() && *member.name != *name);
        others.filter_map(|member| Some(SocketAddr::new(member.ip?, member.port))).collect()
    }

    fn attach_disk(&mut self, name: &str, node: usize) {
        if self.drawn.mode != Mode::Disks {
            return;
        }
        match self.volumes.insert(name.to_owned(), node) {
            Some(earlier) => self.world.hosts[node].disk = self.world.hosts[earlier].disk.clone(),
            None => self.world.give_disk(node),
        }
        if self.drawn.has(Control::LyingDisks) {
            self.world.lose_synced_claims(node);
        }
    }

    fn set_clocks(&mut self, node: usize) {
        let mut around_zero = |most: u64| self.random.below(2 * most + 1) as i64 - most as i64;
        let (ppm, offset_millis) = (around_zero(self.drawn.drift_ppm), around_zero(20));
        let offset_millis = if self.world.is_one_machine { 0 } else { offset_millis };
        let has_skew = self.drawn.has_tasks && node % 3 == 2 && !self.world.is_one_machine;
        let offset_millis = if has_skew { around_zero(60_000) } else { offset_millis };
        self.world.set_clock(node, Duration::ZERO, ppm);
        let hours_back = if self.drawn.has(Control::ClocksSetBack) { node as i64 } else { 0 };
        self.world.set_wall(node, offset_millis - hours_back * 3_600_000);
        if self.world.now == Time::ZERO {
            self.world.hosts[node].gain_millis = self.drawn.gain.as_millis() as u64;
        }
    }

    fn start_process(&mut self, node: usize) {
        let Some(pod) = self.pods.get_mut(&node) else { return };
        let service = self.drawn.service_is_seed.then(|| SERVICE.to_owned());
        let config = Config::new().insecure(true).listen_ip("10.0.0.0").name(&*pod.name);
        let config = config
            .initial_hosts(service.iter().map(|host| format!("{host}:7000")).collect::<Vec<_>>());
        let config = config.leader_lease_millis(self.drawn.lease.as_millis() as u32);
        let config = config.max_datagram_bytes(self.drawn.datagram_bytes);
        let config = config.wait_for_name(self.drawn.waits_for_name);
        let has_arbiter = self.drawn.mode == Mode::Arbiter;
        let config = match has_arbiter {
            true => config.arbiter("custom").leader_eligible(pod.role != Role::Command),
            false if self.world.is_one_machine => {
                config.listen_ip("127.0.0.1").cluster_name("shop")
            }
            false => config.lighthouses(entries(&pod.list)),
        };
        self.world.configure(config);
        let neighbours: Vec<_> =
            self.world.running().filter(|_| self.world.is_one_machine).collect();
        self.world.start_as(node, &pod.name, &neighbours);
        let is_sole_voter = voters_of(&self.world, node) == [pod.name.clone()];
        pod.predecessor = is_sole_voter.then(|| {
            PredecessorCheck::begin(&mut self.world, node, &pod.name, self.drawn.waits_for_name)
        });
        // A list on the disk replaces the configured one.
        let voters = voters_of(&self.world, node).into_iter().filter(|name| *name != pod.name);
        pod.seeds = Seeds::new(service.into_iter().chain(voters));
        pod.seeds.follow(&mut self.world, &mut self.dns, node);
        let works = pod.role == Role::Replica || pod.role == Role::Voter && self.drawn.voters_work;
        let works =
            works && !self.drawn.has_tasks && !self.drawn.has_messages && !self.drawn.has_maps;
        if self.drawn.has_messages {
            self.messaging.start(&mut self.world, node, pod.role);
        }
        let stop_time = self.random.up_to(self.drawn.stop_time);
        pod.application = (works && self.drawn.mode != Mode::NoVoters)
            .then(|| Application::start(&mut self.world, node, &self.drawn, stop_time));
        (pod.started, pod.fails_at) = (self.world.now, Time::NEVER);
        pod.caller = Caller::new(works);
        let text = format!("{} starts as node {node} with the voters {:?}", pod.name, pod.list);
        self.note(text);
        if self.drawn.has_maps {
            self.open_map(node);
        }
    }

    /// Sends SIGTERM. The application leaves the cluster, stops its work and exits.
    pub(crate) fn terminate(&mut self, node: usize) {
        let now = self.world.now;
        let Some(pod) = self.pods.get_mut(&node).filter(|it| it.terminated.is_none()) else {
            return;
        };
        self.world.resume(node);
        pod.terminated = Some(now);
        self.messaging.note_departure(&self.world);
        self.observe_map();
        self.dns.withdraw(node, now + self.random.up_to(self.drawn.dns_stale));
        if self.drawn.has(Control::SkipsLeave) {
            self.end_process(node);
        }
        self.world.command(node, |engine, now| engine.shut_down(now, LEAVE_TIMEOUT));
        self.note(format_args!("node {node} gets SIGTERM"));
    }

    /// Removes a pod, and kills its process if that still runs.
    pub(crate) fn remove(&mut self, node: usize) {
        if self.world.runs(node) && !self.drawn.addresses_refuse && self.has_voters() {
            self.claims.exits_unseen(node);
        }
        self.end_process(node);
        if !self.drawn.addresses_refuse {
            self.world.vanish(node);
        }
        self.dns.withdraw(node, self.world.now + self.drawn.dns_stale);
        self.pods.remove(&node);
    }

    pub(crate) fn end_process(&mut self, node: usize) {
        if !self.world.runs(node) {
            return;
        }
        self.note(format_args!("node {node} exits"));
        if self.pods.get(&node).is_some_and(|pod| pod.terminated.is_none()) {
            self.messaging.note_fault(self.world.now);
        }
        self.messaging.note_departure(&self.world);
        // A mistaken list can then decide without the old voters.
        if self.outnumbers_voters && self.pods.get(&node).is_some_and(|it| it.role == Role::Voter) {
            self.claims.note_loss();
        }
        if self.is_cut_off_from_voters(node) {
            self.claims.exits_unseen(node);
        }
        self.claims.exited(node);
        let lacks_store = self.world.engine(node).is_some_and(|it| it.stats().arbiter_failing > 0);
        let has_old_list = self.pods.get(&node).is_some_and(|pod| pod.list != self.list);
        let mut voters = self.pods.iter().filter(|(_, pod)| pod.role == Role::Voter);
        let lacks_voters = self.has_voters() && !voters.any(|(voter, _)| self.world.runs(*voter));
        if lacks_store || lacks_voters || has_old_list && !self.drawn.changes_by_call {
            self.claims.exited_unheard(node);
        }
        self.work.exited(node);
        self.schedule.exited(node);
        self.close_map(node);
        self.world.crash(node);
    }

    pub(super) fn is_cut_off_from_voters(&self, node: usize) -> bool {
        let is_unreachable = |voter: &usize| !self.world.network.reaches(node, *voter);
        self.has_voters() && self.with_role(Role::Voter).iter().any(is_unreachable)
    }

    const fn has_voters(&self) -> bool {
        matches!(self.drawn.mode, Mode::Disks | Mode::Memory)
    }

    pub(crate) fn wait(&mut self, span: Duration) {
        self.wait_until(span, |_| false);
    }

    pub(crate) fn wait_between(&mut self, least: Duration, most: Duration) {
        let span = self.random.span(least, most);
        self.wait(span);
    }

    /// Waits for a random time of up to `most_millis`.
    pub(crate) fn wait_up_to(&mut self, most_millis: u64) {
        let span = Duration::from_millis(self.random.below(most_millis));
        self.wait(span);
    }

    /// Runs everything until `done`, which is called once per tick. Returns false after `limit`.
    pub(crate) fn wait_until(
        &mut self,
        limit: Duration,
        mut done: impl FnMut(&mut Self) -> bool,
    ) -> bool {
        let end = self.world.now + limit;
        while !done(self) {
            if self.world.now >= end {
                return false;
            }
            self.run_to(end.min(self.next_tick));
            if self.world.now >= self.next_tick {
                self.next_tick = self.world.now + TICK;
                self.tick();
            }
        }
        true
    }

    /// Advances the time. Applications and checkers see each output at the moment when it appears.
    fn run_to(&mut self, end: Time) {
        loop {
            while self.take_outputs() {}
            if self.world.now >= end {
                return;
            }
            let applications = self.pods.values().filter_map(|pod| pod.application.as_ref());
            let due = applications.map(|it| it.next(&self.world)).min().unwrap_or(end).min(end);
            let tenures = self.world.tenures().len();
            self.world.run_until(due.since(self.world.now), |world| {
                has_outputs(world)
                    || world.tenures().len() > tenures
                    || self.maps.has_new_record(world)
            });
        }
    }

    /// Passes the outputs of the engines on, and runs the applications that are due. Returns whether
    /// this has caused further outputs.
    fn take_outputs(&mut self) -> bool {
        let now = self.world.now;
        for (node, level, text) in self.world.log.iter_mut().flat_map(|log| log.drain(..)) {
            self.report.note(now, format_args!("  node {node} logs: {level:?}: {text}"));
        }
        if self.maps.has_new_record(&self.world) {
            self.observe_map();
        }
        let keeps_terms = matches!(self.drawn.mode, Mode::Disks | Mode::Machine)
            || self.drawn.mode == Mode::Arbiter && !self.leaders.has_lost_record;
        let has_skew = self.drawn.has_tasks && !keeps_terms;
        self.leaders.check(&self.world, has_skew, &mut self.report);
        for seen in std::mem::take(&mut self.world.seen_in_groups) {
            self.read_group_event(&seen);
            let Some(application) = self.application(seen.by) else { continue };
            if matches!(seen.event, GroupEvent::Work { .. } | GroupEvent::Closed { .. }) {
                application.receive(now, seen.event);
            }
        }
        for (node, key) in std::mem::take(&mut self.world.changed_holds) {
            if let (HoldKey::Job(_), Some(application)) = (key, self.application(node)) {
                application.wake();
            }
        }
        for (node, notice) in std::mem::take(&mut self.world.notices) {
            if matches!(notice, Notice::Sent { ticket: super::messaging::READY, .. }) {
                self.on_ready(node);
            } else if let (Notice::NameTaken { at_once, .. }, Some(pod)) =
                (notice, self.pods.get_mut(&node))
            {
                pod.fails_at = now + CONFLICT_GRACE[usize::from(!at_once)];
                self.note(format_args!("node {node} loses its name"));
            }
        }
        for (ticket, result) in std::mem::take(&mut self.world.claimed) {
            self.on_claim_result(ticket, result);
        }
        for (node, ticket, result) in std::mem::take(&mut self.world.map_results) {
            self.on_map_result(node, ticket, result);
        }
        for pod in self.pods.values_mut() {
            if let Some(application) =
                pod.application.as_mut().filter(|it| it.next(&self.world) <= now)
            {
                application.run(&mut self.world, &mut self.work, &mut self.report);
            }
        }
        has_outputs(&self.world)
    }

    fn application(&mut self, node: usize) -> Option<&mut Application> {
        self.pods.get_mut(&node)?.application.as_mut()
    }

    fn tick(&mut self) {
        self.world.seen.clear();
        self.observe_map();
        self.work.observe(&self.world, self.pods.keys().copied());
        for node in self.nodes() {
            if self.world.is_held_up(node) {
                continue;
            }
            self.world.follow_wall_clock(node);
            self.look_for_predecessor(node);
            self.supervise(node);
            self.make_claims(node);
            self.post_message(node);
            self.call_map(node, 150);
            if self.drawn.has_tasks {
                self.run_tasks(node);
            }
        }
    }

    fn look_for_predecessor(&mut self, node: usize) {
        let Some(pod) = self.pods.get_mut(&node).filter(|_| self.world.runs(node)) else { return };
        if pod.predecessor.take_if(|it| it.advance(&mut self.world, &mut self.dns, node)).is_none()
        {
            return;
        }
        let name = &self.pods[&node].name;
        let mut earlier = self.pods.range(..node);
        if earlier.any(|(other, it)| it.name == *name && self.world.runs(*other)) {
            self.report.broken_assumption = Some(HIDDEN_PREDECESSOR);
            self.note(HIDDEN_PREDECESSOR);
        }
    }

    fn supervise(&mut self, node: usize) {
        let (now, runs) = (self.world.now, self.world.runs(node));
        let Some(pod) = self.pods.get_mut(&node) else { return };
        let is_idle = pod.application.as_ref().is_none_or(Application::is_idle)
            && !self.schedule.is_working(node);
        let has_finished = !runs || self.world.has_left(node) && is_idle;
        if pod.terminated.is_some_and(|at| has_finished || now >= at + GRACE) {
            self.remove(node);
        } else if now >= pod.fails_at && runs {
            (pod.fails_at, pod.application) = (now + BACKOFF, None);
            self.end_process(node);
        } else if now >= pod.fails_at {
            self.start_process(node);
        } else if runs {
            if pod.terminated.is_none() {
                pod.seeds.follow(&mut self.world, &mut self.dns, node);
            }
            pod.application.iter_mut().for_each(|it| it.tick(&self.world));
        }
    }
}

fn has_outputs(world: &World) -> bool {
    !world.changed_holds.is_empty()
        || !world.seen_in_groups.is_empty()
        || !world.claimed.is_empty()
        || !world.map_results.is_empty()
}

/// Returns the entries of `lighthouses` for voters with these names.
pub(crate) fn entries(names: &[String]) -> Vec<String> {
    names.iter().map(|name| format!("{name}={name}:7000")).collect()
}

/// Returns the names in the voter list that a node uses.
pub(crate) fn voters_of(world: &World, node: usize) -> Vec<String> {
    let list = world.engine(node).and_then(|engine| engine.lighthouse_list());
    let entries = list.iter().flat_map(|(_, list)| list.split(','));
    entries.filter_map(|entry| Some(entry.split_once('=')?.0.to_owned())).collect()
}
