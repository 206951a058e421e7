//! Claims: of all calls with the same name, at most one returns true.

use std::time::Duration;

use crate::steps::Steps;
use crate::support::{listing, millis, plain, seconds, seeds, started, wait_for_leader};
use crate::task_calls::{Call, running, timed};
use seafoam_proto::{ErrorCode, LogLevel, Result, limits};
use seafoam_sim::cluster::Ticket;
use seafoam_sim::swarm_claims::{self, Keepers};
use seafoam_sim::{Cluster, Options, World};

const NAMES: [&str; 5] = ["a", "b", "c", "d", "e"];

fn start(voters: usize, disks: bool) -> Cluster {
    let options = Options::named(NAMES).seed(1).lighthouses(voters);
    Cluster::start(if disks { options.disks() } else { options }).unwrap()
}

fn claim_for(
    cluster: &mut Cluster,
    node: &str,
    name: &str,
    time: Option<Duration>,
) -> Result<bool> {
    let ticket = cluster.claim_with(node, name, time, None)?;
    result(cluster, ticket)
}

fn claim(cluster: &mut Cluster, node: &str, name: &str) -> Result<bool> {
    claim_for(cluster, node, name, None)
}

fn result(cluster: &mut Cluster, ticket: Ticket) -> Result<bool> {
    cluster.run_until(seconds(31), |cluster| cluster.claimed(ticket).is_some()).unwrap();
    cluster.claimed(ticket).unwrap()
}

/// Starts a cluster with three voters, in which "d" has won a claim.
fn after_a_claim(disks: bool) -> Cluster {
    let mut cluster = start(3, disks);
    assert_eq!(claim(&mut cluster, "d", "first"), Ok(true));
    cluster
}

/// Lets each node claim a name twice at the same instant. Returns the number of winners.
fn race(cluster: &mut Cluster, name: &str, within: Duration) -> usize {
    let nodes: Vec<_> = cluster.running().map(str::to_owned).collect();
    let twice = nodes.iter().chain(&nodes);
    let tickets: Vec<_> = twice.map(|node| cluster.claim(node, name).unwrap()).collect();
    cluster.advance(within);
    tickets.iter().filter(|it| cluster.claimed(**it).unwrap().unwrap()).count()
}

#[test]
fn one_of_simultaneous_callers_wins_even_before_there_is_a_leader() {
    for (voters, disks) in [(3, true), (3, false), (1, true), (0, false)] {
        let mut cluster = start(voters, disks);
        assert_eq!(race(&mut cluster, "first", millis(2000)), 1, "{voters} voters");
        assert_eq!(cluster.leader(), None);
        for number in 0..50 {
            assert_eq!(race(&mut cluster, &format!("job {number}"), millis(1000)), 1);
        }
    }
}

#[test]
fn only_the_side_with_a_majority_decides() {
    let mut cluster = start(3, true);
    assert_eq!(claim(&mut cluster, "d", "before"), Ok(true));
    cluster.advance(seconds(1));
    cluster.cut(&["a", "d"], &["b", "c", "e"]).unwrap();
    assert_eq!(claim(&mut cluster, "d", "before"), Ok(false));
    let error = claim(&mut cluster, "d", "during").unwrap_err();
    assert_eq!(error.code(), ErrorCode::Timeout);
    let states = "it needs 2 votes: a voted for this call; b is dead or has left";
    assert!(error.message().contains(states), "{error}");
    // The call that timed out has returned its vote.
    cluster.heal();
    cluster.crash("b").unwrap();
    assert_eq!(claim(&mut cluster, "e", "during"), Ok(true));
}

#[test]
fn a_simulated_cluster_without_voters_has_one_winner_across_a_cut() {
    let mut cluster = start(0, false);
    cluster.advance(seconds(5));
    cluster.cut(&["a", "b"], &["c", "d", "e"]).unwrap();
    assert_eq!(claim(&mut cluster, "a", "job"), Ok(true));
    assert_eq!(claim(&mut cluster, "e", "job"), Ok(false));
}

