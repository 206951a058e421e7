//! [`shared`]: one cluster for all parts of a process.
//!
//! A binding keeps its own object for that cluster, because Java has one for each class loader and Node one for
//! each worker thread. It starts the cluster with [`Config::for_workers`], and passes the settings of each later
//! call to [`Cluster::check_shared`].

use crate::api::config::find;
use crate::cluster::Cluster;
use crate::sync::Mutex;
use crate::system::fork::ForkLocal;
use crate::{Config, Error, Result};

/// The cluster that [`shared`] started last, with its configuration.
static LAST: ForkLocal<Mutex<Option<(Config, Cluster)>>> = ForkLocal::new(Mutex::default);

/// Returns the cluster of this process. The first call starts it, and blocks until it listens.
///
/// `listen_port` is 9999-10030 by default, or any free port if these are in use, except with voters or a port in
/// `advertise_address`. Later calls can repeat settings or leave them out.
///
/// Call [`Cluster::leave`] before the process exits. After [`Cluster::close`], the next call starts a new cluster,
/// with the earlier settings if it gives none.
///
/// # Errors
/// `invalid_config` if a setting contradicts the running cluster; those of [`Cluster::start`].
pub fn shared(config: Config) -> Result<Cluster> {
    let mut last = LAST.get().lock();
    let config = match &*last {
        Some((_, cluster)) if !cluster.is_closed() => {
            return cluster.check_shared(&config, &[]).map(|()| cluster.clone());
        }
        Some((earlier, _)) if config.given().next().is_none() => earlier.clone(),
        _ => config.for_workers(),
    };
    let cluster = Cluster::start(config.clone()).wait()?;
    *last = Some((config, cluster.clone()));
    Ok(cluster)
}

impl Cluster {
    /// Checks the settings of a later call of `shared`. Each must have the value of the start, or the current one.
    /// `others` describes the differences in arguments that only the binding knows, such as a logger.
    ///
    /// # Errors
    /// `invalid_config` with all differences; `closed`, `forked`.
    #[doc(hidden)]
    pub fn check_shared(&self, wanted: &Config, others: &[String]) -> Result<()> {
        let own = wanted.given().filter_map(|key| self.difference(wanted, key).transpose());
        let all = own.chain(others.iter().cloned().map(Ok)).collect::<Result<Vec<_>>>()?;
        if all.is_empty() {
            return Ok(());
        }
        let text = format!(
            "the shared cluster of this process already runs with {}. Give all settings to the \
             first call of shared(), or set them as SEAFOAM_ variables",
            all.join("; ")
        );
        Err(Error::invalid(text))
    }

    /// Describes how the value of `key` in `config` differs from the running cluster. Returns
    /// `None` if it equals the value at the start or the current one. Never shows a secret.
    fn difference(&self, config: &Config, key: &str) -> Result<Option<String>> {
        let wanted = config.value(key)?;
        if self.shared.first_values.get(key).is_some_and(|first| is_same(key, first, &wanted)) {
            return Ok(None);
        }
        if find(key)?.secret {
            return Ok(Some(format!("other {key}")));
        }
        let (running, text) = (self.get(key)?, String::from_utf8_lossy(&wanted));
        // `get` cannot show binary metadata exactly.
        let agrees = key != "meta" && is_same(key, running.as_bytes(), &wanted)
            || key == "listen_port" && allows_port(&text, &running);
        Ok((!agrees).then(|| format!("{key} = {running:?}, not {text:?}")))
    }
}

/// Compares two values of a setting. The order of a list does not matter; `meta` is binary and no
/// list.
fn is_same(key: &str, one: &[u8], other: &[u8]) -> bool {
    let [one, other] = [one, other].map(|value| {
        let mut items: Vec<_> = value.split(|byte| *byte == b',' && key != "meta").collect();
        items.sort_unstable();
        items
    });
    one == other
}

/// Returns whether a value of `listen_port` (0, one port or a range) includes `port`.
fn allows_port(ports: &str, port: &str) -> bool {
    let (first, last) = ports.split_once('-').unwrap_or((ports, ports));
    ports == "0" || [first, port, last].map(|number| number.parse::<u16>().ok()).is_sorted()
}
