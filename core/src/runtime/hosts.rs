//! The kinds of seeds: one host, the hosts in a file, or those of a DNS service.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::time::Duration;

use seafoam_os::read_into;
use tokio::task::JoinSet;

use super::resolve::Target;
use super::srv;
use crate::api::seed::{SeedSource, hosts_of_file};
use crate::api::value::split_host;
use crate::limits;
use crate::system::executor::waiting_for_disk;

/// Maximum size of a file with seeds. It has room for 256 long names with comments.
const FILE_BYTES: u64 = 256 << 10;
/// Time that each attempt waits for the writer if that file is a pipe.
const PIPE_PATIENCE: Duration = Duration::from_secs(2);

/// A seed, as a user specified it.
#[derive(Clone, Debug)]
pub(super) enum Seed {
    Host(Host),
    /// The path of a file with one host a line, which is read again at each attempt.
    File(String),
    /// The name of a service in DNS.
    Service(String),
}

/// One host.
#[derive(Clone, Debug)]
pub(super) struct Host {
    /// The host as a user specified it.
    pub(super) text: String,
    pub(super) target: Target,
    /// Whether the text has a port.
    pub(super) has_port: bool,
    /// Whether the name is the target of an SRV record, which is fully qualified (RFC 2782).
    is_qualified: bool,
}

/// The hosts to which a seed currently expands.
#[derive(Default)]
pub(super) struct Hosts {
    pub(super) all: Vec<Host>,
    /// A message for each line of the file that is not an address, and one if there are too many.
    pub(super) refused: Vec<String>,
}

/// The present addresses of a seed.
#[derive(Default)]
pub(super) struct Addresses {
    /// Those of hosts that are given with a port.
    pub(super) with_port: Vec<SocketAddr>,
    /// Those of hosts without one. They have the default port.
    pub(super) without_port: Vec<SocketAddr>,
    /// Why one of several hosts has no address.
    pub(super) unresolved: Option<String>,
    /// The loopback addresses to which names other than `localhost` have resolved. Such a name is that of this host:
    /// Debian, for example, writes it into `/etc/hosts` with 127.0.1.1.
    of_own_name: Vec<IpAddr>,
}

impl Addresses {
    /// Lets the name of this host lead to a node that listens on only one external address, as it does elsewhere.
    pub(super) fn redirect_own_name(&mut self, listen: SocketAddr) {
        if listen.ip().is_loopback() || listen.ip().is_unspecified() {
            return;
        }
        let with_own_port = self.with_port.iter_mut().filter(|at| at.port() == listen.port());
        for at in with_own_port.chain(&mut self.without_port) {
            if self.of_own_name.contains(&at.ip()) {
                at.set_ip(listen.ip());
            }
        }
    }
}

impl Host {
    pub(super) fn parse(text: &str, default_port: u16) -> Option<Self> {
        let target = Target::parse(text, default_port)?;
        let has_port = split_host(text.trim()).is_some_and(|(_, port)| port.is_some());
        Some(Self { text: text.to_owned(), target, has_port, is_qualified: false })
    }

    pub(super) fn is_localhost(&self) -> bool {
        self.target.host.eq_ignore_ascii_case("localhost")
    }

    /// Returns the addresses of the host.
    pub(super) async fn addresses(&self, ipv4: bool) -> io::Result<Vec<SocketAddr>> {
        if self.is_qualified && self.target.literal().is_none() {
            // The final dot turns off the search list. But the file `hosts` matches only without it.
            let absolute =
                Target { host: format!("{}.", self.target.host), port: self.target.port };
            if let Ok(found) = absolute.look_up(ipv4).await {
                return Ok(found);
            }
        }
        self.target.look_up(ipv4).await
    }

    /// Returns the addresses of the host as `with_port` or `without_port`, depending on how it was
    /// specified.
    pub(super) async fn look_up(&self, ipv4: bool) -> io::Result<Addresses> {
        let found = self.addresses(ipv4).await?;
        Ok(self.classify(found))
    }

    fn classify(&self, found: Vec<SocketAddr>) -> Addresses {
        let is_name = self.target.literal().is_none() && !self.is_localhost();
        let ips = found.iter().map(SocketAddr::ip);
        let of_own_name = ips.filter(|ip| is_name && ip.is_loopback()).collect();
        match self.has_port {
            true => Addresses { with_port: found, of_own_name, ..Addresses::default() },
            false => Addresses { without_port: found, of_own_name, ..Addresses::default() },
        }
    }
}