#[test]
fn without_a_decider_claims_tasks_and_locks_fail_with_the_remedy() {
    let cases =
        [(plain(), "SEAFOAM_LIGHTHOUSES="), (listing(0..1).fallback(true), "fallback is set")];
    for (config, remedy) in cases {
        let results = started(1, config, 2).command(1, |engine, now| {
            [
                engine.claim(now, "job", (seconds(60), seconds(60)), 1),
                engine.begin_task(now, "job", None, Default::default()).map(drop),
                engine.begin_lock(now, "job", timed()).map(drop),
                engine.begin_waiting_lock(now, "job", timed(), None).map(drop),
                engine.list_tasks(now, 2),
                engine.list_locks(now, 3),
                engine.release_lock(now, "job", 4),
                engine.remove_task(now, "job", 5),
                engine.inspect_claim(now, "job", false, 6),
            ]
        });
        for error in results.unwrap().map(Result::unwrap_err) {
            assert_eq!(error.code(), ErrorCode::NotValid);
            assert!(error.message().contains(remedy), "{error}");
        }
    }
}

/// Starts three voters and another member. The first `without` nodes have no disk.
fn with_voters_in_containers(without: usize) -> World {
    let mut world = started(1, listing(0..3), without);
    world.give_user_directories();
    world.start_many(4 - without);
    world.run(seconds(10));
    world
}

fn claim_at(world: &mut World, node: usize, name: &str) -> Result<bool> {
    world.call(node, |engine, now| engine.claim(now, name, (seconds(3600), seconds(5)), 0));
    world.wait_until(seconds(6), |world| !world.claimed.is_empty());
    world.claimed.pop().unwrap().1
}

#[test]
fn voters_without_disks_elect_a_leader_but_each_caller_learns_that_they_remember_nothing() {
    for (without, node) in [(2, 0), (2, 2), (3, 3)] {
        let world = &mut with_voters_in_containers(without);
        assert_eq!(world.leading().count(), 1);
        let began = world.now;
        let errors = [
            claim_at(world, node, "job").map(drop),
            Call::task(world, node, "job").run(world).map(drop),
            Call::lock(world, node, "job", timed()).run(world).map(drop),
            Call::waiter(world, node, "job", None).run(world).map(drop),
        ];
        assert!(world.now.since(began) < millis(100));
        for error in errors.map(Result::unwrap_err) {
            assert_eq!(error.code(), ErrorCode::NotValid);
            assert!(error.message().contains("Set state_dir"), "{error}");
        }
    }
}

#[test]
fn a_voter_without_a_disk_counts_for_no_claim() {
    let world = &mut with_voters_in_containers(1);
    assert_eq!(claim_at(world, 3, "job"), Ok(true));
    world.crash(1);
    let error = claim_at(world, 3, "other").unwrap_err();
    assert!(error.message().contains("has no state_dir that lasts"), "{error}");
}

#[test]
fn voters_that_get_new_disks_one_by_one_keep_their_claims_and_locks() {
    let world = &mut running(listing(0..3), 4);
    assert_eq!(wins_of_node_0(world, 40), 40);
    Call::lock(world, 3, "report", timed()).held(world);
    for voter in 0..3 {
        world.give_disk(voter);
        world.restart(voter, &[3]);
        world.run(seconds(5));
    }
    assert_eq!(wins_of_node_0(world, 41), 1);
    assert_eq!(Call::lock(world, 1, "report", timed()).run(world), Ok(None));
}

#[test]
fn new_voters_get_what_another_member_has_stored() {
    let world = &mut running(listing(3..4), 4);
    assert_eq!(wins_of_node_0(world, 40), 40);
    world.run(seconds(1));
    world.configure(listing(0..3));
    (0..4).for_each(|node| world.crash(node));
    (0..3).for_each(|voter| world.give_disk(voter));
    (0..4).for_each(|node| world.restart(node, &[0, 3]));
    world.run(seconds(10));
    assert_eq!(wins_of_node_0(world, 41), 1);
}

