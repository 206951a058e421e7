//! A receiver gets `lagged` even if the sender cannot report the loss, and not after an orderly leave.

use std::collections::VecDeque;
use std::sync::Arc;

use crate::groups::{chat, join};
use crate::steps::Steps;
use crate::support::{millis, plain, seconds, seeds};
use seafoam_proto::{ErrorCode, EventKind, GroupEvent, NodeStatus, Notice};
use seafoam_sim::Sending;
use seafoam_sim::{Random, World};

fn post(world: &mut World, node: usize, group: u64, count: usize, length: usize) {
    let payloads = vec![Arc::from(vec![0; length]); count];
    world.call(node, |engine, now| engine.post_to_group(now, group, &payloads));
}

/// Returns the numbers of messages and of `lagged` events in the groups of a node.
fn received(world: &World, node: usize) -> (usize, usize) {
    let events = || world.seen_in_groups.iter().filter(|seen| seen.by == node);
    let messages = events().filter(|seen| matches!(seen.event, GroupEvent::Message { .. }));
    let lagged = events().filter(|seen| matches!(seen.event, GroupEvent::Lagged { .. }));
    (messages.count(), lagged.count())
}

/// Returns the numbers of broadcasts and of `lagged` events that a node has reported.
fn heard(world: &World, node: usize) -> (usize, usize) {
    let count = |kind| world.events_at(node).filter(|event| event.kind() == kind).count();
    (count(EventKind::Broadcast), count(EventKind::Lagged))
}

fn leave_and_exit(world: &mut World, node: usize) {
    world.leave_and_exit(node, seconds(15));
}

/// The first long silence can count as a cut in which a sender departed.
#[test]
fn members_that_lack_processor_time_do_not_keep_reporting_losses() {
    for seed in seeds(0..5) {
        let (mut world, groups) = chat(seed, 2);
        (0..2).for_each(|node| post(&mut world, node, groups[node], 1, 10));
        world.run(seconds(6));
        let (mut random, mut pauses) = (Random::new(seed), [world.now; 2]);
        for _ in 0..1200 {
            for (node, next) in pauses.iter_mut().enumerate() {
                if *next <= world.now {
                    let pause = random.span(millis(1500), millis(2500));
                    world.pause(node, pause);
                    *next = world.now + pause + millis(20);
                }
            }
            world.run(millis(100));
        }
        for node in 0..2 {
            let reports = (received(&world, node), heard(&world, node));
            assert!(matches!(reports, ((1, 0..=1), (0, 0))), "seed {seed}: {reports:?}");
        }
    }
}

#[test]
fn only_the_crash_of_a_sender_is_reported() {
    let (mut world, groups) = chat(1, 4);
    for sender in [1, 2] {
        post(&mut world, sender, groups[sender], 1, 5000);
    }
    world.broadcast(1, "news");
    leave_and_exit(&mut world, 1);
    world.crash(3);
    world.run(seconds(20));
    assert_eq!((received(&world, 0), heard(&world, 0)), ((2, 0), (1, 0)));
    world.broadcast(2, "news");
    world.run(seconds(1));
    world.crash(2);
    world.run(seconds(15));
    assert_eq!((received(&world, 0), heard(&world, 0)), ((2, 1), (2, 1)));
}

#[test]
fn a_sender_that_returns_from_a_short_cut_causes_no_report() {
    let cuts = [1500, 2000, 3000, 4000, 5000];
    for (cut_millis, since_crash) in cuts.into_iter().flat_map(|cut| [(cut, 20), (cut, 60)]) {
        let (mut world, groups) = chat(cut_millis, 7);
        leave_and_exit(&mut world, 5);
        world.crash(6);
        post(&mut world, 4, groups[4], 1, 10);
        world.run(seconds(since_crash));
        world.network.silence(4, true);
        post(&mut world, 4, groups[4], 1, 10);
        world.run(millis(cut_millis));
        world.network.silence(4, false);
        world.run(seconds(20));
        let reports: Vec<_> = (0..5).map(|node| received(&world, node)).collect();
        assert_eq!(reports, [(2, 0), (2, 0), (2, 0), (2, 0), (0, 0)], "{cut_millis} ms");
    }
}

