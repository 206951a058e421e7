//! Detection times when several members die at once, and on both sides of a partition.

use std::time::Duration;

use crate::steps::Steps;
use crate::support::{
    deaths, in_some_phase, millis, plain, seconds, seeds_of_kinds, split, status_events, whole,
};
use seafoam_proto::{Event, NodeStatus, TcpProbeResult};
use seafoam_sim::{Delay, World};

/// Returns true if all members of `by` have reported all members of `of` as DEAD.
fn all_dead(world: &World, of: &[usize], by: &[usize]) -> bool {
    by.iter().all(|by| of.iter().all(|of| world.status(*of, *by) == Some(NodeStatus::Dead)))
}

/// Prints the median and the maximum, which docs/internals/measurements.md states.
#[allow(clippy::print_stdout)] // shown with --nocapture
fn print(what: &str, mut times: Vec<Duration>) {
    times.sort();
    let [median, most] = [times.len() / 2, times.len() - 1].map(|place| times[place].as_secs_f64());
    println!("{what}: median {median:.1} s, most {most:.1} s");
}

#[test]
#[ignore = "long"]
fn any_number_of_killed_processes_is_declared_dead_within_three_seconds() {
    for (count, killed) in
        [(3, 2), (4, 2), (4, 3), (6, 3), (6, 5), (10, 5), (10, 9), (50, 25), (50, 49)]
    {
        let times = (0..20).map(|seed| {
            let mut world = in_some_phase(seed, count);
            let (left, gone) = split(count, count - killed);
            gone.iter().for_each(|node| world.crash(*node));
            world.wait_until(seconds(3), |world| all_dead(world, &gone, &left))
        });
        print(&format!("{killed} of {count} killed"), times.collect());
    }
}

/// An isolated host cannot distinguish its own failure from the failure of all others, so it waits
/// longer.
#[test]
#[ignore = "long"]
fn both_sides_of_a_partition_report_the_other_within_the_documented_times() {
    for (count, most, alone) in [(2, 2, 2), (3, 3, 17), (5, 3, 27), (10, 3, 37), (20, 3, 50)] {
        let (mut majority, mut minority) = (Vec::new(), Vec::new());
        for seed in 0..20 {
            let mut world = in_some_phase(seed, count);
            let (others, cut) = split(count, count - 1);
            world.network.partition(&cut, &others);
            let took = world.wait_until(seconds(most), |world| all_dead(world, &cut, &others));
            majority.push(took);
            let rest = seconds(alone) - took;
            let rest = world.wait_until(rest, |world| all_dead(world, &others, &cut));
            minority.push(if rest.is_zero() { took } else { took + rest });
        }
        print(&format!("1 of {count} cut off, seen by the others"), majority);
        print(&format!("1 of {count} cut off, the others seen by it"), minority);
    }
}

/// A node that receives nothing waits for at least ten seconds before it reports the others.
#[test]
fn a_briefly_isolated_node_declares_nobody_dead() {
    for (count, cut) in [(3, 10), (5, 20)] {
        for seed in seeds_of_kinds(2, 0..10) {
            let mut world = in_some_phase(seed, count);
            world.network.silence(0, true);
            world.run(seconds(cut));
            world.network.silence(0, false);
            world.run(seconds(30));
            for other in 1..count {
                let reported = status_events(&world, other, NodeStatus::Dead);
                assert!(!reported.contains(&0), "seed {seed}, {count} nodes, {other} DEAD");
            }
        }
    }
}

/// An answer to a repeated ping, and failures of the last outage, must not make later probes slower.
#[test]
fn a_repeatedly_isolated_host_is_detected_equally_fast_each_time() {
    let slow = || plain().heartbeat_millis(1000).min_ping_time_millis(500);
    for (count, lasts, pause) in [(3, 8000, 1000), (3, 15_000, 900), (10, 8000, 1000)] {
        let mut times = Vec::new();
        for seed in 0..10 {
            let mut world = whole(seed, slow(), count);
            world.run(Duration::from_micros(seed * 137_123));
            let (others, cut) = split(count, count - 1);
            for _ in 0..8 {
                world.network.partition(&cut, &others);
                times.push(world.wait_until(seconds(5), |world| all_dead(world, &cut, &others)));
                world.run(millis(lasts));
                world.network.heal();
                world.run(millis(pause));
            }
        }
        print(&format!("1 of {count} cut off eight times"), times);
    }
}

