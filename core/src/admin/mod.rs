//! The admin endpoint: the state of a running node as JSON over HTTP, and actions on it, for people
//! and for programs in any language. `docs/reference/operations.md` describes it.
//!
//! The endpoint has a thread and a runtime of its own, so that no client can delay the engine. Without
//! `admin_address`, nothing of it runs.

mod answer;
mod asked;
mod audit;
mod client;
mod connection;
mod describe;
mod events;
mod failures;
mod group_metrics;
mod groups;
mod guard;
pub(crate) mod health;
pub(crate) mod key_access;
mod listener;
mod listing;
mod metrics;
pub mod model;
mod openapi;
mod page;
mod places;
pub mod play;
mod problems;
mod query;
mod routes;
mod source;
mod status;
mod token;

pub(crate) mod tasks;
mod voters;
pub(crate) mod wording;

use std::sync::{Arc, Weak};
use std::{io, thread};

use seafoam_os::{SocketQuery, leave_signals};
use serde_json::json;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::oneshot;

use crate::certificates::Certificates;
use crate::cluster::handle::Handle;
use crate::log::{ClusterLog, logged};
use crate::runtime::users::socket_owners;
use crate::{Cluster, Error, Event, Result, Settings};
use connection::State;
use guard::Guard;
use key_access::Realm;
use listener::Listener;
use source::Running;

/// Returns an event as one line of JSON, in the form that the endpoint's stream has.
#[must_use]
pub fn event_json(event: &Event) -> String {
    json!(describe::event(event)).to_string()
}

/// An endpoint that has its address, but does not respond yet.
pub(crate) struct Prepared {
    runtime: OwnRuntime,
    listener: Listener,
    guard: Guard,
}

impl Prepared {
    /// Takes the address in `admin_address`. Returns `None` if the key is not set.
    ///
    /// # Errors
    /// `address_in_use`, `invalid_address`, `invalid_config` if the token cannot be read or the users of
    /// clients cannot be known, or `busy` if the system has no resources left.
    pub(crate) fn new(
        settings: &Settings,
        certificates: Option<Arc<Certificates>>,
    ) -> Result<Option<Self>> {
        let Some(address) = &settings.admin_address else { return Ok(None) };
        let mut guard = Guard::new(settings, certificates)?;
        // Otherwise each local user could control an encrypted cluster through loopback. A token or a Unix socket
        // already restricts the access.
        let requires_key = settings.has_keys() && guard.is_open();
        let runtime = Builder::new_current_thread().enable_all().build();
        let runtime = OwnRuntime(Some(runtime.map_err(|error| no_thread(&error))?));
        let listener = {
            let _inside = runtime.get().enter();
            Listener::bind(address)?
        };
        if requires_key && let Listener::Tcp { address, .. } = &listener {
            guard.require_key(Realm::new(*address)?);
        }
        // Without a token or a key, only the user of this process may connect.
        if guard.is_open()
            && !settings.insecure
            && let Listener::Tcp { address, .. } = &listener
        {
            guard.require_own_user(socket_owners(&[SocketQuery::listener(*address)])?);
        }
        Ok(Some(Self { runtime, listener, guard }))
    }

    /// Returns the address in use, in the form of `admin_address`.
    pub(crate) fn address(&self) -> String {
        self.listener.address()
    }

    /// Starts to respond, on a new thread. The endpoint does not keep the cluster open.
    ///
    /// # Errors
    /// `busy` if the system refuses a thread.
    pub(crate) fn start(self, cluster: Weak<Handle>, log: Arc<ClusterLog>) -> Result<Endpoint> {
        let Self { runtime, listener, guard } = self;
        let guard = Arc::new(guard);
        if let Some(handle) = cluster.upgrade() {
            let guard = Arc::clone(&guard);
            handle.endpoint_token.get_or_init(|| Box::new(move |keys| guard.accepted_token(keys)));
        }
        let needs_token = guard.needs_token();
        for token in guard.tokens() {
            runtime.get().spawn(token.follow());
        }
        let state = State::new(Arc::new(Running(cluster)), guard);
        let (stop, stopped) = oneshot::channel::<()>();
        let (end, ended) = oneshot::channel::<()>();
        let address = listener.address();
        let page = match listener.url() {
            Some(_) if needs_token => {
                format!("; `seafoam page --admin {address}` opens the live page")
            }
            Some(url) => format!("; the live page is {url}"),
            None => String::new(),
        };
        let run = move || {
            leave_signals();
            log.mark(|| {
                runtime.get().block_on(connection::accept(listener, state, stopped));
                drop(runtime); // closes all connections
            });
            drop(end);
        };
        thread::Builder::new()
            .name("seafoam-admin".to_owned())
            .spawn(run)
            .map_err(|error| no_thread(&error))?;
        logged!(Info, "the admin endpoint answers on {address}{page}");
        Ok(Endpoint { stop, ended })
    }
}

impl Cluster {
    /// Returns a token that the admin endpoint accepts now, or `None` if it asks for none.
    #[doc(hidden)]
    #[must_use]
    pub fn endpoint_token(&self) -> Option<String> {
        self.shared.endpoint_token.get()?(&self.settings().ok()?.keys)
    }
}

/// The runtime of an endpoint. If the start of a cluster fails, it is dropped on the engine's thread,
/// where Tokio panics if it would have to wait.
struct OwnRuntime(Option<Runtime>);

impl OwnRuntime {
    fn get(&self) -> &Runtime {
        self.0.as_ref().unwrap_or_else(|| unreachable!("the runtime is there until it is dropped"))
    }
}

impl Drop for OwnRuntime {
    fn drop(&mut self) {
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}

fn no_thread(error: &io::Error) -> Error {
    Error::busy(format!("no thread for the admin endpoint: {error}"))
}

/// A running endpoint. It ends when this value is dropped.
pub(crate) struct Endpoint {
    stop: oneshot::Sender<()>,
    ended: oneshot::Receiver<()>,
}

impl Endpoint {
    /// Closes all connections and releases the address.
    pub(crate) async fn end(self) {
        drop(self.stop);
        let _ = self.ended.await; // fails when the thread has ended
    }
}
