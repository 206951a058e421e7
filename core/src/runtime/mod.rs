//! Sockets, clock, name resolution and threads around the engine.

mod address;
mod channel;
mod claims;
mod connections;
mod counters;
mod dial;
mod driver;
mod executor;
mod files;
mod follow;
mod groups;
mod host;
mod hosts;
mod identity;
mod idle;
mod inputs;
mod join;
mod keys;
mod learned;
mod list;
mod machine;
mod multicast;
mod peers;
mod ports;
mod resolve;
mod room;
mod search;
mod seeds;
mod slots;
mod srv;
mod state;
mod stream;
mod term;
mod udp;
mod unicast;
mod will;
mod witness;
mod writes;

use std::collections::BTreeSet;
use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};

pub(crate) use address::local_ip;
pub(crate) use connections::GroupConnections;
pub(crate) use counters::Counters;
pub(crate) use executor::Tasks;
pub(crate) use keys::{System, generate_key, read as read_keys, read_secret};
pub(crate) use machine::MachineSockets;
pub(crate) use peers::PeerAddresses;
pub(crate) use search::{Found, Search};
pub(crate) use seeds::{Seeds, explain as explain_seeds};
pub(crate) use term::Disk;

use crate::admin;
use crate::api::config::{Config, Settings};
use crate::api::error::{Error, ErrorCode, Result};
use crate::limits;
use crate::log::logged;
use crate::pending::{Pending, pending};
use crate::prepared::Attempt;
use crate::shared::{Handle, Shared, defect};
use dial::Dialer;
use driver::Driver;
use executor::{EngineThread, Task};
use follow::Follower;
use identity::identity;
use multicast::Multicast;
use seafoam_proto::LocalNode;
use seafoam_proto::claims::StoredClaims;
use state::StateDir;

/// Port of addresses without one if this node listens on any free port.
const DEFAULT_PORT: u16 = 9999;

/// Starts a cluster on the engine thread of the process. Does not block, because host names are
/// looked up there.
pub(crate) fn start<T: Send + 'static>(
    config: &Config,
    attempt: Attempt,
    wrap: impl FnOnce(Arc<Handle>) -> T + Send + 'static,
) -> Pending<T> {
    let log = attempt.log();
    let check = |mut settings: Settings| {
        log.set_cluster(&settings.cluster_name);
        inputs::make_paths_absolute(&mut settings);
        if config.is_given("log_level") {
            crate::log::set_log_level(settings.log_level);
        }
        inputs::widen_default_port(config, &mut settings);
        inputs::warn_of_changed_values(config, &settings);
        inputs::log_overridden_variables(config, &settings);
        if config.reads_environment() {
            inputs::warn_of_unknown_variables();
        }
        Ok((settings, config.is_given("is_lighthouse"), EngineThread::acquire()?))
    };
    let prepared = log.mark(|| config.resolve().and_then(check));
    let (settings, flag_is_given, thread) = match prepared {
        Ok(prepared) => prepared,
        Err(error) => return Pending::ready(Err(error)),
    };
    let (promise, pending) = pending();
    let engine_thread = thread.handle().clone();
    engine_thread.spawn(log.mark_task(async move {
        let started = bring_up(settings, flag_is_given, thread, attempt).await;
        promise.deliver(started.map(wrap));
    }));
    pending
}

