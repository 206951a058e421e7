//! The program of a simulated member: the loop that `serve` runs in each binding, with functions that
//! misbehave.
//!
//! The loop takes the events in order and calls a function for each. While a function handles a message,
//! the loop reads on and answers requests. It goes on when a function has failed. When the program is
//! told to end, it leaves the group, goes on until `Closed`, and finishes its answers.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::{GroupEvent, Time, limits};

use super::deeds::What;
use super::scene::{Message, Scene, Task};
use super::streams::Streams;

/// Time after which a function counts as hanging.
const HANGS_AFTER: Duration = Duration::from_secs(1);

/// Interval at which a loop that looks for events reports that to the engine.
const SIGN_OF_LIFE: Duration = Duration::from_secs(1);

/// Maximum number and size of the events that the loop reads while a function runs.
const KEPT_EVENTS: usize = 4096;
const KEPT_BYTES: usize = 4 << 20;

/// Habits of programs that break the promises of groups, for controls.
#[derive(Clone, Copy, Debug, Default)]
pub struct Habits {
    /// The loop ends when a function fails, and the program stays a member.
    pub stops_at_failure: bool,
    /// The loop answers a request when its turn comes, and calls no other function meanwhile.
    pub answers_in_turn: bool,
    /// The program leaves the group without handling what it has received.
    pub drops_at_end: bool,
}

/// When a running function returns.
#[derive(Clone, Copy, Debug)]
enum Returns {
    At(Time),
    /// When the call with this number has ended.
    After(u64),
}

/// A function that handles a message.
#[derive(Clone, Copy, Debug)]
struct Function {
    message: Message,
    began: Time,
    returns: Returns,
}

/// What the program has been told to do.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Stage {
    Serving,
    /// It has left the group, and handles what has arrived.
    Leaving,
    /// No event follows.
    Closed,
    /// It has left the cluster as well.
    Done,
}

/// A program that is a member of the group.
#[derive(Debug)]
pub struct Program {
    node: usize,
    group: u64,
    habits: Habits,
    stage: Stage,
    /// Events that the loop has not read.
    inbox: VecDeque<GroupEvent>,
    /// Bytes in the inbox, as the engine counts them.
    unread: usize,
    /// Events that the loop has read while a function was running.
    kept: VecDeque<GroupEvent>,
    kept_bytes: usize,
    function: Option<Function>,
    /// When the answers to requests are ready: the time, the id and the length.
    answers: BTreeMap<(Time, u64), usize>,
    pub(super) streams: Streams,
    /// The program does nothing until then, as in an endless loop.
    frozen: Time,
    /// When the loop last gave a sign of life.
    looked: Time,
    /// Whether the loop has ended, and the program goes on.
    has_stopped: bool,
    state: BTreeSet<u64>,
    others: usize,
    has_state: bool,
    is_ready: bool,
}

impl Program {
    /// The ticket of the later one of its two calls of `ready`.
    pub(super) const READY: u64 = 1;

    /// Joins the group and shares state and work.
    pub fn join(scene: &mut Scene, node: usize, keys: &[Arc<str>], habits: Habits) -> Option<Self> {
        scene.note(node, What::Joins);
        let joined = scene.world.command(node, |engine, now| {
            let group = engine.join_group(now, "service", true)?;
            engine.serve_group(group);
            engine.share_work(now, group, keys.to_vec(), 1).map(|()| group)
        });
        let mut program = Self {
            node,
            group: joined?.ok()?,
            habits,
            stage: Stage::Serving,
            inbox: VecDeque::new(),
            unread: 0,
            kept: VecDeque::new(),
            kept_bytes: 0,
            function: None,
            answers: BTreeMap::new(),
            streams: Streams::default(),
            frozen: Time::ZERO,
            looked: Time::ZERO,
            has_stopped: false,
            state: BTreeSet::new(),
            others: 0,
            has_state: false,
            is_ready: false,
        };
        program.check_ready(scene);
        Some(program)
    }

