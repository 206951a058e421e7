//! Several users of one machine, on loopback.

use super::network::Network;
use super::program::Program;
use super::role::Role;
use crate::net_support::eventually;

const ROOT: u32 = 0;
const ANN: u32 = 61_001;
const BOB: u32 = 61_002;
const SHOP: (&str, &str) = ("cluster_name", "shop");
const NO_MULTICAST: (&str, &str) = ("multicast_enabled", "false");
const ADMIN: (&str, &str) = ("admin_address", "127.0.0.1:7373");
const KEY: (&str, &str) = ("keys", "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=");

fn role(user: u32, config: &[(&str, &str)]) -> Role {
    Role::local_node(config).run_by(user).settling()
}

/// The ways in which a node finds the owner of a socket: that of Linux, and that of macOS.
const LOOKUPS: [fn(Role) -> Role; 2] = [std::convert::identity, Role::imitating_macos];

/// Starts a node, and waits until its first search has ended.
fn running(net: &Network, role: &Role) -> Program {
    let node = net.start("host", role);
    node.state();
    node
}

/// Returns the response of the endpoint at [`ADMIN`].
fn response(net: &Network, user: u32, request: &str) -> String {
    let client = net.start("host", &Role::client(ADMIN.1, request).run_by(user));
    serde_json::from_value(client.ask()).unwrap()
}

#[test]
fn users_without_settings_form_separate_clusters_without_warnings() {
    let Some(net) = Network::new() else { return };
    let hardened = |role: Role| role.without_netlink().with_subset_of_proc();
    let lookups = [LOOKUPS[0], hardened, Role::imitating_macos, Role::imitating_macos];
    let start = |user| lookups.map(|lookup| running(&net, &lookup(role(user, &[]))));
    for nodes in &[ANN, BOB, ROOT].map(start) {
        let states = nodes.each_ref().map(|node| node.meets(4));
        for state in &states {
            assert_eq!((state.nodes.len(), &state.nodes), (4, &states[0].nodes));
            // The rules of macOS reject the socket from which Linux sends to the group.
            assert_eq!(state.warnings(&[]), state.warnings(&["no multicast"]), "{state:?}");
        }
    }
}

#[test]
fn macos_reports_a_split_between_users_although_it_hides_their_sockets() {
    let Some(net) = Network::new() else { return };
    let service = running(&net, &role(ANN, &[SHOP]).imitating_macos());
    for user in [BOB, ROOT] {
        let error = net.start("host", &role(user, &[SHOP]).imitating_macos()).error();
        assert!(error.contains("an unknown user") && error.contains("SEAFOAM_KEYS"), "{error}");
    }
    let state = service.until(|state| state.warnings(&["an unknown user", "SEAFOAM_KEYS"]) == 1);
    assert_eq!(state.nodes.len(), 1);
}

#[test]
fn on_macos_the_endpoint_admits_only_its_own_user() {
    let Some(net) = Network::new() else { return };
    let _node = running(&net, &role(ANN, &[SHOP, NO_MULTICAST, ADMIN]).imitating_macos());
    for (user, status) in [(ANN, " 200 "), (BOB, " 403 "), (ROOT, " 403 ")] {
        let response = response(&net, user, "GET /members");
        assert!(response.contains(status), "{response}");
    }
}

#[test]
fn a_new_node_with_the_name_of_another_users_cluster_closes_and_both_report_it() {
    let Some(net) = Network::new() else { return };
    let service = running(&net, &role(ANN, &[SHOP, ADMIN]));
    for user in [BOB, ROOT] {
        let error = net.start("host", &role(user, &[SHOP])).error();
        assert!(error.contains("user 61001") && error.contains("SEAFOAM_KEYS"), "{error}");
    }
    let state = service.until(|state| state.warnings(&["user 61002", "SEAFOAM_KEYS"]) == 1);
    assert_eq!(state.nodes.len(), 1);
    assert!(response(&net, ANN, "GET /status").contains("another user cannot join"));
    let unrelated = running(&net, &role(BOB, &[("cluster_name", "blog"), NO_MULTICAST]));
    assert_eq!(unrelated.state().warnings(&[]), 0);
}

