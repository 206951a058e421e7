//! [`Prepared`], a cluster before its start. Subscriptions that are opened here receive every
//! event.

use std::fmt;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use seafoam_stores::unstable::StoreFactory;

use crate::arbiter::{ArbiterKind, Store};
use crate::cluster::Cluster;
use crate::cluster::start::{Listeners, start};
use crate::events::callbacks::{Beginning, Callback, CallbackHandle, broadcast_call, status_call};
use crate::events::{EventOptions, Events};
use crate::log::{ClusterLogger, LogLines};
use crate::shared::Outlets;
use crate::shared::pending::Pending;
use crate::{Config, EventKinds, Node, NodeStatus, Result, Settings};

/// A cluster that has not started yet, as [`Cluster::prepare`] returns it.
///
/// Subscriptions and callbacks that are installed here receive every event, from the first packet
/// on. No socket is opened before [`start`](Self::start).
///
/// ```
/// # fn main() -> Result<(), seafoam::Error> {
/// use seafoam::{Cluster, Config, EventOptions};
///
/// let prepared = Cluster::prepare(Config::new().listen_port(0_u16).multicast_enabled(false));
/// let events = prepared.events(EventOptions::default())?;
/// let cluster = prepared.start().wait()?;
/// # cluster.close().wait()?;
/// # drop(events);
/// # Ok(())
/// # }
/// ```
pub struct Prepared {
    config: Config,
    /// Only passed on, so a panic cannot leave it half changed here.
    store: Option<AssertUnwindSafe<StoreFactory>>,
    listeners: Arc<Listeners>,
}

/// **Start**
impl Cluster {
    /// Starts a node, which listens immediately and joins the cluster in the background.
    ///
    /// It is not an error if a seed (an address in `initial_hosts`) is unreachable: the node keeps
    /// trying to reach it. Use [`ready`](Self::ready) to wait for other members.
    ///
    /// # Errors
    /// `invalid_config`, `key_required`, `address_in_use`, `invalid_address`; `resolve_failed` if
    /// `advertise_address` cannot be resolved. On failure, nothing is left running.
    pub fn start(config: Config) -> Pending<Self> {
        Self::prepare(config).start()
    }

    /// Prepares a cluster without starting it. Subscriptions and callbacks that are installed
    /// before [`Prepared::start`] receive every event.
    #[must_use]
    pub fn prepare(config: Config) -> Prepared {
        Prepared::new(config)
    }
}

impl Prepared {
    fn new(config: Config) -> Self {
        Self { config, store: None, listeners: Arc::new(Listeners::new()) }
    }

    /// Makes a [`Store`] of the application the arbiter, instead of the setting `arbiter`.
    #[must_use]
    pub fn with_store(self, store: impl Store) -> Self {
        let config = self.config.arbiter(ArbiterKind::Custom.word());
        let store: Arc<dyn Store> = Arc::new(store);
        let factory = move |_: &Settings, _: &str| Ok(Arc::clone(&store));
        Self { config, ..self }.with_store_factory(Arc::new(factory))
    }

    pub(crate) fn with_store_factory(self, factory: StoreFactory) -> Self {
        Self { store: Some(AssertUnwindSafe(factory)), ..self }
    }

    /// Opens a subscription that receives every event of the cluster.
    ///
    /// # Errors
    /// `invalid_config` if the capacity is out of range, `busy` if too many subscriptions are open
    /// or the cluster already runs, `forked`.
    pub fn events(&self, options: EventOptions) -> Result<Events> {
        self.listeners.home.check()?;
        self.listeners.outlets.hub.prepare(&options)
    }

    /// Installs a callback, as [`Cluster::on_event`] does.
    ///
    /// # Errors
    /// Those of [`events`](Self::events).
    pub fn on_event(&self, kinds: EventKinds, callback: Callback) -> Result<CallbackHandle> {
        self.on_event_with(kinds, false, callback)
    }

    /// Installs a callback, as [`Cluster::on_event_with`] does.
    ///
    /// # Errors
    /// Those of [`events`](Self::events).
    pub fn on_event_with(
        &self,
        kinds: EventKinds,
        initial: bool,
        callback: Callback,
    ) -> Result<CallbackHandle> {
        self.listeners.home.check()?;
        let Outlets { hub, callbacks, .. } = &self.listeners.outlets;
        let beginning = if initial { Beginning::Start } else { Beginning::Later };
        let handle = callbacks.add(kinds, beginning, callback, |options| hub.prepare(options))?;
        if initial {
            hub.check_prepared()?; // otherwise the callback has come too late for that state
        }
        Ok(handle)
    }

    /// Installs a callback, as [`Cluster::on_status`] does.
    ///
    /// # Errors
    /// Those of [`events`](Self::events).
    pub fn on_status(
        &self,
        callback: impl FnMut(&Arc<Node>, NodeStatus) + Send + 'static,
    ) -> Result<CallbackHandle> {
        let (kinds, call) = status_call(callback);
        self.on_event(kinds, call)
    }

    /// Installs a callback, as [`Cluster::on_broadcast`] does.
    ///
    /// # Errors
    /// Those of [`events`](Self::events).
    pub fn on_broadcast(
        &self,
        callback: impl FnMut(&Arc<Node>, &[u8]) + Send + 'static,
    ) -> Result<CallbackHandle> {
        let (kinds, call) = broadcast_call(callback);
        self.on_event(kinds, call)
    }

    /// Sets the logger of this cluster, as [`Cluster::set_logger`] does. It also receives the lines of
    /// the start.
    ///
    /// ```
    /// # fn main() -> Result<(), seafoam::Error> {
    /// use seafoam::{Cluster, Config};
    ///
    /// let prepared = Cluster::prepare(Config::new().listen_port(0_u16).multicast_enabled(false));
    /// prepared.set_logger(Some(Box::new(|line| {
    ///     println!("{} {}/{}: {}", line.level, line.cluster, line.node, line.text);
    /// })))?;
    /// # prepared.start().wait()?.close().wait()
    /// # }
    /// ```
    ///
    /// # Errors
    /// `forked`.
    pub fn set_logger(&self, logger: Option<ClusterLogger>) -> Result<()> {
        self.listeners.home.check().map(|()| self.listeners.outlets.log.set_logger(logger))
    }

    /// Takes over the log of this cluster, as [`Cluster::log_lines`] does.
    ///
    /// # Errors
    /// `forked`.
    pub fn log_lines(&self) -> Result<Arc<LogLines>> {
        self.listeners.home.check().map(|()| self.listeners.outlets.log.read())
    }

    /// Starts the cluster, as [`Cluster::start`] does. If that fails, this method can be called
    /// again. The subscriptions stay open until this value is dropped.
    ///
    /// # Errors
    /// Those of [`Cluster::start`]; `busy` if the cluster is starting or running already, `forked`.
    pub fn start(&self) -> Pending<Cluster> {
        start(&self.config, self.store.as_deref().cloned(), &self.listeners)
    }
}

impl fmt::Debug for Prepared {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Prepared").finish_non_exhaustive()
    }
}