    /// Id of the group in the engine.
    #[must_use]
    pub const fn group(&self) -> u64 {
        self.group
    }

    /// Returns whether the program takes part and was not told to end.
    #[must_use]
    pub fn is_serving(&self) -> bool {
        self.stage == Stage::Serving
    }

    /// Returns whether the program has left the group and the cluster.
    #[must_use]
    pub fn is_done(&self) -> bool {
        self.stage == Stage::Done
    }

    /// Returns whether the group has two members, or no other one exists, and the program has its state.
    #[must_use]
    pub const fn is_ready(&self) -> bool {
        self.is_ready
    }

    /// Returns whether the program does not read, or too slowly.
    #[must_use]
    pub fn hangs(&self, now: Time) -> bool {
        // A function that waits for another member is not to blame for that.
        let is_long =
            |it: &Function| matches!(it.returns, Returns::At(_)) && it.began + HANGS_AFTER <= now;
        self.frozen > now
            || self.function.as_ref().is_some_and(is_long)
            || self.unread + self.kept_bytes >= limits::SUBSCRIPTION_BYTES / 4
    }

    /// Returns whether the program has nothing to do.
    #[must_use]
    pub fn is_idle(&self) -> bool {
        let has_events = !(self.inbox.is_empty() && self.kept.is_empty());
        !has_events
            && self.function.is_none()
            && self.answers.is_empty()
            && !self.streams.has_handlers()
    }

    /// Makes the whole program hang, or only its present function.
    pub fn hang(&mut self, now: Time, until: Time, as_a_whole: bool) {
        if as_a_whole {
            self.frozen = until;
        } else if let Some(function) = &mut self.function {
            function.returns = Returns::At(until);
        } else {
            let (message, returns) = (Message::default(), Returns::At(until));
            self.function = Some(Function { message, began: now, returns });
        }
    }

    /// Tells the program to end.
    pub fn end(&mut self, scene: &mut Scene) {
        if self.stage == Stage::Serving {
            self.stage = Stage::Leaving;
            scene.note(self.node, What::Leaves);
            scene.world.command(self.node, |engine, now| engine.leave_group(now, self.group));
            if self.habits.drops_at_end {
                self.inbox.clear();
                self.kept.clear();
                (self.unread, self.kept_bytes) = (0, 0);
            }
        }
    }

    /// Sends a message to all members and keeps it in the state, as a cache does.
    pub fn publish(&mut self, scene: &mut Scene, task: Task, length: usize) {
        let message = scene.send((self.node, self.group), None, task, length);
        self.store(scene, message);
    }

    /// Publishes a message without a call that waits for the members.
    pub fn post(&mut self, scene: &mut Scene, task: Task, length: usize) {
        let message = scene.post((self.node, self.group), task, length);
        self.store(scene, message);
    }

    fn store(&mut self, scene: &mut Scene, message: Option<Message>) {
        if let Some(Message { number, is_shared: true, .. }) = message
            && self.state.insert(number)
        {
            scene.note(self.node, What::Stores(vec![number]));
        }
    }

    /// Returns when the program has something to do.
    #[must_use]
    pub fn next(&self) -> Time {
        if self.has_stopped || self.is_done() {
            return Time::NEVER;
        }
        let function = self.function.as_ref().map(|function| match function.returns {
            Returns::At(at) => at,
            Returns::After(_) => Time::NEVER,
        });
        let answer = self.answers.keys().next().map(|(at, _)| *at);
        function
            .into_iter()
            .chain(answer)
            .chain(self.streams.next())
            .min()
            .unwrap_or(Time::NEVER)
            .max(self.frozen)
    }

