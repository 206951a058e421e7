//! Large tables of presence entries and subscriptions: snapshots stream, and no step handles a whole table.

#![allow(clippy::expect_used, clippy::print_stdout)] // in helpers of tests

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::unstable::SubjectCall;
use seafoam_proto::{GroupEvent, Notice};
use seafoam_sim::{Delay, Random};

use crate::groups::join;
use crate::steps::Steps;
use crate::subjects::{Chat, LONG, MOMENT};
use crate::support::{millis, seconds, seeds_of_kinds};

/// The key of an entry and the name of its member.
type Entry = (Arc<str>, Arc<str>);

/// The processor time of this thread, to within a tick of the scheduler. It is zero except on Linux.
fn processor_time() -> Duration {
    let text = std::fs::read_to_string("/proc/thread-self/schedstat").unwrap_or_default();
    Duration::from_nanos(text.split(' ').next().and_then(|nanos| nanos.parse().ok()).unwrap_or(0))
}

impl Chat {
    fn fill(&mut self, node: usize, keys: Range<usize>, length: usize) {
        let value = &vec![0; length];
        for key in keys.map(|number| number.to_string()) {
            let announce =
                |ticket| SubjectCall::Announce { subject: "room", key: &key, value, ticket };
            assert_eq!(self.call(node, announce), Ok(()));
        }
    }

    fn withdraw(&mut self, node: usize, key: usize) {
        let key = &key.to_string();
        assert_eq!(self.call(node, |_| SubjectCall::Withdraw { subject: "room", key }), Ok(()));
    }

    fn begin_list(&mut self, node: usize) {
        self.world.notices.clear();
        assert_eq!(self.call(node, |ticket| SubjectCall::List { pattern: ">", ticket }), Ok(()));
    }

    fn watch(&mut self, pattern: &str) {
        assert_eq!(self.call(0, |_| SubjectCall::Watch { pattern }), Ok(()));
    }

    fn leave(&mut self, node: usize) {
        self.world.leave_group(node, self.groups[node]);
    }

    /// Returns the list if it is complete.
    fn listed(&self) -> Option<Vec<Entry>> {
        let mut entries = Vec::new();
        for (_, notice) in &self.world.notices {
            let Notice::GroupAnswer { event, .. } = notice else { continue };
            let Some(GroupEvent::Presence { key, node, .. }) = event else { return Some(entries) };
            entries.push((key.clone(), node.name.clone()));
        }
        None
    }

    /// Runs an action and what follows from it. Returns the number of outputs, which must arrive in slices.
    fn count_in_slices(&mut self, name: &str, action: impl FnOnce(&mut Self)) -> usize {
        self.world.notices.clear();
        self.world.seen_in_groups.clear();
        let (mut outputs, mut began, mut longest) = (0, processor_time(), Duration::ZERO);
        action(self);
        self.world.run_until(seconds(5), |world| {
            let before =
                std::mem::replace(&mut outputs, world.notices.len() + world.seen_in_groups.len());
            assert!(outputs - before <= 4096, "{name}: {} outputs in one step", outputs - before);
            let now = processor_time();
            longest = longest.max(now - std::mem::replace(&mut began, now));
            false
        });
        println!("{name}: the longest step took {longest:?} of processor time");
        outputs
    }
}

