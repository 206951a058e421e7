//! Groups whose programs misbehave: a member in trouble harms only itself. Also tests that the checkers
//! detect violations.

use std::sync::Arc;

use seafoam_proto::{ErrorCode, Time};
use seafoam_sim::parallel;
use seafoam_sim::swarm_groups::deeds::{Deed, Process, Step, What};
use seafoam_sim::swarm_groups::drawn::{Drawn, Fault};
use seafoam_sim::swarm_groups::program::Habits;
use seafoam_sim::swarm_groups::promises::Promises;
use seafoam_sim::swarm_groups::scene::Task;
use seafoam_sim::swarm_groups::{run, run_with};

use crate::support::millis;

/// Number of seeds in every test run. `make seeds` tries more.
const SEEDS: u64 = 20;

#[test]
fn no_member_in_trouble_harms_another() {
    let (mut failed, mut lagged, mut streams) = (Vec::new(), 0, 0);
    let work = |seed| run(seed, "");
    parallel::each_seed(0..SEEDS, parallel::cores(), work, |seed, outcome| {
        lagged += outcome.lagged;
        streams += outcome.streams;
        if let Some(first) = outcome.violations.first() {
            failed.push(format!("seed {seed}: {first}"));
        }
    });
    let hint = "again: make sim ARGS='--scenario members --verbose --seed N'";
    assert!(failed.is_empty(), "{failed:#?}\n{hint}");
    assert!(lagged > 0, "some members were cut off for long");
    assert!(streams > 100, "{streams} streams have arrived whole");
}

/// In the first seed, the mark of the end is a moment late. In the second, its datagram is lost.
#[test]
fn a_hanging_program_that_leaves_causes_no_report_of_a_loss() {
    for seed in [80, 127] {
        assert_eq!(run(seed, "").violations, Vec::<String>::new(), "seed {seed}");
    }
}

#[test]
fn a_seed_repeats_its_run() {
    for seed in [3, 4] {
        assert_eq!(run(seed, "").trace, run(seed, "").trace, "seed {seed}");
    }
}

/// Runs some seeds with other habits of the programs. Returns the violations that a checker finds.
fn violations(only: &str, habits: Habits) -> Vec<String> {
    let tasks = vec![Task::Fail, Task::Ask, Task::Ask];
    let faults = vec![Fault::Start, Fault::End];
    let drawn = |seed| {
        let (tasks, faults) = (tasks.clone(), faults.clone());
        let pause = millis(20);
        Drawn { habits, tasks, faults, pause, burst: 3, loss_permille: 0, ..Drawn::of(seed) }
    };
    let outcomes = (0..8).map(|seed| run_with(seed, only, drawn(seed)));
    outcomes.flat_map(|outcome| outcome.violations).collect()
}

#[test]
#[ignore = "long"]
fn the_checkers_detect_misbehaving_programs() {
    let habits = Habits::default();
    let stops = Habits { stops_at_failure: true, ..habits };
    let in_turn = Habits { answers_in_turn: true, ..habits };
    let drops = Habits { drops_at_end: true, ..habits };
    for (name, habits) in [("handled", stops), ("answered", in_turn), ("handled", drops)] {
        assert!(!violations(name, habits).is_empty(), "{habits:?}");
    }
}

const A: Process = (0, 1);
const B: Process = (1, 1);

/// Shows deeds to the checkers, each with its second. Three processes have joined before. Returns the
/// names of the checkers that find a violation.
fn found(deeds: &[(u64, Process, What)]) -> Vec<&'static str> {
    let mut promises = Promises::named("");
    let all = [A, B, (2, 1)];
    let joined = all.map(|by| (0, by, What::Joins)).into_iter();
    let ready = all.map(|by| (1, by, What::IsReady));
    let listed = [(1, A, What::Lists(B)), (1, B, What::Lists(A))];
    for (second, by, what) in joined.chain(ready).chain(listed).chain(deeds.iter().cloned()) {
        let deed = Deed { at: Time(second * 1_000_000), by, what };
        promises.observe(&deed);
    }
    promises.conclude();
    let mut names: Vec<_> = promises.violations.iter().map(|violation| violation.checker).collect();
    names.dedup();
    names
}

