//! Processes that replace each other at one address or under one name.

use std::sync::Arc;
use std::time::Duration;

use crate::steps::Steps;
use crate::support::{
    cluster, millis, name_of, plain, plain_or_encrypted, seconds, seeds_of_kinds, started, whole,
};
use crate::task_calls::{Call, one_machine, running};
use seafoam_proto::api::task::LockOptions;
use seafoam_proto::unstable::{RunStatus, name_wait};
use seafoam_proto::{Config, ErrorCode, Event, NodeStatus, Notice};
use seafoam_sim::Sending;
use seafoam_sim::World;

const TWIN: &str = "twin";
const HOUR_MILLIS: i64 = 3_600_000;

/// Starts one more node with this name. Its wall clock is `ahead` milliseconds ahead of the others.
fn start_named(world: &mut World, name: &str, seeds: &[usize], ahead: i64) -> usize {
    let node = world.start(&[]);
    world.set_wall(node, ahead);
    world.start_as(node, name, seeds);
    node
}

fn status(world: &World, by: usize, name: &str) -> Option<NodeStatus> {
    world.view(by, name).map(|node| node.status)
}

/// Runs the world and ends every process that gives up its name, at the time at which its driver
/// would do so: a newcomer after 0.25 s, others after 5 s. Returns those processes.
fn run_and_close(world: &mut World, span: Duration) -> Vec<usize> {
    let (end, mut closing, mut closed) = (world.now + span, Vec::new(), Vec::new());
    while world.now < end {
        world.run(millis(10));
        for (by, notice) in std::mem::take(&mut world.notices) {
            if let Notice::NameTaken { at_once, .. } = notice {
                closing.push((world.now + millis(if at_once { 250 } else { 5000 }), by));
            }
        }
        let now = world.now;
        for (_, node) in closing.extract_if(.., |(at, _)| *at <= now) {
            world.crash(node);
            closed.push(node);
        }
    }
    assert!(closing.is_empty(), "{closing:?} still close");
    closed
}

/// Returns true if every running node lists the name as ALIVE at this node's address.
fn belongs_to(world: &World, node: usize) -> bool {
    let address = name_of(node);
    world.running().all(|by| {
        let twin = world.view(by, TWIN);
        twin.is_some_and(|twin| *twin.address == address && twin.status == NodeStatus::Alive)
    })
}

/// Returns how many status events for the name the nodes other than `except` reported.
fn changes(world: &World, except: usize) -> usize {
    let is_one = |event: &Event| matches!(event, Event::Status { node, .. } if *node.name == *TWIN);
    world.seen.iter().filter(|seen| seen.by != except && is_one(&seen.event)).count()
}

/// The new process answers at the address, so a TCP probe does not show that the previous one is
/// gone.
#[test]
fn a_killed_process_is_declared_dead_although_a_new_one_has_its_address() {
    for seed in seeds_of_kinds(3, 0..60) {
        let others = 2 + (seed as usize % 3) * 4;
        let mut world = cluster(seed, others);
        let node = start_named(&mut world, "old", &[0], 0);
        world.run(seconds(5) + millis(seed * 37));
        world.start_as(node, "new", &[1]);
        let gone = |world: &World| {
            (0..others).all(|by| {
                status(world, by, "old") == Some(NodeStatus::Dead)
                    && status(world, by, "new") == Some(NodeStatus::Alive)
            })
        };
        world.wait_until(seconds(3), gone);
        world.run(seconds(20));
        assert!(gone(&world), "seed {seed}");
    }
}

#[test]
fn a_newcomer_closes_if_a_running_process_has_its_name() {
    for seed in seeds_of_kinds(12, 0..120) {
        let mut world = whole(seed, plain_or_encrypted(seed), 1 + seed as usize % 6);
        let first = start_named(&mut world, TWIN, &[0], 0);
        world.run(seconds(5));
        assert!(belongs_to(&world, first), "seed {seed}");
        world.seen.clear();
        // Neither the newcomer's clock nor a seed list with only the first process makes a
        // difference.
        let ahead = [0, HOUR_MILLIS, -HOUR_MILLIS][seed as usize % 3];
        let seeds = if seed % 4 < 2 { [0] } else { [first] };
        let second = start_named(&mut world, TWIN, &seeds, ahead);
        assert_eq!(run_and_close(&mut world, seconds(1)), [second], "seed {seed}");
        // A supervisor restarts the newcomer repeatedly.
        for _ in 0..5 {
            world.start_as(second, TWIN, &seeds);
            assert_eq!(run_and_close(&mut world, seconds(1)), [second], "seed {seed}");
        }
        assert_eq!(run_and_close(&mut world, seconds(10)), [], "seed {seed}");
        assert!(belongs_to(&world, first), "seed {seed}");
        assert_eq!(changes(&world, second), 0, "seed {seed}: other nodes reported changes");
    }
}