impl Seed {
    pub(super) fn parse(text: &str, default_port: u16) -> Option<Self> {
        match SeedSource::parse(text.trim()) {
            Some(SeedSource::File(path)) => Some(Self::File(path.to_owned())),
            Some(SeedSource::Service(name)) => Some(Self::Service(name.to_owned())),
            None => Host::parse(text, default_port).map(Self::Host),
        }
    }

    /// Returns the present hosts, at most [`limits::INITIAL_HOSTS`].
    pub(super) async fn hosts(&self, default_port: u16) -> io::Result<Hosts> {
        let (texts, refused) = match self {
            Self::Host(host) => return Ok(Hosts { all: vec![host.clone()], ..Hosts::default() }),
            Self::File(path) => {
                let path = path.clone();
                waiting_for_disk(move || read(&path)).await.map(|bytes| hosts_of_file(&bytes))?
            }
            Self::Service(name) => {
                let found = srv::look_up(name).await?.into_iter();
                (found.map(|(host, port)| format!("{host}:{port}")).collect(), Vec::new())
            }
        };
        let mut refused: Vec<_> =
            refused.iter().map(|why| format!("{why}; the line is left out")).collect();
        let (count, most) = (texts.len(), limits::INITIAL_HOSTS);
        if count > most {
            refused.push(format!("it has {count} addresses, and only the first {most} are used"));
        }
        let hosts = texts.iter().filter_map(|text| Host::parse(text, default_port));
        let is_qualified = matches!(self, Self::Service(_));
        let hosts = hosts.map(|host| Host { is_qualified, ..host });
        Ok(Hosts { all: hosts.take(limits::INITIAL_HOSTS).collect(), refused })
    }
}

fn read(path: &str) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    read_into(&seafoam_os::open_at_once(Path::new(path))?, &mut bytes, FILE_BYTES, PIPE_PATIENCE)?;
    Ok(bytes)
}

/// Looks up the hosts of a seed.
///
/// # Errors
/// If there is no host, or none resolves.
pub(super) async fn look_up(hosts: Vec<Host>, ipv4: bool) -> io::Result<Addresses> {
    let mut failed = io::Error::other("it has no address");
    let mut found = Addresses::default();
    let mut lookups = JoinSet::new();
    for host in hosts {
        lookups.spawn(async move { (host.look_up(ipv4).await, host.text) });
    }
    while let Some(outcome) = lookups.join_next().await {
        match outcome {
            Ok((Ok(addresses), _)) => {
                found.with_port.extend(addresses.with_port);
                found.without_port.extend(addresses.without_port);
                found.of_own_name.extend(addresses.of_own_name);
            }
            Ok((Err(error), host)) => {
                found.unresolved = Some(format!("its host {host}: {error}"));
                failed = error;
            }
            Err(_) => {} // a task that panicked, or the cluster is closing
        }
    }
    if found.with_port.is_empty() && found.without_port.is_empty() {
        Err(failed)
    } else {
        Ok(found)
    }
}

#[cfg(test)]
mod tests {
    use super::Host;

    #[test]
    fn the_name_of_this_host_leads_to_the_address_on_which_the_node_listens() {
        for (seed, resolved, listen, expected) in [
            ("node1:9999", "127.0.1.1:9999", "10.9.0.1:9999", "10.9.0.1:9999"),
            ("node1", "127.0.0.1:9999", "10.9.0.1:9999", "10.9.0.1:9999"),
            ("node1:7000", "127.0.1.1:7000", "10.9.0.1:9999", "127.0.1.1:7000"),
            ("node2:9999", "10.9.0.2:9999", "10.9.0.1:9999", "10.9.0.2:9999"),
            ("node2:9999", "127.0.0.2:9999", "127.0.0.1:9999", "127.0.0.2:9999"),
            ("node1:9999", "127.0.1.1:9999", "0.0.0.0:9999", "127.0.1.1:9999"),
            ("localhost:9999", "127.0.0.1:9999", "10.9.0.1:9999", "127.0.0.1:9999"),
            ("127.0.1.1:9999", "127.0.1.1:9999", "10.9.0.1:9999", "127.0.1.1:9999"),
        ] {
            let host = Host::parse(seed, 9999).expect("a host");
            let mut found = host.classify(vec![resolved.parse().expect("an address")]);
            found.redirect_own_name(listen.parse().expect("an address"));
            let all = [found.with_port, found.without_port].concat();
            assert_eq!(all[0].to_string(), expected, "{seed} on {listen}");
        }
    }
}