/// A member joins 30 ms away from one that replaces `churn` of its entries before each `subscribe`.
fn join_under_churn(entries: usize, churn: usize) {
    let mut chat = Chat::new(1);
    chat.world.network.delay = Delay::Uniform(MOMENT / 2, MOMENT / 2);
    chat.fill(0, 0..entries, 400);
    chat.world.start(&[0]);
    chat.world.wait_until_whole(LONG);
    chat.groups.push(join(&mut chat.world, 1));
    chat.begin_list(1);
    let (began, mut rounds, mut longest) = (chat.world.now, 0, Duration::ZERO);
    while chat.listed().is_none() {
        assert!(chat.world.now.since(began) < seconds(3), "the list is late");
        for key in rounds * churn..(rounds + 1) * churn {
            chat.withdraw(0, key);
            chat.fill(0, entries + key..entries + key + 1, 400);
        }
        rounds += 1;
        let (subject, called) = (format!("new.{rounds}"), chat.world.now);
        assert!(chat.subscribe(0, &subject, millis(200)), "subscribe is late");
        longest = longest.max(chat.world.now.since(called));
        chat.post(1, &subject, 1);
        chat.world.run(MOMENT);
    }
    println!("the list took {:?}, and subscribe at most {longest:?}", chat.world.now.since(began));
    assert!(chat.listed().expect("complete").len().abs_diff(entries) <= 2 * churn);
    assert_eq!(chat.events(LONG), vec!["0 subject_message"; rounds]);
}

#[test]
fn a_snapshot_streams_and_delays_no_subscribe() {
    join_under_churn(10_000, 200);
}

#[test]
#[ignore = "long"]
fn a_snapshot_of_50_000_entries_finishes_under_churn() {
    join_under_churn(50_000, 0);
    join_under_churn(50_000, 500);
}

fn check_slices(members: usize, entries: usize) {
    let mut chat = Chat::new(1 + members);
    for node in 1..=members {
        chat.fill(node, 0..entries, 50);
        for number in 0..entries {
            chat.subscribe(node, &format!("user.{number}"), Duration::ZERO);
        }
    }
    chat.world.run(LONG);
    assert_eq!(chat.count_in_slices("list", |chat| chat.begin_list(0)), members * entries + 1);
    assert!(chat.listed().expect("complete").is_sorted_by(|one, next| one < next));
    assert_eq!(chat.count_in_slices("watch", |chat| chat.watch(">")), members * entries);
    assert_eq!(chat.count_in_slices("leave", |chat| chat.leave(1)), entries + members + 1);
    assert_eq!(chat.post(0, "user.7", 1), members as u64 - 1);
    chat.count_in_slices("join", |chat| chat.groups[1] = join(&mut chat.world, 1));
}

#[test]
fn lists_watches_and_removals_are_done_in_slices() {
    check_slices(2, 5000);
}

#[test]
#[ignore = "long"]
fn no_step_is_long_with_400_000_entries() {
    check_slices(4, 100_000);
}

#[test]
fn events_stay_exact_if_the_table_changes_between_slices() {
    for seed in seeds_of_kinds(2, 0..6) {
        let (mut chat, mut random) = (Chat::new(2), Random::new(seed));
        (0..2).for_each(|node| chat.fill(node, 0..3000, 0));
        chat.world.run(LONG);
        let [rejoin, first_watch, second_watch] = [(); 3].map(|()| random.below(30));
        for step in 0..100 {
            if step == rejoin {
                match seed % 2 {
                    0 => chat.leave(1),
                    _ => chat.world.restart(1, &[0]),
                }
                chat.groups[1] = join(&mut chat.world, 1);
                chat.fill(1, 500..1000, 0);
            }
            for (_, pattern) in
                [(first_watch, "*"), (second_watch, "room")].iter().filter(|(at, _)| *at == step)
            {
                chat.watch(pattern);
            }
            let (node, key) = (random.place(2), random.place(6000));
            chat.fill(node, key..key + 1, 0);
            chat.withdraw(node, random.place(3000));
            chat.world.run(Duration::from_micros(200));
        }
        chat.world.run(LONG);
        let mut view = BTreeSet::new();
        for seen in &chat.world.seen_in_groups {
            if let GroupEvent::Presence { key, node, joined, .. } = &seen.event {
                let entry = (key.clone(), node.name.clone());
                assert!(if *joined { view.insert(entry) } else { view.remove(&entry) }, "{seen:?}");
            }
        }
        chat.begin_list(1);
        chat.world.run(MOMENT);
        assert!(view.into_iter().eq(chat.listed().unwrap()), "seed {seed}");
    }
}
