//! The simulated cluster of a run, and the record of what its programs do.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use seafoam_proto::{Config, Node, Time, limits};

use super::deeds::{Deed, Process, What};
use crate::Sending;
use crate::random::Random;
use crate::world::World;

/// Timeout of each request: the default of the bindings.
const TIMEOUT: Duration = Duration::from_secs(5);

/// What the receiver's function does with a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Task {
    /// Keep it in the state.
    #[default]
    Store,
    /// Fail, because it cannot read the message.
    Fail,
    /// Wait for some time.
    Wait,
    /// Ask the sender, and wait for its answer.
    Ask,
    /// Send a message to the sender, and wait until it has it.
    Reply,
    /// Publish another message without waiting.
    Publish,
    /// Respond in parts. Only a request has this task.
    Stream,
}

/// The first bytes of a payload.
#[derive(Clone, Copy, Debug, Default)]
pub struct Message {
    /// Number of the message. Each has its own.
    pub number: u64,
    /// What the receiver does with it.
    pub task: Task,
    /// Duration of the receiver's function.
    pub millis: u8,
    /// Whether all members get the message and keep it in their state.
    pub is_shared: bool,
}

impl Message {
    const TASKS: [Task; 7] =
        [Task::Store, Task::Fail, Task::Wait, Task::Ask, Task::Reply, Task::Publish, Task::Stream];
    const BYTES: usize = 11;

    /// Reads the first bytes of a payload.
    #[must_use]
    pub fn read(bytes: &[u8]) -> Self {
        let Some((number, rest)) = bytes.split_first_chunk() else { return Self::default() };
        let Some(&[task, millis, is_shared]) = rest.first_chunk() else { return Self::default() };
        let task = Self::TASKS.get(usize::from(task)).copied().unwrap_or_default();
        Self { number: u64::from_le_bytes(*number), task, millis, is_shared: is_shared == 1 }
    }

    pub(super) fn write(self, length: usize) -> Arc<[u8]> {
        let task = Self::TASKS.iter().position(|task| *task == self.task).unwrap_or(0);
        let mut bytes = self.number.to_le_bytes().to_vec();
        bytes.extend([u8::try_from(task).unwrap_or(0), self.millis, u8::from(self.is_shared)]);
        bytes.resize(length.max(Self::BYTES), 0);
        bytes.into()
    }
}

/// The nodes and their network, and what happened since the checkers last looked.
pub struct Scene {
    /// The nodes and their network.
    pub world: World,
    /// What programs have done, in order.
    pub deeds: Vec<Deed>,
    /// For the durations of functions.
    pub random: Random,
    /// Number of the last message, request or broadcast.
    number: u64,
    /// The payloads of each sender.
    payloads: Vec<(Process, Weak<[u8]>)>,
    /// Upper bound of the bytes that wait in each sender: those of the last measurement, and all since.
    waiting: BTreeMap<Process, usize>,
    /// When processes ended for which frames may still be on the network.
    ended: Vec<Time>,
}

