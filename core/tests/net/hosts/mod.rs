//! Hosts with several networks, with containers, and with a network that comes late or goes away.

mod network;
mod program;
mod role;
mod users;

use network::Network;
use program::{Program, State};
use role::Role;

const MULTICAST: (&str, &str) = ("multicast_enabled", "true");
const TWO_MACHINES: [(&str, &str); 2] = [("one", "10.0.0.1/24"), ("two", "10.0.0.2/24")];

fn connect_two_machines(net: &Network) {
    for (machine, address) in TWO_MACHINES {
        net.card(machine, Some(address));
    }
}

fn assign_two_addresses(net: &Network) {
    for (machine, address) in TWO_MACHINES {
        net.ip(machine, &format!("addr add {address} dev eth0"));
    }
}

/// Adds a card whose link-local address can be used at once, without the search for duplicates.
fn link_local_card(net: &Network, machine: &str) {
    for interfaces in ["all", "default"] {
        net.set_parameter(machine, &format!("ipv6/conf/{interfaces}/accept_dad"), "0");
    }
    net.card(machine, None);
}

fn wait_dead(observer: &Program, name: &str) {
    observer.until(|state| state.node(name).is_some_and(|(status, _)| status == "dead"));
}

#[test]
fn the_address_of_the_default_route_is_advertised() {
    let Some(net) = Network::new() else { return };
    net.docker_bridge("host");
    net.ip("host", "link add old type bridge");
    net.ip("host", "addr add 192.168.9.9/24 dev old");
    net.card("host", Some("10.0.0.5/24"));
    net.ip("host", "route add default via 10.0.0.1");
    assert_eq!(net.node("host", &[]).state().address, "10.0.0.5:9999");
}

#[test]
fn machines_with_one_nat_address_meet_in_the_network_of_their_seed() {
    let Some(net) = Network::new() else { return };
    let nodes = [11, 12].map(|number| {
        let (machine, ip) = (format!("vm{number}"), format!("192.168.56.{number}"));
        net.card_on(&format!("nat{number}"), &machine, "eth0", Some("10.0.2.15/24"));
        net.ip(&machine, "route add default via 10.0.2.2");
        net.card_on("lan", &machine, "eth1", Some(&format!("{ip}/24")));
        (net.node(&machine, &[("initial_hosts", "192.168.56.11")]), ip)
    });
    for (node, ip) in &nodes {
        assert_eq!(node.meets(2).address, format!("{ip}:9999"));
    }
}

/// As in Docker Swarm, the default route leads through a bridge that each machine has.
#[test]
fn the_names_of_seeds_decide_between_two_networks() {
    let Some(net) = Network::new() else { return };
    let role =
        Role::node(&[("initial_hosts", "app")]).with_file("hosts", "10.0.1.1 app\n10.0.1.2 app");
    let nodes = [1, 2].map(|number| {
        let (machine, ip) = (format!("task{number}"), format!("10.0.1.{number}"));
        net.card_on(&format!("gateway{number}"), &machine, "eth1", Some("172.18.0.3/16"));
        net.ip(&machine, "route add default via 172.18.0.1");
        net.card(&machine, Some(&format!("{ip}/24")));
        (net.start(&machine, &role), ip)
    });
    for (node, ip) in &nodes {
        assert_eq!(node.meets(2).address, format!("{ip}:9999"));
    }
}

#[test]
fn a_seed_can_be_a_service_in_dns() {
    let Some(net) = Network::new() else { return };
    connect_two_machines(&net);
    let names = net.start("two", &Role::dns_server());
    assert_eq!(names.ask(), "ready");
    let _one = net.node("one", &[("listen_port", "7000")]);
    let role = Role::node(&[("initial_hosts", "srv:_gossip._tcp.shop.example")])
        .with_file("hosts", "10.0.0.1 one.example")
        .with_file("resolv.conf", "nameserver 127.0.0.1");
    let state = net.start("two", &role).meets(2);
    assert_eq!(state.node("10.0.0.1:7000"), Some(("alive", "10.0.0.1:7000")));
}

#[test]
fn a_node_keeps_its_address_while_its_network_is_gone() {
    let Some(net) = Network::new() else { return };
    net.docker_bridge("one");
    connect_two_machines(&net);
    let one = net.node("one", &[("name", "one")]);
    let two = net.node("two", &[("name", "two"), ("initial_hosts", "10.0.0.1")]);
    one.meets(2);
    two.meets(2);
    net.ip("one", "addr del 10.0.0.1/24 dev eth0");
    wait_dead(&two, "one");
    wait_dead(&one, "two");
    net.ip("one", "addr add 10.0.0.1/24 dev eth0");
    assert_eq!(two.meets(2).node("one"), Some(("alive", "10.0.0.1:9999")));
    assert_eq!(one.meets(2).address, "10.0.0.1:9999");
}

