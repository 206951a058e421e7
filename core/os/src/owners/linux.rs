//! Linux: sock_diag(7), or the tables in `/proc` where netlink or its modules are missing.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::net::{IpAddr, SocketAddr};

use socket2::{Socket, Type};

use super::{Row, SocketQuery, libproc};
pub(super) use crate::unix::is_current_user;

/// From `linux/sock_diag.h`. The crate `libc` lacks it.
const SOCK_DIAG_BY_FAMILY: u16 = 20;
/// Length of `nlmsghdr` and `inet_diag_req_v2`.
const REQUEST_BYTES: u32 = 72;
/// Offsets in a response: in `nlmsghdr`, and in the `nlmsgerr` or `inet_diag_msg` that follows it.
const KIND: usize = 4;
const ERROR: usize = 16;
const REMOTE_PORT: usize = 22;
const UID: usize = 80;
const INODE: usize = 84;

#[derive(Debug)]
pub(super) enum Source {
    /// Exists only in tests that imitate macOS.
    Libproc(libproc::Source),
    /// The socket stays open, so that it also works while the process has no free descriptor.
    Netlink(Socket),
    Tables,
}

impl Source {
    /// Returns the possible sources, in the order of preference.
    pub(super) fn all() -> impl Iterator<Item = Self> {
        let (domain, protocol) = (libc::AF_NETLINK.into(), libc::NETLINK_SOCK_DIAG.into());
        let netlink = Socket::new(domain, Type::DGRAM.nonblocking(), Some(protocol));
        let imitated = libproc::Source::all().map(Self::Libproc);
        imitated.chain(netlink.map(Self::Netlink)).chain([Self::Tables])
    }

    pub(super) const fn shows_other_users(&self) -> bool {
        match self {
            Self::Libproc(source) => source.shows_other_users(),
            Self::Netlink(_) | Self::Tables => true,
        }
    }

    /// Returns the user id. A socket without an inode has been closed, and its user id can be a
    /// placeholder of 0, so it counts as absent.
    pub(super) fn find(&mut self, query: &SocketQuery) -> io::Result<Option<u32>> {
        match self {
            Self::Libproc(source) => source.find(query),
            Self::Netlink(socket) => ask(socket, query),
            Self::Tables => search_tables(query),
        }
    }
}

fn ask(mut socket: &Socket, query: &SocketQuery) -> io::Result<Option<u32>> {
    socket.send(&request(query))?;
    // The kernel has responded before `send` returns. It discards what does not fit the buffer.
    let mut response = [0; INODE + 4];
    let length = socket.read(&mut response)?;
    let half = |at: usize| [response[at], response[at + 1]];
    let word = |at: usize| [response[at], response[at + 1], response[at + 2], response[at + 3]];
    if i32::from(u16::from_ne_bytes(half(KIND))) == libc::NLMSG_ERROR {
        return match -i32::from_ne_bytes(word(ERROR)) {
            libc::ENOENT => Ok(None),
            code => Err(io::Error::from_raw_os_error(code)),
        };
    }
    if length < response.len() {
        return Err(io::ErrorKind::InvalidData.into());
    }
    // If a connection does not exist, the kernel returns the listener at its local address.
    let is_other = query.is_tcp && u16::from_be_bytes(half(REMOTE_PORT)) != query.remote.port();
    Ok((!is_other && word(INODE) != [0; 4]).then(|| u32::from_ne_bytes(word(UID))))
}

/// Encodes the request for one socket.
fn request(query: &SocketQuery) -> Vec<u8> {
    let family = if query.local.is_ipv4() { libc::AF_INET } else { libc::AF_INET6 };
    // For UDP, the kernel expects the addresses of an arriving datagram (`udp_dump_one`).
    let (protocol, source, destination) = match query.is_tcp {
        true => (libc::IPPROTO_TCP, query.local, query.remote),
        false => (libc::IPPROTO_UDP, query.remote, query.local),
    };
    let padded = |address: SocketAddr| match address.ip() {
        IpAddr::V4(ip) => (u128::from(ip.to_bits()) << 96).to_be_bytes(),
        IpAddr::V6(ip) => ip.octets(),
    };
    [
        &REQUEST_BYTES.to_ne_bytes()[..],
        &SOCK_DIAG_BY_FAMILY.to_ne_bytes(),
        &(libc::NLM_F_REQUEST as u16).to_ne_bytes(),
        &[0; 8], // sequence number and sender
        &[family as u8, protocol as u8, 0, 0],
        &[0xff; 4], // all states
        &source.port().to_be_bytes(),
        &destination.port().to_be_bytes(),
        &padded(source),
        &padded(destination),
        &[0; 4],    // any interface
        &[0xff; 8], // INET_DIAG_NOCOOKIE
    ]
    .concat()
}

fn search_tables(query: &SocketQuery) -> io::Result<Option<u32>> {
    // systemd's `ProcSubset=pid` hides the link `/proc/net`.
    let path = if query.is_tcp { "/proc/self/net/tcp" } else { "/proc/self/net/udp" };
    let first = File::open(path)?;
    // The table of IPv6 also has the dual-stack sockets. It is missing if IPv6 is disabled.
    let second = match File::open(format!("{path}6")) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => None,
        opened => Some(opened?),
    };
    let files = query.local.is_ipv4().then_some(first).into_iter().chain(second);
    let lines = files.flat_map(|file| BufReader::new(file).lines().map_while(Result::ok));
    Ok(query.select(lines.filter_map(|line| parse_row(&line))))
}

/// Parses a line of a table (proc_net(5)). Returns `None` for its heading.
fn parse_row(line: &str) -> Option<Row> {
    let fields: Vec<_> = line.split_ascii_whitespace().collect();
    let [_, local, remote, _, _, _, _, uid, _, inode, ..] = fields[..] else { return None };
    let (local, remote) = (parse_address(local)?, parse_address(remote)?);
    (inode != "0").then_some(Row { local, remote, owner: uid.parse().ok()? })
}

/// Parses an address whose groups of four bytes were printed as numbers of this processor.
fn parse_address(text: &str) -> Option<SocketAddr> {
    let (ip, port) = text.split_once(':')?;
    let mut bytes = Vec::new();
    for start in (0..ip.len()).step_by(8) {
        bytes.extend(u32::from_str_radix(ip.get(start..start + 8)?, 16).ok()?.to_ne_bytes());
    }
    let ip = match <[u8; 4]>::try_from(&*bytes) {
        Ok(ip) => IpAddr::from(ip),
        Err(_) => <[u8; 16]>::try_from(bytes).ok()?.into(),
    };
    Some(SocketAddr::new(ip, u16::from_str_radix(port, 16).ok()?))
}
