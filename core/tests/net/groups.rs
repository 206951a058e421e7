//! Groups over real connections, with and without encryption.

use std::time::Duration;

use seafoam::{Cluster, ErrorCode, Group, GroupEvent, GroupOptions, Pending, generate_key, limits};

use crate::net_support::{
    LONG, address, cluster_name, config, crash, eventually, free_ports, join, leave, ready, start,
    wait_for,
};

/// Starts nodes that are all in the group "chat".
fn chat(count: usize, is_sealed: bool) -> Vec<(Cluster, Group)> {
    let (name, key) = (cluster_name(), generate_key().unwrap());
    let config = || {
        let config = config(&name);
        if is_sealed { config.keys(key.as_str()) } else { config }
    };
    let first = start(config());
    let seed = first.get("advertise_address").unwrap();
    let others = (1..count).map(|_| start(config().initial_hosts([seed.as_str()])));
    let clusters: Vec<_> = std::iter::once(first).chain(others).collect();
    let join = |cluster: Cluster| {
        let group = cluster.group("chat").unwrap();
        (cluster, group)
    };
    let all: Vec<_> = clusters.into_iter().map(join).collect();
    for (_, group) in &all {
        group.ready(count, LONG).wait().unwrap();
    }
    all
}

fn next_message(group: &Group) -> Vec<u8> {
    let (event, _) =
        wait_for(group.events(), "message", |event| matches!(event, GroupEvent::Message { .. }));
    event.payload().unwrap().to_vec()
}

// Safety test: never retried.
#[test]
fn messages_of_any_size_arrive_once_and_in_order() {
    for is_sealed in [false, true] {
        let members = chat(3, is_sealed);
        let payload = |number: usize| vec![number as u8; [1, 70_000, 0, 3_000_000][number % 4]];
        let publish = |number| members[0].1.publish_within(&payload(number), LONG);
        let sent: Vec<_> = (0..40).map(publish).collect();
        for (_, group) in &members[1..] {
            for number in 0..40 {
                assert!(next_message(group) == payload(number), "message {number}");
            }
        }
        for receipt in sent {
            let receipt = receipt.wait().unwrap();
            assert_eq!((receipt.confirmed.len(), receipt.missing.len()), (2, 0));
        }
    }
}

/// Consecutive messages wait in the reader's queue without being decoded, and requests do not.
// Safety test: never retried.
#[test]
fn a_burst_of_messages_and_requests_keeps_its_order() {
    for is_sealed in [false, true] {
        let members = chat(2, is_sealed);
        let [(_, sender), (node, reader)] = &members[..] else { panic!("two members") };
        let name = node.local_node().unwrap().name.clone();
        let length =
            |number: usize| [0, 100, 1023, 1024, 3, 9000, 140_000][number.pow(2) % 211 % 7];
        let payload = |number: usize| vec![number as u8; length(number)];
        let is_request = |number: usize| number % 50 == 49;
        let mut requests = Vec::new();
        for number in 0..400 {
            if is_request(number) {
                requests.push(sender.request(&name, &payload(number), LONG));
            } else {
                sender.post(&payload(number)).unwrap();
            }
        }
        for number in 0..400 {
            let (event, _) = wait_for(reader.events(), "payload", |it| it.payload().is_some());
            assert_eq!(matches!(*event, GroupEvent::Request { .. }), is_request(number));
            assert!(event.payload() == Some(&payload(number)[..]), "number {number}");
        }
    }
}

