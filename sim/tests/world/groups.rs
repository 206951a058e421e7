//! Groups: ordered messages, requests, and members that come and go.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::{Config, GroupEvent, NodeStatus, Notice};
use seafoam_sim::Sending;
use seafoam_sim::{Delay, Random, World};

use crate::steps::Steps;
use crate::support::{joined, millis, name_of, node_named, seconds, seeds};

const LONG: Duration = seconds(20);

/// Starts nodes that know each other and are all in the group "chat". Returns the id of the group
/// on each node.
pub(crate) fn chat(seed: u64, count: usize) -> (World, Vec<u64>) {
    let mut world = joined(seed, Config::new(), count);
    let groups = (0..count).map(|node| join(&mut world, node)).collect();
    world.run(seconds(1));
    (world, groups)
}

pub(crate) fn join(world: &mut World, node: usize) -> u64 {
    world.call(node, |engine, now| engine.join_group(now, "chat", false))
}

fn members(world: &World, node: usize, group: u64) -> usize {
    world.engine(node).map_or(0, |engine| engine.group_members(world.now, group).len())
}

/// Returns the id of the first request that a node has received.
fn first_request(world: &World, node: usize) -> u64 {
    let id = world.seen_in_groups.iter().find_map(|seen| match seen.event {
        GroupEvent::Request { id, .. } if seen.by == node => Some(id),
        _ => None,
    });
    id.unwrap()
}

/// The messages that each node has received from each other one, in order.
fn received(world: &World) -> BTreeMap<(usize, String), Vec<Vec<u8>>> {
    let mut all = BTreeMap::<_, Vec<_>>::new();
    for seen in &world.seen_in_groups {
        if let GroupEvent::Message { sender, bytes } = &seen.event {
            all.entry((seen.by, sender.name.to_string())).or_default().push(bytes.to_vec());
        }
    }
    all
}

#[test]
fn members_of_a_group_find_each_other() {
    let (mut world, groups) = chat(1, 4);
    assert!((0..4).all(|node| members(&world, node, groups[node]) == 4));
    let outsider = world.start(&[0]);
    world.run(seconds(2));
    assert_eq!(members(&world, 0, groups[0]), 4);
    let group = join(&mut world, outsider);
    world.wait_until(LONG, |world| members(world, 0, groups[0]) == 5);
    world.leave_group(1, groups[1]);
    world.crash(2);
    world.wait_until(LONG, |world| members(world, 0, groups[0]) == 3);
    world.wait_until(LONG, |world| members(world, outsider, group) == 3);
    world.run(seconds(1)); // the event about a leave follows the member's last messages
    let changes = world.seen_in_groups.iter().filter(|seen| seen.by == 0).filter_map(|seen| {
        let GroupEvent::Member { node, joined } = &seen.event else { return None };
        Some((node.address.to_string(), *joined))
    });
    let changes: Vec<_> = changes.collect();
    for (node, joined) in [(1, true), (2, true), (3, true), (4, true), (1, false), (2, false)] {
        let change = (name_of(node), joined);
        assert_eq!(changes.iter().filter(|other| **other == change).count(), 1, "{change:?}");
    }
}

#[test]
fn messages_of_any_size_arrive_in_order() {
    let (mut world, groups) = chat(2, 4);
    world.network.stream_loss_permille = 50;
    let payload = |node: usize, number: usize| {
        let length = [3, 5000, 100, 300_000][number % 4];
        vec![(node * 60 + number) as u8; length]
    };
    for number in 0..20 {
        for (node, group) in groups.iter().enumerate() {
            let bytes: Arc<[u8]> = payload(node, number).into();
            let ticket = (node * 100 + number) as u64;
            world.call(node, |engine, now| {
                engine.send_to_group(now, (*group, None), &[bytes], ticket)
            });
        }
        world.run(millis(5));
    }
    world.wait_until(LONG, |world| world.notices.len() == 80);
    for (_, notice) in &world.notices {
        assert!(matches!(notice, Notice::GroupSent { confirmed, missing, .. }
            if confirmed.len() == 3 && missing.is_empty()));
    }
    let all = received(&world);
    for node in 0..4 {
        for from in (0..4).filter(|from| *from != node) {
            let expected: Vec<_> = (0..20).map(|number| payload(from, number)).collect();
            assert!(all[&(node, name_of(from))] == expected, "{from} to {node}");
        }
    }
}