/// Binds the sockets and starts all tasks of a cluster. If this fails, nothing is left running.
async fn bring_up(
    settings: Settings,
    flag_is_given: bool,
    thread: EngineThread,
    attempt: Attempt,
) -> Result<Arc<Handle>> {
    let (mut settings, state, claims) = from_disk(settings).await?;
    let sockets = udp::bind(settings.listen_ip, &settings.listen_ports)?;
    let listen = sockets.listen;
    let list = list::kept_list(&mut settings, state.as_deref())?;
    let (me, chosen) = identity(&settings, listen).await?;
    attempt.log().set_node(&me.name);
    if chosen.is_some() {
        sockets.scope.store(host::interface_of(me.address.ip()), Ordering::Relaxed);
    }
    list::check_own(&mut settings, &me, flag_is_given, list.as_ref())?;
    let default_port = match settings.listen_port {
        0 => DEFAULT_PORT,
        port => port,
    };
    let join = || Arc::new(Multicast::join(&settings, me.address.ip()));
    let multicast = settings.multicast_enabled.then(join);
    let seeds = seeds_of(&settings, &me);
    let dialer = Arc::new(Dialer::new(settings.listen_ip, Arc::clone(&sockets.scope)));
    let follower = Follower::new(chosen, Arc::clone(&sockets.scope), multicast.clone());
    log_start(&settings, &me, listen);
    let ports = settings.listen_ports.clone();
    let mut settings = as_they_are(settings, &me, listen);
    let endpoint = admin::Prepared::new(&settings)?;
    settings.admin_address = endpoint.as_ref().map(admin::Prepared::address);
    let tasks = Tasks::new(thread.handle().clone());
    let kept = term::kept_term(&settings, &me.name, state.as_deref())?;
    let disk = Disk { exists: state.is_some(), list, kept, claims };
    let shared = Arc::new(Shared::new(settings, me, default_port, tasks, &disk, &attempt));
    let spawn_all = || {
        let announced = multicast.as_ref().map(|_| shared.settings.read().heartbeat_millis);
        shared.search.begin(seeds.len() + usize::from(state.is_some()), announced);
        let udp = (sockets.udp, sockets.scope, sockets.alarm);
        let (heard, kept) = (multicast.clone(), state.clone());
        let (of, will) = (Arc::clone(&shared), will::start(&shared));
        spawn(&shared, Driver::new(of, udp, dialer.clone(), heard, kept, follower, will).run());
        spawn(&shared, stream::listen(Arc::clone(&shared), sockets.tcp, sockets.held));
        machine::start(&shared);
        spawn(&shared, expire_early_events(Arc::clone(&shared)));
        if let Some(multicast) = multicast {
            spawn(&shared, multicast.listen(Arc::clone(&shared)));
        }
        if let Some(dir) = &state {
            peers::load(&shared, dir);
            spawn(&shared, claims::remember(Arc::clone(&shared), Arc::clone(dir)));
            spawn(&shared, peers::follow(Arc::clone(&shared)));
            spawn(&shared, peers::remember(Arc::clone(&shared), Arc::clone(dir)));
            if learned::learns(&shared) {
                let names = learned::load(dir);
                shared.feed(|engine, now| engine.learn(now, &names));
                spawn(&shared, learned::remember(Arc::clone(&shared), Arc::clone(dir), names));
            }
        }
        for seed in seeds {
            let (of, dialer) = (Arc::clone(&shared), Arc::clone(&dialer));
            spawn(&shared, seeds::follow_seed(of, dialer, seed, (listen, ports.clone())));
        }
    };
    spawn_all();
    let handle = Arc::new(Handle(Arc::clone(&shared)));
    let started = endpoint.map(|endpoint| endpoint.start(Arc::downgrade(&handle))).transpose();
    let (endpoint, outcome) = match started {
        Ok(endpoint) => (endpoint, Ok(handle)),
        Err(error) => (None, Err(error)), // the last handle is dropped, which closes the cluster
    };
    let (log, engine_thread) = (Arc::clone(&shared.log), thread.handle().clone());
    let end = supervise(shared, thread, state.clone(), endpoint);
    engine_thread.spawn(log.mark_task(end));
    outcome
}

/// Returns the configured hosts and those of the other lighthouses.
fn seeds_of(settings: &Settings, me: &LocalNode) -> BTreeSet<String> {
    let lighthouses = settings.lighthouse_entries().into_iter();
    let others = lighthouses.filter(|entry| *entry.name != *me.name).map(|entry| entry.host);
    settings.initial_hosts.iter().cloned().chain(others).collect()
}

fn log_start(settings: &Settings, me: &LocalNode, listen: SocketAddr) {
    logged!(
        Info,
        "{}: listens on {listen}, advertised as {}, in cluster {:?}, generation {}, {}",
        me.name,
        me.address,
        settings.cluster_name,
        me.generation,
        match settings.keys.0.first() {
            Some(key) => format!("encrypted with key {}", key.id()),
            None => "not encrypted".to_owned(),
        }
    );
}

/// Reads all files that a start needs, on a thread that may wait for the disk. If the disk hangs,
/// only this cluster is delayed, not the others of the process.
async fn from_disk(
    mut settings: Settings,
) -> Result<(Settings, Option<Arc<StateDir>>, Option<StoredClaims>)> {
    const FILES: [&str; 4] = [list::NAME, term::NAME, peers::PEERS.name, learned::FILE.name];
    if settings.keys_file.is_none() && settings.state_dir.is_none() {
        return Ok((settings, None, None)); // no thread is needed
    }
    let read = move || {
        settings.keys = keys::at_start(&settings)?;
        let open = |path: &String| StateDir::open(path, &settings.cluster_name);
        let state = settings.state_dir.as_ref().map(open).transpose()?.map(Arc::new);
        if let Some(dir) = &state {
            dir.read_ahead(&FILES);
        }
        let claims = state.as_deref().map(claims::load).transpose()?;
        Ok((settings, state, claims))
    };
    let read = executor::waiting_for_disk(move || Ok(read())).await;
    read.unwrap_or_else(|error| {
        let panicked = error.kind() == io::ErrorKind::Other;
        Err(if panicked { defect() } else { Error::new(ErrorCode::Busy, error.to_string()) })
    })
}

