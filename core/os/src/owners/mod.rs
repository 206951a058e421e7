//! Finds the user who owns a TCP or UDP socket of this machine.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::{fmt, io};

#[cfg(target_os = "linux")]
mod libproc;
#[cfg_attr(target_os = "linux", path = "linux.rs")]
#[cfg_attr(target_vendor = "apple", path = "libproc.rs")]
#[cfg_attr(windows, path = "windows.rs")]
mod system;

/// Another user of this machine: a user id, or on Windows the id of one of the user's processes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct User(Option<u32>);

impl User {
    /// The user of a socket that is open, but [hidden](Owner::Hidden).
    pub const UNKNOWN: Self = Self(None);

    /// Returns whether this is the superuser of Unix.
    #[must_use]
    pub const fn is_root(self) -> bool {
        cfg!(unix) && matches!(self.0, Some(0))
    }
}

impl fmt::Display for User {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Some(process) if cfg!(windows) => write!(f, "the user of process {process}"),
            Some(user) => write!(f, "user {user}"),
            None => f.write_str("an unknown user"),
        }
    }
}

/// The owner of a socket.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Owner {
    /// The user of this process.
    Same,
    /// Another user.
    Other(User),
    /// No process has such a socket, for example because it was closed.
    Nobody,
    /// No process of this user has such a socket. macOS does not show whether it is closed or belongs to another user.
    Hidden,
}

/// Describes a socket by its addresses.
#[derive(Clone, Copy, Debug)]
pub struct SocketQuery {
    is_tcp: bool,
    local: SocketAddr,
    /// Port 0 selects a listener.
    remote: SocketAddr,
}

impl SocketQuery {
    /// The TCP socket that listens at this address. Use it for the other end of an outgoing
    /// connection, which has no owner on Linux until it is accepted.
    #[must_use]
    pub fn listener(at: SocketAddr) -> Self {
        let any: IpAddr =
            if at.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
        Self { is_tcp: true, local: at, remote: SocketAddr::new(any, 0) }
    }

    /// The TCP socket that has opened a connection from one address to another.
    #[must_use]
    pub const fn client(from: SocketAddr, to: SocketAddr) -> Self {
        Self { is_tcp: true, local: from, remote: to }
    }

    /// The UDP socket at an address that receives the datagrams of `peer`.
    #[must_use]
    pub const fn datagrams(at: SocketAddr, peer: SocketAddr) -> Self {
        Self { is_tcp: false, local: at, remote: peer }
    }

    /// Returns the owner of the row that fits best. As in the kernel, a socket with the exact
    /// address precedes one on all addresses of the family, and that one a dual-stack socket.
    fn select(&self, rows: impl Iterator<Item = Row>) -> Option<u32> {
        let (mut of_family, mut dual_stack) = (None, None);
        for row in rows.filter(|row| row.local.port() == self.local.port()) {
            let has_remote = match row.remote.port() {
                0 => !self.is_tcp || self.remote.port() == 0,
                port => {
                    port == self.remote.port() && row.remote.ip().to_canonical() == self.remote.ip()
                }
            };
            match row.local.ip().to_canonical() {
                _ if !has_remote => {}
                ip if ip == self.local.ip() => return Some(row.owner),
                ip if !ip.is_unspecified() => {}
                ip if ip.is_ipv4() == self.local.is_ipv4() => of_family = Some(row.owner),
                IpAddr::V6(_) => dual_stack = Some(row.owner),
                IpAddr::V4(_) => {}
            }
        }
        of_family.or(dual_stack)
    }
}

/// A socket in a table of the system.
struct Row {
    local: SocketAddr,
    /// Port 0 if the socket is not connected.
    remote: SocketAddr,
    /// The number in [`User`].
    owner: u32,
}

/// Asks the kernel for the owners of sockets in this network namespace. No call waits for another
/// process.
#[derive(Debug)]
pub struct SocketOwners {
    source: system::Source,
    /// The owner of this process's first sockets. They keep it if the process drops its privileges.
    first_owner: u32,
}

