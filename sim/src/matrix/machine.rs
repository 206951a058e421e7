//! Runs the socket logic of the kernel lock for the nodes of a world.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use seafoam_proto::unstable::{LockHost, LockSockets};
use seafoam_proto::{Engine, Time};

use super::kernel::{Kernel, Socket};
use crate::world::World;

/// Time until a failed step is retried.
const RETRY: Duration = Duration::from_millis(20);

#[derive(Default)]
pub(crate) struct Machine {
    kernel: Rc<RefCell<Kernel>>,
    processes: BTreeMap<usize, Process>,
}

struct Process {
    sockets: LockSockets<Socket>,
    next_step: Time,
}

impl Machine {
    /// Performs a step for a node if one is due.
    pub(crate) fn run(&mut self, world: &mut World, node: usize) {
        let now = world.now;
        let has_new_plan =
            world.hosts[node].engine.as_mut().is_some_and(Engine::take_machine_change);
        let calls = SystemCalls { world: RefCell::new(world), kernel: &self.kernel, node };
        let Some(process) = self.processes.get_mut(&node) else {
            if let Ok(sockets) = LockSockets::new(&calls) {
                self.processes.insert(node, Process { sockets, next_step: now });
            }
            return;
        };
        let has_input = |socket: &&Socket| self.kernel.borrow_mut().take_input(socket.id);
        let inputs = process.sockets.watched().filter(has_input).count();
        if inputs > 0 || has_new_plan || process.next_step <= now {
            process.next_step = match process.sockets.step(&calls) {
                Ok(true) => now,
                Ok(false) => process.sockets.timeout().map_or(Time::NEVER, |delay| now + delay),
                Err(_) => now + RETRY,
            };
        }
    }

    pub(crate) fn kill(&mut self, node: usize) {
        self.kernel.borrow_mut().close_all(node, false);
        self.processes.remove(&node);
    }
}

struct SystemCalls<'a> {
    world: RefCell<&'a mut World>,
    kernel: &'a Rc<RefCell<Kernel>>,
    node: usize,
}

impl SystemCalls<'_> {
    fn open(&self, call: impl FnOnce(&mut Kernel) -> io::Result<u64>) -> io::Result<Socket> {
        let id = call(&mut self.kernel.borrow_mut())?;
        Ok(Socket { id, kernel: Rc::clone(self.kernel), is_killed: Rc::default() })
    }
}

impl LockHost for SystemCalls<'_> {
    type Socket = Socket;

    fn listen(&self, name: &str) -> io::Result<Socket> {
        self.open(|kernel| kernel.listen(self.node, name, 128))
    }

    fn mark(&self, name: &str) -> io::Result<Socket> {
        self.open(|kernel| kernel.listen(self.node, name, 1))
    }

    fn is_listening(&self, name: &str) -> io::Result<bool> {
        Ok(self.kernel.borrow().owner(name).is_some())
    }

    fn connect(&self, name: &str) -> io::Result<Socket> {
        self.open(|kernel| kernel.connect(self.node, name))
    }

    fn accept(&self, listener: &Socket) -> io::Result<Socket> {
        self.open(|kernel| kernel.accept(listener.id))
    }

    fn read(&self, socket: &Socket, bytes: &mut [u8]) -> io::Result<usize> {
        self.kernel.borrow_mut().read(socket.id, bytes)
    }

    fn write(&self, socket: &Socket, bytes: &[u8]) -> io::Result<usize> {
        self.kernel.borrow_mut().write(socket.id, bytes)
    }

    fn peer(&self, socket: &Socket) -> io::Result<(i32, bool)> {
        Ok((self.kernel.borrow_mut().peer(socket.id)? as i32, true))
    }

    fn now(&self) -> Time {
        self.world.borrow().clock_of(self.node)
    }

    fn wall_millis(&self) -> u64 {
        self.world.borrow().wall_millis_of(self.node)
    }

    /// The engine stores terms only with a `state_dir`, which these processes lack.
    fn store_term(&self, _: u64) {}

    fn with_engine<R>(&self, call: impl FnOnce(&mut Engine, Time) -> R) -> Option<R> {
        self.world.borrow_mut().command(self.node, call)
    }
}
