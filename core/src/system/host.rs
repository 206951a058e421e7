//! Queries of the system about this machine: its identity, addresses and routes.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::atomic::{AtomicU64, Ordering};

use if_addrs::{Interface, get_if_addrs};
use seafoam_os::prefer_public_source;
use socket2::{Domain, Protocol, Socket, Type};

use super::address::{Host, Local, Reach};

/// Addresses outside of every local network, whose route is the default route. They are reserved
/// for documentation (RFC 5737, RFC 3849), and no packet is sent to them.
const BEYOND: (Ipv4Addr, Ipv6Addr) =
    (Ipv4Addr::new(192, 0, 2, 1), Ipv6Addr::new(0x2001, 0xdb8, 0, 0, 0, 0, 0, 1));

/// Returns a number that all containers on this Linux kernel share, or 0.
pub(crate) fn machine_id() -> u64 {
    static KNOWN: AtomicU64 = AtomicU64::new(0);
    if KNOWN.load(Ordering::Relaxed) == 0
        && let Ok(boot_id) = std::fs::read("/proc/sys/kernel/random/boot_id")
    {
        KNOWN.store(seafoam_proto::hash::checksum(&boot_id), Ordering::Relaxed);
    }
    KNOWN.load(Ordering::Relaxed)
}

/// Returns the addresses of all interfaces.
///
/// # Errors
/// The process may not open a netlink socket, for example in a systemd unit whose
/// `RestrictAddressFamilies` lacks AF_NETLINK.
pub(crate) fn locals() -> io::Result<Vec<Local>> {
    let to_local = |interface: Interface| Local {
        ip: interface.ip(),
        interface: interface.index.unwrap_or(0),
        is_up: interface.is_oper_up(),
        is_tunnel: interface.is_p2p(),
        reach: Reach::on(interface.ip(), &interface.name),
    };
    Ok(get_if_addrs()?.into_iter().map(to_local).collect())
}

/// Returns the source address that the kernel chooses for packets to `to`, or `None` if there is no
/// route. Connecting a UDP socket looks up the route and sends nothing.
pub(crate) fn source(to: SocketAddr) -> Option<IpAddr> {
    let socket = Socket::new(Domain::for_address(to), Type::DGRAM, Some(Protocol::UDP)).ok()?;
    if to.is_ipv6() {
        let _ = prefer_public_source(&socket); // any source address is better than none
    }
    socket.connect(&to.into()).ok()?;
    let ip = socket.local_addr().ok()?.as_socket()?.ip();
    (!ip.is_unspecified()).then_some(ip)
}

/// Returns the source address of the default route.
pub(crate) fn default_source(ipv4: bool) -> Option<IpAddr> {
    let beyond: IpAddr = if ipv4 { BEYOND.0.into() } else { BEYOND.1.into() };
    source(SocketAddr::new(beyond, 9))
}

/// Returns the addresses of this machine in one family, and the routes to `others`.
pub(crate) fn look(ipv4: bool, others: &[SocketAddr]) -> Host {
    let locals = locals().map(|mut all| {
        all.retain(|local| local.ip.is_ipv4() == ipv4);
        all
    });
    let mut routes = Vec::new();
    for other in others {
        if let Some(ip) = source(*other).filter(|ip| !routes.contains(ip)) {
            routes.push(ip);
        }
    }
    Host { locals, routes, default: default_source(ipv4) }
}

/// Returns whether `ip` is an address of this machine.
pub(crate) fn is_local(ip: IpAddr) -> bool {
    match locals() {
        Ok(all) => all.iter().any(|local| local.ip == ip),
        Err(_) => can_bind(ip),
    }
}

/// Returns whether an address belongs to another machine.
pub(crate) fn is_elsewhere(at: &SocketAddr) -> bool {
    !at.ip().is_loopback() && !is_local(at.ip())
}

/// Returns whether the system accepts `ip` as a local address. This needs no list of interfaces.
pub(crate) fn can_bind(ip: IpAddr) -> bool {
    std::net::UdpSocket::bind((ip, 0)).is_ok()
}

/// Returns the number of the interface with `ip`, or 0 if it is unknown. Link-local IPv6 addresses
/// need it.
pub(crate) fn interface_of(ip: IpAddr) -> u32 {
    if ip.is_ipv4() {
        return 0;
    }
    let all = locals().unwrap_or_default();
    all.iter().find(|local| local.ip == ip).map_or(0, |local| local.interface)
}

/// Returns the number of the interface with this name.
pub(crate) fn interface_named(name: &str) -> Option<u32> {
    get_if_addrs().ok()?.into_iter().find(|interface| interface.name == name)?.index
}
