//! Starts a cluster with its runtime and its admin endpoint, and releases them when it closes.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use seafoam_stores::unstable::StoreFactory;

use crate::api::config::CONFIG_KEYS;
use crate::arbiter::Store;
use crate::arbiter::open::open_store;
use crate::cluster::Cluster;
use crate::cluster::handle::{Handle, Values};
use crate::events::callbacks::Callbacks;
use crate::events::hub::Hub;
use crate::membership::about;
use crate::runtime::{Launch, Origins, StandIns, look_for_predecessor, prepare_settings};
use crate::shared::pending::{Pending, pending};
use crate::shared::{Outlets, Shared};
use crate::system::executor::{EngineThread, Tasks};
use crate::system::exit::ExitDelay;
use crate::system::fork::Home;
use crate::{Config, Result, Settings, admin};

/// Time for which `close` waits for the leave that follows the last work. That leave can take seconds, for example if
/// a member with a copy of its map has crashed, and then continues in the background.
const LAST_LEAVE: Duration = Duration::from_millis(500);

/// The outlets of a cluster that has not started yet.
pub(crate) struct Listeners {
    pub(crate) home: Home,
    pub(crate) outlets: Outlets,
}

impl Listeners {
    pub(crate) fn new() -> Self {
        let hub = Arc::<Hub>::default();
        let log = Arc::clone(&hub.log);
        let callbacks = Arc::new(Callbacks::new(Arc::clone(&log)));
        Self { home: Home::here(), outlets: Outlets { hub, callbacks, log } }
    }
}

impl Drop for Listeners {
    /// Ends the subscriptions of a cluster that never started.
    fn drop(&mut self) {
        if self.home.is_here() {
            self.outlets.hub.close_unless_running();
        }
    }
}

/// One attempt to start a cluster. If it is dropped before the cluster runs, another attempt is
/// possible.
struct Attempt(Arc<Listeners>);

impl Drop for Attempt {
    fn drop(&mut self) {
        self.0.outlets.hub.end_attempt();
    }
}

/// Starts a cluster on the engine thread of the process. Does not block, because host names are
/// looked up there. `store` is the application's own arbiter.
pub(crate) fn start(
    config: &Config,
    store: Option<StoreFactory>,
    listeners: &Arc<Listeners>,
) -> Pending<Cluster> {
    let Outlets { hub, log, .. } = &listeners.outlets;
    if let Err(error) = listeners.home.check().and_then(|()| hub.begin_attempt()) {
        return Pending::ready(Err(error));
    }
    let attempt = Attempt(Arc::clone(listeners));
    let prepare = |mut settings: Settings| {
        log.set_cluster(&settings.cluster_name);
        let origins = prepare_settings(config, &mut settings);
        let store = open_store(&settings, store)?;
        Ok((settings, origins, store, EngineThread::acquire()?))
    };
    let (settings, origins, store, thread) = match log.mark(|| config.resolve().and_then(prepare)) {
        Ok(prepared) => prepared,
        Err(error) => return Pending::ready(Err(error)),
    };
    let (promise, pending) = pending();
    let engine_thread = thread.handle().clone();
    let stand_ins = StandIns::of(config, &settings);
    // Only the shared cluster of a process keeps its first values, for `check_shared`.
    let keys = CONFIG_KEYS.iter().filter(|_| config.is_for_workers());
    let values = keys.filter_map(|key| Some((key.name, config.value(key.name).ok()?))).collect();
    engine_thread.spawn(log.mark_task(async move {
        let started = bring_up(settings, values, origins, store, thread, attempt).await;
        if let (Ok(cluster), Some(stand_ins)) = (&started, stand_ins) {
            stand_ins.watch(&cluster.shared, start_stand_in);
        }
        promise.deliver(started);
    }));
    pending
}

