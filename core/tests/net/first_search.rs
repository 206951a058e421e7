//! When a new node has a cluster, and what happens to the messages that it sends before.

use std::collections::BTreeMap;
use std::net::TcpListener;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc;
use std::time::Duration;

use seafoam::arbiter::{RecordWrite, Snapshot, Store, StoreFuture};
use seafoam::{
    Cluster, Config, Error, ErrorCode, Event, Group, GroupEvent, Invalidator, Receipt, limits,
};

use crate::net_support::{
    LONG, address, cluster_name, config, crash, events, eventually, free_ports, leave, start,
    wait_for,
};
use crate::state::Folder;
use crate::stores::{Memory, Quirk};

const SHORT: Duration = Duration::from_millis(200);

/// A server, and a script whose seed leads to the server only after `connect`.
struct Scene {
    server: Cluster,
    news: Group,
    script: Cluster,
}

impl Scene {
    fn new() -> Self {
        let (name, port) = (cluster_name(), free_ports(1)[0]);
        let server = start(config(&name).name("server"));
        let news = server.group("news").unwrap();
        let script = start(config(&name).initial_hosts(vec![format!("127.0.0.1:{port}")]));
        Self { server, news, script }
    }

    fn connect(&self) {
        self.server.add_node(&address(&self.script)).unwrap();
    }
}

fn next_message(group: &Group) -> Arc<[u8]> {
    let mut found = None;
    wait_for(group.events(), "message", |event| {
        if let GroupEvent::Message { bytes, .. } | GroupEvent::SubjectMessage { bytes, .. } = event
        {
            found = Some(bytes.to_shared());
        }
        found.is_some()
    });
    found.unwrap()
}

fn confirmed(receipt: &Receipt) -> Vec<&str> {
    receipt.confirmed.iter().map(|node| &*node.name).collect()
}

#[track_caller]
fn assert_timeout(error: &Error, reason: &str) {
    assert_eq!(error.code(), ErrorCode::Timeout, "{error}");
    assert!(error.message().contains(reason), "{error}");
}

#[test]
fn each_kind_of_message_waits_for_the_cluster_and_keeps_its_order() {
    let scene = Scene::new();
    let (arrivals, group) = (events(&scene.server), scene.script.group("news").unwrap());
    scene.news.subscribe("prices").wait().unwrap();
    group.post(b"1").unwrap();
    let published = group.publish(b"2");
    group.post_to(&["server"], b"3").unwrap();
    let sent = group.send("server", b"4");
    group.post_subject("prices", b"5").unwrap();
    drop(group.publish(b"6"));
    let requests =
        [group.request("server", b"?", LONG), group.request_subject("prices", b"?", LONG)];
    let receipt = scene.script.broadcast_with_receipt(b"first", LONG);
    let label = scene.script.broadcast(b"second").unwrap();
    let direct = scene.script.send("server", b"direct");
    scene.connect();

    for expected in b"123456" {
        assert_eq!(*next_message(&scene.news), [*expected]);
    }
    for _ in &requests {
        wait_for(scene.news.events(), "request", |event| match event {
            GroupEvent::Request { id, .. } | GroupEvent::SubjectRequest { id, .. } => {
                scene.news.reply(*id, b"!").is_ok()
            }
            _ => false,
        });
    }
    for request in requests {
        assert_eq!(*request.wait().unwrap(), *b"!");
    }
    assert_eq!(confirmed(&published.wait().unwrap()), ["server"]);
    assert_eq!(confirmed(&receipt.wait().unwrap()), ["server"]);
    assert_eq!((sent.wait(), direct.wait()), (Ok(()), Ok(())));
    wait_for(&arrivals, "broadcast", |event| {
        matches!(event, Event::Broadcast { label: own, bytes, .. }
            if **bytes == *b"second" && own.to_string() == label)
    });
}

