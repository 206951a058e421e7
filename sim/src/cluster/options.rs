//! Options of a simulated cluster.

use std::collections::BTreeMap;

use seafoam_proto::{Config, Error, ErrorCode, Result, Settings};

use crate::world::{World, named};

/// Maximum number of nodes in a cluster. Each pair of nodes takes about 1 kB of memory.
pub const MOST_NODES: usize = 1000;

/// Configuration keys that a simulated cluster refuses, with the reason or the alternative.
const DECIDED: &[(&str, &str)] = &[
    ("name", "nodes are named where the cluster is made"),
    ("listen_ip", "each node has an address of its own"),
    ("listen_port", "each node has an address of its own"),
    ("advertise_address", "each node has an address of its own"),
    ("initial_hosts", "all nodes know each other's addresses"),
    ("multicast_enabled", "there is no multicast in virtual time"),
    ("multicast_announce_interval_seconds", "there is no multicast in virtual time"),
    ("multicast_address", "there is no multicast in virtual time"),
    ("multicast_port", "there is no multicast in virtual time"),
    ("lighthouses", "say which nodes are lighthouses where the cluster is made"),
    ("state_dir", "ask for disks where the cluster is made"),
    ("keys_file", "give the keys themselves as keys"),
    ("tls_cert_file", "there is no TLS in virtual time"),
];

/// Options of a simulated [`Cluster`](super::Cluster).
#[derive(Clone, Debug)]
pub struct Options {
    pub(super) seed: u64,
    pub(super) names: Vec<String>,
    pub(super) lighthouses: Vec<String>,
    pub(super) config: Config,
    pub(super) own: BTreeMap<String, Config>,
    pub(super) disks: bool,
}

impl Options {
    /// Creates options for `count` nodes that are called `n0`, `n1` and so on.
    ///
    /// The defaults are seed 0, no lighthouses and the default configuration.
    #[must_use]
    pub fn new(count: usize) -> Self {
        // One node above the maximum is enough for `check` to refuse the options.
        Self::named((0..count.min(MOST_NODES + 1)).map(|number| format!("n{number}")))
    }

    /// Creates options for nodes with the given names.
    pub fn named(names: impl IntoIterator<Item = impl Into<String>>) -> Self {
        Self {
            seed: 0,
            names: names.into_iter().map(Into::into).collect(),
            lighthouses: Vec::new(),
            config: Config::new(),
            own: BTreeMap::new(),
            disks: false,
        }
    }

    /// Sets the seed of all random numbers: delays, losses and those of the engines.
    #[must_use]
    pub fn seed(mut self, seed: u64) -> Self {
        self.seed = seed;
        self
    }

    /// Makes the first `count` nodes lighthouses. Lighthouses are the voters: they elect the
    /// leader, and the side of a partition that has a quorum of them is VALID.
    #[must_use]
    pub fn lighthouses(mut self, count: usize) -> Self {
        self.lighthouses = self.names.iter().take(count).cloned().collect();
        self
    }

    /// Makes the named nodes lighthouses.
    #[must_use]
    pub fn lighthouses_named(mut self, names: impl IntoIterator<Item = impl Into<String>>) -> Self {
        self.lighthouses = names.into_iter().map(Into::into).collect();
        self
    }

    /// Sets the configuration of all nodes that have none of their own. Environment variables are
    /// not read. Traffic is unencrypted unless the configuration contains `keys`.
    #[must_use]
    pub fn config(mut self, config: Config) -> Self {
        self.config = config;
        self
    }

    /// Sets the configuration of one node. It replaces the common configuration.
    #[must_use]
    pub fn node(mut self, name: impl Into<String>, config: Config) -> Self {
        self.own.insert(name.into(), config);
        self
    }

    /// Gives every node a `state_dir`. The first election then needs all lighthouses, and any node can become one.
    /// Otherwise, only the lighthouses store anything, as real ones do in the user's directory.
    #[must_use]
    pub fn disks(mut self) -> Self {
        self.disks = true;
        self
    }

    pub(super) fn config_of(&self, name: &str) -> &Config {
        self.own.get(name).unwrap_or(&self.config)
    }

    /// Checks the number of nodes and their names.
    ///
    /// # Errors
    /// `invalid_config`.
    pub(super) fn check(&self) -> Result<()> {
        if self.names.is_empty() || self.names.len() > MOST_NODES {
            let count = self.names.len();
            return Err(refused(format!("{count} nodes are refused: it takes 1 to {MOST_NODES}")));
        }
        for (place, name) in self.names.iter().enumerate() {
            check_name(name)?;
            if self.names.iter().take(place).any(|other| other == name) {
                return Err(refused(format!("two nodes are called {name:?}")));
            }
        }
        let known = |name: &&String| self.names.contains(name);
        if let Some(name) = self.lighthouses.iter().chain(self.own.keys()).find(|name| !known(name))
        {
            return Err(refused(format!("{name:?} is none of the nodes: they are {}", self.all())));
        }
        Ok(())
    }

    fn all(&self) -> String {
        listed(self.names.iter().map(String::as_str))
    }

    /// Returns the value of the configuration key `lighthouses`.
    ///
    /// # Errors
    /// `invalid_config` if a node's configuration is refused.
    pub(super) fn lighthouse_list(&self) -> Result<Vec<String>> {
        let entry = |name: &String| {
            let number = self.names.iter().position(|other| other == name).unwrap_or_default();
            let address = World::address(number);
            let datacenter = settings(self.config_of(name), &[])?.datacenter;
            let suffix = match datacenter {
                seafoam_proto::DATACENTER_NONE => String::new(),
                number => format!("@{number}"),
            };
            Ok(format!("{name}={address}{suffix}"))
        };
        self.lighthouses.iter().map(entry).collect()
    }
}

/// Formats names for an error message. Long lists are abbreviated.
pub(super) fn listed<'a>(names: impl Iterator<Item = &'a str>) -> String {
    let names: Vec<_> = names.collect();
    match names.as_slice() {
        [] => "none".to_owned(),
        [first, .., last] if names.len() > 12 => format!("{} from {first} to {last}", names.len()),
        few => few.join(", "),
    }
}

pub(super) fn refused(text: String) -> Error {
    Error::new(ErrorCode::InvalidConfig, text)
}

/// Checks that `name` is a valid node name.
///
/// # Errors
/// `invalid_config`.
pub(super) fn check_name(name: &str) -> Result<()> {
    Config::new().set("name", name)
}

/// Resolves a node's configuration.
///
/// # Errors
/// `invalid_config`.
pub(super) fn settings(config: &Config, lighthouses: &[String]) -> Result<Settings> {
    let mut sealed = false;
    for key in config.given() {
        if let Some((_, why)) = DECIDED.iter().find(|(decided, _)| *decided == key) {
            return Err(refused(format!("{key} is not taken by a simulated cluster: {why}")));
        }
        sealed |= key == "keys";
    }
    let mut config =
        named(config.clone()).without_env().multicast_enabled(false).listen_ip("10.0.0.0");
    if !sealed {
        config = config.insecure(true);
    }
    if !lighthouses.is_empty() {
        config = config.lighthouses(lighthouses.to_vec());
    }
    config.resolve()
}
