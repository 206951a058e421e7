//! One machine in virtual time, and the checks of its tenures.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

use seafoam_proto::secure::{Entropy, Key, KeyList, Seeded};
use seafoam_proto::{Config, StreamFailure, TcpProbeResult, Transmit};

use super::kernel::Kernel;
use super::process::{Process, Spec, address};

const TICK: u64 = 10;
/// Time for which the children of a killed process go on working.
const CHILDREN_WORK: u64 = 1500;
/// Maximum number of processes that are interrupted within a system call at the same time.
const MAX_INTERRUPTED: u32 = 3;

/// A fault that the checks must find.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Defect {
    SharedLocks,
    PausedSlotsLookVacant,
    NoDeputy,
    /// Children do the work, but no setting says so.
    UnannouncedChildren,
    /// The wall clock runs backwards.
    FallingClock,
}

/// Who does the work of a process, and the setting for that.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Workers {
    #[default]
    Itself,
    AwaitedChildren,
    ChildrenWithoutWill,
}

/// How many cases each check has seen.
#[derive(Clone, Copy, Default, Debug)]
pub struct Counts {
    pub deployments: u64,
    pub interruptions: u64,
    /// Tenures that were checked for a second holder and a falling term.
    pub tenures: u64,
    /// Jobs that were checked to stay with their holder while the holder of the lock was paused.
    pub bystanders: u64,
}

enum Input {
    Datagram(usize, Vec<u8>),
    Request(usize, u64, Vec<u8>),
    Response(u64, Result<Vec<u8>, StreamFailure>),
    Probed(u64, TcpProbeResult),
    Store(u64),
}

#[derive(Default)]
pub struct World {
    pub now: Cell<u64>,
    pub kernel: Rc<RefCell<Kernel>>,
    pub workers: Workers,
    pub defect: Option<Defect>,
    /// The keys with which the processes of each cluster run.
    pub keys: RefCell<[KeyList; 2]>,
    /// The term in each `state_dir`.
    pub disks: RefCell<BTreeMap<usize, u64>>,
    /// `None` for the default.
    pub lease_millis: Cell<Option<u32>>,
    pub is_disk_broken: Cell<bool>,
    pub clock_set_back: Cell<u64>,
    /// One of this many system calls is interrupted, or none if this is 0.
    pub interrupts_one_in: Cell<u64>,
    pub counts: RefCell<Counts>,
    pub violations: RefCell<Vec<String>>,
    pub log: RefCell<Vec<String>>,
    random: RefCell<Option<Seeded>>,
    processes: RefCell<Vec<Rc<Process>>>,
    /// The processes that have not exited.
    live: RefCell<Vec<Rc<Process>>>,
    /// The inputs of each process, with the time from which they arrive.
    inputs: RefCell<Vec<VecDeque<(u64, Input)>>>,
    /// Killed processes, and when their children exit.
    orphans: RefCell<Vec<(Rc<Process>, u64)>>,
    /// The last term of each cluster and subject.
    terms: RefCell<BTreeMap<(usize, &'static str), u64>>,
    interrupted: Cell<u32>,
}

impl World {
    pub fn new(seed: u64, workers: Workers, defect: Option<Defect>) -> Self {
        let world =
            Self { random: Some(Seeded::new(seed)).into(), workers, defect, ..Self::default() };
        *world.keys.borrow_mut() = [0, 1].map(|_| KeyList(vec![world.new_key()]));
        world
    }

    pub fn has(&self, defect: Defect) -> bool {
        self.defect == Some(defect)
    }

    pub fn below(&self, bound: u64) -> u64 {
        let mut bytes = [0; 8];
        assert!(self.random.borrow_mut().as_mut().unwrap().fill(&mut bytes));
        u64::from_le_bytes(bytes) % bound
    }

    pub fn new_key(&self) -> Key {
        Key::generate(self.random.borrow_mut().as_mut().unwrap()).unwrap()
    }

    pub fn wall_millis(&self) -> u64 {
        let fall = if self.has(Defect::FallingClock) { 2 * self.now.get() } else { 0 };
        1_800_000_000_000 + self.now.get() - self.clock_set_back.get() - fall
    }

    pub fn note(&self, text: impl std::fmt::Display) {
        self.log.borrow_mut().push(format!("{} ms: {text}", self.now.get()));
    }

    pub fn violate(&self, text: String) {
        self.note(format!("VIOLATION: {text}"));
        self.violations.borrow_mut().push(text);
    }