/// Stops keeping broadcasts and messages for the program's first subscription after the time limit.
async fn expire_early_events(shared: Arc<Shared>) {
    tokio::time::sleep(limits::EARLY_EVENTS).await;
    shared.hub.expire_early();
}

/// Starts a task of the cluster, which ends with it.
pub(crate) fn spawn(shared: &Arc<Shared>, task: impl Future<Output = ()> + Send + 'static) {
    shared.tasks.spawn(guarded(shared, Box::pin(task)));
}

/// Closes the cluster if the task panics. Otherwise the node would continue without the task.
fn guarded(shared: &Arc<Shared>, task: Task) -> Task {
    struct Guard(Arc<Shared>);
    impl Drop for Guard {
        fn drop(&mut self) {
            if std::thread::panicking() {
                self.0.shut(Some(defect()));
            }
        }
    }
    let guard = Guard(Arc::clone(shared));
    Box::pin(shared.log.mark_task(async move {
        let _guard = guard;
        task.await;
    }))
}

/// Releases everything when the cluster closes, in this order: sockets and tasks, the threads of
/// callbacks, the engine thread. Then completes the calls of `close`.
async fn supervise(
    shared: Arc<Shared>,
    thread: EngineThread,
    state: Option<Arc<StateDir>>,
    endpoint: Option<admin::Endpoint>,
) {
    shared.stop.notified().await;
    if shared.engine.lock().is_leaving() {
        // If the program did not wait for its `leave`, give it time to reach other members, so that
        // they do not regard the node as crashed. A second call does not wait for answers.
        shared.feed(|engine, now| engine.leave(now));
        let _in_time = tokio::time::timeout(limits::FAREWELL, shared.left.notified()).await;
    }
    shared.tasks.end().await;
    machine::release_slot(&shared);
    if let Some(dir) = state {
        // The last reference to the folder must be dropped, which unlocks it, before `close`
        // completes.
        let (of, path) = (&shared, dir.path().to_owned());
        let saves = async move {
            claims::save_at_end(of, &dir).await;
            peers::save_at_end(of, &dir).await;
            learned::save_at_end(of, &dir).await;
            drop(dir.turn().await); // waits for a term that is being written
        };
        if tokio::time::timeout(limits::LAST_WRITE, saves).await.is_err() {
            logged!(
                Warn,
                "{}: the disk does not respond: recent changes are not saved",
                path.display()
            );
        }
    }
    if let Some(endpoint) = endpoint {
        endpoint.end().await;
    }
    shared.waiters.freed().deliver();
    shared.callbacks.join().await;
    shared.leadership_callbacks.join().await;
    drop(thread);
    shared.log.end();
    shared.waiters.released().deliver();
}

/// Returns the settings with the values that were chosen at start, for the getters of the program.
fn as_they_are(mut settings: Settings, me: &LocalNode, listen: SocketAddr) -> Settings {
    settings.listen_port = listen.port();
    settings.listen_ports = listen.port()..=listen.port();
    settings.advertise_address = Some(me.address.to_string());
    settings.name = Some(me.name.as_ref().to_owned());
    settings.is_lighthouse |=
        settings.lighthouse_entries().iter().any(|entry| *entry.name == *me.name);
    settings.multicast_address = Some(settings.multicast_group());
    let floor = settings.suspicion_floor().as_millis();
    settings.suspicion_floor_millis = u64::try_from(floor).ok();
    let patience = settings.hung_patience().as_millis();
    settings.hung_patience_millis = u64::try_from(patience).ok();
    settings
}

fn random() -> Result<u64> {
    let mut bytes = [0; 8];
    keys::fill_random(&mut bytes).map_err(|error| {
        let text = format!(
            "the system provides no random bytes (getrandom(2), /dev/random, /dev/urandom): {error}"
        );
        Error::new(ErrorCode::Internal, text)
    })?;
    Ok(u64::from_ne_bytes(bytes))
}

/// Returns the time in milliseconds since the epoch, but never the same value twice in a process. A
/// node that restarts within the same millisecond therefore has a higher generation.
fn generation() -> u64 {
    static LAST: AtomicU64 = AtomicU64::new(0);
    let now = wall_millis();
    let last = LAST.fetch_max(now, Ordering::Relaxed);
    if last < now { now } else { LAST.fetch_add(1, Ordering::Relaxed) + 1 }
}

/// Returns the wall clock in milliseconds since the epoch.
pub(crate) fn wall_millis() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
}
