//! Selects the client for the setting `arbiter`.

use std::sync::Arc;

use super::in_process::InProcess;
#[cfg(feature = "kubernetes")]
use super::kubernetes;
#[cfg(feature = "postgres")]
use super::postgres;
use super::{ArbiterAddress, ArbiterKind, Store};
use crate::api::config::AllSettings;
use crate::api::error::{Error, ErrorCode, Result};

/// Creates a store of the application or a binding, from the settings and the text of `arbiter`.
pub(crate) type StoreFactory =
    Arc<dyn Fn(&AllSettings, &str) -> std::result::Result<Arc<dyn Store>, String> + Send + Sync>;

/// Returns the store that the settings name. Nothing is connected yet.
///
/// # Errors
/// `invalid_config`. The message has no credentials.
pub(crate) fn open_store(
    settings: &AllSettings,
    factory: Option<StoreFactory>,
) -> Result<Option<Arc<dyn Store>>> {
    let Some(address) = &settings.arbiter else { return Ok(None) };
    let store = match factory {
        Some(factory) => factory(settings, address.secret_text()),
        None => built_in(settings, address),
    };
    store.map(Some).map_err(|why| Error::new(ErrorCode::InvalidConfig, format!("arbiter: {why}")))
}

fn built_in(
    settings: &AllSettings,
    address: &ArbiterAddress,
) -> std::result::Result<Arc<dyn Store>, String> {
    let cluster = &settings.cluster_name;
    match address.kind() {
        ArbiterKind::InProcess => Ok(Arc::new(InProcess::of(cluster))),
        ArbiterKind::Custom => {
            Err("`custom` needs a store from `Prepared::with_store` in Rust".into())
        }
        #[cfg(feature = "postgres")]
        ArbiterKind::Postgres => {
            postgres::Postgres::new(settings, address.secret_text()).map(|it| Arc::new(it) as _)
        }
        #[cfg(feature = "kubernetes")]
        ArbiterKind::Kubernetes => {
            kubernetes::Kubernetes::new(address.secret_text(), cluster).map(|it| Arc::new(it) as _)
        }
        kind => Err(format!("enable the Cargo feature `{}` of seafoam", kind.word())),
    }
}

/// Returns the hosts and TCP ports of the store. There are none if the setting is invalid.
pub(crate) fn servers(settings: &AllSettings) -> Vec<(String, u16)> {
    match &settings.arbiter {
        #[cfg(feature = "postgres")]
        Some(address) if address.kind() == ArbiterKind::Postgres => {
            let connector = postgres::Connector::new(settings, address.secret_text());
            let servers = connector.iter().flat_map(postgres::Connector::servers);
            servers.map(|server| (server.host, server.port)).collect()
        }
        #[cfg(feature = "kubernetes")]
        Some(address) if address.kind() == ArbiterKind::Kubernetes => {
            let store = kubernetes::Kubernetes::new(address.secret_text(), &settings.cluster_name);
            store.iter().map(|store| (store.server.host.clone(), store.server.port)).collect()
        }
        Some(_) | None => Vec::new(),
    }
}

/// Returns what the defaults of 0.3 would obey or reject in the setting `arbiter`.
pub(crate) fn warnings(settings: &AllSettings) -> Vec<String> {
    match &settings.arbiter {
        #[cfg(feature = "postgres")]
        Some(address) if address.kind() == ArbiterKind::Postgres => {
            let connector = postgres::Connector::new(settings, address.secret_text());
            let warnings = connector.iter().flat_map(postgres::Connector::warnings);
            warnings.map(|warning| format!("arbiter: {warning}")).collect()
        }
        Some(_) | None => Vec::new(),
    }
}
