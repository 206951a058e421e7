//! Choice of the address that a node advertises, and of the moment at which it changes to another
//! one.

use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, SocketAddrV6};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use super::host;
use crate::{Error, Result};

/// Number of the interface on which this node reaches link-local IPv6 addresses, or 0 if there is
/// none. It changes when the node advertises an address of another interface.
pub(crate) type Scope = Arc<AtomicU32>;

/// Range within which an address can be reached, best first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Reach {
    Global,
    Private,
    LinkLocal,
    /// A bridge to containers or virtual machines on this machine. Other machines can have a bridge
    /// with the same address.
    Containers,
    Loopback,
}

impl Reach {
    pub(crate) const fn word(self) -> &'static str {
        match self {
            Self::Global => "global",
            Self::Private => "private",
            Self::LinkLocal => "link-local",
            Self::Containers => "container",
            Self::Loopback => "loopback",
        }
    }

    /// Returns the reach of an address of the interface with this name.
    pub(crate) fn on(ip: IpAddr, interface: &str) -> Self {
        let reach = Self::of(ip);
        if reach < Self::Containers && leads_to_containers(interface) {
            Self::Containers
        } else {
            reach
        }
    }

    fn of(ip: IpAddr) -> Self {
        let (loopback, link_local, private) = match ip {
            IpAddr::V4(ip) => (ip.is_loopback(), is_link_local(ip), is_private(ip)),
            IpAddr::V6(ip) => (ip.is_loopback(), ip.is_unicast_link_local(), ip.is_unique_local()),
        };
        if loopback {
            Self::Loopback
        } else if link_local {
            Self::LinkLocal
        } else if private {
            Self::Private
        } else {
            Self::Global
        }
    }

    /// Returns whether other machines can probably reach the address and do not have the same one.
    pub(crate) fn is_good(self) -> bool {
        self <= Self::Private
    }
}

/// Includes 192.0.0.0/29, which each host with 464XLAT gives itself (RFC 7335).
fn is_link_local(ip: Ipv4Addr) -> bool {
    ip.is_link_local() || matches!(ip.octets(), [192, 0, 0, 0..8])
}

/// Returns whether an address is private (RFC 1918) or carrier-grade NAT space (RFC 6598).
fn is_private(ip: Ipv4Addr) -> bool {
    ip.is_private() || (ip.octets()[0] == 100 && ip.octets()[1] & 0xc0 == 64)
}

/// Returns whether an interface has a name that Docker, Podman, libvirt, LXC or a container network
/// gives to a bridge or to the host's end of a link. A bridge named `br0` or `br-lan` can lead to
/// the real network.
fn leads_to_containers(interface: &str) -> bool {
    const PREFIXES: [&str; 10] = [
        "docker", "podman", "virbr", "lxcbr", "lxdbr", "incusbr", "cni", "veth", "cali", "vboxnet",
    ];
    let network = interface.strip_prefix("br-"); // user-defined networks of Docker: br- and 12 hexadecimal digits
    PREFIXES.iter().any(|prefix| interface.starts_with(prefix))
        || network.is_some_and(|id| id.len() == 12 && id.bytes().all(|b| b.is_ascii_hexdigit()))
}

/// One address of this machine.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Local {
    pub(crate) ip: IpAddr,
    /// Number of the interface, or 0 if the system does not report it.
    pub(crate) interface: u32,
    /// Whether the interface is up and has a carrier.
    pub(crate) is_up: bool,
    /// Whether the interface is a point-to-point link, as VPNs use.
    pub(crate) is_tunnel: bool,
    pub(crate) reach: Reach,
}

/// An address to advertise.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Choice {
    pub(crate) ip: IpAddr,
    pub(crate) reach: Reach,
    /// Whether the address is the source address of a route to another node.
    pub(crate) is_by_route: bool,
}

/// Addresses and routes of this machine, for one address family.
pub(crate) struct Host {
    /// Addresses of the machine, or the reason why the system does not list them.
    pub(crate) locals: io::Result<Vec<Local>>,
    /// Source addresses of the routes to other nodes.
    pub(crate) routes: Vec<IpAddr>,
    /// Source address of the default route.
    pub(crate) default: Option<IpAddr>,
}