impl SocketOwners {
    /// Chooses a source of information that reports all of `own`, which are sockets of this process.
    /// Some sandboxes and emulators respond without an error, but list no sockets.
    ///
    /// # Errors
    /// The system does not report these sockets, or the process has no free file descriptors.
    pub fn new(own: &[SocketQuery]) -> io::Result<Self> {
        let mut failure = io::Error::other("it lists no sockets");
        for mut source in system::Source::all() {
            let owners: io::Result<Option<Vec<_>>> =
                own.iter().map(|query| source.find(query)).collect();
            match owners.map(|owners| owners?.first().copied()) {
                Ok(Some(first_owner)) => return Ok(Self { source, first_owner }),
                Ok(None) => {}
                Err(error) => failure = error,
            }
        }
        Err(failure)
    }

    /// Returns the owner of a socket. Takes `&mut`, because responses must not cross.
    ///
    /// # Errors
    /// The error of the system.
    pub fn find(&mut self, query: SocketQuery) -> io::Result<Owner> {
        Ok(match self.source.find(&query)? {
            Some(id) if id == self.first_owner || system::is_current_user(id)? => Owner::Same,
            Some(id) => Owner::Other(User(Some(id))),
            None if self.source.shows_other_users() => Owner::Nobody,
            None => Owner::Hidden,
        })
    }
}

#[cfg(test)]
mod tests {
    use std::net::{TcpListener, TcpStream, UdpSocket};

    use super::*;

    #[test]
    fn every_source_finds_open_sockets_and_no_others() {
        let sources = |ip| system::Source::all().map(move |source| (source, ip));
        for (mut source, ip) in sources("127.0.0.1").chain(sources("::1")) {
            let Ok(listener) = TcpListener::bind((ip, 0)) else { continue }; // IPv6 is disabled
            let (udp, server) = (UdpSocket::bind((ip, 0)).unwrap(), listener.local_addr().unwrap());
            let client = TcpStream::connect(server).unwrap();
            let queries = [
                SocketQuery::listener(server),
                SocketQuery::client(client.local_addr().unwrap(), server),
                SocketQuery::datagrams(udp.local_addr().unwrap(), server),
            ];
            for query in &queries {
                let owner = source.find(query).unwrap().expect("the socket is listed");
                assert!(system::is_current_user(owner).unwrap(), "{source:?} {query:?}");
            }
            // The listener at this address must not be taken for a client.
            let reversed = SocketQuery::client(server, udp.local_addr().unwrap());
            assert_eq!(source.find(&reversed).unwrap(), None, "{source:?}");
            drop((udp, client));
            assert_eq!(source.find(&queries[2]).unwrap(), None, "{source:?}");
            if cfg!(target_os = "linux") {
                assert_eq!(source.find(&queries[1]).unwrap(), None, "it is not root's: {source:?}");
            }
        }
    }

    #[test]
    fn a_system_that_does_not_list_the_own_socket_is_rejected() {
        let unbound = SocketQuery::listener(([127, 0, 0, 1], 0).into());
        assert!(SocketOwners::new(&[unbound]).is_err());
    }

    #[test]
    fn the_most_specific_socket_is_selected() {
        let at = |text: &str| text.parse().unwrap();
        let query = SocketQuery::datagrams(at("127.0.0.1:7"), at("127.0.0.1:9"));
        let rows = [
            ("127.0.0.2:7", "0.0.0.0:0"),
            ("127.0.0.1:7", "127.0.0.1:8"),
            ("[::]:7", "[::]:0"),
            ("0.0.0.0:7", "0.0.0.0:0"),
            ("[::ffff:127.0.0.1]:7", "[::ffff:127.0.0.1]:9"),
        ];
        let select = |count| {
            let row =
                |(owner, &(local, remote))| Row { local: at(local), remote: at(remote), owner };
            query.select((1..).zip(&rows[..count]).map(row))
        };
        assert_eq!([2, 3, 4, 5].map(select), [None, Some(3), Some(4), Some(5)]);
    }
}