/// Whatever happens to nodes and network, a receiver gets a sender's messages in order and once,
/// and has every message that the sender was told is delivered.
#[test]
fn no_fault_loses_a_confirmed_message_or_changes_the_order() {
    for seed in seeds(0..40) {
        let mut random = Random::new(seed);
        let (mut world, mut groups) = chat(seed, 5);
        world.network.loss_permille = random.below(100);
        world.network.stream_loss_permille = random.below(100);
        world.network.duplicate_permille = random.below(100);
        world.network.reorder_permille = random.below(100);
        let (mut runs, mut sent) = ([0_u64; 5], 0_u64);
        let mut confirmed = BTreeSet::new();
        for _ in 0..120 {
            let node = random.place(5);
            let other = random.place(5);
            match random.below(40) {
                0 => {
                    world.restart(node, &[(node + 1) % 5]);
                    runs[node] += 1;
                    groups[node] = join(&mut world, node);
                }
                1 => world.network.partition(&[node], &[other]),
                2 => world.pause(node, millis(random.below(15_000))),
                3..=6 => world.network.heal(),
                7 => {
                    world.leave_group(node, groups[node]);
                    runs[node] += 1;
                    groups[node] = join(&mut world, node);
                }
                _ => {
                    sent += 1;
                    let bytes: Arc<[u8]> =
                        format!("{node} {} {sent}", runs[node]).as_bytes().into();
                    let to = (groups[node], None);
                    let is_request = random.below(4) == 0;
                    world.command(node, |engine, now| match is_request {
                        true => engine.ask_group(now, to, &bytes, (sent, LONG)),
                        false => engine.send_to_group(now, to, &[bytes], sent),
                    });
                }
            }
            world.run(millis(random.below(1000)));
        }
        world.network.calm();
        world.wake_all();
        world.run(seconds(30));
        for (_, notice) in &world.notices {
            if let Notice::GroupSent { ticket, confirmed: nodes, .. } = notice {
                confirmed.extend(nodes.iter().map(|node| (node.address.to_string(), *ticket)));
            }
        }
        let mut last = BTreeMap::new();
        for seen in &world.seen_in_groups {
            let (GroupEvent::Message { bytes, .. } | GroupEvent::Request { bytes, .. }) =
                &seen.event
            else {
                continue;
            };
            let text = String::from_utf8(bytes.to_vec()).unwrap();
            let (from, number) = text.rsplit_once(' ').unwrap();
            let number: u64 = number.parse().unwrap();
            let before = last.insert((seen.by, from.to_owned()), number);
            assert!(before < Some(number), "seed {seed}: {number} after {before:?} from {from}");
            confirmed.remove(&(name_of(seen.by), number));
        }
        assert!(confirmed.is_empty(), "seed {seed}: confirmed, but not received: {confirmed:?}");
        assert!(sent > 50 && last.len() > 10, "seed {seed}: hardly anything was sent");
    }
}