#[test]
fn a_leave_delivers_what_waits_even_for_a_group_that_was_left() {
    let scene = Scene::new();
    let arrivals = events(&scene.server);
    for text in [b"1", b"2"] {
        scene.script.group_for_sending("news").unwrap().post(text).unwrap();
    }
    scene.script.broadcast(b"last").unwrap();
    let leaving = scene.script.leave(LONG);
    assert!(!leaving.arrives_within(SHORT));
    scene.connect();
    assert_eq!(leaving.wait(), Ok(()));
    crash(scene.script);
    assert_eq!([next_message(&scene.news), next_message(&scene.news)].concat(), b"12");
    wait_for(&arrivals, "broadcast", |event| matches!(event, Event::Broadcast { .. }));
}

#[test]
fn a_node_that_leaves_keeps_trying_its_seed() {
    let (name, port) = (cluster_name(), free_ports(1)[0]);
    let script = start(config(&name).initial_hosts(vec![format!("127.0.0.1:{port}")]));
    script.broadcast(b"early").unwrap();
    let leaving = script.leave(LONG);
    assert!(!leaving.arrives_within(SHORT));
    let server = start(config(&name).listen_port(port));
    wait_for(&events(&server), "broadcast", |event| matches!(event, Event::Broadcast { .. }));
    assert_eq!(leaving.wait(), Ok(()));
}

#[test]
fn a_leave_delivers_invalidations_of_open_and_closed_caches() {
    for closes in [false, true] {
        let (scene, (sender, removed)) = (Scene::new(), mpsc::channel());
        let remove = move |key: Option<&str>| drop(sender.send(key.map(str::to_owned)));
        let _cache = Invalidator::new(&scene.server, "prices", remove).unwrap();
        let own = Invalidator::new(&scene.script, "prices", |_| ()).unwrap();
        drop(own.invalidate("tea"));
        let _open = (!closes).then_some(own);
        let leaving = scene.script.leave(LONG);
        scene.connect();
        assert_eq!(leaving.wait(), Ok(()));
        assert_eq!(removed.recv_timeout(LONG).unwrap().as_deref(), Some("tea"), "{closes}");
    }
}

#[test]
fn an_invalidation_fails_without_a_cluster_and_arrives_later() {
    let (scene, (sender, removed)) = (Scene::new(), mpsc::channel());
    let remove = move |key: Option<&str>| drop(sender.send(key.map(str::to_owned)));
    let _cache = Invalidator::new(&scene.server, "prices", remove).unwrap();
    let own = Invalidator::new(&scene.script, "prices", |_| ()).unwrap();
    assert_timeout(&own.invalidate("tea").wait().unwrap_err(), "refuses the connection");
    scene.connect();
    assert_eq!(removed.recv_timeout(LONG).unwrap().as_deref(), Some("tea"));
    eventually("invalidations succeed", || own.invalidate("milk").wait().is_ok());
}

#[test]
fn calls_fail_with_the_reason_while_no_seed_leads_to_a_member() {
    let (mute, foreign) =
        (TcpListener::bind("127.0.0.1:0").unwrap(), start(config(&cluster_name())));
    for (seed, reason) in [
        (format!("127.0.0.1:{}", free_ports(1)[0]), "refuses the connection"),
        (address(&foreign), "another cluster_name"),
        (mute.local_addr().unwrap().to_string(), "seed 127.0.0.1"),
        ("file:/no/such/file".to_owned(), "does not resolve"),
    ] {
        let node = start(config(&cluster_name()).initial_hosts(vec![seed]));
        let group = node.group("news").unwrap();
        eventually(reason, || node.settled(SHORT).wait().unwrap_err().message().contains(reason));
        assert_timeout(&group.settled(SHORT).wait().unwrap_err(), "add its own address");
        assert_timeout(&group.publish_within(b"", SHORT).wait().unwrap_err(), reason);
        assert_timeout(&node.broadcast_with_receipt(b"", SHORT).wait().unwrap_err(), reason);
        assert_timeout(&group.request_subject("a", b"", SHORT).wait().unwrap_err(), reason);
        assert_eq!(node.leave(LONG).wait(), Ok(()), "failed calls leave nothing behind");
    }
}

