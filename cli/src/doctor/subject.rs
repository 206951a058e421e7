//! The node that the doctor examines: one that runs, or one that a configuration describes.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, UdpSocket};

use seafoam::api::lighthouses::LighthouseEntry;
use seafoam::{CONFIG_KEYS, Config, Settings};

use crate::client::{Client, Members};
use crate::outcome::Outcome;

/// Port of a member whose address has none, unless this node has another one.
const DEFAULT_PORT: u16 = 9999;

/// The settings of a node as texts, the form in which its endpoint reports them.
#[derive(Clone, serde::Deserialize)]
pub struct Subject(BTreeMap<String, String>);

impl Subject {
    pub fn of(settings: &Settings) -> Self {
        let value = |name: &str| (name.to_owned(), settings.get(name).unwrap_or_default());
        Self(CONFIG_KEYS.iter().map(|key| value(key.name)).collect())
    }

    pub fn get(&self, key: &str) -> &str {
        self.0.get(key).map_or("", String::as_str)
    }

    pub fn number(&self, key: &str) -> Option<u32> {
        self.get(key).parse().ok()
    }

    pub fn listen_ip(&self) -> IpAddr {
        self.get("listen_ip").parse().unwrap_or(Ipv4Addr::LOCALHOST.into())
    }

    /// Returns the port of the node, or the first one of its range.
    pub fn port(&self) -> u16 {
        self.get("listen_port").split('-').next().and_then(|port| port.parse().ok()).unwrap_or(0)
    }

    /// Returns the port that an address without one stands for.
    pub fn default_port(&self) -> u16 {
        if self.port() == 0 { DEFAULT_PORT } else { self.port() }
    }

    /// Returns whether the node listens on this address, if it runs on this machine.
    pub fn listens_on(&self, at: SocketAddr) -> bool {
        let ip = self.listen_ip();
        // Only an address of this machine can be bound.
        at.port() == self.port()
            && (ip == at.ip() || (ip.is_unspecified() && UdpSocket::bind((at.ip(), 0)).is_ok()))
    }

    pub fn lighthouses(&self) -> impl Iterator<Item = LighthouseEntry> {
        self.get("lighthouses").split(',').filter_map(LighthouseEntry::parse)
    }

    /// Returns the entries of `initial_hosts` and the addresses of the lighthouses.
    pub fn seeds(&self) -> Vec<String> {
        let hosts = self.get("initial_hosts").split(',').filter(|host| !host.is_empty());
        hosts.map(str::to_owned).chain(self.lighthouses().map(|entry| entry.host)).collect()
    }
}

/// A running node.
pub struct Running {
    pub client: Client,
    pub subject: Subject,
    pub table: Members,
}

impl Running {
    pub async fn ask(client: Client) -> Outcome<Self> {
        let subject = client.get("/config").await?;
        let mut table = client.members_with_health().await?;
        table.sort_by_urgency();
        Ok(Self { client, subject, table })
    }

    /// Returns whether a configuration can be that of this node. An empty one can be that of any.
    pub fn is_described_by(&self, config: &Config, settings: &Settings) -> bool {
        let given = Subject::of(settings);
        let agrees = |key| !config.is_given(key) || given.get(key) == self.subject.get(key);
        // Port 0 matches no node by itself, so another setting must identify the node.
        let has_port = match settings.listen_port {
            0 => config.is_given("name") || config.given().any(|key| key == "admin_address"),
            _ => settings.listen_ports.contains(&self.subject.port()),
        };
        ["cluster_name", "name", "listen_ip"].into_iter().all(agrees)
            && (has_port || !config.is_given("listen_port"))
    }
}