#[test]
fn a_question_returns_an_answer_or_an_error_for_each_member() {
    let (mut world, groups) = chat(4, 6);
    let ask = |world: &mut World, ticket, timeout| {
        world.call(0, |engine, now| {
            engine.ask_group(now, (groups[0], None), &b"load?"[..].into(), (ticket, timeout))
        });
    };
    ask(&mut world, 1, LONG);
    world.run(millis(100));
    let requests: Vec<_> = world
        .seen_in_groups
        .iter()
        .filter_map(|seen| match &seen.event {
            GroupEvent::Request { id, bytes, .. } if **bytes == *b"load?" => Some((seen.by, *id)),
            _ => None,
        })
        .collect();
    assert_eq!(requests.len(), 5);
    let silent = requests[4].0;
    for (node, id) in requests.into_iter().take(4) {
        let answer = if node == 2 { Err("busy") } else { Ok(vec![node as u8].into()) };
        world.call(node, |engine, now| engine.reply(now, id, answer));
    }
    world.run(millis(100));
    world.crash(silent);
    let is_last = |notice: &Notice| matches!(notice, Notice::GroupAnswer { is_last: true, .. });
    world.wait_until(LONG / 4, |world| world.notices.iter().any(|(_, it)| is_last(it)));
    let answers = |world: &World, wanted| {
        let answers = world.notices.iter().filter_map(|(_, notice)| match notice {
            Notice::GroupAnswer {
                ticket,
                event: Some(GroupEvent::Answer { node, bytes, error }),
                ..
            } if *ticket == wanted => {
                let error = error.as_ref().map(|error| error.code().word());
                Some((node.address.to_string(), (bytes.to_vec(), error)))
            }
            _ => None,
        });
        answers.collect::<BTreeMap<_, _>>()
    };
    let answers_to_first = answers(&world, 1);
    assert_eq!(answers_to_first.len(), 5);
    for (address, (bytes, error)) in answers_to_first {
        let node = node_named(&address);
        match node {
            2 => assert_eq!(error, Some("not_available")),
            node if node == silent => assert_eq!(error, Some("timeout")),
            node => assert_eq!((bytes, error), (vec![node as u8], None)),
        }
    }
    ask(&mut world, 2, seconds(1));
    world.run(seconds(2));
    assert!(answers(&world, 2).values().all(|(_, error)| *error == Some("timeout")));
    assert_eq!(answers(&world, 2).len(), 4);
}

/// Whether the program leaves the cluster or only the group.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Leaves {
    Cluster,
    Group,
}

#[test]
fn a_reply_arrives_if_its_program_leaves_right_after_it() {
    // Of these, a datagram has room for the first one only.
    let lengths = [1, 5000, 3 << 20];
    for (leaves, length) in [Leaves::Cluster, Leaves::Group]
        .into_iter()
        .flat_map(|leaves| lengths.map(|length| (leaves, length)))
    {
        let (mut world, groups) = chat(8, 4);
        let reply: Arc<[u8]> = vec![7; length].into();
        for node in 1..4 {
            let to = Some(name_of(node));
            world.call(0, |engine, now| {
                let until = (node as u64, LONG);
                engine.ask_group(now, (groups[0], to.as_deref()), &b"load?"[..].into(), until)
            });
            // One request comes by datagram before there is a connection, the others by connection.
            world.run(millis(if node == 1 { 5 } else { 200 }));
            let id = first_request(&world, node);
            world.command(node, |engine, now| {
                engine.reply(now, id, Ok(Arc::clone(&reply))).unwrap();
                match leaves {
                    Leaves::Cluster => engine.shut_down(now, seafoam_proto::limits::GROUP_LEAVE),
                    Leaves::Group => engine.leave_group(now, groups[node]),
                }
            });
            if leaves == Leaves::Cluster {
                world.wait_until_left(node, seconds(2));
                world.crash(node);
            }
            world.run(seconds(2));
            assert_eq!(members(&world, 0, groups[0]), 4 - node);
        }
        let answers = world.notices.iter().filter(|(_, notice)| {
            matches!(notice, Notice::GroupAnswer {
                event: Some(GroupEvent::Answer { error: None, bytes, .. }), ..
            } if **bytes == *reply)
        });
        assert_eq!(answers.count(), 3, "{length} bytes, {leaves:?}");
    }
}

