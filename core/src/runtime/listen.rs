//! The address and the ports on which a node listens if its settings leave them open.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::ops::RangeInclusive;

use tokio::task::JoinSet;
use tokio::time::timeout;

use super::hosts::{Host, Seed};
use super::seeds::{START_NAMES, START_PATIENCE};
use super::store_route::choose_family;
use crate::api::lighthouses::LighthouseEntry;
use crate::api::value::split_host;
use crate::system::executor::waiting_for_disk;
use crate::system::host::is_elsewhere;
use crate::{Result, Settings};

/// Ports of a node whose `listen_port` is not given.
const DEFAULT_PORTS: RangeInclusive<u16> = 9999..=10_030;

/// Where a seed is. The one that requires most of the node comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Place {
    OtherHost,
    /// This host, under an address or a name that other hosts can use too.
    ThisHost,
    /// A name without an address yet, such as that of a container that starts later.
    Unresolved,
    Loopback,
}

impl Place {
    fn of(host: &Host, address: SocketAddr) -> Self {
        let ip = address.ip();
        // `/etc/hosts` often has the host's own name on loopback, but other hosts resolve it to an external address.
        // Debian and Ubuntu use 127.0.1.1 for it.
        let is_of_debian = ip == Ipv4Addr::new(127, 0, 1, 1) && host.target.literal().is_none();
        if ip.is_loopback() && (is_of_debian || has_own_name(host)) {
            Self::ThisHost
        } else if ip.is_loopback() || ip.is_unspecified() {
            Self::Loopback
        } else if is_elsewhere(&address) {
            Self::OtherHost
        } else {
            Self::ThisHost
        }
    }
}

/// Returns whether a host has the name of this one, with or without a domain.
fn has_own_name(host: &Host) -> bool {
    let first_label = |name: &str| name.split('.').next().map(str::to_ascii_lowercase);
    let is_name = host.target.literal().is_none() && !host.is_localhost();
    is_name
        && seafoam_os::host_name()
            .is_some_and(|own| first_label(&own) == first_label(&host.target.host))
}

/// Replaces the default of `listen_ip` by all addresses of a family, if the seeds or the arbiter need that.
///
/// # Errors
/// `key_required` if a seed is on another host, and the node has no key; `invalid_config` if another setting does not
/// fit the new address.
pub async fn choose_listen_ip(settings: &mut Settings) -> Result<()> {
    // Each arbiter has a default of its own.
    if !settings.is_given("listen_ip") && settings.arbiter.is_none() {
        let hosts = look_up(seed_hosts(settings).await).await;
        if let Some((ip, seed)) = address_for(&hosts, settings.is_encrypted()) {
            settings.listen_for_seed(ip, &seed.text)?;
        }
    }
    choose_family(settings).await;
    Ok(())
}

/// Returns the address to listen on for these seeds, with the seed that requires it, or `None` for loopback.
fn address_for(hosts: &[(Host, Vec<SocketAddr>)], has_keys: bool) -> Option<(IpAddr, &Host)> {
    let mut places = Vec::new();
    for (host, addresses) in hosts {
        places.extend(addresses.iter().map(|at| (Place::of(host, *at), at.is_ipv6(), host)));
        if addresses.is_empty() && !host.is_localhost() {
            places.push((Place::Unresolved, false, host));
        }
    }
    // Only a key makes it safe to open a port for hosts that may not exist.
    let last_place = if has_keys { Place::Unresolved } else { Place::OtherHost };
    places.retain(|(place, ..)| *place <= last_place);
    let (.., seed) = *places.iter().min_by_key(|(place, ..)| *place)?;
    // All hosts must choose the same family, whichever of the seeds they are.
    let mut resolved = places.iter().filter(|(place, ..)| *place != Place::Unresolved).peekable();
    let is_ipv6 = resolved.peek().is_some() && resolved.all(|(_, is_ipv6, _)| *is_ipv6);
    Some((if is_ipv6 { Ipv6Addr::UNSPECIFIED.into() } else { Ipv4Addr::UNSPECIFIED.into() }, seed))
}

