//! The guarantees of subjects and presence under random calls, deployments and faults.

#![allow(clippy::expect_used, clippy::print_stdout)] // in helpers of tests

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use seafoam_proto::unstable::{GroupMessage, Response, SubjectCall, Target};
use seafoam_proto::{GroupEvent, Notice, limits};
use seafoam_sim::Sending;
use seafoam_sim::{Delay, Random, World};

use crate::groups::{chat, join};
use crate::steps::Steps;
use crate::support::{millis, name_of, node_named, seconds, seeds};

const NODES: usize = 4;
const SUBJECTS: [&str; 4] = ["a.x", "a.y", "b.x", "b.x.z"];
/// Each pattern with the subjects that it matches.
const PATTERNS: [(&str, &[&str]); 5] = [
    ("a.x", &["a.x"]),
    ("a.y", &["a.y"]),
    ("b.x", &["b.x"]),
    ("*.x", &["a.x", "b.x"]),
    ("b.>", &["b.x", "b.x.z"]),
];

#[derive(Clone, Copy, PartialEq, PartialOrd, Debug)]
enum Faults {
    /// Applications stop reading, and their queues fill. No message may be lost.
    FullQueues,
    /// Processes are also replaced, or leave the group and join it again.
    Deployments,
    /// There are also partitions, pauses and packet loss. A loss must be reported.
    Network,
}

/// A deliberate mistake that the checks must find.
#[derive(Clone, Copy, PartialEq)]
enum Control {
    None,
    NoWaitForSubscribe,
    IgnoresLagged,
}

#[derive(Default)]
struct Application {
    group: u64,
    /// By the index of the pattern: the ticket of `subscribe`, and the members that this application knew then.
    subscriptions: BTreeMap<usize, (u64, BTreeSet<usize>)>,
    pending: BTreeSet<u64>,
    /// The nodes whose present processes it has seen in the group.
    met: BTreeSet<usize>,
    /// The messages that must arrive, by number: the sender and the index of the pattern.
    owed: BTreeMap<u64, (usize, usize)>,
    /// The number of the last message of each process.
    last: BTreeMap<(usize, u64), u64>,
    entries: BTreeMap<(String, String), Vec<u8>>,
    /// The entries of all members according to the events.
    view: BTreeMap<(String, String, usize), Vec<u8>>,
    hangs: bool,
    unread: usize,
}

struct Run {
    world: World,
    random: Random,
    faults: Faults,
    control: Control,
    all: Vec<Application>,
    number: u64,
    /// Number of messages that had to arrive and did.
    checked: usize,
    /// What has happened, for the report of a loss.
    story: Vec<String>,
}

impl Run {
    fn note(&mut self, node: usize, what: std::fmt::Arguments<'_>) {
        self.story.push(format!("{} ms, node {node}: {what}", self.world.now.0 / 1000));
    }

    fn call(&mut self, node: usize, call: SubjectCall<'_>) {
        self.note(node, format_args!("{call:?}"));
        let group = self.all[node].group;
        self.world.call(node, |it, now| it.subject_call(now, group, call));
    }

    fn begin(&mut self, node: usize, group: u64) {
        self.all[node] = Application { group, ..Application::default() };
        for other in &mut self.all {
            other.owed.retain(|_, (sender, _)| *sender != node);
            other.met.remove(&node);
            other.subscriptions.values_mut().for_each(|(_, known)| known.retain(|it| *it != node));
        }
        self.call(node, SubjectCall::Watch { pattern: ">" });
    }

    fn publish(&mut self, node: usize, subject: &str) {
        self.number += 1;
        let number = self.number;
        self.note(node, format_args!("sends {number} to {subject}"));
        let bytes = number.to_le_bytes();
        let message = GroupMessage::new(Target::Subject(subject.into()), &bytes, Response::None);
        let (group, met) = (self.all[node].group, self.all[node].met.clone());
        self.world.call(node, |it, now| it.send_message(now, group, message, None));
        for (index, other) in self.all.iter_mut().enumerate() {
            for (pattern, (ticket, known)) in &other.subscriptions {
                let is_complete =
                    !other.pending.contains(ticket) || self.control == Control::NoWaitForSubscribe;
                // A newcomer can give up on a member that is cut off and has never heard of it.
                let have_met =
                    met.contains(&index) || self.faults < Faults::Network && known.contains(&node);
                if is_complete && have_met && PATTERNS[*pattern].1.contains(&subject) {
                    other.owed.insert(self.number, (node, *pattern));
                }
            }
        }
    }

