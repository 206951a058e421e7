//! Checks of this host and its configuration. They send nothing.

use std::net::{SocketAddr, TcpListener, UdpSocket};

use seafoam::Settings;

use super::finding::Finding;
use super::subject::Subject;

/// Returns the settings that all nodes must agree on.
pub fn settings(subject: &Subject) -> [Finding; 3] {
    let name = subject.get("cluster_name");
    let text = format!(
        "the cluster is {name:?}; all nodes need the same cluster_name. Without voters or a key, it must be \
         set for groups, maps, jobs, tasks, locks and claims"
    );
    [keys(subject), multicast(subject), Finding::note("cluster_name", text)]
}

/// Checks whether the members at these addresses can address this node.
pub fn addresses(subject: &Subject, members: &[SocketAddr], is_running: bool) -> Finding {
    let check = "addresses";
    let listen = subject.listen_ip();
    if listen.is_loopback() {
        let text = format!("listen_ip = {listen}: other machines cannot reach this node");
        // Loopback is fine for a cluster on one machine. A configuration without any member shows
        // no such intent.
        let is_intended = (is_running || !members.is_empty())
            && members.iter().all(|member| member.ip().is_loopback());
        let cure = "set listen_ip to 0.0.0.0, unless all members run on this machine";
        return if is_intended {
            let store = "Without voters or an arbiter, all nodes need the same user and store_dir";
            Finding::note(check, format!("{text}. {store}"))
        } else {
            Finding::problem(check, text, cure)
        };
    }
    let all = match if_addrs::get_if_addrs() {
        Ok(all) => all,
        Err(error) => {
            return Finding::problem(
                check,
                format!("the system does not list its addresses: {error}"),
                "allow AF_NETLINK (systemd: RestrictAddressFamilies=), or set advertise_address",
            );
        }
    };
    let family = all.iter().filter(|each| {
        each.ip().is_ipv4() == listen.is_ipv4() && !each.ip().is_loopback() && each.is_oper_up()
    });
    let shown: Vec<_> = family.map(|each| format!("{} on {}", each.ip(), each.name)).collect();
    if shown.is_empty()
        && all.iter().any(|each| !each.is_loopback() && !each.is_link_local() && each.is_oper_up())
    {
        let (family, any) = if listen.is_ipv4() { ("IPv6", "::") } else { ("IPv4", "0.0.0.0") };
        let text = format!("listen_ip = {listen}, but this machine has only {family}");
        return Finding::problem(check, text, format!("set listen_ip to {any} on all nodes"));
    }
    if shown.is_empty() {
        return Finding::problem(
            check,
            "this machine has no address but loopback",
            "connect it to a network; the node finds its address by itself",
        );
    }
    let advertised = match (subject.get("advertise_address"), seafoam::local_ip()) {
        ("", Ok(Some(ip))) if listen.is_unspecified() && ip.is_ipv4() == listen.is_ipv4() => {
            format!("; the others probably use {ip}")
        }
        ("", _) => String::new(),
        (address, _) => format!("; the node advertises {address}"),
    };
    Finding::ok(check, format!("this machine has {}{advertised}", shown.join(", ")))
}

/// Returns the port that a node would take now.
pub fn free_port(settings: &Settings) -> Option<u16> {
    settings.listen_ports.clone().find(|port| {
        let at = SocketAddr::new(settings.listen_ip, *port);
        UdpSocket::bind(at).is_ok() && TcpListener::bind(at).is_ok()
    })
}

/// Checks the port of a node that does not run, or that has no endpoint.
pub fn port(settings: &Settings) -> Finding {
    match free_port(settings) {
        Some(0) => {
            Finding::note("port", "the node takes any free port, which a firewall must allow")
        }
        Some(port) => Finding::ok("port", format!("port {port} is free for the node")),
        None => Finding::note(
            "port",
            format!(
                "not tested: the firewall's rules for port {0}, because it is in use. If the node \
                 has it, name its endpoint with --admin; it has one if admin_address is set",
                settings.listen_port
            ),
        ),
    }
}

fn keys(subject: &Subject) -> Finding {
    let text = match (subject.get("keys_file"), subject.get("keys")) {
        ("", "") if !subject.get("tls_cert_file").is_empty() => {
            format!("the traffic uses mutual TLS, and admits {}", subject.get("tls_members"))
        }
        ("", "") => "the traffic is not encrypted, so no other node may have a key".to_owned(),
        ("", keys) => format!("the traffic is encrypted: {keys}; compare the ids"),
        (path, _) => format!("the traffic is encrypted with the keys in {path}"),
    };
    Finding::note("keys", text)
}

fn multicast(subject: &Subject) -> Finding {
    let text = if subject.get("multicast_enabled") == "true" && subject.get("udp") != "false" {
        "nodes on one network find each other by multicast, which most clouds do not carry"
    } else {
        "multicast is off: nodes find each other only by initial_hosts, lighthouses or the arbiter"
    };
    Finding::note("multicast", text)
}
