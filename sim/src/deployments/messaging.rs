//! Applications that post numbered messages to a group, and the checks of what they receive.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use seafoam_proto::{GroupEvent, Time, limits};

use super::checkers::{Check, Verdict};
use super::drawn::{Control, Mode};
use super::platform::{Platform, Role};
use super::rollouts::Kind;
use crate::Sending;
use crate::happening::SeenInGroup;
use crate::world::World;

/// Time after which `ready` returns even if discovery has found no member.
const SEARCH: Duration = Duration::from_secs(3);
/// Time within which a process must reach its seeds, or an orderly deployment may give it `lagged`.
const OVERDUE: Duration = Duration::from_secs(5);
/// The ticket of `ready`.
pub(super) const READY: u64 = u64::MAX - 1;
/// Time in which a message must arrive or be reported, and for which a fault explains `lagged`.
const AFTERMATH: Duration = Duration::from_secs(30);
/// The lengths of messages. The last one needs a connection.
const LENGTHS: [usize; 3] = [8, 8, 2000];

/// The application in one process.
#[derive(Default)]
struct Messenger {
    group: u64,
    started: Time,
    has_called_ready: bool,
    /// When `ready` returned. Each later message is owed.
    ready_at: Option<Time>,
    /// The nodes that discovery had found by then.
    found: BTreeSet<usize>,
    /// Whether it had met a member by then, or has got `lagged` since.
    is_up_to_date: bool,
    /// The nodes that it has seen in the group.
    met: BTreeSet<usize>,
    /// The number of the last message from each node.
    last: BTreeMap<usize, usize>,
    /// The messages that have neither arrived nor been followed by `lagged`.
    owed: BTreeSet<usize>,
    /// The number of messages that had been posted when it met its first member.
    posted_while_alone: Option<usize>,
    /// The senders that had posted before they met it.
    met_late: BTreeSet<usize>,
    /// Whether a process has departed while this one's search for seeds was overdue, and `lagged` has not followed.
    has_searched_past_departure: bool,
    /// Whether a `lagged` of the present deployment has been judged.
    has_judged_lagged: bool,
}

#[derive(Default)]
pub(super) struct Messaging {
    messengers: BTreeMap<usize, Messenger>,
    /// The sender of each message, by its number.
    senders: Vec<usize>,
    /// Until when a fault explains `lagged`.
    disturbed_until: Time,
    /// When the check of the previous deployment ended.
    checked_at: Time,
    /// When a process was last shutting down.
    last_departure: Option<Time>,
}

impl Messaging {
    pub(super) fn note_fault(&mut self, now: Time) {
        self.disturbed_until = now + AFTERMATH;
    }

    pub(super) fn note_departure(&mut self, world: &World) {
        self.last_departure = Some(world.now);
        for (node, messenger) in &mut self.messengers {
            let searches = world.engine(*node).is_some_and(|it| it.unreached_seeds().is_some());
            messenger.has_searched_past_departure |=
                searches && world.now > messenger.started + OVERDUE;
        }
    }

    /// Whether discovery has kept a node alone while a process departed, or no member can tell it otherwise.
    fn cannot_rule_out_loss(&self, node: usize) -> bool {
        let receiver = &self.messengers[&node];
        let joined = receiver.ready_at.unwrap_or(receiver.started + SEARCH);
        let has_witness = receiver.met.iter().any(|other| self.messengers[other].started <= joined);
        !receiver.is_up_to_date && self.last_departure.is_some_and(|at| at > joined || !has_witness)
    }

    pub(super) fn start(&mut self, world: &mut World, node: usize, role: Role) {
        let joined = world.command(node, |engine, now| match role {
            Role::Command | Role::Client => engine.join_group_for_sending(now, "news"),
            Role::Replica | Role::Voter => engine.join_group(now, "news", false),
        });
        let group = joined.and_then(Result::ok).unwrap_or_default();
        self.messengers
            .insert(node, Messenger { group, started: world.now, ..Messenger::default() });
    }
}

impl Platform {
    fn call_ready(&mut self, node: usize) {
        let messenger = self.messaging.messengers.get_mut(&node);
        let Some(own) = messenger.filter(|own| !own.has_called_ready) else { return };
        own.has_called_ready = true;
        let group = Some(own.group);
        if self.drawn.has(Control::SkipsIntroduction) {
            return self.on_ready(node);
        }
        self.world.command(node, |engine, now| engine.become_ready(now, group, READY, SEARCH));
    }