/// Most of these messages reach the engine through the outbox, and the other calls directly.
// Safety test: never retried.
#[test]
fn published_bursts_keep_their_place_among_other_calls() {
    let members = chat(2, true);
    let [(first, sender), (second, reader)] = &members[..] else { panic!("two members") };
    let others = [first, second].map(|cluster| cluster.group("other").unwrap());
    others[0].ready(2, LONG).wait().unwrap();
    let payload =
        |number: u32| number.to_le_bytes().repeat(if number % 700 == 1 { 2000 } else { 1 });
    let mut sent = Vec::new();
    for number in 1..=5000 {
        if number % 450 == 0 {
            sender.post(&payload(number)).unwrap();
            drop(others[0].publish(&payload(number)));
        } else {
            sent.push((number, sender.publish(&payload(number))));
        }
    }
    assert_eq!(first.stats().unwrap().messages_sent, 5000 + 5000 / 450);
    sent.extend((5001..=5100).map(|number| (number, sender.publish(&payload(number)))));
    sender.leave();
    for number in 1..=5100 {
        assert!(next_message(reader) == payload(number), "message {number}");
        assert!(number % 450 != 0 || next_message(&others[1]) == payload(number));
    }
    for (number, receipt) in sent {
        let receipt = receipt.wait().unwrap();
        assert_eq!(receipt.label.parts().map(|(_, index)| index), Some(number));
        assert_eq!((receipt.confirmed.len(), receipt.missing.len()), (1, 0));
    }
}

// Safety test: never retried.
#[test]
fn each_call_of_a_burst_ends_if_the_cluster_closes() {
    let members = chat(2, false);
    let (cluster, sender) = &members[0];
    let sent = std::thread::scope(|scope| {
        let mut sent: Vec<_> = (0..100).map(|_| sender.publish(b"x")).collect();
        let closing = scope.spawn(|| cluster.close().wait().unwrap());
        while !closing.is_finished() && sent.len() < 50_000 {
            sent.push(sender.publish(b"x"));
        }
        sent
    });
    for call in sent {
        let outcome = call.wait_for(LONG).expect("the call has ended");
        assert!(outcome.err().is_none_or(|error| error.code() == ErrorCode::Closed));
    }
}

/// A program that never waits for its receipts must not fill the memory. The queue can reach twice its
/// limit, because calls that have returned early do not count.
#[test]
fn a_flood_of_short_messages_is_refused_at_the_limit() {
    let members = chat(2, false);
    let (sender, payload) = (&members[0].1, [7; limits::OUTBOX_MESSAGE_BYTES]);
    let count = 4 * (limits::GROUP_QUEUE_BYTES + limits::SUBSCRIPTION_BYTES) / payload.len();
    let sent: Vec<_> = (0..count).map(|_| sender.publish(&payload)).collect();
    for outcome in sent.into_iter().map(Pending::wait) {
        assert!(outcome.err().is_none_or(|error| error.code() == ErrorCode::Busy));
    }
    let queued = members[0].0.stats().unwrap().messages_sent as usize;
    assert!(queued < count * 2 / 3, "{queued} of {count}");
}

/// Calls do not wait for a program that reads nothing, unless they are told to. It loses nothing, and
/// other members are not affected.
#[test]
fn a_program_that_does_not_read_delays_no_other_member() {
    let members = chat(3, false);
    let [(_, sender), (node, slow), (_, quick)] = &members[..] else { panic!("three members") };
    // On a busy machine, the quick one can be missing as well.
    let name = node.local_node().unwrap().name.clone();
    let payload = vec![7; 1 << 20];
    let sent: Vec<_> = (0..12).map(|_| sender.publish(&payload)).collect();
    let patient = sender.publish_within(&payload, LONG);
    sender.post(&payload).unwrap();
    for _ in 0..14 {
        assert_eq!(next_message(quick).len(), payload.len());
    }
    let last = sent[11].wait_for(LONG).expect("the call does not wait for the program").unwrap();
    assert!(last.missing.iter().any(|missing| missing.name == name));
    let impatient = sender.publish_within(&payload, Duration::from_millis(1)).wait().unwrap();
    assert!(impatient.missing.iter().any(|missing| missing.name == name));
    assert_eq!(patient.wait_for(Duration::ZERO), None, "there is no room for it");
    for _ in 0..15 {
        assert_eq!(next_message(slow).len(), payload.len());
    }
    assert!(patient.wait().unwrap().is_complete());
}