    pub fn process(&self, id: usize) -> Rc<Process> {
        self.processes.borrow()[id].clone()
    }

    pub fn live(&self) -> Vec<Rc<Process>> {
        self.live.borrow().clone()
    }

    /// Returns the live process whose application has the subject.
    pub fn holder(&self, cluster: usize, subject: &str) -> Option<Rc<Process>> {
        let holds =
            |it: &Rc<Process>| it.spec.cluster == cluster && it.term(self, subject).is_some();
        self.live().into_iter().find(holds)
    }

    pub fn start(&self, spec: Spec) -> Rc<Process> {
        let config = Config::new().without_env().multicast_enabled(false);
        let config = config.leader_eligible(!spec.is_ineligible);
        let config = config.last_will(self.workers != Workers::ChildrenWithoutWill);
        let config = config.last_will_awaits_children(self.workers == Workers::AwaitedChildren);
        let mut settings = config.resolve().unwrap();
        settings.leader_lease_millis =
            self.lease_millis.get().unwrap_or(settings.leader_lease_millis);
        settings.keys = self.keys.borrow()[spec.cluster].clone();
        let id = self.processes.borrow().len();
        self.note(format!("p{id} starts: {spec:?}"));
        let process = Rc::new(Process::start(self, id, spec, &settings));
        self.processes.borrow_mut().push(process.clone());
        self.live.borrow_mut().push(process.clone());
        self.inputs.borrow_mut().push(VecDeque::new());
        self.contact_others(&process);
        process
    }

    fn contact_others(&self, process: &Process) {
        let others = self.live().into_iter().filter(|it| it.spec.cluster == process.spec.cluster);
        let seeds: Vec<_> = others.map(|it| address(it.id)).collect();
        process.feed(self, |engine, now| engine.contact(now, &seeds));
    }

    /// Kills a process. Its children go on with its work for a moment.
    pub fn kill(&self, process: &Rc<Process>) {
        let has_children = self.workers != Workers::Itself || self.has(Defect::UnannouncedChildren);
        self.exit(process, if has_children { CHILDREN_WORK } else { 0 });
    }

    fn exit(&self, process: &Rc<Process>, children_work: u64) {
        if process.is_killed.replace(true) {
            return;
        }
        self.note(format!("p{} exits", process.id));
        self.live.borrow_mut().retain(|it| it.id != process.id);
        let keeps_slot = children_work > 0 && self.workers == Workers::AwaitedChildren;
        self.kernel.borrow_mut().close_all(process.id, keeps_slot);
        self.orphans.borrow_mut().push((process.clone(), self.now.get() + children_work));
        self.inputs.borrow_mut()[process.id].clear();
    }

    fn deliver(&self, to: usize, delay: u64, input: Input) {
        if !self.process(to).is_killed.get() {
            self.inputs.borrow_mut()[to].push_back((self.now.get() + delay, input));
        }
    }

    pub fn store(&self, process: usize, term: u64) {
        self.deliver(process, self.below(60), Input::Store(term));
    }

    pub fn send(&self, from: usize, transmit: Transmit) {
        let id_of = |to: std::net::SocketAddr| usize::from(to.port() - 1000);
        let is_gone = |to| self.process(id_of(to)).is_killed.get();
        match transmit {
            Transmit::Datagram { to, bytes } => {
                self.deliver(id_of(to), 0, Input::Datagram(from, bytes));
            }
            Transmit::Stream { to, token, .. } if is_gone(to) => {
                self.deliver(from, 0, Input::Response(token, Err(StreamFailure::Refused)));
            }
            Transmit::Stream { to, token, request, .. } => {
                self.deliver(id_of(to), 0, Input::Request(from, token, request));
                // The engine ignores the second result of an exchange.
                self.deliver(from, 2000, Input::Response(token, Err(StreamFailure::TimedOut)));
            }
            Transmit::TcpProbe { to, token, .. } => {
                let result =
                    if is_gone(to) { TcpProbeResult::Refused } else { TcpProbeResult::Accepted };
                self.deliver(from, 0, Input::Probed(token, result));
            }
            _ => {}
        }
    }

