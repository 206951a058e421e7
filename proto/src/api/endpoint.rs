//! The address of the admin endpoint.

use std::net::SocketAddr;

use crate::limits;

/// Prefix of the path of a Unix socket.
const UNIX: &str = "unix:";

/// Address on which the admin endpoint answers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Address<'a> {
    /// An IP address with a port. 0 takes any free port.
    Tcp(SocketAddr),
    /// The path of a Unix socket.
    Unix(&'a str),
}

impl<'a> Address<'a> {
    /// Parses `ip:port`, `localhost:port` or `unix:path`. Returns the first address of a range of
    /// ports, and `None` for any other text.
    #[must_use]
    pub fn parse(text: &'a str) -> Option<Self> {
        Self::parse_all(text)?.first().copied()
    }

    /// Like [`parse`](Self::parse), but returns every address of a range such as
    /// `127.0.0.1:7373-7390`.
    #[must_use]
    pub fn parse_all(text: &'a str) -> Option<Vec<Self>> {
        if let Some(address) = Self::parse_one(text) {
            return Some(vec![address]);
        }
        let (first, last) = text.rsplit_once('-')?;
        let Self::Tcp(first) = Self::parse_one(first)? else { return None };
        let ports = first.port()..=last.parse().ok()?;
        let is_range = first.port() != 0 && (1..=limits::LISTEN_PORTS).contains(&ports.len());
        let at = |port| {
            let mut address = first;
            address.set_port(port);
            Self::Tcp(address)
        };
        is_range.then(|| ports.map(at).collect())
    }

    fn parse_one(text: &'a str) -> Option<Self> {
        if let Some(path) = text.strip_prefix(UNIX) {
            return (!path.is_empty() && !path.contains('\0')).then_some(Self::Unix(path));
        }
        if let Some(port) = text.strip_prefix("localhost:") {
            return port.parse().ok().map(|port: u16| Self::Tcp(([127, 0, 0, 1], port).into()));
        }
        text.parse().ok().map(Self::Tcp)
    }

    /// Returns whether only processes of this machine can connect.
    #[must_use]
    pub fn is_local(&self) -> bool {
        match self {
            Self::Tcp(address) => address.ip().to_canonical().is_loopback(),
            Self::Unix(_) => true,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Address;

    #[test]
    fn addresses_are_parsed() {
        let tcp = |text: &str| Some(Address::Tcp(text.parse().expect("an address")));
        assert_eq!(Address::parse("127.0.0.1:7373"), tcp("127.0.0.1:7373"));
        assert_eq!(Address::parse("localhost:7373"), tcp("127.0.0.1:7373"));
        assert_eq!(Address::parse("[::1]:0"), tcp("[::1]:0"));
        assert_eq!(Address::parse("unix:/run/a b.sock"), Some(Address::Unix("/run/a b.sock")));
        for text in ["", "7373", "127.0.0.1", "example.com:7373", "unix:", "localhost:x", "::1:7"] {
            assert_eq!(Address::parse(text), None, "{text}");
        }
    }

    #[test]
    fn a_range_has_an_address_for_each_port() {
        let all = |texts: &[&'static str]| texts.iter().map(|text| Address::parse(text)).collect();
        assert_eq!(Address::parse_all("localhost:7-8"), all(&["127.0.0.1:7", "127.0.0.1:8"]));
        assert_eq!(Address::parse_all("[::1]:65535-65535"), all(&["[::1]:65535"]));
        assert_eq!(Address::parse_all("unix:a:7-8"), Some(vec![Address::Unix("a:7-8")]));
        for ports in ["0-9", "8-7", "7-", "-7", "1-65", "7-8-9", "65535-65536"] {
            assert_eq!(Address::parse(&format!("127.0.0.1:{ports}")), None, "{ports}");
        }
    }

    #[test]
    fn only_loopback_and_unix_sockets_are_local() {
        let is_local = |text| Address::parse(text).expect("an address").is_local();
        assert!(
            ["127.0.0.1:1", "[::1]:1", "[::ffff:127.0.0.1]:1", "unix:a"].into_iter().all(is_local)
        );
        assert!(!["0.0.0.0:1", "[::]:1", "10.0.0.1:1"].into_iter().any(is_local));
    }
}
