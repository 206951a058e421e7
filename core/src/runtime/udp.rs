//! The two sockets of a node on one port: UDP for datagrams, TCP for exchanges of member tables and
//! long messages.

use std::collections::BTreeSet;
use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr};
use std::ops::{Deref, RangeInclusive};
use std::sync::Arc;
use std::sync::atomic::AtomicU32;

use seafoam_os::{
    Alarm, Datagrams, Descriptor, Inherited, check_wildcard, inherited, is_exhausted,
    is_port_in_use, prepare_listener, prepare_udp,
};
use socket2::{Domain, Protocol, Socket, Type};
use tokio::net::TcpListener;

use super::listen::DefaultPorts;
use crate::sync::Mutex;
use crate::system::address::{Scope, plain, scoped};
use crate::system::fork::ForkLocal;
use crate::system::host::interface_of;
use crate::{Error, ErrorCode, Result};

/// Maximum number of connections that wait to be accepted. It is large enough for all members of a
/// cluster that starts at once to join at the first attempt.
const BACKLOG: i32 = 1024;
/// Requested size of the kernel's buffers, which hold datagrams while the engine is delayed. The
/// kernel may provide less.
const BUFFER_BYTES: usize = 1 << 20;
/// Number of free ports to try until one is free for both protocols.
const PORT_TRIES: usize = 64;

/// A socket that is closed in a forked child process.
pub(super) struct CloseOnFork<T> {
    // Declared before the socket, so that it is dropped first.
    _inherited: Inherited,
    socket: T,
}

impl<T: Descriptor> CloseOnFork<T> {
    pub(super) fn new(socket: T) -> Self {
        Self { _inherited: inherited(&socket), socket }
    }
}

impl<T> Deref for CloseOnFork<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.socket
    }
}

/// The addresses on which clusters of this process listen.
static HELD: ForkLocal<Mutex<BTreeSet<SocketAddr>>> = ForkLocal::new(Mutex::default);

/// Lists an address in [`HELD`] until it is dropped.
pub(super) struct HeldPort(SocketAddr);

impl HeldPort {
    fn new(address: SocketAddr) -> Self {
        HELD.get().lock().insert(address);
        Self(address)
    }

    /// Returns how many of `ports` are unavailable on `ip` because a cluster of this process holds
    /// them.
    fn count(ip: IpAddr, ports: &RangeInclusive<u16>) -> usize {
        let collides = |other: IpAddr| {
            other == ip
                || (other.is_ipv4() == ip.is_ipv4()
                    && (other.is_unspecified() || ip.is_unspecified()))
        };
        HELD.get()
            .lock()
            .iter()
            .filter(|at| ports.contains(&at.port()) && collides(at.ip()))
            .count()
    }
}

impl Drop for HeldPort {
    fn drop(&mut self) {
        HELD.get().lock().remove(&self.0);
    }
}

/// The sockets on which a node with peers listens. Dropping both releases the port immediately.
pub(super) struct Sockets {
    pub(super) udp: Option<CloseOnFork<Datagrams>>,
    pub(super) tcp: Option<(CloseOnFork<TcpListener>, HeldPort)>,
    /// Listen address, without an interface number.
    pub(super) listen: SocketAddr,
    /// Number of the interface with the listen address.
    pub(super) scope: Scope,
    /// Wakes the driver at its next deadline. It is created here, because it can fail for the same
    /// reasons as a socket.
    pub(super) alarm: Alarm,
}

/// Binds both sockets on the first port of the range that is free for both. Takes any free port if
/// the range is 0, or if it is full and the `default` one. Must be called on the engine's thread.
pub(super) fn bind(
    ip: IpAddr,
    ports: &RangeInclusive<u16>,
    default: Option<&DefaultPorts>,
) -> Result<Sockets> {
    let scope: Scope = Arc::new(AtomicU32::new(interface_of(ip)));
    if *ports.start() == 0 {
        return bind_any(ip, &scope);
    }
    let mut last = None;
    let reserved = default.map_or(&[][..], |default| &default.reserved);
    for port in ports.clone().filter(|port| !reserved.contains(port)) {
        match bind_at(ip, port, &scope) {
            Err(error) if error.code() == ErrorCode::AddressInUse => last = Some(error),
            outcome => return outcome,
        }
    }
    if default.is_some() {
        return bind_any(ip, &scope);
    }
    let (first, end) = (ports.start(), ports.end());
    let remedy = match HeldPort::count(ip, ports) {
        0 => "set a wider range, or 0 for any free port".to_owned(),
        own => format!(
            "clusters of this process hold {own} of them; close those, or set a wider range"
        ),
    };
    let text = format!(
        "other sockets use every port of listen_port = {first}-{end} on {ip}: {remedy}; nothing was started"
    );
    let all_taken = Error::new(ErrorCode::AddressInUse, text);
    match last {
        // The error of a single port is more specific.
        Some(error) if first == end => Err(error),
        Some(_) | None => Err(all_taken),
    }
}

/// Returns what a node without peers has instead of sockets.
pub(super) fn unbound(ip: IpAddr) -> Result<Sockets> {
    let failed = |error| Error::busy(format!("cannot create a timer: {error}"));
    let alarm = Alarm::new().map_err(failed)?;
    Ok(Sockets {
        udp: None,
        tcp: None,
        listen: SocketAddr::new(ip, 0),
        scope: Scope::default(),
        alarm,
    })
}