/// Returns the hosts of `initial_hosts` and of the voters.
async fn seed_hosts(settings: &Settings) -> Vec<Host> {
    let voters = settings.lighthouse_entries().into_iter().map(|entry| entry.host);
    let (mut hosts, port) = (Vec::new(), settings.listen_port.max(1));
    for text in settings.initial_hosts.iter().cloned().chain(voters) {
        match Seed::parse(&text, port) {
            Some(Seed::Host(host)) => hosts.push(host),
            Some(seed) => hosts.extend(listed_hosts(&seed, port).await),
            None => {} // the check of the configuration has rejected it
        }
    }
    hosts
}

/// Returns the hosts that a file or a service lists now. A service without any stands for itself, as a name that does
/// not resolve yet.
async fn listed_hosts(seed: &Seed, port: u16) -> Vec<Host> {
    let listing = async {
        // A pipe can be read only once, and the search needs its content.
        if let Seed::File(path) = seed {
            let path = path.clone();
            waiting_for_disk(move || std::fs::metadata(path))
                .await
                .ok()
                .filter(|it| it.is_file())?;
        }
        seed.hosts(port).await.ok().filter(|hosts| !hosts.all.is_empty())
    };
    match (timeout(START_PATIENCE, listing).await, seed) {
        (Ok(Some(hosts)), _) => hosts.all,
        (_, Seed::Service(name)) => Host::parse(name, port).into_iter().collect(),
        (_, Seed::File(_) | Seed::Host(_)) => Vec::new(),
    }
}

/// Returns each host with its addresses of both families. A name that does not resolve in time has none.
async fn look_up(hosts: Vec<Host>) -> Vec<(Host, Vec<SocketAddr>)> {
    let with_literal = |host: Host| {
        let addresses = Vec::from_iter(host.target.literal());
        (host, addresses)
    };
    let mut found: Vec<_> = hosts.into_iter().map(with_literal).collect();
    let names = found.iter().enumerate().filter(|(_, (_, addresses))| addresses.is_empty());
    let mut lookups = JoinSet::new();
    for (index, (host, _)) in names.take(START_NAMES) {
        let target = host.target.clone();
        lookups.spawn(async move { (index, target.all_addresses().await.unwrap_or_default()) });
    }
    let all = async {
        while let Some(Ok((index, addresses))) = lookups.join_next().await {
            found[index].1 = addresses;
        }
    };
    let _is_late = timeout(START_PATIENCE, all).await;
    found
}

/// The ports of a node whose `listen_port` is the default range. It takes any port if they are all in use.
#[derive(Clone)]
pub(super) struct DefaultPorts {
    /// The ports of the voters on this host, which need them even if they are down now.
    pub(super) reserved: Vec<u16>,
}

/// Replaces the default port by [`DEFAULT_PORTS`], so that several processes of a host can have the same settings.
/// Returns `None` if the port stays fixed, because other nodes are configured with it.
pub(super) async fn widen_default_port(settings: &mut Settings) -> Option<DefaultPorts> {
    let advertised = settings.advertise_address.as_deref().and_then(split_host);
    let is_fixed = settings.is_given("listen_port")
        || !settings.peers_enabled
        || advertised.is_some_and(|(_, port)| port.is_some())
        || settings.is_lighthouse
        || settings.lighthouse_entries().iter().any(|entry| may_be_own(settings, entry));
    if is_fixed {
        return None;
    }
    let voters = settings.lighthouse_entries().into_iter();
    let voters = voters.filter_map(|entry| Host::parse(&entry.host, settings.listen_port));
    let addresses = look_up(voters.collect()).await.into_iter().flat_map(|(_, found)| found);
    let reserved = addresses.filter(|at| listens_at(settings, *at)).map(|at| at.port()).collect();
    settings.listen_ports = DEFAULT_PORTS;
    Some(DefaultPorts { reserved })
}

