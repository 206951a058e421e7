//! The route to the arbiter's store. All replicas reach the store, so its network probably connects them.

use std::net::{IpAddr, Ipv6Addr};

use super::resolve::Target;
use super::seeds;
use crate::Settings;
use crate::system::address::Host;
use crate::system::{container, host};

/// Changes the default `0.0.0.0` of `listen_ip` to `::` on a host that has only IPv6. A host with both
/// families keeps IPv4, which its running peers use.
pub(super) async fn choose_family(settings: &mut Settings) {
    const FIX_THE_FAMILY: [&str; 3] = ["listen_ip", "advertise_address", "multicast_address"];
    if settings.listen_ip.is_loopback() || FIX_THE_FAMILY.iter().any(|key| settings.is_given(key)) {
        return;
    }
    let is_connected = |host: &Host| host.choose().is_some_and(|choice| choice.reach.is_good());
    let has_only_ipv6 =
        !is_connected(&host::look(true, &[])) && is_connected(&host::look(false, &[]));
    if !has_only_ipv6 {
        return;
    }
    // A machine that boots may still wait for DHCP, whereas a container starts with all its addresses.
    if container::is_inside() || source(settings, false).await.is_some() {
        settings.listen_ip = Ipv6Addr::UNSPECIFIED.into();
    }
}

/// Returns the source address of the route to the store, if other machines can probably reach it. That
/// excludes a store or a proxy on loopback, and one behind a bridge to containers.
pub(super) async fn source(settings: &Settings, ipv4: bool) -> Option<IpAddr> {
    let servers = crate::arbiter::open::clients().servers(settings).into_iter();
    let servers: Vec<_> = servers.map(|(host, port)| Target { host, port }.text()).collect();
    let addresses = seeds::at_start(servers.iter().map(String::as_str), 1, ipv4, true).await;
    let host = host::look(ipv4, &addresses);
    host.routes.iter().copied().find(|ip| host.is_good(*ip))
}