const fn sends(number: u64) -> What {
    What::Sends { number, to: None, is_awaited: false }
}

const fn receives(number: u64) -> What {
    What::Receives { number }
}

const fn handles(number: u64) -> What {
    What::Handles { number }
}

#[test]
fn the_checkers_accept_a_message_that_arrives() {
    let sends = What::Sends { number: 1, to: None, is_awaited: true };
    let sent = What::Sent { number: 1, confirmed: vec![B] };
    let deeds = [(100, A, sends), (100, B, receives(1)), (100, A, sent), (101, B, handles(1))];
    assert!(found(&deeds).is_empty(), "{:?}", found(&deeds));
}

#[test]
fn the_checkers_detect_messages_that_nobody_handles() {
    let every = "every message is handled";
    assert_eq!(found(&[(100, A, sends(1)), (100, B, receives(1))]), [every]);
    let sent = What::Sent { number: 1, confirmed: vec![B] };
    let ends = What::Ends { has_left: true };
    let awaited = What::Sends { number: 1, to: None, is_awaited: true };
    let leaves = [(100, A, awaited), (100, A, sent), (101, B, What::Leaves), (102, B, ends)];
    assert_eq!(found(&leaves), [every], "it has confirmed the message");
}

#[test]
fn the_checkers_detect_lost_and_repeated_messages() {
    let every = ["every member gets every message"];
    assert_eq!(found(&[(100, A, sends(1))]), every, "a lost message");
    assert_eq!(found(&[(100, B, receives(1)), (100, B, handles(1))]), every, "an invented one");
    let both =
        [(100, A, sends(1)), (100, A, sends(2)), (101, B, receives(2)), (101, B, handles(2))];
    assert_eq!(found(&both), every, "a gap");
    let again = [(102, B, receives(2)), (102, B, handles(2))];
    let lagged =
        [(100, B, What::Hangs(true)), (101, B, What::Lagged), (101, B, What::Hangs(false))];
    let (first, last) = both.split_at(2);
    let told = [first, &lagged, last].concat();
    assert!(found(&told).is_empty(), "it learns of the gap: {:?}", found(&told));
    assert_eq!(found(&[&*told, &again].concat()), every, "a message that comes twice");
    assert_eq!(found(&[(100, B, What::Lagged)]), every, "it has missed nothing");
    let ends = What::Ends { has_left: true };
    let left = [(100, A, sends(1)), (100, A, What::Leaves), (101, A, ends)];
    assert_eq!(found(&left), every, "the sender had time to deliver it");
}

#[test]
fn the_checkers_detect_calls_that_wait() {
    let sends = What::Sends { number: 1, to: Some(B), is_awaited: true };
    let arrives = [(100, A, sends), (100, B, receives(1)), (100, B, handles(1))];
    let waits = ["nobody waits for a member that does not read"];
    assert_eq!(found(&arrives), waits, "it never ends");
    let sent = [(101, A, What::Sent { number: 1, confirmed: vec![B] })];
    assert_eq!(found(&[&arrives[..], &sent].concat()), waits, "it takes a second");
    let full = |second| [(second, A, What::FillsQueue)];
    assert!(found(&[&arrives[..], &full(100), &sent].concat()).is_empty(), "64 MiB wait");
    assert_eq!(found(&[&full(99)[..], &arrives, &sent].concat()), waits, "they waited earlier");
    let asks = (100, A, What::Asks { number: 1, to: B });
    let answer = |error| (101, A, What::IsAnswered { number: 1, error });
    assert!(found(&[asks.clone(), answer(None)]).is_empty());
    let answers = ["every request is answered"];
    assert_eq!(found(std::slice::from_ref(&asks)), answers);
    assert_eq!(found(&[asks, answer(Some("gone".into()))]), answers);
}

