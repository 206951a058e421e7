//! The named sockets of one machine, as one node sees them. The target `machine` plays all other processes.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::io::{self, ErrorKind, Read};
use std::rc::{Rc, Weak};

use seafoam_proto::unstable::LockHost;
use seafoam_proto::{Engine, Time};

use crate::world::{WALL_MILLIS, World};

/// Number of slots that processes use. The node has the first one.
pub const SLOTS: usize = 4;

/// What the name of a socket stands for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Name {
    Lock,
    Deputy,
    Slot(usize),
    /// A name that states the keys of a slot's node.
    Keys(usize),
}

impl Name {
    fn parse(name: &str) -> Self {
        let mut parts = name.split('/').skip(2);
        match (parts.next().and_then(|it| it.parse().ok()), parts.next()) {
            (Some(slot), None) => Self::Slot(slot),
            (Some(slot), Some(_)) => Self::Keys(slot),
            (None, Some(last)) if last.starts_with("deputy") => Self::Deputy,
            (None, _) => Self::Lock,
        }
    }
}

/// A socket of the node. A connection has the name of its listener.
pub struct Socket {
    name: Name,
    is_listener: bool,
    pub unread: RefCell<VecDeque<u8>>,
    is_closed: Cell<bool>,
}

pub struct Kernel {
    pub world: RefCell<World>,
    /// The names that other processes have.
    pub foreign: Vec<Name>,
    /// Whether a holder has connected to the node's slot, and was not accepted yet.
    pub has_visitor: Cell<bool>,
    /// The term that the node is writing to its disk.
    pub unsaved_term: Cell<Option<u64>>,
    /// Number of system calls before one fails.
    pub fails_after: Cell<Option<usize>>,
    sockets: RefCell<Vec<Weak<Socket>>>,
}

impl Kernel {
    pub fn new(world: World) -> Self {
        let (foreign, has_visitor, unsaved_term, fails_after, sockets) = Default::default();
        Self { world: world.into(), foreign, has_visitor, unsaved_term, fails_after, sockets }
    }

    fn sockets(&self, name: Name) -> Vec<Rc<Socket>> {
        let all = self.sockets.borrow();
        all.iter().filter_map(Weak::upgrade).filter(|it| it.name == name).collect()
    }

    /// Returns whether the node has this name.
    pub fn has(&self, name: Name) -> bool {
        self.sockets(name).iter().any(|it| it.is_listener)
    }

    /// Returns the latest open connection to this name.
    pub fn connection(&self, name: Name) -> Option<Rc<Socket>> {
        self.sockets(name).into_iter().rfind(|it| !it.is_listener && !it.is_closed.get())
    }

    /// Closes all sockets of other processes with this name.
    pub fn close(&mut self, name: Name) {
        self.foreign.retain(|it| *it != name);
        self.sockets(name).iter().for_each(|it| it.is_closed.set(true));
    }

    fn open(&self, name: Name, is_listener: bool) -> Rc<Socket> {
        let (unread, is_closed) = Default::default();
        let socket = Rc::new(Socket { name, is_listener, unread, is_closed });
        let mut all = self.sockets.borrow_mut();
        all.retain(|it| it.strong_count() > 0);
        all.push(Rc::downgrade(&socket));
        assert!(all.len() <= 16, "the node keeps {} sockets open", all.len());
        socket
    }

    /// Fails with `otherwise` unless the call `can_succeed`, or if a failure is due.
    fn enter(&self, can_succeed: bool, otherwise: ErrorKind) -> io::Result<()> {
        match self.fails_after.replace(self.fails_after.get().and_then(|it| it.checked_sub(1))) {
            Some(0) => Err(ErrorKind::OutOfMemory.into()),
            _ if can_succeed => Ok(()),
            _ => Err(otherwise.into()),
        }
    }
}

impl LockHost for Kernel {
    type Socket = Rc<Socket>;

    fn listen(&self, name: &str) -> io::Result<Rc<Socket>> {
        let name = Name::parse(name);
        self.enter(!self.foreign.contains(&name), ErrorKind::AddrInUse)?;
        Ok(self.open(name, true))
    }

    fn mark(&self, name: &str) -> io::Result<Rc<Socket>> {
        self.listen(name)
    }

    fn is_listening(&self, name: &str) -> io::Result<bool> {
        let name = Name::parse(name);
        Ok(self.foreign.contains(&name) || self.has(name))
    }

    fn connect(&self, name: &str) -> io::Result<Rc<Socket>> {
        let name = Name::parse(name);
        self.enter(self.foreign.contains(&name), ErrorKind::ConnectionRefused)?;
        Ok(self.open(name, false))
    }

    fn accept(&self, listener: &Rc<Socket>) -> io::Result<Rc<Socket>> {
        let is_waiting = listener.name == Name::Slot(0) && self.has_visitor.get();
        self.enter(is_waiting, ErrorKind::WouldBlock)?;
        self.has_visitor.set(false);
        Ok(self.open(listener.name, false))
    }

    fn read(&self, socket: &Rc<Socket>, bytes: &mut [u8]) -> io::Result<usize> {
        let mut unread = socket.unread.borrow_mut();
        self.enter(!unread.is_empty() || socket.is_closed.get(), ErrorKind::WouldBlock)?;
        unread.read(bytes)
    }

    fn write(&self, socket: &Rc<Socket>, bytes: &[u8]) -> io::Result<usize> {
        self.enter(!socket.is_closed.get(), ErrorKind::BrokenPipe).map(|()| bytes.len())
    }

    fn peer(&self, _: &Rc<Socket>) -> io::Result<(i32, bool)> {
        Ok((2, true))
    }

    fn now(&self) -> Time {
        self.world.borrow().now
    }

    fn wall_millis(&self) -> u64 {
        WALL_MILLIS + self.now().millis()
    }

    fn store_term(&self, term: u64) {
        self.unsaved_term.set(Some(term));
    }

    fn with_engine<R>(&self, call: impl FnOnce(&mut Engine, Time) -> R) -> Option<R> {
        let mut result = None;
        self.world.borrow_mut().command(|engine, now| result = Some(call(engine, now)));
        result
    }
}