#[test]
fn a_member_that_does_not_read_delays_a_leave_by_a_second() {
    let (mut world, groups) = chat(8, 3);
    world.call(0, |engine, now| {
        engine.ask_group(now, (groups[0], None), &b"load?"[..].into(), (1, LONG))
    });
    world.run(millis(5));
    let id = first_request(&world, 1);
    world.vanish(0);
    world.command(1, |engine, now| {
        engine.reply(now, id, Ok(vec![7; 5000].into())).unwrap();
        engine.shut_down(now, seafoam_proto::limits::GROUP_LEAVE);
    });
    let is_left = |world: &World| world.status(1, 2) == Some(NodeStatus::Left);
    assert!(!world.run_until(millis(900), is_left));
    world.wait_until(seconds(2), is_left);
}

#[test]
fn a_call_ends_soon_if_its_receiver_has_left_before_the_message_came() {
    let (mut world, groups) = chat(9, 2);
    world.network.partition(&[0], &[1]);
    world.leave_group(1, groups[1]);
    let has_left = |world: &World| world.engine(1).unwrap().joined_group("chat").is_none();
    world.wait_until(seconds(3), has_left);
    world.network.heal();
    let payload = [vec![7; 5000].into()];
    world.call(0, |engine, now| engine.send_to_group(now, (groups[0], None), &payload, 1));
    let has_ended = |world: &World| {
        let is_end = |notice: &Notice| matches!(notice, Notice::GroupSent { missing, .. } if missing.len() == 1);
        world.notices.iter().any(|(_, notice)| is_end(notice))
    };
    world.wait_until(seconds(3), has_ended);
}

#[test]
fn a_member_whose_message_comes_before_its_record_does_not_count_as_gone() {
    let mut world = joined(11, Config::new(), 2);
    let groups = [join(&mut world, 0), join_when_cut_off(&mut world)];
    let payload = [b"first"[..].into()];
    world.network.heal();
    world.command(1, |engine, now| engine.post_to_group(now, groups[1], &payload));
    world.network.partition(&[0], &[1]);
    world.run(millis(500));
    assert_eq!(received(&world).len(), 1, "the datagram was on its way");
    assert_eq!(members(&world, 0, groups[0]), 2);
}

/// Lets node 1 learn of the group of node 0, and join it unnoticed.
fn join_when_cut_off(world: &mut World) -> u64 {
    world.run(seconds(1));
    world.network.partition(&[0], &[1]);
    let group = join(world, 1);
    world.run(millis(1));
    group
}

#[test]
fn the_first_connection_does_not_wait_for_the_ping_time() {
    let (mut world, groups) = chat(10, 2);
    let slow = millis(100);
    world.network.delay = Delay::Uniform(slow, slow * 2);
    world.run(LONG * 3);
    let payload = [b"short"[..].into()];
    world.command(0, |engine, now| engine.send_to_group(now, (groups[0], None), &payload, 1));
    world.run(millis(50));
    let sizes = world.engine(0).map(|engine| engine.sizes()).unwrap();
    let connections = sizes.into_iter().find(|size| size.name == "connections of groups").unwrap();
    assert_eq!(connections.now, 1, "only a connection reports that a program has no room");
}

/// A program whose state is a set of letters, in the group "cache".
fn serve_state(world: &mut World, states: &mut [BTreeSet<u8>], from: usize) -> usize {
    let events: Vec<_> = world.seen_in_groups[from..].to_vec();
    for seen in &events {
        let GroupEvent::State { id, wanted, bytes, .. } = &seen.event else { continue };
        states[seen.by].extend(bytes.iter());
        let state = if *wanted { states[seen.by].iter().copied().collect() } else { Vec::new() };
        world.command(seen.by, |engine, now| engine.reply(now, *id, Ok(state.into())));
    }
    from + events.len()
}

