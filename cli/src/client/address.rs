//! The address of a node's endpoint.

use std::fmt;
use std::net::UdpSocket;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::str::FromStr;

use seafoam::api::value::split_host;
use seafoam::limits::LISTEN_PORTS;

/// Port of the endpoint of `seafoam agent`.
pub const DEFAULT_PORT: u16 = 7373;

/// Where the endpoint listens, and where the agent opens it by default.
pub const DEFAULT: &str = "127.0.0.1:7373";

/// Address of an endpoint: a TCP port or a Unix socket.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Address {
    Tcp { host: String, port: u16 },
    Unix(PathBuf),
}

/// The addresses at which a node may answer: one, or one for each port of a range.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Endpoints(Vec<Address>);

impl Endpoints {
    pub fn all(&self) -> &[Address] {
        &self.0
    }
}

impl FromStr for Endpoints {
    type Err = String;

    /// Accepts what `admin_address` accepts, so that one environment serves the node and its
    /// clients: a node that listens on all addresses is asked at the loopback address.
    fn from_str(text: &str) -> Result<Self, String> {
        let text = text.trim();
        if let Some(path) = text.strip_prefix("unix:") {
            return match path {
                "" => Err("unix: needs the path of a socket".to_owned()),
                _ => Ok(Self(vec![Address::Unix(path.into())])),
            };
        }
        let text = text.strip_prefix("http://").unwrap_or(text).trim_end_matches('/');
        let (host, ports) = host_and_ports(text).ok_or_else(|| {
            format!(
                "expected host:port, [ipv6]:port or unix:/path/of/socket, with a port other than 0 \
                 or a range of at most {LISTEN_PORTS} ports such as 7373-7390"
            )
        })?;
        let host = match host {
            "0.0.0.0" => "127.0.0.1",
            "::" => "::1",
            _ => host,
        };
        Ok(Self(ports.map(|port| Address::Tcp { host: host.to_owned(), port }).collect()))
    }
}

/// Parses `host`, `host:port` or `host:first-last`.
fn host_and_ports(text: &str) -> Option<(&str, RangeInclusive<u16>)> {
    if let Some((host, port)) = split_host(text) {
        let port = port.unwrap_or(DEFAULT_PORT);
        return Some((host, port..=port));
    }
    let (first, last) = text.rsplit_once('-')?;
    let (host, first) = split_host(first)?;
    let ports = first?..=last.parse().ok()?;
    (1..=LISTEN_PORTS).contains(&ports.len()).then_some((host, ports))
}

impl fmt::Display for Endpoints {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.all() {
            [first, .., Address::Tcp { port, .. }] => write!(f, "{first}-{port}"),
            all => all.iter().try_for_each(|address| address.fmt(f)),
        }
    }
}

impl Address {
    /// Returns whether the endpoint is on this machine.
    pub fn is_here(&self) -> bool {
        let Self::Tcp { host, .. } = self else { return true };
        // Only an address of this machine can be bound.
        UdpSocket::bind((host.as_str(), 0)).is_ok()
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Tcp { host, port } if host.contains(':') => write!(f, "[{host}]:{port}"),
            Self::Tcp { host, port } => write!(f, "{host}:{port}"),
            Self::Unix(path) => write!(f, "unix:{}", path.display()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_those_of_the_node() {
        for (text, meant) in [
            (DEFAULT, "127.0.0.1:7373"),
            ("localhost", "localhost:7373"),
            ("0.0.0.0:80", "127.0.0.1:80"),
            ("[::]:80", "[::1]:80"),
            ("0.0.0.0:7373-7390", "127.0.0.1:7373-7390"),
            ("[::1]:7-7", "[::1]:7"),
            ("web-1", "web-1:7373"),
            ("::1", "[::1]:7373"),
            ("http://node.example:7400/", "node.example:7400"),
            ("unix:/run/seafoam.sock", "unix:/run/seafoam.sock"),
        ] {
            assert_eq!(
                text.parse::<Endpoints>().map(|parsed| parsed.to_string()),
                Ok(meant.to_owned())
            );
        }
        for refused in
            ["", "unix:", "127.0.0.1:0", "a b", "host:port", "host:70000", "a:8-7", "a:1-99"]
        {
            assert!(refused.parse::<Endpoints>().is_err(), "{refused:?}");
        }
    }
}