impl Host {
    /// Returns the reach of an address, or `None` if the machine no longer has it or its interface
    /// is down.
    fn reach(&self, ip: IpAddr) -> Option<Reach> {
        match &self.locals {
            Ok(all) => {
                all.iter().find(|local| local.ip == ip && local.is_up).map(|local| local.reach)
            }
            Err(_) => Some(Reach::of(ip)),
        }
    }

    /// Returns whether other machines can probably reach the address now.
    pub(crate) fn is_good(&self, ip: IpAddr) -> bool {
        self.reach(ip).is_some_and(Reach::is_good)
    }

    /// Returns the address with the best reach. IPv6 is preferred to IPv4, then the system's order
    /// applies.
    fn best(&self) -> Option<Local> {
        let all = self.locals.as_deref().unwrap_or_default().iter().filter(|local| local.is_up);
        // Global and private addresses form one class, in which an address outside a VPN comes
        // first.
        let class = |local: &Local| (local.reach.max(Reach::Private), local.is_tunnel);
        all.min_by_key(|local| (class(local), local.reach, local.ip.is_ipv4())).copied()
    }

    pub(crate) fn is_tunnel(&self, ip: IpAddr) -> bool {
        let all = self.locals.as_deref().unwrap_or_default();
        all.iter().any(|local| local.ip == ip && local.is_tunnel)
    }

    /// Returns whether there are several good addresses, so that the routes to other nodes decide.
    pub(crate) fn has_choice(&self) -> bool {
        self.locals.as_ref().map_or(true, |all| {
            all.iter().filter(|local| local.is_up && local.reach.is_good()).count() > 1
        })
    }

    /// Returns the address to advertise: the source address of the route to another node, or that
    /// of the default route, or the one with the best reach. A VPN can have the default route
    /// although the other nodes are in the local network.
    pub(crate) fn choose(&self) -> Option<Choice> {
        let listed = self.best().map(|local| local.ip);
        let by_route = self.routes.iter().map(|ip| (*ip, true));
        let others = self.default.into_iter().chain(listed).map(|ip| (ip, false));
        let all = by_route.chain(others).filter_map(|(ip, is_by_route)| {
            Some(Choice { ip, reach: self.reach(ip)?, is_by_route })
        });
        // The first of equal addresses is chosen. A global address is no better than a private one
        // here.
        all.min_by_key(|choice| {
            (choice.reach.max(Reach::Private), !choice.is_by_route && self.is_tunnel(choice.ip))
        })
    }
}

/// State that decides whether a node changes its advertised address.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AddressState {
    pub(crate) advertised: IpAddr,
    /// The address that the node chose when it started.
    pub(crate) first: IpAddr,
    /// Whether the machine still has the advertised address.
    pub(crate) is_held: bool,
    /// Whether a healthy member on another machine reaches this node.
    pub(crate) is_reached: bool,
    /// Whether the node knows of nodes on other machines, healthy or not.
    pub(crate) knows_others: bool,
}

/// Returns the address to change to, or `None` to keep the advertised one. A node gives up an
/// address only if others cannot use it, and only for one that has a route to them.
pub(crate) fn successor(host: &Host, state: &AddressState) -> Option<IpAddr> {
    let AddressState { advertised, first, is_held, is_reached, knows_others } = *state;
    let sources = match host.routes.as_slice() {
        [] => host.default.as_slice(),
        routes => routes,
    };
    let sources: Vec<IpAddr> = sources.iter().copied().filter(|ip| host.is_good(*ip)).collect();
    let advertised_reach = is_held.then(|| host.reach(advertised)).flatten();
    if sources.contains(&first) {
        return (advertised != first).then_some(first); // other nodes may have it in their configuration
    }
    let route = sources.first().copied();
    match advertised_reach {
        // A usable address changes only if the routes use another one and no member reaches this
        // node.
        Some(reach) if reach.is_good() => {
            let elsewhere = !host.routes.is_empty() && !sources.contains(&advertised);
            route.filter(|_| elsewhere && !is_reached)
        }
        // The address was chosen before the network was available.
        Some(reach) => {
            route.or_else(|| host.best().filter(|local| local.reach < reach).map(|local| local.ip))
        }
        // The network may be down only briefly. Use any address only if no other machine is known.
        None => route.or_else(|| {
            let worst_accepted = Reach::of(advertised).max(Reach::Private);
            let best = host.best().filter(|local| local.reach <= worst_accepted && !knows_others);
            best.map(|local| local.ip).filter(|ip| *ip != advertised)
        }),
    }
}

