//! Discovery through multicast: sends announcements to a group and receives those of others.
//!
//! If the system rejects or drops them, the nodes of one machine must still meet, or each would get the
//! same lock. Each node therefore also listens on one of a few UDP ports on loopback, and announces
//! itself to all of them. It does not search the ports on which nodes talk to members: it would join nodes
//! that have turned multicast off, and disturb other clusters.
//!
//! A datagram on loopback has the multicast address, the sender's `listen_ip` and the announcement, separated by
//! spaces: `224.0.0.0:9998 127.0.0.1 …`.

use std::future::poll_fn;
use std::io::{self, ErrorKind};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::pin::pin;
use std::sync::{Arc, Once, OnceLock};
use std::task::Poll;
use std::time::{Duration, Instant};

use seafoam_os::{multicast_bind_ip, prepare_multicast};
use seafoam_proto::hash;
use socket2::{Protocol, SockRef, Socket, Type};
use tokio::io::ReadBuf;
use tokio::net::UdpSocket;
use tokio::sync::Notify;

use super::udp::{CloseOnFork, bind_udp, new_socket};
use crate::log::logged;
use crate::shared::Shared;
use crate::sync::Mutex;
use crate::system::address::{interfaces_of, plain};
use crate::{Settings, limits};

/// Time after which the group is joined again on interfaces that have refused it.
const RETRY_AFTER: Duration = Duration::from_secs(30);
/// Delay between the multicast announcement and the one on loopback. If multicast works, members
/// know the node by then, and do not respond twice.
const LOCAL_DELAY: Duration = Duration::from_millis(50);
/// Number of ports on loopback that replace the group. Further nodes wait for a free one.
const LOCAL_PORTS: u16 = 32;

/// The number of an interface and one of its addresses.
type Interface = (u32, IpAddr);

/// The multicast sockets of one node.
pub(super) struct Multicast {
    group: SocketAddr,
    listen: IpAddr,
    /// Replaced as a whole when the host's interfaces change. A Linux socket would otherwise keep its
    /// memberships on interfaces that are gone, and they count towards its limit.
    memberships: Mutex<Arc<Memberships>>,
    replaced: Notify,
    local_ports: Vec<u16>,
    /// The socket on one of those ports.
    local: OnceLock<CloseOnFork<UdpSocket>>,
    /// Names the group. It begins each datagram on loopback, where two groups can share a port.
    label: String,
    warning: Once,
}

/// Sockets that together have joined the group on each interface on which the node listens. One
/// socket of Linux can join on `net.ipv4.igmp_max_memberships` interfaces, 20 by default.
#[derive(Default)]
struct Memberships {
    sockets: Vec<CloseOnFork<UdpSocket>>,
    joined: Vec<Interface>,
    /// The interfaces that the host had, including those that refused.
    found: Vec<Interface>,
    /// The last interface that refused, its error, and when that was.
    refusal: Option<(IpAddr, io::Error, Instant)>,
}

impl Memberships {
    fn new(group: SocketAddr, found: Vec<Interface>) -> Self {
        let mut new = Self::default();
        for &interface @ (_, ip) in &found {
            match new.join(group, interface) {
                Ok(()) => new.joined.push(interface),
                Err(error) => new.refusal = Some((ip, error, Instant::now())),
            }
        }
        Self { found, ..new }
    }

    /// Joins with the last socket, or else with a new one: each system has its own error for a full
    /// socket.
    fn join(&mut self, group: SocketAddr, interface: Interface) -> io::Result<()> {
        if let Some(last) = self.sockets.last() {
            let joined = join_on(&SockRef::from(&**last), group.ip(), interface);
            if joined.is_ok() || self.sockets.len() >= limits::MULTICAST_SOCKETS {
                return joined;
            }
        }
        let socket = new_socket(group.ip(), Type::DGRAM, Protocol::UDP)?;
        prepare_multicast(&socket)?;
        let ip = match group.ip() {
            IpAddr::V4(group) => multicast_bind_ip(group).into(),
            // A link-local group would need one socket per interface.
            IpAddr::V6(_) => Ipv6Addr::UNSPECIFIED.into(),
        };
        socket.bind(&SocketAddr::new(ip, group.port()).into())?;
        join_on(&socket, group.ip(), interface)?;
        self.sockets.push(CloseOnFork::new(UdpSocket::from_std(socket.into())?));
        Ok(())
    }
}

impl Multicast {
    /// Joins the group. If that fails, a warning is logged and the node finds only those of its machine.
    /// [`follow_host`](Self::follow_host) joins on interfaces that appear later.
    pub(super) fn join(settings: &Settings, advertised: IpAddr) -> Self {
        let group = SocketAddr::new(settings.multicast_group(), settings.multicast_port);
        let label = group.to_string();
        let multicast = Self {
            group,
            listen: settings.listen_ip,
            memberships: Mutex::default(),
            replaced: Notify::new(),
            local_ports: local_ports(&label, &settings.cluster_name),
            local: OnceLock::new(),
            label,
            warning: Once::new(),
        };
        // Before the first announcement, so that of two nodes that start together, one hears the other.
        multicast.take_local_port();
        if !multicast.update(advertised) {
            multicast.warn_once(&ErrorKind::AddrNotAvailable.into());
        }
        multicast
    }