/// Starts a node that only votes, for [`StandIns::watch`].
fn start_stand_in(config: &Config) -> impl Future<Output = Result<(Arc<Shared>, Cluster)>> + use<> {
    let starting = start(config, None, &Arc::new(Listeners::new()));
    async move { starting.await.map(|cluster| (Arc::clone(&**cluster.shared), cluster)) }
}

/// Binds the sockets and starts all tasks of a cluster. If this fails, nothing is left running.
async fn bring_up(
    settings: Settings,
    values: Values,
    origins: Origins,
    store: Option<Arc<dyn Store>>,
    thread: EngineThread,
    attempt: Attempt,
) -> Result<Cluster> {
    let outlets = &attempt.0.outlets;
    let mut launch = Launch::bind(settings, origins, store, &outlets.log).await?;
    let endpoint = admin::Prepared::new(&launch.settings, launch.certificates.clone())?;
    launch.settings.admin_address = endpoint.as_ref().map(admin::Prepared::address);
    let engine_thread = thread.handle().clone();
    let tasks = Tasks::new(engine_thread.clone());
    let running = launch.run(tasks, outlets.clone(), about::of_this_process)?;
    let shared = Arc::clone(&running.shared);
    look_for_predecessor(&shared); // no task has run yet, because all share this thread
    let handle = Arc::new(Handle::new(Arc::clone(&shared), values));
    let leadership_callbacks = Arc::clone(&handle.leadership_callbacks);
    let (weak, log) = (Arc::downgrade(&handle), Arc::clone(&outlets.log));
    let started = endpoint.map(|endpoint| endpoint.start(weak, log)).transpose();
    let (endpoint, outcome) = match started {
        Ok(endpoint) => (endpoint, Ok(Cluster { shared: handle })),
        Err(error) => (None, Err(error)), // the last handle is dropped, which closes the cluster
    };
    let exit_delay = ExitDelay::new();
    // Releases everything when the cluster closes, and then completes the calls of `close`. These do not wait
    // for work that still has a hold.
    engine_thread.spawn(outlets.log.mark_task(async move {
        // The engine ends first, unless it stays for work: then it ends after `close` has completed.
        let mut engine = Some((running, thread));
        flush_at_end(&shared, exit_delay).await;
        let mut stopped_thread = None;
        if let Some((running, thread)) = engine.take_if(|_| !shared.closing.has_stayed()) {
            running.end().await;
            stopped_thread = Some(thread);
        }
        if let Some(endpoint) = endpoint {
            endpoint.end().await;
        }
        shared.waiters.freed(|| shared.result_of_close()).deliver();
        shared.callbacks.join().await;
        leadership_callbacks.join().await;
        // The last work can have ended meanwhile, for example with a callback.
        if shared.is_finishing() {
            let _ = tokio::time::timeout(LAST_LEAVE, shared.closing.stopped()).await;
        }
        if let Some((running, _thread)) = engine.take_if(|_| shared.check_engine().is_err()) {
            running.end().await;
        }
        drop(stopped_thread);
        shared.log.end();
        shared.waiters.released(|| shared.result_of_close()).deliver();
        if let Some((running, _thread)) = engine {
            shared.closing.stopped().await;
            running.end().await;
        }
        shared.closing.finish();
    }));
    outcome
}

/// Waits until the cluster has closed, and has delivered what the application has sent. The exit of the process waits
/// for that delivery too, whether the cluster is closed or not.
async fn flush_at_end(shared: &Arc<Shared>, mut exit_delay: ExitDelay) {
    let mut closed = pin!(shared.closing.closed());
    let is_closed = {
        let mut exiting = pin!(exit_delay.exiting());
        poll_fn(|context| match closed.as_mut().poll(context) {
            Poll::Ready(()) => Poll::Ready(true),
            Poll::Pending => exiting.as_mut().poll(context).map(|()| false),
        })
        .await
    };
    if is_closed {
        return shared.flush_after_close().await;
    }
    shared.flush_at_exit().await;
    drop(exit_delay);
    closed.await;
}