#[test]
fn claims_survive_a_restart_of_all_nodes_one_by_one() {
    for voters in [3, 0] {
        let mut cluster = start(voters, false);
        let names: Vec<_> = (0..200).map(|number| format!("job {number}")).collect();
        assert!(names.iter().all(|name| claim(&mut cluster, "e", name) == Ok(true)));
        for node in NAMES {
            cluster.restart(node, None).unwrap();
            cluster.advance(seconds(3));
        }
        assert!(names.iter().all(|name| claim(&mut cluster, "d", name) == Ok(false)), "{voters}");
    }
}

#[test]
fn claims_survive_if_all_nodes_restart_at_once() {
    for disks in [true, false] {
        let mut cluster = start(3, disks);
        assert_eq!(claim(&mut cluster, "a", "job"), Ok(true));
        NAMES.iter().for_each(|node| cluster.crash(node).unwrap());
        NAMES[1..].iter().for_each(|node| cluster.restart(node, None).unwrap());
        assert_eq!(claim(&mut cluster, "b", "job"), Ok(false));
    }
}

#[test]
fn a_voter_without_its_memory_waits_for_the_one_that_has_the_claim() {
    let mut cluster = after_a_claim(false);
    cluster.advance(seconds(2));
    cluster.cut(&["b", "e"], &["a", "c", "d"]).unwrap();
    assert_eq!(claim(&mut cluster, "d", "job"), Ok(true));
    cluster.advance(seconds(5));
    cluster.heal();
    cluster.cut(&["c", "d"], &["a", "b", "e"]).unwrap();
    cluster.world().wipe_disk(0);
    cluster.restart("a", None).unwrap();
    let error = claim(&mut cluster, "e", "job").unwrap_err();
    assert!(error.message().contains("a must first copy the claims"), "{error}");
    cluster.heal();
    assert_eq!(claim(&mut cluster, "e", "job"), Ok(false));
}

#[test]
fn a_claim_expires_although_it_is_requested_continuously() {
    for voters in [3, 0] {
        let mut cluster = start(voters, true);
        let mut wins = Vec::new();
        for node in NAMES.iter().cycle().take(700) {
            if claim_for(&mut cluster, node, "job", Some(seconds(10))).unwrap() {
                wins.push(cluster.now());
            }
            cluster.advance(millis(50));
        }
        let gaps: Vec<_> = wins.windows(2).map(|pair| pair[1] - pair[0]).collect();
        let is_right = |gap: &Duration| (seconds(10)..millis(10_500)).contains(gap);
        assert!(gaps.len() >= 3 && gaps.iter().all(is_right), "{gaps:?}");
    }
}

#[test]
fn a_caller_that_crashes_with_all_votes_keeps_the_claim() {
    let mut cluster = after_a_claim(true);
    cluster.advance(seconds(2));
    cluster.claim("d", "job").unwrap();
    cluster.crash("d").unwrap();
    cluster.advance(millis(100));
    assert_eq!(claim(&mut cluster, "e", "job"), Ok(false));
}

#[test]
fn callers_that_crash_with_a_few_votes_each_leave_no_claim_undecided() {
    let voters = ["a", "b", "c", "d", "e"];
    // The other voters are a majority only in the second case.
    for (count, callers, expected) in [(3, 2, false), (5, 2, true), (5, 3, false), (3, 3, false)] {
        let names = voters[..count].iter().chain(&["x", "y", "z", "later"]).copied();
        let options = Options::named(names).seed(1).lighthouses(count).disks();
        let mut cluster = Cluster::start(options).unwrap();
        assert_eq!(claim(&mut cluster, "later", "first"), Ok(true));
        cluster.advance(seconds(3));
        let callers = &["x", "y", "z"][..callers];
        for (caller, voter) in callers.iter().zip(voters) {
            let others: Vec<_> =
                voters[..count].iter().copied().filter(|it| *it != voter).collect();
            cluster.cut(&[caller], &others).unwrap();
            cluster.claim(caller, "job").unwrap();
        }
        cluster.advance(millis(50));
        callers.iter().for_each(|caller| cluster.crash(caller).unwrap());
        cluster.heal();
        assert_eq!(claim(&mut cluster, "later", "job"), Ok(expected), "{callers:?} of {count}");
    }
}