#[test]
fn only_a_stalled_connection_excuses_a_timeout() {
    let asks = (100, A, What::Asks { number: 1, to: B });
    let fails = |error: &str| (105, A, What::IsAnswered { number: 1, error: Some(error.into()) });
    let stalls = |to, until: u64| (98, B, What::Stalls { to, until: Time(until * 1_000_000) });
    let answers = ["every request is answered"];
    assert!(found(&[stalls(A, 103), asks.clone(), fails("timeout")]).is_empty());
    assert_eq!(found(&[stalls(A, 99), asks.clone(), fails("timeout")]), answers, "it had ended");
    assert_eq!(found(&[stalls((2, 1), 103), asks.clone(), fails("timeout")]), answers);
    assert_eq!(found(&[stalls(A, 103), asks, fails("gone")]), answers);
}

#[test]
fn the_checkers_detect_a_lost_state() {
    let survives = ["the state survives"];
    let stores = |by| (100, by, What::Stores(vec![7]));
    let all = [stores(A), stores(B), stores((2, 1))];
    let newcomer = |what| (110, (3, 1), what);
    let joins = [newcomer(What::Joins), newcomer(What::IsReady)];
    assert_eq!(found(&[&all[..], &joins].concat()), survives, "the newcomer lacks an entry");
    let leave = [A, B, (2, 1)].map(|by| (105, by, What::Leaves));
    assert!(found(&[&all[..], &leave, &joins].concat()).is_empty(), "nobody can give it the state");
    let complete =
        [newcomer(What::Joins), newcomer(What::Stores(vec![7])), newcomer(What::IsReady)];
    assert!(found(&[&all[..], &complete].concat()).is_empty());
    let leaves = [stores(A), (101, A, What::Leaves), (102, A, What::Ends { has_left: true })];
    assert_eq!(found(&leaves), survives, "the only member with an entry leaves");
    let handled = |second, ends| {
        let arrives = [(100, A, sends(7)), (100, B, receives(7)), (second, B, handles(7))];
        let leaves = [(110, A, What::Leaves), (ends, A, What::Ends { has_left: true })];
        found(&[&[stores(A)][..], &arrives, &leaves].concat())
    };
    assert_eq!(handled(100, 120), survives, "its message was handled in time");
    assert_eq!(handled(105, 111), survives, "the member had time to hand its state over");
    assert!(handled(105, 120).is_empty(), "both members were too slow");
    let waits = [newcomer(What::Joins), (200, A, What::Stores(vec![7]))];
    assert_eq!(found(&waits), survives, "the newcomer never gets ready");
}

#[test]
fn the_checkers_detect_lost_broadcasts() {
    let every = ["every member gets every broadcast"];
    let one = [(100, A, What::Broadcasts(1)), (100, B, What::Hears(1))];
    assert_eq!(found(&one), every);
    assert!(found(&[&one[..], &[(101, (2, 1), What::Hears(1))][..]].concat()).is_empty());
    assert_eq!(found(&[(100, B, What::LaggedInCluster)]), every);
    let cut = |by| [(90, by, What::IsCutOff(true)), (100, by, What::IsCutOff(false))];
    let told = |second| [(second, B, What::LaggedInCluster)];
    assert_eq!(found(&[&cut(A)[..], &told(101)].concat()), every, "one member was cut off");
    assert!(found(&[&cut(A)[..], &cut((2, 1)), &told(101)].concat()).is_empty());
    assert_eq!(found(&[&cut(A)[..], &cut((2, 1)), &told(200)].concat()), every, "long ago");
    let killed = [(10, (2, 1), What::Ends { has_left: false })];
    assert!(found(&[&killed[..], &cut(A), &told(101)].concat()).is_empty(), "one of two");
    assert_eq!(found(&[&killed[..], &told(101)].concat()), every, "none of two");
}