#[test]
fn a_seed_of_another_user_closes_a_new_node_without_a_name() {
    let Some(net) = Network::new() else { return };
    let agent = running(&net, &role(ANN, &[NO_MULTICAST]));
    let config = [NO_MULTICAST, ("initial_hosts", "127.0.0.1:9999")];
    let error = net.start("host", &role(BOB, &config)).error();
    assert!(error.contains("user 61001"), "{error}");
    assert_eq!(agent.state().nodes.len(), 1);
}

#[test]
fn a_sole_voter_does_not_vote_while_another_user_runs_at_its_entry() {
    let Some(net) = Network::new() else { return };
    let voter = [NO_MULTICAST, ("name", "a"), ("lighthouses", "a=127.0.0.1:9999")];
    let _first = running(&net, &role(ANN, &voter));
    let config = [&voter[..], &[ADMIN, ("listen_port", "7000")]].concat();
    let _second = running(&net, &role(BOB, &config));
    eventually("it names the user", || response(&net, BOB, "GET /status").contains("user 61001"));
    assert!(response(&net, BOB, "GET /readyz?voting=true").contains(" 503 "));
}

#[test]
fn users_share_a_cluster_with_a_key_or_with_insecure() {
    let Some(net) = Network::new() else { return };
    for (setting, status) in [(KEY, " 401 "), (("insecure", "true"), " 200 ")] {
        let nodes = [role(ANN, &[SHOP, setting, ADMIN]), role(BOB, &[SHOP, setting])];
        let nodes = nodes.map(|role| running(&net, &role));
        assert_eq!(nodes[0].meets(2).nodes, nodes[1].meets(2).nodes);
        assert!(response(&net, BOB, "GET /members").contains(status));
    }
}

#[test]
fn nodes_that_drop_their_privileges_after_the_start_meet() {
    let Some(net) = Network::new() else { return };
    // Without multicast, no connection reaches a node while it is still root.
    let role = || Role::local_node(&[SHOP, NO_MULTICAST]).dropping_to(ANN).settling();
    for node in [running(&net, &role()), running(&net, &role().adding("127.0.0.1:9999"))] {
        assert_eq!(node.meets(2).warnings(&[]), 0);
    }
}

#[test]
fn no_datagram_passes_between_users() {
    let Some(net) = Network::new() else { return };
    // The answer is the state of the node, or the text of an error.
    let is_answered =
        |role: Role, address| net.start("host", &role.pinging(address)).ask().is_array();
    let users = [(ANN, true), (BOB, false)];
    for (lookup, (user, is_same)) in LOOKUPS.iter().flat_map(|it| users.map(|user| (it, user))) {
        let receiver = net.start("host", &Role::receiver("127.0.0.1:7000").run_by(user));
        receiver.ask();
        assert!(!is_answered(lookup(role(ANN, &[NO_MULTICAST])), "127.0.0.1:7000"));
        assert_eq!(receiver.ask() != 0, is_same);
        // With `insecure`, the sender checks nothing, so only the receiver can drop the ping.
        let _node = running(&net, &lookup(role(ANN, &[NO_MULTICAST])));
        let sender = role(user, &[NO_MULTICAST, ("insecure", "true")]);
        assert_eq!(is_answered(sender, "127.0.0.1:9999"), is_same);
    }
}

#[test]
fn the_endpoint_gives_other_users_only_probes_and_metrics_without_names() {
    let Some(net) = Network::new() else { return };
    let plain = || role(ANN, &[SHOP, NO_MULTICAST, ADMIN]);
    for role in [plain(), plain().without_netlink()] {
        let _node = running(&net, &role);
        for user in [ANN, ROOT] {
            assert!(response(&net, user, "GET /members").contains(" 200 "));
            assert!(response(&net, user, "GET /metrics").contains("shop"));
        }
        for request in ["GET /members", "GET /events", "GET /config", "POST /leave"] {
            let refusal = response(&net, BOB, request);
            let parts = [" 403 ", "user 61002", "admin_token_file"];
            assert!(parts.iter().all(|part| refusal.contains(part)), "{refusal}");
        }
        for request in ["GET /healthz", "GET /readyz"] {
            assert!(response(&net, BOB, request).contains(" 200 "));
        }
        let metrics = response(&net, BOB, "GET /metrics");
        assert!(metrics.contains("seafoam_datagrams_sent_total") && !metrics.contains('{'));
    }
}