    fn act(&mut self, node: usize) {
        self.number += 1;
        let (ticket, index) = (self.number, self.random.place(PATTERNS.len()));
        let (pattern, subject) = (PATTERNS[index].0, SUBJECTS[self.random.place(SUBJECTS.len())]);
        let (key, own) = (["k", "l"][self.random.place(2)], &mut self.all[node]);
        match self.random.below(12) {
            0 | 1 => {
                own.subscriptions.entry(index).or_insert((ticket, own.met.clone()));
                own.pending.insert(ticket);
                self.call(node, SubjectCall::Subscribe { pattern, ticket });
            }
            2..=4 => {
                // Only what is not needed for an owed message, which would otherwise go unchecked.
                if own.owed.values().all(|(_, needed)| *needed != index) {
                    own.subscriptions.remove(&index);
                    self.call(node, SubjectCall::Unsubscribe { pattern });
                }
            }
            5 => {
                let value = &ticket.to_le_bytes();
                own.entries.insert((subject.into(), key.into()), value.into());
                own.pending.insert(ticket);
                self.call(node, SubjectCall::Announce { subject, key, value, ticket });
            }
            6 if ticket.is_multiple_of(8) => {
                // Enough for a stream of updates.
                let value = &ticket.to_le_bytes().repeat(128);
                for key in (0..150).map(|number| number.to_string()) {
                    self.all[node].entries.insert(("bulk".into(), key.clone()), value.clone());
                    let (group, call) = (
                        self.all[node].group,
                        SubjectCall::Announce { subject: "bulk", key: &key, value, ticket },
                    );
                    self.world.command(node, |engine, now| engine.subject_call(now, group, call));
                }
            }
            6 => {
                own.entries.remove(&(subject.into(), key.into()));
                self.call(node, SubjectCall::Withdraw { subject, key });
            }
            _ => self.publish(node, subject),
        }
    }

    fn disturb(&mut self, node: usize) {
        let (other, group) =
            ((node + 1 + self.random.place(NODES - 1)) % NODES, self.all[node].group);
        let fault = self.random.below([3, 5, 10][self.faults as usize]);
        self.note(node, format_args!("fault {fault} with {other}"));
        match fault {
            0 if !self.all[other].hangs => {
                self.all[other].hangs = true;
                let (name, filler) = (name_of(other), vec![0; limits::SUBSCRIPTION_BYTES]);
                self.world.command(node, |it, now| {
                    let to = Target::Members(vec![name.into()]);
                    it.send_message(
                        now,
                        group,
                        GroupMessage::new(to, &filler, Response::None),
                        None,
                    )
                });
            }
            0..=2 => self.all[node].hangs = false,
            3 => {
                self.world.restart(node, &[0, 1, 2, 3]);
                let group = join(&mut self.world, node);
                self.begin(node, group);
            }
            4 => {
                self.world.leave_group(node, group);
                self.world.run(millis([0, 3, 500][self.random.place(3)]));
                self.observe();
                let group = join(&mut self.world, node);
                self.begin(node, group);
            }
            5 => self.world.network.partition(&[node], &[other]),
            6 => self.world.network.partition(&[node], &[1, 2, 3].map(|it| (node + it) % NODES)),
            7 => self.world.pause(node, millis(self.random.below(12_000))),
            _ => self.world.network.heal(),
        }
    }

    fn observe(&mut self) {
        for (node, notice) in std::mem::take(&mut self.world.notices) {
            if let Notice::Sent { ticket, acknowledged: true, .. } = notice {
                self.all[node].pending.remove(&ticket);
                self.note(node, format_args!("{ticket} is complete"));
            }
        }
        for seen in std::mem::take(&mut self.world.seen_in_groups) {
            if self.all[seen.by].group == seen.group {
                self.receive(seen.by, &seen.event);
            }
        }
    }

    fn receive(&mut self, node: usize, event: &GroupEvent) {
        let from = event.node().map(|it| node_named(&it.name));
        self.note(
            node,
            format_args!("{} {:?} of {from:?}", event.kind().word(), event.flat().status),
        );
        let own = &mut self.all[node];
        own.unread += event.payload().map_or(8, <[u8]>::len) + limits::GROUP_ITEM_BYTES;
        match (event, from) {
            (GroupEvent::Member { node: member, joined: true }, Some(from)) => {
                let present = self.world.view(from, &member.name).expect("it knows itself");
                if (present.generation, present.incarnation)
                    == (member.generation, member.incarnation)
                {
                    own.met.insert(from);
                }
            }
            (GroupEvent::SubjectMessage { sender, subject, bytes }, Some(from)) => {
                let number = u64::from_le_bytes(bytes[..].try_into().expect("a number"));
                let before = own.last.insert((from, sender.generation), number);
                assert!(before < Some(number), "{number} follows {before:?}");
                let mut wanted = own.subscriptions.keys().flat_map(|it| PATTERNS[*it].1);
                assert!(
                    wanted.any(|it| **it == **subject),
                    "{node} has not subscribed to {subject}"
                );
                self.checked += usize::from(own.owed.remove(&number).is_some());
            }
            (GroupEvent::Presence { subject, key, value, joined, .. }, Some(from)) => {
                let name = (subject.to_string(), key.to_string(), from);
                let before = own.view.remove(&name);
                assert_eq!(before.as_deref() != Some(value), *joined, "{event:?} after {before:?}");
                own.view.extend(joined.then(|| (name, value.to_vec())));
            }
            // A sender was killed. The messages of the others must still arrive.
            (GroupEvent::Lagged { missed: 0, .. }, _) if self.faults == Faults::Deployments => {}
            (GroupEvent::Lagged { .. }, _) if self.control != Control::IgnoresLagged => {
                assert_eq!(self.faults, Faults::Network, "{node} got {event:?}");
                own.owed.clear();
            }
            _ => {}
        }
    }