#[test]
fn only_a_running_sender_reports_what_a_member_missed_in_a_partition() {
    let every = ["every member gets every broadcast"];
    let missed = |cut: &[Process], ends| {
        let cuts = |second, is| cut.iter().map(move |by| (second, *by, What::IsCutOff(is)));
        let sent = [(100, A, What::Broadcasts(1)), (100, (2, 1), What::Hears(1))];
        let ends = [(ends, A, What::Ends { has_left: false })];
        found(&cuts(99, true).chain(sent).chain(cuts(110, false)).chain(ends).collect::<Vec<_>>())
    };
    assert!(missed(&[B, (2, 1)], 112).is_empty());
    assert_eq!(missed(&[B, (2, 1)], 200), every, "the sender had time");
    assert_eq!(missed(&[B], 112), every, "a member that hears nobody knows it by itself");
}

#[test]
fn the_checkers_detect_work_without_a_worker_or_with_two() {
    let one = ["each key has one worker"];
    let works = |second, by, added: &[&str], removed: &[&str]| {
        let [added, removed] =
            [added, removed].map(|keys| keys.iter().map(|key| Arc::from(*key)).collect());
        (second, by, What::Works { added, removed })
    };
    let begins = works(100, A, &["a", "b"], &[]);
    assert!(found(std::slice::from_ref(&begins)).is_empty());
    assert_eq!(found(&[begins.clone(), works(101, B, &["a"], &[])]), one, "two workers");
    let late = [begins.clone(), works(101, A, &[], &["a"]), works(102, B, &["a"], &[])];
    assert_eq!(found(&late), one, "a second without a worker");
    let gone = [begins, (101, A, What::Leaves), works(101, A, &[], &["a", "b"])];
    assert_eq!(found(&gone), one, "nobody takes over");
}

#[test]
fn the_checkers_detect_a_queue_without_a_limit() {
    let holds = |now| (100, A, What::Holds { what: "messages", now, most: 10 });
    assert!(found(&[holds(10)]).is_empty());
    assert_eq!(found(&[holds(11)]), ["queues have limits"]);
}

#[test]
fn the_checkers_detect_streams_that_break_a_promise() {
    use Step::{Cancels, Completes, Declines, Ends, Fails, GetsPart, Starts, Stops};
    let error = |code| Ends { error: Some((code, String::new())) };
    let (whole, first) = (|| Ends { error: None }, || GetsPart { index: 0 });
    // Each step is a second after the one before.
    for (steps, is_right) in [
        (vec![Starts, first(), Completes { parts: 1 }, whole()], true),
        (vec![Starts, Fails, error(ErrorCode::NotAvailable)], true),
        (vec![Declines, error(ErrorCode::UnknownNode)], true),
        (vec![Starts, Cancels, Stops], true),
        (vec![Starts, first(), Completes { parts: 2 }, whole()], false),
        (vec![Starts, first(), first(), Completes { parts: 1 }, whole()], false),
        (vec![Starts, Fails, whole()], false),
        (vec![Starts, Fails, error(ErrorCode::UnknownNode)], false),
        (vec![Declines, error(ErrorCode::UnknownNode), Starts], false),
        (vec![Starts, Stops, error(ErrorCode::Timeout)], false),
        (vec![Starts, Cancels, first(), Stops], false),
        (vec![Starts, Cancels], false),
        (vec![Starts, Fails], false),
    ] {
        let all = std::iter::once(Step::Opens { to: B }).chain(steps.clone());
        let deeds = (100..).zip(all).map(|(at, step)| (at, A, What::Streams { number: 1, step }));
        let expected = (!is_right).then_some("a stream is whole or fails");
        assert_eq!(found(&deeds.collect::<Vec<_>>()), expected.as_slice(), "{steps:?}");
    }
}
