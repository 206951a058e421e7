//! The leader election over real sockets: election, resignation, transfer, terms on disk, and
//! changes of the list of lighthouses.

// Safety tests: never retried.

mod restarts;

use std::time::{Duration, Instant};

use crate::net_support::{
    LONG_LEASE_MILLIS, cluster_name, config, crash, events, eventually, free_ports, leave, ready,
    start, temp_dir, wait_for, within,
};
use seafoam::{Cluster, Config, ErrorCode, Event, Lease, TermQuality};

struct Fleet {
    name: String,
    list: Vec<String>,
    ports: Vec<u16>,
}

impl Fleet {
    fn new(lighthouses: usize) -> Self {
        let ports = free_ports(lighthouses);
        let list = ports.iter().map(|port| format!("127.0.0.1:{port}")).collect();
        Self { name: cluster_name(), list, ports }
    }

    fn config(&self) -> Config {
        config(&self.name).lighthouses(self.list.clone()).leader_lease_millis(1000_u32)
    }

    fn lighthouse(&self, number: usize) -> Cluster {
        start(self.config().listen_port(self.ports[number]))
    }
}

/// Waits until a node leads, and returns its lease.
fn lease(cluster: &Cluster) -> Lease {
    let mut lease = None;
    eventually("it leads", || {
        lease = cluster.lease().unwrap();
        lease.is_some()
    });
    lease.unwrap()
}

fn name(cluster: &Cluster) -> String {
    cluster.local_node().unwrap().name.to_string()
}

fn led_by(cluster: &Cluster) -> Option<String> {
    cluster.leader().unwrap().map(|node| node.name.to_string())
}

/// A pause of the process can add elections between the steps, which does not affect the assertion.
#[test]
fn each_leader_has_a_higher_term_than_the_one_before() {
    let fleet = Fleet::new(3);
    let mut nodes: Vec<_> = (0..3).map(|number| fleet.lighthouse(number)).collect();
    ready(&nodes.iter().collect::<Vec<_>>(), 3);
    let mut last = 0;
    let mut next_leader = |nodes: &[Cluster]| {
        let mut found = None;
        eventually("a node leads", || {
            found = (0..nodes.len()).find_map(|at| Some((at, nodes[at].lease().unwrap()?.term)));
            found.is_some()
        });
        let (leader, term) = found.unwrap();
        assert!(term > last, "term {term} follows term {last}");
        last = term;
        leader
    };
    let ended = |outcome: seafoam::Result<()>| {
        outcome.unwrap_or_else(|error| assert_eq!(error.code(), ErrorCode::NotLeader, "{error}"));
    };
    let first = next_leader(&nodes);
    ended(nodes[first].transfer_leadership(&name(&nodes[(first + 1) % 3])).wait());
    let second = next_leader(&nodes);
    ended(nodes[second].resign().wait());
    let gone = nodes.remove(next_leader(&nodes));
    crash(gone.clone());
    assert!(!gone.is_leader());
    next_leader(&nodes);
    nodes.into_iter().for_each(crash);
}

#[test]
fn all_nodes_know_the_leader_which_can_transfer_and_resign() {
    let fleet = Fleet::new(3);
    let config = || fleet.config().leader_lease_millis(LONG_LEASE_MILLIS);
    let nodes: Vec<_> = fleet.ports.iter().map(|port| start(config().listen_port(*port))).collect();
    ready(&nodes.iter().collect::<Vec<_>>(), 3);
    eventually("one leads", || nodes.iter().any(Cluster::is_leader));
    let first = nodes.iter().position(Cluster::is_leader).unwrap();
    for node in &nodes {
        eventually("all agree", || led_by(node) == Some(name(&nodes[first])));
        assert_eq!(node.is_leader(), node.lease().unwrap().is_some());
    }
    let lease = nodes[first].lease().unwrap().unwrap();
    assert!(
        lease.remaining_millis <= u64::from(LONG_LEASE_MILLIS) - 50 && lease.term > 0,
        "{lease:?}"
    );
    assert_eq!(lease.term_quality, TermQuality::Durable);
    let others: Vec<_> = (0..3).filter(|number| *number != first).collect();
    let error = nodes[others[0]].resign().wait().unwrap_err();
    assert_eq!(error.code(), ErrorCode::NotLeader);

    // Transfer the lead to a given node.
    let heir = &nodes[others[1]];
    let events_of_leader = events(&nodes[first]);
    nodes[first].transfer_leadership(&name(heir)).wait().unwrap();
    assert!(!nodes[first].is_leader());
    let (loss, _) =
        wait_for(&events_of_leader, "a loss", |event| matches!(event, Event::Leader { .. }));
    assert!(matches!(&*loss, Event::Leader { leader: None, .. }), "{loss:?}");
    eventually("it is handed on", || heir.is_leader());
    let second = heir.lease().unwrap().unwrap();
    assert!(second.term > lease.term);
    let error = heir.transfer_leadership("nobody").wait().unwrap_err();
    assert_eq!(error.code(), ErrorCode::UnknownNode);
    assert!(heir.is_leader(), "a refused call changed something");

    heir.resign().wait().unwrap();
    assert!(!heir.is_leader());
    nodes.into_iter().for_each(crash);
}

