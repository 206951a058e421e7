//! Encrypted clusters over real sockets: joins, broadcasts, key rotation, key files, and rejected
//! nodes.

use std::io::{Read, Write};
use std::net::{TcpStream, UdpSocket};
use std::time::{Duration, Instant};

use crate::net_support::{
    LONG, address, cluster_name, config, crash, events, eventually, ready, start, wait_for,
    wait_status, within,
};
use seafoam::{Cluster, Config, ErrorCode, Event, NodeStatus, generate_key};

fn key() -> String {
    generate_key().expect("the system has random bytes")
}

fn sealed(cluster: &str, keys: &[&str]) -> Config {
    config(cluster).keys(keys.join(","))
}

fn join_sealed(cluster: &str, keys: &[&str], seed: &Cluster) -> Cluster {
    start(sealed(cluster, keys).initial_hosts([address(seed).as_str()]))
}

#[test]
fn an_encrypted_cluster_joins_broadcasts_and_detects_a_crash() {
    let (name, key) = (cluster_name(), key());
    let first = start(sealed(&name, &[&key]));
    let second = join_sealed(&name, &[&key], &first);
    let third = join_sealed(&name, &[&key], &first);
    ready(&[&first, &second, &third], 3);
    let observed = events(&third);
    first.broadcast(b"tide").expect("it is sent");
    let is_tide =
        |event: &Event| matches!(event, Event::Broadcast { bytes, .. } if &**bytes == b"tide");
    wait_for(&observed, "the broadcast", is_tide);
    let gone = second.local_node().expect("it is open").name.to_string();
    crash(second);
    wait_status(&observed, &gone, NodeStatus::Dead);
    let stats = first.stats().expect("it is open");
    assert!(stats.sessions >= 1 && stats.keys == 1, "{stats:?}");
    assert_eq!(
        stats.dropped_forged + stats.dropped_sealed + stats.dropped_unsealed,
        0,
        "{stats:?}"
    );
}

#[test]
fn nodes_without_the_key_or_of_other_clusters_are_rejected_and_counted() {
    let name = cluster_name();
    let first = start(sealed(&name, &[&key()]));
    let wrong = join_sealed(&name, &[&key()], &first);
    eventually("a wrong key is counted", || {
        first.stats().is_ok_and(|stats| stats.dropped_sealed > 0)
    });
    let foreign = join_sealed(&cluster_name(), &[&key()], &first);
    eventually("a foreign cluster is counted", || {
        first.stats().is_ok_and(|stats| stats.dropped_foreign_cluster > 0)
    });
    let plain = start(config(&name).initial_hosts([address(&first).as_str()]));
    let _ = plain.ping_node(&address(&first)).wait();
    eventually("plain datagrams are counted", || {
        first.stats().is_ok_and(|stats| stats.dropped_unsealed > 0)
    });
    for cluster in [&first, &wrong, &foreign, &plain] {
        assert_eq!(cluster.healthy_nodes().map(|nodes| nodes.len()), Ok(1), "{cluster:?}");
    }
}

#[test]
fn unauthenticated_packets_are_never_answered() {
    let first = start(sealed(&cluster_name(), &[&key()]));
    let to = address(&first);
    let socket = UdpSocket::bind("127.0.0.1:0").expect("a socket");
    socket.set_read_timeout(Some(Duration::from_millis(300))).expect("a timeout");
    for length in [0_usize, 1, 2, 6, 7, 8, 30, 31, 40, 78, 100, 1200] {
        for first_byte in [0_u8, 1, 0x41, 0x81, 0xff] {
            let bytes: Vec<u8> =
                (0..length).map(|i| if i == 0 { first_byte } else { (i * 37) as u8 }).collect();
            socket.send_to(&bytes, &to).expect("it is sent");
        }
    }
    let answer = socket.recv_from(&mut [0; 2000]);
    assert!(answer.is_err(), "{answer:?}");
    eventually("all are counted", || {
        first.stats().is_ok_and(|stats| stats.datagrams_received >= 60)
    });
    // Over TCP, an invalid greeting closes the connection without an answer.
    let mut stream = TcpStream::connect(&to).expect("it listens");
    stream.set_read_timeout(Some(LONG)).expect("a timeout");
    stream.write_all(&[7; 39]).expect("it takes it");
    let mut answer = Vec::new();
    let _ = stream.read_to_end(&mut answer);
    assert_eq!(answer, b"");
}

