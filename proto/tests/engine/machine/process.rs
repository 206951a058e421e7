//! One process: its engine, its sockets, and an application that leads and holds jobs.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use seafoam_proto::secure::KeyList;
use seafoam_proto::unstable::{HoldKey, LockHost, LockSockets, WorkState};
use seafoam_proto::{Engine, LocalNode, Notice, Settings, Time};

use super::kernel::Socket;
use super::world::{Defect, World};

/// The subject of a tenure that is not a job.
pub const LEAD: &str = "";

/// How a process is started. Times in the simulation are milliseconds.
#[derive(Clone, Debug, Default)]
pub struct Spec {
    /// Which of the clusters with the same name it belongs to.
    pub cluster: usize,
    /// What its application waits for: [`LEAD`], or the names of jobs.
    pub subjects: Vec<&'static str>,
    pub is_ineligible: bool,
    pub user: u32,
    /// The index of its `state_dir`.
    pub disk: Option<usize>,
}

pub struct Process {
    pub id: usize,
    pub spec: Spec,
    pub engine: RefCell<Engine>,
    /// Borrowed while the process is interrupted within a step.
    pub sockets: RefCell<Option<LockSockets<Socket>>>,
    /// The term and the end of each tenure, as the application knows them.
    pub tenures: RefCell<BTreeMap<&'static str, (u64, Time)>>,
    pub keys: RefCell<KeyList>,
    pub paused_until: Cell<u64>,
    pub is_killed: Rc<Cell<bool>>,
    /// When the application has finished its shutdown and leaves.
    pub leaves_at: Cell<Option<u64>>,
    pub has_left: Cell<bool>,
    /// Number of its attempts to connect to a name.
    pub connects: Cell<u64>,
    step_at: Cell<u64>,
    started: u64,
    /// Microseconds of its clock per millisecond of the simulation.
    rate: u64,
}

pub fn address(id: usize) -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], 1000 + u16::try_from(id).unwrap()))
}

fn key_of(subject: &str) -> HoldKey {
    if subject == LEAD { HoldKey::Lead } else { HoldKey::Job(subject.into()) }
}

impl Process {
    pub fn start(world: &World, id: usize, spec: Spec, settings: &Settings) -> Self {
        let (wall, seed) = (world.wall_millis(), world.below(u64::MAX));
        let name = format!("p{id}").into();
        let me = LocalNode { name, address: address(id), generation: wall, instance: seed, seed };
        let mut engine = Engine::new(Time::ZERO, wall, settings, me);
        assert!(engine.use_machine_lock());
        if let Some(disk) = spec.disk {
            engine.restore_lock_term(world.disks.borrow().get(&disk).copied().unwrap_or(0));
        }
        for subject in &spec.subjects {
            engine.want_hold(Time::ZERO, &key_of(subject), true).unwrap();
        }
        Self {
            id,
            spec,
            engine: engine.into(),
            sockets: None.into(),
            tenures: RefCell::default(),
            keys: settings.keys.clone().into(),
            paused_until: 0.into(),
            is_killed: Rc::default(),
            leaves_at: None.into(),
            has_left: false.into(),
            connects: 0.into(),
            step_at: 0.into(),
            started: world.now.get(),
            rate: 999 + world.below(3),
        }
    }

    pub fn now(&self, world: &World) -> Time {
        Time((world.now.get() - self.started) * self.rate)
    }

    pub fn is_running(&self, world: &World) -> bool {
        !self.is_killed.get()
            && world.now.get() >= self.paused_until.get()
            && self.sockets.try_borrow_mut().is_ok()
    }

    /// Returns the term if the application would act on the subject at this moment.
    pub fn term(&self, world: &World, subject: &str) -> Option<u64> {
        let (term, until) = *self.tenures.borrow().get(subject)?;
        (self.now(world) < until).then_some(term)
    }

    /// Calls the engine, and passes its outputs to the application and the network.
    pub fn feed<R>(&self, world: &World, call: impl FnOnce(&mut Engine, Time) -> R) -> R {
        let (mut engine, now) = (self.engine.borrow_mut(), self.now(world));
        let result = call(&mut engine, now);
        while let Some(key) = engine.advance_holds(now) {
            self.follow_hold(world, &mut engine, &key);
        }
        while let Some(notice) = engine.poll_notice() {
            match notice {
                Notice::Left => self.has_left.set(true),
                Notice::Log(_, text) => world.note(text),
                _ => {}
            }
        }
        while engine.poll_change().is_some() {}
        while let Some(transmit) = engine.poll_transmit() {
            world.send(self.id, transmit);
        }
        if engine.take_machine_change() {
            self.step_at.set(0);
        }
        result
    }

    /// Starts or stops the work of the application, which takes no time to stop.
    fn follow_hold(&self, world: &World, engine: &mut Engine, key: &HoldKey) {
        let Some(&subject) = self.spec.subjects.iter().find(|it| key_of(it) == *key) else {
            return;
        };
        let now = self.now(world);
        let lease = engine.hold_lease(now, key);
        let lease = lease.map(|it| (it.term, now + Duration::from_millis(it.remaining_millis)));
        let before = match lease {
            Some(lease) => self.tenures.borrow_mut().insert(subject, lease),
            None => self.tenures.borrow_mut().remove(subject),
        };
        let (before, term) = (before.map(|it| it.0), lease.map(|it| it.0));
        if before != term {
            world.note(format!("p{}: {subject:?} has the term {term:?}", self.id));
            if let Some(before) = before {
                engine.report_work(key, before, WorkState::Returned);
                engine.release_hold(now, key, before, None);
            }
            if let Some(term) = term {
                engine.report_work(key, term, WorkState::Running);
                world.on_tenure(self, subject, term);
            }
        }
    }

