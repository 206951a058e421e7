//! Messages that are too long for a datagram, and the connections that carry them.

use crate::net_support::{LONG, address, cluster_name, config, crash, events, ready, start};
use seafoam::{Cluster, Config, Event, Events, generate_key};

const LONG_PAYLOAD: usize = 20_000;

fn pair(config: impl Fn() -> Config) -> (Cluster, Cluster) {
    let first = start(config());
    let second = start(config().initial_hosts([address(&first).as_str()]));
    ready(&[&first, &second], 2);
    (first, second)
}

/// Sends a long message and waits until the other program has received it.
fn send_and_read(from: &Cluster, to: &str, inbox: &Events, number: u8) {
    from.send(to, &vec![number; LONG_PAYLOAD]).wait().expect("it is acknowledged");
    loop {
        let event = inbox.next_timeout(LONG).expect("it is open").expect("the message comes");
        if let Event::Message { bytes, .. } = &*event {
            assert_eq!((bytes.len(), bytes[0]), (LONG_PAYLOAD, number));
            return;
        }
    }
}

fn accepted(cluster: &Cluster) -> u64 {
    cluster.stats().expect("it is open").streams_accepted
}

#[test]
fn frequent_long_messages_share_a_connection() {
    let key = generate_key().expect("the system has random bytes");
    for keys in ["", &key] {
        let name = cluster_name();
        let (first, second) = pair(|| config(&name).keys(keys));
        let (inbox, to) = (events(&second), address(&second));
        let before = accepted(&second);
        for number in 0..100 {
            send_and_read(&first, &to, &inbox, number);
        }
        // A paused process may need a new connection now and then, and members also exchange their
        // tables.
        let new = accepted(&second) - before;
        assert!(new < 20, "{new} connections for 100 messages");
        crash(first);
        crash(second);
    }
}

#[test]
fn retiring_a_key_ends_the_connections_that_use_it() {
    let (name, old) = (cluster_name(), generate_key().expect("the system has random bytes"));
    let new = generate_key().expect("the system has random bytes");
    let (first, second) = pair(|| config(&name).keys(old.as_str()));
    let (inbox, to) = (events(&second), address(&second));
    send_and_read(&first, &to, &inbox, 1);
    let old_id = first.keyring().list().expect("it is open")[0].id.clone();
    let both = [&first, &second];
    let ids: Vec<_> =
        both.iter().map(|node| node.keyring().install(&new).expect("a key")).collect();
    first.keyring().rotate(&ids[0], LONG).wait().expect("both have it");
    both.iter().for_each(|node| node.keyring().retire(&old_id).expect("it does not seal"));
    let before = accepted(&second);
    send_and_read(&first, &to, &inbox, 2);
    assert!(accepted(&second) > before, "the old connection carried another message");
    crash(first);
    crash(second);
}