#[test]
fn a_node_returns_to_its_address_from_a_second_card() {
    let Some(net) = Network::new() else { return };
    connect_two_machines(&net);
    net.card_on("other", "one", "eth1", Some("10.9.0.1/24"));
    net.ip("one", "route add default via 10.9.0.9");
    let one = net.node("one", &[("name", "one"), ("initial_hosts", "10.0.0.2")]);
    let two = net.node("two", &[("name", "two"), ("initial_hosts", "10.0.0.1")]);
    assert_eq!(one.meets(2).address, "10.0.0.1:9999");
    net.ip("one", "addr del 10.0.0.1/24 dev eth0");
    one.until(|state| state.address == "10.9.0.1:9999");
    net.ip("one", "addr add 10.0.0.1/24 dev eth0");
    one.until(|state| state.address == "10.0.0.1:9999");
    two.until(|state| state.node("one") == Some(("alive", "10.0.0.1:9999")));
}

#[test]
fn nodes_follow_their_host_to_another_address() {
    let Some(net) = Network::new() else { return };
    net.ip("host", "addr add 10.1.0.1/32 dev lo");
    let one = net.node("host", &[("name", "one"), ("listen_port", "0")]);
    let seed = one.state().address;
    let two = net.node("host", &[("name", "two"), ("listen_port", "0"), ("initial_hosts", &seed)]);
    let are_at = |state: &State, ip: &str| {
        let addresses = state.addresses();
        state.alive() == 2
            && addresses.iter().chain([&&*state.address]).all(|at| at.starts_with(ip))
    };
    for node in [&one, &two] {
        let state = node.meets(2);
        assert!(are_at(&state, "10.1.0.1:"), "{state:?}");
    }
    net.ip("host", "addr add 10.1.0.2/32 dev lo");
    net.ip("host", "addr del 10.1.0.1/32 dev lo");
    for node in [&one, &two] {
        node.until(|state| are_at(state, "10.1.0.2:"));
    }
}

#[test]
fn nodes_that_started_before_their_network_join_when_it_is_there() {
    let Some(net) = Network::new() else { return };
    let nodes = [("one", "10.0.0.2"), ("two", "10.0.0.1")].map(|(machine, seed)| {
        net.docker_bridge(machine);
        net.card(machine, None);
        net.node(machine, &[("initial_hosts", seed)])
    });
    assert_ne!(nodes[0].state().name, nodes[1].state().name);
    assign_two_addresses(&net);
    for node in &nodes {
        // A node may learn of the other one before that one has moved.
        node.until(|state| {
            let mut addresses = state.addresses();
            addresses.dedup();
            addresses == ["10.0.0.1:9999", "10.0.0.2:9999"]
        });
    }
}

#[test]
fn multicast_finds_a_node_that_started_before_its_network() {
    let Some(net) = Network::new() else { return };
    let nodes = ["one", "two"].map(|machine| {
        net.card(machine, None);
        let node = net.node(machine, &[MULTICAST]);
        assert_eq!(node.state().alive(), 1);
        node
    });
    assign_two_addresses(&net);
    for node in &nodes {
        node.meets(2);
    }
}

/// Checks that nodes of the machine `host` meet exactly those that multicast would have reached.
fn meet_without_multicast(net: &Network, listen_ip: &str, restrict: fn(Role) -> Role) {
    let start = |own: &[(&str, &str)]| {
        let common = [MULTICAST, ("listen_ip", listen_ip), ("listen_port", "9999-10030")];
        let node = net.start("host", &restrict(Role::node(&[&common, own].concat())));
        node.state();
        node
    };
    let others = [
        ("multicast_enabled", "false"),
        ("cluster_name", "other"),
        // This group has the same ports on loopback as the default one.
        ("multicast_port", "17911"),
    ];
    let others = others.map(|setting| start(&[setting]));
    let [first, second, third] = [start(&[]), start(&[]), start(&[("listen_port", "0")])];
    for node in [&first, &second, &third] {
        node.meets(3);
    }
    drop(first);
    let late = start(&[("listen_port", "0")]);
    let name = third.state().name;
    late.until(|state| state.node(&name).is_some());
    for other in &others {
        let state = other.state();
        assert_eq!(state.nodes.len(), 1, "{state:?}");
        assert_eq!(
            state.warnings(&[]),
            state.warnings(&["no multicast on"]) + state.warnings(&["insecure"]),
            "{state:?}"
        );
    }
}