#[test]
fn a_sender_that_does_not_return_is_reported() {
    for (end, within) in [(World::crash as fn(&mut World, usize), 2), (World::vanish, 9)] {
        let (mut world, groups) = chat(1, 5);
        post(&mut world, 4, groups[4], 1, 10);
        world.run(seconds(20));
        end(&mut world, 4);
        world.run(seconds(within));
        assert!((0..4).all(|node| received(&world, node) == (1, 1)), "within {within} s");
    }
}

#[test]
fn a_leave_waits_for_a_busy_reader_until_its_timeout() {
    for timeout in [30, 5] {
        let (mut world, groups) = chat(2, 2);
        world.leave_reading_to_caller();
        post(&mut world, 1, groups[1], 6, 1 << 20);
        world.leave_within(1, seconds(timeout));
        world.run(seconds(14));
        world.command(0, |engine, _| engine.group_read(groups[0], 4 << 20));
        world.run(seconds(2));
        assert!(world.has_left(1));
        let undelivered = world.engine(1).unwrap().undelivered();
        if timeout == 30 {
            assert_eq!((received(&world, 0), undelivered), ((6, 0), None));
        } else {
            assert_eq!(received(&world, 0), (4, 1));
            assert!(undelivered.unwrap().contains("messages: 2 for "), "{undelivered:?}");
        }
    }
}

#[test]
fn a_script_runs_while_a_member_is_cut_off() {
    for seed in seeds(0..5) {
        let (mut world, _) = chat(seed, 3);
        world.network.silence(2, true);
        world.wait_until(seconds(10), |world| world.healthy(0) == 2);
        let script = world.start(&[0]);
        let group = join(&mut world, script);
        world.run(millis(200));
        post(&mut world, script, group, 1, 8);
        world.broadcast(script, "news");
        leave_and_exit(&mut world, script);
        world.network.silence(2, false);
        world.run(seconds(10));
        assert!(matches!(received(&world, 2), (0, 1..=3)), "seed {seed}");
        assert_ne!(heard(&world, 2), (0, 0), "seed {seed}");
    }
}

#[test]
fn the_burst_of_a_script_during_a_short_cut_arrives_or_is_reported() {
    for (cut, count) in [(3, 20), (3, 300), (5, 300), (6, 300), (7, 1000)] {
        let (mut world, _) = chat(cut, 4);
        world.run(seconds(20));
        let healed = world.now + seconds(cut);
        world.network.silence(2, true);
        (0..count).for_each(|_| world.broadcast(3, "news"));
        world.leave(3);
        world.run_until(seconds(cut), |world| world.has_left(3));
        world.vanish(3);
        world.run(healed.since(world.now));
        world.network.silence(2, false);
        world.run(seconds(20));
        let (arrived, reports) = heard(&world, 2);
        assert!(arrived == count || reports > 0, "{arrived} of {count} after {cut} s");
        assert_eq!(heard(&world, 0), (count, 0));
    }
}

#[test]
fn a_late_meeting_is_reported_to_members_that_were_there() {
    let mut world = World::new(3, plain());
    let [sender, early] = [world.start(&[]), world.start(&[])];
    let group = join(&mut world, sender);
    join(&mut world, early);
    world.run(seconds(10));
    post(&mut world, sender, group, 1, 8);
    world.broadcast(sender, "news");
    world.run(seconds(1));
    let late = world.start(&[]);
    join(&mut world, late);
    world.run(seconds(12));
    world.contact(sender, &[early, late]);
    world.run(seconds(20));
    assert_eq!([sender, early, late].map(|node| received(&world, node).1), [0, 1, 0]);
    assert_eq!([sender, early, late].map(|node| heard(&world, node).1), [0, 1, 0]);
}

#[test]
fn a_cut_is_reported_although_the_other_side_was_replaced() {
    let (mut world, groups) = chat(1, 2);
    world.network.silence(0, true);
    post(&mut world, 1, groups[1], 1, 8);
    world.run(seconds(8));
    world.crash(1);
    world.network.silence(0, false);
    world.start(&[0]);
    world.run(seconds(10));
    assert_eq!(received(&world, 0), (0, 1));
}