/// Chooses the address to advertise for a node that listens on all addresses of one family.
pub(crate) fn advertised(listen: IpAddr, host: &Host) -> Result<Choice> {
    host.choose().ok_or_else(|| {
        let text = match &host.locals {
            Ok(_) => format!(
                "listen_ip = {listen}: this machine has no address of that family to advertise; set \
                 advertise_address"
            ),
            Err(error) => unlisted(&format!("listen_ip = {listen}"), error),
        };
        Error::invalid_address(text)
    })
}

/// Returns the error text for a system that does not list its addresses.
fn unlisted(what: &str, error: &io::Error) -> String {
    format!(
        "{what}: the system does not list this machine's addresses ({error}), and there is no route that shows \
         which one others can reach: set advertise_address, or allow AF_NETLINK (systemd: \
         RestrictAddressFamilies)"
    )
}

/// Returns this machine's address, or `None` if it has only loopback addresses.
pub(crate) fn local_ip() -> Result<Option<IpAddr>> {
    let locals = host::locals();
    let routes: Vec<IpAddr> = [false, true].into_iter().filter_map(host::default_source).collect();
    if let Err(error) = &locals
        && routes.is_empty()
    {
        return Err(Error::invalid_address(unlisted("local_ip", error)));
    }
    let host = Host { locals, routes, default: None };
    let by_route = host.routes.iter().filter_map(|ip| Some((*ip, host.reach(*ip)?)));
    let by_route = by_route
        .filter(|(_, reach)| reach.is_good())
        .min_by_key(|(ip, reach)| (*reach, ip.is_ipv4()));
    let found = by_route.or_else(|| host.best().map(|local| (local.ip, local.reach)));
    Ok(found.filter(|(_, reach)| *reach != Reach::Loopback).map(|(ip, _)| ip))
}

/// Returns the interfaces on which a node that listens on `listen` uses multicast, each with its
/// number and an address. This is the interface with the listen address. For an unspecified
/// address, these are all interfaces that are up, or loopback if there is no other.
pub(crate) fn interfaces_of(listen: IpAddr, advertised: IpAddr) -> Vec<(u32, IpAddr)> {
    match host::locals() {
        Ok(all) => multicast_interfaces(&all, listen),
        // The kernel then finds the interface by its address.
        Err(_) => vec![(0, if listen.is_unspecified() { advertised } else { listen })],
    }
}

/// Implements [`interfaces_of`] for a list of addresses.
fn multicast_interfaces(all: &[Local], listen: IpAddr) -> Vec<(u32, IpAddr)> {
    // Returns one address for each usable interface that has a `wanted` one.
    let numbered = |wanted: &dyn Fn(&Local) -> bool| {
        let family = all.iter().filter(|local| local.ip.is_ipv4() == listen.is_ipv4());
        let found = family.filter(|local| local.is_up && local.interface != 0 && wanted(local));
        let mut found: Vec<_> = found.map(|local| (local.interface, local.ip)).collect();
        found.sort_unstable();
        found.dedup_by_key(|(number, _)| *number);
        found
    };
    if !listen.is_unspecified() {
        let mut found = numbered(&|local| local.ip == listen);
        // All of 127.0.0.0/8 belongs to loopback, but the system lists only one address of it.
        if found.is_empty() && listen.is_loopback() {
            found = numbered(&|local| local.reach == Reach::Loopback);
        }
        return found.first().map(|(number, _)| (*number, listen)).into_iter().collect();
    }
    // Every interface has a link-local IPv6 address, including each link to a container.
    let is_wide =
        |local: &Local| local.reach != Reach::Loopback && Reach::of(local.ip) != Reach::LinkLocal;
    let wide =
        numbered(&|local| is_wide(local) || (local.ip.is_ipv4() && local.reach != Reach::Loopback));
    if !wide.is_empty() {
        return wide;
    }
    // Link-local IPv6 addresses therefore count only if there is no other, and loopback comes last.
    let narrow = numbered(&|local| local.reach == Reach::LinkLocal);
    if narrow.is_empty() { numbered(&|local| local.reach == Reach::Loopback) } else { narrow }
}