impl Scene {
    /// Creates a cluster without nodes.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        let mut world = World::new(seed, Config::new().insecure(true).listen_ip("10.0.0.0"));
        world.set_age(crate::Age::draw(seed));
        world.leave_reading_to_caller();
        let (deeds, random) = (Vec::new(), Random::new(seed ^ 0x5ce0e));
        let (payloads, waiting, ended) = (Vec::new(), BTreeMap::new(), Vec::new());
        Self { world, deeds, random, number: 0, payloads, waiting, ended }
    }

    /// Returns the process that runs on a node, or was the last to run there.
    #[must_use]
    pub fn process(&self, node: usize) -> Process {
        (node, self.world.hosts.get(node).map_or(0, |host| host.runs))
    }

    /// Returns the process that an event names.
    #[must_use]
    pub fn process_of(&self, node: &Node) -> Process {
        let number = node.name.parse().ok().and_then(World::node_at).unwrap_or(usize::MAX);
        let starts = self.world.hosts.get(number).map_or(&[][..], |host| &host.starts);
        let run = starts.iter().rposition(|start| *start <= node.generation).unwrap_or(0);
        (number, run as u64 + 1)
    }

    /// Records what a program does.
    pub fn note(&mut self, node: usize, what: What) {
        let (at, by) = (self.world.now, self.process(node));
        self.deeds.push(Deed { at, by, what });
    }

    /// Ends the process of a node.
    pub fn end(&mut self, node: usize, has_left: bool) {
        self.note(node, What::Ends { has_left });
        self.world.crash(node);
        self.ended.push(self.world.now);
    }

    /// Returns whether the member table of node `by` has the process that runs on node `of`.
    #[must_use]
    pub fn knows(&self, by: usize, of: usize) -> bool {
        let known = self.world.view(by, &World::name(of));
        known.is_some_and(|node| self.process_of(node) == self.process(of))
    }

    /// Returns a new number for a message, a request or a broadcast.
    pub const fn next_number(&mut self) -> u64 {
        self.number += 1;
        self.number
    }

    /// Sends a message to all other members of a group, or to one, and waits for the outcome. Returns
    /// `None` if the engine refuses it.
    pub fn send(
        &mut self,
        (node, group): (usize, u64),
        to: Option<&str>,
        task: Task,
        length: usize,
    ) -> Option<Message> {
        let (message, payload) = self.message(to.is_none(), task, length);
        let sent = self.world.command(node, |engine, now| {
            engine.send_to_group(now, (group, to), &[Arc::clone(&payload)], message.number)
        });
        sent?.ok()?;
        let to = to.map(|name| self.running(name));
        self.note_sent(node, (message, &payload), (to, true));
        Some(message)
    }

    /// Sends a message to all other members of a group without waiting. Returns `None` if the engine
    /// refuses it.
    pub fn post(
        &mut self,
        (node, group): (usize, u64),
        task: Task,
        length: usize,
    ) -> Option<Message> {
        let (message, payload) = self.message(true, task, length);
        let sent = self
            .world
            .command(node, |engine, now| engine.post_to_group(now, group, &[Arc::clone(&payload)]));
        sent?.ok()?;
        self.note_sent(node, (message, &payload), (None, false));
        Some(message)
    }

    fn message(&mut self, is_to_all: bool, task: Task, length: usize) -> (Message, Arc<[u8]>) {
        let number = self.next_number();
        let millis = u8::try_from(self.random.between(1, 200)).unwrap_or(1);
        let is_shared = is_to_all && task != Task::Fail;
        let message = Message { number, task, millis, is_shared };
        (message, message.write(length))
    }

    fn note_sent(
        &mut self,
        node: usize,
        (message, payload): (Message, &Arc<[u8]>),
        (to, is_awaited): (Option<Process>, bool),
    ) {
        self.note(node, What::Sends { number: message.number, to, is_awaited });
        self.payloads.push((self.process(node), Arc::downgrade(payload)));
        let waiting = self.waiting.entry(self.process(node)).or_default();
        *waiting += payload.len() + limits::GROUP_ITEM_BYTES;
        if *waiting > limits::GROUP_QUEUE_BYTES {
            self.note(node, What::FillsQueue);
        }
    }

    /// Asks one member. Returns the number of the request, or `None` if the engine refuses it.
    pub fn ask(&mut self, (node, group): (usize, u64), to: &str) -> Option<u64> {
        let number = self.next_number();
        let millis = u8::try_from(self.random.below(100)).unwrap_or(0);
        let request = Message { number, task: Task::Store, millis, is_shared: false }.write(0);
        let asked = self.world.command(node, |engine, now| {
            engine.ask_group(now, (group, Some(to)), &request, (number, TIMEOUT))
        });
        asked?.ok()?;
        let to = self.running(to);
        self.note(node, What::Asks { number, to });
        Some(number)
    }

    /// Returns the process that runs under a name.
    fn running(&self, name: &str) -> Process {
        self.process(name.parse().ok().and_then(World::node_at).unwrap_or(usize::MAX))
    }

    /// Records the sizes of all queues and tables.
    pub fn measure(&mut self) {
        let nodes: Vec<_> = self.world.running().collect();
        for node in &nodes {
            let sizes = self.world.engine(*node).map(seafoam_proto::Engine::sizes);
            for size in sizes.into_iter().flatten() {
                self.note(*node, What::Holds { what: size.name, now: size.now, most: size.most });
            }
        }
        self.payloads.retain(|(_, payload)| payload.strong_count() > 0);
        self.ended.retain(|at| self.world.now < *at + limits::STREAM_TIME);
        // Messages of returned and of pending calls, the receiver's buffer, and a few calls beyond the limit.
        let each = 2 * limits::GROUP_QUEUE_BYTES + limits::SUBSCRIPTION_BYTES + (16 << 20);
        for node in nodes.iter().copied() {
            let process = self.process(node);
            let own = self.payloads.iter().filter(|(sender, _)| *sender == process);
            let lengths = own.filter_map(|(_, payload)| Some(payload.upgrade()?.len()));
            let now = lengths.map(|length| length + limits::GROUP_ITEM_BYTES).sum();
            self.waiting.insert(process, now);
            // A killed member counts until the node knows of its death. The node's own share is for
            // members that may return.
            let most = each * self.world.healthy(node).max(nodes.len() + self.ended.len());
            self.note(node, What::Holds { what: "bytes of messages", now, most });
        }
    }
}