#[test]
fn silent_connections_do_not_prevent_a_join() {
    within(Duration::from_secs(10), || {
        let (name, key) = (cluster_name(), key());
        let first = start(sealed(&name, &[&key]));
        let connect = |_| TcpStream::connect(address(&first)).ok();
        let _silent: Vec<_> = (0..64).filter_map(connect).collect();
        let begin = Instant::now();
        let second = join_sealed(&name, &[&key], &first);
        ready(&[&first, &second], 2);
        begin.elapsed()
    });
}

#[test]
fn a_key_rotation_waits_until_every_member_has_the_key() {
    let (name, old, new) = (cluster_name(), key(), key());
    let first = start(sealed(&name, &[&old]));
    let others = [join_sealed(&name, &[&old], &first), join_sealed(&name, &[&old], &first)];
    let all = [&first, &others[0], &others[1]];
    ready(&all, 3);
    let old_id = first.keyring().list().expect("it is open")[0].id.clone();
    let new_id = first.keyring().install(&new).expect("it is a key");
    others[0].keyring().install(&new).expect("it is a key");

    let error =
        first.keyring().rotate(&new_id, Duration::from_secs(1)).wait().expect_err("one lacks it");
    assert_eq!(error.code(), ErrorCode::Timeout);
    let lacking = others[1].local_node().expect("it is open").name.to_string();
    assert!(error.message().contains(&lacking) && !error.message().contains(&new), "{error}");
    assert_eq!(first.keyring().list().map(|keys| keys[0].id.clone()), Ok(old_id.clone()));
    let report = first.keyring().report(LONG).wait().expect("all answer");
    assert_eq!(report.len(), 3);
    for member in &report {
        let expected = if *member.name == *lacking { 1 } else { 2 };
        assert!(member.answered && member.keys.len() == expected, "{member:?}");
    }

    others[1].keyring().install(&new).expect("it is a key");
    let report = first.keyring().rotate(&new_id, LONG).wait().expect("all have it");
    assert!(
        report.iter().all(|member| member.keys == [new_id.clone(), old_id.clone()]),
        "{report:?}"
    );
    for cluster in all {
        cluster.keyring().retire(&old_id).expect("it does not seal");
        assert!(cluster.keyring().retire(&new_id).is_err(), "it seals");
        let shown = cluster.get("keys").expect("it is open");
        assert_eq!(shown, format!("key 1: 32 bytes, id {new_id}"));
    }
    let late = join_sealed(&name, &[&new], &first);
    ready(&[all[0], all[1], all[2], &late], 4);
}

