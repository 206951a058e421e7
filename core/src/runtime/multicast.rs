//! Discovery through multicast: sends announcements to a group and receives those of others.

use std::future::poll_fn;
use std::io;
use std::net::{IpAddr, Ipv6Addr, SocketAddr, SocketAddrV6};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Poll;
use std::time::{Duration, Instant};

use seafoam_os::{multicast_bind_ip, prepare_multicast};
use socket2::{Protocol, SockRef, Socket, Type};
use tokio::io::ReadBuf;
use tokio::net::UdpSocket;
use tokio::sync::Notify;

use super::udp::{CloseOnFork, new_socket};
use crate::log::logged;
use crate::shared::Shared;
use crate::sync::Mutex;
use crate::system::address::{interfaces_of, plain};
use crate::{Settings, limits};

/// Time after which the group is joined again on interfaces that have refused it.
const RETRY_AFTER: Duration = Duration::from_secs(30);

/// The number of an interface and one of its addresses.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Interface {
    number: u32,
    ip: IpAddr,
}

/// The multicast sockets of one node.
pub(super) struct Multicast {
    group: SocketAddr,
    listen: IpAddr,
    /// Replaced as a whole when the host's interfaces change. A Linux socket would otherwise keep its
    /// memberships on interfaces that are gone, and they count towards its limit.
    memberships: Mutex<Arc<Memberships>>,
    replaced: Notify,
    warned: AtomicBool,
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
        for interface in &found {
            match new.join(group, *interface) {
                Ok(()) => new.joined.push(*interface),
                Err(error) => new.refusal = Some((interface.ip, error, Instant::now())),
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
        socket.bind(&bind_address(group).into())?;
        join_on(&socket, group.ip(), interface)?;
        self.sockets.push(CloseOnFork::new(UdpSocket::from_std(socket.into())?));
        Ok(())
    }
}

impl Multicast {
    /// Joins the group. If that fails, a warning is logged and the node runs without multicast.
    /// [`follow_host`](Self::follow_host) joins on interfaces that appear later.
    pub(super) fn join(settings: &Settings, advertised: IpAddr) -> Self {
        let multicast = Self {
            group: SocketAddr::new(settings.multicast_group(), settings.multicast_port),
            listen: settings.listen_ip,
            memberships: Mutex::default(),
            replaced: Notify::new(),
            warned: AtomicBool::new(false),
        };
        if !multicast.update(advertised) {
            multicast.warn_once(&io::ErrorKind::AddrNotAvailable.into());
        }
        multicast
    }

    /// Joins the group on new interfaces, and returns whether there are any.
    pub(super) fn follow_host(&self, advertised: IpAddr) -> bool {
        !self.listen.is_loopback() && self.update(advertised)
    }

    fn current(&self) -> Arc<Memberships> {
        Arc::clone(&self.memberships.lock())
    }

    /// Returns whether the group was joined on a new interface.
    fn update(&self, advertised: IpAddr) -> bool {
        let (old, found) = (self.current(), interfaces_of(self.listen, advertised));
        let found: Vec<_> =
            found.into_iter().map(|(number, ip)| Interface { number, ip }).collect();
        let retries = old.refusal.as_ref().is_some_and(|(.., at)| at.elapsed() >= RETRY_AFTER);
        if old.found == found && !retries {
            return false;
        }
        let new = Memberships::new(self.group, found);
        match &new.refusal {
            Some((_, error, _)) if new.joined.is_empty() => self.warn_once(error),
            Some((ip, error, _)) if old.refusal.is_none() => {
                logged!(Warn, "no multicast on the interface with {ip}: {error}");
            }
            Some(_) | None => {}
        }
        let is_new = new.joined.iter().any(|interface| !old.joined.contains(interface));
        *self.memberships.lock() = Arc::new(new);
        self.replaced.notify_one();
        is_new
    }

    fn warn_once(&self, error: &io::Error) {
        if !self.warned.swap(true, Ordering::Relaxed) {
            warn(self.group, error);
        }
    }