#[test]
fn the_silence_after_an_exit_is_no_cut() {
    for seed in seeds(0..5) {
        let (mut world, _) = chat(seed, 2);
        world.crash(1);
        world.run(seconds(20));
        world.start(&[0]);
        world.run(seconds(10));
        assert_eq!(received(&world, 0), (0, 0), "seed {seed}");
    }
}

#[test]
fn a_late_join_is_reported_if_a_sender_has_exited_meanwhile() {
    let endings: [fn(&mut World, usize); 2] = [leave_and_exit, World::crash];
    for ending in endings {
        for (is_before_the_start, has_seeds) in [(false, true), (true, true), (false, false)] {
            let mut world = World::new(3, plain());
            let [seed, script] = [world.start(&[]), world.start(&[0])];
            let group = join(&mut world, script);
            let run_script = |world: &mut World| {
                world.run(seconds(7));
                post(world, script, group, 1, 8);
                ending(world, script);
                world.run(seconds(10));
            };
            if is_before_the_start {
                run_script(&mut world);
            }
            let node = world.start(&[]);
            join(&mut world, node);
            world.command(node, |engine, now| {
                engine.set_unreached_seeds(now, has_seeds.then(|| "silent".into()));
            });
            if !is_before_the_start {
                run_script(&mut world);
            }
            world.run(seconds(9));
            world.contact(node, &[seed]);
            world.run(millis(100));
            world.command(node, |engine, now| engine.set_unreached_seeds(now, None));
            world.run(seconds(2));
            assert_eq!(received(&world, node), (0, usize::from(!is_before_the_start)));
        }
    }
}

#[test]
fn a_sender_crashes_while_its_first_message_waits_for_tcp() {
    let (mut world, groups) = chat(1, 3);
    world.network.cut_tcp(1, 0);
    post(&mut world, 1, groups[1], 1, 5000);
    world.run(millis(10));
    world.crash(1);
    world.run(seconds(10));
    assert_eq!(received(&world, 0), (0, 1));
}

#[test]
fn a_leave_warns_of_messages_for_a_member_that_dies_meanwhile() {
    let (mut world, groups) = chat(1, 3);
    world.log = Some(VecDeque::new());
    world.vanish(0);
    post(&mut world, 1, groups[1], 2, 8);
    leave_and_exit(&mut world, 1);
    let log = world.log.unwrap();
    assert!(log.iter().any(|(.., text)| text.contains("with 2 undelivered messages")), "{log:?}");
}

#[test]
fn a_paused_member_does_not_make_a_leave_time_out() {
    for nodes in [2, 3] {
        let (mut world, groups) = chat(1, nodes);
        world.pause(0, seconds(20));
        post(&mut world, 1, groups[1], 1, 8);
        world.leave_within(1, seconds(5));
        world.wait_until_left(1, seconds(5));
    }
}

/// Starts a process that joins the group, and returns it when its calls of `ready` have returned.
fn start_ready(world: &mut World, seed: usize) -> (usize, u64) {
    let node = world.start(&[seed]);
    world.wait_until(seconds(1), |world| world.healthy(node) > 1);
    let group = join(world, node);
    world.notices.clear();
    for scope in [None, Some(group)] {
        world.command(node, |engine, now| engine.become_ready(now, scope, 0, seconds(30)));
    }
    world.wait_until(seconds(1), |world| world.notices.len() == 2);
    (node, group)
}

#[test]
fn five_hundred_newcomers_get_everything_after_ready_and_no_lagged() {
    for seed in seeds(0..50) {
        let (mut world, groups) = chat(seed, 6);
        let mut members = VecDeque::from_iter(groups.into_iter().enumerate());
        let send = |world: &mut World, &(node, group): &(usize, u64)| {
            post(world, node, group, 1, 8);
            world.broadcast(node, "news");
        };
        for _ in 0..10 {
            let (node, group) = start_ready(&mut world, members[5].0);
            members.iter().for_each(|member| send(&mut world, member));
            leave_and_exit(&mut world, members.pop_front().unwrap().0);
            world.run(seconds(1));
            assert_eq!(
                (received(&world, node), heard(&world, node)),
                ((6, 0), (6, 0)),
                "seed {seed}"
            );
            members.push_back((node, group));
        }
        world.run(seconds(20));
        assert!(
            (0..16).all(|node| received(&world, node).1 + heard(&world, node).1 == 0),
            "seed {seed}"
        );
    }
}