#[test]
fn nodes_of_one_machine_meet_if_they_cannot_join_the_group() {
    let Some(net) = Network::new() else { return };
    meet_without_multicast(&net, "127.0.0.1", Role::without_joining);
}

#[test]
fn nodes_of_one_machine_meet_if_they_cannot_send_to_the_group() {
    let Some(net) = Network::new() else { return };
    meet_without_multicast(&net, "127.0.0.1", Role::without_sending);
}

#[test]
fn nodes_of_one_machine_meet_if_its_firewall_drops_multicast() {
    let Some(net) = Network::new() else { return };
    net.card("host", Some("10.0.0.1/24"));
    if !net.filter_input("host", "ip daddr 224.0.0.0/4 drop") {
        return crate::net_support::skip("needs nft");
    }
    meet_without_multicast(&net, "0.0.0.0", |role| role);
}

#[test]
fn nodes_of_one_machine_with_a_link_local_address_meet_without_multicast() {
    let Some(net) = Network::new() else { return };
    link_local_card(&net, "host");
    let pair = start_pair(&net, &with_multicast_on("::").without_joining());
    assert!(pair[0].state().address.starts_with("[fe80:"));
}

#[test]
fn a_seed_is_found_above_a_port_that_drops_packets() {
    let Some(net) = Network::new() else { return };
    connect_two_machines(&net);
    if !net.filter_input("one", "tcp dport 9999 drop") {
        return crate::net_support::skip("needs nft");
    }
    let seed = net.node("one", &[("listen_port", "10000")]);
    seed.meets(1);
    net.node("two", &[("listen_port", "9999-10001"), ("initial_hosts", "10.0.0.1")]).meets(2);
}

fn with_multicast_on(listen_ip: &str) -> Role {
    Role::node(&[MULTICAST, ("listen_ip", listen_ip), ("listen_port", "0")])
}

/// Starts two nodes, which send no more announcements once they have met.
fn start_pair(net: &Network, role: &Role) -> [Program; 2] {
    let pair = [(); 2].map(|()| net.start("host", role));
    for node in &pair {
        node.meets(2);
    }
    pair
}

#[test]
fn a_newcomer_meets_nodes_that_started_before_the_firewall() {
    let Some(net) = Network::new() else { return };
    net.card("host", Some("10.0.0.1/24"));
    let roles = ["127.0.0.1", "0.0.0.0"].map(with_multicast_on);
    let _running = roles.each_ref().map(|role| start_pair(&net, role));
    if !net.filter_input("host", "ip daddr 224.0.0.0/4 drop") {
        return crate::net_support::skip("needs nft");
    }
    for role in &roles {
        net.start("host", role).meets(3);
    }
}

#[test]
fn nodes_on_different_networks_of_a_host_stay_apart_without_multicast() {
    let Some(net) = Network::new() else { return };
    net.card_on("front", "host", "eth0", Some("10.1.0.1/24"));
    net.card_on("back", "host", "eth1", Some("10.2.0.1/24"));
    let roles = ["10.1.0.1", "10.2.0.1"].map(|ip| with_multicast_on(ip).without_joining());
    for node in roles.map(|role| start_pair(&net, &role)).as_flattened() {
        let state = node.state();
        assert_eq!(state.nodes.len(), 2, "{state:?}");
        // Turning that off would separate the nodes of this machine too.
        assert_eq!(state.warnings(&["multicast_enabled"]), 0, "{state:?}");
    }
}

#[test]
fn nodes_with_a_common_interface_meet_without_multicast() {
    let Some(net) = Network::new() else { return };
    net.card_on("front", "host", "eth0", Some("10.1.0.1/24"));
    net.card_on("back", "host", "eth1", Some("10.2.0.1/24"));
    net.ip("host", "address add 10.1.0.2/24 dev eth0");
    let cases = [
        ["0.0.0.0", "10.2.0.1"],
        ["10.2.0.1", "0.0.0.0"],
        ["10.1.0.1", "10.1.0.2"],
        ["127.0.0.1", "127.0.0.2"],
    ];
    for ips in cases {
        let [first, newcomer] = ips.map(|ip| with_multicast_on(ip).without_joining());
        let _running = start_pair(&net, &first);
        net.start("host", &newcomer).meets(3);
    }
}