#[test]
fn a_request_gets_an_answer_a_refusal_or_an_error() {
    let members = chat(3, true);
    let [(_, asker), (one, first), (_, second)] = &members[..] else { panic!("three members") };
    std::thread::scope(|scope| {
        scope.spawn(|| {
            let is_request = |event: &GroupEvent| matches!(event, GroupEvent::Request { .. });
            for _ in 0..2 {
                let (event, _) = wait_for(first.events(), "request", is_request);
                let GroupEvent::Request { id, bytes, .. } = &*event else { return };
                first.reply(*id, &[bytes, &b"!"[..]].concat()).unwrap();
            }
            let (event, _) = wait_for(second.events(), "request", is_request);
            let GroupEvent::Request { id, .. } = &*event else { return };
            second.refuse(*id, "no time").unwrap();
        });
        let name = one.local_node().unwrap().name.clone();
        let answer = asker.request(&name, b"hello", LONG).wait().unwrap();
        assert_eq!(*answer, *b"hello!");
        let answers = asker.ask(b"all", LONG).unwrap();
        let mut all = Vec::new();
        while let Some(event) = answers.next_timeout(LONG).unwrap() {
            match &*event {
                GroupEvent::Answer { bytes, error, .. } => {
                    all.push((bytes.to_vec(), error.as_ref().map(|error| error.code())));
                }
                _ => break,
            }
        }
        all.sort();
        assert_eq!(all, [(vec![], Some(ErrorCode::NotAvailable)), (b"all!".to_vec(), None)]);
    });
    let nobody = asker.request("nobody", b"", LONG).wait().map_err(|error| error.code());
    assert_eq!(nobody, Err(ErrorCode::UnknownNode));
    let name = asker.members().unwrap();
    let own = name.iter().find(|node| node.name != one.local_node().unwrap().name).unwrap();
    let silent = asker.request(&own.name, b"", Duration::from_millis(50)).wait();
    let silent = silent.map_err(|error| error.code());
    assert!(matches!(silent, Err(ErrorCode::Timeout | ErrorCode::UnknownNode)));
}

#[test]
fn a_reply_of_any_length_arrives_if_its_program_ends_right_after_it() {
    for (length, is_sealed) in
        [(5, false), (5000, false), (5000, true), (3 << 20, false), (3 << 20, true)]
    {
        let mut members = chat(2, is_sealed);
        let (leaver, group) = members.pop().unwrap();
        let name = leaver.local_node().unwrap().name.clone();
        let answer = members[0].1.request(&name, b"all", LONG);
        let is_request = |event: &GroupEvent| matches!(event, GroupEvent::Request { .. });
        let (event, _) = wait_for(group.events(), "request", is_request);
        let GroupEvent::Request { id, .. } = &*event else { panic!("a request") };
        group.reply(*id, &vec![7; length]).unwrap();
        leaver.leave(LONG).wait().unwrap();
        leaver.close().wait().unwrap();
        assert_eq!(answer.wait().unwrap().len(), length, "sealed: {is_sealed}");
    }
}

#[test]
fn a_lost_member_is_reported_and_takes_part_again_after_a_restart() {
    let mut members = chat(3, false);
    let (dead, group) = members.remove(2);
    let name = dead.local_node().unwrap().name.clone();
    let sender = &members[0].1;
    crash(dead);
    drop(group);
    let receipt = sender.publish(b"late").wait().unwrap();
    if let [missing] = &receipt.missing[..] {
        assert_eq!(missing.name, name);
    }
    eventually("the dead member is gone", || sender.members().unwrap().len() == 2);
    members[1].1.leave();
    wait_for(members[1].1.events(), "end", |event| matches!(event, GroupEvent::Closed { .. }));
    eventually("the program has left", || {
        members[1].1.publish(b"x").wait().is_err_and(|error| error.code() == ErrorCode::Closed)
    });
    eventually("the other one has left", || sender.members().unwrap().len() == 1);
    assert_eq!(sender.publish(b"alone").wait().unwrap().confirmed.len(), 0);
    let again = members[1].0.group("chat").unwrap();
    sender.ready(2, LONG).wait().unwrap();
    assert!(sender.publish(b"again").wait().unwrap().is_complete());
    assert_eq!(next_message(&again), b"again");
}

