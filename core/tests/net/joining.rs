//! Several nodes of one host with the same configuration.

use std::time::Duration;

use seafoam::{Cluster, ErrorCode, JoinReason, Joined};

use crate::net_support::{
    LONG, address, cluster_name, config, crash, eventually, free_ports, ran_in_own_process, ready,
    start, temp_dir,
};

/// Returns four ports that `free_ports` gives to no other test, below those of outgoing
/// connections.
fn range() -> std::ops::RangeInclusive<u16> {
    let place = u16::try_from(std::process::id() % 190).unwrap_or_default();
    let first = 32_000 + place * 4;
    first..=first + 3
}

#[test]
fn processes_with_one_configuration_share_a_range_of_ports() {
    let name = cluster_name();
    let one = || config(&name).listen_port(range()).initial_hosts(["127.0.0.1"]);
    let port = |cluster: &Cluster| cluster.local_node().unwrap().port;
    let mut nodes = vec![start(one())];
    let error = loop {
        match Cluster::start(one()).wait() {
            Ok(cluster) => nodes.push(cluster),
            Err(error) => break error,
        }
        ready(&nodes.iter().collect::<Vec<_>>(), nodes.len());
    };
    assert_eq!(error.code(), ErrorCode::AddressInUse);
    let text = format!("listen_port = {}-{}", range().start(), range().end());
    assert!(error.message().contains(&text), "{error}");
    assert!(nodes.iter().all(|node| range().contains(&port(node))));
    // The next node takes the port that is free again, and finds the others on the ports above.
    let freed = port(&nodes[0]);
    crate::net_support::leave(&nodes.remove(0));
    nodes.push(start(one()));
    assert_eq!(port(&nodes[nodes.len() - 1]), freed);
    eventually("the new one knows the others", || {
        nodes.iter().all(|node| node.healthy_nodes().unwrap().len() == nodes.len())
    });
}

/// Returns the address and the reason of each failure.
fn failures(joined: &Joined) -> Vec<(&str, JoinReason)> {
    joined.failures.iter().map(|failure| (&*failure.address, failure.reason)).collect()
}

fn names(joined: &Joined) -> Vec<&str> {
    joined.members.iter().map(|node| &*node.name).collect()
}

#[test]
fn join_returns_the_members_that_answered_and_the_failures() {
    let name = cluster_name();
    let newcomer = start(config(&name).name("newcomer"));
    let (first, second) = (start(config(&name).name("first")), start(config(&name).name("second")));
    let key = seafoam::generate_key().unwrap();
    let foreign = start(config(&cluster_name()));
    let encrypted = start(config(&name).keys(&*key));
    let nobody = format!("127.0.0.1:{}", free_ports(1)[0]);
    // It accepts connections, and never answers.
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let silent = silent.local_addr().unwrap().to_string();
    let (own, other, sealed) = (address(&newcomer), address(&foreign), address(&encrypted));
    let asked = [
        &*address(&second),
        &nobody,
        &other,
        &silent,
        &own,
        "host.invalid:7",
        &sealed,
        &address(&first),
    ]
    .map(str::to_owned);
    let joined = newcomer.join(&asked, Duration::from_secs(2)).wait().unwrap();
    assert_eq!(names(&joined), ["first", "second"]);
    assert_eq!(
        failures(&joined),
        [
            (&*nobody, JoinReason::Refused),
            (&other, JoinReason::Foreign),
            (&silent, JoinReason::Silent),
            ("host.invalid:7", JoinReason::Unresolved),
            (&sealed, JoinReason::Foreign),
        ]
    );
    assert!(joined.failures[0].message.contains("no node listens"), "{joined:?}");
    // Everyone knows everyone: the members exchanged their tables.
    ready(&[&newcomer, &first, &second], 3);
    for cluster in [newcomer, first, second, foreign, encrypted] {
        crash(cluster);
    }
}