#[test]
fn nodes_on_different_networks_of_a_host_stay_apart_without_netlink() {
    let Some(net) = Network::new() else { return };
    net.card_on("front", "host", "eth0", Some("10.1.0.1/24"));
    net.card_on("back", "host", "eth1", Some("10.2.0.1/24"));
    let roles = ["10.1.0.1", "10.2.0.1"].map(|ip| with_multicast_on(ip).without_netlink());
    let pairs = roles.each_ref().map(|role| start_pair(&net, role));
    let _newcomer = net.start("host", &roles[0]);
    pairs[0][0].meets(3);
    assert_eq!(pairs[1][0].state().nodes.len(), 2);
}

#[test]
fn nodes_meet_if_only_the_newcomer_cannot_join_the_group() {
    let Some(net) = Network::new() else { return };
    let _running = start_pair(&net, &with_multicast_on("127.0.0.1"));
    net.start("host", &with_multicast_on("127.0.0.1").without_joining()).meets(3);
}

#[test]
fn nodes_meet_if_only_the_newcomer_can_join_the_group() {
    let Some(net) = Network::new() else { return };
    let _running = start_pair(&net, &with_multicast_on("127.0.0.1").without_joining());
    net.start("host", &with_multicast_on("127.0.0.1")).meets(3);
}

#[test]
fn a_start_without_netlink_finds_the_address_by_its_route() {
    let Some(net) = Network::new() else { return };
    connect_two_machines(&net);
    net.ip("one", "route add default via 10.0.0.9");
    let start = |machine, config: &[(&str, &str)]| {
        net.start(machine, &Role::node(config).without_netlink())
    };
    let one = start("one", &[MULTICAST]);
    let two = start("two", &[MULTICAST, ("initial_hosts", "10.0.0.1")]);
    assert_eq!(one.meets(2).address, "10.0.0.1:9999");
    let state = two.meets(2);
    assert_eq!(
        (&*state.address, state.warnings(&["multicast"])),
        ("10.0.0.2:9999", 0),
        "{state:?}"
    );
    net.card("three", Some("10.0.0.3/24"));
    let error = start("three", &[]).error();
    assert!(error.starts_with("invalid_address"), "{error}");
    assert!(error.contains("AF_NETLINK") && error.contains("advertise_address"), "{error}");
}

#[test]
fn addresses_that_cannot_work_are_logged_at_the_start() {
    let Some(net) = Network::new() else { return };
    net.card("host", Some("10.0.0.1/24"));
    let inside =
        net.node("host", &[("listen_ip", "127.0.0.1"), ("initial_hosts", "10.0.0.2,10.0.0.3")]);
    let state = inside.until(|state| state.warnings(&["listen_ip", "10.0.0."]) > 0);
    assert_eq!(state.warnings(&["listen_ip"]), 1, "{state:?}");
    let away = net.node("host", &[("listen_port", "0"), ("advertise_address", "127.0.1.1:9999")]);
    away.until(|state| state.warnings(&["advertise_address", "127.0.1.1:9999"]) > 0);
}

#[test]
fn a_node_joins_on_a_host_whose_ports_are_all_in_use() {
    let Some(net) = Network::new() else { return };
    net.set_parameter("host", "ipv4/ip_local_port_range", "40000 40019");
    let local = ("listen_ip", "127.0.0.1");
    let first = net.node("host", &[local, ("listen_port", "9000")]);
    first.meets(1);
    let holder = net.start("host", &Role::port_holder());
    let held = holder.ask().as_u64().unwrap();
    assert!((10..=20).contains(&held), "{held}");
    net.node("host", &[local, ("listen_port", "9001"), ("initial_hosts", "127.0.0.1:9000")])
        .meets(2);
}

#[test]
fn workers_with_one_configuration_share_a_range_of_ports() {
    let Some(net) = Network::new() else { return };
    connect_two_machines(&net);
    let start = |machine| {
        net.node(machine, &[("listen_port", "9999-10001"), ("initial_hosts", "10.0.0.1,10.0.0.2")])
    };
    let mut workers = Vec::from(["one", "one", "two", "one", "two"].map(start));
    let expected =
        ["10.0.0.1:10000", "10.0.0.1:10001", "10.0.0.1:9999", "10.0.0.2:10000", "10.0.0.2:9999"];
    for worker in &workers {
        assert_eq!(worker.meets(5).addresses(), expected);
    }
    let error = start("one").error();
    assert!(error.starts_with("address_in_use") && error.contains("9999-10001"), "{error}");
    // The only remaining worker has the last port of the range.
    workers.retain(|worker| worker.state().address == "10.0.0.1:10001");
    let second = start("two");
    // It can learn of a killed worker first.
    second.until(|state| state.alive() == 2 && state.addresses().contains(&"10.0.0.1:10001"));
    assert_eq!(start("one").meets(3).address, "10.0.0.1:9999");
}