#[test]
fn a_crashed_caller_does_not_decide_for_one_that_can_still_fail() {
    let mut cluster = after_a_claim(true);
    cluster.advance(seconds(3));
    cluster.cut(&["d"], &["b", "c"]).unwrap();
    cluster.cut(&["e"], &["a", "c"]).unwrap();
    cluster.claim("d", "job").unwrap();
    let ticket = cluster.claim("e", "job").unwrap();
    cluster.advance(millis(50));
    cluster.crash("d").unwrap();
    cluster.cut(&["e"], &["b"]).unwrap();
    assert_eq!(claim(&mut cluster, "c", "job").unwrap_err().code(), ErrorCode::Timeout);
    assert_eq!(retry_after_timeout(cluster, ticket, "c"), Ok(true));
}

#[test]
fn a_caller_that_leaves_returns_its_votes() {
    // The handover waits for 2 s, so the longer cuts end while the node announces its leave.
    for cut in [0, 2100, 2300] {
        let mut cluster = after_a_claim(true);
        cluster.cut(&["d"], &["b", "c"]).unwrap();
        let ticket = cluster.claim("d", "job").unwrap();
        cluster.advance(millis(100));
        cluster.cut(&["d"], &["a", "e"]).unwrap();
        cluster.leave("d").unwrap();
        cluster.advance(millis(cut));
        cluster.heal();
        cluster.advance(seconds(1));
        assert_eq!(cluster.claimed(ticket).unwrap().unwrap_err().code(), ErrorCode::Closed);
        cluster.crash("b").unwrap();
        assert_eq!(claim(&mut cluster, "e", "job"), Ok(true), "{cut} ms");
    }
}

/// Waits for a call that must fail, restores all nodes and links, and claims the name again.
fn retry_after_timeout(mut cluster: Cluster, ticket: Ticket, by: &str) -> Result<bool> {
    assert!(result(&mut cluster, ticket).is_err());
    cluster.advance(seconds(5));
    cluster.heal();
    for node in NAMES {
        if !cluster.is_running(node).unwrap() {
            cluster.restart(node, None).unwrap();
        }
    }
    cluster.settle(seconds(60)).unwrap();
    cluster.advance(seconds(3));
    claim(&mut cluster, by, "job")
}

#[test]
fn a_call_that_fails_does_not_take_the_name() {
    type Fault = fn(&mut Cluster);
    let nothing: Fault = |_| {};
    let two_voters_crash: Fault = |it| ["b", "c"].iter().for_each(|node| it.crash(node).unwrap());
    let faults: [(Fault, u64, Fault); 4] = [
        (two_voters_crash, 10_000, |it| it.crash("a").unwrap()),
        (two_voters_crash, 10_000, |it| it.crash("d").unwrap()),
        (
            |it| it.cut(&["a", "d"], &["b", "c", "e"]).unwrap(),
            10_000,
            |it| it.cut(&["d"], &["a"]).unwrap(),
        ),
        // All voters vote, and no response arrives.
        (nothing, 0, |it| it.cut_one_way(&["a", "b", "c"], &["d"]).unwrap()),
    ];
    for (number, (before, pause, during)) in faults.into_iter().enumerate() {
        for by in ["d", "e"] {
            let mut cluster = after_a_claim(true);
            cluster.advance(seconds(3));
            before(&mut cluster);
            let ticket = cluster.claim("d", "job").unwrap();
            cluster.advance(millis(pause));
            during(&mut cluster);
            assert_eq!(retry_after_timeout(cluster, ticket, by), Ok(true), "fault {number}, {by}");
        }
    }
}

#[test]
fn no_caller_loses_to_a_call_that_can_still_fail() {
    let mut cluster = after_a_claim(true);
    cluster.advance(seconds(3));
    cluster.cut_one_way(&["a", "b", "c"], &["d"]).unwrap();
    let ticket = cluster.claim("d", "job").unwrap();
    cluster.advance(millis(100));
    cluster.cut(&["d"], &["a", "b", "c", "e"]).unwrap();
    let error = claim(&mut cluster, "e", "job").unwrap_err();
    assert!(error.message().contains("d has become unreachable during its call"), "{error}");
    assert_eq!(retry_after_timeout(cluster, ticket, "e"), Ok(true));
}