/// Listens for TCP connections only.
pub(super) fn listen_at(at: SocketAddr, scope: &Scope) -> io::Result<CloseOnFork<TcpListener>> {
    Ok(CloseOnFork::new(TcpListener::from_std(bind_tcp(scoped(at, scope))?.into())?))
}

fn bind_at(ip: IpAddr, port: u16, scope: &Scope) -> Result<Sockets> {
    let address = scoped(SocketAddr::new(ip, port), scope);
    let udp = bind_udp(address).map_err(|error| bind_error(&error, ip, port, "UDP"))?;
    let tcp = bind_tcp(address).map_err(|error| bind_error(&error, ip, port, "TCP"))?;
    assemble(udp, tcp, scope).map_err(|error| bind_error(&error, ip, port, "UDP"))
}

/// Lets the system choose a UDP port, until the TCP port with the same number is free too.
fn bind_any(ip: IpAddr, scope: &Scope) -> Result<Sockets> {
    let address = |port: u16| scoped(SocketAddr::new(ip, port), scope);
    let mut last = ErrorKind::AddrInUse.into();
    for _ in 0..PORT_TRIES {
        let bound = bind_udp(address(0)).and_then(|udp| {
            let port = udp.local_addr()?.as_socket().map_or(0, |bound| bound.port());
            Ok((udp, bind_tcp(address(port))?))
        });
        match bound.and_then(|(udp, tcp)| assemble(udp, tcp, scope)) {
            Ok(sockets) => return Ok(sockets),
            Err(error) => last = error,
        }
        if !is_port_in_use(&last) {
            break;
        }
    }
    Err(bind_error(&last, ip, 0, "UDP and TCP"))
}

fn assemble(udp: Socket, tcp: Socket, scope: &Scope) -> io::Result<Sockets> {
    let udp = Datagrams::new(udp.into())?;
    let tcp = TcpListener::from_std(tcp.into())?;
    let listen = plain(udp.local_addr()?);
    Ok(Sockets {
        listen,
        udp: Some(CloseOnFork::new(udp)),
        tcp: Some((CloseOnFork::new(tcp), HeldPort::new(listen))),
        scope: Arc::clone(scope),
        alarm: Alarm::new()?,
    })
}

/// Creates a socket of one address family. Processes that the application starts do not inherit it.
pub(super) fn new_socket(ip: IpAddr, kind: Type, protocol: Protocol) -> io::Result<Socket> {
    let socket = Socket::new(Domain::for_address(SocketAddr::new(ip, 0)), kind, Some(protocol))?;
    if ip.is_ipv6() {
        socket.set_only_v6(true)?;
    }
    socket.set_nonblocking(true)?;
    Ok(socket)
}

pub(super) fn bind_udp(address: SocketAddr) -> io::Result<Socket> {
    let socket = new_socket(address.ip(), Type::DGRAM, Protocol::UDP)?;
    // Smaller buffers are acceptable, because lost datagrams are sent again.
    let _ = socket.set_recv_buffer_size(BUFFER_BYTES);
    let _ = socket.set_send_buffer_size(BUFFER_BYTES);
    prepare_udp(&socket)?;
    socket.bind(&address.into())?;
    Ok(socket)
}

fn bind_tcp(address: SocketAddr) -> io::Result<Socket> {
    let socket = new_socket(address.ip(), Type::STREAM, Protocol::TCP)?;
    check_wildcard(address)?;
    prepare_listener(&socket)?;
    socket.bind(&address.into())?;
    socket.listen(BACKLOG)?;
    Ok(socket)
}

#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "the system has many kinds of errors, and most are treated the same"
)]
fn bind_error(error: &io::Error, ip: IpAddr, port: u16, protocol: &str) -> Error {
    let at = SocketAddr::new(ip, port);
    let (code, why) = match error.kind() {
        _ if is_port_in_use(error) && port == 0 => {
            (ErrorCode::AddressInUse, format!("no port of {ip} is free for both UDP and TCP"))
        }
        _ if is_port_in_use(error) && HeldPort::count(ip, &(port..=port)) > 0 => (
            ErrorCode::AddressInUse,
            format!(
                "another socket holds {at} ({protocol}), that of a cluster in this process: close that \
                 cluster first and let its work end, or set another listen_port, or 0 for any free one"
            ),
        ),
        _ if is_port_in_use(error) => (
            ErrorCode::AddressInUse,
            format!(
                "another socket holds {at} ({protocol}): set another listen_port, a range such as \
                 {port}-{} for several processes with one configuration, or 0 for any free one",
                port.saturating_add(31)
            ),
        ),
        ErrorKind::AddrNotAvailable => (
            ErrorCode::InvalidAddress,
            format!(
                "listen_ip = {ip} is no address of this machine: if others reach it there through NAT, set \
                 listen_ip to {} and advertise_address (SEAFOAM_ADVERTISE_ADDRESS) to {ip}",
                if ip.is_ipv4() { "0.0.0.0" } else { "::" }
            ),
        ),
        ErrorKind::PermissionDenied => {
            (ErrorCode::InvalidAddress, format!("this process may not listen on {at} ({protocol})"))
        }
        _ if is_exhausted(error) => (
            ErrorCode::Busy,
            format!("no more sockets for this process or system ({protocol} {at}): {error}"),
        ),
        _ => (
            ErrorCode::InvalidAddress,
            format!("the system cannot listen on {at} ({protocol}): {error}"),
        ),
    };
    Error::new(code, format!("{why}; nothing was started"))
}