/// Removes the interface number and the flow label from an address. They are valid only on this
/// machine, and one peer must not appear under two addresses.
pub(crate) fn plain(address: SocketAddr) -> SocketAddr {
    SocketAddr::new(address.ip(), address.port())
}

/// Adds the interface number to a link-local address, as this machine's kernel requires.
pub(crate) fn scoped(address: SocketAddr, scope: &AtomicU32) -> SocketAddr {
    match address {
        SocketAddr::V6(v6) if v6.ip().is_unicast_link_local() => {
            SocketAddrV6::new(*v6.ip(), v6.port(), 0, scope.load(Ordering::Relaxed)).into()
        }
        SocketAddr::V4(_) | SocketAddr::V6(_) => address,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ip(text: &str) -> IpAddr {
        text.parse().expect("an address")
    }

    fn ips(texts: &str) -> Vec<IpAddr> {
        texts.split_whitespace().map(ip).collect()
    }

    /// Parses addresses written as `interface=ip`, with `!` in front if the interface is down.
    fn locals(texts: &str) -> Vec<Local> {
        let of = |(number, text): (usize, &str)| {
            let is_up = !text.starts_with('!');
            let (name, address) =
                text.trim_start_matches('!').split_once('=').expect("interface=ip");
            let interface = u32::try_from(number).unwrap_or_default() + 1;
            let (ip, is_tunnel) = (ip(address), name.starts_with("tun"));
            Local { ip, interface, is_up, is_tunnel, reach: Reach::on(ip, name) }
        };
        texts.split_whitespace().enumerate().map(of).collect()
    }

    fn host(of: &str, routes: &str, default: &str) -> Host {
        Host { locals: Ok(locals(of)), routes: ips(routes), default: ips(default).first().copied() }
    }

    #[test]
    fn a_node_advertises_the_source_of_the_route_to_the_others() {
        for (of, routes, default, chosen) in [
            // Docker's bridge is listed first.
            ("lo=127.0.0.1 docker0=172.17.0.1 eth0=10.0.0.5", "", "10.0.0.5", "10.0.0.5"),
            ("lo=127.0.0.1 docker0=172.17.0.1 eth0=10.0.0.5", "", "", "10.0.0.5"),
            ("lo=127.0.0.1 !eth1=192.168.9.9 eth0=10.0.0.5", "", "", "10.0.0.5"),
            ("lo=127.0.0.1 !eth1=192.168.9.9 eth0=10.0.0.5", "192.168.9.9", "10.0.0.5", "10.0.0.5"),
            // Vagrant: the default route leads through a NAT that each machine has.
            (
                "lo=127.0.0.1 eth0=10.0.2.15 eth1=192.168.56.11",
                "192.168.56.11",
                "10.0.2.15",
                "192.168.56.11",
            ),
            // A global address is no better than the source address of the route.
            ("eth0=192.0.2.7 eth1=10.0.0.5", "10.0.0.5", "192.0.2.7", "10.0.0.5"),
            ("eth0=10.0.0.5 eth1=192.0.2.7", "", "", "192.0.2.7"),
            // A seed in a container is reached through the bridge, and can reach the other address too.
            ("docker0=172.17.0.1 eth0=10.0.0.5", "172.17.0.1", "10.0.0.5", "10.0.0.5"),
            // A VPN has the default route. Its address is used for seeds behind it, or if there is no
            // other.
            ("wlan0=192.168.1.5 tun0=10.8.0.2", "", "10.8.0.2", "192.168.1.5"),
            ("tun0=10.8.0.2 wlan0=192.168.1.5", "", "", "192.168.1.5"),
            ("wlan0=192.168.1.5 tun0=10.8.0.2", "10.8.0.2", "10.8.0.2", "10.8.0.2"),
            ("lo=127.0.0.1 tun0=10.8.0.2", "", "10.8.0.2", "10.8.0.2"),
            ("lo=127.0.0.1 docker0=172.17.0.1", "", "", "172.17.0.1"),
            ("lo=127.0.0.1 docker0=172.17.0.1 eth0=169.254.7.7", "", "", "169.254.7.7"),
            ("lo=127.0.0.1 eth0=10.0.0.5", "127.0.0.1", "", "10.0.0.5"),
            ("lo=127.0.0.1", "", "", "127.0.0.1"),
            ("lo=::1 eth0=fe80::5", "", "", "fe80::5"),
        ] {
            let found = host(of, routes, default).choose().map(|choice| choice.ip);
            assert_eq!(found, Some(ip(chosen)), "{of}, routes {routes}, default {default}");
        }
        assert_eq!(host("", "", "").choose(), None);
        let unlisted = |default| Host {
            locals: Err(io::ErrorKind::Unsupported.into()),
            ..host("", "", default)
        };
        assert_eq!(unlisted("10.0.0.5").choose().map(|choice| choice.ip), Some(ip("10.0.0.5")));
        assert_eq!(unlisted("").choose(), None);
    }

    /// Cases, one per row: description | addresses | routes to others | default route | advertised and
    /// first address | whether others are known or healthy | expected new address.
    const MOVES: &str = "
at rest                    | docker0=172.17.0.1 eth0=10.0.0.5 | 10.0.0.5 | 10.0.0.5 | 10.0.0.5 10.0.0.5 | healthy |
the network is down        | lo=127.0.0.1 docker0=172.17.0.1 | | | 10.0.0.5 10.0.0.5 | healthy |
still down                 | lo=127.0.0.1 docker0=172.17.0.1 | | | 10.0.0.5 10.0.0.5 | known |
down, and nobody known     | lo=127.0.0.1 docker0=172.17.0.1 | | | 10.0.0.5 10.0.0.5 | |
started before DHCP        | docker0=172.17.0.1 eth0=10.0.0.5 | 10.0.0.5 | | 172.17.0.1 172.17.0.1 | known | 10.0.0.5
the same without seeds     | docker0=172.17.0.1 eth0=10.0.0.5 | | 10.0.0.5 | 172.17.0.1 172.17.0.1 | | 10.0.0.5
the same without routes    | docker0=172.17.0.1 eth0=10.0.0.5 | | | 172.17.0.1 172.17.0.1 | | 10.0.0.5
started with loopback only | lo=127.0.0.1 eth0=10.0.0.5 | | | 127.0.0.1 127.0.0.1 | | 10.0.0.5
the network is not there   | lo=127.0.0.1 | | | 127.0.0.1 127.0.0.1 | known |
another lease of DHCP      | eth0=10.0.0.6 | 10.0.0.6 | | 10.0.0.5 10.0.0.5 | healthy | 10.0.0.6
the same, alone            | eth0=10.0.0.6 | | | 10.0.0.5 10.0.0.5 | | 10.0.0.6
the second card takes over | !eth0=10.0.0.5 eth1=10.1.0.5 | 10.1.0.5 | | 10.0.0.5 10.0.0.5 | healthy | 10.1.0.5
the first one is back      | eth0=10.0.0.5 eth1=10.1.0.5 | 10.0.0.5 | | 10.1.0.5 10.0.0.5 | healthy | 10.0.0.5
others on both sides       | eth0=10.0.0.5 eth1=10.1.0.5 | 10.1.0.5 10.0.0.5 | | 10.0.0.5 10.0.0.5 | healthy |
a VPN takes the default    | eth0=10.0.0.5 tun0=10.1.0.5 | | 10.1.0.5 | 10.0.0.5 10.0.0.5 | |
sent from elsewhere        | eth0=10.0.0.5 eth1=10.1.0.5 | 10.1.0.5 | | 10.0.0.5 10.0.0.5 | healthy |
the same, nobody answers   | eth0=10.0.0.5 eth1=10.1.0.5 | 10.1.0.5 | | 10.0.0.5 10.0.0.5 | known | 10.1.0.5
only link-local is left    | eth0=169.254.1.1 | | | 10.0.0.5 10.0.0.5 | |
better than link-local     | eth0=169.254.1.1 eth0=10.0.0.5 | | | 169.254.1.1 169.254.1.1 | | 10.0.0.5
";

    #[test]
    fn a_node_changes_only_to_an_address_that_others_reach() {
        for row in MOVES.trim().lines() {
            let cells: Vec<&str> = row.split('|').map(str::trim).collect();
            let [name, of, routes, default, addresses, others, next] = cells[..] else {
                panic!("{row}");
            };
            let [advertised, first] = ips(addresses)[..] else { panic!("{row}") };
            let state = AddressState {
                advertised,
                first,
                is_held: locals(of).iter().any(|local| local.ip == advertised),
                is_reached: others == "healthy",
                knows_others: !others.is_empty(),
            };
            let found = successor(&host(of, routes, default), &state);
            assert_eq!(found, ips(next).first().copied(), "{name}");
        }
    }

    #[test]
    fn addresses_are_classified_by_their_reach() {
        for (interface, text, reach) in [
            ("lo", "127.0.0.2", Reach::Loopback),
            ("lo", "::1", Reach::Loopback),
            ("eth0", "169.254.1.1", Reach::LinkLocal),
            ("clat", "192.0.0.1", Reach::LinkLocal),
            ("eth0", "fe80::1", Reach::LinkLocal),
            ("eth0", "172.16.0.1", Reach::Private),
            ("eth0", "100.64.0.1", Reach::Private),
            ("eth0", "fd00::1", Reach::Private),
            ("eth0", "100.128.0.1", Reach::Global),
            ("eth0", "2001:db8::1", Reach::Global),
            ("docker0", "172.17.0.1", Reach::Containers),
            ("docker_gwbridge", "172.18.0.1", Reach::Containers),
            ("br-0123456789ab", "172.19.0.1", Reach::Containers),
            ("br-lan", "192.168.1.1", Reach::Private),
            ("br0", "192.168.1.1", Reach::Private),
            ("virbr0", "192.168.122.1", Reach::Containers),
            ("veth12ab", "fe80::1", Reach::Containers),
        ] {
            assert_eq!(Reach::on(ip(text), interface), reach, "{interface} {text}");
        }
    }

    #[test]
    fn multicast_uses_interfaces_that_are_up() {
        for (of, listen, numbers) in [
            (
                "lo=127.0.0.1 eth0=10.0.0.5 !eth1=10.1.0.5 docker0=172.17.0.1",
                "0.0.0.0",
                &[2, 4][..],
            ),
            ("lo=127.0.0.1 !eth1=10.1.0.5", "0.0.0.0", &[1]),
            ("lo=127.0.0.1 eth0=10.0.0.5", "10.0.0.5", &[2]),
            ("lo=127.0.0.1 eth0=10.0.0.5", "127.0.0.9", &[1]),
            ("lo=127.0.0.1 eth0=10.0.0.5", "10.0.0.6", &[]),
            // Links to containers have only link-local addresses.
            ("lo=::1 eth0=2001:db8::5 veth1=fe80::1 veth2=fe80::2", "::", &[2]),
            ("lo=::1 eth0=fe80::5 veth1=fe80::1", "::", &[2]),
            ("lo=::1", "::", &[1]),
        ] {
            let found = multicast_interfaces(&locals(of), ip(listen));
            let found: Vec<_> = found.into_iter().map(|(number, _)| number).collect();
            assert_eq!(found, numbers, "{of}, {listen}");
        }
    }

    #[test]
    fn interface_numbers_are_local_to_this_machine() {
        let received: SocketAddr = "[fe80::1%3]:9999".parse().expect("an address");
        let advertised: SocketAddr = "[fe80::1]:9999".parse().expect("an address");
        assert_eq!(plain(received), advertised);
        assert_eq!(scoped(advertised, &AtomicU32::new(3)), received);
        let global: SocketAddr = "[2001:db8::1]:9999".parse().expect("an address");
        assert_eq!(scoped(global, &AtomicU32::new(3)), global);
    }
}