#[test]
fn the_members_do_not_notice_a_newcomer_that_changes_its_record_while_it_checks_its_name() {
    for seed in seeds_of_kinds(2, 0..8) {
        let mut world = whole(seed, plain_or_encrypted(seed), 3);
        let first = start_named(&mut world, TWIN, &[0], 0);
        world.run(seconds(5));
        world.seen.clear();
        let second = start_named(&mut world, TWIN, &[0], 0);
        for step in 0..200_u8 {
            world.command(second, |engine, now| engine.set_meta(now, &[step]));
            world.run(Duration::from_micros(250));
            assert_eq!(world.table(second).count(), 1, "seed {seed}");
        }
        assert_eq!(run_and_close(&mut world, seconds(2)), [second], "seed {seed}");
        assert!(belongs_to(&world, first) && changes(&world, second) == 0, "seed {seed}");
    }
}

#[test]
fn a_process_that_restarts_on_another_host_keeps_its_name() {
    let mut longest = [Duration::ZERO; 2];
    for seed in seeds_of_kinds(12, 0..120) {
        let mut world = whole(seed, plain_or_encrypted(seed), 5);
        let first = start_named(&mut world, TWIN, &[0], 0);
        world.run(seconds(5));
        // The process is killed or its host is lost. The other nodes still list it as ALIVE.
        let lost = seed % 4 < 2;
        if lost {
            world.vanish(first);
        } else {
            world.crash(first);
        }
        let ahead = [0, HOUR_MILLIS, -HOUR_MILLIS][seed as usize % 3];
        let second = start_named(&mut world, TWIN, &[1], ahead);
        let took = world.wait_until(seconds(2), |world| belongs_to(world, second));
        let most = &mut longest[usize::from(lost)];
        *most = took.max(*most);
        assert_eq!(run_and_close(&mut world, seconds(20)), [], "seed {seed}");
        assert!(belongs_to(&world, second), "seed {seed}");
    }
    println!("killed and lost: {longest:?}");
    assert!(longest[0] < millis(300) && longest[1] < millis(600), "{longest:?}");
}

#[test]
fn one_of_two_processes_that_start_together_with_one_name_stays() {
    for seed in seeds_of_kinds(12, 0..300) {
        let mut world = whole(seed, plain_or_encrypted(seed), 1 + seed as usize % 4);
        let there = world.nodes();
        let apart = [0, 100, 700, 3000, 20_000, 200_000, 1_000_000][seed as usize % 7];
        // Both processes join through the same seed, or through each other.
        let seeds = |other: usize| if seed % 3 == 0 { [0, 0] } else { [0, other] };
        let first = start_named(&mut world, TWIN, &seeds(there + 1), 0);
        world.run(Duration::from_micros(apart));
        let second = start_named(&mut world, TWIN, &seeds(first), 0);
        let closed = run_and_close(&mut world, seconds(30));
        assert_eq!(closed.len(), 1, "seed {seed}: {closed:?}");
        let stays = if closed == [first] { second } else { first };
        assert!(belongs_to(&world, stays), "seed {seed}");
    }
}