    /// Sends an announcement on every interface. If all of them fail, one warning is logged.
    pub(super) async fn announce(&self, shared: &Shared, bytes: &[u8]) {
        let memberships = self.current();
        let Some(socket) = memberships.sockets.first() else { return };
        let (mut sent, mut refused) = (false, None);
        for interface in &memberships.joined {
            match self.send_on(socket, *interface, bytes).await {
                Ok(()) => sent = true,
                Err(error) => refused = Some(error),
            }
        }
        if sent {
            shared.counters.multicast_sent.one();
        } else if let Some(error) = refused {
            self.warn_once(&error);
        }
    }

    async fn send_on(
        &self,
        socket: &UdpSocket,
        Interface { number, ip }: Interface,
        bytes: &[u8],
    ) -> io::Result<()> {
        let options = SockRef::from(socket);
        let to = match (self.group.ip(), ip) {
            (IpAddr::V6(group), _) => {
                options.set_multicast_if_v6(number)?;
                SocketAddrV6::new(group, self.group.port(), 0, number).into()
            }
            (IpAddr::V4(_), IpAddr::V4(ip)) => {
                options.set_multicast_if_v4(&ip)?;
                self.group
            }
            (IpAddr::V4(_), IpAddr::V6(_)) => return Err(io::ErrorKind::InvalidInput.into()),
        };
        socket.send_to(bytes, to).await.map(drop)
    }

    /// Passes received announcements to the engine while the cluster runs.
    pub(super) async fn listen(self: Arc<Self>, shared: Arc<Shared>) {
        let mut buffer = vec![0; limits::DATAGRAM_BYTES];
        let mut turn = 0_usize;
        loop {
            turn = turn.wrapping_add(1);
            let mut bytes = ReadBuf::new(&mut buffer);
            let Some(from) = self.receive(&mut bytes, turn).await else {
                tokio::task::yield_now().await;
                continue;
            };
            if self.listen.is_loopback() && !from.ip().is_loopback() {
                shared.counters.multicast_ignored.one();
                continue;
            }
            shared.feed(|engine, now| engine.handle_announcement(now, plain(from), bytes.filled()));
        }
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
            for socket in memberships.sockets.iter().cycle().skip(turn % count.max(1)).take(count) {
                if let Poll::Ready(from) = socket.poll_recv_from(context, bytes) {
                    return Poll::Ready(from.ok());
                }
            }
            Poll::Pending
        })
        .await
    }
}

fn warn(group: SocketAddr, error: &io::Error) {
    logged!(
        Warn,
        "no multicast on {group}: {error}; members are found only through initial_hosts (set \
         multicast_enabled to false to avoid this line)"
    );
}

fn bind_address(group: SocketAddr) -> SocketAddr {
    let ip = match group.ip() {
        IpAddr::V4(group) => multicast_bind_ip(group).into(),
        // A link-local group would need one socket per interface.
        IpAddr::V6(_) => Ipv6Addr::UNSPECIFIED.into(),
    };
    SocketAddr::new(ip, group.port())
}

fn join_on(socket: &Socket, group: IpAddr, Interface { number, ip }: Interface) -> io::Result<()> {
    match (group, ip) {
        (IpAddr::V4(group), IpAddr::V4(ip)) => socket.join_multicast_v4(&group, &ip),
        (IpAddr::V6(group), _) => socket.join_multicast_v6(&group, number),
        (IpAddr::V4(_), IpAddr::V6(_)) => Err(io::ErrorKind::InvalidInput.into()),
    }
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use super::*;

    /// A second membership on one interface fails on a socket, as one beyond its limit does.
    #[test]
    fn a_membership_that_a_socket_refuses_gets_another_socket() {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build();
        let runtime = runtime.expect("a runtime");
        let _entered = runtime.enter();
        let loopback = Interface { number: 1, ip: [127, 0, 0, 1].into() };
        let missing = Interface { number: 99, ip: [203, 0, 113, 1].into() };
        let made = Memberships::new(([224, 0, 0, 0], 0).into(), vec![loopback, missing, loopback]);
        assert_eq!((made.sockets.len(), made.joined), (2, vec![loopback, loopback]));
        assert_eq!(made.refusal.map(|(ip, ..)| ip), Some(missing.ip));
    }
}
