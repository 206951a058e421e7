//! The sockets for leadership without voters: the lock of the cluster on this machine, and the slot of
//! this node. The rules are in the engine ([`MachinePlan`]).

mod held;
mod link;

use std::future::{Future, poll_fn};
use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use seafoam_os::{HAS_NAMED_SOCKETS, NamedSocket};
use seafoam_proto::{MachineInput, MachinePlan, hash};

use crate::limits;
use crate::log::{LogLimiter, logged};
use crate::shared::Shared;
use held::Held;
use link::{Link, is_open};

/// Time after which a failed system call is repeated.
const RETRY: Duration = Duration::from_millis(20);
/// Number of connections that are accepted at once. The backlog has room for more, so a node that
/// finds fewer has missed none.
const MAX_ACCEPTS: usize = 100;
/// Number of steps after which the task pauses, unless they took [`RETRY`] together. A process that
/// misbehaves therefore cannot keep the engine's thread busy.
const BURST: u32 = 32;

/// Lets the node use the lock, if the system has one and the configuration allows it.
pub(super) fn start(shared: &Arc<Shared>) {
    if HAS_NAMED_SOCKETS && shared.engine.lock().use_machine_lock() {
        super::spawn(shared, run(Arc::clone(shared)));
    }
}

/// Gives up the slot of a closed cluster. Other nodes then get its exclusive work at once, so the
/// slot is kept for as long as the program may need to stop that work.
pub(super) fn release_slot(shared: &Shared) {
    let Some(slot) = shared.machine.slot.lock().take() else { return };
    let remaining = shared.engine.lock().work_may_last(shared.now());
    if remaining.is_zero() {
        return;
    }
    let kept = Arc::clone(&slot);
    let keep = move || {
        std::thread::sleep(remaining);
        drop(kept);
    };
    if std::thread::Builder::new().name("seafoam-waits".to_owned()).spawn(keep).is_err() {
        std::mem::forget(slot); // the slot stays occupied until the process ends
    }
}

/// The names of a cluster's sockets.
struct Names {
    lock: String,
    is_encrypted: bool,
}

impl Names {
    fn slot(&self, slot: u16) -> String {
        format!("{}/{slot}", self.lock)
    }

    fn connect(&self, slot: u16) -> io::Result<Link> {
        NamedSocket::connect(&self.slot(slot)).map(|socket| Link::new(socket, self.is_encrypted))
    }

    /// Takes the first vacant slot.
    fn take_slot(&self) -> io::Result<(u16, NamedSocket)> {
        for slot in 0..limits::MACHINE_SLOTS {
            match NamedSocket::listen(&self.slot(slot)) {
                Err(error) if error.kind() == io::ErrorKind::AddrInUse => {}
                taken => return taken.map(|socket| (slot, socket)),
            }
        }
        let most = limits::MACHINE_SLOTS;
        Err(io::Error::other(format!("{most} other nodes use it, which is the limit")))
    }
}

/// Returns the connections that wait. Fails if more of them may wait.
fn accept_all(listener: &NamedSocket) -> (Vec<NamedSocket>, io::Result<()>) {
    let mut accepted = Vec::new();
    while accepted.len() < MAX_ACCEPTS {
        match listener.accept() {
            Ok(socket) => accepted.push(socket),
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => return (accepted, Ok(())),
            Err(error) => return (accepted, Err(error)),
        }
    }
    (accepted, Err(io::ErrorKind::WouldBlock.into()))
}

/// Runs from the moment at which the node takes part until the cluster ends.
async fn run(shared: Arc<Shared>) {
    shared.machine.wake.notified().await;
    let is_encrypted = shared.engine.lock().is_sealed();
    let names = {
        let settings = shared.settings.read();
        let lock = format!("seafoam/{:016x}", hash::configuration([&*settings.cluster_name]));
        Names { lock, is_encrypted }
    };
    let failures = LogLimiter::default();
    let warn = |error: &io::Error| {
        if error.kind() != io::ErrorKind::WouldBlock && failures.passes().is_some() {
            let (name, lock) = (shared.local_name(), &names.lock);
            logged!(
                Warn,
                "{name}: cannot use the lock @{lock} of this machine, and tries again: {error}"
            );
        }
    };
    let (number, slot) = loop {
        match names.take_slot() {
            Ok((number, slot)) => break (number, Arc::new(slot)),
            Err(error) => warn(&error),
        }
        tokio::time::sleep(RETRY * 10).await;
    };
    *shared.machine.slot.lock() = Some(Arc::clone(&slot));
    let mut task = Task {
        shared: &shared,
        names: &names,
        number,
        slot,
        holder: None,
        has_backlog: false,
        watch: None,
        held: None,
    };
    loop {
        let began = tokio::time::Instant::now();
        for _ in 0..BURST {
            match task.step() {
                Ok(true) => {}
                Ok(false) => task.wait().await,
                Err(error) => {
                    warn(&error);
                    tokio::time::sleep(RETRY).await;
                }
            }
        }
        tokio::time::sleep_until(began + RETRY).await;
    }
}

struct Task<'run> {
    shared: &'run Shared,
    names: &'run Names,
    /// The number of this node's slot.
    number: u16,
    slot: Arc<NamedSocket>,
    /// The latest connection to the slot.
    holder: Option<Link>,
    /// Whether the last step left connections to the slot waiting.
    has_backlog: bool,
    /// A connection to the lock of another node, which ends when the lock may be free.
    watch: Option<NamedSocket>,
    held: Option<Held>,
}