#[test]
fn a_lone_new_node_keeps_its_name_against_a_later_one_whichever_makes_the_contact() {
    for seed in 0..32 {
        let (is_waiting, first_contacts) = (seed & 2 != 0, seed & 4 != 0);
        let mut world = World::new(seed, plain_or_encrypted(seed).wait_for_name(is_waiting));
        let first = start_named(&mut world, TWIN, &[], 0);
        world.run(millis([10, 500, 1500, 2500][seed as usize / 8]));
        let second = start_named(&mut world, TWIN, &[], 0);
        let (from, to) = if first_contacts { (first, second) } else { (second, first) };
        world.contact(from, &[to]);
        let closed = run_and_close(&mut world, seconds(10));
        assert_eq!(closed, Vec::from_iter((!is_waiting).then_some(second)), "seed {seed}");
        assert!(!waits(&world, first) && (!is_waiting || waits(&world, second)), "seed {seed}");
    }
}

#[test]
fn workers_that_inherit_a_name_yield_to_its_holder_although_they_meet_each_other_first() {
    for seed in seeds_of_kinds(2, 0..16) {
        let mut world = World::new(seed, plain_or_encrypted(seed));
        let holder = start_named(&mut world, TWIN, &[], 0);
        world.run(seconds(5));
        let workers = [(); 12].map(|()| {
            world.run(millis(2));
            start_named(&mut world, TWIN, &[], 0)
        });
        for (position, worker) in workers.iter().enumerate() {
            world.contact(*worker, &workers[position + 1..]);
        }
        let mut closed = run_and_close(&mut world, seconds(1));
        world.contact(holder, &workers);
        closed.extend(run_and_close(&mut world, millis(500)));
        closed.sort_unstable();
        assert_eq!(closed, workers, "seed {seed}");
        assert_eq!(run_and_close(&mut world, seconds(20)), [0; 0], "seed {seed}");
    }
}

#[test]
fn a_node_begins_no_work_before_it_knows_that_its_name_is_free() {
    for (is_taken, search_ends) in [(false, true), (false, false), (true, true)] {
        let mut world = running(one_machine(), 1);
        if is_taken {
            start_named(&mut world, TWIN, &[0], 0);
            world.run(seconds(5));
        }
        let new = start_named(&mut world, TWIN, if is_taken { &[0] } else { &[] }, 0);
        world.command(new, |engine, _| engine.set_searching(true));
        let lock = Call::waiter(&mut world, new, "migrate", Some(seconds(30)));
        world.run(millis(300));
        assert_eq!(lock.status(&mut world), RunStatus::Waiting);
        world.command(new, |engine, _| engine.set_searching(!search_ends));
        world.run(if search_ends { millis(100) } else { seconds(3) });
        let expected = if is_taken { RunStatus::Waiting } else { RunStatus::Offered };
        assert_eq!(lock.status(&mut world), expected, "search ends: {search_ends}");
    }
}

/// The members find the new process by their pings to the old one.
#[test]
fn a_restarted_member_without_seeds_is_alive_with_its_metadata() {
    for seed in seeds_of_kinds(2, 0..20) {
        let mut world = whole(seed, plain_or_encrypted(seed), 4);
        world.configure(plain_or_encrypted(seed).meta("zone-a"));
        let node = start_named(&mut world, TWIN, &[0], 0);
        world.run(seconds(5) + millis(seed * 37));
        world.start_as(node, TWIN, &[]);
        world.run(seconds(5));
        let metadata = world.seen.iter().filter(|seen| seen.by != node).filter_map(|seen| {
            let Event::Status { node, status: NodeStatus::Alive, .. } = &seen.event else {
                return None;
            };
            (*node.name == *TWIN).then(|| node.meta())
        });
        assert_eq!(metadata.collect::<Vec<_>>(), [b"zone-a"; 8], "seed {seed}");
    }
}

#[test]
#[ignore = "long"]
fn after_a_partition_the_first_of_two_processes_with_one_name_stays() {
    for seed in 0..60 {
        let mut world = whole(seed, plain_or_encrypted(seed), 8);
        let first = start_named(&mut world, TWIN, &[0], 0);
        world.run(seconds(5));
        let (left, right) = ([0, 1, 2, 3, first], [4, 5, 6, 7, first + 1]);
        world.network.partition(&left, &right);
        world.run(seconds(if seed % 2 == 0 { 1 } else { 30 }));
        let second = start_named(&mut world, TWIN, &[4], 0);
        assert_eq!(run_and_close(&mut world, seconds(30)), [], "seed {seed}");
        world.network.heal();
        assert_eq!(run_and_close(&mut world, seconds(60)), [second], "seed {seed}");
        assert!(belongs_to(&world, first), "seed {seed}");
    }
}