#[test]
fn newcomers_and_both_sides_of_a_cut_get_the_state_of_others() {
    let mut world = joined(6, Config::new(), 6);
    let mut states: Vec<BTreeSet<u8>> = vec![BTreeSet::new(); 6];
    states[0].insert(b'a');
    let mut read = 0;
    let mut run = |world: &mut World, states: &mut Vec<BTreeSet<u8>>, seconds: u64| {
        for _ in 0..seconds * 20 {
            world.run(millis(50));
            read = serve_state(world, states, read);
        }
    };
    for node in 0..6 {
        world.call(node, |engine, now| engine.join_group(now, "cache", true));
        run(&mut world, &mut states, 1);
        assert!(states[node].contains(&b'a'), "node {node} is not up to date");
    }
    let current = world.notices.iter().filter(|(_, it)| matches!(it, Notice::GroupCurrent { .. }));
    assert_eq!(current.count(), 6);
    world.network.partition(&[0, 1], &[2, 3, 4, 5]);
    run(&mut world, &mut states, 25);
    (0..2).for_each(|node| _ = states[node].insert(b'b'));
    (2..6).for_each(|node| _ = states[node].insert(b'c'));
    world.network.heal();
    run(&mut world, &mut states, 8);
    for state in &states {
        assert_eq!(*state, BTreeSet::from(*b"abc"));
    }
}

/// The keys on which each node works.
fn work(world: &World) -> BTreeMap<usize, BTreeSet<String>> {
    let mut all = BTreeMap::<_, BTreeSet<_>>::new();
    for seen in &world.seen_in_groups {
        if let GroupEvent::Work { added, removed, .. } = &seen.event {
            let keys = all.entry(seen.by).or_default();
            removed.iter().for_each(|key| assert!(keys.remove(&**key)));
            added.iter().for_each(|key| assert!(keys.insert(key.to_string())));
        }
    }
    all
}

#[test]
fn work_is_divided_among_the_live_members() {
    let (mut world, groups) = chat(7, 5);
    let keys: Vec<Arc<str>> = (0..1000).map(|number| format!("feed {number}").into()).collect();
    let share = |world: &mut World, node: usize, weight| {
        let keys = keys.clone();
        world.call(node, |engine, now| engine.share_work(now, groups[node], keys, weight));
    };
    (0..4).for_each(|node| share(&mut world, node, if node == 0 { 2 } else { 1 }));
    let is_complete = |world: &World, workers: usize| {
        let work = work(world);
        let all: BTreeSet<_> = work.values().flatten().collect();
        let sum: usize = work.values().map(BTreeSet::len).sum();
        all.len() == 1000
            && sum == 1000
            && work.values().filter(|it| !it.is_empty()).count() == workers
    };
    world.wait_until(seconds(2), |world| is_complete(world, 4));
    let first = work(&world);
    assert!((330..470).contains(&first[&0].len()), "{}", first[&0].len());
    let removes = |event: &GroupEvent| matches!(event, GroupEvent::Work { removed, .. } if !removed.is_empty());
    assert!(!world.seen_in_groups.iter().any(|seen| removes(&seen.event)));
    world.crash(3);
    let gone = first[&3].clone();
    let is_taken = |world: &World| {
        let work = work(world);
        gone.iter().all(|key| (0..3).any(|node| work[&node].contains(key)))
    };
    world.wait_until(seconds(3), is_taken);
    for node in 0..3 {
        assert!(first[&node].is_subset(&work(&world)[&node]), "only the keys of the dead one move");
    }
    share(&mut world, 4, 1);
    world.run(seconds(2));
    let last = work(&world);
    assert_eq!((0..3).map(|node| last[&node].len()).sum::<usize>() + last[&4].len(), 1000);
    world.call(4, |engine, now| engine.share_work(now, groups[4], Vec::new(), 1));
    world.run(seconds(2));
    assert!(work(&world)[&4].is_empty());
}