#[test]
fn a_term_on_disk_survives_restarts() {
    let fleet = Fleet::new(1);
    let folder = temp_dir().join(format!("seafoam-term-{}", std::process::id()));
    let kept = || {
        let config = fleet.config().listen_port(fleet.ports[0]).leader_lease_millis(500_u32);
        config.state_dir(folder.to_str().unwrap())
    };
    let first = start(kept());
    let led = lease(&first);
    assert_eq!(led.term_quality, TermQuality::Durable);
    crash(first);
    let file = folder.join("term");
    let text = std::fs::read_to_string(&file).unwrap();
    let term = text.lines().find_map(|line| line.strip_prefix("term ")).unwrap();
    let term: u64 = term.parse().unwrap();
    assert!(term >= led.term, "{text}"); // it may have been elected again if the process was paused
    let second = start(kept());
    assert!(lease(&second).term > term);
    leave(&second);
    // With a single lighthouse, no other node knows the content of the damaged file.
    std::fs::write(&file, text.replace("term ", "term 9")).unwrap();
    let error = Cluster::start(kept()).wait().unwrap_err();
    assert_eq!(error.code(), ErrorCode::InvalidConfig);
    assert!(error.message().contains("damaged") && error.message().contains("term"), "{error}");
    std::fs::remove_dir_all(&folder).unwrap();
}

#[test]
fn a_node_that_is_not_eligible_does_not_lead() {
    let fleet = Fleet::new(1);
    let node = start(fleet.config().listen_port(fleet.ports[0]).leader_lease_millis(500_u32));
    eventually("it leads", || node.is_leader());
    node.set_leader_eligible(false).unwrap();
    assert!(!node.is_leader());
    node.set_leader_eligible(true).unwrap();
    eventually("it leads again", || node.is_leader());
    crash(node);
    let plain = start(fleet.config().listen_port(fleet.ports[0]).fallback(true));
    let events_of_leader = events(&plain);
    assert!(matches!(events_of_leader.next_timeout(Duration::from_secs(3)), Ok(None)));
    assert!(!plain.is_leader() && plain.leader().unwrap().is_none());
    crash(plain);
}

#[test]
fn a_node_must_agree_with_the_list_about_itself() {
    let fleet = Fleet::new(1);
    let outsider = Cluster::start(fleet.config().is_lighthouse(true)).wait().unwrap_err();
    assert_eq!(outsider.code(), ErrorCode::InvalidConfig);
    assert!(outsider.message().contains("is not in lighthouses"), "{outsider}");
    let denies = fleet.config().listen_port(fleet.ports[0]).is_lighthouse(false);
    let denies = Cluster::start(denies).wait().unwrap_err();
    assert!(denies.message().contains("is in lighthouses"), "{denies}");
}

/// Changes the list and returns the time until a node leads with the new one. Asks the leader
/// repeatedly, because it is busy until it has observed from every lighthouse, and because it loses
/// its lease if the process is paused.
fn change(nodes: &[Cluster], list: &[String]) -> Duration {
    let mut text = list.to_vec();
    text.sort();
    let text = text.join(",");
    let has = |node: &Cluster| node.get("lighthouses").unwrap() == text;
    let mut begin = Instant::now();
    eventually("somebody leads by the new list", || {
        if nodes.iter().any(|node| has(node) && node.is_leader()) {
            return true;
        }
        for node in nodes.iter().filter(|node| node.is_leader()) {
            match node.set_lighthouses(list.to_vec()) {
                Ok(()) => begin = Instant::now(),
                Err(error) => {
                    let waits = matches!(error.code(), ErrorCode::Busy | ErrorCode::NotLeader);
                    assert!(waits, "{error}");
                }
            }
        }
        false
    });
    let took = begin.elapsed();
    eventually("all have the new list", || nodes.iter().all(has));
    took
}