/// A service mesh accepts every TCP connection, even if the process or its host is gone.
#[test]
#[ignore = "long"]
fn with_sidecars_killed_processes_are_declared_dead_and_paused_ones_are_not() {
    for count in [3, 5, 30] {
        let (mut killed, mut vanished) = (Vec::new(), Vec::new());
        for seed in 0..20 {
            let begin = || {
                let mut world = in_some_phase(seed, count);
                world.has_sidecars = true;
                world
            };
            let (others, last) = split(count, count - 1);
            let mut world = begin();
            world.crash(count - 1);
            let dead = |world: &World| all_dead(world, &last, &others);
            killed.push(world.wait_until(seconds(3), dead));
            let mut world = begin();
            world.vanish(count - 1);
            vanished.push(world.wait_until(seconds(14), dead));
            let mut world = begin();
            world.pause(count - 1, seconds(8));
            world.run(seconds(20));
            assert_eq!(deaths(&world), 0, "seed {seed}, {count} nodes");
        }
        print(&format!("1 of {count} killed behind sidecars"), killed);
        print(&format!("1 of {count} vanished behind sidecars"), vanished);
    }
}

#[test]
#[ignore = "long"]
fn a_member_that_neither_udp_nor_a_tunnel_reaches_is_logged_once() {
    for count in [2, 3, 10] {
        for seed in 0..5 {
            let mut world = in_some_phase(seed, count);
            world.watch();
            world.network.drops_tunnels = true;
            world.network.close_udp(1, true);
            world.run(seconds(120));
            let seen = world.take_warnings("UDP between");
            let by_first: Vec<_> = seen
                .iter()
                .filter(|(by, line)| *by == 0 && line.contains("10.0.0.1:7000 answers"))
                .collect();
            assert_eq!(by_first.len(), 1, "seed {seed}, {count} nodes: {seen:?}");
            world.network.close_udp(1, false);
            world.wait_until_whole(seconds(60));
            world.run(seconds(20));
            world.take_warnings("");
            // After a recovery, the next failure is logged again. Chance decides with which members the
            // node exchanges its table.
            world.network.close_udp(1, true);
            world.run(seconds(120));
            let again = world.take_warnings("10.0.0.1:7000 answers");
            let had_logged = |node: usize| seen.iter().any(|(by, _)| *by == node);
            assert!(again.iter().any(|(by, _)| had_logged(*by)), "seed {seed}, {count} nodes");
        }
    }
}

#[test]
#[ignore = "long"]
fn pauses_deaths_and_partitions_cause_no_udp_warning() {
    for seed in 0..20 {
        let mut world = in_some_phase(seed, 10);
        world.watch();
        world.pause(1, seconds(15));
        world.crash(2);
        world.run(seconds(30));
        world.restart(2, &[0]);
        world.isolate(3);
        world.run(seconds(30));
        world.network.heal();
        world.run(seconds(30));
        world.network.loss_permille = 200;
        world.network.spoil(5, 800, 0);
        world.run(seconds(60));
        assert_eq!(world.take_warnings("UDP between"), [], "seed {seed}");
    }
}

/// All TCP probes of one node get forged refusals while another process is paused.
#[test]
fn a_paused_process_is_not_declared_dead_because_of_forged_refusals() {
    for seed in seeds_of_kinds(2, 0..20) {
        let mut world = in_some_phase(seed, 3);
        world.pause(1, millis(1100));
        for _ in 0..1100 {
            world.run(millis(1));
            world.command(0, |engine, now| {
                (0..200)
                    .for_each(|token| engine.handle_tcp_probe(now, token, TcpProbeResult::Refused));
            });
        }
        world.run(seconds(10));
        assert_eq!(deaths(&world), 0, "seed {seed}");
    }
}

/// The answer of a paused process arrives when it resumes. This time is no ping time, so it must
/// not delay later probes.
#[test]
fn a_process_that_was_paused_is_declared_dead_as_fast_as_others() {
    for (count, pause, after) in [
        (5, 300, 3000),
        (5, 1000, 3000),
        (5, 3000, 3000),
        (5, 5000, 3000),
        (5, 3000, 10_000),
        (20, 5000, 3000),
    ] {
        let times = (0..20).map(|seed| {
            let mut world = in_some_phase(seed, count);
            let (others, gone) = split(count, count - 1);
            world.pause(count - 1, millis(pause));
            world.run(millis(pause + after));
            world.crash(count - 1);
            world.wait_until(millis(1400), |world| all_dead(world, &gone, &others))
        });
        print(
            &format!("1 of {count} killed {after} ms after a pause of {pause} ms"),
            times.collect(),
        );
    }
}

