//! Resolution of hosts and ports that users specify, and nodes that are added by them.

use std::io;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::sync::Arc;

use super::hosts::Seed;
use super::seeds::{FIRST_PAUSE, LONGEST_PAUSE, SeedLog};
use crate::api::value::split_host;
use crate::log::logged;
use crate::shared::Shared;
use crate::system::address::plain;
use crate::system::executor::waiting_for_names;
use crate::{Error, Node, NodeStatus, Result, limits};

/// A host and a port, as a user specified them.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Target {
    pub(super) host: String,
    pub(super) port: u16,
}

impl Target {
    pub(super) fn parse(text: &str, default_port: u16) -> Option<Self> {
        let (host, port) = split_host(text.trim())?;
        Some(Self { host: host.to_owned(), port: port.unwrap_or(default_port) })
    }

    /// Returns the address if the host is an IP address and not a name.
    pub(super) fn literal(&self) -> Option<SocketAddr> {
        let ip: IpAddr = self.host.parse().ok()?;
        Some(SocketAddr::new(ip, self.port))
    }

    /// Returns the canonical text of the target, which is the name of a node that was added by its
    /// address.
    pub(super) fn text(&self) -> String {
        match self.literal() {
            Some(address) => address.to_string(),
            None if self.host.contains(':') => format!("[{}]:{}", self.host, self.port),
            None => format!("{}:{}", self.host, self.port),
        }
    }

    /// Returns the addresses of both families.
    pub(super) async fn all_addresses(&self) -> io::Result<Vec<SocketAddr>> {
        if let Some(address) = self.literal() {
            return Ok(vec![address]);
        }
        let host = (self.host.clone(), self.port);
        Ok(waiting_for_names(move || host.to_socket_addrs()).await?.map(plain).collect())
    }

    /// Returns the addresses of one family, at most [`limits::ADDRESSES_PER_HOST`].
    pub(super) async fn look_up(&self, ipv4: bool) -> io::Result<Vec<SocketAddr>> {
        let mut found = self.all_addresses().await?;
        found.retain(|address| address.is_ipv4() == ipv4);
        found.truncate(limits::ADDRESSES_PER_HOST);
        if found.is_empty() {
            let family = if ipv4 { "IPv4" } else { "IPv6" };
            return Err(io::Error::other(format!("it has no {family} address")));
        }
        Ok(found)
    }
}

impl Shared {
    /// Adds a node by its address. A host name is looked up in the background until it resolves. If
    /// the node does not respond, this is logged as for a seed.
    pub(crate) fn add_node(self: &Arc<Self>, address: &str) -> Result<Arc<Node>> {
        self.check()?;
        // Not an error, because a discovery loop may still run during the shutdown.
        if let Err(error) = self.check_can_join() {
            self.log.mark(|| logged!(Warn, "add_node: {}", error.message()));
        }
        let target = self.target(address)?;
        let literal = target.literal();
        self.check_family(address, literal)?;
        let text = target.text();
        let node =
            self.with_engine(|engine, now| engine.add_node(now, &text, literal.as_slice()))?;
        // The set ensures that each text has at most one task.
        if node.status == NodeStatus::Unknown && self.seeds.added.lock().insert(text.clone()) {
            self.expect_seed(&text);
            let shared = Arc::clone(self);
            let task = async move { shared.follow_added(&target, &text).await };
            super::spawn(self, task);
        }
        Ok(Arc::new(node))
    }

    /// Returns whether a node that was added by this text has not responded yet.
    fn waits_for(&self, text: &str) -> bool {
        let node = self.view.read().find(text, self.now());
        node.is_some_and(|node| node.status == NodeStatus::Unknown)
    }

    /// Looks up a name repeatedly until the node responds, because the name can change its address.
    async fn follow_added(&self, target: &Target, text: &str) {
        let mut pause = FIRST_PAUSE;
        let Some(seed) = Seed::parse(text, self.default_port) else { return };
        let mut log = SeedLog::new(text, &seed, self.settings.read().listen_ip);
        loop {
            let changes = self.seeds.changes();
            let found = target.look_up(self.advertised().is_ipv4()).await;
            if let Ok(addresses) = &found {
                self.place_seed(text, addresses, true);
            }
            match found {
                Ok(mut addresses) if self.waits_for(text) => {
                    addresses.sort_unstable(); // resolvers rotate their answers, which is not a change
                    // Checked again under the engine's lock, so that it cannot undo a `remove_node`.
                    self.feed(|engine, now| {
                        if self.waits_for(text) {
                            let _ = engine.add_node(now, text, &addresses);
                        }
                    });
                    log.unanswered(&self.seeds, &addresses);
                }
                Ok(_) => {}
                Err(error) => {
                    self.counters.resolve_failures.one();
                    log.unresolved(&error);
                }
            }
            pause = match self.seeds.pause(pause, changes).await {
                true => FIRST_PAUSE,
                false => (pause * 2).min(LONGEST_PAUSE),
            };
            // Under the lock, so that another call of `add_node` either finds this task or starts a
            // new one.
            let mut added = self.seeds.added.lock();
            if !self.waits_for(text) {
                log.answered();
                added.remove(text);
                drop(added);
                self.place_seed(text, &[], true); // a node that was removed is no seed
                return;
            }
        }
    }

    pub(super) fn target(&self, text: &str) -> Result<Target> {
        Target::parse(text, self.default_port).ok_or_else(|| {
            let text = format!(
                "{:?} is not an address: use host, host:port, ip:port or [ipv6]:port",
                short(text)
            );
            Error::invalid_address(text)
        })
    }

    /// Fails with `invalid_address` if an IP address is of another family than this node's. Host
    /// names pass.
    pub(super) fn check_family(&self, text: &str, literal: Option<SocketAddr>) -> Result<()> {
        let own = self.advertised();
        if literal.is_none_or(|address| address.is_ipv4() == own.is_ipv4()) {
            return Ok(());
        }
        let family = if own.is_ipv4() { "IPv4" } else { "IPv6" };
        let text =
            format!("{:?} is of another address family: this node uses {family}", short(text));
        Err(Error::invalid_address(text))
    }
}

/// Returns the beginning of a text for messages. Texts from outside can have any length.
pub(super) fn short(text: &str) -> String {
    text.chars().take(80).collect()
}

#[cfg(test)]
mod tests {
    use super::Target;

    #[test]
    fn each_target_has_one_canonical_text() {
        let text = |text: &str| Target::parse(text, 9999).map(|target| target.text());
        assert_eq!(text("10.0.0.1"), Some("10.0.0.1:9999".to_owned()));
        assert_eq!(text(" 10.0.0.1:7 "), Some("10.0.0.1:7".to_owned()));
        assert_eq!(text("0:0::1"), Some("[::1]:9999".to_owned()));
        assert_eq!(text("[::1]:7"), Some("[::1]:7".to_owned()));
        assert_eq!(text("[fe80::1%eth0]:7"), Some("[fe80::1%eth0]:7".to_owned()));
        assert_eq!(text("host"), Some("host:9999".to_owned()));
        assert_eq!(text("host:0"), None);
        assert_eq!(text("a b"), None);
    }
}