#[test]
fn a_win_is_reported_after_a_long_cut() {
    let mut cluster = after_a_claim(true);
    cluster.advance(seconds(3));
    cluster.claim("d", "job").unwrap();
    cluster.cut_one_way(&["d"], &["a", "b", "c"]).unwrap();
    cluster.advance(seconds(20));
    cluster.heal();
    assert_eq!(claim(&mut cluster, "e", "job"), Ok(false));
}

/// Lets a node claim `count` names, 1000 at a time. Returns the number of wins.
fn wins(cluster: &mut Cluster, node: &str, count: usize) -> usize {
    let numbers: Vec<_> = (0..count).collect();
    let batch = |numbers: &[usize]| {
        let call = |number| cluster.claim(node, &format!("job {number}")).unwrap();
        let tickets: Vec<_> = numbers.iter().map(call).collect();
        while tickets.iter().any(|ticket| cluster.claimed(*ticket).is_none()) {
            cluster.advance(millis(50));
        }
        tickets.iter().filter(|ticket| cluster.claimed(**ticket).unwrap().unwrap()).count()
    };
    numbers.chunks(1000).map(batch).sum()
}

/// Replaces all three voters by `set_lighthouses` as fast as the leader accepts it, under packet loss.
/// Returns the number of names that are won again.
fn wins_after_replacing_all_voters(claims: usize) -> usize {
    let names = ["a", "b", "c", "d", "e", "f"];
    let mut cluster = Cluster::start(Options::named(names).seed(1).lighthouses(3).disks()).unwrap();
    assert_eq!(wins(&mut cluster, "f", claims), claims);
    cluster.set_loss(30, 30).unwrap();
    let entry = |node: usize| format!("{}={}", names[node], World::address(node));
    for voters in [0..4, 1..4, 1..5, 2..5, 2..6, 3..6] {
        let list = voters.clone().map(entry).collect::<Vec<_>>().join(",");
        let end = cluster.now() + seconds(60);
        while cluster
            .leader()
            .map(str::to_owned)
            .is_none_or(|it| cluster.set(&it, "lighthouses", &list).is_err())
        {
            assert!(cluster.now() < end, "the change to {list} is never accepted");
            cluster.advance(millis(50));
        }
        cluster.advance(seconds(1));
        wait_for_leader(&mut cluster, seconds(30));
        names[..voters.start].iter().for_each(|node| drop(cluster.leave(node)));
    }
    cluster.set_loss(0, 0).unwrap();
    wins(&mut cluster, "f", claims)
}

#[test]
fn claims_survive_the_replacement_of_all_voters() {
    assert_eq!(wins_after_replacing_all_voters(5000), 0);
}

#[test]
#[ignore = "long"]
fn thirty_thousand_claims_survive_the_replacement_of_all_voters() {
    assert_eq!(wins_after_replacing_all_voters(30_000), 0);
}

fn wins_of_node_0(world: &mut World, count: usize) -> usize {
    for number in 0..count as u64 {
        let (name, times) = (format!("job {number}"), (seconds(3600), seconds(10)));
        world.call(0, |engine, now| engine.claim(now, &name, times, number));
    }
    world.wait_until(seconds(11), |world| world.claimed.len() == count);
    let results = std::mem::take(&mut world.claimed).into_iter();
    results.map(|(_, result)| usize::from(result.unwrap())).sum()
}

#[test]
fn voters_keep_claims_when_their_configuration_changes() {
    for (before, after, order) in [(3, 4, [3, 2, 1, 0]), (3, 4, [0, 1, 2, 3]), (4, 3, [3, 0, 1, 2])]
    {
        let mut world = running(listing(0..before), 4);
        assert_eq!(wins_of_node_0(&mut world, 40), 40);
        world.run(seconds(10));
        world.configure(listing(0..after));
        for node in order {
            world.restart(node, &[0, 1, 2, 3]);
            world.run(seconds(5));
        }
        assert_eq!(
            wins_of_node_0(&mut world, 40),
            0,
            "{before} to {after} voters in the order {order:?}"
        );
    }
}

