//! Turns names of members, seeds and lighthouses into the addresses to test, each one once.

use std::net::{IpAddr, SocketAddr};
use std::path::Path;

use seafoam::api::seed::{SeedSource, hosts_of_file};
use seafoam::api::value::split_host;
use tokio::net::lookup_host;

use super::finding::Finding;
use super::subject::Subject;
use crate::client::Node;
use crate::incident::{matching, near};
use crate::input;
use crate::show::{count, list};

/// Maximum number of addresses to test. They are tested at the same time.
const MAX_TARGETS: usize = 32;
/// Number of addresses up to which healthy members are added.
const SAMPLE: usize = 8;

/// Collects the addresses to test.
pub struct Targets<'a> {
    subject: &'a Subject,
    /// The members that a running node knows, the most urgent one first.
    table: &'a [Node],
    pub addresses: Vec<SocketAddr>,
    /// Seeds that only a member can resolve.
    pub services: Vec<String>,
    pub findings: Vec<Finding>,
    /// The last argument of the command line. Unlike a seed, it can be a mistyped member name.
    argument: String,
}

impl<'a> Targets<'a> {
    pub fn new(subject: &'a Subject, table: &'a [Node]) -> Self {
        let (addresses, services, findings) = (Vec::new(), Vec::new(), Vec::new());
        Self { subject, table, addresses, services, findings, argument: String::new() }
    }

    /// Adds a member that the user has named.
    pub async fn add_named(&mut self, text: &str) {
        text.clone_into(&mut self.argument);
        let known = matching(self.table, text);
        if known.is_empty() {
            let lighthouse = self.subject.lighthouses().find(|entry| entry.name == text);
            self.add_seed(lighthouse.as_ref().map_or(text, |entry| &entry.host)).await;
        }
        for node in known {
            match node.socket() {
                Some(at) => self.add(at),
                None => self.add_host(&node.address).await,
            }
        }
    }

    /// Adds the members in trouble, the seeds, and some healthy members.
    pub async fn add_usual(&mut self) {
        let table = self.table;
        for at in table.iter().filter(|node| node.is_silent()).filter_map(Node::socket) {
            self.add(at);
        }
        let mut seeds = self.subject.seeds();
        seeds.sort_unstable();
        seeds.dedup();
        for seed in seeds {
            self.add_seed(&seed).await;
        }
        for at in table.iter().filter(|node| node.is_healthy()).filter_map(Node::socket) {
            if self.addresses.len() < SAMPLE {
                self.add(at);
            }
        }
    }

    /// Drops the addresses beyond the limit, and reports what is not tested.
    pub fn limit(&mut self) {
        if self.addresses.len() > MAX_TARGETS {
            let more = self.addresses.split_off(MAX_TARGETS).len();
            let text = format!("not tested: {more} more of the addresses; name them to test them");
            self.findings.push(Finding::note("untested", text));
        }
    }

    fn add(&mut self, at: SocketAddr) {
        if !self.addresses.contains(&at) {
            self.addresses.push(at);
        }
    }

    async fn add_seed(&mut self, seed: &str) {
        match SeedSource::parse(seed) {
            None => self.add_host(seed).await,
            Some(SeedSource::Service(_)) => {
                let text = format!("not tested: the hosts that {seed} lists, one by one");
                self.findings.push(Finding::note("untested", text));
                self.services.push(seed.to_owned());
            }
            Some(SeedSource::File(path)) => {
                let (hosts, mut faults) = match input::file(Path::new(path)) {
                    Ok(text) => hosts_of_file(text.as_bytes()),
                    Err(why) => (Vec::new(), vec![why]),
                };
                if hosts.is_empty() && faults.is_empty() {
                    faults.push("it has no address".to_owned());
                }
                if let Some((first, others)) = faults.split_first() {
                    let more = (!others.is_empty())
                        .then(|| format!(" (and {})", count(others.len(), "more line")));
                    let text = format!("{seed}: {first}{}", more.unwrap_or_default());
                    self.findings.push(Finding::problem("seeds", text, "correct the file"));
                }
                for host in hosts {
                    self.add_host(&host).await;
                }
            }
        }
    }

    /// Resolves `host[:port]`, and adds its addresses of the family on which the node listens.
    async fn add_host(&mut self, text: &str) {
        let Some((host, port)) = split_host(text) else {
            let text = format!("{text:?} is neither a member nor an address");
            let cure = "write host:port or [ipv6]:port";
            return self.findings.push(Finding::problem("dns", text, cure));
        };
        let found: Vec<_> = match lookup_host((host, port.unwrap_or(0))).await {
            Ok(found) => found.collect(),
            Err(error) => {
                let names: Vec<_> = near(self.table, host).iter().map(|node| &node.name).collect();
                let is_typo = text == self.argument && names.iter().all(|name| *name != host);
                let cure = if names.is_empty() || !is_typo {
                    "correct the name or the DNS; in Kubernetes set publishNotReadyAddresses"
                        .to_owned()
                } else {
                    format!("did you mean a member? Closest: {}", list(&names, 4))
                };
                let text = format!("{host} does not resolve: {error}");
                return self.findings.push(Finding::problem("dns", text, cure));
            }
        };
        let listen_ip = self.subject.listen_ip();
        let is_usable = |at: &SocketAddr| at.is_ipv4() == listen_ip.is_ipv4();
        // An IP address needs a finding only if it is of the wrong family.
        if host.parse::<IpAddr>().is_err() || !found.iter().any(is_usable) {
            let finding = resolved(host, &found, listen_ip);
            if !self.findings.contains(&finding) {
                self.findings.push(finding);
            }
        }
        for mut at in found.into_iter().filter(is_usable) {
            at.set_port(port.unwrap_or_else(|| self.port_on(at.ip())));
            self.add(at);
        }
    }

    /// Returns the port for a host without one. A running node reports the port that it has taken,
    /// which in a range need not be that of its seeds.
    fn port_on(&self, ip: IpAddr) -> u16 {
        let known = self.table.iter().filter(|node| node.is_healthy()).filter_map(Node::socket);
        let ports = known.filter(|at| at.ip() == ip).map(|at| at.port());
        let usual = self.subject.default_port();
        ports.min_by_key(|port| (*port != usual, *port)).unwrap_or(usual)
    }
}

/// Returns the finding about the addresses of a host name.
fn resolved(host: &str, found: &[SocketAddr], listen_ip: IpAddr) -> Finding {
    let shown: Vec<_> = found.iter().map(|at| at.ip().to_string()).collect();
    let text = format!("{host} resolves to {}", shown.join(", "));
    if !found.iter().any(|at| at.is_ipv4() == listen_ip.is_ipv4()) {
        let cure = format!("listen_ip = {listen_ip} is of the other family: change it");
        return Finding::problem("dns", text, cure);
    }
    if host != "localhost" && found.iter().all(|at| at.ip().is_loopback()) {
        let cure = "this is only this machine: Debian maps its own name to 127.0.1.1 in /etc/hosts";
        return Finding::problem("dns", text, cure);
    }
    Finding::ok("dns", text)
}