#[test]
fn two_hosts_need_only_a_seed_and_a_key() {
    let Some(net) = Network::new() else { return };
    connect_two_machines(&net);
    let key = seafoam::generate_key().unwrap();
    // Debian resolves the name of a host to 127.0.1.1 on that host.
    for (seed, on_one) in [("10.0.0.1", "10.0.0.1"), ("one", "10.0.0.1"), ("one", "127.0.1.1")] {
        let start = |(machine, ip)| {
            let settings =
                [("initial_hosts", seed), ("keys", &*key), ("multicast_enabled", "false")];
            let role = Role::local_node(&settings).with_file("hosts", &format!("{ip} one"));
            let node = net.start(machine, &role);
            node.state();
            node
        };
        let nodes = [("two", "10.0.0.1"), ("two", "10.0.0.1"), ("one", on_one)].map(start);
        for node in &nodes {
            let expected = ["10.0.0.1:9999", "10.0.0.2:10000", "10.0.0.2:9999"];
            assert_eq!(node.meets(3).addresses(), expected, "{seed} at {on_one}");
        }
    }
}

#[test]
fn without_a_key_a_node_stays_on_loopback_or_does_not_start() {
    let Some(net) = Network::new() else { return };
    connect_two_machines(&net);
    let start = |key, value| net.start("one", &Role::local_node(&[(key, value)]));
    for (key, seed) in [("initial_hosts", "10.0.0.2"), ("lighthouses", "10.0.0.2:9999")] {
        let error = start(key, seed).error();
        assert!(error.starts_with("key_required") && error.contains(seed), "{error}");
    }
    for seed in ["localhost", "10.0.0.1", "file:/no/such/file"] {
        assert_eq!(start("initial_hosts", seed).state().address, "127.0.0.1:9999", "{seed}");
    }
}

#[test]
fn other_processes_leave_the_port_of_a_voter_free() {
    let Some(net) = Network::new() else { return };
    connect_two_machines(&net);
    let start = |name| net.node("one", &[("name", name), ("lighthouses", "a=10.0.0.1:9999")]);
    let worker = start("worker");
    assert_eq!(worker.state().address, "10.0.0.1:10000");
    let voter = start("a");
    assert_eq!(voter.meets(2).address, "10.0.0.1:9999");
    assert!(start("a").error().starts_with("address_in_use"));
}

#[test]
fn machines_on_one_cable_meet_by_link_local_addresses() {
    let Some(net) = Network::new() else { return };
    for machine in ["one", "two"] {
        link_local_card(&net, machine);
    }
    let one = net.node("one", &[("listen_ip", "::")]);
    let seed = one.until(|state| state.address.starts_with("[fe80:")).address;
    let two = net.node("two", &[("listen_ip", "::"), ("initial_hosts", &seed)]);
    assert!(two.meets(2).address.starts_with("[fe80:"));
    assert_eq!(one.meets(2).address, seed);
}

#[test]
fn multicast_works_in_ipv6_on_old_kernels() {
    let Some(net) = Network::new() else { return };
    let role = Role::node(&[("listen_ip", "::"), MULTICAST]).without_multicast_all();
    let nodes = ["one", "two"].map(|machine| {
        link_local_card(&net, machine);
        net.start(machine, &role)
    });
    for node in &nodes {
        let state = node.meets(2);
        assert_eq!(state.warnings(&["multicast"]), 0, "{state:?}");
    }
}

#[test]
fn an_added_node_that_gives_no_valid_answer_is_logged() {
    let Some(net) = Network::new() else { return };
    net.card("host", Some("10.0.0.1/24"));
    let other = net.node("host", &[("listen_port", "9000"), ("cluster_name", "other")]);
    other.meets(1);
    let adding = net.start("host", &Role::node(&[]).adding("10.0.0.1:9000"));
    adding.until(|state| state.warnings(&["10.0.0.1:9000", "another cluster_name"]) > 0);
}

#[test]
fn a_seed_that_refuses_some_connections_is_tried_again_immediately() {
    let Some(net) = Network::new() else { return };
    connect_two_machines(&net);
    if !net.refuse_first("one", 12) {
        return crate::net_support::skip("needs nft");
    }
    let seed = net.node("one", &[]);
    seed.state();
    // With the usual pauses, the first accepted attempt would begin after 85 s.
    net.node("two", &[("initial_hosts", "10.0.0.1")]).meets(2);
}