#[test]
fn the_list_of_lighthouses_can_change_at_run_time() {
    within(Duration::from_secs(7) + 2 * Duration::from_millis(1022), change_the_list);
}

/// Adds a lighthouse and removes another one, while all nodes run. Also checks that invalid changes
/// are refused, and that a restarted lighthouse keeps the new list. Returns the time without a
/// leader.
fn change_the_list() -> Duration {
    let fleet = Fleet::new(4);
    let folder = temp_dir().join(format!("seafoam-list-{}", std::process::id()));
    let node = |number: usize| {
        let kept = folder.join(number.to_string());
        let config = config(&fleet.name).leader_lease_millis(1000_u32);
        let config = config.lighthouses(fleet.list[..3].to_vec()).state_dir(kept.to_str().unwrap());
        start(config.listen_port(fleet.ports[number]).initial_hosts(fleet.list[..2].to_vec()))
    };
    std::fs::create_dir_all(&folder).unwrap();
    let mut nodes: Vec<_> = (0..4).map(node).collect();
    ready(&nodes.iter().collect::<Vec<_>>(), 4);
    let refusal = |list: &[String], code| {
        let mut refusals =
            nodes.iter().filter_map(|node| node.set_lighthouses(list.to_vec()).err());
        refusals.find(|error| error.code() == code)
    };
    eventually("nodes that do not lead refuse the change", || {
        refusal(&fleet.list[..3], ErrorCode::NotLeader).is_some()
    });
    let swap = [&fleet.list[..2], &fleet.list[3..]].concat();
    eventually("two changes at a time are refused", || {
        let error = refusal(&swap, ErrorCode::InvalidConfig);
        error.is_some_and(|error| error.message().contains("at a time"))
    });

    let more = change(&nodes, &fleet.list);
    assert!(nodes[3].local_node().unwrap().is_lighthouse);
    eventually("the new voter is a seed", || {
        let error = nodes[1].ready(9, false, Duration::from_millis(50)).wait().unwrap_err();
        error.message().contains(&format!("seed {} is a member", fleet.list[3]))
    });
    let mut list = fleet.list[1..].to_vec();
    let less = change(&nodes, &list);
    assert!(!nodes[0].local_node().unwrap().is_lighthouse);

    list.sort();
    let list = list.join(",");
    eventually("it is on disk", || {
        let text = std::fs::read_to_string(folder.join("3/list")).unwrap_or_default();
        text.contains(&format!("\nlist {list}\n"))
    });
    crash(nodes.pop().unwrap());
    nodes.push(node(3));
    assert_eq!(nodes[3].get("lighthouses").unwrap(), list, "it fell back");
    nodes.into_iter().for_each(crash);
    std::fs::remove_dir_all(&folder).unwrap();
    more.max(less)
}

#[cfg_attr(target_vendor = "apple", ignore = "127.0.0.1 is the only loopback address")]
#[test]
fn election_messages_from_another_address_than_the_advertised_one_are_counted() {
    let fleet = Fleet::new(1);
    let lighthouse = fleet.config().listen_port(fleet.ports[0]).leader_eligible(false);
    let lighthouse = start(lighthouse);
    let port = free_ports(1)[0];
    // The system sends from 127.0.0.1, as it does from the first address of an interface.
    let node = fleet.config().listen_ip("0.0.0.0").listen_port(port).insecure(true);
    let node = start(node.advertise_address(format!("127.0.0.2:{port}")));
    eventually("it is counted", || lighthouse.stats().unwrap().election_ignored > 0);
    assert!(!node.is_leader());
    crash(node);
    crash(lighthouse);
}

/// With keys, a node proves its identity from every address.
#[cfg_attr(target_vendor = "apple", ignore = "127.0.0.1 is the only loopback address")]
#[test]
fn a_host_with_several_addresses_can_lead_an_encrypted_cluster() {
    let (fleet, key) = (Fleet::new(1), seafoam::generate_key().unwrap());
    let sealed = || fleet.config().keys(key.as_str());
    let lighthouse = start(sealed().listen_port(fleet.ports[0]).leader_eligible(false));
    let port = free_ports(1)[0];
    let node = sealed().listen_ip("0.0.0.0").listen_port(port);
    let node = start(node.advertise_address(format!("127.0.0.2:{port}")));
    eventually("it leads", || node.is_leader());
    crash(node);
    crash(lighthouse);
}