/// Lets each of `nodes` run for 20 ms in each `period`, in turns, until `done` holds or `most` has passed.
fn starve(
    world: &mut World,
    nodes: &[usize],
    (period, most): (u64, Duration),
    done: impl Fn(&World) -> bool,
) -> Duration {
    let since = world.now;
    while !done(world) && world.now.since(since) < most {
        for node in nodes {
            world.pause(*node, millis(period - 20));
            world.run(millis(period) / nodes.len() as u32);
        }
    }
    world.now.since(since)
}

#[test]
fn nodes_that_all_lack_processor_time_report_a_death_and_no_other() {
    for (count, period) in [(2, 300), (3, 500), (5, 200), (5, 300), (5, 1000), (12, 500)] {
        for is_silent in [false, true] {
            let times = (0..3).map(|seed| {
                let mut world = in_some_phase(seed, count);
                let (others, gone) = split(count, count - 1);
                starve(&mut world, &others, (period, seconds(60)), |_| false);
                assert_eq!(deaths(&world), 0, "{world:?}");
                if is_silent {
                    world.vanish(count - 1);
                } else {
                    world.crash(count - 1);
                }
                let is_known = |world: &World| all_dead(world, &gone, &others);
                let time = starve(&mut world, &others, (period, seconds(60)), is_known);
                assert!(is_known(&world), "{world:?}: period {period}, silent: {is_silent}");
                assert_eq!(deaths(&world), others.len(), "{world:?}");
                time
            });
            print(&format!("1 of {count}, period {period}, silent: {is_silent}"), times.collect());
        }
    }
}

#[test]
fn regularly_paused_nodes_report_a_crash_and_their_overload() {
    for seed in seeds_of_kinds(2, 0..5) {
        let mut world = in_some_phase(seed, 5);
        let (others, gone) = split(5, 4);
        for round in 0..12 {
            if round == 9 {
                world.crash(4);
            }
            for node in &others {
                world.pause(*node, millis(2500));
                world.run(millis(3500 / 4));
            }
        }
        assert!(all_dead(&world, &gone, &others), "{world:?}");
        assert_eq!(deaths(&world), others.len(), "{world:?}");
        let is_overloaded =
            |world: &mut World| world.command(0, |engine, now| engine.is_overloaded(now));
        assert_eq!(is_overloaded(&mut world), Some(true));
        world.run(seconds(15));
        assert_eq!(is_overloaded(&mut world), Some(false));
    }
}

#[test]
fn a_node_that_lacks_processor_time_suspects_nobody() {
    for period in [200, 500, 1000, 2500] {
        for seed in seeds_of_kinds(2, 0..3) {
            let mut world = in_some_phase(seed, 5);
            starve(&mut world, &[0], (period, seconds(120)), |_| false);
            let raised = world.stats(0).map(|stats| stats.suspicions_raised);
            assert_eq!((raised, deaths(&world)), (Some(0), 0), "seed {seed}, period {period}");
        }
    }
}

/// Ping times on a link that became slower exceed the ping timeout at first.
#[test]
fn a_link_that_becomes_slow_is_learned_after_a_few_pings() {
    for delay in [150, 300, 600] {
        for seed in seeds_of_kinds(2, 0..10) {
            let mut world = in_some_phase(seed, 5);
            world.network.delay = Delay::Uniform(millis(delay), millis(delay + delay / 10));
            world.run(seconds(30));
            assert_eq!(deaths(&world), 0, "seed {seed}, {delay} ms");
            world.seen.clear();
            world.run(seconds(30));
            let suspected = |event: &Event| {
                matches!(event, Event::Status { status: NodeStatus::Suspected, .. })
            };
            let count = world.seen.iter().filter(|seen| suspected(&seen.event)).count();
            assert_eq!(count, 0, "seed {seed}: still suspected with a delay of {delay} ms");
        }
    }
}