/// Returns whether an entry of the voter list can be that of this node on the default port.
fn may_be_own(settings: &Settings, entry: &LighthouseEntry) -> bool {
    match (&settings.name, entry.name.parse::<SocketAddr>()) {
        (Some(name), _) => *name == entry.name,
        // A node without a name is named by its address, which NAT can make any address.
        (None, Ok(at)) => {
            at.port() == settings.listen_port
                && (listens_at(settings, at) || settings.advertise_address.is_some())
        }
        (None, Err(_)) => false,
    }
}

/// Returns whether this node would occupy an address if it had its port.
fn listens_at(settings: &Settings, at: SocketAddr) -> bool {
    let ip = settings.listen_ip;
    ip == at.ip() || (ip.is_unspecified() && ip.is_ipv4() == at.is_ipv4() && !is_elsewhere(&at))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Config;

    /// Each seed is `host`, or `name=ip+ip` with the result of its lookup. No host has an address for documentation.
    #[test]
    fn seeds_select_an_address_that_can_reach_them() {
        let own = seafoam_os::host_name().filter(|name| name != "localhost");
        let own = own.map_or("own=127.0.1.1".to_owned(), |name| format!("{name}=127.0.0.1"));
        for (seeds, without_key, with_key) in [
            (&*own, "", "0.0.0.0"),
            ("", "", ""),
            ("127.0.0.1 127.0.1.1 ::1 0.0.0.0", "", ""),
            ("localhost= app=127.0.0.1+::1", "", ""),
            ("localhost= 192.0.2.1", "0.0.0.0", "0.0.0.0"),
            ("late=", "", "0.0.0.0"),
            ("own=127.0.1.1", "", "0.0.0.0"),
            ("2001:db8::1 late= 127.0.0.1", "::", "::"),
            ("both=2001:db8::1+192.0.2.1", "0.0.0.0", "0.0.0.0"),
        ] {
            let seed = |text: &str| {
                let (host, ips) = text.split_once('=').unwrap_or((text, text));
                let ips = ips.split('+').filter_map(|ip| ip.parse().ok());
                let addresses = ips.map(|ip| SocketAddr::new(ip, 9999)).collect();
                (Host::parse(host, 9999).expect("a host"), addresses)
            };
            let hosts: Vec<_> = seeds.split_whitespace().map(seed).collect();
            for (has_keys, expected) in [(false, without_key), (true, with_key)] {
                let chosen = address_for(&hosts, has_keys).map(|(ip, _)| ip);
                assert_eq!(chosen, expected.parse().ok(), "{seeds}, key: {has_keys}");
            }
        }
    }

    #[test]
    fn a_node_gets_the_range_unless_others_are_configured_with_its_port() {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build();
        let runtime = runtime.expect("a runtime");
        for (pairs, reserved) in [
            ("name=a", Some(&[][..])),
            ("listen_ip=0.0.0.0", Some(&[])),
            ("arbiter=kubernetes", Some(&[])),
            ("advertise_address=localhost", Some(&[])),
            ("advertise_address=localhost:9999", None),
            ("listen_port=9999", None),
            ("is_lighthouse=true", None),
            ("name=a lighthouses=a=192.0.2.1:9999", None),
            ("lighthouses=127.0.0.1:9999", None),
            ("advertise_address=192.0.2.1 lighthouses=192.0.2.1:9999", None),
            ("listen_ip=0.0.0.0 lighthouses=192.0.2.1:9999", Some(&[])),
            ("lighthouses=127.0.0.1:10000,127.0.0.2:9999", Some(&[10_000])),
            ("listen_ip=0.0.0.0 name=b lighthouses=a=127.0.0.1:9999", Some(&[9999])),
        ] {
            let mut config = Config::new().without_env().insecure(true).cluster_name("shop");
            for (key, value) in pairs.split(' ').filter_map(|pair| pair.split_once('=')) {
                config.set(key, value).expect("it is accepted");
            }
            let mut settings = config.resolve().expect("it is accepted");
            let ports = runtime.block_on(widen_default_port(&mut settings));
            assert_eq!(ports.as_ref().map(|ports| &*ports.reserved), reserved, "{pairs}");
            assert_eq!(settings.listen_ports == DEFAULT_PORTS, reserved.is_some(), "{pairs}");
        }
    }
}