    /// All processes post immediately, because a gap would be now.
    pub(super) fn on_ready(&mut self, node: usize) {
        let nodes = self.nodes();
        let found = nodes.iter().copied().filter(|other| self.knows_all(node, &[*other])).collect();
        let Some(own) = self.messaging.messengers.get_mut(&node) else { return };
        (own.ready_at, own.found) = (Some(self.world.now), found);
        own.is_up_to_date |= !own.met.is_empty();
        nodes.into_iter().for_each(|sender| self.post(sender));
    }

    /// Posts now and then.
    pub(super) fn post_message(&mut self, node: usize) {
        let Some(sender) = self.messaging.messengers.get(&node) else { return };
        if sender.met.is_empty() && sender.started + SEARCH <= self.world.now {
            self.call_ready(node);
        } else if !sender.met.is_empty() && self.random.chance(200) {
            self.post(node);
        }
    }

    /// Has an effect from `ready` and the first meeting with a member until the leave has closed the group.
    fn post(&mut self, node: usize) {
        let sender = self.messaging.messengers.get(&node).filter(|sender| {
            sender.ready_at.is_some() && !sender.met.is_empty() && !self.world.is_held_up(node)
        });
        let Some(group) = sender.map(|sender| sender.group) else { return };
        let number = self.messaging.senders.len();
        let mut payload = number.to_le_bytes().to_vec();
        payload.resize(LENGTHS[number % LENGTHS.len()], 0);
        let payloads = vec![payload.into(); 1 + usize::from(self.drawn.has(Control::PostsTwice))];
        let posted =
            self.world.command(node, |engine, now| engine.post_to_group(now, group, &payloads));
        if posted != Some(Ok(())) {
            return;
        }
        self.messaging.senders.push(node);
        for other in self.long_lived().into_iter().filter(|other| *other != node) {
            if let Some(receiver) = self.messaging.messengers.get_mut(&other)
                && (receiver.ready_at.is_some() || receiver.last.contains_key(&node))
            {
                receiver.owed.insert(number);
            }
        }
    }

    pub(super) fn read_group_event(&mut self, seen: &SeenInGroup) {
        let node = seen.by;
        if !self.messaging.messengers.contains_key(&node) {
            return;
        }
        let cost = seen.event.size() + limits::GROUP_ITEM_BYTES;
        self.world.command(node, |engine, _| engine.group_read(seen.group, cost));
        if let GroupEvent::Message { bytes, .. } = &seen.event {
            self.on_message(
                node,
                bytes.first_chunk().map_or(0, |head| usize::from_le_bytes(*head)),
            );
        } else if let GroupEvent::Member { node: member, joined: true } = &seen.event {
            let is_member = |other: &usize| member.ip == Some(World::address(*other).ip());
            if let Some(other) = (0..self.world.nodes()).find(is_member) {
                self.on_meeting(node, other);
            }
        } else if let GroupEvent::Lagged { .. } = seen.event {
            self.on_lagged(node);
        } else if let GroupEvent::Closed { .. } = seen.event {
            self.world.command(node, |engine, now| engine.group_read_to_end(now, seen.group));
        }
    }

    fn on_meeting(&mut self, node: usize, other: usize) {
        let has_posted = self.messaging.senders.contains(&node);
        let posted = self.messaging.senders.len();
        self.messaging.messengers.entry(node).and_modify(|own| {
            own.posted_while_alone.get_or_insert(posted);
            own.met.insert(other);
        });
        self.messaging.messengers.entry(other).and_modify(|it| {
            it.met_late.extend(has_posted.then_some(node));
        });
        self.call_ready(node);
    }

    fn on_message(&mut self, node: usize, number: usize) {
        let Messaging { messengers, senders, .. } = &mut self.messaging;
        let Some(receiver) = messengers.get_mut(&node) else { return };
        let (sender, now) = (senders[number], self.world.now);
        if let Some(last) = receiver.last.insert(sender, number) {
            let order =
                (last >= number).then(|| format!("node {node} got message {number} after {last}"));
            self.report.check(now, Check::InOrder, order);
        }
        let skipped = receiver.owed.range(..number).find(|owed| senders[**owed] == sender);
        let gap =
            skipped.map(|lost| format!("node {node} skipped message {lost} of node {sender}"));
        if gap.is_some() || receiver.owed.contains(&number) {
            self.report.check(now, Check::NoSilentLoss, gap);
        }
        receiver.owed.retain(|owed| *owed > number || senders[*owed] != sender);
    }