#[test]
fn join_changes_nothing_if_an_address_is_invalid() {
    let name = cluster_name();
    let (cluster, other) = (start(config(&name)), start(config(&name)));
    let code = |addresses: &[&str]| {
        let error = cluster.join(addresses, LONG).wait().unwrap_err();
        (error.code(), error.message().to_owned())
    };
    let known = address(&other);
    for (wrong, wanted) in [("a b", "a b"), ("[::1]:7", "IPv4"), ("", "is not an address")] {
        let (code, message) = code(&[&known, wrong]);
        assert_eq!(code, ErrorCode::InvalidAddress, "{wrong}");
        assert!(message.contains(wanted), "{message}");
    }
    let (too_many, message) = code(&vec!["127.0.0.1:7"; 257]);
    assert_eq!(too_many, ErrorCode::InvalidConfig);
    assert!(message.contains("257") && message.contains("256"), "{message}");
    assert_eq!(cluster.all_nodes().unwrap().len(), 1, "nobody was contacted");
    let none = cluster.join(&[] as &[&str], LONG).wait().unwrap();
    assert!(none.members.is_empty() && none.failures.is_empty());
    let own = cluster.join(&[address(&cluster)], LONG).wait().unwrap();
    assert!(own.members.is_empty() && own.failures.is_empty(), "{own:?}");
    crash(other);
    crash(cluster);
}

#[test]
fn a_join_ends_with_the_cluster() {
    let cluster = start(config(&cluster_name()));
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let waiting = cluster.join(&[silent.local_addr().unwrap().to_string()], LONG);
    let _connection = silent.accept().unwrap(); // the first contact is made at once
    crash(cluster);
    assert_eq!(waiting.wait().unwrap_err().code(), ErrorCode::Closed);
}

/// A file that is removed at the end of the test.
struct TempFile(std::path::PathBuf);

impl TempFile {
    fn new(text: &str) -> Self {
        let path = temp_dir().join(format!("seeds-{}.txt", cluster_name()));
        std::fs::write(&path, text).unwrap();
        Self(path)
    }

    fn seed(&self) -> String {
        format!("file:{}", self.0.display())
    }
}

impl Drop for TempFile {
    fn drop(&mut self) {
        let _ = std::fs::remove_file(&self.0);
    }
}

#[test]
fn a_file_of_seeds_is_read_again_at_each_attempt() {
    let name = cluster_name();
    let first = start(config(&name));
    let file = TempFile::new("# nobody is here yet\r\n");
    let second = start(config(&name).initial_hosts([file.seed().as_str()]));
    assert_eq!(second.get("initial_hosts").unwrap(), file.seed());
    std::fs::write(&file.0, format!("\u{feff}{} # the first one\r\n", address(&first))).unwrap();
    ready(&[&first, &second], 2);
    crash(first);
    crash(second);
}

#[test]
fn join_takes_a_file_and_names_each_of_its_lines() {
    let name = cluster_name();
    let (first, second) = (start(config(&name)), start(config(&name).name("second")));
    let nobody = format!("127.0.0.1:{}", free_ports(1)[0]);
    let file = TempFile::new(&format!("{nobody}\n{}\na b\n", address(&second)));
    let missing = format!("{}.missing", file.seed());
    let joined = first.join(&[file.seed(), missing.clone()], LONG).wait().unwrap();
    assert_eq!(names(&joined), ["second"]);
    let mut all = failures(&joined);
    all.sort_unstable();
    let mut wanted = [
        (&*nobody, JoinReason::Refused),
        (&file.seed(), JoinReason::Unresolved),
        (&missing, JoinReason::Unresolved),
    ];
    wanted.sort_unstable();
    assert_eq!(all, wanted);
    let messages: Vec<_> = joined.failures.iter().map(|failure| &*failure.message).collect();
    assert!(
        messages.iter().any(|message| message.starts_with("line 3 is \"a b\"")),
        "{messages:?}"
    );
    crash(first);
    crash(second);
}

#[test]
fn the_error_of_ready_reports_the_state_of_each_seed() {
    let (name, closed) = (cluster_name(), format!("127.0.0.1:{}", free_ports(1)[0]));
    let (member, foreign) = (start(config(&name)), start(config(&cluster_name())));
    let (member_at, foreign_at) = (address(&member), address(&foreign));
    let cluster = start(config(&name).initial_hosts([&*closed, &*member_at, &*foreign_at]));
    let reason = |cluster: &Cluster| cluster.ready(3, false, Duration::ZERO).wait().unwrap_err();
    for expected in [
        format!("seed {closed} does not answer: its host refuses the connection"),
        format!("seed {foreign_at} does not answer: something accepts the connection"),
        format!("seed {member_at} is a member"),
    ] {
        eventually(&expected, || reason(&cluster).message().contains(&expected));
    }
    assert!(reason(&foreign).message().ends_with("names no seed, and multicast is off"));
}