#[test]
fn a_key_file_must_not_be_readable_by_others() {
    let path = std::env::temp_dir().join(format!("{}.keys", cluster_name()));
    let text = path.to_str().expect("a path in UTF-8").to_owned();
    let (one, two) = (key(), key());
    let write = |keys: &str| std::fs::write(&path, keys).expect("it is written");
    write(&format!("# present\n{one}\n"));
    let name = cluster_name();
    let with_file = || config(&name).keys_file(text.as_str());
    #[cfg(unix)]
    {
        use std::os::unix::fs::{MetadataExt, PermissionsExt};
        let mode = |mode| {
            std::fs::set_permissions(&path, std::fs::Permissions::from_mode(mode)).expect("a mode");
        };
        mode(0o644);
        let error = Cluster::start(with_file()).wait().expect_err("others may read it");
        assert!(error.message().contains("chmod 600"), "{error}");
        // The mode of a mounted secret, which is accepted only if the file belongs to root.
        mode(0o440);
        let of_root = std::fs::metadata(&path).expect("it is there").uid() == 0;
        assert_eq!(Cluster::start(with_file()).wait().is_ok(), of_root);
        mode(0o600);
    }
    let first = start(with_file());
    let second = join_sealed(&name, &[&one], &first);
    ready(&[&first, &second], 2);
    write(&format!("{two}\n{one}\n"));
    let keys = first.keyring().reload().expect("it holds keys");
    assert_eq!((keys.len(), keys[0].seals), (2, true));
    write(&format!("{two}\nsecret\n"));
    let error = first.keyring().reload().expect_err("no key");
    assert_eq!(error.code(), ErrorCode::BadKey);
    assert!(error.message().contains("key 2") && !error.message().contains("secret"), "{error}");
    assert_eq!(first.keyring().list(), Ok(keys), "nothing was changed");
    std::fs::remove_file(&path).expect("it was there");
    assert!(Cluster::start(with_file()).wait().is_err());
}

#[test]
fn settings_change_at_run_time_with_keys_from_either_source() {
    let path = std::env::temp_dir().join(format!("{}.keys", cluster_name()));
    std::fs::write(&path, key()).expect("it is written");
    #[cfg(unix)]
    std::fs::set_permissions(&path, std::os::unix::fs::PermissionsExt::from_mode(0o600))
        .expect("a mode");
    let with_file = config(&cluster_name()).keys_file(path.to_str().expect("a path in UTF-8"));
    for config in [with_file, sealed(&cluster_name(), &[&key()])] {
        let cluster = start(config);
        assert_eq!(cluster.set_tag("role", "api"), Ok(()));
        assert_eq!(cluster.set("heartbeat_millis", "250"), Ok(()));
        let settings = cluster.settings().expect("it is open");
        assert_eq!(
            (settings.heartbeat_millis, settings.tags.len(), settings.keys.0.len()),
            (250, 1, 1)
        );
    }
    std::fs::remove_file(&path).expect("it was there");
}

#[test]
fn listening_beyond_loopback_requires_a_key_or_insecure() {
    let beyond = |config: Config| config.listen_ip("0.0.0.0");
    let name = cluster_name();
    let error = Cluster::start(beyond(config(&name))).wait().expect_err("no key");
    assert_eq!(error.code(), ErrorCode::KeyRequired);
    assert!(error.message().contains("generate_key"), "{error}");
    assert!(Cluster::start(beyond(sealed(&name, &[&key()]))).wait().is_ok());
    let error = Cluster::start(sealed(&name, &["c2hvcnQ="])).wait().expect_err("5 bytes");
    assert_eq!(error.code(), ErrorCode::BadKey);
    assert!(
        error.message().contains("keys: key 1: a key has 32 bytes, and this one has 5"),
        "{error}"
    );
    let plain = start(config(&name));
    assert_eq!(plain.keyring().list(), Ok(Vec::new()));
    let error = plain.keyring().install(&key()).expect_err("plain");
    assert_eq!(error.code(), ErrorCode::BadKey);
}

#[test]
fn keys_and_settings_can_change_at_the_same_time() {
    let cluster = start(sealed(&cluster_name(), &[&key()]));
    let (done, ended) = std::sync::mpsc::channel();
    let (one, other) = (cluster.clone(), cluster.clone());
    let (added, sender) = (key(), done.clone());
    std::thread::spawn(move || {
        for _ in 0..2000 {
            let id = one.keyring().install(&added).expect("a new key");
            one.keyring().retire(&id).expect("it is not the first");
        }
        sender.send(()).expect("the test waits");
    });
    std::thread::spawn(move || {
        (0..2000).for_each(|_| other.set("leader_priority", "3").expect("it changes"));
        done.send(()).expect("the test waits");
    });
    for _ in 0..2 {
        ended.recv_timeout(LONG).expect("there is no deadlock");
    }
    crash(cluster);
}
