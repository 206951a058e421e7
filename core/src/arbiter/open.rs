//! Selects the client for the setting `arbiter`.

use std::sync::Arc;

use seafoam_stores::unstable::{Clients, Host, Readiness, StoreFactory};

use super::in_process::InProcess;
use super::{ArbiterAddress, ArbiterKind, Store};
use crate::system::executor::{waiting_for_disk, waiting_for_names};
use crate::{Error, Result, Settings, log};

pub(crate) fn clients() -> Clients {
    Clients::new(Host {
        log: |level, text| {
            if log::is_logged(level) {
                log::write(level, text.to_string());
            }
        },
        waiting_for_names: |work| Box::pin(waiting_for_names(work)),
        waiting_for_disk: |work| Box::pin(waiting_for_disk(work)),
    })
}

/// Returns the store that the settings name. Nothing is connected yet.
///
/// # Errors
/// `invalid_config`. The message has no credentials.
pub fn open_store(
    settings: &Settings,
    factory: Option<StoreFactory>,
) -> Result<Option<Arc<dyn Store>>> {
    let Some(address) = &settings.arbiter else { return Ok(None) };
    let store = match factory {
        Some(factory) => factory(settings, address.secret_text()),
        None => built_in(settings, address),
    };
    store.map(Some).map_err(|why| Error::invalid(format!("arbiter: {why}")))
}

fn built_in(settings: &Settings, address: &ArbiterAddress) -> Result<Arc<dyn Store>, String> {
    let cluster = &settings.cluster_name;
    match address.kind() {
        ArbiterKind::InProcess => Ok(Arc::new(InProcess::of(cluster))),
        ArbiterKind::Custom => {
            Err("`custom` needs a store from `Prepared::with_store` in Rust".into())
        }
        ArbiterKind::Postgres | ArbiterKind::Kubernetes | _ => clients().open(settings, address),
    }
}

/// Finds out whether a node with these settings could use its arbiter, and changes nothing there. The caller
/// sets the timeout.
///
/// # Errors
/// The reason why it could not, without credentials.
pub async fn check_arbiter(settings: &Settings) -> Result<Readiness, String> {
    clients().check(settings).await
}