    /// Takes an event from the engine into the inbox.
    pub fn receive(&mut self, scene: &mut Scene, event: GroupEvent) {
        let node = self.node;
        match &event {
            GroupEvent::Member { node: other, joined } => {
                let other = scene.process_of(other);
                self.others = if *joined { self.others + 1 } else { self.others.saturating_sub(1) };
                scene.note(node, if *joined { What::Lists(other) } else { What::Loses(other) });
                self.check_ready(scene);
            }
            GroupEvent::Message { bytes, .. } => {
                scene.note(node, What::Receives { number: Message::read(bytes).number });
            }
            GroupEvent::Lagged { .. } => scene.note(node, What::Lagged),
            GroupEvent::Work { added, removed, .. } => {
                let (added, removed) = (Arc::clone(added), Arc::clone(removed));
                scene.note(node, What::Works { added, removed });
            }
            GroupEvent::Request { .. }
            | GroupEvent::State { .. }
            | GroupEvent::Closed { .. }
            | GroupEvent::Answer { .. }
            | _ => {}
        }
        self.unread += cost(&event);
        self.inbox.push_back(event);
    }

    /// The program has the state of another member.
    pub fn has_state(&mut self, scene: &mut Scene) {
        self.has_state = true;
        self.check_ready(scene);
    }

    /// The rule of `ready(2)`, or `ready(1)` for the first process.
    fn check_ready(&mut self, scene: &mut Scene) {
        let is_alone = scene.world.running().count() == 1;
        if !self.is_ready && (self.others > 0 && self.has_state || is_alone) {
            self.is_ready = true;
            scene.world.command(self.node, |engine, now| {
                engine.become_ready(now, None, 0, limits::WAIT);
                engine.become_ready(now, Some(self.group), Self::READY, limits::WAIT);
            });
        }
    }

    /// A call of the program has ended.
    pub fn call_ended(&mut self, now: Time, number: u64) {
        if let Some(function) = &mut self.function
            && matches!(function.returns, Returns::After(call) if call == number)
        {
            function.returns = Returns::At(now);
        }
    }

    /// Does what can be done now.
    pub fn serve(&mut self, scene: &mut Scene) {
        let now = scene.world.now;
        let is_idle = self.has_stopped || self.is_done();
        if is_idle || self.frozen > now || scene.world.is_held(self.node) {
            return;
        }
        self.streams.advance(scene, self.node);
        loop {
            self.give_answers(scene);
            if self.function.is_some_and(|it| !matches!(it.returns, Returns::At(at) if at <= now)) {
                if !self.habits.answers_in_turn {
                    self.read_on(scene);
                }
                return;
            }
            if let Some(function) = self.function.take() {
                self.returned(scene, function.message);
            }
            if self.habits.answers_in_turn && !self.answers.is_empty() {
                return;
            }
            let next = if self.has_stopped { None } else { self.next_event(scene) };
            let Some(event) = next else { break };
            self.call(scene, event);
        }
        self.finish(scene);
    }

    /// Leaves the cluster when no event follows and all answers are given.
    fn finish(&mut self, scene: &mut Scene) {
        if self.stage == Stage::Closed && self.answers.is_empty() && !self.streams.has_handlers() {
            self.stage = Stage::Done;
            scene.world.begin_shutdown(self.node);
        }
    }

    fn next_event(&mut self, scene: &mut Scene) -> Option<GroupEvent> {
        if let Some(event) = self.kept.pop_front() {
            self.kept_bytes -= cost(&event);
            return Some(event);
        }
        self.read(scene)
    }

    /// Reads an event, so that the engine has room for another one.
    fn read(&mut self, scene: &mut Scene) -> Option<GroupEvent> {
        if self.looked + SIGN_OF_LIFE <= scene.world.now {
            self.looked = scene.world.now;
            scene.world.command(self.node, |engine, now| engine.group_alive(now, self.group));
        }
        let event = self.inbox.pop_front()?;
        let cost = cost(&event);
        self.unread -= cost;
        if cost > 0 {
            scene.world.command(self.node, |engine, _| engine.group_read(self.group, cost));
        }
        Some(event)
    }

    /// Reads on while a function runs, and answers the requests among the events.
    fn read_on(&mut self, scene: &mut Scene) {
        while self.kept.len() < KEPT_EVENTS && self.kept_bytes < KEPT_BYTES {
            let Some(event) = self.read(scene) else { return };
            if let GroupEvent::Request { .. } = event {
                self.call(scene, event);
            } else {
                self.kept_bytes += cost(&event);
                self.kept.push_back(event);
            }
        }
    }