#[test]
fn a_failed_message_is_withdrawn_and_a_later_call_succeeds() {
    let scene = Scene::new();
    let (arrivals, group) = (events(&scene.server), scene.script.group("news").unwrap());
    assert_timeout(&group.publish_within(b"lost", SHORT).wait().unwrap_err(), "nothing was sent");
    // The label of the second broadcast depends on the first.
    let receipt = scene.script.broadcast_with_receipt(b"first", Duration::from_secs(1));
    let label = scene.script.broadcast(b"second").unwrap();
    assert_timeout(&receipt.wait().unwrap_err(), "still queued");
    scene.connect();
    assert_eq!(confirmed(&group.publish(b"later").wait().unwrap()), ["server"]);
    assert_eq!(*next_message(&scene.news), *b"later");
    wait_for(&arrivals, "broadcast", |event| {
        matches!(event, Event::Broadcast { label: own, bytes, .. }
            if **bytes == *b"second" && own.to_string() == label)
    });
}

#[test]
fn a_leave_fails_if_messages_stay_undelivered() {
    let script = Scene::new().script;
    let group = script.group("news").unwrap();
    group.post(b"1").unwrap();
    let published = group.publish(b"2");
    assert_timeout(&script.leave(Duration::from_secs(2)).wait().unwrap_err(), "2 queued messages");
    assert_eq!(published.wait().unwrap_err().code(), ErrorCode::Closed);
}

#[test]
fn the_end_of_a_scope_reports_undelivered_messages_unless_the_application_knows() {
    // The number of the application's own calls of `leave`, and the timeout of each call.
    for (own_calls, timeout) in [(0, Duration::ZERO), (0, SHORT * 10), (1, SHORT * 10)] {
        let script = Scene::new().script;
        script.broadcast(b"lost").unwrap();
        for _ in 0..=own_calls {
            let _ignored = script.leave(timeout).wait();
        }
        let result = script.close().wait().and_then(|()| script.check_delivery());
        assert_eq!(result.is_ok(), own_calls > 0);
        if own_calls == 0 {
            assert_timeout(&result.unwrap_err(), "1 queued messages");
        }
        assert_eq!(script.check_delivery(), Ok(()));
    }
}

#[test]
fn close_reports_messages_that_no_leave_has_reported() {
    let script = Scene::new().script;
    script.broadcast(b"lost").unwrap();
    assert_timeout(&script.close().wait().unwrap_err(), "1 queued messages");
    assert_eq!(script.close().wait(), Ok(()));

    let script = Scene::new().script;
    script.broadcast(b"lost").unwrap();
    assert_timeout(&script.leave(SHORT * 10).wait().unwrap_err(), "1 queued messages");
    assert_eq!(script.close().wait(), Ok(()));
}

#[test]
fn a_node_that_has_not_found_its_cluster_is_not_ready_alone() {
    let script = Scene::new().script;
    let group = script.group("news").unwrap();
    for members in [0, 1] {
        assert_timeout(&script.ready(members, false, SHORT).wait().unwrap_err(), "1 healthy");
        assert_timeout(&group.ready(members, SHORT).wait().unwrap_err(), "1 healthy");
    }
}

#[test]
fn a_node_that_has_not_found_its_cluster_owns_nothing() {
    let scene = Scene::new();
    let (group, tags) = (scene.script.group("news").unwrap(), BTreeMap::new());
    assert!(scene.script.owner(b"key", &tags).unwrap().is_none());
    assert!(group.owner(b"key").unwrap().is_none());
    scene.connect();
    group.settled(LONG).wait().unwrap();
    assert_eq!(scene.script.owners(b"key", 2, &tags).unwrap().len(), 2);
    assert!(group.owner(b"key").unwrap().is_some());
}