#[test]
fn new_voters_copy_the_claims_of_a_list_that_lacks_them() {
    for (before, after) in [(1, 2), (1, 3), (2, 5)] {
        let world = &mut running(listing(0..before), before);
        assert_eq!(wins_of_node_0(world, 40), 40);
        world.configure(listing(0..after));
        (before..after).for_each(|_| _ = world.start(&[0]));
        world.run(seconds(5));
        (0..before).for_each(|node| world.restart(node, &[before]));
        world.run(seconds(5));
        assert_eq!(wins_of_node_0(world, 41), 1, "{before} to {after} voters");
    }
}

#[test]
#[ignore = "long"]
fn a_warning_precedes_the_limit_of_the_table() {
    let mut cluster = Cluster::start(Options::named(["a"]).seed(1).lighthouses(1)).unwrap();
    let warnings = |cluster: &mut Cluster| {
        cluster.advance(seconds(5));
        let log = cluster.log("a").unwrap();
        log.iter()
            .filter(|(level, text)| *level == LogLevel::Warn && text.contains("claims"))
            .count()
    };
    wins(&mut cluster, "a", limits::CLAIMS / 100 * 79);
    assert_eq!(warnings(&mut cluster), 0);
    wins(&mut cluster, "a", limits::CLAIMS / 100 * 81);
    assert_eq!(warnings(&mut cluster), 1);
}

#[test]
fn wrong_arguments_and_too_many_calls_are_refused() {
    let mut cluster = start(3, false);
    let long = "x".repeat(limits::CLAIM_NAME_BYTES + 1);
    for (name, remember) in [("", None), (&*long, None), ("job", Some(millis(999)))] {
        let error = cluster.claim_with("a", name, remember, None).unwrap_err();
        assert_eq!(error.code(), ErrorCode::InvalidConfig);
    }
    let call = |number| cluster.claim("d", &format!("job {number}")).unwrap();
    let tickets: Vec<_> = (0..limits::CLAIM_CALLS).map(call).collect();
    let over = |engine: &mut seafoam_proto::Engine, now| {
        engine.claim(now, "one more", (seconds(1), seconds(1)), 0)
    };
    assert_eq!(cluster.world().command(3, over).unwrap().unwrap_err().code(), ErrorCode::Busy);
    cluster.advance(seconds(5));
    assert!(tickets.iter().all(|ticket| cluster.claimed(*ticket) == Some(Ok(true))));
}

#[test]
fn a_cluster_without_claims_sends_nothing_about_them() {
    let mut cluster = start(3, true);
    cluster.advance(seconds(2)); // voters with new disks ask each other for earlier claims
    cluster.world().record();
    cluster.advance(seconds(10));
    let sent = |cluster: &mut Cluster| {
        let kinds = cluster.world().take_recorded().into_iter().map(|(.., bytes)| bytes[7]);
        kinds.filter(|kind| (52..=57).contains(kind)).count()
    };
    assert_eq!(sent(&mut cluster), 0);
    assert_eq!(claim(&mut cluster, "a", "job"), Ok(true));
    cluster.advance(seconds(5));
    assert!(sent(&mut cluster) > 0);
    cluster.advance(seconds(30));
    assert_eq!(sent(&mut cluster), 0);
}

#[test]
fn no_fault_gives_a_name_a_second_winner() {
    for seed in seeds(0..8) {
        let outcome = swarm_claims::run(seed);
        assert!(outcome.violations.is_empty() && outcome.counts[0].1 > 0, "{seed}: {outcome:?}");
    }
}

/// After a change of the list, all voters have the votes of an exited caller and of one that has lost.
#[test]
fn a_copied_vote_does_not_hide_one_that_is_abandoned() {
    let outcome = swarm_claims::run(224_018);
    assert!(outcome.violations.is_empty(), "{outcome:?}");
}

#[test]
#[ignore = "long"]
fn the_scenario_finds_second_winners_if_disks_lose_what_they_have_synced() {
    let finds = |seed| {
        let violations = swarm_claims::run_with(seed, Keepers::LyingDisks).violations;
        violations.iter().any(|text| text.contains("second winner"))
    };
    assert!((0..12).any(finds));
}