    /// Runs the timers and the sockets, if they are due.
    pub fn run(&self, world: &World) {
        if self.engine.borrow().next_deadline() <= self.now(world) {
            self.feed(world, Engine::handle_timeout);
        }
        let (host, mut sockets) = (Host { world, process: self }, self.sockets.borrow_mut());
        if sockets.is_none() {
            *sockets = LockSockets::new(&host).ok();
        }
        let Some(sockets) = &mut *sockets else { return };
        let has_input = |it: &&Socket| world.kernel.borrow_mut().take_input(it.id);
        if sockets.watched().filter(has_input).count() == 0 && world.now.get() < self.step_at.get()
        {
            return;
        }
        self.step_at.set(u64::MAX);
        let delay = match sockets.step(&host) {
            Ok(true) => Some(0),
            Ok(false) => sockets.timeout().map(|it| u64::try_from(it.as_millis()).unwrap()),
            Err(_) => Some(20),
        };
        let at = delay.map_or(u64::MAX, |delay| world.now.get() + delay);
        self.step_at.set(self.step_at.get().min(at));
    }
}

/// The system calls of a process. Each one can be interrupted for a long time.
struct Host<'run> {
    world: &'run World,
    process: &'run Process,
}

impl Host<'_> {
    fn enter(&self) -> io::Result<usize> {
        self.world.maybe_interrupt(self.process);
        if self.process.is_killed.get() {
            Err(ErrorKind::Other.into())
        } else {
            Ok(self.process.id)
        }
    }

    fn socket(&self, id: u64) -> Socket {
        let (kernel, is_killed) = (self.world.kernel.clone(), self.process.is_killed.clone());
        Socket { id, kernel, is_killed }
    }

    /// Returns the name that the kernel sees. A defect replaces some by names that no other process looks for.
    fn kernel_name(&self, name: &str) -> String {
        let private = format!("private-{}/-/-/{name}", self.process.id);
        match name.split('/').collect::<Vec<_>>()[..] {
            [_, _, lock] if lock.starts_with("key-") && self.world.has(Defect::SharedLocks) => {
                private
            }
            [_, _, _, lease] if lease.starts_with("lease") && self.world.has(Defect::NoDeputy) => {
                private
            }
            _ => name.to_owned(),
        }
    }

    fn take(&self, name: &str, capacity: usize) -> io::Result<Socket> {
        let (process, name) = (self.enter()?, self.kernel_name(name));
        let id = self.world.kernel.borrow_mut().listen(process, &name, capacity)?;
        Ok(self.socket(id))
    }
}

impl LockHost for Host<'_> {
    type Socket = Socket;

    fn listen(&self, name: &str) -> io::Result<Socket> {
        self.take(name, 128)
    }

    fn mark(&self, name: &str) -> io::Result<Socket> {
        self.take(name, 1)
    }

    fn is_listening(&self, name: &str) -> io::Result<bool> {
        match self.connect(name).map_err(|error| error.kind()) {
            Ok(_) | Err(ErrorKind::WouldBlock) => Ok(true),
            Err(ErrorKind::ConnectionRefused) => Ok(false),
            Err(other) => Err(other.into()),
        }
    }

    fn connect(&self, name: &str) -> io::Result<Socket> {
        self.process.connects.update(|count| count + 1);
        // Searches spend most of their calls on slots that no process ever takes.
        let slot = name.split('/').nth(2).and_then(|it| it.parse::<u16>().ok());
        if slot.is_some_and(|slot| slot >= 32) {
            return Err(ErrorKind::ConnectionRefused.into());
        }
        let (process, name) = (self.enter()?, self.kernel_name(name));
        let owner = self.world.kernel.borrow().owner(&name).map(|id| self.world.process(id));
        let is_paused = owner.is_some_and(|it| !it.is_running(self.world));
        if slot.is_some() && is_paused && self.world.has(Defect::PausedSlotsLookVacant) {
            return Err(ErrorKind::ConnectionRefused.into());
        }
        let id = self.world.kernel.borrow_mut().connect(process, &name)?;
        Ok(self.socket(id))
    }

    fn accept(&self, listener: &Socket) -> io::Result<Socket> {
        self.enter()?;
        let id = self.world.kernel.borrow_mut().accept(listener.id)?;
        Ok(self.socket(id))
    }

    fn read(&self, socket: &Socket, bytes: &mut [u8]) -> io::Result<usize> {
        self.enter()?;
        self.world.kernel.borrow_mut().read(socket.id, bytes)
    }

    fn write(&self, socket: &Socket, bytes: &[u8]) -> io::Result<usize> {
        self.enter()?;
        self.world.kernel.borrow_mut().write(socket.id, bytes)
    }

    fn peer(&self, socket: &Socket) -> io::Result<(i32, bool)> {
        let peer = self.world.kernel.borrow_mut().peer(socket.id)?;
        let is_same_user = self.world.process(peer).spec.user == self.process.spec.user;
        Ok((i32::try_from(peer).unwrap(), is_same_user))
    }

    fn now(&self) -> Time {
        self.process.now(self.world)
    }

    fn wall_millis(&self) -> u64 {
        self.world.wall_millis()
    }

    fn store_term(&self, term: u64) {
        self.world.store(self.process.id, term);
    }

    fn with_engine<R>(&self, call: impl FnOnce(&mut Engine, Time) -> R) -> Option<R> {
        self.enter().ok().map(|_| self.process.feed(self.world, call))
    }
}