#[test]
fn a_node_that_may_be_the_first_owns_nothing_until_its_search_has_ended() {
    // The search waits for the responses to multicast for one heartbeat.
    let searching = config(&cluster_name()).multicast_enabled(true).heartbeat_millis(60_000_u32);
    let (node, tags) = (start(searching), BTreeMap::new());
    let group = node.group("feeds").unwrap();
    group.share(["key"], None).unwrap();
    // A node that has its cluster takes its first keys after 1 s.
    assert_eq!(group.events().next_timeout(Duration::from_millis(1500)), Ok(None));
    assert_eq!((node.owner(b"key", &tags), group.owner(b"key")), (Ok(None), Ok(None)));
    assert_eq!(node.owners(b"key", 2, &tags), Ok(Vec::new()));
    assert_eq!(group.owners(b"key", 2, false), Ok(Vec::new()));
}

#[test]
fn a_node_has_owners_as_soon_as_its_search_has_nothing_to_wait_for() {
    let (name, tags) = (cluster_name(), BTreeMap::new());
    let first = start(config(&name));
    assert!(first.owner(b"key", &tags).unwrap().is_some());
    let second = start(config(&name).initial_hosts(vec![address(&first)]));
    second.settled(LONG).wait().unwrap();
    assert_eq!(second.owners(b"key", 2, &tags).unwrap().len(), 2);
}

#[test]
fn a_broadcast_fails_if_the_leave_would_not_deliver_it() {
    let stranded = Scene::new().script;
    assert_eq!(stranded.leave(LONG).wait(), Ok(()));
    assert_eq!(stranded.broadcast(b"late").unwrap_err().code(), ErrorCode::Closed);

    let scene = Scene::new();
    scene.connect();
    scene.script.settled(LONG).wait().unwrap();
    crash(scene.server); // the leave waits for its acknowledgement
    scene.script.broadcast(b"early").unwrap();
    let _leaving = scene.script.leave(LONG);
    eventually("broadcasts fail", || {
        scene.script.broadcast(b"late").is_err_and(|error| error.code() == ErrorCode::Closed)
    });
}

#[test]
fn the_queue_is_bounded_and_all_that_it_accepts_is_delivered() {
    let scene = Scene::new();
    let (group, message) = (scene.script.group("news").unwrap(), vec![0; 1 << 20]);
    let too_long = scene.script.broadcast(&message).unwrap_err();
    assert_eq!(too_long.code(), ErrorCode::PayloadTooLarge);
    let broadcasts = (0..9999).take_while(|_| scene.script.broadcast(b"").is_ok()).count();
    assert_eq!(broadcasts, limits::BROADCAST_QUEUE);
    let count = (0..99).take_while(|_| group.post(&message).is_ok()).count();
    assert_eq!((count, group.post(&message).unwrap_err().code()), (63, ErrorCode::Busy));
    scene.connect();
    (0..count).for_each(|_| assert_eq!(next_message(&scene.news).len(), message.len()));
    assert_eq!(scene.script.stats().unwrap().broadcasts_sent, broadcasts as u64);
}

#[test]
fn the_first_of_two_hosts_is_ready_while_the_other_is_off() {
    let (ports, silent) = (free_ports(2), TcpListener::bind("127.0.0.1:0").unwrap());
    let other = silent.local_addr().unwrap().to_string();
    let hosts = |port: u16| vec![format!("127.0.0.1:{port}"), other.clone()];
    let node = |port| config(&cluster_name()).listen_port(port);
    let own_seed = start(node(ports[0]).initial_hosts(hosts(ports[0])));
    let voter = start(node(ports[1]).lighthouses(hosts(ports[1])));
    for first in [own_seed, voter] {
        let receipt = first.group("news").unwrap().publish(b"").wait().unwrap();
        assert!(receipt.is_complete() && receipt.confirmed.is_empty());
        assert_eq!(first.settled(LONG).wait(), Ok(()));
        leave(&first);
    }
}

/// A client of a store that can be switched off.
#[derive(Clone)]
struct Database {
    store: Arc<Memory>,
    is_down: Arc<AtomicBool>,
}