#[test]
fn an_invalid_group_name_is_refused() {
    let cluster = start(config(&cluster_name()));
    let refused = |name: &str| cluster.group(name).map(drop).map_err(|error| error.code());
    for name in ["", "two words", "ä", &"x".repeat(65)] {
        assert_eq!(refused(name), Err(ErrorCode::InvalidConfig), "{name:?}");
    }
    let _one = cluster.group("jobs").unwrap();
    assert_eq!(refused("jobs"), Err(ErrorCode::Conflict));
    let others = (1..1024).map(|number| cluster.group(&format!("{number:060}")).unwrap());
    let _others: Vec<_> = others.collect();
    assert_eq!(refused(&"d".repeat(60)), Err(ErrorCode::Busy));
    assert!(cluster.local_node().unwrap().tags.is_empty(), "groups are no tags");
}

#[test]
fn a_newcomer_has_the_state_of_the_group_when_it_is_ready() {
    let name = cluster_name();
    let state = vec![5; 10 << 20];
    let options = GroupOptions { shares_state: true };
    let serve = |group: &Group, own: &mut Vec<u8>| {
        while let Ok(Some(event)) = group.events().next_timeout(LONG) {
            match &*event {
                GroupEvent::State { id, wanted, bytes, .. } => {
                    if bytes.len() > own.len() {
                        *own = bytes.to_vec();
                    }
                    group.reply(*id, if *wanted { &own[..] } else { b"" }).unwrap();
                }
                GroupEvent::Closed { .. } => break,
                _ => {}
            }
        }
    };
    let first = start(config(&name));
    let [second, newcomer] = [(); 2].map(|()| join(&name, &first));
    let founders = [&first, &second].map(|node| node.group_with("cache", options).unwrap());
    let late = std::sync::OnceLock::new();
    std::thread::scope(|scope| {
        for founder in &founders {
            scope.spawn(|| serve(founder, &mut state.clone()));
        }
        // Until the group has a state, any member may begin with its own.
        for founder in &founders {
            founder.ready(2, LONG).wait().unwrap();
        }
        let late = late.get_or_init(|| newcomer.group_with("cache", options).unwrap());
        let merged = scope.spawn(|| {
            let mut merged = Vec::new();
            serve(late, &mut merged);
            merged
        });
        late.ready(3, LONG).wait().unwrap();
        late.leave();
        founders.iter().for_each(Group::leave);
        assert!(merged.join().unwrap() == state);
    });
}

// Safety test: never retried.
#[test]
fn work_is_shared_by_the_members() {
    let members = chat(2, false);
    let keys: Vec<_> = (0..100).map(|number| format!("feed {number}")).collect();
    let mut all = Vec::new();
    for (_, group) in &members {
        group.share(&keys, 1).unwrap();
    }
    for (_, group) in &members {
        let (event, _) =
            wait_for(group.events(), "work", |event| matches!(event, GroupEvent::Work { .. }));
        let GroupEvent::Work { added, removed, .. } = &*event else { return };
        assert!(removed.is_empty() && !added.is_empty());
        all.extend(added.iter().map(|key| key.to_string()));
    }
    all.sort();
    let mut keys = keys;
    keys.sort();
    assert_eq!(all, keys, "each key belongs to one member");
    let refused = members[0].1.share(["two\nlines"], 1).map_err(|error| error.code());
    assert_eq!(refused, Err(ErrorCode::InvalidConfig));
}