    fn receive(&self, process: &Process, input: Input) {
        process.feed(self, |engine, now| match input {
            Input::Datagram(from, bytes) => engine.handle_datagram(now, address(from), &bytes),
            Input::Request(from, token, request) => {
                let response = engine.serve_stream(now, address(from), &request);
                self.deliver(
                    from,
                    0,
                    Input::Response(token, response.ok_or(StreamFailure::Broken)),
                );
            }
            Input::Response(token, response) => engine.handle_stream(now, token, response),
            Input::Probed(token, result) => engine.handle_tcp_probe(now, token, result),
            Input::Store(term) => {
                let is_written = !self.is_disk_broken.get();
                if is_written {
                    self.disks.borrow_mut().insert(process.spec.disk.unwrap(), term);
                }
                engine.handle_lock_term(now, term, is_written);
            }
        });
    }

    /// Lets all other processes run for a while, in the middle of what this one does.
    pub fn maybe_interrupt(&self, process: &Process) {
        let (odds, depth) = (self.interrupts_one_in.get(), self.interrupted.get());
        if odds == 0 || depth >= MAX_INTERRUPTED || self.below(odds) != 0 {
            return;
        }
        let millis = self.below([100, 1500, 4000, 14_000][self.below(4) as usize]);
        self.note(format!("p{} is interrupted for {millis} ms", process.id));
        self.counts.borrow_mut().interruptions += 1;
        self.interrupted.set(depth + 1);
        // Only the interrupted process would notice this exit too late.
        let others = self.live().into_iter().filter(|it| it.id != process.id).collect::<Vec<_>>();
        if !others.is_empty() && self.below(3) == 0 {
            self.run(self.below(millis + 1));
            let victim = &others[self.below(others.len() as u64) as usize];
            if !victim.is_killed.get() && victim.leaves_at.get().is_none() {
                self.kill(victim);
                self.start(victim.spec.clone());
            }
        }
        self.run(millis);
        self.interrupted.set(depth);
    }

    pub fn run(&self, millis: u64) {
        let end = self.now.get() + millis;
        while self.now.get() < end {
            self.now.set(self.now.get() + TICK);
            let now = self.now.get();
            for (orphan, _) in self.orphans.borrow_mut().extract_if(.., |(_, end)| *end <= now) {
                self.kernel.borrow_mut().close_all(orphan.id, false);
            }
            let mut live = self.live();
            let first = self.below(live.len() as u64 + 1);
            live.rotate_left(first as usize);
            for process in live {
                if process.is_running(self) {
                    self.run_process(&process);
                }
            }
        }
    }

    fn run_process(&self, process: &Rc<Process>) {
        let now = self.now.get();
        let keys = self.keys.borrow()[process.spec.cluster].clone();
        if process.keys.replace(keys.clone()) != keys {
            process.feed(self, |engine, _| engine.replace_keys(&keys).unwrap());
        }
        let waiting = std::mem::take(&mut self.inputs.borrow_mut()[process.id]);
        let (due, later): (VecDeque<_>, _) = waiting.into_iter().partition(|(at, _)| *at <= now);
        self.inputs.borrow_mut()[process.id] = later;
        due.into_iter().for_each(|(_, input)| self.receive(process, input));
        match process.leaves_at.get() {
            Some(_) if process.has_left.get() => return self.exit(process, 0),
            Some(at) if at <= now => {
                process.leaves_at.set(Some(u64::MAX));
                process.feed(self, |engine, now| {
                    engine.shut_down(now, seafoam_proto::limits::GROUP_LEAVE);
                });
            }
            None if now.is_multiple_of(2000) => self.contact_others(process),
            _ => {}
        }
        process.run(self);
    }

    /// Checks a tenure that begins. A paused process counts as a holder until its lease has expired.
    pub fn on_tenure(&self, process: &Process, subject: &'static str, term: u64) {
        if process.term(self, subject).is_none() {
            return;
        }
        let (cluster, id) = (process.spec.cluster, process.id);
        self.counts.borrow_mut().tenures += 1;
        let orphans = self.orphans.borrow().clone();
        let orphans = orphans.into_iter().filter(|(_, end)| self.now.get() < *end);
        for other in self.live().into_iter().chain(orphans.map(|(it, _)| it)) {
            if other.id == id
                || other.spec.cluster != cluster
                || other.term(self, subject).is_none()
            {
                continue;
            }
            self.violate(format!("second holder of {subject:?}: p{id} and p{}", other.id));
        }
        let last = self.terms.borrow_mut().insert((cluster, subject), term);
        if last >= Some(term) {
            self.violate(format!("falling term of {subject:?}: p{id} has {term} after {last:?}"));
        }
    }
}