impl Database {
    fn new() -> Self {
        Self { store: Arc::new(Memory::with(Quirk::None)), is_down: Arc::default() }
    }

    fn set_down(&self, is_down: bool) {
        self.is_down.store(is_down, Ordering::Release);
    }

    fn start(&self, config: Config) -> Cluster {
        let config = config.listen_ip("127.0.0.1").leader_lease_millis(1000_u32);
        Cluster::prepare(config).with_store(self.clone()).start().wait().unwrap()
    }

    fn unless_down<'a, T: Send + 'a>(&self, request: StoreFuture<'a, T>) -> StoreFuture<'a, T> {
        match self.is_down.load(Ordering::Acquire) {
            true => Box::pin(async { Err("the database is down".into()) }),
            false => request,
        }
    }
}

impl Store for Database {
    fn read<'a>(&'a self, name: &'a str) -> StoreFuture<'a, Snapshot> {
        self.unless_down(self.store.read(name))
    }

    fn write<'a>(
        &'a self,
        name: &'a str,
        write: &'a RecordWrite,
    ) -> StoreFuture<'a, Option<String>> {
        self.unless_down(self.store.write(name, write))
    }
}

#[test]
fn a_restart_during_an_outage_of_the_database_needs_remembered_peers_or_its_end() {
    let (name, database, folder) = (cluster_name(), Database::new(), Folder::new("outage"));
    let server = database.start(config(&name).name("server"));
    let news = server.group("news").unwrap();
    server.settled_with(true, LONG).wait().unwrap();
    let remembering = || database.start(config(&name).state_dir(folder.text()));
    let earlier = remembering();
    earlier.ready(2, false, LONG).wait().unwrap();
    leave(&earlier);

    database.set_down(true);
    let restarted = remembering();
    let receipt = restarted.group_for_sending("news").unwrap().publish(b"1").wait().unwrap();
    assert_eq!(confirmed(&receipt), ["server"]);
    assert_eq!(restarted.settled(LONG).wait(), Ok(()));

    let forgetful = database.start(config(&name));
    let without_peers = database.start(config(&name).peers_enabled(false));
    let group = forgetful.group_for_sending("news").unwrap();
    group.post(b"2").unwrap();
    assert_timeout(&forgetful.settled(Duration::from_secs(4)).wait().unwrap_err(), "is down");
    assert_timeout(&without_peers.settled(SHORT).wait().unwrap_err(), "is down");
    database.set_down(false);
    assert_eq!(confirmed(&group.publish(b"3").wait().unwrap()), ["server"]);
    assert_eq!([(); 3].map(|()| next_message(&news)).concat(), b"123");
    assert_eq!(without_peers.settled(LONG).wait(), Ok(()));
}

#[test]
fn a_node_is_the_first_if_the_store_lists_only_a_dead_member() {
    for is_eligible in [true, false] {
        let (name, database, port) = (cluster_name(), Database::new(), free_ports(1)[0]);
        let dead = database.start(config(&name).listen_port(port));
        dead.settled_with(true, LONG).wait().unwrap();
        database.set_down(true); // it cannot release the record
        crash(dead);
        database.set_down(false);
        let _silent = TcpListener::bind(("127.0.0.1", port)).unwrap();
        let next = database.start(config(&name).leader_eligible(is_eligible));
        assert_eq!(next.settled(LONG).wait(), Ok(()), "{is_eligible}");
    }
}

#[test]
fn a_node_is_not_the_first_while_the_store_shows_a_leader_that_it_cannot_reach() {
    let (name, database) = (cluster_name(), Database::new());
    let with_own_key = || config(&name).keys(&*seafoam::generate_key().unwrap());
    // The leader must not miss a renewal on a busy machine.
    let leader = with_own_key().listen_ip("127.0.0.1").leader_lease_millis(30_000_u32);
    let earlier = database.start(with_own_key());
    earlier.settled_with(true, LONG).wait().unwrap();
    leave(&earlier);
    let leader = Cluster::prepare(leader).with_store(database.clone()).start().wait().unwrap();
    leader.settled_with(true, LONG).wait().unwrap();
    let error = database.start(with_own_key()).settled(Duration::from_secs(4)).wait().unwrap_err();
    assert_timeout(&error, "which the arbiter lists");
}