    /// Takes a port on loopback that has become free, or joins the group on new interfaces. Returns
    /// whether the node can now hear others that it may have missed.
    pub(super) fn follow_host(&self, advertised: IpAddr) -> bool {
        // New interfaces do not concern a node that listens on loopback.
        self.take_local_port() || (!self.listen.is_loopback() && self.update(advertised))
    }

    /// Binds a port on loopback. Returns false if the node has one already, or if none is free.
    fn take_local_port(&self) -> bool {
        if self.local.get().is_some() {
            return false;
        }
        let Some(socket) = self.local_ports.iter().copied().find_map(bind_locally) else {
            return false;
        };
        if self.local.set(socket).is_err() {
            return false;
        }
        self.replaced.notify_one();
        true
    }

    fn current(&self) -> Arc<Memberships> {
        Arc::clone(&self.memberships.lock())
    }

    /// Joins the group again if the host's interfaces have changed, or if a failed one is due for a
    /// retry. Returns whether the group was joined on a new interface.
    fn update(&self, advertised: IpAddr) -> bool {
        let (old, found) = (self.current(), interfaces_of(self.listen, advertised));
        let retries = old.refusal.as_ref().is_some_and(|(.., at)| at.elapsed() >= RETRY_AFTER);
        if old.found == found && !retries {
            return false;
        }
        let new = Memberships::new(self.group, found);
        // A failed interface is logged only if none had failed before, or each retry would repeat
        // the warning.
        match &new.refusal {
            Some((_, error, _)) if new.joined.is_empty() => self.warn_once(error),
            Some((ip, error, _)) if old.refusal.is_none() => {
                logged!(Warn, "no multicast on the interface with {ip}: {error}");
            }
            _ => {}
        }
        let is_new = new.joined.iter().any(|interface| !old.joined.contains(interface));
        *self.memberships.lock() = Arc::new(new);
        self.replaced.notify_one();
        is_new
    }

    fn warn_once(&self, error: &io::Error) {
        self.warning.call_once(|| {
            logged!(
                Warn,
                "no multicast on {}: {error}; other machines are found only through initial_hosts",
                self.group
            );
        });
    }

    /// Sends an announcement on every interface, and to the ports on loopback. If all interfaces fail,
    /// one warning is logged.
    pub(super) async fn announce(&self, shared: &Shared, bytes: &[u8]) {
        let memberships = self.current();
        let (mut sent, mut refused) = (false, None);
        for interface in &memberships.joined {
            let Some(socket) = memberships.sockets.first() else { break };
            match self.send_on(socket, *interface, bytes).await {
                Ok(()) => sent = true,
                Err(error) => refused = Some(error),
            }
        }
        if sent {
            shared.counters.multicast_sent.one();
            tokio::time::sleep(LOCAL_DELAY).await;
        } else if let Some(error) = refused {
            self.warn_once(&error);
        }
        // Also after a success, because the system may block the group only for the receiver.
        let Some(socket) = bind_locally(0) else { return };
        // `strip_header` parses these two fields.
        let datagram = [format!("{} {} ", self.label, self.listen).as_bytes(), bytes].concat();
        for &port in &self.local_ports {
            // Most of these ports are closed.
            let _ = socket.send_to(&datagram, (Ipv4Addr::LOCALHOST, port)).await;
        }
    }

    async fn send_on(
        &self,
        socket: &UdpSocket,
        (number, ip): Interface,
        bytes: &[u8],
    ) -> io::Result<()> {
        let (options, mut to) = (SockRef::from(socket), self.group);
        if let SocketAddr::V6(to) = &mut to {
            options.set_multicast_if_v6(number)?;
            to.set_scope_id(number);
        } else if let IpAddr::V4(ip) = ip {
            options.set_multicast_if_v4(&ip)?;
        }
        socket.send_to(bytes, to).await.map(drop)
    }

    /// Passes received announcements to the engine while the cluster runs.
    pub(super) async fn listen(self: Arc<Self>, shared: Arc<Shared>) {
        let mut buffer = vec![0; limits::DATAGRAM_BYTES];
        for turn in (0..usize::MAX).cycle() {
            let mut bytes = ReadBuf::new(&mut buffer);
            let Some(from) = self.receive(&mut bytes, turn).await else {
                tokio::task::yield_now().await;
                continue;
            };
            // A node on loopback cannot reach another machine.
            if self.listen.is_loopback() && !from.ip().is_loopback() {
                shared.counters.multicast_ignored.one();
                continue;
            }
            let bytes = bytes.filled();
            // The engine ignores and counts a datagram that keeps its header.
            let bytes = self.strip_header(bytes).unwrap_or(bytes);
            shared.feed(|engine, now| engine.handle_announcement(now, plain(from), bytes));
        }
    }