#[test]
fn a_settled_group_reaches_its_members_although_a_seed_refuses() {
    let members = chat(1, false);
    let name = members[0].0.get("cluster_name").unwrap();
    let seeds = [format!("127.0.0.1:{}", free_ports(1)[0]), address(&members[0].0)];
    for _ in 0..10 {
        let cluster = start(config(&name).initial_hosts(seeds.to_vec()));
        let group = cluster.group_for_sending("chat").unwrap();
        group.settled(LONG).wait().unwrap();
        assert!(!group.publish_within(b"first", LONG).wait().unwrap().confirmed.is_empty());
        assert_eq!(next_message(&members[0].1), b"first");
        leave(&cluster);
    }
}

#[test]
fn only_members_that_read_own_keys() {
    let members = chat(2, false);
    let name = members[0].0.get("cluster_name").unwrap();
    let (sender, outsider) = (join(&name, &members[0].0), join(&name, &members[0].0));
    let sending = sender.group_for_sending("chat").unwrap();
    ready(&[&members[0].0, &outsider], 4);
    for group in [&members[0].1, &sending] {
        group.ready(3, LONG).wait().unwrap();
    }
    let readers: Vec<_> =
        members.iter().map(|(it, _)| it.local_node().unwrap().name.clone()).collect();
    for key in (0..100_u8).map(|key| [key]) {
        let of_cluster = outsider.owners(&key, 4, &std::collections::BTreeMap::new()).unwrap();
        let expected =
            of_cluster.iter().find(|node| readers.contains(&node.name)).map(|node| &*node.name);
        for group in [&members[0].1, &sending] {
            assert_eq!(group.owner(&key).unwrap().as_ref().map(|node| &*node.name), expected);
        }
    }
}

#[test]
fn dropping_a_request_or_its_responses_frees_its_place() {
    let members = chat(2, false);
    let (group, hung) = (&members[0].1, members[1].0.local_node().unwrap());
    let request = || group.request(&hung.name, b"", Duration::MAX);
    let responses = group.ask(b"", Duration::MAX).unwrap();
    let mut waiting: Vec<_> = (1..limits::GROUP_REQUESTS).map(|_| request()).collect();
    assert_eq!(request().try_take().unwrap().unwrap_err().code(), ErrorCode::Busy);
    drop((responses, waiting.pop()));
    let later = [request(), request(), request()];
    assert_eq!(later.each_ref().map(|call| call.try_take().is_some()), [false, false, true]);
}

#[test]
fn ready_fails_when_the_application_leaves_the_group() {
    let members = chat(1, false);
    let group = &members[0].1;
    let waiting = group.ready(2, LONG);
    group.leave();
    assert_eq!(waiting.wait().unwrap_err().code(), ErrorCode::Closed);
    assert_eq!(group.settled(LONG).wait().unwrap_err().code(), ErrorCode::Closed);
}

#[test]
fn a_response_arrives_although_the_key_of_its_connection_is_retired() {
    let members = chat(2, true);
    let [(client, asker), (server, responder)] = &members[..] else { panic!("two members") };
    let response = asker.request(&server.local_node().unwrap().name, &[0; 5000], LONG);
    let (request, _) = wait_for(responder.events(), "request", |event| event.payload().is_some());
    let GroupEvent::Request { id, .. } = *request else { panic!("{request:?}") };
    let (old, key) = (client.keyring().list().unwrap().remove(0).id, generate_key().unwrap());
    let [new, _] = [client, server].map(|node| node.keyring().install(&key).unwrap());
    for node in [client, server] {
        node.keyring().use_key(&new).unwrap();
    }
    client.keyring().retire(&old).unwrap();
    responder.reply(id, &[7; 5000]).unwrap();
    assert_eq!(*response.wait().unwrap(), [7; 5000]);
}

#[test]
fn members_and_owners_have_their_ages() {
    let pair = crate::serve::Pair::new();
    pair.client.set_weight(0).unwrap();
    let group = &pair.client;
    eventually("members", || group.members().unwrap()[1].age_millis > 0);
    eventually("owner", || group.owner(b"key").unwrap().unwrap().age_millis > 0);
    eventually("owners", || group.owners(b"key", 1, false).unwrap()[0].age_millis > 0);
    assert_eq!(group.members().unwrap()[0].age_millis, 0, "this node");
}