#[test]
fn members_that_may_not_lead_are_found_through_the_store() {
    let (name, database) = (cluster_name(), Database::new());
    let follower = |own: &str| database.start(config(&name).name(own).leader_eligible(false));
    let first = follower("first");
    let news = first.group("news").unwrap();
    news.settled(LONG).wait().unwrap();
    // The second script reads the record that the first one has written.
    for is_eligible in [false, true, false] {
        let script = database.start(config(&name).leader_eligible(is_eligible));
        let receipt = script.group_for_sending("news").unwrap().publish(b"").wait().unwrap();
        assert_eq!(confirmed(&receipt), ["first"], "{is_eligible}");
        leave(&script);
    }
}

#[test]
fn each_member_that_may_not_lead_lists_itself_once_and_holds_nothing() {
    let (name, database) = (cluster_name(), Database::new());
    let nodes = [(); 3].map(|()| database.start(config(&name).leader_eligible(false)));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let record = || {
        let snapshot = runtime.block_on(database.read("leader")).unwrap();
        snapshot.record.map(|record| record.value).unwrap_or_default()
    };
    eventually("all are listed", || nodes.iter().all(|node| record().contains(&address(node))));
    std::thread::sleep(SHORT); // a write can be in flight
    let listed = record();
    assert!(listed.contains(" owner= "), "{listed}");
    std::thread::sleep(Duration::from_millis(2500));
    assert_eq!(record(), listed);
}

#[test]
fn only_one_of_two_nodes_that_start_together_is_the_first() {
    for round in 0..12 {
        let (name, database) = (cluster_name(), Database::new());
        let members_when_ready = |is_eligible: bool| {
            let node = database.start(config(&name).leader_eligible(is_eligible));
            node.settled(LONG).wait().unwrap();
            (node.ready(2, false, Duration::ZERO).wait().is_ok(), node)
        };
        let (one, other) = std::thread::scope(|scope| {
            let one = scope.spawn(|| members_when_ready(round % 3 > 0));
            let other = members_when_ready(round % 3 > 1);
            (one.join().unwrap(), other)
        });
        assert!(one.0 || other.0, "round {round}");
    }
}

#[test]
fn a_node_is_not_the_first_while_a_leader_on_another_host_has_its_address() {
    let (name, database) = (cluster_name(), Database::new());
    let shared = format!("127.0.0.1:{}", free_ports(1)[0]);
    let node = || config(&name).advertise_address(&*shared);
    // The leader must not miss a renewal on a busy machine.
    let leader = node().listen_ip("127.0.0.1").leader_lease_millis(30_000_u32);
    let leader = Cluster::prepare(leader).with_store(database.clone()).start().wait().unwrap();
    leader.settled(LONG).wait().unwrap();
    let error = database.start(node()).settled(Duration::from_secs(2)).wait().unwrap_err();
    assert_timeout(&error, "this node's own address");
}

#[test]
fn only_three_lone_starts_skip_and_thereby_prolong_the_first_lease_of_a_store() {
    let (name, database) = (cluster_name(), Database::new());
    for (is_eligible, is_ready) in [(false, true), (true, true), (false, true), (false, false)] {
        let config = config(&name).listen_ip("127.0.0.1").leader_lease_millis(60_000_u32);
        let prepared = Cluster::prepare(config.leader_eligible(is_eligible));
        let node = prepared.with_store(database.clone()).start().wait().unwrap();
        let timeout = if is_ready { LONG } else { Duration::from_secs(4) };
        assert_eq!(node.settled(timeout).wait().is_ok(), is_ready, "{is_eligible}");
        leave(&node);
        crash(node);
    }
}
