//! Descriptions of the processes behind members: program, language, version, host and start time.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::{Arc, PoisonError, RwLock};
use std::time::Duration;

use crate::cluster::Cluster;
use crate::shared::pending::{Pending, pending};
use crate::{About, Result, Settings};

/// Interval at which a waiting call checks whether the responses have arrived.
const CHECK_INTERVAL: Duration = Duration::from_millis(5);

/// Not a [`ForkLocal`](crate::system::fork::ForkLocal), because a forked child has the language of its parent.
static LANGUAGE: RwLock<Cow<'static, str>> = RwLock::new(Cow::Borrowed("rust"));

/// Sets the language that the nodes of this process report, such as `python 3.11`. A binding calls
/// it when it is loaded. It applies to nodes that start later, and is cut to 32 bytes.
pub fn set_language(language: &str) {
    *LANGUAGE.write().unwrap_or_else(PoisonError::into_inner) = language.to_owned().into();
}

/// Describes this process for a node that starts now.
pub(crate) fn of_this_process(settings: &Settings, started_millis: u64) -> About {
    let executable =
        || Some(std::env::current_exe().ok()?.file_name()?.to_string_lossy().into_owned());
    About {
        program: settings.program.clone().or_else(executable).unwrap_or_default(),
        language: LANGUAGE.read().unwrap_or_else(PoisonError::into_inner).to_string(),
        version: crate::VERSION.to_owned(),
        host: seafoam_os::host_name().unwrap_or_default(),
        pid: std::process::id(),
        started_millis,
    }
}

/// **Processes of members**
///
/// Descriptions are not gossiped. A node asks each process once, with one datagram, and keeps the
/// answer for as long as it lists the member, even if the member dies. It begins with the first call
/// of these methods, and then asks each member that joins. A node with an admin endpoint does so
/// from its start while it has at most 64 members. Other nodes store nothing.
impl Cluster {
    /// Returns the descriptions of all members that have sent one, by name, including this node's.
    ///
    /// Completes immediately if none is missing. Otherwise it asks 2500 members a second, and completes
    /// when they have responded or after `timeout`. Members that do not respond are left
    /// out. They delay the first call by half a second, and later one call
    /// a minute by 0.2 s.
    ///
    /// # Errors
    /// `closed`, `forked`. Missing responses are not an error.
    pub fn abouts(&self, timeout: Duration) -> Pending<BTreeMap<Arc<str>, About>> {
        // `None` if the call must wait for responses.
        let known = self.shared.with_engine(|engine, now| {
            engine.collect_abouts(now);
            Ok((timeout.is_zero() || !engine.awaits_abouts()).then(|| engine.abouts()))
        });
        if let Some(outcome) = known.transpose() {
            return Pending::ready(outcome);
        }
        let (promise, pending) = pending();
        let shared = Arc::clone(&**self.shared);
        let task = async move {
            let began = shared.now();
            let waits =
                || shared.now().since(began) < timeout && shared.engine.lock().awaits_abouts();
            while waits() && !promise.is_abandoned() {
                tokio::time::sleep(CHECK_INTERVAL).await;
            }
            let abouts = shared.engine.lock().abouts();
            promise.deliver(Ok(abouts));
        };
        crate::runtime::spawn(&self.shared, task);
        pending
    }

    /// Returns the description of one member, by its name or address, without waiting. Returns
    /// `None` if it has not arrived: call [`abouts`](Self::abouts) first to wait for it.
    ///
    /// # Errors
    /// `unknown_node`, `closed`, `forked`.
    pub fn about(&self, node: &str) -> Result<Option<About>> {
        self.shared.with_engine(|engine, now| {
            let about = engine.about(node)?;
            if about.is_none() {
                engine.collect_abouts(now);
            }
            Ok(about)
        })
    }
}