    fn pass(&mut self, span: Duration) {
        self.world.run(span);
        self.observe();
        for (node, own) in self.all.iter_mut().enumerate() {
            if !own.hangs && own.unread > 0 && !self.world.is_held(node) {
                self.world.command(node, |it, _| {
                    it.group_read(own.group, std::mem::take(&mut own.unread));
                });
            }
        }
        self.observe();
    }

    /// Ends all faults. Then all calls complete, presence is exact, and messages go only to subscribers.
    fn heal(&mut self) {
        self.world.network.calm();
        self.all.iter_mut().for_each(|own| own.hangs = false);
        (0..90).for_each(|_| self.pass(seconds(1)));
        let entries = self.all.iter().enumerate().flat_map(|(node, own)| {
            own.entries
                .clone()
                .into_iter()
                .map(move |((subject, key), value)| ((subject, key, node), value))
        });
        let entries: BTreeMap<_, _> = entries.collect();
        for node in 0..NODES {
            assert_eq!(
                (&self.all[node].view, self.all[node].pending.len()),
                (&entries, 0),
                "node {node}"
            );
            self.all[node].met = (0..NODES).filter(|other| *other != node).collect();
            for subject in SUBJECTS {
                self.publish(node, subject);
                self.pass(seconds(1));
            }
            let before = self.world.stats(node).map(|it| it.messages_sent);
            self.publish(node, "nobody");
            assert_eq!(
                self.world.stats(node).map(|it| it.messages_sent),
                before,
                "node {node} filters"
            );
        }
    }
}

/// Returns the number of checked messages, or those that were lost without a report.
fn run(seed: u64, faults: Faults, control: Control) -> Result<usize, String> {
    println!("seed {seed}, {faults:?}");
    let ((mut world, groups), mut random) = (chat(seed, NODES), Random::new(seed));
    world.leave_reading_to_caller();
    world.network.delay = Delay::Uniform(Duration::from_micros(100), millis(random.between(1, 20)));
    if faults == Faults::Network {
        world.network.loss_permille = random.below(100);
        world.network.stream_loss_permille = random.below(100);
        world.network.duplicate_permille = random.below(100);
        world.network.reorder_permille = random.below(100);
    }
    let all = (0..NODES).map(|_| Application::default()).collect();
    let mut run =
        Run { world, random, faults, control, all, number: 0, checked: 0, story: Vec::new() };
    groups.into_iter().enumerate().for_each(|(node, group)| run.begin(node, group));
    for _ in 0..600 {
        let most = if run.random.chance(50) { 2_000_000 } else { 10_000 };
        let (span, node) = (Duration::from_micros(run.random.below(most)), run.random.place(NODES));
        run.pass(span);
        match run.random.chance(25) {
            _ if run.world.is_held(node) => {}
            true => run.disturb(node),
            false => run.act(node),
        }
    }
    run.heal();
    let lost: Vec<_> = run.all.iter().map(|own| &own.owed).collect();
    let is_complete = lost.iter().all(|owed| owed.is_empty());
    is_complete
        .then_some(run.checked)
        .ok_or_else(|| format!("{}\nlost: {lost:?}", run.story.join("\n")))
}

fn check(seeds: std::ops::Range<u64>, faults: Faults) {
    let checked: usize = seeds
        .clone()
        .map(|seed| run(seed, faults, Control::None).unwrap_or_else(|story| panic!("{story}")))
        .sum();
    println!("{checked} messages were checked");
    assert!(checked > 50 * seeds.count());
}

#[test]
fn full_queues_lose_no_message() {
    check(seeds(0..15), Faults::FullQueues);
}

#[test]
fn deployments_lose_no_message() {
    check(seeds(0..15), Faults::Deployments);
    check(87..88, Faults::Deployments); // a datagram of a newcomer arrives before its tag
}

#[test]
fn each_loss_by_a_network_fault_is_reported() {
    check(seeds(0..15), Faults::Network);
}

#[test]
#[ignore = "long"]
fn the_guarantees_hold_for_many_seeds() {
    for faults in [Faults::Network, Faults::Deployments, Faults::FullQueues] {
        check(15..1000, faults);
    }
}

#[test]
fn the_checks_find_a_loss() {
    assert!(
        (0..15).any(|seed| run(seed, Faults::FullQueues, Control::NoWaitForSubscribe).is_err())
    );
    assert!((0..15).any(|seed| run(seed, Faults::Network, Control::IgnoresLagged).is_err()));
}