#[test]
fn a_member_that_is_silent_during_ready_causes_lagged_if_it_may_have_sent() {
    for (sends, crashes) in [(false, false), (true, false), (true, true)] {
        let (mut world, groups) = chat(1, 3);
        world.block(2, millis(1200));
        let (node, _) = start_ready(&mut world, 0);
        if sends {
            post(&mut world, 2, groups[2], 1, 8);
        }
        if crashes {
            world.crash(2);
        }
        world.run(seconds(10));
        assert_eq!(received(&world, node), (0, usize::from(sends)), "crashes: {crashes}");
    }
}

#[test]
fn a_sender_that_is_found_just_after_ready_causes_lagged() {
    let (mut world, _) = chat(1, 2);
    let stranger = world.start(&[]);
    let group = join(&mut world, stranger);
    let (node, _) = start_ready(&mut world, 0);
    post(&mut world, stranger, group, 1, 8);
    world.broadcast(stranger, "news");
    world.contact(stranger, &[0]);
    world.run(seconds(10));
    assert_eq!((received(&world, node), heard(&world, node)), ((0, 1), (0, 1)));
}

#[test]
fn a_member_whose_message_overtakes_its_tag_learns_what_it_has_missed() {
    for seed in seeds(0..10) {
        let mut world = crate::support::cluster(seed, 2);
        let first = join(&mut world, 0);
        world.run(seconds(1));
        world.network.cut_one_way(1, 0);
        let second = join(&mut world, 1);
        world.command(1, |engine, now| engine.become_ready(now, Some(second), 0, millis(0)));
        world.run(millis(1));
        post(&mut world, 0, first, 1, 8);
        world.network.heal();
        post(&mut world, 1, second, 1, 8);
        world.run(seconds(3));
        assert_eq!(received(&world, 1), (0, 1), "seed {seed}");
    }
}

/// The members have replaced it, and would drop its messages without a report.
#[test]
fn a_process_that_has_lost_its_name_sends_no_message() {
    let mut world = World::new(1, plain());
    let groups = [(); 2].map(|()| {
        let node = world.start(&[]);
        world.start_as(node, "twin", &[]);
        join(&mut world, node)
    });
    world.run(seconds(20));
    world.contact(0, &[1]);
    let loser = |world: &World| {
        let is_loss = |notice: &Notice| matches!(notice, Notice::NameTaken { at_once: false, .. });
        world.notices.iter().find(|(_, notice)| is_loss(notice)).map(|(node, _)| *node)
    };
    world.wait_until(seconds(20), |world| loser(world).is_some());
    let node = loser(&world).unwrap();
    let posted =
        world.command(node, |engine, now| engine.post_to_group(now, groups[node], &[[0].into()]));
    assert_eq!(posted.unwrap().unwrap_err().code(), ErrorCode::Closed);
}

/// The member learns of the restart late, and then states its last departure to a node that has started since the leave.
#[test]
fn a_restart_after_a_leave_is_not_a_second_departure() {
    let (mut world, _) = chat(1, 1);
    let start = |world: &mut World, name: &str, seeds: &[usize]| {
        let node = world.start(&[]);
        world.start_as(node, name, seeds);
        join(world, node);
        world.run(seconds(10));
        node
    };
    let old = start(&mut world, "restarted", &[0]);
    leave_and_exit(&mut world, old);
    world.run(seconds(1));
    let newcomers = ["restarted", "other"].map(|name| start(&mut world, name, &[]));
    let status = |world: &World| world.view(0, "restarted").map(|node| node.status);
    assert_eq!(status(&world), Some(NodeStatus::Left));
    for node in newcomers {
        world.contact(node, &[0]);
        world.run(seconds(10));
    }
    assert_eq!(status(&world), Some(NodeStatus::Alive));
    assert_eq!(newcomers.map(|node| received(&world, node)), [(0, 0); 2]);
}