const REPLICAS: [&str; 4] = ["a", "b", "c", "d"];

/// Starts a replica whose seeds have not responded yet, as the runtime does.
fn start_replica(world: &mut World, node: usize, seeds: &[usize]) {
    world.start_as(node, REPLICAS[node % REPLICAS.len()], seeds);
    world.command(node, |engine, now| engine.set_unreached_seeds(now, Some("untried".into())));
}

/// Starts the replicas together on the first four of eight hosts.
fn replicas(seed: u64, config: Config) -> World {
    let mut world = started(seed, config.wait_for_name(true), 8);
    (0..8).for_each(|node| world.crash(node));
    world.run(seconds(1));
    (0..4).for_each(|node| start_replica(&mut world, node, &[0, 1, 2, 3]));
    // Sooner than the second retry of the seeds.
    world.wait_until(millis(1400), |world| (0..4).all(|node| world.healthy(node) == 4));
    world.run(seconds(10));
    world.seen.clear();
    world
}

fn waits(world: &World, node: usize) -> bool {
    name_wait(world.engine(node).unwrap()).is_some()
}

#[test]
fn successors_that_meet_each_other_first_still_wait_for_their_names() {
    for seed in 0..12 {
        let mut world = replicas(seed, plain_or_encrypted(seed));
        let apart = [0, 0, 300, 4000][seed as usize / 3];
        for node in 4..8 {
            start_replica(&mut world, node, &[0, 1, 2, 3, 4, 5, 6, 7]);
            world.run(millis(apart));
        }
        assert_eq!(run_and_close(&mut world, seconds(12)), [], "seed {seed}");
        assert!((4..8).all(|node| waits(&world, node)), "seed {seed}");
        assert!(!world.seen.iter().any(|it| it.by < 4 && matches!(it.event, Event::Status { .. })));
        for node in 0..4 {
            world.leave_and_exit(node, seconds(5));
            assert_eq!(run_and_close(&mut world, seconds(2)), [], "seed {seed}");
        }
        assert!((4..8).all(|node| world.healthy(node) == 4), "seed {seed}");
    }
}

/// Starts a successor of `a` that meets only another new process, and later a running member.
fn successor_that_meets_the_cluster_late(seed: u64) -> World {
    let mut world = replicas(seed, plain_or_encrypted(seed));
    world.configure(plain_or_encrypted(seed));
    world.start_as(5, "other", &[]);
    world.configure(plain_or_encrypted(seed).wait_for_name(true));
    start_replica(&mut world, 4, &[5]);
    world.wait_until(seconds(3), |world| world.healthy(4) == 2 && world.healthy(5) == 2);
    world.run(seconds(seed % 5));
    world
}

#[test]
fn a_successor_that_has_met_another_new_process_still_waits_for_its_name() {
    for seed in seeds_of_kinds(6, 0..24) {
        let mut world = successor_that_meets_the_cluster_late(seed);
        let (from, to) = [(4, 0), (4, 1), (5, 0), (5, 1), (0, 4), (1, 5)][seed as usize % 6];
        world.contact(from, &[to]);
        assert_eq!(run_and_close(&mut world, seconds(15)), [], "seed {seed}");
        assert!(waits(&world, 4) && world.table(4).count() == 1, "seed {seed}");
        let is_at = |world: &World, node, members: [usize; 5]| {
            let address = |by| world.view(by, "a").map(|it| it.address.to_string());
            members.iter().all(|by| world.healthy(*by) == 5 && address(*by) == Some(name_of(node)))
        };
        assert!(is_at(&world, 0, [0, 1, 2, 3, 5]), "seed {seed}");
        world.leave_and_exit(0, seconds(5));
        assert_eq!(run_and_close(&mut world, seconds(3)), [], "seed {seed}");
        assert!(is_at(&world, 4, [1, 2, 3, 4, 5]), "seed {seed}");
    }
}

