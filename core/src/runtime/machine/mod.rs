//! The task for leadership without voters. It runs [`LockSockets`] on the sockets of the kernel.

mod host;
mod seeds;

use std::future::poll_fn;
use std::io;
use std::pin::pin;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};
use std::task::Poll;
use std::time::Duration;

use seafoam_os::NamedSocket;
use seafoam_proto::unstable::LockSockets;

use super::state::StateDir;
use crate::log::{LogLimiter, logged};
use crate::shared::Shared;
use crate::system::container;
use host::Host;
pub(super) use host::TERM_FILE;

type Sockets = LockSockets<Arc<NamedSocket>>;

/// Time after which a failed system call is retried.
const RETRY: Duration = Duration::from_millis(20);
/// Number of steps after which the task pauses, unless they took [`RETRY`] together. A process that
/// misbehaves therefore cannot keep the engine's thread busy.
const BURST: u32 = 32;

/// Lets the node use the lock, if the configuration allows it.
pub(super) fn start(shared: &Arc<Shared>, state: Option<&Arc<StateDir>>) {
    if !shared.engine.lock().use_machine_lock() {
        return;
    }
    // The lock does not reach replicas in other containers. An explicit `arbiter = none` confirms
    // that there are none.
    if container::is_inside() && !shared.settings.read().is_given("arbiter") {
        shared.machine.may_miss_replicas.store(true, Ordering::Relaxed);
    }
    let host = Host::new(shared, state);
    let seeds = shared.settings.read().initial_hosts.clone();
    for seed in &seeds {
        shared.expect_seed(seed);
    }
    // The application may start its children before it asks for work. The task retries after a failure.
    let sockets = if awaits_children(shared) { take_slot(&host).ok() } else { None };
    super::spawn(shared, run(host, sockets));
}

/// Keeps the lock of a closed cluster for the rest of the lease, if the leader's work may still run.
pub(super) fn keep_lock(shared: &Shared) {
    let lock: Vec<_> = shared.machine.lock.lock().iter().filter_map(Weak::upgrade).collect();
    if !lock.is_empty() {
        let remaining = shared.engine.lock().lead_work_may_last(shared.now());
        keep(lock, remaining);
    }
}

/// Gives up the slot of a closed cluster. Other nodes then get its exclusive work immediately, so the
/// slot is kept for as long as the application may need to stop that work.
pub(super) fn release_slot(shared: &Shared) {
    let Some(slot) = shared.machine.slot.lock().take() else { return };
    let now = shared.now();
    let remaining = shared.engine.lock().work_may_last(now);
    let as_leader = shared.engine.lock().lead_work_may_last(now);
    keep(slot, remaining.max(as_leader));
}

/// Drops sockets after a time, or when the process exits.
fn keep(sockets: impl Send + Sync + 'static, time: Duration) {
    if time.is_zero() {
        return;
    }
    let sockets = Arc::new(sockets);
    let kept = Arc::clone(&sockets);
    let wait = move || {
        std::thread::sleep(time);
        drop(kept);
    };
    if std::thread::Builder::new().name("seafoam-waits".to_owned()).spawn(wait).is_err() {
        // Releasing them early could start the work twice, so they stay open until the process
        // exits.
        std::mem::forget(sockets);
    }
}

/// Returns whether the node's work counts as running until its child processes have exited too.
fn awaits_children(shared: &Shared) -> bool {
    let settings = shared.settings.read();
    settings.last_will && settings.last_will_awaits_children
}

fn take_slot(host: &Host) -> io::Result<Sockets> {
    let sockets = Sockets::new(host)?;
    share(&host.shared, &sockets).map(|()| sockets)
}

/// Makes the named sockets available to the rest of the cluster.
fn share(shared: &Shared, sockets: &Sockets) -> io::Result<()> {
    *shared.machine.lock.lock() = sockets.lock_sockets().map(Arc::downgrade).collect();
    shared.machine.set_slot(sockets.slot_sockets().cloned().collect(), awaits_children(shared))
}

/// Runs from the moment at which the node needs a slot until the cluster closes.
async fn run(host: Host, mut sockets: Option<Sockets>) {
    let shared = &*host.shared;
    // A node needs its slot only when the engine first asks for it, unless children must inherit
    // the slot from the start.
    if !awaits_children(shared) {
        shared.machine.wake.notified().await;
    }
    let failures = LogLimiter::default();
    let warn = |error: &io::Error| {
        // `WouldBlock` only asks for a retry, for example after a full batch of connections.
        if error.kind() != io::ErrorKind::WouldBlock && failures.passes().is_some() {
            let lock = Sockets::name_of(&shared.settings.read().cluster_name);
            let name = shared.local_name();
            logged!(
                Warn,
                "{name}: cannot use the lock {lock} of this machine, and tries again: {error}"
            );
        }
    };
    let mut sockets = loop {
        match sockets.take().map_or_else(|| take_slot(&host), Ok) {
            Ok(sockets) => break sockets,
            Err(error) => warn(&error),
        }
        tokio::time::sleep(RETRY * 10).await;
    };
    loop {
        let began = tokio::time::Instant::now();
        for _ in 0..BURST {
            let outcome = sockets.step(&host);
            match share(shared, &sockets).and(outcome) {
                Ok(true) => {}
                Ok(false) => wait(shared, &sockets).await,
                Err(error) => {
                    warn(&error);
                    tokio::time::sleep(RETRY).await;
                }
            }
            // `wait` can return immediately, and the engine's timers share this thread.
            tokio::task::yield_now().await;
        }
        tokio::time::sleep_until(began + RETRY).await;
    }
}

/// Waits until a socket or the plan has changed.
async fn wait(shared: &Shared, sockets: &Sockets) {
    let mut wake = pin!(shared.machine.wake.notified());
    let changed = poll_fn(|context| {
        // `count` polls every socket, which `any` would not.
        let arrived =
            sockets.watched().filter(|socket| socket.poll_arrived(context).is_ready()).count();
        if arrived > 0 { Poll::Ready(()) } else { wake.as_mut().poll(context) }
    });
    match sockets.timeout() {
        Some(timeout) => {
            let _ = tokio::time::timeout(timeout, changed).await;
        }
        None => changed.await,
    }
}