impl Task<'_> {
    /// Reports the state of the sockets to the engine, and follows its plan. Returns whether another
    /// step must follow at once.
    fn step(&mut self) -> io::Result<bool> {
        let mut inputs = Vec::new();
        let accepted = self.read_slot(&mut inputs);
        let observed = match &mut self.held {
            Some(held) => held.read(self.names, &mut inputs),
            None => self.watch_lock(&mut inputs),
        };
        let Some(MachinePlan { wants_lock, status }) = self.report(inputs) else {
            return Ok(false);
        };
        if self.holder.take_if(|link| !link.write(&status)).is_some() {
            // The holder connects again, but what it has written since the last read is lost.
            self.report(vec![MachineInput::HolderClosed, MachineInput::Missed]);
        }
        let is_changed = match &mut self.held {
            Some(held) if wants_lock => {
                held.write(self.names, &status)?;
                self.report(vec![MachineInput::Published(status)]);
                false
            }
            Some(held) => {
                let _ = held.write(self.names, &status); // at worst, another node is the successor
                self.held = None;
                self.report(vec![MachineInput::Unlocked]);
                true
            }
            None if wants_lock && self.watch.is_none() => self.lock().map(|()| true)?,
            None => false,
        };
        accepted.and(observed).map(|()| is_changed)
    }

    fn report(&self, inputs: Vec<MachineInput>) -> Option<MachinePlan> {
        self.shared.feed(|engine, now| engine.handle_machine(now, inputs)).flatten()
    }

    /// Reads what holders have written to the slot, in the order in which they held the lock.
    fn read_slot(&mut self, inputs: &mut Vec<MachineInput>) -> io::Result<()> {
        let (accepted, outcome) = accept_all(&self.slot);
        let accepted = accepted.into_iter().map(|it| Link::new(it, self.names.is_encrypted));
        let mut links = self.holder.take().into_iter().chain(accepted).peekable();
        while let Some(mut link) = links.next() {
            let is_open = link.read(|status| inputs.push(MachineInput::Holder(status)));
            let is_latest = links.peek().is_none();
            if !link.is_trusted || (is_open && !is_latest) {
                inputs.push(MachineInput::Missed);
            }
            if is_open && is_latest {
                self.holder = Some(link);
            } else {
                inputs.push(MachineInput::HolderClosed);
                // A child that the holder forked right after accepting `watch` keeps it open.
                self.watch = None;
            }
        }
        // If the backlog was full, holders are missing after its last connection.
        if std::mem::replace(&mut self.has_backlog, outcome.is_err()) || self.has_backlog {
            inputs.push(MachineInput::Missed);
        }
        outcome
    }

    /// Connects to the lock, unless the last connection is still open.
    fn watch_lock(&mut self, inputs: &mut Vec<MachineInput>) -> io::Result<()> {
        if self.watch.as_ref().is_some_and(is_open) {
            return Ok(());
        }
        self.watch = None;
        match NamedSocket::connect(&self.names.lock) {
            Ok(watch) => {
                let peer = watch.peer()?;
                let mut by = format!("process {}", peer.id);
                if self.names.is_encrypted && !peer.is_same_user {
                    by += &format!(" (of user {}, whom an encrypted node ignores)", peer.user);
                }
                inputs.push(MachineInput::Taken { by });
                self.watch = Some(watch);
            }
            Err(error) if error.kind() == io::ErrorKind::ConnectionRefused => {
                inputs.push(MachineInput::Free);
            }
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                inputs.push(MachineInput::Taken { by: "a process".to_owned() });
                return Err(error);
            }
            Err(error) => return Err(error),
        }
        Ok(())
    }

    /// Takes the lock, unless another node was faster.
    fn lock(&mut self) -> io::Result<()> {
        let lock = match NamedSocket::listen(&self.names.lock) {
            Err(error) if error.kind() == io::ErrorKind::AddrInUse => return Ok(()),
            lock => lock?,
        };
        let held = Held::new(lock, self.names, self.number);
        *self.shared.machine.lock.lock() = Arc::downgrade(&held.lock);
        // Another node may have held the lock since the slot was last read.
        let mut inputs = Vec::new();
        let accepted = self.read_slot(&mut inputs);
        self.holder = None;
        inputs.push(MachineInput::Locked {
            wall_millis: crate::system::wall_millis(),
            slots: held.slots(),
        });
        self.held = Some(held);
        self.report(inputs);
        accepted
    }

    /// Waits until a socket or the plan has changed.
    async fn wait(&self) {
        let mut wake = pin!(self.shared.machine.wake.notified());
        let changed = poll_fn(|context| {
            let own =
                [Some(&*self.slot), self.holder.as_ref().map(|it| &it.socket), self.watch.as_ref()];
            let sockets = own.into_iter().flatten().chain(self.held.iter().flat_map(Held::sockets));
            let arrived = sockets.filter(|socket| socket.poll_arrived(context).is_ready()).count();
            if arrived > 0 { Poll::Ready(()) } else { wake.as_mut().poll(context) }
        });
        // Without a connection, nothing shows that a slot became vacant.
        if self.held.as_ref().is_some_and(Held::lacks_link) {
            let _timed_out = tokio::time::timeout(RETRY, changed).await;
        } else {
            changed.await;
        }
    }
}