#[test]
fn a_successor_is_outside_until_it_has_the_table_of_the_cluster() {
    for seed in seeds_of_kinds(2, 0..4) {
        let mut world = replicas(seed, plain_or_encrypted(seed));
        start_replica(&mut world, 4, &[1]);
        world.run(seconds(2));
        world.crash(0);
        for _ in 0..20_000 {
            world.run(Duration::from_micros(50));
            assert!(waits(&world, 4) || world.healthy(4) == 4, "seed {seed}");
        }
        assert!(!waits(&world, 4), "seed {seed}");
    }
}

#[test]
fn a_sole_voter_keeps_its_name_once_it_has_won_a_claim_or_a_lock() {
    for (takes_lock, first_asks) in [(false, false), (false, true), (true, false), (true, true)] {
        let config = plain().lighthouses(vec![format!("{TWIN}={}", World::address(0))]);
        let mut world = World::new(1, config.wait_for_name(true));
        world.give_user_directories();
        let first = start_named(&mut world, TWIN, &[], 0);
        if takes_lock {
            let options = LockOptions::default();
            let id = world.call(first, |engine, now| engine.begin_lock(now, "lock", options));
            let grant = (0..200).find_map(|_| {
                world.run(millis(10));
                world.command(first, |engine, now| engine.start_run(now, id)).unwrap()
            });
            assert!(grant.is_some());
        } else {
            assert_eq!(world.claim(first, "claim", seconds(60), seconds(2)), Ok(true));
        }
        let second = start_named(&mut world, TWIN, &[], 0);
        let (from, to) = if first_asks { (first, second) } else { (second, first) };
        world.contact(from, &[to]);
        assert_eq!(run_and_close(&mut world, seconds(10)), []);
        assert_eq!((waits(&world, first), waits(&world, second)), (false, true), "{takes_lock}");
    }
}

#[test]
fn a_node_that_waits_for_its_name_is_no_cluster_for_another_newcomer() {
    for (first_seeds, second_seeds) in [(vec![0], vec![4]), (vec![0, 5], vec![])] {
        let mut world = replicas(1, plain());
        start_replica(&mut world, 4, &first_seeds);
        world.run(seconds(2));
        world.start_as(5, "b", &second_seeds);
        world.run(seconds(25));
        assert_eq!(world.table(5).count(), 1);
        world.contact(5, &[2]);
        assert_eq!(run_and_close(&mut world, seconds(6)), []);
        assert!(waits(&world, 5));
    }
}

#[test]
fn the_end_of_a_wait_for_the_name_causes_lagged_if_broadcasts_were_owed() {
    for (is_ready, wait, expected) in [(true, 1, true), (false, 1, false), (false, 8, true)] {
        let mut world = replicas(1, plain());
        start_replica(&mut world, 4, &[1]);
        world.run(millis(100));
        if is_ready {
            world.command(4, |engine, now| engine.become_ready(now, None, 0, seconds(1)));
        }
        world.run(seconds(wait));
        world.broadcast(0, "missed");
        world.leave_and_exit(0, seconds(5));
        world.run(seconds(60));
        assert_eq!(world.healthy(4), 4);
        let has_lagged = world.events_at(4).any(|it| matches!(it, Event::Lagged { .. }));
        assert_eq!(has_lagged, expected, "{is_ready} {wait}");
    }
}

#[test]
fn sends_fail_during_a_wait_for_the_name() {
    let mut world = replicas(1, plain());
    start_replica(&mut world, 4, &[1]);
    let group = world.call(4, |engine, now| engine.join_group(now, "orders", false));
    let send = |world: &mut World| {
        let payloads: [Arc<[u8]>; 1] = [b"order".as_slice().into()];
        let results = world.command(4, |engine, now| {
            [
                engine.broadcast(now, b"news").map(drop),
                engine.post_to_group(now, group, &payloads),
                engine.send_to_group(now, (group, None), &payloads, 1),
                engine.ask_group(now, (group, None), &payloads[0], (2, seconds(1))),
            ]
        });
        results.unwrap().map(|result| result.err().map(|error| error.code()))
    };
    world.run(seconds(1));
    assert_eq!(send(&mut world), [Some(ErrorCode::Conflict); 4]);
    world.leave_and_exit(0, seconds(5));
    world.wait_until(seconds(2), |world| world.healthy(4) == 4);
    assert_eq!(send(&mut world), [None; 4]);
}