    /// Returns the announcement in a datagram from loopback, if multicast would have delivered it too.
    fn strip_header<'a>(&self, datagram: &'a [u8]) -> Option<&'a [u8]> {
        let mut fields = datagram.splitn(3, u8::is_ascii_whitespace);
        let is_same_group = fields.next()? == self.label.as_bytes();
        let sender = str::from_utf8(fields.next()?).ok()?.parse().ok()?;
        fields.next().filter(|_| is_same_group && share_interface(self.listen, sender))
    }

    /// Waits for a datagram on any socket, and returns its source. Each `turn` prefers another socket.
    /// Returns `None` if the sockets were replaced, or after an error, which concerns one datagram.
    async fn receive(&self, bytes: &mut ReadBuf<'_>, turn: usize) -> Option<SocketAddr> {
        let (memberships, mut replaced) = (self.current(), pin!(self.replaced.notified()));
        let count = memberships.sockets.len();
        poll_fn(|context| {
            if replaced.as_mut().poll(context).is_ready() {
                return Poll::Ready(None);
            }
            let sockets = memberships.sockets.iter().cycle().skip(turn % count.max(1)).take(count);
            for socket in sockets.chain(self.local.get()) {
                if let Poll::Ready(from) = socket.poll_recv_from(context, bytes) {
                    return Poll::Ready(from.ok());
                }
            }
            Poll::Pending
        })
        .await
    }
}

/// Returns whether two nodes of this host that listen on these addresses have an interface in common.
fn share_interface(one: IpAddr, other: IpAddr) -> bool {
    // The number is unknown if the interface is down, or if the system does not list it.
    let number = |ip| interfaces_of(ip, ip).first().map_or(0, |interface| interface.0);
    one == other
        || one.is_unspecified()
        || other.is_unspecified()
        || (one.is_loopback() && other.is_loopback())
        || (number(one) != 0 && number(one) == number(other))
}

/// Returns the ports on loopback that replace a group for one cluster. All versions must agree on them.
///
/// They are in 61440-65535, where IANA assigns none (RFC 6335, section 6) and Linux by default chooses
/// none. They lie apart, because Windows reserves blocks of ports.
fn local_ports(label: &str, cluster: &str) -> Vec<u16> {
    const STRIDE: u16 = 127;
    const LOWEST_PORT: u16 = 0xF000;
    let first = hash::score(label.as_bytes(), cluster) as u16;
    (0..LOCAL_PORTS).map(move |index| first.wrapping_add(index * STRIDE) | LOWEST_PORT).collect()
}

/// Binds a UDP socket on loopback, on any free port if `port` is 0.
fn bind_locally(port: u16) -> Option<CloseOnFork<UdpSocket>> {
    let socket = bind_udp((Ipv4Addr::LOCALHOST, port).into()).ok()?;
    UdpSocket::from_std(socket.into()).ok().map(CloseOnFork::new)
}

fn join_on(socket: &Socket, group: IpAddr, (number, ip): Interface) -> io::Result<()> {
    match (group, ip) {
        (IpAddr::V4(group), IpAddr::V4(ip)) => socket.join_multicast_v4(&group, &ip),
        (IpAddr::V6(group), _) => socket.join_multicast_v6(&group, number),
        (IpAddr::V4(_), IpAddr::V6(_)) => Err(ErrorKind::InvalidInput.into()),
    }
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use super::*;

    #[test]
    fn the_ports_on_loopback_are_the_same_in_all_versions() {
        let ports = local_ports("224.0.0.0:9998", "seafoam");
        assert_eq!(ports[..2], [64_125, 64_252]);
        assert_eq!(ports.into_iter().collect::<std::collections::BTreeSet<_>>().len(), 32);
    }

    #[test]
    fn a_node_takes_a_port_on_loopback_that_becomes_free() {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build();
        let runtime = runtime.expect("a runtime");
        let _entered = runtime.enter();
        let ip = IpAddr::from(Ipv4Addr::LOCALHOST);
        let settings = crate::Config::new().without_env().listen_ip(ip).resolve().expect("valid");
        let mut multicast = Multicast::join(&settings, ip);
        let occupant = bind_locally(0).expect("a socket");
        multicast.local.take().expect("a port from the start");
        multicast.local_ports = vec![occupant.local_addr().expect("its address").port()];
        assert!(!multicast.follow_host(ip));
        drop(occupant);
        assert!(multicast.follow_host(ip), "it must announce itself again");
        assert!(!multicast.follow_host(ip));
    }

    /// A second membership on one interface fails on a socket, as one beyond its limit does.
    #[test]
    fn a_membership_that_a_socket_refuses_gets_another_socket() {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build();
        let runtime = runtime.expect("a runtime");
        let _entered = runtime.enter();
        let loopback = (1, [127, 0, 0, 1].into());
        let missing = (99, [203, 0, 113, 1].into());
        let made = Memberships::new(([224, 0, 0, 0], 0).into(), vec![loopback, missing, loopback]);
        assert_eq!((made.sockets.len(), made.joined), (2, vec![loopback, loopback]));
        assert_eq!(made.refusal.map(|(ip, ..)| ip), Some(missing.1));
    }
}