    fn on_lagged(&mut self, node: usize) {
        self.note(format_args!("node {node} gets lagged"));
        let is_in_doubt = self.messaging.cannot_rule_out_loss(node);
        let Some(receiver) = self.messaging.messengers.get_mut(&node) else { return };
        let senders = &self.messaging.senders;
        let has_lost = receiver.owed.iter().any(|number| {
            let sender = senders[*number];
            !receiver.met.contains(&sender)
                && self.pods.get(&sender).is_none_or(|pod| pod.terminated.is_some())
        });
        if !self.drawn.has(Control::IgnoresLagged) {
            receiver.owed.clear();
        }
        receiver.is_up_to_date = true;
        let has_searched_past_departure = std::mem::take(&mut receiver.has_searched_past_departure);
        if self.world.now < self.messaging.disturbed_until || self.report.deployment.has_faults() {
            return; // the rule allows any `lagged` after a fault
        }
        receiver.has_judged_lagged = true;
        let verdict = if has_lost {
            Verdict::Held
        } else if is_in_doubt {
            Verdict::Excused("a process had exited while discovery kept it alone")
        } else if has_searched_past_departure {
            // Until its seeds respond, a node cannot know that its members are the whole cluster.
            Verdict::Excused("a process had exited while its seeds were overdue")
        } else if !receiver.met_late.is_subset(&receiver.found) {
            Verdict::Excused("late discovery had hidden it from a sender")
        } else {
            Verdict::Violated(format!("node {node} got lagged in an orderly deployment"))
        };
        self.report.judge(self.world.now, Check::NoNeedlessLagged, verdict);
    }

    /// Waits until each message so far has arrived or is reported.
    pub(super) fn check_messages(&mut self) {
        if self.report.deployment.has_faults() {
            self.messaging.note_fault(self.world.now);
        }
        let count = self.messaging.senders.len();
        self.wait_until(AFTERMATH, |platform| {
            let is_served =
                |node: &usize| platform.messaging.messengers[node].owed.range(..count).count() == 0;
            platform.long_lived().iter().all(is_served)
        });
        let previous_check = std::mem::replace(&mut self.messaging.checked_at, self.world.now);
        let was_undisturbed = self.messaging.disturbed_until <= previous_check;
        for node in self.long_lived() {
            let Messaging { messengers, senders, .. } = &mut self.messaging;
            let Some(receiver) = messengers.get_mut(&node) else { continue };
            let later = receiver.owed.split_off(&count);
            for number in std::mem::replace(&mut receiver.owed, later) {
                let sender = senders[number];
                let is_stranger = !receiver.met.contains(&sender) && !self.world.runs(sender);
                // An arbiter always connects the processes, unless its record is lost.
                let may_be_hidden =
                    self.drawn.mode != Mode::Arbiter || self.report.deployment == Kind::LostRecord;
                // After a kill of the leader, the record can list only dead processes for a lease. The simulator
                // does not model the runtime's end of that search, which can also give `lagged`.
                let was_alone = self.drawn.mode == Mode::Arbiter
                    && self.report.deployment == Kind::Kills
                    && receiver.found.iter().all(|found| *found == node)
                    && receiver.posted_while_alone.is_none_or(|posted| number < posted);
                let is_hidden =
                    was_alone || (may_be_hidden && !self.report.deployment.has_faults());
                let verdict = if is_stranger && is_hidden {
                    Verdict::Excused("the sender exited before discovery had connected the two")
                } else {
                    Verdict::Violated(format!(
                        "node {node} lacks message {number} of node {sender}"
                    ))
                };
                self.report.judge(self.world.now, Check::NoSilentLoss, verdict);
            }
            receiver.met_late.clear();
            if !std::mem::take(&mut receiver.has_judged_lagged) && was_undisturbed {
                self.report.judge(self.world.now, Check::NoNeedlessLagged, Verdict::Held);
            }
        }
    }

    /// Cuts a replica off while another one starts, posts, and perhaps leaves again.
    pub(super) fn deploy_during_cut(&mut self) {
        let Some(absent) = self.any_with_role(Role::Replica) else {
            return;
        };
        self.note(format_args!("node {absent} is cut off"));
        self.world.network.silence(absent, true);
        self.wait_up_to(5000);
        let new = self.create(Role::Replica);
        self.wait_up_to(8000);
        if self.random.chance(600) {
            self.stop(&[new]);
        }
        self.note("the network heals");
        self.world.network.silence(absent, false);
    }
}