/// The program numbers its calls itself, so a request of the engine can have the same number.
#[test]
fn an_exchange_of_state_ends_no_call_of_the_program() {
    for place in 0..2 {
        let mut world = joined(9, Config::new(), 3);
        let groups =
            [0, 1, 2].map(|node| world.call(node, |it, now| it.join_group(now, "a", true)));
        let begun = |world: &World| {
            world.seen_in_groups.iter().find_map(|seen| match seen.event {
                GroupEvent::State { node: None, id, .. } => Some((seen.by, id)),
                _ => None,
            })
        };
        world.wait_until(LONG, |world| begun(world).is_some());
        let (node, id) = begun(&world).unwrap();
        // Only one of the two others takes part in the exchange. The other one gets no message.
        let other = (0..3).filter(|other| *other != node).nth(place).unwrap();
        world.network.partition(&[node], &[other]);
        let to = name_of(other);
        for ticket in 0..2000 {
            let message = [b"x"[..].into()];
            world.call(node, |engine, now| {
                engine.send_to_group(now, (groups[node], Some(&to)), &message, ticket)
            });
        }
        world.command(node, |engine, now| engine.reply(now, id, Ok(b"state"[..].into())));
        world.run(millis(300));
        let is_outcome = |notice: &Notice| matches!(notice, Notice::GroupSent { .. });
        assert!(!world.notices.iter().any(|(_, notice)| is_outcome(notice)));
    }
}

/// The request has come as a datagram, and the reply is too long for one.
#[test]
fn a_node_that_leaves_accepts_a_late_connection_for_its_reply() {
    for (stall, requests) in [(400, 1), (1200, 1), (3000, 1), (1200, 2), (3000, 2)] {
        for is_paused in [true, false] {
            let (mut world, groups) = chat(stall, 3);
            world.run(seconds(2));
            let (to, stall) = (name_of(1), millis(stall));
            for ticket in 0..requests {
                world.call(0, |engine, now| {
                    engine.ask_group(now, (groups[0], Some(&to)), &[1].into(), (ticket, LONG))
                });
                if ticket == 0 {
                    world.run(millis(3));
                    world.network.clog(0, 1, world.now + stall);
                }
            }
            if is_paused {
                world.pause(0, stall);
            }
            let id = first_request(&world, 1);
            world.command(1, |engine, now| {
                engine.reply(now, id, Ok([7; 5000].into())).unwrap();
                engine.shut_down(now, seafoam_proto::limits::GROUP_LEAVE);
            });
            world.wait_until_left(1, LONG);
            world.crash(1);
            world.run(seconds(2));
            let has_arrived = world.notices.iter().any(|(_, notice)| {
                matches!(
                    notice,
                    Notice::GroupAnswer { event: Some(GroupEvent::Answer { error: None, .. }), .. }
                )
            });
            assert!(has_arrived, "{stall:?}, {requests} requests, paused: {is_paused}");
        }
    }
}

#[test]
fn a_handler_can_send_to_another_group_while_its_node_leaves() {
    let (mut world, groups) = chat(12, 2);
    let parts =
        [0, 1].map(|node| world.call(node, |engine, now| engine.join_group(now, "parts", false)));
    world.run(seconds(1));
    let to = name_of(1);
    world.call(0, |engine, now| {
        engine.ask_group(now, (groups[0], Some(&to)), &[1].into(), (1, LONG))
    });
    world.run(millis(100));
    let id = first_request(&world, 1);
    world.command(1, |engine, _| engine.group_read(groups[1], 0));
    world.command(1, |engine, now| engine.shut_down(now, seafoam_proto::limits::GROUP_LEAVE));
    // A leave waits only for the responses of an application that reads its events.
    world.wait_until(seconds(1), |world| {
        let mut events = world.seen_in_groups.iter().filter(|seen| seen.by == 1);
        events
            .any(|seen| seen.group == groups[1] && matches!(seen.event, GroupEvent::Closed { .. }))
    });
    world.command(1, |engine, now| engine.group_read_to_end(now, groups[1]));
    for part in 0..3 {
        world.run(seconds(1));
        let (payload, ticket) = ([vec![part].into()], u64::from(part));
        world.call(1, |engine, now| engine.send_to_group(now, (parts[1], None), &payload, ticket));
    }
    world.call(1, |engine, now| engine.reply(now, id, Ok([7].into())));
    world.wait_until_left(1, seconds(2));
    assert_eq!(received(&world)[&(0, to)], [[0], [1], [2]]);
}