    fn give_answers(&mut self, scene: &mut Scene) {
        let now = scene.world.now;
        while let Some(answer) = self.answers.first_entry().filter(|it| it.key().0 <= now) {
            let ((_, id), length) = answer.remove_entry();
            let reply = Ok(vec![0; length].into());
            scene.world.command(self.node, |engine, now| engine.reply(now, id, reply));
        }
    }

    /// Calls the function for an event.
    fn call(&mut self, scene: &mut Scene, event: GroupEvent) {
        let now = scene.world.now;
        match event {
            GroupEvent::Message { sender, bytes } => {
                let message = Message::read(&bytes);
                let returns = self.begin(scene, message, &sender.name);
                self.function = Some(Function { message, began: now, returns });
            }
            GroupEvent::Request { id, bytes, .. } if Message::read(&bytes).task == Task::Stream => {
                self.streams.start(scene, self.node, id, Message::read(&bytes).number);
            }
            GroupEvent::Request { id, bytes, .. } => {
                let Message { number, millis, .. } = Message::read(&bytes);
                let length = if number.is_multiple_of(10) { 200_000 } else { 8 };
                self.answers.insert((now + Duration::from_millis(millis.into()), id), length);
            }
            GroupEvent::State { id, wanted, bytes, .. } => {
                let numbers = bytes.as_chunks().0.iter().copied();
                let new = numbers.map(u64::from_le_bytes).filter(|it| self.state.insert(*it));
                scene.note(self.node, What::Stores(new.collect()));
                let own = self.state.iter().flat_map(|number| number.to_le_bytes());
                let own: Vec<_> = if wanted { own.collect() } else { Vec::new() };
                let reply = Ok(own.into());
                scene.world.command(self.node, |engine, now| engine.reply(now, id, reply));
            }
            GroupEvent::Work { id, .. } => {
                let done = Ok(Arc::default());
                scene.world.command(self.node, |engine, now| engine.reply(now, id, done));
            }
            GroupEvent::Closed { .. } => {
                self.stage = Stage::Closed;
                let group = self.group;
                scene.world.command(self.node, |it, now| it.group_read_to_end(now, group));
            }
            GroupEvent::Member { .. }
            | GroupEvent::Lagged { .. }
            | GroupEvent::Answer { .. }
            | _ => {}
        }
    }

    /// Begins to handle a message. Returns when the function ends.
    fn begin(&mut self, scene: &mut Scene, message: Message, sender: &str) -> Returns {
        let (now, own) = (scene.world.now, (self.node, self.group));
        let call = match message.task {
            Task::Store | Task::Fail | Task::Stream => None,
            Task::Wait => {
                return Returns::At(now + Duration::from_millis(message.millis.into()));
            }
            Task::Ask => scene.ask(own, sender),
            Task::Reply => scene.send(own, Some(sender), Task::Store, 1000).map(|it| it.number),
            Task::Publish => {
                self.post(scene, Task::Store, 100);
                None
            }
        };
        call.map_or(Returns::At(now), Returns::After)
    }

    /// The function for a message has returned, or has failed because it cannot read the message.
    fn returned(&mut self, scene: &mut Scene, message: Message) {
        if message.number == 0 {
            return; // it only hung
        }
        scene.note(self.node, What::Handles { number: message.number });
        if message.task != Task::Fail {
            self.store(scene, Some(message));
            return;
        }
        scene.world.command(self.node, |engine, _| engine.count_group_failure());
        self.has_stopped = self.habits.stops_at_failure;
    }
}

/// Bytes that an event takes of the room for unread messages, as the engine counts them.
fn cost(event: &GroupEvent) -> usize {
    let is_count = matches!(event, GroupEvent::Lagged { .. });
    let length =
        if is_count { Some(size_of::<u64>()) } else { event.payload().map(|_| event.size()) };
    length.map_or(0, |length| length + limits::GROUP_ITEM_BYTES)
}