#[test]
fn a_seed_without_the_key_is_not_blamed_on_a_firewall() {
    let name = cluster_name();
    let seed = start(config(&name));
    let new = start(config(&name).keys(seafoam::generate_key().unwrap()));
    let failures = new.join(&[address(&seed)], LONG).wait().unwrap().failures;
    assert_eq!(failures[0].reason, JoinReason::Foreign);
    assert_eq!(seed.stats().unwrap().dropped_sealed, 1);

    // A server that waits for more bytes instead gets the same advice.
    let mute = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let mute_address = [mute.local_addr().unwrap().to_string()];
    eventually("the reason", || {
        let failures = new.join(&mute_address, Duration::from_millis(100)).wait().unwrap().failures;
        failures[0].message.contains("a key is missing there")
    });
}

#[test]
fn the_error_for_a_port_in_use_reports_if_this_process_holds_it() {
    if ran_in_own_process() {
        return;
    }
    let port = free_ports(1)[0];
    let error = || Cluster::start(config(&cluster_name()).listen_port(port)).wait().unwrap_err();
    let first = start(config(&cluster_name()).listen_port(port));
    assert!(error().message().contains("a cluster in this process"), "{}", error());
    crash(first);
    let _other = std::net::UdpSocket::bind(("127.0.0.1", port)).unwrap();
    assert!(!error().message().contains("this process"), "{}", error());
}

#[test]
fn join_after_leave_says_what_to_do() {
    let name = cluster_name();
    let [seed, node] = [(); 2].map(|()| start(config(&name)));
    node.join(&[address(&seed)], LONG).wait().unwrap();
    node.leave(LONG).wait().unwrap();
    let error = node.join(&[address(&seed)], LONG).wait().unwrap_err();
    assert_eq!(error.code(), ErrorCode::Closed);
    assert!(error.message().ends_with("close it and start a new one"), "{error}");
}

#[test]
fn a_join_that_ends_in_a_name_conflict_names_it() {
    let name = cluster_name();
    let older = start(config(&name).name("twin"));
    let generation = older.local_node().unwrap().generation;
    eventually("the clock advances", || seafoam::now_millis() > generation);
    let newer = start(config(&name).name("twin"));
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap(); // keeps the call waiting
    let addresses = [address(&older), silent.local_addr().unwrap().to_string()];
    let error = newer.join(&addresses, LONG).wait().unwrap_err();
    assert_eq!(error.code(), ErrorCode::Conflict, "{error}");
    assert!(error.message().contains("twin"), "{error}");
}

#[test]
fn a_join_through_a_third_member_fails_if_the_name_is_taken() {
    let patient = config(&cluster_name()).min_ping_time_millis(60_000_u32);
    let seed = start(patient.clone());
    let older = start(patient.clone().name("twin").initial_hosts([address(&seed).as_str()]));
    crate::net_support::ready(&[&seed, &older], 2);
    for waits in [false, true] {
        let newer = start(patient.clone().name("twin").wait_for_name(waits));
        let error = newer.join(&[address(&seed)], Duration::from_secs(2)).wait().unwrap_err();
        assert_eq!(error.code(), ErrorCode::Conflict, "{error}");
        assert!(error.message().contains(&address(&older)), "{error}");
        crash(newer);
    }
}

#[test]
fn the_addresses_that_a_long_file_has_too_many_are_reported() {
    let nobody = format!("127.0.0.1:{}\n", free_ports(1)[0]);
    let file = TempFile::new(&nobody.repeat(300));
    let prepared = Cluster::prepare(config(&cluster_name()).initial_hosts([file.seed().as_str()]));
    let (sender, lines) = std::sync::mpsc::channel();
    prepared.set_logger(Some(Box::new(move |line| drop(sender.send(line.clone()))))).unwrap();
    let cluster = prepared.start().wait().unwrap();
    let mut lines = std::iter::from_fn(|| lines.recv_timeout(LONG).ok());
    let line = lines.find(|line| line.text.contains("300 addresses, and only the first 256"));
    assert_eq!(line.map(|line| line.level), Some(seafoam::LogLevel::Warn));
    crash(cluster);
}
